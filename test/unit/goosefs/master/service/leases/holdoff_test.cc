// How long a recalled directory stays without a delegation.
#include <gtest/gtest.h>

extern "C" {
#include "service/leases/holdoff_priv.h"
}

namespace
{

constexpr uint64_t kDir = 7;

class Holdoff : public testing::Test
{
  protected:
    // Returns the hold-off that follows, and lets it pass.
    int64_t Recall(int requests = 1, int64_t takes_ms = 5)
    {
        for (int i = 0; i < requests; i++) {
            gfsi_master_holdoff_recall(&table, now_ms, kDir);
        }
        now_ms += takes_ms;
        EXPECT_FALSE(gfsi_master_holdoff_admit(&table, now_ms, kDir));
        EXPECT_TRUE(gfsi_master_holdoff_admit(&table, now_ms, kDir + GFSI_HOLDOFF_DIRS));
        gfsi_master_holdoff_resume(&table, now_ms, kDir);

        const int64_t from_ms = now_ms;
        while (!gfsi_master_holdoff_admit(&table, now_ms, kDir)) {
            now_ms++;
        }
        return now_ms - from_ms;
    }

    gfsi_master_holdoffs table = {};
    int64_t now_ms = 1;
};

TEST_F(Holdoff, stays_short_for_a_reader_that_polls_each_second)
{
    for (int i = 1; i < 20; i++) {
        now_ms = INT64_C(1000) * i;
        EXPECT_EQ(Recall(), 100);
    }
}

TEST_F(Holdoff, doubles_while_recalls_follow_each_other)
{
    for (const int64_t length_ms : {100, 200, 400, 800, 1600, 3200, 6400, 10'000, 10'000}) {
        EXPECT_EQ(Recall(), length_ms);
        now_ms += 200;
    }
    now_ms += 200;
    EXPECT_EQ(Recall(), 100);
}

TEST_F(Holdoff, doubles_for_a_slow_writer_whose_delegations_are_recalled_at_once)
{
    for (const int64_t length_ms : {100, 200, 400}) {
        now_ms += 900;
        ASSERT_TRUE(gfsi_master_holdoff_admit(&table, now_ms, kDir));
        EXPECT_EQ(Recall(), length_ms);
    }
    now_ms += 2000;
    ASSERT_TRUE(gfsi_master_holdoff_admit(&table, now_ms, kDir));
    EXPECT_EQ(Recall(), 100);
}

TEST_F(Holdoff, follows_a_slow_recall_once_however_many_requests_waited)
{
    EXPECT_EQ(Recall(16, 3000), 100);
}

} // namespace
