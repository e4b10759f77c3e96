/* Whether the disks still work. A worker outlives a failed disk, and the masters would go on counting its copies. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <gfs/base/clock.h>
#include <gfs/base/log.h>
#include <gfs/ticket/disk_error.h>

#include "store/store_priv.h"

#define PROBE_NS (2 * GFS_NS_PER_S)
#define HUNG_NS  (20 * GFS_NS_PER_S) /* a busy file system's journal takes seconds */

/* Others are about this process, or about room. */
static bool is_disk_error(int error)
{
    return error == EIO || error == EROFS || error == ENOENT || error == ESTALE ||
           error == EUCLEAN || error == ENOTCONN;
}

/* 0, or an errno. A file system without unnamed files still shows whether it is writable. A shortage leaves the last result. */
static int probe(const struct gfsi_worker_dir *dir)
{
    char path[GFSI_STORE_PATH];

    snprintf(path, sizeof(path), "%s/written", dir->folder);

    const int fd = open(path, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);

    if (fd < 0 && (errno == EMFILE || errno == ENFILE || errno == ENOMEM)) {
        return __atomic_load_n(&dir->error, __ATOMIC_RELAXED);
    }
    if (fd < 0) {
        return is_disk_error(errno) ? errno : 0;
    }
    close(fd);
    return 0;
}

int64_t gfsi_worker_health_tick(void *arg)
{
    struct gfsi_worker_store *store = arg;

    for (struct gfsi_worker_dir *dir = store->dirs; dir < store->dirs + store->n_dirs; dir++) {
        __atomic_store_n(&dir->probing_ns, gfs_clock_mono(), __ATOMIC_RELAXED);

        const int error = probe(dir);
        const int before = __atomic_exchange_n(&dir->error, error, __ATOMIC_RELAXED);

        __atomic_store_n(&dir->probing_ns, 0, __ATOMIC_RELAXED);
        if (error != 0 && before == 0) {
            gfs_error("worker", "a disk has failed", "dir=%s error=%s", GFS_Q(dir->folder),
                      GFS_Q(strerrordesc_np(error)));
        } else if (error == 0 && before != 0) {
            gfs_info("worker", "a disk works again", "dir=%s", GFS_Q(dir->folder));
        }
    }
    return PROBE_NS;
}

static bool hangs(const struct gfsi_worker_dir *dir)
{
    const int64_t probing_ns = __atomic_load_n(&dir->probing_ns, __ATOMIC_RELAXED);

    return probing_ns != 0 && gfs_clock_mono() - probing_ns > HUNG_NS;
}

const char *gfsi_worker_dir_error(const struct gfsi_worker_dir *dir)
{
    const int error = __atomic_load_n(&dir->error, __ATOMIC_RELAXED);

    return hangs(dir) ? GFS_DISK_HANGS : error != 0 ? strerrordesc_np(error) : NULL;
}

bool gfsi_worker_dir_is_read_only(const struct gfsi_worker_dir *dir)
{
    return probe(dir) == EROFS;
}

/* Beside a disk, memory gets no written files. */
const char *gfsi_worker_store_disk_error(const struct gfsi_worker_store *store)
{
    bool has_disk = false;

    for (size_t i = 0; i < store->n_dirs; i++) {
        if (hangs(&store->dirs[i])) {
            return GFS_DISK_HANGS;
        }
        has_disk |= !store->dirs[i].in_memory;
    }
    for (size_t i = 0; i < store->n_dirs; i++) {
        const char *error = gfsi_worker_dir_error(&store->dirs[i]);

        if (error != NULL && (!has_disk || !store->dirs[i].in_memory)) {
            return error;
        }
    }
    return "";
}
