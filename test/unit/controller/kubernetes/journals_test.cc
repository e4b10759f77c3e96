// Journals that stay with their masters: volumes are provided once, on the node the scheduler
// chose, and go with their claims.
#include "unit/controller/kubernetes/run.h"

namespace kube_run
{
namespace
{

const char VOLUMES[] = "/persistentvolumes/journal-";
const char CLAIMS[] = "/api/v1/namespaces/default/persistentvolumeclaims/journal-";

class KubernetesJournal : public KubernetesRun
{
  protected:
    static std::string master(int i)
    {
        return "hbase-master-" + std::to_string(i);
    }

    fake::Json claim(int i)
    {
        return cluster_->Get(CLAIMS + master(i));
    }

    fake::Json volume(int i)
    {
        return cluster_->Get("/api/v1/persistentvolumes/" + claim(i).text("spec", "volumeName"));
    }

    std::string node(int i)
    {
        return cluster_->Get(std::string(CORE) + "/pods/" + master(i)).text("spec", "nodeName");
    }

    // Of all masters, in their order.
    std::string nodes()
    {
        return node(0) + " " + node(1) + " " + node(2);
    }

    // Until the master runs on another node, and its former volume is gone.
    bool wait_moved(int i, const std::string &from)
    {
        return cluster_->WaitFor([&] {
            return !node(i).empty() && node(i) != from && cluster_->Paths(VOLUMES).size() == 3;
        });
    }

    // Where runtimes' files may be, from the runtime's annotation.
    std::string known()
    {
        return status(RUNTIMES, "hbase", "nodes");
    }
};

TEST_F(KubernetesJournal, EveryMasterComesBackToItsLogAndNeedsNoControllerForThat)
{
    create("hbase");
    start();
    ASSERT_TRUE(wait_ready("hbase")) << picture();
    EXPECT_EQ(cluster_->Paths(VOLUMES).size(), 3u);

    std::set<std::string> different = {node(0), node(1), node(2)};
    std::string before = nodes();

    EXPECT_EQ(different.size(), 3u) << before;
    end(SIGKILL);
    for (int i = 0; i < 3; i++) {
        cluster_->Delete(std::string(CORE) + "/pods/" + master(i));
    }
    EXPECT_EQ(nodes(), before);
    EXPECT_EQ(cluster_->Paths(VOLUMES).size(), 3u);
}

TEST_F(KubernetesJournal, ItsVolumeIsForThatClaimOnThatNode)
{
    create("hbase");
    cluster_->Edit(path(RUNTIMES, "hbase"), R"({"spec":{"master":{"journal":{"path":"/data"}}}})");
    start();
    ASSERT_TRUE(wait_ready("hbase")) << picture();

    fake::Json v = volume(1);
    fake::Json values(json_incref(json_array_get(
        fake::Json(
            json_incref(json_array_get(
                fake::Json(json_incref(json_array_get(
                               v.at("spec", "nodeAffinity", "required", "nodeSelectorTerms"), 0)))
                    .at("matchExpressions"),
                0)))
            .at("values"),
        0)));
    std::string uid = cluster_->Get(path(RUNTIMES, "hbase")).text("metadata", "uid");

    EXPECT_EQ(claim(1).text("spec", "storageClassName"), "goosefs-journal");
    EXPECT_EQ(v.text("spec", "claimRef", "uid"), claim(1).text("metadata", "uid"));
    EXPECT_EQ(v.text("spec", "capacity", "storage"), "30Gi");
    EXPECT_STREQ(json_string_value(values.get()), ("host-" + node(1)).c_str());
    EXPECT_EQ(v.text("metadata", "name").find("journal-default-hbase-master-1-"), 0u);
    EXPECT_EQ(v.text("spec", "hostPath", "path")
                  .find("/data/default/hbase/" + uid + "-journal/hbase-master-1-"),
              0u);
}

TEST_F(KubernetesJournal, ClaimsAndVolumesTellArgoCdNotToPruneThem)
{
    auto kept = [](const fake::Json &object) {
        return object.text("metadata", "annotations", "argocd.argoproj.io/sync-options") ==
               "Prune=false,Delete=false";
    };

    create("hbase");
    start();
    for (int i = 0; i < 3; i++) {
        EXPECT_TRUE(cluster_->WaitFor([&] { return kept(claim(i)) && kept(volume(i)); })) << i;
    }
}

// As when a node is lost for good.
TEST_F(KubernetesJournal, AClaimDeletedWithItsPodGetsANewPlaceAndTheOldVolumeGoes)
{
    create("hbase");
    start();
    ASSERT_TRUE(wait_ready("hbase")) << picture();

    std::string old_node = node(1);
    fake::Json old = volume(1);

    // In use it stays.
    cluster_->Delete(CLAIMS + master(1));
    EXPECT_EQ(volume(1).text("metadata", "name"), old.text("metadata", "name"));
    EXPECT_EQ(old.text("status", "phase"), "Bound");

    cluster_->Delete("/api/v1/nodes/" + old_node);
    cluster_->Delete(std::string(CORE) + "/pods/" + master(1));
    ASSERT_TRUE(cluster_->WaitFor([&] {
        return cluster_->Get("/api/v1/persistentvolumes/" + old.text("metadata", "name")).get() ==
                   nullptr &&
               !node(1).empty();
    })) << picture();
    EXPECT_NE(node(1), old_node);
    EXPECT_NE(volume(1).text("spec", "hostPath", "path"), old.text("spec", "hostPath", "path"));
    EXPECT_EQ(cluster_->Paths(VOLUMES).size(), 3u);
    // What is left there goes with the runtime.
    EXPECT_NE(known().find(old_node + "=m"), std::string::npos) << known();

    cluster_->Delete(path(DATASETS, "hbase"));
    EXPECT_TRUE(cluster_->WaitFor([&] { return cluster_->Paths().empty(); })) << picture();
}

TEST_F(KubernetesJournal, TheMasterOfADeletedNodeIsReplacedWhileAQuorumIsReady)
{
    create("hbase");
    start();
    ASSERT_TRUE(wait_ready("hbase")) << picture();

    const std::string lost = node(2);
    const std::string others = claim(0).text("metadata", "uid") + claim(1).text("metadata", "uid");

    cluster_->Delete("/api/v1/nodes/" + lost);
    cluster_->Delete(std::string(CORE) + "/pods/" + master(2));
    ASSERT_TRUE(wait_moved(2, lost)) << picture();
    EXPECT_TRUE(cluster_->Told("MasterReplaced", "node " + lost + " was deleted: hbase-master-2"));
    EXPECT_EQ(others, claim(0).text("metadata", "uid") + claim(1).text("metadata", "uid"));
}

TEST_F(KubernetesJournal, AnEvictedMasterIsReplacedIfTheDrainWaitsForAnotherOneOnItsNode)
{
    const std::string pods = std::string(CORE) + "/pods/";
    auto evict = [&](int i) {
        cluster_->Edit("/api/v1/nodes/" + node(i),
                       R"({"spec":{"taints":[{"key":"node.kubernetes.io/unschedulable"}]}})");
        cluster_->Edit(pods + master(i), R"({"spec":{"nodeName":null},"status":null})");
    };

    create("hbase");
    start();
    ASSERT_TRUE(wait_ready("hbase")) << picture();

    const std::string shared = node(0);
    const std::string first = claim(0).text("metadata", "uid");

    evict(0);
    ASSERT_TRUE(cluster_->WaitQuiet());
    EXPECT_EQ(first, claim(0).text("metadata", "uid")); // alone there, it waits for its node

    cluster_->ChooseNext(node(2));
    cluster_->Edit("/api/v1/persistentvolumes/" + volume(1).text("metadata", "name"),
                   R"({"metadata":{"annotations":{"goosefs.data.fluid.io/node":")" + shared +
                       R"("}}})");
    EXPECT_TRUE(wait_moved(0, shared)) << picture();
    EXPECT_TRUE(cluster_->Told("MasterReplaced", "is being drained"));
}

TEST_F(KubernetesJournal, ANewControllerFinishesAReplacementThatBeganWithTheClaim)
{
    create("hbase");
    start();
    ASSERT_TRUE(wait_ready("hbase")) << picture();
    end(SIGKILL);

    const std::string lost = node(2);

    cluster_->Delete("/api/v1/nodes/" + lost);
    cluster_->Delete(CLAIMS + master(2));
    start();
    EXPECT_TRUE(wait_moved(2, lost)) << picture();
}

// The pods of both nodes still say that they are ready, and a leader still answers.
TEST_F(KubernetesJournal, WithoutAQuorumNoJournalIsGivenUpAndTheDatasetSaysSo)
{
    create("hbase");
    start();
    ASSERT_TRUE(wait_ready("hbase")) << picture();
    end(SIGKILL);
    cluster_->Delete("/api/v1/nodes/" + node(1));
    cluster_->Delete("/api/v1/nodes/" + node(2));

    const size_t deletions = cluster_->Tally()["DELETE persistentvolumeclaims"];

    start();
    ASSERT_TRUE(wait_condition("hbase", "PodsStarted", "may be the last copy")) << picture();
    EXPECT_EQ(deletions, cluster_->Tally()["DELETE persistentvolumeclaims"]);
}

TEST_F(KubernetesJournal, ASingleMasterWaitsForItsDeletedNodeToRegisterAgain)
{
    create("hbase");
    cluster_->Edit(path(RUNTIMES, "hbase"), R"({"spec":{"master":{"replicas":1}}})");
    start();
    ASSERT_TRUE(wait_ready("hbase")) << picture();

    const std::string before = node(0);
    const std::string journal = claim(0).text("metadata", "uid");
    fake::Json lost = cluster_->Get("/api/v1/nodes/" + before);

    cluster_->Delete("/api/v1/nodes/" + before);
    cluster_->Delete(std::string(CORE) + "/pods/" + master(0));
    ASSERT_TRUE(wait_condition("hbase", "PodsStarted", "deleted node " + before)) << picture();
    EXPECT_EQ(node(0), "");

    char *text = json_dumps(lost.get(), 0);
    cluster_->Create("/api/v1/nodes", text);
    free(text);
    EXPECT_EQ(node(0), before);
    EXPECT_EQ(journal, claim(0).text("metadata", "uid"));
}

// With another image its journal is not moved.
TEST_F(KubernetesJournal, ASingleMasterIsNotEvictedWhileItsNodeHasAMountOrTheOriginLacksData)
{
    const std::string changes = dir_ + "/unsaved";
    auto set_changes = [&](const char *n) {
        std::ofstream(changes + ".new") << n;
        std::filesystem::rename(changes + ".new", changes);
    };
    auto set_mount = [&](const std::string &value) {
        cluster_->Edit("/api/v1/nodes/" + node(0),
                       R"({"metadata":{"labels":{"fluid.io/f-default-hbase":)" + value + "}}}");
    };
    auto is_protected = [&] {
        fake::Json budget =
            cluster_->Get("/apis/policy/v1/namespaces/default/poddisruptionbudgets/hbase-master");

        return budget.get() != nullptr &&
               budget.at("spec", "selector", "matchLabels", "statefulset.kubernetes.io/pod-name") ==
                   nullptr;
    };

    set_changes("0");
    create("hbase", 3, "ReadWriteMany");
    cluster_->Edit(path(RUNTIMES, "hbase"), R"({"spec":{"master":{"replicas":1},
        "goosefsVersion":{"image":"goosefs.local/goosefs","imageTag":"0.1.0"}}})");
    setenv("GFS_UNSAVED", changes.c_str(), 1);
    start();
    unsetenv("GFS_UNSAVED");
    ASSERT_TRUE(wait_ready("hbase")) << picture();
    ASSERT_TRUE(cluster_->WaitFor([&] { return !is_protected(); }));

    set_mount(R"("true")");
    ASSERT_TRUE(cluster_->WaitFor(is_protected));

    set_changes("1");
    set_mount("null");
    ASSERT_TRUE(cluster_->WaitQuiet());
    EXPECT_TRUE(is_protected());

    set_changes("0");
    cluster_->Edit(path(RUNTIMES, "hbase"), R"({"metadata":{"annotations":{"round":"now"}}})");
    EXPECT_TRUE(cluster_->WaitFor([&] { return !is_protected(); }));
}

TEST_F(KubernetesJournal, ANodeThatIsGoneIsChosenAgainAndAnEventTells)
{
    cluster_->ChooseNext("node9");
    create("hbase");
    start();
    ASSERT_TRUE(wait_ready("hbase")) << picture();
    EXPECT_TRUE(
        cluster_->Told("ProvisioningFailed", "node node9, chosen for the journal, is gone"));
    EXPECT_EQ(cluster_->Paths(VOLUMES).size(), 3u);
}

TEST_F(KubernetesJournal, ANodeWithoutItsHostnameHoldsNoJournal)
{
    cluster_->Edit("/api/v1/nodes/node2",
                   R"({"metadata":{"labels":{"kubernetes.io/hostname":null}}})");
    create("hbase");
    start();
    ASSERT_TRUE(wait_ready("hbase")) << picture();
    EXPECT_TRUE(cluster_->Told("ProvisioningFailed", "node2 has no label kubernetes.io/hostname"));
    EXPECT_EQ(nodes().find("node2"), std::string::npos) << nodes();
}

TEST_F(KubernetesJournal, JournalsOfOtherKindsAreNobodysBusiness)
{
    create("hbase");
    create("spark");
    cluster_->Edit(path(RUNTIMES, "hbase"),
                   R"({"spec":{"master":{"journal":{"volumeType":"emptyDir"}}}})");
    cluster_->Edit(path(RUNTIMES, "spark"),
                   R"({"spec":{"master":{"journal":{"storageClass":"fast"}}}})");
    start();
    ASSERT_TRUE(wait_ready("hbase")) << picture();
    EXPECT_EQ(cluster_->Paths(std::string(CLAIMS) + "hbase").size(), 0u);
    ASSERT_TRUE(cluster_->WaitFor(
        [&] { return cluster_->Paths(std::string(CLAIMS) + "spark").size() == 3; }));
    EXPECT_EQ(
        cluster_->Get(std::string(CLAIMS) + "spark-master-0").text("spec", "storageClassName"),
        "fast");
    EXPECT_EQ(cluster_->Paths(VOLUMES).size(), 0u);

    cluster_->Delete(path(DATASETS, "hbase"));
    cluster_->Delete(path(DATASETS, "spark"));
    EXPECT_TRUE(wait_gone()) << picture();
}

TEST_F(KubernetesJournal, OfARunningRuntimeItStaysAsItIsAndAnEventTells)
{
    create("hbase");
    start();
    ASSERT_TRUE(wait_ready("hbase")) << picture();

    cluster_->Edit(path(RUNTIMES, "hbase"), R"({"spec":{"master":{"journal":{"size":"5Gi"}}}})");
    EXPECT_TRUE(cluster_->WaitFor(
        [&] { return cluster_->Told("ErrorValidateSpecFields", "statefulsets/hbase-master"); }));
    cluster_->Edit(path(RUNTIMES, "hbase"), R"({"spec":{"master":{"journal":null},"replicas":2}})");
    EXPECT_TRUE(
        cluster_->WaitFor([&] { return cluster_->Paths("/pods/hbase-worker-").size() == 2; }));
    EXPECT_EQ(cluster_->Paths(VOLUMES).size(), 3u);
}

// Somebody took the finalizer off; no controller was there.
TEST_F(KubernetesJournal, VolumesWhoseRuntimeWentUnseenGoAtTheNextStart)
{
    create("hbase");
    start();
    ASSERT_TRUE(wait_ready("hbase")) << picture();
    end(SIGKILL);
    for (const char *collection : {RUNTIMES, DATASETS}) {
        cluster_->Edit(path(collection, "hbase"), R"({"metadata":{"finalizers":null}})");
        cluster_->Delete(path(collection, "hbase"));
    }
    for (int i = 0; i < 3; i++) {
        cluster_->Delete(CLAIMS + master(i));
    }
    ASSERT_EQ(cluster_->Paths(VOLUMES).size(), 3u) << picture();

    start();
    EXPECT_TRUE(cluster_->WaitFor([&] { return cluster_->Paths(VOLUMES).empty(); })) << picture();
}

} // namespace
} // namespace kube_run
