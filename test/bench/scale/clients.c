/* Clients as goosefs/client/dircache/lease.c is one, without the rest of it: a question for leases always waits at the leader. */
#include "fleet.h"

#include <pthread.h>
#include <stdlib.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/cond.h>

#define WAIT_MS  700
#define REST_MS  20000
#define CALL_NS  (2 * GFS_NS_PER_S)
#define PAUSE_US 20000
#define LOOK_NS  (100 * GFS_NS_PER_MS)
#define NOWHERE  MASTERS

struct process;

struct client {
    struct process *process;
    struct gfs_rpc_channel *channels[MASTERS]; /* NULL: that master was not asked yet */
    unsigned master;                           /* that is asked */
    unsigned at;                               /* the master that its session is with, or NOWHERE */
    uint64_t session, done;
    unsigned round; /* the last one in which the directory was asked for */
    unsigned calls; /* on their way */
    bool has_lease;
};

/* The main thread makes channels and first calls. Each answer is followed by the next call on the channel's thread. */
struct process {
    struct fleet *fleet;
    unsigned address;
    pthread_mutex_t mutex; /* all of the clients */
    pthread_cond_t failed;
};

static void set_at(struct client *c, unsigned master)
{
    struct fleet *fleet = c->process->fleet;

    if (c->at != master) {
        if (c->at != NOWHERE) {
            fleet_add(&fleet->at[c->at], -1);
        }
        if (master != NOWHERE) {
            fleet_add(&fleet->at[master], 1);
        }
        c->at = master;
    }
}

static void set_lease(struct client *c, bool has_lease)
{
    fleet_add(&c->process->fleet->leases, has_lease - c->has_lease);
    c->has_lease = has_lease;
}

static void take(struct client *c, const Goosefs__V1__LeaseResponse *r)
{
    c->session = r->session;
    set_at(c, c->master);
    if (r->recall > c->done) {
        c->done = r->recall;
        set_lease(c, false);
    } else if (r->n_grants > 0) {
        set_lease(c, true);
    }
}

/* A follower names the leader, and a master that was killed is left. One that is late keeps its client: it would ask the
 * others, too, and come back. Here that would take processor time from the one that is measured. */
static void move(struct client *c, const struct gfs_rpc_result *result)
{
    const struct fleet *fleet = c->process->fleet;
    const char *port = strrchr(result->leader, ':');
    const unsigned leader = port != NULL ? (unsigned)atoi(port + 1) - fleet->port : MASTERS;

    set_at(c, NOWHERE);
    set_lease(c, false);
    c->done = 0;
    if (leader < MASTERS) {
        c->master = leader;
    } else if (c->master == fleet_read(&fleet->killed)) {
        c->master = (c->master + 1) % MASTERS;
    }
    pthread_cond_signal(&c->process->failed);
}

/* Only a client without the lease asks for it, once in a round. */
static bool wants(const struct client *c)
{
    const struct fleet *fleet = c->process->fleet;

    return __atomic_load_n(&fleet->directory, __ATOMIC_ACQUIRE) != 0 && c->at != NOWHERE &&
           !c->has_lease && c->round != fleet_read(&fleet->round);
}

static void ask(struct client *c);

static void answered(void *arg, const struct gfs_rpc_result *result, ProtobufCMessage *response)
{
    struct client *c = arg;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&c->process->mutex);

    c->calls--;
    if (result->code == 0) {
        take(c, (const Goosefs__V1__LeaseResponse *)(const void *)response);
        protobuf_c_message_free_unpacked(response, NULL);
        fleet_add(&c->process->fleet->calls, 1);
    } else {
        fleet_count_failure(c->process->fleet, result->code);
        move(c, result);
    }
    if (c->calls == 0 && result->code == 0) {
        ask(c);
    }
}

/* With the lock, as all above. An answer comes on another thread. */
static void ask(struct client *c)
{
    Goosefs__V1__LeaseRequest request = GOOSEFS__V1__LEASE_REQUEST__INIT;
    const struct fleet *fleet = c->process->fleet;
    uint64_t directory = __atomic_load_n(&fleet->directory, __ATOMIC_ACQUIRE);
    const unsigned round = fleet_read(&fleet->round);

    request.session = c->session;
    request.done = c->done;
    request.directories = &directory;
    request.n_directories = directory != 0 && wants(c) ? 1 : 0;
    request.wait_ms = c->at == NOWHERE ? 0 : directory != 0 ? WAIT_MS : REST_MS;
    c->round = request.n_directories > 0 ? round : c->round;
    if (gfs_rpc_call_async(c->channels[c->master], &goosefs__v1__file_system_master__descriptor,
                           "Lease", &request.base,
                           gfs_clock_mono() + CALL_NS + request.wait_ms * GFS_NS_PER_MS, answered,
                           c, NULL) == 0) {
        c->calls++;
    }
}

/* With the lock. */
static void look(struct client *c)
{
    const struct fleet *fleet = c->process->fleet;

    if (c->channels[c->master] == NULL) {
        c->channels[c->master] = fleet_channel(fleet, c->process->address, c->master);
    }
    if (c->calls == 0 || (c->calls == 1 && wants(c))) {
        ask(c);
    }
}

void fleet_clients(struct fleet *fleet, unsigned address, unsigned n)
{
    const pid_t pid = fork();

    if (pid != 0) {
        return;
    }
    struct process process = {.fleet = fleet, .address = address};
    struct client *clients = calloc(n, sizeof(*clients));
    pthread_mutex_init(&process.mutex, NULL);
    gfs_cond_init(&process.failed);
    fleet_identity(fleet, GFS_RPC_CLIENT);
    for (unsigned i = 0; i < n; i++) {
        clients[i] = (struct client){
            .process = &process, .at = NOWHERE, .channels = {fleet_channel(fleet, address, 0)}};
    }
    fleet_wait(&fleet->clients_go, address);
    pthread_mutex_lock(&process.mutex);
    for (;;) {
        for (unsigned i = 0; i < n; i++) {
            look(&clients[i]);
        }
        gfs_cond_wait(&process.failed, &process.mutex, gfs_clock_mono() + LOOK_NS);
        pthread_mutex_unlock(&process.mutex);
        usleep(PAUSE_US);
        pthread_mutex_lock(&process.mutex);
    }
}
