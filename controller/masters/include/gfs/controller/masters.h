/* The conversation with the masters of one runtime: what they know, which origins they have
 * mounted, and changes to that. The Kubernetes controllers and `goosefs up` have it in common.
 *
 * Every call blocks for a bounded time: gfs_client_close() from another thread ends it early.
 * Thread: any, one at a time for a status. */
#ifndef GFS_CONTROLLER_MASTERS_H
#define GFS_CONTROLLER_MASTERS_H

#include <gfs/client/client.h>
#include <gfs/controller/object.h>
#include <gfs/controller/operation.h>
#include <gfs/controller/reconcile.h>

#ifdef __cplusplus
extern "C" {
#endif

struct gfs_masters_view {
    char leader[GFS_HOST_NAME_MAX + 1]; /* its host name without domain; "": none answered */
    size_t workers;                     /* that are live; known while there is a leader */
};

/* Fills what the masters tell: a leader, workers, and once the data set is bound its cache and,
 * when `loaded`, its size. A mount of `status` that the masters no longer have becomes ABSENT, so
 * that the next round mounts it again. */
void gfs_masters_observe(struct gfs_client *masters, const struct gfs_dataset *dataset, bool loaded,
                         struct gfs_dataset_status *status, struct gfs_observation *seen,
                         struct gfs_masters_view *view);

/* Size and cached part of all that is mounted, into `seen`. False when the masters do not
 * answer. */
bool gfs_masters_observe_size(struct gfs_client *masters, struct gfs_observation *seen);

/* What the origins lack; not `known` when no leader answers. A caller that is about to delete journals or caches sets
 * `freezes`: then the answer that nothing is missing stays true for 20 s, because new changes wait. They go on while only
 * an operator can end the wait, since that may take changes. */
void gfs_masters_unsaved(struct gfs_client *masters, bool freezes, struct gfs_unsaved *out);
/* For such a caller that gives up. If it fails, the freeze lapses. */
void gfs_masters_thaw(struct gfs_client *masters);

/* Mounts an origin and lists it, so that success means that it can be read. The same origin at this
 * path already is success, another one there is replaced. The error has the origin's words. */
int gfs_masters_mount(struct gfs_client *masters, const struct gfs_dataset_mount *mount,
                      struct gfs_err *err);
/* Unmounts what an earlier version of the Dataset had at `path`, unless it has a mount there now. With the
 * mounts inside it: gfs_masters_observe finds those missing that it still has. 1: it was unmounted, 0: it is
 * still wanted. */
int gfs_masters_unmount_former(struct gfs_client *masters, const struct gfs_dataset *dataset,
                               const char *path, struct gfs_err *err);

/* GFS_EPRECONDITION if the Dataset removes or replaces what is mounted at `path`, and a mount that would go has open files or
 * unsaved changes. */
int gfs_masters_check_former(struct gfs_client *masters, const struct gfs_dataset *dataset,
                             const char *path, struct gfs_err *err);

/* Has the masters read names and sizes of everything from the origins; takes up to an hour. */
int gfs_masters_load(struct gfs_client *masters, struct gfs_err *err);
/* The same, and what is known already is compared with the origins. Fills all of *out but the request. An
 * origin that can't be read is an error soon. */
void gfs_masters_compare(struct gfs_client *masters, struct gfs_comparison *out);

/* How far the load `id` is. One that the masters do not have begins now, unless `wanted` is NULL: GFS_ENOENT. loads.c */
int gfs_masters_follow_load(struct gfs_client *masters, const char *id,
                            const struct gfs_operation *wanted, struct gfs_load *out,
                            struct gfs_err *err);
/* Ends it, if it goes on, and has the masters forget it. One that they do not have is success. */
int gfs_masters_stop_load(struct gfs_client *masters, const char *id, struct gfs_err *err);

#ifdef __cplusplus
}
#endif
#endif
