/* What a client may do on a mount that can be written: which names it may give, and whether its kernel has judged the
 * caller by what holds now (docs/decisions/018-who-may-write.md). */
#include "service/change_priv.h"

#include <string.h>

#include <gfs/base/name.h>

#include "namespace/write_type_priv.h"
#include "origin/default_access_priv.h"
#include "writeback/follow_priv.h"

#include <gfs/ticket/change_log.h>

/* As file systems that have 34 bits for the seconds: from 1901 to 2446. */
#define DATE_MIN  (-(INT64_C(1) << 31) * 1000)
#define DATE_MAX  (((INT64_C(1) << 34) - (INT64_C(1) << 31)) * 1000 - 1)
#define LOOKS_MAX 2000 /* entries below a directory that gets another name: a few ms */

/* ---- rights --------------------------------------------------------------------------------- */

uint64_t gfsi_master_rights_of(const struct gfsi_master_inode *inode)
{
    return gfs_rights_number(inode->owner.s, inode->owner.len, inode->group.s, inode->group.len,
                             inode->mode);
}

static uint32_t shown_mode(struct gfsi_master_view *view, struct gfsi_master_inode inode)
{
    struct gfsi_master_default_access defaults;

    if ((inode.flags & GFSI_MOUNT_POINT) != 0) {
        gfsi_master_default_access_root(view, &inode, &defaults);
    }

    return inode.mode;
}

static uint32_t permits(struct gfsi_master_view *view, const struct gfsi_master_inode *inode,
                        bool gated)
{
    struct gfsi_master_inode at = *inode;

    while (at.id != GFSI_ROOT_ID) {
        if (gfsi_master_view_inode(view, at.parent_id, &at) != 0 ||
            ((gated ? shown_mode(view, at) : at.mode) & 01) == 0) {
            return 0;
        }
    }

    return GFSI_REACHABLE | ((gated ? shown_mode(view, *inode) : inode->mode) & 07);
}

uint32_t gfsi_master_permits_all(struct gfsi_master_view *view,
                                 const struct gfsi_master_inode *inode)
{
    return permits(view, inode, true);
}

uint32_t gfsi_master_permits_admitted(struct gfsi_master_view *view,
                                      const struct gfsi_master_inode *inode)
{
    return permits(view, inode, false);
}

static int changed(struct gfs_err *err)
{
    return gfs_err_set(err, GFS_ESTALE, "permissions or the owner have changed: look again");
}

int gfsi_master_permit(const struct gfsi_master_inode *inode, uint64_t judged_by,
                       struct gfs_err *err)
{
    return judged_by == 0 || judged_by == gfsi_master_rights_of(inode) ? 0 : changed(err);
}

int gfsi_master_permit_owner(const struct gfsi_master_inode *inode, uint64_t judged_by,
                             struct gfs_err *err)
{
    return judged_by == 0 || judged_by >> 32 == gfsi_master_rights_of(inode) >> 32 ? 0
                                                                                   : changed(err);
}

/* ---- owners and dates ----------------------------------------------------------------------- */

int gfsi_master_permit_ids(uint32_t uid, uint32_t gid, struct gfs_err *err)
{
    return uid != GFSI_NO_ID && gid != GFSI_NO_ID
               ? 0
               : gfs_err_set(err, GFS_EINVAL, "%" PRIu32 " is no user or group", GFSI_NO_ID);
}

int64_t gfsi_master_permit_date(int64_t ms)
{
    return ms < DATE_MIN ? DATE_MIN : ms > DATE_MAX ? DATE_MAX : ms;
}

/* ---- names ---------------------------------------------------------------------------------- */

/* A client renames a file that was removed and is still open there. The name belongs to that file. If somebody else has
 * another one there by now, the client has to look again. */
static int check_hidden(struct gfsi_master_request *r, const char *hidden, uint64_t dir,
                        const char *name, struct gfs_err *err)
{
    char expected[GFS_NAME_HIDDEN_SIZE];
    struct gfsi_master_inode inode;
    int rc = gfsi_master_view_child(r->view, dir, name, strlen(name), &inode);

    if (rc != 0) {
        return rc == GFS_ENOENT ? 0 : rc; /* the change itself says so, if that is an error */
    }

    gfs_name_hidden(inode.id, expected);
    return strcmp(hidden, expected) == 0 && (inode.flags & GFSI_DIRECTORY) == 0
               ? 0
               : gfs_err_set(err, GFS_ESTALE, "'%s' is another file by now", name);
}

int gfsi_master_permit_rename(struct gfsi_master_request *r, const Goosefs__V1__RenameRequest *q,
                              struct gfs_err *err)
{
    if (gfs_name_is_hidden(q->name)) {
        return gfs_err_set(err, GFS_ENOENT, "a removed file gets no other name");
    }

    bool hides = gfs_name_is_hidden(q->to_name) && q->parent_id == q->to_parent_id && !q->exchange;
    int rc = hides ? check_hidden(r, q->to_name, q->parent_id, q->name, err)
                   : gfs_name_check(q->to_name, err);

    if (rc == 0 && q->exchange) { /* what is there gets the first name */
        rc = gfs_name_check(q->name, err);
    }

    if (rc != 0 || *q->keep_as == '\0') {
        return rc;
    }

    return gfs_name_is_hidden(q->keep_as)
               ? check_hidden(r, q->keep_as, q->to_parent_id, q->to_name, err)
               : gfs_err_set(err, GFS_EPERM, "'%s' is no name for a removed file", q->keep_as);
}

/* A name in a directory of a mount. */
struct place {
    struct gfsi_master_mount mount;
    size_t len;       /* of its path */
    size_t mount_len; /* ... of which this is the mount's */
};

/* False: the change itself fails, and says why. */
static bool find_place(struct gfsi_master_request *r, const struct gfsi_master_inode *dir,
                       const char *name, struct place *out)
{
    char path[GFSI_PATH_MAX];

    if (dir->mount_id == 0 || gfsi_master_view_mount(r->view, dir->mount_id, &out->mount) != 0 ||
        gfsi_master_view_path(r->view, dir->id, path, sizeof(path)) != 0) {
        return false;
    }

    out->len = strlen(path) + 1 + strlen(name);
    out->mount_len = strcmp(out->mount.path, "/") == 0 ? 0 : strlen(out->mount.path);
    return true;
}

int gfsi_master_permit_path(struct gfsi_master_request *r, const struct gfsi_master_inode *dir,
                            const char *name, struct gfs_err *err)
{
    struct place at;
    size_t len;

    if (!find_place(r, dir, name, &at)) {
        return 0;
    }

    len = at.len - at.mount_len; /* with one slash, which a bucket has behind a directory */
    return gfsi_master_origin_takes(r->m, &at.mount, len)
               ? 0
               : gfs_err_set(err, GFS_ENAMETOOLONG,
                             "the origin of %s takes paths of %zu bytes, this has %zu",
                             at.mount.path, gfsi_master_origin_path_max(r->m, &at.mount), len);
}

/* What `name` in `from` is gets the name `to_name` in `to`, and all below it a new path. What is only found by a long search
 * may pass: then the origin keeps it where it is (writeback/follow_step.c). */
static int permit_tree(struct gfsi_master_request *r, const struct gfsi_master_inode *from,
                       const char *name, const struct gfsi_master_inode *to, const char *to_name,
                       struct gfs_err *err)
{
    struct gfsi_master_inode tree;
    struct place before;
    struct place after;
    size_t max;

    if (gfsi_master_view_child(r->view, from->id, name, strlen(name), &tree) != 0 ||
        (tree.flags & GFSI_DIRECTORY) == 0 || tree.child_count == 0 ||
        !find_place(r, to, to_name, &after) || !find_place(r, from, name, &before) ||
        after.len <= before.len) {
        return 0; /* what has a path that is too long may get another such one */
    }

    max = after.mount_len + gfsi_master_origin_path_max(r->m, &after.mount);
    max = max < GFSI_PATH_MAX ? max : GFSI_PATH_MAX - 1;
    return gfsi_master_view_outgrows(r->view, tree.id, after.len < max ? max - after.len : 0,
                                     LOOKS_MAX) == 1
               ? gfs_err_set(err, GFS_ENAMETOOLONG,
                             "the path of something below '%s' would be too long there", name)
               : 0;
}

static int permit_write_type(struct gfsi_master_request *r, const struct gfsi_master_inode *from,
                             const char *name, const struct gfsi_master_inode *to, uint32_t uid,
                             struct gfs_err *err)
{
    struct gfsi_master_inode inode;
    char mover[16];

    if (uid == 0 || from->id == to->id ||
        gfsi_master_view_child(r->view, from->id, name, strlen(name), &inode) != 0) {
        return 0;
    }

    const int rc =
        gfsi_master_view_move_weakens(r->view, &inode, from, to, gfsi_master_id_text(uid, mover),
                                      (enum gfsi_master_write_type)r->m->write_type);

    return rc != 1 ? rc
                   : gfs_err_set(err, GFS_EPERM,
                                 "moving '%s' would weaken the write type of another user's files",
                                 name);
}

int gfsi_master_permit_move(struct gfsi_master_request *r, const struct gfsi_master_inode *from,
                            const struct gfsi_master_inode *to, const Goosefs__V1__RenameRequest *q,
                            struct gfs_err *err)
{
    /* An open file that is removed gets a hidden name, which no origin sees. */
    int rc = gfs_name_is_hidden(q->to_name) ? 0 : gfsi_master_permit_path(r, to, q->to_name, err);

    rc = rc != 0 ? rc : permit_tree(r, from, q->name, to, q->to_name, err);
    rc = rc != 0 ? rc : permit_write_type(r, from, q->name, to, q->uid, err);
    if (rc != 0 || !q->exchange) {
        return rc;
    }

    rc = permit_tree(r, to, q->to_name, from, q->name, err);
    return rc != 0 ? rc : permit_write_type(r, to, q->to_name, from, q->uid, err);
}
