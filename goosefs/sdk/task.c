#include "task_priv.h"

#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include <gfs/base/auto.h>
#include <gfs/base/cond.h>
#include <gfs/base/log.h>
#include <gfs/base/str.h>
#include <gfs/base/thread.h>

#define ARENA_MAX  ((size_t)64 << 20)
#define PATH_BYTES 4096

/* ---- errors --------------------------------------------------------------------------------- */

/* Clients look at the status, and with FAILED_PRECONDITION for these words. */
static const struct wording {
    int code;
    int status;
    const char *words; /* behind the path; NULL: the error's own text */
} wordings[] = {
    {GFS_ENOTEMPTY, 9, " is not empty"},
    {GFS_EISDIR, 9, ": Is a directory"},
    {GFS_EROFS, 7, NULL},
    {GFS_EPERM, 7, NULL},
    {GFS_ESTALE, 10, NULL}, /* what was found has gone since: they ask again */
    {GFS_EUNKNOWN, 14, NULL},
};

static void answer_error(struct gfs_rpc_call *call, struct gfs_rpc_exchange *exchange, int code,
                         const struct gfs_err *err, const char *path)
{
    const char *text = gfs_err_text(err, code);
    char worded[GFS_ERR_TEXT_MAX];
    int status = gfs_err_to_grpc(code);

    for (size_t i = 0; i < sizeof(wordings) / sizeof(wordings[0]); i++) {
        if (wordings[i].code == code) {
            status = wordings[i].status;
            if (wordings[i].words != NULL && path != NULL) {
                snprintf(worded, sizeof(worded), "%.300s%s", path, wordings[i].words);
                text = worded;
            }
        }
    }

    gfs_debug(GFSI_SDK_LOG, "call refused", "status=%s path=%s why=%s", gfs_rpc_status_name(status),
              GFS_Q(path), GFS_Q(text));
    if (call != NULL) {
        gfs_rpc_fail_status(call, status, text);
    } else {
        gfs_rpc_exchange_end_status(exchange, status, text);
    }
}

/* ---- begin and end -------------------------------------------------------------------------- */

static void put64(uint8_t *out, int64_t number)
{
    for (int i = 0; i < 8; i++) {
        out[i] = (uint8_t)((uint64_t)number >> (56 - 8 * i));
    }
}

static int set_operation(struct gfsi_sdk_task *t, const Sdk__CommonOptions *common)
{
    if (common != NULL && common->operation_id != NULL) {
        put64(t->operation, common->operation_id->most);
        put64(t->operation + 8, common->operation_id->least);
        return 0;
    }

    return getrandom(t->operation, sizeof(t->operation), 0) == sizeof(t->operation) ? 0 : GFS_EIO;
}

static int set_path(struct gfsi_sdk_task *t, const char *path)
{
    char *normal = gfs_arena_alloc(&t->arena, PATH_BYTES);
    int rc = normal == NULL ? GFS_ENOMEM : gfs_path_normalize(path, normal, PATH_BYTES);

    t->path = normal;
    return rc == 0 ? 0 : gfs_err_set(&t->err, rc, "'%.256s' is not an absolute path", path);
}

static void task_free(struct gfsi_sdk_task *t)
{
    if (t->answer != NULL) {
        protobuf_c_message_free_unpacked(t->answer, NULL);
    }

    if (t->kept != NULL) {
        protobuf_c_message_free_unpacked(t->kept, NULL);
    }

    if (t->release != NULL) {
        t->release(t->state);
    }

    gfs_rpc_exchange_unref(t->exchange);
    gfs_arena_fini(&t->arena);
    free(t->asked.request);
    free(t);
}

static struct gfsi_sdk_task *task_new(struct gfs_sdk_master *m, const struct gfs_rpc_caller *caller)
{
    struct gfsi_sdk_task *t = calloc(1, sizeof(*t));

    if (t != NULL) {
        t->m = m;
        t->arena = (struct gfs_arena)GFS_ARENA_INIT(ARENA_MAX);
        t->trust = gfs_sdk_sessions_trust(m->sessions, caller, &t->uid);
        /* For the master's services it is the master itself. */
        t->caller = *caller;
        t->caller.role = GFS_RPC_MASTER;
        t->caller.session[0] = '\0';
    }

    return t;
}

/* A master that does not lead is no place to ask: clients then look for the one that does. */
static int check_leads(struct gfsi_sdk_task *t)
{
    return t->m->opts.leads(t->m->opts.arg)
               ? 0
               : gfs_err_set(&t->err, GFS_EUNAVAIL, "this master does not lead");
}

static int check_admitted(struct gfsi_sdk_task *t, enum gfsi_sdk_kind kind)
{
    return t->trust == GFS_SDK_TRUSTED || (kind != GFSI_SDK_CHANGES && t->m->opts.anonymous_read)
               ? 0
               : gfs_sdk_refuse(t->trust, &t->err);
}

struct gfsi_sdk_task *gfsi_sdk_start(struct gfs_sdk_master *m, struct gfs_rpc_call *call,
                                     const ProtobufCMessage *message, const char *path,
                                     const Sdk__CommonOptions *common, enum gfsi_sdk_kind kind)
{
    struct gfsi_sdk_task *t = task_new(m, gfs_rpc_call_caller(call));
    int rc;

    if (t == NULL) {
        gfs_rpc_fail(call, GFS_ENOMEM, NULL);
        return NULL;
    }

    t->call = call;
    t->message = message;
    gfs_debug(GFSI_SDK_LOG, "call", "method=%s path=%s trusted=%d", gfs_rpc_call_method(call),
              GFS_Q(path), t->trust == GFS_SDK_TRUSTED);
    rc = kind == GFSI_SDK_ANY_MASTER ? 0 : check_leads(t);
    rc = rc != 0 ? rc : check_admitted(t, kind);
    rc = rc != 0 || kind != GFSI_SDK_CHANGES ? rc : set_operation(t, common);
    rc = rc != 0 || path == NULL ? rc : set_path(t, path);
    if (rc != 0) {
        gfsi_sdk_fail(t, rc, NULL);
        return NULL;
    }

    return t;
}

struct gfsi_sdk_task *gfsi_sdk_start_listing(struct gfs_sdk_master *m,
                                             struct gfs_rpc_exchange *exchange, const char *path)
{
    struct gfsi_sdk_task *t = task_new(m, gfs_rpc_exchange_caller(exchange));
    int rc;

    if (t == NULL) {
        gfs_rpc_exchange_end(exchange, GFS_ENOMEM, NULL);
        return NULL;
    }

    t->exchange = gfs_rpc_exchange_ref(exchange);
    rc = check_leads(t);
    rc = rc != 0 ? rc : check_admitted(t, GFSI_SDK_READS_NAMES);
    rc = rc != 0 ? rc : set_path(t, path);
    if (rc != 0) {
        gfsi_sdk_fail(t, rc, NULL);
        return NULL;
    }

    return t;
}

void gfsi_sdk_reply(struct gfsi_sdk_task *t, const ProtobufCMessage *response)
{
    gfs_rpc_reply(t->call, response);
    task_free(t);
}

void gfsi_sdk_fail(struct gfsi_sdk_task *t, int code, const struct gfs_err *err)
{
    if (code == GFS_EPERM && t->trust == GFS_SDK_UNKNOWN) {
        code = GFS_EUNAUTH; /* it may be trusted when it asks again */
    }

    answer_error(t->call, t->exchange, code, err != NULL ? err : &t->err, t->path);
    task_free(t);
}

void gfsi_sdk_done(struct gfsi_sdk_task *t, int rc, const ProtobufCMessage *answer)
{
    const Sdk__Done done = SDK__DONE__INIT;

    (void)answer;
    if (rc != 0) {
        gfsi_sdk_fail(t, rc, NULL);
        return;
    }

    gfsi_sdk_reply(t, &done.base);
}

void gfsi_sdk_end(struct gfsi_sdk_task *t)
{
    gfs_rpc_exchange_end(t->exchange, 0, NULL);
    task_free(t);
}

bool gfsi_sdk_is_cancelled(const struct gfsi_sdk_task *t)
{
    return t->call != NULL && gfs_rpc_call_cancelled(t->call);
}

ProtobufCBinaryData gfsi_sdk_operation(const struct gfsi_sdk_task *t, unsigned n, uint8_t *buf)
{
    memcpy(buf, t->operation, sizeof(t->operation));
    buf[15] ^= (uint8_t)n;
    buf[14] ^= (uint8_t)(n >> 8);
    return (ProtobufCBinaryData){sizeof(t->operation), buf};
}

/* ---- asking --------------------------------------------------------------------------------- */

static void ask_again(struct gfsi_sdk_task *t, int rc, const ProtobufCMessage *answer);

static void on_answer(void *arg, const struct gfs_rpc_result *result, ProtobufCMessage *response)
{
    struct gfsi_sdk_task *t = arg;
    ProtobufCMessage *before = t->answer;
    int rc = result->code;

    if (result->code == GFS_EABORTED && t->asked.times++ < GFSI_SDK_AGAIN &&
        !gfsi_sdk_is_cancelled(t)) {
        gfsi_sdk_wait(t, GFSI_SDK_AGAIN_MS, ask_again);
        return;
    }

    t->answer = response;
    t->err.code = 0;
    t->err.text[0] = '\0';
    if (result->code == GFS_EPERM && t->trust != GFS_SDK_TRUSTED) {
        /* Two texts would tell a missing name from a closed one. */
        rc = gfs_sdk_refuse(t->trust, &t->err);
    } else if (result->code != 0) {
        gfs_err_set(&t->err, result->code, "%s", result->text);
    }

    t->next(t, rc, response);
    if (before != NULL) {
        protobuf_c_message_free_unpacked(before, NULL);
    }
}

static void ask(struct gfsi_sdk_task *t, const ProtobufCMessage *request)
{
    t->next = t->asked.next;
    gfs_rpc_server_call_self(t->m->opts.server,
                             t->asked.service == GFSI_SDK_FS
                                 ? &goosefs__v1__file_system_master__descriptor
                                 : &goosefs__v1__worker_master__descriptor,
                             t->asked.method, request, &t->caller, on_answer, t);
}

static void ask_again(struct gfsi_sdk_task *t, int rc, const ProtobufCMessage *answer)
{
    ProtobufCMessage *request =
        rc != 0 ? NULL
                : protobuf_c_message_unpack(t->asked.type, NULL, t->asked.len, t->asked.request);

    (void)answer;
    if (request == NULL) {
        gfsi_sdk_fail(t, rc != 0 ? rc : GFS_ENOMEM, NULL);
        return;
    }

    ask(t, request);
    protobuf_c_message_free_unpacked(request, NULL);
}

void gfsi_sdk_ask(struct gfsi_sdk_task *t, enum gfsi_sdk_service service, const char *method,
                  const ProtobufCMessage *request, gfsi_sdk_next next)
{
    struct gfsi_sdk_asked *asked = &t->asked;

    asked->len = protobuf_c_message_get_packed_size(request);
    if (asked->len > asked->size || asked->request == NULL) {
        free(asked->request);
        asked->size = asked->len + 64;
        asked->request = malloc(asked->size);
    }
    if (asked->request == NULL) {
        gfsi_sdk_fail(t, GFS_ENOMEM, NULL);
        return;
    }

    protobuf_c_message_pack(request, asked->request);
    asked->service = service;
    asked->method = method;
    asked->type = request->descriptor;
    asked->next = next;
    asked->times = 0;
    ask(t, request);
}

const ProtobufCMessage *gfsi_sdk_keep(struct gfsi_sdk_task *t)
{
    if (t->kept != NULL) {
        protobuf_c_message_free_unpacked(t->kept, NULL);
    }

    t->kept = GFS_TAKE_PTR(t->answer);
    return t->kept;
}

/* ---- waiting -------------------------------------------------------------------------------- */

/* Few tasks wait, and for a moment each: a list does. */
struct gfsi_sdk_wait {
    pthread_t thread;
    pthread_mutex_t mutex;
    pthread_cond_t changed;
    bool runs;
    bool stopped;
    STAILQ_HEAD(waiting, gfsi_sdk_task) tasks;
};

/* Takes those out that are due; returns when the next one is. */
static int64_t take_due(struct gfsi_sdk_wait *w, struct waiting *out)
{
    struct waiting left = STAILQ_HEAD_INITIALIZER(left);
    int64_t now = gfs_clock_mono();
    int64_t next = INT64_MAX;

    while (!STAILQ_EMPTY(&w->tasks)) {
        struct gfsi_sdk_task *t = STAILQ_FIRST(&w->tasks);

        STAILQ_REMOVE_HEAD(&w->tasks, waits);
        if (w->stopped || t->due <= now) {
            STAILQ_INSERT_TAIL(out, t, waits);
        } else {
            STAILQ_INSERT_TAIL(&left, t, waits);
            next = t->due < next ? t->due : next;
        }
    }

    STAILQ_CONCAT(&w->tasks, &left);
    return next;
}

static void *wait_main(void *arg)
{
    struct gfsi_sdk_wait *w = arg;
    struct waiting due = STAILQ_HEAD_INITIALIZER(due);

    pthread_mutex_lock(&w->mutex);
    while (!w->stopped || !STAILQ_EMPTY(&w->tasks)) {
        int64_t next = take_due(w, &due);
        bool stopped = w->stopped;

        if (STAILQ_EMPTY(&due)) {
            gfs_cond_wait(&w->changed, &w->mutex, next);
            continue;
        }

        pthread_mutex_unlock(&w->mutex);
        while (!STAILQ_EMPTY(&due)) {
            struct gfsi_sdk_task *t = STAILQ_FIRST(&due);

            STAILQ_REMOVE_HEAD(&due, waits);
            t->next(t, stopped ? GFS_EUNAVAIL : 0, NULL);
        }
        pthread_mutex_lock(&w->mutex);
    }

    pthread_mutex_unlock(&w->mutex);
    return NULL;
}

int gfsi_sdk_wait_new(struct gfsi_sdk_wait **out, struct gfs_err *err)
{
    struct gfsi_sdk_wait *w = calloc(1, sizeof(*w));

    if (w == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }

    pthread_mutex_init(&w->mutex, NULL);
    gfs_cond_init(&w->changed);
    STAILQ_INIT(&w->tasks);
    w->runs = gfs_thread_start(&w->thread, "sdk-wait", wait_main, w) == 0;
    if (!w->runs) {
        gfsi_sdk_wait_free(w);
        return gfs_err_set(err, GFS_ENOMEM, "cannot start a thread");
    }

    *out = w;
    return 0;
}

void gfsi_sdk_wait(struct gfsi_sdk_task *t, int64_t ms, gfsi_sdk_next next)
{
    struct gfsi_sdk_wait *w = t->m->wait;
    bool stopped;

    t->next = next;
    t->due = gfs_clock_mono() + ms * GFS_NS_PER_MS;
    pthread_mutex_lock(&w->mutex);
    stopped = w->stopped;
    if (!stopped) {
        STAILQ_INSERT_TAIL(&w->tasks, t, waits);
        pthread_cond_signal(&w->changed);
    }

    pthread_mutex_unlock(&w->mutex);
    if (stopped) {
        next(t, GFS_EUNAVAIL, NULL);
    }
}

void gfsi_sdk_wait_stop(struct gfsi_sdk_wait *w)
{
    pthread_mutex_lock(&w->mutex);
    w->stopped = true;
    pthread_cond_signal(&w->changed);
    pthread_mutex_unlock(&w->mutex);
    if (w->runs) {
        pthread_join(w->thread, NULL);
        w->runs = false;
    }
}

void gfsi_sdk_wait_free(struct gfsi_sdk_wait *w)
{
    if (w != NULL) {
        gfsi_sdk_wait_stop(w);
        pthread_cond_destroy(&w->changed);
        pthread_mutex_destroy(&w->mutex);
        free(w);
    }
}
