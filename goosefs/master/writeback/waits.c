/* What a change waits for that nothing has gone wrong with, for people; and changes whose paths are too long for their origin,
 * or whose names it refuses: these cost it no request. */
#include "writeback/steps_priv.h"
#include "writers/writers_priv.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include <gfs/base/str.h>

#include "namespace/order_priv.h"

/* ---- paths that are too long ---------------------------------------------------------------- */

bool gfsi_master_work_fits(struct gfs_master *m, const struct gfsi_master_mount *mount,
                           const struct gfsi_master_work *work)
{
    size_t len = strlen(work->to) + work->directory; /* a bucket has a slash behind a directory */

    return !work->too_long && gfsi_master_origin_takes(m, mount, len);
}

void gfsi_master_too_long_add(struct gfsi_master_too_long *to,
                              const struct gfsi_master_mount *mount,
                              const struct gfsi_master_work *work, const char *refusal)
{
    if (to->n++ == 0) {
        to->refusal = refusal;
        snprintf(to->name, sizeof(to->name), "%.100s/%.150s%s",
                 strcmp(mount->path, "/") == 0 ? "" : mount->path, work->to,
                 strlen(work->to) > 150 ? "..." : "");
    }
}

void gfsi_master_too_long_tell(struct gfsi_master_follow *f, const struct gfsi_master_too_long *all)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);
    bool told = *f->too_long != '\0';

    *f->too_long = '\0';
    if (all->n > 0 && all->refusal != NULL) {
        snprintf(f->too_long, sizeof(f->too_long), "%s: %s: rename or remove it", all->name,
                 all->refusal);
        if (!told) {
            gfs_warn(GFSI_LOG, "the origin can't store a name", "first=%s cause=%s",
                     GFS_Q(all->name), GFS_Q(all->refusal));
        }
    } else if (all->n > 0) {
        snprintf(f->too_long, sizeof(f->too_long),
                 "the paths of %zu changes are too long for their origin: rename or remove them. "
                 "The first is %s",
                 all->n, all->name);
        if (!told) {
            gfs_warn(GFSI_LOG, "paths are too long for their origin", "changes=%zu first=%s",
                     all->n, GFS_Q(all->name));
        }
    }
}

void gfsi_master_follow_too_long(struct gfsi_master_follow *f, char out[GFS_ERR_TEXT_MAX])
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);

    memcpy(out, f->too_long, sizeof(f->too_long));
}

/* ---- turns ---------------------------------------------------------------------------------- */

/* Under the mutex. */
static void describe_upload(const struct gfsi_master_follow *f, const struct gfsi_master_step *of,
                            char out[GFS_ERR_TEXT_MAX])
{
    const struct gfsi_master_step *step;
    size_t n = 0;
    size_t large = 0;

    TAILQ_FOREACH(step, &f->active, in_list)
    {
        bool same = step != of && step->state == GFSI_STEP_UPLOADS && step->worker == of->worker;

        n += same;
        large += same && step->length > GFSI_LARGE_FILE;
    }

    snprintf(out, GFS_ERR_TEXT_MAX,
             "worker %" PRIu64 " uploads it, and has %zu other files to upload, %zu of them large",
             of->worker, n, large);
}

static int describe(struct gfsi_master_follow *f, struct gfsi_master_view *view, uint64_t inode_id,
                    char out[GFS_ERR_TEXT_MAX])
{
    struct gfsi_master_mount mount;
    struct gfsi_master_inode inode;
    struct gfsi_master_work work;

    *out = '\0';
    if (gfsi_master_view_inode(view, inode_id, &inode) != 0 ||
        gfsi_master_view_mount(view, inode.mount_id, &mount) != 0 ||
        gfsi_master_view_work(view, inode_id, &work) != 0) {
        return 0;
    }

    if ((inode.flags & GFSI_OPEN) != 0) {
        gfsi_master_writers_describe(f->m->writers, inode_id, out);
        return 0;
    }

    const char *refusal = gfsi_master_origin_refusal(f->m, &mount, work.to);

    if (refusal != NULL) {
        snprintf(out, GFS_ERR_TEXT_MAX, "%s: rename or remove it", refusal);
        return GFS_EINVAL;
    }

    if (!gfsi_master_work_fits(f->m, &mount, &work)) {
        gfs_str_copy(out, GFS_ERR_TEXT_MAX,
                     "its path is too long for the origin: rename or remove it");
        return GFS_ENAMETOOLONG;
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);
    const struct gfsi_master_step *step = gfsi_master_steps_find(f, inode_id);
    const int64_t wait_ms = work.is_edit ? gfsi_master_budget_wait_ms(f, inode_id) : 0;

    if (step != NULL && step->state == GFSI_STEP_UPLOADS) {
        describe_upload(f, step, out);
    } else if (wait_ms > 0) {
        snprintf(out, GFS_ERR_TEXT_MAX,
                 "it has been uploaded often for its size: the next upload begins in %" PRId64
                 " s, or with 'goosefs fs persist'",
                 wait_ms / 1000 + 1);
    } else if (step == NULL && f->term != 0 && work.kind != GFSI_WORK_WAITS &&
               !gfsi_master_has_turn(f, mount.id, &work)) {
        gfs_str_copy(out, GFS_ERR_TEXT_MAX,
                     "it waits for its turn: the same user or mount has many changes, or large "
                     "files, on their way to the origin");
    }

    return 0;
}

static uint64_t first_in_line(struct gfsi_master_follow *f, struct gfsi_master_view *view,
                              uint64_t inode_id)
{
    return gfsi_master_order_is_exempt(f, inode_id)
               ? gfsi_master_view_last_blocker(view, inode_id)
               : gfsi_master_view_first_in_line(view, inode_id);
}

int gfsi_master_follow_waits(struct gfsi_master_follow *f, struct gfsi_master_view *view,
                             uint64_t inode_id, char out[GFS_ERR_TEXT_MAX])
{
    char why[GFS_ERR_TEXT_MAX];
    const int rc = describe(f, view, inode_id, out);
    const uint64_t blocker = *out == '\0' ? first_in_line(f, view, inode_id) : inode_id;

    if (blocker == inode_id) {
        return rc;
    }

    gfsi_master_follow_trouble(f, blocker, why);

    const bool has_failed = *why != '\0';
    const bool is_refused = !has_failed && describe(f, view, blocker, why) != 0;
    char path[GFSI_PATH_MAX];

    if (gfsi_master_view_path(view, blocker, path, sizeof(path)) != 0) {
        gfs_str_copy(path, sizeof(path), "a removed name");
    }

    if (has_failed || is_refused) {
        snprintf(out, GFS_ERR_TEXT_MAX, "it waits for a change of %.100s: %.350s", path, why);
    } else if (blocker != gfsi_master_view_last_blocker(view, inode_id)) {
        snprintf(out, GFS_ERR_TEXT_MAX, "it waits for an earlier change of %.100s%s%.330s", path,
                 *why != '\0' ? ": " : "", why);
    }

    return is_refused ? GFS_EUNAVAIL : 0;
}

/* The error with which a change will fail once it has its turn, or 0. `first` has to be done before it, or is its own inode. */
static int standstill(struct gfsi_master_follow *f, uint32_t mount_id, uint64_t first,
                      char out[GFS_ERR_TEXT_MAX])
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);
    const struct gfsi_master_step *step = gfsi_master_steps_find(f, first);
    const struct gfsi_master_outage *outage = gfsi_master_outage_long(f, mount_id);

    if (atomic_load(&f->m->leads_full)) {
        gfs_str_copy(out, GFS_ERR_TEXT_MAX, "the masters' disks are full");
        return GFS_EUNAVAIL;
    }

    /* A long step may be the one that ends the outage. */
    if (outage == NULL ||
        (step != NULL && (step->work.directory || gfsi_master_is_large(&step->work)))) {
        return 0;
    }

    if (step == NULL || *step->why == '\0') {
        snprintf(out, GFS_ERR_TEXT_MAX, "another change fails: %s", outage->why);
    }

    /* Writers wait for an origin that is away much longer than for one that refuses the key. */
    return outage->rc == GFS_EUNAUTH ? GFS_EUNAUTH : GFS_EUNAVAIL;
}

int gfsi_master_follow_await(struct gfsi_master_follow *f, struct gfsi_master_view *view,
                             const struct gfsi_master_inode *inode, bool out_of_order,
                             char out[GFS_ERR_TEXT_MAX])
{
    if (out_of_order) {
        gfsi_master_order_exempt(f, inode->id);
        gfsi_master_order_exempt(f, gfsi_master_view_last_blocker(view, inode->id));
    }

    const uint64_t blocker = first_in_line(f, view, inode->id);

    gfsi_master_follow_hurry(f);

    const int own = gfsi_master_follow_wanted(f, inode->id);
    const bool is_blocked = blocker != inode->id && gfsi_master_follow_wanted(f, blocker) != 0;

    gfsi_master_follow_trouble(f, inode->id, out);

    const int refused = *out == '\0' ? gfsi_master_follow_waits(f, view, inode->id, out) : 0;

    if (refused != 0 || own != 0) {
        return refused != 0 ? refused : own;
    }

    return is_blocked ? GFS_EUNAVAIL : standstill(f, inode->mount_id, blocker, out);
}

/* ---- what the replicator asks --------------------------------------------------------------- */

static bool is_stalled(void *arg, struct gfsi_master_view *view,
                       const struct gfsi_master_inode *inode, const struct gfsi_master_holders *at)
{
    struct gfsi_master_follow *f = arg;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);
    const struct gfsi_master_step *step = gfsi_master_steps_find(f, inode->id);
    const struct gfsi_master_pause *pause = gfsi_master_pauses_find(f, inode->id);
    struct gfsi_master_work work;

    if (pause != NULL && !at->kept) {
        return pause->rc != GFS_ECORRUPT; /* it does not say which copy is damaged */
    }

    if (at->kept || gfsi_master_outage_lasts(f, inode->mount_id)) {
        return true;
    }

    if (step != NULL) {
        return step->state == GFSI_STEP_PAUSES;
    }

    return at->mark <= f->rested && gfsi_master_view_work(view, inode->id, &work) == 0 &&
           (work.kind == GFSI_WORK_WAITS || gfsi_master_view_predecessor(view, inode->id) != 0 ||
            (work.is_edit && gfsi_master_budget_wait_ms(f, inode->id) > 0));
}

static uint64_t damaged_holder(void *arg, uint64_t inode_id, uint64_t writer)
{
    struct gfsi_master_follow *f = arg;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);
    const struct gfsi_master_step *step = gfsi_master_steps_find(f, inode_id);

    return step != NULL && step->work.writer == writer ? step->damaged : 0;
}

struct gfsi_master_upload_state gfsi_master_upload_state_of(struct gfsi_master_follow *f)
{
    return (struct gfsi_master_upload_state){is_stalled, damaged_holder, f};
}
