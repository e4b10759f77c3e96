#include "journal/link.h"

#include <errno.h>
#include <limits.h>
#include <netdb.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <openssl/err.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/hosts.h>
#include <gfs/base/log.h>
#include <gfs/base/str.h>

#define HANDSHAKE_S 10
#define CONNECT_S   30
#define PATIENCE_S  300
#define RETRY_MS    200

static int tls_error(struct gfs_err *err, int code, const char *what)
{
    const char *reason = ERR_reason_error_string(ERR_get_error());

    ERR_clear_error();
    return gfs_err_set(err, code, "%s: %s", what,
                       reason != NULL ? reason : "the peer has gone or does not answer");
}

static int new_context(const char *dir, SSL_CTX **out, struct gfs_err *err)
{
    SSL_CTX *ctx = SSL_CTX_new(TLS_method());
    char ca[PATH_MAX], cert[PATH_MAX], key[PATH_MAX];

    snprintf(ca, sizeof(ca), "%s/ca.crt", dir);
    snprintf(cert, sizeof(cert), "%s/master.crt", dir);
    snprintf(key, sizeof(key), "%s/master.key", dir);
    if (ctx == NULL || SSL_CTX_set_min_proto_version(ctx, TLS1_3_VERSION) != 1 ||
        SSL_CTX_load_verify_locations(ctx, ca, NULL) != 1 ||
        SSL_CTX_use_certificate_chain_file(ctx, cert) != 1 ||
        SSL_CTX_use_PrivateKey_file(ctx, key, SSL_FILETYPE_PEM) != 1 ||
        X509_VERIFY_PARAM_set1_host(SSL_CTX_get0_param(ctx), "master.goosefs", 0) != 1) {
        SSL_CTX_free(ctx);
        ERR_clear_error();
        return gfs_err_set(err, GFS_EINVAL, "%s has no usable ca.crt, master.crt and master.key",
                           dir);
    }

    SSL_CTX_set_verify(ctx, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, NULL);
    *out = ctx;
    return 0;
}

static void set_timeout(int fd, int seconds)
{
    const struct timeval limit = {.tv_sec = seconds};

    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit));
    setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit));
}

/* Takes `fd`, also on failure. */
static int shake_hands(SSL_CTX *ctx, int fd, int (*role)(SSL *), SSL **out, struct gfs_err *err)
{
    SSL *link = SSL_new(ctx);
    BIO *bio = link != NULL ? BIO_new_socket(fd, BIO_CLOSE) : NULL;

    if (bio == NULL) {
        SSL_free(link);
        close(fd);
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }

    SSL_set_bio(link, bio, bio);
    set_timeout(fd, HANDSHAKE_S);
    if (role(link) != 1) {
        SSL_free(link);
        return tls_error(err, GFS_EPERM, "TLS handshake");
    }

    set_timeout(fd, PATIENCE_S);
    *out = link;
    return 0;
}

/* A listening or a connected socket; a negative error. */
static int open_socket(const char *host, uint16_t port, bool listens, struct gfs_err *err)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICHOST};
    const int off = 0;
    struct addrinfo *at = NULL;
    char service[8];

    snprintf(service, sizeof(service), "%u", port);
    if (getaddrinfo(host, service, &hints, &at) != 0) {
        return gfs_err_set(err, GFS_EINVAL, "'%s' is no IP address", host);
    }

    int fd gfs_auto_fd = socket(at->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    bool fine = fd >= 0;

    if (fine && listens) {
        setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof(off));
        fine = bind(fd, at->ai_addr, at->ai_addrlen) == 0 && listen(fd, 8) == 0;
    } else if (fine) {
        set_timeout(fd, HANDSHAKE_S);
        fine = connect(fd, at->ai_addr, at->ai_addrlen) == 0;
    }

    int errnum = errno;

    freeaddrinfo(at);
    return fine ? GFS_TAKE_FD(fd)
                : gfs_err_set(err, GFS_EUNAVAIL, "cannot %s %s port %u: %s",
                              listens ? "listen on" : "connect to", host, port, strerror(errnum));
}

static int open_address(const char *address, bool listens, struct gfs_err *err)
{
    char host[GFS_HOST_NAME_MAX + 1];
    uint16_t port = 0;

    if (gfs_hostport_split(address, host, sizeof(host), &port) != 0 || port == 0) {
        return gfs_err_set(err, GFS_EINVAL, "'%s' is not HOST:PORT", address);
    }

    int fd = open_socket(host, port, listens, err);

    /* A kernel without IPv6. */
    return fd < 0 && strcmp(host, "::") == 0 ? open_socket("0.0.0.0", port, listens, err) : fd;
}

static int await_sender(SSL_CTX *ctx, int listener, SSL **out, struct gfs_err *err)
{
    int64_t deadline = gfs_clock_mono() + PATIENCE_S * GFS_NS_PER_S;

    set_timeout(listener, 1);
    while (gfs_clock_mono() < deadline) {
        struct gfs_err why = GFS_ERR_INIT;
        int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC);

        if (fd >= 0 && shake_hands(ctx, fd, SSL_accept, out, &why) == 0) {
            return 0;
        }
        if (fd >= 0) {
            gfs_warn("journal", "caller refused", "error=%s", GFS_Q(why.text));
        }
    }

    return gfs_err_set(err, GFS_EUNAVAIL, "no sender has come within %d s", PATIENCE_S);
}

int gfsi_journal_accept(const struct gfs_journal_opts *opts, SSL **out, struct gfs_err *err)
{
    SSL_CTX *ctx = NULL;
    int rc = new_context(opts->tls_dir, &ctx, err);
    int listener = rc < 0 ? rc : open_address(opts->address, true, err);

    rc = listener < 0 ? listener : await_sender(ctx, listener, out, err);
    if (listener >= 0) {
        close(listener);
    }
    SSL_CTX_free(ctx);
    return rc;
}

int gfsi_journal_connect(const struct gfs_journal_opts *opts, SSL **out, struct gfs_err *err)
{
    int64_t deadline = gfs_clock_mono() + CONNECT_S * GFS_NS_PER_S;
    SSL_CTX *ctx = NULL;
    int rc = new_context(opts->tls_dir, &ctx, err);
    int fd = rc < 0 ? rc : open_address(opts->address, false, err);

    while (fd == GFS_EUNAVAIL && gfs_clock_mono() < deadline) {
        poll(NULL, 0, RETRY_MS);
        fd = open_address(opts->address, false, err);
    }

    rc = fd < 0 ? fd : shake_hands(ctx, fd, SSL_connect, out, err);
    SSL_CTX_free(ctx);
    return rc;
}

int gfsi_journal_read(SSL *link, void *data, size_t len, struct gfs_err *err)
{
    for (size_t done = 0, n = 0; done < len; done += n) {
        if (SSL_read_ex(link, (char *)data + done, len - done, &n) != 1) {
            return tls_error(err, GFS_EUNAVAIL, "receiving");
        }
    }

    return 0;
}

int gfsi_journal_write(SSL *link, const void *data, size_t len, struct gfs_err *err)
{
    size_t n = 0;

    return SSL_write_ex(link, data, len, &n) == 1 ? 0 : tls_error(err, GFS_EUNAVAIL, "sending");
}
