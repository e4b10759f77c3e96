/* WorkerMaster: heartbeats on every master, the list of workers, Free. */
#include "service/request_priv.h"

#include <gfs/base/auto.h>
#include <gfs/ticket/proof.h>

#include "replication/decommission_priv.h"
#include "replication/replicator_priv.h"
#include "replication/retention_priv.h"
#include "writeback/follow_priv.h"
#include "writers/writers_priv.h"
#include "registry/placement_priv.h"
#include "registry/registry_priv.h"
#include "registry/zones_priv.h"
#include "service/change_priv.h"
#include "service/loads/load_priv.h"
#include "service/policy_priv.h"
#include "service/leases/delegation_priv.h"

static int64_t mono_ms(void)
{
    return gfs_clock_mono() / GFS_NS_PER_MS;
}

/* The answer has the mount table when this master's is newer than the worker's. A follower that
 * lags behind has nothing newer to tell. */
static int beat(struct gfs_master *m, uint64_t host, const Goosefs__V1__WorkerHeartbeatRequest *q,
                struct gfsi_master_view *view, struct gfs_arena *arena,
                Goosefs__V1__WorkerHeartbeatResponse *response)
{
    struct gfsi_master_state state;
    Goosefs__V1__WorkerInfo worker;
    int rc = gfsi_master_registry_beat(m->registry, q, mono_ms(), arena, response);

    if (rc != 0) {
        return rc;
    }

    gfsi_master_web_worker(m->web, q);
    rc = gfsi_master_info_ticket_keys(arena, view, response);
    if (rc != 0) {
        return rc;
    }

    gfsi_master_view_state(view, &state);
    worker = *q->worker;
    worker.decommissioned = gfsi_master_is_decommissioned(view, worker.id);
    gfsi_master_placement_beat(m->placement, &worker, host, gfsi_master_now_ms());
    gfsi_master_writers_beat(m->writers, mono_ms());
    rc = gfsi_master_delegations_beat(m->delegations, q, arena, response);
    rc = rc != 0 ? rc : gfsi_master_follow_uploads(m->follow, view, q, arena, response);
    rc = rc != 0 ? rc
                 : gfsi_master_replicator_tasks(m->replicator, view, worker.id, arena, response);
    rc = rc != 0
             ? rc
             : gfsi_master_retention_beat(m->retention, gfsi_master_follow_leadership(m->follow),
                                          view, q, arena, response);
    if (rc != 0) {
        return rc;
    }

    if (*worker.zone == '\0') {
        response->zone = gfsi_master_zones_find(m->zones, worker.host, arena);
        if (response->zone == NULL) {
            return GFS_ENOMEM;
        }
    }

    response->loads = gfsi_master_loads_run(m->loads);
    response->spared_from = gfsi_master_loads_spared_from(m->loads);
    response->mounts_epoch = state.mounts_epoch;
    response->next_mount_id = (uint32_t)state.next_mount_id;
    response->mounts_changed = state.mounts_epoch > q->mounts_epoch;
    return response->mounts_changed
               ? gfsi_master_info_mounts(arena, view, &response->mounts, &response->n_mounts)
               : 0;
}

static void on_heartbeat(struct gfs_rpc_call *call, const ProtobufCMessage *request, void *user)
{
    const Goosefs__V1__WorkerHeartbeatRequest *q =
        (const Goosefs__V1__WorkerHeartbeatRequest *)request;
    struct gfs_master *m = user;
    Goosefs__V1__WorkerHeartbeatResponse response = GOOSEFS__V1__WORKER_HEARTBEAT_RESPONSE__INIT;
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    struct gfs_arena arena gfs_auto_arena = GFS_ARENA_INIT(SIZE_MAX);
    struct gfs_err err = GFS_ERR_INIT;
    int rc = gfsi_master_view_open(m->ns, &view, NULL);

    rc = rc != 0 ? rc : beat(m, gfs_rpc_call_host(call), q, view, &arena, &response);
    if (rc != 0) {
        gfs_err_set(&err, rc, "heartbeat refused: %s",
                    rc == GFS_EINVAL ? "a field is missing or too long" : gfs_err_string(rc));
        gfsi_master_fail(m, call, rc, &err);
        return;
    }

    gfs_rpc_reply(call, &response.base);
}

/* False: there is no key yet, and so no ticket with which a worker would answer. */
static bool new_proof(struct gfs_master *m, struct gfs_proof *out)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    struct gfs_ticket_key key;

    return gfsi_master_view_open(m->ns, &view, NULL) == 0 &&
           gfsi_master_info_signing_key(view, &key) == 0 && gfs_proof_new(&key, out) == 0;
}

/* False: the call has failed. Without certificates no caller has a role, and all may do everything. */
static bool take_zones(struct gfs_master *m, struct gfs_rpc_call *call,
                       const Goosefs__V1__ListWorkersRequest *q)
{
    const unsigned role = gfs_rpc_call_caller(call)->role;
    struct gfs_err err = GFS_ERR_INIT;
    const int rc =
        role == 0 || role == GFS_RPC_ADMIN ? gfsi_master_zones_set(m->zones, q) : GFS_EPERM;

    if (rc != 0) {
        gfs_err_set(&err, rc, "zones refused: %s",
                    rc == GFS_EINVAL ? "too many, or a name is too long" : gfs_err_string(rc));
        gfsi_master_fail(m, call, rc, &err);
    }

    return rc == 0;
}

static void on_list_workers(struct gfs_rpc_call *call, const ProtobufCMessage *request, void *user)
{
    const Goosefs__V1__ListWorkersRequest *q = (const Goosefs__V1__ListWorkersRequest *)request;
    struct gfs_master *m = user;
    struct gfs_proof proof;

    if (q->n_zones > 0 && !take_zones(m, call, q)) {
        return;
    }

    Goosefs__V1__ListWorkersResponse *list = gfsi_master_list_workers(m, NULL);

    if (list == NULL) {
        gfs_rpc_fail(call, GFS_ENOMEM, NULL);
        return;
    }

    if (new_proof(m, &proof)) {
        list->proof_key = proof.key;
        list->proof_salt = (ProtobufCBinaryData){sizeof(proof.salt), proof.salt};
        list->proof_secret = (ProtobufCBinaryData){sizeof(proof.secret), proof.secret};
    }

    gfs_rpc_reply(call, &list->base);
    list->proof_salt = list->proof_secret = (ProtobufCBinaryData){0, NULL}; /* not the list's */
    goosefs__v1__list_workers_response__free_unpacked(list, NULL);
}

/* ---- Free ----------------------------------------------------------------------------------- */

#define FREE_BATCH                                                                                 \
    ((size_t)1 << 20) /* files that are looked for at a time in what workers have told */

/* Also former versions: workers keep them for those who had the file open. */
static int free_below(struct gfsi_master_request *r, uint64_t dir, uint64_t *out_n)
{
    struct gfsi_master_walk *walk = NULL;
    struct gfsi_master_inode inode;
    const bool all = dir == GFSI_ROOT_ID;
    uint64_t *batch gfs_auto_free = malloc(FREE_BATCH * sizeof(*batch));
    size_t n = 0;
    const char *ignored;
    int rc = batch == NULL ? GFS_ENOMEM : gfsi_master_walk_open(r->view, dir, &walk);

    if (rc == 0) {
        gfsi_master_walk_all(walk);
    }

    while (rc == 0 && (rc = gfsi_master_walk_next(walk, &inode, &ignored)) == 1) {
        rc = 0;
        if ((inode.flags & GFSI_DIRECTORY) != 0) {
            continue;
        }

        *out_n += gfsi_master_registry_has_copy(r->m->registry, inode.id, inode.version_id) ? 1 : 0;
        batch[n++] = inode.id;
        if (n == FREE_BATCH) {
            rc = all ? 0 : gfsi_master_registry_free_files(r->m->registry, batch, n);
            n = 0;
        }
    }

    gfsi_master_walk_close(walk);
    return rc != 0 ? rc : gfsi_master_registry_free_files(r->m->registry, all ? NULL : batch, n);
}

static int run_free(struct gfsi_master_request *r, struct gfs_err *err)
{
    const Goosefs__V1__FreeRequest *q = (const Goosefs__V1__FreeRequest *)r->message;
    Goosefs__V1__FreeResponse response = GOOSEFS__V1__FREE_RESPONSE__INIT;
    struct gfsi_master_inode inode;
    char path[GFSI_PATH_MAX];
    int rc = gfsi_master_find_path(r, q->path, true, path, &inode, err);

    /* This master asks so for GooseFS's own clients. Links may have led to the inode. */
    if (rc == 0 && gfs_rpc_call_caller(r->call)->role == GFS_RPC_MASTER) {
        rc = gfsi_master_view_path(r->view, inode.id, path, sizeof(path));
        rc = rc != 0 ? rc : gfsi_policy_check_unpinned(r->view, path, err);
    }

    if (rc != 0) {
        return rc;
    }

    if ((inode.flags & GFSI_DIRECTORY) == 0) {
        response.files = 1;
        rc = gfsi_master_registry_free_file(r->m->registry, inode.id, 0);
    } else if (!q->recursive) {
        return gfs_err_set(err, GFS_EISDIR, "%s is a directory: free it recursively", path);
    } else {
        rc = free_below(r, inode.id, &response.files);
    }

    if (rc == 0) {
        gfs_rpc_reply(r->call, &response.base);
    }

    return rc;
}

GFSI_METHOD(free, run_free, GFSI_CHANGE)
GFSI_METHOD(orphans, gfsi_master_run_orphans, GFSI_CHANGE)

/* A delegation goes on writing to the workers that it began with. */
static int run_decommission(struct gfsi_master_request *r, struct gfs_err *err)
{
    int rc = gfsi_master_delegation_guard_all(r);

    return rc != 0 ? rc : gfsi_master_run_decommission(r, err);
}

GFSI_METHOD(decommission, run_decommission, GFSI_CHANGE)

static void take_report(struct gfsi_master_request *r, const Goosefs__V1__ReportUploadRequest *q)
{
    if (q->copied != 0) {
        gfsi_master_replicator_report(r->m->replicator, q);
        gfsi_master_follow_wake(r->m->follow);
    } else {
        gfsi_master_follow_report(r->m->follow, r->view, q);
    }
}

static int run_report_upload(struct gfsi_master_request *r, struct gfs_err *err)
{
    Goosefs__V1__ReportUploadResponse response = GOOSEFS__V1__REPORT_UPLOAD_RESPONSE__INIT;

    (void)err;
    if (!r->sure) {
        return GFSI_RUN_SURE;
    }

    const Goosefs__V1__ReportUploadRequest *q =
        (const Goosefs__V1__ReportUploadRequest *)r->message;

    take_report(r, q);
    for (size_t i = 0; i < q->n_more; i++) {
        take_report(r, q->more[i]);
    }

    gfs_rpc_reply(r->call, &response.base);
    return 0;
}

GFSI_METHOD(report_upload, run_report_upload, GFSI_EDIT)

/* ---- FindCached ------------------------------------------------------------------------------ */

/* Of a file that has changed meanwhile nobody has the version that is asked for. */
static int run_find_cached(struct gfsi_master_request *r, struct gfs_err *err)
{
    const Goosefs__V1__FindCachedRequest *q = (const Goosefs__V1__FindCachedRequest *)r->message;
    Goosefs__V1__FindCachedResponse response = GOOSEFS__V1__FIND_CACHED_RESPONSE__INIT;
    struct gfsi_master_inode inode;
    Goosefs__V1__FileInfo info;
    const char *path = "";
    int rc;

    if (!r->sure) { /* the leader hears first of what workers have */
        return GFSI_RUN_SURE;
    }

    rc = q->corrupt && q->version_id != 0
             ? gfsi_master_registry_free_file(r->m->registry, q->inode_id, q->version_id)
             : 0;
    rc = rc != 0 ? rc : gfsi_master_view_inode(r->view, q->inode_id, &inode);
    if (rc == 0 && inode.version_id == q->version_id && (inode.flags & GFSI_WRITTEN) == 0) {
        response.address =
            gfsi_master_registry_find(r->m->registry, q->inode_id, q->version_id, q->worker,
                                      mono_ms(), &r->arena, &response.worker);
        rc = response.address == NULL ? GFS_ENOMEM : gfsi_master_info_ufs_path(r, &inode, &path);
        rc = rc != 0 ? rc : gfsi_master_info_file(r, &inode, "", path, &info);
        rc = rc != 0 ? rc : gfsi_master_info_sign(r, &inode, &info, err);
        response.ticket = rc == 0 ? info.ticket : response.ticket;
    }

    if (rc != 0 && rc != GFS_ENOENT) {
        return rc;
    }

    gfs_rpc_reply(r->call, &response.base);
    return 0;
}

GFSI_METHOD(find_cached, run_find_cached, GFSI_EDIT)

int gfsi_master_worker_service_add(struct gfs_master *m, struct gfs_err *err)
{
    static const struct gfs_rpc_method methods[] = {
        {"Heartbeat", on_heartbeat},
        {"ListWorkers", on_list_workers},
        {"Free", on_free},
        {"Decommission", on_decommission},
        {"Orphans", on_orphans},
        {"PinVersion", gfsi_master_on_pin_version},
        {"ReportUpload", on_report_upload},
        {"FindCached", on_find_cached},
        {"LoadWork", gfsi_master_on_load_work},
        {"FindBlock", gfsi_master_on_find_block},
        {NULL, NULL},
    };

    return gfs_rpc_server_add_service(m->rpc, &goosefs__v1__worker_master__descriptor, methods, m,
                                      err);
}
