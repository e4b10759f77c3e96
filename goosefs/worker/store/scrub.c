#include "store/scrub.h"

#include <sys/stat.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>

#include "store/written_priv.h"
#include "tasks/pace.h"

#define IDLE_NS     (10 * GFS_NS_PER_S) /* without a request, before a round goes on */
#define REST_MIN_NS (30 * GFS_NS_PER_S)
#define REST_FACTOR 20
#define STEP_MIN    (UINT64_C(64) << 10) /* bytes that a step counts as: it may open a file */

int64_t gfsi_worker_file_ctime_ns(int fd)
{
    struct stat st;

    return fstat(fd, &st) == 0 ? st.st_ctim.tv_sec * GFS_NS_PER_S + st.st_ctim.tv_nsec : 0;
}

void gfsi_worker_scrubber_init(struct gfsi_worker_scrubber *scrubber)
{
    TAILQ_INIT(&scrubber->wanted);
    TAILQ_INIT(&scrubber->round);
    scrubber->due_ns = gfs_clock_mono() + IDLE_NS;
}

/* Locked. To the end of a queue; NULL: out of its one. */
static void move(struct gfsi_worker_object *object, struct gfsi_worker_scrub_queue *queue)
{
    struct gfsi_worker_scrubber *scrubber = &object->store->scrubber;

    if (object->scrub_queue != NULL) {
        TAILQ_REMOVE(object->scrub_queue, object, in_scrub_queue);
        scrubber->n_objects--;
    }
    if (object->scrub_queue == &scrubber->wanted) {
        pthread_cond_broadcast(&object->store->idle);
    }
    if (queue != NULL) {
        TAILQ_INSERT_TAIL(queue, object, in_scrub_queue);
        scrubber->n_objects++;
    }
    object->scrub_queue = queue;
    scrubber->current = scrubber->current == object ? NULL : scrubber->current;
}

void gfsi_worker_scrub_add(struct gfsi_worker_object *object)
{
    move(object, &object->store->scrubber.round);
}

void gfsi_worker_scrub_remove(struct gfsi_worker_object *object)
{
    move(object, NULL);
}

void gfsi_worker_scrub_want(struct gfsi_worker_object *object)
{
    struct gfsi_worker_scrubber *scrubber = &object->store->scrubber;

    if (object->scrub_queue == &scrubber->round) {
        move(object, &scrubber->wanted);
        gfs_ticker_wake(scrubber->ticker);
    }
}

/* With the mutex, which is free meanwhile. One step for the first object of a queue; returns the bytes that it has read. */
static uint64_t step(struct gfsi_worker_store *store, struct gfsi_worker_scrub_queue *queue)
{
    struct gfsi_worker_scrubber *scrubber = &store->scrubber;
    struct gfsi_worker_object *object = TAILQ_FIRST(queue);
    struct gfsi_worker_scrub_cursor cursor = {};

    if (scrubber->current == object) {
        cursor = scrubber->cursor;
    }
    scrubber->current = object;
    gfsi_worker_object_pin(object);
    pthread_mutex_unlock(&store->mutex);

    const uint64_t bytes = object->type->scrub(object, &cursor);

    pthread_mutex_lock(&store->mutex);
    scrubber->cursor = cursor;
    if (cursor.is_done && scrubber->current == object) { /* else it has left, or is wanted now */
        scrubber->left -= queue == &scrubber->round && scrubber->left > 0 ? 1 : 0;
        move(object, &scrubber->round);
    }
    gfsi_worker_object_unpin(object);
    return bytes;
}

/* Locked. Whether an object was used, or a file written or uploaded, since the last look. */
static bool was_busy(struct gfsi_worker_store *store, int64_t now)
{
    const int64_t active_ns = atomic_load(&store->written->active_ns);
    const bool was_used = store->scrubber.stamp != store->stamp;

    store->scrubber.stamp = store->stamp;
    return was_used || atomic_load(&store->written->uploading) > 0 ||
           (active_ns != 0 && now - active_ns < IDLE_NS);
}

/* With the mutex, which is free meanwhile. Returns the pause before the round's next step. */
static int64_t go_round(struct gfsi_worker_store *store)
{
    struct gfsi_worker_scrubber *scrubber = &store->scrubber;

    if (scrubber->left == 0) {
        scrubber->left = scrubber->n_objects;
        scrubber->spent_ns = 0;
    }

    const uint64_t bytes = step(store, &scrubber->round);
    const int64_t pause_ns =
        (int64_t)(bytes > STEP_MIN ? bytes : STEP_MIN) * GFS_NS_PER_S / GFSI_PACE_BYTES_PER_S;

    scrubber->spent_ns += pause_ns;
    return scrubber->left > 0 ? pause_ns : REST_MIN_NS + REST_FACTOR * scrubber->spent_ns;
}

int64_t gfsi_worker_scrub_tick(void *arg)
{
    struct gfsi_worker_store *store = arg;
    struct gfsi_worker_scrubber *scrubber = &store->scrubber;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&store->mutex);
    const int64_t now = gfs_clock_mono();

    if (!TAILQ_EMPTY(&scrubber->wanted)) {
        (void)step(store, &scrubber->wanted);
        return 0;
    }
    if (now >= scrubber->due_ns) {
        scrubber->due_ns =
            now +
            (was_busy(store, now) || TAILQ_EMPTY(&scrubber->round) ? IDLE_NS : go_round(store));
    }
    return scrubber->due_ns - now;
}
