/* Structures of written files.
 *
 * Locks: a file's `io` is held while its bytes or its record change, so as long as a disk takes. Under it the store's mutex
 * may be taken, or the `io` of the file's base. Readers take the store's mutex only. */
#ifndef GFSI_WORKER_WRITTEN_PRIV_H
#define GFSI_WORKER_WRITTEN_PRIV_H

#include <pthread.h>
#include <stdatomic.h>
#include <sys/queue.h>

#include "spill/spiller.h"
#include "store/checksum_table.h"
#include "store/edit_map.h"
#include "store/store_priv.h"
#include "store/written.h"
#include "store/written_record.h"

#define GFSI_WRITTEN_PUSHES_MAX 64

struct gfsi_worker_written_file {
    struct gfsi_worker_object object;
    struct gfsi_worker_written *all;
    uint64_t id;
    uint64_t inode_id;
    uint64_t rebooted_session; /* that the start found from an earlier boot; 0: none */

    /* Under the store's mutex. */
    struct gfs_map_node in_table;
    TAILQ_ENTRY(gfsi_worker_written_file) in_open;
    bool is_open;
    TAILQ_ENTRY(gfsi_worker_written_file) in_suspects;
    bool is_suspect;
    struct gfsi_worker_written_array *array; /* that has it ... */
    size_t position;                         /* ... at this index */
    struct gfsi_worker_written_entry
        shown;                          /* the record, for readers that must not wait for `io` */
    struct gfsi_worker_version *served; /* its version, if reads of that come here */
    bool damage_reported;
    bool withdrawn; /* it will never be served again */

    /* Under the store's mutex: written_inherit.c. The first two change under `io`, too. */
    struct gfsi_worker_written_file *base;      /* whose bytes it borrows; with a pin */
    struct gfsi_worker_written_file *successor; /* that has taken its disk file over; with a link */
    struct gfsi_worker_written_file *predecessor; /* whose successor it is */
    unsigned borrowers;

    atomic_bool failed;
    atomic_bool in_doubt;
    atomic_bool damaged;      /* confirmed in this process, and unchanged since */
    atomic_bool lacks_victim; /* no segment can be spilled before its next write */
    atomic_bool overwritten;  /* a successor has changed its bytes */
    atomic_bool sealed;       /* and the record says so */
    /* A reference, set once; NULL: nothing was spilled. Versions with one disk file share it. */
    struct gfsi_worker_spill_log *_Atomic spill;
    _Atomic int64_t spill_failed_ns; /* monotonic; 0: its last spill has not failed */
    _Atomic uint64_t length;
    _Atomic uint64_t version_id; /* under which readers know the bytes; 0: not known */

    pthread_mutex_t io;
    struct gfsi_worker_written_record record;
    char *path; /* these two are the record's texts; the path changes under both mutexes */
    char *upload;
    bool found;       /* by the start of this process: it has things to lose */
    bool is_replica;  /* made by gfsi_worker_written_create_replica */
    bool named;       /* the directory has it on disk */
    bool recorded;    /* the newest record is on disk */
    uint64_t edits;   /* counts the changes of its bytes, from 1 ... */
    uint64_t flushed; /* ... and up to which one they are on disk */
    enum gfsi_worker_shape shape;
    int64_t mtime_ns; /* of its disk file, after this process's last change or look; 0: not known */
    uint64_t
        verified_to; /* bytes that this process has written or verified, as long as the file has that mtime */
    uint64_t shared;    /* bytes from the start that predecessors still serve */
    uint64_t push_from; /* of the disk's file: written since the last push */
    uint64_t push_to;
    struct gfsi_worker_checksums *checksums;   /* a reference, constant once the file is in use */
    struct gfsi_worker_edit_map *edit_map;     /* a reference, set once; NULL for a small file */
    uint64_t last_edit;                        /* its number in that map */
    struct gfsi_worker_spill_streams *streams; /* owned; NULL for a small file */
    struct gfsi_worker_spill_job *spill_jobs;
};

/* What the disk is to begin with, and a pin. */
struct gfsi_worker_written_push {
    struct gfsi_worker_written_file *file;
    uint64_t from, to;
};

struct gfsi_worker_written_array {
    struct gfsi_worker_written_file **files;
    size_t n;
    size_t capacity;
};

struct gfsi_worker_written {
    struct gfsi_worker_store *store;
    uint64_t boot;
    unsigned open_max; /* descriptors, unless more are in use */
    struct gfsi_worker_spiller spiller;
    _Atomic int64_t active_ns; /* when a file was last created, synced or closed; 0: never */
    atomic_uint uploading;
    _Atomic int64_t uploaded_ns; /* when an upload last succeeded; 0: never */
    _Atomic int64_t closed_ns;   /* when a file that is to be uploaded was last closed; 0: never */
    void (*_Atomic wake)(void *arg);
    void *wake_arg;
    atomic_bool warned; /* that all directories are in memory */
    struct gfs_ticker *pusher;

    _Atomic uint64_t changes;

    /* Under the store's mutex. The files that are not leaving: by id, and in one of two arrays for heartbeats. */
    struct gfs_map by_id;
    struct gfsi_worker_written_array unreleased;
    struct gfsi_worker_written_array released;
    TAILQ_HEAD(, gfsi_worker_written_file) open; /* those of `unreleased` that may have a writer */
    size_t n_open;
    TAILQ_HEAD(, gfsi_worker_written_file) suspects; /* those that wait for a recheck */
    struct gfsi_worker_written_push pushes[GFSI_WRITTEN_PUSHES_MAX]; /* a ring */
    unsigned first_push;
    unsigned n_pushes;
};

/* ---- written_open.c ---- */

/* Sets store->written, which has no files yet. */
int gfsi_worker_written_open(struct gfsi_worker_store *store, struct gfs_err *err);
/* Ends the threads. Accepts NULL. */
void gfsi_worker_written_stop(struct gfsi_worker_written *written);
/* After all files were freed. Accepts NULL. */
void gfsi_worker_written_close(struct gfsi_worker_written *written);

/* ---- written.c ---- */

void gfsi_worker_written_path(const struct gfsi_worker_dir *dir, uint64_t file_id,
                              uint64_t inode_id, char out[GFSI_STORE_PATH]);
/* In the state NEW. NULL: out of memory. */
struct gfsi_worker_written_file *gfsi_worker_written_file_new(struct gfsi_worker_dir *dir,
                                                              uint64_t file_id, uint64_t inode_id,
                                                              const char *path, const char *upload);
/* The file with a pin, or NULL. */
struct gfsi_worker_written_file *gfsi_worker_written_ref(struct gfsi_worker_written *written,
                                                         struct gfsi_worker_written_id id);
/* From now on reads of the version are answered from the file, which has ended. */
void gfsi_worker_written_serve(struct gfsi_worker_written_file *file, uint64_t version_id);

/* The others are locked. */

struct gfsi_worker_written_file *gfsi_worker_written_lookup(struct gfsi_worker_written *written,
                                                            struct gfsi_worker_written_id id);
/* Makes a new file dirty. GFS_EEXIST: there is one with its id and inode. */
int gfsi_worker_written_enter(struct gfsi_worker_written_file *file, struct gfs_err *err);
/* The file that has all of a version, with a pin; or NULL. Accepts NULL. */
struct gfsi_worker_written_file *gfsi_worker_written_of(const struct gfsi_worker_version *version);
/* No new read of its version comes to the file. */
void gfsi_worker_written_hide(struct gfsi_worker_written_file *file);
/* The same for good; a clean file is dirty again. */
void gfsi_worker_written_withdraw(struct gfsi_worker_written_file *file);
/* Lets it leave and removes its name, with the exceptions of gfsi_worker_written_drop. The mutex is free meanwhile. */
void gfsi_worker_written_delete(struct gfsi_worker_written_file *file);
/* `overwritten`: reads and uploads that have them fail from now on. */
void gfsi_worker_written_drop_predecessors(struct gfsi_worker_written_file *file, bool overwritten);
/* Releases its base and its successor. Nothing may use the file any more. */
void gfsi_worker_written_disown(struct gfsi_worker_written_file *file);

/* ---- written_list.c ---- */

/* Locked. Moves the file to an array; NULL: out of its one. False: out of memory, and it stays where it was. */
bool gfsi_worker_written_relist(struct gfsi_worker_written_file *file,
                                struct gfsi_worker_written_array *array);
/* Under `io`. Copies the record to `shown` and `in_doubt`. */
void gfsi_worker_written_show(struct gfsi_worker_written_file *file);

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
/* The descriptor for reading the file's bytes, as gfsi_worker_written_fd. GFS_ESTALE: they were overwritten. */
int gfsi_worker_written_bytes_fd(struct gfsi_worker_written_file *file, struct gfs_err *err);

/* ---- written_checksums.c: under `io` ---- */

/* At a start, once the record is shown. `fd` is of its disk file. */
int gfsi_worker_written_load_checksums(struct gfsi_worker_written_file *file, int fd);
/* With room, and with settled checksums: writes bytes of the file, and sets their checksums. *out_done: also after a failure. */
int gfsi_worker_written_put_summed(struct gfsi_worker_written_file *file, int fd, uint64_t offset,
                                   const char *data, size_t len, size_t *out_done,
                                   struct gfs_err *err);
/* Before and after the disk file gets another length. `last` is the unit in which it ends then. */
int gfsi_worker_written_plan_cut(struct gfsi_worker_written_file *file, uint64_t length,
                                 struct gfsi_worker_unit *out_last, struct gfs_err *err);
void gfsi_worker_written_cut_checksums(struct gfsi_worker_written_file *file, uint64_t length,
                                       struct gfsi_worker_unit last);
/* At the end of a session: puts the checksum of all bytes into the record in memory, if it is known. */
void gfsi_worker_written_record_checksum(struct gfsi_worker_written_file *file);

/* ---- written_read.c ---- */

/* Reads verified bytes for one thread, and keeps the last unit. The caller sets the first four fields, and has a pin. */
struct gfsi_worker_written_reader {
    struct gfsi_worker_written_file *file;
    bool is_sequential; /* a spilled segment is downloaded whole */
    bool takes_doubted; /* for a client's last resort; never for the origin or another copy */
    uint64_t bytes_max; /* beyond, pending groups give GFS_EBUSY. 0: no limit */

    bool
        found_damage; /* the last GFS_ECORRUPT was the file's, not that of a spilled segment at the origin */
    uint64_t bytes_read;

    uint64_t unit;
    char *data;
    size_t len;
    size_t capacity;
    bool is_verified;
    struct gfsi_worker_spill_window window;
};

void gfsi_worker_written_reader_fini(struct gfsi_worker_written_reader *reader);
#define gfsi_worker_auto_reader __attribute__((cleanup(gfsi_worker_written_reader_fini)))

/* As gfsi_worker_written_read. */
int gfsi_worker_written_reader_read(struct gfsi_worker_written_reader *reader, uint64_t offset,
                                    char *buffer, size_t len, struct gfs_err *err);
/* Verifies a few MiB of [*inout_at, to), and moves *inout_at behind what is verified, is a hole, or has no checksum. */
int gfsi_worker_written_verify_step(struct gfsi_worker_written_reader *reader, uint64_t *inout_at,
                                    uint64_t to, struct gfs_err *err);
/* Before an edit inherits a closed file. A large one is read only if this process has not written or verified it since the last
 * change of its disk file. GFS_EBUSY: call again. GFS_ECORRUPT: it is damaged. */
int gfsi_worker_written_verify_base(struct gfsi_worker_written_file *base, struct gfs_err *err);
/* Under `io`, before a change: reads all pending groups. */
int gfsi_worker_written_settle_checksums(struct gfsi_worker_written_file *file,
                                         struct gfs_err *err);
/* Under `io`, at a close: gives checksums to as many bytes from before the start as a request may read. The scrubber does the rest. */
void gfsi_worker_written_adopt_checksums(struct gfsi_worker_written_file *file);
gfsi_worker_scrub_fn gfsi_worker_written_scrub;

/* ---- written_label.c: under `io` ---- */

/* All zero if the ticket has none. */
struct gfs_label gfsi_worker_written_label_of(const struct gfs_write_ticket *ticket);

/* Takes the label of a writer's ticket if that is newer. True: it describes the file differently, so the record has to be
 * written. */
bool gfsi_worker_written_take_label(struct gfsi_worker_written_file *file,
                                    const struct gfs_write_ticket *ticket);

/* ---- written_disk.c ---- */

/* Locked. The version that has the file's disk file. */
struct gfsi_worker_written_file *
gfsi_worker_written_last_successor(struct gfsi_worker_written_file *file);
/* 0: it is not known. */
int64_t gfsi_worker_written_mtime_ns(int fd);
/* The descriptor of a file with a pin, good as long as that. Of a superseded file it is its last successor's. */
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
/* Under `io`: fdatasync. A failure is for good, and is recorded for the next process. */
int gfsi_worker_written_sync_data(struct gfsi_worker_written_file *file, int fd,
                                  struct gfs_err *err);
/* The same without `io`, so that writers go on. */
int gfsi_worker_written_sync_unlocked(struct gfsi_worker_written_file *file, int fd,
                                      struct gfs_err *err);
/* Without `io`, after a read: fails the file if the kernel's write-back has lost pages, which then read as their former bytes. */
int gfsi_worker_written_check_disk(struct gfsi_worker_written_file *file, int fd,
                                   struct gfs_err *err);
/* The same under the `io` of the version that has the disk file. */
int gfsi_worker_written_poll_disk(struct gfsi_worker_written_file *owner, int fd,
                                  struct gfs_err *err);
/* That the directory has its name, or has it no more. */
int gfsi_worker_written_sync_name(struct gfsi_worker_written_file *file, struct gfs_err *err);
/* Bytes and record; a failure is for good, because the kernel forgets it. */
int gfsi_worker_written_flush(struct gfsi_worker_written_file *file, struct gfs_err *err);

/* ---- written_push.c ---- */

/* Under `io`: [from, to) of the disk's file was written. */
void gfsi_worker_written_push(struct gfsi_worker_written_file *file, uint64_t from, uint64_t to);
gfs_tick_fn gfsi_worker_written_push_tick;

/* ---- written_space.c: under `io` ---- */

/* Takes room for [from, to) of the disk's file, as if all of it were new. */
int gfsi_worker_written_reserve(struct gfsi_worker_written_file *file, int fd, uint64_t from,
                                uint64_t to, struct gfs_err *err);
/* Whether an upload runs, is about to begin, or has just ended. */
bool gfsi_worker_written_uploads_free_room(struct gfsi_worker_written *written);
/* Gives back the room that the disk's file does not take. */
void gfsi_worker_written_trim(struct gfsi_worker_written_file *file, int fd);
/* The disk is full before the quota is: the cache gives way. */
void gfsi_worker_written_make_room(struct gfsi_worker_written_file *file, uint64_t bytes);
/* Under no lock. Whether its disk has less than `bytes` of room, with that of the cache. */
bool gfsi_worker_written_disk_lacks(struct gfsi_worker_written_file *file, uint64_t bytes);
/* With room: writes to the disk's file. Returns how much; less than `len`, with errno, when it takes no more. */
size_t gfsi_worker_written_put_bytes(struct gfsi_worker_written_file *file, int fd,
                                     const char *data, size_t len, uint64_t at);
/* Under no lock. The directory with the most room; one that survives a boot, if there is any. */
struct gfsi_worker_dir *gfsi_worker_written_choose(struct gfsi_worker_written *written);

#endif
