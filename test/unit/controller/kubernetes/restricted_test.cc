// Runtimes in namespaces that enforce Pod Security.
#include "unit/controller/kubernetes/run.h"

namespace kube_run
{
namespace
{

std::string dump(const json_t *json)
{
    char *text = json_dumps(json, JSON_COMPACT | JSON_SORT_KEYS | JSON_ENCODE_ANY);
    std::string out = text != nullptr ? text : "";

    free(text);
    return out;
}

bool contains(const std::string &text, const std::string &part)
{
    return text.find(part) != std::string::npos;
}

class KubernetesRestricted : public KubernetesRun
{
  protected:
    void enforce(const std::string &level, const std::string &ns = "default")
    {
        cluster_->Create("/api/v1/namespaces",
                         R"({"metadata":{"name":")" + ns +
                             R"(","labels":{"pod-security.kubernetes.io/enforce":")" + level +
                             R"("}}})");
    }

    void start_restricted()
    {
        enforce("restricted");
        start();
        ASSERT_TRUE(wait_ready("hbase")) << picture();
    }

    std::string pod_spec(const std::string &set)
    {
        return dump(cluster_->Get(set).at("spec", "template", "spec"));
    }

    std::vector<std::string> clients()
    {
        return cluster_->Paths("/fluid-system/daemonsets/");
    }

    std::vector<std::string> openers()
    {
        return cluster_->Paths("/fluid-system/pods/hbase-opener-");
    }

    bool is_unprivileged(const std::string &set)
    {
        std::string spec = pod_spec(path(APPS, set));

        return contains(spec, R"("runAsNonRoot":true)") && !contains(spec, R"("runAsUser":0)") &&
               !contains(spec, "hostPath");
    }

    bool only_namespace_is_left()
    {
        return cluster_->WaitFor([&] { return cluster_->Paths().size() == 1 && labels().empty(); });
    }
};

TEST_F(KubernetesRestricted, ServersStayWithoutRootAndClientsRunInTheControllersNamespace)
{
    create("hbase");
    start_restricted();
    EXPECT_TRUE(is_unprivileged("statefulsets/hbase-master"));
    EXPECT_TRUE(is_unprivileged("replicasets/hbase-worker"));
    EXPECT_TRUE(cluster_->Paths("/default/daemonsets/").empty());
    ASSERT_EQ(1u, clients().size());
    EXPECT_TRUE(contains(pod_spec(clients()[0]), R"("secretName":"goosefs-fuse.default.hbase")"));
    EXPECT_EQ(
        3u, json_object_size(
                cluster_->Get("/api/v1/namespaces/fluid-system/secrets/goosefs-fuse.default.hbase")
                    .at("data"))); // the CA's certificate, and the client's pair

    std::set<std::string> directories;

    ASSERT_TRUE(cluster_->WaitFor([&] { return cluster_->Paths("/directory-").size() == 2; }));
    for (const auto &volume : cluster_->Paths("/directory-")) {
        directories.insert(cluster_->Get(volume).text("spec", "hostPath", "path"));
    }
    EXPECT_EQ(directories,
              (std::set<std::string>{
                  "/runtime-mnt/goosefs/default/hbase/worker",
                  "/mnt/disk1/default/hbase/" +
                      cluster_->Get(path(RUNTIMES, "hbase")).text("metadata", "uid")}));

    cluster_->Delete(path(DATASETS, "hbase"));
    EXPECT_TRUE(only_namespace_is_left()) << picture();
}

TEST_F(KubernetesRestricted, NetworkPoliciesAdmitThisTenantsClientsFromTheControllersNamespace)
{
    const std::string policies = "/apis/networking.k8s.io/v1/namespaces/default/networkpolicies";

    create("hbase");
    start_restricted();
    ASSERT_EQ(1u, clients().size());
    EXPECT_EQ("default", cluster_->Get(clients()[0])
                             .text("spec", "template", "metadata", "labels",
                                   "goosefs.data.fluid.io/namespace"));
    for (const char *name : {"hbase-master", "hbase-worker"}) {
        EXPECT_TRUE(contains(dump(cluster_->Get(path(policies, name)).at("spec", "ingress")),
                             R"("fluid-system"}},"podSelector":{"matchLabels":{"app":"goosefs",)"
                             R"("goosefs.data.fluid.io/namespace":"default","release":"hbase"}})"))
            << name;
    }
}

TEST_F(KubernetesRestricted, ATenantChoosesNeitherCodeNorAnnotationsNorReservationsOfClients)
{
    create("hbase");
    cluster_->Edit(path(RUNTIMES, "hbase"), R"({"spec":{"fuse":{"image":"goosefs.local/goosefs",
        "imageTag":"other","annotations":{"example.com/role":"admin"},"resources":
        {"requests":{"cpu":"60"},"limits":{"memory":"2Gi","nvidia.com/gpu":"8"}}}}})");
    start_restricted();
    ASSERT_EQ(1u, clients().size());

    std::string pods = dump(cluster_->Get(clients()[0]).at("spec", "template"));

    EXPECT_FALSE(contains(pods, "goosefs:other"));
    EXPECT_FALSE(contains(pods, "example.com/role"));
    EXPECT_TRUE(contains(
        pods, R"("resources":{"limits":{"memory":"2Gi"},"requests":{"cpu":"0","memory":"0"}})"));
    EXPECT_TRUE(contains(dump(cluster_->Get(path(RUNTIMES, "hbase")).at("status", "conditions")),
                         "spec.fuse.image, spec.fuse.annotations, spec.fuse.resources.requests"));
}

TEST_F(KubernetesRestricted, AWaitingPodGetsAnOpenerForThePlannedDirectoriesOnly)
{
    create("hbase");
    start_restricted();

    // With the workers' revision, or the rollout would replace it.
    const std::string annotations = dump(cluster_->Get(path(APPS, "replicasets/hbase-worker"))
                                             .at("spec", "template", "metadata", "annotations"));

    cluster_->Create(std::string(CORE) + "/pods",
                     R"({"metadata":{"name":"own","annotations":)" + annotations + R"(,"labels":
        {"fluid.io/managed-by":"fluid","release":"hbase","role":"goosefs-worker"}},
        "spec":{"nodeName":"node2","volumes":[{"name":"tier-0","hostPath":{"path":"/etc"}}]},
        "status":{"initContainerStatuses":[{"name":"directories","state":{"running":{}}}]}})");
    ASSERT_TRUE(cluster_->WaitFor([&] { return openers().size() == 1; }));

    fake::Json opener = cluster_->Get(openers()[0]);

    EXPECT_EQ("node2", opener.text("spec", "nodeName"));
    EXPECT_EQ(2u, json_array_size(opener.at("spec", "volumes")));
    EXPECT_FALSE(contains(dump(opener.at("spec", "volumes")), "/etc"));

    cluster_->Delete(std::string(CORE) + "/pods/own");
    EXPECT_TRUE(cluster_->WaitFor([&] { return openers().empty(); }));
    EXPECT_EQ(0, end(SIGTERM)); // LeakSanitizer checks at exit
}

TEST_F(KubernetesRestricted, ARefusedPodConvertsTheRuntimeForGood)
{
    const std::string workers = path(APPS, "replicasets/hbase-worker");

    cluster_->RefusePods("ReplicaSet");
    create("hbase");
    start();
    ASSERT_TRUE(cluster_->WaitFor([&] { return cluster_->Get(workers).get() != nullptr; }));
    EXPECT_FALSE(is_unprivileged("replicasets/hbase-worker"));
    cluster_->Create(std::string(CORE) + "/events",
                     R"({"metadata":{"name":"failed"},"type":"Warning","involvedObject":{"uid":")" +
                         cluster_->Get(workers).text("metadata", "uid") +
                         R"("},"message":"pods \"x\" is forbidden: violates PodSecurity"})");
    ASSERT_TRUE(cluster_->WaitFor([&] { return is_unprivileged("replicasets/hbase-worker"); }));
    cluster_->RefusePods("");
    ASSERT_TRUE(wait_ready("hbase")) << picture();
    EXPECT_TRUE(cluster_->Told("PodSecurity", "without root"));
    EXPECT_TRUE(cluster_->Paths("/default/daemonsets/").empty());
    EXPECT_EQ(1u, cluster_->Paths("/secrets/goosefs-fuse.").size());

    end(SIGKILL);
    cluster_->Delete(workers);
    start();
    ASSERT_TRUE(cluster_->WaitFor([&] { return cluster_->Get(workers).get() != nullptr; }));
    EXPECT_TRUE(is_unprivileged("replicasets/hbase-worker"));
}

TEST_F(KubernetesRestricted, ClientsOfARuntimeThatWentUnseenAreRemoved)
{
    create("hbase");
    start_restricted();
    end(SIGKILL);
    cluster_->Edit(path(RUNTIMES, "hbase"), R"({"metadata":{"finalizers":null}})");
    cluster_->Delete(path(RUNTIMES, "hbase"));
    start();
    EXPECT_TRUE(cluster_->WaitFor([&] {
        return cluster_->Paths("/fluid-system/").empty() && cluster_->Paths("/directory-").empty();
    })) << picture();
}

TEST_F(KubernetesRestricted, NamesThatLookAlikeGetClientsOfTheirOwn)
{
    for (const auto &[ns, name] : {std::pair<std::string, std::string>{"a-b", "c"}, {"a", "b-c"}}) {
        const std::string base = "/apis/data.fluid.io/v1alpha1/namespaces/" + ns;
        const std::string head =
            R"({"apiVersion":"data.fluid.io/v1alpha1","metadata":{"name":")" + name + R"("},)";

        enforce("baseline", ns);
        cluster_->Create(base + "/datasets", head + R"("kind":"Dataset",
            "spec":{"mounts":[{"mountPoint":"https://origin/path/","name":"data"}]}})");
        cluster_->Create(base + "/goosefsruntimes",
                         head + R"("kind":"GooseFSRuntime","spec":{"replicas":1}})");
    }
    start();
    EXPECT_TRUE(cluster_->WaitFor([&] { return clients().size() == 2; })) << picture();
}

TEST_F(KubernetesRestricted, WhatWouldNeedANodeOrChangeAnOriginsGroupIsRefused)
{
    enforce("baseline");
    create("hbase", 1, "ReadWriteMany");
    cluster_->Create(std::string(CORE) + "/persistentvolumeclaims",
                     R"({"metadata":{"name":"files"}})");
    cluster_->Edit(path(RUNTIMES, "hbase"),
                   R"({"spec":{"master":{"journal":{"storageClass":"ssd"}}}})");
    cluster_->Edit(path(DATASETS, "hbase"), R"({"spec":{"dataRestoreLocation":
        {"path":"local:///mnt/backups","nodeName":"node1"}}})");
    start();
    EXPECT_TRUE(wait_condition("hbase", "Ready", "put the backup on a claim"));

    cluster_->Edit(path(DATASETS, "hbase"), R"({"spec":{"dataRestoreLocation":null,
        "mounts":[{"mountPoint":"pvc://files/","name":"files"}]}})");
    EXPECT_TRUE(wait_condition("hbase", "Ready", "choose the group with spec.runAs"));

    cluster_->Edit(path(RUNTIMES, "hbase"),
                   R"({"spec":{"runAs":{"uid":7,"gid":8,"user":"u","group":"g"}}})");
    EXPECT_TRUE(cluster_->WaitFor([&] {
        return contains(pod_spec(path(APPS, "statefulsets/hbase-master")), R"("fsGroup":8)");
    })) << condition("hbase", "Ready");
}

TEST_F(KubernetesRestricted, JobsRunWithoutRootAndWithWhatAQuotaDemands)
{
    const std::string base = "/apis/data.fluid.io/v1alpha1/namespaces/default";

    cluster_->Create(
        std::string(CORE) + "/resourcequotas",
        R"({"kind":"ResourceQuota","metadata":{"name":"q"},"spec":{"hard":{"limits.memory":"64Gi"}}})");
    create("hbase");
    start_restricted();
    cluster_->Create(base + "/databackups", R"({"apiVersion":"data.fluid.io/v1alpha1",
        "kind":"DataBackup","metadata":{"name":"b"},"spec":{"dataset":"hbase","backupPath":"pvc://to/"}})");
    cluster_->Create(base + "/dataprocesses", R"({"apiVersion":"data.fluid.io/v1alpha1",
        "kind":"DataProcess","metadata":{"name":"p"},"spec":{"dataset":{"name":"hbase","mountPath":"/d"},
        "processor":{"script":{"image":"debian","command":["bash"],"source":"true"}}}})");
    ASSERT_TRUE(cluster_->WaitFor([&] { return cluster_->Paths("/jobs/").size() == 2; }));
    for (const auto &job : cluster_->Paths("/jobs/")) {
        EXPECT_TRUE(contains(pod_spec(job), R"("runAsNonRoot":true,"runAsUser":64532)")) << job;
        EXPECT_TRUE(contains(pod_spec(job), R"("resources":{"limits":{"memory":"1Gi"},)"
                                            R"("requests":{"cpu":"50m","memory":"64Mi"}})"))
            << pod_spec(job);
    }
}

} // namespace
} // namespace kube_run
