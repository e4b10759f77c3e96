/* What ticket.c needs of range.c. */
#ifndef GFSI_TICKET_RANGE_PRIV_H
#define GFSI_TICKET_RANGE_PRIV_H

#include <gfs/ticket/range.h>

/* Parses a derived ticket, whose first GFS_RANGE_TICKET_SIZE bytes are signed with key number *key. GFS_EPROTO: it is none. */
int gfsi_range_ticket_parse(const uint8_t *data, size_t len, struct gfs_write_ticket *out,
                            uint64_t *key);

#endif
