/* Where workers keep segments of files that are larger than their cache: a directory at the root of a mount, which masters
 * do not list. docs/decisions/046-files-larger-than-the-cache.md */
#ifndef GFS_UFS_SPILL_H
#define GFS_UFS_SPILL_H

#define GFS_UFS_SPILL_DIR ".goosefs-spill"

#endif
