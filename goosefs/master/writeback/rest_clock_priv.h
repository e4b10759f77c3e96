/* Which journal entries are old enough for write-back. Pure: no lock, no clock.
 *
 * A change rests for `rest_ms` if clients have paused by then, and otherwise for almost twice as long. So a burst such as
 * `tar -x` does not compete with its own uploads, and a single file is not exposed for longer than necessary. */
#ifndef GFSI_MASTER_REST_CLOCK_PRIV_H
#define GFSI_MASTER_REST_CLOCK_PRIV_H

#include <stddef.h>
#include <stdint.h>

#define GFSI_REST_SAMPLES 20

/* Zeroed at first. */
struct gfsi_master_rest_clock {
    struct {
        int64_t ms;
        uint64_t index;
    } samples[GFSI_REST_SAMPLES]; /* the applied index at a time; oldest first */
    size_t n;                     /* 0: nothing rests */
    uint64_t rested;
};

/* The clock's resolution, and how long clients have to change nothing for a pause. */
int64_t gfsi_master_rest_step_ms(int64_t rest_ms);

/* Returns the index up to which changes have rested. `changed_ms`: the time of the last change by a client. Call it once a
 * step while `n` is not 0. */
uint64_t gfsi_master_rest_clock_advance(struct gfsi_master_rest_clock *clock, int64_t rest_ms,
                                        uint64_t applied, int64_t changed_ms, int64_t now_ms);

#endif
