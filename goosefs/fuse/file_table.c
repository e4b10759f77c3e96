#include "file_table.h"

#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <gfs/base/assert.h>
#include <gfs/base/auto.h>

#define BUCKETS   8192 /* a power of two */
#define LOOK_EACH 16   /* reads that were copied, before a local file is looked for again */

struct gfsi_fuse_file {
    struct gfsi_fuse_file *next; /* in the bucket */
    TAILQ_ENTRY(gfsi_fuse_file) idle_link;
    struct gfs_fuse_attr attr;
    void *file;     /* the backend's */
    size_t handles; /* open handles of this process */
    size_t reads;   /* in progress */
    bool idle;
    bool old; /* by_node: there is a later version */
    bool has_local;
    int local;       /* a local file with the same bytes */
    unsigned copied; /* reads without it */
};

int gfsi_fuse_file_table_init(struct gfsi_fuse_file_table *t,
                              const struct gfs_fuse_backend *backend)
{
    *t =
        (struct gfsi_fuse_file_table){.backend = backend, .by_node = backend->ops->writing != NULL};
    t->buckets = calloc(BUCKETS, sizeof(struct gfsi_fuse_file *));
    if (t->buckets == NULL) {
        return GFS_ENOMEM;
    }
    TAILQ_INIT(&t->idle_files);
    pthread_mutex_init(&t->mutex, NULL);
    return 0;
}

static struct gfsi_fuse_file **bucket_of(struct gfsi_fuse_file_table *t, uint64_t node)
{
    return &t->buckets[(node * UINT64_C(0x9e3779b97f4a7c15)) >> 51];
}
_Static_assert(BUCKETS == 1 << (64 - 51), "the hash's top bits index the buckets");

static struct gfsi_fuse_file *find(struct gfsi_fuse_file_table *t, uint64_t node, uint64_t version)
{
    struct gfsi_fuse_file *f = *bucket_of(t, node);

    while (f != NULL && (f->attr.node != node || f->attr.version != version)) {
        f = f->next;
    }
    return f;
}

/* For a read without a handle. A file that was being written when it was opened may be longer by now. */
static struct gfsi_fuse_file *find_complete(struct gfsi_fuse_file_table *t, uint64_t node)
{
    struct gfsi_fuse_file *f = *bucket_of(t, node);

    while (f != NULL && (f->attr.node != node || f->attr.open)) {
        f = f->next;
    }
    return f;
}

/* The file that serves a read: that of the handle's version, or with by_node the latest one. */
static struct gfsi_fuse_file *find_to_read(struct gfsi_fuse_file_table *t, uint64_t node,
                                           uint64_t version)
{
    struct gfsi_fuse_file *latest = NULL;

    if (!t->by_node) {
        return version != 0 ? find(t, node, version) : find_complete(t, node);
    }
    for (struct gfsi_fuse_file *f = *bucket_of(t, node); f != NULL; f = f->next) {
        if (f->attr.node == node && !f->old &&
            (latest == NULL || f->attr.version > latest->attr.version)) {
            latest = f;
        }
    }
    return latest;
}

bool gfsi_fuse_file_continues(const struct gfs_fuse_attr *attr, uint64_t version)
{
    return attr->version <= version || (attr->edit_of != 0 && attr->edit_of <= version);
}

/* 0: any version. */
static bool will_do(const struct gfsi_fuse_file_table *t, const struct gfsi_fuse_file *f,
                    uint64_t version)
{
    return version == 0 ||
           (t->by_node ? gfsi_fuse_file_continues(&f->attr, version) : f->attr.version == version);
}

static uint32_t *changes_of(struct gfsi_fuse_file_table *t, uint64_t node)
{
    return &t->changes[node % GFSI_FILE_CHANGES];
}

void gfsi_fuse_file_outdated(struct gfsi_fuse_file_table *t, uint64_t node)
{
    pthread_mutex_lock(&t->mutex);
    ++*changes_of(t, node); /* what is being opened may be outdated, too */
    pthread_mutex_unlock(&t->mutex);
    gfsi_fuse_file_seen(t, node, UINT64_MAX);
}

void gfsi_fuse_file_seen(struct gfsi_fuse_file_table *t, uint64_t node, uint64_t version)
{
    pthread_mutex_lock(&t->mutex);
    for (struct gfsi_fuse_file *f = *bucket_of(t, node); f != NULL; f = f->next) {
        f->old = f->old || (f->attr.node == node && f->attr.version < version);
    }
    pthread_mutex_unlock(&t->mutex);
}

static void idle_remove(struct gfsi_fuse_file_table *t, struct gfsi_fuse_file *f)
{
    if (!f->idle) {
        return;
    }
    TAILQ_REMOVE(&t->idle_files, f, idle_link);
    f->idle = false;
    t->idle--;
}

static void idle_append(struct gfsi_fuse_file_table *t, struct gfsi_fuse_file *f)
{
    TAILQ_INSERT_TAIL(&t->idle_files, f, idle_link);
    f->idle = true;
    t->idle++;
}

static void drop_local(struct gfsi_fuse_file_table *t, struct gfsi_fuse_file *f)
{
    if (f->has_local) {
        close(f->local);
        f->has_local = false;
        t->locals--;
    }
}

static void unlink_file(struct gfsi_fuse_file_table *t, struct gfsi_fuse_file *f)
{
    struct gfsi_fuse_file **at = bucket_of(t, f->attr.node);

    while (*at != f) {
        at = &(*at)->next;
    }
    *at = f->next;
    idle_remove(t, f);
    t->count--;
}

/* With the lock. After a use ended: into the idle list, and out with the oldest one over its
 * maximum, which is returned to be closed without the lock. */
static struct gfsi_fuse_file *end_use(struct gfsi_fuse_file_table *t, struct gfsi_fuse_file *f)
{
    if (f->handles > 0 || f->reads > 0) {
        return NULL;
    }
    /* The worker may need the space: a file that is not open keeps no descriptor of the
     * worker's. */
    drop_local(t, f);
    if (f->attr.open || f->old) {
        unlink_file(t, f); /* its writer goes on, under the same node */
        return f;
    }
    idle_append(t, f);
    if (t->idle <= GFSI_FILES_IDLE_MAX) {
        return NULL;
    }
    struct gfsi_fuse_file *oldest = TAILQ_FIRST(&t->idle_files);
    unlink_file(t, oldest);
    return oldest;
}

static void dispose(struct gfsi_fuse_file_table *t, struct gfsi_fuse_file *f)
{
    if (f != NULL) {
        t->backend->ops->close(t->backend->ctx, f->file);
        free(f);
    }
}

void gfsi_fuse_file_table_fini(struct gfsi_fuse_file_table *t)
{
    if (t->buckets == NULL) {
        return;
    }
    for (size_t i = 0; i < BUCKETS; i++) {
        while (t->buckets[i] != NULL) {
            struct gfsi_fuse_file *f = t->buckets[i];

            GFS_ASSERT_EQ(f->reads, 0);
            t->buckets[i] = f->next;
            drop_local(t, f);
            dispose(t, f);
        }
    }
    free(t->buckets);
    t->buckets = NULL;
    pthread_mutex_destroy(&t->mutex);
}

/* Asks the backend, then adds the result or, when another thread was faster, uses the other's. With out_attr the
 * file has one handle more, else one read in progress: only that keeps *out alive, as handles are known by version. */
static int open_and_add(struct gfsi_fuse_file_table *t, uint64_t node,
                        struct gfs_fuse_attr *out_attr, struct gfsi_fuse_file **out)
{
    struct gfs_fuse_attr attr;
    struct gfsi_fuse_file *spare = calloc(1, sizeof(*spare));

    if (spare == NULL) {
        return GFS_ENOMEM;
    }
    pthread_mutex_lock(&t->mutex);
    const uint32_t changes = *changes_of(t, node);
    pthread_mutex_unlock(&t->mutex);
    int rc = t->backend->ops->open(t->backend->ctx, node, &attr, &spare->file);
    if (rc != 0) {
        free(spare);
        return rc;
    }
    pthread_mutex_lock(&t->mutex);
    attr.version &= GFSI_VERSION_BITS;
    struct gfsi_fuse_file *f = find(t, node, attr.version);
    if (f != NULL && t->by_node && (f->old || f->attr.open)) {
        f->old = true; /* it may be longer now */
        f = NULL;
    }
    if (f == NULL && t->count < GFSI_FILES_MAX) {
        f = spare;
        spare = NULL;
        f->attr = attr;
        f->old = t->by_node && changes != *changes_of(t, node);
        f->next = *bucket_of(t, node);
        *bucket_of(t, node) = f;
        t->count++;
    }
    if (f != NULL) {
        idle_remove(t, f);
        if (out_attr != NULL) {
            f->handles++;
            *out_attr = attr; /* permissions can change without a new version */
        } else {
            f->reads++;
        }
    }
    pthread_mutex_unlock(&t->mutex);
    dispose(t, spare);
    if (f == NULL) {
        return GFS_EBUSY;
    }
    *out = f;
    return 0;
}

int gfsi_fuse_file_open(struct gfsi_fuse_file_table *t, uint64_t node, struct gfs_fuse_attr *out)
{
    struct gfsi_fuse_file *f;

    return open_and_add(t, node, out, &f);
}

static struct gfsi_fuse_file *find_any(struct gfsi_fuse_file_table *t, uint64_t node)
{
    struct gfsi_fuse_file *f = *bucket_of(t, node);

    while (f != NULL && f->attr.node != node) {
        f = f->next;
    }
    return f;
}

void gfsi_fuse_file_changed(struct gfsi_fuse_file_table *t, uint64_t node,
                            const struct gfs_fuse_attr *attr)
{
    pthread_mutex_lock(&t->mutex);
    for (struct gfsi_fuse_file *f = *bucket_of(t, node); f != NULL; f = f->next) {
        if (f->attr.node == node) {
            f->attr.mode = attr->mode;
            f->attr.uid = attr->uid;
            f->attr.gid = attr->gid;
            f->attr.links = attr->links;
            f->attr.mtime_ms = attr->mtime_ms;
            f->attr.ctime_ms = attr->ctime_ms;
            f->attr.atime_ms = attr->atime_ms;
            f->attr.mtime_ns = attr->mtime_ns;
            f->attr.atime_ns = attr->atime_ns;
        }
    }
    pthread_mutex_unlock(&t->mutex);
}

bool gfsi_fuse_file_attr(struct gfsi_fuse_file_table *t, uint64_t node, struct gfs_fuse_attr *out)
{
    pthread_mutex_lock(&t->mutex);
    struct gfsi_fuse_file *f = find_any(t, node);
    if (f != NULL) {
        *out = f->attr;
    }
    pthread_mutex_unlock(&t->mutex);
    return f != NULL;
}

static void end_read(struct gfsi_fuse_file_table *t, struct gfsi_fuse_file *f)
{
    pthread_mutex_lock(&t->mutex);
    f->reads--;
    struct gfsi_fuse_file *old = end_use(t, f);
    pthread_mutex_unlock(&t->mutex);
    dispose(t, old);
}

static int begin_read(struct gfsi_fuse_file_table *t, uint64_t node, uint64_t version,
                      struct gfsi_fuse_file **out)
{
    int rc;

    pthread_mutex_lock(&t->mutex);
    struct gfsi_fuse_file *f = find_to_read(t, node, version);
    if (f != NULL) {
        idle_remove(t, f);
        f->reads++;
    }
    pthread_mutex_unlock(&t->mutex);
    if (f == NULL) {
        rc = open_and_add(t, node, NULL, &f);
        if (rc != 0) {
            return rc;
        }
    }
    if (!will_do(t, f, version)) {
        end_read(t, f);
        return GFS_ECHANGED;
    }
    *out = f;
    return 0;
}

/* Before a direct read at the end of a file, the kernel does not ask for the length. */
static bool was_edited(const struct gfsi_fuse_file_table *t, const struct gfs_fuse_attr *read)
{
    struct gfs_fuse_attr now;

    return t->backend->ops->getattr(t->backend->ctx, read->node, &now) == 0 &&
           now.version > read->version && gfsi_fuse_file_continues(&now, read->version);
}

/* *out_old: there may be a later version, or more of it. */
static ssize_t read_one(struct gfsi_fuse_file_table *t, uint64_t node, uint64_t version, void *buf,
                        size_t size, uint64_t offset, bool *out_old)
{
    struct gfsi_fuse_file *f;
    ssize_t n = begin_read(t, node, version, &f);

    if (n != 0) {
        return n;
    }
    uint64_t left = offset < f->attr.size ? f->attr.size - offset : 0;
    n = t->backend->ops->pread(t->backend->ctx, f->file, buf, size, offset);
    /* The kernel takes a short answer for the end of the file. That is right only while somebody writes it, and has made it
     * shorter, and not for the pages of an earlier version, which the kernel would fill up with zeros. */
    if (n >= 0 && (uint64_t)n < (size < left ? size : left) &&
        (!f->attr.open || (t->by_node && version != 0 && f->attr.version > version))) {
        n = GFS_ECHANGED;
    }
    *out_old = n == GFS_ECHANGED || n == GFS_ESTALE || (f->attr.open && size > left) ||
               (t->by_node && left == 0 && was_edited(t, &f->attr));
    end_read(t, f);
    return n;
}

ssize_t gfsi_fuse_file_read(struct gfsi_fuse_file_table *t, uint64_t node, uint64_t version,
                            void *buf, size_t size, uint64_t offset)
{
    bool old = false;
    ssize_t n = read_one(t, node, version, buf, size, offset, &old);

    if (old && t->by_node) {
        gfsi_fuse_file_outdated(t, node);
        n = read_one(t, node, version, buf, size, offset, &old);
    }
    return n;
}

int gfsi_fuse_file_backing(struct gfsi_fuse_file_table *t, uint64_t node, uint64_t version,
                           int *out_fd)
{
    struct gfsi_fuse_file *f;
    int fd gfs_auto_fd = -1;
    struct stat st;

    if (t->backend->ops->backing == NULL) {
        return GFS_EUNSUPPORTED;
    }
    int rc = begin_read(t, node, version, &f);
    if (rc != 0) {
        return rc;
    }
    rc = t->backend->ops->backing(t->backend->ctx, f->file, &fd);
    if (rc == 0 && (fstat(fd, &st) != 0 || (uint64_t)st.st_size != f->attr.size)) {
        rc = GFS_EPROTO;
    }
    if (rc == 0) {
        *out_fd = GFS_TAKE_FD(fd);
    }
    end_read(t, f);
    return rc;
}

void gfsi_fuse_file_local_keep(struct gfsi_fuse_file_table *t, uint64_t node, uint64_t version,
                               int fd)
{
    pthread_mutex_lock(&t->mutex);
    struct gfsi_fuse_file *f = find(t, node, version);
    bool kept = f != NULL && f->handles > 0 && !f->has_local && t->locals < GFSI_LOCALS_MAX;
    if (kept) {
        f->local = fd;
        f->has_local = true;
        t->locals++;
    }
    pthread_mutex_unlock(&t->mutex);
    if (!kept) {
        close(fd);
    }
}

bool gfsi_fuse_file_local_wants(struct gfsi_fuse_file_table *t, uint64_t node, uint64_t version)
{
    pthread_mutex_lock(&t->mutex);
    struct gfsi_fuse_file *f = find(t, node, version);
    bool wants = f != NULL && !f->has_local && t->locals < GFSI_LOCALS_MAX;
    pthread_mutex_unlock(&t->mutex);
    return wants;
}

bool gfsi_fuse_file_local_due(struct gfsi_fuse_file_table *t, uint64_t node,
                              uint64_t *inout_version)
{
    pthread_mutex_lock(&t->mutex);
    struct gfsi_fuse_file *f = find_to_read(t, node, *inout_version);
    bool due = f != NULL && f->handles > 0 && !f->has_local && t->locals < GFSI_LOCALS_MAX &&
               ++f->copied % LOOK_EACH == 0;
    *inout_version = due ? f->attr.version : *inout_version;
    pthread_mutex_unlock(&t->mutex);
    return due;
}

bool gfsi_fuse_file_local_begin(struct gfsi_fuse_file_table *t, uint64_t node, uint64_t version,
                                struct gfsi_fuse_file **out, int *out_fd, uint64_t *out_length)
{
    pthread_mutex_lock(&t->mutex);
    struct gfsi_fuse_file *f = find_to_read(t, node, version);
    bool found = f != NULL && f->has_local && will_do(t, f, version);
    if (found) {
        f->reads++;
        *out = f;
        *out_fd = f->local;
        *out_length = f->attr.size;
    }
    pthread_mutex_unlock(&t->mutex);
    return found;
}

void gfsi_fuse_file_local_end(struct gfsi_fuse_file_table *t, struct gfsi_fuse_file *file)
{
    end_read(t, file);
}

/* One that has handles. */
static struct gfsi_fuse_file *find_open(struct gfsi_fuse_file_table *t, uint64_t node,
                                        uint64_t version)
{
    struct gfsi_fuse_file *found = NULL;

    for (struct gfsi_fuse_file *f = *bucket_of(t, node); f != NULL; f = f->next) {
        if (f->attr.node == node && f->handles > 0 && (t->by_node || f->attr.version == version) &&
            (found == NULL || f->attr.version < found->attr.version)) {
            found = f;
        }
    }
    return found;
}

void gfsi_fuse_file_release(struct gfsi_fuse_file_table *t, uint64_t node, uint64_t version)
{
    struct gfsi_fuse_file *old = NULL;

    pthread_mutex_lock(&t->mutex);
    struct gfsi_fuse_file *f = find_open(t, node, version);
    if (f != NULL) {
        f->handles--;
        old = end_use(t, f);
    }
    pthread_mutex_unlock(&t->mutex);
    dispose(t, old);
}
