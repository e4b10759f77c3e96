// What clients have written is read without the origin, once that has it: from its worker, and by others from there.
#include <arpa/inet.h>
#include <sys/socket.h>
#include <unistd.h>

#include <atomic>
#include <thread>

#include "../uploads_fixture.h"

namespace
{

constexpr size_t kMiB = 1 << 20;

class Clean : public TwoWorkers
{
  protected:
    // The origin has it under "x", and is empty from then on.
    void WriteAndLose(uint64_t writer, const std::string &data)
    {
        WriteAndUpload(writer, data);
        std::filesystem::remove(dir_ + "/origin/x");
    }
    void WriteAndUpload(uint64_t writer, const std::string &data)
    {
        for (size_t at = 0; at < data.size(); at += kMiB) {
            ASSERT_EQ(Write(writer, at, data.substr(at, kMiB)), 0);
        }
        ASSERT_EQ(Call(GFS_DATA_CLOSE, writer), 0);
        master_.Ask({writer + 1000, writer, 100 + writer, data.size(), "x", "", kVersion});
        const End end = master_.Wait(100 + writer);
        ASSERT_EQ(end.error, 0) << end.text;
        version_ = end.version;
    }
    int Write(uint64_t writer, uint64_t offset, const std::string &data)
    {
        return Ask(worker_, GFS_DATA_WRITE, writer, data, 0, offset).header.status;
    }
    // As the masters sign it when the origin has the file.
    DataClient::Target Target(uint64_t writer, const std::string &data) const
    {
        DataClient::Target t;
        t.inode_id = writer + 1000;
        t.version_id = kVersion;
        t.file_length = data.size();
        t.length = static_cast<uint32_t>(data.size());
        t.mount_id = kMount;
        t.path = "x";
        t.version = version_;
        t.exact = true;
        t.warm = true;
        return t;
    }
    static bool Reads(gfs_worker *worker, const DataClient::Target &t, const std::string &data)
    {
        DataClient c(gfs_worker_data_port(worker));
        const DataClient::Answer answer = c.Call(GFS_DATA_READ, 1, t);
        EXPECT_EQ(answer.header.status, 0) << answer.body;
        return answer.header.status == 0 && answer.body == data;
    }
    static std::string Noise(size_t n)
    {
        std::string data(n, '\0');
        uint32_t x = 1;
        for (char &c : data) {
            x = x * 1664525 + 1013904223;
            c = static_cast<char>(x >> 24);
        }
        return data;
    }
    static constexpr uint64_t kVersion = 55;
    std::string version_;
};

TEST_F(Clean, WhatWasUploadedIsReadWithoutTheOrigin)
{
    const std::string large = Noise(2 * kMiB + 5);
    WriteAndLose(7, large);
    EXPECT_TRUE(Reads(worker_, Target(7, large), large));
    EXPECT_TRUE(Eventually([&] { return master_.Cached(1007) == large.size(); }));
    WriteAndLose(8, "hello");
    EXPECT_TRUE(Reads(worker_, Target(8, "hello"), "hello"));
    EXPECT_TRUE(Eventually([&] { return master_.Cached(1008) == 5; }));
}

TEST_F(Clean, AnotherWorkerReadsItFromThere)
{
    for (const std::string &data : {Noise(2 * kMiB + 5), std::string("hello")}) {
        const uint64_t writer = data.size();
        WriteAndLose(writer, data);
        master_.Found(Address(), Target(writer, data));
        EXPECT_TRUE(Reads(other_, Target(writer, data), data));
        EXPECT_TRUE(Reads(other_, Target(writer, data), data)) << "from its own cache";
    }
}

// The peer would cache them under the former version.
TEST_F(Clean, APeerGetsNoBytesThatAreWrittenInPlaceDuringItsRead)
{
    const std::string data = Noise(4 * kMiB);
    WriteAndLose(7, data);
    DataClient::Target t = Target(7, data);
    t.flags = GFS_DATA_HERE | GFS_DATA_VERIFY;
    DataClient peer(gfs_worker_data_port(worker_));
    peer.Request(GFS_DATA_READ, 1, t);
    char first = 0;
    ASSERT_EQ(recv(peer.fd(), &first, 1, MSG_PEEK), 1);

    for (const auto &file : std::filesystem::recursive_directory_iterator(dir_)) {
        if (file.is_regular_file() && file.path().string().find("/written/") != std::string::npos) {
            std::fstream(file.path()).seekp(-1, std::ios::end) << static_cast<char>(~data.back());
        }
    }
    EXPECT_TRUE(peer.Receive().body == data);
}

TEST_F(Clean, NothingIsReadFromAStrangerAtAnotherWorkersAddress)
{
    WriteAndLose(7, "false");
    master_.NameAnother();
    master_.Found(Address(), Target(7, "false"));
    DataClient c(gfs_worker_data_port(other_));
    EXPECT_LT(c.Call(GFS_DATA_READ, 1, Target(7, "false")).header.status, 0);
}

TEST_F(Clean, AWorkerThatIsAwayOrHasItNoMoreCostsNoError)
{
    const std::string data = Noise(2 * kMiB);
    WriteAndUpload(7, data);
    master_.Found("127.0.0.1:1", Target(7, data));
    EXPECT_TRUE(Reads(other_, Target(7, data), data));

    std::filesystem::remove(dir_ + "/origin/x");
    WriteAndUpload(8, data);
    master_.Found(Address(), Target(9, data)); // which it does not have
    EXPECT_TRUE(Reads(other_, Target(8, data), data));
}

// Sends a byte of its answer from time to time, and never all of it.
class Slow
{
  public:
    Slow()
    {
        sockaddr_in sin = {};
        socklen_t len = sizeof(sin);
        sin.sin_family = AF_INET;
        sin.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
        EXPECT_EQ(bind(fd_, reinterpret_cast<sockaddr *>(&sin), sizeof(sin)), 0);
        EXPECT_EQ(listen(fd_, 16), 0);
        EXPECT_EQ(getsockname(fd_, reinterpret_cast<sockaddr *>(&sin), &len), 0);
        address = "127.0.0.1:" + std::to_string(ntohs(sin.sin_port));
        thread_ = std::thread([this] {
            for (int fd; (fd = accept(fd_, nullptr, nullptr)) >= 0; close(fd)) {
                connections++;
                while (send(fd, "", 1, MSG_NOSIGNAL) == 1) {
                    std::this_thread::sleep_for(std::chrono::milliseconds(200));
                }
            }
        });
    }
    ~Slow()
    {
        shutdown(fd_, SHUT_RDWR);
        thread_.join();
        close(fd_);
    }
    std::string address;
    std::atomic<int> connections{0};

  private:
    int fd_ = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    std::thread thread_;
};

TEST_F(Clean, ASlowWorkerIsLeftAloneAfterTheFirstRead)
{
    const std::string data = Noise(2 * kMiB);
    Slow slow;
    for (uint64_t writer : {7, 8, 9}) {
        WriteAndUpload(writer, data);
        master_.Found(slow.address, Target(writer, data));
        EXPECT_TRUE(Reads(other_, Target(writer, data), data));
        std::filesystem::remove(dir_ + "/origin/x");
    }
    EXPECT_EQ(slow.connections, 1);
}

TEST_F(Clean, AWorkerThatIsAskedByAnotherOneFetchesNothing)
{
    const std::string data = Noise(2 * kMiB);
    WriteAndUpload(7, data);
    DataClient::Target t = Target(7, data);
    t.flags = GFS_DATA_HERE;
    DataClient c(gfs_worker_data_port(other_));
    EXPECT_EQ(c.Call(GFS_DATA_READ, 1, t).header.status, GFS_EPRECONDITION);
    t.flags = 0;
    EXPECT_TRUE(c.Call(GFS_DATA_READ, 1, t).body == data);
    t.flags = GFS_DATA_HERE;
    EXPECT_TRUE(c.Call(GFS_DATA_READ, 1, t).body == data);
}

TEST_F(Clean, AFileMakesRoomWhenTheMastersSayThatTheOriginHasItAndNotBefore)
{
    const std::string data = Noise(7 * kMiB); // of 10
    WriteAndUpload(7, data);
    EXPECT_EQ(Write(8, 0, "begin"), 0);
    EXPECT_EQ(Write(8, 4 * kMiB, std::string(kMiB, 'x')), 0);
    EXPECT_EQ(Write(8, 5 * kMiB, std::string(kMiB, 'x')), 0);
    // Right after the upload the writer is asked to wait; without the masters' word that ends.
    EXPECT_EQ(Write(8, 6 * kMiB, std::string(kMiB, 'x')), GFS_EBUSY);
    EXPECT_TRUE(
        Eventually([&] { return Write(8, 6 * kMiB, std::string(kMiB, 'x')) == GFS_ENOSPC; }));
    master_.Keep(7);
    // The room is free when the last thread has let go of the file. A client repeats the write, too.
    EXPECT_TRUE(Eventually([&] { return Write(8, 6 * kMiB, std::string(kMiB, 'x')) == 0; }));
    EXPECT_TRUE(Eventually([&] { return !master_.Has(7) && master_.Cached(1007) == 0; }));
    DataClient::Target t = Target(7, data);
    t.length = kMiB;
    EXPECT_TRUE(Reads(worker_, t, data.substr(0, kMiB))) << "from the origin";
}

TEST_F(Clean, AClientOnTheSameMachineGetsADescriptor)
{
    const std::string data = Noise(2 * kMiB);
    WriteAndLose(7, data);
    DataClient::Target t = Target(7, data);
    t.offset = 5;
    t.length = kMiB;
    t.flags = GFS_DATA_BY_FILE;
    DataClient c(dir_ + "/cache-w/goosefsworker/data.sock");
    const DataClient::Answer answer = c.Call(GFS_DATA_READ, 1, t);
    ASSERT_EQ(answer.header.status, 0);
    ASSERT_GE(answer.fd, 0);
    gfs_data_place place;
    ASSERT_EQ(answer.body.size(), sizeof(place));
    memcpy(&place, answer.body.data(), sizeof(place));
    std::string got(kMiB, '\0');
    EXPECT_EQ(pread(answer.fd, &got[0], kMiB, static_cast<off_t>(place.offset)), kMiB);
    EXPECT_TRUE(got == data.substr(5, kMiB));
    EXPECT_LT(write(answer.fd, "x", 1), 0);
    close(answer.fd);
}

TEST_F(Clean, WhatNobodyHasReadMakesRoomForWhatIsWrittenNext)
{
    const std::string data = Noise(2 * kMiB), next = Noise(3 * kMiB);
    WriteAndUpload(6, data);
    EXPECT_TRUE(Reads(worker_, Target(6, data), data));
    master_.Keep(6);
    std::filesystem::remove(dir_ + "/origin/x");
    WriteAndUpload(7, next);
    master_.Keep(7);
    for (uint64_t at = 0; at < 4; at++) { // above 80 % of 10 MiB
        EXPECT_EQ(Write(8, at * kMiB, std::string(kMiB, 'x')), 0);
    }
    EXPECT_TRUE(Eventually([&] { return master_.Cached(1007) == 0; }));
    EXPECT_EQ(master_.Cached(1006), data.size());
}

TEST_F(Clean, AWorkerThatIsStartedAnewStillHasIt)
{
    const std::string data = Noise(2 * kMiB);
    WriteAndLose(7, data);
    master_.Keep(7);
    gfs_worker_stop(worker_);
    worker_ = Start("w", metrics_);
    ASSERT_NE(worker_, nullptr);
    EXPECT_TRUE(Eventually([&] { return master_.Cached(1007) == data.size(); }));
    EXPECT_TRUE(Reads(worker_, Target(7, data), data));
}

TEST_F(Clean, WhatIsDroppedComesFromTheOriginAgain)
{
    const std::string data = Noise(2 * kMiB);
    WriteAndUpload(7, data);
    master_.Keep(7);
    EXPECT_TRUE(Reads(worker_, Target(7, data), data));
    master_.Drop(7);
    EXPECT_TRUE(Eventually([&] { return !master_.Has(7) && master_.Cached(1007) == 0; }));
    EXPECT_TRUE(Reads(worker_, Target(7, data), data));
}

} // namespace
