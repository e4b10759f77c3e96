/* Which exact version of a file counts, when the masters know it by an index row only. The worker that
 * reads it first tells them.
 *
 * A row shows a minute. If that is days ago, another object can hardly pass for the same: the worker only
 * looks up whether a version is on record, and tells its own a moment later, many files at once. Else they are asked before anybody gets a
 * byte: one question at a time, with all files that wait for it. */
#ifndef GFSI_WORKER_PINS_H
#define GFSI_WORKER_PINS_H

#include <stdbool.h>
#include <stdint.h>

#include <gfs/base/err.h>
#include <gfs/ufs/ufs.h>
#include <gfs/worker/worker.h>

struct gfsi_worker_pins;

int gfsi_worker_pins_start(struct gfs_worker *worker, struct gfsi_worker_pins **out,
                           struct gfs_err *err);
/* Ends the thread, after the link; what was not told is not. NULL is fine. */
void gfsi_worker_pins_stop(struct gfsi_worker_pins *pins);
/* Stopped, and nothing fetches any more. Accepts NULL, returns NULL. */
struct gfsi_worker_pins *gfsi_worker_pins_free(struct gfsi_worker_pins *pins);

/* A gfsi_worker_pin_version; CHANGED when the masters have another version of the file by now. */
int gfsi_worker_pins_ask(void *arg, uint64_t inode_id, uint64_t version_id, const char *exact,
                         char out[GFS_UFS_VERSION_MAX + 1], struct gfs_err *err);

/* Tells them later. If they have recorded another version before, what is cached goes, and is asked for
 * the next time. False: they have to be asked now. */
bool gfsi_worker_pins_tell(void *arg, uint64_t inode_id, uint64_t version_id, const char *exact);

#endif
