#include "task_priv.h"

#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "sdk_block.pb-c.h"
#include "sdk_file.pb-c.h"
#include "sdk_metric.pb-c.h"
#include "sdk_version.pb-c.h"

#define VERSION 2 /* of all services, as Alluxio 2.9 has it */

/* With several masters, clients ask one after the other who leads. Anything but OK and UNAVAILABLE would end that. */
static void on_version(struct gfs_rpc_call *call, const ProtobufCMessage *message, void *user)
{
    const Sdk__GetServiceVersionRequest *q = (const Sdk__GetServiceVersionRequest *)message;
    const struct gfs_sdk_master *m = user;
    Sdk__GetServiceVersionResponse response = SDK__GET_SERVICE_VERSION_RESPONSE__INIT;

    if (!q->allowed_on_standby && !m->opts.leads(m->opts.arg)) {
        gfs_rpc_fail_status(call, 14, "this master does not lead");
        return;
    }

    response.version = VERSION;
    gfs_rpc_reply(call, &response.base);
}

/* What nobody calls through the published clients, and other ways to do it. */
#define MOUNTS "mounts are made by the Dataset, or with `goosefs fs mount`"
#define SYNCS  "goosefs.user.file.metadata.sync.interval says how often origins are looked at"
#define LINKS  "symbolic links are made and read on a mount"
static const struct elsewhere {
    const char *method;
    const char *instead;
} elsewhere[] = {
    {"Mount", MOUNTS},
    {"Unmount", MOUNTS},
    {"UpdateMount", MOUNTS},
    {"SetAcl", "files have modes, and no access control lists"},
    {"GetStatusBatch", "ask for one path at a time"},
    {"CreateSymlink", LINKS},
    {"GetLinkTarget", LINKS},
    {"StartSync", SYNCS},
    {"StopSync", SYNCS},
    {"GetDelegationToken", "give the runtime's token with the user's name, as NAME:TOKEN"},
};

static void on_elsewhere(struct gfs_rpc_call *call, const ProtobufCMessage *message, void *user)
{
    const char *method = strrchr(gfs_rpc_call_method(call), '/') + 1;

    (void)message;
    (void)user;
    for (size_t i = 0; i < sizeof(elsewhere) / sizeof(elsewhere[0]); i++) {
        if (strcmp(elsewhere[i].method, method) == 0) {
            gfs_rpc_fail(call, GFS_EUNSUPPORTED, elsewhere[i].instead);
            return;
        }
    }

    gfs_rpc_fail(call, GFS_EUNSUPPORTED, NULL);
}

static const struct gfs_rpc_method file_methods[] = {
    {"GetStatus", gfsi_sdk_on_get_status},
    {"CheckAccess", gfsi_sdk_on_check_access},
    {"CreateDirectory", gfsi_sdk_on_create_directory},
    {"CreateFile", gfsi_sdk_on_create_file},
    {"CompleteFile", gfsi_sdk_on_complete_file},
    {"CommitLocation", gfsi_sdk_on_commit_location},
    {"RemoveBlocks", gfsi_sdk_on_remove_blocks},
    {"Remove", gfsi_sdk_on_remove},
    {"Rename", gfsi_sdk_on_rename},
    {"ScheduleAsyncPersistence", gfsi_sdk_on_persist},
    {"SetAttribute", gfsi_sdk_on_set_attribute},
    {"Free", gfsi_sdk_on_free},
    {"GetMountTable", gfsi_sdk_on_get_mount_table},
    {"Mount", on_elsewhere},
    {"Unmount", on_elsewhere},
    {"UpdateMount", on_elsewhere},
    {"SetAcl", on_elsewhere},
    {"GetStatusBatch", on_elsewhere},
    {"CreateSymlink", on_elsewhere},
    {"GetLinkTarget", on_elsewhere},
    {"StartSync", on_elsewhere},
    {"StopSync", on_elsewhere},
    {"GetDelegationToken", on_elsewhere},
    {NULL, NULL},
};
static const struct gfs_rpc_method worker_methods[] = {
    {"GetWorkerInfoList", gfsi_sdk_on_get_workers},
    {NULL, NULL},
};
static const struct gfs_rpc_method metric_methods[] = {
    {"MetricsHeartbeat", gfsi_sdk_on_metrics},
    {NULL, NULL},
};
static const struct gfs_rpc_method version_methods[] = {
    {"getServiceVersion", on_version},
    {NULL, NULL},
};

static const struct service {
    const ProtobufCServiceDescriptor *descriptor;
    const struct gfs_rpc_method *methods;
} services[] = {
    {&com__qcloud__cos__goosefs__grpc__file__file_system_master_client_service__descriptor,
     file_methods},
    {&com__qcloud__cos__goosefs__grpc__block__worker_manager_master_client_service__descriptor,
     worker_methods},
    {&com__qcloud__cos__goosefs__grpc__metric__metrics_master_client_service__descriptor,
     metric_methods},
    {&com__qcloud__cos__goosefs__grpc__version__service_version_client_service__descriptor,
     version_methods},
};

static int serve(struct gfs_sdk_master *m, struct gfs_err *err)
{
    int rc = gfs_sdk_sessions_serve(m->sessions, m->opts.server, err);

    for (size_t i = 0; rc == 0 && i < sizeof(services) / sizeof(services[0]); i++) {
        rc = gfs_rpc_server_add_service(m->opts.server, services[i].descriptor, services[i].methods,
                                        m, err);
    }

    return rc != 0 ? rc : gfsi_sdk_list_serve(m, err);
}

int gfs_sdk_master_new(const struct gfs_sdk_master_opts *opts, struct gfs_sdk_master **out,
                       struct gfs_err *err)
{
    struct gfs_sdk_master *m = calloc(1, sizeof(*m));
    int rc = m == NULL ? GFS_ENOMEM : 0;

    if (rc == 0) {
        m->opts = *opts;
        rc = getrandom(&m->client, sizeof(m->client), 0) == sizeof(m->client) ? 0 : GFS_EIO;
        m->client |= 1; /* never 0 */
        rc = rc != 0 ? rc : gfsi_sdk_workers_new(&m->workers);
        rc = rc != 0 ? rc : gfsi_sdk_metrics_new(m);
    }

    if (rc != 0) {
        gfs_sdk_master_free(m);
        return gfs_err_set(err, rc, "GooseFS's own clients: %s", gfs_err_string(rc));
    }

    rc = gfs_sdk_sessions_new(opts->token_file, opts->sessions_file, &m->sessions, err);
    rc = rc != 0 ? rc : gfsi_sdk_wait_new(&m->wait, err);
    rc = rc != 0 ? rc : serve(m, err);
    if (rc != 0) {
        gfs_sdk_master_free(m);
        return rc;
    }

    *out = m;
    return 0;
}

void gfs_sdk_master_stop(struct gfs_sdk_master *m)
{
    if (m != NULL) {
        gfsi_sdk_wait_stop(m->wait);
    }
}

void gfs_sdk_master_free(struct gfs_sdk_master *m)
{
    if (m != NULL) {
        gfsi_sdk_wait_free(m->wait);
        gfs_sdk_sessions_free(m->sessions);
        gfsi_sdk_workers_free(m->workers);
        free(m->client_metrics);
        free(m);
    }
}
