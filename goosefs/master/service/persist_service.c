/* Persist: brings files to their origin that were to stay with the workers, and tells how far that is. */
#include "service/change_priv.h"

#include "follow/follow_priv.h"
#include "service/delegation_priv.h"

int gfsi_master_run_persist(struct gfsi_master_request *r, struct gfs_err *err)
{
    const Goosefs__V1__PersistRequest *q = (const Goosefs__V1__PersistRequest *)r->message;
    Goosefs__V1__PersistResponse response = GOOSEFS__V1__PERSIST_RESPONSE__INIT;
    Goosefs__V1__PersistEntry persist = GOOSEFS__V1__PERSIST_ENTRY__INIT;
    Goosefs__V1__JournalEntry entry = GOOSEFS__V1__JOURNAL_ENTRY__INIT;
    struct gfsi_master_inode inode;
    Goosefs__V1__FileInfo info;
    struct gfsi_master_holders at = {.kept = false};
    char trouble[GFS_ERR_TEXT_MAX];
    /* Most calls are answered without an entry. */
    int rc = r->sure ? gfsi_master_edit_begin(r, &q->operation_id, err) : GFSI_RUN_SURE;

    rc = rc != 0 ? rc : gfsi_master_view_inode(r->view, q->id, &inode); /* of any version */
    rc = rc != 0 ? rc : gfsi_master_delegation_guard(r, &inode);
    if (rc != 0) {
        return rc == GFS_ENOENT ? gfsi_master_not_found(r, GFS_ESTALE, err) : rc;
    }

    if ((inode.flags & GFSI_MARKS) != 0) {
        rc = gfsi_master_view_holders(r->view, inode.id, &at);
    }

    /* Who waits for the origin asks again and again. */
    if (rc != 0 || r->edited || (!at.kept && !q->replace)) {
        rc = rc != 0 ? rc : gfsi_master_info_entry(r, &inode, &info, err);
        if (rc == 0) {
            if ((inode.flags & GFSI_MARKS) != 0) {
                gfsi_master_follow_hurry(r->m->follow);
                response.error = gfsi_master_follow_wanted(r->m->follow, inode.id);
            }

            gfsi_master_follow_trouble(r->m->follow, inode.id, trouble);
            if (*trouble == '\0' && (inode.flags & GFSI_MARKS) != 0) {
                rc = gfsi_master_follow_waits(r->m->follow, r->view, inode.id, trouble);
                response.error = rc != 0 ? rc : response.error;
                rc = 0;
            }

            info.origin_error = trouble;
            response.info = &info;
            gfs_rpc_reply(r->call, &response.base);
        }

        return rc;
    }

    persist.inode_id = inode.id;
    persist.replace = q->replace;
    entry.body_case = GOOSEFS__V1__JOURNAL_ENTRY__BODY_PERSIST;
    entry.persist = &persist;
    entry.operation_id = q->operation_id;
    return gfsi_master_request_edit(r, &entry, err);
}
