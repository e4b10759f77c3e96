/* FileSystemMaster: the table of its calls; what one entry is. list_service.c and count_service.c
 * read more of the namespace, mount_service.c changes the mount table, change_service.c and write_service.c
 * what is below the mounts. */
#include "service/change_priv.h"

#include <stdio.h>
#include <string.h>

#include <gfs/base/name.h>
#include <gfs/ufs/hub.h>

#include "namespace/holes_priv.h"
#include "namespace/order_priv.h"
#include "writeback/follow_priv.h"
#include "registry/registry_priv.h"
#include "service/appear_priv.h"
#include "service/leases/lease_priv.h"
#include "service/leases/delegation_priv.h"

/* ---- GetStatus, Lookup ---------------------------------------------------------------------- */

static int fill_ufs_uri(struct gfsi_master_request *r, Goosefs__V1__FileInfo *info)
{
    struct gfsi_master_str path = {info->ufs_path, strlen(info->ufs_path)};
    struct gfsi_master_mount mount;
    char uri[GFSI_URI_MAX];
    const char *host;
    size_t len;
    int rc = gfsi_master_view_mount(r->view, info->mount_id, &mount);

    if (rc != 0) {
        return rc;
    }

    len = gfsi_master_info_user(mount.uri, &host);
    snprintf(uri, sizeof(uri), "%.*s%s", (int)len, mount.uri, host);
    info->ufs_uri = path.len == 0 ? gfs_arena_strdup(&r->arena, uri)
                                  : gfsi_master_info_join(&r->arena, uri, path);
    return info->ufs_uri == NULL ? GFS_ENOMEM : 0;
}

#define JUST_NOW_MS 1000

/* A kernel that opens a file looks its path up, then asks for the node that it got. What the look-up
 * compared with the origin is good enough for that, or a file that changes all the time could never
 * be opened. */
static void set_interval(struct gfsi_master_request *r, const Goosefs__V1__GetStatusRequest *q)
{
    bool by_id = q->target != NULL && q->target->id != 0;

    r->least_ms = by_id && !q->has_sync_interval ? JUST_NOW_MS : 0;
    gfsi_master_set_interval(r, q->has_sync_interval, q->sync_interval_ms);
}

/* Whether a name exists is for those who may enter the directory. `at` is as much of the path as there is. */
static int hide(struct gfsi_master_request *r, const struct gfsi_master_inode *at, int rc,
                struct gfs_err *err)
{
    uint32_t needs = (at->flags & GFSI_DIRECTORY) != 0 ? 01 : GFSI_REACHABLE;

    return (gfsi_master_permits_all(r->view, at) & needs) != 0
               ? rc
               : gfs_err_set(err, GFS_EPERM, "not everybody may enter the directory");
}

static int run_get_status(struct gfsi_master_request *r, struct gfs_err *err)
{
    const Goosefs__V1__GetStatusRequest *q = (const Goosefs__V1__GetStatusRequest *)r->message;
    Goosefs__V1__GetStatusResponse response = GOOSEFS__V1__GET_STATUS_RESPONSE__INIT;
    Goosefs__V1__FileInfo info;
    struct gfsi_master_inode inode;
    char path[GFSI_PATH_MAX];
    char trouble[GFS_ERR_TEXT_MAX];
    const char *ufs_path;
    int rc;

    set_interval(r, q);
    /* GooseFS's own clients know no links. */
    rc = gfsi_master_find(r, q->target, q->sdk, path, &inode, err);
    rc = (rc == GFS_ENOENT || r->unconfirmed) && q->anybody ? hide(r, &inode, rc, err) : rc;
    rc = rc != 0 ? rc : gfsi_master_need(r, &inode, GFSI_NEED_FRESH);
    if (rc == 0 && *path == '\0') {
        rc = gfsi_master_view_path(r->view, inode.id, path, sizeof(path));
        if (rc == GFS_ENAMETOOLONG) { /* a rename has made it so: it is not told */
            *path = '\0';
            rc = 0;
        }
    }

    if (rc == 0 && q->sdk) { /* these clients hold no leases, and look up no names */
        gfsi_master_appear_used_file(r, &inode);
        rc = gfsi_master_write_await_lingering(r, &inode, err); /* nor read open files */
    }

    rc = rc != 0 ? rc : gfsi_master_info_ufs_path(r, &inode, &ufs_path);
    rc = rc != 0 ? rc : gfsi_master_info_file(r, &inode, path, ufs_path, &info);
    if (rc == 0 && q->fresh && info.length_lags) { /* the caller waits for a ticket */
        return gfs_err_set(
            err, GFS_EBUSY,
            "the file's synced length is unknown until a minute after its workers are back");
    }

    rc = rc != 0 ? rc : gfsi_master_info_sign(r, &inode, &info, err);
    if (rc == 0 && inode.mount_id != 0) {
        rc = fill_ufs_uri(r, &info);
    }

    if (rc == 0 && info.written && q->origin_error && !raft_node_is_leader(r->m->node)) {
        return GFS_ENOTLEADER;
    }

    if (rc == 0 && info.written) {
        gfsi_master_follow_trouble(r->m->follow, inode.id, trouble);
        /* GooseFS's clients take any text for a refusal, which a file's place in the order is not. */
        if (*trouble == '\0' &&
            (q->origin_error || gfsi_master_view_predecessor(r->view, inode.id) == 0)) {
            (void)gfsi_master_follow_waits(r->m->follow, r->view, inode.id, trouble);
        }

        info.origin_error = trouble;
    }

    if (rc == 0 && q->sdk) {
        response.for_all = gfsi_master_permits_all(r->view, &inode);
        response.sdk = gfsi_master_sdk_note(r->view, &inode);
    }

    if (rc == 0 && q->caches && !info.written) {
        rc = gfsi_master_registry_caches(r->m->registry, inode.id, inode.version_id,
                                         gfsi_master_now_ms(), &r->arena, &response);
    }

    if (rc == 0 && q->next_hole) {
        gfsi_master_view_next_hole(r->view, &inode, q->hole_offset, &response.hole_start,
                                   &response.hole_end);
    }

    if (rc == 0) {
        response.info = &info;
        response.index = gfsi_master_view_index(r->view);
        gfs_rpc_reply(r->call, &response.base);
    }

    return rc;
}

/* Most names that are looked up do not exist: an error would cost the caller more than an answer. */
static int reply_absent(struct gfsi_master_request *r, struct gfs_err *err)
{
    const Goosefs__V1__LookupRequest *q = (const Goosefs__V1__LookupRequest *)r->message;
    Goosefs__V1__LookupResponse response = GOOSEFS__V1__LOOKUP_RESPONSE__INIT;
    int rc = gfsi_master_not_found(r, GFS_ENOENT, err);

    if (rc != GFS_ENOENT || !q->may_be_absent) {
        return rc;
    }

    response.index = gfsi_master_view_index(r->view);
    gfs_rpc_reply(r->call, &response.base);
    return 0;
}

static int run_lookup(struct gfsi_master_request *r, struct gfs_err *err)
{
    const Goosefs__V1__LookupRequest *q = (const Goosefs__V1__LookupRequest *)r->message;
    Goosefs__V1__LookupResponse response = GOOSEFS__V1__LOOKUP_RESPONSE__INIT;
    Goosefs__V1__FileInfo info;
    struct gfsi_master_inode dir;
    struct gfsi_master_inode inode;
    const char *ufs_path;
    int rc = gfsi_master_find_id(r, q->parent_id, &dir, err);

    if (rc != 0) {
        return rc;
    }

    if ((dir.flags & GFSI_DIRECTORY) == 0) {
        return GFS_ENOTDIR;
    }

    if (gfs_name_is_hidden(q->name)) {
        return reply_absent(r, err);
    }

    rc = gfsi_master_view_child(r->view, dir.id, q->name, strlen(q->name), &inode);
    if (rc == GFS_ENOENT) {
        const unsigned how =
            (q->again ? GFSI_MISSED_AGAIN : 0) | (q->read_only ? GFSI_MISSED_BY_READER : 0);

        rc = gfsi_master_need(r, &dir, GFSI_NEED_CHILDREN | GFSI_NEED_FRESH);
        rc = rc != 0 ? rc : gfsi_master_appear_missed(r, &dir, gfsi_master_text(q->name), how, err);
        return rc != 0 ? rc : reply_absent(r, err);
    }

    if (rc == 0) {
        (void)gfsi_master_appear_used(r, &dir);
        rc = gfsi_master_need(r, &inode, (inode.flags & GFSI_DIRECTORY) == 0 ? GFSI_NEED_FRESH : 0);
    }

    rc = rc != 0 ? rc : gfsi_master_info_ufs_path(r, &inode, &ufs_path);
    rc = rc != 0 ? rc : gfsi_master_info_file(r, &inode, "", ufs_path, &info);
    rc = rc != 0 ? rc : gfsi_master_info_sign(r, &inode, &info, err);
    if (rc == 0) {
        response.info = &info;
        response.index = gfsi_master_view_index(r->view);
        gfs_rpc_reply(r->call, &response.base);
    }

    return rc;
}

/* ---- ListMounts ----------------------------------------------------------------------------- */

static int run_list_mounts(struct gfsi_master_request *r, struct gfs_err *err)
{
    static char hidden[] = "******";
    Goosefs__V1__ListMountsResponse response = GOOSEFS__V1__LIST_MOUNTS_RESPONSE__INIT;
    int rc = gfsi_master_info_mounts(&r->arena, r->view, &response.mounts, &response.n_mounts);

    (void)err;
    for (size_t i = 0; i < response.n_mounts; i++) {
        response.mounts[i]->unsaved =
            gfsi_master_view_is_behind(r->view, response.mounts[i]->id) == 1;
        for (size_t k = 0; k < response.mounts[i]->n_properties; k++) {
            Goosefs__V1__KeyValue *property = response.mounts[i]->properties[k];

            if (!gfs_ufs_is_pin(property->key)) {
                property->value = hidden; /* may be a secret */
            }
        }
    }

    if (rc == 0) {
        gfs_rpc_reply(r->call, &response.base);
    }

    return rc;
}

/* ---- table ---------------------------------------------------------------------------------- */

GFSI_METHOD(get_status, run_get_status, GFSI_READ)
GFSI_METHOD(lookup, run_lookup, GFSI_READ)
GFSI_METHOD(count, gfsi_master_run_count, GFSI_WALK)
GFSI_METHOD(load_metadata, gfsi_master_run_load_metadata, GFSI_WALK)
GFSI_METHOD(list_mounts, run_list_mounts, GFSI_READ)
GFSI_METHOD(mount, gfsi_master_run_mount, GFSI_CHANGE)
GFSI_METHOD(unmount, gfsi_master_run_unmount, GFSI_CHANGE)
GFSI_METHOD(create, gfsi_master_run_create, GFSI_EDIT)
GFSI_METHOD(open_write, gfsi_master_run_open_write, GFSI_EDIT)
GFSI_METHOD(write_progress, gfsi_master_run_write_progress, GFSI_EDIT)
GFSI_METHOD(remove, gfsi_master_run_remove, GFSI_EDIT)
GFSI_METHOD(rename, gfsi_master_run_rename, GFSI_EDIT)
GFSI_METHOD(link, gfsi_master_run_link, GFSI_EDIT)
GFSI_METHOD(set_attributes, gfsi_master_run_set_attributes, GFSI_EDIT)
GFSI_METHOD(set_xattr, gfsi_master_run_set_xattr, GFSI_EDIT)
GFSI_METHOD(get_xattr, gfsi_master_run_get_xattr, GFSI_READ)
GFSI_METHOD(try_writes, gfsi_master_run_try_writes, GFSI_CHANGE)
GFSI_METHOD(get_unsaved, gfsi_master_run_get_unsaved, GFSI_CHANGE)
GFSI_METHOD(freeze, gfsi_master_run_freeze, GFSI_CHANGE)
GFSI_METHOD(persist, gfsi_master_run_persist, GFSI_EDIT)
GFSI_METHOD(delegate, gfsi_master_run_delegate, GFSI_EDIT)
GFSI_METHOD(batch, gfsi_master_run_batch, GFSI_EDIT)
GFSI_METHOD(lock, gfsi_master_run_lock, GFSI_EDIT)
GFSI_METHOD(keep_locks, gfsi_master_run_keep_locks, GFSI_EDIT)

static void on_list_status(struct gfs_rpc_call *call, const ProtobufCMessage *request, void *user)
{
    const Goosefs__V1__ListStatusRequest *q = (const Goosefs__V1__ListStatusRequest *)request;

    gfsi_master_request_start(user, call, request, gfsi_master_run_list_status,
                              q->recursive ? GFSI_WALK : GFSI_READ);
}

int gfsi_master_fs_service_add(struct gfs_master *m, struct gfs_err *err)
{
    static const struct gfs_rpc_method methods[] = {
        {"GetStatus", on_get_status},
        {"Lookup", on_lookup},
        {"ListStatus", on_list_status},
        {"Count", on_count},
        {"LoadMetadata", on_load_metadata},
        {"ListMounts", on_list_mounts},
        {"Mount", on_mount},
        {"Unmount", on_unmount},
        {"Create", on_create},
        {"OpenWrite", on_open_write},
        {"WriteProgress", on_write_progress},
        {"Remove", on_remove},
        {"Rename", on_rename},
        {"Link", on_link},
        {"SetAttributes", on_set_attributes},
        {"SetXattr", on_set_xattr},
        {"GetXattr", on_get_xattr},
        {"GetUnsaved", on_get_unsaved},
        {"Freeze", on_freeze},
        {"TryWrites", on_try_writes},
        {"Persist", on_persist},
        {"Lock", on_lock},
        {"KeepLocks", on_keep_locks},
        {"Lease", gfsi_master_on_lease},
        {"Delegate", on_delegate},
        {"Batch", on_batch},
        {NULL, NULL},
    };

    return gfs_rpc_server_add_service(m->rpc, &goosefs__v1__file_system_master__descriptor, methods,
                                      m, err);
}
