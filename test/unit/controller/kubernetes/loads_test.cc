// DataLoads in a cluster whose masters say what a test wants (fake/kube_loads.c).
#include "unit/controller/kubernetes/run.h"

namespace kube_run
{

class KubernetesLoads : public KubernetesRun
{
  protected:
    void SetUp() override
    {
        KubernetesRun::SetUp();
        std::filesystem::create_directory(loads_);
        setenv("GFS_LOADS", loads_.c_str(), 1);
    }

    void TearDown() override
    {
        unsetenv("GFS_LOADS");
        KubernetesRun::TearDown();
    }

    void outcome(const std::string &text)
    {
        std::ofstream(loads_ + "/new") << text;
        std::filesystem::rename(loads_ + "/new", loads_ + "/outcome");
    }

    void complete()
    {
        std::filesystem::remove(loads_ + "/outcome");
    }

    std::string log() const
    {
        std::ifstream in(loads_ + "/log");
        return std::string(std::istreambuf_iterator<char>(in), {});
    }

    bool becomes(const std::string &name, const std::string &phase)
    {
        return cluster_->WaitFor([&] { return status(LOADS, name, "phase") == phase; });
    }

    std::string message(const std::string &name)
    {
        fake::Json load = cluster_->Get(path(LOADS, name));
        fake::Json first(json_incref(json_array_get(load.at("status", "conditions"), 0)));

        return first.text("type") + ": " + first.text("message");
    }

    std::string uid(const std::string &name)
    {
        return cluster_->Get(path(LOADS, name)).text("metadata", "uid");
    }

    std::string running()
    {
        return cluster_->Get(path(DATASETS, "hbase")).text("status", "operationRef", "DataLoad");
    }

    std::string loads_ = dir_ + "/loads";
};

TEST_F(KubernetesLoads, ALoadIsGivenToTheMastersAndSaysHowFarItIs)
{
    outcome("running");
    load("warm", R"(,"loadMetadata":true,"target":[{"path":"/hbase/a"},{"path":"b","replicas":2}])",
         R"("goosefs.data.fluid.io/bytes-per-second":"1Ki")");
    start();
    EXPECT_TRUE(cluster_->WaitFor([&] {
        return cluster_->Told("TargetDatasetNotFound", "Dataset hbase, which is not there");
    }));
    create("hbase");
    ASSERT_TRUE(becomes("warm", "Executing"));
    EXPECT_TRUE(cluster_->WaitFor([&] {
        return cluster_->Get(path(LOADS, "warm")).text("status", "infos", "files") == "21 of 42";
    }));
    EXPECT_TRUE(cluster_->WaitFor([&] { return running() == "warm"; }));
    EXPECT_EQ(log(), "start " + uid("warm") + " /hbase/a*1 /b*2 1024 refresh\n");

    complete();
    ASSERT_TRUE(becomes("warm", "Complete"));
    EXPECT_EQ(message("warm"), "Complete: all 42 files are cached: 52.00MiB");
    EXPECT_TRUE(cluster_->WaitFor([&] { return running().empty(); }));
    EXPECT_TRUE(
        cluster_->WaitFor([&] { return cluster_->Told("DataOperationSucceed", "all 42 files"); }));

    cluster_->Delete(path(DATASETS, "hbase"));
    EXPECT_TRUE(wait_gone()) << picture();
}

TEST_F(KubernetesLoads, OneOfAnotherEnginesDataSetIsLeftToFluid)
{
    cluster_->Create(DATASETS, R"({"apiVersion":"data.fluid.io/v1alpha1","kind":"Dataset",
        "metadata":{"name":"juice"},"spec":{"mounts":[{"mountPoint":"https://h/","name":"a"}]},
        "status":{"phase":"Bound","runtimes":[{"name":"juice","type":"juicefs"}]}})");
    cluster_->Create(LOADS, R"({"apiVersion":"data.fluid.io/v1alpha1","kind":"DataLoad",
        "metadata":{"name":"fluids"},"spec":{"dataset":{"name":"juice"}}})");
    create("hbase");
    load("warm"); // the last one: when it is complete, the other has had its turn
    start();
    ASSERT_TRUE(becomes("warm", "Complete"));
    EXPECT_EQ(status(LOADS, "fluids", "phase"), "");
    EXPECT_EQ(cluster_->Get(path(LOADS, "fluids")).at("metadata", "finalizers"), nullptr);
}

TEST_F(KubernetesLoads, AFailureNamesWhatIsMissingAndTheNextOneFailsToo)
{
    outcome("failed");
    create("hbase");
    load("first");
    load("second", R"(,"runAfter":{"kind":"DataLoad","name":"first"})");
    start();
    ASSERT_TRUE(becomes("first", "Failed"));
    EXPECT_EQ(message("first"), "Failed: 21 of 42 files and 26.00MiB of 52.00MiB are cached. "
                                "Missing: /hbase/a: 404 Not Found");
    ASSERT_TRUE(becomes("second", "Failed"));
    EXPECT_EQ(message("second"), "Failed: spec.runAfter: DataLoad first failed");
    EXPECT_EQ(log(), "start " + uid("first") + " /*1\n");
}

TEST_F(KubernetesLoads, KilledAtAnyWriteTheNextControllerGoesOnWithTheSameLoad)
{
    create("hbase");
    start();
    ASSERT_TRUE(wait_ready("hbase"));
    ASSERT_TRUE(cluster_->WaitQuiet());
    for (size_t step = 1; step <= 4; step++) {
        for (bool after : {false, true}) {
            std::string name = "load-" + std::to_string(step) + (after ? "-after" : "-before");
            std::atomic<bool> killed = false;

            SCOPED_TRACE(name);
            kill_at(step, after, &killed);
            load(name);
            ASSERT_TRUE(cluster_->WaitFor(
                [&] { return killed || status(LOADS, name, "phase") == "Complete"; }));
            cluster_->AtWrite(0, false, nullptr); // first: it names a process
            end(SIGKILL);
            start();
            ASSERT_TRUE(becomes(name, "Complete")) << picture();

            std::string begun = "start " + uid(name) + " ";

            EXPECT_EQ(log().find(begun), log().rfind(begun));
            EXPECT_NE(log().find(begun), std::string::npos);
        }
    }
}

TEST_F(KubernetesLoads, ALoadThatIsDeletedIsStopped)
{
    outcome("running");
    create("hbase");
    load("warm");
    start();
    ASSERT_TRUE(becomes("warm", "Executing"));
    ASSERT_TRUE(cluster_->WaitFor([&] { return !log().empty(); }));

    std::string id = uid("warm");

    cluster_->Delete(path(LOADS, "warm"));
    ASSERT_TRUE(cluster_->WaitFor([&] { return cluster_->Paths("/dataloads/").empty(); }));
    EXPECT_EQ(log(), "start " + id + " /*1\nstop " + id + "\n");
}

TEST_F(KubernetesLoads, ADeletionDoesNotWaitForMastersForEver)
{
    outcome("away");
    create("hbase");
    load("warm");
    start();
    ASSERT_TRUE(becomes("warm", "Executing"));
    ASSERT_TRUE(cluster_->WaitFor([&] {
        return cluster_->Get(path(LOADS, "warm"))
                   .text("status", "infos", "waitsFor")
                   .find("no master answered") != std::string::npos;
    }));
    cluster_->Delete(path(LOADS, "warm"));
    EXPECT_TRUE(cluster_->WaitFor([&] { return cluster_->Paths("/dataloads/").empty(); }));
}

TEST_F(KubernetesLoads, OneThatIsNotValidSaysWhyAndOneWhoseTimeIsOverGoes)
{
    create("hbase");
    load("odd", R"(,"policy":"Cron","schedule":"0 25 * * *")");
    load("other", R"(,"policy":"Often")");
    load("brief", R"(,"ttlSecondsAfterFinished":0)");
    start();
    ASSERT_TRUE(becomes("odd", "Failed"));
    EXPECT_NE(message("odd").find("the hour can't be '25'"), std::string::npos) << message("odd");
    ASSERT_TRUE(becomes("other", "Failed"));
    EXPECT_TRUE(cluster_->WaitFor([&] { return cluster_->Paths("/dataloads/brief").empty(); }));
    EXPECT_NE(log(), "");
}

// Fluid's own creation time in this cluster is years ago: a time of the schedule was missed.
TEST_F(KubernetesLoads, WithAScheduleEachRunIsALoadOfItsOwn)
{
    create("hbase");
    load("nightly", R"(,"policy":"Cron","schedule":"@daily")");
    start();
    ASSERT_TRUE(becomes("nightly", "Complete"));

    std::string time = status(LOADS, "nightly", "lastScheduleTime");

    EXPECT_EQ(time, "2024-01-02T00:00:00Z");
    EXPECT_EQ(log(), "start " + uid("nightly") + ".1704153600 /*1\n");
    EXPECT_NE(cluster_->Get(path(LOADS, "nightly")).text("status", "infos", "nextRun"), "");
}

TEST_F(KubernetesLoads, ThatOfAnotherEnginesDataSetIsLeftAlone)
{
    cluster_->Create(DATASETS, R"({"apiVersion":"data.fluid.io/v1alpha1","kind":"Dataset",
        "metadata":{"name":"hbase"},"spec":{"mounts":[{"mountPoint":"https://o/","name":"m"}]},
        "status":{"phase":"Bound","runtimes":[{"name":"hbase","type":"alluxio"}]}})");
    load("warm");
    start();
    create("spark"); // the controller works once this one is ready
    ASSERT_TRUE(wait_ready("spark"));
    ASSERT_TRUE(cluster_->WaitQuiet());

    fake::Json left = cluster_->Get(path(LOADS, "warm"));

    EXPECT_EQ(left.at("status"), nullptr);
    EXPECT_EQ(left.at("metadata", "finalizers"), nullptr);
}

} // namespace kube_run
