/* Since when and why write-back fails, for operators.
 *
 * A step knows that of its inode. A checkpoint that is replaced by rename is a new inode each time, and may be gone before its
 * upload has timed out. So failed uploads are also remembered by name. */
#include "writeback/steps_priv.h"

#include <string.h>

#include <gfs/base/str.h>

#define KEPT_MS (INT64_C(2) * GFSI_PAUSE_MAX_MS) /* after a name's last failure */

static struct gfsi_master_failing_name *row_of(struct gfsi_master_follow *f,
                                               const struct gfsi_master_step *step)
{
    return &f->failing[step->dirty_keys[1] % GFSI_FAILING_NAMES];
}

static bool is_recent(const struct gfsi_master_failing_name *row)
{
    return row->key != 0 && gfsi_master_now_ms() - row->last_ms < KEPT_MS;
}

void gfsi_master_failing_note(struct gfsi_master_follow *f, const struct gfsi_master_step *step)
{
    struct gfsi_master_failing_name *row = row_of(f, step);
    const char *slash = strrchr(step->work.to, '/');

    if (step->work.kind != GFSI_WORK_UPLOAD ||
        (row->key != step->dirty_keys[1] && is_recent(row))) {
        return;
    }

    if (!is_recent(row)) {
        row->key = step->dirty_keys[1];
        row->since_ms = gfsi_master_now_ms();
        row->parent_id = step->parent_id;
        gfs_str_copy(row->name, sizeof(row->name), slash != NULL ? slash + 1 : step->work.to);
    }

    row->last_ms = gfsi_master_now_ms();
    memcpy(row->why, step->why, sizeof(row->why));
    memcpy(row->cause, step->cause, sizeof(row->cause));
}

void gfsi_master_failing_end(struct gfsi_master_follow *f, const struct gfsi_master_step *step)
{
    struct gfsi_master_failing_name *row = row_of(f, step);

    row->key = row->key == step->dirty_keys[1] ? 0 : row->key;
}

/* Under the mutex. Forgets the names that are no longer those of dirty files. */
static const struct gfsi_master_failing_name *find_oldest_name(struct gfsi_master_follow *f,
                                                               struct gfsi_master_view *view)
{
    const struct gfsi_master_failing_name *oldest = NULL;
    struct gfsi_master_inode inode;

    for (size_t i = 0; i < GFSI_FAILING_NAMES; i++) {
        struct gfsi_master_failing_name *row = &f->failing[i];

        if (!is_recent(row) ||
            gfsi_master_view_child(view, row->parent_id, row->name, strlen(row->name), &inode) !=
                0 ||
            (inode.flags & GFSI_WRITTEN) == 0) {
            row->key = 0;
        } else if (oldest == NULL || row->since_ms < oldest->since_ms) {
            oldest = row;
        }
    }

    return oldest;
}

int64_t gfsi_master_follow_failing_ms(struct gfsi_master_follow *f, struct gfsi_master_view *view,
                                      char cause[GFSI_CAUSE_MAX])
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);
    const struct gfsi_master_step_list *const lists[] = {&f->paused, &f->active};
    const int64_t now_ms = gfsi_master_now_ms();
    const struct gfsi_master_step *step;
    struct gfsi_master_holders at;
    int64_t longest = 0;

    *cause = '\0';
    for (size_t i = 0; i < 2; i++) {
        TAILQ_FOREACH(step, lists[i], in_list)
        {
            /* A paused step outlives the file that was removed meanwhile. */
            if (*step->why != '\0' && now_ms - step->failing_ms > longest &&
                gfsi_master_view_holders(view, step->work.inode_id, &at) == 0) {
                longest = now_ms - step->failing_ms;
                memcpy(cause, step->cause, GFSI_CAUSE_MAX);
            }
        }
    }

    const struct gfsi_master_failing_name *name = find_oldest_name(f, view);

    if (name != NULL && now_ms - name->since_ms > longest) {
        longest = now_ms - name->since_ms;
        memcpy(cause, name->cause, GFSI_CAUSE_MAX);
    }

    return longest;
}

void gfsi_master_follow_trouble(struct gfsi_master_follow *f, uint64_t inode_id,
                                char out[GFS_ERR_TEXT_MAX])
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);
    const struct gfsi_master_step *step = gfsi_master_steps_find(f, inode_id);
    const struct gfsi_master_pause *pause =
        step == NULL ? gfsi_master_pauses_find(f, inode_id) : NULL;

    gfs_str_copy(out, GFS_ERR_TEXT_MAX,
                 step != NULL    ? step->why
                 : pause != NULL ? gfs_err_string(pause->rc)
                                 : "");
}

void gfsi_master_follow_name_trouble(struct gfsi_master_follow *f, struct gfsi_master_view *view,
                                     char out[GFS_ERR_TEXT_MAX])
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);
    const struct gfsi_master_failing_name *name = find_oldest_name(f, view);

    gfs_str_copy(out, GFS_ERR_TEXT_MAX, name != NULL ? name->why : "");
}
