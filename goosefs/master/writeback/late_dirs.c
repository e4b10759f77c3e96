/* Directories that a late upload brings back. File systems make those above a new file, and a listing shows readers what
 * it finds. When such an upload has been deleted, its directories would stay: empty, and nobody has made them.
 *
 * An empty directory that somebody else has made there in the same minutes looks the same, and goes with them. One that
 * has something stays. */
#include "writeback/late_priv.h"

#include <string.h>

#include <gfs/base/str.h>
#include <gfs/ufs/write.h>

#include "origin/loader_priv.h"

/* The first directory on the way to an upload that is there for nothing else. */
struct left_over {
    uint64_t dir;   /* that it is in */
    size_t name;    /* where its name begins in the upload's path ... */
    size_t end;     /* ... and ends */
    bool seen;      /* a listing has shown it to readers */
    uint64_t index; /* of the namespace that was asked */
};

/* Whether a directory was there before the upload began, or a client has made it since. */
static bool belongs(const struct gfsi_master_inode *inode, uint64_t next_id)
{
    return (inode->flags & GFSI_DIRECTORY) != 0 &&
           (inode->id < next_id || (inode->flags & (GFSI_OWN | GFSI_MARKS)) != 0);
}

/* False: there is none, or nobody knows. */
static bool find(struct gfsi_master_job *job, struct left_over *out)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    const char *path = job->step->work.from;
    struct gfsi_master_inode inode;
    struct gfsi_master_mount mount;

    if (gfsi_master_view_open(job->m->ns, &view, NULL) != 0 ||
        gfsi_master_view_mount(view, job->step->mount_id, &mount) != 0) {
        return false;
    }

    *out = (struct left_over){.dir = mount.inode_id, .index = gfsi_master_view_index(view)};
    for (;;) {
        size_t len = strcspn(path + out->name, "/");
        int rc;

        out->end = out->name + len;
        if (path[out->end] == '\0' ||
            gfsi_master_view_hides(view, out->dir, path + out->name, len) != 0) {
            return false; /* the file itself; or a step will deal with what is there */
        }

        rc = gfsi_master_view_child(view, out->dir, path + out->name, len, &inode);
        if (rc != 0 || !belongs(&inode, job->step->late.next_id)) {
            out->seen = rc == 0;
            return rc == 0 || rc == GFS_ENOENT;
        }

        out->dir = inode.id;
        out->name = out->end + 1;
    }
}

/* From the last one up, as far as they are empty. */
static void remove_empty(struct gfsi_master_job *job, const struct left_over *top)
{
    struct gfs_ufs_write_limits limits = {.parts_max = 1};
    char path[GFSI_PATH_MAX];
    char *slash;

    (void)gfs_ufs_write_limits_of(job->ufs, &limits, NULL);
    if (limits.parts_max != 0) {
        return; /* a bucket: an object makes no directories */
    }

    gfs_str_copy(path, sizeof(path), job->step->work.from);
    while ((slash = strrchr(path, '/')) != NULL && slash >= path + top->end) {
        *slash = '\0';
        if (gfs_ufs_remove_directory(job->ufs, path, NULL) != 0) {
            break;
        }
    }
}

void gfsi_master_late_tidy(struct gfsi_master_job *job)
{
    struct left_over top;
    struct gfsi_master_found now;
    char path[GFSI_PATH_MAX];
    int rc;

    if (!find(job, &top)) {
        return;
    }

    remove_empty(job, &top);
    if (!top.seen) {
        return;
    }

    memcpy(path, job->step->work.from, top.end);
    path[top.end] = '\0';
    rc = gfsi_master_find_at_origin(job->ufs, path, &now, NULL);
    if (rc == 0 || rc == GFS_ENOENT) {
        (void)gfsi_master_record_child(job->m, top.dir, path + top.name, top.index,
                                       gfs_clock_wall_ms(), rc == 0 ? &now : NULL, NULL);
    }
}
