/* What the kernel may believe for a while, and how it is told not to. */
#include "fuse_priv.h"

#include <string.h>
#include <sys/stat.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>

/* On a mount that is only read the attributes of a file's node never change, but for the mode, which comes with each look-up.
 * So the kernel may believe them as long as it has the node. That needs OPEN, which refuses former versions (skip_open.c). */
#define FOR_EVER_S 1e9

/* The kernel can't be told to forget a name: that takes the directory's lock, which a create on this machine may hold while
 * it waits for another machine, and that one for this. To forget all names at once (FUSE_NOTIFY_INC_EPOCH) takes none, but
 * unmounts whatever is mounted on directories here, in pods too. So names are forgotten by time alone. */
#define NAMES_NS (10 * GFS_NS_PER_S)

static double attr_seconds(struct gfs_fuse *fuse, const struct gfs_fuse_attr *attr, int64_t attr_ns)
{
    if (attr->open) {
        return 0; /* its writer goes on */
    }
    if (gfsi_fuse_skips_open(fuse) && gfsi_fuse_pages_are_stale(&fuse->inodes, attr->node)) {
        return 0; /* the GETATTR of the next open(2) drops them */
    }
    if (S_ISREG(attr->mode) && fuse->config.backend.ops->writing == NULL &&
        !gfsi_fuse_skip_limits(fuse, &attr_ns)) {
        return FOR_EVER_S;
    }
    return gfsi_fuse_seconds(attr_ns);
}

/* A name leads to the version that the file had when it was looked up, and so to its attributes. */
static int64_t name_ns(const struct gfs_fuse *fuse, bool of_file)
{
    const int64_t names = fuse->config.entry_timeout_ns;
    const int64_t attrs = fuse->config.attr_timeout_ns;
    const int64_t ns = of_file && attrs < names ? attrs : names;

    if (fuse->config.backend.ops->tell == NULL) {
        return ns;
    }
    return fuse->config.backend.ops->writing != NULL ? 0 : ns < NAMES_NS ? ns : NAMES_NS;
}

int64_t gfsi_fuse_file_name_ns(const struct gfs_fuse *fuse)
{
    return name_ns(fuse, true);
}

/* On a mount that can be written the backend knows for how long nobody else changes a name. */
static int64_t entry_ns(struct gfs_fuse *fuse, const struct gfs_fuse_attr *attr)
{
    const struct gfs_fuse_backend *b = &fuse->config.backend;

    /* The backend keeps this answer for its caller's next OPEN (sent_back.h). If the caller is in stat(2), that OPEN belongs to a
     * later open(2), which has to look the name up again. */
    if (b->ops->writing == NULL && S_ISREG(attr->mode) && gfs_fuse_opens_again() != 0) {
        return 0;
    }
    if (b->ops->writing == NULL || b->ops->writing->tell_name == NULL) {
        return name_ns(fuse, S_ISREG(attr->mode));
    }

    const int64_t ns =
        S_ISDIR(attr->mode) || attr->links == 0 ? b->ops->writing->tell_name(b->ctx, attr) : 0;
    if (ns <= 0 ||
        !gfsi_fuse_dir_nodes_may_cache(&fuse->dir_nodes, gfsi_fuse_worker_self()->node, ns)) {
        return 0;
    }
    return ns < fuse->config.entry_timeout_ns ? ns : fuse->config.entry_timeout_ns;
}

/* All but the time for which the kernel believes the name. */
static void tell_attributes(struct gfs_fuse *fuse, const struct gfs_fuse_attr *attr,
                            struct fuse_entry_param *out)
{
    const struct gfs_fuse_backend *b = &fuse->config.backend;
    int64_t attr_ns = fuse->config.attr_timeout_ns;

    gfsi_fuse_skip_saw(fuse, attr);
    if (S_ISREG(attr->mode) && b->ops->writing == NULL) { /* the origin may change its mode */
        gfsi_fuse_file_changed(&fuse->inodes, attr->node, attr);
    }
    if (b->ops->tell != NULL) {
        b->ops->tell(b->ctx, attr, &attr_ns);
    }
    *out = (struct fuse_entry_param){
        .ino = gfsi_fuse_kernel_node(fuse, attr->node),
        .generation = 1, /* nodes are never used again */
        .attr_timeout = attr_seconds(fuse, attr, attr_ns),
    };
    gfsi_fuse_stat_from_attr(fuse, attr, &out->attr);
    gfsi_fuse_judged_told(&fuse->inodes, attr);
}

void gfsi_fuse_entry_from_attr(struct gfs_fuse *fuse, const struct gfs_fuse_attr *attr,
                               struct fuse_entry_param *out)
{
    tell_attributes(fuse, attr, out);
    out->entry_timeout = gfsi_fuse_seconds(entry_ns(fuse, attr));
}

void gfsi_fuse_entry_set_node(struct gfs_fuse *fuse, struct fuse_entry_param *entry,
                              fuse_ino_t node)
{
    entry->ino = node;
    if (node != 0 && !gfsi_fuse_dir_nodes_may_cache(&fuse->dir_nodes, node, 0)) {
        entry->attr_timeout = 0;
    }
}

/* The kernel's latest node of a directory, or of anything else. */
static fuse_ino_t latest_node(struct gfs_fuse *fuse, uint64_t node)
{
    return node == fuse->config.root_ino ? FUSE_ROOT_ID
                                         : gfsi_fuse_dir_nodes_of(&fuse->dir_nodes, node);
}

void gfsi_fuse_reply_entry(fuse_req_t req, fuse_ino_t parent, const char *name,
                           const struct gfs_fuse_attr *attr, uint64_t moves)
{
    struct gfs_fuse *fuse = fuse_req_userdata(req);
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&gfsi_fuse_worker_self()->telling);
    struct fuse_entry_param entry;

    gfsi_fuse_entry_from_attr(fuse, attr, &entry);
    if (S_ISDIR(attr->mode) && entry.ino != FUSE_ROOT_ID) {
        uint64_t former;
        const fuse_ino_t node =
            gfsi_fuse_dir_nodes_found(&fuse->dir_nodes, parent, name, attr->node, moves, &former);

        gfsi_fuse_entry_set_node(fuse, &entry, node);
        if (former != 0) {
            gfsi_fuse_notify_drop_attributes(fuse, former);
        }
    }
    gfsi_fuse_answer_is(0, entry.ino, NULL);
    gfsi_fuse_inode_count_lookups(&fuse->inodes, attr->node, 1);
    if (fuse_reply_entry(req, &entry) != 0) {
        gfsi_fuse_inode_count_lookups(&fuse->inodes, attr->node, -1);
    }
}

int gfsi_fuse_reply_create(fuse_req_t req, const struct gfs_fuse_attr *attr,
                           const struct fuse_file_info *fi, bool hidden)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&gfsi_fuse_worker_self()->telling);
    struct gfs_fuse *fuse = fuse_req_userdata(req);
    struct gfs_fuse_attr told = *attr;
    struct fuse_entry_param entry;

    /* open(2) checks a new file's permissions next, which would cost a GETATTR. The kernel drops size and dates with its own first
     * write, and another node's change waits until the name has expired. */
    told.open = attr->open && (hidden || attr->size > 0);
    gfsi_fuse_entry_from_attr(fuse, &told, &entry);
    if (attr->open && entry.attr_timeout > entry.entry_timeout) {
        entry.attr_timeout = entry.entry_timeout;
    }
    entry.attr.st_nlink = hidden ? 0 : entry.attr.st_nlink;
    gfsi_fuse_inode_count_lookups(&fuse->inodes, attr->node, 1);

    const int rc = fuse_reply_create(req, &entry, fi);
    if (rc != 0) {
        gfsi_fuse_inode_count_lookups(&fuse->inodes, attr->node, -1);
    }
    return rc;
}

void gfsi_fuse_reply_attr(fuse_req_t req, const struct gfs_fuse_attr *attr, bool hidden)
{
    struct gfs_fuse *fuse = fuse_req_userdata(req);
    const struct gfsi_fuse_worker *w = gfsi_fuse_worker_self();
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&gfsi_fuse_worker_self()->telling);
    struct fuse_entry_param entry;

    tell_attributes(fuse, attr, &entry);
    if (S_ISDIR(attr->mode)) {
        gfsi_fuse_entry_set_node(fuse, &entry, w->node);
    }
    entry.attr.st_nlink = hidden ? 0 : entry.attr.st_nlink;
    fuse_reply_attr(req, &entry.attr, entry.attr_timeout);
}

/* The kernel may use the entries now, and believes none of them later. */
static void believe_nothing(char *buf, size_t size)
{
    struct fuse_direntplus entry;

    for (size_t at = 0; at + sizeof(entry) <= size;
         at += (sizeof(entry) + entry.namelen + 7) / 8 * 8) {
        memcpy(&entry, buf + at, sizeof(entry));
        entry.entry_valid = entry.attr_valid = 0;
        entry.entry_valid_nsec = entry.attr_valid_nsec = 0;
        memcpy(buf + at, &entry, sizeof(entry));
    }
}

void gfsi_fuse_reply_entries(fuse_req_t req, char *buf, size_t size, unsigned forgets)
{
    struct gfs_fuse *fuse = fuse_req_userdata(req);
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&gfsi_fuse_worker_self()->telling);

    if (atomic_load(&fuse->forgets) != forgets) {
        believe_nothing(buf, size);
    }
    fuse_reply_buf(req, buf, size);
}

/* Takes no lock that a change may hold here while it waits for another machine. */
static void drop_attributes(struct gfs_fuse *fuse, uint64_t node)
{
    gfsi_fuse_notify_drop_attributes(fuse, latest_node(fuse, node));
}

void gfs_fuse_forget(struct gfs_fuse *fuse, const uint64_t *nodes, size_t n)
{
    const unsigned n_workers = atomic_load(&fuse->pool_started);

    /* What was said before is on its way to the kernel when its lock is free. */
    atomic_fetch_add(&fuse->forgets, 1);
    for (unsigned i = 0; i < n_workers; i++) {
        pthread_mutex_lock(&fuse->pool[i].telling);
        pthread_mutex_unlock(&fuse->pool[i].telling);
    }
    for (size_t i = 0; i < n; i++) {
        drop_attributes(fuse, nodes[i]);
    }
}

void gfsi_fuse_before_change(struct gfs_fuse *fuse, fuse_ino_t node)
{
    const uint64_t id = gfsi_fuse_backend_node(fuse, node);
    int64_t after;

    if (gfsi_fuse_dir_nodes_change(&fuse->dir_nodes, node, &after)) {
        gfs_fuse_forget(fuse, &id, 1);
    }
    if (after > gfs_clock_mono()) {
        gfs_clock_sleep_until(after);
    }
}

/* Each path is looked up again, which brings the attributes with it. They matter alone only where a file is open,
 * and only if they can change: a successor could not answer for a former version. */
void gfsi_fuse_forget_predecessor(struct gfs_fuse *fuse)
{
    if (!fuse->inodes.inherited) {
        return;
    }
    if (fuse->inodes.writing != NULL) {
        for (size_t i = 0; i < GFS_SESSION_OPENS_MAX; i++) {
            if (fuse->inodes.opens[i].opens > 0) {
                drop_attributes(fuse, fuse->inodes.opens[i].ino);
            }
        }
    }
    drop_attributes(fuse, fuse->config.root_ino);
}
