/* Keeps the checksum table of a written file in step with its bytes, and with its record. All functions run under `io`. */
#include <endian.h>
#include <errno.h>
#include <inttypes.h>
#include <sys/xattr.h>

#include <gfs/base/file.h>

#include "store/written_priv.h"

#define UNIT      GFSI_CHECKSUM_UNIT
#define CHUNK     (32U << 10) /* on the stack */
#define ATTRIBUTE "user.goosefs.checksums"

/* The sums of the groups of a file that has several, little-endian. They only shorten the first read after a start, so they are
 * not synced, and count only if they add up to the record's checksum. */
struct attribute {
    uint64_t length;
    uint32_t sums[GFSI_CHECKSUM_GROUPS_MAX];
};

static uint64_t lesser(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* ---- changes -------------------------------------------------------------------------------- */

/* Toggles the present bytes of [from, to) in a unit's sum. */
static int toggle_stored(struct gfsi_worker_written_file *file, uint64_t from, uint64_t to,
                         struct gfsi_worker_unit *unit, struct gfs_err *err)
{
    char buffer[CHUNK];
    int rc = 0;

    if (unit->state == GFSI_UNIT_HOLE || unit->state == GFSI_UNIT_UNKNOWN) {
        return 0;
    }
    for (uint64_t at = from; at < to && rc == 0; at += CHUNK) {
        const size_t len = (size_t)lesser(to - at, CHUNK);

        rc = gfsi_worker_written_read_raw(file, at, buffer, len, err);
        unit->sum ^= rc == 0 ? gfsi_worker_sum_of(buffer, len, at) : 0;
    }
    return rc;
}

/* Within one unit. */
static int put_in_unit(struct gfsi_worker_written_file *file, int fd, uint64_t offset,
                       const char *data, size_t len, size_t *out_done, struct gfs_err *err)
{
    const uint64_t length = atomic_load(&file->length);
    const uint64_t old_end = lesser(offset + len, length);
    const bool replaces = offset % UNIT == 0 && offset + len >= lesser(offset + UNIT, length);
    struct gfsi_worker_unit unit = gfsi_worker_checksums_get(file->checksums, offset / UNIT);
    int rc = replaces ? 0 : toggle_stored(file, offset, old_end, &unit, err);

    if (rc < 0 || !gfsi_worker_checksums_reserve(file->checksums)) {
        return rc < 0 ? rc : gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }

    const size_t done =
        gfsi_worker_written_put_bytes(file, fd, data, len, GFSI_WRITTEN_HEADER + offset);

    rc = done == len ? 0 : gfs_err_set_errno(err, errno, "file %" PRIu64, file->id);
    if (done == 0) {
        return rc;
    }
    unit.sum = (replaces ? 0 : unit.sum) ^ gfsi_worker_sum_of(data, done, offset);
    /* A short write leaves old bytes. If they can't be read, the unit fails its checksum. */
    (void)toggle_stored(file, offset + done, old_end, &unit, NULL);
    if (unit.state == GFSI_UNIT_HOLE || (replaces && offset + done >= old_end)) {
        unit.state = GFSI_UNIT_KNOWN;
    }
    gfsi_worker_checksums_set(file->checksums, offset / UNIT, unit);
    *out_done += done;
    return rc;
}

int gfsi_worker_written_put_summed(struct gfsi_worker_written_file *file, int fd, uint64_t offset,
                                   const char *data, size_t len, size_t *out_done,
                                   struct gfs_err *err)
{
    int rc = 0;

    for (*out_done = 0; *out_done < len && rc == 0;) {
        const uint64_t at = offset + *out_done;

        rc = put_in_unit(file, fd, at, data + *out_done,
                         (size_t)lesser(len - *out_done, UNIT - at % UNIT), out_done, err);
    }
    return rc;
}

int gfsi_worker_written_plan_cut(struct gfsi_worker_written_file *file, uint64_t length,
                                 struct gfsi_worker_unit *out_last, struct gfs_err *err)
{
    const uint64_t end = lesser(gfsi_worker_units_of(length) * UNIT, atomic_load(&file->length));
    const int rc = length > 0 ? gfsi_worker_written_settle_checksums(file, err) : 0;

    if (rc < 0 || !gfsi_worker_checksums_reserve(file->checksums)) {
        return rc < 0 ? rc : gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    *out_last = gfsi_worker_checksums_get(file->checksums, length / UNIT);
    /* A cut works also if the bytes that go are unreadable, or are at an origin that is away. */
    if (toggle_stored(file, length, end, out_last, NULL) < 0) {
        out_last->state = GFSI_UNIT_UNKNOWN;
    }
    return 0;
}

void gfsi_worker_written_cut_checksums(struct gfsi_worker_written_file *file, uint64_t length,
                                       struct gfsi_worker_unit last)
{
    gfsi_worker_checksums_cut(file->checksums, gfsi_worker_units_of(length));
    if (length % UNIT != 0) {
        gfsi_worker_checksums_set(file->checksums, length / UNIT, last);
    }
}

/* ---- the record ----------------------------------------------------------------------------- */

static size_t attribute_size(size_t groups)
{
    return offsetof(struct attribute, sums) + groups * sizeof(uint32_t);
}

static void store_groups(struct gfsi_worker_written_file *file, int fd, uint64_t length)
{
    const size_t n = gfsi_worker_checksums_count_groups(length);
    struct attribute attribute;

    if (n < 2) {
        return;
    }
    attribute.length = htole64(length);
    gfsi_worker_checksums_groups(file->checksums, length, attribute.sums);
    for (size_t i = 0; i < n; i++) {
        attribute.sums[i] = htole32(attribute.sums[i]);
    }
    (void)fsetxattr(fd, ATTRIBUTE, &attribute, attribute_size(n), 0);
}

void gfsi_worker_written_record_checksum(struct gfsi_worker_written_file *file)
{
    const uint64_t length = atomic_load(&file->length);
    const struct gfsi_worker_total total = gfsi_worker_checksums_total(file->checksums);

    if (!total.has_sum) {
        return;
    }
    file->record.crc = gfsi_worker_sum_to_crc(total.sum, 0, length);
    file->record.crc_length = length;
    file->record.shape = file->shape;
    file->record.mismatch = total.is_doubted             ? GFSI_MISMATCH_DOUBTS
                            : file->named || file->found ? GFSI_MISMATCH_BY_BOOT
                                                         : GFSI_MISMATCH_FAILS;

    const int fd =
        total.is_checked && length > GFS_DATA_SMALL_FILE ? gfsi_worker_written_fd(file, NULL) : -1;

    if (fd >= 0) {
        store_groups(file, fd, length);
        file->mtime_ns = gfsi_worker_written_mtime_ns(fd);
        file->verified_to = length;
    }
}

/* Returns the number of groups. */
static size_t load_groups(int fd, uint64_t length, uint32_t sum, struct attribute *out)
{
    const size_t n = gfsi_worker_checksums_count_groups(length);
    uint32_t total = 0;

    if (n > 1 && fgetxattr(fd, ATTRIBUTE, out, sizeof(*out)) == (ssize_t)attribute_size(n) &&
        le64toh(out->length) == length) {
        for (size_t i = 0; i < n; i++) {
            out->sums[i] = le32toh(out->sums[i]);
            total ^= out->sums[i];
        }
        if (total == sum) {
            return n;
        }
    }
    out->sums[0] = sum;
    return 1;
}

int gfsi_worker_written_load_checksums(struct gfsi_worker_written_file *file, int fd)
{
    const struct gfsi_worker_written_record *r = &file->record;
    const uint64_t length = atomic_load(&file->length);
    struct attribute attribute;

    /* A database or an image goes on with what a power failure has left of its unsynced changes, as on a local disk. */
    if (r->shape != GFSI_SHAPE_APPENDED && r->mismatch == GFSI_MISMATCH_BY_BOOT && file->in_doubt) {
        file->record.crc_length = 0;
        gfsi_worker_written_show(file);
    }
    file->shape = length == 0               ? GFSI_SHAPE_APPENDED
                  : r->crc_length == length ? r->shape
                                            : GFSI_SHAPE_SPARSE;
    if (length == 0 || r->crc_length != length) {
        return gfsi_worker_checksums_set_unknown(file->checksums, length) ? 0 : GFS_ENOMEM;
    }

    const size_t n =
        load_groups(fd, length, gfsi_worker_sum_from_crc(r->crc, 0, length), &attribute);
    const bool doubts = r->mismatch == GFSI_MISMATCH_DOUBTS ||
                        (r->mismatch == GFSI_MISMATCH_BY_BOOT && file->in_doubt);

    return gfsi_worker_checksums_set_pending(file->checksums, length, attribute.sums, n,
                                             doubts ? GFSI_UNIT_DOUBTED : GFSI_UNIT_DAMAGED)
               ? 0
               : GFS_ENOMEM;
}
