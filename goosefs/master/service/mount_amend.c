/* A mount gets some other options, and keeps the rest. The leader merges them: values of properties may be secrets, so
 * administrators can't read them. */
#include "service/change_priv.h"

#include <string.h>

#include <gfs/base/auto.h>

#include "namespace/journal_priv.h"
#include "origin/default_access_priv.h"
#include "quorum/quorum_priv.h"

typedef Goosefs__V1__MountEntry__PropertiesEntry property;

/* The mount as it is to be. Strings are in the request, or in its arena. */
struct amendment {
    uint32_t id;
    bool was_writable;
    Goosefs__V1__MountEntry after;
};

/* ---- the options ---------------------------------------------------------------------------- */

/* The entry has room for it. */
static int add_property(struct gfs_arena *arena, Goosefs__V1__MountEntry *entry, const char *key,
                        const char *value)
{
    property *p = gfs_arena_alloc(arena, sizeof(*p));

    if (p == NULL) {
        return GFS_ENOMEM;
    }

    goosefs__v1__mount_entry__properties_entry__init(p);
    p->key = gfs_arena_strdup(arena, key);
    p->value = gfs_arena_strdup(arena, value);
    entry->properties[entry->n_properties++] = p;
    return p->key == NULL || p->value == NULL ? GFS_ENOMEM : 0;
}

/* Whether the request has this key, from its property `from` on. */
static bool is_named(const Goosefs__V1__MountRequest *q, size_t from, const char *key)
{
    for (size_t i = from; i < q->n_properties; i++) {
        if (strcmp(q->properties[i]->key, key) == 0) {
            return true;
        }
    }

    return false;
}

static int merge(struct gfsi_master_request *r, const struct gfsi_master_mount *mount,
                 struct amendment *a)
{
    const Goosefs__V1__MountRequest *q = (const Goosefs__V1__MountRequest *)r->message;
    size_t size = (mount->n_props + q->n_properties + 1) * sizeof(property *);
    const char *at = mount->props;
    int rc = 0;

    a->id = mount->id;
    a->was_writable = mount->given_writable && !mount->read_only;
    goosefs__v1__mount_entry__init(&a->after);
    a->after.path = gfs_arena_strdup(&r->arena, mount->path);
    a->after.ufs_uri = gfs_arena_strdup(&r->arena, mount->uri);
    a->after.read_only = q->has_read_only ? q->read_only : mount->read_only;
    a->after.writable = mount->given_writable;
    a->after.for_all = mount->given_for_all;
    a->after.shared = q->has_shared ? q->shared : mount->shared;
    a->after.time_ms = gfs_clock_wall_ms();
    a->after.properties = gfs_arena_alloc(&r->arena, size);
    if (a->after.path == NULL || a->after.ufs_uri == NULL || a->after.properties == NULL) {
        return GFS_ENOMEM;
    }

    for (size_t i = 0; rc == 0 && i < mount->n_props; i++) {
        const char *value;
        const char *key = gfsi_master_next_prop(&at, &value);

        rc = is_named(q, 0, key) ? 0 : add_property(&r->arena, &a->after, key, value);
    }

    for (size_t i = 0; rc == 0 && i < q->n_properties; i++) {
        const Goosefs__V1__KeyValue *p = q->properties[i];

        if (*p->value != '\0' && !is_named(q, i + 1, p->key)) {
            rc = add_property(&r->arena, &a->after, p->key, p->value);
        }
    }

    return rc;
}

static int prepare(struct gfsi_master_request *r, const char *path, struct amendment *a,
                   struct gfs_err *err)
{
    const Goosefs__V1__MountRequest *q = (const Goosefs__V1__MountRequest *)r->message;
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    struct gfsi_master_mount mount;
    struct gfsi_master_inode inode;
    const char *rest;
    int rc = gfsi_master_view_open(r->m->ns, &view, err);

    if (rc != 0) {
        return rc;
    }

    if (gfsi_master_view_resolve(view, path, &inode, &rest) != 0 ||
        (inode.flags & GFSI_MOUNT_POINT) == 0 ||
        gfsi_master_view_mount(view, inode.mount_id, &mount) != 0) {
        return gfs_err_set(err, GFS_EINVAL, "%s is not a mount point", path);
    }

    /* Its origin may have no driver that writes, and its Dataset does not protect unsaved files. */
    if (q->amend && q->has_read_only && !q->read_only && !mount.given_writable) {
        return gfs_err_set(
            err, GFS_EPRECONDITION,
            "%s was mounted for reading only, and can't become writable this way: "
            "change its Dataset, use 'goosefs up --writable', or unmount and mount it",
            path);
    }

    return merge(r, &mount, a);
}

/* ---- the request ---------------------------------------------------------------------------- */

static int put(struct gfs_master *m, Goosefs__V1__MountEntry *mount, struct gfs_err *err)
{
    Goosefs__V1__JournalEntry entry = GOOSEFS__V1__JOURNAL_ENTRY__INIT;

    entry.body_case = GOOSEFS__V1__JOURNAL_ENTRY__BODY_REMOUNT;
    entry.remount = mount;

    int rc = gfsi_master_journal_check(&entry, err);

    return rc != 0 ? rc : gfsi_master_propose_mount(m, &entry, NULL, err);
}

static int check_unused(struct gfsi_master_request *r, const struct amendment *a,
                        enum gfsi_master_mount_change change, struct gfs_err *err)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    const int rc = gfsi_master_view_open(r->m->ns, &view, err);

    return rc != 0 ? rc
                   : gfsi_master_mount_check_unused(r, view, a->id, a->after.path, change, err);
}

/* A repeated request gives the same options again, so it needs no operation id. */
static int replace(struct gfsi_master_request *r, struct amendment *a,
                   enum gfsi_master_mount_change change, struct gfs_err *err)
{
    if (!a->was_writable || (a->after.writable && !a->after.read_only)) {
        return put(r->m, &a->after, err);
    }

    int rc = gfsi_master_freeze(r->m, a->id, err);

    rc = rc != 0 ? rc : check_unused(r, a, change, err);
    rc = rc != 0 ? rc : put(r->m, &a->after, err);
    (void)gfsi_master_thaw(r->m, a->id, NULL); /* else it lapses */
    return rc;
}

int gfsi_master_mount_update(struct gfsi_master_request *r, const Goosefs__V1__MountEntry *after,
                             struct gfs_err *err)
{
    struct amendment a = {.id = 0};
    const int rc = prepare(r, after->path, &a, err);

    a.after = *after;
    return rc != 0 ? rc : replace(r, &a, GFSI_MOUNT_UPDATE, err);
}

static int amend(struct gfsi_master_request *r, const char *path, struct amendment *a,
                 struct gfs_err *err)
{
    const Goosefs__V1__MountRequest *q = (const Goosefs__V1__MountRequest *)r->message;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&r->m->amend_mutex);
    int rc = prepare(r, path, a, err);

    /* The origin is asked only about new properties: its mode can change while it is away. */
    rc = rc != 0 || q->n_properties == 0 ? rc : gfsi_master_mount_try(r, &a->after, err);
    return rc != 0 ? rc : replace(r, a, GFSI_MOUNT_AMEND, err);
}

int gfsi_master_mount_amend(struct gfsi_master_request *r, const char *path, struct gfs_err *err)
{
    Goosefs__V1__MountResponse response = GOOSEFS__V1__MOUNT_RESPONSE__INIT;
    Goosefs__V1__MountInfo info = GOOSEFS__V1__MOUNT_INFO__INIT;
    struct amendment a = {.id = 0};
    int rc;

    gfsi_master_request_end_view(r);
    rc = amend(r, path, &a, err);
    if (rc != 0) {
        return rc;
    }

    info.id = a.id;
    info.path = a.after.path;
    info.read_only = a.after.read_only;
    info.writable = a.after.writable && !a.after.read_only;
    info.shared = a.after.shared;
    gfs_info(GFSI_LOG, "mounted with other options", "path=%s writable=%s", GFS_Q(path),
             info.writable ? "true" : "false");
    response.mount = &info;
    gfs_rpc_reply(r->call, &response.base);
    return 0;
}
