/* What the master's own services know, asked as a caller would ask them. */
#include "web/web_priv.h"

#include <stdlib.h>

#include <gfs/base/auto.h>
#include <gfs/base/cond.h>
#include <gfs/rpc/client.h>
#include <gfs/rpc/server.h>

#define WAIT_NS (500 * GFS_NS_PER_MS)
#define CALL_NS (10 * GFS_NS_PER_S)

struct question {
    struct gfsi_questions *all;
    bool waits;
    ProtobufCMessage *answer; /* the last one */
};

struct gfsi_questions {
    struct gfs_master *m;
    pthread_mutex_t mutex; /* all below */
    pthread_cond_t changed;
    struct question loads, unsaved;
};

int gfsi_questions_new(struct gfs_master *m, struct gfsi_questions **out)
{
    struct gfsi_questions *q = calloc(1, sizeof(*q));

    if (q == NULL) {
        return GFS_ENOMEM;
    }
    q->m = m;
    q->loads.all = q->unsaved.all = q;
    pthread_mutex_init(&q->mutex, NULL);
    gfs_cond_init(&q->changed);
    *out = q;
    return 0;
}

static void set_answer(struct question *question, ProtobufCMessage *answer)
{
    if (question->answer != NULL) {
        protobuf_c_message_free_unpacked(question->answer, NULL);
    }
    question->answer = answer;
}

void gfsi_questions_free(struct gfsi_questions *q)
{
    if (q != NULL) {
        set_answer(&q->loads, NULL);
        set_answer(&q->unsaved, NULL);
        pthread_cond_destroy(&q->changed);
        pthread_mutex_destroy(&q->mutex);
        free(q);
    }
}

static void on_answer(void *arg, const struct gfs_rpc_result *result, ProtobufCMessage *response)
{
    struct question *question = arg;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&question->all->mutex);

    (void)result;
    question->waits = false;
    set_answer(question, response);
    pthread_cond_broadcast(&question->all->changed);
}

static void ask(struct question *question, const ProtobufCServiceDescriptor *service,
                const char *method, const ProtobufCMessage *request)
{
    struct gfsi_questions *q = question->all;
    const struct gfs_rpc_caller caller = {.role = GFS_RPC_ADMIN,
                                          .deadline = gfs_clock_mono() + CALL_NS};

    pthread_mutex_lock(&q->mutex);

    bool waits = question->waits;

    question->waits = true;
    pthread_mutex_unlock(&q->mutex);
    if (!waits) {
        gfs_rpc_server_call_self(q->m->rpc, service, method, request, &caller, on_answer, question);
    }
}

void gfsi_questions_ask(struct gfsi_questions *q)
{
    const Goosefs__V1__GetLoadsRequest loads = GOOSEFS__V1__GET_LOADS_REQUEST__INIT;
    Goosefs__V1__GetUnsavedRequest unsaved = GOOSEFS__V1__GET_UNSAVED_REQUEST__INIT;
    int64_t until = gfs_clock_mono() + WAIT_NS;

    unsaved.estimate = true;
    ask(&q->loads, &goosefs__v1__load_master__descriptor, "GetLoads", &loads.base);
    ask(&q->unsaved, &goosefs__v1__file_system_master__descriptor, "GetUnsaved", &unsaved.base);
    pthread_mutex_lock(&q->mutex); /* until gfsi_questions_release */
    while ((q->loads.waits || q->unsaved.waits) && gfs_cond_wait(&q->changed, &q->mutex, until)) {
    }
}

const Goosefs__V1__GetLoadsResponse *gfsi_questions_loads(struct gfsi_questions *q)
{
    return (const Goosefs__V1__GetLoadsResponse *)(const void *)q->loads.answer;
}

const Goosefs__V1__GetUnsavedResponse *gfsi_questions_unsaved(struct gfsi_questions *q)
{
    return (const Goosefs__V1__GetUnsavedResponse *)(const void *)q->unsaved.answer;
}

void gfsi_questions_release(struct gfsi_questions *q)
{
    pthread_mutex_unlock(&q->mutex);
}
