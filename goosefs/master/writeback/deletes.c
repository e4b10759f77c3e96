/* Deletes of many objects in a bucket with few requests. Only objects that have the expected version go this way. Each
 * other one is then deleted by itself, with the rules for conflicts. */
#include "writeback/step_priv.h"
#include "writeback/steps_priv.h"

#include <stdio.h>
#include <stdlib.h>

#include <gfs/base/pool.h>
#include <gfs/ufs/bulk.h>

#include "writeback/late_priv.h"
#include "writeback/moved_priv.h"
#include "origin/origin_priv.h"

#define LIST_MIN 8  /* steps of one task, if there are as many */
#define SLICES   16 /* of one page of a moved directory */
#define TASKS    8  /* among which the deletes of one turn are shared */

static size_t list_length(size_t objects, size_t lists_max)
{
    return objects / lists_max < LIST_MIN ? LIST_MIN : (objects + lists_max - 1) / lists_max;
}

/* ---- removed files -------------------------------------------------------------------------- */

struct list {
    struct gfs_master *m;
    size_t n;
    struct gfsi_master_step *steps[];
};

bool gfsi_master_deletes_take(const struct gfsi_master_step *step)
{
    const struct gfsi_master_work *work = &step->work;

    return step->at_bucket && work->kind == GFSI_WORK_DELETE && !work->directory &&
           !work->inherited && step->failures == 0 && work->expected.known &&
           *work->expected.version != '\0' && *work->expected.upload == '\0' &&
           !gfs_ufs_is_rclone_link(work->expected.version);
}

static bool may_delete(void *arg)
{
    return gfsi_master_follow_leads(arg);
}

static int get_origin(const struct list *list, struct gfsi_master_origin **out)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    struct gfsi_master_mount mount;
    int rc = gfsi_master_view_open(list->m->ns, &view, NULL);

    rc = rc != 0 ? rc : gfsi_master_view_mount(view, list->steps[0]->mount_id, &mount);
    return rc != 0 ? rc : gfsi_master_origins_get(list->m->origins, &mount, out, NULL);
}

static void run_list(void *arg)
{
    struct list *list gfs_auto_free = arg;
    struct gfs_ufs_deletion items[GFSI_STEPS_ACTIVE_MAX];
    struct gfs_ufs_deletions deletions = {
        .items = items, .may_delete = may_delete, .arg = list->steps[0]->follow};
    struct gfsi_master_origin *origin = NULL;
    const uint64_t unanswered = gfs_ufs_unanswered();
    const int rc = get_origin(list, &origin);

    for (size_t i = 0; i < list->n; i++) {
        struct gfsi_master_step *step = list->steps[i];
        struct gfsi_master_job job = {.m = list->m, .step = step, .err = &step->err};

        step->rc = gfsi_master_step_confirm(&job);
        if (step->rc != 0) {
            gfsi_master_steps_move(step, GFSI_STEP_ENDED);
            continue;
        }

        list->steps[deletions.count] = step;
        items[deletions.count++] = (struct gfs_ufs_deletion){
            .path = step->work.from, .version = step->work.expected.version};
    }

    if (rc == 0) {
        (void)gfs_ufs_delete_many(gfsi_master_origin_ufs(origin), &deletions, NULL);
        gfsi_master_origin_put(list->m->origins, origin);
    }

    for (size_t i = 0; i < deletions.count; i++) {
        if (gfs_ufs_unanswered() != unanswered) {
            gfsi_master_late_delete_note(list->steps[i]);
        }

        if (items[i].deleted) {
            gfsi_master_steps_move(list->steps[i], GFSI_STEP_ENDED);
        } else {
            gfsi_master_steps_run_alone(list->steps[i]);
        }
    }
}

static void submit(struct gfs_master *m, struct gfsi_master_step **steps, size_t n)
{
    struct list *list = malloc(sizeof(*list) + n * sizeof(struct gfsi_master_step *));

    if (list != NULL) {
        list->m = m;
        list->n = n;
        for (size_t i = 0; i < n; i++) {
            list->steps[i] = steps[i];
        }

        if (gfs_pool_submit(m->step_pool, GFSI_POOL_SHARE(steps[0]->mount_id), run_list, list) ==
            0) {
            return;
        }
    }

    free(list);
    for (size_t i = 0; i < n; i++) {
        gfsi_master_steps_run_alone(steps[i]);
    }
}

void gfsi_master_deletes_run(struct gfs_master *m, struct gfsi_master_step **steps, size_t n)
{
    const size_t each = list_length(n, TASKS);

    for (size_t first = 0, end = 0; first < n; first = end) {
        while (end < n && end - first < each && steps[end]->mount_id == steps[first]->mount_id) {
            end++;
        }

        submit(m, steps + first, end - first);
    }
}

/* ---- what a moved directory has left -------------------------------------------------------- */

static bool is_confirmed(void *arg)
{
    return gfsi_master_step_confirm(arg) == 0;
}

struct slices {
    struct gfs_ufs_deletion *items;
    size_t count;
    size_t each;
};

/* Most stores need a HEAD for each object of a batch. */
static int delete_slice(void *arg, struct gfsi_master_job *job, size_t i)
{
    const struct slices *all = arg;
    const size_t left = all->count - i * all->each;
    const struct gfs_ufs_deletions slice = {.items = all->items + i * all->each,
                                            .count = left < all->each ? left : all->each,
                                            .may_delete = is_confirmed,
                                            .arg = job};

    (void)gfs_ufs_delete_many(job->ufs, &slice, NULL);
    return 0;
}

void gfsi_master_deletes_copied(struct gfsi_master_job *job, const char *dir, size_t root_len,
                                const struct gfsi_master_moved *sources,
                                const struct gfs_ufs_listing *page, bool *deleted)
{
    const size_t n = gfs_ufs_listing_count(page);
    struct gfs_arena arena gfs_auto_arena = GFS_ARENA_INIT(SIZE_MAX);
    struct gfs_ufs_deletion *items = gfs_arena_alloc(&arena, n * sizeof(*items));
    size_t *rows = gfs_arena_alloc(&arena, n * sizeof(*rows));
    struct slices deletions = {.items = items, .each = list_length(n, SLICES)};

    for (size_t i = 0; items != NULL && rows != NULL && i < n; i++) {
        const struct gfs_ufs_entry *entry = gfs_ufs_listing_at(page, i);
        char path[GFSI_PATH_MAX];
        const bool copied =
            entry->stat.type == GFS_UFS_FILE &&
            (size_t)snprintf(path, sizeof(path), "%s/%s", dir, entry->name) < sizeof(path) &&
            gfsi_master_moved_has(sources, path + root_len, entry->stat.version) &&
            gfsi_master_conflict_is_newer(job, path, &entry->stat) == 0;
        const char *kept = copied ? gfs_arena_strdup(&arena, path) : NULL;

        if (kept != NULL) {
            rows[deletions.count] = i;
            items[deletions.count++] =
                (struct gfs_ufs_deletion){.path = kept, .version = entry->stat.version};
        }
    }

    if (deletions.count > 1) {
        (void)gfsi_master_step_fork(job, (deletions.count - 1) / deletions.each + 1, delete_slice,
                                    &deletions);
    }

    for (size_t i = 0; i < deletions.count; i++) {
        deleted[rows[i]] = items[i].deleted;
    }
}
