// A writer whose workers fail, return, or have no room.
#include "unit/goosefs/client/write_fixture.h"

#include <future>
#include <thread>

TEST_F(WriteTest, AWorkerThatFailsIsReplacedAndTheCallerSeesNothing)
{
    const std::string data = Pattern(6u << 20);
    {
        std::lock_guard<std::mutex> guard(cluster_.mutex);
        cluster_.replacements = {11, 33};
    }
    ASSERT_EQ(Open(), 0) << err_.text;
    ASSERT_EQ(Write(data, 0), 0) << err_.text;
    Sync();
    const size_t before = Progress().size();
    workers_[1]->Stop();
    ASSERT_EQ(Write("more", data.size()), 0) << err_.text;

    // The masters knew it before the write returned: the lost copy may not be taken for the file.
    ASSERT_GT(Progress().size(), before);
    EXPECT_TRUE(Progress()[before].replace);
    EXPECT_EQ(Progress()[before].workers, (std::vector<uint64_t>{11}));

    EXPECT_TRUE(Eventually([&] {
        const auto last = Progress().back();
        return last.workers == std::vector<uint64_t>{11, 33};
    }));
    EXPECT_TRUE(workers_[2]->Written() == data + "more");
    ASSERT_EQ(Write("!", data.size() + 4), 0) << err_.text;
    EXPECT_TRUE(workers_[2]->Written() == data + "more!");
}

TEST_F(WriteTest, WhenSyncReturnsAnotherWorkerHasTheFile)
{
    const std::string data = Pattern(9u << 20);
    {
        std::lock_guard<std::mutex> guard(cluster_.mutex);
        cluster_.replacements = {22, 33};
    }
    ASSERT_EQ(Open(), 0) << err_.text;
    ASSERT_EQ(Write(data, 0), 0) << err_.text;
    workers_[1]->Stop();
    ASSERT_EQ(gfs_writer_sync(writer_, 0, &err_), 0) << err_.text;
    EXPECT_TRUE(workers_[2]->Written() == data);
    EXPECT_GE(workers_[2]->syncs, 1);
    EXPECT_EQ(Progress().back().workers, (std::vector<uint64_t>{11, 33}));
}

TEST_F(WriteTest, SyncGoesOnToTheNextWorkerWhenTheReplacementIsDeadToo)
{
    {
        std::lock_guard<std::mutex> guard(cluster_.mutex);
        workers_.push_back(std::make_unique<FakeWorker>(44));
        cluster_.workers.push_back(workers_.back().get());
        cluster_.replacements = {33, 44};
        cluster_.named_max = 2;
    }
    workers_[1]->Stop();
    workers_[2]->Stop();
    ASSERT_EQ(Open(), 0) << err_.text;
    ASSERT_EQ(Write("abc", 0), 0) << err_.text;
    ASSERT_EQ(gfs_writer_sync(writer_, 0, &err_), 0) << err_.text;
    EXPECT_EQ(workers_[3]->Written(), "abc");
    EXPECT_GE(workers_[3]->syncs, 1);
}

TEST_F(WriteTest, SyncUsesAWorkerThatIsNewerThanTheClientsList)
{
    workers_[1]->live = workers_[2]->live = false;
    {
        std::lock_guard<std::mutex> guard(cluster_.mutex);
        cluster_.replacements = {};
    }
    ASSERT_EQ(Open(), 0) << err_.text;
    ASSERT_EQ(Write("first ", 0), 0) << err_.text;
    Sync();
    ASSERT_EQ(workers_[1]->Written(), std::nullopt);

    workers_[1]->live = true;
    {
        std::lock_guard<std::mutex> guard(cluster_.mutex);
        cluster_.replacements = {22};
    }
    ASSERT_EQ(Write("second", 6), 0) << err_.text;
    Sync();
    EXPECT_EQ(workers_[1]->Written(), "first second");
    EXPECT_GE(workers_[1]->syncs, 1);
}

TEST_F(WriteTest, SyncUsesAWorkerThatFailedAMomentAgo)
{
    workers_[1]->Stop();
    ASSERT_EQ(Open(), 0) << err_.text;
    ASSERT_EQ(Write("first", 0), 0) << err_.text;
    Sync();

    workers_[1]->Start();
    ASSERT_EQ(Write("F", 0), 0) << err_.text; // the same length: no report is due
    Sync();
    EXPECT_EQ(workers_[1]->Written(), "First");
    EXPECT_GE(workers_[1]->syncs, 1);
}

TEST_F(WriteTest, AWorkerThatComesBackGetsOnlyWhatItLacks)
{
    {
        std::lock_guard<std::mutex> guard(cluster_.mutex);
        cluster_.replacements = {22};
    }
    ASSERT_EQ(Open(), 0) << err_.text;
    ASSERT_EQ(Write("before ", 0), 0) << err_.text;
    workers_[1]->Stop();
    ASSERT_EQ(Write("meanwhile ", 7), 0) << err_.text;
    workers_[1]->SetWritten("BEFORE and more than it should have");
    workers_[1]->Start();
    ASSERT_TRUE(Eventually([&] {
        return Progress().back().workers == std::vector<uint64_t>{11, 22};
    }));
    ASSERT_EQ(Write("after", 17), 0) << err_.text;
    EXPECT_EQ(workers_[1]->Written(), "BEFORE meanwhile after");
}

TEST_F(WriteTest, AWorkerThatComesBackWithoutItsDiskGetsAll)
{
    {
        std::lock_guard<std::mutex> guard(cluster_.mutex);
        cluster_.replacements = {22};
    }
    ASSERT_EQ(Open(), 0) << err_.text;
    ASSERT_EQ(Write("before ", 0), 0) << err_.text;
    workers_[1]->SetWritten(std::nullopt);
    ASSERT_EQ(Write("after", 7), 0) << err_.text;
    ASSERT_EQ(gfs_writer_sync(writer_, 0, &err_), 0) << err_.text;
    EXPECT_EQ(workers_[1]->Written(), "before after");
}

TEST_F(WriteTest, AWorkerThatStopsHoldsNobodyUp)
{
    ASSERT_EQ(Open(), 0) << err_.text;
    ASSERT_EQ(Write("before ", 0), 0) << err_.text;
    workers_[1]->hang = true;
    const int64_t begin = gfs_clock_mono();
    ASSERT_EQ(Write("after", 7), 0) << err_.text;
    EXPECT_LT(gfs_clock_mono() - begin, 1500 * GFS_NS_PER_MS); // each of two waits took 2 s once
    EXPECT_EQ(Progress().back().workers, (std::vector<uint64_t>{11}));
    workers_[1]->hang = false;
}

TEST_F(WriteTest, AWriteWaitsForTheOnlyWorkersToComeBack)
{
    ASSERT_EQ(Open(), 0) << err_.text;
    ASSERT_EQ(Write("one", 0), 0);
    workers_[0]->Stop();
    workers_[1]->Stop();
    std::thread starter([&] {
        // The writer has noticed: it asks the masters for the workers again.
        workers_[0]->Start();
        workers_[1]->Start();
    });
    EXPECT_EQ(Write("two", 3), 0) << err_.text;
    starter.join();
    EXPECT_EQ(Read(10, 0), "onetwo");
}

TEST_F(WriteTest, NoSpaceReachesTheCallerAtTheWrite)
{
    ASSERT_EQ(Open(), 0) << err_.text;
    ASSERT_EQ(Write("abc", 0), 0);
    workers_[0]->write_status = GFS_ENOSPC;
    workers_[1]->write_status = GFS_ENOSPC;
    EXPECT_EQ(Write("def", 3), GFS_ENOSPC);
    workers_[0]->write_status = 0;
    workers_[1]->write_status = 0;
    EXPECT_EQ(Write("def", 3), 0) << "there is room again: " << err_.text;
    EXPECT_EQ(Read(10, 0), "abcdef");
}

TEST_F(WriteTest, AfterARemovalAWriterWaitsForRoomAgain)
{
    const auto refusals = std::make_shared<std::atomic<int>>(0); // that are still to come

    for (auto *worker : {workers_[0].get(), workers_[1].get()}) {
        worker->before_answer = [refusals, worker] {
            worker->write_status = (*refusals)-- > 0 ? GFS_ENOSPC : 0;
        };
    }
    ASSERT_EQ(Open(), 0) << err_.text;
    ASSERT_EQ(Write("abc", 0), 0);
    *refusals = INT32_MAX;
    ASSERT_EQ(Write("def", 3), GFS_ENOSPC);

    auto removed = std::async(std::launch::async, [&] { return Remove(7, "other"); });
    const Goosefs__V1__RemoveResponse answer = GOOSEFS__V1__REMOVE_RESPONSE__INIT;
    ASSERT_TRUE(Eventually([&] { return cluster_.removal != nullptr; }));
    gfs_rpc_reply(cluster_.removal, &answer.base);
    EXPECT_EQ(removed.get(), 0);

    *refusals = 2;
    EXPECT_EQ(Write("def", 3), 0) << err_.text;
}

TEST_F(WriteTest, AFileThatNoWorkerHasRoomForIsClosed)
{
    ASSERT_EQ(Open(), 0) << err_.text;
    workers_[0]->write_status = GFS_ENOSPC;
    workers_[1]->write_status = GFS_ENOSPC;
    EXPECT_EQ(Write("abc", 0), GFS_ENOSPC);
    ASSERT_EQ(Close(), 0) << err_.text;
    EXPECT_TRUE(Progress().back().closes);
    EXPECT_EQ(Progress().back().length, 0u);
}

TEST_F(WriteTest, AWorkerWithoutRoomHoldsNobodyUp)
{
    ASSERT_EQ(Open(), 0) << err_.text;
    ASSERT_EQ(Write("abc", 0), 0);
    workers_[1]->write_status = GFS_ENOSPC;
    ASSERT_EQ(Write("def", 3), 0) << err_.text;
    Sync(); // the masters would name that worker for ever
    EXPECT_EQ(Progress().back().workers, std::vector<uint64_t>{11});
    {
        std::lock_guard<std::mutex> guard(cluster_.mutex);
        cluster_.replacements = {11, 22, 33};
    }
    EXPECT_TRUE(Eventually([&] { return workers_[2]->Written() == "abcdef"; }));
    workers_[1]->write_status = 0;
}

TEST_F(WriteTest, ANewFileBeginsOnOtherWorkersIfThoseThatWereNamedAreDead)
{
    cluster_.replacements = {11, 22, 33};
    ASSERT_EQ(Open(), 0) << err_.text;
    workers_[0]->Stop();
    workers_[1]->Stop();
    const int64_t begin = gfs_clock_mono();
    ASSERT_EQ(Write("abc", 0, In(kLong)), 0) << err_.text;
    EXPECT_LT(gfs_clock_mono() - begin, 20 * kSecond);
    EXPECT_EQ(workers_[2]->Written(), "abc");
    ASSERT_FALSE(Progress().empty());
    EXPECT_EQ(Progress().back().workers, std::vector<uint64_t>{33}) << "the masters know it";
    workers_[0]->Start();
    workers_[1]->Start();
}

TEST_F(WriteTest, BytesThatAreBroughtGoToOtherWorkersFromTheBeginning)
{
    std::atomic<int> pieces{0};
    cluster_.replacements = {11, 22, 33};
    for (auto &worker : workers_) {
        worker->caches = true;
    }
    workers_[2]->check = [&](const gfs_data_target &, const std::string &ticket) {
        // The reader's ticket: both workers fail behind the first piece.
        if (ticket == "ticket" && ++pieces == 2) {
            workers_[0]->write_status = workers_[1]->write_status = GFS_EUNAVAIL;
        }
    };
    ASSERT_EQ(Open(GFS_WRITER_OPENED, 9u << 20, true), 0) << err_.text;
    workers_[0]->write_status = workers_[1]->write_status = 0;
    EXPECT_EQ(Read(3, 5u << 20),
              std::string({ByteAt(5u << 20), ByteAt((5u << 20) + 1), ByteAt((5u << 20) + 2)}));
}

TEST_F(WriteTest, ACopyStartsOverAlsoIfTheNextWorkerFailsAtFirst)
{
    const uint64_t length = 9U << 20;

    cluster_.replacements = {33};
    for (auto &worker : workers_) {
        worker->caches = true;
        worker->judge = [w = worker.get(),
                         n = std::make_shared<std::atomic<int>>(0)](const std::string &ticket) {
            const bool fails =
                ticket == "write" && (w->id() == 33 ? ++*n == 1 : w->received >= 4U << 20);

            return fails ? GFS_ENOMEM : 0;
        };
    }
    ASSERT_EQ(Open(GFS_WRITER_OPENED, length, true), 0) << err_.text;
    EXPECT_TRUE(workers_[2]->Written() == OriginBytes(length));
}
