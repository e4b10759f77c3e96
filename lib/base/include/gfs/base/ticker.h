/* A named thread that calls one function again and again: after the pause that the function asks for, or when woken. */
#ifndef GFS_BASE_TICKER_H
#define GFS_BASE_TICKER_H

#include <stdbool.h>
#include <stdint.h>

#include <gfs/base/err.h>

#ifdef __cplusplus
extern "C" {
#endif

#define GFS_TICKER_IDLE INT64_MAX /* a pause that only gfs_ticker_wake() ends */

struct gfs_ticker;

/* Returns the pause before its next call, in ns; 0 or less: none. */
typedef int64_t gfs_tick_fn(void *arg);

/* The first call comes at once, and after *out is set. ENOMEM, with *out NULL. */
int gfs_ticker_start(const char *name, gfs_tick_fn *tick, void *arg, struct gfs_ticker **out,
                     struct gfs_err *err);

/* A call begins after this moment, without a pause, unless the ticker stops. Any thread, under any lock, also after
 * the stop. NULL is fine. */
void gfs_ticker_wake(struct gfs_ticker *ticker);

/* For a long call: waits `ns` (0: not at all), which a wake does not shorten. False at once if the ticker stops. */
bool gfs_ticker_sleep(struct gfs_ticker *ticker, int64_t ns);

/* Waits for the call that runs; no other follows. Not from the ticker's thread. NULL and repeats are fine. */
void gfs_ticker_stop(struct gfs_ticker *ticker);

/* Stops first. Returns NULL. */
struct gfs_ticker *gfs_ticker_free(struct gfs_ticker *ticker);

#ifdef __cplusplus
}
#endif

#endif
