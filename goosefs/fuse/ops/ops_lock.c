/* flock(2) and the locks of fcntl(2), where the backend keeps them (locks.h). They end with close(2), and the kernel
 * does not say which files had any: FLUSH stands for all POSIX locks of a process, RELEASE for those of the open file, by
 * flock(2) or F_OFD_SETLK. */
#include "fuse_priv.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>

static void reply(fuse_req_t req, int rc)
{
    if (rc == GFS_ERANGE) {
        gfsi_fuse_reply_errno(req, ENOLCK);
    } else if (rc < 0) {
        gfsi_fuse_reply_error(req, rc);
    } else {
        gfsi_fuse_reply_errno(req, rc == 1 ? EAGAIN : 0);
    }
}

static struct gfs_fuse_lock range_of(const struct fuse_file_info *fi, const struct flock *lock)
{
    return (struct gfs_fuse_lock){
        .owner = fi->lock_owner,
        .pid = (uint32_t)lock->l_pid,
        .start = (uint64_t)lock->l_start,
        .end = lock->l_len == 0 ? INT64_MAX : (uint64_t)(lock->l_start + lock->l_len - 1),
        .type = lock->l_type == F_UNLCK   ? GFS_FUSE_UNLOCK
                : lock->l_type == F_RDLCK ? GFS_FUSE_LOCK_SHARED
                                          : GFS_FUSE_LOCK_EXCLUSIVE,
    };
}

static void lock(fuse_req_t req, fuse_ino_t node, uint64_t handle, struct gfs_fuse_lock *want,
                 bool waits)
{
    struct gfs_fuse *fuse = fuse_req_userdata(req);
    struct gfsi_fuse_worker *self = gfsi_fuse_worker_self();
    uint64_t unique = atomic_load(&self->unique);
    struct gfs_fuse_lock by;
    int rc = waits ? gfsi_fuse_locks_ask(fuse->locks, node, want, &by)
                   : gfsi_fuse_locks_try(fuse->locks, node, want, &by);

    if (rc == 1 && want->whole) {
        gfsi_fuse_locks_exchange(fuse->locks, node, want);
    }
    if (rc != 1 || !waits) {
        if (rc == 0 && want->type != GFS_FUSE_UNLOCK) {
            gfsi_fuse_locks_grant(fuse->locks, req, node, handle, want);
        } else {
            reply(req, rc);
        }
        return;
    }
    want->again = true;
    struct gfsi_fuse_lock_waits *all = gfsi_fuse_locks_waits(fuse->locks);

    if (!gfsi_fuse_set_aside_add(&fuse->set_aside, self->slot) ||
        !gfsi_fuse_lock_waits_add(all, req, unique, node, handle, want)) {
        gfsi_fuse_reply_errno(req, ENOLCK);
        gfsi_fuse_set_aside_remove(&fuse->set_aside, unique);
    } else if (atomic_load(&self->interrupted) == unique) {
        gfsi_fuse_lock_waits_interrupt(all, unique); /* the signal came before the request waited */
    }
}

void gfsi_fuse_op_getlk(fuse_req_t req, fuse_ino_t node, struct fuse_file_info *fi,
                        struct flock *lock)
{
    struct gfs_fuse *fuse = fuse_req_userdata(req);
    struct gfs_fuse_lock want = range_of(fi, lock);
    struct gfs_fuse_lock by;

    want.test = true;
    int rc = gfsi_fuse_locks_try(fuse->locks, node, &want, &by);
    if (rc < 0) {
        reply(req, rc);
        return;
    }
    struct flock out = {.l_type = F_UNLCK, .l_whence = SEEK_SET};
    if (rc == 1) {
        out.l_type = by.type == GFS_FUSE_LOCK_SHARED ? F_RDLCK : F_WRLCK;
        out.l_start = (off_t)by.start;
        out.l_len = by.end == INT64_MAX ? 0 : (off_t)(by.end - by.start + 1);
        out.l_pid = (pid_t)by.pid;
    }
    fuse_reply_lock(req, &out);
}

void gfsi_fuse_op_setlk(fuse_req_t req, fuse_ino_t node, struct fuse_file_info *fi,
                        struct flock *range, int sleep)
{
    struct gfs_fuse *fuse = fuse_req_userdata(req);
    struct gfs_fuse_lock want = range_of(fi, range);

    if (want.type != GFS_FUSE_UNLOCK &&
        !gfsi_fuse_lock_owners_add(&fuse->lock_owners, fi->fh, node, want.owner)) {
        gfsi_fuse_reply_errno(req, ENOLCK);
        return;
    }
    lock(req, node, fi->fh, &want, sleep != 0);
}

void gfsi_fuse_op_flock(fuse_req_t req, fuse_ino_t node, struct fuse_file_info *fi, int op)
{
    struct gfs_fuse *fuse = fuse_req_userdata(req);
    struct gfs_fuse_lock want = {
        .owner = fi->lock_owner,
        .pid = gfsi_fuse_worker_self()->caller,
        .end = INT64_MAX,
        .whole = true,
        .type = (op & LOCK_UN) != 0   ? GFS_FUSE_UNLOCK
                : (op & LOCK_SH) != 0 ? GFS_FUSE_LOCK_SHARED
                                      : GFS_FUSE_LOCK_EXCLUSIVE,
    };

    gfsi_fuse_lock_owners_flock(&fuse->lock_owners, fi->fh, node, want.owner);
    lock(req, node, fi->fh, &want, (op & LOCK_NB) == 0);
}

static void unlock_all(void *arg, uint64_t node, uint64_t owner, bool whole)
{
    struct gfs_fuse *fuse = arg;
    const struct gfs_fuse_lock all = {
        .owner = owner, .end = INT64_MAX, .whole = whole, .type = GFS_FUSE_UNLOCK};
    struct gfs_fuse_lock by;

    if (gfs_err_retryable(gfsi_fuse_locks_ask(fuse->locks, node, &all, &by))) {
        gfsi_fuse_locks_retry_unlock(fuse->locks, node, &all);
    }
}

void gfsi_fuse_unlock_closed(struct gfs_fuse *fuse, fuse_ino_t node,
                             const struct fuse_file_info *fi)
{
    if (fuse->locks != NULL) {
        gfsi_fuse_lock_owners_close(&fuse->lock_owners, node, fi->lock_owner, unlock_all, fuse);
    }
}

void gfsi_fuse_unlock_released(struct gfs_fuse *fuse, fuse_ino_t node,
                               const struct fuse_file_info *fi)
{
    uint64_t owner;

    if (fuse->locks == NULL) {
        return;
    }
    gfsi_fuse_locks_release_begin(fuse->locks, node);
    if (fi->flock_release != 0) {
        gfsi_fuse_lock_owners_release(&fuse->lock_owners, fi->fh, node, fi->lock_owner, true,
                                      unlock_all, fuse);
    }
    while (gfsi_fuse_lock_owners_find(&fuse->lock_owners, fi->fh, &owner)) {
        gfsi_fuse_lock_owners_release(&fuse->lock_owners, fi->fh, node, owner, false, unlock_all,
                                      fuse);
    }
    gfsi_fuse_locks_release_end(fuse->locks, node);
}
