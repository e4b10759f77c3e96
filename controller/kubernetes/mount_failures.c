#include "kubernetes/mount_failures.h"

#include <stdio.h>
#include <string.h>

#include <gfs/base/clock.h>

#define GATHER_NS (2 * GFS_NS_PER_S)       /* the failures of many pods become one event */
#define RECENT_MS (5 * 60 * INT64_C(1000)) /* a controller that starts lists older events too */

/* Kubelet writes: MountVolume.MountDevice failed for volume "NAME" : CAUSE. False for any other event. */
static bool name_volume(const json_t *event, char out[GFS_KUBE_NAME_MAX + 1])
{
    static const char before[] = " failed for volume \"";
    const char *name = strstr(gfs_kube_text(event, "message", NULL), before);

    if (name == NULL || strcmp(gfs_kube_text(event, "involvedObject", "kind", NULL), "Pod") != 0 ||
        strcmp(gfs_kube_text(event, "reason", NULL), GFSI_KUBE_FAILED_MOUNT) != 0) {
        return false;
    }

    name += strlen(before);
    snprintf(out, GFS_KUBE_NAME_MAX + 1, "%.*s", (int)strcspn(name, "\""), name);
    return true;
}

void gfsi_kube_mount_failed(struct gfsi_kube *k, const json_t *event)
{
    char volume[GFS_KUBE_NAME_MAX + 1];

    if (name_volume(event, volume)) {
        gfs_kube_queue_add_after(k->mount_failures, volume, GATHER_NS);
    }
}

struct latest {
    const char *volume, *ns;
    int64_t at_ms;
    char text[GFS_ERR_TEXT_MAX];
};

/* Only the namespace of the claim counts: tenants of others could forge an event. */
static bool find_latest(void *arg, json_t *event)
{
    struct latest *l = arg;
    int64_t at_ms = gfsi_kube_time(gfs_kube_text(event, "lastTimestamp", NULL));
    char volume[GFS_KUBE_NAME_MAX + 1];

    if (at_ms >= l->at_ms && strcmp(gfs_kube_namespace(event), l->ns) == 0 &&
        name_volume(event, volume) && strcmp(volume, l->volume) == 0) {
        l->at_ms = at_ms;
        snprintf(l->text, sizeof(l->text), "pod %.100s on node %.100s: %s",
                 gfs_kube_text(event, "involvedObject", "name", NULL),
                 gfs_kube_text(event, "source", "host", NULL),
                 gfs_kube_text(event, "message", NULL));
    }

    return true;
}

int64_t gfsi_kube_report_mount_failure(struct gfsi_kube *k, const char *key, struct gfs_err *err)
{
    json_auto_t *volume = gfsi_kube_get(k, GFSI_KUBE_VOLUMES, "", key);
    struct latest l = {
        .volume = key,
        .ns = gfs_kube_text(volume, "spec", "claimRef", "namespace", NULL),
        .at_ms = gfs_clock_wall_ms() - RECENT_MS,
    };
    json_auto_t *dataset = gfsi_kube_get(k, GFSI_KUBE_DATASETS, l.ns,
                                         gfs_kube_text(volume, "spec", "claimRef", "name", NULL));

    (void)err;
    if (dataset != NULL) {
        gfs_kube_informer_each_with(k->informers[GFSI_KUBE_EVENTS], "namespace", l.ns, find_latest,
                                    &l);
    }
    if (l.text[0] != '\0') {
        gfsi_kube_event(k, dataset, true, GFSI_KUBE_FAILED_MOUNT, l.text);
    }

    return 0;
}
