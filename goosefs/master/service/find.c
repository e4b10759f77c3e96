/* The inode that a request means, and whether enough is known of it. */
#include "service/request_priv.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include <gfs/base/str.h>
#include <gfs/ufs/ufs.h>

#include "namespace/owner_priv.h"
#include "origin/default_access_priv.h"
#include "service/appear_priv.h"
#include "service/leases/delegation_priv.h"

#define NEED_MODES (1u << 8) /* beside GFSI_NEED_*: the modes of a directory's children */

static int64_t fresh_after(const struct gfsi_master_request *r, int64_t interval_ms)
{
    interval_ms = interval_ms >= 0 && interval_ms < r->least_ms ? r->least_ms : interval_ms;
    return interval_ms < 0 ? 0 : r->asked_ms - interval_ms;
}

void gfsi_master_set_interval(struct gfsi_master_request *r, bool has_interval, int64_t interval_ms)
{
    /* Later runs keep the moment, or what was loaded would be too old again. */
    if (r->loads == 0) {
        r->asked_ms = gfs_clock_wall_ms();
        r->own_interval = has_interval;
        r->fresh_after_ms =
            fresh_after(r, has_interval ? interval_ms : r->m->opts.sync_interval_ms);
    }
}

int64_t gfsi_master_fresh_after(const struct gfsi_master_request *r, uint32_t mount_id)
{
    struct gfsi_master_mount mount;
    const char *value;
    int64_t ns;

    if (r->own_interval || gfsi_master_view_mount(r->view, mount_id, &mount) != 0) {
        return r->fresh_after_ms;
    }

    value = gfsi_master_mount_option(&mount, GFSI_INTERVAL_OF_MOUNT);
    return value != NULL && gfs_parse_duration(value, &ns) == 0
               ? fresh_after(r, ns < 0 ? -1 : ns / GFS_NS_PER_MS)
               : r->fresh_after_ms;
}

/* A rename can make the path at the origin too long to ask for. What is known of it counts then. */
static bool can_be_asked(struct gfsi_master_request *r, const struct gfsi_master_inode *inode)
{
    char path[GFSI_PATH_MAX];

    return gfsi_master_view_ufs_path(r->view, inode, path, sizeof(path)) != GFS_ENAMETOOLONG;
}

/* This master was of an earlier version when the link was listed. The others know better, or the origin does. */
static bool is_mistaken_link(const struct gfsi_master_inode *inode)
{
    const size_t len = sizeof(GFS_UFS_LINK_VERSION) - 1;

    return (inode->flags & GFSI_SYMLINK) == 0 && inode->version.len == len + 16 &&
           memcmp(inode->version.s, GFS_UFS_LINK_VERSION, len) == 0;
}

/* Whether the sync interval has passed, or the mount's default modes have changed since the last comparison. */
static bool is_outdated(const struct gfsi_master_request *r, const struct gfsi_master_inode *inode,
                        unsigned needs)
{
    if ((needs & GFSI_NEED_FRESH) != 0 &&
        gfsi_master_is_old(inode, gfsi_master_fresh_after(r, inode->mount_id))) {
        return true;
    }

    /* A directory's own listing has the modes of its children. */
    const bool has_listed_modes = (inode->flags & GFSI_DIRECTORY) != 0
                                      ? (needs & GFSI_NEED_CHILDREN) != 0
                                      : gfsi_master_view_follows_listings(r->view, inode);
    const int64_t since_ms = has_listed_modes && (needs & (GFSI_NEED_FRESH | NEED_MODES)) != 0
                                 ? gfsi_master_default_access_since(r->view, inode->mount_id)
                                 : 0;

    return since_ms != 0 && inode->synced_ms <= since_ms;
}

static int need_inode(struct gfsi_master_request *r, const struct gfsi_master_inode *inode,
                      unsigned needs)
{
    const char *why = NULL;
    uint32_t known = 0;
    bool compares = false;

    /* Until the origin has what was made or changed here, it has nothing to tell. */
    if (inode->mount_id == 0 || (inode->flags & (GFSI_WRITTEN | GFSI_SPECIAL)) != 0 ||
        (inode->flags & (GFSI_MOVED | GFSI_DIRECTORY)) == GFSI_MOVED) {
        return 0;
    }

    if ((needs & GFSI_NEED_CHILDREN) != 0 &&
        (inode->flags & (GFSI_DIRECTORY | GFSI_LOADED)) == GFSI_DIRECTORY) {
        why = "never listed";
    } else if (r->refreshed == inode->id) {
        return 0;
    } else if ((inode->flags & GFSI_LENGTH_UNKNOWN) != 0) {
        why = "length unknown";
    } else if (is_mistaken_link(inode)) {
        why = "a link that was taken for a file";
    } else if (is_outdated(r, inode, needs) && can_be_asked(r, inode)) {
        known = r->own_interval ? 0 : inode->mount_id;
        if (known != 0 && gfsi_master_away_spares(r->m->away, inode)) {
            r->uncompared = inode->id;
            return 0;
        }

        compares = true;
        why = "too old";
    } else {
        return 0;
    }

    gfs_debug(GFSI_LOG, "origin has to be asked", "inode=%" PRIu64 " why=%s", inode->id,
              GFS_Q(why));
    r->load = inode->id;
    r->load_mount = inode->mount_id;
    r->load_after_ms =
        (needs & GFSI_NEED_FRESH) != 0 ? gfsi_master_fresh_after(r, inode->mount_id) : 0;
    r->refreshed = inode->id;
    r->known = known;
    r->mount_id = compares ? inode->mount_id : 0;
    r->known_root = (inode->flags & GFSI_MOUNT_POINT) != 0;
    return GFSI_RUN_LOAD;
}

int gfsi_master_need(struct gfsi_master_request *r, const struct gfsi_master_inode *inode,
                     unsigned needs)
{
    struct gfsi_master_inode parent;

    /* A directory gets its mode from the listing of its parent. Only a request's first load may be that one: two
     * listings that fail must not take turns. */
    if ((inode->flags & (GFSI_DIRECTORY | GFSI_MOUNT_POINT)) == GFSI_DIRECTORY && r->loads == 0 &&
        gfsi_master_default_access_since(r->view, inode->mount_id) != 0 &&
        gfsi_master_view_follows_listings(r->view, inode) &&
        gfsi_master_view_inode(r->view, inode->parent_id, &parent) == 0 &&
        need_inode(r, &parent, GFSI_NEED_CHILDREN | NEED_MODES) != 0) {
        return GFSI_RUN_LOAD;
    }

    return need_inode(r, inode, needs);
}

#define LINKS_MAX 40 /* followed for one path, as Linux does */

/* `path` with its link replaced by where that leads; `rest` is what comes behind the link, or NULL. NULL when that is a path
 * of the machine that has mounted this: only a client can follow it. */
static const char *replace_link(struct gfsi_master_request *r, uint64_t link, const char *path,
                                const char *rest)
{
    const struct gfsi_master_str none = {"", 0};
    struct gfsi_master_str text;
    char next[2 * GFSI_PATH_MAX];
    size_t end = rest != NULL ? (size_t)(rest - path) - 1 : strlen(path);
    char *out = gfs_arena_alloc(&r->arena, GFSI_PATH_MAX);
    int n;

    if (out == NULL || gfsi_master_view_xattr(r->view, link, none, &text) != 0 || text.len == 0 ||
        text.s[0] == '/') {
        return NULL;
    }

    while (path[end - 1] != '/') {
        end--;
    }

    n = snprintf(next, sizeof(next), "%.*s%.*s/%s", (int)end, path, (int)text.len, text.s,
                 rest != NULL ? rest : "");
    return (size_t)n < sizeof(next) && gfs_path_normalize(next, out, GFSI_PATH_MAX) == 0 ? out
                                                                                         : NULL;
}

/* As gfsi_master_view_resolve, through symbolic links. The inode's name may be a part of the last path, and so is
 * *missing, the first name that a directory lacks. */
static int resolve(struct gfsi_master_request *r, const char *path, bool follow,
                   struct gfsi_master_inode *out, struct gfsi_master_str *missing)
{
    const char *rest = NULL;
    int rc = gfsi_master_view_resolve(r->view, path, out, &rest);

    for (int i = 0; i < LINKS_MAX && (rc == GFS_ENOTDIR || (rc == 0 && follow)) &&
                    (out->flags & GFSI_SYMLINK) != 0;
         i++) {
        if (gfsi_master_delegation_guard(r, out) != 0) {
            return GFS_EBUSY;
        }

        path = replace_link(r, out->id, path, rc == 0 ? NULL : rest);
        if (path == NULL) {
            break;
        }

        rc = gfsi_master_view_resolve(r->view, path, out, &rest);
    }

    /* A delegation renames no directory, and removes only delegated ones: so only the last inode of a path can be outdated. */
    if ((rc == 0 || rc == GFS_ENOENT || rc == GFS_ENOTDIR) &&
        gfsi_master_delegation_guard(r, out) != 0) {
        return GFS_EBUSY;
    }

    if (rc == GFS_ENOENT) {
        *missing = (struct gfsi_master_str){rest, strcspn(rest, "/")};
    }

    return rc == 0 && gfsi_master_is_removed(out) ? GFS_ENOENT : rc;
}

int gfsi_master_find_path(struct gfsi_master_request *r, const char *text, bool follow, char *path,
                          struct gfsi_master_inode *out, struct gfs_err *err)
{
    struct gfsi_master_str missing = {"", 0};
    int rc = gfs_path_normalize(text, path, GFSI_PATH_MAX);

    if (rc != 0) {
        return gfs_err_set(err, rc, "'%s' is not an absolute path", text);
    }

    rc = resolve(r, path, follow || text[strlen(text) - 1] == '/', out, &missing);
    if (rc == GFS_ENOENT) {
        int next = gfsi_master_need(r, out, GFSI_NEED_CHILDREN | GFSI_NEED_FRESH);

        next = next != 0 ? next : gfsi_master_appear_missed(r, out, missing, 0, err);
        if (next != 0) {
            return next;
        }
    }

    return rc == GFS_ENOENT || rc == GFS_ENOTDIR
               ? gfs_err_set(err, GFS_ENOENT, "path %s does not exist", path)
               : rc;
}

int gfsi_master_not_found(struct gfsi_master_request *r, int code, struct gfs_err *err)
{
    struct gfsi_master_state state;

    gfsi_master_view_state(r->view, &state);
    return state.next_mount_id == 1 ? gfs_err_set(err, GFS_EUNAVAIL, "nothing has been mounted yet")
                                    : gfs_err_set(err, code, "%s", gfs_err_string(code));
}

int gfsi_master_find_id(struct gfsi_master_request *r, uint64_t id, struct gfsi_master_inode *out,
                        struct gfs_err *err)
{
    int rc = gfsi_master_view_inode(r->view, id, out);

    if (rc != GFS_ENOENT) {
        return rc != 0 ? rc : gfsi_master_delegation_guard(r, out);
    }

    rc = gfsi_master_delegation_guard_id(r, id);
    return rc != 0 ? rc : gfsi_master_not_found(r, GFS_ESTALE, err);
}

int gfsi_master_find(struct gfsi_master_request *r, const Goosefs__V1__PathOrId *target,
                     bool follow, char *path, struct gfsi_master_inode *out, struct gfs_err *err)
{
    *path = '\0';
    if (target == NULL) {
        return gfs_err_set(err, GFS_EINVAL, "neither path nor id is given");
    }

    if (target->id == 0) {
        return gfsi_master_find_path(r, target->path, follow, path, out, err);
    }

    int rc = gfsi_master_find_id(r, target->id, out, err);
    /* The id is also the number of the first version, and the file may have changed since. */
    return rc == 0 && !target->inode && target->id != out->node
               ? gfsi_master_not_found(r, GFS_ESTALE, err)
               : rc;
}
