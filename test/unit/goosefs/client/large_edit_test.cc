// The start of an edit whose workers may leave the object at the origin.
#include "unit/goosefs/client/write_fixture.h"

namespace
{

class LargeEditTest : public WriteTest
{
  protected:
    static constexpr uint64_t kLength = 2 * GFS_DATA_SNAPSHOT_UNIT + 5;

    void SetUp() override
    {
        WriteTest::SetUp();
        for (auto &worker : workers_) {
            worker->caches = true;
            worker->snapshot_end = kLength - 5;
        }
    }
};

TEST_F(LargeEditTest, WorkersWithASnapshotGetOnlyBothEnds)
{
    ASSERT_EQ(Open(GFS_WRITER_OPENED, kLength, true), 0) << err_.text;
    EXPECT_TRUE(workers_[0]->Written() == OriginBytes(kLength));
    EXPECT_EQ(workers_[0]->received, GFS_DATA_SNAPSHOT_UNIT + 5);
    EXPECT_GE(workers_[0]->syncs, 1);
}

TEST_F(LargeEditTest, WorkersWithoutASnapshotGetACopy)
{
    workers_[0]->snapshot_end = workers_[1]->snapshot_end = 0;
    ASSERT_EQ(Open(GFS_WRITER_OPENED, kLength, true), 0) << err_.text;
    EXPECT_TRUE(workers_[0]->Written() == OriginBytes(kLength));
}

TEST_F(LargeEditTest, AWorkerWithoutASnapshotCountsOnlyOnceItIsFilled)
{
    workers_[1]->snapshot_end = 0;
    ASSERT_EQ(Open(GFS_WRITER_OPENED, kLength, true), 0) << err_.text;
    for (const auto &report : Progress()) {
        EXPECT_TRUE(!report.opens || report.workers == std::vector<uint64_t>{11});
    }
    Sync();
    EXPECT_TRUE(workers_[1]->Written() == OriginBytes(kLength));
}

TEST_F(LargeEditTest, AWorkerThatReplacesThoseWithASnapshotGetsEveryByte)
{
    cluster_.replacements = {33};
    for (FakeWorker *worker : {workers_[0].get(), workers_[1].get()}) {
        worker->judge = [n = std::make_shared<std::atomic<int>>(0)](const std::string &ticket) {
            return ticket == "write" && ++*n > 2 ? GFS_ENOMEM : 0;
        };
    }
    ASSERT_EQ(Open(GFS_WRITER_OPENED, kLength, true), 0) << err_.text;
    EXPECT_TRUE(workers_[2]->Written() == OriginBytes(kLength));
}

TEST_F(LargeEditTest, BusyWorkersKeepTheirSnapshots)
{
    for (FakeWorker *worker : {workers_[0].get(), workers_[1].get()}) {
        worker->judge = [n = std::make_shared<std::atomic<int>>(0)](const std::string &ticket) {
            return ticket == "write" && ++*n == 3 ? GFS_EBUSY : 0;
        };
    }
    ASSERT_EQ(Open(GFS_WRITER_OPENED, kLength, true), 0) << err_.text;
    EXPECT_TRUE(workers_[0]->Written() == OriginBytes(kLength));
    EXPECT_LT(workers_[0]->received, kLength);
}

} // namespace
