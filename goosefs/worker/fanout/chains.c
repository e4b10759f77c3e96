#include "fanout/chains.h"

#include <pthread.h>
#include <stdlib.h>

#include <gfs/base/auto.h>
#include <gfs/client/placement.h>

struct chain {
    struct gfsi_worker_chain_key key;
    struct gfs_data_sources end;
};

struct gfsi_worker_chains {
    pthread_mutex_t mutex;
    struct chain table[GFSI_CHAINS_MAX];
};

struct gfsi_worker_chains *gfsi_worker_chains_new(void)
{
    struct gfsi_worker_chains *chains = calloc(1, sizeof(*chains));

    if (chains != NULL) {
        pthread_mutex_init(&chains->mutex, NULL);
    }
    return chains;
}

struct gfsi_worker_chains *gfsi_worker_chains_free(struct gfsi_worker_chains *chains)
{
    if (chains != NULL) {
        pthread_mutex_destroy(&chains->mutex);
        free(chains);
    }
    return NULL;
}

static struct chain *slot_of(struct gfsi_worker_chains *chains,
                             const struct gfsi_worker_chain_key *key)
{
    /* The last block of a file is shorter, and gets a slot by chance. */
    const uint64_t first = gfs_placement_weight(key->inode_id, key->version_id, key->length);

    return &chains->table[(first + key->offset / key->length) % GFSI_CHAINS_MAX];
}

static bool is_of(const struct chain *chain, const struct gfsi_worker_chain_key *key)
{
    return chain->key.inode_id == key->inode_id && chain->key.version_id == key->version_id &&
           chain->key.offset == key->offset && chain->key.length == key->length;
}

bool gfsi_worker_chains_crc(struct gfsi_worker_chains *chains,
                            const struct gfsi_worker_chain_key *key, uint32_t *out)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&chains->mutex);
    const struct chain *chain = slot_of(chains, key);

    if (!is_of(chain, key)) {
        return false;
    }
    *out = chain->end.crc;
    return true;
}

struct gfs_data_sources gfsi_worker_chains_join(struct gfsi_worker_chains *chains,
                                                const struct gfsi_worker_chain_key *key,
                                                uint32_t crc, uint64_t worker)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&chains->mutex);
    struct chain *chain = slot_of(chains, key);
    struct gfs_data_sources before = {.crc = crc};
    size_t n = 0;

    for (size_t i = 0; i < GFS_DATA_SOURCES_MAX && is_of(chain, key) && chain->end.crc == crc;
         i++) {
        if (chain->end.workers[i] != worker) {
            before.workers[n++] = chain->end.workers[i];
        }
    }
    *chain = (struct chain){.key = *key, .end = {.workers = {worker}, .crc = crc}};
    for (size_t i = 1; i < GFS_DATA_SOURCES_MAX; i++) {
        chain->end.workers[i] = before.workers[i - 1];
    }
    return before;
}
