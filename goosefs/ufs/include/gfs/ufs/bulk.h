/* Deletes and copies with fewer requests, for callers that change many objects. All that write.h says holds here, too. */
#ifndef GFS_UFS_BULK_H
#define GFS_UFS_BULK_H

#include <gfs/ufs/write.h>

#ifdef __cplusplus
extern "C" {
#endif

struct gfs_ufs_deletion {
    const char *path;
    const char *version; /* that the object must have */
    bool deleted;        /* set when the origin has confirmed it */
};

struct gfs_ufs_deletions {
    struct gfs_ufs_deletion *items;
    size_t count;
    /* Asked right before each request that deletes; false: GFS_EABORTED. May be NULL. */
    bool (*may_delete)(void *arg);
    void *arg;
};

/* Deletes objects with as few requests as the origin allows. Whatever it returns, only `deleted` tells what is gone. The other
 * items may be changed, missing, refused or untried: gfs_ufs_delete says which. GFS_EUNSUPPORTED: nothing is saved with this
 * origin, and nothing was tried. */
int gfs_ufs_delete_many(struct gfs_ufs *ufs, const struct gfs_ufs_deletions *list,
                        struct gfs_err *err);

/* Which checks of a copy's target are the caller's. */
enum gfs_ufs_copy_checks {
    GFS_UFS_COPY_UNCHECKED, /* none, as with gfs_ufs_copy_to */
    /* The caller has just seen that to->replaces holds: the target is not looked at before the first request. */
    GFS_UFS_COPY_CHECKED_BEFORE,
    /* One of many copies. A success with the source's version proves nothing until the caller has seen that version and the
     * source's size at the target, as in gfs_ufs_list_after. A target that must be new is looked at first only if the store is
     * not known to enforce that. */
    GFS_UFS_COPY_CHECKED_AFTER,
};

/* gfs_ufs_copy_to without the requests that the caller's checks replace. */
int gfs_ufs_copy_checked(struct gfs_ufs *ufs, const char *from, const char *version,
                         const struct gfs_ufs_target *to, enum gfs_ufs_copy_checks checks,
                         char *version_out, struct gfs_err *err);

/* The objects and prefixes of a bucket's directory whose keys come after the name `after` ("": all), in the order of
 * gfs_ufs_list, and perhaps earlier ones. A row is as good as gfs_ufs_stat_path for size and version. A missing row proves
 * nothing: listings may lag, and a store that does not sort its keys may leave out any. GFS_ERANGE: there are more than `max`.
 * GFS_EUNSUPPORTED: the origin has no such listing. Free *out with gfs_ufs_listing_free. */
int gfs_ufs_list_after(struct gfs_ufs *ufs, const char *path, const char *after, size_t max,
                       struct gfs_ufs_listing **out, struct gfs_err *err);

/* Counts the calling thread's requests, other than reads, that were sent and got no answer from the origin itself. Such a request
 * may take effect later, also after its repeat has succeeded. */
uint64_t gfs_ufs_unanswered(void);

#ifdef __cplusplus
}
#endif
#endif
