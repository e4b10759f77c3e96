#include "service/obsolete_priv.h"

#include <stdlib.h>
#include <sys/param.h>

#include <gfs/base/array.h>
#include <gfs/base/ticker.h>

#include "master_priv.h"
#include "namespace/ns_priv.h"
#include "registry/registry_priv.h"

#define PAGE      1024 /* versions that are looked up in one view */
#define PAGE_NS   (20 * GFS_NS_PER_MS)
#define FOUND_MAX 500000
#define LOOKUPS   8 /* that searches may cost for each newly cached file */
#define BATCH_MS                                                                                   \
    4000 /* between two heartbeats' worth of frees: loads wait while a worker has any */

struct gfsi_master_obsolete {
    struct gfs_master *m;
    struct gfs_ticker *ticker;
    uint64_t next_search; /* when the registry has had so many arrivals */
    bool searching;
    size_t cursor;
    struct gfsi_master_cached_version *found;
    size_t n_found;
    size_t capacity;
    int64_t free_ms; /* when the next batch of `found` is due */
};

static void forget_found(struct gfsi_master_obsolete *o)
{
    free(o->found);
    o->found = NULL;
    o->n_found = o->capacity = 0;
}

static bool is_obsolete(struct gfsi_master_view *view, const struct gfsi_master_cached_version *c)
{
    struct gfsi_master_inode inode;
    const int rc = gfsi_master_view_inode(view, c->inode_id, &inode);

    return rc == GFS_ENOENT || (rc == 0 && inode.version_id != c->version_id);
}

/* False: the search has ended. */
static bool search_page(struct gfsi_master_obsolete *o)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    struct gfsi_master_cached_version page[PAGE];

    if (gfsi_master_view_open(o->m->ns, &view, NULL) != 0) {
        return true;
    }

    const size_t n = gfsi_master_registry_versions(o->m->registry, &o->cursor, page, PAGE);

    for (size_t i = 0; i < n; i++) {
        if (page[i].bytes <= GFSI_OBSOLETE_BYTES && is_obsolete(view, &page[i]) &&
            GFS_ARRAY_RESERVE(o->found, o->n_found, o->capacity)) {
            o->found[o->n_found++] = page[i];
        }
    }

    return n == PAGE && o->n_found < FOUND_MAX;
}

static void end_search(struct gfsi_master_obsolete *o)
{
    o->searching = false;
    o->free_ms = gfsi_master_now_ms() + GFSI_OBSOLETE_GRACE_MS;
    if (o->n_found >= FOUND_MAX) {
        o->next_search = 0; /* there are more */
    } else if (o->n_found < GFSI_OBSOLETE_MIN) {
        forget_found(o);
    }
}

/* A version that the queue has no room for is found again by a later search. */
static void free_batch(struct gfsi_master_obsolete *o)
{
    for (size_t i = 0; i < GFSI_BEAT_FREE_MAX && o->n_found > 0; i++) {
        const struct gfsi_master_cached_version *c = &o->found[--o->n_found];

        (void)gfsi_master_registry_free_tracked(o->m->registry, c->inode_id, c->version_id);
    }

    o->free_ms = gfsi_master_now_ms() + BATCH_MS;
    if (o->n_found == 0) {
        forget_found(o);
    }
}

/* A dataset that only stays cached costs no further search. */
static void begin_search_if_due(struct gfsi_master_obsolete *o)
{
    size_t n_cached = 0;
    const uint64_t arrivals = gfsi_master_registry_arrivals(o->m->registry, &n_cached);

    if (arrivals >= o->next_search && n_cached >= GFSI_OBSOLETE_MIN) {
        o->next_search = arrivals + MAX(n_cached / LOOKUPS, GFSI_OBSOLETE_MIN);
        o->searching = true;
        o->cursor = 0;
    }
}

static int64_t tick(void *arg)
{
    struct gfsi_master_obsolete *o = arg;

    if (!gfs_master_is_leader(o->m)) {
        forget_found(o);
        o->searching = false;
        o->next_search = 0;
    } else if (o->searching) {
        if (!search_page(o)) {
            end_search(o);
        }
    } else if (gfsi_master_now_ms() >= o->free_ms) {
        (o->n_found > 0 ? free_batch : begin_search_if_due)(o);
    }

    return o->searching ? PAGE_NS : GFS_NS_PER_S;
}

int gfsi_master_obsolete_start(struct gfs_master *m, struct gfsi_master_obsolete **out,
                               struct gfs_err *err)
{
    struct gfsi_master_obsolete *o = calloc(1, sizeof(*o));

    if (o == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }

    o->m = m;

    const int rc = gfs_ticker_start("obsolete", tick, o, &o->ticker, err);

    if (rc != 0) {
        free(o);
        return rc;
    }

    *out = o;
    return 0;
}

void gfsi_master_obsolete_free(struct gfsi_master_obsolete *obsolete)
{
    if (obsolete != NULL) {
        gfs_ticker_free(obsolete->ticker);
        free(obsolete->found);
        free(obsolete);
    }
}
