/* Writing one file. All workers of the masters' grant get all bytes.
 *
 * What a function has written when it returns survives this process: its successor opens the file with the
 * same client number and goes on. What was synced survives the workers' machines.
 *
 * While one worker has everything, no failure of others reaches the caller: the writer goes on without them,
 * and a thread brings the file to the workers that the masters name instead. If none can be reached, calls
 * wait for one until their deadline.
 *
 * Thread: any, several at once. Changes of one file are made one after the other, reads beside them. */
#ifndef GFS_CLIENT_WRITE_H
#define GFS_CLIENT_WRITE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include <gfs/base/err.h>
#include <gfs/client/client.h>

#ifdef __cplusplus
extern "C" {
#endif

struct gfs_writer;

struct gfs_writer_state {
    uint64_t node; /* of the version that is written */
    uint64_t length;
    int64_t mtime_ms;    /* of the last change */
    uint32_t mtime_ns;   /* behind it, less than a million */
    uint64_t hole_bytes; /* of `length`, those that are known never to have been written */
    uint64_t inode_id;
};

enum gfs_writer_from {
    GFS_WRITER_CREATED, /* the file is new, or WriteGrant.begins: no worker has anything of it */
    GFS_WRITER_OPENED,
    GFS_WRITER_EMPTIED, /* the same, and nothing of it is wanted: no worker has to have it still */
    /* As OPENED, beside writers that have the same grant. Each offset only ever gets one value, so a write without an answer begins
     * no higher session, which would lock the others out. */
    GFS_WRITER_SHARED,
};

/* Goes on from an answer to Create or OpenWrite. If the grant says `copy`, the file's present bytes are
 * brought to the workers first, unless a worker holds them. `deadline` as for calls, here and below. Close before the client is freed. */
int gfs_writer_open(struct gfs_client *client, const Goosefs__V1__FileInfo *info,
                    const Goosefs__V1__WriteGrant *grant, enum gfs_writer_from from,
                    int64_t deadline, struct gfs_writer **out, struct gfs_err *err);

/* The same for a caller that is about to truncate the file to `keep` bytes. If the client has to copy the file, the writer begins
 * with that length instead. */
int gfs_writer_open_cut(struct gfs_client *client, const Goosefs__V1__FileInfo *info,
                        const Goosefs__V1__WriteGrant *grant, enum gfs_writer_from from,
                        uint64_t keep, int64_t deadline, struct gfs_writer **out,
                        struct gfs_err *err);

/* Writes all, or fails; then nothing is said about the range. GFS_ENOSPC: no worker has room. GFS_EIO: what
 * was written is lost, or another writer has taken over. */
int gfs_writer_pwrite(struct gfs_writer *writer, const void *buf, size_t size, uint64_t offset,
                      int64_t deadline, struct gfs_err *err);

/* What was written, too. Bytes read: fewer than `size` only at the end. */
ssize_t gfs_writer_pread(struct gfs_writer *writer, void *buf, size_t size, uint64_t offset,
                         int64_t deadline, struct gfs_err *err);

/* If the workers do not answer, the call fails and this writer goes on with the shorter file. */
int gfs_writer_truncate(struct gfs_writer *writer, uint64_t length, int64_t deadline,
                        struct gfs_err *err);

/* The masters, and so all readers, know length and date when it returns. */
int gfs_writer_report(struct gfs_writer *writer, int64_t deadline, struct gfs_err *err);

/* The same, and they know the file's holes. That costs the next write a report. */
int gfs_writer_flush(struct gfs_writer *writer, int64_t deadline, struct gfs_err *err);

/* All that was written before is on the disks of as many workers as are configured, or of all that live; then
 * reports. A new worker gets the whole file first: that may take longer than until the deadline. Returns 1 when the
 * masters know the length, and hear of the date within two seconds. */
int gfs_writer_sync(struct gfs_writer *writer, int64_t deadline, struct gfs_err *err);

/* Whether the last sync has found all copies in memory. Then only gfs_client_save_to_origin() makes the file durable. */
bool gfs_writer_is_in_memory(struct gfs_writer *writer);

void gfs_writer_stat(struct gfs_writer *writer, struct gfs_writer_state *out);

/* The first hole that ends behind `offset`. The outputs stay untouched if there is none. Does not wait. */
void gfs_writer_next_hole(struct gfs_writer *writer, uint64_t offset, uint64_t *out_start,
                          uint64_t *out_end);

/* gfs_client_set_attributes for the writer's file. Under a delegation, and before a created file's first flush, the change may not
 * wait for the workers: it survives this process by gfs_lease_opts.deferred, and its machine from the next flush, sync or close on. */
int gfs_writer_set_attributes(struct gfs_writer *writer,
                              const Goosefs__V1__SetAttributesRequest *request,
                              Goosefs__V1__SetAttributesResponse **out, int64_t deadline,
                              struct gfs_err *err);

/* The caller has set the file's date: what is reported has it until the next change. */
void gfs_writer_set_mtime(struct gfs_writer *writer, int64_t mtime_ms, uint32_t mtime_ns);

/* Whether the file's write type is CACHE_THROUGH or THROUGH: who closes it waits for the origin. */
bool gfs_writer_is_through(struct gfs_writer *writer);

/* Whether the leader's last answer says that no other client wants the file. Does not wait. */
bool gfs_writer_may_linger(struct gfs_writer *writer);

/* Whether ending the writer would replace a whole object with a truncated file that no program has closed or synced. False while
 * another client wants the file. Does not wait. */
bool gfs_writer_stays_open(struct gfs_writer *writer);

/* Ends the writing and frees the writer, also when it fails. Then the masters end it after a minute of
 * silence. NULL is fine. */
int gfs_writer_close(struct gfs_writer *writer, int64_t deadline, struct gfs_err *err);

/* The same for one that others go on with, under its number: the masters know length and workers, and the file stays open.
 * goosefs/sdk writes one block of a file with it, and other workers write the next ones. `broken`: perhaps nobody does, and
 * then the masters end it after a minute. */
int gfs_writer_leave(struct gfs_writer *writer, bool broken, int64_t deadline, struct gfs_err *err);

/* Frees a writer that has written nothing, and tells neither masters nor workers: another one with the same number has the file. */
void gfs_writer_abandon(struct gfs_writer *writer);

/* Syncs the version that `info` describes to the disks of all its workers, with its ticket for reading, so the file gets no
 * new version. 0 also if the origin has the version; 1: all copies are in memory.
 * One try: after an error, open a writer and sync that, which replaces
 * missing copies. Thread: any. */
int gfs_client_sync_version(struct gfs_client *client, const Goosefs__V1__FileInfo *info,
                            int64_t deadline, struct gfs_err *err);

/* Returns when the origin has a file that was closed. GFS_EIO: it refuses the file, or nothing has succeeded for the time
 * that other calls have. The workers keep the file, and go on trying. A large one takes as long as it takes. */
int gfs_client_wait_for_origin(struct gfs_client *client, uint64_t inode_id, struct gfs_err *err);

/* The same for fsync(2), after gfs_client_flush(): returns only when the origin has the file as it is now, or a later version. A writer
 * that has opened the file again is waited for, as an origin that is away is. */
int gfs_client_save_to_origin(struct gfs_client *client, uint64_t inode_id, struct gfs_err *err);

/* gfs_client_open_write(), which waits while another client writes the file. The calling thread polls `stop` meanwhile. Once that
 * returns true, the result is GFS_EBUSY, and the request has no effect, now or later. */
int gfs_client_open_write_unless(struct gfs_client *client,
                                 const Goosefs__V1__OpenWriteRequest *request, bool (*stop)(void),
                                 Goosefs__V1__OpenWriteResponse **out, struct gfs_err *err);

#ifdef __cplusplus
}
#endif
#endif
