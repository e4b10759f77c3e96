// The journal of a single master leaves a drained node. The tests play the scheduler and kubelet for sender and receiver.
#include "unit/controller/kubernetes/run.h"

namespace kube_run
{
namespace
{

const char MASTER[] = "/api/v1/namespaces/default/pods/hbase-master-0";
const char CLAIM[] = "/api/v1/namespaces/default/persistentvolumeclaims/journal-hbase-master-0";

class KubernetesJournalMove : public KubernetesRun
{
  protected:
    void SetUp() override
    {
        KubernetesRun::SetUp();
        create("hbase");
        cluster_->Edit(path(RUNTIMES, "hbase"), R"({"spec":{"master":{"replicas":1}}})");
        cluster_->ChooseNext("node1");
        start();
        ASSERT_TRUE(wait_ready("hbase")) << picture();
        ASSERT_TRUE(cluster_->WaitFor([&] { return is_held(); }));
        original_ = directory();
    }

    void cordon(const std::string &node, bool on = true)
    {
        cluster_->Edit("/api/v1/nodes/" + node,
                       on ? R"({"spec":{"taints":[{"key":"node.kubernetes.io/unschedulable"}]}})"
                          : R"({"spec":{"taints":null}})");
    }

    bool is_held()
    {
        fake::Json budget =
            cluster_->Get("/apis/policy/v1/namespaces/default/poddisruptionbudgets/hbase-master");

        return budget.get() != nullptr &&
               budget.at("spec", "selector", "matchLabels", "statefulset.kubernetes.io/pod-name") ==
                   nullptr;
    }

    std::string directory()
    {
        return cluster_
            ->Get("/api/v1/persistentvolumes/" + cluster_->Get(CLAIM).text("spec", "volumeName"))
            .text("spec", "hostPath", "path");
    }

    std::vector<std::string> helpers(const std::string &role = "")
    {
        return cluster_->Paths("/fluid-system/pods/hbase-" + role);
    }

    // The path of the pod, once it exists.
    std::string await(const std::string &role)
    {
        EXPECT_TRUE(cluster_->WaitFor([&] { return !helpers(role).empty(); })) << role;
        return helpers(role).empty() ? MASTER : helpers(role)[0];
    }

    std::string mounted_by(const std::string &pod)
    {
        return fake::Json(json_incref(json_array_get(cluster_->Get(pod).at("spec", "volumes"), 0)))
            .text("hostPath", "path");
    }

    // Until the sender exists; returns the receiver.
    std::string begin_attempt()
    {
        cordon("node1");

        std::string receiver = await("receiver");

        cluster_->Edit(receiver, R"({"spec":{"nodeName":"node3"},
            "status":{"phase":"Running","podIP":"fd00::7"}})");
        await("sender");
        return receiver;
    }

    // As kubectl drain does, as soon as the budget allows it. The scheduler then prefers a node without the copy.
    void evict_master()
    {
        ASSERT_TRUE(cluster_->WaitFor([&] { return !is_held(); }));
        cluster_->ChooseNext("node2");
        cluster_->Delete(MASTER);
    }

    void expect_master_on_copy(const std::string &copy)
    {
        ASSERT_TRUE(cluster_->WaitFor([&] {
            return cluster_->Get(MASTER).text("spec", "nodeName") == "node3" && is_held() &&
                   helpers().empty() && cluster_->Paths("/persistentvolumes/journal-").size() == 1;
        })) << picture();
        EXPECT_EQ(copy, directory());
    }

    std::string original_;
};

TEST_F(KubernetesJournalMove, TheMasterIsHeldUntilTheCopyIsCompleteAndThenStartsOnIt)
{
    std::string receiver = begin_attempt();
    std::string sender = await("sender");
    std::string copy = mounted_by(receiver);

    EXPECT_EQ("node1", cluster_->Get(sender).text("spec", "nodeName"));
    EXPECT_EQ(original_, mounted_by(sender));
    EXPECT_NE(original_, copy);
    EXPECT_TRUE(is_held());
    EXPECT_EQ(nullptr, cluster_->Get(CLAIM).at("metadata", "deletionTimestamp"));

    cluster_->Edit(receiver, R"({"status":{"phase":"Succeeded"}})");
    evict_master();
    expect_master_on_copy(copy);
    EXPECT_TRUE(cluster_->Told("JournalMoved", "from node node1 to node node3"));
    EXPECT_EQ(0, end(SIGTERM)); // LeakSanitizer checks at exit
}

TEST_F(KubernetesJournalMove, NoMoveBeginsWhileAQuotaWouldRefuseTheNewClaim)
{
    const std::string quotas = "/api/v1/namespaces/default/resourcequotas";

    cluster_->Create(quotas, R"({"metadata":{"name":"late"}})");
    cluster_->Edit(quotas + "/late", R"({"status":{"hard":{"requests.storage":"500Gi"},
        "used":{"requests.storage":"104857630Gi"}}})");
    cordon("node1");

    ASSERT_TRUE(cluster_->WaitFor([&] {
        return cluster_->Told("JournalNotMoved", "requests.storage of its ResourceQuota late");
    })) << picture();
    EXPECT_TRUE(helpers().empty());
    EXPECT_TRUE(is_held());
}

TEST_F(KubernetesJournalMove, WithoutAnEvictionTheControllerRestartsTheMasterItself)
{
    std::string receiver = begin_attempt();
    std::string copy = mounted_by(receiver);

    cluster_->Edit(receiver, R"({"status":{"phase":"Succeeded"}})");
    expect_master_on_copy(copy);
}

TEST_F(KubernetesJournalMove, ANewControllerCommitsACopyWhoseOriginalWentWithItsNode)
{
    std::string receiver = begin_attempt();
    std::string copy = mounted_by(receiver);

    end(SIGKILL);
    cluster_->Edit(receiver, R"({"status":{"phase":"Succeeded"}})");
    cluster_->Delete(await("sender"));
    cluster_->Delete("/api/v1/nodes/node1");
    start();
    expect_master_on_copy(copy);
}

TEST_F(KubernetesJournalMove, ANewControllerFindsTheCopyForAClaimThatWasMadeMeanwhile)
{
    std::string receiver = begin_attempt();
    std::string copy = mounted_by(receiver);

    cluster_->Edit(receiver, R"({"status":{"phase":"Succeeded"}})");
    ASSERT_TRUE(cluster_->WaitFor([&] { return !is_held() && helpers().empty(); }));
    end(SIGKILL);
    cluster_->ChooseNext("node2");
    cluster_->Delete(MASTER);
    start();
    ASSERT_TRUE(cluster_->WaitFor([&] { return directory() == copy; })) << picture();
    EXPECT_EQ("node3", cluster_->Get(MASTER).text("spec", "nodeName"));
}

TEST_F(KubernetesJournalMove, AFailedAttemptKeepsTheJournalAndTheMaster)
{
    begin_attempt();
    cluster_->Edit(await("sender"), R"({"status":{"phase":"Failed","containerStatuses":
        [{"state":{"terminated":{"message":"No space left on device"}}}]}})");
    ASSERT_TRUE(cluster_->WaitFor([&] { return helpers().empty(); }));
    EXPECT_TRUE(cluster_->Told("JournalNotMoved", "No space left on device"));
    EXPECT_TRUE(is_held());
    EXPECT_EQ(original_, directory());
    EXPECT_EQ(nullptr, cluster_->Get(CLAIM).at("metadata", "deletionTimestamp"));
}

TEST_F(KubernetesJournalMove, ACopyOnADeletedNodeDoesNotCount)
{
    std::string receiver = begin_attempt();

    end(SIGKILL);
    cluster_->Delete("/api/v1/nodes/node3");
    cluster_->Edit(receiver, R"({"status":{"phase":"Succeeded"}})");
    start();
    ASSERT_TRUE(cluster_->WaitFor([&] { return cluster_->Told("JournalNotMoved", "node1"); }));
    EXPECT_EQ(nullptr, cluster_->Get(CLAIM).at("metadata", "deletionTimestamp"));
}

TEST_F(KubernetesJournalMove, AnUncordonedNodeKeepsItsJournal)
{
    cordon("node1");
    await("receiver");
    cordon("node1", false);
    ASSERT_TRUE(cluster_->WaitFor([&] { return helpers().empty(); }));
    EXPECT_EQ(original_, directory());
}

TEST_F(KubernetesJournalMove, ARuntimeThatIsDeletedDuringAMoveLeavesNothing)
{
    begin_attempt();
    cluster_->Delete(path(DATASETS, "hbase"));
    EXPECT_TRUE(wait_gone()) << picture();
}

} // namespace
} // namespace kube_run
