// Parquet and ORC files that are read column by column: what is fetched, and what is kept.
#include <random>

#include "../store_fixture.h"

namespace
{

constexpr uint64_t kUnit = kBlock / 64;
constexpr uint64_t kLength = kExtent - 100;
constexpr const char *kTable = "dir/table.parquet";

class Columns : public Store
{
  protected:
    void SetUp() override
    {
        Store::SetUp();
        config_.metrics = metrics_;
        config_.readahead_blocks = 8;
        config_.pwrite = FailingWrite;
        Open();
    }

    void TearDown() override
    {
        Store::TearDown();
        gfs_metrics_free(metrics_);
    }

    gfsi_worker_target Range(uint64_t offset, uint64_t n, uint64_t inode = 1)
    {
        gfsi_worker_target t = Target(inode, kLength, offset, n);

        t.path = path_;
        return t;
    }

    std::string Bytes(uint64_t offset, uint64_t n) const
    {
        return FakeOrigin::Expected(path_, "\"v1\"", offset, n);
    }

    // In requests of two units, as the kernel cuts a long read.
    void Scan(uint64_t offset, uint64_t n)
    {
        for (uint64_t at = offset; at < offset + n; at += 2 * kUnit) {
            const uint64_t step = std::min(2 * kUnit, offset + n - at);

            ASSERT_EQ(Read(Range(at, step)), Bytes(at, step)) << at;
            gfsi_worker_store_wait_idle(store_);
        }
    }

    uint64_t Fetched()
    {
        gfsi_worker_store_wait_idle(store_);
        return static_cast<uint64_t>(gfs_metric_value(gfs_metrics_get(
            metrics_, GFS_METRIC_COUNTER, "goosefs_worker_ufs_read_bytes_total", "", "")));
    }

    uint64_t Reported()
    {
        gfsi_worker_cached cached = {};
        uint64_t next = 0;
        bool complete = false;

        gfsi_worker_store_wait_idle(store_);
        gfsi_worker_store_changes(store_, 0, gfsi_worker_store_last_change(store_), &cached, 1,
                                  &next, &complete);
        return cached.bytes;
    }

    gfs_metrics *metrics_ = gfs_metrics_new();
    const char *path_ = kTable;
};

TEST_F(Columns, AColumnCostsLessThanTwiceItsBytesAndOnlyOnce)
{
    const auto query = [&] {
        Scan(kLength - kUnit, kUnit);
        for (uint64_t group = 0; group < 4; group++) {
            Scan(group * 3 * kBlock + group * 17 * kUnit + 5, 16 * kUnit);
        }
    };

    query();
    EXPECT_LE(Fetched(), kUnit * 65 * 3 / 2);

    const int fetches = origin_.fetches;

    query();
    EXPECT_EQ(origin_.fetches, fetches);
    EXPECT_EQ(memory_pieces_, 0);
}

TEST_F(Columns, OtherFilesAreFetchedInWholeBlocks)
{
    path_ = "dir/table.bin";
    ASSERT_EQ(Read(Range(5 * kBlock + 100, 10)), Bytes(5 * kBlock + 100, 10));
    EXPECT_EQ(Fetched(), kBlock);
}

TEST_F(Columns, ACopyFromTheFirstByteFetchesNothingTwice)
{
    Scan(0, kLength);
    EXPECT_EQ(Fetched(), kLength);
    EXPECT_EQ(Reported(), kLength);
}

TEST_F(Columns, AScanBehindTheFooterGoesOverToWholeBlocks)
{
    Scan(kLength - kUnit, kUnit);
    Scan(4, kLength - 4);
    EXPECT_EQ(Fetched(), kLength);
    EXPECT_LE(origin_.fetches, 30);
    EXPECT_EQ(Reported(), kLength);
}

// As Arrow's threads do: each starts in the middle of a block, and the blocks are completed later.
TEST_F(Columns, AScanOfAllColumnsFetchesNothingTwiceAndItsChecksumsHold)
{
    Scan(kLength - kUnit, kUnit);
    for (uint64_t block = 1; block < 15; block += 2) {
        Scan(block * kBlock + 9 * kUnit + 5, 6 * kUnit);
        Scan(block * kBlock + 40 * kUnit, 3 * kUnit);
    }
    ASSERT_LT(Fetched(), kLength / 4);
    Scan(4, kLength - 4);
    EXPECT_EQ(Fetched(), kLength);
    EXPECT_EQ(Reported(), kLength);

    Close();
    config_.boot_id = "another boot";
    Open();
    Scan(0, kLength);
    EXPECT_EQ(Fetched(), kLength);
}

TEST_F(Columns, ABlockIsCompletedFromItsOwnPartsInABackingFile)
{
    const auto read = [&](uint64_t offset, uint64_t n) {
        gfsi_worker_target t = Range(offset, n);

        t.file_length = 2 * kExtent;
        EXPECT_EQ(Read(t), Bytes(offset, n)) << offset;
    };

    read(5 * uint64_t{kBlock}, kBlock);
    read(kExtent + (5 * uint64_t{kBlock}) + (9 * kUnit), kUnit);
    read(kExtent + (5 * uint64_t{kBlock}), kBlock);
    EXPECT_EQ(Files(), 1);
}

TEST_F(Columns, TheExtensionMayHaveAnyCase)
{
    path_ = "dir/TABLE.Parquet";
    Scan(5 * kBlock, kUnit);
    EXPECT_EQ(Fetched(), 4 * kUnit);
}

TEST_F(Columns, APartIsNotCompletedByAnotherVersion)
{
    Scan(5 * kBlock + 8 * kUnit, kUnit);
    origin_.SetVersion("\"v2\"");
    EXPECT_EQ(Read(Range(5 * kBlock, kBlock)), "CHANGED");
}

TEST_F(Columns, ALongChunkIsPrefetchedByNoMoreThanItsLength)
{
    Scan(kLength - kUnit, kUnit);
    Scan(2 * kBlock, 3 * kBlock);
    EXPECT_LE(Fetched(), 6 * kBlock);
}

TEST_F(Columns, TheMastersHearOfPartsSoThatTheyCanBeFreed)
{
    Scan(5 * kBlock, kUnit);
    EXPECT_EQ(Reported(), 4 * kUnit);
    gfsi_worker_store_free(store_, 1, 0);
    EXPECT_EQ(Reported(), 0U);
    EXPECT_EQ(Used(), 0U);
}

TEST_F(Columns, ALoadGetsWholeBlocks)
{
    gfsi_worker_target load = Range(5 * kBlock, kUnit);

    Scan(5 * kBlock, kUnit);
    load.loads = true;
    ASSERT_EQ(Read(load), Bytes(5 * kBlock, kUnit));
    EXPECT_EQ(Reported(), kBlock);
    EXPECT_EQ(Used(), kBlock);

    const gfsi_worker_target all = Range(0, kLength);

    ASSERT_EQ(gfsi_worker_store_load(store_, &all, &err_), 0);
    EXPECT_EQ(Reported(), kLength);
}

TEST_F(Columns, ReadsThatWaitForOneBlockGetEachItsOwnBytes)
{
    Pending first;
    Pending second;
    const gfsi_worker_target a = Range(5 * kBlock + 3, kUnit);
    const gfsi_worker_target b = Range(5 * kBlock + 40 * kUnit, kUnit);

    origin_.CloseGate();
    const int rc_a = gfsi_worker_store_read(store_, &a, Pending::Done, &first, &first.read, &err_);
    origin_.WaitForFetches(1);
    const int rc_b =
        gfsi_worker_store_read(store_, &b, Pending::Done, &second, &second.read, &err_);
    origin_.OpenGate();
    EXPECT_EQ(Finish(rc_a, &first), Bytes(a.offset, a.length));
    EXPECT_EQ(Finish(rc_b, &second), Bytes(b.offset, b.length));
    EXPECT_EQ(Fetched(), 8 * kUnit);
}

TEST_F(Columns, PartsOfTwoVersionsNeverMeet)
{
    Scan(5 * kBlock, kUnit);
    origin_.SetVersion("\"v2\"");
    EXPECT_EQ(Read(Range(5 * kBlock + 40 * kUnit, kUnit)), "CHANGED");
    EXPECT_EQ(Read(Range(5 * kBlock, kUnit)), Bytes(5 * kBlock, kUnit));
}

TEST_F(Columns, APartThatTheDiskRefusesIsReadThroughAndNotKept)
{
    g_write_errno = ENOSPC;
    EXPECT_EQ(Read(Range(5 * kBlock, kUnit)), Bytes(5 * kBlock, kUnit));
    EXPECT_EQ(memory_pieces_, 1);
    EXPECT_EQ(Reported(), 0U);
}

TEST_F(Columns, ARestartForgetsPartsAndTheirRoom)
{
    Scan(kLength - kUnit, kUnit);
    ASSERT_EQ(Read(Range(2 * kBlock, kBlock)), Bytes(2 * kBlock, kBlock));
    Scan(7 * kBlock, kUnit);
    Close();
    Open();
    EXPECT_EQ(Used(), kBlock);
    EXPECT_EQ(OnDisk(), kBlock);
    Scan(7 * kBlock, 8 * kUnit);
}

TEST_F(Columns, AnyReadsGetTheRightBytes)
{
    const unsigned seed = std::random_device{}();
    std::minstd_rand random(seed);

    for (int i = 0; i < 1000; i++) {
        const uint64_t offset = random() % kLength;
        const uint64_t most = random() % 8 == 0 ? 2 * kBlock : 6 * kUnit;
        const uint64_t n = 1 + random() % std::min(most, kLength - offset);

        ASSERT_EQ(Read(Range(offset, n, 1 + random() % 12)), Bytes(offset, n)) << "seed " << seed;
    }
    gfsi_worker_store_wait_idle(store_);
}

} // namespace
