// Somebody else changes the origin while clients change the same names.
#include "unit/goosefs/master/writeback/follow_fixture.h"

#include <gfs/ufs/write.h>

using namespace gfs_test;
namespace fs = std::filesystem;

extern "C" {
int __real_gfs_ufs_rename(gfs_ufs *ufs, const char *from, const char *version, const char *to,
                          gfs_err *err);
int __wrap_gfs_ufs_rename(gfs_ufs *ufs, const char *from, const char *version, const char *to,
                          gfs_err *err);
}

static std::atomic<int> rename_error{0};
static std::atomic<bool> renames_first{false}; // ... and then returns the error

// Permissions do not stop root.
int __wrap_gfs_ufs_rename(gfs_ufs *ufs, const char *from, const char *version, const char *to,
                          gfs_err *err)
{
    const int error = rename_error;
    const int rc =
        error == 0 || renames_first ? __real_gfs_ufs_rename(ufs, from, version, to, err) : 0;

    return rc != 0 ? rc : error;
}

namespace
{

class Conflict : public Follow
{
  protected:
    ~Conflict() override
    {
        rename_error = 0;
        renames_first = false;
    }
    void Policy(const std::string &policy)
    {
        Mount("/m", false, false, "goosefs.user.file.persistence.conflict", policy);
    }
    // Lists the origin anew.
    std::vector<std::string> Names()
    {
        return cluster.At(1).Names("/m", false, 0, 0);
    }
    // Of the file that gave way to somebody else's; "" as long as there is none.
    std::string OtherName(const std::string &name)
    {
        for (const std::string &n : Names()) {
            if (n.find(name + ".conflict-") == 0) {
                return n;
            }
        }
        return "";
    }
    int64_t Conflicts()
    {
        return Count("goosefs_master_origin_conflicts_total");
    }
    int64_t Failures()
    {
        return Count("goosefs_master_origin_step_failures_total");
    }
    int64_t Count(const std::string &metric)
    {
        const std::string text = HttpGet(1, "/metrics");
        const std::string name = "\n" + metric + " ";
        const size_t at = text.find(name);
        return at == std::string::npos ? -1 : std::stoll(text.substr(at + name.size()));
    }
    // `fs persist --replace`
    void Replace(const std::string &path)
    {
        Goosefs__V1__PersistRequest q = GOOSEFS__V1__PERSIST_REQUEST__INIT;
        q.id = Stat(path).As<Goosefs__V1__GetStatusResponse>()->info->id;
        q.replace = true;
        ASSERT_TRUE(Eventually([&] {
            const std::string op = "replace-" + std::to_string(10000000 + n_once_++);
            q.operation_id = Bytes(op);
            return OnLeader("Persist", &q.base).code == 0;
        }));
    }
    // Opens a file that is there, and replaces its content.
    void Rewrite(const std::string &path, const std::string &content)
    {
        const Reply reply = edit.OpenWrite(Node(path), 7, true);
        ASSERT_EQ(reply.code, 0) << reply.text;
        const auto *opened = reply.As<Goosefs__V1__OpenWriteResponse>();
        contents[opened->write->writer] = content;
        const Reply closed = edit.WriteProgress(opened->info->id, opened->write->writer,
                                                {.length = content.size(), .closes = true});
        ASSERT_EQ(closed.code, 0) << closed.text;
    }
    // Workers upload, and pauses pass, until it is so.
    template <class F> bool InTime(F is)
    {
        return Eventually([&] {
            Upload(1);
            Jump(100);
            return is();
        });
    }
};

TEST_F(Conflict, a_new_file_gets_another_name_when_somebody_else_has_taken_its_own)
{
    Beat(1);
    origin.Write("x", "somebody else's");
    WriteFile(dir, "x", "hello");
    ASSERT_TRUE(InTime([&] { return !OtherName("x").empty(); }));
    const std::string other = OtherName("x");
    EXPECT_TRUE(InTime([&] { return Content(other) == "hello" && !IsBehind("/m/" + other); }));
    EXPECT_EQ(Content("x"), "somebody else's");
    EXPECT_EQ(Names(), (std::vector<std::string>{"full", "old", "x", other}));
    EXPECT_EQ(Conflicts(), 1);
}

TEST_F(Conflict, somebody_elses_file_is_there_without_another_listing)
{
    Names();
    Beat(1);
    origin.Write("x", "somebody else's");
    WriteFile(dir, "x", "hello");
    const auto length = [&](const std::string &path) {
        const Reply reply = Stat(path);
        return reply.code != 0 ? 0u : reply.As<Goosefs__V1__GetStatusResponse>()->info->length;
    };
    EXPECT_TRUE(InTime([&] { return Conflicts() == 1; }));
    EXPECT_EQ(length("/m/x"), strlen("somebody else's"));
}

TEST_F(Conflict, what_somebody_else_has_changed_since_a_writer_opened_it_is_not_overwritten)
{
    Beat(1);
    Rewrite("/m/old", "hello");
    origin.Write("old", "somebody else's");
    ASSERT_TRUE(InTime([&] { return !OtherName("old").empty(); }));
    const std::string other = OtherName("old");
    EXPECT_TRUE(InTime([&] { return Content(other) == "hello"; }));
    EXPECT_EQ(Content("old"), "somebody else's");
}

TEST_F(Conflict, a_file_that_is_written_again_and_again_is_no_conflict_with_itself)
{
    Beat(1);
    for (int i = 0; i < 20; i++) {
        Rewrite("/m/old", "hello" + std::to_string(i));
        Upload(1);
    }
    EXPECT_TRUE(InTime([&] { return !IsBehind("/m/old"); }));
    EXPECT_EQ(Content("old"), "hello19");
    EXPECT_EQ(Conflicts(), 0);
}

TEST_F(Conflict, an_upload_that_nobody_has_heard_of_is_our_own_however_many_came_after_it)
{
    const auto begun = [&] {
        std::vector<Task> tasks;
        EXPECT_TRUE(Eventually([&] {
            Jump(100);
            tasks = Tasks(1);
            return !tasks.empty();
        }));
        return tasks.empty() ? Task{} : tasks[0];
    };
    Beat(1);
    Rewrite("/m/old", "hello");
    Put("old", begun().writer);
    for (int i = 0; i < 10; i++) {
        Report(begun(), "", GFS_ECANCELLED);
        Rewrite("/m/old", "hello" + std::to_string(i));
    }
    begun();
    cluster.Stop(1, 0); // what only the leader knew is lost
    ASSERT_EQ(cluster.Start(1), 0) << cluster.error;
    ASSERT_NE(cluster.Leader(), 0);
    PassHandOver();
    EXPECT_TRUE(InTime([&] { return !IsBehind("/m/old"); })) << Trouble("/m/old");
    EXPECT_EQ(Content("old"), "hello9");
    EXPECT_EQ(Conflicts(), 0);
}

TEST_F(Conflict, an_older_version_of_a_file_that_somebody_has_brought_back_is_not_overwritten)
{
    Beat(1);
    sequence = 1; // else the leader waits for uploads of the worker's last life
    Rewrite("/m/old", "hello");
    ASSERT_TRUE(InTime([&] { return !IsBehind("/m/old"); }));
    struct stat st {
    };
    char by[256];
    ASSERT_EQ(stat(origin.Sub("old").c_str(), &st), 0);
    const ssize_t len = getxattr(origin.Sub("old").c_str(), "user.goosefs.write", by, sizeof(by));
    ASSERT_GT(len, 0);

    Rewrite("/m/old", "hello again");
    ASSERT_TRUE(InTime([&] { return !IsBehind("/m/old"); }));
    Rewrite("/m/old", "hello at last");
    const struct timespec times[2] = {st.st_mtim, st.st_mtim};
    origin.Write("old", "hello"); // as "cp -a" does it
    ASSERT_EQ(setxattr(origin.Sub("old").c_str(), "user.goosefs.write", by, len, 0), 0);
    ASSERT_EQ(utimensat(AT_FDCWD, origin.Sub("old").c_str(), times, 0), 0);
    ASSERT_TRUE(InTime([&] { return !OtherName("old").empty(); }));
    EXPECT_EQ(Content("old"), "hello");
}

TEST_F(Conflict, a_mount_can_have_the_written_file_win)
{
    ASSERT_NO_FATAL_FAILURE(Policy("overwrite"));
    Beat(1);
    origin.Write("x", "somebody else's");
    WriteFile(dir, "x", "hello");
    EXPECT_TRUE(InTime([&] { return !IsBehind("/m/x"); }));
    EXPECT_EQ(Content("x"), "hello");
    EXPECT_EQ(Conflicts(), 1);
}

TEST_F(Conflict, a_mount_can_leave_it_to_an_operator)
{
    ASSERT_NO_FATAL_FAILURE(Policy("fail"));
    Beat(1);
    Rewrite("/m/old", "hello");
    origin.Write("old", "somebody else's");
    EXPECT_TRUE(
        InTime([&] { return Trouble("/m/old").find("somebody else") != std::string::npos; }));
    EXPECT_NE(Trouble("/m/old").find(Version("old")), std::string::npos) << Trouble("/m/old");
    EXPECT_EQ(Content("old"), "somebody else's");

    ASSERT_EQ(edit.Rename(dir, "old", dir, "y").code, 0) << "for example, it gets another name";
    EXPECT_TRUE(InTime([&] { return Content("y") == "hello"; }));
    EXPECT_EQ(Content("old"), "somebody else's");
}

TEST_F(Conflict, what_the_origin_has_deleted_meanwhile_is_there_again)
{
    Beat(1);
    Rewrite("/m/old", "hello");
    fs::remove(origin.Sub("old"));
    EXPECT_TRUE(InTime([&] { return !IsBehind("/m/old"); }));
    EXPECT_EQ(Content("old"), "hello");
    EXPECT_EQ(Conflicts(), 0) << "nothing is lost";
}

TEST_F(Conflict, a_moved_file_gives_way_to_somebody_elses)
{
    origin.Write("x", "somebody else's");
    ASSERT_EQ(edit.Rename(dir, "old", dir, "x").code, 0);
    ASSERT_TRUE(InTime([&] { return !OtherName("x").empty(); }));
    const std::string other = OtherName("x");
    EXPECT_TRUE(InTime([&] { return Content(other) == "12345"; }));
    EXPECT_EQ(Content("x"), "somebody else's");
    EXPECT_EQ(Content("old"), "-");
}

TEST_F(Conflict, a_moved_file_gives_way_to_somebody_elses_copy_of_it)
{
    origin.Write("x", "12345");
    ASSERT_EQ(edit.Rename(dir, "old", dir, "x").code, 0);
    ASSERT_TRUE(InTime([&] { return Unsaved() == 0; }));
    EXPECT_EQ(Content("x"), "12345");
    EXPECT_EQ(Content(OtherName("x")), "12345");
    EXPECT_EQ(Content("old"), "-");
}

TEST_F(Conflict, what_was_removed_here_and_changed_there_stays)
{
    origin.Write("old", "somebody else's");
    ASSERT_EQ(edit.Remove(dir, "old").code, 0);
    EXPECT_TRUE(InTime([&] { return Conflicts() == 1; }));
    EXPECT_EQ(Content("old"), "somebody else's");
    EXPECT_TRUE(InTime([&] { return Stat("/m/old").code == 0; })) << "without another listing";
    EXPECT_TRUE(InTime([&] { return Names() == std::vector<std::string>{"full", "old"}; }));
}

// `old` is gone and `x` is there, as after a rename of a leader that died. But none has begun one.
TEST_F(Conflict, somebody_elses_file_is_not_taken_for_one_that_was_renamed)
{
    const uint64_t id = Stat("/m/old").As<Goosefs__V1__GetStatusResponse>()->info->id;
    fs::remove(origin.Sub("old"));
    origin.Write("x", "abcde");
    ASSERT_EQ(edit.Rename(dir, "old", dir, "x").code, 0);
    EXPECT_TRUE(InTime([&] {
        Names();
        const Reply now = Stat("/m/x");
        return now.code == 0 && now.As<Goosefs__V1__GetStatusResponse>()->info->id != id;
    }));
    EXPECT_EQ(Content("x"), "abcde");
}

// On a volume that ignores case, the two names are one entry, and the delete of the old name would remove the file.
TEST_F(Conflict, a_renamed_file_never_overwrites_itself)
{
    Policy("overwrite");
    ASSERT_EQ(Stat("/m/old").code, 0);
    fs::create_hard_link(origin.Sub("old"), origin.Sub("OLD"));
    ASSERT_EQ(edit.Rename(dir, "old", dir, "OLD").code, 0);
    ASSERT_TRUE(InTime([&] { return !OtherName("OLD").empty(); }));
    const std::string other = OtherName("OLD");
    EXPECT_TRUE(InTime([&] { return Content(other) == "12345"; }));
}

// ---- a directory of the same name ----

TEST_F(Conflict, somebody_elses_file_in_place_of_a_directory_is_not_renamed_with_it)
{
    fs::remove_all(origin.Sub("full"));
    origin.Write("full", "somebody else's");
    ASSERT_EQ(edit.Rename(dir, "full", dir, "moved").code, 0);
    EXPECT_TRUE(InTime([&] { return fs::is_directory(origin.Sub("moved")); }));
    EXPECT_EQ(Content("full"), "somebody else's");
}

TEST_F(Conflict, somebody_elses_directory_in_place_of_a_file_is_not_renamed_with_it)
{
    Node("/m/old");
    fs::remove(origin.Sub("old"));
    origin.Write("old/part-0", "somebody else's");
    ASSERT_EQ(edit.Rename(dir, "old", dir, "moved").code, 0);
    EXPECT_TRUE(InTime([&] { return Unsaved() == 0; }));
    EXPECT_EQ(Content("old/part-0"), "somebody else's");
    EXPECT_FALSE(fs::exists(origin.Sub("moved")));
}

TEST_F(Conflict, renames_end_if_somebody_elses_file_has_replaced_the_directory_of_their_sources)
{
    const uint64_t full = Node("/m/full");
    Node("/m/full/file");
    const uint64_t deep = Node("/m/full/deep");
    Node("/m/full/deep/er");
    fs::remove_all(origin.Sub("full"));
    origin.Write("full", "somebody else's");
    ASSERT_EQ(edit.Rename(full, "file", dir, "file").code, 0);
    ASSERT_EQ(edit.Rename(deep, "er", deep, "est").code, 0);
    ASSERT_TRUE(InTime([&] { return Unsaved() == 0; }));
    ASSERT_EQ(edit.Rename(full, "deep", dir, "deep").code, 0);
    EXPECT_TRUE(InTime([&] { return Unsaved() == 0; }));
    EXPECT_EQ(Content("full"), "somebody else's");
    EXPECT_EQ(Stat("/m/file").code, GFS_ENOENT);
    EXPECT_TRUE(fs::is_directory(origin.Sub("deep")));
}

TEST_F(Conflict, a_rename_that_keeps_failing_can_be_taken_back)
{
    const uint64_t deep = Node("/m/full/deep");
    Node("/m/full/deep/er");
    ASSERT_EQ(edit.MakeDirectory(dir, "dir").code, 0);
    ASSERT_TRUE(InTime([&] { return Unsaved() == 0; }));
    fs::remove_all(origin.Sub("full/deep"));
    origin.Write("full/deep", "somebody else's");
    for (const std::string name : {"old", "dir"}) {
        ASSERT_EQ(edit.Rename(dir, name, deep, name).code, 0);
        ASSERT_TRUE(InTime([&] { return !Trouble("/m/full/deep/" + name).empty(); }));
        ASSERT_TRUE(Eventually([&] { return edit.Rename(deep, name, dir, name).code == 0; }));
    }
    EXPECT_TRUE(InTime([&] { return Unsaved() == 0; }));
    EXPECT_EQ(Content("old"), "12345");
}

TEST_F(Conflict, a_rename_that_the_origin_refuses_can_be_taken_back)
{
    const uint64_t full = Node("/m/full");
    Node("/m/full/file");
    rename_error = GFS_EPERM;
    const int64_t begin_ms = Now();
    ASSERT_EQ(edit.Rename(full, "file", dir, "file").code, 0);
    ASSERT_TRUE(InTime([&] { return Failures() >= 7; }));
    EXPECT_GE(Now() - begin_ms, 31500) << "the pauses grow";
    EXPECT_NE(Trouble("/m/file"), "");
    ASSERT_TRUE(Eventually([&] { return edit.Rename(dir, "file", full, "file").code == 0; }));
    EXPECT_TRUE(InTime([&] { return Unsaved() == 0; }));
    EXPECT_EQ(Content("full/file"), "x");
}

// As HDFS answers when a file is in the place of the target's directory.
TEST_F(Conflict, a_rename_that_meets_what_no_look_finds_is_reported_and_pauses)
{
    const int64_t begin_ms = Now();
    rename_error = GFS_EEXIST;
    ASSERT_EQ(edit.Rename(dir, "old", dir, "new").code, 0);
    ASSERT_TRUE(InTime([&] { return Failures() >= 6; }));
    EXPECT_GE(Now() - begin_ms, 31500);
    EXPECT_NE(Trouble("/m/new"), "");
}

TEST_F(Conflict, an_operator_can_have_a_new_directory_replace_a_file_and_the_reverse)
{
    ASSERT_NO_FATAL_FAILURE(Policy("fail"));
    Beat(1);
    Node("/m/old");
    origin.Write("dir", "somebody else's");
    fs::create_directory(origin.Sub("file"));
    ASSERT_EQ(edit.MakeDirectory(dir, "dir").code, 0);
    WriteFile(dir, "file", "hello");
    ASSERT_TRUE(InTime([&] { return Failures() >= 6; }));
    EXPECT_EQ(Content("dir"), "somebody else's");
    EXPECT_TRUE(fs::is_directory(origin.Sub("file")));

    Replace("/m/dir");
    Replace("/m/file");
    EXPECT_TRUE(InTime([&] { return Unsaved() == 0; }));
    EXPECT_TRUE(fs::is_directory(origin.Sub("dir")));
    EXPECT_EQ(Content("file"), "hello");
}

TEST_F(Conflict, a_rename_that_fails_after_it_has_happened_loses_no_file)
{
    const uint64_t id = Stat("/m/old").As<Goosefs__V1__GetStatusResponse>()->info->id;
    rename_error = GFS_ENOSPC;
    renames_first = true;
    ASSERT_EQ(edit.Rename(dir, "old", dir, "new").code, 0);
    ASSERT_TRUE(InTime([&] { return Unsaved() == 0; }));
    EXPECT_EQ(Failures(), 1);
    EXPECT_EQ(Conflicts(), 0);
    const Reply now = Stat("/m/new");
    ASSERT_EQ(now.code, 0) << now.text;
    EXPECT_EQ(now.As<Goosefs__V1__GetStatusResponse>()->info->id, id);
}

TEST_F(Conflict, one_below_a_renamed_directory_waits_for_an_operator_in_growing_pauses)
{
    ASSERT_NO_FATAL_FAILURE(Policy("fail"));
    Node("/m/full/file");
    origin.Write("taken/file", "somebody else's");
    const int64_t begin_ms = Now();
    ASSERT_EQ(edit.Rename(dir, "full", dir, "taken").code, 0);
    ASSERT_TRUE(InTime([&] { return Failures() >= 7; }));
    EXPECT_GE(Now() - begin_ms, 31500);
    EXPECT_NE(Trouble("/m/taken").find("somebody else"), std::string::npos);
    EXPECT_EQ(Content("taken/file"), "somebody else's");

    Replace("/m/taken");
    EXPECT_TRUE(InTime([&] { return Unsaved() == 0; }));
    EXPECT_EQ(Content("taken/file"), "x");
}

TEST_F(Conflict, a_new_file_takes_the_place_of_an_empty_directory)
{
    Beat(1);
    fs::create_directory(origin.Sub("x"));
    fs::create_directory(origin.Sub("y"));
    WriteFile(dir, "x", "hello");
    ASSERT_EQ(edit.Rename(dir, "old", dir, "y").code, 0);
    EXPECT_TRUE(InTime([&] { return !IsBehind("/m/x") && !IsBehind("/m/y"); }))
        << Trouble("/m/x") << Trouble("/m/y");
    EXPECT_EQ(Content("x"), "hello");
    EXPECT_EQ(Content("y"), "12345");
    EXPECT_EQ(Conflicts(), 0);
}

TEST_F(Conflict, a_new_file_gives_way_to_a_directory_that_somebody_else_has_filled)
{
    Beat(1);
    origin.Write("x/other", "somebody else's");
    WriteFile(dir, "x", "hello");
    ASSERT_TRUE(InTime([&] { return !OtherName("x").empty(); }));
    const std::string other = OtherName("x");
    EXPECT_TRUE(InTime([&] { return Content(other) == "hello"; }));
    EXPECT_EQ(Content("x/other"), "somebody else's");
}

TEST_F(Conflict, a_new_directory_gives_way_to_somebody_elses_file)
{
    origin.Write("x", "somebody else's");
    const Reply made = edit.MakeDirectory(dir, "x"); // it may lose that name at once
    ASSERT_EQ(made.code, 0) << made.text;
    ASSERT_EQ(edit.MakeDirectory(made.As<Goosefs__V1__CreateResponse>()->info->id, "below").code,
              0);
    ASSERT_TRUE(InTime([&] { return !OtherName("x").empty(); }));
    const std::string other = OtherName("x");
    EXPECT_TRUE(InTime([&] { return fs::is_directory(origin.Sub(other + "/below")); }));
    EXPECT_EQ(Content("x"), "somebody else's");
}

TEST_F(Conflict, a_renamed_directory_gives_way_to_somebody_elses_file)
{
    origin.Write("x", "somebody else's");
    ASSERT_EQ(edit.Rename(dir, "full", dir, "x").code, 0);
    ASSERT_TRUE(InTime([&] { return !OtherName("x").empty(); }));
    const std::string other = OtherName("x");
    EXPECT_TRUE(InTime([&] { return Content(other + "/file") == "x"; }));
    EXPECT_EQ(Content("x"), "somebody else's");
}

TEST_F(Conflict, a_removed_file_is_gone_if_somebody_elses_file_has_replaced_its_directory)
{
    const uint64_t deep = Node("/m/full/deep");
    Node("/m/full/deep/er");
    fs::remove_all(origin.Sub("full/deep"));
    origin.Write("full/deep", "somebody else's");
    ASSERT_EQ(edit.Remove(deep, "er").code, 0);
    EXPECT_TRUE(InTime([&] { return Unsaved() == 0; }));
    EXPECT_EQ(Content("full/deep"), "somebody else's");
}

TEST_F(Conflict, a_new_directory_takes_the_place_of_a_file_where_the_mount_says_so)
{
    Policy("overwrite");
    origin.Write("x", "somebody else's");
    ASSERT_EQ(edit.MakeDirectory(dir, "x").code, 0);
    EXPECT_TRUE(InTime([&] { return fs::is_directory(origin.Sub("x")); }));
    EXPECT_TRUE(InTime([&] { return !IsBehind("/m/x"); }));
}

TEST_F(Conflict, a_renamed_directory_takes_the_place_of_a_file_where_the_mount_says_so)
{
    Policy("overwrite");
    origin.Write("x", "somebody else's");
    ASSERT_EQ(edit.Rename(dir, "full", dir, "x").code, 0);
    ASSERT_TRUE(InTime([&] { return Unsaved() == 0; }));
    EXPECT_EQ(Content("x/file"), "x");

    origin.Write("y/deep", "a file in the place of a subdirectory");
    ASSERT_EQ(edit.Rename(dir, "x", dir, "y").code, 0);
    ASSERT_TRUE(InTime([&] { return Unsaved() == 0; }));
    EXPECT_EQ(Content("y/deep/er"), "y");
}

TEST_F(Conflict, somebody_elses_link_is_not_overwritten)
{
    Beat(1);
    for (const char *to : {"old", "/etc/hostname"}) {
        const std::string name = to[0] == '/' ? "out" : "in";
        fs::create_symlink(to, origin.Sub(name));
        WriteFile(dir, name, "hello");
        fs::create_symlink(to, origin.Sub(name + "-link"));
        ASSERT_EQ(edit.Link(dir, name + "-link", "full").code, 0);
        EXPECT_TRUE(InTime([&] { return Unsaved() == 0; }));
        EXPECT_EQ(fs::read_symlink(origin.Sub(name)), to);
        EXPECT_EQ(Content("old"), "12345");
    }
    EXPECT_EQ(Content(OtherName("in")), "hello");
}

TEST_F(Conflict, a_directory_that_somebody_else_has_filled_is_never_overwritten)
{
    Policy("overwrite");
    Beat(1);
    origin.Write("x/other", "somebody else's");
    WriteFile(dir, "x", "hello");
    EXPECT_TRUE(InTime([&] {
        return Trouble("/m/x").find("x is a directory at the origin") != std::string::npos;
    })) << Trouble("/m/x");
    EXPECT_EQ(Content("x/other"), "somebody else's");
}

} // namespace
