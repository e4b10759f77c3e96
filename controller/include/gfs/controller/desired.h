/* What should exist for a Dataset and its GooseFSRuntime: pods with their configuration, services,
 * volume and claim. A pure function of the objects and a few facts about the place; no clock, no
 * randomness, no I/O, so that the same input gives the same plan on every run and machine.
 *
 * Names, ports, labels and attributes are Fluid's: docs/reference/fluid.md. Masters are called
 * NAME-master-0 and so on, workers and clients NAME-worker-xxxxx, with a suffix that is stable for
 * namespace, name and index.
 *
 * Thread: a plan is read-only once made. */
#ifndef GFS_CONTROLLER_DESIRED_H
#define GFS_CONTROLLER_DESIRED_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <gfs/base/buf.h>
#include <gfs/controller/object.h>

#ifdef __cplusplus
extern "C" {
#endif

#define GFS_PORT_MASTER_RPC     26000
#define GFS_PORT_MASTER_WEB     26001
#define GFS_PORT_MASTER_JOURNAL 26002
#define GFS_PORT_WORKER_RPC     26003
#define GFS_PORT_WORKER_WEB     26004

#define GFS_CSI_DRIVER    "fuse.csi.fluid.io"
#define GFS_FUSE_TYPE     "fuse.goosefs-fuse"
#define GFS_STORAGE_CLASS "fluid"
#define GFS_TLS_PROPERTY  "goosefs.security.tls.dir"
#define GFS_SDK_PROPERTY  "goosefs.sdk.enabled"

/* Where masters and workers in a cluster have the Secret NAME-sdk, whose key `token` lets GooseFS's own clients
 * write. */
#define GFS_SDK_DIR "/etc/goosefs-sdk"

/* Annotation of a Dataset: the size of its volume and claim, which limits nothing. */
#define GFS_ANNOTATION_CAPACITY "pvc.fluid.io/resources.requests.storage"

/* Annotation of a Dataset that can be written: how much may be in it, "100Gi". */
#define GFS_ANNOTATION_QUOTA "goosefs.data.fluid.io/quota"

/* ... of one that others may refer to: their namespaces, "a,b", or "*" for all. */
#define GFS_ANNOTATION_SHARED "goosefs.data.fluid.io/shared-with"
/* Of a volume that new pods may not use any more. Node plugins refuse what they do not know (csi/request/volume.c). */
#define GFS_MOUNT_OPTION_CLOSED "closed"

/* "" is fine for all but the first. */
struct gfs_facts {
    const char *mount_root; /* "/runtime-mnt" */
    const char *hosts_file; /* goosefs.network.hosts.file; "": names are resolved otherwise */
    /* Where pods keep what outlives them when all share one file system: {pods_dir}/{ns}/{pod};
     * every worker then has a directory of its own in each tier. "": containers, with the journal
     * at /journal. */
    const char *pods_dir;
    bool volume_taken;      /* the name NS-NAME is another data set's volume: gfs_volume_name */
    const char *tls_dir;    /* where processes find their certificates; "": they speak plain text */
    const char *csi_driver; /* of the volume; NULL: GFS_CSI_DRIVER */
    bool short_masters;     /* the masters are called NAME-m-0 and so on */
};

/* The longest name whose StatefulSet can be NAME-master: Kubernetes labels the pods SET-HASH, with a hash of up to 10
 * characters, and a label has at most 63. */
#define GFS_MASTER_SET_NAME_MAX 45
#define GFS_SHORT_MASTER        "m"

enum gfs_role { GFS_ROLE_MASTER, GFS_ROLE_WORKER, GFS_ROLE_FUSE };
#define GFS_ROLES 3

const char *gfs_role_name(enum gfs_role role); /* "master", "worker", "fuse" */

struct gfs_pod {
    const char *ns;
    const char *name;
    enum gfs_role role;
    int index;                 /* within its role */
    struct gfs_kvs properties; /* its goosefs-site.properties, in order */
    struct gfs_kvs env;
    const char **dirs; /* to exist before it starts */
    size_t n_dirs;
    uint16_t rpc_port; /* 0: none */
};

struct gfs_ports {
    uint16_t master_rpc, master_web, master_journal, worker_rpc, worker_web;
};

/* PersistentVolume NS-NAME (gfs_volume_name) and PersistentVolumeClaim NAME. */
struct gfs_volume {
    const char *ns;
    const char *pv;
    const char *pvc;
    const char *driver;
    const char *capacity;
    const char *request; /* of the claim; at most the capacity */
    const char *const *access_modes;
    size_t n_access_modes;
    struct gfs_kvs labels;
    struct gfs_kvs attributes;
};

struct gfs_plan {
    struct gfs_arena *arena;
    const char *ns;
    const char *name;
    const char *masters; /* their set, and their names without the number: "NAME-master" */
    const struct gfs_runtime *runtime; /* of the object; a worker's `dirs` are those of its tiers */
    struct gfs_pod *pods;              /* masters, workers, clients; each by index */
    size_t n_pods;
    size_t desired[GFS_ROLES]; /* pods of each role; clients count also when started on demand */
    struct gfs_ports ports;
    struct gfs_volume volume;
    struct gfs_plan_claim {
        const char *name;
        bool writable;
    } * claims; /* that masters and workers have at GFS_CLAIMS_DIR/CLAIM */
    size_t n_claims;
    const struct gfs_location *backup; /* that masters begin with, at GFS_BACKUP_DIR; NULL: none */
    const char *backup_node;           /* NULL: any */
    bool fuse_global;
    bool writable;      /* clients may change the data set */
    bool once;          /* ... on one node at a time */
    bool sdk;           /* GooseFS's own clients are answered: pods of the namespace */
    bool keeps_workers; /* one of them may have files that are nowhere else: none may be evicted */
    bool keeps_master;  /* the only one may not be evicted now */
    bool holds_clients; /* no client pod is updated now */
    const char *home; /* id of a worker whose node the next ones have to go to; NULL: to any node */
    bool home_is_hostname;  /* ... or that node's label kubernetes.io/hostname */
    bool home_of_all;       /* ... or the mark of the nodes that all workers have left together */
    const char *fuse_path;  /* {mount_root}/goosefs/{ns}/{name}/goosefs-fuse */
    const char *conf_path;  /* {mount_root}/goosefs/{ns}/{name}/conf/goosefs-site.properties */
    const char *socket_dir; /* where containers have the directory of the worker's socket */
    struct gfs_kvs conf;    /* its content: what every client of this runtime reads */
    const char *tls_dir;    /* where its processes find their certificates; "": plain text */
    const char *hcfs;       /* "goosefs://NAME-master-0.NS:26000" */
    /* Of each kind the fields without effect in a cluster, for a condition; "": there are none. */
    const char *ignored[GFS_KIND_RUNTIME + 1];
};

/* The namespaces and names of both objects are equal. GFS_EINVAL with a text when a property of the
 * user makes no sense, or an origin can't be had at this place; GFS_ENOMEM. *out has texts of both objects, which outlive it; it
 * is freed with gfs_plan_free. */
int gfs_desired(const struct gfs_object *dataset, const struct gfs_object *runtime,
                const struct gfs_facts *facts, struct gfs_plan **out, struct gfs_err *err);
struct gfs_plan *gfs_plan_free(struct gfs_plan *plan);

/* "key=value" lines of a goosefs-site.properties. */
void gfs_properties_print(const struct gfs_kvs *kvs, struct gfs_buf *out);

/* The key of a node label of a runtime: `prefix` ("fluid.io/s-") and NS-NAME. What comes after the
 * slash has at most 63 characters; a longer name is cut and told apart by its hash, so that plugin
 * and controllers compute the same key from namespace and name alone. */
#define GFS_LABEL_KEY_MAX 320 /* with NUL */
void gfs_label_key(const char *prefix, const char *ns, const char *name,
                   char out[GFS_LABEL_KEY_MAX]);

/* The name of a data set's volume: "NS-NAME". Data set "c" of "a-b" and "b-c" of "a" have the same one;
 * `taken`: the other one has it, and this one's ends with a hash of its namespace and name. */
#define GFS_VOLUME_NAME_MAX 384 /* with NUL */
void gfs_volume_name(const char *ns, const char *name, bool taken, char out[GFS_VOLUME_NAME_MAX]);

#ifdef __cplusplus
}
#endif
#endif
