// What loads ask of the store, and their limits.
#include "../store_fixture.h"

#include <gfs/base/clock.h>

extern "C" {
#include "tasks/loads_rate.h"
}

namespace
{

class StoreLoads : public Store
{
  protected:
    gfsi_worker_target Part(uint64_t inode, uint64_t length, uint64_t block, uint32_t mount = 1)
    {
        gfsi_worker_target t = Target(inode, length, block * kBlock, kBlock);

        t.loads = true;
        t.mount_id = mount;
        return t;
    }
    int Begin(const gfsi_worker_target &t, Pending *p)
    {
        return gfsi_worker_store_read(store_, &t, Pending::Done, p, &p->read, &err_);
    }
};

TEST_F(StoreLoads, what_was_loaded_is_there_for_readers)
{
    Open();

    gfsi_worker_target t = Part(1, 2 * kBlock, 1);

    t.here = true;
    EXPECT_EQ("PRECONDITION", Read(t));
    EXPECT_EQ(0, origin_.fetches);
    t.here = false;
    EXPECT_EQ(Expected(kBlock, kBlock), Read(t));
    t.here = true;
    EXPECT_EQ(Expected(kBlock, kBlock), Read(t));
    EXPECT_EQ(Expected(kBlock, kBlock), Read(1, 2 * kBlock, kBlock, kBlock));
    EXPECT_EQ(1, origin_.fetches) << "and nothing was read ahead";
}

TEST_F(StoreLoads, readers_come_first)
{
    Pending loads[10];
    Pending read;

    Open();
    origin_.CloseGate();
    for (uint64_t i = 0; i < 10; i++) {
        ASSERT_EQ(0, Begin(Part(1, 10 * kBlock, i), &loads[i])) << err_.text;
    }
    origin_.WaitForFetches(3); // a quarter of the threads is left for readers

    gfsi_worker_target t = Target(2, kBlock, 0, kBlock);

    t.mount_id = 2;
    ASSERT_EQ(0, Begin(t, &read)) << err_.text;
    origin_.WaitForFetches(4);
    EXPECT_EQ(2u, origin_.Mounts()[3]);
    origin_.OpenGate();
    EXPECT_EQ(Expected(0, kBlock), Finish(0, &read));
    for (Pending &load : loads) {
        EXPECT_EQ(kBlock, Finish(0, &load).size());
    }
}

TEST_F(StoreLoads, a_reader_takes_a_waiting_block_over)
{
    Pending loads[10];
    Pending read;

    Open();
    origin_.CloseGate();
    for (uint64_t i = 0; i < 10; i++) {
        ASSERT_EQ(0, Begin(Part(1, 10 * kBlock, i), &loads[i])) << err_.text;
    }
    origin_.WaitForFetches(3);
    ASSERT_EQ(0, Begin(Target(1, 10 * kBlock, 9 * kBlock, kBlock), &read)) << err_.text;
    origin_.WaitForFetches(4);
    origin_.LetPass(4);
    EXPECT_EQ(Expected(9 * kBlock, kBlock), Finish(0, &read));
    origin_.OpenGate();
    for (Pending &load : loads) {
        EXPECT_EQ(kBlock, Finish(0, &load).size());
    }
}

TEST_F(StoreLoads, without_room_a_load_fails_and_a_reader_is_served)
{
    tiers_[0].quota = kBlock / 2;
    Open();
    EXPECT_EQ("NOSPC", Read(Part(1, kBlock, 0)));
    EXPECT_EQ(Expected(0, kBlock), Read(1, kBlock, 0, kBlock));
}

TEST_F(StoreLoads, what_the_origin_says_is_the_result)
{
    Open();
    origin_.fail_next = 1;
    EXPECT_EQ("UNAVAIL", Read(Part(1, kBlock, 0)));
    EXPECT_EQ(Expected(0, kBlock), Read(Part(1, kBlock, 0)));
}

// ---- limits -----------------------------------------------------------------------------------------

class LoadRates : public testing::Test
{
  protected:
    void Set(std::vector<std::pair<uint32_t, uint64_t>> limits)
    {
        Goosefs__V1__LoadWorkResponse response = GOOSEFS__V1__LOAD_WORK_RESPONSE__INIT;
        std::vector<Goosefs__V1__LoadRate> rows(limits.size());
        std::vector<Goosefs__V1__LoadRate *> list;

        for (size_t i = 0; i < limits.size(); i++) {
            goosefs__v1__load_rate__init(&rows[i]);
            rows[i].load = limits[i].first;
            rows[i].bytes_per_s = limits[i].second;
            list.push_back(&rows[i]);
        }
        response.rates = list.data();
        response.n_rates = list.size();
        gfsi_worker_rates_set(&rates_, &response);
    }
    // Bytes in `seconds`, asked for again and again in blocks.
    uint64_t Take(uint32_t load, uint64_t block, int seconds)
    {
        uint64_t bytes = 0;

        for (int i = 0; i < seconds * 1000; i++) {
            now_ += GFS_NS_PER_MS;
            bytes += gfsi_worker_rates_take(&rates_, load, block, now_) ? block : 0;
        }
        return bytes;
    }

    gfsi_worker_rates rates_ = {};
    int64_t now_ = GFS_NS_PER_S;
};

TEST_F(LoadRates, a_load_gets_what_it_may_have)
{
    Set({{1, 1 << 20}, {2, 10}});
    EXPECT_NEAR(10 << 20, Take(1, 4096, 10), 1 << 18);
    EXPECT_EQ(0u, Take(2, 4096, 10) / 8192) << "one block, ahead of its time";
}

TEST_F(LoadRates, blocks_larger_than_a_second_have_the_same_mean)
{
    Set({{1, 1 << 20}});
    EXPECT_NEAR(100 << 20, Take(1, 4 << 20, 100), 8 << 20);
}

TEST_F(LoadRates, a_limit_may_change_and_end)
{
    Set({{1, 1000}});
    EXPECT_LE(Take(1, 1000, 10), 11000u);
    Set({{1, 1000}}); // told again: nothing is given anew
    EXPECT_LE(Take(1, 1000, 1), 2000u);
    Set({{1, 5000}});
    EXPECT_NEAR(50000, Take(1, 1000, 10), 3000);
    Set({});
    EXPECT_EQ(1000000u, Take(1, 1000, 1));
}

TEST_F(LoadRates, nothing_is_saved_up_for_long)
{
    Set({{1, 1000}});
    EXPECT_LE(Take(1, 100, 1), 1400u);
    now_ += 3600 * GFS_NS_PER_S;
    EXPECT_LE(Take(1, 100, 1), 1400u);
}

} // namespace
