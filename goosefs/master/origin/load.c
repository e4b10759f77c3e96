/* Asking the origin for one directory or one file, and recording the answer. */
#include "origin/loader_priv.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/str.h>
#include <gfs/ufs/write.h>

#include "origin/comparison_priv.h"
#include "origin/origin_priv.h"
#include "quorum/quorum_priv.h"

#define MAX_TRIES 5

/* What has to be known before the origin is asked, without keeping a view open meanwhile. */
struct target {
    uint64_t id;
    uint64_t parent_id;
    uint32_t mount_id;
    bool directory;
    bool loaded;
    bool mount_point;
    bool writable;
    bool rclone_link;
    bool local; /* the origin is a directory of this machine */
    int64_t synced_ms;
    uint64_t since; /* what the masters changed at the origin later is not believed */
    uint64_t next_id;
    char name[GFSI_NAME_MAX + 1];
    char path[GFSI_PATH_MAX]; /* below the mount's URI */
    char mount_path[GFSI_PATH_MAX];
    struct gfsi_master_origin *origin;
};

static int find_target(struct gfs_master *m, uint64_t id, struct target *out, struct gfs_err *err)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    struct gfsi_master_mount mount;
    struct gfsi_master_inode inode;
    struct gfsi_master_state state;
    int rc;

    out->since = gfsi_master_ns_applied(m->ns);
    rc = gfsi_master_view_open(m->ns, &view, err);
    rc = rc != 0 ? rc : gfsi_master_view_inode(view, id, &inode);
    if (rc != 0) {
        return gfs_err_set(err, rc, "no such entry");
    }

    if (inode.mount_id == 0) {
        return gfs_err_set(err, GFS_EPRECONDITION, "nothing is mounted there");
    }

    rc = gfsi_master_view_ufs_path(view, &inode, out->path, sizeof(out->path));
    rc = rc != 0 ? rc : gfsi_master_view_mount(view, inode.mount_id, &mount);
    if (rc != 0) {
        return gfs_err_set(err, rc, "%s", gfs_err_string(rc));
    }

    gfsi_master_view_state(view, &state);
    out->next_id = state.next_id;
    out->id = inode.id;
    out->parent_id = inode.parent_id;
    out->mount_id = inode.mount_id;
    out->directory = (inode.flags & GFSI_DIRECTORY) != 0;
    out->loaded = (inode.flags & GFSI_LOADED) != 0;
    out->synced_ms = inode.synced_ms;
    out->mount_point = (inode.flags & GFSI_MOUNT_POINT) != 0;
    out->writable = mount.writable;
    out->rclone_link =
        inode.version.len > strlen(GFS_UFS_RCLONE_VERSION) &&
        memcmp(inode.version.s, GFS_UFS_RCLONE_VERSION, strlen(GFS_UFS_RCLONE_VERSION)) == 0;
    out->local = gfsi_master_origin_is_local(mount.uri);
    memcpy(out->name, inode.name.s, inode.name.len);
    out->name[inode.name.len] = '\0';
    gfs_str_copy(out->mount_path, sizeof(out->mount_path), mount.path);
    return gfsi_master_origins_get(m->origins, &mount, &out->origin, err);
}

struct directory {
    const struct gfsi_master_parts *parts; /* NULL: nobody waits for parts */
    struct gfsi_master_record *record;
    bool begun; /* readers have the first page */
};

static int on_page(void *arg, const struct gfs_ufs_listing *part, const char *below,
                   struct gfs_err *err)
{
    struct directory *dir = arg;
    int rc = gfsi_master_record_part(dir->record, part, false, err);

    /* Waiting costs time. So it is done for readers, and once for those who come while the second page is on
     * its way, which may take long. */
    if (rc == 0 && dir->parts != NULL &&
        (!dir->begun || dir->parts->awaited(dir->parts->arg, below))) {
        dir->begun = true;
        rc = gfsi_master_record_wait(dir->record, err);
        if (rc == 0) {
            dir->parts->there(dir->parts->arg, below);
        }
    }

    return rc;
}

static bool on_doubt(void *arg, const char *name, const struct gfs_ufs_stat *row)
{
    const struct directory *dir = arg;

    return gfsi_master_record_doubts(dir->record, name, row);
}

static bool lacks_metadata(void *arg, const char *name, const struct gfs_ufs_stat *row)
{
    const struct directory *dir = arg;

    return gfsi_master_record_lacks_metadata(dir->record, name, row);
}

/* With a comparison, only new and changed children are recorded. */
static int load_directory(struct gfs_master *m, const struct gfsi_master_parts *parts,
                          const struct target *target, struct gfsi_master_comparison *comparison,
                          struct gfs_err *err)
{
    struct gfs_ufs_listing *last = NULL;
    struct directory dir = {.parts = parts};
    const struct gfs_ufs_pages pages = {
        .page = on_page,
        .doubt = on_doubt,
        .lacks_metadata = lacks_metadata,
        .arg = &dir,
        .kind = comparison != NULL ? GFS_UFS_LISTING_PERIODIC
                : target->loaded   ? GFS_UFS_LISTING_REPEATED
                                   : GFS_UFS_LISTING_FIRST,
    };
    int64_t begin = gfsi_master_debug_clock();
    int rc = gfsi_master_record_new(m, target->id, target->synced_ms, gfs_clock_wall_ms(),
                                    target->since, &dir.record, err);

    if (rc != 0) {
        return rc;
    }

    gfsi_master_record_differences(dir.record, comparison);
    rc = gfs_ufs_list_pages(gfsi_master_origin_ufs(target->origin), target->path, &pages, &last,
                            err);
    if (rc != 0) {
        gfs_err_wrap(err, rc, "mount %s", target->mount_path);
    } else {
        gfs_debug(GFSI_LOG, "origin listed", "inode=%" PRIu64 " path=%s us=%" PRId64, target->id,
                  GFS_Q(target->path), gfsi_master_us_since(begin));
        rc = gfsi_master_record_part(dir.record, last, comparison == NULL, err);
        rc = rc != 0 ? rc : gfsi_master_record_wait(dir.record, err);
    }

    if (rc == 0 && target->writable && gfs_ufs_listing_unfinished(last) > 0) {
        (void)gfs_ufs_clean(gfsi_master_origin_ufs(target->origin), target->path, NULL);
    }

    gfs_ufs_listing_free(last);
    gfsi_master_record_free(dir.record);
    return rc;
}

/* ---- one load ------------------------------------------------------------------------------- */

static int load_file(struct gfs_master *m, const struct target *target, struct gfs_err *err)
{
    struct gfsi_master_found found;
    int64_t time_ms = gfs_clock_wall_ms();
    int64_t begin = gfsi_master_debug_clock();
    int rc = gfsi_master_find_at_origin(gfsi_master_origin_ufs(target->origin), target->path,
                                        &found, err);

    if (rc == GFS_ENOENT && target->rclone_link) {
        rc = gfsi_master_find_rclone_link(gfsi_master_origin_ufs(target->origin), target->path,
                                          &found, err);
    }

    if (rc != 0) {
        return gfs_err_wrap(err, rc, "mount %s", target->mount_path);
    }

    gfs_debug(GFSI_LOG, "origin asked for a file",
              "inode=%" PRIu64 " path=%s bytes=%" PRIu64 " us=%" PRId64, target->id,
              GFS_Q(target->path), found.stat.size, gfsi_master_us_since(begin));
    return gfsi_master_record_child(m, target->parent_id, target->name, target->since, time_ms,
                                    &found, err);
}

/* 0: the target is a directory that write-back neither moves nor has moved. NOENT: it is gone. Else ABORTED. */
static int check_in_place(struct gfs_master *m, const struct target *target)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    struct gfsi_master_inode at;
    char path[GFSI_PATH_MAX];

    if (gfsi_master_view_open(m->ns, &view, NULL) != 0 ||
        gfsi_master_view_inode(view, target->id, &at) != 0) {
        return GFS_ENOENT;
    }

    int rc = gfsi_master_view_ufs_path(view, &at, path, sizeof(path));

    while (rc == 0 && (at.flags & (GFSI_MOVED | GFSI_MOUNT_POINT)) == 0) {
        rc = gfsi_master_view_inode(view, at.parent_id, &at);
    }

    return rc == 0 && target->directory && (at.flags & GFSI_MOVED) == 0 &&
                   strcmp(path, target->path) == 0
               ? 0
               : GFS_EABORTED;
}

/* The origin has nothing there. If the namespace does not believe that, the masters are about to move it, or it is a directory
 * with nothing but unsaved changes. */
static int end_missing(struct gfs_master *m, const struct target *target, struct gfs_err *err)
{
    struct gfs_err why = GFS_ERR_INIT;
    /* A bucket may have an object where the directory was: "a" is there when "a/b" is gone. */
    int rc = target->directory ? load_file(m, target, &why) : GFS_ENOENT;

    if (rc == GFS_ENOENT) {
        why = (struct gfs_err)GFS_ERR_INIT;
        rc = gfsi_master_record_child(m, target->parent_id, target->name, target->since,
                                      gfs_clock_wall_ms(), NULL, &why);
    }

    rc = rc == 0 ? check_in_place(m, target) : rc;
    switch (rc) {
    case 0:
        return gfsi_master_apply_listing(m, target->id, gfs_clock_wall_ms(), target->since,
                                         gfs_ufs_listing_empty(), err);
    case GFS_EABORTED: return gfs_err_set(err, rc, "it is being moved at its origin, retry");
    case GFS_ENOENT:
    case GFS_ENOTDIR:
    case GFS_ESTALE:
    case GFS_EPRECONDITION: return GFS_ENOENT;
    default: return gfs_err_set(err, rc, "%s", gfs_err_text(&why, rc));
    }
}

/* What the end of a load says of the origin. */
static int verdict(const struct target *target, int rc)
{
    switch (rc) {
    /* It was moved into a directory that the origin does not have yet, but soon will. */
    case GFS_EPRECONDITION: return GFS_EABORTED;
    /* No mount goes by itself. */
    case GFS_ENOENT: return target->mount_point ? GFS_EUNAVAIL : rc;
    default: return rc;
    }
}

static int load_once(struct gfs_master *m, uint64_t inode, const struct gfsi_master_parts *parts,
                     struct gfs_err *err)
{
    struct target *target gfs_auto_free = calloc(1, sizeof(*target));
    int64_t begin = gfs_clock_mono();
    int rc;

    if (target == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }

    if (!raft_node_is_leader(m->node)) {
        return gfs_err_set(err, GFS_ENOTLEADER, "only the leader loads metadata");
    }

    rc = find_target(m, inode, target, err);
    if (rc != 0) {
        return rc;
    }

    rc =
        target->directory ? load_directory(m, parts, target, NULL, err) : load_file(m, target, err);
    if (rc == GFS_ENOENT && !target->mount_point) {
        rc = end_missing(m, target, err);
    }

    gfsi_master_origin_put(m->origins, target->origin);
    gfsi_master_away_note(m->away, target->mount_id, inode, verdict(target, rc), err);
    if (rc == GFS_EPRECONDITION && target->directory) {
        rc = gfs_err_set(err, GFS_EUNAVAIL, "the origin does not have the directory there yet");
    }

    if (rc != 0) {
        gfs_debug(GFSI_LOG, "load failed", "inode=%" PRIu64 " why=%s", inode,
                  GFS_Q(gfs_err_text(err, rc)));
    }

    gfs_metric_add(rc == 0 ? m->count.loads : m->count.load_failures, 1);
    gfs_metric_observe(m->count.load_ns, gfs_clock_mono() - begin);
    return rc;
}

/* The masters may change a directory at the origin while it is being listed. When a silent origin is back, requests from
 * before would wait for their answer in vain, so they were ended. */
static bool may_repeat(struct gfs_master *m, int rc)
{
    return rc == GFS_EABORTED || (rc == GFS_ECANCELLED && !atomic_load(&m->stopping));
}

int gfsi_master_load(struct gfs_master *m, uint64_t inode, const struct gfsi_master_parts *parts,
                     struct gfs_err *err)
{
    int rc = GFS_EABORTED;

    for (int i = 0; i < MAX_TRIES && may_repeat(m, rc); i++) {
        rc = load_once(m, inode, parts, err);
    }

    return rc;
}

/* ---- changes at the origin ------------------------------------------------------------------ */

int gfsi_master_compare(struct gfs_master *m, uint64_t dir, struct gfs_err *err)
{
    struct target *target gfs_auto_free = calloc(1, sizeof(*target));
    int rc = target == NULL ? GFS_ENOMEM : find_target(m, dir, target, err);

    if (rc != 0) {
        return rc;
    }

    struct gfsi_master_comparison comparison = {
        .m = m,
        .ufs = gfsi_master_origin_ufs(target->origin),
        .path = target->path,
        .dir = dir,
        .since = target->since,
        .next_id = target->next_id,
        .time_ms = gfs_clock_wall_ms(),
        .is_local_root = target->local && target->mount_point,
    };

    /* A directory that is gone is left to the comparison of its parent: the whole origin may be missing. */
    rc = load_directory(m, NULL, target, &comparison, err);
    rc = rc != 0 ? rc : gfsi_master_comparison_prune(&comparison, err);
    gfsi_master_comparison_fini(&comparison);
    gfsi_master_origin_put(m->origins, target->origin);
    return rc == GFS_ENOTDIR && !target->mount_point ? GFS_ENOENT : verdict(target, rc);
}

int gfsi_master_probe(struct gfs_master *m, uint64_t dir, const char *name, bool records,
                      struct gfs_err *err)
{
    struct target *target gfs_auto_free = calloc(1, sizeof(*target));
    struct gfsi_master_found found;
    int rc = target == NULL ? GFS_ENOMEM : find_target(m, dir, target, err);

    if (rc != 0) {
        return rc;
    }

    const int64_t time_ms = gfs_clock_wall_ms();
    const size_t len = strlen(target->path);
    const size_t room = sizeof(target->path) - len;

    rc = (size_t)snprintf(target->path + len, room, "%s%s", len > 0 ? "/" : "", name) < room
             ? gfsi_master_find_at_origin(gfsi_master_origin_ufs(target->origin), target->path,
                                          &found, err)
             : GFS_ENOENT;

    /* Some stores and servers refuse what they lack. One that refuses the mount's root too has said nothing of the name. */
    if (rc == GFS_EPERM) {
        rc = gfs_ufs_stat_path(gfsi_master_origin_ufs(target->origin), "", &found.stat, err);
        rc = rc == 0 ? GFS_ENOENT : rc;
    }

    gfsi_master_origin_put(m->origins, target->origin);
    return rc != 0 || !records
               ? rc
               : gfsi_master_record_child(m, dir, name, target->since, time_ms, &found, err);
}
