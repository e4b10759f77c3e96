/* Names that are removed, moved and replaced.
 *
 * A file that loses its last name while it is in use here gets a hidden name in its directory. So it can be read and written until
 * its last handle is closed, by a successor, too: session.h has the node and the directory.
 *
 * Each request is one change at the backend, which carries it out once: a successor that repeats it gets the result that its
 * predecessor did not tell, whatever it finds now. */
#include "fuse_priv.h"

#include <errno.h>
#include <limits.h>
#include <sys/stat.h>

#include <gfs/base/log.h>
#include <gfs/base/name.h>

bool gfsi_fuse_remove_hidden(struct gfs_fuse *fuse, uint64_t node, uint64_t dir, uint32_t handles)
{
    char hidden[GFS_NAME_HIDDEN_SIZE];
    size_t ticket;

    if (!gfsi_fuse_tombstone_begin_delete(&fuse->inodes, node, handles, &ticket)) {
        return false;
    }

    /* A resent RELEASE may have fewer unlocks before this, and must not get an unlock's operation id here. */
    if (gfsi_fuse_worker_self() != NULL) {
        gfsi_fuse_worker_self()->changes |= UINT32_C(1) << 20;
    }
    gfs_name_hidden(node, hidden);
    int rc = fuse->inodes.writing->remove(fuse->config.backend.ctx, dir, hidden, false);
    if (rc == GFS_ENOENT || rc == GFS_ESTALE) { /* an rmdir may have just moved it to the root */
        rc = fuse->inodes.writing->remove(fuse->config.backend.ctx, dir, hidden, false);
    }
    gfsi_fuse_tombstone_end_delete(&fuse->inodes, ticket);
    if (rc != 0 && rc != GFS_ENOENT && rc != GFS_ESTALE) {
        gfs_warn("fuse", "a removed file stays under its hidden name", "name=%s error=%s", hidden,
                 gfs_err_name(rc));
    }
    return rc != GFS_ENOENT;
}

void gfsi_fuse_op_forget(fuse_req_t req, fuse_ino_t ino, uint64_t lookups)
{
    struct gfs_fuse *fuse = fuse_req_userdata(req);
    const uint64_t node = gfsi_fuse_backend_node(fuse, ino);
    const bool known = gfsi_fuse_inode_count_lookups(&fuse->inodes, node, -(int64_t)lookups);
    const uint64_t dir = known ? 0 : gfsi_fuse_tombstone_drop(&fuse->inodes, node);

    if (dir != 0) {
        gfsi_fuse_remove_hidden(fuse, node, dir, 0);
    }
    fuse_reply_none(req);
}

/* What becomes of the node that a request takes a name from. */
struct victim {
    enum { NO_NODE, HAS_OTHER_NAMES, HIDDEN, DELETED } fate;
    uint64_t dir, node;
    const char *name;
    char hidden[GFS_NAME_HIDDEN_SIZE]; /* HIDDEN */
    size_t ticket;                     /* DELETED */
};

static int begin_removal(struct gfs_fuse *fuse, uint64_t dir, const char *name, struct victim *out)
{
    const struct gfs_fuse_backend *b = &fuse->config.backend;
    struct gfs_fuse_attr attr;
    char link[PATH_MAX + 1];
    int rc = b->ops->lookup(b->ctx, dir, name, &attr);

    link[0] = '\0';
    if (rc == 0 && S_ISLNK(attr.mode)) {
        rc = b->ops->readlink(b->ctx, attr.node, link, sizeof(link));
    }
    if (rc != 0) {
        return gfs_err_retryable(rc) ? rc : 0; /* the change itself says what is wrong */
    }

    out->dir = dir;
    out->name = name;
    out->node = attr.node;
    gfsi_fuse_await_releases(fuse, attr.node);
    if (!S_ISDIR(attr.mode) && attr.links > 0) {
        out->fate = HAS_OTHER_NAMES;
        return 0;
    }

    rc = gfsi_fuse_tombstone_add(&fuse->inodes, dir, name, &attr, link);
    if (rc == 0 && gfsi_fuse_tombstone_begin_delete(&fuse->inodes, attr.node, 0, &out->ticket)) {
        out->fate = DELETED;
    } else if (rc == 0) {
        out->fate = HIDDEN;
        gfs_name_hidden(attr.node, out->hidden);
        gfsi_fuse_mode_hide(&fuse->inodes, attr.node, dir); /* for a successor that finds it done */
    }
    return rc;
}

static bool has_name(struct gfs_fuse *fuse, const struct victim *victim)
{
    const struct gfs_fuse_backend *b = &fuse->config.backend;
    struct gfs_fuse_attr attr;

    return victim->fate != NO_NODE &&
           b->ops->lookup(b->ctx, victim->dir, victim->name, &attr) == 0 &&
           attr.node == victim->node;
}

/* `rc`: of the change. */
static void end_removal(struct gfs_fuse *fuse, const struct victim *victim, int rc)
{
    const struct gfs_fuse_backend *b = &fuse->config.backend;
    struct gfs_fuse_attr attr;

    if (victim->fate == DELETED) {
        gfsi_fuse_tombstone_end_delete(&fuse->inodes, victim->ticket);
    }

    /* A successor that repeats a finished rename has taken the renamed file for the victim. */
    if (rc != 0 || (gfsi_fuse_worker_self()->again && has_name(fuse, victim))) {
        gfsi_fuse_tombstone_drop(&fuse->inodes, victim->node);
        /* After other errors it may be hidden. Masters with full disks still answer lookups. */
        if (victim->fate == HIDDEN &&
            (!gfs_err_retryable(rc) || (rc == GFS_ENOSPC && has_name(fuse, victim)))) {
            gfsi_fuse_mode_hide(&fuse->inodes, victim->node, 0);
        }
    } else if (victim->fate == HIDDEN) {
        gfsi_fuse_remove_hidden(fuse, victim->node, victim->dir, 0); /* if it was closed since */
    } else if (victim->fate == HAS_OTHER_NAMES &&
               gfsi_fuse_mode_is_open(&fuse->inodes, victim->node) &&
               b->ops->getattr(b->ctx, victim->node, &attr) == 0) {
        gfsi_fuse_attr_changed(fuse, &attr);
    }
}

static void remove_name(fuse_req_t req, fuse_ino_t parent, const char *name, bool directory)
{
    struct gfs_fuse *fuse = fuse_req_userdata(req);
    const struct gfs_fuse_backend *b = &fuse->config.backend;
    const uint64_t dir = gfsi_fuse_backend_node(fuse, parent);
    struct victim victim = {.fate = NO_NODE};
    int rc = begin_removal(fuse, dir, name, &victim);

    if (rc == 0) {
        rc = victim.fate == HIDDEN && !directory
                 ? b->ops->writing->rename(b->ctx, dir, name, dir, victim.hidden, 0, NULL)
                 : b->ops->writing->remove(b->ctx, dir, name, directory);
        end_removal(fuse, &victim, rc);
    }
    gfsi_fuse_reply_result(req, rc);
}

void gfsi_fuse_op_unlink(fuse_req_t req, fuse_ino_t parent, const char *name)
{
    remove_name(req, parent, name, false);
}

void gfsi_fuse_op_rmdir(fuse_req_t req, fuse_ino_t parent, const char *name)
{
    remove_name(req, parent, name, true);
}

struct place {
    fuse_ino_t parent;
    const char *name;
};

/* The kernel will have the directories at their new places. `keep_as`: the hidden name of the file that is replaced, or NULL. */
static int rename_noted(struct gfs_fuse *fuse, const struct place *from, const struct place *to,
                        unsigned flags, const char *keep_as)
{
    struct gfsi_fuse_dir_nodes *nodes = &fuse->dir_nodes;
    const uint64_t dir = gfsi_fuse_backend_node(fuse, from->parent);
    const uint64_t to_dir = gfsi_fuse_backend_node(fuse, to->parent);
    const bool exchange = (flags & RENAME_EXCHANGE) != 0;
    const uint64_t there = gfsi_fuse_dir_nodes_leave(nodes, from->parent, from->name);
    const uint64_t back = exchange ? gfsi_fuse_dir_nodes_leave(nodes, to->parent, to->name) : 0;
    const int rc = fuse->inodes.writing->rename(fuse->config.backend.ctx, dir, from->name, to_dir,
                                                to->name, flags, keep_as);

    gfsi_fuse_dir_nodes_arrive(nodes, there, to->parent, rc == 0 ? to->name : NULL);
    gfsi_fuse_dir_nodes_arrive(nodes, back, from->parent, rc == 0 ? from->name : NULL);
    return rc;
}

void gfsi_fuse_op_rename(fuse_req_t req, fuse_ino_t parent, const char *name, fuse_ino_t to_parent,
                         const char *to_name, unsigned int flags)
{
    struct gfs_fuse *fuse = fuse_req_userdata(req);
    const struct place from = {parent, name}, to = {to_parent, to_name};
    struct victim victim = {.fate = NO_NODE};

    if ((flags & ~(unsigned)(RENAME_EXCHANGE | RENAME_NOREPLACE)) != 0) {
        gfsi_fuse_reply_errno(req, EINVAL);
        return;
    }
    if (gfsi_fuse_refuse_name(req, to_name)) {
        return;
    }

    gfsi_fuse_before_change(fuse, to_parent);

    const uint64_t to_dir = gfsi_fuse_backend_node(fuse, to_parent);
    int rc = flags == 0 ? begin_removal(fuse, to_dir, to_name, &victim) : 0;

    if (rc == 0) {
        rc = rename_noted(fuse, &from, &to, flags, victim.fate == HIDDEN ? victim.hidden : NULL);
        end_removal(fuse, &victim, rc);
    }
    if (rc == GFS_ESTALE) {
        gfsi_fuse_renew(fuse, to_parent);
    }
    gfsi_fuse_reply_result(req, rc);
}
