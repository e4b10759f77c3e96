/* Recognises a log that its program never closes. Only closed files are written back, so such a writer is ended at intervals,
 * and the next write opens another one. A checkpoint must not pass for a log: docs/decisions/048-write-back-bound.md.
 *
 * Pure: no lock, no clock. */
#ifndef GFSI_FUSE_OPEN_LOG_H
#define GFSI_FUSE_OPEN_LOG_H

#include <stdbool.h>
#include <stdint.h>

/* What one writer has been used for. */
struct gfsi_fuse_write_pattern {
    uint64_t bytes;      /* by which the file has grown */
    uint64_t seconds;    /* that have had growth */
    int64_t last_second; /* of the caller's clock */
    bool in_place;       /* a write has begun before the file's end */
};

void gfsi_fuse_open_log_note_growth(struct gfsi_fuse_write_pattern *pattern, uint64_t bytes,
                                    int64_t now_ns);

/* Whether to end a writer of this age, whose file has `size` bytes. */
bool gfsi_fuse_open_log_is_due(const struct gfsi_fuse_write_pattern *pattern, int64_t age_ns,
                               uint64_t size);

#endif
