// How many requests a host gets, without a network.
#include <algorithm>
#include <vector>

#include <gtest/gtest.h>

extern "C" {
#include "http/pace.h"
}

namespace
{

class HttpPace : public testing::Test
{
  protected:
    void SetUp() override
    {
        gfsi_http_pace_widen(&pace_, 16);
    }

    // As many as may be, at a time.
    size_t Round(gfsi_http_outcome outcome)
    {
        std::vector<uint64_t> numbers;

        while (gfsi_http_pace_free(&pace_)) {
            numbers.push_back(gfsi_http_pace_begin(&pace_));
        }
        for (uint64_t number : numbers) {
            gfsi_http_pace_end(&pace_, number, outcome);
        }
        return numbers.size();
    }

    gfsi_http_pace pace_ = {};
};

TEST_F(HttpPace, AnOverloadedHostGetsHalfAndThenSlowlyMore)
{
    EXPECT_EQ(16u, Round(GFSI_HTTP_SERVED));
    EXPECT_EQ(16u, Round(GFSI_HTTP_OVERLOADED)); // sixteen refusals, one reason
    EXPECT_EQ(8u, Round(GFSI_HTTP_FAILED));
    EXPECT_EQ(8u, Round(GFSI_HTTP_SERVED));
    EXPECT_LE(Round(GFSI_HTTP_SERVED), 9u);
    for (int i = 0; i < 10; i++) {
        Round(GFSI_HTTP_SERVED);
    }
    EXPECT_EQ(16u, Round(GFSI_HTTP_SERVED));
    for (int i = 0; i < 10; i++) {
        Round(GFSI_HTTP_OVERLOADED);
    }
    EXPECT_EQ(1u, Round(GFSI_HTTP_SERVED)) << "never none";
}

TEST_F(HttpPace, AnotherMountMayRaiseTheMaximum)
{
    gfsi_http_pace_widen(&pace_, 128);
    EXPECT_EQ(128u, Round(GFSI_HTTP_SERVED));
}

// Callers above repeat too: while a host is down, each of their tries is one request.
TEST_F(HttpPace, RepeatsEndWhileNothingIsServed)
{
    int repeats = 0;

    while (gfsi_http_pace_repeat(&pace_)) {
        repeats++;
    }
    EXPECT_EQ(GFSI_HTTP_REPEATS_MAX, repeats);
    Round(GFSI_HTTP_FAILED);
    EXPECT_FALSE(gfsi_http_pace_repeat(&pace_));
    Round(GFSI_HTTP_SERVED);
    EXPECT_TRUE(gfsi_http_pace_repeat(&pace_));
}

// A token bucket of 50 requests a second, which answers within a millisecond.
TEST_F(HttpPace, ARateLimitIsMetWithoutGivingUpARequest)
{
    double tokens = 10;
    int served = 0, refused = 0;

    for (double now = 0; now < 100;) {
        const double step = std::max(1e-3, static_cast<double>(pace_.gap_ns) / 1e9);

        now += step;
        tokens = std::min(10.0, tokens + 50 * step);
        const bool serves = tokens >= 1;
        gfsi_http_pace_end(&pace_, gfsi_http_pace_begin(&pace_),
                           serves ? GFSI_HTTP_SERVED : GFSI_HTTP_OVERLOADED);
        ASSERT_TRUE(serves || gfsi_http_pace_repeat(&pace_));
        tokens -= serves ? 1 : 0;
        ++(serves ? served : refused);
    }
    EXPECT_GT(served, 4900);
    EXPECT_LT(refused, served / 2);
    for (int i = 0; i < 10; i++) {
        Round(GFSI_HTTP_SERVED);
    }
    EXPECT_EQ(pace_.gap_ns, 0) << "the limit is gone";
}

TEST_F(HttpPace, RefusalsThatDoNotDependOnTheRateEndTheGap)
{
    pace_.gap_ns = 1000000;
    for (int i = 1; i < 1000; i++) {
        gfsi_http_pace_end(&pace_, gfsi_http_pace_begin(&pace_),
                           i % 3 != 0 ? GFSI_HTTP_SERVED : GFSI_HTTP_OVERLOADED);
    }
    EXPECT_EQ(pace_.gap_ns, 0);
}

TEST_F(HttpPace, AHostThatOnlyRefusesIsDown)
{
    int repeats = 0;

    Round(GFSI_HTTP_SERVED);
    do {
        Round(GFSI_HTTP_OVERLOADED);
        ASSERT_LT(repeats++, 2 * GFSI_HTTP_REPEATS_MAX);
    } while (gfsi_http_pace_repeat(&pace_));
    EXPECT_EQ(pace_.gap_ns, 0) << "callers would queue up for their errors";
}

} // namespace
