#include "writeback/rest_clock_priv.h"

#include <stdbool.h>
#include <string.h>

#define STEPS 10 /* of one rest */
/* Two rests, less a step for the sample and one for the call that finds it due. */
#define BUSY_STEPS (2 * STEPS - 2)

_Static_assert(BUSY_STEPS < GFSI_REST_SAMPLES, "samples are at least a step apart");

int64_t gfsi_master_rest_step_ms(int64_t rest_ms)
{
    return (rest_ms + STEPS - 1) / STEPS;
}

uint64_t gfsi_master_rest_clock_advance(struct gfsi_master_rest_clock *clock, int64_t rest_ms,
                                        uint64_t applied, int64_t changed_ms, int64_t now_ms)
{
    const int64_t step_ms = gfsi_master_rest_step_ms(rest_ms);
    const bool paused = now_ms - changed_ms >= step_ms;
    const int64_t age_ms = paused ? rest_ms : BUSY_STEPS * step_ms;
    size_t due = 0;

    while (due < clock->n && now_ms - clock->samples[due].ms >= age_ms) {
        clock->rested = clock->samples[due++].index;
    }

    clock->n -= due;
    memmove(clock->samples, clock->samples + due, clock->n * sizeof(clock->samples[0]));
    if (clock->n == 0 ? applied > clock->rested
                      : applied > clock->samples[clock->n - 1].index &&
                            now_ms - clock->samples[clock->n - 1].ms >= step_ms) {
        clock->samples[clock->n].ms = now_ms;
        clock->samples[clock->n++].index = applied;
    }

    return clock->rested;
}
