/* Files that clients write. A file is dirty until its origin has it: it is not evicted, and goes only when the masters
 * say so (gfsi_worker_written_drop). After write-back it is clean and can be evicted (object.h).
 *
 * They lie beside the extents, in the same directories and quotas. Extents make room for them.
 *
 * Functions may be called from any thread, but not from one that must not wait for a disk, unless they
 * say so. What a writer may do is in its ticket (gfs/ticket/ticket.h), whose signature was checked.
 *
 *              first request with CREATE                       a writer with a higher session
 *   (nothing) ---------------------------> written by session N ------------------------------> ... by M > N
 *                                            |       ^                                                |
 *                                  CLOSE, or |       | a writer with a higher session                 |
 *                           the machine boots|       |                                                |
 *                                            v       |                                                |
 *                                           ended <---------------------------------------------------+
 *                                            |
 *                                            | the masters say that it is closed: with an upload, or
 *                                            | in the ticket of the first who reads it
 *                                            v
 *                                          sealed
 *                                            |
 *                                            v
 *                                           drop: gone; reads that have the file end as usual
 *
 *   state      what may be trusted
 *   written    each answered WRITE survives this process; each answered SYNC survives the machine
 *   ended      the bytes do not change, unless a higher session comes. So a client that was killed before the masters
 *              had closed the file goes on, and closes it again
 *   sealed     the bytes do not change, whatever ticket comes. One that was kept back is of no use. Whoever writes the
 *              file again gets another one here, which may inherit the bytes (store/written_inherit.c)
 *   failed     a disk did not take what it had accepted. Nothing may be read, written or uploaded
 *
 * Order on the disk. A file begins with a header that has two places for its record (store/written_record.c).
 * A new record goes to the place of the older one, and only after the other one is on disk. Then:
 *
 *   first SYNC       bytes and header: fdatasync(file); its name: fsync(directory)
 *   later SYNC       fdatasync(file)
 *   higher session   its record, fdatasync, and only then its first byte. So the former writer stays
 *                    locked out, also after a power failure
 *   CLOSE, sealed    the record is written, not synced: after a boot each session counts as ended, and the next
 *                    reader seals it again */
#ifndef GFSI_WORKER_WRITTEN_H
#define GFSI_WORKER_WRITTEN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <gfs/base/err.h>
#include <gfs/ticket/label.h>
#include <gfs/ticket/ticket.h>
#include <gfs/ufs/write.h>

#include "store/store.h"

#define GFSI_WRITTEN_FILES_MAX 1000000 /* of a worker, beyond: GFS_EBUSY */
#define GFSI_WRITTEN_OPEN_MIN  1024    /* descriptors of files that nothing uses */

struct gfsi_worker_written;
struct gfsi_worker_written_file;

/* Writer numbers repeat in time, so the inode is a part of a file's identity. */
struct gfsi_worker_written_id {
    uint64_t file_id;
    uint64_t inode_id;
};

static inline struct gfsi_worker_written_id
gfsi_worker_written_id_of(const struct gfs_write_ticket *ticket)
{
    const struct gfsi_worker_written_id id = {ticket->file_id, ticket->inode_id};

    return id;
}

/* That of a store; as long as the store is open. */
struct gfsi_worker_written *gfsi_worker_store_written(struct gfsi_worker_store *store);

/* Calls `use` with an origin, and returns what it does: as gfsi_worker_mounts_use_uri(). */
typedef int (*gfsi_worker_use_origin)(void *origins, uint32_t mount_id, uint32_t uri_crc,
                                      int (*use)(void *arg, struct gfs_ufs *ufs,
                                                 struct gfs_err *err),
                                      void *arg, struct gfs_err *err);

/* Lets open files that outgrow their directory spill to their origins (spill/scheduler.c). Call it once, before any file is
 * used. Calls of `use_origin` must return soon once the store is being closed. */
int gfsi_worker_written_spill_to(struct gfsi_worker_written *written,
                                 gfsi_worker_use_origin use_origin, void *origins,
                                 struct gfs_err *err);

/* The file of a ticket, with a pin. `create`: it is made when there is none. GFS_ESTALE: it is not
 * here, or the base that the ticket names is not. GFS_ENOSPC: no directory has room. */
int gfsi_worker_written_get(struct gfsi_worker_written *written,
                            const struct gfs_write_ticket *ticket, bool create,
                            struct gfsi_worker_written_file **out, struct gfs_err *err);

/* The same without `create`. Does not touch a disk. */
int gfsi_worker_written_find(struct gfsi_worker_written *written,
                             const struct gfs_write_ticket *ticket,
                             struct gfsi_worker_written_file **out, struct gfs_err *err);

/* Whether a start has found the ticket's file damaged. Touches only disks that have such files. */
bool gfsi_worker_written_was_set_aside(const struct gfsi_worker_written *written,
                                       const struct gfs_write_ticket *ticket);

/* A new file, with a pin, for the bytes of another worker's; the ticket's session is GFSI_WRITTEN_COPY. Until it is ended, a restart
 * finds it failed: the journal may name this worker already, and a copy in doubt has to have all synced bytes. GFS_EEXIST: there is one. */
int gfsi_worker_written_create_replica(struct gfsi_worker_written *written,
                                       const struct gfs_write_ticket *ticket,
                                       struct gfsi_worker_written_file **out, struct gfs_err *err);

/* GFS_DATA_SNAPSHOT: the first call creates the file, which is empty until the origin has copied `former`. *out gets a pin.
 * GFS_EPRECONDITION: the client is to write the bytes; the text says why. */
int gfsi_worker_written_snapshot(struct gfsi_worker_written *written,
                                 const struct gfs_write_ticket *ticket,
                                 const struct gfs_ticket *former,
                                 struct gfsi_worker_written_file **out, struct gfs_err *err);

/* Does not touch a disk. Accepts NULL, returns NULL. */
struct gfsi_worker_written_file *gfsi_worker_written_unref(struct gfsi_worker_written_file *file);

/* Sessions that no ticket has: a file that is copied from another worker, and what the masters order themselves. */
#define GFSI_WRITTEN_COPY    1
#define GFSI_WRITTEN_MASTERS UINT64_MAX

/* Seals the file, if `ticket` says that it is closed. Waits for who writes it at this moment. */
void gfsi_worker_written_seal(struct gfsi_worker_written_file *file,
                              const struct gfs_write_ticket *ticket);

/* ---- by a writer ----
 * GFS_EPRECONDITION: the session has ended, a higher one was seen, or the file is sealed. GFS_EUNKNOWN: the machine was booted
 * since; what was not synced may be lost, and a higher session is needed to go on. GFS_EPERM: the ticket
 * is for reading. GFS_EIO: the file has failed. */

/* GFS_ENOSPC: the ticket's length, the quota or the disk is full; what was there before is intact. GFS_EBUSY: quota or disk is
 * full, but uploads or spills are about to free room; clients try again. */
int gfsi_worker_written_write(struct gfsi_worker_written_file *file,
                              const struct gfs_write_ticket *ticket, uint64_t offset,
                              const void *data, size_t len, struct gfs_err *err);

/* To any length that the ticket allows. What is added reads as zeros. */
int gfsi_worker_written_truncate(struct gfsi_worker_written_file *file,
                                 const struct gfs_write_ticket *ticket, uint64_t length,
                                 struct gfs_err *err);

/* What was written before this call is on disk when it returns 0, and so is the file's name. A ticket for reading will do,
 * unless the file shares its bytes with another version: GFS_EPRECONDITION. */
int gfsi_worker_written_sync(struct gfsi_worker_written_file *file,
                             const struct gfs_write_ticket *ticket, struct gfs_err *err);

/* Ends the session; also when it has ended by this already. */
int gfsi_worker_written_end(struct gfsi_worker_written_file *file,
                            const struct gfs_write_ticket *ticket, struct gfs_err *err);

/* GFS_EUNKNOWN as above, for a writer that reads. Waits for nothing. */
int gfsi_worker_written_check_boot(const struct gfsi_worker_written_file *file,
                                   const struct gfs_write_ticket *ticket, struct gfs_err *err);

/* ---- by anyone ---- */

struct gfsi_worker_written_state {
    uint64_t length;
    uint64_t session; /* the highest that was seen */
    uint32_t crc;     /* of all bytes, as they were written; 0 unless `has_crc` */
    bool has_crc;
    bool dense; /* it has no holes */
    bool ended;
    bool in_doubt;
    bool in_memory; /* its directory does not survive a reboot */
};

/* Whether a reboot may have lost unsynced bytes (docs/decisions/015-written-files-on-workers.md). Waits for nothing. */
bool gfsi_worker_written_is_in_doubt(const struct gfsi_worker_written_file *file);
/* A closed file has failed its checksum. It is in doubt as after a reboot: used only if no other copy is, and never as cache. */
void gfsi_worker_written_doubt(struct gfsi_worker_written_file *file);
/* Counts the changes of its bytes. */
uint64_t gfsi_worker_written_edits(struct gfsi_worker_written_file *file);
/* The failure is confirmed for the bytes at `edits`: the file is in doubt, and listed as damaged until this process ends. False:
 * the bytes have changed since. */
bool gfsi_worker_written_confirm_damage(struct gfsi_worker_written_file *file, uint64_t edits);
/* Fails the idle files whose write-back the disk has refused. Reads don't ask, and would get zeros once the pages are evicted. */
void gfsi_worker_written_check_idle(struct gfsi_worker_written *written);
/* Queues a sealed file for a comparison with its checksum (tasks/recheck.h). Does not touch a disk. */
void gfsi_worker_written_suspect(struct gfsi_worker_written_file *file);
/* Takes the next file from that queue. False: it is empty. */
bool gfsi_worker_written_take_suspect(struct gfsi_worker_written *written,
                                      struct gfsi_worker_written_id *out);
/* Restores bytes of a closed file from a good copy. Its session and its recorded checksum stay. */
int gfsi_worker_written_mend(struct gfsi_worker_written_file *file, uint64_t offset,
                             const void *data, size_t len, struct gfs_err *err);

/* The file was in doubt, and has matched its checksum. False: a writer has begun a session since. */
bool gfsi_worker_written_end_doubt(struct gfsi_worker_written_file *file);

/* After a reader has read a closed file without a checksum: fails the file if the kernel's write-back has lost pages. */
int gfsi_worker_written_check_pages(struct gfsi_worker_written_file *file,
                                    const struct gfsi_worker_written_state *state,
                                    struct gfs_err *err);

int gfsi_worker_written_stat(struct gfsi_worker_written_file *file,
                             struct gfsi_worker_written_state *out, struct gfs_err *err);

/* Where the bytes are, as long as the pin is kept. The file may be cut meanwhile, and the descriptor
 * then ends early. GFS_ERANGE: not within the file. GFS_ENODATA: the range is spilled or may be, so it has to be
 * read with the next function. Waits for no writer. */
int gfsi_worker_written_piece(struct gfsi_worker_written_file *file, uint64_t offset, size_t len,
                              struct gfsi_worker_piece *out, struct gfs_err *err);

/* The CRC-32C that a range within the file had when it was written. It reads and verifies only the range's edges, and what has
 * no checksum at hand. Errors are those of the next function. */
int gfsi_worker_written_checksum(struct gfsi_worker_written_file *file, uint64_t offset, size_t len,
                                 uint32_t *out, struct gfs_err *err);

/* Copies and verifies a range that is within the file, from the disk or the origin. GFS_EBUSY: too many reads wait for the
 * origin, or the file is still being verified after a start. GFS_ECORRUPT: bytes are damaged, or the origin has lost a spilled
 * segment. GFS_ERANGE: the file was cut meanwhile. */
int gfsi_worker_written_read(struct gfsi_worker_written_file *file, uint64_t offset, char *buffer,
                             size_t len, struct gfs_err *err);

/* The same, but the bytes are not verified. */
int gfsi_worker_written_read_raw(struct gfsi_worker_written_file *file, uint64_t offset,
                                 char *buffer, size_t len, struct gfs_err *err);

/* ---- by the masters ---- */

struct gfsi_worker_written_entry {
    uint64_t file_id;
    uint64_t inode_id;
    uint64_t length;
    uint64_t version_id; /* that it can serve; 0: none */
    uint64_t session;
    uint64_t crc_length;
    uint32_t crc;
    uint32_t mount_id;
    bool ended;
    bool failed;
    bool in_doubt;
    bool damaged; /* keeps failing its checksum; then it is in doubt, too */
    bool clean;
    int64_t
        released_ns; /* when it got GFS_LABEL_RELEASED; monotonic. 0: it is from before this process */
    struct gfs_label label;
    const char *path; /* of an orphan, in the buffer that the caller gave; else "" */
};

/* One page of a pass through the files with or without GFS_LABEL_RELEASED. */
struct gfsi_worker_written_page {
    bool released;
    size_t at; /* 0 before the first page, and behind the last one */
    struct gfsi_worker_written_entry *entries;
    size_t max;
    char *
        paths; /* for those of orphans. The page ends when less than GFS_TICKET_PATH_MAX is left; NULL: no paths */
    size_t paths_size;
};

/* Returns how many entries the page has. A pass names each file that is there from its start to its end, some perhaps twice.
 * Does not touch a disk. */
size_t gfsi_worker_written_list(struct gfsi_worker_written *written,
                                struct gfsi_worker_written_page *page);
/* The files that may have a writer, without orphans and logs. If there are more than `max`, calls take turns. */
size_t gfsi_worker_written_list_open(struct gfsi_worker_written *written,
                                     struct gfsi_worker_written_entry *out, size_t max);

/* Rises whenever the record of a file changes. Does not block. */
uint64_t gfsi_worker_written_changes(struct gfsi_worker_written *written);

/* Replaces label and path of a file, if it is here. Waits for a disk. */
void gfsi_worker_written_label(struct gfsi_worker_written *written,
                               struct gfsi_worker_written_id id, const struct gfs_label *label,
                               const char *path);

/* The version id of a file whose label says that it is closed: reads of that version are answered from it, as after its
 * upload by this worker. Waits for a disk. */
void gfsi_worker_written_name_version(struct gfsi_worker_written *written,
                                      struct gfsi_worker_written_id id, uint64_t version_id);

/* Sets GFS_LABEL_RELEASED or GFS_LABEL_ORPHAN, and clears the other. A spilled file that is released is dropped at once: its
 * objects take room at the origin. Waits for a disk. After an error only this process has the flag. */
int gfsi_worker_written_flag(struct gfsi_worker_written *written, struct gfsi_worker_written_id id,
                             uint32_t flag);

/* GFS_ESTALE: the file is not here. Does not touch a disk. */
int gfsi_worker_written_describe(struct gfsi_worker_written *written,
                                 struct gfsi_worker_written_id id,
                                 struct gfsi_worker_written_entry *out);

/* When a file was last created, synced or closed, so that a rename may follow; monotonic ns, 0: never. Does not block. */
int64_t gfsi_worker_written_active_ns(struct gfsi_worker_written *written);

/* `wake` is called when that time advances after a pause. It must not block, and `arg` must outlive all writers. Set it once. */
void gfsi_worker_written_on_active(struct gfsi_worker_written *written, void (*wake)(void *arg),
                                   void *arg);

struct gfsi_worker_upload {
    uint64_t file_id;
    uint64_t inode_id;
    uint64_t length;              /* that the masters know of */
    struct gfs_ufs_target target; /* with an id, which all repeats have, too */
    uint64_t part_size;           /* 0: chosen */
    const char *
        upload; /* one in parts that another worker has begun; of other bytes it is aborted. Or NULL */
    void (*begun)(void *arg,
                  const char *upload); /* others need its name to go on with it. May be NULL */
    bool (*is_wanted)(void *arg); /* asked before each piece; false: GFS_ECANCELLED. May be NULL */
    void *arg;
    /* Most of the file was never written, and goes as zeros for a long time. False: GFS_EBUSY. May be NULL */
    bool (*may_be_hollow)(void *arg);
    uint64_t version_id; /* under which readers know these bytes later; 0: not told */
    bool has_other;      /* UploadTask.has_other: GFS_EUNKNOWN if this copy is in doubt */
};

/* Puts a file that has ended to its origin, and tells the exact version that it has there
 * (`version_out`: GFS_UFS_VERSION_MAX + 1 bytes). Blocks as long as that takes; a repeat goes on where this
 * one ended, also after a restart. GFS_EPRECONDITION: the file is being written, or has another
 * length. GFS_EABORTED: it is written again. GFS_ECORRUPT: a disk has changed it, another worker has to do
 * this. Else as gfs_ufs_put: GFS_ECHANGED or GFS_EEXIST when the condition of the target fails. */
int gfsi_worker_written_upload(struct gfsi_worker_written *written,
                               const struct gfsi_worker_upload *what, struct gfs_ufs *ufs,
                               char *version_out, struct gfs_err *err);

/* How much more can be written, by the quotas and by what the disks have: extents go for it. Asks the disks. */
uint64_t gfsi_worker_written_room(struct gfsi_worker_written *written);

/* Whether written files take more than half of what they can have of a directory's quota and disk. Asks the disks. */
bool gfsi_worker_written_is_short(struct gfsi_worker_written *written);

/* After an upload: this process's successor, too, answers reads of the file's version. Waits for a disk. */
void gfsi_worker_written_remember(struct gfsi_worker_written *written,
                                  struct gfsi_worker_written_id id);

/* The origin has the file: it is a part of the cache from now on, and may be evicted. */
void gfsi_worker_written_keep(struct gfsi_worker_written *written,
                              struct gfsi_worker_written_id id);

/* Deletes the file, if it is here and no other one borrows its bytes. An orphan also stays while it has the bytes of a former version
 * that is not released. Reads that have it go on. */
void gfsi_worker_written_drop(struct gfsi_worker_written *written,
                              struct gfsi_worker_written_id id);
/* The same before a file with this id is made, perhaps on another disk: a power failure must not bring the old one back. */
void gfsi_worker_written_drop_durably(struct gfsi_worker_written *written,
                                      const struct gfs_write_ticket *ticket);

#endif
