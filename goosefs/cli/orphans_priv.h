/* fsadmin orphans: written files on workers that the masters' journal does not account for. */
#ifndef GFSI_CLI_ORPHANS_PRIV_H
#define GFSI_CLI_ORPHANS_PRIV_H

#include <gfs/ticket/label.h>

#include "cli_priv.h"

/* One file, with its copies on all workers. Everything is borrowed from the masters' response. */
struct gfsi_cli_orphan {
    uint64_t id;
    Goosefs__V1__Orphan **copies; /* the most complete first */
    size_t n_copies;
    size_t n_best;          /* so many are as complete as the first */
    struct gfs_label label; /* the newest of all copies ... */
    const char
        *path; /* ... and its path; relative or "": only an older release has described the file */
    uint64_t length;
    bool closed;    /* else its writer was still at work */
    bool truncated; /* no copy has the length that it was closed with */
};

/* Copies the file into the namespace, below the directory `to` if that is not "", and syncs it; or finds it there. Replaces
 * nothing. `out_path`: where it is. 1: it was there already. `out_beside`: it is at PATH.orphan-ID, because PATH has other bytes.
 * A copy that differs and may be newer is restored too, and named on the command's output. */
int gfsi_cli_orphan_restore(struct gfs_command *cmd, const struct gfsi_cli_orphan *orphan,
                            const char *to, char out_path[GFSI_CLI_PATH_MAX], bool *out_beside);

#endif
