// What a writable data set gets where its runtime says nothing.
#include "unit/controller/kubernetes/run.h"

namespace kube_run
{
namespace
{

const char DISK[] = "/var/lib/goosefs/default/hbase";
const char MEMORY[] = "/dev/shm/default/hbase";

class KubernetesDefaults : public KubernetesRun
{
  protected:
    void Create(const std::string &runtime = "", const std::string &mode = "ReadWriteMany",
                const std::string &dataset = "", const std::string &name = "hbase")
    {
        cluster_->Create(DATASETS, R"({"apiVersion":"data.fluid.io/v1alpha1","kind":"Dataset",
            "metadata":{"name":")" + name +
                                       R"("},"spec":{"accessModes":[")" + mode + R"("],
            "mounts":[{"mountPoint":"s3://b/","name":"b"}])" +
                                       dataset + "}}");
        cluster_->Create(RUNTIMES, R"({"apiVersion":"data.fluid.io/v1alpha1",
            "kind":"GooseFSRuntime","metadata":{"name":")" +
                                       name + R"("},"spec":{)" + runtime + "}}");
    }

    void Begin()
    {
        start();
        ASSERT_TRUE(wait_ready("hbase")) << picture();
    }

    // The workers' cache directories, fastest first.
    std::vector<std::string> Tiers()
    {
        const fake::Json set = cluster_->Get(path(APPS, "replicasets/hbase-worker"));
        json_t *container = json_array_get(set.at("spec", "template", "spec", "containers"), 0);
        json_t *mounts = json_object_get(container, "volumeMounts");
        std::vector<std::string> out;

        for (size_t i = 0; i < json_array_size(mounts); i++) {
            const fake::Json mount(json_incref(json_array_get(mounts, i)));

            if (mount.text("name").starts_with("tier-")) {
                out.push_back(mount.text("mountPath"));
            }
        }
        return out;
    }

    // "MASTERS WORKERS" of the sets.
    std::string Numbers(const std::string &name = "hbase")
    {
        const auto of = [&](const std::string &set) {
            return std::to_string(
                json_integer_value(cluster_->Get(path(APPS, set)).at("spec", "replicas")));
        };

        return of("statefulsets/" + name + "-master") + " " + of("replicasets/" + name + "-worker");
    }

    void Taint(int node, bool tainted = true)
    {
        cluster_->Edit("/api/v1/nodes/node" + std::to_string(node),
                       tainted ? R"({"spec":{"taints":[{"key":"gpu","effect":"NoSchedule"}]}})"
                               : R"({"spec":{"taints":null}})");
    }

    // The running controller has ended, and the next one has written the workers' set, once this returns.
    void Restart(const std::function<void()> &meanwhile)
    {
        const std::string mark = "mark-" + std::to_string(++restarts_);

        end(SIGKILL);
        meanwhile();
        cluster_->Edit(path(RUNTIMES, "hbase"),
                       R"({"spec":{"worker":{"annotations":{"a":")" + mark + R"("}}}})");
        start();
        ASSERT_TRUE(cluster_->WaitFor([&] { return cluster_->Had("replicasets", mark); }))
            << picture();
    }

    int restarts_ = 0;
    const std::vector<std::string> both_ = {MEMORY, DISK};
};

TEST_F(KubernetesDefaults, AWritableDataSetGetsADiskBesideItsMemory)
{
    Create();
    Begin();
    EXPECT_EQ(Tiers(), both_);
}

TEST_F(KubernetesDefaults, AReadOnlyDataSetGetsNoDiskAndOnePodOfEach)
{
    Create("", "ReadOnlyMany");
    Begin();
    EXPECT_EQ(Tiers(), std::vector<std::string>{MEMORY});
    EXPECT_EQ(Numbers(), "1 1");
}

TEST_F(KubernetesDefaults, TheDiskOfARestrictedNamespaceIsAClaim)
{
    cluster_->Create("/api/v1/namespaces", R"({"metadata":{"name":"default",
        "labels":{"pod-security.kubernetes.io/enforce":"restricted"}}})");
    Create();
    Begin();
    EXPECT_EQ(Tiers(), both_);
    EXPECT_EQ(cluster_->Paths("/persistentvolumeclaims/hbase-worker-").size(), 3u)
        << "memory, disk and socket";
}

// Runtimes of 0.3.0 had the tier that this one names.
TEST_F(KubernetesDefaults, DirtyFilesInMemoryStayWhenTheDiskIsAdded)
{
    std::ofstream(dir_ + "/unsaved") << "3\n";
    setenv("GFS_UNSAVED", (dir_ + "/unsaved").c_str(), 1);
    Create(R"("tieredstore":{"levels":[{"mediumtype":"MEM","path":"/dev/shm","quota":"1Gi"}]})");
    Begin();
    unsetenv("GFS_UNSAVED");
    EXPECT_EQ(Tiers(), std::vector<std::string>{MEMORY});

    cluster_->Edit(path(RUNTIMES, "hbase"), R"({"spec":{"tieredstore":null}})");
    ASSERT_TRUE(cluster_->WaitFor([&] {
        return status(RUNTIMES, "hbase", "applied").find("/var/lib/goosefs") != std::string::npos;
    })) << picture();
    EXPECT_EQ(Tiers(), both_);

    cluster_->Edit(path(RUNTIMES, "hbase"), R"({"spec":{"tieredstore":{"levels":[
        {"mediumtype":"MEM","path":"/dev/shm","quota":"8Gi"}]}}})");
    EXPECT_TRUE(wait_condition("hbase", "Accepted", "spec.tieredstore lacks /var/lib/goosefs"));
    EXPECT_EQ(Tiers(), both_);
}

TEST_F(KubernetesDefaults, TheDiskStaysAfterAnEditToReadOnlyAndIsCleanedWithTheRuntime)
{
    Create(R"("master":{"journal":{"volumeType":"emptyDir"}})");
    Begin();
    end(SIGKILL);
    cluster_->Edit(path(DATASETS, "hbase"), R"({"spec":{"accessModes":["ReadOnlyMany"]}})");
    start();
    ASSERT_TRUE(wait_condition("hbase", "Accepted", "accessModes")) << picture();
    EXPECT_EQ(Tiers(), both_);

    cluster_->Delete(path(DATASETS, "hbase"));
    ASSERT_TRUE(wait_gone()) << picture();
    EXPECT_TRUE(cluster_->Had("pods", std::string(DISK) + '"' + R"(,"type")"))
        << "a cleaner's volume";
}

TEST_F(KubernetesDefaults, ANewWritableDataSetGetsAsManyPodsAsNodesTakeApart)
{
    const char *const expected[] = {"3 2", "1 2", "1 1", "1 1"};

    for (int tainted = 0; tainted <= 3; tainted++) {
        fresh();
        for (int node = 1; node <= tainted; node++) {
            Taint(node);
        }
        Create();
        Begin();
        EXPECT_EQ(Numbers(), expected[tainted]) << tainted << " tainted nodes";
        EXPECT_TRUE(cluster_->WaitFor([&] {
            return cluster_->Told("DefaultReplicas", tainted == 0 ? "3 master(s)" : "no room");
        }));
        end(SIGKILL);
    }
}

TEST_F(KubernetesDefaults, ANumberThatIsNamedStays)
{
    Create(R"("replicas":1)");
    Create(R"("master":{"replicas":1})", "ReadWriteOnce", "", "spark");
    for (const char *name : {"hbase", "spark"}) {
        cluster_->Edit(path(DATASETS, name), R"({"spec":{"placement":"Shared"}})");
    }
    Begin();
    ASSERT_TRUE(wait_ready("spark"));
    EXPECT_EQ(Numbers(), "3 1");
    EXPECT_EQ(Numbers("spark"), "1 2");
}

TEST_F(KubernetesDefaults, TolerationsAndSelectorsDecideWhichNodesCount)
{
    Taint(1);
    Create(R"("worker":{"nodeSelector":{"kubernetes.io/hostname":"host-node1"}})", "ReadWriteMany",
           R"(,"tolerations":[{"key":"gpu","operator":"Exists"}])");
    Begin();
    EXPECT_EQ(Numbers(), "3 1");
}

TEST_F(KubernetesDefaults, NodesOfAnExclusiveDataSetTakeNoWorker)
{
    create("hbase", 2);
    Begin();
    Create("", "ReadWriteMany", R"(,"placement":"Shared")", "spark");
    ASSERT_TRUE(wait_ready("spark"));
    EXPECT_EQ(Numbers("spark"), "3 1");
}

TEST_F(KubernetesDefaults, AnOriginOnAClaimForOneNodeLeavesOnePodOfEach)
{
    for (const std::string mode : {"ReadWriteOnce", "ReadWriteMany"}) {
        fresh();
        cluster_->Create(path(CORE, "persistentvolumeclaims"),
                         R"({"metadata":{"name":"nfs"},"spec":{"accessModes":[")" + mode +
                             R"("]}})");
        Create();
        cluster_->Edit(path(DATASETS, "hbase"),
                       R"({"spec":{"mounts":[{"mountPoint":"pvc://nfs/","name":"b"}]}})");
        start();
        ASSERT_TRUE(cluster_->WaitFor([&] { return !cluster_->Paths("/replicasets/").empty(); }));
        EXPECT_EQ(Numbers(), mode == "ReadWriteOnce" ? "1 1" : "3 2");
        end(SIGKILL);
    }
}

// Each also needs a client and a pod that uses the claim.
TEST_F(KubernetesDefaults, UnderAQuotaMastersYieldBeforeTheSecondWorker)
{
    for (const auto &[pods, expected] : {std::pair{"7", "3 2"}, {"6", "1 2"}, {"4", "1 1"}}) {
        fresh();
        cluster_->Create(path(CORE, "resourcequotas"),
                         std::string(R"({"metadata":{"name":"q"},"spec":{"hard":{"pods":")") +
                             pods + R"("}}})");
        Create();
        Begin();
        EXPECT_EQ(Numbers(), expected) << pods << " pods";
        end(SIGKILL);
    }
}

TEST_F(KubernetesDefaults, TheNumbersOutliveTheControllerTheNodesAndEitherRecord)
{
    Create();
    Begin();
    Restart([&] {
        Taint(1);
        Taint(2);
        cluster_->Edit(path(RUNTIMES, "hbase"), R"({"status":null})");
    });
    EXPECT_EQ(Numbers(), "3 2");
    ASSERT_TRUE(wait_ready("hbase"));
    Restart([&] { cluster_->Delete(path(APPS, "statefulsets/hbase-master")); });
    EXPECT_EQ(Numbers(), "3 2");
    EXPECT_FALSE(cluster_->Told("ErrorValidateSpecFields", ""));
}

TEST_F(KubernetesDefaults, NewNodesAddNoPods)
{
    Taint(1);
    Taint(2);
    Create();
    Begin();
    Restart([&] {
        Taint(1, false);
        Taint(2, false);
    });
    EXPECT_EQ(Numbers(), "1 1");
}

// Runtimes of 0.3.0 had the numbers that this one names, and no record of a choice.
TEST_F(KubernetesDefaults, AnExistingRuntimeKeepsOnePodOfEach)
{
    Create(R"("replicas":1,"master":{"replicas":1})");
    Begin();
    Restart([&] {
        cluster_->Edit(path(RUNTIMES, "hbase"), R"({"spec":{"replicas":null,"master":null}})");
    });
    EXPECT_EQ(Numbers(), "1 1");
    EXPECT_FALSE(cluster_->Told("ErrorValidateSpecFields", ""));
}

} // namespace
} // namespace kube_run
