/* One call to the masters: which one is asked first, which one next, and for how long. */
#include "dircache/lease_priv.h"

#include <gfs/base/assert.h>
#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>
#include <gfs/client/write.h>
#include <gfs/rpc/level.h>

/* How long reads go to the leader after a follower sent one there. */
#define FOLLOWER_REST_NS (5 * GFS_NS_PER_S)

/* An election takes a few hundred ms: longer pauses would show in every failover. */
#define PAUSE_MAX_NS (200 * GFS_NS_PER_MS)

/* A master that is killed while it accepts a connection looks like one that refuses it. */
#define REFUSED_NS (500 * GFS_NS_PER_MS)

enum route {
    ROUTE_READ,        /* any master may answer, or send us to the leader */
    ROUTE_ANY,         /* every master answers */
    ROUTE_LEADER,      /* the leader answers, others name it */
    ROUTE_LEADER_SLOW, /* the same, and one try may take all the time there is */
    ROUTE_LEADER_ONCE, /* the same, and what failed is not tried again */
};

struct method {
    const ProtobufCServiceDescriptor *service;
    const char *name;
    enum route route;
};

#define ROW(fn, service_, method_, route_)                                                         \
    [GFS_CLIENT_METHOD_##fn] = {.service = &goosefs__v1__##service_##__descriptor,                 \
                                .name = #method_,                                                  \
                                .route = ROUTE_##route_},
static const struct method methods[GFS_CLIENT_N_METHODS] = {GFS_CLIENT_METHODS(ROW)};
#undef ROW

/* During gfs_client_open_write_unless(), whose call passes through the lease's code. */
static __thread bool (*caller_gives_up)(void);

/* The state of one call. */
struct attempt {
    struct gfs_client *client;
    const struct method *method;
    int64_t deadline;
    bool to_leader;
    unsigned target;
    unsigned moves;     /* to another master since the last pause */
    const char *reason; /* for the last choice of a target, for the log */
    unsigned refused;   /* tries in a row that failed over certificates */
    int64_t refused_since;
    bool may_apply; /* a try has failed without a master's refusal */
};

static unsigned first_target(struct attempt *a)
{
    struct gfs_client *client = a->client;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&client->mutex);
    a->to_leader = a->method->route != ROUTE_ANY &&
                   (a->method->route != ROUTE_READ || gfs_clock_mono() < client->reader_again);
    return a->to_leader ? client->leader : client->reader;
}

/* The next call begins with the master that answered. Who changes names looks them up before, and the leader can
 * answer that without a word from itself to another master. */
static void note_success(const struct attempt *a)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&a->client->mutex);
    if (a->method->route == ROUTE_LEADER) {
        a->client->reader_again = gfs_clock_mono() + FOLLOWER_REST_NS;
    }
    *(a->to_leader ? &a->client->leader : &a->client->reader) = a->target;
    a->client->hasty = false;
}

/* A master refused because it does not lead. Whether it named another one to ask. */
static bool follow_hint(struct attempt *a, const struct gfs_rpc_result *result)
{
    const int hint = gfs_client_find_master(a->client, result->leader);
    pthread_mutex_lock(&a->client->mutex);
    if (!a->to_leader) {
        a->client->reader_again = gfs_clock_mono() + FOLLOWER_REST_NS;
    }
    if (hint >= 0) {
        a->client->leader = (unsigned)hint;
    }
    pthread_mutex_unlock(&a->client->mutex);

    const bool was_to_leader = a->to_leader;
    a->to_leader = true;
    if (hint < 0 || (hint == (int)a->target && was_to_leader)) {
        return false;
    }
    a->target = (unsigned)hint;
    return true;
}

/* Whether to ask another master at once; else after a pause. */
static bool move(struct attempt *a, int code, const struct gfs_rpc_result *result)
{
    const unsigned n = a->client->n_masters;
    const unsigned failed = a->target;
    bool moved = false;
    if (code == GFS_ENOTLEADER && follow_hint(a, result)) {
        moved = true;
        a->reason = "it named the leader";
    } else if (a->to_leader) {
        const int leader = gfsi_client_discover(a->client, failed, a->deadline);
        moved = leader >= 0 && leader != (int)failed;
        a->target = leader >= 0 ? (unsigned)leader : (failed + 1) % n;
        a->reason = leader >= 0 ? "the masters name this leader" : "no master knows a leader";
    } else {
        a->target = (failed + 1) % n;
        a->reason = "any master may answer";
        moved = true;
    }
    a->moves++;
    if (!moved || a->moves >= n) {
        a->moves = 0;
        return false;
    }
    return true;
}

/* Errors that may pass by themselves or at another master. NOMEM and NOSPC are left to the
 * caller. */
static bool is_temporary(int code)
{
    switch (code) {
    case GFS_EUNAVAIL:
    case GFS_ENOTLEADER:
    case GFS_ETIMEOUT:
    case GFS_EABORTED:
    case GFS_EBUSY:
    case GFS_EUNKNOWN:
    case GFS_ECANCELLED: return true; /* by a server that stops: our own close is checked before */
    default: return false;
    }
}

/* Whether it is certain enough that no master lets this process in, and nobody wants to wait. */
static bool is_refused(struct attempt *a, const struct gfs_rpc_result *result)
{
    const int64_t now = gfs_clock_mono();
    a->refused = result->certificates ? a->refused + 1 : 0;
    a->refused_since = a->refused == 1 ? now : a->refused_since;
    if (a->refused <= a->client->n_masters || now - a->refused_since < REFUSED_NS) {
        return false;
    }
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&a->client->mutex);
    return a->client->hasty;
}

/* Only while it is certain that no try takes effect. */
static bool gives_up(struct attempt *a, int code)
{
    a->may_apply |= code != GFS_EBUSY && code != GFS_ENOTLEADER;
    return code == GFS_EBUSY && !a->may_apply &&
           a->method == &methods[GFS_CLIENT_METHOD_open_write] && caller_gives_up != NULL &&
           caller_gives_up();
}

/* Whether a try's error says more than the `last` one. The deadline may have cut the try short. That a master does not lead says
 * least of all, and that one has another protocol level says most. */
static bool says_more(int code, const struct gfs_err *last)
{
    if (last->code == 0 || last->code == GFS_ENOTLEADER) {
        return true;
    }
    return code != GFS_ETIMEOUT && code != GFS_ENOTLEADER && !gfs_rpc_is_level_refusal(last->text);
}

static int try_once(struct attempt *a, const ProtobufCMessage *request, ProtobufCMessage **out,
                    struct gfs_rpc_result *result, struct gfs_err *err)
{
    int64_t deadline = gfs_clock_mono() + a->client->try_ns;
    if (deadline > a->deadline || a->method->route == ROUTE_LEADER_SLOW) {
        deadline = a->deadline;
    }
    return gfs_rpc_call_sync_result(a->client->masters[a->target].channel, a->method->service,
                                    a->method->name, request, out, deadline, result, err);
}

/* Pauses before the next try; an error when there is no time for one, or the client is closed. */
static int pause_before(struct attempt *a, struct gfs_rpc_retry *retry, int code)
{
    int64_t delay;
    if (a->method->route == ROUTE_LEADER_ONCE ||
        !gfs_rpc_retry_delay(retry, code == GFS_ECANCELLED ? GFS_EUNAVAIL : code, &delay)) {
        return code;
    }
    gfs_debug("client", "waiting before the next try", "method=%s ms=%lld for=%s", a->method->name,
              (long long)(delay / GFS_NS_PER_MS), a->to_leader ? "\"a leader\"" : "\"any master\"");
    return gfsi_client_sleep(a->client, gfs_clock_mono() + delay) ? 0 : GFS_ECANCELLED;
}

static int ask(struct attempt *a, const ProtobufCMessage *request, ProtobufCMessage **out,
               struct gfs_err *err)
{
    struct gfs_client *client = a->client;
    a->target = first_target(a);
    struct gfs_rpc_retry retry;
    gfs_rpc_retry_init(&retry, a->deadline, &client->budget);
    retry.backoff.max_ns = PAUSE_MAX_NS;
    struct gfs_err last = GFS_ERR_INIT;

    for (;;) {
        struct gfs_rpc_result result;
        struct gfs_err now = GFS_ERR_INIT;
        const int rc = try_once(a, request, out, &result, &now);
        if (rc == 0) {
            int64_t unused;
            gfs_rpc_retry_delay(&retry, 0, &unused);
            note_success(a);
            gfs_debug("client", "master answered", "method=%s master=%s", a->method->name,
                      client->masters[a->target].address);
            return 0;
        }
        if (gfsi_client_closed(client)) {
            return gfs_err_set(err, GFS_ECANCELLED, "the client is closed");
        }
        if (!is_temporary(rc) || gives_up(a, rc)) {
            return gfs_err_set(err, rc, "%s", gfs_err_text(&now, rc));
        }

        if (is_refused(a, &result)) {
            return gfs_err_set(
                err, GFS_EUNAUTH,
                "no master lets this process in: %s. Its pods have certificates; for "
                "`goosefs up`, set GOOSEFS_CONF_DIR (docs/security.md)",
                result.text);
        }

        if (says_more(rc, &last)) {
            last = now;
            last.code = rc;
        }
        gfs_metric_add(client->retries, 1);
        const char *asked = client->masters[a->target].address;
        a->reason = "it is busy";
        const bool at_once = rc != GFS_EBUSY && move(a, rc, &result);
        gfs_debug("client", "master failed", "method=%s master=%s error=%s next=%s reason=\"%s\"",
                  a->method->name, asked, GFS_Q(gfs_err_text(&now, rc)),
                  client->masters[a->target].address, a->reason);
        const int stop =
            at_once && gfs_clock_mono() < a->deadline ? 0 : pause_before(a, &retry, rc);
        if (stop == GFS_ECANCELLED && gfsi_client_closed(client)) {
            return gfs_err_set(err, GFS_ECANCELLED, "the client is closed");
        }
        if (stop < 0) {
            return gfs_err_set(err, last.code, "no master answered in time: %s",
                               gfs_err_text(&last, last.code));
        }
    }
}

int gfsi_client_ask_to_change(struct gfs_client *client, enum gfs_client_method method,
                              const ProtobufCMessage *request, ProtobufCMessage **out,
                              bool *out_may_apply, int64_t deadline, struct gfs_err *err)
{
    struct attempt a = {.client = client,
                        .method = &methods[method],
                        .deadline = gfsi_client_deadline(client, deadline)};
    const int rc = ask(&a, request, out, err);

    if (out_may_apply != NULL) {
        *out_may_apply = a.may_apply;
    }
    return rc;
}

int gfsi_client_ask_masters(struct gfs_client *client, enum gfs_client_method method,
                            const ProtobufCMessage *request, ProtobufCMessage **out,
                            int64_t deadline, struct gfs_err *err)
{
    return gfsi_client_ask_to_change(client, method, request, out, NULL, deadline, err);
}

union stamped {
    Goosefs__V1__CreateRequest create;
    Goosefs__V1__OpenWriteRequest open_write;
    Goosefs__V1__WriteProgressRequest write_progress;
    Goosefs__V1__LockRequest lock;
    Goosefs__V1__KeepLocksRequest keep_locks;
};

/* The request, with the client's proof if it has a place for one. */
static const ProtobufCMessage *stamp(const struct gfs_client *client, enum gfs_client_method method,
                                     const ProtobufCMessage *request, union stamped *copy)
{
#define STAMP(name)                                                                                \
    case GFS_CLIENT_METHOD_##name:                                                                 \
        copy->name = *(const __typeof__(copy->name) *)(const void *)request;                       \
        copy->name.proof = client->proof;                                                          \
        return &copy->name.base;

    switch (method) {
        STAMP(create)
        STAMP(open_write)
        STAMP(write_progress)
        STAMP(lock)
        STAMP(keep_locks)
    default: return request;
    }
#undef STAMP
}

int gfs_client_call(struct gfs_client *client, enum gfs_client_method method,
                    const ProtobufCMessage *request, ProtobufCMessage **out, int64_t deadline,
                    struct gfs_err *err)
{
    struct gfsi_lease *lease = __atomic_load_n(&client->lease, __ATOMIC_ACQUIRE);
    union stamped copy;

    if (method == GFS_CLIENT_METHOD_remove) {
        __atomic_store_n(&client->removed_at, gfs_clock_mono(), __ATOMIC_RELAXED);
    }
    request = stamp(client, method, request, &copy);
    return lease != NULL ? gfsi_lease_call(lease, method, request, out, deadline, err)
                         : gfsi_client_ask_masters(client, method, request, out, deadline, err);
}

int gfs_client_open_write_unless(struct gfs_client *client,
                                 const Goosefs__V1__OpenWriteRequest *request, bool (*stop)(void),
                                 Goosefs__V1__OpenWriteResponse **out, struct gfs_err *err)
{
    caller_gives_up = stop;
    const int rc = gfs_client_open_write(client, request, out, 0, err);
    caller_gives_up = NULL;
    return rc;
}

int gfs_client_call_master(struct gfs_client *client, size_t i, enum gfs_client_method method,
                           const ProtobufCMessage *request, ProtobufCMessage **out,
                           int64_t deadline, struct gfs_err *err)
{
    GFS_ASSERT_LT(i, client->n_masters);
    return gfs_rpc_call_sync(client->masters[i].channel, methods[method].service,
                             methods[method].name, request, out,
                             gfsi_client_deadline(client, deadline), err);
}
