/* How a call is answered:
 *
 *   start ──raft_node_read──> on_barrier ──> [pool] run ──> replied
 *     │                                        ▲ │   ▲
 *     │                                        │ ├─> loader (leader only; the load is applied here)
 *     └── GFSI_EDIT ───────────────────────────┘ ├─> journal (leader only; the change is applied here)
 *                                                └─> raft_node_read, if an edit needs it after all
 */
#include "service/request_priv.h"

#include <inttypes.h>
#include <stdlib.h>

#include <gfs/base/pool.h>

#include "writeback/follow_priv.h"
#include "namespace/freeze_priv.h"
#include "namespace/journal_priv.h"
#include "origin/refresh_priv.h"
#include "quorum/quorum_priv.h"
#include "service/leases/lease_priv.h"
#include "service/leases/delegation_priv.h"

#define MAX_LOADS 4096 /* of one request: more than a path has components */

void gfsi_master_fail(struct gfs_master *m, struct gfs_rpc_call *call, int code,
                      const struct gfs_err *err)
{
    const char *leader;

    gfs_debug(GFSI_LOG, "request refused", "code=%s why=%s", gfs_err_name(code),
              GFS_Q(gfs_err_text(err, code)));
    if (code != GFS_ENOTLEADER) {
        const bool passes = code == GFS_ENOSPC && gfsi_master_space_may_be_elsewhere(m);

        gfs_rpc_fail_err(call, passes ? GFS_EUNAVAIL : code, err);
        return;
    }

    leader = gfsi_master_leader_address(m);
    if (*leader == '\0' || raft_node_leader(m->node) == m->members.self) {
        gfs_rpc_fail(call, GFS_EUNAVAIL, "the masters have no leader at the moment, retry");
        return;
    }

    gfs_rpc_call_set_leader(call, leader);
    gfs_rpc_fail(call, GFS_ENOTLEADER, "this master is not the leader");
}

const void *gfsi_master_message_field(const ProtobufCMessage *message, const char *name)
{
    const ProtobufCFieldDescriptor *f =
        protobuf_c_message_descriptor_get_field_by_name(message->descriptor, name);

    return f == NULL ? NULL : (const char *)message + f->offset;
}

/* ---- log lines ------------------------------------------------------------------------------ */

/* What is asked, whatever the method: the messages use the same names for it. */
static void log_start(const struct gfsi_master_request *r)
{
    const char *method = gfs_rpc_call_method(r->call);
    Goosefs__V1__PathOrId *const *target = gfsi_master_message_field(r->message, "target");
    char *const *path = gfsi_master_message_field(r->message, "path");
    const uint64_t *parent = gfsi_master_message_field(r->message, "parent_id");
    char *const *name = gfsi_master_message_field(r->message, "name");

    if (target != NULL && *target != NULL && (*target)->id != 0) {
        gfs_debug(GFSI_LOG, "request", "method=%s inode=%" PRIu64, method, (*target)->id);
    } else if (parent != NULL && name != NULL) {
        gfs_debug(GFSI_LOG, "request", "method=%s parent=%" PRIu64 " name=%s", method, *parent,
                  GFS_Q(*name));
    } else {
        path = target != NULL && *target != NULL ? &(*target)->path : path;
        gfs_debug(GFSI_LOG, "request", "method=%s path=%s", method,
                  GFS_Q(path == NULL ? NULL : *path));
    }
}

/* ---- from barrier to reply ------------------------------------------------------------------ */

static void end(struct gfsi_master_request *r, int code, const struct gfs_err *err)
{
    if (r->in_flight != NULL) {
        atomic_fetch_sub(r->in_flight, 1);
    }

    if (code != 0) {
        gfsi_master_fail(r->m, r->call, code, err);
    }

    gfsi_master_lease_end(r);
    gfsi_master_walks_end(r, code, err);
    if (r->begin != 0) {
        gfs_debug(GFSI_LOG, "request ended", "us=%" PRId64 " loads=%u",
                  gfsi_master_us_since(r->begin), r->loads);
    }

    free(r);
}

static void run_task(void *arg);

/* A listing is long, beside what else only looks into the database. No host has all threads that walk, not even that of an
 * operator. */
static int submit(struct gfsi_master_request *r)
{
    if (r->kind == GFSI_READ || r->kind == GFSI_EDIT || r->counted) {
        return gfs_pool_submit(r->m->pool, r->run == gfsi_master_run_list_status, run_task, r);
    }

    return r->kind == GFSI_WALK
               ? gfs_pool_submit(r->m->walk_pool, 1 + gfs_rpc_call_host(r->call) / 2, run_task, r)
               : gfs_pool_submit(r->m->ufs_pool, r->caller, run_task, r);
}

void gfsi_master_request_resume(struct gfsi_master_request *r, int rc, const struct gfs_err *err)
{
    uint32_t before = gfs_log_set_request(r->id);

    rc = rc != 0 ? rc : submit(r);
    if (rc == GFS_EUNKNOWN) {
        rc = GFS_ENOTLEADER; /* a reader does not care whether the listing was recorded */
    }

    if (rc != 0) {
        end(r, rc, err != NULL && err->code != 0 ? err : NULL);
    }

    gfs_log_set_request(before);
}

static void on_loaded(void *arg, int rc, const struct gfs_err *err)
{
    struct gfsi_master_request *r = arg;
    const bool will_do =
        r->known != 0 && (gfsi_master_away_excuses(rc) || (rc == GFS_ENOENT && r->known_root));

    r->known = 0;
    r->uncompared = will_do ? r->load : r->uncompared;
    gfsi_master_request_resume(r, will_do ? 0 : rc, err);
}

static void on_tree_loaded(void *arg, int rc, const struct gfs_err *err)
{
    struct gfsi_master_request *r = arg;

    r->tree_loaded = true;
    on_loaded(arg, rc == GFS_ENAMETOOLONG && r->estimate ? 0 : rc, err);
}

static bool is_cancelled(void *arg)
{
    struct gfsi_master_request *r = arg;

    return gfs_rpc_call_cancelled(r->call) || atomic_load(&r->m->stopping);
}

static int load(struct gfsi_master_request *r, bool tree, int64_t looked_ns)
{
    const struct gfsi_master_tree_opts opts = {
        .root = r->load,
        .caller = r->caller,
        .fresh_after_ms = r->tree_force ? INT64_MAX : r->fresh_after_ms,
        .known_will_do = !r->tree_force && !r->own_interval,
        .cancelled = is_cancelled,
        .done = on_tree_loaded,
        .arg = r,
    };

    if (++r->loads > MAX_LOADS) {
        return GFS_EABORTED;
    }

    if (r->waiter.refresh_job != 0) {
        const uint64_t job = r->waiter.refresh_job;

        r->waiter = (struct gfsi_master_waiter){.done = on_loaded, .arg = r};
        gfsi_master_refresh_wait(r->m->refresh, job, &r->waiter);
        return 0;
    }

    if (tree || r->part) {
        r->known = 0;
        r->mount_id = 0;
    }

    if (tree) {
        int rc = gfsi_master_walks_join(r);

        return rc == 0 ? gfsi_master_tree_load(r->m, &opts) : rc < 0 ? rc : 0;
    }

    r->waiter = (struct gfsi_master_waiter){.done = on_loaded,
                                            .cancelled = is_cancelled,
                                            .arg = r,
                                            .caller = r->caller,
                                            .inode_mount = r->load_mount,
                                            .reader = true,
                                            .looked_ns = looked_ns,
                                            .fresh_after_ms = r->part ? 0 : r->load_after_ms,
                                            .mount_id = r->mount_id,
                                            .below = r->part ? r->below : NULL};
    r->part = false;
    return gfsi_master_loader_load(r->m->loader, r->load, &r->waiter);
}

/* ---- changes -------------------------------------------------------------------------------- */

int gfsi_master_request_edit(struct gfsi_master_request *r, const Goosefs__V1__JournalEntry *entry,
                             struct gfs_err *err)
{
    Goosefs__V1__JournalEntry own = *entry;
    int rc = gfsi_master_journal_check(entry, err);

    own.session_id = gfsi_master_lease_session_of(r->message);
    rc = rc != 0 ? rc : gfsi_master_delegation_guard_entry(r, &own);
    if (rc != 0) {
        return rc;
    }

    if (gfsi_master_view_freeze_in_way(r->view, entry, gfs_clock_wall_ms()) == 1) {
        return gfs_err_set(err, GFS_EBUSY,
                           "changes are frozen while the dataset or this mount is being removed");
    }

    if (entry->body_case == GOOSEFS__V1__JOURNAL_ENTRY__BODY_WRITE && entry->write->opens &&
        gfsi_master_follow_holds(r->m->follow, r->view, entry->write->inode_id)) {
        return gfs_err_set(err, GFS_EABORTED, "the file's upload is about to begin");
    }

    gfs_buf_init(&r->edit, GFSI_ENTRY_MAX);
    rc = gfsi_master_entry_encode(r->m, &own, &r->edit);
    rc = rc != 0 ? rc : gfsi_master_lease_note(r, entry);
    if (rc != 0) {
        gfs_buf_fini(&r->edit);
        return rc == GFS_ENOSPC ? gfs_err_set(err, rc, "the masters' disks are full") : rc;
    }

    return GFSI_RUN_EDIT;
}

static void on_edited(void *arg, int status, uint64_t index, int64_t result)
{
    struct gfsi_master_request *r = arg;
    uint32_t before = gfs_log_set_request(r->id);
    struct gfs_err err = GFS_ERR_INIT;
    int rc = gfsi_master_journal_error(r->m, status, &err);

    gfs_debug(GFSI_LOG, "change applied", "index=%" PRIu64 " result=%" PRId64, index, result);
    gfsi_master_lease_end(r);
    r->edited = true;
    r->sure = true; /* all that was committed before is applied, too */
    r->result = result;
    gfsi_master_follow_changed(r->m->follow);
    rc = rc != 0 ? rc : submit(r);
    if (rc != 0) {
        /* It has an id, so it can be repeated, whatever became of it. */
        end(r, rc == GFS_EUNKNOWN ? GFS_EUNAVAIL : rc, &err);
    }

    gfs_log_set_request(before);
}

/* No view is open, and `r` may be gone when this returns. */
static void propose(struct gfsi_master_request *r)
{
    struct gfs_buf bytes gfs_auto_buf = r->edit;

    r->edit = (struct gfs_buf){0};
    gfs_metric_add(r->m->count.proposals, 1);
    raft_node_propose(r->m->node, bytes.data, bytes.len, on_edited, r);
}

static void go_on(struct gfsi_master_request *r, int rc)
{
    if (rc == 0 && gfs_rpc_call_cancelled(r->call)) {
        rc = GFS_ECANCELLED;
    }

    if (rc == 0 && r->edit.len > 0) {
        propose(r);
        return;
    }

    gfsi_master_lease_end(r);
    rc = rc != 0 ? rc : submit(r);
    if (rc != 0) {
        gfs_buf_fini(&r->edit);
        end(r, rc, NULL);
    }
}

void gfsi_master_request_go_on(struct gfsi_lease_change *change)
{
    struct gfsi_master_request *r =
        (void *)((char *)change - offsetof(struct gfsi_master_request, change));
    uint32_t before = gfs_log_set_request(r->id);

    go_on(r, change->rc);
    gfs_log_set_request(before);
}

/* Other clients may answer for what is to change, until they have heard of it. */
static void wait_for_leases(struct gfsi_master_request *r)
{
    int rc = gfsi_master_lease_begin(r);

    if (rc != 0) {
        go_on(r, rc < 0 ? rc : 0);
    }
}

void gfsi_master_request_end_view(struct gfsi_master_request *r)
{
    gfsi_master_view_close(r->view);
    r->view = NULL;
}

static void pass_barrier(struct gfsi_master_request *r);

static void run_task(void *arg)
{
    struct gfsi_master_request *r = arg;
    struct gfs_err err = GFS_ERR_INIT;
    const int64_t looked_ns = gfs_clock_mono();
    int rc;

    if (gfs_rpc_call_cancelled(r->call)) {
        end(r, GFS_ECANCELLED, NULL);
        return;
    }

    r->arena = (struct gfs_arena)GFS_ARENA_INIT(SIZE_MAX);
    rc = gfsi_master_view_open(r->m->ns, &r->view, &err);
    rc = rc != 0 || r->kind != GFSI_WALK ? rc : gfsi_master_delegation_guard_all(r);
    rc = rc != 0 ? rc : gfsi_master_lease_moved(r) ? GFSI_RUN_WAIT : r->run(r, &err);
    gfsi_master_request_end_view(r);
    gfs_arena_fini(&r->arena);
    if (rc == GFSI_RUN_EDIT || rc == GFSI_RUN_WAIT) {
        wait_for_leases(r);
        return;
    }

    if (rc != 0 && r->recall_to != 0) {
        gfsi_master_delegations_wait(r->m->delegations, r);
        return;
    }

    if (rc != 0 && !r->sure) {
        pass_barrier(r);
        return;
    }

    if (rc == GFSI_RUN_LOAD || rc == GFSI_RUN_TREE) {
        rc = load(r, rc == GFSI_RUN_TREE, looked_ns);
        if (rc == 0) {
            return; /* on_loaded has it, or had it already */
        }
    }

    end(r, rc, &err);
}

static void on_barrier(void *arg, int status, uint64_t read_index)
{
    struct gfsi_master_request *r = arg;
    uint32_t before = gfs_log_set_request(r->id);
    struct gfs_err err = GFS_ERR_INIT;
    int rc;

    gfs_metric_add(r->m->count.reads_waiting, -1);
    if (r->begin != 0) {
        gfs_debug(GFSI_LOG, "barrier passed", "status=%s index=%" PRIu64 " us=%" PRId64,
                  GFS_Q(raft_node_strerror(status)), read_index, gfsi_master_us_since(r->begin));
    }

    if (status == RAFT_NODE_FULL) {
        rc = gfs_err_set(&err, GFS_EUNAVAIL,
                         "the disk of master %s is full, and it lags behind: ask another one",
                         r->m->opts.hostname);
    } else if (status != RAFT_NODE_OK) {
        /* A read that was not answered has not happened, even where Raft says "unknown". */
        rc = gfs_err_set(&err, status == RAFT_NODE_BUSY ? GFS_EBUSY : GFS_EUNAVAIL,
                         "the masters have no leader at the moment, retry");
    } else {
        r->sure = true;
        rc = submit(r);
    }

    if (rc != 0) {
        end(r, rc, &err);
    }

    gfs_log_set_request(before);
}

static void pass_barrier(struct gfsi_master_request *r)
{
    gfs_metric_add(r->m->count.reads_waiting, 1);
    raft_node_read(r->m->node, on_barrier, r);
}

void gfsi_master_request_start(struct gfs_master *m, struct gfs_rpc_call *call,
                               const ProtobufCMessage *message, gfsi_master_run run,
                               enum gfsi_master_kind kind)
{
    struct gfsi_master_request *r;
    int rc;

    /* A master that stops sends its callers to the one that leads now. */
    if (atomic_load(&m->stopping) || (kind >= GFSI_CHANGE && !raft_node_is_leader(m->node))) {
        gfsi_master_fail(m, call, GFS_ENOTLEADER, NULL);
        return;
    }

    r = calloc(1, sizeof(*r));
    if (r == NULL) {
        gfs_rpc_fail(call, GFS_ENOMEM, NULL);
        return;
    }

    r->m = m;
    r->call = call;
    r->message = message;
    r->run = run;
    r->kind = kind;
    r->caller = gfs_rpc_call_role(call) == GFS_RPC_ADMIN ? 0 : gfs_rpc_call_host(call);
    r->id = gfs_log_request();
    r->begin = gfsi_master_debug_clock();
    if (r->begin != 0) {
        log_start(r);
    }

    gfsi_master_set_interval(r, false, 0);
    if (kind != GFSI_EDIT) {
        pass_barrier(r);
    } else if ((rc = submit(r)) != 0) {
        end(r, rc, NULL);
    }
}
