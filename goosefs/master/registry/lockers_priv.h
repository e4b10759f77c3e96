/* What a leader knows of the clients that have locks, beside the journal: when each was heard of last, and from which host.
 * A new leader begins with nothing, and gives each a minute from its election. Any thread. */
#ifndef GFSI_LOCKERS_PRIV_H
#define GFSI_LOCKERS_PRIV_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define GFSI_LOCKER_SILENT (INT64_C(60) * 1000) /* ms: others may have its locks */

struct gfsi_master_lockers;

struct gfsi_master_locker {
    uint32_t client;
    uint64_t proof;   /* as gfsi_master_proof has it */
    uint64_t host;    /* 0: it was not heard of in this term */
    int64_t heard_ms; /* monotonic */
    uint64_t n;       /* how many locks it had then */
};

enum gfsi_master_locker_room {
    GFSI_LOCKERS_FREE,
    GFSI_LOCKERS_SCARCE, /* half of all is taken */
    GFSI_LOCKERS_NONE,   /* for this client */
};

/* `max`: locks of all clients together. */
int gfsi_master_lockers_new(size_t max, struct gfsi_master_lockers **out);
void gfsi_master_lockers_free(struct gfsi_master_lockers *l); /* NULL is fine */

/* Since when this master leads in `term`, in monotonic ms. The first call for a term says so, by `now_ms`. */
int64_t gfsi_master_lockers_leading_since(struct gfsi_master_lockers *l, uint64_t term,
                                          int64_t now_ms);
/* True with the first call in a term: then the caller puts all that the journal has. */
bool gfsi_master_lockers_begin(struct gfsi_master_lockers *l, uint64_t term);
/* In place of what was known of the client. One without locks is forgotten. NOMEM. */
int gfsi_master_lockers_put(struct gfsi_master_lockers *l, const struct gfsi_master_locker *locker);
bool gfsi_master_lockers_get(struct gfsi_master_lockers *l, uint32_t client, uint64_t proof,
                             struct gfsi_master_locker *out);
/* The one that was silent for the longest time. */
bool gfsi_master_lockers_first(struct gfsi_master_lockers *l, struct gfsi_master_locker *out);

/* Whether a client may have one more, if there are `all`. A host may have as many as are free, and a client half as many:
 * whoever wants all leaves some to others. */
enum gfsi_master_locker_room gfsi_master_lockers_room(struct gfsi_master_lockers *l,
                                                      const struct gfsi_master_locker *asks,
                                                      uint64_t all);

#endif
