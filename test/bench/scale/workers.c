/* Workers at rest: a heartbeat a second to each master. */
#include "fleet.h"

#include <stdlib.h>
#include <unistd.h>

#define BEAT_NS GFS_NS_PER_S

struct worker {
    struct gfs_rpc_channel *channels[MASTERS];
    struct fleet *fleet;
    uint64_t id;
    uint64_t sequence;
    char host[32], address[40];
};

static void answered(void *arg, const struct gfs_rpc_result *result, ProtobufCMessage *response)
{
    struct fleet *fleet = arg;

    if (result->code == 0) {
        fleet_add(&fleet->calls, 1);
        protobuf_c_message_free_unpacked(response, NULL);
    } else {
        fleet_count_failure(fleet, result->code);
    }
}

static void beat(struct worker *w)
{
    Goosefs__V1__WorkerHeartbeatRequest request = GOOSEFS__V1__WORKER_HEARTBEAT_REQUEST__INIT;
    Goosefs__V1__WorkerInfo info = GOOSEFS__V1__WORKER_INFO__INIT;
    Goosefs__V1__TierInfo tier = GOOSEFS__V1__TIER_INFO__INIT;
    Goosefs__V1__TierInfo *tiers = &tier;

    tier.capacity = INT64_C(1) << 40;
    info.id = w->id;
    info.room = tier.usable = tier.capacity;
    info.host = w->host;
    info.data_address = w->address;
    info.tiers = &tiers;
    info.n_tiers = 1;
    request.worker = &info;
    request.sequence = w->sequence++;
    for (int i = 0; i < MASTERS; i++) {
        const int rc = gfs_rpc_call_async(w->channels[i], &goosefs__v1__worker_master__descriptor,
                                          "Heartbeat", &request.base,
                                          gfs_clock_mono() + 5 * BEAT_NS, answered, w->fleet, NULL);

        if (rc != 0) {
            fleet_count_failure(w->fleet, rc);
        }
    }
}

void fleet_workers(struct fleet *fleet, unsigned address, unsigned n)
{
    const pid_t pid = fork();

    if (pid != 0) {
        return;
    }
    struct worker *workers = calloc(n, sizeof(*workers));
    fleet_identity(fleet, GFS_RPC_WORKER);
    for (unsigned i = 0; i < n; i++) {
        struct worker *w = &workers[i];

        w->fleet = fleet;
        w->id = (uint64_t)address << 32 | (i + 1);
        snprintf(w->host, sizeof(w->host), "worker-%u-%u", address, i);
        snprintf(w->address, sizeof(w->address), "10.99.%u.1:%u", address, 10000 + i);
        for (unsigned m = 0; m < MASTERS; m++) {
            w->channels[m] = fleet_channel(fleet, address, m);
        }
    }
    fleet_wait(&fleet->workers_go, address);
    for (;;) { /* spread over the second */
        for (unsigned i = 0; i < n; i++) {
            beat(&workers[i]);
            usleep((useconds_t)(BEAT_NS / 1000 / n));
        }
    }
}
