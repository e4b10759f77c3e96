/* Tables of fields: which an object has, how each is read, which have no effect. */
#ifndef GFSI_CONTROLLER_FIELDS_PRIV_H
#define GFSI_CONTROLLER_FIELDS_PRIV_H

#include <gfs/controller/object.h>

struct gfsi_plan_ctx {
    struct gfs_diags *diags;
    const struct gfs_yaml *file; /* where everything stands; NULL: the object is the API server's */
    struct gfs_arena *arena;     /* of the object */
    enum gfs_object_kind kind;
    struct gfs_ignored **ignored; /* where its next one goes */
    bool nomem;                   /* sticky */
    bool foreign;                 /* the file has objects that are none of ours */
};

/* A value, and where it is: member `key`, or item `index`, of `in`. */
struct gfsi_plan_node {
    struct gfsi_plan_ctx *ctx;
    const char *path; /* for messages: "spec.master.replicas" */
    json_t *json;
    const json_t *in; /* NULL: document `index` of the file */
    const char *key;
    size_t index;
};

/* Fills *out; false when the value is wrong, and a finding says so. */
typedef bool (*gfsi_plan_read_fn)(const struct gfsi_plan_node *node, void *out);

struct gfsi_plan_field {
    const char *name;
    size_t at;                            /* where `out` of a reader lies in the struct */
    gfsi_plan_read_fn read;               /* NULL: it is read elsewhere, or not at all */
    const struct gfsi_plan_field *fields; /* instead: an object with these */
    const char *no_effect;                /* why it has none */
    const char *alone;                    /* ... on one machine; in a cluster it has one */
};

/* Reads an object through a table that ends with {NULL}. Unknown fields are warnings. A null counts
 * as an absent field, as for the API server. */
bool gfsi_plan_read_fields(const struct gfsi_plan_node *node, const struct gfsi_plan_field *table,
                           void *out);

/* Findings: errors stand at the value, warnings at its key. */
void gfsi_plan_error(const struct gfsi_plan_node *node, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));
void gfsi_plan_warn(const struct gfsi_plan_node *node, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));

/* The value has no effect: gfs_object.ignored. */
void gfsi_plan_ignore(const struct gfsi_plan_node *node, bool in_cluster, const char *why);

/* Memory of the object; a failure is remembered in the context. */
void *gfsi_plan_alloc(struct gfsi_plan_ctx *ctx, size_t size);

/* Member `key` of an object; its json is NULL when there is none, or a null. */
struct gfsi_plan_node gfsi_plan_member(const struct gfsi_plan_node *node, const char *key);
struct gfsi_plan_node gfsi_plan_item(const struct gfsi_plan_node *list, size_t i, const char *path);
/* Whether it is a list of at most `max`; a finding when not. */
bool gfsi_plan_is_list(const struct gfsi_plan_node *node, size_t max);

/* "an object" as people who write YAML call it: "a mapping", "a list", "text", "nothing". */
const char *gfsi_plan_describe(const json_t *json);

/* Readers of a const char *. They may replace a number or boolean in the tree: node->json is invalid afterwards. text.c */
bool gfsi_plan_read_text(const struct gfsi_plan_node *node, void *out); /* no control characters */
bool gfsi_plan_read_quantity(const struct gfsi_plan_node *node, void *out); /* ... or a number */
bool gfsi_plan_read_lines(const struct gfsi_plan_node *node, void *out);    /* any text */

/* Other readers. */
bool gfsi_plan_read_bool(const struct gfsi_plan_node *node, void *out);
bool gfsi_plan_read_int(const struct gfsi_plan_node *node, const char *must, int min, int max,
                        int *out);

/* "100Gi" in an annotation. False: it is no size, or 0. */
bool gfsi_plan_parse_size(const char *text, uint64_t *out);

#define GFSI_KVS_MAX 256 /* entries of one map of texts */

/* Objects whose members are texts, into a struct gfs_kvs. Keys that it has already are replaced. */
bool gfsi_plan_read_kvs(const struct gfsi_plan_node *node, void *out);
/* For what is written into a properties file: no control characters, no '=' or ':' in keys. */
bool gfsi_plan_read_properties(const struct gfsi_plan_node *node, void *out);
/* Into a struct gfs_user. client.c */
bool gfsi_plan_read_user(const struct gfsi_plan_node *node, void *out);
/* spec.fuse.env and spec.fuse.args, as far as the client has such an option: into a struct gfs_kvs of
 * properties. client.c */
bool gfsi_plan_read_client_env(const struct gfsi_plan_node *node, void *out);
/* The same of spec.master.env and spec.worker.env, into a struct gfs_component; it also gets the few variables that
 * reach the program. client.c */
bool gfsi_plan_read_master_env(const struct gfsi_plan_node *node, void *out);
bool gfsi_plan_read_worker_env(const struct gfsi_plan_node *node, void *out);
bool gfsi_plan_read_client_args(const struct gfsi_plan_node *node, void *out);
/* encryptOptions: option to "SECRET/KEY". secrets.c */
bool gfsi_plan_read_secrets(const struct gfsi_plan_node *node, void *out);
/* The name of a Secret, its key, or a claim, as the API server checks them; they become names of files. */
bool gfsi_plan_is_word(const char *text);
void gfsi_plan_kvs_set(struct gfsi_plan_ctx *ctx, struct gfs_kvs *kvs, const char *key,
                       const char *value);

/* The specs; the json of `spec` is NULL when there is none. */
struct gfs_dataset *gfsi_plan_read_dataset(const struct gfsi_plan_node *spec);
struct gfs_runtime *gfsi_plan_read_runtime(const struct gfsi_plan_node *spec);
/* `object` has its metadata already. operation.c */
struct gfs_operation *gfsi_plan_read_load(const struct gfsi_plan_node *spec,
                                          const struct gfs_object *object);
struct gfs_operation *gfsi_plan_read_process(const struct gfsi_plan_node *spec,
                                             const struct gfs_object *object);
struct gfs_operation *gfsi_plan_read_backup(const struct gfsi_plan_node *spec,
                                            const struct gfs_object *object);
/* The first reads the URL into a const char *; the second fills what follows from it. mount_point.c */
bool gfsi_plan_read_mount_point(const struct gfsi_plan_node *node, void *out);
void gfsi_plan_read_origin(const struct gfsi_plan_node *node, struct gfs_dataset_mount *mount);
/* Into a struct gfs_location. location.c */
bool gfsi_plan_read_location(const struct gfsi_plan_node *node, void *out);
/* spec.dataRestoreLocation, into a struct gfs_dataset. location.c */
extern const struct gfsi_plan_field gfsi_plan_restore[];
/* spec.tieredstore, into a struct gfs_runtime. tiers.c */
extern const struct gfsi_plan_field gfsi_plan_tieredstore[];
void gfsi_plan_default_tier(struct gfs_runtime *out);

#endif
