/* Reads of a written file that are verified against its checksum table (store/checksum_table.h).
 *
 * A read takes no lock, so a concurrent write can make a unit differ from its sum. Only a second read, under the `io` of the
 * version that has the disk file, tells damage. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/crc32c.h>
#include <gfs/base/log.h>
#include <gfs/base/zeros.h>

#include "store/written_priv.h"

#define UNIT       GFSI_CHECKSUM_UNIT
#define STEP_UNITS 16 /* that are read under `io`, or by one step of a pass */
#define REQUEST_MAX                                                                                \
    (UINT64_C(128) << 20) /* bytes that a request verifies; then its client repeats it */

static uint64_t lesser(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

void gfsi_worker_written_reader_fini(struct gfsi_worker_written_reader *reader)
{
    free(reader->data);
    free(reader->window.data);
}

/* ---- the disk file -------------------------------------------------------------------------- */

/* Locked. The version that has the disk file. It may be longer than `file`. */
static struct gfsi_worker_written_file *owner_of(struct gfsi_worker_written_file *file)
{
    return gfsi_worker_written_last_successor(file->base != NULL ? file->base : file);
}

static uint64_t disk_length(struct gfsi_worker_written_file *file)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&file->object.store->mutex);

    return atomic_load(&owner_of(file)->length);
}

static void unlock_owner(struct gfsi_worker_written_file *owner)
{
    pthread_mutex_unlock(&owner->io);
    gfsi_worker_written_unref(owner);
}

static struct gfsi_worker_written_file *lock_owner(struct gfsi_worker_written_file *file)
{
    for (;;) {
        pthread_mutex_lock(&file->object.store->mutex);

        struct gfsi_worker_written_file *owner = owner_of(file);

        gfsi_worker_object_pin(&owner->object);
        pthread_mutex_unlock(&file->object.store->mutex);
        pthread_mutex_lock(&owner->io);
        if (owner->successor == NULL) {
            return owner;
        }
        unlock_owner(owner);
    }
}

/* Reads as much of a unit as the disk file has into the reader's buffer, unverified. */
static int fill(struct gfsi_worker_written_reader *reader, uint64_t unit, struct gfs_err *err)
{
    struct gfsi_worker_written_file *file = reader->file;
    const uint64_t length = disk_length(file);
    const size_t len = length > unit * UNIT ? (size_t)lesser(length - unit * UNIT, UNIT) : 0;

    reader->is_verified = false;
    if (len > reader->capacity || reader->data == NULL) {
        free(reader->data);
        reader->data = malloc(len + 1);
        reader->capacity = len;
    }
    if (reader->data == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    reader->unit = unit;
    reader->len = len;
    return reader->is_sequential && file->spill != NULL
               ? gfsi_worker_written_read_window(file, &reader->window, unit * UNIT, reader->data,
                                                 len, err)
               : gfsi_worker_written_read_raw(file, unit * UNIT, reader->data, len, err);
}

/* The file is not cache any more. If it is closed, the recheck has the leader replace it. */
static int report_damage(struct gfsi_worker_written_reader *reader, uint64_t unit, bool is_news,
                         struct gfs_err *err)
{
    struct gfsi_worker_written_file *file = reader->file;
    char path[GFSI_STORE_PATH];

    reader->found_damage = true;
    gfsi_worker_written_suspect(file);

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&file->object.store->mutex);

    gfsi_worker_written_hide(file);
    if (is_news && !file->damage_reported) {
        file->damage_reported = true;
        file->object.type->path(&file->object, path);
        gfsi_worker_store_count_damage(file->object.store);
        gfs_warn("worker", "bytes of a written file are damaged, and are not served",
                 "path=%s inode=%" PRIu64 " offset=%" PRIu64, GFS_Q(path), file->inode_id,
                 unit * UNIT);
    }
    return gfs_err_set(err, GFS_ECORRUPT,
                       "the bytes of file %" PRIu64 " at %" PRIu64 " are not what was written",
                       file->id, unit * UNIT);
}

/* ---- pending and unknown groups ------------------------------------------------------------- */

/* The first unit of [from, to) that may have data, else the last one. */
static uint64_t skip_holes(struct gfsi_worker_written_file *file, uint64_t from, uint64_t to)
{
    const int fd = file->spill == NULL ? gfsi_worker_written_bytes_fd(file, NULL) : -1;
    const off_t data =
        fd >= 0 ? lseek(fd, (off_t)(GFSI_WRITTEN_HEADER + from * UNIT), SEEK_DATA) : -1;

    if (data < 0) {
        return fd >= 0 && errno == ENXIO ? to - 1 : from;
    }
    return lesser(((uint64_t)data - GFSI_WRITTEN_HEADER) / UNIT, to - 1);
}

static int read_sum(struct gfsi_worker_written_reader *reader, uint64_t unit,
                    struct gfsi_worker_unit *out, struct gfs_err *err)
{
    const int rc = fill(reader, unit, err);

    if (rc < 0) {
        return rc;
    }
    reader->bytes_read += reader->len;
    *out = gfs_is_zeros(reader->data, reader->len)
               ? (struct gfsi_worker_unit){.state = GFSI_UNIT_HOLE}
               : (struct gfsi_worker_unit){
                     gfsi_worker_sum_of(reader->data, reader->len, unit * UNIT), GFSI_UNIT_KNOWN};
    return 0;
}

/* Under the owner's `io`. Reads the next units of a group, of which [from, to) are unread. */
static int learn_some(struct gfsi_worker_written_reader *reader, uint64_t from, uint64_t to,
                      struct gfs_err *err)
{
    struct gfsi_worker_checksums *table = reader->file->checksums;

    for (int i = 0; i < STEP_UNITS && from < to; i++) {
        const uint64_t unit = skip_holes(reader->file, from, to);
        struct gfsi_worker_unit found = gfsi_worker_checksums_get(table, unit);
        const bool was_rewritten = found.state == GFSI_UNIT_KNOWN;
        const int rc = was_rewritten ? 0 : read_sum(reader, unit, &found, err);

        if (rc < 0 || !gfsi_worker_checksums_reserve(table)) {
            return rc < 0 ? rc : gfs_err_set(err, GFS_ENOMEM, "out of memory");
        }
        gfsi_worker_checksums_learn(table, unit, found);
        from = unit + 1;
    }
    return 0;
}

/* One step for the group of a unit, if that is still pending. *out_end: the unit behind the group. */
static int learn_step(struct gfsi_worker_written_reader *reader, uint64_t unit, uint64_t *out_end,
                      struct gfs_err *err)
{
    struct gfsi_worker_checksums *table = reader->file->checksums;
    struct gfsi_worker_written_file *owner = lock_owner(reader->file);
    uint64_t from = 0;
    int rc = 0;

    *out_end = unit;
    if (gfsi_worker_checksums_get(table, unit).state == GFSI_UNIT_PENDING &&
        gfsi_worker_checksums_find_unread(table, GFSI_UNIT_PENDING, unit, &from, out_end)) {
        rc = learn_some(reader, from, *out_end, err);
    }
    unlock_owner(owner);
    return rc;
}

int gfsi_worker_written_settle_checksums(struct gfsi_worker_written_file *file, struct gfs_err *err)
{
    struct gfsi_worker_written_reader reader gfsi_worker_auto_reader = {.file = file,
                                                                        .is_sequential = true};
    uint64_t from = 0;
    uint64_t to = 0;
    int rc = 0;

    while (rc == 0 && gfsi_worker_checksums_find_unread(file->checksums, GFSI_UNIT_PENDING, from,
                                                        &from, &to)) {
        struct gfs_err cause = GFS_ERR_INIT;

        rc = learn_some(&reader, from, to, &cause);
        if (rc == GFS_EIO || rc == GFS_ECORRUPT) { /* the change may be the repair */
            gfsi_worker_checksums_fail_group(file->checksums, from);
            rc = 0;
        } else if (rc < 0) {
            gfs_err_set(err, rc, "%s", cause.text);
        }
    }
    return rc;
}

static int check_budget(const struct gfsi_worker_written_reader *reader, struct gfs_err *err)
{
    return reader->bytes_max == 0 || reader->bytes_read < reader->bytes_max
               ? 0
               : gfs_err_set(err, GFS_EBUSY, "file %" PRIu64 " is being verified",
                             reader->file->id);
}

/* Under `io`. Gives the next units that the start found without a checksum that of their present bytes. False: there are none, or
 * they can't be trusted. A checksum would vouch for what a reboot or the kernel's write-back has lost. */
static bool adopt_some(struct gfsi_worker_written_reader *reader)
{
    struct gfsi_worker_written_file *file = reader->file;
    uint64_t from = 0;
    uint64_t to = 0;

    if (file->in_doubt || file->spill != NULL || file->base != NULL || file->successor != NULL ||
        !gfsi_worker_checksums_find_unread(file->checksums, GFSI_UNIT_UNKNOWN, 0, &from, &to)) {
        return false;
    }

    const int fd = gfsi_worker_written_fd(file, NULL);

    if (fd < 0) {
        return false;
    }

    const int rc = learn_some(reader, from, to, NULL);

    /* Pages that the disk has refused were read as zeros or old bytes. The poll then fails the file. */
    return gfsi_worker_written_poll_disk(file, fd, NULL) == 0 && rc == 0;
}

void gfsi_worker_written_adopt_checksums(struct gfsi_worker_written_file *file)
{
    struct gfsi_worker_written_reader reader gfsi_worker_auto_reader = {.file = file};

    while (reader.bytes_read < REQUEST_MAX && adopt_some(&reader)) {
    }
}

/* The scrubber's step. The last one completes the record of a closed file. */
static bool adopt_step(struct gfsi_worker_written_reader *reader)
{
    struct gfsi_worker_written_file *file = reader->file;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&file->io);
    uint64_t from = 0;
    uint64_t to = 0;

    if (!adopt_some(reader)) {
        return false;
    }
    if (file->record.ended &&
        !gfsi_worker_checksums_find_unread(file->checksums, GFSI_UNIT_UNKNOWN, 0, &from, &to)) {
        gfsi_worker_written_record_checksum(file);
        (void)gfsi_worker_written_note(file, file->recorded, NULL);
    }
    return true;
}

/* ---- units ---------------------------------------------------------------------------------- */

static bool is_acceptable(const struct gfsi_worker_written_reader *reader,
                          struct gfsi_worker_unit entry)
{
    switch (entry.state) {
    case GFSI_UNIT_UNKNOWN: return true;
    case GFSI_UNIT_DOUBTED: return reader->takes_doubted;
    case GFSI_UNIT_HOLE:
    case GFSI_UNIT_KNOWN:
        return gfsi_worker_sum_of(reader->data, reader->len, reader->unit * UNIT) == entry.sum;
    default: return false;
    }
}

/* Puts a verified unit into the reader's buffer. */
static int load(struct gfsi_worker_written_reader *reader, uint64_t unit, struct gfs_err *err)
{
    struct gfsi_worker_checksums *table = reader->file->checksums;
    uint64_t end = 0;
    int rc = 0;

    if (reader->is_verified && reader->unit == unit) {
        return 0;
    }
    while (rc == 0 && gfsi_worker_checksums_get(table, unit).state == GFSI_UNIT_PENDING) {
        rc = check_budget(reader, err);
        rc = rc < 0 ? rc : learn_step(reader, unit, &end, err);
    }
    if (rc < 0) {
        return rc;
    }

    rc = fill(reader, unit, err);
    if (rc == GFS_ERANGE ||
        (rc == 0 && !is_acceptable(reader, gfsi_worker_checksums_get(table, unit)))) {
        struct gfsi_worker_written_file *owner = lock_owner(reader->file);
        const struct gfsi_worker_unit entry = gfsi_worker_checksums_get(table, unit);

        reader->window.valid = false;
        rc = fill(reader, unit, err);
        unlock_owner(owner);
        if (rc == 0 && !is_acceptable(reader, entry)) {
            rc = report_damage(reader, unit, entry.state != GFSI_UNIT_DOUBTED, err);
        }
    }

    /* A successor's overwrite changes the table, too. */
    rc = rc < 0 ? rc : gfsi_worker_written_bytes_fd(reader->file, err);
    reader->is_verified = rc >= 0;
    reader->bytes_read += reader->len;
    return rc < 0 ? rc : 0;
}

/* The verified bytes of a range within one unit. */
static int borrow_bytes(struct gfsi_worker_written_reader *reader, uint64_t offset, size_t len,
                        const char **out, struct gfs_err *err)
{
    const int rc = load(reader, offset / UNIT, err);

    if (rc < 0) {
        return rc;
    }
    if (offset % UNIT + len > reader->len) {
        return gfs_err_set(err, GFS_ERANGE, "file %" PRIu64 " was cut during the read",
                           reader->file->id);
    }
    *out = reader->data + offset % UNIT;
    return 0;
}

int gfsi_worker_written_reader_read(struct gfsi_worker_written_reader *reader, uint64_t offset,
                                    char *buffer, size_t len, struct gfs_err *err)
{
    for (size_t done = 0; done < len;) {
        const size_t n = (size_t)lesser(len - done, UNIT - (offset + done) % UNIT);
        const char *bytes = "";
        const int rc = borrow_bytes(reader, offset + done, n, &bytes, err);

        if (rc < 0) {
            return rc;
        }
        memcpy(buffer + done, bytes, n);
        done += n;
    }
    return 0;
}

int gfsi_worker_written_verify_step(struct gfsi_worker_written_reader *reader, uint64_t *inout_at,
                                    uint64_t to, struct gfs_err *err)
{
    struct gfsi_worker_checksums *table = reader->file->checksums;

    for (int i = 0; i < STEP_UNITS && *inout_at < to; i++) {
        const uint64_t unit = gfsi_worker_checksums_next(table, *inout_at / UNIT);
        uint64_t end = unit + 1;
        int rc = 0;

        if (unit >= gfsi_worker_units_of(to)) {
            end = gfsi_worker_units_of(to);
        } else if (gfsi_worker_checksums_get(table, unit).state == GFSI_UNIT_PENDING) {
            rc = learn_step(reader, unit, &end, err);
            /* A group that has settled was just verified. Of a failed one, the next step reports a unit. */
            end = gfsi_worker_checksums_get(table, unit).state <= GFSI_UNIT_KNOWN ? end : unit;
            i = STEP_UNITS;
        } else {
            rc = load(reader, unit, err);
        }
        if (rc < 0) {
            return rc;
        }
        *inout_at = end * UNIT > *inout_at ? lesser(end * UNIT, to) : *inout_at;
    }
    return 0;
}

/* ---- for requests --------------------------------------------------------------------------- */

static struct gfsi_worker_written_reader request_reader(struct gfsi_worker_written_file *file)
{
    return (struct gfsi_worker_written_reader){
        .file = file, .takes_doubted = true, .bytes_max = REQUEST_MAX};
}

int gfsi_worker_written_read(struct gfsi_worker_written_file *file, uint64_t offset, char *buffer,
                             size_t len, struct gfs_err *err)
{
    struct gfsi_worker_written_reader reader gfsi_worker_auto_reader = request_reader(file);

    return gfsi_worker_written_reader_read(&reader, offset, buffer, len, err);
}

int gfsi_worker_written_checksum(struct gfsi_worker_written_file *file, uint64_t offset, size_t len,
                                 uint32_t *out, struct gfs_err *err)
{
    struct gfsi_worker_written_reader reader gfsi_worker_auto_reader = request_reader(file);
    const uint64_t length = disk_length(file);
    uint32_t sum = 0;

    for (uint64_t at = offset; at < offset + len;) {
        const size_t n = (size_t)lesser(offset + len - at, UNIT - at % UNIT);
        const struct gfsi_worker_unit unit = gfsi_worker_checksums_get(file->checksums, at / UNIT);
        const bool is_whole = at % UNIT == 0 && (n == UNIT || at + n == length);
        const bool is_stored = is_whole && unit.state <= GFSI_UNIT_KNOWN;
        const char *bytes = "";
        const int rc = is_stored ? 0 : borrow_bytes(&reader, at, n, &bytes, err);

        if (rc < 0) {
            return rc;
        }
        sum ^= is_stored ? unit.sum : gfsi_worker_sum_of(bytes, n, at);
        at += n;
    }

    const int rc = gfsi_worker_written_bytes_fd(file, err); /* as in load() */

    if (rc >= 0) {
        *out = gfsi_worker_sum_to_crc(sum, offset, len);
    }
    return rc < 0 ? rc : 0;
}

int gfsi_worker_written_verify_base(struct gfsi_worker_written_file *base, struct gfs_err *err)
{
    struct gfsi_worker_written_reader reader gfsi_worker_auto_reader = request_reader(base);
    const uint64_t length = atomic_load(&base->length);
    const int fd = gfsi_worker_written_bytes_fd(base, err);
    int rc = fd < 0 ? fd : 0;

    pthread_mutex_lock(&base->io);

    const int64_t mtime_ns = gfsi_worker_written_mtime_ns(fd);
    uint64_t at =
        mtime_ns == base->mtime_ns && length > GFS_DATA_SMALL_FILE ? base->verified_to : 0;

    base->mtime_ns = mtime_ns;
    base->verified_to = at;
    pthread_mutex_unlock(&base->io);

    reader.is_sequential = true;
    while (rc == 0 && at < length) {
        rc = check_budget(&reader, err);
        rc = rc < 0 ? rc : gfsi_worker_written_verify_step(&reader, &at, length, err);
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&base->io);

    base->verified_to = at;
    return rc;
}

uint64_t gfsi_worker_written_scrub(struct gfsi_worker_object *object,
                                   struct gfsi_worker_scrub_cursor *cursor)
{
    struct gfsi_worker_written_file *file = (struct gfsi_worker_written_file *)object;
    struct gfsi_worker_written_reader reader gfsi_worker_auto_reader = {.file = file,
                                                                        .takes_doubted = true};
    const uint64_t length = atomic_load(&file->length);

    if (adopt_step(&reader)) {
        return reader.bytes_read;
    }
    /* A spilled file would have to be downloaded. */
    cursor->is_done = atomic_load(&file->failed) || file->spill != NULL ||
                      gfsi_worker_written_verify_step(&reader, &cursor->at, length, NULL) < 0 ||
                      cursor->at >= length;
    return reader.bytes_read;
}
