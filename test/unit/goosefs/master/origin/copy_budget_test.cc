// Admission of large copies to a mount's connections.
#include <gtest/gtest.h>

#include <thread>

extern "C" {
#include "origin/copy_budget_priv.h"
}

namespace
{

constexpr uint64_t kGiB = uint64_t{1} << 30;

class CopyBudget : public testing::Test
{
  protected:
    void TearDown() override
    {
        gfsi_master_copy_budget_fini(&budget_);
    }

    void Begin(unsigned connections, uint64_t part = kGiB)
    {
        gfsi_master_copy_budget_init(&budget_, connections, part, 8);
    }

    uint64_t Read(const uint64_t &field)
    {
        pthread_mutex_lock(&budget_.mutex);
        const uint64_t value = field;
        pthread_mutex_unlock(&budget_.mutex);
        return value;
    }

    // Returns once the caller is admitted or waits.
    std::thread Take(uint64_t size)
    {
        const uint64_t before = Read(budget_.arrived);
        std::thread thread(gfsi_master_copy_budget_take, &budget_, size, 0);

        while (Read(budget_.arrived) == before) {
            std::this_thread::yield();
        }
        return thread;
    }

    gfsi_master_copy_budget budget_{};
};

TEST_F(CopyBudget, LargeCopiesWaitInOrderAndSmallOnesPass)
{
    Begin(8);
    Take(3 * kGiB).join();
    std::thread two_parts = Take(kGiB + 1);
    std::thread one_part = Take(kGiB);
    EXPECT_EQ(0u, gfsi_master_copy_budget_take(&budget_, 1 << 20, 0));
    EXPECT_EQ(1u, Read(budget_.admitted));

    gfsi_master_copy_budget_give(&budget_, 3);
    two_parts.join();
    one_part.join();
    EXPECT_EQ(3u, budget_.used);
}

TEST_F(CopyBudget, OneConnectionStillCopiesAnyObject)
{
    Begin(1);
    EXPECT_EQ(0u, budget_.spare_threads);
    EXPECT_EQ(8u, gfsi_master_copy_budget_take(&budget_, 5000 * kGiB, 0));
}

TEST_F(CopyBudget, SmallPartsAndFailedAttemptsWeighMore)
{
    Begin(64, kGiB / 16);
    EXPECT_EQ(4u, gfsi_master_copy_budget_take(&budget_, kGiB / 4, 0));
    EXPECT_EQ(16u, gfsi_master_copy_budget_take(&budget_, kGiB / 4, 2));
}

TEST_F(CopyBudget, AnOriginWithoutALimitGetsOne)
{
    Begin(UINT32_MAX);
    EXPECT_EQ(48u, budget_.spare_threads);
    EXPECT_EQ(64u, budget_.max);
}

} // namespace
