// Dates of directories in logs from before and after the setting that makes listings move them.
#include "ns_fixture.h"

extern "C" {
#include "namespace/dates_priv.h"
}

using namespace gfs_test;

namespace
{

class Dates : public testing::Test
{
  protected:
    void SetUp() override
    {
        ASSERT_EQ(ns.Apply(MountEntry("/", "s3://b/")), 1);
        ASSERT_EQ(List({File("a", 1, "v")}, 6000), 1);
    }
    int64_t List(const std::vector<Child> &children, int64_t time_ms)
    {
        return ns.Apply(SyncEntry(GFSI_ROOT_ID, children, true, true, time_ms, time_ms));
    }
    // The stored and the shown one.
    std::pair<int64_t, int64_t> OfRoot()
    {
        gfsi_master_view *view = nullptr;
        gfsi_master_inode root{};

        EXPECT_EQ(gfsi_master_view_open(ns.ns, &view, nullptr), 0);
        EXPECT_EQ(gfsi_master_view_inode(view, GFSI_ROOT_ID, &root), 0);
        gfsi_master_view_close(view);
        return {root.mtime_ms, gfsi_master_shown_mtime(&root)};
    }
    TempDir tmp;
    Namespace ns{tmp.path()};
};

using Times = std::pair<int64_t, int64_t>;

TEST_F(Dates, AreStoredAsByEarlierReleasesBeforeTheSetting)
{
    EXPECT_EQ(OfRoot(), Times(0, 6000));
    ASSERT_EQ(List({File("b", 1, "v")}, 7000), 2);
    EXPECT_EQ(OfRoot(), Times(0, 7000));
}

TEST_F(Dates, MoveForwardWithEachChangeOfNamesAfterTheSetting)
{
    ASSERT_EQ(ns.Apply(SettingEntry(GFSI_DIRECTORY_DATES, "1")), 0);
    ASSERT_EQ(List({File("a", 2, "w")}, 7000), 1);
    EXPECT_EQ(OfRoot().second, 6000);
    ASSERT_EQ(List({File("b", 1, "v")}, 8000), 2);
    EXPECT_EQ(OfRoot(), Times(8000, 8000));
    ASSERT_EQ(ns.Apply(ChildEntry(GFSI_ROOT_ID, File("c", 1, "v"))),
              1); // by a clock that is behind
    EXPECT_EQ(OfRoot(), Times(8001, 8001));
}

} // namespace
