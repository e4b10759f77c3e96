/* For how long a recalled directory is not delegated again. One look from another node costs the writer a moment. The time doubles
 * while recalls follow each other, so a directory that several nodes use all the time is hardly ever recalled.
 *
 * Pure; one thread at a time. Times are monotonic ms. */
#ifndef GFSI_HOLDOFF_PRIV_H
#define GFSI_HOLDOFF_PRIV_H

#include <stdbool.h>
#include <stdint.h>

#define GFSI_HOLDOFF_MIN_MS    100
#define GFSI_HOLDOFF_MAX_MS    10000
#define GFSI_HOLDOFF_CALM_MS   400  /* a delegation that lasts so long resets the time ... */
#define GFSI_HOLDOFF_UNUSED_MS 2000 /* ... and so does this long without one */
#define GFSI_HOLDOFF_DIRS      4093

/* Begins as all zero. One directory may displace another. */
struct gfsi_master_holdoffs {
    struct gfsi_master_holdoff {
        uint64_t dir;
        int64_t length_ms;
        int64_t until_ms;
    } dirs[GFSI_HOLDOFF_DIRS];
};

/* A request begins to wait for the end of the directory's delegation. `dir` 0 has no effect, here and below. */
void gfsi_master_holdoff_recall(struct gfsi_master_holdoffs *t, int64_t now_ms, uint64_t dir);
/* The request goes on. The hold-off counts from now, however long the recall took. */
void gfsi_master_holdoff_resume(struct gfsi_master_holdoffs *t, int64_t now_ms, uint64_t dir);
/* False: the hold-off lasts. Else a delegation counts as beginning now. */
bool gfsi_master_holdoff_admit(struct gfsi_master_holdoffs *t, int64_t now_ms, uint64_t dir);

#endif
