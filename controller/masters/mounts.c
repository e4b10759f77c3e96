/* Brings the masters' mount table in line with a Dataset. */
#include "masters_priv.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/log.h>

#define MOUNTS_MAX 1024 /* that one call unmounts */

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
void gfsi_masters_see_mounts(struct gfs_client *masters, const struct gfs_dataset *dataset,
                             struct gfs_dataset_status *status, struct gfs_observation *seen)
{
    Goosefs__V1__ListMountsRequest request = GOOSEFS__V1__LIST_MOUNTS_REQUEST__INIT;
    Goosefs__V1__ListMountsResponse *list auto_answer = NULL;

    if (gfs_client_list_mounts(masters, &request, &list, in(ASK_NS), NULL) < 0) {
        return;
    }

    seen->mounts_listed = true;
    for (size_t i = 0; i < list->n_mounts; i++) {
        seen->has_writable_mount |= list->mounts[i]->writable;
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

static bool is_at_or_inside(const char *at, const char *path)
{
    const size_t len = strlen(path);

    return strncmp(at, path, len) == 0 && (at[len] == '/' || at[len] == '\0');
}

/* The mount at or inside `path` whose path is the longest: no other one lies in it. NULL: there is none. */
static const char *innermost(const Goosefs__V1__ListMountsResponse *list, const char *path)
{
    const char *found = NULL;

    for (size_t i = 0; i < list->n_mounts; i++) {
        const char *at = list->mounts[i]->path;

        if (is_at_or_inside(at, path) && (found == NULL || strlen(at) > strlen(found))) {
            found = at;
        }
    }

    return found;
}

#define OTHER_ORIGIN 1 /* not an error code: no answer of the masters may lead to an unmount */

/* What is mounted at `path`: 0 the same origin; OTHER_ORIGIN, also if only something inside is; GFS_EEXIST no mount.
 * The same origin may differ in a final slash: *out_uri is the masters' spelling, for the caller to free. */
static int compare(struct gfs_client *masters, const char *path, const char *uri, char **out_uri,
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
        rc = OTHER_ORIGIN;
    } else if ((*out_uri = strdup(origin)) == NULL) {
        rc = gfs_err_set(err, GFS_ENOMEM, "out of memory");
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

static int check_saved(const Goosefs__V1__ListMountsResponse *list, const char *path,
                       struct gfs_err *err)
{
    for (size_t i = 0; i < list->n_mounts; i++) {
        if (list->mounts[i]->unsaved && is_at_or_inside(list->mounts[i]->path, path)) {
            return gfs_err_set(
                err, GFS_EPRECONDITION,
                "%s stays mounted: a file is being written there, or its origin lacks changes",
                list->mounts[i]->path);
        }
    }

    return 0;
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
        /* If the outer mount stayed, files for the inner one would go to the outer one's origin. */
        rc = more && strcmp(at, path) != 0 ? check_saved(list, path, err) : rc;
        rc = more && rc == 0 ? unmount_once(masters, at, err) : rc;
        at = more && rc == GFS_ENOTEMPTY ? nested_in_root(masters, list) : NULL;
        rc = at != NULL ? unmount_once(masters, at, err) : rc;
    }

    return rc;
}

/* NULL: it has none there. */
static const struct gfs_dataset_mount *wanted_at(const struct gfs_dataset *dataset,
                                                 const char *path)
{
    for (size_t i = 0; i < dataset->n_mounts; i++) {
        if (strcmp(dataset->mounts[i].path, path) == 0) {
            return &dataset->mounts[i];
        }
    }

    return NULL;
}

/* Whether "/" has to go with the mount at `path`, because the Dataset still has one inside: masters make the directories on
 * the way to a mount only while nothing is mounted at "/". */
static bool takes_root_along(const struct gfs_dataset *dataset, const char *path)
{
    bool holds = false;

    for (size_t i = 0; i < dataset->n_mounts; i++) {
        holds = holds || is_at_or_inside(dataset->mounts[i].path, path);
    }

    return holds && wanted_at(dataset, path) == NULL && wanted_at(dataset, "/") != NULL;
}

int gfs_masters_check_former(struct gfs_client *masters, const struct gfs_dataset *dataset,
                             const char *path, struct gfs_err *err)
{
    Goosefs__V1__ListMountsRequest request = GOOSEFS__V1__LIST_MOUNTS_REQUEST__INIT;
    Goosefs__V1__ListMountsResponse *list auto_answer = NULL;
    const struct gfs_dataset_mount *wanted = wanted_at(dataset, path);
    int rc = gfs_client_list_mounts(masters, &request, &list, in(ASK_NS), err);
    const char *origin = rc == 0 ? origin_at(list, path) : NULL;

    if (rc != 0 || (wanted != NULL && origin != NULL && same_uri(origin, wanted->origin))) {
        return rc;
    }

    rc = check_saved(list, path, err);
    return rc == 0 && takes_root_along(dataset, path) ? check_saved(list, "/", err) : rc;
}

int gfs_masters_unmount_former(struct gfs_client *masters, const struct gfs_dataset *dataset,
                               const char *path, struct gfs_err *err)
{
    if (wanted_at(dataset, path) != NULL) {
        return 0;
    }

    const bool with_root = takes_root_along(dataset, path);
    int rc = with_root ? gfs_masters_check_former(masters, dataset, path, err) : 0;

    rc = rc == 0 ? unmount_all(masters, path, err) : rc;
    rc = rc == 0 && with_root ? unmount_all(masters, "/", err) : rc;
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

    int rc = gfsi_masters_ask_each(masters, GFS_CLIENT_METHOD_mount, &request.base, &response,
                                   MOUNT_NS, err);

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
    char *uri gfs_auto_free = NULL;
    int rc = mount_once(masters, mount, err);

    if (rc == GFS_EEXIST) {
        rc = compare(masters, mount->path, mount->origin, &uri, err);
    }
    if (uri != NULL &&
        strcmp(uri, mount->origin) != 0) { /* else the options would stay as they are */
        struct gfs_dataset_mount same = *mount;

        same.origin = uri;
        rc = mount_once(masters, &same, err);
    }
    if (rc == OTHER_ORIGIN) {
        gfs_info("masters", "mounting another origin at a path", "path=%s", GFS_Q(mount->path));
        rc = unmount_all(masters, mount->path, err);
        if (rc == 0) {
            rc = mount_once(masters, mount, err);
        }
    }

    /* Mounted is one thing, an origin that can be listed another. */
    return rc == 0 ? list_root(masters, (char *)(uintptr_t)mount->path, err) : rc;
}
