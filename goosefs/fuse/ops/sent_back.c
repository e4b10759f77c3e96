#include "ops/sent_back.h"

#include <gfs/base/clock.h>

#define COMES_MS 5000u /* the look-ups in between may wait for another master */

static uint64_t *place_of(struct gfsi_fuse_sent_back *t, uint32_t caller)
{
    return &t->places[caller % GFSI_SENT_BACK_MAX];
}

/* Counted from 1, so that a place that is taken is never 0. */
static uint32_t ms_of(int64_t now_ns)
{
    return (uint32_t)(now_ns / GFS_NS_PER_MS) | 1;
}

static bool is(uint64_t place, uint32_t caller, int64_t now_ns)
{
    return place != 0 && place >> 32 == caller && ms_of(now_ns) - (uint32_t)place < COMES_MS;
}

void gfsi_fuse_sent_back_note(struct gfsi_fuse_sent_back *t, uint32_t caller, int64_t now_ns)
{
    __atomic_store_n(place_of(t, caller), (uint64_t)caller << 32 | ms_of(now_ns), __ATOMIC_SEQ_CST);
    if (caller == 0) {
        __atomic_store_n(&t->pod_ns, now_ns, __ATOMIC_SEQ_CST);
    }
}

bool gfsi_fuse_sent_back_is(struct gfsi_fuse_sent_back *t, uint32_t caller, int64_t now_ns)
{
    return is(__atomic_load_n(place_of(t, caller), __ATOMIC_SEQ_CST), caller, now_ns);
}

bool gfsi_fuse_sent_back_take(struct gfsi_fuse_sent_back *t, uint32_t caller, int64_t now_ns)
{
    uint64_t place = __atomic_load_n(place_of(t, caller), __ATOMIC_SEQ_CST);

    return is(place, caller, now_ns) &&
           __atomic_compare_exchange_n(place_of(t, caller), &place, 0, false, __ATOMIC_SEQ_CST,
                                       __ATOMIC_SEQ_CST);
}

static bool may_come_back(int64_t sent_ns, int64_t began_ns)
{
    return sent_ns != 0 && began_ns - sent_ns < COMES_MS * GFS_NS_PER_MS;
}

/* Any pod's open takes the place of process 0, and a second try may find another file under the name. */
bool gfsi_fuse_sent_back_is_first_try(struct gfsi_fuse_sent_back *t, uint32_t caller,
                                      int64_t began_ns)
{
    return !may_come_back(t->inherited_ns, began_ns) &&
           (caller != 0 || !may_come_back(__atomic_load_n(&t->pod_ns, __ATOMIC_SEQ_CST), began_ns));
}
