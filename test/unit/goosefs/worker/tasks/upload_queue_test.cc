// Whose upload a worker begins next.
#include <deque>

#include <gtest/gtest.h>

extern "C" {
#include "tasks/upload_queue.h"
}

namespace
{

class Turns : public testing::Test
{
  protected:
    Turns()
    {
        gfsi_worker_turns_init(&list_);
    }
    void TearDown() override
    {
        for (gfsi_worker_turn &turn : all_) {
            if (turn.share != nullptr) {
                End(&turn);
            }
        }
        EXPECT_TRUE(TAILQ_EMPTY(&list_.shares));
        for (const unsigned running : list_.running) {
            EXPECT_EQ(running, 0U);
        }
    }
    gfsi_worker_turn *Add(uint64_t share, gfsi_worker_turn_size size = GFSI_TURN_SMALL)
    {
        EXPECT_TRUE(gfsi_worker_turns_add(&list_, &all_.emplace_back(), share, mount_, size));
        return &all_.back();
    }
    void AddMany(int n, uint64_t share, gfsi_worker_turn_size size = GFSI_TURN_SMALL)
    {
        for (int i = 0; i < n; i++) {
            Add(share, size);
        }
    }
    gfsi_worker_turn *Take()
    {
        const gfsi_worker_spare spare = {
            [](void *arg, const gfsi_worker_turn *) { return *static_cast<bool *>(arg); }, &spare_};

        return gfsi_worker_turns_take(&list_, &spare);
    }
    int TakeAll()
    {
        int n = 0;
        for (; Take() != nullptr; n++) {
        }
        return n;
    }
    void End(gfsi_worker_turn *turn)
    {
        gfsi_worker_turns_remove(&list_, turn);
    }

    bool spare_ = true;
    uint32_t mount_ = 1;
    gfsi_worker_turns list_;
    std::deque<gfsi_worker_turn> all_;
};

TEST_F(Turns, AHungOriginLeavesEachOtherMountOneUploadOfEachSize)
{
    for (const auto size : {GFSI_TURN_LARGE, GFSI_TURN_SMALL, GFSI_TURN_TINY}) {
        for (uint64_t share = 1; share <= 3; share++) {
            AddMany(50, share, size);
        }
        TakeAll();
    }
    ASSERT_EQ(list_.running[GFSI_TURN_TINY], unsigned{GFSI_TURNS_MAX});

    mount_ = 2;
    spare_ = false;
    for (const auto size : {GFSI_TURN_TINY, GFSI_TURN_SMALL, GFSI_TURN_LARGE}) {
        const gfsi_worker_turn *first = Add(4, size);

        Add(5, size);
        EXPECT_EQ(TakeAll(), 1);
        EXPECT_TRUE(first->runs || all_.back().runs);
    }
    for (mount_ = 3; mount_ < 10; mount_++) {
        Add(10 + mount_);
    }
    TakeAll();
    EXPECT_EQ(list_.running[GFSI_TURN_TINY], unsigned{GFSI_TURNS_MAX + GFSI_TURNS_RESERVE});
}

TEST_F(Turns, LargeFilesLeaveThreadsForSmallOnes)
{
    for (uint64_t share = 1; share <= 9; share++) {
        AddMany(100, share, GFSI_TURN_LARGE);
    }
    EXPECT_EQ(TakeAll(), GFSI_TURNS_LARGE);
    Add(1);
    gfsi_worker_turn *small = Take();
    ASSERT_NE(small, nullptr);
    EXPECT_EQ(small->size, GFSI_TURN_SMALL);
}

TEST_F(Turns, LargeFilesOfOneLeaveThreadsForThoseOfOthers)
{
    AddMany(100, 1, GFSI_TURN_LARGE);
    EXPECT_EQ(TakeAll(), GFSI_TURNS_OF_ONE);
    AddMany(100, 2, GFSI_TURN_LARGE);
    EXPECT_EQ(TakeAll(), GFSI_TURNS_OF_ONE);
}

TEST_F(Turns, SmallFilesOfOneLeaveThreadsForThoseOfOthers)
{
    AddMany(100, 1);
    EXPECT_EQ(TakeAll(), GFSI_TURNS_BULKY_SHARE);
    gfsi_worker_turn *other = Add(2);
    EXPECT_EQ(Take(), other);
}

TEST_F(Turns, TinyFilesOfOneLeaveThreadsForThoseOfOthers)
{
    AddMany(100, 1, GFSI_TURN_TINY);
    EXPECT_EQ(TakeAll(), GFSI_TURNS_SHARE);
    AddMany(100, 2, GFSI_TURN_TINY);
    EXPECT_EQ(TakeAll(), GFSI_TURNS_MAX - GFSI_TURNS_SHARE);
}

TEST_F(Turns, OnlyTinyFilesGetTheLastThreads)
{
    for (uint64_t share = 1; share <= 9; share++) {
        AddMany(10, share);
    }
    EXPECT_EQ(TakeAll(), GFSI_TURNS_BULKY);
    AddMany(100, 1, GFSI_TURN_TINY);
    EXPECT_EQ(TakeAll(), GFSI_TURNS_MAX - GFSI_TURNS_BULKY);
}

TEST_F(Turns, WithoutSpareConnectionsTinyFilesHaveTheLimitsOfOthers)
{
    spare_ = false;
    AddMany(100, 1, GFSI_TURN_TINY);
    EXPECT_EQ(TakeAll(), GFSI_TURNS_BULKY_SHARE);
    AddMany(100, 2, GFSI_TURN_TINY);
    EXPECT_EQ(TakeAll(), GFSI_TURNS_BULKY - GFSI_TURNS_BULKY_SHARE);
    gfsi_worker_turn *large = Add(1, GFSI_TURN_LARGE);
    EXPECT_EQ(Take(), large);
}

TEST(TurnSize, FollowsTheLength)
{
    EXPECT_EQ(gfsi_worker_turn_size_of(GFSI_TINY), GFSI_TURN_TINY);
    EXPECT_EQ(gfsi_worker_turn_size_of(GFSI_TINY + 1), GFSI_TURN_SMALL);
    EXPECT_EQ(gfsi_worker_turn_size_of(GFSI_LARGE), GFSI_TURN_SMALL);
    EXPECT_EQ(gfsi_worker_turn_size_of(GFSI_LARGE + 1), GFSI_TURN_LARGE);
}

TEST_F(Turns, ThoseWhoHaveFewerOnTheirWayComeFirst)
{
    AddMany(3, 1);
    ASSERT_NE(Take(), nullptr);
    gfsi_worker_turn *other = Add(2);
    EXPECT_EQ(Take(), other);
}

TEST_F(Turns, FilesWithLargeHolesGoOneByOneAndTheirOwnersTakeTurns)
{
    AddMany(3, 1, GFSI_TURN_HOLLOW);
    gfsi_worker_turn *other = Add(2, GFSI_TURN_HOLLOW);
    gfsi_worker_turn *first = Take();
    ASSERT_NE(first, nullptr);
    EXPECT_EQ(Take(), nullptr);
    End(first);
    EXPECT_EQ(Take(), other);
}

TEST_F(Turns, AFileThatTurnsOutToHaveLargeHolesWaitsForTheOneBefore)
{
    gfsi_worker_turn *a = Add(1, GFSI_TURN_LARGE);
    gfsi_worker_turn *b = Add(2, GFSI_TURN_LARGE);
    ASSERT_EQ(TakeAll(), 2);
    EXPECT_TRUE(gfsi_worker_turns_is_hollow(&list_, a));
    EXPECT_FALSE(gfsi_worker_turns_is_hollow(&list_, b));
    gfsi_worker_turns_requeue(&list_, b);
    EXPECT_EQ(Take(), nullptr);
    End(a);
    EXPECT_EQ(Take(), b);
}

TEST_F(Turns, WhatIsNotWantedAnyMoreEndsBeforeOthersBegin)
{
    AddMany(3, 1, GFSI_TURN_LARGE);
    gfsi_worker_turn *stopped = Add(1, GFSI_TURN_LARGE);
    gfsi_worker_turns_hurry(&list_, stopped);
    EXPECT_EQ(Take(), stopped);
}

TEST_F(Turns, FilesOfOneShareRunInTheirOrderWhateverTheirSize)
{
    for (const auto size : {GFSI_TURN_LARGE, GFSI_TURN_TINY, GFSI_TURN_SMALL, GFSI_TURN_TINY}) {
        Add(1, size);
    }
    for (gfsi_worker_turn &turn : all_) {
        EXPECT_EQ(Take(), &turn);
    }
}

TEST(Share, IsOfAUserOnAClient)
{
    const uint64_t client = UINT64_C(7) << 32;
    const uint64_t one = gfsi_worker_share(client | 1, 1, true, 1000);
    EXPECT_EQ(gfsi_worker_share(client | 2, 1, true, 1000), one);
    EXPECT_NE(gfsi_worker_share(client | 1, 1, true, 1001), one);
    EXPECT_NE(gfsi_worker_share(client | 1, 2, true, 1000), one);
    EXPECT_NE(gfsi_worker_share((UINT64_C(8) << 32) | 1, 1, true, 1000), one);
    EXPECT_NE(gfsi_worker_share(client | 1, 1, false, 0),
              gfsi_worker_share(client | 1, 1, true, 0));
}

} // namespace
