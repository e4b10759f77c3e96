/* The threads that move segments of written files to the origin, and the one that deletes their objects.
 *
 * The spiller's mutex is taken under no other lock but a file's `io`. */
#ifndef GFSI_WORKER_SPILLER_H
#define GFSI_WORKER_SPILLER_H

#include <pthread.h>
#include <stdatomic.h>
#include <sys/queue.h>

#include <gfs/base/pool.h>
#include <gfs/base/ticker.h>

#include "spill/log.h"
#include "store/object.h"
#include "store/written.h"

#define GFSI_SPILLS_MAX        4 /* segments that are on their way at a time, unless some are slow */
#define GFSI_SPILL_JOBS        (3 * GFSI_SPILLS_MAX) /* with the slow ones; a mount has GFSI_SPILLS_MAX */
#define GFSI_SPILL_SEGMENT_MIN (UINT64_C(1) << 20)

struct gfsi_worker_spill_job {
    /* Under the spiller's mutex. */
    struct gfsi_worker_written_file *file; /* with a pin; NULL: the job does not run */
    uint32_t mount_id;
    bool is_urgent;  /* a write has failed for lack of room */
    int64_t slow_ns; /* from when it counts as slow; monotonic */

    /* Under the file's `io`. */
    struct gfsi_worker_spill_job *next; /* of the same file */
    uint64_t size;
    uint32_t segment;
    struct gfsi_worker_spill_object object;
    atomic_bool changed; /* the segment has, so the object is of no use */

    bool origin_failed; /* of the job's thread */
};

struct gfsi_worker_spiller {
    gfsi_worker_use_origin use_origin; /* NULL: nothing is spilled */
    void *origins;
    struct gfs_metric *m_bytes;
    atomic_uint readers;
    /* Each part of a spilled file's upload holds a segment in memory. So beyond one part each, all such uploads share these. */
    unsigned spare_parts;
    _Atomic uint64_t
        ended; /* jobs that have freed room, failed, or ask for another choice; rises under the mutex */

    pthread_mutex_t mutex; /* the next five */
    pthread_cond_t changed;
    struct gfsi_worker_spill_job jobs[GFSI_SPILL_JOBS];
    struct gfs_err err; /* of the last job that has failed */
    int64_t failed_ns;  /* ... when, monotonic. Other files stay paused after the next success */
    uint32_t failing_mount_id; /* ... its mount; 0: a job of that mount has succeeded since */

    struct gfs_pool *pool;
    struct gfs_pool *snapshots;
    struct gfs_ticker *cleaner;
    pthread_mutex_t garbage_mutex; /* taken under any lock */
    STAILQ_HEAD(, gfsi_worker_spill_garbage) garbage;
};

/* ---- spill/scheduler.c ---- */

void gfsi_worker_spiller_init(struct gfsi_worker_spiller *s, struct gfs_metrics *metrics);
/* Waits for all threads. No write may be in progress. */
void gfsi_worker_spiller_stop(struct gfsi_worker_spiller *s);
void gfsi_worker_spiller_fini(struct gfsi_worker_spiller *s);

/* Under no lock, after a change has failed with `full` for lack of room in `dir`. `ended` is the spiller's from before that
 * change, and `since_ns` the time of its first attempt. 0: try again now. GFS_EBUSY: a segment or an upload is about to free room. Else `full`. */
int gfsi_worker_written_spill(struct gfsi_worker_written *written,
                              const struct gfsi_worker_dir *dir, int full, uint64_t ended,
                              int64_t since_ns, int64_t deadline, struct gfs_err *err);
/* Under no lock, after a write of [from, to): makes room ahead of need, and slows the writer down meanwhile. */
void gfsi_worker_written_spill_ahead(struct gfsi_worker_written_file *file, uint64_t from,
                                     uint64_t to, uint64_t ended);

struct gfsi_worker_spill_load {
    unsigned running;
    unsigned quick;  /* of these, the jobs that are not slow ... */
    int64_t slow_ns; /* ... and when the first of them will be */
};

/* Under the spiller's mutex. The jobs of a mount; 0: of all. */
struct gfsi_worker_spill_load gfsi_worker_spill_load_of(const struct gfsi_worker_spiller *s,
                                                        uint32_t mount_id);

/* ---- spill/spill.c ---- */

/* Runs a job. 0: its room is free. 1: another choice may free some. GFS_ENODATA: the file has no segment that can go. */
int gfsi_worker_spill_segment(struct gfsi_worker_spill_job *job, struct gfs_err *err);
/* Calls `use` with the origin that has the log's objects. */
int gfsi_worker_spill_use_origin(const struct gfsi_worker_spiller *s,
                                 struct gfsi_worker_spill_log *log,
                                 int (*use)(void *arg, struct gfs_ufs *ufs, struct gfs_err *err),
                                 void *arg, struct gfs_err *err);
/* Under `io`: bytes [from, to) change. */
void gfsi_worker_written_spoil_jobs(struct gfsi_worker_written_file *file, uint64_t from,
                                    uint64_t to);
/* Under `io`: the file has a log afterwards, which its record names durably. The two numbers are for a new log. */
int gfsi_worker_written_need_log(struct gfsi_worker_written_file *file, int fd,
                                 uint64_t segment_size, uint32_t in_snapshot, struct gfs_err *err);
/* Under `io`. False: the file has changed or is closed, so the job's object is of no use. */
bool gfsi_worker_spill_job_is_wanted(const struct gfsi_worker_spill_job *job);
/* The same, and takes the job off its file's list. */
bool gfsi_worker_spill_job_end(struct gfsi_worker_spill_job *job);

/* ---- spill/victim.c ---- */

/* Of its log. Without one the minimum, which divides the size that a log may get at any moment. */
uint64_t gfsi_worker_written_segment_size(const struct gfsi_worker_written_file *file);
/* So that the segments on their way take at most a quarter of the directory. */
uint64_t gfsi_worker_spill_segment_max(const struct gfsi_worker_dir *dir);
/* Under `io`: bytes [from, to) are about to be written. */
void gfsi_worker_spill_note_write(struct gfsi_worker_written_file *file, uint64_t from,
                                  uint64_t to);
/* Under the spiller's mutex. The open file that can free most room in `dir`, with a pin; or NULL. Failures count from
 * `failed_after_ns` on. `uploads`: some run or are due. */
struct gfsi_worker_written_file *gfsi_worker_spill_choose_file(struct gfsi_worker_written *written,
                                                               const struct gfsi_worker_dir *dir,
                                                               int64_t failed_after_ns,
                                                               bool uploads);
/* Under `io`: sets the job's segment and size. False: none can go. */
bool gfsi_worker_spill_choose_segment(struct gfsi_worker_spill_job *job, int fd);

/* ---- spill/snapshot.c ---- */

/* GFS_ECHANGED unless `version` is the one that the snapshot of `object` was made with. */
int gfsi_worker_snapshot_check(struct gfsi_worker_spill_object object, const char *version,
                               struct gfs_err *err);
/* The object of the first byte, if all of [from, to) are unchanged in the snapshot. Else its number is 0. */
struct gfsi_worker_spill_object gfsi_worker_snapshot_find(struct gfsi_worker_spill_log *log,
                                                          uint64_t from, uint64_t to);

/* ---- spill/read_back.c ---- */

/* One segment in memory. All zero at first; the caller frees `data`. */
struct gfsi_worker_spill_window {
    char *data;
    uint64_t offset;
    bool valid;
};

/* As gfsi_worker_written_read_raw, for an upload: it reads small pieces, and each segment costs the origin one request. */
int gfsi_worker_written_read_window(struct gfsi_worker_written_file *file,
                                    struct gfsi_worker_spill_window *window, uint64_t offset,
                                    char *buffer, size_t len, struct gfs_err *err);
/* Under `io`, before bytes [from, to) change: their segments are on the disk. So is the last one, if the file grows. */
int gfsi_worker_written_unspill(struct gfsi_worker_written_file *file, int fd, uint64_t from,
                                uint64_t to, struct gfs_err *err);
/* At a start: frees the disk's blocks of spilled segments, which a kill may have left. */
void gfsi_worker_written_punch_spilled(struct gfsi_worker_written_file *file, int fd);
/* Under `io`, after the file was cut: releases the objects behind its end. If that fails, the next growth does it. */
int gfsi_worker_written_cut_spilled(struct gfsi_worker_written_file *file, int fd,
                                    struct gfs_err *err);

/* ---- spill/cleanup.c ---- */

/* Takes a log that nothing refers to any more. If it was discarded, its objects are deleted. */
void gfsi_worker_spill_cleanup_add(void *spiller, struct gfsi_worker_spill_log *log);
gfs_tick_fn gfsi_worker_spill_cleanup_tick;
/* Frees the logs that wait: the next start finds them again. */
void gfsi_worker_spill_cleanup_fini(struct gfsi_worker_spiller *s);
/* One attempt, for an object that was released. What fails goes with the rest of the log. */
void gfsi_worker_spill_delete_object(struct gfsi_worker_spiller *s,
                                     struct gfsi_worker_spill_log *log, uint32_t object);

#endif
