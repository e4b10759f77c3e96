#include "kubernetes/plugin.h"

#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>

/* For the last new pod to become available. Bounded, because the pod of a dead node never does. */
#define LAST_POD_NS (120 * GFS_NS_PER_S)

static json_int_t status_of(const json_t *set, const char *field)
{
    return json_integer_value(gfs_kube_at(set, "status", field, NULL));
}

static bool is_outdated(const json_t *set)
{
    json_int_t generation = json_integer_value(gfs_kube_at(set, "metadata", "generation", NULL));

    return status_of(set, "observedGeneration") < generation ||
           status_of(set, "updatedNumberScheduled") < status_of(set, "currentNumberScheduled");
}

/* Whether Kubernetes has pods of the set left to replace. With OnDelete it replaces none. */
static bool has_old_pods(const json_t *set)
{
    return strcmp(gfs_kube_text(set, "spec", "updateStrategy", "type", NULL), "RollingUpdate") ==
               0 &&
           is_outdated(set);
}

void gfsi_kube_plugin_changed(struct gfsi_kube *k, const json_t *before, const json_t *now)
{
    if (strcmp(gfs_kube_namespace(now), k->opts.lease_ns) != 0 ||
        strcmp(gfs_kube_name(now), GFSI_KUBE_PLUGIN) != 0) {
        return;
    }

    bool rolled = has_old_pods(before);
    bool rolls = has_old_pods(now);
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&k->mutex);

    /* At the first sight, the last pod may be starting. */
    if (before == NULL || rolled || rolls) {
        k->plugin_settles_at = gfs_clock_mono() + LAST_POD_NS;
    }
    if (rolls && !rolled) {
        gfs_info("kubernetes", "the node plugin rolls, updates of clients wait", "daemonset=%s",
                 GFSI_KUBE_PLUGIN);
    }
    for (struct gfsi_kube_kept *kept = k->kept; rolls != rolled && kept != NULL;
         kept = kept->next) {
        gfs_kube_queue_add(k->runtimes, kept->key);
    }
}

bool gfsi_kube_plugin_is_outdated(struct gfsi_kube *k)
{
    json_auto_t *set = gfsi_kube_get(k, GFSI_KUBE_PLUGINS, k->opts.lease_ns, GFSI_KUBE_PLUGIN);

    return is_outdated(set);
}

bool gfsi_kube_plugin_rolls(struct gfsi_kube *k)
{
    json_auto_t *set = gfsi_kube_get(k, GFSI_KUBE_PLUGINS, k->opts.lease_ns, GFSI_KUBE_PLUGIN);
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&k->mutex);

    return has_old_pods(set) ||
           (status_of(set, "numberUnavailable") > 0 && gfs_clock_mono() < k->plugin_settles_at);
}
