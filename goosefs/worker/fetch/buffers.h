/* Blocks in memory: buffers for fetches, and the latest blocks that the cache had no room for. The store's mutex guards all of it. */
#ifndef GFSI_WORKER_FETCH_BUFFERS_H
#define GFSI_WORKER_FETCH_BUFFERS_H

#include "store/extent.h"

#define GFSI_RECENT_MAX 8

/* Bytes of a block that is being fetched, or for which there was no space. */
struct gfsi_worker_uncached {
    SLIST_ENTRY(gfsi_worker_uncached) next; /* among the spare ones */
    unsigned refs;
    size_t len;
    char data[];
};

/* A block that was read through. Reads are much smaller than blocks, and each would fetch the whole block again. */
struct gfsi_worker_recent {
    struct gfsi_worker_uncached *block; /* a reference */
    uint64_t inode_id;
    uint64_t version_id;
    uint64_t file_length;
    uint64_t offset;  /* in the file */
    int64_t until_ns; /* then the block is fetched again, and cached if there is room */
};

struct gfsi_worker_buffers {
    uint64_t uncached_bytes; /* of blocks that only reads and `recent` refer to */
    SLIST_HEAD(, gfsi_worker_uncached) spares;
    unsigned n_spares;
    struct gfsi_worker_recent recent[GFSI_RECENT_MAX]; /* oldest first */
    unsigned n_recent;
};

/* A buffer without references, or NULL. */
struct gfsi_worker_uncached *gfsi_worker_buffer_take(struct gfsi_worker_store *store, size_t len);
/* Takes a buffer without references back; accepts NULL. */
void gfsi_worker_buffer_give(struct gfsi_worker_store *store, struct gfsi_worker_uncached *buffer);
/* Frees the spare buffers, when nothing is fetched any more. */
void gfsi_worker_spares_free(struct gfsi_worker_store *store);

/* Whether `more` bytes would exceed half of the limit. The server cuts slow clients off then, which recent blocks must not cause. */
bool gfsi_worker_uncached_is_short(const struct gfsi_worker_store *store, uint64_t more);
/* Whether `len` more bytes may be read through. Recent blocks make way for them. */
bool gfsi_worker_uncached_admit(struct gfsi_worker_store *store, uint64_t len);
void gfsi_worker_uncached_unref(struct gfsi_worker_store *store,
                                struct gfsi_worker_uncached *uncached);

/* Keeps a complete block for a few seconds, with a reference of its own, unless memory is short. */
void gfsi_worker_recent_add(const struct gfsi_worker_extent *extent, uint32_t block,
                            struct gfsi_worker_uncached *data);
/* A new reference to the block, or NULL. */
struct gfsi_worker_uncached *gfsi_worker_recent_find(const struct gfsi_worker_extent *extent,
                                                     uint32_t block);
/* Drops the blocks whose time is over at `now_ns`; INT64_MAX drops all. */
void gfsi_worker_recent_expire(struct gfsi_worker_store *store, int64_t now_ns);

#endif
