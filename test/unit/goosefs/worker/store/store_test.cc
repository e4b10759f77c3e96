// The store: every byte right, one fetch per block, quotas kept.
#include <thread>

#include <fcntl.h>

#include "../store_fixture.h"
#include "support/eventually.h"

namespace
{

TEST_F(Store, ReadsThroughAndThenFromTheCache)
{
    Open();
    EXPECT_EQ(Expected(100, 9000), Read(1, 50000, 100, 9000));
    EXPECT_EQ(3, origin_.fetches);
    EXPECT_EQ(Expected(0, 12288), Read(1, 50000, 0, 12288));
    EXPECT_EQ(3, origin_.fetches);
    EXPECT_EQ(3 * kBlock, Used());
}

TEST_F(Store, RangesAcrossExtentsAndTheShortLastBlock)
{
    uint64_t length = 2 * kExtent + 5000;

    Open();
    EXPECT_EQ(Expected(kExtent - 10, 20), Read(1, length, kExtent - 10, 20));
    EXPECT_EQ(Expected(2 * kExtent - 1, 5001), Read(1, length, 2 * kExtent - 1, 5001));
    EXPECT_EQ(Expected(length - 1, 1), Read(1, length, length - 1, 1));
}

TEST_F(Store, ALackOfDescriptorsEvictsNothing)
{
    config_.open_files = 0;
    config_.small_max = kBlock;
    config_.pack_size = 16 * kBlock;
    Open();
    for (const uint64_t length : {50000, 100}) { // in an extent, and in a pack
        const auto read = [&] { return Read(length, length, 0, 100); };

        EXPECT_EQ(Expected(0, 100), read());
        // Until the fetch has closed its descriptor.
        ASSERT_TRUE(Eventually([&] { return WithoutDescriptors(read) == "BUSY"; })) << length;
        EXPECT_EQ(Expected(0, 100), read());
    }
    EXPECT_EQ(2, origin_.fetches);
}

TEST_F(Store, BadTargetsAreRefused)
{
    Open();
    EXPECT_EQ("RANGE", Read(1, 100, 100, 1));
    EXPECT_EQ("RANGE", Read(1, 100, 99, 2));
    EXPECT_EQ("RANGE", Read(1, 100, 0, 0));
    EXPECT_EQ("INVAL", Read(1, UINT64_MAX, 0, 1));
    EXPECT_EQ(Expected(0, 10), Read(1, 100, 0, 10));
    EXPECT_EQ("INVAL", Read(1, 200, 0, 10)); // another length of the same version
}

TEST_F(Store, OneFetchPerBlockHoweverManyWait)
{
    std::vector<std::unique_ptr<Pending>> pending;
    std::vector<int> results;

    Open();
    origin_.CloseGate();
    for (int i = 0; i < 20; i++) {
        gfsi_worker_target t = Target(1, 50000, 0, 100 + static_cast<uint64_t>(i));

        pending.push_back(std::make_unique<Pending>());
        results.push_back(gfsi_worker_store_read(store_, &t, Pending::Done, pending.back().get(),
                                                 &pending.back()->read, &err_));
        EXPECT_EQ(0, results.back());
    }
    origin_.OpenGate();
    for (size_t i = 0; i < pending.size(); i++) {
        EXPECT_EQ(Expected(0, 100 + i), Finish(results[i], pending[i].get()));
    }
    EXPECT_EQ(1, origin_.fetches);
}

TEST_F(Store, FailedFetchReachesEveryWaiterAndIsTriedAgain)
{
    Open();
    origin_.fail_next = 1;
    EXPECT_EQ("UNAVAIL", Read(1, 50000, 0, 10));
    EXPECT_EQ(Expected(0, 10), Read(1, 50000, 0, 10));
    gfsi_worker_store_wait_idle(store_);
    EXPECT_EQ(kBlock, Used());
}

TEST_F(Store, ChangedObjectIsSaidAndOldBlocksStay)
{
    Open();
    EXPECT_EQ(Expected(0, 10), Read(1, 50000, 0, 10));
    origin_.SetVersion("\"v2\"");
    EXPECT_EQ("CHANGED", Read(1, 50000, kBlock, 10));
    EXPECT_EQ("CHANGED", Read(1, 50000, 0, 2 * kBlock));
    EXPECT_EQ(Expected(0, 10), Read(1, 50000, 0, 10)); // what was cached is that version
    origin_.fail_code = GFS_ENOENT;
    origin_.fail_next = 1;
    EXPECT_EQ("CHANGED", Read(1, 50000, kBlock, 10)) << "a deleted object has no version";
}

// Its directory was renamed in a bucket, say. The number of the version stays, since the bytes do.
TEST_F(Store, AnObjectThatTheOriginHasCopiedIsReadOn)
{
    gfsi_worker_target before = Target(1, 50000, 0, 10);
    gfsi_worker_target after = Target(1, 50000, kBlock, 10, "\"v1-copied\"");
    before.exact = after.exact = true;

    Open();
    EXPECT_EQ(Expected(0, 10), Read(before));
    origin_.SetVersion("\"v1-copied\"");
    EXPECT_EQ(Expected(kBlock, 10), Read(after));
    before.offset = 2 * kBlock;
    EXPECT_EQ("CHANGED", Read(before)) << "who has an old ticket gets a new one";
    after.offset = 2 * kBlock;
    EXPECT_EQ(Expected(2 * kBlock, 10), Read(after));
}

TEST_F(Store, ACacheHitWithATicketFromBeforeTheCopyFailsNoFetch)
{
    gfsi_worker_target before = Target(1, 50000, 0, 10);
    gfsi_worker_target after = Target(1, 50000, kBlock, 10, "\"v1-copied\"");
    Pending miss;
    before.exact = after.exact = true;

    Open();
    EXPECT_EQ(Expected(0, 10), Read(before));
    origin_.SetVersion("\"v1-copied\"");
    origin_.CloseGate();

    const int rc = gfsi_worker_store_read(store_, &after, Pending::Done, &miss, &miss.read, &err_);

    EXPECT_EQ(Expected(0, 10), Read(before));
    origin_.OpenGate();
    EXPECT_EQ(Expected(kBlock, 10), Finish(rc, &miss));
}

TEST_F(Store, ACacheHitAfterTheCopyPrefetchesNothingFromTheFormerSource)
{
    gfsi_worker_target before = Target(1, 50000, 2 * kBlock, 10);
    gfsi_worker_target after = Target(1, 50000, 2 * kBlock, 10, "\"v1-copied\"");
    before.exact = after.exact = true;

    config_.readahead_blocks = 4;
    Open();
    EXPECT_EQ(Expected(2 * kBlock, 10), Read(before));
    origin_.SetVersion("\"v1-copied\"");
    EXPECT_EQ(Expected(2 * kBlock, 10), Read(after));
    gfsi_worker_store_wait_idle(store_);
    EXPECT_EQ(1, origin_.fetches);
}

TEST_F(Store, InexactVersionsArePinnedByTheFirstFetch)
{
    gfsi_worker_target first = Target(1, 50000, 0, 10, "~0/60000-50000");
    gfsi_worker_target second = Target(1, 50000, kBlock, 10, "~0/60000-50000");

    Open();
    EXPECT_EQ(Expected(0, 10), Read(first));
    origin_.SetVersion("\"v2\"");
    EXPECT_EQ("CHANGED", Read(second));
    Close();
    Open(); // remembered across a restart too
    EXPECT_EQ("CHANGED", Read(second));
}

// What the masters answer to workers that ask which exact version counts.
struct Masters {
    std::mutex mutex;   // fetches of several blocks ask at the same time
    std::string pinned; // "": the next one
    int fail = 0;
    int asked = 0;

    static int Pin(void *arg, uint64_t, uint64_t, const char *exact, char *out, gfs_err *err)
    {
        auto *m = static_cast<Masters *>(arg);
        std::lock_guard<std::mutex> guard(m->mutex);

        m->asked++;
        if (m->fail < 0) {
            return gfs_err_set(err, m->fail, "no master");
        }
        m->pinned = m->pinned.empty() ? exact : m->pinned;
        snprintf(out, GFS_UFS_VERSION_MAX + 1, "%s", m->pinned.c_str());
        return 0;
    }
};

// The file was replaced by one of the same size within the minute that its row shows.
TEST_F(Store, AVersionThatAnotherWorkerReadFirstIsTheOneThatCounts)
{
    gfsi_worker_target listed = Target(1, 50000, 0, 10, "~0/60000-50000");
    Masters masters;

    config_.pin = Masters::Pin;
    config_.pin_arg = &masters;
    masters.pinned = "\"v0\"";
    Open();
    EXPECT_EQ("CHANGED", Read(listed));
    EXPECT_EQ("CHANGED", Read(listed));
    EXPECT_EQ(0u, Used());
    masters.pinned = "\"v1\"";
    masters.asked = 0;
    EXPECT_EQ(Expected(0, 50000), Read(Target(1, 50000, 0, 50000, "~0/60000-50000")));
    EXPECT_EQ(Expected(0, 10), Read(listed));
    EXPECT_LE(masters.asked, 4) << "once for each block that is fetched at the same time";
}

TEST_F(Store, NoByteIsServedBeforeTheMastersKnowItsVersion)
{
    gfsi_worker_target listed = Target(1, 50000, 0, 10, "~0/60000-50000");
    gfsi_worker_target exact = Target(2, 50000, 0, 10);
    Masters masters;

    config_.pin = Masters::Pin;
    config_.pin_arg = &masters;
    masters.fail = GFS_EUNAVAIL;
    Open();
    EXPECT_EQ("UNAVAIL", Read(listed));
    exact.exact = true;
    EXPECT_EQ(Expected(0, 10), Read(exact)) << "they know that one";
    masters.fail = 0;
    EXPECT_EQ(Expected(0, 10), Read(listed));
    masters.fail = GFS_EUNAVAIL;
    Close();
    Open();
    EXPECT_EQ(Expected(0, 10), Read(listed)) << "remembered across a restart";
}

// Workers of before did not ask: what they cached is compared with what the masters say.
TEST_F(Store, WhatWasCachedWithoutAskingTheMastersIsNotTrusted)
{
    gfsi_worker_target listed = Target(1, 50000, 0, 10, "~0/60000-50000");
    gfsi_worker_target exact = Target(1, 50000, 0, 10, "\"v2\"");
    Masters masters;

    Open();
    EXPECT_EQ(Expected(0, 10), Read(listed));
    Close();

    struct Rewrite {
        gfsi_worker_index_change change = {};
        gfs_buf value;
    } rewrite;
    std::string dir = dir_ + "/hdd/goosefsworker/index";
    gfsi_worker_index *index = nullptr;
    bool recreated = false;

    gfs_buf_init(&rewrite.value, 1 << 20);
    ASSERT_EQ(0, gfsi_worker_index_open(dir.c_str(), 1 << 30, &index, &recreated, &err_));
    gfsi_worker_index_walk(
        index,
        [](void *arg, const unsigned char *key, const void *data, size_t len) {
            auto *to = static_cast<Rewrite *>(arg);
            gfsi_worker_record r;

            EXPECT_EQ(0, gfsi_worker_record_decode(key, data, len, &r));

            std::vector<uint32_t> crcs;

            for (uint32_t i = 0; i < r.n_blocks; i++) {
                crcs.push_back(gfsi_worker_record_crc(&r, i));
            }
            EXPECT_TRUE(r.pinned);
            r.pinned = false;
            memcpy(to->change.key, key, sizeof(to->change.key));
            return gfsi_worker_record_encode(&to->value, &r, crcs.data());
        },
        &rewrite, &err_);
    rewrite.change.value = rewrite.value.data;
    rewrite.change.value_len = rewrite.value.len;
    ASSERT_EQ(0, gfsi_worker_index_apply(index, &rewrite.change, 1, &err_));
    gfsi_worker_index_close(index);
    gfs_buf_fini(&rewrite.value);

    config_.pin = Masters::Pin;
    config_.pin_arg = &masters;
    masters.pinned = "\"v2\"";
    origin_.SetVersion("\"v2\"");
    Open();
    EXPECT_EQ("CHANGED", Read(listed));
    exact.exact = true;
    EXPECT_EQ(FakeOrigin::Expected("dir/file", "\"v2\"", 0, 10), Read(exact));
}

TEST_F(Store, QuotaIsNeverExceededAndTheOldestGo)
{
    Open();
    for (uint64_t inode = 1; inode <= 40; inode++) {
        EXPECT_EQ(Expected(0, 5 * kBlock), Read(inode, 5 * kBlock, 0, 5 * kBlock));
        EXPECT_LE(Used(), 100 * kBlock);
        EXPECT_LE(OnDisk(), 100 * kBlock);
        EXPECT_TRUE(gfsi_worker_store_consistent(store_));
    }
    gfsi_worker_store_wait_idle(store_);
    EXPECT_LE(Used(), 80 * kBlock);
    EXPECT_EQ(Used(), OnDisk());

    int before = origin_.fetches;

    EXPECT_EQ(Expected(0, 10), Read(40, 5 * kBlock, 0, 10));
    EXPECT_EQ(before, origin_.fetches);
    EXPECT_EQ(Expected(0, 10), Read(1, 5 * kBlock, 0, 10));
    EXPECT_EQ(before + 1, origin_.fetches);
}

TEST_F(Store, WithoutAnyRoomBytesAreReadThrough)
{
    tiers_[0].quota = 2 * kBlock;
    tiers_[0].high = tiers_[0].low = 1.0;
    Open();

    // One extent that is larger than the tier: it cannot evict itself while it is read.
    EXPECT_EQ(Expected(0, 6 * kBlock), Read(1, 6 * kBlock, 0, 6 * kBlock));
    EXPECT_GT(memory_pieces_, 0);
    EXPECT_LE(Used(), 2 * kBlock);
    EXPECT_EQ(Expected(0, 6 * kBlock), Read(1, 6 * kBlock, 0, 6 * kBlock));
}

TEST_F(Store, SmallReadsThroughAFullCacheFetchEachBlockOnce)
{
    tiers_[0].quota = 100; // less than a block
    Open();
    for (uint64_t at = 0; at < 20 * kBlock; at += kBlock / 8) {
        for (uint64_t inode : {1, 2}) {
            ASSERT_EQ(Expected(at, kBlock / 8), Read(inode, 20 * kBlock, at, kBlock / 8));
        }
    }
    EXPECT_EQ(2 * 20, origin_.fetches);

    gfsi_worker_store_free(store_, 1, 0);
    EXPECT_EQ(Expected(19 * kBlock, 1), Read(1, 20 * kBlock, 19 * kBlock, 1));
    EXPECT_EQ(2 * 20 + 1, origin_.fetches);
}

TEST_F(Store, BlocksThatWereReadThroughMakeWayForReads)
{
    tiers_[0].quota = 100;
    config_.read_through_max = 4 * kBlock;
    Open();
    EXPECT_EQ(Expected(0, 2 * kBlock), Read(1, 6 * kBlock, 0, 2 * kBlock));
    EXPECT_FALSE(gfsi_worker_store_memory_is_short(store_));
    EXPECT_EQ(Expected(0, 4 * kBlock), Read(2, 6 * kBlock, 0, 4 * kBlock));
}

TEST_F(Store, ReadThroughHasALimit)
{
    tiers_[0].quota = 100; // less than a block
    config_.read_through_max = 2 * kBlock;
    Open();
    EXPECT_EQ("BUSY", Read(1, 6 * kBlock, 0, 6 * kBlock));
    EXPECT_EQ(Expected(0, 2 * kBlock), Read(1, 6 * kBlock, 0, 2 * kBlock));
}

TEST_F(Store, FullDiskIsReadThrough)
{
    config_.pwrite = FailingWrite;
    Open();
    g_write_errno = ENOSPC;
    EXPECT_EQ(Expected(0, 3 * kBlock), Read(1, 50000, 0, 3 * kBlock));
    EXPECT_GT(memory_pieces_, 0);
    gfsi_worker_store_wait_idle(store_);
    EXPECT_EQ(0u, Used());
    g_write_errno = 0;
    EXPECT_EQ(Expected(0, 3 * kBlock), Read(2, 50000, 0, 3 * kBlock));
    EXPECT_EQ(3 * kBlock, Used());
}

TEST_F(Store, SealedExtentsAreHandedOutAndStayGood)
{
    const uint64_t last = 1000 * kExtent; // too long for a backing file
    gfsi_worker_target t = Target(1, last + 100, last, 1);
    gfs_data_opened opened;
    int fd = -1;

    Open();
    EXPECT_EQ(GFS_EPRECONDITION, gfsi_worker_store_open_extent(store_, &t, &fd, &opened, &err_));
    gfsi_worker_store_wait_idle(store_);
    EXPECT_EQ(0, Files()) << "with a length it is only a question";
    t.length = 0;
    EXPECT_EQ(GFS_EPRECONDITION, gfsi_worker_store_open_extent(store_, &t, &fd, &opened, &err_));
    gfsi_worker_store_wait_idle(store_); // it began to be filled
    ASSERT_EQ(0, gfsi_worker_store_open_extent(store_, &t, &fd, &opened, &err_)) << err_.text;
    EXPECT_EQ(last, opened.extent_offset);
    EXPECT_EQ(100u, opened.extent_length);
    EXPECT_EQ(O_RDONLY, fcntl(fd, F_GETFL) & O_ACCMODE);
    gfsi_worker_store_free(store_, 1, 0);
    gfsi_worker_store_wait_idle(store_);
    EXPECT_EQ(0, Files());

    std::string data(100, '\0');

    EXPECT_EQ(100, pread(fd, &data[0], 100, 0));
    EXPECT_EQ(Expected(last, 100), data);
    close(fd);
}

TEST_F(Store, LoadFillsInTheBackground)
{
    gfsi_worker_target t = Target(1, 3 * kExtent, 0, 3 * kExtent);

    Open();
    ASSERT_EQ(0, gfsi_worker_store_load(store_, &t, &err_)) << err_.text;
    gfsi_worker_store_wait_idle(store_);
    EXPECT_EQ(48, origin_.fetches);
    EXPECT_EQ(Expected(kExtent, kExtent), Read(1, 3 * kExtent, kExtent, kExtent));
    EXPECT_EQ(48, origin_.fetches);
}

TEST_F(Store, ALoadGoesOnWhenUploadsHaveLeftRoomAtTheOrigin)
{
    static std::atomic<bool> has_room;
    static std::atomic<int> refusals;
    gfsi_worker_target t = Target(1, kExtent, 0, kExtent);

    has_room = false;
    refusals = 0;
    config_.room = [](void *, uint32_t) {
        const bool has = has_room;

        refusals += has ? 0 : 1;
        return has;
    };
    Open();
    ASSERT_EQ(0, gfsi_worker_store_load(store_, &t, &err_)) << err_.text;
    ASSERT_TRUE(Eventually([&] { return refusals > 0; }));
    EXPECT_EQ(0, origin_.fetches);
    has_room = true;
    EXPECT_TRUE(Eventually([&] { return origin_.fetches == 16; }));
}

TEST_F(Store, SequentialReadsAreFetchedAhead)
{
    config_.readahead_blocks = 4;
    Open();
    Read(1, kExtent, 0, kBlock);
    gfsi_worker_store_wait_idle(store_);
    EXPECT_EQ(2, origin_.fetches); // one ahead
    Read(1, kExtent, kBlock, kBlock);
    gfsi_worker_store_wait_idle(store_);
    EXPECT_EQ(4, origin_.fetches); // two ahead
    Read(1, kExtent, 2 * kBlock, kBlock);
    gfsi_worker_store_wait_idle(store_);
    EXPECT_EQ(7, origin_.fetches); // four ahead of block 2

    // A random read fetches itself only.
    Read(2, kExtent, 9 * kBlock, 10);
    gfsi_worker_store_wait_idle(store_);
    EXPECT_EQ(8, origin_.fetches);
}

TEST_F(Store, FullQueueIsBusy)
{
    std::vector<std::unique_ptr<Pending>> pending;
    std::vector<int> results;
    bool busy = false;

    config_.queue_max = 4;
    config_.fetch_threads = 1;
    Open();
    origin_.CloseGate();
    for (uint64_t inode = 1; inode <= 8; inode++) {
        gfsi_worker_target t = Target(inode, 50000, 0, 10);

        pending.push_back(std::make_unique<Pending>());
        results.push_back(gfsi_worker_store_read(store_, &t, Pending::Done, pending.back().get(),
                                                 &pending.back()->read, &err_));
        busy = busy || results.back() == GFS_EBUSY;
    }
    EXPECT_TRUE(busy);
    origin_.OpenGate();
    for (size_t i = 0; i < pending.size(); i++) {
        std::string result = Finish(results[i], pending[i].get());

        EXPECT_TRUE(result == "BUSY" || result == Expected(0, 10)) << result;
    }
}

TEST_F(Store, TableOfExtentsHasALimit)
{
    config_.extents_max = 4;
    Open();
    for (uint64_t inode = 1; inode <= 20; inode++) {
        EXPECT_EQ(Expected(0, 10), Read(inode, 50000, 0, 10));
    }
    gfsi_worker_store_wait_idle(store_);
    EXPECT_LE(Files(), 4);
    EXPECT_EQ(Expected(0, 10), Read(20, 50000, 0, 10));
    EXPECT_EQ(20, origin_.fetches);
}

TEST_F(Store, FreeWhileReadingLetsTheReaderFinish)
{
    gfsi_worker_target t = Target(1, 50000, 0, 10);
    Pending p;

    Open();
    origin_.CloseGate();

    int rc = gfsi_worker_store_read(store_, &t, Pending::Done, &p, &p.read, &err_);

    origin_.WaitForFetches(1);
    gfsi_worker_store_free(store_, 1, 1);
    origin_.OpenGate();
    EXPECT_EQ(Expected(0, 10), Finish(rc, &p));
    gfsi_worker_store_wait_idle(store_);
    EXPECT_EQ(0u, Used());
    EXPECT_EQ(0, Files());
}

TEST_F(Store, FreeLetsFetchesThatStillWaitFinishToo)
{
    gfsi_worker_target t = Target(1, 50000, 0, 3 * kBlock);
    Pending p;

    config_.fetch_threads = 1;
    Open();
    origin_.CloseGate();

    int rc = gfsi_worker_store_read(store_, &t, Pending::Done, &p, &p.read, &err_);

    origin_.WaitForFetches(1);
    gfsi_worker_store_free(store_, 1, 1);
    origin_.OpenGate();
    EXPECT_EQ(Expected(0, 3 * kBlock), Finish(rc, &p));
    gfsi_worker_store_wait_idle(store_);
    EXPECT_EQ(0u, Used());
    EXPECT_EQ(0, Files());
}

TEST_F(Store, CancelEndsWaitingReads)
{
    gfsi_worker_target t = Target(1, 50000, 0, 5 * kBlock);
    Pending p;

    config_.fetch_threads = 1;
    Open();
    origin_.CloseGate();

    int rc = gfsi_worker_store_read(store_, &t, Pending::Done, &p, &p.read, &err_);

    origin_.WaitForFetches(1);
    gfsi_worker_store_cancel(store_);
    origin_.OpenGate();
    EXPECT_EQ("CANCELLED", Finish(rc, &p));
    EXPECT_EQ("CANCELLED", Read(2, 50000, 0, 10));
}

TEST_F(Store, ChangesTellWhatIsCached)
{
    gfsi_worker_cached cached[10];
    uint64_t next = 0;
    bool complete = false;

    Open();
    Read(1, 50000, 0, 10);
    Read(2, 50000, 0, 50000);
    ASSERT_EQ(2u, gfsi_worker_store_changes(store_, 0, gfsi_worker_store_last_change(store_),
                                            cached, 10, &next, &complete));
    EXPECT_TRUE(complete);
    EXPECT_EQ(1u, cached[0].inode_id);
    EXPECT_EQ(kBlock, cached[0].bytes);
    EXPECT_EQ(2u, cached[1].inode_id);
    EXPECT_EQ(50000u, cached[1].bytes);

    uint64_t seen = next;

    EXPECT_EQ(0u, gfsi_worker_store_changes(store_, seen, 0, cached, 10, &next, &complete));
    gfsi_worker_store_free(store_, 2, 0);
    ASSERT_EQ(1u, gfsi_worker_store_changes(store_, seen, 0, cached, 10, &next, &complete));
    EXPECT_EQ(2u, cached[0].inode_id);
    EXPECT_EQ(0u, cached[0].bytes);

    // In pages, and from the beginning without what is gone.
    ASSERT_EQ(1u, gfsi_worker_store_changes(store_, 0, gfsi_worker_store_last_change(store_),
                                            cached, 1, &next, &complete));
    EXPECT_EQ(1u, cached[0].inode_id);
}

TEST_F(Store, LowerTiersTakeWhatTheUpperOnesHaveNoRoomFor)
{
    tiers_.clear();
    AddTier("MEM", "mem", 10 * kBlock, 1.0, 0.5);
    AddTier("HDD", "hdd", 100 * kBlock, 1.0, 0.5);
    Open();
    for (uint64_t inode = 1; inode <= 4; inode++) {
        Read(inode, 5 * kBlock, 0, 5 * kBlock);
    }

    gfsi_worker_tier_usage usage[4];

    ASSERT_EQ(2u, gfsi_worker_store_usage(store_, usage, 4));
    EXPECT_STREQ("MEM", usage[0].alias);
    EXPECT_EQ(10 * kBlock, usage[0].used);
    EXPECT_STREQ("HDD", usage[1].alias);
    EXPECT_EQ(10 * kBlock, usage[1].used);
    Close();
    Open();
    EXPECT_EQ(20 * kBlock, Used());
}

TEST_F(Store, ManyThreadsOverAFullCacheReadTheRightBytes)
{
    std::vector<std::thread> threads;

    config_.readahead_blocks = 4;
    tiers_[0].quota = 40 * kBlock;
    Open();
    for (int n = 0; n < 6; n++) {
        threads.emplace_back([this, n] {
            uint64_t rng = static_cast<uint64_t>(n) + 1;

            for (int i = 0; i < 200; i++) {
                rng = rng * UINT64_C(6364136223846793005) + 1;

                uint64_t inode = 1 + (rng >> 40) % 5;
                uint64_t length = 2 * kExtent + 777;
                uint64_t offset = (rng >> 20) % (length - 1);
                uint64_t len = 1 + (rng >> 10) % (3 * kBlock);

                len = std::min(len, length - offset);
                gfsi_worker_target t = Target(inode, length, offset, len);
                Pending p;
                gfs_err err = GFS_ERR_INIT;
                int rc = gfsi_worker_store_read(store_, &t, Pending::Done, &p, &p.read, &err);

                if (rc == 0) {
                    p.Wait();
                }
                ASSERT_GE(rc, 0) << err.text;

                gfsi_worker_piece pieces[GFSI_PIECES_MAX];
                int np = gfsi_worker_read_pieces(p.read, pieces, &err);
                std::string data;

                ASSERT_GE(np, 1) << err.text;
                for (int k = 0; k < np; k++) {
                    std::string part(pieces[k].len, '\0');

                    if (pieces[k].fd < 0) {
                        part.assign(pieces[k].data, pieces[k].len);
                    } else {
                        ASSERT_EQ(static_cast<ssize_t>(part.size()),
                                  pread(pieces[k].fd, &part[0], part.size(),
                                        static_cast<off_t>(pieces[k].offset)));
                    }
                    data += part;
                }
                gfsi_worker_read_free(p.read);
                ASSERT_EQ(Expected(offset, len), data);
                if (i % 50 == 0) {
                    gfsi_worker_store_free(store_, inode, 0);
                }
            }
        });
    }
    for (std::thread &t : threads) {
        t.join();
    }
    gfsi_worker_store_wait_idle(store_);
    EXPECT_EQ(Used(), OnDisk());
    EXPECT_LE(OnDisk(), 40 * kBlock);
}

} // namespace
