/* Room for written files: in the quotas of the cache, whose extents go for it. */
#include <errno.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>

#include "written_priv.h"

#define RELEASE_NS (5 * GFS_NS_PER_S) /* from the end of an upload until its file may be evicted */
#define BEGIN_NS                                                                                   \
    (15 * GFS_NS_PER_S) /* from a close until the upload has begun, also after an election */

static bool uploads_free_room(struct gfsi_worker_written *written)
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

int gfsi_worker_written_reserve(struct gfsi_worker_written_file *file, int fd, uint64_t from,
                                uint64_t to, uint64_t *reserved, struct gfs_err *err)
{
    struct gfsi_worker_store *store = file->all->store;
    struct gfsi_worker_dir *dir = &store->dirs[file->dir];
    uint64_t wanted = gfsi_worker_space_round(to) - from / GFSI_SPACE_UNIT * GFSI_SPACE_UNIT;

    gfsi_worker_written_evict_unread(file->all, file->dir, wanted);
    gfsi_worker_store_evict(store, dir, wanted);
    pthread_mutex_lock(&store->mutex);

    bool ok = gfsi_worker_space_reserve(&dir->space, wanted);
    bool pinned = dir->space.spared_bytes > 0;

    if (ok) {
        file->all->bytes[file->dir] += wanted;
    }
    pthread_mutex_unlock(&store->mutex);
    if (!ok && !is_there(fd, from, to)) {
        return gfs_err_set(err, uploads_free_room(file->all) ? GFS_EBUSY : GFS_ENOSPC,
                           "the quota of tier %s is full of written%s files", dir->tier.alias,
                           pinned ? " and pinned" : "");
    }
    *reserved = ok ? wanted : 0;
    return 0;
}

void gfsi_worker_written_charge(struct gfsi_worker_written_file *file, int fd, uint64_t reserved)
{
    struct gfsi_worker_store *store = file->all->store;
    struct gfsi_worker_dir *dir = &store->dirs[file->dir];
    uint64_t taken = file->charged + reserved;
    uint64_t needed = 0;
    struct stat st;

    if (fd >= 0) {
        needed =
            fstat(fd, &st) == 0 ? gfsi_worker_space_round((uint64_t)st.st_blocks * 512) : taken;
        needed = needed < taken ? needed : taken; /* a file system may take some ahead of time */
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&store->mutex);

    gfsi_worker_space_unreserve(&dir->space, taken - needed);
    file->all->bytes[file->dir] -= taken - needed;
    file->charged = needed;
    gfs_metric_set(store->metrics.used[file->dir], (int64_t)dir->space.used);
}

void gfsi_worker_written_make_room(struct gfsi_worker_written_file *file, uint64_t bytes)
{
    struct gfsi_worker_store *store = file->all->store;
    struct gfsi_worker_dir *dir = &store->dirs[file->dir];

    pthread_mutex_lock(&store->mutex);

    uint64_t used = dir->space.used - dir->space.leaving;
    uint64_t below = used < dir->space.high ? dir->space.high - used : 0;

    pthread_mutex_unlock(&store->mutex);
    gfsi_worker_store_evict(store, dir, below + bytes + 1); /* as if the quota ended here */
}

uint32_t gfsi_worker_written_choose(struct gfsi_worker_written *written)
{
    struct gfsi_worker_store *store = written->store;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&store->mutex);
    uint32_t best = 0;

    for (uint32_t i = 1; i < store->n_dirs; i++) {
        uint64_t room = store->dirs[i].space.quota - written->bytes[i];
        uint64_t best_room = store->dirs[best].space.quota - written->bytes[best];

        if (written->in_memory[i] == written->in_memory[best] ? room > best_room
                                                              : written->in_memory[best]) {
            best = i;
        }
    }
    return best;
}

/* Of one directory. What the disk lacks counts, also where the quota promises more. */
static uint64_t room_of(struct gfsi_worker_written *written, uint32_t i)
{
    struct gfsi_worker_store *store = written->store;
    const struct gfsi_worker_dir *dir = &store->dirs[i];
    struct statvfs st;
    const bool known = statvfs(dir->folder, &st) == 0;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&store->mutex);
    const uint64_t stays = written->bytes[i] + dir->space.spared_bytes;
    const uint64_t cached = dir->space.used > stays ? dir->space.used - stays : 0;
    const uint64_t room = dir->space.quota > stays ? dir->space.quota - stays : 0;
    const uint64_t on_disk = known ? (uint64_t)st.f_bavail * st.f_frsize + cached : room;

    return on_disk < room ? on_disk : room;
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

        if (written->bytes[i] > room) {
            return true;
        }
    }
    return false;
}
