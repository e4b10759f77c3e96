#include "kubernetes/refusals.h"

#include <stdio.h>
#include <string.h>

#include <gfs/base/clock.h>

#define SETTLE_NS    (2 * GFS_NS_PER_S) /* a restarted API server refuses until it has loaded RBAC */
#define REPEAT_NS    (60 * GFS_NS_PER_S) /* plus a second for each Dataset */
#define DATASETS_MAX 500                 /* that get the event */

void gfsi_kube_watch_refused(void *source)
{
    const struct gfsi_kube_source *s = source;

    gfs_kube_queue_add_after(s->kube->refusals, "watches", SETTLE_NS);
}

/* The server's message follows the request, whose resource version would make each event a new one. */
static const char *server_message(const struct gfs_err *refusal)
{
    const char *colon = strstr(refusal->text, ": ");

    return colon != NULL ? colon + 2 : refusal->text;
}

static bool collect(void *datasets, json_t *dataset)
{
    json_array_append(datasets, dataset);
    return json_array_size(datasets) < DATASETS_MAX;
}

int64_t gfsi_kube_report_refusals(struct gfsi_kube *k, const char *key, struct gfs_err *err)
{
    struct gfs_err refusal = GFS_ERR_INIT;
    size_t kind = 0;

    (void)key;
    (void)err;
    while (kind < GFSI_KUBE_KINDS && (k->informers[kind] == NULL ||
                                      !gfs_kube_informer_refused(k->informers[kind], &refusal))) {
        kind++;
    }
    if (kind == GFSI_KUBE_KINDS) {
        return 0;
    }

    json_auto_t *datasets = json_array();
    char text[2 * GFS_ERR_TEXT_MAX];
    json_t *dataset = NULL;
    size_t i = 0;

    snprintf(text, sizeof(text),
             "a controller cannot watch the cluster, so changes take effect late or not at all: %s",
             server_message(&refusal));
    gfs_kube_informer_each(k->informers[GFSI_KUBE_DATASETS], collect, datasets);
    json_array_foreach(datasets, i, dataset)
    {
        if (!gfsi_kube_is_taken(dataset)) {
            gfsi_kube_event(k, dataset, true, "WatchRefused", text);
        }
    }

    return i == 0 ? SETTLE_NS : REPEAT_NS + (int64_t)i * GFS_NS_PER_S;
}
