/* Requests and limits of a runtime's containers.
 *
 * spec.worker.resources and spec.fuse.resources are taken as Fluid means them: a limit of memory is for the process, and the
 * cache in memory comes on top. A limit of CPUs without one of memory reserves none: guides limit clients to 16
 * CPUs, on nodes that have fewer. What the runtime leaves open gets a default within the namespace's bounds. */
#include <string.h>

#include "kubernetes/objects/bounds.h"
#include "kubernetes/objects/objects_priv.h"

#define MIB (INT64_C(1) << 20)

struct resource {
    const char *name;
    int scale; /* of a quantity, to millicores or bytes */
    int64_t requests[GFS_ROLES];
    int64_t limit; /* where the namespace demands one and has no default */
};

/* Clients request nothing: a client must fit on the node where an application's pod already is. */
static const struct resource CPU = {"cpu", 1000, {50, 50, 0}, 1000};
static const struct resource MEMORY = {"memory", 1, {64 * MIB, 64 * MIB, 0}, 1024 * MIB};

static int64_t least(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

static int64_t greatest(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

/* What the worker's container is charged for files in memory. */
static int64_t cached_in_memory(const struct gfs_runtime *runtime)
{
    double bytes = 0;

    for (size_t i = 0; i < runtime->n_tiers; i++) {
        const struct gfs_tier *tier = &runtime->tiers[i];

        for (size_t k = 0; tier->medium == GFS_MEDIUM_MEM && k < tier->n_paths; k++) {
            bytes += (double)tier->quotas[k];
        }
    }

    return bytes < 0x1p60 ? (int64_t)bytes : INT64_C(1) << 60;
}

void gfsi_kube_fit_cache(struct gfs_object *object, const json_t *bounds)
{
    struct gfs_runtime *runtime = object->runtime;
    int64_t max = gfsi_kube_bound(bounds, "memory", "max");
    int64_t room = max - least(max / 2, 256 * MIB); /* the rest is the process's */
    int64_t cache = cached_in_memory(runtime);

    if (max == 0 || cache <= room ||
        gfs_kube_at(object->tree, "spec", "worker", "resources", "limits", "memory", NULL) !=
            NULL) {
        return;
    }

    for (size_t i = 0; i < runtime->n_tiers; i++) {
        struct gfs_tier *tier = &runtime->tiers[i];

        for (size_t k = 0; tier->medium == GFS_MEDIUM_MEM && k < tier->n_paths; k++) {
            tier->quotas[k] = (uint64_t)((double)tier->quotas[k] / (double)cache * (double)room);
        }
    }
    gfs_object_ignore(object, "spec.tieredstore.levels.quota",
                      "the namespace's LimitRange leaves %lld MiB for the cache in memory",
                      (long long)(room / MIB));
}

static void put(json_t *resources, const char *list, const struct resource *resource,
                int64_t amount)
{
    if (json_object_get(resources, list) == NULL) {
        json_object_set_new(resources, list, json_object());
    }
    json_object_set_new(json_object_get(resources, list), resource->name,
                        resource == &CPU && amount > 0 ? json_sprintf("%lldm", (long long)amount)
                                                       : gfsi_kube_bytes(amount));
}

/* 0: the namespace needs none. */
static int64_t default_limit(const json_t *bounds, const struct resource *resource, int64_t cache)
{
    int64_t limit = gfsi_kube_bound(bounds, resource->name, "default");
    int64_t max = gfsi_kube_bound(bounds, resource->name, "max");

    if (limit == 0 && max == 0 && gfsi_kube_bound(bounds, resource->name, "quota") == 0 &&
        gfsi_kube_bound(bounds, resource->name, "ratio") == 0) {
        return 0;
    }

    limit = greatest(limit > 0 ? limit : resource->limit,
                     gfsi_kube_bound(bounds, resource->name, "min")) +
            cache;
    return max > 0 ? least(limit, max) : limit;
}

static int64_t default_request(const json_t *bounds, const struct resource *resource,
                               int64_t wanted, int64_t limit)
{
    int64_t ratio = gfsi_kube_bound(bounds, resource->name, "ratio");
    int64_t request = greatest(wanted, gfsi_kube_bound(bounds, resource->name, "min"));

    if (ratio >= 1000) { /* one more, against rounding in the API server */
        request = greatest(request, (int64_t)((double)limit * 1000 / (double)ratio) + 1);
    }

    return limit > 0 ? least(request, limit) : request;
}

/* With a limit of the user's, Kubernetes itself makes it the request. */
static void add_defaults(json_t *resources, const json_t *bounds, const struct resource *resource,
                         enum gfs_role role, int64_t cache)
{
    const json_t *request = gfs_kube_at(resources, "requests", resource->name, NULL);
    int64_t limit = default_limit(bounds, resource, cache);

    if (gfs_kube_at(resources, "limits", resource->name, NULL) != NULL) {
        return;
    }
    if (limit > 0) {
        put(resources, "limits", resource,
            greatest(limit, gfsi_kube_quantity(request, resource->scale)));
    }
    if (request == NULL) {
        put(resources, "requests", resource,
            default_request(bounds, resource, resource->requests[role] + cache, limit));
    }
}

json_t *gfsi_kube_resources(const struct gfsi_kube_build *b, enum gfs_role role)
{
    /* Otherwise the client is in another pod: gfsi_kube_note_ignored. */
    bool runs_here = role != GFS_ROLE_FUSE || b->place->launch_pod;
    json_t *resources =
        runs_here ? json_deep_copy(gfs_kube_at(b->runtime, gfs_role_name(role), "resources", NULL))
                  : NULL;
    json_t *limits = json_object_get(resources, "limits");
    int64_t memory = gfsi_kube_quantity(json_object_get(limits, "memory"), 1);
    int64_t cache = role == GFS_ROLE_WORKER ? cached_in_memory(b->plan->runtime) : 0;

    if (role == GFS_ROLE_WORKER && memory > 0) {
        json_object_set_new(limits, "memory", json_sprintf("%lld", (long long)memory + cache));
    }
    if (role != GFS_ROLE_MASTER && memory == 0 && json_object_get(limits, "cpu") != NULL &&
        gfs_kube_at(resources, "requests", "cpu", NULL) == NULL) {
        put(resources, "requests", &CPU, 0);
    }
    if (b->place->bounds != NULL) {
        resources = resources != NULL ? resources : json_object();
        add_defaults(resources, b->place->bounds, &CPU, role, 0);
        add_defaults(resources, b->place->bounds, &MEMORY, role, cache);
    }

    return resources;
}

/* A LimitRange's default limit comes with a default request, and the API server fills in both. */
static void fit_containers(const json_t *containers, const json_t *bounds)
{
    static const struct resource *const both[] = {&CPU, &MEMORY};

    for (size_t i = 0; i < json_array_size(containers); i++) {
        json_t *container = json_array_get(containers, i);
        json_t *given = json_object_get(container, "resources");
        json_t *resources = json_is_object(given) ? json_deep_copy(given) : json_object();

        for (size_t k = 0; k < sizeof(both) / sizeof(both[0]); k++) {
            if (gfsi_kube_bound(bounds, both[k]->name, "default") == 0) {
                add_defaults(resources, bounds, both[k], GFS_ROLE_MASTER, 0);
            }
        }
        json_object_set_new(container, "resources", resources);
    }
}

void gfsi_kube_fit_job(json_t *pod, const json_t *bounds)
{
    /* Resources of the whole pod satisfy a quota, and the containers' would have to fit into them. */
    if (bounds != NULL && json_object_get(pod, "resources") == NULL) {
        fit_containers(json_object_get(pod, "initContainers"), bounds);
        fit_containers(json_object_get(pod, "containers"), bounds);
    }
}
