#include "tasks/pace.h"

#include <gtest/gtest.h>

namespace
{

int64_t Idle(void * /*arg*/)
{
    return GFS_TICKER_IDLE;
}

TEST(Pace, limits_many_small_reads_together_until_the_ticker_stops)
{
    gfsi_worker_pace pace{};
    const int64_t begin = gfs_clock_mono();

    ASSERT_EQ(0, gfs_ticker_start("pace", Idle, nullptr, &pace.ticker, nullptr));
    for (int i = 0; i <= 16; i++) {
        EXPECT_TRUE(gfsi_worker_pace_wait(&pace, 256U << 10));
    }
    EXPECT_GE(gfs_clock_mono() - begin, GFS_NS_PER_S / 16) << "4 MiB at 64 MiB/s";

    gfs_ticker_stop(pace.ticker);
    EXPECT_FALSE(gfsi_worker_pace_wait(&pace, 1));
    gfs_ticker_free(pace.ticker);
}

} // namespace
