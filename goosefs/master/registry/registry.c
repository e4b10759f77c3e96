/* One record per worker. Each heartbeat also updates the sums over all live workers. */
#include "registry/registry_priv.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/array.h>
#include <gfs/base/auto.h>
#include <gfs/base/log.h>

#include "registry/cachemap_priv.h"

#define LOG           "master"
#define FORGET_FACTOR 100

struct file {
    uint64_t inode;
    uint64_t version;
};

struct free_queue {
    struct file *v; /* the first `handed` were in the answer before */
    size_t n;
    size_t cap;
    size_t handed;
};

struct record {
    Goosefs__V1__WorkerInfo *worker; /* as it reported itself last */
    uint64_t sequence;
    int64_t beat_ms;
    bool live;
    bool partial; /* `cached` lacks files that the worker has reported */
    struct gfsi_master_cachemap cached;
    struct gfsi_master_cachemap extra; /* part of `cached`: in extra copies */
    struct free_queue to_free;
};

struct gfsi_master_registry {
    pthread_mutex_t mutex;
    int64_t timeout_ms;
    struct record **v;
    size_t n;
    size_t cap;
    struct gfsi_master_cachemap total; /* over live workers */
    struct gfsi_master_cachemap extra; /* the same */
    size_t n_cached;                   /* files in the records of all workers */
    uint64_t arrivals;                 /* newly reported files, ever */
    size_t n_to_free;                  /* files in all queues */
    unsigned refused;                  /* heartbeats */
};

int gfsi_master_registry_new(int64_t timeout_ms, struct gfsi_master_registry **out)
{
    struct gfsi_master_registry *r = calloc(1, sizeof(*r));

    if (r == NULL) {
        return GFS_ENOMEM;
    }

    pthread_mutex_init(&r->mutex, NULL);
    r->timeout_ms = timeout_ms;
    gfsi_master_cachemap_init(&r->total, GFSI_CACHED_MAX);
    gfsi_master_cachemap_init(&r->extra, GFSI_CACHED_MAX);
    *out = r;
    return 0;
}

static void record_free(struct gfsi_master_registry *r, struct record *rec)
{
    r->n_cached -= rec->cached.live;
    r->n_to_free -= rec->to_free.n;
    gfsi_master_cachemap_fini(&rec->cached);
    gfsi_master_cachemap_fini(&rec->extra);
    goosefs__v1__worker_info__free_unpacked(rec->worker, NULL);
    free(rec->to_free.v);
    free(rec);
}

void gfsi_master_registry_free(struct gfsi_master_registry *r)
{
    if (r == NULL) {
        return;
    }

    for (size_t i = 0; i < r->n; i++) {
        record_free(r, r->v[i]);
    }

    gfsi_master_cachemap_fini(&r->total);
    gfsi_master_cachemap_fini(&r->extra);
    pthread_mutex_destroy(&r->mutex);
    free(r->v);
    free(r);
}

/* ---- sums ----------------------------------------------------------------------------------- */

/* When the table of sums is full a file counts as not cached: nothing but what is displayed depends
 * on it. */
static void total_add(struct gfsi_master_cachemap *total, uint64_t inode, uint64_t version,
                      uint64_t bytes)
{
    uint64_t now = gfsi_master_cachemap_get(total, inode, version);
    uint64_t ignored;

    gfsi_master_cachemap_set(total, inode, version, now + bytes, &ignored);
}

static void total_sub(struct gfsi_master_cachemap *total, uint64_t inode, uint64_t version,
                      uint64_t bytes)
{
    uint64_t now = gfsi_master_cachemap_get(total, inode, version);
    uint64_t ignored;

    gfsi_master_cachemap_set(total, inode, version, now > bytes ? now - bytes : 0, &ignored);
}

static void total_record(struct gfsi_master_registry *r, const struct record *rec,
                         void (*change)(struct gfsi_master_cachemap *, uint64_t, uint64_t,
                                        uint64_t))
{
    const struct gfsi_master_cachemap_slot *slot;

    for (size_t at = 0; (slot = gfsi_master_cachemap_next(&rec->cached, &at)) != NULL;) {
        change(&r->total, slot->inode, slot->version, slot->bytes);
    }

    for (size_t at = 0; (slot = gfsi_master_cachemap_next(&rec->extra, &at)) != NULL;) {
        change(&r->extra, slot->inode, slot->version, slot->bytes);
    }
}

static uint64_t home_bytes(const struct gfsi_master_cachemap *all,
                           const struct gfsi_master_cachemap *extra, uint64_t inode,
                           uint64_t version)
{
    const uint64_t bytes = gfsi_master_cachemap_get(all, inode, version);
    const uint64_t copied = gfsi_master_cachemap_get(extra, inode, version);

    return bytes > copied ? bytes - copied : 0;
}

/* As many files as fit into the tiers that the worker has. */
static size_t max_cached(const Goosefs__V1__WorkerInfo *worker)
{
    uint64_t files = 0;

    for (size_t i = 0; i < worker->n_tiers && files < GFSI_CACHED_MAX; i++) {
        files += worker->tiers[i]->capacity / GFSI_CACHED_FILE_MIN;
    }

    return files < GFSI_CACHED_MAX ? (size_t)files : GFSI_CACHED_MAX;
}

static void set_cached(struct gfsi_master_registry *r, struct record *rec,
                       const Goosefs__V1__CachedFile *c)
{
    const bool arrives =
        c->bytes != 0 && gfsi_master_cachemap_get(&rec->cached, c->inode_id, c->version_id) == 0;
    size_t files = rec->cached.live;
    uint64_t before;

    r->arrivals += arrives ? 1 : 0;
    if ((arrives && r->n_cached >= GFSI_CACHED_MAX) ||
        gfsi_master_cachemap_set(&rec->cached, c->inode_id, c->version_id, c->bytes, &before) !=
            0) {
        if (!rec->partial) {
            gfs_warn(LOG, "the table of cached files is full: further ones count as not cached",
                     "host=%s files=%zu", GFS_Q(rec->worker->host), r->n_cached);
        }

        rec->partial = true;
        return;
    }

    r->n_cached = r->n_cached - files + rec->cached.live;
    total_sub(&r->total, c->inode_id, c->version_id, before);
    total_add(&r->total, c->inode_id, c->version_id, c->bytes);

    const uint64_t extra = c->extra_bytes < c->bytes ? c->extra_bytes : c->bytes;

    if (gfsi_master_cachemap_set(&rec->extra, c->inode_id, c->version_id, extra, &before) == 0) {
        total_sub(&r->extra, c->inode_id, c->version_id, before);
        total_add(&r->extra, c->inode_id, c->version_id, extra);
    }
}

static void forget_cached(struct gfsi_master_registry *r, struct record *rec)
{
    if (rec->live) {
        total_record(r, rec, total_sub);
    }

    r->n_cached -= rec->cached.live;
    rec->partial = false;
    gfsi_master_cachemap_fini(&rec->cached);
    gfsi_master_cachemap_fini(&rec->extra);
}

/* ---- beats ---------------------------------------------------------------------------------- */

/* A copy that owns its memory. NULL when out of memory. */
static ProtobufCMessage *copy_message(const ProtobufCMessage *message)
{
    size_t len = protobuf_c_message_get_packed_size(message);
    uint8_t *bytes gfs_auto_free = malloc(len + 1);

    return bytes == NULL
               ? NULL
               : protobuf_c_message_unpack(message->descriptor, NULL,
                                           protobuf_c_message_pack(message, bytes), bytes);
}

static struct record *find(struct gfsi_master_registry *r, uint64_t id)
{
    for (size_t i = 0; i < r->n; i++) {
        if (r->v[i]->worker->id == id) {
            return r->v[i];
        }
    }

    return NULL;
}

static int add(struct gfsi_master_registry *r, struct record **out)
{
    struct record *rec;

    if (r->n == GFSI_WORKERS_MAX) {
        return GFS_EBUSY;
    }

    if (!GFS_ARRAY_RESERVE(r->v, r->n, r->cap)) {
        return GFS_ENOMEM;
    }

    rec = calloc(1, sizeof(*rec));
    if (rec == NULL) {
        return GFS_ENOMEM;
    }

    gfsi_master_cachemap_init(&rec->cached, GFSI_CACHED_MAX);
    gfsi_master_cachemap_init(&rec->extra, GFSI_CACHED_MAX);
    r->v[r->n++] = rec;
    *out = rec;
    return 0;
}

/* A later heartbeat acknowledges the files that the answer before named; a repeated one gets the
 * same files again. */
static int hand_out(struct gfsi_master_registry *r, struct record *rec, bool repeated,
                    struct gfs_arena *arena, Goosefs__V1__WorkerHeartbeatResponse *response)
{
    struct free_queue *q = &rec->to_free;
    Goosefs__V1__FreeFile *files;
    size_t n;

    if (!repeated && q->handed > 0) {
        memmove(q->v, q->v + q->handed, (q->n - q->handed) * sizeof(*q->v));
        q->n -= q->handed;
        r->n_to_free -= q->handed;
        q->handed = 0;
    }

    n = q->n < GFSI_BEAT_FREE_MAX ? q->n : GFSI_BEAT_FREE_MAX;
    if (n == 0) {
        return 0;
    }

    files = gfs_arena_alloc(arena, n * sizeof(*files));
    response->free = gfs_arena_alloc(arena, n * sizeof(Goosefs__V1__FreeFile *));
    if (files == NULL || response->free == NULL) {
        return GFS_ENOMEM;
    }

    for (size_t i = 0; i < n; i++) {
        goosefs__v1__free_file__init(&files[i]);
        files[i].inode_id = q->v[i].inode;
        files[i].version_id = q->v[i].version;
        response->free[i] = &files[i];
    }

    response->n_free = n;
    q->handed = n;
    return 0;
}

static bool is_valid(const Goosefs__V1__WorkerHeartbeatRequest *beat)
{
    const Goosefs__V1__WorkerInfo *w = beat->worker;

    return w != NULL && w->id != 0 && *w->host != '\0' && *w->data_address != '\0' &&
           goosefs__v1__worker_info__get_packed_size(w) <= GFSI_WORKER_BYTES &&
           beat->n_cached <= GFSI_BEAT_CACHED_MAX;
}

/* Applies a heartbeat that continues the ones before it. */
static void update(struct gfsi_master_registry *r, struct record *rec,
                   const Goosefs__V1__WorkerHeartbeatRequest *beat, int64_t now_ms)
{
    if (beat->sequence == 0) {
        forget_cached(r, rec);
    } else if (!rec->live) {
        total_record(r, rec, total_add);
    }

    if (!rec->live && !rec->worker->leaving) {
        gfs_info(LOG, "worker registered", "host=%s data=%s id=%016" PRIx64,
                 GFS_Q(rec->worker->host), GFS_Q(rec->worker->data_address), rec->worker->id);
    }

    rec->live = true;
    rec->cached.max = max_cached(rec->worker);
    rec->sequence = beat->sequence;
    rec->beat_ms = now_ms;
    for (size_t i = 0; i < beat->n_cached; i++) {
        set_cached(r, rec, beat->cached[i]);
    }

    /* A worker that stops says so and is not live from now on. A silent one is noticed later. */
    if (rec->worker->leaving) {
        total_record(r, rec, total_sub);
        rec->live = false;
        gfs_debug(LOG, "worker leaves", "host=%s id=%016" PRIx64, GFS_Q(rec->worker->host),
                  rec->worker->id);
    }
}

/* Repeated reports do not fill the log: the 1st, 2nd, 4th, 8th is written. Locked. */
static int refuse(struct gfsi_master_registry *r, const Goosefs__V1__WorkerHeartbeatRequest *beat,
                  int code)
{
    r->refused++;
    if ((r->refused & (r->refused - 1)) == 0) {
        gfs_warn(LOG, "heartbeat refused", "host=%s why=%s times=%u",
                 GFS_Q(beat->worker == NULL ? "" : beat->worker->host), gfs_err_name(code),
                 r->refused);
    }

    return code;
}

int gfsi_master_registry_beat(struct gfsi_master_registry *r,
                              const Goosefs__V1__WorkerHeartbeatRequest *beat, int64_t now_ms,
                              struct gfs_arena *arena,
                              Goosefs__V1__WorkerHeartbeatResponse *response)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&r->mutex);
    Goosefs__V1__WorkerInfo *worker;
    struct record *rec;
    bool repeated;
    int rc = 0;

    if (!is_valid(beat)) {
        return refuse(r, beat, GFS_EINVAL);
    }

    rec = find(r, beat->worker->id);
    if (beat->sequence != 0 &&
        (rec == NULL || (beat->sequence != rec->sequence && beat->sequence != rec->sequence + 1))) {
        gfs_debug(LOG, "worker has to report everything again",
                  "host=%s sequence=%" PRIu64 " expected=%" PRIu64, GFS_Q(beat->worker->host),
                  beat->sequence, rec == NULL ? 0 : rec->sequence + 1);
        response->resend_all = true;
        return 0;
    }

    worker = (Goosefs__V1__WorkerInfo *)copy_message(&beat->worker->base);
    rc = worker == NULL ? GFS_ENOMEM : 0;
    rc = rc != 0 || rec != NULL ? rc : add(r, &rec);
    if (rc != 0) {
        goosefs__v1__worker_info__free_unpacked(worker, NULL);
        return refuse(r, beat, rc);
    }

    goosefs__v1__worker_info__free_unpacked(rec->worker, NULL);
    rec->worker = worker;
    /* A worker that starts again does not know what it freed: it gets the same again. */
    repeated = beat->sequence == 0 || beat->sequence == rec->sequence;
    update(r, rec, beat, now_ms);
    return hand_out(r, rec, repeated, arena, response);
}

uint64_t gfsi_master_registry_cached(struct gfsi_master_registry *r, uint64_t inode,
                                     uint64_t version)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&r->mutex);

    return home_bytes(&r->total, &r->extra, inode, version);
}

bool gfsi_master_registry_has_copy(struct gfsi_master_registry *r, uint64_t inode, uint64_t version)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&r->mutex);

    return gfsi_master_cachemap_get(&r->total, inode, version) > 0;
}

size_t gfsi_master_registry_versions(struct gfsi_master_registry *r, size_t *cursor,
                                     struct gfsi_master_cached_version *out, size_t max)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&r->mutex);
    const struct gfsi_master_cachemap_slot *slot;
    size_t n = 0;

    while (n < max && (slot = gfsi_master_cachemap_next(&r->total, cursor)) != NULL) {
        out[n++] = (struct gfsi_master_cached_version){slot->inode, slot->version, slot->bytes};
    }

    return n;
}

uint64_t gfsi_master_registry_arrivals(struct gfsi_master_registry *r, size_t *out_cached)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&r->mutex);

    *out_cached = r->n_cached;
    return r->arrivals;
}

/* Under the lock. */
static int queue_free(struct gfsi_master_registry *r, struct record *rec, uint64_t inode,
                      uint64_t version)
{
    struct free_queue *q = &rec->to_free;

    if (!rec->live && r->n_to_free >= GFSI_FREE_QUEUE_MAX / 2) {
        return 0; /* its queue does not drain, and would keep the other workers' orders out */
    }

    if (r->n_to_free >= GFSI_FREE_QUEUE_MAX) {
        return GFS_EBUSY;
    }

    if (!GFS_ARRAY_RESERVE(q->v, q->n, q->cap)) {
        return GFS_ENOMEM;
    }

    q->v[q->n++] = (struct file){inode, version};
    r->n_to_free++;
    return 0;
}

static int free_version(struct gfsi_master_registry *r, uint64_t inode, uint64_t version,
                        bool untracked_too)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&r->mutex);
    int rc = 0;

    for (size_t i = 0; i < r->n && rc == 0; i++) {
        if (version == 0 || (untracked_too && r->v[i]->partial) ||
            gfsi_master_cachemap_get(&r->v[i]->cached, inode, version) != 0) {
            rc = queue_free(r, r->v[i], inode, version);
        }
    }

    return rc;
}

int gfsi_master_registry_free_file(struct gfsi_master_registry *r, uint64_t inode, uint64_t version)
{
    return free_version(r, inode, version, true);
}

int gfsi_master_registry_free_tracked(struct gfsi_master_registry *r, uint64_t inode,
                                      uint64_t version)
{
    return free_version(r, inode, version, false);
}

int gfsi_master_registry_free_files(struct gfsi_master_registry *r, uint64_t *inodes, size_t n)
{
    int rc = 0;

    if (inodes != NULL) {
        qsort(inodes, n, sizeof(*inodes), gfs_array_compare_u64);
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&r->mutex);

    for (size_t i = 0; i < r->n && rc == 0; i++) {
        const struct gfsi_master_cachemap_slot *slot;
        size_t at = 0;

        while (rc == 0 && (slot = gfsi_master_cachemap_next(&r->v[i]->cached, &at)) != NULL) {
            if (inodes == NULL ||
                bsearch(&slot->inode, inodes, n, sizeof(*inodes), gfs_array_compare_u64) != NULL) {
                rc = queue_free(r, r->v[i], slot->inode, slot->version);
            }
        }
    }

    return rc;
}

bool gfsi_master_registry_is_freeing(struct gfsi_master_registry *r, uint64_t worker)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&r->mutex);
    const struct record *rec = find(r, worker);

    return rec != NULL && rec->to_free.n > 0;
}

/* ---- looking -------------------------------------------------------------------------------- */

static int by_host(const void *a, const void *b)
{
    const Goosefs__V1__WorkerInfo *x = *(Goosefs__V1__WorkerInfo *const *)a;
    const Goosefs__V1__WorkerInfo *y = *(Goosefs__V1__WorkerInfo *const *)b;
    int order = strcmp(x->host, y->host);

    return order != 0 ? order : (x->id > y->id) - (x->id < y->id);
}

static bool is_live(const struct gfsi_master_registry *r, const struct record *rec, int64_t now_ms)
{
    return rec->live && now_ms - rec->beat_ms <= r->timeout_ms;
}

char *gfsi_master_registry_find(struct gfsi_master_registry *r, uint64_t inode, uint64_t version,
                                uint64_t asks, int64_t now_ms, struct gfs_arena *arena,
                                uint64_t *out_worker)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&r->mutex);
    const char *address = "";
    uint64_t most = 0;

    for (size_t i = 0; i < r->n; i++) {
        uint64_t bytes = gfsi_master_cachemap_get(&r->v[i]->cached, inode, version);

        if (bytes > most && r->v[i]->worker->id != asks && is_live(r, r->v[i], now_ms)) {
            address = r->v[i]->worker->data_address;
            *out_worker = r->v[i]->worker->id;
            most = bytes;
        }
    }

    return gfs_arena_strdup(arena, address);
}

int gfsi_master_registry_caches(struct gfsi_master_registry *r, uint64_t inode, uint64_t version,
                                int64_t now_ms, struct gfs_arena *arena,
                                Goosefs__V1__GetStatusResponse *out)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&r->mutex);
    Goosefs__V1__FileCache *rows = gfs_arena_alloc(arena, (r->n + 1) * sizeof(*rows));

    out->caches = gfs_arena_alloc(arena, (r->n + 1) * sizeof(Goosefs__V1__FileCache *));
    if (rows == NULL || out->caches == NULL) {
        return GFS_ENOMEM;
    }

    for (size_t i = 0; i < r->n; i++) {
        uint64_t bytes = home_bytes(&r->v[i]->cached, &r->v[i]->extra, inode, version);

        if (bytes > 0 && is_live(r, r->v[i], now_ms)) {
            Goosefs__V1__FileCache *row = &rows[out->n_caches];

            goosefs__v1__file_cache__init(row);
            row->worker = r->v[i]->worker->id;
            row->bytes = bytes;
            out->caches[out->n_caches++] = row;
        }
    }

    return 0;
}

Goosefs__V1__ListWorkersResponse *gfsi_master_registry_list(struct gfsi_master_registry *r,
                                                            int64_t now_ms)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&r->mutex);
    Goosefs__V1__ListWorkersResponse list = GOOSEFS__V1__LIST_WORKERS_RESPONSE__INIT;
    Goosefs__V1__WorkerInfo **workers gfs_auto_free =
        calloc(r->n + 1, sizeof(Goosefs__V1__WorkerInfo *));

    if (workers == NULL) {
        return NULL;
    }

    for (size_t i = 0; i < r->n; i++) {
        struct record *rec = r->v[i];

        rec->worker->heartbeat_age_ms = now_ms - rec->beat_ms;
        rec->worker->live = is_live(r, rec, now_ms);
        rec->worker->cached_files = rec->cached.live;
        workers[i] = rec->worker;
    }

    qsort(workers, r->n, sizeof(Goosefs__V1__WorkerInfo *), by_host);
    list.n_workers = r->n;
    list.workers = workers;
    return (Goosefs__V1__ListWorkersResponse *)copy_message(&list.base);
}

static int by_id(const void *a, const void *b)
{
    const struct gfsi_load_worker *x = a;
    const struct gfsi_load_worker *y = b;

    return (x->id > y->id) - (x->id < y->id);
}

size_t gfsi_master_registry_load_workers(struct gfsi_master_registry *r, int64_t now_ms,
                                         struct gfsi_load_worker out[GFSI_WORKERS_MAX])
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&r->mutex);
    size_t n = 0;

    for (size_t i = 0; i < r->n; i++) {
        const Goosefs__V1__WorkerInfo *w = r->v[i]->worker;

        if (!is_live(r, r->v[i], now_ms)) {
            continue;
        }

        out[n] = (struct gfsi_load_worker){.id = w->id, .started_ms = w->start_time_ms};
        snprintf(out[n].host, sizeof(out[n].host), "%.*s", (int)sizeof(out[n].host) - 1, w->host);
        for (size_t t = 0; t < w->n_tiers; t++) {
            out[n].capacity += w->tiers[t]->usable;
        }

        n++;
    }

    qsort(out, n, sizeof(*out), by_id);
    return n;
}

size_t gfsi_master_registry_count(struct gfsi_master_registry *r, int64_t now_ms, size_t *out_live)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&r->mutex);

    *out_live = 0;
    for (size_t i = 0; i < r->n; i++) {
        *out_live += is_live(r, r->v[i], now_ms) ? 1 : 0;
    }

    return r->n;
}

/* A worker whose disk was emptied comes back with another id. The former one will never come. */
static bool is_replaced(const struct gfsi_master_registry *r, const struct record *rec)
{
    for (size_t i = 0; i < r->n; i++) {
        const struct record *other = r->v[i];

        if (other != NULL && other->live && other->beat_ms > rec->beat_ms &&
            strcmp(other->worker->host, rec->worker->host) == 0 &&
            strcmp(other->worker->data_address, rec->worker->data_address) == 0) {
            return true;
        }
    }

    return false;
}

void gfsi_master_registry_expire(struct gfsi_master_registry *r, int64_t now_ms)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&r->mutex);
    size_t kept = 0;

    for (size_t i = 0; i < r->n; i++) {
        struct record *rec = r->v[i];
        int64_t age = now_ms - rec->beat_ms;

        if (rec->live && age > r->timeout_ms) {
            total_record(r, rec, total_sub);
            rec->live = false;
            gfs_warn(LOG, "worker is lost", "host=%s data=%s id=%016" PRIx64,
                     GFS_Q(rec->worker->host), GFS_Q(rec->worker->data_address), rec->worker->id);
        }

        if (age > FORGET_FACTOR * r->timeout_ms || (age > r->timeout_ms && is_replaced(r, rec))) {
            gfs_debug(LOG, "worker is forgotten", "host=%s id=%016" PRIx64,
                      GFS_Q(rec->worker->host), rec->worker->id);
            record_free(r, rec);
            r->v[i] = NULL;
            continue;
        }

        r->v[kept++] = rec;
    }

    r->n = kept;
}
