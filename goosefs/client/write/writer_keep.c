/* Two threads for all writers of a client. One tells the masters of those that are silent, so that they are not replaced; it
 * never waits for a worker. The other brings files to new workers (writer_fill.c): a step of each in turn. */
#include "write/writer_priv.h"

#include <inttypes.h>
#include <stdlib.h>
#include <time.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>

#define LOCK_MS  100
#define LOOK_NS  (1 * GFS_NS_PER_S)
#define TELL_NS  (15 * GFS_NS_PER_S) /* the masters want to hear every 20 s */
#define RIVAL_NS (5 * GFS_NS_PER_S)  /* an idle writer that stays open asks whether others wait */
#define PATIENCE (5 * GFS_NS_PER_S)  /* one writer does not keep the others waiting for longer */
/* The rest of a round after a timeout. A stuck delegation can hold the reports of many files, and the leader hears a writer
 * even if its answer comes too late. */
#define HURRIED (200 * GFS_NS_PER_MS)

pthread_mutex_t *gfsi_writer_lock(pthread_mutex_t *mutex, bool patient)
{
    const int64_t until_ms = gfs_clock_wall_ms() + LOCK_MS;
    const struct timespec until = {.tv_sec = until_ms / 1000,
                                   .tv_nsec = until_ms % 1000 * GFS_NS_PER_MS};

    if (patient) {
        return gfs_lock(mutex);
    }
    return pthread_mutex_timedlock(mutex, &until) == 0 ? mutex : NULL;
}

void gfsi_writer_unref(struct gfs_writer *w)
{
    if (w == NULL) {
        return;
    }
    pthread_mutex_lock(&w->client->mutex);
    const bool last = --w->refs == 0;
    pthread_mutex_unlock(&w->client->mutex);
    if (last) {
        gfsi_writer_forget_copies(w);
        gfsi_holes_fini(&w->holes);
        pthread_mutex_destroy(&w->filling);
        pthread_mutex_destroy(&w->turn);
        pthread_mutex_destroy(&w->telling);
        pthread_mutex_destroy(&w->mutex);
        free(w);
    }
}

/* False: the masters have not answered by the deadline. */
static bool report_if_due(struct gfs_writer *w, bool hurried)
{
    const int64_t now = gfs_clock_mono();
    pthread_mutex_lock(&w->mutex);
    /* Where room is limited, others have to know soon how much of it is taken. */
    const bool limited = w->length_max != 0 && w->reported != w->changes;
    const int64_t interval = w->stays_open && w->reported == w->changes ? RIVAL_NS : TELL_NS;
    const bool silent = now - w->told >= (limited || w->late ? GFSI_DATE_NS : interval);
    const bool due = w->lost == 0 && (silent || w->completed);
    pthread_mutex_unlock(&w->mutex);

    /* A caller's own report can wait for minutes. */
    pthread_mutex_t *telling gfs_auto_mutex = due ? gfsi_writer_lock(&w->telling, false) : NULL;
    if (telling == NULL) {
        return true;
    }
    pthread_mutex_lock(&w->mutex);
    w->completed = false;
    pthread_mutex_unlock(&w->mutex);

    struct gfs_err err = GFS_ERR_INIT;
    const int64_t deadline = gfs_clock_mono() + (hurried ? HURRIED : PATIENCE);
    const int rc = gfsi_writer_report_telling(w, GFSI_REPORT_STATE, deadline, &err);
    /* Any program may remove a file that another one writes. */
    if (rc < 0 && rc != GFS_ESTALE && !(hurried && gfs_err_retryable(rc))) {
        gfs_warn("client", "the masters were not told of a writer", "inode=%" PRIu64 " error=%s",
                 w->inode_id, GFS_Q(gfs_err_text(&err, rc)));
    }
    if (!gfs_err_retryable(rc) && gfsi_writer_is_for_good(rc)) {
        pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->mutex);
        w->lost = rc; /* it was removed, or another one writes it */
    }
    return !gfs_err_retryable(rc);
}

/* Whether there is more to do at once. */
static bool fill_step(struct gfs_writer *w, char *buf)
{
    pthread_mutex_lock(&w->mutex);
    const bool fills = w->lost == 0 && w->fills;
    pthread_mutex_unlock(&w->mutex);
    const bool more = fills && gfsi_writer_fill(w, buf, false);

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->mutex);
    if (w->completed) {
        gfs_ticker_wake(w->client->reporter);
    }
    return more;
}

/* The first writer, or the one behind `w`, which is given back. */
static struct gfs_writer *next(struct gfs_client *client, struct gfs_writer *w)
{
    pthread_mutex_lock(&client->mutex);
    /* One that has gone from the list leads nowhere: the rest has its turn in the next round. */
    struct gfs_writer *then = w == NULL   ? TAILQ_FIRST(&client->writers)
                              : w->listed ? TAILQ_NEXT(w, link)
                                          : NULL;
    if (then != NULL) {
        then->refs++;
    }
    pthread_mutex_unlock(&client->mutex);
    gfsi_writer_unref(w);
    return then;
}

void gfsi_writers_hurry(struct gfs_client *client)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&client->mutex);
    gfs_ticker_wake(client->filler);
}

static int64_t report_all(void *arg)
{
    struct gfs_client *client = arg;
    if (gfsi_client_closed(client)) {
        return LOOK_NS;
    }
    bool hurried = false;
    for (struct gfs_writer *w = next(client, NULL); w != NULL; w = next(client, w)) {
        hurried = !report_if_due(w, hurried) || hurried;
    }
    return LOOK_NS;
}

static int64_t fill_all(void *arg)
{
    struct gfs_client *client = arg;
    bool more = false;
    client->fill_buf = client->fill_buf != NULL ? client->fill_buf : malloc(GFSI_COPY_STEP);
    if (client->fill_buf == NULL || gfsi_client_closed(client)) {
        return LOOK_NS;
    }
    for (struct gfs_writer *w = next(client, NULL); w != NULL; w = next(client, w)) {
        more = fill_step(w, client->fill_buf) || more;
    }
    return more ? 0 : LOOK_NS;
}

/* With the client's mutex. */
static int start_threads(struct gfs_client *client, struct gfs_err *err)
{
    int rc = client->closed ? gfs_err_set(err, GFS_ECANCELLED, "the client is closed") : 0;
    if (rc == 0 && client->reporter == NULL) {
        rc = gfs_ticker_start("writer-reports", report_all, client, &client->reporter, err);
    }
    return rc != 0 ? rc : gfs_ticker_start("writer-copies", fill_all, client, &client->filler, err);
}

int gfsi_writers_add(struct gfs_writer *w, struct gfs_err *err)
{
    struct gfs_client *client = w->client;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&client->mutex);
    const int rc = client->filler == NULL ? start_threads(client, err) : 0;
    if (rc != 0) {
        return rc;
    }
    TAILQ_INSERT_TAIL(&client->writers, w, link);
    client->n_writers++;
    w->listed = true;
    return 0;
}

void gfsi_writers_remove(struct gfs_writer *w)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->client->mutex);
    if (w->listed) {
        TAILQ_REMOVE(&w->client->writers, w, link);
        w->client->n_writers--;
        w->listed = false;
    }
}
