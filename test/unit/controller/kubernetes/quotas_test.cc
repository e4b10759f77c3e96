// When a runtime follows its namespace's quotas, and what keeps the size it has.
#include "unit/controller/kubernetes/run.h"

namespace kube_run
{
namespace
{

class KubernetesQuotas : public KubernetesRun
{
  protected:
    void add_quota()
    {
        cluster_->Create(path(CORE, "resourcequotas"), R"({"metadata":{"name":"q"},
            "spec":{"hard":{"requests.storage":"10Gi","limits.memory":"32Gi"}}})");
    }

    std::string size_of(const std::string &claim)
    {
        return cluster_->Get(path(CORE, "persistentvolumeclaims/" + claim))
            .text("spec", "resources", "requests", "storage");
    }

    fake::Json worker()
    {
        fake::Json set = cluster_->Get(path(APPS, "replicasets/hbase-worker"));

        return fake::Json(
            json_incref(json_array_get(set.at("spec", "template", "spec", "containers"), 0)));
    }

    // A new controller has written the workers' set once this returns.
    void restart_and_scale()
    {
        end(SIGKILL);
        cluster_->Edit(path(RUNTIMES, "hbase"), R"({"spec":{"replicas":2}})");
        start();
        ASSERT_TRUE(
            cluster_->WaitFor([&] { return cluster_->Paths("/pods/hbase-worker-").size() == 2; }));
    }
};

TEST_F(KubernetesQuotas, ANewRuntimeFitsTheQuotaAndKeepsItsSizesWhenTheQuotaGoes)
{
    add_quota();
    create("hbase");
    start();
    ASSERT_TRUE(wait_ready("hbase")) << picture();
    EXPECT_EQ("1Gi", size_of("hbase"));
    EXPECT_EQ("1Gi", size_of("journal-hbase-master-0"));
    EXPECT_EQ("1Gi", worker().text("resources", "limits", "memory"));

    cluster_->Delete(path(CORE, "resourcequotas/q"));
    restart_and_scale();
    EXPECT_EQ("1Gi", worker().text("resources", "limits", "memory"));
}

TEST_F(KubernetesQuotas, ALaterQuotaReplacesNoPodAndShrinksNoClaim)
{
    const std::string volume = "/api/v1/persistentvolumes/default-hbase";

    create("hbase");
    start();
    ASSERT_TRUE(wait_ready("hbase")) << picture();
    add_quota();
    restart_and_scale();
    EXPECT_EQ("64Mi", worker().text("resources", "requests", "memory"));
    EXPECT_EQ(nullptr, worker().at("resources", "limits"));

    cluster_->Delete(volume);
    ASSERT_TRUE(cluster_->WaitFor([&] { return cluster_->Get(volume).get() != nullptr; }));
    ASSERT_TRUE(cluster_->WaitQuiet());
    EXPECT_EQ("100Pi", size_of("hbase"));
}

// Without the right to list quotas, the controller writes what earlier releases wrote.
TEST_F(KubernetesQuotas, ARuntimeOfAnEarlierReleaseGetsNoRequests)
{
    cluster_->Forbid("/resourcequotas");
    create("hbase");
    start();
    ASSERT_TRUE(wait_ready("hbase")) << picture();
    cluster_->Forbid("");
    add_quota();
    restart_and_scale();
    EXPECT_EQ(nullptr, worker().at("resources"));
}

TEST_F(KubernetesQuotas, TheClaimOfAReferenceFitsItsOwnNamespacesQuota)
{
    create("hbase");
    start();
    ASSERT_TRUE(wait_ready("hbase")) << picture();
    add_quota();
    cluster_->Create(DATASETS, R"({"apiVersion":"data.fluid.io/v1alpha1","kind":"Dataset",
        "metadata":{"name":"view"},"spec":{"mounts":[{"mountPoint":"dataset://default/hbase"}]}})");
    ASSERT_TRUE(cluster_->WaitFor([&] { return !size_of("view").empty(); }))
        << condition("view", "Ready");
    EXPECT_EQ("1Gi", size_of("view"));
}

} // namespace
} // namespace kube_run
