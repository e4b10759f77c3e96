/* What keeps a mount from going, or from becoming read-only: its writers, and the changes that its origin lacks. */
#include "service/change_priv.h"

#include "writers/writers_priv.h"

struct search {
    struct gfsi_master_view *view;
    uint32_t mount_id;
    uint64_t open; /* an inode, or 0 */
    bool unsaved;
    bool unnamed; /* a closed file of O_TMPFILE, which no origin will get */
};

/* A writer that still copies its file has no mark yet. */
static void look_at_writer(void *arg, const struct gfsi_master_writer *writer)
{
    struct search *s = arg;
    struct gfsi_master_inode inode;

    if (s->open == 0 && writer->copies &&
        gfsi_master_view_inode(s->view, writer->inode_id, &inode) == 0 &&
        inode.mount_id == s->mount_id) {
        s->open = inode.id;
    }
}

/* Until one is found that settles the matter. */
static int look_at_marks(struct search *s, uint64_t list, enum gfsi_master_mount_change change)
{
    struct gfsi_master_todo at = {.mount_id = list};
    struct gfsi_master_inode inode;
    int rc = 0;

    while (s->open == 0 && (!s->unsaved || change == GFSI_MOUNT_UPDATE) &&
           (rc = gfsi_master_view_next_todo(s->view, &at)) == 1 && at.mount_id == list) {
        rc = gfsi_master_view_inode(s->view, at.inode_id, &inode);
        if (rc != 0 && rc != GFS_ENOENT) { /* a removed file has a mark, too */
            return rc;
        }

        s->open = rc == 0 && (inode.flags & GFSI_OPEN) != 0 ? inode.id : 0;
        if (rc == 0 && gfsi_master_is_unnamed(&inode)) {
            s->unnamed = true;
        } else {
            s->unsaved = true;
        }
    }

    return rc < 0 && rc != GFS_ENOENT ? rc : 0;
}

int gfsi_master_mount_check_unused(struct gfsi_master_request *r, struct gfsi_master_view *view,
                                   uint32_t mount_id, const char *path,
                                   enum gfsi_master_mount_change change, struct gfs_err *err)
{
    const char *stays = change == GFSI_MOUNT_UNMOUNT ? "mounted" : "writable";
    struct search s = {.view = view, .mount_id = mount_id};
    int rc = look_at_marks(&s, mount_id, change);

    rc = rc != 0 ? rc : look_at_marks(&s, GFSI_TODO_KEPT | mount_id, change);
    if (rc != 0) {
        return rc;
    }

    if (change !=
        GFSI_MOUNT_UNMOUNT) { /* else such a writer fails before it has changed anything */
        gfsi_master_writers_each(r->m->writers, gfsi_master_write_term(r), look_at_writer, &s);
    }

    if (s.open != 0 || (s.unsaved && change != GFSI_MOUNT_UPDATE)) {
        char writer[GFS_ERR_TEXT_MAX] = ""; /* also tells when a dead one is given up */

        if (s.open != 0) {
            gfsi_master_writers_describe(r->m->writers, s.open, writer);
        }

        return gfs_err_set(err, GFS_EPRECONDITION,
                           "%s stays %s: a file is being written there, or its origin lacks "
                           "changes. Stop the writers, run 'fs persist' on it, and try again%s%s",
                           path, stays, *writer != '\0' ? ". Open: " : "", writer);
    }

    return s.unnamed && change != GFSI_MOUNT_UPDATE
               ? gfs_err_set(err, GFS_EPRECONDITION,
                             "%s stays %s: a program has a file without a name (O_TMPFILE) "
                             "there. If its node is gone, the file goes after "
                             "goosefs.user.file.removed.timeout",
                             path, stays)
               : 0;
}
