/* The differences between a listing and a known directory. A full listing rewrites every child to find the missing ones, and
 * recalls the directory's delegation. A comparison remembers the children that it has seen instead, 8 bytes for each. */
#include "origin/comparison_priv.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/array.h>
#include <gfs/base/auto.h>

#include "master_priv.h"
#include "namespace/differs_priv.h"

#define LOOKS_PER_VIEW    10000
#define CONFIRMATIONS_MAX 16

static int add_seen(struct gfsi_master_comparison *c, uint64_t id)
{
    if (!GFS_ARRAY_RESERVE(c->seen, c->n_seen, c->seen_capacity)) {
        return GFS_ENOMEM;
    }

    c->seen[c->n_seen++] = id;
    return 0;
}

int gfsi_master_comparison_note(struct gfsi_master_comparison *c, struct gfsi_master_view *view,
                                const Goosefs__V1__InodeEntry *child)
{
    struct gfsi_master_inode known;
    int rc = gfsi_master_view_child(view, c->dir, (const char *)child->name.data, child->name.len,
                                    &known);

    c->n_listed++;
    if (rc != 0) {
        return rc == GFS_ENOENT
                   ? gfsi_master_view_listing_changes(view, c->dir, c->since, NULL, child)
                   : rc;
    }

    /* A bucket may have both "a" and "a/b", and the directory wins. If the directory is gone, it is pruned, and the next
     * comparison or lookup finds the file. */
    if ((known.flags & GFSI_DIRECTORY) != 0 && !child->directory) {
        return 0;
    }

    rc = (known.flags & GFSI_LINK) == 0 ? add_seen(c, known.id) : 0; /* ids are of first names */
    if (rc != 0 || (known.synced_ms > c->time_ms && known.synced_ms <= gfs_clock_wall_ms())) {
        return rc; /* a later answer of the origin is recorded already */
    }

    return gfsi_master_view_listing_changes(view, c->dir, c->since, &known, child);
}

/* ---- children that the listing lacks -------------------------------------------------------- */

struct search {
    char name[GFSI_NAME_MAX + 1]; /* the last one looked at */
    bool found;                   /* it is missing, and may be removed */
    bool is_own;
    bool ended;
};

static int is_missing(const struct gfsi_master_comparison *c, struct gfsi_master_view *view,
                      const struct gfsi_master_inode *child)
{
    if (child->id >= c->next_id ||
        (c->n_seen > 0 && bsearch(&child->id, c->seen, c->n_seen, sizeof(*c->seen),
                                  gfs_array_compare_u64) != NULL)) {
        return 0;
    }

    /* The mount point of a volume that is not mounted is empty, too. Attributes that only the masters have would be lost. */
    if (c->is_local_root && c->n_listed == 0 && (child->flags & (GFSI_OWN | GFSI_DIRECTORY)) != 0) {
        return 0;
    }

    return gfsi_master_view_listing_removes(view, c->since, child);
}

static int search_on(const struct gfsi_master_comparison *c, struct search *s, struct gfs_err *err)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    struct gfsi_master_cursor *cursor = NULL;
    struct gfsi_master_inode child;
    int rc = gfsi_master_view_open(c->m->ns, &view, err);

    s->found = false;
    rc = rc != 0 ? rc : gfsi_master_cursor_open(view, c->dir, s->name, strlen(s->name), &cursor);
    for (size_t i = 0; rc == 0 && !s->ended && i < LOOKS_PER_VIEW; i++) {
        rc = gfsi_master_cursor_next(cursor, &child);
        s->ended = rc == 0;
        if (rc == 1) {
            memcpy(s->name, child.name.s, child.name.len);
            s->name[child.name.len] = '\0';
            s->is_own = (child.flags & GFSI_OWN) != 0;
            rc = is_missing(c, view, &child);
            s->found = rc == 1;
        }
    }

    gfsi_master_cursor_close(cursor);
    return rc < 0 ? rc : 0;
}

/* A store's listings may lag behind its writes, so a file that was written here is asked for by name before it goes. After a
 * few confirmations the listing is believed. ABORTED: the listing is wrong. */
static int confirm(struct gfsi_master_comparison *c, const char *name, struct gfs_err *err)
{
    char path[GFSI_PATH_MAX];
    struct gfs_ufs_stat stat;

    if (c->n_confirmed++ >= CONFIRMATIONS_MAX) {
        return 0;
    }

    const int n =
        snprintf(path, sizeof(path), "%s%s%s", c->path, *c->path != '\0' ? "/" : "", name);
    const int rc =
        (size_t)n < sizeof(path) ? gfs_ufs_stat_path(c->ufs, path, &stat, err) : GFS_ENOENT;

    if (rc == 0) {
        return gfs_err_set(err, GFS_EABORTED, "the listing lacks %.1000s, which exists", path);
    }

    return rc == GFS_ENOENT ? 0 : rc;
}

int gfsi_master_comparison_prune(struct gfsi_master_comparison *c, struct gfs_err *err)
{
    struct search s = {.name = ""};
    int rc = 0;

    if (c->n_seen > 0) {
        qsort(c->seen, c->n_seen, sizeof(*c->seen), gfs_array_compare_u64);
    }

    while (rc == 0 && !s.ended) {
        rc = search_on(c, &s, err);
        if (rc == 0 && s.found) {
            rc = s.is_own ? confirm(c, s.name, err) : 0;
            rc = rc != 0 ? rc
                         : gfsi_master_record_child(c->m, c->dir, s.name, c->since, c->time_ms,
                                                    NULL, err);
        }
    }

    return rc;
}

void gfsi_master_comparison_fini(struct gfsi_master_comparison *c)
{
    free(c->seen);
    c->seen = NULL;
}
