/* The bytes of a written file as an upload reads them: from the disk or from spilled segments, and verified before they go out. */
#ifndef GFSI_WORKER_UPLOAD_SOURCE_H
#define GFSI_WORKER_UPLOAD_SOURCE_H

#include "store/written_priv.h"

struct gfsi_worker_upload_job {
    struct gfsi_worker_written_file *file;
    const struct gfsi_worker_upload *what;
    struct gfs_ufs *ufs;
    struct gfs_ufs_target target; /* of an upload in parts: what->target with the bytes */
    int fd;
    uint64_t session;                      /* the last one: a higher one changes the bytes */
    bool has_crc;                          /* all bytes have checksums */
    bool dense;                            /* it has no holes */
    bool in_doubt;                         /* a reboot may have lost unsynced bytes */
    struct gfsi_worker_edit_map *edit_map; /* these two are the file's */
    uint64_t last_edit;
    uint64_t key;    /* of an upload in parts */
    bool has_copies; /* the origin may have copied some of its parts */
    char upload[GFS_UFS_UPLOAD_MAX + 1];
};

static inline size_t gfsi_worker_upload_count_parts(const struct gfsi_worker_upload_job *job,
                                                    uint64_t part_size)
{
    return (size_t)((job->what->length + part_size - 1) / part_size);
}

static inline uint64_t gfsi_worker_upload_part_length(const struct gfsi_worker_upload_job *job,
                                                      uint64_t part_size, size_t i)
{
    const uint64_t left = job->what->length - i * part_size;

    return left < part_size ? left : part_size;
}

/* A part of the file, or all of it. */
struct gfsi_worker_upload_range {
    const struct gfsi_worker_upload_job *job;
    uint64_t base;
    uint64_t length;
    struct gfsi_worker_written_reader reader; /* the owner of the range ends it */
};

static inline struct gfsi_worker_upload_range
gfsi_worker_upload_range_of(const struct gfsi_worker_upload_job *job, uint64_t base,
                            uint64_t length)
{
    return (struct gfsi_worker_upload_range){
        job, base, length, {.file = job->file, .is_sequential = true}};
}

/* Callbacks of gfs_ufs_source; `arg` is a range. GFS_EABORTED: the file is written again. */
int gfsi_worker_upload_read(void *arg, uint64_t offset, void *buffer, size_t len,
                            struct gfs_err *err);
uint64_t gfsi_worker_upload_next_data(void *arg, uint64_t offset);
/* GFS_ECANCELLED: the masters do not want the upload any more. */
int gfsi_worker_upload_check_wanted(const struct gfsi_worker_upload_job *job, struct gfs_err *err);

#endif
