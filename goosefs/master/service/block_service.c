/* FindBlock: workers ask which file the block of one of GooseFS's own clients is of, and who writes it. */
#include "service/change_priv.h"

#include <inttypes.h>
#include <string.h>

#include <gfs/sdk/model.h>

#include "writers/writers_priv.h"

ProtobufCBinaryData gfsi_master_sdk_note(struct gfsi_master_view *view,
                                         const struct gfsi_master_inode *inode)
{
    const struct gfsi_master_str name = {GFS_SDK_ATTRIBUTE, strlen(GFS_SDK_ATTRIBUTE)};
    struct gfsi_master_str value;

    /* Whatever has an attribute is OWN. */
    return (inode->flags & GFSI_OWN) != 0 &&
                   gfsi_master_view_xattr(view, inode->id, name, &value) == 0
               ? (ProtobufCBinaryData){value.len, (uint8_t *)(uintptr_t)value.s}
               : (ProtobufCBinaryData){0, NULL};
}

/* A block id has only the lower bits of its inode id, so a dataset whose ids lie further apart may have several files for it. This
 * finds the one with the reader's version, and otherwise the newest. */
static int find_inode(struct gfsi_master_view *view, const Goosefs__V1__FindBlockRequest *q,
                      struct gfsi_master_inode *out)
{
    struct gfsi_master_state state;
    struct gfsi_master_inode inode;
    bool found = false;
    int rc = 0;

    gfsi_master_view_state(view, &state);
    for (uint64_t last = state.next_id - 1; rc == 0;) {
        const uint64_t id = gfs_sdk_inode_id(q->block_id, last + 1);

        rc = id == 0 ? GFS_ENOENT : gfsi_master_view_inode(view, id, &inode);
        if (rc == 0 && inode.id == id && (inode.flags & GFSI_DIRECTORY) == 0) {
            if (q->version == 0 || q->version == (int64_t)(inode.version_id & INT64_MAX)) {
                *out = inode;
                return 0;
            }
            *out = found ? *out : inode;
            found = true;
        }

        rc = rc == 0 || rc == GFS_ENOENT ? gfsi_master_view_id_before(view, id, &last) : rc;
    }

    return rc == GFS_ENOENT && found ? 0 : rc;
}

static int find_file(struct gfsi_master_request *r, struct gfsi_master_inode *out,
                     struct gfs_err *err)
{
    const Goosefs__V1__FindBlockRequest *q = (const Goosefs__V1__FindBlockRequest *)r->message;
    const int rc = find_inode(r->view, q, out);

    if (rc == GFS_ENOENT) {
        return gfs_err_set(err, GFS_EPRECONDITION,
                           "the file of block %" PRId64 " is not there any more", q->block_id);
    }

    return rc != 0 ? rc : gfsi_master_need(r, out, 0);
}

/* All streams of a file go on with the writer that it got when it was created. The session stays the same: those that
 * run at the same time write the same bytes. */
static int fill_grant(struct gfsi_master_request *r, const struct gfsi_master_inode *inode,
                      Goosefs__V1__WriteGrant *grant, Goosefs__V1__FindBlockResponse *out,
                      struct gfs_err *err)
{
    const Goosefs__V1__FindBlockRequest *q = (const Goosefs__V1__FindBlockRequest *)r->message;
    struct gfsi_master_holders at = {.writer = 0};
    struct gfs_sdk_writing writing;
    bool open = (inode->flags & GFSI_OPEN) != 0;
    int rc =
        (inode->flags & GFSI_MARKS) == 0 ? 0 : gfsi_master_view_holders(r->view, inode->id, &at);

    if (rc == 0 && (!gfs_sdk_is_proof(at.proof) || (!open && !q->completes))) {
        rc = gfs_err_set(err, GFS_EPRECONDITION,
                         "the file is complete, or another client writes it");
    }

    if (rc == 0 && open) {
        rc = gfsi_master_write_grant(r, inode, false, grant, err);
        out->write = grant;
    }

    writing = gfs_sdk_proof_read(at.proof);
    out->write_type = writing.type;
    out->drop = writing.type == GFS_SDK_CACHE_THROUGH && !q->whole;
    out->block_size = writing.block_size != 0 ? writing.block_size : out->block_size;
    return rc;
}

static int run_find_block(struct gfsi_master_request *r, struct gfs_err *err)
{
    const Goosefs__V1__FindBlockRequest *q = (const Goosefs__V1__FindBlockRequest *)r->message;
    Goosefs__V1__FindBlockResponse response = GOOSEFS__V1__FIND_BLOCK_RESPONSE__INIT;
    Goosefs__V1__WriteGrant grant = GOOSEFS__V1__WRITE_GRANT__INIT;
    struct gfsi_master_inode inode;
    Goosefs__V1__FileInfo info;
    ProtobufCBinaryData note;
    int rc = r->sure ? find_file(r, &inode, err) : GFSI_RUN_SURE;

    rc = rc != 0 ? rc : gfsi_master_info_entry(r, &inode, &info, err);
    if (rc != 0) {
        return rc;
    }

    note = gfsi_master_sdk_note(r->view, &inode);
    response.info = &info;
    response.block_size =
        gfs_sdk_block_size(gfs_sdk_note_parse(note.data, note.len).block_size, inode.length);
    response.for_all = (gfsi_master_permits_all(r->view, &inode) & 04) != 0;
    rc = q->write ? fill_grant(r, &inode, &grant, &response, err) : 0;
    if (rc == 0) {
        gfs_rpc_reply(r->call, &response.base);
    }

    return rc;
}

void gfsi_master_on_find_block(struct gfs_rpc_call *call, const ProtobufCMessage *request,
                               void *user)
{
    bool write = ((const Goosefs__V1__FindBlockRequest *)request)->write;

    gfsi_master_request_start(user, call, request, run_find_block, write ? GFSI_EDIT : GFSI_READ);
}
