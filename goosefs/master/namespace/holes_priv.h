/* The holes of sparse files (gfs/ticket/holes.h), as their writers have last reported them. */
#ifndef GFSI_HOLES_PRIV_H
#define GFSI_HOLES_PRIV_H

#include <gfs/base/arena.h>

#include "goosefs_journal.pb-c.h"
#include "namespace/ns_priv.h"

/* Replaces the holes of an inode, to which the entry has been applied, by those of the entry. */
int gfsi_master_tx_set_holes(struct gfsi_master_view *tx, const struct gfsi_master_inode *inode,
                             const Goosefs__V1__WriteEntry *entry);

/* The sum of their lengths. */
uint64_t gfsi_master_view_hole_bytes(struct gfsi_master_view *view,
                                     const struct gfsi_master_inode *inode);

/* The first hole that ends behind `offset`. The outputs stay untouched if there is none. */
void gfsi_master_view_next_hole(struct gfsi_master_view *view,
                                const struct gfsi_master_inode *inode, uint64_t offset,
                                uint64_t *out_start, uint64_t *out_end);

/* All bounds, in the arena. GFS_ENOMEM. */
int gfsi_master_view_holes(struct gfsi_master_view *view, const struct gfsi_master_inode *inode,
                           struct gfs_arena *arena, uint64_t **out, size_t *out_n);

#endif
