#include "session_file.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include <gfs/base/auto.h>

/* A client that shrank the file would make the keeper's reads of it fatal. */
#define SEALS (F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_SEAL)

static int map(int fd, struct gfs_session **out, struct gfs_err *err)
{
    struct gfs_session *session =
        mmap(NULL, sizeof(*session), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);

    if (session == MAP_FAILED) {
        return gfs_err_set_errno(err, errno, "mapping the session memfd");
    }
    *out = session;
    return 0;
}

int gfsi_keeper_session_new(uint32_t max_read, int *out_fd, struct gfs_session **out,
                            struct gfs_err *err)
{
    int fd gfs_auto_fd = memfd_create("gfs-session", MFD_CLOEXEC | MFD_ALLOW_SEALING);
    uint64_t cookie;

    if (fd < 0 || ftruncate(fd, sizeof(struct gfs_session)) != 0 ||
        fcntl(fd, F_ADD_SEALS, SEALS) != 0 ||
        getrandom(&cookie, sizeof(cookie), 0) != sizeof(cookie)) {
        return gfs_err_set_errno(err, errno, "session memfd");
    }

    int rc = map(fd, out, err);

    if (rc == 0) {
        (*out)->magic = GFS_SESSION_MAGIC;
        (*out)->version = GFS_SESSION_VERSION;
        (*out)->size = sizeof(struct gfs_session);
        (*out)->max_read = max_read;
        (*out)->cookie = cookie;
        *out_fd = GFS_TAKE_FD(fd);
    }
    return rc;
}

int gfsi_keeper_session_take(int fd, uint64_t cookie, struct gfs_session **out, struct gfs_err *err)
{
    struct gfs_session *session = NULL;
    int seals = fcntl(fd, F_GET_SEALS);
    struct stat st;

    /* Only a memfd has seals: fstat asks no file system that could make us wait. */
    if (seals < 0 || (seals & SEALS) != SEALS || fstat(fd, &st) != 0 ||
        st.st_size > (off_t)sizeof(*session) || st.st_size < (off_t)GFS_SESSION_SIZE_MIN) {
        return gfs_err_set(err, GFS_EPROTO, "no session memfd");
    }

    int rc = map(fd, &session, err);

    if (rc != 0) {
        return rc;
    }
    if (session->magic != GFS_SESSION_MAGIC || session->version != GFS_SESSION_VERSION ||
        session->cookie != cookie) {
        munmap(session, sizeof(*session));
        return gfs_err_set(err, GFS_EPROTO, "another session");
    }
    *out = session;
    return 0;
}

int gfsi_keeper_session_same(int ours, int theirs, struct gfs_err *err)
{
    struct stat a, b;

    if (fcntl(theirs, F_GET_SEALS) < 0 || fstat(ours, &a) != 0 || fstat(theirs, &b) != 0 ||
        a.st_dev != b.st_dev || a.st_ino != b.st_ino) {
        return gfs_err_set(err, GFS_EPROTO, "another session");
    }
    return 0;
}

void gfsi_keeper_session_free(int fd, struct gfs_session *session)
{
    if (session != NULL) {
        munmap(session, sizeof(*session));
    }
    if (fd >= 0) {
        close(fd);
    }
}
