#include "fetch/exact_version.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/cond.h>
#include <gfs/base/log.h>
#include <gfs/base/str.h>
#include <gfs/base/ticker.h>

#include "heartbeat/link.h"
#include "worker_priv.h"

#define BATCH        1000   /* of one call, by the .proto */
#define QUEUE_MAX    100000 /* beyond, the masters are asked instead */
#define DISPUTED_MAX 64
#define GATHER       (20 * GFS_NS_PER_MS)
#define LOOKUP       (50 * GFS_NS_PER_MS) /* of tries at other masters */
#define LOOKUP_REST  (2 * GFS_NS_PER_S)   /* after a lookup that no master answered */
#define RETRY        (500 * GFS_NS_PER_MS)

struct pin {
    STAILQ_ENTRY(pin) next;
    uint64_t inode_id;
    uint64_t version_id;
    char version[GFS_UFS_VERSION_MAX + 1];
};

/* Of a fetch that waits for the answer. */
struct question {
    STAILQ_ENTRY(question) next;
    struct pin pin;
    char *answer;
    struct gfs_err err;
    int rc;
    bool done;
    pthread_cond_t turn; /* it is answered, or the first of those that are not */
};

struct gfsi_worker_pins {
    struct gfs_worker *worker;
    pthread_mutex_t mutex;
    STAILQ_HEAD(, question) questions;
    bool asking;
    STAILQ_HEAD(, pin) queue;
    size_t n;
    struct pin disputed[DISPUTED_MAX]; /* the last ones: for these the masters are asked */
    size_t n_disputed;
    _Atomic int64_t lookups_from; /* monotonic */
    struct gfs_ticker *ticker;
};

static int call(const struct gfsi_worker_pins *pins, struct pin *const *list, size_t n, bool lookup,
                Goosefs__V1__PinVersionResponse **out, struct gfs_err *err)
{
    Goosefs__V1__PinVersionRequest request = GOOSEFS__V1__PIN_VERSION_REQUEST__INIT;
    Goosefs__V1__PinnedVersion *rows gfs_auto_free = calloc(n, sizeof(*rows));
    Goosefs__V1__PinnedVersion **pointers gfs_auto_free =
        calloc(n, sizeof(Goosefs__V1__PinnedVersion *));
    struct gfsi_worker_link *link = pins->worker->link;

    if (rows == NULL || pointers == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    if (link == NULL) {
        return gfs_err_set(err, GFS_EUNAVAIL, "no master is known yet");
    }
    for (size_t i = 0; i < n; i++) {
        goosefs__v1__pinned_version__init(&rows[i]);
        rows[i].inode_id = list[i]->inode_id;
        rows[i].version_id = list[i]->version_id;
        rows[i].version = list[i]->version;
        pointers[i] = &rows[i];
    }
    request.n_pins = n;
    request.pins = pointers;
    request.lookup = lookup;

    ProtobufCMessage *answer = NULL;
    int rc = gfsi_worker_link_ask(link, "PinVersion", &request.base,
                                  lookup ? LOOKUP : GFSI_LINK_PATIENCE, &answer, err);

    if (rc < 0) {
        return rc;
    }
    *out = (Goosefs__V1__PinVersionResponse *)(void *)answer;
    if ((*out)->n_versions != n) {
        goosefs__v1__pin_version_response__free_unpacked(*out, NULL);
        return gfs_err_set(err, GFS_EPROTO, "the masters' answer has another length");
    }
    return 0;
}

static void answer(struct question *q, int rc, const char *version, const struct gfs_err *err)
{
    q->rc = rc;
    if (rc < 0) {
        q->err = *err;
    } else if (version[0] == '\0' ||
               gfs_str_copy(q->answer, GFS_UFS_VERSION_MAX + 1, version) < 0) {
        q->rc = gfs_err_set(&q->err, GFS_ECHANGED, "changed: the masters have another version");
    }
    q->done = true;
    pthread_cond_signal(&q->turn);
}

/* Locked, but while the masters are asked. Takes all questions that there are: each call is an entry of the masters'
 * journal. */
static void ask_together(struct gfsi_worker_pins *pins)
{
    Goosefs__V1__PinVersionResponse *response = NULL;
    struct gfs_err err = GFS_ERR_INIT;
    struct question *asked[BATCH];
    struct pin *list[BATCH];
    size_t n = 0;

    do { /* the caller's is one of them */
        asked[n] = STAILQ_FIRST(&pins->questions);
        list[n] = &asked[n]->pin;
        STAILQ_REMOVE_HEAD(&pins->questions, next);
        n++;
    } while (n < BATCH && !STAILQ_EMPTY(&pins->questions));
    pins->asking = true;
    pthread_mutex_unlock(&pins->mutex);

    int rc = call(pins, list, n, false, &response, &err);

    pthread_mutex_lock(&pins->mutex);
    pins->asking = false;
    for (size_t i = 0; i < n; i++) {
        answer(asked[i], rc, rc < 0 ? "" : response->versions[i], &err);
    }
    if (!STAILQ_EMPTY(&pins->questions)) {
        pthread_cond_signal(&STAILQ_FIRST(&pins->questions)->turn);
    }
    if (rc == 0) {
        goosefs__v1__pin_version_response__free_unpacked(response, NULL);
    }
}

int gfsi_worker_pins_ask(void *arg, uint64_t inode_id, uint64_t version_id, const char *exact,
                         char out[GFS_UFS_VERSION_MAX + 1], struct gfs_err *err)
{
    struct gfsi_worker_pins *pins = arg;
    struct question q = {.pin = {.inode_id = inode_id, .version_id = version_id},
                         .answer = out,
                         .err = GFS_ERR_INIT};

    gfs_str_copy(q.pin.version, sizeof(q.pin.version), exact);
    gfs_cond_init(&q.turn);
    pthread_mutex_lock(&pins->mutex);
    STAILQ_INSERT_TAIL(&pins->questions, &q, next);
    while (!q.done) {
        if (pins->asking) {
            gfs_cond_wait(&q.turn, &pins->mutex, INT64_MAX);
        } else {
            ask_together(pins);
        }
    }
    pthread_mutex_unlock(&pins->mutex);
    pthread_cond_destroy(&q.turn);
    return q.rc < 0 ? gfs_err_set(err, q.rc, "%s", gfs_err_text(&q.err, q.rc)) : 0;
}

/* ---- later ---------------------------------------------------------------------------------- */

/* Locked. */
static bool is_disputed(const struct gfsi_worker_pins *pins, uint64_t inode_id, uint64_t version_id)
{
    for (size_t i = 0; i < DISPUTED_MAX; i++) {
        if (pins->disputed[i].inode_id == inode_id && pins->disputed[i].version_id == version_id) {
            return true;
        }
    }
    return false;
}

/* Whether another worker has had another version recorded. That takes a round trip, but no journal entry. While no master
 * answers, reads go on without it. */
static bool has_other(struct gfsi_worker_pins *pins, uint64_t inode_id, uint64_t version_id,
                      const char *exact)
{
    struct pin pin = {.inode_id = inode_id, .version_id = version_id};
    struct pin *const list[] = {&pin};
    Goosefs__V1__PinVersionResponse *response = NULL;

    if (gfs_clock_mono() < atomic_load(&pins->lookups_from)) {
        return false;
    }
    gfs_str_copy(pin.version, sizeof(pin.version), exact);
    if (call(pins, list, 1, true, &response, NULL) < 0) {
        atomic_store(&pins->lookups_from, gfs_clock_mono() + LOOKUP_REST);
        return false;
    }

    bool other = strcmp(response->versions[0], exact) != 0;

    goosefs__v1__pin_version_response__free_unpacked(response, NULL);
    return other;
}

bool gfsi_worker_pins_tell(void *arg, uint64_t inode_id, uint64_t version_id, const char *exact)
{
    struct gfsi_worker_pins *pins = arg;

    if (has_other(pins, inode_id, version_id, exact)) {
        return false;
    }

    struct pin *pin = malloc(sizeof(*pin));
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&pins->mutex);

    if (pin == NULL || pins->n == QUEUE_MAX || is_disputed(pins, inode_id, version_id)) {
        free(pin);
        return false;
    }
    pin->inode_id = inode_id;
    pin->version_id = version_id;
    gfs_str_copy(pin->version, sizeof(pin->version), exact);
    STAILQ_INSERT_TAIL(&pins->queue, pin, next);
    if (pins->n++ == 0) {
        gfs_ticker_wake(pins->ticker);
    }
    return true;
}

/* The masters have another version than the one that was read and served here. */
static void dispute(struct gfsi_worker_pins *pins, const struct pin *pin)
{
    pthread_mutex_lock(&pins->mutex);
    pins->disputed[pins->n_disputed++ % DISPUTED_MAX] = *pin;
    pthread_mutex_unlock(&pins->mutex);
    gfsi_worker_store_free(pins->worker->store, pin->inode_id, pin->version_id);
}

/* Locked. The oldest ones; they stay in the queue until the masters have answered. */
static size_t first(const struct gfsi_worker_pins *pins, struct pin *list[BATCH])
{
    size_t n = 0;

    for (struct pin *pin = STAILQ_FIRST(&pins->queue); pin != NULL && n < BATCH;
         pin = STAILQ_NEXT(pin, next)) {
        list[n++] = pin;
    }
    return n;
}

static bool send_batch(struct gfsi_worker_pins *pins, struct pin *const list[BATCH], size_t n)
{
    Goosefs__V1__PinVersionResponse *response = NULL;
    struct gfs_err err = GFS_ERR_INIT;

    if (call(pins, list, n, false, &response, &err) < 0) {
        gfs_debug("worker", "versions not told to the masters", "files=%zu error=%s", n,
                  GFS_Q(err.text));
        return false;
    }
    for (size_t i = 0; i < n; i++) {
        const char *version = response->versions[i];

        if (version[0] != '\0' && strcmp(version, list[i]->version) != 0) {
            dispute(pins, list[i]);
        }
    }
    goosefs__v1__pin_version_response__free_unpacked(response, NULL);
    return true;
}

static void drop(struct gfsi_worker_pins *pins, size_t n)
{
    while (n-- > 0) {
        struct pin *pin = STAILQ_FIRST(&pins->queue);

        STAILQ_REMOVE_HEAD(&pins->queue, next);
        pins->n--;
        free(pin);
    }
}

/* A stop shortens the pause, so the last batch is still sent. */
static int64_t tick(void *arg)
{
    struct gfsi_worker_pins *pins = arg;
    struct pin *list[BATCH] = {NULL};
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&pins->mutex);

    if (pins->n == 0) {
        return GFS_TICKER_IDLE;
    }
    pthread_mutex_unlock(guard);
    gfs_ticker_sleep(pins->ticker, GATHER);
    pthread_mutex_lock(guard);

    const size_t n = first(pins, list);

    pthread_mutex_unlock(guard);

    const bool told = send_batch(pins, list, n);

    pthread_mutex_lock(guard);
    drop(pins, told ? n : 0);
    return told ? 0 : RETRY;
}

/* ---- start and stop ------------------------------------------------------------------------- */

int gfsi_worker_pins_start(struct gfs_worker *worker, struct gfsi_worker_pins **out,
                           struct gfs_err *err)
{
    struct gfsi_worker_pins *pins = calloc(1, sizeof(*pins));

    if (pins == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    pins->worker = worker;
    STAILQ_INIT(&pins->queue);
    pthread_mutex_init(&pins->mutex, NULL);
    STAILQ_INIT(&pins->questions);
    if (gfs_ticker_start("pins", tick, pins, &pins->ticker, err) < 0) {
        gfsi_worker_pins_free(pins);
        return GFS_ENOMEM;
    }
    *out = pins;
    return 0;
}

void gfsi_worker_pins_stop(struct gfsi_worker_pins *pins)
{
    gfs_ticker_stop(pins != NULL ? pins->ticker : NULL);
}

struct gfsi_worker_pins *gfsi_worker_pins_free(struct gfsi_worker_pins *pins)
{
    if (pins != NULL) {
        gfs_ticker_free(pins->ticker);
        drop(pins, pins->n);
        pthread_mutex_destroy(&pins->mutex);
        free(pins);
    }
    return NULL;
}
