/* The session with the leader. One question for leases always waits there; its answer brings recalls. A second one goes
 * when a directory is wanted, and the first then comes back. */
#include "dircache/lease_priv.h"

#include <stdlib.h>
#include <string.h>

#include <gfs/base/array.h>
#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/cond.h>
#include <gfs/base/log.h>
#include <gfs/base/thread.h>

#include "dircache/delegation_priv.h"

#define WAIT_MS    700
#define CALL_NS    (2 * GFS_NS_PER_S) /* an answer that is later prolongs nothing */
#define REST_MS    20000
#define REST_AFTER 60000               /* ms without a call */
#define GATHER_NS  (2 * GFS_NS_PER_MS) /* between questions for directories */
#define AGAIN_NS   GFS_NS_PER_S        /* ... for the same one */
#define PAUSE_NS   (20 * GFS_NS_PER_MS)
#define LIST_NS    (30 * GFS_NS_PER_S)
#define END_NS     (300 * GFS_NS_PER_MS)
#define FIGURES_NS (10 * GFS_NS_PER_S) /* between two reports of what the mount does */
#define CALLS_MAX  3
#define PAGE       1000

/* A question on its way, or its answer. */
struct gfsi_lease_call {
    TAILQ_ENTRY(gfsi_lease_call) next;
    struct gfsi_lease *lease;
    uint32_t era;
    int64_t sent;
    uint64_t list;  /* the directory that is listed; 0: it is about leases */
    uint64_t stamp; /* gfsi_names_stamp when it was sent */
    char after[256];
    int rc;
    char leader[GFS_HOST_NAME_MAX + 8];
    ProtobufCMessage *response;
};

/* The thread's own. */
struct session {
    struct gfsi_lease *lease;
    int64_t next_ask;   /* for directories */
    int64_t not_before; /* after a failure */
    int64_t next_figures;
};

/* ---- what a kernel was told ----------------------------------------------------------------- */

static void lose(void *arg, uint64_t node)
{
    struct gfsi_lease *lease = arg;

    if (!GFS_ARRAY_RESERVE(lease->lost, lease->n_lost, lease->lost_room)) {
        lease->lost_some = true;
        return;
    }
    lease->lost[lease->n_lost++] = node;
}

void gfsi_lease_flush(struct gfsi_lease *lease)
{
    pthread_mutex_t *telling gfs_auto_mutex = gfs_lock(&lease->forgetting);
    pthread_mutex_lock(&lease->mutex);
    uint64_t *nodes = lease->lost;
    const size_t n = lease->n_lost;
    const bool some = lease->lost_some;
    lease->lost = NULL;
    lease->n_lost = lease->lost_room = 0;
    lease->lost_some = false;
    pthread_mutex_unlock(&lease->mutex);

    if (lease->opts.forget != NULL && n > 0) {
        lease->opts.forget(lease->opts.arg, nodes, n);
    }
    free(nodes);
    if (some) { /* until the kernel forgets by itself */
        gfsi_client_sleep(lease->client, gfs_clock_mono() + CALL_NS);
    }
}

void gfsi_lease_flush_names(struct gfsi_lease *lease)
{
    gfsi_lease_flush(lease);
    pthread_mutex_lock(&lease->mutex);
    const int64_t until = gfsi_names_kernel_until(lease->names);
    pthread_mutex_unlock(&lease->mutex);
    gfsi_client_sleep(lease->client,
                      until > lease->inherited_until ? until : lease->inherited_until);
}

/* ---- questions ------------------------------------------------------------------------------ */

void gfsi_lease_want(struct gfsi_lease *lease, uint64_t dir, int64_t now)
{
    if (dir == 0 || gfsi_names_is_leased(lease->names, dir, now) ||
        lease->n_wanted == GFSI_LEASE_WANTED_MAX ||
        (lease->asked[dir % GFSI_LEASE_ASKED].dir == dir &&
         lease->asked[dir % GFSI_LEASE_ASKED].again > now)) {
        return;
    }
    lease->asked[dir % GFSI_LEASE_ASKED].dir = dir;
    lease->asked[dir % GFSI_LEASE_ASKED].again = now + AGAIN_NS;
    lease->wanted[lease->n_wanted++] = dir;
    pthread_cond_signal(&lease->changed);
}

static void answered(void *arg, const struct gfs_rpc_result *result, ProtobufCMessage *response)
{
    struct gfsi_lease_call *call = arg;
    struct gfsi_lease *lease = call->lease;

    call->rc = result->code;
    call->response = response;
    memcpy(call->leader, result->leader, sizeof(call->leader));
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&lease->mutex);
    TAILQ_INSERT_TAIL(&lease->answered, call, next);
    *(call->list != 0 ? &lease->lists : &lease->calls) -= 1;
    pthread_cond_signal(&lease->changed);
}

static void send_call(struct session *s, struct gfsi_lease_call *call, const char *method,
                      const ProtobufCMessage *request, int64_t timeout)
{
    struct gfsi_lease *lease = s->lease;
    const struct gfs_rpc_result failed = {.code = GFS_EUNAVAIL};

    call->lease = lease;
    call->sent = gfs_clock_mono();
    if (gfs_rpc_call_async(lease->client->masters[lease->master].channel,
                           &goosefs__v1__file_system_master__descriptor, method, request,
                           call->sent + timeout, answered, call, NULL) < 0) {
        answered(call, &failed, NULL);
    }
}

static bool is_unused(const struct gfsi_lease *lease, int64_t now)
{
    const uint32_t after = lease->opts.rest_ms != 0 ? lease->opts.rest_ms : REST_AFTER;

    return lease->session != 0 && lease->n_wanted == 0 &&
           now - __atomic_load_n(&lease->used, __ATOMIC_RELAXED) > after * GFS_NS_PER_MS;
}

/* With the lock. A client at rest gives all back, and so the leader hears of it every 20 s instead of every 700 ms. Grants
 * that are still on their way don't count any more. */
static void give_back(struct gfsi_lease *lease)
{
    gfsi_names_reset(lease->names, gfs_clock_mono());
    memset(lease->asked, 0, sizeof(lease->asked));
    lease->era++;
    gfsi_delegation_recall(lease->delegation);
}

/* *out is part of the request, and lasts as long. */
static void fill_figures(struct session *s, Goosefs__V1__LeaseRequest *request,
                         Goosefs__V1__ClientFigures *out)
{
    const struct gfs_lease_opts *opts = &s->lease->opts;
    const int64_t now = gfs_clock_mono();
    struct gfs_lease_figures figures = {.host = "", .mountpoint = ""};

    if (opts->figures == NULL || request->session == 0 || now < s->next_figures) {
        return;
    }
    s->next_figures = now + FIGURES_NS;
    opts->figures(opts->arg, &figures);
    goosefs__v1__client_figures__init(out);
    out->host = (char *)(uintptr_t)figures.host;
    out->mountpoint = (char *)(uintptr_t)figures.mountpoint;
    if (figures.kernel_without_resend != NULL) {
        out->kernel_without_resend = (char *)(uintptr_t)figures.kernel_without_resend;
    }
    out->read_bytes = figures.read_bytes;
    out->local_bytes = figures.local_bytes;
    out->written_bytes = figures.written_bytes;
    out->reads = figures.reads;
    out->read_ns = figures.read_ns;
    out->errors = figures.errors;
    request->figures = out;
}

/* With the lock, which is not held while it sends. */
static void ask(struct session *s)
{
    struct gfsi_lease *lease = s->lease;
    Goosefs__V1__LeaseRequest request = GOOSEFS__V1__LEASE_REQUEST__INIT;
    Goosefs__V1__ClientFigures figures;
    uint64_t wanted[GFSI_LEASE_WANTED_MAX];
    struct gfsi_lease_call *call = calloc(1, sizeof(*call));
    const bool rests = is_unused(lease, gfs_clock_mono());

    if (call == NULL) {
        s->not_before = gfs_clock_mono() + PAUSE_NS;
        return;
    }
    if (rests) {
        give_back(lease);
    }
    memcpy(wanted, lease->wanted, lease->n_wanted * sizeof(*wanted));
    request.session = lease->session;
    request.done = lease->done;
    request.directories = wanted;
    request.n_directories = lease->n_wanted;
    request.wait_ms = rests ? REST_MS : lease->session != 0 ? WAIT_MS : 0;
    fill_figures(s, &request, &figures);
    call->era = lease->era;
    lease->n_wanted = 0;
    lease->calls++;
    pthread_mutex_unlock(&lease->mutex);
    if (rests) {
        gfsi_lease_flush(lease);
    }
    send_call(s, call, "Lease", &request.base, CALL_NS + (rests ? REST_MS * GFS_NS_PER_MS : 0));
    s->next_ask = gfs_clock_mono() + GATHER_NS;
    pthread_mutex_lock(&lease->mutex);
}

/* The same for the next page of a directory that is used much. */
static void list(struct session *s)
{
    struct gfsi_lease *lease = s->lease;
    Goosefs__V1__ListStatusRequest request = GOOSEFS__V1__LIST_STATUS_REQUEST__INIT;
    Goosefs__V1__PathOrId target = GOOSEFS__V1__PATH_OR_ID__INIT;
    struct gfsi_lease_call *call;
    const char *after;
    const uint64_t dir = lease->to_list;

    lease->to_list = 0;
    if (gfsi_delegation_has(lease->delegation, dir) || /* the masters may lack some of its names */
        !gfsi_names_wants_list(lease->names, dir, &after) ||
        (call = calloc(1, sizeof(*call))) == NULL) {
        return;
    }
    memcpy(call->after, after, strlen(after) + 1);
    call->list = target.id = dir;
    request.target = &target;
    request.after = call->after;
    request.limit = PAGE;
    request.tickets = true;
    request.session = lease->session;
    call->stamp = gfsi_names_stamp(lease->names);
    lease->lists++;
    pthread_mutex_unlock(&lease->mutex);
    send_call(s, call, "ListStatus", &request.base, LIST_NS);
    pthread_mutex_lock(&lease->mutex);
}

/* ---- answers -------------------------------------------------------------------------------- */

/* With the lock: nothing is answered from what was known any more. */
static void drop_all(struct gfsi_lease *lease)
{
    give_back(lease);
    lease->done = 0;
}

/* The next leader is asked at once: no change is made before it has heard of this client. It may only hear when nothing
 * is answered here. */
static void lost_leader(struct session *s, const struct gfsi_lease_call *call)
{
    struct gfsi_lease *lease = s->lease;
    const int64_t now = gfs_clock_mono();

    gfs_debug("client", "no leases", "master=%s error=%s",
              lease->client->masters[lease->master].address, gfs_err_name(call->rc));
    pthread_mutex_lock(&lease->mutex);
    drop_all(lease);
    pthread_mutex_unlock(&lease->mutex);
    gfsi_lease_flush_names(lease);

    int next = call->leader[0] != '\0' ? gfs_client_find_master(lease->client, call->leader) : -1;
    if (next < 0 || next == (int)lease->master) {
        next = gfsi_client_discover(lease->client, lease->master, now + CALL_NS);
    }
    if (next < 0 || next == (int)lease->master) {
        s->not_before = gfs_clock_mono() + PAUSE_NS;
    }
    lease->master = next >= 0 ? (unsigned)next : lease->master;
}

/* With the lock. Whether something was recalled. */
static bool take_leases(struct gfsi_lease *lease, const struct gfsi_lease_call *call,
                        const Goosefs__V1__LeaseResponse *r)
{
    const int64_t now = gfs_clock_mono();
    const bool other = r->session != lease->session;

    if (other) {
        drop_all(lease);
        lease->session = r->session;
        if (lease->opts.keep != NULL) {
            lease->opts.keep(lease->opts.arg, r->session);
        }
    }
    lease->works = true;
    if (r->ends_delegation) {
        lease->delegation->n_recalls++;
        gfsi_delegation_recall(lease->delegation);
    }

    gfsi_names_trim(lease->names, now); /* the table learns the time */
    gfsi_names_extend(lease->names, call->sent + r->lease_ms * GFS_NS_PER_MS);
    /* An answer that was overtaken may grant what was recalled since. */
    for (size_t i = 0; r->recall >= lease->done && i < r->n_grants; i++) {
        const Goosefs__V1__LeaseGrant *grant = r->grants[i];

        lease->recheck.enabled = lease->recheck.enabled || grant->recheck;
        gfsi_names_grant(lease->names, grant->directory, grant->index,
                         grant->fresh_ms < 0 ? INT64_MAX
                                             : call->sent + grant->fresh_ms * GFS_NS_PER_MS);
    }
    if (r->recall <= lease->done) {
        return other;
    }
    for (size_t i = 0; i < r->n_recalled; i++) {
        gfsi_names_recall(lease->names, r->recalled[i], now);
    }
    if (r->recalled_all) {
        gfsi_names_recall(lease->names, 0, now);
    }
    return true;
}

static void take_answer(struct session *s, const struct gfsi_lease_call *call)
{
    struct gfsi_lease *lease = s->lease;
    const Goosefs__V1__LeaseResponse *r =
        (const Goosefs__V1__LeaseResponse *)(const void *)call->response;

    if (call->rc != 0) {
        lost_leader(s, call);
        return;
    }
    pthread_mutex_lock(&lease->mutex);
    const bool recalled = take_leases(lease, call, r);
    pthread_mutex_unlock(&lease->mutex);
    if (recalled) {
        gfsi_lease_flush_names(lease);
        pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&lease->mutex);
        lease->done = r->recall;
    }
}

static void take_page(struct gfsi_lease *lease, const struct gfsi_lease_call *call)
{
    if (call->rc == 0) {
        pthread_mutex_lock(&lease->mutex);
        gfsi_names_answer_is_of(lease->names, call->stamp);
        gfsi_names_learn_page(
            lease->names, call->list, call->after,
            (const Goosefs__V1__ListStatusResponse *)(const void *)call->response);
        gfsi_names_answer_is_of(lease->names, UINT64_MAX);
        gfsi_names_trim(lease->names, gfs_clock_mono());
        lease->to_list = lease->to_list != 0 ? lease->to_list : call->list;
        pthread_mutex_unlock(&lease->mutex);
        gfsi_lease_flush(lease);
    }
}

static void call_free(struct gfsi_lease_call *call)
{
    if (call->response != NULL) {
        protobuf_c_message_free_unpacked(call->response, NULL);
    }
    free(call);
}

/* ---- the thread ----------------------------------------------------------------------------- */

/* With the lock: the time of the next question, or now. */
static int64_t next_question(const struct session *s, int64_t now, bool told_all)
{
    const struct gfsi_lease *lease = s->lease;
    int64_t at = INT64_MAX;

    if (lease->calls == 0 || (!told_all && lease->calls < CALLS_MAX)) {
        at = now;
    } else if (lease->n_wanted > 0 && lease->session != 0 && lease->calls < CALLS_MAX) {
        at = s->next_ask;
    }
    return at > s->not_before ? at : s->not_before;
}

static void *run(void *arg)
{
    struct session s = {.lease = arg};
    struct gfsi_lease *lease = arg;
    uint64_t told = 0; /* the last recall that the leader knows to be carried out */

    pthread_mutex_lock(&lease->mutex);
    while (!lease->stop) {
        struct gfsi_lease_call *call = TAILQ_FIRST(&lease->answered);

        if (call != NULL) {
            TAILQ_REMOVE(&lease->answered, call, next);
            const bool old = call->era != lease->era && call->list == 0;
            pthread_mutex_unlock(&lease->mutex);
            if (call->list != 0) {
                take_page(lease, call);
            } else if (!old) {
                take_answer(&s, call);
            }
            call_free(call);
            pthread_mutex_lock(&lease->mutex);
            continue;
        }
        if (lease->restart) {
            lease->restart = false;
            lease->session = 0;
            if (lease->opts.keep != NULL) { /* a successor must not resume it either */
                lease->opts.keep(lease->opts.arg, 0);
            }
            drop_all(lease); /* an answer that is on its way would bring the session back */
        }
        if (lease->to_list != 0 && lease->lists == 0) {
            list(&s);
            continue;
        }
        const int64_t now = gfs_clock_mono();
        const int64_t at = next_question(&s, now, told == lease->done);
        if (at <= now) {
            told = lease->done;
            ask(&s);
        } else {
            gfs_cond_wait(&lease->changed, &lease->mutex, at);
        }
    }
    pthread_mutex_unlock(&lease->mutex);
    return NULL;
}

int gfs_client_lease(struct gfs_client *client, const struct gfs_lease_opts *opts,
                     struct gfs_err *err)
{
    struct gfsi_lease *lease = calloc(1, sizeof(*lease));
    const struct gfsi_names_opts names = {
        .bytes_max = opts->memory != 0 ? opts->memory : GFS_LEASE_MEMORY,
        .by_inode = opts->by_inode,
        .lose = lose,
        .arg = lease,
        .kernel_name_ns = opts->kernel_name_ns,
    };

    if (lease == NULL || gfsi_names_new(&names, &lease->names) != 0) {
        free(lease);
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    lease->client = client;
    lease->opts = *opts;
    lease->session = opts->session;
    TAILQ_INIT(&lease->answered);
    pthread_mutex_init(&lease->mutex, NULL);
    pthread_mutex_init(&lease->forgetting, NULL);
    gfs_cond_init(&lease->changed);
    lease->inherited_until = opts->succeeds ? gfs_clock_mono() + opts->kernel_name_ns : 0;
    if (gfsi_delegation_new(lease, &lease->delegation) != 0 ||
        gfs_thread_start(&lease->thread, "lease", run, lease) != 0) {
        gfsi_lease_free(lease);
        return gfs_err_set(err, GFS_ENOMEM, "no thread for leases");
    }
    lease->thread_started = true;
    __atomic_store_n(&client->lease, lease, __ATOMIC_RELEASE);
    return 0;
}

/* Nobody has to wait for this client any more. */
static void end_session(struct gfsi_lease *lease)
{
    Goosefs__V1__LeaseRequest request = GOOSEFS__V1__LEASE_REQUEST__INIT;
    ProtobufCMessage *response = NULL;

    request.session = lease->session;
    request.ends = true;
    if (gfs_rpc_call_sync(lease->client->masters[lease->master].channel,
                          &goosefs__v1__file_system_master__descriptor, "Lease", &request.base,
                          &response, gfs_clock_mono() + END_NS, NULL) == 0) {
        protobuf_c_message_free_unpacked(response, NULL);
    }
}

void gfsi_lease_stop(struct gfsi_lease *lease)
{
    if (lease == NULL || !lease->thread_started) {
        return;
    }
    pthread_mutex_lock(&lease->mutex);
    lease->stop = true;
    pthread_cond_signal(&lease->changed);
    pthread_mutex_unlock(&lease->mutex);
    pthread_join(lease->thread, NULL);
    lease->thread_started = false;

    pthread_mutex_lock(&lease->mutex);
    gfsi_names_recall(lease->names, 0, gfs_clock_mono());
    pthread_mutex_unlock(&lease->mutex);
    if (lease->session != 0) {
        end_session(lease);
    }
}

void gfsi_lease_free(struct gfsi_lease *lease)
{
    struct gfsi_lease_call *call;

    if (lease == NULL) {
        return;
    }
    while ((call = TAILQ_FIRST(&lease->answered)) != NULL) {
        TAILQ_REMOVE(&lease->answered, call, next);
        call_free(call);
    }
    gfsi_delegation_free(lease->delegation);
    gfsi_names_free(lease->names);
    free(lease->lost);
    pthread_mutex_destroy(&lease->mutex);
    pthread_mutex_destroy(&lease->forgetting);
    pthread_cond_destroy(&lease->changed);
    free(lease);
}
