/* The half of the backend that changes things: names at the masters, bytes at the workers. */
#include "backend/goosefs_backend.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#include <gfs/base/clock.h>
#include <gfs/base/log.h>
#include <gfs/base/name.h>
#include <gfs/client/write.h>
#include <gfs/fuse/server.h>
#include <gfs/client/lease.h>

#define OPENS_MAX 16 /* operations for one open: each is a new one if another machine was faster */

/* Which operation a request is. */
struct operation {
    uint8_t bytes[16];
};

static ProtobufCBinaryData new_operation(struct operation *op)
{
    gfs_fuse_operation_id(op->bytes);
    return (ProtobufCBinaryData){.data = op->bytes, .len = sizeof(op->bytes)};
}

static char *text(const char *s)
{
    return (char *)(uintptr_t)s;
}

static int fail(const char *op, int rc, const struct gfs_err *err)
{
    if (rc != GFS_ENOENT && rc != GFS_ESTALE) {
        gfs_debug("fuse", "backend", "op=%s error=%s", op, GFS_Q(gfs_err_text(err, rc)));
    }
    return rc;
}

/* The masters refuse the report of a writer that they have given up. */
static int fail_report(const char *op, int rc, const struct gfs_err *err)
{
    return fail(op, rc == GFS_EPRECONDITION ? GFS_EIO : rc, err);
}

/* open(2) has waited for nothing, or bytes are gone: an operator has to find out why. */
static int fail_open(uint64_t id, int rc, const struct gfs_err *err)
{
    if ((gfs_err_retryable(rc) || rc == GFS_EIO) && !gfs_fuse_is_cancelled()) {
        gfs_warn("fuse", "a file can't be opened to write", "inode=%llu error=%s",
                 (unsigned long long)id, GFS_Q(gfs_err_text(err, rc)));
        return rc;
    }
    return fail("open to write", rc, err);
}

/* ---- files ---------------------------------------------------------------------------------- */

static int begin_writing(const struct gfsi_fuse_goosefs_backend *b,
                         const Goosefs__V1__FileInfo *info, const Goosefs__V1__WriteGrant *grant,
                         enum gfs_writer_from from, uint64_t keep, struct gfs_fuse_attr *out,
                         void **out_writer, struct gfs_err *err)
{
    struct gfs_writer *writer = NULL;
    struct gfs_writer_state state;
    int rc = gfs_writer_open_cut(b->client, info, grant, from, keep, 0, &writer, err);

    if (rc == 0) {
        gfs_writer_stat(writer, &state);
        gfsi_fuse_goosefs_attr(b, info, out);
        out->size = state.length;
        out->open = true;
        *out_writer = writer;
    }
    return rc;
}

static int backend_create(void *ctx, uint64_t parent, const struct gfs_fuse_creation *what,
                          struct gfs_fuse_attr *out, void **out_writer)
{
    const struct gfsi_fuse_goosefs_backend *b = ctx;
    Goosefs__V1__CreateRequest request = GOOSEFS__V1__CREATE_REQUEST__INIT;
    Goosefs__V1__CreateResponse *response = NULL;
    struct gfs_err err = GFS_ERR_INIT;
    struct operation op;

    request.parent_id = parent;
    request.unnamed = what->name == NULL;
    request.name = text(request.unnamed ? GFS_NAME_HIDDEN_PREFIX : what->name);
    request.directory = S_ISDIR(what->mode);
    request.link = text(what->link != NULL ? what->link : "");
    request.exclusive = what->exclusive;
    request.mode = what->mode & 07777;
    request.uid = what->uid;
    request.gid = what->gid;
    if (!S_ISREG(what->mode) && !S_ISDIR(what->mode) && !S_ISLNK(what->mode)) {
        request.special = what->mode & S_IFMT;
        request.device = what->device;
    }
    request.client = S_ISREG(what->mode) ? b->number : 0;
    request.rights = gfs_fuse_judged_by(parent);
    request.operation_id = new_operation(&op);
    int rc = gfs_client_create(b->client, &request, &response, 0, &err);
    if (rc != 0) {
        /* Programs fall back to a named file. */
        return fail("create", rc == GFS_EPERM && request.unnamed ? GFS_EUNSUPPORTED : rc, &err);
    }
    if (response->info == NULL || response->info->node == 0) {
        rc = GFS_EPROTO;
    } else if (response->write != NULL && S_ISREG(what->mode)) {
        rc = begin_writing(b, response->info, response->write, GFS_WRITER_CREATED,
                           GFS_FUSE_KEEP_ALL, out, out_writer, &err);
    } else {
        gfsi_fuse_goosefs_attr(b, response->info, out);
    }
    out->index = response->index;
    goosefs__v1__create_response__free_unpacked(response, NULL);
    return rc == 0 ? 0 : fail("create", rc, &err);
}

/* One operation. *out_anew: the file has become another one's meanwhile, and the next one waits for that. */
static int open_once(const struct gfsi_fuse_goosefs_backend *b,
                     Goosefs__V1__OpenWriteRequest *request, uint64_t keep,
                     struct gfs_fuse_attr *out, void **out_writer, bool *out_anew,
                     struct gfs_err *err)
{
    Goosefs__V1__OpenWriteResponse *response = NULL;
    struct operation op;
    bool copies = false;

    request->operation_id = new_operation(&op);
    int rc = gfs_client_open_write_unless(b->client, request, gfs_fuse_try_cancel, &response, err);
    if (rc == 0 && (response->info == NULL || response->write == NULL)) {
        rc = GFS_EPROTO;
    } else if (rc == 0) {
        const enum gfs_writer_from from = response->write->begins ? GFS_WRITER_CREATED
                                          : request->truncate     ? GFS_WRITER_EMPTIED
                                                                  : GFS_WRITER_OPENED;

        copies = response->write->copy;
        rc = begin_writing(b, response->info, response->write, from, keep, out, out_writer, err);
    }
    goosefs__v1__open_write_response__free_unpacked(response, NULL);
    *out_anew = rc == GFS_ECHANGED || (copies && rc == GFS_EPRECONDITION);
    return rc;
}

/* A predecessor may have had the file opened for the same request of the kernel, and the masters have closed it, because
 * it was away for too long. Or another machine was faster. Then this is another operation. */
static int backend_open_writer(void *ctx, uint64_t id, uint64_t keep, struct gfs_fuse_attr *out,
                               void **out_writer)
{
    const struct gfsi_fuse_goosefs_backend *b = ctx;
    Goosefs__V1__OpenWriteRequest request = GOOSEFS__V1__OPEN_WRITE_REQUEST__INIT;
    struct gfs_err err = GFS_ERR_INIT;
    bool anew = true;
    int rc = 0;

    request.id = id;
    request.client = b->number;
    request.truncate = keep == 0;
    request.rights = gfs_fuse_judged_by(id);
    for (int i = 0; i < OPENS_MAX && anew; i++) {
        err = (struct gfs_err)GFS_ERR_INIT;
        rc = open_once(b, &request, keep, out, out_writer, &anew, &err);
    }
    return rc == 0 ? 0 : fail_open(id, rc, &err);
}

static int backend_pwrite(void *ctx, void *writer, const void *buf, size_t size, uint64_t offset)
{
    struct gfs_err err = GFS_ERR_INIT;
    int rc = gfs_writer_pwrite(writer, buf, size, offset, 0, &err);

    (void)ctx;
    return rc == 0 ? 0 : fail("write", rc, &err);
}

static ssize_t backend_pread_written(void *ctx, void *writer, void *buf, size_t size,
                                     uint64_t offset)
{
    struct gfs_err err = GFS_ERR_INIT;
    ssize_t n = gfs_writer_pread(writer, buf, size, offset, 0, &err);

    (void)ctx;
    return n >= 0 ? n : fail("read what is written", (int)n, &err);
}

static int backend_truncate(void *ctx, void *writer, uint64_t size)
{
    struct gfs_err err = GFS_ERR_INIT;
    int rc = gfs_writer_truncate(writer, size, 0, &err);

    (void)ctx;
    return rc == 0 ? 0 : fail("truncate", rc, &err);
}

static int backend_flush(void *ctx, void *writer)
{
    struct gfs_err err = GFS_ERR_INIT;
    int rc = gfs_writer_flush(writer, 0, &err);

    (void)ctx;
    return rc == 0 ? 0 : fail_report("flush", rc, &err);
}

static int backend_sync(void *ctx, void *writer)
{
    struct gfs_err err = GFS_ERR_INIT;
    int rc = gfs_writer_sync(writer, 0, &err);

    (void)ctx;
    if (rc < 0) {
        return fail_report("sync", rc, &err);
    }
    return (rc > 0 ? GFS_FUSE_SYNC_DATE_LATER : 0) |
           (gfs_writer_is_in_memory(writer) ? GFS_FUSE_SYNC_IN_MEMORY : 0);
}

static void backend_stat(void *ctx, void *writer, struct gfs_fuse_attr *inout)
{
    struct gfs_writer_state state;

    (void)ctx;
    gfs_writer_stat(writer, &state);
    inout->version = gfsi_fuse_goosefs_version(state.node);
    inout->size = state.length;
    inout->hole_bytes = state.hole_bytes;
    inout->mtime_ms = state.mtime_ms;
    inout->mtime_ns = state.mtime_ns;
}

static void backend_next_hole_written(void *ctx, void *writer, uint64_t offset,
                                      struct gfs_fuse_hole *out)
{
    (void)ctx;
    gfs_writer_next_hole(writer, offset, &out->start, &out->end);
}

static void backend_set_mtime(void *ctx, void *writer, int64_t mtime_ms, uint32_t mtime_ns)
{
    (void)ctx;
    gfs_writer_set_mtime(writer, mtime_ms, mtime_ns);
}

static int backend_close_writer(void *ctx, void *writer)
{
    const struct gfsi_fuse_goosefs_backend *b = ctx;
    struct gfs_err err = GFS_ERR_INIT;
    struct gfs_writer_state state;

    gfs_writer_stat(writer, &state);
    gfsi_fuse_looked_up_drop(b->looked_up, state.inode_id);

    const int rc = gfs_writer_close(writer, 0, &err);
    return rc == 0 ? 0 : fail_report("close", rc, &err);
}

static void backend_abandon(void *ctx, void *writer)
{
    (void)ctx;
    gfs_writer_abandon(writer);
}

static bool backend_may_linger(void *ctx, void *writer)
{
    (void)ctx;
    return gfs_writer_may_linger(writer);
}

static bool backend_stays_open(void *ctx, void *writer)
{
    (void)ctx;
    return gfs_writer_stays_open(writer);
}

static bool backend_is_through(void *ctx, void *writer)
{
    (void)ctx;
    return gfs_writer_is_through(writer);
}

static int backend_wait_for_origin(void *ctx, uint64_t ino)
{
    const struct gfsi_fuse_goosefs_backend *b = ctx;
    struct gfs_err err = GFS_ERR_INIT;
    int rc = gfs_client_wait_for_origin(b->client, ino, &err);

    return rc == 0 ? 0 : fail("wait for the origin", rc, &err);
}

static int backend_save(void *ctx, uint64_t node)
{
    const struct gfsi_fuse_goosefs_backend *b = ctx;
    struct gfs_err err = GFS_ERR_INIT;
    const int rc = gfs_client_save_to_origin(b->client, node, &err);

    if (rc != 0) {
        gfs_warn("fuse", "fsync failed: the file is in memory only", "inode=%llu error=%s",
                 (unsigned long long)node, GFS_Q(gfs_err_text(&err, rc)));
    }
    return rc;
}

/* ---- names ---------------------------------------------------------------------------------- */

static int backend_remove(void *ctx, uint64_t parent, const char *name, bool directory)
{
    const struct gfsi_fuse_goosefs_backend *b = ctx;
    Goosefs__V1__RemoveRequest request = GOOSEFS__V1__REMOVE_REQUEST__INIT;
    Goosefs__V1__RemoveResponse *response = NULL;
    struct gfs_err err = GFS_ERR_INIT;
    struct operation op;

    request.parent_id = parent;
    request.name = text(name);
    request.directory = directory;
    request.rights = gfs_fuse_judged_by(parent);
    request.operation_id = new_operation(&op);
    int rc = gfs_client_remove(b->client, &request, &response, 0, &err);
    if (rc != 0) {
        return fail("remove", rc, &err);
    }
    goosefs__v1__remove_response__free_unpacked(response, NULL);
    return 0;
}

static int backend_rename(void *ctx, uint64_t parent, const char *name, uint64_t to_parent,
                          const char *to_name, unsigned flags, const char *keep_as)
{
    const struct gfsi_fuse_goosefs_backend *b = ctx;
    Goosefs__V1__RenameRequest request = GOOSEFS__V1__RENAME_REQUEST__INIT;
    Goosefs__V1__RenameResponse *response = NULL;
    struct gfs_err err = GFS_ERR_INIT;
    struct operation op;

    request.parent_id = parent;
    request.name = text(name);
    request.to_parent_id = to_parent;
    request.to_name = text(to_name);
    request.no_replace = (flags & RENAME_NOREPLACE) != 0;
    request.exchange = (flags & RENAME_EXCHANGE) != 0;
    request.keep_as = text(keep_as != NULL ? keep_as : "");
    request.rights = gfs_fuse_judged_by(parent);
    request.to_rights = gfs_fuse_judged_by(to_parent);
    request.uid = gfs_fuse_caller_uid();
    request.operation_id = new_operation(&op);
    int rc = gfs_client_rename(b->client, &request, &response, 0, &err);
    if (rc != 0) {
        return fail("rename", rc, &err);
    }
    goosefs__v1__rename_response__free_unpacked(response, NULL);
    return 0;
}

static int backend_link(void *ctx, uint64_t node, uint64_t to_parent, const char *to_name,
                        struct gfs_fuse_attr *out)
{
    const struct gfsi_fuse_goosefs_backend *b = ctx;
    Goosefs__V1__LinkRequest request = GOOSEFS__V1__LINK_REQUEST__INIT;
    Goosefs__V1__LinkResponse *response = NULL;
    struct gfs_err err = GFS_ERR_INIT;
    struct operation op;

    request.id = node;
    request.to_parent_id = to_parent;
    request.to_name = text(to_name);
    request.rights = gfs_fuse_judged_by(to_parent);
    request.operation_id = new_operation(&op);
    int rc = gfs_client_link(b->client, &request, &response, 0, &err);
    if (rc == 0 && response->info == NULL) {
        rc = GFS_EPROTO;
    }
    if (rc == 0) {
        gfsi_fuse_goosefs_attr(b, response->info, out);
        out->index = response->index;
    }
    goosefs__v1__link_response__free_unpacked(response, NULL);
    return rc == 0 ? 0 : fail("link", rc, &err);
}

static int backend_sync_names(void *ctx)
{
    const struct gfsi_fuse_goosefs_backend *b = ctx;
    struct gfs_err err = GFS_ERR_INIT;
    int rc = gfs_client_flush(b->client, 0, &err);

    return rc == 0 ? 0 : fail("sync names", rc, &err);
}

static int backend_flush_attributes(void *ctx)
{
    const struct gfsi_fuse_goosefs_backend *b = ctx;
    struct gfs_err err = GFS_ERR_INIT;
    int rc = gfs_client_flush_deferred(b->client, 0, &err);

    return rc == 0 ? 0 : fail("flush attributes", rc, &err);
}

static int64_t backend_tell_name(void *ctx, const struct gfs_fuse_attr *attr)
{
    const struct gfsi_fuse_goosefs_backend *b = ctx;

    return gfs_client_tell_name(b->client, attr->node, attr->index);
}

static bool backend_changed_since(void *ctx, uint64_t node, int64_t since)
{
    const struct gfsi_fuse_goosefs_backend *b = ctx;

    return gfs_client_changed_since(b->client, node, since);
}

/* ---- attributes ----------------------------------------------------------------------------- */

static int backend_change(void *ctx, uint64_t node, const struct gfs_fuse_change *change,
                          struct gfs_fuse_attr *out)
{
    const struct gfsi_fuse_goosefs_backend *b = ctx;
    Goosefs__V1__SetAttributesRequest request = GOOSEFS__V1__SET_ATTRIBUTES_REQUEST__INIT;
    Goosefs__V1__SetAttributesResponse *response = NULL;
    struct gfs_err err = GFS_ERR_INIT;
    struct operation op;

    request.id = node;
    request.set_mode = change->set_mode;
    request.set_uid = change->set_uid;
    request.set_gid = change->set_gid;
    request.set_mtime = change->set_mtime;
    request.set_atime = change->set_atime;
    request.dated = true;
    request.atime_ms = change->atime_ms;
    request.mode = change->mode;
    request.uid = change->uid;
    request.gid = change->gid;
    request.mtime_ms = change->mtime_ms;
    request.mtime_ns = change->mtime_ns;
    request.atime_ns = change->atime_ns;
    request.rights = gfs_fuse_judged_by(node);
    request.operation_id = new_operation(&op);
    int rc = change->writer != NULL
                 ? gfs_writer_set_attributes(change->writer, &request, &response, 0, &err)
                 : gfs_client_set_attributes(b->client, &request, &response, 0, &err);
    if (rc == 0 && response->info == NULL) {
        rc = GFS_EPROTO;
    }
    if (rc == 0) {
        gfsi_fuse_goosefs_attr(b, response->info, out);
        out->index = response->index;
    }
    goosefs__v1__set_attributes_response__free_unpacked(response, NULL);
    return rc == 0 ? 0 : fail("set attributes", rc, &err);
}

static int backend_set_xattr(void *ctx, uint64_t node, const char *name, const void *value,
                             size_t size, int flags)
{
    const struct gfsi_fuse_goosefs_backend *b = ctx;
    Goosefs__V1__SetXattrRequest request = GOOSEFS__V1__SET_XATTR_REQUEST__INIT;
    Goosefs__V1__SetXattrResponse *response = NULL;
    struct gfs_err err = GFS_ERR_INIT;
    struct operation op;

    request.id = node;
    request.name = text(name);
    request.value = (ProtobufCBinaryData){.data = (uint8_t *)(uintptr_t)value, .len = size};
    request.remove = value == NULL;
    request.no_replace = (flags & XATTR_CREATE) != 0;
    request.must_exist = (flags & XATTR_REPLACE) != 0;
    request.uid = gfs_fuse_caller_uid();
    request.default_uid = b->uid;
    request.rights = gfs_fuse_judged_by(node);
    request.operation_id = new_operation(&op);
    int rc = gfs_client_set_xattr(b->client, &request, &response, 0, &err);
    goosefs__v1__set_xattr_response__free_unpacked(response, NULL);
    return rc == 0 ? 0 : fail("set attribute", rc, &err);
}

/* All names, each with its NUL. */
static size_t put_names(const Goosefs__V1__GetXattrResponse *response, char *buf, size_t size)
{
    size_t len = 0;

    for (size_t i = 0; i < response->n_names; i++) {
        size_t n = strlen(response->names[i]) + 1;

        if (len + n <= size) {
            memcpy(buf + len, response->names[i], n);
        }
        len += n;
    }
    return len;
}

static ssize_t backend_get_xattr(void *ctx, uint64_t node, const char *name, void *buf, size_t size)
{
    const struct gfsi_fuse_goosefs_backend *b = ctx;
    Goosefs__V1__GetXattrRequest request = GOOSEFS__V1__GET_XATTR_REQUEST__INIT;
    Goosefs__V1__GetXattrResponse *response = NULL;
    struct gfs_err err = GFS_ERR_INIT;
    size_t len;

    request.id = node;
    request.name = text(name != NULL ? name : "");
    int rc = gfs_client_get_xattr(b->client, &request, &response, 0, &err);
    if (rc != 0) {
        return rc == GFS_ENODATA ? rc : fail("get attribute", rc, &err);
    }
    if (name == NULL) {
        len = put_names(response, buf, size);
    } else {
        len = response->value.len;
        if (len > 0 && len <= size) {
            memcpy(buf, response->value.data, len);
        }
    }
    goosefs__v1__get_xattr_response__free_unpacked(response, NULL);
    return (ssize_t)len;
}

const struct gfs_fuse_write_ops gfsi_fuse_goosefs_write_ops = {
    .create = backend_create,
    .open = backend_open_writer,
    .pwrite = backend_pwrite,
    .pread = backend_pread_written,
    .truncate = backend_truncate,
    .flush = backend_flush,
    .sync = backend_sync,
    .stat = backend_stat,
    .set_mtime = backend_set_mtime,
    .close = backend_close_writer,
    .abandon = backend_abandon,
    .may_linger = backend_may_linger,
    .stays_open = backend_stays_open,
    .is_through = backend_is_through,
    .wait_for_origin = backend_wait_for_origin,
    .remove = backend_remove,
    .rename = backend_rename,
    .link = backend_link,
    .change = backend_change,
    .set_xattr = backend_set_xattr,
    .get_xattr = backend_get_xattr,
    .lock = gfsi_fuse_goosefs_lock,
    .keep_locks = gfsi_fuse_goosefs_keep_locks,
    .sync_file = gfsi_fuse_goosefs_sync_file,
    .save = backend_save,
    .sync_names = backend_sync_names,
    .flush_attributes = backend_flush_attributes,
    .changed_since = backend_changed_since,
    .tell_name = backend_tell_name,
    .next_hole = backend_next_hole_written,
};
