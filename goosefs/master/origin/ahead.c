/* Directories, listed ahead of a reader that goes from one to the next.
 *
 * `find` and `ls -R` ask for one directory at a time, and each that was never listed costs a round trip to
 * the origin. From the third one below the same parent on, some of its siblings are listed, too, and twice
 * as many with each one that the reader had to wait for. So at most about twice as much is listed as is
 * read. */
#include "origin/loader_priv.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/str.h>

#include "master_priv.h"

#define PARENTS   64 /* remembered; then the oldest is forgotten */
#define BEGIN     3  /* directories that were waited for */
#define BATCH_MIN 16
#define BATCH_MAX 1024
#define CALLER    UINT64_MAX /* a share of the threads, as one host has it */

struct parent {
    uint64_t id; /* 0: free */
    uint64_t stamp;
    unsigned missed;
    unsigned batch;
    char last[GFSI_NAME_MAX + 1]; /* the directory that was waited for last */
};

struct gfsi_master_ahead {
    struct gfs_master *m;
    pthread_mutex_t mutex; /* what follows */
    uint64_t stamp;
    struct parent parents[PARENTS];
};

int gfsi_master_ahead_new(struct gfs_master *m, struct gfsi_master_ahead **out)
{
    struct gfsi_master_ahead *ahead = calloc(1, sizeof(*ahead));

    if (ahead == NULL) {
        return GFS_ENOMEM;
    }

    ahead->m = m;
    pthread_mutex_init(&ahead->mutex, NULL);
    *out = ahead;
    return 0;
}

void gfsi_master_ahead_free(struct gfsi_master_ahead *ahead)
{
    if (ahead != NULL) {
        pthread_mutex_destroy(&ahead->mutex);
        free(ahead);
    }
}

static struct parent *find_or_add(struct gfsi_master_ahead *ahead, uint64_t id)
{
    struct parent *oldest = &ahead->parents[0];

    for (size_t i = 0; i < PARENTS; i++) {
        if (ahead->parents[i].id == id) {
            return &ahead->parents[i];
        }

        oldest = ahead->parents[i].stamp < oldest->stamp ? &ahead->parents[i] : oldest;
    }

    *oldest = (struct parent){.id = id};
    return oldest;
}

/* How many siblings to list, and behind which name: a reader in the order of names needs what follows,
 * others get all from the beginning. */
static unsigned decide(struct gfsi_master_ahead *ahead, const struct gfsi_master_inode *dir,
                       char after[GFSI_NAME_MAX + 1])
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&ahead->mutex);
    struct parent *p = find_or_add(ahead, dir->parent_id);
    char name[GFSI_NAME_MAX + 1];

    memcpy(name, dir->name.s, dir->name.len);
    name[dir->name.len] = '\0';
    gfs_str_copy(after, GFSI_NAME_MAX + 1, strcmp(name, p->last) > 0 ? name : "");
    gfs_str_copy(p->last, sizeof(p->last), name);
    p->stamp = ++ahead->stamp;
    if (++p->missed >= BEGIN) {
        p->batch = p->batch == 0 ? BATCH_MIN : p->batch * 2;
        p->batch = p->batch < BATCH_MAX ? p->batch : BATCH_MAX;
    }

    return p->batch;
}

/* The next siblings that were never listed; returns how many. */
static size_t find_siblings(struct gfsi_master_view *view, uint64_t parent, const char *after,
                            unsigned max, uint64_t *out)
{
    struct gfsi_master_cursor *cursor = NULL;
    struct gfsi_master_inode inode;
    size_t n = 0;

    if (gfsi_master_cursor_open(view, parent, after, strlen(after), &cursor) != 0) {
        return 0;
    }

    while (n < max && gfsi_master_cursor_next(cursor, &inode) == 1) {
        if ((inode.flags & (GFSI_DIRECTORY | GFSI_LOADED)) == GFSI_DIRECTORY &&
            inode.mount_id != 0) {
            out[n++] = inode.id;
        }
    }

    gfsi_master_cursor_close(cursor);
    return n;
}

void gfsi_master_ahead_waited(struct gfsi_master_ahead *ahead, uint64_t dir)
{
    struct gfsi_master_view *view = NULL;
    struct gfsi_master_inode inode;
    char after[GFSI_NAME_MAX + 1];
    uint64_t siblings[BATCH_MAX];
    size_t n = 0;

    if (gfsi_master_view_open(ahead->m->ns, &view, NULL) != 0) {
        return;
    }

    if (gfsi_master_view_inode(view, dir, &inode) == 0 && (inode.flags & GFSI_DIRECTORY) != 0 &&
        (inode.flags & GFSI_MOUNT_POINT) == 0) {
        unsigned max = decide(ahead, &inode, after);

        n = find_siblings(view, inode.parent_id, after, max, siblings);
    }

    gfsi_master_view_close(view);
    for (size_t i = 0; i < n && gfsi_master_loader_begin(ahead->m->loader, CALLER, inode.mount_id,
                                                         siblings[i]) == 0;
         i++) {
    }

    if (n > 0) {
        gfs_debug(GFSI_LOG, "listing directories ahead", "after=%" PRIu64 " directories=%zu", dir,
                  n);
    }
}
