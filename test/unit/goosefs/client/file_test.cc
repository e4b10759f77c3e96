#include "unit/goosefs/client/fake_cluster.h"

#include <cstring>
#include <map>

#include <gfs/base/log.h>
#include <gfs/client/placement.h>

namespace
{

constexpr uint64_t kLength = UINT64_C(3) << 30; // three extents

class FileTest : public MasterTest
{
  protected:
    void SetUp() override
    {
        for (uint64_t id : {11, 22, 33}) {
            workers_.push_back(std::make_unique<FakeWorker>(id));
            cluster_.workers.push_back(workers_.back().get());
        }
        MasterTest::SetUp();
    }
    void TearDown() override
    {
        gfs_client_file_close(file_);
        MasterTest::TearDown();
        workers_.clear();
    }
    void Open(uint64_t length = kLength)
    {
        Goosefs__V1__FileInfo info = GOOSEFS__V1__FILE_INFO__INIT;
        info.id = 77;
        info.version_id = 88;
        info.node = 79;
        info.length = length;
        std::string ticket = "ticket";
        info.ticket = {ticket.size(), reinterpret_cast<uint8_t *>(ticket.data())};
        ASSERT_EQ(gfs_client_file_open(client_, &info, &file_, &err_), 0);
    }
    ssize_t Read(size_t size, uint64_t offset, int64_t deadline = 0)
    {
        buf_.assign(size, '\0');
        err_ = GFS_ERR_INIT;
        return gfs_client_file_pread(file_, buf_.data(), size, offset, deadline, &err_);
    }
    void ExpectBytes(ssize_t n, uint64_t offset)
    {
        ASSERT_LE(n, static_cast<ssize_t>(buf_.size()));
        ASSERT_GE(n, 0);
        ASSERT_TRUE(buf_.substr(0, n) == OriginBytes(n, offset)) << n << " bytes at " << offset;
    }
    // The worker that serves an extent first.
    FakeWorker *Owner(uint64_t extent, uint32_t rank = 0)
    {
        std::vector<uint64_t> ids;
        for (auto &worker : workers_) {
            ids.push_back(worker->id());
        }
        uint32_t order[3] = {};
        gfs_placement_order(ids.data(), ids.size(), 77, extent, order, 3);
        return workers_[order[rank]].get();
    }

    std::vector<std::unique_ptr<FakeWorker>> workers_;
    gfs_client_file *file_ = nullptr;
    std::string buf_;
};

} // namespace

TEST_F(FileTest, ReadsAtTheStartTheEndAndBehind)
{
    Open();
    ASSERT_EQ(Read(100, 0), 100) << err_.text;
    ExpectBytes(100, 0);
    ASSERT_EQ(Read(100, kLength - 10), 10);
    ExpectBytes(10, kLength - 10);
    EXPECT_EQ(Read(100, kLength), 0);
    EXPECT_EQ(Read(100, kLength + 5), 0);
    EXPECT_EQ(Read(0, 5), 0);
    EXPECT_EQ(gfs_client_file_length(file_), kLength);
}

TEST_F(FileTest, AnEmptyFileNeedsNoWorker)
{
    for (auto &worker : workers_) {
        worker->Stop();
    }
    Open(0);
    EXPECT_EQ(Read(100, 0), 0);
}

TEST_F(FileTest, TheRequestCarriesWhatAWorkerNeeds)
{
    std::atomic<int> seen{0};
    for (auto &worker : workers_) {
        worker->check = [&](const gfs_data_target &target, const std::string &ticket) {
            EXPECT_EQ(target.offset, 5u);
            EXPECT_EQ(target.length, 10u);
            EXPECT_EQ(ticket, "ticket");
            seen++;
        };
    }
    Open();
    gfs_log_set_request(0x9f3a1c20);
    ASSERT_EQ(Read(10, 5), 10);
    gfs_log_set_request(0);
    EXPECT_EQ(seen, 1);
    EXPECT_EQ(Owner(0)->last_request, 0x9f3a1c20u);
}

TEST_F(FileTest, LargeReadsAreCutAtBlocksAndExtentsAndPipelined)
{
    for (auto &worker : workers_) {
        worker->reverse = true;
    }
    Open();
    const size_t size = 30u << 20;
    const uint64_t offset = GFS_EXTENT_SIZE - (13u << 20) - 7;
    ASSERT_EQ(Read(size, offset), static_cast<ssize_t>(size)) << err_.text;
    ExpectBytes(static_cast<ssize_t>(size), offset);
}

TEST_F(FileTest, ExtentsGoWhereTheyArePlaced)
{
    Open();
    for (uint64_t extent = 0; extent < 3; extent++) {
        const int before = Owner(extent)->requests;
        ASSERT_EQ(Read(10, extent * GFS_EXTENT_SIZE), 10);
        EXPECT_EQ(Owner(extent)->requests, before + 1);
    }
}

TEST_F(FileTest, ADecommissionedWorkerGetsNoExtent)
{
    cluster_.decommissioned = {Owner(0)->id()};
    Open();
    ASSERT_EQ(Read(10, 0), 10);
    EXPECT_EQ(Owner(0)->requests, 0);
    EXPECT_EQ(Owner(0, 1)->requests, 1);
}

TEST_F(FileTest, DecommissionedWorkersServeWhenNoOtherLives)
{
    cluster_.decommissioned = {11, 22, 33};
    Open();
    EXPECT_EQ(Read(10, 0), 10) << err_.text;
}

TEST_F(FileTest, TheNextWorkerServesForOneThatIsDown)
{
    Open();
    ASSERT_EQ(Read(10, 0), 10);
    Owner(0)->Stop();
    ASSERT_EQ(Read(10, 0), 10) << err_.text;
    ExpectBytes(10, 0);
    EXPECT_GE(Owner(0, 1)->requests, 1);
}

// A client of its own for each: one that has seen a worker fail asks the others first.
class FailingWorker : public FileTest, public testing::WithParamInterface<const char *>
{
};

TEST_P(FailingWorker, SendsTheReadToTheNext)
{
    Open();
    FakeWorker *owner = Owner(0);
    const std::map<std::string, std::function<void()>> ways = {
        {"unavailable", [&] { owner->status = GFS_EUNAVAIL; }},
        {"stops", [&] { owner->status = GFS_ECANCELLED; }},
        {"busy", [&] { owner->status = GFS_EBUSY; }},
        {"io", [&] { owner->status = GFS_EIO; }},
        {"corrupt", [&] { owner->status = GFS_ECORRUPT; }},
        {"garbage", [&] { owner->garbage = true; }},
        {"damages", [&] { owner->damages = true; }},
        {"cut", [&] { owner->cut = true; }},
    };
    ways.at(GetParam())();
    ASSERT_EQ(Read(9u << 20, 1), 9 << 20) << err_.text;
    ExpectBytes(9 << 20, 1);
    EXPECT_GE(owner->requests, 1);
    EXPECT_GE(Owner(0, 1)->requests, 1);
}

INSTANTIATE_TEST_SUITE_P(EveryWay, FailingWorker,
                         testing::Values("unavailable", "stops", "busy", "io", "corrupt", "garbage",
                                         "damages", "cut"),
                         [](const auto &way) { return std::string(way.param); });

TEST_F(FileTest, BytesThatFailTheirChecksumAreAskedForAgainWithVerification)
{
    Open();
    Owner(0)->damages_unverified = true;
    ASSERT_EQ(Read(1000, 0), 1000) << err_.text;
    ExpectBytes(1000, 0);
    EXPECT_EQ(Owner(0)->requests, 2);
    EXPECT_EQ(Owner(0, 1)->requests, 0);
}

TEST_F(FileTest, ErrorsAboutTheFileComeBackAtOnce)
{
    Open();
    for (int code : {GFS_ECHANGED, GFS_ENOENT, GFS_EPERM, GFS_ERANGE}) {
        Owner(0)->status = code;
        EXPECT_EQ(Read(10, 0), code);
        EXPECT_NE(std::string(err_.text).find("worker told to fail"), std::string::npos);
        EXPECT_NE(std::string(err_.text).find(Owner(0)->address()), std::string::npos);
    }
    EXPECT_EQ(Owner(0, 1)->requests, 0);
}

TEST_F(FileTest, AnErrorThatStaysOnEveryWorkerIsTheAnswer)
{
    Open();
    for (auto &worker : workers_) {
        worker->status = GFS_EIO;
    }
    EXPECT_EQ(Read(10, 0), GFS_EIO);
}

TEST_F(FileTest, WaitsForWorkersToComeBack)
{
    Open();
    ASSERT_EQ(Read(10, 0), 10);
    for (auto &worker : workers_) {
        worker->status = GFS_EUNAVAIL;
    }
    std::thread healer([&] {
        for (auto &worker : workers_) {
            while (worker->requests < 3) {
                std::this_thread::yield();
            }
        }
        for (auto &worker : workers_) {
            worker->status = 0;
        }
    });
    ASSERT_EQ(Read(10, 0), 10) << err_.text;
    healer.join();
}

TEST_F(FileTest, AReadOutlivesTheRestartOfEveryWorker)
{
    Open();
    for (int round = 0; round < 3; round++) {
        ASSERT_EQ(Read(100, 0), 100) << err_.text;
        for (auto &worker : workers_) {
            worker->Stop();
            worker->Start();
        }
    }
}

TEST_F(FileTest, MastersAreNotNeededOnceTheWorkersAreKnown)
{
    Open();
    ASSERT_EQ(Read(10, 0), 10);
    for (auto &master : masters_) {
        master->Kill();
    }
    for (int i = 0; i < 10; i++) {
        ASSERT_EQ(Read(10, static_cast<uint64_t>(i) * 4096), 10) << err_.text;
    }
}

TEST_F(FileTest, WithoutWorkersFailsAtTheDeadline)
{
    for (auto &worker : workers_) {
        worker->live = false;
    }
    Open();
    EXPECT_EQ(Read(10, 0, In(300 * GFS_NS_PER_MS)), GFS_EUNAVAIL);
    EXPECT_NE(std::string(err_.text).find("worker"), std::string::npos);
}

TEST_F(FileTest, AHungWorkerIsLeftAfterItsPing)
{
    Open();
    Owner(0)->hang = true;
    ASSERT_EQ(Read(10, 0), 10) << err_.text;
    ExpectBytes(10, 0);
    EXPECT_EQ(Owner(0)->challenges, 2) << "of the request's connection, and of one ping";

    // And is asked last for a while: nobody waits for it again.
    ASSERT_EQ(Read(10, 0), 10) << err_.text;
    EXPECT_EQ(Owner(0)->requests, 1);
}

TEST_F(FileTest, ASlowWorkerThatLivesIsWaitedFor)
{
    Open();
    Owner(0)->slow = true;
    ASSERT_EQ(Read(10, 0), 10) << err_.text;
    EXPECT_EQ(Owner(0)->requests, 1);
    EXPECT_EQ(Owner(0, 1)->requests, 0);
}

TEST_F(FileTest, CloseEndsAReadThatWaits)
{
    Open();
    for (auto &worker : workers_) {
        worker->hang = true;
    }
    std::thread reader([&] { EXPECT_EQ(Read(10, 0), GFS_ECANCELLED) << err_.text; });
    while (Owner(0)->requests == 0) {
        std::this_thread::yield();
    }
    gfs_client_close(client_);
    reader.join();
}

TEST_F(FileTest, ManyReadersShareTheConnections)
{
    Open();
    std::vector<std::thread> threads;
    for (int t = 0; t < 16; t++) {
        threads.emplace_back([&, t] {
            std::string buf(100000, '\0');
            for (int i = 0; i < 20; i++) {
                const uint64_t offset = static_cast<uint64_t>(t * 1000003 + i * 7919);
                gfs_err err = GFS_ERR_INIT;
                ASSERT_EQ(gfs_client_file_pread(file_, buf.data(), buf.size(), offset, 0, &err),
                          static_cast<ssize_t>(buf.size()))
                    << err.text;
                for (size_t k = 0; k < buf.size(); k += 997) {
                    ASSERT_EQ(buf[k], ByteAt(offset + k));
                }
            }
        });
    }
    for (auto &thread : threads) {
        thread.join();
    }
    int connections = 0;
    for (auto &worker : workers_) {
        connections += worker->connections;
    }
    EXPECT_LE(connections, 16 + 2);
}

TEST_F(FileTest, LoadReachesEveryByteOnce)
{
    Open();
    ASSERT_EQ(gfs_client_file_load(file_, 0, 0, 0, &err_), 0) << err_.text;
    uint64_t loaded = 0;
    for (auto &worker : workers_) {
        loaded += worker->loaded;
    }
    EXPECT_EQ(loaded, kLength);
}

TEST_F(FileTest, ASequentialReaderStartsTheNextExtentOnceBeforeItGetsThere)
{
    constexpr ssize_t kMiB = 1 << 20;
    const auto loaded = [&] {
        return workers_[0]->loaded + workers_[1]->loaded + workers_[2]->loaded;
    };

    Open(2 * GFS_EXTENT_SIZE);
    ASSERT_EQ(Read(kMiB, 0), kMiB);
    ASSERT_EQ(Read(kMiB, GFS_EXTENT_SIZE - kMiB), kMiB);
    ASSERT_EQ(Read(kMiB, 2 * GFS_EXTENT_SIZE - 32 * kMiB), kMiB);
    EXPECT_EQ(loaded(), 0U) << "random reads, and the last extent";
    for (uint64_t left = 34; left > 30; left--) {
        ASSERT_EQ(Read(kMiB, GFS_EXTENT_SIZE - left * kMiB), kMiB);
    }
    EXPECT_EQ(Owner(1)->loaded, 16U << 20);
    EXPECT_EQ(loaded(), 16U << 20);
}

TEST_F(FileTest, AReadSucceedsThoughTheNextExtentCannotBeStarted)
{
    uint64_t extent = 0;

    Open(64 * GFS_EXTENT_SIZE);
    while (Owner(extent) == Owner(extent + 1)) {
        extent++;
    }
    Owner(extent + 1)->status = GFS_EINVAL;

    const uint64_t offset = (extent + 1) * GFS_EXTENT_SIZE - (32U << 20);

    ASSERT_EQ(Read(10, offset), 10) << err_.text;
    ExpectBytes(10, offset);
    EXPECT_EQ(Owner(extent + 1)->requests, 1);
}

TEST_F(FileTest, AnExpiredTicketIsReplacedAndTheReaderNoticesNothing)
{
    SetTicket("new ticket");
    for (auto &worker : workers_) {
        worker->judge = [](const std::string &ticket) {
            return ticket == "ticket" ? GFS_EUNAUTH : 0;
        };
    }
    Open();
    std::vector<std::thread> readers;
    std::atomic<int> read{0};
    for (int i = 0; i < 8; i++) {
        readers.emplace_back([&] {
            char buf[100];
            read += gfs_client_file_pread(file_, buf, sizeof(buf), 5, 0, nullptr) == 100 ? 1 : 0;
        });
    }
    for (auto &reader : readers) {
        reader.join();
    }
    EXPECT_EQ(read, 8);
    EXPECT_EQ(Stats(), std::vector<bool>{false}) << "asked once, and not the origin";
}

TEST_F(FileTest, AChangedFileIsLookedAtOnceAndNeverReadAgain)
{
    for (auto &worker : workers_) {
        worker->status = GFS_ECHANGED;
    }
    cluster_.stat_fails = GFS_ESTALE;
    Open();
    for (int i = 0; i < 5; i++) {
        EXPECT_EQ(Read(100, 0), GFS_ECHANGED) << err_.text;
    }
    EXPECT_EQ(Stats(), std::vector<bool>{true});
}

TEST_F(FileTest, AVersionThatTheMastersStillHaveIsReadWithTheirNewTicket)
{
    SetTicket("exact");
    for (auto &worker : workers_) {
        worker->judge = [](const std::string &ticket) {
            return ticket == "exact" ? 0 : GFS_ECHANGED;
        };
    }
    Open();
    EXPECT_EQ(Read(100, 0), 100) << err_.text;
    for (auto &worker : workers_) {
        worker->judge = [](const std::string &) { return GFS_ECHANGED; };
    }
    EXPECT_EQ(Read(100, 0), GFS_ECHANGED) << "an origin that never shows the same";
    EXPECT_LE(Stats().size(), 4u);
}

TEST_F(FileTest, AFileThatIsBeingRenamedAtItsOriginIsWaitedFor)
{
    const int64_t there = gfs_clock_mono() + 300 * GFS_NS_PER_MS;
    Open();
    for (auto &worker : workers_) {
        worker->judge = [=](const std::string &) {
            return gfs_clock_mono() < there ? GFS_ECHANGED : 0;
        };
    }
    EXPECT_EQ(Read(100, 0), 100) << err_.text;
}

TEST_F(FileTest, DirectoriesAndFilesWithoutATicketAreNotOpened)
{
    Goosefs__V1__FileInfo info = GOOSEFS__V1__FILE_INFO__INIT;
    gfs_client_file *file = nullptr;
    info.directory = true;
    EXPECT_EQ(gfs_client_file_open(client_, &info, &file, &err_), GFS_EISDIR);
    info.directory = false;
    EXPECT_EQ(gfs_client_file_open(client_, &info, &file, &err_), GFS_EPROTO);
    std::vector<uint8_t> ticket(GFS_DATA_TICKET_MAX + 1);
    info.ticket = {ticket.size(), ticket.data()};
    EXPECT_EQ(gfs_client_file_open(client_, &info, &file, &err_), GFS_EPROTO);
}
