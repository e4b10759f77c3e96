/* The state directory and the objects in it. */
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <signal.h>
#include <stdarg.h>
#include <string.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/file.h>
#include <gfs/base/log.h>
#include <gfs/base/str.h>
#include <gfs/client/client.h>

#include "local/local_priv.h"

#define VERSION_1 "fluid-local 1\n"
#define VERSION_2 "fluid-local 2\n"

#define LOCK_WAIT_NS (2 * GFS_NS_PER_S)

char *gfsi_local_format(char *out, const char *fmt, ...)
{
    va_list ap;

    va_start(ap, fmt);
    if (vsnprintf(out, PATH_MAX, fmt, ap) >= PATH_MAX) {
        out[0] = '\0'; /* names no file, whereas a part of the path might */
    }
    va_end(ap);
    return out;
}

/* ---- objects ---- */

char *gfsi_local_object_file(const struct gfsi_local *local, const struct gfsi_local_pair *pair,
                             enum gfs_object_kind kind, char out[PATH_MAX])
{
    return gfsi_local_format(out, "%s/objects/%s.%s.%s.json", local->state,
                             gfs_object_kind_names(kind)->singular, pair->ns, pair->name);
}

struct gfsi_local_pair *gfsi_local_find(struct gfsi_local *local, const char *ns, const char *name)
{
    for (size_t i = 0; i < GFSI_LOCAL_PAIRS_MAX; i++) {
        struct gfsi_local_pair *pair = local->pairs[i];

        if (pair != NULL && strcmp(pair->ns, ns) == 0 && strcmp(pair->name, name) == 0) {
            return pair;
        }
    }
    return NULL;
}

static struct gfsi_local_pair *add_pair(struct gfsi_local *local, const struct gfs_object *object)
{
    struct gfsi_local_pair *pair gfs_auto_free = calloc(1, sizeof(*pair));
    bool plain = strcmp(object->ns, "default") == 0;
    size_t i = 0;

    while (i < GFSI_LOCAL_PAIRS_MAX && local->pairs[i] != NULL) {
        i++;
    }
    if (pair == NULL || i == GFSI_LOCAL_PAIRS_MAX ||
        socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair->output) < 0) {
        return NULL;
    }

    gfs_str_copy(pair->ns, sizeof(pair->ns), object->ns);
    gfs_str_copy(pair->name, sizeof(pair->name), object->name);
    snprintf(pair->key, sizeof(pair->key), "%s%s%s", plain ? "" : object->ns, plain ? "" : ".",
             object->name);
    pair->pods = json_object();
    local->pairs[i] = GFS_TAKE_PTR(pair);
    return local->pairs[i];
}

/* Servers and clients go on without their supervisor; the next one takes them over. */
static void reset(struct gfsi_local_pair *pair)
{
    gfsi_local_kill(&pair->up, SIGKILL);
    gfsi_local_kill(&pair->walk, SIGKILL);
    while (recv(pair->output[0], pair->message, 1, MSG_DONTWAIT) > 0) {
    }
    pair->plan = gfs_plan_free(pair->plan);
    pair->masters = gfs_client_free(pair->masters);
    pair->ds = (struct gfs_dataset_status){0};
    pair->readable = pair->walked = false;
    pair->message[0] = '\0';
}

static void take(struct gfsi_local *local, struct gfsi_local_pair *pair, struct gfs_object *object)
{
    const struct gfs_facts facts = {.mount_root = local->mount_root,
                                    .hosts_file = "",
                                    .pods_dir = GFSI_PATH("%s/up/%s/pods", local->state, pair->key),
                                    .tls_dir = ""};

    reset(pair);
    gfs_object_free(pair->objects[object->kind]);
    pair->objects[object->kind] = object;
    if (pair->objects[GFS_KIND_DATASET] != NULL && pair->objects[GFS_KIND_RUNTIME] != NULL) {
        struct gfs_err err = GFS_ERR_INIT;

        if (gfs_desired(pair->objects[0], pair->objects[1], &facts, &pair->plan, &err) < 0) {
            gfsi_local_event(local, pair->ns, "goosefsruntime", pair->name, true,
                             "ErrorProcessRuntime", err.text);
        }
    }
}

void gfsi_local_forget(struct gfsi_local_pair **slot, int kinds)
{
    struct gfsi_local_pair *pair = *slot;

    reset(pair);
    json_object_clear(pair->pods);
    pair->rs = (struct gfs_runtime_status){0};
    for (int kind = GFS_KIND_DATASET; kind <= GFS_KIND_RUNTIME; kind++) {
        pair->objects[kind] =
            kinds & 1 << kind ? gfs_object_free(pair->objects[kind]) : pair->objects[kind];
    }
    if (pair->objects[GFS_KIND_DATASET] == NULL && pair->objects[GFS_KIND_RUNTIME] == NULL) {
        close(pair->output[0]);
        close(pair->output[1]);
        json_decref(pair->pods);
        free(GFS_TAKE_PTR(*slot));
    }
}

static int check_change(const struct gfsi_local_pair *pair, const struct gfs_object *object,
                        bool create_only, struct gfs_err *err)
{
    const struct gfs_kind_names *kind = gfs_object_kind_names(object->kind);

    if (object->operation != NULL) {
        return gfs_err_set(err, GFS_EUNSUPPORTED, "%s %s needs a cluster", kind->kind,
                           object->name);
    }

    const struct gfs_object *old = pair != NULL ? pair->objects[object->kind] : NULL;

    if (pair != NULL && pair->deleting != 0) {
        return gfs_err_set(err, GFS_EPRECONDITION, "%s/%s is being deleted: wait for its end",
                           object->ns, object->name);
    }
    if (old != NULL && create_only) {
        return gfs_err_set(err, GFS_EEXIST, "%ss.data.fluid.io \"%s\" already exists",
                           kind->singular, object->name);
    }
    if (old != NULL && old->runtime != NULL &&
        old->runtime->master.replicas != object->runtime->master.replicas) {
        return gfs_err_set(err, GFS_EPRECONDITION,
                           "spec.master.replicas of a running GooseFSRuntime cannot change from %d "
                           "to %d: delete the runtime and apply it again",
                           old->runtime->master.replicas, object->runtime->master.replicas);
    }
    return 0;
}

/* The file's modification time is the object's creationTimestamp. Options may be credentials. */
static int save(const char *file, const struct gfs_object *object, struct gfs_err *err)
{
    struct stat st;
    bool existed = stat(file, &st) == 0;
    int rc = gfs_file_write_atomic(file, object->json, strlen(object->json), 0600, err);

    if (rc == 0 && existed) {
        utimensat(AT_FDCWD, file, (struct timespec[]){st.st_mtim, st.st_mtim}, 0);
    }
    return rc;
}

int gfsi_local_store(struct gfsi_local *local, struct gfs_object *object, bool create_only,
                     const char **out_verb, struct gfs_err *err)
{
    struct gfsi_local_pair *pair = gfsi_local_find(local, object->ns, object->name);
    char file[PATH_MAX];
    int rc = check_change(pair, object, create_only, err);

    if (rc == 0 && pair == NULL && (pair = add_pair(local, object)) == NULL) {
        rc = gfs_err_set(err, GFS_ERANGE, "no room for another data set: at most %d",
                         GFSI_LOCAL_PAIRS_MAX);
    }
    if (rc != 0 || pair == NULL) {
        gfs_object_free(object);
        return rc;
    }

    const struct gfs_object *old = pair->objects[object->kind];
    bool same = old != NULL && strcmp(old->json, object->json) == 0;

    *out_verb = old == NULL ? "created" : same ? "unchanged" : "configured";
    rc = same ? 0 : save(gfsi_local_object_file(local, pair, object->kind, file), object, err);
    if (rc < 0 || same) {
        gfs_object_free(object);
    } else {
        take(local, pair, object);
    }
    return rc;
}

/* A file that is not understood stays where it is, and the other data sets start. */
static void load(struct gfsi_local *local, const char *file)
{
    struct gfs_manifest *manifest = NULL;
    struct gfsi_local_pair *pair = NULL;

    if (gfs_manifest_load(file, "default", stderr, &manifest, NULL) == 0 && manifest->n == 1 &&
        manifest->objects[0]->operation == NULL) {
        pair = gfsi_local_find(local, manifest->objects[0]->ns, manifest->objects[0]->name);
        pair = pair != NULL ? pair : add_pair(local, manifest->objects[0]);
    }
    if (pair != NULL) {
        take(local, pair, gfs_manifest_take(manifest, 0));
    } else {
        gfs_error("local", "cannot use a stored object", "file=%s", GFS_Q(file));
    }
    gfs_manifest_free(manifest);
}

/* ---- the directory ---- */

/* Empty, but for what an interrupted first start leaves. */
static bool is_fresh(const char *state)
{
    DIR *dir gfs_auto_dir = opendir(state);
    bool fresh = dir != NULL;

    for (struct dirent *e = NULL; fresh && (e = readdir(dir)) != NULL;) {
        fresh = e->d_name[strspn(e->d_name, ".")] == '\0' || strcmp(e->d_name, "lock") == 0 ||
                strstr(e->d_name, "version") != NULL;
    }
    return fresh;
}

/* Version 2 is written before anything moves: the former release must not start on half a migration. */
static int check_version(const char *state, struct gfs_err *err)
{
    const char *file = GFSI_PATH("%s/version", state);
    struct gfs_buf text gfs_auto_buf;

    gfs_buf_init(&text, 256);

    int rc = gfs_file_read(file, &text, err);
    const char *version = gfs_buf_str(&text);

    if (rc == GFS_ENOENT && !is_fresh(state)) {
        return gfs_err_set(err, GFS_EEXIST,
                           "%s is not empty and not a state directory of fluid-controller: give "
                           "another --state-dir",
                           state);
    }
    if ((rc < 0 && rc != GFS_ENOENT) || strcmp(version, VERSION_2) == 0) {
        return rc;
    }
    if (rc == 0 && strcmp(version, VERSION_1) != 0) {
        return gfs_err_set(err, GFS_EUNSUPPORTED,
                           "%s was written by another version ('%.*s'): use that version, or "
                           "another --state-dir",
                           state, (int)strcspn(version, "\n"), version);
    }

    rc = gfsi_local_check_stopped(state, err);
    return rc < 0 ? rc : gfs_file_write_atomic(file, VERSION_2, strlen(VERSION_2), 0644, err);
}

/* A child that a killed predecessor had just forked shares the lock until it is scheduled. */
static bool take_lock(int fd)
{
    int64_t deadline = gfs_clock_mono() + LOCK_WAIT_NS;

    while (flock(fd, LOCK_EX | LOCK_NB) < 0) {
        if (gfs_clock_mono() > deadline) {
            return false;
        }
        gfs_clock_sleep_until(gfs_clock_mono() + LOCK_WAIT_NS / 100);
    }
    return true;
}

int gfsi_local_open(struct gfsi_local *local, int *out_lock, struct gfs_err *err)
{
    int lock gfs_auto_fd =
        open(GFSI_PATH("%s/lock", local->state), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    glob_t files = {0};

    if (lock < 0) {
        return gfs_err_set_errno(err, errno, "cannot open %s/lock", local->state);
    }
    if (!take_lock(lock)) {
        return gfs_err_set(err, GFS_EBUSY,
                           "another fluid-controller uses %s: stop it, or give this one another "
                           "--state-dir",
                           local->state);
    }
    if (ftruncate(lock, 0) < 0 || dprintf(lock, "%d\n", (int)getpid()) < 0) {
        return gfs_err_set_errno(err, errno, "cannot write %s/lock", local->state);
    }

    int rc = check_version(local->state, err);

    rc = rc < 0 ? rc : gfs_mkdirs(GFSI_PATH("%s/objects", local->state), 0755, err);
    rc = rc < 0 ? rc : gfs_mkdirs(GFSI_PATH("%s/csi", local->state), 0755, err);
    if (rc < 0) {
        return rc;
    }

    glob("objects/*.json", 0, NULL, &files);
    for (size_t i = 0; i < files.gl_pathc; i++) {
        load(local, files.gl_pathv[i]);
    }
    globfree(&files);
    *out_lock = GFS_TAKE_FD(lock);
    return gfsi_local_migrate(local, err);
}
