/* What a start finds of written files. Nobody else has their bytes, perhaps: so nothing is deleted that may
 * have some, and what is wrong with one file leaves the others alone. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/cond.h>
#include <gfs/base/file.h>
#include <gfs/base/hash.h>
#include <gfs/base/log.h>

#include "written_priv.h"

#define SUBDIRS 256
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
    ssize_t n = pread(fd, header, GFSI_WRITTEN_HEADER, 0);
    struct gfsi_worker_written_record record;
    bool empty = true;
    int rc = GFS_ECORRUPT;

    if (n < 0) {
        return GFS_EIO;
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

/* Takes as much of the quota as there is: it may have been lowered. */
static uint64_t charge(struct gfsi_worker_written *written, uint32_t number, const struct stat *st)
{
    struct gfsi_worker_dir *dir = &written->store->dirs[number];
    uint64_t bytes = gfsi_worker_space_round((uint64_t)st->st_blocks * 512);

    gfsi_worker_store_evict(written->store, dir, bytes);

    uint64_t left = dir->space.quota - dir->space.used;

    bytes = bytes < left ? bytes : left;
    gfsi_worker_space_reserve(&dir->space, bytes);
    written->bytes[number] += bytes;
    return bytes;
}

/* A file without its log would read as zeros where it was spilled. A cut may have ended before its objects were released. */
static void load_spill_log(struct gfsi_worker_written_file *file)
{
    struct gfsi_worker_spill_log *log = NULL;
    struct gfs_err err = GFS_ERR_INIT;
    int rc = gfsi_worker_spill_log_open(file->all->store->dirs[file->dir].folder,
                                        file->record.spill_id, &log, &err);
    const int fd = rc == 0 ? gfsi_worker_written_fd(file, &err) : rc;

    file->spill = log;
    if (fd < 0 || gfsi_worker_written_cut_spilled(file, fd, &err) < 0) {
        gfs_warn("worker", "a written file has failed", "file=%" PRIx64 " error=%s", file->id,
                 GFS_Q(err.text));
        atomic_store(&file->failed, true);
    }
}

static int enter(struct gfsi_worker_written *written, uint32_t dir,
                 const struct gfsi_worker_written_record *record, const struct stat *st)
{
    struct gfsi_worker_written_file *file =
        gfsi_worker_written_file_new(written, record->file_id, record->inode_id, record->path);
    char *upload = file != NULL ? strdup(record->upload) : NULL;

    if (upload == NULL) {
        gfsi_worker_written_file_free(file);
        return GFS_ENOMEM;
    }
    free(file->upload);
    file->upload = upload;
    file->record = *record;
    file->record.path = file->path;
    file->record.upload = upload;
    file->dir = dir;
    file->found = true;
    file->failed = record->failed;
    file->sealed = record->sealed;
    file->length =
        st->st_size > GFSI_WRITTEN_HEADER ? (uint64_t)st->st_size - GFSI_WRITTEN_HEADER : 0;
    file->crc = record->crc;
    file->crc_length =
        record->crc_length > 0 || file->length == 0 ? record->crc_length : UINT64_MAX;
    file->charged = charge(written, dir, st);
    gfsi_worker_written_show(file);
    gfsi_worker_written_enter(written, file);
    if (record->spill_id != 0) {
        load_spill_log(file);
    }
    if (record->ended && record->sealed && record->boot == written->boot) {
        gfsi_worker_written_serve(file, record->version_id); /* else the disk may have lost some */
    }
    return 0;
}

/* 1: the file has nothing that anybody was promised. */
static int load_file(struct gfsi_worker_written *written, uint32_t dir, int at, const char *name)
{
    uint8_t header[GFSI_WRITTEN_HEADER];
    struct gfsi_worker_written_record record = {.number = 0};
    int fd gfs_auto_fd = openat(at, name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    struct stat st;

    if (fd < 0 || fstat(fd, &st) < 0) {
        return GFS_EIO;
    }

    int rc = read_record(fd, name, header, &record);

    if (rc < 0) {
        return rc == GFS_ENOENT && st.st_size <= GFSI_WRITTEN_HEADER ? 1 : GFS_ECORRUPT;
    }
    if (gfsi_worker_written_lookup(written, record.file_id) != NULL) {
        return GFS_ECORRUPT;
    }
    return enter(written, dir, &record, &st);
}

/* ---- a directory ---------------------------------------------------------------------------- */

static bool is_damaged(const char *name)
{
    size_t len = strlen(name);

    return len > strlen(DAMAGED) && strcmp(name + len - strlen(DAMAGED), DAMAGED) == 0;
}

/* Out of the way of a copy with the same name, and there for whoever wants to look at it. */
static void set_aside(struct gfsi_worker_written *written, uint32_t dir, int at, const char *path,
                      const char *name)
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
    if (fstatat(at, aside, &st, AT_SYMLINK_NOFOLLOW) == 0) {
        charge(written, dir, &st);
    }
}

static int load_subdir(struct gfsi_worker_written *written, uint32_t number, const char *path)
{
    DIR *dir gfs_auto_dir = opendir(path);
    const struct dirent *entry = NULL;
    int rc = 0;

    if (dir == NULL) {
        gfs_warn("worker", "a directory of written files can't be read, its files are missing",
                 "path=%s errno=%d", GFS_Q(path), errno);
        return 0;
    }
    while (rc != GFS_ENOMEM && (entry = readdir(dir)) != NULL) {
        if (entry->d_name[0] == '.') {
            continue;
        }
        rc = is_damaged(entry->d_name) ? GFS_ECORRUPT
                                       : load_file(written, number, dirfd(dir), entry->d_name);
        if (rc == 1) {
            unlinkat(dirfd(dir), entry->d_name, 0);
        } else if (rc < 0 && rc != GFS_ENOMEM) {
            set_aside(written, number, dirfd(dir), path, entry->d_name);
        }
    }
    return rc == GFS_ENOMEM ? rc : 0;
}

static int sync_dir(const char *path, struct gfs_err *err)
{
    int fd gfs_auto_fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    return fd >= 0 && fsync(fd) == 0 ? 0 : gfs_err_set_errno(err, errno, "%s", path);
}

static int load_dir(struct gfsi_worker_written *written, uint32_t number, struct gfs_err *err)
{
    const struct gfsi_worker_dir *dir = &written->store->dirs[number];
    char path[GFSI_STORE_PATH];
    struct statfs fs;
    int rc = 0;

    written->in_memory[number] =
        statfs(dir->folder, &fs) == 0 && (fs.f_type == TMPFS_MAGIC || fs.f_type == RAMFS_MAGIC);
    for (unsigned i = 0; i < SUBDIRS && rc == 0; i++) {
        snprintf(path, sizeof(path), "%s/written/%02x", dir->folder, i);
        rc = gfs_mkdirs(path, 0700, err);
        rc = rc == 0 ? load_subdir(written, number, path) : rc;
    }

    /* The names of all directories above, once: a file that is synced then has to sync its own only. */
    snprintf(path, sizeof(path), "%s/written", dir->folder);
    rc = rc == 0 ? sync_dir(path, err) : rc;
    rc = rc == 0 ? sync_dir(dir->folder, err) : rc;
    return rc == 0 ? sync_dir(dir->tier.path, err) : rc;
}

/* ---- all ------------------------------------------------------------------------------------ */

static void for_each(struct gfsi_worker_written *written,
                     void (*call)(struct gfsi_worker_written_file *file))
{
    for (size_t i = 0; i < GFSI_WRITTEN_BUCKETS; i++) {
        struct gfsi_worker_written_file *file = NULL;

        LIST_FOREACH(file, &written->buckets[i], in_bucket)
        {
            call(file);
        }
    }
}

int gfsi_worker_written_open(struct gfsi_worker_store *store, struct gfsi_worker_written **out,
                             struct gfs_err *err)
{
    struct gfsi_worker_written *written = calloc(1, sizeof(*written));
    int rc = 0;

    if (written == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    written->store = store;
    written->boot = gfs_hash_text(GFS_HASH_INIT, store->boot_id);
    pthread_mutex_init(&written->mutex, NULL);
    gfs_cond_init(&written->pushes_come);
    gfsi_worker_spiller_init(&written->spiller, store->config.metrics);
    TAILQ_INIT(&written->idle);
    STAILQ_INIT(&written->dead);
    for (size_t i = 0; i < GFS_WORKER_DIRS_MAX; i++) {
        TAILQ_INIT(&written->unread[i]);
    }
    for (uint32_t i = 0; i < store->n_dirs && rc == 0; i++) {
        rc = load_dir(written, i, err);
    }
    if (rc < 0) {
        gfsi_worker_written_close(written);
        return rc == GFS_ENOMEM ? gfs_err_set(err, rc, "out of memory") : rc;
    }
    for_each(written, gfsi_worker_written_borrow_again);
    if (written->n_files > 0) {
        gfs_info("worker", "written files found", "files=%zu", written->n_files);
    }
    *out = written;
    return 0;
}

struct gfsi_worker_written *gfsi_worker_written_close(struct gfsi_worker_written *written)
{
    if (written == NULL) {
        return NULL;
    }
    gfsi_worker_spiller_stop(&written->spiller);
    gfsi_worker_written_push_stop(written);
    for_each(written, gfsi_worker_written_disown);
    gfsi_worker_written_reap(written);
    for (size_t i = 0; i < GFSI_WRITTEN_BUCKETS; i++) {
        struct gfsi_worker_written_file *file = NULL;

        while ((file = LIST_FIRST(&written->buckets[i])) != NULL) {
            LIST_REMOVE(file, in_bucket);
            if (file->fd >= 0) {
                close(file->fd);
            }
            gfsi_worker_written_file_free(file);
        }
    }
    gfsi_worker_spiller_fini(&written->spiller);
    pthread_cond_destroy(&written->pushes_come);
    pthread_mutex_destroy(&written->mutex);
    free(written);
    return NULL;
}
