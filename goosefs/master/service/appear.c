/* Which requests make the leader look for changes at the origin, and which fail while it is away. */
#include "service/appear_priv.h"

#include <gfs/base/name.h>

#include "namespace/delegation_priv.h"
#include "origin/origin_priv.h"
#include "origin/refresh_priv.h"

/* An interval of the request, the mount or the masters takes the place of all this, also if it is -1. A commit never
 * changes, and its hub limits the rate of requests. */
static bool find_mount(struct gfsi_master_request *r, uint32_t id, struct gfsi_master_mount *out)
{
    return r->m->opts.refresh_ms > 0 && !r->m->opts.has_sync_interval && !r->own_interval &&
           gfsi_master_view_mount(r->view, id, out) == 0 &&
           gfsi_master_mount_option(out, GFSI_INTERVAL_OF_MOUNT) == NULL &&
           gfsi_master_mount_commit(out) == NULL;
}

static bool can_be_compared(const struct gfsi_master_inode *dir)
{
    return (dir->flags & (GFSI_DIRECTORY | GFSI_LOADED | GFSI_MARKS)) ==
           (GFSI_DIRECTORY | GFSI_LOADED);
}

bool gfsi_master_appear_is_on(struct gfsi_master_request *r, uint32_t mount_id)
{
    struct gfsi_master_mount mount;

    return find_mount(r, mount_id, &mount);
}

int64_t gfsi_master_appear_used(struct gfsi_master_request *r, const struct gfsi_master_inode *dir)
{
    struct gfsi_master_mount mount;

    return can_be_compared(dir) && find_mount(r, dir->mount_id, &mount) &&
                   raft_node_is_leader(r->m->node)
               ? gfsi_master_refresh_used(r->m->refresh, &mount, dir)
               : INT64_MAX;
}

void gfsi_master_appear_used_file(struct gfsi_master_request *r,
                                  const struct gfsi_master_inode *file)
{
    struct gfsi_master_inode dir;

    if ((file->flags & GFSI_DIRECTORY) == 0 &&
        gfsi_master_view_inode(r->view, file->parent_id, &dir) == 0) {
        (void)gfsi_master_appear_used(r, &dir);
    }
}

bool gfsi_master_appear_needs_leader(struct gfsi_master_request *r,
                                     const struct gfsi_master_inode *dir)
{
    return can_be_compared(dir) && gfsi_master_is_old(dir, r->asked_ms - r->m->opts.refresh_ms) &&
           gfsi_master_appear_is_on(r, dir->mount_id) && !raft_node_is_leader(r->m->node);
}

/* ---- absent names --------------------------------------------------------------------------- */

static int refuse(struct gfsi_master_request *r, const struct gfsi_master_mount *mount, int rc,
                  struct gfs_err *err)
{
    r->unconfirmed = true;
    return gfs_err_set(err, rc, "the origin of %s %s, and may have names that are not known here",
                       mount->path, rc == GFS_EABORTED ? "has not answered yet" : "is unavailable");
}

/* `name` "": any. */
static int confirm_absence(struct gfsi_master_request *r, const struct gfsi_master_inode *dir,
                           const char *name, unsigned how, struct gfs_err *err)
{
    struct gfsi_master_mount mount;

    if (gfsi_master_view_mount(r->view, dir->mount_id, &mount) != 0) {
        return 0;
    }

    /* Linux sends the same LOOKUP for stat(2) as before it creates the name, and an error would fail the create. */
    const bool needs_proof = (how & GFSI_MISSED_BY_READER) != 0 || !mount.writable;

    if (!gfsi_master_appear_is_on(r, mount.id)) {
        return needs_proof && r->uncompared == dir->id && gfsi_master_mount_commit(&mount) == NULL
                   ? refuse(r, &mount, GFS_EIO, err)
                   : 0;
    }

    if (!raft_node_is_leader(r->m->node)) {
        return r->loads == 0 ? GFS_ENOTLEADER : 0;
    }

    if (r->loads == 0) {
        r->waiter.refresh_job = gfsi_master_refresh_missed(r->m->refresh, &mount, dir, name,
                                                           (how & GFSI_MISSED_AGAIN) != 0);
        if (r->waiter.refresh_job != 0) {
            return GFSI_RUN_LOAD;
        }
    }

    const int rc = needs_proof ? gfsi_master_refresh_absence(r->m->refresh, dir, name) : 0;

    return rc != 0 ? refuse(r, &mount, rc, err) : 0;
}

int gfsi_master_appear_missed(struct gfsi_master_request *r, const struct gfsi_master_inode *dir,
                              struct gfsi_master_str name, unsigned how, struct gfs_err *err)
{
    struct gfsi_master_delegation delegation;
    char text[GFSI_NAME_MAX + 1];

    /* Loads resolve paths without a call, and an edit runs again behind the barrier. */
    if (r->call == NULL || !r->sure || name.len > GFSI_NAME_MAX || !can_be_compared(dir)) {
        return 0;
    }

    memcpy(text, name.s, name.len);
    text[name.len] = '\0';
    /* The holder of a delegation misses each name that it creates. A hidden name is about to be deleted at the origin. */
    if (gfs_name_check(text, NULL) != 0 ||
        ((how & GFSI_MISSED_AGAIN) == 0 &&
         gfsi_master_view_delegated(r->view, dir->id, &delegation) == 0) ||
        gfsi_master_view_hides(r->view, dir->id, name.s, name.len) != 0) {
        return 0;
    }

    return confirm_absence(r, dir, text, how, err);
}

/* A listing with names is served during an outage, because programs find cached files by it. An empty one leads to none, and
 * tells a job that it has no checkpoint. Directories that clients have made or are changing are theirs to fill. */
static bool is_empty_by_origin(struct gfsi_master_request *r, const struct gfsi_master_inode *dir)
{
    struct gfsi_master_delegation delegation;

    return dir->child_count == 0 && can_be_compared(dir) && (dir->flags & GFSI_OWN) == 0 &&
           gfsi_master_view_delegated(r->view, dir->id, &delegation) != 0;
}

int gfsi_master_appear_listed(struct gfsi_master_request *r, const struct gfsi_master_inode *dir,
                              struct gfs_err *err)
{
    return is_empty_by_origin(r, dir) ? confirm_absence(r, dir, "", GFSI_MISSED_BY_READER, err) : 0;
}

bool gfsi_master_appear_refuses_listing(struct gfsi_master_request *r,
                                        const struct gfsi_master_inode *dir)
{
    return is_empty_by_origin(r, dir) &&
           (gfsi_master_appear_is_on(r, dir->mount_id)
                ? gfsi_master_refresh_absence(r->m->refresh, dir, "") != 0
                : gfsi_master_away_spares(r->m->away, dir));
}
