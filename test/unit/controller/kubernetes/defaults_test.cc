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

    const std::vector<std::string> both_ = {MEMORY, DISK};
};

TEST_F(KubernetesDefaults, AWritableDataSetGetsADiskBesideItsMemory)
{
    Create();
    Begin();
    EXPECT_EQ(Tiers(), both_);
}

TEST_F(KubernetesDefaults, AReadOnlyDataSetGetsNoDisk)
{
    Create("", "ReadOnlyMany");
    Begin();
    EXPECT_EQ(Tiers(), std::vector<std::string>{MEMORY});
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

} // namespace
} // namespace kube_run
