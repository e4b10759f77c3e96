#include <atomic>
#include <functional>
#include <utility>

#include <gtest/gtest.h>

#include <gfs/base/clock.h>
#include <gfs/base/ticker.h>

#include "support/eventually.h"

namespace
{

class Ticker : public testing::Test
{
  protected:
    void TearDown() override
    {
        gfs_ticker_free(ticker_);
    }

    void start(std::function<int64_t()> tick)
    {
        tick_ = std::move(tick);
        ASSERT_EQ(gfs_ticker_start(
                      "test", [](void *self) { return static_cast<Ticker *>(self)->tick_(); }, this,
                      &ticker_, nullptr),
                  0);
    }

    gfs_ticker *ticker_ = nullptr;
    std::function<int64_t()> tick_;
    std::atomic<int> calls_{0};
};

TEST_F(Ticker, pauses_as_long_as_the_call_asks)
{
    const int64_t began = gfs_clock_mono();

    start([this] { return ++calls_ < 4 ? 5 * GFS_NS_PER_MS : GFS_TICKER_IDLE; });
    ASSERT_TRUE(Eventually([this] { return calls_ == 4; }));
    EXPECT_GE(gfs_clock_mono() - began, 15 * GFS_NS_PER_MS);
}

TEST_F(Ticker, wakes_during_a_call_bring_one_more_call_even_if_the_call_sleeps)
{
    start([this] {
        if (++calls_ == 1) {
            gfs_ticker_wake(ticker_);
            gfs_ticker_wake(ticker_);
            gfs_ticker_sleep(ticker_, GFS_NS_PER_MS);
        }
        return GFS_TICKER_IDLE;
    });
    ASSERT_TRUE(Eventually([this] { return calls_ >= 2; }));
    gfs_ticker_stop(ticker_);
    EXPECT_EQ(calls_, 2);
}

TEST_F(Ticker, a_stop_ends_a_sleep_and_no_call_follows)
{
    start([this] {
        calls_++;
        EXPECT_FALSE(gfs_ticker_sleep(ticker_, GFS_TICKER_IDLE));
        return 0;
    });
    ASSERT_TRUE(Eventually([this] { return calls_ == 1; }));
    gfs_ticker_stop(ticker_);
    gfs_ticker_wake(ticker_);
    gfs_ticker_stop(ticker_);
    EXPECT_EQ(calls_, 1);
}

} // namespace
