/* The file does not change any more, so a copy that breaks off is begun anew. A copy from before may be the last good one. It is
 * replaced only after the source has been read to its end, has matched its checksum, and differs. A holder's copy is mended
 * in place, because it has the synced bytes even if it has lost others. */
#include "tasks/replica.h"

#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/crc32c.h>
#include <gfs/base/zeros.h>

#include "fetch/peer_client.h"
#include "store/written_priv.h"
#include "tasks/recheck.h"
#include "tasks/uploads.h"
#include "worker_priv.h"

#define CHUNK   (UINT32_C(1) << 20)
#define TIMEOUT (5 * GFS_NS_PER_S)

struct source {
    struct gfsi_worker_peer peer;
    struct gfs_data_written state;
};

struct job {
    struct gfsi_worker_written *written;
    struct gfsi_worker_pace pace;
    struct gfs_write_ticket ticket;
    struct gfsi_worker_written_file *file; /* on this worker, or NULL */
    bool is_held;                          /* the journal counts on `file` */
    uint64_t own_length;
    uint64_t room;       /* that is left for the chunks not yet counted */
    bool is_same;        /* `file` has the bytes that were compared so far */
    char *theirs, *ours; /* CHUNK bytes each */
};

typedef int chunk_fn(struct job *job, uint64_t at, uint32_t len, struct gfs_err *err);

/* 1 or 0, or GFS_ENOMEM, which says nothing against the own copy. */
static int has_chunk(struct job *job, uint64_t at, uint32_t len, struct gfs_err *err)
{
    if (at + len > job->own_length) {
        return 0;
    }

    struct gfsi_worker_written_reader reader gfsi_worker_auto_reader = {.file = job->file};
    const int rc = gfsi_worker_written_reader_read(&reader, at, job->ours, len, err);

    if (rc < 0) {
        return rc == GFS_ENOMEM ? rc : 0;
    }
    return memcmp(job->ours, job->theirs, len) == 0;
}

static int compare_chunk(struct job *job, uint64_t at, uint32_t len, struct gfs_err *err)
{
    const int has = job->is_same ? has_chunk(job, at, len, err) : 0;

    job->is_same = has == 1;
    return has < 0 ? has : 0;
}

static int mend_chunk(struct job *job, uint64_t at, uint32_t len, struct gfs_err *err)
{
    const bool is_hole = at >= job->own_length && at + len < job->ticket.length_max &&
                         gfs_is_zeros(job->theirs, len);
    const int has = is_hole ? 1 : has_chunk(job, at, len, err);

    if (has != 0) {
        return has < 0 ? has : 0;
    }
    return gfsi_worker_written_mend(job->file, at, job->theirs, len, err);
}

static int count_chunk(struct job *job, uint64_t at, uint32_t len, struct gfs_err *err)
{
    const uint32_t takes = gfs_is_zeros(job->theirs, len) ? 0 : len;

    (void)at;
    if (takes > job->room) {
        return gfs_err_set(err, GFS_ENOSPC, "the file is larger than this worker's room");
    }
    job->room -= takes;
    return 0;
}

static int store_chunk(struct job *job, uint64_t at, uint32_t len, struct gfs_err *err)
{
    return gfs_is_zeros(job->theirs, len) /* a hole stays one */
               ? 0
               : gfsi_worker_written_write(job->file, &job->ticket, at, job->theirs, len, err);
}

/* A copy of damaged bytes would get a checksum that matches them, so the source's checksum is compared. */
static int read_source(struct job *job, struct source *source, chunk_fn *take, struct gfs_err *err)
{
    const uint64_t length = job->ticket.length_max;
    uint32_t crc = 0;
    int rc = 0;

    for (uint64_t at = 0; rc == 0 && at < length; at += CHUNK) {
        const uint32_t len = length - at < CHUNK ? (uint32_t)(length - at) : CHUNK;

        if (!gfsi_worker_pace_wait(&job->pace, len)) {
            return gfs_err_set(err, GFS_ECANCELLED, "worker is stopping");
        }
        rc = gfsi_worker_peer_read(&source->peer, at, job->theirs, len, err);
        crc = rc == 0 ? gfs_crc32c(crc, job->theirs, len) : 0;
        rc = rc < 0 ? rc : take(job, at, len, err);
    }
    if (rc == 0 && source->state.crc == 0) { /* fails if the source's disk has lost pages */
        struct gfs_data_written now;

        return gfsi_worker_peer_stat(&source->peer, &now, err);
    }
    if (rc == 0 && source->state.length == length && source->state.crc != crc) {
        gfsi_worker_peer_suspect(&source->peer); /* the network may be at fault instead */
        return gfs_err_set(err, GFS_ECORRUPT, "the copy on %s is not what was written",
                           source->peer.address);
    }
    return rc;
}

/* Finds a copy from before, unless it has failed or broke off. 1: it is known to be whole; 0: a source has to tell. */
static int find_own(struct job *job, struct gfs_err *err)
{
    struct gfsi_worker_written_entry entry;

    if (gfsi_worker_written_describe(job->written, gfsi_worker_written_id_of(&job->ticket),
                                     &entry) < 0 ||
        entry.failed || (entry.session == GFSI_WRITTEN_COPY && !entry.ended) ||
        gfsi_worker_written_find(job->written, &job->ticket, &job->file, NULL) < 0) {
        return 0;
    }

    job->is_held = (entry.label.flags & GFS_LABEL_CLOSED) != 0;
    job->own_length = entry.length;
    if (entry.length != job->ticket.length_max) {
        return 0;
    }
    if (entry.session == GFSI_WRITTEN_COPY && !entry.in_doubt) {
        return 1;
    }
    return job->is_held ? gfsi_worker_recheck_file(&job->pace, job->file, &entry, err) : 0;
}

static int keep_own(struct job *job, struct gfs_err *err)
{
    const struct gfs_write_ticket reader = {.session = 0};
    const int rc = gfsi_worker_written_sync(job->file, &reader, err);

    if (rc == 0) {
        (void)gfsi_worker_written_end_doubt(job->file);
    }
    return rc;
}

static void drop_own(struct job *job)
{
    job->file = gfsi_worker_written_unref(job->file);
    gfsi_worker_written_drop_durably(job->written, &job->ticket);
}

/* A replica can't spill, so one that does not fit would evict the whole cache in vain. Holes take no room. */
static int check_room(struct job *job, struct source *source, struct gfs_err *err)
{
    job->room = gfsi_worker_written_room(job->written) + job->own_length;
    return job->ticket.length_max <= job->room ? 0 : read_source(job, source, count_chunk, err);
}

static int copy_anew(struct job *job, struct source *source, struct gfs_err *err)
{
    const struct gfs_write_ticket *ticket = &job->ticket;

    drop_own(job);

    int rc = gfsi_worker_written_create_replica(job->written, ticket, &job->file, err);

    rc = rc < 0 ? rc : read_source(job, source, store_chunk, err);

    const bool is_read = rc == 0;

    rc = rc < 0 ? rc : gfsi_worker_written_truncate(job->file, ticket, ticket->length_max, err);
    rc = rc < 0 ? rc : gfsi_worker_written_sync(job->file, ticket, err);
    rc = rc < 0 ? rc : gfsi_worker_written_end(job->file, ticket, err);
    if (rc == 0) {
        rc = keep_own(job, err); /* syncs the record of the end */
        /* The file has forgotten the writer's session, so a delayed write would begin one. */
        gfsi_worker_uploads_seal(job->written, ticket);
    } else if (!is_read || rc != GFS_EPRECONDITION) { /* else an upload uses it already */
        drop_own(job);
    }
    return rc;
}

static int copy_from(struct job *job, struct source *source, struct gfs_err *err)
{
    int rc = gfsi_worker_uploads_may_cut(job->written, &job->ticket, true, err);

    job->is_same = job->file != NULL;
    rc = rc < 0 || job->file == NULL ? rc : read_source(job, source, compare_chunk, err);
    if (rc == 0 && !job->is_same && !job->is_held) {
        rc = check_room(job, source, err);
        return rc < 0 ? rc : copy_anew(job, source, err);
    }

    rc = rc < 0 || job->is_same ? rc : read_source(job, source, mend_chunk, err);
    return rc < 0 ? rc : keep_own(job, err);
}

/* GFS_EUNKNOWN: its copy is in doubt, and is not used. */
static int try_source(struct job *job, struct source *source, bool last_resort, struct gfs_err *err)
{
    int rc = gfsi_worker_peer_open(&source->peer, err);

    rc = rc < 0 ? rc : gfsi_worker_peer_stat(&source->peer, &source->state, err);
    if (rc == 0 && source->state.length < job->ticket.length_max) {
        rc = gfs_err_set(err, GFS_ERANGE, "the copy on %s is short", source->peer.address);
    } else if (rc == 0 && !last_resort && (source->state.flags & GFS_DATA_REBOOTED) != 0) {
        rc = gfs_err_set(err, GFS_EUNKNOWN, "the copy on %s is in doubt", source->peer.address);
    }

    rc = rc < 0 ? rc : copy_from(job, source, err);
    gfsi_worker_peer_close(&source->peer);
    return rc;
}

static bool is_bad_copy(int rc)
{
    return rc == GFS_EUNKNOWN || rc == GFS_ECORRUPT || rc == GFS_EIO || rc == GFS_ESTALE ||
           rc == GFS_ENOENT || rc == GFS_ERANGE;
}

/* The new copy may replace the only sound one. So a source in doubt is used only when the other one has proven bad, and never
 * to overwrite a holder's copy. */
static int try_sources(struct job *job, struct source *sources, size_t n, struct gfs_err *err)
{
    int rc = GFS_EUNKNOWN;

    for (size_t i = 0; i < n && is_bad_copy(rc); i++) {
        rc = try_source(job, &sources[i], false, err);
    }
    for (size_t i = 0; i < n && is_bad_copy(rc) && !job->is_held; i++) {
        rc = (sources[i].state.flags & GFS_DATA_REBOOTED) != 0
                 ? try_source(job, &sources[i], true, err)
                 : rc;
    }
    return rc;
}

int gfsi_worker_replica_make(const struct gfs_worker *worker, struct gfs_ticker *ticker,
                             const Goosefs__V1__CopyTask *task, struct gfs_err *err)
{
    char *buffer gfs_auto_free = malloc((size_t)2 * CHUNK);

    if (buffer == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }

    struct job job = {.written = gfsi_worker_store_written(worker->store),
                      .pace = {.ticker = ticker},
                      .ticket = {.inode_id = task->inode_id,
                                 .file_id = task->writer,
                                 .session = GFSI_WRITTEN_COPY,
                                 .length_max = task->length,
                                 .mount_id = task->mount_id,
                                 .path = task->path},
                      .theirs = buffer,
                      .ours = buffer + CHUNK};
    struct source sources[2] = {{.peer = {.address = task->address,
                                          .hosts = worker->hosts,
                                          .ticket = task->ticket.data,
                                          .ticket_len = task->ticket.len,
                                          .worker = task->worker,
                                          .tickets = worker->tickets,
                                          .tls = worker->tls,
                                          .timeout_ns = TIMEOUT,
                                          .fd = -1}}};

    sources[1] = sources[0];
    sources[1].peer.address = task->other_address;
    sources[1].peer.worker = task->other_worker;

    gfsi_worker_uploads_seal(job.written, &job.ticket);

    int rc = find_own(&job, err);

    if (rc == 0) {
        rc = try_sources(&job, sources, *task->other_address != '\0' ? 2 : 1, err);
    } else if (rc == 1) {
        rc = keep_own(&job, err);
    }
    gfsi_worker_written_unref(job.file);
    return rc;
}
