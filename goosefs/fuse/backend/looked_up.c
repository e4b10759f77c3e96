#include "backend/looked_up.h"

#include <pthread.h>
#include <stdlib.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>

#define PLACES  256 /* a newer answer takes the place of an older one */
#define SOON_NS (50 * GFS_NS_PER_MS)
#define KEPT_NS (2 * GFS_NS_PER_S) /* for one opener, or all */
#define ALL     UINT64_MAX

struct place {
    Goosefs__V1__LookupResponse *response;
    uint64_t node, opener;
    int64_t at;
};

struct gfsi_fuse_looked_up {
    pthread_mutex_t mutex;
    struct place places[PLACES];
    int64_t keep_until;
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

/* An answer from a listing has no ticket. */
static bool adds_nothing(const Goosefs__V1__FileInfo *info, const Goosefs__V1__FileInfo *kept)
{
    return info->ticket.len == 0 && kept->ticket.len > 0 && info->node == kept->node &&
           info->length == kept->length && info->rights == kept->rights;
}

static bool is_kept(const struct place *place, uint64_t node, int64_t now)
{
    return place->response != NULL && place->node == node && place->opener == ALL &&
           now - place->at <= KEPT_NS;
}

void gfsi_fuse_looked_up_keep(struct gfsi_fuse_looked_up *table, uint64_t node, bool wanted,
                              Goosefs__V1__LookupResponse *response)
{
    const struct place now = {response, node, ALL, gfs_clock_mono()};

    if (table != NULL) {
        pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&table->mutex);
        struct place *place = place_of(table, node, ALL);

        if (is_kept(place, node, now.at) ? !adds_nothing(response->info, place->response->info)
                                         : wanted || now.at < table->keep_until) {
            response = place->response;
            *place = now;
        }
    }
    goosefs__v1__lookup_response__free_unpacked(response, NULL);
}

void gfsi_fuse_looked_up_drop(struct gfsi_fuse_looked_up *table, uint64_t node)
{
    goosefs__v1__lookup_response__free_unpacked(gfsi_fuse_looked_up_take(table, node, ALL), NULL);
}

Goosefs__V1__LookupResponse *gfsi_fuse_looked_up_dup_last(struct gfsi_fuse_looked_up *table,
                                                          uint64_t node)
{
    if (table == NULL) {
        return NULL;
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&table->mutex);
    const struct place *place = place_of(table, node, ALL);
    const int64_t now = gfs_clock_mono();

    table->keep_until = now + KEPT_NS;
    if (!is_kept(place, node, now)) {
        return NULL;
    }

    const size_t size = goosefs__v1__lookup_response__get_packed_size(place->response);
    uint8_t *packed gfs_auto_free = malloc(size);

    if (packed == NULL) {
        return NULL;
    }
    goosefs__v1__lookup_response__pack(place->response, packed);
    return goosefs__v1__lookup_response__unpack(NULL, size, packed);
}
