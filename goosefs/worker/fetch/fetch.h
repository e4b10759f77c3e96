/* Inside the fetch of one block: fetch/fetch.c begins and ends it, fetch/origin.c has the bytes come. */
#ifndef GFSI_WORKER_STORE_FETCH_H
#define GFSI_WORKER_STORE_FETCH_H

#include <gfs/ticket/ticket.h>

#include "store/block_checksums.h"
#include "store/store_priv.h"

/* What the fetch needs, copied under the mutex because requests change the file; and its result. */
struct gfsi_worker_work {
    struct gfsi_worker_fetch *fetch;
    struct gfsi_worker_dir *dir;
    uint32_t mount_id;
    char path[GFS_UFS_PATH_MAX];
    char version[GFS_UFS_VERSION_MAX + 1]; /* expected, "" = any */
    char exact[GFS_UFS_VERSION_MAX + 1];   /* of the bytes cached before, then of those read */
    uint64_t inode_id;
    uint64_t version_id;
    bool pinned;
    bool settled;
    bool extra; /* it is copied from other workers, with this ticket: */
    uint8_t ticket[GFS_TICKET_MAX];
    size_t ticket_len;
    bool asked_origin;
    bool by_columns;                        /* only parts are fetched */
    bool warm;                              /* another worker may have it */
    struct gfsi_worker_written_file *local; /* this one has it: a client has written it here */
    uint64_t at;                            /* of the block, in the extent's file */
    uint64_t len;
    uint64_t reserved;
    bool small;                     /* the file goes into a pack: ... */
    struct gfsi_worker_room room;   /* ... while it is written, ... */
    struct gfsi_worker_place place; /* ... and when it is there */
    uint32_t crc;
    uint32_t units[GFSI_BLOCK_UNITS]; /* their checksums */
    bool stored;
    struct gfsi_worker_uncached *data;
    bool shared; /* reads have some of `data`: it has references, and one is the fetch's */
    struct gfs_err err;
    int rc;

    /* What is read first, from here to part_end. Both 0: all at once. */
    uint64_t part;
    uint64_t part_end;

    /* The request to the origin that is running. */
    struct gfsi_worker_store *store;
    uint64_t from;    /* of the block ... */
    uint64_t to;      /* ... to here */
    uint64_t here;    /* up to this byte they are in the file, and reads have them */
    uint64_t next;    /* nothing is done before this one has come */
    uint64_t written; /* bytes of the block that went into the file while they came */
    uint64_t summed;  /* ... and how many from its begin on are in `units` */
    bool touched;     /* some are on disk: the room for the block stays taken */
};

/* Locked. What a read needs of the block. */
void gfsi_worker_fetch_needed(const struct gfsi_worker_fetch *fetch,
                              const struct gfsi_worker_read *read, uint64_t *from, uint64_t *to);
/* Locked. Chooses what is read first. */
void gfsi_worker_work_plan(const struct gfsi_worker_store *store, struct gfsi_worker_work *w);
/* With the mutex, which is free meanwhile. Fetches only what the waiting reads need, if the extent is read by columns, and ends
 * these reads. False: the whole block is to be fetched. True: no read waits any more, or w->rc says why. */
bool gfsi_worker_work_read_columns(struct gfsi_worker_store *store, struct gfsi_worker_work *w);
/* Reads the block, and gives its bytes to the reads that wait for them while they come. */
int gfsi_worker_work_read(struct gfsi_worker_store *store, struct gfsi_worker_work *w);
/* The whole block is in the buffer: completes `units`, and sets `crc`. */
void gfsi_worker_work_sum(const struct gfsi_worker_store *store, struct gfsi_worker_work *w);
/* What of the block is not in its file yet. False: the disk did not take it. */
bool gfsi_worker_work_write(struct gfsi_worker_store *store, struct gfsi_worker_work *w);
/* Agrees with the masters on the version that was read. */
int gfsi_worker_work_pin(const struct gfsi_worker_store *store, struct gfsi_worker_work *w);
/* Locked. Without masters, two first fetches by an inexact version may have read two exact ones: the first to
 * arrive decides. */
int gfsi_worker_work_compare(struct gfsi_worker_work *w);
/* Without the mutex. */
void gfsi_worker_reads_end(struct gfsi_worker_waits *ready);

#endif
