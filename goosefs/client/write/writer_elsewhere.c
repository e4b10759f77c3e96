/* A file begins on other workers when those that the masters have named fail before they have anything of it. The masters
 * believe for 20 s that a dead worker lives, and a new file need not wait for that one. */
#include "write/writer_priv.h"

#include <inttypes.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>

#define ASK_NS (5 * GFS_NS_PER_S)

struct former {
    struct gfsi_write_copy copies[GFSI_COPIES_MAX]; /* with their tickets */
    size_t n;
};

/* With `mutex`: the masters are not to name them again at once. False: one has bytes that count. */
static bool give_up_copies(struct gfs_writer *w, struct former *out)
{
    for (size_t i = 0; i < w->n_copies; i++) {
        if (w->copies[i].made && !w->brings) {
            return false;
        }
    }
    for (size_t i = 0; i < w->n_copies; i++) {
        out->copies[i] = w->copies[i];
        gfsi_writer_note_failed(w, &w->copies[i]);
    }
    out->n = w->n_copies;
    w->n_copies = 0;
    return true;
}

static bool is_former(const struct former *former, uint64_t worker)
{
    for (size_t i = 0; i < former->n; i++) {
        if (former->copies[i].worker == worker) {
            return true;
        }
    }
    return false;
}

/* With `mutex`: those that the masters have named are the copies. If there are none, the former ones are it again. */
static bool take_others(struct gfs_writer *w, const struct former *former)
{
    size_t kept = 0, named = 0;
    for (size_t i = 0; i < w->n_candidates; i++) {
        named += w->candidates[i].ticket != NULL ? 1 : 0;
    }
    for (size_t i = 0; i < w->n_candidates; i++) {
        const struct gfsi_write_candidate c = w->candidates[i];
        if (c.ticket != NULL) {
            w->copies[w->n_copies++] =
                (struct gfsi_write_copy){.worker = c.worker, .ticket = c.ticket, .complete = true};
        } else if (named > 0 || !is_former(former, c.worker)) {
            w->candidates[kept++] = c;
        }
    }
    w->n_candidates = kept;
    for (size_t i = 0; named == 0 && i < former->n; i++) {
        w->copies[w->n_copies++] = former->copies[i];
    }
    return named > 0;
}

/* What the workers have from before does not count. */
static bool empty_all(struct gfs_writer *w, int64_t deadline)
{
    struct gfsi_write_request request = {.client = w->client, .type = GFS_DATA_TRUNCATE};
    struct gfsi_write_lane lanes[GFSI_COPIES_MAX];
    struct gfs_err err = GFS_ERR_INIT;
    bool dropped = false;
    const int n = gfsi_writer_ask_all(w, &request, lanes, deadline, &err);
    const int rc =
        n > 0 ? gfsi_writer_settle(w, &request, lanes, (size_t)n, &dropped, &err) : GFS_EUNAVAIL;

    gfsi_writer_require_fence(w); /* the caller's change follows this one */
    return rc == 0;
}

bool gfsi_writer_begin_elsewhere(struct gfs_writer *w, int64_t deadline)
{
    const int64_t until = gfs_clock_mono() + ASK_NS;
    struct gfs_err err = GFS_ERR_INIT;
    struct former former = {.n = 0};

    pthread_mutex_lock(&w->mutex);
    const bool may = give_up_copies(w, &former);
    pthread_mutex_unlock(&w->mutex);
    if (!may) {
        return false;
    }

    gfsi_writer_look_for_former(w);
    const int rc =
        gfsi_writer_report(w, GFSI_REPORT_REPLACE, until < deadline ? until : deadline, &err);
    pthread_mutex_lock(&w->mutex);
    const bool named = take_others(w, &former);
    pthread_mutex_unlock(&w->mutex);
    gfs_debug("client", "all workers of a file have failed", "inode=%" PRIu64 " others=%d error=%s",
              w->inode_id, named, GFS_Q(rc < 0 ? gfs_err_text(&err, rc) : ""));
    for (size_t i = 0; named && i < former.n; i++) {
        gfsi_writer_ticket_put(w, former.copies[i].ticket);
    }
    w->untold = w->untold || named; /* with the next change the masters hear who has the file */
    w->anew = named && w->brought;
    return named && empty_all(w, deadline);
}
