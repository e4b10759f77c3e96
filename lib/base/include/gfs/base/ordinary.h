/* Errors that a healthy file system returns, and that programs expect and act on. They are neither logged nor counted as
 * failures. */
#ifndef GFS_BASE_ORDINARY_H
#define GFS_BASE_ORDINARY_H

#include <gfs/base/err.h>

/* `changes_names`: the operation removes, renames or links a name, or concerns extended attributes. These refuse some
 * arguments with codes that mean a broken origin or a lost writer elsewhere. */
static inline bool gfs_err_is_ordinary(int code, bool changes_names)
{
    switch (code) {
    case GFS_ENOENT:
    case GFS_EEXIST:
    case GFS_EROFS:
    case GFS_ENOTDIR:
    case GFS_EISDIR:
    case GFS_ENOTEMPTY:
    case GFS_ENAMETOOLONG:
    case GFS_ESTALE:
    case GFS_EXDEV:
    case GFS_ENODATA:
    case GFS_EFBIG: return true;
    case GFS_EINVAL:
    case GFS_ERANGE:
    case GFS_EUNSUPPORTED:
    case GFS_EPRECONDITION: return changes_names;
    default: return false;
    }
}

#endif
