/* SetXattr, GetXattr: extended attributes. */
#include "service/change_priv.h"

#include <string.h>

#include <gfs/base/name.h>

#include "origin/default_access_priv.h"

static bool is_owner(struct gfsi_master_request *r, struct gfsi_master_inode inode,
                     const Goosefs__V1__SetXattrRequest *q)
{
    struct gfsi_master_default_access defaults;
    char text[16];
    const struct gfsi_master_str caller = gfsi_master_id_text(q->uid, text);

    gfsi_master_access_show(r->m, r->view, &inode, &defaults);
    return inode.owner.len == 0
               ? q->uid == q->default_uid
               : inode.owner.len == caller.len && memcmp(inode.owner.s, caller.s, caller.len) == 0;
}

/* The kernel lets every user with write permission set an inode's user xattrs. Only the strongest write types
 * cannot weaken the inherited one, now or after a change to an ancestor. */
static int check_write_type(struct gfsi_master_request *r, const struct gfsi_master_inode *inode,
                            const Goosefs__V1__SetXattrRequest *q, struct gfs_err *err)
{
    const int type = gfsi_master_write_type_parse((const char *)q->value.data, q->value.len);

    if (!q->remove && type < 0) {
        return gfs_err_set(err, GFS_EINVAL,
                           "a write type is ASYNC_THROUGH, CACHE_THROUGH, THROUGH or MUST_CACHE");
    }

    return (!q->remove && gfsi_master_waits_for_origin((enum gfsi_master_write_type)type)) ||
                   q->uid == 0 || is_owner(r, *inode, q)
               ? 0
               : gfs_err_set(err, GFS_EPERM, "only the owner or root weakens a write type");
}

int gfsi_master_run_set_xattr(struct gfsi_master_request *r, struct gfs_err *err)
{
    const Goosefs__V1__SetXattrRequest *q = (const Goosefs__V1__SetXattrRequest *)r->message;
    Goosefs__V1__SetXattrResponse response = GOOSEFS__V1__SET_XATTR_RESPONSE__INIT;
    Goosefs__V1__SetXattrEntry set = GOOSEFS__V1__SET_XATTR_ENTRY__INIT;
    Goosefs__V1__JournalEntry entry = GOOSEFS__V1__JOURNAL_ENTRY__INIT;
    struct gfsi_master_inode inode;
    int rc = gfsi_master_edit_begin(r, &q->operation_id, err);

    if (rc == 0 && r->edited) {
        Goosefs__V1__FileInfo info;

        if (gfsi_master_view_inode(r->view, (uint64_t)r->result, &inode) == 0 &&
            gfsi_master_info_entry(r, &inode, &info, NULL) == 0) {
            response.info = &info;
        }
        response.index = gfsi_master_view_index(r->view);
        gfs_rpc_reply(r->call, &response.base);
        return 0;
    }

    rc = rc != 0 ? rc : gfs_name_check_xattr(q->name, err);
    rc = rc != 0 ? rc : gfsi_master_find_id(r, q->id, &inode, err);
    rc = rc != 0 ? rc : gfsi_master_edit_check(r, &inode, err);
    rc = rc != 0 ? rc : gfsi_master_permit_owner(&inode, q->rights, err);
    if (rc == 0 && gfsi_master_is_write_type(gfsi_master_text(q->name))) {
        rc = check_write_type(r, &inode, q, err);
    }

    if (rc != 0) {
        return rc;
    }

    set.inode_id = inode.id;
    set.name = gfsi_master_bytes(q->name);
    set.value = q->value;
    set.remove = q->remove;
    set.no_replace = q->no_replace;
    set.must_exist = q->must_exist;
    set.time_ms = gfs_clock_wall_ms();
    entry.body_case = GOOSEFS__V1__JOURNAL_ENTRY__BODY_SET_XATTR;
    entry.set_xattr = &set;
    entry.operation_id = q->operation_id;
    return gfsi_master_request_edit(r, &entry, err);
}

static int list_xattrs(struct gfsi_master_request *r, uint64_t id,
                       Goosefs__V1__GetXattrResponse *response)
{
    struct gfsi_master_str name = {"", 0};
    int rc;

    response->names = gfs_arena_alloc(&r->arena, GFSI_XATTRS_MAX * sizeof(char *));
    if (response->names == NULL) {
        return GFS_ENOMEM;
    }

    while (response->n_names < GFSI_XATTRS_MAX &&
           (rc = gfsi_master_view_next_xattr(r->view, id, &name)) != 0) {
        char *copy = rc < 0 ? NULL : gfs_arena_dup(&r->arena, name.s, name.len);

        if (copy == NULL) {
            return rc < 0 ? rc : GFS_ENOMEM;
        }

        response->names[response->n_names++] = copy;
    }

    return 0;
}

int gfsi_master_run_get_xattr(struct gfsi_master_request *r, struct gfs_err *err)
{
    const Goosefs__V1__GetXattrRequest *q = (const Goosefs__V1__GetXattrRequest *)r->message;
    Goosefs__V1__GetXattrResponse response = GOOSEFS__V1__GET_XATTR_RESPONSE__INIT;
    struct gfsi_master_str value = {"", 0};
    struct gfsi_master_inode inode;
    int rc = gfsi_master_find_id(r, q->id, &inode, err);

    if (rc == 0 && *q->name == '\0') {
        rc = list_xattrs(r, inode.id, &response);
    } else if (rc == 0) {
        rc = gfsi_master_view_xattr(r->view, inode.id, gfsi_master_text(q->name), &value);
    }

    if (rc == 0) {
        response.value.data = (uint8_t *)(uintptr_t)value.s;
        response.value.len = value.len;
        gfs_rpc_reply(r->call, &response.base);
    }

    return rc;
}
