#include <gfs/controller/masters.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>
#include <gfs/base/str.h>

#include "masters_priv.h"

#define COUNT_NS (10 * GFS_NS_PER_S)
#define LOAD_NS  (3600 * GFS_NS_PER_S)

#define COMPARE_TRIES 3 /* a leader may go meanwhile */

/* ---- what the masters know ---- */

/* The origin that has been away for longest stands for all. */
static void see_failing(const Goosefs__V1__WorkerInfo *worker, struct gfs_observation *seen)
{
    for (size_t i = 0; i < worker->n_failing_mounts; i++) {
        const Goosefs__V1__FailingMount *mount = worker->failing_mounts[i];

        if (seen->failing.since_ms == 0 || mount->since_ms < seen->failing.since_ms) {
            seen->failing.since_ms = mount->since_ms;
            snprintf(seen->failing.path, sizeof(seen->failing.path), "%s", mount->path);
            gfs_status_origins(mount->error, seen->failing.error, sizeof(seen->failing.error));
        }
    }
}

static void see_workers(struct gfs_client *masters, bool bound, struct gfs_observation *seen,
                        struct gfs_masters_view *view)
{
    Goosefs__V1__ListWorkersRequest request = GOOSEFS__V1__LIST_WORKERS_REQUEST__INIT;
    Goosefs__V1__ListWorkersResponse *list auto_answer = NULL;

    if (gfs_client_list_workers(masters, &request, &list, in(ASK_NS), NULL) < 0) {
        return;
    }

    seen->cache_known = bound;
    for (size_t i = 0; i < list->n_workers; i++) {
        view->workers += list->workers[i]->live;
        if (list->workers[i]->live) {
            see_failing(list->workers[i], seen);
        }
        for (size_t t = 0; bound && list->workers[i]->live && t < list->workers[i]->n_tiers; t++) {
            seen->capacity += list->workers[i]->tiers[t]->capacity;
        }
    }
}

bool gfs_masters_observe_size(struct gfs_client *masters, struct gfs_observation *seen)
{
    Goosefs__V1__CountRequest request = GOOSEFS__V1__COUNT_REQUEST__INIT;
    Goosefs__V1__CountResponse *count auto_answer = NULL;
    char path[] = "/";

    request.path = path;
    request.estimate = true;
    if (gfs_client_count(masters, &request, &count, in(COUNT_NS), NULL) < 0) {
        return false;
    }

    seen->sized = true;
    seen->ufs_total = count->length;
    seen->files = count->files;
    seen->cached = count->cached_bytes;
    return true;
}

/* False: the masters have not answered, and *out stays. */
static bool ask_unsaved(struct gfs_client *masters, bool estimate, struct gfs_unsaved *out)
{
    Goosefs__V1__GetUnsavedRequest request = GOOSEFS__V1__GET_UNSAVED_REQUEST__INIT;
    Goosefs__V1__GetUnsavedResponse *answer auto_answer = NULL;

    request.estimate = estimate;
    if (gfs_client_get_unsaved(masters, &request, &answer, in(ASK_NS), NULL) < 0) {
        return false;
    }

    *out = (struct gfs_unsaved){0};
    /* "Nothing is missing" is not known while workers may still report orphans. */
    out->checking = answer->unchecked_workers > 0;
    out->known = answer->changes > 0 || !out->checking;
    out->orphans = answer->orphans;
    out->answered = true;
    out->checked_workers = answer->checked_workers;
    out->live_checked = answer->n_checked;
    gfs_str_copy(out->orphan_path, sizeof(out->orphan_path), answer->orphan_path);
    out->changes = answer->changes;
    out->bytes = answer->bytes;
    gfs_status_origins(answer->error, out->error, sizeof(out->error));
    gfs_status_origins(answer->conflict, out->conflict, sizeof(out->conflict));
    out->lost = answer->lost + answer->stranded;
    out->kept = answer->kept;
    out->open = answer->open;
    gfs_str_copy(out->kept_path, sizeof(out->kept_path), answer->kept_path);
    gfs_str_copy(out->open_path, sizeof(out->open_path), answer->open_path);
    gfs_str_copy(out->open_by, sizeof(out->open_by), answer->open_by);
    for (size_t i = 0; i < answer->n_workers; i++) {
        out->alone += answer->workers[i]->alone;
    }

    return true;
}

static int ask_freeze(struct gfs_client *masters, bool thaw, struct gfs_err *err)
{
    Goosefs__V1__FreezeRequest request = GOOSEFS__V1__FREEZE_REQUEST__INIT;
    Goosefs__V1__FreezeResponse *answer auto_answer = NULL;

    request.thaw = thaw;
    return gfs_client_freeze(masters, &request, &answer, in(ASK_NS), err);
}

void gfs_masters_thaw(struct gfs_client *masters)
{
    (void)ask_freeze(masters, true, NULL);
}

static bool needs_operator(const struct gfs_unsaved *unsaved)
{
    return unsaved->changes > 0 && (unsaved->kept > 0 || unsaved->orphans > 0 ||
                                    unsaved->lost > 0 || unsaved->error[0] != '\0');
}

/* *out has an estimate from before the freeze, whose "nothing" does not count. */
static void ask_frozen(struct gfs_client *masters, struct gfs_unsaved *out)
{
    struct gfs_err err = GFS_ERR_INIT;
    const int rc = ask_freeze(masters, false, &err);

    if (rc == 0 && ask_unsaved(masters, false, out)) {
        return;
    }

    out->known = out->changes > 0;
    if (rc == GFS_ENOSPC) {
        gfs_str_copy(out->error, sizeof(out->error), gfs_err_text(&err, rc));
    }
}

/* The exact answer recalls delegations, which takes too long if a holder has died. The estimate counts each as a change. */
void gfs_masters_unsaved(struct gfs_client *masters, bool freezes, struct gfs_unsaved *out)
{
    *out = (struct gfs_unsaved){0};
    if (!ask_unsaved(masters, true, out)) {
        return;
    }

    const bool is_stuck = needs_operator(out);

    if (freezes && !is_stuck) {
        ask_frozen(masters, out);
    } else if (out->changes > 0) {
        ask_unsaved(masters, false, out);
    }

    if (freezes && is_stuck) {
        gfs_masters_thaw(masters);
        out->known = out->changes > 0;
    }
}

/* Also after the last writable mount has gone, or the condition would stay. */
static bool says_behind(const struct gfs_dataset_status *status)
{
    const struct gfs_condition *saved =
        gfs_conditions_get(&status->conditions, GFS_CONDITION_SAVED);

    return saved != NULL && !saved->status;
}

void gfs_masters_observe(struct gfs_client *masters, const struct gfs_dataset *dataset, bool loaded,
                         struct gfs_dataset_status *status, struct gfs_observation *seen,
                         struct gfs_masters_view *view)
{
    Goosefs__V1__GetMasterInfoRequest request = GOOSEFS__V1__GET_MASTER_INFO_REQUEST__INIT;
    Goosefs__V1__GetMasterInfoResponse *info auto_answer = NULL;
    bool bound = status->phase == GFS_DATASET_BOUND;

    *view = (struct gfs_masters_view){0};
    if (gfs_client_get_master_info(masters, &request, &info, in(ASK_NS), NULL) < 0) {
        return;
    }

    seen->has_leader = info->leader_rpc_address[0] != '\0';
    snprintf(view->leader, sizeof(view->leader), "%.*s",
             (int)strcspn(info->leader_rpc_address, ".:"), info->leader_rpc_address);
    if (!seen->has_leader) {
        return;
    }

    gfsi_masters_see_mounts(masters, dataset, status, seen);
    see_workers(masters, bound, seen, view);
    if (bound && (dataset->writable || seen->has_writable_mount || says_behind(status))) {
        ask_unsaved(masters, true, &seen->unsaved);
    }
    /* The capacity alone would say that nothing is cached. */
    if (bound && (!loaded || !gfs_masters_observe_size(masters, seen))) {
        seen->cache_known = false;
    }
}

/* ---- listings of the origins ---- */

int gfsi_masters_ask_each(struct gfs_client *masters, enum gfs_client_method method,
                          const ProtobufCMessage *request, ProtobufCMessage **response, int64_t ns,
                          struct gfs_err *err)
{
    int result = GFS_ENOTLEADER;

    for (size_t i = 0; i < gfs_client_n_masters(masters); i++) {
        struct gfs_err now = GFS_ERR_INIT;
        int rc = gfs_client_call_master(masters, i, method, request, response, in(ns), &now);

        if (rc == 0) {
            return 0;
        }
        if (rc != GFS_ENOTLEADER) {
            result = gfs_err_set(err, rc, "%s", gfs_err_text(&now, rc));
        }
        if (!gfs_err_retryable(rc)) {
            break;
        }
    }

    return result;
}

int gfs_masters_load(struct gfs_client *masters, struct gfs_err *err)
{
    Goosefs__V1__LoadMetadataRequest request = GOOSEFS__V1__LOAD_METADATA_REQUEST__INIT;
    Goosefs__V1__LoadMetadataResponse *response auto_answer = NULL;
    char path[] = "/";

    request.path = path;
    request.recursive = true;

    return gfs_client_load_metadata(masters, &request, &response, in(LOAD_NS), err);
}

/* Until there is a leader, or for as long as a mount may take. */
static void await_leader(struct gfs_client *masters)
{
    Goosefs__V1__GetQuorumInfoRequest request = GOOSEFS__V1__GET_QUORUM_INFO_REQUEST__INIT;
    Goosefs__V1__GetQuorumInfoResponse *response auto_answer = NULL;

    gfs_client_get_quorum_info(masters, &request, &response, in(MOUNT_NS), NULL);
}

void gfs_masters_compare(struct gfs_client *masters, struct gfs_comparison *out)
{
    Goosefs__V1__LoadMetadataRequest request = GOOSEFS__V1__LOAD_METADATA_REQUEST__INIT;
    ProtobufCMessage *response auto_answer = NULL;
    struct gfs_err err = GFS_ERR_INIT;
    char path[] = "/";
    int rc = GFS_ENOTLEADER;

    request.path = path;
    request.recursive = true;
    request.force = true;
    for (int i = 0; i < COMPARE_TRIES && gfs_err_retryable(rc); i++) {
        if (i > 0) {
            await_leader(masters);
        }
        rc = gfsi_masters_ask_each(masters, GFS_CLIENT_METHOD_load_metadata, &request.base,
                                   &response, LOAD_NS, &err);
    }

    out->code = rc;
    out->error[0] = '\0';
    if (rc == 0) {
        const Goosefs__V1__LoadMetadataResponse *loaded =
            (const Goosefs__V1__LoadMetadataResponse *)(const void *)response;

        out->files = loaded->files;
        out->directories = loaded->directories;
    } else {
        snprintf(out->error, sizeof(out->error), "%s", gfs_err_text(&err, rc));
    }
}
