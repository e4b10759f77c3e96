/* What heartbeats tell of the cache. Every change has a number, and each master has heard of all up to some number. */
#include <stdlib.h>

#include <gfs/base/auto.h>

#include "store/columns.h"
#include "store/store_priv.h"

static struct gfsi_worker_cached cached_of(const struct gfsi_worker_store *store,
                                           const struct gfsi_worker_version *version)
{
    struct gfsi_worker_cached cached = {.inode_id = version->inode_id,
                                        .version_id = version->version_id};
    const struct gfsi_worker_extent *e = NULL;

    if (version->written != NULL) {
        cached.bytes = version->length;
        return cached;
    }
    LIST_FOREACH(e, &version->extents, in_version)
    {
        const uint32_t last = e->n_blocks - 1;
        uint64_t bytes =
            (uint64_t)e->n_valid * store->config.block_size + gfsi_worker_columns_bytes(e);

        if (e->blocks[last] == GFSI_BLOCK_VALID) {
            bytes -= store->config.block_size - gfsi_worker_block_length(e, last);
        }
        cached.bytes += bytes;
        cached.extra_bytes += gfsi_worker_object_is_extra(&e->object) ? bytes : 0;
    }
    return cached;
}

/* Searches from both ends: a master that is away is offered the first page with every heartbeat, the others the last. */
static const struct gfsi_worker_version *first_after(const struct gfsi_worker_store *store,
                                                     uint64_t since)
{
    const struct gfsi_worker_version *older = TAILQ_FIRST(&store->changes);
    const struct gfsi_worker_version *newer = TAILQ_LAST(&store->changes, gfsi_worker_changes);

    while (older != NULL && older->change <= since && newer->change > since) {
        older = TAILQ_NEXT(older, in_changes);
        newer = TAILQ_PREV(newer, gfsi_worker_changes, in_changes);
    }
    return older == NULL || older->change > since ? older : TAILQ_NEXT(newer, in_changes);
}

static size_t changed_versions(const struct gfsi_worker_store *store, uint64_t since,
                               uint64_t begun, struct gfsi_worker_changed *out, size_t max)
{
    size_t n = 0;

    for (const struct gfsi_worker_version *v = first_after(store, since); v != NULL && n < max;
         v = TAILQ_NEXT(v, in_changes)) {
        const struct gfsi_worker_cached cached = cached_of(store, v);

        if (cached.bytes > 0 || v->change > begun) {
            out[n++] = (struct gfsi_worker_changed){v->change, cached};
        }
    }
    return n;
}

static size_t gone_versions(const struct gfsi_worker_store *store, uint64_t since,
                            struct gfsi_worker_changed *out, size_t max)
{
    const uint64_t oldest = store->n_gone > GFSI_GONE_MAX ? store->n_gone - GFSI_GONE_MAX : 0;
    uint64_t at = store->n_gone;
    size_t n = 0;

    while (at > oldest && store->gone[(at - 1) % GFSI_GONE_MAX].change > since) {
        at--;
    }
    for (; at < store->n_gone && n < max; at++) {
        out[n++] = store->gone[at % GFSI_GONE_MAX];
    }
    return n;
}

static int by_change(const void *a, const void *b)
{
    const struct gfsi_worker_changed *x = a;
    const struct gfsi_worker_changed *y = b;

    return (x->change > y->change) - (x->change < y->change);
}

uint64_t gfsi_worker_store_last_change(struct gfsi_worker_store *store)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&store->mutex);

    return store->change;
}

size_t gfsi_worker_store_changes(struct gfsi_worker_store *store, uint64_t since, uint64_t begun,
                                 struct gfsi_worker_cached *out, size_t max, uint64_t *next,
                                 bool *complete)
{
    const uint64_t gone_since = since > begun ? since : begun;
    size_t found = 0;
    size_t n = 0;

    pthread_mutex_lock(&store->mutex);
    max = store->change - since < max ? (size_t)(store->change - since) : max;

    struct gfsi_worker_changed *all gfs_auto_free = max > 0 ? calloc(3 * max, sizeof(*all)) : NULL;

    *next = since;
    *complete = gone_since >= store->forgotten;
    if (all != NULL) { /* else they are told the next time */
        found = changed_versions(store, since, begun, all, max);
        found += gone_versions(store, gone_since, all + found, max);
        found += gfsi_worker_packs_changes(store, since, all + found, max);
    }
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
