/* Create, Remove, Rename, Link, attributes. What they mean is in namespace/ns_change.c. Here everything is loaded
 * from the origin that it has to know, and what it says is answered. */
#include "service/change_priv.h"

#include <string.h>

#include <gfs/base/name.h>

#include "namespace/journal_priv.h"
#include "namespace/write_type_priv.h"
#include "quorum/transport_priv.h"
#include "writeback/follow_priv.h"
#include "writers/writers_priv.h"

int gfsi_master_edit_begin(struct gfsi_master_request *r, const ProtobufCBinaryData *operation_id,
                           struct gfs_err *err)
{
    if (operation_id->len != GFSI_OP_ID_SIZE) {
        return gfs_err_set(err, GFS_EINVAL, "operation_id has %zu bytes instead of %d",
                           operation_id->len, GFSI_OP_ID_SIZE);
    }

    if (!r->edited && gfsi_master_view_op(r->view, operation_id->data, &r->result) == 0) {
        if (!r->sure) {
            return GFSI_RUN_SURE;
        }

        r->edited = true;
    }

    return r->edited && r->result < 0
               ? gfs_err_set(err, (int)r->result, "%s", gfs_err_string((int)r->result))
               : 0;
}

int gfsi_master_edit_check(struct gfsi_master_request *r, const struct gfsi_master_inode *inode,
                           struct gfs_err *err)
{
    struct gfsi_master_mount mount = {.path = "/", .read_only = true};
    int rc = inode->mount_id == 0 ? 0 : gfsi_master_view_mount(r->view, inode->mount_id, &mount);

    return rc != 0 || !mount.read_only
               ? rc
               : gfs_err_set(err, GFS_EROFS, "%s is read only here", mount.path);
}

/* ---- finding -------------------------------------------------------------------------------- */

/* A directory in which names change, with all that the origin has there. */
static int find_directory(struct gfsi_master_request *r, uint64_t id, uint64_t judged_by,
                          struct gfsi_master_inode *out, struct gfs_err *err)
{
    int rc = gfsi_master_find_id(r, id, out, err);

    if (rc == 0 && (out->flags & GFSI_DIRECTORY) == 0) {
        rc = GFS_ENOTDIR;
    }

    rc = rc != 0 ? rc : gfsi_master_edit_check(r, out, err);
    rc = rc != 0 ? rc : gfsi_master_permit(out, judged_by, err);
    return rc != 0 ? rc : gfsi_master_need(r, out, GFSI_NEED_CHILDREN);
}

/* What goes: a directory has to be known to be empty. It is no error that there is nothing. */
static int need_child(struct gfsi_master_request *r, uint64_t dir, const char *name)
{
    struct gfsi_master_str s = gfsi_master_text(name);
    struct gfsi_master_inode inode;
    int rc = gfsi_master_view_child(r->view, dir, s.s, s.len, &inode);

    return rc != 0 ? (rc == GFS_ENOENT ? 0 : rc) : gfsi_master_need(r, &inode, GFSI_NEED_CHILDREN);
}

/* The inode that an operation was about; STALE when it is gone since. */
static int find_result(struct gfsi_master_request *r, struct gfsi_master_inode *out,
                       struct gfs_err *err)
{
    int rc = gfsi_master_view_inode(r->view, (uint64_t)r->result, out);

    return rc == GFS_ENOENT ? gfs_err_set(err, GFS_ESTALE, "it is gone already") : rc;
}

int gfsi_master_info_entry(struct gfsi_master_request *r, const struct gfsi_master_inode *inode,
                           Goosefs__V1__FileInfo *out, struct gfs_err *err)
{
    const char *ufs_path;
    int rc = gfsi_master_info_ufs_path(r, inode, &ufs_path);

    rc = rc != 0 ? rc : gfsi_master_info_file(r, inode, "", ufs_path, out);
    return rc != 0 ? rc : gfsi_master_info_sign(r, inode, out, err);
}

/* A directory in which something has changed, as it is now. *out stays NULL if it is gone since. */
static int say_parent(struct gfsi_master_request *r, uint64_t id, Goosefs__V1__FileInfo **out,
                      uint64_t *out_index)
{
    Goosefs__V1__FileInfo *info = gfs_arena_alloc(&r->arena, sizeof(*info));
    struct gfsi_master_inode inode;
    int rc = info == NULL ? GFS_ENOMEM : gfsi_master_view_inode(r->view, id, &inode);

    *out_index = gfsi_master_view_index(r->view);
    if (rc != 0) {
        return rc == GFS_ENOENT ? 0 : rc;
    }

    *out = info;
    return gfsi_master_info_file(r, &inode, "", "", info);
}

/* What an operation was about, as an answer tells it. */
static int reply_inode(struct gfsi_master_request *r, Goosefs__V1__FileInfo **out,
                       struct gfs_err *err)
{
    struct gfsi_master_inode inode;
    int rc = find_result(r, &inode, err);

    *out = gfs_arena_alloc(&r->arena, sizeof(**out));
    if (*out == NULL) {
        return GFS_ENOMEM;
    }

    return rc != 0 ? rc : gfsi_master_info_entry(r, &inode, *out, err);
}

/* ---- Create --------------------------------------------------------------------------------- */

/* It was made, and others have removed it since. An error would have the kernel make it again. Who writes a file has
 * to hear of it. */
static int reply_gone(struct gfsi_master_request *r)
{
    const Goosefs__V1__CreateRequest *q = (const Goosefs__V1__CreateRequest *)r->message;
    Goosefs__V1__CreateResponse response = GOOSEFS__V1__CREATE_RESPONSE__INIT;
    Goosefs__V1__FileInfo info = GOOSEFS__V1__FILE_INFO__INIT;

    info.id = (uint64_t)r->result;
    info.node = info.id;
    info.name = q->name;
    info.link = q->link;
    info.directory = q->directory;
    info.mode = q->mode;
    info.mtime_ms = gfs_clock_wall_ms();
    response.info = &info;
    response.index = gfsi_master_view_index(r->view);
    gfs_rpc_reply(r->call, &response.base);
    return 0;
}

/* A client takes the grant of a Create for that of an empty file, and would cut unreported bytes off. But another node may have
 * given the name to a file that this client writes already; that changes the ctime. And the client checks no permissions beside a
 * grant, though another of its users may have made the file. */
static bool may_have_made(const struct gfsi_master_inode *inode, uint32_t uid)
{
    char text[16];
    const struct gfsi_master_str owner = gfsi_master_id_text(uid, text);

    return inode->length == 0 && inode->ctime_ms == inode->mtime_ms &&
           inode->owner.len == owner.len && memcmp(inode->owner.s, owner.s, owner.len) == 0;
}

static int reply_create(struct gfsi_master_request *r, struct gfs_err *err)
{
    const Goosefs__V1__CreateRequest *q = (const Goosefs__V1__CreateRequest *)r->message;
    Goosefs__V1__CreateResponse response = GOOSEFS__V1__CREATE_RESPONSE__INIT;
    Goosefs__V1__WriteGrant grant = GOOSEFS__V1__WRITE_GRANT__INIT;
    struct gfsi_master_holders at;
    struct gfsi_master_inode inode;
    Goosefs__V1__FileInfo info;
    int rc = find_result(r, &inode, err);

    if (rc == GFS_ESTALE && q->client == 0) {
        return reply_gone(r);
    }

    rc = rc != 0 ? rc : gfsi_master_info_entry(r, &inode, &info, err);
    if (rc == 0 && q->client != 0 && (inode.flags & GFSI_OPEN) != 0 &&
        gfsi_master_view_holders(r->view, inode.id, &at) == 0 &&
        gfsi_master_write_is_of(&at, q->client, q->proof) &&
        (q->exclusive || may_have_made(&inode, q->uid))) {
        rc = gfsi_master_write_grant(r, &inode, true, &grant, err);
        response.write = &grant;
    }

    rc = rc != 0 ? rc : say_parent(r, q->parent_id, &response.parent, &response.index);
    if (rc == 0) {
        response.info = &info;
        gfs_rpc_reply(r->call, &response.base);
    }

    return rc;
}

static int check_new_name(const Goosefs__V1__CreateRequest *q, struct gfs_err *err)
{
    if (!q->unnamed) {
        return gfs_name_check(q->name, err);
    }

    return q->client != 0 && q->exclusive
               ? 0
               : gfs_err_set(err, GFS_EINVAL, "an unnamed file is exclusive, and has a writer");
}

static bool keeps_new(struct gfsi_master_request *r, const struct gfsi_master_inode *dir,
                      uint32_t uid)
{
    char owner[16];

    return gfsi_master_view_write_type_in(r->view, dir, gfsi_master_id_text(uid, owner),
                                          (enum gfsi_master_write_type)r->m->write_type) ==
           GFSI_MUST_CACHE;
}

int gfsi_master_run_create(struct gfsi_master_request *r, struct gfs_err *err)
{
    const Goosefs__V1__CreateRequest *q = (const Goosefs__V1__CreateRequest *)r->message;
    Goosefs__V1__CreateEntry create = GOOSEFS__V1__CREATE_ENTRY__INIT;
    Goosefs__V1__JournalEntry entry = GOOSEFS__V1__JOURNAL_ENTRY__INIT;
    struct gfsi_master_holders at = {.writer = 0};
    struct gfsi_master_inode dir;
    char hidden[GFS_NAME_HIDDEN_SIZE];
    int rc = gfsi_master_edit_begin(r, &q->operation_id, err);

    if (rc != 0 || r->edited) {
        return rc != 0 ? rc : reply_create(r, err);
    }

    rc = check_new_name(q, err);
    rc = rc != 0 ? rc : gfsi_master_permit_ids(q->uid, q->gid, err);
    rc = rc != 0 ? rc : find_directory(r, q->parent_id, q->rights, &dir, err);
    rc = rc != 0 || q->special != 0 ? rc : gfsi_master_permit_path(r, &dir, q->name, err);
    if (rc == 0 && q->client != 0) {
        rc = gfsi_master_write_place(r, &dir, q->client, q->proof, &at, err);
    }

    if (rc != 0) {
        return rc;
    }

    gfs_name_hidden(at.writer, hidden); /* the inode has no id yet */
    create.parent_id = dir.id;
    create.name = gfsi_master_bytes(q->unnamed ? hidden : q->name);
    create.directory = q->directory;
    create.link = gfsi_master_bytes(q->link);
    create.exclusive = q->exclusive;
    create.special = q->special;
    create.device = q->device;
    create.inherits = true;
    create.mode = q->mode;
    create.uid = q->uid;
    create.gid = q->gid;
    create.time_ms = gfs_clock_wall_ms();
    create.keep = !q->directory && *q->link == '\0' && q->client == 0 && keeps_new(r, &dir, q->uid);
    create.writer = at.writer;
    create.proof = at.proof;
    create.workers = at.workers;
    create.n_workers = at.n;
    entry.body_case = GOOSEFS__V1__JOURNAL_ENTRY__BODY_CREATE;
    entry.create = &create;
    entry.operation_id = q->operation_id;
    return gfsi_master_request_edit(r, &entry, err);
}

/* ---- Remove, Rename, Link ------------------------------------------------------------------- */

/* The journal checks them again, but only once all masters have been seen to be new. */
static int check_conditions(struct gfsi_master_request *r, const Goosefs__V1__RemoveEntry *removal)
{
    struct gfsi_master_inode inode;

    return removal->inode_id != 0 && gfsi_master_view_child(r->view, removal->parent_id,
                                                            (const char *)removal->name.data,
                                                            removal->name.len, &inode) == 0
               ? gfsi_master_remove_conditions(removal, &inode)
               : 0;
}

int gfsi_master_run_remove(struct gfsi_master_request *r, struct gfs_err *err)
{
    const Goosefs__V1__RemoveRequest *q = (const Goosefs__V1__RemoveRequest *)r->message;
    Goosefs__V1__RemoveResponse response = GOOSEFS__V1__REMOVE_RESPONSE__INIT;
    Goosefs__V1__RemoveEntry removal = GOOSEFS__V1__REMOVE_ENTRY__INIT;
    Goosefs__V1__JournalEntry entry = GOOSEFS__V1__JOURNAL_ENTRY__INIT;
    struct gfsi_master_inode dir;
    int rc = gfsi_master_removed_again(r);

    rc = rc != 0 ? rc : gfsi_master_edit_begin(r, &q->operation_id, err);
    if (rc == 0 && r->edited) {
        rc = say_parent(r, q->parent_id, &response.parent, &response.index);
        if (rc == 0) {
            gfs_rpc_reply(r->call, &response.base);
        }

        return rc;
    }

    const struct gfsi_master_whereabouts at = gfsi_master_removed_find(r, q->parent_id, q->name);

    rc = rc != 0
             ? rc
             : find_directory(r, at.parent, at.parent == q->parent_id ? q->rights : 0, &dir, err);
    rc = rc != 0 || !q->directory ? rc : need_child(r, dir.id, q->name);
    rc = rc != 0 || !q->directory ? rc : gfsi_master_removed_make_way(r, dir.id, q->name, err);
    if (rc != 0) {
        return rc;
    }

    removal.parent_id = dir.id;
    removal.name = gfsi_master_bytes(at.name);
    removal.directory = q->directory;
    removal.inode_id = q->inode_id;
    removal.if_open = q->if_open;
    removal.if_absent = q->if_absent;
    removal.time_ms = gfs_clock_wall_ms();
    entry.body_case = GOOSEFS__V1__JOURNAL_ENTRY__BODY_REMOVE;
    entry.remove = &removal;
    entry.operation_id = q->operation_id;
    rc = check_conditions(r, &removal);
    return rc != 0 ? rc : gfsi_master_request_edit(r, &entry, err);
}

/* A client that has leased the directory need not ask for the file. *out stays NULL if there is nothing to tell. */
static void say_renamed(struct gfsi_master_request *r, Goosefs__V1__FileInfo **out)
{
    const Goosefs__V1__RenameRequest *q = (const Goosefs__V1__RenameRequest *)r->message;
    Goosefs__V1__FileInfo *info = gfs_arena_alloc(&r->arena, sizeof(*info));
    struct gfsi_master_inode inode;
    struct gfsi_master_str name = gfsi_master_text(q->to_name);

    if (info != NULL &&
        gfsi_master_view_child(r->view, q->to_parent_id, name.s, name.len, &inode) == 0 &&
        gfsi_master_info_entry(r, &inode, info, NULL) == 0) {
        *out = info;
    }
}

int gfsi_master_run_rename(struct gfsi_master_request *r, struct gfs_err *err)
{
    const Goosefs__V1__RenameRequest *q = (const Goosefs__V1__RenameRequest *)r->message;
    Goosefs__V1__RenameResponse response = GOOSEFS__V1__RENAME_RESPONSE__INIT;
    Goosefs__V1__RenameEntry renaming = GOOSEFS__V1__RENAME_ENTRY__INIT;
    Goosefs__V1__JournalEntry entry = GOOSEFS__V1__JOURNAL_ENTRY__INIT;
    struct gfsi_master_inode from;
    struct gfsi_master_inode to;
    int rc = gfsi_master_removed_again(r);

    rc = rc != 0 ? rc : gfsi_master_edit_begin(r, &q->operation_id, err);

    if (rc == 0 && r->edited) {
        rc = say_parent(r, q->parent_id, &response.parent, &response.index);
        if (rc == 0 && q->to_parent_id != q->parent_id) {
            rc = say_parent(r, q->to_parent_id, &response.to_parent, &response.index);
        }

        if (rc == 0) {
            say_renamed(r, &response.info);
            gfs_rpc_reply(r->call, &response.base);
        }

        return rc;
    }

    const struct gfsi_master_whereabouts at = gfsi_master_removed_find(r, q->parent_id, q->name);
    const bool links = at.unnamed && q->no_replace; /* linkat(2) of a file of O_TMPFILE */

    rc = rc != 0 ? rc : find_directory(r, at.parent, links ? 0 : q->rights, &from, err);
    rc = rc != 0 ? rc : find_directory(r, q->to_parent_id, q->to_rights, &to, err);
    rc = rc != 0 ? rc
         : links ? gfs_name_check(q->to_name, err)
                 : gfsi_master_permit_rename(r, q, err);
    rc = rc != 0 ? rc : gfsi_master_permit_move(r, &from, &to, q, err);
    rc = rc != 0 || q->exchange ? rc : need_child(r, to.id, q->to_name);
    rc = rc != 0 || q->exchange || q->no_replace
             ? rc
             : gfsi_master_removed_make_way(r, to.id, q->to_name, err);
    if (rc != 0) {
        return rc;
    }

    renaming.parent_id = from.id;
    renaming.name = gfsi_master_bytes(at.name);
    renaming.to_parent_id = to.id;
    renaming.to_name = gfsi_master_bytes(q->to_name);
    renaming.no_replace = q->no_replace;
    renaming.exchange = q->exchange;
    renaming.keep_as = gfsi_master_bytes(q->keep_as);
    renaming.time_ms = gfs_clock_wall_ms();
    entry.body_case = GOOSEFS__V1__JOURNAL_ENTRY__BODY_RENAME;
    entry.rename = &renaming;
    entry.operation_id = q->operation_id;
    return gfsi_master_request_edit(r, &entry, err);
}

int gfsi_master_run_link(struct gfsi_master_request *r, struct gfs_err *err)
{
    const Goosefs__V1__LinkRequest *q = (const Goosefs__V1__LinkRequest *)r->message;
    Goosefs__V1__LinkResponse response = GOOSEFS__V1__LINK_RESPONSE__INIT;
    Goosefs__V1__LinkEntry link = GOOSEFS__V1__LINK_ENTRY__INIT;
    Goosefs__V1__JournalEntry entry = GOOSEFS__V1__JOURNAL_ENTRY__INIT;
    struct gfsi_master_inode inode;
    struct gfsi_master_inode dir;
    int rc = gfsi_master_edit_begin(r, &q->operation_id, err);

    if (rc == 0 && r->edited) {
        rc = reply_inode(r, &response.info, err);
        rc = rc != 0 ? rc : say_parent(r, q->to_parent_id, &response.parent, &response.index);
        if (rc == 0) {
            gfs_rpc_reply(r->call, &response.base);
        }

        return rc;
    }

    rc = rc != 0 ? rc : gfs_name_check(q->to_name, err);
    rc = rc != 0 ? rc : gfsi_master_find_id(r, q->id, &inode, err);
    rc = rc != 0 ? rc : find_directory(r, q->to_parent_id, q->rights, &dir, err);
    rc = rc != 0 || (inode.flags & GFSI_SPECIAL) != 0
             ? rc
             : gfsi_master_permit_path(r, &dir, q->to_name, err);
    if (rc != 0) {
        return rc;
    }

    link.inode_id = inode.id;
    link.to_parent_id = dir.id;
    link.to_name = gfsi_master_bytes(q->to_name);
    link.time_ms = gfs_clock_wall_ms();
    entry.body_case = GOOSEFS__V1__JOURNAL_ENTRY__BODY_LINK;
    entry.link = &link;
    entry.operation_id = q->operation_id;
    return gfsi_master_request_edit(r, &entry, err);
}

/* ---- attributes ----------------------------------------------------------------------------- */

/* Times that the entry sets. Who never set the date of the last access sees that of the last change there, and
 * goes on seeing it when only the latter is set. */
static void set_times(Goosefs__V1__SetAttributesEntry *set,
                      const Goosefs__V1__SetAttributesRequest *q,
                      const struct gfsi_master_inode *inode)
{
    bool keeps = q->set_mtime && !q->set_atime && inode->atime_ms == 0;

    set->time_ms = gfs_clock_wall_ms();
    set->set_mtime = q->set_mtime;
    set->mtime_ms =
        q->mtime_ms != 0 || q->dated ? gfsi_master_permit_date(q->mtime_ms) : set->time_ms;
    set->mtime_ns = q->mtime_ns % GFS_NS_PER_MS;
    set->set_atime = q->set_atime || keeps;
    set->atime_ms = keeps                          ? inode->mtime_ms
                    : q->atime_ms != 0 || q->dated ? gfsi_master_permit_date(q->atime_ms)
                                                   : set->time_ms;
    set->atime_ns = keeps ? inode->mtime_ns : q->atime_ns % GFS_NS_PER_MS;
}

int gfsi_master_run_set_attributes(struct gfsi_master_request *r, struct gfs_err *err)
{
    const Goosefs__V1__SetAttributesRequest *q =
        (const Goosefs__V1__SetAttributesRequest *)r->message;
    Goosefs__V1__SetAttributesResponse response = GOOSEFS__V1__SET_ATTRIBUTES_RESPONSE__INIT;
    Goosefs__V1__SetAttributesEntry set = GOOSEFS__V1__SET_ATTRIBUTES_ENTRY__INIT;
    Goosefs__V1__JournalEntry entry = GOOSEFS__V1__JOURNAL_ENTRY__INIT;
    struct gfsi_master_inode inode;
    int rc = gfsi_master_edit_begin(r, &q->operation_id, err);

    if (rc == 0 && r->edited) {
        rc = reply_inode(r, &response.info, err);
        if (rc == 0) {
            response.index = gfsi_master_view_index(r->view);
            gfs_rpc_reply(r->call, &response.base);
        }

        return rc;
    }

    rc = rc != 0 ? rc
                 : gfsi_master_permit_ids(q->set_uid ? q->uid : 0, q->set_gid ? q->gid : 0, err);
    rc = rc != 0 ? rc : gfsi_master_find_id(r, q->id, &inode, err);
    rc = rc != 0 ? rc : gfsi_master_edit_check(r, &inode, err);
    rc = rc != 0 ? rc : gfsi_master_permit_owner(&inode, q->rights, err);
    /* A client answers stat(2) from its writer. */
    rc = rc != 0 ? rc : gfsi_master_write_await_lingering(r, &inode, err);
    if (rc != 0) {
        return rc;
    }

    set.inode_id = inode.id;
    set.set_mode = q->set_mode;
    set.set_uid = q->set_uid;
    set.set_gid = q->set_gid;
    set.mode = q->mode;
    set.uid = q->uid;
    set.gid = q->gid;
    set_times(&set, q, &inode);
    entry.body_case = GOOSEFS__V1__JOURNAL_ENTRY__BODY_SET_ATTRIBUTES;
    entry.set_attributes = &set;
    entry.operation_id = q->operation_id;
    return gfsi_master_request_edit(r, &entry, err);
}
