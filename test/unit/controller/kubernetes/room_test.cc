// Which nodes take a pod, and which quotas admit a runtime.
#include "unit/controller/kubernetes/cluster.h"

extern "C" {
#include "kubernetes/objects/room.h"
}

namespace
{

bool takes(const std::string &pod_spec, const std::string &node_spec = "{}")
{
    json_t *node =
        json_pack("{s:{s:s, s:{s:s, s:s}}, s:o}", "metadata", "name", "n1", "labels", "zone", "a",
                  "gpus", "4", "spec", json_loads(node_spec.c_str(), 0, nullptr));
    json_t *pod = json_loads(pod_spec.c_str(), 0, nullptr);

    EXPECT_NE(node, nullptr) << node_spec;
    EXPECT_NE(pod, nullptr) << pod_spec;

    const bool out = gfsi_kube_node_takes(node, pod);

    json_decref(node);
    json_decref(pod);
    return out;
}

std::string affinity(const std::string &terms, const std::string &more = "")
{
    return R"({"affinity":{"nodeAffinity":{"requiredDuringSchedulingIgnoredDuringExecution":
        {"nodeSelectorTerms":[)" +
           terms + "]}}}" + more + "}";
}

std::string term(const std::string &key, const std::string &op, const std::string &value = "",
                 const std::string &of = "matchExpressions")
{
    return "{\"" + of + R"(":[{"key":")" + key + R"(","operator":")" + op + R"(","values":[")" +
           value + R"("]}]})";
}

TEST(Room, ANodeNeedsTheLabelsOfTheSelectorAndOfOneTerm)
{
    EXPECT_TRUE(takes("{}"));
    EXPECT_TRUE(takes(R"({"nodeSelector":{"zone":"a"}})"));
    EXPECT_FALSE(takes(R"({"nodeSelector":{"zone":"a","pool":"b"}})"));
    EXPECT_TRUE(takes(affinity(term("zone", "In", "b") + "," + term("zone", "In", "a"))));
    EXPECT_FALSE(takes(affinity(term("zone", "In", "a"), R"(,"nodeSelector":{"pool":"b"})")));
    EXPECT_FALSE(takes(affinity("{}")));
}

TEST(Room, EachOperatorMeansWhatItDoesToTheScheduler)
{
    for (const auto &met :
         {term("zone", "NotIn", "b"), term("pool", "NotIn", "b"), term("zone", "Exists"),
          term("pool", "DoesNotExist"), term("gpus", "Gt", "3"), term("gpus", "Lt", "10"),
          term("metadata.name", "In", "n1", "matchFields")}) {
        EXPECT_TRUE(takes(affinity(met))) << met;
    }
    for (const auto &unmet :
         {term("zone", "NotIn", "a"), term("pool", "In", ""), term("pool", "Exists"),
          term("zone", "DoesNotExist"), term("gpus", "Gt", "4"), term("zone", "Lt", "10"),
          term("gpus", "Other", "9"), term("metadata.name", "In", "n2", "matchFields")}) {
        EXPECT_FALSE(takes(affinity(unmet))) << unmet;
    }
}

TEST(Room, ATaintNeedsItsToleration)
{
    const auto tolerates = [](const std::string &toleration) {
        return takes(R"({"tolerations":[)" + toleration + "]}",
                     R"({"taints":[{"key":"gpu","value":"yes","effect":"NoSchedule"}]})");
    };

    EXPECT_FALSE(tolerates(""));
    EXPECT_TRUE(tolerates(R"({"operator":"Exists"})"));
    EXPECT_TRUE(tolerates(R"({"key":"gpu","value":"yes"})"));
    EXPECT_FALSE(tolerates(R"({"key":"gpu","value":"no"})"));
    EXPECT_FALSE(tolerates(R"({"key":"tpu","operator":"Exists"})"));
    EXPECT_FALSE(tolerates(R"({"key":"gpu","operator":"Exists","effect":"NoExecute"})"));
    EXPECT_TRUE(takes("{}", R"({"taints":[{"key":"gpu","effect":"PreferNoSchedule"}]})"));
    EXPECT_FALSE(takes("{}", R"({"unschedulable":true})"));
}

bool admits(const std::string &hard, const std::string &used = "", const std::string &more = "")
{
    const ClusterOf cluster(sample("dataset.yaml"),
                            "apiVersion: data.fluid.io/v1alpha1\nkind: GooseFSRuntime\n"
                            "metadata: {name: hbase}\nspec:\n  replicas: 2\n"
                            "  master: {replicas: 3, resources: {limits: {cpu: 500m}}}\n"
                            "  worker: {resources: {requests: {memory: 1Gi}}}\n");
    const std::string text =
        R"({"spec":{"hard":{)" + hard + "}" + more + R"(},"status":{"used":{)" + used + "}}}";
    json_t *quota = json_loads(text.c_str(), 0, nullptr);
    json_t *demand = gfsi_kube_demand(&cluster.objects, nullptr);

    EXPECT_NE(quota, nullptr) << text;

    const bool out = gfsi_kube_quota_admits(quota, demand);

    json_decref(quota);
    json_decref(demand);
    return out;
}

TEST(Room, AQuotaAdmitsWhatFitsIntoItsRest)
{
    const char *const cases[][3] = {
        {"count/pods", "7", "6"},
        {"services", "4", "3"},
        {"persistentvolumeclaims", "4", "3"},
        {"goosefs-journal.storageclass.storage.k8s.io/requests.storage", "90Gi", "89Gi"},
        {"cpu", "1500m", "1499m"},
        {"limits.cpu", "2", "1"},
        {"requests.memory", "2Gi", "2047Mi"},
    };

    for (const auto &[resource, enough, too_little] : cases) {
        const std::string key = std::string("\"") + resource + "\":\"";

        EXPECT_TRUE(admits(key + enough + '"')) << resource;
        EXPECT_FALSE(admits(key + too_little + '"')) << resource;
    }
    EXPECT_FALSE(admits(R"("pods":"7")", R"("pods":"1")"));
    EXPECT_TRUE(admits(R"("requests.nvidia.com/gpu":"1")", R"("requests.nvidia.com/gpu":"2")"));
    EXPECT_TRUE(admits(R"("pods":"0")", "", R"(,"scopes":["BestEffort"])"));
}

} // namespace
