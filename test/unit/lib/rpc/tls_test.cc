// Servers and channels with certificates: who gets in, and what each role may call.
#include <openssl/crypto.h>
#include <sys/socket.h>
#include <unistd.h>

#include <fstream>

#include <gfs/rpc/exchange.h>

#include "support/certificates.h"
#include "support/eventually.h"
#include "support/grpc_stream.h"
#include "support/http2.h"
#include "support/net.h"
#include "unit/lib/rpc/echo.h"

extern "C" bool gfsi_rpc_mux_is_up(gfs_rpc_channel *channel);

namespace
{

const gfs_rpc_right kRights[] = {{"/goosefs.test.Echo/Say", GFS_RPC_CLIENT | GFS_RPC_ADMIN},
                                 {"/goosefs.test.Echo/Fail", GFS_RPC_ADMIN},
                                 {nullptr, 0}};

gfs_rpc_server_opts ServerOpts(const Identity &identity)
{
    gfs_rpc_server_opts opts = {};
    opts.multiplex = true;
    opts.identity = identity.get();
    opts.rights = kRights;
    return opts;
}

gfs_rpc_channel_opts ChannelOpts(const Identity *identity, bool multiplex = false)
{
    gfs_rpc_channel_opts opts = {};
    opts.identity = identity != nullptr ? identity->get() : nullptr;
    opts.multiplex = multiplex;
    return opts;
}

// What a caller is told that gets no connection.
std::string Refused(const std::string &target, const Identity *identity)
{
    Channel channel(target, ChannelOpts(identity));
    // A call waits 2 s for a handshake, which can take longer on a loaded machine.
    EXPECT_TRUE(Eventually([&] {
        EXPECT_EQ(channel.Say("x"), GFS_EUNAVAIL);
        return strstr(channel.err.text, "no connection yet") == nullptr;
    }));
    return channel.err.text;
}

bool Has(const std::string &text, const std::string &part)
{
    return text.find(part) != std::string::npos;
}

// A connection that says nothing.
class Socket
{
  public:
    explicit Socket(const std::string &target)
    {
        const sockaddr_in server =
            Address(static_cast<uint16_t>(std::stoi(target.substr(target.rfind(':') + 1))));
        EXPECT_EQ(connect(fd_, reinterpret_cast<const sockaddr *>(&server), sizeof(server)), 0);
    }
    ~Socket()
    {
        close(fd_);
    }

  private:
    int fd_ = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
};

class Tls : public testing::Test
{
  protected:
    Certificates certificates;
    Identity master{certificates, GFS_RPC_MASTER};
    Identity client{certificates, GFS_RPC_CLIENT};
    Identity admin{certificates, GFS_RPC_ADMIN};
};

TEST_F(Tls, ARoleMayCallWhatTheTableSays)
{
    EchoServer server(ServerOpts(master));
    Identity worker(certificates, GFS_RPC_WORKER);
    for (bool shared : {false, true}) {
        Channel reader(server.target(), ChannelOpts(&client, shared));
        Channel operator_(server.target(), ChannelOpts(&admin, shared));
        Channel other(server.target(), ChannelOpts(&worker, shared));
        if (shared) {
            ASSERT_TRUE(Eventually([&] {
                return reader.Say("x") == 0 && operator_.Say("x") == 0 &&
                       gfsi_rpc_mux_is_up(reader.get()) && gfsi_rpc_mux_is_up(operator_.get());
            }));
        }
        std::string answer;
        EXPECT_EQ(reader.Say("hello", &answer), 0) << reader.err.text;
        EXPECT_EQ(answer, "hello");
        EXPECT_EQ(other.Say("hello"), GFS_EPERM);
        EXPECT_TRUE(Has(other.err.text, "the role 'worker' may not call")) << other.err.text;

        EXPECT_EQ(reader.Fail(GFS_ENOENT, 0, "none", ""), GFS_EPERM);
        EXPECT_EQ(operator_.Fail(GFS_ENOENT, 0, "none", ""), GFS_ENOENT);
        // Hold is served, and not in the table.
        EXPECT_EQ(operator_.Say("x", nullptr, In(kLong), "Hold"), GFS_EPERM);
    }
    EXPECT_EQ(server.held.value(), 0);
}

TEST_F(Tls, PlainTextGetsInOnlyAsAGuestWhereGuestsAreWelcome)
{
    const gfs_rpc_right rights[] = {{"/goosefs.test.Echo/Say", GFS_RPC_CLIENT | GFS_RPC_GUEST},
                                    {"/goosefs.test.Echo/Fail", GFS_RPC_CLIENT},
                                    {nullptr, 0}};
    gfs_rpc_server_opts opts = ServerOpts(master);
    opts.rights = rights;
    EchoServer closed(opts);
    opts.guests = true;
    EchoServer open(opts);
    Channel(closed.target(), ChannelOpts(&client)).Say("x");
    EXPECT_EQ(Channel(closed.target()).Say("x"), GFS_EUNAVAIL);

    // Many at once, with silent ones between them.
    std::vector<std::unique_ptr<Socket>> silent;
    for (int i = 0; i < 20; i++) {
        silent.push_back(std::make_unique<Socket>(open.target()));
        Channel guest(open.target());
        std::string answer;
        EXPECT_EQ(guest.Say("hello", &answer), 0) << guest.err.text;
        EXPECT_EQ(answer, "hello");
        EXPECT_EQ(guest.Fail(GFS_ENOENT, 0, "none", ""), GFS_EPERM);
        EXPECT_TRUE(Has(guest.err.text, "the role 'guest' may not call")) << guest.err.text;
        Channel friendly(open.target(), ChannelOpts(&client));
        EXPECT_EQ(friendly.Fail(GFS_ENOENT, 0, "none", ""), GFS_ENOENT) << friendly.err.text;
    }
    open.Free();
    EXPECT_EQ(Channel(open.target()).Say("x"), GFS_EUNAVAIL);
}

TEST_F(Tls, NobodyWaitsForGuests)
{
    const gfs_rpc_right rights[] = {{"/goosefs.test.Echo/Say", GFS_RPC_CLIENT},
                                    {"/goosefs.test.Echo/Talk", GFS_RPC_GUEST},
                                    {nullptr, 0}};
    struct Gate {
        Counter arrived, answered;
    } gate;
    gfs_rpc_server_opts opts = ServerOpts(master);
    opts.rights = rights;
    opts.guests = true;
    opts.n_threads = 1;
    // A guest's message keeps the thread until a friend was answered.
    EchoServer server(opts, "127.0.0.1:0", [&](gfs_rpc_server *s) {
        gfs_rpc_exchange_method method = {};
        method.name = "Talk";
        method.on_open = [](gfs_rpc_exchange *, void *user, void **out) {
            *out = user;
            return 0;
        };
        method.on_message = [](gfs_rpc_exchange *e, void *user, const ProtobufCMessage *) {
            static_cast<Gate *>(user)->arrived.Add();
            EXPECT_TRUE(static_cast<Gate *>(user)->answered.WaitFor(1));
            gfs_rpc_exchange_end(e, 0, nullptr);
        };
        ASSERT_EQ(gfs_rpc_server_add_exchange(s, &goosefs__test__echo__descriptor, &method, &gate,
                                              nullptr),
                  0);
    });
    GrpcStream guest(server.target(), "/goosefs.test.Echo/Talk", "");
    ASSERT_TRUE(guest.SendBytes(""));
    ASSERT_TRUE(gate.arrived.WaitFor(1));
    Channel friendly(server.target(), ChannelOpts(&client));
    EXPECT_EQ(friendly.Say("x", nullptr, In(10 * kSecond)), 0) << friendly.err.text;
    gate.answered.Add();
    EXPECT_EQ(guest.Status(), GRPC_STATUS_OK);
}

TEST_F(Tls, AGuestThatFloodsTheServerIsSentAway)
{
    const gfs_rpc_right rights[] = {{"/goosefs.test.Echo/Say", GFS_RPC_CLIENT | GFS_RPC_GUEST},
                                    {nullptr, 0}};
    gfs_rpc_server_opts opts = ServerOpts(master);
    opts.rights = rights;
    opts.guests = true;
    EchoServer server(opts);
    const auto flood = [&] {
        Http2 guest(server.target(), "127.0.0.77");
        int n = 0;
        // With fewer at a time the server may keep up, and then it is no flood.
        while (n < 100 && guest.BeginAndReset("/goosefs.test.Echo/Say", 10000)) {
            n++;
        }
        return n;
    };
    EXPECT_LT(flood(), 100) << "a million calls";
    // So is the next one of its host for a while, and nobody else.
    EXPECT_TRUE(Eventually(
        [&] { return Http2(server.target(), "127.0.0.77").IsClosed() || flood() == 100; }));
    Channel guest(server.target());
    EXPECT_EQ(guest.Say("x"), 0) << guest.err.text;
    Channel friendly(server.target(), ChannelOpts(&client));
    EXPECT_EQ(friendly.Say("x"), 0) << friendly.err.text;
}

TEST_F(Tls, AHostIsTheSameOneWithPlainTextAndWithout)
{
    const gfs_rpc_right rights[] = {{"/goosefs.test.Echo/Say", GFS_RPC_CLIENT | GFS_RPC_GUEST},
                                    {nullptr, 0}};
    gfs_rpc_server_opts opts = ServerOpts(master);
    opts.rights = rights;
    opts.guests = true;
    EchoServer server(opts);
    Channel friendly(server.target(), ChannelOpts(&client));
    ASSERT_EQ(friendly.Say("x"), 0) << friendly.err.text;
    const uint64_t host = server.last_host();
    Channel guest(server.target());
    ASSERT_EQ(guest.Say("x"), 0) << guest.err.text;
    EXPECT_EQ(server.last_host(), host);
}

TEST_F(Tls, StrangersGetNoConnectionAndAreToldWhy)
{
    EchoServer server(ServerOpts(master));
    Certificates others;
    Identity stranger(others, GFS_RPC_ADMIN);
    std::string why = Refused(server.target(), &stranger);
    EXPECT_TRUE(Has(why, "the server's certificate is not of this runtime's CA")) << why;
    why = Refused(server.target(), nullptr);
    EXPECT_TRUE(Has(why, "it may ask for a certificate")) << why;

    // A stranger that does not mind who the server is: both know the stranger's CA, the server does
    // not.
    const gfs_pki_set &set = others.set();
    gfs_rpc_identity *careless = nullptr;
    ASSERT_EQ(gfs_rpc_identity_from_pem(certificates.set().pairs[GFS_PKI_CA].cert,
                                        set.pairs[GFS_PKI_ADMIN].cert, set.pairs[GFS_PKI_ADMIN].key,
                                        &careless, nullptr),
              0);
    gfs_rpc_channel_opts opts = {};
    opts.identity = careless;
    Channel channel(server.target(), opts);
    EXPECT_EQ(channel.Say("x"), GFS_EUNAVAIL);
    EXPECT_TRUE(Has(channel.err.text, "may be of another runtime's CA")) << channel.err.text;
    gfs_rpc_identity_unref(careless);
}

TEST_F(Tls, CallersGiveNothingToAServerThatIsNoMaster)
{
    EchoServer plain;
    std::string why = Refused(plain.target(), &client);
    EXPECT_TRUE(Has(why, "the server has no certificate")) << why;

    EchoServer false_master(ServerOpts(admin));
    why = Refused(false_master.target(), &client);
    EXPECT_TRUE(Has(why, "the server's certificate is not a master's")) << why;
}

TEST_F(Tls, ExpiredCertificatesAreRefused)
{
    EchoServer server(ServerOpts(master));
    certificates.Issue(31);
    Identity old(certificates, GFS_RPC_CLIENT);
    std::string why = Refused(server.target(), &old);
    EXPECT_TRUE(Has(why, "client.crt has expired")) << why;

    Identity old_master(certificates, GFS_RPC_MASTER);
    EchoServer late(ServerOpts(old_master));
    why = Refused(late.target(), &client);
    EXPECT_TRUE(Has(why, "it has expired")) << why;
}

TEST_F(Tls, AnIdentityKnowsWhenItsCertificateEnds)
{
    const int64_t now = time(nullptr);
    const int64_t end = gfs_rpc_identity_end(client.get());

    EXPECT_GT(end, now + 86400 * (GFS_PKI_LEAF_DAYS - 2));
    EXPECT_LE(end, now + 86400 * GFS_PKI_LEAF_DAYS + 60);
    certificates.Issue(31);
    EXPECT_LT(gfs_rpc_identity_end(client.get()), now) << "of the file that is there now";
    EXPECT_EQ(gfs_rpc_identity_end(nullptr), 0);
}

// What is connected goes on, and new connections get in, without a restart of either side.
TEST_F(Tls, ReplacedCertificatesAreUsedForNewConnections)
{
    certificates.Issue(31);
    Identity late(certificates, GFS_RPC_MASTER), reader(certificates, GFS_RPC_CLIENT);
    EchoServer server(ServerOpts(late));
    Channel channel(server.target(), ChannelOpts(&reader));
    EXPECT_EQ(channel.Say("x"), GFS_EUNAVAIL);

    certificates.Issue();
    EXPECT_TRUE(Eventually([&] { return channel.Say("x") == 0; })) << channel.err.text;

    certificates.Issue();
    Certificates others;
    for (int i = 0; i < 100; i++) {
        Channel fresh(server.target(), ChannelOpts(i % 2 != 0 ? &reader : &client));
        ASSERT_EQ(fresh.Say("x"), 0) << fresh.err.text;
        ASSERT_EQ(channel.Say("x"), 0) << channel.err.text;
        if (i % 20 == 0) {
            certificates.Issue();
        }
    }
}

TEST_F(Tls, AWrongFileIsNamed)
{
    gfs_err err = GFS_ERR_INIT;
    gfs_rpc_identity *identity = nullptr;
    EXPECT_EQ(gfs_rpc_identity_load("", GFS_RPC_CLIENT, &identity, &err), 0);
    EXPECT_EQ(identity, nullptr);

    TempDir dir;
    EXPECT_EQ(gfs_rpc_identity_load(dir.path().c_str(), GFS_RPC_CLIENT, &identity, &err),
              GFS_ENOENT);
    EXPECT_TRUE(Has(err.text, "goosefs.security.tls.dir: cannot read " + dir / "ca.crt"))
        << err.text;

    auto copy = [&](const std::string &from, const std::string &to) {
        std::ofstream(dir / to) << std::ifstream(certificates.dir() + "/" + from).rdbuf();
    };
    copy("ca.crt", "ca.crt");
    copy("worker.crt", "client.crt");
    copy("client.key", "client.key");
    EXPECT_EQ(gfs_rpc_identity_load(dir.path().c_str(), GFS_RPC_CLIENT, &identity, &err),
              GFS_EINVAL);
    EXPECT_TRUE(Has(err.text, "is the certificate of 'worker', not of 'client'")) << err.text;
    copy("client.crt", "client.crt");
    copy("worker.key", "client.key");
    EXPECT_EQ(gfs_rpc_identity_load(dir.path().c_str(), GFS_RPC_CLIENT, &identity, &err),
              GFS_EINVAL);
    EXPECT_TRUE(Has(err.text, "does not belong to")) << err.text;
}

// Made before main, so it goes after all that was set up later: OpenSSL would have cleaned up by then.
const struct LastUser {
    ~LastUser()
    {
        if (OPENSSL_init_crypto(0, nullptr) != 1) {
            _exit(3);
        }
    }
} last_user;

TEST(TlsDeathTest, HandshakesMayGoOnWhileTheProcessExits)
{
    testing::FLAGS_gtest_death_test_style = "threadsafe";
    EXPECT_EXIT(
        {
            Certificates certificates;
            Identity identity(certificates, GFS_RPC_CLIENT);
            exit(identity.get() != nullptr ? 0 : 1);
        },
        testing::ExitedWithCode(0), "");
}

} // namespace
