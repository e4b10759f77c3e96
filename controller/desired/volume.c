/* PersistentVolume and claim: docs/reference/fluid.md. */
#include <string.h>

#include "desired/desired_priv.h"

#define ANNOTATION_SKIP "fluid.io/skip-check-mount-ready-target"

static const char *label_key(struct gfsi_plan_build *b, const char *prefix, const char *name)
{
    char key[GFS_LABEL_KEY_MAX];

    gfs_label_key(prefix, b->plan->ns, name, key);
    return gfsi_plan_textf(b, "%s", key);
}

static const char *clean_policy_name(enum gfs_clean_policy policy)
{
    switch (policy) {
    case GFS_CLEAN_ON_DEMAND: return "OnDemand";
    case GFS_CLEAN_ON_FUSE_CHANGED: return "OnFuseChanged";
    default: return "OnRuntimeDeleted";
    }
}

void gfsi_plan_volume(struct gfsi_plan_build *b)
{
    struct gfs_plan *plan = b->plan;
    struct gfs_volume *v = &plan->volume;
    const char *capacity = gfs_kvs_get(&b->dataset->annotations, GFS_ANNOTATION_CAPACITY);
    const char *skip = gfs_kvs_get(&b->runtime->annotations, ANNOTATION_SKIP);
    char pv[GFS_VOLUME_NAME_MAX];

    v->ns = plan->ns;
    gfs_volume_name(plan->ns, plan->name, b->facts->volume_taken, pv);
    v->pv = gfsi_plan_textf(b, "%s", pv);
    v->pvc = plan->name;
    v->driver = b->facts->csi_driver != NULL ? b->facts->csi_driver : GFS_CSI_DRIVER;
    v->capacity = capacity != NULL ? capacity : "100Pi";
    v->request = v->capacity;
    v->access_modes = b->dataset->dataset->access_modes;
    v->n_access_modes = b->dataset->dataset->n_access_modes;

    gfsi_plan_kvs_put(b, &v->labels, label_key(b, "fluid.io/s-", plan->name), "true");
    gfsi_plan_kvs_put(b, &v->labels, "fluid.io/dataset-id", v->pv);
    gfsi_plan_kvs_put(b, &v->labels, "fluid.io/managed-by", "fluid");

    gfsi_plan_kvs_put(b, &v->attributes, "fluid_path", plan->fuse_path);
    gfsi_plan_kvs_put(b, &v->attributes, "mount_type", GFS_FUSE_TYPE);
    gfsi_plan_kvs_put(b, &v->attributes, "runtime_name", plan->name);
    gfsi_plan_kvs_put(b, &v->attributes, "runtime_namespace", plan->ns);
    /* As the volume is called: the last user of another data set on a node takes its own label away. */
    gfsi_plan_kvs_put(b, &v->attributes, "mount_pod_node_selector_key",
                      label_key(b, "fluid.io/f-", v->pv + strlen(plan->ns) + 1));
    if (b->runtime->runtime->clean_policy != GFS_CLEAN_UNSAID) {
        gfsi_plan_kvs_put(b, &v->attributes, "fuse_clean_policy",
                          clean_policy_name(b->runtime->runtime->clean_policy));
    }
    if (plan->writable) {
        gfsi_plan_kvs_put(b, &v->attributes, "writable", "true");
    }
    if (skip != NULL) {
        gfsi_plan_kvs_put(b, &v->attributes, ANNOTATION_SKIP, skip);
    }
}
