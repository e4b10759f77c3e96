// A runtime of another protocol level: its images are pulled, and then all its pods are replaced together.
#include "unit/controller/kubernetes/run.h"

#include <algorithm>

namespace kube_run
{
namespace
{

const char LEVEL[] = "goosefs.data.fluid.io/protocol-level";
const char RETURN[] = "fluid.io/r-default-hbase";
const char PLUGINS[] = "/apis/apps/v1/namespaces/fluid-system/daemonsets";
const std::string SETS[] = {path(APPS, "statefulsets/hbase-master"),
                            path(APPS, "replicasets/hbase-worker"),
                            path(APPS, "daemonsets/hbase-fuse")};

const char SUCCEEDED[] = R"({"status":{"phase":"Succeeded"}})";
const char OTHER_LEVEL[] = R"({"status":{"phase":"Failed","containerStatuses":[
    {"name":"protocol-level","state":{"terminated":{"exitCode":1,
     "message":"the image has protocol level 1 instead of 2\n"}}}]}})";

class KubernetesUpgrade : public KubernetesRun
{
  protected:
    // What a controller of 0.3.0 leaves: sets and pods that name no level. No controller runs afterwards.
    void create_old(const std::string &spec = "{}", const std::string &mode = "ReadWriteMany")
    {
        const std::string none = R"({"annotations":{")" + std::string(LEVEL) + R"(":null}})";

        create("hbase", 3, mode);
        cluster_->Edit(path(RUNTIMES, "hbase"), R"({"spec":)" + spec + "}");
        start();
        ASSERT_TRUE(wait_ready("hbase")) << picture();
        end(SIGKILL);
        for (const std::string &set : SETS) {
            cluster_->Edit(set, R"({"metadata":)" + none + R"(,"spec":{"template":{"metadata":)" +
                                    none + "}}}");
        }
        for (const std::string &pod : pods()) {
            cluster_->Edit(pod, R"({"metadata":)" + none + "}");
        }
        ASSERT_EQ(9u, old_pods());
    }

    std::vector<std::string> pods(const std::string &role = "")
    {
        return cluster_->Paths("/default/pods/hbase-" + role);
    }

    std::vector<std::string> pullers()
    {
        return cluster_->Paths("/fluid-system/pods/hbase-puller-");
    }

    size_t count_old(const std::vector<std::string> &paths)
    {
        return static_cast<size_t>(std::ranges::count_if(paths, [&](const std::string &object) {
            return cluster_->Get(object).text("metadata", "annotations", LEVEL).empty();
        }));
    }

    size_t old_pods(const std::string &role = "")
    {
        return count_old(pods(role));
    }

    bool is_untouched()
    {
        return old_pods() == 9 && count_old({std::begin(SETS), std::end(SETS)}) == 3;
    }

    bool wait_pullers(size_t n)
    {
        return cluster_->WaitFor([&] { return pullers().size() == n; });
    }

    std::string image_of(const std::string &pod)
    {
        fake::Json json = cluster_->Get(pod);

        return fake::Json(json_incref(json_array_get(json.at("spec", "containers"), 0)))
            .text("image");
    }

    void pull_all(size_t n = 3)
    {
        ASSERT_TRUE(wait_pullers(n)) << picture();
        for (const std::string &pod : pullers()) {
            cluster_->Edit(pod, SUCCEEDED);
        }
    }

    bool wait_upgraded()
    {
        return wait_condition("hbase", "Upgraded", "True") && old_pods() == 0 && wait_pullers(0);
    }

    json_int_t evictions()
    {
        return json_integer_value(
            cluster_->Get("/apis/policy/v1/namespaces/default/poddisruptionbudgets/hbase-worker")
                .at("spec", "maxUnavailable"));
    }
};

TEST_F(KubernetesUpgrade, NothingChangesUntilEveryNodeHasTheImage)
{
    create_old();
    start();
    ASSERT_TRUE(wait_pullers(3)) << picture();
    cluster_->Edit(pullers()[0], SUCCEEDED);
    cluster_->Edit(pullers()[1], SUCCEEDED);
    cluster_->Edit(pullers()[2], R"({"status":{"phase":"Pending","containerStatuses":[
        {"name":"protocol-level","state":{"waiting":{"reason":"ErrImagePull"}}}]}})");
    ASSERT_TRUE(wait_condition("hbase", "Upgraded", "ErrImagePull"));
    EXPECT_TRUE(is_untouched());

    cluster_->Edit(pullers()[2], SUCCEEDED);
    EXPECT_TRUE(wait_upgraded()) << picture();
    EXPECT_TRUE(cluster_->Told("ReplacingPods", "together"));
}

// The former masters cannot be asked, so nothing may be taken for saved.
TEST_F(KubernetesUpgrade, WorkersNeitherLeaveNorMayBeEvictedMeanwhile)
{
    create_old();
    cluster_->Edit(path(RUNTIMES, "hbase"), R"({"spec":{"replicas":1}})");
    start();
    ASSERT_TRUE(wait_condition("hbase", "Upgraded", "pull the new image"));
    ASSERT_TRUE(cluster_->WaitQuiet());
    EXPECT_EQ(0, evictions());
    EXPECT_TRUE(is_untouched());
    EXPECT_EQ("true", cluster_->Get("/api/v1/persistentvolumes/default-hbase")
                          .text("metadata", "labels", "goosefs.data.fluid.io/unsaved"));
}

TEST_F(KubernetesUpgrade, ClientsEndFirstAndNoPodWaitsForAnotherToBeReady)
{
    create_old();

    const std::string slow = pods("fuse")[0];

    cluster_->Edit(slow, R"({"metadata":{"finalizers":["test/slow"]}})");
    cluster_->RefusePods("StatefulSet");
    start();
    pull_all();
    ASSERT_TRUE(cluster_->WaitFor([&] { return old_pods("fuse") == 1; }));
    EXPECT_EQ(3u, old_pods("master"));
    EXPECT_EQ(3u, old_pods("worker"));

    cluster_->Edit(slow, R"({"metadata":{"finalizers":null}})");
    ASSERT_TRUE(cluster_->WaitFor([&] { return old_pods() == 0; })) << picture();
    EXPECT_TRUE(pods("master").empty());
}

TEST_F(KubernetesUpgrade, ADeadNodeHoldsUpNeitherThePullNorTheServers)
{
    create_old();
    cluster_->Edit("/api/v1/nodes/node1",
                   R"({"spec":{"taints":[{"key":"node.kubernetes.io/unreachable"}]}})");
    cluster_->Edit(pods("fuse")[0], R"({"metadata":{"finalizers":["test/never"]}})");
    start();
    pull_all(2);
    ASSERT_TRUE(wait_condition("hbase", "Upgraded", "True")) << picture();
    EXPECT_EQ(0u, old_pods("master") + old_pods("worker"));
}

TEST_F(KubernetesUpgrade, NewWorkersAreSentToTheNodesOfTheFormerOnes)
{
    create_old();
    cluster_->Create("/api/v1/nodes", R"({"kind":"Node","metadata":{"name":"node4"}})");
    cluster_->RefusePods("ReplicaSet");
    start();
    pull_all();
    ASSERT_TRUE(cluster_->WaitFor([&] { return old_pods() == 0; }));

    // Another controller goes on with it.
    end(SIGKILL);
    start();
    ASSERT_TRUE(wait_upgraded());
    cluster_->RefusePods("");
    ASSERT_EQ(3u, pods("worker").size());

    const std::string mark =
        cluster_->Get("/api/v1/nodes/node1").text("metadata", "labels", RETURN);

    EXPECT_NE("", mark);
    EXPECT_EQ("", cluster_->Get("/api/v1/nodes/node4").text("metadata", "labels", RETURN));
    for (const std::string &pod : pods("worker")) {
        EXPECT_EQ(mark, cluster_->Get(pod).text("spec", "nodeSelector", RETURN));
    }

    const std::vector<std::string> workers = pods("worker");

    EXPECT_TRUE(cluster_->WaitFor([&] {
        return cluster_->Get(SETS[1]).at("spec", "template", "spec", "nodeSelector") == nullptr;
    })) << "later workers may go anywhere";
    EXPECT_EQ(workers, pods("worker"));
}

TEST_F(KubernetesUpgrade, AnOlderImageThatTheRuntimeNamesHoldsItUntilItIsRemoved)
{
    create_old(R"({"fuse":{"image":"goosefs.local/goosefs","imageTag":"0.3.0"}})");
    start();
    ASSERT_TRUE(wait_pullers(6)) << picture();
    for (const std::string &pod : pullers()) {
        cluster_->Edit(pod, image_of(pod).ends_with(":0.3.0") ? OTHER_LEVEL : SUCCEEDED);
    }

    const char *why = "spec.fuse.image names goosefs.local/goosefs:0.3.0, and the image has "
                      "protocol level 1 instead of 2. Remove";

    ASSERT_TRUE(wait_condition("hbase", "Upgraded", why));
    EXPECT_TRUE(cluster_->WaitFor([&] { return cluster_->Told("ImageOfOtherLevel", why); }));
    EXPECT_TRUE(is_untouched());

    cluster_->Edit(path(RUNTIMES, "hbase"), R"({"spec":{"fuse":null}})");
    EXPECT_TRUE(wait_upgraded()) << picture();
}

TEST_F(KubernetesUpgrade, ANewRuntimeWithAnOlderImageSaysWhyItsPodsDoNotStart)
{
    create("hbase");
    cluster_->Edit(path(RUNTIMES, "hbase"), R"({"spec":{"goosefsVersion":
        {"image":"goosefs.local/goosefs","imageTag":"0.3.0"}}})");
    start();
    ASSERT_TRUE(wait_ready("hbase")) << picture();

    fake::Json pod = cluster_->Get(pods("master")[0]);

    EXPECT_EQ(
        "protocol-level",
        fake::Json(json_incref(json_array_get(pod.at("spec", "initContainers"), 0))).text("name"));
    cluster_->Edit(pods("master")[0], R"({"status":{"conditions":[],"initContainerStatuses":[
        {"name":"protocol-level","state":{"waiting":{"reason":"CrashLoopBackOff"}},"lastState":
         {"terminated":{"message":"the image has protocol level 1 instead of 2\n"}}}]}})");
    EXPECT_TRUE(
        wait_condition("hbase", "PodsStarted",
                       "protocol level 1 instead of 2: change or remove spec.goosefsVersion"));
    EXPECT_EQ("", condition("hbase", "Upgraded"));
}

TEST_F(KubernetesUpgrade, ItWaitsForTheNodePluginAndForSidecars)
{
    create_old();
    cluster_->Create(PLUGINS, R"({"kind":"DaemonSet",
        "metadata":{"name":"csi-nodeplugin-fluid","labels":{"app":"csi-nodeplugin-fluid"}},
        "spec":{"updateStrategy":{"type":"RollingUpdate"},"template":{"metadata":{},"spec":{}}},
        "status":{"desiredNumberScheduled":3,"observedGeneration":1,"currentNumberScheduled":3,
                  "updatedNumberScheduled":1}})");
    cluster_->Create(path(CORE, "pods"), R"({"kind":"Pod","metadata":{"name":"job","labels":
        {"done.sidecar.fluid.io/inject":"true","fluid.io/f-default-hbase":"true"}}})");
    start();
    pull_all();
    ASSERT_TRUE(wait_condition("hbase", "Upgraded", "the node plugin is upgraded first"));

    cluster_->Edit(path(PLUGINS, "csi-nodeplugin-fluid"),
                   R"({"status":{"updatedNumberScheduled":3}})");
    ASSERT_TRUE(wait_condition("hbase", "Upgraded", "in a sidecar"));
    EXPECT_TRUE(is_untouched());

    cluster_->Delete(path(CORE, "pods/job"));
    EXPECT_TRUE(wait_upgraded()) << picture();
}

TEST_F(KubernetesUpgrade, JournalsInPodsAreGivenUpOnlyAtTheUsersWord)
{
    create_old(R"({"master":{"journal":{"volumeType":"emptyDir"}}})");
    start();
    pull_all();
    ASSERT_TRUE(wait_condition("hbase", "Upgraded", "goosefs fs persist"));
    EXPECT_TRUE(is_untouched());

    cluster_->Edit(path(DATASETS, "hbase"),
                   R"({"metadata":{"annotations":{"goosefs.data.fluid.io/discard-unsaved":""}}})");
    EXPECT_TRUE(wait_upgraded()) << picture();
}

TEST_F(KubernetesUpgrade, AWritableRuntimeThatIsDeletedIsUpgradedFirst)
{
    create_old();
    cluster_->Delete(path(RUNTIMES, "hbase"));
    start();
    ASSERT_TRUE(wait_condition("hbase", "Upgraded", "pull the new image"));
    EXPECT_TRUE(is_untouched());

    pull_all();
    EXPECT_TRUE(cluster_->WaitFor([&] { return cluster_->Paths("/goosefsruntimes/").empty(); }))
        << picture();
    EXPECT_TRUE(cluster_->Told("PodsReplaced", ""));
    EXPECT_EQ(std::string::npos, labels().find(RETURN));
}

TEST_F(KubernetesUpgrade, AReadOnlyRuntimeThatIsDeletedJustGoes)
{
    create_old("{}", "ReadOnlyMany");
    cluster_->Delete(path(DATASETS, "hbase"));
    start();
    EXPECT_TRUE(wait_gone()) << picture();
}

TEST_F(KubernetesUpgrade, ALevelIsNeverLowered)
{
    create_old();
    cluster_->Edit(SETS[0],
                   R"({"metadata":{"annotations":{")" + std::string(LEVEL) + R"(":"99"}}})");
    start();
    ASSERT_TRUE(wait_condition("hbase", "Upgraded", "upgrade the controller"));
    EXPECT_EQ(9u, old_pods());
    EXPECT_TRUE(pullers().empty());
}

} // namespace
} // namespace kube_run
