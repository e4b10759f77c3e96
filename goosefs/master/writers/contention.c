#include "writers/contention_priv.h"

#include <pthread.h>
#include <stdlib.h>

#include <gfs/base/auto.h>
#include <gfs/base/err.h>

struct file {
    uint64_t inode_id;
    uint32_t holder;    /* the client that has opened it last ... */
    int64_t held_until; /* ... and is forgotten then */
    int64_t turn_until;
    int64_t awaited_until;
    int64_t shared_since;
    int64_t shared_until;
};

struct gfsi_master_contention {
    pthread_mutex_t mutex;
    struct file files[GFSI_CONTENTION_FILES];
};

int gfsi_master_contention_new(struct gfsi_master_contention **out)
{
    struct gfsi_master_contention *t = calloc(1, sizeof(*t));

    if (t == NULL) {
        return GFS_ENOMEM;
    }

    pthread_mutex_init(&t->mutex, NULL);
    *out = t;
    return 0;
}

void gfsi_master_contention_free(struct gfsi_master_contention *t)
{
    if (t != NULL) {
        pthread_mutex_destroy(&t->mutex);
        free(t);
    }
}

static void share(struct file *f, int64_t now_ms)
{
    f->shared_since = now_ms < f->shared_until ? f->shared_since : now_ms;
    f->shared_until = now_ms + GFSI_CONTENTION_SHARED_MS;
}

/* Records the file's holder. NULL: a file with waiters has the place. */
static struct file *hold(struct gfsi_master_contention *t, int64_t now_ms, uint64_t inode_id,
                         uint32_t holder)
{
    struct file *f = &t->files[inode_id % GFSI_CONTENTION_FILES];

    if (f->inode_id != inode_id && now_ms < f->awaited_until) {
        return NULL;
    }

    if (f->inode_id != inode_id) {
        *f = (struct file){.inode_id = inode_id};
    } else if (f->holder != holder && now_ms < f->held_until) {
        share(f, now_ms);
        f->awaited_until = 0;
    }
    f->holder = holder;
    f->held_until = now_ms + GFSI_CONTENTION_SHARED_MS;
    return f;
}

void gfsi_master_contention_wait(struct gfsi_master_contention *t, int64_t now_ms,
                                 uint64_t inode_id, uint32_t holder)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    struct file *f = hold(t, now_ms, inode_id, holder);

    if (f != NULL) {
        f->turn_until =
            now_ms < f->awaited_until ? f->turn_until : now_ms + GFSI_CONTENTION_TURN_MS;
        f->awaited_until = now_ms + GFSI_CONTENTION_GONE_MS;
        share(f, now_ms);
    }
}

void gfsi_master_contention_take_over(struct gfsi_master_contention *t, int64_t now_ms,
                                      uint64_t inode_id, uint32_t holder)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    struct file *f = hold(t, now_ms, inode_id, holder);

    if (f != NULL) {
        share(f, now_ms);
    }
}

bool gfsi_master_contention_admit(struct gfsi_master_contention *t, int64_t now_ms,
                                  uint64_t inode_id, uint32_t client)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    const struct file *f = hold(t, now_ms, inode_id, client);

    return f == NULL || now_ms >= f->awaited_until || now_ms < f->turn_until;
}

bool gfsi_master_contention_want_closed(struct gfsi_master_contention *t, int64_t now_ms,
                                        uint64_t inode_id)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    struct file *f = &t->files[inode_id % GFSI_CONTENTION_FILES];

    if (f->inode_id != inode_id || now_ms >= f->held_until) {
        return false;
    }

    share(f, now_ms);
    return now_ms - f->shared_since < GFSI_CONTENTION_LINGER_MS;
}

bool gfsi_master_contention_is_awaited(struct gfsi_master_contention *t, int64_t now_ms,
                                       uint64_t inode_id)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);

    return now_ms < t->files[inode_id % GFSI_CONTENTION_FILES].awaited_until;
}

bool gfsi_master_contention_is_shared(struct gfsi_master_contention *t, int64_t now_ms,
                                      uint64_t inode_id)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    const struct file *f = &t->files[inode_id % GFSI_CONTENTION_FILES];

    /* A file that has found no place may have waiters, too. */
    return now_ms < (f->inode_id == inode_id ? f->shared_until : f->awaited_until);
}
