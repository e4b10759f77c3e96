/* Starts the parts of a master, and stops them in the opposite order. */
#include "master_priv.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include <gfs/base/auto.h>
#include <gfs/base/ordinary.h>
#include <gfs/base/pool.h>
#include <gfs/base/str.h>
#include <gfs/base/ticker.h>
#include <gfs/http/http.h>
#include <gfs/rpc/pollers.h>
#include <gfs/sdk/master.h>
#include <gfs/sdk/sessions.h>

#include "writeback/follow_priv.h"
#include "registry/lockers_priv.h"
#include "writers/contention_priv.h"
#include "writers/writers_priv.h"
#include "namespace/locks_priv.h"
#include "origin/loader_priv.h"
#include "origin/origin_priv.h"
#include "origin/refresh_priv.h"
#include "quorum/quorum_priv.h"
#include "replication/inventory_priv.h"
#include "replication/replicator_priv.h"
#include "replication/retention_priv.h"
#include "orphans/orphans_priv.h"
#include "registry/placement_priv.h"
#include "registry/registry_priv.h"
#include "registry/zones_priv.h"
#include "rights.h"
#include "service/backup_priv.h"
#include "service/cpu_budget_priv.h"
#include "service/leases/lease_priv.h"
#include "service/loads/load_priv.h"
#include "service/obsolete_priv.h"
#include "service/policy_priv.h"
#include "service/request_priv.h"
#include "service/leases/delegation_priv.h"

#define POOL_THREADS   4
#define POOL_QUEUE     16384
#define UFS_THREADS    16
#define WALK_THREADS   2  /* each keeps a processor busy; a host has one */
#define STEP_THREADS   24 /* of one mount, in step_pool and in rename_pool */
#define UFS_QUEUE      8192
#define RPC_CALLS      32768 /* most of them wait for a barrier or an origin */
#define RPC_POLLERS    64    /* 256 connections each at the limit of 16,384 */
#define WORKER_TIMEOUT 10000
#define WRITE_COPIES   2
#define BLOCK_SIZE     (4u << 20)
#define DRAIN_AT_LEAST (100 * GFS_NS_PER_MS)

#define CGROUP_DIR "/sys/fs/cgroup" /* in a container, its own */

#define REMOVED_TIMEOUT (INT64_C(7) * 24 * 3600 * 1000)

/* ---- options -------------------------------------------------------------------------------- */

/* The strings among the options. */
static const size_t TEXTS[] = {
    offsetof(struct gfs_master_opts, hostname),
    offsetof(struct gfs_master_opts, journal_addresses),
    offsetof(struct gfs_master_opts, rpc_addresses),
    offsetof(struct gfs_master_opts, rpc_bind_host),
    offsetof(struct gfs_master_opts, journal_bind_host),
    offsetof(struct gfs_master_opts, web_bind_host),
    offsetof(struct gfs_master_opts, journal_dir),
    offsetof(struct gfs_master_opts, metastore_dir),
    offsetof(struct gfs_master_opts, backup),
    offsetof(struct gfs_master_opts, cluster_id),
    offsetof(struct gfs_master_opts, tls_dir),
    offsetof(struct gfs_master_opts, local_roots),
    offsetof(struct gfs_master_opts, write_type),
    offsetof(struct gfs_master_opts, sdk_token_file),
};
#define N_TEXTS (sizeof(TEXTS) / sizeof(TEXTS[0]))

static char **text_of(struct gfs_master_opts *opts, size_t i)
{
    return (char **)(void *)((char *)opts + TEXTS[i]);
}

static int copy_opts(struct gfs_master *m, const struct gfs_master_opts *from)
{
    struct gfs_master_opts *to = &m->opts;
    bool whole = true;

    *to = *from;
    for (size_t i = 0; i < N_TEXTS; i++) {
        char **text = text_of(to, i);

        *text = strdup(*text == NULL ? "" : *text);
        whole = whole && *text != NULL;
    }

    to->rpc_port = from->rpc_port != 0 ? from->rpc_port : GFS_MASTER_DEFAULT_RPC_PORT;
    to->journal_port =
        from->journal_port != 0 ? from->journal_port : GFS_MASTER_DEFAULT_JOURNAL_PORT;
    to->web_port = from->web_port != 0 ? from->web_port : GFS_MASTER_DEFAULT_WEB_PORT;
    to->sync_interval_ms = from->has_sync_interval ? from->sync_interval_ms : -1;
    to->worker_timeout_ms = from->worker_timeout_ms > 0 ? from->worker_timeout_ms : WORKER_TIMEOUT;
    to->removed_timeout_ms =
        from->removed_timeout_ms != 0 ? from->removed_timeout_ms : REMOVED_TIMEOUT;
    to->ufs_threads = from->ufs_threads != 0 ? from->ufs_threads : UFS_THREADS;
    to->rpc_calls = from->rpc_calls != 0 ? from->rpc_calls : RPC_CALLS;
    to->write_copies = from->write_copies != 0 ? from->write_copies : WRITE_COPIES;
    to->block_size = from->block_size != 0 ? from->block_size : BLOCK_SIZE;
    return whole ? 0 : GFS_ENOMEM;
}

/* The cluster's id; every master derives the same one from the same list. */
static int choose_cluster(struct gfs_master *m, struct gfs_err *err)
{
    struct gfs_buf list gfs_auto_buf;
    int n;

    gfs_buf_init(&list, 8192);
    if (*m->opts.cluster_id != '\0') {
        if (gfs_str_copy(m->cluster, sizeof(m->cluster), m->opts.cluster_id) != 0 ||
            strpbrk(m->cluster, "\r\n") != NULL) {
            return gfs_err_set(
                err, GFS_EINVAL,
                "goosefs.master.cluster.id is longer than %zu bytes or has line ends",
                sizeof(m->cluster) - 1);
        }
        return 0;
    }

    for (size_t i = 0; i < m->members.n; i++) {
        gfs_buf_printf(&list, "%s,", m->members.v[i].raft);
    }

    n = snprintf(m->cluster, sizeof(m->cluster), "goosefs-%016" PRIx64,
                 gfsi_master_hash_text(gfs_buf_str(&list)));
    return n > 0 && (size_t)n < sizeof(m->cluster) ? 0 : GFS_ERANGE;
}

static int check_opts(struct gfs_master *m, struct gfs_err *err)
{
    int rc;

    if (*m->opts.hostname == '\0') {
        return gfs_err_set(err, GFS_EINVAL, "goosefs.master.hostname is not set");
    }

    if (*m->opts.journal_dir == '\0') {
        return gfs_err_set(err, GFS_EINVAL, "goosefs.master.journal.folder is not set");
    }

    m->write_type =
        *m->opts.write_type == '\0'
            ? GFSI_ASYNC_THROUGH
            : gfsi_master_write_type_parse(m->opts.write_type, strlen(m->opts.write_type));
    if (m->write_type < 0) {
        return gfs_err_set(err, GFS_EINVAL,
                           "goosefs.user.file.writetype.default is none of ASYNC_THROUGH, "
                           "CACHE_THROUGH, THROUGH and MUST_CACHE");
    }

    rc = gfsi_master_members_parse(&m->opts, &m->members, err);
    return rc != 0 ? rc : choose_cluster(m, err);
}

int gfs_master_new(const struct gfs_master_opts *opts, struct gfs_master **out, struct gfs_err *err)
{
    struct gfs_master *m = calloc(1, sizeof(*m));
    int rc;

    if (m == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }

    pthread_mutex_init(&m->mutex, NULL);
    pthread_mutex_init(&m->key_mutex, NULL);
    pthread_mutex_init(&m->decommission_mutex, NULL);
    pthread_mutex_init(&m->amend_mutex, NULL);
    atomic_init(&m->stopping, false);
    atomic_init(&m->making_key, false);
    m->stopped = true; /* nothing runs yet */
    m->metrics = gfs_metrics_new();
    rc = m->metrics == NULL || copy_opts(m, opts) != 0
             ? gfs_err_set(err, GFS_ENOMEM, "out of memory")
             : check_opts(m, err);
    if (rc != 0) {
        gfs_master_free(m);
        return rc;
    }

    gfsi_master_counters_init(&m->count, m->metrics);
    *out = m;
    return 0;
}

/* ---- start ---------------------------------------------------------------------------------- */

/* Notices workers that have gone silent, ticket keys that have become old, and a full disk. */
static int64_t expire(void *arg)
{
    struct gfs_master *m = arg;

    gfsi_master_registry_expire(m->registry, gfsi_master_now_ms());
    gfsi_master_ticket_keys_check(m);
    gfsi_master_space_look(m);
    gfsi_master_elections_tell(m);
    gfsi_master_backups_look(m->backups);
    gfsi_master_away_look(m->away);
    return MIN(m->opts.worker_timeout_ms / 4 + 1, 1000) * GFS_NS_PER_MS;
}

/* A hung directory origin keeps its threads. There is one for each step, so the mounts' shares of steps hold for threads too. */
static int new_step_pool(const char *name, struct gfs_pool **out)
{
    const struct gfs_pool_opts opts = {.name = name,
                                       .threads = GFSI_STEPS_ACTIVE_MAX,
                                       .share_threads = STEP_THREADS,
                                       .max_queue = UFS_QUEUE,
                                       .shares = true,
                                       .on_demand = true};

    return gfs_pool_new(&opts, out);
}

static int make_parts(struct gfs_master *m, struct gfs_err *err)
{
    const struct gfs_pool_opts reads = {
        .name = "ns-read", .threads = POOL_THREADS, .max_queue = POOL_QUEUE, .is_quick = true};
    const struct gfs_pool_opts ufs = {.name = "ufs",
                                      .threads = m->opts.ufs_threads,
                                      .max_queue = UFS_QUEUE,
                                      .shares = true,
                                      .on_demand = true};
    const struct gfs_pool_opts walks = {
        .name = "walk", .threads = WALK_THREADS, .max_queue = UFS_QUEUE, .shares = true};
    int rc = gfs_pool_new(&reads, &m->pool);

    rc = rc != 0 ? rc : gfs_pool_new(&ufs, &m->ufs_pool);
    rc = rc != 0 ? rc : new_step_pool("step", &m->step_pool);
    rc = rc != 0 ? rc : new_step_pool("rename", &m->rename_pool);
    rc = rc != 0 ? rc : gfs_pool_new(&walks, &m->walk_pool);
    rc = rc != 0 ? rc : gfsi_master_walks_new(m, &m->walks);
    rc = rc != 0 ? rc : gfsi_master_origins_new(m->opts.local_roots, m->metrics, &m->origins);
    rc = rc != 0 ? rc : gfsi_master_away_new(m, &m->away);
    rc = rc != 0 ? rc : gfsi_master_loader_new(m, &m->loader);
    rc = rc != 0 ? rc : gfsi_master_refresh_new(m, &m->refresh);
    rc = rc != 0 ? rc : gfsi_master_registry_new(m->opts.worker_timeout_ms, &m->registry);
    rc = rc != 0 ? rc : gfsi_master_placement_new(m->opts.worker_timeout_ms, &m->placement);
    rc = rc != 0 ? rc : gfsi_master_zones_new(&m->zones);
    rc = rc != 0 ? rc : gfsi_master_writers_new(GFSI_WRITERS_MAX, &m->writers);
    rc = rc != 0 ? rc : gfsi_master_contention_new(&m->contention);
    rc = rc != 0 ? rc : gfsi_master_orphans_new(m->placement, &m->orphans);
    rc = rc != 0 ? rc : gfsi_master_inventory_new(m->placement, m->writers, &m->inventory);
    rc = rc != 0 ? rc : gfsi_master_replicator_new(m, &m->replicator);
    rc = rc != 0 ? rc : gfsi_master_retention_new(m, &m->retention);
    rc = rc != 0 ? rc : gfsi_master_lockers_new(GFSI_LOCKED_MAX, &m->lockers);
    rc = rc != 0 ? rc : gfsi_master_pins_new(m, &m->pins);
    rc = rc != 0 ? rc : gfsi_master_leases_new(m, &m->leases);
    rc = rc != 0 ? rc : gfsi_master_delegations_new(m, &m->delegations);
    rc = rc != 0 ? rc : gfsi_master_ttls_new(m, &m->ttls);
    rc = rc != 0 ? rc : gfsi_master_backups_new(&m->backups);
    rc = rc != 0 ? rc : gfsi_master_restore_new(m, &m->restore);
    rc = rc != 0 ? rc : gfsi_master_web_new(m, &m->web);
    return rc == 0 ? 0 : gfs_err_set(err, rc, "master: %s", gfs_err_string(rc));
}

static bool leads(void *arg)
{
    struct gfs_master *m = arg;

    return gfs_master_is_leader(m) && !atomic_load(&m->stopping);
}

static int serve_sdk(struct gfs_master *m, struct gfs_err *err)
{
    char sessions[4096];
    const int rc = gfs_path_join(sessions, sizeof(sessions), m->opts.journal_dir, "sdk_sessions");
    const struct gfs_sdk_master_opts opts = {
        .server = m->rpc,
        .token_file = m->opts.sdk_token_file,
        .sessions_file = rc == 0 ? sessions : NULL,
        .anonymous_read = m->opts.sdk_anonymous_read,
        .leads = leads,
        .arg = m,
        .metrics = m->metrics,
    };

    return m->opts.sdk ? gfs_sdk_master_new(&opts, &m->sdk, err) : 0;
}

static bool is_ordinary(const char *method, int code)
{
    const char *name = strrchr(method, '/') + 1;

    return gfs_err_is_ordinary(code, strcmp(name, "Remove") == 0 || strcmp(name, "Rename") == 0 ||
                                         strcmp(name, "Link") == 0 ||
                                         strcmp(name, "SetXattr") == 0);
}

/* The client port is bound before Raft starts: a master that cannot serve must not vote either, or
 * a misconfigured one could lead. It answers when everything behind it is there. */
static int make_rpc(struct gfs_master *m, struct gfs_err *err)
{
    const struct gfs_rpc_server_opts opts = {
        .name = "rpc",
        .n_threads = 1,
        .max_calls = m->opts.rpc_calls,
        .multiplex = true,
        .identity = m->identity,
        .rights = gfsi_master_rights,
        .guests = m->opts.sdk,
        .session_key = GFS_SDK_SESSION_KEY,
        .metrics = m->metrics,
        .is_ordinary = is_ordinary,
    };
    const unsigned running = gfsi_master_cpu_budget(gfsi_master_cpus(), CGROUP_DIR);
    char listen[GFS_HOST_NAME_MAX + 8];
    int rc = gfsi_master_bind_address(&m->opts, m->opts.rpc_bind_host, m->opts.rpc_port, listen,
                                      sizeof(listen), err);

    rc = rc != 0 ? rc : gfs_rpc_server_new(&opts, &m->rpc, err);
    rc = rc != 0 ? rc : gfs_rpc_server_set_pollers(m->rpc, RPC_POLLERS, running, err);
    if (rc != 0) {
        return rc;
    }

    rc = gfs_rpc_server_listen(m->rpc, listen, m->opts.hosts, 0, NULL, err);
    if (rc != 0) {
        return gfs_err_wrap(err, rc, "goosefs.master.rpc.port");
    }

    rc = gfsi_master_fs_service_add(m, err);
    rc = rc != 0 ? rc : gfsi_master_meta_service_add(m, err);
    rc = rc != 0 ? rc : gfsi_master_load_service_add(m, err);
    rc = rc != 0 ? rc : serve_sdk(m, err);
    return rc != 0 ? rc : gfsi_master_worker_service_add(m, err);
}

static int load_identity(struct gfs_master *m, struct gfs_err *err)
{
    const int rc = gfs_rpc_identity_load(m->opts.tls_dir, GFS_RPC_MASTER, &m->identity, err);

    if (rc == 0 && m->identity == NULL) {
        gfs_warn(GFSI_LOG, "no TLS: whoever reaches the ports may change everything",
                 "property=" GFS_RPC_TLS_DIR);
    }
    return rc;
}

int gfs_master_start(struct gfs_master *m, struct gfs_err *err)
{
    const struct gfsi_master_member *self = &m->members.v[m->members.self - 1];
    int rc;

    m->start_ms = gfs_clock_wall_ms();
    m->stopped = false;
    rc = load_identity(m, err);
    rc = rc != 0 ? rc : make_parts(m, err);
    /* The journal first: with an empty one, masters ask each other before they found a group. A port
     * that is bound but not served yet would keep the others waiting for an answer. */
    rc = rc != 0 ? rc : gfsi_master_journal_start(m, err);
    rc = rc != 0 ? rc : gfsi_master_leases_start(m->leases, err);
    rc = rc != 0 ? rc : gfsi_master_follow_new(m, &m->follow);
    rc = rc != 0 ? rc : gfsi_master_delegations_start(m->delegations, err);
    rc = rc != 0 ? rc : gfsi_master_loads_new(m, &m->loads);
    rc = rc != 0 ? rc : make_rpc(m, err);
    rc = rc != 0 ? rc : gfsi_master_web_start(m->web, err);
    rc = rc != 0 ? rc : gfs_rpc_server_start(m->rpc, err);
    rc = rc != 0 ? rc : gfs_ticker_start("expiry", expire, m, &m->expirer, err);
    rc = rc != 0 ? rc : gfsi_master_rejoin_start(m, err);
    rc = rc != 0 ? rc : gfsi_master_stall_watch_start(m, err);
    rc = rc != 0 ? rc : gfsi_master_ttls_start(m->ttls, err);
    rc = rc != 0 ? rc : gfsi_master_obsolete_start(m, &m->obsolete, err);
    rc = rc != 0 ? rc : gfsi_master_restore_start(m->restore, err);
    if (rc != 0) {
        gfs_master_stop(m, 0);
        return rc;
    }

    gfs_info(GFSI_LOG, "started", "rpc=%s raft=%s id=%" PRIu64 " masters=%zu cluster=%s", self->rpc,
             self->raft, m->members.self, m->members.n, GFS_Q(m->cluster));
    return 0;
}

/* ---- stop ----------------------------------------------------------------------------------- */

static uint32_t time_left(int64_t deadline)
{
    int64_t now = gfs_clock_mono();

    return deadline <= now ? 0 : (uint32_t)((deadline - now) / GFS_NS_PER_MS);
}

/* Leadership is handed over first, while this master still serves; from then on it sends its
 * callers to the new leader. Then Raft stops, then requests to origins, so that no call waits for
 * one. The calls that are left end, and then what they used is freed. */
void gfs_master_stop(struct gfs_master *m, uint32_t timeout_ms)
{
    int64_t deadline = gfs_clock_mono() + timeout_ms * GFS_NS_PER_MS;
    int64_t soon = gfs_clock_mono() + DRAIN_AT_LEAST;

    if (atomic_exchange(&m->stopped, true)) {
        return;
    }

    const bool had_started = m->expirer != NULL;

    gfsi_master_journal_hand_over(m, timeout_ms);
    gfsi_master_stall_watch_stop(m);
    atomic_store(&m->stopping, true);
    gfsi_master_journal_stop(m, time_left(deadline));
    if (m->origins != NULL) {
        gfsi_master_origins_cancel(m->origins);
    }
    gfsi_master_away_stop(m->away);
    gfsi_master_refresh_stop(m->refresh);

    gfsi_master_delegations_stop(m->delegations);
    gfsi_master_follow_stop(m->follow);
    gfsi_master_loads_stop(m->loads);
    gfsi_master_leases_stop(m->leases);
    gfs_sdk_master_stop(m->sdk);
    if (m->rpc != NULL) {
        gfs_rpc_server_stop(m->rpc, timeout_ms == 0 ? 0 : deadline > soon ? deadline : soon);
    }

    m->expirer = gfs_ticker_free(m->expirer);
    gfsi_master_ttls_join(m->ttls);
    gfsi_master_obsolete_free(GFS_TAKE_PTR(m->obsolete));
    m->rejoin.ticker = gfs_ticker_free(m->rejoin.ticker);
    gfsi_master_restore_join(m->restore);

    gfsi_master_web_stop(m->web);
    /* A load that ends submits its requests to the pools below, a walk others to `pool`. What a walk asks of the loader
     * or `ufs_pool` by now is refused. */
    gfsi_master_loader_stop(m->loader);
    gfs_pool_stop(m->ufs_pool);
    gfs_pool_stop(m->step_pool); /* its tasks submit others to it */
    gfs_pool_free(GFS_TAKE_PTR(m->step_pool));
    gfs_pool_free(GFS_TAKE_PTR(m->rename_pool));
    gfs_pool_free(m->walk_pool);
    gfs_pool_free(m->ufs_pool);
    gfsi_master_follow_free(m->follow);
    gfs_pool_free(m->pool);
    m->rpc = gfs_rpc_server_free(m->rpc);
    gfs_sdk_master_free(m->sdk);
    gfsi_master_pins_free(m->pins);
    gfsi_master_walks_free(m->walks);
    gfsi_master_loads_free(m->loads);
    gfsi_master_ttls_free(m->ttls);
    gfsi_master_refresh_free(GFS_TAKE_PTR(m->refresh));
    gfsi_master_loader_free(m->loader);
    gfsi_master_away_free(m->away);
    gfsi_master_origins_free(m->origins);
    gfsi_master_registry_free(m->registry);
    gfsi_master_placement_free(m->placement);
    gfsi_master_zones_free(m->zones);
    gfsi_master_contention_free(m->contention);
    gfsi_master_writers_free(m->writers);
    gfsi_master_retention_free(m->retention);
    gfsi_master_replicator_free(m->replicator);
    gfsi_master_inventory_free(m->inventory);
    gfsi_master_orphans_free(m->orphans);
    gfsi_master_lockers_free(m->lockers);
    gfsi_master_leases_free(m->leases);
    gfsi_master_delegations_free(m->delegations);
    gfsi_master_restore_free(m->restore);
    gfsi_master_backups_free(m->backups);
    gfsi_master_web_free(m->web);
    gfsi_master_journal_close(m, timeout_ms > 0);
    gfs_rpc_identity_unref(m->identity);
    if (had_started) {
        gfs_info(GFSI_LOG, "stopped", "id=%" PRIu64, m->members.self);
    }
}

struct gfs_master *gfs_master_free(struct gfs_master *m)
{
    if (m == NULL) {
        return NULL;
    }

    gfs_master_stop(m, 0);
    m->metrics = gfs_metrics_free(m->metrics);
    for (size_t i = 0; i < N_TEXTS; i++) {
        free(*text_of(&m->opts, i));
    }

    pthread_mutex_destroy(&m->mutex);
    pthread_mutex_destroy(&m->key_mutex);
    pthread_mutex_destroy(&m->decommission_mutex);
    pthread_mutex_destroy(&m->amend_mutex);
    free(m);
    return NULL;
}

int64_t gfsi_master_now_ms(void)
{
    return gfs_clock_mono() / GFS_NS_PER_MS;
}

/* ---- looking -------------------------------------------------------------------------------- */

bool gfs_master_is_leader(const struct gfs_master *m)
{
    return m->node != NULL && raft_node_is_leader(m->node);
}
