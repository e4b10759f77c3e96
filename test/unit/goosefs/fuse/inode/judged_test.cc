extern "C" {
#include "inode/judged.h"
}

#include <sys/stat.h>

#include <gtest/gtest.h>

#include <gfs/base/clock.h>

class Judged : public testing::Test
{
  protected:
    void SetUp() override
    {
        ops_.writing = &writing_;
        ASSERT_EQ(gfsi_fuse_inodes_init(&t_, &backend_), 0);
        attr_.node = 7;
        attr_.mode = S_IFDIR | 0755;
        attr_.uid = 1000;
        attr_.rights = 1;
    }
    void TearDown() override
    {
        gfsi_fuse_inodes_fini(&t_);
    }
    gfs_fuse_write_ops writing_ = {};
    gfs_fuse_backend_ops ops_ = {};
    gfs_fuse_backend backend_ = {&ops_, nullptr};
    struct gfsi_fuse_inodes t_ = {};
    struct gfs_fuse_attr attr_ = {};
};

TEST_F(Judged, WhatTheKernelWasNotToldIsNotCompared)
{
    EXPECT_EQ(gfsi_fuse_judged_by(&t_, 7, 0), 0u);
    EXPECT_TRUE(gfsi_fuse_judged_is(&t_, &attr_, 0));
    gfsi_fuse_judged_told(&t_, &attr_);
    EXPECT_EQ(gfsi_fuse_judged_by(&t_, 7, 0), 1u);
    for (attr_.node = 8; attr_.node < 8 + GFSI_INODES_IDLE_MAX; attr_.node++) {
        ASSERT_EQ(gfsi_fuse_judged_by(&t_, 7, 0), 1u);
        gfsi_fuse_judged_told(&t_, &attr_);
    }
    EXPECT_EQ(gfsi_fuse_judged_by(&t_, 7, 0), 0u) << "the oldest record has made room";
    EXPECT_EQ(t_.map.n, size_t{GFSI_INODES_IDLE_MAX});
}

TEST_F(Judged, PermissionsOwnerAndGroupAreCompared)
{
    gfsi_fuse_judged_told(&t_, &attr_);
    EXPECT_TRUE(gfsi_fuse_judged_is(&t_, &attr_, 0));
    for (int i = 0; i < 3; i++) {
        struct gfs_fuse_attr other = attr_;
        (i == 0 ? other.mode : i == 1 ? other.uid : other.gid) ^= 1;
        EXPECT_FALSE(gfsi_fuse_judged_is(&t_, &other, 0)) << i;
    }
}

TEST_F(Judged, NobodyIsSentBackTwice)
{
    struct gfs_fuse_attr other = attr_;

    other.mode = S_IFDIR | 0700;
    gfsi_fuse_judged_told(&t_, &attr_);
    gfsi_fuse_judged_renew(&t_, 7, 5);
    EXPECT_EQ(gfsi_fuse_judged_by(&t_, 7, GFS_NS_PER_S), 0u);
    EXPECT_TRUE(gfsi_fuse_judged_is(&t_, &other, GFS_NS_PER_S));
    EXPECT_EQ(gfsi_fuse_judged_by(&t_, 7, GFS_NS_PER_S + 5), 1u) << "a second later";
    EXPECT_FALSE(gfsi_fuse_judged_is(&t_, &other, GFS_NS_PER_S + 5));
}

TEST_F(Judged, WhoIsInARemovedDirectoryIsSentBackOnce)
{
    struct gfs_fuse_attr left = {};

    gfsi_fuse_judged_told(&t_, &attr_);
    EXPECT_FALSE(gfsi_fuse_judged_gone(&t_, 7, 1, &left)) << "a name may lead to another one";
    EXPECT_TRUE(gfsi_fuse_judged_gone(&t_, 7, 1, &left)) << "no name was looked up";
    EXPECT_EQ(left.mode, attr_.mode);
    EXPECT_EQ(left.uid, attr_.uid);
    EXPECT_FALSE(gfsi_fuse_judged_gone(&t_, 7, 2, &left)) << "another thread";
    gfsi_fuse_judged_told(&t_, &attr_);
    EXPECT_FALSE(gfsi_fuse_judged_gone(&t_, 7, 2, &left)) << "it was found by a name";
}

TEST_F(Judged, OnlyDirectoriesAreLeftWhenTheyAreRemoved)
{
    struct gfs_fuse_attr left = {};

    EXPECT_FALSE(gfsi_fuse_judged_gone(&t_, 7, 1, &left));
    EXPECT_FALSE(gfsi_fuse_judged_gone(&t_, 7, 1, &left)) << "nothing is known of it";
    attr_.mode = S_IFREG | 0644;
    gfsi_fuse_judged_told(&t_, &attr_);
    EXPECT_FALSE(gfsi_fuse_judged_gone(&t_, 7, 1, &left));
    EXPECT_FALSE(gfsi_fuse_judged_gone(&t_, 7, 1, &left));
}
