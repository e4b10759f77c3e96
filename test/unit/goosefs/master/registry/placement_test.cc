extern "C" {
#include "registry/placement_priv.h"
}

#include <gtest/gtest.h>

#include <vector>

namespace
{

class Placement : public ::testing::Test
{
  protected:
    void SetUp() override
    {
        ASSERT_EQ(0, gfsi_master_placement_new(1000, &placement_));
    }
    void TearDown() override
    {
        gfsi_master_placement_free(placement_);
    }
    void Beat(uint64_t worker, uint64_t host, uint64_t gib, int64_t now_ms = 0, int64_t room = -1)
    {
        Goosefs__V1__TierInfo tier = GOOSEFS__V1__TIER_INFO__INIT;
        Goosefs__V1__TierInfo *tiers[] = {&tier};
        Goosefs__V1__WorkerInfo info = GOOSEFS__V1__WORKER_INFO__INIT;

        tier.capacity = gib << 30;
        info.id = worker;
        info.tiers = tiers;
        info.n_tiers = 1;
        info.room = room >= 0 ? static_cast<uint64_t>(room) : tier.capacity;
        gfsi_master_placement_beat(placement_, &info, host, now_ms);
    }
    std::vector<uint64_t> Choose(uint64_t host, size_t want, std::vector<uint64_t> has = {},
                                 int64_t now_ms = 0)
    {
        size_t n = has.size();

        has.resize(n + want);
        gfsi_master_placement_choose(placement_, host, want, now_ms, has.data(), &n);
        has.resize(n);
        return has;
    }

    gfsi_master_placement *placement_ = nullptr;
};

using Workers = std::vector<uint64_t>;

} // namespace

TEST_F(Placement, only_a_live_worker_that_stays_and_lacks_the_file_can_be_chosen)
{
    const uint64_t holder = 1;

    Beat(1, 100, 10);
    EXPECT_FALSE(gfsi_master_placement_can_choose(placement_, &holder, 1, 0));
    Beat(2, 200, 10);
    EXPECT_TRUE(gfsi_master_placement_can_choose(placement_, &holder, 1, 0));
    EXPECT_FALSE(gfsi_master_placement_can_choose(placement_, &holder, 1, 2000));
    gfsi_master_placement_decommission(placement_, 2, true);
    EXPECT_FALSE(gfsi_master_placement_can_choose(placement_, &holder, 1, 0));
}

// Its quota promises more than there is.
TEST_F(Placement, a_worker_whose_disk_is_full_is_the_last_choice)
{
    Beat(1, 100, 50, 0, 1 << 20);
    Beat(2, 200, 10, 0, int64_t{10} << 30);
    Beat(3, 300, 40, 0, int64_t{5} << 30);
    EXPECT_EQ((Workers{2, 3}), Choose(100, 2)) << "also for a writer on its host";
    EXPECT_EQ((Workers{2, 3, 1}), Choose(100, 3));
}

TEST_F(Placement, among_caches_without_unused_space_the_evictable_space_decides)
{
    Beat(1, 100, 0, 0, int64_t{1} << 30);
    Beat(2, 200, 0, 0, int64_t{50} << 30);
    EXPECT_EQ((Workers{2}), Choose(0, 1));
}

TEST_F(Placement, a_burst_between_two_heartbeats_is_spread_to_its_end)
{
    int files[3] = {};

    for (uint64_t worker = 1; worker <= 3; worker++) {
        Beat(worker, 100 * worker, 1);
    }
    for (int i = 0; i < 300; i++) {
        files[Choose(0, 1).at(0) - 1]++;
    }
    for (int n : files) {
        EXPECT_EQ(n, 100);
    }
}

TEST_F(Placement, the_second_copy_is_on_another_host)
{
    Beat(1, 100, 50);
    Beat(2, 100, 60);
    Beat(3, 200, 10);
    EXPECT_EQ((Workers{2, 3}), Choose(100, 2));
    EXPECT_EQ((Workers{3, 2}), Choose(200, 2));
    EXPECT_EQ((Workers{2, 3, 1}), Choose(100, 5)) << "one host with two is better than a copy less";
}

TEST_F(Placement, what_takes_the_place_of_a_lost_copy_is_on_another_host_too)
{
    Beat(1, 100, 50);
    Beat(2, 100, 60);
    Beat(3, 200, 10);
    Beat(4, 300, 20);
    EXPECT_EQ((Workers{1, 4}), Choose(100, 1, {1}));
}

TEST_F(Placement, a_silent_worker_gets_nothing)
{
    Beat(1, 100, 50);
    Beat(2, 200, 50, 900);
    EXPECT_EQ((Workers{2}), Choose(100, 2, {}, 1500));
}

TEST_F(Placement, a_worker_that_may_be_dead_comes_last)
{
    Beat(1, 100, 50, 5000);
    Beat(2, 200, 90, 5000);
    Beat(3, 300, 10, 5000);
    gfsi_master_placement_failed(placement_, 2, 5100);
    EXPECT_EQ((Workers{1, 3, 2}), Choose(100, 3, {}, 5200)) << "a client could not reach it";
    Beat(2, 200, 90, 5300);
    EXPECT_EQ((Workers{1, 2}), Choose(100, 2, {}, 5400)) << "it is back";
}

TEST_F(Placement, a_new_worker_takes_the_place_of_one_that_is_long_gone)
{
    constexpr int64_t kHour = int64_t{3600} * 1000;

    Beat(1, 100, 10, 0);
    Beat(2, 200, 10, 2 * kHour);
    Beat(3, 300, 10, 25 * kHour);
    EXPECT_FALSE(gfsi_master_placement_heard(placement_, 1, 0));
    EXPECT_TRUE(gfsi_master_placement_heard(placement_, 2, 0));
    EXPECT_EQ(Choose(100, 2, {}, 25 * kHour), Workers{3});
}
