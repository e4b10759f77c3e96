/* What is left to do at the origin, read from the marks. ns_step.c records how far it is.
 *
 * A piece of work is ready when the directories above its place are where they belong, and the origin has
 * nothing else under its name that is needed still. So work that waits, waits for other work. Names that
 * were exchanged, or a directory that moved below its own former name, wait for each other: then one of
 * them is moved aside first, to the root of the mount.
 *
 * The leader keeps two rules. A piece of work begins after the entry that says so was applied, with the mark
 * and the paths that the namespace has then. And none begins that has a path which is the same as, above or
 * below that of one which may still change something at the origin, or whose end may still be recorded. A new
 * leader waits until the work of the former one has ended, and begins it again.
 *
 * An origin that can rename does so instead of a copy, and says that when it begins. Between the rename and the
 * entry about its end, readers do not find what has moved, and have to ask again; and the inode can't get
 * another name. */
#include "namespace/ns_store_priv.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include <gfs/base/hash.h>
#include <gfs/base/str.h>

#include "namespace/era_priv.h"

#define ASIDE     ".goosefs-moved-"
#define CHAIN_MAX 64 /* a longer one counts as a circle: moving aside is never wrong */

/* Something that the origin has in a directory, and readers don't see there. 1 or 0. */
static int find_hidden_in(struct gfsi_master_view *view, uint64_t dir, uint64_t *out)
{
    MDB_val key;
    MDB_val rec;
    int rc = gfsi_master_view_first_of(view, GFSI_T_HIDDEN, dir, &key, &rec);

    if (rc == 1) {
        *out = gfsi_master_from_be64(rec.mv_data);
    }

    return rc;
}

/* Whether the origin renames `id`, or a directory above the place where the origin has it. 1: *out, which is 0 if that place
 * leads to no mount. */
static int find_renaming(struct gfsi_master_view *view, uint64_t id, uint64_t *out)
{
    *out = 0;
    for (struct gfsi_master_ascent up = {0, 0}; !gfsi_master_ascent_loops(&up, id);) {
        struct gfsi_master_inode inode = {.flags = GFSI_MOVED};
        struct gfsi_master_mark mark;
        int rc = gfsi_master_view_inode(view, id, &inode);

        if ((rc != 0 && rc != GFS_ENOENT) || (inode.flags & GFSI_MOUNT_POINT) != 0) {
            return rc;
        }

        if ((inode.flags & GFSI_MOVED) == 0) {
            id = inode.parent_id;
            continue;
        }

        rc = gfsi_master_view_mark(view, id, &mark);
        if (rc != 0 || mark.at.len == 0) {
            return rc == 0 || rc == GFS_ENOENT ? 1 : rc;
        }

        if ((mark.flags & GFSI_MARK_RENAMING) != 0) {
            *out = id;
            return 1;
        }

        id = gfsi_master_from_be64(mark.at.bytes);
    }

    return 1;
}

/* What was removed goes after all that the origin has in it, and a copy after what it is a copy of, if the
 * origin may have renamed that. */
static int find_blocker_of_removed(struct gfsi_master_view *view, uint64_t id, uint64_t *out)
{
    struct gfsi_master_mark mark;
    int rc = find_hidden_in(view, id, out);

    rc = rc != 0 ? rc : gfsi_master_view_mark(view, id, &mark);
    if (rc != 0 || mark.writer == 0) {
        return rc;
    }

    id = mark.writer;
    rc = gfsi_master_view_mark(view, id, &mark);
    if (rc != 0 || (mark.flags & GFSI_MARK_RENAMING) == 0) {
        return rc == GFS_ENOENT ? 0 : rc;
    }

    *out = id;
    return 1;
}

int gfsi_master_find_blocker(struct gfsi_master_view *view, uint64_t id, uint64_t *out)
{
    struct gfsi_master_edge_key name;
    struct gfsi_master_inode inode;
    int rc = find_renaming(view, id, out);

    if (rc != 0) {
        return rc == 1 && *out == id ? 0 : rc; /* what has begun goes on */
    }

    rc = gfsi_master_view_inode(view, id, &inode);
    if (rc != 0) {
        return rc == GFS_ENOENT ? find_blocker_of_removed(view, id, out) : rc;
    }

    *out = 0;
    if ((inode.flags & GFSI_OPEN) != 0) {
        return 1;
    }

    gfsi_master_edge_key(&name, inode.parent_id, inode.name.s, inode.name.len);
    while ((inode.flags & GFSI_MOUNT_POINT) == 0) {
        rc = gfsi_master_view_inode(view, inode.parent_id, &inode);
        if (rc != 0) {
            return rc == GFS_ENOENT ? gfsi_master_view_failed(view, MDB_CORRUPTED) : rc;
        }

        *out = (inode.flags & (GFSI_WRITTEN | GFSI_MOVED)) != 0 ? inode.id : *out;
    }

    if (*out != 0) {
        return 1;
    }

    rc = gfsi_master_view_hidden(view, &name, out);
    return rc == 0 ? 1 : rc == GFS_ENOENT ? 0 : rc;
}

static int waits_for_itself(struct gfsi_master_view *view, uint64_t id)
{
    uint64_t at = id;

    for (int i = 0; i < CHAIN_MAX; i++) {
        int rc = gfsi_master_find_blocker(view, at, &at);

        if (rc != 1 || at == 0 || at == id) {
            return rc < 0 ? rc : rc == 1 && at == id;
        }
    }

    return 1;
}

uint64_t gfsi_master_view_last_blocker(struct gfsi_master_view *view, uint64_t id)
{
    uint64_t next;

    for (int i = 0; i < CHAIN_MAX && gfsi_master_find_blocker(view, id, &next) == 1 && next != 0;
         i++) {
        id = next;
    }

    return id;
}

int gfsi_master_aside_name(struct gfsi_master_view *view, uint32_t mount_id, uint64_t id,
                           struct gfsi_master_edge_key *out)
{
    struct gfsi_master_mount mount;
    char name[64];
    int n = snprintf(name, sizeof(name), ASIDE "%" PRIu64, id);
    int rc = gfsi_master_view_mount(view, mount_id, &mount);

    if (rc == 0) {
        gfsi_master_edge_key(out, mount.inode_id, name, (size_t)n);
    }

    return rc == GFS_ENOENT ? gfsi_master_view_failed(view, MDB_CORRUPTED) : rc;
}

/* Where the origin has it. What has a path that is too long waits until that is shorter, and holds up nothing else. */
static int find_from(struct gfsi_master_view *view, const struct gfsi_master_inode *inode,
                     struct gfsi_master_work *work)
{
    int rc = gfsi_master_view_ufs_path(view, inode, work->from, sizeof(work->from));

    work->too_long = rc == GFS_ENAMETOOLONG;
    *work->from = work->too_long ? '\0' : *work->from;
    return work->too_long ? 0 : rc;
}

/* Whether the delete that followed an earlier stay under `name` is still due. It would take the inode for that leftover, if a
 * rename brought the inode there again. 1 or 0. */
static int has_leftover(struct gfsi_master_view *view, const struct gfsi_master_edge_key *name)
{
    struct gfsi_master_mark mark;
    uint64_t id;
    int rc = gfsi_master_view_hidden(view, name, &id);

    rc = rc != 0 ? rc : gfsi_master_view_mark(view, id, &mark);
    return rc == 0 ? mark.writer == 0 : rc == GFS_ENOENT ? 0 : rc;
}

/* An inode whose work can't be done yet. Is it in the way of what it waits for, or on its way aside? */
static int plan_aside(struct gfsi_master_view *view, const struct gfsi_master_inode *inode,
                      const struct gfsi_master_mark *mark, struct gfsi_master_work *work)
{
    struct gfsi_master_edge_key name;
    int rc = work->renaming                     ? 1
             : (inode->flags & GFSI_MOVED) != 0 ? waits_for_itself(view, inode->id)
                                                : 0;

    rc = rc == 1   ? gfsi_master_aside_name(view, mark->mount_id, inode->id, &name)
         : rc != 0 ? rc
                   : 1;
    if (rc != 0 || gfsi_master_is_same_name(&name, &mark->at)) {
        return rc < 0 ? rc : 0;
    }

    rc = work->renaming ? 0 : has_leftover(view, &name);
    rc = rc != 0 ? rc : find_from(view, inode, work);
    if (rc != 0 || work->too_long) {
        return rc < 0 ? rc : 0;
    }

    work->kind = GFSI_WORK_COPY;
    work->aside = true;
    work->to_dir = gfsi_master_from_be64(name.bytes);
    memcpy(work->to, name.bytes + 8, name.len - 8);
    work->to[name.len - 8] = '\0';
    return 0;
}

static int plan_removed(struct gfsi_master_view *view, const struct gfsi_master_mark *mark,
                        struct gfsi_master_work *work)
{
    struct gfsi_master_inode removed = {.id = work->inode_id, .flags = GFSI_MOVED};
    uint64_t blocker;
    int rc = gfsi_master_find_blocker(view, work->inode_id, &blocker);

    if (rc != 0) {
        return rc < 0 ? rc : 0;
    }

    rc = find_from(view, &removed, work);
    work->kind = rc != 0 || work->too_long ? GFSI_WORK_WAITS : GFSI_WORK_DELETE;
    work->from_dir = gfsi_master_from_be64(mark->at.bytes);
    work->tree = (mark->flags & GFSI_MARK_TREE) != 0;
    return rc;
}

/* Whether the directory of an inode has to change first. Most of what waits does so for this reason, and it costs the
 * same however deep that is. What has moved may be in the way of others, and is looked at as a whole. */
static int waits_for_parent(struct gfsi_master_view *view, const struct gfsi_master_inode *inode)
{
    struct gfsi_master_inode parent;
    int rc;

    if ((inode->flags & (GFSI_MOVED | GFSI_MOUNT_POINT)) != 0) {
        return 0;
    }

    rc = gfsi_master_view_inode(view, inode->parent_id, &parent);
    if (rc != 0) {
        return rc == GFS_ENOENT ? gfsi_master_view_failed(view, MDB_CORRUPTED) : rc;
    }

    return (parent.flags & (GFSI_WRITTEN | GFSI_MOVED)) != 0;
}

int gfsi_master_view_holders(struct gfsi_master_view *view, uint64_t id,
                             struct gfsi_master_holders *out)
{
    struct gfsi_master_mark mark;
    int rc = gfsi_master_view_mark(view, id, &mark);

    if (rc == 0) {
        out->kept = (mark.flags & GFSI_MARK_KEPT) != 0;
        out->lags = (mark.flags & GFSI_MARK_LAGS) != 0;
        out->synced = (mark.flags & GFSI_MARK_SYNCED) != 0;
        out->flushed = (mark.flags & GFSI_MARK_FLUSHED) != 0;
        out->unfinished = (mark.flags & GFSI_MARK_UNFINISHED) != 0;
        out->writer = mark.writer;
        out->proof = mark.proof;
        out->mark = mark.number;
        out->n = mark.n_workers;
        memcpy(out->workers, mark.workers, sizeof(out->workers));
    }

    return rc;
}

/* The same number for what the same user has done on the same client and mount. A silent origin holds up only its own shares. */
static uint64_t share_of(const struct gfsi_master_inode *inode, uint64_t writer)
{
    const uint64_t key[] = {writer >> 32, inode->mount_id};
    const uint64_t hash = gfs_hash_bytes(GFS_HASH_INIT, key, sizeof(key));

    return gfs_hash_bytes(hash, inode->owner.s, inode->owner.len);
}

bool gfsi_master_view_has_share(struct gfsi_master_view *view, uint64_t id, uint64_t share)
{
    struct gfsi_master_inode inode;
    struct gfsi_master_mark mark;

    return gfsi_master_view_inode(view, id, &inode) == 0 && (inode.flags & GFSI_OPEN) == 0 &&
           gfsi_master_view_mark(view, id, &mark) == 0 && share_of(&inode, mark.writer) == share;
}

static int plan(struct gfsi_master_view *view, uint64_t id, struct gfsi_master_work *work)
{
    struct gfsi_master_inode inode;
    struct gfsi_master_mark mark;
    uint64_t blocker;
    bool moved;
    int rc = gfsi_master_view_mark(view, id, &mark);

    if (rc != 0) {
        return rc;
    }

    work->inode_id = id;
    work->mark = mark.number;
    work->kind = GFSI_WORK_WAITS;
    work->tree = false;
    work->aside = false;
    work->too_long = false;
    work->inherited = false;
    work->is_edit = false;
    work->length = 0;
    work->share = 0;
    *work->from = '\0';
    *work->to = '\0';
    work->directory = (mark.flags & GFSI_MARK_DIRECTORY) != 0;
    work->renaming = (mark.flags & GFSI_MARK_RENAMING) != 0;
    work->copying = (mark.flags & GFSI_MARK_COPYING) != 0;
    work->unfinished = (mark.flags & GFSI_MARK_UNFINISHED) != 0;
    work->synced = (mark.flags & GFSI_MARK_SYNCED) != 0;
    work->replaces_other = (mark.flags & GFSI_MARK_REPLACES) != 0;
    work->expected = mark.expected;
    work->writer = mark.writer;
    work->n_workers = mark.n_workers;
    memcpy(work->workers, mark.workers, mark.n_workers * sizeof(mark.workers[0]));
    if ((mark.flags & GFSI_MARK_KEPT) != 0) {
        return 0;
    }

    rc = gfsi_master_view_inode(view, work->inode_id, &inode);
    if (rc == 0 && mark.at.len == 0) {
        work->expected.since_ms = gfsi_master_era_time_of(inode.node);
    }

    const int inherited = gfsi_master_era_has_begun_since(view, work->expected.since_ms);

    work->inherited = inherited == 1;
    rc = inherited < 0 ? inherited : rc;
    if (rc != 0) {
        return rc == GFS_ENOENT ? plan_removed(view, &mark, work) : rc;
    }

    work->is_edit = !work->directory && inode.edit_of != 0;
    work->length = inode.length;
    work->share = share_of(&inode, mark.writer);
    rc = gfsi_master_is_unnamed(&inode) ? 1 : waits_for_parent(view, &inode);
    if (rc != 0) {
        return rc < 0 ? rc : 0;
    }

    rc = gfsi_master_find_blocker(view, inode.id, &blocker);
    rc = rc != 0 ? rc : (mark.flags & GFSI_MARK_ASIDE) != 0;
    if (rc != 0) {
        return rc < 0 ? rc : plan_aside(view, &inode, &mark, work);
    }

    moved = (inode.flags & GFSI_MOVED) != 0;
    rc = moved ? find_from(view, &inode, work) : 0;
    inode.flags &= ~(uint32_t)GFSI_MOVED;
    if (rc != 0 || work->too_long) {
        return rc;
    }

    rc = gfsi_master_view_ufs_path(view, &inode, work->to, sizeof(work->to));
    if (rc != 0) {
        work->too_long = rc == GFS_ENAMETOOLONG;
        *work->to = '\0';
        return work->too_long ? 0 : rc;
    }

    work->to_dir = inode.parent_id;
    work->kind = moved ? GFSI_WORK_COPY : work->directory ? GFSI_WORK_MKDIR : GFSI_WORK_UPLOAD;
    return 0;
}

/* A rename whose end is unknown is not repeated while that of a directory above either of its paths is unknown, too. It might find
 * the inode at neither, and take it for deleted. */
int gfsi_master_view_work(struct gfsi_master_view *view, uint64_t id, struct gfsi_master_work *work)
{
    struct gfsi_master_mark mark;
    uint64_t above;
    int rc = plan(view, id, work);

    if (rc != 0 || !work->renaming || work->kind != GFSI_WORK_COPY) {
        return rc;
    }

    rc = gfsi_master_view_mark(view, id, &mark);
    rc = rc != 0 ? rc : find_renaming(view, gfsi_master_from_be64(mark.at.bytes), &above);
    rc = rc != 0 ? rc : find_renaming(view, work->to_dir, &above);
    work->kind = rc != 0 ? GFSI_WORK_WAITS : work->kind;
    return rc < 0 ? rc : 0;
}

int gfsi_master_view_next_left(struct gfsi_master_view *view, struct gfsi_master_todo *at,
                               struct gfsi_master_left *out)
{
    uint32_t mount_id = (uint32_t)at->mount_id;
    int rc;

    while ((rc = gfsi_master_view_next_todo(view, at)) == 1 && at->mount_id == mount_id) {
        struct gfsi_master_inode left = {.id = at->inode_id, .flags = GFSI_MOVED};
        struct gfsi_master_mark mark;

        rc = gfsi_master_view_mark(view, at->inode_id, &mark);
        if (rc != 0) {
            return rc == GFS_ENOENT ? gfsi_master_view_failed(view, MDB_CORRUPTED) : rc;
        }

        /* Not the copies of what is on its way: these belong to another step. */
        if ((mark.flags & GFSI_MARK_TREE) == 0 || mark.writer != 0) {
            continue;
        }

        rc = gfsi_master_view_ufs_path(view, &left, out->path, sizeof(out->path));
        if (rc != GFS_ENAMETOOLONG) {
            out->parent_id = gfsi_master_from_be64(mark.at.bytes);
            gfs_str_copy(out->how, sizeof(out->how), mark.expected.version);
            return rc != 0 ? rc : 1;
        }
    }

    return rc < 0 ? rc : 0;
}
