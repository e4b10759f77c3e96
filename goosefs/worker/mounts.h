/* The mount table as the masters tell it: mount id to an open origin. */
#ifndef GFSI_WORKER_MOUNTS_H
#define GFSI_WORKER_MOUNTS_H

#include <stdbool.h>
#include <stdint.h>

#include <gfs/base/err.h>
#include <gfs/ufs/ufs.h>

#include <goosefs_master.pb-c.h>

#define GFSI_FAILING_MAX  4   /* mounts that a heartbeat tells of */
#define GFSI_FAILING_TEXT 200 /* longer texts are cut */

struct gfsi_worker_mounts;

/* `local_roots` as in struct gfs_ufs_limits, borrowed; `metrics` (may be NULL) for those of origin
 * hosts. */
struct gfsi_worker_mounts *gfsi_worker_mounts_new(const char *local_roots,
                                                  struct gfs_metrics *metrics);

/* No fetch may be in progress. Accepts NULL, returns NULL. */
struct gfsi_worker_mounts *gfsi_worker_mounts_free(struct gfsi_worker_mounts *mounts);

/* Makes fetches in progress end, and later ones fail with GFS_ECANCELLED. */
void gfsi_worker_mounts_cancel(struct gfsi_worker_mounts *mounts);

/* Takes the table of a heartbeat's answer when it is newer. What is unchanged keeps its
 * connections; what is gone ends when its last fetch does. A mount that cannot be opened is kept
 * with its error, which its fetches get; they try again to open it. */
void gfsi_worker_mounts_take(struct gfsi_worker_mounts *mounts,
                             const Goosefs__V1__WorkerHeartbeatResponse *response);

/* Of the table in use; 0: none. */
uint64_t gfsi_worker_mounts_epoch(struct gfsi_worker_mounts *mounts);

/* Called, if set, when a fetch meets an unknown mount: ask the masters now. */
void gfsi_worker_mounts_on_unknown(struct gfsi_worker_mounts *mounts, void (*ask)(void *arg),
                                   void *arg);

/* A gfsi_worker_read_origin with the mounts as its argument. A mount that is not known yet is
 * waited for, a few seconds: a client may be faster than our heartbeat. Then GFS_EUNAVAIL.
 * One that was unmounted is GFS_ECHANGED at once. */
int gfsi_worker_mounts_fetch(void *arg, uint32_t mount_id, const struct gfs_ufs_range *range,
                             void *buffer, char *version_out, struct gfs_err *err);

/* Calls `use` with the mount's origin, and returns what it does: for uploads. Waits as the function above. */
int gfsi_worker_mounts_use(struct gfsi_worker_mounts *mounts, uint32_t mount_id,
                           int (*use)(void *arg, struct gfs_ufs *ufs, struct gfs_err *err),
                           void *arg, struct gfs_err *err);

/* The same for the mount whose URI has the CRC-32C `uri_crc`, whatever its id is by now: masters that have lost their journals
 * number mounts anew. `mount_id` decides among mounts with equal URIs, and alone if `uri_crc` is 0. GFS_ESTALE: no mount has
 * that URI. */
int gfsi_worker_mounts_use_uri(struct gfsi_worker_mounts *mounts, uint32_t mount_id,
                               uint32_t uri_crc,
                               int (*use)(void *arg, struct gfs_ufs *ufs, struct gfs_err *err),
                               void *arg, struct gfs_err *err);

/* Never 0. */
uint32_t gfsi_worker_uri_crc(const struct gfs_ufs *ufs);

/* With the argument of gfsi_worker_mounts_fetch: whether the mount's origin has room for a read ahead of its readers. A quarter
 * of what it is asked at the same time is kept for those that wait. */
bool gfsi_worker_mounts_room(void *arg, uint32_t mount_id);

/* The same for an upload that could wait. Three eighths are kept, so such uploads give way to read-ahead. */
bool gfsi_worker_mounts_spare(struct gfsi_worker_mounts *mounts, uint32_t mount_id);

/* A mount whose origin does not serve reads. */
struct gfsi_worker_failing {
    char path[GFSI_FAILING_TEXT];
    int64_t since_ms; /* wall clock */
    char error[GFSI_FAILING_TEXT];
};

/* Those of the last minutes; returns how many, at most GFSI_FAILING_MAX. */
size_t gfsi_worker_mounts_failing(struct gfsi_worker_mounts *mounts,
                                  struct gfsi_worker_failing out[GFSI_FAILING_MAX]);

/* What was read from the origin of a mount, since it was mounted. */
struct gfsi_worker_origin {
    uint32_t mount_id;
    uint64_t bytes;
    uint64_t reads; /* that succeeded */
    uint64_t ns;    /* what all of them took together */
    uint64_t failures;
    uint64_t refused; /* requests that the origin had too many of */
};

/* Those that were read from; returns how many, at most `max`. */
size_t gfsi_worker_mounts_origins(struct gfsi_worker_mounts *mounts, struct gfsi_worker_origin *out,
                                  size_t max);

#endif
