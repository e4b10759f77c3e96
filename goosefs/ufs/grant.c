#include "grant.h"

#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>

#define MARGIN_MS (INT64_C(5) * 60 * 1000) /* a grant is replaced so long before it expires */
#define PAUSE_MS  (INT64_C(30) * 1000)     /* between two fetches, while the old grant is valid */

void gfsi_ufs_grant_init(struct gfsi_ufs_grant_cache *cache,
                         const struct gfsi_ufs_grant_source *source)
{
    *cache = (struct gfsi_ufs_grant_cache){.source = *source, .reread_ms = MARGIN_MS};
    cache->source.part_size = source->part_size != 0 ? source->part_size : source->size;
    pthread_mutex_init(&cache->fetching, NULL);
    pthread_mutex_init(&cache->mutex, NULL);
}

void gfsi_ufs_grant_fini(struct gfsi_ufs_grant_cache *cache)
{
    pthread_mutex_destroy(&cache->fetching);
    pthread_mutex_destroy(&cache->mutex);
}

static int64_t *expiry_of(const struct gfsi_ufs_grant_cache *cache)
{
    return cache->source.grant;
}

static void copy_out(const struct gfsi_ufs_grant_source *source, void *out)
{
    memcpy(out, (const char *)source->grant + source->part_offset, source->part_size);
}

enum freshness { EXPIRED, DUE, FRESH };

/* Leaves `out` alone when the grant has expired. */
static enum freshness cached(struct gfsi_ufs_grant_cache *cache, void *out)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&cache->mutex);
    const int64_t now = gfs_clock_wall_ms();

    if (now >= *expiry_of(cache)) {
        return EXPIRED;
    }
    copy_out(&cache->source, out);
    return now >= cache->refresh_ms ? DUE : FRESH;
}

static int64_t next_refresh(const struct gfsi_ufs_grant_cache *cache, int64_t now)
{
    if (*expiry_of(cache) == GFSI_GRANT_NEVER_EXPIRES) {
        return now + cache->reread_ms;
    }

    const int64_t left = *expiry_of(cache) - now;
    const int64_t pause = left / 2 < PAUSE_MS ? left / 2 : PAUSE_MS;

    return now + (left - MARGIN_MS > pause ? left - MARGIN_MS : pause);
}

/* The caller holds `fetching`. */
static int refresh(struct gfsi_ufs_grant_cache *cache, void *out, struct gfs_err *err)
{
    const struct gfsi_ufs_grant_source *source = &cache->source;
    void *fetched gfs_auto_free = calloc(1, source->size);
    struct gfs_err why = GFS_ERR_INIT;

    if (fetched == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }

    const int rc = source->fetch(source->arg, fetched, &why);
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&cache->mutex);
    const int64_t now = gfs_clock_wall_ms();

    if (rc == 0) {
        memcpy(source->grant, fetched, source->size);
        cache->optional = false;
    }
    explicit_bzero(fetched, source->size);
    if (cache->optional) {
        *expiry_of(cache) = GFSI_GRANT_NEVER_EXPIRES;
    } else if (rc < 0 && now >= *expiry_of(cache)) {
        return gfs_err_set(err, rc, "%s", gfs_err_text(&why, rc));
    }

    cache->refresh_ms = next_refresh(cache, now);
    if (rc < 0 && !cache->optional && now >= cache->warn_ms) {
        cache->warn_ms = now + MARGIN_MS;
        gfs_warn("ufs", "cannot refresh credentials, the current ones stay in use",
                 "origin=%s error=%s", GFS_Q(source->origin), GFS_Q(gfs_err_text(&why, rc)));
    }
    copy_out(source, out);
    return 0;
}

int gfsi_ufs_grant_get(struct gfsi_ufs_grant_cache *cache, void *out, struct gfs_err *err)
{
    const enum freshness freshness = cached(cache, out);

    /* One request refreshes a grant that is due. The others go on with it instead of waiting. */
    if (freshness == EXPIRED) {
        pthread_mutex_lock(&cache->fetching);
    } else if (freshness == FRESH || pthread_mutex_trylock(&cache->fetching) != 0) {
        return 0;
    }

    const int rc = cached(cache, out) == FRESH ? 0 : refresh(cache, out, err);

    pthread_mutex_unlock(&cache->fetching);
    return rc;
}

static bool is_cached(const struct gfsi_ufs_grant_source *source, const void *grant)
{
    return memcmp(grant, (const char *)source->grant + source->part_offset, source->part_size) == 0;
}

void gfsi_ufs_grant_refused(struct gfsi_ufs_grant_cache *cache, const void *grant)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&cache->mutex);

    if (is_cached(&cache->source, grant)) {
        *expiry_of(cache) = 0;
    }
}

void gfsi_ufs_grant_doubt(struct gfsi_ufs_grant_cache *cache, const void *grant)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&cache->mutex);
    const int64_t now = gfs_clock_wall_ms();

    if (now >= cache->doubt_ms && is_cached(&cache->source, grant)) {
        cache->refresh_ms = 0;
        cache->doubt_ms = now + PAUSE_MS;
    }
}
