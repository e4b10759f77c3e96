#include "mounts.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/cond.h>
#include <gfs/base/crc32c.h>
#include <gfs/base/log.h>
#include <gfs/base/str.h>
#include <gfs/base/ticker.h>
#include <gfs/ufs/hub.h>

#define UNKNOWN_WAIT (5 * GFS_NS_PER_S)
#define NEWER_WAIT   (1 * GFS_NS_PER_S)  /* for a table with a mount's new commit */
#define WARN_NS      (10 * GFS_NS_PER_S) /* between two lines about one origin */
#define OPEN_PAUSE   (1 * GFS_NS_PER_S)  /* until a mount that could not be opened is tried again */

/* A reformatted cluster counts mount epochs from the start. When the masters' epochs have been
 * below ours for so long, our table is that of the former cluster: ask for the whole table. */
#define EPOCH_LOST (10 * GFS_NS_PER_S)

#define FAILING_FOR                                                                                \
    (120 * GFS_NS_PER_S) /* after the last read that failed: clients try for so long */

struct mount {
    SLIST_ENTRY(mount) next;
    uint32_t id;
    unsigned refs; /* the table's and one per fetch */
    uint8_t *info; /* the masters' message: equal bytes are the same mount */
    size_t info_len;
    struct gfs_ufs *ufs; /* NULL when it could not be opened */
    int error;
    char text[GFS_ERR_TEXT_MAX];
    struct gfsi_worker_failing failing; /* since_ms 0: the last read succeeded */
    int64_t failed;                     /* the last one that did not; monotonic */
    uint64_t untold;                    /* reads that failed since the last line about them */
    int64_t warned;                     /* when that was; 0: never */
    int64_t tried;                      /* to open it, the last time */
    struct gfsi_worker_origin counts;   /* atomic */
    bool greeted;
};

SLIST_HEAD(table, mount);

struct gfsi_worker_mounts {
    struct gfs_ufs_limits limits;
    pthread_mutex_t mutex;
    pthread_cond_t changed;
    struct table table;
    struct table retired; /* replaced or unmounted, and still in use */
    uint32_t next_id;     /* smaller ids that the table lacks are unmounted */
    uint64_t epoch;
    int64_t epoch_seen; /* when a master last had this one or a newer one */
    bool cancelled;
    void (*ask)(void *arg);
    void *ask_arg;
    struct gfs_ticker *greeter;
};

static int64_t greet(void *arg);

struct gfsi_worker_mounts *gfsi_worker_mounts_new(const char *local_roots,
                                                  struct gfs_metrics *metrics)
{
    struct gfs_ufs_hosts *hosts = gfs_ufs_hosts_new(metrics);
    struct gfsi_worker_mounts *mounts = hosts != NULL ? calloc(1, sizeof(*mounts)) : NULL;

    if (mounts == NULL) {
        gfs_ufs_hosts_free(hosts);
    } else {
        gfs_ufs_limits_init(&mounts->limits);
        mounts->limits.hosts = hosts;
        mounts->limits.local_roots = local_roots;
        pthread_mutex_init(&mounts->mutex, NULL);
        gfs_cond_init(&mounts->changed);
        mounts->epoch_seen = gfs_clock_mono();
        if (gfs_ticker_start("origin-connect", greet, mounts, &mounts->greeter, NULL) != 0) {
            return gfsi_worker_mounts_free(mounts);
        }
    }
    return mounts;
}

/* Without the mutex: closing connections may take a while. */
static void free_all(struct table *table)
{
    while (!SLIST_EMPTY(table)) {
        struct mount *m = SLIST_FIRST(table);

        SLIST_REMOVE_HEAD(table, next);
        gfs_ufs_close(m->ufs);
        free(m->info);
        free(m);
    }
}

struct gfsi_worker_mounts *gfsi_worker_mounts_free(struct gfsi_worker_mounts *mounts)
{
    if (mounts != NULL) {
        gfsi_worker_mounts_cancel(mounts);
        gfs_ticker_free(mounts->greeter);
        free_all(&mounts->table);
        gfs_ufs_hosts_free(mounts->limits.hosts);
        pthread_cond_destroy(&mounts->changed);
        pthread_mutex_destroy(&mounts->mutex);
        free(mounts);
    }
    return NULL;
}

static void cancel_all(const struct table *table)
{
    const struct mount *m = NULL;

    SLIST_FOREACH(m, table, next)
    {
        if (m->ufs != NULL) {
            gfs_ufs_cancel(m->ufs);
        }
    }
}

void gfsi_worker_mounts_cancel(struct gfsi_worker_mounts *mounts)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&mounts->mutex);

    mounts->cancelled = true;
    cancel_all(&mounts->table);
    cancel_all(&mounts->retired);
    pthread_cond_broadcast(&mounts->changed);
}

void gfsi_worker_mounts_on_unknown(struct gfsi_worker_mounts *mounts, void (*ask)(void *arg),
                                   void *arg)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&mounts->mutex);

    mounts->ask = ask;
    mounts->ask_arg = arg;
}

uint64_t gfsi_worker_mounts_epoch(struct gfsi_worker_mounts *mounts)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&mounts->mutex);

    return mounts->epoch;
}

/* ---- the table ------------------------------------------------------------------------------ */

static void open_origin(struct mount *m, const Goosefs__V1__MountInfo *info,
                        const struct gfs_ufs_limits *limits)
{
    struct gfs_props *props = gfs_props_new();
    struct gfs_ufs_limits own = *limits;
    struct gfs_err err = GFS_ERR_INIT;

    own.refused = &m->counts.refused;
    for (size_t i = 0; props != NULL && i < info->n_properties; i++) {
        gfs_props_set(props, info->properties[i]->key, info->properties[i]->value);
    }
    m->tried = gfs_clock_mono();
    m->error = gfs_ufs_open(info->ufs_uri, props, &own, &m->ufs, &err);
    gfs_props_free(props);
    if (m->error < 0 && strcmp(m->text, gfs_err_text(&err, m->error)) == 0) {
        return; /* it was said before */
    }
    if (m->error < 0) {
        snprintf(m->text, sizeof(m->text), "%s", gfs_err_text(&err, m->error));
        gfs_warn("worker", "mount cannot be opened", "id=%" PRIu32 " error=%s", m->id,
                 GFS_Q(m->text));
        return;
    }
    gfs_info("worker", "mount opened", "id=%" PRIu32 " ufs=%s", m->id,
             GFS_Q(gfs_ufs_display(m->ufs)));
}

/* Of a text that is too long, whole characters. */
static void copy_cut(char out[GFSI_FAILING_TEXT], const char *text)
{
    size_t len = strnlen(text, GFSI_FAILING_TEXT - 1);

    while (len > 0 && !gfs_utf8_valid(text, len)) {
        len--;
    }
    memcpy(out, text, len);
    out[len] = '\0';
}

/* Locked. The reason may have passed: a Secret was not written yet, for example. */
static void open_again(const struct gfsi_worker_mounts *mounts, struct mount *m)
{
    Goosefs__V1__MountInfo *info = NULL;

    if (gfs_clock_mono() - m->tried < OPEN_PAUSE) {
        return;
    }
    info = goosefs__v1__mount_info__unpack(NULL, m->info_len, m->info);
    if (info != NULL) {
        open_origin(m, info, &mounts->limits);
        goosefs__v1__mount_info__free_unpacked(info, NULL);
    }
}

/* The entry of the old table when it is the same mount, else a new one. NULL when out of memory. */
static struct mount *reuse_or_open(struct table *old, const Goosefs__V1__MountInfo *info,
                                   const struct gfs_ufs_limits *limits)
{
    size_t len = goosefs__v1__mount_info__get_packed_size(info);
    uint8_t *packed gfs_auto_free = malloc(len + 1);
    struct mount *m = NULL;

    if (packed == NULL) {
        return NULL;
    }
    goosefs__v1__mount_info__pack(info, packed);
    SLIST_FOREACH(m, old, next)
    {
        if (m->info_len == len && memcmp(m->info, packed, len) == 0) {
            SLIST_REMOVE(old, m, mount, next);
            return m;
        }
    }
    m = calloc(1, sizeof(*m));
    if (m != NULL) {
        m->id = info->id;
        m->refs = 1;
        m->info = GFS_TAKE_PTR(packed);
        m->info_len = len;
        copy_cut(m->failing.path, info->path);
        open_origin(m, info, limits);
    }
    return m;
}

/* Locked. The entries that nothing uses any more go to `unused`. */
static void replace(struct gfsi_worker_mounts *mounts,
                    const Goosefs__V1__WorkerHeartbeatResponse *response, struct table *unused)
{
    struct table old = mounts->table;

    SLIST_INIT(&mounts->table);
    for (size_t i = 0; i < response->n_mounts; i++) {
        struct mount *m = reuse_or_open(&old, response->mounts[i], &mounts->limits);

        if (m != NULL) {
            SLIST_INSERT_HEAD(&mounts->table, m, next);
        }
    }
    while (!SLIST_EMPTY(&old)) {
        struct mount *m = SLIST_FIRST(&old);

        SLIST_REMOVE_HEAD(&old, next);
        struct table *to = --m->refs == 0 ? unused : &mounts->retired;

        SLIST_INSERT_HEAD(to, m, next);
    }
    mounts->next_id = response->next_mount_id;
    mounts->epoch = response->mounts_epoch;
    pthread_cond_broadcast(&mounts->changed);
    gfs_ticker_wake(mounts->greeter);
}

void gfsi_worker_mounts_take(struct gfsi_worker_mounts *mounts,
                             const Goosefs__V1__WorkerHeartbeatResponse *response)
{
    struct table unused = SLIST_HEAD_INITIALIZER(unused);
    int64_t now = gfs_clock_mono();

    pthread_mutex_lock(&mounts->mutex);
    if (response->mounts_changed && response->mounts_epoch > mounts->epoch) {
        replace(mounts, response, &unused);
    }
    if (response->mounts_epoch >= mounts->epoch) {
        mounts->epoch_seen = now;
    } else if (now - mounts->epoch_seen > EPOCH_LOST) {
        gfs_warn("worker", "mount table is of another cluster, asking for a new one",
                 "epoch=%" PRIu64 " master_epoch=%" PRIu64, mounts->epoch, response->mounts_epoch);
        mounts->epoch = 0;
        mounts->epoch_seen = now;
    }
    pthread_mutex_unlock(&mounts->mutex);
    free_all(&unused);
}

/* ---- fetching ------------------------------------------------------------------------------- */

static struct mount *find(struct gfsi_worker_mounts *mounts, uint32_t id)
{
    struct mount *m = SLIST_FIRST(&mounts->table);

    while (m != NULL && m->id != id) {
        m = SLIST_NEXT(m, next);
    }
    return m;
}

/* The mount, referenced. Waits for one that is not known yet, but not for one that is gone: tickets
 * of it are valid for days, and each read would hold a thread. */
static int acquire(struct gfsi_worker_mounts *mounts, uint32_t id, struct mount **out,
                   struct gfs_err *err)
{
    int64_t deadline = gfs_clock_mono() + UNKNOWN_WAIT;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&mounts->mutex);
    struct mount *m = NULL;
    bool in_time = true;

    while ((m = find(mounts, id)) == NULL && id >= mounts->next_id && !mounts->cancelled &&
           in_time) {
        if (mounts->ask != NULL) {
            mounts->ask(mounts->ask_arg);
        }
        in_time = gfs_cond_wait(&mounts->changed, &mounts->mutex, deadline);
    }
    if (mounts->cancelled) {
        return gfs_err_set(err, GFS_ECANCELLED, "worker is stopping");
    }
    if (m == NULL && id < mounts->next_id) {
        return gfs_err_set(err, GFS_ECHANGED, "changed: mount %" PRIu32 " is unmounted", id);
    }
    if (m == NULL) {
        return gfs_err_set(err, GFS_EUNAVAIL, "mount %" PRIu32 " is not known to this worker yet",
                           id);
    }
    if (m->ufs == NULL) {
        open_again(mounts, m);
    }
    if (m->ufs == NULL) {
        return gfs_err_set(err, m->error, "%s", m->text);
    }
    m->refs++;
    *out = m;
    return 0;
}

/* Locked. Whether the origin serves reads: what it says of one file does not count. */
static void note_outcome(struct mount *m, int rc, const char *error)
{
    switch (rc) {
    case GFS_EUNAVAIL:
    case GFS_ETIMEOUT:
    case GFS_EUNAUTH:
    case GFS_EPERM:
        m->failed = gfs_clock_mono();
        m->failing.since_ms = m->failing.since_ms != 0 ? m->failing.since_ms : gfs_clock_wall_ms();
        copy_cut(m->failing.error, error);
        break;
    case GFS_ECANCELLED:
    case GFS_EBUSY: break;
    default: m->failing.since_ms = 0;
    }
}

/* An application gets no more than an errno, and a client an error's name: the origin's words are here. */
static void tell_failure(struct gfsi_worker_mounts *mounts, struct mount *m, const char *why)
{
    int64_t now = gfs_clock_mono();

    pthread_mutex_lock(&mounts->mutex);

    uint64_t n = ++m->untold;
    bool due = m->warned == 0 || now - m->warned > WARN_NS;

    if (due) {
        m->warned = now;
        m->untold = 0;
    }
    pthread_mutex_unlock(&mounts->mutex);
    if (due) {
        gfs_warn("worker", "cannot read from an origin", "ufs=%s times=%" PRIu64 " error=%s",
                 GFS_Q(gfs_ufs_display(m->ufs)), n, GFS_Q(why));
    }
}

/* An origin that refuses at once would look fast if failures counted as reads. */
static void count_read(struct mount *m, uint64_t bytes, int64_t ns, int rc)
{
    if (rc != 0) {
        __atomic_fetch_add(&m->counts.failures, 1, __ATOMIC_RELAXED);
        return;
    }
    __atomic_fetch_add(&m->counts.reads, 1, __ATOMIC_RELAXED);
    __atomic_fetch_add(&m->counts.ns, (uint64_t)ns, __ATOMIC_RELAXED);
    __atomic_fetch_add(&m->counts.bytes, bytes, __ATOMIC_RELAXED);
}

/* Ends the use of a mount, with what came of it. */
static void release(struct gfsi_worker_mounts *mounts, struct mount *m, int rc, const char *error)
{
    struct table unused = SLIST_HEAD_INITIALIZER(unused);

    pthread_mutex_lock(&mounts->mutex);
    note_outcome(m, rc, error);
    if (--m->refs == 0) {
        SLIST_REMOVE(&mounts->retired, m, mount, next);
        SLIST_INSERT_HEAD(&unused, m, next);
    }
    pthread_mutex_unlock(&mounts->mutex);
    free_all(&unused);
}

static int fetch_once(struct gfsi_worker_mounts *mounts, uint32_t mount_id,
                      const struct gfs_ufs_range *range, void *buffer, char *version_out,
                      struct gfs_err *err)
{
    struct gfs_err now = GFS_ERR_INIT;
    struct mount *m = NULL;
    int rc = acquire(mounts, mount_id, &m, err);

    if (rc < 0) {
        return rc;
    }

    int64_t begin = gfs_clock_mono();

    rc = gfs_ufs_read(m->ufs, range, buffer, version_out, &now);
    if (rc != GFS_ECANCELLED) {
        count_read(m, range->length, gfs_clock_mono() - begin, rc);
    }
    if (rc < 0 && rc != GFS_ECHANGED && rc != GFS_ECANCELLED) {
        tell_failure(mounts, m, gfs_err_text(&now, rc));
    }
    release(mounts, m, rc, gfs_err_text(&now, rc));
    return rc == 0 ? 0 : gfs_err_set(err, rc, "%s", gfs_err_text(&now, rc));
}

/* Whether a table after the one of `epoch` arrives in time. */
static bool await_newer(struct gfsi_worker_mounts *mounts, uint64_t epoch)
{
    const int64_t deadline = gfs_clock_mono() + NEWER_WAIT;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&mounts->mutex);
    bool in_time = mounts->ask != NULL;

    while (mounts->epoch == epoch && !mounts->cancelled && in_time) {
        mounts->ask(mounts->ask_arg);
        in_time = gfs_cond_wait(&mounts->changed, &mounts->mutex, deadline);
    }
    return mounts->epoch != epoch;
}

/* A commit never changes. If it lacks the version, the mount may have moved to another commit, and the client have heard of that
 * before this worker. */
int gfsi_worker_mounts_fetch(void *arg, uint32_t mount_id, const struct gfs_ufs_range *range,
                             void *buffer, char *version_out, struct gfs_err *err)
{
    const bool of_commit = range->version != NULL && gfs_ufs_version_is_checksum(range->version);
    const uint64_t epoch = of_commit ? gfsi_worker_mounts_epoch(arg) : 0;
    const int rc = fetch_once(arg, mount_id, range, buffer, version_out, err);

    return of_commit && (rc == GFS_ECHANGED || rc == GFS_ENOENT) && await_newer(arg, epoch)
               ? fetch_once(arg, mount_id, range, buffer, version_out, err)
               : rc;
}

int gfsi_worker_mounts_use(struct gfsi_worker_mounts *mounts, uint32_t mount_id,
                           int (*use)(void *arg, struct gfs_ufs *ufs, struct gfs_err *err),
                           void *arg, struct gfs_err *err)
{
    struct mount *m = NULL;
    int rc = acquire(mounts, mount_id, &m, err);

    if (rc == 0) {
        rc = use(arg, m->ufs, err);
        release(mounts, m, GFS_ECANCELLED, ""); /* whether it serves reads is not known by that */
    }
    return rc;
}

uint32_t gfsi_worker_uri_crc(const struct gfs_ufs *ufs)
{
    const char *uri = gfs_ufs_display(ufs);

    return gfs_crc32c(0, uri, strlen(uri)) | 1;
}

/* 0: no mount that is open has the URI. */
static uint32_t find_uri(struct gfsi_worker_mounts *mounts, uint32_t preferred, uint32_t uri_crc)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&mounts->mutex);
    struct mount *m = NULL;
    uint32_t found = 0;

    SLIST_FOREACH(m, &mounts->table, next)
    {
        if (m->ufs == NULL) {
            open_again(mounts, m);
        }
        if (m->ufs != NULL && gfsi_worker_uri_crc(m->ufs) == uri_crc &&
            (found == 0 || m->id == preferred)) {
            found = m->id;
        }
    }
    return found;
}

int gfsi_worker_mounts_use_uri(struct gfsi_worker_mounts *mounts, uint32_t mount_id,
                               uint32_t uri_crc,
                               int (*use)(void *arg, struct gfs_ufs *ufs, struct gfs_err *err),
                               void *arg, struct gfs_err *err)
{
    uint32_t id = uri_crc != 0 ? find_uri(mounts, mount_id, uri_crc) : mount_id;

    if (id == 0) { /* the masters' table may not be here yet */
        struct mount *m = NULL;
        const int rc = acquire(mounts, mount_id, &m, err);

        if (rc == 0) {
            release(mounts, m, GFS_ECANCELLED, "");
        }
        id = find_uri(mounts, mount_id, uri_crc);
        if (id == 0) {
            return rc < 0 && rc != GFS_ECHANGED
                       ? rc
                       : gfs_err_set(err, GFS_ESTALE, "its origin is not mounted");
        }
    }
    return gfsi_worker_mounts_use(mounts, id, use, arg, err);
}

/* ---- greeting ------------------------------------------------------------------------------- */

/* With a reference; NULL: none is left. */
static struct mount *next_to_greet(struct gfsi_worker_mounts *mounts)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&mounts->mutex);
    struct mount *m = mounts->cancelled ? NULL : SLIST_FIRST(&mounts->table);

    while (m != NULL && (m->greeted || m->ufs == NULL)) {
        m = SLIST_NEXT(m, next);
    }
    if (m != NULL) {
        m->greeted = true;
        m->refs++;
    }
    return m;
}

/* Looks at the root of each new mount. So the first read finds a connection, which over TLS is worth three
 * round trips, and an origin that this worker can't reach shows before somebody wants its data. */
static int64_t greet(void *arg)
{
    struct gfsi_worker_mounts *mounts = arg;
    struct gfs_err err = GFS_ERR_INIT;
    struct gfs_ufs_stat root;
    struct mount *m = next_to_greet(mounts);

    if (m == NULL) {
        return GFS_TICKER_IDLE;
    }

    const int rc = gfs_ufs_stat_path(m->ufs, "", &root, &err);

    if (rc < 0 && rc != GFS_ECANCELLED) {
        tell_failure(mounts, m, gfs_err_text(&err, rc));
    }
    release(mounts, m, rc, gfs_err_text(&err, rc));
    return 0;
}

size_t gfsi_worker_mounts_failing(struct gfsi_worker_mounts *mounts,
                                  struct gfsi_worker_failing out[GFSI_FAILING_MAX])
{
    int64_t now = gfs_clock_mono();
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&mounts->mutex);
    const struct mount *m = NULL;
    size_t n = 0;

    SLIST_FOREACH(m, &mounts->table, next)
    {
        if (n < GFSI_FAILING_MAX && m->failing.since_ms != 0 && now - m->failed < FAILING_FOR) {
            out[n++] = m->failing;
        }
    }
    return n;
}

size_t gfsi_worker_mounts_origins(struct gfsi_worker_mounts *mounts, struct gfsi_worker_origin *out,
                                  size_t max)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&mounts->mutex);
    const struct mount *m = NULL;
    size_t n = 0;

    SLIST_FOREACH(m, &mounts->table, next)
    {
        const struct gfsi_worker_origin *c = &m->counts;

        if (n == max || __atomic_load_n(&c->reads, __ATOMIC_RELAXED) +
                                __atomic_load_n(&c->failures, __ATOMIC_RELAXED) +
                                __atomic_load_n(&c->refused, __ATOMIC_RELAXED) ==
                            0) {
            continue;
        }
        out[n++] = (struct gfsi_worker_origin){
            .mount_id = m->id,
            .bytes = __atomic_load_n(&c->bytes, __ATOMIC_RELAXED),
            .reads = __atomic_load_n(&c->reads, __ATOMIC_RELAXED),
            .ns = __atomic_load_n(&c->ns, __ATOMIC_RELAXED),
            .failures = __atomic_load_n(&c->failures, __ATOMIC_RELAXED),
            .refused = __atomic_load_n(&c->refused, __ATOMIC_RELAXED),
        };
    }
    return n;
}

/* Whether more than so many eighths of the origin's parallel requests are free. */
static bool has_free(struct gfsi_worker_mounts *mounts, uint32_t mount_id, uint32_t eighths)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&mounts->mutex);
    const struct mount *m = find(mounts, mount_id);

    if (m == NULL || m->ufs == NULL) {
        return true; /* the request ends soon, with the reason */
    }

    uint32_t parallel = gfs_ufs_parallel(m->ufs);

    return m->refs - 1 < parallel - parallel * eighths / 8; /* one reference is the table's */
}

bool gfsi_worker_mounts_room(void *arg, uint32_t mount_id)
{
    return has_free(arg, mount_id, 2);
}

bool gfsi_worker_mounts_spare(struct gfsi_worker_mounts *mounts, uint32_t mount_id)
{
    return has_free(mounts, mount_id, 3);
}
