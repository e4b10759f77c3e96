/* The log of a delegation (docs/decisions/044-delegations.md): the changes that a client has made without asking. The client
 * appends it to a file on its workers, and sends the same bytes to the leader in batches.
 *
 * A record is its length and the CRC-32C of its body, 32 bits each and little-endian, and then the body: a JournalEntry of
 * proto/goosefs_journal.proto. The log ends before the first record that is cut off or does not match its checksum.
 *
 * Thread: any. */
#ifndef GFS_TICKET_CHANGE_LOG_H
#define GFS_TICKET_CHANGE_LOG_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#define GFS_CHANGE_LOG_HEAD     8
#define GFS_CHANGE_LOG_TAIL_MAX (256u << 10) /* bytes that the journal may lack, and of a batch */
#define GFS_DELEGATION_DIRS_MAX 4096         /* directories of one delegation */
#define GFS_DELEGATION_MORE_MAX 256          /* ... that one request may add beside the first */

/* Longest time for which a client answers for a delegated directory that it has no lease on. The leader waits longer than
 * that before it ends the delegation of a client that may be alive. */
#define GFS_DELEGATION_TRUST_MS 1000

/* Whether a record may have this date: milliseconds since 1970, and nanoseconds behind them. */
static inline bool gfs_change_log_is_date(int64_t ms, uint32_t ns)
{
    return ms >= 0 && ms <= INT64_C(1000) << 33 && ns < 1000000;
}

/* Fills in the head of a record whose body of `len` bytes is already behind it. */
void gfs_change_log_seal(uint8_t *record, size_t len);

/* Finds the record at *at, and moves *at behind it. False at the end of the log. */
bool gfs_change_log_next(const uint8_t *log, size_t len, size_t *at, const uint8_t **out_body,
                         size_t *out_len);

/* FileInfo.rights: the number that stands for an inode's owner, group and mode. Clients compute it for what they create. */
uint64_t gfs_rights_number(const char *owner, size_t owner_len, const char *group, size_t group_len,
                           uint32_t mode);

/* A file's ctime after its writer has reported an mtime, for the proposer of the entry. An unchanged date, an earlier one, and
 * one beyond any skew of clocks were chosen by utimensat(2), and are not the time of a write. */
static inline int64_t gfs_change_log_ctime(int64_t ctime_ms, int64_t mtime_ms, int64_t reported_ms,
                                           int64_t now_ms)
{
    const int64_t skew_ms = 60000;

    return reported_ms != mtime_ms && reported_ms > ctime_ms && reported_ms < now_ms + skew_ms
               ? reported_ms
               : ctime_ms;
}

#ifdef __cplusplus
}
#endif

#endif
