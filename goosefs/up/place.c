/* Checks of the machine, paths, and the lock of a data set. */
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <gfs/base/assert.h>
#include <gfs/base/auto.h>
#include <gfs/base/file.h>
#include <gfs/base/str.h>

#include "up_priv.h"

#define FUSE_DEVICE makedev(10, 229) /* Documentation/admin-guide/devices.txt */
#define FORMAT      "goosefs up state 1"
#define CLIENT_USER "64532" /* GFS_LAUNCH_ID; workers give their sockets to this group */

void gfsi_up_path(char out[GFSI_UP_PATH_MAX], const char *fmt, ...)
{
    va_list ap;

    va_start(ap, fmt);

    int len = vsnprintf(out, GFSI_UP_PATH_MAX, fmt, ap);

    va_end(ap);
    GFS_ASSERT_LT(len, GFSI_UP_PATH_MAX);
}

int gfsi_up_check_machine(const char *bin, struct gfs_err *err)
{
    struct stat st;

    if (geteuid() != 0) {
        return gfs_err_set(err, GFS_EPERM, "mounting needs root: run it as root");
    }
    if (stat("/dev/fuse", &st) < 0 || !S_ISCHR(st.st_mode) || st.st_rdev != FUSE_DEVICE) {
        return gfs_err_set(err, GFS_ENOENT,
                           "/dev/fuse is missing: load the fuse module (modprobe fuse), or give "
                           "the container the device");
    }

    for (int role = 0; role < GFSI_UP_ROLES; role++) {
        char path[GFSI_UP_PATH_MAX];

        gfsi_up_path(path, "%s/%s", bin, gfsi_up_program((enum gfsi_up_role)role));
        if (access(path, X_OK) < 0) {
            return gfs_err_set(err, GFS_ENOENT,
                               "cannot run %s: %s. Install all programs in one directory", path,
                               strerror(errno));
        }
    }

    return 0;
}

/* The values of encryptOptions, where masters and workers look for them. */
int gfsi_up_check_secrets(const struct gfs_object *dataset, struct gfs_err *err)
{
    for (size_t m = 0; m < dataset->dataset->n_mounts; m++) {
        const struct gfs_kvs *secrets = &dataset->dataset->mounts[m].secrets;

        for (size_t i = 0; i < secrets->n; i++) {
            char path[GFSI_UP_PATH_MAX];

            gfsi_up_path(path, GFS_SECRETS_DIR "/%s", secrets->items[i].value);
            if (access(path, R_OK) < 0) {
                return gfs_err_set(
                    err, GFS_ENOENT,
                    "encryptOptions: this machine has no Secrets. Write the value of "
                    "%s to the file %s, for root alone",
                    secrets->items[i].key, path);
            }
        }
    }

    return 0;
}

int gfsi_up_absolute(const char *path, char out[GFSI_UP_PATH_MAX], struct gfs_err *err)
{
    if (path[0] == '\0') {
        return gfs_err_set(err, GFS_EINVAL, "the name of a directory is empty");
    }

    char joined[GFSI_UP_PATH_MAX * 2];
    char *cwd gfs_auto_free = path[0] == '/' ? NULL : getcwd(NULL, 0);
    int rc = gfs_path_join(joined, sizeof(joined), cwd != NULL ? cwd : "/", path);

    rc = rc < 0 ? rc : gfs_path_normalize(joined, out, GFSI_UP_PATH_MAX);
    if (rc == 0 && strlen(out) > GFSI_UP_DIR_MAX) {
        rc = GFS_ENAMETOOLONG;
    }

    return rc < 0 ? gfs_err_set(err, rc, "'%.100s' is not a usable path: at most %d bytes", path,
                                GFSI_UP_DIR_MAX)
                  : 0;
}

int gfsi_up_own_bin(char out[GFSI_UP_PATH_MAX], struct gfs_err *err)
{
    ssize_t n = readlink("/proc/self/exe", out, GFSI_UP_DIR_MAX);

    if (n <= 0 || n == GFSI_UP_DIR_MAX) {
        return gfs_err_set(err, GFS_EIO,
                           "cannot find the directory of the programs by "
                           "/proc/self/exe: is /proc mounted?");
    }

    out[n] = '\0';
    *strrchr(out, '/') = '\0';
    return 0;
}

/* May any user walk to `path`? */
static bool open_to_others(const char *path)
{
    char dir[GFSI_UP_PATH_MAX];
    char *slash = dir;
    struct stat st;

    gfsi_up_path(dir, "%s", path);
    while (slash != NULL && stat(dir[0] != '\0' ? dir : "/", &st) == 0 && st.st_mode & S_IXOTH) {
        slash = strrchr(dir, '/');
        if (slash != NULL) {
            *slash = '\0';
        }
    }

    return slash == NULL;
}

const char *gfsi_up_client_user(const char *bin, const char *dir)
{
    return open_to_others(bin) && open_to_others(dir) ? CLIENT_USER : "0";
}

bool gfsi_up_mountpoint(const char *dir, char out[GFSI_UP_PATH_MAX])
{
    char path[GFSI_UP_PATH_MAX];

    gfsi_up_path(path, "%s/mount", dir);

    ssize_t n = readlink(path, out, GFSI_UP_PATH_MAX - 1);

    out[n > 0 ? n : 0] = '\0';
    return n > 0;
}

/* ---- the lock ---- */

static int open_lock(const char *dir, int flags)
{
    char path[GFSI_UP_PATH_MAX];

    gfsi_up_path(path, "%s/lock", dir);
    return open(path, flags | O_CLOEXEC, 0600);
}

/* fcntl's lock, of which the kernel tells whose it is. */
pid_t gfsi_up_supervisor(const char *dir)
{
    int fd gfs_auto_fd = open_lock(dir, O_RDWR);
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};

    return fd >= 0 && fcntl(fd, F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK ? lock.l_pid : 0;
}

/* Only a program that knows the directory's format may change it. A directory without FORMAT is of
 * version 1, so a full disk that keeps the file from being written does not stop `down`. */
int gfsi_up_check_format(const char *dir, struct gfs_err *err)
{
    struct gfs_buf text gfs_auto_buf;
    char path[GFSI_UP_PATH_MAX];

    gfs_buf_init(&text, 256);
    gfsi_up_path(path, "%s/FORMAT", dir);

    int rc = gfs_file_read(path, &text, err);

    if (rc == GFS_ENOENT) {
        gfs_file_write_atomic(path, FORMAT "\n", strlen(FORMAT "\n"), 0644, NULL);
        return 0;
    }
    if (rc == 0 && strcmp(gfs_buf_str(&text), FORMAT "\n") != 0) {
        return gfs_err_set(
            err, GFS_EPRECONDITION,
            "%s was written by a newer version of goosefs (its FORMAT is not '" FORMAT
            "'): use that version",
            dir);
    }

    return rc;
}

int gfsi_up_lock(const char *dir, int *out_fd, struct gfs_err *err)
{
    int fd gfs_auto_fd = open_lock(dir, O_RDWR | O_CREAT);
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};

    if (fd < 0) {
        return gfs_err_set_errno(err, errno, "cannot open the lock in %s", dir);
    }
    if (fcntl(fd, F_SETLK, &lock) < 0) {
        return gfs_err_set(err, GFS_EBUSY,
                           "%s is in use by another 'goosefs up' (pid %d): 'goosefs down %s' stops "
                           "it",
                           dir, (int)gfsi_up_supervisor(dir), strrchr(dir, '/') + 1);
    }

    int rc = gfsi_up_check_format(dir, err);

    if (rc == 0) {
        *out_fd = GFS_TAKE_FD(fd);
    }
    return rc;
}

/* ---- all data sets ---- */

bool gfsi_up_owned(const char *dir)
{
    struct stat st;

    return lstat(dir, &st) == 0 && S_ISDIR(st.st_mode) && st.st_uid == geteuid() &&
           (st.st_mode & S_IWOTH) == 0 && ((st.st_mode & S_IWGRP) == 0 || st.st_gid == getegid());
}

/* What `ps` and `down` find in a directory decides what is stopped and removed, so those that others
 * can write to are left alone. Without root nothing reliable can be said about root's. */
static int visit(const char *key, const char *dir, gfsi_up_each_fn each, void *arg,
                 struct gfs_err *err)
{
    char run[GFSI_UP_PATH_MAX];

    gfsi_up_path(run, "%s/run", dir);
    if (access(run, F_OK) < 0) {
        return 0;
    }
    if (!gfsi_up_owned(dir)) {
        return geteuid() == 0
                   ? 0
                   : gfs_err_set(err, GFS_EPERM, "%s belongs to another user: run it as root", dir);
    }

    return each(arg, key, dir);
}

static int is_data_set(const struct dirent *e)
{
    return e->d_name[0] != '.' && (e->d_type == DT_DIR || e->d_type == DT_UNKNOWN);
}

int gfsi_up_each(const char *state_dir, gfsi_up_each_fn each, void *arg, struct gfs_err *err)
{
    char root[GFSI_UP_PATH_MAX];
    struct dirent **list = NULL;
    int rc = gfsi_up_absolute(state_dir, root, err);
    int n = rc < 0 ? 0 : scandir(root, &list, is_data_set, alphasort);

    if (n < 0 && errno != ENOENT) {
        return gfs_err_set_errno(err, errno, "cannot read %s", root);
    }

    for (int i = 0; i < n; i++) {
        char dir[GFSI_UP_PATH_MAX];

        gfsi_up_path(dir, "%s/%s", root, list[i]->d_name);
        rc = rc == 0 ? visit(list[i]->d_name, dir, each, arg, err) : rc;
        free(list[i]);
    }

    free(list);
    return rc;
}
