#include "kubernetes/upgrade.h"

#include <stdio.h>
#include <string.h>

#include <gfs/base/protocol_level.h>

#include "kubernetes/objects/journal.h"
#include "kubernetes/plugin.h"
#include "kubernetes/pull.h"

/* Of the set of masters; the controller's if there is none. */
static long running_level(const struct gfsi_kube_round *r)
{
    json_auto_t *set = gfsi_kube_own_set(r, GFS_ROLE_MASTER);

    return set == NULL || gfsi_kube_deleting(set) ? GFS_PROTOCOL_LEVEL : gfsi_kube_level_of(set);
}

bool gfsi_kube_has_other_level(const struct gfsi_kube_round *r)
{
    return running_level(r) != GFS_PROTOCOL_LEVEL;
}

bool gfsi_kube_is_upgrading(const struct gfsi_kube_round *r)
{
    json_auto_t *set = gfsi_kube_own_set(r, GFS_ROLE_MASTER);
    const json_t *condition = gfsi_kube_find_condition(r->runtime, GFS_CONDITION_UPGRADED);

    return gfsi_kube_has_other_level(r) ||
           (set != NULL && !gfsi_kube_deleting(set) &&
            strcmp(gfs_kube_text(condition, "status", NULL), "False") == 0);
}

/* What the replacement would break, and what to do; NULL: nothing. */
static const char *obstacle(struct gfsi_kube_round *r)
{
    const char *journal = gfsi_kube_journal_kind(json_object_get(r->runtime, "spec"));
    const bool loses_journals = strcmp(journal, "emptyDir") == 0;

    if (gfsi_kube_has_sidecars(r)) {
        return "pods have a client of the former level in a sidecar: end them";
    }
    if (!r->k->opts.launch_pod && gfsi_kube_plugin_is_outdated(r->k) &&
        gfsi_kube_may_have_clients(r)) {
        return "clients run in pods of the former node plugin: end the pods that use the data set, "
               "and replace the plugin's pods";
    }
    if (loses_journals && gfsi_kube_is_in_use(r)) {
        return "the masters' journals end with their pods (emptyDir): end the pods that use the "
               "data set";
    }
    if (loses_journals && gfsi_kube_takes_writes(r) && !gfsi_kube_is_given_up(r->dataset)) {
        return "the masters' journals end with their pods (emptyDir): run 'goosefs fs persist /' "
               "in a master's pod, and annotate the Dataset with " GFS_ANNOTATION_FORGET
               " until the upgrade is done";
    }

    return NULL;
}

static void hold(struct gfsi_kube_round *r, const char *reason, bool needs_user, const char *why)
{
    r->held = true;
    r->upgrade.reason = reason;
    r->upgrade.needs_user = needs_user;
    snprintf(r->upgrade.message, sizeof(r->upgrade.message),
             "the pods keep protocol level %ld, and the controller has level %d: %.420s",
             running_level(r), GFS_PROTOCOL_LEVEL, why);
}

int gfsi_kube_prepare_upgrade(struct gfsi_kube_round *r)
{
    const long level = running_level(r);
    struct gfsi_kube_pull pull;

    if (level == GFS_PROTOCOL_LEVEL) {
        return gfsi_kube_delete_pullers(r);
    }
    if (level > GFS_PROTOCOL_LEVEL) {
        hold(r, "ControllerTooOld", true, "a level cannot be lowered: upgrade the controller");
        return 0;
    }

    const int rc = gfsi_kube_pull_images(r, &pull);

    if (rc < 0) {
        return rc;
    }

    const char *why = obstacle(r);

    if (pull.state == GFSI_PULL_OTHER_LEVEL) {
        hold(r, "ImageOfOtherLevel", true, pull.text);
    } else if (pull.state == GFSI_PULL_WAITS) {
        hold(r, "PullingImages", false, pull.text);
    } else if (gfsi_kube_plugin_rolls(r->k)) {
        hold(r, "WaitingForPlugin", false, "the node plugin is upgraded first");
    } else if (why != NULL) {
        hold(r, "WaitingForUser", true, why);
    } else if (r->ds.phase == GFS_DATASET_BOUND) {
        return gfs_kube_queue_add(r->k->loads, r->key); /* the former masters were not asked */
    }

    return 0;
}
