/* Persist: brings files to their origin that were to stay with the workers, and tells how far that is. */
#include "service/change_priv.h"

#include <stdio.h>
#include <string.h>

#include <gfs/base/name.h>
#include <gfs/base/str.h>

#include "namespace/order_priv.h"
#include "replication/inventory_priv.h"
#include "writeback/metadata_priv.h"
#include "writeback/uploaded_priv.h"
#include "service/leases/delegation_priv.h"

/* Where the origin still has what was moved or removed, as a path of the namespace. False: the origin can't reach that path. */
static bool find_at_origin(struct gfsi_master_view *view, const struct gfsi_master_todo *at,
                           char out[2 * GFSI_PATH_MAX])
{
    const struct gfsi_master_inode moved = {.id = at->inode_id, .flags = GFSI_MOVED};
    struct gfsi_master_mount mount;
    char below[GFSI_PATH_MAX];

    if (gfsi_master_view_mount(view, (uint32_t)at->mount_id, &mount) != 0 ||
        gfsi_master_view_ufs_path(view, &moved, below, sizeof(below)) != 0) {
        return false;
    }

    snprintf(out, (size_t)2 * GFSI_PATH_MAX, "%s/%s",
             strcmp(mount.path, "/") == 0 ? "" : mount.path, below);
    return true;
}

/* The same. False also if the inode lives. */
static bool find_removed(struct gfsi_master_view *view, const struct gfsi_master_todo *at,
                         char out[2 * GFSI_PATH_MAX])
{
    struct gfsi_master_inode inode;

    return gfsi_master_view_inode(view, at->inode_id, &inode) == GFS_ENOENT &&
           find_at_origin(view, at, out);
}

/* The writer of an open file decides when its changes arrive. A further name without any object is waited for all the same. */
static bool is_left_to_writer(struct gfsi_master_view *view, const struct gfsi_master_metadata *at,
                              const struct gfsi_master_inode *inode)
{
    struct gfsi_master_link_object object;

    return (inode->flags & GFSI_OPEN) != 0 &&
           (at->parent_id == 0 ||
            (gfsi_master_view_link_object(view, inode, &object) == 0 && *object.version != '\0' &&
             strcmp(object.version, GFSI_LINK_NO_OBJECT) != 0));
}

/* The first name at or below `path` whose attributes or object the origin has lacked since `index_to`. 1 or 0. */
static int find_metadata(struct gfsi_master_view *view, uint64_t id, const char *path,
                         uint64_t index_to, char out[2 * GFSI_PATH_MAX])
{
    struct gfsi_master_metadata at = {.inode_id = 0};
    int rc = 0;

    while (rc == 0 && (rc = gfsi_master_view_next_metadata(view, &at)) == 1) {
        struct gfsi_master_inode inode;
        struct gfsi_master_work work;

        /* Write-back itself gives a link its conflict name, at any time. */
        rc = (index_to == 0 || at.first_index <= index_to ||
              strstr(at.name, GFS_NAME_CONFLICT) != NULL) &&
             gfsi_master_metadata_plan(view, &at, &inode, &work) != GFS_ENOENT &&
             !is_left_to_writer(view, &at, &inode) &&
             gfsi_master_view_path(view, at.parent_id != 0 ? at.parent_id : at.inode_id, out,
                                   GFSI_PATH_MAX) == 0;
        if (rc == 1 && at.parent_id != 0) {
            snprintf(out + (out[1] == '\0' ? 0 : strlen(out)), GFSI_PATH_MAX, "/%s", at.name);
        }

        rc = rc == 1 && (at.inode_id == id || gfs_path_is_within(out, path));
    }

    return rc;
}

/* Names the first delete below a directory that its origin lacks. Ids are never used again, so with `ids_below` a caller waits
 * for a finite set, however busy the directory is. */
static int answer_below(struct gfsi_master_request *r, const struct gfsi_master_inode *dir,
                        const Goosefs__V1__PersistRequest *q, struct gfs_err *err)
{
    const uint64_t ids_below = q->ids_below;
    Goosefs__V1__PersistResponse response = GOOSEFS__V1__PERSIST_RESPONSE__INIT;
    struct gfsi_master_todo at = {0, 0, 0};
    struct gfsi_master_state state;
    Goosefs__V1__FileInfo info;
    char trouble[GFS_ERR_TEXT_MAX] = "";
    char removed[2 * GFSI_PATH_MAX];
    char path[GFSI_PATH_MAX];
    int rc = gfsi_master_view_path(r->view, dir->id, path, sizeof(path));

    rc = rc != 0 ? rc : gfsi_master_info_entry(r, dir, &info, err);
    while (rc == 0 && (rc = gfsi_master_view_next_todo(r->view, &at)) == 1) {
        rc = (ids_below == 0 || at.inode_id < ids_below || at.inode_id >= GFSI_LINK_OBJECT_IDS) &&
             find_removed(r->view, &at, removed) && gfs_path_is_within(removed, path);
    }

    const int updates = rc == 0 ? find_metadata(r->view, dir->id, path, q->index_to, removed) : 0;

    if (rc < 0 || updates < 0) {
        return rc < 0 ? rc : updates;
    }

    if (rc == 1) {
        response.deleting = removed;
        (void)gfsi_master_follow_wanted(r->m->follow,
                                        gfsi_master_view_first_in_line(r->view, at.inode_id));
        gfsi_master_follow_trouble(r->m->follow, at.inode_id, trouble);
        if (*trouble == '\0') {
            (void)gfsi_master_follow_waits(r->m->follow, r->view, at.inode_id, trouble);
        }
    } else if (updates == 1) {
        response.updating = removed;
        gfsi_master_metadata_wanted(r->m->follow);
        gfsi_master_metadata_trouble(r->m->follow, trouble);
    }

    if (ids_below == 0) {
        gfsi_master_follow_all_wanted(r->m->follow);
    }

    gfsi_master_follow_hurry(r->m->follow);
    gfsi_master_view_state(r->view, &state);
    response.info = &info;
    response.next_id = state.next_id;
    response.index = state.applied_index;
    response.delete_error = trouble;
    gfs_rpc_reply(r->call, &response.base);
    return 0;
}

/* A file that is younger than the wait matters only as the replacement of an older one. */
static bool is_uploaded(struct gfsi_master_request *r, const struct gfsi_master_inode *inode,
                        const Goosefs__V1__PersistRequest *q)
{
    return q->index_to != 0 &&
           gfsi_master_uploaded_since(r->m->follow, inode, q->index_to, inode->id >= q->ids_below);
}

/* Also by a removal: the object moves to a hard link, or to its hidden name if the file is open. */
static bool is_moved_from(struct gfsi_master_view *view, const struct gfsi_master_todo *at,
                          const struct gfsi_master_inode *inode, const char *dir)
{
    char former[2 * GFSI_PATH_MAX];

    return (inode->flags & GFSI_MOVED) != 0 && find_at_origin(view, at, former) &&
           gfs_path_is_within(former, dir);
}

/* *outside: the last parent that was not within `dir`. */
static bool lies_in(struct gfsi_master_view *view, const struct gfsi_master_inode *inode,
                    const char *dir, uint64_t *outside)
{
    char parent[GFSI_PATH_MAX];

    if (gfsi_master_is_removed(inode)) {
        return false;
    }

    if (inode->parent_id != *outside &&
        gfsi_master_view_path(view, inode->parent_id, parent, sizeof(parent)) == 0 &&
        gfs_path_is_within(parent, dir)) {
        return true;
    }

    *outside = inode->parent_id;
    return false;
}

/* Leaves `out` alone if there is none. */
static int find_pending(struct gfsi_master_request *r, const char *dir,
                        const Goosefs__V1__PersistRequest *q, struct gfsi_master_inode *out)
{
    struct gfsi_master_todo at = {0, 0, 0};
    uint64_t ids_below = q->ids_below;
    uint64_t outside = 0;
    int rc = 0;

    while ((rc = gfsi_master_view_next_todo(r->view, &at)) == 1) {
        struct gfsi_master_inode inode;

        if (at.inode_id >= q->pending_from && at.inode_id < ids_below &&
            gfsi_master_view_inode(r->view, at.inode_id, &inode) == 0 &&
            (lies_in(r->view, &inode, dir, &outside) || is_moved_from(r->view, &at, &inode, dir)) &&
            !is_uploaded(r, &inode, q)) {
            *out = inode;
            ids_below = inode.id;
        }
    }

    return rc;
}

/* From one view, so that no rename hides a file. */
static int answer_pending(struct gfsi_master_request *r, const struct gfsi_master_inode *dir,
                          const Goosefs__V1__PersistRequest *q, struct gfs_err *err)
{
    Goosefs__V1__PersistResponse response = GOOSEFS__V1__PERSIST_RESPONSE__INIT;
    struct gfsi_master_inode inode = {.id = 0};
    Goosefs__V1__FileInfo info;
    char path[GFSI_PATH_MAX];
    int rc = gfsi_master_view_path(r->view, dir->id, path, sizeof(path));

    rc = rc != 0 ? rc : find_pending(r, path, q, &inode);
    if (rc == 0 && inode.id != 0) {
        rc = gfsi_master_view_path(r->view, inode.id, path, sizeof(path));
        rc = rc != 0 ? rc : gfsi_master_info_entry(r, &inode, &info, err);
        info.path = path;
        response.pending = &info;
    }

    if (rc == 0) {
        gfs_rpc_reply(r->call, &response.base);
    }

    return rc;
}

/* The request's inode, of any version, or its replacement. */
static int find_inode(struct gfsi_master_view *view, const Goosefs__V1__PersistRequest *q,
                      struct gfsi_master_inode *out)
{
    const int rc = gfsi_master_view_inode(view, q->id, out);
    const bool removed = rc == GFS_ENOENT || (rc == 0 && gfsi_master_is_removed(out));

    return removed && *q->name != '\0'
               ? gfsi_master_view_child(view, q->parent_id, q->name, strlen(q->name), out)
               : rc;
}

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

    rc = rc != 0 ? rc : find_inode(r->view, q, &inode);
    rc = rc != 0 ? rc : gfsi_master_delegation_guard(r, &inode);
    if (rc != 0) {
        return rc == GFS_ENOENT ? gfsi_master_not_found(r, GFS_ESTALE, err) : rc;
    }

    if (q->below) {
        return q->pending_from != 0 ? answer_pending(r, &inode, q, err)
                                    : answer_below(r, &inode, q, err);
    }

    if ((inode.flags & GFSI_MARKS) != 0) {
        rc = gfsi_master_view_holders(r->view, inode.id, &at);
    }

    /* Who waits for the origin asks again and again. */
    if (rc != 0 || r->edited || (!at.kept && !q->replace)) {
        rc = rc != 0 ? rc : gfsi_master_info_entry(r, &inode, &info, err);
        if (rc == 0) {
            struct gfsi_master_state state;

            if ((inode.flags & GFSI_MARKS) != 0) {
                response.error = gfsi_master_follow_await(r->m->follow, r->view, &inode,
                                                          q->out_of_order, trouble);
            } else {
                gfsi_master_follow_trouble(r->m->follow, inode.id, trouble);
            }

            gfsi_master_view_state(r->view, &state);
            info.origin_error = trouble;
            response.index = state.applied_index;
            response.uploaded = is_uploaded(r, &inode, q);
            response.lost =
                info.persistence == GOOSEFS__V1__PERSISTENCE__LOST &&
                gfsi_master_inventory_judge(r->m->inventory, gfsi_master_view_index(r->view),
                                            &inode, &at) == GFSI_LOSS_FINAL;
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
