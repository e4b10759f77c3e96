/* Range tickets: one signature for all files of a delegation (docs/decisions/044-delegations.md).
 *
 * The leader signs a range of inode ids and file ids. The client derives a write ticket for each file by appending the
 * file's position in the range, its path and its label. The appended part is not signed. It selects nothing outside the
 * range, and the label's place in the journal is the signed one.
 *
 * gfs_ticket_verify and gfs_write_ticket_read accept derived tickets. Thread: any. */
#ifndef GFS_TICKET_RANGE_H
#define GFS_TICKET_RANGE_H

#include <gfs/ticket/label.h>
#include <gfs/ticket/ticket.h>

#ifdef __cplusplus
extern "C" {
#endif

#define GFS_RANGE_TICKET_SIZE 112

struct gfs_range_ticket {
    uint64_t first_inode_id;
    uint64_t first_file_id;
    uint64_t session;
    uint32_t count; /* the last file of the range is the delegation's log */
    uint32_t mount_id;
    /* As in struct gfs_label. */
    uint64_t group;
    uint64_t timeline;
    uint64_t index;
    int64_t time_ms;
};

void gfs_range_ticket_sign(const struct gfs_ticket_key *key, const struct gfs_range_ticket *ticket,
                           uint8_t out[GFS_RANGE_TICKET_SIZE]);

/* Writes the ticket for file number `n` of the range to `out`, which has GFS_TICKET_MAX bytes. Parent, mode and owner are taken
 * from `label`. Returns the length. GFS_EPROTO: `range` is no range ticket. GFS_ERANGE: `n` or the path is too large. */
int gfs_range_ticket_derive(const uint8_t *range, size_t len, uint32_t n,
                            const struct gfs_label *label, const char *path, uint8_t *out);

#ifdef __cplusplus
}
#endif

#endif
