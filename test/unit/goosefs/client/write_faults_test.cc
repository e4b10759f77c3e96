// A writer whose copies differ: after a power failure, a killed predecessor, or a refused write.
#include "unit/goosefs/client/write_fixture.h"

namespace
{

class WriteFaultsTest : public WriteTest
{
  protected:
    void ExpectBoth(const std::string &bytes)
    {
        Sync();
        EXPECT_EQ(workers_[0]->Written(), bytes);
        EXPECT_EQ(workers_[1]->Written(), bytes);
    }
    void SetReplaceTicket(const char *ticket)
    {
        const std::lock_guard<std::mutex> guard(cluster_.mutex);
        cluster_.replace_ticket = ticket;
    }
};

TEST_F(WriteFaultsTest, ASuccessorCompletesACopyThatMissedTheLastAppend)
{
    workers_[0]->SetWritten("written before");
    workers_[1]->SetWritten("wri");
    ASSERT_EQ(Open(GFS_WRITER_OPENED, 3), 0) << err_.text;
    ASSERT_EQ(Write("!", 14), 0) << err_.text;
    EXPECT_EQ(workers_[1]->Written(), "written before!");
    EXPECT_EQ(workers_[1]->received, 12U);
}

// GooseFS's own clients send each block on two streams, whose writers share a session.
TEST_F(WriteFaultsTest, CompletingACopyDoesNotCutWhatAnotherStreamWritesMeanwhile)
{
    workers_[0]->SetWritten("written");
    workers_[1]->SetWritten("wri");
    workers_[1]->fails = [lagging = workers_[1].get()](uint16_t type) {
        if (type == GFS_DATA_WRITE) {
            lagging->SetWritten("written by the other stream");
        }
        return 0;
    };
    ASSERT_EQ(Open(GFS_WRITER_OPENED, 3), 0) << err_.text;
    EXPECT_EQ(workers_[1]->Written(), "written by the other stream");
}

TEST_F(WriteFaultsTest, ASuccessorWaitsForTheOnlyHolderAlthoughAStaleWorkerAnswers)
{
    const int64_t back = gfs_clock_mono() + 2 * GFS_NS_PER_S; // two rounds of the filling thread

    granted_ = {11};
    workers_[0]->SetWritten("new and long");
    workers_[1]->SetWritten("old");
    workers_[0]->fails = [back](uint16_t) { return gfs_clock_mono() < back ? GFS_EUNAVAIL : 0; };
    ASSERT_EQ(Open(GFS_WRITER_OPENED, 3), 0) << err_.text;
    ASSERT_EQ(Write("!", 12), 0) << err_.text;
    ExpectBoth("new and long!");
}

TEST_F(WriteFaultsTest, ASuccessorWaitsForASoundCopy)
{
    workers_[0]->SetWritten("old");
    workers_[0]->rebooted = true;
    workers_[1]->SetWritten("new");
    workers_[1]->fails = [n = std::make_shared<std::atomic<int>>(0)](uint16_t) {
        return ++*n <= 2 ? GFS_ETIMEOUT : 0;
    };
    ASSERT_EQ(Open(GFS_WRITER_OPENED, 3), 0) << err_.text;
    ExpectBoth("new");
}

TEST_F(WriteFaultsTest, AReaderWaitsForASoundCopy)
{
    workers_[1]->SetWritten("old");
    workers_[1]->rebooted = true;
    workers_[2]->SetWritten("new");
    workers_[2]->judge = [n = std::make_shared<std::atomic<int>>(0)](const std::string &) {
        return ++*n <= 3 ? GFS_EBUSY : 0;
    };
    {
        const std::lock_guard<std::mutex> guard(cluster_.mutex);
        cluster_.written_on = {22, 33};
    }
    gfs_client_file *file = OpenWritten(3);
    char bytes[4] = "";
    EXPECT_EQ(gfs_client_file_pread(file, bytes, 3, 0, In(kLong), &err_), 3) << err_.text;
    EXPECT_STREQ(bytes, "new");
    gfs_client_file_close(file);
}

TEST_F(WriteFaultsTest, OnlyTheFirstReadWaitsForAnAbsentHolderWithAShortRetryDuration)
{
    const std::string masters = Masters();
    const auto asked = std::make_shared<std::atomic<int>>(0);
    gfs_client_opts opts = {};

    opts.masters = masters.c_str();
    opts.retry_ns = 6 * kSecond;
    client_ = gfs_client_free(client_);
    ASSERT_EQ(gfs_client_new(&opts, &client_, &err_), 0) << err_.text;
    workers_[1]->SetWritten("old");
    workers_[1]->rebooted = true;
    workers_[2]->judge = [asked](const std::string &) {
        ++*asked;
        return GFS_EBUSY;
    };
    {
        const std::lock_guard<std::mutex> guard(cluster_.mutex);
        cluster_.written_on = {22, 33};
    }
    gfs_client_file *file = OpenWritten(3);
    char bytes[4] = "";
    EXPECT_EQ(gfs_client_file_pread(file, bytes, 3, 0, 0, &err_), 3) << err_.text;
    EXPECT_GT(asked->exchange(0), 2);
    EXPECT_EQ(gfs_client_file_pread(file, bytes, 3, 0, 0, &err_), 3) << err_.text;
    EXPECT_LE(*asked, 2); // for a sound copy, and for any
    gfs_client_file_close(file);
}

TEST_F(WriteFaultsTest, ACopyInDoubtIsNotInheritedWhileAnotherHeirIsAway)
{
    heirs_ = {22, 33};
    workers_[1]->inherits_doubt = true;
    workers_[2]->write_status = GFS_EUNAVAIL;
    for (const auto &worker : workers_) {
        worker->caches = true;
    }
    ASSERT_EQ(Open(GFS_WRITER_OPENED, 100000, true), 0) << err_.text;
    EXPECT_EQ(workers_[1]->received, 100000U);
}

TEST_F(WriteFaultsTest, ASuccessorOverridesALateReportOfMoreHolders)
{
    granted_ = {11};
    workers_[0]->SetWritten("new");
    ASSERT_EQ(Open(GFS_WRITER_OPENED, 3), 0) << err_.text;
    ASSERT_FALSE(Progress().empty());
    EXPECT_TRUE(Progress().front().changed);
    EXPECT_EQ(Progress().front().workers, granted_);
}

TEST_F(WriteFaultsTest, ANewCopyOfSyncedBytesIsSyncedBeforeTheJournalNamesIt)
{
    const auto last = std::make_shared<std::atomic<int>>(0);

    granted_ = {11};
    workers_[0]->SetWritten("synced");
    workers_[1]->fails = [last](uint16_t type) {
        *last = type == GFS_DATA_WRITE || type == GFS_DATA_SYNC ? type : last->load();
        return 0;
    };
    ASSERT_EQ(Open(GFS_WRITER_OPENED, 6), 0) << err_.text;
    ASSERT_TRUE(Eventually([&] { return Progress().back().workers.size() == 2; }, 20));
    EXPECT_EQ(*last, GFS_DATA_SYNC);
}

TEST_F(WriteFaultsTest, ARefillSendsNoHoles)
{
    std::string expected(64 << 20, '\0');

    ASSERT_EQ(Open(), 0) << err_.text;
    ASSERT_EQ(gfs_writer_truncate(writer_, expected.size(), 0, &err_), 0) << err_.text;
    workers_[1]->Stop();
    for (const size_t offset : {0, 30 << 20}) {
        ASSERT_EQ(Write("data", offset), 0) << err_.text;
        expected.replace(offset, 4, "data");
    }
    workers_[1]->Start();
    ASSERT_TRUE(Eventually(
        [&] {
            Sync();
            return workers_[1]->Written() == expected;
        },
        20));
    EXPECT_LT(workers_[1]->received, 16U << 20);
}

TEST_F(WriteFaultsTest, ARefillOverwritesWhatATruncationHasTurnedIntoAHole)
{
    const std::string zeros(9 << 20, '\0');

    ASSERT_EQ(Open(), 0) << err_.text;
    ASSERT_EQ(Write(Pattern(zeros.size()), 0), 0) << err_.text;
    workers_[1]->Stop();
    ASSERT_EQ(gfs_writer_truncate(writer_, 0, 0, &err_), 0) << err_.text;
    ASSERT_EQ(gfs_writer_truncate(writer_, zeros.size(), 0, &err_), 0) << err_.text;
    workers_[1]->Start();
    EXPECT_TRUE(Eventually(
        [&] {
            Sync();
            return workers_[1]->Written() == zeros;
        },
        20));
}

TEST_F(WriteFaultsTest, ASuccessorThatEmptiesAFileOverwritesItsPredecessorsBytes)
{
    const std::string zeros(9 << 20, '\0');

    workers_[0]->SetWritten(Pattern(zeros.size()));
    workers_[1]->SetWritten(Pattern(zeros.size()));
    workers_[1]->Stop();
    ASSERT_EQ(Open(GFS_WRITER_EMPTIED), 0) << err_.text;
    ASSERT_EQ(gfs_writer_truncate(writer_, zeros.size(), 0, &err_), 0) << err_.text;
    workers_[1]->Start();
    EXPECT_TRUE(Eventually(
        [&] {
            Sync();
            return workers_[1]->Written() == zeros;
        },
        20));
}

TEST_F(WriteFaultsTest, AnAppendLeavesNoHoleInACopyThatIsBeingFilled)
{
    workers_[0]->SetWritten("written before");
    workers_[0]->status = GFS_EINVAL; // of reads
    workers_[1]->SetWritten("wri");
    ASSERT_EQ(Open(GFS_WRITER_OPENED, 3), 0) << err_.text;
    ASSERT_EQ(Write("!", 14), 0) << err_.text;
    EXPECT_EQ(workers_[1]->Written(), "wri");
    workers_[0]->status = 0;
    ExpectBoth("written before!");
}

TEST_F(WriteFaultsTest, ATruncateLeavesNoHoleInACopyThatIsBeingFilled)
{
    workers_[0]->SetWritten("written before");
    workers_[0]->status = GFS_EINVAL; // of reads
    workers_[1]->SetWritten("wri");
    ASSERT_EQ(Open(GFS_WRITER_OPENED, 3), 0) << err_.text;
    ASSERT_EQ(gfs_writer_truncate(writer_, 10, 0, &err_), 0) << err_.text;
    EXPECT_EQ(workers_[1]->Written(), "wri");
    workers_[0]->status = 0;
    ExpectBoth("written be");
}

TEST_F(WriteFaultsTest, AReaderDoesNotWaitWhenAllHoldersAnswerInDoubt)
{
    for (int i : {1, 2}) {
        workers_[i]->SetWritten("old");
        workers_[i]->rebooted = true;
    }
    gfs_client_file *file = OpenWritten(3);
    char bytes[4] = "";
    EXPECT_EQ(gfs_client_file_pread(file, bytes, 3, 0, In(kLong), &err_), 3) << err_.text;
    EXPECT_STREQ(bytes, "old");
    gfs_client_file_close(file);

    const std::lock_guard<std::mutex> guard(cluster_.mutex);
    EXPECT_TRUE(cluster_.stats.empty()) << "each pause renews the ticket";
}

TEST_F(WriteFaultsTest, AShortCopyDoesNotEndAFileWhileItsOtherHolderIsNotListed)
{
    workers_[1]->SetWritten("byt");
    workers_[2]->SetWritten("bytes");
    {
        const std::lock_guard<std::mutex> guard(cluster_.mutex);
        cluster_.written_on = {22, 33};
    }
    gfs_client_file *file = OpenWritten(5, {22, 44});
    char bytes[6] = "";
    EXPECT_EQ(gfs_client_file_pread(file, bytes, 5, 0, In(kLong), &err_), 5) << err_.text;
    EXPECT_STREQ(bytes, "bytes");
    gfs_client_file_close(file);
}

TEST_F(WriteFaultsTest, AnUnlistedHolderDoesNotDelayAnEndThatTheMastersKnow)
{
    workers_[1]->SetWritten("byt");
    {
        const std::lock_guard<std::mutex> guard(cluster_.mutex);
        cluster_.written_on = {22, 44};
        cluster_.file_length = 3;
    }
    gfs_client_file *file = OpenWritten(5, {22, 44});
    char bytes[5];
    EXPECT_EQ(gfs_client_file_pread(file, bytes, 5, 0, In(kLong), &err_), 3) << err_.text;
    gfs_client_file_close(file);
}

TEST_F(WriteFaultsTest, AReaderFindsTheEndOfAFileThatWasCutAndUploadedSinceItsOpen)
{
    for (auto &worker : workers_) {
        const auto end = std::make_shared<std::atomic<uint64_t>>(0);

        worker->caches = true;
        worker->check = [end](const gfs_data_target &t, const std::string &) {
            *end = t.offset + t.length;
        };
        worker->judge = [end](const std::string &ticket) {
            return ticket == "ticket" && *end > 4 ? GFS_ERANGE : 0;
        };
    }
    workers_[1]->judge = [judge = workers_[1]->judge, first = std::make_shared<std::atomic<bool>>(
                                                          true)](const std::string &ticket) {
        return first->exchange(false) ? GFS_EUNAUTH : judge(ticket);
    };
    {
        const std::lock_guard<std::mutex> guard(cluster_.mutex);
        cluster_.file_length = 4;
    }
    gfs_client_file *file = OpenWritten(10);
    char bytes[10];
    ASSERT_EQ(gfs_client_file_pread(file, bytes, 10, 0, In(kLong), &err_), 4) << err_.text;
    EXPECT_EQ(bytes[3], ByteAt(3));
    gfs_client_file_close(file);
}

// The masters refuse the copy by this number, if the origin has another version by then.
TEST_F(WriteFaultsTest, ACopyNamesTheVersionThatItHasCopied)
{
    workers_[1]->write_status = GFS_EIO; // a report asks for another worker
    {
        const std::lock_guard<std::mutex> guard(cluster_.mutex);
        cluster_.later_node = 500;
    }
    for (auto &worker : workers_) {
        worker->caches = true;
    }
    ASSERT_EQ(Open(GFS_WRITER_OPENED, 100000, true), 0) << err_.text;

    const auto reports = Progress();
    const auto opens =
        std::find_if(reports.begin(), reports.end(), [](auto &r) { return r.opens; });
    ASSERT_NE(opens, reports.end());
    EXPECT_NE(opens, reports.begin());
    EXPECT_EQ(opens->node, 77U);
}

TEST_F(WriteFaultsTest, ASuccessorRefillsARebootedWorker)
{
    workers_[0]->SetWritten("old and long");
    workers_[0]->rebooted = true;
    workers_[1]->SetWritten("new");
    ASSERT_EQ(Open(GFS_WRITER_OPENED, 3), 0) << err_.text;
    ASSERT_EQ(Write("!", 3), 0) << err_.text;
    ExpectBoth("new!");
}

TEST_F(WriteFaultsTest, ASuccessorNoticesARebootBeforeItsFirstChange)
{
    workers_[0]->SetWritten("new");
    workers_[1]->SetWritten("new");
    ASSERT_EQ(Open(GFS_WRITER_OPENED, 3), 0) << err_.text;
    workers_[1]->SetWritten("old");
    workers_[1]->rebooted = true;
    ASSERT_EQ(Write("!", 3), 0) << err_.text;
    ExpectBoth("new!");
}

TEST_F(WriteFaultsTest, TheJournalDropsAWorkerWithoutTheFileBeforeAWriteCreatesItThere)
{
    workers_[0]->SetWritten("synced");
    workers_[1]->fails = [this](uint16_t type) {
        EXPECT_TRUE(type != GFS_DATA_WRITE || !Progress().empty());
        return type == GFS_DATA_STAT && Progress().empty() ? GFS_ESTALE : 0;
    };
    ASSERT_EQ(Open(GFS_WRITER_OPENED, 6), 0) << err_.text;
    ASSERT_EQ(Write("!", 6), 0) << err_.text;
    ExpectBoth("synced!");
}

TEST_F(WriteFaultsTest, ASuccessorMakesTwoRebootedCopiesEqual)
{
    workers_[0]->SetWritten("one");
    workers_[1]->SetWritten("two");
    workers_[0]->rebooted = workers_[1]->rebooted = true;
    workers_[1]->fails = [this](uint16_t type) {
        EXPECT_TRUE(type != GFS_DATA_WRITE || !Progress().empty())
            << "the journal names a half copy";
        return 0;
    };
    ASSERT_EQ(Open(GFS_WRITER_OPENED, 3), 0) << err_.text;
    ExpectBoth("one");
}

TEST_F(WriteFaultsTest, AReadWithARenewedTicketAvoidsARebootedCopy)
{
    for (const auto &worker : workers_) {
        worker->judge = [this](const std::string &ticket) {
            return workers_[0]->rebooted && ticket != "fresh" ? GFS_EUNAUTH : 0;
        };
    }
    SetReplaceTicket("fresh");
    ASSERT_EQ(Open(), 0) << err_.text;
    ASSERT_EQ(Write("new", 0), 0) << err_.text;
    Sync();
    workers_[0]->SetWritten("old");
    workers_[0]->rebooted = true;
    EXPECT_EQ(Read(3, 0), "new");
}

TEST_F(WriteFaultsTest, MastersHearOfAShorterLengthBeforeTheWorkers)
{
    const auto known = std::make_shared<std::atomic<uint64_t>>(0);

    workers_[0]->fails = workers_[1]->fails = [this, known](uint16_t type) {
        *known = type == GFS_DATA_TRUNCATE ? Progress().back().length : known->load();
        return 0;
    };
    ASSERT_EQ(Open(), 0) << err_.text;
    ASSERT_EQ(Write("abcdef", 0), 0) << err_.text;
    Sync();
    ASSERT_EQ(gfs_writer_truncate(writer_, 2, 0, &err_), 0) << err_.text;
    EXPECT_EQ(*known, 2U);
    ExpectBoth("ab");

    workers_[0]->write_status = workers_[1]->write_status = GFS_EROFS;
    EXPECT_EQ(gfs_writer_truncate(writer_, 1, 0, &err_), GFS_EROFS);
    workers_[0]->write_status = workers_[1]->write_status = 0;
    ExpectBoth("ab");
    EXPECT_EQ(Progress().back().length, 2U);
}

class Fences : public WriteFaultsTest
{
  protected:
    void Begin(gfs_writer_from from = GFS_WRITER_CREATED)
    {
        workers_[0]->judge = [this](const std::string &ticket) {
            is_raised_ = ticket == "higher";
            return 0;
        };
        SetReplaceTicket("higher");
        workers_[0]->SetWritten("");
        workers_[1]->SetWritten("");
        ASSERT_EQ(Open(from), 0) << err_.text;
        ASSERT_EQ(Write("one", 0), 0) << err_.text;
    }
    void WriteTwice()
    {
        ASSERT_EQ(Write("two", 0), 0) << err_.text;
        ASSERT_EQ(Write("six", 0), 0) << err_.text;
        ExpectBoth("six");
    }

    std::atomic<bool> is_raised_{false};
};

TEST_F(Fences, AfterARepeatOnANewConnectionTheNextChangeHasAHigherSession)
{
    Begin();
    workers_[0]->hangs_up = 1; // as if its thread were still busy with the frame
    WriteTwice();
    EXPECT_TRUE(is_raised_);
}

TEST_F(Fences, SoHasTheChangeAfterOneThatFailedOnAllWorkers)
{
    Begin();
    workers_[0]->hangs_up = workers_[1]->hangs_up = 2;
    WriteTwice();
    EXPECT_TRUE(is_raised_);
}

TEST_F(Fences, NoChangeFollowsUntilTheHigherSessionHasAUsableTicket)
{
    Begin();
    workers_[0]->hangs_up = 1;
    ASSERT_EQ(Write("two", 0), 0) << err_.text;

    SetReplaceTicket(std::string(GFS_DATA_TICKET_MAX + 1, 't').c_str());
    EXPECT_LT(Write("six", 0, gfs_clock_mono() + GFS_NS_PER_S / 5), 0);
    EXPECT_EQ(workers_[0]->Written(), "two");

    SetReplaceTicket("higher");
    WriteTwice();
    EXPECT_TRUE(is_raised_);
}

TEST_F(Fences, AWorkerThatHasRestartedMeanwhileCostsNoSession)
{
    Begin();
    workers_[0]->Stop();
    workers_[0]->Start();
    WriteTwice();
    EXPECT_FALSE(is_raised_);
}

TEST_F(Fences, ARebootBetweenTwoTriesOfAHigherSessionIsNoticed)
{
    const auto tries = std::make_shared<std::atomic<int>>(0);

    workers_[0]->fails = [tries](uint16_t type) {
        return type == GFS_DATA_WRITE && *tries == 1 && ++*tries ? GFS_EBUSY : 0;
    };
    workers_[1]->fails = [w = workers_[1].get(), tries = std::make_shared<int>(0)](uint16_t type) {
        if (type != GFS_DATA_WRITE || ++*tries != 3) {
            return 0;
        }
        w->SetWritten("old");
        w->rebooted = true;
        return +GFS_EBUSY;
    };
    Begin();
    workers_[0]->hangs_up = 1;
    ASSERT_EQ(Write("two", 0), 0) << err_.text;
    *tries = 1;
    ASSERT_EQ(Write("!", 3), 0) << err_.text;
    Sync();
    ExpectBoth("two!");
}

TEST_F(Fences, ASharedSessionStays)
{
    Begin(GFS_WRITER_SHARED);
    workers_[0]->hangs_up = 1;
    WriteTwice();
    EXPECT_FALSE(is_raised_);
}

TEST_F(WriteFaultsTest, WritersThatNameTheirWorkersInAnyOrderShareExhaustedPools)
{
    constexpr int kWriters = 160; // a pool has 32 connections
    const auto begun = std::make_shared<std::atomic<int>>(0);
    std::vector<gfs_writer *> writers;
    std::vector<std::thread> threads;

    for (int i = 0; i < kWriters; i++) {
        std::swap(granted_[0], granted_[1]);
        ASSERT_EQ(Open(), 0) << err_.text;
        writers.push_back(std::exchange(writer_, nullptr));
    }
    workers_[0]->before_answer = workers_[1]->before_answer = [begun] {
        EXPECT_TRUE(Eventually([&] { return *begun == kWriters; }));
    };
    for (gfs_writer *writer : writers) {
        threads.emplace_back([writer, begun] {
            ++*begun;
            for (int i = 0; i < 5; i++) {
                EXPECT_EQ(gfs_writer_pwrite(writer, "x", 1, 0, In(kLong), nullptr), 0);
            }
        });
    }
    const int64_t deadline = In(kLong);
    for (std::thread &thread : threads) {
        thread.join();
    }
    EXPECT_LT(gfs_clock_mono(), deadline - kSecond) << "a writer has waited until its deadline";
    for (gfs_writer *writer : writers) {
        EXPECT_EQ(gfs_writer_close(writer, In(kLong), &err_), 0) << err_.text;
    }
}

TEST_F(WriteFaultsTest, MastersHearOfAWriterWhileItsCloseWaitsForWorkers)
{
    length_max_ = 1000; // reports are due after a second
    ASSERT_EQ(Open(), 0) << err_.text;
    ASSERT_EQ(Write("abc", 0), 0) << err_.text;
    workers_[0]->write_status = workers_[1]->write_status = GFS_EBUSY;
    std::thread closes([&] { EXPECT_EQ(gfs_writer_close(writer_, 0, &err_), 0) << err_.text; });
    EXPECT_TRUE(Eventually([&] { return !Progress().empty(); }, 20));
    workers_[0]->write_status = workers_[1]->write_status = 0;
    closes.join();
    writer_ = nullptr;
    ASSERT_GE(Progress().size(), 2U);
    EXPECT_FALSE(Progress().front().closes);
}

TEST_F(WriteFaultsTest, ACopyThatAnotherClientHasOvertakenIsNoLoss)
{
    for (const auto &worker : workers_) {
        worker->caches = true;
    }
    workers_[1]->write_status = GFS_EBUSY;
    {
        const std::lock_guard<std::mutex> guard(cluster_.mutex);
        cluster_.has_other_writer = true;
    }
    EXPECT_EQ(Open(GFS_WRITER_OPENED, 1000, true), GFS_EPRECONDITION) << err_.text;
}

TEST_F(WriteFaultsTest, ACopyOutlivesItsTicket)
{
    for (const auto &worker : workers_) {
        worker->caches = true;
        worker->judge = [](const std::string &ticket) {
            return ticket == "write" ? GFS_EUNAUTH : 0;
        };
    }
    SetReplaceTicket("higher");
    ASSERT_EQ(Open(GFS_WRITER_OPENED, 1000, true), 0) << err_.text;
    EXPECT_EQ(Read(2000, 0).size(), 1000U);

    const std::lock_guard<std::mutex> guard(cluster_.mutex);
    EXPECT_EQ(cluster_.grants, 0) << "OpenWrite begins another copy";
}

TEST_F(WriteFaultsTest, ARebootIsRememberedWhenTheWorkersReturnFails)
{
    workers_[1]->fails = [n = std::make_shared<std::atomic<int>>(0)](uint16_t type) {
        return type == GFS_DATA_SYNC && ++*n == 1 ? GFS_EBUSY : 0;
    };
    ASSERT_EQ(Open(), 0) << err_.text;
    ASSERT_EQ(Write("new", 0), 0) << err_.text;
    workers_[1]->Stop();
    ASSERT_EQ(Write("!", 3), 0) << err_.text;
    workers_[1]->SetWritten("old");
    workers_[1]->rebooted = true;
    workers_[1]->Start();
    ASSERT_TRUE(Eventually([&] { return Progress().back().workers.size() == 2; }));
    ExpectBoth("new!");
}

TEST_F(WriteFaultsTest, ARenewedTicketDoesNotHideAReboot)
{
    workers_[1]->judge = [w = workers_[1].get(), fresh = std::make_shared<std::atomic<bool>>(
                                                     false)](const std::string &ticket) {
        *fresh = *fresh || ticket == "fresh";
        return w->rebooted && !*fresh ? GFS_EUNAUTH : 0;
    };
    ASSERT_EQ(Open(), 0) << err_.text;
    ASSERT_EQ(Write("new", 0), 0) << err_.text;
    Sync();
    workers_[1]->SetWritten("old");
    workers_[1]->rebooted = true;
    ASSERT_EQ(Write("!", 3), 0) << err_.text;
    ExpectBoth("new!");
}

TEST_F(WriteFaultsTest, ARenewedTicketDoesNotHideTheRebootOfAnHeir)
{
    heirs_ = {11, 22};
    ASSERT_EQ(Open(GFS_WRITER_OPENED, 3, true), 0) << err_.text;
    workers_[0]->SetWritten("new");
    workers_[1]->SetWritten("old");
    workers_[1]->rebooted = true;
    workers_[0]->judge = workers_[1]->judge =
        [fresh = std::make_shared<std::atomic<bool>>(false)](const std::string &ticket) {
            *fresh = *fresh || ticket == "fresh";
            return *fresh ? 0 : GFS_EUNAUTH;
        };
    ASSERT_EQ(Write("!", 3), 0) << err_.text;
    ExpectBoth("new!");
}

TEST_F(WriteFaultsTest, SyncGivesUpAWorkerWhoseDiskRefusesWrites)
{
    const auto writes = std::make_shared<std::atomic<int>>(0);

    workers_[1]->fails = [writes](uint16_t type) {
        return type == GFS_DATA_WRITE && ++*writes < 100 ? GFS_EROFS : 0;
    };
    ASSERT_EQ(Open(), 0) << err_.text;
    ASSERT_EQ(Write("abc", 0), 0) << err_.text;
    Sync();
    EXPECT_LT(*writes, 10);
    EXPECT_EQ(Progress().back().workers, std::vector<uint64_t>{11});
}

TEST_F(WriteFaultsTest, BytesOfAFailedWriteDoNotAppearWhenTheFileGrows)
{
    ASSERT_EQ(Open(), 0) << err_.text;
    for (const bool by_truncate : {false, true}) {
        ASSERT_EQ(gfs_writer_truncate(writer_, 0, 0, &err_), 0) << err_.text;
        Sync();
        workers_[0]->write_status = workers_[1]->write_status = GFS_EFBIG;
        EXPECT_EQ(Write("refused", 0), GFS_EFBIG);
        workers_[0]->write_status = workers_[1]->write_status = 0;
        workers_[1]->SetWritten("ref");
        ASSERT_EQ(by_truncate ? gfs_writer_truncate(writer_, 5, 0, &err_)
                              : Write(std::string(1, '\0'), 4),
                  0);
        ExpectBoth(std::string(5, '\0'));
    }
}

TEST_F(WriteFaultsTest, ASyncRemovesWhatAFailedChangeHasLeftBehindTheEnd)
{
    ASSERT_EQ(Open(), 0) << err_.text;
    ASSERT_EQ(Write("ab", 0), 0) << err_.text;
    for (const bool by_truncate : {false, true}) {
        workers_[0]->write_status = workers_[1]->write_status = GFS_EFBIG;
        EXPECT_EQ(by_truncate ? gfs_writer_truncate(writer_, 9, 0, &err_) : Write("refused", 2),
                  GFS_EFBIG);
        workers_[0]->write_status = workers_[1]->write_status = 0;
        workers_[1]->SetWritten("abref");
        ExpectBoth("ab");
    }
}

TEST_F(WriteFaultsTest, ATruncationThatHasTimedOutLeavesALengthThatAllWorkersHave)
{
    ASSERT_EQ(Open(), 0) << err_.text;
    ASSERT_EQ(Write("abcdef", 0), 0) << err_.text;
    workers_[0]->write_status = workers_[1]->write_status = GFS_EUNAVAIL;
    EXPECT_LT(gfs_writer_truncate(writer_, 2, In(kSecond), &err_), 0);
    workers_[0]->write_status = workers_[1]->write_status = 0;
    workers_[0]->SetWritten("ab");
    ExpectBoth("ab");
    EXPECT_EQ(Progress().back().length, 2U);
}

TEST_F(WriteFaultsTest, ATruncationWhoseReportIsRefusedKeepsTheLengthThatTheWorkerHas)
{
    gfs_writer_state state;

    ASSERT_EQ(Open(), 0) << err_.text;
    ASSERT_EQ(Write("abcdef", 0), 0) << err_.text;
    workers_[1]->write_status = GFS_EIO;
    FailWith(GFS_ENOSPC);
    EXPECT_EQ(gfs_writer_truncate(writer_, 2, 0, &err_), GFS_ENOSPC);
    FailWith(0);
    gfs_writer_stat(writer_, &state);
    EXPECT_EQ(workers_[0]->Written(), "ab");
    EXPECT_EQ(state.length, 2U);
}

TEST_F(WriteFaultsTest, AWriteThatFitsOnlyInPartLeavesNoBytesForASuccessor)
{
    ASSERT_EQ(Open(), 0) << err_.text;
    ASSERT_EQ(Write("abc", 0), 0) << err_.text;
    for (const auto &worker : workers_) {
        worker->fails = [held = worker.get()](uint16_t type) {
            return type == GFS_DATA_WRITE && held->received > 3 ? GFS_ENOSPC : 0;
        };
    }
    EXPECT_EQ(Write(Pattern(2 << 20), 3), GFS_ENOSPC);
    EXPECT_GT(workers_[0]->received, 3U);
    EXPECT_TRUE(workers_[0]->Written() == "abc");
}

// With a full journal nothing reaches the workers, not even a cut.
TEST_F(WriteFaultsTest, AShorterWriteAfterARefusedReportLeavesNoBytesForASuccessor)
{
    ASSERT_EQ(Open(), 0) << err_.text;
    ASSERT_EQ(Write("abc", 0), 0) << err_.text;
    workers_[1]->write_status = GFS_EIO;
    FailWith(GFS_ENOSPC);
    EXPECT_EQ(Write("def", 3), GFS_ENOSPC);
    FailWith(0);
    ASSERT_EQ(Write("x", 3), 0) << err_.text;
    EXPECT_EQ(workers_[0]->Written(), "abcx");
}

TEST_F(WriteFaultsTest, AFullJournalRefusesAnEditWithItsOwnError)
{
    heirs_ = granted_;
    workers_[0]->SetWritten("abc");
    workers_[1]->SetWritten("abc");
    ASSERT_EQ(Open(GFS_WRITER_OPENED, 3), 0) << err_.text; // the client learns the workers
    ASSERT_EQ(Close(), 0) << err_.text;
    FailWith(GFS_ENOSPC);
    EXPECT_EQ(Open(GFS_WRITER_OPENED, 3, true, 2 * kLong), GFS_ENOSPC) << err_.text;
}

TEST_F(WriteFaultsTest, ASuccessorDoesNotWaitForCopiesThatHaveFailed)
{
    for (const auto &worker : workers_) {
        worker->SetWritten("abc");
        worker->fails = [](uint16_t) { return GFS_EIO; };
    }
    EXPECT_EQ(Open(GFS_WRITER_OPENED, 3), GFS_EIO) << err_.text;
}

class WriteAmongManyWorkers : public WriteTest
{
  protected:
    void SetUp() override
    {
        for (uint64_t id = 100; id < 112; id++) {
            full_.push_back(std::make_unique<FakeWorker>(id));
            full_.back()->fails = [this](uint16_t type) {
                return type == GFS_DATA_WRITE && ++refusals_ < 200 ? GFS_ENOSPC : 0;
            };
            cluster_.workers.push_back(full_.back().get());
        }
        WriteTest::SetUp();
        cluster_.replacements = {11};
        for (uint64_t id = 100; id < 112; id++) {
            cluster_.replacements.push_back(id);
        }
        cluster_.named_max = 2;
        granted_ = {11, 100};
    }

    std::atomic<int> refusals_{0};
    std::vector<std::unique_ptr<FakeWorker>> full_;
};

TEST_F(WriteAmongManyWorkers, SyncEndsWithOneCopyWhenAllOthersAreFull)
{
    ASSERT_EQ(Open(), 0) << err_.text;
    ASSERT_EQ(Write("abc", 0), 0) << err_.text;
    Sync();
    EXPECT_LT(refusals_, 20);
    EXPECT_EQ(Progress().back().workers, std::vector<uint64_t>{11});
}

} // namespace
