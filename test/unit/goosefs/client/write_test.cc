#include "unit/goosefs/client/write_fixture.h"

#include <algorithm>
#include <future>
#include <thread>

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <gfs/client/write.h>

#include "support/eventually.h"
#include "support/temp_dir.h"

namespace
{

// The first worker is on this machine.
class LocalWriteTest : public WriteTest
{
  protected:
    void SetUp() override
    {
        WriteTest::SetUp();
        std::lock_guard<std::mutex> guard(cluster_.mutex);
        workers_[0]->local_socket = temp_.path() + "/data.sock";
        sockaddr_un addr = {};
        addr.sun_family = AF_UNIX;
        workers_[0]->local_socket.copy(addr.sun_path, sizeof(addr.sun_path) - 1);
        listener_ = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
        ASSERT_EQ(bind(listener_, reinterpret_cast<sockaddr *>(&addr), sizeof(addr)), 0);
        ASSERT_EQ(listen(listener_, 64), 0);
    }
    void TearDown() override
    {
        WriteTest::TearDown();
        close(listener_);
    }

    TempDir temp_;
    int listener_ = -1;
};

} // namespace

TEST_F(LocalWriteTest, SmallWritesTakeTheUnixSocketAndLargeOnesTcp)
{
    std::atomic<bool> done{false};
    std::thread acceptor([&] {
        Eventually([&] {
            if (const int fd = accept4(listener_, nullptr, nullptr, SOCK_CLOEXEC); fd >= 0) {
                workers_[0]->Adopt(fd);
            }
            return done.load();
        });
    });
    EXPECT_TRUE(Open() == 0 && Eventually([&] {
                    return Write("small", 0) == 0 && workers_[0]->local_requests > 0;
                }));
    done = true;
    acceptor.join();
    ASSERT_FALSE(HasFailure()) << err_.text;

    const int before = workers_[0]->requests - workers_[0]->local_requests;
    ASSERT_EQ(Write(Pattern(100000), 0), 0) << err_.text;
    EXPECT_GT(workers_[0]->requests - workers_[0]->local_requests, before);
}

TEST_F(LocalWriteTest, ASilentUnixSocketFailsNoWrite)
{
    ASSERT_EQ(Open(), 0) << err_.text;
    ASSERT_EQ(Write("small", 0), 0) << err_.text;
    Sync();
    EXPECT_EQ(workers_[0]->Written(), "small");
}

TEST_F(WriteTest, WhatIsWrittenIsAtAllWorkersWhenTheCallReturns)
{
    ASSERT_EQ(Open(), 0) << err_.text;
    ASSERT_EQ(Write("hello ", 0), 0) << err_.text;
    ASSERT_EQ(Write("world", 6), 0) << err_.text;
    EXPECT_EQ(workers_[0]->Written(), "hello world");
    EXPECT_EQ(workers_[1]->Written(), "hello world");
    EXPECT_EQ(workers_[2]->Written(), std::nullopt);
    EXPECT_EQ(Read(100, 6), "world");
    EXPECT_EQ(Read(100, 11), "");

    gfs_writer_state state;
    gfs_writer_stat(writer_, &state);
    EXPECT_EQ(state.length, 11u);
    EXPECT_GT(state.mtime_ms, 0);
}

TEST_F(WriteTest, AReportBesideAChangeOfTheDateDoesNotUndoIt)
{
    Goosefs__V1__SetAttributesRequest request = GOOSEFS__V1__SET_ATTRIBUTES_REQUEST__INIT;
    Goosefs__V1__SetAttributesResponse *response = nullptr;
    std::promise<void> applied;
    const std::future<void> was_applied = applied.get_future();

    ASSERT_EQ(Open(), 0) << err_.text;
    ASSERT_EQ(Write("hello", 0), 0) << err_.text;
    {
        std::lock_guard<std::mutex> guard(cluster_.mutex);
        cluster_.on_set_attributes = [&] { applied.set_value(); };
    }
    std::thread reporter([&] {
        was_applied.wait_for(std::chrono::minutes(1));
        EXPECT_EQ(gfs_writer_report(writer_, 0, nullptr), 0);
    });
    request.set_mtime = request.dated = true;
    request.mtime_ms = 1000;
    EXPECT_EQ(gfs_writer_set_attributes(writer_, &request, &response, 0, &err_), 0) << err_.text;
    reporter.join();
    goosefs__v1__set_attributes_response__free_unpacked(response, nullptr);

    std::lock_guard<std::mutex> guard(cluster_.mutex);
    EXPECT_EQ(cluster_.mtime_ms, 1000);
}

TEST_F(WriteTest, WorkersThatInheritTheFileGetOnlyWhatIsAppended)
{
    heirs_ = {22, 33};
    ASSERT_EQ(Open(GFS_WRITER_OPENED, 100000, true), 0) << err_.text;
    ASSERT_EQ(Write("more", 100000), 0) << err_.text;
    EXPECT_EQ(workers_[0]->Written(), std::nullopt);
    EXPECT_EQ(workers_[1]->received, 4u);
    EXPECT_EQ(workers_[2]->received, 4u);
    EXPECT_TRUE(Progress().at(0).opens);
    EXPECT_EQ(Progress().at(0).workers, heirs_);
}

TEST_F(WriteTest, AnEditWithAllGrantedWorkersAsksForNoOtherAtItsClose)
{
    const int64_t begin = gfs_clock_mono();

    granted_ = {11};
    ASSERT_EQ(Open(GFS_WRITER_OPENED, 1000, true), 0) << err_.text;
    ASSERT_EQ(Write("more", 1000), 0);
    ASSERT_EQ(Close(), 0) << err_.text;

    const auto reports = Progress();
    const auto asks =
        std::count_if(reports.begin(), reports.end(), [](const auto &r) { return r.replace; });
    EXPECT_LE(asks, (gfs_clock_mono() - begin) / GFS_NS_PER_S) << "it polls only later";
}

TEST_F(WriteTest, AFileThatNoWorkerInheritsIsCopied)
{
    heirs_ = {33};
    workers_[2]->write_status = GFS_ESTALE;
    ASSERT_EQ(Open(GFS_WRITER_OPENED, 100000, true), 0) << err_.text;
    EXPECT_EQ(workers_[0]->received, 100000u);
    EXPECT_EQ(Progress().at(0).workers, (std::vector<uint64_t>{11, 22}));
}

TEST_F(WriteTest, ACopyThatTheWorkersHaveDroppedIsToBeOpenedAgain)
{
    std::atomic<int> pieces{0};
    for (auto &worker : workers_) {
        worker->caches = true;
    }
    workers_[2]->check = [&](const gfs_data_target &, const std::string &ticket) {
        if (ticket == "ticket" && ++pieces == 2) { // the reader's, behind the first piece
            workers_[0]->write_status = workers_[1]->write_status = GFS_ESTALE;
        }
    };
    EXPECT_EQ(Open(GFS_WRITER_OPENED, 9u << 20, true), GFS_ECHANGED) << err_.text;
}

TEST_F(WriteTest, ACopyIsNotOfferedToTheMastersAfterASilence)
{
    const std::string masters = Masters();
    gfs_client_opts opts = {};
    opts.masters = masters.c_str();
    opts.silence_ns = 1;
    gfs_client_free(client_);
    ASSERT_EQ(gfs_client_new(&opts, &client_, &err_), 0) << err_.text;

    EXPECT_EQ(Open(GFS_WRITER_OPENED, 1000, true), GFS_ECHANGED) << err_.text;
    ASSERT_EQ(Progress().size(), 1u);
    EXPECT_TRUE(Progress()[0].closes);

    ASSERT_EQ(Open(), 0) << err_.text;
    ASSERT_EQ(Write("an open file is the journal's to judge", 0), 0) << err_.text;
    Sync();
}

TEST_F(WriteTest, AnAbandonedWriterTellsNobody)
{
    ASSERT_EQ(Open(), 0) << err_.text;
    gfs_writer_abandon(writer_);
    writer_ = nullptr;
    EXPECT_TRUE(Progress().empty());
    EXPECT_EQ(workers_[0]->requests, 0);
}

TEST_F(WriteTest, ACloseThatMeetsThatOfAKilledPredecessorIsReportedOnceMore)
{
    for (const int refusals : {1, 2}) {
        ASSERT_EQ(Open(), 0) << err_.text;
        {
            std::lock_guard<std::mutex> guard(cluster_.mutex);
            cluster_.refused_closes = refusals;
        }
        EXPECT_EQ(gfs_writer_close(writer_, 0, &err_), refusals == 1 ? 0 : GFS_EPRECONDITION);
        writer_ = nullptr;
    }
}

TEST_F(WriteTest, ALargeWriteArrivesWhole)
{
    const std::string data = Pattern((18u << 20) + 12345); // more than one exchange
    ASSERT_EQ(Open(), 0) << err_.text;
    ASSERT_EQ(Write(data, 3), 0) << err_.text;
    Sync();
    EXPECT_TRUE(workers_[0]->Written() == std::string(3, '\0') + data);
    EXPECT_TRUE(workers_[1]->Written() == workers_[0]->Written());
    EXPECT_TRUE(Read(data.size() + 1, 3) == data);
}

TEST_F(WriteTest, WhereThereIsAQuotaTheMastersHearAtOnceHowMuchIsWritten)
{
    length_max_ = 1000;
    ASSERT_EQ(Open(), 0) << err_.text;
    ASSERT_EQ(Write("abc", 0), 0);
    const int64_t begin = gfs_clock_mono();
    ASSERT_TRUE(Eventually([&] { return !Progress().empty(); }));
    EXPECT_EQ(Progress()[0].length, 3u);
    EXPECT_LT(gfs_clock_mono() - begin, 14 * GFS_NS_PER_S) << "that would be any writer";
}

TEST_F(WriteTest, AFailedReportInTheBackgroundDoesNotEndTheFile)
{
    {
        const std::lock_guard<std::mutex> guard(cluster_.mutex);
        cluster_.failed_reports = 1;
    }
    length_max_ = 1000; // reports are due after a second
    ASSERT_EQ(Open(), 0) << err_.text;
    ASSERT_EQ(Write("abc", 0), 0);
    ASSERT_TRUE(Eventually([&] { return !Progress().empty(); }));
    EXPECT_EQ(Write("def", 3), 0) << err_.text;
}

TEST_F(WriteTest, TheMastersHearOfAWriterWhileItWaitsForRoom)
{
    length_max_ = 1000; // reports are due after a second
    ASSERT_EQ(Open(), 0) << err_.text;
    ASSERT_EQ(Write("abc", 0), 0);
    workers_[0]->write_status = workers_[1]->write_status = GFS_EBUSY;
    std::thread waits([&] { EXPECT_EQ(Write("def", 3), 0) << err_.text; });
    EXPECT_TRUE(Eventually([&] { return !Progress().empty(); }, 20));
    workers_[0]->write_status = workers_[1]->write_status = 0;
    waits.join();
    EXPECT_EQ(Read(100, 0), "abcdef");
}

TEST_F(WriteTest, SyncReachesTheDisksAndThenTheMasters)
{
    ASSERT_EQ(Open(), 0) << err_.text;
    ASSERT_EQ(Write("abc", 0), 0);
    EXPECT_TRUE(Progress().empty());
    ASSERT_EQ(gfs_writer_sync(writer_, 0, &err_), 0) << err_.text;
    EXPECT_EQ(workers_[0]->syncs, 1);
    EXPECT_EQ(workers_[1]->syncs, 1);
    ASSERT_EQ(Progress().size(), 1u);
    EXPECT_EQ(Progress()[0].length, 3u);
    EXPECT_EQ(Progress()[0].workers, (std::vector<uint64_t>{11, 22}));
    ASSERT_EQ(gfs_writer_report(writer_, 0, &err_), 0);
    EXPECT_EQ(Progress().size(), 1u) << "nothing has changed since";
}

TEST_F(WriteTest, TheMastersHearOfTheFirstSyncAndOfACloseThatFollowsAChange)
{
    ASSERT_EQ(Open(), 0) << err_.text;
    ASSERT_EQ(gfs_writer_flush(writer_, 0, &err_), 0);
    EXPECT_TRUE(Progress().empty()) << "a shell closes its copy of the descriptor";

    ASSERT_EQ(Write("abc", 0), 0);
    ASSERT_EQ(gfs_writer_report(writer_, 0, &err_), 0);
    EXPECT_FALSE(Progress().back().synced || Progress().back().flushed);

    ASSERT_NO_FATAL_FAILURE(Sync());
    EXPECT_TRUE(Progress().back().synced);
    EXPECT_FALSE(Progress().back().flushed);

    ASSERT_EQ(gfs_writer_flush(writer_, 0, &err_), 0);
    EXPECT_TRUE(Progress().back().flushed);
}

// The only copy of a file has grown since its sync.
class UnsyncedEnd : public WriteTest
{
  protected:
    void SetUp() override
    {
        WriteTest::SetUp();
        workers_[0]->fails = [this](uint16_t type) -> int {
            return type == GFS_DATA_SYNC    ? sync_status_.load()
                   : type == GFS_DATA_CLOSE ? close_status_.load()
                                            : 0;
        };
        granted_ = cluster_.replacements = {11};
        ASSERT_EQ(Open(), 0) << err_.text;
        ASSERT_EQ(Write("abc", 0), 0);
        ASSERT_NO_FATAL_FAILURE(Sync());
        ASSERT_EQ(Write("def", 3), 0);
    }

    std::atomic<int> sync_status_{0}, close_status_{0};
};

TEST_F(UnsyncedEnd, IsSyncedBeforeTheClose)
{
    ASSERT_EQ(Close(), 0) << err_.text;
    EXPECT_EQ(workers_[0]->syncs, 2);
}

TEST_F(UnsyncedEnd, IsClosedThoughTheSyncFindsNoRoom)
{
    sync_status_ = GFS_ENOSPC;
    ASSERT_EQ(Close(), 0) << err_.text;
    EXPECT_EQ(workers_[0]->closes, 1);
}

TEST_F(UnsyncedEnd, FailsTheCloseIfAFullDiskHasLostIt)
{
    sync_status_ = GFS_ENOSPC;
    close_status_ = GFS_EIO;
    EXPECT_EQ(Close(), GFS_EIO);
}

TEST_F(WriteTest, TheOnlyCopyIsClosedWithoutAnotherSyncAfterAWriteInPlace)
{
    granted_ = cluster_.replacements = {11};
    ASSERT_EQ(Open(), 0) << err_.text;
    ASSERT_EQ(Write("abc", 0), 0);
    ASSERT_NO_FATAL_FAILURE(Sync());
    ASSERT_EQ(Write("def", 0), 0);
    ASSERT_EQ(Close(), 0) << err_.text;
    EXPECT_EQ(workers_[0]->syncs, 1);
}

TEST_F(WriteTest, TheOnlyCopyOfANewFileIsClosedWithoutASync)
{
    granted_ = cluster_.replacements = {11};
    ASSERT_EQ(Open(), 0) << err_.text;
    ASSERT_EQ(Write("abc", 0), 0);
    ASSERT_EQ(Close(), 0) << err_.text;
    EXPECT_EQ(workers_[0]->syncs, 0);
}

TEST_F(WriteTest, TwoCopiesAreClosedWithoutAnotherSync)
{
    ASSERT_EQ(Open(), 0) << err_.text;
    ASSERT_EQ(Write("abc", 0), 0);
    ASSERT_NO_FATAL_FAILURE(Sync());
    ASSERT_EQ(Write("def", 3), 0);
    ASSERT_EQ(Close(), 0) << err_.text;
    EXPECT_EQ(workers_[0]->syncs, 1);
}

TEST_F(WriteTest, ASyncThatChangesNoLengthLeavesTheDateForLater)
{
    ASSERT_EQ(Open(), 0) << err_.text;
    ASSERT_EQ(Write("abc", 0), 0);
    ASSERT_EQ(gfs_writer_sync(writer_, 0, &err_), 0) << err_.text;
    ASSERT_EQ(Write("xyz", 0), 0);
    const int later = gfs_writer_sync(writer_, 0, &err_);
    ASSERT_GE(later, 0) << err_.text;
    EXPECT_EQ(workers_[0]->syncs, 2) << "the bytes are on disk";
    if (later == 1) { // else this machine took more than a second for it
        ASSERT_TRUE(Eventually([&] { return Progress().size() > 1; }));
    }
    EXPECT_EQ(Progress()[1].length, 3u);
    ASSERT_EQ(Write("more", 3), 0);
    ASSERT_EQ(gfs_writer_sync(writer_, 0, &err_), 0) << "nothing later than the length";
    EXPECT_EQ(Progress().back().length, 7u);
}

TEST_F(WriteTest, AnEmptyFileIsMadeAtTheWorkersWhenItIsClosed)
{
    ASSERT_EQ(Open(), 0) << err_.text;
    ASSERT_EQ(Close(), 0) << err_.text;
    EXPECT_EQ(workers_[0]->Written(), "");
    EXPECT_EQ(workers_[1]->closes, 1);
    ASSERT_EQ(Progress().size(), 1u);
    EXPECT_TRUE(Progress()[0].closes);
}

TEST_F(WriteTest, ATruncatedFileEndsThereAndZerosFollow)
{
    ASSERT_EQ(Open(), 0) << err_.text;
    ASSERT_EQ(Write("abcdef", 0), 0);
    ASSERT_EQ(gfs_writer_truncate(writer_, 2, 0, &err_), 0) << err_.text;
    ASSERT_EQ(gfs_writer_truncate(writer_, 4, 0, &err_), 0) << err_.text;
    EXPECT_EQ(Read(10, 0), std::string("ab\0\0", 4));
}

TEST_F(WriteTest, AnAnswerAboutTheRequestDoesNotEndTheFile)
{
    ASSERT_EQ(Open(), 0) << err_.text;
    ASSERT_EQ(Write("abc", 0), 0);
    for (int code : {GFS_EFBIG, GFS_EINVAL, GFS_ERANGE, GFS_EUNSUPPORTED}) {
        workers_[0]->write_status = workers_[1]->write_status = code;
        EXPECT_EQ(gfs_writer_truncate(writer_, UINT64_C(1) << 60, 0, &err_), code);
        workers_[0]->write_status = workers_[1]->write_status = 0;
        EXPECT_EQ(Write("d", 3), 0) << err_.text;
        EXPECT_EQ(Read(5, 0), "abcd");
    }
}

TEST_F(WriteTest, AnExpiredTicketIsRenewed)
{
    workers_[1]->judge = [](const std::string &ticket) {
        return ticket == "fresh" ? 0 : GFS_EUNAUTH;
    };
    ASSERT_EQ(Open(), 0) << err_.text;
    EXPECT_EQ(Write("abc", 0), 0) << err_.text;
    EXPECT_EQ(workers_[1]->Written(), "abc");
    EXPECT_EQ(cluster_.grants, 1);
}

TEST_F(WriteTest, AReadRenewsItsTicketWhileTheOtherCopyIsUnreachable)
{
    std::atomic<bool> expired{false};

    workers_[0]->judge = [&](const std::string &ticket) {
        return !expired || ticket == "fresh" ? 0 : GFS_EUNAUTH;
    };
    ASSERT_EQ(Open(), 0) << err_.text;
    ASSERT_EQ(Write("abc", 0), 0) << err_.text;
    expired = true;
    workers_[1]->Stop();
    EXPECT_EQ(Read(3, 0), "abc") << err_.text;
    expired = false;
    Close();
}

TEST_F(WriteTest, AReadAndAWriteThatRenewAtOnceKeepTheLaterSession)
{
    std::atomic<bool> expired{false}, asked{false}, written{false};
    std::atomic<int> highest{0};
    for (auto &worker : workers_) {
        worker->judge = [&](const std::string &ticket) {
            if (!expired || ticket == "write") {
                return expired ? GFS_EUNAUTH : 0;
            }
            highest = std::max<int>(highest, std::stoi(ticket));
            return std::stoi(ticket) < highest ? GFS_EPRECONDITION : 0;
        };
    }
    cluster_.on_open_write = [&](int n) {
        asked = true;
        // The read's answer is late. The write can't overtake it, so this wait has to run out.
        for (int i = 0; n == 1 && i < 50 && !written; i++) {
            std::this_thread::sleep_for(std::chrono::milliseconds(10));
        }
        return std::to_string(n);
    };
    ASSERT_EQ(Open(), 0) << err_.text;
    ASSERT_EQ(Write("abc", 0), 0) << err_.text;
    expired = true;
    std::thread reader([&] {
        char data[3];
        gfs_err err = GFS_ERR_INIT;
        gfs_writer_pread(writer_, data, sizeof(data), 0, 0, &err);
    });
    EXPECT_TRUE(Eventually([&] { return asked.load(); }));
    EXPECT_EQ(Write("def", 3), 0) << err_.text;
    written = true;
    reader.join();
    EXPECT_EQ(Write("ghi", 6), 0) << err_.text;
    EXPECT_EQ(Close(), 0) << err_.text;
    EXPECT_EQ(workers_[0]->Written(), "abcdefghi");
}

// The leader holds the reports of files whose directory is in a stuck delegation, and closes the file of a silent writer.
TEST_F(WriteTest, FilesWhoseReportsGetNoAnswerDoNotSilenceAnotherWriter)
{
    constexpr uint64_t kFree = 21;
    std::vector<gfs_writer *> stuck;
    const auto has_held = [&] {
        const std::lock_guard<std::mutex> guard(cluster_.mutex);
        return !cluster_.held.empty();
    };
    const auto hold_below = [&](uint64_t inode) {
        const std::lock_guard<std::mutex> guard(cluster_.mutex);
        cluster_.held_below = inode;
        for (gfs_rpc_call *call : std::exchange(cluster_.held, {})) {
            gfs_rpc_fail(call, GFS_EBUSY, "was held");
        }
    };

    length_max_ = 1000; // changes are reported each second
    hold_below(kFree);
    for (inode_ = 1; inode_ < kFree; inode_++) {
        ASSERT_EQ(Open(), 0) << err_.text;
        ASSERT_EQ(Write("abc", 0), 0) << err_.text;
        stuck.push_back(writer_);
    }
    std::thread caller([&] { EXPECT_EQ(gfs_writer_report(stuck[0], In(2 * kLong), nullptr), 0); });
    EXPECT_TRUE(Eventually(has_held));
    EXPECT_EQ(Open(), 0) << err_.text;
    EXPECT_EQ(Write("abcd", 0), 0) << err_.text;
    EXPECT_TRUE(Eventually([&] { return !Progress().empty(); }));

    hold_below(0);
    caller.join();
    for (gfs_writer *writer : stuck) {
        EXPECT_EQ(gfs_writer_close(writer, In(kLong), &err_), 0) << err_.text;
    }
}

TEST_F(WriteTest, ALostWritersReadReservesNoFile)
{
    std::atomic<int> status{0};
    for (auto &worker : workers_) {
        worker->judge = [&](const std::string &) { return status.load(); };
    }
    ASSERT_EQ(Open(), 0) << err_.text;
    ASSERT_EQ(Write("abc", 0), 0) << err_.text;
    status = GFS_EPRECONDITION;
    ASSERT_EQ(Write("def", 3), GFS_EIO);
    status = GFS_EUNAUTH;
    char data[3];
    EXPECT_EQ(gfs_writer_pread(writer_, data, sizeof(data), 0, 0, &err_), GFS_EIO);
    EXPECT_EQ(cluster_.grants, 0);
    Close();
}

TEST_F(WriteTest, AFileThatTheWorkersLackIsBroughtToThemFirst)
{
    ASSERT_EQ(Open(GFS_WRITER_OPENED, 9u << 20, true), 0) << err_.text;
    ASSERT_GE(Progress().size(), 1u);
    EXPECT_TRUE(Progress()[0].opens);
    EXPECT_EQ(Progress()[0].length, 9u << 20);
    const std::string bytes = workers_[0]->Written().value_or("");
    ASSERT_EQ(bytes.size(), 9u << 20);
    ASSERT_TRUE(bytes == OriginBytes(bytes.size()));
    gfs_writer_state state;
    gfs_writer_stat(writer_, &state);
    EXPECT_EQ(state.node, 1077u) << "the masters gave the file another node";
}

TEST_F(WriteTest, HolesStayHolesWhenAFileIsBroughtToTheWorkers)
{
    for (auto &worker : workers_) {
        worker->hole = 16u << 20;
    }
    ASSERT_EQ(Open(GFS_WRITER_OPENED, 16u << 20, true), 0) << err_.text;
    EXPECT_EQ(workers_[0]->Written().value_or("").size(), 16u << 20);
    EXPECT_EQ(workers_[0]->received, 0u);
    EXPECT_EQ(Close(), 0);
    for (auto &worker : workers_) {
        worker->hole = 8u << 20;
        worker->SetWritten(std::nullopt);
    }
    ASSERT_EQ(Open(GFS_WRITER_OPENED, 9u << 20, true), 0) << err_.text;
    EXPECT_EQ(workers_[0]->received, 1u << 20);
    EXPECT_EQ(workers_[0]->Written().value_or("").back(), ByteAt((9u << 20) - 1));
}

TEST_F(WriteTest, WhoCantCopyAFileTellsTheMastersThatItDoesNotWrite)
{
    for (auto &worker : workers_) {
        worker->judge = [](const std::string &ticket) {
            return ticket == "ticket" ? GFS_EPERM : 0;
        };
    }
    EXPECT_EQ(Open(GFS_WRITER_OPENED, 9u << 20, true), GFS_EPERM);
    ASSERT_EQ(Progress().size(), 1u);
    EXPECT_TRUE(Progress()[0].closes && !Progress()[0].opens);
}

TEST_F(WriteTest, ASuccessorGoesOnWithWhatTheWorkersHave)
{
    workers_[0]->SetWritten("written before");
    workers_[1]->SetWritten("written before");
    ASSERT_EQ(Open(GFS_WRITER_OPENED, 3), 0) << err_.text;
    EXPECT_EQ(Read(100, 8), "before");
    ASSERT_EQ(Write("!", 14), 0);
    EXPECT_EQ(workers_[1]->Written(), "written before!");
}

TEST_F(WriteTest, ASuccessorEndsALagAtOnceAlsoIfTheLengthWasRight)
{
    workers_[0]->SetWritten("bytes");
    workers_[1]->SetWritten("bytes");
    cluster_.length_lags = true;
    ASSERT_EQ(Open(GFS_WRITER_OPENED, 5), 0) << err_.text;
    EXPECT_FALSE(cluster_.length_lags);
}

TEST_F(WriteTest, ASuccessorDoesNotTakeALaggingFileForEmpty)
{
    workers_[0]->SetWritten("synced");
    workers_[0]->Stop();
    cluster_.length_lags = true;
    EXPECT_EQ(Open(GFS_WRITER_OPENED, 0, false, 2 * kSecond), GFS_EUNAVAIL);
    EXPECT_TRUE(cluster_.length_lags);
}

TEST_F(WriteTest, AWriterEndsALagThatAnAnswerTellsOf)
{
    ASSERT_EQ(Open(), 0) << err_.text;
    cluster_.length_lags = true;
    EXPECT_TRUE(Eventually([&] { return !cluster_.length_lags; }));
}

TEST_F(WriteTest, ASuccessorGoesOnWithAFileThatNothingWasWrittenTo)
{
    ASSERT_EQ(Open(GFS_WRITER_OPENED, 0), 0) << err_.text;
    ASSERT_EQ(Write("abc", 0, In(10 * kSecond)), 0) << err_.text;
    EXPECT_EQ(workers_[1]->Written(), "abc");
}

TEST_F(WriteTest, ASuccessorGoesOnWithAnEmptyFileWhoseOtherWorkerStaysAway)
{
    workers_[0]->Stop();
    ASSERT_EQ(Open(GFS_WRITER_OPENED, 0, false, 4 * kSecond), 0) << err_.text;
    ASSERT_EQ(Write("abc", 0, In(10 * kSecond)), 0) << err_.text;
    EXPECT_EQ(workers_[1]->Written(), "abc");
    ASSERT_FALSE(Progress().empty());
    EXPECT_EQ(Progress().front().workers, std::vector<uint64_t>{22});
}

TEST_F(WriteTest, WhoEmptiesAFileNeedsNoWorkerThatStillHasIt)
{
    ASSERT_EQ(Open(GFS_WRITER_EMPTIED, 5), 0) << err_.text; // both have lost it
    ASSERT_EQ(Write("abc", 0), 0) << err_.text;
    EXPECT_EQ(workers_[1]->Written(), "abc");
    ASSERT_EQ(Close(), 0) << err_.text;

    ASSERT_EQ(Open(GFS_WRITER_EMPTIED, 3), 0) << err_.text; // both have it
    EXPECT_EQ(workers_[0]->Written(), "");
    ASSERT_EQ(Close(), 0) << err_.text;
    EXPECT_EQ(Progress().back().length, 0u);

    cluster_.replacements = {11, 22, 33};
    workers_[0]->Stop();
    workers_[1]->Stop();
    ASSERT_EQ(Open(GFS_WRITER_EMPTIED, 5), 0) << err_.text; // both are away
    ASSERT_EQ(Write("new", 0), 0) << err_.text;
    EXPECT_EQ(workers_[2]->Written(), "new");
    workers_[0]->Start();
    workers_[1]->Start();
}

TEST_F(WriteTest, ASuccessorWaitsForWorkersThatAreAway)
{
    for (auto &worker : workers_) {
        worker->SetWritten("bytes");
        worker->Stop();
    }
    std::thread starter([&] {
        // The writer asks for the list all the time. Meanwhile the thread for all writers looks at it.
        EXPECT_TRUE(Eventually([&] { return cluster_.lists >= 10; }));
        for (auto &worker : workers_) {
            worker->Start();
        }
    });
    const int rc = Open(GFS_WRITER_OPENED, 5);
    starter.join();
    ASSERT_EQ(rc, 0) << err_.text;
    ASSERT_EQ(Write("!", 5), 0) << err_.text;
    EXPECT_EQ(workers_[0]->Written(), "bytes!");
}

TEST_F(WriteTest, AWorkerThatLostTheFileDoesNotPassForOneThatHasIt)
{
    workers_[0]->SetWritten("bytes");
    ASSERT_EQ(Open(GFS_WRITER_OPENED, 5), 0) << err_.text;
    EXPECT_EQ(Read(10, 0), "bytes");
    EXPECT_TRUE(Eventually([&] { return workers_[1]->Written() == "bytes"; }));
}

TEST_F(WriteTest, WhoWaitsForTheOriginWaitsForWorkersThatRestartAndNotForARefusal)
{
    cluster_.persist_errors = {GFS_EUNAVAIL, 0, GFS_EUNAVAIL};
    EXPECT_EQ(gfs_client_wait_for_origin(client_, 77, &err_), 0) << err_.text;
    cluster_.persist_errors = {0, GFS_EPERM};
    EXPECT_EQ(gfs_client_wait_for_origin(client_, 77, &err_), GFS_EIO);
    EXPECT_STREQ(err_.text, "the origin does not have the file yet: told to fail");
}

// Another worker has the bytes at the next try.
TEST_F(WriteTest, AnEarlierOutageDoesNotShortenTheWaitAfterARefusal)
{
    cluster_.persist_errors.assign(40, 0); // so many polls outlast that wait
    cluster_.persist_errors.front() = GFS_EUNAVAIL;
    cluster_.persist_errors.push_back(GFS_ESTALE);
    cluster_.persist_errors.push_back(GFS_EUNAVAIL);
    EXPECT_EQ(gfs_client_wait_for_origin(client_, 77, &err_), 0) << err_.text;
}
