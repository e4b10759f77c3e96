// What users write as properties is checked with the tables of the programs.
#include <string>

#include <gtest/gtest.h>

#include <gfs/options/options.h>

namespace
{

std::string refusal(const char *property, const char *value)
{
    gfs_err err = GFS_ERR_INIT;

    return gfs_options_check(property, value, &err) < 0 ? err.text : "";
}

TEST(Options, AMisspeltNameIsRefusedWithTheNearest)
{
    EXPECT_EQ(refusal("goosefs.fuse.lock", "cluster"),
              "there is no property goosefs.fuse.lock: did you mean goosefs.fuse.locks?");
    EXPECT_EQ(refusal("goosefs.worker.netwrk.send.threads", "4"),
              "there is no property goosefs.worker.netwrk.send.threads: did you mean "
              "goosefs.worker.network.send.threads?");
}

TEST(Options, AValueThatTheProgramWouldRefuseIsRefused)
{
    EXPECT_EQ(refusal("goosefs.fuse.locks", "clustr"),
              "goosefs.fuse.locks: 'clustr' is not one of node|cluster");
    EXPECT_NE(refusal("goosefs.fuse.locks", "node|cluster"), "");
    EXPECT_NE(refusal("goosefs.fuse.locks", ""), "");
    EXPECT_EQ(refusal("goosefs.fuse.threads", "1000"),
              "goosefs.fuse.threads: '1000' is not between 1 and 128");
    EXPECT_NE(refusal("goosefs.fuse.attr.timeout", "soon"), "");
    EXPECT_EQ(refusal("goosefs.fuse.busy.poll", "200"),
              "goosefs.fuse.busy.poll: '200' is not between 0ms and 1ms");
    EXPECT_NE(refusal("goosefs.master.embedded.journal.election.timeout.min", "10ms"), "");
    EXPECT_NE(refusal("goosefs.log.level", "loud"), "");
    EXPECT_EQ(refusal("goosefs.log.level", "info,fuse=debug"), "");
    EXPECT_NE(refusal("goosefs.user.file.writetype.default", "LATER"), "");
}

TEST(Options, WhatIsRightOrNotOursIsAccepted)
{
    EXPECT_EQ(refusal("goosefs.fuse.locks", "cluster"), "");
    EXPECT_EQ(refusal("goosefs.worker.fill.block.size", "1MB"), "");
    EXPECT_EQ(refusal("goosefs.worker.tieredstore.level0.watermark.high.ratio", "0.9"), "");
    EXPECT_EQ(refusal("fs.s3a.endpoint", "x"), "");
}

TEST(Options, NamesThatGuidesForGooseFSHaveAreAccepted)
{
    for (const char *name :
         {"goosefs.user.streaming.data.timeout", "goosefs.job.worker.threadpool.size",
          "goosefs.fuse.jnifuse.enabled", "goosefs.master.journal.type", "goosefs.web.ui.enabled",
          "goosefs.user.metrics.collection.enabled", "goosefs.fuse.cached.paths.max"}) {
        EXPECT_EQ(refusal(name, "1"), "") << name;
    }
}

TEST(Options, WhatNoProgramReadsHasNoEffect)
{
    for (const char *name :
         {"goosefs.fuse.threads", "goosefs.master.rpc.port", "goosefs.worker.ufs.fetch.threads",
          "goosefs.log.level", "goosefs.worker.tieredstore.level1.alias"}) {
        EXPECT_TRUE(gfs_options_has_effect(name)) << name;
    }
    for (const char *name : {"goosefs.master.journal.type", "goosefs.underfs.s3.region", "a", ""}) {
        EXPECT_FALSE(gfs_options_has_effect(name)) << name;
    }
}

} // namespace
