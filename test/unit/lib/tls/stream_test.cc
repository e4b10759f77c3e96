// Both ends of a stream over a pair of sockets that never block, driven by one thread unless a test says otherwise.
#include <gfs/tls/tls.h>

#include <poll.h>
#include <unistd.h>

#include <cstring>
#include <filesystem>
#include <fstream>
#include <memory>
#include <random>
#include <thread>

#include "support/certificates.h"
#include "support/eventually.h"

namespace
{

using Tls = std::unique_ptr<gfs_tls, decltype(&gfs_tls_free)>;

Tls Load(const std::string &dir, const char *role, bool serves = false)
{
    static const char *const callers[] = {"client", "worker", nullptr};
    const gfs_tls_opts opts = {dir.c_str(), role, serves ? callers : nullptr};
    gfs_err err = GFS_ERR_INIT;
    gfs_tls *tls = nullptr;
    EXPECT_EQ(gfs_tls_new(&opts, &tls, &err), 0) << err.text;
    return {tls, gfs_tls_free};
}

std::string Noise(size_t len, unsigned seed = 1)
{
    std::mt19937 random(seed);
    std::string bytes(len, '\0');
    for (char &byte : bytes) {
        byte = static_cast<char>(random());
    }
    return bytes;
}

struct End {
    gfs_tls_stream *stream = nullptr;
    int fd = -1;
    std::string failure;

    ~End()
    {
        gfs_tls_stream_free(stream);
        close(fd);
    }
    // Sends what the socket takes, and returns how much that was.
    size_t Send(std::string_view bytes)
    {
        size_t sent = 0;
        for (ssize_t n; sent < bytes.size(); sent += static_cast<size_t>(n)) {
            if ((n = gfs_tls_send(stream, fd, bytes.data() + sent, bytes.size() - sent)) < 0) {
                break;
            }
        }
        return sent;
    }
    // All that has arrived, in reads of `step` bytes.
    std::string Receive(size_t step = 50000)
    {
        std::string all, part(step, '\0');
        for (;;) {
            const ssize_t n = gfs_tls_recv(stream, fd, part.data(), step);
            if (n > 0) {
                all.append(part, 0, static_cast<size_t>(n));
            } else if (n == 0 || errno != EINTR) {
                failure = n == 0            ? "closed"
                          : errno == EAGAIN ? ""
                                            : gfs_tls_strerror(stream, errno);
                return all;
            }
        }
    }
};

struct Link {
    End client, server;

    Link(const Tls &from, const Tls &to)
    {
        int fds[2];
        EXPECT_EQ(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, fds), 0);
        client.fd = fds[0];
        server.fd = fds[1];
        client.stream = gfs_tls_connect(from.get(), "worker");
        server.stream = gfs_tls_accept(to.get());
    }
    bool Shake()
    {
        for (int flight = 0; flight < 3; flight++) {
            client.Receive();
            server.Receive();
        }
        return client.failure.empty() && server.failure.empty() &&
               gfs_tls_is_established(client.stream) && gfs_tls_is_established(server.stream);
    }
    // From the client to the server.
    std::string Carry(std::string_view bytes)
    {
        std::string arrived;
        while (arrived.size() < bytes.size() && server.failure.empty()) {
            client.Send(bytes.substr(arrived.size()));
            arrived += server.Receive();
        }
        return arrived;
    }
};

class Stream : public testing::Test
{
  protected:
    Certificates certificates_;
    Tls client_ = Load(certificates_.dir(), "client");
    Tls server_ = Load(certificates_.dir(), "worker", true);
};

TEST_F(Stream, MessagesOfAnyLengthArrive)
{
    Link link(client_, server_);
    ASSERT_TRUE(link.Shake());
    for (size_t len : {1u, 16383u, 16384u, 16385u, GFS_TLS_BATCH, GFS_TLS_BATCH + 1, 1u << 20}) {
        const std::string bytes = Noise(len);
        EXPECT_TRUE(link.Carry(bytes) == bytes) << len;
    }
}

TEST_F(Stream, TheSocketCarriesNoPlainText)
{
    Link link(client_, server_);
    char wire[1000];
    ASSERT_TRUE(link.Shake());
    link.client.Send("patient 4711");
    const ssize_t n = recv(link.server.fd, wire, sizeof(wire), MSG_PEEK);
    ASSERT_GT(n, 12);
    EXPECT_EQ(memmem(wire, static_cast<size_t>(n), "patient", 7), nullptr);
    EXPECT_EQ(link.server.Receive(), "patient 4711");
}

TEST_F(Stream, OneCallSendsABatchFromSeveralParts)
{
    Link link(client_, server_);
    std::string head = "head", body = Noise(GFS_TLS_BATCH);
    iovec parts[] = {{head.data(), 0}, {head.data(), head.size()}, {body.data(), body.size()}};
    msghdr msg = {};
    msg.msg_iov = parts;
    msg.msg_iovlen = 3;
    ASSERT_TRUE(link.Shake());
    ASSERT_EQ(gfs_tls_sendmsg(link.client.stream, link.client.fd, &msg, 0), ssize_t{GFS_TLS_BATCH});
    EXPECT_TRUE(link.server.Receive() == (head + body).substr(0, GFS_TLS_BATCH));
}

// A writer decides by this count whether a worker may have carried a frame out.
TEST_F(Stream, AFullSocketHasTakenExactlyWhatThePeerCanDecrypt)
{
    Link link(client_, server_);
    const std::string bytes = Noise(1 << 20);
    const int small = 10000;
    ASSERT_TRUE(link.Shake());
    ASSERT_EQ(setsockopt(link.client.fd, SOL_SOCKET, SO_SNDBUF, &small, sizeof(small)), 0);
    for (size_t at = 0; at < bytes.size();) {
        const size_t sent = link.client.Send(std::string_view(bytes).substr(at));
        ASSERT_LT(sent, GFS_TLS_BATCH);
        ASSERT_TRUE(link.server.Receive() == bytes.substr(at, sent)) << at;
        at += sent;
    }
}

TEST_F(Stream, InputThatWasReadAheadIsReported)
{
    Link link(client_, server_);
    char byte;
    ASSERT_TRUE(link.Shake());
    link.client.Send("ab");
    link.client.Send("c");
    pollfd input = {link.server.fd, POLLIN, 0};
    for (char expected : {'a', 'b', 'c'}) {
        ASSERT_EQ(gfs_tls_recv(link.server.stream, link.server.fd, &byte, 1), 1);
        EXPECT_EQ(byte, expected);
        EXPECT_EQ(poll(&input, 1, 0), 0);
        EXPECT_EQ(gfs_tls_has_input(link.server.stream), expected != 'c');
    }
}

TEST_F(Stream, StreamsGoOnWhileOthersKeepAllLargeBuffers)
{
    const std::string bytes = Noise(1 << 20);
    std::vector<std::unique_ptr<Link>> stalled;
    for (int i = 0; i < 60; i++) {
        stalled.push_back(std::make_unique<Link>(client_, server_));
        ASSERT_TRUE(stalled.back()->Shake());
        ASSERT_LT(stalled.back()->client.Send(bytes), bytes.size());
    }
    Link link(client_, server_);
    ASSERT_TRUE(link.Shake());
    ASSERT_EQ(gfs_tls_send(link.client.stream, link.client.fd, bytes.data(), bytes.size()), 16384);
    link.server.Receive();
    EXPECT_TRUE(link.Carry(bytes) == bytes);
}

TEST_F(Stream, KeysAreReplacedWhileBothEndsSendAndReceive)
{
    constexpr size_t kRecords = 70000;
    const std::string bytes = Noise(kRecords);
    Link link(client_, server_);
    ASSERT_TRUE(link.Shake());
    const auto send = [&](End *end) {
        for (size_t at = 0; at < kRecords;) {
            pollfd room = {end->fd, POLLOUT, 0};
            const ssize_t n = gfs_tls_send(end->stream, end->fd, &bytes[at], 1);
            ASSERT_TRUE(n == 1 || (errno == EAGAIN && poll(&room, 1, -1) == 1));
            at += n == 1 ? 1 : 0;
        }
    };
    const auto receive = [&](End *end) {
        std::string arrived;
        while (arrived.size() < kRecords && end->failure.empty()) {
            pollfd input = {end->fd, POLLIN, 0};
            poll(&input, 1, -1);
            arrived += end->Receive(1000);
        }
        EXPECT_TRUE(arrived == bytes) << end->failure;
    };
    std::jthread threads[] = {std::jthread(send, &link.client), std::jthread(send, &link.server),
                              std::jthread(receive, &link.client),
                              std::jthread(receive, &link.server)};
}

TEST_F(Stream, AnAlteredRecordEndsIt)
{
    Link link(client_, server_);
    char wire[100];
    ASSERT_TRUE(link.Shake());
    link.client.Send("hello");
    const ssize_t n = recv(link.server.fd, wire, sizeof(wire), 0);
    ASSERT_GT(n, 7);
    wire[7] ^= 1;
    ASSERT_EQ(send(link.client.fd, wire, static_cast<size_t>(n), 0), n);
    EXPECT_EQ(link.server.Receive(), "");
    EXPECT_NE(link.server.failure, "");
    EXPECT_EQ(link.server.Send("more"), 0u);
    link.client.Receive();
    EXPECT_EQ(link.client.failure, "closed");
}

TEST_F(Stream, AServerOfAnotherAuthorityOrRoleIsRefused)
{
    Certificates other;
    const Tls foreign = Load(other.dir(), "worker", true);
    const Tls posing = Load(certificates_.dir(), "client", true);
    Link first(client_, foreign), second(client_, posing);
    EXPECT_FALSE(first.Shake());
    EXPECT_EQ(first.client.failure, "unable to get local issuer certificate");
    EXPECT_FALSE(second.Shake());
    EXPECT_EQ(second.client.failure, "hostname mismatch");
}

TEST_F(Stream, ACallerOfAnotherAuthorityOrRoleIsRefused)
{
    Certificates other;
    std::ofstream(other.dir() + "/ca.crt") << certificates_.set().pairs[GFS_PKI_CA].cert;
    for (const Tls &caller : {Load(other.dir(), "client"), Load(certificates_.dir(), "master")}) {
        Link link(caller, server_);
        EXPECT_FALSE(link.Shake());
        EXPECT_FALSE(gfs_tls_is_established(link.server.stream));
        EXPECT_NE(link.client.failure.find("alert"), std::string::npos) << link.client.failure;
    }
}

TEST_F(Stream, RenewedCertificatesCountForNewStreamsAndOldStreamsGoOn)
{
    Link old(client_, server_);
    ASSERT_TRUE(old.Shake());
    certificates_.Issue(40);
    EXPECT_TRUE(Eventually([&] {
        Link link(client_, server_);
        EXPECT_FALSE(link.Shake()) << "a client reads its files for each stream";
        return link.client.failure == "certificate has expired";
    }));
    certificates_.Issue();
    EXPECT_TRUE(Eventually([&] { return Link(client_, server_).Shake(); }));
    EXPECT_EQ(old.Carry("still"), "still");
}

TEST_F(Stream, UnusableFilesFailAStartAndLeaveARunningProcessAlone)
{
    const std::string dir = certificates_.dir();
    const gfs_tls_opts opts = {dir.c_str(), "client", nullptr};
    gfs_err err = GFS_ERR_INIT;
    gfs_tls *tls = nullptr;
    std::ofstream(dir + "/client.crt") << certificates_.set().pairs[GFS_PKI_ADMIN].cert;
    EXPECT_EQ(gfs_tls_new(&opts, &tls, &err), GFS_EINVAL);
    EXPECT_NE(strstr(err.text, "client.key"), nullptr) << err.text;
    EXPECT_TRUE(Link(client_, server_).Shake());
    std::filesystem::remove_all(dir);
    EXPECT_EQ(gfs_tls_new(&opts, &tls, &err), GFS_ENOENT);
    EXPECT_TRUE(Link(client_, server_).Shake());
}

TEST_F(Stream, AHandshakeThatDoesNotEndIsCutOff)
{
    Link link(client_, server_);
    // Records of 4 KiB, with the start of a ClientHello of 64 KiB.
    const std::string record = std::string("\x16\x03\x01\x10\x00\x01\x01\x00\x00", 9) + Noise(4092);
    for (int i = 0; i < 4; i++) {
        ASSERT_EQ(link.server.failure, "");
        ASSERT_GT(send(link.client.fd, record.data(), record.size(), MSG_NOSIGNAL), 0);
        link.server.Receive();
    }
    EXPECT_EQ(link.server.failure, "the handshake is too long");
}

} // namespace
