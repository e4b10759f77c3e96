/* Parts of an upload that the bucket copies, because it has their bytes: in the file's snapshot (spill/snapshot.c), or in the object
 * that the upload replaces (store/edit_map.h). */
#ifndef GFSI_WORKER_UPLOAD_REUSE_H
#define GFSI_WORKER_UPLOAD_REUSE_H

#include "tasks/upload_source.h"

/* Both try to copy parts, and set job->has_copies if they may have. Those count that the origin lists afterwards. */
void gfsi_worker_upload_copy_snapshot(struct gfsi_worker_upload_job *job, uint64_t part_size,
                                      const struct gfs_ufs_part *there, size_t n_there);
/* Only for a new upload that no worker can resume yet: after an error it may have a part of another writer's object. */
int gfsi_worker_upload_copy_former(struct gfsi_worker_upload_job *job, uint64_t part_size,
                                   struct gfs_err *err);

/* The job alone has made this version of its object, which the next upload may copy from. */
void gfsi_worker_upload_remember(const struct gfsi_worker_upload_job *job, const char *version);

/* The part with this number, if the origin has it as it has to be. */
const struct gfs_ufs_part *gfsi_worker_upload_find_part(const struct gfs_ufs_part *parts, size_t n,
                                                        uint32_t number, uint64_t size);

#endif
