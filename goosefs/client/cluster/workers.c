/* The list of live workers. One thread refreshes it, so a read waits for a master only when there
 * is no list yet. */
#include "read/here.h"

#include <stdlib.h>
#include <string.h>

#include <gfs/base/assert.h>
#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/cond.h>
#include <gfs/base/log.h>
#include <gfs/base/str.h>
#include <gfs/base/thread.h>

#define REFRESH_NS (5 * GFS_NS_PER_S)
#define PAUSE_NS   (200 * GFS_NS_PER_MS) /* between refreshes that readers ask for */

static struct gfsi_client_worker *worker_new(const struct gfs_client *client,
                                             const Goosefs__V1__WorkerInfo *info)
{
    struct gfsi_client_worker *worker = calloc(1, sizeof(*worker));
    if (worker == NULL ||
        gfs_str_copy(worker->address, sizeof(worker->address), info->data_address) < 0) {
        free(worker);
        return NULL;
    }
    if (info->local_socket != NULL &&
        gfs_str_copy(worker->local_socket, sizeof(worker->local_socket), info->local_socket) < 0) {
        worker->local_socket[0] = '\0'; /* no socket can have that name */
    }
    worker->id = info->id;
    worker->started_ms = info->start_time_ms;
    atomic_init(&worker->place, GFSI_WORKER_UNKNOWN);
    atomic_init(&worker->copies_from, 0);
    worker->hosts = client->hosts;
    worker->refs = 1;
    pthread_mutex_init(&worker->mutex, NULL);
    gfs_cond_init(&worker->changed);
    return worker;
}

static struct gfsi_client_worker *worker_ref(struct gfsi_client_worker *worker)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&worker->mutex);
    worker->refs++;
    return worker;
}

static void worker_unref(struct gfsi_client_worker *worker)
{
    pthread_mutex_lock(&worker->mutex);
    const bool last = --worker->refs == 0;
    pthread_mutex_unlock(&worker->mutex);
    if (!last) {
        return;
    }
    gfsi_client_conn_drop_idle(worker);
    GFS_ASSERT_EQ(worker->n_conns, 0);
    pthread_mutex_destroy(&worker->mutex);
    pthread_cond_destroy(&worker->changed);
    free(worker);
}

static void list_free(struct gfsi_client_workers *workers)
{
    for (size_t i = 0; i < workers->n; i++) {
        worker_unref(workers->list[i]);
    }
    free(workers);
}

void gfsi_client_workers_release(struct gfs_client *client, struct gfsi_client_workers *workers)
{
    pthread_mutex_lock(&client->mutex);
    const bool last = --workers->refs == 0;
    pthread_mutex_unlock(&client->mutex);
    if (last) {
        list_free(workers);
    }
}

/* The worker as the present list has it, with its connections, or a new one. */
static struct gfsi_client_worker *same_or_new(const struct gfs_client *client,
                                              const struct gfsi_client_workers *present,
                                              const Goosefs__V1__WorkerInfo *info)
{
    for (size_t i = 0; present != NULL && i < present->n; i++) {
        struct gfsi_client_worker *worker = present->list[i];
        if (worker->id == info->id && strcmp(worker->address, info->data_address) == 0 &&
            strcmp(worker->local_socket, info->local_socket) == 0 &&
            worker->started_ms == info->start_time_ms) {
            return worker_ref(worker);
        }
    }
    return worker_new(client, info);
}

static uint64_t capacity_of(const Goosefs__V1__WorkerInfo *info)
{
    uint64_t capacity = 0;
    for (size_t t = 0; t < info->n_tiers; t++) {
        capacity += info->tiers[t]->capacity;
    }
    return capacity;
}

static void list_add(struct gfsi_client_workers *workers, const struct gfs_client *client,
                     const struct gfsi_client_workers *present,
                     const Goosefs__V1__ListWorkersResponse *response, bool decommissioned)
{
    for (size_t i = 0; i < response->n_workers && workers->n < GFS_CLIENT_WORKERS_MAX; i++) {
        const Goosefs__V1__WorkerInfo *info = response->workers[i];
        struct gfsi_client_worker *worker = info->live &&
                                                    (info->decommissioned != 0) == decommissioned &&
                                                    info->data_address[0] != '\0'
                                                ? same_or_new(client, present, info)
                                                : NULL;
        if (worker != NULL) {
            workers->ids[workers->n] = worker->id;
            workers->list[workers->n++] = worker;
            workers->capacity += capacity_of(info);
        }
    }
}

static struct gfsi_client_workers *list_make(const struct gfs_client *client,
                                             const struct gfsi_client_workers *present,
                                             const Goosefs__V1__ListWorkersResponse *response)
{
    struct gfsi_client_workers *workers = calloc(1, sizeof(*workers));
    if (workers == NULL) {
        return NULL;
    }
    workers->refs = 1;
    workers->copies = client->copies;
    workers->client = client->number;
    workers->n_known = response->n_workers;
    list_add(workers, client, present, response, false);
    const size_t staying = workers->n;
    list_add(workers, client, present, response, true);
    workers->n_placed = staying > 0 ? staying : workers->n; /* reads go on while any worker lives */
    return workers;
}

static void choose_near(struct gfsi_client_workers *workers,
                        const Goosefs__V1__ListWorkersResponse *response)
{
    for (size_t i = 0; i < workers->n_placed && workers->near == NULL; i++) {
        workers->near =
            atomic_load(&workers->list[i]->place) == GFSI_WORKER_HERE ? workers->list[i] : NULL;
    }
    for (size_t i = 0; i < response->n_workers && workers->near != NULL; i++) {
        if (response->workers[i]->id == workers->near->id) {
            workers->near_capacity = capacity_of(response->workers[i]);
        }
    }
}

/* Puts a new list in place. One without workers does not replace one that has some: a master that
 * just started has not heard of any yet. */
static void install(struct gfs_client *client, const Goosefs__V1__ListWorkersResponse *response)
{
    struct gfsi_client_workers *present = client->workers; /* only this thread replaces it */
    struct gfsi_client_workers *workers = list_make(client, present, response);
    if (workers == NULL || workers->n == 0) {
        free(workers);
        return;
    }
    if (client->rereads != NULL && workers->n_placed > 1) {
        gfsi_client_here_find(client, workers);
        choose_near(workers, response);
    }
    pthread_mutex_lock(&client->mutex);
    client->workers = workers;
    pthread_cond_broadcast(&client->changed);
    pthread_mutex_unlock(&client->mutex);
    if (present != NULL) {
        gfsi_client_workers_release(client, present);
    }
}

/* Waits for the next refresh to be due or wanted; false when the client is closed. */
static bool refresh_due(struct gfs_client *client, int64_t last)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&client->mutex);
    for (;;) {
        const bool soon = client->refresh_wanted || client->workers == NULL;
        const int64_t due = last + (soon ? PAUSE_NS : REFRESH_NS);
        if (client->closed || gfs_clock_mono() >= due) {
            client->refresh_wanted = false;
            return !client->closed;
        }
        gfs_cond_wait(&client->changed, &client->mutex, due);
    }
}

static void *refresh(void *arg)
{
    struct gfs_client *client = arg;
    int64_t last = gfs_clock_mono() - REFRESH_NS;
    while (refresh_due(client, last)) {
        last = gfs_clock_mono();
        const Goosefs__V1__ListWorkersRequest request = GOOSEFS__V1__LIST_WORKERS_REQUEST__INIT;
        Goosefs__V1__ListWorkersResponse *response = NULL;
        struct gfs_err err = GFS_ERR_INIT;
        const int rc =
            gfs_client_list_workers(client, &request, &response, last + client->retry_ns, &err);
        if (rc < 0) {
            gfs_debug("client", "no list of workers", "error=%s", err.text);
            continue;
        }
        gfsi_client_proof_learn(client, response);
        install(client, response);
        goosefs__v1__list_workers_response__free_unpacked(response, NULL);
        for (size_t i = 0; client->workers != NULL && i < client->workers->n; i++) {
            gfsi_client_conn_drop_unused(client->workers->list[i]);
        }
    }
    return NULL;
}

void gfsi_client_workers_want_refresh(struct gfs_client *client)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&client->mutex);
    client->refresh_wanted = true;
    pthread_cond_broadcast(&client->changed);
}

struct gfsi_client_worker *gfsi_client_workers_find(const struct gfsi_client_workers *workers,
                                                    uint64_t id)
{
    for (size_t i = 0; i < workers->n; i++) {
        if (workers->ids[i] == id) {
            return workers->list[i];
        }
    }
    return NULL;
}

void gfsi_client_workers_await(struct gfs_client *client, uint64_t id, int64_t deadline)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&client->mutex);
    while (client->workers != NULL && gfsi_client_workers_find(client->workers, id) == NULL &&
           !client->closed && gfs_clock_mono() < deadline) {
        if (!client->refresh_wanted) {
            client->refresh_wanted = true;
            pthread_cond_broadcast(&client->changed);
        }
        gfs_cond_wait(&client->changed, &client->mutex, deadline);
    }
}

struct gfsi_client_workers *gfsi_client_workers_get(struct gfs_client *client, int64_t deadline,
                                                    struct gfs_err *err)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&client->mutex);
    if (!client->refresher_started && !client->closed) {
        const int rc = gfs_thread_start(&client->refresher, "worker-list", refresh, client);
        if (rc != 0) {
            gfs_err_set_errno(err, rc, "cannot start a thread");
            return NULL;
        }
        client->refresher_started = true;
    }
    while (client->workers == NULL && !client->closed && gfs_clock_mono() < deadline) {
        gfs_cond_wait(&client->changed, &client->mutex, deadline);
    }

    if (client->closed) {
        gfs_err_set(err, GFS_ECANCELLED, "the client is closed");
        return NULL;
    }
    if (client->workers == NULL) {
        gfs_err_set(err, GFS_EUNAVAIL, "no worker is known to the masters");
        return NULL;
    }
    client->workers->refs++;
    return client->workers;
}

void gfsi_client_workers_stop(struct gfs_client *client)
{
    if (client->refresher_started) {
        pthread_join(client->refresher, NULL);
    }
    if (client->workers != NULL) {
        GFS_ASSERT_EQ(client->workers->refs, 1);
        list_free(GFS_TAKE_PTR(client->workers));
    }
}
