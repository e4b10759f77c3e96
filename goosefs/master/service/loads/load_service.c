/* LoadMaster: clients start, watch and stop loads. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/str.h>
#include <gfs/base/terminal.h>

#include "quorum/quorum_priv.h"
#include "service/leases/delegation_priv.h"
#include "service/loads/load_job_priv.h"
#include "service/policy_priv.h"

#define LIST_MAX ((size_t)2 << 20) /* bytes of all loads: half of what a message may have */

/* ---- StartLoad ------------------------------------------------------------------------------ */

static bool is_id(const char *id)
{
    size_t len = strlen(id);

    return len > 0 && len <= GFSI_LOAD_ID_MAX &&
           strspn(id, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._") == len;
}

static int check_own(const char *id, struct gfs_err *err)
{
    return strcmp(id, GFS_LOAD_PINNED) != 0
               ? 0
               : gfs_err_set(err, GFS_EINVAL,
                             "the load %s is the masters' own: 'fs pin' and 'fs unpin' change it",
                             id);
}

static int check_start(const Goosefs__V1__StartLoadRequest *q, struct gfs_err *err)
{
    if (!is_id(q->id)) {
        return gfs_err_set(err, GFS_EINVAL,
                           "the id of a load has 1 to %d letters, digits, '-', '.' and '_'",
                           GFSI_LOAD_ID_MAX);
    }

    if (q->n_targets == 0 || q->n_targets > GFSI_LOAD_TARGETS_MAX) {
        return gfs_err_set(err, GFS_EINVAL, "a load has 1 to %d paths, not %zu",
                           GFSI_LOAD_TARGETS_MAX, q->n_targets);
    }

    return check_own(q->id, err);
}

/* The request as a record, in the arena. */
static int make_record(struct gfsi_master_request *r, const Goosefs__V1__StartLoadRequest *q,
                       Goosefs__V1__LoadInfo *out, struct gfs_err *err)
{
    Goosefs__V1__LoadTarget *rows = gfs_arena_alloc(&r->arena, q->n_targets * sizeof(*rows));
    size_t bytes = 0;

    goosefs__v1__load_info__init(out);
    out->id = q->id;
    out->refresh = q->refresh;
    out->bytes_per_s = q->bytes_per_s;
    out->started_ms = gfs_clock_wall_ms();
    out->n_targets = q->n_targets;
    out->targets = gfs_arena_alloc(&r->arena, q->n_targets * sizeof(Goosefs__V1__LoadTarget *));
    if (rows == NULL || out->targets == NULL) {
        return GFS_ENOMEM;
    }

    for (size_t i = 0; i < q->n_targets; i++) {
        const Goosefs__V1__LoadTarget *target = q->targets[i];
        char path[GFSI_PATH_MAX];

        if (gfs_path_normalize(target->path, path, sizeof(path)) != 0) {
            return gfs_err_set(err, GFS_EINVAL, "'%.256s' is not an absolute path", target->path);
        }

        if (!gfs_terminal_is_plain(path)) {
            return gfs_err_set(err, GFS_EINVAL, "'%.256s' has a control character, or is not UTF-8",
                               GFS_LINE(path));
        }

        const unsigned copies = gfsi_load_copies_wanted(target);

        goosefs__v1__load_target__init(&rows[i]);
        rows[i].copies = copies < GFSI_LOAD_COPIES_MAX ? copies : GFSI_LOAD_COPIES_MAX;
        rows[i].many_copies = copies > GFSI_LOAD_COPIES_MAX ? copies : 0;
        rows[i].path = gfs_arena_strdup(&r->arena, path);
        out->targets[i] = &rows[i];
        bytes += strlen(path);
        if (rows[i].path == NULL) {
            return GFS_ENOMEM;
        }
    }

    return bytes <= GFSI_LOAD_PATHS_MAX
               ? 0
               : gfs_err_set(err, GFS_EINVAL, "the paths of a load have at most %d bytes",
                             GFSI_LOAD_PATHS_MAX);
}

bool gfsi_load_has_same_targets(const Goosefs__V1__LoadInfo *a, const Goosefs__V1__LoadInfo *b)
{
    for (size_t i = 0; i < a->n_targets && a->n_targets == b->n_targets; i++) {
        if (strcmp(a->targets[i]->path, b->targets[i]->path) != 0 ||
            gfsi_load_copies_wanted(a->targets[i]) != gfsi_load_copies_wanted(b->targets[i])) {
            return false;
        }
    }

    return a->n_targets == b->n_targets;
}

/* Whether one more may be recorded. The oldest that has ended makes room: *old. */
static int find_room(struct gfsi_master_view *view, Goosefs__V1__LoadInfo **old,
                     struct gfs_err *err)
{
    Goosefs__V1__LoadInfo *info;
    char id[GFSI_LOAD_ID_MAX + 1] = "";
    size_t n = 0;
    int rc;

    while ((rc = gfsi_load_record_next(view, id, &info)) == 1) {
        n++;
        if (info->ended_ms != 0 && info->spares == 0 &&
            (*old == NULL || info->ended_ms < (*old)->ended_ms)) {
            goosefs__v1__load_info__free_unpacked(*old, NULL);
            *old = info;
        } else {
            goosefs__v1__load_info__free_unpacked(info, NULL);
        }
    }

    if (rc != 0 || n < GFSI_LOADS_MAX) {
        goosefs__v1__load_info__free_unpacked(*old, NULL);
        *old = NULL;
        return rc;
    }

    return *old != NULL ? 0 : gfs_err_set(err, GFS_EBUSY, "%zu loads run already", n);
}

/* The record as the journal has it, completed by what is known of the job. */
static int describe(struct gfsi_master_request *r, struct gfsi_master_view *view,
                    const Goosefs__V1__LoadInfo *record, Goosefs__V1__LoadInfo *out)
{
    struct gfsi_master_loads *loads = r->m->loads;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&loads->mutex);
    const struct gfsi_load_job *job = gfsi_load_job_find(loads, record->id);
    int rc;

    *out = *record;
    if (record->state != GOOSEFS__V1__LOAD_STATE__LOAD_RUNNING) {
        return 0;
    }

    if (job == NULL ||
        job->info->spares !=
            record->spares) { /* a moment ago it was begun, or this master has become the leader */
        out->listing = true;
        return 0;
    }

    rc = gfsi_load_job_describe(job, view, &r->arena, out);
    out->id = record->id; /* the job may end as soon as the mutex is free */
    out->targets = record->targets;
    if (out->state != GOOSEFS__V1__LOAD_STATE__LOAD_RUNNING) {
        out->state = GOOSEFS__V1__LOAD_STATE__LOAD_RUNNING; /* the journal does not know it yet */
        out->files_missing = 0;
    }

    return rc;
}

static int run_start_load(struct gfsi_master_request *r, struct gfs_err *err)
{
    const Goosefs__V1__StartLoadRequest *q = (const Goosefs__V1__StartLoadRequest *)r->message;
    Goosefs__V1__StartLoadResponse response = GOOSEFS__V1__START_LOAD_RESPONSE__INIT;
    struct gfsi_master_loads *loads = r->m->loads;
    struct gfsi_master_view *view = NULL;
    Goosefs__V1__LoadInfo *before = NULL;
    Goosefs__V1__LoadInfo *old = NULL;
    Goosefs__V1__LoadInfo info;
    Goosefs__V1__LoadInfo now;
    int rc = check_start(q, err);

    rc = rc != 0 ? rc : gfsi_master_delegation_guard_all(r); /* the load is to find closed files */
    rc = rc != 0 ? rc : make_record(r, q, &info, err);
    gfsi_master_request_end_view(r);
    if (rc != 0) {
        return rc;
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&loads->records);

    rc = gfsi_master_view_open(r->m->ns, &view, err);
    rc = rc != 0 ? rc : gfsi_load_record_get(view, q->id, &before);
    if (rc == 0) {
        rc = gfsi_load_has_same_targets(before, &info)
                 ? describe(r, view, before, &now)
                 : gfs_err_set(err, GFS_EEXIST, "load %s has other paths", q->id);
        gfsi_master_view_close(view);
    } else if (rc == GFS_ENOENT) {
        rc = find_room(view, &old, err);
        gfsi_master_view_close(view);
        rc = rc != 0 || old == NULL ? rc : gfsi_load_record_put(r->m, old, true, NULL, err);
        rc = rc != 0 ? rc : gfsi_load_record_put(r->m, &info, false, &q->operation_id, err);
        now = info;
        now.listing = true;
        pthread_mutex_lock(&loads->mutex);
        gfsi_load_wake(loads, true);
        pthread_mutex_unlock(&loads->mutex);
    } else {
        gfsi_master_view_close(view);
    }

    if (rc == 0) {
        response.load = &now;
        gfs_rpc_reply(r->call, &response.base);
    }

    goosefs__v1__load_info__free_unpacked(before, NULL);
    goosefs__v1__load_info__free_unpacked(old, NULL);
    return rc;
}

GFSI_METHOD(start_load, run_start_load, GFSI_CHANGE)

/* ---- GetLoads ------------------------------------------------------------------------------- */

static int no_load(const char *id, struct gfs_err *err)
{
    return gfs_err_set(err, GFS_ENOENT, "there is no load %.128s", id);
}

/* A message can't have all that there is to say of many loads. */
static void shorten(Goosefs__V1__GetLoadsResponse *response)
{
    for (size_t i = 0; i < response->n_loads; i++) {
        response->loads[i]->n_missing = 0;
    }
}

static int run_get_loads(struct gfsi_master_request *r, struct gfs_err *err)
{
    const Goosefs__V1__GetLoadsRequest *q = (const Goosefs__V1__GetLoadsRequest *)r->message;
    Goosefs__V1__GetLoadsResponse response = GOOSEFS__V1__GET_LOADS_RESPONSE__INIT;
    Goosefs__V1__LoadInfo *records[GFSI_LOADS_MAX];
    Goosefs__V1__LoadInfo *rows;
    char id[GFSI_LOAD_ID_MAX + 1] = "";
    size_t n = 0;
    int rc = 0;

    if (!r->sure) {
        return GFSI_RUN_SURE;
    }

    if (*q->id != '\0') {
        rc = is_id(q->id) ? gfsi_load_record_get(r->view, q->id, &records[0]) : GFS_ENOENT;
        n = rc == 0 ? 1 : 0;
        rc = rc == GFS_ENOENT ? no_load(q->id, err) : rc;
    } else {
        while (n < GFSI_LOADS_MAX && (rc = gfsi_load_record_next(r->view, id, &records[n])) == 1) {
            n++;
        }

        rc = rc < 0 ? rc : 0;
    }

    rows = gfs_arena_alloc(&r->arena, (n + 1) * sizeof(*rows));
    response.loads = gfs_arena_alloc(&r->arena, (n + 1) * sizeof(Goosefs__V1__LoadInfo *));
    rc = rc == 0 && (rows == NULL || response.loads == NULL) ? GFS_ENOMEM : rc;
    for (size_t i = 0; i < n && rc == 0; i++) {
        rc = describe(r, r->view, records[i], &rows[i]);
        response.loads[response.n_loads++] = &rows[i];
    }

    if (rc == 0) {
        if (goosefs__v1__get_loads_response__get_packed_size(&response) > LIST_MAX) {
            shorten(&response);
        }

        gfs_rpc_reply(r->call, &response.base);
    }

    for (size_t i = 0; i < n; i++) {
        goosefs__v1__load_info__free_unpacked(records[i], NULL);
    }

    return rc;
}

GFSI_METHOD(get_loads, run_get_loads, GFSI_EDIT)

/* ---- StopLoad ------------------------------------------------------------------------------- */

static int run_stop_load(struct gfsi_master_request *r, struct gfs_err *err)
{
    const Goosefs__V1__StopLoadRequest *q = (const Goosefs__V1__StopLoadRequest *)r->message;
    Goosefs__V1__StopLoadResponse response = GOOSEFS__V1__STOP_LOAD_RESPONSE__INIT;
    struct gfsi_master_loads *loads = r->m->loads;
    struct gfsi_master_view *view = NULL;
    Goosefs__V1__LoadInfo *before = NULL;
    Goosefs__V1__LoadInfo now = GOOSEFS__V1__LOAD_INFO__INIT;
    int64_t ignored;
    bool done;
    int rc;

    gfsi_master_request_end_view(r);

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&loads->records);

    rc = check_own(q->id, err);
    rc = rc != 0 ? rc : gfsi_master_view_open(r->m->ns, &view, err);
    if (rc != 0) {
        return rc;
    }

    /* An earlier try of this call may have forgotten it. */
    done = q->operation_id.len == GFSI_OP_ID_SIZE &&
           gfsi_master_view_op(view, q->operation_id.data, &ignored) == 0;
    rc = is_id(q->id) ? gfsi_load_record_get(view, q->id, &before) : GFS_ENOENT;
    rc = rc != 0 ? rc : describe(r, view, before, &now);
    gfsi_master_view_close(view);
    if (rc == GFS_ENOENT && done) {
        now.id = q->id;
        now.state = GOOSEFS__V1__LOAD_STATE__LOAD_STOPPED;
        rc = 0;
    } else if (rc == 0 && (q->forget || now.state == GOOSEFS__V1__LOAD_STATE__LOAD_RUNNING)) {
        if (now.state == GOOSEFS__V1__LOAD_STATE__LOAD_RUNNING) {
            now.state = GOOSEFS__V1__LOAD_STATE__LOAD_STOPPED;
            now.ended_ms = gfs_clock_wall_ms();
            now.listing = false;
        }

        rc = gfsi_load_record_put(r->m, &now, q->forget, &q->operation_id, err);
        pthread_mutex_lock(&loads->mutex);
        gfsi_load_wake(loads, true);
        pthread_mutex_unlock(&loads->mutex);
        gfs_info(GFSI_LOG, "load is stopped", "load=%s files=%" PRIu64 " of=%" PRIu64,
                 GFS_Q(now.id), now.files_done, now.files);
    }

    if (rc == 0) {
        response.load = &now;
        gfs_rpc_reply(r->call, &response.base);
    }

    goosefs__v1__load_info__free_unpacked(before, NULL);
    return rc == GFS_ENOENT ? no_load(q->id, err) : rc;
}

GFSI_METHOD(stop_load, run_stop_load, GFSI_CHANGE)
GFSI_METHOD(pin, gfsi_load_run_pin, GFSI_CHANGE)
GFSI_METHOD(set_ttl, gfsi_master_run_set_ttl, GFSI_CHANGE)
GFSI_METHOD(get_policies, gfsi_master_run_get_policies, GFSI_READ)

int gfsi_master_load_service_add(struct gfs_master *m, struct gfs_err *err)
{
    static const struct gfs_rpc_method methods[] = {
        {"StartLoad", on_start_load},
        {"GetLoads", on_get_loads},
        {"StopLoad", on_stop_load},
        {"Pin", on_pin},
        {"SetTtl", on_set_ttl},
        {"GetPolicies", on_get_policies},
        {NULL, NULL},
    };

    return gfs_rpc_server_add_service(m->rpc, &goosefs__v1__load_master__descriptor, methods, m,
                                      err);
}
