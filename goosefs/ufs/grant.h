/* A cache of one credential that expires, such as a role's access key or an OAuth token. The credential is fetched
 * when it is first needed, and refreshed before it expires. Thread-safe. */
#ifndef GFSI_UFS_GRANT_H
#define GFSI_UFS_GRANT_H

#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <gfs/base/err.h>

#define GFSI_GRANT_NEVER_EXPIRES INT64_MAX

/* A grant is any struct whose first member is `int64_t expires_ms`, a time since the epoch. */
struct gfsi_ufs_grant_source {
    /* Fills a zeroed grant. One call runs at a time. */
    int (*fetch)(void *arg, void *grant, struct gfs_err *err);
    void *arg;
    void *grant; /* storage for the cached grant, zeroed; the owner wipes it */
    size_t size;
    /* The member that callers get and pass instead of the whole grant. Both 0: the whole. */
    size_t part_offset;
    size_t part_size;
    const char *origin; /* for the log; borrowed */
};

struct gfsi_ufs_grant_cache {
    struct gfsi_ufs_grant_source source;
    /* The owner may change these two before the first gfsi_ufs_grant_get. */
    int64_t reread_ms; /* how often a grant that never expires is fetched; 5 min */
    bool optional;     /* until a fetch succeeds, a failure yields the zeroed grant */

    pthread_mutex_t fetching; /* held during `fetch`; taken before `mutex` */
    pthread_mutex_t mutex;    /* of the grant and of the rest */
    int64_t refresh_ms;       /* the grant is replaced from then on */
    int64_t warn_ms;          /* no failed refresh is logged before */
    int64_t doubt_ms;         /* no doubt causes a refresh before */
};

void gfsi_ufs_grant_init(struct gfsi_ufs_grant_cache *cache,
                         const struct gfsi_ufs_grant_source *source);
void gfsi_ufs_grant_fini(struct gfsi_ufs_grant_cache *cache);

/* Copies a grant that has not expired. When a refresh fails, a grant that is still valid stays in use. */
int gfsi_ufs_grant_get(struct gfsi_ufs_grant_cache *cache, void *out, struct gfs_err *err);

/* The origin has refused this grant. If the cache still has it, the next gfsi_ufs_grant_get fetches another. */
void gfsi_ufs_grant_refused(struct gfsi_ufs_grant_cache *cache, const void *grant);

/* The same for a refusal that may be about the object instead: at most every 30 s, and the grant stays if the fetch fails. */
void gfsi_ufs_grant_doubt(struct gfsi_ufs_grant_cache *cache, const void *grant);

#endif
