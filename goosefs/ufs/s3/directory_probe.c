/* Probes for stores that accept a directory which they would never list, or never delete.
 * docs/decisions/073-prefixes-without-objects.md */
#include <string.h>

#include <gfs/base/auto.h>

#include "s3/write.h"

#define PEEK_KEYS       16
#define LOCK_ANSWER_MAX 4096

/* Writes a placeholder, and looks for it in a listing. */
static int probe_below_delete_marker(struct gfsi_s3 *s3, const char *path, struct gfs_err *err)
{
    const struct gfsi_s3_attributes none = GFSI_S3_ATTRIBUTES_INIT;
    struct gfs_ufs_listing *listing = gfsi_ufs_listing_new();
    struct gfsi_s3_reply reply;
    bool marked;
    int rc = listing != NULL
                 ? gfsi_s3_tell_empty(s3, &none, path, "/" GFSI_UFS_PLACEHOLDER, &reply, err)
                 : gfs_err_set(err, GFS_ENOMEM, "out of memory");

    if (rc == 0) {
        rc = gfsi_s3_peek(s3, path, PEEK_KEYS, false, listing, &marked, err);
        rc = rc == GFS_ENOENT ? 0 : rc;
        (void)gfsi_s3_tell_empty(s3, NULL, path, "/" GFSI_UFS_PLACEHOLDER, &reply, NULL);
    }
    if (rc == 0) {
        gfsi_ufs_learn(&s3->abilities, GFSI_CAN_LIST_BELOW_DELETE_MARKERS,
                       listing->count > 0 ? GFS_UFS_ABILITY_YES : GFS_UFS_ABILITY_NO);
    }
    gfs_ufs_listing_free(listing);
    return rc;
}

/* MinIO accepts "a/b" while "a" has old versions, and never lists it. Neither a rename nor a new cluster would find it. */
int gfsi_s3_check_below_delete_marker(struct gfsi_s3 *s3, const char *path, struct gfs_err *err)
{
    const enum gfsi_ufs_ability ability = GFSI_CAN_LIST_BELOW_DELETE_MARKERS;
    const int rc = gfsi_ufs_ability(&s3->abilities, ability) == GFS_UFS_ABILITY_UNKNOWN
                       ? probe_below_delete_marker(s3, path, err)
                       : 0;

    if (rc < 0 || !gfsi_ufs_lacks(&s3->abilities, ability)) {
        return rc;
    }
    return gfs_err_set(err, GFS_EINVAL,
                       "%.200s: the store lists nothing below a deleted file of this name: "
                       "rename the directory, or delete the file's old versions",
                       path);
}

static bool has_default_retention(struct gfsi_s3 *s3)
{
    const struct gfsi_s3_request request = {
        .key = "", .query = "object-lock=", .timeout_ns = s3->limits.metadata_timeout_ns};
    struct gfsi_s3_reply reply;
    struct gfs_buf body gfs_auto_buf;

    gfs_buf_init(&body, LOCK_ANSWER_MAX);
    return gfsi_s3_tell(s3, &request, GFSI_S3_PROOF_NONE, &body, &reply, NULL) == 0 &&
           strstr(gfs_buf_str(&body), "<DefaultRetention>") != NULL;
}

/* MinIO keeps no versions of a marker, so retention forbids its DELETE. That refusal teaches the mount. */
void gfsi_s3_probe_locked_markers(struct gfsi_s3 *s3)
{
    if (gfsi_ufs_ability(&s3->abilities, GFSI_CAN_MARK_DIRECTORIES) != GFS_UFS_ABILITY_UNKNOWN) {
        return;
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&s3->probe_mutex);
    const struct gfsi_s3_attributes none = GFSI_S3_ATTRIBUTES_INIT;
    struct gfsi_s3_reply reply;

    if (!s3->asked_retention && has_default_retention(s3)) {
        (void)gfsi_s3_tell_empty(s3, &none, GFSI_S3_SCRATCH_MARKER, "/", &reply, NULL);
        (void)gfsi_s3_tell_empty(s3, NULL, GFSI_S3_SCRATCH_MARKER, "/", &reply, NULL);
    }
    s3->asked_retention = true;
}
