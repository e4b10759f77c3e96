#include "inode/inode.h"

#include <stdlib.h>

#include <gfs/base/auto.h>
#include <gfs/base/cond.h>

/* For a mount without a keeper. */
struct gfsi_fuse_own_tables {
    struct gfs_session_open opens[GFS_SESSION_OPENS_MAX];
    struct gfs_session_told told[GFS_SESSION_TOLD_MAX];
};

int gfsi_fuse_inodes_init(struct gfsi_fuse_inodes *t, const struct gfs_fuse_backend *backend)
{
    struct gfsi_fuse_own_tables *own = calloc(1, sizeof(*own));

    if (own == NULL) {
        return GFS_ENOMEM;
    }

    *t = (struct gfsi_fuse_inodes){.backend = backend,
                                   .writing = backend->ops->writing,
                                   .opens = own->opens,
                                   .told = own->told,
                                   .own = own};
    TAILQ_INIT(&t->idle);
    TAILQ_INIT(&t->idle_files);
    TAILQ_INIT(&t->writers);
    pthread_mutex_init(&t->mutex, NULL);
    gfs_cond_init(&t->settled);
    return 0;
}

void gfsi_fuse_inodes_fini(struct gfsi_fuse_inodes *t)
{
    if (t->own == NULL) {
        return;
    }

    GFS_MAP_EACH (inode, &t->map, struct gfsi_fuse_inode, link) {
        free(inode->tombstone);
        free(inode);
    }
    gfs_map_fini(&t->map);
    pthread_cond_destroy(&t->settled);
    pthread_mutex_destroy(&t->mutex);
    free(t->own);
    t->own = NULL;
}

struct gfsi_fuse_inode *gfsi_fuse_inode_find(const struct gfsi_fuse_inodes *t, uint64_t node)
{
    return GFS_MAP_FIND(&t->map, node, struct gfsi_fuse_inode, link);
}

bool gfsi_fuse_inode_count_lookups(struct gfsi_fuse_inodes *t, uint64_t node, int64_t n)
{
    if (t->writing == NULL) {
        return false;
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    struct gfsi_fuse_inode *inode = gfsi_fuse_inode_find(t, node);

    if (inode != NULL) {
        inode->lookups = inode->lookups + n > 0 ? (uint32_t)(inode->lookups + n) : 0;
    }
    return inode != NULL && inode->lookups > 0;
}

static void set_idle(struct gfsi_fuse_inodes *t, struct gfsi_fuse_inode *inode, bool idle)
{
    if (inode->idle) {
        TAILQ_REMOVE(&t->idle, inode, idle_link);
        t->n_idle--;
    }
    if (idle) {
        TAILQ_INSERT_TAIL(&t->idle, inode, idle_link);
        t->n_idle++;
    }
    inode->idle = idle;
}

static void forget(struct gfsi_fuse_inodes *t, struct gfsi_fuse_inode *inode)
{
    set_idle(t, inode, false);
    gfs_map_remove(&t->map, &inode->link);
    free(inode->tombstone);
    free(inode);
}

static void make_room(struct gfsi_fuse_inodes *t)
{
    if (t->n_idle == GFSI_INODES_IDLE_MAX) {
        forget(t, TAILQ_FIRST(&t->idle));
    }
}

struct gfsi_fuse_inode *gfsi_fuse_inode_get(struct gfsi_fuse_inodes *t, uint64_t node)
{
    struct gfsi_fuse_inode *inode = gfsi_fuse_inode_find(t, node);

    if (inode != NULL) {
        set_idle(t, inode, inode->idle);
        return inode;
    }

    make_room(t);
    inode = calloc(1, sizeof(*inode));
    if (inode != NULL) {
        inode->pages_length = UINT64_MAX;
        gfs_map_insert(&t->map, &inode->link, node);
        set_idle(t, inode, true);
    }
    return inode;
}

void gfsi_fuse_inode_put(struct gfsi_fuse_inodes *t, struct gfsi_fuse_inode *inode)
{
    set_idle(t, inode, false);
    if (!LIST_EMPTY(&inode->files) || inode->writer != NULL || inode->opening > 0) {
        return;
    }

    if (t->writing == NULL && !inode->pages_stale) {
        forget(t, inode);
    } else {
        make_room(t);
        set_idle(t, inode, true);
    }
}
