/* What masters say of themselves, of workers and of origins: all that `fsadmin doctor` judges by. */
#ifndef GFSI_CLI_CLUSTER_PRIV_H
#define GFSI_CLI_CLUSTER_PRIV_H

#include "cli_priv.h"

/* What could not be learnt is NULL. {0} is one of which nothing is known. */
struct gfsi_cli_cluster {
    struct gfs_command *cmd;
    struct gfsi_cli_master {
        const char *address;                      /* as it is configured here */
        Goosefs__V1__GetMasterInfoResponse *info; /* NULL: it does not answer, and `err` says why */
        int64_t ahead_ms;                         /* its clock, of this machine's */
        struct gfs_err err;
    } masters[GFS_CLIENT_MASTERS_MAX];
    size_t n_masters;
    const struct gfsi_cli_master *leader; /* NULL: none of those that are configured */
    bool led;                             /* there is a leader */

    Goosefs__V1__GetQuorumInfoResponse *quorum;
    Goosefs__V1__GetUnsavedResponse *unsaved;
    Goosefs__V1__GetLoadsResponse *pinned; /* has that one load */
    json_t *overview;                      /* of the masters' page: docs/reference/web-api.md */
    Goosefs__V1__ListWorkersResponse *workers;
    int64_t workers_ms; /* when they were listed, by this machine's clock */
    Goosefs__V1__ListMountsResponse *mounts;
    struct gfsi_cli_origin {
        int rc; /* of a question to it; 0: it has answered */
        struct gfs_err err;
    } * origins; /* one for each mount */
};

/* Asks all of them. Takes some seconds if somebody does not answer. */
void gfsi_cli_cluster_look(struct gfs_command *cmd, struct gfsi_cli_cluster *out);
void gfsi_cli_cluster_fini(struct gfsi_cli_cluster *cluster);

#endif
