/* OpenSSL never touches the socket. It reads from and writes to two buffers, which are filled and sent in batches:
 *
 *     recv(2) -> in  -> SSL_read  -> the caller
 *     send(2) <- out <- SSL_write <- the caller
 *
 * The mutex is held while OpenSSL works, and after the handshake never during a system call that may block. */
#include "tls_priv.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include <openssl/err.h>

#include <gfs/base/assert.h>
#include <gfs/base/auto.h>

/* Bytes that a peer may send before it is known. OpenSSL alone would keep 128 KiB for each stranger. */
#define HANDSHAKE_MAX 16384
/* Records for each key. RFC 8446, section 5.5 allows 2^24.5, and OpenSSL does not count them. */
#define REKEY_RECORDS 65536

/* A record in `out`. */
struct record {
    size_t end; /* in the buffer */
    size_t plain;
};

struct gfs_tls_stream {
    struct gfs_tls *tls;
    bool established;
    size_t handshake_bytes;

    pthread_mutex_t mutex;
    SSL *ssl;
    const char *_Atomic failure;
    struct gfsi_tls_buffer *in;  /* NULL while empty */
    struct gfsi_tls_buffer *out; /* the same; OpenSSL may also append to it while it reads */

    /* The sending thread's. */
    struct record records[GFSI_TLS_RECORDS];
    size_t n_records;
    size_t n_sent;     /* of these records */
    size_t unreported; /* plain bytes of the sent ones */
    uint64_t n_sealed; /* records in all */
};

static size_t smaller(size_t a, size_t b)
{
    return a < b ? a : b;
}

static int fail_with(int errnum)
{
    errno = errnum;
    return -1;
}

/* ---- OpenSSL's side of the buffers: under the mutex ------------------------------------------- */

static void consume(struct gfs_tls_stream *s, struct gfsi_tls_buffer **buffer, size_t n)
{
    (*buffer)->start += n;
    if ((*buffer)->start == (*buffer)->end) {
        gfsi_tls_buffer_give(&s->tls->pool, GFS_TAKE_PTR(*buffer));
    }
}

static int bio_read(BIO *bio, char *data, size_t len, size_t *out_len)
{
    struct gfs_tls_stream *s = BIO_get_data(bio);

    BIO_clear_retry_flags(bio);
    if (s->in == NULL) {
        BIO_set_retry_read(bio);
        return 0;
    }
    *out_len = smaller(len, s->in->end - s->in->start);
    memcpy(data, s->in->bytes + s->in->start, *out_len);
    consume(s, &s->in, *out_len);
    return 1;
}

static int bio_write(BIO *bio, const char *data, size_t len, size_t *out_len)
{
    struct gfs_tls_stream *s = BIO_get_data(bio);

    if (s->out == NULL) {
        s->out = gfsi_tls_buffer_take(&s->tls->pool);
    }
    if (s->out == NULL || len > s->out->size - s->out->end) {
        return 0;
    }
    memcpy(s->out->bytes + s->out->end, data, len);
    s->out->end += len;
    *out_len = len;
    return 1;
}

static long bio_control(BIO *, int command, long, void *)
{
    return command == BIO_CTRL_FLUSH ? 1 : 0;
}

BIO_METHOD *gfsi_tls_bio_method_new(void)
{
    BIO_METHOD *method = BIO_meth_new(BIO_TYPE_SOURCE_SINK, "gfs_tls_stream");

    if (method != NULL) {
        BIO_meth_set_read_ex(method, bio_read);
        BIO_meth_set_write_ex(method, bio_write);
        BIO_meth_set_ctrl(method, bio_control);
    }
    return method;
}

/* ---- life ------------------------------------------------------------------------------------- */

static struct gfs_tls_stream *stream_new(struct gfs_tls *tls)
{
    struct gfs_tls_stream *s = calloc(1, sizeof(*s));

    if (s == NULL) {
        return NULL;
    }
    s->tls = tls;
    pthread_mutex_init(&s->mutex, NULL);
    s->ssl = gfsi_tls_ssl_new(tls);

    BIO *bio = s->ssl != NULL ? BIO_new(tls->bio) : NULL;

    if (bio == NULL) {
        return gfs_tls_stream_free(s);
    }
    BIO_set_data(bio, s);
    BIO_set_init(bio, 1);
    SSL_set_bio(s->ssl, bio, bio);
    return s;
}

struct gfs_tls_stream *gfs_tls_connect(struct gfs_tls *tls, const char *role)
{
    char name[64];

    gfsi_tls_reload(tls);
    snprintf(name, sizeof(name), "%s.goosefs", role);

    struct gfs_tls_stream *s = stream_new(tls);

    if (s == NULL || SSL_set1_host(s->ssl, name) != 1) {
        return gfs_tls_stream_free(s);
    }
    SSL_set_connect_state(s->ssl);
    return s;
}

struct gfs_tls_stream *gfs_tls_accept(struct gfs_tls *tls)
{
    struct gfs_tls_stream *s = stream_new(tls);

    if (s != NULL) {
        SSL_set_accept_state(s->ssl);
    }
    return s;
}

struct gfs_tls_stream *gfs_tls_stream_free(struct gfs_tls_stream *s)
{
    if (s != NULL) {
        SSL_free(s->ssl);
        gfsi_tls_buffer_give(&s->tls->pool, s->in);
        gfsi_tls_buffer_give(&s->tls->pool, s->out);
        pthread_mutex_destroy(&s->mutex);
        free(s);
    }
    return NULL;
}

/* ---- failures --------------------------------------------------------------------------------- */

/* Of the call to OpenSSL that has just failed. Under the mutex. */
static const char *take_reason(const struct gfs_tls_stream *s)
{
    const long verdict = SSL_get_verify_result(s->ssl);
    const char *reason = verdict != X509_V_OK ? X509_verify_cert_error_string(verdict)
                                              : ERR_reason_error_string(ERR_peek_last_error());

    ERR_clear_error();
    return reason != NULL ? reason : "TLS has ended";
}

/* The shutdown wakes whoever waits for the socket. */
static void fail(struct gfs_tls_stream *s, int fd, const char *reason)
{
    s->failure = reason;
    shutdown(fd, SHUT_RDWR);
}

const char *gfs_tls_strerror(const struct gfs_tls_stream *s, int errnum)
{
    const char *failure = s != NULL ? s->failure : NULL;

    return failure != NULL ? failure : strerrordesc_np(errnum);
}

/* ---- receiving -------------------------------------------------------------------------------- */

/* One read of the socket, after OpenSSL has emptied `in`. As recv(2). */
static ssize_t fill(struct gfs_tls_stream *s, int fd, size_t max)
{
    struct gfsi_tls_buffer *buffer = gfsi_tls_buffer_take(&s->tls->pool);

    if (buffer == NULL) {
        return fail_with(ENOMEM);
    }

    const ssize_t n = recv(fd, buffer->bytes, smaller(buffer->size, max), 0);

    if (n <= 0) {
        const int errnum = errno;

        gfsi_tls_buffer_give(&s->tls->pool, buffer);
        errno = errnum;
        return n;
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&s->mutex);

    GFS_ASSERT(s->in == NULL);
    buffer->end = (size_t)n;
    s->in = buffer;
    return n;
}

/* Lets OpenSSL go on with what has arrived, and sends its answer or alert. As gfs_tls_handshake. The buffer of a new socket
 * takes a whole flight. */
static int shake(struct gfs_tls_stream *s, int fd)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&s->mutex);

    ERR_clear_error();

    const int rc = SSL_do_handshake(s->ssl);
    const char *reason =
        rc == 1 || SSL_get_error(s->ssl, rc) == SSL_ERROR_WANT_READ ? NULL : take_reason(s);
    bool sent = true;

    if (s->out != NULL) {
        const size_t len = s->out->end;

        sent = send(fd, s->out->bytes, len, MSG_NOSIGNAL | MSG_DONTWAIT) == (ssize_t)len;
        consume(s, &s->out, len);
    }
    if (reason != NULL) {
        fail(s, fd, reason);
        return fail_with(EPROTO);
    }
    if (!sent) {
        return fail_with(ECONNRESET);
    }
    s->established = rc == 1;
    return s->established ? 0 : fail_with(EINTR);
}

int gfs_tls_handshake(struct gfs_tls_stream *s, int fd)
{
    if (gfs_tls_is_established(s)) {
        return 0;
    }
    if (s->failure != NULL) {
        return fail_with(EPROTO);
    }
    if (SSL_in_before(s->ssl) == 1 && SSL_is_server(s->ssl) == 0) {
        return shake(s, fd); /* the client speaks first */
    }
    if (s->handshake_bytes == HANDSHAKE_MAX) {
        fail(s, fd, "the handshake is too long");
        return fail_with(EPROTO);
    }

    const ssize_t n = fill(s, fd, HANDSHAKE_MAX - s->handshake_bytes);

    if (n <= 0) {
        return n == 0 ? fail_with(ECONNRESET) : -1;
    }
    s->handshake_bytes += (size_t)n;
    return shake(s, fd);
}

bool gfs_tls_is_established(const struct gfs_tls_stream *s)
{
    return s == NULL || s->established;
}

/* Under the mutex. */
static bool has_input(const struct gfs_tls_stream *s)
{
    return s->failure == NULL && (s->in != NULL || SSL_pending(s->ssl) > 0);
}

bool gfs_tls_has_input(struct gfs_tls_stream *s)
{
    pthread_mutex_t *guard gfs_auto_mutex = s != NULL ? gfs_lock(&s->mutex) : NULL;

    return s != NULL && has_input(s);
}

/* Returns how many bytes the stream had. */
static size_t decrypt(struct gfs_tls_stream *s, int fd, char *data, size_t len)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&s->mutex);
    size_t done = 0;

    while (done < len && has_input(s)) {
        size_t n = 0;

        if (SSL_read_ex(s->ssl, data + done, len - done, &n) == 1) {
            done += n;
        } else if (!SSL_want_read(s->ssl) || s->in != NULL) {
            fail(s, fd, take_reason(s));
        }
    }
    return done;
}

ssize_t gfs_tls_recv(struct gfs_tls_stream *s, int fd, void *data, size_t len)
{
    if (s == NULL) {
        return recv(fd, data, len, 0);
    }
    if (gfs_tls_handshake(s, fd) < 0) {
        return -1;
    }

    size_t done = decrypt(s, fd, data, len);

    if (done == 0 && len > 0 && s->failure == NULL) {
        const ssize_t n = fill(s, fd, SIZE_MAX);

        if (n <= 0) {
            return n;
        }
        done = decrypt(s, fd, data, len);
    }
    return done > 0 || len == 0 ? (ssize_t)done : fail_with(s->failure != NULL ? EPROTO : EINTR);
}

/* ---- sending ---------------------------------------------------------------------------------- */

/* The plain bytes of the record that begins `offset` bytes into the message, and their number. Small parts are gathered in
 * `spare`, so that a header shares the record of its body. */
static size_t find_plain(const struct msghdr *msg, size_t offset, char spare[GFSI_TLS_RECORD],
                         const char **out)
{
    size_t len = 0;

    for (size_t i = 0; i < msg->msg_iovlen && len < GFSI_TLS_RECORD; i++) {
        const struct iovec *part = &msg->msg_iov[i];

        if (offset >= part->iov_len) {
            offset -= part->iov_len;
            continue;
        }

        const char *bytes = (const char *)part->iov_base + offset;
        const size_t n = smaller(part->iov_len - offset, GFSI_TLS_RECORD - len);

        if (len == 0 && (n == GFSI_TLS_RECORD || i + 1 == msg->msg_iovlen)) {
            *out = bytes;
            return n;
        }
        memcpy(spare + len, bytes, n);
        len += n;
        offset = 0;
    }
    *out = spare;
    return len;
}

/* Appends a record to `out`. False: there is no room for another one. */
static bool seal(struct gfs_tls_stream *s, int fd, const char *plain, size_t len)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&s->mutex);
    const bool rekeys = ++s->n_sealed % REKEY_RECORDS == 0;
    size_t written = 0;

    if (s->failure != NULL) {
        return false;
    }
    if ((rekeys && SSL_key_update(s->ssl, SSL_KEY_UPDATE_NOT_REQUESTED) != 1) ||
        SSL_write_ex(s->ssl, plain, len, &written) != 1) {
        fail(s, fd, take_reason(s));
        return false;
    }
    s->records[s->n_records++] = (struct record){.end = s->out->end, .plain = len};
    return s->n_records < GFSI_TLS_RECORDS &&
           s->out->size - s->out->end >= GFSI_TLS_RECORD + GFSI_TLS_OVERHEAD;
}

static void encrypt(struct gfs_tls_stream *s, int fd, const struct msghdr *msg)
{
    char spare[GFSI_TLS_RECORD];
    const char *plain = NULL;
    size_t offset = 0;
    size_t len = 0;

    s->n_records = s->n_sent = 0;
    while ((len = find_plain(msg, offset, spare, &plain)) > 0 && seal(s, fd, plain, len)) {
        offset += len;
    }
}

/* One send(2) of the waiting records. Only this thread consumes `out`, so the buffer stays while the mutex is open. */
static int flush(struct gfs_tls_stream *s, int fd, int flags)
{
    const size_t start = s->out->start;
    const ssize_t n = send(fd, s->out->bytes + start, s->records[s->n_records - 1].end - start,
                           flags | MSG_NOSIGNAL);

    if (n < 0) {
        return -1;
    }
    while (s->n_sent < s->n_records && s->records[s->n_sent].end <= start + (size_t)n) {
        s->unreported += s->records[s->n_sent++].plain;
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&s->mutex);

    consume(s, &s->out, (size_t)n);
    return 0;
}

ssize_t gfs_tls_sendmsg(struct gfs_tls_stream *s, int fd, const struct msghdr *msg, int flags)
{
    size_t len = 0;

    if (s == NULL) {
        return sendmsg(fd, msg, flags | MSG_NOSIGNAL);
    }
    GFS_ASSERT(s->established && msg->msg_controllen == 0);
    for (size_t i = 0; i < msg->msg_iovlen; i++) {
        len += msg->msg_iov[i].iov_len;
    }

    if (s->unreported == 0 && s->n_sent == s->n_records) {
        encrypt(s, fd, msg);
    }
    if (s->failure != NULL) {
        return fail_with(EPROTO);
    }
    while (s->unreported == 0 && s->n_sent < s->n_records) {
        if (flush(s, fd, flags) < 0) {
            return -1;
        }
    }

    len = smaller(len, s->unreported);
    s->unreported -= len;
    return (ssize_t)len;
}

ssize_t gfs_tls_send(struct gfs_tls_stream *s, int fd, const void *data, size_t len)
{
    struct iovec part = {.iov_base = (void *)(uintptr_t)data, .iov_len = len};

    return gfs_tls_sendmsg(s, fd, &(struct msghdr){.msg_iov = &part, .msg_iovlen = 1}, 0);
}
