/* Uploads and deletes that may arrive at the origin after the leader has stopped waiting for them. */
#ifndef GFSI_LATE_PRIV_H
#define GFSI_LATE_PRIV_H

#include "writeback/step_priv.h"
#include "writeback/steps_priv.h"

/* Under the mutex: nobody knows how the upload of this step has ended, or whether it has. */
void gfsi_master_late_note(struct gfsi_master_follow *f, const struct gfsi_master_step *step);

/* Under the mutex: another leader may confirm any of these uploads. */
void gfsi_master_late_doubt(struct gfsi_master_follow *f);
/* Under the mutex: a step has succeeded. */
void gfsi_master_late_step_done(struct gfsi_master_follow *f, const struct gfsi_master_step *step);

/* Looks at a time. With a full share of uploads to the same failing origin, they leave room for the steps of other origins. */
#define GFSI_LATE_LOOKS_MAX 64

/* Adds a step for each look that is due and has room. Returns how many. */
size_t gfsi_master_late_choose(struct gfsi_master_follow *f,
                               struct gfsi_master_step *out[GFSI_LATE_LOOKS_MAX]);
/* On the thread: looks again where it is time to. */
void gfsi_master_late_turn(struct gfsi_master_follow *f);
void gfsi_master_late_free(struct gfsi_master_follow *f);

/* Within a step. Whether the object at `path`, which has the id of its write, is one of them. *out_kept: a repeat was
 * confirmed there, so the object may be the only copy. */
bool gfsi_master_late_made(struct gfsi_master_job *job, const char *path, const char *id,
                           bool *out_kept);
/* One look: deletes what is there by mistake. Always ABORTED: there is nothing to record. Blocks. */
int gfsi_master_late_look(struct gfsi_master_job *job);
/* Within a step that nobody else's path meets. Deletes those that have come below the directory `path`. How many. */
int gfsi_master_late_clear(struct gfsi_master_job *job, const char *path);

/* late_dirs.c: after the upload of the step was deleted. Directories that are there for nothing else go, too. */
void gfsi_master_late_tidy(struct gfsi_master_job *job);

/* late_deletes.c: a request of this delete or rename got no answer. Takes the mutex. */
void gfsi_master_late_delete_note(const struct gfsi_master_step *step);
/* Under the mutex: whether such a delete may still hit `path`, or something above or below it. */
bool gfsi_master_late_delete_holds(const struct gfsi_master_follow *f, uint32_t mount_id,
                                   const char *path);

#endif
