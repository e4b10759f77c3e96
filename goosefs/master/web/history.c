#include "web/history_priv.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/map.h>
#include <gfs/base/str.h>

#include "web/series_priv.h"

#define SHORT_STEPS 8    /* of a worker or client */
#define WORKERS_MAX 4096 /* as many as the registry has */
#define TOLD_MOUNTS 8    /* in one page: the busiest */

/* A worker or client. */
struct party {
    struct gfs_map_node link; /* by id */
    int64_t seen_ms;
    struct gfsi_series series;
    uint64_t told[GFSI_N_FIGURES]; /* a client's last counters */
    char *host, *mountpoint, *kernel_without_resend;
};

struct parties {
    struct gfs_map map;
    size_t max;
};

struct mount {
    uint32_t id; /* 0: free */
    struct gfsi_series series;
};

struct gfsi_history {
    pthread_mutex_t mutex; /* all below */
    struct gfsi_series cluster;
    struct mount mounts[GFSI_HISTORY_MOUNTS];
    struct parties workers, clients;
    int64_t cleaned_ms;
};

/* ---- life ----------------------------------------------------------------------------------- */

int gfsi_history_new(int64_t now_ms, struct gfsi_history **out)
{
    struct gfsi_history *h = calloc(1, sizeof(*h));

    if (h == NULL) {
        return GFS_ENOMEM;
    }
    pthread_mutex_init(&h->mutex, NULL);
    h->workers.max = WORKERS_MAX;
    h->clients.max = GFSI_HISTORY_CLIENTS;
    h->cleaned_ms = now_ms;
    if (gfsi_series_init(&h->cluster, GFSI_HISTORY_STEPS, GFSI_N_FIGURES, now_ms) != 0) {
        gfsi_history_free(h);
        return GFS_ENOMEM;
    }
    *out = h;
    return 0;
}

static void party_free(struct parties *all, struct party *p)
{
    gfs_map_remove(&all->map, &p->link);
    gfsi_series_fini(&p->series);
    free(p->host);
    free(p->mountpoint);
    free(p->kernel_without_resend);
    free(p);
}

/* Those that were last heard of before this time. */
static void forget(struct parties *all, int64_t before_ms)
{
    GFS_MAP_EACH (p, &all->map, struct party, link) {
        if (p->seen_ms < before_ms) {
            party_free(all, p);
        }
    }
}

void gfsi_history_free(struct gfsi_history *h)
{
    if (h != NULL) {
        forget(&h->workers, INT64_MAX);
        forget(&h->clients, INT64_MAX);
        gfs_map_fini(&h->workers.map);
        gfs_map_fini(&h->clients.map);
        for (size_t i = 0; i < GFSI_HISTORY_MOUNTS; i++) {
            gfsi_series_fini(&h->mounts[i].series);
        }
        gfsi_series_fini(&h->cluster);
        pthread_mutex_destroy(&h->mutex);
        free(h);
    }
}

/* ---- what they tell ------------------------------------------------------------------------- */

static struct party *find(const struct parties *all, uint64_t id)
{
    return GFS_MAP_FIND(&all->map, id, struct party, link);
}

/* NULL: there are too many, or no memory. *is_new: it was not known. */
static struct party *find_or_add(struct gfsi_history *h, struct parties *all, int64_t now_ms,
                                 uint64_t id, bool *is_new)
{
    struct party *p = find(all, id);

    *is_new = p == NULL;
    if (now_ms - h->cleaned_ms > GFSI_STEP_MS) {
        h->cleaned_ms = now_ms;
        forget(&h->workers, now_ms - GFSI_HISTORY_SILENT);
        forget(&h->clients, now_ms - GFSI_HISTORY_SILENT);
        p = find(all, id);
    }
    if (p == NULL && all->map.n < all->max && (p = calloc(1, sizeof(*p))) != NULL) {
        if (gfsi_series_init(&p->series, SHORT_STEPS, GFSI_N_FIGURES, now_ms) != 0) {
            free(p);
            return NULL;
        }
        gfs_map_insert(&all->map, &p->link, id);
    }
    if (p != NULL) {
        p->seen_ms = now_ms;
    }
    return p;
}

/* Counts for the cluster, and for who has told it. */
static void add(struct gfsi_history *h, struct party *p, int64_t now_ms, enum gfsi_figure figure,
                uint64_t value)
{
    gfsi_series_add(&h->cluster, now_ms, figure, value);
    if (p != NULL) {
        gfsi_series_add(&p->series, now_ms, figure, value);
    }
}

/* NULL: too many others are read from. One that was not read from for hours makes room. */
static struct mount *find_mount(struct gfsi_history *h, int64_t now_ms, uint32_t id)
{
    struct mount *free_one = NULL;

    for (size_t i = 0; i < GFSI_HISTORY_MOUNTS; i++) {
        struct mount *m = &h->mounts[i];

        if (m->id == id) {
            return m;
        }
        if (m->id == 0 || m->series.last < now_ms / GFSI_STEP_MS - GFSI_HISTORY_STEPS) {
            free_one = free_one == NULL ? m : free_one;
        }
    }
    if (free_one == NULL) {
        return NULL;
    }
    gfsi_series_fini(&free_one->series);
    free_one->id = 0;
    if (gfsi_series_init(&free_one->series, GFSI_HISTORY_STEPS, GFSI_N_ORIGIN_FIGURES, now_ms) !=
        0) {
        return NULL;
    }
    free_one->id = id;
    return free_one;
}

void gfsi_history_worker(struct gfsi_history *h, int64_t now_ms, uint64_t id,
                         const Goosefs__V1__WorkerFigures *figures)
{
    if (figures == NULL) {
        return;
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&h->mutex);
    bool is_new;
    struct party *p = find_or_add(h, &h->workers, now_ms, id, &is_new);

    add(h, p, now_ms, GFSI_FIGURE_CACHED, figures->cached_bytes);
    add(h, p, now_ms, GFSI_FIGURE_MISSED, figures->missed_bytes);
    add(h, p, now_ms, GFSI_FIGURE_EVICTED, figures->evicted_bytes);
    for (size_t i = 0; i < figures->n_origins && i < GFSI_HISTORY_MOUNTS; i++) {
        const Goosefs__V1__OriginFigures *origin = figures->origins[i];
        const uint64_t values[GFSI_N_ORIGIN_FIGURES] = {origin->bytes, origin->reads, origin->ns,
                                                        origin->failures, origin->refused};
        struct mount *m = origin->mount_id != 0 ? find_mount(h, now_ms, origin->mount_id) : NULL;

        for (uint32_t k = 0; m != NULL && k < GFSI_N_ORIGIN_FIGURES; k++) {
            gfsi_series_add(&m->series, now_ms, k, values[k]);
        }
    }
}

/* A client can send anything. */
static void set_text(char **to, const char *text)
{
    size_t len = strnlen(text, GFSI_CLIENT_TEXT);

    if (*to == NULL || strcmp(*to, text) != 0) {
        free(*to);
        *to = len < GFSI_CLIENT_TEXT && gfs_utf8_valid(text, len) ? strdup(text) : NULL;
    }
}

void gfsi_history_client(struct gfsi_history *h, int64_t now_ms, uint64_t session,
                         const Goosefs__V1__ClientFigures *figures)
{
    if (figures == NULL || session == 0) {
        return;
    }

    const uint64_t values[GFSI_N_FIGURES] = {
        [GFSI_FIGURE_READ] = figures->read_bytes,       [GFSI_FIGURE_LOCAL] = figures->local_bytes,
        [GFSI_FIGURE_WRITTEN] = figures->written_bytes, [GFSI_FIGURE_READS] = figures->reads,
        [GFSI_FIGURE_READ_NS] = figures->read_ns,       [GFSI_FIGURE_ERRORS] = figures->errors,
    };
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&h->mutex);
    bool is_new;
    struct party *p = find_or_add(h, &h->clients, now_ms, session, &is_new);

    if (p == NULL) {
        return;
    }
    set_text(&p->host, figures->host);
    set_text(&p->mountpoint, figures->mountpoint);
    set_text(&p->kernel_without_resend, figures->kernel_without_resend);
    for (uint32_t i = 0; i < GFSI_N_FIGURES; i++) {
        /* Of one that is new here, nobody knows when it was. One that counts from zero has begun anew. */
        if (!is_new) {
            add(h, p, now_ms, i, values[i] - (values[i] < p->told[i] ? 0 : p->told[i]));
        }
        p->told[i] = values[i];
    }
}

/* ---- what is shown -------------------------------------------------------------------------- */

static void rates(const struct gfsi_series *s, int64_t now_ms, double *out)
{
    for (uint32_t i = 0; i < s->width; i++) {
        out[i] = gfsi_series_rate(s, now_ms, i);
    }
}

void gfsi_history_cluster_rates(struct gfsi_history *h, int64_t now_ms, struct gfsi_rates *out)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&h->mutex);

    rates(&h->cluster, now_ms, out->of);
}

void gfsi_history_worker_rates(struct gfsi_history *h, int64_t now_ms, uint64_t id,
                               struct gfsi_rates *out)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&h->mutex);
    const struct party *p = find(&h->workers, id);

    *out = (struct gfsi_rates){{0}};
    if (p != NULL) {
        rates(&p->series, now_ms, out->of);
    }
}

void gfsi_history_origin_rates(struct gfsi_history *h, int64_t now_ms, uint32_t mount_id,
                               struct gfsi_origin_rates *out)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&h->mutex);

    *out = (struct gfsi_origin_rates){{0}};
    for (size_t i = 0; i < GFSI_HISTORY_MOUNTS; i++) {
        if (h->mounts[i].id == mount_id && mount_id != 0) {
            rates(&h->mounts[i].series, now_ms, out->of);
        }
    }
}

/* Five requests in a minute, and one for ten reads. */
bool gfsi_history_origin_throttles(const struct gfsi_origin_rates *r)
{
    const double refused = r->of[GFSI_FIGURE_REFUSED];

    return refused * 60 >= 5 && refused * 10 >= r->of[GFSI_FIGURE_FETCHES];
}

static double business(const struct gfsi_rates *r)
{
    return r->of[GFSI_FIGURE_READ] + r->of[GFSI_FIGURE_WRITTEN] + r->of[GFSI_FIGURE_READS];
}

struct ranked {
    const struct party *party;
    double business;
};

static int compare(const void *a, const void *b)
{
    const struct ranked *left = a, *right = b;
    int order = left->business < right->business ? 1 : left->business > right->business ? -1 : 0;

    return order != 0 ? order
                      : strcmp(left->party->host != NULL ? left->party->host : "",
                               right->party->host != NULL ? right->party->host : "");
}

size_t gfsi_history_clients(struct gfsi_history *h, int64_t now_ms, struct gfsi_busy_client *out,
                            size_t max, size_t *all)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&h->mutex);
    struct ranked *ranked gfs_auto_free = calloc(h->clients.map.n + 1, sizeof(*ranked));
    size_t n = 0;

    *all = h->clients.map.n;
    if (ranked == NULL) {
        return 0;
    }
    GFS_MAP_EACH (p, &h->clients.map, struct party, link) {
        struct gfsi_rates r;

        rates(&p->series, now_ms, r.of);
        ranked[n++] = (struct ranked){p, business(&r)};
    }
    if (n > 0) {
        qsort(ranked, n, sizeof(*ranked), compare);
    }
    n = n < max ? n : max;
    for (size_t i = 0; i < n; i++) {
        const struct party *p = ranked[i].party;

        gfs_str_copy(out[i].host, sizeof(out[i].host), p->host != NULL ? p->host : "");
        gfs_str_copy(out[i].mountpoint, sizeof(out[i].mountpoint),
                     p->mountpoint != NULL ? p->mountpoint : "");
        rates(&p->series, now_ms, out[i].rates.of);
    }
    return n;
}

size_t gfsi_history_without_resend(struct gfsi_history *h,
                                   void (*each)(void *arg, const char *host, const char *kernel),
                                   void *arg)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&h->mutex);
    size_t n = 0;

    GFS_MAP_EACH (p, &h->clients.map, struct party, link) {
        if (p->kernel_without_resend != NULL && p->kernel_without_resend[0] != '\0') {
            each(arg, p->host != NULL ? p->host : "", p->kernel_without_resend);
            n++;
        }
    }
    return n;
}

/* `,"name":[1,2,3]` of the steps from `from` to `to`. */
static void print_column(const struct gfsi_series *s, const char *name, uint32_t column,
                         int64_t from, int64_t to, struct gfs_buf *out)
{
    gfs_buf_printf(out, ",\"%s\":[", name);
    for (int64_t step = from; step <= to; step++) {
        gfs_buf_printf(out, "%s%" PRIu64, step > from ? "," : "", gfsi_series_at(s, step, column));
    }
    gfs_buf_puts(out, "]");
}

static int by_bytes(const void *a, const void *b)
{
    const struct mount *const *left = a, *const *right = b;
    uint64_t sums[2] = {0, 0};

    for (int64_t step = 0; step < GFSI_HISTORY_STEPS; step++) {
        sums[0] += gfsi_series_at(&(*left)->series, (*left)->series.last - step, 0);
        sums[1] += gfsi_series_at(&(*right)->series, (*right)->series.last - step, 0);
    }
    return sums[0] < sums[1] ? 1 : sums[0] > sums[1] ? -1 : 0;
}

int gfsi_history_print(struct gfsi_history *h, int64_t now_ms, int64_t wall_ms, struct gfs_buf *out)
{
#define NAME(name, text) text,
    static const char *const names[] = {GFSI_FIGURES(NAME)};
    static const char *const origin_names[] = {GFSI_ORIGIN_FIGURES(NAME)};
#undef NAME
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&h->mutex);
    const int64_t to = now_ms / GFSI_STEP_MS;
    const int64_t oldest = to - GFSI_HISTORY_STEPS + 1;
    const int64_t from = h->cluster.first > oldest ? h->cluster.first : oldest;
    const struct mount *mounts[GFSI_HISTORY_MOUNTS];
    size_t n = 0;

    gfs_buf_printf(out, "{\"stepMs\":%d,\"endMs\":%" PRId64, GFSI_STEP_MS, wall_ms);
    for (uint32_t i = 0; i < GFSI_N_FIGURES; i++) {
        print_column(&h->cluster, names[i], i, from, to, out);
    }
    for (size_t i = 0; i < GFSI_HISTORY_MOUNTS; i++) {
        if (h->mounts[i].id != 0) {
            mounts[n++] = &h->mounts[i];
        }
    }
    if (n > 1) {
        qsort(mounts, n, sizeof(struct mount *), by_bytes);
    }
    gfs_buf_puts(out, ",\"mounts\":[");
    for (size_t i = 0; i < n && i < TOLD_MOUNTS; i++) {
        gfs_buf_printf(out, "%s{\"id\":%" PRIu32, i > 0 ? "," : "", mounts[i]->id);
        for (uint32_t k = 0; k < GFSI_N_ORIGIN_FIGURES; k++) {
            print_column(&mounts[i]->series, origin_names[k], k, from, to, out);
        }
        gfs_buf_puts(out, "}");
    }
    gfs_buf_puts(out, "]}");
    return out->error;
}
