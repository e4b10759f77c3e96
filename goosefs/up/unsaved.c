/* What was written and the origin lacks. It would go with the caches, so `down --volumes` waits for it:
 *
 *   running ---> frozen --- the origin has everything ---> stopped, with the masters' last word in DIR/unsaved
 *      ^           |
 *      +- refused -+
 */
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/file.h>
#include <gfs/base/log.h>
#include <gfs/controller/reconcile.h>

#include "up_priv.h"

#define LOOK_MS 200
#define SAY_NS  (5 * GFS_NS_PER_S)
#define STUCK   (20 * GFS_NS_PER_S) /* without an answer, or with errors alone */
/* For one open file. If its client is gone, the masters close it after a minute. */
#define OPEN (90 * GFS_NS_PER_S)

#define SETTLE_TRIES 3
#define SETTLE_LOOKS 10
#define SETTLE_CHECK (5 * GFS_NS_PER_S) /* for a new leader to search the workers for orphans */

/* Files in the state directory, from a start until the masters have said at a stop that the origin has everything. A read-only data
 * set gets the second one, because `goosefs fs mount` can add a writable origin to it. */
#define UNSAVED   "unsaved"
#define UNSETTLED "unsettled"

static bool has_file(const char *dir, const char *name)
{
    char path[GFSI_UP_PATH_MAX];

    gfsi_up_path(path, "%s/%s", dir, name);
    return access(path, F_OK) == 0 || errno != ENOENT;
}

static bool any_worker_has_written(const char *dir)
{
    struct gfsi_up_processes list gfsi_auto_up_processes = {0};
    bool written = gfsi_up_list(dir, &list, NULL) < 0;

    for (size_t i = 0; !written && i < list.n; i++) {
        written = list.items[i].role == GFSI_UP_WORKER && gfsi_up_has_written(dir, &list.items[i]);
    }

    return written;
}

/* Whether the origin may lack something. */
static bool has_note(const char *dir)
{
    return has_file(dir, UNSAVED) || (has_file(dir, UNSETTLED) && any_worker_has_written(dir));
}

int gfsi_up_note_unsaved(const char *dir, bool writable, struct gfs_err *err)
{
    char path[GFSI_UP_PATH_MAX];

    gfsi_up_path(path, "%s/%s", dir, writable ? UNSAVED : UNSETTLED);
    return gfs_file_write_atomic(path, "", 0, 0600, err);
}

static void remove_note(const char *dir, const char *name)
{
    char path[GFSI_UP_PATH_MAX];

    gfsi_up_path(path, "%s/%s", dir, name);
    unlink(path);
}

/* The masters know nothing of the orphans on a worker that they have not heard from. */
static bool may_have_orphans(const char *dir, const struct gfsi_up_processes *list,
                             const struct gfs_unsaved *now)
{
    size_t workers = 0;
    bool written = false;

    for (size_t i = 0; i < list->n; i++) { /* one may have two configurations */
        workers += list->items[i].role == GFSI_UP_WORKER &&
                   (i == 0 || strcmp(list->items[i].name, list->items[i - 1].name) != 0);
    }
    for (size_t i = 0; now->answered && now->checked_workers < workers && i < list->n; i++) {
        written = written || (list->items[i].role == GFSI_UP_WORKER &&
                              gfsi_up_has_written(dir, &list->items[i]));
    }

    return written;
}

/* NULL: no master runs, or there is no way to ask one. Their addresses are in the configuration of the client, which need not run. */
static struct gfs_client *connect_masters(const char *dir, const struct gfsi_up_processes *list,
                                          bool *out_runs)
{
    const struct gfsi_up_process *client = NULL;

    *out_runs = false;
    for (size_t i = 0; i < list->n; i++) {
        const struct gfsi_up_process *process = &list->items[i];

        *out_runs = *out_runs || (process->role == GFSI_UP_MASTER && process->pid != 0);
        client = process->role == GFSI_UP_CLIENT ? process : client;
    }

    return *out_runs && client != NULL ? gfsi_up_masters(dir, client) : NULL;
}

/* False: no master runs. */
static bool ask(const char *dir, bool freezes, struct gfs_unsaved *out)
{
    struct gfsi_up_processes list gfsi_auto_up_processes = {0};
    bool runs = false;

    *out = (struct gfs_unsaved){0};
    if (gfsi_up_list(dir, &list, NULL) < 0) {
        return false;
    }

    struct gfs_client *masters = connect_masters(dir, &list, &runs);

    if (masters != NULL) {
        gfs_masters_unsaved(masters, freezes, out);
    }
    if (out->known && out->changes == 0 && may_have_orphans(dir, &list, out)) {
        out->known = false;
        out->checking = true;
    }

    gfs_client_free(masters);
    return runs;
}

static void thaw(const char *dir)
{
    struct gfsi_up_processes list gfsi_auto_up_processes = {0};
    bool runs = false;
    struct gfs_client *masters =
        gfsi_up_list(dir, &list, NULL) == 0 ? connect_masters(dir, &list, &runs) : NULL;

    if (masters != NULL) {
        gfs_masters_thaw(masters);
    }
    gfs_client_free(masters);
}

/* For a read-only data set whose journal alone has changes. */
static int note_if_unsaved(const char *dir, bool freezes, struct gfs_err *err)
{
    struct gfs_unsaved now;

    return !has_note(dir) && ask(dir, freezes, &now) && now.known && now.changes > 0
               ? gfsi_up_note_unsaved(dir, true, err)
               : 0;
}

void gfsi_up_settle(const char *dir)
{
    const int64_t deadline = gfs_clock_mono() + SETTLE_CHECK;
    struct gfs_unsaved now = {0};
    struct gfs_err err = GFS_ERR_INIT;

    if (note_if_unsaved(dir, false, &err) < 0) {
        gfs_warn("up", "the origin lacks changes, and `down --volumes` will not know", "error=%s",
                 GFS_Q(err.text));
    }

    for (int tries = 0; tries < SETTLE_TRIES && !now.known && has_note(dir);) {
        if (!ask(dir, false, &now)) {
            return;
        }
        if (!now.known && now.checking && gfs_clock_mono() < deadline) {
            poll(NULL, 0, LOOK_MS);
        } else {
            tries++;
        }
    }
    /* Attributes rest for seconds, and follow at once when somebody asks. */
    for (int i = 0; i < SETTLE_LOOKS && now.known && now.changes > 0 && now.bytes == 0; i++) {
        poll(NULL, 0, LOOK_MS);
        ask(dir, false, &now);
    }
    if (now.known && now.changes == 0) {
        remove_note(dir, UNSAVED);
        remove_note(dir, UNSETTLED);
    }
}

/* ---- waiting ---- */

struct wait {
    const char *dir;
    FILE *out;
    int64_t said;
    int64_t moved;             /* when the origin took something last, or could have */
    int64_t opened;            /* since when the same file is the first that is written */
    struct gfs_unsaved before; /* with the lowest counts since the last answer without an error */
};

static int refuse(const char *why, const char *outcome, struct gfs_err *err)
{
    return gfs_err_set(err, GFS_EPRECONDITION, "%.380s. %s: --discard-unsaved gives them up", why,
                       outcome);
}

static void describe(const struct gfs_unsaved *now, char out[GFS_ERR_TEXT_MAX])
{
    char size[32];

    snprintf(out, GFS_ERR_TEXT_MAX, "the origin lacks %" PRIu64 " change%s (%s)%s%s", now->changes,
             now->changes == 1 ? "" : "s", gfs_status_size(now->bytes, size, sizeof(size)),
             now->error[0] != '\0' ? ": " : "", now->error);
    gfs_unsaved_add_waiting(now, out);
}

static void note_progress(struct wait *w, const struct gfs_unsaved *now, int64_t time)
{
    if (!now->known) { /* that says nothing of the files */
        return;
    }
    if (now->open == 0 || strcmp(now->open_path, w->before.open_path) != 0) {
        w->opened = time;
    }

    /* While something fails nothing is frozen, and the ups and downs of a steady writer are no progress. */
    const bool fails = now->error[0] != '\0' && w->before.known;
    const uint64_t changes = fails ? MIN(now->changes, w->before.changes) : now->changes;
    const uint64_t bytes = fails ? MIN(now->bytes, w->before.bytes) : now->bytes;

    if (!fails || changes < w->before.changes || bytes < w->before.bytes) {
        w->moved = time;
    }

    w->before = *now;
    w->before.changes = changes;
    w->before.bytes = bytes;
}

/* 1: there is nothing to wait for any more, 0: later, or refused. */
static int look(struct wait *w, struct gfs_err *err)
{
    struct gfs_unsaved now;
    char text[GFS_ERR_TEXT_MAX];

    if (!ask(w->dir, true, &now)) {
        return gfs_err_set(
            err, GFS_EPRECONDITION,
            "it was stopped while its origin lacked changes. 'goosefs up' goes on with "
            "them, --discard-unsaved gives them up");
    }
    if (now.known && now.changes == 0) {
        return 1;
    }

    const int64_t time = gfs_clock_mono();

    note_progress(w, &now, time);
    describe(&now, text);
    if (!now.known) {
        snprintf(text, sizeof(text), "%s",
                 now.checking           ? "a worker has not reported its written files"
                 : now.error[0] != '\0' ? now.error
                                        : "no master says whether the origin has all changes");
    }
    if (now.kept > 0 || now.orphans > 0 || time - w->moved > STUCK || time - w->opened > OPEN) {
        return refuse(text, "They would be lost with the caches", err);
    }
    if (time - w->said > SAY_NS) {
        fprintf(w->out, "%s: waiting\n", now.known || now.checking ? text : "no master answers");
        fflush(w->out);
        w->said = time;
    }

    return 0;
}

static int wait_until_saved(const char *dir, FILE *out, struct gfs_err *err)
{
    const int64_t now = gfs_clock_mono();
    struct wait w = {.dir = dir, .out = out, .said = now, .moved = now, .opened = now};
    int rc = 0;

    while ((rc = look(&w, err)) == 0) {
        poll(NULL, 0, LOOK_MS);
    }

    return rc < 0 ? rc : 0;
}

int gfsi_up_save(const char *dir, FILE *out, struct gfs_err *err)
{
    int rc = note_if_unsaved(dir, true, err);

    rc = rc < 0 || !has_note(dir) ? rc : wait_until_saved(dir, out, err);
    if (rc < 0) {
        thaw(dir);
    }

    return rc;
}

int gfsi_up_check_saved(const char *dir, struct gfs_err *err)
{
    return !has_note(dir)
               ? 0
               : refuse("something was written while it stopped, and the origin lacks it",
                        "It is stopped, and 'goosefs up' goes on with them", err);
}
