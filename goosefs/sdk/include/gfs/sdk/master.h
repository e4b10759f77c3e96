/* The services of a master for GooseFS's own clients (Rust crate `goosefs-sdk`, PyPI `goosefs`, OpenDAL, Lance). Each
 * call becomes calls of the master's own services, in the same process: names, leases, permissions, the journal and
 * origins are those of all clients.
 *
 *     gfs_sdk_master_new -> the server starts -> gfs_sdk_master_stop -> the server stops -> gfs_sdk_master_free */
#ifndef GFS_SDK_MASTER_H
#define GFS_SDK_MASTER_H

#include <stdbool.h>

#include <gfs/base/err.h>
#include <gfs/base/metrics.h>
#include <gfs/rpc/server.h>

#ifdef __cplusplus
extern "C" {
#endif

struct gfs_sdk_master;

struct gfs_sdk_master_opts {
    struct gfs_rpc_server *server; /* has the master's services, and gets these; not started yet */
    const char *token_file;        /* gfs/sdk/sessions.h, for the next as well */
    const char *sessions_file;     /* NULL: a restart ends them all */
    bool anonymous_read;      /* callers without the token may read what modes let everybody read */
    bool (*leads)(void *arg); /* whether this master does: clients look for the one that does */
    void *arg;
    struct gfs_metrics *metrics;
};

int gfs_sdk_master_new(const struct gfs_sdk_master_opts *opts, struct gfs_sdk_master **out,
                       struct gfs_err *err);

/* Calls that wait for an origin end. NULL is fine, here and below. */
void gfs_sdk_master_stop(struct gfs_sdk_master *m);
void gfs_sdk_master_free(struct gfs_sdk_master *m);

#ifdef __cplusplus
}
#endif
#endif
