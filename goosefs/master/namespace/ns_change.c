/* Applying what clients change: names, attributes, and how far writers are. What that means for the
 * origin is up to ns_mark.c. */
#include "namespace/ns_store_priv.h"

#include <string.h>
#include <sys/stat.h>

#include "namespace/holes_priv.h"
#include "namespace/dates_priv.h"
#include "namespace/order_priv.h"

/* An inode that outlives changes of the database. */
struct node {
    struct gfsi_master_inode inode;
    char text[GFSI_INODE_TEXT_MAX];
};

static struct gfsi_master_str name_of(const ProtobufCBinaryData *name)
{
    return (struct gfsi_master_str){(const char *)name->data, name->len};
}

static int find_inode(struct gfsi_master_view *tx, uint64_t id, struct node *out)
{
    int rc = gfsi_master_view_inode(tx, id, &out->inode);

    if (rc == 0) {
        gfsi_master_inode_keep(&out->inode, out->text);
    }

    return rc;
}

static int find_child(struct gfsi_master_view *tx, const struct gfsi_master_inode *dir,
                      struct gfsi_master_str name, struct node *out)
{
    int rc = gfsi_master_view_child(tx, dir->id, name.s, name.len, &out->inode);

    if (rc == 0) {
        gfsi_master_inode_keep(&out->inode, out->text);
    }

    return rc;
}

static int find_directory(struct gfsi_master_view *tx, uint64_t id, struct gfsi_master_inode *out)
{
    int rc = gfsi_master_view_inode(tx, id, out);

    return rc == 0 && (out->flags & GFSI_DIRECTORY) == 0 ? GFS_ENOTDIR : rc;
}

/* Above the mounts, nothing can be written either. */
static int check_writable(struct gfsi_master_view *tx, const struct gfsi_master_inode *inode)
{
    struct gfsi_master_mount mount;
    int rc = inode->mount_id == 0 ? GFS_EROFS : gfsi_master_view_mount(tx, inode->mount_id, &mount);

    if (rc != 0) {
        return rc == GFS_ENOENT ? gfsi_master_view_failed(tx, MDB_CORRUPTED) : rc;
    }

    return mount.writable ? 0 : GFS_EROFS;
}

static int check_path_length(struct gfsi_master_view *tx, uint64_t dir, size_t name_len)
{
    char path[GFSI_PATH_MAX];

    if (tx->batch != NULL) {
        return 0; /* its client has checked it, and has told the program that the name is there */
    }

    int rc = gfsi_master_view_path(tx, dir, path, sizeof(path));

    return rc == 0 && strlen(path) + 1 + name_len >= sizeof(path) ? GFS_ENAMETOOLONG : rc;
}

int gfsi_master_tx_check_new_name(struct gfsi_master_view *tx, uint64_t dir,
                                  const ProtobufCBinaryData *name, struct gfsi_master_inode *out)
{
    int rc = find_directory(tx, dir, out);

    rc = rc != 0 ? rc : check_writable(tx, out);
    return rc != 0 ? rc : check_path_length(tx, out->id, name->len);
}

/* Mount points, and what is above one, stay where they are. */
static int check_removable(struct gfsi_master_view *tx, const struct gfsi_master_inode *inode)
{
    int rc = gfsi_master_tx_is_protected(tx, inode);

    return rc == 1 ? GFS_EPRECONDITION : rc;
}

static int check_empty(const struct gfsi_master_inode *dir)
{
    if (dir->child_count > 0) {
        return GFS_ENOTEMPTY;
    }

    return (dir->flags & GFSI_LOADED) != 0 ? 0 : GFS_EABORTED; /* has to be listed first */
}

int gfsi_master_tx_touch(struct gfsi_master_view *tx, uint64_t dir, int64_t added, int64_t time_ms)
{
    struct gfsi_master_inode inode;
    int rc = gfsi_master_view_inode(tx, dir, &inode);

    if (rc != 0) {
        return rc;
    }

    inode.child_count = (uint64_t)((int64_t)inode.child_count + added);
    inode.mtime_ms = time_ms;
    inode.mtime_ns = 0;
    inode.ctime_ms = time_ms;
    rc = gfsi_master_tx_put_inode(tx, &inode);
    return rc != 0 ? rc : gfsi_master_tx_note_attributes(tx, &inode, false);
}

/* ---- create --------------------------------------------------------------------------------- */

static void set_kind(struct gfsi_master_inode *inode, const Goosefs__V1__CreateEntry *entry)
{
    inode->flags =
        GFSI_OWN | GFSI_ACCESS | (entry->special != 0 ? GFSI_SPECIAL : GFSI_WRITTEN | GFSI_ABSENT);
    inode->flags |= entry->directory ? GFSI_DIRECTORY | GFSI_LOADED | GFSI_COUNTED : 0;
    inode->flags |= (entry->writer != 0 ? GFSI_OPEN : 0) | (entry->link.len > 0 ? GFSI_SYMLINK : 0);
    inode->type = entry->special;
    inode->device = entry->device;
}

static int make(struct gfsi_master_view *tx, const struct gfsi_master_inode *dir,
                const Goosefs__V1__CreateEntry *entry, uint64_t *out_id)
{
    bool inherits = entry->inherits && (dir->mode & S_ISGID) != 0;
    uint64_t id = tx->batch != NULL ? entry->inode_id : tx->state.next_id++;
    struct gfsi_master_mark mark = {
        .mount_id = dir->mount_id,
        .writer = entry->writer,
        .proof = entry->proof,
        .flags = (entry->directory ? GFSI_MARK_DIRECTORY : 0) | (entry->keep ? GFSI_MARK_KEPT : 0),
        .expected.known = true,
    };
    struct gfsi_master_inode inode = {
        .id = id,
        .node = id,
        .parent_id = dir->id,
        .length = entry->link.len,
        .mtime_ms = entry->time_ms,
        .ctime_ms = entry->time_ms,
        .synced_ms =
            tx->batch != NULL ? tx->batch->time_ms : entry->time_ms, /* the leader's clock */
        .mode = (entry->mode & 07777) | (inherits && entry->directory ? S_ISGID : 0),
        .mount_id = dir->mount_id,
        .name = name_of(&entry->name),
    };
    char group[GFSI_OWNER_MAX];
    char uid[16];
    char gid[16];
    int rc;

    mark.n_workers = entry->n_workers;
    for (size_t i = 0; i < entry->n_workers; i++) {
        mark.workers[i] = entry->workers[i];
    }

    inode.owner = gfsi_master_id_text(entry->uid, uid);
    inode.group = gfsi_master_id_text(entry->gid, gid);
    if (inherits) { /* the directory's strings are in the database, which changes */
        memcpy(group, dir->group.s, dir->group.len);
        inode.group = (struct gfsi_master_str){group, dir->group.len};
    }

    set_kind(&inode, entry);
    inode.version_id = entry->directory ? 0 : gfsi_master_version_id("", 0, 0, id);
    rc = entry->special != 0 ? 0 : gfsi_master_tx_mark(tx, id, &mark);
    rc = rc != 0 ? rc : gfsi_master_tx_arrive(tx, &inode, GFSI_ORDER_IS_NAMED);
    rc = rc != 0 ? rc : gfsi_master_tx_put_new(tx, &inode);
    *out_id = id;
    return rc != 0 || entry->link.len == 0 ? rc : gfsi_master_tx_set_link(tx, id, &entry->link);
}

int64_t gfsi_master_apply_create(struct gfsi_master_view *tx, const Goosefs__V1__CreateEntry *entry)
{
    struct gfsi_master_inode dir;
    struct gfsi_master_inode found;
    uint64_t id;
    int rc = find_directory(tx, entry->parent_id, &dir);

    if (rc != 0) {
        return rc;
    }

    rc =
        gfsi_master_view_child(tx, dir.id, (const char *)entry->name.data, entry->name.len, &found);
    if (rc == 0) {
        if (entry->exclusive || entry->directory || entry->link.len > 0 || entry->special != 0) {
            return GFS_EEXIST;
        }

        return (found.flags & GFSI_DIRECTORY) != 0 ? GFS_EISDIR : (int64_t)found.id;
    }

    rc = rc != GFS_ENOENT ? rc : check_writable(tx, &dir);
    rc = rc != 0 ? rc : check_path_length(tx, dir.id, entry->name.len);
    rc = rc != 0 ? rc : make(tx, &dir, entry, &id);
    rc = rc != 0 ? rc : gfsi_master_tx_touch(tx, entry->parent_id, 1, entry->time_ms);
    return rc != 0 ? rc : (int64_t)id;
}

/* ---- remove and rename ---------------------------------------------------------------------- */

int gfsi_master_remove_conditions(const Goosefs__V1__RemoveEntry *entry,
                                  const struct gfsi_master_inode *inode)
{
    if (entry->inode_id != 0 && entry->inode_id != inode->id) {
        return GFS_ENOENT;
    }

    /* A file that was opened again has another node. If it was also renamed, its former object is being deleted. */
    const bool is_new =
        (inode->flags & (GFSI_ABSENT | GFSI_MOVED)) == GFSI_ABSENT && inode->node == inode->id;

    return (entry->if_open && (inode->flags & GFSI_OPEN) == 0) || (entry->if_absent && !is_new)
               ? GFS_EPRECONDITION
               : 0;
}

int64_t gfsi_master_apply_remove(struct gfsi_master_view *tx, const Goosefs__V1__RemoveEntry *entry)
{
    struct gfsi_master_inode dir;
    struct node node;
    bool directory;
    int rc = find_directory(tx, entry->parent_id, &dir);

    rc = rc != 0 ? rc : find_child(tx, &dir, name_of(&entry->name), &node);
    rc = rc != 0 || !tx->all_upgraded ? rc : gfsi_master_remove_conditions(entry, &node.inode);
    if (rc != 0) {
        return rc;
    }

    directory = (node.inode.flags & GFSI_DIRECTORY) != 0;
    if (directory != (entry->directory != 0)) {
        return directory ? GFS_EISDIR : GFS_ENOTDIR;
    }

    rc = check_removable(tx, &node.inode);
    rc = rc != 0 ? rc : check_writable(tx, &dir);
    rc = rc != 0 || !directory ? rc : check_empty(&node.inode);
    rc = rc != 0 ? rc : gfsi_master_tx_remove_name(tx, &node.inode, entry->time_ms);
    rc = rc != 0 ? rc : gfsi_master_tx_touch(tx, dir.id, -1, entry->time_ms);
    return rc != 0 ? rc : (int64_t)node.inode.id;
}

/* Whether `id` is `dir`, or below it. 1 or 0. */
static int is_within(struct gfsi_master_view *tx, uint64_t id, uint64_t dir)
{
    while (id != dir && id != GFSI_ROOT_ID) {
        struct gfsi_master_inode inode;
        int rc = gfsi_master_view_inode(tx, id, &inode);

        if (rc != 0) {
            return rc == GFS_ENOENT ? gfsi_master_view_failed(tx, MDB_CORRUPTED) : rc;
        }

        id = inode.parent_id;
    }

    return id == dir;
}

/* Puts an inode, which has been cut, under another name. `done`: as for gfsi_master_tx_order_change. */
static int put_under(struct gfsi_master_view *tx, struct gfsi_master_inode *inode, uint64_t dir,
                     struct gfsi_master_str name, int64_t time_ms, uint32_t done)
{
    int rc;

    inode->parent_id = dir;
    inode->name = name;
    inode->ctime_ms = time_ms;
    rc = gfsi_master_tx_arrive(tx, inode, done);
    rc = rc != 0 ? rc : gfsi_master_tx_paste(tx, inode);
    return rc != 0 || (inode->flags & GFSI_LINK) == 0
               ? rc
               : gfsi_master_tx_count_links(tx, inode->id, 0, time_ms);
}

struct renaming {
    struct gfsi_master_inode from_dir;
    struct gfsi_master_inode to_dir;
    struct node from;
    struct node to;
    bool replaces; /* there is a `to` */
};

/* What is there already, under the name that the inode gets. */
static int check_target(struct gfsi_master_view *tx, const Goosefs__V1__RenameEntry *entry,
                        const struct renaming *r)
{
    bool directory = (r->from.inode.flags & GFSI_DIRECTORY) != 0;
    bool onto_directory = (r->to.inode.flags & GFSI_DIRECTORY) != 0;
    int rc = check_removable(tx, &r->to.inode);

    if (rc != 0) {
        return rc;
    }

    if (entry->exchange) {
        rc = onto_directory ? is_within(tx, r->from_dir.id, r->to.inode.id) : 0;
        return rc == 1 ? GFS_EINVAL : rc;
    }

    if (directory != onto_directory) {
        return directory ? GFS_ENOTDIR : GFS_EISDIR;
    }

    return directory ? check_empty(&r->to.inode) : 0;
}

/* Whether the leader still means what it has seen. */
static int check_meant(struct gfsi_master_view *tx, const Goosefs__V1__RenameEntry *entry,
                       const struct gfsi_master_inode *inode)
{
    struct gfsi_master_mark mark = {.number = 0};
    int rc = entry->inode_id != 0 ? gfsi_master_view_mark(tx, inode->id, &mark) : 0;

    if (rc != 0 && rc != GFS_ENOENT) {
        return rc;
    }

    return entry->inode_id != 0 && (inode->id != entry->inode_id || mark.number != entry->mark)
               ? GFS_EABORTED
               : 0;
}

static int check_rename(struct gfsi_master_view *tx, const Goosefs__V1__RenameEntry *entry,
                        struct renaming *r)
{
    int rc = find_directory(tx, entry->parent_id, &r->from_dir);

    rc = rc != 0 ? rc : find_directory(tx, entry->to_parent_id, &r->to_dir);
    rc = rc != 0 ? rc : find_child(tx, &r->from_dir, name_of(&entry->name), &r->from);
    rc = rc != 0 ? rc : check_meant(tx, entry, &r->from.inode);
    rc = rc != 0 ? rc : check_removable(tx, &r->from.inode);
    if (rc != 0) {
        return rc;
    }

    if (r->from_dir.mount_id != r->to_dir.mount_id) {
        return GFS_EXDEV;
    }

    rc = find_child(tx, &r->to_dir, name_of(&entry->to_name), &r->to);
    r->replaces = rc == 0;
    if (rc != 0 && rc != GFS_ENOENT) {
        return rc;
    }

    if (entry->no_replace ? r->replaces : entry->exchange && !r->replaces) {
        return entry->no_replace ? GFS_EEXIST : GFS_ENOENT;
    }

    rc = check_writable(tx, &r->from_dir);
    if (rc == 0 && (r->from.inode.flags & GFSI_DIRECTORY) != 0) {
        rc = is_within(tx, r->to_dir.id, r->from.inode.id);
        rc = rc == 1 ? GFS_EINVAL : rc;
    }

    rc = rc != 0 ? rc : check_path_length(tx, r->to_dir.id, entry->to_name.len);
    if (rc != 0 || !r->replaces || r->to.inode.id == r->from.inode.id) {
        return rc;
    }

    return check_target(tx, entry, r);
}

/* A file that the leader sets aside keeps its place in the order, so what has waited for it goes on waiting. */
static uint32_t done_by_rename(const Goosefs__V1__RenameEntry *entry, bool replaces)
{
    return entry->inode_id != 0 ? 0
                                : GFSI_ORDER_IS_NAMED | (replaces ? GFSI_ORDER_IS_OVERWRITE : 0);
}

/* It has one name, and one object. */
static bool is_plain_file(const struct gfsi_master_inode *inode)
{
    return (inode->flags & (GFSI_DIRECTORY | GFSI_LINK | GFSI_SPECIAL)) == 0 && inode->links == 0;
}

int64_t gfsi_master_apply_rename(struct gfsi_master_view *tx, const Goosefs__V1__RenameEntry *entry)
{
    struct renaming r;
    struct gfsi_master_inode *from = &r.from.inode;
    struct gfsi_master_inode *to = &r.to.inode;
    int64_t time_ms = entry->time_ms;
    struct gfsi_master_inode taken;
    bool keeps = entry->keep_as.len > 0 && !entry->exchange;
    int rc = check_rename(tx, entry, &r);

    if (rc == 0 &&
        keeps) { /* a name that is taken stays whose it is, and what is replaced is removed */
        rc = gfsi_master_view_child(tx, r.to_dir.id, (const char *)entry->keep_as.data,
                                    entry->keep_as.len, &taken);
        keeps = rc == GFS_ENOENT;
        rc = keeps ? 0 : rc;
    }

    if (rc != 0 || (r.replaces && from->id == to->id)) {
        return rc != 0 ? rc : (int64_t)from->id;
    }

    /* The leader gives way to somebody else: what the origin has under the name stays there. */
    from->flags |= entry->inode_id != 0 ? GFSI_ABSENT : 0;
    rc = gfsi_master_tx_leave(tx, from, false);
    rc = rc != 0 ? rc : gfsi_master_tx_cut(tx, from);
    if (r.replaces && !entry->exchange && is_plain_file(from) && is_plain_file(to)) {
        rc = rc != 0 ? rc : gfsi_master_tx_order_hand_over(tx, to->id, from->id);
    }

    if (r.replaces && (entry->exchange || keeps)) {
        rc = rc != 0 ? rc : gfsi_master_tx_leave(tx, to, false);
        rc = rc != 0 ? rc : gfsi_master_tx_cut(tx, to);
        rc = rc != 0 ? rc
                     : put_under(tx, to, keeps ? r.to_dir.id : r.from_dir.id,
                                 name_of(keeps ? &entry->keep_as : &entry->name), time_ms,
                                 done_by_rename(entry, !keeps));
    } else if (r.replaces) {
        rc = rc != 0 ? rc : gfsi_master_tx_remove_name(tx, to, time_ms);
    }

    rc = rc != 0 ? rc
                 : put_under(tx, from, r.to_dir.id, name_of(&entry->to_name), time_ms,
                             done_by_rename(entry, r.replaces));
    rc = rc != 0 ? rc : gfsi_master_tx_touch(tx, r.from_dir.id, entry->exchange ? 0 : -1, time_ms);
    rc =
        rc != 0 ? rc : gfsi_master_tx_touch(tx, r.to_dir.id, r.replaces && !keeps ? 0 : 1, time_ms);
    return rc != 0 ? rc : (int64_t)from->id;
}

/* ---- attributes and content ----------------------------------------------------------------- */

/* The marker of its directory tells later listings to look for the first mode or owner that an object of others gets. */
static int note_attributes(struct gfsi_master_view *tx, const struct gfsi_master_inode *inode,
                           bool access, bool first_access)
{
    struct gfsi_master_inode dir;
    int rc = gfsi_master_tx_note_attributes(tx, inode, access);

    if (rc != 0 || !first_access || (inode->flags & GFSI_MOUNT_POINT) != 0) {
        return rc;
    }

    rc = gfsi_master_view_inode(tx, inode->parent_id, &dir);
    return rc != 0 ? rc : gfsi_master_tx_note_attributes(tx, &dir, false);
}

int64_t gfsi_master_apply_set_attributes(struct gfsi_master_view *tx,
                                         const Goosefs__V1__SetAttributesEntry *entry)
{
    struct node node;
    struct gfsi_master_inode *inode = &node.inode;
    char uid[16];
    char gid[16];
    int rc = find_inode(tx, entry->inode_id, &node);

    rc = rc != 0 ? rc : check_writable(tx, inode);
    if (rc != 0) {
        return rc;
    }

    gfsi_master_tx_fix_date(tx, inode);

    const bool access = entry->set_mode || entry->set_uid || entry->set_gid;
    const bool first_access = access && (inode->flags & GFSI_ACCESS) == 0;

    inode->flags |= GFSI_OWN | (access ? GFSI_ACCESS : 0);
    inode->mode = entry->set_mode ? entry->mode & 07777 : inode->mode;
    inode->owner = entry->set_uid ? gfsi_master_id_text(entry->uid, uid) : inode->owner;
    inode->group = entry->set_gid ? gfsi_master_id_text(entry->gid, gid) : inode->group;
    inode->mtime_ms = entry->set_mtime ? entry->mtime_ms : inode->mtime_ms;
    inode->mtime_ns = entry->set_mtime ? entry->mtime_ns : inode->mtime_ns;
    inode->atime_ms = entry->set_atime ? entry->atime_ms : inode->atime_ms;
    inode->atime_ns = entry->set_atime ? entry->atime_ns : inode->atime_ns;
    inode->ctime_ms = entry->time_ms;
    rc = gfsi_master_tx_put_inode(tx, inode);
    if (rc == 0 && (access || entry->set_mtime) && !entry->restored) {
        rc = note_attributes(tx, inode, access, first_access);
    }

    return rc != 0 ? rc : (int64_t)inode->id;
}

/* The file gets a new version. The workers have all bytes of it, so the origin's are of no use. */
static int begin_writing(struct gfsi_master_view *tx, struct gfsi_master_inode *inode,
                         struct gfsi_master_mark *mark)
{
    struct gfsi_master_expected expected;
    int rc = (inode->flags & GFSI_MARKS) != 0 ? gfsi_master_view_mark(tx, inode->id, mark) : 0;

    if (rc == 0 && (mark->flags & GFSI_MARK_RENAMING) != 0) {
        return GFS_EABORTED;
    }

    gfsi_master_expect_inode(inode, &expected);
    if ((inode->flags & GFSI_MARKS) == 0) {
        mark->expected = expected;
    }

    if (rc == 0 && mark->at.len != 0) {
        rc = gfsi_master_tx_discard_after(tx, &mark->at, mark->mount_id, &expected, false,
                                          inode->id);
        mark->at.len = 0;
        mark->expected.known &= (mark->flags & GFSI_MARK_COPYING) == 0;
        mark->flags &= ~(uint32_t)GFSI_MARK_COPYING;
    }

    const uint64_t edit_of = inode->edit_of != 0 ? inode->edit_of : inode->node;
    rc = rc != 0 ? rc : gfsi_master_tx_renumber(tx, inode);
    inode->edit_of = edit_of;
    inode->flags &= ~(uint32_t)(GFSI_MOVED | GFSI_VERSION_EXACT | GFSI_LENGTH_UNKNOWN);
    inode->flags |= GFSI_OPEN | GFSI_WRITTEN | GFSI_OWN;
    inode->version = (struct gfsi_master_str){"", 0};
    inode->version_id = gfsi_master_version_id("", 0, 0, inode->node);
    inode->listed_min = 0;
    inode->mtime_granularity_ms = 0;
    return rc;
}

/* Only the leader's close for a silent writer names a mark. */
static bool is_forced(const Goosefs__V1__WriteEntry *entry)
{
    return entry->mark != 0;
}

static bool truncates(const Goosefs__V1__WriteEntry *entry, const struct gfsi_master_inode *inode)
{
    return entry->length < inode->length && !is_forced(entry);
}

/* The flags of the file's mark. */
static uint32_t flags_after(const struct gfsi_master_view *tx, const Goosefs__V1__WriteEntry *entry,
                            const struct gfsi_master_inode *inode, uint32_t flags)
{
    const bool protects_object =
        tx->keeps_order && (inode->flags & GFSI_ABSENT) == 0 && inode->links == 0;

    /* A database shrinks its files between syncs. The origin's version may be older than what it has synced. */
    if (truncates(entry, inode) && (entry->opens || (flags & GFSI_MARK_SYNCED) == 0)) {
        flags &= ~(uint32_t)GFSI_MARK_SYNCED;
        flags |= protects_object ? GFSI_MARK_UNFINISHED : 0;
    }

    if (entry->synced || entry->flushed || (entry->closes && !is_forced(entry))) {
        flags &= ~(uint32_t)GFSI_MARK_UNFINISHED;
    }

    flags &= ~(uint32_t)(GFSI_MARK_KEPT | GFSI_MARK_LAGS | GFSI_MARK_FLUSHED);
    return flags | (entry->closes && entry->keep ? GFSI_MARK_KEPT : 0) |
           (entry->synced ? GFSI_MARK_SYNCED : 0) |
           (entry->flushed && !entry->closes ? GFSI_MARK_FLUSHED : 0);
}

/* For gfsi_master_tx_order_change. The close that follows a flush changes nothing. */
static uint32_t done_by(const Goosefs__V1__WriteEntry *entry, const struct gfsi_master_inode *inode)
{
    if (truncates(entry, inode)) {
        return GFSI_ORDER_IS_OVERWRITE;
    }

    return entry->length != inode->length || entry->mtime_ms != inode->mtime_ms ||
                   entry->mtime_ns != inode->mtime_ns
               ? GFSI_ORDER_IS_CHANGED
               : 0;
}

/* Returns the node of the version that is written. */
int64_t gfsi_master_apply_write(struct gfsi_master_view *tx, const Goosefs__V1__WriteEntry *entry)
{
    struct node node;
    struct gfsi_master_inode *inode = &node.inode;
    struct gfsi_master_mark mark = {.number = 0};
    int rc = find_inode(tx, entry->inode_id, &node);

    rc = rc != 0 ? rc : check_writable(tx, inode);
    if (rc != 0 || (inode->flags & (GFSI_DIRECTORY | GFSI_SYMLINK | GFSI_SPECIAL)) != 0) {
        return rc != 0 ? rc : (inode->flags & GFSI_DIRECTORY) != 0 ? GFS_EISDIR : GFS_EINVAL;
    }

    mark.mount_id = inode->mount_id;
    if ((inode->flags & GFSI_OPEN) != 0) {
        rc = gfsi_master_view_mark(tx, inode->id, &mark);
        rc = rc == 0 && mark.writer != entry->writer ? GFS_EPRECONDITION : rc;
        rc = rc == 0 && entry->mark != 0 && entry->mark != mark.number ? GFS_EPRECONDITION : rc;
    } else if (entry->copied_node != 0 && entry->copied_node != inode->node) {
        rc = GFS_ECHANGED;
    } else {
        rc = entry->opens ? begin_writing(tx, inode, &mark) : GFS_EPRECONDITION;
    }

    if (rc != 0) {
        return rc;
    }

    const uint32_t done = done_by(entry, inode);

    mark.flags = flags_after(tx, entry, inode, mark.flags);
    inode->flags &= entry->closes ? ~(uint32_t)GFSI_OPEN : UINT32_MAX;
    inode->edit_of = entry->length < inode->length ? 0 : inode->edit_of;
    inode->length = entry->length;
    inode->mtime_ms = entry->mtime_ms;
    inode->mtime_ns = entry->mtime_ns;
    inode->ctime_ms = entry->keeps_ctime ? inode->ctime_ms : entry->mtime_ms;

    mark.writer = entry->writer;
    mark.proof = entry->proof;
    mark.n_workers = entry->n_workers;
    for (size_t i = 0; i < entry->n_workers; i++) {
        mark.workers[i] = entry->workers[i];
    }

    rc = gfsi_master_tx_mark(tx, inode->id, &mark);
    rc = rc != 0 ? rc : gfsi_master_tx_order_change(tx, inode, done);
    rc = rc != 0 ? rc : gfsi_master_tx_put_inode(tx, inode);
    rc = rc != 0 ? rc : gfsi_master_tx_set_holes(tx, inode, entry);
    return rc != 0 ? rc : (int64_t)inode->node;
}
