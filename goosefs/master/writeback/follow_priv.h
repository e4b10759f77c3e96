/* The leader lets origins follow what clients have changed.
 *
 * The namespace has the list of what is left to do (namespace/ns_work.c), and says when each step began and was
 * done. So a new leader goes on from the journal alone, and what is kept here may be lost:
 *
 *                  begun                            done
 *   (in the list) -------> at the origin, by  --------------> (not in the list)
 *        ^                 this master or a worker
 *        |                      |
 *        |  pause is over       | failed
 *        +---------- pauses <---+
 *
 * One thread chooses and records; threads of the pool for origins and workers do the rest. */
#ifndef GFSI_FOLLOW_PRIV_H
#define GFSI_FOLLOW_PRIV_H

#include <inttypes.h>
#include <stdio.h>
#include <sys/queue.h>

#include <gfs/base/arena.h>
#include <gfs/base/map.h>
#include <gfs/ufs/ufs.h>
#include <gfs/ufs/write.h>

#include "master_priv.h"
#include "namespace/metadata_priv.h"

#include "goosefs_master.pb-c.h"

#define GFSI_STEPS_ACTIVE_MAX 512 /* begun and not done yet */
#define GFSI_CAUSE_MAX        64
#define GFSI_OTHER_DIRS_MAX   64
#define GFSI_DIRTY_KEYS       2     /* a file is known by its inode, and by its name (rest.c) */
#define GFSI_STEPS_PAUSED_MAX 10000 /* that failed, and tell why */

struct gfsi_master_follow;

/* Starts the thread. */
int gfsi_master_follow_new(struct gfs_master *m, struct gfsi_master_follow **out);
/* Begins nothing more, and ends the thread. NULL is fine. */
void gfsi_master_follow_stop(struct gfsi_master_follow *f);
/* After the pool for origins has ended. NULL is fine. */
void gfsi_master_follow_free(struct gfsi_master_follow *f);

struct gfsi_master_leadership gfsi_master_follow_leadership(struct gfsi_master_follow *f);
/* Has the thread take a turn. Does not block. */
void gfsi_master_follow_wake(struct gfsi_master_follow *f);

/* A client has changed something. Any thread, does not block. */
void gfsi_master_follow_changed(struct gfsi_master_follow *f);
/* Somebody waits for the origin: what has been changed so far rests no longer. The same. */
void gfsi_master_follow_hurry(struct gfsi_master_follow *f);

/* Whether a writer has to wait a moment before it opens a closed file, because the file's overdue upload is about to begin. */
bool gfsi_master_follow_holds(struct gfsi_master_follow *f, struct gfsi_master_view *view,
                              uint64_t inode_id);
/* Whether the next version of a closed file must not inherit its bytes: the file is overdue, and its writers change them in
 * place. */
bool gfsi_master_follow_needs_copy(struct gfsi_master_follow *f,
                                   const struct gfsi_master_inode *inode);

/* Adds to the answer of a worker's heartbeat what it has to upload, and what no more. NOMEM. */
int gfsi_master_follow_uploads(struct gfsi_master_follow *f, struct gfsi_master_view *view,
                               const Goosefs__V1__WorkerHeartbeatRequest *beat,
                               struct gfs_arena *arena,
                               Goosefs__V1__WorkerHeartbeatResponse *response);

/* How an upload ended. One that this master does not wait for has no effect. */
void gfsi_master_follow_report(struct gfsi_master_follow *f, struct gfsi_master_view *view,
                               const Goosefs__V1__ReportUploadRequest *q);

/* For how long the change that has been failing longest does so, and the cause of its last failure; 0: none fails. */
int64_t gfsi_master_follow_failing_ms(struct gfsi_master_follow *f, struct gfsi_master_view *view,
                                      char cause[GFSI_CAUSE_MAX]);
/* Why uploads to a name fail, whichever file has the name now; else "". */
void gfsi_master_follow_name_trouble(struct gfsi_master_follow *f, struct gfsi_master_view *view,
                                     char out[GFS_ERR_TEXT_MAX]);
/* Why the origin does not have an inode's change yet, if something failed; else "". */
void gfsi_master_follow_trouble(struct gfsi_master_follow *f, uint64_t inode_id,
                                char out[GFS_ERR_TEXT_MAX]);
/* What an inode's change waits for, if it has not failed itself; or "". NAMETOOLONG, INVAL: the origin can't have it under its
 * present path. UNAVAIL: the same goes for a change that has to come first. */
int gfsi_master_follow_waits(struct gfsi_master_follow *f, struct gfsi_master_view *view,
                             uint64_t inode_id, char out[GFS_ERR_TEXT_MAX]);
/* A caller waits for an inode's change: hurries it, and those that have to come first. Returns the code with which it fails, or
 * 0, and why it has not arrived. Another change's failure counts as an outage: the origin has not refused this file.
 * `out_of_order`: as in PersistRequest. */
int gfsi_master_follow_await(struct gfsi_master_follow *f, struct gfsi_master_view *view,
                             const struct gfsi_master_inode *inode, bool out_of_order,
                             char out[GFS_ERR_TEXT_MAX]);
/* How many changes have such paths or refused names, with the name of one; "": none. */
void gfsi_master_follow_too_long(struct gfsi_master_follow *f, char out[GFS_ERR_TEXT_MAX]);
/* Somebody waits for an inode: after a failure it is tried again soon. Returns the failure's code, 0 if nothing has
 * failed, or another try runs. */
int gfsi_master_follow_wanted(struct gfsi_master_follow *f, uint64_t inode_id);
/* The same for every change that has failed. */
void gfsi_master_follow_all_wanted(struct gfsi_master_follow *f);

/* The next upload of the file, or of every file, does not wait for its budget (upload_budget.c). */
void gfsi_master_follow_waive(struct gfsi_master_follow *f, uint64_t inode_id);
void gfsi_master_follow_waive_all(struct gfsi_master_follow *f);

/* The last conflict with somebody else at an origin, for people; "" if there was none since this master started. */
void gfsi_master_follow_conflict(struct gfsi_master_follow *f, char out[GFS_ERR_TEXT_MAX]);

/* ---- one step (follow_step.c) ---------------------------------------------------------------- */

enum gfsi_master_step_state {
    GFSI_STEP_CHOSEN,  /* to be recorded as begun */
    GFSI_STEP_RUNS,    /* on the pool */
    GFSI_STEP_UPLOADS, /* at `worker` */
    GFSI_STEP_ENDED,   /* to be recorded, or to be tried again */
    GFSI_STEP_PAUSES,  /* until `next_ms` */
};

/* What happens where somebody else has changed what a step would replace (conflict.c). */
enum gfsi_master_policy { GFSI_KEEP_BOTH, GFSI_OVERWRITE, GFSI_FAIL };

/* By this the origin knows a write: "SERIES-NUMBER" as 16 hexadecimal digits each. Ids of older masters have the number
 * alone. */
struct gfsi_master_write {
    uint64_t series; /* struct gfsi_master_expected; 0: none */
    uint64_t number;
};

/* A file whose upload may come too late (late.c). */
struct gfsi_master_late_file {
    uint64_t inode_id;
    uint64_t parent_id; /* directory that it was in */
    uint64_t next_id;   /* that no inode had when the upload began */
    struct gfsi_master_write write;
    bool kept;   /* write-back has put an object at the path since, and has not deleted it */
    bool stored; /* the origin has had the file, and no user has removed it */
};

struct gfsi_master_step {
    struct gfs_map_node by_inode;
    TAILQ_ENTRY(gfsi_master_step) in_list;
    struct gfsi_master_follow *follow;
    enum gfsi_master_step_state state;
    uint64_t term;  /* in which it began */
    bool renames;   /* the origin can: nothing has to be copied */
    bool at_bucket; /* known for copies and deletes */
    /* Somebody else's object was in the way. The step looks whether it still is, and does what the mount wants then.
     * It renames nothing and copies only over identical bytes, so that the inode can get another name meanwhile. */
    bool looks;
    bool looked_in_vain; /* the name was free: what is in the way lies above or below it */
    /* The origin renames, and this step has certainly left the inode under its old name. */
    bool unmoved;
    bool unlocks;    /* ... and has failed: its next record says so */
    bool again;      /* COPY, metadata: a former attempt may have done it, or a part of it */
    bool keeps_copy; /* as in the journal's step */
    bool untouched;  /* as in the journal's step */
    enum gfsi_master_policy policy;
    uint32_t mount_id;
    struct gfsi_master_work work;
    struct gfsi_master_late_file
        late;           /* if it names a write, the step only looks whether that came */
    uint64_t parent_id; /* of the inode, when the step began */
    uint64_t next_id;   /* that no inode had then */
    uint64_t worker;
    uint64_t
        told_sequence; /* its heartbeats from this one on show that it has the task; 0: not told */
    int64_t told_ms;
    bool stopped;     /* it was told to stop */
    bool overwritten; /* it gave up, because a writer has changed the bytes */
    int64_t dirty_ms; /* since when the file has had unsaved changes; 0: no file */
    uint64_t dirty_keys[GFSI_DIRTY_KEYS];
    bool needs_copy; /* the next writer leaves the bytes alone that it uploads */
    uint64_t length;
    uint64_t version_id;
    bool removed; /* a client has the file open, and it has no name any more */
    struct gfsi_master_metadata metadata; /* if it names an inode, the step writes only that */
    struct gfs_ufs_access access;
    char expected[GFS_UFS_VERSION_MAX +
                  1];  /* version that an upload replaces; "": there is nothing */
    bool names_upload; /* work.expected.upload is new, and has to be recorded */
    unsigned failures;
    bool told;                          /* of a failure, in the log */
    char why[GFS_ERR_TEXT_MAX];         /* the last one */
    char cause[GFSI_CAUSE_MAX];         /* ... without paths and addresses: metrics are public */
    int64_t failing_ms;                 /* when the first one was; monotonic */
    bool last_resort;                   /* a copy from before a reboot will do */
    uint64_t damaged;                   /* a worker whose copy has failed its checksum; 0: none */
    uint64_t lost_on[GFSI_HOLDERS_MAX]; /* work.workers[i], if its last attempt lacked the bytes */
    bool told_lost;                     /* that all holders did, in the log */
    int64_t next_ms;

    /* The end. */
    int rc;
    bool unanswered;    /* a request on another thread got no answer; atomic */
    bool lost;          /* what was to be moved is not there any more */
    bool stays;         /* what was to be deleted: readers have to see it */
    uint64_t conflicts; /* within a directory that was copied ... */
    uint64_t other_dirs[GFSI_OTHER_DIRS_MAX]; /* ... which are to be listed anew */
    size_t n_other_dirs;
    char version[GFS_UFS_VERSION_MAX + 1];
    FILE *copied; /* owned; copied.c */
    struct gfs_err err;
};

/* Whether workers have the bytes, so that one of them has to upload. An empty file has none: its workers may never have
 * heard of it, and the leader makes it at the origin. */
static inline bool gfsi_master_step_is_upload(const struct gfsi_master_step *step)
{
    return step->work.kind == GFSI_WORK_UPLOAD && step->work.n_workers > 0 && step->length > 0;
}

/* The origin has something else than was expected. The next attempt looks whose that is: often a write of this mount that
 * was on its way. */
static inline bool gfsi_master_step_met_other(int rc)
{
    return rc == GFS_EEXIST || rc == GFS_ECHANGED || rc == GFS_EISDIR;
}

/* That is no failure yet. */
static inline bool gfsi_master_step_looks_next(const struct gfsi_master_step *step)
{
    return !step->looks && !step->looked_in_vain && step->policy != GFSI_FAIL &&
           gfsi_master_step_met_other(step->rc);
}

/* The time of an inode, and its mode and owner if a client has set them or its object had them. access.c */
void gfsi_master_access_of(const struct gfsi_master_inode *inode, struct gfs_ufs_access *out);

/* ---- ids of writes (write_id.c) --------------------------------------------------------------- */

/* The upload that a piece of work asks for. */
struct gfsi_master_write gfsi_master_write_of(const struct gfsi_master_work *work);
void gfsi_master_write_format(const struct gfsi_master_write *write,
                              char out[GFS_UFS_WRITE_ID_MAX + 1]);
/* The id of a change of attributes. It names the version that is changed, so any later step and leader can recognize the result
 * of a change whose end was not recorded. */
void gfsi_master_write_format_attributes(const char *version, char out[GFS_UFS_WRITE_ID_MAX + 1]);
bool gfsi_master_write_is_attributes(const char *version, const char *id);
/* Whether an id that an origin tells is that of the write. */
bool gfsi_master_write_is(const struct gfsi_master_write *write, const char *id);
/* Whether an object with this id is one that the masters have ordered since they knew what the origin has. */
bool gfsi_master_write_is_own(const struct gfsi_master_expected *expected, const char *id);

/* Whether this master leads, and has applied all that was committed when this was called. Blocks. */
bool gfsi_master_still_leads(struct gfs_master *m);

/* The same for steps, which share a barrier for a short time. */
bool gfsi_master_follow_leads(struct gfsi_master_follow *f);

/* Whether the origin of a mount gives objects another name at once. Touches no network. */
bool gfsi_master_origin_renames(struct gfs_master *m, const struct gfsi_master_mount *mount);
/* Whether it has objects, whose attributes are metadata. Some buckets rename, too. */
bool gfsi_master_origin_is_bucket(struct gfs_master *m, const struct gfsi_master_mount *mount);

/* Bytes that a path may have at the origin, below the mount. The same. */
size_t gfsi_master_origin_path_max(struct gfs_master *m, const struct gfsi_master_mount *mount);
/* Whether it may have so many. Most often that is known without a look at the origin's driver. */
bool gfsi_master_origin_takes(struct gfs_master *m, const struct gfsi_master_mount *mount,
                              size_t len);
/* As gfs_ufs_name_refusal. NULL also for "", and if the origin can't be opened. */
const char *gfsi_master_origin_refusal(struct gfs_master *m, const struct gfsi_master_mount *mount,
                                       const char *path);

enum gfsi_master_policy gfsi_master_policy_of(const struct gfsi_master_mount *mount);

/* After the end of a step was recorded: readers see what somebody else has there. Does not block. */
void gfsi_master_conflict_end(struct gfs_master *m, const struct gfsi_master_step *step);

/* Records the versions of copies, after the end of their step. Blocks. */
void gfsi_master_copied_record(struct gfs_master *m, const struct gfsi_master_step *step);
/* After the end of a step was recorded: records the versions of a directory's copies, and erases their log. Blocks. */
void gfsi_master_directory_copied(struct gfs_master *m, const struct gfsi_master_step *step);
void gfsi_master_copied_forget(struct gfsi_master_step *step);

/* gfsi_master_step_run for an upload that needs no look at the origin, right after this leader has committed the step's begin.
 * False: it is another kind of step. */
bool gfsi_master_step_run_at_once(struct gfsi_master_step *step);
/* Carries a step out, and fills its end. Of an upload that a worker has to make only step->expected. Blocks. */
void gfsi_master_step_run(struct gfs_master *m, struct gfsi_master_step *step);

#endif
