/* What changes under a delegation lead to. The table stays a cache: whatever it lacks or forgets is asked of the masters, after
 * they have got the delegation's log. */
#include "dircache/names_table_priv.h"

uint64_t gfsi_names_stamp(const struct gfsi_names *t)
{
    return t->stamps;
}

void gfsi_names_answer_is_of(struct gfsi_names *t, uint64_t stamp)
{
    t->asked = stamp;
}

void gfsi_names_trust(struct gfsi_names *t, int64_t now, const Goosefs__V1__FileInfo *info,
                      uint64_t index, int64_t until, bool empty)
{
    struct gfsi_names_dir *dir = gfsi_names_dir_find(t, info->id);

    /* The leader still recalls a lease after `fresh_until`, so its names hold. */
    t->now = now;
    if (dir == NULL || now >= t->until || (dir->unleased && now >= dir->fresh_until)) {
        gfsi_names_recall(t, info->id, now);
        dir = gfsi_names_dir_add(t, info->id, index, until);
        if (dir == NULL) {
            return;
        }
        dir->unleased = true;
        dir->self_floor = empty ? index : dir->self_floor; /* a new one has its parent's index */
    }

    dir->fresh_until = until > dir->fresh_until ? until : dir->fresh_until;
    dir->complete = dir->complete || (empty && dir->n == 0);
    gfsi_names_learn_dir(t, info, index);
}

bool gfsi_names_is_complete(struct gfsi_names *t, int64_t now, uint64_t id)
{
    const struct gfsi_names_dir *dir = gfsi_names_dir_use(t, id, now);

    return dir != NULL && dir->complete;
}

bool gfsi_names_is_empty(struct gfsi_names *t, int64_t now, uint64_t id)
{
    const struct gfsi_names_dir *dir = gfsi_names_dir_use(t, id, now);

    for (size_t i = 0; dir != NULL && i < dir->n; i++) {
        if (dir->names[i]->kind != GFSI_NAME_ABSENT) {
            return false;
        }
    }
    return dir != NULL && dir->complete;
}

uint64_t gfsi_names_parent(const struct gfsi_names *t, uint64_t node)
{
    const struct gfsi_name *name = gfsi_names_node_find(t, node);

    return name != NULL ? name->dir->id : 0;
}

void gfsi_names_subdirs(const struct gfsi_names *t, uint64_t id,
                        bool (*each)(void *arg, uint64_t dir), void *arg)
{
    const struct gfsi_names_dir *dir = gfsi_names_dir_find(t, id);

    for (size_t i = 0; dir != NULL && i < dir->n; i++) {
        if (dir->names[i]->directory && !each(arg, dir->names[i]->node.key)) {
            return;
        }
    }
}

bool gfsi_names_is_changing(struct gfsi_names *t, uint64_t id)
{
    return gfsi_names_slot_of(t, id, "")->busy > 0;
}

uint64_t gfsi_names_predict(struct gfsi_names *t, uint64_t id, const char *name,
                            const Goosefs__V1__FileInfo *info)
{
    struct gfsi_names_dir *dir = gfsi_names_dir_find(t, id);

    gfsi_names_slot_of(t, id, "")->predicted = ++t->stamps;
    gfsi_names_slot_of(t, id, name)->predicted = t->stamps;
    if (dir == NULL) {
        return 0;
    }

    gfsi_names_evict(t, id);
    gfsi_names_put(t, dir, name, gfsi_names_kind_of(info, true), info, dir->floor);
    return dir->floor;
}

uint64_t gfsi_names_predict_dir(struct gfsi_names *t, const Goosefs__V1__FileInfo *info)
{
    struct gfsi_names_dir *dir = gfsi_names_dir_find(t, info->id);

    gfsi_names_slot_node(t, info->id)->predicted = ++t->stamps;
    if (dir == NULL) {
        return 0;
    }

    const uint64_t index = dir->self != NULL ? dir->self->index : dir->self_floor;
    gfsi_names_put_self(t, dir, info, index);
    return index;
}
