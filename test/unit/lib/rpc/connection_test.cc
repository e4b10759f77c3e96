// Channels whose server takes its time, as a master does when all clients of a cluster come at once.
#include <poll.h>

#include <atomic>
#include <memory>
#include <thread>
#include <vector>

#include "support/eventually.h"
#include "support/net.h"
#include "unit/lib/rpc/echo.h"

namespace
{

// Between channels and a server: it listens, but nobody has an answer before Serve.
class BusyServer
{
  public:
    BusyServer() : listener_(Listen(&port_))
    {
    }
    ~BusyServer()
    {
        for (int fd : fds_) {
            shutdown(fd, SHUT_RDWR);
        }
        for (std::thread &thread : threads_) {
            thread.join();
        }
        for (int fd : fds_) {
            close(fd);
        }
        close(listener_);
    }

    std::string target() const
    {
        return "127.0.0.1:" + std::to_string(port_);
    }

    // Passes on what has come, and all that was sent on it before. How many connections that were.
    int Serve(const std::string &server)
    {
        const auto port = static_cast<uint16_t>(std::stoi(server.substr(server.rfind(':') + 1)));
        int n = 0;
        for (pollfd more = {listener_, POLLIN, 0}; poll(&more, 1, 0) == 1; n++) {
            const int client = accept4(listener_, nullptr, nullptr, SOCK_CLOEXEC);
            const int behind = Connect(port);
            fds_.push_back(client);
            fds_.push_back(behind);
            threads_.emplace_back(Copy, client, behind);
            threads_.emplace_back(Copy, behind, client);
        }
        return n;
    }

  private:
    static void Copy(int from, int to)
    {
        char buffer[4096];
        for (ssize_t n; (n = recv(from, buffer, sizeof(buffer), 0)) > 0;) {
            if (send(to, buffer, static_cast<size_t>(n), MSG_NOSIGNAL) != n) {
                break;
            }
        }
        shutdown(to, SHUT_WR);
    }

    uint16_t port_ = 0;
    int listener_;
    std::vector<int> fds_;
    std::vector<std::thread> threads_;
};

} // namespace

// Who gives up and begins again makes work for the server, again and again, and nobody gets through.
TEST(Connection, EachClientOfABusyServerConnectsOnceAndGetsThrough)
{
    constexpr int kClients = 16;
    BusyServer busy;
    EchoServer server;
    std::vector<std::unique_ptr<Channel>> channels;
    std::vector<std::thread> callers;
    std::atomic<int> unavailable{0};
    for (int i = 0; i < kClients; i++) {
        channels.push_back(std::make_unique<Channel>(busy.target()));
        channels.back()->outlasts_slow_connect = false;
        callers.emplace_back([&, channel = channels.back().get()] {
            // The second one fails at once: else it would take another attempt's time.
            unavailable += channel->Say("x") == GFS_EUNAVAIL;
            unavailable += channel->Say("x") == GFS_EUNAVAIL;
        });
    }
    for (std::thread &caller : callers) {
        caller.join();
    }
    EXPECT_EQ(unavailable, 2 * kClients) << "other masters may have time";

    EXPECT_EQ(busy.Serve(server.target()), kClients);
    for (auto &channel : channels) {
        EXPECT_TRUE(Eventually([&] { return channel->Say("x") == 0; })) << channel->err.text;
    }
    EXPECT_EQ(busy.Serve(server.target()), 0) << "a client has begun again";
}

TEST(Connection, WhoWaitsForReadyWaitsForABusyServer)
{
    BusyServer busy;
    EchoServer server;
    gfs_rpc_channel_opts patient = {};
    patient.wait_for_ready = true;
    Channel waits(busy.target(), patient);
    Channel leaves(busy.target());
    leaves.outlasts_slow_connect = false;
    std::thread caller([&] { EXPECT_EQ(waits.Say("x"), 0) << waits.err.text; });
    EXPECT_EQ(leaves.Say("x"), GFS_EUNAVAIL);
    EXPECT_TRUE(Eventually([&] { return busy.Serve(server.target()) > 0; }));
    EXPECT_TRUE(Eventually([&] { return leaves.Say("x") == 0; })) << leaves.err.text;
    caller.join();
}
