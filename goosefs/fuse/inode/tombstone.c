#include "inode/tombstone.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/cond.h>
#include <gfs/base/hash.h>
#include <gfs/base/str.h>

#include "inode/opens.h"

#define CONTENDED_NS GFS_NS_PER_S
#define WAIT_NS      (10 * GFS_NS_PER_S) /* for a deletion, which may lack a quorum */

struct gfsi_fuse_tombstone {
    struct gfs_fuse_attr attr;
    uint64_t dir;
    size_t slot; /* in `removals`, by its name */
    bool spared; /* or open */
    bool doomed; /* a deletion has begun */
    char link[];
};

/* With the lock. */
static struct gfsi_fuse_tombstone *find(const struct gfsi_fuse_inodes *t, uint64_t node)
{
    const struct gfsi_fuse_inode *inode = gfsi_fuse_inode_find(t, node);

    return inode != NULL ? inode->tombstone : NULL;
}

int gfsi_fuse_tombstone_add(struct gfsi_fuse_inodes *t, uint64_t dir, const char *name,
                            const struct gfs_fuse_attr *attr, const char *link)
{
    const size_t size = strlen(link) + 1;
    const uint64_t hash = gfs_hash_text(gfs_hash_bytes(GFS_HASH_INIT, &dir, sizeof(dir)), name);
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    struct gfsi_fuse_inode *inode = gfsi_fuse_inode_get(t, attr->node);
    struct gfsi_fuse_tombstone *stone = inode != NULL ? malloc(sizeof(*stone) + size) : NULL;

    if (stone == NULL) {
        return GFS_ENOMEM;
    }

    *stone =
        (struct gfsi_fuse_tombstone){.attr = *attr, .dir = dir, .slot = hash % GFSI_REMOVAL_SLOTS};
    memcpy(stone->link, link, size);
    free(inode->tombstone);
    inode->tombstone = stone;
    return 0;
}

uint64_t gfsi_fuse_tombstone_drop(struct gfsi_fuse_inodes *t, uint64_t node)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    struct gfsi_fuse_inode *inode = gfsi_fuse_inode_find(t, node);
    struct gfsi_fuse_tombstone *stone gfs_auto_free =
        inode != NULL ? GFS_TAKE_PTR(inode->tombstone) : NULL;

    return stone != NULL && stone->spared ? stone->dir : 0;
}

bool gfsi_fuse_tombstone_begin_delete(struct gfsi_fuse_inodes *t, uint64_t node, uint32_t handles,
                                      size_t *out_ticket)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    const struct gfsi_fuse_inode *inode = gfsi_fuse_inode_find(t, node);
    struct gfsi_fuse_tombstone *stone = inode != NULL ? inode->tombstone : NULL;
    const size_t slot = stone != NULL ? stone->slot : 0;
    bool spared = gfsi_fuse_mode_handles_locked(t, node) > handles;

    if (stone != NULL && S_ISREG(stone->attr.mode)) {
        spared |= inode->opening > 0 || gfs_clock_mono() < t->removals[slot].contended_until;
        stone->spared = spared;
        stone->doomed |= !spared;
    }
    if (!spared) {
        t->removals[slot].deleting++;
        *out_ticket = slot;
    }
    return !spared;
}

void gfsi_fuse_tombstone_end_delete(struct gfsi_fuse_inodes *t, size_t ticket)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);

    t->removals[ticket].deleting--;
    pthread_cond_broadcast(&t->settled);
}

bool gfsi_fuse_tombstone_contend(struct gfsi_fuse_inodes *t, uint64_t node)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    const struct gfsi_fuse_tombstone *stone = find(t, node);

    if (stone == NULL) {
        return false;
    }

    struct gfsi_fuse_removals *removals = &t->removals[stone->slot];
    const int64_t deadline = gfs_clock_mono() + WAIT_NS;

    do {
        removals->contended_until = gfs_clock_mono() + CONTENDED_NS;
    } while (removals->deleting > 0 && gfs_cond_wait(&t->settled, &t->mutex, deadline));
    return true;
}

int gfsi_fuse_tombstone_begin_open(struct gfsi_fuse_inodes *t, uint64_t node)
{
    struct gfs_fuse_attr attr;

    pthread_mutex_lock(&t->mutex);
    struct gfsi_fuse_inode *inode = gfsi_fuse_inode_get(t, node);
    if (inode == NULL) {
        pthread_mutex_unlock(&t->mutex);
        return GFS_ENOMEM;
    }
    const bool doomed = inode->tombstone != NULL && inode->tombstone->doomed;
    inode->opening++;
    gfsi_fuse_inode_put(t, inode);
    pthread_mutex_unlock(&t->mutex);

    /* The deletion may fail, and another machine may have given the file a name. */
    if (doomed && gfsi_fuse_tombstone_contend(t, node) &&
        t->backend->ops->getattr(t->backend->ctx, node, &attr) == GFS_ESTALE) {
        gfsi_fuse_tombstone_end_open(t, node);
        return GFS_ESTALE;
    }
    return 0;
}

void gfsi_fuse_tombstone_end_open(struct gfsi_fuse_inodes *t, uint64_t node)
{
    pthread_mutex_lock(&t->mutex);
    struct gfsi_fuse_inode *inode = gfsi_fuse_inode_find(t, node);
    const struct gfsi_fuse_tombstone *stone = inode->tombstone;
    const uint64_t hidden_in = stone != NULL && stone->spared ? stone->dir : 0;

    inode->opening--;
    gfsi_fuse_inode_put(t, inode);
    pthread_mutex_unlock(&t->mutex);

    if (hidden_in != 0) {
        gfsi_fuse_mode_hide(t, node, hidden_in);
    }
}

bool gfsi_fuse_tombstone_attr(struct gfsi_fuse_inodes *t, uint64_t node, struct gfs_fuse_attr *out)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    const struct gfsi_fuse_tombstone *stone = find(t, node);

    if (stone != NULL) {
        *out = stone->attr;
    }
    return stone != NULL;
}

bool gfsi_fuse_tombstone_link(struct gfsi_fuse_inodes *t, uint64_t node, char *out, size_t size)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    const struct gfsi_fuse_tombstone *stone = find(t, node);

    return stone != NULL && gfs_str_copy(out, size, stone->link) == 0;
}
