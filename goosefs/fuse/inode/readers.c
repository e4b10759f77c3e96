#include "inode/readers.h"

#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <gfs/base/assert.h>
#include <gfs/base/auto.h>

#include "inode/pages.h"

#define LOOK_EACH 16 /* reads that were copied, before a local file is looked for again */

struct gfsi_fuse_file {
    struct gfsi_fuse_inode *inode;
    LIST_ENTRY(gfsi_fuse_file) link; /* newest first */
    TAILQ_ENTRY(gfsi_fuse_file) idle_link;
    struct gfs_fuse_attr attr;
    void *file;     /* the backend's */
    size_t handles; /* open handles of this process */
    size_t reads;   /* in progress */
    bool idle;
    bool old; /* on writable mounts: there is a later version */
    bool has_local;
    bool local_retired; /* it is closed when the reads in progress have ended */
    int local;          /* a local file with the same bytes */
    unsigned copied;    /* reads without it */
    struct gfsi_fuse_backing_id local_id;
    struct gfsi_fuse_backing_id passthrough; /* the file that the kernel got from this process */
};

/* With the lock. */
static struct gfsi_fuse_file *first(const struct gfsi_fuse_inodes *t, uint64_t node)
{
    const struct gfsi_fuse_inode *inode = gfsi_fuse_inode_find(t, node);

    return inode != NULL ? LIST_FIRST(&inode->files) : NULL;
}

static struct gfsi_fuse_file *find(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t version)
{
    struct gfsi_fuse_file *f = first(t, node);

    while (f != NULL && f->attr.version != version) {
        f = LIST_NEXT(f, link);
    }
    return f;
}

/* For a read without a handle. A file that was being written when it was opened may be longer by now. */
static struct gfsi_fuse_file *find_complete(struct gfsi_fuse_inodes *t, uint64_t node)
{
    struct gfsi_fuse_file *f = first(t, node);

    while (f != NULL && f->attr.open) {
        f = LIST_NEXT(f, link);
    }
    return f;
}

/* The file that serves a read: that of the handle's version, or on writable mounts the latest one. */
static struct gfsi_fuse_file *find_to_read(struct gfsi_fuse_inodes *t, uint64_t node,
                                           uint64_t version)
{
    struct gfsi_fuse_file *latest = NULL;

    if (t->writing == NULL) {
        struct gfsi_fuse_file *own = version != 0 ? find(t, node, version) : NULL;

        return own != NULL ? own : find_complete(t, node);
    }
    for (struct gfsi_fuse_file *f = first(t, node); f != NULL; f = LIST_NEXT(f, link)) {
        if (!f->old && (latest == NULL || f->attr.version > latest->attr.version)) {
            latest = f;
        }
    }
    return latest;
}

bool gfsi_fuse_file_continues(const struct gfs_fuse_attr *attr, uint64_t version)
{
    return attr->version <= version || (attr->edit_of != 0 && attr->edit_of <= version);
}

/* 0: any version. On a read-only mount a node is one version, and a predecessor's handle may name a length that the file has outgrown. */
static bool will_do(const struct gfsi_fuse_inodes *t, const struct gfsi_fuse_file *f,
                    uint64_t version)
{
    return version == 0 || t->writing == NULL || gfsi_fuse_file_continues(&f->attr, version);
}

static void outdate(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t version)
{
    for (struct gfsi_fuse_file *f = first(t, node); f != NULL; f = LIST_NEXT(f, link)) {
        f->old = f->old || f->attr.version < version;
    }
}

void gfsi_fuse_file_outdated(struct gfsi_fuse_inodes *t, uint64_t node)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    struct gfsi_fuse_inode *inode = gfsi_fuse_inode_find(t, node);

    if (inode != NULL) {
        inode->outdated++; /* what is being opened may be outdated, too */
        outdate(t, node, UINT64_MAX);
    }
}

void gfsi_fuse_file_seen(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t version)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);

    outdate(t, node, version);
}

static void idle_remove(struct gfsi_fuse_inodes *t, struct gfsi_fuse_file *f)
{
    if (!f->idle) {
        return;
    }
    TAILQ_REMOVE(&t->idle_files, f, idle_link);
    f->idle = false;
    t->n_idle_files--;
}

static void idle_append(struct gfsi_fuse_inodes *t, struct gfsi_fuse_file *f)
{
    TAILQ_INSERT_TAIL(&t->idle_files, f, idle_link);
    f->idle = true;
    t->n_idle_files++;
}

static void drop_local(struct gfsi_fuse_inodes *t, struct gfsi_fuse_file *f)
{
    if (f->has_local) {
        close(f->local);
        f->has_local = false;
        f->local_retired = false;
        t->n_locals--;
    }
}

static void unlink_file(struct gfsi_fuse_inodes *t, struct gfsi_fuse_file *f)
{
    LIST_REMOVE(f, link);
    gfsi_fuse_inode_put(t, f->inode);
    idle_remove(t, f);
    t->n_files--;
}

/* With the lock. After a use ended: into the idle list, and out with the oldest one over its
 * maximum, which is returned to be closed without the lock. */
static struct gfsi_fuse_file *end_use(struct gfsi_fuse_inodes *t, struct gfsi_fuse_file *f)
{
    if (f->local_retired && f->reads == 0) {
        drop_local(t, f);
    }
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
    if (t->n_idle_files <= GFSI_FILES_IDLE_MAX) {
        return NULL;
    }
    struct gfsi_fuse_file *oldest = TAILQ_FIRST(&t->idle_files);
    unlink_file(t, oldest);
    return oldest;
}

static void dispose(struct gfsi_fuse_inodes *t, struct gfsi_fuse_file *f)
{
    if (f != NULL) {
        t->backend->ops->close(t->backend->ctx, f->file);
        free(f);
    }
}

void gfsi_fuse_files_close(struct gfsi_fuse_inodes *t)
{
    GFS_MAP_EACH (inode, &t->map, struct gfsi_fuse_inode, link) {
        struct gfsi_fuse_file *next;

        for (struct gfsi_fuse_file *f = LIST_FIRST(&inode->files); f != NULL; f = next) {
            next = LIST_NEXT(f, link);
            GFS_ASSERT_EQ(f->reads, 0);
            drop_local(t, f);
            dispose(t, f);
        }
        LIST_INIT(&inode->files);
    }
}

/* With the lock: the file that another thread has opened meanwhile, or else *inout_spare, which is taken. NULL: too many. */
static struct gfsi_fuse_file *add(struct gfsi_fuse_inodes *t, struct gfsi_fuse_inode *inode,
                                  struct gfsi_fuse_file **inout_spare)
{
    struct gfsi_fuse_file *f = find(t, inode->link.key, (*inout_spare)->attr.version);

    if (f != NULL && t->writing != NULL && (f->old || f->attr.open)) {
        f->old = true; /* it may be longer now */
        f = NULL;
    }
    /* The file may have been renamed, and only the new ticket has its path at the origin. */
    if (f != NULL && t->writing != NULL && f->idle) {
        void *former = f->file;

        f->file = (*inout_spare)->file;
        (*inout_spare)->file = former;
    }
    if (f == NULL && t->n_files < GFSI_FILES_MAX) {
        f = GFS_TAKE_PTR(*inout_spare);
        f->inode = inode;
        LIST_INSERT_HEAD(&inode->files, f, link);
        t->n_files++;
    }
    return f;
}

/* With out_attr the file has one handle more, else one read in progress: only that keeps *out alive, as handles are known by
 * version. */
static int open_and_add(struct gfsi_fuse_inodes *t, uint64_t node, struct gfs_fuse_attr *out_attr,
                        struct gfsi_fuse_file **out)
{
    struct gfsi_fuse_file *spare = calloc(1, sizeof(*spare));
    struct gfs_fuse_attr attr;

    pthread_mutex_lock(&t->mutex);
    struct gfsi_fuse_inode *inode = spare != NULL ? gfsi_fuse_inode_get(t, node) : NULL;
    if (inode == NULL) {
        pthread_mutex_unlock(&t->mutex);
        free(spare);
        return GFS_ENOMEM;
    }
    const uint32_t outdated = inode->outdated;
    inode->opening++;
    gfsi_fuse_inode_put(t, inode);
    pthread_mutex_unlock(&t->mutex);

    const int rc = t->backend->ops->open(t->backend->ctx, node, &attr, &spare->file);
    struct gfsi_fuse_file *f = NULL;

    pthread_mutex_lock(&t->mutex);
    if (rc == 0) {
        attr.version &= GFSI_VERSION_BITS;
        spare->attr = attr;
        spare->old = t->writing != NULL && outdated != inode->outdated;
        /* No OPEN may have preceded this read: see gfsi_fuse_pages_are_final(). */
        inode->pages_stale |= t->writing == NULL && attr.open;
        f = add(t, inode, &spare);
    }
    if (f != NULL) {
        idle_remove(t, f);
        ++*(out_attr != NULL ? &f->handles : &f->reads);
    }
    inode->opening--;
    gfsi_fuse_inode_put(t, inode);
    pthread_mutex_unlock(&t->mutex);

    if (rc != 0) {
        free(spare);
        return rc;
    }
    dispose(t, spare);
    if (f != NULL && out_attr != NULL) {
        *out_attr = attr; /* permissions can change without a new version */
    }
    *out = f;
    return f != NULL ? 0 : GFS_EBUSY;
}

int gfsi_fuse_file_open(struct gfsi_fuse_inodes *t, uint64_t node, struct gfs_fuse_attr *out)
{
    struct gfsi_fuse_file *f;

    return open_and_add(t, node, out, &f);
}

void gfsi_fuse_file_changed(struct gfsi_fuse_inodes *t, uint64_t node,
                            const struct gfs_fuse_attr *attr)
{
    pthread_mutex_lock(&t->mutex);
    for (struct gfsi_fuse_file *f = first(t, node); f != NULL; f = LIST_NEXT(f, link)) {
        f->attr.mode = attr->mode;
        f->attr.uid = attr->uid;
        f->attr.gid = attr->gid;
        f->attr.links = attr->links;
        f->attr.mtime_ms = attr->mtime_ms;
        f->attr.ctime_ms = attr->ctime_ms;
        f->attr.atime_ms = attr->atime_ms;
        f->attr.mtime_ns = attr->mtime_ns;
        f->attr.atime_ns = attr->atime_ns;
        if (t->writing == NULL) {
            f->inode->pages_length = attr->size;
        }
    }
    pthread_mutex_unlock(&t->mutex);
}

bool gfsi_fuse_file_attr(struct gfsi_fuse_inodes *t, uint64_t node, struct gfs_fuse_attr *out)
{
    pthread_mutex_lock(&t->mutex);
    struct gfsi_fuse_file *f = first(t, node);
    if (f != NULL) {
        const uint64_t told = f->inode->pages_length;

        *out = f->attr;
        if (told != UINT64_MAX && (f->old || (f->attr.open && told > f->attr.size))) {
            out->size = told;
        }
    }
    pthread_mutex_unlock(&t->mutex);
    return f != NULL;
}

static void end_read(struct gfsi_fuse_inodes *t, struct gfsi_fuse_file *f)
{
    pthread_mutex_lock(&t->mutex);
    f->reads--;
    struct gfsi_fuse_file *old = end_use(t, f);
    pthread_mutex_unlock(&t->mutex);
    dispose(t, old);
}

static int begin_read(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t version,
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
static bool was_edited(const struct gfsi_fuse_inodes *t, const struct gfs_fuse_attr *read)
{
    struct gfs_fuse_attr now;

    return t->backend->ops->getattr(t->backend->ctx, read->node, &now) == 0 &&
           now.version > read->version && gfsi_fuse_file_continues(&now, read->version);
}

/* A backend returns what is left of a file whose end was lost, and EIO only for a read that begins behind that. */
static int why_short(struct gfsi_fuse_inodes *t, const struct gfsi_fuse_file *f, uint64_t end)
{
    char next;

    return t->backend->ops->pread(t->backend->ctx, f->file, &next, 1, end) == GFS_EIO
               ? GFS_EIO
               : GFS_ECHANGED;
}

/* On a read-only mount. A file that had a writer when it was opened may be longer by now, and all handles share the kernel's
 * length and pages: the kernel would take a short answer for the end, or pad it with zeros. May replace *inout. */
static int catch_up(struct gfsi_fuse_inodes *t, uint64_t node, struct gfsi_fuse_file **inout)
{
    struct gfsi_fuse_file *later = NULL;
    uint64_t told = (*inout)->attr.size;
    const int rc = begin_read(t, node, 0, &later);

    if (rc == GFS_ESTALE) { /* a former version grows no more */
        gfsi_fuse_pages_last_length(t, node, &told);
        return told > (*inout)->attr.size ? rc : 0;
    }
    if (rc == 0) {
        end_read(t, *inout);
        *inout = later;
    }
    return rc;
}

static uint64_t left_of(const struct gfsi_fuse_file *f, uint64_t offset)
{
    return offset < f->attr.size ? f->attr.size - offset : 0;
}

/* *out_old: there may be a later version, or more of it. */
static ssize_t read_one(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t version, void *buf,
                        size_t size, uint64_t offset, bool *out_old)
{
    struct gfsi_fuse_file *f;
    ssize_t n = begin_read(t, node, version, &f);

    if (n != 0) {
        return n;
    }
    if (t->writing == NULL && version != 0 && f->attr.open && size > left_of(f, offset) &&
        (n = catch_up(t, node, &f)) != 0) {
        end_read(t, f);
        return n;
    }

    const uint64_t left = left_of(f, offset);
    n = t->backend->ops->pread(t->backend->ctx, f->file, buf, size, offset);
    /* The kernel takes a short answer for the end of the file. That is right only while somebody writes it, and has made it
     * shorter, and not for the pages of an earlier version, which the kernel would fill up with zeros. */
    if (n >= 0 && (uint64_t)n < (size < left ? size : left) &&
        (!f->attr.open || (t->writing != NULL && version != 0 && f->attr.version > version))) {
        n = why_short(t, f, offset + (uint64_t)n);
    }
    *out_old = n == GFS_ECHANGED || n == GFS_ESTALE || (f->attr.open && size > left) ||
               (t->writing != NULL && left == 0 && was_edited(t, &f->attr));
    end_read(t, f);
    return n;
}

ssize_t gfsi_fuse_file_read(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t version, void *buf,
                            size_t size, uint64_t offset)
{
    bool old = false;
    ssize_t n = read_one(t, node, version, buf, size, offset, &old);

    if (old && t->writing != NULL) {
        gfsi_fuse_file_outdated(t, node);
        n = read_one(t, node, version, buf, size, offset, &old);
    }
    return n;
}

static bool is_same_file(struct gfsi_fuse_backing_id a, struct gfsi_fuse_backing_id b)
{
    return a.device == b.device && a.number == b.number;
}

/* Damage may have reached the kernel's pages through the retired file. */
static void retire_other_local(struct gfsi_fuse_inodes *t, struct gfsi_fuse_file *f,
                               struct gfsi_fuse_backing_id vouched)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);

    if (f->has_local && !is_same_file(f->local_id, vouched)) {
        f->local_retired = true;
        f->inode->pages_stale = true;
    }
}

int gfsi_fuse_file_backing(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t version, int *out_fd,
                           struct gfsi_fuse_backing_id *out_id)
{
    struct gfsi_fuse_backing_id id = {};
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
        id = (struct gfsi_fuse_backing_id){.device = st.st_dev, .number = st.st_ino};
        *out_id = id;
        *out_fd = GFS_TAKE_FD(fd);
    }
    retire_other_local(t, f, id);
    end_read(t, f);
    return rc;
}

void gfsi_fuse_file_set_passthrough(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t version,
                                    struct gfsi_fuse_backing_id id)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    struct gfsi_fuse_file *f = find(t, node, version);

    if (f != NULL) {
        f->passthrough = id;
    }
}

bool gfsi_fuse_file_may_be_passthrough(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t version,
                                       struct gfsi_fuse_backing_id id)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    const struct gfsi_fuse_file *f = find(t, node, version);

    return f != NULL && (f->passthrough.number == 0 || is_same_file(f->passthrough, id));
}

void gfsi_fuse_file_local_keep(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t version, int fd,
                               struct gfsi_fuse_backing_id id)
{
    pthread_mutex_lock(&t->mutex);
    struct gfsi_fuse_file *f = find(t, node, version);
    bool kept = f != NULL && f->handles > 0 && !f->has_local && t->n_locals < GFSI_LOCALS_MAX;
    if (kept) {
        f->local = fd;
        f->local_id = id;
        f->has_local = true;
        t->n_locals++;
    }
    pthread_mutex_unlock(&t->mutex);
    if (!kept) {
        close(fd);
    }
}

bool gfsi_fuse_file_local_wants(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t version)
{
    pthread_mutex_lock(&t->mutex);
    struct gfsi_fuse_file *f = find(t, node, version);
    bool wants = f != NULL && (f->has_local || t->n_locals < GFSI_LOCALS_MAX);
    pthread_mutex_unlock(&t->mutex);
    return wants;
}

bool gfsi_fuse_file_local_due(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t *inout_version)
{
    pthread_mutex_lock(&t->mutex);
    struct gfsi_fuse_file *f = find_to_read(t, node, *inout_version);
    bool due = f != NULL && f->handles > 0 && !f->has_local && t->n_locals < GFSI_LOCALS_MAX &&
               ++f->copied % LOOK_EACH == 0;
    *inout_version = due ? f->attr.version : *inout_version;
    pthread_mutex_unlock(&t->mutex);
    return due;
}

bool gfsi_fuse_file_local_begin(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t version,
                                struct gfsi_fuse_file **out, int *out_fd, uint64_t *out_length)
{
    pthread_mutex_lock(&t->mutex);
    struct gfsi_fuse_file *f = find_to_read(t, node, version);
    bool found = f != NULL && f->has_local && !f->local_retired && will_do(t, f, version);
    if (found) {
        f->reads++;
        *out = f;
        *out_fd = f->local;
        *out_length = f->attr.size;
    }
    pthread_mutex_unlock(&t->mutex);
    return found;
}

void gfsi_fuse_file_local_end(struct gfsi_fuse_inodes *t, struct gfsi_fuse_file *file)
{
    end_read(t, file);
}

/* One that has handles. */
static struct gfsi_fuse_file *find_open(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t version)
{
    struct gfsi_fuse_file *found = NULL;

    for (struct gfsi_fuse_file *f = first(t, node); f != NULL; f = LIST_NEXT(f, link)) {
        if (f->handles > 0 && (t->writing != NULL || f->attr.version == version) &&
            (found == NULL || f->attr.version < found->attr.version)) {
            found = f;
        }
    }
    return found;
}

void gfsi_fuse_file_release(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t version)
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
