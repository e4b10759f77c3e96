/* Mount and Unmount. A mount is listed at its origin first, so that one that does not work is never
 * recorded; then it is proposed, and what the origin listed becomes its first content. */
#include "service/change_priv.h"

#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/name.h>
#include <gfs/base/scheme.h>
#include <gfs/base/str.h>
#include <gfs/base/terminal.h>

#include "writeback/metadata_priv.h"
#include "namespace/journal_priv.h"
#include "origin/default_access_priv.h"
#include "origin/origin_priv.h"
#include "quota/quota_priv.h"
#include "quorum/quorum_priv.h"
#include "quorum/transport_priv.h"
#include "service/backup_priv.h"

/* ---- Mount ---------------------------------------------------------------------------------- */

/* Refuses a path that is in use or has a reserved name, before the origin is asked. */
static int check_free(struct gfsi_master_view *view, const char *path, struct gfs_err *err)
{
    struct gfsi_master_inode inode;
    const char *rest;
    int rc = gfsi_master_view_resolve(view, path, &inode, &rest);

    for (const char *slash = path; slash != NULL; slash = strchr(slash + 1, '/')) {
        if (gfs_name_is_reserved(slash + 1)) {
            return gfs_err_set(err, GFS_EINVAL, "%s: names of GooseFS itself are reserved", path);
        }
    }

    if (rc == 0 && (inode.flags & GFSI_MOUNT_POINT) != 0) {
        return gfs_err_set(err, GFS_EEXIST, "%s is a mount point already", path);
    }

    return rc == 0 && inode.id != GFSI_ROOT_ID
               ? gfs_err_set(err, GFS_EEXIST, "%s exists already", path)
               : 0;
}

/* Other users see these on their terminals. A mount that an earlier version has accepted can still be updated. */
static int check_shown(const Goosefs__V1__MountEntry *mount, struct gfs_err *err)
{
    const char *what = !gfs_terminal_is_plain(mount->path)      ? "the path"
                       : !gfs_terminal_is_plain(mount->ufs_uri) ? "the origin"
                                                                : NULL;

    for (size_t i = 0; what == NULL && i < mount->n_properties; i++) {
        what = gfs_terminal_is_plain(mount->properties[i]->key) ? NULL : "an option's name";
    }

    return what == NULL ? 0
                        : gfs_err_set(err, GFS_EINVAL,
                                      "mount %.256s: %s has a control character, or is not UTF-8",
                                      GFS_LINE(mount->path), what);
}

static bool has_options(const struct gfsi_master_mount *mount, const Goosefs__V1__MountEntry *entry)
{
    const char *at = mount->props;
    bool same = mount->n_props == entry->n_properties && mount->read_only == entry->read_only &&
                mount->writable == (entry->writable && !entry->read_only) &&
                mount->for_all == (mount->writable && entry->for_all) &&
                mount->shared == entry->shared;

    for (size_t i = 0; same && i < mount->n_props; i++) {
        const char *value;
        const char *key = gfsi_master_next_prop(&at, &value);

        same = strcmp(key, entry->properties[i]->key) == 0 &&
               strcmp(value, entry->properties[i]->value) == 0;
    }

    return same;
}

/* The mount that the entry can be an update of: it is at the same path, and of the same origin. *out_id stays if there is
 * none. The entry gets that mount's pin: an update that does not name a commit never moves it. */
static int find_same(struct gfsi_master_request *r, struct gfsi_master_view *view,
                     Goosefs__V1__MountEntry *entry, uint32_t *out_id, bool *out_has_options)
{
    const Goosefs__V1__MountRequest *q = (const Goosefs__V1__MountRequest *)r->message;
    struct gfsi_master_mount mount;
    struct gfsi_master_inode inode;
    const char *rest;

    if (gfsi_master_view_resolve(view, entry->path, &inode, &rest) != 0 ||
        (inode.flags & GFSI_MOUNT_POINT) == 0 ||
        gfsi_master_view_mount(view, inode.mount_id, &mount) != 0 ||
        strcmp(mount.uri, entry->ufs_uri) != 0) {
        return 0;
    }

    entry->n_properties = q->n_properties; /* without the pin of an earlier call */

    const int rc = gfsi_master_mount_keep_pin(r, &mount, entry);

    *out_has_options = rc == 0 && has_options(&mount, entry);
    *out_id = mount.id;
    return rc;
}

static int mount_failed(const char *path, int code, struct gfs_err *err)
{
    switch (code) {
    case GFS_EEXIST: return gfs_err_set(err, code, "%s exists already", path);
    case GFS_ENOENT:
        return gfs_err_set(err, code, "mount %s: the parent directory does not exist", path);
    case GFS_ENOTDIR: return gfs_err_set(err, code, "mount %s: a parent is a file", path);
    case GFS_ERANGE:
        return gfs_err_set(err, code, "mount %s: there are %d mounts already", path,
                           GFSI_MOUNTS_MAX);
    default: return gfs_err_wrap(err, code, "mount %s", path);
    }
}

static int reply_mount(struct gfsi_master_request *r, const Goosefs__V1__MountEntry *mount,
                       int64_t mount_id)
{
    const Goosefs__V1__MountRequest *q = (const Goosefs__V1__MountRequest *)r->message;
    Goosefs__V1__MountResponse response = GOOSEFS__V1__MOUNT_RESPONSE__INIT;
    Goosefs__V1__MountInfo info = GOOSEFS__V1__MOUNT_INFO__INIT;

    info.id = (uint32_t)mount_id;
    info.path = mount->path;
    info.ufs_uri = mount->ufs_uri;
    info.read_only = mount->read_only;
    info.writable = mount->writable && !mount->read_only;
    info.shared = mount->shared;
    info.n_properties = q->n_properties;
    info.properties = q->properties;
    response.mount = &info;
    gfs_rpc_reply(r->call, &response.base);
    return 0;
}

/* A long directory is not waited for: that it can be listed is enough to mount it. */
static int on_first_page(void *arg, const struct gfs_ufs_listing *part, const char *below,
                         struct gfs_err *err)
{
    bool *long_directory = arg;

    (void)part;
    (void)below;
    (void)err;
    *long_directory = true;
    return GFS_ECANCELLED;
}

static bool lacks_metadata(void *arg, const char *name, const struct gfs_ufs_stat *row)
{
    (void)arg;
    (void)name;
    (void)row;
    return true;
}

/* Adds the origin's pins to the entry. The caller puts *out back, also after a failure. */
static int open_and_pin(struct gfsi_master_request *r, Goosefs__V1__MountEntry *mount,
                        struct gfsi_master_origin **out, struct gfs_err *err)
{
    struct gfs_props *props = gfs_props_new();
    int rc = props == NULL ? GFS_ENOMEM : 0;

    for (size_t i = 0; i < mount->n_properties && rc == 0; i++) {
        rc = gfsi_master_origin_prop(props, mount->properties[i]->key, mount->properties[i]->value,
                                     err);
    }

    rc = rc != 0 ? rc : gfsi_master_origins_open(r->m->origins, mount->ufs_uri, props, out, err);
    gfs_props_free(props);
    return rc != 0 ? rc : gfsi_master_mount_pin(r, gfsi_master_origin_ufs(*out), mount, err);
}

/* A mount has no record of its volume if release c1dc7b61 has made or updated it. */
static bool gains_pin(struct gfsi_master_request *r, Goosefs__V1__MountEntry *mount)
{
    struct gfsi_master_origin *origin = NULL;
    const size_t before = mount->n_properties;

    if (mount->writable && gfs_scheme_of(mount->ufs_uri)->kind == GFS_SCHEME_LOCAL) {
        (void)open_and_pin(r, mount, &origin, NULL);
        gfsi_master_origin_put(r->m->origins, origin);
    }

    return mount->n_properties > before;
}

/* *out is NULL when the directory is a long one. */
static int list_origin(struct gfsi_master_request *r, Goosefs__V1__MountEntry *mount,
                       struct gfs_ufs_listing **out, struct gfs_err *err)
{
    struct gfsi_master_origin *origin = NULL;
    bool long_directory = false;
    const struct gfs_ufs_pages pages = {
        .page = on_first_page, .lacks_metadata = lacks_metadata, .arg = &long_directory};
    int rc = open_and_pin(r, mount, &origin, err);

    rc = rc != 0 ? rc : gfs_ufs_list_pages(gfsi_master_origin_ufs(origin), "", &pages, out, err);
    rc = long_directory ? 0 : rc;
    gfsi_master_origin_put(r->m->origins, origin);
    return rc == 0 ? 0 : gfs_err_wrap(err, rc, "mount %s", mount->path);
}

int gfsi_master_mount_try(struct gfsi_master_request *r, Goosefs__V1__MountEntry *mount,
                          struct gfs_err *err)
{
    struct gfs_ufs_listing *listing = NULL;
    int rc = list_origin(r, mount, &listing, err);

    gfs_ufs_listing_free(listing);
    return rc;
}

/* Without a listing the loader asks for it, and nobody waits. When anything fails, the first access lists
 * again. */
static void apply_listing(struct gfs_master *m, int64_t mount_id, int64_t time_ms, uint64_t since,
                          const struct gfs_ufs_listing *listing)
{
    struct gfsi_master_view *view = NULL;
    struct gfsi_master_mount mount;
    int rc = gfsi_master_view_open(m->ns, &view, NULL);

    rc = rc != 0 ? rc : gfsi_master_view_mount(view, (uint32_t)mount_id, &mount);
    gfsi_master_view_close(view);
    if (rc != 0) {
        return;
    }

    if (listing != NULL) {
        gfsi_master_apply_listing(m, mount.inode_id, time_ms, since, listing, NULL);
        return;
    }

    gfsi_master_loader_begin(m->loader, 0, (uint32_t)mount_id, mount.inode_id);
}

static bool may_end_writes(const Goosefs__V1__MountEntry *mount, uint32_t known)
{
    return known != 0 && (mount->read_only || !mount->writable);
}

/* `known`: the mount that gets other options; 0: this is a new one. */
static int record_mount(struct gfsi_master_request *r, Goosefs__V1__JournalEntry *entry,
                        uint32_t known, struct gfs_err *err)
{
    Goosefs__V1__MountEntry *mount = entry->mount;
    struct gfs_ufs_listing *listing = NULL;
    uint64_t since = gfsi_master_ns_applied(r->m->ns);
    int64_t result = known;
    int rc = list_origin(r, mount, &listing, err);

    if (rc != 0) {
        return rc;
    }

    if (known != 0) {
        entry->body_case = GOOSEFS__V1__JOURNAL_ENTRY__BODY_REMOUNT;
        entry->remount = mount;
    }

    rc = gfsi_master_journal_check(entry, err); /* a pin has made it longer */
    /* So that the first file can be read at once, and the mount has its size at once. */
    rc = rc != 0 ? rc : gfsi_master_ticket_keys_ensure(r->m, err);
    gfsi_master_quota_record(r->m);
    rc = rc != 0                        ? rc
         : may_end_writes(mount, known) ? gfsi_master_mount_update(r, mount, err)
                                        : gfsi_master_propose_mount(r->m, entry, &result, err);
    if (rc == 0) {
        const char *what = known != 0 ? "mounted with other options" : "mounted";

        if (listing != NULL) {
            gfs_info(GFSI_LOG, what, "path=%s entries=%zu", GFS_Q(mount->path),
                     gfs_ufs_listing_count(listing));
        } else {
            gfs_info(GFSI_LOG, what, "path=%s root=\"long, being listed\"", GFS_Q(mount->path));
        }

        apply_listing(r->m, result, mount->time_ms, since, listing);
    }

    gfs_ufs_listing_free(listing);
    return rc != 0 ? mount_failed(mount->path, rc, err) : reply_mount(r, mount, result);
}

/* The pin is read again under the mutex, or this update could undo an amendment that has just moved it. */
static int update_locked(struct gfsi_master_request *r, Goosefs__V1__JournalEntry *entry,
                         struct gfs_err *err)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&r->m->amend_mutex);
    struct gfsi_master_view *view = NULL;
    uint32_t known = 0;
    bool done = false;
    int rc = gfsi_master_view_open(r->m->ns, &view, err);

    rc = rc != 0 ? rc : find_same(r, view, entry->mount, &known, &done);
    gfsi_master_view_close(view);
    return rc != 0 ? rc : record_mount(r, entry, known, err);
}

static int mount_origin(struct gfsi_master_request *r, Goosefs__V1__JournalEntry *entry,
                        struct gfs_err *err)
{
    const Goosefs__V1__MountRequest *q = (const Goosefs__V1__MountRequest *)r->message;
    Goosefs__V1__MountEntry *mount = entry->mount;
    bool done = false;
    uint32_t known = 0;
    int64_t result = 0;

    /* An earlier try of this call has been applied: its result is this one's, too. */
    if (entry->operation_id.len != 0 &&
        gfsi_master_view_op(r->view, entry->operation_id.data, &result) == 0) {
        return result < 0 ? mount_failed(mount->path, (int)result, err)
                          : reply_mount(r, mount, result);
    }

    int rc = q->update ? find_same(r, r->view, mount, &known, &done) : 0;

    if (rc == 0 && known == 0) {
        rc = check_shown(mount, err);
        rc = rc != 0 ? rc : check_free(r->view, mount->path, err);
    }

    gfsi_master_request_end_view(r);
    rc = rc != 0 ? rc : gfsi_master_owner_record(r->m, err);
    if (rc != 0) {
        return rc;
    }

    if (done && !gains_pin(r, mount)) {
        return reply_mount(r, mount, known);
    }

    return mount->n_properties > q->n_properties || may_end_writes(mount, known)
               ? update_locked(r, entry, err)
               : record_mount(r, entry, known, err);
}

int gfsi_master_run_mount(struct gfsi_master_request *r, struct gfs_err *err)
{
    const Goosefs__V1__MountRequest *q = (const Goosefs__V1__MountRequest *)r->message;
    Goosefs__V1__MountEntry mount = GOOSEFS__V1__MOUNT_ENTRY__INIT;
    Goosefs__V1__JournalEntry entry = GOOSEFS__V1__JOURNAL_ENTRY__INIT;
    Goosefs__V1__MountEntry__PropertiesEntry *props =
        gfs_arena_alloc(&r->arena, (q->n_properties + 1) * sizeof(*props));
    char path[GFSI_PATH_MAX];
    int rc = gfsi_master_restore_check(r->m->restore, err);

    if (rc != 0) {
        return rc;
    }

    if (gfs_path_normalize(q->path, path, sizeof(path)) != 0) {
        return gfs_err_set(err, GFS_EINVAL, "mount point '%.256s' is not an absolute path",
                           q->path);
    }

    if (q->amend) {
        return gfsi_master_mount_amend(r, path, err);
    }

    mount.path = path;
    mount.ufs_uri = q->ufs_uri;
    mount.read_only = q->read_only;
    mount.writable = q->writable;
    mount.for_all = q->for_all;
    mount.shared = q->shared;
    mount.time_ms = gfs_clock_wall_ms();
    mount.n_properties = q->n_properties;
    mount.properties = gfs_arena_alloc(
        &r->arena, (q->n_properties + 1) * sizeof(Goosefs__V1__MountEntry__PropertiesEntry *));
    if (props == NULL || mount.properties == NULL) {
        return GFS_ENOMEM;
    }

    for (size_t i = 0; i < q->n_properties; i++) {
        goosefs__v1__mount_entry__properties_entry__init(&props[i]);
        props[i].key = q->properties[i]->key;
        props[i].value = q->properties[i]->value;
        mount.properties[i] = &props[i];
    }

    entry.body_case = GOOSEFS__V1__JOURNAL_ENTRY__BODY_MOUNT;
    entry.mount = &mount;
    entry.operation_id = q->operation_id;
    rc = gfsi_master_journal_check(&entry, err); /* before the origin is asked */
    return rc != 0 ? rc : mount_origin(r, &entry, err);
}

/* ---- Unmount -------------------------------------------------------------------------------- */

static int unmount_failed(const char *path, int code, struct gfs_err *err)
{
    switch (code) {
    case GFS_EINVAL:
    case GFS_ENOENT: return gfs_err_set(err, code, "%s is not a mount point", path);
    case GFS_EPRECONDITION:
        return gfs_err_set(err, code, "%s stays mounted: it was changed meanwhile; try again",
                           path);
    default: return gfs_err_wrap(err, code, "unmount %s", path);
    }
}

/* *out: the id of the mount that the entry is to remove. It stays 0 if only the journal can answer: it repeats the first result of
 * a repeated call, and knows mounts that have lost their mount point. */
static int find_unmounted(struct gfs_master *m, const Goosefs__V1__JournalEntry *entry,
                          uint32_t *out, struct gfs_err *err)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    struct gfsi_master_inode point;
    const char *rest;
    int64_t result;
    const int rc = gfsi_master_view_open(m->ns, &view, err);

    if (rc == 0 &&
        (entry->operation_id.len == 0 ||
         gfsi_master_view_op(view, entry->operation_id.data, &result) != 0) &&
        gfsi_master_view_resolve(view, entry->unmount->path, &point, &rest) == 0 &&
        (point.flags & GFSI_MOUNT_POINT) != 0) {
        *out = point.mount_id;
    }

    return rc;
}

/* Names the cause of a refusal. */
static int check_unmount(struct gfsi_master_request *r, uint32_t mount_id, const char *path,
                         struct gfs_err *err)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    struct gfsi_master_mount mount;
    struct gfsi_master_mount nested;
    int rc = gfsi_master_view_open(r->m->ns, &view, err);

    rc = rc != 0 ? rc : gfsi_master_view_mount(view, mount_id, &mount);
    rc = rc != 0 ? rc
                 : gfsi_master_mount_check_unused(r, view, mount_id, path, GFSI_MOUNT_UNMOUNT, err);
    rc = rc != 0 ? rc : gfsi_master_view_nested_mount(view, mount.inode_id, &nested);
    return rc != 1
               ? rc
               : gfs_err_set(err,
                             mount.inode_id == GFSI_ROOT_ID ? GFS_ENOTEMPTY : GFS_EPRECONDITION,
                             "%s has another mount below it: unmount %s first", path, nested.path);
}

static int propose_unmount(struct gfs_master *m, const Goosefs__V1__JournalEntry *entry,
                           int64_t *out_mount_id, struct gfs_err *err)
{
    const int rc = gfsi_master_propose(m, entry, out_mount_id, err);

    return rc != 0 ? unmount_failed(entry->unmount->path, rc, err) : 0;
}

/* The mutex keeps another request from ending this one's freeze. */
static int remove_mount(struct gfsi_master_request *r, const Goosefs__V1__JournalEntry *entry,
                        int64_t *out_mount_id, struct gfs_err *err)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&r->m->amend_mutex);
    const char *path = entry->unmount->path;
    uint32_t mount_id = 0;
    int rc = find_unmounted(r->m, entry, &mount_id, err);

    if (rc != 0 || mount_id == 0) {
        return rc != 0 ? rc : propose_unmount(r->m, entry, out_mount_id, err);
    }

    /* The flush skips a mount that is behind, so it follows the check. */
    rc = gfsi_master_freeze(r->m, mount_id, err);
    rc = rc != 0 ? rc : check_unmount(r, mount_id, path, err);
    rc = rc != 0 ? rc : gfsi_master_metadata_flush(r->m->follow, path, err);
    rc = rc != 0 ? rc : propose_unmount(r->m, entry, out_mount_id, err);
    (void)gfsi_master_thaw(r->m, mount_id, NULL); /* else it lapses */
    return rc;
}

int gfsi_master_run_unmount(struct gfsi_master_request *r, struct gfs_err *err)
{
    const Goosefs__V1__UnmountRequest *q = (const Goosefs__V1__UnmountRequest *)r->message;
    Goosefs__V1__UnmountResponse response = GOOSEFS__V1__UNMOUNT_RESPONSE__INIT;
    Goosefs__V1__UnmountEntry unmount = GOOSEFS__V1__UNMOUNT_ENTRY__INIT;
    Goosefs__V1__JournalEntry entry = GOOSEFS__V1__JOURNAL_ENTRY__INIT;
    char path[GFSI_PATH_MAX];
    int64_t mount_id;
    int rc;

    if (gfs_path_normalize(q->path, path, sizeof(path)) != 0) {
        return gfs_err_set(err, GFS_EINVAL, "mount point '%.256s' is not an absolute path",
                           q->path);
    }

    gfsi_master_request_end_view(r);
    unmount.path = path;
    unmount.checks_nested = true;
    entry.body_case = GOOSEFS__V1__JOURNAL_ENTRY__BODY_UNMOUNT;
    entry.unmount = &unmount;
    entry.operation_id = q->operation_id;
    rc = gfsi_master_journal_check(&entry, err);
    if (rc != 0) {
        return rc;
    }

    rc = remove_mount(r, &entry, &mount_id, err);
    if (rc != 0) {
        gfsi_master_follow_hurry(r->m->follow); /* what it lacks may be in the way */
        return rc;
    }

    gfsi_master_origins_drop(r->m->origins, (uint32_t)mount_id);
    gfs_info(GFSI_LOG, "unmounted", "path=%s", GFS_Q(path));
    gfs_rpc_reply(r->call, &response.base);
    return 0;
}
