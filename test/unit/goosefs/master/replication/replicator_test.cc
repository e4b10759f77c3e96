// The copies of dirty files when workers and their disks fail: re-replication, repair, and the choice of the uploader.
#include <utility>

#include <gfs/ticket/disk_error.h>

#include "unit/goosefs/master/writeback/follow_fixture.h"

using namespace gfs_test;

namespace
{

class Copies : public Follow
{
  protected:
    // A file on two of three workers, one of which falls silent.
    void LoseWorker(const char *write_type = "MUST_CACHE")
    {
        for (uint64_t w : {1, 2, 3}) {
            Beat(w);
        }
        Mount("/m", false, false, "goosefs.user.file.writetype.default", write_type);
        writer = WriteFile(dir, "x", "hello");
        written_length = 5;
        const std::vector<uint64_t> at = On("/m/x");
        ASSERT_EQ(at.size(), 2u);
        stays = at[0];
        lost = at[1];
        third = 6 - stays - lost;
        written = {{Stat("/m/x").As<Goosefs__V1__GetStatusResponse>()->info->id, writer}};
    }
    std::vector<uint64_t> On(const std::string &path)
    {
        const Reply reply = Stat(path);
        const auto *info = reply.As<Goosefs__V1__GetStatusResponse>()->info;
        return {info->written_on, info->written_on + info->n_written_on};
    }
    // Time goes on; the lost worker is silent.
    bool IsCopyAsked(int64_t ms)
    {
        Jump(ms);
        Beat(stays);
        const Reply beat = Beat(third);
        const auto *answer = beat.As<Goosefs__V1__WorkerHeartbeatResponse>();
        return answer->n_copies == 1 && answer->copies[0]->writer == writer &&
               answer->copies[0]->length == 5 &&
               answer->copies[0]->address == "worker-" + std::to_string(stays) + ":1" &&
               answer->copies[0]->ticket.len > 0;
    }
    uint64_t OnlyCopies()
    {
        const Goosefs__V1__GetUnsavedRequest q = GOOSEFS__V1__GET_UNSAVED_REQUEST__INIT;
        const Reply reply = OnLeader("GetUnsaved", &q.base);
        const auto *unsaved = reply.As<Goosefs__V1__GetUnsavedResponse>();
        return unsaved->workers[0]->alone + unsaved->workers[1]->alone;
    }
    void ReportCopy(int error, uint64_t by = 0)
    {
        Goosefs__V1__ReportUploadRequest q = GOOSEFS__V1__REPORT_UPLOAD_REQUEST__INIT;
        q.inode_id = written[0].first;
        q.copied = writer;
        q.copied_to = by != 0 ? by : third;
        q.error = error;
        EXPECT_EQ(cluster
                      .OnLeader([&](Caller &caller) {
                          return caller.Call(goosefs__v1__worker_master__descriptor, "ReportUpload",
                                             &q.base);
                      })
                      .code,
                  0);
    }
    uint64_t writer = 0, stays = 0, lost = 0, third = 0;
};

TEST_F(Copies, a_file_that_waits_for_an_earlier_one_gets_another_holder)
{
    ASSERT_NO_FATAL_FAILURE(LoseWorker());
    Mount("/m", false, false, "goosefs.user.file.writetype.default", "ASYNC_THROUGH");

    // A rename over an object waits for this file, whose upload never ends.
    WriteFile(dir, "shard", "some bytes");
    ASSERT_EQ(edit.Rename(dir, "x", dir, "old").code, 0);

    const std::string operation = "0123456789abcdef";
    Goosefs__V1__PersistRequest q = GOOSEFS__V1__PERSIST_REQUEST__INIT;

    q.operation_id = Bytes(operation);
    q.id = written[0].first;
    ASSERT_EQ(OnLeader("Persist", &q.base).code, 0);

    EXPECT_TRUE(Eventually([&] {
        Jump(2000);
        Beat(stays);

        const Reply beat = Beat(third);
        const auto *answer = beat.As<Goosefs__V1__WorkerHeartbeatResponse>();

        return std::any_of(answer->copies, answer->copies + answer->n_copies,
                           [&](const auto *task) { return task->writer == writer; });
    }));
}

TEST_F(Copies, a_file_is_lost_only_when_each_holder_says_so)
{
    int losses = 0;
    const auto fails = [&](int on_second) {
        Jump(1000);
        for (uint64_t worker : {1, 2}) {
            for (const Task &task : Tasks(worker)) {
                Report(task, "", worker == 1 ? GFS_ESTALE : on_second, "no");
                losses += worker == 1;
            }
        }
        return Trouble("/m/x").find("is lost") != std::string::npos;
    };

    Beat(1);
    Beat(2);
    WriteFile(dir, "x", "hello");
    ASSERT_EQ(On("/m/x").size(), 2u);
    EXPECT_TRUE(Eventually([&] {
        EXPECT_FALSE(fails(GFS_EPERM)) << "the origin refuses the good copy";
        return losses >= 4;
    }));
    EXPECT_TRUE(Eventually([&] { return fails(GFS_ESTALE); })) << Trouble("/m/x");
}

// A MUST_CACHE file of five bytes, of which no upload would reveal a loss. One holder's disk is empty.
class LostCopies : public Copies
{
  protected:
    void SetUp() override
    {
        Copies::SetUp();
        ASSERT_NO_FATAL_FAILURE(LoseWorker());
        wiped = lost;
    }
    // What the leader makes of whole passes through the workers' lists.
    void Judge(const std::vector<uint64_t> &workers)
    {
        for (int passes = 0; passes < 4; passes++) {
            for (const uint64_t worker : workers) {
                ASSERT_TRUE(Eventually([&] {
                    return Beat(worker).As<Goosefs__V1__WorkerHeartbeatResponse>()->proves_drops;
                }));
            }
        }
    }
    // "lost COUNT PATH", "stranded COUNT PATH" or "".
    std::string Losses()
    {
        const Goosefs__V1__GetUnsavedRequest q = GOOSEFS__V1__GET_UNSAVED_REQUEST__INIT;
        const Reply reply = OnLeader("GetUnsaved", &q.base);
        const auto *unsaved = reply.As<Goosefs__V1__GetUnsavedResponse>();
        const auto part = [](const std::string &kind, uint64_t n, const char *path) {
            return n == 0 ? "" : kind + " " + std::to_string(n) + " " + path;
        };
        return part("lost", unsaved->lost, unsaved->lost_path) +
               part("stranded", unsaved->stranded, unsaved->stranded_path);
    }
    bool ShowsLost()
    {
        return Stat("/m/x").As<Goosefs__V1__GetStatusResponse>()->info->persistence ==
               GOOSEFS__V1__PERSISTENCE__LOST;
    }
};

TEST_F(LostCopies, a_file_is_lost_while_no_holder_has_its_end)
{
    for (const bool in_doubt : {false, true}) {
        written_in_doubt = in_doubt;
        written_length = 4;
        ASSERT_NO_FATAL_FAILURE(Judge({stays, lost}));
        EXPECT_TRUE(ShowsLost());
        EXPECT_EQ(Losses(), "lost 1 /m/x");

        written_length = 5;
        ASSERT_NO_FATAL_FAILURE(Judge({stays, lost}));
        EXPECT_FALSE(ShowsLost());
        EXPECT_EQ(Losses(), "");
    }
}

TEST_F(LostCopies, a_file_is_lost_while_its_only_copy_fails_its_checksum)
{
    written_in_doubt = written_damaged = true;
    ASSERT_NO_FATAL_FAILURE(Judge({stays, lost}));
    EXPECT_TRUE(ShowsLost());
    EXPECT_EQ(Losses(), "lost 1 /m/x");

    written_damaged = false;
    ASSERT_NO_FATAL_FAILURE(Judge({stays, lost}));
    EXPECT_EQ(Losses(), "");
}

TEST_F(LostCopies, a_lost_file_can_be_rewritten_but_not_edited)
{
    written_in_doubt = written_damaged = true;
    ASSERT_NO_FATAL_FAILURE(Judge({stays, lost}));
    EXPECT_EQ(edit.OpenWrite(written[0].first, 9).code, GFS_EIO);
    EXPECT_EQ(Losses(), "lost 1 /m/x");

    EXPECT_EQ(edit.OpenWrite(written[0].first, 9, true).code, 0);
    EXPECT_EQ(Losses(), "");
}

TEST_F(LostCopies, a_file_whose_only_copy_is_merely_in_doubt_can_be_edited)
{
    written_in_doubt = true;
    ASSERT_NO_FATAL_FAILURE(Judge({stays, lost}));
    EXPECT_EQ(edit.OpenWrite(written[0].first, 9).code, 0);
}

TEST_F(LostCopies, a_holder_that_has_yet_to_list_its_files_may_have_it)
{
    ASSERT_NO_FATAL_FAILURE(Judge({lost}));
    EXPECT_FALSE(ShowsLost());
    EXPECT_EQ(Losses(), "");
}

TEST_F(LostCopies, a_loss_stays_known_when_the_file_gets_another_mark)
{
    written_in_doubt = true;
    written_length = 4;
    ASSERT_NO_FATAL_FAILURE(Judge({stays, lost}));
    ASSERT_EQ(Losses(), "lost 1 /m/x");
    ASSERT_NO_FATAL_FAILURE(Judge({stays, lost}));
    ASSERT_EQ(edit.Rename(dir, "x", dir, "y").code, 0);
    EXPECT_EQ(Losses(), "lost 1 /m/y");
}

TEST_F(LostCopies,
       a_file_is_stranded_once_its_good_holder_has_been_silent_for_longer_than_a_restart)
{
    ASSERT_NO_FATAL_FAILURE(Judge({stays, lost}));
    Jump(11000);
    ASSERT_NO_FATAL_FAILURE(Judge({lost}));
    EXPECT_FALSE(ShowsLost());
    Jump(10000);
    ASSERT_NO_FATAL_FAILURE(Judge({lost}));
    EXPECT_TRUE(ShowsLost());
    EXPECT_EQ(Losses(), "stranded 1 /m/x");
}

TEST_F(LostCopies, a_master_that_was_paused_gives_the_workers_time_to_be_heard)
{
    Jump(160000);
    gfs_test_end_stall(cluster.Master(1));
    EXPECT_FALSE(ShowsLost());
    EXPECT_EQ(Losses(), "");
    Jump(21000);
    EXPECT_EQ(Losses(), "stranded 1 /m/x");
}

TEST_F(LostCopies, restarted_masters_give_the_workers_time_to_register)
{
    cluster.Stop(1, 0);
    cluster.StartAll([](gfs_master_opts &o) { o.worker_timeout_ms = 10000; });
    EXPECT_FALSE(ShowsLost());
    EXPECT_EQ(Losses(), "");
    Jump(21000);
    EXPECT_EQ(Losses(), "stranded 1 /m/x");
}

TEST_F(Copies, a_file_that_stays_with_the_workers_is_copied_when_one_is_lost)
{
    ASSERT_NO_FATAL_FAILURE(LoseWorker());
    ASSERT_TRUE(Eventually([&] { return IsCopyAsked(1000); }));
    ReportCopy(0);
    const std::vector<uint64_t> now = {stays, third};
    EXPECT_TRUE(Eventually([&] { return On("/m/x") == now; }));

    EXPECT_TRUE(Eventually([&] { // the lost one is back
        Jump(1000);
        EXPECT_EQ(Dropped(stays), std::vector<uint64_t>{});
        EXPECT_EQ(Dropped(third), std::vector<uint64_t>{});
        return Dropped(lost) == std::vector<uint64_t>{writer};
    }));
}

TEST_F(Copies, a_live_worker_with_a_failed_disk_is_replaced_and_gets_no_new_file)
{
    ASSERT_NO_FATAL_FAILURE(LoseWorker());
    failed_disk = lost;
    ASSERT_TRUE(Eventually([&] {
        Beat(lost);
        return IsCopyAsked(1000);
    }));
    ReportCopy(0);
    const std::vector<uint64_t> now = {stays, third};
    EXPECT_TRUE(Eventually([&] { return On("/m/x") == now; }));

    for (uint64_t w : {1, 2, 3}) {
        Beat(w);
    }
    WriteFile(dir, "y", "new");
    EXPECT_EQ(On("/m/y"), now);
    EXPECT_NE(HttpGet(1, "/metrics").find("goosefs_master_workers_lost 1\n"), std::string::npos);
}

TEST_F(Copies, a_failed_disk_keeps_its_copy_until_the_silent_holder_is_replaced)
{
    ASSERT_NO_FATAL_FAILURE(LoseWorker());
    Jump(11000);
    failed_disk = stays;
    ASSERT_TRUE(Eventually([&] { return IsCopyAsked(1000); }));
    ReportCopy(0);
    const std::vector<uint64_t> now = {stays, third};
    ASSERT_TRUE(Eventually([&] { return On("/m/x") == now; }));

    // The third worker falls silent, and the lost one is back.
    for (int i = 0; i < 20; i++) {
        Jump(11000);
        Beat(stays);
        EXPECT_EQ(Dropped(lost), std::vector<uint64_t>{});
    }
}

TEST_F(Copies, a_failed_disk_is_the_second_source)
{
    ASSERT_NO_FATAL_FAILURE(LoseWorker());
    failed_disk = lost;
    ASSERT_TRUE(Eventually([&] {
        Beat(lost);
        return IsCopyAsked(1000);
    }));
    const Reply beat = Beat(third);
    const auto *answer = beat.As<Goosefs__V1__WorkerHeartbeatResponse>();
    ASSERT_EQ(answer->n_copies, 1U);
    EXPECT_EQ(answer->copies[0]->other_address, "worker-" + std::to_string(lost) + ":1");
}

TEST_F(Copies, a_holder_without_the_file_is_repaired)
{
    ASSERT_NO_FATAL_FAILURE(LoseWorker());
    third = wiped = lost;
    ASSERT_TRUE(Eventually([&] { return IsCopyAsked(1000); }));
    EXPECT_EQ(OnlyCopies(), 1U);
    ReportCopy(0);
    EXPECT_TRUE(Eventually([&] { return OnlyCopies() == 0; }));
    EXPECT_EQ(On("/m/x"), (std::vector<uint64_t>{stays, lost}));
}

TEST_F(Copies, the_only_copy_is_replicated_although_it_is_in_doubt)
{
    ASSERT_NO_FATAL_FAILURE(LoseWorker());
    written_in_doubt = true;
    third = wiped = lost;
    ASSERT_TRUE(Eventually([&] { return IsCopyAsked(1000); }));
    EXPECT_EQ(OnlyCopies(), 1U);
}

TEST_F(Copies, a_file_that_no_repair_can_help_holds_up_no_rollout)
{
    ASSERT_NO_FATAL_FAILURE(LoseWorker());
    for (const bool in_doubt : {true, false}) {
        written_length = 5;
        written_in_doubt = false;
        wiped = lost;
        const auto has_only_copies = [&](uint64_t n) {
            Beat(stays);
            Beat(lost);
            return OnlyCopies() == n;
        };
        ASSERT_TRUE(Eventually([&] { return has_only_copies(1); }));
        wiped = third;
        written_in_doubt = in_doubt;
        written_length = 4;
        EXPECT_TRUE(Eventually([&] { return has_only_copies(0); }));
    }
}

TEST_F(Copies, an_upload_is_taken_from_a_failed_disk)
{
    ASSERT_NO_FATAL_FAILURE(LoseWorker("ASYNC_THROUGH"));
    ASSERT_TRUE(Eventually([&] { return Tasks(lost).empty() && !Tasks(stays).empty(); }));
    failed_disk = stays;
    EXPECT_TRUE(Eventually([&] {
        Beat(stays);
        return !Tasks(lost).empty();
    }));
}

TEST_F(Copies, a_retried_upload_is_taken_from_a_disk_that_hangs)
{
    ASSERT_NO_FATAL_FAILURE(LoseWorker("ASYNC_THROUGH"));
    std::vector<Task> tasks;
    const auto is_asked = [&](uint64_t worker) {
        Jump(1000);
        Beat(stays + lost - worker);
        return !(tasks = Tasks(worker)).empty();
    };
    ASSERT_TRUE(Eventually([&] { return is_asked(stays); }));
    Report(tasks[0], "", GFS_EIO);
    ASSERT_TRUE(Eventually([&] { return is_asked(lost); }));

    failed_disk = lost;
    disk_error = GFS_DISK_HANGS;
    for (int attempt = 0; attempt < 3; attempt++) {
        ASSERT_TRUE(Eventually([&] { return is_asked(stays); }));
        Report(tasks[0], "", GFS_EIO);
    }
}

TEST_F(Copies, the_only_copy_is_uploaded_although_a_disk_of_its_worker_hangs)
{
    ASSERT_NO_FATAL_FAILURE(LoseWorker("ASYNC_THROUGH"));
    failed_disk = stays;
    disk_error = GFS_DISK_HANGS;
    wiped = lost;
    Beat(stays);
    int refusals = 0;
    EXPECT_TRUE(Eventually([&] {
        Jump(1000);
        for (const Task &task : Tasks(lost)) {
            Report(task, "", GFS_ESTALE);
            refusals++;
        }
        return !Tasks(stays).empty() && refusals > 0;
    }));
}

TEST_F(Copies, a_copy_to_a_disk_that_hangs_goes_to_another_worker)
{
    ASSERT_NO_FATAL_FAILURE(LoseWorker());
    ASSERT_TRUE(Eventually([&] { return IsCopyAsked(1000); }));
    failed_disk = std::exchange(third, 4);
    disk_error = GFS_DISK_HANGS;
    EXPECT_TRUE(Eventually([&] {
        Beat(failed_disk);
        return IsCopyAsked(1000);
    }));
}

TEST_F(Copies, a_holder_is_repaired_from_a_failing_disk)
{
    ASSERT_NO_FATAL_FAILURE(LoseWorker());
    third = wiped = lost;
    failed_disk = stays;
    Beat(stays);
    Jump(11000); // there is no spare worker
    EXPECT_TRUE(Eventually([&] { return IsCopyAsked(1000); }));
}

TEST_F(Copies, the_copy_of_a_version_that_was_replaced_is_called_off)
{
    ASSERT_NO_FATAL_FAILURE(LoseWorker());
    ASSERT_TRUE(Eventually([&] { return IsCopyAsked(1000); }));
    const Reply opened = edit.OpenWrite(written[0].first, 7, true);
    ASSERT_EQ(opened.code, 0) << opened.text;
    const uint64_t next = opened.As<Goosefs__V1__OpenWriteResponse>()->write->writer;
    const Reply closed =
        edit.WriteProgress(written[0].first, next, {.length = 5, .opens = true, .closes = true});
    ASSERT_EQ(closed.code, 0) << closed.text;
    EXPECT_FALSE(IsCopyAsked(0));
}

TEST_F(Copies, a_file_that_waits_for_its_directory_is_copied)
{
    ASSERT_NO_FATAL_FAILURE(LoseWorker("ASYNC_THROUGH"));
    ASSERT_TRUE(Eventually([&] { return !Tasks(stays).empty(); }));

    // The directory's name is taken until that upload has ended.
    ASSERT_EQ(edit.Remove(dir, "x").code, 0);
    ASSERT_EQ(edit.MakeDirectory(dir, "x").code, 0);
    writer = WriteFile(Node("/m/x"), "y", "hello");
    const std::vector<uint64_t> at = On("/m/x/y");
    const uint64_t uploader = stays;
    lost = at.at(0) == uploader ? at.at(1) : at.at(0);
    stays = at[0] + at[1] - lost;
    third = 6 - stays - lost;
    EXPECT_TRUE(Eventually([&] { return IsCopyAsked(1000); }));
    EXPECT_FALSE(std::filesystem::exists(origin.Sub("x")));
}

TEST_F(Copies, a_file_whose_upload_hangs_is_copied_once_another_has_timed_out)
{
    ASSERT_NO_FATAL_FAILURE(LoseWorker("ASYNC_THROUGH"));
    const uint64_t other = WriteFile(dir, "y", "other");
    ASSERT_TRUE(Eventually([&] {
        for (const uint64_t worker : {stays, lost, third}) {
            for (const Task &task : Tasks(worker)) {
                if (task.writer == other) {
                    Report(task, "", GFS_ETIMEOUT);
                    return true;
                }
            }
        }
        return false;
    }));
    EXPECT_TRUE(Eventually([&] {
        IsCopyAsked(1000);
        const Reply beat = Beat(third);
        const auto *answer = beat.As<Goosefs__V1__WorkerHeartbeatResponse>();
        return std::any_of(answer->copies, answer->copies + answer->n_copies,
                           [&](const auto *copy) { return copy->writer == writer; });
    }));
}

// A copy that was planned for another worker before may still end.
TEST_F(Copies, only_the_report_of_the_planned_worker_counts)
{
    ASSERT_NO_FATAL_FAILURE(LoseWorker());
    ASSERT_TRUE(Eventually([&] { return IsCopyAsked(1000); }));
    ReportCopy(0, 4);
    EXPECT_TRUE(IsCopyAsked(0));
    ReportCopy(0, third);
    EXPECT_TRUE(Eventually([&] { return On("/m/x") == std::vector<uint64_t>{stays, third}; }));
}

TEST_F(Copies, a_spare_copy_stays_while_no_other_one_can_be_reached)
{
    ASSERT_NO_FATAL_FAILURE(LoseWorker());
    ASSERT_TRUE(Eventually([&] { return IsCopyAsked(1000); }));
    ReportCopy(0);
    ASSERT_TRUE(Eventually([&] { return On("/m/x") == std::vector<uint64_t>{stays, third}; }));
    Jump(31000); // only the lost one is heard from now on
    short_of_room = true;
    int decisions = 0;
    EXPECT_TRUE(Eventually([&] {
        Jump(1000);
        const Reply beat = Beat(lost);
        const auto *answer = beat.As<Goosefs__V1__WorkerHeartbeatResponse>();
        EXPECT_EQ(answer->n_drop_written, 0u);
        return (decisions += answer->proves_drops) == 30;
    }));
    EXPECT_TRUE(Eventually([&] {
        Beat(stays);
        return Dropped(lost) == std::vector<uint64_t>{writer};
    }));
}

TEST_F(Copies, a_spare_copy_stays_until_a_holder_has_listed_the_file)
{
    ASSERT_NO_FATAL_FAILURE(LoseWorker());
    ASSERT_TRUE(Eventually([&] { return IsCopyAsked(1000); }));
    ReportCopy(0);
    ASSERT_TRUE(Eventually([&] { return On("/m/x") == std::vector<uint64_t>{stays, third}; }));
    cluster.Stop(1, 0);
    cluster.StartAll([](gfs_master_opts &o) { o.worker_timeout_ms = 10000; });
    short_of_room = true;
    int decisions = 0;
    EXPECT_TRUE(Eventually([&] {
        Jump(1000);
        const auto files = std::exchange(written, {});
        Beat(stays);
        written = files;
        const Reply beat = Beat(lost);
        const auto *answer = beat.As<Goosefs__V1__WorkerHeartbeatResponse>();
        EXPECT_EQ(answer->n_drop_written, 0u);
        return (decisions += answer->proves_drops) == 30;
    }));
}

TEST_F(Copies, a_rebooted_worker_may_pass_an_upload_on_unless_the_other_one_has)
{
    ASSERT_NO_FATAL_FAILURE(LoseWorker("ASYNC_THROUGH"));
    const auto answer = [&](uint64_t worker, int error) {
        std::vector<Task> tasks;
        EXPECT_TRUE(Eventually([&] {
            Jump(1000);
            Beat(stays + lost - worker);
            return !(tasks = Tasks(worker)).empty();
        }));
        Report(tasks.at(0), "", error);
        return tasks[0].has_other;
    };
    EXPECT_TRUE(answer(stays, GFS_EUNKNOWN));
    EXPECT_FALSE(answer(lost, GFS_EUNAVAIL));
    for (int i = 0; i < 3; i++) {
        EXPECT_TRUE(answer(stays, GFS_EUNKNOWN));
        answer(lost, GFS_EIO);
    }
    EXPECT_FALSE(answer(stays, GFS_EUNKNOWN)) << "the other worker keeps failing";
}

TEST_F(Copies, a_rebooted_worker_waits_for_a_holder_that_has_just_gone)
{
    ASSERT_NO_FATAL_FAILURE(LoseWorker("ASYNC_THROUGH"));
    std::vector<Task> tasks;
    Jump(6000);
    Beat(stays);
    Jump(6000);
    ASSERT_TRUE(Eventually([&] { return !(tasks = Tasks(stays)).empty(); }));
    EXPECT_TRUE(tasks[0].has_other);
    Report(tasks[0], "", GFS_EUNKNOWN);
    EXPECT_TRUE(Eventually([&] {
        Jump(1000);
        return !(tasks = Tasks(stays)).empty() && !tasks[0].has_other;
    }));
}

TEST_F(Copies, a_conflict_does_not_make_a_rebooted_worker_the_last_resort)
{
    ASSERT_NO_FATAL_FAILURE(LoseWorker("ASYNC_THROUGH"));
    std::vector<Task> tasks;
    for (int attempt = 0; attempt < 2; attempt++) {
        ASSERT_TRUE(Eventually([&] {
            Jump(1000);
            EXPECT_TRUE(Tasks(lost).empty());
            return !(tasks = Tasks(stays)).empty();
        }));
        EXPECT_TRUE(tasks[0].has_other);
        Report(tasks[0], "", GFS_ECHANGED);
    }
}

TEST_F(Copies, a_copy_that_has_failed_its_checksum_is_not_replicated)
{
    ASSERT_NO_FATAL_FAILURE(LoseWorker("ASYNC_THROUGH"));
    std::vector<Task> tasks;
    ASSERT_TRUE(Eventually([&] { return !(tasks = Tasks(stays)).empty(); }));
    Report(tasks[0], "", GFS_ECORRUPT);
    int attempts = 0;
    EXPECT_TRUE(Eventually([&] {
        EXPECT_FALSE(IsCopyAsked(1000));
        for (const Task &task : Tasks(stays)) {
            Report(task, "", GFS_ECORRUPT);
            attempts++;
        }
        return attempts >= 6;
    }));
}

TEST_F(Copies, the_parts_of_a_damaged_copy_are_not_completed)
{
    ASSERT_NO_FATAL_FAILURE(LoseWorker("ASYNC_THROUGH"));
    const auto next = [&](uint64_t worker) {
        std::vector<Task> tasks;
        EXPECT_TRUE(Eventually([&] {
            Jump(1000);
            Beat(stays + lost - worker);
            return !(tasks = Tasks(worker)).empty();
        }));
        return tasks.at(0);
    };
    Report(next(stays), "", 0, "", "id/parts");
    const Task begun = next(stays);
    EXPECT_EQ(begun.upload, "id/parts");
    Report(begun, "", GFS_ECORRUPT);
    EXPECT_EQ(next(lost).upload, "");
}

TEST_F(Copies, a_short_copy_in_doubt_does_not_cut_the_file_of_a_silent_writer)
{
    Beat(1);
    Beat(2);
    for (const bool both : {false, true}) {
        const std::string name = both ? "both" : "one";
        const Reply made = edit.Create(dir, name, 7);
        const auto *created = made.As<Goosefs__V1__CreateResponse>();
        const auto is_closed = [&] {
            return !Stat("/m/" + name).As<Goosefs__V1__GetStatusResponse>()->info->open;
        };
        written = {{created->info->id, created->write->writer}};
        ASSERT_TRUE(Eventually([&] {
            for (const uint64_t worker : {1, 2}) {
                written_length = 5 * worker;
                written_in_doubt = both || worker == 1;
                Beat(worker);
            }
            Jump(1000);
            return is_closed();
        }));
        EXPECT_EQ(Stat("/m/" + name).As<Goosefs__V1__GetStatusResponse>()->info->length, 10u);
    }
}

TEST_F(Copies, one_that_fails_is_tried_again)
{
    ASSERT_NO_FATAL_FAILURE(LoseWorker());
    ASSERT_TRUE(Eventually([&] { return IsCopyAsked(1000); }));
    ReportCopy(GFS_EUNAVAIL);
    EXPECT_FALSE(IsCopyAsked(0));
    EXPECT_TRUE(Eventually([&] { return IsCopyAsked(1000); }));
}

// The leader has 1,024 places for all copies, and a refused one keeps its place for 30 s.
TEST_F(Copies, a_full_worker_is_not_offered_file_after_file)
{
    const auto write_on = [&](uint64_t holder, const std::string &name) {
        const Reply made = edit.Create(dir, name, 7);
        const auto *file = made.As<Goosefs__V1__CreateResponse>();
        return edit
            .WriteProgress(file->info->id, file->write->writer,
                           {.length = 5, .closes = true, .workers = {holder, lost}})
            .code;
    };
    const auto copies_of = [](const Reply &beat) {
        return beat.As<Goosefs__V1__WorkerHeartbeatResponse>()->n_copies;
    };
    Reply beat;

    ASSERT_NO_FATAL_FAILURE(LoseWorker());
    written.clear();
    for (int i = 0; i < 300; i++) {
        Beat(stays);
        ASSERT_EQ(write_on(stays, "f" + std::to_string(i)), 0);
    }
    ASSERT_TRUE(Eventually([&] {
        Jump(1000);
        Beat(stays);
        return copies_of(beat = Beat(third)) == 256;
    }));
    for (size_t i = 0; i < 256; i++) {
        const auto *task = beat.As<Goosefs__V1__WorkerHeartbeatResponse>()->copies[i];

        writer = task->writer;
        written = {{task->inode_id, writer}};
        ReportCopy(GFS_ENOSPC);
    }
    written.clear();

    // The copy of the last file shows that a search has passed all others.
    ASSERT_EQ(write_on(third, "last"), 0);
    Beat(stays);
    Beat(third);
    Jump(5000);
    ASSERT_TRUE(Eventually([&] {
        Beat(third);
        return copies_of(Beat(stays)) == 1;
    }));
    EXPECT_EQ(copies_of(Beat(third)), 0U);
}

TEST_F(Copies, a_worker_that_is_soon_back_keeps_its_files)
{
    // By the masters' clock, which also goes on by itself.
    const auto now_ms = [] { return gfs_clock_mono() / GFS_NS_PER_MS + gfs_test_mono_jump_ms; };

    ASSERT_NO_FATAL_FAILURE(LoseWorker());
    for (int round = 0; round < 2; round++) {
        Beat(lost);
        for (const int64_t back = now_ms() + 18000; now_ms() < back;) {
            EXPECT_FALSE(IsCopyAsked(1000));
        }
    }
    EXPECT_EQ(On("/m/x").size(), 2u);
}

} // namespace
