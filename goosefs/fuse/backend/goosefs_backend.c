#include "backend/goosefs_backend.h"

#include <inttypes.h>
#include <stddef.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>
#include <gfs/base/str.h>
#include <gfs/client/data_proto.h>
#include <gfs/client/file.h>
#include <gfs/client/lease.h>
#include <gfs/client/write.h>
#include <gfs/fuse/server.h>

#define PERMISSIONS 07777u
#define LENGTHS     UINT64_C(0x9e3779b97f4a7c15)
#define BACKING_NS  (500 * GFS_NS_PER_MS) /* an open(2) waits for it */
#define ALONE_NS    GFS_NS_PER_S /* without leases a kernel may believe something for so long */
#define HOLE_NS     (5 * GFS_NS_PER_S) /* without an answer, lseek(2) finds no hole */
#define LOOKS_MAX   16 /* for one open, while others replace the file again and again */

/* A stored owner is a number. On a read-only mount, a configured owner overrides it. */
static uint32_t owner_of(const struct gfsi_fuse_goosefs_backend *b, const char *name,
                         uint32_t otherwise)
{
    uint64_t number;

    return (b->number != 0 || otherwise == 0) && gfs_parse_u64(name, UINT32_MAX, &number) == 0
               ? (uint32_t)number
               : otherwise;
}

void gfsi_fuse_goosefs_attr(const struct gfsi_fuse_goosefs_backend *b,
                            const Goosefs__V1__FileInfo *info, struct gfs_fuse_attr *out)
{
    uint32_t mode = info->mode & PERMISSIONS;
    bool link = info->link != NULL && info->link[0] != '\0';
    bool changed =
        info->own || (info->links > 0 &&
                      !info->directory); /* else the date says when the masters learnt of it */

    if (info->directory) {
        mode |= S_IFDIR;
    } else {
        mode |= info->special != 0 ? info->special & S_IFMT : link ? S_IFLNK : S_IFREG;
    }
    /* A mount that can be written knows files by their inodes, and versions by the masters' nodes. */
    const bool by_inode = b->number != 0;

    *out = (struct gfs_fuse_attr){
        .ino = info->id,
        .node = by_inode && info->node != 0 ? info->id : info->node,
        .size = info->directory ? 0
                : link          ? strlen(info->link)
                                : info->length,
        /* A length is a version of its own, as long as there may be another one. */
        .version = by_inode ? gfsi_fuse_goosefs_version(info->node)
                            : info->version_id ^ (info->open ? (info->length + 1) * LENGTHS : 0),
        .mtime_ms = info->mtime_ms,
        .ctime_ms = changed ? info->ctime_ms : 0,
        .atime_ms = info->atime_ms,
        .mtime_ns = info->mtime_ns,
        .atime_ns = info->atime_ns,
        .links = info->links,
        .device = info->device,
        .mode = mode,
        .uid = owner_of(b, info->owner, b->uid),
        .gid = owner_of(b, info->group, b->gid),
        .rights = info->rights,
        .open = info->open,
        .writable = info->writable,
        .edit_of = by_inode ? gfsi_fuse_goosefs_version(info->edit_of) : 0,
        .hole_bytes = info->hole_bytes,
        .no_xattrs = info->no_xattrs,
        .size_lags = info->length_lags,
    };
}

/* The client's text goes to the log; the caller of read(2) gets only an errno. */
static int fail(const char *op, int rc, const struct gfs_err *err)
{
    if (rc != GFS_ENOENT && rc != GFS_ESTALE) {
        gfs_debug("fuse", "backend", "op=%s error=%s", op, GFS_Q(gfs_err_text(err, rc)));
    }
    return rc;
}

/* By which number the kernel knows a file. */
static uint64_t node_of(const struct gfsi_fuse_goosefs_backend *b,
                        const Goosefs__V1__FileInfo *info)
{
    return b->number != 0 ? info->id : info->node;
}

/* `node` 0: the path's. `inode`: it is an inode's id. *out is freed by the caller; its info is there. */
static int get_status(struct gfs_client *client, const char *path, uint64_t node, bool inode,
                      bool fresh, int64_t deadline, Goosefs__V1__GetStatusResponse **out,
                      struct gfs_err *err)
{
    Goosefs__V1__GetStatusRequest request = GOOSEFS__V1__GET_STATUS_REQUEST__INIT;
    Goosefs__V1__PathOrId target = GOOSEFS__V1__PATH_OR_ID__INIT;

    target.path = (char *)(uintptr_t)path;
    target.id = node;
    target.inode = inode;
    request.target = &target;
    request.fresh = fresh;
    int rc = gfs_client_get_status(client, &request, out, deadline, err);
    if (rc != 0) {
        return rc;
    }
    if ((*out)->info == NULL || (*out)->info->node == 0 ||
        (node != 0 && (inode ? (*out)->info->id : (*out)->info->node) != node)) {
        goosefs__v1__get_status_response__free_unpacked(*out, NULL);
        *out = NULL;
        return gfs_err_set(err, GFS_EPROTO, "master's answer has no status of this file");
    }
    return 0;
}

/* What the name leads to, with a ticket of the masters: if others replace the file before it is opened, it is opened all the
 * same, as it was. */
static int look_up_to_open(const struct gfsi_fuse_goosefs_backend *b,
                           const Goosefs__V1__LookupRequest *request,
                           Goosefs__V1__LookupResponse **out, struct gfs_err *err)
{
    int rc = GFS_ESTALE;

    for (int i = 0; i < LOOKS_MAX && rc == GFS_ESTALE; i++) {
        Goosefs__V1__GetStatusResponse *status = NULL;
        Goosefs__V1__LookupResponse *found = NULL;

        rc = gfs_client_lookup(b->client, request, &found, 0, err);
        if (rc != 0) {
            return rc;
        }
        if (found->info != NULL && !found->info->directory && found->info->ticket.len == 0) {
            rc = get_status(b->client, "", node_of(b, found->info), b->number != 0, true, 0,
                            &status, err);
        }
        if (status != NULL) {
            Goosefs__V1__FileInfo *info = found->info;

            found->info = status->info;
            found->index = status->index;
            status->info = info;
            goosefs__v1__get_status_response__free_unpacked(status, NULL);
        }
        if (rc == 0) {
            *out = found;
        } else {
            goosefs__v1__lookup_response__free_unpacked(found, NULL);
        }
    }
    return rc;
}

static int backend_lookup(void *ctx, uint64_t parent, const char *name, struct gfs_fuse_attr *out)
{
    const struct gfsi_fuse_goosefs_backend *b = ctx;
    Goosefs__V1__LookupRequest request = GOOSEFS__V1__LOOKUP_REQUEST__INIT;
    Goosefs__V1__LookupResponse *response = NULL;
    const uint64_t opener = gfs_fuse_opens_again();
    struct gfs_err err = GFS_ERR_INIT;

    request.parent_id = parent;
    request.name = (char *)(uintptr_t)name;
    int rc = opener != 0 ? look_up_to_open(b, &request, &response, &err)
                         : gfs_client_lookup(b->client, &request, &response, 0, &err);
    if (rc != 0) {
        return fail("lookup", rc, &err);
    }
    if (response->info == NULL || response->info->node == 0) {
        goosefs__v1__lookup_response__free_unpacked(response, NULL);
        return GFS_EPROTO;
    }
    gfsi_fuse_goosefs_attr(b, response->info, out);
    out->index = response->index;
    if (b->number != 0 && !response->info->directory) {
        gfsi_fuse_looked_up_keep(b->looked_up, response->info->id, opener != 0, response);
    } else if (opener != 0) {
        gfsi_fuse_looked_up_put(b->looked_up, response->info->node, opener, response);
    } else if (response->info->open) { /* it may be another one when it is opened */
        goosefs__v1__lookup_response__free_unpacked(response, NULL);
    } else {
        gfsi_fuse_looked_up_put(b->looked_up, response->info->node, 0, response);
    }
    return 0;
}

/* Others have removed the file since the kernel looked it up. */
static bool recall(const struct gfsi_fuse_goosefs_backend *b, uint64_t node,
                   struct gfs_fuse_attr *out)
{
    const uint64_t opener = gfs_fuse_opens_again();
    Goosefs__V1__LookupResponse *known =
        opener != 0 ? gfsi_fuse_looked_up_take(b->looked_up, node, opener) : NULL;

    if (known == NULL) {
        return false;
    }
    gfsi_fuse_goosefs_attr(b, known->info, out);
    out->index = known->index;
    gfsi_fuse_looked_up_put(b->looked_up, node, opener, known); /* for the open */
    return true;
}

static bool backend_last_attr(void *ctx, uint64_t node, struct gfs_fuse_attr *out)
{
    const struct gfsi_fuse_goosefs_backend *b = ctx;
    Goosefs__V1__LookupResponse *last = gfsi_fuse_looked_up_dup_last(b->looked_up, node);

    if (last == NULL) {
        return false;
    }
    gfsi_fuse_goosefs_attr(b, last->info, out);
    goosefs__v1__lookup_response__free_unpacked(last, NULL);
    return true;
}

static int get_attr(const struct gfsi_fuse_goosefs_backend *b, uint64_t node, bool fresh,
                    struct gfs_fuse_attr *out)
{
    Goosefs__V1__GetStatusResponse *response = NULL;
    struct gfs_err err = GFS_ERR_INIT;

    int rc = get_status(b->client, "", node, b->number != 0, fresh, 0, &response, &err);
    if (rc == GFS_ESTALE && recall(b, node, out)) {
        return 0;
    }
    if (rc != 0) {
        return fail("getattr", rc, &err);
    }
    gfsi_fuse_goosefs_attr(b, response->info, out);
    out->index = response->index;
    goosefs__v1__get_status_response__free_unpacked(response, NULL);
    return 0;
}

static int backend_getattr(void *ctx, uint64_t node, struct gfs_fuse_attr *out)
{
    return get_attr(ctx, node, false, out);
}

static int backend_await_size(void *ctx, uint64_t node, struct gfs_fuse_attr *inout)
{
    gfs_warn("fuse", "waiting for a file's synced length, which only its workers have",
             "inode=%" PRIu64, inout->ino);
    return get_attr(ctx, node, true, inout);
}

struct listing {
    const struct gfsi_fuse_goosefs_backend *b;
    gfs_fuse_entry_fn each;
    void *arg;
};

static bool list_entry(void *arg, const Goosefs__V1__FileInfo *info, uint64_t index)
{
    const struct listing *listing = arg;
    struct gfs_fuse_attr attr;

    gfsi_fuse_goosefs_attr(listing->b, info, &attr);
    attr.index = index;
    return info->id == 0 || listing->each(listing->arg, info->name, &attr);
}

static int backend_list(void *ctx, uint64_t dir, const char *after, size_t max,
                        gfs_fuse_entry_fn each, void *arg, bool *out_end)
{
    struct listing listing = {.b = ctx, .each = each, .arg = arg};
    Goosefs__V1__ListStatusRequest request = GOOSEFS__V1__LIST_STATUS_REQUEST__INIT;
    Goosefs__V1__PathOrId target = GOOSEFS__V1__PATH_OR_ID__INIT;
    struct gfs_err err = GFS_ERR_INIT;
    bool more = false;

    target.id = dir;
    request.target = &target;
    request.after = (char *)(uintptr_t)after;
    request.limit = (uint32_t)max;
    int rc = gfs_client_list_each(listing.b->client, &request, list_entry, &listing, &more, &err);
    if (rc != 0) {
        return fail("list", rc, &err);
    }
    *out_end = !more;
    return 0;
}

/* What is known from a listing has no ticket. */
static int get_ticket(const struct gfsi_fuse_goosefs_backend *b, uint64_t node,
                      Goosefs__V1__GetStatusResponse **out, struct gfs_err *err)
{
    int rc = get_status(b->client, "", node, b->number != 0, false, 0, out, err);

    if (rc == 0 && (*out)->info->ticket.len == 0 && !(*out)->info->directory) {
        goosefs__v1__get_status_response__free_unpacked(*out, NULL);
        *out = NULL;
        rc = get_status(b->client, "", node, b->number != 0, true, 0, out, err);
    }
    return rc;
}

static int backend_open(void *ctx, uint64_t node, struct gfs_fuse_attr *out, void **out_file)
{
    const struct gfsi_fuse_goosefs_backend *b = ctx;
    Goosefs__V1__LookupResponse *known =
        gfsi_fuse_looked_up_take(b->looked_up, node, gfs_fuse_opens_again());
    Goosefs__V1__GetStatusResponse *response = NULL;
    struct gfs_client_file *file = NULL;
    struct gfs_err err = GFS_ERR_INIT;

    /* For a READ, the kernel may have got a greater length since. */
    if (known != NULL && known->info->open && !gfs_fuse_is_opening()) {
        goosefs__v1__lookup_response__free_unpacked(GFS_TAKE_PTR(known), NULL);
    }

    int rc = known != NULL ? 0 : get_ticket(b, node, &response, &err);

    if (rc == GFS_ESTALE && gfs_fuse_is_opening()) {
        known = gfsi_fuse_looked_up_dup_last(b->looked_up, node);
        rc = known != NULL && known->info->ticket.len > 0 ? 0 : rc;
    }
    const Goosefs__V1__FileInfo *info = known != NULL ? known->info
                                        : rc == 0     ? response->info
                                                      : NULL;

    if (rc == 0) {
        rc = gfs_client_file_open(b->client, info, &file, &err);
    }
    if (rc == 0) {
        gfsi_fuse_goosefs_attr(b, info, out);
        *out_file = file;
        if (b->ahead != NULL) {
            gfs_ahead_opened(b->ahead, info);
        }
    }
    goosefs__v1__lookup_response__free_unpacked(known, NULL);
    goosefs__v1__get_status_response__free_unpacked(response, NULL);
    return rc == 0 ? 0 : fail("open", rc, &err);
}

/* The names cache hears late of an upload or a replaced worker, so a second try asks the masters. */
int gfsi_fuse_goosefs_sync_file(void *ctx, uint64_t node)
{
    const struct gfsi_fuse_goosefs_backend *b = ctx;
    struct gfs_err err = GFS_ERR_INIT;

    for (bool fresh = false;; fresh = true) {
        Goosefs__V1__GetStatusResponse *response = NULL;
        int rc = get_status(b->client, "", node, true, fresh, 0, &response, &err);

        if (rc != 0) { /* a removed file has no content to lose */
            return rc == GFS_ESTALE || rc == GFS_ENOENT ? 0 : fail("sync", rc, &err);
        }

        /* No worker has unsaved bytes of a renamed object of the origin, or of an empty file. */
        const Goosefs__V1__FileInfo *info = response->info;
        const bool has_none =
            fresh && !info->open && info->n_written_on == 0 && (info->moved || info->length == 0);

        rc = has_none ? 0 : gfs_client_sync_version(b->client, info, 0, &err);
        goosefs__v1__get_status_response__free_unpacked(response, NULL);
        if (rc >= 0) {
            return rc > 0 ? GFS_FUSE_SYNC_IN_MEMORY : 0;
        }
        if (fresh) {
            return fail("sync", rc, &err);
        }
    }
}

static ssize_t backend_pread(void *ctx, void *file, void *buf, size_t size, uint64_t offset)
{
    struct gfs_err err = GFS_ERR_INIT;
    ssize_t n = gfs_client_file_pread(file, buf, size, offset, 0, &err);

    (void)ctx;
    return n >= 0 ? n : fail("read", (int)n, &err);
}

static void backend_close(void *ctx, void *file)
{
    (void)ctx;
    gfs_client_file_close(file);
}

/* A file that a worker on this machine has complete, and in one piece. That worker is not asked to
 * fetch the rest: a file that is only opened, or read in part, must not cost a whole extent. What
 * is read to its end is complete, and the next open finds it. A small file comes quicker as bytes than its descriptor
 * would, and then the kernel has its pages. */
static int backend_backing(void *ctx, void *file, int *out_fd)
{
    uint64_t length = gfs_client_file_length(file);
    struct gfs_err err = GFS_ERR_INIT;

    (void)ctx;
    if (length <= GFS_DATA_SMALL_FILE) {
        return GFS_EUNSUPPORTED;
    }
    int rc =
        gfs_client_file_open_extent(file, 0, gfs_clock_mono() + BACKING_NS, out_fd, &length, &err);
    if (rc == 0 && length != gfs_client_file_length(file)) {
        close(GFS_TAKE_FD(*out_fd));
        return GFS_EUNSUPPORTED;
    }
    return rc == 0 ? 0 : fail("backing", rc, &err);
}

static void backend_next_hole(void *ctx, const struct gfs_fuse_attr *attr, uint64_t offset,
                              struct gfs_fuse_hole *out)
{
    const struct gfsi_fuse_goosefs_backend *b = ctx;
    Goosefs__V1__GetStatusRequest request = GOOSEFS__V1__GET_STATUS_REQUEST__INIT;
    Goosefs__V1__PathOrId target = GOOSEFS__V1__PATH_OR_ID__INIT;
    Goosefs__V1__GetStatusResponse *response = NULL;

    target.id = attr->node;
    target.inode = b->number != 0;
    request.target = &target;
    request.next_hole = true;
    request.hole_offset = offset;
    if (gfs_client_get_status(b->client, &request, &response, gfs_clock_mono() + HOLE_NS, NULL) !=
        0) {
        return;
    }
    /* On a read-only mount the node is the version. */
    if (response->info != NULL && response->hole_start < response->hole_end &&
        (!target.inode || gfsi_fuse_goosefs_version(response->info->node) == attr->version)) {
        *out = (struct gfs_fuse_hole){response->hole_start, response->hole_end};
    }
    goosefs__v1__get_status_response__free_unpacked(response, NULL);
}

static int backend_statfs(void *ctx, struct gfs_fuse_statfs *out)
{
    const struct gfsi_fuse_goosefs_backend *b = ctx;
    const Goosefs__V1__ListWorkersRequest ask_workers = GOOSEFS__V1__LIST_WORKERS_REQUEST__INIT;
    const Goosefs__V1__GetMasterInfoRequest ask_master = GOOSEFS__V1__GET_MASTER_INFO_REQUEST__INIT;
    Goosefs__V1__ListWorkersResponse *workers = NULL;
    Goosefs__V1__GetMasterInfoResponse *master = NULL;
    struct gfs_err err = GFS_ERR_INIT;
    int rc = gfs_client_list_workers(b->client, &ask_workers, &workers, 0, &err);

    rc = rc != 0 ? rc : gfs_client_get_master_info(b->client, &ask_master, &master, 0, &err);
    if (rc == 0) {
        *out = gfsi_fuse_goosefs_space(workers, master, b->number != 0);
    }
    goosefs__v1__list_workers_response__free_unpacked(workers, NULL);
    goosefs__v1__get_master_info_response__free_unpacked(master, NULL);
    return rc == 0 ? 0 : fail("statfs", rc, &err);
}

static int backend_readlink(void *ctx, uint64_t node, char *out, size_t size)
{
    const struct gfsi_fuse_goosefs_backend *b = ctx;
    Goosefs__V1__GetStatusResponse *response = NULL;
    struct gfs_err err = GFS_ERR_INIT;
    int rc = get_status(b->client, "", node, b->number != 0, false, 0, &response, &err);

    Goosefs__V1__LookupResponse *last =
        rc == GFS_ESTALE ? gfsi_fuse_looked_up_dup_last(b->looked_up, node) : NULL;

    if (rc != 0 && last == NULL) {
        return fail("readlink", rc, &err);
    }
    rc = gfs_str_copy(out, size, (last != NULL ? last->info : response->info)->link);
    goosefs__v1__lookup_response__free_unpacked(last, NULL);
    goosefs__v1__get_status_response__free_unpacked(response, NULL);
    return rc;
}

static void backend_tell(void *ctx, const struct gfs_fuse_attr *attr, int64_t *attr_ns)
{
    const struct gfsi_fuse_goosefs_backend *b = ctx;
    struct gfs_lease_told told = {.attr_ns = INT64_MAX};
    const int64_t watch_ns = S_ISREG(attr->mode) ? gfs_fuse_watch_ns() : 0;

    if (watch_ns != 0) {
        told.attr_ns = gfs_client_watch(b->client, attr->node, attr->index, watch_ns);
    } else if (!gfs_client_tell(b->client, attr->node, attr->index, &told)) {
        /* For files of a mount that is only read, this counts only where the kernel skips OPEN. */
        told.attr_ns = b->number != 0 ? ALONE_NS : S_ISREG(attr->mode) ? 0 : INT64_MAX;
    }
    *attr_ns = told.attr_ns < *attr_ns ? told.attr_ns : *attr_ns;
}

#define READING                                                                                    \
    .lookup = backend_lookup, .getattr = backend_getattr, .list = backend_list,                    \
    .open = backend_open, .pread = backend_pread, .close = backend_close,                          \
    .backing = backend_backing, .statfs = backend_statfs, .readlink = backend_readlink,            \
    .tell = backend_tell, .next_hole = backend_next_hole, .await_size = backend_await_size

const struct gfs_fuse_backend_ops gfsi_fuse_goosefs_backend_ops = {READING};
const struct gfs_fuse_backend_ops gfsi_fuse_goosefs_writable_ops = {
    READING, .last_attr = backend_last_attr, .writing = &gfsi_fuse_goosefs_write_ops};

int gfsi_fuse_goosefs_resolve(struct gfs_client *client, const char *path, int64_t deadline,
                              uint64_t *out_ino, struct gfs_err *err)
{
    Goosefs__V1__GetStatusResponse *response = NULL;
    int rc = get_status(client, path, 0, false, false, deadline, &response, err);

    if (rc != 0) {
        return gfs_err_wrap(err, rc, "%s", path);
    }
    if (!response->info->directory) {
        rc = gfs_err_set(err, GFS_ENOTDIR, "%s is not a directory", path);
    } else {
        *out_ino = response->info->id;
    }
    goosefs__v1__get_status_response__free_unpacked(response, NULL);
    return rc;
}
