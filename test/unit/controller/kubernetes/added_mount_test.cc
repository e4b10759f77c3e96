// A read-only data set to which `goosefs fs mount` has added a writable origin.
#include "unit/controller/kubernetes/run.h"

namespace kube_run
{
namespace
{

class KubernetesAddedMount : public KubernetesRun
{
  protected:
    // Three workers, of which one has dirty files alone.
    void Begin()
    {
        std::ofstream(dir_ + "/writable") << "";
        std::ofstream(dir_ + "/alone") << "node1";
        std::ofstream(dir_ + "/unsaved") << "8\n";
        Start();
        create("hbase");
        ASSERT_TRUE(wait_ready("hbase")) << picture();
        ASSERT_TRUE(cluster_->WaitFor([&] { return IsRecorded(); })) << picture();
    }

    void Start()
    {
        setenv("GFS_WRITABLE_MOUNT", (dir_ + "/writable").c_str(), 1);
        setenv("GFS_ALONE", (dir_ + "/alone").c_str(), 1);
        setenv("GFS_UNSAVED", (dir_ + "/unsaved").c_str(), 1);
        start();
        for (const char *name : {"GFS_WRITABLE_MOUNT", "GFS_ALONE", "GFS_UNSAVED"}) {
            unsetenv(name);
        }
    }

    bool IsRecorded()
    {
        const fake::Json runtime = cluster_->Get(path(RUNTIMES, "hbase"));

        return runtime.text("status", "applied").find("writableMount") != std::string::npos;
    }

    void AskForOneWorker()
    {
        cluster_->Edit(path(RUNTIMES, "hbase"), R"({"spec":{"replicas":1}})");
    }

    void StartARound()
    {
        cluster_->Edit(path(DATASETS, "hbase"), R"({"metadata":{"labels":{"look":"now"}}})");
    }

    void DeleteTheNamespace()
    {
        EndPodsAndClaims();
        EndTheRest();
    }

    void ExpectWorkersToStayUntilTheUpload()
    {
        EXPECT_TRUE(cluster_->WaitFor([&] { return cluster_->Told("WorkersStay", "3 workers"); }));
        EXPECT_EQ(Workers(), 3u);

        std::filesystem::remove(dir_ + "/alone");
        StartARound();
        EXPECT_TRUE(cluster_->WaitFor([&] { return Workers() == 1; })) << picture();
    }

    size_t Workers()
    {
        return cluster_->Paths("/pods/hbase-worker-").size();
    }
};

TEST_F(KubernetesAddedMount, WorkersStayWhileOneHasFilesAlone)
{
    ASSERT_NO_FATAL_FAILURE(Begin());
    AskForOneWorker();
    ExpectWorkersToStayUntilTheUpload();
}

TEST_F(KubernetesAddedMount, ARestartedControllerKnowsOfTheMountBeforeItAsksTheMasters)
{
    ASSERT_NO_FATAL_FAILURE(Begin());
    end(SIGKILL);
    AskForOneWorker();
    Start();
    ExpectWorkersToStayUntilTheUpload();
}

TEST_F(KubernetesAddedMount, ACacheDirectoryStaysWhileItMayHaveDirtyFiles)
{
    ASSERT_NO_FATAL_FAILURE(Begin());
    cluster_->Edit(path(RUNTIMES, "hbase"), R"({"spec":{"tieredstore":{"levels":[
        {"mediumtype":"HDD","path":"/mnt/disk2","quota":"2G"}]}}})");
    EXPECT_TRUE(wait_condition("hbase", "Accepted", "spec.tieredstore lacks /mnt/disk1"));
}

TEST_F(KubernetesAddedMount, JournalsOutliveTheNamespaceWhileTheOriginLacksChanges)
{
    ASSERT_NO_FATAL_FAILURE(Begin());
    DeleteTheNamespace();
    ASSERT_TRUE(cluster_->WaitFor([&] { return cluster_->Paths("/datasets/").empty(); }))
        << picture();
    ASSERT_TRUE(cluster_->WaitQuiet());
    EXPECT_EQ(cluster_->Paths("/persistentvolumes/journal-").size(), 3u);

    cluster_->Edit(path(RUNTIMES, "hbase"), R"({"metadata":{"annotations":{
        "goosefs.data.fluid.io/discard-unsaved":"yes"}}})");
    EXPECT_TRUE(cluster_->WaitFor([&] { return cluster_->Paths().empty(); })) << picture();
}

TEST_F(KubernetesAddedMount, TheGuardsEndWithTheMount)
{
    ASSERT_NO_FATAL_FAILURE(Begin());
    std::filesystem::remove(dir_ + "/writable");
    StartARound();
    ASSERT_TRUE(cluster_->WaitFor([&] { return !IsRecorded(); })) << picture();
    AskForOneWorker();
    EXPECT_TRUE(cluster_->WaitFor([&] { return Workers() == 1; })) << picture();
    DeleteTheNamespace();
    EXPECT_TRUE(cluster_->WaitFor([&] { return cluster_->Paths().empty(); })) << picture();
}

} // namespace
} // namespace kube_run
