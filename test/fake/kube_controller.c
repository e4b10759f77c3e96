/* The controllers against a server named on the command line, as `fluid-controller run` runs them,
 * but with masters that do at once what they are asked; with GFS_NO_MASTERS none answers. For tests:
 * what a run needs of a cluster is then an API server alone. GFS_CSI_DRIVER names the node plugin beside Fluid's.
 *
 * The file GFS_UNSAVED has the number of changes that the origin lacks; without the file no master answers. The file
 * GFS_ALONE names the node whose worker has 8 files that nobody else has; they are in /hbase, and their uploads fail. With GFS_LAUNCH_PROCESS clients are in the
 * keeper's pods. The file GFS_ZONES gets a line "POD ZONE" for each zone that the masters are told. While the file GFS_WRITABLE_MOUNT
 * exists, the masters list a writable mount. */
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/log.h>

#include "kubernetes/kube_priv.h"

void __wrap_gfsi_kube_masters_observe(struct gfsi_kube_round *r, struct gfs_observation *seen);
bool __wrap_gfsi_kube_masters_holders(struct gfsi_kube_round *r, bool wanted, json_t *ids,
                                      json_t *alone);
int __wrap_gfs_masters_mount(struct gfs_client *masters, const struct gfs_dataset_mount *mount,
                             struct gfs_err *err);
int __wrap_gfsi_kube_masters_hand_over(struct gfsi_kube_round *r);
int __wrap_gfs_masters_load(struct gfs_client *masters, struct gfs_err *err);
void __wrap_gfs_masters_compare(struct gfs_client *masters, struct gfs_comparison *out);
void __wrap_gfs_masters_unsaved(struct gfs_client *masters, bool freezes, struct gfs_unsaved *out);
int __real_gfs_client_call(struct gfs_client *masters, enum gfs_client_method method,
                           const ProtobufCMessage *message, ProtobufCMessage **out,
                           int64_t deadline, struct gfs_err *err);
int __wrap_gfs_client_call(struct gfs_client *masters, enum gfs_client_method method,
                           const ProtobufCMessage *message, ProtobufCMessage **out,
                           int64_t deadline, struct gfs_err *err);

static struct gfs_unsaved unsaved(void)
{
    const char *name = getenv("GFS_UNSAVED");
    FILE *file = name != NULL ? fopen(name, "re") : NULL;
    struct gfs_unsaved out = {.known = getenv("GFS_NO_MASTERS") == NULL};
    char text[32] = "";

    if (name != NULL) {
        out.known = file != NULL && fgets(text, sizeof(text), file) != NULL;
        out.changes = strtoull(text, NULL, 10);
    }
    if (file != NULL) {
        fclose(file);
    }

    /* While the file GFS_UNHEARD exists, the leader has heard of only one worker. */
    const char *unheard = getenv("GFS_UNHEARD");
    out.answered = true;
    out.live_checked = unheard != NULL && access(unheard, F_OK) == 0 ? 1 : UINT32_MAX;
    return out;
}

/* "": none. */
static void who_has_files_alone(char out[32])
{
    const char *name = getenv("GFS_ALONE");
    FILE *file = name != NULL ? fopen(name, "re") : NULL;

    out[0] = '\0';
    if (file != NULL) {
        if (fscanf(file, "%31s", out) != 1) {
            out[0] = '\0';
        }
        fclose(file);
    }
}

/* The id of a worker is the name of its node. */
static bool add_worker(void *ids, json_t *pod)
{
    if (gfsi_kube_role(pod) == GFS_ROLE_WORKER) {
        json_object_set(ids, gfs_kube_name(pod), gfs_kube_at(pod, "spec", "nodeName", NULL));
    }

    return true;
}

bool __wrap_gfsi_kube_masters_holders(struct gfsi_kube_round *r, bool wanted, json_t *ids,
                                      json_t *alone)
{
    char id[32];

    gfsi_kube_each_own(r, GFSI_KUBE_PODS, add_worker, ids);
    who_has_files_alone(id);
    if (wanted && id[0] != '\0') {
        json_object_set_new(alone, id, json_integer(8));
    }

    return true;
}

void __wrap_gfsi_kube_masters_observe(struct gfsi_kube_round *r, struct gfs_observation *seen)
{
    const char *writable = getenv("GFS_WRITABLE_MOUNT");
    bool loaded = gfsi_kube_loaded(r->k, r->key);
    char alone[32];

    seen->unsaved = unsaved();
    if (!seen->unsaved.known) {
        return;
    }

    who_has_files_alone(alone);
    seen->has_leader = true;
    seen->mounts_listed = true;
    seen->has_writable_mount = writable != NULL && access(writable, F_OK) == 0;
    seen->unsaved.alone = alone[0] != '\0' ? 8 : 0;
    snprintf(seen->unsaved.error, sizeof(seen->unsaved.error), "%s",
             alone[0] != '\0' ? "refused" : "");
    seen->cache_known = loaded;
    seen->capacity = UINT64_C(6) << 30;
    seen->sized = loaded;
    seen->ufs_total = 52 << 20;
    seen->files = 42;
}

int __wrap_gfs_masters_mount(struct gfs_client *masters, const struct gfs_dataset_mount *mount,
                             struct gfs_err *err)
{
    (void)masters;
    (void)mount;
    (void)err;
    return 0;
}

int __wrap_gfs_masters_load(struct gfs_client *masters, struct gfs_err *err)
{
    (void)masters;
    (void)err;
    return 0;
}

/* One more byte in the file GFS_ASKED for each: '!' with a freeze, else '?'. */
void __wrap_gfs_masters_unsaved(struct gfs_client *masters, bool freezes, struct gfs_unsaved *out)
{
    const char *name = getenv("GFS_ASKED");
    FILE *file = name != NULL ? fopen(name, "ae") : NULL;

    *out = masters != NULL ? unsaved() : (struct gfs_unsaved){0};
    if (file != NULL) {
        fputc(freezes ? '!' : '?', file);
        fclose(file);
    }
}

/* One more line in the file GFS_COMPARED for each. That of a data set named slow-... does not end. */
void __wrap_gfs_masters_compare(struct gfs_client *masters, struct gfs_comparison *out)
{
    const char *name = getenv("GFS_COMPARED");
    FILE *file = name != NULL ? fopen(name, "ae") : NULL;

    if (file != NULL) {
        fprintf(file, "%s\n", out->request);
        fclose(file);
    }
    while (strncmp(gfs_client_master(masters, 0), "slow-", 5) == 0) {
        pause();
    }

    out->files = 42;
    out->directories = 3;
}

int __wrap_gfsi_kube_masters_hand_over(struct gfsi_kube_round *r)
{
    (void)r;
    return 0;
}

static int list_mounts(ProtobufCMessage **out)
{
    Goosefs__V1__ListMountsResponse list = GOOSEFS__V1__LIST_MOUNTS_RESPONSE__INIT;
    Goosefs__V1__MountInfo mount = GOOSEFS__V1__MOUNT_INFO__INIT;
    Goosefs__V1__MountInfo *mounts = &mount;
    char path[] = "/hbase";
    char alone[32];
    uint8_t bytes[64];

    who_has_files_alone(alone);
    mount.path = path;
    mount.unsaved = true;
    list.mounts = &mounts;
    list.n_mounts = alone[0] != '\0';
    *out = protobuf_c_message_unpack(list.base.descriptor, NULL,
                                     protobuf_c_message_pack(&list.base, bytes), bytes);
    return *out != NULL ? 0 : GFS_ENOMEM;
}

int __wrap_gfs_client_call(struct gfs_client *masters, enum gfs_client_method method,
                           const ProtobufCMessage *message, ProtobufCMessage **out,
                           int64_t deadline, struct gfs_err *err)
{
    if (method == GFS_CLIENT_METHOD_list_mounts) {
        return list_mounts(out);
    }
    if (method != GFS_CLIENT_METHOD_list_workers) {
        return __real_gfs_client_call(masters, method, message, out, deadline, err);
    }

    const Goosefs__V1__ListWorkersRequest *request =
        (const Goosefs__V1__ListWorkersRequest *)message;
    const char *name = getenv("GFS_ZONES");
    FILE *file = name != NULL ? fopen(name, "ae") : NULL;

    for (size_t i = 0; file != NULL && i < request->n_zones; i++) {
        fprintf(file, "%s %s\n", request->zones[i]->host, request->zones[i]->zone);
    }
    if (file != NULL) {
        fclose(file);
    }

    *out =
        protobuf_c_message_unpack(&goosefs__v1__list_workers_response__descriptor, NULL, 0, NULL);
    return *out != NULL ? 0 : gfs_err_set(err, GFS_ENOMEM, "out of memory");
}

/* KUBECONFIG IDENTITY [dataset|runtime]; an identity that is not "" takes part in an election.
 * Without the last all controllers run. */
int main(int argc, char **argv)
{
    struct gfs_err err = GFS_ERR_INIT;
    unsigned controllers = GFS_CONTROLLER_ALL;

    if (getenv("GFS_LOG") != NULL) { /* "info,kubernetes=debug" */
        gfs_log_configure(getenv("GFS_LOG"));
    }
    if (argc == 4) {
        controllers =
            strcmp(argv[3], "dataset") == 0 ? GFS_CONTROLLER_DATASET : GFS_CONTROLLER_RUNTIME;
    } else if (argc != 3) {
        return 2;
    }

    const struct gfs_kubernetes_opts opts = {
        .kubeconfig = argv[1],
        .controllers = controllers,
        .leader_elect = argv[2][0] != '\0',
        .lease_ns = "fluid-system",
        .identity = argv[2],
        .image = "goosefs.local/goosefs:1",
        .allowed_paths = GFS_KUBERNETES_PATHS,
        .allowed_images = "",
        .mount_root = "/runtime-mnt",
        .csi_driver = getenv("GFS_CSI_DRIVER"),
        .launch_pod = getenv("GFS_LAUNCH_PROCESS") == NULL,
        .metrics_addr = "",
        .webhook = getenv("GFS_WEBHOOK") != NULL,
    };

    if (gfs_kubernetes_run(&opts, &err) < 0) {
        fprintf(stderr, "kube_controller: %s\n", err.text);
        return 1;
    }

    return 0;
}
