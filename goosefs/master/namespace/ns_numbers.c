/* Where inode ids, nodes, mount ids and epochs begin.
 *
 * Workers' caches, kernels and tickets know files by these numbers, and outlive the masters' journals.
 * Masters that start with an old journal, or with an empty one, do not know which numbers were given
 * out since. So the first entry of an era (era_priv.h) begins them at its own time: these are unused. */
#include "namespace/era_priv.h"

#include <gfs/ticket/label.h>

#include "namespace/ns_store_priv.h"

#define PER_MS_BITS 20 /* more are never given out in a millisecond */
#define STRIDE      (UINT64_C(1) << 40)

#define GROUP      "group"
#define LAST_ENTRY "last-entry"
#define FIRST_ID   "first-id"
#define GAP        "gap/"
#define GAP_LEN    (sizeof(GAP) - 1)

/* ---- stamps --------------------------------------------------------------------------------- */

void gfsi_master_era_note_leader(struct gfsi_master_ns *ns, uint64_t group, uint64_t term)
{
    if (atomic_load(&ns->live_term) == 0 || atomic_load(&ns->live_group) != group) {
        atomic_store(&ns->live_term, term);
        atomic_store(&ns->live_group, group);
    }
}

/* An entry of a term that this process has witnessed is from a leader that either had such an entry too, or began an era with it. */
static bool goes_on(struct gfsi_master_ns *ns, uint64_t group, uint64_t applied_term)
{
    const uint64_t live_term =
        atomic_load(&ns->live_group) == group ? atomic_load(&ns->live_term) : 0;

    return live_term != 0 && applied_term >= live_term;
}

/* The lower half of a stamp is that of the Raft group, which each founding changes. */
uint64_t gfsi_master_era_stamp(struct gfsi_master_ns *ns, uint64_t group, int64_t start_ms,
                               bool restarted)
{
    const bool is_empty = !restarted && atomic_load(&ns->applied) == 0;

    if (goes_on(ns, group, atomic_load(&ns->applied_term))) {
        return 0;
    }

    return is_empty ? group : group ^ ((uint64_t)start_ms << 33 | UINT64_C(1) << 32);
}

/* ---- records -------------------------------------------------------------------------------- */

static int decode(struct gfsi_master_view *view, const MDB_val *rec, uint64_t *out)
{
    if (rec->mv_size != sizeof(*out)) {
        return gfsi_master_view_failed(view, MDB_CORRUPTED);
    }

    *out = gfsi_master_from_be64(rec->mv_data);
    return 0;
}

/* *out stays if there is no such record. */
static int get(struct gfsi_master_view *view, const char *key, uint64_t *out)
{
    MDB_val rec;
    const int rc = gfsi_master_view_get(view, GFSI_T_META, key, strlen(key), &rec);

    return rc == 0 ? decode(view, &rec, out) : rc == GFS_ENOENT ? 0 : rc;
}

static int put(struct gfsi_master_view *tx, const void *key, size_t len, uint64_t value)
{
    uint8_t rec[8];

    gfsi_master_be64(rec, value);
    return gfsi_master_tx_put(tx, GFSI_T_META, key, len, rec, sizeof(rec));
}

/* The first gap that ends after `after_ms`. 1, 0 or IO. */
static int find_gap(struct gfsi_master_view *view, int64_t after_ms, int64_t *out_start_ms,
                    int64_t *out_end_ms)
{
    uint8_t begin[GAP_LEN + 8] = GAP;
    uint64_t start = 0;
    MDB_val key;
    MDB_val rec;

    gfsi_master_be64(begin + GAP_LEN, after_ms > 0 ? (uint64_t)after_ms + 1 : 0);

    int rc = gfsi_master_view_seek(view, GFSI_T_META, begin, sizeof(begin), &key, &rec);

    if (rc != 1 || key.mv_size != sizeof(begin) || memcmp(key.mv_data, GAP, GAP_LEN) != 0) {
        return rc < 0 ? rc : 0;
    }

    rc = decode(view, &rec, &start);
    *out_start_ms = (int64_t)start;
    *out_end_ms = (int64_t)gfsi_master_from_be64((const uint8_t *)key.mv_data + GAP_LEN);
    return rc != 0 ? rc : 1;
}

bool gfsi_master_era_predates(struct gfsi_master_ns *ns, uint64_t group,
                              const struct gfsi_master_view *view, uint64_t number)
{
    return !goes_on(ns, group, view->state.applied_term) ||
           number < gfs_label_first_inode(view->state.mounts_epoch);
}

int64_t gfsi_master_era_time_of(uint64_t number)
{
    return (int64_t)(number >> PER_MS_BITS);
}

uint64_t gfsi_master_era_first_id_of_group(struct gfsi_master_view *view)
{
    uint64_t first = gfs_label_first_inode(view->state.mounts_epoch);

    (void)get(view, FIRST_ID, &first); /* that of the era is higher, and so accounts for less */
    return first;
}

int gfsi_master_era_has_begun_since(struct gfsi_master_view *view, int64_t since_ms)
{
    int64_t start_ms = 0;
    int64_t end_ms = 0;

    return find_gap(view, since_ms, &start_ms, &end_ms);
}

int64_t gfsi_master_era_time_in_gap(struct gfsi_master_view *view, int64_t since_ms,
                                    int64_t time_ms)
{
    int64_t start_ms = 0;
    int64_t end_ms = 0;
    const int rc = find_gap(view, time_ms, &start_ms, &end_ms);

    if (rc != 1) {
        return rc;
    }

    return end_ms > since_ms && time_ms > start_ms ? time_ms - start_ms : 0;
}

/* ---- applying ------------------------------------------------------------------------------- */

/* The clock may be behind the numbers that this journal knows. */
static uint64_t later(uint64_t number, uint64_t base, uint64_t stride)
{
    return base > number ? base : number + stride;
}

static void begin_numbers(struct gfsi_master_state *state, uint64_t ms)
{
    const uint64_t base = ms <= (uint64_t)INT64_MAX >> PER_MS_BITS ? ms << PER_MS_BITS : 0;

    state->next_id = later(state->next_id, base, STRIDE);
    state->mounts_epoch = later(state->mounts_epoch, base, STRIDE);
    if (state->applied_index != 0) { /* else there are new ticket keys, too: mount ids stay short */
        const uint64_t s = ms / 1000 <= INT32_MAX ? ms / 1000 : 0;

        state->next_mount_id = later(state->next_mount_id, s, GFSI_MOUNTS_MAX);
    }
}

static int note_gap(struct gfsi_master_view *tx, uint64_t end_ms)
{
    uint8_t key[GAP_LEN + 8] = GAP;
    uint64_t start_ms = 0;
    const int rc = get(tx, LAST_ENTRY, &start_ms);

    gfsi_master_be64(key + GAP_LEN, end_ms);
    return rc != 0 || start_ms == 0 ? rc : put(tx, key, sizeof(key), start_ms);
}

static int begin_era(struct gfsi_master_view *tx, uint64_t former, uint64_t stamp, uint64_t ms)
{
    const bool same_group = tx->state.applied_index != 0 && (uint32_t)former == (uint32_t)stamp;
    int rc = same_group ? put(tx, FIRST_ID, strlen(FIRST_ID), gfsi_master_era_first_id_of_group(tx))
                        : gfsi_master_tx_del(tx, GFSI_T_META, FIRST_ID, strlen(FIRST_ID));

    begin_numbers(&tx->state, ms);
    rc = rc != 0 && rc != GFS_ENOENT ? rc : note_gap(tx, ms);
    return rc != 0 ? rc : put(tx, GROUP, strlen(GROUP), stamp);
}

int gfsi_master_numbers_of_group(struct gfsi_master_view *tx,
                                 const Goosefs__V1__JournalEntry *entry)
{
    const uint64_t ms = entry->time_ms > 0 ? (uint64_t)entry->time_ms : 0;
    uint64_t former = 0;
    int rc = entry->group != 0 ? get(tx, GROUP, &former) : 0;

    if (rc == 0 && entry->group != former) {
        rc = begin_era(tx, former, entry->group, ms);
    }

    return rc != 0 || ms == 0 ? rc : put(tx, LAST_ENTRY, strlen(LAST_ENTRY), ms);
}

void gfsi_master_numbers_first_mount(struct gfsi_master_state *state, int64_t time_ms)
{
    uint64_t base = time_ms > 0 ? (uint64_t)time_ms << PER_MS_BITS : 0;

    if (state->next_mount_id == 1 && base > state->next_id && base <= (uint64_t)INT64_MAX) {
        state->next_id = base;
        state->mounts_epoch = base;
    }
}
