// What the list of work costs where a client has made directories below one another.
#include "change_fixture.h"
#include "inside_ns.h"

using namespace gfs_test;

namespace
{

constexpr size_t LEVELS = 400;

class Deep : public testing::Test
{
  protected:
    void SetUp() override
    {
        ASSERT_EQ(ns.rc, 0) << ns.error;
        ns.Apply(KeyEntry('k'));
        ASSERT_EQ(ns.Apply(WritableMount("/m", "s3://bucket/")), 1);
        ns.Apply(SyncEntry(ns.Id("/m"), {}));
        uint64_t at = ns.Id("/m");
        for (size_t i = 0; i < LEVELS; i++) {
            at = static_cast<uint64_t>(ns.Apply(Create(at, "d", DIRECTORY_KIND)));
            ASSERT_GT(at, 0u);
        }
    }

    // Records that are looked up to go through the whole list once.
    uint64_t Cost(size_t *ready)
    {
        gfsi_master_view *view = nullptr;
        gfsi_master_work work{};
        EXPECT_EQ(gfsi_master_view_open(ns.ns, &view, nullptr), 0);
        *ready = 0;
        for (gfsi_master_todo at{1, 0, 0}; gfsi_master_view_next_todo(view, &at) == 1;) {
            EXPECT_EQ(gfsi_master_view_work(view, at.inode_id, &work), 0);
            *ready += work.kind != GFSI_WORK_WAITS;
        }
        const uint64_t reads = gfs_test_reads(view);
        gfsi_master_view_close(view);
        return reads;
    }

    TempDir dir;
    Namespace ns{dir.path()};
};

TEST_F(Deep, work_that_waits_costs_the_same_at_every_depth)
{
    size_t ready = 0;
    EXPECT_LE(Cost(&ready), LEVELS * 8);
    EXPECT_EQ(ready, 1u) << "the first directory";
}

TEST_F(Deep, a_share_is_known_without_the_directories_above)
{
    const gfsi_master_work last = AllWork(ns.ns).back();
    gfsi_master_view *view = nullptr;

    ASSERT_EQ(gfsi_master_view_open(ns.ns, &view, nullptr), 0);
    const uint64_t before = gfs_test_reads(view);
    EXPECT_TRUE(gfsi_master_view_has_share(view, last.inode_id, last.share));
    EXPECT_LE(gfs_test_reads(view) - before, 4U);
    EXPECT_FALSE(gfsi_master_view_has_share(view, last.inode_id, last.share + 1));
    gfsi_master_view_close(view);
}

} // namespace
