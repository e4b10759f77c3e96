/* What this worker may ask of origins for loads that have a limit. One thread; the clock comes from outside. */
#ifndef GFSI_WORKER_LOADS_RATE_H
#define GFSI_WORKER_LOADS_RATE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <goosefs_master.pb-c.h>

#define GFSI_RATES_MAX 256

struct gfsi_worker_rate {
    uint32_t load;
    uint64_t bytes_per_s;
    double saved; /* bytes; below 0, the last block was ahead of its time */
    int64_t at_ns;
};

struct gfsi_worker_rates {
    size_t n;
    struct gfsi_worker_rate v[GFSI_RATES_MAX];
};

/* The limits that hold from now on. */
void gfsi_worker_rates_set(struct gfsi_worker_rates *rates,
                           const Goosefs__V1__LoadWorkResponse *response);
/* Whether so many bytes may be asked for now. */
bool gfsi_worker_rates_take(struct gfsi_worker_rates *rates, uint32_t load, uint64_t bytes,
                            int64_t now_ns);

#endif
