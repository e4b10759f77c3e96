// The only worker of a writable data set is on node1, which is drained.
#include "unit/controller/kubernetes/run.h"

namespace kube_run
{
namespace
{

const char BUDGET[] = "/apis/policy/v1/namespaces/default/poddisruptionbudgets/hbase-worker";

class KubernetesWorkerDrain : public KubernetesRun
{
  protected:
    void SetUp() override
    {
        KubernetesRun::SetUp();
        setenv("GFS_ALONE", (dir_ + "/alone").c_str(), 1);
        start();
        unsetenv("GFS_ALONE");
        create("hbase", 1, "ReadWriteMany");
        ASSERT_TRUE(wait_ready("hbase"));
        ASSERT_EQ(1U, workers().size());
    }

    std::vector<std::string> workers()
    {
        return cluster_->Paths("/pods/hbase-worker-");
    }

    bool wait_workers(size_t n)
    {
        return cluster_->WaitFor([&] { return workers().size() == n; });
    }

    bool wait_evictions(json_int_t n)
    {
        return cluster_->WaitFor([&] {
            return json_integer_value(cluster_->Get(BUDGET).at("spec", "maxUnavailable")) == n;
        });
    }

    // Starts a round before it is due.
    void wake()
    {
        cluster_->Edit(path(DATASETS, "hbase"),
                       R"({"metadata":{"labels":{"look":")" + std::to_string(++wakes_) + R"("}}})");
    }

    // "": no worker has sole copies.
    void sole_copies_on(const std::string &node)
    {
        std::ofstream(dir_ + "/next") << node;
        std::filesystem::rename(dir_ + "/next", dir_ + "/alone");
        wake();
    }

    void cordon(bool on = true)
    {
        cluster_->Edit("/api/v1/nodes/node1",
                       on ? R"({"spec":{"taints":[{"key":"node.kubernetes.io/unschedulable"}]}})"
                          : R"({"spec":{"taints":null}})");
        wake();
    }

    void mount(bool on = true)
    {
        cluster_->Edit("/api/v1/nodes/node2",
                       std::string(R"({"metadata":{"labels":{"fluid.io/f-default-hbase":)") +
                           (on ? R"("true")" : "null") + "}}}");
    }

    void cache_at(const std::string &paths)
    {
        cluster_->Edit(path(RUNTIMES, "hbase"),
                       R"({"spec":{"tieredstore":{"levels":[{"mediumtype":"HDD","quota":"2G",
                           "high":"0.8","low":"0.7","path":")" +
                           paths + R"("}]}}})");
    }

    void use_secret(const std::string &name)
    {
        cluster_->Edit(
            path(DATASETS, "hbase"),
            R"({"spec":{"mounts":[{"mountPoint":"s3://bucket/path/","name":"hbase","encryptOptions":[
                           {"name":"fs.s3a.secret.key","valueFrom":{"secretKeyRef":{"key":"k","name":")" +
                name + R"("}}}]}]}})");
    }

    bool workers_have(const std::string &directory)
    {
        const fake::Json set =
            cluster_->Get(path(std::string(APPS) + "/replicasets", "hbase-worker"));

        const std::unique_ptr<char, decltype(&free)> text(json_dumps(set.get(), 0), free);

        return strstr(text.get(), directory.c_str()) != nullptr;
    }

    // Returns the spare's pod.
    std::string start_spare()
    {
        const std::string first = workers().at(0);

        sole_copies_on("node1");
        cordon();
        EXPECT_TRUE(wait_workers(2));

        const auto both = workers();

        return both.at(0) == first ? both.at(1) : both.at(0);
    }

    // A round that still counts the spare as ready would replace it, and the new pod would get a node.
    void start_spare_without_a_node()
    {
        const std::string spare = start_spare();

        EXPECT_TRUE(wait_condition("hbase", "WorkersEvictable", "closed and written back"));
        cluster_->Edit(
            spare, R"({"spec":{"nodeName":null},"status":{"phase":"Pending","conditions":null}})");
        EXPECT_TRUE(wait_condition("hbase", "WorkersEvictable", "a second worker has to start"));
    }

    int wakes_ = 0;
};

TEST_F(KubernetesWorkerDrain, WithoutSoleCopiesNoSpareStarts)
{
    cordon();
    ASSERT_TRUE(cluster_->WaitQuiet());
    EXPECT_EQ(1U, workers().size());
    EXPECT_TRUE(wait_evictions(1));
    EXPECT_EQ("", condition("hbase", "WorkersEvictable"));
}

TEST_F(KubernetesWorkerDrain, ASpareRunsUntilNoWorkerIsOnADrainedNode)
{
    start_spare();
    EXPECT_TRUE(wait_evictions(0));
    EXPECT_TRUE(wait_condition("hbase", "WorkersEvictable", "closed and written back"));
    EXPECT_TRUE(cluster_->WaitFor(
        [&] { return cluster_->Told("DrainWaits", "the drain of node node1 waits"); }));

    sole_copies_on("");
    EXPECT_TRUE(wait_evictions(1));
    EXPECT_TRUE(wait_condition("hbase", "WorkersEvictable", "True"));
    ASSERT_TRUE(cluster_->WaitQuiet());
    EXPECT_EQ(2U, workers().size());

    cordon(false);
    EXPECT_TRUE(wait_workers(1));
}

TEST_F(KubernetesWorkerDrain, ASpareWithoutANodeIsExplainedAndGoesWithTheSoleCopies)
{
    start_spare_without_a_node();
    sole_copies_on("");
    EXPECT_TRUE(wait_workers(1));
    EXPECT_TRUE(wait_evictions(1));
}

TEST_F(KubernetesWorkerDrain, ASurplusPodWithoutANodeGoesDespiteSoleCopies)
{
    start_spare_without_a_node();
    cordon(false);
    EXPECT_TRUE(wait_workers(1));
    EXPECT_TRUE(wait_evictions(0));
}

TEST_F(KubernetesWorkerDrain, TheOnlyWorkerOfAMountedDataSetStaysUntilASpareRuns)
{
    ASSERT_TRUE(wait_evictions(1));
    mount();
    ASSERT_TRUE(wait_evictions(0));
    cordon();
    EXPECT_TRUE(wait_workers(2));
    EXPECT_TRUE(wait_evictions(1));
}

TEST_F(KubernetesWorkerDrain, WithoutANodeForTheSpareTheDrainWaitsForThePodsThatMayWrite)
{
    mount();
    start_spare_without_a_node();
    sole_copies_on("");
    EXPECT_TRUE(wait_condition("hbase", "WorkersEvictable", "or the pods have to end"));
    EXPECT_TRUE(wait_evictions(0));
    mount(false);
    EXPECT_TRUE(wait_workers(1));
    EXPECT_TRUE(wait_evictions(1));
}

TEST_F(KubernetesWorkerDrain, NoWorkerIsEvictedWhileAnEditIsRefused)
{
    // Without a plan, and with one.
    for (const char *paths : {"relative", "/etc/kubernetes"}) {
        ASSERT_TRUE(wait_evictions(1));
        cache_at(paths);
        EXPECT_TRUE(wait_evictions(0)) << paths;
        cache_at("/mnt/disk1");
    }
    EXPECT_TRUE(wait_evictions(1));
}

TEST_F(KubernetesWorkerDrain, ACacheDirectoryIsAddedAtOnceAndRemovedWhenNoPodUsesIt)
{
    mount();
    cache_at("/mnt/disk1,/mnt/disk2");
    ASSERT_TRUE(cluster_->WaitFor([&] { return workers_have("/mnt/disk2"); }));
    cache_at("/mnt/disk2");
    ASSERT_TRUE(wait_condition("hbase", "Accepted", "spec.tieredstore lacks /mnt/disk1"));
    EXPECT_TRUE(workers_have("/mnt/disk1"));
    mount(false);
    EXPECT_TRUE(cluster_->WaitFor([&] { return !workers_have("/mnt/disk1"); }));
}

TEST_F(KubernetesWorkerDrain, TheDataFolderChangesWhenNoPodUsesIt)
{
    mount();
    cluster_->Edit(path(RUNTIMES, "hbase"),
                   R"({"spec":{"properties":{"goosefs.worker.data.folder":"other"}}})");
    ASSERT_TRUE(wait_condition("hbase", "Accepted", "another data folder"));
    mount(false);
    EXPECT_TRUE(wait_condition("hbase", "Accepted", "True"));
}

TEST_F(KubernetesWorkerDrain, AMountWithDirtyFilesKeepsItsSecretUntilTheyAreSaved)
{
    const auto first_mount = [&] {
        const fake::Json dataset = cluster_->Get(path(DATASETS, "hbase"));

        return std::string(json_string_value(
            json_object_get(json_array_get(dataset.at("status", "mounts"), 0), "path")));
    };

    use_secret("former-key");
    ASSERT_TRUE(cluster_->WaitFor([&] { return workers_have("former-key"); }));
    sole_copies_on("node1");
    cluster_->Edit(path(DATASETS, "hbase"),
                   R"({"spec":{"mounts":[{"mountPoint":"s3://other/","name":"other"}]}})");
    ASSERT_TRUE(wait_condition("hbase", "Accepted", "the mount at /hbase"))
        << condition("hbase", "Accepted");
    EXPECT_TRUE(workers_have("former-key"));
    EXPECT_EQ(first_mount(), "/hbase") << "it still has to be unmounted";
    sole_copies_on("");
    EXPECT_TRUE(cluster_->WaitFor(
        [&] { return !workers_have("former-key") && first_mount() == "/other"; }));
}

TEST_F(KubernetesWorkerDrain, AWorkerThatLacksTheNewSecretIsReplacedInSpiteOfItsSoleCopies)
{
    const std::string first = workers().at(0);

    sole_copies_on("node1");
    ASSERT_TRUE(wait_evictions(0));
    use_secret("new-key");
    EXPECT_TRUE(cluster_->WaitFor([&] {
        const auto now = workers();

        return now.size() == 1 && now.at(0) != first;
    })) << picture();
}

TEST_F(KubernetesWorkerDrain, ANewSecretDoesNotTakeSoleCopiesFromANodeThatIsDrained)
{
    const std::string first = workers().at(0);
    const std::string spare = start_spare();
    const std::string clients = path(std::string(APPS) + "/daemonsets", "hbase-fuse");

    use_secret("new-key");
    ASSERT_TRUE(cluster_->WaitFor(
        [&] { return cluster_->Get(spare).get() == nullptr && workers().size() == 2; }));
    // Each edit takes a round, which could replace the next worker.
    for (const std::string round : {"1", "2", "3", "4", "5"}) {
        cluster_->Edit(path(RUNTIMES, "hbase"),
                       R"({"spec":{"fuse":{"nodeSelector":{"round":")" + round + R"("}}}})");
        ASSERT_TRUE(cluster_->WaitFor([&] {
            return cluster_->Get(clients).text("spec", "template", "spec", "nodeSelector",
                                               "round") == round;
        }));
    }
    EXPECT_NE(cluster_->Get(first).get(), nullptr);
}

TEST_F(KubernetesWorkerDrain, ACacheDirectoryThatNoWorkerGotCanBeTakenBack)
{
    mount();
    cluster_->Forbid("replicasets/hbase-worker");
    cache_at("/mnt/disk1,/mnt/disk2");
    ASSERT_TRUE(wait_condition("hbase", "Accepted", "replicasets/hbase-worker"));
    cache_at("/mnt/disk1");
    EXPECT_TRUE(wait_condition("hbase", "Accepted", "True")) << condition("hbase", "Accepted");
}

TEST_F(KubernetesWorkerDrain, ACacheDirectoryThatWorkersGotStaysThoughTheRestOfTheEditWasRefused)
{
    mount();
    cluster_->Forbid("daemonsets/hbase-fuse");
    cluster_->Edit(path(RUNTIMES, "hbase"), R"({"spec":{"fuse":{"nodeSelector":{"gpu":"true"}}}})");
    ASSERT_TRUE(wait_condition("hbase", "Accepted", "daemonsets/hbase-fuse"));
    cache_at("/mnt/disk1,/mnt/disk2");
    ASSERT_TRUE(cluster_->WaitFor([&] {
        return status(RUNTIMES, "hbase", "applied").find("/mnt/disk2") != std::string::npos;
    }));
    cache_at("/mnt/disk1");
    EXPECT_TRUE(wait_condition("hbase", "Accepted", "spec.tieredstore lacks /mnt/disk2"))
        << condition("hbase", "Accepted");
}

TEST_F(KubernetesWorkerDrain, FilesAreNotCalledAvailableWhenTheirNodeIsGone)
{
    sole_copies_on("deleted");
    EXPECT_TRUE(wait_condition("hbase", "WrittenFilesAvailable", "worker deleted has 8 file(s)"));
    sole_copies_on("");
    EXPECT_TRUE(wait_condition("hbase", "WrittenFilesAvailable", "True"));
}

} // namespace
} // namespace kube_run
