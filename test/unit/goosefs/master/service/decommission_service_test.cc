// Workers on their way out. The tests play the workers.
#include <numeric>

#include "unit/goosefs/master/writeback/follow_fixture.h"

using namespace gfs_test;

namespace
{

using Ids = std::vector<uint64_t>;

class Decommission : public Follow
{
  protected:
    enum What { kShow, kBegin, kEnd };

    explicit Decommission(int n = 1) : Follow(n)
    {
    }
    Reply Call(const char *method, const ProtobufCMessage *q)
    {
        return cluster.OnLeader([&](Caller &caller) {
            return caller.Call(goosefs__v1__worker_master__descriptor, method, q);
        });
    }
    Reply Ask(What what, Ids workers)
    {
        Goosefs__V1__DecommissionRequest q = GOOSEFS__V1__DECOMMISSION_REQUEST__INIT;
        q.workers = workers.data();
        q.n_workers = workers.size();
        q.begin = what == kBegin;
        q.end = what == kEnd;
        return Call("Decommission", &q.base);
    }
    // Valid until the next call.
    const Goosefs__V1__DecommissionState &State(uint64_t worker)
    {
        last = Ask(kShow, {worker});
        return *last.As<Goosefs__V1__DecommissionResponse>()->workers[0];
    }
    void Beats(const Ids &workers)
    {
        for (uint64_t w : workers) {
            Beat(w);
        }
    }
    void KeepFiles()
    {
        Mount("/m", false, false, "goosefs.user.file.writetype.default", "MUST_CACHE");
    }
    Ids On(const std::string &path)
    {
        const Reply reply = Stat(path);
        const auto *info = reply.As<Goosefs__V1__GetStatusResponse>()->info;
        Ids at(info->written_on, info->written_on + info->n_written_on);
        std::sort(at.begin(), at.end());
        return at;
    }
    // Waits until `to` is told to copy a file. Time goes on, and `live` beat.
    bool IsAskedToCopy(uint64_t to, const Ids &live)
    {
        return Eventually([&] {
            Jump(200);
            Beats(live);
            const Reply beat = Beat(to);
            const auto *answer = beat.As<Goosefs__V1__WorkerHeartbeatResponse>();
            if (answer->n_copies > 0) {
                copied.inode_id = answer->copies[0]->inode_id;
                copied.copied = answer->copies[0]->writer;
                copied.copied_to = to;
            }
            return answer->n_copies > 0;
        });
    }
    void ReportCopy()
    {
        EXPECT_EQ(Call("ReportUpload", &copied.base).code, 0);
    }

    Reply last;
    Goosefs__V1__ReportUploadRequest copied = GOOSEFS__V1__REPORT_UPLOAD_REQUEST__INIT;
};

TEST_F(Decommission, no_new_file_goes_there_until_it_is_enabled)
{
    KeepFiles();
    Beats({1, 2});
    ASSERT_EQ(Ask(kBegin, {1}).code, 0);
    EXPECT_GT(State(1).settles_ms, 0);
    WriteFile(dir, "x", "hello");
    EXPECT_EQ(On("/m/x"), Ids{2});

    Beat(1); // it was started anew
    WriteFile(dir, "y", "hello");
    EXPECT_EQ(On("/m/y"), Ids{2});

    ASSERT_EQ(Ask(kEnd, {1}).code, 0);
    WriteFile(dir, "z", "hello");
    EXPECT_EQ(On("/m/z"), (Ids{1, 2}));
}

TEST_F(Decommission, the_last_usable_worker_is_refused)
{
    Beats({1, 2});
    EXPECT_EQ(Ask(kBegin, {1, 2}).code, GFS_EPRECONDITION);
    EXPECT_FALSE(State(1).decommissioned);
    EXPECT_EQ(Ask(kBegin, {1}).code, 0);
    EXPECT_EQ(Ask(kBegin, {1}).code, 0);
    EXPECT_EQ(Ask(kBegin, {2}).code, GFS_EPRECONDITION);
    EXPECT_EQ(Ask(kBegin, {}).code, GFS_EINVAL);
}

TEST_F(Decommission, the_only_copy_of_a_file_is_handed_over)
{
    KeepFiles();
    Beat(1);
    WriteFile(dir, "x", "hello");
    Beat(2);
    ASSERT_EQ(Ask(kBegin, {1}).code, 0);
    ASSERT_TRUE(IsAskedToCopy(2, {1}));
    EXPECT_EQ(State(1).files, 1u);
    EXPECT_EQ(State(1).bytes, 5u);
    EXPECT_STREQ(State(1).path, "/m/x");

    ReportCopy();
    EXPECT_TRUE(Eventually([&] { return State(1).files == 0; }));
    EXPECT_EQ(On("/m/x"), Ids{2});
}

TEST_F(Decommission, a_file_keeps_as_many_copies_as_it_has)
{
    KeepFiles();
    Beats({1, 2});
    WriteFile(dir, "x", "hello");
    ASSERT_EQ(Ask(kBegin, {1}).code, 0);
    EXPECT_EQ(State(1).without_place, 1u);

    ASSERT_TRUE(IsAskedToCopy(3, {1, 2}));
    EXPECT_EQ(State(1).without_place, 0u);
    ReportCopy();
    EXPECT_TRUE(Eventually([&] { return State(1).files == 0; }));
    EXPECT_EQ(On("/m/x"), (Ids{2, 3}));
}

TEST_F(Decommission, a_copy_does_not_count_when_its_worker_was_decommissioned_meanwhile)
{
    KeepFiles();
    Beat(1);
    WriteFile(dir, "x", "hello");
    Beat(2);
    ASSERT_EQ(Ask(kBegin, {1}).code, 0);
    ASSERT_TRUE(IsAskedToCopy(2, {1}));
    Beat(3);
    ASSERT_EQ(Ask(kBegin, {2}).code, 0);
    ReportCopy();
    ASSERT_TRUE(IsAskedToCopy(3, {1, 2}));
    EXPECT_EQ(On("/m/x"), Ids{1});
}

TEST_F(Decommission, a_file_whose_upload_fails_is_handed_over)
{
    std::vector<Task> tasks;

    Beat(1);
    WriteFile(dir, "x", "hello");
    ASSERT_TRUE(Eventually([&] { return !(tasks = Tasks(1)).empty(); }));
    Beat(2);
    ASSERT_EQ(Ask(kBegin, {1}).code, 0);
    EXPECT_EQ(State(1).files, 1u);
    ASSERT_TRUE(Eventually([&] {
        Jump(200);
        for (const Task &task : Tasks(1)) {
            Report(task, "", GFS_EPERM, "the key is refused");
        }
        return Beat(2).As<Goosefs__V1__WorkerHeartbeatResponse>()->n_copies > 0;
    }));
    ASSERT_TRUE(IsAskedToCopy(2, {1}));
    ReportCopy();
    EXPECT_TRUE(Eventually([&] { return On("/m/x") == Ids{2}; }));
}

TEST_F(Decommission, writers_are_waited_for)
{
    Beats({1, 2});
    const Reply made = edit.Create(dir, "x", 7);
    const auto *created = made.As<Goosefs__V1__CreateResponse>();
    ASSERT_EQ(Ask(kBegin, {1}).code, 0);
    EXPECT_EQ(State(1).open, 1u);
    EXPECT_STREQ(State(1).open_path, "/m/x");
    ASSERT_EQ(edit.WriteProgress(created->info->id, created->write->writer, {.closes = true}).code,
              0);
    EXPECT_EQ(State(1).open + State(1).files, 0u) << "an empty file needs no worker";
}

TEST_F(Decommission, a_writer_that_still_copies_its_file_is_waited_for)
{
    Beats({1, 2});
    ASSERT_EQ(edit.OpenWrite(Node("/m/old"), 7).code, 0);
    ASSERT_EQ(Ask(kBegin, {1}).code, 0);
    EXPECT_EQ(State(1).open, 1u);
    EXPECT_STREQ(State(1).open_path, "/m/old");
}

TEST_F(Decommission, records_of_workers_that_are_gone_make_room)
{
    Ids gone(255);

    std::iota(gone.begin(), gone.end(), 100);
    Beats({1, 2, 3});
    ASSERT_EQ(Ask(kBegin, {1}).code, 0);
    ASSERT_EQ(Ask(kBegin, gone).code, 0);
    Beats({1, 2, 3});
    ASSERT_EQ(Ask(kBegin, {2}).code, 0);
    EXPECT_TRUE(State(1).decommissioned) << "it is the oldest, but it lives";
    EXPECT_TRUE(State(2).decommissioned);

    const Reply reply = Ask(kShow, gone);
    const auto *all = reply.As<Goosefs__V1__DecommissionResponse>();
    EXPECT_EQ(std::count_if(all->workers, all->workers + all->n_workers,
                            [](const auto *w) { return w->decommissioned; }),
              254);
}

class DecommissionOfThree : public Decommission
{
  protected:
    DecommissionOfThree() : Decommission(3)
    {
    }
};

TEST_F(DecommissionOfThree, the_next_leader_adopts_no_copy_on_a_worker_that_it_has_let_go)
{
    Beats({1, 2});
    const Reply opened = edit.OpenWrite(Node("/m/old"), 7);
    const auto *answer = opened.As<Goosefs__V1__OpenWriteResponse>();
    const auto report = [&](const Ids &workers) {
        return Once(answer->info->id, answer->write->writer,
                    {.opens = true, .workers = workers, .node = answer->info->node})
            .code;
    };
    ASSERT_EQ(Ask(kBegin, {1}).code, 0);
    cluster.Stop(cluster.Leader(), 0);
    Beats({1, 2});
    ASSERT_EQ(State(1).open, 0u);
    EXPECT_EQ(report({1, 2}), GFS_ECHANGED);
    EXPECT_EQ(report({2}), 0);
}

TEST_F(DecommissionOfThree, the_next_leader_knows_it)
{
    const Goosefs__V1__ListWorkersRequest q = GOOSEFS__V1__LIST_WORKERS_REQUEST__INIT;

    KeepFiles();
    Beats({1, 2});
    ASSERT_EQ(Ask(kBegin, {1}).code, 0);
    cluster.Stop(cluster.Leader(), 0);
    ASSERT_TRUE(State(1).decommissioned);
    Beats({1, 2});
    WriteFile(dir, "x", "hello");
    EXPECT_EQ(On("/m/x"), Ids{2});

    const Reply reply = Call("ListWorkers", &q.base);
    const auto *list = reply.As<Goosefs__V1__ListWorkersResponse>();
    ASSERT_EQ(list->n_workers, 2u);
    EXPECT_TRUE(list->workers[0]->decommissioned);
    EXPECT_FALSE(list->workers[1]->decommissioned);
}

} // namespace
