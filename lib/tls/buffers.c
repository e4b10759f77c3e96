/* A stream has a buffer only while bytes wait in it. Large buffers are limited, so peers that take no bytes cost the other
 * streams system calls, and the process little memory. */
#include "tls_priv.h"

#include <gfs/base/auto.h>

#define SMALL     (GFSI_TLS_RECORD + GFSI_TLS_OVERHEAD)
#define LARGE     (GFSI_TLS_RECORDS * SMALL)
#define LARGE_MAX 48 /* 6 MiB */

static struct gfsi_tls_buffer *buffer_new(size_t size)
{
    struct gfsi_tls_buffer *buffer = malloc(sizeof(*buffer) + size);

    if (buffer != NULL) {
        *buffer = (struct gfsi_tls_buffer){.size = size};
    }
    return buffer;
}

struct gfsi_tls_buffer *gfsi_tls_buffer_take(struct gfsi_tls_pool *pool)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&pool->mutex);
    struct gfsi_tls_buffer *buffer = pool->spare;

    if (buffer != NULL) {
        pool->spare = buffer->next;
        return buffer;
    }
    if (pool->n_large == LARGE_MAX) {
        return buffer_new(SMALL);
    }

    buffer = buffer_new(LARGE);
    pool->n_large += buffer != NULL ? 1 : 0;
    return buffer;
}

void gfsi_tls_buffer_give(struct gfsi_tls_pool *pool, struct gfsi_tls_buffer *buffer)
{
    if (buffer == NULL || buffer->size == SMALL) {
        free(buffer);
        return;
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&pool->mutex);

    *buffer = (struct gfsi_tls_buffer){.next = pool->spare, .size = LARGE};
    pool->spare = buffer;
}

void gfsi_tls_pool_fini(struct gfsi_tls_pool *pool)
{
    while (pool->spare != NULL) {
        struct gfsi_tls_buffer *buffer = pool->spare;

        pool->spare = buffer->next;
        free(buffer);
    }
    pthread_mutex_destroy(&pool->mutex);
}
