/* What takes time happens here: one thread follows the masters and mounts the origins there, the
 * other has the keeper mount the client and then has the masters walk the origin. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/cond.h>
#include <gfs/base/log.h>
#include <gfs/mounter/keeper_client.h>
#include <gfs/mounter/mounttable.h>

#include "up_priv.h"

#define SETUP_NS  (10 * GFS_NS_PER_MS) /* between rounds until the data set can be read */
#define REST_NS   (2 * GFS_NS_PER_S)
#define CHECK_NS  (5 * GFS_NS_PER_S)
#define MOUNT_NS  (60 * GFS_NS_PER_S)
#define PAUSE_MAX (5 * GFS_NS_PER_S)

/* Lets the supervisor know. With the mutex held. */
static void changed(struct gfsi_up_talk *talk)
{
    uint64_t one = 1;

    if (write(talk->wake_fd, &one, sizeof(one)) < 0) {
        return; /* the counter is full: it knows */
    }
}

/* Until `deadline`, a poke or the end; false: the end. */
static bool pause_until(struct gfsi_up_talk *talk, int64_t deadline)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&talk->mutex);

    if (!talk->stopping) {
        gfs_cond_wait(&talk->cond, &talk->mutex, deadline);
    }

    return !talk->stopping;
}

/* ---- the masters ---- */

struct round {
    struct gfs_dataset_status ds;
    struct gfs_runtime_status rs;
    struct gfs_effects effects;
    struct gfs_observation seen;
    struct gfs_masters_view masters;
    int64_t bound_ns; /* when the data set was first bound; 0: not yet */
    bool checked;     /* the search for orphans is not waited for any more */
};

/* Has the other thread compare everything with the origin, unless it does already or has. */
static void ask_to_compare(struct gfsi_up_talk *talk, const char *request)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&talk->mutex);

    if (strcmp(talk->asked.request, request) != 0) {
        snprintf(talk->asked.request, sizeof(talk->asked.request), "%s", request);
        talk->want_load = true;
        pthread_cond_broadcast(&talk->cond);
    }
}

/* True when there is more to do at once. */
static bool carry_out(struct gfsi_up_talk *talk, struct round *r)
{
    bool more = false;

    for (size_t i = 0; i < r->effects.n; i++) {
        const struct gfs_effect *e = &r->effects.items[i];
        struct gfs_err err = GFS_ERR_INIT;

        if (e->kind == GFS_EFFECT_MOUNT) {
            int rc = gfs_masters_mount(talk->clients[0],
                                       &talk->up->objects.dataset->dataset->mounts[e->index], &err);

            gfs_reconcile_mounted(&r->ds, e->index, rc, gfs_err_text(&err, rc),
                                  gfs_clock_wall_ms());
            more = true;
        } else if (e->kind == GFS_EFFECT_COMPARE) {
            ask_to_compare(talk, e->message);
        } else if (e->kind == GFS_EFFECT_LOAD_METADATA) {
            pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&talk->mutex);

            talk->want_load = true;
            pthread_cond_broadcast(&talk->cond);
        }
    }

    return more;
}

/* Orphans are to be in the first message that says "readable". A worker that does not start delays it by CHECK_NS. */
static bool is_checking(const struct gfsi_up_talk *talk, const struct round *r)
{
    const struct gfs_unsaved *unsaved = &r->seen.unsaved;

    return talk->up->plan->writable && r->ds.phase == GFS_DATASET_BOUND && !r->checked &&
           gfs_clock_mono() - r->bound_ns < CHECK_NS &&
           (!unsaved->known || unsaved->checking ||
            (unsaved->answered &&
             unsaved->checked_workers < talk->up->plan->desired[GFS_ROLE_WORKER]));
}

static void publish(struct gfsi_up_talk *talk, const struct round *r)
{
    const struct gfs_condition *orphans =
        gfs_conditions_get(&r->ds.conditions, GFS_CONDITION_ORPHANS);
    const struct gfs_condition *ready = gfs_conditions_get(&r->ds.conditions, "Ready");
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&talk->mutex);
    struct gfsi_up_view *view = &talk->view;

    view->phase = r->ds.phase;
    view->sized = r->ds.sized;
    view->total = r->ds.ufs_total;
    view->cached = r->ds.cached;
    snprintf(view->leader, sizeof(view->leader), "%.63s", r->masters.leader);
    snprintf(view->message, sizeof(view->message), "%s",
             ready != NULL && !ready->status      ? ready->message
             : orphans != NULL && orphans->status ? orphans->message
                                                  : "");
    if (is_checking(talk, r)) {
        view->phase = GFS_DATASET_NOT_BOUND;
        snprintf(view->message, sizeof(view->message), "the masters check the workers' files");
    }
    changed(talk);
}

static void one_round(struct gfsi_up_talk *talk, struct round *r)
{
    /* A count reads the whole namespace, and only the table on a terminal shows it. */
    bool counts = gfsi_up_has_terminal(talk->up);

    r->seen = (struct gfs_observation){.now_ms = gfs_clock_wall_ms(), .volume_ready = true};
    {
        pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&talk->mutex);

        counts = counts && talk->loaded;
        r->seen.compared = talk->compared;
    }

    gfs_masters_observe(talk->clients[0], talk->up->objects.dataset->dataset, counts, &r->ds,
                        &r->seen, &r->masters);
    for (int role = 0; role < GFS_ROLES; role++) {
        r->seen.current[role] = r->seen.ready[role] = talk->up->plan->desired[role];
    }
    r->seen.ready[GFS_ROLE_WORKER] = r->masters.workers;
    gfs_reconcile(talk->up->objects.dataset, talk->up->plan, &r->seen, &r->ds, &r->rs, &r->effects);
}

static void *follow_masters(void *arg)
{
    struct gfsi_up_talk *talk = arg;
    struct round *r gfs_auto_free = calloc(1, sizeof(*r));
    int64_t pause = 0;
    bool clean = false; /* nothing of a former Dataset is mounted */

    while (r != NULL && pause_until(talk, gfs_clock_mono() + pause)) {
        gfsi_up_let_leave(talk, r->ds.phase == GFS_DATASET_BOUND && r->seen.has_leader);
        one_round(talk, r);
        if (!clean && r->seen.has_leader) {
            clean = gfsi_up_unmount_former(talk->up, talk->clients[0], NULL) == 0;
        }
        if (r->ds.phase == GFS_DATASET_BOUND) {
            r->bound_ns = r->bound_ns != 0 ? r->bound_ns : gfs_clock_mono();
            r->checked = !is_checking(talk, r);
        }
        publish(talk, r);
        pause = r->ds.phase == GFS_DATASET_BOUND && r->checked && r->seen.has_leader ? REST_NS
                                                                                     : SETUP_NS;
        pause = carry_out(talk, r) ? 0 : pause;
    }

    return NULL;
}

/* ---- the keeper ---- */

/* An earlier `up` had another configuration, or another place for the data set. */
static int replace_client(struct gfs_keeper_client *keeper, const struct gfs_keeper_spec *spec,
                          int64_t deadline, struct gfs_err *err)
{
    struct gfs_keeper_info info;
    int rc = gfs_keeper_client_stat(keeper, spec->id, deadline, &info, err);

    if (rc == 0 && strcmp(info.mountpoint, spec->mountpoint) == 0) {
        return gfs_keeper_client_restart(keeper, spec->id, spec->argv, deadline, NULL, err);
    }

    rc = rc < 0 ? rc : gfs_keeper_client_unmount(keeper, spec->id, GFS_KEEPER_LAZY, deadline, err);
    return rc < 0 ? rc : gfs_keeper_client_mount(keeper, spec, -1, deadline, NULL, err);
}

int gfsi_up_mount_client(const struct gfsi_up *up, struct gfs_err *err)
{
    char socket[GFSI_UP_PATH_MAX], log[GFSI_UP_PATH_MAX], program[GFSI_UP_PATH_MAX];
    char id[GFSI_UP_PATH_MAX];
    const char *const argv[] = {program, "--properties", up->client.file, up->mount, NULL};
    struct gfs_keeper_client *keeper = NULL;
    int64_t deadline = gfs_clock_mono() + MOUNT_NS;

    gfsi_up_path(socket, "%s/keeper.sock", up->dir);
    gfsi_up_path(log, "%s/log/%s.log", up->dir, up->client.process.name);
    gfsi_up_path(program, "%s/goosefs-fuse", up->bin);
    gfsi_up_path(id, "%s.%s", up->plan->ns, up->plan->name); /* as the node plugin names it */

    struct gfs_keeper_spec spec = gfs_keeper_goosefs_spec(id, up->mount, GFS_FUSE_TYPE, argv);

    spec.log_path = log;
    spec.options &= up->plan->writable ? ~(uint32_t)GFS_KEEPER_READ_ONLY : UINT32_MAX;

    int rc = gfs_keeper_client_connect(socket, deadline, &keeper, err);

    if (rc == 0) {
        rc = gfs_keeper_client_mount(keeper, &spec, -1, deadline, NULL, err);
    }
    if (rc == GFS_EEXIST) {
        rc = replace_client(keeper, &spec, deadline, err);
    }

    gfs_keeper_client_free(keeper);
    return rc;
}

/* Someone may unmount DIR by hand. That is their wish, so it is told and not undone. */
static void watch_mount(struct gfsi_up_talk *talk)
{
    struct gfs_mounttable *table gfs_auto_mounttable = NULL;

    if (gfs_mounttable_read(NULL, &table, NULL) < 0) {
        return;
    }

    bool there = gfs_mounttable_find(table, talk->up->mount) != NULL;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&talk->mutex);

    if (talk->view.served != there) {
        talk->view.served = there;
        snprintf(talk->view.trouble, sizeof(talk->view.trouble), "%s",
                 there ? "" : "it was unmounted. Stop it and start it again to mount it");
        changed(talk);
    }
}

/* Waits until the origin is to be walked; false: the end. */
static bool wait_for_load(struct gfsi_up_talk *talk)
{
    for (;;) {
        watch_mount(talk);

        pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&talk->mutex);

        if (!talk->want_load && !talk->stopping) {
            gfs_cond_wait(&talk->cond, &talk->mutex, gfs_clock_mono() + REST_NS);
        }
        if (talk->want_load || talk->stopping) {
            talk->want_load = false;
            return !talk->stopping;
        }
    }
}

static void compare(struct gfsi_up_talk *talk, struct gfs_comparison *result)
{
    gfs_masters_compare(talk->clients[1], result);
    if (result->code == GFS_ECANCELLED) {
        return; /* the supervisor stops */
    }
    if (result->code < 0) {
        gfs_warn("up", "the origin could not be compared", "request=%s error=%s",
                 GFS_Q(result->request), GFS_Q(result->error));
    } else {
        gfs_info("up", "all names and sizes are compared with the origin",
                 "request=%s files=%" PRIu64 " directories=%" PRIu64, GFS_Q(result->request),
                 result->files, result->directories);
    }
}

/* Names and sizes from the origin, all of them again when that is asked for. */
static void load(struct gfsi_up_talk *talk)
{
    struct gfs_comparison result = {0};

    {
        pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&talk->mutex);

        if (strcmp(talk->asked.request, talk->compared.request) != 0) {
            result = talk->asked;
        }
    }
    if (result.request[0] != '\0') {
        compare(talk, &result);
    } else {
        gfs_masters_load(talk->clients[1], NULL); /* what it misses is loaded on first access */
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&talk->mutex);

    talk->loaded = true;
    talk->compared = result.request[0] != '\0' ? result : talk->compared;
    pthread_cond_broadcast(&talk->cond);
}

static void *serve_readers(void *arg)
{
    struct gfsi_up_talk *talk = arg;
    int64_t pause = SETUP_NS;
    int rc = 0;

    do {
        struct gfs_err err = GFS_ERR_INIT;

        rc = gfsi_up_mount_client(talk->up, &err);

        pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&talk->mutex);

        talk->view.served = rc == 0;
        /* The keeper starts along with everything else: not being there at first is no news. */
        snprintf(talk->view.trouble, sizeof(talk->view.trouble), "%s",
                 rc == 0 || pause < GFS_NS_PER_S ? "" : gfs_err_text(&err, rc));
        changed(talk);
        pause = pause * 2 < PAUSE_MAX ? pause * 2 : PAUSE_MAX;
    } while (rc < 0 && pause_until(talk, gfs_clock_mono() + pause));

    while (wait_for_load(talk)) {
        load(talk);
    }

    return NULL;
}

/* ---- life ---- */

int gfsi_up_talk_start(struct gfsi_up_talk *talk, struct gfs_err *err)
{
    static void *(*const run[])(void *) = {follow_masters, serve_readers};
    struct gfs_client_opts opts = {.masters = gfs_buf_str(&talk->up->masters)};
    int rc = gfs_rpc_identity_load(talk->up->plan->tls_dir, GFS_RPC_ADMIN, &opts.identity, err);

    pthread_mutex_init(&talk->mutex, NULL);
    gfs_cond_init(&talk->cond);
    for (int i = 0; rc == 0 && i < 2; i++) {
        rc = gfs_client_new(&opts, &talk->clients[i], err);
    }
    gfs_rpc_identity_unref(opts.identity);
    for (int i = 0; rc == 0 && i < 2; i++) {
        rc = pthread_create(&talk->threads[i], NULL, run[i], talk) == 0
                 ? 0
                 : gfs_err_set(err, GFS_ENOMEM, "cannot start a thread");
        talk->n_threads += rc == 0;
    }

    return rc;
}

void gfsi_up_talk_poke(struct gfsi_up_talk *talk)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&talk->mutex);

    pthread_cond_broadcast(&talk->cond);
}

void gfsi_up_talk_view(struct gfsi_up_talk *talk, struct gfsi_up_view *out)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&talk->mutex);

    *out = talk->view;
}

void gfsi_up_talk_stop(struct gfsi_up_talk *talk)
{
    {
        pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&talk->mutex);

        talk->stopping = true;
        pthread_cond_broadcast(&talk->cond);
    }
    for (int i = 0; i < 2; i++) {
        if (talk->clients[i] != NULL) {
            gfs_client_close(talk->clients[i]);
        }
    }
}

void gfsi_up_talk_join(struct gfsi_up_talk *talk)
{
    for (int i = 0; i < talk->n_threads; i++) {
        pthread_join(talk->threads[i], NULL);
    }
    for (int i = 0; i < 2; i++) {
        talk->clients[i] = gfs_client_free(talk->clients[i]);
    }

    pthread_cond_destroy(&talk->cond);
    pthread_mutex_destroy(&talk->mutex);
}
