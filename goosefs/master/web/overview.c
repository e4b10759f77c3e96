/* The state of the cluster as this master sees it. docs/reference/web-api.md has the fields. */
#include "web/web_priv.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/str.h>
#include <gfs/base/version.h>

#include "replication/decommission_priv.h"
#include "namespace/ns_priv.h"
#include "origin/loader_priv.h"
#include "quorum/quorum_priv.h"
#include "registry/registry_priv.h"
#include "service/request_priv.h"
#include "web/health_priv.h"

#define CLIENTS_MAX 100 /* that are shown: the busiest */

/* Text that others chose: what is no UTF-8 is not shown. */
static json_t *text(const char *s)
{
    json_t *string = json_string(s);

    return string != NULL ? string : json_string("?");
}

/* ---- masters -------------------------------------------------------------------------------- */

/* Entries a follower is behind; only the leader knows (-1 else). */
static json_int_t lag_of(const struct raft_node_info *raft,
                         const struct raft_node_peer_status *peer)
{
    if (raft->role != RAFT_NODE_LEADER) {
        return -1;
    }

    if (peer->id == raft->id) {
        return 0;
    }

    return peer->match <= raft->last_index ? (json_int_t)(raft->last_index - peer->match) : -1;
}

static json_t *masters(struct gfs_master *m, const struct raft_node_info *raft)
{
    json_t *list = json_array();

    for (size_t i = 0; i < raft->n_peers; i++) {
        const struct raft_node_peer_status *peer = &raft->peers[i];
        const struct gfsi_master_member *member = gfsi_master_members_find(&m->members, peer->id);

        json_array_append_new(
            list, json_pack("{s:I,s:s,s:s,s:s,s:I,s:I}", "id", (json_int_t)peer->id, "rpcAddress",
                            member == NULL ? "" : member->rpc, "raftAddress", peer->address, "role",
                            peer->id == raft->leader_id ? "LEADER" : "FOLLOWER", "entriesBehind",
                            lag_of(raft, peer), "lastContactMs",
                            peer->id == raft->id ? 0 : (json_int_t)peer->last_contact_ms));
    }

    return list;
}

/* ---- workers, clients ----------------------------------------------------------------------- */

static json_t *rates(const struct gfsi_rates *r)
{
    double cached = r->of[GFSI_FIGURE_CACHED] + r->of[GFSI_FIGURE_LOCAL];
    double all = cached + r->of[GFSI_FIGURE_MISSED];
    double reads = r->of[GFSI_FIGURE_READS];

    return json_pack("{s:f,s:f,s:f,s:f,s:f,s:f,s:f,s:f}", "cachedBytes", cached, "missedBytes",
                     r->of[GFSI_FIGURE_MISSED], "evictedBytes", r->of[GFSI_FIGURE_EVICTED],
                     "readBytes", r->of[GFSI_FIGURE_READ], "writtenBytes",
                     r->of[GFSI_FIGURE_WRITTEN], "errors", r->of[GFSI_FIGURE_ERRORS], "readMs",
                     reads > 0 ? r->of[GFSI_FIGURE_READ_NS] / reads / 1e6 : 0.0, "hitRatio",
                     all > 0 ? cached / all : -1.0);
}

static json_t *tiers(const Goosefs__V1__WorkerInfo *w)
{
    json_t *list = json_array();

    for (size_t t = 0; t < w->n_tiers; t++) {
        json_array_append_new(list, json_pack("{s:o,s:I,s:I}", "alias", text(w->tiers[t]->alias),
                                              "capacity", (json_int_t)w->tiers[t]->capacity, "used",
                                              (json_int_t)w->tiers[t]->used));
    }

    return list;
}

static json_t *failing(const Goosefs__V1__WorkerInfo *w)
{
    json_t *list = json_array();

    for (size_t i = 0; w->live && i < w->n_failing_mounts; i++) {
        json_array_append_new(list,
                              json_pack("{s:o,s:I,s:o}", "path", text(w->failing_mounts[i]->path),
                                        "sinceMs", (json_int_t)w->failing_mounts[i]->since_ms,
                                        "error", text(w->failing_mounts[i]->error)));
    }

    return list;
}

static json_t *workers(struct gfsi_master_web *web, struct gfsi_master_view *view)
{
    const int64_t now_ms = gfs_clock_mono() / GFS_NS_PER_MS;
    Goosefs__V1__ListWorkersResponse *all = gfsi_master_list_workers(web->m, view);
    json_t *list = all == NULL ? NULL : json_array();

    for (size_t i = 0; all != NULL && i < all->n_workers; i++) {
        const Goosefs__V1__WorkerInfo *w = all->workers[i];
        struct gfsi_rates r;

        gfsi_history_worker_rates(web->history, now_ms, w->id, &r);
        json_array_append_new(
            list, json_pack("{s:o,s:o,s:b,s:b,s:I,s:o,s:I,s:o,s:o,s:o}", "host", text(w->host),
                            "dataAddress", text(w->data_address), "live", w->live ? 1 : 0,
                            "decommissioned", w->decommissioned ? 1 : 0, "lastHeartbeatMs",
                            (json_int_t)w->heartbeat_age_ms, "tiers", tiers(w), "cachedFiles",
                            (json_int_t)w->cached_files, "version", text(w->version),
                            "failingMounts", failing(w), "perSecond", rates(&r)));
    }

    goosefs__v1__list_workers_response__free_unpacked(all, NULL);
    return list;
}

/* {"all": 12, "busiest": [...]} */
static void add_kernel(void *list, const char *host, const char *kernel)
{
    if (json_array_size(list) < CLIENTS_MAX) {
        json_array_append_new(list,
                              json_pack("{s:o,s:o}", "host", text(host), "kernel", text(kernel)));
    }
}

static json_t *without_resend(struct gfsi_master_web *web)
{
    json_t *list = json_array();
    const size_t all = gfsi_history_without_resend(web->history, add_kernel, list);

    return json_pack("{s:I,s:o}", "all", (json_int_t)all, "some", list);
}

static json_t *clients(struct gfsi_master_web *web)
{
    struct gfsi_busy_client *rows gfs_auto_free = calloc(CLIENTS_MAX, sizeof(*rows));
    json_t *list = json_array();
    size_t all = 0;
    size_t n = rows == NULL ? 0
                            : gfsi_history_clients(web->history, gfs_clock_mono() / GFS_NS_PER_MS,
                                                   rows, CLIENTS_MAX, &all);

    for (size_t i = 0; i < n; i++) {
        json_array_append_new(list, json_pack("{s:o,s:o,s:o}", "host", text(rows[i].host),
                                              "mountpoint", text(rows[i].mountpoint), "perSecond",
                                              rates(&rows[i].rates)));
    }

    return json_pack("{s:I,s:o,s:o}", "all", (json_int_t)all, "busiest", list, "withoutResend",
                     without_resend(web));
}

/* ---- mounts --------------------------------------------------------------------------------- */

/* Without user and password: the web port asks for no login. */
static json_t *uri_json(const char *uri)
{
    const char *host;
    const size_t len = gfsi_master_info_user(uri, &host);

    return json_sprintf("%.*s%s", (int)len, uri, host);
}

/* What was read from it in the last minute, by second, and how it answers. */
static json_t *origin(struct gfsi_master_web *web, uint32_t mount_id)
{
    const int64_t now_ms = gfs_clock_mono() / GFS_NS_PER_MS;
    struct gfsi_origin_rates r;
    char why[256] = "";
    int64_t since_ms = now_ms;
    bool silent = gfsi_master_away_is_silent(web->m->away, mount_id, &since_ms, why);

    gfsi_history_origin_rates(web->history, now_ms, mount_id, &r);

    double reads = r.of[GFSI_FIGURE_FETCHES];
    bool throttles = gfsi_history_origin_throttles(&r);

    /* An origin that throttles may refuse the masters, too. It is not silent while workers get answers. */
    silent = silent && !(throttles && reads > 0);
    return json_pack("{s:b,s:b,s:I,s:o,s:f,s:f,s:f,s:f,s:f}", "throttles", throttles ? 1 : 0,
                     "silent", silent ? 1 : 0, "silentMs", (json_int_t)(now_ms - since_ms), "error",
                     text(why), "bytes", r.of[GFSI_FIGURE_BYTES], "reads", reads, "failures",
                     r.of[GFSI_FIGURE_FAILURES], "refused", r.of[GFSI_FIGURE_REFUSED], "readMs",
                     reads > 0 ? r.of[GFSI_FIGURE_FETCH_NS] / reads / 1e6 : 0.0);
}

static json_t *mounts(struct gfsi_master_web *web, struct gfsi_master_view *view)
{
    struct gfsi_master_mount mount = {.id = 0};
    json_t *list = json_array();

    while (gfsi_master_view_next_mount(view, &mount) == 1) {
        json_t *row = json_pack("{s:I,s:o,s:o,s:b,s:o}", "id", (json_int_t)mount.id, "path",
                                text(mount.path), "ufs", uri_json(mount.uri), "readOnly",
                                mount.writable ? 0 : 1, "origin", origin(web, mount.id));
        struct gfsi_total total;

        if (gfsi_totals_get(web->totals, mount.id, &total)) {
            json_object_set_new(row, "files", json_integer((json_int_t)total.files));
            json_object_set_new(row, "bytes", json_integer((json_int_t)total.bytes));
            json_object_set_new(row, "cachedBytes", json_integer((json_int_t)total.cached));
        }
        json_array_append_new(list, row);
    }

    return list;
}

/* ---- loads, what the origins lack ----------------------------------------------------------- */

static json_t *loads(const Goosefs__V1__GetLoadsResponse *answer)
{
    static const char *const states[] = {"RUNNING", "COMPLETE", "FAILED", "STOPPED"};
    json_t *list = json_array();

    for (size_t i = 0; answer != NULL && i < answer->n_loads; i++) {
        const Goosefs__V1__LoadInfo *load = answer->loads[i];
        json_t *paths = json_array();

        for (size_t k = 0; k < load->n_targets; k++) {
            json_array_append_new(paths, text(load->targets[k]->path));
        }
        json_array_append_new(
            list,
            json_pack("{s:o,s:o,s:s,s:b,s:I,s:I,s:I,s:I,s:I,s:I,s:I,s:o}", "id", text(load->id),
                      "paths", paths, "state", (size_t)load->state < 4 ? states[load->state] : "?",
                      "listing", load->listing ? 1 : 0, "startedMs", (json_int_t)load->started_ms,
                      "endedMs", (json_int_t)load->ended_ms, "files", (json_int_t)load->files,
                      "filesDone", (json_int_t)load->files_done, "bytes", (json_int_t)load->bytes,
                      "bytesDone", (json_int_t)load->bytes_done, "filesMissing",
                      (json_int_t)load->files_missing, "error", text(load->error)));
    }

    return list;
}

static json_t *unsaved(const Goosefs__V1__GetUnsavedResponse *answer)
{
    return answer == NULL
               ? json_null()
               : json_pack("{s:I,s:I,s:I,s:I,s:I,s:I,s:I,s:o,s:o}", "changes",
                           (json_int_t)answer->changes, "bytes", (json_int_t)answer->bytes, "kept",
                           (json_int_t)answer->kept, "lost", (json_int_t)answer->lost, "stranded",
                           (json_int_t)answer->stranded, "orphans", (json_int_t)answer->orphans,
                           "orphanBytes", (json_int_t)answer->orphan_bytes, "error",
                           text(answer->error), "conflict", text(answer->conflict));
}

/* ---- all ------------------------------------------------------------------------------------ */

static json_t *cluster_rates(struct gfsi_master_web *web)
{
    struct gfsi_rates r;

    gfsi_history_cluster_rates(web->history, gfs_clock_mono() / GFS_NS_PER_MS, &r);
    return rates(&r);
}

json_t *gfsi_master_overview(struct gfsi_master_web *web)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    struct gfs_master *m = web->m;
    struct raft_node_info raft;
    json_t *root;

    gfsi_questions_ask(web->questions);

    json_t *all_loads = loads(gfsi_questions_loads(web->questions));
    json_t *all_unsaved = unsaved(gfsi_questions_unsaved(web->questions));

    gfsi_questions_release(web->questions);
    raft_node_status(m->node, &raft);
    if (gfsi_master_view_open(m->ns, &view, NULL) != 0) {
        json_decref(all_loads);
        json_decref(all_unsaved);
        return NULL;
    }

    root = json_pack(
        "{s:I,s:s,s:s,s:b,s:b,s:I,s:I,s:I,s:I,s:I,s:s,s:o,s:o,s:o,s:o,s:o,s:o,s:o,s:o,s:o}",
        "timeMs", (json_int_t)gfs_clock_wall_ms(), "leader", gfsi_master_leader_address(m),
        "thisMaster", m->members.v[m->members.self - 1].rpc, "isLeader",
        raft_node_is_leader(m->node) ? 1 : 0, "diskFull", atomic_load(&m->full) ? 1 : 0, "term",
        (json_int_t)raft.term, "commitIndex", (json_int_t)raft.commit_index, "appliedIndex",
        (json_int_t)raft.applied_index, "paths", (json_int_t)gfsi_master_view_inodes(view),
        "startTimeMs", (json_int_t)m->start_ms, "version", gfs_version(), "clusterId",
        text(m->cluster), "masters", masters(m, &raft), "workers", workers(web, view), "clients",
        clients(web), "mounts", mounts(web, view), "loads", all_loads, "unsaved", all_unsaved,
        "perSecond", cluster_rates(web), "events", gfsi_events_json(web->events));
    if (root != NULL) {
        json_object_set_new(root, "health", gfsi_master_health(root));
    }

    return root;
}
