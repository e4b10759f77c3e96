#include "store/packs.h"

#include <stdlib.h>

#include "store/store_priv.h"

#define FIRST_ROOM 64
#define SPARSE     4 /* a pack is nearly empty with less than one wanted file in so many */

/* ---- the table of files --------------------------------------------------------------------- */

/* Of a file in a bucket's chain; 0 is its end. */
static uint32_t id_of(const struct gfsi_worker_pack *pack, uint32_t number)
{
    return ((pack->slot << 16) | number) + 1;
}

static struct gfsi_worker_packed *packed_of(const struct gfsi_worker_packs *packs, uint32_t id,
                                            struct gfsi_worker_place *out)
{
    *out = (struct gfsi_worker_place){.pack = packs->slots[(id - 1) >> 16],
                                      .number = (id - 1) & 0xffff};
    return &out->pack->files[out->number];
}

/* A multiplicative hash (Knuth, TAOCP 6.4): inode ids are consecutive. */
static uint32_t *bucket_of(struct gfsi_worker_packs *packs, uint64_t inode_id)
{
    return &packs->buckets[(inode_id * UINT64_C(0x9E3779B97F4A7C15)) >> 44];
}
_Static_assert(GFSI_PACK_BUCKETS == UINT64_C(1) << (64 - 44), "a hash has 20 bits");

/* version_id 0: any. */
static struct gfsi_worker_packed *find(struct gfsi_worker_packs *packs, uint64_t inode_id,
                                       uint64_t version_id, struct gfsi_worker_place *out)
{
    for (uint32_t id = *bucket_of(packs, inode_id); id != 0;) {
        struct gfsi_worker_packed *file = packed_of(packs, id, out);

        if (file->inode_id == inode_id && (version_id == 0 || file->version_id == version_id)) {
            return file;
        }
        id = file->next;
    }
    return NULL;
}

static void unlink_from_bucket(struct gfsi_worker_packs *packs, struct gfsi_worker_pack *pack,
                               uint32_t number)
{
    const struct gfsi_worker_packed *file = &pack->files[number];
    uint32_t *at = bucket_of(packs, file->inode_id);
    struct gfsi_worker_place place;

    while (*at != id_of(pack, number)) {
        at = &packed_of(packs, *at, &place)->next;
    }
    *at = file->next;
}

bool gfsi_worker_packs_find(struct gfsi_worker_store *store,
                            const struct gfsi_worker_target *target, bool read,
                            struct gfsi_worker_place *out)
{
    if (target->file_length > store->config.small_max) {
        return false;
    }

    struct gfsi_worker_place place;
    struct gfsi_worker_packed *file =
        find(store->packs, target->inode_id, target->version_id, &place);

    if (file == NULL || file->length != target->file_length) {
        return false;
    }
    if (target->loads && file->extra) { /* a load makes a home copy, which needs another pack */
        gfsi_worker_packs_drop(store, target->inode_id, target->version_id);
        return false;
    }
    gfsi_worker_object_use(&place.pack->object);
    file->read = file->read || read ? 1 : 0;
    *out = place;
    return true;
}

/* ---- files go ------------------------------------------------------------------------------- */

static void drop_file(struct gfsi_worker_pack *pack, uint32_t number)
{
    struct gfsi_worker_store *store = pack->object.store;
    struct gfsi_worker_packed *file = &pack->files[number];

    if (file->dropped) {
        return;
    }
    unlink_from_bucket(store->packs, pack, number);
    file->dropped = 1;
    if (file->loaded && !file->read) {
        gfs_metric_add(store->metrics.unused_bytes, file->length);
    }
    gfsi_worker_version_note_gone(store, file->inode_id, file->version_id);
    pack->n_wanted--;
    pack->recorded = number < pack->recorded ? number : pack->recorded;
    gfs_metric_set(store->metrics.packed, (int64_t)--store->packs->n_files);
}

void gfsi_worker_place_drop(const struct gfsi_worker_place *place)
{
    if (place->pack != NULL) {
        drop_file(place->pack, place->number);
        gfsi_worker_object_mark_stale(&place->pack->object);
    }
}

/* Whether a pack's few files are not worth the memory of its other records. */
static bool is_wasteful(const struct gfsi_worker_pack *pack)
{
    const struct gfsi_worker_packs *packs = pack->object.store->packs;

    return packs->n_records - packs->n_files > GFSI_PACK_DROPPED_MAX &&
           pack->n_wanted < pack->n / SPARSE && pack->object.state == GFSI_STATE_CLEAN &&
           pack->object.space.priority != GFSI_PRIORITY_SPARED && pack->object.space.pins == 0;
}

void gfsi_worker_packs_drop(struct gfsi_worker_store *store, uint64_t inode_id, uint64_t version_id)
{
    struct gfsi_worker_place place;

    while (find(store->packs, inode_id, version_id, &place) != NULL) {
        gfsi_worker_place_drop(&place);
        if (is_wasteful(place.pack)) {
            gfsi_worker_object_leave(&place.pack->object);
        } else {
            gfsi_worker_object_settle(&place.pack->object);
        }
    }
}

void gfsi_worker_packs_make_way(struct gfsi_worker_store *store, uint64_t inode_id,
                                uint64_t version_id)
{
    struct gfsi_worker_place place;
    unsigned versions = 0;

    gfsi_worker_packs_drop(store, inode_id, version_id);
    for (uint32_t id = *bucket_of(store->packs, inode_id); id != 0;) { /* newest first */
        const struct gfsi_worker_packed *file = packed_of(store->packs, id, &place);

        if (file->inode_id == inode_id && ++versions == GFSI_PACK_VERSIONS_MAX) {
            gfsi_worker_packs_drop(store, inode_id, file->version_id);
            return;
        }
        id = file->next;
    }
}

/* ---- a pack as an object -------------------------------------------------------------------- */

static bool is_empty(const struct gfsi_worker_object *object)
{
    return ((const struct gfsi_worker_pack *)object)->n_wanted == 0;
}

static void detach(struct gfsi_worker_object *object)
{
    struct gfsi_worker_pack *pack = (struct gfsi_worker_pack *)object;
    struct gfsi_worker_dir *dir = object->dir;

    dir->filling = dir->filling == pack ? NULL : dir->filling;
    dir->sparing = dir->sparing == pack ? NULL : dir->sparing;
    dir->copying = dir->copying == pack ? NULL : dir->copying;
    for (uint32_t i = 0; i < pack->n; i++) {
        drop_file(pack, i);
    }
    object->store->packs->n_records -= pack->n;
}

static void free_pack(struct gfsi_worker_object *object)
{
    struct gfsi_worker_pack *pack = (struct gfsi_worker_pack *)object;

    object->store->packs->slots[pack->slot] = NULL;
    free(pack->files);
    free(pack);
}

static const struct gfsi_worker_object_type type = {
    .kind = GFSI_KIND_PACK,
    .path = gfsi_worker_pack_path,
    .is_empty = is_empty,
    .record = gfsi_worker_pack_write_records,
    .detach = detach,
    .unlink_sidecar = gfsi_worker_pack_unlink_records,
    .scrub = gfsi_worker_pack_scrub,
    .free = free_pack,
};

uint64_t gfsi_worker_pack_cost(uint32_t end, uint32_t files)
{
    return gfsi_worker_space_round(end) +
           gfsi_worker_space_round((uint64_t)files * GFSI_PACK_RECORD);
}

struct gfsi_worker_pack *gfsi_worker_pack_new(struct gfsi_worker_dir *dir, uint64_t seq)
{
    struct gfsi_worker_packs *packs = dir->store->packs;
    uint32_t slot = 0;

    while (slot < packs->n_slots && packs->slots[slot] != NULL) {
        slot++;
    }

    struct gfsi_worker_pack *pack = slot < GFSI_PACKS_MAX ? calloc(1, sizeof(*pack)) : NULL;

    if (pack == NULL) {
        return NULL;
    }
    gfsi_worker_object_init(&pack->object, &type, dir);
    gfsi_worker_object_move(&pack->object, GFSI_STATE_FILLING);
    gfsi_worker_object_pin(&pack->object);
    pack->seq = seq;
    pack->slot = slot;
    packs->slots[slot] = pack;
    packs->n_slots += slot == packs->n_slots ? 1 : 0;
    return pack;
}

static struct gfsi_worker_pack **newest_of(struct gfsi_worker_dir *dir,
                                           enum gfsi_worker_priority priority)
{
    return priority == GFSI_PRIORITY_SPARED  ? &dir->sparing
           : priority == GFSI_PRIORITY_EXTRA ? &dir->copying
                                             : &dir->filling;
}

void gfsi_worker_pack_install(struct gfsi_worker_pack *pack, enum gfsi_worker_priority priority)
{
    struct gfsi_worker_dir *dir = pack->object.dir;
    struct gfsi_worker_pack **newest = newest_of(dir, priority);

    if (priority == GFSI_PRIORITY_EXTRA) { /* a spared pack gets its priority with its mark */
        gfsi_worker_space_rank(&dir->space, &pack->object.space, priority);
    }
    if (*newest != NULL) {
        gfsi_worker_object_move(&(*newest)->object, GFSI_STATE_CLEAN);
    }
    *newest = pack;
}

/* ---- files come ----------------------------------------------------------------------------- */

bool gfsi_worker_packs_reserve(struct gfsi_worker_dir *dir, uint32_t length,
                               enum gfsi_worker_priority priority, struct gfsi_worker_room *out)
{
    struct gfsi_worker_pack *pack = *newest_of(dir, priority);

    if (pack != NULL && pack->taken < GFSI_PACK_FILES_MAX &&
        (pack->end == 0 || pack->end + length <= dir->store->config.pack_size)) {
        gfsi_worker_object_use(&pack->object);
    } else if ((pack = gfsi_worker_pack_new(dir, ++dir->store->next_seq)) != NULL) {
        gfsi_worker_pack_install(pack, priority);
    } else {
        return false;
    }

    const uint64_t cost = gfsi_worker_pack_cost(pack->end + length, pack->taken + 1) -
                          gfsi_worker_pack_cost(pack->end, pack->taken);

    if (!gfsi_worker_space_reserve(&dir->space, cost)) {
        gfsi_worker_object_unpin(&pack->object);
        return false;
    }
    gfsi_worker_space_charge(&dir->space, &pack->object.space, cost);
    *out = (struct gfsi_worker_room){.pack = pack, .offset = pack->end, .length = length};
    pack->end += length;
    pack->taken++;
    return true;
}

static bool has_room(struct gfsi_worker_pack *pack)
{
    uint32_t wanted = pack->n_room + pack->n_room / 4 + FIRST_ROOM;

    if (pack->n < pack->n_room) {
        return true;
    }

    void *files = realloc(pack->files, wanted * sizeof(*pack->files));

    if (files != NULL) {
        pack->files = files;
        pack->n_room = wanted;
    }
    return files != NULL;
}

bool gfsi_worker_pack_add(struct gfsi_worker_pack *pack, const struct gfsi_worker_packed *file)
{
    struct gfsi_worker_store *store = pack->object.store;

    if (!has_room(pack)) {
        return false;
    }

    struct gfsi_worker_packed *added = &pack->files[pack->n++];
    uint32_t *bucket = bucket_of(store->packs, file->inode_id);

    *added = *file;
    added->change = ++store->change;
    store->packs->n_records++;
    if (!file->dropped) {
        added->next = *bucket;
        *bucket = id_of(pack, pack->n - 1);
        pack->n_wanted++;
        gfs_metric_set(store->metrics.packed, (int64_t)++store->packs->n_files);
    }
    return true;
}

bool gfsi_worker_packs_enter(const struct gfsi_worker_room *room, uint64_t inode_id,
                             uint64_t version_id, bool loaded, struct gfsi_worker_place *out)
{
    const struct gfsi_worker_packed file = {
        .inode_id = inode_id,
        .version_id = version_id,
        .offset = room->offset,
        .crc = room->crc,
        .length = room->length,
        .checked = 1,
        .loaded = loaded ? 1 : 0,
        .extra = gfsi_worker_object_is_extra(&room->pack->object) ? 1 : 0};

    if (gfsi_worker_object_is_leaving(&room->pack->object)) {
        return false;
    }
    gfsi_worker_packs_make_way(room->pack->object.store, inode_id, version_id);
    if (!gfsi_worker_pack_add(room->pack, &file)) {
        return false;
    }
    gfsi_worker_object_mark_stale(&room->pack->object);
    *out = (struct gfsi_worker_place){.pack = room->pack, .number = room->pack->n - 1};
    return true;
}

/* ---- what the masters have to hear of ------------------------------------------------------- */

/* Its first file that changed after `since`, or n. */
static uint32_t first_after(const struct gfsi_worker_pack *pack, uint64_t since)
{
    uint32_t from = 0;
    uint32_t to = pack->n;

    while (from < to) {
        uint32_t middle = from + (to - from) / 2;

        if (pack->files[middle].change > since) {
            to = middle;
        } else {
            from = middle + 1;
        }
    }
    return from;
}

/* The pack with the first change after `since`. *before: that of the next pack. */
static const struct gfsi_worker_pack *next_pack(const struct gfsi_worker_packs *packs,
                                                uint64_t since, uint32_t *number, uint64_t *before)
{
    const struct gfsi_worker_pack *found = NULL;
    uint64_t first = UINT64_MAX;

    *before = UINT64_MAX;
    for (uint32_t i = 0; i < packs->n_slots; i++) {
        const struct gfsi_worker_pack *pack = packs->slots[i];

        if (pack == NULL || pack->n == 0 || pack->files[pack->n - 1].change <= since) {
            continue;
        }

        uint32_t at = first_after(pack, since);
        uint64_t change = pack->files[at].change;

        if (change < first) {
            *before = first;
            first = change;
            found = pack;
            *number = at;
        } else if (change < *before) {
            *before = change;
        }
    }
    return found;
}

size_t gfsi_worker_packs_changes(const struct gfsi_worker_store *store, uint64_t since,
                                 struct gfsi_worker_changed *out, size_t max)
{
    const struct gfsi_worker_pack *pack = NULL;
    size_t n = 0;
    uint64_t before = 0;
    uint32_t at = 0;

    while (n < max && (pack = next_pack(store->packs, since, &at, &before)) != NULL) {
        for (; at < pack->n && n < max && pack->files[at].change < before; at++) {
            const struct gfsi_worker_packed *file = &pack->files[at];

            since = file->change;
            if (!file->dropped) {
                out[n++] = (struct gfsi_worker_changed){
                    .change = file->change,
                    .cached = {.inode_id = file->inode_id,
                               .version_id = file->version_id,
                               .bytes = file->length,
                               .extra_bytes = file->extra ? file->length : 0}};
            }
        }
    }
    return n;
}
