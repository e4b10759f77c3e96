/* Who keeps a connection when there are not enough places.
 *
 * Who reads very slowly, or asks for nothing, would keep a place for as long as he likes. So each one who
 * comes gets a place, and a connection that is less use than his ends, also in the middle of an answer: its
 * client asks again over another one. Without a shortage nobody loses his, however slow he is.
 *
 * - Some places are for the unix socket only. Connections over the network can't take them.
 * - Only hosts that have at least as many as the average lose one. So whoever has a few keeps them, while
 *   others have hundreds.
 * - Among theirs it is the one with the fewest bytes in the last seconds, divided by its host's places.
 *   The time in which the worker itself is slow does not count against a client.
 *
 * A connection that ended may still have requests that wait for the origin, and keeps its descriptor until
 * they are done. A host that leaves many such behind gets no new ones. */
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>

#include "server/server_priv.h"

/* Bytes per second with which a connection counts that has not moved any. */
#define WORTH_BUSY 1048576 /* the client waits for us */
#define WORTH_NEW  8192    /* it had no time yet */
#define WORTH_IDLE 4096
#define NEW_NS     GFS_NS_PER_S

/* ---- hosts: under the server's mutex; only the loop's thread changes `places` ---- */

static struct gfsi_worker_host *find_host(struct gfsi_worker_server *server,
                                          const struct gfs_peer *peer, bool local)
{
    struct gfsi_worker_host *host;

    LIST_FOREACH(host, &server->hosts, next)
    {
        if (host->local == local && memcmp(&host->peer, peer, sizeof(*peer)) == 0) {
            return host;
        }
    }
    return NULL;
}

bool gfsi_worker_place_take(struct gfsi_worker_conn *conn)
{
    struct gfsi_worker_server *server = conn->server;
    struct gfsi_worker_host *host = find_host(server, &conn->peer, conn->local);

    if (host == NULL) {
        host = calloc(1, sizeof(*host));
        if (host == NULL) {
            return false;
        }
        host->peer = conn->peer;
        host->local = conn->local;
        LIST_INSERT_HEAD(&server->hosts, host, next);
    }
    server->n_hosts[host->local] += host->places == 0 ? 1 : 0;
    host->places++;
    server->n_places[host->local]++;
    conn->host = host;
    return true;
}

void gfsi_worker_place_leave(struct gfsi_worker_conn *conn)
{
    struct gfsi_worker_host *host = conn->host;

    host->places--;
    host->closing++;
    conn->server->n_places[host->local]--;
    conn->server->n_hosts[host->local] -= host->places == 0 ? 1 : 0;
}

void gfsi_worker_place_forget(struct gfsi_worker_conn *conn)
{
    struct gfsi_worker_host *host = conn->host;

    host->closing--;
    if (host->places + host->closing == 0) {
        LIST_REMOVE(host, next);
        free(host);
    }
}

/* ---- worth: loop thread ---- */

struct worth {
    uint64_t bytes;
    unsigned places; /* of its host */
};

static bool is_less(struct worth a, struct worth b)
{
    return a.bytes * b.places < b.bytes * a.places;
}

static struct worth worth_of(struct gfsi_worker_conn *conn, int64_t now, bool *busy)
{
    uint64_t moved = atomic_load_explicit(&conn->moved, memory_order_relaxed);
    uint64_t floor = now - conn->since < NEW_NS ? WORTH_NEW : WORTH_IDLE;

    pthread_mutex_lock(&conn->mutex);
    *busy = conn->outstanding > 0 && !conn->want_write && (conn->change == NULL || conn->receiving);
    pthread_mutex_unlock(&conn->mutex);
    return (struct worth){.bytes = (*busy ? WORTH_BUSY : floor) + conn->pace + moved - conn->seen,
                          .places = conn->host->places};
}

void gfsi_worker_place_tick(struct gfsi_worker_conn *conn)
{
    uint64_t moved = atomic_load_explicit(&conn->moved, memory_order_relaxed);

    conn->pace = (conn->pace + moved - conn->seen) / 2;
    conn->seen = moved;
}

/* ---- room: loop thread ---- */

/* Of those that are worth the same, the one that was not used for the longest time. */
static struct gfsi_worker_conn *find_least(struct gfsi_worker_server *server, bool local,
                                           struct worth *least, bool *busy)
{
    int64_t now = gfs_clock_mono();
    struct gfsi_worker_conn *found = NULL;
    struct gfsi_worker_conn *conn;

    LIST_FOREACH(conn, &server->conns, in_server)
    {
        if (conn->local != local ||
            conn->host->places * server->n_hosts[local] < server->n_places[local]) {
            continue;
        }

        bool is_busy = false;
        struct worth worth = worth_of(conn, now, &is_busy);

        if (found == NULL || is_less(worth, *least) ||
            (!is_less(*least, worth) && conn->used < found->used)) {
            found = conn;
            *least = worth;
            *busy = is_busy;
        }
    }
    return found;
}

/* Repeated ones do not fill the log: the 1st, 2nd, 4th, 8th is written. */
static void end(struct gfsi_worker_conn *conn)
{
    struct gfsi_worker_server *server = conn->server;
    unsigned n = ++server->n_ended;

    if ((n & (n - 1)) == 0) {
        gfs_info("worker", "connection ended, others need its place",
                 "places=%u hosts=%u places_of_its_host=%u times=%u", server->n_conns,
                 server->n_hosts[0] + server->n_hosts[1], conn->host->places, n);
    }
    gfs_metric_add(server->m_replaced, 1);
    gfsi_worker_conn_cut(conn);
}

bool gfsi_worker_conn_end_least(struct gfsi_worker_server *server)
{
    struct worth least = {0};
    bool busy = false;
    struct gfsi_worker_conn *conn =
        find_least(server, server->n_places[0] < server->n_places[1], &least, &busy);

    if (conn == NULL || busy) {
        return false;
    }
    end(conn);
    return true;
}

bool gfsi_worker_conn_make_room(struct gfsi_worker_server *server, int fd, bool local)
{
    unsigned max = server->connections_max;
    unsigned kept = max / 8 + 1; /* for the unix socket */
    bool remote_full = server->n_places[0] + kept >= max;
    struct gfs_peer peer = {{0}}; /* stays so for the unix socket */

    gfs_peer_of(fd, &peer);
    pthread_mutex_lock(&server->mutex);

    const struct gfsi_worker_host *host = find_host(server, &peer, local);
    unsigned places = host != NULL ? host->places : 0;
    unsigned closing = host != NULL ? host->closing : 0;

    pthread_mutex_unlock(&server->mutex);
    if (closing > (local ? max / 2 : max / 8)) { /* all local clients are one host */
        return false;
    }
    if (server->n_conns < max && (local || !remote_full)) {
        return true;
    }

    bool from_local = local || !remote_full;
    struct worth own = {.bytes = WORTH_BUSY, .places = places + 1};
    struct worth least = {0};
    bool busy = false;
    struct gfsi_worker_conn *conn = find_least(server, from_local, &least, &busy);

    if (conn == NULL || (busy && !is_less(least, own))) {
        return false;
    }
    end(conn);
    return true;
}
