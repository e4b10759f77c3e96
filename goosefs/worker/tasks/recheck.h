/* Compares closed written files with their checksums. So a reboot leaves only unverifiable or damaged copies in doubt, and a copy
 * that an upload or a replication has found damaged is listed as such. */
#ifndef GFSI_WORKER_RECHECK_H
#define GFSI_WORKER_RECHECK_H

#include "store/written.h"
#include "tasks/pace.h"

/* 1: the bytes on the disk have the entry's checksum. 0: they don't, or there is none. GFS_ECANCELLED: the pace's
 * ticker stops. */
int gfsi_worker_recheck_file(struct gfsi_worker_pace *pace, struct gfsi_worker_written_file *file,
                             const struct gfsi_worker_written_entry *entry, struct gfs_err *err);

/* For the worker's ticker `recheck`: one pass through the files that are in doubt, then the suspects and the idle files
 * until it stops. */
gfs_tick_fn gfsi_worker_recheck_tick;

#endif
