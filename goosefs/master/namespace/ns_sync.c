/* Applying listings: the children of a directory become what the UFS showed.
 *
 * The batches of one listing carry one listing id. The first notes it in the directory, each marks
 * the children it names with it, and the last removes the children that do not carry it. A second
 * listing that begins in between takes the note over; the rest of the first is then refused.
 *
 * A listing says nothing about names where the origin is behind (ns_mark.c), or has been changed since the
 * listing began. */
#include "namespace/ns_store_priv.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/array.h>

#include "namespace/dates_priv.h"
#include "namespace/owner_priv.h"

struct sync {
    struct gfsi_master_view *tx;
    struct gfsi_master_inode dir;
    int64_t time_ms; /* of the listing */
    uint64_t mark;   /* listing id the children get */
    uint64_t since;  /* index that was applied when it began */
    bool parted;
    int64_t added;
    int64_t directories; /* of them */
    int64_t removed;
    int64_t changed;
    bool pruned; /* GFSI_SYNC_PRUNED */
};

static struct gfsi_master_str text(const char *s)
{
    return (struct gfsi_master_str){s, strlen(s)};
}

/* What the UFS tells of a child besides its version, whether it is known already or not. */
static void take(struct gfsi_master_inode *inode, struct sync *s,
                 const Goosefs__V1__InodeEntry *child)
{
    inode->seen_id = s->mark;
    s->changed += gfsi_master_view_take_access(s->tx, inode, child) && inode->id != 0 ? 1 : 0;
    inode->listed_min = child->listed_min != 0 ? child->listed_min : inode->listed_min;
    inode->synced_ms = child->directory ? inode->synced_ms : s->time_ms;
}

static bool is_changed(const struct gfsi_master_inode *inode, const Goosefs__V1__InodeEntry *child)
{
    return !child->directory &&
           (inode->length != child->length || inode->version.len != strlen(child->version) ||
            memcmp(inode->version.s, child->version, inode->version.len) != 0);
}

static void take_version(struct gfsi_master_inode *inode, const Goosefs__V1__InodeEntry *child)
{
    bool dated = (inode->flags & GFSI_OWN) != 0 && !is_changed(inode, child);

    inode->flags &= ~(uint32_t)(GFSI_LENGTH_UNKNOWN | GFSI_VERSION_EXACT);
    inode->flags |= child->length_unknown ? GFSI_LENGTH_UNKNOWN : 0;
    inode->flags |= child->version_exact ? GFSI_VERSION_EXACT : 0;
    inode->mtime_ms = dated ? inode->mtime_ms : child->mtime_ms;
    inode->mtime_ns = dated ? inode->mtime_ns : child->mtime_ns;
    inode->mtime_granularity_ms = child->mtime_granularity_ms;
    if (!child->directory) {
        inode->length = child->length;
        inode->version = text(child->version);
    }
}

static void set_version_id(struct gfsi_master_inode *inode)
{
    if ((inode->flags & GFSI_DIRECTORY) == 0) {
        inode->version_id =
            gfsi_master_version_id(inode->version.s, inode->version.len, inode->length,
                                   inode->node == inode->id ? 0 : inode->node);
    }
}

/* Where a symbolic link leads. Behind all other changes of the inode: what that points to may move. */
static int take_link(struct sync *s, uint64_t id, const Goosefs__V1__InodeEntry *child)
{
    const struct gfsi_master_str none = {"", 0};
    struct gfsi_master_str known;
    int rc = child->link.len > 0 ? gfsi_master_view_xattr(s->tx, id, none, &known) : 0;

    if (child->link.len == 0 || (rc != 0 && rc != GFS_ENODATA) ||
        (rc == 0 && known.len == child->link.len &&
         memcmp(known.s, child->link.data, known.len) == 0)) {
        return rc;
    }

    return gfsi_master_tx_set_link(s->tx, id, &child->link);
}

/* A file has taken the place of the link. */
static int forget_link(struct sync *s, uint64_t id)
{
    uint8_t key[8];
    int rc;

    gfsi_master_be64(key, id);
    rc = gfsi_master_tx_del(s->tx, GFSI_T_ATTR, key, sizeof(key));
    return rc == GFS_ENOENT ? 0 : rc;
}

static int create(struct sync *s, const Goosefs__V1__InodeEntry *child)
{
    struct gfsi_master_inode inode = {
        .parent_id = s->dir.id,
        .ctime_ms = s->time_ms,
        .flags = child->directory ? GFSI_DIRECTORY | (s->dir.flags & GFSI_COUNTED) : 0,
        .mount_id = s->dir.mount_id,
        .name = {(const char *)child->name.data, child->name.len},
    };
    int rc;

    take(&inode, s, child);
    take_version(&inode, child);
    set_version_id(&inode);
    inode.flags |= child->link.len > 0 ? GFSI_SYMLINK : 0;
    s->added++;
    s->directories += child->directory ? 1 : 0;
    rc = gfsi_master_tx_create(s->tx, &inode);
    return rc != 0 ? rc : take_link(s, inode.id, child);
}

/* The leader compared the child with the version that the file still has, and it is the same
 * object. Two exact versions that differ are two objects all the same: the first may have become
 * known since. */
static bool is_same_object(const struct gfsi_master_inode *inode, bool numbered,
                           const Goosefs__V1__InodeEntry *child)
{
    bool both_exact = (inode->flags & GFSI_VERSION_EXACT) != 0 && child->version_exact;

    return numbered && child->same_as != 0 && child->same_as == inode->version_id &&
           !(both_exact && is_changed(inode, child));
}

static int put(struct sync *s, struct gfsi_master_inode *inode,
               const Goosefs__V1__InodeEntry *child)
{
    uint64_t id = inode->id;
    int rc;

    /* A master of an earlier version may have taken it for a file: then only this is missing. */
    if (child->link.len > 0) {
        inode->flags |= GFSI_SYMLINK;
        inode->length = child->link.len;
    }

    rc = gfsi_master_tx_put_inode(s->tx, inode);
    return rc != 0 ? rc : take_link(s, id, child);
}

/* A file that is there already. Its version keeps id and node when it becomes known exactly; another
 * version gets new ones. So bytes that a kernel or a worker keeps under them are always right.
 *
 * Logs from before the first ticket key know no nodes, and a new id for each text of a version. */
static int update_file(struct sync *s, struct gfsi_master_inode *inode,
                       const Goosefs__V1__InodeEntry *child)
{
    bool numbered = s->tx->state.ticket_key != 0;
    bool changed = is_changed(inode, child);
    bool same = is_same_object(inode, numbered, child);
    bool was_link = (inode->flags & GFSI_SYMLINK) != 0;
    bool relinks = changed && inode->links > 0 && s->tx->splits_links;
    uint64_t id = inode->id;
    int rc = 0;

    if (changed && !same) {
        gfsi_master_view_yield_access(s->tx, inode);
    }

    /* The object's own answer does not tell what its row shows; of another object that is not known. */
    inode->listed_min = same ? inode->listed_min : 0;
    take(inode, s, child);
    if (same) {
        if ((inode->flags & GFSI_VERSION_EXACT) == 0) {
            take_version(inode, child);
        }

        return put(s, inode, child);
    }

    /* Nobody has opened a file whose length is not known, so it needs no new node. */
    if (numbered && changed && (inode->flags & GFSI_LENGTH_UNKNOWN) == 0) {
        rc = gfsi_master_tx_renumber(s->tx, inode);
    }

    s->changed += changed ? 1 : 0;
    take_version(inode, child);
    inode->flags &=
        changed ? ~(uint32_t)GFSI_SYMLINK : UINT32_MAX; /* others have made a file of it */
    if (changed || (!numbered && (inode->flags & GFSI_OWN) == 0)) {
        set_version_id(inode);
    }

    rc = rc != 0 ? rc : put(s, inode, child);
    rc = rc == 0 && relinks ? gfsi_master_tx_note_links(s->tx, id) : rc;
    return rc == 0 && was_link && changed && child->link.len == 0 ? forget_link(s, id) : rc;
}

/* What a listing must not remove: 1, else 0. */
static int is_kept(struct sync *s, const struct gfsi_master_inode *inode)
{
    int rc = gfsi_master_tx_is_protected(s->tx, inode);

    return rc != 0 ? rc : gfsi_master_tx_is_ahead(s->tx, inode, s->since);
}

static int remove_one(struct sync *s, uint64_t id)
{
    struct gfsi_master_inode inode;
    int rc = gfsi_master_view_inode(s->tx, id, &inode);

    s->removed++;
    s->pruned = s->pruned || (rc == 0 && (inode.flags & GFSI_DIRECTORY) != 0);
    return rc != 0 ? rc : gfsi_master_tx_remove_subtree(s->tx, id);
}

static int64_t result_of(const struct sync *s)
{
    return (s->added + s->removed + s->changed) | (s->pruned ? GFSI_SYNC_PRUNED : 0);
}

/* Takes a name from a file with several, if the listing shows another tool's object there. 1: the name is free. */
static int split(struct sync *s, const struct gfsi_master_inode *inode,
                 const Goosefs__V1__InodeEntry *child)
{
    if (!s->tx->splits_links || child->directory || inode->links == 0) {
        return 0;
    }

    if ((inode->flags & GFSI_LINK) == 0) {
        return is_changed(inode, child) && !is_same_object(inode, true, child)
                   ? gfsi_master_tx_split_first(s->tx, inode)
                   : 0;
    }

    if (!child->replaces_link || (inode->flags & GFSI_MARKS) != 0) {
        return 0;
    }

    const int rc = gfsi_master_tx_drop_link(s->tx, inode);

    return rc != 0 ? rc : 1;
}

static int sync_one(struct sync *s, const Goosefs__V1__InodeEntry *child)
{
    struct gfsi_master_inode inode;
    const struct gfsi_master_str name = {(const char *)child->name.data, child->name.len};
    int rc = gfsi_master_tx_believes(s->tx, s->dir.id, name, s->since);

    if (rc != 1) {
        return rc;
    }

    rc = gfsi_master_view_child(s->tx, s->dir.id, (const char *)child->name.data, child->name.len,
                                &inode);
    if (rc != 0) {
        return rc == GFS_ENOENT ? create(s, child) : rc;
    }

    rc = split(s, &inode, child);
    if (rc != 0) {
        s->removed++;
        return rc < 0 ? rc : create(s, child);
    }

    if ((inode.flags & (GFSI_MOUNT_POINT | GFSI_LOCAL | GFSI_MARKS | GFSI_LINK | GFSI_SPECIAL)) !=
        0) {
        return 0; /* it hides what the origin has at its place */
    }

    if (((inode.flags & GFSI_DIRECTORY) != 0) == child->directory) {
        if (!child->directory) {
            return update_file(s, &inode, child);
        }

        take(&inode, s, child);
        if (!gfsi_master_tx_keeps_date(s->tx, &inode, child)) {
            take_version(&inode, child);
        }

        return gfsi_master_tx_put_inode(s->tx, &inode);
    }

    if (s->parted && !child->directory && inode.seen_id == s->mark) {
        return 0; /* this listing has shown the directory, and below it may be more */
    }

    rc = is_kept(s, &inode);
    if (rc != 0) {
        return rc < 0 ? rc : 0;
    }

    rc = remove_one(s, inode.id);
    return rc != 0 ? rc : create(s, child);
}

/* Ids of the children that may go: those without the mark. Not their names: these
 * point into the database, and the first removal may move them. */
static int find_unseen(struct sync *s, uint64_t **ids, size_t *n)
{
    size_t capacity = 0;
    struct gfsi_master_cursor *cursor = NULL;
    struct gfsi_master_inode inode;
    int rc = gfsi_master_cursor_open(s->tx, s->dir.id, "", 0, &cursor);

    while (rc == 0 && (rc = gfsi_master_cursor_next(cursor, &inode)) == 1) {
        rc = inode.seen_id == s->mark ? 0 : is_kept(s, &inode);
        if (rc < 0) {
            break;
        }

        if (rc == 1 || inode.seen_id == s->mark) {
            rc = 0;
            continue;
        }

        if (!GFS_ARRAY_RESERVE(*ids, *n, capacity)) {
            rc = gfsi_master_view_failed(s->tx, ENOMEM);
            break;
        }

        (*ids)[(*n)++] = inode.id;
    }

    gfsi_master_cursor_close(cursor);
    return rc;
}

static int remove_unseen(struct sync *s)
{
    uint64_t *ids = NULL;
    size_t n = 0;
    int rc = find_unseen(s, &ids, &n);

    for (size_t i = 0; i < n && rc == 0; i++) {
        rc = remove_one(s, ids[i]);
    }

    free(ids);
    return rc;
}

/* Finds the directory and says whether it can have children from a UFS. */
static int begin(struct sync *s, struct gfsi_master_view *tx, uint64_t dir)
{
    int rc = gfsi_master_view_inode(tx, dir, &s->dir);

    if (rc != 0) {
        return rc;
    }

    s->tx = tx;
    if ((s->dir.flags & GFSI_DIRECTORY) == 0) {
        return GFS_ENOTDIR;
    }

    return s->dir.mount_id == 0 ? GFS_EPRECONDITION
                                : gfsi_master_tx_can_list(tx, &s->dir, s->since);
}

/* For a directory whose marker the listing of its parent has not asked for, and for the root of a mount. */
static void take_marker(struct gfsi_master_inode *dir, const Goosefs__V1__InodeEntry *marker)
{
    if (marker == NULL || (dir->flags & (GFSI_OWN | GFSI_LOADED)) != 0) {
        return;
    }

    if (marker->stored) {
        dir->flags |= GFSI_STORED;
        dir->mode = marker->mode & 07777;
        dir->owner = text(marker->owner);
        dir->group = text(marker->group);
    }

    if (marker->mtime_ms > 0) {
        dir->mtime_ms = marker->mtime_ms;
        dir->mtime_ns = marker->mtime_ns;
    }
}

static void take_itself(struct sync *s, const Goosefs__V1__InodeEntry *itself)
{
    if (itself != NULL && itself->name.len == strlen(GFSI_LISTED_ROOT) &&
        memcmp(itself->name.data, GFSI_LISTED_ROOT, itself->name.len) == 0) {
        s->changed += gfsi_master_view_take_access(s->tx, &s->dir, itself) ? 1 : 0;
    } else {
        take_marker(&s->dir, itself);
    }
}

int64_t gfsi_master_apply_sync_directory(struct gfsi_master_view *tx,
                                         const Goosefs__V1__SyncDirectoryEntry *entry)
{
    struct sync s = {
        .time_ms = entry->synced_ms,
        .mark = entry->listing_id,
        .since = entry->since,
        .parted = entry->parted,
    };
    int rc = begin(&s, tx, entry->directory_id);

    if (rc != 0) {
        return rc;
    }

    if (!entry->first && s.dir.listing_id != entry->listing_id) {
        return GFS_EABORTED;
    }

    for (size_t i = 0; i < entry->n_children && rc == 0; i++) {
        rc = sync_one(&s, entry->children[i]);
    }

    if (rc == 0 && entry->last) {
        rc = remove_unseen(&s);
    }

    rc = rc != 0 ? rc
                 : gfsi_master_tx_date_directory(tx, s.dir.id, s.added + s.removed > 0, s.time_ms);
    /* Read again: its strings may have moved. */
    rc = rc != 0 ? rc : gfsi_master_view_inode(tx, entry->directory_id, &s.dir);
    if (rc != 0) {
        return rc;
    }

    take_itself(&s, entry->itself);
    s.dir.child_count = (uint64_t)((int64_t)s.dir.child_count + s.added - s.removed);
    s.dir.links += (s.dir.flags & GFSI_COUNTED) != 0 ? (uint32_t)s.directories : 0;
    s.dir.listing_id = entry->last ? 0 : entry->listing_id;
    if (entry->last) {
        s.dir.synced_ms = entry->synced_ms;
        s.dir.flags |= GFSI_LOADED;
    }

    rc = gfsi_master_tx_put_inode(tx, &s.dir);
    return rc != 0 ? rc : result_of(&s);
}

static int remove_child(struct sync *s, const ProtobufCBinaryData *name)
{
    struct gfsi_master_inode inode;
    int rc = gfsi_master_view_child(s->tx, s->dir.id, (const char *)name->data, name->len, &inode);

    if (rc != 0) {
        return rc == GFS_ENOENT ? 0 : rc;
    }

    rc = gfsi_master_tx_is_protected(s->tx, &inode);
    if (rc != 0) {
        return rc < 0 ? rc : GFS_EPRECONDITION;
    }

    rc = gfsi_master_tx_is_ahead(s->tx, &inode, s->since);
    if (rc != 0) {
        return rc < 0 ? rc : 0;
    }

    return remove_one(s, inode.id);
}

int64_t gfsi_master_apply_sync_child(struct gfsi_master_view *tx,
                                     const Goosefs__V1__SyncChildEntry *entry)
{
    struct sync s = {.time_ms = entry->child->synced_ms, .since = entry->since};
    int rc = begin(&s, tx, entry->directory_id);

    if (rc != 0) {
        return rc;
    }

    s.mark = s.dir.listing_id; /* so that a listing in progress does not remove it */
    rc = entry->removed ? remove_child(&s, &entry->child->name) : sync_one(&s, entry->child);
    if (rc == 0 && s.added != s.removed) {
        rc = gfsi_master_tx_count(tx, entry->directory_id, s.added - s.removed);
    }
    rc = rc != 0 ? rc : gfsi_master_tx_count_directories(tx, entry->directory_id, s.directories);
    rc = rc != 0 ? rc
                 : gfsi_master_tx_date_directory(tx, s.dir.id, s.added + s.removed > 0, s.time_ms);

    return rc != 0 ? rc : result_of(&s);
}
