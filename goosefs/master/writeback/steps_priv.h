/* The steps that this leader knows, by inode; and the inside of struct gfsi_master_follow. */
#ifndef GFSI_STEPS_PRIV_H
#define GFSI_STEPS_PRIV_H

#include <gfs/base/auto.h>
#include <gfs/base/cond.h>
#include <gfs/base/hash.h>

#include "replication/replicator_priv.h"
#include "writeback/follow_priv.h"
#include "writeback/rest_clock_priv.h"
#include "writeback/uploaded_priv.h"
#include "writers/abandoned_files_priv.h"
#include "writers/silent_writers_priv.h"

#include "goosefs_journal.pb-c.h"

#define GFSI_POOL_SHARE(mount_id) (UINT64_MAX - (mount_id)) /* readers have their own */

#define GFSI_PAUSE_MAX_MS 300000  /* of a step that has failed */
#define GFSI_PAUSES_MAX   1048573 /* a prime: the ids of delegations are a power of two apart */

TAILQ_HEAD(gfsi_master_step_list, gfsi_master_step);
struct gfsi_master_late; /* late.c */

/* A step that failed and is not kept as a whole (pauses.c). */
struct gfsi_master_pause {
    uint64_t inode_id;
    uint64_t mark;
    int64_t next_ms;
    uint32_t mount_id;
    int16_t rc;
    uint16_t failures;
};

#define GFSI_DIRTY_MAX 65536

/* An inode or a name that has unsaved changes (rest.c). */
struct gfsi_master_dirty {
    uint64_t key; /* 0: the row is free */
    int64_t since_ms;
    int64_t changed_ms;
    int64_t held_ms;        /* when a writer began to wait for the upload; 0: never */
    uint64_t first_version; /* that is still open, and no other one was closed before; else 0 */
    bool open;
    /* Not 0: a write in place has ended an overdue upload, and a copy is due at this age. */
    int32_t copy_ms;
};

#define GFSI_METADATA_MOUNTS 16 /* have pauses of their own; further ones share those */
#define GFSI_METADATA_PAUSES ((size_t)GFSI_METADATA_MOUNTS * 1024)

/* metadata.c */
struct gfsi_master_metadata_steps {
    struct gfsi_master_metadata at; /* where the thread's next look at the list goes on */
    uint64_t wanted;                /* changes up to this entry are due */
    uint64_t inherited;         /* ... and up to this one, a former leader may have tried them */
    char why[GFS_ERR_TEXT_MAX]; /* the last failure ... */
    struct gfsi_master_metadata failed; /* ... and the change that it is about, if any */
    struct gfsi_master_metadata_pause {
        int64_t next_ms;
        int64_t ms;
        /* Changes that began up to this index may have had a failed attempt. Another name's success does not clear it. */
        uint64_t failed_index;
    } pauses[GFSI_METADATA_PAUSES]; /* by mount and name; some names share one */
};

/* waits.c: changes that their origin can't take. */
struct gfsi_master_too_long {
    size_t n;
    char name[300];      /* of the first */
    const char *refusal; /* of that name; NULL: it is too long */
};

/* look.c: what a pass through a mount's list has found. */
struct gfsi_master_pass {
    size_t length;
    struct gfsi_master_too_long too_long;
};

/* look.c: the thread's places in the lists, for one mount. */
struct gfsi_master_cursors {
    struct gfs_map_node link;
    struct gfsi_master_todo new_at; /* the last new change that was looked at */
    struct gfsi_master_todo all_at; /* ... and the last one of this pass through the whole list */
    int64_t look_ms;                /* not before the pass goes on */
    bool goes_on;                   /* in the next turn */
    bool progressed; /* since the pass began, a step has succeeded or a client has waited */
    int64_t idle_ms; /* else the next pass waits until then */
    struct gfsi_master_pass pass; /* this one so far */
    struct gfsi_master_pass last;
    bool metadata_waits; /* the mount's metadata had no room, and goes on behind: */
    struct gfsi_master_metadata metadata_at;
};

/* old_links.c */
struct gfsi_master_old_links {
    uint64_t term;
    struct gfsi_master_metadata at; /* where the search goes on */
    bool done;
};

/* By mount; an outage that is displaced begins again with its next failure. */
#define GFSI_OUTAGES_MAX 256

struct gfsi_master_outage {
    uint32_t mount_id; /* 0: none */
    int64_t since_ms;
    int64_t failed_ms; /* the last step ... */
    int rc;
    char why[256];    /* ... for this reason */
    int64_t queue_ms; /* of the last retry that was put off */
};

#define GFSI_CUT_OFF_MAX 4096 /* by worker and mount, and displaced in the same way */

/* A worker whose last upload to a mount's origin has failed (uploader.c). */
struct gfsi_master_cut_off {
    uint64_t key; /* 0: none */
    int64_t tried_ms;
};

#define GFSI_FAILING_NAMES 256

/* A name whose last upload has failed (failing.c). */
struct gfsi_master_failing_name {
    uint64_t key; /* 0: none */
    uint64_t parent_id;
    int64_t since_ms;
    int64_t last_ms;
    char name[GFSI_NAME_MAX + 1];
    char why[GFS_ERR_TEXT_MAX];
    char cause[GFSI_CAUSE_MAX];
};

#define GFSI_URGENT_MAX                                                                            \
    4093 /* by inode; one that is displaced comes back with its caller's next poll */

/* order.c */
struct gfsi_master_ordering {
    struct gfsi_master_urgent {
        uint64_t inode_id;
        int64_t until_ms;
    } urgent[GFSI_URGENT_MAX];
    bool has_chain;   /* the last turn has found a synced file that waits for another one */
    int64_t chain_ms; /* when a step last ended beside such a file */
};

#define GFSI_DEBTS_MAX 4096

/* What the repeated uploads of a file have cost (upload_budget.c). */
struct gfsi_master_debt {
    uint64_t inode_id;
    int64_t paid_ms;  /* when they are paid for */
    int64_t due_ms;   /* when the next one may begin ... */
    uint64_t waivers; /* ... unless `all_waived` has changed since */
};

#define GFSI_LATE_DELETES 4096

/* Until when unanswered deletes may arrive (late_deletes.c). */
struct gfsi_master_late_deletes {
    int64_t last_ms;
    int64_t at_ms[GFSI_LATE_DELETES];    /* by their paths */
    int64_t below_ms[GFSI_LATE_DELETES]; /* by the directories above */
};

struct gfsi_master_follow {
    struct gfs_master *m;
    pthread_t thread;
    pthread_mutex_t mutex; /* guards what follows */
    pthread_cond_t changed;
    bool stopping;
    bool awake;   /* there may be something to do */
    bool hurries; /* nothing that has been changed so far rests any longer */
    bool holds;   /* a writer waits for the begin of an upload */
    struct gfs_hash_secret secret;
    struct gfs_map steps;
    struct gfsi_master_step_list active;
    struct gfsi_master_step_list paused; /* the one that failed first in front */
    size_t n_active;
    size_t n_paused;
    struct gfsi_master_pause *pauses;    /* by inode; NULL until `paused` was full */
    int64_t pauses_end_ms;               /* none of them ends later */
    char too_long[GFS_ERR_TEXT_MAX];     /* changes that their origin can't take */
    TAILQ_HEAD(, gfsi_master_late) late; /* the one that was noted first in front */
    struct gfs_map late_by_inode;
    struct gfsi_master_late_deletes late_deletes;
    uint64_t noted;  /* late uploads, ever */
    uint64_t beside; /* steps that the journal knows nothing of, so far */
    struct gfsi_master_metadata_steps metadata;
    struct gfsi_master_ordering ordering;
    struct gfsi_master_debt debts[GFSI_DEBTS_MAX];
    _Atomic uint64_t all_waived;     /* how often; no mutex */
    char conflict[GFS_ERR_TEXT_MAX]; /* the last one */
    struct gfsi_master_outage outages[GFSI_OUTAGES_MAX];
    struct gfsi_master_cut_off cut_off[GFSI_CUT_OFF_MAX];
    struct gfsi_master_failing_name failing[GFSI_FAILING_NAMES];
    uint64_t term;      /* 0: this master does not lead */
    int64_t sure_ms;    /* when it was last sure of that, and had applied all that was committed */
    int64_t begins_ms;  /* in this term, nothing begins before */
    int64_t barrier_ms; /* when the last barrier of a step began that passed */
    _Atomic int64_t changed_ms; /* when a client last changed something; no mutex */
    struct gfsi_master_dirty dirty[GFSI_DIRTY_MAX];
    struct gfsi_master_uploaded uploaded[GFSI_UPLOADED_MAX];

    /* The thread's own. */
    uint64_t rested; /* changes up to this entry are old enough */
    struct gfsi_master_rest_clock resting;
    uint64_t noted_to;      /* `dirty` has the changes up to this entry */
    struct gfs_map cursors; /* by mount */
    uint64_t new_from;      /* changes from this entry on are new in this term */
    uint32_t next_mount;    /* the passes of a turn share a budget; the next turn's begin here */
    size_t listed;          /* pieces of work in the last passes of all mounts */
    size_t looked;          /* pieces of work in this look */
    size_t crowded;         /* ... that wait for their turn */
    uint64_t full_share;    /* ... one that has all of its steps, if the next is set */
    bool share_is_full;
    bool progressed;  /* since the last look, a step has succeeded or a client has waited */
    int64_t pulse_ns; /* when the last one was sent */
    bool refused;     /* the journal had no room for this turn's steps */
    struct gfsi_master_silent silent;
    struct gfsi_master_abandoned abandoned;
    struct gfsi_master_old_links old_links;
};

/* All under the mutex. */
struct gfsi_master_step *gfsi_master_steps_find(struct gfsi_master_follow *f, uint64_t inode_id);
/* Takes the step over, as an active one. */
void gfsi_master_steps_add(struct gfsi_master_follow *f, struct gfsi_master_step *step);
/* An active step becomes a paused one; of the oldest of too many, only the pause is kept. */
void gfsi_master_steps_pause(struct gfsi_master_follow *f, struct gfsi_master_step *step);
/* One that has ended with an error: it pauses, or is forgotten if it is not to be done any more. Logged once, and
 * counted. */
void gfsi_master_steps_fail(struct gfsi_master_follow *f, struct gfsi_master_step *step);
void gfsi_master_steps_remove(struct gfsi_master_follow *f, struct gfsi_master_step *step);
/* Whether a step is on the pool or at a worker. */
bool gfsi_master_steps_run(const struct gfsi_master_follow *f);
/* The step's result is there. Wakes the thread, unless that is waiting for other steps to end, too. */
void gfsi_master_steps_end(struct gfsi_master_follow *f, struct gfsi_master_step *step);
/* Whether an active step has a path that is the same as, above or below one of this work's. */
bool gfsi_master_steps_conflict(const struct gfsi_master_follow *f, uint32_t mount_id,
                                const struct gfsi_master_work *work);

/* A step at `from` and `to` (may be "") that the journal knows nothing of, as an active one, so that no other one changes the name meanwhile.
 * NULL: one does, or memory is out. */
struct gfsi_master_step *gfsi_master_steps_beside(struct gfsi_master_follow *f, uint32_t mount_id,
                                                  const char *from, const char *to);
/* Without the mutex: has the pool run it. False: not now, and the step is gone. */
bool gfsi_master_steps_submit(struct gfsi_master_step *step);

/* Without the mutex: has the pool run a step of the journal. If the pool is full, the step ends and is chosen again. */
void gfsi_master_steps_run_alone(struct gfsi_master_step *step);
/* Without the mutex. */
void gfsi_master_steps_move(struct gfsi_master_step *step, enum gfsi_master_step_state next);

/* deletes.c: whether a step that has begun can run in a list; has the pool run such steps. Without the mutex. */
bool gfsi_master_deletes_take(const struct gfsi_master_step *step);
void gfsi_master_deletes_run(struct gfs_master *m, struct gfsi_master_step **steps, size_t n);

/* ---- rest.c; under the mutex ----------------------------------------------------------------- */

/* Hashes of the file's id, and of its name. */
void gfsi_master_rest_keys(const struct gfsi_master_follow *f,
                           const struct gfsi_master_inode *inode, uint64_t keys[GFSI_DIRTY_KEYS]);
/* How long a change may be unsaved before it is overdue. */
int64_t gfsi_master_rest_overdue_ms(const struct gfsi_master_follow *f);
/* A file has changed. Returns whether it is overdue. */
bool gfsi_master_rest_note(struct gfsi_master_follow *f, const struct gfsi_master_inode *inode);
/* The step takes the file's unsaved changes over; and gives them back, when it ends without saving them. */
void gfsi_master_rest_begun(struct gfsi_master_follow *f, struct gfsi_master_step *step,
                            const struct gfsi_master_inode *inode);
void gfsi_master_rest_given_up(struct gfsi_master_follow *f, const struct gfsi_master_step *step);
/* Whether an outdated upload goes on: it is overdue, and its name still is that of a file. */
bool gfsi_master_rest_finishes(struct gfsi_master_follow *f, struct gfsi_master_view *view,
                               struct gfsi_master_step *step);

/* ---- rest.c; on the thread ------------------------------------------------------------------- */

/* Raises `rested`. */
void gfsi_master_let_rest(struct gfsi_master_follow *f);
/* Under the mutex. Waits a moment for steps that run, where changes may rest: those that end meanwhile are recorded
 * together. */
void gfsi_master_gather_steps(struct gfsi_master_follow *f);
/* For the journal. Strings stay the step's. No mutex. */
void gfsi_master_steps_describe(const struct gfsi_master_step *step, bool done,
                                Goosefs__V1__OriginStepsEntry__Step *out);

/* ---- order.c; without the mutex --------------------------------------------------------------- */

/* On the thread: whether work has to wait for an earlier change. `is_overdue`: as gfsi_master_rest_note says. */
bool gfsi_master_order_holds_up(struct gfsi_master_follow *f, struct gfsi_master_view *view,
                                const struct gfsi_master_work *work, bool is_overdue);
/* For the next second, the change waits for no earlier one. */
void gfsi_master_order_exempt(struct gfsi_master_follow *f, uint64_t inode_id);
bool gfsi_master_order_is_exempt(struct gfsi_master_follow *f, uint64_t inode_id);

/* ---- upload_budget.c -------------------------------------------------------------------------- */

/* Under the mutex: the step has succeeded. */
void gfsi_master_budget_charge(struct gfsi_master_follow *f, const struct gfsi_master_step *step);
/* Under the mutex: for how long an edit of the file is not uploaded. */
int64_t gfsi_master_budget_wait_ms(struct gfsi_master_follow *f, uint64_t inode_id);
/* Without the mutex: whether the work is such an upload. */
bool gfsi_master_budget_defers(struct gfsi_master_follow *f, const struct gfsi_master_work *work);

/* ---- pauses.c; under the mutex ---------------------------------------------------------------- */

void gfsi_master_pauses_keep(struct gfsi_master_follow *f, const struct gfsi_master_step *step);
/* NULL: there is none. With more than GFSI_PAUSES_MAX of them, some are forgotten, and tried again at once. */
struct gfsi_master_pause *gfsi_master_pauses_find(const struct gfsi_master_follow *f,
                                                  uint64_t inode_id);
/* Pauses of both kinds end by `end_ms`: those that an outage of the mount has caused, or with mount 0 all. */
void gfsi_master_pauses_cut(struct gfsi_master_follow *f, uint32_t mount_id, int64_t end_ms);
void gfsi_master_pauses_forget(struct gfsi_master_follow *f);

/* ---- outage.c; under the mutex ---------------------------------------------------------------- */

/* The step has ended. */
void gfsi_master_outage_note(struct gfsi_master_follow *f, const struct gfsi_master_step *step);
bool gfsi_master_outage_lasts(const struct gfsi_master_follow *f, uint32_t mount_id);
/* NULL unless steps of the mount have failed for some time, and still do. Under the mutex. */
const struct gfsi_master_outage *gfsi_master_outage_long(const struct gfsi_master_follow *f,
                                                         uint32_t mount_id);
/* Whether an error is about the origin as a whole. */
bool gfsi_master_is_outage(int rc);
/* The least pause of a step that has failed; 0 except in a long outage. */
int64_t gfsi_master_outage_pause_ms(struct gfsi_master_follow *f,
                                    const struct gfsi_master_step *step);

/* ---- failing.c; under the mutex --------------------------------------------------------------- */

/* The step has failed; it has succeeded. */
void gfsi_master_failing_note(struct gfsi_master_follow *f, const struct gfsi_master_step *step);
void gfsi_master_failing_end(struct gfsi_master_follow *f, const struct gfsi_master_step *step);

/* ---- uploader.c; under the mutex -------------------------------------------------------------- */

/* Sets step->worker, which comes as that of the failed attempt before, or 0. False: no live worker has the file. */
bool gfsi_master_uploader_choose(struct gfsi_master_follow *f, struct gfsi_master_step *step);
/* Whether the upload should be taken from its worker. */
bool gfsi_master_uploader_is_gone(const struct gfsi_master_follow *f,
                                  const struct gfsi_master_step *step);
/* The worker has reported the end of the step's upload. */
void gfsi_master_uploader_note(struct gfsi_master_follow *f, const struct gfsi_master_step *step);

/* ---- waits.c ---------------------------------------------------------------------------------- */

/* Whether the origin can have the path that a piece of work leads to. */
bool gfsi_master_work_fits(struct gfs_master *m, const struct gfsi_master_mount *mount,
                           const struct gfsi_master_work *work);
/* On the thread: one that does not fit, or whose name has a `refusal`; the end of a pass through the list. */
void gfsi_master_too_long_add(struct gfsi_master_too_long *to,
                              const struct gfsi_master_mount *mount,
                              const struct gfsi_master_work *work, const char *refusal);
void gfsi_master_too_long_tell(struct gfsi_master_follow *f,
                               const struct gfsi_master_too_long *all);

/* For the replicator, which asks on the thread. */
struct gfsi_master_upload_state gfsi_master_upload_state_of(struct gfsi_master_follow *f);

/* ---- shares.c -------------------------------------------------------------------------------- */

#define GFSI_LARGE_FILE (UINT64_C(64) << 20) /* bytes; the upload of a longer one takes long */

/* Whether the work, which may be NULL, uploads such a file. */
bool gfsi_master_is_large(const struct gfsi_master_work *work);
/* Under the mutex: how many more steps the mount may begin. */
size_t gfsi_master_room_of(const struct gfsi_master_follow *f, uint32_t mount_id);
/* Under the mutex: whether the mount and the work's share of it may begin one more step. Deletes and steps without work (NULL)
 * are one share. */
bool gfsi_master_has_turn(const struct gfsi_master_follow *f, uint32_t mount_id,
                          const struct gfsi_master_work *work);

/* ---- look.c; on the thread ------------------------------------------------------------------- */

/* Chooses steps. False: there are no more before something changes, or some time has passed. */
bool gfsi_master_choose(struct gfsi_master_follow *f);
/* In a new term. */
void gfsi_master_look_begin(struct gfsi_master_follow *f);
/* NULL: the mount is gone, or was not looked at yet. */
struct gfsi_master_cursors *gfsi_master_cursors_find(struct gfsi_master_follow *f,
                                                     uint32_t mount_id);
/* Those of mounts that are not in the view; NULL: all. */
void gfsi_master_cursors_forget(struct gfsi_master_follow *f, struct gfsi_master_view *view);

/* uploads.c: the names of uploads in parts that have begun. Blocks. */
void gfsi_master_uploads_record(struct gfsi_master_follow *f);

#endif
