/* The workers: as clients are told of them, and as files name them. */
#include "task_priv.h"

#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/str.h>

#define FRESH_NS      GFS_NS_PER_S
#define VIRTUAL_NODES 200 /* clients build their ring anew with each change, and would take 5000 */
#define ACTIVE        1
#define YOUNG_NS      (10 * GFS_NS_PER_S) /* workers find a master that has started within this time */
#define AGAIN_MS      50

struct gfsi_sdk_workers {
    pthread_mutex_t mutex;
    struct gfsi_sdk_live *live; /* NULL until somebody has asked */
    int64_t asked_ns;
    int64_t started_ns;
};

int gfsi_sdk_workers_new(struct gfsi_sdk_workers **out)
{
    struct gfsi_sdk_workers *w = calloc(1, sizeof(*w));

    if (w == NULL) {
        return GFS_ENOMEM;
    }

    pthread_mutex_init(&w->mutex, NULL);
    w->started_ns = gfs_clock_mono();
    *out = w;
    return 0;
}

void gfsi_sdk_workers_put(struct gfsi_sdk_live *live)
{
    if (live != NULL && atomic_fetch_sub(&live->refs, 1) == 1) {
        free(live);
    }
}

void gfsi_sdk_workers_free(struct gfsi_sdk_workers *w)
{
    if (w != NULL) {
        gfsi_sdk_workers_put(w->live);
        pthread_mutex_destroy(&w->mutex);
        free(w);
    }
}

static bool serves(const Goosefs__V1__WorkerInfo *worker)
{
    return worker->live && !worker->leaving && worker->sdk_port != 0;
}

/* Without memory the former list goes on. */
static void learn(struct gfsi_sdk_workers *w, const Goosefs__V1__ListWorkersResponse *list)
{
    struct gfsi_sdk_live *live = malloc(sizeof(*live) + list->n_workers * sizeof(live->ids[0]));

    if (live == NULL) {
        return;
    }

    atomic_init(&live->refs, 1);
    live->n = 0;
    for (size_t i = 0; i < list->n_workers; i++) {
        if (serves(list->workers[i]) && !list->workers[i]->decommissioned) {
            live->ids[live->n++] = list->workers[i]->id;
        }
    }

    pthread_mutex_lock(&w->mutex);
    struct gfsi_sdk_live *before = w->live;

    w->live = live;
    pthread_mutex_unlock(&w->mutex);
    gfsi_sdk_workers_put(before);
}

static void on_refreshed(void *arg, const struct gfs_rpc_result *result, ProtobufCMessage *response)
{
    struct gfs_sdk_master *m = arg;

    if (result->code == 0) {
        learn(m->workers, (const Goosefs__V1__ListWorkersResponse *)(void *)response);
        protobuf_c_message_free_unpacked(response, NULL);
    }
}

struct gfsi_sdk_live *gfsi_sdk_workers_get(struct gfs_sdk_master *m)
{
    const struct gfs_rpc_caller self = {.role = GFS_RPC_MASTER, .deadline = GFS_RPC_NO_DEADLINE};
    struct gfsi_sdk_workers *w = m->workers;
    int64_t now = gfs_clock_mono();
    struct gfsi_sdk_live *live;
    bool old;

    pthread_mutex_lock(&w->mutex);
    old = w->asked_ns == 0 || now - w->asked_ns > FRESH_NS;
    w->asked_ns = old ? now : w->asked_ns;
    pthread_mutex_unlock(&w->mutex);
    if (old) {
        Goosefs__V1__ListWorkersRequest q = GOOSEFS__V1__LIST_WORKERS_REQUEST__INIT;

        gfs_rpc_server_call_self(m->opts.server, &goosefs__v1__worker_master__descriptor,
                                 "ListWorkers", &q.base, &self, on_refreshed, m);
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->mutex);

    live = w->live;
    if (live != NULL) {
        atomic_fetch_add(&live->refs, 1);
    }

    return live;
}

/* ---- GetWorkerInfoList ---------------------------------------------------------------------- */

struct row {
    Sdk__WorkerInfo info;
    Sdk__WorkerNetAddress address;
};

/* Of "host:port" or "[v6]:port". The brackets stay: clients append ":port" to make a URL. */
static char *host_of(struct gfsi_sdk_task *t, const char *address)
{
    const char *port = strrchr(address, ':');
    size_t len = port != NULL ? (size_t)(port - address) : strlen(address);

    return gfs_arena_dup(&t->arena, address, len);
}

static int fill(struct gfsi_sdk_task *t, const Goosefs__V1__WorkerInfo *from, struct row *out)
{
    sdk__worker_info__init(&out->info);
    sdk__worker_net_address__init(&out->address);
    out->info.address = &out->address;
    out->address.host = host_of(t, from->data_address);
    out->address.rpc_port = (int32_t)from->sdk_port;
    out->address.data_port = (int32_t)from->sdk_port;
    out->address.web_port = (int32_t)from->web_port;
    out->info.id = (int64_t)(from->id & INT64_MAX);
    out->info.last_contact_sec = (int32_t)(from->heartbeat_age_ms / 1000);
    out->info.state = ACTIVE;
    out->info.start_time_ms = from->start_time_ms;
    out->info.virtual_node_num = VIRTUAL_NODES;
    out->info.alive = true;
    for (size_t i = 0; i < from->n_tiers; i++) {
        out->info.capacity_bytes += (int64_t)from->tiers[i]->capacity;
        out->info.used_bytes += (int64_t)from->tiers[i]->used;
    }

    /* What is cached gives way to what is written: only what can't is in the way. */
    out->info.persist_used_bytes = (int64_t)from->room < out->info.capacity_bytes
                                       ? out->info.capacity_bytes - (int64_t)from->room
                                       : 0;
    out->info.cache_used_bytes = out->info.used_bytes > out->info.persist_used_bytes
                                     ? out->info.used_bytes - out->info.persist_used_bytes
                                     : 0;
    return out->address.host != NULL ? 0 : GFS_ENOMEM;
}

static void ask_for_workers(struct gfsi_sdk_task *t, int rc, const ProtobufCMessage *answer);

/* A client keeps a list for 30 s, and with an empty one it reads nothing. So a master that has just started waits
 * for the first worker. When all workers are away, clients are told where they were: they may be back in a second. */
static void on_workers(struct gfsi_sdk_task *t, int rc, const ProtobufCMessage *answer)
{
    const Goosefs__V1__ListWorkersResponse *a = (const Goosefs__V1__ListWorkersResponse *)answer;
    Sdk__GetWorkerInfoListResponse response = SDK__GET_WORKER_INFO_LIST_RESPONSE__INIT;
    size_t n = rc == 0 ? a->n_workers : 0;
    struct row *rows = gfs_arena_alloc(&t->arena, (n + 1) * sizeof(*rows));

    response.workers = gfs_arena_alloc(&t->arena, (n + 1) * sizeof(Sdk__WorkerInfo *));
    if (rc == 0 && (rows == NULL || response.workers == NULL)) {
        rc = GFS_ENOMEM;
    }

    if (rc == 0 && n == 0 && gfs_clock_mono() - t->m->workers->started_ns < YOUNG_NS) {
        gfsi_sdk_wait(t, AGAIN_MS, ask_for_workers);
        return;
    }

    bool all_away = true;

    for (size_t i = 0; i < n; i++) {
        all_away = all_away && !serves(a->workers[i]);
    }

    for (size_t i = 0; rc == 0 && i < n; i++) {
        if (all_away ? a->workers[i]->sdk_port != 0 : serves(a->workers[i])) {
            rc = fill(t, a->workers[i], &rows[i]);
            response.workers[response.n_workers++] = &rows[i].info;
        }
    }

    if (rc != 0) {
        gfsi_sdk_fail(t, rc, NULL);
        return;
    }

    learn(t->m->workers, a);
    response.last_updated_ms = gfs_clock_wall_ms();
    gfsi_sdk_reply(t, &response.base);
}

static void ask_for_workers(struct gfsi_sdk_task *t, int rc, const ProtobufCMessage *answer)
{
    Goosefs__V1__ListWorkersRequest q = GOOSEFS__V1__LIST_WORKERS_REQUEST__INIT;

    (void)answer;
    if (rc != 0) {
        gfsi_sdk_fail(t, rc, NULL);
        return;
    }

    gfsi_sdk_ask(t, GFSI_SDK_WORKERS, "ListWorkers", &q.base, on_workers);
}

/* Clients ask the same master for ever, also when another one leads. */
void gfsi_sdk_on_get_workers(struct gfs_rpc_call *call, const ProtobufCMessage *message, void *user)
{
    struct gfsi_sdk_task *t = gfsi_sdk_start(user, call, message, NULL, NULL, GFSI_SDK_ANY_MASTER);

    if (t != NULL) {
        ask_for_workers(t, 0, NULL);
    }
}
