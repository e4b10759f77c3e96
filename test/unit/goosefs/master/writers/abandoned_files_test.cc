// Removed files that are open somewhere, or were at a client which is gone.
#include <gfs/base/name.h>

#include "unit/goosefs/master/writeback/follow_fixture.h"

using namespace gfs_test;

namespace
{

constexpr int64_t HOUR = 3600 * 1000;
constexpr int64_t DAY = 24 * HOUR;

class Abandoned : public Follow
{
  protected:
    void TearDown() override
    {
        gfs_test_clock_jump_ms = 0;
        Follow::TearDown();
    }
    static void JumpWall(int64_t ms)
    {
        __atomic_add_fetch(&gfs_test_clock_jump_ms, ms, __ATOMIC_RELAXED);
    }
    // In steps: whoever looks between the two clocks sees one that is a little wrong.
    static void Pass(int64_t ms)
    {
        for (int64_t at = 0; at < ms; at += HOUR / 4) {
            Jump(HOUR / 4);
            JumpWall(HOUR / 4);
        }
    }
    static std::string Hidden(uint64_t id)
    {
        char name[GFS_NAME_HIDDEN_SIZE];
        gfs_name_hidden(id, name);
        return name;
    }
    Reply StatId(uint64_t id)
    {
        return cluster.OnLeader([&](Caller &caller) { return caller.StatId(id); });
    }
    // As a client does it that has the file open.
    uint64_t RemoveOpen(const std::string &name)
    {
        EXPECT_EQ(edit.Create(dir, name).code, 0);
        const uint64_t id = Node("/m/" + name);
        EXPECT_EQ(edit.Rename(dir, name, dir, Hidden(id)).code, 0);
        return id;
    }
    bool IsThere(uint64_t id)
    {
        return StatId(id).code == 0;
    }
    // The leader's thread has looked at everything since, at least once.
    void AwaitTurns()
    {
        for (int i = 0; i < 3; i++) {
            const std::string name = "turn" + std::to_string(turns++);
            ASSERT_EQ(edit.Create(dir, name).code, 0);
            ASSERT_TRUE(Eventually([&] { return Content(name).empty(); }));
        }
    }
    // The leader trusts its clock.
    void Begin()
    {
        AwaitTurns();
        Pass(3 * HOUR);
        AwaitTurns();
    }
    int turns = 0;
};

TEST_F(Abandoned, a_removed_file_goes_when_no_client_has_touched_it_for_a_week)
{
    Begin();
    const uint64_t gone = RemoveOpen("gone");
    const uint64_t open = RemoveOpen("open");
    ASSERT_EQ(edit.Create(dir, "other").code, 0);
    Pass(6 * DAY);
    AwaitTurns();
    EXPECT_TRUE(IsThere(gone));
    ASSERT_EQ(edit.SetMode(open, 0640).code, 0);
    Pass(2 * DAY);
    EXPECT_TRUE(Eventually([&] { return !IsThere(gone); }));
    EXPECT_TRUE(IsThere(open));
    EXPECT_EQ(Stat("/m/other").code, 0);
    EXPECT_TRUE(Eventually([&] { return Content(Hidden(gone)) == "-"; })) << "at the origin, too";
}

TEST_F(Abandoned, an_unnamed_file_goes_too)
{
    Begin();
    EXPECT_EQ(edit.CreateUnnamed(dir, 0).code, GFS_EINVAL) << "without a writer";
    ASSERT_EQ(Beat(1).code, 0);
    const Reply made = edit.CreateUnnamed(dir, 7);
    ASSERT_EQ(made.code, 0);
    const uint64_t id = made.As<Goosefs__V1__CreateResponse>()->info->id;
    EXPECT_TRUE(Eventually([&] {
        Pass(DAY);
        return !IsThere(id);
    }));
}

TEST_F(Abandoned, clients_have_time_to_touch_their_files_after_the_clock_has_jumped)
{
    Begin();
    const uint64_t gone = RemoveOpen("gone");
    const uint64_t open = RemoveOpen("open");
    JumpWall(30 * DAY);
    Pass(HOUR);
    AwaitTurns();
    EXPECT_TRUE(IsThere(gone));
    ASSERT_EQ(edit.SetMode(open, 0640).code, 0);
    Pass(DAY);
    EXPECT_TRUE(Eventually([&] { return !IsThere(gone); }));
    EXPECT_TRUE(IsThere(open));
}

TEST_F(Abandoned, a_removed_file_that_is_open_is_closed_to_others_at_the_origin)
{
    const uint64_t old = Node("/m/old");
    const uint32_t mode = StatId(old).As<Goosefs__V1__GetStatusResponse>()->info->mode;
    ASSERT_NE(mode & 0077, 0u);
    ASSERT_EQ(edit.Rename(dir, "old", dir, Hidden(old)).code, 0);
    ASSERT_TRUE(Eventually([&] { return Content(Hidden(old)) == "12345"; }));
    struct stat st {
    };
    ASSERT_EQ(stat(origin.Sub(Hidden(old)).c_str(), &st), 0);
    EXPECT_EQ(st.st_mode & 0377, 0u);
    ASSERT_TRUE(Eventually([&] { return Unsaved() == 0; }));
    ASSERT_EQ(cluster.At(1).List("/m", false, "", 0, 0).code, 0);
    const Reply reply = StatId(old);
    ASSERT_EQ(reply.code, 0) << reply.text;
    EXPECT_EQ(reply.As<Goosefs__V1__GetStatusResponse>()->info->mode, mode)
        << "who has it open sees its own mode, whatever the origin says";

    Beat(1);
    const Reply made = edit.Create(dir, "x", 7); // 0640, of user 1000
    const auto *x = made.As<Goosefs__V1__CreateResponse>();
    ASSERT_EQ(edit.Rename(dir, "x", dir, Hidden(x->info->id)).code, 0);
    ASSERT_EQ(edit.WriteProgress(x->info->id, x->write->writer, {.length = 5, .closes = true}).code,
              0);
    std::vector<Task> tasks;
    ASSERT_TRUE(Eventually([&] {
        tasks = Tasks(1);
        return !tasks.empty() && tasks[0].path.find(".goosefs.open-") == 0;
    }));
    EXPECT_EQ(tasks[0].uid, 1000u);
    EXPECT_EQ(tasks[0].mode, 0400u);
}

} // namespace
