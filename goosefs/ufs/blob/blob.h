/* What the files of blob/ share. */
#ifndef GFSI_BLOB_H
#define GFSI_BLOB_H

#include "blob/service.h"

/* ---- object.c ---- */

void gfsi_blob_attributes_fini(struct gfsi_blob_attributes *attributes);

/* The key of a path, with `end` behind it unless the path is the mount's root. */
int gfsi_blob_key(const struct gfsi_blob_mount *mount, const char *path, const char *end,
                  char out[GFSI_BLOB_KEY_MAX], struct gfs_err *err);

/* 1: *out, which must be zeroed or filled, is the object. 0: there is none. */
int gfsi_blob_look(struct gfsi_blob_mount *mount, const char *key, struct gfsi_blob_object *out,
                   struct gfs_err *err);

/* `link` (may be NULL) gets a link's target if the metadata have it, else "". */
void gfsi_blob_stat_of(const struct gfsi_blob_object *object, bool directory,
                       struct gfs_ufs_stat *out, char link[GFS_UFS_PATH_MAX]);

/* The target in the body of a link. "": the body can't be one. */
int gfsi_blob_read_link(struct gfsi_blob_mount *mount, const char *path,
                        const struct gfs_ufs_stat *stat, char out[GFS_UFS_PATH_MAX],
                        struct gfs_err *err);

/* ---- list.c ---- */

/* Whether any key lies below a directory: 1 or 0. With `own`, its marker and placeholder count. */
int gfsi_blob_has_below(struct gfsi_blob_mount *mount, const char *path, bool own,
                        struct gfs_err *err);

/* ---- metadata.c: no I/O ---- */

/* `link` as in struct gfsi_ufs_posix. */
struct gfs_ufs_access gfsi_blob_access_of(json_t *metadata, bool directory, char *link);

/* A copy of `old` (may be NULL) with `access` (may be NULL). With `new_bytes`, what describes the old bytes is dropped.
 * NULL when out of memory. */
json_t *gfsi_blob_metadata_new(json_t *old, const struct gfs_ufs_access *access, bool new_bytes);

/* Names the write that makes an object of this key and size. "": no write is named. */
int gfsi_blob_set_maker(json_t *metadata, const char *id, const char *key, uint64_t size);
/* "": the object names no write, or is another program's copy of an object that does. */
const char *gfsi_blob_maker(const struct gfsi_blob_object *object, const char *key);

/* Marks a copy of one version of `from`, so that a repeat knows the copy. */
int gfsi_blob_set_source(json_t *metadata, const char *from, const char *version, const char *to);
bool gfsi_blob_is_copy(const struct gfsi_blob_object *object, const char *key, const char *from,
                       const struct gfsi_blob_object *source);

/* ---- write.c ---- */

/* Replaces the metadata of `object` with those that `access` makes of them. `id` as in gfs_ufs_set_access. `version_out`
 * gets the version after that. */
int gfsi_blob_update(struct gfsi_blob_mount *mount, const char *key,
                     const struct gfsi_blob_object *object, const struct gfs_ufs_access *access,
                     const char *id, char version_out[GFS_UFS_VERSION_MAX + 1],
                     struct gfs_err *err);

/* Deletes one version of a key. GFS_ENOENT: the key is gone. */
int gfsi_blob_delete(struct gfsi_blob_mount *mount, const char *key, const char *version,
                     struct gfs_err *err);

/* ---- copy.c ---- */

int gfsi_blob_copy(void *mount, const char *from, const char *version,
                   const struct gfs_ufs_target *to, enum gfs_ufs_copy_checks checks,
                   char version_out[GFS_UFS_VERSION_MAX + 1], struct gfs_err *err);
int gfsi_blob_rename(void *mount, const char *from, const char *version, const char *to,
                     struct gfs_err *err);

/* ---- directory.c ---- */

int gfsi_blob_set_directory_access(void *mount, const char *path,
                                   const struct gfs_ufs_access *access, struct gfs_err *err);
int gfsi_blob_make_directory(void *mount, const char *path, struct gfs_err *err);
int gfsi_blob_make_directory_with(void *mount, const char *path,
                                  const struct gfs_ufs_access *access, struct gfs_err *err);
int gfsi_blob_directory_access(void *mount, const char *path, struct gfs_ufs_access *out,
                               struct gfs_err *err);
int gfsi_blob_remove_directory(void *mount, const char *path, struct gfs_err *err);

#endif
