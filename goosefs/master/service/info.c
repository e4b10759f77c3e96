/* Inodes and mounts as messages of goosefs_master.proto. */
#include "service/change_priv.h"

#include <string.h>

#include <gfs/base/str.h>
#include <gfs/base/uri.h>

#include "namespace/holes_priv.h"
#include "replication/inventory_priv.h"
#include "orphans/timeline_priv.h"
#include "writers/writers_priv.h"
#include "namespace/dates_priv.h"
#include "origin/default_access_priv.h"
#include "registry/placement_priv.h"
#include "registry/registry_priv.h"

#define NOBODY "65534"

static char *text(struct gfs_arena *arena, struct gfsi_master_str s)
{
    return s.len == 0 ? (char *)(uintptr_t)protobuf_c_empty_string
                      : gfs_arena_dup(arena, s.s, s.len);
}

/* For messages that are only read. */
static char *borrow(const char *s)
{
    return (char *)(uintptr_t)s;
}

/* An earlier version took any number, and an origin may have any. Nobody could remove a file that has (uid_t)-1. */
static char *owner(struct gfs_arena *arena, struct gfsi_master_str s)
{
    char *name = text(arena, s);
    uint64_t id;

    return name != NULL && gfs_parse_u64(name, GFSI_NO_ID, &id) == 0 && id == GFSI_NO_ID
               ? borrow(NOBODY)
               : name;
}

/* Whether no live worker has all of the file. */
static bool is_lost(struct gfs_master *m, struct gfsi_master_view *view,
                    const struct gfsi_master_inode *inode, const struct gfsi_master_holders *at)
{
    return gfsi_master_inventory_judge(m->inventory, gfsi_master_view_index(view), inode, at) !=
           GFSI_LOSS_NONE;
}

uint64_t gfsi_master_info_cached(struct gfs_master *m, struct gfsi_master_view *view,
                                 const struct gfsi_master_inode *inode)
{
    struct gfsi_master_holders at;
    uint64_t cached;

    if ((inode->flags & (GFSI_DIRECTORY | GFSI_SYMLINK | GFSI_SPECIAL)) != 0) {
        return 0;
    }

    if ((inode->flags & GFSI_WRITTEN) != 0) { /* each worker that has it has all of it */
        return gfsi_master_view_holders(view, inode->id, &at) == 0 && at.n > 0 &&
                       !is_lost(m, view, inode, &at)
                   ? inode->length
                   : 0;
    }

    cached = gfsi_master_registry_cached(m->registry, inode->id, inode->version_id);
    return cached < inode->length ? cached : inode->length;
}

/* What there is to say only of files that the origin does not have yet, and of symbolic links. */
static int info_written(struct gfsi_master_request *r, const struct gfsi_master_inode *inode,
                        Goosefs__V1__FileInfo *out)
{
    struct gfsi_master_str none = {"", 0};
    struct gfsi_master_str link;
    struct gfsi_master_holders at;
    bool lost;
    int rc = 0;

    out->written = (inode->flags & GFSI_MARKS) != 0;
    out->open = (inode->flags & GFSI_OPEN) != 0;
    out->moved = (inode->flags & GFSI_MOVED) != 0;
    out->persistence = out->open      ? GOOSEFS__V1__PERSISTENCE__NOT_PERSISTED
                       : out->written ? GOOSEFS__V1__PERSISTENCE__TO_BE_PERSISTED
                                      : GOOSEFS__V1__PERSISTENCE__PERSISTED;
    if ((inode->flags & GFSI_SYMLINK) != 0) {
        rc = gfsi_master_view_xattr(r->view, inode->id, none, &link);
        out->link = rc != 0 ? NULL : text(&r->arena, link);
        return rc != 0 ? rc : out->link == NULL ? GFS_ENOMEM : 0;
    }

    if ((inode->flags & (GFSI_WRITTEN | GFSI_DIRECTORY)) != GFSI_WRITTEN) {
        return 0;
    }

    rc = gfsi_master_view_holders(r->view, inode->id, &at);
    out->length_lags = rc == 0 && at.lags;
    lost = rc == 0 && is_lost(r->m, r->view, inode, &at);
    if (rc == 0 && (at.kept || lost)) {
        out->persistence =
            lost ? GOOSEFS__V1__PERSISTENCE__LOST : GOOSEFS__V1__PERSISTENCE__NOT_PERSISTED;
    }

    if (rc == 0 && at.n > 0) {
        out->cached_bytes = lost ? 0 : inode->length;
        out->written_on = gfs_arena_alloc(&r->arena, at.n * sizeof(at.workers[0]));
        if (out->written_on == NULL) {
            return GFS_ENOMEM;
        }

        memcpy(out->written_on, at.workers, at.n * sizeof(at.workers[0]));
        out->n_written_on = at.n;
    }

    return rc;
}

/* A listing asks for each of its entries. */
static bool is_writable(struct gfsi_master_request *r, uint32_t mount_id)
{
    struct gfsi_master_mount mount;

    if (r->last_mount.id != mount_id) {
        r->last_mount.id = mount_id;
        r->last_mount.writable =
            gfsi_master_view_mount(r->view, mount_id, &mount) == 0 && mount.writable;
    }

    return r->last_mount.writable;
}

int gfsi_master_info_file(struct gfsi_master_request *r, const struct gfsi_master_inode *inode,
                          const char *path, const char *ufs_path, Goosefs__V1__FileInfo *out)
{
    struct gfsi_master_default_access defaults;
    struct gfsi_master_inode shown = *inode;
    int rc;

    gfsi_master_access_show(r->m, r->view, &shown, &defaults);
    goosefs__v1__file_info__init(out);
    out->id = inode->id;
    out->node = (inode->flags & GFSI_LENGTH_UNKNOWN) != 0 ? 0 : inode->node;
    out->parent_id = inode->parent_id;
    out->name = text(&r->arena, inode->name);
    out->path = borrow(path);
    out->directory = (inode->flags & GFSI_DIRECTORY) != 0;
    out->length = inode->length;
    out->mode = shown.mode;
    out->owner = owner(&r->arena, shown.owner);
    out->group = owner(&r->arena, shown.group);
    out->hole_bytes = gfsi_master_view_hole_bytes(r->view, inode);
    out->mtime_ms = gfsi_master_shown_mtime(inode);
    out->ctime_ms = inode->ctime_ms;
    out->atime_ms = inode->atime_ms;
    out->mtime_ns = inode->mtime_ns;
    out->atime_ns = inode->atime_ns;
    out->own = (inode->flags & GFSI_OWN) != 0;
    out->special = inode->type;
    out->device = inode->device;
    out->links = inode->links;
    out->counts_links = (inode->flags & GFSI_COUNTED) != 0;
    out->rights = gfsi_master_rights_of(inode);
    out->version = text(&r->arena, inode->version);
    out->version_id = inode->version_id;
    out->version_exact = (inode->flags & GFSI_VERSION_EXACT) != 0;
    out->mount_id = inode->mount_id;
    out->writable = is_writable(r, inode->mount_id);
    out->no_xattrs =
        out->writable &&
        gfsi_master_view_next_xattr(r->view, inode->id, &(struct gfsi_master_str){"", 0}) == 0;
    out->edit_of = (inode->flags & GFSI_DIRECTORY) == 0 ? inode->edit_of : 0;
    out->ufs_path = borrow(ufs_path);
    out->child_count = inode->child_count;
    out->children_loaded = (inode->flags & GFSI_LOADED) != 0;
    out->mount_point = (inode->flags & GFSI_MOUNT_POINT) != 0;
    out->block_size = r->m->opts.block_size;
    out->cached_bytes =
        (inode->flags & GFSI_WRITTEN) == 0 ? gfsi_master_info_cached(r->m, r->view, inode) : 0;
    rc = (inode->flags & (GFSI_MARKS | GFSI_SYMLINK)) != 0 ? info_written(r, inode, out) : 0;
    return out->name == NULL || out->owner == NULL || out->group == NULL || out->version == NULL
               ? GFS_ENOMEM
               : rc;
}

/* The newest key is left alone until the next one comes: every worker has it by then. */
int gfsi_master_info_signing_key(struct gfsi_master_view *view, struct gfs_ticket_key *out)
{
    struct gfsi_master_ticket_key keys[GFSI_TICKET_KEYS];
    int n = gfsi_master_view_ticket_keys(view, keys);

    if (n <= 0) {
        return n < 0 ? n : GFS_EUNAVAIL;
    }

    out->number = keys[n > 1].number;
    memcpy(out->key, keys[n > 1].key, sizeof(out->key));
    return 0;
}

static int find_key(struct gfsi_master_request *r, struct gfs_err *err)
{
    int rc = gfsi_master_info_signing_key(r->view, &r->signing);

    return rc == GFS_EUNAVAIL ? gfs_err_set(err, rc, "there is no key for tickets yet, retry") : rc;
}

/* An index row shows a minute, in a time zone that it does not name. Once that lies days back, an
 * object that is written now does not look like it. */
#define SETTLED_MS (INT64_C(48) * 3600 * 1000)

static int sign_read(struct gfsi_master_request *r, const struct gfsi_master_inode *inode,
                     const Goosefs__V1__FileInfo *info, uint8_t out[GFS_TICKET_MAX])
{
    const struct gfs_ticket ticket = {
        .inode_id = inode->id,
        .version_id = inode->version_id,
        .length = inode->length,
        .mount_id = inode->mount_id,
        .exact = info->version_exact,
        .settled =
            inode->mtime_granularity_ms != 0 && inode->synced_ms - inode->mtime_ms > SETTLED_MS,
        /* Of what was written here this master may not have heard yet. */
        .warm = info->cached_bytes > 0 || (inode->flags & GFSI_OWN) != 0 ||
                gfsi_master_registry_has_copy(r->m->registry, inode->id, inode->version_id),
        .path = info->ufs_path,
        .version = info->version,
    };

    return gfs_ticket_sign(&r->signing, &ticket, out, GFS_TICKET_MAX);
}

int gfsi_master_info_sign_write_ticket(struct gfsi_master_request *r,
                                       const struct gfs_write_ticket *ticket,
                                       ProtobufCBinaryData *out, struct gfs_err *err)
{
    uint8_t bytes[GFS_TICKET_MAX];
    int n = r->signing.number != 0 ? 0 : find_key(r, err);

    n = n != 0 ? n : gfs_write_ticket_sign(&r->signing, ticket, bytes, sizeof(bytes));
    if (n < 0) {
        return n;
    }

    out->len = (size_t)n;
    out->data = (uint8_t *)gfs_arena_dup(&r->arena, (const char *)bytes, (size_t)n);
    return out->data == NULL ? GFS_ENOMEM : 0;
}

int gfsi_master_info_sign_written(struct gfsi_master_request *r,
                                  const struct gfsi_master_inode *inode, uint64_t writer,
                                  uint64_t session, ProtobufCBinaryData *out, struct gfs_err *err)
{
    struct gfs_write_ticket ticket = {
        .inode_id = inode->id,
        .file_id = writer,
        .session = session,
        /* Who reads a file that is closed takes the right to change it from all that ever had it. */
        .length_max = session == 0 && (inode->flags & GFSI_OPEN) == 0 ? inode->length : INT64_MAX,
        .mount_id = inode->mount_id,
    };
    uint8_t encoded[GFS_LABEL_SIZE];
    struct gfs_label label;
    char path[GFSI_PATH_MAX];
    int rc = 0;

    if (session != 0 &&
        gfsi_master_label_make(r->m, r->view, inode, writer, 0, &label, path) == 0) {
        gfs_label_encode(&label, encoded);
        ticket.label = encoded;
        ticket.path = path;
    } else {
        rc = gfsi_master_info_ufs_path(r, inode, &ticket.path);
    }

    return rc != 0 ? rc : gfsi_master_info_sign_write_ticket(r, &ticket, out, err);
}

int gfsi_master_info_sign(struct gfsi_master_request *r, const struct gfsi_master_inode *inode,
                          Goosefs__V1__FileInfo *info, struct gfs_err *err)
{
    struct gfsi_master_holders at;
    uint8_t bytes[GFS_TICKET_MAX];
    int n;

    if ((inode->flags & (GFSI_DIRECTORY | GFSI_LENGTH_UNKNOWN | GFSI_SYMLINK | GFSI_SPECIAL)) !=
        0) {
        return 0;
    }

    if ((inode->flags & GFSI_WRITTEN) != 0) {
        n = gfsi_master_view_holders(r->view, inode->id, &at);
        return n != 0 || at.lags
                   ? n
                   : gfsi_master_info_sign_written(r, inode, at.writer, 0, &info->ticket, err);
    }

    if (*info->ufs_path == '\0') {
        return 0; /* its path is too long to read it */
    }

    n = r->signing.number != 0 ? 0 : find_key(r, err);
    n = n != 0 ? n : sign_read(r, inode, info, bytes);
    if (n < 0) {
        return n;
    }

    info->ticket.len = (size_t)n;
    info->ticket.data = (uint8_t *)gfs_arena_dup(&r->arena, (const char *)bytes, (size_t)n);
    return info->ticket.data == NULL ? GFS_ENOMEM : 0;
}

int gfsi_master_info_ticket_keys(struct gfs_arena *arena, struct gfsi_master_view *view,
                                 Goosefs__V1__WorkerHeartbeatResponse *out)
{
    struct gfsi_master_ticket_key keys[GFSI_TICKET_KEYS];
    int n = gfsi_master_view_ticket_keys(view, keys);
    Goosefs__V1__TicketKey *rows = gfs_arena_alloc(arena, GFSI_TICKET_KEYS * sizeof(*rows));

    out->ticket_keys = gfs_arena_alloc(arena, GFSI_TICKET_KEYS * sizeof(Goosefs__V1__TicketKey *));
    if (n < 0 || rows == NULL || out->ticket_keys == NULL) {
        return n < 0 ? n : GFS_ENOMEM;
    }

    for (int i = 0; i < n; i++) {
        goosefs__v1__ticket_key__init(&rows[i]);
        rows[i].number = keys[i].number;
        rows[i].key.len = GFSI_TICKET_KEY_SIZE;
        rows[i].key.data =
            (uint8_t *)gfs_arena_dup(arena, (const char *)keys[i].key, GFSI_TICKET_KEY_SIZE);
        if (rows[i].key.data == NULL) {
            return GFS_ENOMEM;
        }

        out->ticket_keys[out->n_ticket_keys++] = &rows[i];
    }

    return 0;
}

int gfsi_master_info_ufs_path(struct gfsi_master_request *r, const struct gfsi_master_inode *inode,
                              const char **out)
{
    char path[GFSI_PATH_MAX];
    int rc;

    *out = "";
    if (inode->mount_id == 0) {
        return 0;
    }

    rc = gfsi_master_view_ufs_path(r->view, inode, path, sizeof(path));
    if (rc == 0) {
        *out = gfs_arena_strdup(&r->arena, path);
    }

    /* One that is too long is no reason to hide the name: it has to be possible to remove it. */
    return *out == NULL ? GFS_ENOMEM : rc == GFS_ENAMETOOLONG ? 0 : rc;
}

char *gfsi_master_info_join(struct gfs_arena *arena, const char *dir, struct gfsi_master_str name)
{
    size_t len = strlen(dir);
    size_t slash = len > 0 && dir[len - 1] != '/' ? 1 : 0;
    char *out = gfs_arena_alloc(arena, len + slash + name.len + 1);

    if (out != NULL) {
        memcpy(out, dir, len);
        memcpy(out + len, "/", slash);
        memcpy(out + len + slash, name.s, name.len);
    }

    return out;
}

size_t gfsi_master_info_user(const char *uri, const char **host)
{
    size_t offset = 0;
    const size_t len = gfs_uri_user(uri, &offset);

    *host = uri + offset + len;
    return offset;
}

static int info_mount(struct gfs_arena *arena, const struct gfsi_master_mount *mount,
                      Goosefs__V1__MountInfo *out)
{
    Goosefs__V1__KeyValue *pairs = gfs_arena_alloc(arena, (mount->n_props + 1) * sizeof(*pairs));
    const char *at = mount->props;

    goosefs__v1__mount_info__init(out);
    out->id = mount->id;
    out->path = borrow(mount->path);
    out->ufs_uri = borrow(mount->uri);
    out->read_only = mount->read_only;
    out->writable = mount->writable;
    out->shared = mount->shared;
    out->properties =
        gfs_arena_alloc(arena, (mount->n_props + 1) * sizeof(Goosefs__V1__KeyValue *));
    if (pairs == NULL || out->properties == NULL) {
        return GFS_ENOMEM;
    }

    out->n_properties = mount->n_props;
    for (size_t i = 0; i < mount->n_props; i++) {
        const char *value;

        goosefs__v1__key_value__init(&pairs[i]);
        pairs[i].key = borrow(gfsi_master_next_prop(&at, &value));
        pairs[i].value = borrow(value);
        out->properties[i] = &pairs[i];
    }

    return 0;
}

int gfsi_master_info_mounts(struct gfs_arena *arena, struct gfsi_master_view *view,
                            Goosefs__V1__MountInfo ***out, size_t *out_n)
{
    size_t max = gfsi_master_view_mounts(view);
    Goosefs__V1__MountInfo *infos = gfs_arena_alloc(arena, (max + 1) * sizeof(*infos));
    struct gfsi_master_mount mount = {.id = 0};
    size_t n = 0;
    int rc;

    *out = gfs_arena_alloc(arena, (max + 1) * sizeof(Goosefs__V1__MountInfo *));
    if (infos == NULL || *out == NULL) {
        return GFS_ENOMEM;
    }

    while ((rc = gfsi_master_view_next_mount(view, &mount)) == 1 && n < max) {
        (*out)[n] = &infos[n];
        rc = info_mount(arena, &mount, &infos[n++]);
        if (rc != 0) {
            return rc;
        }
    }

    *out_n = n;
    return rc < 0 ? rc : 0;
}
