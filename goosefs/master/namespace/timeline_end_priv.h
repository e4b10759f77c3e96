/* Where timelines (orphans/timeline_priv.h) end in this journal. */
#ifndef GFSI_TIMELINE_END_PRIV_H
#define GFSI_TIMELINE_END_PRIV_H

#include <inttypes.h>

#include "namespace/ns_priv.h"

#define GFSI_TIMELINE      "timeline" /* among the settings: "ID TERM" of the last one */
#define GFSI_TIMELINE_END  "timeline.%016" PRIx64 /* ... and the last index of each that has ended */
#define GFSI_TIMELINE_TEXT 48                     /* bytes of such a key or value */

struct gfsi_master_timeline {
    uint64_t id; /* 0: none */
    uint64_t term;
};

struct gfsi_master_timeline gfsi_master_view_last_timeline(struct gfsi_master_view *view);

/* Before the first entry of another term. Only apply sees where a timeline ends: by the time that a leader looks, Raft's own
 * entries and those of clients may have reused the indexes of lost ones. */
int gfsi_master_tx_end_timeline(struct gfsi_master_view *tx);

#endif
