/* A plan as the objects an API server takes, from runtime.yaml and volume.yaml: pure, the same input
 * gives the same JSON.
 *
 *   headless Service NAME-master-i      names of the masters; also while they are not ready
 *   ConfigMap NAME-config               goosefs-site.properties of masters, workers and clients
 *   StatefulSet NAME-master             journals on claims: journal.h; NAME-m for a long name
 *   PodDisruptionBudget NAME-master     a majority keeps running; a single master while it is needed
 *   PodDisruptionBudget NAME-worker     one at a time
 *   NetworkPolicy NAME-master, NAME-worker
 *   ReplicaSet NAME-worker              pods NAME-worker-xxxxx, one per node
 *   DaemonSet NAME-fuse                 pods NAME-fuse-xxxxx: the client, or its configuration
 *   PersistentVolume NS-NAME, PersistentVolumeClaim NAME
 *
 * Labels, attributes and names are Fluid's: docs/reference/fluid.md. */
#ifndef GFSI_CONTROLLER_KUBE_OBJECTS_H
#define GFSI_CONTROLLER_KUBE_OBJECTS_H

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/err.h>
#include <gfs/controller/desired.h>
#include <gfs/kube/resources.h>

#define GFSI_KUBE_OBJECTS_MAX (GFS_MASTERS_MAX + GFS_TIER_MAX_LEVELS * GFS_TIER_MAX_PATHS + 11)
#define GFSI_KUBE_LABEL_MAX   63 /* characters of a label's value */
#define GFSI_KUBE_HOSTNAME    "kubernetes.io/hostname"
#define GFSI_KUBE_REVISION    "goosefs.data.fluid.io/revision" /* annotation of pods */
#define GFSI_KUBE_HOME        "goosefs.data.fluid.io/home"     /* ... of workers: gfs_plan.home */
/* Annotations of a runtime's sets and pods. Pods in which they differ cannot speak with each other. */
#define GFSI_KUBE_TLS            "goosefs.data.fluid.io/tls" /* gfs_plan.tls_dir; none: plain text */
#define GFSI_KUBE_PROTOCOL_LEVEL "goosefs.data.fluid.io/protocol-level"
/* Annotation of the masters' set: "MASTERS,WORKERS", as chosen for a runtime that does not name both numbers. */
#define GFSI_KUBE_DEFAULT_REPLICAS "goosefs.data.fluid.io/default-replicas"
/* Label of a data set's volume: "true" while it may have or get dirty files, else "false". None: it never took writes, or
 * an earlier release serves it. */
#define GFSI_KUBE_UNSAVED "goosefs.data.fluid.io/unsaved"
/* Label of a runtime's objects in the controller's namespace: the runtime's namespace. */
#define GFSI_KUBE_TENANT "goosefs.data.fluid.io/namespace"

static inline const char *gfsi_kube_label(const json_t *object, const char *key)
{
    return gfs_kube_text(object, "metadata", "labels", key, NULL);
}

static inline const char *gfsi_kube_annotation(const json_t *object, const char *key)
{
    return gfs_kube_text(object, "metadata", "annotations", key, NULL);
}

/* The protocol level of a set or pod. Controllers up to 0.3.0 wrote none. */
static inline long gfsi_kube_level_of(const json_t *object)
{
    const char *text = gfsi_kube_annotation(object, GFSI_KUBE_PROTOCOL_LEVEL);

    return text[0] != '\0' ? strtol(text, NULL, 10) : 1;
}

static inline bool gfsi_kube_deleting(const json_t *object)
{
    return gfs_kube_at(object, "metadata", "deletionTimestamp", NULL) != NULL;
}

/* Whether a pod has ended, well or not. */
static inline bool gfsi_kube_ended(const json_t *pod)
{
    const char *phase = gfs_kube_text(pod, "status", "phase", NULL);

    return strcmp(phase, "Succeeded") == 0 || strcmp(phase, "Failed") == 0;
}

#define GFSI_KUBE_JOURNAL_ROOT "/var/lib/goosefs"

struct gfsi_kube_place {
    const char *system_ns;     /* this controller's own; "fluid-system" */
    const char *image;         /* this controller's, and of runtimes that name none */
    const char *mount_root;    /* "/runtime-mnt" on every node */
    const char *journal_root;  /* on the nodes; "/var/lib/goosefs" */
    const char *allowed_paths; /* see gfs_kubernetes_opts */
    const char *allowed_images;
    const char *selinux_type;     /* NULL or "": the container runtime's default */
    const char *priority_class;   /* of masters and workers; NULL or "": none */
    const char *pull_secrets;     /* names, separated by commas; NULL or "": none */
    const char *default_replicas; /* GFSI_KUBE_DEFAULT_REPLICAS; NULL or "": none */
    bool launch_pod;              /* clients run in their own pods; false: in the keeper's */
    bool restricted;              /* the runtime's namespace enforces Pod Security: restricted.h */
    const json_t
        *bounds; /* of the runtime's namespace, bounds.h; NULL: pods get no default resources */
};

struct gfsi_kube_object {
    const struct gfs_kube_resource *resource;
    const char *name; /* borrowed from json */
    json_t *json;
    bool applied; /* by gfsi_kube_apply_all() */
};

struct gfsi_kube_objects {
    struct gfsi_kube_object items[GFSI_KUBE_OBJECTS_MAX];
    size_t n;
    json_t
        *directories; /* the claims among them that stand for directories of nodes: {NAME: PATH} */
};

/* `dataset` and `runtime` as the API server gave them: fields only a cluster knows (selectors,
 * tolerations, resources) and the owner's uid are read from there. GFS_ENOMEM, GFS_EINVAL. */
int gfsi_kube_objects_build(const struct gfs_plan *plan, const json_t *dataset,
                            const json_t *runtime, const struct gfsi_kube_place *place,
                            struct gfsi_kube_objects *out, struct gfs_err *err);
void gfsi_kube_objects_fini(struct gfsi_kube_objects *objects);
/* The first of a kind that is among them. */
const struct gfsi_kube_object *gfsi_kube_object_of(const struct gfsi_kube_objects *objects,
                                                   const struct gfs_kube_resource *resource);

/* A node selector: `terms` of the data set, each with what `selector` asks for; NULL when neither asks. The terms are
 * alternatives, so each has to carry the selector. volume.c */
json_t *gfsi_kube_node_selector(const json_t *terms, json_t *selector);

/* PV and PVC alone: they come when the data set is ready to be bound. The PV is for nodes where the
 * cache may be and clients may run: spec.nodeAffinity of the data set, spec.fuse.nodeSelector.
 * volume.c */
int gfsi_kube_volume_build(const struct gfs_plan *plan, const json_t *dataset,
                           const json_t *runtime, struct gfsi_kube_objects *out,
                           struct gfs_err *err);

/* Adds what the runtime's annotation data.fluid.io/metadataList has for an object of that kind, the volume or the claim.
 * NULL: only checks it. GFS_EINVAL, GFS_EPERM: with what is wrong. metadata.c */
int gfsi_kube_add_metadata(const json_t *runtime, json_t *object, struct gfs_err *err);
/* Notes what that annotation asks for without effect. */
void gfsi_kube_note_metadata(struct gfs_object *runtime);

/* Whether this controller has written the object for the runtime NS/NAME: it has our label, and as owner,
 * claim or volume what only that runtime's have. All others are left alone. own.c */
bool gfsi_kube_is_own(const json_t *object, const char *ns, const char *name);

/* The namespace of the runtime that an object is for: its own, or the one that an object of `system_ns` names. */
const char *gfsi_kube_tenant(const json_t *object, const char *system_ns);

/* The Secret in the controller's namespace with all certificates of a runtime, or with the clients' alone. */
void gfsi_kube_certificates_name(const char *ns, const char *name, bool of_clients,
                                 char out[GFS_KUBE_NAME_MAX + 1]);

/* GFS_EPERM, with what the user can do, when the runtime names a directory of nodes that it may not use. allowed.c */
int gfsi_kube_check_paths(const json_t *runtime, const struct gfs_object *parsed,
                          const struct gfsi_kube_place *place, struct gfs_err *err);
/* The same for one directory, of which a data set NS/NAME uses NS/NAME only. */
int gfsi_kube_check_path(const char *path, const struct gfsi_kube_place *place,
                         struct gfs_err *err);
/* An allowed directory of nodes for the dirty files of a runtime that names no tiers: that of its journals, or else the first
 * that is allowed by name. A new reference; NULL: there is none. */
json_t *gfsi_kube_default_disk(const json_t *runtime, const struct gfsi_kube_place *place);
/* Whether pods of runtimes may run this image. */
bool gfsi_kube_may_use(const char *image, const struct gfsi_kube_place *place);
/* Adds to gfs_object.ignored what has no effect in this very cluster. */
void gfsi_kube_note_ignored(struct gfs_object *runtime, const struct gfsi_kube_place *place);
/* Shrinks the tiers in memory of a runtime to what a worker within `bounds` can hold, and notes that in the object. resources.c */
void gfsi_kube_fit_cache(struct gfs_object *object, const json_t *bounds);
/* Gives the containers of a Job's pod the requests and limits that they leave open and a quota may demand. resources.c */
void gfsi_kube_fit_job(json_t *pod, const json_t *bounds);
/* Prefix of the label of nodes whose disks may have written files of a runtime. */
#define GFSI_KUBE_WRITTEN "fluid.io/w-"

/* ... of the nodes that its workers had when they were last replaced together. */
#define GFSI_KUBE_RETURN "fluid.io/r-"

/* ... and of the one node whose pods have a volume that is ReadWriteOnce. */
#define GFSI_KUBE_ONCE "fluid.io/o-"

#define GFSI_KUBE_MODES_FIXED "spec.accessModes can't change while the data set has a volume"

/* GFS_EPERM when the access modes can't be had: workers would lose what is written with their pods, or the
 * data set has a `volume` (NULL: none) with others. */
int gfsi_kube_check_writes(const struct gfs_plan *plan, const json_t *volume, struct gfs_err *err);

/* The image that `version`, spec.goosefsVersion or spec.fuse, names; NULL: none. */
json_t *gfsi_kube_named_image(const json_t *version);
/* Adds <image> and <pull_policy> of a role to the values of a template. `runtime` is the runtime's spec. */
void gfsi_kube_add_image(const json_t *runtime, enum gfs_role role,
                         const struct gfsi_kube_place *place, json_t *values);
/* Adds <selinux>, the place's seLinuxOptions, to the values of a template. */
void gfsi_kube_add_selinux(const struct gfsi_kube_place *place, json_t *values);
/* The same for <priority_class>. */
void gfsi_kube_add_priority(const struct gfsi_kube_place *place, json_t *values);

/* [{"name": NAME}] of the place's pull_secrets. */
json_t *gfsi_kube_pull_secrets(const struct gfsi_kube_place *place);
json_t *gfsi_kube_host_volume(const char *name, const char *path);

/* A text's hash in hexadecimal: tells revisions apart. */
void gfsi_kube_hash(const char *text, char out[17]);

/* "default/hbase" -> what masters are called by pods of other namespaces:
 * "hbase-master-0.default:26000,...". NULL when out of memory; the caller frees. */
char *gfsi_kube_master_addresses(const struct gfs_plan *plan);
#endif
