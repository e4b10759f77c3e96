// A caller that asks for a lot waits for itself.
#include <atomic>
#include <semaphore.h>

#include <gtest/gtest.h>

#include <gfs/base/pool.h>

#include "support/eventually.h"

namespace
{

class Pool : public testing::Test
{
  protected:
    void SetUp() override
    {
        sem_init(&go_on_, 0, 0);
    }
    void TearDown() override
    {
        for (int i = 0; i < 1000; i++) {
            sem_post(&go_on_);
        }
        gfs_pool_free(pool_);
        sem_destroy(&go_on_);
    }
    void Make(unsigned threads, size_t queue, bool shares, bool is_quick = false,
              bool on_demand = false)
    {
        const gfs_pool_opts opts = {"test",   threads,   queue,         shares,
                                    is_quick, on_demand, share_threads_};
        ASSERT_EQ(gfs_pool_new(&opts, &pool_), 0);
    }
    // A task that lasts until the end of the test.
    int Block(uint64_t caller)
    {
        return gfs_pool_submit(
            pool_, caller,
            [](void *arg) {
                auto *self = static_cast<Pool *>(arg);
                self->blocked_++;
                sem_wait(&self->go_on_);
                self->ended_++;
            },
            this);
    }
    int Quick(uint64_t caller)
    {
        return gfs_pool_submit(
            pool_, caller, [](void *arg) { static_cast<Pool *>(arg)->quick_++; }, this);
    }
    unsigned share_threads_ = 0;
    gfs_pool *pool_ = nullptr;
    sem_t go_on_;
    std::atomic<int> blocked_{0}, ended_{0}, quick_{0};
};

TEST_F(Pool, SmallSharesLeaveThreadsBesideSeveralBlockedCallers)
{
    share_threads_ = 2;
    Make(8, 100, true, false, true);
    for (uint64_t i = 0; i < 30; i++) {
        ASSERT_EQ(Block(1 + i % 3), 0);
    }
    ASSERT_EQ(Quick(4), 0);
    EXPECT_TRUE(Eventually([&] { return quick_ == 1 && blocked_ == 6; }));
}

TEST_F(Pool, LeavesOthersHalfOfTheThreads)
{
    Make(4, 100, true);
    for (int i = 0; i < 10; i++) {
        ASSERT_EQ(Block(1), 0);
    }
    ASSERT_EQ(Quick(2), 0);
    EXPECT_TRUE(Eventually([&] { return quick_ == 1; }));
    EXPECT_TRUE(Eventually([&] { return blocked_ == 2; }));
    ASSERT_EQ(Block(2), 0);
    EXPECT_TRUE(Eventually([&] { return blocked_ == 3; }));
    ASSERT_EQ(Quick(0), 0);
    EXPECT_TRUE(Eventually([&] { return quick_ == 2; }));
    EXPECT_EQ(blocked_, 3);
}

TEST_F(Pool, LeavesOthersRoomInTheQueue)
{
    Make(2, 8, true);
    ASSERT_EQ(Block(1), 0);
    ASSERT_TRUE(Eventually([&] { return blocked_ == 1; }));
    EXPECT_EQ(Block(1), 0);
    EXPECT_EQ(Block(1), 0);
    EXPECT_EQ(Block(1), GFS_EBUSY);
    EXPECT_EQ(Quick(2), 0);
    EXPECT_TRUE(Eventually([&] { return quick_ == 1; }));
}

TEST_F(Pool, WithoutSharesOneMayHaveAll)
{
    Make(2, 8, false);
    for (int i = 0; i < 2; i++) {
        ASSERT_EQ(Block(1), 0);
    }
    ASSERT_TRUE(Eventually([&] { return blocked_ == 2; }));
    for (int i = 0; i < 8; i++) {
        EXPECT_EQ(Block(1), 0);
    }
    EXPECT_EQ(Quick(2), GFS_EBUSY);
}

TEST_F(Pool, AThreadThatIsAwakeDoesShortTasks)
{
    Make(4, 100, false, true);
    ASSERT_EQ(Quick(0), 0);
    EXPECT_TRUE(Eventually([&] { return quick_ == 1; }));
    // Long ones leave threads for the others.
    for (int i = 1; i <= 3; i++) {
        ASSERT_EQ(Block(1), 0);
        ASSERT_EQ(Quick(0), 0);
        EXPECT_TRUE(Eventually([&] { return blocked_ == i && quick_ == 1 + i; }));
    }
}

TEST_F(Pool, ManyShortTasksHaveAllThreads)
{
    Make(4, 100, false, true);
    for (int i = 0; i < 60; i++) {
        ASSERT_EQ(Block(0), 0);
    }
    EXPECT_TRUE(Eventually([&] { return blocked_ == 4; }));
}

TEST_F(Pool, ThreadsOnDemandGrowToTheLimit)
{
    Make(4, 100, false, false, true);
    for (int i = 0; i < 6; i++) {
        ASSERT_EQ(Block(0), 0);
    }
    ASSERT_TRUE(Eventually([&] { return blocked_ >= 4; }));
    EXPECT_EQ(blocked_, 4);
    sem_post(&go_on_);
    EXPECT_TRUE(Eventually([&] { return blocked_ == 5; }));
}

TEST_F(Pool, RunsWhatWaitsBeforeItEnds)
{
    Make(4, 100, true);
    for (int i = 0; i < 20; i++) {
        ASSERT_EQ(Block(1), 0);
        ASSERT_EQ(Block(2), 0);
        sem_post(&go_on_);
        sem_post(&go_on_);
    }
    gfs_pool_free(pool_);
    pool_ = nullptr;
    EXPECT_EQ(ended_, 40);
}

} // namespace
