// The Dataset says why Kubernetes refuses its pods, its objects, or the controller's watches.
#include "unit/controller/kubernetes/run.h"

namespace kube_run
{
namespace
{

class KubernetesReasons : public KubernetesRun
{
  protected:
    // The event that the controller manager writes when admission refuses a set's pod.
    void fail_create(const std::string &set_path, const std::string &message)
    {
        ASSERT_TRUE(cluster_->WaitFor([&] { return cluster_->Get(set_path).get() != nullptr; }));
        cluster_->Create(std::string(CORE) + "/events",
                         R"({"metadata":{"name":"failed"},"type":"Warning","reason":"FailedCreate",
            "involvedObject":{"uid":")" +
                             cluster_->Get(set_path).text("metadata", "uid") + R"("},"message":")" +
                             message + R"("})");
    }
};

TEST_F(KubernetesReasons, WorkersThatAQuotaRefusesAreExplainedWithTheRemedy)
{
    cluster_->RefusePods("ReplicaSet");
    create("hbase");
    start();
    fail_create(
        path(APPS, "replicasets/hbase-worker"),
        R"(Error creating: pods \"hbase-worker-x7k2p\" is forbidden: failed quota: q: must specify limits.cpu)");
    ASSERT_TRUE(wait_condition("hbase", "Ready", "quota")) << condition("hbase", "Ready");
    EXPECT_EQ("False no worker is ready yet: a worker pod cannot be created: failed quota: q: must "
              "specify limits.cpu; set resources in the GooseFSRuntime",
              condition("hbase", "Ready"));

    cluster_->RefusePods("");
    EXPECT_TRUE(wait_ready("hbase"));
}

TEST_F(KubernetesReasons, ClientsThatAQuotaRefusesAreExplainedAtABoundDataset)
{
    cluster_->RefusePods("DaemonSet");
    create("hbase");
    start();
    fail_create(path(APPS, "daemonsets/hbase-fuse"),
                R"(Error creating: pods \"hbase-fuse-x7k2p\" is forbidden: exceeded quota: q)");
    ASSERT_TRUE(wait_condition("hbase", "PodsStarted",
                               "False a fuse pod cannot be created: exceeded quota: q"));
    EXPECT_EQ("Bound", status(DATASETS, "hbase", "phase"));
    EXPECT_TRUE(
        cluster_->WaitFor([&] { return status(RUNTIMES, "hbase", "fusePhase") == "NotReady"; }));

    cluster_->RefusePods("");
    EXPECT_TRUE(wait_condition("hbase", "PodsStarted", "True"));
}

TEST_F(KubernetesReasons, AFailedMountInTheClaimsNamespaceIsRepeatedAtTheDataset)
{
    auto fail_mount = [&](const std::string &ns, const char *year, const std::string &cause) {
        cluster_->Create("/api/v1/namespaces/" + ns + "/events", R"({"metadata":{"name":"e)" +
                                                                     std::string(year) +
                                                                     R"("},"reason":"FailedMount",
            "involvedObject":{"kind":"Pod","name":"app"},"source":{"host":"node2"},"lastTimestamp":")" +
                                                                     year + R"(-01-01T00:00:00Z",
            "message":"MountVolume.SetUp failed for volume \"default-hbase\" : )" +
                                                                     cause + R"("})");
    };

    create("hbase");
    start();
    ASSERT_TRUE(wait_ready("hbase"));
    fail_mount("other", "2101", "forged");
    fail_mount("default", "2100", "needs Linux 5.6");
    EXPECT_TRUE(cluster_->WaitFor([&] {
        return cluster_->Told("FailedMount", "pod app on node node2: MountVolume.SetUp failed for "
                                             "volume \"default-hbase\" : needs Linux 5.6");
    }));
}

TEST_F(KubernetesReasons, ARefusedSecretIsExplained)
{
    cluster_->Forbid("/namespaces/default/secrets");
    create("hbase");
    start();
    EXPECT_TRUE(wait_condition("hbase", "Ready", "403 Forbidden")) << condition("hbase", "Ready");
}

TEST_F(KubernetesReasons, ARefusedWatchIsAnEventAndListsTakeItsPlace)
{
    cluster_->Forbid("/datasets?watch");
    create("hbase");
    start();
    EXPECT_TRUE(cluster_->WaitFor([&] { return cluster_->Told("WatchRefused", "403 Forbidden"); }));
    EXPECT_TRUE(wait_ready("hbase"));
}

TEST_F(KubernetesReasons, ARefusedListIsAnEventBeforeAnyRound)
{
    cluster_->Forbid("/networkpolicies?");
    create("hbase");
    start();
    EXPECT_TRUE(cluster_->WaitFor([&] { return cluster_->Told("WatchRefused", "403 Forbidden"); }));
    EXPECT_EQ("", status(DATASETS, "hbase", "phase"));

    cluster_->Forbid("");
    EXPECT_TRUE(wait_ready("hbase"));
}

} // namespace
} // namespace kube_run
