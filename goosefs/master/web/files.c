/* A directory for the page. It runs on the web server's loop, so it reads little, and asks nobody. */
#include "web/web_priv.h"

#include <stdlib.h>
#include <string.h>

#include <gfs/base/str.h>

#include "namespace/ns_priv.h"
#include "service/change_priv.h"

#define ENTRIES 200

static json_t *entry(struct gfs_master *m, struct gfsi_master_view *view,
                     const struct gfsi_master_inode *inode)
{
    bool directory = (inode->flags & GFSI_DIRECTORY) != 0;

    return json_pack(
        "{s:s%,s:b,s:I,s:I,s:I,s:b}", "name", inode->name.s, inode->name.len, "directory",
        directory ? 1 : 0, "bytes", directory ? 0 : (json_int_t)inode->length, "cachedBytes",
        directory ? 0 : (json_int_t)gfsi_master_info_cached(m, view, inode), "modifiedMs",
        (json_int_t)inode->mtime_ms, "written", (inode->flags & GFSI_WRITTEN) != 0 ? 1 : 0);
}

int gfsi_master_files_print(struct gfs_master *m, const char *path, const char *after,
                            struct gfs_buf *out)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    struct gfsi_master_cursor *cursor = NULL;
    struct gfsi_master_inode inode;
    char normal[GFSI_PATH_MAX];
    const char *rest;
    int rc = gfs_path_normalize(path, normal, sizeof(normal));

    rc = rc != 0 ? rc : gfsi_master_view_open(m->ns, &view, NULL);
    rc = rc != 0 ? rc : gfsi_master_view_resolve(view, normal, &inode, &rest);
    /* The caller need not be the directory's owner, so a directory that is closed to others is as one that is not there. */
    if (rc == GFS_ENOTDIR ||
        (rc == 0 && ((inode.flags & GFSI_DIRECTORY) == 0 ||
                     (gfsi_master_permits_admitted(view, &inode) & 05) != 05))) {
        rc = GFS_ENOENT;
    }
    rc = rc != 0 ? rc : gfsi_master_cursor_open(view, inode.id, after, strlen(after), &cursor);
    if (rc != 0) {
        return rc;
    }

    bool listed = (inode.flags & GFSI_LOADED) != 0 || inode.mount_id == 0;
    json_t *list = json_array();
    size_t n = 0;

    while (n < ENTRIES && (rc = gfsi_master_cursor_next(cursor, &inode)) == 1) {
        if (!gfsi_master_is_removed(&inode)) {
            json_array_append_new(list, entry(m, view, &inode));
            n++;
        }
    }
    gfsi_master_cursor_close(cursor);

    json_t *root = json_pack("{s:s,s:b,s:b,s:o}", "path", normal, "listed", listed ? 1 : 0, "more",
                             n == ENTRIES ? 1 : 0, "entries", list);
    char *text = root != NULL ? json_dumps(root, JSON_COMPACT) : NULL;

    gfs_buf_puts(out, text != NULL ? text : "{}");
    free(text);
    json_decref(root);
    return rc < 0 ? rc : out->error;
}
