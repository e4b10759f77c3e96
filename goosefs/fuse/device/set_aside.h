/* Requests that are unanswered although no thread serves them: those that wait for a lock. A kernel before 6.9 does not resend them to
 * a successor, and their thread needs its slot for the next request. So they move to a table of their own in the session memfd, from
 * which a successor serves them again. On later kernels, and without a keeper, these functions do nothing.
 *
 * A request is copied before its former place is cleared. After a kill it may be in both, and then the slot counts. */
#ifndef GFSI_FUSE_SET_ASIDE_H
#define GFSI_FUSE_SET_ASIDE_H

#include <stdbool.h>
#include <stdint.h>

#include <gfs/mounter/session.h>

struct gfsi_fuse_set_aside {
    struct gfs_session_set_aside *table; /* NULL: there is none */
    bool inherited[GFS_SESSION_SET_ASIDE_MAX];
};

/* Notes which entries a predecessor has left. Before any request is served. */
void gfsi_fuse_set_aside_adopt(struct gfsi_fuse_set_aside *t, struct gfs_session *session);

/* Moves the request out of `slot`, which is NULL if the kernel resends. False: there is no room. Thread: the slot's. */
bool gfsi_fuse_set_aside_add(struct gfsi_fuse_set_aside *t, struct gfs_session_slot *slot);

/* After the request's reply. Thread: any. */
void gfsi_fuse_set_aside_remove(struct gfsi_fuse_set_aside *t, uint64_t unique);

/* Moves one of the predecessor's requests into the empty `slot`, and returns its number; 0: none is left. Thread: one. */
uint64_t gfsi_fuse_set_aside_take_inherited(struct gfsi_fuse_set_aside *t,
                                            struct gfs_session_slot *slot);

#endif
