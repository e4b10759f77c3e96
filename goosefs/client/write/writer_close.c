/* The end of a writer: at its workers, and at the masters. */
#include "write/writer_priv.h"

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>

#include "dircache/delegation_priv.h"

#define FRESH_NS (100 * GFS_NS_PER_MS) /* since the last change: CLOSE would tell nothing new */

/* The writer stays listed while its end waits for workers, or the masters would give it up after a minute. */
static void begin_end(struct gfs_writer *w)
{
    gfsi_writer_fill_all(w);
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->mutex);
    w->fills = false;
    w->completed = false; /* the last report has the new copies */
}

int gfs_writer_leave(struct gfs_writer *w, bool broken, int64_t deadline, struct gfs_err *err)
{
    if (w == NULL) {
        return 0;
    }
    begin_end(w);
    deadline = gfsi_client_deadline(w->client, deadline);
    pthread_mutex_lock(&w->turn);
    /* A broken writer's length may be behind that of another stream of its session, whose bytes this would cut off. */
    int rc = broken ? 0 : gfsi_writer_make_all(w, deadline, err);
    pthread_mutex_unlock(&w->turn);
    gfsi_writers_remove(w);
    if (broken) { /* also if workers lack bytes */
        rc = gfsi_writer_report(w, GFSI_REPORT_LEFT, deadline, err);
    }
    rc = rc < 0 ? rc : gfs_writer_report(w, deadline, err);
    gfsi_writer_unref(w);
    return rc;
}

void gfs_writer_abandon(struct gfs_writer *w)
{
    gfsi_writers_remove(w);
    gfsi_writer_unref(w);
}

/* The close of a killed predecessor may be committed between the leader's check of this one and its commit. The second report
 * finds the file closed with this length, which is success. */
static int report_close(struct gfs_writer *w, int64_t deadline, struct gfs_err *err)
{
    const int rc = gfsi_writer_report(w, GFSI_REPORT_CLOSES, deadline, err);

    return rc == GFS_EPRECONDITION ? gfsi_writer_report(w, GFSI_REPORT_CLOSES, deadline, err) : rc;
}

/* With `turn` and `mutex`: whether the answer to CLOSE can be spared. The CLOSE of a large or synced file may wait for a disk,
 * and the log would wait behind it. */
static bool may_close_unanswered(const struct gfs_writer *w)
{
    for (size_t i = 0; i < w->n_copies; i++) {
        if (!w->copies[i].complete || w->copies[i].ticket != w->ticket) {
            return false;
        }
    }
    return w->n_copies > 0 && w->client->lease != NULL &&
           gfs_clock_mono() - w->acked_at < FRESH_NS && w->lost == 0 && !w->untold && !w->renewed &&
           !w->ragged && !w->through && w->synced == 0 && w->state.length <= GFS_DATA_SMALL_FILE;
}

/* As gfsi_delegation_queue_close. */
static uint64_t queue_close(struct gfs_writer *w)
{
    pthread_mutex_t *turn gfs_auto_mutex = gfs_lock(&w->turn);

    pthread_mutex_lock(&w->mutex);
    /* A copy's ticket changes only under `turn`. */
    struct gfsi_client_ticket *ticket = may_close_unanswered(w) ? w->copies[0].ticket : NULL;
    const uint64_t number = w->number, holders = w->holders;
    pthread_mutex_unlock(&w->mutex);

    return ticket != NULL
               ? gfsi_delegation_queue_close(w->client->lease->delegation, number, holders, ticket)
               : 0;
}

/* No exchange of the log is known to have carried the CLOSE. A failure loses nothing:
 * the upload ends the session, as that of a silent writer. */
static void close_late(struct gfs_writer *w)
{
    const struct gfsi_write_request request = {.client = w->client, .type = GFS_DATA_CLOSE};
    struct gfsi_write_lane lanes[GFSI_COPIES_MAX];
    pthread_mutex_t *turn gfs_auto_mutex = gfs_lock(&w->turn);

    (void)gfsi_writer_ask_all(w, &request, lanes, gfs_clock_mono() + GFS_NS_PER_S, NULL);
}

/* A power failure only shortens an open file, but a closed file that has lost its end can't be read or changed any more. Without a
 * second copy, that would put its synced bytes out of the program's reach. */
static bool must_sync_before_close(struct gfs_writer *w)
{
    pthread_mutex_t *turn gfs_auto_mutex = gfs_lock(&w->turn);
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->mutex);

    return w->durable && w->n_copies == 1 && w->unsynced_end;
}

/* Before the journal's close. `queued`: as queue_close. */
static int end_at_workers(struct gfs_writer *w, uint64_t *queued, int64_t deadline,
                          struct gfs_err *err)
{
    int rc = must_sync_before_close(w) ? gfsi_writer_finish(w, GFS_DATA_SYNC, deadline, err) : 0;

    *queued = rc == 0 ? queue_close(w) : 0;
    /* After ENOSPC only the answer to CLOSE tells whether the sync has cost the copy its bytes. */
    if (*queued == 0 && (rc == 0 || rc == GFS_ENOSPC)) {
        rc = gfsi_writer_finish(w, GFS_DATA_CLOSE, deadline, err);
    }
    /* Full workers have all acknowledged bytes, and an empty file needs no copy. The file must not stay open for a minute. */
    return rc == GFS_ENOSPC ? 0 : rc;
}

int gfs_writer_close(struct gfs_writer *w, int64_t deadline, struct gfs_err *err)
{
    if (w == NULL) {
        return 0;
    }
    begin_end(w);
    deadline = gfsi_client_deadline(w->client, deadline);
    uint64_t queued;
    int rc = end_at_workers(w, &queued, deadline, err);
    gfsi_writers_remove(w); /* nothing is reported for it any more but: */
    rc = rc < 0 ? rc : report_close(w, deadline, err);
    if (queued != 0 && !gfsi_delegation_has_sent_close(w->client->lease->delegation, queued)) {
        close_late(w);
    }
    gfsi_writer_unref(w);
    return rc;
}
