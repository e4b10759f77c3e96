// What df shows.
#include <gtest/gtest.h>

#include <deque>
#include <vector>

extern "C" {
#include "backend/goosefs_backend.h"
}

namespace
{

using SizeAndFree = std::pair<uint64_t, uint64_t>;

class Space : public testing::Test
{
  protected:
    // Its cache is 1000 bytes, and 900 are used.
    Goosefs__V1__WorkerInfo &AddWorker(uint64_t room)
    {
        Goosefs__V1__WorkerInfo &worker = workers.emplace_back();
        goosefs__v1__worker_info__init(&worker);
        tier.capacity = 500;
        tier.used = 450;
        worker.tiers = tiers;
        worker.n_tiers = 2;
        worker.live = 1;
        worker.room = room;
        return worker;
    }
    SizeAndFree Df(bool writable = true)
    {
        Goosefs__V1__ListWorkersResponse response = GOOSEFS__V1__LIST_WORKERS_RESPONSE__INIT;
        std::vector<Goosefs__V1__WorkerInfo *> list;
        list.reserve(workers.size());
        for (Goosefs__V1__WorkerInfo &worker : workers) {
            list.push_back(&worker);
        }
        response.workers = list.data();
        response.n_workers = list.size();
        const gfs_fuse_statfs fs = gfsi_fuse_goosefs_space(&response, &master, writable);
        return {fs.total_bytes, fs.free_bytes};
    }
    Goosefs__V1__TierInfo tier = GOOSEFS__V1__TIER_INFO__INIT;
    Goosefs__V1__TierInfo *tiers[2] = {&tier, &tier};
    std::deque<Goosefs__V1__WorkerInfo> workers;
    Goosefs__V1__GetMasterInfoResponse master = GOOSEFS__V1__GET_MASTER_INFO_RESPONSE__INIT;
};

TEST_F(Space, EvictableCacheIsFree)
{
    EXPECT_EQ(Df(), SizeAndFree(0, 0));
    AddWorker(800);
    EXPECT_EQ(Df(), SizeAndFree(1000, 800));
}

TEST_F(Space, AWrittenByteTakesRoomOnEachOfItsWorkers)
{
    AddWorker(600);
    AddWorker(800);
    AddWorker(1000);
    master.write_copies = 1;
    EXPECT_EQ(Df(), SizeAndFree(3000, 2400));
    master.write_copies = 2;
    EXPECT_EQ(Df(), SizeAndFree(1500, 1200));
    EXPECT_EQ(Df(false), SizeAndFree(3000, 2400));
    master.write_copies = 8;
    EXPECT_EQ(Df(), SizeAndFree(1000, 800));
}

TEST_F(Space, WorkersThatTakeNoWritesDoNotCount)
{
    AddWorker(700);
    AddWorker(1000).live = 0;
    AddWorker(1000).decommissioned = 1;
    EXPECT_EQ(Df(), SizeAndFree(1000, 700));
}

TEST_F(Space, AQuotaTakesThePlaceOfTheCache)
{
    AddWorker(700);
    master.quota = 5000;
    master.quota_used = 2000;
    EXPECT_EQ(Df(), SizeAndFree(5000, 3000));
    master.quota_used = 5001;
    EXPECT_EQ(Df(), SizeAndFree(5000, 0));
}

} // namespace
