/* What a worker notes of a written file, at the begin of the file itself. */
#ifndef GFSI_WORKER_WRITTEN_RECORD_H
#define GFSI_WORKER_WRITTEN_RECORD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <gfs/ticket/label.h>
#include <gfs/ticket/ticket.h>
#include <gfs/ufs/write.h>

#define GFSI_WRITTEN_PLACE  8192 /* of one record; there are two */
#define GFSI_WRITTEN_HEADER 16384

/* What it means if bytes that a start has found do not match the record's checksum. */
enum gfsi_worker_mismatch {
    GFSI_MISMATCH_BY_BOOT, /* doubt if the copy is in doubt, since it may still have its synced bytes; else damage */
    GFSI_MISMATCH_FAILS, /* damage: no byte was synced before the close, or the damage was seen before a reboot */
    GFSI_MISMATCH_DOUBTS, /* doubt: the file has kept bytes of a copy in doubt */
};

/* What a file's changes have made of it since it was last empty. A change never lowers it. */
enum gfsi_worker_shape {
    GFSI_SHAPE_APPENDED, /* it was only appended to */
    GFSI_SHAPE_EDITED,   /* it was overwritten or cut, and has no holes */
    GFSI_SHAPE_SPARSE,   /* it may have holes */
};

struct gfsi_worker_written_record {
    uint64_t number; /* the record with the higher one counts; from 1 on */
    uint64_t inode_id;
    uint64_t file_id;
    uint64_t session;
    uint64_t boot;       /* a hash of the boot in which the last writer's session began */
    uint64_t crc_length; /* bytes from the begin that `crc` is of; 0: not known */
    uint64_t upload_key; /* a hash of what `upload` is to become */
    uint64_t
        version_id; /* of an uploaded file, in the place of `upload_key`: under which it is read; else 0 */
    uint64_t spill_id; /* of its log (spill/log.h); 0: nothing was spilled */
    uint32_t crc;
    uint32_t mount_id;
    bool ended;
    bool synced; /* the session has ended, and all its changes are on disk */
    bool sealed;
    bool failed;
    /* Absolute: in the namespace, as of `label`. Relative: at the origin, when the file was created. */
    const char *path;
    const char *upload;           /* in parts, that has begun; "": none */
    struct gfs_label label;       /* all zero in a record of version 1 */
    enum gfsi_worker_shape shape; /* when `crc` was recorded */
    enum gfsi_worker_mismatch mismatch;
};

/* Both texts must be of the lengths that tickets and uploads have. Returns how many of the GFSI_WRITTEN_PLACE bytes are in use. */
size_t gfsi_worker_written_encode(const struct gfsi_worker_written_record *record,
                                  uint8_t out[GFSI_WRITTEN_PLACE]);

/* Texts of *out point into `data`. GFS_ECORRUPT when anything is wrong with it. */
int gfsi_worker_written_decode(const uint8_t *data, size_t len,
                               struct gfsi_worker_written_record *out);

#endif
