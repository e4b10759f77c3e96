#include "http/pace.h"

#include <gfs/base/clock.h>

#define GAP_MIN (100 * GFS_NS_PER_US)
#define GAP_MAX (100 * GFS_NS_PER_MS)
#define GRACE   32

void gfsi_http_pace_widen(struct gfsi_http_pace *pace, uint32_t max)
{
    pace->window += max - pace->max;
    pace->max = max;
}

bool gfsi_http_pace_free(const struct gfsi_http_pace *pace)
{
    return pace->running < (uint32_t)pace->window;
}

uint64_t gfsi_http_pace_begin(struct gfsi_http_pace *pace)
{
    pace->running++;
    return ++pace->begun;
}

static void speed_up(struct gfsi_http_pace *pace)
{
    pace->window += 1 / pace->window;
    pace->window = pace->window < pace->max ? pace->window : pace->max;
    pace->spent -= pace->spent > 0 ? 1 : 0;
    /* Steady at a quarter of refusals: fewer, which may be random, end the gap. */
    pace->gap_ns = pace->gap_ns > GAP_MIN ? pace->gap_ns * 4 / 5 : 0;
    pace->grace = pace->gap_ns < GAP_MAX / 4 ? GRACE : pace->grace;
}

static void slow_down(struct gfsi_http_pace *pace)
{
    pace->window = pace->window > 2 ? pace->window / 2 : 1;
    pace->lowered = pace->begun;
    if (pace->gap_ns > 0 || (pace->grace > 0 && pace->spent >= GFSI_HTTP_REPEATS_MAX / 2)) {
        pace->gap_ns = pace->gap_ns < GAP_MAX / 2 ? 2 * pace->gap_ns + GAP_MIN : GAP_MAX;
    }
}

void gfsi_http_pace_end(struct gfsi_http_pace *pace, uint64_t number,
                        enum gfsi_http_outcome outcome)
{
    pace->running--;
    if (outcome == GFSI_HTTP_SERVED) {
        speed_up(pace);
    } else if (pace->gap_ns > 0 && --pace->grace == 0) {
        pace->gap_ns = 0;
    } else if (outcome == GFSI_HTTP_OVERLOADED && number > pace->lowered) {
        slow_down(pace);
    }
}

bool gfsi_http_pace_repeat(struct gfsi_http_pace *pace)
{
    if (pace->gap_ns > 0) {
        return true;
    }
    if (pace->spent == GFSI_HTTP_REPEATS_MAX) {
        return false;
    }
    pace->spent++;
    return true;
}
