/* What the masters said of files that were looked up a moment ago. open(2) looks a path up, then opens what it
 * found: with the first answer at hand, the second question is not asked.
 *
 * An answer serves one open, within 50 ms. So an open shows a file as it was at most that long before. Who comes again,
 * because others have changed the file between the two, gets the answer that was kept for him (gfs_fuse_opens_again). */
#ifndef GFSI_LOOKED_UP_H
#define GFSI_LOOKED_UP_H

#include <stdbool.h>
#include <stdint.h>

#include "goosefs_master.pb-c.h"

struct gfsi_fuse_looked_up;

struct gfsi_fuse_looked_up *gfsi_fuse_looked_up_new(void);        /* NULL when out of memory */
void gfsi_fuse_looked_up_free(struct gfsi_fuse_looked_up *table); /* NULL is fine */

/* Takes the response, which has an info. `opener`: it is kept for this number's open only, for two seconds; 0: for any.
 * Any thread, as the next one. Both accept NULL, which keeps nothing. */
void gfsi_fuse_looked_up_put(struct gfsi_fuse_looked_up *table, uint64_t node, uint64_t opener,
                             Goosefs__V1__LookupResponse *response);

/* The answer that was put for this node and opener, the caller's to free; NULL: there is none. */
Goosefs__V1__LookupResponse *gfsi_fuse_looked_up_take(struct gfsi_fuse_looked_up *table,
                                                      uint64_t node, uint64_t opener);

/* On a writable mount, a call by path finds its node gone only if it overlaps the removal. So the node's last lookup is as good an
 * answer for any caller. A lookup is kept for two seconds, if a request has asked for one within that time or if it replaces one.
 *
 * Takes the response. `wanted`: it is kept in any case. */
void gfsi_fuse_looked_up_keep(struct gfsi_fuse_looked_up *table, uint64_t node, bool wanted,
                              Goosefs__V1__LookupResponse *response);
/* The file was written here. */
void gfsi_fuse_looked_up_drop(struct gfsi_fuse_looked_up *table, uint64_t node);
/* A copy, the caller's to free; NULL: none is kept. */
Goosefs__V1__LookupResponse *gfsi_fuse_looked_up_dup_last(struct gfsi_fuse_looked_up *table,
                                                          uint64_t node);

#endif
