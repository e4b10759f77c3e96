/* Structures of written files.
 *
 * Locks: a file's `io` is held while its bytes or its record change, and by a disk's speed. Under it the
 * table's mutex or the store's may be taken, one at a time, or the `io` of the file's base. Readers take the table's
 * only. */
#ifndef GFSI_WORKER_WRITTEN_PRIV_H
#define GFSI_WORKER_WRITTEN_PRIV_H

#include <pthread.h>
#include <stdatomic.h>
#include <sys/queue.h>

#include "spiller.h"
#include "store_priv.h"
#include "written.h"
#include "written_record.h"

#define GFSI_WRITTEN_BUCKETS    16384
#define GFSI_WRITTEN_PUSHES_MAX 64

struct gfsi_worker_written_file {
    struct gfsi_worker_space_entry space; /* first: victims are cast back. Of a clean one */
    LIST_ENTRY(gfsi_worker_written_file) in_bucket;
    TAILQ_ENTRY(gfsi_worker_written_file) in_idle; /* while it has a descriptor that nothing uses */
    STAILQ_ENTRY(gfsi_worker_written_file) in_dead; /* dropped, and nothing uses it */
    struct gfsi_worker_written *all;
    uint64_t id;
    uint64_t inode_id;
    uint32_t dir;

    /* Under the table's mutex. */
    unsigned refs; /* the table's, and one per user */
    int fd;
    bool idle;
    bool dropped;
    struct gfsi_worker_written_entry
        shown; /* the record, for readers that must not wait for `io` */

    /* Under the table's mutex: written_inherit.c. The first two change under `io`, too, and are references. */
    struct gfsi_worker_written_file *base;        /* whose bytes it borrows */
    struct gfsi_worker_written_file *successor;   /* that has taken its disk file over */
    struct gfsi_worker_written_file *predecessor; /* whose successor it is */
    unsigned borrowers;

    /* Under the store's mutex: written_clean.c. */
    struct gfsi_worker_file *served;                 /* its version, if reads of that come here */
    TAILQ_ENTRY(gfsi_worker_written_file) in_unread; /* while it is clean and `unread` */
    uint64_t spares;                                 /* its mark (space.h) for when it is clean */
    bool clean;
    bool unread;
    bool read;
    bool handed_out; /* a client may have it open */
    bool retired;    /* it is leaving: nothing of the above will be set any more */

    atomic_bool failed;
    atomic_bool overwritten; /* a successor has changed its bytes */
    atomic_bool sealed;      /* and the record says so */
    /* A reference, set once; NULL: nothing was spilled. Versions with one disk file share it. */
    struct gfsi_worker_spill_log *_Atomic spill;
    _Atomic uint64_t length;
    _Atomic uint64_t version_id; /* under which readers know the bytes; 0: not known */

    pthread_mutex_t io;
    struct gfsi_worker_written_record record;
    char *path; /* these two are the record's texts; the path changes under both mutexes */
    char *upload;
    bool found;          /* by the start of this process: it has things to lose */
    bool named;          /* the directory has it on disk */
    bool recorded;       /* the newest record is on disk */
    uint32_t crc;        /* of the first crc_length bytes, as long as they are written in order */
    uint64_t crc_length; /* UINT64_MAX: not known */
    uint64_t charged;    /* bytes of the directory's quota */
    uint64_t shared;     /* bytes from the start that predecessors still serve */
    uint64_t push_from;  /* of the disk's file: written since the last push */
    uint64_t push_to;
    uint64_t write_at; /* of the last write: its segment is not spilled */
    struct gfsi_worker_spill_job *spill_jobs;
};

/* What the disk is to begin with, and a reference. */
struct gfsi_worker_written_push {
    struct gfsi_worker_written_file *file;
    uint64_t from, to;
};

struct gfsi_worker_written {
    struct gfsi_worker_store *store;
    uint64_t boot;
    struct gfsi_worker_spiller spiller;
    _Atomic int64_t active_ns; /* when a file was last created, synced or closed; 0: never */
    atomic_uint uploading;
    _Atomic int64_t uploaded_ns; /* when an upload last succeeded; 0: never */
    _Atomic int64_t closed_ns;   /* when a file that is to be uploaded was last closed; 0: never */
    void (*_Atomic wake)(void *arg);
    void *wake_arg;
    atomic_bool warned;                  /* that all directories are in memory */
    bool in_memory[GFS_WORKER_DIRS_MAX]; /* a boot empties the directory */
    uint64_t bytes[GFS_WORKER_DIRS_MAX]; /* charged; under the store's mutex */
    TAILQ_HEAD(, gfsi_worker_written_file) unread[GFS_WORKER_DIRS_MAX]; /* the same; oldest first */

    pthread_mutex_t mutex;
    LIST_HEAD(, gfsi_worker_written_file) buckets[GFSI_WRITTEN_BUCKETS];
    TAILQ_HEAD(, gfsi_worker_written_file) idle; /* the one used last at the end */
    STAILQ_HEAD(, gfsi_worker_written_file) dead;
    size_t n_files;
    unsigned n_open;

    struct gfsi_worker_written_push pushes[GFSI_WRITTEN_PUSHES_MAX];
    unsigned first_push;
    unsigned n_pushes;
    pthread_cond_t pushes_come;
    bool push_stops;
    bool pusher_started;
    pthread_t pusher;
};

/* ---- written.c ---- */

struct gfsi_worker_written_file *gfsi_worker_written_file_new(struct gfsi_worker_written *written,
                                                              uint64_t file_id, uint64_t inode_id,
                                                              const char *path);
void gfsi_worker_written_file_free(struct gfsi_worker_written_file *file);
/* Under the table's mutex. */
struct gfsi_worker_written_file *gfsi_worker_written_lookup(struct gfsi_worker_written *written,
                                                            uint64_t file_id);
void gfsi_worker_written_enter(struct gfsi_worker_written *written,
                               struct gfsi_worker_written_file *file);

/* The file with a reference, or NULL. */
struct gfsi_worker_written_file *gfsi_worker_written_ref(struct gfsi_worker_written *written,
                                                         uint64_t file_id);

/* Under the table's mutex: one more reference. */
void gfsi_worker_written_ref_locked(struct gfsi_worker_written_file *file);

/* Takes the file out of the table, and releases the table's reference. False: that was done before, or another file
 * borrows its bytes. */
bool gfsi_worker_written_leave(struct gfsi_worker_written_file *file);

/* Removes its name from the disk, and discards what it has spilled. */
void gfsi_worker_written_unlink(const struct gfsi_worker_written_file *file);

/* A reference to one that the store's mutex keeps from being retired, and so from being freed. */
void gfsi_worker_written_ref_served(struct gfsi_worker_written_file *file);

/* ---- written_clean.c ---- */

/* From now on reads of the version are answered from the file, which has ended. */
void gfsi_worker_written_serve(struct gfsi_worker_written_file *file, uint64_t version_id);
/* The origin has it: a small one is put into a pack, if there is room. */
void gfsi_worker_written_pack(struct gfsi_worker_written_file *file, uint64_t version_id);
/* Locked (the store's mutex). The file that has this version, with a reference, pinned; or NULL. */
struct gfsi_worker_written_file *gfsi_worker_written_take(struct gfsi_worker_store *store,
                                                          const struct gfsi_worker_target *target);
struct gfsi_worker_written_file *gfsi_worker_written_of(struct gfsi_worker_store *store,
                                                        const struct gfsi_worker_file *known);
/* Locked. Whether there is one. */
bool gfsi_worker_written_has(struct gfsi_worker_store *store,
                             const struct gfsi_worker_target *target);
/* Not locked. The end of that; accepts NULL. */
void gfsi_worker_written_give(struct gfsi_worker_written_file *file);
/* Locked. No new read of the version comes to the file. */
void gfsi_worker_written_hide(struct gfsi_worker_written_file *file);
/* Locked. The same, and the file is no part of the cache any more: it is about to be dropped. */
void gfsi_worker_written_retire(struct gfsi_worker_written_file *file);
/* Locked. The same, and its room counts as dirty again. False: it is being evicted. */
bool gfsi_worker_written_reclaim(struct gfsi_worker_written_file *file);
/* Not locked. Drops a retired one, with the caller's reference, and frees its room. */
void gfsi_worker_written_evict(struct gfsi_worker_written_file *file);
/* Not locked. Drops what is clean of an inode; version_id 0: of all its versions. */
void gfsi_worker_written_free(struct gfsi_worker_store *store, uint64_t inode_id,
                              uint64_t version_id);
/* Not locked. Makes room for `bytes` that are to be written, out of what nobody has read since it was written. */
void gfsi_worker_written_evict_unread(struct gfsi_worker_written *written, uint32_t dir,
                                      uint64_t bytes);

/* ---- written_inherit.c ---- */

/* Lets a file that is not in use yet borrow the bytes of the base that its label names, which has `length` of them.
 * GFS_ESTALE: this worker does not hold them. */
int gfsi_worker_written_borrow(struct gfsi_worker_written_file *file, uint64_t length,
                               struct gfs_err *err);
/* The same at a start, for any length. A file whose base is gone has failed. */
void gfsi_worker_written_borrow_again(struct gfsi_worker_written_file *file);
/* Under `io`. The answer to a request with an inherit ticket. */
int gfsi_worker_written_confirm_borrow(struct gfsi_worker_written_file *file, struct gfs_err *err);
/* Under `io`, once the journal names the file: it takes the disk file of its base over, if it has one. */
int gfsi_worker_written_succeed(struct gfsi_worker_written_file *file, struct gfs_err *err);
/* Under `io`, before bytes from `offset` on change. */
void gfsi_worker_written_unshare(struct gfsi_worker_written_file *file, uint64_t offset);
/* `overwritten`: reads and uploads that have them fail from now on. */
void gfsi_worker_written_drop_predecessors(struct gfsi_worker_written_file *file, bool overwritten);
/* Releases its base and its successor. Nothing may use the file any more. */
void gfsi_worker_written_disown(struct gfsi_worker_written_file *file);
/* The descriptor for reading the file's bytes, as gfsi_worker_written_fd. GFS_ESTALE: they were overwritten. */
int gfsi_worker_written_bytes_fd(struct gfsi_worker_written_file *file, struct gfs_err *err);

/* ---- written_label.c: under `io` ---- */

/* All zero if the ticket has none. */
struct gfs_label gfsi_worker_written_label_of(const struct gfs_write_ticket *ticket);

/* Copies the record to `shown`. */
void gfsi_worker_written_show(struct gfsi_worker_written_file *file);
/* Takes the label of a writer's ticket if that is newer. True: it describes the file differently, so the record has to be
 * written. */
bool gfsi_worker_written_take_label(struct gfsi_worker_written_file *file,
                                    const struct gfs_write_ticket *ticket);

/* ---- written_io.c ---- */

/* Under `io`, with room: writes to the disk's file. Returns how much; less than `len`, with errno, when it
 * takes no more. */
size_t gfsi_worker_written_put_bytes(struct gfsi_worker_written_file *file, int fd,
                                     const char *data, size_t len, uint64_t at);

/* ---- written_disk.c ---- */

void gfsi_worker_written_path(const struct gfsi_worker_written_file *file,
                              char out[GFSI_STORE_PATH]);
/* The descriptor of a file with a reference, good as long as that. Of a superseded file it is its last successor's. */
int gfsi_worker_written_fd(struct gfsi_worker_written_file *file, struct gfs_err *err);
/* Closes the descriptor that was not used for the longest time, after the disk has taken its bytes. False: there is none, or
 * fewer than `keep` are open. */
bool gfsi_worker_written_close_idle(struct gfsi_worker_written *written, unsigned keep);
/* Under `io`: makes the file in its directory, and writes the first record. */
int gfsi_worker_written_create(struct gfsi_worker_written_file *file, struct gfs_err *err);
/* Under `io`: writes `record` to the place in the file's header that its number says. */
int gfsi_worker_written_put_record(struct gfsi_worker_written_file *file,
                                   const struct gfsi_worker_written_record *record, bool durable,
                                   struct gfs_err *err);
/* Under `io`: writes the record under the next number. `durable`: it is on disk when this returns 0. */
int gfsi_worker_written_note(struct gfsi_worker_written_file *file, bool durable,
                             struct gfs_err *err);
/* fdatasync. A failure is for good. */
int gfsi_worker_written_sync_data(struct gfsi_worker_written_file *file, int fd,
                                  struct gfs_err *err);
/* That the directory has its name, or has it no more. */
int gfsi_worker_written_sync_name(struct gfsi_worker_written_file *file, struct gfs_err *err);
/* Bytes and record; a failure is for good, because the kernel forgets it. */
int gfsi_worker_written_flush(struct gfsi_worker_written_file *file, struct gfs_err *err);

/* ---- written_push.c ---- */

/* Under `io`: [from, to) of the disk's file was written. */
void gfsi_worker_written_push(struct gfsi_worker_written_file *file, uint64_t from, uint64_t to);
/* Under the table's mutex: the thread has work. False: it can't be started. */
bool gfsi_worker_written_push_wake(struct gfsi_worker_written *written);
void gfsi_worker_written_push_stop(struct gfsi_worker_written *written);

/* ---- written_space.c: under `io` ---- */

/* Takes room for [from, to) of the disk's file, as if all of it were new. */
int gfsi_worker_written_reserve(struct gfsi_worker_written_file *file, int fd, uint64_t from,
                                uint64_t to, uint64_t *reserved, struct gfs_err *err);
/* Keeps as much of that as the file needs by now. */
void gfsi_worker_written_charge(struct gfsi_worker_written_file *file, int fd, uint64_t reserved);
/* The disk is full before the quota is: extents go. */
void gfsi_worker_written_make_room(struct gfsi_worker_written_file *file, uint64_t bytes);
/* The directory with the most room; one that survives a boot, if there is any. */
uint32_t gfsi_worker_written_choose(struct gfsi_worker_written *written);

/* ---- written_boot.c ---- */

int gfsi_worker_written_open(struct gfsi_worker_store *store, struct gfsi_worker_written **out,
                             struct gfs_err *err);
/* Nothing may use a file any more. Accepts NULL, returns NULL. */
struct gfsi_worker_written *gfsi_worker_written_close(struct gfsi_worker_written *written);
/* Frees dropped files that nothing uses any more. The clean-up thread. */
void gfsi_worker_written_reap(struct gfsi_worker_written *written);

#endif
