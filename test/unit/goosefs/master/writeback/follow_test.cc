// The origin, a local directory, follows what clients change. Workers are played by the tests.
#include "unit/goosefs/master/writeback/follow_fixture.h"

using namespace gfs_test;
namespace fs = std::filesystem;

namespace
{

TEST_F(Follow, names_change_at_the_origin_too)
{
    ASSERT_EQ(edit.MakeDirectory(dir, "new").code, 0);
    ASSERT_EQ(edit.Rename(dir, "full", dir, "moved").code, 0);
    ASSERT_EQ(edit.Rename(dir, "old", Node("/m/new"), "file").code, 0);
    ASSERT_EQ(edit.Link(dir, "link", "new/file").code, 0);
    ASSERT_EQ(edit.Create(dir, "empty").code, 0);
    EXPECT_TRUE(Eventually([&] {
        std::error_code none;
        return Content("new/file") == "12345" && Content("moved/deep/er") == "y" &&
               !fs::exists(origin.Sub("full")) && !fs::exists(origin.Sub("old")) &&
               fs::read_symlink(origin.Sub("link"), none) == "new/file" && Content("empty").empty();
    }));
    EXPECT_TRUE(Eventually([&] { return !IsBehind("/m/new/file") && !IsBehind("/m/link"); }));

    ASSERT_EQ(edit.Remove(Node("/m/new"), "file").code, 0);
    ASSERT_EQ(edit.Remove(dir, "new", true).code, 0);
    EXPECT_TRUE(Eventually([&] { return !fs::exists(origin.Sub("new")); }));
    EXPECT_EQ(cluster.At(1).Names("/m", false, 0, 0),
              (std::vector<std::string>{"empty", "link", "moved"}))
        << "as the origin has it";
}

TEST_F(Rest, what_is_undone_soon_costs_the_origin_nothing)
{
    ASSERT_EQ(edit.MakeDirectory(dir, "temporary").code, 0);
    ASSERT_EQ(edit.MakeDirectory(dir, "first").code, 0);
    ASSERT_EQ(edit.Rename(dir, "first", dir, "last").code, 0);
    ASSERT_EQ(edit.Remove(dir, "temporary", true).code, 0);
    EXPECT_TRUE(Eventually([&] {
        Jump(rest_ms);
        return !IsBehind("/m/last");
    }));
    EXPECT_TRUE(fs::exists(origin.Sub("last")));
    EXPECT_TRUE(Eventually([&] { // a step is counted after its journal entry
        return HttpGet(1, "/metrics").find("goosefs_master_origin_steps_total 1\n") !=
               std::string::npos;
    }));
}

TEST_F(Rest, the_origin_follows_at_once_when_somebody_wants_to_unmount_it)
{
    ASSERT_EQ(edit.MakeDirectory(dir, "new").code, 0);
    EXPECT_EQ(cluster.OnLeader([](Caller &caller) { return caller.Unmount("/m"); }).code,
              GFS_EPRECONDITION);
    EXPECT_TRUE(Eventually([&] { return fs::exists(origin.Sub("new")); }));
    EXPECT_TRUE(Eventually([&] {
        return cluster.OnLeader([](Caller &caller) { return caller.Unmount("/m"); }).code == 0;
    }));
}

TEST_F(Rest, an_unmount_waits_until_the_origin_has_a_new_mode)
{
    ASSERT_EQ(edit.SetMode(Node("/m/old"), 0750).code, 0);
    EXPECT_TRUE(Eventually([&] {
        return cluster.OnLeader([](Caller &caller) { return caller.Unmount("/m"); }).code == 0;
    }));
    EXPECT_EQ(fs::status(origin.Sub("old")).permissions(), static_cast<fs::perms>(0750));
}

TEST_F(Follow, an_object_that_a_hard_link_replaces_stays_until_the_links_file_is_uploaded)
{
    Beat(1);
    WriteFile(dir, "new", "hello");
    const uint64_t id = Stat("/m/new").As<Goosefs__V1__GetStatusResponse>()->info->id;
    ASSERT_EQ(edit.HardLink(id, dir, "temporary").code, 0);
    ASSERT_EQ(edit.Rename(dir, "temporary", dir, "old").code, 0);
    for (const std::string name : {"later", "still later"}) {
        ASSERT_EQ(edit.MakeDirectory(dir, name).code, 0);
        ASSERT_TRUE(Eventually([&] { return !IsBehind("/m/" + name); }));
    }
    EXPECT_EQ(Content("old"), "12345");
    EXPECT_TRUE(Eventually([&] {
        Upload(1);
        return Content("old") == "hello";
    }));
}

TEST_F(Follow, two_names_that_were_exchanged_are_exchanged_at_the_origin)
{
    origin.Write("other", "abc");
    ASSERT_EQ(cluster.At(1).Names("/m", false, 0, 0).size(), 3u);
    ASSERT_EQ(edit.Rename(dir, "old", dir, "other", false, true).code, 0);
    EXPECT_TRUE(Eventually([&] { return Content("old") == "abc" && Content("other") == "12345"; }));
    EXPECT_TRUE(Eventually([&] { return !IsBehind("/m/old") && !IsBehind("/m/other"); }));
}

// Somebody else has made a directory there, so this one can't be renamed. A copy has a date of its own.
TEST_F(Follow, files_that_were_copied_with_their_directory_are_the_same_files)
{
    origin.Write("taken/other", "z");
    ASSERT_EQ(cluster.At(1).Names("/m/full", false, 0, 0).size(), 2u);
    const uint64_t node = Node("/m/full/file");
    ASSERT_EQ(edit.Rename(dir, "full", dir, "taken").code, 0);
    EXPECT_TRUE(Eventually([&] { return !IsBehind("/m/taken"); }));
    EXPECT_TRUE(Eventually([&] {
        return Stat("/m/taken/file").As<Goosefs__V1__GetStatusResponse>()->info->version ==
               Version("taken/file");
    }));
    EXPECT_EQ(Node("/m/taken/file"), node);
    EXPECT_EQ(Content("taken/other"), "z");
}

TEST_F(Follow, a_directory_can_be_listed_for_the_first_time_after_it_was_moved)
{
    ASSERT_EQ(edit.MakeDirectory(dir, "new").code, 0);
    ASSERT_EQ(edit.Rename(dir, "full", Node("/m/new"), "full").code, 0);
    const Reply list =
        cluster.OnLeader([](Caller &caller) { return caller.List("/m/new/full/deep"); });
    ASSERT_EQ(list.code, 0) << list.text;
    EXPECT_EQ(list.As<Goosefs__V1__ListStatusResponse>()->n_entries, 1u);
}

// While the origin renames it, an inode keeps its name: the call is repeated, with the same id.
TEST_F(Follow, a_file_that_gets_one_name_after_the_other_is_never_lost)
{
    std::string name = "old";
    for (int i = 0; i < 40; i++) {
        const std::string next = "n" + std::to_string(i);
        const Reply reply = edit.Rename(dir, name, dir, next);
        ASSERT_EQ(reply.code, 0) << i << ": " << reply.text;
        name = next;
        Jump(i == 0 ? 6000 : 0);
    }
    EXPECT_TRUE(Eventually([&] { return !IsBehind("/m/" + name); }));
    EXPECT_EQ(Content(name), "12345");
    EXPECT_TRUE(Eventually([&] {
        return std::distance(fs::directory_iterator(origin.path), fs::directory_iterator()) == 2;
    })) << "nothing is left under the other names";
}

TEST_F(Follow, what_the_origin_lacks_is_counted_with_the_workers_that_have_it)
{
    const Goosefs__V1__GetUnsavedRequest q = GOOSEFS__V1__GET_UNSAVED_REQUEST__INIT;

    Beat(1);
    WriteFile(dir, "x", "hello");
    Reply reply = OnLeader("GetUnsaved", &q.base);
    ASSERT_EQ(reply.code, 0) << reply.text;
    const auto *behind = reply.As<Goosefs__V1__GetUnsavedResponse>();
    EXPECT_EQ(behind->changes, 1u);
    EXPECT_EQ(behind->bytes, 5u);
    ASSERT_EQ(behind->n_workers, 1u);
    EXPECT_EQ(behind->workers[0]->id, 1u);
    EXPECT_EQ(behind->workers[0]->files, 1u);
    EXPECT_EQ(behind->workers[0]->alone, 1u);

    EXPECT_TRUE(Eventually([&] {
        Upload(1);
        return !IsBehind("/m/x") && Unsaved() == 0; // the directory's time, too
    }));
    reply = OnLeader("GetUnsaved", &q.base);
    behind = reply.As<Goosefs__V1__GetUnsavedResponse>();
    EXPECT_EQ(behind->changes + behind->bytes + behind->n_workers, 0u);
}

TEST_F(Follow, a_worker_uploads_what_was_written)
{
    Beat(1);
    WriteFile(dir, "x", "hello");
    EXPECT_TRUE(Eventually([&] {
        Upload(1);
        return !IsBehind("/m/x");
    }));
    EXPECT_EQ(Content("x"), "hello");
    const Reply stat = Stat("/m/x");
    const auto *info = stat.As<Goosefs__V1__GetStatusResponse>()->info;
    EXPECT_EQ(info->version, Version("x"));
    EXPECT_EQ(info->n_written_on, 0u);
    EXPECT_TRUE(Tasks(1).empty());
}

TEST_F(Follow, a_silent_worker_loses_its_task_to_another_one)
{
    Beat(1);
    Beat(2);
    WriteFile(dir, "x", "hello");
    uint64_t first = 0;
    ASSERT_TRUE(Eventually([&] {
        first = !Tasks(1).empty() ? 1 : !Tasks(2).empty() ? 2 : 0;
        return first != 0;
    }));
    const Task lost = Tasks(first).front();
    Jump(11000);
    EXPECT_TRUE(Eventually([&] {
        Upload(3 - first);
        return !IsBehind("/m/x");
    }));
    Report(lost, "", GFS_EIO, "too late"); // and nobody cares
    EXPECT_EQ(Content("x"), "hello");
}

TEST_F(Follow, a_file_is_closed_whose_writer_is_gone)
{
    Beat(1);
    const Reply made = edit.Create(dir, "x", 7);
    const auto *created = made.As<Goosefs__V1__CreateResponse>();
    contents[created->write->writer] = "hello";
    ASSERT_EQ(edit.WriteProgress(created->info->id, created->write->writer, {.length = 5}).code, 0);
    Jump(61000);
    EXPECT_TRUE(Eventually([&] {
        Upload(1);
        return !IsBehind("/m/x");
    }));
    EXPECT_EQ(Content("x"), "hello");
}

TEST_F(Follow, what_workers_have_of_a_writer_that_is_gone_stays)
{
    Beat(1);
    WriteFile(dir, "first", "1");
    ASSERT_TRUE(Eventually([&] { // the leader is at work
        Upload(1);
        return !IsBehind("/m/first");
    }));
    const Reply made = edit.Create(dir, "x", 7);
    const auto *created = made.As<Goosefs__V1__CreateResponse>();
    contents[created->write->writer] = "hello";
    written = {{created->info->id, created->write->writer}};
    written_length = 5; // the writer has not reported it
    Beat(1);
    Jump(61000);
    EXPECT_TRUE(Eventually([&] {
        Upload(1);
        return !IsBehind("/m/x");
    }));
    EXPECT_EQ(Content("x"), "hello");
    EXPECT_EQ(Stat("/m/x").As<Goosefs__V1__GetStatusResponse>()->info->length, 5u);
}

// A client that made it and went away has told no worker of it.
TEST_F(Follow, an_empty_file_needs_no_worker_and_can_t_be_lost)
{
    const Goosefs__V1__GetUnsavedRequest q = GOOSEFS__V1__GET_UNSAVED_REQUEST__INIT;
    // A new leader may begin to count the writer's silence only after the first jump.
    const auto is_given_up = [&](const char *path) {
        const Reply now = Stat(path);
        const bool open = now.code != 0 || now.As<Goosefs__V1__GetStatusResponse>()->info->open;
        if (open) {
            Jump(16 * 60000); // beyond the wait for an absent holder
        }
        return !open;
    };
    Beat(1);
    ASSERT_EQ(edit.Create(dir, "x", 7).code, 0);
    ASSERT_TRUE(Eventually([&] { return is_given_up("/m/x"); }));
    EXPECT_TRUE(Eventually([&] {
        for (const Task &task : Tasks(1)) {
            Report(task, "", GFS_ESTALE, "this worker does not have the file");
        }
        return !IsBehind("/m/x");
    })) << Trouble("/m/x");
    EXPECT_EQ(Content("x"), "");

    edit.Create(dir, "y", 7);
    ASSERT_TRUE(Eventually([&] { return is_given_up("/m/y"); })); // the only worker is silent, too
    EXPECT_TRUE(Eventually([&] { return Content("y").empty(); }));
    const Reply reply = OnLeader("GetUnsaved", &q.base);
    EXPECT_EQ(reply.As<Goosefs__V1__GetUnsavedResponse>()->n_workers, 0u);
}

TEST_F(Follow, bytes_that_a_worker_has_dropped_because_they_were_written_anew_are_no_loss)
{
    Beat(1);
    WriteFile(dir, "x", "one");
    std::vector<Task> tasks;
    ASSERT_TRUE(Eventually([&] { return !(tasks = Tasks(1)).empty(); }));
    const uint64_t id = Stat("/m/x").As<Goosefs__V1__GetStatusResponse>()->info->id;
    ASSERT_EQ(edit.OpenWrite(id, 8, true).code, 0);

    testing::internal::CaptureStderr();
    Report(tasks[0], "", GFS_ESTALE, "this worker does not have the file");
    const std::string log = testing::internal::GetCapturedStderr();
    EXPECT_EQ(log.find("is lost"), std::string::npos) << log;
}

// As when one file after the other gets the same name. A worker that was told to stop may have been faster.
TEST_F(Follow, what_a_former_file_of_the_name_has_left_at_the_origin_is_no_surprise)
{
    Beat(1);
    const uint64_t first = WriteFile(dir, "x", "one");
    std::vector<Task> tasks;
    const auto has_task = [&](uint64_t writer) {
        tasks = Tasks(1);
        return tasks.size() == 1 && tasks[0].writer == writer;
    };
    ASSERT_TRUE(Eventually([&] { return has_task(first); }));
    Put("x", first);
    const Reply made =
        edit.Create(dir, "new", 7); // open, so that it is not uploaded under this name
    const auto *created = made.As<Goosefs__V1__CreateResponse>();
    const uint64_t second = created->write->writer;
    ASSERT_EQ(edit.Rename(dir, "new", dir, "x").code, 0);
    ASSERT_EQ(edit.WriteProgress(created->info->id, second, {.length = 6, .closes = true}).code, 0);
    Report(tasks[0], "", GFS_ECANCELLED, "not wanted any more");
    ASSERT_TRUE(Eventually([&] { return has_task(second); }));
    EXPECT_EQ(tasks[0].expected, Version("x"));
    EXPECT_EQ(Trouble("/m/x").rfind("worker 1 uploads it", 0), 0u) << Trouble("/m/x");
}

TEST_F(Follow, workers_may_drop_a_written_file_a_minute_after_the_origin_has_it)
{
    Beat(1);
    const uint64_t open =
        edit.Create(dir, "open", 7).As<Goosefs__V1__CreateResponse>()->write->writer;
    const uint64_t id = Stat("/m/open").As<Goosefs__V1__GetStatusResponse>()->info->id;
    const uint64_t done = WriteFile(dir, "x", "hello");
    const uint64_t x = Stat("/m/x").As<Goosefs__V1__GetStatusResponse>()->info->id;
    written = {{id, open}, {x, done}};
    ASSERT_TRUE(Eventually([&] {
        Upload(1);
        return !IsBehind("/m/x");
    }));
    EXPECT_EQ(Dropped(1), std::vector<uint64_t>{});
    Jump(30000);
    ASSERT_EQ(edit.WriteProgress(id, open, {.length = 0}).code, 0);
    EXPECT_EQ(Dropped(1), std::vector<uint64_t>{});
    // After a jump the leader decides nothing until its next barrier, so the minute may begin late.
    EXPECT_TRUE(Eventually([&] {
        Jump(1000);
        EXPECT_EQ(edit.WriteProgress(id, open, {.length = 0}).code, 0);
        return Dropped(1) == std::vector<uint64_t>{done};
    }));
}

TEST_F(Follow, a_worker_that_knows_the_version_keeps_a_written_file_as_cache)
{
    Beat(1);
    const uint64_t writer = WriteFile(dir, "x", "hello");
    const Reply stat = Stat("/m/x");
    const auto *info = stat.As<Goosefs__V1__GetStatusResponse>()->info;
    written = {{info->id, writer}};
    written_version = info->version_id;
    EXPECT_EQ(Kept(1), std::vector<uint64_t>{}) << "nobody else has it";
    ASSERT_TRUE(Eventually([&] {
        Upload(1);
        return !IsBehind("/m/x");
    }));
    EXPECT_TRUE(Eventually([&] { return Kept(1) == std::vector<uint64_t>{writer}; }));
    ASSERT_EQ(edit.Remove(dir, "x").code, 0);
    EXPECT_TRUE(Eventually([&] { return Kept(1) == std::vector<uint64_t>{}; }));
    Jump(61000);
    EXPECT_TRUE(Eventually([&] { return Dropped(1) == std::vector<uint64_t>{writer}; }));
}

TEST_F(Follow, removed_files_are_dropped_although_a_pass_takes_minutes)
{
    std::vector<std::pair<uint64_t, uint64_t>> files;
    Beat(1);
    for (const std::string name : {"a", "b"}) {
        const uint64_t writer = WriteFile(dir, name, "hello");
        files.emplace_back(Stat("/m/" + name).As<Goosefs__V1__GetStatusResponse>()->info->id,
                           writer);
        ASSERT_EQ(edit.Remove(dir, name).code, 0);
    }
    const auto name_after_a_pause = [&](size_t i) {
        Jump(125000);
        written = {files[i]};
        EXPECT_TRUE(Eventually(
            [&] { return Beat(1).As<Goosefs__V1__WorkerHeartbeatResponse>()->proves_drops; }));
        return Dropped(1).size();
    };
    EXPECT_EQ(name_after_a_pause(0), 0U);
    EXPECT_EQ(name_after_a_pause(1), 0U);
    EXPECT_EQ(name_after_a_pause(0), 1U);
}

TEST_F(Follow, a_full_worker_may_drop_at_once_what_the_origin_has)
{
    Beat(1);
    const uint64_t open =
        edit.Create(dir, "open", 7).As<Goosefs__V1__CreateResponse>()->write->writer;
    const uint64_t id = Stat("/m/open").As<Goosefs__V1__GetStatusResponse>()->info->id;
    const uint64_t done = WriteFile(dir, "x", "hello");
    const uint64_t x = Stat("/m/x").As<Goosefs__V1__GetStatusResponse>()->info->id;
    ASSERT_TRUE(Eventually([&] {
        Upload(1);
        return !IsBehind("/m/x");
    }));
    written = {{id, open}, {x, done}};
    short_of_room = true;
    EXPECT_TRUE(Eventually([&] { return Dropped(1) == std::vector<uint64_t>{done}; }));
}

TEST_F(Follow, a_file_that_was_removed_stays_with_its_workers_while_its_writer_goes_on)
{
    Beat(1);
    const Reply made = edit.Create(dir, "x", 7);
    const uint64_t id = made.As<Goosefs__V1__CreateResponse>()->info->id;
    const uint64_t writer = made.As<Goosefs__V1__CreateResponse>()->write->writer;
    written = {{id, writer}};
    ASSERT_EQ(edit.Remove(dir, "x").code, 0);
    for (int i = 0; i < 8; i++) {
        EXPECT_EQ(edit.WriteProgress(id, writer, {.length = 5}).code, GFS_ESTALE);
        EXPECT_EQ(Dropped(1), std::vector<uint64_t>{});
        Jump(20000);
    }
    Jump(61000);
    EXPECT_TRUE(Eventually([&] {
        Jump(1000);
        return Dropped(1) == std::vector<uint64_t>{writer};
    }));
}

TEST_F(Follow, the_origin_gets_the_modes_that_clients_have_set)
{
    const auto mode = [&](const std::string &name) {
        struct stat st {
        };
        return stat(origin.Sub(name).c_str(), &st) == 0 ? st.st_mode & 07777 : 0;
    };
    Beat(1);
    WriteFile(dir, "x", "hello"); // 0640, of user 1000
    std::vector<Task> tasks;
    ASSERT_TRUE(Eventually([&] {
        tasks = Tasks(1);
        return !tasks.empty();
    }));
    EXPECT_EQ(tasks[0].mode, 0640u);
    EXPECT_EQ(tasks[0].uid, 1000u);
    Upload(1);

    const Reply opened = edit.OpenWrite(Node("/m/old"), 7, true);
    const auto *old = opened.As<Goosefs__V1__OpenWriteResponse>();
    ASSERT_EQ(
        edit.WriteProgress(old->info->id, old->write->writer, {.length = 5, .closes = true}).code,
        0);
    ASSERT_TRUE(Eventually([&] {
        tasks = Tasks(1);
        return tasks.size() == 1 && tasks[0].path == "old";
    }));
    EXPECT_EQ(tasks[0].mode, 0u) << "nobody has set it";

    const Reply made = edit.MakeDirectory(dir, "d");
    ASSERT_EQ(edit.SetMode(made.As<Goosefs__V1__CreateResponse>()->info->id, 0700).code, 0);
    EXPECT_TRUE(Eventually([&] { return mode("d") == 0700; }));

    ASSERT_EQ(edit.SetMode(Node("/m/full/file"), 0600).code, 0);
    EXPECT_TRUE(Eventually([&] { return mode("full/file") == 0600; })) << "it is there already";
}

TEST_F(Follow, the_origin_gets_the_owner_of_a_link_and_its_target_keeps_its_own)
{
    const auto owner = [&](const std::string &name) {
        struct stat st = {};
        return lstat(origin.Sub(name).c_str(), &st) == 0 ? st.st_uid : UINT32_MAX;
    };
    if (geteuid() != 0) {
        GTEST_SKIP() << "only root gives files away";
    }
    const Reply made = edit.Link(dir, "link", "old");
    ASSERT_EQ(made.code, 0) << made.text;
    EXPECT_TRUE(Eventually([&] { return owner("link") == 0 && Unsaved() == 0; }));
    ASSERT_EQ(edit.SetOwner(made.As<Goosefs__V1__CreateResponse>()->info->id, 1234).code, 0);
    EXPECT_TRUE(Eventually([&] { return owner("link") == 1234; }));
    EXPECT_EQ(owner("old"), 0u);
}

TEST_F(Follow, a_worker_hears_that_an_upload_is_not_wanted_any_more)
{
    Beat(1);
    const uint64_t writer = WriteFile(dir, "x", "hello");
    ASSERT_TRUE(Eventually([&] { return !Tasks(1).empty(); }));
    EXPECT_EQ(Beat(1).As<Goosefs__V1__WorkerHeartbeatResponse>()->n_stop_uploads, 0u);
    ASSERT_EQ(edit.Rename(dir, "x", dir, "y").code, 0);
    const Reply beat = Beat(1);
    const auto *answer = beat.As<Goosefs__V1__WorkerHeartbeatResponse>();
    ASSERT_EQ(answer->n_stop_uploads, 1u);
    EXPECT_EQ(answer->stop_uploads[0], writer);
}

// ---- directories that another tool deletes before their rename ----

class DeletedSource : public Rest
{
  protected:
    bool CatchesUp()
    {
        return Eventually([&] {
            Jump(rest_ms);
            Upload(1);
            return Unsaved() == 0;
        });
    }
};

TEST_F(DeletedSource, of_a_directory_that_was_moved_below_its_former_child)
{
    const uint64_t full = Node("/m/full");
    const uint64_t deep = Node("/m/full/deep");

    ASSERT_EQ(edit.Rename(full, "deep", dir, "t").code, 0);
    ASSERT_EQ(edit.Rename(dir, "full", deep, "x").code, 0);
    ASSERT_EQ(edit.Rename(dir, "t", dir, "full").code, 0);
    Beat(1);
    WriteFile(full, "new", "hello");
    fs::remove_all(origin.Sub("full"));
    ASSERT_TRUE(CatchesUp());
    EXPECT_EQ(Content("full/x/new"), "hello");
}

// ---- masters that die ----

class FollowWithThree : public Follow
{
  protected:
    FollowWithThree() : Follow(3)
    {
    }
};

// Each time the leader is killed one journal entry later.
TEST_F(FollowWithThree, a_leader_may_die_between_any_two_steps)
{
    Beat(1);
    for (int k = 0; k < 12; k++) {
        const std::string n = std::to_string(k);
        const int leader = cluster.Leader();
        ASSERT_EQ(edit.MakeDirectory(dir, "d" + n).code, 0);
        const uint64_t d = Node("/m/d" + n);
        WriteFile(d, "a", "first" + n);
        WriteFile(dir, "b" + n, "second" + n);
        ASSERT_EQ(edit.Rename(d, "a", dir, "a" + n).code, 0);
        ASSERT_EQ(edit.Rename(dir, "b" + n, dir, "a" + n, false, true).code, 0);
        ASSERT_EQ(edit.Rename(dir, "d" + n, dir, "e" + n).code, 0);

        const uint64_t until = gfs_test_applied(cluster.Master(leader)) + k;
        ASSERT_TRUE(Eventually([&] {
            Upload(1);
            return gfs_test_applied(cluster.Master(leader)) >= until ||
                   (!IsBehind("/m/a" + n) && !IsBehind("/m/b" + n) && !IsBehind("/m/e" + n));
        }));
        cluster.Stop(leader, 0);
        ASSERT_EQ(cluster.Start(leader), 0) << cluster.error;
        ASSERT_NE(cluster.Leader(), 0);
        PassHandOver();
        ASSERT_TRUE(Eventually([&] {
            Upload(1);
            PassHandOver();
            return !IsBehind("/m/a" + n) && !IsBehind("/m/b" + n) && !IsBehind("/m/e" + n);
        })) << k
            << ": " << Trouble("/m/a" + n) << Trouble("/m/b" + n) << Trouble("/m/e" + n);
        EXPECT_EQ(Content("a" + n), "second" + n);
        EXPECT_EQ(Content("b" + n), "first" + n);
        EXPECT_TRUE(fs::is_directory(origin.Sub("e" + n)));
        EXPECT_TRUE(Eventually([&] {
            PassHandOver();
            Beat(1);
            return !fs::exists(origin.Sub("d" + n));
        }));
    }
}

} // namespace
