/* Directories, their names, and the memory that they take. */
#include "dircache/names_table_priv.h"

#include <stdlib.h>
#include <string.h>

#include <gfs/base/dentry.h>
#include <gfs/base/err.h>
#include <gfs/base/hash.h>

#define MALLOC_BYTES  16 /* that each allocation costs in addition */
#define FILTER_SHARE  8  /* of `dir_max` */
#define EVICTED_SHARE 16 /* of a full directory's names go at a time */

int gfsi_names_new(const struct gfsi_names_opts *opts, struct gfsi_names **out)
{
    struct gfsi_names *t = calloc(1, sizeof(*t));

    if (t == NULL) {
        return GFS_ENOMEM;
    }
    t->opts = *opts;
    t->opts.dir_max = opts->dir_max != 0 ? opts->dir_max : opts->bytes_max / 4 * 3;
    t->asked = UINT64_MAX;
    TAILQ_INIT(&t->by_use);
    *out = t;
    return 0;
}

void gfsi_names_free(struct gfsi_names *t)
{
    if (t != NULL) {
        gfsi_names_recall(t, 0, INT64_MAX);
        gfs_map_fini(&t->dirs);
        gfs_map_fini(&t->nodes);
        free(t);
    }
}

int64_t gfsi_names_kernel_until(const struct gfsi_names *t)
{
    return t->kernel_names_until;
}

size_t gfsi_names_bytes(const struct gfsi_names *t)
{
    return t->bytes;
}

uint64_t gfsi_names_hash(uint64_t dir, const char *name)
{
    const uint64_t hash = gfs_hash_text(gfs_hash_bytes(GFS_HASH_INIT, &dir, sizeof(dir)), name);

    return hash ^ hash >> 32;
}

struct gfsi_names_slot *gfsi_names_slot_of(struct gfsi_names *t, uint64_t dir, const char *name)
{
    return &t->slots[gfsi_names_hash(dir, name) % GFSI_NAMES_SLOTS];
}

struct gfsi_names_slot *gfsi_names_slot_node(struct gfsi_names *t, uint64_t node)
{
    const uint64_t hash = gfs_hash_bytes(GFS_HASH_INIT, &node, sizeof(node));

    return &t->slots[(hash ^ hash >> 32) % GFSI_NAMES_SLOTS];
}

/* ---- one name ------------------------------------------------------------------------------- */

static size_t size_of(const struct gfsi_name *name)
{
    return sizeof(*name) + name->name_length + 1 + name->length + MALLOC_BYTES;
}

static struct gfsi_name *name_new(const char *name, enum gfsi_name_kind kind,
                                  const Goosefs__V1__FileInfo *info, uint64_t index)
{
    const size_t name_length = strlen(name);
    const size_t length = info != NULL ? goosefs__v1__file_info__get_packed_size(info) : 0;

    if (name_length > NAME_MAX || length > GFSI_NAMES_INFO_MAX) {
        return NULL;
    }
    struct gfsi_name *new = malloc(sizeof(*new) + name_length + 1 + length);
    if (new == NULL) {
        return NULL;
    }
    *new = (struct gfsi_name){.index = index,
                              .length = (uint16_t)length,
                              .name_length = (uint8_t)name_length,
                              .kind = (uint8_t)kind,
                              .ticket = info != NULL && info->ticket.len > 0,
                              .directory = info != NULL && info->directory};
    memcpy(new->bytes, name, name_length + 1);
    if (info != NULL) {
        goosefs__v1__file_info__pack(info, (uint8_t *)new->bytes + name_length + 1);
    }
    return new;
}

/* Frees one that is in no list of names any more. */
static void drop(struct gfsi_names *t, struct gfsi_name *name)
{
    if (name->told_until > t->now && t->opts.lose != NULL) {
        t->opts.lose(t->opts.arg, name->node.key != 0 ? name->node.key : name->dir->id);
    }
    if (name->node.key != 0) {
        gfs_map_remove(&t->nodes, &name->node);
    }
    name->dir->n_unknown -= name->kind == GFSI_NAME_UNKNOWN;
    name->dir->bytes -= size_of(name);
    t->bytes -= size_of(name);
    free(name);
}

static void take_in(struct gfsi_names *t, struct gfsi_names_dir *dir, struct gfsi_name *name,
                    uint64_t node)
{
    name->dir = dir;
    if (node != 0) {
        gfs_map_insert(&t->nodes, &name->node, node);
    }
    dir->n_unknown += name->kind == GFSI_NAME_UNKNOWN;
    dir->bytes += size_of(name);
    t->bytes += size_of(name);
}

struct gfsi_name *gfsi_names_node_find(const struct gfsi_names *t, uint64_t node)
{
    struct gfsi_name *found = NULL;

    GFS_MAP_EACH_OF (n, &t->nodes, node, struct gfsi_name, node) {
        if (found == NULL || n->kind == GFSI_NAME_KNOWN) {
            found = n;
        }
    }
    return found;
}

size_t gfsi_names_at(const struct gfsi_names_dir *dir, const char *name, bool *out_found)
{
    size_t low = 0;
    size_t high = dir->n;

    *out_found = false;
    /* Listings and most writers come in the order of names. */
    if (high > 0 && strcmp(dir->names[high - 1]->bytes, name) < 0) {
        return high;
    }
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        const int order = strcmp(dir->names[middle]->bytes, name);

        if (order == 0) {
            *out_found = true;
            return middle;
        }
        low = order < 0 ? middle + 1 : low;
        high = order < 0 ? high : middle;
    }
    return low;
}

bool gfsi_names_is_covered(const struct gfsi_names_dir *dir, const char *name)
{
    return dir->complete ||
           (dir->evicted != NULL && !gfsi_name_filter_may_have(dir->evicted, name)) ||
           (strcmp(name, dir->covered) <= 0 &&
            (dir->window == NULL || strcmp(name, dir->window->after) > 0));
}

bool gfsi_names_goes_on(const struct gfsi_names_dir *dir, const char *after)
{
    return dir->complete || (strcmp(after, dir->covered) <= 0 &&
                             (dir->window == NULL || strcmp(after, dir->window->after) >= 0));
}

/* Nothing can be said of names that are not here. */
static void uncover(struct gfsi_names_dir *dir)
{
    dir->complete = false;
    dir->covered[0] = '\0';
}

static void drop_filter(struct gfsi_names *t, struct gfsi_names_dir *dir)
{
    t->bytes -= dir->evicted != NULL ? dir->evicted->size : 0;
    free(dir->evicted);
    dir->evicted = NULL;
}

static bool make_room(struct gfsi_names *t, struct gfsi_names_dir *dir)
{
    if (dir->n < dir->room) {
        return true;
    }
    const size_t room = dir->room > 0 ? dir->room * 2 : 8;
    struct gfsi_name **names = realloc((void *)dir->names, room * sizeof(*names));
    if (names != NULL) {
        t->bytes += (room - dir->room) * sizeof(*names);
        dir->names = names;
        dir->room = room;
    }
    return names != NULL;
}

/* What the kernel may believe of a node is watched as long as the node has this name. */
static void inherit(struct gfsi_name *name, uint64_t node, struct gfsi_name *before)
{
    if (name != NULL && node == before->node.key) {
        name->told_until = before->told_until;
        before->told_until = 0;
    }
}

void gfsi_names_put(struct gfsi_names *t, struct gfsi_names_dir *dir, const char *name,
                    enum gfsi_name_kind kind, const Goosefs__V1__FileInfo *info, uint64_t index)
{
    bool found;
    const size_t at = gfsi_names_at(dir, name, &found);
    /* Where all names are known, one that is absent needs no place. */
    const bool wanted = kind != GFSI_NAME_ABSENT || !gfsi_names_is_covered(dir, name);
    struct gfsi_name *new = wanted ? name_new(name, kind, info, index) : NULL;
    uint64_t node = info == NULL ? 0 : t->opts.by_inode ? info->id : info->node;

    if (found) {
        node = kind == GFSI_NAME_UNKNOWN ? dir->names[at]->node.key : node;
        inherit(new, node, dir->names[at]);
        drop(t, dir->names[at]);
    } else if (new != NULL && make_room(t, dir)) {
        memmove((void *)(dir->names + at + 1), (void *)(dir->names + at),
                (dir->n - at) * sizeof(*dir->names));
        dir->n++;
        found = true;
    }
    if (new != NULL && found) {
        dir->names[at] = new;
        take_in(t, dir, new, node);
        return;
    }
    free(new);
    if (found) {
        dir->n--;
        memmove((void *)(dir->names + at), (void *)(dir->names + at + 1),
                (dir->n - at) * sizeof(*dir->names));
    }
    if (wanted) {
        uncover(dir);
        drop_filter(t, dir);
    }
}

void gfsi_names_put_self(struct gfsi_names *t, struct gfsi_names_dir *dir,
                         const Goosefs__V1__FileInfo *info, uint64_t index)
{
    struct gfsi_name *new = info != NULL ? name_new("", GFSI_NAME_KNOWN, info, index) : NULL;

    if (dir->self != NULL) {
        inherit(new, 0, dir->self);
        drop(t, dir->self);
    }
    dir->self = new;
    dir->self_old = false;
    if (new != NULL) {
        take_in(t, dir, new, 0);
    }
}

void gfsi_names_unknow(struct gfsi_names *t, struct gfsi_name *name)
{
    struct gfsi_names_dir *dir = name->dir;
    char copy[NAME_MAX + 1];

    memcpy(copy, name->bytes, (size_t)name->name_length + 1);
    gfsi_names_put(t, dir, copy, GFSI_NAME_UNKNOWN, NULL, 0);
}

static void drop_first(struct gfsi_names *t, struct gfsi_names_dir *dir, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (dir->evicted != NULL && dir->names[i]->kind != GFSI_NAME_ABSENT) {
            gfsi_name_filter_add(dir->evicted, dir->names[i]->bytes);
        }
        drop(t, dir->names[i]);
    }
    dir->n -= n;
    memmove((void *)dir->names, (void *)(dir->names + n), dir->n * sizeof(*dir->names));
}

void gfsi_names_evict(struct gfsi_names *t, uint64_t id)
{
    struct gfsi_names_dir *dir = gfsi_names_dir_find(t, id);

    if (dir == NULL || dir->n == 0 || dir->bytes <= t->opts.dir_max) {
        return;
    }

    if (dir->complete && dir->evicted == NULL) {
        dir->evicted = gfsi_name_filter_new(t->opts.dir_max / FILTER_SHARE + 1);
        t->bytes += dir->evicted != NULL ? dir->evicted->size : 0;
    }
    drop_first(t, dir, dir->n / EVICTED_SHARE + 1);
    uncover(dir);
}

bool gfsi_names_make_window(struct gfsi_names *t, struct gfsi_names_dir *dir, const char *after)
{
    const bool full = dir->bytes > t->opts.dir_max;

    if (dir->window == NULL && !full) {
        return true;
    }
    if (dir->window == NULL) {
        dir->window = calloc(1, sizeof(*dir->window));
        t->bytes += dir->window != NULL ? sizeof(*dir->window) : 0;
    }
    if (dir->window == NULL) {
        return false;
    }
    dir->window->ascents = 0;
    if (!gfsi_names_goes_on(dir, after)) {
        drop_first(t, dir, dir->n);
        memcpy(dir->window->after, after, strlen(after) + 1);
        memcpy(dir->covered, after, strlen(after) + 1);
    } else if (full && dir->n > 0) {
        const size_t n = dir->n - dir->n / 2;
        const struct gfsi_name *last = dir->names[n - 1];

        if (strcmp(last->bytes, dir->window->after) > 0) {
            memcpy(dir->window->after, last->bytes, last->name_length + 1u);
        }
        drop_first(t, dir, n);
        dir->complete = false;
    }
    return true;
}

/* ---- directories ---------------------------------------------------------------------------- */

struct gfsi_names_dir *gfsi_names_dir_find(const struct gfsi_names *t, uint64_t id)
{
    return GFS_MAP_FIND(&t->dirs, id, struct gfsi_names_dir, link);
}

bool gfsi_names_is_leased(const struct gfsi_names *t, uint64_t id, int64_t now)
{
    const struct gfsi_names_dir *dir = gfsi_names_dir_find(t, id);

    return dir != NULL && !dir->unleased && now < t->until && now < dir->fresh_until;
}

struct gfsi_names_dir *gfsi_names_dir_use(struct gfsi_names *t, uint64_t id, int64_t now)
{
    struct gfsi_names_dir *dir = gfsi_names_dir_find(t, id);

    t->now = now;
    if (dir == NULL || now >= t->until || now >= dir->fresh_until) {
        return NULL;
    }
    TAILQ_REMOVE(&t->by_use, dir, by_use);
    TAILQ_INSERT_TAIL(&t->by_use, dir, by_use);
    return dir;
}

static void dir_free(struct gfsi_names *t, struct gfsi_names_dir *dir)
{
    const int64_t expiry = gfs_dentry_expiry(dir->names_told, t->opts.kernel_name_ns, t->now);

    gfs_map_remove(&t->dirs, &dir->link);
    TAILQ_REMOVE(&t->by_use, dir, by_use);
    t->kernel_names_until = expiry != 0 ? expiry : t->kernel_names_until;

    for (size_t i = 0; i < dir->n; i++) {
        drop(t, dir->names[i]);
    }
    if (dir->self != NULL) {
        drop(t, dir->self);
    }
    t->bytes -= dir->room * sizeof(*dir->names) + sizeof(*dir) + MALLOC_BYTES;
    t->bytes -= dir->window != NULL ? sizeof(*dir->window) : 0;
    drop_filter(t, dir);
    free(dir->window);
    free((void *)dir->names);
    free(dir);
}

/* ---- the lease ------------------------------------------------------------------------------ */

void gfsi_names_extend(struct gfsi_names *t, int64_t until)
{
    t->until = until > t->until ? until : t->until;
}

struct gfsi_names_dir *gfsi_names_dir_add(struct gfsi_names *t, uint64_t id, uint64_t index,
                                          int64_t fresh_until)
{
    struct gfsi_names_dir *dir = calloc(1, sizeof(*dir));

    if (dir == NULL) {
        return NULL;
    }
    /* Nothing recalls a change of this client, and one may have ended while the grant was on its way. */
    const uint64_t floor = t->changed > index ? t->changed : index;

    *dir = (struct gfsi_names_dir){.id = id,
                                   .added = t->stamps,
                                   .from = index,
                                   .floor = floor,
                                   .self_floor = floor,
                                   .fresh_until = fresh_until};
    gfs_map_insert(&t->dirs, &dir->link, id);
    TAILQ_INSERT_TAIL(&t->by_use, dir, by_use);
    t->bytes += sizeof(*dir) + MALLOC_BYTES;
    return dir;
}

void gfsi_names_grant(struct gfsi_names *t, uint64_t id, uint64_t index, int64_t fresh_until)
{
    struct gfsi_names_dir *dir = gfsi_names_dir_find(t, id);

    if (dir != NULL && dir->unleased && dir->fresh_until <= t->now) {
        dir_free(t, dir);     /* its delegation may have been ended by the leader */
    } else if (dir != NULL) { /* it was leased or delegated all the time */
        dir->unleased = false;
        dir->fresh_until = fresh_until > dir->fresh_until ? fresh_until : dir->fresh_until;
        return;
    }

    gfsi_names_dir_add(t, id, index, fresh_until);
}

void gfsi_names_recall(struct gfsi_names *t, uint64_t id, int64_t now)
{
    struct gfsi_names_dir *dir;

    t->now = now;
    if (id != 0) {
        dir = gfsi_names_dir_find(t, id);
        if (dir != NULL) {
            dir_free(t, dir);
        }
        return;
    }
    while ((dir = TAILQ_FIRST(&t->by_use)) != NULL) {
        dir_free(t, dir);
    }
}

void gfsi_names_reset(struct gfsi_names *t, int64_t now)
{
    gfsi_names_recall(t, 0, now);
    t->changed = 0;
}

void gfsi_names_distrust(struct gfsi_names *t, int64_t now)
{
    struct gfsi_names_dir *next;

    t->now = now;
    for (struct gfsi_names_dir *dir = TAILQ_FIRST(&t->by_use); dir != NULL; dir = next) {
        next = TAILQ_NEXT(dir, by_use);
        if (dir->unleased) {
            dir_free(t, dir);
        }
    }
}

void gfsi_names_trim(struct gfsi_names *t, int64_t now)
{
    t->now = now;
    while (t->bytes > t->opts.bytes_max || t->dirs.n > GFSI_NAMES_DIRS_MAX) {
        dir_free(t, TAILQ_FIRST(&t->by_use));
    }
}
