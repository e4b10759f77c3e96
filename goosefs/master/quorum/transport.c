/* Each master dials every other one, and each stream carries frames both ways. So two masters have
 * up to two links, of which both use the same: gRPC confirms each message with a write of its own,
 * unless an answer goes the same way.
 * A master that restarts dials the others at once, so it need not wait until they try again. */
#include "quorum/link_priv.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/cond.h>
#include <gfs/base/log.h>
#include <gfs/base/str.h>
#include <gfs/base/thread.h>

#include "rights.h"

#define LOG          "raft-link"
#define BACKOFF_BASE (10 * GFS_NS_PER_MS)
#define BACKOFF_MAX  (250 * GFS_NS_PER_MS)

struct gfsi_master_peer *gfsi_master_peer_find(struct gfsi_master_transport *t, uint64_t id)
{
    for (size_t i = 0; i < GFSI_TRANSPORT_SLOTS; i++) {
        if (id != 0 && t->peers[i].id == id) {
            return &t->peers[i];
        }
    }

    return NULL;
}

bool gfsi_master_peer_reachable(const struct gfsi_master_peer *p)
{
    return p->out != NULL || p->in != NULL;
}

struct gfs_rpc_stream *gfsi_master_peer_link(const struct gfsi_master_transport *t,
                                             const struct gfsi_master_peer *p)
{
    if (p->in == NULL || (p->out != NULL && t->opts.self < p->id)) {
        return p->out;
    }

    return p->in;
}

/* ---- dialling ------------------------------------------------------------------------------- */

/* A peer that is due, or NULL and when to look again. */
static struct gfsi_master_peer *due_peer(struct gfsi_master_transport *t, int64_t now,
                                         int64_t *out_next)
{
    *out_next = now + GFS_NS_PER_S;
    for (size_t i = 0; i < GFSI_TRANSPORT_SLOTS; i++) {
        struct gfsi_master_peer *p = &t->peers[i];

        if (p->id == 0 || p->dialing || p->channel == NULL) {
            continue;
        }

        if (p->next_try <= now) {
            return p;
        }

        *out_next = p->next_try < *out_next ? p->next_try : *out_next;
    }

    return NULL;
}

/* Frees the channel of one peer that was removed, and with it the slot. Not under the lock: it waits
 * for callbacks, which take it. */
static bool free_dropped(struct gfsi_master_transport *t)
{
    for (size_t i = 0; i < GFSI_TRANSPORT_SLOTS; i++) {
        struct gfsi_master_peer *p = &t->peers[i];

        if (p->id == 0 && p->channel != NULL) {
            pthread_mutex_unlock(&t->mutex);
            gfs_rpc_channel_free(p->channel);
            pthread_mutex_lock(&t->mutex);
            p->channel = NULL;
            return true;
        }
    }

    return false;
}

static void *dialer_main(void *arg)
{
    struct gfsi_master_transport *t = arg;

    pthread_mutex_lock(&t->mutex);
    while (!t->stopping) {
        struct gfsi_master_peer *p;
        struct gfs_rpc_channel *channel;
        int64_t next;
        uint64_t id;

        if (free_dropped(t)) {
            continue;
        }

        p = due_peer(t, gfs_clock_mono(), &next);

        if (p == NULL) {
            gfs_cond_wait(&t->changed, &t->mutex, next);
            continue;
        }

        p->dialing = true;
        channel = p->channel;
        id = p->id;
        pthread_mutex_unlock(&t->mutex);
        if (gfsi_master_link_dial(t, channel, id) != 0) {
            pthread_mutex_lock(&t->mutex);
            p = gfsi_master_peer_find(t, id);
            if (p != NULL) {
                p->dialing = false;
                p->next_try = gfs_clock_mono() + BACKOFF_MAX;
            }
            continue;
        }

        pthread_mutex_lock(&t->mutex);
    }

    pthread_mutex_unlock(&t->mutex);
    return NULL;
}

/* ---- peers ---------------------------------------------------------------------------------- */

static bool named(const struct gfsi_master_peer *p, const uint64_t *ids,
                  const char *const *addresses, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (ids[i] == p->id && strcmp(addresses[i], p->address) == 0) {
            return true;
        }
    }

    return false;
}

static void add_peer(struct gfsi_master_transport *t, uint64_t id, const char *address)
{
    const struct gfs_rpc_channel_opts opts = {
        .hosts = t->opts.hosts,
        .max_message = t->opts.max_frame + 64,
        .identity = t->opts.identity,
    };
    struct gfs_err err = GFS_ERR_INIT;

    for (size_t i = 0; i < GFSI_TRANSPORT_SLOTS; i++) {
        struct gfsi_master_peer *p = &t->peers[i];

        if (p->id != 0 || p->channel != NULL) {
            continue;
        }

        *p = (struct gfsi_master_peer){.id = id};
        gfs_backoff_init(&p->backoff, BACKOFF_BASE, BACKOFF_MAX, t->opts.self * 31 + id);
        if (gfs_str_copy(p->address, sizeof(p->address), address) != 0 ||
            gfs_rpc_channel_new(address, &opts, &p->channel, &err) != 0) {
            gfs_error(LOG, "peer cannot be dialled", "peer=%" PRIu64 " address=%s why=%s", id,
                      GFS_Q(address), GFS_Q(err.text));
        }
        return;
    }

    gfs_error(LOG, "no room for another peer", "peer=%" PRIu64 " address=%s", id, GFS_Q(address));
}

/* Closes links and channel of a peer that is not a member any more. Its slot is taken (id 0, a
 * channel) until the dialer has freed the channel. */
static void drop_peer(struct gfsi_master_peer *p)
{
    if (p->out != NULL) {
        gfs_rpc_stream_close(p->out);
        gfs_rpc_stream_unref(p->out);
    }

    if (p->in != NULL) {
        gfs_rpc_stream_close(p->in);
        gfs_rpc_stream_unref(p->in);
    }

    if (p->channel != NULL) {
        gfs_rpc_channel_close(p->channel);
    }

    p->id = 0;
    p->out = NULL;
    p->in = NULL;
}

void gfsi_master_transport_peers(struct gfsi_master_transport *t, const uint64_t *ids,
                                 const char *const *addresses, size_t n)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);

    if (t->stopping) {
        return;
    }

    for (size_t i = 0; i < GFSI_TRANSPORT_SLOTS; i++) {
        if (t->peers[i].id != 0 && !named(&t->peers[i], ids, addresses, n)) {
            drop_peer(&t->peers[i]);
        }
    }

    for (size_t i = 0; i < n; i++) {
        if (ids[i] != t->opts.self && gfsi_master_peer_find(t, ids[i]) == NULL) {
            add_peer(t, ids[i], addresses[i]);
        }
    }

    pthread_cond_signal(&t->changed);
}

/* A stream takes two pieces: the first as it is, and the others, which are joined when there are
 * more than one. */
static int send_pieces(struct gfs_rpc_stream *stream, const struct iovec *iov, int iovcnt)
{
    uint8_t *joined gfs_auto_free = NULL;
    struct iovec rest = iovcnt > 1 ? iov[1] : (struct iovec){NULL, 0};
    size_t len = 0;

    for (int i = 1; i < iovcnt; i++) {
        len += iov[i].iov_len;
    }

    if (len > rest.iov_len) {
        joined = malloc(len);
        if (joined == NULL) {
            return GFS_ENOMEM;
        }

        rest = (struct iovec){joined, 0};
        for (int i = 1; i < iovcnt; i++) {
            if (iov[i].iov_len > 0) {
                memcpy(joined + rest.iov_len, iov[i].iov_base, iov[i].iov_len);
                rest.iov_len += iov[i].iov_len;
            }
        }
    }

    return gfs_rpc_stream_send2(stream, iov[0].iov_base, iov[0].iov_len, rest.iov_base,
                                rest.iov_len);
}

int gfsi_master_transport_send(struct gfsi_master_transport *t, uint64_t peer,
                               const struct iovec *iov, int iovcnt)
{
    struct gfs_rpc_stream *stream = NULL;
    struct gfsi_master_peer *p;
    int rc;

    pthread_mutex_lock(&t->mutex);
    p = gfsi_master_peer_find(t, peer);
    if (p != NULL && gfsi_master_peer_reachable(p)) {
        stream = gfs_rpc_stream_ref(gfsi_master_peer_link(t, p));
    }
    pthread_mutex_unlock(&t->mutex);
    if (stream == NULL) {
        return GFS_EUNAVAIL;
    }

    rc = send_pieces(stream, iov, iovcnt);
    gfs_rpc_stream_unref(stream);
    return rc;
}

/* ---- life ----------------------------------------------------------------------------------- */

int gfsi_master_transport_new(const struct gfsi_master_transport_opts *opts,
                              struct gfsi_master_transport **out, struct gfs_err *err)
{
    const struct gfs_rpc_server_opts server_opts = {
        .name = "raft-rpc",
        .max_message = opts->max_frame + 64,
        .n_threads = 1,
        .identity = opts->identity,
        .rights = gfsi_master_rights,
        .metrics = opts->metrics,
    };
    const struct gfs_rpc_stream_opts stream_opts = {.queue_bytes = 4 * opts->max_frame};
    struct gfsi_master_transport *t = calloc(1, sizeof(*t));
    int rc;

    if (t == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }

    t->opts = *opts;
    pthread_mutex_init(&t->mutex, NULL);
    gfs_cond_init(&t->changed);
    rc = gfs_str_copy(t->cluster, sizeof(t->cluster), opts->cluster);
    if (rc != 0) {
        rc = gfs_err_set(err, GFS_EINVAL, "goosefs.master.cluster.id is too long");
    }

    rc = rc != 0 ? rc : gfs_rpc_server_new(&server_opts, &t->server, err);
    rc = rc != 0 ? rc : gfs_rpc_server_listen(t->server, opts->listen, opts->hosts, 0, NULL, err);
    rc = rc != 0 ? rc
                 : gfs_rpc_server_add_stream(t->server, GFSI_LINK_METHOD, &stream_opts,
                                             gfsi_master_link_server(),
                                             4 * GFSI_TRANSPORT_PEERS_MAX, t, err);
    if (rc != 0) {
        gfsi_master_transport_free(t);
        return rc;
    }

    *out = t;
    return 0;
}

int gfsi_master_transport_start(struct gfsi_master_transport *t, struct gfs_err *err)
{
    int rc = gfs_rpc_server_start(t->server, err);

    if (rc != 0) {
        return rc;
    }

    rc = gfs_thread_start(&t->dialer, "raft-dial", dialer_main, t);
    if (rc != 0) {
        return gfs_err_set_errno(err, rc, "cannot start a thread");
    }

    t->dialer_runs = true;
    return 0;
}

void gfsi_master_transport_stop(struct gfsi_master_transport *t)
{
    pthread_mutex_lock(&t->mutex);
    t->stopping = true;
    pthread_cond_signal(&t->changed);
    pthread_mutex_unlock(&t->mutex);
    if (t->dialer_runs) {
        pthread_join(t->dialer, NULL);
        t->dialer_runs = false;
    }

    /* No channel is added any more, and free waits for callbacks: no lock here. */
    for (size_t i = 0; i < GFSI_TRANSPORT_SLOTS; i++) {
        t->peers[i].channel = gfs_rpc_channel_free(t->peers[i].channel);
    }

    if (t->server != NULL) {
        gfs_rpc_server_stop(t->server, 0);
    }
}

void gfsi_master_transport_free(struct gfsi_master_transport *t)
{
    if (t == NULL) {
        return;
    }

    gfsi_master_transport_stop(t);
    t->server = gfs_rpc_server_free(t->server);
    for (size_t i = 0; i < GFSI_TRANSPORT_SLOTS; i++) {
        gfs_rpc_stream_unref(t->peers[i].out);
        gfs_rpc_stream_unref(t->peers[i].in);
    }

    pthread_cond_destroy(&t->changed);
    pthread_mutex_destroy(&t->mutex);
    free(t);
}
