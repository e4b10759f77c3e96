/* The services of a worker for GooseFS's own clients: they read and write blocks of files here. It is a client of the same
 * cluster itself. So bytes come from the cache of the worker that all clients ask for them, which is usually this one, and
 * written ones go to the workers that the masters name.
 *
 *     gfs_sdk_worker_start -> gfs_sdk_worker_adopt... -> gfs_sdk_worker_stop -> gfs_sdk_worker_free */
#ifndef GFS_SDK_WORKER_H
#define GFS_SDK_WORKER_H

#include <stdint.h>

#include <gfs/base/err.h>
#include <gfs/base/hosts.h>
#include <gfs/base/metrics.h>
#include <gfs/rpc/identity.h>

#ifdef __cplusplus
extern "C" {
#endif

struct gfs_sdk_worker;
struct gfs_tls;

struct gfs_sdk_worker_opts {
    const char *masters;               /* as for gfs_client_new */
    const struct gfs_hosts *hosts;     /* borrowed; may be NULL */
    struct gfs_rpc_identity *identity; /* the worker's towards the masters; NULL: plain text */
    struct gfs_tls *tls;               /* the same towards workers; borrowed */
    const char *token_file;            /* gfs/sdk/sessions.h, for the next as well */
    const char *sessions_file;         /* NULL: a restart ends them all */
    bool anonymous_read; /* callers without the token may read what modes let everybody read */
    struct gfs_metrics *metrics; /* borrowed; may be NULL */
};

/* Connects to nobody yet, and listens nowhere. */
int gfs_sdk_worker_start(const struct gfs_sdk_worker_opts *opts, struct gfs_sdk_worker **out,
                         struct gfs_err *err);

/* A TCP connection whose first bytes are HTTP/2's, and still to be read. 0: it is the service's now.
 * Thread: any. */
int gfs_sdk_worker_adopt(struct gfs_sdk_worker *worker, int fd);

/* Lets what is in progress end until `deadline` (monotonic ns), then cancels it. Other workers, and this
 * one's data port, still answer meanwhile. NULL is fine, here and below. */
void gfs_sdk_worker_stop(struct gfs_sdk_worker *worker, int64_t deadline);

void gfs_sdk_worker_free(struct gfs_sdk_worker *worker);

#ifdef __cplusplus
}
#endif
#endif
