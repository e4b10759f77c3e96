/* Memory for what is read. Clients may leave it unread, so it is bounded: in all, and by host. Large buffers are kept for the
 * next read, because the kernel needs more time to find and clear new pages than to copy a file's bytes into them. */
#include "worker_priv.h"

#include <pthread.h>
#include <stdlib.h>
#include <sys/mman.h>

#include <gfs/base/auto.h>

#define KEEP  16  /* idle buffers */
#define HOSTS 256 /* some may share one */
#define LARGE (sizeof(struct gfsi_sdk_buffer) + GFSI_SDK_READ)
#define SMALL ((size_t)128 << 10)

struct gfsi_sdk_buffers {
    pthread_mutex_t mutex; /* all below */
    size_t refs;           /* the owner, and buffers in use: gRPC may give them back late */
    size_t used;           /* bytes */
    size_t used_by[HOSTS];
    size_t n;
    struct gfsi_sdk_buffer *kept[KEEP];
};

struct gfsi_sdk_buffers *gfsi_sdk_buffers_new(void)
{
    struct gfsi_sdk_buffers *buffers = calloc(1, sizeof(*buffers));

    if (buffers != NULL) {
        pthread_mutex_init(&buffers->mutex, NULL);
        buffers->refs = 1;
    }
    return buffers;
}

/* All but small ones are the kernel's again at once: malloc() would keep them. */
static struct gfsi_sdk_buffer *make(size_t size)
{
    void *p = size < SMALL
                  ? malloc(size)
                  : mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

    return p == MAP_FAILED ? NULL : p;
}

static void destroy(struct gfsi_sdk_buffer *buffer)
{
    if (buffer->size < SMALL) {
        free(buffer);
    } else {
        munmap(buffer, buffer->size);
    }
}

/* Releases the mutex. */
static void unref(struct gfsi_sdk_buffers *buffers)
{
    const bool last = --buffers->refs == 0;

    while (last && buffers->n > 0) {
        destroy(buffers->kept[--buffers->n]);
    }
    pthread_mutex_unlock(&buffers->mutex);
    if (last) {
        pthread_mutex_destroy(&buffers->mutex);
        free(buffers);
    }
}

void gfsi_sdk_buffers_free(struct gfsi_sdk_buffers *buffers)
{
    if (buffers != NULL) {
        pthread_mutex_lock(&buffers->mutex);
        unref(buffers);
    }
}

/* Under the mutex, here and below. */
static bool is_short(const struct gfsi_sdk_buffers *buffers)
{
    return buffers->used > GFSI_SDK_BUFFERS / 8;
}

/* A host has no more than is left free: one alone gets half, two get a third each, and so on. So there is
 * some for the next one. */
static int check(const struct gfsi_sdk_buffers *buffers, uint64_t host, size_t size)
{
    const size_t of_host = buffers->used_by[host % HOSTS];

    if (of_host + size <= GFSI_SDK_BUFFERS - buffers->used) {
        return 0;
    }
    return of_host == 0 ? GFS_EBUSY : GFS_EABORTED;
}

int gfsi_sdk_buffer_get(struct gfsi_sdk_buffers *buffers, uint64_t host, size_t len,
                        struct gfsi_sdk_buffer **out)
{
    struct gfsi_sdk_buffer *buffer = NULL;

    pthread_mutex_lock(&buffers->mutex);

    /* As long as there is plenty, one that can be used again. */
    const size_t size = len > GFSI_SDK_READ / 4 && !is_short(buffers)
                            ? LARGE
                            : sizeof(struct gfsi_sdk_buffer) + len;
    const int rc = check(buffers, host, size);

    if (rc < 0) {
        pthread_mutex_unlock(&buffers->mutex);
        return rc;
    }
    if (size == LARGE && buffers->n > 0) {
        buffer = buffers->kept[--buffers->n];
    }
    buffers->refs++;
    buffers->used += size;
    buffers->used_by[host % HOSTS] += size;
    pthread_mutex_unlock(&buffers->mutex);
    buffer = buffer != NULL ? buffer : make(size);
    if (buffer == NULL) {
        pthread_mutex_lock(&buffers->mutex);
        buffers->used -= size;
        buffers->used_by[host % HOSTS] -= size;
        unref(buffers);
        return GFS_ENOMEM;
    }
    buffer->owner = buffers;
    buffer->host = host;
    buffer->size = size;
    atomic_init(&buffer->refs, 1);
    *out = buffer;
    return 0;
}

void gfsi_sdk_buffer_put(void *arg)
{
    struct gfsi_sdk_buffer *buffer = arg;

    if (buffer == NULL || atomic_fetch_sub(&buffer->refs, 1) > 1) {
        return;
    }

    struct gfsi_sdk_buffers *buffers = buffer->owner;

    pthread_mutex_lock(&buffers->mutex);
    buffers->used -= buffer->size;
    buffers->used_by[buffer->host % HOSTS] -= buffer->size;
    if (buffer->size == LARGE && buffers->n < KEEP) {
        buffers->kept[buffers->n++] = buffer;
    } else {
        destroy(buffer);
    }
    unref(buffers);
}

bool gfsi_sdk_buffers_are_short(struct gfsi_sdk_buffers *buffers)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&buffers->mutex);

    return is_short(buffers);
}
