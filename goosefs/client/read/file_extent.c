/* A local worker's descriptor of a complete extent. The worker is asked over its unix socket, on a
 * new connection each time: opens are rare beside reads, and a failed one leaves nothing behind.
 * The descriptor is checked before use, because the kernel may serve applications from it without
 * us. */
#include "read/file_priv.h"
#include "read/here.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>

#define ASK_NS (1 * GFS_NS_PER_S)
#define LEAVE_NS                                                                                   \
    (5 * GFS_NS_PER_S) /* a worker that hangs or breaks the protocol is not asked again */
#define ASK_ID 1

#define ASKED_MAX     3  /* workers on this machine that are asked for one extent */
#define LOOKED_AT_MAX 64 /* ... among so many behind those it is placed on */

static bool is_left_alone(struct gfsi_client_worker *worker)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&worker->mutex);
    return worker->local_until > gfs_clock_mono();
}

static void leave_alone(struct gfsi_client_worker *worker)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&worker->mutex);
    worker->local_until = gfs_clock_mono() + LEAVE_NS;
}

static int check_fd(int fd, uint64_t length, struct gfs_err *err)
{
    struct stat st;
    if (fstat(fd, &st) < 0) {
        return gfs_err_set_errno(err, errno, "cannot look at the worker's descriptor");
    }
    const int flags = fcntl(fd, F_GETFL);
    if (flags < 0 || (flags & O_ACCMODE) != O_RDONLY || (flags & O_PATH) != 0 ||
        !S_ISREG(st.st_mode) || (uint64_t)st.st_size != length) {
        return gfs_err_set(err, GFS_EPROTO,
                           "the worker's descriptor is not the extent's file, read-only");
    }
    return 0;
}

/* One request and its answer. */
static int ask(struct gfs_client_file *file, struct gfsi_client_conn *conn, uint64_t extent,
               uint64_t length, int64_t deadline, int *out_fd, struct gfs_err *err)
{
    struct gfs_client *client = file->client;
    struct gfsi_client_ticket *ticket = gfsi_client_ticket_get(file);
    const struct gfsi_client_ask what = {.client = client, .ticket = ticket, .type = GFS_DATA_OPEN};
    const struct gfsi_client_chunk chunk = {.offset = extent * GFS_EXTENT_SIZE, .length = 1};
    struct gfs_buf out gfs_auto_buf;
    gfs_buf_init(&out, sizeof(struct gfs_data_header) + GFS_DATA_BODY_MAX);
    gfsi_client_request_put(&out, &what, ASK_ID, &chunk);
    gfsi_client_ticket_put(file, ticket);
    if (out.error < 0) {
        return gfs_err_set(err, out.error, "out of memory");
    }
    int rc = gfsi_client_conn_send(client, conn, out.data, out.len, deadline, err);
    if (rc < 0) {
        return rc;
    }

    struct gfs_data_header header;
    int fd gfs_auto_fd = -1;
    rc = gfsi_client_here_header(client, conn, &header, &fd, deadline, err);
    if (rc < 0) {
        return rc;
    }
    struct gfs_data_opened opened;
    const bool failed = header.status < 0;
    if (header.magic != GFS_DATA_MAGIC || header.type != GFS_DATA_OPEN || header.id != ASK_ID ||
        header.status > 0 || (fd >= 0) == failed ||
        (!failed && header.body_len != sizeof(opened))) {
        return gfsi_client_request_invalid(conn, err);
    }
    if (failed) {
        return gfsi_client_request_failure(client, conn, &header, deadline, err);
    }
    rc = gfsi_client_conn_recv(client, conn, &opened, sizeof(opened), deadline, err);
    if (rc < 0) {
        return rc;
    }
    const bool whole = opened.extent_offset == 0 && opened.extent_length == file->length;
    if (!whole && (opened.extent_offset != chunk.offset || opened.extent_length != length)) {
        return gfs_err_set(err, GFS_EPROTO, "the worker opened another extent");
    }
    rc = check_fd(fd, opened.extent_length, err);
    if (rc == 0) {
        *out_fd = GFS_TAKE_FD(fd);
    }
    return rc;
}

/* On each machine the path may lead to another worker: any may have the extent. */
static int ask_worker(struct gfs_client_file *file, const struct gfsi_client_workers *workers,
                      struct gfsi_client_worker *worker, uint64_t extent, uint64_t length,
                      int64_t deadline, int *out_fd, struct gfs_err *err)
{
    if (is_left_alone(worker)) {
        return gfs_err_set(err, GFS_EUNAVAIL, "the worker failed to answer a moment ago");
    }
    struct gfsi_client_conn conn = {.fd = -1};
    int rc = gfsi_client_here_connect(worker->local_socket, &conn.fd, err);
    if (rc < 0) {
        return rc;
    }
    rc = gfsi_client_proof_check(file->client, worker, workers, &conn, deadline, err);
    rc = rc == 0 ? ask(file, &conn, extent, length, deadline, out_fd, err) : rc;
    close(conn.fd);
    if (rc == GFS_ETIMEOUT || rc == GFS_EPROTO) {
        leave_alone(worker);
    }
    return rc;
}

/* The workers with a socket that may be on this machine, each socket once: in the order of the
 * extent, then others, which may have read the extent while its own worker was away. */
static size_t find_sockets(const struct gfsi_client_workers *workers, uint64_t inode_id,
                           uint64_t extent, struct gfsi_client_worker **out)
{
    struct gfsi_client_worker *order[GFSI_CANDIDATES_MAX];
    const size_t first = gfsi_client_file_candidates(workers, inode_id, extent, order);
    const size_t all =
        first + (workers->n_placed < LOOKED_AT_MAX ? workers->n_placed : LOOKED_AT_MAX);
    size_t n = 0;
    for (size_t i = 0; i < all; i++) {
        struct gfsi_client_worker *worker = i < first ? order[i] : workers->list[i - first];
        bool skip = worker->local_socket[0] == '\0';
        for (size_t k = 0; k < n && !skip; k++) {
            skip = strcmp(out[k]->local_socket, worker->local_socket) == 0;
        }
        if (!skip) {
            out[n++] = worker;
        }
    }
    return n;
}

static int ask_local(struct gfs_client_file *file, const struct gfsi_client_workers *workers,
                     uint64_t extent, uint64_t length, int64_t deadline, int *out_fd,
                     struct gfs_err *err)
{
    struct gfsi_client_worker *order[GFSI_CANDIDATES_MAX + LOOKED_AT_MAX];
    const size_t n = find_sockets(workers, file->inode_id, extent, order);
    int rc = gfs_err_set(err, GFS_EUNSUPPORTED, "no worker has a local socket");
    for (size_t i = 0, asked = 0; i < n && asked < ASKED_MAX; i++) {
        struct gfs_err one = GFS_ERR_INIT;
        const int now = ask_worker(file, workers, order[i], extent, length, deadline, out_fd, &one);
        if (now == 0) {
            return 0;
        }
        /* The first answer counts; "no such socket here" is none. */
        if (rc == GFS_EUNSUPPORTED) {
            rc = gfs_err_set(err, now, "%s", gfs_err_text(&one, now));
        }
        asked += now != GFS_EUNSUPPORTED ? 1 : 0;
        if (gfs_clock_mono() >= deadline) {
            break;
        }
    }
    return rc;
}

int gfs_client_file_open_extent(struct gfs_client_file *file, uint64_t extent, int64_t deadline,
                                int *out_fd, uint64_t *out_length, struct gfs_err *err)
{
    const uint64_t offset = extent * GFS_EXTENT_SIZE;
    if (extent > UINT64_MAX / GFS_EXTENT_SIZE || offset >= file->length) {
        return gfs_err_set(err, GFS_ERANGE, "the file has no such extent");
    }
    pthread_mutex_lock(&file->mutex);
    const bool written = file->ticket->n_workers > 0;
    pthread_mutex_unlock(&file->mutex);
    if (written) {
        return gfs_err_set(err, GFS_EUNSUPPORTED,
                           "the file has no extents before its origin has it");
    }
    const uint64_t left = file->length - offset;
    const uint64_t length = left < GFS_EXTENT_SIZE ? left : GFS_EXTENT_SIZE;
    const int64_t limit = gfs_clock_mono() + ASK_NS;
    deadline = deadline != 0 && deadline < limit ? deadline : limit;

    struct gfsi_client_workers *workers = gfsi_client_workers_get(file->client, deadline, err);
    if (workers == NULL) {
        return err != NULL ? err->code : GFS_EUNAVAIL;
    }
    const int rc = ask_local(file, workers, extent, length, deadline, out_fd, err);
    gfsi_client_workers_release(file->client, workers);
    if (rc == 0) {
        struct stat st;
        const bool whole = fstat(*out_fd, &st) == 0 && (uint64_t)st.st_size == file->length;
        *out_length = whole ? file->length : length;
    }
    return rc;
}
