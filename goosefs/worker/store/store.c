/* The store: opening, closing, reporting. */
#include "store/store.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/cond.h>
#include <gfs/base/file.h>
#include <gfs/base/log.h>
#include <gfs/base/str.h>

#include "store/disk_errors.h"
#include "store/recover.h"
#include "store/written_priv.h"

#define DAMAGE_NS (24 * 3600 * GFS_NS_PER_S) /* for which the masters hear of damage */

void gfsi_worker_metrics_get(struct gfs_metrics *m, const struct gfsi_worker_metric *table,
                             size_t n)
{
    for (size_t i = 0; i < n; i++) {
        *table[i].slot = gfs_metrics_get(m, table[i].type, table[i].name, "", table[i].help);
    }
}

static void make_metrics(struct gfsi_worker_store *store)
{
    struct gfs_metrics *m = store->config.metrics;
    struct gfsi_worker_store_metrics *s = &store->metrics;
    const struct gfsi_worker_metric table[] = {
        {&s->hit_bytes, GFS_METRIC_COUNTER, "goosefs_worker_cache_hit_bytes_total",
         "Bytes asked for that were cached"},
        {&s->miss_bytes, GFS_METRIC_COUNTER, "goosefs_worker_cache_miss_bytes_total",
         "Bytes asked for that had to be fetched"},
        {&s->ufs_bytes, GFS_METRIC_COUNTER, "goosefs_worker_ufs_read_bytes_total",
         "Bytes fetched from under file systems"},
        {&s->fetch_errors, GFS_METRIC_COUNTER, "goosefs_worker_ufs_errors_total",
         "Fetches that failed"},
        {&s->fetch_seconds, GFS_METRIC_HISTOGRAM, "goosefs_worker_ufs_fetch_seconds",
         "Time of one fetch of a block"},
        {&s->evicted, GFS_METRIC_COUNTER, "goosefs_worker_evicted_extents_total",
         "Extents evicted for space"},
        {&s->evicted_bytes, GFS_METRIC_COUNTER, "goosefs_worker_evicted_bytes_total",
         "Bytes evicted for space"},
        {&s->unused_bytes, GFS_METRIC_COUNTER, "goosefs_worker_unused_bytes_total",
         "Bytes that were loaded and left the cache without anybody having read of them"},
        {&s->read_through, GFS_METRIC_COUNTER, "goosefs_worker_read_through_bytes_total",
         "Bytes served without being cached, for want of space"},
        {&s->write_errors, GFS_METRIC_COUNTER, "goosefs_worker_cache_write_errors_total",
         "Blocks a tier directory did not take"},
        {&s->crc_errors, GFS_METRIC_COUNTER, "goosefs_worker_cache_checksum_errors_total",
         "Blocks and files that did not match their checksum, also after a power failure"},
        {&s->verified, GFS_METRIC_COUNTER, "goosefs_worker_verified_files_total",
         "Files of several blocks whose cached bytes matched their origin's checksum"},
        {&s->corrupt, GFS_METRIC_COUNTER, "goosefs_worker_corrupt_files_total",
         "Files of several blocks whose cached bytes did not match their origin's checksum"},
        {&s->extents, GFS_METRIC_GAUGE, "goosefs_worker_extents", "Extents in the cache"},
        {&s->packed, GFS_METRIC_GAUGE, "goosefs_worker_small_files",
         "Small files in the cache, which have no extents"},
    };

    gfsi_worker_metrics_get(m, table, sizeof(table) / sizeof(table[0]));
}

static void init_dir(struct gfsi_worker_store *store, size_t i)
{
    struct gfsi_worker_dir *dir = &store->dirs[i];
    struct gfs_metrics *m = store->config.metrics;
    char labels[64];

    *dir = (struct gfsi_worker_dir){.store = store,
                                    .tier = store->config.tiers[i],
                                    .lock_fd = -1,
                                    .units_fd = -1,
                                    .damaged = {.priority = GFSI_PRIORITY_DIRTY}};
    gfs_buf_init(&dir->index_changes, SIZE_MAX);
    gfsi_worker_space_init(&dir->space, dir->tier.quota, dir->tier.high, dir->tier.low);
    gfsi_worker_space_add(&dir->space, &dir->damaged, 0);
    snprintf(labels, sizeof(labels), "tier=\"%s\",dir=\"%zu\"", dir->tier.alias, i);
    gfs_metric_set(gfs_metrics_get(m, GFS_METRIC_GAUGE, "goosefs_worker_capacity_bytes", labels,
                                   "Quota of a tier directory"),
                   (int64_t)dir->tier.quota);
    dir->used = gfs_metrics_get(m, GFS_METRIC_GAUGE, "goosefs_worker_used_bytes", labels,
                                "Bytes of extents in a tier directory");
    dir->extra = gfs_metrics_get(m, GFS_METRIC_GAUGE, "goosefs_worker_extra_copy_bytes", labels,
                                 "Part of the used bytes whose home is another worker");
}

static void read_boot_id(struct gfsi_worker_store *store)
{
    struct gfs_buf text gfs_auto_buf;

    gfs_buf_init(&text, sizeof(store->boot_id) - 1);
    if (store->config.boot_id != NULL) {
        gfs_buf_puts(&text, store->config.boot_id);
    } else if (gfs_file_read("/proc/sys/kernel/random/boot_id", &text, NULL) < 0) {
        /* In a stripped container every start counts as a boot: blocks are compared. */
        gfs_buf_clear(&text);
        gfs_buf_printf(&text, "start-%" PRId64, gfs_clock_wall_ms());
    }
    snprintf(store->boot_id, sizeof(store->boot_id), "%s", gfs_buf_str(&text));
}

static int start_threads(struct gfsi_worker_store *store, struct gfs_err *err)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&store->mutex);
    int rc = gfs_ticker_start("cleanup", gfsi_worker_store_clean_up, store, &store->cleanup, err);

    rc = rc < 0 ? rc
                : gfs_ticker_start("written-push", gfsi_worker_written_push_tick, store->written,
                                   &store->written->pusher, err);
    rc = rc < 0 ? rc
                : gfs_ticker_start("health", gfsi_worker_health_tick, store, &store->health, err);
    rc = rc < 0 ? rc
                : gfs_ticker_start("cache-confirm", gfsi_worker_store_confirm_tick, store,
                                   &store->confirmer, err);
    rc = rc < 0 ? rc
                : gfs_ticker_start("scrub", gfsi_worker_scrub_tick, store, &store->scrubber.ticker,
                                   err);
    rc = rc < 0 ? rc : gfsi_worker_verify_start(store, err);
    return rc < 0 || gfsi_worker_fetcher_start(store)
               ? rc
               : gfs_err_set(err, GFS_ENOMEM, "cannot start a thread");
}

int gfsi_worker_store_open(const struct gfsi_worker_store_config *config,
                           struct gfsi_worker_store **out, struct gfs_err *err)
{
    struct gfsi_worker_store *store = calloc(1, sizeof(*store));

    if (store == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    store->config = *config;
    if (store->config.readahead_blocks > GFSI_READAHEAD_MAX) {
        store->config.readahead_blocks = GFSI_READAHEAD_MAX;
    }
    pthread_mutex_init(&store->mutex, NULL);
    gfs_cond_init(&store->work);
    gfs_cond_init(&store->idle);
    TAILQ_INIT(&store->changes);
    TAILQ_INIT(&store->idle_files.objects);
    TAILQ_INIT(&store->unconfirmed.objects);
    TAILQ_INIT(&store->stale.objects);
    TAILQ_INIT(&store->dead.objects);
    gfsi_worker_scrubber_init(&store->scrubber);
    for (size_t i = 0; i <= GFSI_LOAD_SLOT; i++) {
        STAILQ_INIT(&store->queues[i].fetches);
    }
    for (size_t i = 0; i < GFSI_SHARES; i++) {
        STAILQ_INIT(&store->shares[i].ranges);
    }
    if (store->config.small_max > store->config.block_size) {
        store->config.small_max = store->config.block_size;
    }
    read_boot_id(store);
    make_metrics(store);
    for (; store->n_dirs < config->n_tiers; store->n_dirs++) {
        init_dir(store, store->n_dirs);
    }
    store->packs = calloc(1, sizeof(*store->packs)); /* pages that are not used cost nothing */

    int rc = store->packs != NULL ? gfsi_worker_written_open(store, err)
                                  : gfs_err_set(err, GFS_ENOMEM, "out of memory");

    rc = rc < 0 ? rc : gfsi_worker_store_recover(store, err);
    rc = rc < 0 ? rc : start_threads(store, err);
    if (rc < 0) {
        gfsi_worker_store_close(store);
        return rc;
    }
    *out = store;
    return 0;
}

static void stop_threads(struct gfsi_worker_store *store)
{
    pthread_mutex_lock(&store->mutex);
    store->closing = true;
    pthread_cond_broadcast(&store->work);
    pthread_mutex_unlock(&store->mutex);
    for (unsigned i = 0; i < store->n_threads; i++) {
        pthread_join(store->threads[i], NULL);
    }
    store->health = gfs_ticker_free(store->health);
    gfs_ticker_stop(store->scrubber.ticker);
    gfsi_worker_verify_stop(store);
    gfsi_worker_written_stop(store->written);
    gfs_ticker_stop(store->confirmer);
    gfs_ticker_stop(store->cleanup);
}

/* Locked. For all objects but those that are leaving the cache, until `visit` returns false. It may free its object only. */
static bool each_object(struct gfsi_worker_store *store,
                        bool (*visit)(struct gfsi_worker_object *object))
{
    for (size_t i = 0; i < store->n_dirs * GFSI_PRIORITIES; i++) {
        struct gfsi_worker_dir *dir = &store->dirs[i / GFSI_PRIORITIES];
        struct gfsi_worker_space_entry *next = TAILQ_FIRST(&dir->space.order[i % GFSI_PRIORITIES]);

        for (struct gfsi_worker_space_entry *e = next; e != NULL; e = next) {
            next = TAILQ_NEXT(e, in_order);
            if (e != &dir->damaged && !visit((struct gfsi_worker_object *)e)) {
                return false;
            }
        }
    }
    return true;
}

/* The next start evicts in the order in which the extents were used. */
static bool record_last_use(struct gfsi_worker_object *object)
{
    const struct gfsi_worker_extent *extent = (struct gfsi_worker_extent *)object;

    if (object->type->kind == GFSI_KIND_EXTENT && extent->n_valid > 0 &&
        extent->recorded_stamp != object->space.stamp) {
        gfsi_worker_object_mark_stale(object);
    }
    return true;
}

static bool free_object(struct gfsi_worker_object *object)
{
    gfsi_worker_object_free(object);
    return true;
}

static void free_objects(struct gfsi_worker_store *store)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&store->mutex);

    if (store->written != NULL) {
        GFS_MAP_EACH (file, &store->written->by_id, struct gfsi_worker_written_file, in_table) {
            gfsi_worker_written_disown(file);
        }
    }
    gfsi_worker_store_reap(store);
    gfsi_worker_store_release_held(store, true);
    if (store->cleanup != NULL) { /* the start has succeeded */
        each_object(store, record_last_use);
        gfsi_worker_store_flush(store);
    }
    each_object(store, free_object);
    GFS_MAP_EACH (version, &store->versions, struct gfsi_worker_version, in_table) {
        gfs_map_remove(&store->versions, &version->in_table);
        gfsi_worker_version_unref(version);
    }
}

struct gfsi_worker_store *gfsi_worker_store_close(struct gfsi_worker_store *store)
{
    if (store == NULL) {
        return NULL;
    }
    gfsi_worker_store_cancel(store);
    stop_threads(store);
    free_objects(store);
    for (size_t i = 0; i < store->n_dirs; i++) {
        gfsi_worker_dir_close(&store->dirs[i]);
    }
    gfsi_worker_recent_expire(store, INT64_MAX);
    gfsi_worker_spares_free(store);
    gfsi_worker_written_close(store->written);
    gfs_ticker_free(store->confirmer);
    gfs_ticker_free(store->scrubber.ticker);
    gfs_ticker_free(store->cleanup);
    gfs_map_fini(&store->versions);
    free(store->packs);
    pthread_cond_destroy(&store->work);
    pthread_cond_destroy(&store->idle);
    pthread_mutex_destroy(&store->mutex);
    free(store);
    return NULL;
}

/* Locked. version_id 0: of any version. */
static struct gfsi_worker_written_file *find_clean(struct gfsi_worker_store *store,
                                                   uint64_t inode_id, uint64_t version_id)
{
    GFS_MAP_EACH_OF (version, &store->versions, inode_id, struct gfsi_worker_version, in_table) {
        if ((version_id == 0 || version->version_id == version_id) && version->written != NULL &&
            version->written->object.state == GFSI_STATE_CLEAN) {
            return version->written;
        }
    }
    return NULL;
}

void gfsi_worker_store_free(struct gfsi_worker_store *store, uint64_t inode_id, uint64_t version_id)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&store->mutex);
    struct gfsi_worker_written_file *file = NULL;

    gfsi_worker_recent_expire(store, INT64_MAX);
    if (version_id == 0) {
        gfsi_worker_verify_forget(store, inode_id);
    }
    gfsi_worker_version_drop(store, inode_id, version_id);
    gfsi_worker_packs_drop(store, inode_id, version_id);
    while ((file = find_clean(store, inode_id, version_id)) != NULL) {
        gfsi_worker_written_delete(file);
    }
}

size_t gfsi_worker_store_usage(struct gfsi_worker_store *store, struct gfsi_worker_tier_usage *out,
                               size_t max)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&store->mutex);
    size_t n = 0;

    for (size_t i = 0; i < store->n_dirs; i++) {
        const struct gfsi_worker_dir *dir = &store->dirs[i];
        size_t at = 0;

        while (at < n && strcmp(out[at].alias, dir->tier.alias) != 0) {
            at++;
        }
        if (at == n) {
            if (n == max) {
                break;
            }
            out[n] = (struct gfsi_worker_tier_usage){.capacity = 0};
            gfs_str_copy(out[n].alias, sizeof(out[n].alias), dir->tier.alias);
            n++;
        }
        out[at].capacity += dir->tier.quota;
        out[at].usable += dir->space.high;
        out[at].used += dir->space.used;
    }
    return n;
}

uint32_t gfsi_worker_store_kept_s(struct gfsi_worker_store *store)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&store->mutex);
    const int64_t now_ms = gfs_clock_mono() / GFS_NS_PER_MS;

    gfsi_worker_kept_note(&store->kept, store->stamp, now_ms);
    return gfsi_worker_kept_s(&store->kept, now_ms);
}

/* Locked. */
static uint32_t recent_damage(const struct gfsi_worker_store *store)
{
    return gfs_clock_mono() - store->damaged_ns < DAMAGE_NS ? store->damaged : 0;
}

void gfsi_worker_store_count_damage(struct gfsi_worker_store *store)
{
    gfs_metric_add(store->metrics.crc_errors, 1);
    store->damaged = recent_damage(store) + 1;
    store->damaged_ns = gfs_clock_mono();
}

uint32_t gfsi_worker_store_damaged(struct gfsi_worker_store *store)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&store->mutex);

    return recent_damage(store);
}

void gfsi_worker_store_wait_idle(struct gfsi_worker_store *store)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&store->mutex);

    store->waiters++;
    while (store->n_queued > 0 || store->n_ranges > 0 || store->n_active > 0 ||
           store->flush_ns != 0 || store->dead.n > 0 || store->n_cleaning > 0 ||
           !TAILQ_EMPTY(&store->scrubber.wanted)) {
        gfs_ticker_wake(store->cleanup);
        gfs_cond_wait(&store->idle, &store->mutex, INT64_MAX);
    }
    store->waiters--;
}

static bool is_consistent(struct gfsi_worker_object *object)
{
    struct gfsi_worker_extent *extent = (struct gfsi_worker_extent *)object;
    uint32_t valid = 0;

    if (object->type->kind != GFSI_KIND_EXTENT) {
        return gfsi_worker_object_consistent(object);
    }
    for (uint32_t b = 0; b < extent->n_blocks; b++) {
        valid += extent->blocks[b] == GFSI_BLOCK_VALID ? 1 : 0;
    }
    return gfsi_worker_object_consistent(object) && valid == extent->n_valid &&
           (valid == extent->n_blocks) == (object->state == GFSI_STATE_CLEAN);
}

bool gfsi_worker_store_consistent(struct gfsi_worker_store *store)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&store->mutex);
    const struct gfsi_worker_extent *e = NULL;
    size_t extents = 0;

    for (size_t i = 0; i < store->n_dirs; i++) {
        if (!gfsi_worker_space_consistent(&store->dirs[i].space) ||
            store->dirs[i].space.used > store->dirs[i].space.quota) {
            return false;
        }
    }
    GFS_MAP_EACH (version, &store->versions, struct gfsi_worker_version, in_table) {
        LIST_FOREACH(e, &version->extents, in_version)
        {
            extents++;
            if (e->version != version || gfsi_worker_object_is_leaving(&e->object)) {
                return false;
            }
        }
    }
    return extents == store->n_attached && extents <= store->n_extents &&
           each_object(store, is_consistent);
}
