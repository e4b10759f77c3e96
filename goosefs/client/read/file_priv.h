/* Inside file reading: one range of one extent, asked from one worker. */
#ifndef GFSI_CLIENT_FILE_PRIV_H
#define GFSI_CLIENT_FILE_PRIV_H

#include "client_priv.h"

#include <stdatomic.h>

#include <gfs/base/buf.h>

#include <gfs/client/file.h>

#define GFSI_COPIES_MAX 8 /* workers that have one written file */

/* What the masters signed. Referenced by each request that carries it. */
struct gfsi_client_ticket {
    unsigned refs; /* under the file's mutex */
    uint16_t
        n_workers; /* the only ones that have the file, because its origin does not; 0: any may do */
    uint16_t len;
    uint64_t length; /* of the file when the masters signed; only for reading */
    uint64_t workers[GFSI_COPIES_MAX];
    uint8_t data[];
};

enum gfsi_client_model { GFSI_MODEL_NONE, GFSI_MODEL_SAFETENSORS, GFSI_MODEL_GGUF };

struct gfs_client_file {
    struct gfs_client *client;
    uint64_t inode_id;
    uint64_t version_id;
    uint64_t node;
    uint64_t length;
    bool closed; /* so the length is final */
    bool salvages;
    bool named_as_model;
    atomic_int
        model; /* enum gfsi_client_model, as its name says; NONE as soon as its begin was read */

    pthread_mutex_t mutex; /* all below */
    pthread_cond_t changed;
    struct gfsi_client_ticket *ticket;
    bool renewing; /* one thread asks the masters, others wait for it */
    bool gone;     /* the masters have another version: never this one again */
};

/* model.c */
enum gfsi_client_model gfsi_client_model_of(const char *name, uint64_t length);
/* Whether a file of that kind begins so. */
bool gfsi_client_model_begins(enum gfsi_client_model model, const void *data, size_t len);
/* The first bytes of a file were read: if it is a model that the caches have room for, the workers fetch all of it. */
void gfsi_client_model_read(struct gfs_client_file *file, const void *data, size_t len);

/* ticket.c */
struct gfsi_client_ticket *gfsi_client_ticket_new(const ProtobufCBinaryData *data);
/* A file's, with the workers to ask. NULL: out of memory. */
struct gfsi_client_ticket *gfsi_client_ticket_of(const Goosefs__V1__FileInfo *info);
struct gfsi_client_ticket *gfsi_client_ticket_get(struct gfs_client_file *file);
void gfsi_client_ticket_put(struct gfs_client_file *file, struct gfsi_client_ticket *ticket);
/* A worker refused `old` with UNAUTH, or answered CHANGED, or (STALE) has a written file no more. Gets a new ticket for the same version from
 * the masters, who look at the origin in the second case. CHANGED when they have another version. */
int gfsi_client_ticket_renew(struct gfs_client_file *file, const struct gfsi_client_ticket *old,
                             int why, int64_t deadline, struct gfs_err *err);

/* One READ (or LOAD) of at most GFS_DATA_READ_MAX (4 GiB) bytes. */
struct gfsi_client_chunk {
    uint64_t offset;
    uint32_t length;
    char *buf;                         /* NULL for LOAD */
    struct gfsi_client_ticket *ticket; /* NULL: that of all chunks */
    uint16_t flags;                    /* of a gfs_data_target, beside those of all chunks */
    bool by_file;                      /* the answer may be a place in a file */
    bool asks_again;                   /* its bytes have failed their checksum for the first time */
    bool done;
};

#define GFSI_CANDIDATES_MAX 8

#define GFSI_CHUNKS_MAX 16 /* in one pipeline: bounds what waits in sockets */

/* What is asked, with the ticket for it. */
struct gfsi_client_ask {
    struct gfs_client *client;
    const struct gfsi_client_ticket *ticket;
    enum gfs_data_type type;
    uint16_t flags;                          /* of a gfs_data_target */
    const struct gfsi_client_ticket *former; /* of GFS_DATA_SNAPSHOT; else NULL */
};

/* Sends all chunks that are not done on one connection to `worker` and reads the answers. Returns 0
 * when all are done; else the worst answer, with the chunks that succeeded marked.
 *
 * A worker may be slow because its origin is: while it is silent it is pinged every 2 s, and it
 * counts as hung (GFS_ETIMEOUT) when it does not answer that, or nothing came for `patience` ns. */
int gfsi_client_request(const struct gfsi_client_ask *ask, struct gfsi_client_worker *worker,
                        struct gfsi_client_chunk *chunks, size_t n, int64_t patience,
                        int64_t deadline, struct gfs_err *err);
/* Appends one request's frame; of a WRITE, what is before its checksums. */
void gfsi_client_request_put(struct gfs_buf *out, const struct gfsi_client_ask *ask, uint32_t id,
                             const struct gfsi_client_chunk *chunk);
/* Reads the text behind the header of an error answer. Returns its code, or what broke the
 * connection. */
int gfsi_client_request_failure(struct gfs_client *client, struct gfsi_client_conn *conn,
                                const struct gfs_data_header *header, int64_t deadline,
                                struct gfs_err *err);
/* The answer breaks the data protocol: GFS_EPROTO, and the connection is broken. */
int gfsi_client_request_invalid(struct gfsi_client_conn *conn, struct gfs_err *err);

/* extra_copy.c: reads the chunks that this node's worker has or is to copy, if `home` is on another node. True: all are done. */
bool gfsi_client_read_extra_copy(struct gfs_client_file *file,
                                 const struct gfsi_client_workers *workers,
                                 const struct gfsi_client_worker *home,
                                 const struct gfsi_client_ask *ask,
                                 struct gfsi_client_chunk *chunks, size_t n, int64_t patience,
                                 int64_t deadline);

/* file.c: a worker that just failed is asked last for a while. `code` 0: it has answered. */
bool gfsi_client_worker_is_suspect(struct gfsi_client_worker *worker, int64_t now);
void gfsi_client_worker_note(struct gfsi_client_worker *worker, int code);

/* The workers of an extent in the order to ask them: as placed, but those that just failed
 * last. At most GFSI_CANDIDATES_MAX. */
size_t gfsi_client_file_candidates(const struct gfsi_client_workers *workers, uint64_t inode_id,
                                   uint64_t extent, struct gfsi_client_worker **out);

#endif
