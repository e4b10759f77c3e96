// What one user does keeps nobody else's files from the origin: many large files, steps that fail.
#include "unit/goosefs/master/writeback/follow_fixture.h"
#include "unit/goosefs/master/writeback/inside_follow.h"

using namespace gfs_test;

namespace
{

class Fair : public Follow
{
  protected:
    uint64_t WriteLarge(const std::string &name, uint32_t client)
    {
        return Write(dir, name, client, 1 << 30);
    }
    uint64_t Write(uint64_t parent, const std::string &name, uint32_t client, uint64_t length = 1)
    {
        Beat(1);
        const Reply made = edit.Create(parent, name, client);
        EXPECT_EQ(made.code, 0) << made.text;
        const auto *created = made.As<Goosefs__V1__CreateResponse>();
        const uint64_t writer = created->write->writer;
        EXPECT_EQ(
            edit.WriteProgress(created->info->id, writer, {.length = length, .closes = true}).code,
            0);
        return writer;
    }
    bool IsTold(uint64_t writer)
    {
        for (const Task &task : Tasks(1)) {
            if (task.writer == writer) {
                return true;
            }
        }
        return false;
    }
};

TEST_F(Fair, large_files_of_one_client_leave_room_for_those_of_others)
{
    constexpr int MOST = 64;
    for (int i = 0; i <= MOST; i++) {
        WriteLarge("large" + std::to_string(i), 7);
    }
    EXPECT_TRUE(Eventually([&] { return Tasks(1).size() == MOST; }));
    const uint64_t other = WriteLarge("other", 8);
    EXPECT_TRUE(Eventually([&] { return IsTold(other); }));
    EXPECT_EQ(Tasks(1).size(), MOST + 1u);
    EXPECT_NE(Trouble("/m/other").find("worker 1 uploads it"), std::string::npos);
    int waits = 0;
    for (int i = 0; i <= MOST; i++) {
        Beat(1);
        waits += Trouble("/m/large" + std::to_string(i)).find("its turn") != std::string::npos;
    }
    EXPECT_EQ(waits, 1);
}

TEST_F(Fair, a_worker_hears_of_a_file_behind_another_clients_backlog)
{
    for (int i = 0; i < 300; i++) {
        Write(dir, "small" + std::to_string(i), 7);
    }
    const uint64_t other = Write(dir, "other", 8);
    EXPECT_TRUE(Eventually([&] { return IsTold(other); }));
}

TEST_F(Fair, the_failed_upload_of_a_replaced_file_is_forgotten)
{
    std::vector<Task> tasks;
    Write(dir, "status", 7);
    ASSERT_TRUE(Eventually([&] { return !(tasks = Tasks(1)).empty(); }));
    Report(tasks[0], "", GFS_EPERM, "refused");
    ASSERT_TRUE(Eventually([&] { return gfs_test_paused_steps(cluster.Master(1)) == 1; }));
    ASSERT_EQ(edit.Rename(dir, "old", dir, "status").code, 0);
    EXPECT_TRUE(Eventually([&] { return Unsaved() == 0; }));
    EXPECT_TRUE(Eventually([&] { return gfs_test_paused_steps(cluster.Master(1)) == 0; }));
}

// The origin of /m, the mount with the lower id, does not answer.
class TwoMounts : public Fair
{
  protected:
    void SetUp() override
    {
        Fair::SetUp();
        std::swap(origin.path, healthy.path);
        origin.Write("file", "x");
        Mount("/n");
        std::swap(origin.path, healthy.path);
    }
    void HangSteps(size_t n, bool metadata)
    {
        const auto id = Stat("/m").As<Goosefs__V1__GetStatusResponse>()->info->mount_id;
        gfs_test_hang_steps(cluster.Master(1), static_cast<uint32_t>(id), n, metadata);
    }

    Scratch healthy;
};

TEST_F(TwoMounts, uploads_of_many_clients_leave_room_for_the_other_mount)
{
    for (uint32_t i = 0; i < 600; i++) {
        Write(dir, "stuck" + std::to_string(i), 7 + i % 100);
    }
    EXPECT_TRUE(Eventually([&] { return Tasks(1).size() >= 256; }));
    const uint64_t other = Write(Node("/n"), "other", 7);
    EXPECT_TRUE(Eventually([&] { return IsTold(other); }));
}

TEST_F(TwoMounts, large_files_of_many_clients_leave_room_for_the_other_mount)
{
    for (uint32_t i = 0; i < 300; i++) {
        WriteLarge("stuck" + std::to_string(i), 7 + i % 10);
    }
    EXPECT_TRUE(Eventually([&] { return Tasks(1).size() >= 128; }));
    const uint64_t other = Write(Node("/n"), "other", 7, 1 << 30);
    EXPECT_TRUE(Eventually([&] { return IsTold(other); }));
}

TEST_F(TwoMounts, a_burst_goes_on_in_order_when_its_mount_has_room_again)
{
    HangSteps(448, false);
    const uint64_t other = Node("/n");
    std::vector<uint64_t> writers;
    for (uint32_t i = 0; i < 120; i++) {
        writers.push_back(Write(other, "burst" + std::to_string(i), 7 + i % 10));
    }
    std::vector<Task> tasks;
    ASSERT_TRUE(Eventually([&] { return (tasks = Tasks(1)).size() == 56; })) << tasks.size();
    Report(tasks[0], "1.0-1");
    EXPECT_TRUE(Eventually([&] { return IsTold(writers[56]); }));
    EXPECT_FALSE(IsTold(writers[57]));
}

TEST_F(TwoMounts, a_burst_leaves_room_for_another_client_beside_a_silent_origin)
{
    HangSteps(384, false);
    const uint64_t root = Node("/n");
    for (int i = 0; i < 150; i++) {
        Write(root, "burst" + std::to_string(i), 7);
    }
    const uint64_t other = Write(root, "other", 8);
    EXPECT_TRUE(Eventually([&] { return IsTold(other); }));
}

TEST_F(TwoMounts, deletes_leave_room_for_those_of_the_other_mount)
{
    HangSteps(384, false);
    Node("/n/file");
    ASSERT_EQ(edit.Remove(Node("/n"), "file").code, 0);
    EXPECT_TRUE(Eventually([&] { return !std::filesystem::exists(healthy.Sub("file")); }));
}

TEST_F(TwoMounts, modes_leave_room_for_those_of_the_other_mount)
{
    HangSteps(128, true);
    ASSERT_EQ(edit.SetMode(Node("/m/old"), 0600).code, 0);
    ASSERT_EQ(edit.SetMode(Node("/n/file"), 0600).code, 0);
    EXPECT_TRUE(Eventually([&] {
        struct stat st = {};
        return stat(healthy.Sub("file").c_str(), &st) == 0 && (st.st_mode & 0777) == 0600;
    }));
}

TEST_F(Fair, looks_for_late_uploads_leave_room_for_other_origins)
{
    EXPECT_EQ(gfs_test_late_looks(1003, 1000, 6000), 16U + 3U);
    EXPECT_EQ(gfs_test_late_looks(5000, 100, 6000), 64U);
}

TEST_F(Fair, a_late_upload_expires_although_no_look_had_room)
{
    EXPECT_EQ(gfs_test_late_looks(3, 3, 12 * 60 * 1000), 0U);
}

TEST_F(Fair, a_step_that_failed_pauses_however_many_there_are)
{
    const size_t many = 10010;
    EXPECT_EQ(gfs_test_pauses(many), many);
}

} // namespace
