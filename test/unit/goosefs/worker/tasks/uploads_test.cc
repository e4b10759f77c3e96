// A whole worker that a master asks to put written files to their origin, and to drop them.
#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>

#include <gfs/base/crc32c.h>

#include "../uploads_fixture.h"
#include "support/net.h"

namespace
{

TEST_F(Uploads, AClosedFileIsPutToItsOrigin)
{
    ASSERT_EQ(Call(GFS_DATA_WRITE, 7, "hello"), 0);
    ASSERT_EQ(Call(GFS_DATA_CLOSE, 7), 0);
    master_.Ask({1007, 7, 100, 5, "dir/x", ""});
    const End end = master_.Wait(100);
    EXPECT_EQ(end.error, 0) << end.text;
    EXPECT_NE(end.version, "");
    EXPECT_EQ(Content("dir/x"), "hello");
}

TEST_F(Uploads, WhatAWriterThatIsGoneDidNotReportIsCutOff)
{
    ASSERT_EQ(Call(GFS_DATA_WRITE, 7, "hello, and more"), 0);
    master_.Ask({1007, 7, 100, 5, "x", ""});
    const End end = master_.Wait(100);
    EXPECT_EQ(end.error, 0) << end.text;
    EXPECT_EQ(Content("x"), "hello");
    EXPECT_EQ(Call(GFS_DATA_WRITE, 7, "again"), GFS_EPRECONDITION);
}

TEST_F(Uploads, AFileThatIsShorterThanItsWriterSaidIsLostThere)
{
    ASSERT_EQ(Call(GFS_DATA_WRITE, 7, "hello"), 0);
    ASSERT_EQ(Call(GFS_DATA_CLOSE, 7), 0);
    master_.Ask({1007, 7, 100, 9, "x", ""});
    EXPECT_EQ(master_.Wait(100).error, GFS_ESTALE);
    EXPECT_FALSE(std::filesystem::exists(dir_ + "/origin/x"));
}

TEST_F(Uploads, TheMastersHearWhyOneFails)
{
    std::ofstream(dir_ + "/origin/x") << "somebody else's";
    ASSERT_EQ(Call(GFS_DATA_WRITE, 7, "hello"), 0);
    ASSERT_EQ(Call(GFS_DATA_CLOSE, 7), 0);
    master_.Ask({1007, 7, 100, 5, "x", ""});
    EXPECT_EQ(master_.Wait(100).error, GFS_EEXIST);
    EXPECT_EQ(Content("x"), "somebody else's");
    master_.Ask({1008, 8, 101, 5, "y", ""});
    EXPECT_EQ(master_.Wait(101).error, GFS_ESTALE) << "there is no such file";
}

TEST_F(Uploads, TheMastersHearOfWrittenFilesUntilTheySayThatOneMayGo)
{
    ASSERT_EQ(Call(GFS_DATA_WRITE, 7, "hello"), 0);
    ASSERT_EQ(Call(GFS_DATA_WRITE, 8, "hello"), 0);
    EXPECT_TRUE(Eventually([&] { return master_.Has(7) && master_.Has(8); }));
    master_.Drop(7);
    EXPECT_TRUE(Eventually([&] { return !master_.Has(7); }));
    EXPECT_TRUE(master_.Has(8));
}

TEST_F(Uploads, ADropSparesAnotherInodesFileUnderTheSameWriterNumber)
{
    ASSERT_EQ(Call(GFS_DATA_WRITE, 7, "hello"), 0);
    ASSERT_EQ(Ask(worker_, GFS_DATA_WRITE, 7, "other", 0, 0, 2000).header.status, 0);
    master_.Drop(7, 2007);
    master_.Keep(99); // returns after two heartbeats
    EXPECT_EQ(Ask(worker_, GFS_DATA_READ, 7, "", 5, 0, 2000).header.status, GFS_ESTALE);
    EXPECT_EQ(Ask(worker_, GFS_DATA_READ, 7, "", 5).body, "hello");
}

TEST_F(Uploads, TwoFilesWithOneWriterNumberAreUploadedTogether)
{
    ASSERT_EQ(Call(GFS_DATA_WRITE, 7, "hello"), 0);
    ASSERT_EQ(Ask(worker_, GFS_DATA_WRITE, 7, "other", 0, 0, 2000).header.status, 0);
    master_.Ask({1007, 7, 100, 5, "x", ""});
    master_.Ask({2007, 7, 101, 5, "y", ""});
    EXPECT_EQ(master_.Wait(100).error, 0);
    EXPECT_EQ(master_.Wait(101).error, 0);
    EXPECT_EQ(Content("x"), "hello");
    EXPECT_EQ(Content("y"), "other");
}

TEST_F(Uploads, AnotherInodesFileUnderTheSameWriterNumberIsNotUploaded)
{
    ASSERT_EQ(Call(GFS_DATA_WRITE, 7, "hello"), 0);
    ASSERT_EQ(Call(GFS_DATA_CLOSE, 7), 0);
    master_.Ask({2007, 7, 100, 5, "x", ""});
    EXPECT_EQ(master_.Wait(100).error, GFS_ESTALE);
    EXPECT_EQ(Content("x"), "");
}

TEST_F(Uploads, MostHeartbeatsLeaveAReleasedFileOut)
{
    ASSERT_EQ(Call(GFS_DATA_WRITE, 7, "hello"), 0);
    ASSERT_EQ(Call(GFS_DATA_WRITE, 8, "hello"), 0);
    EXPECT_TRUE(Eventually([&] { return master_.Has(7) && master_.Has(8); }));
    master_.Release(7);
    EXPECT_TRUE(Eventually([&] { return !master_.Has(7); }));
    EXPECT_TRUE(master_.Has(8));
    EXPECT_EQ(Ask(worker_, GFS_DATA_READ, 7, "", 5).body, "hello");
}

TEST_F(Uploads, AnOrphanIsNotCut)
{
    ASSERT_EQ(Call(GFS_DATA_WRITE, 7, "hello"), 0);
    master_.Orphan(7);
    ASSERT_TRUE(Eventually([&] { return master_.IsOrphan(7); }));
    master_.Ask({1007, 7, 100, 2, "x", ""});
    EXPECT_EQ(master_.Wait(100).error, GFS_EPRECONDITION);
    master_.Keep(99); // returns after two heartbeats
    EXPECT_EQ(master_.Length(7), 5u);
}

TEST_F(Uploads, NoLeaderCutsAFileBelowTheLengthInItsLabel)
{
    ASSERT_EQ(Call(GFS_DATA_WRITE, 7, "hello"), 0);
    master_.Label("w", 7, GFS_LABEL_CLOSED, 5);
    master_.Ask({1007, 7, 100, 2, "x", ""});
    EXPECT_EQ(master_.Wait(100).error, GFS_EPRECONDITION);
    EXPECT_EQ(Ask(worker_, GFS_DATA_READ, 7, "", 5).body, "hello");
}

TEST_F(Uploads, AnUploadCutsALabelledFileOnceItsLabelSaysClosed)
{
    ASSERT_EQ(Call(GFS_DATA_WRITE, 7, "hello, and more"), 0);
    master_.Label("w", 7, 0);
    master_.Ask({1007, 7, 100, 5, "x", ""});
    EXPECT_EQ(master_.Wait(100).error, GFS_EPRECONDITION);
    EXPECT_EQ(Ask(worker_, GFS_DATA_READ, 7, "", 15).body, "hello, and more");
    master_.Label("w", 7, GFS_LABEL_CLOSED, 5);
    master_.Ask({1007, 7, 101, 5, "x", ""});
    EXPECT_EQ(master_.Wait(101).error, 0);
    EXPECT_EQ(Content("x"), "hello");
}

TEST_F(Uploads, WhatAClosedFileHasBeyondItsLengthGoes)
{
    ASSERT_EQ(Call(GFS_DATA_WRITE, 7, "hello, and more"), 0);
    ASSERT_EQ(Call(GFS_DATA_WRITE, 8, "hello"), 0);
    EXPECT_TRUE(Eventually([&] { return master_.Length(7) == 15; }));
    master_.Cut(7, 5);
    EXPECT_TRUE(Eventually([&] { return master_.Length(7) == 5; }));
    EXPECT_EQ(Call(GFS_DATA_WRITE, 7, "again"), GFS_EPRECONDITION) << "its writer is gone for good";
    EXPECT_EQ(Ask(worker_, GFS_DATA_READ, 7, "", 5).body, "hello");
    EXPECT_EQ(master_.Length(8), 5u);
}

// A bucket that answers a PUT when it is told to.
class SlowBucket : public Uploads
{
  protected:
    SlowBucket() : Uploads("s3://b/d/")
    {
    }
    void SetUp() override
    {
        master_.endpoint = server_.Url("");
        Uploads::SetUp();
    }
    std::string Answer(const FakeRequest &r)
    {
        if (r.method != "PUT") {
            return FakeServer::Answer("404 Not Found", "", "");
        }
        puts_++;
        EXPECT_TRUE(Eventually([&] { return answers_.load(); }));
        return FakeServer::Answer("200 OK", "ETag: \"v\"\r\n", "");
    }
    std::atomic<int> puts_{0};
    std::atomic<bool> answers_{false};
    FakeServer server_{[this](const FakeRequest &r) { return Answer(r); }};
};

TEST_F(SlowBucket, AWorkerLeavesWhenItsUploadsHaveEnded)
{
    ASSERT_EQ(Call(GFS_DATA_WRITE, 7, "hello"), 0);
    ASSERT_EQ(Call(GFS_DATA_CLOSE, 7), 0);
    master_.Ask({1007, 7, 100, 5, "x", ""});
    ASSERT_TRUE(Eventually([&] { return puts_ == 1; }));
    std::thread stop([this] { gfs_worker_stop(worker_); });
    answers_ = true;
    stop.join();
    worker_ = nullptr;
    EXPECT_EQ(master_.Wait(100).error, 0);
    EXPECT_EQ(master_.OpenWhenLeft(), 0);
}

TEST_F(SlowBucket, ManySmallFilesAreOnTheirWayAtTheSameTime)
{
    for (uint64_t i = 1; i <= 40; i++) {
        ASSERT_EQ(Call(GFS_DATA_WRITE, i, "hello"), 0);
        ASSERT_EQ(Call(GFS_DATA_CLOSE, i), 0);
        master_.Ask({1000 + i, i, 100 + i, 5, "x" + std::to_string(i), ""});
    }
    EXPECT_TRUE(Eventually([&] { return puts_ == 40; })) << puts_;
    answers_ = true;
    for (uint64_t i = 1; i <= 40; i++) {
        EXPECT_EQ(master_.Wait(100 + i).error, 0);
    }
}

// ---- copies ----

class Copies : public TwoWorkers
{
  protected:
    bool IsInDoubt(uint64_t file, uint64_t offset = 0)
    {
        const std::string answer = Ask(worker_, GFS_DATA_STAT, file, "", 0, offset).body;
        gfs_data_written state = {};

        EXPECT_EQ(answer.copy(reinterpret_cast<char *>(&state), sizeof(state)), sizeof(state));
        return (state.flags & GFS_DATA_REBOOTED) != 0;
    }

    void Damage()
    {
        for (const auto &file : std::filesystem::recursive_directory_iterator(dir_)) {
            if (file.is_regular_file() &&
                file.path().string().find("/written/") != std::string::npos) {
                std::fstream(file.path()).seekp(-1, std::ios::end) << '!';
            }
        }
    }
};

TEST_F(Copies, AWorkerTakesAClosedFileOver)
{
    const std::string data = "begin" + std::string(3 << 20, '\0') + "end";
    ASSERT_EQ(Call(GFS_DATA_WRITE, 7, data), 0);
    ASSERT_EQ(Call(GFS_DATA_CLOSE, 7), 0);
    master_.Copy(7, data.size(), Address());
    ASSERT_EQ(master_.WaitForCopy(), 0);
    EXPECT_EQ(Ask(other_, GFS_DATA_READ, 7, "", static_cast<uint32_t>(data.size())).body, data);
}

TEST_F(Copies, AReplicaThatDoesNotFitEvictsNothingAndHolesNeedNoRoom)
{
    const std::string full(1 << 20, 'x');
    DataClient reader(gfs_worker_data_port(other_));
    DataClient::Target cached;

    for (uint64_t i = 0; i < 7; i++) {
        ASSERT_EQ(Ask(worker_, GFS_DATA_WRITE, 7, full, 0, i << 20).header.status, 0);
    }
    ASSERT_EQ(Call(GFS_DATA_CLOSE, 7), 0);
    for (uint64_t i = 0; i < 4; i++) {
        ASSERT_EQ(Ask(other_, GFS_DATA_WRITE, 8, full, 0, i << 20).header.status, 0);
    }
    std::ofstream(dir_ + "/origin/cached") << full << full;
    const timespec times[2] = {{1, 0}, {1, 0}};
    ASSERT_EQ(utimensat(AT_FDCWD, (dir_ + "/origin/cached").c_str(), times, 0), 0);
    cached.path = "cached";
    cached.version = "1.000000000-2097152";
    cached.exact = true;
    cached.mount_id = kMount;
    cached.file_length = 2 << 20;
    cached.length = 5;
    ASSERT_EQ(reader.Call(GFS_DATA_READ, 1, cached).body, "xxxxx");
    std::filesystem::remove(dir_ + "/origin/cached");

    master_.Copy(7, 7 << 20, Address());
    EXPECT_EQ(master_.WaitForCopy(), GFS_ENOSPC);
    EXPECT_EQ(reader.Call(GFS_DATA_READ, 2, cached).body, "xxxxx");

    ASSERT_EQ(Ask(worker_, GFS_DATA_WRITE, 9, "end", 0, 20 << 20).header.status, 0);
    ASSERT_EQ(Call(GFS_DATA_CLOSE, 9), 0);
    master_.Copy(9, (20 << 20) + 3, Address());
    EXPECT_EQ(master_.WaitForCopy(), 0);
}

TEST_F(Copies, AnotherInodesFileUnderTheSameWriterNumberStays)
{
    ASSERT_EQ(Ask(other_, GFS_DATA_WRITE, 7, "only", 0, 0, 2000).header.status, 0);
    ASSERT_EQ(Call(GFS_DATA_WRITE, 7, "later file"), 0);
    ASSERT_EQ(Call(GFS_DATA_CLOSE, 7), 0);
    master_.Copy(7, 10, Address());
    EXPECT_EQ(master_.WaitForCopy(), 0);
    EXPECT_EQ(Ask(other_, GFS_DATA_READ, 7, "", 10).body, "later file");
    EXPECT_EQ(Ask(other_, GFS_DATA_READ, 7, "", 4, 0, 2000).body, "only");
}

TEST_F(Copies, AReplicaWithHolesHasItsSourcesChecksum)
{
    const std::string data = "begin" + std::string(3 << 20, '\0');
    ASSERT_EQ(Call(GFS_DATA_WRITE, 7, data), 0);
    ASSERT_EQ(Call(GFS_DATA_CLOSE, 7), 0);
    master_.Copy(7, data.size(), Address());
    ASSERT_EQ(master_.WaitForCopy(), 0);

    const std::string answer = Ask(other_, GFS_DATA_STAT, 7, "").body;
    gfs_data_written state = {};
    ASSERT_EQ(answer.size(), sizeof(state));
    memcpy(&state, answer.data(), sizeof(state));
    EXPECT_EQ(state.crc, gfs_crc32c(0, data.data(), data.size()));
}

TEST_F(Copies, DamageIsNotPassedOn)
{
    ASSERT_EQ(Call(GFS_DATA_WRITE, 7, "hello"), 0);
    ASSERT_EQ(Call(GFS_DATA_CLOSE, 7), 0);
    Damage();
    master_.Copy(7, 5, Address());
    EXPECT_EQ(master_.WaitForCopy(), GFS_ECORRUPT);
    EXPECT_EQ(Ask(other_, GFS_DATA_READ, 7, "", 5).header.status, GFS_ESTALE);
}

TEST_F(Copies, ASourceDoubtsItsCopyOnlyIfItFindsTheDamageToo)
{
    ASSERT_EQ(Call(GFS_DATA_WRITE, 7, "hello"), 0);
    ASSERT_EQ(Call(GFS_DATA_CLOSE, 7), 0);
    Damage();
    ASSERT_EQ(Call(GFS_DATA_WRITE, 8, "sound"), 0);
    ASSERT_EQ(Call(GFS_DATA_CLOSE, 8), 0);
    ASSERT_EQ(Ask(worker_, GFS_DATA_READ, 8, "", 5).body, "sound"); // which seals it
    ASSERT_FALSE(IsInDoubt(8, GFS_DATA_SUSPECT));
    ASSERT_FALSE(IsInDoubt(7));

    master_.Copy(7, 5, Address());
    EXPECT_TRUE(Eventually([&] { return IsInDoubt(7); }));
    EXPECT_FALSE(IsInDoubt(8)) << "it was checked first";
}

TEST_F(Copies, DamageThatAnUploadFindsIsListed)
{
    ASSERT_EQ(Call(GFS_DATA_WRITE, 7, "hello"), 0);
    ASSERT_EQ(Call(GFS_DATA_CLOSE, 7), 0);
    Damage();
    master_.Ask({1007, 7, 100, 5, "x", ""});
    EXPECT_EQ(master_.Wait(100).error, GFS_ECORRUPT);
    EXPECT_TRUE(Eventually([&] { return master_.IsDamaged(7); }));
}

TEST_F(Copies, AGoodCopyFromBeforeOutlivesADamagedSource)
{
    ASSERT_EQ(Call(GFS_DATA_WRITE, 7, "hello"), 0);
    ASSERT_EQ(Call(GFS_DATA_CLOSE, 7), 0);
    Damage();
    ASSERT_EQ(Ask(other_, GFS_DATA_WRITE, 7, "hello").header.status, 0);
    master_.Copy(7, 5, Address());
    EXPECT_EQ(master_.WaitForCopy(), GFS_ECORRUPT);
    EXPECT_EQ(Ask(other_, GFS_DATA_READ, 7, "", 5).body, "hello");
}

TEST_F(Copies, TheSecondSourceServesWhenTheFirstIsDamaged)
{
    ASSERT_EQ(Call(GFS_DATA_WRITE, 7, "hello"), 0);
    ASSERT_EQ(Call(GFS_DATA_CLOSE, 7), 0);
    Damage();
    gfs_metrics *metrics = gfs_metrics_new();
    gfs_worker *third = Start("w3", metrics);
    EXPECT_EQ(Ask(third, GFS_DATA_WRITE, 7, "hello").header.status, 0);
    master_.Copy(7, 5, Address(), "127.0.0.1:" + std::to_string(gfs_worker_data_port(third)));
    EXPECT_EQ(master_.WaitForCopy(), 0);
    EXPECT_EQ(Ask(other_, GFS_DATA_READ, 7, "", 5).body, "hello");
    gfs_worker_stop(third);
    gfs_metrics_free(metrics);
}

TEST_F(Copies, AHoldersShortCopyIsMendedInPlace)
{
    const std::string data = "synced" + std::string(3 << 20, '\0');
    ASSERT_EQ(Call(GFS_DATA_WRITE, 7, data), 0);
    ASSERT_EQ(Call(GFS_DATA_CLOSE, 7), 0);
    ASSERT_EQ(Ask(other_, GFS_DATA_WRITE, 7, "synced").header.status, 0);
    master_.Label("w2", 7, GFS_LABEL_CLOSED, data.size());
    for (const auto &entry : std::filesystem::recursive_directory_iterator(dir_ + "/cache-w2")) {
        if (entry.path().filename() == "7-3ef") { // file id and inode id
            std::filesystem::create_hard_link(entry.path(), dir_ + "/before");
        }
    }
    master_.Copy(7, data.size(), Address());
    ASSERT_EQ(master_.WaitForCopy(), 0);
    EXPECT_EQ(std::filesystem::hard_link_count(dir_ + "/before"), 2U);
    EXPECT_EQ(Ask(other_, GFS_DATA_READ, 7, "", static_cast<uint32_t>(data.size())).body, data);
}

// Passes bytes between two sockets until `source` has sent `limit`.
bool Relay(int reader, int source, size_t limit)
{
    pollfd ends[] = {{reader, POLLIN, 0}, {source, POLLIN, 0}};
    char bytes[4096];

    for (size_t sent = 0; sent < limit;) {
        if (poll(ends, 2, 60000) <= 0) {
            return false;
        }
        const int from = ends[0].revents != 0 ? 0 : 1;
        const ssize_t n = read(ends[from].fd, bytes, sizeof(bytes));
        if (n <= 0 || send(ends[1 - from].fd, bytes, static_cast<size_t>(n), MSG_NOSIGNAL) != n) {
            return false;
        }
        sent += from == 1 ? static_cast<size_t>(n) : 0;
    }
    return true;
}

// std::filesystem::copy refuses the worker's socket.
void CopyFiles(const std::filesystem::path &from, const std::filesystem::path &to)
{
    for (const auto &entry : std::filesystem::recursive_directory_iterator(from)) {
        if (entry.is_regular_file()) {
            const std::filesystem::path copy = to / entry.path().lexically_relative(from);

            std::filesystem::create_directories(copy.parent_path());
            std::filesystem::copy_file(entry.path(), copy);
        }
    }
}

TEST_F(Copies, AWorkerThatWasKilledDuringACopyServesNoneOfIt)
{
    const std::string data(3 << 20, 'x');
    ASSERT_EQ(Call(GFS_DATA_WRITE, 7, data), 0);
    ASSERT_EQ(Call(GFS_DATA_CLOSE, 7), 0);

    uint16_t port = 0;
    const int listener = Listen(&port);
    master_.Copy(7, data.size(), "127.0.0.1:" + std::to_string(port));
    const int reader = accept4(listener, nullptr, nullptr, SOCK_CLOEXEC);
    const int source = Connect(gfs_worker_data_port(worker_));
    EXPECT_TRUE(Relay(reader, source, data.size() / 2));
    // The first chunk is stored, and the worker waits for the second: this is what a kill leaves.
    CopyFiles(dir_ + "/cache-w2", dir_ + "/cache-killed");
    for (const int fd : {listener, reader, source}) {
        close(fd);
    }

    gfs_metrics *metrics = gfs_metrics_new();
    gfs_worker *restarted = Start("killed", metrics);
    EXPECT_EQ(Ask(restarted, GFS_DATA_READ, 7, "", 5).header.status, GFS_EIO);
    gfs_worker_stop(restarted);
    gfs_metrics_free(metrics);
}

TEST_F(Copies, ADelayedWriteDoesNotChangeAReplica)
{
    ASSERT_EQ(Call(GFS_DATA_WRITE, 7, "new"), 0);
    ASSERT_EQ(Call(GFS_DATA_CLOSE, 7), 0);
    master_.Copy(7, 3, Address());
    ASSERT_EQ(master_.WaitForCopy(), 0);
    EXPECT_EQ(Ask(other_, GFS_DATA_WRITE, 7, "old").header.status, GFS_EPRECONDITION);
}

TEST_F(Copies, NothingIsTakenFromAStrangerAtAWorkersAddress)
{
    ASSERT_EQ(Call(GFS_DATA_WRITE, 7, "false"), 0);
    ASSERT_EQ(Call(GFS_DATA_CLOSE, 7), 0);
    master_.NameAnother();
    master_.Copy(7, 5, Address());
    EXPECT_EQ(master_.WaitForCopy(), GFS_EUNAVAIL);
}

TEST_F(Copies, WhatIsThereFromBeforeIsReplaced)
{
    ASSERT_EQ(Call(GFS_DATA_WRITE, 7, "new"), 0);
    ASSERT_EQ(Call(GFS_DATA_CLOSE, 7), 0);
    ASSERT_EQ(Ask(other_, GFS_DATA_WRITE, 7, "old").header.status, 0);
    ASSERT_EQ(Ask(other_, GFS_DATA_CLOSE, 7, "").header.status, 0);
    master_.Copy(7, 3, Address());
    ASSERT_EQ(master_.WaitForCopy(), 0);
    EXPECT_EQ(Ask(other_, GFS_DATA_READ, 7, "", 3).body, "new");
}

TEST_F(Copies, WhatIsThereFromBeforeStaysIfTheSourceLacksTheFile)
{
    ASSERT_EQ(Ask(other_, GFS_DATA_WRITE, 7, "old").header.status, 0);
    master_.Copy(7, 3, Address());
    ASSERT_EQ(master_.WaitForCopy(), GFS_ESTALE);
    EXPECT_EQ(Ask(other_, GFS_DATA_READ, 7, "", 3).body, "old");
}

// "w2" has a longer copy than the journal knows, with these flags in its label.
class LongerCopy : public TwoWorkers, public testing::WithParamInterface<uint32_t>
{
};

TEST_P(LongerCopy, IsNotReplaced)
{
    ASSERT_EQ(Call(GFS_DATA_WRITE, 7, "he"), 0);
    ASSERT_EQ(Call(GFS_DATA_CLOSE, 7), 0);
    ASSERT_EQ(Ask(other_, GFS_DATA_WRITE, 7, "hello").header.status, 0);
    master_.Label("w2", 7, GetParam(), 5);
    master_.Copy(7, 2, Address());
    EXPECT_EQ(master_.WaitForCopy(), GFS_EPRECONDITION);
    EXPECT_EQ(Ask(other_, GFS_DATA_READ, 7, "", 5).body, "hello");
}

INSTANTIATE_TEST_SUITE_P(Copies, LongerCopy,
                         testing::Values(0u, uint32_t{GFS_LABEL_CLOSED},
                                         uint32_t{GFS_LABEL_ORPHAN}));

TEST_F(Copies, AWritersClosedFileCountsWithoutASource)
{
    ASSERT_EQ(Ask(other_, GFS_DATA_WRITE, 7, "hello").header.status, 0);
    ASSERT_EQ(Ask(other_, GFS_DATA_CLOSE, 7, "").header.status, 0);
    master_.Label("w2", 7, GFS_LABEL_CLOSED, 5);
    master_.Copy(7, 5, Address());
    EXPECT_EQ(master_.WaitForCopy(), 0);
}

TEST_F(Copies, AWritersClosedFileThatHasLostPagesIsReplaced)
{
    for (gfs_worker *worker : {worker_, other_}) {
        ASSERT_EQ(Ask(worker, GFS_DATA_WRITE, 7, "hello").header.status, 0);
        ASSERT_EQ(Ask(worker, GFS_DATA_CLOSE, 7, "").header.status, 0);
    }
    master_.Label("w2", 7, GFS_LABEL_CLOSED, 5);
    for (const auto &entry : std::filesystem::recursive_directory_iterator(dir_ + "/cache-w2")) {
        if (entry.path().filename() == "7-3ef") { // file id and inode id
            std::fstream(entry.path()).seekp(-5, std::ios::end).write("\0\0\0\0\0", 5);
        }
    }
    ASSERT_FALSE(Ask(other_, GFS_DATA_READ, 7, "", 5).matches);
    master_.Copy(7, 5, Address());
    ASSERT_EQ(master_.WaitForCopy(), 0);
    EXPECT_EQ(Ask(other_, GFS_DATA_READ, 7, "", 5).body, "hello");
}

TEST_F(Copies, TheMastersHearWhenOneFails)
{
    master_.Copy(7, 3, Address());
    EXPECT_EQ(master_.WaitForCopy(), GFS_ESTALE) << "nobody has the file";
}

} // namespace
