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

/* gfs_ufs_copy_to for a caller that has just seen that to->replaces holds: the target is not looked at before the first request. */
int gfs_ufs_copy_checked(struct gfs_ufs *ufs, const char *from, const char *version,
                         const struct gfs_ufs_target *to, char *version_out, struct gfs_err *err);

/* Counts the calling thread's requests, other than reads, that were sent and got no answer from the origin itself. Such a request
 * may take effect later, also after its repeat has succeeded. */
uint64_t gfs_ufs_unanswered(void);

#ifdef __cplusplus
}
#endif
#endif
