/* A writer that is killed leaves its file under a name of its own. Each writer has a lock on it, which ends with the
 * process. So a file without a lock is nobody's any more. Some volumes keep locks to one machine: there, its age has to
 * tell the same. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/log.h>

#include "local/local.h"

#define AGE 3600 /* s since the last byte */

void gfsi_local_hold(int fd)
{
    (void)flock(fd, LOCK_EX | LOCK_NB); /* where there are no locks, the age has to do */
}

/* A hard link has the date of its file's bytes. */
static bool is_old(const struct stat *st)
{
    return (st->st_nlink > 1 ? st->st_ctim : st->st_mtim).tv_sec + AGE < time(NULL);
}

static bool is_given_up(int dir, const char *name)
{
    int fd gfs_auto_fd = openat(dir, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    struct stat st;

    if (fd < 0 && errno == ELOOP) { /* a link, which can't be locked */
        return fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) == 0 && is_old(&st);
    }
    return fd >= 0 && fstat(fd, &st) == 0 && S_ISREG(st.st_mode) && is_old(&st) &&
           (flock(fd, LOCK_SH | LOCK_NB) == 0 || errno != EWOULDBLOCK);
}

int gfsi_local_clean(void *mount, const char *path, struct gfs_err *err)
{
    const struct gfsi_local *local = mount;
    int fd gfs_auto_fd = gfsi_local_open(local, path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW, err);
    DIR *dir gfs_auto_dir = fd < 0 ? NULL : fdopendir(fd);
    const struct dirent *entry = NULL;
    int n = 0;

    if (dir == NULL) {
        return fd < 0 ? fd : gfsi_local_fail(local, path, errno, err);
    }
    GFS_TAKE_FD(fd); /* owned by dir */
    while (!atomic_load(&local->cancelled) && (entry = readdir(dir)) != NULL) {
        if (gfsi_ufs_is_own_temp(entry->d_name) && is_given_up(dirfd(dir), entry->d_name) &&
            unlinkat(dirfd(dir), entry->d_name, 0) == 0) {
            gfs_info("ufs", "removed what a killed writer had left", "path=%s name=%s", GFS_Q(path),
                     GFS_Q(entry->d_name));
            n++;
        }
    }
    return n;
}
