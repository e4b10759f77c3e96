#include "tasks/upload_results.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/cond.h>
#include <gfs/base/log.h>
#include <gfs/base/ticker.h>

#include "heartbeat/link.h"
#include "worker_priv.h"

#define LIST_MAX    128
#define GATHER_NS   (25 * GFS_NS_PER_MS)
#define BACKLOG_NS  (100 * GFS_NS_PER_MS) /* ... while the queue is too long to run dry */
#define BACKLOG_MIN 128
#define KEPT_NS     (5 * GFS_NS_PER_S) /* longer than a heartbeat may take */

struct result {
    STAILQ_ENTRY(result) next;
    Goosefs__V1__ReportUploadRequest report;
    int64_t sent_ns; /* when the leader's answer came; 0: not yet */
    char texts[];
};

struct gfsi_worker_upload_results {
    const struct gfs_worker *worker;
    struct gfs_ticker *ticker;
    pthread_mutex_t mutex;
    pthread_cond_t changed;
    STAILQ_HEAD(, result) all; /* oldest first, so those that were sent come before the others */
    struct result *unsent;     /* the first such; NULL: none */
    int64_t due_ns;
};

void gfsi_worker_upload_report(const struct gfs_worker *worker,
                               const Goosefs__V1__ReportUploadRequest *report)
{
    ProtobufCMessage *answer = NULL;
    struct gfs_err err = GFS_ERR_INIT;

    if (worker->link != NULL && gfsi_worker_link_ask(worker->link, "ReportUpload", &report->base,
                                                     GFSI_LINK_PATIENCE, &answer, &err) < 0) {
        gfs_debug("worker", "the masters were not told of an upload", "error=%s", GFS_Q(err.text));
    }
    if (answer != NULL) {
        protobuf_c_message_free_unpacked(answer, NULL);
    }
}

/* Under the mutex, which it gives up meanwhile. */
static void send_list(struct gfsi_worker_upload_results *results)
{
    Goosefs__V1__ReportUploadRequest *more[LIST_MAX];
    Goosefs__V1__ReportUploadRequest first = results->unsent->report;

    first.more = more;
    for (struct result *r = STAILQ_NEXT(results->unsent, next);
         r != NULL && first.n_more < LIST_MAX; r = STAILQ_NEXT(r, next)) {
        more[first.n_more++] = &r->report;
    }

    results->due_ns = INT64_MAX;
    pthread_mutex_unlock(&results->mutex);
    gfsi_worker_upload_report(results->worker, &first);
    pthread_mutex_lock(&results->mutex);

    const int64_t now = gfs_clock_mono();
    for (size_t i = 0; i <= first.n_more && results->unsent != NULL; i++) {
        results->unsent->sent_ns = now;
        results->unsent = STAILQ_NEXT(results->unsent, next);
    }
    if (results->unsent != NULL && first.n_more == LIST_MAX) {
        results->due_ns = now;
    } else if (results->unsent != NULL && results->due_ns == INT64_MAX) {
        results->due_ns = now + GATHER_NS;
    }
    pthread_cond_broadcast(&results->changed);
}

static int64_t tick(void *arg)
{
    struct gfsi_worker_upload_results *results = arg;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&results->mutex);

    if (results->unsent != NULL && gfs_clock_mono() >= results->due_ns) {
        send_list(results);
    }
    return results->unsent != NULL ? results->due_ns - gfs_clock_mono() : GFS_TICKER_IDLE;
}

void gfsi_worker_upload_results_add(struct gfsi_worker_upload_results *results,
                                    const Goosefs__V1__ReportUploadRequest *report, size_t pending)
{
    const size_t version_size = strlen(report->version) + 1;
    const size_t text_size = strlen(report->text) + 1;
    struct result *r = calloc(1, sizeof(*r) + version_size + text_size);

    if (r == NULL) {
        return;
    }

    r->report = *report;
    r->report.version = memcpy(r->texts, report->version, version_size);
    r->report.text = memcpy(r->texts + version_size, report->text, text_size);

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&results->mutex);
    const int64_t due_ns = gfs_clock_mono() + (pending > BACKLOG_MIN ? BACKLOG_NS
                                               : pending > 0         ? GATHER_NS
                                                                     : 0);

    STAILQ_INSERT_TAIL(&results->all, r, next);
    if (results->unsent == NULL || due_ns < results->due_ns) {
        results->unsent = results->unsent != NULL ? results->unsent : r;
        results->due_ns = due_ns;
        gfs_ticker_wake(results->ticker);
    }
}

void gfsi_worker_upload_results_drain(struct gfsi_worker_upload_results *results, int64_t deadline)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&results->mutex);

    while (results->unsent != NULL && gfs_cond_wait(&results->changed, &results->mutex, deadline)) {
    }
}

void gfsi_worker_upload_results_beat(struct gfsi_worker_upload_results *results, int64_t asked_ns,
                                     const Goosefs__V1__WorkerHeartbeatResponse *response)
{
    const int64_t known_ns =
        response->proves_drops || response->n_uploads > 0 ? asked_ns : asked_ns - KEPT_NS;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&results->mutex);
    struct result *r = STAILQ_FIRST(&results->all);

    while (r != NULL && r->sent_ns != 0 && r->sent_ns < known_ns) {
        STAILQ_REMOVE_HEAD(&results->all, next);
        free(r);
        r = STAILQ_FIRST(&results->all);
    }
}

bool gfsi_worker_upload_results_has(struct gfsi_worker_upload_results *results,
                                    const Goosefs__V1__UploadTask *task)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&results->mutex);
    const struct result *r = STAILQ_FIRST(&results->all);

    while (r != NULL && (r->report.inode_id != task->inode_id || r->report.mark != task->mark)) {
        r = STAILQ_NEXT(r, next);
    }
    return r != NULL;
}

struct gfsi_worker_upload_results *gfsi_worker_upload_results_new(const struct gfs_worker *worker)
{
    struct gfsi_worker_upload_results *results = calloc(1, sizeof(*results));

    if (results == NULL) {
        return NULL;
    }

    results->worker = worker;
    STAILQ_INIT(&results->all);
    pthread_mutex_init(&results->mutex, NULL);
    gfs_cond_init(&results->changed);
    if (gfs_ticker_start("upload-results", tick, results, &results->ticker, NULL) < 0) {
        free(results);
        return NULL;
    }
    return results;
}

void gfsi_worker_upload_results_free(struct gfsi_worker_upload_results *results)
{
    if (results == NULL) {
        return;
    }

    gfs_ticker_free(results->ticker);

    struct result *r = STAILQ_FIRST(&results->all);
    while (r != NULL) {
        struct result *next = STAILQ_NEXT(r, next);

        free(r);
        r = next;
    }
    pthread_cond_destroy(&results->changed);
    pthread_mutex_destroy(&results->mutex);
    free(results);
}
