/* Inside desired/: the plan while it is being built. */
#ifndef GFSI_CONTROLLER_DESIRED_PRIV_H
#define GFSI_CONTROLLER_DESIRED_PRIV_H

#include <gfs/controller/desired.h>

#define GFSI_PLAN_SUFFIX_SIZE 6

/* The suffix of pod `index` of `owner` in `ns`: five characters of Kubernetes' alphabet, which has
 * no vowels and no look-alikes. `salt` > 0 gives others, when two collide. */
void gfsi_plan_suffix(const char *ns, const char *owner, int index, unsigned salt,
                      char out[GFSI_PLAN_SUFFIX_SIZE]);

struct gfsi_plan_build {
    struct gfs_plan *plan;
    const struct gfs_object *dataset;
    const struct gfs_object *runtime;
    const struct gfs_facts *facts;
    struct gfs_err *err;
    int error;                     /* sticky */
    const char *journal_addresses; /* "hbase-master-0:26002,..." */
    const char *rpc_addresses;
    const char *local_roots; /* ",/a,/b": directories that are origins */
};

/* ---- build.c: memory of the plan; a failure is sticky ---- */
/* A text as printf makes it; "" when out of memory. */
#define gfsi_plan_textf(b, ...) gfsi_plan_text((b), gfs_arena_printf((b)->plan->arena, __VA_ARGS__))
const char *gfsi_plan_text(struct gfsi_plan_build *b, char *text);
void *gfsi_plan_zalloc(struct gfsi_plan_build *b, size_t size);

/* Adds, or replaces the value of a key that is there. */
void gfsi_plan_kvs_put(struct gfsi_plan_build *b, struct gfs_kvs *kvs, const char *key,
                       const char *value);
void gfsi_plan_kvs_merge(struct gfsi_plan_build *b, struct gfs_kvs *kvs,
                         const struct gfs_kvs *from);

/* The directory of a pod's own data. */
const char *gfsi_plan_pod_dir(struct gfsi_plan_build *b, const struct gfs_pod *pod,
                              const char *leaf);
void gfsi_plan_pod_add_dir(struct gfsi_plan_build *b, struct gfs_pod *pod, const char *dir);

/* properties.c */
void gfsi_plan_ports_choose(struct gfsi_plan_build *b);
const char *gfsi_plan_socket_dir(struct gfsi_plan_build *b);
void gfsi_plan_properties_master(struct gfsi_plan_build *b, struct gfs_pod *pod);
void gfsi_plan_properties_worker(struct gfsi_plan_build *b, struct gfs_pod *pod);
void gfsi_plan_properties_client(struct gfsi_plan_build *b, struct gfs_kvs *out);

/* origins.c: claims and local_roots, from the mounts; then for a master's or worker's properties. */
void gfsi_plan_origins(struct gfsi_plan_build *b);
void gfsi_plan_allow_origins(struct gfsi_plan_build *b, struct gfs_kvs *kvs);

/* volume.c */
void gfsi_plan_volume(struct gfsi_plan_build *b);

#endif
