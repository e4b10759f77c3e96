/* All pins together are one load, which the leader runs again and again. Workers mark what it finds with the number of the run, and
 * evict nothing that has a mark. When a run has come to all files, the marks of earlier runs are void. That frees what is not
 * pinned any more, and former versions of what is.
 *
 * A run that a new pin begins fails as a whole, before anything is fetched, and so refuses that pin. All others go on without the
 * pins that are in trouble: one directory that has grown must not cost the other pins their marks. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>

#include "service/loads/load_job_priv.h"
#include "service/policy_priv.h"

#define REST_MIN_MS (INT64_C(10) * 1000)
#define REST_MAX_MS (INT64_C(600) * 1000)
#define FAILED_MS   (INT64_C(60) * 1000)

_Static_assert(GFSI_PINS_MAX <= GFSI_LOAD_TARGETS_MAX, "pins are the targets of one load");

/* What is pinned now, as a load. */
struct pins {
    struct gfs_arena arena;
    Goosefs__V1__LoadInfo load;
    Goosefs__V1__LoadTarget rows[GFSI_PINS_MAX];
    Goosefs__V1__LoadTarget *targets[GFSI_PINS_MAX];
    size_t recorded;               /* also those that are no target */
    size_t path_bytes;             /* of the targets */
    uint64_t gone;                 /* the inode of one that has none any more */
    Goosefs__V1__LoadInfo *before; /* the last run; NULL: there is none */
};

static void pins_fini(struct pins *pins)
{
    gfs_arena_fini(&pins->arena);
    goosefs__v1__load_info__free_unpacked(pins->before, NULL);
}

static int add_target(struct pins *pins, const struct gfsi_policy *pin, const char *path)
{
    Goosefs__V1__LoadTarget *row = &pins->rows[pins->load.n_targets];

    /* Only a rename makes paths so long. */
    if (pins->load.n_targets == GFSI_PINS_MAX ||
        pins->path_bytes + strlen(path) > GFSI_LOAD_PATHS_MAX) {
        return 0;
    }

    goosefs__v1__load_target__init(row);
    row->path = gfs_arena_strdup(&pins->arena, path);
    row->copies = (uint32_t)pin->number;
    pins->path_bytes += strlen(path);
    pins->targets[pins->load.n_targets++] = row;
    return row->path == NULL ? GFS_ENOMEM : 0;
}

/* Call pins_fini also after an error. */
static int pins_init(struct pins *pins, struct gfs_master *m, struct gfs_err *err)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    struct gfsi_policy pin = {.kind = GFSI_POLICY_PIN};
    char path[GFSI_PATH_MAX];
    int rc = gfsi_master_view_open(m->ns, &view, err);

    *pins = (struct pins){.arena = GFS_ARENA_INIT(SIZE_MAX), .load = GOOSEFS__V1__LOAD_INFO__INIT};
    pins->load.id = (char *)(uintptr_t)GFS_LOAD_PINNED;
    pins->load.targets = pins->targets;
    while (rc == 0 && (rc = gfsi_policy_next(view, &pin)) == 1) {
        rc = gfsi_policy_path(view, &pin, path);
        pins->recorded++;
        pins->gone = rc == GFS_ENOENT ? pin.inode_id : pins->gone;
        rc = rc == 0 ? add_target(pins, &pin, path) : 0;
    }

    rc = rc != 0 ? rc : gfsi_load_record_get(view, GFS_LOAD_PINNED, &pins->before);
    return rc == GFS_ENOENT || rc == GFS_ECORRUPT ? 0 : rc;
}

/* Fewer workers keep fewer copies. *out changes when one comes, goes or starts again: it has no marks then. */
static int fit_to_workers(struct pins *pins, struct gfs_master *m, uint64_t *out)
{
    struct gfsi_load_worker *workers gfs_auto_free = malloc(GFSI_WORKERS_MAX * sizeof(*workers));
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    const int rc = workers == NULL ? GFS_ENOMEM : gfsi_master_view_open(m->ns, &view, NULL);
    size_t n;

    if (rc != 0) {
        return rc;
    }

    n = gfsi_load_find_workers(m, view, workers);
    *out = 1;
    for (size_t i = 0; i < n; i++) {
        *out = gfs_placement_mix(*out + workers[i].id + (uint64_t)workers[i].started_ms);
    }

    for (size_t i = 0; i < pins->load.n_targets && n > 0; i++) {
        pins->rows[i].copies = pins->rows[i].copies < n ? pins->rows[i].copies : (uint32_t)n;
    }

    return 0;
}

/* Only a run finds files that are new, changed or gone. Runs take a tenth of the time. */
static int64_t rest_ms(const Goosefs__V1__LoadInfo *run)
{
    const int64_t least =
        run->state == GOOSEFS__V1__LOAD_STATE__LOAD_COMPLETE ? REST_MIN_MS : FAILED_MS;
    const int64_t ms = 9 * (run->ended_ms - run->started_ms);

    return ms < least ? least : ms > REST_MAX_MS ? REST_MAX_MS : ms;
}

static bool is_due(const struct pins *pins, bool other_workers, int64_t now_ms)
{
    const Goosefs__V1__LoadInfo *before = pins->before;

    if (before == NULL || !gfsi_load_has_same_targets(before, &pins->load)) {
        return true;
    }

    return before->state != GOOSEFS__V1__LOAD_STATE__LOAD_RUNNING &&
           (other_workers || now_ms < before->ended_ms ||
            now_ms - before->ended_ms >= rest_ms(before));
}

static int record(struct gfsi_master_loads *loads, const struct pins *pins, struct gfs_err *err)
{
    int rc = gfsi_load_record_put(loads->m, &pins->load, pins->load.n_targets == 0, NULL, err);
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&loads->mutex);

    gfsi_load_wake(loads, true);
    return rc;
}

/* Marks are times of the wall clock, so that they also rise when the masters have lost their journals. */
static int follow_pins(struct gfsi_master_loads *loads, struct pins *pins, bool now,
                       struct gfs_err *err)
{
    const Goosefs__V1__LoadInfo *before = pins->before;
    const int64_t now_ms = gfs_clock_wall_ms();
    const uint64_t mark = before != NULL && before->spares >= (uint64_t)now_ms ? before->spares + 1
                                                                               : (uint64_t)now_ms;
    uint64_t workers = 0;
    int rc;

    pins->load.started_ms = now_ms;
    pins->load.spares = mark;
    pins->load.spared_from =
        before != NULL && pins->load.n_targets > 0 ? before->spared_from : mark;
    atomic_store(&loads->spared_from, pins->load.spared_from);
    if (pins->load.n_targets == 0) {
        return before != NULL ? record(loads, pins, err) : 0;
    }

    rc = fit_to_workers(pins, loads->m, &workers);
    if (rc != 0 || !(now || is_due(pins, workers != loads->pinned_with, now_ms))) {
        return rc;
    }

    loads->pinned_by_hand = now ? mark : 0;
    rc = record(loads, pins, err);
    loads->pinned_with = rc == 0 ? workers : loads->pinned_with;
    return rc;
}

/* Under `records`. `now`: a run begins even if it is not due. */
static int update(struct gfsi_master_loads *loads, bool now, struct gfs_err *err)
{
    struct pins pins;
    int rc = pins_init(&pins, loads->m, err);

    if (rc == 0 && pins.gone != 0) {
        const struct gfsi_policy none = {.kind = GFSI_POLICY_PIN, .inode_id = pins.gone};

        gfs_info(GFSI_LOG, "a pin ends, because its file or directory is gone", "inode=%" PRIu64,
                 pins.gone);
        rc = gfsi_policy_put(loads->m, &none, err);
    }

    rc = rc != 0 ? rc : follow_pins(loads, &pins, now, err);
    pins_fini(&pins);
    return rc;
}

void gfsi_load_pinned_turn(struct gfsi_master_loads *loads)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&loads->records);

    (void)update(loads, false, NULL); /* the next turn tries again */
}

/* ---- Pin ------------------------------------------------------------------------------------ */

static int check_room(struct gfs_master *m, const char *path, struct gfs_err *err)
{
    struct pins pins;
    int rc = pins_init(&pins, m, err);

    if (rc == 0 &&
        (pins.recorded >= GFSI_PINS_MAX || pins.path_bytes + strlen(path) > GFSI_LOAD_PATHS_MAX)) {
        rc = gfs_err_set(
            err, GFS_ENOSPC,
            "at most %d paths of %d bytes together can be pinned: pin their directories",
            GFSI_PINS_MAX, GFSI_LOAD_PATHS_MAX);
    }

    pins_fini(&pins);
    return rc;
}

int gfsi_load_run_pin(struct gfsi_master_request *r, struct gfs_err *err)
{
    const Goosefs__V1__PinRequest *q = (const Goosefs__V1__PinRequest *)r->message;
    Goosefs__V1__PinResponse response = GOOSEFS__V1__PIN_RESPONSE__INIT;
    struct gfsi_policy pin = {.kind = GFSI_POLICY_PIN};
    struct gfsi_master_inode inode;
    char path[GFSI_PATH_MAX];
    int rc = q->copies <= GFSI_LOAD_COPIES_MAX
                 ? gfsi_master_find_path(r, q->path, true, path, &inode, err)
                 : gfs_err_set(err, GFS_EINVAL, "at most %d copies are kept", GFSI_LOAD_COPIES_MAX);

    if (rc != 0) {
        return rc;
    }

    pin.inode_id = inode.id;
    rc = gfsi_policy_path(r->view, &pin, path);
    rc = rc != 0 ? rc : gfsi_policy_get(r->view, &pin);
    gfsi_master_request_end_view(r);

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&r->m->loads->records);

    response.path = path;
    response.copies_before = (uint32_t)pin.number;
    rc = rc != 0 || pin.number != 0 || q->copies == 0 ? rc : check_room(r->m, path, err);
    pin.number = q->copies;
    rc = rc != 0 ? rc : gfsi_policy_put(r->m, &pin, err);
    rc = rc != 0 ? rc : update(r->m->loads, q->copies > 0, err);
    if (rc == 0) {
        gfs_info(GFSI_LOG, q->copies > 0 ? "pinned" : "unpinned", "path=%s copies=%" PRIu32,
                 GFS_Q(path), q->copies);
        gfs_rpc_reply(r->call, &response.base);
    }

    return rc;
}
