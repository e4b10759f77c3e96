/* Inside the service of workers for GooseFS's own clients. */
#ifndef GFSI_SDK_WORKER_PRIV_H
#define GFSI_SDK_WORKER_PRIV_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>

#include <gfs/client/client.h>
#include <gfs/client/file.h>
#include <gfs/rpc/exchange.h>
#include <gfs/sdk/sessions.h>
#include <gfs/sdk/worker.h>

#include "pool_priv.h"
#include "sdk.pb-c.h"

#define GFSI_SDK_LOG     "sdk"
#define GFSI_SDK_STREAMS 1024 /* reads that run at the same time, and as many writes */

/* ---- worker_buffers.c ---- */

#define GFSI_SDK_READ ((size_t)1 << 20) /* bytes that are read at a time, at most */

/* All that is read for clients and not taken by them. */
#define GFSI_SDK_BUFFERS ((size_t)128 << 20)

struct gfsi_sdk_buffer {
    struct gfsi_sdk_buffers *owner;
    uint64_t host;
    size_t size;
    atomic_uint refs;
    uint8_t bytes[];
};

struct gfsi_sdk_buffers *gfsi_sdk_buffers_new(void);
void gfsi_sdk_buffers_free(struct gfsi_sdk_buffers *buffers); /* NULL is fine; those in use stay */
/* With one reference. `len`: at most GFSI_SDK_READ. GFS_EBUSY: all memory is in use. GFS_EABORTED: the client's host has
 * its share. */
int gfsi_sdk_buffer_get(struct gfsi_sdk_buffers *buffers, uint64_t host, size_t len,
                        struct gfsi_sdk_buffer **out);
/* `arg`: a buffer, of which a reference is dropped; NULL is fine. */
void gfsi_sdk_buffer_put(void *arg);
/* Whether much is in use: then a stream that has to wait gives its buffer back. */
bool gfsi_sdk_buffers_are_short(struct gfsi_sdk_buffers *buffers);

/* ---- worker_files.c: which file a block is of, for some seconds ---- */

struct gfsi_sdk_file {
    struct gfsi_sdk_job job; /* ends `extent`, and has a reference until then */
    TAILQ_ENTRY(gfsi_sdk_file) in_use;
    LIST_ENTRY(gfsi_sdk_file) in_bucket;
    int64_t number; /* of their file */
    int64_t found;  /* monotonic ns */
    unsigned refs;  /* the table's, and of those that read */
    struct gfs_client_file *file;
    int64_t version; /* as clients know it */
    uint64_t length;
    uint64_t block_size;
    bool for_all; /* everybody may read it */
    bool open;    /* somebody writes it */

    /* The extent that was asked for a moment ago. */
    struct {
        struct gfsi_sdk_files *files;
        bool asked;
        uint64_t number;
        bool whole; /* the descriptor has all extents */
        int fd;     /* -1: no worker of this machine has all of it */
    } extent;
};

struct gfsi_sdk_files;

struct gfsi_sdk_files *gfsi_sdk_files_new(struct gfs_client *client, struct gfsi_sdk_pool *pool);
void gfsi_sdk_files_free(struct gfsi_sdk_files *files);
/* Asks the masters if nothing is known since `since`. GFS_EPRECONDITION: there is no such file. Blocks.
 * `version`: as the reader has it, or 0. */
int gfsi_sdk_files_get(struct gfsi_sdk_files *files, int64_t block_id, int64_t version,
                       int64_t since, struct gfsi_sdk_file **out, struct gfs_err *err);
/* How long the block is; 0: the file has none with this id. */
uint64_t gfsi_sdk_block_bytes(const struct gfsi_sdk_file *file, int64_t block_id);
/* The file is not what was known of it: the next one who wants it asks the masters. */
void gfsi_sdk_files_expire(struct gfsi_sdk_files *files, struct gfsi_sdk_file *file);
/* Reads from the file of a worker on this machine, if that has the whole extent. False: the bytes must be asked for. Thread:
 * the pool's. */
bool gfsi_sdk_files_read_here(struct gfsi_sdk_files *files, struct gfsi_sdk_file *file, void *buf,
                              size_t len, uint64_t at);
void gfsi_sdk_files_put(struct gfsi_sdk_files *files, struct gfsi_sdk_file *file);

/* ---- worker.c ---- */

struct gfs_sdk_worker {
    struct gfs_client *client;
    struct gfs_sdk_sessions *sessions;
    bool anonymous_read;
    struct gfs_rpc_server *server;
    struct gfsi_sdk_pool *pool;
    struct gfsi_sdk_files *files;
    struct gfsi_sdk_buffers *buffers;
    _Atomic int64_t used;   /* when the last block was asked for, monotonic ns; 0: never */
    _Atomic int64_t looked; /* for clients that keep memory from others, monotonic ns */
    struct gfs_metric *m_read, *m_written;
};

/* Whether the caller has proved that he may read and write everything. */
int gfsi_sdk_worker_need_trust(struct gfs_sdk_worker *worker, const struct gfs_rpc_caller *caller,
                               struct gfs_err *err);

/* worker_read.c, worker_write.c: add their method */
int gfsi_sdk_read_serve(struct gfs_sdk_worker *worker, struct gfs_err *err);
int gfsi_sdk_write_serve(struct gfs_sdk_worker *worker, struct gfs_err *err);

#endif
