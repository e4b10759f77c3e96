#include "store/checksum_table.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/assert.h>
#include <gfs/base/auto.h>
#include <gfs/base/crc32c.h>

#define PAGE_UNITS      16
#define GROUP_UNITS_MIN ((UINT64_C(64) << 20) / GFSI_CHECKSUM_UNIT)
#define ONE_GROUP       (UINT64_C(1) << 62) /* units; more than any file has */

struct page {
    uint64_t number;
    uint32_t sums[PAGE_UNITS];
    uint8_t states[PAGE_UNITS];
};

struct group {
    uint64_t read;                     /* units from its start */
    uint32_t rest;                     /* its sum, without those of the units that were read */
    enum gfsi_worker_unit_state state; /* of its units that are in no page */
};

struct gfsi_worker_checksums {
    pthread_mutex_t mutex;
    atomic_uint refs;
    enum gfsi_worker_unit_state failed;
    struct page *pages; /* sorted */
    size_t n_pages;
    size_t capacity;
    uint64_t found_units; /* that the file had when the table was filled, and still has */
    uint64_t group_units;
    struct group *groups; /* of those units */
};

/* ---- sums ----------------------------------------------------------------------------------- */

static uint32_t shift(uint32_t value, uint64_t bytes)
{
    return gfs_crc32c_join(value, 0, bytes);
}

static uint32_t unshift(uint32_t value, uint64_t bytes)
{
    return shift(value, GFS_CRC32C_PERIOD - bytes % GFS_CRC32C_PERIOD);
}

static uint32_t crc_of_zeros(uint64_t len)
{
    return ~shift(UINT32_MAX, len);
}

uint32_t gfsi_worker_sum_of(const void *data, size_t len, uint64_t offset)
{
    return unshift(~gfs_crc32c(UINT32_MAX, data, len), offset + len); /* from a register of 0 */
}

uint32_t gfsi_worker_sum_to_crc(uint32_t sum, uint64_t offset, uint64_t len)
{
    return shift(sum, offset + len) ^ crc_of_zeros(len);
}

uint32_t gfsi_worker_sum_from_crc(uint32_t crc, uint64_t offset, uint64_t len)
{
    return unshift(crc ^ crc_of_zeros(len), offset + len);
}

/* ---- the table ------------------------------------------------------------------------------ */

struct gfsi_worker_checksums *gfsi_worker_checksums_new(void)
{
    struct gfsi_worker_checksums *table = calloc(1, sizeof(*table));

    if (table != NULL) {
        pthread_mutex_init(&table->mutex, NULL);
        table->refs = 1;
        table->group_units = ONE_GROUP;
    }
    return table;
}

struct gfsi_worker_checksums *gfsi_worker_checksums_ref(struct gfsi_worker_checksums *table)
{
    table->refs++;
    return table;
}

void gfsi_worker_checksums_unref(struct gfsi_worker_checksums *table)
{
    if (table != NULL && --table->refs == 0) {
        pthread_mutex_destroy(&table->mutex);
        free(table->pages);
        free(table->groups);
        free(table);
    }
}

static uint64_t group_units_of(uint64_t length)
{
    uint64_t units = GROUP_UNITS_MIN;

    while (units * GFSI_CHECKSUM_GROUPS_MAX < gfsi_worker_units_of(length)) {
        units *= 2;
    }
    return units;
}

size_t gfsi_worker_checksums_count_groups(uint64_t length)
{
    const uint64_t size = group_units_of(length);

    return (size_t)((gfsi_worker_units_of(length) + size - 1) / size);
}

static bool set_groups(struct gfsi_worker_checksums *table, uint64_t length, const uint32_t *sums,
                       size_t n, enum gfsi_worker_unit_state state)
{
    struct group *groups = calloc(n, sizeof(*groups));

    if (groups == NULL) {
        return false;
    }
    for (size_t i = 0; i < n; i++) {
        groups[i] = (struct group){.rest = sums[i], .state = state};
    }
    free(table->groups);
    table->groups = groups;
    table->found_units = gfsi_worker_units_of(length);
    table->group_units = n == 1 ? ONE_GROUP : group_units_of(length);
    return true;
}

bool gfsi_worker_checksums_set_unknown(struct gfsi_worker_checksums *table, uint64_t length)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&table->mutex);

    return length == 0 || set_groups(table, length, &(uint32_t){0}, 1, GFSI_UNIT_UNKNOWN);
}

bool gfsi_worker_checksums_set_pending(struct gfsi_worker_checksums *table, uint64_t length,
                                       const uint32_t *sums, size_t n,
                                       enum gfsi_worker_unit_state failed)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&table->mutex);

    table->failed = failed;
    return set_groups(table, length, sums, n, GFSI_UNIT_PENDING);
}

/* ---- units; the static functions are called with the mutex ---------------------------------- */

/* The index of the unit's page, or of the first one behind it. */
static size_t find_page(const struct gfsi_worker_checksums *table, uint64_t unit)
{
    size_t low = 0;

    for (size_t high = table->n_pages; low < high;) {
        const size_t middle = low + (high - low) / 2;

        if (table->pages[middle].number < unit / PAGE_UNITS) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static bool has_page(const struct gfsi_worker_checksums *table, size_t index, uint64_t unit)
{
    return index < table->n_pages && table->pages[index].number == unit / PAGE_UNITS;
}

static uint64_t group_end(const struct gfsi_worker_checksums *table, uint64_t unit)
{
    const uint64_t end = (unit / table->group_units + 1) * table->group_units;

    return end < table->found_units ? end : table->found_units;
}

static uint64_t first_unread(const struct gfsi_worker_checksums *table, uint64_t unit)
{
    return unit - unit % table->group_units + table->groups[unit / table->group_units].read;
}

/* The state of a unit if it is in no page. The units up to *out_end have the same one. */
static enum gfsi_worker_unit_state state_without_page(const struct gfsi_worker_checksums *table,
                                                      uint64_t unit, uint64_t *out_end)
{
    if (unit >= table->found_units) {
        *out_end = UINT64_MAX;
        return GFSI_UNIT_HOLE;
    }

    const enum gfsi_worker_unit_state state = table->groups[unit / table->group_units].state;

    /* An unknown group has no sum to wait for, so what was read of it counts at once. */
    if (state == GFSI_UNIT_UNKNOWN && unit < first_unread(table, unit)) {
        *out_end = first_unread(table, unit);
        return GFSI_UNIT_HOLE;
    }
    *out_end = group_end(table, unit);
    return state;
}

/* The entry of a unit. The units up to *out_end have the same state. */
static struct gfsi_worker_unit look_up(const struct gfsi_worker_checksums *table, uint64_t unit,
                                       uint64_t *out_end)
{
    const enum gfsi_worker_unit_state state = state_without_page(table, unit, out_end);
    const size_t index = find_page(table, unit);

    if (state == GFSI_UNIT_PENDING) {
        return (struct gfsi_worker_unit){.state = state};
    }
    if (has_page(table, index, unit)) {
        const struct page *page = &table->pages[index];

        *out_end = unit + 1;
        return (struct gfsi_worker_unit){page->sums[unit % PAGE_UNITS],
                                         page->states[unit % PAGE_UNITS]};
    }
    if (index < table->n_pages && table->pages[index].number * PAGE_UNITS < *out_end) {
        *out_end = table->pages[index].number * PAGE_UNITS;
    }
    return (struct gfsi_worker_unit){.state = state};
}

struct gfsi_worker_unit gfsi_worker_checksums_get(struct gfsi_worker_checksums *table,
                                                  uint64_t unit)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&table->mutex);
    uint64_t end = 0;

    return look_up(table, unit, &end);
}

uint64_t gfsi_worker_checksums_next(struct gfsi_worker_checksums *table, uint64_t unit)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&table->mutex);

    for (uint64_t end = 0; unit != UINT64_MAX; unit = end) {
        const enum gfsi_worker_unit_state state = look_up(table, unit, &end).state;

        if (state != GFSI_UNIT_HOLE && state != GFSI_UNIT_UNKNOWN) {
            break;
        }
    }
    return unit;
}

/* Most files have one page, so the array starts with no spare room. */
bool gfsi_worker_checksums_reserve(struct gfsi_worker_checksums *table)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&table->mutex);

    if (table->n_pages < table->capacity) {
        return true;
    }

    const size_t capacity = table->capacity + table->capacity / 4 + 1;
    struct page *pages = reallocarray(table->pages, capacity, sizeof(*pages));

    if (pages != NULL) {
        table->pages = pages;
        table->capacity = capacity;
    }
    return pages != NULL;
}

static void put(struct gfsi_worker_checksums *table, uint64_t unit, struct gfsi_worker_unit entry)
{
    const size_t index = find_page(table, unit);
    struct page *page = &table->pages[index];

    if (!has_page(table, index, unit)) {
        GFS_ASSERT(table->n_pages < table->capacity);
        memmove(page + 1, page, (table->n_pages++ - index) * sizeof(*page));
        *page = (struct page){.number = unit / PAGE_UNITS};
        for (uint64_t i = 0, end = 0; i < PAGE_UNITS; i++) {
            const enum gfsi_worker_unit_state state =
                state_without_page(table, page->number * PAGE_UNITS + i, &end);

            page->states[i] = (uint8_t)(state == GFSI_UNIT_PENDING ? GFSI_UNIT_HOLE : state);
        }
    }
    page->sums[unit % PAGE_UNITS] = entry.sum;
    page->states[unit % PAGE_UNITS] = (uint8_t)entry.state;
}

void gfsi_worker_checksums_set(struct gfsi_worker_checksums *table, uint64_t unit,
                               struct gfsi_worker_unit entry)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&table->mutex);

    put(table, unit, entry);
}

void gfsi_worker_checksums_cut(struct gfsi_worker_checksums *table, uint64_t units)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&table->mutex);
    size_t index = find_page(table, units);

    if (has_page(table, index, units) && units % PAGE_UNITS != 0) {
        struct page *last = &table->pages[index++];

        for (size_t i = units % PAGE_UNITS; i < PAGE_UNITS; i++) {
            last->sums[i] = 0;
            last->states[i] = GFSI_UNIT_HOLE;
        }
    }
    table->n_pages = index;
    table->found_units = units < table->found_units ? units : table->found_units;
    if (units == 0) {
        free(GFS_TAKE_PTR(table->groups));
        table->group_units = ONE_GROUP;
    }
}

/* ---- groups --------------------------------------------------------------------------------- */

bool gfsi_worker_checksums_find_unread(struct gfsi_worker_checksums *table,
                                       enum gfsi_worker_unit_state state, uint64_t unit,
                                       uint64_t *out_from, uint64_t *out_to)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&table->mutex);

    for (; unit < table->found_units; unit = group_end(table, unit)) {
        if (table->groups[unit / table->group_units].state == state) {
            *out_from = first_unread(table, unit);
            *out_to = group_end(table, unit);
            return *out_from < *out_to; /* a cut may have taken the rest */
        }
    }
    return false;
}

static void fail_group(struct gfsi_worker_checksums *table, uint64_t unit)
{
    const uint64_t end = group_end(table, unit);

    table->groups[unit / table->group_units].state = table->failed;
    for (size_t i = find_page(table, unit - unit % table->group_units);
         i < table->n_pages && table->pages[i].number * PAGE_UNITS < end; i++) {
        const uint64_t left = end - table->pages[i].number * PAGE_UNITS;

        memset(table->pages[i].states, (int)table->failed, left < PAGE_UNITS ? left : PAGE_UNITS);
    }
}

void gfsi_worker_checksums_fail_group(struct gfsi_worker_checksums *table, uint64_t unit)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&table->mutex);

    fail_group(table, unit);
}

/* The units of [from, to) have zeros, but for those that were written since the start. */
static void learn_holes(struct gfsi_worker_checksums *table, uint64_t from, uint64_t to)
{
    for (size_t i = find_page(table, from) * PAGE_UNITS; i < table->n_pages * PAGE_UNITS; i++) {
        struct page *page = &table->pages[i / PAGE_UNITS];
        const uint64_t unit = page->number * PAGE_UNITS + i % PAGE_UNITS;

        if (unit >= to) {
            break;
        }
        if (unit >= from && page->states[i % PAGE_UNITS] == GFSI_UNIT_UNKNOWN) {
            page->sums[i % PAGE_UNITS] = 0;
            page->states[i % PAGE_UNITS] = GFSI_UNIT_HOLE;
        }
    }
}

void gfsi_worker_checksums_learn(struct gfsi_worker_checksums *table, uint64_t unit,
                                 struct gfsi_worker_unit found)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&table->mutex);
    struct group *group = &table->groups[unit / table->group_units];

    learn_holes(table, first_unread(table, unit), unit + 1);
    group->read = unit % table->group_units + 1;
    group->rest ^= found.sum;
    if (found.state != GFSI_UNIT_HOLE) {
        put(table, unit, found);
    }
    if (unit + 1 < group_end(table, unit)) {
        return;
    }
    if (group->state == GFSI_UNIT_PENDING && group->rest != 0) {
        fail_group(table, unit);
    } else {
        group->state = GFSI_UNIT_HOLE;
    }
}

struct gfsi_worker_total gfsi_worker_checksums_total(struct gfsi_worker_checksums *table)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&table->mutex);
    struct gfsi_worker_total total = {.has_sum = true, .is_checked = true};
    const struct group *counted = NULL;

    for (size_t i = 0; i < table->n_pages * PAGE_UNITS; i++) {
        total.sum ^= table->pages[i / PAGE_UNITS].sums[i % PAGE_UNITS];
    }
    for (uint64_t unit = 0, end = 0; unit != UINT64_MAX && total.has_sum; unit = end) {
        const enum gfsi_worker_unit_state state = look_up(table, unit, &end).state;

        if (state == GFSI_UNIT_UNKNOWN) {
            total.has_sum = total.is_checked = false;
        } else if (state > GFSI_UNIT_UNKNOWN) {
            /* The rest of a group counts until all its units are written anew. */
            const struct group *group = &table->groups[unit / table->group_units];

            total.sum ^= group != counted ? group->rest : 0;
            total.is_checked = false;
            total.is_doubted = table->failed == GFSI_UNIT_DOUBTED;
            counted = group;
        }
    }
    return total;
}

void gfsi_worker_checksums_groups(struct gfsi_worker_checksums *table, uint64_t length,
                                  uint32_t out[GFSI_CHECKSUM_GROUPS_MAX])
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&table->mutex);
    const uint64_t pages = group_units_of(length) / PAGE_UNITS;

    memset(out, 0, GFSI_CHECKSUM_GROUPS_MAX * sizeof(*out));
    for (size_t i = 0; i < table->n_pages * PAGE_UNITS; i++) {
        const struct page *page = &table->pages[i / PAGE_UNITS];

        out[page->number / pages] ^= page->sums[i % PAGE_UNITS];
    }
}
