/* Which workers have a file that is being written, and what each of them lacks.
 *
 *             named by the masters              gfsi_writer_fill
 *   (none) ----------------------> candidate ----------------------> copy, lacks something --> copy, complete
 *                                      ^                                       |                   |
 *                                      +---------------------------------------+-------------------+
 *                                                       a change fails there
 *
 * Copies get all changes of the bytes that they have. A candidate gets none, but its `from` follows them: a worker
 * that was away for a moment gets only what it lacks. */
#include "write/writer_priv.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>

#define FAILED_FILLS_MAX 3

/* ---- tickets, with `mutex` ------------------------------------------------------------------ */

static struct gfsi_client_ticket *ref(struct gfsi_client_ticket *ticket)
{
    ticket->refs++;
    return ticket;
}

static void unref(struct gfsi_client_ticket *ticket)
{
    if (ticket != NULL && --ticket->refs == 0) {
        free(ticket);
    }
}

void gfsi_writer_ticket_put(struct gfs_writer *w, struct gfsi_client_ticket *ticket)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->mutex);
    unref(ticket);
}

/* ---- candidates, with `mutex` --------------------------------------------------------------- */

static struct gfsi_write_candidate *find_candidate(struct gfs_writer *w, uint64_t worker)
{
    for (size_t i = 0; i < w->n_candidates; i++) {
        if (w->candidates[i].worker == worker) {
            return &w->candidates[i];
        }
    }
    return NULL;
}

/* A new one takes the place of the oldest, if need be. */
static struct gfsi_write_candidate *add_candidate(struct gfs_writer *w, uint64_t worker)
{
    if (w->n_candidates == GFSI_COPIES_MAX) {
        unref(w->candidates[0].ticket);
        memmove(w->candidates, w->candidates + 1, --w->n_candidates * sizeof(w->candidates[0]));
    }
    struct gfsi_write_candidate *c = &w->candidates[w->n_candidates++];
    *c = (struct gfsi_write_candidate){.worker = worker};
    return c;
}

void gfsi_writer_add(struct gfs_writer *w, uint64_t worker, bool begins)
{
    for (size_t i = 0; i < w->n_copies; i++) {
        if (w->copies[i].worker == worker) {
            return;
        }
    }
    if (begins) {
        if (w->n_copies < GFSI_COPIES_MAX) {
            w->copies[w->n_copies++] =
                (struct gfsi_write_copy){.worker = worker, .ticket = ref(w->ticket)};
        }
        return;
    }
    if (w->n_copies > 0 && gfs_clock_mono() < w->adds_none_until) {
        return;
    }
    struct gfsi_write_candidate *c = find_candidate(w, worker);
    if (c != NULL && c->ticket == NULL && !c->answers) {
        return; /* the masters don't know yet that it is away */
    }
    c = c != NULL ? c : add_candidate(w, worker);
    unref(c->ticket);
    c->ticket = ref(w->ticket);
}

void gfsi_writer_renew_copy(struct gfs_writer *w, struct gfsi_write_copy *copy)
{
    unref(copy->ticket);
    copy->ticket = ref(w->ticket);
}

void gfsi_writer_replace_copies(struct gfs_writer *w, const uint64_t *workers, size_t n)
{
    while (w->n_copies > 0) {
        unref(w->copies[--w->n_copies].ticket);
    }
    for (size_t i = 0; i < n; i++) {
        w->copies[w->n_copies++] = (struct gfsi_write_copy){
            .worker = workers[i], .ticket = ref(w->ticket), .made = true, .complete = true};
    }
}

void gfsi_writer_forget_copies(struct gfs_writer *w)
{
    while (w->n_copies > 0) {
        unref(w->copies[--w->n_copies].ticket);
    }
    while (w->n_candidates > 0) {
        unref(w->candidates[--w->n_candidates].ticket);
    }
    unref(GFS_TAKE_PTR(w->ticket));
}

/* ---- one request to all --------------------------------------------------------------------- */

size_t gfsi_writer_sources(struct gfs_writer *w, const struct gfsi_client_workers *workers,
                           struct gfsi_client_worker **out, struct gfsi_client_ticket **tickets)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->mutex);
    size_t n = 0;
    for (size_t i = 0; i < w->n_copies; i++) {
        struct gfsi_client_worker *worker = gfsi_client_workers_find(workers, w->copies[i].worker);
        if (worker != NULL && w->copies[i].made && w->copies[i].complete) {
            tickets[n] = ref(w->copies[i].ticket);
            out[n++] = worker;
        }
    }
    return n;
}

/* A change ahead of a copy's fill would leave a hole there, which readers with an earlier ticket would see as zeros. */
static bool skips(const struct gfsi_write_copy *copy, const struct gfsi_write_request *request)
{
    const bool changes = request->type == GFS_DATA_WRITE || request->type == GFS_DATA_TRUNCATE;

    return copy->complete ? request->fills : changes && request->offset > copy->copied;
}

/* One for each copy, in their order. */
static size_t make_lanes(struct gfs_writer *w, const struct gfsi_client_workers *workers,
                         const struct gfsi_write_request *request, struct gfsi_write_lane *lanes)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->mutex);
    const int64_t now = gfs_clock_mono();
    bool suspect[GFSI_COPIES_MAX];
    size_t well = 0;
    for (size_t i = 0; i < w->n_copies; i++) {
        const struct gfsi_write_copy *copy = &w->copies[i];
        lanes[i] = (struct gfsi_write_lane){
            .worker = gfsi_client_workers_find(workers, copy->worker),
            .ticket = ref(copy->ticket),
            .skip = skips(copy, request),
            .create = !copy->made,
            .complete = copy->complete,
        };
        suspect[i] = lanes[i].worker == NULL || gfsi_client_worker_is_suspect(lanes[i].worker, now);
        well += copy->complete && !suspect[i] ? 1 : 0;
    }
    /* To find out once more that a worker is away would cost the caller a moment for each file. */
    for (size_t i = 0; well > 0 && !request->insists && i < w->n_copies; i++) {
        lanes[i].worker = suspect[i] ? NULL : lanes[i].worker;
    }
    return w->n_copies;
}

int gfsi_writer_ask_all(struct gfs_writer *w, const struct gfsi_write_request *request,
                        struct gfsi_write_lane *lanes, int64_t deadline, struct gfs_err *err)
{
    struct gfs_err now = GFS_ERR_INIT;
    struct gfsi_client_workers *workers = gfsi_client_workers_get(w->client, deadline, &now);
    if (workers == NULL) {
        return gfs_err_set(err, now.code, "%s", now.text);
    }
    const size_t n = make_lanes(w, workers, request, lanes);
    gfsi_write_exchange(request, lanes, n, deadline);
    for (size_t i = 0; i < n; i++) {
        gfsi_writer_ticket_put(w, lanes[i].ticket);
        if (lanes[i].worker != NULL && !lanes[i].skip) {
            gfsi_client_worker_note(lanes[i].worker, lanes[i].rc);
        }
    }
    gfsi_client_workers_release(w->client, workers);
    for (size_t i = 0; i < n; i++) {
        if (lanes[i].rc == GFS_EUNAUTH) {
            return gfs_err_set(err, GFS_EUNAUTH, "%s", lanes[i].err.text);
        }
    }
    return (int)n;
}

/* ---- results -------------------------------------------------------------------------------- */

/* What all of them together say: an error that passes if there is one, since a copy may be intact. */
static int worst_of(const struct gfs_writer *w, const struct gfsi_write_lane *lanes, size_t n,
                    struct gfs_err *err)
{
    const struct gfsi_write_lane *worst = NULL;
    for (size_t i = 0; i < n; i++) {
        const int rc = lanes[i].rc;
        const bool says_more = worst == NULL || rc == GFS_ENOSPC || rc == GFS_ECANCELLED ||
                               (worst->rc != GFS_ENOSPC && gfsi_writer_may_pass(rc));
        if (rc < 0 && w->copies[i].complete && says_more) {
            worst = &lanes[i];
        }
    }
    return worst == NULL ? gfs_err_set(err, GFS_EIO, "no worker has the file any more")
                         : gfs_err_set(err, worst->rc, "%s", gfs_err_text(&worst->err, worst->rc));
}

/* A worker without room answers all the same. If the masters named it again at once, the file would be brought there
 * again and again, and fsync(2) would wait for that. */
static int64_t full_until(const struct gfsi_write_copy *copy)
{
    return copy->full ? gfs_clock_mono() + GFSI_FULL_NS : 0;
}

/* The same goes for a worker whose disk fails or hangs. One that is unavailable is starting, or fails the next ping. */
void gfsi_writer_note_failed_fill(struct gfs_writer *w, struct gfsi_write_candidate *c, int code)
{
    if (code < 0 && code != GFS_EUNAVAIL && ++w->failed_fills >= FAILED_FILLS_MAX) {
        c->full_until = gfs_clock_mono() + GFSI_FULL_NS;
    }
    /* The candidates can't remember more workers, so the masters would always find another one to name. */
    if (code < 0 && w->n_candidates == GFSI_COPIES_MAX && w->failed_fills >= GFSI_COPIES_MAX) {
        w->adds_none_until = gfs_clock_mono() + GFSI_FULL_NS;
    }
}

/* With `mutex`. The copy at `i` becomes a candidate. */
static void drop(struct gfs_writer *w, size_t i, const struct gfsi_write_lane *lane)
{
    const struct gfsi_write_copy *copy = &w->copies[i];
    const bool away = gfsi_writer_may_pass(lane->rc) || lane->rc == GFS_ENOSPC;
    struct gfsi_write_candidate *c = find_candidate(w, copy->worker);
    /* One that is known to be away was told of before: not again for each file. */
    GFS_LOG_(lane->worker != NULL ? GFS_LOG_WARN : GFS_LOG_DEBUG, "client",
             "a worker lacks what is written now",
             "inode=%" PRIu64 " worker=%016" PRIx64 " error=%s", w->inode_id, copy->worker,
             GFS_Q(gfs_err_text(&lane->err, lane->rc)));
    c = c != NULL ? c : add_candidate(w, copy->worker);
    c->made = copy->made && away;
    c->from = !c->made ? 0 : copy->complete ? UINT64_MAX : copy->copied;
    c->full_until = full_until(copy);
    gfsi_writer_note_failed_fill(w, c, copy->complete ? 0 : lane->rc);
    unref(copy->ticket);
    w->ask_again = 0;
}

void gfsi_writer_note_failed(struct gfs_writer *w, const struct gfsi_write_copy *copy)
{
    struct gfsi_write_candidate *c = find_candidate(w, copy->worker);
    c = c != NULL ? c : add_candidate(w, copy->worker);
    unref(c->ticket);
    *c = (struct gfsi_write_candidate){.worker = copy->worker, .full_until = full_until(copy)};
}

/* With `mutex`: what the request changes, or would have changed. */
static void lower_from(struct gfs_writer *w, const struct gfsi_write_request *request)
{
    uint64_t from = request->offset;
    if ((request->type != GFS_DATA_WRITE && request->type != GFS_DATA_TRUNCATE) || request->fills) {
        return;
    }
    from = from < w->state.length ? from : w->state.length; /* what is between is zeros now */
    for (size_t i = 0; i < w->n_candidates; i++) {
        uint64_t *at = &w->candidates[i].from;
        *at = *at < from ? *at : from;
    }
    for (size_t i = 0; request->type == GFS_DATA_TRUNCATE && i < w->n_copies; i++) {
        uint64_t *at = &w->copies[i].copied;
        *at = *at < from ? *at : from;
    }
}

int gfsi_writer_settle(struct gfs_writer *w, const struct gfsi_write_request *request,
                       const struct gfsi_write_lane *lanes, size_t n, bool *out_dropped,
                       struct gfs_err *err)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->mutex);
    size_t complete = 0, kept = 0;
    for (size_t i = 0; i < n; i++) {
        w->copies[i].made = w->copies[i].made || (lanes[i].rc == 0 && !lanes[i].skip);
        w->copies[i].full = lanes[i].rc == GFS_ENOSPC;
        complete += lanes[i].rc == 0 && w->copies[i].complete ? 1 : 0;
    }

    const bool may_harm = request->type == GFS_DATA_TRUNCATE ||
                          (request->type == GFS_DATA_WRITE && !w->shares_session);

    for (size_t i = 0; may_harm && i < n; i++) { /* a dropped worker is fenced when it rejoins */
        w->unanswered |= lanes[i].unanswered && (complete == 0 || lanes[i].rc == 0);
    }
    if (complete == 0) {
        lower_from(w, request);
        return worst_of(w, lanes, n, err);
    }
    if (request->type == GFS_DATA_SYNC && !request->fills) {
        w->in_memory = !gfsi_write_lanes_have_disk(lanes, n);
    }
    for (size_t i = 0; i < n; i++) {
        if (lanes[i].rc == 0) {
            w->copies[kept++] = w->copies[i];
        } else {
            drop(w, i, &lanes[i]);
        }
    }
    *out_dropped = kept < n;
    w->n_copies = kept;
    lower_from(w, request);
    return 0;
}
