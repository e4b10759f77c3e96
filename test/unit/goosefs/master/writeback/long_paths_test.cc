// A rename can make paths too long for everybody, and for the origin.
#include "unit/goosefs/master/writeback/follow_fixture.h"

#include "goosefs_journal.pb-c.h"

using namespace gfs_test;

namespace
{

// Two trees whose paths are too long when one is below the other.
class LongPaths : public Follow
{
  protected:
    void SetUp() override
    {
        Follow::SetUp();
        above = Fill("above");
        below = Fill("below");
        ASSERT_EQ(edit.Create(below, "file").code, 0);
    }
    // The last directory.
    uint64_t Fill(const std::string &name)
    {
        uint64_t at = Make(dir, name);
        for (int i = 0; i < 14; i++) {
            dirs[name].push_back(at);
            at = Make(at, NAME);
        }
        return at;
    }
    uint64_t Make(uint64_t parent, const std::string &name)
    {
        const Reply made = edit.MakeDirectory(parent, name);
        EXPECT_EQ(made.code, 0) << made.text;
        return made.code != 0 ? 0 : made.As<Goosefs__V1__CreateResponse>()->info->id;
    }
    // As if the search for a path that is too long had found none.
    void MoveUnseen()
    {
        Goosefs__V1__RenameEntry rename = GOOSEFS__V1__RENAME_ENTRY__INIT;
        Goosefs__V1__JournalEntry entry = GOOSEFS__V1__JOURNAL_ENTRY__INIT;
        const std::string name = "below";
        rename.parent_id = dir;
        rename.to_parent_id = above;
        rename.name = rename.to_name = Bytes(name);
        entry.body_case = GOOSEFS__V1__JOURNAL_ENTRY__BODY_RENAME;
        entry.rename = &rename;
        std::vector<uint8_t> bytes(protobuf_c_message_get_packed_size(&entry.base));
        protobuf_c_message_pack(&entry.base, bytes.data());
        ASSERT_GT(gfs_test_propose(cluster.Master(cluster.Leader()), bytes.data(), bytes.size()),
                  0);
    }
    const std::string NAME = std::string(250, 'd');
    std::map<std::string, std::vector<uint64_t>> dirs; // from the top on
    uint64_t above = 0, below = 0;
};

TEST_F(LongPaths, a_rename_that_would_make_them_is_refused)
{
    EXPECT_EQ(edit.Rename(dir, "below", above, "below").code, GFS_ENAMETOOLONG);
    EXPECT_EQ(edit.MakeDirectory(above, "x").code, 0);
    EXPECT_EQ(edit.Rename(dir, "below", above, "x", false, true).code, GFS_ENAMETOOLONG);
    EXPECT_EQ(edit.Rename(above, "x", dir, "below", false, true).code, GFS_ENAMETOOLONG);
    EXPECT_EQ(edit.Rename(dir, "below", dir, "another").code, 0);
}

TEST_F(LongPaths, everything_can_be_listed_counted_and_removed_where_they_are)
{
    MoveUnseen();

    const Reply count = cluster.OnLeader([](Caller &caller) { return caller.Count("/"); });
    ASSERT_EQ(count.code, 0) << count.text;
    EXPECT_EQ(count.As<Goosefs__V1__CountResponse>()->files, 4u);
    EXPECT_EQ(cluster.OnLeader([](Caller &caller) { return caller.List("/", true); }).code, 0);

    Beat(1);
    const uint64_t writer = WriteFile(dir, "x", "hello");
    EXPECT_TRUE(Eventually([&] {
        const std::vector<Task> tasks = Tasks(1);
        return !tasks.empty() && tasks[0].writer == writer;
    })) << "the origin follows";

    Goosefs__V1__ListStatusRequest list = GOOSEFS__V1__LIST_STATUS_REQUEST__INIT;
    Goosefs__V1__PathOrId target = GOOSEFS__V1__PATH_OR_ID__INIT;
    target.id = below;
    list.target = &target;
    list.tickets = true;
    const Reply listed = OnLeader("ListStatus", &list.base);
    ASSERT_EQ(listed.code, 0) << listed.text;
    EXPECT_EQ(listed.As<Goosefs__V1__ListStatusResponse>()->n_entries, 1u);

    EXPECT_EQ(edit.Remove(below, "file").code, 0);
    for (auto at = dirs["below"].rbegin(); at != dirs["below"].rend(); ++at) {
        EXPECT_EQ(edit.Remove(*at, NAME, true).code, 0);
    }
    EXPECT_EQ(edit.Remove(above, "below", true).code, 0);
}

} // namespace
