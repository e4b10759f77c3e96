#include "inode/judged.h"

#include <sys/stat.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>

#define RIGHTS 07777u

void gfsi_fuse_judged_told(struct gfsi_fuse_inodes *t, const struct gfs_fuse_attr *attr)
{
    if (t->writing == NULL) {
        return; /* nothing can be changed */
    }
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    struct gfsi_fuse_inode *at = gfsi_fuse_inode_get(t, attr->node);

    if (at != NULL) {
        at->rights = attr->rights;
        at->mode = (uint16_t)attr->mode;
        at->uid = attr->uid;
        at->gid = attr->gid;
        at->gone = false;
    }
}

uint64_t gfsi_fuse_judged_by(struct gfsi_fuse_inodes *t, uint64_t node, int64_t now_ns)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    const struct gfsi_fuse_inode *at = gfsi_fuse_inode_find(t, node);

    return at == NULL || now_ns < at->compare_from ? 0 : at->rights;
}

bool gfsi_fuse_judged_is(struct gfsi_fuse_inodes *t, const struct gfs_fuse_attr *attr,
                         int64_t now_ns)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    const struct gfsi_fuse_inode *at = gfsi_fuse_inode_find(t, attr->node);

    return at == NULL || at->mode == 0 || now_ns < at->compare_from ||
           (((at->mode ^ attr->mode) & RIGHTS) == 0 && at->uid == attr->uid &&
            at->gid == attr->gid);
}

bool gfsi_fuse_judged_gone(struct gfsi_fuse_inodes *t, uint64_t node, uint32_t thread,
                           struct gfs_fuse_attr *out)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    struct gfsi_fuse_inode *at = gfsi_fuse_inode_find(t, node);

    if (at == NULL) {
        return false;
    }

    const bool again = at->gone && at->gone_to == thread;

    at->gone = S_ISDIR(at->mode);
    at->gone_to = thread;
    if (again) {
        *out = (struct gfs_fuse_attr){
            .ino = node, .node = node, .mode = at->mode, .uid = at->uid, .gid = at->gid};
    }
    return again;
}

void gfsi_fuse_judged_renew(struct gfsi_fuse_inodes *t, uint64_t node, int64_t now_ns)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    struct gfsi_fuse_inode *at = gfsi_fuse_inode_get(t, node);

    if (at != NULL) {
        at->compare_from = now_ns + GFS_NS_PER_S;
    }
}
