#include "fanout/members.h"

#include <pthread.h>
#include <stdlib.h>

#include <gfs/base/auto.h>
#include <gfs/base/cond.h>
#include <gfs/base/str.h>
#include <gfs/client/placement.h>

#include "heartbeat/link.h"
#include "worker_priv.h"

#define FRESH_NS    (5 * GFS_NS_PER_S)    /* as long as clients keep their list */
#define PATIENCE_NS (300 * GFS_NS_PER_MS) /* with masters: a reader waits */

struct list {
    struct gfsi_worker_member *members; /* this worker first */
    uint64_t *ids;
    size_t n;
};

struct gfsi_worker_members {
    const struct gfs_worker *worker;
    pthread_mutex_t mutex; /* all below */
    pthread_cond_t changed;
    struct list list;
    int64_t until;
    bool asking;
};

static void list_fini(struct list *list)
{
    free(list->members);
    free(list->ids);
}

static bool list_init(struct list *list, uint64_t self,
                      const Goosefs__V1__ListWorkersResponse *response)
{
    *list = (struct list){.members = calloc(response->n_workers + 1, sizeof(*list->members)),
                          .ids = calloc(response->n_workers + 1, sizeof(*list->ids)),
                          .n = 1};
    if (list->members == NULL || list->ids == NULL) {
        list_fini(list);
        return false;
    }
    list->ids[0] = list->members[0].id = self;
    for (size_t i = 0; i < response->n_workers; i++) {
        const Goosefs__V1__WorkerInfo *info = response->workers[i];
        struct gfsi_worker_member *member = &list->members[list->n];

        if (info->live && !info->decommissioned && info->id != self &&
            gfs_str_copy(member->address, sizeof(member->address), info->data_address) == 0) {
            list->ids[list->n++] = member->id = info->id;
        }
    }
    return true;
}

/* A master that has just started knows no workers yet: with its list, this worker would take itself for the home of
 * everything. */
static bool ask(const struct gfs_worker *worker, struct list *out)
{
    const Goosefs__V1__ListWorkersRequest request = GOOSEFS__V1__LIST_WORKERS_REQUEST__INIT;
    struct gfsi_worker_link *link = worker->link;
    ProtobufCMessage *message = NULL;

    if (link == NULL ||
        gfsi_worker_link_ask(link, "ListWorkers", &request.base, PATIENCE_NS, &message, NULL) < 0) {
        return false;
    }

    const bool made = list_init(out, worker->id, (Goosefs__V1__ListWorkersResponse *)message);

    protobuf_c_message_free_unpacked(message, NULL);
    if (made && out->n == 1) {
        list_fini(out);
        return false;
    }
    return made;
}

/* With the mutex, which is free meanwhile. Other threads wait only for the first list. */
static void refresh(struct gfsi_worker_members *members)
{
    struct list list;

    while (members->asking && members->list.n == 0) {
        gfs_cond_wait(&members->changed, &members->mutex, INT64_MAX);
    }
    if (members->asking || gfs_clock_mono() < members->until) {
        return;
    }
    members->asking = true;
    pthread_mutex_unlock(&members->mutex);

    const bool answered = ask(members->worker, &list);

    pthread_mutex_lock(&members->mutex);
    if (answered) {
        list_fini(&members->list);
        members->list = list;
    }
    members->until = gfs_clock_mono() + (members->list.n > 0 ? FRESH_NS : PATIENCE_NS);
    members->asking = false;
    pthread_cond_broadcast(&members->changed);
}

size_t gfsi_worker_members_homes(struct gfsi_worker_members *members, uint64_t inode_id,
                                 uint64_t extent, struct gfsi_worker_member out[GFSI_HOMES_MAX])
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&members->mutex);
    uint32_t order[GFSI_HOMES_MAX];

    refresh(members);

    const size_t n = gfs_placement_order(members->list.ids, members->list.n, inode_id, extent,
                                         order, GFSI_HOMES_MAX);

    for (size_t i = 0; i < n; i++) {
        out[i] = members->list.members[order[i]];
    }
    return n;
}

bool gfsi_worker_members_find(struct gfsi_worker_members *members, uint64_t id,
                              struct gfsi_worker_member *out)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&members->mutex);

    for (size_t i = 1; i < members->list.n; i++) {
        if (members->list.ids[i] == id) {
            *out = members->list.members[i];
            return true;
        }
    }
    return false;
}

struct gfsi_worker_members *gfsi_worker_members_new(const struct gfs_worker *worker)
{
    struct gfsi_worker_members *members = calloc(1, sizeof(*members));

    if (members != NULL) {
        members->worker = worker;
        pthread_mutex_init(&members->mutex, NULL);
        gfs_cond_init(&members->changed);
    }
    return members;
}

struct gfsi_worker_members *gfsi_worker_members_free(struct gfsi_worker_members *members)
{
    if (members != NULL) {
        list_fini(&members->list);
        pthread_cond_destroy(&members->changed);
        pthread_mutex_destroy(&members->mutex);
        free(members);
    }
    return NULL;
}
