// Pods that kubelet has evicted or refused. The tests play kubelet.
#include "unit/controller/kubernetes/run.h"

namespace kube_run
{
namespace
{

class KubernetesEvicted : public KubernetesRun
{
  protected:
    void SetUp() override
    {
        KubernetesRun::SetUp();
        create("hbase");
        start();
        ASSERT_TRUE(wait_ready("hbase"));
    }

    void evict(const std::string &pod)
    {
        cluster_->Edit(pod, R"({"status":{"phase":"Failed","reason":"Evicted","conditions":null,
            "message":"The node had condition: [DiskPressure]."}})");
    }

    bool wait_deleted(const std::string &pod)
    {
        return cluster_->WaitFor([&] { return cluster_->Get(pod).get() == nullptr; });
    }
};

TEST_F(KubernetesEvicted, AWorkersPodIsDeleted)
{
    const std::string pod = cluster_->Paths("/pods/hbase-worker-").at(0);

    evict(pod);
    EXPECT_TRUE(wait_deleted(pod));
}

TEST_F(KubernetesEvicted, AClientIsExplainedUnderPressureAndReplacedAfterIt)
{
    const std::string pod = cluster_->Paths("/pods/hbase-fuse-").at(0);
    const std::string node = "/api/v1/nodes/" + cluster_->Get(pod).text("spec", "nodeName");

    cluster_->Edit(node, R"({"spec":{"taints":[{"key":"node.kubernetes.io/disk-pressure"}]}})");
    ASSERT_TRUE(cluster_->WaitQuiet());
    evict(pod);
    EXPECT_TRUE(wait_condition("hbase", "PodsStarted", "The node had condition: [DiskPressure]"));
    EXPECT_NE(nullptr, cluster_->Get(pod).get());

    cluster_->Edit(node, R"({"spec":{"taints":null}})");
    EXPECT_TRUE(wait_deleted(pod));
    EXPECT_TRUE(wait_condition("hbase", "PodsStarted", "True"));
}

} // namespace
} // namespace kube_run
