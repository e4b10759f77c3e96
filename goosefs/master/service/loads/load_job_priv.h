/* Inside of loads: the jobs of this leader. Only the load_*.c files include it. */
#ifndef GFSI_LOAD_JOB_PRIV_H
#define GFSI_LOAD_JOB_PRIV_H

#include <sys/queue.h>

#include <gfs/client/placement.h>

#include "registry/load_parts_priv.h"
#include "registry/load_priv.h"
#include "registry/registry_priv.h"
#include "service/loads/load_priv.h"

#define GFSI_LOADS_MAX        256 /* that the journal knows */
#define GFSI_LOAD_TARGETS_MAX 64
#define GFSI_LOAD_PATHS_MAX   16000 /* bytes of all targets of a load */
#define GFSI_LOAD_ID_MAX      128
#define GFSI_LOAD_PART                                                                             \
    (UINT64_C(64) << 20) /* bytes: progress is seen, and no part is in two extents */
#define GFSI_LOAD_KEPT_MS (INT64_C(24) * 3600 * 1000)

/* A file of which workers have parts. */
struct gfsi_load_file {
    LIST_ENTRY(gfsi_load_file) in_job;
    struct gfsi_load_job *job;
    uint64_t inode_id;
    uint64_t version_id;
    size_t parts;
    bool whole;   /* no more parts are to come */
    bool last;    /* the file wants no further copy */
    bool counted; /* its bytes are: it has been found by its first name */
    bool fetched;
    int rc;
    char why[GFSI_LOAD_WHY_MAX];
};

struct gfsi_load_job {
    LIST_ENTRY(gfsi_load_job) in_list;
    struct gfsi_master_loads *loads;
    Goosefs__V1__LoadInfo *info; /* as the journal has it */
    uint32_t number;
    atomic_bool dropped; /* it goes when no question to an origin is on its way any more */

    /* Under the mutex. */
    struct gfsi_load rules;
    LIST_HEAD(, gfsi_load_file) files;
    unsigned questions; /* to origins */
    bool tree_listed;   /* the target that is being listed */
    int rc;             /* of a question */
    struct gfs_err err;
    size_t workers; /* that had parts of it a moment ago */

    /* The thread's own. */
    bool found; /* in the journal, by the scan that runs */
    uint64_t refreshed;
    uint64_t horizon; /* the next inode id when the first round ended. Later files are left out */
    uint64_t roots[GFSI_LOAD_TARGETS_MAX]; /* inodes */
    uint64_t bytes[GFSI_LOAD_TARGETS_MAX]; /* as they were counted, with all copies */
    bool left_out[GFSI_LOAD_TARGETS_MAX];
    bool lenient;         /* it goes on without targets that are too large or can't be listed ... */
    struct gfs_err lacks; /* ... and fails with this in the end */
    size_t target;        /* where the walk is */
    char after[GFSI_PATH_MAX];
    size_t asked; /* names whose questions were answered, as far as they are; 0: none */
    struct gfsi_load_file *file; /* whose parts are being given out ... */
    uint64_t offset;             /* ... from here on ... */
    size_t given;                /* ... of which part so many workers have theirs */
    uint64_t everywhere;         /* bytes that each worker is to have, as they were counted */
};

struct gfsi_master_loads {
    struct gfs_master *m;
    struct gfs_ticker *ticker;
    atomic_bool running; /* there are jobs */
    _Atomic uint64_t spared_from;

    pthread_mutex_t records; /* who changes a record holds it. Comes before `mutex` */
    uint64_t
        pinned_with; /* the workers with which this leader began the load of pins; under `records` */
    uint64_t pinned_by_hand; /* the last run that a new pin began; the same */
    pthread_mutex_t mutex;
    bool scan; /* the journal may have other records */
    LIST_HEAD(, gfsi_load_job) jobs;
    struct gfsi_load_parts *parts; /* NULL: this master does not lead */
    size_t n_jobs;
    struct gfsi_load_cluster cluster; /* only the thread changes it, and what follows */

    uint64_t term;
    int64_t since_ms;  /* it leads */
    int64_t looked_ms; /* at the workers */
    int64_t scanned_ms;
    int64_t pinned_ms; /* the last look at the pins */
    uint32_t numbers;
    struct gfsi_load_worker workers[GFSI_WORKERS_MAX];
    uint64_t ids[GFSI_WORKERS_MAX];
    uint32_t order[GFSI_WORKERS_MAX]; /* gfsi_load_place */
};

/* ---- load_record.c -------------------------------------------------------------------------- */

/* The record of a load, which is freed with goosefs__v1__load_info__free_unpacked. NOENT. */
int gfsi_load_record_get(struct gfsi_master_view *view, const char *id,
                         Goosefs__V1__LoadInfo **out);
/* The one behind `id`, which begins as "". 1, 0 at the end, or an error. */
int gfsi_load_record_next(struct gfsi_master_view *view, char id[GFSI_LOAD_ID_MAX + 1],
                          Goosefs__V1__LoadInfo **out);
/* Replaces it; `forget`: removes it. `operation_id` may be NULL. Blocks; no view may be open. */
int gfsi_load_record_put(struct gfs_master *m, const Goosefs__V1__LoadInfo *info, bool forget,
                         const ProtobufCBinaryData *operation_id, struct gfs_err *err);

/* load_service.c */
bool gfsi_load_has_same_targets(const Goosefs__V1__LoadInfo *a, const Goosefs__V1__LoadInfo *b);

/* The live workers, by id, without those that are decommissioned: readers leave these out, too. load_thread.c */
size_t gfsi_load_find_workers(struct gfs_master *m, struct gfsi_master_view *view,
                              struct gfsi_load_worker workers[GFSI_WORKERS_MAX]);

/* The journal may have other records, or workers have told something. Under the mutex. load_thread.c */
void gfsi_load_wake(struct gfsi_master_loads *loads, bool scan);

/* ---- load_job.c ----------------------------------------------------------------------------- */

/* Begins a load that the journal has, and takes `info` over. On the thread, under `records`. */
void gfsi_load_job_add(struct gfsi_master_loads *loads, Goosefs__V1__LoadInfo *info);
/* Ends it, with all parts of its files. Under the mutex. */
void gfsi_load_job_drop(struct gfsi_load_job *job);
/* Frees the dropped ones. An answer of an origin may still come for some. On the thread. */
void gfsi_load_jobs_sweep(struct gfsi_master_loads *loads);

/* The job of a load, if it runs here. Under the mutex. */
struct gfsi_load_job *gfsi_load_job_find(struct gfsi_master_loads *loads, const char *id);
/* How far it is. Strings are the job's, or in the arena. Under the mutex. */
int gfsi_load_job_describe(const struct gfsi_load_job *job, struct gfsi_master_view *view,
                           struct gfs_arena *arena, Goosefs__V1__LoadInfo *out);
/* A part has ended. Frees it. Under the mutex. */
void gfsi_load_part_end(struct gfsi_load_part *part, uint64_t fetched, int rc, const char *why);

/* A file ends when its last part has. Under the mutex. */
void gfsi_load_file_check(struct gfsi_load_file *file);

/* ---- load_place.c: under the mutex, or on the thread ---------------------------------------- */

/* As many as the user has asked for, at least 1. */
unsigned gfsi_load_copies_wanted(const Goosefs__V1__LoadTarget *target);
/* Of the present target: at most one on each worker, at least 1. */
unsigned gfsi_load_copies(const struct gfsi_load_job *job);
/* Those of them that this pass makes. */
unsigned gfsi_load_copies_of_pass(const struct gfsi_load_job *job);
/* The workers for a part in this pass, as indexes of loads->workers, valid until the next call. Returns how many; 0: `why`
 * says what is wrong. On the thread. */
size_t gfsi_load_place(const struct gfsi_load_job *job, uint64_t inode_id, uint64_t offset,
                       const uint32_t **out, char why[GFSI_LOAD_WHY_MAX]);
/* Fails the load if a worker's cache is too small for what all workers are to have. */
bool gfsi_load_fits_everywhere(struct gfsi_load_job *job);

/* ---- load_pinned.c -------------------------------------------------------------------------- */

/* Begins, replaces or ends the load of pins, if it is time. On the thread. */
void gfsi_load_pinned_turn(struct gfsi_master_loads *loads);
int gfsi_load_run_pin(struct gfsi_master_request *r, struct gfs_err *err);

/* ---- load_list.c, load_walk.c: on the thread -------------------------------------------------- */

#define GFSI_LOAD_CALLER UINT64_C(0x6c6f6164) /* loads take turns at the origins, as a host does */

/* Go on with what gfsi_load_next has said. False: it has to wait for something. */
bool gfsi_load_list(struct gfsi_load_job *job);
bool gfsi_load_walk(struct gfsi_load_job *job, bool counts);

/* Has a directory listed, a file asked for, or all below a directory listed. The thread is woken when the answer is there.
 * `optional`: a failure shows later. */
int gfsi_load_ask(struct gfsi_load_job *job, uint64_t inode, bool tree, bool optional);

/* What functions for requests work with, without one; and its end, also after an error. */
int gfsi_load_look(struct gfsi_load_job *job, struct gfsi_master_request *r, struct gfs_err *err);
void gfsi_load_look_end(struct gfsi_load_job *job, struct gfsi_master_request *r);

#endif
