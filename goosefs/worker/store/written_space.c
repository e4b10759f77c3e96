/* Room for written files: in the quotas of the cache, whose extents go for it. */
#include <errno.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>

#include "store/written_priv.h"

#define INODES_MIN 16                 /* free ones, below which a disk is full */
#define RELEASE_NS (5 * GFS_NS_PER_S) /* from the end of an upload until its file may be evicted */
#define BEGIN_NS                                                                                   \
    (15 * GFS_NS_PER_S) /* from a close until the upload has begun, also after an election */

bool gfsi_worker_written_uploads_free_room(struct gfsi_worker_written *written)
{
    const int64_t uploaded_ns = atomic_load(&written->uploaded_ns);
    const int64_t closed_ns = atomic_load(&written->closed_ns);

    return atomic_load(&written->uploading) > 0 ||
           (closed_ns != 0 && gfs_clock_mono() - closed_ns < BEGIN_NS) ||
           (uploaded_ns != 0 && gfs_clock_mono() - uploaded_ns < RELEASE_NS);
}

/* Whether the disk's file has all of [from, to), so that writing there needs no room. */
static bool is_there(int fd, uint64_t from, uint64_t to)
{
    off_t hole = fd >= 0 ? lseek(fd, (off_t)from, SEEK_HOLE) : -1;

    return hole >= 0 && (uint64_t)hole >= to;
}

/* With the store's lock. All other room returns when its readers are done. */
static uint64_t staying(const struct gfsi_worker_space *space)
{
    return space->bytes[GFSI_PRIORITY_DIRTY] + space->bytes[GFSI_PRIORITY_SPARED];
}

int gfsi_worker_written_reserve(struct gfsi_worker_written_file *file, int fd, uint64_t from,
                                uint64_t to, struct gfs_err *err)
{
    struct gfsi_worker_dir *dir = file->object.dir;
    const uint64_t wanted = gfsi_worker_space_round(to) - from / GFSI_SPACE_UNIT * GFSI_SPACE_UNIT;

    gfsi_worker_dir_evict(dir, wanted, GFSI_NEED_WRITE);
    pthread_mutex_lock(&dir->store->mutex);

    const bool ok = gfsi_worker_space_reserve(&dir->space, wanted);
    const bool pinned = dir->space.bytes[GFSI_PRIORITY_SPARED] > 0;
    const bool is_read = staying(&dir->space) + wanted <= dir->space.quota;

    gfsi_worker_space_charge(&dir->space, &file->object.space, ok ? wanted : 0);
    gfsi_worker_dir_show_usage(dir);
    pthread_mutex_unlock(&dir->store->mutex);
    if (ok || is_there(fd, from, to)) {
        return 0;
    }
    if (is_read) {
        return gfs_err_set(err, GFS_EBUSY,
                           "the quota of tier %s is full of files that are being read",
                           dir->tier.alias);
    }
    return gfs_err_set(err,
                       gfsi_worker_written_uploads_free_room(file->all) ? GFS_EBUSY : GFS_ENOSPC,
                       "the quota of tier %s is full of written%s files", dir->tier.alias,
                       pinned ? " and pinned" : "");
}

void gfsi_worker_written_trim(struct gfsi_worker_written_file *file, int fd)
{
    struct gfsi_worker_object *object = &file->object;
    struct stat st = {.st_blocks = 0};

    if (fd >= 0 && fstat(fd, &st) < 0) {
        return;
    }

    const uint64_t needed = gfsi_worker_space_round((uint64_t)st.st_blocks * 512);
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&object->store->mutex);

    if (needed < object->space.bytes) { /* a file system may take more, ahead of time */
        gfsi_worker_space_uncharge(&object->dir->space, &object->space,
                                   object->space.bytes - needed);
    }
    gfsi_worker_dir_show_usage(object->dir);
}

void gfsi_worker_written_make_room(struct gfsi_worker_written_file *file, uint64_t bytes)
{
    struct gfsi_worker_dir *dir = file->object.dir;

    pthread_mutex_lock(&dir->store->mutex);

    const uint64_t used = gfsi_worker_space_needed(&dir->space);
    const uint64_t below = used < dir->space.high ? dir->space.high - used : 0;

    pthread_mutex_unlock(&dir->store->mutex);
    gfsi_worker_dir_evict(dir, below + bytes + 1, GFSI_NEED_CACHE); /* as if the quota ended here */
}

size_t gfsi_worker_written_put_bytes(struct gfsi_worker_written_file *file, int fd,
                                     const char *data, size_t len, uint64_t at)
{
    size_t done = gfsi_worker_dir_write(file->object.dir, fd, data, len, at);

    if (done < len && gfs_err_from_errno(errno) == GFS_ENOSPC) {
        gfsi_worker_written_make_room(file, len);
        done += gfsi_worker_dir_write(file->object.dir, fd, data + done, len - done, at + done);
    }
    return done;
}

/* What the disk of a directory can take once the cache is evicted. UINT64_MAX: not known. */
static uint64_t disk_room(const struct gfsi_worker_dir *dir)
{
    struct statvfs st;

    if (statvfs(dir->folder, &st) != 0) {
        return UINT64_MAX;
    }
    if (st.f_files > 0 && st.f_favail < INODES_MIN) {
        return 0;
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&dir->store->mutex);
    const uint64_t stays = staying(&dir->space);

    return (uint64_t)st.f_bavail * st.f_frsize +
           (dir->space.used > stays ? dir->space.used - stays : 0);
}

bool gfsi_worker_written_disk_lacks(struct gfsi_worker_written_file *file, uint64_t bytes)
{
    return disk_room(file->object.dir) < bytes;
}

/* Of one directory. What the disk lacks counts, also where the quota promises more. */
static uint64_t room_of(struct gfsi_worker_written *written, uint32_t i)
{
    const struct gfsi_worker_dir *dir = &written->store->dirs[i];
    const uint64_t on_disk = disk_room(dir);
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&dir->store->mutex);
    const uint64_t stays = staying(&dir->space);
    const uint64_t room = dir->space.quota > stays ? dir->space.quota - stays : 0;

    return on_disk < room ? on_disk : room;
}

/* A disk before memory, then a directory that works, then the most room. */
struct gfsi_worker_dir *gfsi_worker_written_choose(struct gfsi_worker_written *written)
{
    struct gfsi_worker_store *store = written->store;
    uint32_t best = 0;
    int best_rank = -1;
    uint64_t best_room = 0;

    for (uint32_t i = 0; store->n_dirs > 1 && i < store->n_dirs; i++) {
        const bool works = gfsi_worker_dir_error(&store->dirs[i]) == NULL;
        const int rank = (store->dirs[i].in_memory ? 0 : 2) + (works ? 1 : 0);
        const uint64_t room = works && rank >= best_rank ? room_of(written, i) : 0;

        if (rank > best_rank || (rank == best_rank && room > best_room)) {
            best = i;
            best_rank = rank;
            best_room = room;
        }
    }
    return &store->dirs[best];
}

uint64_t gfsi_worker_written_room(struct gfsi_worker_written *written)
{
    uint64_t all = 0;

    for (uint32_t i = 0; i < written->store->n_dirs; i++) {
        all += room_of(written, i);
    }
    return all;
}

bool gfsi_worker_written_is_short(struct gfsi_worker_written *written)
{
    struct gfsi_worker_store *store = written->store;

    for (uint32_t i = 0; i < store->n_dirs; i++) {
        const uint64_t room = room_of(written, i);
        pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&store->mutex);

        if (store->dirs[i].space.bytes[GFSI_PRIORITY_DIRTY] > room) {
            return true;
        }
    }
    return false;
}
