// Directories of nodes and images that a runtime may name.
#include "unit/controller/fixture.h"

extern "C" {
#include "kubernetes/objects/objects.h"
}
#include <gfs/controller/kubernetes.h>

namespace
{

// What the runtime is told; "" when all of it is allowed.
std::string refusal(const std::string &spec, const char *paths = GFS_KUBERNETES_PATHS)
{
    Object parsed("apiVersion: data.fluid.io/v1alpha1\nkind: GooseFSRuntime\n"
                  "metadata: {name: hbase}\nspec:\n  replicas: 1\n" +
                  spec);
    json_t *runtime = json_loads(parsed.ptr->json, 0, nullptr);
    gfsi_kube_place place = {};
    gfs_err err = GFS_ERR_INIT;

    place.journal_root = "/var/lib/goosefs";
    place.allowed_paths = paths;

    int rc = gfsi_kube_check_paths(runtime, parsed.ptr, &place, &err);

    EXPECT_TRUE(rc == 0 || rc == GFS_EPERM) << rc;
    json_decref(runtime);
    return rc < 0 ? err.text : "";
}

std::string tier(const std::string &path)
{
    return "  tieredstore: {levels: [{mediumtype: SSD, quota: 2G, path: '" + path + "'}]}\n";
}

// "": there is none.
std::string default_disk(const char *spec, const char *paths)
{
    json_t *runtime = json_pack("{s:o}", "spec", json_loads(spec, 0, nullptr));
    gfsi_kube_place place = {};

    place.journal_root = "/var/lib/goosefs";
    place.allowed_paths = paths;

    json_t *disk = gfsi_kube_default_disk(runtime, &place);
    std::string out = disk != nullptr ? json_string_value(disk) : "";

    json_decref(disk);
    json_decref(runtime);
    return out;
}

TEST(Allowed, TheDefaultDiskIsAnAllowedDirectoryThatIsNotMemory)
{
    const char *const on_mnt = R"({"master":{"journal":{"path":"/mnt/j/"}}})";
    const char *const in_memory = R"({"master":{"journal":{"path":"/dev/shm"}}})";

    EXPECT_EQ("/var/lib/goosefs", default_disk("{}", GFS_KUBERNETES_PATHS));
    EXPECT_EQ("/mnt/j", default_disk(on_mnt, GFS_KUBERNETES_PATHS));
    EXPECT_EQ("/var/lib/goosefs", default_disk(in_memory, GFS_KUBERNETES_PATHS));
    EXPECT_EQ("/ssd", default_disk("{}", "/mnt/*,/dev/shm,/mnt/a/b,/ssd,/hdd"));
    EXPECT_EQ("", default_disk("{}", "/mnt/*,/dev/shm"));
    EXPECT_EQ("", default_disk("{}", ""));
}

TEST(Allowed, DirectoriesOfTheDocuments)
{
    EXPECT_EQ("", refusal(""));
    for (const char *path : {"/mnt/disk1", "/mnt/disk1/", "/dev/shm", "/data", "/data1,/data2"}) {
        EXPECT_EQ("", refusal(tier(path))) << path;
    }
}

TEST(Allowed, NoOtherDirectoryOfANode)
{
    for (const char *path : {"/etc/kubernetes", "/mnt", "/var/lib/kubelet", "/mnt/disk1,/etc",
                             "/mnt/../etc", "/mnt/disk1/other", "/dev/shm/x", "/dev"}) {
        EXPECT_NE(std::string::npos, refusal(tier(path)).find("--allowed-host-paths")) << path;
    }
    EXPECT_NE("", refusal("  master: {journal: {path: /}}\n"));
    EXPECT_NE("", refusal("  master: {journal: {path: /etc}}\n"));
    EXPECT_EQ("", refusal("  master: {journal: {path: /etc, storageClass: fast}}\n"));
}

// A pod may have /mnt/disk1/NS/NAME/UID, and put a link to /etc into it.
TEST(Allowed, NoDirectoryInsideOfAnother)
{
    EXPECT_EQ("", refusal(tier("/mnt/disk1/cache"), "/mnt/*/cache,/var/lib/goosefs"));
    EXPECT_NE("", refusal(tier("/mnt/disk1/cache"), "/mnt/*,/mnt/*/cache,/var/lib/goosefs"));
    EXPECT_NE("", refusal(tier("/mnt/a/b/c/d"), "/mnt/*,/mnt/*/*/*/*,/var/lib/goosefs"));
}

bool may_use(const std::string &image, const char *images = "")
{
    gfsi_kube_place place = {};

    place.image = "registry:5000/goosefs:1.2";
    place.allowed_images = images;
    return gfsi_kube_may_use(image.c_str(), &place);
}

TEST(Allowed, TheControllersImageWithAnyTagAndThoseOfTheOption)
{
    for (const char *name :
         {"registry:5000/goosefs", "registry:5000/goosefs:2", "registry:5000/goosefs@sha256:00",
          "registry:5000/goosefs:2@sha256:00"}) {
        EXPECT_TRUE(may_use(name)) << name;
    }
    for (const char *name :
         {"goosefs", "registry:5000/goosefs2", "registry:5000/goosefs/x", "registry:5001/goosefs",
          "evil/registry:5000/goosefs", "registry:5000/goosefs:/../evil", ""}) {
        EXPECT_FALSE(may_use(name)) << name;
    }
    EXPECT_TRUE(may_use("a.b/team/x:1", "c,a.b/*"));
    EXPECT_TRUE(may_use("a.b/x:1", "a.b/x"));
    EXPECT_TRUE(may_use("a.b/x:1", "a.b/x:1"));
    EXPECT_FALSE(may_use("a.b/x:2", "a.b/x:1"));
}

TEST(Allowed, WhatHasNoEffectInThisClusterIsNamed)
{
    Object runtime("apiVersion: data.fluid.io/v1alpha1\nkind: GooseFSRuntime\nmetadata: {name: a}\n"
                   "spec: {goosefsVersion: {image: other/goosefs, imageTag: v1}, fuse: {imageTag: "
                   "v1, resources: {limits: {cpu: 1}}}}\n");
    gfsi_kube_place place = {};
    char text[GFS_ERR_TEXT_MAX];

    place.image = "goosefs.local/goosefs:1";
    gfsi_kube_note_ignored(runtime.ptr, &place);
    gfs_object_ignored(runtime.ptr, true, text);
    EXPECT_STREQ(text,
                 "spec.goosefsVersion.image (pods run goosefs.local/goosefs:1; others need "
                 "--allowed-images of goosefsruntime-controller); spec.fuse.imageTag (it needs "
                 "an image); spec.fuse.resources (clients run in the node plugin's pods "
                 "(launchMode: process))");
}

// Why the access modes of a data set can't be had; `volume` is the one that it has.
std::string writes_refused(const std::string &modes, const std::string &runtime,
                           const char *volume = "null")
{
    Object dataset("apiVersion: data.fluid.io/v1alpha1\nkind: Dataset\nmetadata: {name: a}\n"
                   "spec: {accessModes: [" +
                   modes + "], mounts: [{mountPoint: 's3://b/'}]}\n");
    Object parsed("apiVersion: data.fluid.io/v1alpha1\nkind: GooseFSRuntime\n"
                  "metadata: {name: a}\nspec:\n  replicas: 1\n" +
                  runtime);
    Machine machine;
    Plan plan(dataset, parsed, machine.facts);
    json_t *there = json_loads(volume, JSON_DECODE_ANY, nullptr);
    gfs_err err = GFS_ERR_INIT;
    int rc = gfsi_kube_check_writes(plan.ptr, json_is_null(there) ? nullptr : there, &err);

    EXPECT_TRUE(rc == 0 || rc == GFS_EPERM) << rc;
    json_decref(there);
    return rc < 0 ? err.text : "";
}

TEST(Allowed, WritesNeedDisksThatOutliveAPod)
{
    std::string in_pod = "  tieredstore: {levels: [{mediumtype: SSD, quota: 2G, path: /mnt/disk1, "
                         "volumeType: emptyDir}]}\n";

    EXPECT_EQ("", writes_refused("ReadOnlyMany", in_pod));
    EXPECT_EQ("", writes_refused("ReadWriteMany", tier("/mnt/disk1")));
    EXPECT_NE(std::string::npos, writes_refused("ReadWriteMany", in_pod).find("not emptyDir"));
}

TEST(Allowed, AVolumeKeepsItsAccessModes)
{
    const char *volume = R"({"spec": {"accessModes": ["ReadOnlyMany"]}})";

    EXPECT_EQ("", writes_refused("ReadOnlyMany", "", volume));
    EXPECT_NE(std::string::npos, writes_refused("ReadWriteMany", "", volume).find("can't change"));
}

} // namespace
