/* Small files, fetched ahead of a reader that goes through their directory.
 *
 * A small file costs its reader a round trip to the origin. When files of one directory are opened that
 * no worker has yet, the others will be too, in whatever order. So one thread lists the directory, with
 * tickets, and asks the workers to load what is small. It stays ahead of the readers by a bounded number
 * of bytes, and fetches at most a few times as much as they open. */
#include <gfs/client/ahead.h>

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>
#include <gfs/base/str.h>
#include <gfs/base/ticker.h>

#include "read/file_priv.h"

#define DIRECTORIES 64 /* that are read at the same time; then the oldest is forgotten */
#define BEGIN       3  /* files opened that were not cached */
#define TIMES       8  /* as many files as were opened are fetched, at most */
#define AHEAD_BYTES (UINT64_C(256) << 20) /* fetched and not opened yet */
#define PAGE        256                   /* entries of a listing, at most */
#define PAGE_MIN    16
#define RECENT      4093                /* files that do not count when they are opened again */
#define REST_NS     (1 * GFS_NS_PER_S)  /* after a failure */
#define LIMIT_NS    (10 * GFS_NS_PER_S) /* of one call */

struct directory {
    uint64_t id;     /* 0: free */
    uint64_t missed; /* files opened that were not cached */
    uint64_t opened; /* files opened since the first of these */
    uint64_t opened_bytes;
    uint64_t seen;        /* files of the listing that were looked at */
    uint64_t asked_bytes; /* that workers were asked to fetch */
    uint64_t stamp;       /* of the last open */
    int64_t rest_until;
    bool ended;      /* nothing is left to be listed */
    bool in_order;   /* each file's name came behind the one before */
    char last[256];  /* name of the file opened last */
    char after[256]; /* where the listing goes on */
};

struct gfs_ahead {
    struct gfs_client *client;
    struct gfs_metric *files, *bytes;
    struct gfs_ticker *ticker;

    pthread_mutex_t mutex; /* all below */
    uint64_t stamp;
    uint64_t recent[RECENT]; /* by their ids */
    struct directory directories[DIRECTORIES];
};

/* ---- which directory ------------------------------------------------------------------------ */

/* Whether it is time for the next page. Each file that is opened lets a few more be fetched, and a page for those alone
 * would cost more than they do. */
static bool has_page(const struct directory *d)
{
    const uint64_t may = d->opened * TIMES;
    return may > d->seen && (may - d->seen >= PAGE || may - d->seen >= may / 2);
}

/* How many more files may be fetched if all are as large as small files get. */
static uint64_t room_for(const struct directory *d)
{
    const uint64_t may = d->opened_bytes + AHEAD_BYTES;
    return may > d->asked_bytes ? (may - d->asked_bytes) / GFS_DATA_SMALL_FILE : 0;
}

static bool is_due(const struct directory *d, int64_t now)
{
    return d->id != 0 && d->missed >= BEGIN && !d->ended && d->rest_until <= now && has_page(d) &&
           room_for(d) >= PAGE / 4;
}

static struct directory *find_due(struct gfs_ahead *ahead)
{
    const int64_t now = gfs_clock_mono();
    struct directory *found = NULL;
    for (size_t i = 0; i < DIRECTORIES; i++) {
        struct directory *d = &ahead->directories[i];
        if (is_due(d, now) && (found == NULL || d->stamp > found->stamp)) {
            found = d;
        }
    }
    return found;
}

/* That of `id`, or (for a file that is not cached) one for it in place of the oldest. */
static struct directory *find(struct gfs_ahead *ahead, uint64_t id, bool add)
{
    struct directory *oldest = &ahead->directories[0];
    for (size_t i = 0; i < DIRECTORIES; i++) {
        struct directory *d = &ahead->directories[i];
        if (d->id == id) {
            return d;
        }
        oldest = d->stamp < oldest->stamp ? d : oldest;
    }
    if (!add) {
        return NULL;
    }
    *oldest = (struct directory){.id = id, .in_order = true};
    return oldest;
}

/* ---- fetching ------------------------------------------------------------------------------- */

/* One page's files of one worker. */
struct batch {
    struct gfsi_client_worker *worker;
    struct gfsi_client_chunk chunks[GFSI_CHUNKS_MAX];
    size_t n;
};

static int send_batch(struct gfs_ahead *ahead, struct batch *batch)
{
    const struct gfsi_client_ask ask = {.client = ahead->client, .type = GFS_DATA_LOAD};
    const int64_t deadline = gfs_clock_mono() + LIMIT_NS;
    struct gfs_err err = GFS_ERR_INIT;
    const int rc =
        gfsi_client_request(&ask, batch->worker, batch->chunks, batch->n, LIMIT_NS, deadline, &err);
    for (size_t i = 0; i < batch->n; i++) {
        free(batch->chunks[i].ticket);
    }
    if (rc < 0) {
        gfs_debug("client", "files not fetched ahead", "worker=%s error=%s", batch->worker->address,
                  GFS_Q(gfs_err_text(&err, rc)));
    }
    batch->n = 0;
    return rc;
}

static bool is_wanted(const Goosefs__V1__FileInfo *info)
{
    return !info->directory && info->length > 0 && info->length <= GFS_DATA_SMALL_FILE &&
           info->cached_bytes < info->length && info->n_written_on == 0 && info->ticket.len > 0 &&
           info->ticket.len <= GFS_DATA_TICKET_MAX;
}

/* Each file goes to the worker on which its readers will look for it. *out_bytes: of those asked for. */
static int load(struct gfs_ahead *ahead, const Goosefs__V1__ListStatusResponse *page,
                const struct gfsi_client_workers *workers, uint64_t *out_bytes)
{
    struct batch batches[GFSI_CANDIDATES_MAX] = {{.n = 0}};
    struct gfsi_client_worker *order[GFSI_CANDIDATES_MAX];
    int rc = 0;
    for (size_t i = 0; i < page->n_entries && rc == 0; i++) {
        const Goosefs__V1__FileInfo *info = page->entries[i];
        if (!is_wanted(info) || gfsi_client_file_candidates(workers, info->id, 0, order) == 0) {
            continue;
        }
        struct batch *batch = &batches[order[0]->id % GFSI_CANDIDATES_MAX];
        if (batch->n == GFSI_CHUNKS_MAX || (batch->n > 0 && batch->worker != order[0])) {
            rc = send_batch(ahead, batch);
        }
        struct gfsi_client_ticket *ticket = gfsi_client_ticket_new(&info->ticket);
        if (ticket == NULL) {
            rc = GFS_ENOMEM;
            break;
        }
        batch->worker = order[0];
        batch->chunks[batch->n++] =
            (struct gfsi_client_chunk){.length = (uint32_t)info->length, .ticket = ticket};
        *out_bytes += info->length;
        gfs_metric_add(ahead->files, 1);
        gfs_metric_add(ahead->bytes, (int64_t)info->length);
    }
    for (size_t i = 0; i < GFSI_CANDIDATES_MAX; i++) {
        const int one = batches[i].n > 0 ? send_batch(ahead, &batches[i]) : 0;
        rc = rc < 0 ? rc : one;
    }
    return rc;
}

static uint32_t page_size(const struct directory *d)
{
    const uint64_t earned = d->opened * TIMES - d->seen;
    const uint64_t left = earned < room_for(d) ? earned : room_for(d);
    return left > PAGE ? PAGE : left < PAGE_MIN ? PAGE_MIN : (uint32_t)left;
}

/* The next page of a directory. */
static int fetch_page(struct gfs_ahead *ahead, struct directory *d)
{
    Goosefs__V1__ListStatusRequest request = GOOSEFS__V1__LIST_STATUS_REQUEST__INIT;
    Goosefs__V1__PathOrId target = GOOSEFS__V1__PATH_OR_ID__INIT;
    Goosefs__V1__ListStatusResponse *page = NULL;
    struct gfs_err err = GFS_ERR_INIT;
    const int64_t deadline = gfs_clock_mono() + LIMIT_NS;
    target.id = d->id;
    request.target = &target;
    request.after = d->after;
    request.limit = page_size(d);
    request.tickets = true;
    int rc = gfs_client_list_status(ahead->client, &request, &page, deadline, &err);
    if (rc < 0) {
        d->ended = !gfs_err_retryable(rc); /* it is gone, or the client is closed */
        return rc;
    }

    struct gfsi_client_workers *workers = gfsi_client_workers_get(ahead->client, deadline, &err);
    uint64_t bytes = 0;
    rc = workers == NULL ? GFS_EUNAVAIL : load(ahead, page, workers, &bytes);
    if (workers != NULL) {
        gfsi_client_workers_release(ahead->client, workers);
    }
    d->asked_bytes += bytes;
    d->seen += page->n_entries;
    d->ended = !page->more || page->n_entries == 0;
    if (page->n_entries > 0) {
        gfs_str_copy(d->after, sizeof(d->after), page->entries[page->n_entries - 1]->name);
    }
    gfs_debug("client", "fetching a directory's files ahead",
              "directory=%" PRIu64 " after=%s bytes=%" PRIu64 " ended=%s", d->id, GFS_Q(d->after),
              bytes, d->ended ? "yes" : "no");
    goosefs__v1__list_status_response__free_unpacked(page, NULL);
    return rc;
}

static int64_t tick(void *arg)
{
    struct gfs_ahead *ahead = arg;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&ahead->mutex);
    struct directory *due = find_due(ahead);
    if (due == NULL) {
        return GFS_TICKER_IDLE;
    }
    struct directory now = *due;
    pthread_mutex_unlock(guard);
    const int rc = fetch_page(ahead, &now);
    pthread_mutex_lock(guard);
    if (due->id == now.id) { /* its place may have been given away */
        due->seen = now.seen;
        due->asked_bytes = now.asked_bytes;
        due->ended = now.ended;
        due->rest_until = gfs_err_retryable(rc) ? gfs_clock_mono() + REST_NS : 0;
        memcpy(due->after, now.after, sizeof(due->after));
    }
    return 0;
}

/* ---- for the client ------------------------------------------------------------------------- */

struct gfs_ahead *gfs_ahead_new(struct gfs_client *client, struct gfs_metrics *metrics)
{
    struct gfs_ahead *ahead = calloc(1, sizeof(*ahead));
    if (ahead == NULL) {
        return NULL;
    }
    ahead->client = client;
    if (metrics != NULL) {
        ahead->files =
            gfs_metrics_get(metrics, GFS_METRIC_COUNTER, "goosefs_client_ahead_files_total", "",
                            "Small files fetched ahead of their readers");
        ahead->bytes =
            gfs_metrics_get(metrics, GFS_METRIC_COUNTER, "goosefs_client_ahead_bytes_total", "",
                            "Bytes of small files fetched ahead of their readers");
    }
    pthread_mutex_init(&ahead->mutex, NULL);
    if (gfs_ticker_start("prefetch", tick, ahead, &ahead->ticker, NULL) != 0) {
        return gfs_ahead_free(ahead);
    }
    return ahead;
}

struct gfs_ahead *gfs_ahead_free(struct gfs_ahead *ahead)
{
    if (ahead == NULL) {
        return NULL;
    }
    gfs_ticker_free(ahead->ticker);
    pthread_mutex_destroy(&ahead->mutex);
    free(ahead);
    return NULL;
}

/* A reader that goes through the names in their order gets what comes behind, others everything. */
static void note_order(struct directory *d, const char *name)
{
    d->in_order = d->in_order && strcmp(name, d->last) > 0;
    gfs_str_copy(d->last, sizeof(d->last), name);
    if (d->seen == 0) {
        gfs_str_copy(d->after, sizeof(d->after), d->in_order ? name : "");
    }
}

static void count(struct directory *d, const Goosefs__V1__FileInfo *info, bool missed)
{
    d->missed += missed ? 1 : 0;
    d->opened++;
    d->opened_bytes += info->length;
    note_order(d, info->name);
}

void gfs_ahead_opened(struct gfs_ahead *ahead, const Goosefs__V1__FileInfo *info)
{
    if (info->directory || info->length == 0 || info->length > GFS_DATA_SMALL_FILE) {
        return;
    }
    const bool missed = info->cached_bytes < info->length && info->n_written_on == 0;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&ahead->mutex);
    struct directory *d = find(ahead, info->parent_id, missed);
    if (d == NULL) {
        return;
    }
    d->stamp = ++ahead->stamp;
    if (ahead->recent[info->id % RECENT] != info->id) {
        count(d, info, missed);
    }
    ahead->recent[info->id % RECENT] = info->id;
    if (is_due(d, gfs_clock_mono())) {
        gfs_ticker_wake(ahead->ticker);
    }
}
