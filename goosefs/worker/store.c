/* The store: opening, closing, reporting. */
#include "store.h"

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
#include <gfs/base/thread.h>

#include "store_priv.h"
#include "written_priv.h"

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
         "Cached blocks that did not match their checksum after an unclean boot"},
        {&s->extents, GFS_METRIC_GAUGE, "goosefs_worker_extents", "Extents in the cache"},
        {&s->packed, GFS_METRIC_GAUGE, "goosefs_worker_small_files",
         "Small files in the cache, which have no extents"},
    };

    gfsi_worker_metrics_get(m, table, sizeof(table) / sizeof(table[0]));
    for (size_t i = 0; i < store->n_dirs; i++) {
        char labels[64];

        snprintf(labels, sizeof(labels), "tier=\"%s\",dir=\"%zu\"", store->dirs[i].tier.alias, i);
        gfs_metric_set(gfs_metrics_get(m, GFS_METRIC_GAUGE, "goosefs_worker_capacity_bytes", labels,
                                       "Quota of a tier directory"),
                       (int64_t)store->dirs[i].tier.quota);
        s->used[i] = gfs_metrics_get(m, GFS_METRIC_GAUGE, "goosefs_worker_used_bytes", labels,
                                     "Bytes of extents in a tier directory");
        gfs_metric_set(s->used[i], (int64_t)store->dirs[i].space.used);
    }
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
    if (gfs_thread_start(&store->cleanup_thread, "cleanup", gfsi_worker_cleanup_main, store) != 0) {
        return gfs_err_set(err, GFS_ENOMEM, "cannot start a thread");
    }
    store->cleanup_started = true;

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&store->mutex);

    return gfsi_worker_fetcher_start(store) ? 0
                                            : gfs_err_set(err, GFS_ENOMEM, "cannot start a thread");
}

static int open_dirs(struct gfsi_worker_store *store, struct gfs_err *err)
{
    for (size_t i = 0; i < store->config.n_tiers; i++) {
        struct gfsi_worker_dir *dir = &store->dirs[i];

        dir->tier = store->config.tiers[i];
        dir->lock_fd = -1;
        store->n_dirs = i + 1;
        gfsi_worker_space_init(&dir->space, dir->tier.quota, dir->tier.high, dir->tier.low);

        int rc = gfsi_worker_dir_prepare(store, dir, err);

        if (rc == 0) {
            rc = gfsi_worker_dir_load(store, (uint32_t)i, err);
        }
        if (rc < 0) {
            return gfs_err_wrap(err, rc, "tier %s", dir->tier.alias);
        }
    }
    return 0;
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
    gfs_cond_init(&store->cleanup);
    gfs_cond_init(&store->idle);
    TAILQ_INIT(&store->changes);
    TAILQ_INIT(&store->dirty);
    for (size_t i = 0; i <= GFSI_LOAD_SLOT; i++) {
        STAILQ_INIT(&store->queues[i].fetches);
    }
    for (size_t i = 0; i < GFSI_MOUNT_SLOTS; i++) {
        STAILQ_INIT(&store->shares[i].ranges);
    }
    if (store->config.small_max > store->config.block_size) {
        store->config.small_max = store->config.block_size;
    }
    read_boot_id(store);
    store->packs = gfsi_worker_packs_new();

    int rc = store->packs != NULL ? open_dirs(store, err)
                                  : gfs_err_set(err, GFS_ENOMEM, "out of memory");

    rc = rc == 0 ? gfsi_worker_written_open(store, &store->written, err) : rc;
    make_metrics(store);
    if (rc == 0) {
        rc = start_threads(store, err);
    }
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
    pthread_cond_broadcast(&store->cleanup);
    pthread_mutex_unlock(&store->mutex);
    for (unsigned i = 0; i < store->n_threads; i++) {
        pthread_join(store->threads[i], NULL);
    }
    if (store->cleanup_started) {
        pthread_join(store->cleanup_thread, NULL);
    }
}

/* Records in which order the extents were used: the next start evicts by it. */
static void record_order(struct gfsi_worker_store *store)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&store->mutex);
    struct gfsi_worker_space_entry *e = NULL;

    for (size_t i = 0; i < store->n_dirs; i++) {
        gfsi_worker_space_spare_from(&store->dirs[i].space, UINT64_MAX); /* all into one list */
        TAILQ_FOREACH(e, &store->dirs[i].space.order, in_order)
        {
            struct gfsi_worker_extent *extent = (struct gfsi_worker_extent *)e;

            if (e->kind == GFSI_SPACE_EXTENT && extent->recorded_stamp != e->stamp &&
                extent->n_valid > 0) {
                gfsi_worker_extent_dirty(store, extent);
            }
        }
    }
}

/* An extent keeps its file until it is destroyed. */
static void free_tables(struct gfsi_worker_store *store)
{
    for (size_t i = 0; i < GFSI_FILE_BUCKETS; i++) {
        while (!LIST_EMPTY(&store->buckets[i])) {
            struct gfsi_worker_file *file = LIST_FIRST(&store->buckets[i]);

            while (!LIST_EMPTY(&file->extents)) {
                struct gfsi_worker_extent *extent = LIST_FIRST(&file->extents);

                LIST_REMOVE(extent, in_file);
                gfsi_worker_extent_destroy(store, extent);
            }
            LIST_REMOVE(file, in_bucket);
            gfsi_worker_file_unref(file);
        }
    }
}

struct gfsi_worker_store *gfsi_worker_store_close(struct gfsi_worker_store *store)
{
    if (store == NULL) {
        return NULL;
    }
    gfsi_worker_store_cancel(store);
    stop_threads(store);
    if (store->cleanup_started) {
        record_order(store);
        gfsi_worker_store_flush(store);
    }
    gfsi_worker_held_check(store, true);
    gfsi_worker_spares_free(store);
    store->written = gfsi_worker_written_close(store->written);
    free_tables(store);
    gfsi_worker_packs_free(store);
    for (size_t i = 0; i < store->n_dirs; i++) {
        gfsi_worker_index_close(store->dirs[i].index);
        if (store->dirs[i].lock_fd >= 0) {
            close(store->dirs[i].lock_fd);
        }
    }
    pthread_cond_destroy(&store->work);
    pthread_cond_destroy(&store->cleanup);
    pthread_cond_destroy(&store->idle);
    pthread_mutex_destroy(&store->mutex);
    free(store);
    return NULL;
}

void gfsi_worker_store_free(struct gfsi_worker_store *store, uint64_t inode_id, uint64_t version_id)
{
    pthread_mutex_lock(&store->mutex);
    gfsi_worker_file_drop(store, inode_id, version_id);
    gfsi_worker_packs_drop(store, inode_id, version_id);
    pthread_mutex_unlock(&store->mutex);
    gfsi_worker_written_free(store, inode_id, version_id);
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

/* Locked. Of the files with extents. */
static size_t changed_files(const struct gfsi_worker_store *store, uint64_t since,
                            struct gfsi_worker_changed *out, size_t max)
{
    const struct gfsi_worker_file *file = TAILQ_LAST(&store->changes, gfsi_worker_changes);
    const struct gfsi_worker_file *older = file;
    size_t n = 0;

    while (older != NULL && older->change > since) {
        file = older;
        older = TAILQ_PREV(older, gfsi_worker_changes, in_changes);
    }
    for (; file != NULL && file->change > since && n < max; file = TAILQ_NEXT(file, in_changes)) {
        uint64_t bytes = gfsi_worker_file_bytes(store, file);

        if (bytes > 0 || since > 0) { /* a full report leaves out what is gone */
            out[n++] = (struct gfsi_worker_changed){.change = file->change,
                                                    .cached = {.inode_id = file->inode_id,
                                                               .version_id = file->version_id,
                                                               .bytes = bytes}};
        }
    }
    return n;
}

static int by_change(const void *a, const void *b)
{
    const struct gfsi_worker_changed *x = a;
    const struct gfsi_worker_changed *y = b;

    return (x->change > y->change) - (x->change < y->change);
}

size_t gfsi_worker_store_changes(struct gfsi_worker_store *store, uint64_t since,
                                 struct gfsi_worker_cached *out, size_t max, uint64_t *next,
                                 bool *complete)
{
    struct gfsi_worker_changed *all gfs_auto_free = calloc(3 * max, sizeof(*all));
    size_t n = 0;

    *next = since;
    *complete = true;
    if (all == NULL) {
        return 0; /* they are told the next time */
    }
    pthread_mutex_lock(&store->mutex);
    *complete = since == 0 || since >= store->forgotten;

    size_t found = changed_files(store, since, all, max);

    found += gfsi_worker_packs_changes(store, since, all + found, max);
    pthread_mutex_unlock(&store->mutex);
    if (found > 0) {
        qsort(all, found, sizeof(*all), by_change);
    }
    for (; n < found && n < max; n++) {
        *next = all[n].change;
        out[n] = all[n].cached;
    }
    return n;
}

void gfsi_worker_store_wait_idle(struct gfsi_worker_store *store)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&store->mutex);

    store->waiters++;
    while (store->n_queued > 0 || store->n_ranges > 0 || store->n_active > 0 ||
           !TAILQ_EMPTY(&store->dirty) || gfsi_worker_packs_are_due(store) || store->cleaning ||
           store->n_dead_written > 0) {
        pthread_cond_signal(&store->cleanup);
        gfs_cond_wait(&store->idle, &store->mutex, INT64_MAX);
    }
    store->waiters--;
}

bool gfsi_worker_store_consistent(struct gfsi_worker_store *store)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&store->mutex);
    const struct gfsi_worker_file *f = NULL;
    const struct gfsi_worker_extent *e = NULL;
    size_t extents = 0;

    for (size_t i = 0; i < store->n_dirs; i++) {
        if (!gfsi_worker_space_consistent(&store->dirs[i].space) ||
            store->dirs[i].space.used > store->dirs[i].space.quota) {
            return false;
        }
    }
    for (size_t i = 0; i < GFSI_FILE_BUCKETS; i++) {
        LIST_FOREACH(f, &store->buckets[i], in_bucket)
        {
            LIST_FOREACH(e, &f->extents, in_file)
            {
                uint32_t valid = 0;

                for (uint32_t b = 0; b < e->n_blocks; b++) {
                    valid += e->blocks[b] == GFSI_BLOCK_VALID ? 1 : 0;
                }
                extents++;
                if (valid != e->n_valid || e->file != f || e->detached) {
                    return false;
                }
            }
        }
    }
    return extents == store->n_attached && extents <= store->n_extents;
}
