// What the controllers make of a Dataset and a GooseFSRuntime for an API server.
#ifndef TEST_UNIT_CONTROLLER_KUBERNETES_CLUSTER_H
#define TEST_UNIT_CONTROLLER_KUBERNETES_CLUSTER_H

#include "unit/controller/fixture.h"

#include <cstring>

extern "C" {
#include "kubernetes/objects/objects.h"
}

struct ClusterOf {
    Object dataset, runtime;
    Machine machine;
    json_t *dataset_json, *runtime_json;
    gfsi_kube_objects objects = {};
    gfsi_kube_objects volume = {};
    gfs_err err = GFS_ERR_INIT;

    ClusterOf(const std::string &dataset_text, const std::string &runtime_text,
              bool launch_pod = false, const char *pull_secrets = "",
              const json_t *bounds = nullptr, const char *selinux_type = nullptr,
              const char *priority_class = nullptr)
        : dataset(dataset_text), runtime(runtime_text),
          dataset_json(json_loads(dataset.ptr->json, 0, nullptr)),
          runtime_json(json_loads(runtime.ptr->json, 0, nullptr))
    {
        machine.facts.hosts_file = "";
        machine.facts.pods_dir = "";
        machine.facts.tls_dir = "/etc/goosefs-tls";
        json_object_set_new(json_object_get(runtime_json, "metadata"), "uid", json_string("uid-1"));

        gfsi_kube_fit_cache(runtime.ptr, bounds);

        Plan plan(dataset, runtime, machine.facts);
        gfsi_kube_place place = {};

        place.image = "goosefs.local/goosefs:1";
        place.mount_root = "/runtime-mnt";
        place.journal_root = "/var/lib/goosefs";
        place.launch_pod = launch_pod;
        place.pull_secrets = pull_secrets;
        place.bounds = bounds;
        place.selinux_type = selinux_type;
        place.priority_class = priority_class;
        place.system_ns = "fluid-system";
        EXPECT_EQ(0, plan.rc) << plan.err.text;
        EXPECT_EQ(0, gfsi_kube_objects_build(plan.ptr, dataset_json, runtime_json, &place, &objects,
                                             &err))
            << err.text;
        EXPECT_EQ(0, gfsi_kube_volume_build(plan.ptr, dataset_json, runtime_json, &volume, &err))
            << err.text;
    }

    ~ClusterOf()
    {
        gfsi_kube_objects_fini(&objects);
        gfsi_kube_objects_fini(&volume);
        json_decref(dataset_json);
        json_decref(runtime_json);
    }

    ClusterOf(const ClusterOf &) = delete;
    ClusterOf &operator=(const ClusterOf &) = delete;

    const json_t *Spec(const char *kind) const
    {
        return json_object_get(Template(kind), "spec");
    }

    const json_t *Template(const char *kind) const
    {
        for (size_t i = 0; i < objects.n; i++) {
            if (std::strcmp(objects.items[i].resource->kind, kind) == 0) {
                return gfs_kube_at(objects.items[i].json, "spec", "template", nullptr);
            }
        }
        ADD_FAILURE() << kind;
        return nullptr;
    }

    // The volume as text, keys sorted.
    std::string Pv() const
    {
        return Dump(volume.items[0].json);
    }

    static std::string Dump(const json_t *json)
    {
        char *text = json_dumps(json, JSON_COMPACT | JSON_SORT_KEYS | JSON_ENCODE_ANY);
        std::string out = text != nullptr ? text : "";

        std::free(text);
        return out;
    }

    std::string Text(const char *kind) const
    {
        return Dump(Spec(kind));
    }
};

// The samples, with more fields.
struct Cluster : ClusterOf {
    Cluster(const std::string &dataset_more, const std::string &runtime_more,
            bool launch_pod = false, const char *pull_secrets = "")
        : ClusterOf(sample("dataset.yaml") + dataset_more, sample("runtime.yaml") + runtime_more,
                    launch_pod, pull_secrets)
    {
    }
};

inline const json_t *first(const json_t *spec, const char *list)
{
    return json_array_get(json_object_get(spec, list), 0);
}

inline bool has(const std::string &text, const char *part)
{
    return text.find(part) != std::string::npos;
}

#endif
