/* Recovery is the same after a stop, a kill and a power failure.
 *
 *   kind      state     a file without a valid record   after a boot of the machine
 *   extent    as before is deleted                      each block is compared with its checksum at its first use
 *   pack      as before is deleted, or cut off          so is each slot, after any start
 *   written   dirty     is set aside, never deleted     its session has ended
 *
 * A written file becomes clean again only when the leader says so. */
#include "store/recover.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/file.h>
#include <gfs/base/log.h>

#include "store/written_priv.h"

static int recover_cache(struct gfsi_worker_dir *dir, struct gfs_err *err)
{
    struct gfsi_worker_store *store = dir->store;
    struct gfsi_worker_recovery r = {.dir = dir};
    struct gfs_buf last_boot gfs_auto_buf;
    struct gfs_err write = GFS_ERR_INIT;
    char path[GFSI_STORE_PATH];

    gfs_buf_init(&last_boot, sizeof(store->boot_id));
    snprintf(path, sizeof(path), "%s/boot_id", dir->folder);
    r.booted = gfs_file_read(path, &last_boot, NULL) < 0 ||
               strcmp(gfs_buf_str(&last_boot), store->boot_id) != 0;
    dir->booted = r.booted;

    int rc = gfsi_worker_recover_extents(&r, err);

    rc = rc < 0 ? rc : gfsi_worker_recover_packs(&r, err);
    if (rc < 0) {
        return rc;
    }
    pthread_mutex_lock(&store->mutex);
    gfsi_worker_store_reap(store);

    const bool recorded = gfsi_worker_store_flush(store);

    pthread_mutex_unlock(&store->mutex);

    /* The index must call the blocks unchecked before the new boot id is on disk, or a crash would hide the boot. If either
     * can't be written, on a full disk for example, the next start checks again. */
    if (r.booted && recorded &&
        gfs_file_write_atomic(path, store->boot_id, strlen(store->boot_id), 0644, &write) < 0) {
        gfs_warn("worker", "boot id not written, blocks will be checked again after a restart",
                 "dir=%s error=%s", GFS_Q(dir->folder), GFS_Q(write.text));
    }
    gfsi_worker_dir_evict(dir, 0, GFSI_NEED_CACHE); /* the quota may have been lowered */
    gfs_info("worker", "tier directory loaded",
             "dir=%s extents=%zu small_files=%zu bytes=%" PRIu64
             " dropped_records=%zu dropped_files=%zu verify=%s",
             GFS_Q(dir->folder), r.extents, r.small_files, dir->space.used, r.dropped_records,
             r.dropped_files, r.booted && r.extents > 0 ? "yes" : "no");
    return 0;
}

int gfsi_worker_store_recover(struct gfsi_worker_store *store, struct gfs_err *err)
{
    const struct gfsi_worker_written *written = store->written;
    int rc = 0;

    for (size_t i = 0; i < store->n_dirs; i++) {
        rc = gfsi_worker_dir_open(&store->dirs[i], err);
        rc = rc < 0 ? rc : recover_cache(&store->dirs[i], err);
        if (rc < 0) {
            return gfs_err_wrap(err, rc, "tier %s", store->dirs[i].tier.alias);
        }
    }

    /* Behind the extents of all directories: only their records have a version's exact name at the origin. */
    for (size_t i = 0; i < store->n_dirs && rc == 0; i++) {
        rc = gfsi_worker_recover_written(&store->dirs[i], err);
        gfsi_worker_dir_show_usage(&store->dirs[i]);
    }
    if (rc < 0) {
        return rc;
    }
    GFS_MAP_EACH (file, &written->by_id, struct gfsi_worker_written_file, in_table) {
        gfsi_worker_written_borrow_again(file);
    }
    if (written->by_id.n > 0) {
        gfs_info("worker", "written files found", "files=%zu", written->by_id.n);
    }
    return 0;
}
