/* Names and attributes: CreateDirectory, Rename, SetAttribute, Free, ScheduleAsyncPersistence. */
#include "task_priv.h"

#include <string.h>

#include <gfs/base/str.h>

#define WAY_CHANGES 100 /* the first of the operation's changes that make directories */
#define DIR_MODE    0755

static char *borrow(const char *text)
{
    return (char *)(uintptr_t)text;
}

uint32_t gfsi_sdk_mode(const Sdk__Mode *mode, uint32_t otherwise)
{
    if (mode == NULL || mode->owner == 0 || mode->group == 0 || mode->other == 0) {
        return otherwise;
    }

    return ((mode->owner - 1) & 07) << 6 | ((mode->group - 1) & 07) << 3 | ((mode->other - 1) & 07);
}

bool gfsi_sdk_split(struct gfsi_sdk_task *t, const char *path, const char **out_dir,
                    const char **out_name)
{
    const char *slash = strrchr(path, '/');

    *out_name = slash + 1;
    *out_dir = slash == path ? "/" : gfs_arena_dup(&t->arena, path, (size_t)(slash - path));
    return **out_name != '\0' && *out_dir != NULL;
}

/* ---- directories ---------------------------------------------------------------------------- */

static uint32_t number_of(const char *owner)
{
    uint64_t id = 0;

    return gfs_parse_u64(owner, GFS_SDK_NO_UID - 1, &id) == 0 ? (uint32_t)id : 0;
}

static void go_down(struct gfsi_sdk_task *t);
static void climb(struct gfsi_sdk_task *t);

/* Others may make it at the same moment. A name that is still taken, and leads nowhere, is a dangling link. */
static void on_made(struct gfsi_sdk_task *t, int rc, const ProtobufCMessage *answer)
{
    const Goosefs__V1__CreateResponse *a = (const Goosefs__V1__CreateResponse *)answer;
    struct gfsi_sdk_way *way = t->state;

    if (rc == GFS_EEXIST && way->at > way->taken_at) {
        way->taken_at = way->at;
        climb(t);
        return;
    }

    if (rc != 0) {
        gfsi_sdk_fail(t, rc, NULL);
        return;
    }

    way->dir.id = a->info->id;
    way->made = true;
    go_down(t);
}

/* What is missing, one after the other. */
static void go_down(struct gfsi_sdk_task *t)
{
    Goosefs__V1__CreateRequest q = GOOSEFS__V1__CREATE_REQUEST__INIT;
    struct gfsi_sdk_way *way = t->state;
    const char *name = way->path + way->at + (way->at > 1 ? 1 : 0);
    uint8_t id[16];

    if (way->path[way->at] == '\0') {
        way->then(t);
        return;
    }

    way->at = (size_t)(name - way->path) + strcspn(name, "/");
    q.parent_id = way->dir.id;
    q.name = gfs_arena_dup(&t->arena, name, strcspn(name, "/"));
    q.directory = true;
    q.exclusive = true;
    q.mode = way->path[way->at] == '\0' && way->last ? way->mode : DIR_MODE;
    q.uid = way->dir.uid;
    q.gid = way->dir.gid;
    q.operation_id = gfsi_sdk_operation(t, WAY_CHANGES + (unsigned)way->at, id);
    if (q.name == NULL) {
        gfsi_sdk_fail(t, GFS_ENOMEM, NULL);
        return;
    }

    gfsi_sdk_ask(t, GFSI_SDK_FS, "Create", &q.base, on_made);
}

static void on_climbed(struct gfsi_sdk_task *t, int rc, const ProtobufCMessage *answer)
{
    const Goosefs__V1__GetStatusResponse *a = (const Goosefs__V1__GetStatusResponse *)answer;
    struct gfsi_sdk_way *way = t->state;
    bool at_end = way->path[way->at] == '\0';

    if (rc == GFS_ENOENT && way->at > 1 && (way->whole || (way->last && at_end))) {
        do {
            way->at--;
        } while (way->at > 1 && way->path[way->at] != '/');

        climb(t);
        return;
    }

    if (rc == 0 && !a->info->directory) {
        rc = gfs_err_set(&t->err, at_end && way->last ? GFS_EEXIST : GFS_ENOTDIR,
                         "%.*s is no directory", (int)way->at, way->path);
    }

    if (rc != 0) {
        gfsi_sdk_fail(t, rc, NULL);
        return;
    }

    way->dir.id = a->info->id;
    way->dir.uid = t->uid != GFS_SDK_NO_UID ? t->uid : number_of(a->info->owner);
    way->dir.gid = number_of(a->info->group);
    go_down(t);
}

/* To the nearest directory that is there. */
static void climb(struct gfsi_sdk_task *t)
{
    const struct gfsi_sdk_way *way = t->state;
    const char *path = gfs_arena_dup(&t->arena, way->path, way->at);

    if (path == NULL) {
        gfsi_sdk_fail(t, GFS_ENOMEM, NULL);
        return;
    }

    gfsi_sdk_look(t, path, NULL, on_climbed);
}

void gfsi_sdk_make_way(struct gfsi_sdk_task *t, struct gfsi_sdk_way *way)
{
    way->at = strlen(way->path);
    t->state = way;
    climb(t);
}

/* ---- CreateDirectory ------------------------------------------------------------------------ */

static void on_directory_known(struct gfsi_sdk_task *t, int rc, const ProtobufCMessage *answer)
{
    if (rc != 0 && !gfs_err_retryable(rc)) {
        rc = gfs_err_set(&t->err, GFS_EEXIST, "%s exists", t->path);
    }

    gfsi_sdk_done(t, rc, answer);
}

static void on_directory(struct gfsi_sdk_task *t)
{
    const Sdk__CreateDirectoryRequest *q = (const Sdk__CreateDirectoryRequest *)t->message;
    const struct gfsi_sdk_way *way = t->state;
    Goosefs__V1__CreateRequest again = GOOSEFS__V1__CREATE_REQUEST__INIT;
    uint8_t id[16];

    if (way->made || (q->options != NULL && q->options->allow_exists)) {
        gfsi_sdk_done(t, 0, NULL);
        return;
    }

    /* A repeated call may have made it. Without a directory, this does nothing but tell. */
    again.directory = true;
    again.operation_id = gfsi_sdk_operation(t, WAY_CHANGES + (unsigned)way->at, id);
    gfsi_sdk_ask(t, GFSI_SDK_FS, "Create", &again.base, on_directory_known);
}

void gfsi_sdk_on_create_directory(struct gfs_rpc_call *call, const ProtobufCMessage *message,
                                  void *user)
{
    const Sdk__CreateDirectoryRequest *q = (const Sdk__CreateDirectoryRequest *)message;
    const Sdk__CreateDirectoryOptions *o = q->options;
    struct gfsi_sdk_task *t = gfsi_sdk_start(user, call, message, q->path,
                                             o != NULL ? o->common : NULL, GFSI_SDK_CHANGES);
    struct gfsi_sdk_way *way = t != NULL ? gfs_arena_alloc(&t->arena, sizeof(*way)) : NULL;

    if (way != NULL) {
        way->path = t->path;
        way->last = true;
        way->whole = o != NULL && o->recursive;
        way->mode = gfsi_sdk_mode(o != NULL ? o->mode : NULL, DIR_MODE);
        way->then = on_directory;
        gfsi_sdk_make_way(t, way);
    } else if (t != NULL) {
        gfsi_sdk_fail(t, GFS_ENOMEM, NULL);
    }
}

/* ---- Rename --------------------------------------------------------------------------------- */

struct renaming {
    struct gfsi_sdk_way way; /* to the directory of the new name */
    const char *to_name;
    const Goosefs__V1__FileInfo *from;
};

static void on_rename_known(struct gfsi_sdk_task *t, int rc, const ProtobufCMessage *answer)
{
    if (rc != 0 && !gfs_err_retryable(rc)) {
        rc = gfs_err_set(&t->err, GFS_ENOENT, "path %s does not exist", t->path);
    }

    gfsi_sdk_done(t, rc, answer);
}

static void ask_rename(struct gfsi_sdk_task *t, Goosefs__V1__RenameRequest *q, gfsi_sdk_next next)
{
    uint8_t id[16];

    q->no_replace = true;
    q->operation_id = gfsi_sdk_operation(t, 0, id);
    gfsi_sdk_ask(t, GFSI_SDK_FS, "Rename", &q->base, next);
}

static void on_renamed(struct gfsi_sdk_task *t, int rc, const ProtobufCMessage *answer)
{
    const char *to = ((const Sdk__RenameRequest *)t->message)->to_path;

    if (rc == GFS_EEXIST) {
        gfs_err_set(&t->err, rc, "%.400s exists", to);
    } else if (rc == GFS_EINVAL) {
        gfs_err_set(&t->err, rc, "%.200s can't be moved to %.200s", t->path, to);
    }

    gfsi_sdk_done(t, rc, answer);
}

static void on_target_directory(struct gfsi_sdk_task *t)
{
    Goosefs__V1__RenameRequest q = GOOSEFS__V1__RENAME_REQUEST__INIT;
    const struct renaming *r = t->state;

    q.parent_id = r->from->parent_id;
    q.name = r->from->name;
    q.to_parent_id = r->way.dir.id;
    q.to_name = borrow(r->to_name);
    ask_rename(t, &q, on_renamed);
}

static void on_source(struct gfsi_sdk_task *t, int rc, const ProtobufCMessage *answer)
{
    const Sdk__RenameRequest *message = (const Sdk__RenameRequest *)t->message;
    Goosefs__V1__RenameRequest again = GOOSEFS__V1__RENAME_REQUEST__INIT;
    struct renaming *r = t->state;
    char *to = gfs_arena_alloc(&t->arena, strlen(message->to_path) + 2);

    (void)answer;
    if (rc == GFS_ENOENT) { /* a repeated call may have renamed it */
        ask_rename(t, &again, on_rename_known);
        return;
    }

    rc = rc != 0      ? rc
         : to == NULL ? GFS_ENOMEM
                      : gfs_path_normalize(message->to_path, to, strlen(message->to_path) + 2);
    if (rc == 0 && !gfsi_sdk_split(t, to, &r->way.path, &r->to_name)) {
        rc = gfs_err_set(&t->err, GFS_EEXIST, "%s exists", to);
    }

    if (rc != 0) {
        gfsi_sdk_fail(t, rc, NULL);
        return;
    }

    r->from = ((const Goosefs__V1__GetStatusResponse *)gfsi_sdk_keep(t))->info;
    r->way.then = on_target_directory;
    gfsi_sdk_make_way(t, &r->way);
}

void gfsi_sdk_on_rename(struct gfs_rpc_call *call, const ProtobufCMessage *message, void *user)
{
    const Sdk__RenameRequest *q = (const Sdk__RenameRequest *)message;
    struct gfsi_sdk_task *t =
        gfsi_sdk_start(user, call, message, q->path, q->options != NULL ? q->options->common : NULL,
                       GFSI_SDK_CHANGES);

    if (t != NULL) {
        t->state = gfs_arena_alloc(&t->arena, sizeof(struct renaming));
        if (t->state == NULL) {
            gfsi_sdk_fail(t, GFS_ENOMEM, NULL);
            return;
        }

        gfsi_sdk_find(t, t->path, on_source);
    }
}

/* ---- SetAttribute --------------------------------------------------------------------------- */

/* Owners are numbers here: masters know no users. */
static int parse_owner(struct gfsi_sdk_task *t, const char *name, protobuf_c_boolean *out_set,
                       uint32_t *out)
{
    uint64_t id = 0;

    *out_set = *name != '\0';
    if (*name == '\0' || strcmp(name, "root") == 0 ||
        gfs_parse_u64(name, GFS_SDK_NO_UID - 1, &id) == 0) {
        *out = (uint32_t)id;
        return 0;
    }

    return gfs_err_set(&t->err, GFS_EINVAL, "'%.64s' is no number of a user or group", name);
}

static void on_set(struct gfsi_sdk_task *t, int rc, const ProtobufCMessage *answer)
{
    const Goosefs__V1__GetStatusResponse *a = (const Goosefs__V1__GetStatusResponse *)answer;
    const Sdk__SetAttributeOptions *o = ((const Sdk__SetAttributeRequest *)t->message)->options;
    Goosefs__V1__SetAttributesRequest q = GOOSEFS__V1__SET_ATTRIBUTES_REQUEST__INIT;
    uint8_t id[16];

    if (rc == 0 && (o == NULL || o->recursive)) {
        rc = gfs_err_set(&t->err, GFS_EUNSUPPORTED,
                         "nothing to set, or recursively: use chmod and chown on a mount");
    }

    rc = rc != 0 ? rc : parse_owner(t, o->owner, &q.set_uid, &q.uid);
    rc = rc != 0 ? rc : parse_owner(t, o->group, &q.set_gid, &q.gid);
    if (rc != 0) {
        gfsi_sdk_fail(t, rc, NULL);
        return;
    }

    q.id = a->info->id;
    q.set_mode = o->mode != NULL;
    q.mode = gfsi_sdk_mode(o->mode, a->info->mode);
    q.operation_id = gfsi_sdk_operation(t, 0, id);
    gfsi_sdk_ask(t, GFSI_SDK_FS, "SetAttributes", &q.base, gfsi_sdk_done);
}

void gfsi_sdk_on_set_attribute(struct gfs_rpc_call *call, const ProtobufCMessage *message,
                               void *user)
{
    const Sdk__SetAttributeRequest *q = (const Sdk__SetAttributeRequest *)message;
    struct gfsi_sdk_task *t =
        gfsi_sdk_start(user, call, message, q->path, q->options != NULL ? q->options->common : NULL,
                       GFSI_SDK_CHANGES);

    if (t != NULL) {
        gfsi_sdk_look(t, t->path, NULL, on_set);
    }
}

/* ---- Free, ScheduleAsyncPersistence --------------------------------------------------------- */

void gfsi_sdk_on_free(struct gfs_rpc_call *call, const ProtobufCMessage *message, void *user)
{
    const Sdk__FreeRequest *q = (const Sdk__FreeRequest *)message;
    struct gfsi_sdk_task *t = gfsi_sdk_start(user, call, message, q->path, NULL, GFSI_SDK_CHANGES);
    Goosefs__V1__FreeRequest request = GOOSEFS__V1__FREE_REQUEST__INIT;

    if (t != NULL) {
        request.path = borrow(t->path);
        request.recursive = q->options != NULL && q->options->recursive;
        gfsi_sdk_ask(t, GFSI_SDK_WORKERS, "Free", &request.base, gfsi_sdk_done);
    }
}

static void on_to_persist(struct gfsi_sdk_task *t, int rc, const ProtobufCMessage *answer)
{
    const Goosefs__V1__GetStatusResponse *a = (const Goosefs__V1__GetStatusResponse *)answer;
    Goosefs__V1__PersistRequest q = GOOSEFS__V1__PERSIST_REQUEST__INIT;
    uint8_t id[16];

    if (rc != 0) {
        gfsi_sdk_fail(t, rc, NULL);
        return;
    }

    q.id = a->info->id;
    q.operation_id = gfsi_sdk_operation(t, 0, id);
    gfsi_sdk_ask(t, GFSI_SDK_FS, "Persist", &q.base, gfsi_sdk_done);
}

void gfsi_sdk_on_persist(struct gfs_rpc_call *call, const ProtobufCMessage *message, void *user)
{
    const Sdk__ScheduleAsyncPersistenceRequest *q =
        (const Sdk__ScheduleAsyncPersistenceRequest *)message;
    struct gfsi_sdk_task *t =
        gfsi_sdk_start(user, call, message, q->path, q->options != NULL ? q->options->common : NULL,
                       GFSI_SDK_CHANGES);

    if (t != NULL) {
        gfsi_sdk_look(t, t->path, NULL, on_to_persist);
    }
}
