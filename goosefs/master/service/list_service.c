/* ListStatus: one page of a directory, or of everything below it. */
#include "service/request_priv.h"

#include <string.h>

#include <gfs/base/str.h>

#include "namespace/unsaved_dirs.h"
#include "origin/tree_priv.h"
#include "service/appear_priv.h"

#define LIST_DEFAULT 1000
#define LIST_MAX     10000
#define PAGE_BYTES   ((size_t)2 << 20) /* of one listing: half of what a message may have */

/* With `only_written`, one of so many other entries is listed all the same, which bounds the work for a page. */
#define SAVED_SAMPLE 1000

struct page {
    struct gfsi_master_request *r;
    struct gfs_err *err;
    Goosefs__V1__FileInfo **entries;
    size_t n;
    size_t limit;
    bool more;
    bool tickets;
    bool only_written;
    const char *below;    /* "", or the name at which a directory ends that is still being listed */
    const char *path;     /* of the directory; "" leaves paths out */
    const char *ufs_path; /* of the directory */
};

/* 1 when the page is full (and the entry is not in it). */
static int page_add(struct page *page, const struct gfsi_master_inode *inode, const char *path,
                    const char *ufs_path)
{
    Goosefs__V1__FileInfo *info;

    if (gfsi_master_is_removed(inode)) {
        return 0;
    }

    if (page->n == page->limit || page->r->arena.total > PAGE_BYTES) {
        page->more = true;
        return 1;
    }

    info = gfs_arena_alloc(&page->r->arena, sizeof(*info));
    if (info == NULL || path == NULL || ufs_path == NULL ||
        gfsi_master_info_file(page->r, inode, path, ufs_path, info) != 0) {
        return GFS_ENOMEM;
    }

    if (page->tickets) {
        int rc = gfsi_master_info_sign(page->r, inode, info, NULL);

        if (rc != 0) {
            return rc;
        }
    }

    page->entries[page->n++] = info;
    return 0;
}

static bool is_before(struct gfsi_master_str name, const char *other)
{
    size_t len = strlen(other);
    int order = memcmp(name.s, other, name.len < len ? name.len : len);

    return order != 0 ? order < 0 : name.len < len;
}

static int list_flat(struct page *page, const struct gfsi_master_inode *dir, const char *after)
{
    struct gfs_arena *arena = &page->r->arena;
    struct gfsi_master_cursor *cursor = NULL;
    struct gfsi_master_inode inode;
    int rc = gfsi_master_cursor_open(page->r->view, dir->id, after, strlen(after), &cursor);

    while (rc == 0 && (rc = gfsi_master_cursor_next(cursor, &inode)) == 1) {
        const char *ufs_path = "";

        if (*page->below != '\0' && !is_before(inode.name, page->below)) {
            break;
        }

        if ((inode.flags & (GFSI_MOVED | GFSI_LINK)) != 0) {
            rc = gfsi_master_info_ufs_path(page->r, &inode, &ufs_path);
        } else if ((inode.flags & GFSI_MOUNT_POINT) == 0 && inode.mount_id != 0) {
            ufs_path = gfsi_master_info_join(arena, page->ufs_path, inode.name);
        }

        rc = rc < 0 ? rc
                    : page_add(page, &inode,
                               *page->path == '\0'
                                   ? ""
                                   : gfsi_master_info_join(arena, page->path, inode.name),
                               ufs_path);
    }

    gfsi_master_cursor_close(cursor);
    return rc < 0 ? rc : 0;
}

static int list_recursive(struct page *page, const struct gfsi_master_inode *dir, const char *after)
{
    struct gfsi_master_unsaved_dirs searched = {.complete = false};
    struct gfsi_master_walk *walk = NULL;
    struct gfsi_master_inode inode;
    const char *below;
    size_t saved = 0;
    int rc = gfsi_master_walk_open(page->r->view, dir->id, &walk);

    if (rc == 0) {
        gfsi_master_walk_all(walk);
        rc = *after != '\0' ? gfsi_master_walk_after(walk, after) : 0;
    }

    if (page->only_written) {
        gfsi_master_unsaved_dirs_init(&searched, page->r->view, GFSI_UNSAVED_CHANGES_MAX);
    }

    while (rc == 0 && (rc = gfsi_master_walk_next(walk, &inode, &below)) == 1) {
        struct gfsi_master_str rest = {below, strlen(below)};
        const char *ufs_path;

        if (!gfsi_master_unsaved_dirs_has(&searched, inode.id)) {
            gfsi_master_walk_prune(walk);
        }

        if (page->only_written && (inode.flags & GFSI_MARKS) == 0 && ++saved % SAVED_SAMPLE != 0) {
            rc = 0;
            continue;
        }

        /* The entries before it are delivered first; the next page fails. */
        if (rest.len == 0 || strlen(page->path) + 1 + rest.len >= GFSI_PATH_MAX) {
            page->more = true;
            rc = page->n > 0 ? 1 : gfsi_master_tree_too_long(page->r->view, &inode, page->err);
            break;
        }

        (void)gfsi_master_appear_used(page->r, &inode);
        rc = gfsi_master_info_ufs_path(page->r, &inode, &ufs_path);
        rc = rc != 0 ? rc
                     : page_add(page, &inode,
                                gfsi_master_info_join(&page->r->arena, page->path, rest), ufs_path);
    }

    gfsi_master_unsaved_dirs_fini(&searched);
    gfsi_master_walk_close(walk);
    return rc < 0 ? rc : 0;
}

/* "after" of a recursive page may be a whole path or one below the directory. */
static const char *below(const char *after, const char *dir)
{
    size_t len = strlen(dir);

    if (*after != '/') {
        return after;
    }

    if (strncmp(after, dir, len) == 0 && (after[len] == '/' || len == 1)) {
        after += len;
    }

    return after + strspn(after, "/");
}

static int fill_page(struct page *page, const struct gfsi_master_inode *dir,
                     const Goosefs__V1__ListStatusRequest *q)
{
    if ((dir->flags & GFSI_DIRECTORY) == 0) {
        return *q->after != '\0' ? 0 : page_add(page, dir, page->path, page->ufs_path);
    }

    return q->recursive ? list_recursive(page, dir, below(q->after, page->path))
                        : list_flat(page, dir, q->after);
}

/* The directory is being listed for the first time, and may be long: whoever reads it gets what has
 * arrived. */
static int wait_for_part(struct gfsi_master_request *r, const struct gfsi_master_inode *dir,
                         const char *after)
{
    if (r->below[0] == '\0') {
        gfs_str_copy(r->below, sizeof(r->below), after);
    }

    r->load = dir->id;
    r->load_mount = dir->mount_id;
    r->part = true;
    return GFSI_RUN_LOAD;
}

static int reply_page(struct page *page, const struct gfsi_master_inode *dir,
                      const Goosefs__V1__ListStatusRequest *q)
{
    Goosefs__V1__ListStatusResponse response = GOOSEFS__V1__LIST_STATUS_RESPONSE__INIT;
    struct gfs_arena *arena = &page->r->arena;
    Goosefs__V1__FileInfo directory;
    int rc;

    page->limit = q->limit < LIST_MAX ? q->limit : LIST_MAX;
    page->limit = page->limit == 0 ? LIST_DEFAULT : page->limit;
    page->entries = gfs_arena_alloc(arena, page->limit * sizeof(Goosefs__V1__FileInfo *));
    arena->total = 0; /* the limit is about what the message carries */
    rc = page->entries == NULL ? GFS_ENOMEM : fill_page(page, dir, q);
    if (rc >= 0 && *page->below != '\0') {
        if (page->n == 0) {
            return wait_for_part(page->r, dir, q->after);
        }

        page->more = true;
    }

    rc = rc < 0 ? rc : gfsi_master_info_file(page->r, dir, page->path, page->ufs_path, &directory);
    if (rc == 0) {
        response.n_entries = page->n;
        response.entries = page->entries;
        response.more = page->more;
        response.directory = &directory;
        response.index = gfsi_master_view_index(page->r->view);
        gfs_rpc_reply(page->r->call, &response.base);
    }

    return rc;
}

/* Only the leader knows which copies workers have lost. */
static bool persistence_needs_leader(const struct gfsi_master_request *r)
{
    struct gfsi_master_todo first = {0, 0, 0};

    return !raft_node_is_leader(r->m->node) && gfsi_master_view_next_todo(r->view, &first) == 1;
}

int gfsi_master_run_list_status(struct gfsi_master_request *r, struct gfs_err *err)
{
    const Goosefs__V1__ListStatusRequest *q = (const Goosefs__V1__ListStatusRequest *)r->message;
    struct gfsi_master_inode inode;
    char path[GFSI_PATH_MAX];
    struct page page = {.r = r,
                        .err = err,
                        .path = path,
                        .tickets = q->tickets,
                        .only_written = q->recursive && q->only_written,
                        .below = ""};
    bool refreshes = *q->after == '\0' && !r->tree_loaded && !page.only_written;
    int rc;

    gfsi_master_set_interval(r, q->has_sync_interval, q->sync_interval_ms);
    rc = gfsi_master_find(r, q->target, true, path, &inode, err);
    if (rc != 0) {
        return rc;
    }

    if (q->persistence && persistence_needs_leader(r)) {
        return GFS_ENOTLEADER;
    }

    /* The leader hears of a client with a session by its leases. */
    if (refreshes && q->session == 0 && gfsi_master_appear_needs_leader(r, &inode)) {
        return GFS_ENOTLEADER;
    }

    (void)gfsi_master_appear_used(r, &inode);
    if (q->recursive && refreshes && (inode.flags & GFSI_DIRECTORY) != 0) {
        r->load = inode.id;
        r->fresh_after_ms = gfsi_master_fresh_after(r, inode.mount_id);
        return GFSI_RUN_TREE;
    }

    if (!q->recursive && inode.mount_id != 0 &&
        (inode.flags & (GFSI_DIRECTORY | GFSI_LOADED)) == GFSI_DIRECTORY) {
        if (r->below[0] == '\0') {
            return wait_for_part(r, &inode, q->after);
        }

        page.below = r->below;
        rc = gfsi_master_info_ufs_path(r, &inode, &page.ufs_path);
        return rc != 0 ? rc : reply_page(&page, &inode, q);
    }

    /* Only the first page compares the directory with its origin: the others continue it. */
    rc = page.only_written
             ? 0
             : gfsi_master_need(r, &inode, GFSI_NEED_CHILDREN | (refreshes ? GFSI_NEED_FRESH : 0));
    rc = rc != 0 || !refreshes ? rc : gfsi_master_appear_listed(r, &inode, err);
    if (rc == 0 && q->recursive && *path == '\0') {
        rc = gfsi_master_view_path(r->view, inode.id, path, sizeof(path));
    }

    rc = rc != 0 ? rc : gfsi_master_info_ufs_path(r, &inode, &page.ufs_path);
    return rc != 0 ? rc : reply_page(&page, &inode, q);
}
