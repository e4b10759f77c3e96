/* What clients count themselves, and tell every ten seconds: how much more than the last time. */
#include "task_priv.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define COUNT_MAX 9007199254740992.0 /* 2^53: what such a number can count to */

/* Those that tell of data, calls and errors. Others would only be of use beside the client's own log. */
static const char *const names[] = {
    "BytesReadLocal",     "BytesWrittenLocal", "BytesWrittenUfs",
    "WriteDegradedToUfs", "ReadOpsTotal",      "WriteOpsTotal",
    "GetStatusOps",       "ListStatusOps",     "CreateFileOps",
    "CreateDirOps",       "DeleteOps",         "RenameOps",
    "RpcErrorsTotal",     "RpcAuthErrors",     "RpcUnavailableErrors",
    "ReadFailures",       "WriteFailures",     "BlocksReadTotal",
    "BlocksWrittenTotal",
};
#define N_NAMES (sizeof(names) / sizeof(names[0]))

int gfsi_sdk_metrics_new(struct gfs_sdk_master *m)
{
    char labels[64];

    m->client_metrics = calloc(N_NAMES, sizeof(struct gfs_metric *));
    if (m->client_metrics == NULL) {
        return GFS_ENOMEM;
    }

    for (size_t i = 0; i < N_NAMES; i++) {
        snprintf(labels, sizeof(labels), "name=\"%s\"", names[i]);
        m->client_metrics[i] =
            gfs_metrics_get(m->opts.metrics, GFS_METRIC_COUNTER, "goosefs_master_sdk_client_total",
                            labels, "what GooseFS's own clients have counted");
    }

    return 0;
}

static void add(struct gfs_sdk_master *m, const Sdk__Metric *metric)
{
    const char *name = strncmp(metric->name, "Client.", 7) == 0 ? metric->name + 7 : metric->name;

    for (size_t i = 0; i < N_NAMES; i++) {
        if (strcmp(names[i], name) == 0 && metric->value > 0 && metric->value < COUNT_MAX) {
            gfs_metric_add(m->client_metrics[i], (int64_t)metric->value);
        }
    }
}

void gfsi_sdk_on_metrics(struct gfs_rpc_call *call, const ProtobufCMessage *message, void *user)
{
    const Sdk__MetricsHeartbeatRequest *q = (const Sdk__MetricsHeartbeatRequest *)message;
    Sdk__Done response = SDK__DONE__INIT;
    const struct gfs_sdk_master *m = user;
    const bool counts =
        m->opts.anonymous_read ||
        gfs_sdk_sessions_trust(m->sessions, gfs_rpc_call_caller(call), NULL) == GFS_SDK_TRUSTED;
    size_t n = counts && q->options != NULL ? q->options->n_clients : 0;

    for (size_t i = 0; i < n; i++) {
        for (size_t k = 0; k < q->options->clients[i]->n_metrics; k++) {
            add(user, q->options->clients[i]->metrics[k]);
        }
    }

    gfs_rpc_reply(call, &response.base);
}
