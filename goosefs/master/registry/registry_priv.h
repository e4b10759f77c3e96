/* The workers, and which files each has cached: soft state from heartbeats, on every master. */
#ifndef GFSI_REGISTRY_PRIV_H
#define GFSI_REGISTRY_PRIV_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <gfs/base/arena.h>
#include <gfs/base/err.h>

#include "goosefs_master.pb-c.h"

#define GFSI_WORKERS_MAX     4096
#define GFSI_WORKER_BYTES    4096              /* of one encoded WorkerInfo */
#define GFSI_CACHED_MAX      ((size_t)8 << 20) /* files known cached, over all workers */
#define GFSI_CACHED_FILE_MIN 512 /* bytes of a worker's tiers for each file it reports */
#define GFSI_BEAT_CACHED_MAX 10000
#define GFSI_BEAT_FREE_MAX   10000   /* files to free in one answer */
#define GFSI_FREE_QUEUE_MAX  1000000 /* files waiting to be freed, over all workers */

struct gfsi_master_registry;

/* A worker that was silent for timeout_ms is lost. After 100 * timeout_ms it is forgotten. */
int gfsi_master_registry_new(int64_t timeout_ms, struct gfsi_master_registry **out);
void gfsi_master_registry_free(struct gfsi_master_registry *registry); /* NULL is fine */

/* A heartbeat at `now_ms` (monotonic). Fills what the registry says in `response`: the files to
 * free there (in the arena), or that the worker has to report everything again from sequence 0.
 * BUSY: too many workers; INVAL: a field is missing or too long. What a worker has cached beyond
 * its tiers, or beyond GFSI_CACHED_MAX files of all workers, counts as not cached. Any thread. */
int gfsi_master_registry_beat(struct gfsi_master_registry *registry,
                              const Goosefs__V1__WorkerHeartbeatRequest *beat, int64_t now_ms,
                              struct gfs_arena *arena,
                              Goosefs__V1__WorkerHeartbeatResponse *response);

/* Whether a live worker has any bytes of this version, in an extra copy too. */
bool gfsi_master_registry_has_copy(struct gfsi_master_registry *registry, uint64_t inode,
                                   uint64_t version);

/* Valid bytes of this version on live workers, without extra copies: many copies of one block are no cached file. */
uint64_t gfsi_master_registry_cached(struct gfsi_master_registry *registry, uint64_t inode,
                                     uint64_t version);

/* Data address of the live worker that has most of this version, other than `asks`; "" when nobody has any. In the arena;
 * NULL: out of memory. *out_worker: its id if it can prove it, else unchanged or 0. */
char *gfsi_master_registry_find(struct gfsi_master_registry *registry, uint64_t inode,
                                uint64_t version, uint64_t asks, int64_t now_ms,
                                struct gfs_arena *arena, uint64_t *out_worker);

/* The live workers that have some of this version, in the arena. */
int gfsi_master_registry_caches(struct gfsi_master_registry *registry, uint64_t inode,
                                uint64_t version, int64_t now_ms, struct gfs_arena *arena,
                                Goosefs__V1__GetStatusResponse *out);

struct gfsi_master_cached_version {
    uint64_t inode_id;
    uint64_t version_id;
    uint64_t bytes; /* on all live workers together */
};
/* The next `max` versions that live workers have; fewer at the end. *cursor begins as 0. Heartbeats between two calls can make
 * the walk miss or repeat versions. */
size_t gfsi_master_registry_versions(struct gfsi_master_registry *registry, size_t *cursor,
                                     struct gfsi_master_cached_version *out, size_t max);

/* How many copies workers have reported as new, ever; also those that the table had no room for. *out_cached: copies now. */
uint64_t gfsi_master_registry_arrivals(struct gfsi_master_registry *registry, size_t *out_cached);

/* Queues a file for freeing on every worker that may hold this version of it (0: any version). BUSY
 * when too many wait. Lost workers get no further orders once the queue is half full. */
int gfsi_master_registry_free_file(struct gfsi_master_registry *registry, uint64_t inode,
                                   uint64_t version);
/* The same, without the copies that the table had no room for. */
int gfsi_master_registry_free_tracked(struct gfsi_master_registry *registry, uint64_t inode,
                                      uint64_t version);

/* Queues whatever versions of these files each worker has told of, former ones, too. Sorts `inodes`; NULL: all files, also
 * those that are gone. BUSY when too many wait: some are queued then. */
int gfsi_master_registry_free_files(struct gfsi_master_registry *registry, uint64_t *inodes,
                                    size_t n);

/* Whether this worker has yet to confirm that it has freed something. */
bool gfsi_master_registry_is_freeing(struct gfsi_master_registry *registry, uint64_t worker);

/* All known workers by host name, as the response of ListWorkers, which is freed with
 * goosefs__v1__list_workers_response__free_unpacked. NULL when out of memory. */
Goosefs__V1__ListWorkersResponse *gfsi_master_registry_list(struct gfsi_master_registry *registry,
                                                            int64_t now_ms);

/* A live worker, as loads see it. */
struct gfsi_load_worker {
    uint64_t id;
    uint64_t capacity; /* bytes that stay cached */
    int64_t started_ms;
    char host[64]; /* the begin of its name */
};
/* All of them, by id. */
size_t gfsi_master_registry_load_workers(struct gfsi_master_registry *registry, int64_t now_ms,
                                         struct gfsi_load_worker out[GFSI_WORKERS_MAX]);

/* Known workers, and how many of them are live. */
size_t gfsi_master_registry_count(struct gfsi_master_registry *registry, int64_t now_ms,
                                  size_t *out_live);

/* Notices workers that have been silent for too long, and forgets those that are long lost, or whose name and address another one has. */
void gfsi_master_registry_expire(struct gfsi_master_registry *registry, int64_t now_ms);
#endif
