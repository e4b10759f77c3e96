// The writers of a mount, over a backend that counts them.
#include <atomic>
#include <future>
#include <random>
#include <thread>
#include <vector>

#include <fcntl.h>
#include <gtest/gtest.h>

#include "support/eventually.h"

extern "C" {
#include "inode/opens.h"
#include "inode/pages.h"
#include "write/refused.h"
#include "write/writer.h"
}

namespace
{

struct Backend {
    std::atomic<int> open{0}, opened{0}, most{0};
    std::atomic<uint64_t> version{4}; // of every file
    uint64_t size = 1;
    uint64_t edit_of = 0;
    std::atomic<bool> through{false};
    std::atomic<bool> may_linger{false};
    int close = 0; // its result
    std::atomic<int> open_error{0};
};

int GetAttr(void *ctx, uint64_t node, gfs_fuse_attr *out)
{
    auto *b = static_cast<Backend *>(ctx);
    *out = {};
    out->ino = out->node = node;
    out->version = b->version;
    out->size = b->size;
    out->edit_of = b->edit_of;
    out->open = b->open > 0;
    return 0;
}

int Open(void *ctx, uint64_t node, uint64_t, gfs_fuse_attr *out, void **writer)
{
    auto *b = static_cast<Backend *>(ctx);
    if (b->open_error != 0) {
        return b->open_error;
    }
    GetAttr(ctx, node, out);
    b->version += 4;
    b->opened++;
    b->most = std::max<int>(b->most, ++b->open);
    std::this_thread::yield();
    *writer = b;
    return 0;
}

int Close(void *ctx, void *)
{
    std::this_thread::yield();
    static_cast<Backend *>(ctx)->open--;
    return static_cast<Backend *>(ctx)->close;
}

void Stat(void *, void *writer, gfs_fuse_attr *inout)
{
    inout->version = static_cast<Backend *>(writer)->version;
}

bool IsThrough(void *ctx, void *)
{
    return static_cast<Backend *>(ctx)->through;
}

class Writers : public ::testing::Test
{
  protected:
    Writers()
    {
        writing_.open = Open;
        writing_.close = Close;
        writing_.stat = Stat;
        writing_.set_mtime = [](void *, void *, int64_t, uint32_t) {};
        writing_.is_through = IsThrough;
        writing_.may_linger = [](void *ctx, void *) {
            return static_cast<Backend *>(ctx)->may_linger.load();
        };
        ops_.getattr = GetAttr;
        ops_.writing = &writing_;
        EXPECT_EQ(gfsi_fuse_inodes_init(&t_, &backend_), 0);
    }
    ~Writers() override
    {
        gfsi_fuse_writers_end(&t_);
        gfsi_fuse_inodes_fini(&t_);
    }
    void OpenHandle(gfsi_fuse_inodes *t, uint64_t node, uint64_t serial = 0)
    {
        gfsi_fuse_writer *w = nullptr;
        ASSERT_EQ(gfsi_fuse_writer_open(t, node, GFS_FUSE_KEEP_ALL, &w), 0);
        EXPECT_EQ(gfsi_fuse_writer_hold(t, node, serial, O_WRONLY | O_APPEND, false), 0);
        gfsi_fuse_writer_put(t, w);
    }
    void Change(uint64_t node)
    {
        gfsi_fuse_writer *w = gfsi_fuse_writer_get(&t_, node);
        gfsi_fuse_writer_changes(&t_, w, false);
        gfsi_fuse_writer_put(&t_, w);
    }

    std::vector<gfs_session_writer> notes_{GFS_SESSION_WRITERS_MAX};
    Backend file_;
    gfs_fuse_write_ops writing_ = {};
    gfs_fuse_backend_ops ops_ = {};
    gfs_fuse_backend backend_ = {&ops_, &file_};
    gfsi_fuse_inodes t_;
};

TEST_F(Writers, AFileNeverHasTwoHoweverItIsOpenedAndClosed)
{
    std::vector<std::thread> threads;
    for (int i = 0; i < 4; i++) {
        threads.emplace_back([&] {
            for (int k = 0; k < 2000; k++) {
                OpenHandle(&t_, 7);
                EXPECT_EQ(gfsi_fuse_writer_release(&t_, 7), 0);
            }
        });
    }
    for (auto &t : threads) {
        t.join();
    }
    EXPECT_EQ(file_.most, 1);
    EXPECT_EQ(file_.open, 0);
    EXPECT_EQ(t_.n_writers, 0u);
}

TEST_F(Writers, AReopenedFileKeepsItsWriterUnlessAnotherMachineWantsIt)
{
    const auto writers_for_100_opens = [&](uint64_t size, bool may_linger) {
        file_.size = size;
        file_.may_linger = may_linger;
        file_.opened = 0;
        for (int i = 0; i < 100; i++) {
            OpenHandle(&t_, 7);
            EXPECT_EQ(gfsi_fuse_writer_release(&t_, 7), 0);
        }
        while (file_.open > 0) { // it ends by itself
            std::this_thread::yield();
        }
        return file_.opened.load();
    };

    EXPECT_EQ(writers_for_100_opens(0, true), 100) << "each rewrite is a version";
    for (const uint64_t size : {1, 2 << 20}) {
        EXPECT_LT(writers_for_100_opens(size, true), 50);
        EXPECT_EQ(writers_for_100_opens(size, false), 100);
    }
}

// Like the kernel's readahead, which keeps several reads in flight.
TEST_F(Writers, ReadsThatOverlapDelayNeitherAnUnlockNorTheLastCloseForGood)
{
    for (const auto end : {gfsi_fuse_writer_yield, gfsi_fuse_writer_release}) {
        OpenHandle(&t_, 7);
        gfsi_fuse_writer *w = gfsi_fuse_writer_get(&t_, 7);
        auto ended = std::async(std::launch::async, end, &t_, 7);
        const auto give_up = std::chrono::steady_clock::now() + std::chrono::seconds(20);

        while (w != nullptr && std::chrono::steady_clock::now() < give_up) {
            auto next = std::async(std::launch::async, gfsi_fuse_writer_get, &t_, 7);

            next.wait_for(std::chrono::milliseconds(100)); // a read takes no longer
            gfsi_fuse_writer_put(&t_, w);
            w = next.get();
        }
        EXPECT_EQ(w, nullptr) << "the writer has not ended";
        if (w != nullptr) {
            gfsi_fuse_writer_put(&t_, w);
        }
        EXPECT_EQ(ended.get(), 0);
        EXPECT_EQ(gfsi_fuse_writer_release(&t_, 7), 0);
    }
}

TEST_F(Writers, WhatIsLostWhenNobodyWaitsShowsOnceAtTheNextClose)
{
    OpenHandle(&t_, 7);
    EXPECT_EQ(gfsi_fuse_writer_take_lost(&t_, 7, 0), 0);
    file_.close = GFS_EIO; // another machine has written the file since
    EXPECT_EQ(gfsi_fuse_writer_yield(&t_, 7), GFS_EIO);
    file_.close = 0;
    OpenHandle(&t_, 7); // the next write opens another one
    EXPECT_EQ(gfsi_fuse_writer_take_lost(&t_, 7, 0), GFS_EIO);
    EXPECT_EQ(gfsi_fuse_writer_take_lost(&t_, 7, 0), 0);
    EXPECT_EQ(gfsi_fuse_writer_release(&t_, 7), 0);
    EXPECT_EQ(gfsi_fuse_writer_release(&t_, 7), 0);
}

TEST_F(Writers, AnEndThatTimesOutWithUnreportedChangesShowsAtTheNextClose)
{
    file_.close = GFS_ETIMEOUT;
    for (const bool changed : {false, true}) {
        OpenHandle(&t_, 7);
        if (changed) {
            Change(7);
        }
        EXPECT_EQ(gfsi_fuse_writer_yield(&t_, 7), GFS_ETIMEOUT);
        EXPECT_EQ(gfsi_fuse_writer_take_lost(&t_, 7, 0), changed ? GFS_EIO : 0);
        EXPECT_EQ(gfsi_fuse_writer_release(&t_, 7), 0);
    }
}

TEST_F(Writers, ACloseThatWaitsForTheOriginRepeatsAnEndThatHasFailed)
{
    bool through = false;
    int rc = -1;

    file_.through = true;
    file_.close = GFS_ENOSPC;
    OpenHandle(&t_, 7);
    EXPECT_EQ(gfsi_fuse_writer_yield(&t_, 7), GFS_ENOSPC);
    EXPECT_EQ(gfsi_fuse_writer_take_lost(&t_, 7, 0), GFS_EIO);
    file_.open = 1;
    file_.close = 0;
    EXPECT_TRUE(gfsi_fuse_writer_end_early(&t_, 7, &rc, &through));
    EXPECT_EQ(rc, 0);
    EXPECT_EQ(gfsi_fuse_writer_take_lost(&t_, 7, 0), 0);
    EXPECT_EQ(gfsi_fuse_writer_release(&t_, 7), 0);
    file_.open = 0;
}

TEST_F(Writers, ASyncedThroughFileThatAnotherMachineRewritesHasLostNothing)
{
    file_.through = true;
    file_.close = GFS_ETIMEOUT;
    OpenHandle(&t_, 7);
    EXPECT_EQ(gfsi_fuse_writer_yield(&t_, 7), GFS_ETIMEOUT);
    file_.version += 4;
    file_.size = 9;
    EXPECT_EQ(gfsi_fuse_writer_get(&t_, 7), nullptr);
    EXPECT_EQ(gfsi_fuse_writer_take_lost(&t_, 7, 0), 0);
    EXPECT_EQ(gfsi_fuse_writer_release(&t_, 7), 0);
}

TEST_F(Writers, AnEndThatADiskRefusesShowsAtTheNextClose)
{
    file_.close = GFS_EROFS;
    OpenHandle(&t_, 7);
    Change(7);
    EXPECT_EQ(gfsi_fuse_writer_yield(&t_, 7), GFS_EROFS);
    EXPECT_EQ(gfsi_fuse_writer_take_lost(&t_, 7, 0), GFS_EIO);
    EXPECT_EQ(gfsi_fuse_writer_release(&t_, 7), 0);
}

TEST_F(Writers, AfterATimeoutTheLengthAtTheMastersSaysWhetherBytesAreLost)
{
    file_.close = GFS_ETIMEOUT;
    for (const uint64_t closed_at : {1U, 0U}) {
        OpenHandle(&t_, 7);
        Change(7);
        EXPECT_EQ(gfsi_fuse_writer_yield(&t_, 7), GFS_ETIMEOUT);
        file_.size = closed_at;
        EXPECT_EQ(gfsi_fuse_writer_get(&t_, 7), nullptr);
        EXPECT_EQ(gfsi_fuse_writer_take_lost(&t_, 7, 0), closed_at == 1 ? 0 : GFS_EIO);
        EXPECT_EQ(gfsi_fuse_writer_release(&t_, 7), 0);
    }
}

TEST_F(Writers, AnotherMachinesVersionOfTheSameLengthShowsAfterATimeout)
{
    file_.close = GFS_ETIMEOUT;
    OpenHandle(&t_, 7);
    Change(7);
    EXPECT_EQ(gfsi_fuse_writer_yield(&t_, 7), GFS_ETIMEOUT);
    file_.version += 4;
    file_.open = 1;
    EXPECT_EQ(gfsi_fuse_writer_get(&t_, 7), nullptr);
    EXPECT_EQ(gfsi_fuse_writer_take_lost(&t_, 7, 0), GFS_EIO);
}

TEST_F(Writers, AFileKeepsItsLengthAfterATimeoutAndIsGivenUpWithItsLastHandle)
{
    gfs_fuse_attr attr = {};
    OpenHandle(&t_, 7);
    Change(7);
    file_.open_error = file_.close = GFS_ETIMEOUT;
    EXPECT_EQ(gfsi_fuse_writer_yield(&t_, 7), GFS_ETIMEOUT);
    file_.open = 1;
    file_.size = 0;

    ASSERT_TRUE(gfsi_fuse_writer_attr(&t_, 7, &attr));
    EXPECT_EQ(attr.size, 1U);
    EXPECT_TRUE(gfsi_fuse_writer_awaits_takeover(&t_, 7));
    EXPECT_EQ(gfsi_fuse_writer_release(&t_, 7), GFS_ETIMEOUT);
    EXPECT_EQ(t_.n_writers, 0U);
}

TEST_F(Writers, ATruncationThatTimesOutDuringATakeoverIsNoLastingLoss)
{
    gfsi_fuse_writer *w = nullptr;
    OpenHandle(&t_, 7);
    Change(7);
    file_.open_error = file_.close = GFS_ETIMEOUT;
    EXPECT_EQ(gfsi_fuse_writer_yield(&t_, 7), GFS_ETIMEOUT);
    EXPECT_EQ(gfsi_fuse_writer_open(&t_, 7, 0, &w), GFS_ETIMEOUT);
    file_.open_error = file_.close = 0;
    file_.size = 0;

    OpenHandle(&t_, 7);
    EXPECT_EQ(gfsi_fuse_writer_take_lost(&t_, 7, 0), GFS_EIO);
    EXPECT_EQ(gfsi_fuse_writer_take_lost(&t_, 7, 0), 0);
}

TEST_F(Writers, ATruncationAfterARefusedDirectWriteRunsIfTheKernelKnowsTheSize)
{
    gfsi_fuse_pages_length(&t_, 7, file_.version, file_.size);
    OpenHandle(&t_, 7);
    gfsi_fuse_refused_direct(&t_, 7);
    EXPECT_FALSE(gfsi_fuse_refused_take_rollback(&t_, 7, 0));
}

TEST_F(Writers, WithoutAWriterOneTruncationCountsAsARollback)
{
    ASSERT_EQ(gfsi_fuse_writer_hold(&t_, 7, 0, O_WRONLY, false), 0);
    EXPECT_FALSE(gfsi_fuse_refused_take_rollback(&t_, 7, 100));
    gfsi_fuse_refused_direct(&t_, 7);
    EXPECT_TRUE(gfsi_fuse_refused_take_rollback(&t_, 7, 100));
    EXPECT_FALSE(gfsi_fuse_refused_take_rollback(&t_, 7, 100)) << "the program's own";

    gfsi_fuse_pages_length(&t_, 7, file_.version, 100);
    gfsi_fuse_refused_direct(&t_, 7);
    EXPECT_FALSE(gfsi_fuse_refused_take_rollback(&t_, 7, 0)) << "to free room";
}

TEST_F(Writers, AnOpenThatDropsPagesMayRaceAnotherHandlesWrite)
{
    ASSERT_EQ(gfsi_fuse_writer_hold(&t_, 7, 1, O_RDWR, false), 0);
    EXPECT_FALSE(gfsi_fuse_pages_keep(&t_, 7, file_.version, 1));
    EXPECT_EQ(gfsi_fuse_pages_take_suspect(&t_, 7, 10, 20), 20u) << "its own handle";
    EXPECT_FALSE(gfsi_fuse_pages_keep(&t_, 7, file_.version + 4, 2));
    EXPECT_EQ(gfsi_fuse_pages_take_suspect(&t_, 7, 10, 20), 10u);
}

TEST_F(Writers, ASuccessorDoesNotWaitForTheMachineThatOpenedTheFileAfterItsClose)
{
    std::vector<gfs_session_acked> acked(GFS_SESSION_WRITERS_MAX);
    notes_[0] = {7, 1,
                 GFS_SESSION_WRITER_OPEN | GFS_SESSION_WRITER_CHANGED | GFS_SESSION_WRITER_ACKED |
                     GFS_SESSION_WRITER_CLOSING};
    acked[0] = {file_.version, file_.size};
    file_.version += 4;
    file_.open = 1;
    file_.open_error = GFS_EBUSY;
    t_.acked = acked.data();
    ASSERT_EQ(gfsi_fuse_writers_adopt(&t_, notes_.data()), 0);

    EXPECT_EQ(gfsi_fuse_writer_get(&t_, 7), nullptr);
    EXPECT_EQ(gfsi_fuse_writer_take_lost(&t_, 7, 0), 0);
    gfsi_fuse_writers_end(&t_);
}

TEST_F(Writers, AHandleFromAfterALossGetsOnlyAnUnreportedError)
{
    const auto lose = [this] {
        Change(7);
        file_.close = GFS_EIO;
        EXPECT_EQ(gfsi_fuse_writer_yield(&t_, 7), GFS_EIO);
    };

    OpenHandle(&t_, 7, 20);
    lose();
    OpenHandle(&t_, 7, 35);
    OpenHandle(&t_, 7, 30); // its request was overtaken
    EXPECT_EQ(gfsi_fuse_writer_peek_lost(&t_, 7, 32), GFS_EIO);
    EXPECT_EQ(gfsi_fuse_writer_take_lost(&t_, 7, 30), GFS_EIO);
    EXPECT_EQ(gfsi_fuse_writer_take_lost(&t_, 7, 30), 0);
    EXPECT_EQ(gfsi_fuse_writer_peek_lost(&t_, 7, 32), 0);
    EXPECT_EQ(gfsi_fuse_writer_take_lost(&t_, 7, 20), GFS_EIO);

    lose();
    EXPECT_EQ(gfsi_fuse_writer_take_lost(&t_, 7, 20), GFS_EIO);
    OpenHandle(&t_, 7, 40);
    EXPECT_EQ(gfsi_fuse_writer_take_lost(&t_, 7, 40), 0);
    EXPECT_EQ(gfsi_fuse_writer_take_lost(&t_, 7, 30), GFS_EIO);
}

TEST_F(Writers, LostChangesFailEachCloseUntilTheLastHandleIsGone)
{
    OpenHandle(&t_, 7);
    Change(7);
    file_.close = GFS_EIO;
    EXPECT_EQ(gfsi_fuse_writer_yield(&t_, 7), GFS_EIO);
    EXPECT_EQ(gfsi_fuse_writer_take_lost(&t_, 7, 0), GFS_EIO) << "a child's, at exec";
    EXPECT_EQ(gfsi_fuse_writer_take_lost(&t_, 7, 0), GFS_EIO);
    EXPECT_EQ(gfsi_fuse_writer_release(&t_, 7), 0);
    EXPECT_EQ(gfsi_fuse_writer_take_lost(&t_, 7, 0), 0);
}

TEST_F(Writers, CloseFailsWhileAPredecessorsChangesAreNotTakenOver)
{
    ASSERT_EQ(gfsi_fuse_writers_adopt(&t_, notes_.data()), 0);
    OpenHandle(&t_, 7);
    Change(7);

    for (const int error : {GFS_ETIMEOUT, GFS_EIO}) {
        auto notes = notes_;
        gfsi_fuse_inodes successor;
        ASSERT_EQ(gfsi_fuse_inodes_init(&successor, &backend_), 0);
        file_.open_error = error;
        ASSERT_EQ(gfsi_fuse_writers_adopt(&successor, notes.data()), 0);
        EXPECT_EQ(gfsi_fuse_writer_get(&successor, 7), nullptr);
        EXPECT_EQ(gfsi_fuse_writer_take_lost(&successor, 7, 0), GFS_EIO);

        file_.open_error = 0;
        OpenHandle(&successor, 7);
        EXPECT_EQ(gfsi_fuse_writer_take_lost(&successor, 7, 0), error == GFS_EIO ? GFS_EIO : 0);
        gfsi_fuse_writers_end(&successor);
        gfsi_fuse_inodes_fini(&successor);
    }
}

TEST_F(Writers, ASuccessorGoesOnWithThoseThatWereOpen)
{
    gfsi_fuse_inodes successor;
    ASSERT_EQ(gfsi_fuse_writers_adopt(&t_, notes_.data()), 0);
    OpenHandle(&t_, 7);

    ASSERT_EQ(gfsi_fuse_inodes_init(&successor, &backend_), 0);
    ASSERT_EQ(gfsi_fuse_writers_adopt(&successor, notes_.data()), 0);
    gfsi_fuse_writer *w = gfsi_fuse_writer_get(&successor, 7);
    ASSERT_NE(w, nullptr) << "a read needs what was written";
    gfsi_fuse_writer_put(&successor, w);
    EXPECT_EQ(gfsi_fuse_writer_release(&successor, 7), 0);
    EXPECT_EQ(file_.open, 1) << "that of the predecessor, which can't end it";
    gfsi_fuse_writers_end(&successor);
    gfsi_fuse_inodes_fini(&successor);
}

TEST_F(Writers, ARepeatedCreateBehindTheTakeoverOfItsFileLeavesOneWriter)
{
    gfsi_fuse_writer *w = nullptr;
    gfs_fuse_attr attr;
    void *created = nullptr;
    writing_.abandon = [](void *ctx, void *) { static_cast<Backend *>(ctx)->open--; };
    OpenHandle(&t_, 7);

    ASSERT_EQ(gfsi_fuse_writer_reserve(&t_), 0);
    ASSERT_EQ(Open(&file_, 7, 0, &attr, &created), 0);
    ASSERT_EQ(gfsi_fuse_writer_add(&t_, &attr, created, &w), 0);
    EXPECT_EQ(file_.open, 1);
    gfsi_fuse_writer_put(&t_, w);
    EXPECT_EQ(gfsi_fuse_writer_finish(&t_, 7), 0);
    EXPECT_EQ(gfsi_fuse_writer_yield(&t_, 7), 0);
    EXPECT_EQ(file_.open, 0);
}

TEST_F(Writers, ASecondCreateWhoseAnswerTheFirstWritersCloseOvertakesGetsNoWriter)
{
    gfsi_fuse_writer *w = nullptr;
    gfs_fuse_attr attr;
    void *created = nullptr;
    writing_.abandon = [](void *ctx, void *) { static_cast<Backend *>(ctx)->open--; };
    OpenHandle(&t_, 7);

    ASSERT_EQ(gfsi_fuse_writer_reserve(&t_), 0);
    ASSERT_EQ(Open(&file_, 7, 0, &attr, &created), 0);
    EXPECT_EQ(gfsi_fuse_writer_release(&t_, 7), 0);
    EXPECT_EQ(gfsi_fuse_writer_add(&t_, &attr, created, &w), GFS_ECHANGED);
    EXPECT_EQ(file_.open, 0);
    EXPECT_EQ(t_.n_writers, 0u);
}

// Without a takeover nobody reports a file's writer, and the leader closes the file after a minute.
TEST_F(Writers, AFileWhoseWorkersAreAwayDoesNotHoldUpTheTakeoverOfAnother)
{
    static std::atomic<bool> away;
    away = true;
    writing_.open = [](void *ctx, uint64_t node, uint64_t keep, gfs_fuse_attr *out, void **writer) {
        return node == 7 && Eventually([] { return !away; }, 120)
                   ? GFS_ESTALE
                   : Open(ctx, node, keep, out, writer);
    };
    file_.open = 1;
    notes_[0] = {7, 1, GFS_SESSION_WRITER_OPEN};
    notes_[1] = {8, 1, GFS_SESSION_WRITER_OPEN};
    ASSERT_EQ(gfsi_fuse_writers_adopt(&t_, notes_.data()), 0);

    EXPECT_TRUE(Eventually([&] { return file_.opened > 0; }));
    away = false;
}

TEST_F(Writers, ACreateKeepsItsPlaceInAFullTable)
{
    gfsi_fuse_writer *w = nullptr;
    gfs_fuse_attr attr;
    void *created = nullptr;

    for (size_t i = 0; i < GFSI_WRITERS_MAX; i++) {
        ASSERT_EQ(gfsi_fuse_writer_reserve(&t_), 0);
    }
    EXPECT_EQ(gfsi_fuse_writer_reserve(&t_), GFS_EBUSY);
    EXPECT_EQ(gfsi_fuse_writer_open(&t_, 8, GFS_FUSE_KEEP_ALL, &w), GFS_EBUSY);

    ASSERT_EQ(Open(&file_, 7, 0, &attr, &created), 0);
    ASSERT_EQ(gfsi_fuse_writer_add(&t_, &attr, created, &w), 0);
    gfsi_fuse_writer_put(&t_, w);
    gfsi_fuse_writer_unreserve(&t_);
    EXPECT_EQ(gfsi_fuse_writer_reserve(&t_), 0);
    EXPECT_EQ(gfsi_fuse_writer_yield(&t_, 7), 0);
}

TEST_F(Writers, CloseWaitsForTheOriginAlsoInASuccessorAndAfterAPause)
{
    gfsi_fuse_inodes successor;
    bool through = false;
    int rc = -1;
    file_.through = true;
    ASSERT_EQ(gfsi_fuse_writers_adopt(&t_, notes_.data()), 0);
    OpenHandle(&t_, 7);
    EXPECT_TRUE(gfsi_fuse_writer_end_early(&t_, 7, &rc, &through));
    EXPECT_TRUE(through);
    EXPECT_EQ(rc, 0);

    through = false;
    EXPECT_FALSE(gfsi_fuse_writer_end_early(&t_, 7, &rc, &through));
    EXPECT_TRUE(through) << "its writer has ended already";

    through = false;
    ASSERT_EQ(gfsi_fuse_inodes_init(&successor, &backend_), 0);
    ASSERT_EQ(gfsi_fuse_writers_adopt(&successor, notes_.data()), 0);
    EXPECT_FALSE(gfsi_fuse_writer_end_early(&successor, 7, &rc, &through));
    EXPECT_TRUE(through) << "the kernel sends the FLUSH again that a killed client had";
    gfsi_fuse_writers_end(&successor);
    gfsi_fuse_inodes_fini(&successor);
}

TEST_F(Writers, CloseWaitsForTheOriginWhateverOthersDoWithTheFileAtThatMoment)
{
    gfsi_fuse_writer *w = nullptr;
    bool through = false;
    int rc = -1;
    file_.through = true;
    OpenHandle(&t_, 7);
    OpenHandle(&t_, 7); // the kernel tells of the end of a handle when it has time
    ASSERT_NE(w = gfsi_fuse_writer_get(&t_, 7), nullptr);
    std::thread closes([&] { EXPECT_TRUE(gfsi_fuse_writer_end_early(&t_, 7, &rc, &through)); });
    std::this_thread::yield();
    gfsi_fuse_writer_put(&t_, w);
    closes.join();
    EXPECT_TRUE(through);
    EXPECT_EQ(rc, 0);
}

TEST_F(Writers, CloseWaitsForTheOriginBehindASlowUserThatChangesNothing)
{
    gfsi_fuse_writer *w = nullptr;
    bool through = false;
    int rc = -1;
    file_.through = true;
    OpenHandle(&t_, 7);
    ASSERT_NE(w = gfsi_fuse_writer_get(&t_, 7), nullptr);
    auto closed = std::async(std::launch::async,
                             [&] { return gfsi_fuse_writer_end_early(&t_, 7, &rc, &through); });
    // Longer than close(2) waits for another writer.
    EXPECT_EQ(closed.wait_for(std::chrono::seconds(6)), std::future_status::timeout);
    gfsi_fuse_writer_put(&t_, w);
    EXPECT_TRUE(closed.get());
    EXPECT_EQ(rc, 0);
}

TEST_F(Writers, PagesStayWhenTheFileIsWrittenHereAndGoWhenItWasWrittenElsewhere)
{
    EXPECT_FALSE(gfsi_fuse_pages_are(&t_, 7, file_.version)) << "nothing is known yet";
    OpenHandle(&t_, 7);
    EXPECT_TRUE(gfsi_fuse_pages_are(&t_, 7, file_.version));
    gfsi_fuse_writer_release(&t_, 7);
    EXPECT_TRUE(gfsi_fuse_pages_are(&t_, 7, file_.version - 4))
        << "an answer that comes late doesn't drop what was written since";
    file_.version += 4;
    OpenHandle(&t_, 7);
    EXPECT_FALSE(gfsi_fuse_pages_are(&t_, 7, file_.version));
    gfsi_fuse_writer_release(&t_, 7);
}

TEST_F(Writers, OpensDropOldPagesUntilOneOfThemIsUsedOrTheFileIsWritten)
{
    OpenHandle(&t_, 7);
    EXPECT_FALSE(gfsi_fuse_pages_keep(&t_, 7, file_.version, 20));
    gfsi_fuse_pages_used(&t_, 7, 10);
    EXPECT_FALSE(gfsi_fuse_pages_keep(&t_, 7, file_.version, 30))
        << "an older handle proves nothing";
    gfsi_fuse_pages_used(&t_, 7, 30);
    EXPECT_TRUE(gfsi_fuse_pages_keep(&t_, 7, file_.version, 40));

    gfsi_fuse_pages_refused(&t_, 7);
    EXPECT_FALSE(gfsi_fuse_pages_keep(&t_, 7, file_.version, 50));
    gfsi_fuse_writer *w = gfsi_fuse_writer_get(&t_, 7);
    gfsi_fuse_writer_changes(&t_, w, false);
    EXPECT_TRUE(gfsi_fuse_pages_keep(&t_, 7, file_.version, 60));
    gfsi_fuse_writer_put(&t_, w);
    gfsi_fuse_writer_release(&t_, 7);
}

TEST_F(Writers, ReadersOfAnEmptyFileGoOnWithItsNextWriter)
{
    file_.size = 0;
    OpenHandle(&t_, 7);
    gfsi_fuse_pages_are(&t_, 7, file_.version);
    gfsi_fuse_writer_release(&t_, 7);
    file_.version += 4;
    OpenHandle(&t_, 7);
    EXPECT_EQ(gfsi_fuse_pages_version(&t_, 7), file_.version);
    gfsi_fuse_writer_release(&t_, 7);
}

TEST_F(Writers, ReadersFollowAWriterHereAfterAnEditElsewhereAndTheNextOpenDropsThePages)
{
    gfsi_fuse_pages_are(&t_, 7, file_.version);
    file_.edit_of = file_.version;
    file_.version += 4;
    for (int writers = 0; writers < 2; writers++) {
        OpenHandle(&t_, 7);
        gfsi_fuse_writer_release(&t_, 7);
        EXPECT_EQ(gfsi_fuse_pages_version(&t_, 7), file_.version);
    }
    EXPECT_FALSE(gfsi_fuse_pages_are(&t_, 7, file_.version));
    EXPECT_TRUE(gfsi_fuse_pages_are(&t_, 7, file_.version));
}

TEST_F(Writers, ManyPartialPagesAreDroppedOnceAndNotBesideAWriteHandle)
{
    const uint64_t length = 8 << 20;

    for (const size_t size : {1000U, 65536U, 1000000U}) {
        OpenHandle(&t_, 7);
        for (uint64_t at = 0; at < length; at += size) {
            gfsi_fuse_pages_written(&t_, 7, at, size);
        }
        gfsi_fuse_pages_length(&t_, 7, 0, length / 2);
        EXPECT_FALSE(gfsi_fuse_pages_take_partial(&t_, 7));
        gfsi_fuse_writer_release(&t_, 7);
        EXPECT_EQ(gfsi_fuse_pages_take_partial(&t_, 7), size == 1000) << size;
        EXPECT_FALSE(gfsi_fuse_pages_take_partial(&t_, 7));
    }
}

TEST_F(Writers, ARefreshCountsForItsVersionUnlessAnotherOverlapsIt)
{
    gfsi_fuse_pages_refreshed(&t_, 9, gfsi_fuse_pages_distrust(&t_, 9), 4);
    EXPECT_TRUE(gfsi_fuse_pages_is_refreshed(&t_, 9, 4));
    EXPECT_FALSE(gfsi_fuse_pages_is_refreshed(&t_, 9, 8));

    const uint32_t slow = gfsi_fuse_pages_distrust(&t_, 9);
    EXPECT_FALSE(gfsi_fuse_pages_is_refreshed(&t_, 9, 4));
    EXPECT_FALSE(gfsi_fuse_pages_is_refreshed(&t_, 9, 0));

    const uint32_t later = gfsi_fuse_pages_distrust(&t_, 9);
    gfsi_fuse_pages_refreshed(&t_, 9, slow, 4);
    gfsi_fuse_pages_refreshed(&t_, 9, later, 8);
    EXPECT_FALSE(gfsi_fuse_pages_is_refreshed(&t_, 9, 8));
}

TEST_F(Writers, TheVersionOfAnOpenFilesPagesOutlastsAnyNumberOfOtherFiles)
{
    gfsi_fuse_pages_are(&t_, 6, 4);
    gfsi_fuse_pages_are(&t_, 7, file_.version);
    OpenHandle(&t_, 7);
    for (uint64_t node = 8; node < 8 + 2 * GFSI_INODES_IDLE_MAX; node++) {
        gfsi_fuse_pages_are(&t_, node, 4);
    }
    EXPECT_EQ(gfsi_fuse_pages_version(&t_, 6), 0u);
    EXPECT_EQ(gfsi_fuse_pages_version(&t_, 7), file_.version);
    gfsi_fuse_writer_release(&t_, 7);
    EXPECT_EQ(t_.map.n, size_t{GFSI_INODES_IDLE_MAX});
}

TEST_F(Writers, PagesAreOfALaterVersionOnlyWhenTheKernelHasDroppedTheOnesBefore)
{
    EXPECT_EQ(gfsi_fuse_pages_version(&t_, 9), 0u);
    gfsi_fuse_pages_length(&t_, 9, 4, 5000);
    EXPECT_EQ(gfsi_fuse_pages_version(&t_, 9), 0u) << "nobody has opened it";
    gfsi_fuse_pages_are(&t_, 9, 4);
    gfsi_fuse_pages_length(&t_, 9, 8, 5000);
    EXPECT_EQ(gfsi_fuse_pages_version(&t_, 9), 4u) << "as long as before: its pages stay";
    uint64_t length = 0;
    EXPECT_FALSE(gfsi_fuse_pages_former(&t_, 9, 4, &length));
    EXPECT_TRUE(gfsi_fuse_pages_former(&t_, 9, 8, &length));
    EXPECT_EQ(length, 5000u);
    gfsi_fuse_pages_length(&t_, 9, 8, 4);
    EXPECT_EQ(gfsi_fuse_pages_version(&t_, 9), 8u);
    gfsi_fuse_pages_length(&t_, 9, 0, 6); // it was written here
    gfsi_fuse_pages_length(&t_, 9, 12, 6);
    EXPECT_EQ(gfsi_fuse_pages_version(&t_, 9), 8u);
}

// The kernel takes the length first, and other opens go on while it drops the pages.
TEST_F(Writers, OpensDropThePagesOfAFileWhoseLengthHasChangedElsewhere)
{
    gfsi_fuse_pages_length(&t_, 9, 4, 5000);
    gfsi_fuse_pages_are(&t_, 9, 4);
    gfsi_fuse_pages_length(&t_, 9, 8, 6000);
    EXPECT_FALSE(gfsi_fuse_pages_keep(&t_, 9, 8, 20));
    EXPECT_FALSE(gfsi_fuse_pages_keep(&t_, 9, 8, 21));
    gfsi_fuse_pages_used(&t_, 9, 21);
    EXPECT_TRUE(gfsi_fuse_pages_keep(&t_, 9, 8, 22));
}

// Unlink spares only the files that are counted as open.
TEST_F(Writers, ThousandsOfOpenFilesAreAllCounted)
{
    std::mt19937_64 random(1); // NOLINT(cert-msc32-c,cert-msc51-cpp): the same nodes in each run
    gfsi_fuse_io_mode mode = GFSI_IO_DIRECT;
    uint32_t id = 0;

    for (int i = 0; i < 6000; i++) {
        const uint64_t node = random();

        gfsi_fuse_mode_decide(&t_, node, 0, &mode, &id);
        ASSERT_TRUE(gfsi_fuse_mode_is_open(&t_, node)) << i;
    }
}

} // namespace
