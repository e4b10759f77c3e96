/* Writes to a local directory. A file gets its bytes under another name beside the old one, and takes its place
 * when they are on disk. Every name is used in a directory that was opened below the root, and has no
 * slash: so nothing is written outside. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/capability.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/xattr.h>
#include <time.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/str.h>
#include <gfs/base/zeros.h>

#include "local/local.h"

#define CHUNK ((size_t)1 << 20)
#define HOLE  ((size_t)64 << 10) /* the smallest one that is made of zeros */

static int open_present(const struct gfsi_local *local, const char *path, struct gfs_err *err)
{
    gfsi_local_revalidate(local, path);
    return gfsi_local_open(local, path, O_RDONLY | O_NOFOLLOW, err);
}

/* An attribute call that fails in this way says nothing about the file, or about the volume's attributes. */
static bool is_outage(int errnum)
{
    return errnum == ESTALE || errnum == EIO || errnum == ETIMEDOUT;
}

/* `out` stays empty if the file has no write id. */
static int get_maker(const struct gfsi_local *local, const char *path, int fd,
                     char out[GFSI_UFS_MADE_BY_MAX], struct gfs_err *err)
{
    return fgetxattr(fd, GFSI_UFS_MADE_BY, out, GFSI_UFS_MADE_BY_MAX - 1) < 0 && is_outage(errno)
               ? gfsi_local_fail(local, path, errno, err)
               : 0;
}

static int local_maker(void *mount, const char *path, char id[GFS_UFS_WRITE_ID_MAX + 1],
                       char version[GFS_UFS_VERSION_MAX + 1], struct gfs_err *err)
{
    char made_by[GFSI_UFS_MADE_BY_MAX] = "";
    struct gfs_ufs_stat stat;
    int fd gfs_auto_fd = open_present(mount, path, err);
    int rc = fd < 0 ? fd : gfsi_local_stat_fd(mount, path, fd, &stat, err);

    rc = rc < 0 ? rc : get_maker(mount, path, fd, made_by, err);
    if (rc == 0 && made_by[0] != '\0') {
        gfsi_ufs_maker_of(made_by, stat.version, id);
        memcpy(version, stat.version, sizeof(stat.version));
    }
    return rc;
}

/* 1: the file is what this write has made before. */
static int check(const struct gfsi_local *local, const struct gfs_ufs_target *target,
                 char version[GFS_UFS_VERSION_MAX + 1], struct gfs_err *err)
{
    char maker[GFSI_UFS_MADE_BY_MAX] = "";
    char own[GFSI_UFS_MADE_BY_MAX] = "";
    struct gfs_ufs_stat stat;
    int fd gfs_auto_fd = open_present(local, target->path, err);
    int rc = fd < 0 ? fd : gfsi_local_stat_fd(local, target->path, fd, &stat, err);

    if (rc == GFS_ENOENT) { /* or a link, which can't be opened */
        char link[GFS_UFS_PATH_MAX];

        rc = gfsi_local_look(local, target->path, &stat, link, err);
    }
    if (rc < 0 && rc != GFS_ENOENT) {
        return rc;
    }
    if (rc == 0 && stat.type == GFS_UFS_DIRECTORY) {
        return gfsi_local_fail(local, target->path, EISDIR, err);
    }
    if (rc == 0) {
        gfsi_ufs_made_by(target, stat.version, own);
    }
    if (rc == 0 && fd >= 0 && target->replaces != NULL &&
        (rc = get_maker(local, target->path, fd, maker, err)) < 0) {
        return rc;
    }
    if (maker[0] != '\0' && strcmp(maker, own) == 0) {
        memcpy(version, stat.version, sizeof(stat.version));
        return 1;
    }
    return gfsi_ufs_check_replaces(target->path, target->replaces, rc == 0 ? stat.version : NULL,
                                   err);
}

static uint64_t next_data(const struct gfs_ufs_source *source, uint64_t at)
{
    return source->next_data != NULL ? source->next_data(source->arg, at) : at;
}

/* Leaves runs of zeros out, since not every source knows its holes. -1 with errno. */
static int write_sparse(int fd, const char *data, size_t len, uint64_t at)
{
    for (size_t done = 0; done < len;) {
        size_t end = done;

        while (end < len && !gfs_is_zeros(data + end, MIN(HOLE, len - end))) {
            end = MIN(end + HOLE, len);
        }

        const ssize_t n =
            end > done ? pwrite(fd, data + done, end - done, (off_t)(at + done)) : (ssize_t)HOLE;

        if (n < 0) {
            return -1;
        }
        done += (size_t)n;
    }
    return 0;
}

/* What the source has not written is a hole here, too. */
static int write_source(const struct gfsi_local *local, const char *path, int fd,
                        const struct gfs_ufs_source *source, struct gfs_err *err)
{
    char *chunk gfs_auto_free = malloc(CHUNK);

    if (chunk == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    if (ftruncate(fd, (off_t)source->length) < 0) {
        return gfsi_local_fail(local, path, errno, err);
    }
    for (uint64_t at = next_data(source, 0); at < source->length; at = next_data(source, at)) {
        uint64_t left = source->length - at;
        size_t len = left < CHUNK ? (size_t)left : CHUNK;
        int rc = atomic_load(&local->cancelled)
                     ? gfs_err_set(err, GFS_ECANCELLED, "file system is closing")
                     : source->read(source->arg, at, chunk, len, err);

        if (rc < 0) {
            return rc;
        }
        if (write_sparse(fd, chunk, len, at) < 0) {
            return gfsi_local_fail(local, path, errno, err);
        }
        at += len;
    }
    return 0;
}

/* An attribute "user.*" takes the right to write, however the file was opened. */
static bool set_maker(int fd, const char *own)
{
    struct stat st;

    if (fsetxattr(fd, GFSI_UFS_MADE_BY, own, strlen(own), 0) == 0) {
        return true;
    }
    if (errno != EACCES || fstat(fd, &st) != 0 ||
        fchmod(fd, (st.st_mode & ALLPERMS) | S_IWUSR) != 0) {
        return false;
    }

    const bool set = fsetxattr(fd, GFSI_UFS_MADE_BY, own, strlen(own), 0) == 0;

    return fchmod(fd, st.st_mode & ALLPERMS) == 0 && set;
}

/* Some FUSE volumes ignore fsync, and store the bytes when a descriptor is closed. A duplicate leaves the file locked. */
static int flush(int fd)
{
    const int twin = fsync(fd) == 0 ? fcntl(fd, F_DUPFD_CLOEXEC, 0) : -1;

    return twin < 0 ? -1 : close(twin);
}

/* The kernel's own time of a change is that of its last tick. Two files of one size that are written within it
 * would have one version. */
static int finish(struct gfsi_local *local, const struct gfs_ufs_target *target, int fd,
                  char version[GFS_UFS_VERSION_MAX + 1], struct gfs_err *err)
{
    struct timespec times[2] = {{.tv_nsec = UTIME_OMIT}};
    struct gfs_ufs_stat stat;
    char own[GFSI_UFS_MADE_BY_MAX];

    clock_gettime(CLOCK_REALTIME, &times[1]);
    if ((futimens(fd, times) < 0 && errno != EPERM) || flush(fd) < 0) {
        return gfsi_local_fail(local, target->path, errno, err);
    }

    int rc = gfsi_local_stat_fd(local, target->path, fd, &stat, err);

    if (rc == 0) {
        /* Not every file system has attributes: there, a repeat is not recognised. */
        gfsi_ufs_made_by(target, stat.version, own);
        const bool has_id = set_maker(fd, own);

        if (!has_id && is_outage(errno)) {
            return gfsi_local_fail(local, target->path, errno, err);
        }
        gfsi_ufs_learn(&local->abilities, GFSI_CAN_KEEP_WRITE_IDS,
                       has_id ? GFS_UFS_ABILITY_YES : GFS_UFS_ABILITY_NO);
        memcpy(version, stat.version, sizeof(stat.version));
    }
    return rc;
}

#define LINK_MODE 0644 /* of the file that stands in for a link which the origin can't have */

static bool has_mode(const struct gfs_ufs_access *access)
{
    return access != NULL && access->has_mode;
}

static bool has_owner(const struct gfs_ufs_access *access)
{
    return access != NULL && access->has_uid && access->has_gid;
}

/* A runtime's pods run as root without capabilities. */
static bool is_bound_by_modes(void)
{
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct data[_LINUX_CAPABILITY_U32S_3] = {{0}};

    return syscall(SYS_capget, &header, data) != 0 ||
           (data[CAP_TO_INDEX(CAP_DAC_OVERRIDE)].effective & CAP_TO_MASK(CAP_DAC_OVERRIDE)) == 0;
}

/* What stays this process's own it has to read again. */
static int set_access(int fd, bool directory, const struct gfs_ufs_access *access)
{
    mode_t mode = access->type == S_IFLNK ? LINK_MODE : access->mode & (directory ? 03777 : 0777);
    bool refused = has_owner(access) && fchown(fd, access->uid, access->gid) != 0;

    if (refused && errno != EPERM && errno != EINVAL) { /* INVAL: nobody in this user namespace */
        return -1;
    }
    if (refused || is_bound_by_modes()) {
        mode |= directory ? S_IRWXU : S_IRUSR;
    }
    return fchmod(fd, mode);
}

/* A symbolic link has an owner, and no mode. -1 with errno. */
static int own_link(int dir, const char *name, const struct gfs_ufs_access *access)
{
    return !has_owner(access) ||
                   fchownat(dir, name, access->uid, access->gid, AT_SYMLINK_NOFOLLOW) == 0 ||
                   errno == EPERM || errno == EINVAL
               ? 0
               : -1;
}

static int local_set_access(void *mount, const struct gfs_ufs_target *target,
                            char version[GFS_UFS_VERSION_MAX + 1], struct gfs_err *err)
{
    const struct gfs_ufs_access *access = target->access;
    const char *path = target->path;

    version[0] = '\0';
    if (!has_mode(access)) {
        return 0;
    }
    gfsi_local_revalidate(mount, path);

    const char *name = NULL;
    int dir gfs_auto_fd = gfsi_local_parent(mount, path, false, &name, NULL);
    struct gfs_ufs_stat stat;
    struct stat st;

    if (dir >= 0 && fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) == 0 && S_ISLNK(st.st_mode)) {
        return own_link(dir, name, access) == 0 ? 0 : gfsi_local_fail(mount, path, errno, err);
    }

    int fd gfs_auto_fd = gfsi_local_open(mount, path, O_RDONLY | O_NOFOLLOW, err);
    int rc = fd < 0 ? fd : gfsi_local_stat_fd(mount, path, fd, &stat, err);

    if (rc < 0) {
        return rc;
    }
    return set_access(fd, stat.type == GFS_UFS_DIRECTORY, access) == 0
               ? 0
               : gfsi_local_fail(mount, path, errno, err);
}

/* Whether the mode is from a listing. A file that was linked, or edited and renamed, has another name by now. */
static bool has_listed_mode(const struct gfs_ufs_access *access)
{
    return access != NULL && !access->has_mode && access->type == 0 && access->mode != 0;
}

/* Who could not read the file before can't read it now. */
static int keep_access(int dir, const char *name, int fd, const struct gfs_ufs_access *access)
{
    struct stat st;

    if (has_mode(access)) {
        return set_access(fd, false, access);
    }

    const bool replaces = fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) == 0 && S_ISREG(st.st_mode);
    const bool has_uid = access != NULL && access->has_uid;

    if (!replaces && !has_uid) {
        return 0;
    }

    const gid_t gid = has_owner(access) ? access->gid : replaces ? st.st_gid : (gid_t)-1;

    if (fchown(fd, has_uid ? access->uid : st.st_uid, gid) != 0 && errno != EPERM) {
        return -1;
    }
    if (!replaces) {
        return fchmod(fd, access->mode & 0777);
    }
    return fchmod(fd, st.st_mode & (has_listed_mode(access) ? access->mode | 0700 : 07777));
}

/* Copies the attributes "user.*" of the file that is replaced, as far as this process may read them, and its ACL: without that,
 * the mode would give the ACL's mask to the whole group. */
static int keep_attributes(int dir, const char *name, int fd)
{
    int old gfs_auto_fd = openat(dir, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    char *names gfs_auto_free = old >= 0 ? malloc(XATTR_LIST_MAX + XATTR_SIZE_MAX) : NULL;

    if (names == NULL) {
        return old >= 0 ? -1 : 0;
    }

    char *value = names + XATTR_LIST_MAX;
    ssize_t len = flistxattr(old, names, XATTR_LIST_MAX);

    for (ssize_t at = 0; at < len; at += (ssize_t)strlen(names + at) + 1) {
        bool kept =
            gfs_str_has_prefix(names + at, "user.") && strcmp(names + at, GFSI_UFS_MADE_BY) != 0;
        ssize_t size = kept ? fgetxattr(old, names + at, value, XATTR_SIZE_MAX) : -1;

        if (size >= 0 && fsetxattr(fd, names + at, value, (size_t)size, 0) < 0) {
            return -1;
        }
    }

    /* Last, since it may take the right to write. INVAL: it names a user that this user namespace lacks. */
    const ssize_t size = fgetxattr(old, GFSI_LOCAL_ACL, value, XATTR_SIZE_MAX);

    return size <= 0 || fsetxattr(fd, GFSI_LOCAL_ACL, value, (size_t)size, 0) == 0 ||
                   errno == EINVAL || errno == EPERM
               ? 0
               : -1;
}

/* Only "there must be none" can be asked for in the same step. Where a version is expected, or the file system
 * lacks that (NFS), a writer that comes between check() and this is overwritten. */
int gfsi_local_publish(struct gfsi_local *local, const struct gfs_ufs_target *target, int dir,
                       const char *temp, const char *name, char version[GFS_UFS_VERSION_MAX + 1],
                       struct gfs_err *err)
{
    bool none = target->replaces != NULL && target->replaces[0] == '\0';
    char there[GFS_UFS_VERSION_MAX + 1];
    int now = check(local, target, there, err);
    int rc = now == 0 ? renameat2(dir, temp, dir, name, none ? RENAME_NOREPLACE : 0) : 0;

    if (rc < 0 && none && errno == EINVAL) {
        gfsi_ufs_learn(&local->abilities, GFSI_CAN_RENAME_IF_ABSENT, GFS_UFS_ABILITY_NO);
        rc = renameat(dir, temp, dir, name);
    } else if (rc == 0 && now == 0 && none) {
        gfsi_ufs_learn(&local->abilities, GFSI_CAN_RENAME_IF_ABSENT, GFS_UFS_ABILITY_YES);
    }
    if (rc < 0 && errno == EEXIST) {
        now = check(local, target, there, err);
        errno = EEXIST;
    }
    if (now > 0) {
        memcpy(version, there, sizeof(there));
    }
    if (now < 0) {
        return now;
    }
    return (now == 0 && rc < 0) || fsync(dir) < 0 ? gfsi_local_fail(local, target->path, errno, err)
                                                  : now;
}

static int local_put_link(void *mount, const struct gfs_ufs_target *target, const char *text,
                          char version[GFS_UFS_VERSION_MAX + 1], struct gfs_err *err)
{
    struct gfsi_local *local = mount;
    char temp[GFSI_UFS_TEMP_MAX];
    const char *name = NULL;

    if (!gfsi_local_link_stays(local, target->path, text)) {
        return GFS_EUNSUPPORTED;
    }
    gfsi_local_revalidate(local, target->path);
    if (gfsi_local_has_link(local, target->path, text, version)) {
        return gfsi_local_sync_name(local, target->path, err);
    }

    int rc = check(local, target, version, err);
    int dir gfs_auto_fd = rc < 0 ? rc : gfsi_local_parent(local, target->path, true, &name, err);

    if (dir < 0) {
        return dir;
    }
    gfsi_ufs_temp_name(temp);
    if (symlinkat(text, dir, temp) < 0) { /* PERM: the file system has no links */
        return errno == EPERM ? GFS_EUNSUPPORTED : gfsi_local_fail(local, target->path, errno, err);
    }
    rc = own_link(dir, temp, target->access) == 0
             ? gfsi_local_publish(local, target, dir, temp, name, version, err)
             : gfsi_local_fail(local, target->path, errno, err);
    if (rc != 0) {
        unlinkat(dir, temp, 0);
        return rc < 0 ? rc : 0;
    }
    return gfsi_local_has_link(local, target->path, text, version)
               ? 0
               : gfs_err_set(err, GFS_ECHANGED, "%s: somebody else has replaced the link",
                             target->path);
}

/* An SMB mount gives all files one owner, and refuses what only an owner may do. */
static int take_access(int dir, const char *name, int fd, const struct gfs_ufs_access *access)
{
    struct stat st;
    const bool is_foreign = fstat(fd, &st) == 0 && st.st_uid != geteuid();

    return keep_attributes(dir, name, fd) == 0 &&
                   (keep_access(dir, name, fd, access) == 0 || (is_foreign && errno == EPERM))
               ? 0
               : -1;
}

static mode_t first_mode(const struct gfs_ufs_access *access)
{
    if (has_listed_mode(access)) {
        return (access->mode & 0777) | 0600;
    }
    return has_mode(access) ? 0600 : 0666;
}

static int local_put(void *mount, const struct gfs_ufs_target *target,
                     const struct gfs_ufs_source *source, char version[GFS_UFS_VERSION_MAX + 1],
                     struct gfs_err *err)
{
    struct gfsi_local *local = mount;
    char temp[GFSI_UFS_TEMP_MAX];
    const char *name = NULL;
    int rc = check(local, target, version, err);

    if (rc != 0) {
        return rc < 0 ? rc : gfsi_local_sync_name(local, target->path, err);
    }

    int dir gfs_auto_fd = gfsi_local_parent(local, target->path, true, &name, err);

    if (dir < 0) {
        return dir;
    }
    gfsi_ufs_temp_name(temp);

    int fd gfs_auto_fd =
        openat(dir, temp, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, first_mode(target->access));

    if (fd < 0) {
        return gfsi_local_fail(local, target->path, errno, err);
    }
    gfsi_local_hold(fd);
    rc = take_access(dir, name, fd, target->access) != 0
             ? gfsi_local_fail(local, target->path, errno, err)
             : 0;
    rc = rc < 0 ? rc : write_source(local, target->path, fd, source, err);
    rc = rc < 0 ? rc : finish(local, target, fd, version, err);
    rc = rc < 0 ? rc : gfsi_local_publish(local, target, dir, temp, name, version, err);
    if (rc != 0) {
        unlinkat(dir, temp, 0);
    }
    return rc < 0 ? rc : 0;
}

static void local_limits(const void *mount, struct gfs_ufs_write_limits *out)
{
    (void)mount;
    *out =
        (struct gfs_ufs_write_limits){.put_max = INT64_MAX, .keeps_holes = true, .renames = true};
}

const struct gfsi_ufs_writes gfsi_local_writes = {
    .limits = local_limits,
    .put = local_put,
    .put_link = local_put_link,
    .maker = local_maker,
    .set_access = local_set_access,
    .directory_access = gfsi_local_directory_access,
    .hard_link = gfsi_local_hard_link,
    .rename = gfsi_local_rename,
    .remove = gfsi_local_remove,
    .confirm_gone = gfsi_local_confirm_gone,
    .make_directory = gfsi_local_make_directory,
    .remove_directory = gfsi_local_remove_directory,
    .clean = gfsi_local_clean,
};
