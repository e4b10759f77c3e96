/* Copies of single objects, and the proof that an object is one. */
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/ufs/bulk.h>

#include "writeback/step_priv.h"

#define CHUNK ((size_t)4 << 20)

int gfsi_master_step_copy(struct gfsi_master_job *job, const char *from,
                          const struct gfs_ufs_stat *stat, const struct gfs_ufs_target *to,
                          bool checked, char *version)
{
    job->step->untouched = false;

    const int rc = (checked ? gfs_ufs_copy_checked : gfs_ufs_copy_to)(
        job->ufs, from, stat->version_exact ? stat->version : NULL, to, version, &job->step->err);

    /* For a step, ABORTED means that it is outdated: it would be repeated at once, and never be reported. */
    return rc == GFS_EABORTED ? GFS_EUNAVAIL : rc;
}

bool gfsi_master_same_etag(struct gfsi_master_job *job, const struct gfs_ufs_stat *a,
                           const struct gfs_ufs_stat *b)
{
    struct gfs_ufs_write_limits limits = {.parts_max = 0};

    (void)gfs_ufs_write_limits_of(job->ufs, &limits, NULL);
    return limits.versions_are_digests && a->size == b->size && strcmp(a->version, b->version) == 0;
}

static int read_chunk(struct gfsi_master_job *job, const char *path,
                      const struct gfs_ufs_stat *stat, uint64_t at, size_t len, char *buffer)
{
    const struct gfs_ufs_range range = {.path = path,
                                        .version = stat->version,
                                        .object_size = stat->size,
                                        .offset = at,
                                        .length = len};

    return gfs_ufs_read(job->ufs, &range, buffer, NULL, &job->step->err);
}

int gfsi_master_same_bytes(struct gfsi_master_job *job, const struct gfs_ufs_stat *from,
                           const struct gfs_ufs_stat *to)
{
    if (to->type != GFS_UFS_FILE || to->size != from->size ||
        gfsi_master_same_etag(job, from, to)) {
        return to->type == GFS_UFS_FILE && to->size == from->size;
    }

    char *buffer gfs_auto_free = malloc(2 * CHUNK);
    int rc = buffer != NULL ? 0 : GFS_ENOMEM;

    for (uint64_t at = 0; rc == 0 && at < from->size; at += CHUNK) {
        const size_t len = from->size - at < CHUNK ? (size_t)(from->size - at) : CHUNK;

        rc = raft_node_is_leader(job->m->node) ? 0 : GFS_EABORTED;
        rc = rc != 0 ? rc : read_chunk(job, job->step->work.from, from, at, len, buffer);
        rc = rc != 0 ? rc : read_chunk(job, job->step->work.to, to, at, len, buffer + CHUNK);
        if (rc == 0 && memcmp(buffer, buffer + CHUNK, len) != 0) {
            return 0;
        }
    }

    return rc != 0 ? rc : 1;
}
