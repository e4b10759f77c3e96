#include <gfs/base/spin.h>

#include <sys/eventfd.h>
#include <unistd.h>

#include <gtest/gtest.h>

#include <gfs/base/clock.h>

#include "support/eventually.h"

namespace
{

class Spin : public testing::Test
{
  protected:
    ~Spin() override
    {
        close(ready_);
        close(silent_);
    }

    int ready_ = eventfd(1, EFD_CLOEXEC), silent_ = eventfd(0, EFD_CLOEXEC);
    gfs_spin spin_ = {200 * GFS_NS_PER_US, false, 0};
};

TEST_F(Spin, WhatIsThereIsFound)
{
    for (int i = 0; i < 1000; i++) {
        ASSERT_TRUE(gfs_spin_for_input(&spin_, ready_));
    }
}

TEST_F(Spin, WaitsInVainLeadToARestThatEnds)
{
    while (spin_.rest_until <= gfs_clock_mono()) {
        ASSERT_FALSE(gfs_spin_for_input(&spin_, silent_));
    }
    const int64_t until = spin_.rest_until;
    EXPECT_LE(until, gfs_clock_mono() + GFS_NS_PER_S);
    ASSERT_TRUE(Eventually([&] { return gfs_spin_for_input(&spin_, ready_); }));
    EXPECT_GE(gfs_clock_mono(), until);
}

TEST_F(Spin, LongWaitsTakeLittleTime)
{
    const int64_t end = gfs_clock_mono() + 200 * GFS_NS_PER_MS;
    int polls = 0;
    while (gfs_clock_mono() < end) {
        const int64_t before = spin_.rest_until;
        ASSERT_FALSE(gfs_spin_for_input(&spin_, silent_));
        polls += spin_.rest_until != before ? 1 : 0;
    }
    EXPECT_GE(polls, 1);
    EXPECT_LE(polls, 72) << "2 % of the time, and the credit";
}

TEST_F(Spin, NobodyPollsIfItIsOffOrAnotherThreadDoes)
{
    spin_.taken = true;
    EXPECT_FALSE(gfs_spin_for_input(&spin_, ready_));
    spin_ = {};
    EXPECT_FALSE(gfs_spin_for_input(&spin_, ready_));
}

TEST_F(Spin, AnHourIsNotWaitedFor)
{
    spin_.ns = 3600 * GFS_NS_PER_S;
    EXPECT_FALSE(gfs_spin_for_input(&spin_, silent_));
}

} // namespace
