#include "kubernetes/objects/room.h"

#include <stdio.h>
#include <string.h>

#include <gfs/base/str.h>

#include "kubernetes/objects/bounds.h"

/* ---- nodes: "Assigning Pods to Nodes" and "Taints and Tolerations" of kubernetes.io ---- */

static bool has_value(const json_t *values, const json_t *value)
{
    for (size_t i = 0; i < json_array_size(values); i++) {
        if (json_equal(json_array_get(values, i), value)) {
            return true;
        }
    }

    return false;
}

static bool to_number(const json_t *text, int64_t *out)
{
    return json_is_string(text) &&
           gfs_parse_i64(json_string_value(text), INT64_MIN, INT64_MAX, out) == 0;
}

static bool meets(const json_t *labels, const json_t *requirement)
{
    const json_t *value = json_object_get(labels, gfs_kube_text(requirement, "key", NULL));
    const json_t *values = json_object_get(requirement, "values");
    const char *op = gfs_kube_text(requirement, "operator", NULL);
    int64_t have = 0;
    int64_t bound = 0;

    if (strcmp(op, "In") == 0 || strcmp(op, "NotIn") == 0) {
        return has_value(values, value) == (strcmp(op, "In") == 0);
    }
    if (strcmp(op, "Exists") == 0 || strcmp(op, "DoesNotExist") == 0) {
        return (value != NULL) == (strcmp(op, "Exists") == 0);
    }

    return to_number(value, &have) && to_number(json_array_get(values, 0), &bound) &&
           (strcmp(op, "Gt") == 0 ? have > bound : strcmp(op, "Lt") == 0 && have < bound);
}

static bool meets_all(const json_t *labels, const json_t *requirements)
{
    for (size_t i = 0; i < json_array_size(requirements); i++) {
        if (!meets(labels, json_array_get(requirements, i))) {
            return false;
        }
    }

    return true;
}

/* The terms are alternatives, and an empty one selects no node. */
static bool is_selected(const json_t *node, const json_t *pod_spec)
{
    json_auto_t *fields = json_pack("{s:s}", "metadata.name", gfs_kube_name(node));
    json_auto_t *selector = gfsi_kube_node_selector(
        gfs_kube_at(pod_spec, "affinity", "nodeAffinity",
                    "requiredDuringSchedulingIgnoredDuringExecution", "nodeSelectorTerms", NULL),
        json_object_get(pod_spec, "nodeSelector"));
    const json_t *terms = json_object_get(selector, "nodeSelectorTerms");

    for (size_t i = 0; i < json_array_size(terms); i++) {
        const json_t *of_labels = json_object_get(json_array_get(terms, i), "matchExpressions");
        const json_t *of_fields = json_object_get(json_array_get(terms, i), "matchFields");

        if (json_array_size(of_labels) + json_array_size(of_fields) > 0 &&
            meets_all(gfs_kube_at(node, "metadata", "labels", NULL), of_labels) &&
            meets_all(fields, of_fields)) {
            return true;
        }
    }

    return selector == NULL;
}

static bool has_same(const json_t *toleration, const json_t *taint, const char *member)
{
    return strcmp(gfs_kube_text(toleration, member, NULL), gfs_kube_text(taint, member, NULL)) == 0;
}

static bool is_tolerated(const json_t *taint, const json_t *tolerations)
{
    for (size_t i = 0; i < json_array_size(tolerations); i++) {
        const json_t *t = json_array_get(tolerations, i);

        if ((gfs_kube_text(t, "key", NULL)[0] == '\0' || has_same(t, taint, "key")) &&
            (gfs_kube_text(t, "effect", NULL)[0] == '\0' || has_same(t, taint, "effect")) &&
            (strcmp(gfs_kube_text(t, "operator", NULL), "Exists") == 0 ||
             has_same(t, taint, "value"))) {
            return true;
        }
    }

    return strcmp(gfs_kube_text(taint, "effect", NULL), "PreferNoSchedule") == 0;
}

bool gfsi_kube_node_takes(const json_t *node, const json_t *pod_spec)
{
    const json_t *taints = gfs_kube_at(node, "spec", "taints", NULL);

    for (size_t i = 0; i < json_array_size(taints); i++) {
        if (!is_tolerated(json_array_get(taints, i), json_object_get(pod_spec, "tolerations"))) {
            return false;
        }
    }

    return !json_is_true(gfs_kube_at(node, "spec", "unschedulable", NULL)) &&
           is_selected(node, pod_spec);
}

/* ---- quotas ---- */

static int scale_of(const char *resource)
{
    return gfs_str_has_suffix(resource, "cpu") ? 1000 : 1;
}

/* Saturates. */
static void add(json_t *demand, const char *resource, int64_t times, int64_t amount)
{
    int64_t sum = 0;

    if (__builtin_mul_overflow(times, amount, &sum) ||
        __builtin_add_overflow(sum, json_integer_value(json_object_get(demand, resource)), &sum)) {
        sum = INT64_MAX;
    }
    json_object_set_new(demand, resource, json_integer(sum));
}

static void add_claims(json_t *demand, int64_t n, const json_t *claim)
{
    const char *class = gfs_kube_text(claim, "spec", "storageClassName", NULL);
    const int64_t size =
        gfsi_kube_quantity(gfs_kube_at(claim, "spec", "resources", "requests", "storage", NULL), 1);
    char name[GFS_KUBE_NAME_MAX + 64];

    add(demand, "persistentvolumeclaims", n, 1);
    add(demand, "requests.storage", n, size);
    snprintf(name, sizeof(name), "%.253s.storageclass.storage.k8s.io/persistentvolumeclaims",
             class);
    add(demand, name, n, 1);
    snprintf(name, sizeof(name), "%.253s.storageclass.storage.k8s.io/requests.storage", class);
    add(demand, name, n, size);
}

/* A limit without a request is the request, too. */
static void add_pods(json_t *demand, int64_t n, const json_t *set)
{
    static const char *const names[][3] = {{"cpu", "requests.cpu", "limits.cpu"},
                                           {"memory", "requests.memory", "limits.memory"}};
    const json_t *container =
        json_array_get(gfs_kube_at(set, "spec", "template", "spec", "containers", NULL), 0);
    const json_t *claim = json_array_get(gfs_kube_at(set, "spec", "volumeClaimTemplates", NULL), 0);

    add(demand, "pods", n, 1);
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        const json_t *request = gfs_kube_at(container, "resources", "requests", names[i][0], NULL);
        const json_t *limit = gfs_kube_at(container, "resources", "limits", names[i][0], NULL);
        const int scale = scale_of(names[i][0]);

        add(demand, names[i][1], n, gfsi_kube_quantity(request != NULL ? request : limit, scale));
        add(demand, names[i][2], n, gfsi_kube_quantity(limit, scale));
    }
    if (claim != NULL) {
        add_claims(demand, n, claim);
    }
}

json_t *gfsi_kube_demand(const struct gfsi_kube_objects *objects, const json_t *bounds)
{
    json_t *demand = json_pack("{s:i, s:i, s:I}", "pods", 1, "persistentvolumeclaims", 1,
                               "requests.storage", (json_int_t)gfsi_kube_nominal_size(bounds));

    for (size_t i = 0; i < objects->n; i++) {
        const struct gfs_kube_resource *kind = objects->items[i].resource;
        const json_t *object = objects->items[i].json;

        if (kind == &gfs_kube_statefulsets || kind == &gfs_kube_replicasets) {
            add_pods(demand, json_integer_value(gfs_kube_at(object, "spec", "replicas", NULL)),
                     object);
        } else if (kind == &gfs_kube_daemonsets) {
            /* The clients of a restricted namespace run in another one. */
            add_pods(demand, gfsi_kube_label(object, GFSI_KUBE_TENANT)[0] == '\0', object);
        } else if (kind == &gfs_kube_persistentvolumeclaims) {
            add_claims(demand, 1, object);
        } else if (kind == &gfs_kube_services) {
            add(demand, "services", 1, 1);
        }
    }

    return demand;
}

/* A quota has two names for some resources. */
static const char *demand_key(const char *resource)
{
    if (gfs_str_has_prefix(resource, "count/")) {
        return resource + strlen("count/");
    }
    if (strcmp(resource, "cpu") == 0) {
        return "requests.cpu";
    }

    return strcmp(resource, "memory") == 0 ? "requests.memory" : resource;
}

bool gfsi_kube_quota_admits(const json_t *quota, const json_t *demand)
{
    const char *resource = NULL;
    json_t *hard = NULL;

    if (json_array_size(gfs_kube_at(quota, "spec", "scopes", NULL)) > 0 ||
        gfs_kube_at(quota, "spec", "scopeSelector", NULL) != NULL) {
        return true;
    }

    json_object_foreach(gfs_kube_at(quota, "spec", "hard", NULL), resource, hard)
    {
        const json_t *used = gfs_kube_at(quota, "status", "used", resource, NULL);
        const json_int_t wanted = json_integer_value(json_object_get(demand, demand_key(resource)));
        const int scale = scale_of(resource);

        if (wanted > 0 &&
            wanted > gfsi_kube_quantity(hard, scale) - gfsi_kube_quantity(used, scale)) {
            return false;
        }
    }

    return true;
}
