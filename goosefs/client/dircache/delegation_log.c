/* A delegation's log on its way to the workers, one record or a few at a time, and to the leader, in batches. */
#include "dircache/delegation_priv.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>

#define GATHER_NS  (40 * GFS_NS_PER_MS) /* that a record waits for others */
#define WORKER_NS  GFS_NS_PER_S         /* after that, the leader gets the record instead */
#define FAILED_NS  (5 * GFS_NS_PER_S)   /* without a delegation, after a worker has failed */
#define KEYS_NS    (20 * GFS_NS_PER_MS) /* for a worker to fetch the ticket's key */
#define KEYS_TRIES 4
#define ORIGIN_NS  (10 * GFS_NS_PER_MS) /* between batches whose next record waits for the origin */

bool gfsi_delegation_append(struct gfsi_delegation *d, const ProtobufCMessage *record)
{
    const size_t used = (size_t)(d->length - d->applied);
    const size_t len = protobuf_c_message_get_packed_size(record);

    if (GFS_CHANGE_LOG_HEAD + len > GFS_CHANGE_LOG_TAIL_MAX - used) {
        return false;
    }

    protobuf_c_message_pack(record, d->tail + used + GFS_CHANGE_LOG_HEAD);
    gfs_change_log_seal(d->tail + used, len);
    d->length += GFS_CHANGE_LOG_HEAD + len;
    d->awaited = d->length;
    d->used = gfs_clock_mono();
    if (used == 0) {
        d->send_at = d->used + GATHER_NS;
        pthread_cond_signal(&d->changed);
    }
    return true;
}

void gfsi_delegation_reset(struct gfsi_delegation *d)
{
    for (size_t i = 0; d->n_dirs > 0 && i < GFSI_DELEGATION_PLACES; i++) {
        free(d->dirs[i].path);
        d->dirs[i] = (struct gfsi_delegated_dir){.id = 0};
    }

    d->state = GFSI_DELEGATION_NONE;
    d->grant.id = 0;
    d->n_dirs = d->n_unleased = 0;
    d->n_created = d->n_emptied = 0;
    d->applied = d->logged = d->awaited = d->length = 0;
    memset(d->growing, 0, sizeof(d->growing));
    memset(d->changed_to, 0, sizeof(d->changed_to));
    gfs_buf_clear(&d->closes);
    d->closes_doubted = d->closes_queued;
    memset(d->tried, 0, sizeof(d->tried));
}

/* With the lease's mutex. */
static void note_logged(struct gfsi_delegation *d, uint64_t length)
{
    d->logged = length > d->logged ? length : d->logged;
    gfsi_deferred_logged(&d->deferred, d->logged);
}

/* With the lease's mutex: a copy of the log from `from` on. NULL: out of memory. */
static uint8_t *copy_tail(const struct gfsi_delegation *d, uint64_t from)
{
    uint8_t *copy = malloc((size_t)(d->length - from) + 1);

    return copy != NULL ? memcpy(copy, d->tail + (from - d->applied), (size_t)(d->length - from))
                        : NULL;
}

/* ---- to the workers ------------------------------------------------------------------------- */

/* 0 only if all workers have carried it out. */
static int ask_workers(struct gfsi_delegation *d, const struct gfsi_delegation_grant *grant,
                       const struct gfsi_write_request *request, int64_t deadline)
{
    const struct gfs_label none = {.flags = 0};
    struct gfs_client *client = d->lease->client;
    struct gfsi_write_lane lanes[GFSI_COPIES_MAX];
    struct gfs_err err = GFS_ERR_INIT;
    uint8_t bytes[GFS_TICKET_MAX];
    const int len = gfs_range_ticket_derive(grant->ticket, sizeof(grant->ticket), grant->count - 1,
                                            &none, "", bytes);
    struct gfsi_client_ticket *ticket gfs_auto_free =
        len > 0 ? gfsi_client_ticket_new(&(ProtobufCBinaryData){(size_t)len, bytes}) : NULL;
    struct gfsi_client_workers *workers =
        ticket != NULL ? gfsi_client_workers_get(client, deadline, &err) : NULL;
    int rc = workers != NULL ? 0 : GFS_EUNAVAIL;

    for (size_t i = 0; rc == 0 && i < grant->n_workers; i++) {
        lanes[i] = (struct gfsi_write_lane){
            .worker = gfsi_client_workers_find(workers, grant->workers[i]),
            .ticket = ticket,
            .create = request->type == GFS_DATA_TRUNCATE,
            .complete = true, /* once one has answered, a silent one is given up sooner */
        };
    }
    if (rc == 0) {
        gfsi_write_exchange(request, lanes, grant->n_workers, deadline);
        gfsi_client_workers_release(client, workers);
    }
    for (size_t i = 0; rc == 0 && i < grant->n_workers; i++) {
        rc = lanes[i].rc;
        err = lanes[i].err;
    }
    if (rc != 0) {
        gfs_debug("client", "a worker lacks the delegation's log",
                  "delegation=%" PRIu64 " error=%s", grant->id, GFS_Q(gfs_err_text(&err, rc)));
    }
    return rc;
}

static void give_up(struct gfsi_delegation *d, uint64_t id, int rc)
{
    gfsi_client_workers_want_refresh(d->lease->client);
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&d->lease->mutex);
    d->closes_doubted = d->closes_queued;
    if (d->grant.id == id) {
        gfsi_delegation_recall(d);
    }
    /* The log of a delegation that has ended is fenced or gone, which says nothing about the worker. */
    if (rc != GFS_EPRECONDITION && rc != GFS_ESTALE) {
        d->not_before = gfs_clock_mono() + FAILED_NS;
    }
}

/* A worker of a new cluster gets its first ticket before the key, refuses it, and asks the masters. */
int gfsi_delegation_open_log(struct gfsi_delegation *d, const struct gfsi_delegation_grant *grant,
                             int64_t deadline)
{
    struct gfs_client *client = d->lease->client;
    const struct gfsi_write_request request = {.client = client, .type = GFS_DATA_TRUNCATE};
    int rc = ask_workers(d, grant, &request, deadline);

    for (int i = 1; rc == GFS_EUNAVAIL && i < KEYS_TRIES; i++) {
        rc = gfsi_client_sleep(client, gfs_clock_mono() + KEYS_NS)
                 ? ask_workers(d, grant, &request, deadline)
                 : GFS_ECANCELLED;
    }
    if (rc != 0) {
        give_up(d, grant->id, rc);
    }
    return rc;
}

static bool is_with_log(const struct gfsi_delegation_grant *grant, uint64_t writer,
                        uint64_t holders)
{
    return writer - grant->first_writer < grant->count &&
           holders == gfsi_sum_of_workers(grant->workers, grant->n_workers);
}

uint64_t gfsi_delegation_queue_close(struct gfsi_delegation *d, uint64_t writer, uint64_t holders,
                                     struct gfsi_client_ticket *ticket)
{
    const struct gfsi_client_ask ask = {
        .ticket = ticket, .type = GFS_DATA_CLOSE, .flags = GFS_DATA_NO_ANSWER};
    const size_t size =
        sizeof(struct gfs_data_header) + sizeof(struct gfs_data_target) + ticket->len;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&d->lease->mutex);

    if (d->state != GFSI_DELEGATION_HELD || !is_with_log(&d->grant, writer, holders) ||
        gfs_buf_reserve(&d->closes, size) == NULL) {
        return 0;
    }

    gfsi_client_request_put(&d->closes, &ask, 0, &(struct gfsi_client_chunk){.offset = 0});
    return ++d->closes_queued;
}

bool gfsi_delegation_has_sent_close(struct gfsi_delegation *d, uint64_t number)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&d->lease->mutex);

    return number > d->closes_doubted && number <= d->closes_sent;
}

/* With the lease's mutex. */
static struct gfs_buf take_closes(struct gfsi_delegation *d)
{
    _Static_assert(GFS_CHANGE_LOG_TAIL_MAX <= GFSI_PIECE, "the log goes in a single piece");
    const struct gfs_buf closes = d->closes;

    gfs_buf_init(&d->closes, GFSI_CLOSES_MAX);
    d->closes_sent = d->closes_queued;
    return closes;
}

/* The first thread also sends the records of the threads that wait. False: the workers may lack the record. */
static bool log_up_to(struct gfsi_delegation *d, uint64_t id, uint64_t length)
{
    pthread_mutex_t *logging gfs_auto_mutex = gfs_lock(&d->logging);
    pthread_mutex_t *mutex = &d->lease->mutex;

    pthread_mutex_lock(mutex);
    const struct gfsi_delegation_grant grant = d->grant;
    const bool done = grant.id == id && d->logged >= length;
    const bool sends = grant.id == id && !done && d->state == GFSI_DELEGATION_HELD;
    uint8_t *bytes gfs_auto_free = sends ? copy_tail(d, d->logged) : NULL;
    struct gfs_buf closes gfs_auto_buf =
        bytes != NULL ? take_closes(d) : (struct gfs_buf){.len = 0};
    const struct gfsi_write_request request = {.client = d->lease->client,
                                               .type = GFS_DATA_WRITE,
                                               .data = (const char *)bytes,
                                               .offset = d->logged,
                                               .length = (size_t)(d->length - d->logged),
                                               .closes = &closes};
    pthread_mutex_unlock(mutex);
    if (bytes == NULL) {
        return done;
    }

    const int rc = ask_workers(d, &grant, &request, gfs_clock_mono() + WORKER_NS);
    if (rc != 0) {
        give_up(d, id, rc);
        return false;
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(mutex);
    if (d->grant.id == id) {
        note_logged(d, request.offset + request.length);
    }
    return true;
}

int gfsi_delegation_commit(struct gfsi_delegation *d, uint64_t id, uint64_t length,
                           int64_t deadline, struct gfs_err *err)
{
    if (log_up_to(d, id, length)) {
        return 0;
    }

    const int rc = gfsi_delegation_flush(d, deadline, err);
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&d->lease->mutex);
    return rc != 0 ? rc : d->grant.id == id && d->applied >= length ? 0 : GFSI_NOT_DELEGATED;
}

int gfsi_delegation_commit_deferred(struct gfsi_delegation *d, int64_t deadline,
                                    struct gfs_err *err)
{
    pthread_mutex_lock(&d->lease->mutex);
    const uint64_t id = d->grant.id;
    const uint64_t length = d->deferred.log_end;
    const bool orphaned = gfsi_deferred_is_orphaned(&d->deferred);
    pthread_mutex_unlock(&d->lease->mutex);

    return orphaned || (length != 0 && !log_up_to(d, id, length))
               ? gfsi_delegation_flush(d, deadline, err)
               : 0;
}

/* ---- to the leader -------------------------------------------------------------------------- */

/* With the lease's mutex. A lease keeps a new directory in the names cache beyond the delegation. */
static void lease_created(struct gfsi_delegation *d)
{
    const int64_t now = gfs_clock_mono();

    for (size_t i = 0; d->n_unleased > 0 && i < GFSI_DELEGATION_PLACES; i++) {
        struct gfsi_delegated_dir *dir = &d->dirs[i];

        if (dir->created != 0 && dir->created <= d->applied) {
            gfsi_lease_want(d->lease, dir->id, now);
            dir->created = 0;
            d->n_unleased--;
        }
    }
}

/* With the lease's mutex. */
static void note_loss(struct gfsi_delegation *d)
{
    gfs_error("client",
              "acknowledged changes may be lost: the leader reached no worker that has their log",
              "see=%s", GFS_Q("goosefs fsadmin orphans"));
    d->lost = true;
}

/* With the lease's mutex. */
static int take_answer(struct gfsi_delegation *d, const Goosefs__V1__BatchRequest *request,
                       const Goosefs__V1__BatchResponse *response)
{
    const bool as_asked = request->ends && response->applied == d->length;

    if (response->failed > 0 || response->refused_create || (response->ended && !as_asked)) {
        gfsi_names_recall(d->lease->names, 0, gfs_clock_mono()); /* predictions may be wrong */
        memset(d->growing, 0, sizeof(d->growing));
    }
    if (response->incomplete && response->applied < d->logged) {
        note_loss(d);
    }
    if (response->refused_create) {
        gfs_error("client", "an acknowledged file is lost: the masters refused to create it",
                  "refused=%" PRIu32, response->failed);
        d->lost = true;
    }
    if (response->ended) {
        gfsi_delegation_reset(d);
        gfsi_deferred_logged(&d->deferred, response->applied);
        gfsi_deferred_orphan(&d->deferred);
        d->inherited = gfsi_deferred_is_orphaned(&d->deferred);
        pthread_cond_signal(&d->changed);
        return 0;
    }
    if (response->applied < d->applied || response->applied > d->length) {
        return GFS_EPROTO;
    }

    memmove(d->tail, d->tail + (response->applied - d->applied),
            (size_t)(d->length - response->applied));
    d->applied = response->applied;
    note_logged(d, d->applied);
    d->send_at = gfs_clock_mono() + GATHER_NS;
    lease_created(d);
    if (response->recalled) {
        gfsi_delegation_recall(d);
    }
    return 0;
}

struct repeat {
    struct gfsi_lease *lease;
    int64_t deadline;
    struct gfs_err *err;
};

static int repeat_change(void *arg, Goosefs__V1__SetAttributesRequest *request)
{
    const struct repeat *r = arg;
    Goosefs__V1__SetAttributesResponse *response = NULL;

    pthread_mutex_lock(&r->lease->mutex);
    request->session = r->lease->session;
    pthread_mutex_unlock(&r->lease->mutex);

    const int rc =
        gfsi_client_ask_masters(r->lease->client, GFS_CLIENT_METHOD_set_attributes, &request->base,
                                (ProtobufCMessage **)&response, r->deadline, r->err);
    goosefs__v1__set_attributes_response__free_unpacked(response, NULL);
    if (rc == 0 || gfs_err_retryable(rc) || rc == GFS_ECANCELLED) {
        return rc;
    }

    /* All calls of this client would wait behind a change that is refused for good. A file that is gone, or another owner's by now,
     * has lost nothing. */
    if (rc != GFS_ESTALE && rc != GFS_ENOENT) {
        gfs_warn("client", "a deferred change of attributes was refused",
                 "inode=%" PRIu64 " error=%s", request->id, GFS_Q(gfs_err_text(r->err, rc)));

        pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&r->lease->mutex);
        r->lease->delegation->lost = true;
    }
    return 0;
}

/* With `sending`, when the masters have all that they will get of the last delegation. */
static int end_inheritance(struct gfsi_delegation *d, int64_t deadline, struct gfs_err *err)
{
    struct repeat repeat = {.lease = d->lease, .deadline = deadline, .err = err};
    const int rc = gfsi_deferred_repeat(&d->deferred, repeat_change, &repeat);
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&d->lease->mutex);

    if (rc == 0 && gfsi_deferred_is_orphaned(&d->deferred)) {
        /* The masters recall nothing for a client's own changes. */
        gfsi_names_recall(d->lease->names, 0, gfs_clock_mono());
        gfsi_deferred_clear(&d->deferred);
    }
    d->inherited = rc != 0;
    return rc;
}

/* With `sending`. Without a delegation, it waits for the end of a predecessor's. */
static int send_batch(struct gfsi_delegation *d, bool ends, int64_t deadline, struct gfs_err *err)
{
    Goosefs__V1__BatchRequest request = GOOSEFS__V1__BATCH_REQUEST__INIT;
    Goosefs__V1__BatchResponse *response = NULL;
    struct gfsi_lease *lease = d->lease;

    pthread_mutex_lock(&lease->mutex);
    uint8_t *bytes gfs_auto_free = d->grant.id != 0 ? copy_tail(d, d->applied) : NULL;
    request.delegation = d->grant.id;
    request.offset = d->applied;
    request.records = (ProtobufCBinaryData){(size_t)(d->length - d->applied), bytes};
    pthread_mutex_unlock(&lease->mutex);
    if (request.delegation != 0 && bytes == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }

    request.client = lease->opts.client;
    request.proof = lease->client->proof;
    request.ends = ends;
    int rc = gfsi_client_ask_masters(lease->client, GFS_CLIENT_METHOD_batch, &request.base,
                                     (ProtobufCMessage **)&response, deadline, err);

    /* An exchange in flight may yet log deferred changes, and acknowledge later ones that their repeat would undo. */
    pthread_mutex_t *logging = rc == 0 && response->ended ? gfs_lock(&d->logging) : NULL;
    pthread_mutex_lock(&lease->mutex);
    if (logging != NULL) {
        pthread_mutex_unlock(logging);
    }
    if (request.delegation == 0) {
        if (rc == 0 && response->incomplete) {
            note_loss(d);
        }
    } else if (rc == 0) {
        rc = take_answer(d, &request, response);
    }
    const bool waits = rc == 0 && request.delegation != 0 && d->grant.id == request.delegation &&
                       d->applied < request.offset + request.records.len;
    pthread_mutex_unlock(&lease->mutex);
    goosefs__v1__batch_response__free_unpacked(response, NULL);

    if (rc == 0 && request.delegation == 0) {
        rc = end_inheritance(d, deadline, err);
    }
    gfsi_lease_flush(lease);
    if (waits && (gfs_clock_mono() >= deadline ||
                  !gfsi_client_sleep(lease->client, gfs_clock_mono() + ORIGIN_NS))) {
        return gfs_err_set(err, GFS_ETIMEOUT, "a change waits for a rename at the origin");
    }
    return rc;
}

/* `end`: a field of `d`. */
static int flush_to(struct gfsi_delegation *d, const uint64_t *end, int64_t deadline,
                    struct gfs_err *err)
{
    pthread_mutex_t *mutex = &d->lease->mutex;
    int rc = 0;

    pthread_mutex_lock(mutex);
    const uint64_t id = d->grant.id;
    const uint64_t length = *end;
    bool pending = d->inherited || d->applied < length;
    pthread_mutex_unlock(mutex);

    deadline = gfsi_client_deadline(d->lease->client, deadline);
    while (rc == 0 && pending) {
        pthread_mutex_t *sending gfs_auto_mutex = gfs_lock(&d->sending);

        pthread_mutex_lock(mutex);
        pending = d->inherited || (d->grant.id == id && d->applied < length);
        pthread_mutex_unlock(mutex);
        rc = pending ? send_batch(d, false, deadline, err) : 0;
    }
    return rc;
}

int gfsi_delegation_flush(struct gfsi_delegation *d, int64_t deadline, struct gfs_err *err)
{
    return flush_to(d, &d->length, deadline, err);
}

int gfsi_delegation_sync(struct gfsi_delegation *d, int64_t deadline, struct gfs_err *err)
{
    return flush_to(d, &d->awaited, deadline, err);
}

int gfsi_delegation_end(struct gfsi_delegation *d, int64_t deadline, struct gfs_err *err)
{
    struct gfsi_lease *lease = d->lease;

    /* Nothing would recall these. */
    pthread_mutex_lock(&lease->mutex);
    const uint64_t id = d->grant.id;
    gfsi_names_distrust(lease->names, gfs_clock_mono());
    pthread_mutex_unlock(&lease->mutex);
    gfsi_lease_flush_names(lease);

    pthread_mutex_t *sending gfs_auto_mutex = gfs_lock(&d->sending);
    pthread_mutex_lock(&lease->mutex);
    const bool goes_on = id != 0 && d->grant.id == id && d->state == GFSI_DELEGATION_ENDING;
    pthread_mutex_unlock(&lease->mutex);
    return goes_on ? send_batch(d, true, deadline, err) : 0;
}
