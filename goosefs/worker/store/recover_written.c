/* What a start finds of written files. Nobody else has their bytes, perhaps: so nothing is deleted that may
 * have some, and what is wrong with one file leaves the others alone. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/file.h>
#include <gfs/base/log.h>

#include "store/recover.h"
#include "store/written_priv.h"

#define DAMAGED ".damaged"

/* ---- one file ------------------------------------------------------------------------------- */

static bool is_named(const struct gfsi_worker_written_record *record, const char *name)
{
    char expected[64];

    snprintf(expected, sizeof(expected), "%" PRIx64 "-%" PRIx64, record->file_id, record->inode_id);
    return strcmp(name, expected) == 0;
}

/* The newer one of two records. One of another name is a successor's, whose rename did not happen. GFS_ENOENT: nothing was
 * ever written there. */
static int read_record(int fd, const char *name, uint8_t header[GFSI_WRITTEN_HEADER],
                       struct gfsi_worker_written_record *out)
{
    static const uint8_t zeros[GFSI_WRITTEN_PLACE];
    ssize_t n = gfs_pread_all(fd, header, GFSI_WRITTEN_HEADER, 0);
    struct gfsi_worker_written_record record;
    bool empty = true;
    int rc = GFS_ECORRUPT;

    if (n < 0) {
        return errno == ENOMEM ? GFS_ENOMEM : GFS_EIO;
    }
    memset(header + n, 0, GFSI_WRITTEN_HEADER - (size_t)n);
    for (unsigned i = 0; i < 2; i++) {
        const uint8_t *place = header + (size_t)i * GFSI_WRITTEN_PLACE;

        empty = empty && memcmp(place, zeros, sizeof(zeros)) == 0;
        if (gfsi_worker_written_decode(place, GFSI_WRITTEN_PLACE, &record) == 0 &&
            is_named(&record, name) && (rc < 0 || record.number > out->number)) {
            *out = record;
            rc = 0;
        }
    }
    return rc < 0 && empty ? GFS_ENOENT : rc;
}

/* Also beyond a lowered quota: eviction follows once the file is clean. */
static void charge(struct gfsi_worker_dir *dir, struct gfsi_worker_space_entry *entry,
                   const struct stat *st)
{
    const uint64_t bytes = gfsi_worker_space_round((uint64_t)st->st_blocks * 512);

    gfsi_worker_dir_evict(dir, bytes, GFSI_NEED_CACHE);
    dir->space.used += bytes;
    gfsi_worker_space_charge(&dir->space, entry, bytes);
}

/* A file without its log would read as zeros where it was spilled. A cut may have ended before its objects were released. */
static int load_spill_log(struct gfsi_worker_written_file *file)
{
    struct gfsi_worker_spill_log *log = NULL;
    struct gfs_err err = GFS_ERR_INIT;
    int rc =
        gfsi_worker_spill_log_open(file->object.dir->folder, file->record.spill_id, &log, &err);
    const int fd = rc == 0 ? gfsi_worker_written_fd(file, &err) : rc;

    file->spill = log;
    rc = fd < 0 ? fd : 0;
    if (rc == 0) {
        (void)gfsi_worker_written_cut_spilled(file, fd, NULL); /* else before the file grows */
        gfsi_worker_written_punch_spilled(file, fd);
    } else {
        gfs_warn("worker", "a written file has failed", "file=%" PRIx64 " error=%s", file->id,
                 GFS_Q(err.text));
        atomic_store(&file->failed, true);
    }
    return gfsi_worker_error_fails_start(rc) ? rc : 0;
}

static int enter(struct gfsi_worker_dir *dir, const struct gfsi_worker_written_record *record,
                 int fd, const struct stat *st)
{
    struct gfsi_worker_written_file *file = gfsi_worker_written_file_new(
        dir, record->file_id, record->inode_id, record->path, record->upload);
    int rc = file != NULL ? gfsi_worker_written_enter(file, NULL) : GFS_ENOMEM;

    if (rc < 0) {
        if (file != NULL) {
            gfsi_worker_object_free(&file->object);
        }
        return rc;
    }
    file->object.made = true;
    file->record = *record;
    file->record.path = file->path;
    file->record.upload = file->upload;
    file->found = true;
    file->rebooted_session = record->boot != file->all->boot ? record->session : 0;
    file->failed = record->failed;
    file->sealed = record->sealed;
    file->length =
        st->st_size > GFSI_WRITTEN_HEADER ? (uint64_t)st->st_size - GFSI_WRITTEN_HEADER : 0;
    charge(dir, &file->object.space, st);
    gfsi_worker_written_show(file);
    rc = gfsi_worker_written_load_checksums(file, fd);
    rc = rc == 0 && record->spill_id != 0 ? load_spill_log(file) : rc;
    if (record->ended && record->sealed && record->boot == file->all->boot) {
        gfsi_worker_written_serve(file, record->version_id); /* else the disk may have lost some */
    }
    return rc;
}

/* 1: the file has nothing that anybody was promised. */
static int load_file(struct gfsi_worker_dir *dir, int at, const char *name)
{
    uint8_t header[GFSI_WRITTEN_HEADER];
    struct gfsi_worker_written_record record = {.number = 0};
    int fd gfs_auto_fd = openat(at, name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    struct stat st;

    if (fd < 0 || fstat(fd, &st) < 0) {
        return gfs_err_from_errno(errno);
    }

    int rc = read_record(fd, name, header, &record);

    if (rc < 0) {
        return rc == GFS_ENOENT && st.st_size <= GFSI_WRITTEN_HEADER ? 1 : rc;
    }
    return enter(dir, &record, fd, &st);
}

/* ---- a directory ---------------------------------------------------------------------------- */

static bool is_damaged(const char *name)
{
    size_t len = strlen(name);

    return len > strlen(DAMAGED) && strcmp(name + len - strlen(DAMAGED), DAMAGED) == 0;
}

/* Out of the way of a copy with the same name, and there for whoever wants to look at it. */
static void set_aside(struct gfsi_worker_dir *dir, int at, const char *path, const char *name)
{
    char aside[NAME_MAX + 1];
    struct stat st;

    if (!is_damaged(name)) {
        snprintf(aside, sizeof(aside), "%.200s" DAMAGED, name);
        for (unsigned i = 2; faccessat(at, aside, F_OK, AT_SYMLINK_NOFOLLOW) == 0; i++) {
            snprintf(aside, sizeof(aside), "%.200s.%u" DAMAGED, name, i); /* an earlier one stays */
        }
        renameat(at, name, at, aside);
    } else {
        snprintf(aside, sizeof(aside), "%s", name);
    }
    gfs_warn("worker", "a written file is damaged and not used: its bytes may be on other workers",
             "path=%s/%s", GFS_Q(path), GFS_Q(aside));
    dir->has_damaged = true;
    if (fstatat(at, aside, &st, AT_SYMLINK_NOFOLLOW) == 0) {
        charge(dir, &dir->damaged, &st);
    }
}

bool gfsi_worker_written_was_set_aside(const struct gfsi_worker_written *written,
                                       const struct gfs_write_ticket *ticket)
{
    for (uint32_t i = 0; i < written->store->n_dirs; i++) {
        const struct gfsi_worker_dir *dir = &written->store->dirs[i];
        char path[GFSI_STORE_PATH];
        char aside[GFSI_STORE_PATH + sizeof(DAMAGED)];

        if (!dir->has_damaged) {
            continue;
        }
        gfsi_worker_written_path(dir, ticket->file_id, ticket->inode_id, path);
        snprintf(aside, sizeof(aside), "%s" DAMAGED, path);
        if (access(aside, F_OK) == 0 || errno != ENOENT) {
            return true;
        }
    }
    return false;
}

struct scan {
    struct gfsi_worker_dir *dir;
    char synced[GFSI_STORE_PATH]; /* the subdirectory of the last file */
};

static int visit_file(void *arg, int dir_fd, const char *dir_path, const char *name)
{
    struct scan *scan = arg;
    struct gfsi_worker_dir *dir = scan->dir;

    /* A killed process may have left a rename unsynced (written_inherit.c), which later records rely on. */
    if (strcmp(scan->synced, dir_path) != 0) {
        snprintf(scan->synced, sizeof(scan->synced), "%s", dir_path);
        if (fsync(dir_fd) < 0) {
            return gfs_err_from_errno(errno);
        }
    }

    const int rc = is_damaged(name) ? GFS_ECORRUPT : load_file(dir, dir_fd, name);

    if (gfsi_worker_error_fails_start(rc)) {
        return rc;
    }
    if (rc == 1) {
        unlinkat(dir_fd, name, 0);
    } else if (rc < 0) {
        set_aside(dir, dir_fd, dir_path, name);
    }
    return 0;
}

int gfsi_worker_recover_written(struct gfsi_worker_dir *dir, struct gfs_err *err)
{
    char path[GFSI_STORE_PATH];
    const char *const above[] = {path, dir->folder, dir->tier.path};
    struct scan scan = {.dir = dir};
    int rc = gfsi_worker_dir_scan(dir, "written", true, visit_file, &scan, err);

    /* The names of all directories above, once: a file that is synced then has to sync its own only. */
    snprintf(path, sizeof(path), "%s/written", dir->folder);
    for (size_t i = 0; i < sizeof(above) / sizeof(above[0]) && rc == 0; i++) {
        rc = gfs_sync_directory(above[i]) == 0 ? 0 : gfs_err_set_errno(err, errno, "%s", above[i]);
    }
    return rc;
}
