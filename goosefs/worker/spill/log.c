#include "spill/log.h"

#include <dirent.h>
#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/crc32c.h>
#include <gfs/base/file.h>
#include <gfs/base/log.h>
#include <gfs/ufs/spill.h>

#define RESERVE   (256 << 10) /* bytes behind the last entry: for an hour of failed attempts */
#define MAGIC     UINT32_C(0x31535747) /* "GWS1" */
#define DISCARDED ".discarded"
#define NO_OBJECT ((struct gfsi_worker_spill_object){.number = 0})

#define HEADER_ENTRIES 2

enum state { BEGUN = 1, STORED = 2, VOID = 3 };

/* Little-endian. No entry crosses a sector, so none is torn.
 *
 *   entry 0       MAGIC, the mount's id, the size of a segment
 *   entry 1       MAGIC, the CRC-32C of the origin's URI, the number of objects in the snapshot
 *   entry N + 1   object N: its state, its segment, and its CRC-32C while it is stored */
struct entry {
    uint32_t fields[3];
    uint32_t check; /* CRC-32C of the fields */
};

struct gfsi_worker_spill_log {
    char *folder;
    pthread_mutex_t mutex; /* all below */
    unsigned refs;
    struct gfsi_worker_spill_info info;
    struct gfsi_worker_spill_object *object_of; /* by segment */
    uint32_t n_segments;
};

/* ---- in memory ------------------------------------------------------------------------------ */

static struct gfsi_worker_spill_log *log_new(const char *folder, uint64_t id)
{
    struct gfsi_worker_spill_log *log = calloc(1, sizeof(*log));

    if (log == NULL || asprintf(&log->folder, "%s/spills", folder) < 0) {
        free(log);
        return NULL;
    }
    pthread_mutex_init(&log->mutex, NULL);
    log->refs = 1;
    log->info.id = id;
    return log;
}

void gfsi_worker_spill_log_free(struct gfsi_worker_spill_log *log)
{
    if (log != NULL) {
        pthread_mutex_destroy(&log->mutex);
        free(log->object_of);
        free(log->folder);
        free(log);
    }
}

struct gfsi_worker_spill_log *gfsi_worker_spill_log_ref(struct gfsi_worker_spill_log *log)
{
    if (log != NULL) {
        pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&log->mutex);

        log->refs++;
    }
    return log;
}

bool gfsi_worker_spill_log_unref(struct gfsi_worker_spill_log *log)
{
    if (log == NULL) {
        return false;
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&log->mutex);

    return --log->refs == 0;
}

struct gfsi_worker_spill_info gfsi_worker_spill_log_info(struct gfsi_worker_spill_log *log)
{
    if (log == NULL) {
        return (struct gfsi_worker_spill_info){.id = 0};
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&log->mutex);

    return log->info;
}

struct gfsi_worker_spill_object gfsi_worker_spill_log_find(struct gfsi_worker_spill_log *log,
                                                           uint64_t segment)
{
    if (log == NULL) {
        return NO_OBJECT;
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&log->mutex);

    return segment < log->n_segments ? log->object_of[segment] : NO_OBJECT;
}

uint32_t gfsi_worker_spill_log_next(struct gfsi_worker_spill_log *log, uint64_t segment)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&log->mutex);

    while (segment < log->n_segments && log->object_of[segment].number == 0) {
        segment++;
    }
    return segment < log->n_segments ? (uint32_t)segment : GFSI_SPILL_SEGMENTS_MAX;
}

void gfsi_worker_spill_log_object_path(const struct gfsi_worker_spill_log *log, uint32_t object,
                                       char out[GFSI_SPILL_PATH_MAX])
{
    snprintf(out, GFSI_SPILL_PATH_MAX, GFS_UFS_SPILL_DIR "/%016" PRIx64 "-%" PRIu32, log->info.id,
             object <= log->info.in_snapshot ? 0 : object);
}

/* Makes room for the segment in `object_of`. */
static int grow(struct gfsi_worker_spill_log *log, uint32_t segment, struct gfs_err *err)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&log->mutex);
    const uint32_t n = (segment / 1024 + 1) * 1024;

    if (n <= log->n_segments) {
        return 0;
    }

    struct gfsi_worker_spill_object *grown = realloc(log->object_of, n * sizeof(*grown));

    if (grown == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    memset(grown + log->n_segments, 0, (n - log->n_segments) * sizeof(*grown));
    log->object_of = grown;
    log->n_segments = n;
    return 0;
}

static void set_object(struct gfsi_worker_spill_log *log, uint32_t segment,
                       struct gfsi_worker_spill_object object)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&log->mutex);

    log->info.stored +=
        (object.number != 0 ? 1 : 0) - (log->object_of[segment].number != 0 ? 1 : 0);
    log->info.changes++;
    log->object_of[segment] = object;
}

/* ---- on the disk ---------------------------------------------------------------------------- */

static void path_of(const struct gfsi_worker_spill_log *log, bool discarded, char out[PATH_MAX])
{
    snprintf(out, PATH_MAX, "%s/%016" PRIx64 "%s", log->folder, log->info.id,
             discarded ? DISCARDED : "");
}

static int failed(const struct gfsi_worker_spill_log *log, struct gfs_err *err)
{
    return gfs_err_set_errno(err, errno, "%s/%016" PRIx64, log->folder, log->info.id);
}

static int open_log(const struct gfsi_worker_spill_log *log, bool discarded)
{
    char path[PATH_MAX];

    path_of(log, discarded, path);
    return open(path, O_RDWR | O_CLOEXEC | O_NOFOLLOW);
}

static int create_log(const struct gfsi_worker_spill_log *log)
{
    char path[PATH_MAX];

    path_of(log, false, path);
    return open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
}

static bool put_entry(int fd, uint32_t number, uint32_t first, uint32_t second, uint32_t third)
{
    struct entry entry = {.fields = {htole32(first), htole32(second), htole32(third)}};

    entry.check = htole32(gfs_crc32c(0, entry.fields, sizeof(entry.fields)));
    errno = ENOSPC; /* of a short write */
    return pwrite(fd, &entry, sizeof(entry), (off_t)(number * sizeof(entry))) == sizeof(entry);
}

static bool put_object(int fd, uint32_t object, enum state state, uint32_t segment, uint32_t crc)
{
    return put_entry(fd, HEADER_ENTRIES + object - 1, state, segment, crc);
}

int gfsi_worker_spill_log_create(const char *folder, uint32_t mount_id, uint32_t uri_crc,
                                 uint64_t segment_size, struct gfsi_worker_spill_log **out,
                                 struct gfs_err *err)
{
    uint64_t id = 0;

    if (getrandom(&id, sizeof(id), 0) != (ssize_t)sizeof(id)) {
        return gfs_err_set_errno(err, errno, "getrandom");
    }

    struct gfsi_worker_spill_log *log = log_new(folder, id | 1);
    int rc = log != NULL ? gfs_mkdirs(log->folder, 0700, err)
                         : gfs_err_set(err, GFS_ENOMEM, "out of memory");
    int fd gfs_auto_fd = rc == 0 ? create_log(log) : -1;

    if (rc == 0 && (fd < 0 || !put_entry(fd, 0, MAGIC, mount_id, (uint32_t)segment_size) ||
                    !put_entry(fd, 1, MAGIC, uri_crc, 0) || fdatasync(fd) < 0 ||
                    gfs_sync_directory(log->folder) < 0 || gfs_sync_directory(folder) < 0)) {
        rc = failed(log, err);
        gfsi_worker_spill_log_remove(log);
    }
    if (rc < 0) {
        gfsi_worker_spill_log_free(log);
        return rc;
    }
    log->info.mount_id = mount_id;
    log->info.uri_crc = uri_crc;
    log->info.segment_size = segment_size;
    *out = log;
    return 0;
}

/* An entry of zeros was begun and never synced. */
static int take_entry(struct gfsi_worker_spill_log *log, uint32_t number, const struct entry *entry,
                      struct gfs_err *err)
{
    static const struct entry zeros;
    const uint32_t first = le32toh(entry->fields[0]);
    const uint32_t second = le32toh(entry->fields[1]);
    const uint32_t third = le32toh(entry->fields[2]);
    const bool intact =
        le32toh(entry->check) == gfs_crc32c(0, entry->fields, sizeof(entry->fields));

    if (number == 0 && intact && first == MAGIC && third > 0) {
        log->info.mount_id = second;
        log->info.segment_size = third;
        return 0;
    }
    if (number == 1 && intact && first == MAGIC && second != 0 && third < GFSI_SPILL_SEGMENTS_MAX) {
        log->info.uri_crc = second;
        log->info.in_snapshot = third;
        return 0;
    }
    log->info.objects++;
    if (number >= HEADER_ENTRIES && memcmp(entry, &zeros, sizeof(zeros)) == 0) {
        return 0;
    }
    if (number < HEADER_ENTRIES || !intact || first < BEGUN || first > VOID ||
        second >= GFSI_SPILL_SEGMENTS_MAX) {
        return gfs_err_set(err, GFS_ECORRUPT, "entry %" PRIu32 " of %s/%016" PRIx64 " is damaged",
                           number, log->folder, log->info.id);
    }

    const int rc = grow(log, second, err);

    if (rc == 0 && first == STORED) {
        set_object(log, second,
                   (struct gfsi_worker_spill_object){.number = log->info.objects, .crc = third});
    }
    return rc;
}

static int load(const char *folder, uint64_t id, bool discarded, struct gfsi_worker_spill_log **out,
                struct gfs_err *err)
{
    struct gfsi_worker_spill_log *log = log_new(folder, id);

    if (log == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }

    int fd gfs_auto_fd = open_log(log, discarded);
    /* A killed process may have left an entry unsynced, and a power failure must not undo what this one acts on. */
    int rc = fd >= 0 && fdatasync(fd) == 0 ? 0 : failed(log, err);

    /* After a failed sync, the page cache has entries that the disk will never get. */
    (void)posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
    for (uint32_t number = 0; rc == 0; number++) {
        struct entry entry = {.check = 0};
        const ssize_t n = read(fd, &entry, sizeof(entry));

        if (n == 0 && number >= HEADER_ENTRIES) {
            break;
        }
        rc = n < 0 ? failed(log, err) : take_entry(log, number, &entry, err);
    }
    if (rc < 0) {
        gfsi_worker_spill_log_free(log);
        return rc;
    }
    if (log->info.objects < log->info.in_snapshot) { /* they get entries when they are stored */
        log->info.objects = log->info.in_snapshot;
    }
    log->info.discarded = discarded;
    *out = log;
    return 0;
}

int gfsi_worker_spill_log_open(const char *folder, uint64_t id, struct gfsi_worker_spill_log **out,
                               struct gfs_err *err)
{
    return load(folder, id, false, out, err);
}

void gfsi_worker_spill_log_find_discarded(
    const char *folder, void (*each)(void *arg, struct gfsi_worker_spill_log *log), void *arg)
{
    char path[PATH_MAX];

    snprintf(path, sizeof(path), "%s/spills", folder);

    DIR *dir gfs_auto_dir = opendir(path);
    const struct dirent *name = NULL;

    while (dir != NULL && (name = readdir(dir)) != NULL) {
        struct gfsi_worker_spill_log *log = NULL;
        struct gfs_err err = GFS_ERR_INIT;
        char *end = NULL;
        const uint64_t id = strtoull(name->d_name, &end, 16);

        if (strcmp(end, DISCARDED) != 0) {
            continue;
        }
        if (load(folder, id, true, &log, &err) == 0) {
            each(arg, log);
        } else {
            gfs_warn("worker", "temporary objects stay at the origin", "error=%s", GFS_Q(err.text));
        }
    }
}

int gfsi_worker_spill_log_add(struct gfsi_worker_spill_log *log, uint32_t segment,
                              uint32_t *out_object, struct gfs_err *err)
{
    const uint32_t object = gfsi_worker_spill_log_info(log).objects + 1;
    const int rc = grow(log, segment, err);
    int fd gfs_auto_fd = rc == 0 ? open_log(log, false) : -1;

    /* The disk may be full when the log needs its next block, and only a spill would free one. */
    if (fd >= 0) {
        (void)fallocate(fd, FALLOC_FL_KEEP_SIZE, (off_t)(object * sizeof(struct entry)), RESERVE);
    }
    if (rc < 0 || fd < 0 || !put_object(fd, object, BEGUN, segment, 0) || fdatasync(fd) < 0) {
        return rc < 0 ? rc : failed(log, err);
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&log->mutex);

    log->info.objects = object;
    *out_object = object;
    return 0;
}

int gfsi_worker_spill_log_add_snapshot(struct gfsi_worker_spill_log *log, uint32_t count,
                                       struct gfs_err *err)
{
    int fd gfs_auto_fd = open_log(log, false);

    log->info.in_snapshot = count;
    log->info.objects = count;
    return fd >= 0 && put_entry(fd, 1, MAGIC, log->info.uri_crc, count) && fdatasync(fd) == 0
               ? 0
               : failed(log, err);
}

int gfsi_worker_spill_log_store_snapshot(struct gfsi_worker_spill_log *log, uint32_t first,
                                         uint32_t crc, struct gfs_err *err)
{
    const uint32_t count = log->info.in_snapshot;
    const int rc = grow(log, first + count - 1, err);
    int fd gfs_auto_fd = rc == 0 ? open_log(log, false) : -1;
    bool ok = fd >= 0;

    for (uint32_t i = 0; ok && i < count; i++) {
        set_object(log, first + i, (struct gfsi_worker_spill_object){.number = i + 1, .crc = crc});
        ok = put_object(fd, i + 1, STORED, first + i, crc);
    }
    return rc < 0 || (ok && fdatasync(fd) == 0) ? rc : failed(log, err);
}

int gfsi_worker_spill_log_store(struct gfsi_worker_spill_log *log, uint32_t segment,
                                struct gfsi_worker_spill_object object, struct gfs_err *err)
{
    int fd gfs_auto_fd = open_log(log, false);

    if (fd < 0) {
        return failed(log, err);
    }

    /* Also if the disk fails: it may have the entry, so the segment has to be released before it changes. */
    set_object(log, segment, object);
    return put_object(fd, object.number, STORED, segment, object.crc) && fdatasync(fd) == 0
               ? 0
               : failed(log, err);
}

int gfsi_worker_spill_log_release(struct gfsi_worker_spill_log *log, uint64_t from, uint64_t to,
                                  struct gfs_err *err)
{
    const uint64_t end = to < GFSI_SPILL_SEGMENTS_MAX ? to : GFSI_SPILL_SEGMENTS_MAX;
    const uint32_t first = gfsi_worker_spill_log_next(log, from);

    if (first >= end) {
        return 0;
    }

    int fd gfs_auto_fd = open_log(log, false);
    bool ok = fd >= 0;

    for (uint32_t i = first; ok && i < end; i = gfsi_worker_spill_log_next(log, i + 1)) {
        ok = put_object(fd, gfsi_worker_spill_log_find(log, i).number, VOID, i, 0);
    }
    if (!ok || fdatasync(fd) < 0) {
        return failed(log, err);
    }
    for (uint32_t i = first; i < end; i = gfsi_worker_spill_log_next(log, i + 1)) {
        set_object(log, i, NO_OBJECT);
    }
    return 0;
}

void gfsi_worker_spill_log_discard(struct gfsi_worker_spill_log *log)
{
    char from[PATH_MAX];
    char to[PATH_MAX];

    path_of(log, false, from);
    path_of(log, true, to);
    (void)rename(from, to); /* else only this process deletes the objects */

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&log->mutex);

    log->info.discarded = true;
}

void gfsi_worker_spill_log_remove(const struct gfsi_worker_spill_log *log)
{
    char path[PATH_MAX];

    path_of(log, true, path);
    if (unlink(path) < 0) {
        path_of(log, false, path);
        unlink(path);
    }
}
