#include "worker_priv.h"

#include <stdlib.h>
#include <unistd.h>

#include <gfs/base/clock.h>
#include <gfs/base/log.h>

#include "sdk_block.pb-c.h"

#define THREADS_MAX 4
#define RETRY_NS    (60 * GFS_NS_PER_S) /* clients wait for five minutes */
/* The masters have heard that the worker leaves, but name it to these clients for another second. A client does not look
 * for another worker when its connection has ended: the application gets the error. */
#define LINGER_NS  (1500 * GFS_NS_PER_MS)
#define BLOCKS_MAX 1024 /* of one CheckBlocks */
#define CHECKS_MAX 64   /* at the same time */

int gfsi_sdk_worker_need_trust(struct gfs_sdk_worker *worker, const struct gfs_rpc_caller *caller,
                               struct gfs_err *err)
{
    const enum gfs_sdk_trust trust = gfs_sdk_sessions_trust(worker->sessions, caller, NULL);

    return trust == GFS_SDK_TRUSTED ? 0 : gfs_sdk_refuse(trust, err);
}

/* ---- CheckBlocks ---- */

struct checking {
    struct gfsi_sdk_job job;
    struct gfs_sdk_worker *worker;
    struct gfs_rpc_call *call;
    const Sdk__CheckBlocksRequest *request;
};

/* Bytes of a block that the caller can read here; 0: there is no such block. */
static int64_t count_bytes(struct gfs_sdk_worker *worker, int64_t block_id, bool trusted)
{
    struct gfsi_sdk_file *file = NULL;

    if (gfsi_sdk_files_get(worker->files, block_id, 0, 0, &file, NULL) < 0) {
        return 0;
    }

    const uint64_t bytes = trusted || file->for_all ? gfsi_sdk_block_bytes(file, block_id) : 0;

    gfsi_sdk_files_put(worker->files, file);
    return (int64_t)bytes;
}

static void check_blocks(struct gfsi_sdk_job *job)
{
    struct checking *c = (struct checking *)job;
    Sdk__CheckBlocksResponse response = SDK__CHECK_BLOCKS_RESPONSE__INIT;
    Sdk__CachedBytes cached[BLOCKS_MAX], *pointers[BLOCKS_MAX];
    const bool trusted =
        gfsi_sdk_worker_need_trust(c->worker, gfs_rpc_call_caller(c->call), NULL) == 0;

    for (size_t i = 0; i < c->request->n_block_ids && i < BLOCKS_MAX; i++) {
        sdk__cached_bytes__init(&cached[i]);
        cached[i].block_id = c->request->block_ids[i];
        cached[i].bytes = count_bytes(c->worker, cached[i].block_id, trusted);
        pointers[i] = &cached[i];
        response.n_cached++;
    }
    response.cached = pointers;
    gfs_rpc_reply(c->call, &response.base);
    free(c);
}

static void on_check_blocks(struct gfs_rpc_call *call, const ProtobufCMessage *message, void *user)
{
    const Sdk__CheckBlocksRequest *q = (const Sdk__CheckBlocksRequest *)message;
    struct gfs_sdk_worker *worker = user;
    struct gfs_err err = GFS_ERR_INIT;

    if (!worker->anonymous_read &&
        gfsi_sdk_worker_need_trust(worker, gfs_rpc_call_caller(call), &err) < 0) {
        gfs_rpc_fail(call, err.code, err.text);
        return;
    }

    struct checking *c = q->n_block_ids <= BLOCKS_MAX ? malloc(sizeof(*c)) : NULL;

    if (c == NULL) {
        gfs_rpc_fail(call, q->n_block_ids > BLOCKS_MAX ? GFS_EINVAL : GFS_ENOMEM, NULL);
        return;
    }
    *c = (struct checking){
        .job = {.run = check_blocks}, .worker = worker, .call = call, .request = q};
    gfsi_sdk_pool_add(worker->pool, &c->job);
}

/* ---- start and stop ---- */

static int make_client(struct gfs_sdk_worker *w, const struct gfs_sdk_worker_opts *opts,
                       struct gfs_err *err)
{
    const struct gfs_client_opts client = {.masters = opts->masters,
                                           .hosts = opts->hosts,
                                           .retry_ns = RETRY_NS,
                                           .identity = opts->identity,
                                           .tls = opts->tls};

    return gfs_client_new(&client, &w->client, err);
}

/* Threads of one queue take turns at its sockets. On two cores, four of them made a read a tenth slower than one. */
static unsigned count_threads(void)
{
    const long n = sysconf(_SC_NPROCESSORS_ONLN) / 2;

    return n < 1 ? 1 : n > THREADS_MAX ? THREADS_MAX : (unsigned)n;
}

static int make_server(struct gfs_sdk_worker *w, const struct gfs_sdk_worker_opts *opts,
                       struct gfs_err *err)
{
    static const struct gfs_rpc_method methods[] = {{"CheckBlocks", on_check_blocks}, {NULL, NULL}};
    const struct gfs_rpc_server_opts server = {.name = "sdk",
                                               .n_threads = count_threads(),
                                               .max_calls = CHECKS_MAX,
                                               .session_key = GFS_SDK_SESSION_KEY,
                                               .metrics = opts->metrics};
    int rc = gfs_rpc_server_new(&server, &w->server, err);

    rc = rc < 0 ? rc : gfs_sdk_sessions_serve(w->sessions, w->server, err);
    rc = rc < 0 ? rc : gfsi_sdk_read_serve(w, err);
    rc = rc < 0 ? rc : gfsi_sdk_write_serve(w, err);
    rc = rc < 0 ? rc
                : gfs_rpc_server_add_service(
                      w->server, &com__qcloud__cos__goosefs__grpc__block__block_worker__descriptor,
                      methods, w, err);
    return rc < 0 ? rc : gfs_rpc_server_start(w->server, err);
}

int gfs_sdk_worker_start(const struct gfs_sdk_worker_opts *opts, struct gfs_sdk_worker **out,
                         struct gfs_err *err)
{
    struct gfs_sdk_worker *w = calloc(1, sizeof(*w));
    int rc = w == NULL ? gfs_err_set(err, GFS_ENOMEM, "out of memory") : 0;

    rc = rc < 0 ? rc : make_client(w, opts, err);
    rc = rc < 0 ? rc
                : gfs_sdk_sessions_new(opts->token_file, opts->sessions_file, &w->sessions, err);
    if (rc == 0) {
        w->anonymous_read = opts->anonymous_read;
        w->m_read =
            gfs_metrics_get(opts->metrics, GFS_METRIC_COUNTER, "goosefs_sdk_read_bytes_total", "",
                            "Bytes that GooseFS's own clients have read");
        w->m_written =
            gfs_metrics_get(opts->metrics, GFS_METRIC_COUNTER, "goosefs_sdk_written_bytes_total",
                            "", "Bytes that GooseFS's own clients have written");
        w->pool = gfsi_sdk_pool_new();
        w->files = gfsi_sdk_files_new(w->client, w->pool);
        w->buffers = gfsi_sdk_buffers_new();
        rc = w->pool == NULL || w->files == NULL || w->buffers == NULL
                 ? gfs_err_set(err, GFS_ENOMEM, "out of memory")
                 : 0;
    }
    rc = rc < 0 ? rc : make_server(w, opts, err);
    if (rc < 0) {
        gfs_sdk_worker_free(w);
        return rc;
    }
    *out = w;
    return 0;
}

int gfs_sdk_worker_adopt(struct gfs_sdk_worker *w, int fd)
{
    return gfs_rpc_server_adopt(w->server, fd);
}

void gfs_sdk_worker_stop(struct gfs_sdk_worker *w, int64_t deadline)
{
    if (w != NULL && w->server != NULL) {
        const int64_t now = gfs_clock_mono(), used = atomic_load(&w->used);

        if (used != 0 && now - used < LINGER_NS && now < deadline) {
            gfs_clock_sleep_until(now + LINGER_NS < deadline ? now + LINGER_NS : deadline);
        }
        gfs_rpc_server_stop(w->server, deadline);
        gfs_client_close(w->client); /* what the pool still waits for ends */
    }
}

void gfs_sdk_worker_free(struct gfs_sdk_worker *w)
{
    if (w == NULL) {
        return;
    }
    gfs_sdk_worker_stop(w, 0);
    gfsi_sdk_pool_free(w->pool); /* jobs that are left reply to a server that is stopped */
    gfs_rpc_server_free(w->server);
    gfsi_sdk_files_free(w->files);
    gfsi_sdk_buffers_free(w->buffers);
    gfs_sdk_sessions_free(w->sessions);
    gfs_client_free(w->client);
    free(w);
}
