// Fields that have no effect are named; what Fluid's users wrote means what it meant.
#include "unit/controller/api/parsed.h"

namespace
{

TEST(Fields, FieldsWithoutEffectAreNamedWithTheReason)
{
    Parsed p(
        runtime(" master: {jvmOptions: [x], nodeSelector: {a: b}}\n worker: {jvmOptions: [y]}\n"
                " initUsers: {image: x}\n jobMaster: {resources: {}}\n data: {pin: false}\n"
                " properties: {goosefs.user.metadata.cache.enabled: 'true', "
                "goosefs.fuse.threads: 8}\n"));

    ASSERT_EQ(p.rc, 0) << p.messages;
    EXPECT_EQ(p.ignored(),
              "spec.master.jvmOptions, spec.worker.jvmOptions (nothing here runs on a JVM); "
              "spec.initUsers (pods need no users of their own); "
              "spec.properties[goosefs.user.metadata.cache.enabled] (no program here "
              "reads it)");
    EXPECT_NE(p.ignored(false).find("; spec.master.nodeSelector (placement needs a cluster)"),
              std::string::npos)
        << p.ignored(false);
}

TEST(Fields, ALongListOfFieldsWithoutEffectEndsWithWhereToReadAll)
{
    std::string properties;

    for (int i = 0; i < 100; i++) {
        properties += "name-of-a-property-" + std::to_string(i) + ": x, ";
    }
    Parsed p(runtime(" properties: {" + properties + "}\n"));

    ASSERT_EQ(p.rc, 0) << p.messages;
    EXPECT_LT(p.ignored().size(), size_t{GFS_ERR_TEXT_MAX});
    EXPECT_NE(p.ignored().find("property-3], "), std::string::npos) << p.ignored();
    EXPECT_NE(p.ignored().find("fluid-controller validate names"), std::string::npos);
}

TEST(Fields, WhatGooseFSsClientWasToldReachesThisOne)
{
    Parsed p(
        runtime(" fuse:\n  env: {MAX_IDLE_THREADS: '32', GOOSEFS_FUSE_GID: '7', TZ: UTC, "
                "GOOSEFS_FUSE_WEB_ADDRESS: \"a\\nb\"}\n"
                "  args: [fuse, '--fuse-opts=kernel_cache,ro,max_read=131072,attr_timeout=7200,"
                "entry_timeout=soon,nonempty']\n"));

    ASSERT_EQ(p.rc, 0) << p.messages;

    const gfs_kvs &options = p[0].runtime->fuse_options;

    EXPECT_STREQ(gfs_kvs_get(&options, "goosefs.fuse.threads"), "32");
    EXPECT_STREQ(gfs_kvs_get(&options, "goosefs.fuse.gid"), "7");
    EXPECT_STREQ(gfs_kvs_get(&options, "goosefs.fuse.attr.timeout"), "7200s");
    EXPECT_STREQ(gfs_kvs_get(&options, "goosefs.fuse.writable"), "false");
    EXPECT_EQ(options.n, 4u);
    EXPECT_NE(
        p.ignored().find("spec.fuse.env.TZ, spec.fuse.args: max_read=131072 (the client has no "
                         "such option)"),
        std::string::npos)
        << p.ignored();
    EXPECT_NE(p.ignored().find("spec.fuse.args: entry_timeout=soon (goosefs.fuse.entry.timeout"),
              std::string::npos)
        << p.ignored();
    EXPECT_NE(p.ignored().find("control character"), std::string::npos) << p.ignored();
    EXPECT_NE(
        p.warnings(true).find("x.yaml:8:16: warning: spec.fuse.args: max_read=131072 has no "),
        std::string::npos)
        << p.warnings(true);
}

TEST(Fields, OfTheEnvironmentMastersAndWorkersGetOnlyWhatHasAMeaningAndRunsNoCode)
{
    std::string env = " env: {TZ: Asia/Shanghai, https_proxy: 'http://p:1', LD_PRELOAD: /x.so, "
                      "LD_LIBRARY_PATH: /x, PATH: /x, BASH_ENV: /x, GLIBC_TUNABLES: x, "
                      "GOOSEFS_CONF_DIR: /x, AWS_ENDPOINT_URL_STS: 'http://x', GOOSEFS_";
    Parsed p(runtime(" master:\n " + env + "MASTER_WEB_PORT: '7'}\n worker:\n " + env +
                     "WORKER_WEB_PORT: '8'}\n"));

    ASSERT_EQ(p.rc, 0) << p.messages;

    const gfs_component *both[] = {&p[0].runtime->master, &p[0].runtime->worker};
    const char *ports[] = {"goosefs.master.web.port", "goosefs.worker.web.port"};

    for (int i = 0; i < 2; i++) {
        EXPECT_EQ(both[i]->env.n, 2u);
        EXPECT_STREQ(gfs_kvs_get(&both[i]->env, "TZ"), "Asia/Shanghai");
        EXPECT_STREQ(gfs_kvs_get(&both[i]->env, "https_proxy"), "http://p:1");
        EXPECT_EQ(both[i]->options.n, 1u);
        EXPECT_STREQ(gfs_kvs_get(&both[i]->options, ports[i]), i == 0 ? "7" : "8");
    }
    for (const char *name : {"spec.master.env.", "spec.worker.env."}) {
        for (const char *variable :
             {"LD_PRELOAD", "LD_LIBRARY_PATH", "PATH", "BASH_ENV", "GLIBC_TUNABLES",
              "GOOSEFS_CONF_DIR", "AWS_ENDPOINT_URL_STS"}) {
            EXPECT_NE(p.warnings(true).find(std::string(name) + variable + " has no effect"),
                      std::string::npos)
                << p.warnings(true);
        }
    }
}

TEST(Fields, ATimeZoneIsNoFile)
{
    for (const char *zone : {"/claim/zone", "':/claim/zone'", "../../claim/zone"}) {
        Parsed p(runtime(std::string(" worker:\n  env: {TZ: ") + zone + "}\n"));

        ASSERT_EQ(p.rc, 0) << p.messages;
        EXPECT_EQ(p[0].runtime->worker.env.n, 0u) << zone;
    }
}

TEST(Fields, QuotasAreThoseOfKubernetesAndOfGooseFS)
{
    auto quota = [](const std::string &text) {
        Parsed p(tier("{mediumtype: HDD, path: /a, quota: " + text + "}"));

        return p.rc == 0 ? p[0].runtime->tiers[0].quotas[0] : 0;
    };

    EXPECT_EQ(quota("2e9"), 2000000000u);
    EXPECT_EQ(quota("2G"), 2ull << 30);
    EXPECT_EQ(quota("2Gi"), 2ull << 30);
    EXPECT_EQ(quota("4096"), 4096u);
    EXPECT_EQ(quota("100m"), 0u) << "a tenth of a byte";
    EXPECT_EQ(quota("1e99"), 0u);
    EXPECT_EQ(quota("e"), 0u);
}

TEST(Fields, ValuesThatFluidWritesAreThoseOfItsDefaults)
{
    Parsed p(runtime(" fuse: {cleanPolicy: ''}\n master: {journal: {volumeType: hostpath}}\n"));

    ASSERT_EQ(p.rc, 0) << p.messages;
    EXPECT_EQ(p[0].runtime->clean_policy, GFS_CLEAN_UNSAID);
    EXPECT_FALSE(p[0].runtime->fuse_global);
    EXPECT_EQ(p.ignored(), "");
}

TEST(Fields, HdfsIsReadAsTheUserThatTheRuntimeRunsAs)
{
    Parsed p(dataset(" mounts:\n   - {mountPoint: 'hdfs://films/a', name: a}\n"
                     "   - {mountPoint: 'hdfs://me@films/b', name: b}\n"
                     "   - {mountPoint: 'hdfs://films/c@d', name: c}\n"
                     "   - {mountPoint: 's3://b/', name: d}\n"));
    Parsed r(runtime(" runAs: {uid: 7, gid: 7, user: etl, group: etl}\n"));
    const char option[] = "goosefs.underfs.hdfs.user";
    const gfs_dataset_mount *mounts = p[0].dataset->mounts;

    ASSERT_EQ(gfs_dataset_add_user(p.manifest->objects[0], &r[0], nullptr), 0);
    EXPECT_STREQ(gfs_kvs_get(&mounts[0].options, option), "etl");
    EXPECT_EQ(gfs_kvs_get(&mounts[1].options, option), nullptr);
    EXPECT_STREQ(gfs_kvs_get(&mounts[2].options, option), "etl");
    EXPECT_EQ(mounts[3].options.n, 0u);
}

} // namespace
