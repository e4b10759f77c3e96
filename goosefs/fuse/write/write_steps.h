/* The steps between the states of a writer, and its place in the table (writer.h has the diagram). All are called
 * with the table's lock. Those that ask the backend give it up meanwhile. */
#ifndef GFSI_WRITE_STEPS_H
#define GFSI_WRITE_STEPS_H

#include "write/writer.h"

struct gfsi_fuse_writer *gfsi_fuse_writer_find(struct gfsi_fuse_inodes *t, uint64_t node);
/* The same, once no thread opens or ends its writer. */
struct gfsi_fuse_writer *gfsi_fuse_writer_settled(struct gfsi_fuse_inodes *t, uint64_t node);
bool gfsi_fuse_writer_is_settled(const struct gfsi_fuse_writer *w);
/* An entry for a node that has none. NULL: out of memory. */
struct gfsi_fuse_writer *gfsi_fuse_writer_new(struct gfsi_fuse_inodes *t, uint64_t node);
/* Frees the entry if it has no handles, no uses and no writer: then there is nothing to remember. */
void gfsi_fuse_writer_drop_unused(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w);

void gfsi_fuse_writer_settle(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w,
                             enum gfsi_fuse_writer_state state);

/* Acknowledged writes are lost. The handles that are open now get the error. */
void gfsi_fuse_writer_mark_lost(struct gfsi_fuse_writer *w);

/* Asks the backend. Of one that is inherited and has ended, it finds out only that. */
int gfsi_fuse_writer_begin(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w, uint64_t keep);
/* It is open from now on, with this writer of the backend. */
void gfsi_fuse_writer_take(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w,
                           const struct gfs_fuse_attr *attr, void *writer);
/* A writer whose buffer is refused stays open as long as the file has handles. */
int gfsi_fuse_writer_end(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w);
/* Waits for the writer's last use, but at most a second. Readers that overlap would never leave it unused, so further ones wait
 * for a part of that time. Returns the entry as gfsi_fuse_writer_settled() does. */
struct gfsi_fuse_writer *gfsi_fuse_writer_wait_unused(struct gfsi_fuse_inodes *t,
                                                      struct gfsi_fuse_writer *w);
/* Ends the writer of a file that has no handles, when nobody uses it any more. */
int gfsi_fuse_writer_end_unused(struct gfsi_fuse_inodes *t, uint64_t node);

/* write_notes.c: what the session memfd has of each writer, for a successor. */
void gfsi_fuse_writer_note(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w);
/* `version` 0: a takeover compares nothing. */
void gfsi_fuse_writer_note_acked(struct gfsi_fuse_writer *w, uint64_t version, uint64_t length);
/* After its end: a client that is killed before leaves the end to its successor. */
void gfsi_fuse_writer_forget(struct gfsi_fuse_writer *w);
/* Fills a new entry with a predecessor's note; its writer is not open here yet. */
void gfsi_fuse_writer_recall(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w,
                             struct gfs_session_writer *note);

/* A former writer's changes, which the masters may not know, are yet to be taken over. */
static inline bool gfsi_fuse_writer_inherits_changes(const struct gfsi_fuse_writer *w)
{
    return w->inherited && w->changed;
}

#endif
