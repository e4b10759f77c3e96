// Whose turn it is to write a file.
#include <gtest/gtest.h>

extern "C" {
#include "writers/contention_priv.h"
}

namespace
{

constexpr uint64_t FILE_ID = 5, COLLIDING = FILE_ID + GFSI_CONTENTION_FILES;

class Contention : public testing::Test
{
  protected:
    void SetUp() override
    {
        ASSERT_EQ(gfsi_master_contention_new(&t_), 0);
    }
    void TearDown() override
    {
        gfsi_master_contention_free(t_);
    }
    bool Admit(uint32_t client, uint64_t file = FILE_ID)
    {
        return gfsi_master_contention_admit(t_, now_, file, client);
    }
    void WaitFor(uint32_t holder)
    {
        gfsi_master_contention_wait(t_, now_, FILE_ID, holder);
    }
    bool IsShared(uint64_t file = FILE_ID)
    {
        return gfsi_master_contention_is_shared(t_, now_, file);
    }

    gfsi_master_contention *t_ = nullptr;
    int64_t now_ = 1;
};

TEST_F(Contention, the_only_writer_is_never_refused)
{
    for (; now_ < GFSI_CONTENTION_SHARED_MS; now_ += GFSI_CONTENTION_TURN_MS) {
        EXPECT_TRUE(Admit(7));
        EXPECT_FALSE(IsShared());
    }
}

TEST_F(Contention, a_client_that_ends_its_own_former_writer_is_not_refused)
{
    gfsi_master_contention_take_over(t_, now_, FILE_ID, 7);
    now_ += GFSI_CONTENTION_TURN_MS;

    EXPECT_TRUE(Admit(7));
    EXPECT_TRUE(IsShared());
}

TEST_F(Contention, a_writer_yields_when_its_turn_is_over)
{
    WaitFor(7);
    EXPECT_TRUE(IsShared());
    now_ += GFSI_CONTENTION_TURN_MS - 1;
    WaitFor(7);
    EXPECT_TRUE(Admit(7));
    now_++;
    EXPECT_FALSE(Admit(7));
    EXPECT_TRUE(Admit(8));
    EXPECT_TRUE(Admit(7));
}

TEST_F(Contention, a_waiter_that_is_gone_holds_nothing_up)
{
    WaitFor(7);
    now_ += GFSI_CONTENTION_GONE_MS - 1;
    EXPECT_FALSE(Admit(7));
    now_++;
    EXPECT_TRUE(Admit(7));
}

TEST_F(Contention, writers_that_alternate_share_the_file_for_a_while)
{
    EXPECT_TRUE(Admit(7));
    EXPECT_TRUE(Admit(8));
    EXPECT_TRUE(IsShared());
    now_ += GFSI_CONTENTION_SHARED_MS;
    EXPECT_TRUE(Admit(7));
    EXPECT_FALSE(IsShared());
}

TEST_F(Contention, a_reader_waits_only_while_a_writer_can_linger)
{
    EXPECT_FALSE(gfsi_master_contention_want_closed(t_, now_, FILE_ID)) << "a new file";
    EXPECT_TRUE(Admit(7));
    EXPECT_TRUE(gfsi_master_contention_want_closed(t_, now_, FILE_ID));
    EXPECT_TRUE(IsShared());
    now_ += GFSI_CONTENTION_LINGER_MS;
    EXPECT_FALSE(gfsi_master_contention_want_closed(t_, now_, FILE_ID));
}

TEST_F(Contention, a_file_with_waiters_keeps_its_place)
{
    WaitFor(7);
    now_ += GFSI_CONTENTION_TURN_MS;
    EXPECT_TRUE(Admit(7, COLLIDING));
    EXPECT_TRUE(IsShared(COLLIDING)) << "its own waiters would go unnoticed";
    EXPECT_FALSE(Admit(7));
}

} // namespace
