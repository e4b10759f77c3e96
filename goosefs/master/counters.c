/* The metrics of a master. */
#include "master_priv.h"

#include <inttypes.h>

#include "replication/decommission_priv.h"
#include "writeback/follow_priv.h"
#include "namespace/ns_priv.h"
#include "orphans/orphans_priv.h"
#include "registry/registry_priv.h"
#include "service/leases/lease_priv.h"
#include "web/health_priv.h"

void gfsi_master_counters_init(struct gfsi_master_counters *count, struct gfs_metrics *metrics)
{
#define REGISTER(field, type, name, help)                                                          \
    count->field = gfs_metrics_get(metrics, GFS_METRIC_##type, "goosefs_master_" name, "", help);
    GFSI_COUNTERS(REGISTER)
#undef REGISTER
}

/* Followers hear only the leader. */
static int64_t silent_masters(const struct raft_node_info *info)
{
    int64_t n = 0;

    for (size_t i = 0; info->role == RAFT_NODE_LEADER && i < info->n_peers; i++) {
        int64_t ms = info->peers[i].last_contact_ms;

        n += info->peers[i].id != info->id && (ms < 0 || ms > GFSI_MASTER_SILENT_MS);
    }
    return n;
}

/* A decommissioned worker is expected to stop. */
static size_t count_lost(struct gfs_master *m)
{
    Goosefs__V1__ListWorkersResponse *list = gfsi_master_list_workers(m, NULL);
    size_t n = 0;

    for (size_t i = 0; list != NULL && i < list->n_workers; i++) {
        const Goosefs__V1__WorkerInfo *w = list->workers[i];

        n += (!w->live || *w->disk_error != '\0') && !w->decommissioned ? 1 : 0;
    }

    goosefs__v1__list_workers_response__free_unpacked(list, NULL);
    return n;
}

static void count_orphan(void *arg, const struct gfsi_master_orphan *orphan)
{
    *(int64_t *)arg += orphan->first;
}

static int64_t count_orphans(struct gfs_master *m, const struct raft_node_info *info)
{
    int64_t n = 0;

    if (info->role == RAFT_NODE_LEADER) {
        gfsi_master_orphans_each(m->orphans, info->term, count_orphan, &n);
    }
    return n;
}

void gfsi_master_counters_refresh(struct gfs_master *m)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    struct raft_node_info info;
    struct gfsi_lease_stats leases;
    size_t live;

    gfsi_master_registry_count(m->registry, gfs_clock_mono() / GFS_NS_PER_MS, &live);
    gfsi_master_leases_stats(m->leases, &leases);
    gfs_metric_set(m->count.lease_sessions, (int64_t)leases.sessions);
    gfs_metric_set(m->count.leases, (int64_t)leases.leases);
    gfs_metric_set(m->count.lease_recalls, (int64_t)leases.recalls);
    gfs_metric_set(m->count.lease_late, (int64_t)leases.late);
    raft_node_status(m->node, &info);
    gfs_metric_set(m->count.is_leader, raft_node_is_leader(m->node) ? 1 : 0);
    gfs_metric_set(m->count.term, (int64_t)info.term);
    gfs_metric_set(m->count.commit_index, (int64_t)info.commit_index);
    gfs_metric_set(m->count.applied_index, (int64_t)info.applied_index);
    gfs_metric_set(m->count.disk_full, atomic_load(&m->full) ? 1 : 0);
    gfs_metric_set(m->count.orphans, count_orphans(m, &info));
    gfs_metric_set(m->count.silent, silent_masters(&info));
    gfs_metric_set(m->count.certificate_end, gfs_rpc_identity_end(m->identity));
    gfs_metric_set(m->count.workers_live, (int64_t)live);
    gfs_metric_set(m->count.workers_lost, (int64_t)count_lost(m));
    if (gfsi_master_view_open(m->ns, &view, NULL) == 0) {
        gfs_metric_set(m->count.inodes, (int64_t)gfsi_master_view_inodes(view));
        gfs_metric_set(m->count.mounts, (int64_t)gfsi_master_view_mounts(view));
    }
}

/* One series. Its label is the origin's status and error code, for an alert to quote. */
void gfsi_master_failing_print(struct gfs_master *m, struct gfs_buf *out)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    char cause[GFSI_CAUSE_MAX] = "";
    const int64_t ms = gfsi_master_view_open(m->ns, &view, NULL) == 0
                           ? gfsi_master_follow_failing_ms(m->follow, view, cause)
                           : 0;

    gfs_buf_printf(out,
                   "# HELP goosefs_master_writeback_failing_seconds how long the oldest failing "
                   "write-back has been failing\n"
                   "# TYPE goosefs_master_writeback_failing_seconds gauge\n"
                   "goosefs_master_writeback_failing_seconds{error=\"%s\"} %" PRId64 "\n",
                   cause, ms / 1000);
}

void gfsi_master_cluster_print(struct gfs_master *m, struct gfs_buf *out)
{
    Goosefs__V1__ListWorkersResponse *workers =
        gfsi_master_registry_list(m->registry, gfs_clock_mono() / GFS_NS_PER_MS);
    uint64_t live = 0, capacity = 0, used = 0;

    for (size_t i = 0; workers != NULL && i < workers->n_workers; i++) {
        const Goosefs__V1__WorkerInfo *w = workers->workers[i];

        live += w->live;
        for (size_t t = 0; w->live && t < w->n_tiers; t++) {
            capacity += w->tiers[t]->capacity;
            used += w->tiers[t]->used;
        }
    }
    goosefs__v1__list_workers_response__free_unpacked(workers, NULL);

    const struct {
        const char *name;
        uint64_t value;
    } gauges[] = {
        {"Cluster_Workers", live},
        {"Cluster_CapacityTotal", capacity},
        {"Cluster_CapacityUsed", used},
        {"Master_TotalPaths", (uint64_t)gfs_metric_value(m->count.inodes)},
    };

    for (size_t i = 0; i < sizeof(gauges) / sizeof(gauges[0]); i++) {
        gfs_buf_printf(out, "# TYPE %s gauge\n%s %" PRIu64 "\n", gauges[i].name, gauges[i].name,
                       gauges[i].value);
    }
}
