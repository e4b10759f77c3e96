/* What answers of the masters, and this client's own changes, say of leased directories. */
#include "dircache/names_table_priv.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/name.h>

#define MISSES  4 /* so many names are asked for before the directory is listed */
#define ASCENTS 8 /* the same for a part of a large one: each name behind the one before */
#define TICKETS                                                                                    \
    8 /* the same for tickets: `ls` has made the names known, and now somebody reads the files */

/* An answer may be of before something that is known already. `name` "": it is about all names. */
static struct gfsi_names_dir *dir_for(struct gfsi_names *t, uint64_t id, const char *name,
                                      uint64_t index)
{
    struct gfsi_names_dir *dir = gfsi_names_dir_find(t, id);

    return dir != NULL && index != 0 && index >= dir->floor &&
                   gfsi_names_slot_of(t, id, name)->predicted <= t->asked
               ? dir
               : NULL;
}

enum gfsi_name_kind gfsi_names_kind_of(const Goosefs__V1__FileInfo *info, bool own)
{
    if (info == NULL) {
        return GFSI_NAME_ABSENT;
    }

    /* Of a directory, a file that others write, and one with several names the attributes change elsewhere; without a
     * node the length is not known yet. */
    return info->directory || (info->open && !own) || info->links > 0 || info->node == 0
               ? GFSI_NAME_PARTIAL
               : GFSI_NAME_KNOWN;
}

/* What only costs memory here. */
static Goosefs__V1__FileInfo slim(const Goosefs__V1__FileInfo *info)
{
    const Goosefs__V1__FileInfo none = GOOSEFS__V1__FILE_INFO__INIT;
    Goosefs__V1__FileInfo out = *info;

    out.path = none.path;
    out.ufs_path = none.ufs_path;
    out.ufs_uri = none.ufs_uri;
    out.version = none.version;
    return out;
}

/* A file of O_TMPFILE is linked and removed by another name than the masters' own, which therefore would stay here. */
static bool is_unnamed(const char *name, const Goosefs__V1__FileInfo *info)
{
    char removed[GFS_NAME_HIDDEN_SIZE];

    if (info == NULL || !gfs_name_is_hidden(name)) {
        return false;
    }
    gfs_name_hidden(info->id, removed);
    return strcmp(name, removed) != 0;
}

static void put(struct gfsi_names *t, struct gfsi_names_dir *dir, const char *name,
                const Goosefs__V1__FileInfo *info, uint64_t index, bool own)
{
    const enum gfsi_name_kind kind = gfsi_names_kind_of(info, own);
    const uint64_t node = info == NULL ? 0 : t->opts.by_inode ? info->id : info->node;
    bool found;

    if (gfsi_names_slot_of(t, dir->id, name)->busy > 0 ||
        (info != NULL && gfsi_names_slot_node(t, node)->busy > 0) || is_unnamed(name, info)) {
        return;
    }
    /* What is known is true. A listing without tickets does not take them away. */
    const size_t at = gfsi_names_at(dir, name, &found);
    if (found && dir->names[at]->kind == GFSI_NAME_KNOWN && kind == GFSI_NAME_KNOWN &&
        dir->names[at]->node.key == node && info->ticket.len == 0) {
        return;
    }
    if (!found && dir->bytes > t->opts.dir_max) {
        return;
    }
    if (info == NULL) {
        gfsi_names_put(t, dir, name, kind, NULL, index);
        return;
    }
    const Goosefs__V1__FileInfo kept = slim(info);
    gfsi_names_put(t, dir, name, kind, &kept, index);
}

void gfsi_names_learn(struct gfsi_names *t, uint64_t id, const char *name,
                      const Goosefs__V1__FileInfo *info, uint64_t index)
{
    struct gfsi_names_dir *dir = dir_for(t, id, name, index);

    if (dir != NULL) {
        put(t, dir, name, info, index, false);
    }
}

void gfsi_names_learn_dir(struct gfsi_names *t, const Goosefs__V1__FileInfo *info, uint64_t index)
{
    struct gfsi_names_dir *dir = gfsi_names_dir_find(t, info->id);

    if (dir != NULL && index != 0 && index >= dir->self_floor &&
        (dir->self == NULL || dir->self_old || index > dir->self->index) &&
        gfsi_names_slot_node(t, info->id)->busy == 0 &&
        gfsi_names_slot_node(t, info->id)->predicted <= t->asked) {
        const Goosefs__V1__FileInfo kept = slim(info);
        gfsi_names_put_self(t, dir, &kept, index);
    }
}

static int compare_with_entry(const void *name, const void *entry)
{
    return strcmp(name, (*(const Goosefs__V1__FileInfo *const *)entry)->name);
}

static bool page_has(const Goosefs__V1__ListStatusResponse *page, const char *name)
{
    return page->n_entries > 0 && bsearch(name, (const void *)page->entries, page->n_entries,
                                          sizeof(*page->entries), compare_with_entry) != NULL;
}

/* An unknown name keeps its directory's listing from being answered here. If the page lacks it, it is absent. */
static void learn_absences(struct gfsi_names *t, struct gfsi_names_dir *dir, const char *after,
                           const char *last, const Goosefs__V1__ListStatusResponse *page)
{
    bool found;

    for (size_t i = page->more ? gfsi_names_at(dir, last, &found) : dir->n;
         i > 0 && dir->n_unknown > 0 && strcmp(dir->names[i - 1]->bytes, after) > 0; i--) {
        const struct gfsi_name *entry = dir->names[i - 1];
        char name[NAME_MAX + 1];

        if (entry->kind == GFSI_NAME_UNKNOWN && !gfs_name_is_hidden(entry->bytes) &&
            !page_has(page, entry->bytes)) {
            snprintf(name, sizeof(name), "%s", entry->bytes);
            put(t, dir, name, NULL, page->index, false);
        }
    }
}

void gfsi_names_learn_page(struct gfsi_names *t, uint64_t id, const char *after,
                           const Goosefs__V1__ListStatusResponse *page)
{
    struct gfsi_names_dir *dir = gfsi_names_dir_find(t, id);

    if (dir == NULL) {
        return;
    }
    dir->ticketless = 0;
    if (dir_for(t, id, "", page->index) == NULL || !gfsi_names_make_window(t, dir, after)) {
        dir->misses = 0;
        return;
    }

    bool has_all = true;

    for (size_t i = 0; i < page->n_entries; i++) {
        const char *name = page->entries[i]->name;
        bool found;

        put(t, dir, name, page->entries[i], page->index, false);
        gfsi_names_at(dir, name, &found);
        if (!found) { /* it is being changed */
            gfsi_names_put(t, dir, name, GFSI_NAME_UNKNOWN, NULL, 0);
            gfsi_names_at(dir, name, &found);
        }
        has_all = has_all && found; /* else memory is short */
    }
    /* A change that is on its way may be missing in the page. */
    if (!has_all || !gfsi_names_goes_on(dir, after) || gfsi_names_slot_of(t, id, "")->busy > 0) {
        dir->misses = 0;
        return;
    }
    const char *last = page->n_entries > 0 ? page->entries[page->n_entries - 1]->name : after;
    learn_absences(t, dir, after, last, page);
    if (strcmp(last, dir->covered) > 0) {
        snprintf(dir->covered, sizeof(dir->covered), "%s", last);
    }
    dir->complete =
        dir->complete || (!page->more && (dir->window == NULL || dir->window->after[0] == '\0'));
}

void gfsi_names_forget(struct gfsi_names *t, uint64_t node)
{
    struct gfsi_name *name = gfsi_names_node_find(t, node);
    struct gfsi_names_dir *dir = gfsi_names_dir_find(t, node);

    if (name != NULL && name->kind == GFSI_NAME_KNOWN) {
        gfsi_names_unknow(t, name);
    }
    if (dir != NULL) {
        gfsi_names_put_self(t, dir, NULL, 0);
    }
}

void gfsi_names_asked_ticket(struct gfsi_names *t, uint64_t id, uint64_t node)
{
    struct gfsi_names_dir *dir = gfsi_names_dir_find(t, id);
    const struct gfsi_name *name = gfsi_names_node_find(t, node);

    if (dir != NULL && name == NULL) {
        dir->misses++;
    } else if (dir != NULL && name->kind == GFSI_NAME_KNOWN && !name->ticket) {
        dir->ticketless++;
    }
}

/* The name before the first file without a ticket; NULL: all have one. */
static const char *ticketed_until(const struct gfsi_names_dir *dir)
{
    for (size_t i = 0; i < dir->n; i++) {
        if (dir->names[i]->kind == GFSI_NAME_KNOWN && !dir->names[i]->ticket) {
            return i > 0 ? dir->names[i - 1]->bytes : "";
        }
    }
    return NULL;
}

bool gfsi_names_wants_list(struct gfsi_names *t, uint64_t id, const char **out_after)
{
    struct gfsi_names_dir *dir = gfsi_names_dir_find(t, id);

    /* Files are opened in any order, so the pages come in the order of their names. */
    if (dir != NULL && dir->complete && dir->window == NULL && dir->ticketless >= TICKETS) {
        const char *after = ticketed_until(dir);
        *out_after = after;
        return after != NULL;
    }
    if (dir == NULL || dir->complete ||
        (dir->window != NULL ? dir->window->ascents < ASCENTS : dir->misses < MISSES)) {
        return false;
    }
    *out_after = dir->window != NULL ? dir->window->missed : dir->covered;
    return true;
}

/* ---- own changes ---------------------------------------------------------------------------- */

static struct gfsi_names_slot *slot_at(struct gfsi_names *t, const struct gfsi_names_change *change,
                                       unsigned i)
{
    return change->touched[i].dir != 0
               ? gfsi_names_slot_of(t, change->touched[i].dir, change->touched[i].name)
               : gfsi_names_slot_node(t, change->touched[i].node);
}

static void touch(struct gfsi_names *t, struct gfsi_names_change *change, uint64_t dir,
                  const char *name, uint64_t node)
{
    const unsigned i = change->n;

    if (i == GFSI_NAMES_TOUCHED_MAX) {
        return;
    }
    change->touched[i].dir = dir;
    change->touched[i].name = name;
    change->touched[i].node = node;
    struct gfsi_names_slot *slot = slot_at(t, change, i);
    change->touched[i].alone = slot->busy++ == 0;
    change->touched[i].stamp = slot->stamp = ++t->stamps;
    if (dir != 0) {
        gfsi_names_slot_of(t, dir, "")->busy++;
    }
    change->n++;
}

void gfsi_names_touch(struct gfsi_names *t, struct gfsi_names_change *change, uint64_t dir,
                      const char *name)
{
    touch(t, change, dir, name, 0);
}

void gfsi_names_touch_node(struct gfsi_names *t, struct gfsi_names_change *change, uint64_t node)
{
    touch(t, change, 0, NULL, node);
}

/* Answers of before the change are not kept any more. Its answer also says what the directory is like. */
static void raise_floor(struct gfsi_names_dir *dir, uint64_t index)
{
    dir->floor = index > dir->floor ? index : dir->floor;
    dir->self_floor = index > dir->self_floor ? index : dir->self_floor;
    dir->self_old = dir->self_old || (dir->self != NULL && dir->self->index < index);
}

static void changed_node(struct gfsi_names *t, uint64_t node, uint64_t index)
{
    struct gfsi_name *name = gfsi_names_node_find(t, node);
    struct gfsi_names_dir *dir = gfsi_names_dir_find(t, node);

    if (name != NULL) {
        name->dir->floor = index > name->dir->floor ? index : name->dir->floor;
        if (name->kind == GFSI_NAME_KNOWN) {
            gfsi_names_unknow(t, name);
        }
    }
    if (dir != NULL) {
        raise_floor(dir, index);
    }
}

/* A directory that has lost its name has a lease of its own, which nothing recalls. */
static void changed_name(struct gfsi_names *t, struct gfsi_names_dir *dir, const char *name,
                         uint64_t index)
{
    bool found;
    const size_t at = gfsi_names_at(dir, name, &found);
    struct gfsi_names_dir *child = found ? gfsi_names_dir_find(t, dir->names[at]->node.key) : NULL;

    if (child != NULL) {
        raise_floor(child, index);
    }
    gfsi_names_put(t, dir, name, GFSI_NAME_UNKNOWN, NULL, 0);
    raise_floor(dir, index);
}

void gfsi_names_changed(struct gfsi_names *t, struct gfsi_names_change *change, uint64_t index)
{
    t->changed = index > t->changed ? index : t->changed;
    t->stamps++; /* a directory that a pending Delegate finds empty may no longer be */
    for (unsigned i = 0; i < change->n; i++) {
        const uint64_t id = change->touched[i].dir;
        struct gfsi_names_slot *slot = slot_at(t, change, i);

        slot->busy--;
        change->touched[i].alone =
            change->touched[i].alone && slot->busy == 0 && slot->stamp == change->touched[i].stamp;
        if (id != 0) {
            gfsi_names_slot_of(t, id, "")->busy--;
        }
        struct gfsi_names_dir *dir = gfsi_names_dir_find(t, id);
        if (index != 0 && id == 0) {
            changed_node(t, change->touched[i].node, index);
        } else if (index != 0 && dir != NULL) {
            changed_name(t, dir, change->touched[i].name, index);
        }
    }
}

/* Whether a later change may have made the answer to this one old: that of the name was seen then, that of its
 * attributes may not have been. */
static bool is_late(const struct gfsi_names_dir *dir, const struct gfsi_names_change *change,
                    const char *name, uint64_t index)
{
    for (unsigned i = 0; i < change->n; i++) {
        if (change->touched[i].dir == dir->id && strcmp(change->touched[i].name, name) == 0) {
            return index < dir->attr_floor;
        }
    }
    return index < dir->floor;
}

void gfsi_names_result(struct gfsi_names *t, const struct gfsi_names_change *change, uint64_t id,
                       const char *name, const Goosefs__V1__FileInfo *info, uint64_t index)
{
    struct gfsi_names_dir *dir = gfsi_names_dir_find(t, id);
    bool alone = change->n > 0;

    for (unsigned i = 0; i < change->n; i++) {
        alone = alone && change->touched[i].alone;
    }
    if (dir == NULL || index == 0) {
        return;
    }
    const bool late = is_late(dir, change, name, index);
    dir->floor = index > dir->floor ? index : dir->floor;
    if (change->n > 0 && change->touched[0].dir == 0 && index > dir->attr_floor) {
        dir->attr_floor = index;
    }
    /* The answer to a retry has the retry's index, and does not tell whether the removed name was taken again before the grant.
     * Programs cannot take hidden names. */
    const bool covered = index >= dir->from && (info != NULL || gfs_name_is_hidden(name) ||
                                                dir->added < change->touched[0].stamp);
    if (alone && !late && covered) {
        put(t, dir, name, info, index, change->writes);
    }
}
