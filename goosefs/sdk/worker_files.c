/* Clients name a block, and say nothing of its file that could be trusted. Only the masters know the file; their answer
 * counts for some seconds, because a file is read in many calls. */
#include "worker_priv.h"

#include <fcntl.h>
#include <pthread.h>
#include <stdlib.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/client/data_proto.h>
#include <gfs/sdk/model.h>

#define FILES_MAX 4096
#define BUCKETS   1024
#define KEEP_NS   (5 * GFS_NS_PER_S)

struct gfsi_sdk_files {
    struct gfs_client *client;
    struct gfsi_sdk_pool *pool;
    pthread_mutex_t mutex; /* all below */
    size_t n;
    TAILQ_HEAD(, gfsi_sdk_file) in_use; /* the last used one is the last */
    LIST_HEAD(, gfsi_sdk_file) buckets[BUCKETS];
};

struct gfsi_sdk_files *gfsi_sdk_files_new(struct gfs_client *client, struct gfsi_sdk_pool *pool)
{
    struct gfsi_sdk_files *files = calloc(1, sizeof(*files));

    if (files != NULL) {
        files->client = client;
        files->pool = pool;
        pthread_mutex_init(&files->mutex, NULL);
        TAILQ_INIT(&files->in_use);
    }
    return files;
}

/* Under the mutex, here and below. */
static void drop_reference(struct gfsi_sdk_file *file)
{
    if (--file->refs == 0) {
        gfs_client_file_close(file->file);
        free(file);
    }
}

static void forget(struct gfsi_sdk_files *files, struct gfsi_sdk_file *file)
{
    TAILQ_REMOVE(&files->in_use, file, in_use);
    LIST_REMOVE(file, in_bucket);
    files->n--;
    drop_reference(file);
}

static struct gfsi_sdk_file *find(struct gfsi_sdk_files *files, int64_t number)
{
    struct gfsi_sdk_file *file;

    LIST_FOREACH(file, &files->buckets[number % BUCKETS], in_bucket)
    {
        if (file->number == number) {
            return file;
        }
    }
    return NULL;
}

void gfsi_sdk_files_free(struct gfsi_sdk_files *files)
{
    if (files != NULL) {
        while (!TAILQ_EMPTY(&files->in_use)) {
            forget(files, TAILQ_FIRST(&files->in_use));
        }
        pthread_mutex_destroy(&files->mutex);
        free(files);
    }
}

void gfsi_sdk_files_expire(struct gfsi_sdk_files *files, struct gfsi_sdk_file *file)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&files->mutex);

    file->found = INT64_MIN / 2;
}

void gfsi_sdk_files_put(struct gfsi_sdk_files *files, struct gfsi_sdk_file *file)
{
    if (file != NULL) {
        pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&files->mutex);

        drop_reference(file);
    }
}

uint64_t gfsi_sdk_block_bytes(const struct gfsi_sdk_file *file, int64_t block_id)
{
    const uint64_t start = (uint64_t)(block_id & GFS_SDK_INDEX_MAX) * file->block_size;
    const uint64_t rest = start < file->length ? file->length - start : 0;

    return rest < file->block_size ? rest : file->block_size;
}

static int ask(struct gfsi_sdk_files *files, int64_t block_id, int64_t version,
               struct gfsi_sdk_file *out, struct gfs_err *err)
{
    Goosefs__V1__FindBlockRequest request = GOOSEFS__V1__FIND_BLOCK_REQUEST__INIT;
    Goosefs__V1__FindBlockResponse *response = NULL;

    request.block_id = block_id;
    request.version = version;
    int rc = gfs_client_find_block(files->client, &request, &response, 0, err);

    if (rc < 0) {
        return rc;
    }
    if (response->info == NULL || response->block_size == 0) {
        rc = gfs_err_set(err, GFS_EPROTO, "the masters' answer lacks the file");
    }
    rc = rc < 0 ? rc : gfs_client_file_open(files->client, response->info, &out->file, err);
    if (rc == 0) {
        out->version = (int64_t)(response->info->version_id & INT64_MAX);
        out->length = response->info->length;
        out->block_size = response->block_size;
        out->for_all = response->for_all;
        out->open = response->info->open;
    }
    goosefs__v1__find_block_response__free_unpacked(response, NULL);
    return rc;
}

/* Takes the place of what was known. */
static void enter(struct gfsi_sdk_files *files, struct gfsi_sdk_file *file)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&files->mutex);
    struct gfsi_sdk_file *before = find(files, file->number);

    if (before == NULL && files->n >= FILES_MAX) {
        before = TAILQ_FIRST(&files->in_use);
    }
    if (before != NULL) {
        forget(files, before);
    }
    file->refs++;
    files->n++;
    TAILQ_INSERT_TAIL(&files->in_use, file, in_use);
    LIST_INSERT_HEAD(&files->buckets[file->number % BUCKETS], file, in_bucket);
}

int gfsi_sdk_files_get(struct gfsi_sdk_files *files, int64_t block_id, int64_t version,
                       int64_t since, struct gfsi_sdk_file **out, struct gfs_err *err)
{
    const int64_t number = block_id >> GFS_SDK_INDEX_BITS, now = gfs_clock_mono();

    if (number <= 0) {
        return gfs_err_set(err, GFS_EPRECONDITION, "no file has such a block");
    }
    pthread_mutex_lock(&files->mutex);

    struct gfsi_sdk_file *known = find(files, number);

    if (known != NULL && known->found >= since && now - known->found < KEEP_NS) {
        TAILQ_REMOVE(&files->in_use, known, in_use);
        TAILQ_INSERT_TAIL(&files->in_use, known, in_use);
        known->refs++;
        *out = known;
    } else {
        known = NULL;
    }
    pthread_mutex_unlock(&files->mutex);
    if (known != NULL) {
        return 0;
    }

    struct gfsi_sdk_file *file = calloc(1, sizeof(*file));

    if (file == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    *file = (struct gfsi_sdk_file){.number = number, .found = now, .refs = 1, .extent.fd = -1};

    const int rc = ask(files, block_id, version, file, err);

    if (rc < 0) {
        free(file);
        return rc;
    }
    enter(files, file);
    *out = file;
    return 0;
}

/* ---- reading without a question to the worker's loop ---- */

/* A descriptor is kept only for a moment: it would hold the space of an extent that is evicted. */
static void end_extent(struct gfsi_sdk_job *job)
{
    struct gfsi_sdk_file *file = (struct gfsi_sdk_file *)job;
    int fd gfs_auto_fd = -1;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&file->extent.files->mutex);

    fd = GFS_TAKE_FD(file->extent.fd);
    file->extent.asked = false;
    drop_reference(file);
}

/* A descriptor of an extent or of the whole file for the caller, or -1. */
static int dup_extent(struct gfsi_sdk_files *files, struct gfsi_sdk_file *file, uint64_t number,
                      bool *out_whole)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&files->mutex);

    if (!file->extent.asked) {
        uint64_t length = 0;
        int fd = -1;

        file->extent.asked = true;
        pthread_mutex_unlock(&files->mutex);
        gfs_client_file_open_extent(file->file, number, 0, &fd, &length, NULL);
        pthread_mutex_lock(&files->mutex);
        file->extent.fd = fd;
        file->extent.number = number;
        file->extent.whole = length == gfs_client_file_length(file->file);
        file->extent.files = files;
        file->job.run = end_extent;
        file->refs++;
        gfsi_sdk_pool_add_later(files->pool, &file->job);
    }
    *out_whole = file->extent.whole;
    return file->extent.fd >= 0 && (file->extent.whole || file->extent.number == number)
               ? fcntl(file->extent.fd, F_DUPFD_CLOEXEC, 0)
               : -1;
}

bool gfsi_sdk_files_read_here(struct gfsi_sdk_files *files, struct gfsi_sdk_file *file, void *buf,
                              size_t len, uint64_t at)
{
    bool whole = false;
    int fd gfs_auto_fd = dup_extent(files, file, at / GFS_EXTENT_SIZE, &whole);

    return fd >= 0 &&
           pread(fd, buf, len, (off_t)(whole ? at : at % GFS_EXTENT_SIZE)) == (ssize_t)len;
}
