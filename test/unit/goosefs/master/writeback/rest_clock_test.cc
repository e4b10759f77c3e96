#include <algorithm>
#include <vector>

#include <gtest/gtest.h>

extern "C" {
#include "writeback/rest_clock_priv.h"
}

namespace
{

// One change at each of `changes`, and a call at each step. Returns how long each change has rested.
std::vector<int64_t> Rests(int64_t rest_ms, const std::vector<int64_t> &changes)
{
    const int64_t step_ms = gfsi_master_rest_step_ms(rest_ms);
    gfsi_master_rest_clock clock = {};
    std::vector<int64_t> rests;
    size_t applied = 0;

    for (int64_t now = changes.front(); now < changes.back() + 40 * step_ms; now += step_ms) {
        while (applied < changes.size() && changes[applied] <= now) {
            applied++;
        }

        const uint64_t rested =
            gfsi_master_rest_clock_advance(&clock, rest_ms, applied, changes[applied - 1], now);

        EXPECT_LT(clock.n, size_t{GFSI_REST_SAMPLES});
        while (rests.size() < rested) {
            rests.push_back(now - changes[rests.size()]);
        }
    }

    EXPECT_EQ(clock.n, 0U);
    EXPECT_EQ(rests.size(), changes.size());
    return rests;
}

std::vector<int64_t> Burst(int64_t length_ms, int64_t each_ms)
{
    std::vector<int64_t> changes;

    for (int64_t ms = 0; ms <= length_ms; ms += each_ms) {
        changes.push_back(5000 + ms);
    }

    return changes;
}

TEST(RestClock, a_single_change_rests_once)
{
    EXPECT_EQ(Rests(1000, {5000}), std::vector<int64_t>{1000});
}

TEST(RestClock, a_short_burst_is_written_back_when_it_has_ended)
{
    EXPECT_EQ(Rests(1000, Burst(1400, 40)).front(), 1500);
}

TEST(RestClock, a_long_burst_holds_no_change_for_more_than_two_rests)
{
    for (const int64_t rest_ms : {10, 1000, 60000}) {
        for (const int64_t rested : Rests(rest_ms, Burst(10 * rest_ms, 1 + rest_ms / 30))) {
            ASSERT_GE(rested, rest_ms);
            ASSERT_LE(rested, 2 * rest_ms);
        }
    }
}

TEST(RestClock, calls_in_quick_succession_do_not_fill_the_samples)
{
    gfsi_master_rest_clock clock = {};

    for (int64_t now = 0; now < 5000; now++) {
        const auto applied = static_cast<uint64_t>(now) + 1;

        ASSERT_LE(gfsi_master_rest_clock_advance(&clock, 19, applied, now, now) + 19,
                  std::max<uint64_t>(applied, 19));
        ASSERT_LT(clock.n, size_t{GFSI_REST_SAMPLES});
    }
}

} // namespace
