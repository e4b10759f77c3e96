// What a freeze lets into the journal, whatever the leader had seen when it proposed the entry.
#include "change_fixture.h"

#include <gfs/base/name.h>

extern "C" {
#include "namespace/freeze_priv.h"
}

using namespace gfs_test;

namespace
{

constexpr int64_t BEGIN_MS = 1000000;

class Frozen : public testing::Test
{
  protected:
    void SetUp() override
    {
        ASSERT_EQ(ns.rc, 0) << ns.error;
        ns.Apply(KeyEntry('k'));
        ASSERT_EQ(ns.Apply(WritableMount("/m", "s3://bucket/")), 1);
        ASSERT_EQ(ns.Apply(WritableMount("/other", "s3://other/")), 2);
        dir = ns.Id("/m");
        ns.Apply(SyncEntry(dir, {Exact("saved", 1, "v1")}));
        ns.Apply(SyncEntry(ns.Id("/other"), {}));
        saved = ns.Id("/m/saved");
    }
    int64_t Set(uint32_t mount_id, const std::string &value)
    {
        char key[GFSI_FREEZE_KEY_MAX];
        gfsi_master_freeze_key(mount_id, key);
        return ns.Apply(SettingEntry(key, value));
    }
    int64_t Freeze(uint32_t mount_id = GFSI_FREEZE_ALL)
    {
        return Set(mount_id, std::to_string(BEGIN_MS));
    }
    // Applies an entry that was proposed so long after the freeze.
    int64_t After(int64_t ms, const std::string &bytes)
    {
        Goosefs__V1__JournalEntry *entry = nullptr;
        EXPECT_EQ(gfsi_master_journal_decode(bytes.data(), bytes.size(), &entry, nullptr), 0);
        entry->time_ms = BEGIN_MS + ms;
        const std::string stamped = Encode(*entry);
        gfsi_master_journal_free(entry);
        return ns.Apply(stamped);
    }
    std::string Delegate() const
    {
        static uint64_t workers[] = {5, 6};
        GFS_TEST_ENTRY(delegate, DELEGATE, Delegate, {
            entry.session_id = 42;
            delegate.directory_id = dir;
            delegate.first_writer = UINT64_C(9) << 32;
            delegate.proof = 1234;
            delegate.count = 16;
            delegate.workers = workers;
            delegate.n_workers = 2;
        });
    }

    TempDir tmp;
    Namespace ns{tmp.path()};
    uint64_t dir = 0, saved = 0;
};

TEST_F(Frozen, a_saved_namespace_stays_saved)
{
    ASSERT_EQ(Freeze(), 0);
    for (const std::string &entry :
         {Create(dir, "file"), Create(dir, "directory", DIRECTORY_KIND), Remove(dir, "saved"),
          Rename(dir, "saved", dir, "moved"), HardLink(saved, dir, "link"),
          SetAttributes(saved, 0600, 5), Write(saved, 0, true, false), Delegate()}) {
        EXPECT_EQ(After(1, entry), GFS_EABORTED);
    }
    EXPECT_EQ(Plan(ns.ns), std::vector<std::string>{});
}

TEST_F(Frozen, an_operation_that_had_to_wait_succeeds_after_the_thaw)
{
    const std::string entry = WithId(Create(dir, "file"), "0123456789abcdef");

    ASSERT_EQ(Freeze(), 0);
    ASSERT_EQ(After(1, entry), GFS_EABORTED);
    ASSERT_EQ(Set(GFSI_FREEZE_ALL, ""), 0);
    EXPECT_GT(After(2, entry), 0);
}

TEST_F(Frozen, an_open_file_can_be_finished_and_then_stays_as_it_is)
{
    const auto file = static_cast<uint64_t>(ns.Apply(Create(dir, "tmp")));

    ASSERT_EQ(Freeze(), 0);
    EXPECT_GT(After(1, Write(file, 10, false, false)), 0);
    EXPECT_GT(After(1, SetAttributes(file, 0600, 5)), 0);
    EXPECT_GE(After(1, Rename(dir, "tmp", dir, "final")), 0);
    EXPECT_GT(After(1, Write(file, 20, false, true)), 0);
    EXPECT_EQ(After(1, Write(file, 20, true, false)), GFS_EABORTED);
    EXPECT_EQ(After(1, Remove(dir, "final")), GFS_EABORTED);
    EXPECT_EQ(Plan(ns.ns), std::vector<std::string>{"upload to=final"});
}

TEST_F(Frozen, write_back_can_give_a_file_its_conflict_name)
{
    const auto file = static_cast<uint64_t>(ns.Apply(Create(dir, "file")));

    ASSERT_GT(ns.Apply(Write(file, 20, false, true)), 0);
    ASSERT_EQ(Freeze(), 0);
    EXPECT_GE(After(1, RenameIf(dir, "file", "file.conflict", file, AllWork(ns.ns)[0].mark)), 0);
    EXPECT_EQ(ns.Id("/m/file.conflict"), file);
}

TEST_F(Frozen, an_unlinked_file_goes_at_its_last_close_and_gets_no_name_again)
{
    char hidden[GFS_NAME_HIDDEN_SIZE];

    gfs_name_hidden(saved, hidden);
    ASSERT_GE(ns.Apply(Rename(dir, "saved", dir, hidden)), 0);
    ASSERT_EQ(Freeze(), 0);
    EXPECT_EQ(After(1, Rename(dir, hidden, dir, "back")), GFS_EABORTED);
    EXPECT_GE(After(1, Remove(dir, hidden)), 0);
}

TEST_F(Frozen, the_freeze_of_one_mount_stops_no_other)
{
    ASSERT_EQ(Freeze(1), 0);
    EXPECT_EQ(After(1, Create(dir, "file")), GFS_EABORTED);
    EXPECT_GT(After(1, Create(ns.Id("/other"), "file")), 0);
}

TEST_F(Frozen, the_thaw_of_one_mount_leaves_the_freeze_of_all)
{
    ASSERT_EQ(Freeze(), 0);
    ASSERT_EQ(Freeze(1), 0);
    ASSERT_EQ(Set(1, ""), 0);
    EXPECT_EQ(After(1, Create(dir, "file")), GFS_EABORTED);
}

TEST_F(Frozen, it_lapses_also_for_a_leader_whose_clock_is_far_behind)
{
    ASSERT_EQ(Freeze(), 0);
    EXPECT_EQ(After(GFSI_FREEZE_MS - 1, Create(dir, "late")), GFS_EABORTED);
    EXPECT_GT(After(GFSI_FREEZE_MS, Create(dir, "late")), 0);
    EXPECT_EQ(After(1 - GFSI_FREEZE_MS, Create(dir, "early")), GFS_EABORTED);
    EXPECT_GT(After(-GFSI_FREEZE_MS, Create(dir, "early")), 0);
}

TEST_F(Frozen, it_does_not_begin_while_a_client_can_change_a_directory_by_itself)
{
    ASSERT_GT(ns.Apply(Delegate()), 0);
    EXPECT_EQ(Freeze(), GFS_EABORTED);
    EXPECT_EQ(Set(GFSI_FREEZE_ALL, ""), 0);
}

} // namespace
