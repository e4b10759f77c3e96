/* The objects users write, typed: Dataset, GooseFSRuntime, DataLoad and DataProcess of
 * data.fluid.io/v1alpha1.
 *
 * Read from a file or from what the API server has; validated as a whole, so that an object that
 * reaches the controllers can be acted on. Unknown fields are warnings: the API server would prune
 * them too. The object lists known fields that have no effect, so that its user can be told.
 * Texts and arrays live as long as the object.
 *
 * Limits: those of lib/yaml for files, 64 mounts, 8 paths in a tier, 64 targets of a load.
 *
 * Thread: an object is read-only once parsed. */
#ifndef GFS_CONTROLLER_OBJECT_H
#define GFS_CONTROLLER_OBJECT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <gfs/base/arena.h>
#include <gfs/base/err.h>
#include <gfs/controller/cron.h>
#include <gfs/controller/diag.h>
#include <gfs/yaml/yaml.h>

#ifdef __cplusplus
extern "C" {
#endif

#define GFS_DATASET_MAX_MOUNTS 64
#define GFS_TIER_MAX_PATHS     8
#define GFS_TIER_MAX_LEVELS    3 /* MEM, SSD, HDD: one level each */
#define GFS_MASTERS_MAX        7 /* voters of one Raft group */
#define GFS_WORKERS_MAX        1000
#define GFS_DEFAULT_MEM_PATH   "/dev/shm"
#define GFS_OBJECT_NAME_MAX    50 /* "NAME-worker-xxxxx" has to fit into a DNS label of 63 */

struct gfs_kv {
    const char *key;
    const char *value;
};

struct gfs_kvs {
    struct gfs_kv *items;
    size_t n;
};

/* NULL when absent. */
const char *gfs_kvs_get(const struct gfs_kvs *kvs, const char *key);
/* Adds an entry, or replaces the value of the one with that key. The texts are borrowed, the entries are
 * in `arena`. NULL: out of memory. */
struct gfs_kv *gfs_kvs_set(struct gfs_kvs *kvs, struct gfs_arena *arena, const char *key,
                           const char *value);

/* Where a cluster's pods have Secrets as files: GFS_SECRETS_DIR/SECRET/KEY. */
#define GFS_SECRETS_DIR "/etc/fluid/secrets"

/* Where masters and workers of a cluster have the data set's PersistentVolumeClaims:
 * GFS_CLAIMS_DIR/CLAIM. */
#define GFS_CLAIMS_DIR "/underFSStorage"
/* ... and backups of a namespace. */
#define GFS_BACKUP_DIR "/backup"

/* "dataset://NS/NAME/PATH"; name NULL: none. */
struct gfs_reference {
    const char *ns, *name;
    const char *path; /* without the first slash; "": all of it */
};

/* Where a backup of the masters' namespace is: "pvc://CLAIM/PATH" or "local:///PATH". */
struct gfs_location {
    const char *text;  /* as written; NULL: none */
    const char *claim; /* NULL: a directory of nodes */
    const char
        *path; /* of the node, normalised; in the claim without the first slash, "": all of it */
};

/* spec.mounts[] */
struct gfs_dataset_mount {
    const char *mount_point; /* as written: "https://host/path/", "pvc://CLAIM/path" */
    const char *origin;      /* what masters mount: the same, or a directory, "file:///path" */
    const char *claim;       /* of pvc://; else NULL */
    const char *name;
    const char *path; /* in the namespace of the masters: spec's path, else "/" + name */
    bool read_only;
    bool writable; /* the data set is, and this is not read_only */
    bool
        for_all; /* writable, and for every user who may read: set in a cluster, where a claim decides */
    bool shared;
    struct gfs_kvs options; /* sharedOptions first; never printed */
    /* encryptOptions, sharedEncryptOptions first: option to "SECRET/KEY". They win over options. */
    struct gfs_kvs secrets;
    struct gfs_reference reference; /* of dataset:// */
};

/* spec.owner, spec.runAs */
struct gfs_user {
    bool given;
    int uid, gid;
    const char *name; /* NULL: not said */
};

struct gfs_dataset {
    struct gfs_dataset_mount *mounts;
    size_t n_mounts;
    const char **access_modes; /* ReadOnlyMany unless given; those that write come first */
    bool writable;             /* one of them writes */
    size_t n_access_modes;
    const char *placement;      /* "Exclusive" or "Shared" */
    struct gfs_user owner;      /* the owner that all files are shown with */
    struct gfs_location backup; /* spec.dataRestoreLocation: the masters begin with it */
    const char *backup_node;    /* that has it; NULL: not said */
};

/* What it refers to, when it has no cache of its own; else NULL. */
const struct gfs_reference *gfs_dataset_reference(const struct gfs_dataset *dataset);

enum gfs_medium { GFS_MEDIUM_MEM, GFS_MEDIUM_SSD, GFS_MEDIUM_HDD };

const char *gfs_medium_name(enum gfs_medium medium);

/* spec.tieredstore.levels[] */
struct gfs_tier {
    enum gfs_medium medium;
    bool in_pod; /* volumeType emptyDir: gone with the pod */
    const char *paths[GFS_TIER_MAX_PATHS];
    uint64_t quotas[GFS_TIER_MAX_PATHS]; /* bytes, one per path */
    size_t n_paths;
    double high; /* watermarks, 0..1 */
    double low;
    const char *high_text; /* as written, for the properties */
    const char *low_text;
};

struct gfs_component {
    int replicas;
    bool replicas_said;        /* false: it is the default */
    struct gfs_kvs properties; /* spec.X.properties */
    struct gfs_kvs options;    /* properties, from spec.X.env */
    struct gfs_kvs env;        /* the rest of it that may reach the program */
};

enum gfs_clean_policy {
    GFS_CLEAN_UNSAID, /* the node plugin decides */
    GFS_CLEAN_ON_RUNTIME_DELETED,
    GFS_CLEAN_ON_DEMAND,
    GFS_CLEAN_ON_FUSE_CHANGED
};

struct gfs_runtime {
    struct gfs_component master; /* replicas odd, 1..GFS_MASTERS_MAX */
    struct gfs_component worker; /* replicas is spec.replicas */
    struct gfs_component fuse;
    struct gfs_kvs fuse_options; /* properties, from spec.fuse.args and spec.fuse.env */
    bool fuse_global;            /* a client on every node; false: where a pod uses the data set */
    bool fuse_global_said;       /* spec.fuse.global is there */
    enum gfs_clean_policy clean_policy;
    struct gfs_tier tiers[GFS_TIER_MAX_LEVELS]; /* fastest first */
    size_t n_tiers;
    bool tiers_said;           /* false: they are the default */
    struct gfs_kvs properties; /* spec.properties, all components */
    int data_replicas;         /* spec.data.replicas, >= 1 */
    struct gfs_user run_as;
};

/* Gives a runtime that names no tiers a disk at `path` (borrowed), where workers put dirty files. The tier in memory stays, with
 * any dirty files in it. False: the runtime names its tiers or has its disk, and stays as it is. */
bool gfs_runtime_add_default_disk(struct gfs_runtime *runtime, const char *path);

/* A part of the data set, and on how many workers it is wanted. */
struct gfs_load_target {
    const char *path; /* of the masters' namespace */
    int copies;
};
#define GFS_LOAD_TARGETS_MAX 64

/* Annotation of a DataLoad: the most that it asks of origins, "100Mi". */
#define GFS_ANNOTATION_RATE "goosefs.data.fluid.io/bytes-per-second"

#define GFS_PROCESS_NAME_MAX 49 /* of a DataProcess: "NAME-processor-job" is a label of its pods */

/* What a DataLoad, a DataProcess or a DataBackup asks for. */
struct gfs_operation {
    const char *dataset;    /* in the operation's own namespace */
    struct gfs_location to; /* of a DataBackup */
    const char *after_kind; /* the operation that comes before, "DataLoad"; NULL: none */
    const char *after_name;
    bool repeats; /* by the schedule */
    struct gfs_cron schedule;
    int keep_s; /* it is deleted so long after its end; -1: never */
    /* Of a DataLoad: */
    const struct gfs_load_target *targets; /* at least one */
    size_t n_targets;
    bool refresh;         /* the origin is listed anew first */
    uint64_t bytes_per_s; /* 0: no limit */
};

/* Those from GFS_KIND_LOAD on are operations. */
enum gfs_object_kind {
    GFS_KIND_DATASET,
    GFS_KIND_RUNTIME,
    GFS_KIND_LOAD,
    GFS_KIND_PROCESS,
    GFS_KIND_BACKUP,
};
#define GFS_KINDS 5

struct gfs_kind_names {
    const char *kind;     /* "GooseFSRuntime" */
    const char *singular; /* "goosefsruntime" */
};
const struct gfs_kind_names *gfs_object_kind_names(enum gfs_object_kind kind);

/* A field that says something and has no effect. */
struct gfs_ignored {
    const char *path; /* "spec.master.jvmOptions" */
    const char *why;
    bool in_cluster;         /* there too; false: on one machine only */
    struct gfs_yaml_mark at; /* of its key; 0: the object is from no file */
    struct gfs_ignored *next;
};

struct gfs_object {
    struct gfs_arena *arena;
    json_t *tree; /* what it was read from */
    enum gfs_object_kind kind;
    const char *name;
    const char *ns;
    struct gfs_kvs annotations; /* of Fluid */
    /* Of one from a file: all of it, compact, keys sorted. Equal texts are equal objects. */
    const char *json;
    struct gfs_dataset *dataset; /* for GFS_KIND_DATASET */
    struct gfs_runtime *runtime; /* for GFS_KIND_RUNTIME */
    struct gfs_operation *operation;
    struct gfs_ignored *ignored;
};

/* From an object of the API server, of which it keeps a reference. GFS_EINVAL with the first
 * mistake; GFS_ENOMEM. */
int gfs_object_read(json_t *json, struct gfs_object **out, struct gfs_err *err);
struct gfs_object *gfs_object_free(struct gfs_object *object);

/* Adds the name node settings in a ConfigMap's core-site.xml and hdfs-site.xml to the Dataset's HDFS mounts. A mount's own
 * options win. What cannot be read is added to the ignored fields of `runtime`, with file and line. GFS_ENOMEM. */
int gfs_dataset_add_hadoop(struct gfs_object *object, struct gfs_object *runtime,
                           const json_t *config_map, struct gfs_err *err);
/* Mounts on HDFS that name no user read it as the user that the runtime runs as. GFS_ENOMEM. */
int gfs_dataset_add_user(struct gfs_object *object, const struct gfs_object *runtime,
                         struct gfs_err *err);
bool gfs_mount_is_hdfs(const struct gfs_dataset_mount *mount);

/* Adds a field that has no effect in this cluster. Without memory it is left out. */
void gfs_object_ignore(struct gfs_object *object, const char *path, const char *why, ...)
    __attribute__((format(printf, 3, 4)));
/* The fields without effect, in a cluster or on one machine. As one text, "" when there are none:
 * "spec.a, spec.b (WHY); spec.c (WHY)"; and as warnings about a file, one a line. */
void gfs_object_ignored(const struct gfs_object *object, bool cluster, char out[GFS_ERR_TEXT_MAX]);
void gfs_object_warn(const struct gfs_object *object, bool cluster, const char *file, FILE *out);

struct gfs_manifest {
    struct gfs_object *objects[GFS_YAML_MAX_DOCS];
    size_t n;
};

/* Parses `text`, named `file` in messages. `default_ns` is for objects that name no namespace.
 * Returns 0 and *out (free with gfs_manifest_free), possibly with warnings in `diags`; GFS_EINVAL
 * when there is an error in `diags`, and nothing is returned then; GFS_ENOMEM. */
int gfs_manifest_parse(const char *text, size_t len, const char *default_ns,
                       struct gfs_diags *diags, struct gfs_manifest **out);
struct gfs_manifest *gfs_manifest_free(struct gfs_manifest *manifest);

/* The same with errors and warnings printed to `findings`, from memory and from a file ("-":
 * standard input). */
int gfs_manifest_read(const char *text, size_t len, const char *name, const char *default_ns,
                      FILE *findings, struct gfs_manifest **out, struct gfs_err *err);
int gfs_manifest_load(const char *file, const char *default_ns, FILE *findings,
                      struct gfs_manifest **out, struct gfs_err *err);

/* Takes object i out: the caller frees it. */
struct gfs_object *gfs_manifest_take(struct gfs_manifest *manifest, size_t i);

#ifdef __cplusplus
}
#endif
#endif
