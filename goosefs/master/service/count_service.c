/* Count and LoadMetadata: a subtree as a whole. */
#include "service/request_priv.h"

static void add_up(struct gfsi_master_request *r, const struct gfsi_master_inode *inode,
                   struct gfsi_master_totals *t)
{
    if ((inode->flags & GFSI_DIRECTORY) != 0) {
        t->directories++;
        return;
    }

    if (gfsi_master_is_removed(inode)) {
        return;
    }

    t->files++;
    if ((inode->flags & GFSI_LINK) != 0) {
        return; /* its bytes count under the first name */
    }

    t->length += inode->length;
    t->cached += gfsi_master_info_cached(r->m, r->view, inode);
}

/* The subtree at `path_text`; what is missing of it is loaded first. */
static int run_totals(struct gfsi_master_request *r, const char *path_text,
                      struct gfsi_master_totals *out, struct gfs_err *err)
{
    struct gfsi_master_walk *walk = NULL;
    struct gfsi_master_inode inode;
    char path[GFSI_PATH_MAX];
    const char *ignored;
    int rc;

    if (r->counted) { /* by somebody else, since this request came */
        *out = r->totals;
        return 0;
    }

    rc = gfsi_master_find_path(r, path_text, true, path, &inode, err);
    if (rc == 0 && (inode.flags & GFSI_DIRECTORY) != 0 && !r->tree_loaded) {
        r->load = inode.id;
        return GFSI_RUN_TREE;
    }

    rc = rc != 0 ? rc : gfsi_master_need(r, &inode, 0);
    if (rc != 0) {
        return rc;
    }

    add_up(r, &inode, out);
    if ((inode.flags & GFSI_DIRECTORY) == 0) {
        return 0;
    }

    rc = gfsi_master_walk_open(r->view, inode.id, &walk);
    if (rc == 0) {
        gfsi_master_walk_all(walk);
    }

    while (rc == 0 && (rc = gfsi_master_walk_next(walk, &inode, &ignored)) == 1) {
        add_up(r, &inode, out);
        rc = 0;
    }

    gfsi_master_walk_close(walk);
    r->totals = *out;
    r->counted = rc == 0;
    return rc;
}

int gfsi_master_run_count(struct gfsi_master_request *r, struct gfs_err *err)
{
    const Goosefs__V1__CountRequest *q = (const Goosefs__V1__CountRequest *)r->message;
    Goosefs__V1__CountResponse response = GOOSEFS__V1__COUNT_RESPONSE__INIT;
    struct gfsi_master_totals totals = {0, 0, 0, 0};
    int rc;

    r->estimate = q->estimate;
    rc = run_totals(r, q->path, &totals, err);
    if (rc == 0) {
        response.files = totals.files;
        response.directories = totals.directories;
        response.length = totals.length;
        response.cached_bytes = totals.cached;
        gfs_rpc_reply(r->call, &response.base);
    }

    return rc;
}

/* The file at `q->path`, or the directory with what is directly in it. */
static int load_one(struct gfsi_master_request *r, const Goosefs__V1__LoadMetadataRequest *q,
                    struct gfsi_master_totals *out, struct gfs_err *err)
{
    struct gfsi_master_cursor *cursor = NULL;
    struct gfsi_master_inode inode;
    char path[GFSI_PATH_MAX];
    int rc = gfsi_master_find_path(r, q->path, true, path, &inode, err);

    if (rc != 0) {
        return rc;
    }

    r->fresh_after_ms = q->force ? INT64_MAX : 0;
    rc = gfsi_master_need(r, &inode, GFSI_NEED_CHILDREN | GFSI_NEED_FRESH);
    if (rc != 0) {
        return rc;
    }

    add_up(r, &inode, out);
    if ((inode.flags & GFSI_DIRECTORY) != 0) {
        rc = gfsi_master_cursor_open(r->view, inode.id, "", 0, &cursor);
        while (rc == 0 && (rc = gfsi_master_cursor_next(cursor, &inode)) == 1) {
            add_up(r, &inode, out);
            rc = 0;
        }

        gfsi_master_cursor_close(cursor);
    }

    return rc;
}

int gfsi_master_run_load_metadata(struct gfsi_master_request *r, struct gfs_err *err)
{
    const Goosefs__V1__LoadMetadataRequest *q =
        (const Goosefs__V1__LoadMetadataRequest *)r->message;
    Goosefs__V1__LoadMetadataResponse response = GOOSEFS__V1__LOAD_METADATA_RESPONSE__INIT;
    struct gfsi_master_totals totals = {0, 0, 0, 0};
    int rc;

    /* Listings are recalled after they are recorded. The caller may look at a mount next. */
    if (r->loads_recalled < r->loads) {
        r->loads_recalled = r->loads;
        r->change.recalled_by_ms = gfsi_master_now_ms();
        return GFSI_RUN_WAIT;
    }

    r->tree_force = q->force;
    r->own_interval = q->force; /* also where the mount has another one */
    rc = q->recursive ? run_totals(r, q->path, &totals, err) : load_one(r, q, &totals, err);
    if (rc == 0) {
        response.files = totals.files;
        response.directories = totals.directories;
        gfs_rpc_reply(r->call, &response.base);
    }

    return rc;
}
