// Datasets that refer to another one, also from another namespace.
#include "unit/controller/kubernetes/run.h"

namespace kube_run
{

const char OTHERS[] = "/apis/data.fluid.io/v1alpha1/namespaces/other/datasets";
const char MODELS[] = "/apis/data.fluid.io/v1alpha1/namespaces/other/datasets/models";
const char CLAIM[] = "/api/v1/namespaces/other/persistentvolumeclaims/models";
const char VOLUME[] = "/api/v1/persistentvolumes/other-models";

class KubernetesReference : public KubernetesRun
{
  protected:
    // default/hbase, and other/models, which refers to a directory of it.
    void begin(const std::string &shared)
    {
        create("hbase");
        share(shared);
        cluster_->Create(OTHERS, R"({"apiVersion":"data.fluid.io/v1alpha1","kind":"Dataset",
            "metadata":{"name":"models"},
            "spec":{"mounts":[{"mountPoint":"dataset://default/hbase/a/b"}]}})");
        start();
        ASSERT_TRUE(wait_ready("hbase")) << picture();
        // dataset-controller's write may conflict with those of the status until after Bound.
        ASSERT_TRUE(cluster_->WaitFor([&] {
            return cluster_->Get(path(DATASETS, "hbase")).at("metadata", "finalizers") != nullptr;
        }));
    }

    void share(const std::string &with)
    {
        cluster_->Edit(path(DATASETS, "hbase"),
                       R"({"metadata":{"annotations":{"goosefs.data.fluid.io/shared-with":)" +
                           with + "}}}");
    }

    std::string phase()
    {
        return cluster_->Get(MODELS).text("status", "phase");
    }

    std::string why()
    {
        fake::Json models = cluster_->Get(MODELS);
        fake::Json condition(json_incref(json_array_get(models.at("status", "conditions"), 0)));

        return condition.text("message");
    }

    std::string first_option()
    {
        fake::Json volume = cluster_->Get(VOLUME);
        const char *text = json_string_value(json_array_get(volume.at("spec", "mountOptions"), 0));

        return text != nullptr ? text : "";
    }

    std::string references()
    {
        fake::Json hbase = cluster_->Get(path(DATASETS, "hbase"));
        std::string out;
        json_t *item = nullptr;
        size_t i = 0;

        json_array_foreach(hbase.at("status", "datasetRef"), i, item)
        {
            out += (i > 0 ? " " : "") + std::string(json_string_value(item));
        }
        return out;
    }

    bool bound()
    {
        return phase() == "Bound" && cluster_->Get(CLAIM).text("status", "phase") == "Bound";
    }
};

TEST_F(KubernetesReference, HasTheMountsOfTheOtherOneAndItsFigures)
{
    begin(R"("some, other")");
    ASSERT_TRUE(cluster_->WaitFor([&] { return bound(); })) << why();

    fake::Json volume = cluster_->Get(VOLUME);
    fake::Json original = cluster_->Get("/api/v1/persistentvolumes/default-hbase");

    for (const char *same : {"fluid_path", "mount_pod_node_selector_key", "runtime_namespace"}) {
        EXPECT_EQ(volume.text("spec", "csi", "volumeAttributes", same),
                  original.text("spec", "csi", "volumeAttributes", same));
    }
    EXPECT_EQ(volume.text("spec", "csi", "volumeAttributes", "fluid_sub_path"), "a/b");
    EXPECT_EQ(volume.text("spec", "csi", "volumeHandle"), "other-models");
    EXPECT_TRUE(
        cluster_->WaitFor([&] { return cluster_->Get(MODELS).text("status", "fileNum") == "42"; }));
    EXPECT_TRUE(cluster_->Paths("namespaces/other/pods/").empty());

    // A typing error takes the claim from nobody.
    cluster_->Edit(MODELS, R"({"spec":{"mounts":[{"mountPoint":"dataset:/default/hbase"}]}})");
    EXPECT_TRUE(cluster_->WaitFor([&] { return why().find("is not a URL") != std::string::npos; }))
        << why();
    EXPECT_EQ(cluster_->Get(VOLUME).text("metadata", "uid"), volume.text("metadata", "uid"));
    EXPECT_EQ(cluster_->Get(CLAIM).text("metadata", "deletionTimestamp"), "");
    cluster_->Edit(MODELS, R"({"spec":{"mounts":[{"mountPoint":"dataset://default/hbase/c"}]}})");
    EXPECT_TRUE(cluster_->WaitFor([&] {
        return bound() && cluster_->Get(VOLUME).text("spec", "csi", "volumeAttributes",
                                                     "fluid_sub_path") == "c";
    })) << why();

    cluster_->Delete(MODELS);
    EXPECT_TRUE(cluster_->WaitFor([&] {
        return cluster_->Paths("/models").empty() && cluster_->Paths("other-models").empty();
    })) << picture();
    EXPECT_TRUE(ready("hbase"));
}

TEST_F(KubernetesReference, IsForThoseOnlyWhomTheOwnerNames)
{
    begin(R"("some")");
    ASSERT_TRUE(cluster_->WaitFor([&] {
        return why().find("goosefs.data.fluid.io/shared-with: other") != std::string::npos;
    })) << why();
    EXPECT_EQ(phase(), "NotBound");
    EXPECT_TRUE(cluster_->Get(VOLUME).get() == nullptr);

    share(R"("*")");
    ASSERT_TRUE(cluster_->WaitFor([&] { return bound(); })) << why();

    // Pods that run keep it; nobody else gets it.
    cluster_->Edit(CLAIM, R"({"metadata":{"finalizers":["kubernetes.io/pvc-protection"]}})");
    cluster_->Create("/api/v1/namespaces/other/pods", R"({"metadata":{"name":"reader"},
        "spec":{"volumes":[{"persistentVolumeClaim":{"claimName":"models"}}]}})");
    share("null");
    EXPECT_TRUE(cluster_->WaitFor([&] {
        return phase() == "NotBound" &&
               cluster_->Get(CLAIM).text("metadata", "deletionTimestamp") != "";
    })) << why();
    EXPECT_EQ(first_option(), "closed") << "the claim is still there, and pods could begin with it";

    // Consent that is given again needs another volume, and that the claim's last pod has ended.
    share(R"("other")");
    EXPECT_TRUE(cluster_->WaitFor([&] {
        return why().find("pods still use the claim") != std::string::npos;
    })) << why();
    cluster_->Delete("/api/v1/namespaces/other/pods/reader");
    EXPECT_TRUE(cluster_->WaitFor([&] { return bound() && first_option().empty(); })) << why();

    share("null");
    EXPECT_TRUE(cluster_->WaitFor([&] {
        return phase() == "NotBound" && cluster_->Get(VOLUME).get() == nullptr &&
               cluster_->Get(CLAIM).get() == nullptr;
    })) << why();
}

TEST_F(KubernetesReference, ALoadOrABackupOfItFailsAndNamesTheOtherOne)
{
    const std::string all = "/apis/data.fluid.io/v1alpha1/namespaces/other/";

    begin(R"("other")");
    ASSERT_TRUE(cluster_->WaitFor([&] { return bound(); })) << why();
    cluster_->Create(all + "dataloads", R"({"apiVersion":"data.fluid.io/v1alpha1",
        "kind":"DataLoad","metadata":{"name":"x"},"spec":{"dataset":{"name":"models"}}})");
    cluster_->Create(all + "databackups", R"({"apiVersion":"data.fluid.io/v1alpha1",
        "kind":"DataBackup","metadata":{"name":"x"},
        "spec":{"dataset":"models","backupPath":"pvc://b/"}})");
    for (const char *kind : {"dataloads", "databackups"}) {
        EXPECT_TRUE(cluster_->WaitFor([&] { return status(all + kind, "x", "phase") == "Failed"; }))
            << kind;
    }
    EXPECT_TRUE(cluster_->WaitFor([&] {
        return cluster_->Told("DataOperationNotValid",
                              "refers to Dataset hbase of namespace default: make the DataLoad");
    }));
    EXPECT_TRUE(cluster_->Paths("/jobs/").empty());
}

TEST_F(KubernetesReference, KeepsTheOtherOneWhileAPodUsesIt)
{
    begin(R"("other")");
    ASSERT_TRUE(cluster_->WaitFor([&] { return bound(); })) << why();
    ASSERT_TRUE(cluster_->WaitFor([&] { return references() == "other/models"; })) << picture();
    cluster_->Create("/api/v1/namespaces/other/pods", R"({"metadata":{"name":"reader"},
        "spec":{"volumes":[{"persistentVolumeClaim":{"claimName":"models"}}]}})");
    cluster_->Delete(path(DATASETS, "hbase"));
    ASSERT_TRUE(cluster_->WaitFor([&] {
        return cluster_->Told("ErrorDeleteDataset", "claim models, e.g. reader of namespace other");
    }));
    EXPECT_TRUE(ready("hbase")) << picture();

    // The owner can always take his consent back. Then nothing would be mounted.
    share("null");
    cluster_->Delete("/api/v1/namespaces/other/pods/reader");
    EXPECT_TRUE(cluster_->WaitFor([&] { return cluster_->Paths("hbase").empty(); })) << picture();
    EXPECT_TRUE(cluster_->WaitFor([&] {
        return why().find("there is no Dataset hbase") != std::string::npos;
    })) << why();
    EXPECT_TRUE(cluster_->WaitFor([&] { return cluster_->Get(VOLUME).get() == nullptr; }));
}

TEST_F(KubernetesReference, IsNamedByTheOtherOneWhichStaysWithItsRuntimeAsLong)
{
    begin(R"("other")");
    ASSERT_TRUE(cluster_->WaitFor([&] { return references() == "other/models"; })) << picture();

    cluster_->Delete(path(DATASETS, "hbase"));
    // The two kinds have a watch each, and a runtime that is deleted alone may go.
    ASSERT_TRUE(cluster_->WaitFor([&] {
        return cluster_->Told("ErrorDeleteDataset", "refer to it (status.datasetRef), e.g. "
                                                    "other/models. Delete them first");
    }));
    cluster_->Delete(path(RUNTIMES, "hbase"));
    ASSERT_TRUE(cluster_->WaitFor(
        [&] { return cluster_->Told("ErrorProcessRuntime", "e.g. other/models"); }));
    EXPECT_EQ(references(), "other/models");
    EXPECT_TRUE(bound()) << why();
    EXPECT_FALSE(cluster_->Get(path(RUNTIMES, "hbase")).get() == nullptr);

    // Nobody new while it leaves.
    cluster_->Create(OTHERS, R"({"apiVersion":"data.fluid.io/v1alpha1","kind":"Dataset",
        "metadata":{"name":"late"},"spec":{"mounts":[{"mountPoint":"dataset://default/hbase"}]}})");
    EXPECT_TRUE(cluster_->WaitFor([&] {
        fake::Json late = cluster_->Get(std::string(OTHERS) + "/late");
        fake::Json condition(json_incref(json_array_get(late.at("status", "conditions"), 0)));

        return condition.text("message").find("is being deleted") != std::string::npos;
    }));

    cluster_->Delete(MODELS);
    EXPECT_TRUE(cluster_->WaitFor([&] { return cluster_->Paths("hbase").empty(); })) << picture();
}

// Its volume shows the other one's files: a runtime of its own needs another volume.
TEST_F(KubernetesReference, BecomesADatasetWithACacheOfItsOwn)
{
    create("hbase");
    cluster_->Create(DATASETS, R"({"apiVersion":"data.fluid.io/v1alpha1","kind":"Dataset",
        "metadata":{"name":"models"},"spec":{"mounts":[{"mountPoint":"dataset://default/hbase"}]}})");
    start();
    ASSERT_TRUE(cluster_->WaitFor([&] { return status(DATASETS, "models", "phase") == "Bound"; }));

    const std::string volume = "/api/v1/persistentvolumes/default-models";
    const std::string shown =
        cluster_->Get(volume).text("spec", "csi", "volumeAttributes", "fluid_path");

    cluster_->Create(RUNTIMES, R"({"apiVersion":"data.fluid.io/v1alpha1","kind":"GooseFSRuntime",
        "metadata":{"name":"models"},"spec":{"replicas":1,"tieredstore":{"levels":[
        {"mediumtype":"HDD","path":"/mnt/disk1","quota":"2G"}]}}})");
    ASSERT_TRUE(cluster_->WaitFor(
        [&] { return cluster_->Told("ErrorValidateSpecFields", "no GooseFSRuntime of its own"); }));
    EXPECT_EQ(cluster_->Get(volume).text("spec", "csi", "volumeAttributes", "fluid_path"), shown);
    cluster_->Edit(path(DATASETS, "models"),
                   R"({"spec":{"mounts":[{"mountPoint":"https://origin/path/","name":"x"}]}})");
    ASSERT_TRUE(wait_ready("models")) << picture();
    EXPECT_NE(cluster_->Get(volume).text("spec", "csi", "volumeAttributes", "fluid_path"), shown);
}

} // namespace kube_run
