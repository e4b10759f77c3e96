/* What the statuses say and what is to be done next, from what was observed: the core of
 * dataset-controller and goosefsruntime-controller. Pure: (status, observation, now) -> (status,
 * effects); the platforms carry the effects out and come back with what they saw.
 *
 * Phases, conditions and reasons are Fluid's: docs/reference/fluid.md.
 *
 *   Dataset:  NotBound --(masters lead, every mount mounted, a worker ready, volume there)--> Bound
 *             Bound --(runtime deleted)--> NotBound
 *
 * A mount that the masters refuse (404, time-out, refused connection, not an index) leaves the
 * Dataset NotBound, with the origin's words in its Ready condition and in an event, and is tried
 * again with growing pauses for ever. */
#ifndef GFS_CONTROLLER_RECONCILE_H
#define GFS_CONTROLLER_RECONCILE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <gfs/base/err.h>
#include <gfs/controller/desired.h>
#include <gfs/controller/object.h>

#ifdef __cplusplus
extern "C" {
#endif

#define GFS_CONDITIONS_MAX 16
#define GFS_EFFECTS_MAX    (GFS_DATASET_MAX_MOUNTS + 32)

#define GFS_MOUNT_RETRY_FIRST_MS 500   /* pause after the first failure; doubles */
#define GFS_MOUNT_RETRY_MAX_MS   30000 /* longest pause */
#define GFS_LOST_GRACE_MS        10000 /* unreadable for so long the Dataset is not Ready */

struct gfs_condition {
    char type[32];
    bool status;
    char reason[48];
    char message[GFS_ERR_TEXT_MAX];
    int64_t last_transition_ms;
};

struct gfs_conditions {
    struct gfs_condition items[GFS_CONDITIONS_MAX];
    size_t n;
};

const struct gfs_condition *gfs_conditions_get(const struct gfs_conditions *conditions,
                                               const char *type);

enum gfs_dataset_phase { GFS_DATASET_NOT_BOUND, GFS_DATASET_BOUND };

/* What is known of one mount of the Dataset at the masters. */
enum gfs_mount_state {
    GFS_MOUNT_UNKNOWN, /* the masters were not asked yet */
    GFS_MOUNT_ABSENT,
    GFS_MOUNT_TRYING, /* an attempt is on its way */
    GFS_MOUNT_FAILED, /* will be tried again at next_try_ms */
    GFS_MOUNT_MOUNTED,
};

struct gfs_mount_status {
    enum gfs_mount_state state;
    uint64_t told; /* hash of what the masters are told about it; another one: tell them again */
    unsigned failures;
    int64_t next_try_ms;
    char error[GFS_ERR_TEXT_MAX];
};

struct gfs_dataset_status {
    enum gfs_dataset_phase phase;
    bool sized; /* ufs_total and files are known; "[Calculating]" before */
    uint64_t ufs_total;
    uint64_t files;
    bool cache_known;
    uint64_t cached;
    uint64_t capacity;
    struct gfs_mount_status mounts[GFS_DATASET_MAX_MOUNTS];
    struct gfs_conditions conditions;
    int64_t lost_ms; /* since when there is no leader, or no worker; 0: there are both */
};

enum gfs_phase { GFS_PHASE_NONE, GFS_PHASE_NOT_READY, GFS_PHASE_PARTIAL, GFS_PHASE_READY };
const char *gfs_phase_name(enum gfs_phase phase); /* "", "NotReady", "PartialReady", "Ready" */
const char *gfs_dataset_phase_name(enum gfs_dataset_phase phase);

struct gfs_role_status {
    enum gfs_phase phase;
    size_t desired;
    size_t current; /* pods that exist */
    size_t ready;
};

struct gfs_runtime_status {
    struct gfs_role_status roles[GFS_ROLES];
    struct gfs_conditions conditions;
    int64_t setup_started_ms;
    int64_t setup_ms; /* how long it took until Bound; 0: not there yet */
};

#define GFS_WAITS_MAX 320 /* of gfs_observation.waits */

/* Annotation of a Dataset. When its value changes, the masters compare all names and sizes with the
 * origins, once. The condition MetadataLoaded has the outcome and what was asked for, so that a
 * controller that starts knows what is done. */
#define GFS_ANNOTATION_LOAD "goosefs.data.fluid.io/load-metadata"
#define GFS_REQUEST_MAX     96 /* a value of that annotation; a longer one is shortened */

/* Condition of a Dataset that can be written: whether its origins have what was written. A Dataset that is
 * deleted stays until the reason says that they do; the annotation, with any value, gives up what they lack. */
#define GFS_CONDITION_SAVED  "OriginUpToDate"
#define GFS_REASON_ALL_SAVED "AllSaved"
/* Condition that keeps the last conflict at an origin, so that each is told once. */
#define GFS_CONDITION_CONFLICT "OriginConflict"
/* True while workers hold written files that the masters' journal has lost. */
#define GFS_CONDITION_ORPHANS "OrphanedFiles"
#define GFS_ANNOTATION_FORGET "goosefs.data.fluid.io/discard-unsaved"

/* What origins do not have yet of what clients have changed. */
#define GFS_UNSAVED_MAX       100000 /* changes that masters count */
#define GFS_UNSAVED_NO_LEADER "no leader master says what is not at the origin yet"
struct gfs_unsaved {
    bool known;
    bool gone;          /* the masters are, for good. If `known`, the rest is what they said last */
    uint64_t changes;   /* of files and names */
    uint64_t bytes;     /* that only workers have */
    uint64_t alone;     /* files that one worker has alone */
    uint64_t lost;      /* files that no live worker has whole */
    char error[256];    /* why it is so, if something failed */
    char conflict[512]; /* the last change that met one of somebody else at the origin; "": none */
    /* Files that no origin gets by itself: they stay with the workers until somebody asks (MUST_CACHE). And
     * those that somebody writes. One path of each; "": it is too long. */
    uint64_t kept, open;
    char kept_path[200], open_path[200];
    char open_by[200]; /* who writes the latter */
    /* Of the changes: written files on workers that the masters' journal has lost. One path; "": none is known. */
    uint64_t orphans;
    char orphan_path[200];
    bool answered;            /* a leader has, whether or not it knows the number */
    uint32_t checked_workers; /* that the leader has searched for orphans */
    bool checking;            /* it has not finished with a live one */
    size_t live_checked;      /* of `checked_workers`, those that have not left */
};

/* Adds to a text which files wait for somebody, and for what: "; 2 files, such as /x, are to stay ...". */
void gfs_unsaved_add_waiting(const struct gfs_unsaved *unsaved, char text[GFS_ERR_TEXT_MAX]);

/* The outcome of an effect COMPARE. */
struct gfs_comparison {
    char request[GFS_REQUEST_MAX]; /* "": none has ended */
    int code;                      /* 0, or why it failed */
    uint64_t files, directories;
    char error[256];
};

/* Condition of both objects, from the first time that their pods have to be replaced together. False until the new masters answer. */
#define GFS_CONDITION_UPGRADED "Upgraded"

struct gfs_upgrade {
    const char *reason; /* static; NULL: no pod has to be replaced in that way */
    bool needs_user;
    char message[GFS_ERR_TEXT_MAX];
};

/* What a platform saw. */
struct gfs_observation {
    int64_t now_ms;
    size_t current[GFS_ROLES];
    size_t ready[GFS_ROLES];
    size_t missing_clients; /* nodes that should have a client pod and have none */
    bool has_leader;        /* a leader master answers */
    bool volume_ready;      /* PV and PVC exist */
    bool mounts_listed;
    bool has_writable_mount; /* also one that the Dataset does not have */
    bool sized;
    uint64_t ufs_total, files;
    bool cache_known;
    uint64_t cached, capacity;
    /* An origin that workers can't read from; since 0: there is none. */
    struct {
        int64_t since_ms;
        char path[256]; /* of the mount */
        char error[256];
    } failing;
    /* For each role, why a pod does not start or cannot be created; "": not known. */
    char waits[GFS_ROLES][GFS_WAITS_MAX];
    struct gfs_comparison compared; /* the last one */
    struct gfs_unsaved unsaved;     /* of a data set that can be written */
    char away
        [GFS_WAITS_MAX]; /* which node without a worker has files that nobody else has; "": none */
    bool away_unknown;   /* this round could not tell */
    char crowd[GFS_WAITS_MAX]; /* which pods wait for those of another node; "": none */
    char drain[GFS_WAITS_MAX]; /* why the drain of a worker's node waits; "": none does */
    struct gfs_upgrade upgrade;
};

enum gfs_effect_kind {
    GFS_EFFECT_EVENT,
    GFS_EFFECT_MOUNT,         /* mount dataset->mounts[index] at the leader */
    GFS_EFFECT_CREATE_VOLUME, /* PV and PVC */
    GFS_EFFECT_LOAD_METADATA, /* walk the origin once, for ufsTotal and fileNum */
    GFS_EFFECT_COMPARE, /* ... and compare what is known, for the request in `message`. Comes again
                               * each round until its outcome is observed */
    GFS_EFFECT_WAKE,    /* reconcile again at at_ms */
};

struct gfs_effect {
    enum gfs_effect_kind kind;
    size_t index;
    int64_t at_ms;
    bool warning;               /* event */
    enum gfs_object_kind about; /* event */
    const char *reason;         /* event; static */
    char message[GFS_ERR_TEXT_MAX];
};

struct gfs_effects {
    struct gfs_effect items[GFS_EFFECTS_MAX];
    size_t n;
};

/* One round. `plan` is the desired state of both objects. Statuses start zeroed. */
void gfs_reconcile(const struct gfs_object *dataset, const struct gfs_plan *plan,
                   const struct gfs_observation *seen, struct gfs_dataset_status *dataset_status,
                   struct gfs_runtime_status *runtime_status, struct gfs_effects *effects);

/* The outcome of an effect MOUNT: code 0, or negative with the origin's words. */
void gfs_reconcile_mounted(struct gfs_dataset_status *status, size_t index, int code,
                           const char *text, int64_t now_ms);

/* The objects of the runtime can't be written; `text` tells the user what to do. Whether that is news. The
 * next gfs_reconcile() takes it back. Without a Dataset its status is NULL. */
bool gfs_reconcile_refused(struct gfs_dataset_status *dataset_status,
                           struct gfs_runtime_status *runtime_status, const char *text,
                           int64_t now_ms);

/* Sets GFS_CONDITION_SAVED of a Dataset that is to be deleted, or whose runtime is. Whether the deletion waits, and why
 * is news. */
bool gfs_reconcile_leaving(struct gfs_dataset_status *status, const struct gfs_unsaved *unsaved,
                           int64_t now_ms);

/* The runtime was deleted: the Dataset is as one without a runtime. */
void gfs_reconcile_unbind(struct gfs_dataset_status *status, int64_t now_ms);

/* ---- texts of statuses ---- */

/* A text of masters or workers as users know origins: they wrote "pvc://", where masters have a directory. */
void gfs_status_origins(const char *text, char *out, size_t size);
/* The same for the backup that masters begin with: spec.dataRestoreLocation, where they have GFS_BACKUP_DIR. */
void gfs_status_backup(const struct gfs_plan *plan, const char *text, char out[GFS_ERR_TEXT_MAX]);

/* "511.00MiB": two decimals and B, KiB, MiB, GiB, TiB. buf >= 32 bytes. */
const char *gfs_status_size(uint64_t bytes, char *buf, size_t size);
/* "97.7%"; "0.0%" of nothing. buf >= 16 bytes. */
const char *gfs_status_percent(uint64_t part, uint64_t whole, char *buf, size_t size);

#ifdef __cplusplus
}
#endif
#endif
