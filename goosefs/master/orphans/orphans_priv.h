/* Orphans: written files on workers that the journal does not account for. Soft state: each leader builds it anew from the
 * heartbeats, in which workers page through their written files. Any thread. */
#ifndef GFSI_ORPHANS_PRIV_H
#define GFSI_ORPHANS_PRIV_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <gfs/base/arena.h>
#include <gfs/ticket/label.h>

#include "goosefs_master.pb-c.h"

#define GFSI_ORPHANS_MAX                                                                           \
    100000 /* copies; further ones stay on their workers, and are listed when there is room */

struct gfsi_master_orphans;
struct gfsi_master_placement;

/* Of an orphan, the id that operators see. */
static inline uint64_t gfsi_master_file_key(const Goosefs__V1__WrittenFile *file)
{
    return gfs_label_file_key(file->inode_id, file->writer);
}

/* `placement` is borrowed: it tells which workers live. */
int gfsi_master_orphans_new(struct gfsi_master_placement *placement,
                            struct gfsi_master_orphans **out);
void gfsi_master_orphans_free(struct gfsi_master_orphans *o); /* NULL is fine */

/* A file of a worker's heartbeat is an orphan. True: an operator has discarded it. */
bool gfsi_master_orphans_note(struct gfsi_master_orphans *o, uint64_t term, uint64_t worker,
                              const Goosefs__V1__WrittenFile *file);

/* After each heartbeat, on every master. `term`: in which its files were compared with the journal; 0: they were not. At
 * the end of the worker's list, orphans that it has not reported again are forgotten.
 * True: the heartbeat ends a pass that was checked whole. */
bool gfsi_master_orphans_beat(struct gfsi_master_orphans *o, uint64_t term,
                              const Goosefs__V1__WorkerHeartbeatRequest *beat);

/* The workers may have new orphans. They count as unchecked until they have listed their files again. */
void gfsi_master_orphans_suspect(struct gfsi_master_orphans *o, const uint64_t *workers, size_t n);

/* Workers are to delete the file. A copy on a worker that is away is forgotten, and listed again when that returns.
 * `shorter_than`: as in OrphansRequest. */
void gfsi_master_orphans_discard(struct gfsi_master_orphans *o, uint64_t term, uint64_t id,
                                 uint64_t shorter_than);

struct gfsi_master_orphan {
    uint64_t worker;
    const Goosefs__V1__WrittenFile *file;
    bool first; /* of the copies of this file */
};

struct gfsi_master_orphans_state {
    uint32_t checked_workers;   /* all of whose files were compared with the journal in this term */
    uint32_t unchecked_workers; /* live ones for which that is not finished */
    bool overflow;
};

/* The ids of up to `max` live, checked workers. A later gfsi_master_orphans_each() has all of their orphans. */
size_t gfsi_master_orphans_checked(struct gfsi_master_orphans *o, uint64_t term, uint64_t *out,
                                   size_t max);

/* Calls `each` (may be NULL) for all copies, in no order, under the table's mutex: the file is borrowed for the call. */
struct gfsi_master_orphans_state
gfsi_master_orphans_each(struct gfsi_master_orphans *o, uint64_t term,
                         void (*each)(void *arg, const struct gfsi_master_orphan *orphan),
                         void *arg);

#endif
