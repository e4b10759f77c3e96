/* Mutual TLS 1.3 on a socket, with calls that behave like recv(2) and send(2).
 *
 *     gfs_tls_new -> gfs_tls_connect, gfs_tls_accept... -> gfs_tls_stream_free... -> gfs_tls_free
 *
 * The caller owns the socket and passes it to each call. A call blocks only if the socket does. A NULL stream is plain text,
 * so one code path serves both. Two things differ from a socket:
 *
 *   - A stream reads ahead. Ask gfs_tls_has_input before you wait for the socket.
 *   - A stream encrypts ahead. The next send must begin with the bytes that the last one has not taken.
 *
 * Failures are -1 and errno. EINTR: call again. EPROTO: TLS has failed, and the socket is shut down.
 *
 * Thread: any for struct gfs_tls. After its handshake, one thread may receive from a stream while another one sends. */
#ifndef GFS_TLS_TLS_H
#define GFS_TLS_TLS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>
#include <sys/types.h>

#include <gfs/base/err.h>

#ifdef __cplusplus
extern "C" {
#endif

#define GFS_TLS_FIRST_BYTE 0x16         /* that a TLS client sends: RFC 8446, section 5.1 */
#define GFS_TLS_BATCH      (128u << 10) /* plain bytes that one system call moves at most */

/* The certificates of a process, and the buffers that its streams share. */
struct gfs_tls;
struct gfs_tls_stream;

struct gfs_tls_opts {
    const char *dir;  /* has ca.crt, ROLE.crt and ROLE.key; NULL or "": plain text */
    const char *role; /* "worker" */
    /* Of a server: the common names that it admits, and then NULL. Borrowed. A server has a thread that looks for new files
     * every two seconds, so that gfs_tls_accept touches no disk. */
    const char *const *callers;
};

/* Reads the files; an error names the one that is wrong. Without a directory *out is NULL. Files that are replaced later count
 * for new streams; while they are unusable, the former ones stay in use. */
int gfs_tls_new(const struct gfs_tls_opts *opts, struct gfs_tls **out, struct gfs_err *err);
/* After all its streams. Accepts NULL, returns NULL. */
struct gfs_tls *gfs_tls_free(struct gfs_tls *tls);

/* A client's stream, to a server whose certificate has the DNS name ROLE.goosefs. Reads the files again. NULL: no memory. */
struct gfs_tls_stream *gfs_tls_connect(struct gfs_tls *tls, const char *role);
/* A server's stream. NULL: no memory. */
struct gfs_tls_stream *gfs_tls_accept(struct gfs_tls *tls);
/* Sends nothing: the protocol above has to notice a message that is cut short. Accepts NULL, returns NULL. */
struct gfs_tls_stream *gfs_tls_stream_free(struct gfs_tls_stream *stream);

/* Advances the handshake by at most one read of the socket. 0: it is complete. EAGAIN and EINTR: it needs more input.
 * ECONNRESET: the peer has hung up. A client learns only from its first receive that the server has refused its certificate. */
int gfs_tls_handshake(struct gfs_tls_stream *stream, int fd);
/* Whether the handshake is complete. True for NULL. */
bool gfs_tls_is_established(const struct gfs_tls_stream *stream);

/* Also advances the handshake. After a result below `len`, gfs_tls_has_input is false. */
ssize_t gfs_tls_recv(struct gfs_tls_stream *stream, int fd, void *data, size_t len);
/* Whether the stream has bytes that poll(2) does not show. For the thread that receives. */
bool gfs_tls_has_input(struct gfs_tls_stream *stream);

/* After the handshake. The result counts exactly the bytes that the peer will be able to decrypt. No SIGPIPE. Control data
 * travels only in plain text. */
ssize_t gfs_tls_sendmsg(struct gfs_tls_stream *stream, int fd, const struct msghdr *msg, int flags);
ssize_t gfs_tls_send(struct gfs_tls_stream *stream, int fd, const void *data, size_t len);

/* What the errno of a failed call means, such as "certificate has expired". A static text. */
const char *gfs_tls_strerror(const struct gfs_tls_stream *stream, int errnum);

#ifdef __cplusplus
}
#endif
#endif
