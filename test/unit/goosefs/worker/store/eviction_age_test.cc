#include <gtest/gtest.h>

extern "C" {
#include "store/eviction_age.h"
}

namespace
{

constexpr int64_t kMinute = 60000;

TEST(Kept, TellsHowLongAgoTheLastUseOfWhatIsEvictedWas)
{
    gfsi_worker_kept kept = {};
    for (int64_t minute = 1; minute <= 20; minute++) {
        gfsi_worker_kept_note(&kept, static_cast<uint64_t>(minute * 100), minute * kMinute);
        gfsi_worker_kept_note(&kept, UINT64_MAX, minute * kMinute + 1); // one a minute is enough
    }
    gfsi_worker_kept_evicted(&kept, 850, 20 * kMinute); // used between the 8th and the 9th minute
    EXPECT_EQ(gfsi_worker_kept_s(&kept, 20 * kMinute), 12 * 60 + 1u);
    EXPECT_EQ(gfsi_worker_kept_s(&kept, 31 * kMinute), 0u) << "nothing is evicted any more";
}

TEST(Kept, SaysNothingOfWhatWasNotUsedForAnHour)
{
    gfsi_worker_kept kept = {};
    EXPECT_EQ(gfsi_worker_kept_s(&kept, kMinute), 0u);
    gfsi_worker_kept_evicted(&kept, 5, kMinute);
    EXPECT_EQ(gfsi_worker_kept_s(&kept, kMinute), 0u) << "it was used before the start";
    for (int64_t minute = 1; minute <= 200; minute++) {
        gfsi_worker_kept_note(&kept, static_cast<uint64_t>(minute), minute * kMinute);
    }
    gfsi_worker_kept_evicted(&kept, 100, 200 * kMinute);
    EXPECT_EQ(gfsi_worker_kept_s(&kept, 200 * kMinute), 0u);
    gfsi_worker_kept_evicted(&kept, 142, 200 * kMinute);
    EXPECT_EQ(gfsi_worker_kept_s(&kept, 200 * kMinute), 59 * 60 + 1u);
}

} // namespace
