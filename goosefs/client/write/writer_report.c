/* What the masters are told of a writer, and what they answer. */
#include "write/writer_priv.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>

#include "dircache/delegation_priv.h"

/* If no RELEASE follows a FLUSH within this time, another descriptor keeps the file open, and later changes stop waiting for it. */
#define FLUSHED_NS (5 * GFS_NS_PER_S)

/* Workers that are new get the file from those that have it (writer_fill.c). */
int gfsi_writer_take_grant(struct gfs_writer *w, const Goosefs__V1__WriteGrant *grant, bool begins)
{
    if (grant->ticket.len == 0 || grant->ticket.len > GFS_DATA_TICKET_MAX) {
        return GFS_EPROTO;
    }
    struct gfsi_client_ticket *ticket = gfsi_client_ticket_new(&grant->ticket);
    if (ticket == NULL) {
        return GFS_ENOMEM;
    }
    if (w->ticket != NULL && --w->ticket->refs == 0) {
        free(w->ticket);
    }
    w->ticket = ticket;
    w->number = grant->writer;
    w->length_max = grant->length_max;
    w->through = grant->through;
    w->may_linger = grant->may_linger;
    w->stays_open = grant->stays_open;
    for (size_t i = 0; i < grant->n_workers; i++) {
        gfsi_writer_add(w, grant->workers[i], begins);
    }
    w->holders += begins ? gfsi_sum_of_workers(grant->workers, grant->n_workers) : 0;
    w->wanted = grant->copies > 0 ? grant->copies : w->wanted;
    w->wanted = w->wanted < GFSI_COPIES_MAX ? w->wanted : GFSI_COPIES_MAX;
    return 0;
}

/* With `mutex`. */
static bool is_flushed(const struct gfs_writer *w)
{
    return w->flushed_at != 0 && (!w->fills || gfs_clock_mono() - w->flushed_at < FLUSHED_NS);
}

/* With `mutex`: what the masters are to know now. Returns up to which change. */
static uint64_t fill(const struct gfs_writer *w, enum gfsi_report what,
                     Goosefs__V1__WriteProgressRequest *request, uint64_t *workers,
                     uint64_t *without)
{
    request->id = w->inode_id;
    request->node = w->state.node;
    request->writer = w->number;
    request->opens = what == GFSI_REPORT_OPENS;
    request->closes = what == GFSI_REPORT_CLOSES;
    request->replace = what == GFSI_REPORT_REPLACE;
    request->syncs_growth = what == GFSI_REPORT_SYNCED;
    request->synced = w->was_synced;
    request->flushed = is_flushed(w);
    request->left = what == GFSI_REPORT_LEFT;
    request->opened = w->opened;
    request->changed = w->reported != w->changes;
    request->length = w->state.length;
    request->mtime_ms = w->state.mtime_ms;
    request->dated = true;
    request->mtime_ns = w->state.mtime_ns;
    for (size_t i = 0; i < w->n_copies; i++) {
        if (w->copies[i].complete) {
            workers[request->n_workers++] = w->copies[i].worker;
        }
    }
    for (size_t i = 0; request->replace && i < w->n_candidates; i++) {
        if (w->candidates[i].ticket == NULL && !w->candidates[i].answers) {
            without[request->n_without++] = w->candidates[i].worker;
        }
    }
    request->nowhere = request->replace && w->n_copies == 0;
    request->workers = workers;
    request->without = without;
    return w->changes;
}

/* With `mutex`. The caller frees request->holes. */
static void add_holes(struct gfs_writer *w, Goosefs__V1__WriteProgressRequest *request)
{
    if (w->tells_holes || (request->closes && w->opened)) {
        request->holes = gfsi_holes_dup_bounds(&w->holes, request->length, &request->n_holes);
    }
    request->changed = request->changed || (request->n_holes > 0) != w->told_holes;
    w->told_holes = w->told_holes || request->n_holes > 0; /* also if no answer comes */
}

/* With `mutex`. A record of a delegation's log has length, date and whether the file is closed, and gets no answer. */
static bool fits_log(const struct gfs_writer *w, enum gfsi_report what,
                     const Goosefs__V1__WriteProgressRequest *request)
{
    return (what == GFSI_REPORT_LENGTH || what == GFSI_REPORT_SYNCED ||
            what == GFSI_REPORT_CLOSES) &&
           w->client->lease != NULL && w->opened && !w->through && w->length_max == 0 &&
           request->n_holes == 0 &&
           gfsi_sum_of_workers(request->workers, request->n_workers) == w->holders;
}

/* `response` NULL: the report went to a delegation's log. Fails if a new session's ticket is not taken: the former one
 * would fence nothing. */
static int take_answer(struct gfs_writer *w, const Goosefs__V1__WriteProgressRequest *request,
                       const Goosefs__V1__WriteProgressResponse *response, uint64_t changes,
                       int64_t sent)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->mutex);

    w->reported = changes;
    w->told_length = request->length;
    w->told_flushed = request->flushed;
    w->told_synced = request->synced;
    w->late = false;
    w->told_holes = request->n_holes > 0;
    if (response == NULL) {
        return 0;
    }

    w->told = sent;
    /* Only a report with a change ends that. A writer that is still opening the file has the masters' length. */
    if (response->info != NULL && response->info->length_lags && w->fills) {
        w->changes++;
        w->completed = true;
    }
    w->holders = request->n_workers > 0 ? gfsi_sum_of_workers(request->workers, request->n_workers)
                                        : w->holders;
    /* While the file is copied, the node says of which version. */
    if ((request->opened || request->opens) && response->info != NULL &&
        response->info->node != 0) {
        w->state.node = response->info->node;
    }

    const int rc = response->write != NULL && response->write->ticket.len > 0
                       ? gfsi_writer_take_grant(w, response->write, false)
                       : 0;
    return request->replace ? rc : 0;
}

/* The leader lets the workers drop the copy of a silent writer that has not opened its file yet. The next leader can't know that,
 * and would accept the copy. So no report of a copy may arrive after `expires`. */
static int send_report(struct gfs_writer *w, const Goosefs__V1__WriteProgressRequest *request,
                       Goosefs__V1__WriteProgressResponse **out, int64_t expires, int64_t deadline,
                       struct gfs_err *err)
{
    deadline = gfsi_client_deadline(w->client, deadline);
    if (request->opened || request->closes || deadline < expires) {
        return gfs_client_write_progress(w->client, request, out, deadline, err);
    }

    const int rc = gfs_clock_mono() < expires
                       ? gfs_client_write_progress(w->client, request, out, expires, err)
                       : GFS_ETIMEOUT;
    return gfs_err_retryable(rc) && rc != GFS_ENOSPC /* a full journal answers at once */
               ? gfs_err_set(err, GFS_ECHANGED,
                             "the masters have not heard of the copy for too long")
               : rc;
}

int gfsi_writer_report_telling(struct gfs_writer *w, enum gfsi_report what, int64_t deadline,
                               struct gfs_err *err)
{
    Goosefs__V1__WriteProgressRequest request = GOOSEFS__V1__WRITE_PROGRESS_REQUEST__INIT;
    Goosefs__V1__WriteProgressResponse *response = NULL;
    uint8_t id[GFS_CLIENT_OPERATION_ID];
    uint64_t workers[GFSI_COPIES_MAX], without[GFSI_COPIES_MAX];

    if (w->told_end && what == GFSI_REPORT_STATE) { /* the reporter has come late */
        return 0;
    }
    w->told_end |= what == GFSI_REPORT_CLOSES || what == GFSI_REPORT_LEFT;
    pthread_mutex_lock(&w->mutex);
    const uint64_t changes = fill(w, what, &request, workers, without);
    add_holes(w, &request);
    w->told_length = request.length > w->told_length ? request.length : w->told_length;
    const bool may_log = fits_log(w, what, &request);
    const int64_t expires = w->told + w->client->silence_ns, sent = gfs_clock_mono();
    pthread_mutex_unlock(&w->mutex);
    gfs_client_operation_id(id);
    request.operation_id = (ProtobufCBinaryData){.data = id, .len = sizeof(id)};
    int rc = may_log ? gfsi_delegation_change(w->client->lease->delegation,
                                              GFS_CLIENT_METHOD_write_progress, &request.base, NULL,
                                              deadline, err)
                     : GFSI_NOT_DELEGATED;
    if (rc == GFSI_NOT_DELEGATED) {
        rc = send_report(w, &request, &response, expires, deadline, err);
    }
    if (rc == 0) {
        rc = take_answer(w, &request, response, changes, sent);
        rc = rc < 0 ? gfs_err_set(err, rc, "the writer's new ticket can't be used") : 0;
        goosefs__v1__write_progress_response__free_unpacked(response, NULL);
    }
    free(request.holes);
    return rc;
}

int gfsi_writer_report(struct gfs_writer *w, enum gfsi_report what, int64_t deadline,
                       struct gfs_err *err)
{
    pthread_mutex_t *telling gfs_auto_mutex = gfs_lock(&w->telling);

    return gfsi_writer_report_telling(w, what, deadline, err);
}

/* With `mutex`. */
static void renew_copies(struct gfs_writer *w)
{
    for (size_t i = 0; i < w->n_copies; i++) {
        w->renewed = w->begun;
        gfsi_writer_renew_copy(w, &w->copies[i]);
    }
}

int gfsi_writer_raise_session(struct gfs_writer *w, int64_t deadline, struct gfs_err *err)
{
    const int rc = gfsi_writer_report(w, GFSI_REPORT_REPLACE, deadline, err);
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->mutex);

    if (rc == 0) {
        renew_copies(w);
    }
    return rc;
}

/* As after a restart: who writes the file gets its grant again. */
int gfsi_writer_renew(struct gfs_writer *w, int64_t deadline, struct gfs_err *err)
{
    Goosefs__V1__OpenWriteRequest request = GOOSEFS__V1__OPEN_WRITE_REQUEST__INIT;
    Goosefs__V1__OpenWriteResponse *response = NULL;
    uint8_t id[GFS_CLIENT_OPERATION_ID];

    if (!w->opened) { /* OpenWrite would begin another copy */
        return gfsi_writer_raise_session(w, deadline, err);
    }

    /* A read renews beside a write. Each grant has a higher session, so they must be taken in their order. */
    pthread_mutex_t *telling gfs_auto_mutex = gfs_lock(&w->telling);

    if (w->lost != 0) { /* OpenWrite would reserve the file, which others may write now */
        return gfs_err_set(err, GFS_EIO, "the file can't be written any more");
    }
    gfs_client_operation_id(id);
    request.id = w->inode_id;
    pthread_mutex_lock(&w->mutex);
    request.client = (uint32_t)(w->number >> 32);
    pthread_mutex_unlock(&w->mutex);
    request.operation_id = (ProtobufCBinaryData){.data = id, .len = sizeof(id)};
    int rc = gfs_client_open_write(w->client, &request, &response, deadline, err);
    if (rc < 0) {
        return rc;
    }
    pthread_mutex_lock(&w->mutex);
    rc = response->write != NULL && response->write->writer == w->number
             ? gfsi_writer_take_grant(w, response->write, false)
             : GFS_EPRECONDITION;
    if (rc == 0) {
        renew_copies(w);
    }
    pthread_mutex_unlock(&w->mutex);
    goosefs__v1__open_write_response__free_unpacked(response, NULL);
    return rc < 0 ? gfs_err_set(err, rc, "the masters gave no new ticket for the writer") : 0;
}

static int report_if_changed(struct gfs_writer *w, enum gfsi_report what, int64_t deadline,
                             struct gfs_err *err)
{
    deadline = gfsi_client_deadline(w->client, deadline);
    pthread_mutex_lock(&w->mutex);
    const bool known = w->reported == w->changes && w->told_synced == w->was_synced &&
                       (w->told_flushed || !is_flushed(w));
    pthread_mutex_unlock(&w->mutex);
    return known ? 0 : gfsi_writer_report(w, what, deadline, err);
}

int gfs_writer_report(struct gfs_writer *w, int64_t deadline, struct gfs_err *err)
{
    return report_if_changed(w, GFSI_REPORT_LENGTH, deadline, err);
}

int gfs_writer_set_attributes(struct gfs_writer *w,
                              const Goosefs__V1__SetAttributesRequest *request,
                              Goosefs__V1__SetAttributesResponse **out, int64_t deadline,
                              struct gfs_err *err)
{
    /* No report with the former date may follow: a successor takes the masters' date for the one that was set. */
    const bool dates = request->set_mtime && request->dated;
    pthread_mutex_t *telling gfs_auto_mutex = dates ? gfs_lock(&w->telling) : NULL;
    int rc = GFSI_NOT_DELEGATED;

    if (w->client->lease != NULL && w->awaits_close) {
        w->defers = true;
        rc = gfsi_delegation_defer(w->client->lease->delegation, request, out, deadline, err);
    }
    if (rc == GFSI_NOT_DELEGATED) {
        rc = gfs_client_set_attributes(w->client, request, out, deadline, err);
    }
    if (rc == 0 && dates) {
        gfs_writer_set_mtime(w, request->mtime_ms, request->mtime_ns);
    }
    return rc;
}

int gfs_writer_flush(struct gfs_writer *w, int64_t deadline, struct gfs_err *err)
{
    w->awaits_close = false;
    pthread_mutex_lock(&w->mutex);
    /* A shell closes the descriptor that it has just opened for a command, and each child that exits closes a copy. */
    w->flushed_at = w->changes > w->flushed ? gfs_clock_mono() : w->flushed_at;
    w->flushed = w->changes;
    if (!w->tells_holes && gfsi_holes_bytes(&w->holes, w->state.length) > 0) {
        w->tells_holes = true;
        w->changes++;
    }
    pthread_mutex_unlock(&w->mutex);

    const int rc = gfs_writer_report(w, deadline, err);
    return rc == 0 && w->defers ? gfs_client_flush_deferred(w->client, deadline, err) : rc;
}

int gfsi_writer_finish(struct gfs_writer *w, enum gfs_data_type type, int64_t deadline,
                       struct gfs_err *err)
{
    struct gfsi_write_request request = {.client = w->client, .type = type};
    pthread_mutex_t *turn gfs_auto_mutex = gfs_lock(&w->turn);
    int rc = gfsi_writer_make_all(w, deadline, err);
    if (rc == 0 && type == GFS_DATA_SYNC) { /* a successor adopts the workers' length */
        w->durable = true;
        rc = gfsi_writer_cut_ragged(w, UINT64_MAX, deadline, err);
    }
    rc = rc < 0 ? rc : gfsi_writer_change(w, &request, deadline, err);
    w->unsynced_end = w->unsynced_end && (rc < 0 || type != GFS_DATA_SYNC);
    return rc;
}

/* Databases sync many times a second and change no length. Then only the date is new. The masters hear of it from
 * the reporter, which spares their journals an entry for each sync. */
static bool may_tell_later(struct gfs_writer *w)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->mutex);
    w->late = w->told_synced && w->reported >= w->vital && w->reported != w->changes &&
              gfs_clock_mono() - w->told < GFSI_DATE_NS;
    return w->late;
}

/* Whether a sync asks the masters for another worker: the file has changed, a copy is missing, and either a
 * report is due anyway or a live worker has no copy. A cluster with fewer workers than copies thus pays no
 * extra call. */
static bool wants_another_worker(struct gfs_writer *w, bool reports)
{
    pthread_mutex_lock(&w->mutex);
    const bool wants = w->n_copies < w->wanted && w->synced != w->changes;
    const bool due = reports && w->reported != w->changes;
    w->synced = w->changes;
    pthread_mutex_unlock(&w->mutex);
    return wants && (due || gfsi_writer_has_spare_worker(w));
}

/* A file that is synced once, as a checkpoint is, gains nothing from that, and would make its readers wait after a power failure. */
static bool syncs_growth(struct gfs_writer *w)
{
    const struct gfsi_lease *lease = w->client->lease;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->mutex);

    return w->synced != 0 && lease != NULL && lease->opts.delegates;
}

/* The end of a sync: 1 if the date is reported later. */
static int report_sync(struct gfs_writer *w, int64_t deadline, struct gfs_err *err)
{
    pthread_mutex_lock(&w->mutex);
    w->was_synced = true;
    pthread_mutex_unlock(&w->mutex);

    const bool later = may_tell_later(w);
    const bool logs = syncs_growth(w);
    if (wants_another_worker(w, !later && !logs)) {
        gfsi_writer_look_for_former(w);
        return gfsi_writer_report(w, GFSI_REPORT_REPLACE, deadline, err);
    }
    return later ? 1
                 : report_if_changed(w, logs ? GFSI_REPORT_SYNCED : GFSI_REPORT_LENGTH, deadline,
                                     err);
}

static int sync_all(struct gfs_writer *w, int64_t deadline, struct gfs_err *err)
{
    /* A worker that fails in the end is replaced, too. Each one can do so once. */
    for (int round = 1;; round++) {
        gfsi_writer_fill_all(w);
        pthread_mutex_lock(&w->mutex);
        const uint64_t completions = w->completions;
        pthread_mutex_unlock(&w->mutex);
        int rc =
            gfsi_writer_finish(w, GFS_DATA_SYNC, gfsi_client_deadline(w->client, deadline), err);
        rc = rc < 0 ? rc : report_sync(w, gfsi_client_deadline(w->client, deadline), err);
        if (rc < 0 || round == GFSI_COPIES_MAX || !gfsi_writer_lacks(w, completions)) {
            return rc;
        }
    }
}

int gfs_writer_sync(struct gfs_writer *w, int64_t deadline, struct gfs_err *err)
{
    atomic_fetch_add(&w->syncs, 1);
    const int rc = sync_all(w, deadline, err);
    atomic_fetch_sub(&w->syncs, 1);
    return rc;
}

bool gfs_writer_is_in_memory(struct gfs_writer *w)
{
    return w->in_memory;
}

bool gfs_writer_is_through(struct gfs_writer *w)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->mutex);

    return w->through;
}

bool gfs_writer_may_linger(struct gfs_writer *w)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->mutex);

    return w->may_linger;
}

bool gfs_writer_stays_open(struct gfs_writer *w)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->mutex);

    return w->stays_open && w->lost == 0 && w->flushed_at == 0 && !w->was_synced;
}
