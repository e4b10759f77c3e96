// A file is judged as the cluster judges it.
#include "unit/controller/fixture.h"

#include <filesystem>

#include <gfs/controller/kubernetes.h>

#include "support/paths.h"

namespace
{

std::string judge(const gfs_object *dataset, const gfs_object *runtime)
{
    gfs_kubernetes_opts opts = {};
    gfs_err err = GFS_ERR_INIT;

    opts.image = "goosefs.local/goosefs:1";
    opts.allowed_paths = GFS_KUBERNETES_PATHS;
    opts.allowed_images = "";
    opts.mount_root = "/runtime-mnt";
    return gfs_kubernetes_validate(dataset, runtime, &opts, &err) < 0 ? err.text : "";
}

std::string dataset(const std::string &annotations, const std::string &mount)
{
    Object object("apiVersion: data.fluid.io/v1alpha1\nkind: Dataset\nmetadata: {name: a, "
                  "annotations: {" +
                  annotations + "}}\nspec: {mounts: [{mountPoint: '" + mount + "', name: a}]}\n");

    return judge(object.ptr, nullptr);
}

std::string runtime(const std::string &spec)
{
    Object object("apiVersion: data.fluid.io/v1alpha1\nkind: GooseFSRuntime\nmetadata: {name: a}\n"
                  "spec: {" +
                  spec + "}\n");

    return judge(nullptr, object.ptr);
}

TEST(Validate, WhatTheClusterRefusesIsRefused)
{
    EXPECT_NE(dataset("goosefs.data.fluid.io/quota: lots", "s3://b/").find("lots"),
              std::string::npos);
    EXPECT_NE(dataset("goosefs.data.fluid.io/quota: 500m", "s3://b/").find("500m"),
              std::string::npos);
    EXPECT_NE(dataset("", "file:///srv").find("PersistentVolumeClaim"), std::string::npos);
    EXPECT_NE(runtime("tieredstore: {levels: [{mediumtype: HDD, path: /etc, quota: 1G}]}")
                  .find("directory /etc"),
              std::string::npos);
}

std::string backup(const std::string &path)
{
    Object object("apiVersion: data.fluid.io/v1alpha1\nkind: DataBackup\nmetadata: {name: b}\n"
                  "spec: {dataset: a, backupPath: '" +
                  path + "'}\n");

    return judge(object.ptr, nullptr);
}

TEST(Validate, ABackupToADirectoryThatNodesDoNotGiveIsRefused)
{
    EXPECT_NE(backup("local:///etc/x").find("directory /etc/x"), std::string::npos);
    EXPECT_EQ(backup("local:///mnt/backups"), "");
    EXPECT_EQ(backup("pvc://backups/x"), "");
}

std::string metadata(const std::string &list)
{
    Object object("apiVersion: data.fluid.io/v1alpha1\nkind: GooseFSRuntime\nmetadata: {name: a, "
                  "annotations: {data.fluid.io/metadataList: '" +
                  list + "'}}\nspec: {}\n");

    return judge(nullptr, object.ptr);
}

TEST(Validate, LabelsOfVolumesAreTheUsersButForThoseThatMeanSomething)
{
    EXPECT_EQ(metadata(R"([{"selector": {"kind": "PersistentVolume"},
        "labels": {"app.kubernetes.io/team": "a", "fluid.io/node-publish-method": "symlink"},
        "annotations": {"example.com/note": "any text"}}])"),
              "");
    for (const char *list :
         {"{", "{}", R"([{"labels": {"a b": "c"}}])", R"([{"labels": {"a": "b c"}}])",
          R"([{"labels": {"a": 1}}])", R"([{"labels": {"/a": "b"}}])",
          R"([{"labels": {"release": "other"}}])", R"([{"labels": {"fluid.io/s-a-b": "true"}}])",
          R"([{"annotations": {"volume.beta.kubernetes.io/mount-options": "suid"}}])",
          R"([{"annotations": {"goosefs.data.fluid.io/x": "y"}}])"}) {
        EXPECT_NE(metadata(list).find("data.fluid.io/metadataList"), std::string::npos) << list;
    }
}

TEST(Validate, HowVolumesGetIntoPodsIsNotForUsersToSay)
{
    Object object("apiVersion: data.fluid.io/v1alpha1\nkind: GooseFSRuntime\nmetadata: {name: a, "
                  "annotations: {data.fluid.io/metadataList: '[{\"selector\": {\"kind\": "
                  "\"PersistentVolume\"}, \"labels\": {\"fluid.io/node-publish-method\": "
                  "\"symlink\"}}]'}}\nspec: {}\n");
    gfs_kubernetes_opts opts = {};
    char *text = nullptr;
    size_t size = 0;
    FILE *out = open_memstream(&text, &size);

    opts.image = "goosefs.local/goosefs:1";
    opts.allowed_images = "";
    gfs_kubernetes_warn(object.ptr, &opts, "x.yaml", out);
    fclose(out);
    EXPECT_NE(std::string(text).find("fluid.io/node-publish-method has no effect"),
              std::string::npos)
        << text;
    free(text);
}

TEST(Validate, AReferenceIsADatasetOfItsOwn)
{
    Object refers("apiVersion: data.fluid.io/v1alpha1\nkind: Dataset\nmetadata: {name: a}\n"
                  "spec: {mounts: [{mountPoint: 'dataset://team/models/a//b/'}]}\n");
    Object runtime("apiVersion: data.fluid.io/v1alpha1\nkind: GooseFSRuntime\nmetadata: {name: a}\n"
                   "spec: {}\n");
    const gfs_reference *of = gfs_dataset_reference(refers.ptr->dataset);

    ASSERT_NE(of, nullptr);
    EXPECT_EQ(std::string(of->ns) + " " + of->name + " " + of->path, "team models a/b");
    EXPECT_EQ(judge(refers.ptr, nullptr), "");
    EXPECT_NE(judge(refers.ptr, runtime.ptr).find("no GooseFSRuntime of its own"),
              std::string::npos);
}

TEST(Validate, OnlyADataProcessCanUseAReference)
{
    const std::string head = "apiVersion: data.fluid.io/v1alpha1\nmetadata: {name: x}\n";
    Object refers(head +
                  "kind: Dataset\nspec: {mounts: [{mountPoint: 'dataset://team/models'}]}\n");
    Object load(head + "kind: DataLoad\nspec: {dataset: {name: x}}\n");
    Object backup(head + "kind: DataBackup\nspec: {dataset: x, backupPath: 'pvc://b/'}\n");
    Object process(head + "kind: DataProcess\nspec: {dataset: {name: x, mountPath: /x}, processor: "
                          "{script: {image: i, source: ls}}}\n");

    EXPECT_EQ(judge(load.ptr, refers.ptr),
              "Dataset x has no cache of its own, it refers to Dataset models of namespace team: "
              "make the DataLoad there, for that one");
    EXPECT_NE(judge(backup.ptr, refers.ptr).find("make the DataBackup there"), std::string::npos);
    EXPECT_EQ(judge(process.ptr, refers.ptr), "");
    EXPECT_EQ(judge(load.ptr, nullptr), "");
}

TEST(Validate, ADirectoryOfABackupNeedsItsNode)
{
    auto restore = [](const std::string &from) {
        Object object("apiVersion: data.fluid.io/v1alpha1\nkind: Dataset\nmetadata: {name: a}\n"
                      "spec: {mounts: [{mountPoint: 's3://b/', name: a}], dataRestoreLocation: {" +
                      from + "}}\n");

        return judge(object.ptr, nullptr);
    };

    EXPECT_NE(restore("path: 'local:///mnt/b'").find("local:///mnt/b needs nodeName"),
              std::string::npos);
    EXPECT_EQ(restore("path: 'local:///mnt/b', nodeName: node1"), "");
    EXPECT_EQ(restore("path: 'pvc://b/'"), "");
}

TEST(Validate, WhatItAcceptsIsAccepted)
{
    EXPECT_EQ(dataset("goosefs.data.fluid.io/quota: 100Gi", "s3://b/"), "");
    EXPECT_EQ(runtime("tieredstore: {levels: [{mediumtype: HDD, path: /mnt/disk1, quota: 1G}]}"),
              "");
}

TEST(Validate, EveryExampleIsAccepted)
{
    size_t n = 0;

    for (const auto &file :
         std::filesystem::recursive_directory_iterator(std::string(GFS_SOURCE_DIR) + "/examples")) {
        gfs_manifest *manifest = nullptr;
        gfs_err err = GFS_ERR_INIT;

        if (file.path().extension() != ".yaml") {
            continue;
        }
        ASSERT_EQ(gfs_manifest_load(file.path().c_str(), "default", stderr, &manifest, &err), 0)
            << err.text;
        for (size_t i = 0; i < manifest->n; i++, n++) {
            const gfs_object *o = manifest->objects[i];
            bool runtime = o->kind == GFS_KIND_RUNTIME;

            EXPECT_EQ(judge(runtime ? nullptr : o, runtime ? o : nullptr), "") << file.path();
        }
        gfs_manifest_free(manifest);
    }
    EXPECT_GE(n, 4u);
}

} // namespace
