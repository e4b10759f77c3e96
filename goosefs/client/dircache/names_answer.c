/* Questions that are answered from what is known. */
#include "dircache/names_table_priv.h"

#include <string.h>

#include <gfs/base/err.h>

static int give(const struct gfsi_name *name, struct gfs_buf *out, uint64_t *out_index)
{
    *out_index = name->index;
    return gfs_buf_append(out, gfsi_name_info(name), name->length) == 0 ? 1 : 0;
}

/* A directory's attributes are its own lease's. */
static int give_dir(struct gfsi_names *t, int64_t now, uint64_t id, struct gfs_buf *out,
                    uint64_t *out_index)
{
    const struct gfsi_names_dir *dir = gfsi_names_dir_use(t, id, now);

    return dir == NULL || dir->self == NULL || dir->self_old ||
                   gfsi_names_slot_node(t, id)->busy > 0
               ? 0
               : give(dir->self, out, out_index);
}

/* Whether a change of the name is on its way. */
static bool is_busy(struct gfsi_names *t, const struct gfsi_name *name)
{
    return name->node.key != 0 && gfsi_names_slot_node(t, name->node.key)->busy > 0;
}

/* Who goes through a large directory asks for one name after the other. */
static void note_miss(struct gfsi_names_dir *dir, const char *name)
{
    struct gfsi_names_window *window = dir->window;
    const size_t len = strlen(name);

    dir->misses++;
    if (window != NULL && len <= NAME_MAX) {
        window->ascents = strcmp(name, window->missed) > 0 ? window->ascents + 1 : 0;
        memcpy(window->missed, name, len + 1);
    }
}

int gfsi_names_lookup(struct gfsi_names *t, int64_t now, uint64_t id, const char *name,
                      struct gfs_buf *out, uint64_t *out_index)
{
    struct gfsi_names_dir *dir = gfsi_names_dir_use(t, id, now);
    bool found;

    if (dir == NULL || gfsi_names_slot_of(t, id, name)->busy > 0) {
        return 0;
    }
    const size_t at = gfsi_names_at(dir, name, &found);
    if (!found && gfsi_names_is_covered(dir, name)) {
        *out_index = dir->floor;
        return GFS_ENOENT;
    }
    const struct gfsi_name *known = found ? dir->names[at] : NULL;
    int rc = 0;

    if (known != NULL && known->kind == GFSI_NAME_ABSENT) {
        *out_index = known->index;
        return GFS_ENOENT;
    }
    if (known != NULL && known->kind == GFSI_NAME_KNOWN && !is_busy(t, known)) {
        rc = give(known, out, out_index);
    } else if (known != NULL && known->kind == GFSI_NAME_PARTIAL) {
        rc = give_dir(t, now, known->node.key, out, out_index);
    }
    if (rc == 0) {
        note_miss(dir, name);
    }
    return rc;
}

int gfsi_names_find(struct gfsi_names *t, int64_t now, uint64_t node, struct gfs_buf *out,
                    uint64_t *out_index)
{
    const int rc = give_dir(t, now, node, out, out_index);
    const struct gfsi_name *name = rc == 0 ? gfsi_names_node_find(t, node) : NULL;

    if (name == NULL || name->kind != GFSI_NAME_KNOWN || is_busy(t, name) ||
        gfsi_names_slot_of(t, name->dir->id, name->bytes)->busy > 0 ||
        gfsi_names_dir_use(t, name->dir->id, now) == NULL) {
        return rc;
    }
    return give(name, out, out_index);
}

static int add_record(struct gfsi_names *t, const struct gfsi_name *name, struct gfs_buf *out)
{
    const struct gfsi_names_record record = {
        .length = name->length, .partial = name->kind == GFSI_NAME_PARTIAL || is_busy(t, name)};
    const int rc = gfs_buf_append(out, &record, sizeof(record));

    return rc != 0 ? rc : gfs_buf_append(out, gfsi_name_info(name), name->length);
}

int gfsi_names_list(struct gfsi_names *t, int64_t now, uint64_t id, const char *after, size_t max,
                    struct gfs_buf *out, uint64_t *out_index, bool *out_more)
{
    const struct gfsi_names_dir *dir = gfsi_names_dir_use(t, id, now);
    bool found;
    size_t n = 0;

    if (dir == NULL || !dir->complete || dir->n_unknown > 0 ||
        gfsi_names_slot_of(t, id, "")->busy > 0) {
        return 0;
    }
    size_t at = gfsi_names_at(dir, after, &found);
    at += found;
    *out_index = dir->floor;
    for (; at < dir->n && n < max; at++) {
        const struct gfsi_name *name = dir->names[at];

        if (name->kind != GFSI_NAME_ABSENT) {
            if (add_record(t, name, out) != 0) {
                return 0;
            }
            *out_index = name->index > *out_index ? name->index : *out_index;
            n++;
        }
    }
    *out_more = at < dir->n;
    return 1;
}

static void tell_attr(struct gfsi_name *name, uint64_t index, int64_t now, int64_t until,
                      int64_t *out_ns)
{
    /* Else the answer may be of before a change. */
    if (name->index <= index) {
        name->told_until = until > name->told_until ? until : name->told_until;
        *out_ns = until - now;
    }
}

void gfsi_names_tell(struct gfsi_names *t, int64_t now, uint64_t node, uint64_t index,
                     int64_t *out_name_ns, int64_t *out_attr_ns)
{
    struct gfsi_names_dir *own = gfsi_names_dir_use(t, node, now);
    struct gfsi_name *name = gfsi_names_node_find(t, node);
    const struct gfsi_names_dir *dir =
        name != NULL ? gfsi_names_dir_use(t, name->dir->id, now) : NULL;

    *out_name_ns = 0;
    *out_attr_ns = 0;
    if (own != NULL && own->self != NULL && !own->self_old &&
        gfsi_names_slot_node(t, node)->busy == 0) {
        tell_attr(own->self, index, now, t->until < own->fresh_until ? t->until : own->fresh_until,
                  out_attr_ns);
    }
    if (dir == NULL || is_busy(t, name) || gfsi_names_slot_of(t, dir->id, name->bytes)->busy > 0) {
        return;
    }
    const int64_t until = t->until < dir->fresh_until ? t->until : dir->fresh_until;
    if (name->kind >= GFSI_NAME_PARTIAL && name->index <= index) {
        *out_name_ns = until - now;
    }
    if (name->kind == GFSI_NAME_KNOWN) {
        tell_attr(name, index, now, until, out_attr_ns);
    }
}

int64_t gfsi_names_tell_name(struct gfsi_names *t, int64_t now, uint64_t node, uint64_t index)
{
    int64_t name_ns = 0;
    const struct gfsi_name *name = gfsi_names_node_find(t, node);
    struct gfsi_names_dir *dir = name != NULL ? gfsi_names_dir_use(t, name->dir->id, now) : NULL;

    if (dir != NULL && name->kind >= GFSI_NAME_PARTIAL && name->index <= index &&
        gfsi_names_slot_of(t, dir->id, name->bytes)->busy == 0) {
        name_ns = (t->until < dir->fresh_until ? t->until : dir->fresh_until) - now;
        dir->names_told = now;
    }

    return name_ns < t->opts.kernel_name_ns ? name_ns : t->opts.kernel_name_ns;
}

int64_t gfsi_names_watch(struct gfsi_names *t, int64_t now, uint64_t node, uint64_t index,
                         int64_t ns)
{
    struct gfsi_name *name = gfsi_names_node_find(t, node);
    int64_t name_ns, attr_ns;

    gfsi_names_tell(t, now, node, index, &name_ns, &attr_ns);
    if (name != NULL && attr_ns > 0) {
        const int64_t fresh_ns = name->dir->fresh_until - now;

        tell_attr(name, index, now, now + (ns < fresh_ns ? ns : fresh_ns), &attr_ns);
    }
    return attr_ns;
}
