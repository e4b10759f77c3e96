// Every name that is accepted gives objects that Kubernetes can run.
#include "unit/controller/kubernetes/run.h"

namespace kube_run
{
namespace
{

using KubernetesNames = KubernetesRun;

TEST_F(KubernetesNames, MastersOfALongNameFitKubernetesRevisionLabel)
{
    for (size_t length : {45, 46, 50}) {
        create(std::string(length, 'a'));
    }
    start();
    for (size_t length : {45, 46, 50}) {
        const std::string name(length, 'a');
        const std::string set = name + (length == 45 ? "-master" : "-m");

        ASSERT_TRUE(wait_ready(name)) << picture();
        ASSERT_EQ(std::vector<std::string>{path(APPS, "statefulsets/" + set)},
                  cluster_->Paths("/statefulsets/" + name + "-"));
        EXPECT_LE((set + "-0123456789").size(), 63u);
        EXPECT_EQ(set + "-2", cluster_->Get(path(CORE, "services/" + set + "-2"))
                                  .text("spec", "selector", "statefulset.kubernetes.io/pod-name"));
        EXPECT_NE(std::string::npos, cluster_->Get(path(CORE, "configmaps/" + name + "-config"))
                                         .text("data", "fuse.properties")
                                         .find(set + "-2.default:26000"));
        cluster_->Delete(path(DATASETS, name));
    }
    EXPECT_TRUE(wait_gone()) << picture();
}

TEST_F(KubernetesNames, AJournalOfAnEarlierReleaseKeepsItsMastersName)
{
    const std::string name(46, 'a');

    create(name);
    cluster_->Create(path(CORE, "persistentvolumeclaims"),
                     R"({"metadata":{"name":"journal-)" + name +
                         R"(-master-0","labels":{"release":")" + name +
                         R"(","role":"goosefs-master","fluid.io/managed-by":"fluid"}},
                         "spec":{"storageClassName":"goosefs-journal"}})");
    start();
    ASSERT_TRUE(wait_ready(name)) << picture();
    EXPECT_EQ(std::vector<std::string>{path(APPS, "statefulsets/" + name + "-master")},
              cluster_->Paths("/statefulsets/"));
}

} // namespace
} // namespace kube_run
