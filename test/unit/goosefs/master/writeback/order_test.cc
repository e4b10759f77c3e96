// The leader keeps the order at the origin, and replaces no object with an unfinished file. The tests play the workers.
#include "unit/goosefs/master/writeback/follow_fixture.h"

using namespace gfs_test;

namespace
{

class Ordered : public Follow
{
  protected:
    uint64_t Id(const std::string &path)
    {
        return Stat(path).As<Goosefs__V1__GetStatusResponse>()->info->id;
    }

    // As `fs stat` asks.
    std::string Why(std::string path)
    {
        Goosefs__V1__GetStatusRequest q = GOOSEFS__V1__GET_STATUS_REQUEST__INIT;
        Goosefs__V1__PathOrId target = GOOSEFS__V1__PATH_OR_ID__INIT;

        target.path = path.data();
        q.target = &target;
        q.origin_error = true;

        const Reply reply = OnLeader("GetStatus", &q.base);

        return reply.As<Goosefs__V1__GetStatusResponse>()->info->origin_error;
    }

    // An upload that has begun, and that no worker has made yet.
    Task BeginUpload(const std::string &name)
    {
        std::vector<Task> tasks;

        Beat(1);
        WriteFile(dir, name, "bytes");
        EXPECT_TRUE(Eventually([&] { return !(tasks = Tasks(1)).empty(); }));
        return tasks.empty() ? Task{} : tasks.front();
    }

    bool SavesAll()
    {
        return Eventually([&] {
            Upload(1);
            return Unsaved() == 0;
        });
    }
};

TEST_F(Ordered, a_marker_and_a_delete_wait_for_a_failing_upload_and_name_it)
{
    const Task shard = BeginUpload("shard");

    WriteFile(dir, "_SUCCESS", "");
    ASSERT_EQ(edit.Remove(dir, "old").code, 0);
    Report(shard, "", GFS_EPERM, "the store answers 403");
    EXPECT_TRUE(Eventually([&] {
        return Why("/m/_SUCCESS").contains("it waits for a change of /m/shard: the store");
    })) << Why("/m/_SUCCESS");

    // A later new directory has passed both.
    ASSERT_EQ(edit.MakeDirectory(dir, "later").code, 0);
    ASSERT_TRUE(Eventually([&] { return !IsBehind("/m/later"); }));
    EXPECT_EQ(Content("_SUCCESS"), "-");
    EXPECT_EQ(Content("old"), "12345");

    ASSERT_TRUE(SavesAll());
    EXPECT_EQ(Content("_SUCCESS"), "");
    EXPECT_EQ(Content("old"), "-");
}

TEST_F(Ordered, a_close_that_waits_for_the_origin_does_not_wait_for_other_files)
{
    Goosefs__V1__PersistRequest q = GOOSEFS__V1__PERSIST_REQUEST__INIT;

    BeginUpload("shard");
    WriteFile(dir, "empty", "");
    EXPECT_TRUE(Why("/m/empty").contains("it waits for an earlier change of /m/shard"))
        << Why("/m/empty");

    const std::string operation = "0123456789abcdef";

    q.operation_id = Bytes(operation);
    q.id = Id("/m/empty");
    q.out_of_order = true;
    EXPECT_TRUE(Eventually(
        [&] { return OnLeader("Persist", &q.base).code == 0 && !IsBehind("/m/empty"); }));
    EXPECT_TRUE(IsBehind("/m/shard"));
}

TEST_F(Ordered, what_a_lost_writer_leaves_of_a_truncated_file_is_kept_beside_the_object)
{
    Beat(1);

    const Reply opened = edit.OpenWrite(Id("/m/old"), 7, true);
    ASSERT_EQ(opened.code, 0) << opened.text;
    const auto *answer = opened.As<Goosefs__V1__OpenWriteResponse>();

    EXPECT_TRUE(answer->write->stays_open);
    contents[answer->write->writer] = "ab";
    ASSERT_EQ(edit.WriteProgress(answer->info->id, answer->write->writer, {.length = 2}).code, 0);
    Jump(61000);
    ASSERT_TRUE(SavesAll());

    std::vector<std::string> kept;
    for (const auto &entry : std::filesystem::directory_iterator(origin.Sub(""))) {
        if (entry.path().filename().string().starts_with("old.conflict-")) {
            kept.push_back(Content(entry.path().filename().string()));
        }
    }
    EXPECT_EQ(kept, std::vector<std::string>{"ab"});
    EXPECT_EQ(Content("old"), "12345");
    EXPECT_EQ(Stat("/m/old").As<Goosefs__V1__GetStatusResponse>()->info->length, 5u);

    const Goosefs__V1__GetUnsavedRequest q = GOOSEFS__V1__GET_UNSAVED_REQUEST__INIT;
    const Reply unsaved = OnLeader("GetUnsaved", &q.base);
    EXPECT_TRUE(std::string(unsaved.As<Goosefs__V1__GetUnsavedResponse>()->conflict)
                    .contains("old keeps its earlier version"));
}

// /m/old is written anew, and its only worker loses the bytes.
class LostReplacement : public Ordered
{
  protected:
    void Replace(bool synced)
    {
        Beat(1);
        id = Id("/m/old");

        const Reply opened = edit.OpenWrite(id, 7, true);
        ASSERT_EQ(opened.code, 0) << opened.text;
        const uint64_t writer = opened.As<Goosefs__V1__OpenWriteResponse>()->write->writer;

        ASSERT_EQ(
            edit.WriteProgress(id, writer, {.length = 9, .closes = true, .synced = synced}).code,
            0);
    }

    // Answers the worker's tasks, and returns how many it has had so far.
    int FailUploads()
    {
        Jump(1000);
        for (const Task &task : Tasks(1)) {
            Report(task, "", GFS_ESTALE, "no such file");
            last_path = task.path;
            failures_++;
        }
        return failures_;
    }

    uint64_t id = 0;
    std::string last_path;

  private:
    int failures_ = 0;
};

TEST_F(LostReplacement, an_unsynced_one_gives_way_to_the_object_and_still_holds_up_its_marker)
{
    ASSERT_NO_FATAL_FAILURE(Replace(false));
    WriteFile(dir, "_SUCCESS", "");
    ASSERT_TRUE(Eventually([&] { return FailUploads() >= 3; }));

    ASSERT_TRUE(last_path.starts_with("old.conflict-")) << last_path;
    EXPECT_EQ(Id("/m/" + last_path), id);
    EXPECT_FALSE(IsBehind("/m/old"));
    EXPECT_EQ(Stat("/m/old").As<Goosefs__V1__GetStatusResponse>()->info->length, 5u);
    EXPECT_EQ(Content("_SUCCESS"), "-");

    ASSERT_EQ(edit.Remove(dir, last_path).code, 0);
    ASSERT_TRUE(SavesAll());
    EXPECT_EQ(Content("old"), "12345");
    EXPECT_EQ(Content("_SUCCESS"), "");
}

TEST_F(LostReplacement, it_does_not_wait_for_an_earlier_lost_file)
{
    wiped = 1;
    Beat(1);
    WriteFile(dir, "shard", "bytes");
    ASSERT_NO_FATAL_FAILURE(Replace(false));

    EXPECT_TRUE(Eventually([&] {
        FailUploads();

        const Reply status = Stat("/m/old");

        return status.code == 0 && status.As<Goosefs__V1__GetStatusResponse>()->info->length == 5;
    }));
    EXPECT_TRUE(IsBehind("/m/shard"));
}

TEST_F(LostReplacement, a_synced_one_keeps_its_name)
{
    ASSERT_NO_FATAL_FAILURE(Replace(true));
    ASSERT_TRUE(Eventually([&] { return FailUploads() >= 3; }));

    EXPECT_EQ(Id("/m/old"), id);
}

TEST_F(Ordered, a_job_that_is_restarted_writes_its_unfinished_file_under_the_same_name)
{
    Beat(1);

    const uint64_t id = Id("/m/old");
    ASSERT_EQ(edit.OpenWrite(id, 7, true).code, 0);
    Jump(50000);
    Beat(1);
    ASSERT_EQ(edit.OpenWrite(id, 8).code, GFS_EBUSY);
    Jump(11000);
    ASSERT_TRUE(Eventually([&] {
        Beat(1);
        return !Stat("/m/old").As<Goosefs__V1__GetStatusResponse>()->info->open;
    }));

    ASSERT_EQ(edit.MakeDirectory(dir, "later").code, 0);
    ASSERT_TRUE(Eventually([&] { return !IsBehind("/m/later"); }));
    EXPECT_EQ(Id("/m/old"), id);
    EXPECT_TRUE(IsBehind("/m/old"));
}

TEST_F(Ordered, an_unfinished_file_need_not_stay_open_while_another_client_waits_for_it)
{
    Beat(1);

    const Reply opened = edit.OpenWrite(Id("/m/old"), 7, true);
    ASSERT_EQ(opened.code, 0) << opened.text;
    const auto *answer = opened.As<Goosefs__V1__OpenWriteResponse>();
    const auto stays_open = [&] {
        const Reply told = edit.WriteProgress(answer->info->id, answer->write->writer, {});

        return told.As<Goosefs__V1__WriteProgressResponse>()->write->stays_open != 0;
    };

    EXPECT_TRUE(stays_open());
    ASSERT_EQ(edit.OpenWrite(answer->info->id, 8, true).code, GFS_EBUSY);
    EXPECT_FALSE(stays_open());
}

} // namespace
