#include "inode/pages.h"

#include <unistd.h>

#include <gfs/base/auto.h>

#include "inode/readers.h"
#include "write/writer.h"

#define PARTIAL_MIN 16
#define READ_COST                                                                                  \
    (UINT64_C(64) << 10) /* bytes that readahead brings in the time of one small READ */

/* An answer can be older than what a writer here has begun since. */
static bool are(struct gfsi_fuse_inode *inode, uint64_t version)
{
    const bool same = version != 0 && version <= inode->pages_version;
    const bool stale = inode->pages_stale;

    inode->pages_version = same ? inode->pages_version : version;
    inode->pages_mixed = inode->pages_mixed && same;
    inode->pages_stale = stale && version < inode->pages_version;
    return same && !stale;
}

bool gfsi_fuse_pages_are(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t version)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    struct gfsi_fuse_inode *inode = gfsi_fuse_inode_get(t, node);

    return inode != NULL && are(inode, version);
}

bool gfsi_fuse_pages_keep(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t version,
                          uint64_t serial)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    struct gfsi_fuse_inode *inode = gfsi_fuse_inode_get(t, node);

    if (inode == NULL) {
        return false;
    }

    const struct gfsi_fuse_writer *w = inode->writer;

    if (!are(inode, version)) {
        inode->pages_dropper = serial;
        /* The handle that is being opened writes nothing yet. */
        inode->pages_raced |= w != NULL && w->handles > (w->newest_handle == serial ? 1 : 0);
        return false;
    }
    /* Pages that are dropped during a write could come back without its bytes. */
    if (inode->pages_dropper == 0 ||
        (w != NULL && w->state != GFSI_WRITER_NONE && w->changes > 0)) {
        return true;
    }
    inode->pages_raced |= w != NULL && w->handles > 0;
    return false;
}

bool gfsi_fuse_pages_keep_unread(struct gfsi_fuse_inodes *t, const struct gfs_fuse_attr *attr)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    struct gfsi_fuse_inode *inode = gfsi_fuse_inode_find(t, attr->node);

    if (inode == NULL || inode->writer != NULL) {
        return inode != NULL;
    }
    /* Open readers go on in this version, unless the kernel would fill the rest of its length with zeros. */
    if (attr->size >= inode->pages_length) {
        are(inode, attr->version & GFSI_VERSION_BITS);
    }
    inode->pages_stale = true; /* the writer may change them, still as this version */
    return false;
}

/* The kernel's size may be anywhere in the gap, so the part behind `end` remains. */
static uint64_t take_gap(struct gfsi_fuse_inode *inode, uint64_t end)
{
    if (inode == NULL || inode->pages_gap_from >= inode->pages_gap_to ||
        inode->pages_gap_from >= end) {
        return end;
    }

    const uint64_t from = inode->pages_gap_from;

    inode->pages_gap_from = end;
    return from;
}

uint64_t gfsi_fuse_pages_take_gap(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t end)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);

    return take_gap(gfsi_fuse_inode_find(t, node), end);
}

uint64_t gfsi_fuse_pages_take_suspect(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t offset,
                                      uint64_t end)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    struct gfsi_fuse_inode *inode = gfsi_fuse_inode_find(t, node);
    const uint64_t from = take_gap(inode, end);

    if (inode == NULL || !inode->pages_raced) {
        return from;
    }
    inode->pages_raced = false;
    return from < offset ? from : offset;
}

void gfsi_fuse_pages_used(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t serial)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    struct gfsi_fuse_inode *inode = gfsi_fuse_inode_find(t, node);

    if (inode != NULL && serial >= inode->pages_dropper) {
        inode->pages_dropper = 0;
    }
}

void gfsi_fuse_pages_written(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t offset,
                             size_t size)
{
    const uint64_t tail = (offset + size) % (uint64_t)getpagesize();

    /* A page counts for the write that begins it and does not end it. */
    if (tail == 0 || tail > size) {
        return;
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    struct gfsi_fuse_inode *inode = gfsi_fuse_inode_find(t, node);

    if (inode != NULL) {
        inode->pages_partial++;
    }
}

bool gfsi_fuse_pages_take_partial(struct gfsi_fuse_inodes *t, uint64_t node)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    struct gfsi_fuse_inode *inode = gfsi_fuse_inode_find(t, node);

    if (inode == NULL || (inode->writer != NULL && inode->writer->handles > 0) ||
        inode->pages_partial < PARTIAL_MIN + inode->pages_length / READ_COST) {
        return false;
    }
    inode->pages_partial = 0;
    return true;
}

uint64_t gfsi_fuse_pages_version(struct gfsi_fuse_inodes *t, uint64_t node)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    const struct gfsi_fuse_inode *inode = gfsi_fuse_inode_find(t, node);

    return inode != NULL ? inode->pages_version : 0;
}

uint64_t gfsi_fuse_pages_version_for_writers(struct gfsi_fuse_inodes *t, uint64_t node)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    const struct gfsi_fuse_inode *inode = gfsi_fuse_inode_find(t, node);

    return inode != NULL && !inode->pages_mixed ? inode->pages_version : 0;
}

bool gfsi_fuse_pages_former(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t version,
                            uint64_t *out)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    const struct gfsi_fuse_inode *inode = gfsi_fuse_inode_find(t, node);

    if (inode == NULL || inode->pages_version == 0 || inode->pages_version >= version ||
        inode->pages_length == UINT64_MAX) {
        return false;
    }
    *out = inode->pages_length;
    return true;
}

bool gfsi_fuse_pages_length(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t version,
                            uint64_t length)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    struct gfsi_fuse_inode *inode = gfsi_fuse_inode_get(t, node);

    if (inode == NULL) {
        return false;
    }

    const bool dropped = inode->pages_length != UINT64_MAX && inode->pages_length != length;
    const bool later = dropped && inode->pages_version != 0 && version > inode->pages_version;

    inode->pages_version = later ? version : inode->pages_version;
    inode->pages_stale |= later;
    inode->pages_length = length;
    return later;
}

void gfsi_fuse_pages_last_length(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t *inout)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    const struct gfsi_fuse_inode *inode = gfsi_fuse_inode_find(t, node);

    if (inode != NULL && inode->pages_length != UINT64_MAX) {
        *inout = inode->pages_length;
    }
}

static struct gfs_session_told *told_of(struct gfsi_fuse_inodes *t, uint64_t node)
{
    /* The place is part of the session's format. */
    return &t->told[(uint16_t)node % GFS_SESSION_TOLD_MAX];
}

/* With the lock. This process may be killed between any two lines. */
static void tell(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t version)
{
    struct gfs_session_told *at = told_of(t, node);

    if (at->node != node) {
        __atomic_store_n(&at->version, (uint64_t)0, __ATOMIC_SEQ_CST);
        __atomic_store_n(&at->node, node, __ATOMIC_SEQ_CST);
    }
    __atomic_store_n(&at->version, version, __ATOMIC_SEQ_CST);
}

void gfsi_fuse_pages_told(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t version)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);

    tell(t, node, version);
}

bool gfsi_fuse_pages_is_told(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t version)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    const struct gfs_session_told *at = told_of(t, node);

    return at->node == node && at->version == version;
}

bool gfsi_fuse_pages_is_told_later(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t version)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    const struct gfs_session_told *at = told_of(t, node);

    return at->node == node && at->version > version;
}

uint32_t gfsi_fuse_pages_distrust(struct gfsi_fuse_inodes *t, uint64_t node)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    struct gfsi_fuse_inode *inode = gfsi_fuse_inode_get(t, node);

    if (inode == NULL) {
        return 0;
    }
    inode->pages_refreshed = 0;
    return ++inode->pages_epoch;
}

void gfsi_fuse_pages_refused(struct gfsi_fuse_inodes *t, uint64_t node)
{
    gfsi_fuse_pages_distrust(t, node);

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    struct gfsi_fuse_inode *inode = gfsi_fuse_inode_find(t, node);

    if (inode != NULL) {
        inode->pages_stale = true;
    }
}

void gfsi_fuse_pages_refreshed(struct gfsi_fuse_inodes *t, uint64_t node, uint32_t epoch,
                               uint64_t version)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    struct gfsi_fuse_inode *inode = gfsi_fuse_inode_find(t, node);

    if (inode != NULL) {
        inode->pages_refreshed = inode->pages_epoch++ == epoch ? version : 0;
    }
}

bool gfsi_fuse_pages_is_refreshed(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t version)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    const struct gfsi_fuse_inode *inode = gfsi_fuse_inode_find(t, node);

    return version != 0 && inode != NULL && inode->pages_refreshed == version;
}

void gfsi_fuse_pages_created(struct gfsi_fuse_inodes *t, struct gfsi_fuse_inode *inode,
                             uint64_t version)
{
    are(inode, version);
    tell(t, inode->link.key, version);
}

/* A gap keeps its start: a writer's end sets `pages_length`, but tells the kernel nothing. */
static void widen_gap(struct gfsi_fuse_inode *inode, uint64_t size)
{
    if (inode->pages_gap_from >= inode->pages_gap_to ||
        inode->pages_gap_from > inode->pages_length) {
        inode->pages_gap_from = inode->pages_length;
    }
    inode->pages_gap_to = size;
}

void gfsi_fuse_pages_go_on(struct gfsi_fuse_inodes *t, struct gfsi_fuse_inode *inode,
                           const struct gfs_fuse_attr *from, uint64_t to)
{
    const uint64_t node = inode->link.key;
    const struct gfs_session_told *told = told_of(t, node);

    if (inode->pages_version != 0 && inode->pages_version < to) {
        const bool current =
            inode->pages_version == from->version || (inode->pages_length == 0 && from->size == 0);

        if (current || gfsi_fuse_file_continues(from, inode->pages_version)) {
            inode->pages_stale |= !current;
            widen_gap(inode, from->size);
            inode->pages_version = to;
        } else {
            inode->pages_mixed = true;
        }
    }
    if (told->node == node && told->version == from->version) {
        tell(t, node, to);
    }
}

bool gfsi_fuse_pages_are_final(struct gfsi_fuse_inodes *t, const struct gfs_fuse_attr *attr)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    struct gfsi_fuse_inode *inode = gfsi_fuse_inode_find(t, attr->node);
    const bool were_stale = inode != NULL && inode->pages_stale;

    if (inode != NULL) {
        inode->pages_stale = attr->open;
    }
    return !were_stale && !attr->open;
}

bool gfsi_fuse_pages_are_stale(struct gfsi_fuse_inodes *t, uint64_t node)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    const struct gfsi_fuse_inode *inode = gfsi_fuse_inode_find(t, node);

    return inode != NULL && inode->pages_stale;
}

void gfsi_fuse_pages_dropped(struct gfsi_fuse_inodes *t, uint64_t node)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    struct gfsi_fuse_inode *inode = gfsi_fuse_inode_find(t, node);

    if (inode != NULL) {
        inode->pages_stale = false;
    }
}
