#include <gfs/kube/informer.h>

#include "http_priv.h"
#include "retry_priv.h"

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/cond.h>
#include <gfs/base/log.h>
#include <gfs/base/str.h>
#include <gfs/base/thread.h>

#include <malloc.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define KEY_MAX     512
#define VERSION_MAX 64
#define RETRY_BASE  (100 * GFS_NS_PER_MS)
#define RETRY_MAX   (10 * GFS_NS_PER_S)
#define REPEAT_NS   (60 * GFS_NS_PER_S) /* between log lines about the same failure */

struct gfs_kube_informer {
    struct gfs_kube_client *client;
    const struct gfs_kube_resource *resource;
    const struct gfs_kube_selector *selector;
    gfs_kube_change_fn change;
    void (*refused)(void *arg); /* may be NULL */
    void *arg;
    const char *const *paths; /* NULL: all */

    pthread_mutex_t mutex; /* everything below */
    pthread_cond_t cond;
    json_t *objects; /* "ns/name" -> its JSON as a text: a tenth of what a tree of values takes */
    bool synced;
    bool stopping;
    size_t lists;
    struct gfs_err refusal; /* text "": none */

    pthread_t thread;
    bool running;

    /* The thread's own. */
    char version[VERSION_MAX]; /* where the next watch begins */
    int64_t accepted_at;       /* of the current watch; 0: not yet */
    bool delivered;            /* the current watch has brought an event */
    int logged_rc; /* the failure that was logged last; 0: none since a watch was accepted */
    int64_t logged_at;
};

static void key_of(const json_t *object, char *out)
{
    snprintf(out, KEY_MAX, "%s/%s", gfs_kube_namespace(object), gfs_kube_name(object));
}

int gfs_kube_informer_new(struct gfs_kube_client *client, const struct gfs_kube_resource *resource,
                          const struct gfs_kube_selector *selector, gfs_kube_change_fn change,
                          void *arg, struct gfs_kube_informer **out, struct gfs_err *err)
{
    struct gfs_kube_informer *inf = calloc(1, sizeof *inf);
    if (inf == NULL || (inf->objects = json_object()) == NULL) {
        free(inf);
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    inf->client = client;
    inf->resource = resource;
    inf->change = change;
    inf->arg = arg;
    inf->selector = selector;
    gfs_cond_init(&inf->cond);
    pthread_mutex_init(&inf->mutex, NULL);
    *out = inf;
    return GFS_OK;
}

struct gfs_kube_informer *gfs_kube_informer_free(struct gfs_kube_informer *inf)
{
    if (inf == NULL) {
        return NULL;
    }
    gfs_kube_informer_stop(inf);
    json_decref(inf->objects);
    pthread_cond_destroy(&inf->cond);
    pthread_mutex_destroy(&inf->mutex);
    free(inf);
    return NULL;
}

static json_t *unpacked(const json_t *text)
{
    return text == NULL ? NULL
                        : json_loadb(json_string_value(text), json_string_length(text), 0, NULL);
}

/* Pages of a list are ten times what is kept of them. Not below a sanitizer's allocator: glibc's
 * own is not set up then, and threads that do so at the same time crash. */
static void give_pages_back(void)
{
#if !defined(__SANITIZE_ADDRESS__) && !defined(__SANITIZE_THREAD__)
    malloc_trim(0);
#endif
}

/* Keeps `text` of an object from now on, NULL: it is gone, and tells the difference. */
static void set(struct gfs_kube_informer *inf, const char *key, json_t *text)
{
    json_auto_t *old = NULL;
    {
        pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&inf->mutex);
        old = json_incref(json_object_get(inf->objects, key));
        if (text == NULL) {
            json_object_del(inf->objects, key);
        } else {
            json_object_set(inf->objects, key, text);
        }
    }
    if (old == text || json_equal(old, text)) {
        return;
    }
    json_auto_t *before = unpacked(old);
    json_auto_t *now = unpacked(text);
    if (before == NULL || now == NULL || gfs_kube_version(now)[0] == '\0' ||
        strcmp(gfs_kube_version(before), gfs_kube_version(now)) != 0) {
        inf->change(inf->arg, before, now);
    }
}

void gfs_kube_informer_keep(struct gfs_kube_informer *inf, const char *const *paths)
{
    inf->paths = paths;
}

/* Copies the member that `path` ("spec.nodeName") names, if there is one. */
static void pick(const json_t *from, const char *path, json_t *to)
{
    size_t len = strcspn(path, ".");
    json_t *value = json_object_getn(from, path, len);
    json_t *inner = json_object_getn(to, path, len);
    if (path[len] == '\0' || value == NULL) {
        json_object_setn(to, path, len, value); /* does nothing with NULL */
        return;
    }
    if (inner == NULL) {
        inner = json_object();
        json_object_setn_new(to, path, len, inner);
    }
    pick(value, path + len + 1, inner);
}

/* Field managers and the manifest that kubectl keeps are long, and not read here. */
static void drop_history(json_t *object)
{
    static const char last[] = "kubectl.kubernetes.io/last-applied-configuration";
    json_t *metadata = json_copy(json_object_get(object, "metadata"));
    json_t *notes = json_object_get(metadata, "annotations");
    json_object_del(metadata, "managedFields");
    if (json_object_get(notes, last) != NULL) {
        notes = json_copy(notes);
        json_object_del(notes, last);
        json_object_set_new(metadata, "annotations", notes);
    }
    json_object_set_new(object, "metadata", metadata);
}

/* The text of what is kept. */
static json_t *packed(const struct gfs_kube_informer *inf, const json_t *object)
{
    json_auto_t *kept = json_object();
    for (const char *const *path = inf->paths; path != NULL && *path != NULL; path++) {
        pick(object, *path, kept);
    }
    drop_history(kept);
    char *text = json_dumps(inf->paths != NULL ? kept : object, JSON_COMPACT);
    json_t *out = text != NULL ? json_string_nocheck(text) : NULL;
    free(text);
    return out;
}

/* ---- list ---- */

struct listing {
    const struct gfs_kube_informer *inf;
    json_t *fresh;
};

static int collect(void *arg, json_t *object)
{
    const struct listing *l = arg;
    char key[KEY_MAX];
    if (json_object_size(l->fresh) == GFS_KUBE_OBJECTS_MAX) {
        return GFS_ERANGE;
    }
    key_of(object, key);
    return json_object_set_new(l->fresh, key, packed(l->inf, object)) == 0 ? GFS_OK : GFS_ENOMEM;
}

/* Tells the differences, as a watch would have shown them meanwhile. Only this thread changes the copy,
 * so walking it without the lock is safe. */
static void update(struct gfs_kube_informer *inf, const json_t *fresh)
{
    const char *key = NULL;
    json_t *text = NULL;
    void *next = NULL;
    json_object_foreach((json_t *)(uintptr_t)fresh, key, text)
    {
        set(inf, key, text);
    }
    json_object_foreach_safe(inf->objects, next, key, text)
    {
        if (json_object_get(fresh, key) == NULL) {
            set(inf, key, NULL);
        }
    }
}

static int list(struct gfs_kube_informer *inf, struct gfs_err *err)
{
    json_t *fresh = json_object();
    if (fresh == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    struct listing listing = {.inf = inf, .fresh = fresh};
    int rc = gfs_kube_list(inf->client, inf->resource, inf->selector, collect, &listing,
                           inf->version, sizeof inf->version, err);
    if (rc == GFS_ERANGE && err->text[0] == '\0') {
        rc = gfs_err_set(err, rc, "more than %d %s", GFS_KUBE_OBJECTS_MAX, inf->resource->plural);
    }
    if (rc == GFS_OK) {
        pthread_mutex_lock(&inf->mutex);
        inf->lists++; /* first: a handler that is told of a difference may ask for the number */
        pthread_mutex_unlock(&inf->mutex);
        update(inf, fresh);
        pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&inf->mutex);
        inf->synced = true;
        pthread_cond_broadcast(&inf->cond);
    }
    json_decref(fresh);
    give_pages_back();
    return rc;
}

/* ---- watch ---- */

static bool stopping(struct gfs_kube_informer *inf)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&inf->mutex);
    return inf->stopping;
}

/* No room for an object that is not known yet. */
static bool full(struct gfs_kube_informer *inf, const char *key)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&inf->mutex);
    return json_object_size(inf->objects) >= GFS_KUBE_OBJECTS_MAX &&
           json_object_get(inf->objects, key) == NULL;
}

static int on_event(void *arg, const char *type, json_t *object)
{
    struct gfs_kube_informer *inf = arg;
    inf->delivered = true;
    gfs_str_copy(inf->version, sizeof inf->version, gfs_kube_version(object));
    if (stopping(inf)) {
        return GFS_ECANCELLED;
    }
    if (strcmp(type, "BOOKMARK") == 0) {
        return 0;
    }

    char key[KEY_MAX];
    key_of(object, key);
    bool gone = strcmp(type, "DELETED") == 0;
    if (!gone && full(inf, key)) {
        return GFS_ERANGE;
    }
    json_auto_t *text = gone ? NULL : packed(inf, object);
    if (!gone && text == NULL) {
        return GFS_ENOMEM;
    }
    set(inf, key, text);
    return 0;
}

static void on_accepted(void *arg)
{
    struct gfs_kube_informer *inf = arg;
    inf->accepted_at = gfs_clock_mono();
    if (inf->logged_rc != 0) {
        gfs_info("kube", "watching again", "kind=%s", inf->resource->kind);
        inf->logged_rc = 0;
    }
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&inf->mutex);
    inf->refusal.text[0] = '\0';
}

static struct gfsi_kube_outcome watch(struct gfs_kube_informer *inf, struct gfs_err *err)
{
    inf->accepted_at = 0;
    inf->delivered = false;
    int rc = gfsi_kube_watch_stream(inf->client, inf->resource, inf->selector, inf->version,
                                    on_accepted, on_event, inf, err);
    return (struct gfsi_kube_outcome){
        .rc = rc,
        .watch = true,
        .delivered = inf->delivered,
        .open_ns = inf->accepted_at != 0 ? gfs_clock_mono() - inf->accepted_at : 0,
    };
}

/* ---- failures ---- */

static void log_failure(struct gfs_kube_informer *inf, const struct gfsi_kube_outcome *outcome,
                        const char *text)
{
    int64_t now = gfs_clock_mono();
    int rc = outcome->rc;
    bool routine =
        rc == GFS_ECHANGED || rc == GFS_ECANCELLED || (rc == GFS_EUNAVAIL && outcome->open_ns > 0);
    /* A kind that the cluster does not have is logged once. */
    bool known = rc == inf->logged_rc && (rc == GFS_ENOENT || now - inf->logged_at < REPEAT_NS);
    if (routine || known) {
        gfs_debug("kube", "list or watch ended", "kind=%s error=%s", inf->resource->kind,
                  GFS_Q(text));
        return;
    }
    gfs_warn("kube", "list or watch failed", "kind=%s error=%s", inf->resource->kind, GFS_Q(text));
    inf->logged_rc = rc;
    inf->logged_at = now;
}

static void note_refusal(struct gfs_kube_informer *inf, int rc, const char *text)
{
    if (rc != GFS_EPERM && rc != GFS_EUNAUTH && rc != GFS_ERANGE) {
        return;
    }
    pthread_mutex_lock(&inf->mutex);
    bool first = inf->refusal.text[0] == '\0';
    gfs_err_set(&inf->refusal, rc, "%s", text);
    pthread_mutex_unlock(&inf->mutex);
    if (first && inf->refused != NULL) {
        inf->refused(inf->arg);
    }
}

void gfs_kube_informer_on_refusal(struct gfs_kube_informer *inf, void (*refused)(void *arg))
{
    inf->refused = refused;
}

bool gfs_kube_informer_refused(struct gfs_kube_informer *inf, struct gfs_err *out)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&inf->mutex);
    if (inf->refusal.text[0] == '\0') {
        return false;
    }
    *out = inf->refusal;
    return true;
}

/* ---- the thread ---- */

static void pause_for(struct gfs_kube_informer *inf, int64_t ns)
{
    int64_t due = gfs_clock_mono() + ns;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&inf->mutex);
    while (!inf->stopping && gfs_cond_wait(&inf->cond, &inf->mutex, due)) {
    }
}

static void *run(void *arg)
{
    struct gfs_kube_informer *inf = arg;
    struct gfs_backoff backoff;
    gfs_backoff_init(&backoff, RETRY_BASE, RETRY_MAX, (uint64_t)(uintptr_t)inf);
    struct gfsi_kube_next next = {.list = true};
    while (!stopping(inf)) {
        struct gfs_err err = GFS_ERR_INIT;
        const struct gfsi_kube_outcome outcome =
            next.list ? (struct gfsi_kube_outcome){.rc = list(inf, &err)} : watch(inf, &err);
        if (outcome.rc < 0) {
            log_failure(inf, &outcome, gfs_err_text(&err, outcome.rc));
            note_refusal(inf, outcome.rc, gfs_err_text(&err, outcome.rc));
        }
        next = gfsi_kube_retry_next(&backoff, &outcome);
        pause_for(inf, next.pause_ns);
    }
    return NULL;
}

int gfs_kube_informer_start(struct gfs_kube_informer *inf, struct gfs_err *err)
{
    int errnum = gfs_thread_start(&inf->thread, "informer", run, inf);
    if (errnum != 0) {
        return gfs_err_set_errno(err, errnum, "can't start a thread");
    }
    inf->running = true;
    return GFS_OK;
}

void gfs_kube_informer_stop(struct gfs_kube_informer *inf)
{
    pthread_mutex_lock(&inf->mutex);
    inf->stopping = true;
    pthread_cond_broadcast(&inf->cond);
    pthread_mutex_unlock(&inf->mutex);
    if (inf->running) {
        pthread_join(inf->thread, NULL);
        inf->running = false;
    }
}

bool gfs_kube_informer_wait_synced(struct gfs_kube_informer *inf, int64_t deadline)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&inf->mutex);
    while (!inf->synced && !inf->stopping && gfs_cond_wait(&inf->cond, &inf->mutex, deadline)) {
    }
    return inf->synced;
}

json_t *gfs_kube_informer_get(struct gfs_kube_informer *inf, const char *ns, const char *name)
{
    char key[KEY_MAX];
    int k = snprintf(key, sizeof key, "%s/%s", ns, name);
    if (k < 0 || (size_t)k >= sizeof key) {
        return NULL;
    }
    /* Parsed under the lock: jansson's reference counts do not order a free after another thread's reads. */
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&inf->mutex);
    return unpacked(json_object_get(inf->objects, key));
}

size_t gfs_kube_informer_count(struct gfs_kube_informer *inf)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&inf->mutex);
    return json_object_size(inf->objects);
}

void gfs_kube_informer_each(struct gfs_kube_informer *inf, bool (*each)(void *arg, json_t *object),
                            void *arg)
{
    gfs_kube_informer_each_with(inf, "", "", each, arg);
}

void gfs_kube_informer_each_with(struct gfs_kube_informer *inf, const char *key, const char *value,
                                 bool (*each)(void *arg, json_t *object), void *arg)
{
    char with[KEY_MAX] = "";
    int len = key[0] == '\0' ? 0 : snprintf(with, sizeof with, "\"%s\":\"%s\"", key, value);
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&inf->mutex);
    const char *name = NULL;
    json_t *text = NULL;
    bool more = true;
    json_object_foreach(inf->objects, name, text)
    {
        if (memmem(json_string_value(text), json_string_length(text), with, (size_t)len) == NULL) {
            continue;
        }
        json_t *object = unpacked(text);
        more = object == NULL || each(arg, object);
        json_decref(object);
        if (!more) {
            break;
        }
    }
}

size_t gfs_kube_informer_lists(struct gfs_kube_informer *inf)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&inf->mutex);
    return inf->lists;
}
