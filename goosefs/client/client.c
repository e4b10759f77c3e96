/* Life of a client. */
#include "dircache/lease_priv.h"
#include "read/rereads.h"
#include "write/writer_priv.h"
#include "dircache/delegation_priv.h"

#include <endian.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include <gfs/base/assert.h>
#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/cond.h>
#include <gfs/base/hash.h>
#include <gfs/base/str.h>

#define SOUND_NS (20 * GFS_NS_PER_S) /* a worker that restarts is back by then */
#define DOUBT_NS (60 * GFS_NS_PER_S) /* after such a wait in vain, other calls do not repeat it */

#define DEFAULT_RETRY_NS   (120 * GFS_NS_PER_S)
#define DEFAULT_TRY_NS     (5 * GFS_NS_PER_S)
#define DEFAULT_SILENCE_NS (50 * GFS_NS_PER_S) /* the leader waits for 60 s */

static int add_master(struct gfs_client *client, const char *address, size_t len,
                      struct gfs_err *err)
{
    if (client->n_masters >= GFS_CLIENT_MASTERS_MAX) {
        return gfs_err_set(err, GFS_EINVAL, "more than %d master addresses",
                           GFS_CLIENT_MASTERS_MAX);
    }
    struct gfsi_client_master *master = &client->masters[client->n_masters];
    if (len >= sizeof(master->address)) {
        return gfs_err_set(err, GFS_EINVAL, "a master address is longer than %zu bytes",
                           sizeof(master->address) - 1);
    }
    memcpy(master->address, address, len);
    master->address[len] = '\0';

    const struct gfs_rpc_channel_opts opts = {.hosts = client->hosts,
                                              .max_message = 16u << 20,
                                              .multiplex = true,
                                              .identity = client->identity};
    const int rc = gfs_rpc_channel_new(master->address, &opts, &master->channel, err);
    if (rc < 0) {
        return gfs_err_wrap(err, rc, "master address");
    }
    client->n_masters++;
    return 0;
}

static int parse_masters(struct gfs_client *client, const char *masters, struct gfs_err *err)
{
    const char *p = masters != NULL ? masters : "";
    while (*p != '\0') {
        p += strspn(p, ", ");
        const size_t len = strcspn(p, ", ");
        if (len > 0) {
            const int rc = add_master(client, p, len, err);
            if (rc < 0) {
                return rc;
            }
        }
        p += len;
    }
    return client->n_masters > 0
               ? 0
               : gfs_err_set(err, GFS_EINVAL,
                             "no master address is given (goosefs.master.rpc.addresses)");
}

static void add_metrics(struct gfs_client *client, struct gfs_metrics *metrics)
{
    if (metrics == NULL) {
        return;
    }
    client->retries =
        gfs_metrics_get(metrics, GFS_METRIC_COUNTER, "goosefs_client_master_retries_total", "",
                        "Calls to masters that were tried again");
    client->read_bytes =
        gfs_metrics_get(metrics, GFS_METRIC_COUNTER, "goosefs_client_read_bytes_total", "",
                        "Bytes read from workers");
    client->read_failovers =
        gfs_metrics_get(metrics, GFS_METRIC_COUNTER, "goosefs_client_read_failovers_total", "",
                        "Reads that went to another worker than the first");
    client->model_bytes =
        gfs_metrics_get(metrics, GFS_METRIC_COUNTER, "goosefs_client_model_bytes_total", "",
                        "Bytes of models that the workers were asked to fetch whole");
}

void gfs_client_set_proof(struct gfs_client *client, uint64_t proof)
{
    client->proof = proof & GFS_CLIENT_PROOF_MAX;
}

/* The same for all clients of a machine or pod, also for those that come after this one. */
static uint64_t number_of_host(void)
{
    char name[GFS_HOST_NAME_MAX + 1] = "";
    gethostname(name, sizeof(name) - 1);
    return gfs_hash_text(GFS_HASH_INIT, name);
}

int gfs_client_new(const struct gfs_client_opts *opts, struct gfs_client **out, struct gfs_err *err)
{
    if (opts->retry_ns < 0 || opts->try_ns < 0 || opts->silence_ns < 0) {
        return gfs_err_set(err, GFS_EINVAL, "client option out of range");
    }
    struct gfs_client *client = calloc(1, sizeof(*client));
    if (client == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    client->hosts = opts->hosts;
    client->identity = gfs_rpc_identity_ref(opts->identity);
    client->tls = opts->tls;
    client->retry_ns = opts->retry_ns != 0 ? opts->retry_ns : DEFAULT_RETRY_NS;
    client->try_ns = opts->try_ns != 0 ? opts->try_ns : DEFAULT_TRY_NS;
    client->silence_ns = opts->silence_ns != 0 ? opts->silence_ns : DEFAULT_SILENCE_NS;
    client->copies = opts->copies;
    client->number = number_of_host();
    client->budget = (struct gfs_rpc_retry_budget)GFS_RPC_RETRY_BUDGET_INIT;
    pthread_mutex_init(&client->mutex, NULL);
    gfs_cond_init(&client->changed);
    TAILQ_INIT(&client->writers);

    const int rc = parse_masters(client, opts->masters, err);
    if (rc < 0) {
        gfs_client_free(client);
        return rc;
    }
    if (opts->extra_copies && (client->rereads = gfsi_client_rereads_new()) == NULL) {
        gfs_client_free(client);
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    if (getrandom(&client->proof, sizeof(client->proof), 0) != (ssize_t)sizeof(client->proof)) {
        gfs_client_free(client);
        return gfs_err_set(err, GFS_EIO, "no random numbers");
    }
    gfs_client_set_proof(client, client->proof);
    add_metrics(client, opts->metrics);
    /* Readers spread over the masters. */
    unsigned seed = 0;
    if (getrandom(&seed, sizeof(seed), GRND_NONBLOCK) != (ssize_t)sizeof(seed)) {
        seed = (unsigned)gfs_clock_mono();
    }
    client->reader = seed % client->n_masters;
    *out = client;
    return 0;
}

void gfs_client_close(struct gfs_client *client)
{
    if (client->lease != NULL) {
        gfsi_delegation_stop(client->lease->delegation); /* while calls are still possible */
    }

    pthread_mutex_lock(&client->mutex);
    client->closed = true;
    pthread_cond_broadcast(&client->changed);
    pthread_mutex_unlock(&client->mutex);
    gfsi_lease_stop(client->lease);
    for (unsigned i = 0; i < client->n_masters; i++) {
        gfs_rpc_channel_close(client->masters[i].channel);
    }
}

struct gfs_client *gfs_client_free(struct gfs_client *client)
{
    if (client == NULL) {
        return NULL;
    }
    gfs_client_close(client);
    gfs_ticker_free(client->filler); /* it wakes the reporter */
    gfs_ticker_free(client->reporter);
    free(client->fill_buf);
    gfsi_client_workers_stop(client);
    for (unsigned i = 0; i < client->n_masters; i++) {
        gfs_rpc_channel_free(client->masters[i].channel);
    }
    gfsi_lease_free(client->lease);
    free(client->rereads);
    gfs_rpc_identity_unref(client->identity);
    gfs_tls_free(client->own_tls);
    gfs_hosts_free(client->own_hosts);
    pthread_mutex_destroy(&client->mutex);
    pthread_cond_destroy(&client->changed);
    free(client);
    return NULL;
}

void gfs_client_set_busy_poll(struct gfs_client *client, int64_t ns)
{
    client->spin.ns = ns;
}

void gfs_client_want_certificates(struct gfs_client *client)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&client->mutex);
    client->hasty = true;
}

size_t gfs_client_n_masters(const struct gfs_client *client)
{
    return client->n_masters;
}

const char *gfs_client_master(const struct gfs_client *client, size_t i)
{
    GFS_ASSERT_LT(i, client->n_masters);
    return client->masters[i].address;
}

void gfs_client_operation_id(uint8_t out[GFS_CLIENT_OPERATION_ID])
{
    /* In the order of time: the masters keep the last ones in a tree, and neighbours cost less. */
    const uint64_t now = htobe64((uint64_t)gfs_clock_wall_ms());
    memcpy(out, &now, sizeof(now));
    /* Up to 256 bytes come whole and are not interrupted once the pool is ready. */
    while (getrandom(out + sizeof(now), GFS_CLIENT_OPERATION_ID - sizeof(now), 0) !=
           GFS_CLIENT_OPERATION_ID - sizeof(now)) {
        GFS_ASSERT_EQ(errno, EINTR);
    }
}

int64_t gfsi_client_deadline(const struct gfs_client *client, int64_t deadline)
{
    return deadline != 0 ? deadline : gfs_clock_mono() + client->retry_ns;
}

bool gfsi_client_closed(struct gfs_client *client)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&client->mutex);
    return client->closed;
}

bool gfsi_client_awaits_sound(struct gfs_client *client, int64_t *since, int64_t deadline)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&client->mutex);
    const int64_t now = gfs_clock_mono();

    *since = *since != 0 ? *since : now;
    if (now - *since >= SOUND_NS || now - *since >= client->retry_ns / 3) {
        client->takes_doubt_until = now + DOUBT_NS;
    }
    return now >= client->takes_doubt_until && now - *since < deadline - now;
}

bool gfsi_client_sleep(struct gfs_client *client, int64_t until)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&client->mutex);
    while (!client->closed && gfs_clock_mono() < until) {
        gfs_cond_wait(&client->changed, &client->mutex, until);
    }
    return !client->closed;
}
