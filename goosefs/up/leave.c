/* Workers that are no longer wanted. What the last `up` had written may be with them alone, so they go on, and leave
 * one after the other:
 *
 *   runs --- nothing is with it alone ---> stopped --- still nothing ---> removed, with its caches
 *     ^                                       |
 *     +--- something was written meanwhile ---+
 *
 * Of a file with two copies, the masters make another one when the first of its workers has left. */
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/log.h>

#include "up_priv.h"

#define ASK_NS (2 * GFS_NS_PER_S)

/* ---- who leaves ---- */

int gfsi_up_count_former_workers(const char *dir, size_t *out, struct gfs_err *err)
{
    struct gfsi_up_processes list gfsi_auto_up_processes = {0};

    *out = 0;
    if (gfsi_up_check_saved(dir, NULL) == 0) {
        return 0;
    }

    int rc = gfsi_up_list(dir, &list, err);

    /* One may have two configurations, if an `up` was killed. They are in the order of names. */
    for (size_t i = 0; i < list.n; i++) {
        *out += list.items[i].role == GFSI_UP_WORKER &&
                (i == 0 || strcmp(list.items[i].name, list.items[i - 1].name) != 0);
    }

    return rc;
}

/* The first child is the last worker (configure.c); the last leaver goes first. */
int gfsi_up_set_leavers(struct gfsi_up *up, size_t n, struct gfs_err *err)
{
    if (n == 0) {
        return 0;
    }

    up->leavers = calloc(n, sizeof(*up->leavers));
    if (up->leavers == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }

    for (size_t i = 0; i < n; i++) {
        up->leavers[n - 1 - i].child = up->children[i];
    }

    up->n_leavers = n;
    up->n_children -= n;
    memmove(up->children, up->children + n, up->n_children * sizeof(*up->children));
    return 0;
}

/* ---- what the masters say ---- */

enum verdict { UNKNOWN, HOLDS, FREE };

/* Whether the masters count on a worker: it is there. Its id is noted. */
static bool is_live(struct gfs_client *masters, struct gfsi_up_leaver *leaver, bool *out_known)
{
    Goosefs__V1__ListWorkersRequest request = GOOSEFS__V1__LIST_WORKERS_REQUEST__INIT;
    Goosefs__V1__ListWorkersResponse *list = NULL;
    bool live = false;

    *out_known =
        gfs_client_list_workers(masters, &request, &list, gfs_clock_mono() + ASK_NS, NULL) == 0;
    for (size_t i = 0; *out_known && i < list->n_workers; i++) {
        const Goosefs__V1__WorkerInfo *worker = list->workers[i];

        if (worker->live && strcmp(worker->host, leaver->child.process.name) == 0) {
            leaver->id = worker->id;
            live = true;
        }
    }

    goosefs__v1__list_workers_response__free_unpacked(list, NULL);
    return live;
}

static enum verdict judge(const Goosefs__V1__GetUnsavedResponse *unsaved, uint64_t id)
{
    if (id == 0 || unsaved->changes >= GFS_UNSAVED_MAX) {
        return UNKNOWN;
    }

    for (size_t i = 0; i < unsaved->n_workers; i++) {
        if (unsaved->workers[i]->id == id && unsaved->workers[i]->alone > 0) {
            return HOLDS;
        }
    }

    return FREE;
}

/* The leader knows nothing of the orphans on a worker that it has not heard from, even if a follower lists that worker. A stopped
 * one has passed this test. */
static bool may_have_orphans(const char *dir, const struct gfsi_up_leaver *leaver,
                             const Goosefs__V1__GetUnsavedResponse *unsaved)
{
    for (size_t i = 0; i < unsaved->n_checked; i++) {
        if (unsaved->checked[i] == leaver->id) {
            return false;
        }
    }

    return (!leaver->stopped || leaver->id == 0) &&
           gfsi_up_has_written(dir, &leaver->child.process);
}

static enum verdict ask(struct gfs_client *masters, const char *dir, struct gfsi_up_leaver *leaver)
{
    Goosefs__V1__GetUnsavedRequest request = GOOSEFS__V1__GET_UNSAVED_REQUEST__INIT;
    Goosefs__V1__GetUnsavedResponse *unsaved = NULL;
    bool known = false;
    const bool live = is_live(masters, leaver, &known);

    if (!known ||
        gfs_client_get_unsaved(masters, &request, &unsaved, gfs_clock_mono() + ASK_NS, NULL) < 0) {
        return UNKNOWN;
    }

    const bool unchecked = unsaved->unchecked_workers > 0 || may_have_orphans(dir, leaver, unsaved);
    /* While the masters take a worker for live that is stopped, its files seem to be safe. */
    const enum verdict verdict = unchecked                 ? UNKNOWN
                                 : unsaved->changes == 0   ? FREE
                                 : live == leaver->stopped ? UNKNOWN
                                                           : judge(unsaved, leaver->id);

    goosefs__v1__get_unsaved_response__free_unpacked(unsaved, NULL);
    return verdict;
}

/* ---- rounds ---- */

static void see_end(struct gfsi_up_child *child)
{
    struct pollfd ended = {.fd = child->process.pidfd, .events = POLLIN};
    char why[GFS_ERR_TEXT_MAX];

    if (child->process.pid != 0 && poll(&ended, 1, 0) > 0) {
        gfsi_up_child_ended(child, why);
        gfs_info("up", "a worker that is to leave has ended", "worker=%s why=%s",
                 GFS_Q(child->process.name), GFS_Q(why));
    }
}

/* Under the mutex: once the supervisor stops, nothing is started that it would not see. */
static void start(struct gfsi_up_talk *talk, struct gfsi_up_leaver *leaver)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&talk->mutex);
    struct gfsi_up_child *child = &leaver->child;
    char why[GFS_ERR_TEXT_MAX];

    if (!talk->stopping && !leaver->stopped && child->process.pid == 0 &&
        child->again <= gfs_clock_mono() &&
        !gfsi_up_child_start(child, talk->up->bin, talk->up->dir, why)) {
        gfs_warn("up", "a worker that is to leave can't start", "worker=%s why=%s",
                 GFS_Q(child->process.name), GFS_Q(why));
    }
}

static void stop(struct gfsi_up_leaver *leaver)
{
    const struct gfsi_up_processes one = {.items = &leaver->child.process, .n = 1};

    gfsi_up_stop(&one, -1);
    see_end(&leaver->child);
    leaver->stopped = leaver->child.process.pid == 0;
}

static void remove_last(struct gfsi_up *up)
{
    const struct gfsi_up_child *child = &up->leavers[up->n_leavers - 1].child;
    struct gfs_err err = GFS_ERR_INIT;
    int rc = gfsi_up_remove_caches(up->dir, &child->process, &err);

    if (rc < 0) {
        gfs_warn("up", "the cache of a worker stays", "worker=%s why=%s",
                 GFS_Q(child->process.name), GFS_Q(gfs_err_text(&err, rc)));
    }

    unlink(child->file);
    up->n_leavers--;
    gfs_info("up",
             "a worker that is no longer wanted is gone: the others or the origin have its files",
             "worker=%s left=%zu", GFS_Q(child->process.name), up->n_leavers);
}

void gfsi_up_let_leave(struct gfsi_up_talk *talk, bool ready)
{
    struct gfsi_up *up = talk->up;

    for (size_t i = 0; i < up->n_leavers; i++) {
        see_end(&up->leavers[i].child);
        start(talk, &up->leavers[i]);
    }
    if (up->n_leavers == 0 || !ready) {
        return;
    }

    struct gfsi_up_leaver *last = &up->leavers[up->n_leavers - 1];
    const enum verdict verdict = ask(talk->clients[0], up->dir, last);

    if (verdict == FREE && last->stopped) {
        remove_last(up);
    } else if (verdict == FREE) {
        stop(last);
    } else if (verdict == HOLDS && last->stopped) {
        last->stopped = false;
        last->child.again = 0;
    }
}
