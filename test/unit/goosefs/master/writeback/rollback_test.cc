// The only master goes on with an old journal, and nothing tells it so.
#include <set>

#include "unit/goosefs/master/writeback/follow_fixture.h"
#include "unit/goosefs/master/writeback/old_journal.h"

using namespace gfs_test;

namespace
{

using Names = std::set<std::string>;

// Changes rest until the first restart, so the old journal has them as pending.
class Rollback : public Rest
{
  protected:
    // Until the origin lacks nothing. The worker runs `work` meanwhile.
    void Save(const std::function<void()> &work = nullptr)
    {
        ASSERT_TRUE(Eventually([&] {
            Jump(500);
            work ? work() : Upload(1);
            return Unsaved() == 0;
        }));
    }
    Task NextTask()
    {
        std::vector<Task> tasks;
        EXPECT_TRUE(Eventually([&] {
            Jump(500);
            return !(tasks = Tasks(1)).empty();
        }));
        return tasks.at(0);
    }
    Names Listed(const std::string &path = "") const
    {
        Names names;
        for (const auto &entry : std::filesystem::directory_iterator(origin.Sub(path))) {
            names.insert(entry.path().filename());
        }
        return names;
    }
    Goosefs__V1__FileInfo Numbers(const std::string &path)
    {
        const Reply reply = Stat(path);
        const Goosefs__V1__FileInfo *info = reply.As<Goosefs__V1__GetStatusResponse>()->info;
        Goosefs__V1__FileInfo numbers = GOOSEFS__V1__FILE_INFO__INIT;
        numbers.id = info->id;
        numbers.version_id = info->version_id;
        numbers.mount_id = info->mount_id;
        return numbers;
    }
    void Rewrite(const std::string &path, const std::string &content)
    {
        const uint64_t id = Numbers(path).id;
        Beat(1);
        const Reply opened = edit.OpenWrite(id, 7, true);
        ASSERT_EQ(opened.code, 0) << opened.text;
        const uint64_t writer = opened.As<Goosefs__V1__OpenWriteResponse>()->write->writer;
        contents[writer] = content;
        ASSERT_EQ(edit.WriteProgress(id, writer, {.length = content.size(), .closes = true}).code,
                  0);
    }

    OldJournal journal{cluster, state};
};

TEST_F(Rollback, no_inode_id_version_or_mount_id_is_given_out_again)
{
    const auto change = [&] {
        Beat(1);
        WriteFile(dir, "new", "hello");
        Rewrite("/m/old", "hello");
        Mount("/n", true);
        return std::tuple(Numbers("/m/new").id, Numbers("/m/old").version_id,
                          Numbers("/n").mount_id);
    };
    journal.Keep();
    const auto [lost_id, lost_version, lost_mount] = change();
    journal.RollBack();
    Jump(60000); // the master no longer waits for a second worker
    const auto [id, version, mount] = change();

    EXPECT_NE(id, lost_id);
    EXPECT_NE(version, lost_version);
    EXPECT_NE(mount, lost_mount);
}

TEST_F(Rollback, a_file_that_lost_entries_have_closed_is_rewritten_as_another_version)
{
    Beat(1);
    const Reply made = edit.Create(dir, "x", 7);
    const auto *created = made.As<Goosefs__V1__CreateResponse>();
    journal.Keep();
    ASSERT_EQ(
        edit.WriteProgress(created->info->id, created->write->writer, {.length = 5, .closes = true})
            .code,
        0);
    journal.RollBack();
    Jump(60000);
    Rewrite("/m/x", "other");

    EXPECT_NE(Numbers("/m/x").version_id, created->info->version_id);
}

TEST_F(Rollback, a_writer_goes_on_after_a_mere_restart)
{
    Beat(1);
    const Reply made = edit.Create(dir, "x", 7);
    const auto *created = made.As<Goosefs__V1__CreateResponse>();
    journal.Keep();
    const Reply again = edit.OpenWrite(created->info->id, 7);

    ASSERT_EQ(again.code, 0) << again.text;
    EXPECT_EQ(again.As<Goosefs__V1__OpenWriteResponse>()->write->writer, created->write->writer);
}

TEST_F(Rollback, a_repeated_rename_leaves_the_newer_file_of_the_old_name)
{
    origin.Write("gone", "1");
    Mount("/n");
    ASSERT_EQ(edit.Rename(Node("/n"), "old", Node("/n"), "new").code, 0);
    ASSERT_EQ(edit.Rename(Node("/n"), "gone", Node("/n"), "removed").code, 0);
    journal.Keep();
    Save();
    origin.Write("old", "newer");
    origin.Write("gone", "newer");
    ASSERT_TRUE(std::filesystem::remove(origin.Sub("removed")));
    journal.RollBack();
    Save();

    EXPECT_EQ(Listed(), (Names{"full", "gone", "new", "old"}));
    EXPECT_EQ(Content("old") + Content("gone") + Content("new"), "newernewer12345");
}

TEST_F(Rollback, a_repeated_rename_leaves_the_newer_directory_of_the_old_name)
{
    ASSERT_NE(Node("/m/full/deep/er"), 0u);
    ASSERT_EQ(edit.Rename(dir, "full", dir, "moved").code, 0);
    journal.Keep();
    Save();
    origin.Write("full/file", "newer");
    journal.RollBack();
    Save();

    EXPECT_EQ(Content("full/file"), "newer");
    EXPECT_EQ(Listed("moved"), (Names{"deep", "file"}));
    EXPECT_EQ(Content("moved/file") + Content("moved/deep/er"), "xy");
}

TEST_F(Rollback, a_repeated_upload_does_not_replace_a_later_write_of_its_series)
{
    Beat(1);
    WriteFile(dir, "x", "first");
    Jump(60000);
    NextTask();
    journal.Keep();
    Jump(60000);
    Rewrite("/m/x", "second");
    Save();
    journal.RollBack();
    Save();

    EXPECT_EQ(Content("x"), "second");
    EXPECT_EQ(Content(*Listed().rbegin()), "first") << "under a conflict name";
}

TEST_F(Rollback, a_file_that_lost_entries_have_uploaded_is_saved_without_its_workers)
{
    Beat(1);
    WriteFile(dir, "x", "hello");
    journal.Keep();
    Save();
    journal.RollBack();
    Save([&] {
        for (const Task &task : Tasks(1)) {
            Report(task, "", GFS_ESTALE);
        }
    });

    EXPECT_EQ(Stat("/m/x").As<Goosefs__V1__GetStatusResponse>()->info->version, Version("x"));
}

class Failover : public Follow
{
  protected:
    Failover() : Follow(3)
    {
    }
};

TEST_F(Failover, inode_ids_go_on_without_a_gap)
{
    ASSERT_EQ(edit.MakeDirectory(dir, "before").code, 0);
    const uint64_t before = Node("/m/before");
    for (int i = 1; i <= 3; i++) {
        ASSERT_TRUE(Eventually([&] { return cluster.At(i).Stat("/m/before").code == 0; }));
    }
    cluster.Stop(cluster.Leader(), 0);
    ASSERT_EQ(edit.MakeDirectory(dir, "after").code, 0);

    EXPECT_EQ(Node("/m/after"), before + 1);
}

} // namespace
