// Extra copies can be found and freed, and do not make a file count as cached.
#include <string>

#include <gtest/gtest.h>

extern "C" {
#include "registry/registry_priv.h"
}

namespace
{

constexpr uint64_t kInode = 7;
constexpr int64_t kTimeoutMs = 1000;

class RegistryExtra : public testing::Test
{
  protected:
    void SetUp() override
    {
        ASSERT_EQ(gfsi_master_registry_new(kTimeoutMs, &registry_), 0);
    }
    void TearDown() override
    {
        gfs_arena_fini(&arena_);
        gfsi_master_registry_free(registry_);
    }

    // Returns how many files the worker is told to free.
    size_t Beat(uint64_t id, uint64_t sequence, uint64_t bytes, uint64_t extra_bytes)
    {
        std::string address = "w" + std::to_string(id) + ":1";
        Goosefs__V1__TierInfo tier = GOOSEFS__V1__TIER_INFO__INIT;
        Goosefs__V1__TierInfo *tiers = &tier;
        Goosefs__V1__CachedFile file = GOOSEFS__V1__CACHED_FILE__INIT;
        Goosefs__V1__CachedFile *files = &file;
        Goosefs__V1__WorkerInfo worker = GOOSEFS__V1__WORKER_INFO__INIT;
        Goosefs__V1__WorkerHeartbeatRequest beat = GOOSEFS__V1__WORKER_HEARTBEAT_REQUEST__INIT;
        Goosefs__V1__WorkerHeartbeatResponse out = GOOSEFS__V1__WORKER_HEARTBEAT_RESPONSE__INIT;

        file.inode_id = kInode;
        file.version_id = 1;
        file.bytes = bytes;
        file.extra_bytes = extra_bytes;
        tier.capacity = 1 << 30;
        worker.id = id;
        worker.host = worker.data_address = address.data();
        worker.tiers = &tiers;
        worker.n_tiers = 1;
        beat.worker = &worker;
        beat.sequence = sequence;
        beat.cached = &files;
        beat.n_cached = 1;
        EXPECT_EQ(gfsi_master_registry_beat(registry_, &beat, now_ms_, &arena_, &out), 0);
        return out.n_free;
    }

    uint64_t Cached()
    {
        return gfsi_master_registry_cached(registry_, kInode, 1);
    }

    int64_t now_ms_ = 1;
    gfs_arena arena_ = GFS_ARENA_INIT(SIZE_MAX);
    gfsi_master_registry *registry_ = nullptr;
};

TEST_F(RegistryExtra, only_home_copies_count_as_cached)
{
    Beat(1, 0, 100, 0);
    Beat(2, 0, 100, 100);
    Beat(3, 0, 130, 100);
    EXPECT_EQ(Cached(), 130U);
    Beat(2, 1, 100, 0); // it has become the home
    EXPECT_EQ(Cached(), 230U);
    Beat(3, 0, 10, 1000); // after a restart, and nonsense
    EXPECT_EQ(Cached(), 200U);
}

TEST_F(RegistryExtra, an_extra_copy_outlives_its_home_worker_and_can_be_freed)
{
    uint64_t worker = 0;

    Beat(1, 0, 100, 0);
    now_ms_ += 2 * kTimeoutMs;
    Beat(2, 0, 100, 100);
    gfsi_master_registry_expire(registry_, now_ms_);
    EXPECT_EQ(Cached(), 0U);
    EXPECT_TRUE(gfsi_master_registry_has_copy(registry_, kInode, 1));
    EXPECT_STREQ(gfsi_master_registry_find(registry_, kInode, 1, 3, now_ms_, &arena_, &worker),
                 "w2:1");

    ASSERT_EQ(gfsi_master_registry_free_file(registry_, kInode, 1), 0);
    EXPECT_EQ(Beat(2, 1, 100, 100), 1U);
    Beat(2, 2, 0, 0);
    EXPECT_FALSE(gfsi_master_registry_has_copy(registry_, kInode, 1));
}

TEST_F(RegistryExtra, a_lost_workers_extra_copies_hide_no_home_copy)
{
    Beat(2, 0, 100, 100);
    now_ms_ += 2 * kTimeoutMs;
    Beat(1, 0, 100, 0);
    gfsi_master_registry_expire(registry_, now_ms_);
    EXPECT_EQ(Cached(), 100U);
    Beat(2, 1, 100, 100);
    EXPECT_EQ(Cached(), 100U);
}

} // namespace
