/* A worker on this machine. Its answers to reads name a place in a file and carry a descriptor of that file: the bytes
 * cross no socket.
 *
 * The path of its unix socket may also lead to another worker, of another machine's cluster directory. So the worker
 * proves who it is, as over TCP. One that does not is asked over TCP. */
#include "read/here.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/fds.h>
#include <gfs/base/file.h>
#include <gfs/client/data_proto.h>

#define LOOK_NS  (1 * GFS_NS_PER_S)    /* a worker that hangs does not delay a read for longer */
#define HURRY_NS (20 * GFS_NS_PER_MS)  /* ... or a write */
#define AGAIN_NS (30 * GFS_NS_PER_S)   /* until the next look for a worker that is not here */
#define FIND_NS  (200 * GFS_NS_PER_MS) /* ... or a new list of workers */
#define SOON_NS  (1 * GFS_NS_PER_S)    /* ... that has just started, and has no keys yet */

int gfsi_client_here_connect(const char *path, int *out_fd, struct gfs_err *err)
{
    struct sockaddr_un addr = {.sun_family = AF_UNIX};
    memcpy(addr.sun_path, path, strnlen(path, sizeof(addr.sun_path) - 1));

    int fd gfs_auto_fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0) {
        return gfs_err_set_errno(err, errno, "cannot create a socket");
    }
    if (connect(fd, (const struct sockaddr *)&addr, sizeof(addr)) < 0) {
        const bool absent =
            errno == ENOENT || errno == ENOTDIR || errno == EACCES || errno == EPERM;
        const int code = absent ? GFS_EUNSUPPORTED : GFS_EUNAVAIL;
        gfs_err_set_errno(err, errno, "cannot connect to %s", path);
        if (err != NULL) {
            err->code = code;
        }
        return code;
    }
    *out_fd = GFS_TAKE_FD(fd);
    return 0;
}

/* The one descriptor of a message, or -1. More than one: all are closed, and GFS_EPROTO. */
static int take_fd(struct msghdr *msg, int *out_fd)
{
    int fds[2] = {-1, -1};
    const size_t n = gfs_fds_take(msg, fds, 2);
    if (n > 1 || (msg->msg_flags & MSG_CTRUNC) != 0) {
        for (size_t i = 0; i < n; i++) {
            close(fds[i]);
        }
        return GFS_EPROTO;
    }
    *out_fd = fds[0];
    return 0;
}

int gfsi_client_here_header(struct gfs_client *client, struct gfsi_client_conn *conn,
                            struct gfs_data_header *header, int *out_fd, int64_t deadline,
                            struct gfs_err *err)
{
    struct iovec iov = {.iov_base = header, .iov_len = sizeof(*header)};
    union gfs_fds_space space;
    struct msghdr msg = {.msg_iov = &iov, .msg_iovlen = 1};
    ssize_t n = -1;
    gfs_fds_expect(&msg, &space);
    do {
        const int rc = gfsi_client_conn_readable(client, conn, deadline, err);
        if (rc < 0) {
            conn->broken = rc;
            return rc;
        }
        n = recvmsg(conn->fd, &msg, MSG_CMSG_CLOEXEC);
    } while (n < 0 && (errno == EINTR || errno == EAGAIN));
    if (n <= 0) {
        conn->broken = GFS_EUNAVAIL;
        return gfs_err_set(err, GFS_EUNAVAIL, "the worker closed the connection");
    }

    int fd gfs_auto_fd = -1;
    if (take_fd(&msg, &fd) < 0) {
        conn->broken = GFS_EPROTO;
        return gfs_err_set(err, GFS_EPROTO, "the worker sent more than one descriptor");
    }
    const int rc = gfsi_client_conn_recv(client, conn, (char *)header + n,
                                         sizeof(*header) - (size_t)n, deadline, err);
    if (rc == 0) {
        *out_fd = GFS_TAKE_FD(fd);
    }
    return rc;
}

int gfsi_client_here_open(struct gfs_client *client, struct gfsi_client_worker *worker,
                          bool hurries, int64_t deadline, int *out_fd)
{
    const int64_t now = gfs_clock_mono();
    pthread_mutex_lock(&worker->mutex);
    const bool look = worker->local_socket[0] != '\0' && worker->away_until <= now &&
                      (!hurries || worker->slow_until <= now);
    pthread_mutex_unlock(&worker->mutex);
    if (!look) {
        return GFS_EUNSUPPORTED;
    }

    struct gfsi_client_conn conn = {.fd = -1};
    const int64_t limit = now + (hurries ? HURRY_NS : LOOK_NS);
    deadline = deadline < limit ? deadline : limit;
    int rc = gfsi_client_here_connect(worker->local_socket, &conn.fd, NULL);
    if (rc == 0) {
        rc = gfsi_client_proof_check(client, worker, NULL, &conn, deadline, NULL);
    }
    if (rc == 0) {
        *out_fd = conn.fd;
        return 0;
    }
    const bool soon = conn.fd >= 0 && rc == GFS_EUNAVAIL;
    if (conn.fd >= 0) {
        close(conn.fd);
    }
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&worker->mutex);
    if (hurries && rc == GFS_ETIMEOUT) {
        worker->slow_until = gfs_clock_mono() + SOON_NS; /* readers may still find it here */
    } else {
        worker->away_until = gfs_clock_mono() + (soon ? SOON_NS : AGAIN_NS);
    }
    return rc;
}

/* GFS_EUNSUPPORTED: this machine has no such socket. */
static int ask_id(struct gfs_client *client, const char *path, int64_t deadline, uint32_t *out)
{
    struct gfsi_client_conn conn = {.fd = -1};
    int rc = path[0] != '\0' ? gfsi_client_here_connect(path, &conn.fd, NULL) : GFS_EUNSUPPORTED;
    if (rc == 0) {
        rc = gfsi_client_proof_claimed_id(client, &conn, deadline, out);
        close(conn.fd);
    }
    return rc;
}

/* In a cluster all workers have the same path, which is asked once. */
void gfsi_client_here_find(struct gfs_client *client, const struct gfsi_client_workers *workers)
{
    const int64_t deadline = gfs_clock_mono() + FIND_NS;
    const char *path = NULL;
    uint32_t half = 0;
    int rc = 0;
    for (size_t i = 0; i < workers->n_placed; i++) {
        struct gfsi_client_worker *worker = workers->list[i];
        if (atomic_load(&worker->place) != GFSI_WORKER_UNKNOWN) {
            continue;
        }
        if (path == NULL || strcmp(path, worker->local_socket) != 0) {
            path = worker->local_socket;
            rc = ask_id(client, path, deadline, &half);
        }
        if (rc == 0 && half == (uint32_t)worker->id) {
            atomic_store(&worker->place, GFSI_WORKER_HERE);
        } else if (rc == 0 || rc == GFS_EUNSUPPORTED) {
            atomic_store(&worker->place, GFSI_WORKER_ELSEWHERE);
        }
    }
}

int gfsi_client_here_read(struct gfs_client *client, struct gfsi_client_conn *conn, int fd,
                          char *buf, size_t len, int64_t deadline, struct gfs_err *err)
{
    struct gfs_data_place place;
    struct stat st;
    const int rc = gfsi_client_conn_recv(client, conn, &place, sizeof(place), deadline, err);
    if (rc < 0) {
        return rc;
    }
    if (fstat(fd, &st) < 0 || !S_ISREG(st.st_mode) || place.offset > INT64_MAX - len) {
        conn->broken = GFS_EPROTO;
        return gfs_err_set(err, GFS_EPROTO, "the worker's descriptor is of no file");
    }
    const ssize_t n = gfs_pread_all(fd, buf, len, (off_t)place.offset);
    if (n != (ssize_t)len) {
        /* A writer may have cut the file. The next request finds the origin's bytes. */
        return n >= 0 ? gfs_err_set(err, GFS_EABORTED, "the worker's file is too short")
                      : gfs_err_set(err, GFS_EIO, "cannot read the worker's file: %s",
                                    strerrordesc_np(errno));
    }
    return 0;
}
