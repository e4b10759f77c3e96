/* Inside lib/tls. */
#ifndef GFSI_TLS_PRIV_H
#define GFSI_TLS_PRIV_H

#include <pthread.h>

#include <openssl/sha.h>
#include <openssl/ssl.h>

#include <gfs/base/ticker.h>
#include <gfs/tls/tls.h>

#define GFSI_TLS_RECORD   16384 /* plain bytes: RFC 8446, section 5.1 */
#define GFSI_TLS_OVERHEAD 256   /* for a record's header and tag, and a KeyUpdate before it */
#define GFSI_TLS_RECORDS  (GFS_TLS_BATCH / GFSI_TLS_RECORD)

/* Encrypted bytes between OpenSSL and the socket. */
struct gfsi_tls_buffer {
    struct gfsi_tls_buffer *next; /* in the pool */
    size_t size;
    size_t start; /* of the bytes that wait */
    size_t end;
    char bytes[];
};

struct gfsi_tls_pool {
    pthread_mutex_t mutex;
    struct gfsi_tls_buffer *spare;
    unsigned n_large; /* spare and in use */
};

struct gfs_tls {
    char *ca_file, *cert_file, *key_file;
    const char *const *callers;
    BIO_METHOD *bio;
    struct gfsi_tls_pool pool;
    struct gfs_ticker *watcher;

    pthread_mutex_t loading; /* is held while files are read */
    uint8_t loaded[SHA256_DIGEST_LENGTH];
    bool warned;

    pthread_mutex_t mutex;
    SSL_CTX *context;
};

/* buffers.c. An empty buffer for a batch, or for one record if all of those are in use. NULL: no memory. */
struct gfsi_tls_buffer *gfsi_tls_buffer_take(struct gfsi_tls_pool *pool);
void gfsi_tls_buffer_give(struct gfsi_tls_pool *pool, struct gfsi_tls_buffer *buffer); /* or NULL */
void gfsi_tls_pool_fini(struct gfsi_tls_pool *pool);

/* credentials.c */
void gfsi_tls_reload(struct gfs_tls *tls);
SSL *gfsi_tls_ssl_new(struct gfs_tls *tls); /* with the present certificates; NULL: no memory */

/* stream.c: how OpenSSL reaches a stream's buffers. NULL: no memory. */
BIO_METHOD *gfsi_tls_bio_method_new(void);

#endif
