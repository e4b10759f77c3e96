// Clients are not updated while the node plugin rolls.
#include "unit/controller/kubernetes/run.h"

namespace kube_run
{
namespace
{

const char PLUGINS[] = "/apis/apps/v1/namespaces/fluid-system/daemonsets";

class KubernetesPlugin : public KubernetesRun
{
  protected:
    // One of its three pods is new.
    void add_plugin(const std::string &collection, const std::string &strategy)
    {
        cluster_->Create(collection, R"({"kind":"DaemonSet",
            "metadata":{"name":"csi-nodeplugin-fluid","labels":{"app":"csi-nodeplugin-fluid"}},
            "spec":{"updateStrategy":{"type":")" +
                                         strategy + R"("},"template":{"metadata":{},"spec":{}}},
            "status":{"desiredNumberScheduled":3,"observedGeneration":1,"currentNumberScheduled":3,"updatedNumberScheduled":1}})");
    }

    void set_status(const std::string &members)
    {
        cluster_->Edit(path(PLUGINS, "csi-nodeplugin-fluid"), R"({"status":{)" + members + "}}");
    }

    std::string updates()
    {
        return cluster_->Get(path(APPS, "daemonsets/hbase-fuse"))
            .text("spec", "updateStrategy", "type");
    }

    bool wait_updates(const std::string &type)
    {
        return cluster_->WaitFor([&] { return updates() == type; });
    }
};

TEST_F(KubernetesPlugin, ClientsWaitUntilItsLastPodIsAvailable)
{
    add_plugin(PLUGINS, "RollingUpdate");
    set_status(R"("updatedNumberScheduled":3,"numberUnavailable":1)");
    create("hbase");
    start();
    ASSERT_TRUE(wait_ready("hbase")) << picture();
    EXPECT_EQ("OnDelete", updates());

    set_status(R"("numberUnavailable":0)");
    cluster_->Edit(path(RUNTIMES, "hbase"), R"({"spec":{"replicas":2}})"); // a round, now
    ASSERT_TRUE(wait_updates("RollingUpdate"));

    set_status(R"("updatedNumberScheduled":0)");
    EXPECT_TRUE(wait_updates("OnDelete"));
}

TEST_F(KubernetesPlugin, NeitherOneThatIsUpdatedByHandNorATenantsNamesakeHoldsClients)
{
    add_plugin(PLUGINS, "OnDelete");
    add_plugin(path(APPS, "daemonsets"), "RollingUpdate");
    create("hbase");
    start();
    ASSERT_TRUE(wait_ready("hbase")) << picture();
    EXPECT_EQ("RollingUpdate", updates());
}

} // namespace
} // namespace kube_run
