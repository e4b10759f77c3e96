/* Files that several clients want to write. A refused client polls, so a writer that reopens its file at once would starve it.
 *
 * The table is only a hint: one file may displace another, and a new leader begins anew. Any thread. Times are monotonic ms. */
#ifndef GFSI_CONTENTION_PRIV_H
#define GFSI_CONTENTION_PRIV_H

#include <stdbool.h>
#include <stdint.h>

#define GFSI_CONTENTION_TURN_MS   250   /* that a writer may go on reopening while others wait */
#define GFSI_CONTENTION_GONE_MS   1000  /* a waiter expires without a poll */
#define GFSI_CONTENTION_SHARED_MS 30000 /* that a file counts as shared */
#define GFSI_CONTENTION_LINGER_MS 1500  /* until the lingering writer of a shared file has ended */
#define GFSI_CONTENTION_FILES     4093

struct gfsi_master_contention;

int gfsi_master_contention_new(struct gfsi_master_contention **out);
void gfsi_master_contention_free(struct gfsi_master_contention *t); /* NULL is fine */

/* Another client was refused because `holder` writes the file. */
void gfsi_master_contention_wait(struct gfsi_master_contention *t, int64_t now_ms,
                                 uint64_t inode_id, uint32_t holder);
/* A client ends the silent writer of `holder`, which may be its own, and opens the file next. That ends no turn. */
void gfsi_master_contention_take_over(struct gfsi_master_contention *t, int64_t now_ms,
                                      uint64_t inode_id, uint32_t holder);
/* Whether `client` may open a file that has no writer. False: it had the file last, and its turn is over. */
bool gfsi_master_contention_admit(struct gfsi_master_contention *t, int64_t now_ms,
                                  uint64_t inode_id, uint32_t client);
/* A request that needs the file closed has found it open. True: its writer may only be lingering, so a retry is worth while. */
bool gfsi_master_contention_want_closed(struct gfsi_master_contention *t, int64_t now_ms,
                                        uint64_t inode_id);
/* Whether a client polls for the file now, or for one that has taken its place in the table. */
bool gfsi_master_contention_is_awaited(struct gfsi_master_contention *t, int64_t now_ms,
                                       uint64_t inode_id);
/* Whether a second client has lately written the file, or waited for it. */
bool gfsi_master_contention_is_shared(struct gfsi_master_contention *t, int64_t now_ms,
                                      uint64_t inode_id);

#endif
