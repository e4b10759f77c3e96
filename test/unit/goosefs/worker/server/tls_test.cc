// Whom the data port admits, and frames that wait in a TLS stream where epoll does not see them.
#include <memory>
#include <set>

#include "../server_fixture.h"
#include "support/certificates.h"
#include "support/eventually.h"

namespace
{

class ServerTls : public Server
{
  protected:
    void SetUp() override
    {
        static const char *const callers[] = {"client", nullptr};
        const gfs_tls_opts opts = {tls_dir_.c_str(), "worker", callers};
        Server::SetUp();
        ASSERT_EQ(gfs_tls_new(&opts, &server_config_.tls, &err_), 0) << err_.text;
    }
    void TearDown() override
    {
        Server::TearDown();
        gfs_tls_free(server_config_.tls);
    }

    static std::string WrittenFrame(uint16_t type, uint32_t id, uint64_t offset, uint32_t length,
                                    const std::string &data = "")
    {
        const gfs_write_ticket ticket = {1007, 7, 1, 1 << 30, 1, "dir/new", nullptr};
        const gfs_ticket_key key = DataClient::Key();
        uint8_t blob[GFS_TICKET_MAX];
        const auto n =
            static_cast<uint16_t>(gfs_write_ticket_sign(&key, &ticket, blob, sizeof(blob)));
        const gfs_data_target target = {offset, length, n,
                                        static_cast<uint16_t>(data.empty() ? 0 : GFS_DATA_CREATE)};
        return DataClient::Frame(
            type, id,
            std::string(reinterpret_cast<const char *>(&target), sizeof(target)) +
                std::string(reinterpret_cast<char *>(blob), n) + data);
    }

    Certificates certificates_;
    std::string tls_dir_ = certificates_.dir();
};

TEST_F(ServerTls, ReadsOfAnyLengthHaveTheRightBytes)
{
    Start();
    DataClient c(port_);
    ASSERT_TRUE(c.StartTls(tls_dir_));
    for (int cached = 0; cached < 2; cached++) {
        for (uint32_t length : {1u, 16384u, 200001u, GFS_DATA_READ_MAX}) {
            const auto answer = c.Call(GFS_DATA_READ, 1, Target(1, 2 * kExtent, 77, length));
            EXPECT_TRUE(answer.body == Expected(77, length)) << length;
        }
    }
}

TEST_F(ServerTls, MoreRequestsThanThePipelineTakesAreAllAnswered)
{
    constexpr uint32_t kRequests = 600;
    std::string frames;
    std::set<uint32_t> answered;
    for (uint32_t i = 0; i < kRequests; i++) {
        frames +=
            DataClient::Frame(GFS_DATA_READ, i, DataClient::Body(Target(1, kExtent, i, 40000)));
    }
    ASSERT_GT(frames.size(), 3 * GFS_DATA_BODY_MAX);
    Start();
    DataClient c(port_);
    ASSERT_TRUE(c.StartTls(tls_dir_));
    ASSERT_TRUE(c.Send(frames));
    for (uint32_t i = 0; i < kRequests; i++) {
        const auto answer = c.Receive();
        ASSERT_EQ(answer.body.size(), 40000u);
        EXPECT_EQ(answer.body.substr(0, 50), Expected(answer.header.id, 50));
        answered.insert(answer.header.id);
    }
    EXPECT_EQ(answered.size(), kRequests);
}

TEST_F(ServerTls, WritesThatAreSentAtOnceAreAllCarriedOut)
{
    const std::string data = Expected(0, 3 << 20);
    std::string frames;
    uint32_t n = 0;
    // The last frames are short, so that several arrive with one read of the socket.
    for (uint32_t at = 0, length = 1 << 20; at < data.size(); at += length, n++) {
        length = std::max<uint32_t>(static_cast<uint32_t>(data.size() - at) / 2, 1);
        frames += WrittenFrame(GFS_DATA_WRITE, n, at, length, data.substr(at, length));
    }
    Start();
    DataClient c(port_);
    ASSERT_TRUE(c.StartTls(tls_dir_));
    ASSERT_TRUE(c.Send(frames + WrittenFrame(GFS_DATA_READ, n, 0, 3 << 20)));
    for (uint32_t i = 0; i < n; i++) {
        const auto answer = c.Receive();
        ASSERT_TRUE(answer.ok);
        ASSERT_EQ(answer.header.status, 0) << answer.body;
    }
    EXPECT_TRUE(c.Receive().body == data);
}

TEST_F(ServerTls, PlainFramesAreServedOnlyAtTheUnixSocket)
{
    Start();
    DataClient remote(port_), local(socket_);
    const auto refusal = remote.Call(GFS_DATA_READ, 7, Target(1, 1000, 0, 10));
    EXPECT_EQ(refusal.header.status, GFS_EUNAVAIL);
    EXPECT_NE(refusal.body.find("requires TLS"), std::string::npos) << refusal.body;
    EXPECT_TRUE(remote.Closed());
    EXPECT_EQ(local.Call(GFS_DATA_READ, 7, Target(1, 1000, 0, 10)).body, Expected(0, 10));
}

TEST_F(ServerTls, ACertificateOfAnotherRoleGetsNoAnswer)
{
    Start();
    DataClient c(port_);
    c.StartTls(tls_dir_, "master");
    EXPECT_FALSE(c.Call(GFS_DATA_READ, 7, Target(1, 1000, 0, 10)).ok);
}

TEST_F(ServerTls, ACallerOfAnotherLevelIsToldBothLevels)
{
    Start();
    for (const int level : {1, GFS_PROTOCOL_LEVEL + 1}) {
        std::string frame = DataClient::Frame(GFS_DATA_READ, 7, "", 9);
        frame[3] = static_cast<char>('1' + level);
        DataClient c(port_);
        ASSERT_TRUE(level == 1 || c.StartTls(tls_dir_));
        ASSERT_TRUE(c.Send(frame));
        const auto answer = c.Receive();
        ASSERT_TRUE(answer.ok);
        EXPECT_EQ(memcmp(&answer.header, frame.data(), 4), 0);
        EXPECT_EQ(answer.header.status, GFS_EUNAVAIL);
        EXPECT_EQ(answer.header.id, 7u);
        EXPECT_TRUE(answer.body.starts_with("the worker has protocol level " +
                                            std::to_string(GFS_PROTOCOL_LEVEL) +
                                            ", and the caller level " + std::to_string(level)))
            << answer.body;
        EXPECT_TRUE(c.Closed());
    }
}

TEST_F(ServerTls, HandshakesThatStallOrAreNonsenseHoldNobodyUpAndEnd)
{
    std::vector<std::unique_ptr<DataClient>> callers;
    server_config_.connections_max = 100;
    server_config_.stall_ns = 12 * GFS_NS_PER_S;
    Start();
    for (size_t i = 0; i < 40; i++) { // more than the server has threads
        callers.push_back(std::make_unique<DataClient>(port_));
        ASSERT_TRUE(
            callers.back()->Send(std::string("\x16\x03\x01\x00\x10", 5) + std::string(i, 'x')));
    }
    DataClient c(port_);
    ASSERT_TRUE(c.StartTls(tls_dir_));
    EXPECT_EQ(c.Call(GFS_DATA_READ, 7, Target(1, 1000, 0, 10)).body, Expected(0, 10));
    EXPECT_TRUE(Eventually([&] { return gfsi_worker_server_connections(server_) == 1; }));
    EXPECT_EQ(c.Call(GFS_DATA_READ, 8, Target(1, 1000, 0, 10)).body, Expected(0, 10));
}

TEST_F(ServerTls, Http2InPlainTextIsStillGivenAway)
{
    std::atomic<int> adopted{-1};
    server_config_.adopt_arg = &adopted;
    server_config_.adopt = [](void *arg, int fd) {
        *static_cast<std::atomic<int> *>(arg) = fd;
        return 0;
    };
    Start();
    DataClient c(port_);
    ASSERT_TRUE(c.Send("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"));
    ASSERT_TRUE(Eventually([&] { return adopted >= 0; }));
    Stop();
    close(adopted);
}

} // namespace
