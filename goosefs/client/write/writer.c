/* Changing and reading a file that is being written. What goes on when a worker fails is decided here. */
#include "write/writer_priv.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>

#define TICKETS_MAX 3 /* for one call */
#define ROOM_NS                                                                                    \
    (5 * GFS_NS_PER_S) /* a full worker gets rid of what the origin has by now, if there is any */

/* ---- changes -------------------------------------------------------------------------------- */

bool gfsi_writer_may_pass(int code)
{
    return code == GFS_EUNAVAIL || code == GFS_ETIMEOUT || code == GFS_EBUSY ||
           code == GFS_ENOMEM || code == GFS_EABORTED || code == GFS_EPROTO;
}

/* A rebooted worker refuses the former session, but would accept that of a renewed ticket. */
static int drop_rebooted(struct gfs_writer *w, int64_t deadline, struct gfs_err *err)
{
    const struct gfsi_write_request request = {.client = w->client, .type = GFS_DATA_STAT};
    struct gfsi_write_lane lanes[GFSI_COPIES_MAX];
    bool dropped = false;
    const int n = gfsi_writer_ask_all(w, &request, lanes, deadline, err);
    for (int i = 0; i < n; i++) {
        if (gfsi_write_lane_has_rebooted(&lanes[i])) {
            lanes[i].rc =
                gfs_err_set(&lanes[i].err, GFS_EUNKNOWN, "the worker's machine was rebooted");
        } else if (lanes[i].create) { /* it has nothing to lose */
            lanes[i].rc = 0;
            lanes[i].skip = true;
        }
    }
    const int rc = n < 0 ? n : gfsi_writer_settle(w, &request, lanes, (size_t)n, &dropped, err);
    w->untold = w->untold || dropped;
    return rc;
}

/* What has to precede the next request to the workers. */
static int prepare_change(struct gfs_writer *w, int64_t deadline, struct gfs_err *err)
{
    int rc = 0;

    /* Any change ends a copy's doubt, or creates a missing copy, so the journal must not name that copy by then. */
    if (w->untold) {
        rc = gfsi_writer_report(w, GFSI_REPORT_REPLACE, deadline, err);
        w->untold = rc < 0;
    }
    if (rc == 0 && w->unfenced) {
        rc = gfsi_writer_raise_session(w, deadline, err);
        rc = rc == GFS_ESTALE ? 0 : rc; /* a removed file gets no tickets */
        w->unfenced = rc < 0;
    }
    return rc;
}

static int try_change(struct gfs_writer *w, const struct gfsi_write_request *request,
                      int64_t deadline, bool *out_dropped, struct gfs_err *err)
{
    struct gfsi_write_lane lanes[GFSI_COPIES_MAX];
    int rc = prepare_change(w, deadline, err);
    const bool renewed = atomic_exchange(&w->renewed, false);

    rc = rc == 0 && renewed ? drop_rebooted(w, deadline, err) : rc;

    const int n = rc < 0 ? rc : gfsi_writer_ask_all(w, request, lanes, deadline, err);

    rc = n < 0 ? n : gfsi_writer_settle(w, request, lanes, (size_t)n, out_dropped, err);
    w->begun = w->begun || (rc == 0 && !request->fills);
    w->acked_at = rc == 0 && !request->fills ? gfs_clock_mono() : 0;
    if (renewed && (rc < 0 || request->fills)) { /* not all copies have begun the session */
        w->renewed = true;
    }
    return rc;
}

bool gfsi_writer_is_for_good(int code)
{
    return code == GFS_EIO || code == GFS_ECORRUPT || code == GFS_ESTALE || code == GFS_ENOENT ||
           code == GFS_EPRECONDITION || code == GFS_EUNKNOWN;
}

static int lose(struct gfs_writer *w, int rc, struct gfs_err *err)
{
    if (!gfsi_writer_is_for_good(rc)) {
        return rc;
    }
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->mutex);
    w->lost = rc;
    if (rc == GFS_EPRECONDITION && !w->opened) {
        return rc; /* a new leader has given the file to another client: the caller opens it again */
    }
    if (rc == GFS_ESTALE && !w->opened) { /* after a silence; the caller opens it again, too */
        return gfs_err_wrap(err, GFS_ECHANGED, "the workers have dropped the file's new copy");
    }
    return gfs_err_wrap(err, GFS_EIO, "the file can't be written any more");
}

/* Not soon after a wait in vain, unless this client has removed a file since: the workers hear of that a moment later. */
static bool waits_for_room(const struct gfs_writer *w, int64_t now)
{
    return now >= w->full_until ||
           __atomic_load_n(&w->client->removed_at, __ATOMIC_RELAXED) > w->full_until - GFSI_FULL_NS;
}

int gfsi_writer_change(struct gfs_writer *w, struct gfsi_write_request *request, int64_t deadline,
                       struct gfs_err *err)
{
    const int64_t begin = gfs_clock_mono();
    const int64_t room = waits_for_room(w, begin) ? begin + ROOM_NS : 0;
    struct gfs_rpc_retry retry;
    gfs_rpc_retry_init(&retry, deadline, NULL);
    if (w->lost != 0) { /* a copy has lost nothing: the caller opens the file again */
        return gfs_err_set(err, w->opened ? GFS_EIO : GFS_ECHANGED,
                           "the file can't be written any more");
    }
    gfsi_writer_require_fence(w);
    for (int tickets = 0;;) {
        struct gfs_err now = GFS_ERR_INIT;
        bool dropped = false;
        int rc = try_change(w, request, deadline, &dropped, &now);
        if (rc == 0) {
            /* Before the caller hears of it: nobody may take a copy for good that lacks this. */
            w->untold = w->untold || dropped;
            rc = w->untold ? gfsi_writer_report(w, GFSI_REPORT_REPLACE, deadline, err) : 0;
            w->untold = rc < 0;
            if (dropped) {
                gfsi_writers_hurry(w->client);
            }
            return rc < 0 ? lose(w, rc, err) : 0;
        }
        if (rc == GFS_EUNAUTH && ++tickets < TICKETS_MAX) {
            rc = gfsi_writer_renew(w, deadline, &now);
            if (rc == 0) {
                continue;
            }
        }
        int64_t delay = 0;
        const bool again =
            gfsi_writer_may_pass(rc) || (rc == GFS_ENOSPC && gfs_clock_mono() < room);
        if (!again || !gfs_rpc_retry_delay(&retry, GFS_EUNAVAIL, &delay)) {
            w->full_until = rc == GFS_ENOSPC ? gfs_clock_mono() + GFSI_FULL_NS : w->full_until;
            gfs_err_set(err, rc, "%s", gfs_err_text(&now, rc));
            return lose(w, rc, err);
        }
        /* Busy workers are making room: a copy that started over would meet the same. */
        const bool elsewhere =
            !(w->brought && rc == GFS_EBUSY) && gfsi_writer_begin_elsewhere(w, deadline);
        if (w->anew) {
            return gfs_err_set(err, GFS_EABORTED, "other workers lack what was brought before");
        }
        if (elsewhere) {
            continue;
        }
        gfs_debug("client", "waiting before the next try", "ms=%lld for=\"%s\"",
                  (long long)(delay / GFS_NS_PER_MS), gfs_err_text(&now, rc));
        gfsi_client_workers_want_refresh(w->client);
        if (!gfsi_client_sleep(w->client, gfs_clock_mono() + delay)) {
            return gfs_err_set(err, GFS_ECANCELLED, "the client is closed");
        }
    }
}

int gfsi_writer_make_all(struct gfs_writer *w, int64_t deadline, struct gfs_err *err)
{
    pthread_mutex_lock(&w->mutex);
    bool missing = false;
    for (size_t i = 0; i < w->n_copies; i++) {
        missing = missing || !w->copies[i].made;
    }
    const uint64_t length = w->state.length;
    pthread_mutex_unlock(&w->mutex);
    struct gfsi_write_request request = {
        .client = w->client, .type = GFS_DATA_TRUNCATE, .offset = length};
    return missing ? gfsi_writer_change(w, &request, deadline, err) : 0;
}

void gfsi_writer_note_change(struct gfs_writer *w, uint64_t length)
{
    struct timespec now;
    const bool vital = w->changes == 0 || length != w->state.length;
    w->unsynced_end = w->unsynced_end || length > w->state.length;
    w->state.length = length;
    clock_gettime(CLOCK_REALTIME, &now);
    w->state.mtime_ms = gfs_clock_ms_of(&now);
    w->state.mtime_ns = (uint32_t)(now.tv_nsec % GFS_NS_PER_MS);
    w->changes++;
    w->vital = vital ? w->changes : w->vital;
}

/* Whether the quota of the namespace has room. Others may have made some since the last grant. */
static int check_room(struct gfs_writer *w, uint64_t length, int64_t deadline, struct gfs_err *err)
{
    for (int i = 0; i < 2; i++) {
        pthread_mutex_lock(&w->mutex);
        const bool fits =
            w->length_max == 0 || length <= w->length_max || length <= w->state.length;
        pthread_mutex_unlock(&w->mutex);
        if (fits) {
            return 0;
        }
        const int rc = i == 0 ? gfsi_writer_report(w, GFSI_REPORT_STATE, deadline, err) : 0;
        if (rc < 0) {
            return rc;
        }
    }
    return gfs_err_set(err, GFS_ENOSPC, "the quota of the namespace is used up");
}

/* Before a write. The masters forget the file's holes first, or readers elsewhere would skip the new bytes. */
static int fill_holes(struct gfs_writer *w, uint64_t from, uint64_t to, int64_t deadline,
                      struct gfs_err *err)
{
    pthread_mutex_lock(&w->mutex);
    const bool told = w->told_holes;
    gfsi_holes_fill(&w->holes, from, to);
    w->tells_holes = false;
    pthread_mutex_unlock(&w->mutex);

    const int rc = told ? gfsi_writer_report(w, GFSI_REPORT_STATE, deadline, err) : 0;

    return rc == 0 || rc == GFS_ESTALE ? 0 : lose(w, rc, err); /* a removed file has no readers */
}

int gfsi_writer_cut_ragged(struct gfs_writer *w, uint64_t to, int64_t deadline, struct gfs_err *err)
{
    struct gfsi_write_request request = {
        .client = w->client, .type = GFS_DATA_TRUNCATE, .offset = w->state.length};
    if (!w->ragged || to <= request.offset) {
        return 0;
    }
    const int rc = gfsi_writer_change(w, &request, deadline, err);
    w->ragged = rc < 0;
    return rc;
}

int gfs_writer_pwrite(struct gfs_writer *w, const void *buf, size_t size, uint64_t offset,
                      int64_t deadline, struct gfs_err *err)
{
    const size_t most = GFSI_PIECES_MAX * GFSI_PIECE;
    const char *data = buf;
    deadline = gfsi_client_deadline(w->client, deadline);
    if (offset > INT64_MAX || size > INT64_MAX - offset) {
        return gfs_err_set(err, GFS_EFBIG, "no file is so long");
    }

    atomic_fetch_add(&w->callers, 1);
    pthread_mutex_t *turn gfs_auto_mutex = gfs_lock(&w->turn);
    atomic_fetch_sub(&w->callers, 1);
    int rc = check_room(w, offset + size, deadline, err);
    rc = rc < 0 ? rc
                : gfsi_writer_cut_ragged(w, w->shares_session ? offset : UINT64_MAX, deadline, err);
    rc = rc < 0 ? rc : fill_holes(w, offset, offset + size, deadline, err);
    if (rc < 0) {
        return rc;
    }
    while (size > 0) {
        const size_t n = size < most ? size : most;
        struct gfsi_write_request request = {.client = w->client,
                                             .type = GFS_DATA_WRITE,
                                             .data = data,
                                             .offset = offset,
                                             .length = n};
        rc = gfsi_writer_change(w, &request, deadline, err);
        if (rc < 0) {
            w->ragged = true;
            /* At once: a successor, or the masters, would take the refused bytes for a write in flight. */
            if (rc == GFS_ENOSPC && !w->shares_session) {
                (void)gfsi_writer_cut_ragged(w, offset + n, deadline, NULL);
            }
            return rc;
        }
        data += n;
        offset += n;
        size -= n;
        pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->mutex);
        gfsi_writer_note_change(w, offset > w->state.length ? offset : w->state.length);
    }
    return 0;
}

/* With `turn`. Masters that know of a greater length hear of the new one first: if this node were lost, they would close the
 * file at a length that no worker has, and write-back could never begin. */
static int shrink(struct gfs_writer *w, struct gfsi_write_request *request, int64_t deadline,
                  struct gfs_err *err)
{
    pthread_mutex_lock(&w->mutex);
    const uint64_t before = w->state.length;
    const bool tells = request->offset < w->told_length && w->lost == 0;
    gfsi_writer_note_change(w, request->offset);
    w->flushed_at = 0;
    pthread_mutex_unlock(&w->mutex);

    /* A power failure may lose a delegation's log. The leader would then take the stump for a longer version of the object. */
    const enum gfsi_report what = w->durable ? GFSI_REPORT_STATE : GFSI_REPORT_LENGTH;
    int rc = tells ? gfsi_writer_report(w, what, deadline, err) : 0;
    const bool sends = rc == 0 || rc == GFS_ESTALE;
    const int64_t sent_at = gfs_clock_mono();
    rc = sends ? gfsi_writer_change(w, request, deadline, err) : lose(w, rc, err);

    /* After a timeout the workers may still cut the file, so its former end can't be promised any more. They have cut it
     * if only the report of a dropped copy has failed. */
    const bool may_cut = rc != GFS_ENOSPC && (gfs_err_retryable(rc) || rc == GFS_EPROTO);
    const bool in_doubt = sends && rc < 0 && (may_cut || w->acked_at >= sent_at);
    w->ragged |= in_doubt;

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->mutex);
    if (rc < 0 && !in_doubt) {
        gfsi_writer_note_change(w, before);
    } else {
        gfsi_holes_truncate(&w->holes, request->offset);
        w->stays_open |= request->offset < before; /* a delegation's log gives no grant */
    }
    return rc;
}

int gfs_writer_truncate(struct gfs_writer *w, uint64_t length, int64_t deadline,
                        struct gfs_err *err)
{
    deadline = gfsi_client_deadline(w->client, deadline);
    atomic_fetch_add(&w->callers, 1);
    pthread_mutex_t *turn gfs_auto_mutex = gfs_lock(&w->turn);
    atomic_fetch_sub(&w->callers, 1);
    struct gfsi_write_request request = {
        .client = w->client, .type = GFS_DATA_TRUNCATE, .offset = length};
    if (length <= w->state.length) {
        return shrink(w, &request, deadline, err);
    }
    int rc = check_room(w, length, deadline, err);
    rc = rc < 0 ? rc : gfsi_writer_cut_ragged(w, length, deadline, err);
    rc = rc < 0 ? rc : gfsi_writer_change(w, &request, deadline, err);
    w->ragged = rc < 0;
    if (rc == 0) {
        pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->mutex);
        gfsi_writer_note_change(w, length);
        gfsi_holes_truncate(&w->holes, length);
    }
    return rc;
}

/* ---- reading -------------------------------------------------------------------------------- */

/* From the first complete copy that answers. */
static int read_piece(struct gfs_writer *w, struct gfsi_client_chunk *chunk, int64_t deadline,
                      struct gfs_err *err)
{
    struct gfsi_client_workers *workers = gfsi_client_workers_get(w->client, deadline, err);
    struct gfsi_client_worker *from[GFSI_COPIES_MAX];
    if (workers == NULL) {
        return err->code;
    }
    struct gfsi_client_ticket *tickets[GFSI_COPIES_MAX];
    const size_t n = gfsi_writer_sources(w, workers, from, tickets);
    int rc = gfs_err_set(err, GFS_EUNAVAIL, "no worker that has the file can be reached");
    for (size_t i = 0; i < n; i++) {
        const struct gfsi_client_ask ask = {.client = w->client,
                                            .ticket = tickets[i],
                                            .type = GFS_DATA_READ,
                                            .flags = w->renewed ? GFS_DATA_NO_DOUBT : 0};
        if (rc != 0 && rc != GFS_ERANGE && rc != GFS_EUNAUTH) {
            const int now =
                gfsi_client_request(&ask, from[i], chunk, 1, w->client->retry_ns, deadline, err);
            rc = now == GFS_EUNKNOWN && i > 0 ? rc : now; /* another worker may come back */
        }
        gfsi_writer_ticket_put(w, tickets[i]);
    }
    gfsi_client_workers_release(w->client, workers);
    return rc;
}

/* Bytes of the piece, which may get shorter meanwhile. */
static ssize_t read_until_done(struct gfs_writer *w, char *buf, size_t size, uint64_t offset,
                               int64_t deadline, struct gfs_err *err)
{
    struct gfs_rpc_retry retry;
    gfs_rpc_retry_init(&retry, deadline, NULL);
    for (int tickets = 0;;) {
        struct gfs_err now = GFS_ERR_INIT;
        struct gfs_writer_state state;
        int64_t delay = 0;
        gfs_writer_stat(w, &state);
        const uint64_t left = offset < state.length ? state.length - offset : 0;
        struct gfsi_client_chunk chunk = {
            .offset = offset, .length = (uint32_t)(size < left ? size : left), .buf = buf};
        if (chunk.length == 0) {
            return 0;
        }
        int rc = read_piece(w, &chunk, deadline, &now);
        if (rc == 0) {
            return chunk.length;
        }
        if (rc == GFS_EUNAUTH && ++tickets < TICKETS_MAX) {
            rc = gfsi_writer_renew(w, deadline, &now);
            rc = rc == 0 ? GFS_EUNAVAIL : rc;
        }
        if ((!gfsi_writer_may_pass(rc) && rc != GFS_ERANGE) ||
            !gfs_rpc_retry_delay(&retry, GFS_EUNAVAIL, &delay)) {
            return gfs_err_set(err, rc, "%s", gfs_err_text(&now, rc));
        }
        if (!gfsi_client_sleep(w->client, gfs_clock_mono() + delay)) {
            return gfs_err_set(err, GFS_ECANCELLED, "the client is closed");
        }
    }
}

ssize_t gfs_writer_pread(struct gfs_writer *w, void *buf, size_t size, uint64_t offset,
                         int64_t deadline, struct gfs_err *err)
{
    size_t done = 0;
    deadline = gfsi_client_deadline(w->client, deadline);
    while (done < size) {
        const size_t left = size - done;
        const size_t wanted = left < GFS_DATA_READ_MAX ? left : GFS_DATA_READ_MAX;
        const ssize_t n =
            read_until_done(w, (char *)buf + done, wanted, offset + done, deadline, err);
        if (n < 0) {
            return n;
        }
        done += (size_t)n;
        if ((size_t)n < wanted) {
            break;
        }
    }
    return (ssize_t)done;
}

void gfs_writer_stat(struct gfs_writer *w, struct gfs_writer_state *out)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->mutex);
    *out = w->state;
    out->hole_bytes = gfsi_holes_bytes(&w->holes, w->state.length);
}

void gfs_writer_next_hole(struct gfs_writer *w, uint64_t offset, uint64_t *out_start,
                          uint64_t *out_end)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->mutex);
    struct gfsi_hole hole;
    if (gfsi_holes_next(&w->holes, w->state.length, offset, &hole)) {
        *out_start = hole.start;
        *out_end = hole.end;
    }
}

void gfs_writer_set_mtime(struct gfs_writer *w, int64_t mtime_ms, uint32_t mtime_ns)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->mutex);
    w->state.mtime_ms = mtime_ms;
    w->state.mtime_ns = mtime_ns;
    w->changes++;
}
