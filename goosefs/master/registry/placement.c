#include "registry/placement_priv.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/ticket/disk_error.h>

#include "registry/registry_priv.h"

/* What a file is taken for until its worker tells how full it is: so the files of one moment don't all go
 * to the same workers. */
#define GUESS (INT64_C(256) << 20)

#define LATE_MS   3000 /* heartbeats come each second */
#define GONE_MS   (INT64_C(24) * 3600 * 1000)
#define SETTLE_MS 2000  /* after the first heartbeat: each live worker has tried to register */
#define NAMING_MS 10000 /* after a worker's return: it has named its written files */
#define REBOOT_MS (INT64_C(15) * 60 * 1000)

#define ROOM_MIN (UINT64_C(16) << 20) /* with less, a worker is the last choice */

struct place {
    uint64_t worker;
    uint64_t host;
    int64_t free; /* see rate_room(); negative after many guesses */
    int64_t beat_ms;
    int64_t back_ms;   /* since when it is live */
    int64_t failed_ms; /* when a client could not reach it */
    bool leaving;
    bool decommissioned;
    bool disk_failed;
    bool disk_hangs;
    bool full; /* its quota or its disk, which may be the smaller one */
};

struct gfsi_master_placement {
    pthread_mutex_t mutex;
    int64_t timeout_ms;
    int64_t first_beat_ms;
    size_t n;
    struct place v[GFSI_WORKERS_MAX];
};

int gfsi_master_placement_new(int64_t timeout_ms, struct gfsi_master_placement **out)
{
    struct gfsi_master_placement *p = calloc(1, sizeof(*p));

    if (p == NULL) {
        return GFS_ENOMEM;
    }

    pthread_mutex_init(&p->mutex, NULL);
    p->timeout_ms = timeout_ms;
    *out = p;
    return 0;
}

void gfsi_master_placement_free(struct gfsi_master_placement *p)
{
    if (p != NULL) {
        pthread_mutex_destroy(&p->mutex);
        free(p);
    }
}

static bool is_live(const struct gfsi_master_placement *p, const struct place *place,
                    int64_t now_ms)
{
    return !place->leaving && now_ms - place->beat_ms <= p->timeout_ms;
}

static struct place *find(struct gfsi_master_placement *p, uint64_t worker)
{
    for (size_t i = 0; i < p->n; i++) {
        if (p->v[i].worker == worker) {
            return &p->v[i];
        }
    }

    return NULL;
}

/* A place for a new worker. Every look-up walks the table, so places of workers that are long gone are taken first; and if the
 * table is full, that of any silent one. */
static struct place *add(struct gfsi_master_placement *p, int64_t now_ms)
{
    for (size_t i = 0; i < p->n; i++) {
        if (now_ms - p->v[i].beat_ms > GONE_MS ||
            (p->n == GFSI_WORKERS_MAX && !is_live(p, &p->v[i], now_ms))) {
            return &p->v[i];
        }
    }

    return p->n == GFSI_WORKERS_MAX ? NULL : &p->v[p->n++];
}

/* Space that takes an eviction counts half. In a cache that has filled up, there is no other. */
static int64_t rate_room(const Goosefs__V1__WorkerInfo *worker)
{
    uint64_t unused = 0;

    for (size_t i = 0; i < worker->n_tiers; i++) {
        const Goosefs__V1__TierInfo *tier = worker->tiers[i];

        unused += tier->capacity > tier->used ? tier->capacity - tier->used : 0;
    }

    return (int64_t)((worker->room + (unused < worker->room ? unused : worker->room)) / 2);
}

void gfsi_master_placement_beat(struct gfsi_master_placement *p,
                                const Goosefs__V1__WorkerInfo *worker, uint64_t host,
                                int64_t now_ms)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&p->mutex);
    struct place *place = find(p, worker->id);
    const int64_t back_ms = place != NULL && is_live(p, place, now_ms) ? place->back_ms : now_ms;

    p->first_beat_ms = p->n == 0 ? now_ms : p->first_beat_ms;
    place = place != NULL ? place : add(p, now_ms);
    if (place == NULL) {
        return;
    }

    *place = (struct place){.worker = worker->id,
                            .host = host,
                            .free = rate_room(worker),
                            .beat_ms = now_ms,
                            .back_ms = back_ms,
                            .leaving = worker->leaving != 0,
                            .decommissioned = worker->decommissioned != 0,
                            .disk_failed = *worker->disk_error != '\0',
                            .disk_hangs = strcmp(worker->disk_error, GFS_DISK_HANGS) == 0,
                            .full = worker->room < ROOM_MIN};
}

void gfsi_master_placement_failed(struct gfsi_master_placement *p, uint64_t worker, int64_t now_ms)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&p->mutex);
    struct place *place = find(p, worker);

    if (place != NULL) {
        place->failed_ms = now_ms;
    }
}

void gfsi_master_placement_decommission(struct gfsi_master_placement *p, uint64_t worker,
                                        bool decommissioned)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&p->mutex);
    struct place *place = find(p, worker);

    if (place != NULL) {
        place->decommissioned = decommissioned;
    }
}

bool gfsi_master_placement_is_live(struct gfsi_master_placement *p, uint64_t worker, int64_t now_ms)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&p->mutex);
    const struct place *place = find(p, worker);

    return place != NULL && is_live(p, place, now_ms);
}

bool gfsi_master_placement_has_stayed(struct gfsi_master_placement *p, uint64_t worker,
                                      int64_t since_ms, int64_t now_ms)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&p->mutex);
    const struct place *place = find(p, worker);

    return place != NULL && is_live(p, place, now_ms) && place->back_ms - since_ms <= p->timeout_ms;
}

bool gfsi_master_placement_is_awaited(struct gfsi_master_placement *p, uint64_t worker,
                                      int64_t now_ms)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&p->mutex);
    const struct place *place = find(p, worker);

    if (place != NULL && is_live(p, place, now_ms)) {
        return place->beat_ms - place->back_ms < NAMING_MS;
    }

    return now_ms - (place != NULL ? place->beat_ms : p->first_beat_ms) <= REBOOT_MS;
}

bool gfsi_master_placement_ends_tasks(struct gfsi_master_placement *p, uint64_t worker,
                                      int64_t now_ms)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&p->mutex);
    const struct place *place = find(p, worker);

    return place != NULL && is_live(p, place, now_ms) && !place->disk_hangs;
}

bool gfsi_master_placement_is_sound(struct gfsi_master_placement *p, uint64_t worker,
                                    int64_t now_ms)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&p->mutex);
    const struct place *place = find(p, worker);

    return place != NULL && is_live(p, place, now_ms) && !place->disk_failed;
}

bool gfsi_master_placement_disk_failed(struct gfsi_master_placement *p, uint64_t worker,
                                       int64_t now_ms)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&p->mutex);
    const struct place *place = find(p, worker);

    return place != NULL && is_live(p, place, now_ms) && place->disk_failed;
}

bool gfsi_master_placement_expects_more(struct gfsi_master_placement *p, size_t want,
                                        int64_t now_ms)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&p->mutex);

    return p->n < want && (p->n == 0 || now_ms - p->first_beat_ms < SETTLE_MS);
}

bool gfsi_master_placement_heard(struct gfsi_master_placement *p, uint64_t worker, int64_t since_ms)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&p->mutex);
    const struct place *place = find(p, worker);

    return place != NULL && place->beat_ms >= since_ms;
}

static bool has(const uint64_t *workers, size_t n, uint64_t worker)
{
    for (size_t i = 0; i < n; i++) {
        if (workers[i] == worker) {
            return true;
        }
    }

    return false;
}

static bool can_be_added(const struct gfsi_master_placement *p, const struct place *place,
                         const uint64_t *workers, size_t n, int64_t now_ms)
{
    return is_live(p, place, now_ms) && !place->decommissioned && !has(workers, n, place->worker);
}

size_t gfsi_master_placement_others(struct gfsi_master_placement *p, const uint64_t *workers,
                                    size_t n, int64_t now_ms)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&p->mutex);
    size_t others = 0;

    for (size_t i = 0; i < p->n; i++) {
        others += can_be_added(p, &p->v[i], workers, n, now_ms) && !p->v[i].disk_failed ? 1 : 0;
    }

    return others;
}

bool gfsi_master_placement_can_choose(struct gfsi_master_placement *p, const uint64_t *workers,
                                      size_t n, int64_t now_ms)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&p->mutex);

    for (size_t i = 0; i < p->n; i++) {
        if (can_be_added(p, &p->v[i], workers, n, now_ms)) {
            return true;
        }
    }

    return false;
}

/* How good a worker's host is: for the first copy the writer's, then any that has none yet. */
static bool is_good_host(struct gfsi_master_placement *p, const struct place *place, uint64_t host,
                         const uint64_t *workers, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        const struct place *other = find(p, workers[i]);

        if (other != NULL && other->host == place->host) {
            return false;
        }
    }

    return n > 0 || place->host == host;
}

/* The worker that is better comes first: it is well, its host is good, it has room. */
static bool is_better(const struct place *a, bool a_good, const struct place *b, bool b_good,
                      int64_t now_ms)
{
    bool a_well = a->failed_ms == 0 && !a->full && now_ms - a->beat_ms <= LATE_MS;
    bool b_well = b->failed_ms == 0 && !b->full && now_ms - b->beat_ms <= LATE_MS;

    if (a->disk_failed != b->disk_failed) {
        return b->disk_failed;
    }

    return a_well != b_well ? a_well : a_good != b_good ? a_good : a->free > b->free;
}

size_t gfsi_master_placement_choose(struct gfsi_master_placement *p, uint64_t host, size_t want,
                                    int64_t now_ms, uint64_t *workers, size_t *n)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&p->mutex);
    size_t added = 0;

    for (; added < want; added++) {
        struct place *best = NULL;
        bool best_good = false;

        for (size_t i = 0; i < p->n; i++) {
            struct place *place = &p->v[i];

            if (!can_be_added(p, place, workers, *n, now_ms)) {
                continue;
            }

            const bool good = is_good_host(p, place, host, workers, *n);

            if (best == NULL || is_better(place, good, best, best_good, now_ms)) {
                best = place;
                best_good = good;
            }
        }

        if (best == NULL) {
            break;
        }

        best->free -= GUESS;
        workers[(*n)++] = best->worker;
    }

    return added;
}
