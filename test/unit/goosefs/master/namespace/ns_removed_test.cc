// Files that were removed while they are open.
#include <algorithm>

#include <gfs/base/name.h>

#include "change_fixture.h"

using namespace gfs_test;

namespace
{

class Removed : public testing::Test
{
  protected:
    void SetUp() override
    {
        ASSERT_EQ(ns.rc, 0) << ns.error;
        ns.Apply(KeyEntry('k'));
        ASSERT_EQ(ns.Apply(WritableMount("/m", "s3://bucket/")), 1);
        m = ns.Id("/m");
        ns.Apply(SyncEntry(m, {}));
    }
    static std::string Hidden(uint64_t id)
    {
        char name[GFS_NAME_HIDDEN_SIZE];
        gfs_name_hidden(id, name);
        return name;
    }
    uint64_t Make(uint64_t dir, const std::string &name, Kind kind = FILE_KIND)
    {
        return static_cast<uint64_t>(ns.Apply(Create(dir, name, kind)));
    }
    uint64_t RemoveOpen(uint64_t dir, const std::string &name)
    {
        const uint64_t id = Make(dir, name);
        EXPECT_GT(ns.Apply(Rename(dir, name, dir, Hidden(id))), 0);
        return id;
    }
    // With so many looks at a time. How many it took is in `took`.
    std::vector<uint64_t> Find(size_t each = 1000)
    {
        std::vector<uint64_t> found;
        gfsi_master_removed_at at{};
        int rc = GFS_EBUSY;
        took = 0;
        while (rc == 1 || rc == GFS_EBUSY) {
            gfsi_master_view *view = nullptr;
            gfsi_master_inode inode{};
            size_t looks = each;
            EXPECT_EQ(gfsi_master_view_open(ns.ns, &view, nullptr), 0);
            rc = gfsi_master_view_next_removed(view, &at, &looks, &inode);
            if (rc == 1) {
                found.push_back(inode.id);
            }
            took += each - looks;
            gfsi_master_view_close(view);
        }
        EXPECT_EQ(rc, 0);
        std::sort(found.begin(), found.end());
        return found;
    }
    TempDir tmp;
    Namespace ns{tmp.path()};
    uint64_t m = 0;
    size_t took = 0;
};

TEST_F(Removed, files_are_found_in_all_directories_and_among_all_names)
{
    std::vector<uint64_t> want;
    EXPECT_EQ(Find(), want);
    uint64_t dir = m;
    for (int i = 0; i < 5; i++) {
        Make(dir, "!before");
        Make(dir, ".goosefs.open");
        Make(dir, "behind");
        want.push_back(RemoveOpen(dir, "a"));
        want.push_back(RemoveOpen(dir, "b"));
        Make(dir, "empty", DIRECTORY_KIND);
        dir = Make(Make(dir, "none", DIRECTORY_KIND), "deeper", DIRECTORY_KIND);
    }
    EXPECT_EQ(Find(), want);
    EXPECT_EQ(Find(1), want);
    ASSERT_GT(ns.Apply(Remove(m, Hidden(want[0]))), 0);
    want.erase(want.begin());
    EXPECT_EQ(Find(), want);
}

TEST_F(Removed, files_of_another_cluster_at_the_same_origin_are_not_found)
{
    ns.Apply(
        SyncEntry(m, {File(Hidden(4711), 1, "v1"), File(Hidden(m), 1, "v1"), Dir(Hidden(m + 9)),
                      File(GFS_NAME_HIDDEN_PREFIX + std::string(240, 'x'), 1, "v1")}));
    ASSERT_EQ(ns.List("/m").size(), 4u);
    EXPECT_TRUE(Find().empty());
}

TEST_F(Removed, an_unnamed_file_is_found_and_is_uploaded_only_once_it_has_a_name)
{
    const uint64_t id = Make(m, Hidden(WRITER));
    ASSERT_GT(ns.Apply(Write(id, 5, false, true)), 0);
    EXPECT_EQ(Find(), std::vector<uint64_t>{id});
    EXPECT_EQ(Plan(ns.ns), std::vector<std::string>{"wait"});
    ASSERT_GT(ns.Apply(Rename(m, Hidden(WRITER), m, "named", NO_REPLACE)), 0);
    EXPECT_TRUE(Find().empty());
    EXPECT_EQ(Plan(ns.ns), std::vector<std::string>{"upload to=named"});
}

TEST_F(Removed, a_search_costs_two_looks_at_a_directory_at_most)
{
    for (int i = 0; i < 50; i++) {
        const uint64_t dir = Make(m, "d" + std::to_string(i), DIRECTORY_KIND);
        for (int k = 0; k < 20; k++) {
            Make(dir, "f" + std::to_string(k));
        }
    }
    EXPECT_TRUE(Find().empty());
    EXPECT_LE(took, 2 * 53u);
}

} // namespace
