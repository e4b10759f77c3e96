// Default requests and limits within a namespace's ResourceQuotas and LimitRanges.
#include "unit/controller/kubernetes/cluster.h"

#include <memory>

extern "C" {
#include "kubernetes/objects/bounds.h"
}

namespace
{

// A default runtime, whose cache is 1 GiB of memory, in a namespace with objects of these specs.
std::unique_ptr<ClusterOf> within(std::initializer_list<const char *> specs,
                                  const std::string &more = "")
{
    json_auto_t *bounds = json_object();

    for (const char *spec : specs) {
        json_auto_t *object = json_pack("{s:o}", "spec", json_loads(spec, 0, nullptr));

        EXPECT_NE(nullptr, object) << spec;
        gfsi_kube_bounds_add(bounds, object);
    }
    return std::make_unique<ClusterOf>(
        sample("dataset.yaml"),
        "apiVersion: data.fluid.io/v1alpha1\nkind: GooseFSRuntime\nmetadata: {name: "
        "hbase}\nspec:\n replicas: 1\n" +
            more,
        true, "", bounds);
}

// "CPU MEMORY / CPU MEMORY": requests, then limits; "-" for none.
std::string resources(const ClusterOf &c, const char *kind, const char *list = "containers")
{
    const json_t *all = json_object_get(first(c.Spec(kind), list), "resources");
    auto amount = [all](const char *side, const char *name) {
        const std::string text = gfs_kube_text(all, side, name, nullptr);

        return text.empty() ? "-" : text;
    };

    return amount("requests", "cpu") + " " + amount("requests", "memory") + " / " +
           amount("limits", "cpu") + " " + amount("limits", "memory");
}

std::string journal_size(const ClusterOf &c)
{
    size_t i = 0;

    while (std::string(c.objects.items[i].resource->kind) != "StatefulSet") {
        i++;
    }
    return gfs_kube_text(
        first(json_object_get(c.objects.items[i].json, "spec"), "volumeClaimTemplates"), "spec",
        "resources", "requests", "storage", nullptr);
}

TEST(KubernetesResources, WithoutAPolicyPodsHaveRequestsThatIncludeTheCacheAndNoLimits)
{
    auto c = within({});

    EXPECT_EQ("50m 64Mi / - -", resources(*c, "StatefulSet"));
    EXPECT_EQ("50m 1088Mi / - -", resources(*c, "ReplicaSet"));
    EXPECT_EQ("0 0 / - -", resources(*c, "DaemonSet"));
    EXPECT_EQ("30Gi", journal_size(*c));
}

TEST(KubernetesResources, AQuotaOnLimitsGivesEveryContainerOne)
{
    auto c = within({R"({"hard":{"requests.cpu":"8","limits.memory":"32Gi"}})"});

    EXPECT_EQ("50m 64Mi / - 1Gi", resources(*c, "StatefulSet"));
    EXPECT_EQ("50m 1088Mi / - 2Gi", resources(*c, "ReplicaSet"));
    EXPECT_EQ("0 0 / - 1Gi", resources(*c, "DaemonSet"));
    EXPECT_EQ("0 0 / - 1Gi", resources(*c, "DaemonSet", "initContainers"));
}

TEST(KubernetesResources, TheCacheComesOnTopOfALimitRangesDefault)
{
    auto c =
        within({R"({"limits":[{"type":"Container","default":{"memory":"128Mi","cpu":"20m"}}]})"});

    EXPECT_EQ("20m 64Mi / 20m 128Mi", resources(*c, "StatefulSet"));
    EXPECT_EQ("20m 1088Mi / 20m 1152Mi", resources(*c, "ReplicaSet"));
}

TEST(KubernetesResources, TheCacheShrinksToTheSmallestMaximumAndTheUserIsTold)
{
    auto c = within(
        {R"({"limits":[{"type":"Container","max":{"memory":"4Gi"},"default":{"memory":"4Gi"}}]})",
         R"({"limits":[{"type":"Pod","max":{"memory":"1Gi"}}]})"});
    char ignored[GFS_ERR_TEXT_MAX];

    gfs_object_ignored(c->runtime.ptr, true, ignored);
    EXPECT_EQ("50m 832Mi / - 1Gi", resources(*c, "ReplicaSet"));
    EXPECT_TRUE(has(ClusterOf::Dump(c->objects.items[0].json), "level0.dirs.quota=805306368\\n"));
    EXPECT_TRUE(has(ignored, "LimitRange leaves 768 MiB")) << ignored;
}

TEST(KubernetesResources, RequestsMeetTheMinimumAndTheRatio)
{
    auto c = within({R"({"limits":[{"type":"Container","min":{"memory":"100Mi"},
                         "default":{"cpu":"2"},"maxLimitRequestRatio":{"cpu":"4"}}]})"});

    EXPECT_EQ("501m 100Mi / 2000m -", resources(*c, "DaemonSet"));
}

TEST(KubernetesResources, WhatTheRuntimeSetsWins)
{
    auto c = within({R"({"hard":{"limits.cpu":"8","limits.memory":"32Gi"}})"},
                    " master: {resources: {requests: {memory: 3Gi}}}\n"
                    " worker: {resources: {limits: {memory: 1Gi, cpu: '4'}}}\n");

    EXPECT_EQ("50m 3Gi / 1000m 3Gi", resources(*c, "StatefulSet"));
    EXPECT_EQ("- - / 4 2147483648", resources(*c, "ReplicaSet"));
}

TEST(KubernetesResources, OnlyAJournalOnANodeShrinksUnderAStorageQuota)
{
    const char *quota = R"({"hard":{"requests.storage":"10Gi"}})";

    EXPECT_EQ("1Gi", journal_size(*within({quota})));
    EXPECT_EQ("5Gi",
              journal_size(*within(
                  {R"({"limits":[{"type":"PersistentVolumeClaim","min":{"storage":"5Gi"}}]})"})));
    EXPECT_EQ("2Gi", journal_size(*within({quota}, " master: {journal: {size: 2Gi}}\n")));
    EXPECT_EQ("30Gi", journal_size(*within({quota}, " master: {journal: {storageClass: fast}}\n")));
}

TEST(KubernetesResources, QuantitiesThatAreNoneOrHugeAreHarmless)
{
    auto quantity = [](const char *text, int scale) {
        json_auto_t *json = json_string(text);

        return gfsi_kube_quantity(json, scale);
    };

    EXPECT_EQ(100, quantity("0.1", 1000));
    EXPECT_EQ(4000000000, quantity("4e9", 1));
    EXPECT_EQ(INT64_C(1) << 60, quantity("100Ei", 1000));
    for (const char *none : {"", "lots", "-1Gi", "nan", "4GiB"}) {
        EXPECT_EQ(0, quantity(none, 1)) << none;
    }
}

} // namespace
