/* Applying changes of the mount table and the settings. */
#include "namespace/ns_store_priv.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/str.h>

#include "namespace/owner_priv.h"

/* How far a path exists: its deepest known directory and the first missing name. */
struct place {
    struct gfsi_master_inode dir;
    const char *missing; /* "" when the whole path exists */
};

static int find_place(struct gfsi_master_view *tx, const char *path, struct place *out)
{
    int rc;

    out->missing = "";
    rc = gfsi_master_view_resolve(tx, path, &out->dir, &out->missing);
    return rc == GFS_ENOENT ? 0 : rc;
}

static int put_mount(struct gfsi_master_view *tx, const Goosefs__V1__MountEntry *entry,
                     uint64_t inode_id, uint32_t mount_id)
{
    struct gfs_buf rec gfs_auto_buf;
    uint8_t key[8];

    gfs_buf_init(&rec, GFSI_MOUNT_REC_MAX);
    if (gfsi_master_mount_encode(entry, mount_id, inode_id, &rec) != 0) {
        return gfsi_master_view_failed(tx, ENOMEM);
    }

    gfsi_master_be64(key, mount_id);
    return gfsi_master_tx_put(tx, GFSI_T_MOUNT, key, sizeof(key), rec.data, rec.len);
}

static bool is_writable(const Goosefs__V1__MountEntry *entry)
{
    return entry->writable && !entry->read_only;
}

/* The origin does not say who may change its root. What a client has set stays. */
static void open_root(const Goosefs__V1__MountEntry *entry, struct gfsi_master_inode *inode)
{
    if ((inode->flags & GFSI_OWN) == 0) {
        inode->mode = entry->for_all && is_writable(entry) ? 0777 : 0755;
    }
}

/* Makes the missing parents of `path` and the mount point itself below `place`. */
static int make_mount_point(struct gfsi_master_view *tx, const Goosefs__V1__MountEntry *entry,
                            const struct place *place, uint32_t mount_id, uint64_t *out_id)
{
    const char *p = place->missing;
    uint64_t parent = place->dir.id;

    for (;;) {
        struct gfsi_master_inode inode = {
            .parent_id = parent,
            .ctime_ms = entry->time_ms,
            .mtime_ms = entry->time_ms,
            .mode = 0755,
            .name = {p, strcspn(p, "/")},
        };
        bool last = p[inode.name.len] == '\0';
        int rc;

        inode.flags =
            last ? GFSI_DIRECTORY | GFSI_MOUNT_POINT : GFSI_DIRECTORY | GFSI_LOCAL | GFSI_LOADED;
        inode.flags |= last && is_writable(entry) ? GFSI_COUNTED : 0;
        inode.mount_id = last ? mount_id : 0;
        if (last) {
            open_root(entry, &inode);
        }
        rc = gfsi_master_tx_create(tx, &inode);
        rc = rc != 0 ? rc : gfsi_master_tx_count(tx, parent, 1);
        rc = rc != 0 ? rc : gfsi_master_tx_count_directories(tx, parent, 1);
        if (rc != 0) {
            return rc;
        }

        if (last) {
            *out_id = inode.id;
            return 0;
        }

        parent = inode.id;
        p += inode.name.len + 1;
    }
}

/* "/" is there already: it becomes a mount point in place; nested mounts in it stay. */
static int make_root_mount(struct gfsi_master_view *tx, const Goosefs__V1__MountEntry *entry,
                           struct gfsi_master_inode *root, uint32_t mount_id)
{
    open_root(entry, root);
    root->flags = (root->flags & ~(uint32_t)(GFSI_LOADED | GFSI_LOCAL)) | GFSI_MOUNT_POINT;
    root->flags |= is_writable(entry) && root->child_count == 0 ? GFSI_COUNTED : 0;
    root->mount_id = mount_id;
    root->synced_ms = 0;
    return gfsi_master_tx_put_inode(tx, root);
}

int64_t gfsi_master_apply_mount(struct gfsi_master_view *tx, const Goosefs__V1__MountEntry *entry)
{
    bool at_root = strcmp(entry->path, "/") == 0;
    uint32_t mount_id = (uint32_t)tx->state.next_mount_id;
    struct place place;
    uint64_t inode_id = GFSI_ROOT_ID;
    int rc = find_place(tx, entry->path, &place);

    if (rc != 0) {
        return rc;
    }

    if (at_root ? (place.dir.flags & GFSI_MOUNT_POINT) != 0 : *place.missing == '\0') {
        return GFS_EEXIST;
    }

    if (!at_root && (place.dir.flags & GFSI_DIRECTORY) == 0) {
        return GFS_ENOTDIR;
    }

    /* Parents are made where no UFS is; below a mount they have to exist at the origin. */
    if (strchr(place.missing, '/') != NULL && place.dir.mount_id != 0) {
        return GFS_ENOENT;
    }

    if (gfsi_master_view_mounts(tx) >= GFSI_MOUNTS_MAX) {
        return GFS_ERANGE;
    }

    if (entry->begins_numbers) {
        gfsi_master_numbers_first_mount(&tx->state, entry->time_ms);
    }

    tx->state.next_mount_id++;
    tx->state.mounts_epoch++;
    rc = at_root ? make_root_mount(tx, entry, &place.dir, mount_id)
                 : make_mount_point(tx, entry, &place, mount_id, &inode_id);
    rc = rc != 0 ? rc : put_mount(tx, entry, inode_id, mount_id);
    return rc != 0 ? rc : (int64_t)mount_id;
}

/* What is known of the origin stays, with its numbers: who has a file open goes on reading. */
int64_t gfsi_master_apply_remount(struct gfsi_master_view *tx, const Goosefs__V1__MountEntry *entry)
{
    struct gfsi_master_mount mount;
    struct place place;
    int rc = find_place(tx, entry->path, &place);

    if (rc == 0 && (*place.missing != '\0' || (place.dir.flags & GFSI_MOUNT_POINT) == 0)) {
        return GFS_ENOENT;
    }

    rc = rc != 0 ? rc : gfsi_master_view_mount(tx, place.dir.mount_id, &mount);
    if (rc != 0) {
        return rc;
    }

    if (strcmp(mount.uri, entry->ufs_uri) != 0) {
        return GFS_EEXIST;
    }

    tx->state.mounts_epoch++; /* workers ask for the table again */
    if (place.dir.owner.len == 0 || !gfsi_master_view_owner(tx, NULL)) {
        open_root(entry, &place.dir); /* else the origin has told the mode */
    }

    rc = gfsi_master_tx_put_inode(tx, &place.dir);
    rc = rc != 0 ? rc : put_mount(tx, entry, place.dir.id, place.dir.mount_id);
    return rc != 0 ? rc : (int64_t)place.dir.mount_id;
}

/* Removes what the root's mount brought; other mounts and their parents stay. */
static int unmount_root(struct gfsi_master_view *tx)
{
    struct gfsi_master_inode child;
    char name[GFSI_NAME_MAX];
    struct gfsi_master_str after = {name, 0};
    int64_t removed = 0;
    int rc;

    while ((rc = gfsi_master_tx_next_child(tx, GFSI_ROOT_ID, after, &child)) == 1) {
        after.len = child.name.len;
        memcpy(name, child.name.s, child.name.len);
        if ((child.flags & (GFSI_MOUNT_POINT | GFSI_LOCAL)) == 0) {
            rc = (child.flags & GFSI_LINK) != 0 ? gfsi_master_tx_remove(tx, &child)
                                                : gfsi_master_tx_remove_subtree(tx, child.id);
            removed++;
        }

        if (rc < 0) {
            return rc;
        }
    }

    rc = rc != 0 ? rc : gfsi_master_view_inode(tx, GFSI_ROOT_ID, &child);
    if (rc != 0) {
        return rc;
    }

    child.flags = GFSI_DIRECTORY | GFSI_LOADED | GFSI_LOCAL | (child.flags & GFSI_COUNTED);
    if (gfsi_master_view_owner(tx, NULL)) { /* the origin's mode must not hide the other mounts */
        child.mode = 0755;
        child.owner.len = child.group.len = 0;
    }

    child.mount_id = 0;
    child.listing_id = 0;
    child.child_count -= (uint64_t)removed;
    return gfsi_master_tx_put_inode(tx, &child);
}

/* Removes the mount point, then parents that were made for it and are empty now. */
static int unmount_below(struct gfsi_master_view *tx, const struct gfsi_master_inode *point)
{
    uint64_t parent = point->parent_id;
    int rc = gfsi_master_tx_remove_subtree(tx, point->id);

    while (rc == 0) {
        struct gfsi_master_inode dir;
        uint64_t id = parent;

        rc = gfsi_master_tx_count(tx, id, -1);
        rc = rc != 0 ? rc : gfsi_master_view_inode(tx, id, &dir);
        if (rc != 0 || id == GFSI_ROOT_ID || dir.child_count > 0 || (dir.flags & GFSI_LOCAL) == 0) {
            break;
        }

        parent = dir.parent_id;
        rc = gfsi_master_tx_remove_subtree(tx, id);
    }

    return rc;
}

/* Whether the origin lacks something that clients have changed: it would be lost. */
int gfsi_master_view_is_behind(struct gfsi_master_view *view, uint32_t mount_id)
{
    MDB_val key;
    MDB_val rec;
    int rc = gfsi_master_view_first_of(view, GFSI_T_TODO, mount_id, &key, &rec);

    return rc != 0 ? rc
                   : gfsi_master_view_first_of(view, GFSI_T_TODO, GFSI_TODO_KEPT | mount_id, &key,
                                               &rec);
}

/* Whether the unmount of `point` removes a directory above `mount`. 1 or 0. */
static int holds(struct gfsi_master_view *view, uint64_t point,
                 const struct gfsi_master_mount *mount)
{
    struct gfsi_master_inode at = {.parent_id = mount->inode_id};
    int rc = 0;

    while (rc == 0 && at.parent_id != point && at.parent_id != GFSI_ROOT_ID) {
        rc = gfsi_master_view_inode(view, at.parent_id, &at);
    }

    if (rc != 0) {
        return rc == GFS_ENOENT ? 0 : rc; /* an earlier release has removed its mount point */
    }

    return at.id != 0 && at.parent_id == point &&
           (point != GFSI_ROOT_ID || (at.flags & (GFSI_MOUNT_POINT | GFSI_LOCAL)) == 0);
}

int gfsi_master_view_nested_mount(struct gfsi_master_view *view, uint64_t point,
                                  struct gfsi_master_mount *out)
{
    int rc;

    out->id = 0;
    while ((rc = gfsi_master_view_next_mount(view, out)) == 1) {
        rc = holds(view, point, out);
        if (rc != 0) {
            break;
        }
    }

    return rc;
}

/* Removes a mount at `path` whose mount point an earlier release has taken away. Until then no directory can be removed. Returns
 * its id, or 0. */
static int64_t remove_stray(struct gfsi_master_view *tx, const char *path)
{
    struct gfsi_master_mount mount = {.id = 0};
    struct gfsi_master_inode point;
    uint8_t key[8];
    int rc;

    while ((rc = gfsi_master_view_next_mount(tx, &mount)) == 1) {
        if (strcmp(mount.path, path) == 0 &&
            gfsi_master_view_inode(tx, mount.inode_id, &point) == GFS_ENOENT) {
            tx->state.mounts_epoch++;
            gfsi_master_be64(key, mount.id);
            rc = gfsi_master_tx_del(tx, GFSI_T_MOUNT, key, sizeof(key));
            return rc != 0 ? rc : (int64_t)mount.id;
        }
    }

    return rc;
}

int64_t gfsi_master_apply_unmount(struct gfsi_master_view *tx,
                                  const Goosefs__V1__UnmountEntry *entry)
{
    const char *path = entry->path;
    bool at_root = strcmp(path, "/") == 0;
    struct gfsi_master_mount nested;
    struct place place;
    uint8_t key[8];
    uint32_t mount_id;
    const int64_t stray = entry->checks_nested ? remove_stray(tx, path) : 0;

    if (stray != 0) {
        return stray;
    }

    int rc = find_place(tx, path, &place);

    if (rc != 0) {
        return rc == GFS_ENOTDIR ? GFS_EINVAL : rc;
    }

    if (*place.missing != '\0' || (place.dir.flags & GFSI_MOUNT_POINT) == 0) {
        return GFS_EINVAL;
    }

    /* Mounts beside the root's directories outlive it; elsewhere the directory they are in would go. */
    mount_id = place.dir.mount_id;
    rc = !at_root               ? gfsi_master_tx_has_mount_below(tx, place.dir.id)
         : entry->checks_nested ? gfsi_master_view_nested_mount(tx, GFSI_ROOT_ID, &nested)
                                : 0;
    rc = rc != 0 ? rc : gfsi_master_view_is_behind(tx, mount_id);
    if (rc != 0) {
        return rc < 0 ? rc : GFS_EPRECONDITION;
    }

    tx->state.mounts_epoch++;
    rc = at_root ? unmount_root(tx) : unmount_below(tx, &place.dir);
    gfsi_master_be64(key, mount_id);
    rc = rc != 0 ? rc : gfsi_master_tx_del(tx, GFSI_T_MOUNT, key, sizeof(key));
    return rc != 0 ? rc : (int64_t)mount_id;
}

const char *gfsi_master_mount_option(const struct gfsi_master_mount *mount, const char *name)
{
    const char *at = mount->props;

    for (size_t i = 0; i < mount->n_props; i++) {
        const char *value;
        const char *key = gfsi_master_next_prop(&at, &value);

        if (gfs_str_has_suffix(key, name)) {
            return value;
        }
    }

    return NULL;
}
