/* masterInfo, leader, and the questions for the leader that other commands share. */
#include "cli_priv.h"

#include <string.h>

#include <gfs/base/clock.h>

#define ASK_AGAIN_NS (50 * GFS_NS_PER_MS)
#define LEADER_NS    (2 * GFS_NS_PER_S) /* then any master is asked */

/* Any master can answer. During an election none of them knows a leader for a moment. */
int gfsi_cli_find_leader(struct gfs_command *cmd, Goosefs__V1__GetMasterInfoResponse **out)
{
    const int64_t deadline = gfs_clock_mono() + gfsi_cli_patience_ns(cmd);
    const Goosefs__V1__GetMasterInfoRequest request = GOOSEFS__V1__GET_MASTER_INFO_REQUEST__INIT;
    for (;;) {
        Goosefs__V1__GetMasterInfoResponse *answer = NULL;
        const int rc = gfs_client_get_master_info(gfsi_cli_client(cmd), &request, &answer, deadline,
                                                  &cmd->error);
        if (rc < 0) {
            return rc; /* an earlier answer still names the masters */
        }
        if (*out != NULL) {
            goosefs__v1__get_master_info_response__free_unpacked(*out, NULL);
        }
        *out = answer;
        if (answer->leader_rpc_address[0] != '\0') {
            return 0;
        }
        if (gfs_clock_mono() + ASK_AGAIN_NS >= deadline) {
            return gfs_err_set(&cmd->error, GFS_EUNAVAIL, "the masters have no leader");
        }
        gfs_clock_sleep_until(gfs_clock_mono() + ASK_AGAIN_NS);
    }
}

int gfsi_cli_ask_for_workers(struct gfs_command *cmd, Goosefs__V1__ListWorkersResponse **out,
                             int64_t deadline, struct gfs_err *err)
{
    const Goosefs__V1__GetMasterInfoRequest ask_info = GOOSEFS__V1__GET_MASTER_INFO_REQUEST__INIT;
    const Goosefs__V1__ListWorkersRequest request = GOOSEFS__V1__LIST_WORKERS_REQUEST__INIT;
    Goosefs__V1__GetMasterInfoResponse *info gfsi_auto_answer = NULL;
    struct gfs_client *client = gfsi_cli_client(cmd);
    const int rc = gfs_client_get_master_info(client, &ask_info, &info, deadline, err);

    if (rc < 0) {
        return rc;
    }

    const int leader = gfs_client_find_master(client, info->leader_rpc_address);
    ProtobufCMessage *list = NULL;

    if (leader >= 0 &&
        gfs_client_call_master(client, (size_t)leader, GFS_CLIENT_METHOD_list_workers,
                               &request.base, &list, gfs_clock_mono() + LEADER_NS, NULL) == 0) {
        *out = (Goosefs__V1__ListWorkersResponse *)(void *)list;
        return 0;
    }
    return gfs_client_list_workers(client, &request, out, deadline, err);
}

/* The two lines that GooseFS's guide for several masters shows. */
int gfsi_cli_run_master_info(struct gfs_command *cmd)
{
    Goosefs__V1__GetMasterInfoResponse *info gfsi_auto_answer = NULL;
    const int rc = gfsi_cli_find_leader(cmd, &info);
    if (gfsi_cli_json(cmd)) {
        json_t *masters = json_array();
        for (size_t i = 0; info != NULL && i < info->n_masters; i++) {
            json_array_append_new(masters, gfsi_cli_json_text(info->masters[i]->rpc_address));
        }
        gfsi_cli_print_json(
            cmd, json_pack("{s:o,s:o}", "leader",
                           rc == 0 ? gfsi_cli_json_text(info->leader_rpc_address) : json_null(),
                           "masters", masters));
        return rc;
    }
    if (rc == 0) {
        fprintf(cmd->out, "current leader master: %s\n", info->leader_rpc_address);
    } else {
        fprintf(cmd->out, "Failed to find leader master\n");
    }
    if (info != NULL) {
        fprintf(cmd->out, "All masters: [");
        for (size_t i = 0; i < info->n_masters; i++) {
            fprintf(cmd->out, "%s%s", i > 0 ? ", " : "", info->masters[i]->rpc_address);
        }
        fprintf(cmd->out, "]\n");
    }
    return rc;
}

int gfsi_cli_run_leader(struct gfs_command *cmd)
{
    Goosefs__V1__GetMasterInfoResponse *info gfsi_auto_answer = NULL;
    const int rc = gfsi_cli_find_leader(cmd, &info);
    if (rc == 0) {
        const char *address = info->leader_rpc_address;
        const char *colon = strrchr(address, ':');
        const int len = colon != NULL ? (int)(colon - address) : (int)strlen(address);
        fprintf(cmd->out, "%.*s\n", len, address);
    }
    return rc;
}
