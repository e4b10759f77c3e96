/* Chooses the steps that bring modes, owners, times and the objects of hard links to the origin. The journal has the list
 * (namespace/metadata_priv.h), and step_metadata.c carries them out.
 *
 * Each name that is added or removed changes a directory's time. So a directory waits longer than a file, and a job that
 * writes many files into it costs one marker in that time. */
#include "writeback/metadata_priv.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/clock.h>
#include <gfs/base/log.h>
#include <gfs/base/str.h>

#include "namespace/order_priv.h"
#include "quorum/transport_priv.h"
#include "writeback/late_priv.h"
#include "writeback/steps_priv.h"

#define LOOK_MAX      1000  /* in one turn */
#define ACTIVE_MAX    128   /* steps for one mount */
#define OVERDUE_MS    15000 /* after the first change */
#define PAUSE_MIN_MS  500   /* doubles with each failure */
#define PAUSE_MAX_MS  60000
#define FLUSH_NS      (10 * GFS_NS_PER_S)
#define FLUSH_POLL_NS (20 * GFS_NS_PER_MS)

/* ---- the plan ------------------------------------------------------------------------------- */

static int path_if_in_place(struct gfsi_master_view *view, const struct gfsi_master_inode *inode,
                            char out[GFSI_PATH_MAX])
{
    struct gfsi_master_inode dir;
    int rc = gfsi_master_view_is_in_place(view, inode);

    if (rc != 1 || (inode->flags & GFSI_LINK) == 0) {
        return rc != 1 ? (rc == 0 ? GFS_EBUSY : rc)
                       : gfsi_master_view_ufs_path(view, inode, out, GFSI_PATH_MAX);
    }

    rc = gfsi_master_view_inode(view, inode->parent_id, &dir);
    rc = rc != 0 ? rc : gfsi_master_view_ufs_path(view, &dir, out, GFSI_PATH_MAX);
    if (rc != 0) {
        return rc;
    }

    const size_t len = strlen(out);
    const int n = snprintf(out + len, GFSI_PATH_MAX - len, "%s%.*s", len > 0 ? "/" : "",
                           (int)inode->name.len, inode->name.s);

    return len + (size_t)n < GFSI_PATH_MAX ? 0 : GFS_ENAMETOOLONG;
}

int gfsi_master_metadata_plan(struct gfsi_master_view *view, const struct gfsi_master_metadata *of,
                              struct gfsi_master_inode *inode, struct gfsi_master_work *work)
{
    struct gfsi_master_inode first;
    int rc = gfsi_master_view_metadata_inode(view, of, inode);

    *work->from = *work->to = '\0';
    if (rc != 0 || gfsi_master_is_removed(inode) || (inode->flags & GFSI_SPECIAL) != 0) {
        return rc != 0 ? rc : GFS_ENOENT;
    }

    rc = gfsi_master_view_inode(view, of->inode_id, &first);
    rc = rc != 0 ? rc : path_if_in_place(view, &first, work->from);
    rc = rc != 0 || of->parent_id == 0 ? rc : path_if_in_place(view, inode, work->to);
    return rc == GFS_ENAMETOOLONG ? GFS_ENOENT : rc;
}

/* ---- failures; under the mutex -------------------------------------------------------------- */

/* Each hard link has its own, so that a refused name holds up no other. Links have the odd places, so that many refused ones
 * hold up no change of attributes. */
static struct gfsi_master_metadata_pause *pause_of(struct gfsi_master_follow *f, uint32_t mount_id,
                                                   const struct gfsi_master_metadata *of)
{
    const uint64_t link = of->parent_id != 0 ? gfs_hash_text(of->parent_id, of->name) : 0;
    const uint64_t hash =
        gfs_hash_number(&f->secret, of->inode_id ^ link) * 2 + (of->parent_id != 0);

    return &f->metadata.pauses[(hash * GFSI_METADATA_MOUNTS + mount_id % GFSI_METADATA_MOUNTS) %
                               GFSI_METADATA_PAUSES];
}

void gfsi_master_metadata_ended(struct gfsi_master_step *step)
{
    struct gfsi_master_follow *f = step->follow;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);
    struct gfsi_master_metadata_pause *pause = pause_of(f, step->mount_id, &step->metadata);

    if (step->rc == 0) {
        *pause = (struct gfsi_master_metadata_pause){.failed_index = pause->failed_index};
        if (f->metadata.failed.inode_id == 0) {
            *f->metadata.why = '\0';
        }

        gfsi_master_late_step_done(f, step);
        return;
    }

    if (step->metadata.first_index > pause->failed_index) {
        pause->failed_index = step->metadata.first_index;
    }
    pause->ms = pause->ms == 0 ? PAUSE_MIN_MS : 2 * pause->ms;
    pause->ms = pause->ms < PAUSE_MAX_MS ? pause->ms : PAUSE_MAX_MS;
    pause->next_ms = gfsi_master_now_ms() + pause->ms;
    if (step->rc == GFS_EABORTED || step->rc == GFS_ECANCELLED) {
        pause->ms = 0; /* the namespace has changed, or the leader */
        return;
    }

    if (*f->metadata.why == '\0') {
        gfs_warn(GFSI_LOG, "write-back of metadata failed; retrying", "path=%s why=%s",
                 GFS_Q(step->work.from), GFS_Q(gfs_err_text(&step->err, step->rc)));
    }

    gfs_metric_add(f->m->count.step_failures, 1);
    gfs_str_copy(f->metadata.why, sizeof(f->metadata.why), gfs_err_text(&step->err, step->rc));
    f->metadata.failed = step->metadata;
}

static void forget_past_failure(struct gfsi_master_follow *f, struct gfsi_master_view *view)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);

    if (f->metadata.failed.inode_id != 0 &&
        gfsi_master_view_metadata(view, &f->metadata.failed) == GFS_ENOENT) {
        f->metadata.failed.inode_id = 0;
        *f->metadata.why = '\0';
    }
}

void gfsi_master_metadata_trouble(struct gfsi_master_follow *f, char out[GFS_ERR_TEXT_MAX])
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);

    gfs_str_copy(out, GFS_ERR_TEXT_MAX, f->metadata.why);
}

void gfsi_master_metadata_wanted(struct gfsi_master_follow *f)
{
    const uint64_t applied = gfsi_master_ns_applied(f->m->ns);
    const int64_t soon_ms = gfsi_master_now_ms() + PAUSE_MIN_MS;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);

    for (size_t i = 0; i < GFSI_METADATA_PAUSES; i++) {
        struct gfsi_master_metadata_pause *pause = &f->metadata.pauses[i];

        pause->next_ms = pause->next_ms < soon_ms ? pause->next_ms : soon_ms;
    }

    f->metadata.wanted = applied;
    f->awake = true;
    pthread_cond_signal(&f->changed);
}

/* ---- before an unmount ---------------------------------------------------------------------- */

static bool lacks_only_metadata(struct gfs_master *m, const char *path)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    struct gfsi_master_metadata at = {.inode_id = 0};
    struct gfsi_master_inode root;
    struct gfsi_master_inode inode;
    const char *rest;

    if (gfsi_master_view_open(m->ns, &view, NULL) != 0 ||
        gfsi_master_view_resolve(view, path, &root, &rest) != 0 ||
        (root.flags & GFSI_MOUNT_POINT) == 0 ||
        gfsi_master_view_is_behind(view, root.mount_id) != 0) {
        return false;
    }

    int more;

    while ((more = gfsi_master_view_next_metadata(view, &at)) == 1) {
        if (gfsi_master_view_inode(view, at.inode_id, &inode) == 0 &&
            inode.mount_id == root.mount_id) {
            return true;
        }
    }

    return more < 0; /* the caller looks again */
}

int gfsi_master_metadata_flush(struct gfsi_master_follow *f, const char *path, struct gfs_err *err)
{
    const int64_t deadline = gfs_clock_mono() + FLUSH_NS;
    char why[GFS_ERR_TEXT_MAX];

    while (raft_node_is_leader(f->m->node) && lacks_only_metadata(f->m, path)) {
        if (gfs_clock_mono() > deadline || atomic_load(&f->m->stopping)) {
            gfsi_master_metadata_trouble(f, why);
            return gfs_err_set(err, GFS_EPRECONDITION,
                               "the origin of %s lacks modes, times or hard links%s%s", path,
                               *why != '\0' ? ": " : "; try again", why);
        }

        gfsi_master_metadata_wanted(f);
        gfs_clock_sleep_until(gfs_clock_mono() + FLUSH_POLL_NS);
    }

    return 0;
}

/* ---- choosing ------------------------------------------------------------------------------- */

/* A directory without names is kept by its marker alone. */
static bool needs_marker(const struct gfsi_master_inode *inode)
{
    return (inode->flags & (GFSI_DIRECTORY | GFSI_MOUNT_POINT)) == GFSI_DIRECTORY &&
           inode->child_count == 0;
}

static bool waits_for_marker(struct gfsi_master_view *view, uint64_t id)
{
    struct gfsi_master_metadata marker = {.inode_id = id};
    struct gfsi_master_inode dir;

    return gfsi_master_view_metadata(view, &marker) == 0 &&
           gfsi_master_view_inode(view, id, &dir) == 0 && needs_marker(&dir) &&
           gfsi_master_view_is_in_place(view, &dir) == 1;
}

bool gfsi_master_metadata_holds_up(struct gfsi_master_view *view,
                                   const struct gfsi_master_work *work)
{
    return work->kind == GFSI_WORK_DELETE && waits_for_marker(view, work->from_dir);
}

static bool is_due(struct gfsi_master_follow *f, const struct gfsi_master_metadata *at,
                   const struct gfsi_master_inode *inode)
{
    const bool rests_only = (inode->flags & GFSI_DIRECTORY) == 0 || needs_marker(inode) ||
                            at->access || f->m->opts.rest_ms == 0;
    /* A link must not overtake a change of attributes whose result is unknown: the source's version may be another. */
    const struct gfsi_master_metadata attributes = {.inode_id = at->inode_id};
    const int64_t now_ms = gfsi_master_now_ms();

    return pause_of(f, inode->mount_id, at)->next_ms <= now_ms &&
           pause_of(f, inode->mount_id, &attributes)->next_ms <= now_ms &&
           ((rests_only && at->index <= f->rested) || at->first_index <= f->metadata.wanted ||
            llabs(gfs_clock_wall_ms() - at->first_ms) >= OVERDUE_MS);
}

/* How many of these steps the mount has; SIZE_MAX: one is for this inode. */
static size_t count_active(const struct gfsi_master_follow *f, uint32_t mount_id, uint64_t inode_id)
{
    const struct gfsi_master_step *step;
    size_t n = 0;

    TAILQ_FOREACH(step, &f->active, in_list)
    {
        if (step->metadata.inode_id == inode_id) {
            return SIZE_MAX;
        }

        n += step->metadata.inode_id != 0 && step->mount_id == mount_id;
    }

    return n;
}

/* False: its mount may begin no more steps now. */
static bool begin(struct gfsi_master_follow *f, struct gfsi_master_view *view,
                  const struct gfsi_master_metadata *at)
{
    struct gfsi_master_inode inode = {.mount_id = 0};
    struct gfsi_master_work work;
    struct gfsi_master_step *step = NULL;
    const int rc = gfsi_master_metadata_plan(view, at, &inode, &work);
    const uint64_t predecessor =
        rc == 0 && at->parent_id != 0
            ? gfsi_master_view_link_predecessor(view, inode.mount_id, at->first_index)
            : 0;

    if (predecessor != 0) {
        gfsi_master_follow_waive(f, predecessor);
    }

    if ((rc != 0 && rc != GFS_ENOENT) || predecessor != 0) {
        return true;
    }

    pthread_mutex_lock(&f->mutex);

    const bool due = is_due(f, at, &inode);
    const size_t active = due ? count_active(f, inode.mount_id, at->inode_id) : SIZE_MAX;
    const bool full = active != SIZE_MAX &&
                      (active >= ACTIVE_MAX || !gfsi_master_has_turn(f, inode.mount_id, NULL));

    if (active != SIZE_MAX && !full) {
        step = gfsi_master_steps_beside(f, inode.mount_id, work.from, work.to);
    }

    if (step != NULL) {
        step->metadata = *at;
        step->length = inode.length;
        step->again = at->first_index <= pause_of(f, inode.mount_id, at)->failed_index ||
                      at->first_index <= f->metadata.inherited;
    }

    pthread_mutex_unlock(&f->mutex);
    return !full && (step == NULL || gfsi_master_steps_submit(step));
}

/* NULL: the inode is gone, or its mount is new. */
static struct gfsi_master_cursors *
cursors_of_inode(struct gfsi_master_follow *f, struct gfsi_master_view *view, uint64_t inode_id)
{
    struct gfsi_master_inode inode;

    return gfsi_master_view_inode(view, inode_id, &inode) == 0
               ? gfsi_master_cursors_find(f, inode.mount_id)
               : NULL;
}

/* All mounts share the list. One without room gets a cursor of its own, which goes to the list's end once. */
static void go_on_for_all(struct gfsi_master_follow *f, struct gfsi_master_view *view,
                          bool any_waits)
{
    for (int i = 0; i < LOOK_MAX; i++) {
        struct gfsi_master_metadata next = f->metadata.at;

        if (gfsi_master_view_next_metadata(view, &next) != 1) {
            f->metadata.at = (struct gfsi_master_metadata){.inode_id = 0};
            return;
        }

        struct gfsi_master_cursors *c = any_waits ? cursors_of_inode(f, view, next.inode_id) : NULL;

        if ((c == NULL || !c->metadata_waits) && !begin(f, view, &next) &&
            (c = cursors_of_inode(f, view, next.inode_id)) != NULL) {
            c->metadata_waits = any_waits = true;
            c->metadata_at = f->metadata.at;
        }

        f->metadata.at = next;
    }
}

static void go_on_for_mount(struct gfsi_master_follow *f, struct gfsi_master_view *view,
                            struct gfsi_master_cursors *c)
{
    for (int i = 0; i < LOOK_MAX && c->metadata_waits; i++) {
        struct gfsi_master_metadata next = c->metadata_at;

        c->metadata_waits = gfsi_master_view_next_metadata(view, &next) == 1;
        if (c->metadata_waits && cursors_of_inode(f, view, next.inode_id) == c &&
            !begin(f, view, &next)) {
            return;
        }

        c->metadata_at = next;
    }
}

void gfsi_master_metadata_turn(struct gfsi_master_follow *f)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    bool any_waits = false;

    if (gfsi_master_view_open(f->m->ns, &view, NULL) != 0) {
        return;
    }

    forget_past_failure(f, view);
    GFS_MAP_EACH (c, &f->cursors, struct gfsi_master_cursors, link) {
        go_on_for_mount(f, view, c);
        any_waits |= c->metadata_waits;
    }

    go_on_for_all(f, view, any_waits);
}
