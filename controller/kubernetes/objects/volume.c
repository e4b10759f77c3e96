/* PersistentVolume and claim of a data set: volume.yaml. */
#include <string.h>

#include "kubernetes/objects/objects.h"
#include "kubernetes/objects/template.h"

/* `longest`: values beyond are left out, as labels have a maximum. */
static json_t *kvs_json(const struct gfs_kvs *kvs, size_t longest)
{
    json_t *out = json_object();

    for (size_t i = 0; i < kvs->n; i++) {
        if (strlen(kvs->items[i].value) <= longest) {
            json_object_set_new(out, kvs->items[i].key, json_string(kvs->items[i].value));
        }
    }

    return out;
}

static json_t *modes_json(const struct gfs_volume *v)
{
    json_t *modes = json_array();

    for (size_t i = 0; i < v->n_access_modes; i++) {
        json_array_append_new(modes, json_string(v->access_modes[i]));
    }

    return modes;
}

json_t *gfsi_kube_node_selector(const json_t *terms, json_t *selector)
{
    json_t *list = json_array_size(terms) > 0 ? json_deep_copy(terms) : json_pack("[{}]");
    json_t *term = NULL;
    size_t i = 0;

    if (json_array_size(terms) == 0 && json_object_size(selector) == 0) {
        json_decref(list);
        return NULL;
    }

    json_array_foreach(list, i, term)
    {
        json_t *wanted = json_object_get(term, "matchExpressions");
        const char *key = NULL;
        json_t *value = NULL;

        if (wanted == NULL && json_object_size(selector) > 0) {
            wanted = json_array();
            json_object_set_new(term, "matchExpressions", wanted);
        }
        json_object_foreach(selector, key, value)
        {
            json_array_append_new(wanted, json_pack("{s:s, s:s, s:[O]}", "key", key, "operator",
                                                    "In", "values", value));
        }
    }

    return json_pack("{s:o}", "nodeSelectorTerms", list);
}

/* Nodes near the cache, unless clients run on every node. */
static const json_t *cache_terms(const json_t *dataset, const json_t *runtime)
{
    return json_is_true(gfs_kube_at(runtime, "spec", "fuse", "global", NULL))
               ? NULL
               : gfs_kube_at(dataset, "spec", "nodeAffinity", "required", "nodeSelectorTerms",
                             NULL);
}

static int add_metadata(const json_t *runtime, struct gfsi_kube_objects *out, struct gfs_err *err)
{
    int rc = gfsi_kube_add_metadata(runtime, out->items[0].json, err);

    return rc < 0 ? rc : gfsi_kube_add_metadata(runtime, out->items[1].json, err);
}

int gfsi_kube_volume_build(const struct gfs_plan *plan, const json_t *dataset,
                           const json_t *runtime, struct gfsi_kube_objects *out,
                           struct gfs_err *err)
{
    const struct gfs_volume *v = &plan->volume;
    json_t *nodes = gfsi_kube_node_selector(
        cache_terms(dataset, runtime), gfs_kube_at(runtime, "spec", "fuse", "nodeSelector", NULL));
    json_t *affinity = nodes != NULL ? json_pack("{s:o}", "required", nodes) : NULL;
    json_auto_t *values = json_pack(
        "{s:s, s:s, s:s, s:s, s:s, s:s, s:o, s:o, s:o, s:o*}", "namespace", v->ns, "pv", v->pv,
        "pvc", v->pvc, "driver", v->driver, "capacity", v->capacity, "request", v->request, "modes",
        modes_json(v), "labels", kvs_json(&v->labels, GFSI_KUBE_LABEL_MAX), "attributes",
        kvs_json(&v->attributes, SIZE_MAX), "affinity", affinity);
    json_auto_t *template = gfsi_kube_template(gfsi_kube_volume_yaml);

    out->n = 2;
    out->directories = NULL;
    out->items[0] = (struct gfsi_kube_object){
        .resource = &gfs_kube_persistentvolumes,
        .name = v->pv,
        .json = gfsi_kube_fill(json_object_get(template, "pv"), values),
    };
    out->items[1] = (struct gfsi_kube_object){
        .resource = &gfs_kube_persistentvolumeclaims,
        .name = v->pvc,
        .json = gfsi_kube_fill(json_object_get(template, "pvc"), values),
    };
    if (out->items[0].json == NULL || out->items[1].json == NULL) {
        gfsi_kube_objects_fini(out);
        return gfs_err_set(err, GFS_ENOMEM, "out of memory while building the volume");
    }

    int rc = add_metadata(runtime, out, err);

    if (rc < 0) {
        gfsi_kube_objects_fini(out);
    }

    return rc;
}
