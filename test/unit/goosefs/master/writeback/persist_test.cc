// When the origin gets a file, and how much room there is: what clients are told.
#include "unit/goosefs/master/writeback/follow_fixture.h"

#include <gfs/base/name.h>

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

TEST_F(Persist, a_file_with_several_names_has_the_strongest_of_their_write_types)
{
    Beat(1);
    const uint64_t scratch =
        edit.MakeDirectory(dir, "scratch").As<Goosefs__V1__CreateResponse>()->info->id;
    const uint64_t out = edit.MakeDirectory(dir, "out").As<Goosefs__V1__CreateResponse>()->info->id;
    ASSERT_EQ(edit.SetXattr(scratch, "user.goosefs.writetype", "MUST_CACHE").code, 0);
    ASSERT_EQ(edit.SetXattr(out, "user.goosefs.writetype", "CACHE_THROUGH").code, 0);
    WriteFile(scratch, "c", "hello");
    const uint64_t id = Stat("/m/scratch/c").As<Goosefs__V1__GetStatusResponse>()->info->id;
    ASSERT_EQ(edit.HardLink(id, out, "c").code, 0);
    ASSERT_EQ(edit.HardLink(id, dir, "c").code, 0);
    const Reply opened = edit.OpenWrite(id, 7);
    ASSERT_EQ(opened.code, 0) << opened.text;
    EXPECT_TRUE(opened.As<Goosefs__V1__OpenWriteResponse>()->write->through);
}

TEST_F(Persist, a_link_without_an_object_is_waited_for_while_its_file_is_open)
{
    Beat(1);
    const Reply made = edit.Create(dir, "first", 7);
    const uint64_t keep = Node("/m/full");
    ASSERT_EQ(edit.HardLink(made.As<Goosefs__V1__CreateResponse>()->info->id, keep, "link").code,
              0);

    Goosefs__V1__PersistRequest q = GOOSEFS__V1__PERSIST_REQUEST__INIT;
    const std::string op(16, 'p');
    q.id = keep;
    q.below = true;
    q.operation_id = Bytes(op);
    EXPECT_TRUE(Eventually([&] { // the directory's own new date comes first
        const Reply reply = OnLeader("Persist", &q.base);
        return reply.code == 0 &&
               std::string(reply.As<Goosefs__V1__PersistResponse>()->updating) == "/m/full/link";
    }));
}

TEST_F(Persist, a_link_that_gets_a_conflict_name_during_the_wait_is_waited_for)
{
    Beat(1);
    const Reply made = edit.Create(dir, "first", 7);
    ASSERT_EQ(edit.HardLink(made.As<Goosefs__V1__CreateResponse>()->info->id, dir, "link").code, 0);

    Goosefs__V1__PersistRequest q = GOOSEFS__V1__PERSIST_REQUEST__INIT;
    const std::string op(16, 'p');
    q.id = dir;
    q.below = true;
    q.operation_id = Bytes(op);
    q.index_to = OnLeader("Persist", &q.base).As<Goosefs__V1__PersistResponse>()->index;
    ASSERT_EQ(edit.Rename(dir, "link", dir, "link.conflict-1").code, 0);
    EXPECT_TRUE(Eventually([&] {
        const Reply reply = OnLeader("Persist", &q.base);
        return reply.code == 0 && std::string(reply.As<Goosefs__V1__PersistResponse>()->updating) ==
                                      "/m/link.conflict-1";
    }));
}

class PersistAtRest : public Rest
{
  protected:
    // The name of the first file that a wait for the directory has to look at.
    std::string Pending(const std::string &path)
    {
        Goosefs__V1__PersistRequest q = GOOSEFS__V1__PERSIST_REQUEST__INIT;
        const std::string op(16, 'p');
        q.id = Node(path);
        q.below = true;
        q.pending_from = 1;
        q.ids_below = UINT64_MAX;
        q.operation_id = Bytes(op);
        const Reply reply = OnLeader("Persist", &q.base);
        if (reply.code != 0) {
            return reply.text;
        }
        const auto *pending = reply.As<Goosefs__V1__PersistResponse>()->pending;
        return pending != nullptr ? pending->name : "";
    }
};

TEST_F(PersistAtRest, a_removed_name_whose_object_moves_to_a_link_elsewhere_is_waited_for)
{
    ASSERT_EQ(edit.HardLink(Node("/m/full/file"), dir, "link").code, 0);
    ASSERT_EQ(edit.Remove(Node("/m/full"), "file").code, 0);
    EXPECT_EQ(Pending("/m/full"), "link");
    EXPECT_EQ(Pending("/m/full/deep"), "");
}

TEST_F(PersistAtRest, a_file_that_was_removed_while_open_is_waited_for)
{
    const uint64_t full = Node("/m/full");
    char hidden[GFS_NAME_HIDDEN_SIZE];

    gfs_name_hidden(Node("/m/full/file"), hidden);
    ASSERT_EQ(edit.Rename(full, "file", full, hidden).code, 0);
    EXPECT_EQ(Pending("/m/full"), hidden);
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
    Jump(21000);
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

// Else the close of a CACHE_THROUGH file would wait for ever.
TEST_F(Persist, a_file_reports_the_failure_of_the_rename_that_it_waits_for)
{
    Beat(1);
    Mount("/m", false, false, "goosefs.user.file.persistence.conflict", "fail");
    const uint64_t deep = Node("/m/full/deep");
    origin.Write("taken", "somebody else's file");
    ASSERT_EQ(edit.Rename(dir, "full", dir, "taken").code, 0);
    WriteFile(deep, "new", "hello");
    const uint64_t id = Node("/m/taken/deep/new");
    std::string text;

    EXPECT_TRUE(Eventually([&] {
        const Reply reply = Ask(id);
        const auto *answer = reply.As<Goosefs__V1__PersistResponse>();

        text = reply.code == 0 ? answer->info->origin_error : reply.text;
        return reply.code == 0 && answer->error == GFS_EUNAVAIL;
    })) << text;
    EXPECT_EQ(text.rfind("it waits for a change of /m/taken: ", 0), 0u) << text;

    std::filesystem::remove(origin.Sub("taken"));
    EXPECT_TRUE(Eventually([&] {
        Ask(id);
        Upload(1);
        return Content("taken/deep/new") == "hello";
    }));
}

// Behind a backlog, its own upload may not fail for many minutes.
TEST_F(Persist, a_file_that_waits_for_its_turn_reports_the_outage_of_its_origin)
{
    const auto error_of = [&](const char *path) {
        return Ask(Node(path)).As<Goosefs__V1__PersistResponse>()->error;
    };

    Beat(1);
    WriteFile(dir, "x", "hello");
    WriteFile(dir, "y", "hello");
    ASSERT_TRUE(Eventually([&] { return Tasks(1).size() == 2; }));
    int error = GFS_ETIMEOUT;
    const auto fail_x = [&] {
        for (const Task &task : Tasks(1)) {
            if (task.path == "x") {
                Report(task, "", error, "no answer");
            }
        }
    };
    fail_x();
    ASSERT_TRUE(Eventually([&] { return !Trouble("/m/x").empty(); }));
    EXPECT_EQ(error_of("/m/y"), 0) << "one failure is no outage";
    EXPECT_TRUE(Eventually([&] {
        Jump(100);
        fail_x();
        return error_of("/m/y") == GFS_EUNAVAIL;
    }));

    const Reply reply = Ask(Node("/m/y"));
    const std::string text = reply.As<Goosefs__V1__PersistResponse>()->info->origin_error;
    EXPECT_NE(text.find("no answer"), std::string::npos) << text;

    error = GFS_EUNAUTH; // a writer gives up sooner then
    EXPECT_TRUE(Eventually([&] {
        Jump(100);
        fail_x();
        return error_of("/m/y") == GFS_EUNAUTH;
    }));
}

TEST_F(Persist, a_load_of_replicas_waits_for_a_slow_upload_and_fails_with_a_refused_one)
{
    Goosefs__V1__StartLoadRequest start = GOOSEFS__V1__START_LOAD_REQUEST__INIT;
    Goosefs__V1__GetLoadsRequest get = GOOSEFS__V1__GET_LOADS_REQUEST__INIT;
    Goosefs__V1__LoadTarget target = GOOSEFS__V1__LOAD_TARGET__INIT;
    Goosefs__V1__LoadTarget *targets = &target;
    const auto call = [&](const char *method, const ProtobufCMessage *q) {
        return cluster.At(1).Call(goosefs__v1__load_master__descriptor, method, q);
    };
    std::string says;
    const auto comes_to_say = [&](const char *text, int error) {
        return Eventually([&] {
            for (const uint64_t worker : {1, 2, 3}) {
                for (const Task &task : Tasks(worker)) {
                    if (error != 0) {
                        Report(task, "", error, "told to fail");
                    }
                }
            }
            Jump(200);
            const Reply reply = call("GetLoads", &get.base);
            says = reply.As<Goosefs__V1__GetLoadsResponse>()->loads[0]->error;
            return says.find(text) != std::string::npos;
        });
    };

    Beat(1);
    WriteFile(dir, "x", "hello");
    ASSERT_TRUE(Eventually([&] { return Tasks(1).size() == 1; }));
    Beat(2);
    Beat(3);
    start.id = get.id = const_cast<char *>("a");
    target.path = const_cast<char *>("/m/x");
    target.copies = 3;
    start.targets = &targets;
    start.n_targets = 1;
    ASSERT_EQ(call("StartLoad", &start.base).code, 0);
    EXPECT_TRUE(comes_to_say("waits for the upload of 1 written files", 0)) << says;
    EXPECT_TRUE(comes_to_say("1 of 1 files are not cached: its write-back fails", GFS_EPERM))
        << says;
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
