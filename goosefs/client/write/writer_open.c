/* A writer begins: with a new file, with one that the workers have, or with one that is brought to them. */
#include "write/writer_priv.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>
#include <gfs/base/zeros.h>

#define GIVE_UP_NS (2 * GFS_NS_PER_S)   /* without an answer, the masters find out by themselves */
#define STARTS_MAX 4                    /* of one copy; the last one stays with its workers */
#define POLL_NS    (50 * GFS_NS_PER_MS) /* for a snapshot */
#define AWAY_NS    (2 * GFS_NS_PER_S)   /* ... and for a worker that starts */

/* A bucket copies about so many bytes for the price of one that is downloaded, spilled and uploaded. */
#define SNAPSHOT_GAIN 8

static struct gfs_writer *make(struct gfs_client *client, const Goosefs__V1__FileInfo *info,
                               const Goosefs__V1__WriteGrant *grant)
{
    struct gfs_writer *w = calloc(1, sizeof(*w));
    if (w != NULL) {
        w->client = client;
        w->inode_id = info->id;
        w->refs = 1;
        w->told_length = info->length;
        w->lags = info->length_lags;
        w->told = gfs_clock_mono();
        w->state = (struct gfs_writer_state){.node = info->node,
                                             .length = info->length,
                                             .mtime_ms = info->mtime_ms,
                                             .mtime_ns = info->mtime_ns,
                                             .inode_id = info->id};
        gfsi_holes_init(&w->holes, grant->holes, grant->n_holes, info->length);
        /* The entry that begins a new version drops those of the former one. */
        w->told_holes = w->tells_holes = grant->n_holes > 0 && !grant->copy;
        pthread_mutex_init(&w->filling, NULL);
        pthread_mutex_init(&w->turn, NULL);
        pthread_mutex_init(&w->telling, NULL);
        pthread_mutex_init(&w->mutex, NULL);
    }
    return w;
}

/* Copies in doubt may lack unsynced bytes, each different ones. So one of them counts, the longest, and only if no sound copy
 * has answered. */
static bool counts(const struct gfsi_write_lane *lanes, size_t n, size_t i)
{
    for (size_t k = 0; gfsi_write_lane_has_rebooted(&lanes[i]) && k < n; k++) {
        const uint64_t own = lanes[i].written.length, other = lanes[k].written.length;

        if (lanes[k].rc == 0 &&
            (!gfsi_write_lane_has_rebooted(&lanes[k]) || other > own || (other == own && k < i))) {
            return false;
        }
    }
    return lanes[i].rc == 0;
}

/* With `turn`. What the workers have, from a session before. The longest is right: all of them have what was answered.
 * 1: a copy lacks only the end of the last write. Changes nothing when it fails. */
static int find_present(struct gfs_writer *w, const struct gfsi_write_lane *lanes, size_t n)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->mutex);
    size_t present = 0, absent = 0, failed = 0, complete = 0;
    uint64_t length = 0;
    bool sound = false;
    for (size_t i = 0; i < n; i++) {
        const bool whole = counts(lanes, n, i);
        present += whole ? 1 : 0;
        absent += lanes[i].rc == GFS_ESTALE ? 1 : 0;
        failed += lanes[i].rc == GFS_EIO || lanes[i].rc == GFS_ECORRUPT ? 1 : 0;
        length = whole && lanes[i].written.length > length ? lanes[i].written.length : length;
    }
    if (present == 0 && (absent == 0 || w->state.length > 0 || w->lags)) {
        return absent + failed < n ? GFS_EUNAVAIL : GFS_EIO;
    }
    if (present == 0) { /* nothing was written yet: the workers that have answered lack no byte */
        for (size_t i = 0; i < n; i++) {
            w->copies[i].complete = lanes[i].rc == GFS_ESTALE;
        }
        w->untold = absent < n;
        return 0;
    }
    for (size_t i = 0; i < n; i++) {
        const bool whole = counts(lanes, n, i);
        w->copies[i].made = lanes[i].rc == 0;
        w->copies[i].copied = whole ? lanes[i].written.length : 0;
        w->copies[i].complete = whole && lanes[i].written.length == length;
        complete += w->copies[i].complete ? 1 : 0;
        sound |= whole && !gfsi_write_lane_has_rebooted(&lanes[i]);
    }
    /* STAT begins no session, so a worker that is rebooted from now on would accept the first change. */
    w->begun = w->renewed = sound;
    w->untold = present < n;
    gfsi_holes_fill(&w->holes, w->state.length, length);
    w->changes += length != w->state.length ? 1 : 0; /* the masters have not heard of it */
    w->vital = w->changes;
    w->unsynced_end = true; /* from the session before */
    w->state.length = length;
    return present == n && complete < n ? 1 : 0;
}

/* Whether only a holder that is away, or was not asked, can have a sound copy. Another one has answered that its copy is in doubt,
 * or, with `may_be_empty`, that it has none: a reboot can have cost it the whole file. */
static bool lacks_sound(const struct gfsi_write_lane *lanes, size_t n, size_t holders,
                        bool may_be_empty)
{
    bool away = n < holders, in_doubt = false;

    for (size_t i = 0; i < n; i++) {
        if (lanes[i].rc == 0 && !gfsi_write_lane_has_rebooted(&lanes[i])) {
            return false;
        }
        in_doubt = in_doubt || lanes[i].rc == 0 || (may_be_empty && lanes[i].rc == GFS_ESTALE);
        away = away || gfsi_writer_may_pass(lanes[i].rc);
    }
    return in_doubt && away;
}

/* The predecessor's report of one more copy may have been committed after the grant. That copy gets no changes from this writer,
 * so a later entry has to remove it. The entry also ends FileInfo.length_lags. A refusal is left to the next report: the
 * predecessor may have closed the file. */
static int confirm_holders(struct gfs_writer *w, int64_t deadline, struct gfs_err *err)
{
    pthread_mutex_lock(&w->mutex);
    const bool reports = w->n_copies < w->wanted || w->lags;
    w->changes += reports ? 1 : 0;
    pthread_mutex_unlock(&w->mutex);

    const int rc = reports ? gfsi_writer_report(w, GFSI_REPORT_STATE, deadline, err) : 0;
    return gfs_err_retryable(rc) ? rc : 0;
}

static int go_on(struct gfs_writer *w, int64_t deadline, struct gfs_err *err)
{
    int64_t doubt_since = 0;
    struct gfs_rpc_retry retry;
    gfs_rpc_retry_init(&retry, deadline, NULL);
    for (bool again = false;; again = true) {
        struct gfsi_write_request request = {
            .client = w->client, .type = GFS_DATA_STAT, .insists = again};
        struct gfsi_write_lane lanes[GFSI_COPIES_MAX];
        struct gfs_err now = GFS_ERR_INIT;
        int64_t delay;
        pthread_mutex_lock(&w->turn);
        int rc = gfsi_writer_ask_all(w, &request, lanes, deadline, &now);
        const size_t n = rc < 0 ? 0 : (size_t)rc;
        rc = lacks_sound(lanes, n, n, w->state.length == 0) &&
                     gfsi_client_awaits_sound(w->client, &doubt_since, deadline)
                 ? GFS_EUNAVAIL
                 : rc;
        rc = rc < 0 ? rc : find_present(w, lanes, n);
        pthread_mutex_unlock(&w->turn);
        for (size_t i = 0; rc < 0 && i < n; i++) {
            gfs_debug("client", "worker does not say what it has", "inode=%" PRIu64 " error=%s",
                      w->inode_id, GFS_Q(gfs_err_text(&lanes[i].err, lanes[i].rc)));
        }
        if (rc > 0) {
            gfsi_writer_catch_up(w);
        }
        if (rc >= 0) {
            return confirm_holders(w, deadline, err);
        }
        if (!gfs_err_retryable(rc) || !gfs_rpc_retry_delay(&retry, GFS_EUNAVAIL, &delay)) {
            return gfs_err_set(err, rc, "no worker has what was written: %s",
                               gfs_err_text(&now, rc));
        }
        gfsi_client_workers_want_refresh(w->client);
        if (!gfsi_client_sleep(w->client, gfs_clock_mono() + delay)) {
            return gfs_err_set(err, GFS_ECANCELLED, "the client is closed");
        }
    }
}

/* Holes stay holes: what is not written reads as zeros. The end is set if it is in one. `step_ns`: for each step, so that no
 * file is too large. `snapshot_end`: the workers have the bytes from GFS_DATA_SNAPSHOT_UNIT to there; 0: none. */
static int bring_all(struct gfs_writer *w, struct gfs_client_file *file, char *buf,
                     uint64_t snapshot_end, int64_t step_ns, struct gfs_err *err)
{
    const uint64_t length = w->state.length;
    struct gfsi_write_request request = {.client = w->client, .data = buf};
    uint64_t offset = 0;
    int rc = 0;
    while (rc == 0 && offset < length) {
        const int64_t deadline = gfs_clock_mono() + step_ns;
        const size_t len = length - offset < GFSI_COPY_STEP ? length - offset : GFSI_COPY_STEP;
        const ssize_t n = gfs_client_file_pread(file, buf, len, offset, deadline, err);
        if (n <= 0) {
            return n < 0 ? (int)n : gfs_err_set(err, GFS_ECHANGED, "the file has become shorter");
        }
        const bool hole = gfs_is_zeros(buf, (size_t)n);
        request.type = hole ? GFS_DATA_TRUNCATE : GFS_DATA_WRITE;
        request.offset = hole ? length : offset;
        request.length = hole ? 0 : (size_t)n;
        offset += (uint64_t)n;
        offset = offset >= GFS_DATA_SNAPSHOT_UNIT && offset < snapshot_end ? snapshot_end : offset;
        if (!hole || offset == length) {
            rc = gfsi_writer_change(w, &request, deadline, err);
            w->brought = true;
        }
    }

    /* The former version may have been synced, and the journal gives it up for this copy. */
    request = (struct gfsi_write_request){.client = w->client, .type = GFS_DATA_SYNC};
    return rc < 0 ? rc : gfsi_writer_change(w, &request, gfs_clock_mono() + step_ns, err);
}

/* With `turn`. Asks the grant's heirs to start the new file with the bytes that they hold. Those that do become the
 * copies. False: none did, and nothing has changed. */
static bool inherit(struct gfs_writer *w, const Goosefs__V1__WriteGrant *grant, size_t holders,
                    int64_t deadline)
{
    const struct gfsi_write_request request = {
        .client = w->client, .type = GFS_DATA_TRUNCATE, .offset = w->state.length};
    const size_t n = grant->n_heirs < GFSI_COPIES_MAX ? grant->n_heirs : GFSI_COPIES_MAX;
    if (n == 0 || grant->inherit_ticket.len > GFS_DATA_TICKET_MAX) {
        return false;
    }
    struct gfsi_client_ticket *ticket gfs_auto_free =
        gfsi_client_ticket_new(&grant->inherit_ticket);
    struct gfsi_client_workers *workers =
        ticket != NULL ? gfsi_client_workers_get(w->client, deadline, NULL) : NULL;
    if (workers == NULL) {
        return false;
    }
    struct gfsi_write_lane lanes[GFSI_COPIES_MAX];
    for (size_t i = 0; i < n; i++) {
        lanes[i] =
            (struct gfsi_write_lane){.worker = gfsi_client_workers_find(workers, grant->heirs[i]),
                                     .ticket = ticket,
                                     .create = true,
                                     .complete = true};
    }
    gfsi_write_exchange(&request, lanes, n, deadline);
    gfsi_client_workers_release(w->client, workers);
    if (lacks_sound(lanes, n, holders, false)) {
        return false; /* a copy waits for the sound bytes, as any reader does */
    }

    uint64_t heirs[GFSI_COPIES_MAX];
    size_t n_heirs = 0;
    for (size_t i = 0; i < n; i++) {
        gfs_debug("client", "a worker was asked to inherit a file",
                  "inode=%" PRIu64 " worker=%016" PRIx64 " error=%s", w->inode_id, grant->heirs[i],
                  GFS_Q(lanes[i].rc < 0 ? gfs_err_text(&lanes[i].err, lanes[i].rc) : ""));
        if (counts(lanes, n, i)) {
            heirs[n_heirs++] = grant->heirs[i];
            w->unanswered |= lanes[i].unanswered;
            /* A higher session must hide no later reboot. */
            w->begun = w->begun || !gfsi_write_lane_has_rebooted(&lanes[i]);
        }
    }
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->mutex);
    if (n_heirs > 0) {
        gfsi_writer_replace_copies(w, heirs, n_heirs);
    }
    return n_heirs > 0;
}

/* Whether to ask for the snapshots again. Once a worker wants a copy, those that are away are not waited for. */
static bool are_pending(const struct gfsi_write_lane *lanes, int n, int64_t away_until)
{
    bool away = false, refused = false;

    for (int i = 0; i < n; i++) {
        if (lanes[i].rc == 0 && lanes[i].written.length == 0) {
            return true;
        }
        away = away || gfsi_writer_may_pass(lanes[i].rc);
        refused = refused || lanes[i].rc == GFS_EPRECONDITION;
    }
    return away && !refused && gfs_clock_mono() < away_until;
}

/* With `turn`. Offers the workers to leave most of a large object at the origin, and waits for the origin's copies. The workers
 * that succeed become the copies. Returns the end of their bytes; 0: none did. */
static uint64_t take_snapshots(struct gfs_writer *w, const Goosefs__V1__FileInfo *info,
                               int64_t step_ns)
{
    const uint64_t end = info->length / GFS_DATA_SNAPSHOT_UNIT * GFS_DATA_SNAPSHOT_UNIT;

    if (end <= GFS_DATA_SNAPSHOT_UNIT || info->n_written_on > 0 || info->ticket.len == 0 ||
        info->ticket.len > GFS_DATA_TICKET_MAX) {
        return 0;
    }

    struct gfsi_client_ticket *former gfs_auto_free = gfsi_client_ticket_new(&info->ticket);
    const struct gfsi_write_request request = {
        .client = w->client, .type = GFS_DATA_SNAPSHOT, .former = former};
    struct gfsi_write_lane lanes[GFSI_COPIES_MAX];
    const int64_t away_until = gfs_clock_mono() + AWAY_NS;
    int n = 0;

    for (bool waits = former != NULL; waits;) {
        n = gfsi_writer_ask_all(w, &request, lanes, gfs_clock_mono() + step_ns, NULL);
        waits = are_pending(lanes, n, away_until) &&
                gfsi_client_sleep(w->client, gfs_clock_mono() + POLL_NS);
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->mutex);
    uint64_t holders[GFSI_COPIES_MAX];
    size_t n_holders = 0;

    for (int i = 0; i < n; i++) {
        gfs_debug("client", "a worker was asked for a snapshot",
                  "inode=%" PRIu64 " worker=%016" PRIx64 " error=%s", w->inode_id,
                  w->copies[i].worker,
                  GFS_Q(lanes[i].rc < 0 ? gfs_err_text(&lanes[i].err, lanes[i].rc) : ""));
        if (lanes[i].rc == 0 && lanes[i].written.length == end) {
            holders[n_holders++] = w->copies[i].worker;
        }
    }
    if (n_holders > 0) {
        gfsi_writer_replace_copies(w, holders, n_holders);
    }
    return n_holders > 0 ? end : 0;
}

/* With `turn`. Copies the file's bytes from where they are now, at least the first `keep`. */
static int bring(struct gfs_writer *w, const Goosefs__V1__FileInfo *info, uint64_t keep,
                 int64_t step_ns, struct gfs_err *err)
{
    struct gfs_client_file *file = NULL;
    char *buf = malloc(GFSI_COPY_STEP);
    int rc = buf != NULL ? 0 : gfs_err_set(err, GFS_ENOMEM, "out of memory");
    rc = rc < 0 || info->length == 0 ? rc : gfs_client_file_open(w->client, info, &file, err);
    uint64_t snapshot_end =
        rc == 0 && keep >= info->length / SNAPSHOT_GAIN ? take_snapshots(w, info, step_ns) : 0;
    int starts = 0;
    w->brought = snapshot_end > 0;
    for (w->anew = rc == 0 && file != NULL; w->anew;) {
        w->anew = false; /* true again, if all workers fail on the way and there are others */
        w->brings = ++starts < STARTS_MAX;
        if (snapshot_end == 0 && keep < w->state.length) {
            pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->mutex);

            gfsi_writer_note_change(w, keep);
            gfsi_holes_truncate(&w->holes, keep);
        }
        rc = bring_all(w, file, buf, snapshot_end, step_ns, err);
        w->brought = false;
        snapshot_end = 0;
    }
    w->brings = false;
    gfs_client_file_close(file);
    free(buf);
    return rc;
}

/* The workers get the file's present bytes; the masters then give the file its new version. */
static int open_existing(struct gfs_writer *w, const Goosefs__V1__FileInfo *info,
                         const Goosefs__V1__WriteGrant *grant, uint64_t keep, int64_t deadline,
                         struct gfs_err *err)
{
    pthread_mutex_t *turn gfs_auto_mutex = gfs_lock(&w->turn);
    const int64_t granted = gfs_clock_mono(), step_ns = deadline - granted;
    const bool inherited = inherit(w, grant, info->n_written_on, deadline);
    int rc = inherited ? 0 : bring(w, info, keep > 0 ? keep : UINT64_MAX, step_ns, err);
    rc = rc < 0 ? rc : gfsi_writer_report(w, GFSI_REPORT_OPENS, gfs_clock_mono() + step_ns, err);

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->mutex);
    w->opened = rc == 0;
    if (w->holders == gfsi_sum_of_workers(grant->workers, grant->n_workers)) { /* all that live */
        w->ask_again = granted + GFSI_ASK_AGAIN_NS;
    }
    if (rc == 0 && inherited) {
        /* Only the ticket in that answer proves to a worker that the former version is not needed. */
        for (size_t i = 0; i < w->n_copies; i++) {
            gfsi_writer_renew_copy(w, &w->copies[i]);
        }
    }
    return rc;
}

int gfs_writer_open(struct gfs_client *client, const Goosefs__V1__FileInfo *info,
                    const Goosefs__V1__WriteGrant *grant, enum gfs_writer_from from,
                    int64_t deadline, struct gfs_writer **out, struct gfs_err *err)
{
    return gfs_writer_open_cut(client, info, grant, from, UINT64_MAX, deadline, out, err);
}

int gfs_writer_open_cut(struct gfs_client *client, const Goosefs__V1__FileInfo *info,
                        const Goosefs__V1__WriteGrant *grant, enum gfs_writer_from from,
                        uint64_t keep, int64_t deadline, struct gfs_writer **out,
                        struct gfs_err *err)
{
    deadline = gfsi_client_deadline(client, deadline);
    struct gfs_writer *w = make(client, info, grant);
    int rc = w == NULL ? GFS_ENOMEM : gfsi_writer_take_grant(w, grant, true);
    if (rc == 0 && w->n_copies == 0) {
        rc = GFS_EPROTO;
    }
    if (rc < 0) {
        gfsi_writer_unref(w);
        return gfs_err_set(err, rc, "the masters' grant to write: %s", gfs_err_string(rc));
    }
    for (size_t i = 0; i < w->n_copies; i++) {
        w->copies[i].complete = true; /* nothing, or what follows */
    }

    w->opened = !grant->copy;
    w->shares_session = from == GFS_WRITER_SHARED;
    w->durable = from == GFS_WRITER_OPENED || w->shares_session;
    w->holes.had_data = from != GFS_WRITER_CREATED;
    w->awaits_close = from == GFS_WRITER_CREATED;
    if (from == GFS_WRITER_CREATED) { /* the masters have just named all that live */
        w->ask_again = gfs_clock_mono() + GFSI_ASK_AGAIN_NS;
    }
    rc = gfsi_writers_add(w, err); /* from here on the masters hear of it */
    if (rc == 0 && grant->copy) {
        rc = open_existing(w, info, grant, keep, deadline, err);
    } else if (rc == 0 && (from == GFS_WRITER_OPENED || w->shares_session)) {
        rc = go_on(w, deadline, err);
    } else if (rc == 0 && from == GFS_WRITER_EMPTIED) {
        w->state.length = 0; /* for workers that take the place of those that are away */
        rc = gfs_writer_truncate(w, 0, deadline, err);
    }
    if (rc < 0) {
        gfsi_writers_remove(w);
        if (grant
                ->copy) { /* nothing has changed yet: the next writer need not wait until this one counts as silent */
            gfsi_writer_report(w, GFSI_REPORT_CLOSES, gfs_clock_mono() + GIVE_UP_NS, NULL);
        }
        gfsi_writer_unref(w);
        return rc;
    }

    /* Not earlier: a takeover trusts every copy, and a new one may have stale bytes of this file. */
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->mutex);
    w->fills = true;
    w->flushed = w->changes;
    *out = w;
    return 0;
}
