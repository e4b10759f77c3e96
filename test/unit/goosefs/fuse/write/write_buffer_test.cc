// Write buffers, over a backend whose only file is a string.
#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <cstring>
#include <functional>
#include <future>
#include <mutex>
#include <random>
#include <string>
#include <thread>
#include <vector>

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/stat.h>

extern "C" {
#include "write/write_buffer.h"
}

namespace
{

constexpr uint64_t kNode = 7;
static_assert(sizeof(gfs_session_gathered) <= sizeof(gfs_session::owners));

struct File {
    std::mutex mutex;
    std::condition_variable changed;
    std::string bytes;
    int writes = 0;
    int64_t mtime_ms = 0;
    std::atomic<int> error{0};
    std::atomic<int> open_error{0};
    std::atomic<size_t> room{SIZE_MAX}; // the file's greatest length
    std::atomic<uint64_t> version{4};
    std::function<void()> on_close = [] {};
    std::function<void()> before_write = [] {};
};

File &FileOf(void *ctx)
{
    return *static_cast<File *>(ctx);
}

void Stat(void *ctx, void * /*writer*/, gfs_fuse_attr *inout)
{
    const std::lock_guard<std::mutex> lock(FileOf(ctx).mutex);
    inout->version = FileOf(ctx).version;
    inout->size = FileOf(ctx).bytes.size();
    inout->mtime_ms = FileOf(ctx).mtime_ms;
}

int GetAttr(void *ctx, uint64_t node, gfs_fuse_attr *out)
{
    *out = {};
    out->ino = out->node = node;
    out->open = true;
    Stat(ctx, nullptr, out);
    return 0;
}

int Open(void *ctx, uint64_t node, uint64_t /*keep*/, gfs_fuse_attr *out, void **writer)
{
    if (FileOf(ctx).open_error != 0) {
        return FileOf(ctx).open_error;
    }
    *writer = ctx;
    return GetAttr(ctx, node, out);
}

int Write(void *ctx, void * /*writer*/, const void *buf, size_t size, uint64_t offset)
{
    File &file = FileOf(ctx);
    file.before_write();
    const std::lock_guard<std::mutex> lock(file.mutex);
    if (file.error != 0) {
        return file.error;
    }
    if (offset + size > file.room) {
        return GFS_ENOSPC;
    }
    file.bytes.resize(std::max<size_t>(file.bytes.size(), offset + size));
    file.bytes.replace(offset, size, static_cast<const char *>(buf), size);
    file.writes++;
    file.mtime_ms = -1;
    file.changed.notify_all();
    return 0;
}

ssize_t Read(void *ctx, void * /*writer*/, void *buf, size_t size, uint64_t offset)
{
    const std::lock_guard<std::mutex> lock(FileOf(ctx).mutex);
    const std::string &bytes = FileOf(ctx).bytes;
    return offset < bytes.size()
               ? static_cast<ssize_t>(bytes.copy(static_cast<char *>(buf), size, offset))
               : 0;
}

int Truncate(void *ctx, void * /*writer*/, uint64_t size)
{
    const std::lock_guard<std::mutex> lock(FileOf(ctx).mutex);
    FileOf(ctx).bytes.resize(size);
    return FileOf(ctx).error == GFS_ETIMEOUT ? GFS_ETIMEOUT : 0;
}

void SetMtime(void *ctx, void * /*writer*/, int64_t mtime_ms, uint32_t /*mtime_ns*/)
{
    const std::lock_guard<std::mutex> lock(FileOf(ctx).mutex);
    FileOf(ctx).mtime_ms = mtime_ms;
}

class WriteBuffer : public ::testing::Test
{
  protected:
    void SetUp() override
    {
        writing_.open = Open;
        writing_.close = [](void *ctx, void *) {
            FileOf(ctx).on_close();
            return 0;
        };
        writing_.stat = Stat;
        writing_.pwrite = Write;
        writing_.pread = Read;
        writing_.truncate = Truncate;
        writing_.set_mtime = SetMtime;
        ops_.getattr = GetAttr;
        ops_.writing = &writing_;
        Start();
        ASSERT_EQ(gfsi_fuse_writer_hold(&t_, kNode, 0, O_WRONLY | O_APPEND, false), 0);
    }
    void TearDown() override
    {
        Stop();
    }
    void Adopt()
    {
        ASSERT_EQ(gfsi_fuse_inodes_init(&t_, &backend_), 0);
        t_.acked = acked_.data();
        ASSERT_EQ(gfsi_fuse_writers_adopt(&t_, notes_.data()), 0);
        ASSERT_EQ(gfsi_fuse_buffers_start(&t_, buffers_.data()), 0);
    }
    void Start()
    {
        Adopt();
        ASSERT_EQ(gfsi_fuse_writer_open(&t_, kNode, GFS_FUSE_KEEP_ALL, &w_), 0);
    }
    void Put()
    {
        if (w_ != nullptr) {
            gfsi_fuse_writer_put(&t_, w_);
        }
        w_ = nullptr;
    }
    void Stop()
    {
        Put();
        gfsi_fuse_writers_end(&t_);
        gfsi_fuse_inodes_fini(&t_);
    }
    // Leaves the memfd as SIGKILL would, while the backend refuses the buffer.
    void Kill()
    {
        gfsi_fuse_buffers_stop(&t_);
        const auto notes = notes_;
        const auto buffers = buffers_;
        Stop();
        notes_ = notes;
        buffers_ = buffers;
        file_.error = 0;
    }
    int Append(const std::string &text)
    {
        const int rc = gfsi_fuse_writer_pwrite(&t_, w_, text.data(), text.size(), want_.size());
        want_ += rc == 0 ? text : "";
        return rc;
    }
    void WriteUnreported()
    {
        gfsi_fuse_writer_changes(&t_, w_, false);
        ASSERT_EQ(Append("acknowledged"), 0);
    }
    int CloseInSuccessor()
    {
        Start();
        return gfsi_fuse_writer_take_lost(&t_, kNode, 0);
    }
    // Appends until bytes are in a buffer that the backend refuses with `error`. A pause makes a write unbuffered.
    void BufferAndRefuse(int error)
    {
        do {
            file_.error = 0;
            ASSERT_EQ(Append("direct "), 0);
            file_.error = error;
        } while (Append("buffered ") != 0);
        ASSERT_NE(Stored(), want_);
    }
    std::string Stored()
    {
        const std::lock_guard<std::mutex> lock(file_.mutex);
        return file_.bytes;
    }
    bool BackendGetsAll()
    {
        std::unique_lock<std::mutex> lock(file_.mutex);
        return file_.changed.wait_for(lock, std::chrono::minutes(1),
                                      [&] { return file_.bytes == want_; });
    }
    gfs_fuse_attr Attr()
    {
        gfs_fuse_attr attr = {};
        gfsi_fuse_writer_stat(&t_, w_, &attr);
        return attr;
    }

    std::vector<gfs_session_writer> notes_{GFS_SESSION_WRITERS_MAX};
    std::vector<gfs_session_buffer> buffers_{GFS_SESSION_BUFFERS_MAX};
    std::vector<gfs_session_acked> acked_{GFS_SESSION_WRITERS_MAX};
    File file_;
    std::string want_;
    gfs_fuse_write_ops writing_ = {};
    gfs_fuse_backend_ops ops_ = {};
    gfs_fuse_backend backend_ = {&ops_, &file_};
    gfsi_fuse_inodes t_ = {};
    gfsi_fuse_writer *w_ = nullptr;
};

TEST_F(WriteBuffer, SmallWritesAreGatheredAndReachTheBackendWithoutAnotherCall)
{
    for (int i = 0; i < 20000; i++) {
        ASSERT_EQ(Append(std::to_string(i) + "\n"), 0);
    }
    EXPECT_EQ(Attr().size, want_.size());

    ASSERT_TRUE(BackendGetsAll());
    EXPECT_LT(file_.writes, 2000);
}

TEST_F(WriteBuffer, AFileThatWaitsForItsWorkersHoldsUpNoOtherBuffer)
{
    std::promise<void> workers_are_back;
    const std::shared_future<void> back = workers_are_back.get_future();
    const std::thread::id program = std::this_thread::get_id();
    std::mutex mutex;
    std::condition_variable changed;
    int waiting = 0;
    file_.before_write = [&] {
        if (std::this_thread::get_id() != program) {
            std::unique_lock<std::mutex> lock(mutex);
            waiting++;
            changed.notify_all();
            lock.unlock();
            back.wait();
        }
    };

    for (const uint64_t node : {kNode + 1, kNode + 2}) {
        gfsi_fuse_writer *w = nullptr;
        ASSERT_EQ(gfsi_fuse_writer_open(&t_, node, GFS_FUSE_KEEP_ALL, &w), 0);
        for (uint64_t at = 0; __atomic_load_n(&w->buffered_end, __ATOMIC_SEQ_CST) == 0; at++) {
            ASSERT_EQ(gfsi_fuse_writer_pwrite(&t_, w, "x", 1, at), 0);
        }
        gfsi_fuse_writer_put(&t_, w);
    }

    std::unique_lock<std::mutex> lock(mutex);
    EXPECT_TRUE(changed.wait_for(lock, std::chrono::minutes(1), [&] { return waiting == 2; }));
    lock.unlock();
    workers_are_back.set_value();
    gfsi_fuse_buffers_stop(&t_);
    file_.before_write = [] {};
}

TEST_F(WriteBuffer, ReadsAndSizesAreThoseOfAModel)
{
    std::mt19937 random(1); // NOLINT(cert-msc32-c,cert-msc51-cpp): the same steps in each run
    size_t at = 0;
    for (int i = 0; i < 20000; i++) {
        const unsigned what = random() % 20;
        const size_t size = 1 + random() % (what % 5 == 0 ? 50000 : 3000);
        at = what < 4 || at > 300000 ? random() % (want_.size() + 100) : at;
        if (what == 0) {
            ASSERT_EQ(gfsi_fuse_writer_truncate(&t_, w_, at), 0);
            want_.resize(at);
        } else if (what < 3) {
            std::string got(size, '?');
            const ssize_t n = gfsi_fuse_writer_pread(&t_, w_, got.data(), size, at);
            ASSERT_GE(n, 0);
            got.resize(n);
            ASSERT_TRUE(got == want_.substr(std::min(at, want_.size()), size)) << "step " << i;
        } else {
            const std::string bytes(size, static_cast<char>('a' + i % 26));
            ASSERT_EQ(gfsi_fuse_writer_pwrite(&t_, w_, bytes.data(), size, at), 0);
            want_.resize(std::max(want_.size(), at + size));
            want_.replace(at, size, bytes);
            at += size;
        }
        ASSERT_EQ(Attr().size, want_.size()) << "step " << i;
    }
    ASSERT_EQ(gfsi_fuse_writer_drain(&t_, w_), 0);
    EXPECT_TRUE(Stored() == want_);
}

TEST_F(WriteBuffer, ARefusedBufferFailsLaterCallsAndIsWrittenOnceThereIsRoom)
{
    BufferAndRefuse(GFS_ENOSPC);
    EXPECT_EQ(gfsi_fuse_writer_drain(&t_, w_), GFS_ENOSPC);
    EXPECT_EQ(Append("more"), GFS_ENOSPC);

    file_.error = 0;
    EXPECT_EQ(gfsi_fuse_writer_drain(&t_, w_), 0);
    EXPECT_EQ(Stored(), want_);
    EXPECT_EQ(gfsi_fuse_writer_take_lost(&t_, kNode, 0), 0);
}

TEST_F(WriteBuffer, ARefusedBufferOfAnIdleProgramIsWrittenOnceThereIsRoom)
{
    BufferAndRefuse(GFS_ENOSPC);
    ASSERT_EQ(gfsi_fuse_writer_drain(&t_, w_), GFS_ENOSPC);
    Put();
    file_.error = 0;
    EXPECT_TRUE(BackendGetsAll());
}

TEST_F(WriteBuffer, AFileCanBeReadWhileItsBufferIsRefused)
{
    BufferAndRefuse(GFS_ENOSPC);
    for (size_t at = 0; at <= want_.size(); at++) {
        std::string got(10, '?');
        const ssize_t n = gfsi_fuse_writer_pread(&t_, w_, got.data(), got.size(), at);

        ASSERT_GE(n, 0);
        EXPECT_EQ(got.substr(0, n), want_.substr(at, got.size()));
    }
}

// A child closes its copy of the descriptor at exec, and ignores the error.
TEST_F(WriteBuffer, ACloseThatFailsKeepsTheBufferForTheHandleThatLivesOn)
{
    bool through = false;
    int rc = 0;
    BufferAndRefuse(GFS_ENOSPC);
    Put();
    while (!gfsi_fuse_writer_end_early(&t_, kNode, &rc, &through)) { // the drainer has a use
    }
    EXPECT_EQ(rc, GFS_ENOSPC);

    file_.error = 0;
    ASSERT_EQ(gfsi_fuse_writer_open(&t_, kNode, GFS_FUSE_KEEP_ALL, &w_), 0);
    ASSERT_EQ(Append("more"), 0);
    ASSERT_EQ(gfsi_fuse_writer_drain(&t_, w_), 0);
    EXPECT_EQ(Stored(), want_);
}

TEST_F(WriteBuffer, TheLastHandleEndsAWriterWhoseBufferIsRefused)
{
    BufferAndRefuse(GFS_ENOSPC);
    Put();
    gfsi_fuse_writer_release(&t_, kNode);
    EXPECT_EQ(t_.n_writers, 0U);
}

TEST_F(WriteBuffer, AFileCanBeEmptiedWhileItsBufferIsRefused)
{
    BufferAndRefuse(GFS_ENOSPC);
    EXPECT_EQ(gfsi_fuse_writer_truncate(&t_, w_, 0), 0);
    EXPECT_EQ(gfsi_fuse_writer_drain(&t_, w_), 0);
    EXPECT_EQ(Attr().size, 0U);
}

TEST_F(WriteBuffer, ATruncationNeedsNoRoomForTheBufferedBytesThatItCutsOff)
{
    BufferAndRefuse(GFS_ENOSPC);
    want_.resize(want_.size() - 3);
    file_.room = want_.size();
    file_.error = 0;
    EXPECT_EQ(gfsi_fuse_writer_truncate(&t_, w_, want_.size()), 0);
    EXPECT_EQ(gfsi_fuse_writer_drain(&t_, w_), 0);
    EXPECT_EQ(Stored(), want_);
}

TEST_F(WriteBuffer, ARefusedBufferCanBeShortened)
{
    BufferAndRefuse(GFS_ENOSPC);
    want_.resize(want_.size() - 3);
    EXPECT_EQ(gfsi_fuse_writer_truncate(&t_, w_, want_.size()), 0);
    EXPECT_EQ(Attr().size, want_.size());
    file_.error = 0;
    EXPECT_TRUE(BackendGetsAll());
}

TEST_F(WriteBuffer, ATruncationThatTimesOutAndTakesEffectLeavesNoHoleBeforeTheBuffer)
{
    BufferAndRefuse(GFS_ETIMEOUT);
    EXPECT_EQ(gfsi_fuse_writer_truncate(&t_, w_, 0), GFS_ETIMEOUT);
    file_.error = 0;
    EXPECT_EQ(gfsi_fuse_writer_drain(&t_, w_), 0);
    EXPECT_EQ(Stored(), "");
}

TEST_F(WriteBuffer, ADateThatWasSetOutlastsTheDrain)
{
    BufferAndRefuse(GFS_EUNAVAIL);
    gfsi_fuse_writer_set_mtime(&t_, w_, 1234, 0);
    EXPECT_EQ(Attr().mtime_ms, 1234);

    file_.error = 0;
    ASSERT_EQ(gfsi_fuse_writer_drain(&t_, w_), 0);
    EXPECT_EQ(Attr().mtime_ms, 1234);
}

TEST_F(WriteBuffer, ASuccessorWritesWhatItsPredecessorHadBuffered)
{
    BufferAndRefuse(GFS_EUNAVAIL);
    Kill();
    Start();
    EXPECT_EQ(Attr().size, want_.size());
    ASSERT_EQ(gfsi_fuse_writer_drain(&t_, w_), 0);
    EXPECT_EQ(Stored(), want_);
}

// Else a program that seeks to the end would overwrite acknowledged bytes.
TEST_F(WriteBuffer, AFileKeepsItsSizeWhileItsTakeoverFails)
{
    WriteUnreported();
    BufferAndRefuse(GFS_EUNAVAIL);
    Kill();
    file_.open_error = GFS_EUNAVAIL;
    Adopt();

    for (const uint64_t version : {file_.version + 0, file_.version + 4}) {
        gfs_fuse_attr of_masters = {};
        ASSERT_FALSE(gfsi_fuse_writer_attr(&t_, kNode, &of_masters));
        GetAttr(&file_, kNode, &of_masters);
        of_masters.mode = S_IFREG;
        of_masters.size = 1;
        of_masters.version = version;
        gfsi_fuse_writer_told(&t_, &of_masters);
        EXPECT_EQ(of_masters.size, version == file_.version ? want_.size() : 1);
    }

    file_.open_error = 0;
    ASSERT_EQ(gfsi_fuse_writer_open(&t_, kNode, GFS_FUSE_KEEP_ALL, &w_), 0);
    EXPECT_TRUE(BackendGetsAll());
}

TEST_F(WriteBuffer, ASuccessorWritesNothingIntoAnotherVersionAndSaysSo)
{
    BufferAndRefuse(GFS_EUNAVAIL);
    Kill();
    file_.version += 4;
    file_.bytes.assign(want_.size(), 'x');
    Start();
    ASSERT_EQ(gfsi_fuse_writer_drain(&t_, w_), 0);
    EXPECT_EQ(Stored(), std::string(want_.size(), 'x'));
    EXPECT_EQ(gfsi_fuse_writer_take_lost(&t_, kNode, 0), GFS_EIO);

    Kill();
    Start();
    EXPECT_EQ(gfsi_fuse_writer_take_lost(&t_, kNode, 0), GFS_EIO)
        << "until the last handle is gone";
}

TEST_F(WriteBuffer, ABufferThatAnOlderReleaseHasLeftOverwritesNothing)
{
    BufferAndRefuse(GFS_EUNAVAIL);
    Kill();
    notes_[0].open = GFS_SESSION_WRITER_OPEN;
    file_.bytes.assign(want_.size(), 'x');
    Start();
    ASSERT_EQ(gfsi_fuse_writer_drain(&t_, w_), 0);
    EXPECT_EQ(Stored(), std::string(want_.size(), 'x'));
    EXPECT_EQ(gfsi_fuse_writer_take_lost(&t_, kNode, 0), GFS_EIO);
}

TEST_F(WriteBuffer, ASuccessorReportsAFileThatIsShorterThanAcknowledged)
{
    WriteUnreported();
    Kill();
    file_.bytes.pop_back();
    EXPECT_EQ(CloseInSuccessor(), GFS_EIO);
    Kill();
    EXPECT_EQ(CloseInSuccessor(), GFS_EIO) << "until the last handle is gone";
}

TEST_F(WriteBuffer, ASuccessorReportsBytesThatWereLostAfterAFlush)
{
    WriteUnreported();
    gfsi_fuse_writer_reported(&t_, w_, w_->changes);
    Kill();
    file_.bytes.pop_back();
    EXPECT_EQ(CloseInSuccessor(), GFS_EIO);
}

TEST_F(WriteBuffer, ASuccessorReportsAnotherMachinesTakeover)
{
    WriteUnreported();
    Kill();
    file_.version += 4;
    EXPECT_EQ(CloseInSuccessor(), GFS_EIO);
}

TEST_F(WriteBuffer, AWriteOrTruncationInFlightIsNoLoss)
{
    WriteUnreported();
    Kill();
    file_.bytes += "in flight";
    EXPECT_EQ(CloseInSuccessor(), 0);

    file_.error = GFS_ETIMEOUT;
    ASSERT_EQ(gfsi_fuse_writer_truncate(&t_, w_, 1), GFS_ETIMEOUT);
    Kill();
    EXPECT_EQ(CloseInSuccessor(), 0);
}

TEST_F(WriteBuffer, ABufferThatATruncationInFlightHasCutOffIsNoLoss)
{
    BufferAndRefuse(GFS_EUNAVAIL);
    gfsi_fuse_buffers_stop(&t_);
    const auto before = buffers_;
    ASSERT_EQ(gfsi_fuse_writer_truncate(&t_, w_, 0), 0);
    Kill();
    buffers_ = before;
    EXPECT_EQ(CloseInSuccessor(), 0);
    EXPECT_EQ(Attr().size, 0U);
}

// logrotate's copytruncate, of a log that was opened without O_APPEND.
TEST_F(WriteBuffer, AWriteBehindTheEndOfATruncatedFileIsNotBuffered)
{
    ASSERT_EQ(Append("first"), 0);
    ASSERT_EQ(gfsi_fuse_writer_truncate(&t_, w_, 0), 0);
    ASSERT_EQ(Append("next"), 0);
    EXPECT_EQ(Stored(), std::string(5, '\0') + "next");
}

TEST_F(WriteBuffer, AHandleThatWasNotCountedHearsOfALoss)
{
    ASSERT_EQ(gfsi_fuse_writer_hold(&t_, kNode, 1, O_WRONLY, true), 0); // resent after a kill
    Put();
    gfsi_fuse_writer_release(&t_, kNode);
    ASSERT_EQ(gfsi_fuse_writer_open(&t_, kNode, GFS_FUSE_KEEP_ALL, &w_), 0);
    gfsi_fuse_writer_see_handle(&t_, w_, 1);
    BufferAndRefuse(GFS_ENOSPC);
    Put();
    EXPECT_EQ(gfsi_fuse_writer_yield(&t_, kNode), GFS_ENOSPC);
}

TEST_F(WriteBuffer, AFlushDoesNotVouchForAWriteThatHadBegun)
{
    gfsi_fuse_writer *writing = gfsi_fuse_writer_get(&t_, kNode);
    gfsi_fuse_writer_changes(&t_, writing, false);
    const uint64_t changes = gfsi_fuse_writer_done_changes(&t_, w_);
    ASSERT_EQ(Append("acknowledged"), 0);
    gfsi_fuse_writer_put(&t_, writing);
    gfsi_fuse_writer_reported(&t_, w_, changes);
    Kill();
    file_.version += 4;
    EXPECT_EQ(CloseInSuccessor(), GFS_EIO);
}

TEST_F(WriteBuffer, AnotherMachinesVersionAfterACloseInFlightIsNoLoss)
{
    auto at_close = notes_;
    file_.on_close = [&] { at_close = notes_; };
    WriteUnreported();
    Put();
    ASSERT_EQ(gfsi_fuse_writer_yield(&t_, kNode), 0);
    file_.on_close = [] {};
    Kill();
    notes_ = at_close;
    file_.version += 4;
    file_.bytes.clear();
    EXPECT_EQ(CloseInSuccessor(), 0);
}

TEST_F(WriteBuffer, ANoteOfAnOlderReleaseHasNoLength)
{
    WriteUnreported();
    Kill();
    notes_[0].open = GFS_SESSION_WRITER_OPEN | GFS_SESSION_WRITER_CHANGED;
    acked_[0] = {61440, 1000}; // an entry of its longer table `told`
    EXPECT_EQ(CloseInSuccessor(), 0);
}

TEST_F(WriteBuffer, AfterTheStopTheBackendHasAllAndNothingIsGathered)
{
    for (int i = 0; i < 200; i++) {
        ASSERT_EQ(Append("line\n"), 0);
        if (i == 100) {
            gfsi_fuse_buffers_stop(&t_);
        }
        ASSERT_TRUE(i < 100 || Stored() == want_) << i;
    }
}

// msync(2) waits for each of them, and the backend takes two minutes to fail.
TEST_F(WriteBuffer, MappedPagesShareOneTimeout)
{
    const std::string page(4096, 'p');
    const auto store = [&](uint64_t i) {
        return gfsi_fuse_writer_write_pages(&t_, w_, page.data(), page.size(), 2 * i * page.size());
    };
    int tries = 0;

    file_.before_write = [&] { tries++; };
    file_.error = GFS_ENOSPC;
    EXPECT_EQ(store(0), GFS_ENOSPC);
    file_.error = GFS_EBUSY;
    for (uint64_t i = 0; i < 100; i++) {
        EXPECT_EQ(store(i), GFS_EBUSY);
    }
    EXPECT_EQ(tries, 2);
    file_.error = 0;
    EXPECT_EQ(Append("write(2) has its own"), 0);
}

} // namespace
