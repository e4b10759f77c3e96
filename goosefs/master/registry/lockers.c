#include "registry/lockers_priv.h"

#include <pthread.h>
#include <stdlib.h>
#include <sys/queue.h>

#include <gfs/base/auto.h>
#include <gfs/base/err.h>
#include <gfs/base/hash.h>
#include <gfs/base/map.h>

#define HOSTS 4096

struct row {
    struct gfs_map_node link;
    TAILQ_ENTRY(row) by_heard;
    struct gfsi_master_locker locker;
};

struct gfsi_master_lockers {
    pthread_mutex_t mutex;
    uint64_t term; /* of the rows */
    uint64_t led_term;
    int64_t leading_since_ms;
    size_t max;
    struct gfs_hash_secret secret;
    uint64_t of_host[HOSTS]; /* locks; by hash: some share a place */
    struct gfs_map map;
    TAILQ_HEAD(, row) rows; /* the most silent first */
};

int gfsi_master_lockers_new(size_t max, struct gfsi_master_lockers **out)
{
    struct gfsi_master_lockers *l = calloc(1, sizeof(*l));

    if (l == NULL || gfs_hash_secret_init(&l->secret) != 0) {
        free(l);
        return l == NULL ? GFS_ENOMEM : GFS_EIO;
    }

    pthread_mutex_init(&l->mutex, NULL);
    l->max = max;
    TAILQ_INIT(&l->rows);
    *out = l;
    return 0;
}

static uint64_t *of_host(struct gfsi_master_lockers *l, uint64_t host)
{
    return &l->of_host[gfs_hash_number(&l->secret, host) % HOSTS];
}

static void forget(struct gfsi_master_lockers *l, struct row *row)
{
    gfs_map_remove(&l->map, &row->link);
    TAILQ_REMOVE(&l->rows, row, by_heard);
    *of_host(l, row->locker.host) -= row->locker.n;
    free(row);
}

static void forget_all(struct gfsi_master_lockers *l)
{
    struct row *row;

    while ((row = TAILQ_FIRST(&l->rows)) != NULL) {
        forget(l, row);
    }
}

void gfsi_master_lockers_free(struct gfsi_master_lockers *l)
{
    if (l != NULL) {
        forget_all(l);
        gfs_map_fini(&l->map);
        pthread_mutex_destroy(&l->mutex);
        free(l);
    }
}

int64_t gfsi_master_lockers_leading_since(struct gfsi_master_lockers *l, uint64_t term,
                                          int64_t now_ms)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&l->mutex);

    if (l->led_term < term) {
        l->led_term = term;
        l->leading_since_ms = now_ms;
    }

    return l->leading_since_ms;
}

bool gfsi_master_lockers_begin(struct gfsi_master_lockers *l, uint64_t term)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&l->mutex);

    if (l->term >= term) {
        return false;
    }

    forget_all(l);
    l->term = term;
    return true;
}

static uint64_t key_of(const struct gfsi_master_lockers *l, uint32_t client, uint64_t proof)
{
    return gfs_hash_number(&l->secret, client) ^ proof;
}

static struct row *find(const struct gfsi_master_lockers *l, uint32_t client, uint64_t proof)
{
    GFS_MAP_EACH_OF (row, &l->map, key_of(l, client, proof), struct row, link) {
        if (row->locker.client == client && row->locker.proof == proof) {
            return row;
        }
    }

    return NULL;
}

int gfsi_master_lockers_put(struct gfsi_master_lockers *l, const struct gfsi_master_locker *locker)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&l->mutex);
    struct row *row = find(l, locker->client, locker->proof);

    if (row != NULL) {
        forget(l, row);
    }

    if (locker->n == 0) {
        return 0;
    }

    if (l->map.n >= l->max) {
        forget(l, TAILQ_FIRST(&l->rows)); /* its files were removed, or its minute begins anew */
    }

    row = malloc(sizeof(*row));
    if (row == NULL) {
        return GFS_ENOMEM;
    }

    row->locker = *locker;
    gfs_map_insert(&l->map, &row->link, key_of(l, locker->client, locker->proof));
    TAILQ_INSERT_TAIL(&l->rows, row, by_heard);
    *of_host(l, locker->host) += locker->n;
    return 0;
}

bool gfsi_master_lockers_get(struct gfsi_master_lockers *l, uint32_t client, uint64_t proof,
                             struct gfsi_master_locker *out)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&l->mutex);
    const struct row *row = find(l, client, proof);

    if (row != NULL) {
        *out = row->locker;
    }

    return row != NULL;
}

bool gfsi_master_lockers_first(struct gfsi_master_lockers *l, struct gfsi_master_locker *out)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&l->mutex);
    const struct row *row = TAILQ_FIRST(&l->rows);

    if (row != NULL) {
        *out = row->locker;
    }

    return row != NULL;
}

enum gfsi_master_locker_room gfsi_master_lockers_room(struct gfsi_master_lockers *l,
                                                      const struct gfsi_master_locker *asks,
                                                      uint64_t all)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&l->mutex);
    uint64_t left = all < l->max ? l->max - all : 0;

    if (*of_host(l, asks->host) >= left || 2 * asks->n >= left) {
        return GFSI_LOCKERS_NONE;
    }

    return all > l->max / 2 ? GFSI_LOCKERS_SCARCE : GFSI_LOCKERS_FREE;
}
