/* How many bytes the files of each mount have, and how many of them are cached: of what is known, so no origin is asked.
 *
 * A task of the walk pool looks at some entries and then makes place for others: the database can't grow while a view is
 * open. */
#include "web/web_priv.h"

#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/pool.h>
#include <gfs/base/str.h>

#include "namespace/ns_priv.h"
#include "service/request_priv.h"

#define ENTRIES 50000 /* of one task */
#define AGAIN   60000 /* ms; or ten times as long as it took */

struct total {
    struct gfsi_totals *all;
    uint32_t mount_id; /* 0: free */
    bool known, counting;
    int64_t begin_ms, end_ms;
    struct gfsi_total last;

    /* The task's own. */
    struct gfsi_total sum;
    char after[GFSI_PATH_MAX];
};

struct gfsi_totals {
    struct gfs_master *m;
    pthread_mutex_t mutex; /* all below */
    struct total mounts[GFSI_HISTORY_MOUNTS];
};

int gfsi_totals_new(struct gfs_master *m, struct gfsi_totals **out)
{
    struct gfsi_totals *t = calloc(1, sizeof(*t));

    if (t == NULL) {
        return GFS_ENOMEM;
    }
    t->m = m;
    pthread_mutex_init(&t->mutex, NULL);
    *out = t;
    return 0;
}

void gfsi_totals_free(struct gfsi_totals *t)
{
    if (t != NULL) {
        pthread_mutex_destroy(&t->mutex);
        free(t);
    }
}

/* 1: there is more; 0: this was all; or an error. */
static int count_some(struct total *t, struct gfsi_master_view *view)
{
    struct gfs_master *m = t->all->m;
    struct gfsi_master_walk *walk = NULL;
    struct gfsi_master_mount mount;
    struct gfsi_master_inode inode;
    const char *path = "";
    const char *rest;
    int rc = gfsi_master_view_mount(view, t->mount_id, &mount);

    rc = rc != 0 ? rc : gfsi_master_view_resolve(view, mount.path, &inode, &rest);
    rc = rc != 0 ? rc : gfsi_master_walk_open(view, inode.id, &walk);
    if (rc == 0) {
        gfsi_master_walk_all(walk);
        rc = t->after[0] != '\0' ? gfsi_master_walk_after(walk, t->after) : 0;
    }
    for (size_t n = 0; n < ENTRIES && rc == 0; n++) {
        rc = gfsi_master_walk_next(walk, &inode, &path);
        if (rc != 1) {
            break;
        }
        rc = 0;
        if ((inode.flags & (GFSI_DIRECTORY | GFSI_LINK)) == 0 && inode.mount_id == t->mount_id &&
            !gfsi_master_is_removed(&inode)) {
            t->sum.files++;
            t->sum.bytes += inode.length;
            t->sum.cached += gfsi_master_info_cached(m, view, &inode);
        }
        if (n == ENTRIES - 1 && path[0] != '\0') {
            rc = gfs_str_copy(t->after, sizeof(t->after), path) == 0 ? 1 : GFS_ERANGE;
        }
    }
    gfsi_master_walk_close(walk);
    return rc;
}

static void task(void *arg)
{
    struct total *t = arg;
    struct gfsi_master_view *view = NULL;
    int rc = gfsi_master_view_open(t->all->m->ns, &view, NULL);

    if (rc == 0) {
        rc = count_some(t, view);
        gfsi_master_view_close(view);
    }
    if (rc == 1 && gfs_pool_submit(t->all->m->walk_pool, 0, task, t) == 0) {
        return;
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->all->mutex);

    t->counting = false;
    t->end_ms = gfsi_master_now_ms();
    if (rc == 0) {
        t->known = true;
        t->last = t->sum;
    }
}

/* Locked. */
static void begin(struct total *t, int64_t now_ms)
{
    int64_t pause = 10 * (t->end_ms - t->begin_ms);

    if (t->counting || (t->end_ms != 0 && now_ms - t->end_ms < (pause > AGAIN ? pause : AGAIN))) {
        return;
    }
    t->sum = (struct gfsi_total){0};
    t->after[0] = '\0';
    t->begin_ms = now_ms;
    t->counting = gfs_pool_submit(t->all->m->walk_pool, 0, task, t) == 0;
}

bool gfsi_totals_get(struct gfsi_totals *all, uint32_t mount_id, struct gfsi_total *out)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&all->mutex);
    const int64_t now_ms = gfsi_master_now_ms();
    struct total *t = NULL;

    /* In its own place, a free one, or that of a mount nobody asks for any more. */
    for (size_t i = 0; i < GFSI_HISTORY_MOUNTS && (t == NULL || t->mount_id != mount_id); i++) {
        struct total *each = &all->mounts[i];

        if (each->mount_id == mount_id ||
            (t == NULL && !each->counting &&
             (each->mount_id == 0 || now_ms - each->end_ms > 10 * (int64_t)AGAIN))) {
            t = each;
        }
    }
    if (t == NULL) {
        return false;
    }
    if (t->mount_id != mount_id) {
        *t = (struct total){.all = all, .mount_id = mount_id};
    }
    begin(t, now_ms);
    *out = t->last;
    return t->known;
}
