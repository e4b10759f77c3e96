/* The tries of one request: which errors pass, how long to wait, and where a broken answer goes on. */
#include <inttypes.h>
#include <stdlib.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>

#include "http/client_priv.h"

#define PAUSE_MIN (100 * GFS_NS_PER_MS)
#define PAUSE_MAX (5 * GFS_NS_PER_S)

static bool may_go_on(const struct gfsi_http_client *client, const struct gfsi_http_course *course)
{
    const struct gfsi_http_answer *answer = &course->answer;
    bool etag = answer->etag[0] != '\0' && !client->options.ignore_etags;

    return course->request->resume && answer->size != GFS_UFS_SIZE_ANY &&
           (etag || answer->last_modified_ms != 0);
}

static bool may_repeat(const struct gfsi_http_client *client, const struct gfsi_http_course *course)
{
    const struct gfsi_http_request *request = course->request;
    bool idempotent = request->idempotent || request->method == GFSI_HTTP_GET ||
                      request->method == GFSI_HTTP_HEAD;

    return course->passing && idempotent &&
           (!course->told || may_go_on(client, course) || request->on_restart != NULL);
}

/* Under a rate limit only the time counts: one request that fails may end the copy of a directory. */
static bool has_tries_left(const struct gfsi_http_client *client, uint32_t tries)
{
    return tries < client->options.tries || (tries > 1 && gfsi_http_gate_throttled(&client->gate));
}

/* Waits for the time of the next try. False: there is none. */
static bool wait_for_next(struct gfsi_http_client *client, const struct gfsi_http_course *course,
                          struct gfs_backoff *backoff, int64_t last)
{
    int64_t pause = gfs_backoff_next(backoff);

    if (pause < course->retry_after_ns) {
        pause = course->retry_after_ns;
    }

    int64_t at = gfs_clock_mono() + pause;

    return at < last && at < course->deadline && gfsi_http_gate_pause(&client->gate, at);
}

int gfsi_http_perform(struct gfsi_http_client *client, const struct gfsi_http_request *request,
                      struct gfsi_http_answer *answer, struct gfs_err *err)
{
    struct gfsi_http_course *course gfs_auto_free = calloc(1, sizeof(*course));
    int64_t start = gfs_clock_mono();
    struct gfs_backoff backoff;

    if (course == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    *course = (struct gfsi_http_course){
        .request = request,
        .url = request->shown_url != NULL ? request->shown_url : request->url,
        .deadline = request->timeout_ns > 0 ? start + request->timeout_ns : INT64_MAX,
    };
    gfs_backoff_init(&backoff, PAUSE_MIN, PAUSE_MAX, (uint64_t)start ^ (uintptr_t)course);
    if (request->on_restart != NULL) {
        request->on_restart(request->arg);
    }

    int rc = gfsi_http_try(client, course, err);

    for (uint32_t tries = 1; rc < 0 && has_tries_left(client, tries); tries++) {
        if (!may_repeat(client, course) ||
            !wait_for_next(client, course, &backoff, start + client->options.limits->repeat_ns)) {
            break;
        }
        if (course->told && !may_go_on(client, course)) {
            request->on_restart(request->arg);
            course->told = false;
        }
        gfs_debug("ufs", "asking again", "url=%s after=%s from=%" PRIu64, GFS_Q(course->url),
                  gfs_err_name(rc), course->told ? course->next : request->range_first);
        rc = gfsi_http_try(client, course, err);
    }
    if (rc < 0 && gfsi_http_gate_cancelled(&client->gate)) {
        return gfs_err_set(err, GFS_ECANCELLED, "%s: file system is closing", course->url);
    }
    if (rc == 0 && answer != NULL) {
        *answer = course->answer;
    }
    return rc;
}
