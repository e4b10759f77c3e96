/* Brings a file to as many workers as are wanted, while it is written: a step at a time, between the changes.
 * The bytes go through this process, because it alone knows what a worker lacks. */
#include "write/writer_priv.h"

#include <inttypes.h>
#include <stdlib.h>
#include <time.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>

#define STEP_NS       (5 * GFS_NS_PER_S) /* one writer does not keep the others waiting for longer */
#define SYNC_NS       (30 * GFS_NS_PER_S)
#define CALLERS_TRIES 100 /* half a millisecond each */
#define POLLERS_MAX   16  /* writers that ask the masters for a worker which the list lacks */
#define GREETINGS_MAX 6   /* workers that fail in a row, before a file goes on with fewer copies */
#define PING_NS       (200 * GFS_NS_PER_MS) /* until a worker that was away answers */
#define LISTED_NS     (1 * GFS_NS_PER_S)    /* until the list has a worker that was named */
#define SILENT_NS     (1 * GFS_NS_PER_S)    /* without a ping, for each further unanswered one */
#define SILENCES_MAX  10

/* ---- candidates ----------------------------------------------------------------------------- */

/* All writers ask about the same workers: one answer is good for a moment. */
static bool answers(struct gfs_writer *w, struct gfsi_client_worker *worker)
{
    pthread_mutex_lock(&worker->mutex);
    const bool silent = worker->silent_until > gfs_clock_mono();
    pthread_mutex_unlock(&worker->mutex);
    if (silent && atomic_load(&w->syncs) == 0) {
        return false;
    }
    const int64_t begin = gfs_clock_mono();
    const int rc = gfsi_client_worker_ping(w->client, worker, begin + PING_NS);
    if (rc == 0) {
        gfsi_client_worker_note(worker, 0);
        return true;
    }
    if (rc == GFS_ETIMEOUT) { /* a refusal is quick, and may be over with the next ping */
        pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&worker->mutex);
        if (worker->silent_until <= begin) { /* else another thread has counted this silence */
            worker->silent_until = gfs_clock_mono() + worker->silences * SILENT_NS;
            worker->silences += worker->silences < SILENCES_MAX;
        }
    }
    return false;
}

/* Sends a request that changes nothing to one worker, with the candidate's ticket. */
static int ask_one(struct gfs_writer *w, const struct gfsi_write_candidate *c,
                   struct gfsi_client_worker *worker, enum gfs_data_type type,
                   struct gfsi_write_lane *lane)
{
    const struct gfsi_write_request request = {.client = w->client, .type = type};
    *lane = (struct gfsi_write_lane){.worker = worker, .ticket = c->ticket};
    gfsi_write_exchange(&request, lane, 1, gfs_clock_mono() + STEP_NS);
    return lane->rc;
}

/* The next request begins a session, after which the worker does not say so again. */
static void note_reboot(struct gfs_writer *w, uint64_t worker)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->mutex);
    for (size_t i = 0; i < w->n_candidates; i++) {
        w->candidates[i].from = w->candidates[i].worker == worker ? 0 : w->candidates[i].from;
    }
}

/* What the worker has from before. With the new ticket it takes nothing more of what this writer sent it before
 * it failed. That may take it long, so no change waits meanwhile. */
static int greet(struct gfs_writer *w, struct gfsi_write_candidate *c,
                 struct gfsi_client_worker *worker)
{
    struct gfsi_write_lane lane;
    if (atomic_load(&w->syncs) == 0 && gfsi_client_worker_is_suspect(worker, gfs_clock_mono()) &&
        !answers(w, worker)) {
        return GFS_EUNAVAIL; /* else each file would wait out a connect timeout */
    }
    int rc = ask_one(w, c, worker, GFS_DATA_STAT, &lane);
    gfsi_client_worker_note(worker, rc);
    const bool lost = rc == GFS_ESTALE;
    if (rc == 0 && (lane.written.flags & GFS_DATA_ENDED) != 0) {
        note_reboot(w, c->worker);
        c->from = 0; /* its machine was booted, or it is from an older time */
    }
    if (rc == 0) {
        c->from = c->from < lane.written.length ? c->from : lane.written.length;
        rc = ask_one(w, c, worker, GFS_DATA_SYNC, &lane);
    }
    c->from = lost ? 0 : c->from;
    c->made = !lost;
    return lost ? 0 : rc;
}

/* With the lock: the first that the masters want, or NULL. */
static struct gfsi_write_candidate *find_named(struct gfs_writer *w)
{
    for (size_t i = 0; i < w->n_candidates; i++) {
        if (w->candidates[i].ticket != NULL) {
            return &w->candidates[i];
        }
    }
    return NULL;
}

/* Takes one out of the candidates; its ticket is the caller's. */
static bool take_named(struct gfs_writer *w, struct gfsi_write_candidate *out)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->mutex);
    struct gfsi_write_candidate *c = find_named(w);
    if (c != NULL) {
        *out = *c;
        out->ticket->refs++;
    }
    return c != NULL;
}

/* With `turn`. It becomes a copy, or waits until it answers again. */
static void admit(struct gfs_writer *w, const struct gfsi_write_candidate *greeted, int rc)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->mutex);
    struct gfsi_write_candidate *c = w->candidates;
    while (c < w->candidates + w->n_candidates && c->worker != greeted->worker) {
        c++;
    }
    if (c == w->candidates + w->n_candidates || c->ticket == NULL) {
        return;
    }
    if (rc < 0 || w->n_copies == GFSI_COPIES_MAX) {
        c->ticket->refs--; /* the caller has one */
        c->ticket = NULL;
        c->answers = false;
        gfsi_writer_note_failed_fill(w, c, rc);
        w->ask_again =
            ++w->failed_greetings < GREETINGS_MAX ? 0 : gfs_clock_mono() + GFSI_ASK_AGAIN_NS;
        return;
    }
    w->failed_greetings = 0;
    w->copies[w->n_copies++] = (struct gfsi_write_copy){
        .worker = c->worker,
        .ticket = c->ticket,
        .made = greeted->made,
        .copied = c->from < greeted->from ? c->from : greeted->from, /* changed meanwhile */
    };
    *c = w->candidates[--w->n_candidates];
}

static bool admit_one(struct gfs_writer *w, bool patient)
{
    struct gfsi_write_candidate c;
    struct gfs_err err = GFS_ERR_INIT;
    if (!take_named(w, &c)) {
        return false;
    }
    gfsi_client_workers_await(w->client, c.worker, gfs_clock_mono() + LISTED_NS);
    struct gfsi_client_workers *workers =
        gfsi_client_workers_get(w->client, gfs_clock_mono() + STEP_NS, &err);
    struct gfsi_client_worker *worker =
        workers != NULL ? gfsi_client_workers_find(workers, c.worker) : NULL;
    const int rc = worker != NULL ? greet(w, &c, worker) : GFS_EUNAVAIL;
    gfs_debug("client", "a worker is to have a file",
              "inode=%" PRIu64 " worker=%016" PRIx64 " from=%" PRIu64 " result=%s", w->inode_id,
              c.worker, c.from, gfs_err_name(rc));
    if (workers != NULL) {
        gfsi_client_workers_release(w->client, workers);
    }
    pthread_mutex_t *turn gfs_auto_mutex = gfsi_writer_lock(&w->turn, patient);
    if (turn != NULL) {
        admit(w, &c, rc);
    }
    gfsi_writer_ticket_put(w, c.ticket);
    return turn != NULL;
}

/* ---- new workers ---------------------------------------------------------------------------- */

void gfsi_writer_look_for_former(struct gfs_writer *w)
{
    struct gfs_err err = GFS_ERR_INIT;
    struct gfsi_client_workers *workers =
        gfsi_client_workers_get(w->client, gfs_clock_mono() + PING_NS, &err);
    for (size_t i = 0; workers != NULL && i < workers->n; i++) {
        pthread_mutex_lock(&w->mutex);
        bool former = false;
        for (size_t k = 0; k < w->n_candidates; k++) {
            const struct gfsi_write_candidate *c = &w->candidates[k];
            former = former || (c->worker == workers->ids[i] && c->ticket == NULL && !c->answers &&
                                c->full_until <= gfs_clock_mono());
        }
        pthread_mutex_unlock(&w->mutex);
        if (!former || !answers(w, workers->list[i])) {
            continue;
        }
        pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->mutex);
        for (size_t k = 0; k < w->n_candidates; k++) {
            w->candidates[k].answers |= w->candidates[k].worker == workers->ids[i];
        }
    }
    if (workers != NULL) {
        /* A worker that the list lacks is either lost or newer than the list. The masters know which. */
        pthread_mutex_lock(&w->mutex);
        for (size_t k = 0; k < w->n_candidates; k++) {
            struct gfsi_write_candidate *c = &w->candidates[k];
            c->answers |= gfsi_client_workers_find(workers, c->worker) == NULL;
        }
        pthread_mutex_unlock(&w->mutex);
        gfsi_client_workers_release(w->client, workers);
    }
}

bool gfsi_writer_has_spare_worker(struct gfs_writer *w)
{
    uint64_t holders[GFSI_COPIES_MAX];

    pthread_mutex_lock(&w->mutex);
    const size_t n = w->n_copies;
    for (size_t i = 0; i < n; i++) {
        holders[i] = w->copies[i].worker;
    }
    pthread_mutex_unlock(&w->mutex);

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->client->mutex);
    const struct gfsi_client_workers *workers = w->client->workers;
    for (size_t i = 0; workers != NULL && i < workers->n_placed; i++) {
        size_t k = 0;
        while (k < n && holders[k] != workers->ids[i]) {
            k++;
        }
        if (k == n) {
            return true;
        }
    }
    return false;
}

/* Each question may cost a journal entry. So many writers wait for the list of workers, although it lags by seconds. */
static bool may_poll(struct gfs_writer *w)
{
    pthread_mutex_lock(&w->client->mutex);
    const bool few = w->client->n_writers <= POLLERS_MAX;
    pthread_mutex_unlock(&w->client->mutex);
    return few || gfsi_writer_has_spare_worker(w);
}

/* Asks the masters for workers, if some are missing. */
static bool find_more(struct gfs_writer *w)
{
    const int64_t now = gfs_clock_mono();
    const bool polls = may_poll(w);
    struct gfs_err err = GFS_ERR_INIT;
    pthread_mutex_lock(&w->mutex);
    const bool due = w->n_copies < w->wanted && w->lost == 0 &&
                     (w->ask_again == 0 || (polls && now >= w->ask_again));
    const bool goes_on = w->ask_again == 0 && w->failed_greetings > 0;
    w->ask_again = due ? now + GFSI_ASK_AGAIN_NS : w->ask_again;
    pthread_mutex_unlock(&w->mutex);
    if (!due) {
        return false;
    }
    if (!goes_on) { /* else the worker that has just failed may be named again */
        gfsi_writer_look_for_former(w);
    }
    const int rc = gfsi_writer_report(w, GFSI_REPORT_REPLACE, now + STEP_NS, &err);
    if (rc < 0) {
        gfs_debug("client", "the masters name no other worker", "inode=%" PRIu64 " error=%s",
                  w->inode_id, GFS_Q(gfs_err_text(&err, rc)));
    }
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->mutex);
    return find_named(w) != NULL;
}

/* ---- bytes ---------------------------------------------------------------------------------- */

/* The first copy that lacks something, or NULL; with `mutex`. */
static struct gfsi_write_copy *find_incomplete(struct gfs_writer *w)
{
    for (size_t i = 0; i < w->n_copies; i++) {
        if (!w->copies[i].complete) {
            return &w->copies[i];
        }
    }
    return NULL;
}

/* With `turn`, after a copy's last bytes. A worker that had the file before may have more. Bytes that a program has synced must
 * be on the disk before the journal names the copy: after a power failure the longest copy wins. */
static int end_copy(struct gfs_writer *w, uint64_t length, struct gfs_err *err)
{
    struct gfsi_write_request cut = {
        .client = w->client, .type = GFS_DATA_TRUNCATE, .offset = length, .fills = true};
    struct gfsi_write_request sync = {.client = w->client, .type = GFS_DATA_SYNC, .fills = true};
    /* What a lagging copy has beyond the end is from another stream of this session. */
    const int rc = w->catches_up ? 0 : gfsi_writer_change(w, &cut, gfs_clock_mono() + STEP_NS, err);

    return rc == 0 && w->durable ? gfsi_writer_change(w, &sync, gfs_clock_mono() + SYNC_NS, err)
                                 : rc;
}

/* A worker that has failed meanwhile has no copy any more. */
static void note_copied(struct gfs_writer *w, uint64_t worker, uint64_t end, bool completes)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->mutex);
    struct gfsi_write_copy *copy = find_incomplete(w);

    if (copy == NULL || copy->worker != worker) {
        return;
    }
    copy->copied = end;
    if (completes) {
        copy->complete = w->completed = true;
        w->failed_fills = 0;
        w->adds_none_until = 0;
        w->completions++;
        w->vital = ++w->changes; /* the next report is no repeat */
    }
}

/* With `turn`, so nothing changes. Copies the next bytes. */
static int copy_some(struct gfs_writer *w, uint64_t worker, uint64_t offset, char *buf)
{
    const int64_t deadline = gfs_clock_mono() + STEP_NS;
    struct gfsi_write_request request = {
        .client = w->client, .type = GFS_DATA_WRITE, .data = buf, .offset = offset, .fills = true};
    struct gfs_err err = GFS_ERR_INIT;
    const ssize_t n = gfs_writer_pread(w, buf, GFSI_COPY_STEP, offset, deadline, &err);
    int rc = n < 0 ? (int)n : 0;
    request.length = n > 0 ? (size_t)n : 0;
    rc = n > 0 ? gfsi_writer_change(w, &request, deadline, &err) : rc;
    if (rc == 0) {
        note_copied(w, worker, offset + request.length, false);
    }
    if (rc == 0 && request.length < GFSI_COPY_STEP &&
        (rc = end_copy(w, offset + request.length, &err)) == 0) {
        note_copied(w, worker, offset + request.length, true);
    }
    if (rc < 0) {
        gfs_debug("client", "a copy waits", "inode=%" PRIu64 " error=%s", w->inode_id,
                  GFS_Q(gfs_err_text(&err, rc)));
    }
    return rc;
}

/* The copying thread would get the mutex again as soon as it has released it. Writes that wait for it come first. */
static void let_callers_go_first(struct gfs_writer *w)
{
    const struct timespec moment = {.tv_nsec = GFS_NS_PER_MS / 2};
    for (int i = 0; i < CALLERS_TRIES && atomic_load(&w->callers) > 0; i++) {
        nanosleep(&moment, NULL);
    }
}

static bool has_incomplete(struct gfs_writer *w)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->mutex);
    return find_incomplete(w) != NULL;
}

/* With `turn` and `mutex`. Where the copy goes on. A worker that has missed a truncation needs the zeros of a hole. */
static uint64_t skip_hole(struct gfs_writer *w, struct gfsi_write_copy *copy)
{
    struct gfsi_hole hole;

    if (!w->holes.had_data && gfsi_holes_next(&w->holes, w->state.length, copy->copied, &hole) &&
        hole.start <= copy->copied) {
        copy->copied = hole.end;
    }
    return copy->copied;
}

static bool copy_step(struct gfs_writer *w, char *buf, bool patient)
{
    let_callers_go_first(w);
    pthread_mutex_t *turn gfs_auto_mutex = gfsi_writer_lock(&w->turn, patient);
    if (turn == NULL) {
        return false;
    }
    pthread_mutex_lock(&w->mutex);
    struct gfsi_write_copy *copy = find_incomplete(w);
    const uint64_t worker = copy != NULL ? copy->worker : 0;
    const uint64_t offset = copy != NULL ? skip_hole(w, copy) : 0;
    pthread_mutex_unlock(&w->mutex);
    return copy != NULL && copy_some(w, worker, offset, buf) == 0;
}

bool gfsi_writer_fill(struct gfs_writer *w, char *buf, bool patient)
{
    /* fsync(2) must not miss the worker that the other thread is just asking the masters for. */
    pthread_mutex_t *guard gfs_auto_mutex = gfsi_writer_lock(&w->filling, patient);
    return guard != NULL && ((has_incomplete(w) && copy_step(w, buf, patient)) ||
                             admit_one(w, patient) || find_more(w));
}

void gfsi_writer_catch_up(struct gfs_writer *w)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->filling);
    char *buf gfs_auto_free = malloc(GFSI_COPY_STEP);
    w->catches_up = true;
    while (buf != NULL && copy_step(w, buf, true)) {
    }
    w->catches_up = false;
    pthread_mutex_t *turn gfs_auto_mutex = gfs_lock(&w->turn);
    w->untold = w->untold || has_incomplete(w);
}

bool gfsi_writer_lacks(struct gfs_writer *w, uint64_t completions)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->mutex);
    return find_incomplete(w) != NULL || find_named(w) != NULL || w->completions != completions;
}

/* One warning for all files: one for each of them would fill the log. */
static void tell_how_many(struct gfs_writer *w)
{
    pthread_mutex_lock(&w->mutex);
    const size_t wanted = w->wanted;
    size_t n = 0;
    for (size_t i = 0; i < w->n_copies; i++) {
        n += w->copies[i].complete ? 1 : 0;
    }
    pthread_mutex_unlock(&w->mutex);
    pthread_mutex_lock(&w->client->mutex);
    const bool before = w->client->short_of_workers;
    const bool is_only = n == 1 && w->client->workers != NULL && w->client->workers->n_known == 1;
    w->client->short_of_workers = n < wanted;
    pthread_mutex_unlock(&w->client->mutex);
    if (n < wanted && !before && is_only) {
        gfs_info("client", "there is one worker, so files have one copy until write-back",
                 "configured=%zu", wanted);
    } else if (n < wanted && !before) {
        gfs_warn("client",
                 "files are written to fewer workers than configured: no other one has room, lives "
                 "or keeps up",
                 "workers=%zu configured=%zu", n, wanted);
    } else if (n >= wanted && before) {
        gfs_info("client", "files are written to as many workers as configured again",
                 "workers=%zu", n);
    }
}

void gfsi_writer_fill_all(struct gfs_writer *w)
{
    pthread_mutex_lock(&w->mutex);
    const bool whole = w->n_copies >= w->wanted && find_incomplete(w) == NULL;
    pthread_mutex_unlock(&w->mutex);
    char *buf = whole ? NULL : malloc(GFSI_COPY_STEP);
    while (buf != NULL && !gfsi_client_closed(w->client) && gfsi_writer_fill(w, buf, true)) {
    }
    free(buf);
    tell_how_many(w);
}
