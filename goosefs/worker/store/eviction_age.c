#include "store/eviction_age.h"

#include <string.h>

void gfsi_worker_kept_note(struct gfsi_worker_kept *kept, uint64_t stamp, int64_t now_ms)
{
    if (kept->n > 0 && now_ms - kept->notes[kept->n - 1].ms < GFSI_KEPT_NOTE_MS) {
        return;
    }
    if (kept->n == GFSI_KEPT_NOTES) {
        memmove(&kept->notes[0], &kept->notes[1], (GFSI_KEPT_NOTES - 1) * sizeof(kept->notes[0]));
        kept->n--;
    }
    kept->notes[kept->n++] = (struct gfsi_worker_kept_note){.ms = now_ms, .stamp = stamp};
}

void gfsi_worker_kept_evicted(struct gfsi_worker_kept *kept, uint64_t stamp, int64_t now_ms)
{
    size_t i = kept->n;

    /* The last note that is older than the use. */
    while (i > 0 && kept->notes[i - 1].stamp >= stamp) {
        i--;
    }
    kept->evicted_ms = now_ms;
    kept->seconds = i > 0 ? (uint32_t)((now_ms - kept->notes[i - 1].ms) / 1000) + 1 : 0;
}

uint32_t gfsi_worker_kept_s(const struct gfsi_worker_kept *kept, int64_t now_ms)
{
    return now_ms - kept->evicted_ms < GFSI_KEPT_COUNT_MS ? kept->seconds : 0;
}
