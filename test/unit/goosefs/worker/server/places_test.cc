// Who keeps a connection to the worker when more want one than there are places.
#include <atomic>
#include <memory>
#include <thread>

#include <fcntl.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/resource.h>

#include "../server_fixture.h"
#include "support/eventually.h"

namespace
{

class Places : public Server
{
  protected:
    bool Reads(DataClient &c)
    {
        return c.Request(GFS_DATA_READ, 1, Target(1, 1000, 0, 1000)) &&
               c.Receive().body == Expected(0, 1000);
    }

    bool Pings(DataClient &c)
    {
        return c.Send(DataClient::Frame(GFS_DATA_PING, 1, "")) && c.Receive().ok;
    }
};

// A byte of an answer, if one is here. False: the connection has ended.
bool TakeByte(const DataClient &c)
{
    pollfd end = {c.fd(), POLLRDHUP, 0};
    char byte;

    return poll(&end, 1, 0) == 0 && (recv(c.fd(), &byte, 1, MSG_DONTWAIT) > 0 || errno == EAGAIN);
}

// Opens connections from some addresses, asks for more than sockets hold, and takes a byte now and then.
// When one ends, it opens the next.
class SlowReaders
{
  public:
    SlowReaders(uint16_t port, const std::string &request, int hosts, int each)
        : port_(port), request_(request)
    {
        for (int i = 0; i < hosts * each; i++) {
            clients_.push_back(Open(i % hosts));
        }
        thread_ = std::thread([this, hosts] {
            while (!stop_) {
                for (size_t i = 0; i < clients_.size(); i++) {
                    if (!TakeByte(*clients_[i])) {
                        clients_[i] = Open(static_cast<int>(i) % hosts);
                        ended++;
                    }
                }
                rounds++;
                usleep(10000);
            }
        });
    }
    ~SlowReaders()
    {
        stop_ = true;
        thread_.join();
    }
    SlowReaders(const SlowReaders &) = delete;
    SlowReaders &operator=(const SlowReaders &) = delete;

    std::atomic<int> ended{0};
    std::atomic<int> rounds{0};

  private:
    std::unique_ptr<DataClient> Open(int host)
    {
        auto c = std::make_unique<DataClient>(port_, "127.0.1." + std::to_string(host + 1));
        const int little = 65536; // else this machine keeps what an attacker's would

        setsockopt(c->fd(), SOL_SOCKET, SO_RCVBUF, &little, sizeof(little));
        c->Send(request_);
        return c;
    }

    const uint16_t port_;
    const std::string request_;
    std::vector<std::unique_ptr<DataClient>> clients_;
    std::atomic<bool> stop_{false};
    std::thread thread_;
};

} // namespace

// One ticket is enough for this attack.
TEST_F(Places, SlowReadersOfFourHostsKeepNobodyOut)
{
    server_config_.connections_max = 64;
    Start();

    std::string request;
    DataClient early(port_);
    ASSERT_TRUE(Reads(early));
    ASSERT_EQ(0, early.Call(GFS_DATA_READ, 1, Target(2, kExtent, 0, 4 << 20)).header.status);
    for (uint32_t id = 0; id < 4; id++) {
        request +=
            DataClient::Frame(GFS_DATA_READ, id, DataClient::Body(Target(2, kExtent, 0, 4 << 20)));
    }

    SlowReaders slow(port_, request, 4, 40);
    ASSERT_TRUE(Eventually([&] { return slow.ended > 0 && slow.rounds > 2; }));
    std::vector<std::unique_ptr<DataClient>> kept;
    for (int i = 0; i < 8; i++) {
        kept.push_back(std::make_unique<DataClient>(port_));
        EXPECT_TRUE(Reads(*kept.back())) << i;
        DataClient local(socket_);
        EXPECT_TRUE(Reads(local)) << i;
    }

    const int before = slow.ended;
    ASSERT_TRUE(Eventually([&] { return slow.ended > before + 100; }));
    EXPECT_TRUE(Reads(early)) << "also a connection that was not used keeps its place";
    for (auto &c : kept) {
        EXPECT_TRUE(Reads(*c));
    }
    EXPECT_LE(gfsi_worker_server_connections(server_), server_config_.connections_max);
}

// The kernel would keep what was sent for as long as the client takes a byte now and then.
TEST_F(Places, WhatASlowReaderHasNotTakenGoesWithItsPlace)
{
    server_config_.connections_max = 2; // one is for the unix socket
    Start();

    const int little = 65536;
    DataClient slow(port_, "127.0.1.1");
    setsockopt(slow.fd(), SOL_SOCKET, SO_RCVBUF, &little, sizeof(little));
    for (uint32_t id = 0; id < 4; id++) {
        ASSERT_TRUE(slow.Request(GFS_DATA_READ, id, Target(2, kExtent, 0, 4 << 20)));
    }
    int unread = 0;
    ASSERT_TRUE(Eventually([&] { // no more comes
        int before = unread;
        usleep(20000);
        return ioctl(slow.fd(), FIONREAD, &unread) == 0 && unread > 0 && unread == before;
    }));
    EXPECT_TRUE(Eventually([&] {
        DataClient other(port_);
        return Reads(other) && !TakeByte(slow);
    }));
}

TEST_F(Places, ASlowReaderGetsAllWhileThereIsNoShortage)
{
    server_config_.connections_max = 1000; // also if the server is late to see the others close
    Start();

    const std::string request =
        DataClient::Frame(GFS_DATA_READ, 1, DataClient::Body(Target(2, kExtent, 0, 4 << 20)));
    DataClient slow(port_);
    ASSERT_TRUE(slow.Send(request));
    for (int i = 0; i < 100; i++) {
        DataClient other(port_);
        ASSERT_TRUE(Reads(other));
        ASSERT_TRUE(TakeByte(slow));
    }

    std::string rest(sizeof(gfs_data_header) + (4 << 20) - 100, '\0');
    EXPECT_EQ(static_cast<ssize_t>(rest.size()),
              recv(slow.fd(), rest.data(), rest.size(), MSG_WAITALL));
}

TEST_F(Places, SomeAreKeptForTheUnixSocket)
{
    server_config_.connections_max = 32; // 5 of them
    Start();

    std::vector<std::unique_ptr<DataClient>> remote, local;
    for (int i = 0; i < 32; i++) {
        remote.push_back(
            std::make_unique<DataClient>(port_, "127.0.1." + std::to_string(i % 4 + 1)));
        ASSERT_TRUE(Pings(*remote.back()));
    }
    EXPECT_EQ(27u, gfsi_worker_server_connections(server_));
    for (int i = 0; i < 5; i++) {
        local.push_back(std::make_unique<DataClient>(socket_));
        ASSERT_TRUE(Pings(*local.back()));
    }
    EXPECT_EQ(32u, gfsi_worker_server_connections(server_));
    remote.push_back(std::make_unique<DataClient>(port_));
    ASSERT_TRUE(Pings(*remote.back()));
    for (auto &c : local) {
        EXPECT_TRUE(Pings(*c));
    }
}

TEST_F(Places, WhoWaitsForTheOriginKeepsHisFromThoseWithAsMany)
{
    server_config_.connections_max = 5; // one is for the unix socket
    Start();
    origin_.CloseGate();

    std::vector<std::unique_ptr<DataClient>> busy;
    for (uint64_t id = 0; id < 4; id++) {
        busy.push_back(std::make_unique<DataClient>(port_));
        ASSERT_TRUE(busy.back()->Request(GFS_DATA_READ, id, Target(id + 1, 1000, 0, 1000)));
    }
    origin_.WaitForFetches(4);

    DataClient c(port_);

    EXPECT_TRUE(c.Closed()) << "all of this address have a request in progress";
    EXPECT_EQ(4u, gfsi_worker_server_connections(server_));
    DataClient local(socket_);
    EXPECT_TRUE(Pings(local));
    DataClient other(port_, "127.0.1.1");
    EXPECT_TRUE(Pings(other)) << "another host has none yet";
    origin_.OpenGate();

    int answered = 0;
    for (auto &client : busy) {
        answered += client->Receive().ok ? 1 : 0;
    }
    EXPECT_EQ(3, answered);
}

// Each leaves a request behind that holds memory and a descriptor until the origin has answered.
TEST_F(Places, AHostThatLeavesManyRequestsBehindGetsNoMore)
{
    server_config_.connections_max = 32;
    Start();
    origin_.CloseGate();

    const auto leave = [&](const char *from) {
        DataClient c(port_, from);
        return c.Request(GFS_DATA_READ, 1, Target(1, 1000, 0, 1000)) && Pings(c);
    };
    int n = 0;
    while (leave("127.0.1.1")) {
        ASSERT_LT(n++, 32);
    }
    EXPECT_TRUE(leave("127.0.1.2"));
    origin_.OpenGate();
    EXPECT_TRUE(Eventually([&] { return leave("127.0.1.1"); }));
}

TEST_F(Places, IdleConnectionsDoNotKeepAllDescriptors)
{
    constexpr int kSockets = 100;
    const std::string ping = DataClient::Frame(GFS_DATA_PING, 1, "");
    std::vector<int> sockets;
    sockaddr_in to = {};
    rlimit before;
    rlimit low;

    server_config_.connections_max = 10000;
    Start();
    to.sin_family = AF_INET;
    to.sin_port = htons(port_);
    to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    while (sockets.size() < kSockets) {
        sockets.push_back(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
    }
    ASSERT_EQ(0, getrlimit(RLIMIT_NOFILE, &before));
    low = before;
    low.rlim_cur = static_cast<rlim_t>(sockets.back()) + 20; // for the worker
    ASSERT_EQ(0, setrlimit(RLIMIT_NOFILE, &low));
    for (int fd : sockets) {
        EXPECT_EQ(0, connect(fd, reinterpret_cast<sockaddr *>(&to), sizeof(to)));
    }

    timeval patience = {30, 0};
    char byte;

    setsockopt(sockets.back(), SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof(patience));
    EXPECT_EQ(static_cast<ssize_t>(ping.size()),
              send(sockets.back(), ping.data(), ping.size(), MSG_NOSIGNAL));
    EXPECT_EQ(1, recv(sockets.back(), &byte, 1, 0));
    setrlimit(RLIMIT_NOFILE, &before);
    for (int fd : sockets) {
        close(fd);
    }
}

TEST_F(Places, TheLongestIdleConnectionMakesRoomForANewOne)
{
    Start();
    std::vector<std::unique_ptr<DataClient>> clients;
    for (int i = 0; i < 100; i++) {
        clients.push_back(std::make_unique<DataClient>(port_));
        // After its first second, a connection needs more than pings to outweigh a new one.
        ASSERT_TRUE(clients[0]->Request(GFS_DATA_READ, 1, Target(1, 65536, 0, 65536)));
        ASSERT_EQ(65536u, clients[0]->Receive().body.size()) << "it is used all the time";
        ASSERT_TRUE(clients.back()->Send(DataClient::Frame(GFS_DATA_PING, 1, "")));
        ASSERT_TRUE(clients.back()->Receive().ok) << i;
    }
    EXPECT_LE(gfsi_worker_server_connections(server_), server_config_.connections_max);
    EXPECT_TRUE(clients[1]->Closed());
}
