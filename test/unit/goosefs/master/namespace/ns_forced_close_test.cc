// The leader's close of a file whose writer seemed silent.
#include "change_fixture.h"

using namespace gfs_test;

namespace
{

// With a mark it is the leader's close.
std::string Progress(uint64_t id, uint64_t length, uint64_t mark)
{
    GFS_TEST_ENTRY(write, WRITE, Write, {
        write.inode_id = id;
        write.writer = WRITER;
        write.closes = mark != 0;
        write.length = length;
        write.mark = mark;
    });
}

uint64_t MarkOf(const Namespace &ns, uint64_t id)
{
    gfsi_master_view *view = nullptr;
    gfsi_master_holders at{};

    EXPECT_EQ(gfsi_master_view_open(ns.ns, &view, nullptr), 0);
    EXPECT_EQ(gfsi_master_view_holders(view, id, &at), 0);
    gfsi_master_view_close(view);
    return at.mark;
}

TEST(ForcedClose, does_not_overwrite_a_length_that_was_reported_meanwhile)
{
    const TempDir tmp;
    Namespace ns(tmp.path());

    ASSERT_EQ(ns.rc, 0) << ns.error;
    ns.Apply(KeyEntry('k'));
    ASSERT_EQ(ns.Apply(WritableMount("/m", "s3://bucket/")), 1);
    ns.Apply(SyncEntry(ns.Id("/m"), {}));

    const auto file = static_cast<uint64_t>(ns.Apply(Create(ns.Id("/m"), "f")));
    const uint64_t seen = MarkOf(ns, file);

    ASSERT_GT(ns.Apply(Progress(file, 100, 0)), 0);
    EXPECT_EQ(ns.Apply(Progress(file, 0, seen)), GFS_EPRECONDITION);
    EXPECT_GT(ns.Apply(Progress(file, 100, MarkOf(ns, file))), 0);
}

} // namespace
