// The holes that writers report.
#include <gfs/ticket/holes.h>

#include "change_fixture.h"

extern "C" {
#include "namespace/holes_priv.h"
}

using namespace gfs_test;

namespace
{

using Bounds = std::vector<uint64_t>;

std::string Report(uint64_t id, uint64_t length, bool closes, Bounds holes)
{
    GFS_TEST_ENTRY(write, WRITE, Write, {
        write.inode_id = id;
        write.writer = WRITER;
        write.closes = closes;
        write.length = length;
        write.holes = holes.data();
        write.n_holes = holes.size();
    });
}

class Holes : public testing::Test
{
  protected:
    void SetUp() override
    {
        ASSERT_EQ(ns.rc, 0) << ns.error;
        ns.Apply(KeyEntry('k'));
        ASSERT_EQ(ns.Apply(WritableMount("/m", "s3://bucket/")), 1);
        m = ns.Id("/m");
        ns.Apply(SyncEntry(m, {}));
        file = static_cast<uint64_t>(ns.Apply(Create(m, "f")));
    }
    template <class F> void Look(F look)
    {
        gfsi_master_view *view = nullptr;
        gfsi_master_inode inode{};
        ASSERT_EQ(gfsi_master_view_open(ns.ns, &view, nullptr), 0);
        EXPECT_EQ(gfsi_master_view_inode(view, file, &inode), 0);
        look(view, &inode);
        gfsi_master_view_close(view);
    }
    uint64_t HoleBytes()
    {
        uint64_t bytes = 0;
        Look([&](auto view, auto inode) { bytes = gfsi_master_view_hole_bytes(view, inode); });
        return bytes;
    }
    Bounds Next(uint64_t offset)
    {
        Bounds hole = {0, 0};
        Look([&](auto view, auto inode) {
            gfsi_master_view_next_hole(view, inode, offset, hole.data(), &hole[1]);
        });
        return hole;
    }
    void Upload()
    {
        ns.Apply(Steps(false, {file, AllWork(ns.ns).at(0).mark}));
        ASSERT_EQ(ns.Apply(Steps(true, {file, AllWork(ns.ns).at(0).mark, "v1"})), 1);
    }
    TempDir tmp;
    Namespace ns{tmp.path()};
    uint64_t m = 0, file = 0;
};

TEST_F(Holes, the_next_one_is_found_from_any_offset)
{
    ASSERT_GT(ns.Apply(Report(file, 100, true, {0, 10, 20, 50})), 0);
    EXPECT_EQ(HoleBytes(), 40U);
    EXPECT_EQ(Next(0), (Bounds{0, 10}));
    EXPECT_EQ(Next(9), (Bounds{0, 10}));
    EXPECT_EQ(Next(10), (Bounds{20, 50}));
    EXPECT_EQ(Next(50), (Bounds{0, 0}));
}

TEST_F(Holes, each_report_replaces_them)
{
    ASSERT_GT(ns.Apply(Report(file, 100, false, {0, 100})), 0);
    EXPECT_EQ(HoleBytes(), 100U);
    ASSERT_GT(ns.Apply(Report(file, 100, false, {})), 0);
    EXPECT_EQ(HoleBytes(), 0U);
    ASSERT_GT(ns.Apply(Report(file, 100, true, {60, 100})), 0);
    EXPECT_EQ(HoleBytes(), 40U);
    ASSERT_GT(ns.Apply(Write(file, 100, true, false)), 0);
    EXPECT_EQ(HoleBytes(), 0U);
}

TEST_F(Holes, they_outlast_rename_and_write_back_but_not_a_change_at_the_origin)
{
    ASSERT_GT(ns.Apply(Report(file, 100, true, {0, 10})), 0);
    ASSERT_GT(ns.Apply(Rename(m, "f", m, "g")), 0);
    Upload();
    EXPECT_EQ(HoleBytes(), 10U);
    ns.Apply(WithId(SyncEntry(m, {Exact("g", 100, "v2")}), "", UINT32_MAX));
    EXPECT_EQ(HoleBytes(), 0U);
    EXPECT_EQ(Next(0), (Bounds{0, 0}));
}

TEST_F(Holes, they_are_no_extended_attribute)
{
    ASSERT_GT(ns.Apply(Report(file, 100, true, {0, 10})), 0);
    Look([&](auto view, auto) {
        gfsi_master_str name = {"", 0};
        EXPECT_EQ(gfsi_master_view_next_xattr(view, file, &name), 0);
    });
}

TEST(HolesOfAnEntry, only_ascending_ones_within_the_file_are_valid)
{
    const auto decode = [](const Bounds &holes) {
        const std::string bytes = Report(7, 100000, true, holes);
        Goosefs__V1__JournalEntry *entry = nullptr;
        const int rc = gfsi_master_journal_decode(bytes.data(), bytes.size(), &entry, nullptr);
        gfsi_master_journal_free(entry);
        return rc;
    };
    Bounds most(size_t{2} * GFS_HOLES_MAX);
    for (size_t i = 0; i < most.size(); i++) {
        most[i] = i;
    }
    EXPECT_EQ(decode(most), 0);
    most.insert(most.end(), {90000, 100000});
    for (const Bounds &bad : {most, Bounds{1}, Bounds{5, 5}, Bounds{9, 3}, Bounds{0, 5, 5, 9},
                              Bounds{0, 5, 4, 9}, Bounds{0, 100001}}) {
        EXPECT_EQ(decode(bad), GFS_EINVAL) << bad.size() << " bounds, to " << bad.back();
    }
}

} // namespace
