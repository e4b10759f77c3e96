/* One mounted local directory: what the files of this driver share. */
#ifndef GFSI_LOCAL_H
#define GFSI_LOCAL_H

#include <limits.h>
#include <stdatomic.h>

#include "driver.h"

#define GFSI_LOCAL_ACL "system.posix_acl_access"

struct gfsi_local {
    char *uri;
    char *root;    /* its path */
    char *allowed; /* the directory below which it may lie; the operator's */
    uint32_t max_entries;
    atomic_bool cancelled;
    atomic_bool was_mount_point; /* the root, at some time */
    char volume[PATH_MAX];       /* GFS_UFS_VOLUME, or "" */
    struct gfsi_ufs_abilities abilities;
};

int gfsi_local_fail(const struct gfsi_local *local, const char *path, int errnum,
                    struct gfs_err *err);

/* A descriptor of the object. Links are links, never what they lead to: their owner may turn them after the masters have
 * looked, and this process may do more than he. With O_PATH and O_NOFOLLOW, the last one may be a link; else GFS_ENOENT. */
int gfsi_local_open(const struct gfsi_local *local, const char *path, int flags,
                    struct gfs_err *err);
/* The same, with other rules of openat2(2). Nothing leads out of the root. */
int gfsi_local_open_how(const struct gfsi_local *local, const char *path, int flags,
                        uint64_t resolve, struct gfs_err *err);

int gfsi_local_stat_fd(const struct gfsi_local *local, const char *path, int fd,
                       struct gfs_ufs_stat *out, struct gfs_err *err);
int gfsi_local_stat(void *mount, const char *path, struct gfs_ufs_stat *out, struct gfs_err *err);

/* ---- write.c ---- */

extern const struct gfsi_ufs_writes gfsi_local_writes;

/* Renames `temp` in `dir` to `name`, the target's, if its condition holds. 1: an earlier attempt has made the target, which has
 * `version`; `temp` stays. */
int gfsi_local_publish(struct gfsi_local *local, const struct gfs_ufs_target *target, int dir,
                       const char *temp, const char *name, char version[GFS_UFS_VERSION_MAX + 1],
                       struct gfs_err *err);

/* ---- names.c ---- */

int gfsi_local_rename(void *mount, const char *from, const char *version, const char *to,
                      struct gfs_err *err);
int gfsi_local_remove(void *mount, const char *path, const char *version, struct gfs_err *err);
int gfsi_local_confirm_gone(void *mount, const char *path, struct gfs_err *err);
int gfsi_local_hard_link(void *mount, const char *from, const struct gfs_ufs_target *to,
                         char version[GFS_UFS_VERSION_MAX + 1], struct gfs_err *err);

/* ---- volume.c ---- */

int gfsi_local_expect_volume(struct gfsi_local *local, const struct gfs_props *props,
                             struct gfs_err *err);
/* `root`: a descriptor of the root. GFS_EUNAVAIL: its volume is not mounted. */
int gfsi_local_check_volume(const struct gfsi_local *local, int root, struct gfs_err *err);
int gfsi_local_pin_volume(void *mount, struct gfs_props *added, struct gfs_err *err);

/* ---- link.c ---- */

/* Looks at the object itself; `link` gets where it leads, or "". */
int gfsi_local_look(const struct gfsi_local *local, const char *path, struct gfs_ufs_stat *out,
                    char link[GFS_UFS_PATH_MAX], struct gfs_err *err);
int gfsi_local_link(void *mount, const char *path, char out[GFS_UFS_PATH_MAX], struct gfs_err *err);

/* Whether a link at `path` may have this text: it is relative and stays below the root. */
bool gfsi_local_link_stays(const struct gfsi_local *local, const char *path, const char *text);
/* Whether there is a link with this text; then `version` gets its version. */
bool gfsi_local_has_link(const struct gfsi_local *local, const char *path, const char *text,
                         char version[GFS_UFS_VERSION_MAX + 1]);

/* ---- directory.c ---- */

/* The directory that `path` lies in; *name is its last component. With `makes`, it is made if it is missing. */
int gfsi_local_parent(const struct gfsi_local *local, const char *path, bool makes,
                      const char **name, struct gfs_err *err);
/* For a repeat: the first attempt may have ended between its change and the directory's fsync. */
int gfsi_local_sync_name(const struct gfsi_local *local, const char *path, struct gfs_err *err);
/* NFS clients cache names, missing ones too, for up to a minute. After this, a look at `path` sees what other nodes have done to it. */
void gfsi_local_revalidate(const struct gfsi_local *local, const char *path);
int gfsi_local_directory_access(void *mount, const char *path, struct gfs_ufs_access *out,
                                struct gfs_err *err);
int gfsi_local_make_directory(void *mount, const char *path, struct gfs_err *err);
int gfsi_local_remove_directory(void *mount, const char *path, struct gfs_err *err);

/* ---- clean.c: files that killed writers have left ---- */

/* Locks a new file until it is closed, on all machines that have the volume. */
void gfsi_local_hold(int fd);
int gfsi_local_clean(void *mount, const char *path, struct gfs_err *err);

#endif
