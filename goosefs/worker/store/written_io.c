/* What is done to a written file: by its writer, and by readers. */
#include <errno.h>
#include <inttypes.h>
#include <sys/types.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>

#include "store/written_priv.h"

#define SPILL_NS   (5 * GFS_NS_PER_S)  /* that a write waits for room; then its client repeats it */
#define LENGTH_MAX (UINT64_C(1) << 62) /* of any file: an off_t has room for the header, too */

/* ---- sessions ------------------------------------------------------------------------------- */

static int check_state(const struct gfsi_worker_written_file *file, struct gfs_err *err)
{
    return atomic_load(&file->failed)
               ? gfs_err_set(err, GFS_EIO, "a disk lost bytes of file %" PRIu64, file->id)
               : 0;
}

/* Under `io`. The first request of a higher session locks the former writer out for good. */
static int begin_session(struct gfsi_worker_written_file *file, uint64_t session,
                         struct gfs_err *err)
{
    struct gfsi_worker_written_record before = file->record;

    file->record.session = session;
    if (session != GFSI_WRITTEN_MASTERS) { /* a writer repairs what a reboot has lost */
        file->record.boot = file->all->boot;
        file->record.synced = false;
    }
    file->record.ended = false;
    file->record.crc_length = 0; /* from now on it may be wrong */

    int rc = gfsi_worker_written_note(file, true, err);

    if (rc < 0) {
        before.number = file->record.number;
        file->record = before;
        return rc;
    }
    gfs_debug("worker", "a written file has another writer", "file=%" PRIx64 " session=%" PRIu64,
              file->id, session);
    return 0;
}

void gfsi_worker_written_seal(struct gfsi_worker_written_file *file,
                              const struct gfs_write_ticket *ticket)
{
    if (ticket->session != 0 || ticket->length_max == INT64_MAX || atomic_load(&file->sealed)) {
        return;
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&file->io);

    /* Nobody but the masters should know of a copy before it is complete. */
    if (file->record.ended || file->record.session != GFSI_WRITTEN_COPY) {
        file->record.sealed = true;
        (void)gfsi_worker_written_note(file, false, NULL); /* it is so in this process anyway */
        atomic_store(&file->sealed, true);
    }
}

bool gfsi_worker_written_is_in_doubt(const struct gfsi_worker_written_file *file)
{
    return file->in_doubt;
}

/* Under `io`. */
static void doubt(struct gfsi_worker_written_file *file)
{
    if (!file->in_doubt && file->record.mismatch == GFSI_MISMATCH_BY_BOOT) {
        file->record.mismatch = GFSI_MISMATCH_FAILS;
    }
    file->record.boot = ~file->all->boot;
    file->record.synced = false;
    if (gfsi_worker_written_note(file, false, NULL) < 0) {
        gfsi_worker_written_show(file);
    }

    pthread_mutex_t *store gfs_auto_mutex = gfs_lock(&file->object.store->mutex);

    gfsi_worker_written_withdraw(file);
}

void gfsi_worker_written_doubt(struct gfsi_worker_written_file *file)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&file->io);

    doubt(file);
}

uint64_t gfsi_worker_written_edits(struct gfsi_worker_written_file *file)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&file->io);

    return file->edits;
}

bool gfsi_worker_written_confirm_damage(struct gfsi_worker_written_file *file, uint64_t edits)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&file->io);

    if (file->edits != edits) {
        return false;
    }
    file->damaged = true;
    doubt(file);
    return true;
}

bool gfsi_worker_written_end_doubt(struct gfsi_worker_written_file *file)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&file->io);

    if (!file->in_doubt) {
        return false;
    }
    file->damaged = false;
    file->record.synced = true;
    if (gfsi_worker_written_note(file, false, NULL) < 0) {
        gfsi_worker_written_show(file); /* the next process checks it again */
    }
    return true;
}

int gfsi_worker_written_check_boot(const struct gfsi_worker_written_file *file,
                                   const struct gfs_write_ticket *ticket, struct gfs_err *err)
{
    return ticket->session == 0 || ticket->session == GFSI_WRITTEN_MASTERS ||
                   ticket->session > file->rebooted_session
               ? 0
               : gfs_err_set(err, GFS_EUNKNOWN,
                             "the worker's machine was booted since: what session %" PRIu64
                             " wrote and did not sync may be lost",
                             ticket->session);
}

/* Under `io`. */
static int check_session(struct gfsi_worker_written_file *file,
                         const struct gfs_write_ticket *ticket, struct gfs_err *err)
{
    const struct gfsi_worker_written_record *r = &file->record;
    int rc = check_state(file, err);

    if (rc < 0) {
        return rc;
    }
    if (ticket->session == 0) {
        return gfs_err_set(err, GFS_EPERM, "the ticket is for reading");
    }
    if (r->sealed && ticket->session != GFSI_WRITTEN_MASTERS) {
        return gfs_err_set(err, GFS_EPRECONDITION, "file %" PRIu64 " is closed for good", file->id);
    }
    /* The masters' cut is not synced, so a power failure may leave its end and undo the cut. */
    if (ticket->session > r->session || (ticket->session == GFSI_WRITTEN_MASTERS && r->ended)) {
        return begin_session(file, ticket->session, err);
    }
    if (ticket->session < r->session) {
        return gfs_err_set(err, GFS_EPRECONDITION,
                           "session %" PRIu64 " was replaced by session %" PRIu64, ticket->session,
                           r->session);
    }
    if (r->ended) {
        return gfs_err_set(err, GFS_EPRECONDITION, "session %" PRIu64 " has ended", r->session);
    }
    return gfsi_worker_written_check_boot(file, ticket, err);
}

/* Under `io`: whether the ticket's writer may change the file. A file that borrows its bytes takes them over first, and that
 * ends the former version. So it needs a ticket from after the journal's switch, or the leader's label. */
static int check_writer(struct gfsi_worker_written_file *file,
                        const struct gfs_write_ticket *ticket, struct gfs_err *err)
{
    const uint32_t flags = gfsi_worker_written_label_of(ticket).flags;

    if (file->successor != NULL || (flags & GFS_LABEL_INHERITS) != 0) {
        return gfs_err_set(err, GFS_EPRECONDITION, "the ticket can't change file %" PRIu64,
                           file->id);
    }

    const int rc = check_session(file, ticket, err);

    if (rc < 0 || file->base == NULL) {
        return rc;
    }
    return (flags & GFS_LABEL_CURRENT) != 0 || ticket->session == GFSI_WRITTEN_MASTERS
               ? gfsi_worker_written_succeed(file, err)
               : gfs_err_set(err, GFS_EBUSY, "the masters have yet to confirm file %" PRIu64,
                             file->id);
}

static int check_length(const struct gfs_write_ticket *ticket, uint64_t from, uint64_t len,
                        struct gfs_err *err)
{
    if (from > LENGTH_MAX || len > LENGTH_MAX - from) {
        return gfs_err_set(err, GFS_EFBIG, "no file is that long");
    }
    return from + len <= ticket->length_max
               ? 0
               : gfs_err_set(err, GFS_ENOSPC, "the file may have %" PRIu64 " bytes",
                             ticket->length_max);
}

/* ---- writing -------------------------------------------------------------------------------- */

/* Under `io`, before bytes [from, to) are written or cut off. */
static void begin_edit(struct gfsi_worker_written_file *file, uint64_t from, uint64_t to)
{
    if (file->edit_map == NULL &&
        (to > GFSI_EDIT_CHUNK || atomic_load(&file->length) > GFSI_EDIT_CHUNK)) {
        file->edit_map = gfsi_worker_edit_map_new();
    }
    file->last_edit = gfsi_worker_edit_map_note(file->edit_map, from, to);
    gfsi_worker_written_unshare(file, from);
    file->edits++;
    file->damaged = false;
    file->mtime_ns = 0;
}

/* Under `io`, with the former length: a write has begun at `offset`, or the file was truncated there. */
static void reshape(struct gfsi_worker_written_file *file, uint64_t offset)
{
    const uint64_t length = atomic_load(&file->length);

    if (offset > length) {
        file->shape = GFSI_SHAPE_SPARSE;
    } else if (offset < length && file->shape == GFSI_SHAPE_APPENDED) {
        file->shape = GFSI_SHAPE_EDITED;
    }
}

/* Under `io`: bytes [offset, offset + len) have changed. */
static void changed(struct gfsi_worker_written_file *file, uint64_t offset, size_t len)
{
    uint64_t end = offset + len;

    if (len == 0) {
        return;
    }
    reshape(file, offset);
    if (end > atomic_load(&file->length)) {
        atomic_store(&file->length, end);
    }
}

/* Whether a change that has failed with *rc is worth another attempt, because a spill has freed room. */
static bool has_spilled(struct gfsi_worker_written_file *file, uint64_t ended, int64_t since_ns,
                        int *rc, struct gfs_err *err)
{
    if (*rc == GFS_ENOSPC || *rc == GFS_EBUSY) {
        *rc = gfsi_worker_written_spill(file->all, file->object.dir, *rc, ended, since_ns,
                                        since_ns + SPILL_NS, err);
        return *rc == 0;
    }
    return false;
}

/* Under `io`. Such a write needs exactly the blocks behind the last one, so no fstat has to follow. That call would also make
 * Linux 6.13 and later log a new timestamp with each write. */
static bool appends_without_holes(const struct gfsi_worker_written_file *file, uint64_t offset)
{
    return file->shape != GFSI_SHAPE_SPARSE && offset == atomic_load(&file->length) &&
           file->spill == NULL;
}

/* Under `io`. */
static int write_bytes(struct gfsi_worker_written_file *file, uint64_t offset, const void *data,
                       size_t len, struct gfs_err *err)
{
    const uint64_t at = GFSI_WRITTEN_HEADER + offset;
    const int fd = gfsi_worker_written_fd(file, err);
    const bool exact = appends_without_holes(file, offset);
    const uint64_t new_from = exact ? gfsi_worker_space_round(at) : at;
    int rc = fd >= 0 ? gfsi_worker_written_settle_checksums(file, err) : fd;
    size_t done = 0;

    rc = rc == 0 ? gfsi_worker_written_unspill(file, fd, offset, offset + len, err) : rc;
    rc = rc == 0 ? gfsi_worker_written_reserve(file, fd, new_from, at + len, err) : rc;
    if (rc < 0) {
        return rc;
    }

    begin_edit(file, offset, offset + len);
    rc = gfsi_worker_written_put_summed(file, fd, offset, data, len, &done, err);
    changed(file, offset, done);
    if (done == len) { /* else it is tried again, and finds the same segments */
        atomic_store(&file->lacks_victim, false);
    }
    gfsi_worker_written_push(file, at, at + done);
    if (!exact || done < len) {
        gfsi_worker_written_trim(file, fd);
    }
    return rc;
}

static int write_once(struct gfsi_worker_written_file *file, const struct gfs_write_ticket *ticket,
                      uint64_t offset, const void *data, size_t len, struct gfs_err *err)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&file->io);
    int rc = check_writer(file, ticket, err);

    rc = rc == 0 ? check_length(ticket, offset, len, err) : rc;
    return rc == 0 ? write_bytes(file, offset, data, len, err) : rc;
}

int gfsi_worker_written_write(struct gfsi_worker_written_file *file,
                              const struct gfs_write_ticket *ticket, uint64_t offset,
                              const void *data, size_t len, struct gfs_err *err)
{
    const int64_t since_ns = gfs_clock_mono();
    uint64_t ended = 0;
    int rc = 0;

    do {
        ended = file->all->spiller.ended;
        rc = write_once(file, ticket, offset, data, len, err);
    } while (has_spilled(file, ended, since_ns, &rc, err));

    if (rc == 0) {
        gfsi_worker_written_spill_ahead(file, offset, offset + len, ended);
    }
    return rc;
}

/* A delegation's log is truncated only to create it, and that request can arrive after its own repeat. A journal that has lost
 * entries may give the same ids to a later delegation. */
static bool has_created_log(const struct gfsi_worker_written_file *file,
                            const struct gfs_write_ticket *ticket)
{
    const struct gfs_label *label = &file->record.label;

    return (label->flags & GFS_LABEL_LOG) != 0 && atomic_load(&file->length) > 0 &&
           label->time_ms == gfsi_worker_written_label_of(ticket).time_ms;
}

static int truncate_once(struct gfsi_worker_written_file *file,
                         const struct gfs_write_ticket *ticket, uint64_t length,
                         struct gfs_err *err)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&file->io);

    if (file->base != NULL &&
        (gfsi_worker_written_label_of(ticket).flags & GFS_LABEL_INHERITS) != 0) {
        return gfsi_worker_written_confirm_borrow(file, err);
    }

    const bool is_late = has_created_log(file, ticket);
    int rc = check_writer(file, ticket, err);

    if (rc == 0 && is_late) {
        return 0;
    }
    rc = rc == 0 ? check_length(ticket, 0, length, err) : rc;

    int fd = rc == 0 ? gfsi_worker_written_fd(file, err) : rc;

    rc = fd < 0 ? fd
         : length > atomic_load(&file->length)
             ? gfsi_worker_written_unspill(file, fd, length, length, err)
             : 0;

    struct gfsi_worker_unit last = {};

    rc = rc < 0 ? rc : gfsi_worker_written_plan_cut(file, length, &last, err);
    if (rc < 0) {
        return rc;
    }
    begin_edit(file, length, atomic_load(&file->length));
    if (ftruncate(fd, (off_t)(GFSI_WRITTEN_HEADER + length)) < 0) {
        return gfs_err_set_errno(err, errno, "file %" PRIu64, file->id);
    }
    gfsi_worker_dir_prevent_preallocation(file->object.dir, fd, GFSI_WRITTEN_HEADER + length);
    gfsi_worker_written_cut_checksums(file, length, last);
    reshape(file, length);
    file->shape = length > 0 ? file->shape : GFSI_SHAPE_APPENDED;
    atomic_store(&file->length, length);
    atomic_store(&file->lacks_victim, false);
    gfsi_worker_written_trim(file, fd);
    return gfsi_worker_written_cut_spilled(file, fd, err);
}

int gfsi_worker_written_truncate(struct gfsi_worker_written_file *file,
                                 const struct gfs_write_ticket *ticket, uint64_t length,
                                 struct gfs_err *err)
{
    const int64_t since_ns = gfs_clock_mono();
    uint64_t ended = 0;
    int rc = 0;

    do {
        ended = file->all->spiller.ended;
        rc = truncate_once(file, ticket, length, err);
    } while (has_spilled(file, ended, since_ns, &rc, err));
    return rc;
}

static int check_unshared(const struct gfsi_worker_written_file *file, struct gfs_err *err)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&file->object.store->mutex);

    return file->base == NULL && file->successor == NULL && file->borrowers == 0
               ? check_state(file, err)
               : gfs_err_set(err, GFS_EPRECONDITION,
                             "file %" PRIu64 " shares its bytes with another version", file->id);
}

int gfsi_worker_written_mend(struct gfsi_worker_written_file *file, uint64_t offset,
                             const void *data, size_t len, struct gfs_err *err)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&file->io);
    const int rc = check_unshared(file, err);

    return rc == 0 ? write_bytes(file, offset, data, len, err) : rc;
}

static int sync_for_reader(struct gfsi_worker_written_file *file, struct gfs_err *err)
{
    const int rc = check_unshared(file, err);

    return rc == 0 ? gfsi_worker_written_flush(file, err) : rc;
}

int gfsi_worker_written_sync(struct gfsi_worker_written_file *file,
                             const struct gfs_write_ticket *ticket, struct gfs_err *err)
{
    if (ticket->session == 0) {
        return sync_for_reader(file, err);
    }
    pthread_mutex_lock(&file->io);

    int rc = check_writer(file, ticket, err);

    if (rc == 0 && gfsi_worker_written_take_label(file, ticket)) {
        rc = gfsi_worker_written_note(file, false, err);
    }
    pthread_mutex_unlock(&file->io);
    return rc == 0 ? gfsi_worker_written_flush(file, err) : rc;
}

int gfsi_worker_written_end(struct gfsi_worker_written_file *file,
                            const struct gfs_write_ticket *ticket, struct gfs_err *err)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&file->io);

    const bool own = ticket->session != 0 && ticket->session == file->record.session;
    /* A CLOSE without an answer may arrive after the journal's close, and after a reader. */
    const bool late = own && file->record.sealed && ticket->session != GFSI_WRITTEN_MASTERS;

    if ((own && file->record.ended) || (late && file->record.boot != file->all->boot)) {
        return 0;
    }

    /* The seal proves that the journal names this file, and the new label has no base. */
    int rc = late ? gfsi_worker_written_succeed(file, err) : check_writer(file, ticket, err);
    const bool synced = file->record.synced;

    if (rc < 0) {
        return rc;
    }
    free(GFS_TAKE_PTR(file->streams));
    file->record.ended = true;
    file->record.synced = synced || (file->flushed == file->edits && !file->in_doubt);
    gfsi_worker_written_take_label(file, ticket);
    gfsi_worker_written_adopt_checksums(file);
    gfsi_worker_written_record_checksum(file);
    rc = gfsi_worker_written_note(file, false, err);
    file->record.ended = rc == 0;
    file->record.synced = rc == 0 ? file->record.synced : synced;
    if (file->record.label.time_ms != 0 &&
        (file->record.label.flags & (GFS_LABEL_KEPT | GFS_LABEL_RELEASED)) == 0) {
        atomic_store(&file->all->closed_ns, gfs_clock_mono());
    }
    return rc;
}

/* ---- reading -------------------------------------------------------------------------------- */

int gfsi_worker_written_stat(struct gfsi_worker_written_file *file,
                             struct gfsi_worker_written_state *out, struct gfs_err *err)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&file->io);
    const uint64_t length = atomic_load(&file->length);
    const bool has_crc = length > 0 && file->record.crc_length == length;
    int rc = check_state(file, err);

    if (rc == 0) {
        *out = (struct gfsi_worker_written_state){
            .length = length,
            .session = file->record.session,
            .crc = has_crc ? file->record.crc : 0,
            .has_crc = has_crc,
            .dense = file->shape != GFSI_SHAPE_SPARSE,
            .in_doubt = file->in_doubt,
            .in_memory = file->object.dir->in_memory,
            .ended = file->record.ended || file->record.boot != file->all->boot,
        };
    }
    return rc;
}

/* Whether bytes before `end` are holes, or may become some while a descriptor is in use. */
static bool may_be_spilled(struct gfsi_worker_written_file *file, uint64_t end)
{
    /* In this order: a file gets no log after either of the first two. */
    const bool closed = atomic_load(&file->sealed) || atomic_load(&file->version_id) != 0;

    if (file->all->spiller.use_origin == NULL || (closed && file->spill == NULL) ||
        end <= gfsi_worker_written_segment_size(file)) {
        return false;
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&file->object.store->mutex);

    return (file->shown.label.flags & GFS_LABEL_LOG) == 0;
}

int gfsi_worker_written_piece(struct gfsi_worker_written_file *file, uint64_t offset, size_t len,
                              struct gfsi_worker_piece *out, struct gfs_err *err)
{
    uint64_t length = atomic_load(&file->length);
    int rc = check_state(file, err);

    if (rc < 0) {
        return rc;
    }
    if (len == 0 || offset > length || len > length - offset) {
        return gfs_err_set(err, GFS_ERANGE,
                           "bytes %" PRIu64 "+%zu are not within the file's %" PRIu64, offset, len,
                           length);
    }

    int fd =
        may_be_spilled(file, offset + len) ? GFS_ENODATA : gfsi_worker_written_bytes_fd(file, err);

    if (fd < 0) {
        return fd;
    }
    *out = (struct gfsi_worker_piece){.fd = fd, .offset = GFSI_WRITTEN_HEADER + offset, .len = len};
    return 0;
}
