/* Calls to the masters of a runtime. */
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>
#include <gfs/controller/masters.h>

#include "kubernetes/kube_priv.h"

#define ASK_NS       (2 * GFS_NS_PER_S)
#define HAND_OVER_NS (10 * GFS_NS_PER_S)

void gfsi_kube_masters_observe(struct gfsi_kube_round *r, struct gfs_observation *seen)
{
    struct gfs_masters_view view;

    gfs_masters_observe(r->masters, r->dataset_object->dataset, gfsi_kube_loaded(r->k, r->key),
                        &r->ds, seen, &view);
    snprintf(r->leader, sizeof(r->leader), "%s", view.leader);
    r->live_workers = view.workers;
}

static json_t *id_text(uint64_t id)
{
    return json_sprintf("%016llx", (unsigned long long)id);
}

static bool add_alone(struct gfsi_kube_round *r, json_t *alone)
{
    Goosefs__V1__GetUnsavedRequest request = GOOSEFS__V1__GET_UNSAVED_REQUEST__INIT;
    Goosefs__V1__GetUnsavedResponse *answer = NULL;

    if (gfs_client_get_unsaved(r->masters, &request, &answer, gfs_clock_mono() + ASK_NS, NULL) <
        0) {
        return false;
    }

    for (size_t i = 0; i < answer->n_workers; i++) {
        json_auto_t *id = id_text(answer->workers[i]->id);

        json_object_set_new(alone, json_string_value(id),
                            json_integer((json_int_t)answer->workers[i]->alone));
    }

    goosefs__v1__get_unsaved_response__free_unpacked(answer, NULL);
    return true;
}

bool gfsi_kube_masters_holders(struct gfsi_kube_round *r, bool wanted, json_t *ids, json_t *alone)
{
    Goosefs__V1__ListWorkersRequest request = GOOSEFS__V1__LIST_WORKERS_REQUEST__INIT;
    Goosefs__V1__ListWorkersResponse *list = NULL;

    if (gfs_client_list_workers(r->masters, &request, &list, gfs_clock_mono() + ASK_NS, NULL) < 0) {
        return false;
    }

    for (size_t i = 0; i < list->n_workers; i++) {
        if (list->workers[i]->live) {
            json_object_set_new(ids, list->workers[i]->host, id_text(list->workers[i]->id));
        }
    }

    goosefs__v1__list_workers_response__free_unpacked(list, NULL);
    return !wanted || add_alone(r, alone);
}

static bool is_unchanged(const struct gfs_dataset *dataset, const json_t *former)
{
    for (size_t i = 0; i < dataset->n_mounts; i++) {
        if (strcmp(dataset->mounts[i].path, gfs_kube_text(former, "path", NULL)) == 0 &&
            strcmp(dataset->mounts[i].mount_point, gfs_kube_text(former, "mountPoint", NULL)) ==
                0) {
            return true;
        }
    }

    return false;
}

static int refuse_unmount(struct gfsi_kube_round *r, const char *path)
{
    return gfs_err_set(
        r->err, GFS_EPERM,
        "spec.mounts removes or replaces the mount at %.200s, which has open files, "
        "changes that its origin lacks, or another mount below: put it back, or stop its writers",
        path);
}

/* Silent masters refuse nothing: the edit may take back what keeps them from starting. */
int gfsi_kube_masters_check_mounts(struct gfsi_kube_round *r)
{
    json_t *former = NULL;
    size_t i = 0;

    json_array_foreach(gfs_kube_at(r->dataset, "status", "mounts", NULL), i, former)
    {
        const char *path = gfs_kube_text(former, "path", NULL);

        if (r->plan->writable && path[0] != '\0' && !gfsi_kube_deleting(r->dataset) &&
            !is_unchanged(r->dataset_object->dataset, former) &&
            gfs_masters_check_former(r->masters, r->dataset_object->dataset, path, NULL) ==
                GFS_EPRECONDITION) {
            return refuse_unmount(r, path);
        }
    }

    return 0;
}

int gfsi_kube_masters_unmount_former(struct gfsi_kube_round *r)
{
    json_t *former = NULL;
    size_t i = 0;

    json_array_foreach(gfs_kube_at(r->dataset, "status", "mounts", NULL), i, former)
    {
        const char *path = gfs_kube_text(former, "path", NULL);

        int rc =
            path[0] != '\0'
                ? gfs_masters_unmount_former(r->masters, r->dataset_object->dataset, path, r->err)
                : 0;

        if (rc < 0) {
            return rc == GFS_EPRECONDITION ? refuse_unmount(r, path) : rc;
        }
        if (rc > 0) {
            gfs_info("kubernetes", "unmounted what the data set has no more", "runtime=%s path=%s",
                     r->key, GFS_Q(path));
        }
    }

    r->unmounted = true;
    return 0;
}

int gfsi_kube_masters_hand_over(struct gfsi_kube_round *r)
{
    Goosefs__V1__TransferLeadershipRequest request = GOOSEFS__V1__TRANSFER_LEADERSHIP_REQUEST__INIT;
    Goosefs__V1__TransferLeadershipResponse *response = NULL;

    gfs_info("kubernetes", "asking for another leader", "runtime=%s leader=%s", r->key, r->leader);

    int rc = gfs_client_transfer_leadership(r->masters, &request, &response,
                                            gfs_clock_mono() + HAND_OVER_NS, r->err);

    if (rc == 0) {
        goosefs__v1__transfer_leadership_response__free_unpacked(response, NULL);
    }

    return rc;
}
