/* The data server's listening sockets. */
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/listen.h>
#include <gfs/base/log.h>
#include <gfs/base/str.h>

#include "server/port_owner.h"
#include "server/server_priv.h"

#define BACKLOG    512
#define UNSENT     (128u << 20) /* bytes that wait in the kernel for clients to take them */
#define UNSENT_MIN (128u << 10) /* ... of one connection */

int gfsi_worker_server_listen_tcp(struct gfsi_worker_server *server, const char *address,
                                  struct gfs_err *err)
{
    struct sockaddr_in6 bound = {.sin6_port = 0};
    char holder[GFSI_HOLDER_MAX] = "another process";
    const int fd = gfs_listen_tcp(address, BACKLOG, &bound, err);

    if (fd == GFS_EBUSY) {
        gfsi_worker_find_holder((struct sockaddr *)&bound, holder);
        return gfs_err_set(err, GFS_EBUSY, "address %s is in use by %s", address, holder);
    }
    if (fd < 0) {
        return fd;
    }
    server->tcp = fd;
    server->port = ntohs(bound.sin6_port);
    return 0;
}

/* Without this the connections of a machine that lost its power would stay for ever: the idle ones are
 * asked for a sign of life, and bytes that nobody acknowledges end the others.
 *
 * Of what a slow client does not take, the kernel keeps up to 4 MiB for each connection. When it has no memory
 * left for that, all connections of the machine stand still. So the more there are, the less each gets. */
void gfsi_worker_server_tune_tcp(const struct gfsi_worker_server *server, int fd)
{
    int on = 1;
    int dead_s = (int)(server->dead_ns / GFS_NS_PER_S);
    int idle_s = dead_s / 2 > 0 ? dead_s / 2 : 1;
    int interval_s = dead_s / 6 > 0 ? dead_s / 6 : 1;
    int count = 3;
    unsigned dead_ms = (unsigned)(server->dead_ns / GFS_NS_PER_MS);
    unsigned share = UNSENT / (server->n_conns + 1);
    unsigned unsent = share > UNSENT_MIN ? share : UNSENT_MIN;

    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof(on));
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &idle_s, sizeof(idle_s));
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &interval_s, sizeof(interval_s));
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &count, sizeof(count));
    setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &dead_ms, sizeof(dead_ms));
    setsockopt(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &unsent, sizeof(unsent));
}

/* A socket file on which no process listens is left over from a crash. */
int gfsi_worker_server_listen_local(struct gfsi_worker_server *server, const char *path,
                                    uint32_t group, struct gfs_err *err)
{
    struct sockaddr_un addr = {.sun_family = AF_UNIX};
    struct stat st;

    if (path[0] == '\0') {
        return 0;
    }
    if (gfs_str_copy(addr.sun_path, sizeof(addr.sun_path), path) < 0 ||
        gfs_str_copy(server->local_socket, sizeof(server->local_socket), path) < 0) {
        return gfs_err_set(err, GFS_ENAMETOOLONG, "socket path '%s' is longer than %zu bytes", path,
                           sizeof(addr.sun_path) - 1);
    }

    if (lstat(path, &st) == 0) {
        int probe gfs_auto_fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

        if (!S_ISSOCK(st.st_mode)) {
            return gfs_err_set(err, GFS_EEXIST, "%s is there and is not a socket", path);
        }
        if (connect(probe, (const struct sockaddr *)&addr, sizeof(addr)) == 0) {
            return gfs_err_set(err, GFS_EBUSY, "socket %s is in use by another process", path);
        }
        unlink(path);
    }

    int fd gfs_auto_fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

    if (bind(fd, (const struct sockaddr *)&addr, sizeof(addr)) < 0 || listen(fd, BACKLOG) < 0) {
        if (gfs_err_from_errno(errno) == GFS_ENOSPC) { /* only a worker that runs frees room */
            gfs_warn("worker",
                     "the disk has no room for a unix socket, clients on this node use TCP",
                     "socket=%s", GFS_Q(path));
            return 0;
        }
        return errno == EADDRINUSE
                   ? gfs_err_set(err, GFS_EBUSY, "socket %s is in use by another process", path)
                   : gfs_err_set_errno(err, errno, "cannot listen on %s", path);
    }
    chmod(path, 0660); /* a user that may connect may read every cached file */
    if (group != 0 && lchown(path, (uid_t)-1, group) != 0) {
        gfs_info("worker", "clients of other users use TCP: the socket's group cannot be changed",
                 "socket=%s group=%u errno=%d", GFS_Q(path), group, errno);
    }
    server->unix_fd = GFS_TAKE_FD(fd);
    return 0;
}
