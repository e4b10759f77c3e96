// Files that were removed while they are open here.
#include <gtest/gtest.h>

#include <atomic>

#include "support/eventually.h"

extern "C" {
#include "inode/removed.h"
}
#include <gfs/base/clock.h>
#include <gfs/base/err.h>

namespace
{

struct Masters {
    std::atomic<int> touched[4] = {};
    std::atomic<int> error{0};
};

int Change(void *ctx, uint64_t node, const gfs_fuse_change *change, gfs_fuse_attr *)
{
    EXPECT_FALSE(change->set_mode || change->set_uid || change->set_gid || change->set_mtime ||
                 change->set_atime);
    static_cast<Masters *>(ctx)->touched[node]++;
    return static_cast<Masters *>(ctx)->error;
}

class Removed : public testing::Test
{
  protected:
    void SetUp() override
    {
        writing.change = Change;
        ops.writing = &writing;
        backend.ops = &ops;
        backend.ctx = &masters;
        ASSERT_EQ(gfsi_fuse_inodes_init(&inodes, &backend), 0);
        for (uint64_t node : {1, 2, 3}) {
            gfsi_fuse_io_mode mode;
            uint32_t id;
            ASSERT_TRUE(gfsi_fuse_mode_decide(&inodes, node, 0, &mode, &id));
        }
        ASSERT_TRUE(gfsi_fuse_mode_hide(&inodes, 1, 7));
        ASSERT_TRUE(gfsi_fuse_mode_hide(&inodes, 3, 7));
    }
    void TearDown() override
    {
        gfsi_fuse_removed_free(removed);
        gfsi_fuse_inodes_fini(&inodes);
    }
    void Start()
    {
        removed = gfsi_fuse_removed_new(&inodes, 80 * GFS_NS_PER_MS);
        ASSERT_NE(removed, nullptr);
    }
    Masters masters;
    gfs_fuse_write_ops writing = {};
    gfs_fuse_backend_ops ops = {};
    gfs_fuse_backend backend = {};
    gfsi_fuse_inodes inodes = {};
    gfsi_fuse_removed *removed = nullptr;
};

TEST_F(Removed, files_are_touched_again_and_again_until_they_are_closed)
{
    Start();
    EXPECT_TRUE(Eventually([&] { return masters.touched[1] > 2 && masters.touched[3] > 2; }));
    EXPECT_EQ(masters.touched[2], 0) << "it has its name";
    uint32_t id;
    uint64_t dir;
    gfsi_fuse_mode_leave(&inodes, 1, &id, &dir);
    const int touched = masters.touched[1];
    const int others = masters.touched[3];
    EXPECT_TRUE(Eventually([&] { return masters.touched[3] > others + 2; }));
    EXPECT_LE(masters.touched[1], touched + 1) << "one call may have been on its way";
}

TEST_F(Removed, files_are_touched_though_others_can_not_be)
{
    masters.error = GFS_EUNAVAIL;
    Start();
    EXPECT_TRUE(Eventually([&] { return masters.touched[1] > 1 && masters.touched[3] > 1; }));
}

} // namespace
