/* Which holders really have their closed dirty files. The journal names a worker also if its copy is missing, short, damaged
 * or in doubt after a reboot. Soft state of the leader, from the workers' lists of written files. Any thread. */
#ifndef GFSI_INVENTORY_PRIV_H
#define GFSI_INVENTORY_PRIV_H

#include <gfs/ticket/label.h>

#include "writers/writers_priv.h"

struct gfsi_master_inventory;
struct gfsi_master_placement;

/* From the worst to the best. */
enum gfsi_master_held {
    GFSI_HELD_UNSEEN,   /* missing, failed, or short without a reboot; or yet to be listed */
    GFSI_HELD_PARTLY,   /* a reboot has cost its unsynced end, or it has failed its checksum */
    GFSI_HELD_IN_DOUBT, /* whole, but a reboot may have cost unsynced changes */
    GFSI_HELD_GOOD
};

enum gfsi_master_loss {
    GFSI_LOSS_NONE,  /* a holder has the file's length, or may have it */
    GFSI_LOSS_AWAY,  /* only holders that are away may */
    GFSI_LOSS_FINAL, /* all holders are there, and lack bytes */
};

int gfsi_master_inventory_new(struct gfsi_master_placement *placement,
                              struct gfsi_master_writers *writers,
                              struct gfsi_master_inventory **out);
void gfsi_master_inventory_free(struct gfsi_master_inventory *all); /* NULL is fine */

/* Before the files of a heartbeat are checked at journal `index`. `term` 0: this master does not lead. */
void gfsi_master_inventory_beat(struct gfsi_master_inventory *all, uint64_t term, uint64_t worker,
                                uint64_t index);
/* The worker has such a copy. `key`: gfs_label_file_key(). `is_new`: just made, so that the current pass through its list may miss it. */
void gfsi_master_inventory_note(struct gfsi_master_inventory *all, uint64_t worker, uint64_t key,
                                enum gfsi_master_held held, bool is_new);
/* A whole pass through the worker's list was checked. */
void gfsi_master_inventory_end_pass(struct gfsi_master_inventory *all, uint64_t worker,
                                    uint64_t index);

/* What the worker has listed in its last pass, or since. */
enum gfsi_master_held gfsi_master_inventory_held(struct gfsi_master_inventory *all, uint64_t worker,
                                                 uint64_t key);
/* The number of sound holders that have listed at least such a copy. `out`: NULL, or set for each holder. */
size_t gfsi_master_inventory_holding(struct gfsi_master_inventory *all, uint64_t inode_id,
                                     const struct gfsi_master_holders *at,
                                     enum gfsi_master_held least, bool out[GFSI_HOLDERS_MAX]);
/* Whether a holder is known to have no good copy. */
bool gfsi_master_inventory_lacks(struct gfsi_master_inventory *all, uint64_t worker,
                                 const struct gfsi_master_inode *inode,
                                 const struct gfsi_master_holders *at);
/* `index`: of the view that has the file. A holder is away after GFSI_WORKER_GONE of silence, so not during its restart, or a
 * restart or pause of this master. A loss that one call has found stays known while calls go on; a busy journal can hide it from a single one. */
enum gfsi_master_loss gfsi_master_inventory_judge(struct gfsi_master_inventory *all, uint64_t index,
                                                  const struct gfsi_master_inode *inode,
                                                  const struct gfsi_master_holders *at);
/* Whether a holder's copy counts: the worker is sound, and is not known to lack it. */
bool gfsi_master_inventory_counts(struct gfsi_master_inventory *all, uint64_t worker,
                                  const struct gfsi_master_inode *inode,
                                  const struct gfsi_master_holders *at);

#endif
