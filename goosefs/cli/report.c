/* fsadmin report. Fluid reads these lines by position and prefix: they keep GooseFS 1.x's form. */
#include "cli_priv.h"

#include <inttypes.h>
#include <string.h>

#include <gfs/base/clock.h>
#include <gfs/base/str.h>

#define ASK_NS (2 * GFS_NS_PER_S) /* each master for its own row */

static void print_uptime(FILE *out, int64_t ms)
{
    const int64_t s = ms > 0 ? ms / 1000 : 0;
    fprintf(out,
            "    Uptime: %" PRId64 " day(s), %" PRId64 " hour(s), %" PRId64
            " minute(s), and %" PRId64 " second(s)\n",
            s / 86400, s / 3600 % 24, s / 60 % 60, s % 60);
}

/* What the i-th master says itself; NULL when it does not answer. */
static Goosefs__V1__GetMasterInfoResponse *ask_master(struct gfs_command *cmd, size_t i)
{
    const Goosefs__V1__GetMasterInfoRequest request = GOOSEFS__V1__GET_MASTER_INFO_REQUEST__INIT;
    ProtobufCMessage *answer = NULL;
    gfs_client_call_master(gfsi_cli_client(cmd), i, GFS_CLIENT_METHOD_get_master_info,
                           &request.base, &answer, gfs_clock_mono() + ASK_NS, NULL);
    return (Goosefs__V1__GetMasterInfoResponse *)(void *)answer;
}

/* One row per master: its state as the leader is known, its version as it says itself. */
static void print_masters(struct gfs_command *cmd, const char *leader)
{
    fprintf(cmd->out, "    %-32s %-8s %-32s\n", "Master Address", "State", "Version");
    for (size_t i = 0; i < gfs_client_n_masters(gfsi_cli_client(cmd)); i++) {
        const char *address = gfs_client_master(gfsi_cli_client(cmd), i);
        Goosefs__V1__GetMasterInfoResponse *info gfsi_auto_answer = ask_master(cmd, i);
        const char *state = strcmp(address, leader) == 0 ? "PRIMARY" : "STANDBY";
        fprintf(cmd->out, "    %-32s %-8s %-32s\n", address, info != NULL ? state : "LOST",
                info != NULL ? info->version : "");
    }
}

static void print_summary_head(struct gfs_command *cmd,
                               const Goosefs__V1__GetMasterInfoResponse *info)
{
    char date[32];
    fprintf(cmd->out,
            "GooseFS cluster summary: \n    Master Address: %s\n    Web Port: %u\n"
            "    Rpc Port: %u\n",
            info->leader_rpc_address, info->web_port, info->rpc_port);
    fprintf(cmd->out, "    Started: %s\n",
            gfs_clock_format_goosefs(info->start_time_ms, date, sizeof(date)));
    print_uptime(cmd->out, gfs_clock_wall_ms() - info->start_time_ms);
    fprintf(cmd->out,
            "    Version: %s\n    Safe Mode: %s\n    Zookeeper Enabled: false\n"
            "    Raft-based Journal: true\n    Raft Journal Addresses: \n",
            info->version, info->safe_mode ? "true" : "false");
    for (size_t i = 0; i < info->n_masters; i++) {
        fprintf(cmd->out, "        %s\n", info->masters[i]->raft_address);
    }
}

/* Dirty files may exceed a quota that was lowered. */
static uint64_t free_of(const struct gfsi_cli_tier *tier)
{
    return tier->capacity > tier->used ? tier->capacity - tier->used : 0;
}

static void print_workers(struct gfs_command *cmd, const Goosefs__V1__ListWorkersResponse *list)
{
    size_t live = 0, lost = 0;
    for (size_t i = 0; i < list->n_workers; i++) {
        live += list->workers[i]->live ? 1 : 0;
        lost += !list->workers[i]->live && !list->workers[i]->decommissioned ? 1 : 0;
    }
    struct gfsi_cli_tiers tiers;
    gfsi_cli_tiers_sum(&tiers, list);
    fprintf(cmd->out, "    Live Workers: %zu\n    Lost Workers: %zu\n", live, lost);
    gfsi_cli_tiers_print(cmd->out, &tiers);
    char size[32];
    fprintf(cmd->out, "    Free Capacity: %s\n",
            gfs_format_size(free_of(&tiers.tier[0]), size, sizeof(size)));
}

/* Start time, ports and version of the leader: its own answer, or what another master knows of it.
 */
static int leader_info(struct gfs_command *cmd, Goosefs__V1__GetMasterInfoResponse **out)
{
    const int rc = gfsi_cli_find_leader(cmd, out);
    if (rc < 0 || (*out)->this_is_leader) {
        return rc;
    }

    const int leader = gfs_client_find_master(gfsi_cli_client(cmd), (*out)->leader_rpc_address);
    Goosefs__V1__GetMasterInfoResponse *own = leader >= 0 ? ask_master(cmd, (size_t)leader) : NULL;

    if (own != NULL) {
        goosefs__v1__get_master_info_response__free_unpacked(*out, NULL);
        *out = own;
    }
    return 0;
}

static void print_quota(struct gfs_command *cmd, const Goosefs__V1__GetMasterInfoResponse *info)
{
    char quota[32];
    char used[32];

    if (info->quota != 0) {
        fprintf(cmd->out, "    Namespace Quota: %s\n    Namespace Used: %s\n",
                gfs_format_size(info->quota, quota, sizeof(quota)),
                gfs_format_size(info->quota_used, used, sizeof(used)));
    }
}

static int print_summary_json(struct gfs_command *cmd,
                              const Goosefs__V1__GetMasterInfoResponse *info,
                              const Goosefs__V1__ListWorkersResponse *list)
{
    json_t *masters = json_array();

    for (size_t i = 0; i < gfs_client_n_masters(gfsi_cli_client(cmd)); i++) {
        const char *address = gfs_client_master(gfsi_cli_client(cmd), i);
        Goosefs__V1__GetMasterInfoResponse *own gfsi_auto_answer = ask_master(cmd, i);

        json_array_append_new(
            masters,
            json_pack("{s:o,s:s,s:o}", "address", gfsi_cli_json_text(address), "state",
                      own == NULL                                      ? "LOST"
                      : strcmp(address, info->leader_rpc_address) == 0 ? "PRIMARY"
                                                                       : "STANDBY",
                      "version", own != NULL ? gfsi_cli_json_text(own->version) : json_null()));
    }
    return gfsi_cli_print_json(
        cmd,
        json_pack("{s:o,s:I,s:I,s:o,s:o,s:b,s:I,s:I,s:o,s:o}", "leader",
                  gfsi_cli_json_text(info->leader_rpc_address), "webPort",
                  (json_int_t)info->web_port, "rpcPort", (json_int_t)info->rpc_port, "started",
                  gfsi_cli_json_time(info->start_time_ms), "version",
                  gfsi_cli_json_text(info->version), "safeMode", info->safe_mode != 0, "quotaBytes",
                  (json_int_t)info->quota, "quotaUsedBytes", (json_int_t)info->quota_used,
                  "masters", masters, "workers", gfsi_cli_workers_json(list)));
}

static int report_summary(struct gfs_command *cmd)
{
    Goosefs__V1__GetMasterInfoResponse *info gfsi_auto_answer = NULL;
    Goosefs__V1__ListWorkersResponse *list gfsi_auto_answer = NULL;
    int rc = leader_info(cmd, &info);
    if (rc == 0) {
        rc = gfsi_cli_list_workers(cmd, &list);
    }
    if (rc == 0 && gfsi_cli_json(cmd)) {
        return print_summary_json(cmd, info, list);
    }
    if (rc == 0) {
        print_summary_head(cmd, info);
        print_masters(cmd, info->leader_rpc_address);
        print_workers(cmd, list);
        print_quota(cmd, info);
    }
    return rc;
}

static int report_ufs(struct gfs_command *cmd)
{
    Goosefs__V1__GetMasterInfoResponse *info gfsi_auto_answer = NULL;
    const int rc = gfsi_cli_find_leader(cmd, &info);
    if (rc < 0) {
        return rc;
    }
    if (!gfsi_cli_json(cmd)) {
        fprintf(cmd->out, "GooseFS under storage system information:\n");
    }
    return gfsi_cli_print_mounts(cmd);
}

/* What masters know themselves. Byte counters of workers are on their /metrics pages. */
static int report_metrics(struct gfs_command *cmd)
{
    Goosefs__V1__ListWorkersResponse *list gfsi_auto_answer = NULL;
    Goosefs__V1__CountResponse *counted gfsi_auto_answer = NULL;
    int rc = gfsi_cli_list_workers(cmd, &list);
    if (rc == 0) {
        rc = gfsi_cli_count(cmd, "/", &counted);
    }
    if (rc < 0) {
        return rc;
    }
    struct gfsi_cli_tiers tiers;
    gfsi_cli_tiers_sum(&tiers, list);
    const struct {
        const char *name;
        uint64_t value;
        bool bytes;
    } metrics[] = {
        {"Cluster.BytesCached", counted->cached_bytes, true},
        {"Cluster.CapacityFree", free_of(&tiers.tier[0]), true},
        {"Cluster.CapacityTotal", tiers.tier[0].capacity, true},
        {"Cluster.CapacityUsed", tiers.tier[0].used, true},
        {"Cluster.Workers", list->n_workers, false},
        {"Master.FilesCompleted", counted->files, false},
        {"Master.TotalPaths", counted->files + counted->directories, false},
    };
    json_t *values = json_object();
    for (size_t i = 0; i < sizeof(metrics) / sizeof(metrics[0]); i++) {
        char text[32];
        json_object_set_new(values, metrics[i].name, json_integer((json_int_t)metrics[i].value));
        if (!gfsi_cli_json(cmd)) {
            fprintf(cmd->out, "%s  (Type: GAUGE, Value: %s)\n", metrics[i].name,
                    gfsi_cli_size(metrics[i].bytes, metrics[i].value, text, sizeof(text)));
        }
    }
    if (gfsi_cli_json(cmd)) {
        return gfsi_cli_print_json(cmd, values);
    }
    json_decref(values);
    return 0;
}

int gfsi_cli_run_metrics(struct gfs_command *cmd)
{
    if (cmd->n_operands == 0) {
        return report_metrics(cmd);
    }
    if (strcmp(cmd->operands[0], "clear") != 0) {
        return gfs_cfg_misuse(cmd, "expected 'clear' or nothing, not '%.32s'", cmd->operands[0]);
    }
    return gfs_err_set(&cmd->error, GFS_EUNSUPPORTED,
                       "counters are never cleared: Prometheus computes rates from them, and takes "
                       "one that falls for a restart. Use increase() or rate() there, or subtract "
                       "two readings of /metrics");
}

int gfsi_cli_run_report(struct gfs_command *cmd)
{
    static const struct {
        const char *name;
        int (*run)(struct gfs_command *cmd);
    } reports[] = {{"summary", report_summary},
                   {"capacity", gfsi_cli_report_capacity},
                   {"ufs", report_ufs},
                   {"metrics", report_metrics}};
    const char *name = cmd->n_operands > 0 ? cmd->operands[0] : "summary";
    for (size_t i = 0; i < sizeof(reports) / sizeof(reports[0]); i++) {
        if (strcmp(reports[i].name, name) == 0) {
            return reports[i].run(cmd);
        }
    }
    return gfs_cfg_misuse(cmd, "there is no report '%.32s': summary, capacity, ufs or metrics",
                          name);
}
