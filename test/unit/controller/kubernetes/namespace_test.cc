// A namespace is deleted with a data set that can be written: its masters go first and can't come back.
#include "support/eventually.h"
#include "unit/controller/kubernetes/run.h"

namespace kube_run
{
namespace
{

const char JOURNALS[] = "/persistentvolumes/journal-";

class KubernetesNamespace : public KubernetesRun
{
  protected:
    // A data set whose masters say that its origin lacks so much.
    void Begin(const char *changes, const std::string &mode = "ReadWriteMany")
    {
        Say(changes);
        setenv("GFS_ASKED", (dir_ + "/asked").c_str(), 1);
        setenv("GFS_UNSAVED", (dir_ + "/unsaved").c_str(), 1);
        create("hbase");
        cluster_->Edit(path(DATASETS, "hbase"), R"({"spec":{"accessModes":[")" + mode + R"("],
            "mounts":[{"mountPoint":"s3://b/","name":"b"}]}})");
        start();
        unsetenv("GFS_UNSAVED");
        unsetenv("GFS_ASKED");
        ASSERT_TRUE(wait_ready("hbase")) << picture();
    }

    void Say(const char *changes)
    {
        std::ofstream(dir_ + "/unsaved") << changes << "\n";
    }

    // A deletion asks at most twice in a round, and one that goes on removes the volume in the same round.
    void ExpectTheRuntimeToWaitUntil(const std::function<void()> &event)
    {
        const std::string asked = dir_ + "/asked";

        std::ofstream(asked) << "";
        ASSERT_TRUE(Eventually([&] { return std::filesystem::file_size(asked) > 3; })) << picture();
        ASSERT_EQ(cluster_->Paths("/persistentvolumes/default-hbase").size(), 1u) << picture();
        event();
        EXPECT_TRUE(cluster_->WaitFor([&] { return cluster_->Paths(JOURNALS).empty(); }))
            << picture();
    }

    // Returns the pod's path.
    std::string StartSidecar(const std::string &ns = "default")
    {
        cluster_->Create("/api/v1/namespaces/" + ns + "/pods",
                         R"({"apiVersion":"v1","kind":"Pod","status":{"phase":"Running"},
            "metadata":{"name":"trainer","labels":{"done.sidecar.fluid.io/inject":"true",
                                                   "fluid.io/f-default-hbase":"true"}}})");
        EXPECT_TRUE(cluster_->WaitQuiet());
        return "/api/v1/namespaces/" + ns + "/pods/trainer";
    }

    // Waits for the label by which the admission policy refuses the namespace's deletion.
    bool IsLabelled(const std::string &value)
    {
        return cluster_->WaitFor([&] {
            return cluster_->Get("/api/v1/persistentvolumes/default-hbase")
                       .text("metadata", "labels", "goosefs.data.fluid.io/unsaved") == value;
        });
    }

    void Mount(bool mounted)
    {
        cluster_->Edit("/api/v1/nodes/node1",
                       std::string(R"({"metadata":{"labels":{"fluid.io/f-default-hbase":)") +
                           (mounted ? R"("true")" : "null") + "}}}");
    }

    // Why the deletion waits.
    std::string Why(const std::string &reason = "MastersGone")
    {
        return Message("OriginUpToDate", reason);
    }

    // Of the Dataset's condition. `reason` "": any.
    std::string Message(const std::string &type, const std::string &reason)
    {
        fake::Json dataset = cluster_->Get(path(DATASETS, "hbase"));
        json_t *conditions = dataset.at("status", "conditions");

        for (size_t i = 0; i < json_array_size(conditions); i++) {
            fake::Json c(json_incref(json_array_get(conditions, i)));
            if (c.text("type") == type && (reason.empty() || c.text("reason") == reason)) {
                return c.text("message");
            }
        }
        return "";
    }
};

TEST_F(KubernetesNamespace, IsHeldFromTheFirstMountUntilTheOriginHasEverything)
{
    Begin("0");
    ASSERT_TRUE(IsLabelled("false"));
    Mount(true);
    ASSERT_TRUE(IsLabelled("true"));
    Say("3");
    Mount(false);
    ASSERT_TRUE(cluster_->WaitQuiet());
    ASSERT_TRUE(IsLabelled("true"));
    Say("0");
    EXPECT_TRUE(IsLabelled("false"));
    StartSidecar();
    EXPECT_TRUE(IsLabelled("true"));
}

TEST_F(KubernetesNamespace, IsHeldWhenADataSetIsMountedWhoseRuntimeIsRefused)
{
    Begin("0");
    ASSERT_TRUE(IsLabelled("false"));
    cluster_->Edit(path(RUNTIMES, "hbase"), R"({"spec":{"master":{"replicas":2}}})");
    ASSERT_TRUE(wait_condition("hbase", "Accepted", "odd"));
    Mount(true);
    EXPECT_TRUE(IsLabelled("true"));
}

TEST_F(KubernetesNamespace, IsHeldByANewControllerThatNoMasterAnswersUntilTheDataIsGivenUp)
{
    Begin("0");
    ASSERT_TRUE(IsLabelled("false"));
    end(SIGKILL);
    setenv("GFS_NO_MASTERS", "1", 1);
    start();
    unsetenv("GFS_NO_MASTERS");
    ASSERT_TRUE(IsLabelled("true"));
    cluster_->Edit(path(DATASETS, "hbase"), R"({"metadata":{"annotations":{
        "goosefs.data.fluid.io/discard-unsaved":"yes"}}})");
    EXPECT_TRUE(IsLabelled("false"));
}

TEST_F(KubernetesNamespace, IsHeldByAReadOnlyDataSetOnlyWhileItHasAWritableMount)
{
    const std::string writable = dir_ + "/writable";

    setenv("GFS_WRITABLE_MOUNT", writable.c_str(), 1);
    Begin("3", "ReadOnlyMany");
    unsetenv("GFS_WRITABLE_MOUNT");
    ASSERT_TRUE(cluster_->WaitQuiet());
    ASSERT_TRUE(IsLabelled(""));
    std::ofstream(writable) << "";
    ASSERT_TRUE(IsLabelled("true"));
    std::filesystem::remove(writable);
    EXPECT_TRUE(IsLabelled("false"));
}

TEST_F(KubernetesNamespace, EndsByItselfWhenTheOriginHadAllAndNobodyCouldWriteSince)
{
    Begin("0");
    EndPodsAndClaims();
    EndTheRest();
    EXPECT_TRUE(cluster_->WaitFor([&] { return cluster_->Paths().empty(); })) << Why() << picture();
}

TEST_F(KubernetesNamespace, JournalsStayWhileTheOriginLacksSomethingUntilItIsGivenUp)
{
    Begin("3");
    EndPodsAndClaims();
    // A whole round of the runtime, which is not deleted yet.
    cluster_->Edit(path(RUNTIMES, "hbase"), R"({"spec":{"replicas":4}})");
    ASSERT_TRUE(cluster_->WaitFor([&] {
        fake::Json runtime = cluster_->Get(path(RUNTIMES, "hbase"));
        return json_integer_value(runtime.at("status", "desiredWorkerNumberScheduled")) == 4;
    })) << picture();
    EXPECT_EQ(cluster_->Paths(JOURNALS).size(), 3u);

    EndTheRest();
    ASSERT_TRUE(cluster_->WaitFor([&] { return !Why().empty(); })) << picture();
    EXPECT_NE(Why().find("the origin lacks: 3 change(s)"), std::string::npos) << Why();
    EXPECT_NE(Why().find("goosefs.data.fluid.io/discard-unsaved"), std::string::npos) << Why();
    EXPECT_EQ(cluster_->Paths(JOURNALS).size(), 3u);

    cluster_->Edit(path(DATASETS, "hbase"), R"({"metadata":{"annotations":{
        "goosefs.data.fluid.io/discard-unsaved":"yes"}}})");
    EXPECT_TRUE(cluster_->WaitFor([&] { return cluster_->Paths().empty(); })) << picture();
}

TEST_F(KubernetesNamespace, ARuntimeIsNotDeletedOnAnOldWordOfItsDataset)
{
    const auto says = [&](const std::string &reason) {
        return cluster_->WaitFor([&] {
            fake::Json dataset = cluster_->Get(path(DATASETS, "hbase"));
            json_t *conditions = dataset.at("status", "conditions");
            for (size_t i = 0; i < json_array_size(conditions); i++) {
                fake::Json c(json_incref(json_array_get(conditions, i)));
                if (c.text("type") == "OriginUpToDate") {
                    return (c.text("reason") == "AllSaved") == (reason == "AllSaved");
                }
            }
            return false;
        });
    };
    const std::string claim = path("/api/v1/namespaces/default/persistentvolumeclaims", "hbase");

    Begin("0");
    cluster_->Create("/api/v1/namespaces/default/pods", R"({"metadata":{"name":"writer"},
        "spec":{"volumes":[{"persistentVolumeClaim":{"claimName":"hbase"}}]}})");
    cluster_->Edit(claim, R"({"metadata":{"finalizers":["kubernetes.io/pvc-protection"]}})");
    cluster_->Delete(path(DATASETS, "hbase"));
    ASSERT_TRUE(says("AllSaved")) << picture();
    cluster_->Delete(path(RUNTIMES, "hbase"));
    ASSERT_TRUE(cluster_->WaitFor([&] {
        return cluster_->Get(claim).at("metadata", "deletionTimestamp") != nullptr;
    })) << picture();
    std::ofstream(dir_ + "/unsaved") << "3\n";
    cluster_->Edit(claim, R"({"metadata":{"finalizers":null}})");
    EXPECT_TRUE(says("another")) << picture();
    EXPECT_EQ(cluster_->Paths(JOURNALS).size(), 3u);
}

TEST_F(KubernetesNamespace, ADataSetIsFrozenOnlyWhenNoPodHasItsClaim)
{
    const std::string claim = path("/api/v1/namespaces/default/persistentvolumeclaims", "hbase");
    const auto has_asked = [&](char how) {
        std::string asked;
        std::ifstream(dir_ + "/asked") >> asked;
        return asked.find(how) != std::string::npos;
    };

    Begin("0");
    cluster_->Create("/api/v1/namespaces/default/pods", R"({"metadata":{"name":"writer"},
        "spec":{"volumes":[{"persistentVolumeClaim":{"claimName":"hbase"}}]}})");
    cluster_->Edit(claim, R"({"metadata":{"finalizers":["kubernetes.io/pvc-protection"]}})");
    cluster_->Delete(path(DATASETS, "hbase"));
    ASSERT_TRUE(Eventually([&] { return has_asked('?'); })) << picture();
    cluster_->Delete(path(RUNTIMES, "hbase"));
    ASSERT_TRUE(cluster_->WaitFor([&] {
        return cluster_->Get(claim).at("metadata", "deletionTimestamp") != nullptr;
    })) << picture();
    EXPECT_FALSE(has_asked('!'));

    cluster_->Edit(claim, R"({"metadata":{"finalizers":null}})");
    ASSERT_TRUE(cluster_->WaitFor([&] { return cluster_->Paths(JOURNALS).empty(); })) << picture();
    EXPECT_TRUE(has_asked('!'));
}

// The refusal of that edit advises deleting the runtime.
TEST_F(KubernetesNamespace, ARuntimeWaitsForTheOriginAfterItsDatasetWasMadeReadOnly)
{
    Begin("3");
    cluster_->Edit(path(DATASETS, "hbase"), R"({"spec":{"accessModes":["ReadOnlyMany"]}})");
    cluster_->Delete(path(RUNTIMES, "hbase"));
    ExpectTheRuntimeToWaitUntil([&] { Say("0"); });
}

TEST_F(KubernetesNamespace, ADataSetWaitsForTheOriginAfterARefusedEditToReadOnly)
{
    Begin("0");
    cluster_->Edit(path(DATASETS, "hbase"), R"({"spec":{"accessModes":["ReadOnlyMany"]}})");
    ASSERT_TRUE(cluster_->WaitFor([&] { return !Message("Accepted", "").empty(); })) << picture();
    Say("3");
    cluster_->Delete(path(DATASETS, "hbase"));
    EXPECT_TRUE(cluster_->WaitFor([&] {
        return Message("OriginUpToDate", "").find("3 change") != std::string::npos;
    })) << picture();
    Say("0");
    EXPECT_TRUE(cluster_->WaitFor([&] { return cluster_->Paths("/datasets/hbase").empty(); }))
        << picture();
}

TEST_F(KubernetesNamespace, ARuntimeWaitsForChangesInAMountThatItsDatasetDoesNotHave)
{
    Begin("3", "ReadOnlyMany");
    cluster_->Delete(path(DATASETS, "hbase"));
    cluster_->Delete(path(RUNTIMES, "hbase"));
    ExpectTheRuntimeToWaitUntil([&] { Say("0"); });
}

TEST_F(KubernetesNamespace, AMissedAnswerDoesNotEndARuntimesWait)
{
    Begin("3", "ReadOnlyMany");
    cluster_->Delete(path(DATASETS, "hbase"));
    cluster_->Delete(path(RUNTIMES, "hbase"));
    ExpectTheRuntimeToWaitUntil([&] {
        std::filesystem::remove(dir_ + "/unsaved");
        ExpectTheRuntimeToWaitUntil([&] { Say("0"); });
    });
}

TEST_F(KubernetesNamespace, ARuntimeWaitsUntilTheLeaderHasHeardAllWorkers)
{
    const std::string unheard = dir_ + "/unheard";

    setenv("GFS_UNHEARD", unheard.c_str(), 1);
    Begin("0");
    unsetenv("GFS_UNHEARD");
    std::ofstream(unheard) << "";
    cluster_->Delete(path(RUNTIMES, "hbase"));
    ExpectTheRuntimeToWaitUntil([&] { std::filesystem::remove(unheard); });
}

TEST_F(KubernetesNamespace, ADataSetWaitsUntilTheLeaderHasHeardAllWorkers)
{
    const std::string unheard = dir_ + "/unheard";

    setenv("GFS_UNHEARD", unheard.c_str(), 1);
    Begin("0");
    unsetenv("GFS_UNHEARD");
    std::ofstream(unheard) << "";
    cluster_->Delete(path(DATASETS, "hbase"));
    ASSERT_TRUE(cluster_->WaitFor([&] {
        return Why("DeletionWaits").find("have not reported their files") != std::string::npos;
    })) << picture();
    std::filesystem::remove(unheard);
    EXPECT_TRUE(cluster_->WaitFor([&] { return cluster_->Paths(JOURNALS).empty(); })) << picture();
}

TEST_F(KubernetesNamespace, ACacheDirectoryStaysUntilItsDirtyFilesAreGivenUp)
{
    Begin("3");
    cluster_->Edit(path(RUNTIMES, "hbase"), R"({"spec":{"tieredstore":{"levels":[
        {"mediumtype":"HDD","path":"/mnt/disk2","quota":"2G"}]}}})");
    ASSERT_TRUE(wait_condition("hbase", "Accepted", "spec.tieredstore lacks /mnt/disk1"));
    cluster_->Edit(
        path(DATASETS, "hbase"),
        R"({"metadata":{"annotations":{"goosefs.data.fluid.io/discard-unsaved":"yes"}}})");
    EXPECT_TRUE(wait_condition("hbase", "Accepted", "True"));
}

TEST_F(KubernetesNamespace, TheMastersLastWordDoesNotCountOnceANodeHasMountedTheDataSet)
{
    Begin("0");
    ASSERT_TRUE(cluster_->WaitQuiet());
    cluster_->Edit("/api/v1/nodes/node1",
                   R"({"metadata":{"labels":{"fluid.io/f-default-hbase":"true"}}})");
    ASSERT_TRUE(cluster_->WaitQuiet());
    EndPodsAndClaims();
    EndTheRest();
    ASSERT_TRUE(cluster_->WaitFor([&] { return !Why().empty(); })) << picture();
    EXPECT_NE(Why().find("what was written last, if anything"), std::string::npos) << Why();
}

TEST_F(KubernetesNamespace, TheMastersLastWordDoesNotCountOnceASidecarHasMountedTheDataSet)
{
    Begin("0");
    ASSERT_TRUE(cluster_->WaitQuiet());
    StartSidecar();
    EndPodsAndClaims();
    EndTheRest();
    ASSERT_TRUE(cluster_->WaitFor([&] { return !Why().empty(); })) << picture();
    EXPECT_NE(Why().find("what was written last, if anything"), std::string::npos) << Why();
}

TEST_F(KubernetesNamespace, TheMastersLastWordDoesNotCountWhereSdkClientsAreLetIn)
{
    Begin("0");
    cluster_->Edit(path(RUNTIMES, "hbase"),
                   R"({"spec":{"properties":{"goosefs.sdk.enabled":"true"}}})");
    ASSERT_TRUE(cluster_->WaitQuiet());
    EndPodsAndClaims();
    EndTheRest();
    ASSERT_TRUE(cluster_->WaitFor([&] { return !Why().empty(); })) << picture();
    EXPECT_NE(Why().find("what was written last, if anything"), std::string::npos) << Why();
    EXPECT_EQ(cluster_->Paths(JOURNALS).size(), 3u);
}

TEST_F(KubernetesNamespace, APodOfAnotherNamespaceDoesNotHoldTheDeletionUp)
{
    Begin("0");
    const std::string pod = StartSidecar("other");
    EndPodsAndClaims();
    EndTheRest();
    EXPECT_TRUE(cluster_->WaitFor([&] { return cluster_->Paths() == std::vector{pod}; }))
        << Why() << picture();
}

TEST_F(KubernetesNamespace, TheMastersAreAskedAgainWhenTheLastSidecarHasEnded)
{
    Begin("0");
    cluster_->Edit(StartSidecar(), R"({"status":{"phase":"Succeeded"}})");
    ASSERT_TRUE(cluster_->WaitQuiet());
    EndPodsAndClaims();
    EndTheRest();
    EXPECT_TRUE(cluster_->WaitFor([&] { return cluster_->Paths().empty(); })) << Why() << picture();
}

TEST_F(KubernetesNamespace, TheMastersAreAskedAgainWhenTheLastMountIsGone)
{
    Begin("0");
    for (const char *label : {R"("true")", "null"}) {
        ASSERT_TRUE(cluster_->WaitQuiet());
        cluster_->Edit("/api/v1/nodes/node1",
                       std::string(R"({"metadata":{"labels":{"fluid.io/f-default-hbase":)") +
                           label + "}}}");
    }
    ASSERT_TRUE(cluster_->WaitQuiet());
    EndPodsAndClaims();
    EndTheRest();
    EXPECT_TRUE(cluster_->WaitFor([&] { return cluster_->Paths().empty(); })) << Why() << picture();
}

} // namespace
} // namespace kube_run
