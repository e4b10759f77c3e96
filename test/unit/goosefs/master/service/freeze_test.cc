// The call Freeze, and the freezes with which the leader guards its own changes of the mount table.
#include "unit/goosefs/master/writeback/follow_fixture.h"

using namespace gfs_test;

namespace
{

class Freeze : public Follow
{
  protected:
    Freeze() : Follow(3)
    {
    }
    void TearDown() override
    {
        JumpWall(0);
        Follow::TearDown();
    }
    static void JumpWall(int64_t ms)
    {
        __atomic_store_n(&gfs_test_clock_jump_ms, ms, __ATOMIC_RELAXED);
    }
    int Ask(bool thaw = false)
    {
        Goosefs__V1__FreezeRequest q = GOOSEFS__V1__FREEZE_REQUEST__INIT;
        q.thaw = thaw;
        return OnLeader("Freeze", &q.base).code;
    }
    int Unmount()
    {
        Goosefs__V1__UnmountRequest q = GOOSEFS__V1__UNMOUNT_REQUEST__INIT;
        q.path = const_cast<char *>("/m");
        return OnLeader("Unmount", &q.base).code;
    }
};

TEST_F(Freeze, write_back_ends_and_changes_are_told_to_wait_until_the_thaw)
{
    Beat(1);
    WriteFile(dir, "before", "hello");
    ASSERT_EQ(Ask(), 0);

    const Reply refused = edit.MakeDirectory(dir, "d");
    EXPECT_EQ(refused.code, GFS_EBUSY);
    EXPECT_NE(refused.text.find("frozen"), std::string::npos) << refused.text;
    EXPECT_TRUE(Eventually([&] {
        Upload(1);
        return Ask() == 0 && Unsaved() == 0;
    }));
    EXPECT_EQ(Content("before"), "hello");

    ASSERT_EQ(Ask(true), 0);
    EXPECT_EQ(edit.MakeDirectory(dir, "d").code, 0);
}

TEST_F(Freeze, it_outlasts_the_leader)
{
    ASSERT_EQ(Ask(), 0);
    cluster.Stop(cluster.Leader(), 0);
    EXPECT_EQ(edit.MakeDirectory(dir, "d").code, GFS_EBUSY);
}

TEST_F(Freeze, it_lasts_while_it_is_asked_for_and_lapses_without_its_caller)
{
    ASSERT_EQ(Ask(), 0);
    JumpWall(25000);
    ASSERT_EQ(Ask(), 0);
    JumpWall(31000);
    EXPECT_EQ(edit.MakeDirectory(dir, "d").code, GFS_EBUSY);
    JumpWall(56000);
    EXPECT_EQ(edit.MakeDirectory(dir, "d").code, 0);
}

TEST_F(Freeze, a_refused_unmount_ends_only_its_own)
{
    Beat(1);
    ASSERT_EQ(edit.Create(dir, "open", 7).code, 0);
    ASSERT_EQ(Unmount(), GFS_EPRECONDITION);
    EXPECT_EQ(edit.MakeDirectory(dir, "d").code, 0);

    ASSERT_EQ(Ask(), 0);
    ASSERT_EQ(Unmount(), GFS_EPRECONDITION);
    EXPECT_EQ(edit.MakeDirectory(dir, "e").code, GFS_EBUSY);
}

} // namespace
