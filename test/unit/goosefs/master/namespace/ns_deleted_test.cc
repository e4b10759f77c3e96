#include "change_fixture.h"

using namespace gfs_test;

namespace
{

class Deleted : public testing::Test
{
  protected:
    void SetUp() override
    {
        ASSERT_EQ(ns.rc, 0) << ns.error;
        ns.Apply(KeyEntry('k'));
        ASSERT_EQ(ns.Apply(WritableMount("/m", "s3://bucket/")), 1);
        m = ns.Id("/m");
        ns.Apply(SyncEntry(m, {Dir("d")}));
        d = ns.Id("/m/d");
        ns.Apply(SyncEntry(d, {File("x", 1, "v1"), File("y", 1, "v1")}));
    }
    bool Has(const char *path)
    {
        gfsi_master_view *view = nullptr;
        EXPECT_EQ(gfsi_master_view_open(ns.ns, &view, nullptr), 0);
        const bool deleted = gfsi_master_view_has_deleted(view, m, path, 0);
        gfsi_master_view_close(view);
        return deleted;
    }

    TempDir tmp;
    Namespace ns{tmp.path()};
    uint64_t m = 0, d = 0;
};

TEST_F(Deleted, a_removal_counts_before_its_delete_is_recorded)
{
    ASSERT_GE(ns.Apply(Remove(d, "x")), 0);
    EXPECT_TRUE(Has("d/x"));
    EXPECT_FALSE(Has("d/y"));
}

TEST_F(Deleted, a_file_that_has_yet_to_leave_a_removed_directory_does_not_count)
{
    ASSERT_GE(ns.Apply(Remove(d, "x")), 0);
    ASSERT_GE(ns.Apply(Rename(d, "y", m, "y")), 0);
    ASSERT_GE(ns.Apply(Remove(m, "d", true)), 0);
    EXPECT_TRUE(Has("d/x"));
    EXPECT_FALSE(Has("d/y"));
}

TEST_F(Deleted, a_name_that_a_listing_has_taken_away_does_not_count)
{
    ns.Apply(SyncEntry(d, {File("y", 1, "v1")}, true, true, 8));
    ASSERT_EQ(ns.List("/m/d"), std::vector<std::string>{"y"});
    EXPECT_FALSE(Has("d/x"));
}

} // namespace
