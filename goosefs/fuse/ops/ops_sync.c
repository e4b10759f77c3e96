/* close(2) and fsync(2) on a writable mount. docs/semantics.md says what each of them promises. */
#include "fuse_priv.h"

#include "write/write_buffer.h"

/* Returns the result of `how`, which may be positive. */
static int report(struct gfs_fuse *fuse, struct gfsi_fuse_writer *w, int (*how)(void *, void *))
{
    const uint64_t changes = gfsi_fuse_writer_done_changes(&fuse->inodes, w);
    int rc = gfsi_fuse_writer_drain(&fuse->inodes, w);

    rc = rc != 0 ? rc : how(fuse->config.backend.ctx, w->writer);
    if (rc >= 0 && (rc & GFS_FUSE_SYNC_DATE_LATER) == 0) {
        gfsi_fuse_writer_reported(&fuse->inodes, w, changes);
    }
    return rc;
}

/* The origin never gets a file without a name. */
int gfsi_fuse_wait_for_origin(struct gfs_fuse *fuse, fuse_ino_t node)
{
    return gfsi_fuse_mode_is_hidden(&fuse->inodes, node)
               ? 0
               : fuse->inodes.writing->wait_for_origin(fuse->config.backend.ctx, node);
}

/* close(2) returns when readers on other machines see the file as it is, and with some write types when the origin has
 * it. A successor gets a FLUSH again that was waiting. */
static int flush(struct gfs_fuse *fuse, fuse_ino_t node, uint64_t handle)
{
    bool through = false;
    int rc = 0;

    if (!gfsi_fuse_writer_end_early(&fuse->inodes, node, &rc, &through)) {
        struct gfsi_fuse_writer *w = gfsi_fuse_writer_get(&fuse->inodes, node);

        if (w != NULL) {
            const int reported = report(fuse, w, fuse->inodes.writing->flush);

            rc = reported != 0 ? reported : rc;
            gfsi_fuse_writer_put(&fuse->inodes, w);
        } else if (fuse->inodes.writing->flush_attributes != NULL) {
            rc = fuse->inodes.writing->flush_attributes(fuse->config.backend.ctx);
        }
    }
    rc = rc == 0 ? gfsi_fuse_writer_take_lost(&fuse->inodes, node, gfsi_fuse_handle_serial(handle))
                 : rc;
    return rc == 0 && through ? gfsi_fuse_wait_for_origin(fuse, node) : rc;
}

void gfsi_fuse_op_flush(fuse_req_t req, fuse_ino_t node, struct fuse_file_info *fi)
{
    struct gfs_fuse *fuse = fuse_req_userdata(req);
    int rc = gfsi_fuse_handle_writes(fi->fh) ? flush(fuse, node, fi->fh) : 0;

    gfsi_fuse_unlock_closed(fuse, node, fi);
    gfsi_fuse_reply_result(req, rc);
}

/* Any handle syncs the whole file, also the bytes of a writer that has ended: sync(1) opens its files to read. */
static int sync_content(struct gfs_fuse *fuse, fuse_ino_t node, bool writes)
{
    int (*sync_file)(void *, uint64_t) = fuse->inodes.writing->sync_file;
    struct gfsi_fuse_writer *w = gfsi_fuse_writer_get(&fuse->inodes, node);

    if (w == NULL && sync_file != NULL) {
        const int synced = sync_file(fuse->config.backend.ctx, node);

        if (synced >= 0) {
            return synced;
        }
    } else if (w == NULL && !writes) {
        return 0;
    }

    int rc = w != NULL ? 0 : gfsi_fuse_writer_open(&fuse->inodes, node, GFS_FUSE_KEEP_ALL, &w);

    if (rc == 0) {
        rc = report(fuse, w, fuse->inodes.writing->sync);
        gfsi_fuse_writer_put(&fuse->inodes, w);
    }
    return rc;
}

static int sync_names(struct gfs_fuse *fuse)
{
    return fuse->inodes.writing->sync_names != NULL
               ? fuse->inodes.writing->sync_names(fuse->config.backend.ctx)
               : 0;
}

/* Only a closed file is uploaded. The kernel holds the inode's lock, so no write(2) of this node opens it again meanwhile. */
int gfsi_fuse_save(struct gfs_fuse *fuse, fuse_ino_t node)
{
    if (gfsi_fuse_mode_is_hidden(&fuse->inodes, node)) {
        gfsi_fuse_writer_save_at_link(&fuse->inodes, node);
        return 0;
    }

    int rc = gfsi_fuse_writer_yield(&fuse->inodes, node);

    rc = rc != 0 ? rc : sync_names(fuse);
    return rc != 0 ? rc : fuse->inodes.writing->save(fuse->config.backend.ctx, node);
}

int gfsi_fuse_sync(struct gfs_fuse *fuse, fuse_ino_t node, uint64_t handle)
{
    const bool writes = gfsi_fuse_handle_writes(handle);
    const uint64_t serial = gfsi_fuse_handle_serial(handle);
    const int synced = gfsi_fuse_stat_is(fuse, node) ? 0 : sync_content(fuse, node, writes);

    if (synced < 0) {
        return synced;
    }

    const int lost = writes ? gfsi_fuse_writer_take_lost(&fuse->inodes, node, serial)
                            : gfsi_fuse_writer_peek_lost(&fuse->inodes, node, serial);
    const int rc = lost != 0 ? lost : sync_names(fuse);

    return rc == 0 && (synced & GFS_FUSE_SYNC_IN_MEMORY) != 0 ? gfsi_fuse_save(fuse, node) : rc;
}

void gfsi_fuse_op_fsync(fuse_req_t req, fuse_ino_t node, int datasync, struct fuse_file_info *fi)
{
    (void)datasync;
    gfsi_fuse_reply_result(req, gfsi_fuse_sync(fuse_req_userdata(req), node, fi->fh));
}

void gfsi_fuse_op_fsyncdir(fuse_req_t req, fuse_ino_t node, int datasync, struct fuse_file_info *fi)
{
    (void)node;
    (void)datasync;
    (void)fi;
    gfsi_fuse_reply_result(req, sync_names(fuse_req_userdata(req)));
}
