#include "retry_priv.h"

#include <gfs/base/err.h>

#include <gtest/gtest.h>

namespace
{
constexpr int64_t kBase = 100 * GFS_NS_PER_MS;
constexpr int64_t kMax = 10 * GFS_NS_PER_S;

class Retry : public ::testing::Test
{
  protected:
    void SetUp() override
    {
        gfs_backoff_init(&backoff, kBase, kMax, 1);
    }

    gfsi_kube_next After(const gfsi_kube_outcome &outcome)
    {
        return gfsi_kube_retry_next(&backoff, &outcome);
    }

    // The pause after ten watches that ended like this, each after a successful list.
    int64_t TenthPause(const gfsi_kube_outcome &watch)
    {
        int64_t pause = 0;
        gfs_backoff_reset(&backoff);
        for (int i = 0; i < 10; i++) {
            EXPECT_EQ(0, After({GFS_OK, false, false, 0}).pause_ns);
            pause = After(watch).pause_ns;
        }
        return pause;
    }

    struct gfs_backoff backoff = {};
};

TEST_F(Retry, WatchesThatNeverWorkBackOffAlthoughListsSucceed)
{
    for (int rc : {GFS_EPERM, GFS_EBUSY, GFS_EUNAVAIL, GFS_ECHANGED, GFS_OK}) {
        const int64_t pause = TenthPause({rc, true, false, GFS_NS_PER_MS});
        EXPECT_GE(pause, kMax / 2) << rc;
        EXPECT_LE(pause, kMax) << rc;
    }
}

TEST_F(Retry, AWatchThatWorkedResetsThePause)
{
    TenthPause({GFS_EPERM, true, false, 0});
    EXPECT_EQ(0, After({GFS_OK, true, false, 290 * GFS_NS_PER_S}).pause_ns);
    EXPECT_LE(After({GFS_EPERM, true, false, 0}).pause_ns, kBase);

    TenthPause({GFS_EPERM, true, false, 0});
    EXPECT_LE(After({GFS_EUNAVAIL, true, true, GFS_NS_PER_MS}).pause_ns, kBase);
}

TEST_F(Retry, AListFollowsOnlyWhenTheWatchCannotResume)
{
    for (int rc : {GFS_OK, GFS_EBUSY, GFS_EUNAVAIL, GFS_ETIMEOUT}) {
        EXPECT_FALSE(After({rc, true, false, 0}).list) << rc;
    }
    for (int rc : {GFS_ECHANGED, GFS_EPERM, GFS_EPROTO, GFS_ERANGE}) {
        EXPECT_TRUE(After({rc, true, false, 0}).list) << rc;
    }
    const gfsi_kube_next failed_list = After({GFS_EBUSY, false, false, 0});
    EXPECT_TRUE(failed_list.list);
    EXPECT_GT(failed_list.pause_ns, 0);
}

TEST(RetryAfter, CountsOnlyFor429And5xxAndIsBounded)
{
    EXPECT_EQ(7 * GFS_NS_PER_S, gfsi_kube_retry_after(429, 7));
    EXPECT_EQ(GFS_NS_PER_S, gfsi_kube_retry_after(503, 1));
    EXPECT_EQ(60 * GFS_NS_PER_S, gfsi_kube_retry_after(429, INT64_MAX));
    EXPECT_EQ(0, gfsi_kube_retry_after(429, 0));
    EXPECT_EQ(0, gfsi_kube_retry_after(429, -5));
    EXPECT_EQ(0, gfsi_kube_retry_after(200, 7));
    EXPECT_EQ(0, gfsi_kube_retry_after(403, 7));
}
} // namespace
