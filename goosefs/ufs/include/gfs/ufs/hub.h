/* What masters and workers need to know of hf:// mounts: the properties that pin a commit, and versions that are checksums. */
#ifndef GFS_UFS_HUB_H
#define GFS_UFS_HUB_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <gfs/ufs/ufs.h>

#ifdef __cplusplus
extern "C" {
#endif

#define GFS_UFS_HUB_COMMIT      "goosefs.underfs.hub.commit"
#define GFS_UFS_HUB_COMMIT_TIME "goosefs.underfs.hub.commit.time"

/* Whether gfs_ufs_pin adds properties of this name. Their values are not secret. */
static inline bool gfs_ufs_is_pin(const char *name)
{
    return strcmp(name, GFS_UFS_HUB_COMMIT) == 0 || strcmp(name, GFS_UFS_HUB_COMMIT_TIME) == 0 ||
           strcmp(name, GFS_UFS_VOLUME) == 0;
}

/* Whether a version is a checksum of the file's content. gfs_ufs_read verifies such a version when the range is the whole
 * file (GFS_ECORRUPT). A caller that reads a file in parts verifies it with the functions below. */
bool gfs_ufs_version_is_checksum(const char *version);

/* The checksum of a file's bytes, which are added in order. Not thread-safe. */
struct gfs_ufs_checksum;

/* `version` is a checksum, and `size` the file's. NULL: out of memory. */
struct gfs_ufs_checksum *gfs_ufs_checksum_new(const char *version, uint64_t size);
void gfs_ufs_checksum_add(struct gfs_ufs_checksum *checksum, const void *data, size_t len);
/* Call once, after the last byte. */
bool gfs_ufs_checksum_matches(struct gfs_ufs_checksum *checksum);
/* Accepts NULL, returns NULL. */
struct gfs_ufs_checksum *gfs_ufs_checksum_free(struct gfs_ufs_checksum *checksum);

#ifdef __cplusplus
}
#endif
#endif
