/* goosefs-site.properties of masters, workers and clients. Names are GooseFS's; what the user wrote
 * in spec.properties and spec.X.properties wins over everything here. */
#include <string.h>

#include <gfs/base/list.h>
#include <gfs/base/props.h>
#include <gfs/base/str.h>
#include <gfs/base/terminal.h>

#include "api/fields_priv.h"
#include "desired/desired_priv.h"

#define SOCKET_PATH_MAX 108 /* sun_path, unix(7) */
#define SOCKET_NAME     "data.sock"

/* The user may set it. Containers, services and addresses are all made from what this returns. */
static uint16_t port(struct gfsi_plan_build *b, const char *property, uint16_t fallback)
{
    const char *text = gfs_kvs_get(&b->runtime->runtime->properties, property);
    int64_t value = 0;

    if (text == NULL) {
        return fallback;
    }
    if (gfs_parse_i64(text, 1, 65535, &value) < 0) {
        if (b->error == 0) {
            b->error = gfs_err_set(b->err, GFS_EINVAL,
                                   "spec.properties: %s '%.40s' is not a port (1 to 65535)",
                                   property, text);
        }
        return fallback;
    }

    return (uint16_t)value;
}

void gfsi_plan_ports_choose(struct gfsi_plan_build *b)
{
    b->plan->ports.master_rpc = port(b, "goosefs.master.rpc.port", GFS_PORT_MASTER_RPC);
    b->plan->ports.master_web = port(b, "goosefs.master.web.port", GFS_PORT_MASTER_WEB);
    b->plan->ports.master_journal =
        port(b, "goosefs.master.embedded.journal.port", GFS_PORT_MASTER_JOURNAL);
    b->plan->ports.worker_rpc = port(b, "goosefs.worker.rpc.port", GFS_PORT_WORKER_RPC);
    b->plan->ports.worker_web = port(b, "goosefs.worker.web.port", GFS_PORT_WORKER_WEB);
}

static void put_port(struct gfsi_plan_build *b, struct gfs_kvs *kvs, const char *key,
                     uint16_t value)
{
    gfsi_plan_kvs_put(b, kvs, key, gfsi_plan_textf(b, "%u", value));
}

/* What every process of the runtime has to know: where the masters are, and who it is itself. */
static void common(struct gfsi_plan_build *b, struct gfs_kvs *kvs)
{
    gfsi_plan_kvs_put(b, kvs, "goosefs.master.rpc.addresses", b->rpc_addresses);
    gfsi_plan_kvs_put(b, kvs, "goosefs.master.embedded.journal.addresses", b->journal_addresses);
    put_port(b, kvs, "goosefs.master.rpc.port", b->plan->ports.master_rpc);
    if (b->facts->hosts_file[0] != '\0') {
        gfsi_plan_kvs_put(b, kvs, "goosefs.network.hosts.file",
                          gfsi_plan_textf(b, "%s", b->facts->hosts_file));
    }
    if (b->plan->tls_dir[0] != '\0') {
        gfsi_plan_kvs_put(b, kvs, GFS_TLS_PROPERTY, b->plan->tls_dir);
    }
}

/* GooseFS's own clients. The token of those that may write is a Secret's, which may be made later. */
static void put_sdk(struct gfsi_plan_build *b, struct gfs_kvs *kvs)
{
    if (b->plan->sdk && b->facts->pods_dir[0] == '\0') {
        gfsi_plan_kvs_put(b, kvs, "goosefs.sdk.token.file", GFS_SDK_DIR "/token");
    }
}

/* What users may write together. Workers have the bytes until the origin has them, so a quota also keeps their
 * disks from filling up. */
static void put_quota(struct gfsi_plan_build *b, struct gfs_kvs *kvs)
{
    const char *text = gfs_kvs_get(&b->dataset->annotations, GFS_ANNOTATION_QUOTA);
    uint64_t bytes = 0;

    if (text == NULL) {
        return;
    }
    if (!gfsi_plan_parse_size(text, &bytes)) {
        b->error = b->error < 0 ? b->error
                                : gfs_err_set(b->err, GFS_EINVAL,
                                              "annotation " GFS_ANNOTATION_QUOTA
                                              ": '%.40s' is not a size such as 100Gi",
                                              GFS_LINE(text));
        return;
    }

    if (b->plan->writable) {
        gfsi_plan_kvs_put(b, kvs, "goosefs.master.namespace.quota",
                          gfsi_plan_textf(b, "%llu", (unsigned long long)bytes));
    }
}

void gfsi_plan_properties_master(struct gfsi_plan_build *b, struct gfs_pod *pod)
{
    struct gfs_kvs *kvs = &pod->properties;
    const char *journal = gfsi_plan_pod_dir(b, pod, "journal");
    const char *metastore = gfsi_plan_pod_dir(b, pod, "metastore");

    common(b, kvs);
    gfsi_plan_kvs_put(b, kvs, "goosefs.master.hostname", pod->name);
    put_port(b, kvs, "goosefs.master.web.port", b->plan->ports.master_web);
    put_port(b, kvs, "goosefs.master.embedded.journal.port", b->plan->ports.master_journal);
    gfsi_plan_kvs_put(b, kvs, "goosefs.master.journal.type", "EMBEDDED");
    gfsi_plan_kvs_put(b, kvs, "goosefs.master.journal.folder", journal);
    gfsi_plan_kvs_put(b, kvs, "goosefs.master.metastore.dir", metastore);
    gfsi_plan_pod_add_dir(b, pod, journal);
    gfsi_plan_pod_add_dir(b, pod, metastore);
    put_quota(b, kvs);
    put_sdk(b, kvs);
    if (b->dataset->dataset->backup.text != NULL && b->facts->pods_dir[0] == '\0') {
        gfsi_plan_kvs_put(b, kvs, "goosefs.master.journal.init.from.backup",
                          gfsi_plan_textf(b, GFS_BACKUP_DIR "/metadata-backup-%s-%s.gz",
                                          b->plan->name, b->plan->ns));
    }
    gfsi_plan_kvs_merge(b, kvs, &b->runtime->runtime->properties);
    gfsi_plan_kvs_merge(b, kvs, &b->runtime->runtime->master.properties);
    gfsi_plan_kvs_merge(b, kvs, &b->runtime->runtime->master.options);
    gfsi_plan_allow_origins(b, kvs);
}

/* {path}/{ns}/{name}, as Fluid does it, so that two datasets may share a disk; on one machine also
 * the pod, so that three workers do not share a directory. */
static const char *tier_dir(struct gfsi_plan_build *b, const struct gfs_pod *pod, const char *path)
{
    return b->facts->pods_dir[0] != '\0'
               ? gfsi_plan_textf(b, "%s/%s/%s/%s", path, pod->ns, b->plan->name, pod->name)
               : gfsi_plan_textf(b, "%s/%s/%s", path, pod->ns, b->plan->name);
}

static void put_tier(struct gfsi_plan_build *b, struct gfs_pod *pod, size_t level)
{
    const struct gfs_tier *tier = &b->runtime->runtime->tiers[level];
    const char *prefix = gfsi_plan_textf(b, "goosefs.worker.tieredstore.level%zu", level);
    const char *media = "";
    const char *quotas = "";
    struct gfs_buf dirs gfs_auto_buf;

    gfs_buf_init(&dirs, SIZE_MAX / 2); /* paths were bounded when they were read */
    for (size_t i = 0; i < tier->n_paths; i++) {
        const char *comma = i > 0 ? "," : "";
        const char *dir = tier_dir(b, pod, tier->paths[i]);

        media = gfsi_plan_textf(b, "%s%s%s", media, comma, gfs_medium_name(tier->medium));
        if (gfs_list_append(&dirs, dir) < 0) {
            b->error = gfs_err_set(b->err, GFS_ENOMEM, "out of memory");
        }
        quotas = gfsi_plan_textf(b, "%s%s%llu", quotas, comma, (unsigned long long)tier->quotas[i]);
        gfsi_plan_pod_add_dir(b, pod, dir);
    }

    const char *const fields[][2] = {
        {"alias", gfs_medium_name(tier->medium)},
        {"dirs.mediumtype", media},
        {"dirs.path", gfsi_plan_textf(b, "%s", gfs_buf_str(&dirs))},
        {"dirs.quota", quotas},
        {"watermark.high.ratio", tier->high_text},
        {"watermark.low.ratio", tier->low_text},
    };

    for (size_t i = 0; i < sizeof(fields) / sizeof(fields[0]); i++) {
        gfsi_plan_kvs_put(b, &pod->properties, gfsi_plan_textf(b, "%s.%s", prefix, fields[i][0]),
                          fields[i][1]);
    }
}

/* The node's own path, which clients in the keeper's pod have too, unless that is too long for a socket. */
const char *gfsi_plan_socket_dir(struct gfsi_plan_build *b)
{
    const char *dir = gfsi_plan_textf(b, "%s/goosefs/%s/%s/worker", b->facts->mount_root,
                                      b->plan->ns, b->plan->name);

    return strlen(dir) + strlen("/" SOCKET_NAME) < SOCKET_PATH_MAX ? dir : "/run/goosefs-worker";
}

/* Where clients of the same machine are handed files. A path that is too long for a socket leaves them with the network. */
static void put_local_socket(struct gfsi_plan_build *b, struct gfs_pod *pod)
{
    const char *path = b->facts->pods_dir[0] != '\0'
                           ? gfsi_plan_pod_dir(b, pod, SOCKET_NAME)
                           : gfsi_plan_textf(b, "%s/" SOCKET_NAME, b->plan->socket_dir);

    if (strlen(path) < SOCKET_PATH_MAX) {
        gfsi_plan_kvs_put(b, &pod->properties, "goosefs.worker.data.server.domain.socket.address",
                          path);
    }
}

void gfsi_plan_properties_worker(struct gfsi_plan_build *b, struct gfs_pod *pod)
{
    const struct gfs_runtime *runtime = b->runtime->runtime;
    struct gfs_kvs *kvs = &pod->properties;

    common(b, kvs);
    gfsi_plan_kvs_put(b, kvs, "goosefs.worker.hostname", pod->name);
    put_port(b, kvs, "goosefs.worker.rpc.port", b->plan->ports.worker_rpc);
    put_port(b, kvs, "goosefs.worker.web.port", b->plan->ports.worker_web);
    put_local_socket(b, pod);
    gfsi_plan_kvs_put(b, kvs, "goosefs.worker.tieredstore.levels",
                      gfsi_plan_textf(b, "%zu", runtime->n_tiers));
    for (size_t i = 0; i < runtime->n_tiers; i++) {
        put_tier(b, pod, i);
    }

    put_sdk(b, kvs);
    gfsi_plan_kvs_merge(b, kvs, &runtime->properties);
    gfsi_plan_kvs_merge(b, kvs, &runtime->worker.properties);
    gfsi_plan_kvs_merge(b, kvs, &runtime->worker.options);
    gfsi_plan_allow_origins(b, kvs);
}

/* If an origin has no owners, GooseFS shows the user that runs the masters as the owner of its files. */
static void put_owner(struct gfsi_plan_build *b, struct gfs_kvs *out)
{
    const struct gfs_user *owner = &b->dataset->dataset->owner;

    owner = owner->given ? owner : &b->runtime->runtime->run_as;
    if (owner->given) {
        gfsi_plan_kvs_put(b, out, "goosefs.fuse.uid", gfsi_plan_textf(b, "%d", owner->uid));
        gfsi_plan_kvs_put(b, out, "goosefs.fuse.gid", gfsi_plan_textf(b, "%d", owner->gid));
    }
}

void gfsi_plan_properties_client(struct gfsi_plan_build *b, struct gfs_kvs *out)
{
    const struct gfs_runtime *runtime = b->runtime->runtime;

    common(b, out);
    gfsi_plan_kvs_put(b, out, "goosefs.fuse.mount.point", b->plan->fuse_path);
    gfsi_plan_kvs_put(b, out, "goosefs.fuse.mount.goosefs.path", "/");
    if (b->plan->writable) {
        gfsi_plan_kvs_put(b, out, "goosefs.fuse.writable", "true");
    }
    /* Under `goosefs up`, programs do not wait for a node plugin. Between two attempts to mount, a program would write into the bare directory. */
    if (b->facts->pods_dir[0] != '\0') {
        gfsi_plan_kvs_put(b, out, "goosefs.fuse.start.masters.required", "false");
    }
    gfsi_plan_kvs_put(b, out, "goosefs.user.file.replication.max",
                      gfsi_plan_textf(b, "%d", runtime->data_replicas));
    put_owner(b, out);
    gfsi_plan_kvs_merge(b, out, &runtime->properties);
    gfsi_plan_kvs_merge(b, out, &runtime->fuse_options);
    gfsi_plan_kvs_merge(b, out, &runtime->fuse.properties);
}

void gfs_properties_print(const struct gfs_kvs *kvs, struct gfs_buf *out)
{
    for (size_t i = 0; i < kvs->n; i++) {
        gfs_props_print(out, kvs->items[i].key, kvs->items[i].value);
    }
}
