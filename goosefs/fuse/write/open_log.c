#include "write/open_log.h"

#include <gfs/base/clock.h>

#define INTERVAL_MIN_S 30
#define INTERVAL_MAX_S 1800        /* the leader forgets an open file's age after an hour */
#define UPLOAD_RATE    (1 << 20)   /* bytes a second that the repeated uploads may cost */
#define GROWTH_MAX     (128 << 10) /* bytes a second, pauses left out */

void gfsi_fuse_open_log_note_growth(struct gfsi_fuse_write_pattern *pattern, uint64_t bytes,
                                    int64_t now_ns)
{
    const int64_t second = now_ns / GFS_NS_PER_S;

    pattern->bytes += bytes;
    pattern->seconds += second != pattern->last_second;
    pattern->last_second = second;
}

bool gfsi_fuse_open_log_is_due(const struct gfsi_fuse_write_pattern *pattern, int64_t age_ns,
                               uint64_t size)
{
    const int64_t age_s = age_ns / GFS_NS_PER_S;
    const bool is_log = !pattern->in_place && pattern->bytes < pattern->seconds * GROWTH_MAX;

    return is_log && age_s >= INTERVAL_MIN_S &&
           (age_s >= INTERVAL_MAX_S || size <= (uint64_t)age_s * UPLOAD_RATE);
}
