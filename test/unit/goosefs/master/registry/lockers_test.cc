// Which clients have how much of the room for locks.
#include <gtest/gtest.h>

extern "C" {
#include "registry/lockers_priv.h"
}

namespace
{

class Lockers : public testing::Test
{
  protected:
    void SetUp() override
    {
        ASSERT_EQ(gfsi_master_lockers_new(1000, &l), 0);
        ASSERT_TRUE(gfsi_master_lockers_begin(l, 1));
    }
    void TearDown() override
    {
        gfsi_master_lockers_free(l);
    }
    // Until there is no room for the client. How many it got.
    uint64_t Fill(uint32_t client, uint64_t host, int64_t heard_ms = 0)
    {
        gfsi_master_locker at = {client, 7, host, heard_ms, 0};
        while (gfsi_master_lockers_room(l, &at, all) != GFSI_LOCKERS_NONE) {
            at.n++;
            all++;
            EXPECT_EQ(gfsi_master_lockers_put(l, &at), 0);
        }
        return at.n;
    }
    gfsi_master_lockers *l = nullptr;
    uint64_t all = 0;
};

TEST_F(Lockers, a_client_leaves_room_to_others_of_its_host_and_a_host_to_others)
{
    EXPECT_EQ(Fill(1, 1), 334u);
    EXPECT_EQ(Fill(2, 1), 166u);
    EXPECT_EQ(Fill(3, 1), 0u);
    EXPECT_GT(Fill(3, 2), 100u);
    EXPECT_GT(Fill(4, 3), 50u);
}

TEST_F(Lockers, the_one_that_was_silent_for_the_longest_time_comes_first)
{
    gfsi_master_locker first;
    Fill(1, 1, 10);
    Fill(2, 1, 20);
    ASSERT_TRUE(gfsi_master_lockers_first(l, &first));
    EXPECT_EQ(first.client, 1u);
    gfsi_master_locker gone = {1, 7, 1, 30, 0};
    EXPECT_EQ(gfsi_master_lockers_put(l, &gone), 0);
    ASSERT_TRUE(gfsi_master_lockers_first(l, &first));
    EXPECT_EQ(first.client, 2u);
    EXPECT_FALSE(gfsi_master_lockers_get(l, 1, 7, &first));
}

TEST_F(Lockers, a_new_term_begins_with_nobody)
{
    gfsi_master_locker first;
    Fill(1, 1);
    EXPECT_FALSE(gfsi_master_lockers_begin(l, 1));
    ASSERT_TRUE(gfsi_master_lockers_begin(l, 2));
    EXPECT_FALSE(gfsi_master_lockers_first(l, &first));
    all = 0;
    EXPECT_EQ(Fill(2, 1), 334u);
}

} // namespace
