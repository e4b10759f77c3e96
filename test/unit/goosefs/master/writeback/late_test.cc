// Uploads reach the origin when nobody waits for them any more.
#include "unit/goosefs/master/writeback/follow_fixture.h"

using namespace gfs_test;
namespace fs = std::filesystem;

namespace
{

class Late : public Follow
{
  protected:
    using Follow::Follow;
    // Two workers; the one that has the task of a new file falls silent, and the other one does it.
    void LoseWorker(uint64_t parent, const std::string &name)
    {
        Beat(1);
        Beat(2);
        writer = WriteFile(parent, name, "hello");
        ASSERT_TRUE(Eventually([&] {
            lost = !Tasks(1).empty() ? 1 : !Tasks(2).empty() ? 2 : 0;
            return lost != 0;
        }));
        Jump(11000);
        ASSERT_TRUE(Eventually([&] {
            Upload(3 - lost);
            return Unsaved() == 0;
        }));
    }
    void LoseWorkerOfX()
    {
        ASSERT_NO_FATAL_FAILURE(LoseWorker(dir, "x"));
        ASSERT_EQ(edit.Rename(dir, "x", dir, "y").code, 0);
        ASSERT_TRUE(Eventually([&] { return Unsaved() == 0 && Content("x") == "-"; }));
    }
    // /m/d/e/slow is removed, its directories are there still.
    void LoseWorkerBelow()
    {
        ASSERT_EQ(edit.MakeDirectory(dir, "d").code, 0);
        d = Node("/m/d");
        ASSERT_EQ(edit.MakeDirectory(d, "e").code, 0);
        e = Node("/m/d/e");
        ASSERT_NO_FATAL_FAILURE(LoseWorker(e, "slow"));
        ASSERT_EQ(edit.Remove(e, "slow").code, 0);
        ASSERT_TRUE(Eventually([&] { return Unsaved() == 0; }));
        ASSERT_TRUE(fs::is_directory(origin.Sub("d/e")));
    }
    void RemoveDirectories()
    {
        ASSERT_EQ(edit.Remove(d, "e", true).code, 0);
        ASSERT_EQ(edit.Remove(dir, "d", true).code, 0);
        ASSERT_TRUE(Eventually([&] { return Unsaved() == 0; }));
    }
    // Until the leader has looked for late uploads.
    template <class F> bool InTime(F is)
    {
        return Eventually([&] {
            Jump(1000);
            return is();
        });
    }
    uint64_t d = 0, e = 0;
    uint64_t writer = 0, lost = 0;
};

TEST_F(Late, an_upload_that_comes_after_a_rename_does_not_stay)
{
    ASSERT_NO_FATAL_FAILURE(LoseWorkerOfX());
    Put("x", writer); // the request of the worker that was silent
    EXPECT_TRUE(Eventually([&] {
        Jump(1000);
        return Content("x") == "-";
    }));
    EXPECT_EQ(Content("y"), "hello");
}

TEST_F(Late, a_file_stays_when_its_directory_was_renamed_before_a_late_upload_came)
{
    ASSERT_EQ(edit.MakeDirectory(dir, "d").code, 0);
    ASSERT_NO_FATAL_FAILURE(LoseWorker(Node("/m/d"), "x"));
    ASSERT_EQ(edit.Rename(dir, "d", dir, "g").code, 0);
    ASSERT_TRUE(Eventually([&] { return Unsaved() == 0; }));
    Put("d/x", writer); // the request of the worker that was silent
    EXPECT_TRUE(InTime([&] { return Content("d/x") == "-"; }));
    EXPECT_EQ(Stat("/m/g/x").code, 0);
    EXPECT_EQ(cluster.At(1).Names("/m/g", false, 0, 0), std::vector<std::string>{"x"});
}

TEST_F(Late, what_somebody_else_has_put_under_the_old_name_stays)
{
    ASSERT_NO_FATAL_FAILURE(LoseWorkerOfX());
    origin.Write("x", "hello");
    for (int i = 0; i < 20; i++) {
        Jump(60000);
        Beat(1);
        Stat("/m/y");
    }
    EXPECT_EQ(Content("x"), "hello");
}

// Such an object has the id of the write whose first attempt was lost.
class LateAndConfirmed : public Late
{
  protected:
    using Late::Late;
    // Until the leader has forgotten the lost attempt. Each round makes write-back take turns.
    void PassAllLooks()
    {
        for (int i = 0; i < 12; i++) {
            Jump(120000);
            ASSERT_EQ(edit.MakeDirectory(dir, "turn").code, 0);
            ASSERT_TRUE(Eventually([&] { return fs::exists(origin.Sub("turn")); }));
            ASSERT_EQ(edit.Remove(dir, "turn", true).code, 0);
            ASSERT_TRUE(Eventually([&] { return Unsaved() == 0; }));
        }
    }
    void Refresh()
    {
        (void)cluster.At(cluster.Leader()).Names("/m", false, 0, 0);
    }
    // In a bucket, a directory x does that.
    void LetAListingDropX()
    {
        fs::rename(origin.Sub("x"), origin.Sub("hidden"));
        ASSERT_TRUE(Eventually([&] {
            Refresh();
            return Stat("/m/x").code == GFS_ENOENT;
        }));
        fs::rename(origin.Sub("hidden"), origin.Sub("x"));
    }
};

TEST_F(LateAndConfirmed, an_object_stays_when_a_listing_has_dropped_its_file)
{
    ASSERT_NO_FATAL_FAILURE(LoseWorker(dir, "x"));
    ASSERT_NO_FATAL_FAILURE(LetAListingDropX());
    ASSERT_NO_FATAL_FAILURE(PassAllLooks());
    EXPECT_EQ(Content("x"), "hello");
}

class LateWithThree : public LateAndConfirmed
{
  protected:
    LateWithThree() : LateAndConfirmed(3)
    {
    }
    void Elect(int master)
    {
        Goosefs__V1__TransferLeadershipRequest q = GOOSEFS__V1__TRANSFER_LEADERSHIP_REQUEST__INIT;
        std::string address = Host(master) + ":" + std::to_string(kJournal);

        q.raft_address = address.data();
        ASSERT_TRUE(Eventually([&] {
            cluster.OnLeader([&](Caller &c) { return c.Meta("TransferLeadership", &q.base); });
            return cluster.Leader() == master;
        }));
    }
};

TEST_F(LateWithThree, a_master_that_leads_again_spares_what_another_leader_has_confirmed)
{
    const int first = cluster.Leader();
    std::vector<Task> tasks;
    const auto has_task = [&] {
        Jump(1000);
        tasks = Tasks(1);
        return !tasks.empty();
    };

    Beat(1);
    WriteFile(dir, "x", "hello");
    ASSERT_TRUE(Eventually(has_task));
    Report(tasks[0], "", GFS_ETIMEOUT, "no answer");
    ASSERT_NO_FATAL_FAILURE(Elect(first % 3 + 1));
    ASSERT_TRUE(Eventually([&] {
        Jump(1000);
        Upload(1);
        return Unsaved() == 0;
    }));
    ASSERT_NO_FATAL_FAILURE(LetAListingDropX());
    ASSERT_NO_FATAL_FAILURE(Elect(first));
    ASSERT_NO_FATAL_FAILURE(PassAllLooks());
    EXPECT_EQ(Content("x"), "hello");
}

TEST_F(LateAndConfirmed, the_object_of_a_hard_link_under_the_former_name_stays)
{
    ASSERT_NO_FATAL_FAILURE(LoseWorkerOfX());
    ASSERT_EQ(
        edit.HardLink(Stat("/m/y").As<Goosefs__V1__GetStatusResponse>()->info->id, dir, "x").code,
        0);
    ASSERT_TRUE(Eventually([&] { return Content("x") == "hello" && Unsaved() == 0; }));
    Put("x", writer); // a bucket's copy keeps the id
    ASSERT_NO_FATAL_FAILURE(PassAllLooks());
    EXPECT_EQ(Content("x"), "hello");
}

TEST_F(LateAndConfirmed, an_object_that_another_tool_has_moved_back_stays)
{
    ASSERT_NO_FATAL_FAILURE(LoseWorkerOfX());
    fs::rename(origin.Sub("y"), origin.Sub("x"));
    ASSERT_NO_FATAL_FAILURE(PassAllLooks());
    EXPECT_EQ(Content("x"), "hello");
}

TEST_F(LateAndConfirmed, the_same_after_a_listing_has_seen_the_move)
{
    ASSERT_NO_FATAL_FAILURE(LoseWorkerOfX());
    fs::rename(origin.Sub("y"), origin.Sub("x"));
    ASSERT_TRUE(Eventually([&] {
        Refresh();
        return Stat("/m/y").code == GFS_ENOENT;
    }));
    ASSERT_NO_FATAL_FAILURE(PassAllLooks());
    EXPECT_EQ(Content("x"), "hello");
}

TEST_F(LateAndConfirmed, the_same_with_another_object_under_the_new_name)
{
    ASSERT_NO_FATAL_FAILURE(LoseWorkerOfX());
    fs::rename(origin.Sub("y"), origin.Sub("x"));
    origin.Write("y", "somebody else's");
    ASSERT_NO_FATAL_FAILURE(PassAllLooks());
    EXPECT_EQ(Content("x"), "hello");
}

TEST_F(LateAndConfirmed, the_same_after_a_rename_has_missed_the_object)
{
    ASSERT_NO_FATAL_FAILURE(LoseWorkerOfX());
    fs::rename(origin.Sub("y"), origin.Sub("x"));
    ASSERT_EQ(edit.Rename(dir, "y", dir, "z").code, 0);
    ASSERT_NO_FATAL_FAILURE(PassAllLooks());
    EXPECT_EQ(Content("x"), "hello");
}

TEST_F(Late, a_new_file_replaces_an_upload_that_came_too_late)
{
    ASSERT_NO_FATAL_FAILURE(LoseWorkerOfX());
    Put("x", writer); // the request of the worker that was silent
    WriteFile(dir, "x", "other");
    EXPECT_TRUE(Eventually([&] {
        Upload(3 - lost);
        return !IsBehind("/m/x");
    })) << Trouble("/m/x");
    EXPECT_EQ(Content("x"), "other");
    EXPECT_EQ(Content("y"), "hello");
}

TEST_F(Late, an_upload_that_comes_while_its_directory_is_removed_does_not_keep_that)
{
    ASSERT_NO_FATAL_FAILURE(LoseWorkerBelow());
    Put("d/e/slow", writer);
    ASSERT_NO_FATAL_FAILURE(RemoveDirectories());
    EXPECT_FALSE(fs::exists(origin.Sub("d"))) << "and nobody had to wait for that";
}

TEST_F(Late, what_somebody_else_has_put_into_a_removed_directory_stays)
{
    ASSERT_NO_FATAL_FAILURE(LoseWorkerBelow());
    Put("d/e/slow", writer);
    origin.Write("d/e/other", "somebody else's");
    ASSERT_EQ(edit.Remove(d, "e", true).code, 0);
    const int removed = edit.Remove(dir, "d", true).code;
    EXPECT_TRUE(removed == 0 || removed == GFS_ENOTEMPTY) << "write-back may have brought e back";
    ASSERT_TRUE(Eventually([&] { return Unsaved() == 0; }));
    EXPECT_EQ(Content("d/e/other"), "somebody else's");
    EXPECT_EQ(Content("d/e/slow"), "-");
}

// File systems make the directories of a new file.
TEST_F(Late, an_upload_that_comes_after_its_directory_was_removed_does_not_bring_that_back)
{
    ASSERT_NO_FATAL_FAILURE(LoseWorkerBelow());
    ASSERT_NO_FATAL_FAILURE(RemoveDirectories());
    ASSERT_FALSE(fs::exists(origin.Sub("d")));
    Put("d/e/slow", writer);
    EXPECT_EQ(cluster.At(1).Names("/m", false, 0, 0),
              (std::vector<std::string>{"d", "full", "old"}))
        << "a listing shows it";
    EXPECT_TRUE(InTime([&] { return !fs::exists(origin.Sub("d")); }));
    EXPECT_TRUE(Eventually([&] { return Stat("/m/d").code == GFS_ENOENT; }));
}

TEST_F(Late, a_directory_that_a_client_has_made_anew_stays)
{
    ASSERT_NO_FATAL_FAILURE(LoseWorkerBelow());
    ASSERT_NO_FATAL_FAILURE(RemoveDirectories());
    ASSERT_EQ(edit.MakeDirectory(dir, "d").code, 0);
    ASSERT_TRUE(Eventually([&] { return fs::exists(origin.Sub("d")); }));
    Put("d/e/slow", writer);
    EXPECT_TRUE(InTime([&] { return !fs::exists(origin.Sub("d/e")); }));
    EXPECT_TRUE(fs::exists(origin.Sub("d")));
}

} // namespace
