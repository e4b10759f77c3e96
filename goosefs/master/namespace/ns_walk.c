/* Listing one directory, and everything below one. */
#include "namespace/ns_store_priv.h"

#include <stdlib.h>
#include <string.h>

#include <gfs/base/array.h>
#include <gfs/base/str.h>

struct gfsi_master_cursor {
    struct gfsi_master_view *view;
    MDB_cursor *cursor;
    struct gfsi_master_edge_key seek; /* the first answer is at or behind it */
    uint64_t dir;
    bool begun;
    bool skip_equal; /* `seek` itself was in the page before */
};

int gfsi_master_cursor_open(struct gfsi_master_view *view, uint64_t dir, const char *after,
                            size_t after_len, struct gfsi_master_cursor **out)
{
    struct gfsi_master_cursor *c;
    int rc;

    if (after_len > GFSI_NAME_MAX) {
        return GFS_EINVAL;
    }

    c = calloc(1, sizeof(*c));
    if (c == NULL) {
        return GFS_ENOMEM;
    }

    c->view = view;
    c->dir = dir;
    c->skip_equal = after_len > 0;
    gfsi_master_edge_key(&c->seek, dir, after, after_len);
    rc = mdb_cursor_open(view->txn, view->env->table[GFSI_T_EDGE], &c->cursor);
    if (rc != 0) {
        free(c);
        return gfsi_master_view_failed(view, rc);
    }

    *out = c;
    return 0;
}

int gfsi_master_cursor_next(struct gfsi_master_cursor *c, struct gfsi_master_inode *out)
{
    MDB_val key = {.mv_size = c->seek.len, .mv_data = c->seek.bytes};
    MDB_val rec;
    int rc = mdb_cursor_get(c->cursor, &key, &rec, c->begun ? MDB_NEXT : MDB_SET_RANGE);

    if (rc == 0 && !c->begun && c->skip_equal && key.mv_size == c->seek.len &&
        memcmp(key.mv_data, c->seek.bytes, c->seek.len) == 0) {
        rc = mdb_cursor_get(c->cursor, &key, &rec, MDB_NEXT);
    }

    c->begun = true;
    if (rc != 0) {
        return rc == MDB_NOTFOUND ? 0 : gfsi_master_view_failed(c->view, rc);
    }

    if (key.mv_size >= 8 && gfsi_master_from_be64(key.mv_data) != c->dir) {
        return 0;
    }

    rc = gfsi_master_view_edge(c->view, &key, &rec, out);
    return rc != 0 ? rc : 1;
}

void gfsi_master_cursor_close(struct gfsi_master_cursor *c)
{
    if (c != NULL) {
        mdb_cursor_close(c->cursor);
        free(c);
    }
}

/* ---- depth first ---------------------------------------------------------------------------- */

#define MAX_DEPTH     (GFSI_PATH_MAX / 2)
#define MAX_DEPTH_ALL 16384    /* about 1 kB of memory each */
#define NO_PATH       SIZE_MAX /* length of one that is too long */

struct level {
    struct gfsi_master_cursor *cursor;
    size_t path_len; /* of the directory this level lists */
};

struct gfsi_master_walk {
    struct gfsi_master_view *view;
    struct level *levels;
    size_t n;
    size_t cap;
    uint64_t start;
    uint64_t enter; /* directory given out last: its children come next */
    bool all;       /* also what has no path */
    char path[GFSI_PATH_MAX];
    size_t path_len;
};

static int push(struct gfsi_master_walk *w, uint64_t dir, const char *after, size_t after_len)
{
    int rc;

    if (w->n == (w->all ? MAX_DEPTH_ALL : MAX_DEPTH)) {
        return w->all ? 0 : GFS_ENAMETOOLONG;
    }

    if (!GFS_ARRAY_RESERVE(w->levels, w->n, w->cap)) {
        return GFS_ENOMEM;
    }

    rc = gfsi_master_cursor_open(w->view, dir, after, after_len, &w->levels[w->n].cursor);
    if (rc == 0) {
        w->levels[w->n].path_len = w->path_len;
        w->n++;
    }

    return rc;
}

int gfsi_master_walk_open(struct gfsi_master_view *view, uint64_t dir,
                          struct gfsi_master_walk **out)
{
    struct gfsi_master_walk *w = calloc(1, sizeof(*w));

    if (w == NULL) {
        return GFS_ENOMEM;
    }

    w->view = view;
    w->start = dir;
    w->enter = dir;
    *out = w;
    return 0;
}

void gfsi_master_walk_all(struct gfsi_master_walk *w)
{
    w->all = true;
}

static int append_name(struct gfsi_master_walk *w, const char *name, size_t len)
{
    size_t slash = w->path_len > 0 ? 1 : 0;

    if (w->path_len == NO_PATH || w->path_len + slash + len >= sizeof(w->path)) {
        w->path_len = NO_PATH;
        return w->all ? 0 : GFS_ENAMETOOLONG;
    }

    if (slash != 0) {
        w->path[w->path_len] = '/';
    }

    memcpy(w->path + w->path_len + slash, name, len);
    w->path_len += slash + len;
    w->path[w->path_len] = '\0';
    return 0;
}

int gfsi_master_walk_after(struct gfsi_master_walk *w, const char *path)
{
    uint64_t dir = w->start;

    w->enter = 0;
    for (;;) {
        size_t len = strcspn(path, "/");
        struct gfsi_master_inode inode;
        int rc;

        if (len == 0) {
            return GFS_EINVAL;
        }

        rc = push(w, dir, path, len);
        rc = rc != 0 ? rc : append_name(w, path, len);
        if (rc != 0) {
            return rc;
        }

        rc = gfsi_master_view_child(w->view, dir, path, len, &inode);
        if (rc == GFS_ENOENT) {
            return 0; /* removed since: continue behind its name */
        }

        if (rc != 0) {
            return rc;
        }

        dir = inode.id;
        if (path[len] == '\0') {
            w->enter = (inode.flags & GFSI_DIRECTORY) != 0 ? dir : 0;
            return 0;
        }

        if ((inode.flags & GFSI_DIRECTORY) == 0) {
            return 0;
        }

        path += len + 1;
    }
}

int gfsi_master_walk_next(struct gfsi_master_walk *w, struct gfsi_master_inode *out,
                          const char **path)
{
    int rc;

    if (w->enter != 0) {
        rc = push(w, w->enter, "", 0);
        w->enter = 0;
        if (rc != 0) {
            return rc;
        }
    }

    while (w->n > 0) {
        struct level *top = &w->levels[w->n - 1];

        w->path_len = top->path_len;
        rc = gfsi_master_cursor_next(top->cursor, out);
        if (rc < 0) {
            return rc;
        }

        if (rc == 1) {
            rc = append_name(w, out->name.s, out->name.len);
            if (rc != 0) {
                return rc;
            }

            w->enter = (out->flags & GFSI_DIRECTORY) != 0 ? out->id : 0;
            *path = w->path_len == NO_PATH ? "" : w->path;
            return 1;
        }

        gfsi_master_cursor_close(top->cursor);
        w->n--;
    }

    return 0;
}

void gfsi_master_walk_prune(struct gfsi_master_walk *w)
{
    w->enter = 0;
}

void gfsi_master_walk_close(struct gfsi_master_walk *w)
{
    if (w == NULL) {
        return;
    }

    while (w->n > 0) {
        gfsi_master_cursor_close(w->levels[--w->n].cursor);
    }

    free(w->levels);
    free(w);
}
