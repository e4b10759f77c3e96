/* Reading a file: which extents, which workers, what next when one fails. */
#include "read/file_priv.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/cond.h>
#include <gfs/base/log.h>
#include <gfs/client/placement.h>

#define SUSPECT_NS  (1 * GFS_NS_PER_S)
#define HUNG_NS     (30 * GFS_NS_PER_S) /* finding out again would cost seconds again */
#define TICKETS_MAX 3                   /* for one request */
#define RENAMING_NS GFS_NS_PER_S
#define PATIENCE    6  /* times try_ns, with a worker that lives: its origin may be slow */
#define SHORTER_MAX 16 /* times that a file becomes shorter under one read */

#define NEXT_LEAD   (UINT64_C(32) << 20) /* before an extent's end, the next one is started ... */
#define NEXT_BYTES  (UINT64_C(16) << 20) /* ... with so many bytes */
#define NEXT_ASK_NS GFS_NS_PER_S         /* one read waits for the worker to accept that */

int gfs_client_file_open(struct gfs_client *client, const Goosefs__V1__FileInfo *info,
                         struct gfs_client_file **out, struct gfs_err *err)
{
    if (info->directory) {
        return gfs_err_set(err, GFS_EISDIR, "%s is a directory", info->path);
    }
    if (info->length_lags) {
        return gfs_err_set(
            err, GFS_EBUSY,
            "the file's synced length is unknown until a minute after its workers are back");
    }
    if (info->ticket.len == 0 || info->ticket.len > GFS_DATA_TICKET_MAX) {
        return gfs_err_set(err, GFS_EPROTO, "the masters gave no ticket for the file");
    }
    struct gfs_client_file *file = calloc(1, sizeof(*file));
    struct gfsi_client_ticket *ticket = gfsi_client_ticket_of(info);
    if (file == NULL || ticket == NULL) {
        free(file);
        free(ticket);
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }

    file->client = client;
    file->inode_id = info->id;
    file->version_id = info->version_id;
    file->node = info->node;
    file->length = info->length;
    file->closed = !info->open;
    file->ticket = ticket;
    atomic_init(
        &file->model,
        gfsi_client_model_of(info->name[0] != '\0' ? info->name : info->ufs_path, info->length));
    file->named_as_model = atomic_load(&file->model) != GFSI_MODEL_NONE;
    pthread_mutex_init(&file->mutex, NULL);
    gfs_cond_init(&file->changed);
    *out = file;
    return 0;
}

struct gfs_client_file *gfs_client_file_close(struct gfs_client_file *file)
{
    if (file != NULL) {
        free(file->ticket);
        pthread_cond_destroy(&file->changed);
        pthread_mutex_destroy(&file->mutex);
        free(file);
    }
    return NULL;
}

uint64_t gfs_client_file_length(const struct gfs_client_file *file)
{
    return file->length;
}

void gfs_client_file_salvage(struct gfs_client_file *file)
{
    file->salvages = true;
}

/* Errors about the file or its ticket, which no other worker would answer otherwise. */
static bool is_final(int code)
{
    switch (code) {
    case GFS_ECHANGED:
    case GFS_ENOENT:
    case GFS_EINVAL:
    case GFS_ERANGE:
    case GFS_EPERM:
    case GFS_EUNAUTH:
    case GFS_EISDIR:
    case GFS_ENOTDIR:
    case GFS_EUNSUPPORTED:
    case GFS_ECANCELLED: return true;
    default: return false;
    }
}

bool gfsi_client_worker_is_suspect(struct gfsi_client_worker *worker, int64_t now)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&worker->mutex);
    return worker->suspect_until > now;
}

void gfsi_client_worker_note(struct gfsi_client_worker *worker, int code)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&worker->mutex);
    if (code == 0) {
        worker->suspect_until = worker->silent_until = 0;
        worker->silences = 0;
    } else if (code == GFS_EUNAVAIL || code == GFS_ETIMEOUT || code == GFS_EPROTO) {
        worker->suspect_until = gfs_clock_mono() + (code == GFS_ETIMEOUT ? HUNG_NS : SUSPECT_NS);
    }
}

size_t gfsi_client_file_candidates(const struct gfsi_client_workers *workers, uint64_t inode_id,
                                   uint64_t extent, struct gfsi_client_worker **out)
{
    uint32_t order[GFSI_CANDIDATES_MAX];
    const size_t n = gfs_placement_order(workers->ids, workers->n_placed, inode_id, extent, order,
                                         GFSI_CANDIDATES_MAX);
    gfs_placement_spread(order, n, workers->copies, workers->client, inode_id, extent);
    const int64_t now = gfs_clock_mono();
    bool suspect[GFSI_CANDIDATES_MAX];
    size_t k = 0;
    for (size_t i = 0; i < n; i++) {
        suspect[i] = gfsi_client_worker_is_suspect(workers->list[order[i]], now);
    }
    for (int pass = 0; pass < 2; pass++) {
        for (size_t i = 0; i < n; i++) {
            if (suspect[i] == (pass == 1)) {
                out[k++] = workers->list[order[i]];
            }
        }
    }
    return n;
}

/* Those that have a written file. */
static size_t find_writtens(const struct gfsi_client_workers *workers,
                            const struct gfsi_client_ticket *ticket,
                            struct gfsi_client_worker **out)
{
    size_t n = 0;
    for (size_t i = 0; i < ticket->n_workers; i++) {
        out[n] = gfsi_client_workers_find(workers, ticket->workers[i]);
        n += out[n] != NULL ? 1 : 0;
    }
    return n;
}

/* Asks one worker after the other. *out_permanent: all of them gave an error that will not pass.
 * GFS_EUNKNOWN: only a copy in doubt could answer. */
static int ask_in_turn(struct gfs_client_file *file, const struct gfsi_client_workers *workers,
                       const struct gfsi_client_ask *ask, struct gfsi_client_chunk *chunks,
                       size_t n, int64_t deadline, bool *out_permanent, struct gfs_err *err)
{
    struct gfsi_client_worker *order[GFSI_CANDIDATES_MAX];
    const size_t n_order =
        ask->ticket->n_workers > 0
            ? find_writtens(workers, ask->ticket, order)
            : gfsi_client_file_candidates(workers, file->inode_id,
                                          chunks[0].offset / GFS_EXTENT_SIZE, order);
    if (ask->type == GFS_DATA_READ && ask->ticket->n_workers == 0 && n_order > 0 &&
        gfsi_client_read_extra_copy(file, workers, order[0], ask, chunks, n,
                                    PATIENCE * file->client->try_ns, deadline)) {
        return 0;
    }
    int rc = gfs_err_set(err, GFS_EUNAVAIL, "the workers that have the file are away");
    size_t in_doubt = 0;
    *out_permanent = n_order > 0;
    for (size_t i = 0; i < n_order; i++) {
        struct gfs_err one = GFS_ERR_INIT;
        rc = gfsi_client_request(ask, order[i], chunks, n, PATIENCE * file->client->try_ns,
                                 deadline, &one);
        gfsi_client_worker_note(order[i], rc);
        if (rc == GFS_ENOENT && ask->ticket->n_workers > 0) {
            rc = GFS_ESTALE; /* what was written is lost there; the others have it, too */
        }
        if (rc == 0) {
            gfs_metric_add(file->client->read_failovers, i > 0 ? 1 : 0);
            gfs_debug("client", "worker answered", "worker=%s inode=%" PRIu64 " offset=%" PRIu64,
                      order[i]->address, file->inode_id, chunks[0].offset);
            return 0;
        }
        gfs_err_set(err, rc, "worker %s: %s", order[i]->address, gfs_err_text(&one, rc));
        /* A worker may lack the end of a written file, and the next one has it. */
        const bool final = is_final(rc) && (rc != GFS_ERANGE || ask->ticket->n_workers == 0);
        if (final || gfs_clock_mono() >= deadline) {
            *out_permanent = final;
            return rc;
        }
        in_doubt += rc == GFS_EUNKNOWN && (ask->flags & GFS_DATA_NO_DOUBT) != 0 ? 1 : 0;
        *out_permanent = *out_permanent && !gfs_err_retryable(rc);
        gfs_debug("client", "worker failed", "worker=%s error=%s next=%s", order[i]->address,
                  GFS_Q(gfs_err_text(&one, rc)), i + 1 < n_order ? order[i + 1]->address : "-");
    }

    const bool lacks_bytes =
        rc == GFS_ESTALE ||
        (rc == GFS_ERANGE && chunks[n - 1].offset + chunks[n - 1].length <= ask->ticket->length);

    if (n_order < ask->ticket->n_workers && lacks_bytes) {
        *out_permanent = false; /* a restarted master may not list the other holder yet */
    }
    if (in_doubt > 0 && in_doubt == ask->ticket->n_workers) {
        *out_permanent = true; /* no holder is away */
    }
    return in_doubt > 0 ? GFS_EUNKNOWN : rc;
}

/* A copy in doubt is the last resort. */
static int ask_sound_first(struct gfs_client_file *file, const struct gfsi_client_workers *workers,
                           const struct gfsi_client_ask *ask, struct gfsi_client_chunk *chunks,
                           size_t n, int64_t *doubt_since, int64_t deadline, bool *out_permanent,
                           struct gfs_err *err)
{
    struct gfsi_client_ask strict = *ask;

    strict.flags |=
        ask->type == GFS_DATA_READ && ask->ticket->n_workers > 1 ? GFS_DATA_NO_DOUBT : 0;

    const int rc = ask_in_turn(file, workers, &strict, chunks, n, deadline, out_permanent, err);

    if (rc != GFS_EUNKNOWN || strict.flags == ask->flags) {
        return rc;
    }
    return !*out_permanent && gfsi_client_awaits_sound(file->client, doubt_since, deadline)
               ? GFS_EUNAVAIL
               : ask_in_turn(file, workers, ask, chunks, n, deadline, out_permanent, err);
}

/* Until it is done or the deadline, with one ticket. *out_moved: other workers may have the file by now, which the
 * next ticket names. */
static int ask_with_ticket(struct gfs_client_file *file, const struct gfsi_client_ask *ask,
                           struct gfsi_client_chunk *chunks, size_t n, struct gfs_rpc_retry *retry,
                           int64_t *doubt_since, int64_t deadline, bool *out_moved,
                           struct gfs_err *err)
{
    struct gfs_client *client = file->client;
    *out_moved = false;
    for (;;) {
        struct gfs_err now = GFS_ERR_INIT;
        struct gfsi_client_workers *workers = gfsi_client_workers_get(client, deadline, &now);
        if (workers == NULL) {
            return gfs_err_set(err, now.code, "%s", now.text);
        }
        bool permanent = false;
        const int rc =
            ask_sound_first(file, workers, ask, chunks, n, doubt_since, deadline, &permanent, &now);
        gfsi_client_workers_release(client, workers);
        if (rc == 0) {
            return 0;
        }
        if (permanent) {
            return gfs_err_set(err, rc, "%s", now.text);
        }

        gfsi_client_workers_want_refresh(client);
        int64_t delay;
        if (!gfs_rpc_retry_delay(retry, GFS_EUNAVAIL, &delay)) {
            return gfs_err_set(err, rc, "no worker could read it in time: %s", now.text);
        }
        gfs_debug("client", "waiting before the next try", "ms=%lld for=\"a worker that can read\"",
                  (long long)(delay / GFS_NS_PER_MS));
        if (!gfsi_client_sleep(client, gfs_clock_mono() + delay)) {
            return gfs_err_set(err, GFS_ECANCELLED, "the client is closed");
        }
        if (ask->ticket->n_workers > 0 && file->node != GFS_CLIENT_NO_NODE) {
            *out_moved = true;
            return rc;
        }
    }
}

/* The same with a new ticket when the first one has expired, or when the origin has another object:
 * the masters look at it then, so that the next open gets the new version. It may still be the same
 * version, which has become known exactly since. All chunks lie in one extent. */
static int ask_until_done(struct gfs_client_file *file, enum gfs_data_type type,
                          struct gfsi_client_chunk *chunks, size_t n, int64_t deadline,
                          struct gfs_err *err)
{
    int64_t doubt_since = 0;
    int rc = 0;
    struct gfs_rpc_retry retry;
    gfs_rpc_retry_init(&retry, deadline, NULL);
    for (int tries = 0; tries < TICKETS_MAX;) {
        struct gfsi_client_ticket *ticket = gfsi_client_ticket_get(file);
        const struct gfsi_client_ask ask = {
            .client = file->client,
            .ticket = ticket,
            .type = type,
            .flags = file->salvages && type == GFS_DATA_READ ? GFS_DATA_SALVAGE : 0};
        bool moved = false;
        rc = ask_with_ticket(file, &ask, chunks, n, &retry, &doubt_since, deadline, &moved, err);
        const bool renew = file->node != GFS_CLIENT_NO_NODE &&
                           (moved || rc == GFS_EUNAUTH || rc == GFS_ECHANGED || rc == GFS_ESTALE);
        const int renewed = renew ? gfsi_client_ticket_renew(file, ticket, rc, deadline, err) : 0;
        gfsi_client_ticket_put(file, ticket);
        if (!renew || renewed < 0) {
            return renew ? renewed : rc;
        }
        tries += moved ? 0 : 1;
        /* The masters still know the version that a worker did not find. After a rename, the origin has it under its new
         * name for a moment before they say so. */
        if (rc == GFS_ECHANGED && tries == TICKETS_MAX - 1) {
            gfsi_client_sleep(file->client, gfs_clock_mono() + RENAMING_NS);
        }
    }
    /* The masters know of no others that had what was written. */
    return rc == GFS_ESTALE
               ? gfs_err_set(err, GFS_EIO,
                             "what was written is lost: no worker that had it has it any more")
               : rc;
}

/* Cuts [offset, end) into the next pipeline: chunks of one extent, ending at multiples of their
 * size, so that each is one block at the worker. */
static size_t cut(uint64_t offset, uint64_t end, uint64_t step, char *buf,
                  struct gfsi_client_chunk chunks[GFSI_CHUNKS_MAX])
{
    const uint64_t extent = offset / GFS_EXTENT_SIZE;
    size_t n = 0;
    while (offset < end && n < GFSI_CHUNKS_MAX && offset / GFS_EXTENT_SIZE == extent) {
        uint64_t stop = (offset / step + 1) * step;
        stop = stop < end ? stop : end;
        chunks[n++] = (struct gfsi_client_chunk){
            .offset = offset, .length = (uint32_t)(stop - offset), .buf = buf};
        buf = buf != NULL ? buf + (stop - offset) : NULL;
        offset = stop;
    }
    return n;
}

/* How long a written file is at its workers. All have what its writer was answered, but one may have lost some of it: the
 * longest is right. An open file's length is the reader's end of file, so a copy in doubt counts only if no holder may have more. */
static int ask_length(struct gfs_client_file *file, const struct gfsi_client_ticket *ticket,
                      int64_t deadline, uint64_t *out)
{
    const struct gfsi_client_ask ask = {
        .client = file->client, .ticket = ticket, .type = GFS_DATA_STAT};
    struct gfsi_client_workers *workers = gfsi_client_workers_get(file->client, deadline, NULL);
    struct gfsi_client_worker *order[GFSI_COPIES_MAX];
    const size_t n = workers != NULL ? find_writtens(workers, ticket, order) : 0;
    size_t answered = 0, without = 0;
    bool sound = false;
    *out = 0;
    for (size_t i = 0; i < n; i++) {
        struct gfs_data_written now;
        struct gfsi_client_chunk chunk = {.length = sizeof(now), .buf = (char *)&now};
        const int rc = gfsi_client_request(&ask, order[i], &chunk, 1,
                                           PATIENCE * file->client->try_ns, deadline, NULL);
        if (rc == 0) {
            *out = now.length > *out ? now.length : *out;
            sound = sound || (now.flags & GFS_DATA_REBOOTED) == 0;
        }
        answered += rc == 0;
        without += rc == GFS_ESTALE || rc == GFS_ENOENT;
    }
    if (workers != NULL) {
        gfsi_client_workers_release(file->client, workers);
    }
    return answered > 0 && (sound || file->closed || answered + without == ticket->n_workers)
               ? 0
               : GFS_EUNAVAIL;
}

/* After a read of [at, *end) has failed with `rc`. The writer of a file may make it shorter at any time, and the masters
 * hear of that later. 1: to be read again, up to what is the end now. */
static int find_end(struct gfs_client_file *file, int rc, uint64_t at, int64_t deadline,
                    uint64_t *end)
{
    /* IO: the workers have lost the file's end. */
    if (rc != GFS_ERANGE && rc != GFS_EIO) {
        return rc;
    }
    struct gfsi_client_ticket *ticket = gfsi_client_ticket_get(file);
    uint64_t length = ticket->length; /* it may have been cut and uploaded since the open */
    const bool written = ticket->n_workers > 0;
    const bool known = written ? ask_length(file, ticket, deadline, &length) == 0
                               : rc == GFS_ERANGE && length < *end;
    gfsi_client_ticket_put(file, ticket);
    if (!known || (rc == GFS_EIO && length >= *end)) {
        return written ? GFS_EIO : rc;
    }
    *end = length >= *end ? *end : length > at ? length : at;
    return 1;
}

/* A worker prefetches only within its extent, so a sequential reader would wait for the origin at each extent's start. The read
 * that covers one certain byte near the end starts the next worker. That needs no state, and costs random readers
 * NEXT_BYTES for each extent's worth of bytes that they read. */
static void start_next_extent(struct gfs_client_file *file, uint64_t offset, uint64_t end)
{
    const uint64_t next = (offset / GFS_EXTENT_SIZE + 1) * GFS_EXTENT_SIZE;
    if (next >= file->length || offset > next - NEXT_LEAD || end <= next - NEXT_LEAD) {
        return;
    }
    pthread_mutex_lock(&file->mutex);
    const bool written = file->ticket->n_workers > 0;
    pthread_mutex_unlock(&file->mutex);
    if (!written) { /* after a failure the reader fetches these bytes itself */
        gfs_client_file_load(file, next, NEXT_BYTES, gfs_clock_mono() + NEXT_ASK_NS, NULL);
    }
}

ssize_t gfs_client_file_pread(struct gfs_client_file *file, void *buf, size_t size, uint64_t offset,
                              int64_t deadline, struct gfs_err *err)
{
    if (offset >= file->length || size == 0) {
        return 0;
    }
    deadline = gfsi_client_deadline(file->client, deadline);
    const uint64_t left = file->length - offset;
    uint64_t end = offset + (size < left ? size : left);

    uint64_t at = offset;
    for (int shorter = 0; at < end;) {
        struct gfsi_client_chunk chunks[GFSI_CHUNKS_MAX];
        const size_t n = cut(at, end, GFS_DATA_READ_MAX, (char *)buf + (at - offset), chunks);
        int rc = ask_until_done(file, GFS_DATA_READ, chunks, n, deadline, err);
        if (rc == 0) {
            at = chunks[n - 1].offset + chunks[n - 1].length;
            continue;
        }
        const bool lost = rc == GFS_EIO && file->closed;
        rc = find_end(file, rc, at, deadline, &end);
        if (rc < 0) {
            return rc;
        }
        if (lost && end == offset) {
            return gfs_err_set(err, GFS_EIO,
                               "the workers have lost the file's bytes from %" PRIu64
                               " to its end at %" PRIu64,
                               offset, file->length);
        }
        if (++shorter > SHORTER_MAX) {
            return gfs_err_set(err, GFS_ECHANGED, "the file becomes shorter all the time");
        }
    }
    gfs_metric_add(file->client->read_bytes, (int64_t)(end - offset));
    if (offset == 0 && atomic_load(&file->model) != GFSI_MODEL_NONE) {
        gfsi_client_model_read(file, buf, (size_t)end);
    }
    start_next_extent(file, offset, end);
    return (ssize_t)(end - offset);
}

int gfs_client_file_load(struct gfs_client_file *file, uint64_t offset, uint64_t length,
                         int64_t deadline, struct gfs_err *err)
{
    deadline = gfsi_client_deadline(file->client, deadline);
    const uint64_t left = offset < file->length ? file->length - offset : 0;
    const uint64_t end = offset + (length != 0 && length < left ? length : left);
    while (offset < end) {
        struct gfsi_client_chunk chunks[GFSI_CHUNKS_MAX];
        const size_t n = cut(offset, end, GFS_EXTENT_SIZE, NULL, chunks);
        const int rc = ask_until_done(file, GFS_DATA_LOAD, chunks, n, deadline, err);
        if (rc < 0) {
            return rc;
        }
        offset = chunks[n - 1].offset + chunks[n - 1].length;
    }
    return 0;
}
