#include "backend/looked_up.h"

#include <pthread.h>
#include <stdlib.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>

#define PLACES  256 /* a newer answer takes the place of an older one */
#define SOON_NS (50 * GFS_NS_PER_MS)
#define KEPT_NS (2 * GFS_NS_PER_S) /* for one opener */

struct place {
    Goosefs__V1__LookupResponse *response;
    uint64_t node, opener;
    int64_t at;
};

struct gfsi_fuse_looked_up {
    pthread_mutex_t mutex;
    struct place places[PLACES];
};

struct gfsi_fuse_looked_up *gfsi_fuse_looked_up_new(void)
{
    struct gfsi_fuse_looked_up *table = calloc(1, sizeof(*table));

    if (table != NULL) {
        pthread_mutex_init(&table->mutex, NULL);
    }
    return table;
}

void gfsi_fuse_looked_up_free(struct gfsi_fuse_looked_up *table)
{
    if (table != NULL) {
        for (size_t i = 0; i < PLACES; i++) {
            goosefs__v1__lookup_response__free_unpacked(table->places[i].response, NULL);
        }
        pthread_mutex_destroy(&table->mutex);
        free(table);
    }
}

static struct place *place_of(struct gfsi_fuse_looked_up *table, uint64_t node, uint64_t opener)
{
    return &table->places[(node + opener) % PLACES];
}

void gfsi_fuse_looked_up_put(struct gfsi_fuse_looked_up *table, uint64_t node, uint64_t opener,
                             Goosefs__V1__LookupResponse *response)
{
    /* What is known from a listing has no ticket to open the file with. */
    if (table == NULL || response->info->ticket.len == 0) {
        goosefs__v1__lookup_response__free_unpacked(response, NULL);
        return;
    }

    const struct place now = {response, node, opener, gfs_clock_mono()};

    pthread_mutex_lock(&table->mutex);

    struct place *place = place_of(table, node, opener);
    Goosefs__V1__LookupResponse *before = place->response;

    *place = now;
    pthread_mutex_unlock(&table->mutex);
    goosefs__v1__lookup_response__free_unpacked(before, NULL);
}

Goosefs__V1__LookupResponse *gfsi_fuse_looked_up_take(struct gfsi_fuse_looked_up *table,
                                                      uint64_t node, uint64_t opener)
{
    if (table == NULL) {
        return NULL;
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&table->mutex);
    struct place *place = place_of(table, node, opener);
    Goosefs__V1__LookupResponse *response = place->response;

    if (response == NULL || place->node != node || place->opener != opener ||
        gfs_clock_mono() - place->at > (opener != 0 ? KEPT_NS : SOON_NS)) {
        return NULL;
    }
    place->response = NULL;
    return response;
}
