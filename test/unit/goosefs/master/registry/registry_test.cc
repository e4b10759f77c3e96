// What a worker may say of itself has limits.
#include <algorithm>
#include <cstring>
#include <string>
#include <vector>

#include <gtest/gtest.h>

extern "C" {
#include "registry/registry_priv.h"
}

namespace
{

constexpr uint64_t kFile = GFSI_CACHED_FILE_MIN;

class Registry : public testing::Test
{
  protected:
    void SetUp() override
    {
        ASSERT_EQ(gfsi_master_registry_new(1000, &registry), 0);
    }
    void TearDown() override
    {
        gfsi_master_registry_free(registry);
    }
    // Worker `id` with room for `room` files says that it has these inodes.
    int Beat(uint64_t id, uint64_t room, uint64_t first, uint64_t n, uint64_t sequence = 0,
             uint64_t version = 1)
    {
        char host[] = "w", address[] = "w:1";
        Goosefs__V1__TierInfo tier = GOOSEFS__V1__TIER_INFO__INIT;
        Goosefs__V1__TierInfo *tiers[] = {&tier};
        Goosefs__V1__WorkerInfo worker = GOOSEFS__V1__WORKER_INFO__INIT;
        Goosefs__V1__WorkerHeartbeatRequest beat = GOOSEFS__V1__WORKER_HEARTBEAT_REQUEST__INIT;
        Goosefs__V1__WorkerHeartbeatResponse out = GOOSEFS__V1__WORKER_HEARTBEAT_RESPONSE__INIT;
        std::vector<Goosefs__V1__CachedFile> files(n, GOOSEFS__V1__CACHED_FILE__INIT);
        std::vector<Goosefs__V1__CachedFile *> list;
        for (uint64_t i = 0; i < n; i++) {
            files[i].inode_id = first + i;
            files[i].version_id = version;
            files[i].bytes = 1;
            list.push_back(&files[i]);
        }
        tier.capacity = room * kFile;
        worker.id = id;
        worker.host = host;
        worker.data_address = address;
        worker.tiers = tiers;
        worker.n_tiers = 1;
        beat.worker = &worker;
        beat.sequence = sequence;
        beat.cached = list.data();
        beat.n_cached = n;
        gfs_arena arena = GFS_ARENA_INIT(SIZE_MAX);
        int rc = gfsi_master_registry_beat(registry, &beat, now_ms, &arena, &out);
        freed.clear();
        for (size_t i = 0; i < out.n_free; i++) {
            freed.emplace_back(out.free[i]->inode_id, out.free[i]->version_id);
        }
        gfs_arena_fini(&arena);
        return rc;
    }
    uint64_t Cached(uint64_t inode)
    {
        return gfsi_master_registry_cached(registry, inode, 1);
    }
    int64_t now_ms = 1;
    gfsi_master_registry *registry = nullptr;
    std::vector<std::pair<uint64_t, uint64_t>> freed; // by the last beat: inode and version
};

TEST_F(Registry, a_worker_that_is_back_with_another_id_is_not_lost)
{
    size_t live = 0;
    ASSERT_EQ(Beat(1, 10, 0, 0), 0);
    now_ms = 2000;
    gfsi_master_registry_expire(registry, now_ms);
    EXPECT_EQ(gfsi_master_registry_count(registry, now_ms, &live), 1u);
    EXPECT_EQ(live, 0u);
    ASSERT_EQ(Beat(2, 10, 0, 0), 0);
    gfsi_master_registry_expire(registry, now_ms);
    EXPECT_EQ(gfsi_master_registry_count(registry, now_ms, &live), 1u);
    EXPECT_EQ(live, 1u);
}

TEST_F(Registry, counts_no_more_files_than_fit_into_the_workers_tiers)
{
    ASSERT_EQ(Beat(1, 10, 100, 20), 0);
    EXPECT_EQ(Cached(109), 1u);
    EXPECT_EQ(Cached(110), 0u);
    ASSERT_EQ(Beat(2, 1000, 100, 20), 0);
    EXPECT_EQ(Cached(109), 2u);
    EXPECT_EQ(Cached(110), 1u);
    ASSERT_EQ(Beat(2, 1000, 100, 0), 0); // it started again, with nothing
    EXPECT_EQ(Cached(109), 1u);
}

TEST_F(Registry, names_another_worker_that_has_a_file)
{
    const auto find = [&](uint64_t inode, uint64_t asks, int64_t now = 1) {
        gfs_arena arena = GFS_ARENA_INIT(SIZE_MAX);
        uint64_t worker = 0;
        const std::string address =
            gfsi_master_registry_find(registry, inode, 1, asks, now, &arena, &worker);
        gfs_arena_fini(&arena);
        return address;
    };
    ASSERT_EQ(Beat(1, 10, 100, 1), 0);
    EXPECT_EQ(find(100, 2), "w:1");
    EXPECT_EQ(find(100, 1), "") << "it is the one that asks";
    EXPECT_EQ(find(101, 2), "");
    EXPECT_EQ(find(100, 2, 5000), "") << "it is lost";
}

TEST_F(Registry, has_a_limit_for_the_files_that_all_workers_have_to_free)
{
    for (uint64_t id = 1; id <= 100; id++) {
        ASSERT_EQ(Beat(id, 10, 100, 1), 0);
    }
    size_t queued = 0;
    while (gfsi_master_registry_free_file(registry, 7, 0) == 0) {
        queued += 100;
    }
    EXPECT_EQ(queued, static_cast<size_t>(GFSI_FREE_QUEUE_MAX));
    ASSERT_EQ(Beat(1, 10, 100, 1, 1), 0); // is told some
    ASSERT_EQ(Beat(1, 10, 100, 1, 2), 0); // and has freed them
    EXPECT_EQ(gfsi_master_registry_free_file(registry, 100, 1), 0);
}

TEST_F(Registry, frees_a_version_that_the_table_had_no_room_for)
{
    ASSERT_EQ(Beat(1, 10, 100, 20), 0);
    ASSERT_EQ(gfsi_master_registry_free_file(registry, 115, 1), 0);
    ASSERT_EQ(gfsi_master_registry_free_tracked(registry, 116, 1), 0);
    ASSERT_EQ(Beat(1, 10, 0, 0, 1), 0);
    EXPECT_EQ(freed, (std::vector<std::pair<uint64_t, uint64_t>>{{115, 1}}));
}

TEST_F(Registry, orders_for_a_lost_worker_leave_room_for_the_others)
{
    ASSERT_EQ(Beat(1, GFSI_BEAT_CACHED_MAX, 100, GFSI_BEAT_CACHED_MAX), 0);
    now_ms += 2000;
    gfsi_master_registry_expire(registry, now_ms);
    for (int i = 0; i <= GFSI_FREE_QUEUE_MAX / GFSI_BEAT_CACHED_MAX; i++) {
        ASSERT_EQ(gfsi_master_registry_free_files(registry, nullptr, 0), 0) << i;
    }
    ASSERT_EQ(Beat(2, 10, 7, 1), 0);
    ASSERT_EQ(gfsi_master_registry_free_file(registry, 7, 1), 0);
    ASSERT_EQ(Beat(2, 10, 0, 0, 1), 0);
    EXPECT_EQ(freed.size(), 1u);
}

TEST_F(Registry, frees_former_versions_and_files_that_are_gone)
{
    ASSERT_EQ(Beat(1, 100, 100, 2, 0, 1), 0);
    ASSERT_EQ(Beat(1, 100, 100, 1, 1, 2), 0); // 100 has changed
    uint64_t files[] = {300, 100};
    ASSERT_EQ(gfsi_master_registry_free_files(registry, files, 2), 0);
    ASSERT_EQ(Beat(1, 100, 0, 0, 2), 0);
    std::sort(freed.begin(), freed.end());
    EXPECT_EQ(freed, (std::vector<std::pair<uint64_t, uint64_t>>{{100, 1}, {100, 2}}));
    ASSERT_EQ(Beat(1, 100, 0, 0, 3), 0);
    ASSERT_EQ(gfsi_master_registry_free_files(registry, nullptr, 0), 0);
    ASSERT_EQ(Beat(1, 100, 0, 0, 4), 0);
    EXPECT_EQ(freed.size(), 3u);
}

TEST_F(Registry, names_the_live_workers_that_have_a_version)
{
    ASSERT_EQ(Beat(1, 10, 100, 1), 0);
    ASSERT_EQ(Beat(2, 10, 100, 1), 0);
    ASSERT_EQ(Beat(3, 10, 100, 1, 0, 2), 0);
    const auto count = [&](int64_t now) {
        gfs_arena arena = GFS_ARENA_INIT(SIZE_MAX);
        Goosefs__V1__GetStatusResponse out = GOOSEFS__V1__GET_STATUS_RESPONSE__INIT;
        EXPECT_EQ(gfsi_master_registry_caches(registry, 100, 1, now, &arena, &out), 0);
        gfs_arena_fini(&arena);
        return out.n_caches;
    };
    EXPECT_EQ(count(1), 2u);
    EXPECT_EQ(count(5000), 0u);
}

} // namespace
