/* Pages that cost something are made by a thread of their own, and shared. So however many ask for them, and
 * however long one takes, the loop goes on and answers probes.
 *
 * Normally each request gets a fresh page. When they are asked for so often that a thread would spend more
 * than an eighth of its time on one, the last page is good enough: it is at most about a second old. */
#include "http_priv.h"

#include <stdlib.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/thread.h>

#define PART     8            /* of the time */
#define LEAST_NS GFS_NS_PER_S /* a page may be made again behind this, whatever it costs */

struct gfsi_http_answer *gfsi_http_answer_new(void)
{
    struct gfsi_http_answer *answer = calloc(1, sizeof(*answer));

    if (answer != NULL) {
        atomic_init(&answer->refs, 1);
        gfs_buf_init(&answer->response.body, GFS_HTTP_BODY_MAX);
        gfsi_http_answer_text(answer, 200, "");
    }
    return answer;
}

struct gfsi_http_answer *gfsi_http_answer_unref(struct gfsi_http_answer *answer)
{
    if (answer != NULL && atomic_fetch_sub(&answer->refs, 1) == 1) {
        gfs_buf_fini(&answer->response.body);
        free(answer);
    }
    return NULL;
}

void gfsi_http_answer_text(struct gfsi_http_answer *answer, int status, const char *text)
{
    struct gfs_http_response *response = &answer->response;

    gfs_buf_clear(&response->body);
    response->status = status;
    response->content_type = "text/plain; charset=utf-8";
    gfs_buf_puts(&response->body, text);
}

void gfsi_http_answer_check(struct gfsi_http_answer *answer)
{
    if (answer->response.body.error != 0) {
        gfsi_http_answer_text(answer, 500, "the answer is too large\n");
    }
}

static struct gfsi_http_page *find_queued(struct gfsi_http_pages *pages)
{
    for (size_t i = 0; i < 2 * GFS_HTTP_ROUTES_MAX; i++) {
        if (pages->table[i].queued) {
            return &pages->table[i];
        }
    }
    return NULL;
}

static struct gfsi_http_answer *make(const struct gfsi_http_page *page)
{
    struct gfsi_http_answer *answer = gfsi_http_answer_new();
    const struct gfs_http_request request = {.path = page->route->path, .local = page->local};

    if (answer != NULL) {
        page->route->handler(&request, &answer->response, page->route->user);
        gfsi_http_answer_check(answer);
    }
    return answer;
}

static void *pages_main(void *arg)
{
    struct gfsi_http_pages *pages = arg;
    uint64_t one = 1;

    pthread_mutex_lock(&pages->mutex);
    while (!pages->stopping) {
        struct gfsi_http_page *page = find_queued(pages);

        if (page == NULL) {
            pthread_cond_wait(&pages->wanted, &pages->mutex);
            continue;
        }
        page->queued = false;
        pthread_mutex_unlock(&pages->mutex);

        int64_t from = gfs_clock_mono();
        struct gfsi_http_answer *answer = make(page);
        int64_t now = gfs_clock_mono();
        int64_t busy = PART * (now - from);

        pthread_mutex_lock(&pages->mutex);
        gfsi_http_answer_unref(page->last);
        page->last = answer;
        page->making = false;
        page->busy_until =
            (page->busy_until > now ? page->busy_until : now) + (busy < LEAST_NS ? busy : LEAST_NS);
        (void)!write(pages->made_fd, &one, sizeof(one));
    }
    pthread_mutex_unlock(&pages->mutex);
    return NULL;
}

void gfsi_http_pages_init(struct gfsi_http_pages *pages, const struct gfsi_http_route *routes,
                          int made_fd)
{
    for (size_t i = 0; i < 2 * GFS_HTTP_ROUTES_MAX; i++) {
        pages->table[i] = (struct gfsi_http_page){.route = &routes[i / 2], .local = i % 2 == 1};
    }
    pages->made_fd = made_fd;
    pthread_mutex_init(&pages->mutex, NULL);
    pthread_cond_init(&pages->wanted, NULL);
}

void gfsi_http_pages_fini(struct gfsi_http_pages *pages)
{
    pthread_mutex_lock(&pages->mutex);
    pages->stopping = true;
    pthread_cond_signal(&pages->wanted);
    pthread_mutex_unlock(&pages->mutex);
    if (pages->started) {
        pthread_join(pages->thread, NULL);
    }
    for (size_t i = 0; i < 2 * GFS_HTTP_ROUTES_MAX; i++) {
        gfsi_http_answer_unref(pages->table[i].last);
    }
    pthread_cond_destroy(&pages->wanted);
    pthread_mutex_destroy(&pages->mutex);
}

/* Locked. */
static struct gfsi_http_answer *ref_last(const struct gfsi_http_page *page)
{
    struct gfsi_http_answer *answer = page->last;

    if (answer != NULL) {
        atomic_fetch_add(&answer->refs, 1);
    } else if ((answer = gfsi_http_answer_new()) != NULL) {
        gfsi_http_answer_text(answer, 503, "no memory\n");
    }
    return answer;
}

struct gfsi_http_answer *gfsi_http_page_ask(struct gfsi_http_pages *pages, size_t number,
                                            bool local)
{
    struct gfsi_http_page *page = &pages->table[2 * number + (local ? 1 : 0)];
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&pages->mutex);

    /* The thread starts with the first request: most processes are never asked. */
    pages->started =
        pages->started || gfs_thread_start(&pages->thread, "http-pages", pages_main, pages) == 0;
    if (!pages->started || (page->last != NULL && page->busy_until > gfs_clock_mono() + LEAST_NS)) {
        return ref_last(page);
    }
    if (!page->making) {
        page->making = page->queued = true;
        pthread_cond_signal(&pages->wanted);
    }
    return NULL;
}

struct gfsi_http_answer *gfsi_http_page_take(struct gfsi_http_pages *pages, size_t number,
                                             bool local)
{
    const struct gfsi_http_page *page = &pages->table[2 * number + (local ? 1 : 0)];
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&pages->mutex);

    return page->making ? NULL : ref_last(page);
}
