// How many lookups of absent names a client with leases sends to the masters.
#include <memory>
#include <string>

#include <gtest/gtest.h>

#include <gfs/base/clock.h>

#include "dircache/recheck_priv.h"

namespace
{

class Recheck : public testing::Test
{
  protected:
    void SetUp() override
    {
        table->enabled = true;
    }
    // One whole lookup.
    bool Asks(uint64_t dir, const std::string &name)
    {
        const bool again = gfsi_recheck_take_again(table.get(), now, dir, name.c_str());
        const bool asks = gfsi_recheck_begin(table.get(), now, dir, again);

        if (asks) {
            gfsi_recheck_end(table.get(), dir);
        }
        gfsi_recheck_missed(table.get(), now, dir, name.c_str());
        return asks;
    }
    std::unique_ptr<gfsi_recheck> table = std::make_unique<gfsi_recheck>();
    int64_t now = 100 * GFS_NS_PER_S;
};

TEST_F(Recheck, AsksNothingUnlessALeaseAllowsIt)
{
    table->enabled = false;
    EXPECT_FALSE(Asks(1, "a"));
}

TEST_F(Recheck, AsksOnceASecondForADirectory)
{
    int asked = 0;

    for (int i = 0; i < 10000; i++, now += GFS_NS_PER_MS) {
        asked += Asks(1, std::to_string(i)) ? 1 : 0;
    }
    EXPECT_EQ(asked, 10);
}

TEST_F(Recheck, AsksForAnAwaitedNameAlthoughOthersHaveSpentTheBudget)
{
    int asked = 0;

    EXPECT_TRUE(Asks(1, "awaited"));
    EXPECT_FALSE(Asks(1, "awaited"));
    now += GFS_NS_PER_S;
    for (uint64_t dir = 1; dir <= 100; dir++) {
        asked += Asks(dir, "__init__.so") ? 1 : 0;
    }
    EXPECT_EQ(asked, 20);
    EXPECT_TRUE(Asks(1, "awaited"));
    EXPECT_FALSE(Asks(1, "awaited"));
}

TEST_F(Recheck, LetsOtherNamesJoinARunningAsk)
{
    ASSERT_TRUE(gfsi_recheck_begin(table.get(), now, 1, false));
    EXPECT_TRUE(Asks(1, "shard-2"));
    gfsi_recheck_end(table.get(), 1);
    EXPECT_FALSE(Asks(1, "shard-3"));
}

} // namespace
