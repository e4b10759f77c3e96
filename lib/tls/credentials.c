/* The certificate files of a process as an OpenSSL context, which is replaced when they are renewed. */
#include "tls_priv.h"

#include <string.h>

#include <openssl/err.h>

#include <gfs/base/auto.h>
#include <gfs/base/buf.h>
#include <gfs/base/clock.h>
#include <gfs/base/file.h>
#include <gfs/base/log.h>

#define WATCH_NS  (2 * GFS_NS_PER_S)
#define FILES_MAX (1u << 20)

/* Every processor that runs goosefs has instructions for it, and it is the fastest suite there. */
#define SUITE "TLS_AES_128_GCM_SHA256"

static bool is_caller(const struct gfs_tls *tls, X509 *cert)
{
    char name[64] = "";

    X509_NAME_get_text_by_NID(X509_get_subject_name(cert), NID_commonName, name, sizeof(name));
    for (const char *const *role = tls->callers; role != NULL && *role != NULL; role++) {
        if (strcmp(*role, name) == 0) {
            return true;
        }
    }
    return false;
}

/* For each certificate of the peer's chain, after OpenSSL's own checks. */
static int verify(int ok, X509_STORE_CTX *chain)
{
    const SSL *ssl = X509_STORE_CTX_get_ex_data(chain, SSL_get_ex_data_X509_STORE_CTX_idx());

    if (ok == 1 && SSL_is_server(ssl) == 1 && X509_STORE_CTX_get_error_depth(chain) == 0 &&
        !is_caller(SSL_CTX_get_app_data(SSL_get_SSL_CTX(ssl)),
                   X509_STORE_CTX_get_current_cert(chain))) {
        X509_STORE_CTX_set_error(chain, X509_V_ERR_INVALID_PURPOSE);
        return 0;
    }
    return ok;
}

static bool configure(struct gfs_tls *tls, SSL_CTX *context)
{
    static char no_password[] = ""; /* else OpenSSL asks the terminal for one */

    SSL_CTX_set_default_passwd_cb_userdata(context, no_password);
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, verify);
    SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
    SSL_CTX_clear_options(context, SSL_OP_ENABLE_MIDDLEBOX_COMPAT);
    /* No resumption: each connection shows a certificate that is valid now. */
    SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
    return SSL_CTX_set_num_tickets(context, 0) == 1 && SSL_CTX_set_app_data(context, tls) == 1 &&
           SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION) == 1 &&
           SSL_CTX_set_ciphersuites(context, SUITE) == 1;
}

static int use_files(const struct gfs_tls *tls, SSL_CTX *context, struct gfs_err *err)
{
    if (SSL_CTX_load_verify_file(context, tls->ca_file) != 1) {
        return gfs_err_set(err, GFS_EINVAL, "%s has no certificate (PEM)", tls->ca_file);
    }
    if (SSL_CTX_use_certificate_chain_file(context, tls->cert_file) != 1) {
        return gfs_err_set(err, GFS_EINVAL, "%s has no certificate (PEM)", tls->cert_file);
    }
    if (SSL_CTX_use_PrivateKey_file(context, tls->key_file, SSL_FILETYPE_PEM) != 1 ||
        SSL_CTX_check_private_key(context) != 1) {
        return gfs_err_set(err, GFS_EINVAL, "cannot read the private key of %s from %s",
                           tls->cert_file, tls->key_file);
    }
    return 0;
}

/* A new key comes with a new certificate, so the key is not read for this. */
static int digest_files(const struct gfs_tls *tls, uint8_t out[SHA256_DIGEST_LENGTH],
                        struct gfs_err *err)
{
    struct gfs_buf text gfs_auto_buf;

    gfs_buf_init(&text, FILES_MAX);

    int rc = gfs_file_read(tls->ca_file, &text, err);

    rc = rc < 0 ? rc : gfs_file_read(tls->cert_file, &text, err);
    if (rc == 0) {
        SHA256((const uint8_t *)gfs_buf_str(&text), text.len, out);
    }
    return rc;
}

/* The digest is taken first: files that change during a load are loaded again by the next one. */
static int load(struct gfs_tls *tls, struct gfs_err *err)
{
    uint8_t digest[SHA256_DIGEST_LENGTH];
    int rc = digest_files(tls, digest, err);

    if (rc < 0 || memcmp(digest, tls->loaded, sizeof(digest)) == 0) {
        return rc;
    }

    SSL_CTX *context = SSL_CTX_new(TLS_method());

    rc = context != NULL && configure(tls, context)
             ? use_files(tls, context, err)
             : gfs_err_set(err, GFS_EUNSUPPORTED, "OpenSSL cannot set up TLS 1.3 with " SUITE);
    if (rc == 0) {
        pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&tls->mutex);
        SSL_CTX *former = tls->context; /* its streams have references */

        tls->context = context;
        context = former;
        memcpy(tls->loaded, digest, sizeof(digest));
    }
    SSL_CTX_free(context);
    ERR_clear_error();
    return rc;
}

void gfsi_tls_reload(struct gfs_tls *tls)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&tls->loading);
    struct gfs_err err = GFS_ERR_INIT;
    const bool failed = load(tls, &err) < 0;

    if (failed && !tls->warned) {
        gfs_warn("tls", "cannot reload the certificates, the former ones stay in use", "error=%s",
                 GFS_Q(err.text));
    }
    tls->warned = failed;
}

SSL *gfsi_tls_ssl_new(struct gfs_tls *tls)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&tls->mutex);

    return SSL_new(tls->context);
}

static int64_t watch(void *tls)
{
    gfsi_tls_reload(tls);
    return WATCH_NS;
}

static char *path_new(const char *dir, const char *name, const char *suffix)
{
    char *path = NULL;

    return asprintf(&path, "%s/%s%s", dir, name, suffix) < 0 ? NULL : path;
}

int gfs_tls_new(const struct gfs_tls_opts *opts, struct gfs_tls **out, struct gfs_err *err)
{
    if (opts->dir == NULL || opts->dir[0] == '\0') {
        *out = NULL;
        return 0;
    }

    struct gfs_tls *tls = calloc(1, sizeof(*tls));

    if (tls == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    pthread_mutex_init(&tls->pool.mutex, NULL);
    pthread_mutex_init(&tls->loading, NULL);
    pthread_mutex_init(&tls->mutex, NULL);
    tls->ca_file = path_new(opts->dir, "ca", ".crt");
    tls->cert_file = path_new(opts->dir, opts->role, ".crt");
    tls->key_file = path_new(opts->dir, opts->role, ".key");
    tls->callers = opts->callers;
    tls->bio = gfsi_tls_bio_method_new();

    int rc =
        tls->ca_file != NULL && tls->cert_file != NULL && tls->key_file != NULL && tls->bio != NULL
            ? load(tls, err)
            : gfs_err_set(err, GFS_ENOMEM, "out of memory");

    if (rc == 0 && opts->callers != NULL) {
        rc = gfs_ticker_start("tls-reload", watch, tls, &tls->watcher, err);
    }
    if (rc < 0) {
        gfs_tls_free(tls);
        return rc;
    }
    *out = tls;
    return 0;
}

struct gfs_tls *gfs_tls_free(struct gfs_tls *tls)
{
    if (tls == NULL) {
        return NULL;
    }
    gfs_ticker_free(tls->watcher);
    SSL_CTX_free(tls->context);
    BIO_meth_free(tls->bio);
    gfsi_tls_pool_fini(&tls->pool);
    pthread_mutex_destroy(&tls->loading);
    pthread_mutex_destroy(&tls->mutex);
    free(tls->ca_file);
    free(tls->cert_file);
    free(tls->key_file);
    free(tls);
    return NULL;
}
