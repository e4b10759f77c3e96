// `fluid-controller migrate` against an API server that has what Fluid 1.0.8 leaves there.
#include <fcntl.h>

#include <sstream>

#include "unit/controller/kubernetes/run.h"
#include "support/paths.h"

namespace kube_run
{
namespace
{
const char SYSTEM[] = "/apis/apps/v1/namespaces/fluid-system/deployments";
const char CLAIM[] = "/api/v1/namespaces/default/persistentvolumeclaims/hbase";
const char VOLUME[] = "/api/v1/persistentvolumes/default-hbase";
const char COPIES[] = "/api/v1/namespaces/fluid-system/secrets/fluid-migration-";
const char ROLES[] = "/apis/rbac.authorization.k8s.io/v1/clusterroles";

class Migrate : public KubernetesRun
{
  protected:
    void make(const std::string &collection, const std::string &kind, const std::string &name,
              const std::string &metadata, const std::string &rest = "")
    {
        size_t end = collection.find("/namespaces/");
        std::string version = collection.substr(0, std::min(end, collection.rfind('/')));

        version = version.substr(version.find('/', 1) + 1);
        cluster_->Create(collection, R"({"apiVersion":")" + version + R"(","kind":")" + kind +
                                         R"(","metadata":{"name":")" + name + "\"" +
                                         (metadata.empty() ? "" : "," + metadata) + "}" +
                                         (rest.empty() ? "" : "," + rest) + "}");
    }

    // Fluid itself, as its chart installs it.
    void make_fluid()
    {
        make_definition();
        const std::string helm = R"("annotations":{"meta.helm.sh/release-name":"fluid",
            "meta.helm.sh/release-namespace":"default"})";

        for (const char *name : {"goosefsruntime-controller", "dataset-controller"}) {
            if (few_ && name[0] == 'd') {
                continue;
            }
            make(SYSTEM, "Deployment", name, helm,
                 R"("spec":{"replicas":1,"selector":{"matchLabels":{"control-plane":")" +
                     std::string(name) + R"("}},"template":{"metadata":{},"spec":{}}})");
        }
        if (few_) {
            return;
        }
        make("/apis/storage.k8s.io/v1/csidrivers", "CSIDriver", "fuse.csi.fluid.io", helm);
        make(ROLES, "ClusterRole", "fluid-csi-plugin", helm);
        make(ROLES, "ClusterRole", "somebody-else", "");
        make(path(CORE, "secrets"), "Secret", "sh.helm.release.v1.fluid.v1",
             R"("labels":{"owner":"helm","name":"fluid"})", R"("data":{"release":"H4sI"})");
    }

    void make_definition()
    {
        make("/apis/apiextensions.k8s.io/v1/customresourcedefinitions", "CustomResourceDefinition",
             "goosefsruntimes.data.fluid.io", "", R"("spec":{"versions":["of Fluid"]})");
    }

    // A data set that Fluid serves, and a pod that uses it.
    void make_runtime(const std::string &applied = "")
    {
        const std::string labels = R"("labels":{"app":"goosefs","release":"hbase",
            "fluid.io/managed-by":"fluid"})";
        const std::string fluid = R"("labels":{},"annotations":{"CreatedBy":"fluid"})";
        const std::string set = R"("spec":{"replicas":2,"template":{"metadata":{},"spec":{}}})";

        make(DATASETS, "Dataset", "hbase", R"("finalizers":["fluid-dataset-controller-finalizer"])",
             R"("spec":{"accessModes":["ReadOnlyMany"],
                "mounts":[{"mountPoint":"https://origin/x/","name":"hbase"}]},"status":{"phase":"Bound"})");
        make(RUNTIMES, "GooseFSRuntime", "hbase",
             R"("finalizers":["goosefs-runtime-controller-finalizer"])",
             R"("spec":{"replicas":2,
                "goosefsVersion":{"image":"ccr.ccs.tencentyun.com/goosefs/goosefs","imageTag":"v1.2.0"},
                "fuse":{"image":"ccr.ccs.tencentyun.com/goosefs/goosefs-fuse","global":true},
                "tieredstore":{"levels":[{"mediumtype":"HDD","path":"/mnt/disk1","quota":"2G"}]}},
                "status":{)" +
                 applied + R"("masterPhase":"Ready","workerPhase":"Ready","fusePhase":"Ready"})");
        make(path(APPS, "statefulsets"), "StatefulSet", "hbase-master", labels, set);
        if (!few_) {
            make(path(APPS, "statefulsets"), "StatefulSet", "hbase-worker", labels, set);
            make(path(CORE, "configmaps"), "ConfigMap", "hbase-goosefs-values", "");
        }
        make(path(APPS, "daemonsets"), "DaemonSet", "hbase-fuse", labels, set);
        make(path(CORE, "services"), "Service", "hbase-master-0", labels,
             R"("spec":{"clusterIP":"None"})");
        make(path(CORE, "configmaps"), "ConfigMap", "sh.helm.release.v1.hbase.v1",
             R"("labels":{"owner":"helm","name":"hbase"})");
        make(path(CORE, "secrets"), "Secret", "sh.helm.release.v1.hbase.v1", // a user's own
             R"("labels":{"owner":"helm","name":"hbase"})");
        make("/api/v1/persistentvolumes", "PersistentVolume", "default-hbase", fluid,
             R"("spec":{"storageClassName":"fluid","accessModes":["ReadOnlyMany"],
                "claimRef":{"namespace":"default","name":"hbase"},
                "csi":{"driver":"fuse.csi.fluid.io","volumeHandle":"default-hbase",
                "volumeAttributes":{"fluid_path":"/runtime-mnt/goosefs/default/hbase/goosefs-fuse"}}})");
        make(path(CORE, "persistentvolumeclaims"), "PersistentVolumeClaim", "hbase", fluid,
             R"("spec":{"storageClassName":"fluid","volumeName":"default-hbase",
                "accessModes":["ReadOnlyMany"]})");
        make(path(CORE, "pods"), "Pod", "train-0", "",
             R"("spec":{"volumes":[{"persistentVolumeClaim":{"claimName":"hbase"}}]})");
    }

    // What the user does between the two halves.
    void install()
    {
        make(SYSTEM, "Deployment", "goosefsruntime-controller", "",
             R"("spec":{"selector":{"matchLabels":{"app":"goosefsruntime-controller"}}},
                "status":{"availableReplicas":1})");
        cluster_->Edit("/apis/apiextensions.k8s.io/v1/customresourcedefinitions/"
                       "goosefsruntimes.data.fluid.io",
                       R"({"spec":{"versions":["of this project"]}})");
    }

    void remove()
    {
        cluster_->Delete(path(SYSTEM, "goosefsruntime-controller"));
    }

    // Returns the exit status, -1 when it was killed: at its n-th write, unless that is 0.
    int migrate(const std::vector<std::string> &options, size_t n = 0)
    {
        std::vector<std::string> words = {GFS_FLUID_CONTROLLER, "migrate",
                                          "--kubeconfig=" + dir_ + "/kubeconfig", "--timeout=60s"};
        std::vector<char *> argv;
        posix_spawn_file_actions_t files;
        std::atomic<pid_t> pid{0};
        pid_t child = -1;
        int status = -1;

        words.insert(words.end(), options.begin(), options.end());
        for (std::string &word : words) {
            argv.push_back(word.data());
        }
        argv.push_back(nullptr);
        if (n > 0) {
            cluster_->AtWrite(n, n % 2 == 0, [&pid] {
                while (pid == 0) {
                }
                kill(pid, SIGKILL);
            });
        }
        posix_spawn_file_actions_init(&files);
        posix_spawn_file_actions_addopen(&files, 1, (dir_ + "/out").c_str(),
                                         O_CREAT | O_TRUNC | O_WRONLY, 0600);
        posix_spawn_file_actions_adddup2(&files, 1, 2);
        EXPECT_EQ(posix_spawn(&child, words[0].c_str(), &files, nullptr, argv.data(), environ), 0);
        posix_spawn_file_actions_destroy(&files);
        pid = child;
        waitpid(child, &status, 0);
        cluster_->AtWrite(0, false, nullptr);
        return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
    }

    std::string said()
    {
        std::ostringstream out;
        out << std::ifstream(dir_ + "/out").rdbuf();
        return out.str();
    }

    bool says(const std::string &part)
    {
        return said().find(part) != std::string::npos;
    }

    // Killed at the n-th write for each n, and continued: the end is always the same.
    void sweep(const std::vector<std::string> &options, int end, const std::function<void()> &begin)
    {
        begin();
        ASSERT_EQ(migrate(options), end) << said();
        std::string expected = picture();

        for (size_t n = 1;; n++) {
            fresh();
            begin();
            int status = migrate(options, n);
            if (status != -1) {
                EXPECT_GT(n, 10u) << "nothing was interrupted";
                return;
            }
            EXPECT_EQ(migrate(options), end) << n << said();
            ASSERT_EQ(picture(), expected) << "killed at write " << n;
        }
    }

    bool few_ = false; // less of everything
};

TEST_F(Migrate, SaysWhatItWouldDoAndChangesNothing)
{
    make_fluid();
    make_runtime();
    std::string before = picture();

    EXPECT_EQ(migrate({"--dry-run"}), 0) << said();
    EXPECT_EQ(cluster_->Writes(), 0u);
    EXPECT_EQ(picture(), before);
    for (const char *part : {"Take Fluid's controllers", "You install this project",
                             "default/hbase: delete", "default/train-0", "Nothing was changed."}) {
        EXPECT_TRUE(says(part)) << part << "\n" << said();
    }
}

TEST_F(Migrate, TakesAClusterOverAndGivesItBack)
{
    make_fluid();
    make_runtime();
    std::string before = picture();
    std::string claim = cluster_->Get(CLAIM).text("metadata", "uid");

    EXPECT_EQ(migrate({}), 3) << said();
    EXPECT_TRUE(cluster_->Paths("control").empty()) << "controllers of Fluid";
    EXPECT_NE(cluster_->Get(path(ROLES, "somebody-else")).get(), nullptr);
    EXPECT_NE(cluster_->Get(path(APPS, "daemonsets/hbase-fuse")).get(), nullptr)
        << "readers read on";

    install();
    start();
    EXPECT_EQ(migrate({}), 0) << said();
    EXPECT_TRUE(wait_ready("hbase"));
    EXPECT_EQ(cluster_->Get(CLAIM).text("metadata", "uid"), claim);
    EXPECT_EQ(cluster_->Get(VOLUME).text("status", "phase"), "Bound");
    EXPECT_EQ(cluster_->Get(path(APPS, "statefulsets/hbase-worker")).get(), nullptr);
    EXPECT_NE(cluster_->Get(path(CORE, "secrets/sh.helm.release.v1.hbase.v1")).get(), nullptr);
    EXPECT_EQ(migrate({}), 0);
    EXPECT_TRUE(says("Nothing is left to do.")) << said();

    EXPECT_EQ(migrate({"--undo"}), 3) << "the controllers are still there";
    end(SIGTERM);
    remove();
    EXPECT_EQ(migrate({"--undo"}), 0) << said();
    EXPECT_TRUE(cluster_->Paths(COPIES).empty());
    EXPECT_EQ(picture(), before);
    EXPECT_EQ(cluster_->Get(CLAIM).text("metadata", "uid"), claim);
}

TEST_F(Migrate, LeavesRuntimesAloneThatNobodyHasAskedFor)
{
    make_runtime();
    install();

    start();
    EXPECT_TRUE(cluster_->WaitFor(
        [&] { return cluster_->Told("ErrorProcessRuntime", "'fluid-controller migrate'"); }));
    EXPECT_TRUE(cluster_->WaitQuiet());
    EXPECT_EQ(cluster_->Paths(path(APPS, "")).size(), 3u) << "sets of pods, all of Fluid";
    EXPECT_EQ(cluster_->Get(CLAIM).text("metadata", "labels", "fluid.io/managed-by"), "");
}

// What Fluid wrote into the volume can't be changed.
TEST_F(Migrate, LeavesAVolumeThatCanBeBoundToANewClaim)
{
    make_runtime();
    install();
    start();
    EXPECT_EQ(migrate({}), 0) << said();
    std::string claim = cluster_->Get(CLAIM).text("metadata", "uid");
    cluster_->Delete(CLAIM);
    EXPECT_TRUE(cluster_->WaitFor([&] {
        std::string now = cluster_->Get(CLAIM).text("metadata", "uid");
        return !now.empty() && now != claim &&
               cluster_->Get(VOLUME).text("spec", "claimRef", "uid") == now;
    }));
}

TEST_F(Migrate, CanBeKilledAtEachWriteWhileItTakesFluidAway)
{
    sweep({}, 3, [this] { make_fluid(); });
}

TEST_F(Migrate, CanBeKilledAtEachWriteWhileItTakesARuntimeOver)
{
    sweep({}, 0, [this] {
        make_runtime(R"("applied":"{}",)"); // served at once
        install();
    });
}

TEST_F(Migrate, CanBeKilledAtEachWriteWhileItGivesBack)
{
    few_ = true;
    sweep({"--undo"}, 0, [this] {
        make_fluid();
        make_runtime(R"("applied":"{}",)");
        ASSERT_EQ(migrate({}), 3) << said();
        install();
        ASSERT_EQ(migrate({}), 0) << said();
        remove();
    });
}

TEST_F(Migrate, GetsAlongWithAnApiServerThatFailsOften)
{
    make_fluid();
    make_runtime(R"("applied":"{}",)");
    cluster_->FailEvery(11, 3);
    EXPECT_EQ(migrate({}), 3) << said();
    install();
    EXPECT_EQ(migrate({}), 0) << said();
    EXPECT_EQ(cluster_->Get(CLAIM).text("metadata", "labels", "fluid.io/managed-by"), "fluid");
}

TEST_F(Migrate, RefusesAWritableDatasetUntilItIsPersistedAndHasNoWriters)
{
    make_fluid();
    make_runtime();
    cluster_->Edit(path(DATASETS, "hbase"), R"({"spec":{"accessModes":["ReadWriteMany"],
        "mounts":[{"mountPoint":"s3://bucket/x/","name":"hbase"}]}})");
    EXPECT_EQ(migrate({"--persisted=default/hbase"}), 1) << said();
    EXPECT_TRUE(says("End them first: default/train-0")) << said();

    cluster_->Edit(path(CORE, "pods/train-0"), R"({"spec":{"volumes":[
        {"persistentVolumeClaim":{"claimName":"hbase","readOnly":true}}]}})");
    EXPECT_EQ(migrate({}), 1) << said();
    EXPECT_TRUE(says("add --persisted=default/hbase")) << said();
    EXPECT_EQ(migrate({"--persisted=default/hbase2,other/hbase"}), 1) << said();
    EXPECT_EQ(cluster_->Writes(), 0u);

    EXPECT_EQ(migrate({"--persisted=other/hbase,default/hbase"}), 3) << said();
    install();
    EXPECT_EQ(migrate({}), 1) << said();
    EXPECT_NE(cluster_->Get(path(APPS, "statefulsets/hbase-worker")).get(), nullptr);
}

TEST_F(Migrate, UndoesNothingWhileTheControllersAreInAnotherNamespace)
{
    make_runtime();
    make(path(APPS, "deployments"), "Deployment", "goosefsruntime-controller",
         R"("labels":{"app":"goosefsruntime-controller"})",
         R"("spec":{"selector":{"matchLabels":{"app":"goosefsruntime-controller"}}})");
    EXPECT_EQ(migrate({"--undo"}), 1) << said();
    EXPECT_TRUE(says("controllers are in default, not in fluid-system")) << said();
    EXPECT_EQ(cluster_->Writes(), 0u);
}

TEST_F(Migrate, TouchesNothingWhenOtherEnginesAreServed)
{
    make_fluid();
    make_runtime();
    make("/apis/data.fluid.io/v1alpha1/namespaces/default/alluxioruntimes", "AlluxioRuntime",
         "spark", "");
    EXPECT_EQ(migrate({}), 1);
    EXPECT_TRUE(says("AlluxioRuntime/default/spark")) << said();
    EXPECT_EQ(cluster_->Writes(), 0u);
}
} // namespace
} // namespace kube_run
