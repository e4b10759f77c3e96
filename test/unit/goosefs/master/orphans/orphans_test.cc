// The leader's table of orphans.
#include <vector>

#include <gtest/gtest.h>

extern "C" {
#include "registry/placement_priv.h"
#include "orphans/orphans_priv.h"
}
#include <gfs/base/clock.h>

namespace
{

class OrphanTable : public testing::Test
{
  protected:
    void SetUp() override
    {
        ASSERT_EQ(gfsi_master_placement_new(3600000, &placement_), 0);
        ASSERT_EQ(gfsi_master_orphans_new(placement_, &orphans_), 0);
    }
    void TearDown() override
    {
        gfsi_master_orphans_free(orphans_);
        gfsi_master_placement_free(placement_);
    }
    // A whole pass through a worker's files.
    void Report(uint64_t id, uint64_t n_orphans)
    {
        Goosefs__V1__WorkerInfo worker = GOOSEFS__V1__WORKER_INFO__INIT;
        Goosefs__V1__WrittenFile file = GOOSEFS__V1__WRITTEN_FILE__INIT;
        Goosefs__V1__WorkerHeartbeatRequest beat = GOOSEFS__V1__WORKER_HEARTBEAT_REQUEST__INIT;

        worker.id = id;
        gfsi_master_placement_beat(placement_, &worker, id, gfs_clock_mono() / GFS_NS_PER_MS);
        for (uint64_t i = 0; i < n_orphans; i++) {
            file.inode_id = file.writer = id << 32 | i;
            gfsi_master_orphans_note(orphans_, 1, id, &file);
        }
        beat.worker = &worker;
        beat.written_ends = 1;
        beat.n_written = n_orphans;
        gfsi_master_orphans_beat(orphans_, 1, &beat);
    }
    std::vector<uint64_t> Checked()
    {
        std::vector<uint64_t> ids(8);

        ids.resize(gfsi_master_orphans_checked(orphans_, 1, ids.data(), ids.size()));
        return ids;
    }

    gfsi_master_placement *placement_ = nullptr;
    gfsi_master_orphans *orphans_ = nullptr;
};

// Else it would pass for a worker without orphans, and be removed with its disk.
TEST_F(OrphanTable, a_worker_whose_orphans_find_no_room_is_not_checked)
{
    Report(1, GFSI_ORPHANS_MAX);
    Report(2, 1);
    Report(3, 0);
    EXPECT_EQ(Checked(), (std::vector<uint64_t>{1, 3}));

    Report(1, 0);
    Report(2, 1);
    EXPECT_EQ(Checked(), (std::vector<uint64_t>{1, 2, 3}));
}

} // namespace
