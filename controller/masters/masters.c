#include <gfs/controller/masters.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>
#include <gfs/base/str.h>

#define ASK_NS   (2 * GFS_NS_PER_S)
#define COUNT_NS (10 * GFS_NS_PER_S)
#define MOUNT_NS (60 * GFS_NS_PER_S) /* the origin may be slow to answer */
#define LOAD_NS  (3600 * GFS_NS_PER_S)

#define COMPARE_TRIES 3 /* a leader may go meanwhile */

#define MOUNTS_MAX 1024 /* that one call unmounts */

static int64_t in(int64_t ns)
{
    return gfs_clock_mono() + ns;
}

/* An answer that is freed at the end of its scope. */
#define auto_answer __attribute__((cleanup(free_answer)))
static void free_answer(void *answer)
{
    protobuf_c_message_free_unpacked(*(ProtobufCMessage **)answer, NULL);
}

/* ---- what the masters know ---- */

/* The origin that has been away for longest stands for all. */
static void see_failing(const Goosefs__V1__WorkerInfo *worker, struct gfs_observation *seen)
{
    for (size_t i = 0; i < worker->n_failing_mounts; i++) {
        const Goosefs__V1__FailingMount *mount = worker->failing_mounts[i];

        if (seen->failing.since_ms == 0 || mount->since_ms < seen->failing.since_ms) {
            seen->failing.since_ms = mount->since_ms;
            snprintf(seen->failing.path, sizeof(seen->failing.path), "%s", mount->path);
            gfs_status_origins(mount->error, seen->failing.error, sizeof(seen->failing.error));
        }
    }
}

static void see_workers(struct gfs_client *masters, bool bound, struct gfs_observation *seen,
                        struct gfs_masters_view *view)
{
    Goosefs__V1__ListWorkersRequest request = GOOSEFS__V1__LIST_WORKERS_REQUEST__INIT;
    Goosefs__V1__ListWorkersResponse *list auto_answer = NULL;

    if (gfs_client_list_workers(masters, &request, &list, in(ASK_NS), NULL) < 0) {
        return;
    }

    seen->cache_known = bound;
    for (size_t i = 0; i < list->n_workers; i++) {
        view->workers += list->workers[i]->live;
        if (list->workers[i]->live) {
            see_failing(list->workers[i], seen);
        }
        for (size_t t = 0; bound && list->workers[i]->live && t < list->workers[i]->n_tiers; t++) {
            seen->capacity += list->workers[i]->tiers[t]->capacity;
        }
    }
}

bool gfs_masters_observe_size(struct gfs_client *masters, struct gfs_observation *seen)
{
    Goosefs__V1__CountRequest request = GOOSEFS__V1__COUNT_REQUEST__INIT;
    Goosefs__V1__CountResponse *count auto_answer = NULL;
    char path[] = "/";

    request.path = path;
    request.estimate = true;
    if (gfs_client_count(masters, &request, &count, in(COUNT_NS), NULL) < 0) {
        return false;
    }

    seen->sized = true;
    seen->ufs_total = count->length;
    seen->files = count->files;
    seen->cached = count->cached_bytes;
    return true;
}

static void ask_unsaved(struct gfs_client *masters, bool estimate, struct gfs_unsaved *out)
{
    Goosefs__V1__GetUnsavedRequest request = GOOSEFS__V1__GET_UNSAVED_REQUEST__INIT;
    Goosefs__V1__GetUnsavedResponse *answer auto_answer = NULL;

    *out = (struct gfs_unsaved){0};
    request.estimate = estimate;
    if (gfs_client_get_unsaved(masters, &request, &answer, in(ASK_NS), NULL) < 0) {
        return;
    }

    /* "Nothing is missing" is not known while workers may still report orphans. */
    out->checking = answer->unchecked_workers > 0;
    out->known = answer->changes > 0 || !out->checking;
    out->orphans = answer->orphans;
    out->finds_orphans = answer->finds_orphans;
    out->checked_workers = answer->checked_workers;
    out->live_checked = answer->n_checked;
    gfs_str_copy(out->orphan_path, sizeof(out->orphan_path), answer->orphan_path);
    out->changes = answer->changes;
    out->bytes = answer->bytes;
    gfs_status_origins(answer->error, out->error, sizeof(out->error));
    gfs_status_origins(answer->conflict, out->conflict, sizeof(out->conflict));
    out->kept = answer->kept;
    out->open = answer->open;
    gfs_str_copy(out->kept_path, sizeof(out->kept_path), answer->kept_path);
    gfs_str_copy(out->open_path, sizeof(out->open_path), answer->open_path);
    gfs_str_copy(out->open_by, sizeof(out->open_by), answer->open_by);
    for (size_t i = 0; i < answer->n_workers; i++) {
        out->alone += answer->workers[i]->alone;
    }
}

void gfs_masters_unsaved(struct gfs_client *masters, struct gfs_unsaved *out)
{
    ask_unsaved(masters, false, out);
}

static bool same_uri(const char *a, const char *b)
{
    size_t la = strlen(a);
    size_t lb = strlen(b);

    la -= la > 0 && a[la - 1] == '/';
    lb -= lb > 0 && b[lb - 1] == '/';
    return la == lb && memcmp(a, b, la) == 0;
}

/* The origin mounted at `path`, NULL when there is none. */
static const char *origin_at(const Goosefs__V1__ListMountsResponse *list, const char *path)
{
    for (size_t i = 0; i < list->n_mounts; i++) {
        if (strcmp(list->mounts[i]->path, path) == 0) {
            return list->mounts[i]->ufs_uri;
        }
    }

    return NULL;
}

/* Masters lose their mounts with their journals (emptyDir) or by `fs unmount`. What was mounted
 * once is mounted again. */
static void see_mounts(struct gfs_client *masters, const struct gfs_dataset *dataset,
                       struct gfs_dataset_status *status)
{
    Goosefs__V1__ListMountsRequest request = GOOSEFS__V1__LIST_MOUNTS_REQUEST__INIT;
    Goosefs__V1__ListMountsResponse *list auto_answer = NULL;

    if (gfs_client_list_mounts(masters, &request, &list, in(ASK_NS), NULL) < 0) {
        return;
    }

    for (size_t i = 0; i < dataset->n_mounts; i++) {
        const struct gfs_dataset_mount *mount = &dataset->mounts[i];
        const char *origin = origin_at(list, mount->path);

        if (status->mounts[i].state == GFS_MOUNT_MOUNTED &&
            (origin == NULL || !same_uri(origin, mount->origin))) {
            gfs_warn("masters", "a mount is gone from the masters", "path=%s", GFS_Q(mount->path));
            status->mounts[i].state = GFS_MOUNT_ABSENT;
        }
    }
}

void gfs_masters_observe(struct gfs_client *masters, const struct gfs_dataset *dataset, bool loaded,
                         struct gfs_dataset_status *status, struct gfs_observation *seen,
                         struct gfs_masters_view *view)
{
    Goosefs__V1__GetMasterInfoRequest request = GOOSEFS__V1__GET_MASTER_INFO_REQUEST__INIT;
    Goosefs__V1__GetMasterInfoResponse *info auto_answer = NULL;
    bool bound = status->phase == GFS_DATASET_BOUND;

    *view = (struct gfs_masters_view){0};
    if (gfs_client_get_master_info(masters, &request, &info, in(ASK_NS), NULL) < 0) {
        return;
    }

    seen->has_leader = info->leader_rpc_address[0] != '\0';
    snprintf(view->leader, sizeof(view->leader), "%.*s",
             (int)strcspn(info->leader_rpc_address, ".:"), info->leader_rpc_address);
    if (!seen->has_leader) {
        return;
    }

    see_mounts(masters, dataset, status);
    see_workers(masters, bound, seen, view);
    if (bound && dataset->writable) {
        ask_unsaved(masters, true, &seen->unsaved);
    }
    /* The capacity alone would say that nothing is cached. */
    if (bound && (!loaded || !gfs_masters_observe_size(masters, seen))) {
        seen->cache_known = false;
    }
}

/* ---- mounts ---- */

static int list_root(struct gfs_client *masters, char *path, struct gfs_err *err)
{
    Goosefs__V1__ListStatusRequest request = GOOSEFS__V1__LIST_STATUS_REQUEST__INIT;
    Goosefs__V1__PathOrId target = GOOSEFS__V1__PATH_OR_ID__INIT;
    Goosefs__V1__ListStatusResponse *list auto_answer = NULL;

    target.path = path;
    request.target = &target;
    request.limit = 1;

    return gfs_client_list_status(masters, &request, &list, in(MOUNT_NS), err);
}

/* The mount at or inside `path` whose path is the longest: no other one lies in it. NULL: there is none. */
static const char *innermost(const Goosefs__V1__ListMountsResponse *list, const char *path)
{
    size_t len = strlen(path);
    const char *found = NULL;

    for (size_t i = 0; i < list->n_mounts; i++) {
        const char *at = list->mounts[i]->path;

        if (strncmp(at, path, len) == 0 && (at[len] == '/' || at[len] == '\0') &&
            (found == NULL || strlen(at) > strlen(found))) {
            found = at;
        }
    }

    return found;
}

/* What is mounted at `path`: 0 the same origin, GFS_EABORTED another, or only something inside, GFS_EEXIST no
 * mount. */
static int compare(struct gfs_client *masters, const char *path, const char *uri,
                   struct gfs_err *err)
{
    Goosefs__V1__ListMountsRequest request = GOOSEFS__V1__LIST_MOUNTS_REQUEST__INIT;
    Goosefs__V1__ListMountsResponse *list auto_answer = NULL;
    int rc = gfs_client_list_mounts(masters, &request, &list, in(MOUNT_NS), err);

    if (rc < 0) {
        return rc;
    }

    const char *origin = origin_at(list, path);

    if (origin == NULL && innermost(list, path) == NULL) {
        rc = gfs_err_set(err, GFS_EEXIST, "there is something at this path that is no mount");
    } else if (origin == NULL || !same_uri(origin, uri)) {
        rc = GFS_EABORTED;
    }
    return rc;
}

static int unmount_once(struct gfs_client *masters, const char *path, struct gfs_err *err)
{
    Goosefs__V1__UnmountRequest request = GOOSEFS__V1__UNMOUNT_REQUEST__INIT;
    Goosefs__V1__UnmountResponse *response auto_answer = NULL;
    uint8_t id[GFS_CLIENT_OPERATION_ID];

    gfs_client_operation_id(id);
    request.path = (char *)(uintptr_t)path;
    request.operation_id.data = id;
    request.operation_id.len = sizeof(id);

    int rc = gfs_client_unmount(masters, &request, &response, in(MOUNT_NS), err);

    return rc == GFS_ENOENT || rc == GFS_EINVAL ? 0 : rc;
}

/* The innermost mount in a directory of the origin at "/". NULL: there is none. */
static const char *nested_in_root(struct gfs_client *masters,
                                  const Goosefs__V1__ListMountsResponse *list)
{
    for (size_t i = 0; i < list->n_mounts; i++) {
        Goosefs__V1__GetStatusRequest request = GOOSEFS__V1__GET_STATUS_REQUEST__INIT;
        Goosefs__V1__PathOrId target = GOOSEFS__V1__PATH_OR_ID__INIT;
        Goosefs__V1__GetStatusResponse *status auto_answer = NULL;
        const char *path = list->mounts[i]->path;
        char *top gfs_auto_free = *path == '/' ? strndup(path, 1 + strcspn(path + 1, "/")) : NULL;

        target.path = top;
        request.target = &target;
        if (top != NULL &&
            gfs_client_get_status(masters, &request, &status, in(ASK_NS), NULL) == 0 &&
            status->info != NULL && !status->info->mount_point && status->info->mount_id != 0) {
            return innermost(list, top);
        }
    }

    return NULL;
}

/* With the mounts inside it; "/" leaves those that are not in a directory of its origin. What is not mounted is success. */
static int unmount_all(struct gfs_client *masters, const char *path, struct gfs_err *err)
{
    bool more = true;
    int rc = 0;

    for (int n = 0; rc == 0 && more && n < MOUNTS_MAX; n++) {
        Goosefs__V1__ListMountsRequest request = GOOSEFS__V1__LIST_MOUNTS_REQUEST__INIT;
        Goosefs__V1__ListMountsResponse *list auto_answer = NULL;

        rc = gfs_client_list_mounts(masters, &request, &list, in(MOUNT_NS), err);

        const char *at = rc == 0 ? innermost(list, path) : NULL;

        more = at != NULL;
        rc = more ? unmount_once(masters, at, err) : rc;
        at = more && rc == GFS_ENOTEMPTY ? nested_in_root(masters, list) : NULL;
        rc = at != NULL ? unmount_once(masters, at, err) : rc;
    }

    return rc;
}

int gfs_masters_unmount_former(struct gfs_client *masters, const struct gfs_dataset *dataset,
                               const char *path, struct gfs_err *err)
{
    size_t len = strlen(path);
    bool holds = false; /* a mount that the Dataset still has */
    bool at_root = false;

    for (size_t i = 0; i < dataset->n_mounts; i++) {
        const char *wanted = dataset->mounts[i].path;

        if (strcmp(wanted, path) == 0) {
            return 0;
        }
        holds = holds || (strncmp(wanted, path, len) == 0 && wanted[len] == '/');
        at_root = at_root || strcmp(wanted, "/") == 0;
    }

    int rc = unmount_all(masters, path, err);

    /* Masters make the directories on the way to a mount only while nothing is mounted at "/". */
    rc = rc == 0 && holds && at_root ? unmount_all(masters, "/", err) : rc;
    return rc < 0 ? rc : 1;
}

/* The options, and of Secrets where masters and workers find them: what is secret stays in files of
 * their pods. The texts of the references are the caller's to free. */
static size_t fill_options(const struct gfs_dataset_mount *mount, Goosefs__V1__KeyValue *list,
                           Goosefs__V1__KeyValue **pointers, char **texts)
{
    size_t n = 0;

    for (size_t i = 0; i < mount->options.n + mount->secrets.n; i++) {
        bool secret = i >= mount->options.n;
        const struct gfs_kv *kv =
            secret ? &mount->secrets.items[i - mount->options.n] : &mount->options.items[i];
        char *text = NULL;

        if (!secret && gfs_kvs_get(&mount->secrets, kv->key) != NULL) {
            continue;
        }
        if (secret && asprintf(&text, "${file:" GFS_SECRETS_DIR "/%s}", kv->value) < 0) {
            text = NULL;
        }
        goosefs__v1__key_value__init(&list[n]);
        list[n].key = (char *)(uintptr_t)kv->key;
        list[n].value = secret ? text : (char *)(uintptr_t)kv->value;
        texts[n] = text;
        pointers[n] = &list[n];
        n++;
    }

    return n;
}

/* gfs_client_mount() hides what may pass until its deadline, an origin that refuses connections,
 * too. One try at each master has the leader's answer at once. */
static int ask_each(struct gfs_client *masters, enum gfs_client_method method,
                    const ProtobufCMessage *request, ProtobufCMessage **response, int64_t ns,
                    struct gfs_err *err)
{
    int result = GFS_ENOTLEADER;

    for (size_t i = 0; i < gfs_client_n_masters(masters); i++) {
        struct gfs_err now = GFS_ERR_INIT;
        int rc = gfs_client_call_master(masters, i, method, request, response, in(ns), &now);

        if (rc == 0) {
            return 0;
        }
        if (rc != GFS_ENOTLEADER) {
            result = gfs_err_set(err, rc, "%s", gfs_err_text(&now, rc));
        }
        if (!gfs_err_retryable(rc)) {
            break;
        }
    }

    return result;
}

static int mount_once(struct gfs_client *masters, const struct gfs_dataset_mount *mount,
                      struct gfs_err *err)
{
    Goosefs__V1__MountRequest request = GOOSEFS__V1__MOUNT_REQUEST__INIT;
    ProtobufCMessage *response auto_answer = NULL;
    size_t most = mount->options.n + mount->secrets.n + 1;
    Goosefs__V1__KeyValue *list gfs_auto_free = calloc(most, sizeof(*list));
    Goosefs__V1__KeyValue **pointers gfs_auto_free = calloc(most, sizeof(*pointers));
    char **texts gfs_auto_free = calloc(most, sizeof(*texts));
    uint8_t id[GFS_CLIENT_OPERATION_ID];

    if (list == NULL || pointers == NULL || texts == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }

    gfs_client_operation_id(id);
    request.path = (char *)(uintptr_t)mount->path;
    request.ufs_uri = (char *)(uintptr_t)mount->origin;
    request.read_only = mount->read_only;
    request.writable = mount->writable;
    request.for_all = mount->for_all;
    request.shared = mount->shared;
    request.update = true;
    request.n_properties = fill_options(mount, list, pointers, texts);
    request.properties = pointers;
    request.operation_id.data = id;
    request.operation_id.len = sizeof(id);

    int rc = ask_each(masters, GFS_CLIENT_METHOD_mount, &request.base, &response, MOUNT_NS, err);

    if (rc == GFS_ENOTLEADER) { /* an election: wait for its end */
        rc = gfs_client_call(masters, GFS_CLIENT_METHOD_mount, &request.base, &response,
                             in(MOUNT_NS), err);
    }
    for (size_t i = 0; i < most; i++) {
        free(texts[i]);
    }

    return rc;
}

int gfs_masters_mount(struct gfs_client *masters, const struct gfs_dataset_mount *mount,
                      struct gfs_err *err)
{
    int rc = mount_once(masters, mount, err);

    if (rc == GFS_EEXIST) {
        rc = compare(masters, mount->path, mount->origin, err);
    }
    if (rc == GFS_EABORTED) {
        gfs_info("masters", "mounting another origin at a path", "path=%s", GFS_Q(mount->path));
        rc = unmount_all(masters, mount->path, err);
        if (rc == 0) {
            rc = mount_once(masters, mount, err);
        }
    }

    /* Mounted is one thing, an origin that can be listed another. */
    return rc == 0 ? list_root(masters, (char *)(uintptr_t)mount->path, err) : rc;
}

int gfs_masters_load(struct gfs_client *masters, struct gfs_err *err)
{
    Goosefs__V1__LoadMetadataRequest request = GOOSEFS__V1__LOAD_METADATA_REQUEST__INIT;
    Goosefs__V1__LoadMetadataResponse *response auto_answer = NULL;
    char path[] = "/";

    request.path = path;
    request.recursive = true;

    return gfs_client_load_metadata(masters, &request, &response, in(LOAD_NS), err);
}

/* Until there is a leader, or for as long as a mount may take. */
static void await_leader(struct gfs_client *masters)
{
    Goosefs__V1__GetQuorumInfoRequest request = GOOSEFS__V1__GET_QUORUM_INFO_REQUEST__INIT;
    Goosefs__V1__GetQuorumInfoResponse *response auto_answer = NULL;

    gfs_client_get_quorum_info(masters, &request, &response, in(MOUNT_NS), NULL);
}

void gfs_masters_compare(struct gfs_client *masters, struct gfs_comparison *out)
{
    Goosefs__V1__LoadMetadataRequest request = GOOSEFS__V1__LOAD_METADATA_REQUEST__INIT;
    ProtobufCMessage *response auto_answer = NULL;
    struct gfs_err err = GFS_ERR_INIT;
    char path[] = "/";
    int rc = GFS_ENOTLEADER;

    request.path = path;
    request.recursive = true;
    request.force = true;
    for (int i = 0; i < COMPARE_TRIES && gfs_err_retryable(rc); i++) {
        if (i > 0) {
            await_leader(masters);
        }
        rc = ask_each(masters, GFS_CLIENT_METHOD_load_metadata, &request.base, &response, LOAD_NS,
                      &err);
    }

    out->code = rc;
    out->error[0] = '\0';
    if (rc == 0) {
        const Goosefs__V1__LoadMetadataResponse *loaded =
            (const Goosefs__V1__LoadMetadataResponse *)(const void *)response;

        out->files = loaded->files;
        out->directories = loaded->directories;
    } else {
        snprintf(out->error, sizeof(out->error), "%s", gfs_err_text(&err, rc));
    }
}
