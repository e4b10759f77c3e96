/* POSIX attributes in an object's metadata, in the forms of s3fs, rclone, GeeseFS, gcsfuse and gsutil. No I/O. */
#ifndef GFSI_UFS_POSIX_H
#define GFSI_UFS_POSIX_H

#include <gfs/ufs/ufs.h>

enum gfsi_ufs_posix_field {
    GFSI_UFS_POSIX_NONE, /* some other header */
    GFSI_UFS_POSIX_MODE,
    GFSI_UFS_POSIX_UID,
    GFSI_UFS_POSIX_GID,
    GFSI_UFS_POSIX_MTIME,
    GFSI_UFS_POSIX_LINK,
};

/* Zeroed, with the first two fields set as needed. */
struct gfsi_ufs_posix {
    bool directory; /* the object is a directory's marker */
    char *
        link; /* NULL, or GFS_UFS_PATH_MAX bytes for a target that the metadata have; else the body has the target */
    struct gfs_ufs_access access;
};

/* Takes one header. A value that makes no sense is ignored. */
void gfsi_ufs_posix_take(struct gfsi_ufs_posix *posix, const char *name, const char *value);

/* What a header with this name says. */
enum gfsi_ufs_posix_field gfsi_ufs_posix_field_of(const char *name);

#define GFSI_UFS_POSIX_LINE_MAX 64

/* The header line for one field, in the form of s3fs. False: `access` lacks the field. */
bool gfsi_ufs_posix_line(const struct gfs_ufs_access *access, enum gfsi_ufs_posix_field field,
                         char out[GFSI_UFS_POSIX_LINE_MAX]);

/* Whether a write with `access` drops the field from the metadata that the object has had. */
bool gfsi_ufs_posix_drops(const struct gfs_ufs_access *access, enum gfsi_ufs_posix_field field,
                          bool new_bytes);

#endif
