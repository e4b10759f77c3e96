extern "C" {
#include "inode/opens.h"
#include "inode/tombstone.h"
}

#include <sys/stat.h>

#include <gtest/gtest.h>

namespace
{

constexpr uint64_t kDir = 2;

class Tombstone : public testing::Test
{
  protected:
    void SetUp() override
    {
        ops_.writing = &writing_;
        ops_.getattr = [](void *ctx, uint64_t, gfs_fuse_attr *) {
            return *static_cast<int *>(ctx);
        };
        ASSERT_EQ(gfsi_fuse_inodes_init(&t_, &backend_), 0);
    }
    void TearDown() override
    {
        gfsi_fuse_inodes_fini(&t_);
    }
    // False: the file is spared.
    bool Delete(uint64_t node, uint32_t handles = 0)
    {
        size_t ticket = 0;
        const bool begun = gfsi_fuse_tombstone_begin_delete(&t_, node, handles, &ticket);
        if (begun) {
            gfsi_fuse_tombstone_end_delete(&t_, ticket);
        }
        return begun;
    }
    bool Unlink(const char *name, uint64_t node)
    {
        gfs_fuse_attr attr = {};
        attr.node = node;
        attr.mode = S_IFREG | 0644;
        EXPECT_EQ(gfsi_fuse_tombstone_add(&t_, kDir, name, &attr, ""), 0);
        return Delete(node);
    }
    int getattr_ = GFS_ESTALE;
    gfs_fuse_write_ops writing_ = {};
    gfs_fuse_backend_ops ops_ = {};
    gfs_fuse_backend backend_ = {&ops_, &getattr_};
    gfsi_fuse_inodes t_ = {};
};

TEST_F(Tombstone, AnOpenInProgressKeepsItsFileUntilItsHandleIsClosed)
{
    gfsi_fuse_io_mode mode;
    uint32_t backing;

    ASSERT_EQ(gfsi_fuse_tombstone_begin_open(&t_, 7), 0);
    EXPECT_FALSE(Unlink("file", 7));
    gfsi_fuse_mode_decide(&t_, 7, 0, &mode, &backing);
    gfsi_fuse_tombstone_end_open(&t_, 7);
    EXPECT_EQ(gfsi_fuse_mode_hidden_in(&t_, 7), kDir);
    EXPECT_FALSE(Delete(7));
    EXPECT_TRUE(Delete(7, 1));
    EXPECT_FALSE(Delete(7)) << "the unlink ends while the handle is still counted";
    EXPECT_EQ(gfsi_fuse_tombstone_begin_open(&t_, 7), GFS_ESTALE);
}

TEST_F(Tombstone, AfterALostRaceOnlyFilesOfThatNameAreSpared)
{
    ASSERT_TRUE(Unlink("file", 7));
    ASSERT_EQ(gfsi_fuse_tombstone_begin_open(&t_, 7), GFS_ESTALE);
    EXPECT_FALSE(Unlink("file", 8));
    EXPECT_TRUE(Unlink("other", 9));
    EXPECT_EQ(gfsi_fuse_tombstone_drop(&t_, 8), kDir);
    EXPECT_TRUE(Delete(8));
}

TEST_F(Tombstone, AFileThatStillExistsCanBeOpened)
{
    ASSERT_TRUE(Unlink("file", 7));
    getattr_ = 0;
    ASSERT_EQ(gfsi_fuse_tombstone_begin_open(&t_, 7), 0);
    gfsi_fuse_tombstone_end_open(&t_, 7);
}

} // namespace
