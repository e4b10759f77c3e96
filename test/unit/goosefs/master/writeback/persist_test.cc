// When the origin gets a file, and how much room there is: what clients are told.
#include "unit/goosefs/master/writeback/follow_fixture.h"

using namespace gfs_test;

namespace
{

class Persist : public Follow
{
  protected:
    Reply Ask(uint64_t id)
    {
        Goosefs__V1__PersistRequest q = GOOSEFS__V1__PERSIST_REQUEST__INIT;
        const std::string op(16, 'p');
        q.id = id;
        q.operation_id = Bytes(op);
        return OnLeader("Persist", &q.base);
    }
    Goosefs__V1__Persistence State(const std::string &path)
    {
        return Stat(path).As<Goosefs__V1__GetStatusResponse>()->info->persistence;
    }
    uint64_t Cached(const std::string &path)
    {
        return Stat(path).As<Goosefs__V1__GetStatusResponse>()->info->cached_bytes;
    }
    // Page by page, as `fs persist` asks for them.
    std::vector<std::string> Written(std::string path)
    {
        Goosefs__V1__ListStatusRequest q = GOOSEFS__V1__LIST_STATUS_REQUEST__INIT;
        Goosefs__V1__PathOrId target = GOOSEFS__V1__PATH_OR_ID__INIT;
        std::vector<std::string> paths;
        target.path = path.data();
        q.target = &target;
        q.recursive = q.only_written = true;
        q.limit = 1;
        for (bool more = true; more;) {
            const Reply reply = OnLeader("ListStatus", &q.base);
            if (reply.code != 0) {
                return {reply.text};
            }
            const auto *page = reply.As<Goosefs__V1__ListStatusResponse>();
            for (size_t i = 0; i < page->n_entries; i++) {
                q.after = paths.emplace_back(page->entries[i]->path).data();
            }
            more = page->more;
        }
        return paths;
    }
    bool IsThrough(uint64_t parent, const std::string &name)
    {
        return edit.Create(parent, name, 7).As<Goosefs__V1__CreateResponse>()->write->through;
    }
};

TEST_F(Persist, a_file_has_the_write_type_of_the_nearest_directory_that_has_one)
{
    Beat(1);
    EXPECT_FALSE(IsThrough(dir, "a"));
    const uint64_t d = edit.MakeDirectory(dir, "d").As<Goosefs__V1__CreateResponse>()->info->id;
    const uint64_t e = edit.MakeDirectory(d, "e").As<Goosefs__V1__CreateResponse>()->info->id;
    EXPECT_EQ(edit.SetXattr(d, "user.goosefs.writetype", "SOMETIMES").code, GFS_EINVAL);
    ASSERT_EQ(edit.SetXattr(d, "user.goosefs.writetype", "THROUGH").code, 0);
    EXPECT_TRUE(IsThrough(e, "b"));
    Mount("/m", false, false, "goosefs.user.file.writetype.default", "CACHE_THROUGH");
    EXPECT_TRUE(IsThrough(dir, "c"));
    ASSERT_EQ(edit.SetXattr(e, "user.goosefs.writetype", "ASYNC_THROUGH").code, 0);
    EXPECT_FALSE(IsThrough(e, "d"));
}

TEST_F(Persist, a_must_cache_file_reaches_the_origin_when_somebody_asks_for_it)
{
    Beat(1);
    Mount("/m", false, false, "goosefs.user.file.writetype.default", "MUST_CACHE");
    WriteFile(dir, "x", "hello");
    WriteFile(dir, "y", "hello too");
    EXPECT_EQ(State("/m/x"), GOOSEFS__V1__PERSISTENCE__NOT_PERSISTED);
    EXPECT_EQ(Cached("/m/y"), 9u) << "a worker has all of it";
    ASSERT_EQ(Ask(Node("/m/x")).code, 0);
    EXPECT_TRUE(Eventually([&] {
        Upload(1);
        return State("/m/x") == GOOSEFS__V1__PERSISTENCE__PERSISTED;
    }));
    EXPECT_EQ(Content("x"), "hello");
    EXPECT_EQ(Content("y"), "-");
    EXPECT_EQ(State("/m/y"), GOOSEFS__V1__PERSISTENCE__NOT_PERSISTED);
    Jump(11000);
    EXPECT_EQ(State("/m/y"), GOOSEFS__V1__PERSISTENCE__LOST) << "its worker is silent";
    EXPECT_EQ(Cached("/m/y"), 0u);
}

TEST_F(Persist, a_listing_of_written_files_has_each_of_their_names_and_asks_no_origin)
{
    using Paths = std::vector<std::string>;

    origin.Write("full/other/file", "z");
    origin.Write("full/unlisted/file", "z");
    Beat(1);
    WriteFile(Node("/m/full/deep"), "new", "hello");
    WriteFile(dir, "top", "hello");
    ASSERT_EQ(edit.HardLink(Stat("/m/top").As<Goosefs__V1__GetStatusResponse>()->info->id,
                            Node("/m/full/other"), "link")
                  .code,
              0);

    EXPECT_EQ(Written("/"), (Paths{"/m/full/deep/new", "/m/full/other/link", "/m/top"}));
    EXPECT_EQ(Written("/m/full/other"), Paths{"/m/full/other/link"});
    EXPECT_EQ(Written("/m/full/unlisted"), Paths{});
    std::filesystem::remove(origin.Sub("full/unlisted/file"));
    EXPECT_EQ(Stat("/m/full/unlisted/file").code, GFS_ENOENT)
        << "the directory was not listed before";

    EXPECT_TRUE(Eventually([&] {
        Upload(1);
        return Written("/").empty();
    }));
}

TEST_F(Persist, a_page_of_written_files_ends_amid_many_saved_ones)
{
    for (int i = 0; i < 1500; i++) {
        origin.Write("full/deep/saved-" + std::to_string(i), "");
    }
    Beat(1);
    WriteFile(Node("/m/full/deep"), "written", "hello");

    const std::vector<std::string> paths = Written("/m");
    ASSERT_EQ(paths.size(), 2U);
    EXPECT_EQ(paths.back(), "/m/full/deep/written");
}

// Who waits for the origin has to know that these never come by themselves.
TEST_F(Persist, files_that_the_origin_does_not_get_by_itself_are_counted_and_one_is_named)
{
    const Goosefs__V1__GetUnsavedRequest q = GOOSEFS__V1__GET_UNSAVED_REQUEST__INIT;
    Beat(1);
    Mount("/m", false, false, "goosefs.user.file.writetype.default", "MUST_CACHE");
    WriteFile(dir, "x", "hello");
    WriteFile(dir, "empty", "");
    edit.Create(dir, "open", 7);

    Reply reply = OnLeader("GetUnsaved", &q.base);
    const auto *behind = reply.As<Goosefs__V1__GetUnsavedResponse>();
    EXPECT_EQ(behind->kept, 2u);
    EXPECT_STREQ(behind->kept_path, "/m/x");
    EXPECT_EQ(behind->open, 1u);
    EXPECT_STREQ(behind->open_path, "/m/open");

    ASSERT_EQ(Ask(Node("/m/x")).code, 0);
    reply = OnLeader("GetUnsaved", &q.base);
    EXPECT_EQ(reply.As<Goosefs__V1__GetUnsavedResponse>()->kept, 1u)
        << "somebody has asked for one";
}

TEST_F(Persist, an_empty_file_is_not_lost_with_its_workers)
{
    Beat(1);
    Mount("/m", false, false, "goosefs.user.file.writetype.default", "MUST_CACHE");
    WriteFile(dir, "x", "");
    Jump(11000);
    EXPECT_EQ(State("/m/x"), GOOSEFS__V1__PERSISTENCE__NOT_PERSISTED);
}

// Nobody would ever read these bytes, and no quota counts them.
TEST_F(Persist, workers_cut_what_a_writer_has_sent_beyond_the_length_of_its_file)
{
    Beat(1);
    Mount("/m", false, false, "goosefs.user.file.writetype.default", "MUST_CACHE");
    const uint64_t open =
        edit.Create(dir, "open", 7).As<Goosefs__V1__CreateResponse>()->write->writer;
    const uint64_t closed = WriteFile(dir, "x", "hello");
    written = {{Stat("/m/open").As<Goosefs__V1__GetStatusResponse>()->info->id, open},
               {Stat("/m/x").As<Goosefs__V1__GetStatusResponse>()->info->id, closed}};
    written_length = 1 << 20;
    const auto cuts = [&] {
        const Reply beat = Beat(1);
        const auto *answer = beat.As<Goosefs__V1__WorkerHeartbeatResponse>();
        std::map<uint64_t, uint64_t> lengths;
        for (size_t i = 0; i < answer->n_cuts; i++) {
            lengths[answer->cuts[i]->writer] = answer->cuts[i]->length;
        }
        return lengths;
    };
    EXPECT_TRUE(Eventually([&] { return cuts() == std::map<uint64_t, uint64_t>{{closed, 5}}; }));
    written_length = 5;
    EXPECT_TRUE(cuts().empty());
}

TEST_F(Persist, the_first_success_after_an_outage_ends_the_pauses)
{
    Beat(1);
    WriteFile(dir, "x", "waits");
    for (int failure = 0; failure < 10; failure++) { // the last pause has over four minutes
        std::vector<Task> tasks;
        ASSERT_TRUE(Eventually([&] {
            Jump(4000);
            return !(tasks = Tasks(1)).empty();
        }));
        Report(tasks[0], "", GFS_EUNAVAIL);
    }
    WriteFile(dir, "y", "new");
    EXPECT_TRUE(Eventually([&] {
        Upload(1);
        return Content("x") == "waits";
    }));
}

TEST_F(Persist, a_worker_that_cannot_reach_the_origin_is_avoided_until_a_probe_succeeds)
{
    // The worker that gets the next attempt, which ends as given.
    const auto attempt = [&](int error) {
        uint64_t worker = 0;
        EXPECT_TRUE(Eventually([&] {
            worker = !Tasks(1).empty() ? 1 : !Tasks(2).empty() ? 2 : 0;
            return worker != 0;
        }));
        error != 0 ? Report(Tasks(worker).at(0), "", error) : Upload(worker);
        return worker;
    };
    const auto write = [&](const char *name) {
        Beat(1);
        Beat(2);
        WriteFile(dir, name, "bytes");
    };

    write("first");
    ASSERT_EQ(attempt(GFS_ETIMEOUT), 1u);
    EXPECT_EQ(attempt(0), 2u);
    write("second");
    EXPECT_EQ(attempt(0), 2u);
    Jump(61000);
    write("probe");
    EXPECT_EQ(attempt(0), 1u);
    write("later");
    EXPECT_EQ(attempt(0), 1u);
}

// ---- closed files that lose a worker ----

class Copies : public Persist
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
        q.copied_to = by;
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
    written_length = 5;
    third = wiped = lost;
    ASSERT_TRUE(Eventually([&] { return IsCopyAsked(1000); }));
    EXPECT_EQ(OnlyCopies(), 1U);
    ReportCopy(0);
    EXPECT_TRUE(Eventually([&] { return OnlyCopies() == 0; }));
    EXPECT_EQ(On("/m/x"), (std::vector<uint64_t>{stays, lost}));
}

TEST_F(Copies, a_file_without_a_good_copy_holds_up_no_rollout)
{
    ASSERT_NO_FATAL_FAILURE(LoseWorker());
    written_length = 5;
    third = wiped = lost;
    ASSERT_TRUE(Eventually([&] { return IsCopyAsked(1000); }));
    written_in_doubt = true;
    EXPECT_TRUE(Eventually([&] {
        Beat(stays);
        Beat(lost);
        return OnlyCopies() == 0;
    }));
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

class Quota : public Follow
{
  protected:
    void SetUp() override
    {
        origin.Write("old", "12345");
        cluster.StartAll([](gfs_master_opts &o) { o.quota = 100; });
        ASSERT_NO_FATAL_FAILURE(Mount());
        EXPECT_EQ(Info().quota, 100u) << "who mounts it sees the size that it has";
        PassHandOver();
        dir = Node("/m");
    }
    Goosefs__V1__GetMasterInfoResponse Info()
    {
        Goosefs__V1__GetMasterInfoRequest q = GOOSEFS__V1__GET_MASTER_INFO_REQUEST__INIT;
        const Reply reply = cluster.OnLeader([&](Caller &caller) {
            return caller.Call(goosefs__v1__meta_master__descriptor, "GetMasterInfo", &q.base);
        });
        return *reply.As<Goosefs__V1__GetMasterInfoResponse>();
    }
};

TEST_F(Quota, a_writer_can_not_claim_more_than_it_was_told)
{
    Beat(1);
    const Reply made = edit.Create(dir, "x", 7);
    const uint64_t id = made.As<Goosefs__V1__CreateResponse>()->info->id;
    const uint64_t writer = made.As<Goosefs__V1__CreateResponse>()->write->writer;
    for (uint64_t length : {uint64_t{1} << 62, uint64_t{101}}) {
        EXPECT_EQ(edit.WriteProgress(id, writer, {.length = length, .closes = true}).code,
                  GFS_EFBIG);
    }
    WriteFile(dir, "y", std::string(60, 'y'));
    Jump(40'000);
    ASSERT_EQ(edit.WriteProgress(id, writer, {}).code, 0) << "it is not silent";
    Jump(30'000); // no writer of another leader is left
    EXPECT_EQ(edit.WriteProgress(id, writer, {.length = 96}).code, GFS_EFBIG);
    EXPECT_EQ(edit.WriteProgress(id, writer, {.length = 95, .closes = true}).code, 0)
        << "it has written that before somebody else did";
    EXPECT_EQ(Info().quota_used, 160u);
}

TEST_F(Quota, writers_are_told_how_much_room_there_is)
{
    Beat(1);
    const Reply made = edit.Create(dir, "x", 7);
    const auto *created = made.As<Goosefs__V1__CreateResponse>();
    EXPECT_EQ(created->write->length_max, 95u);
    const Reply told =
        edit.WriteProgress(created->info->id, created->write->writer, {.length = 90});
    EXPECT_EQ(told.As<Goosefs__V1__WriteProgressResponse>()->write->length_max, 95u);
    EXPECT_EQ(edit.Create(dir, "y", 7).As<Goosefs__V1__CreateResponse>()->write->length_max, 5u);
    edit.WriteProgress(created->info->id, created->write->writer, {.length = 95});
    EXPECT_EQ(edit.Create(dir, "z", 7).As<Goosefs__V1__CreateResponse>()->write->length_max, 1u)
        << "0 would be no limit";
    ASSERT_EQ(edit.Remove(dir, "x").code, 0);
    EXPECT_EQ(Info().quota_used, 5u);
}

} // namespace
