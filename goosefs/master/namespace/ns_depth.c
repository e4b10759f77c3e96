/* How long the paths below a directory are: a rename changes all of them at once. */
#include "namespace/ns_store_priv.h"

#include <stdlib.h>

#include <gfs/base/array.h>

/* A directory that is to be looked through. */
struct place {
    uint64_t id;
    size_t len; /* of its path, from the directory where the search began */
};

struct search {
    struct gfsi_master_view *view;
    struct place *stack;
    size_t n;
    size_t cap;
    size_t room;
    size_t left; /* entries that it may look at still */
};

static int push(struct search *s, uint64_t id, size_t len)
{
    if (!GFS_ARRAY_RESERVE(s->stack, s->n, s->cap)) {
        return GFS_ENOMEM;
    }

    s->stack[s->n++] = (struct place){id, len};
    return 0;
}

static int look_through(struct search *s, const struct place *dir)
{
    struct gfsi_master_cursor *cursor = NULL;
    struct gfsi_master_inode inode;
    int rc = gfsi_master_cursor_open(s->view, dir->id, "", 0, &cursor);

    while (rc == 0 && (rc = gfsi_master_cursor_next(cursor, &inode)) == 1) {
        size_t len = dir->len + 1 + inode.name.len;

        if (len > s->room) {
            break;
        }

        rc = s->left == 0                          ? GFS_EBUSY
             : (inode.flags & GFSI_DIRECTORY) == 0 ? 0
                                                   : push(s, inode.id, len);
        s->left -= s->left != 0;
    }

    gfsi_master_cursor_close(cursor);
    return rc;
}

int gfsi_master_view_outgrows(struct gfsi_master_view *view, uint64_t dir, size_t room,
                              size_t looks_max)
{
    struct search s = {.view = view, .room = room, .left = looks_max};
    int rc = push(&s, dir, 0);

    while (rc == 0 && s.n > 0) {
        struct place next = s.stack[--s.n];

        rc = look_through(&s, &next);
    }

    free(s.stack);
    return rc;
}
