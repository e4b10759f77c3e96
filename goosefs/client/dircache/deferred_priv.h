/* Attribute changes of open files that were acknowledged before the delegation's workers had their records.
 *
 * The record travels with the next one, usually the file's close. Until then the request is also kept in memory that outlives this
 * process. If the delegation ends without the record, this process or its successor repeats the request at the masters, which
 * apply each operation id once.
 *
 *   EMPTY ──add──> PENDING ──the log has them──> EMPTY
 *                     └──the delegation or the process ends──> ORPHANED ──repeated──> EMPTY
 *
 * Thread: one at a time. */
#ifndef GFSI_DEFERRED_PRIV_H
#define GFSI_DEFERRED_PRIV_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "goosefs_master.pb-c.h"

/* A stored format, `session-deferred`. An entry is framed as in gfs/ticket/change_log.h. Its body is the log's length behind the
 * record, a uint64_t, and then the SetAttributesRequest. */
struct gfsi_deferred_memory {
    uint64_t bounds; /* of the entries that count: start << 32 | end. Written last */
    uint64_t unused; /* release 0.3.0 leaves a time here */
    uint8_t entries[];
};

struct gfsi_deferred {
    struct gfsi_deferred_memory *memory; /* NULL: nothing is deferred */
    size_t capacity;                     /* of its entries */
    uint64_t log_end;                    /* behind the last one's record; 0: EMPTY or ORPHANED */
    bool stopped;
};

/* `memory`: NULL, or aligned for a uint64_t, and zeros or as a predecessor has left it. */
void gfsi_deferred_init(struct gfsi_deferred *d, void *memory, size_t size);

/* Whether a change may be lost with its node, or come late. It must not protect later writes, nor set a set-ID bit. */
bool gfsi_deferred_is_harmless(const Goosefs__V1__FileInfo *file,
                               const Goosefs__V1__SetAttributesRequest *request);

/* `log_end`: the log's length behind the request's record. False: the caller has to wait for the workers. */
bool gfsi_deferred_add(struct gfsi_deferred *d, const Goosefs__V1__SetAttributesRequest *request,
                       uint64_t log_end);

/* The log survives this process up to `length`. Such changes are never repeated: later ones may have been acknowledged, and the
 * masters forget operation ids. */
void gfsi_deferred_logged(struct gfsi_deferred *d, uint64_t length);

/* The log has ended, perhaps without the pending records. */
void gfsi_deferred_orphan(struct gfsi_deferred *d);
bool gfsi_deferred_is_orphaned(const struct gfsi_deferred *d);

/* Calls `send` for each orphaned request, in order, and returns its first error. Nothing else changes orphaned requests, so the
 * caller needs no lock. */
int gfsi_deferred_repeat(const struct gfsi_deferred *d,
                         int (*send)(void *arg, Goosefs__V1__SetAttributesRequest *request),
                         void *arg);
void gfsi_deferred_clear(struct gfsi_deferred *d);

#endif
