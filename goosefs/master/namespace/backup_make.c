/* From a view of the namespace to a backup.
 *
 * What an origin does not have is not in it, nor what it has under a name that readers don't see: when the backup is
 * restored, the origin has gone on, and a change that is old must not be made there again. A directory with such
 * a name is not complete, so the next one who lists it asks the origin. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>

#include <gfs/base/arena.h>
#include <gfs/base/str.h>

#include "namespace/backup_priv.h"
#include "namespace/journal_priv.h"

#define BYTES_MAX ((size_t)512 << 10) /* of names and links in a record */
#define ROOM_LEFT (UINT64_C(128) << 20)
#define LOOK      64 /* records between two looks at the disk */

struct make {
    struct gfsi_master_view *view;
    struct gfsi_backup_writer *out;
    struct gfsi_backup_content *content;
    int fd;
    const atomic_bool *stop;
    uint64_t parts; /* of listings, written so far */
    struct gfs_err *err;
    struct gfs_arena arena; /* of one record */
    Goosefs__V1__InodeEntry children[GFSI_BATCH_MAX];
    Goosefs__V1__InodeEntry *list[GFSI_BATCH_MAX];
    Goosefs__V1__SyncDirectoryEntry sync;
    struct gfsi_master_mount mount;   /* the last one that was looked at */
    uint32_t opened[GFSI_MOUNTS_MAX]; /* read-only mounts that are writable during a restore */
    size_t n_opened;
    bool own; /* something in the directory has attributes of its own */
    char path[GFSI_PATH_MAX];
    char skip
        [GFSI_PATH_MAX]; /* a directory that its origin does not have under this name; "": none */
};

static int write_entry(struct make *mk, const char *path, Goosefs__V1__JournalEntry *entry)
{
    Goosefs__V1__BackupRecord record = GOOSEFS__V1__BACKUP_RECORD__INIT;

    record.path.data = (uint8_t *)(uintptr_t)path;
    record.path.len = strlen(path);
    record.body_case = GOOSEFS__V1__BACKUP_RECORD__BODY_ENTRY;
    record.entry = entry;
    return gfsi_backup_write(mk->out, &record, mk->err);
}

static char *text(struct make *mk, struct gfsi_master_str s)
{
    return gfs_arena_dup(&mk->arena, s.s, s.len);
}

/* ---- attributes that only the masters have --------------------------------------------------- */

static int write_xattrs(struct make *mk, const struct gfsi_master_inode *inode, const char *path)
{
    Goosefs__V1__SetXattrEntry set = GOOSEFS__V1__SET_XATTR_ENTRY__INIT;
    Goosefs__V1__JournalEntry entry = GOOSEFS__V1__JOURNAL_ENTRY__INIT;
    struct gfsi_master_str name = {"", 0};
    struct gfsi_master_str value;
    int rc;

    entry.body_case = GOOSEFS__V1__JOURNAL_ENTRY__BODY_SET_XATTR;
    entry.set_xattr = &set;
    set.time_ms = inode->ctime_ms;
    while ((rc = gfsi_master_view_next_xattr(mk->view, inode->id, &name)) == 1) {
        rc = gfsi_master_view_xattr(mk->view, inode->id, name, &value);
        set.name = (ProtobufCBinaryData){name.len, (uint8_t *)(uintptr_t)name.s};
        set.value = (ProtobufCBinaryData){value.len, (uint8_t *)(uintptr_t)value.s};
        rc = rc != 0 ? rc : write_entry(mk, path, &entry);
        if (rc != 0) {
            break;
        }
    }

    return rc;
}

static bool number(struct gfsi_master_str s, uint32_t *out)
{
    char digits[16];
    uint64_t value;

    snprintf(digits, sizeof(digits), "%.*s", (int)s.len, s.s);
    if (gfs_parse_u64(digits, UINT32_MAX - 1, &value) != 0) {
        return false;
    }

    *out = (uint32_t)value;
    return true;
}

/* Only where clients may set them, now and when they are restored. */
static int write_attributes(struct make *mk, const struct gfsi_master_inode *inode,
                            const char *path)
{
    Goosefs__V1__SetAttributesEntry set = GOOSEFS__V1__SET_ATTRIBUTES_ENTRY__INIT;
    Goosefs__V1__JournalEntry entry = GOOSEFS__V1__JOURNAL_ENTRY__INIT;

    if ((inode->flags & GFSI_OWN) == 0 ||
        (mk->mount.id != inode->mount_id &&
         gfsi_master_view_mount(mk->view, inode->mount_id, &mk->mount) != 0) ||
        !mk->mount.given_writable) {
        return 0;
    }

    set.set_mode = true;
    set.mode = inode->mode;
    set.set_uid = number(inode->owner, &set.uid);
    set.set_gid = number(inode->group, &set.gid);
    set.set_mtime = true;
    set.mtime_ms = inode->mtime_ms;
    set.mtime_ns = inode->mtime_ns;
    set.set_atime = inode->atime_ms != 0;
    set.atime_ms = inode->atime_ms;
    set.atime_ns = inode->atime_ns;
    set.time_ms = inode->ctime_ms;
    entry.body_case = GOOSEFS__V1__JOURNAL_ENTRY__BODY_SET_ATTRIBUTES;
    entry.set_attributes = &set;

    int rc = write_xattrs(mk, inode, path);

    return rc != 0 ? rc : write_entry(mk, path, &entry);
}

/* ---- one directory --------------------------------------------------------------------------- */

/* What the origin has under its own name, as a listing tells it. */
static bool is_listed(const struct gfsi_master_inode *inode)
{
    return (inode->flags &
            (GFSI_MARKS | GFSI_MOUNT_POINT | GFSI_LOCAL | GFSI_LINK | GFSI_SPECIAL)) == 0;
}

static int add_child(struct make *mk, const struct gfsi_master_inode *inode)
{
    const struct gfsi_master_str none = {"", 0};
    Goosefs__V1__InodeEntry *child = &mk->children[mk->sync.n_children];
    struct gfsi_master_str link = none;

    goosefs__v1__inode_entry__init(child);
    child->name.data = (uint8_t *)text(mk, inode->name);
    child->name.len = inode->name.len;
    child->version = text(mk, inode->version);
    child->owner = text(mk, inode->owner);
    child->group = text(mk, inode->group);
    child->directory = (inode->flags & GFSI_DIRECTORY) != 0;
    child->length = inode->length;
    child->length_unknown = (inode->flags & GFSI_LENGTH_UNKNOWN) != 0;
    child->version_exact = (inode->flags & GFSI_VERSION_EXACT) != 0;
    child->mode = inode->mode;
    child->stored = (inode->flags & GFSI_STORED) != 0;
    child->mtime_ms = inode->mtime_ms;
    child->mtime_ns = inode->mtime_ns;
    child->mtime_granularity_ms = inode->mtime_granularity_ms;
    child->listed_min = inode->listed_min;
    child->synced_ms = mk->sync.synced_ms;
    if ((inode->flags & GFSI_SYMLINK) != 0 &&
        gfsi_master_view_xattr(mk->view, inode->id, none, &link) == 0) {
        child->link.data = (uint8_t *)text(mk, link);
        child->link.len = link.len;
    }

    if (child->name.data == NULL || child->version == NULL || child->owner == NULL ||
        child->group == NULL || (link.len > 0 && child->link.data == NULL)) {
        return gfs_err_set(mk->err, GFS_ENOMEM, "out of memory");
    }

    mk->list[mk->sync.n_children++] = child;
    mk->own = mk->own || (inode->flags & GFSI_OWN) != 0;
    mk->content->names++;
    return 0;
}

/* The journal is on the same disk, and needs it more. */
static int check_disk(struct make *mk)
{
    struct statvfs disk;

    if (atomic_load(mk->stop)) {
        return gfs_err_set(mk->err, GFS_ECANCELLED, "the master stops");
    }

    return mk->parts++ % LOOK == 0 && fstatvfs(mk->fd, &disk) == 0 &&
                   (uint64_t)disk.f_bavail * disk.f_frsize < ROOM_LEFT
               ? gfs_err_set(mk->err, GFS_ENOSPC, "the master's disk has no room for a backup")
               : 0;
}

static int write_part(struct make *mk, bool last)
{
    Goosefs__V1__JournalEntry entry = GOOSEFS__V1__JOURNAL_ENTRY__INIT;
    int rc = check_disk(mk);

    if (rc != 0) {
        return rc;
    }

    mk->sync.last = last;
    entry.body_case = GOOSEFS__V1__JOURNAL_ENTRY__BODY_SYNC_DIRECTORY;
    entry.sync_directory = &mk->sync;
    rc = write_entry(mk, mk->path, &entry);
    mk->sync.first = false;
    mk->sync.n_children = 0;
    gfs_arena_fini(&mk->arena);
    mk->arena = (struct gfs_arena)GFS_ARENA_INIT(SIZE_MAX);
    return rc;
}

/* Attributes of what is in the directory, behind its listing. */
static int write_own(struct make *mk, uint64_t dir)
{
    struct gfsi_master_cursor *cursor = NULL;
    struct gfsi_master_inode inode;
    char path[GFSI_PATH_MAX];
    int rc = gfsi_master_cursor_open(mk->view, dir, "", 0, &cursor);

    while (rc == 0 && (rc = gfsi_master_cursor_next(cursor, &inode)) == 1) {
        int n = snprintf(path, sizeof(path), "%s/%.*s", mk->path[1] == '\0' ? "" : mk->path,
                         (int)inode.name.len, inode.name.s);

        rc = is_listed(&inode) && n < (int)sizeof(path) ? write_attributes(mk, &inode, path) : 0;
    }

    gfsi_master_cursor_close(cursor);
    return rc;
}

static int write_directory(struct make *mk, const struct gfsi_master_inode *dir)
{
    struct gfsi_master_cursor *cursor = NULL;
    struct gfsi_master_inode inode;
    int hides = gfsi_master_view_hides_some(mk->view, dir->id);
    bool complete = (dir->flags & GFSI_LOADED) != 0 && hides == 0;
    int rc = hides < 0 ? hides : gfsi_master_cursor_open(mk->view, dir->id, "", 0, &cursor);

    mk->own = false;
    mk->sync = (Goosefs__V1__SyncDirectoryEntry)GOOSEFS__V1__SYNC_DIRECTORY_ENTRY__INIT;
    mk->sync.children = mk->list;
    mk->sync.synced_ms = dir->synced_ms;
    mk->sync.first = true;
    mk->sync.listing_id = 1; /* another one when it is restored */
    while (rc == 0 && (rc = gfsi_master_cursor_next(cursor, &inode)) == 1) {
        /* The origin has a hard link as a file of its own. */
        complete = complete && (inode.flags & (GFSI_MARKS | GFSI_LINK)) == 0;
        rc = is_listed(&inode) ? add_child(mk, &inode) : 0;
        if (rc == 0 && (mk->sync.n_children == GFSI_BATCH_MAX || mk->arena.total > BYTES_MAX)) {
            rc = write_part(mk, false);
        }
    }

    gfsi_master_cursor_close(cursor);
    if (rc == 0 && (complete || mk->sync.n_children > 0)) {
        rc = write_part(mk, complete);
    }

    return rc == 0 && mk->own ? write_own(mk, dir->id) : rc;
}

/* ---- all of it ------------------------------------------------------------------------------- */

/* Of mk->mount. */
static int write_mount_entry(struct make *mk, bool read_only)
{
    Goosefs__V1__MountEntry mount = GOOSEFS__V1__MOUNT_ENTRY__INIT;
    Goosefs__V1__JournalEntry entry = GOOSEFS__V1__JOURNAL_ENTRY__INIT;
    Goosefs__V1__MountEntry__PropertiesEntry props[GFSI_PROPS_MAX];
    Goosefs__V1__MountEntry__PropertiesEntry *list[GFSI_PROPS_MAX];
    const char *at = mk->mount.props;

    mount.path = (char *)(uintptr_t)mk->mount.path;
    mount.ufs_uri = (char *)(uintptr_t)mk->mount.uri;
    mount.read_only = read_only;
    mount.writable = mk->mount.given_writable;
    mount.for_all = mk->mount.given_for_all;
    mount.shared = mk->mount.shared;
    mount.properties = list;
    for (size_t i = 0; i < mk->mount.n_props && i < GFSI_PROPS_MAX; i++) {
        const char *value;

        goosefs__v1__mount_entry__properties_entry__init(&props[i]);
        props[i].key = (char *)(uintptr_t)gfsi_master_next_prop(&at, &value);
        props[i].value = (char *)(uintptr_t)value;
        list[mount.n_properties++] = &props[i];
    }

    entry.body_case = GOOSEFS__V1__JOURNAL_ENTRY__BODY_MOUNT;
    entry.mount = &mount;
    return write_entry(mk, "", &entry);
}

/* A writable mount that an administrator has made read-only would take no attributes. So a second record makes it writable,
 * and a third, at the end, read-only again. Earlier releases ignore both. */
static int write_mount(struct make *mk, const struct gfsi_master_inode *inode)
{
    int rc = gfsi_master_view_mount(mk->view, inode->mount_id, &mk->mount);

    rc = rc != 0 ? rc : write_mount_entry(mk, mk->mount.read_only);
    if (rc == 0 && mk->mount.read_only && mk->mount.given_writable &&
        mk->n_opened < GFSI_MOUNTS_MAX) {
        mk->opened[mk->n_opened++] = mk->mount.id;
        rc = write_mount_entry(mk, false);
    }

    return rc != 0 ? rc : write_attributes(mk, inode, mk->path);
}

static int write_read_only_modes(struct make *mk)
{
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < mk->n_opened; i++) {
        rc = gfsi_master_view_mount(mk->view, mk->opened[i], &mk->mount);
        rc = rc != 0 ? rc : write_mount_entry(mk, true);
    }

    return rc;
}

static bool is_below(const char *path, const char *dir)
{
    size_t len = strlen(dir);

    return len > 0 && strncmp(path, dir, len) == 0 && path[len] == '/';
}

/* A directory, whose path is mk->path. */
static int write_one(struct make *mk, const struct gfsi_master_inode *inode)
{
    int rc = 0;

    if (is_below(mk->path, mk->skip)) {
        return 0;
    }

    if ((inode->flags & GFSI_MARKS) != 0) {
        gfs_str_copy(mk->skip, sizeof(mk->skip), mk->path);
        return 0;
    }

    if ((inode->flags & GFSI_MOUNT_POINT) != 0) {
        rc = write_mount(mk, inode);
    }

    return rc != 0 || inode->mount_id == 0 ? rc : write_directory(mk, inode);
}

static int write_all(struct make *mk)
{
    struct gfsi_master_walk *walk = NULL;
    struct gfsi_master_inode inode;
    const char *path;
    int rc = gfsi_master_view_inode(mk->view, GFSI_ROOT_ID, &inode);

    snprintf(mk->path, sizeof(mk->path), "/");
    rc = rc != 0 ? rc : write_one(mk, &inode);
    rc = rc != 0 ? rc : gfsi_master_walk_open(mk->view, GFSI_ROOT_ID, &walk);
    if (rc == 0) {
        gfsi_master_walk_all(walk);
    }

    while (rc == 0 && (rc = gfsi_master_walk_next(walk, &inode, &path)) == 1) {
        rc = 0;
        if ((inode.flags & GFSI_DIRECTORY) == 0 || *path == '\0' ||
            strlen(path) + 2 > sizeof(mk->path)) {
            continue;
        }

        snprintf(mk->path, sizeof(mk->path), "/%.4094s", path);
        rc = write_one(mk, &inode);
    }

    gfsi_master_walk_close(walk);
    return rc;
}

static int write_begin(struct make *mk, const char *cluster, int64_t time_ms)
{
    Goosefs__V1__BackupBegin begin = GOOSEFS__V1__BACKUP_BEGIN__INIT;
    Goosefs__V1__BackupRecord record = GOOSEFS__V1__BACKUP_RECORD__INIT;
    struct gfsi_master_todo at = {0, 0, 0};
    int rc;

    while ((rc = gfsi_master_view_next_todo(mk->view, &at)) == 1) {
        mk->content->missing++;
    }

    begin.format = (char *)(uintptr_t)GFSI_BACKUP_FORMAT;
    begin.version = GFSI_BACKUP_VERSION;
    begin.time_ms = time_ms;
    begin.cluster_id = (char *)(uintptr_t)cluster;
    begin.index = mk->content->index;
    begin.missing = mk->content->missing;
    record.body_case = GOOSEFS__V1__BACKUP_RECORD__BODY_BEGIN;
    record.begin = &begin;
    return rc != 0 ? rc : gfsi_backup_write(mk->out, &record, mk->err);
}

int gfsi_backup_make(struct gfsi_master_view *view, const char *cluster, int64_t time_ms, int fd,
                     const atomic_bool *stop, struct gfsi_backup_content *out, struct gfs_err *err)
{
    struct gfsi_backup_content content = {.index = gfsi_master_view_index(view)};
    struct make *mk = calloc(1, sizeof(*mk));
    int rc = mk == NULL ? GFS_ENOMEM : 0;

    if (rc != 0) {
        return gfs_err_set(err, rc, "out of memory");
    }

    mk->view = view;
    mk->content = &content;
    mk->fd = fd;
    mk->stop = stop;
    mk->err = err;
    mk->arena = (struct gfs_arena)GFS_ARENA_INIT(SIZE_MAX);
    rc = gfsi_backup_writer_new(fd, &mk->out, err);
    if (rc == 0) {
        rc = write_begin(mk, cluster, time_ms);
        rc = rc != 0 ? rc : write_all(mk);
        rc = rc != 0 ? rc : write_read_only_modes(mk);

        int ended = gfsi_backup_writer_end(mk->out, rc == 0, rc == 0 ? err : NULL);

        rc = rc != 0 ? rc : ended;
    }

    gfs_arena_fini(&mk->arena);
    free(mk);
    if (rc == 0) {
        *out = content;
    }

    return rc;
}
