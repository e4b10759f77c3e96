// Files that stay with the workers until somebody asks for them, and how much there is below writable mounts.
#include "change_fixture.h"

extern "C" {
#include "namespace/unsaved_dirs.h"
}

using namespace gfs_test;

namespace
{

std::string Keep(uint64_t id, uint64_t length)
{
    GFS_TEST_ENTRY(write, WRITE, Write, {
        write.inode_id = id;
        write.writer = WRITER;
        write.closes = true;
        write.keep = true;
        write.length = length;
    });
}

std::string Persist(uint64_t id, bool replace = false)
{
    GFS_TEST_ENTRY(persist, PERSIST, Persist, {
        persist.inode_id = id;
        persist.replace = replace;
    });
}

std::string Quota(const std::string &value)
{
    Goosefs__V1__SettingEntry setting = GOOSEFS__V1__SETTING_ENTRY__INIT;
    Goosefs__V1__JournalEntry entry = GOOSEFS__V1__JOURNAL_ENTRY__INIT;
    const std::string key = GFSI_QUOTA;
    setting.key = Text(key);
    setting.value = Text(value);
    entry.body_case = GOOSEFS__V1__JOURNAL_ENTRY__BODY_SETTING;
    entry.setting = &setting;
    return Encode(entry);
}

std::string Remount(const std::string &path, const std::string &uri, bool writable)
{
    Goosefs__V1__MountEntry mount = GOOSEFS__V1__MOUNT_ENTRY__INIT;
    Goosefs__V1__JournalEntry entry = GOOSEFS__V1__JOURNAL_ENTRY__INIT;
    mount.path = Text(path);
    mount.ufs_uri = Text(uri);
    mount.writable = writable;
    entry.body_case = GOOSEFS__V1__JOURNAL_ENTRY__BODY_REMOUNT;
    entry.remount = &mount;
    return Encode(entry);
}

class Persisting : public testing::Test
{
  protected:
    void SetUp() override
    {
        ASSERT_EQ(ns.rc, 0) << ns.error;
        ns.Apply(KeyEntry('k'));
        ASSERT_EQ(ns.Apply(WritableMount("/m", "s3://bucket/")), 1);
        ASSERT_EQ(ns.Apply(MountEntry("/ro", "http://mirror/")), 2);
        m = ns.Id("/m");
        ns.Apply(SyncEntry(m, {Dir("d"), Exact("f", 4, "v1")}));
        ns.Apply(SyncEntry(ns.Id("/ro"), {File("big", 1000, "v1")}));
    }
    uint64_t Used()
    {
        gfsi_master_view *view = nullptr;
        gfsi_master_state state{};
        EXPECT_EQ(gfsi_master_view_open(ns.ns, &view, nullptr), 0);
        gfsi_master_view_state(view, &state);
        gfsi_master_view_close(view);
        return gfsi_master_quota_used(&state);
    }

    TempDir tmp;
    Namespace ns{tmp.path()};
    uint64_t m = 0;
};

TEST_F(Persisting, a_kept_file_is_no_work_until_somebody_asks_for_it)
{
    const auto id = static_cast<uint64_t>(ns.Apply(Create(m, "x")));
    ns.Apply(Keep(id, 5));
    EXPECT_TRUE(AllWork(ns.ns).empty());
    ns.Apply(Rename(m, "x", m, "y"));
    EXPECT_TRUE(AllWork(ns.ns).empty());
    EXPECT_EQ(ns.Apply(UnmountEntry("/m")), GFS_EPRECONDITION) << "it would be lost";

    EXPECT_EQ(ns.Apply(Persist(id)), static_cast<int64_t>(id));
    EXPECT_EQ(Plan(ns.ns), std::vector<std::string>{"upload to=y"});
    EXPECT_EQ(ns.Apply(Persist(id)), static_cast<int64_t>(id)) << "again";
    EXPECT_EQ(ns.Apply(Persist(ns.Id("/m/f"))), static_cast<int64_t>(ns.Id("/m/f")))
        << "the origin has it";
}

TEST_F(Persisting, a_saved_directory_is_searched_only_if_there_are_too_many_changes)
{
    const uint64_t saved = ns.Id("/m/d");
    gfsi_master_view *view = nullptr;

    ns.Apply(Create(m, "x"));
    ns.Apply(Create(m, "y"));
    ASSERT_EQ(gfsi_master_view_open(ns.ns, &view, nullptr), 0);
    for (const size_t changes_max : {1, 2}) {
        gfsi_master_unsaved_dirs dirs;

        gfsi_master_unsaved_dirs_init(&dirs, view, changes_max);
        EXPECT_TRUE(gfsi_master_unsaved_dirs_has(&dirs, m));
        EXPECT_EQ(gfsi_master_unsaved_dirs_has(&dirs, saved), changes_max == 1);
        gfsi_master_unsaved_dirs_fini(&dirs);
    }
    gfsi_master_view_close(view);
}

TEST_F(Persisting, a_kept_file_that_is_removed_leaves_nothing)
{
    const auto id = static_cast<uint64_t>(ns.Apply(Create(m, "x")));
    ns.Apply(Keep(id, 5));
    ns.Apply(Remove(m, "x"));
    EXPECT_TRUE(AllWork(ns.ns).empty());
    EXPECT_EQ(ns.Apply(UnmountEntry("/m")), 1);
}

TEST_F(Persisting, an_operator_can_decide_that_a_file_replaces_whatever_is_there)
{
    const uint64_t f = ns.Id("/m/f");
    ns.Apply(Write(f, 9, true, true));
    ASSERT_TRUE(AllWork(ns.ns).front().expected.known);
    ns.Apply(Persist(f, true));
    EXPECT_FALSE(AllWork(ns.ns).front().expected.known);
}

TEST_F(Persisting, a_quota_is_not_void_when_files_say_that_they_are_as_large_as_can_be)
{
    const uint64_t huge = uint64_t{1} << 62;
    std::vector<std::string> names = {"v", "w", "x", "y", "z"};
    EXPECT_EQ(ns.Apply(Quota("100")), 0);
    for (const std::string &name : names) {
        ns.Apply(Write(static_cast<uint64_t>(ns.Apply(Create(m, name))), huge, false, false));
    }
    EXPECT_EQ(Used(), UINT64_MAX);
    ns.Close();
    ns.Open();
    ASSERT_EQ(ns.rc, 0) << ns.error;
    EXPECT_EQ(Used(), UINT64_MAX);
    EXPECT_EQ(ns.Apply(Quota("")), 0);
    EXPECT_EQ(ns.Apply(Quota("100")), 0);
    EXPECT_EQ(Used(), UINT64_MAX);
    for (const std::string &name : names) {
        ASSERT_GE(ns.Apply(Remove(m, name)), 0);
    }
    EXPECT_EQ(Used(), 4u);
}

TEST_F(Persisting, a_quota_counts_files_below_writable_mounts)
{
    EXPECT_EQ(Used(), 0u) << "nobody asks";
    EXPECT_EQ(ns.Apply(Quota("100")), 0);
    EXPECT_EQ(Used(), 4u);
    const auto id = static_cast<uint64_t>(ns.Apply(Create(m, "x")));
    ns.Apply(Write(id, 50, false, false));
    EXPECT_EQ(Used(), 54u);
    ns.Apply(Write(id, 30, false, true));
    ns.Apply(Rename(m, "x", ns.Id("/m/d"), "y"));
    ns.Apply(SyncEntry(m, {Dir("d"), Exact("f", 7, "v2")}, true, true, 9));
    EXPECT_EQ(Used(), 37u);
    ns.Apply(Rename(ns.Id("/m/d"), "y", m, "f"));
    EXPECT_EQ(Used(), 30u) << "the other one is gone";
    ns.Apply(Remove(m, "f"));
    EXPECT_EQ(Used(), 0u);

    EXPECT_GE(ns.Apply(Remount("/ro", "http://mirror/", true)), 0);
    EXPECT_EQ(Used(), 1000u);
    EXPECT_EQ(ns.Apply(Quota("")), 0);
    EXPECT_EQ(Used(), 0u);
    EXPECT_EQ(ns.Apply(Quota("much")), GFS_EINVAL);
}

} // namespace
