#include "tasks/loads_rate.h"

#include <gfs/base/clock.h>

#define BURST 5 /* a fifth of a second's bytes may be saved */

static struct gfsi_worker_rate *find(struct gfsi_worker_rates *rates, uint32_t load)
{
    for (size_t i = 0; i < rates->n; i++) {
        if (rates->v[i].load == load) {
            return &rates->v[i];
        }
    }
    return NULL;
}

void gfsi_worker_rates_set(struct gfsi_worker_rates *rates,
                           const Goosefs__V1__LoadWorkResponse *response)
{
    struct gfsi_worker_rates now = {.n = 0};

    for (size_t i = 0; i < response->n_rates && now.n < GFSI_RATES_MAX; i++) {
        const struct gfsi_worker_rate *before = find(rates, response->rates[i]->load);
        struct gfsi_worker_rate *rate = &now.v[now.n++];

        *rate = before != NULL ? *before : (struct gfsi_worker_rate){.saved = 1};
        rate->load = response->rates[i]->load;
        rate->bytes_per_s = response->rates[i]->bytes_per_s;
    }
    *rates = now;
}

bool gfsi_worker_rates_take(struct gfsi_worker_rates *rates, uint32_t load, uint64_t bytes,
                            int64_t now_ns)
{
    struct gfsi_worker_rate *rate = find(rates, load);

    if (rate == NULL || rate->bytes_per_s == 0) {
        return true;
    }

    double per_s = (double)rate->bytes_per_s;
    double earned = per_s * (double)(now_ns - rate->at_ns) / (double)GFS_NS_PER_S;
    double saved = rate->saved + (rate->at_ns == 0 ? 0 : earned);

    rate->saved = saved < per_s / BURST + 1 ? saved : per_s / BURST + 1;
    rate->at_ns = now_ns;
    if (rate->saved <= 0) {
        return false;
    }
    rate->saved -= (double)bytes;
    return true;
}
