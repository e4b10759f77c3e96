// Whose open was sent back once.
#include <memory>

#include <gtest/gtest.h>

#include <gfs/base/clock.h>

extern "C" {
#include "ops/sent_back.h"
}

namespace
{

class SentBack : public ::testing::Test
{
  protected:
    std::unique_ptr<gfsi_fuse_sent_back> table_ = std::make_unique<gfsi_fuse_sent_back>();
    int64_t now_ = 5 * GFS_NS_PER_S;
};

TEST_F(SentBack, IsKnownUntilItsOpenComes)
{
    EXPECT_FALSE(gfsi_fuse_sent_back_is(table_.get(), 0, now_));
    for (uint32_t caller :
         {0u, 7u}) { // 0: a process that this machine's first namespace does not show
        gfsi_fuse_sent_back_note(table_.get(), caller, now_);
        EXPECT_TRUE(gfsi_fuse_sent_back_is(table_.get(), caller, now_));
        EXPECT_FALSE(gfsi_fuse_sent_back_is(table_.get(), caller + GFSI_SENT_BACK_MAX, now_));
        EXPECT_TRUE(gfsi_fuse_sent_back_take(table_.get(), caller, now_));
        EXPECT_FALSE(gfsi_fuse_sent_back_take(table_.get(), caller, now_));
    }
}

TEST_F(SentBack, IsForgottenIfItNeverComes)
{
    gfsi_fuse_sent_back_note(table_.get(), 7, now_);
    EXPECT_FALSE(gfsi_fuse_sent_back_is(table_.get(), 7, now_ + 6 * GFS_NS_PER_S));
}

TEST_F(SentBack, APodIsNotSentBackTwiceAfterAnotherPodHasTakenItsPlace)
{
    const int64_t later = now_ + 6 * GFS_NS_PER_S;

    ASSERT_TRUE(gfsi_fuse_sent_back_is_first_try(table_.get(), 0, now_));
    gfsi_fuse_sent_back_note(table_.get(), 0, now_);
    ASSERT_TRUE(gfsi_fuse_sent_back_take(table_.get(), 0, now_));
    EXPECT_FALSE(gfsi_fuse_sent_back_is_first_try(table_.get(), 0, now_));
    EXPECT_TRUE(gfsi_fuse_sent_back_is_first_try(table_.get(), 7, now_)) << "a known process";
    EXPECT_TRUE(gfsi_fuse_sent_back_is_first_try(table_.get(), 0, later));
}

TEST_F(SentBack, ASuccessorTakesItsFirstOpensForSecondTries)
{
    const int64_t later = now_ + 6 * GFS_NS_PER_S;

    table_->inherited_ns = now_;
    EXPECT_FALSE(gfsi_fuse_sent_back_is_first_try(table_.get(), 7, now_));
    EXPECT_TRUE(gfsi_fuse_sent_back_is_first_try(table_.get(), 7, later));
}

} // namespace
