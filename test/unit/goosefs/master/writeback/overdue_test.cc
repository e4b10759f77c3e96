// Files that change all the time reach the origin, and workers are told each task once. The tests play the workers.
#include "unit/goosefs/master/writeback/follow_fixture.h"

using namespace gfs_test;

namespace
{

class Overdue : public Follow
{
  protected:
    Overdue()
    {
        rest_ms = 100;
    }
    // A slow worker: an upload ends only if it has not been stopped during three calls. Whether one has ended.
    bool UploadSlowly()
    {
        const Reply beat = Beat(1);
        const bool stops = beat.As<Goosefs__V1__WorkerHeartbeatResponse>()->n_stop_uploads > 0;
        const std::vector<Task> tasks = Tasks(1);

        age = tasks.empty() || tasks[0].mark != mark ? 0 : age + 1;
        mark = tasks.empty() ? 0 : tasks[0].mark;
        if (!tasks.empty() && stops) {
            Report(tasks[0], "", GFS_ECANCELLED, "not wanted any more");
        } else if (age >= 3) {
            Put(tasks[0].path, tasks[0].writer);
            Report(tasks[0], Version(tasks[0].path));
            return true;
        }
        return false;
    }
    // The tasks in the answer to heartbeat `number` of worker 1.
    size_t CountTasks(uint64_t number)
    {
        Goosefs__V1__WorkerHeartbeatRequest q = GOOSEFS__V1__WORKER_HEARTBEAT_REQUEST__INIT;
        Goosefs__V1__WorkerInfo worker = GOOSEFS__V1__WORKER_INFO__INIT;
        Goosefs__V1__TierInfo tier = GOOSEFS__V1__TIER_INFO__INIT, *tiers[] = {&tier};
        std::string host = "worker-1", address = "worker-1:1";

        tier.capacity = worker.room = uint64_t{1} << 40;
        worker.id = 1;
        worker.host = host.data();
        worker.data_address = address.data();
        worker.tiers = tiers;
        worker.n_tiers = 1;
        q.worker = &worker;
        q.sequence = number;

        const Reply reply = cluster.OnLeader([&](Caller &caller) {
            return caller.Call(goosefs__v1__worker_master__descriptor, "Heartbeat", &q.base);
        });
        return reply.As<Goosefs__V1__WorkerHeartbeatResponse>()->n_uploads;
    }
    // Opens the file again as soon as the leader allows it, as clients do.
    void Reopen()
    {
        Reply opened;

        do {
            opened = edit.OpenWrite(id, 7, true);
        } while (opened.code == GFS_EABORTED);
        ASSERT_EQ(opened.code, 0) << opened.text;
        id = opened.As<Goosefs__V1__OpenWriteResponse>()->info->id;
        writer = opened.As<Goosefs__V1__OpenWriteResponse>()->write->writer;
    }
    void Close(const std::string &content)
    {
        contents[writer] = content;
        ASSERT_EQ(edit.WriteProgress(id, writer, {.length = content.size(), .closes = true}).code,
                  0);
    }
    // The last version arrives, and the earlier ones have caused no conflict.
    void ExpectInTheEnd(const std::string &name, const std::string &content)
    {
        EXPECT_TRUE(Eventually([&] {
            Upload(1);
            return Unsaved() == 0;
        }));
        EXPECT_EQ(Content(name), content);
        EXPECT_NE(HttpGet(1, "/metrics").find("goosefs_master_origin_conflicts_total 0\n"),
                  std::string::npos);
    }
    // The request of a `fs persist` that begins now, for the file `id`.
    Goosefs__V1__PersistRequest BeginPersist()
    {
        Goosefs__V1__PersistRequest q = GOOSEFS__V1__PERSIST_REQUEST__INIT;

        q.operation_id = Bytes(operation);
        q.id = dir;
        q.below = true;

        const Reply begin = OnLeader("Persist", &q.base);

        q.id = id;
        q.below = false;
        q.ids_below = begin.As<Goosefs__V1__PersistResponse>()->next_id;
        q.index_to = begin.As<Goosefs__V1__PersistResponse>()->index;
        return q;
    }
    bool IsUploaded(const Goosefs__V1__PersistRequest &q)
    {
        const Reply reply = OnLeader("Persist", &q.base);

        EXPECT_EQ(reply.code, 0) << reply.text;
        return reply.code == 0 && reply.As<Goosefs__V1__PersistResponse>()->uploaded;
    }
    bool Inherits()
    {
        CountTasks(0);
        const Reply opened = edit.OpenWrite(Node("/m/x"), 7);
        EXPECT_EQ(opened.code, 0) << opened.text;
        return opened.code == 0 && opened.As<Goosefs__V1__OpenWriteResponse>()->write->n_heirs > 0;
    }
    void Create(const std::string &name)
    {
        const Reply made = edit.Create(dir, name, 7);

        id = made.As<Goosefs__V1__CreateResponse>()->info->id;
        writer = made.As<Goosefs__V1__CreateResponse>()->write->writer;
    }

    const std::string operation = std::string(16, 'p');
    uint64_t id = 0, writer = 0, mark = 0;
    int age = 0;
};

TEST_F(Overdue, a_file_that_is_closed_only_for_moments_reaches_the_origin_again_and_again)
{
    int n = 0;

    Beat(1);
    id = Node("/m/old");
    Reopen();
    for (int round = 0; round < 2; round++) {
        const std::string before = Content("old");

        ASSERT_TRUE(Eventually([&] {
            Close("version " + std::to_string(++n));
            Reopen();
            return UploadSlowly();
        }));
        EXPECT_NE(Content("old"), before);
    }
    Close("last");
    ExpectInTheEnd("old", "last");
}

TEST_F(Overdue, a_name_that_is_replaced_all_the_time_reaches_the_origin)
{
    const auto replace = [&](const std::string &content) {
        Create("state.tmp");
        ASSERT_EQ(edit.Rename(dir, "state.tmp", dir, "state").code, 0);
        Close(content);
    };
    int n = 0;

    Beat(1);
    ASSERT_TRUE(Eventually([&] {
        replace("version " + std::to_string(++n));
        return UploadSlowly();
    }));
    EXPECT_EQ(Content("state").rfind("version ", 0), 0u);
    replace("last");
    ExpectInTheEnd("state", "last");
}

TEST_F(Overdue, persist_counts_only_an_upload_that_begins_after_it)
{
    Beat(1);
    Create("log");
    Close("first");
    ASSERT_TRUE(Eventually([&] { return !Tasks(1).empty(); }));

    const Goosefs__V1__PersistRequest q = BeginPersist();

    ExpectInTheEnd("log", "first");
    Reopen();
    EXPECT_FALSE(IsUploaded(q));
    Close("second");
    ExpectInTheEnd("log", "second");
    Reopen();
    EXPECT_TRUE(Eventually([&] { return IsUploaded(q); }));
    ASSERT_EQ(edit.Rename(dir, "log", dir, "log.1").code, 0);
    EXPECT_FALSE(IsUploaded(q)) << "the rename deletes the object";
}

TEST_F(Overdue, persist_waits_for_the_replacement_of_a_file)
{
    std::string name = "state";

    Beat(1);
    Create("older");
    Create(name);

    Goosefs__V1__PersistRequest q = BeginPersist();

    q.parent_id = dir;
    q.name = name.data();
    Create("new");
    ASSERT_EQ(edit.Rename(dir, "new", dir, name).code, 0);
    EXPECT_FALSE(IsUploaded(q));
    Close("new");
    ASSERT_TRUE(Eventually([&] {
        Upload(1);
        return IsUploaded(q);
    }));

    Create("newer");
    ASSERT_EQ(edit.Rename(dir, "newer", dir, name).code, 0);
    EXPECT_TRUE(IsUploaded(q));
    ASSERT_EQ(edit.Rename(dir, "older", dir, name).code, 0);
    EXPECT_FALSE(IsUploaded(q)) << "its own bytes are from before the wait";
}

TEST_F(Overdue, the_next_version_is_a_copy_after_a_write_in_place_has_ended_the_upload)
{
    const std::string large(1 << 20, 'x');

    Beat(1);
    WriteFile(dir, "x", large);
    ASSERT_TRUE(Eventually([&] { return !Tasks(1).empty(); }));
    id = Node("/m/x");
    Jump(20 * rest_ms);
    EXPECT_TRUE(Eventually([&] { return Inherits(); })) << "appends leave the upload's bytes alone";
    EXPECT_TRUE(Eventually([&] {
        if (!Inherits()) {
            return true;
        }
        for (const Task &task : Tasks(1)) {
            Jump(20 * rest_ms);
            Reopen();
            Close(large);
            Report(task, "", GFS_EABORTED, "the file is written again");
        }
        return false;
    }));
}

TEST_F(Overdue, the_loss_of_an_uploader_is_no_write_in_place)
{
    Beat(1);
    Beat(2);
    WriteFile(dir, "x", std::string(1 << 20, 'x'));
    uint64_t first = 0;
    ASSERT_TRUE(Eventually([&] {
        first = !Tasks(1).empty() ? 1 : !Tasks(2).empty() ? 2 : 0;
        return first != 0;
    }));
    Jump(11000);
    ASSERT_TRUE(Eventually([&] { return !Tasks(3 - first).empty(); }));
    EXPECT_TRUE(Eventually([&] { return !Tasks(3 - first).empty() && Inherits(); }));
}

TEST_F(Overdue, a_larger_file_is_copied_less_often)
{
    const auto now_ms = [] { return gfs_clock_mono() / GFS_NS_PER_MS + gfs_test_mono_jump_ms; };
    const auto close = [&] {
        EXPECT_EQ(edit.WriteProgress(id, writer, {.length = 200 << 20, .closes = true}).code, 0);
    };
    const int64_t begin_ms = now_ms();

    Beat(1);
    Create("x");
    close();
    ASSERT_TRUE(Eventually([&] { return Inherits(); }));
    EXPECT_TRUE(Eventually([&] {
        if (!Inherits()) {
            return true;
        }
        for (const Task &task : Tasks(1)) {
            Jump(20 * rest_ms);
            Reopen();
            close();
            Report(task, "", GFS_EABORTED, "the file is written again");
        }
        return false;
    }));
    EXPECT_GE(now_ms() - begin_ms, 20000);
}

TEST_F(Overdue, an_upload_is_stopped_when_its_name_is_gone)
{
    Beat(1);
    WriteFile(dir, "x", "one");
    ASSERT_TRUE(Eventually([&] { return !Tasks(1).empty(); }));
    Jump(20 * rest_ms);
    ASSERT_EQ(edit.Remove(dir, "x").code, 0);
    EXPECT_EQ(Beat(1).As<Goosefs__V1__WorkerHeartbeatResponse>()->n_stop_uploads, 1u);
}

TEST_F(Overdue, a_worker_is_told_a_task_again_only_after_a_lost_answer_or_a_second)
{
    Beat(1);
    WriteFile(dir, "x", "one");
    ASSERT_TRUE(Eventually([&] { return CountTasks(0) == 1; }));
    EXPECT_EQ(CountTasks(0), 1u) << "the answer was lost";

    uint64_t next = 1;
    EXPECT_TRUE(Eventually([&] { return CountTasks(next++) == 0; }));
    Jump(1000);
    EXPECT_EQ(CountTasks(next++), 1u);
}

} // namespace
