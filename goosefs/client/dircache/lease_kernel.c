/* What a kernel may cache of the answers of a client that has leases. */
#include "dircache/lease_priv.h"

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>

bool gfs_client_tell(struct gfs_client *client, uint64_t node, uint64_t index,
                     struct gfs_lease_told *out)
{
    struct gfsi_lease *lease = client->lease;

    if (lease == NULL) {
        return false;
    }
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&lease->mutex);
    gfsi_names_tell(lease->names, gfs_clock_mono(), node, index, &out->name_ns, &out->attr_ns);
    return lease->works;
}

int64_t gfs_client_tell_name(struct gfs_client *client, uint64_t node, uint64_t index)
{
    if (client->lease == NULL) {
        return 0;
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&client->lease->mutex);
    return gfsi_names_tell_name(client->lease->names, gfs_clock_mono(), node, index);
}

bool gfs_client_changed_since(struct gfs_client *client, uint64_t inode_id, int64_t since)
{
    if (client->lease == NULL) {
        return false;
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&client->lease->mutex);
    return client->lease->changed_at[inode_id % GFSI_LEASE_CHANGED] >= since;
}

int64_t gfs_client_watch(struct gfs_client *client, uint64_t node, uint64_t index, int64_t ns)
{
    if (client->lease == NULL) {
        return 0;
    }
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&client->lease->mutex);
    return gfsi_names_watch(client->lease->names, gfs_clock_mono(), node, index, ns);
}

void gfs_client_forget(struct gfs_client *client, uint64_t node)
{
    if (client->lease != NULL) {
        pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&client->lease->mutex);
        gfsi_names_forget(client->lease->names, node);
    }
}
