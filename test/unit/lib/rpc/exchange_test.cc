#include <gfs/rpc/exchange.h>

#include <thread>

#include "support/eventually.h"
#include "support/grpc_stream.h"
#include "support/http2.h"
#include "unit/lib/rpc/echo.h"

namespace
{

// The server's side of Talk.
struct Talker {
    Counter opened, messages, half_closed, writable, closed;
    std::atomic<bool> cancelled{false};
    std::atomic<gfs_rpc_exchange *> exchange{nullptr};
    std::mutex session_mutex; // two exchanges can open at once
    std::string session;
    int refuse = 0;
    bool echo = true;
    std::function<void(gfs_rpc_exchange *)> on_open, on_message;

    ~Talker()
    {
        gfs_rpc_exchange_unref(exchange);
    }
    static Talker *Of(void *user)
    {
        return static_cast<Talker *>(user);
    }
    int Send(const std::string &payload)
    {
        return SendOn(exchange, payload);
    }
    static int SendOn(gfs_rpc_exchange *e, const std::string &payload)
    {
        Goosefs__Test__SayResponse response = GOOSEFS__TEST__SAY_RESPONSE__INIT;
        response.payload.data = reinterpret_cast<uint8_t *>(const_cast<char *>(payload.data()));
        response.payload.len = payload.size();
        return gfs_rpc_exchange_send(e, &response.base);
    }

    void Add(gfs_rpc_server *server, unsigned max, size_t queue_bytes)
    {
        gfs_rpc_exchange_method method = {};
        method.name = "Talk";
        method.max = max;
        method.queue_bytes = queue_bytes;
        method.on_open = [](gfs_rpc_exchange *e, void *user, void **out) {
            Talker *self = Of(user);
            if (self->refuse < 0) {
                return self->refuse;
            }
            *out = self;
            {
                std::lock_guard<std::mutex> guard(self->session_mutex);
                self->session = gfs_rpc_exchange_caller(e)->session;
            }
            gfs_rpc_exchange_unref(self->exchange.exchange(gfs_rpc_exchange_ref(e)));
            if (self->on_open) {
                self->on_open(e);
            }
            self->opened.Add();
            return 0;
        };
        method.on_message = [](gfs_rpc_exchange *e, void *user, const ProtobufCMessage *m) {
            Talker *self = Of(user);
            const auto *request = reinterpret_cast<const Goosefs__Test__SayRequest *>(m);
            if (self->echo) {
                EXPECT_EQ(SendOn(e, std::string(reinterpret_cast<char *>(request->payload.data),
                                                request->payload.len)),
                          0);
            }
            if (self->on_message) {
                self->on_message(e);
            }
            self->messages.Add();
        };
        method.on_half_close = [](gfs_rpc_exchange *e, void *user) {
            Of(user)->half_closed.Add();
            gfs_rpc_exchange_end(e, 0, nullptr);
        };
        method.on_writable = [](gfs_rpc_exchange *, void *user) { Of(user)->writable.Add(); };
        method.on_close = [](gfs_rpc_exchange *e, void *user, bool gone) {
            EXPECT_EQ(SendOn(e, "late"), GFS_EUNAVAIL);
            Of(user)->cancelled = gone;
            Of(user)->closed.Add();
        };
        gfs_err err = GFS_ERR_INIT;
        ASSERT_EQ(gfs_rpc_server_add_exchange(server, &goosefs__test__echo__descriptor, &method,
                                              this, &err),
                  0)
            << err.text;
    }
};

std::unique_ptr<EchoServer> MakeServer(Talker *talker, unsigned max = 0, size_t queue_bytes = 0)
{
    gfs_rpc_server_opts opts = {};
    opts.session_key = "channel-id";
    opts.max_message = 1 << 20;
    return std::make_unique<EchoServer>(opts, "127.0.0.1:0", [&](gfs_rpc_server *server) {
        talker->Add(server, max, queue_bytes);
    });
}

class Caller : public GrpcStream
{
  public:
    explicit Caller(const std::string &target)
        : GrpcStream(target, "/goosefs.test.Echo/Talk", "its session")
    {
    }
    bool Send(const std::string &payload)
    {
        Goosefs__Test__SayRequest request = GOOSEFS__TEST__SAY_REQUEST__INIT;
        request.payload.data = reinterpret_cast<uint8_t *>(const_cast<char *>(payload.data()));
        request.payload.len = payload.size();
        return SendMessage(&request.base);
    }
    // The next answer; "<end>" when there is none.
    std::string Read()
    {
        const auto bytes = ReadBytes();
        if (!bytes) {
            return "<end>";
        }
        auto *response = goosefs__test__say_response__unpack(
            nullptr, bytes->size(), reinterpret_cast<const uint8_t *>(bytes->data()));
        std::string payload(reinterpret_cast<char *>(response->payload.data),
                            response->payload.len);
        goosefs__test__say_response__free_unpacked(response, nullptr);
        return payload;
    }
};

} // namespace

TEST(Exchange, MessagesGoBothWaysUntilTheClientHasSentAll)
{
    Talker talker;
    auto server = MakeServer(&talker);
    Caller caller(server->target());
    ASSERT_TRUE(caller.WaitForHeaders());
    for (const char *text : {"one", "", "three"}) {
        ASSERT_TRUE(caller.Send(text));
        EXPECT_EQ(caller.Read(), text);
    }
    ASSERT_TRUE(caller.HalfClose());
    EXPECT_EQ(caller.Read(), "<end>");
    EXPECT_EQ(caller.Status(), GRPC_STATUS_OK);
    ASSERT_TRUE(talker.closed.WaitFor(1));
    EXPECT_FALSE(talker.cancelled);
    EXPECT_EQ(talker.session, "its session");
}

TEST(Exchange, HeadersComeBeforeTheServerHasAnythingToSay)
{
    Talker talker;
    auto server = MakeServer(&talker);
    Caller caller(server->target());
    EXPECT_TRUE(caller.WaitForHeaders());
    EXPECT_EQ(talker.messages.value(), 0);
}

TEST(Exchange, TheEndComesBehindAllThatIsQueuedWithoutAHalfClose)
{
    Talker talker;
    talker.echo = false;
    talker.on_message = [&](gfs_rpc_exchange *exchange) {
        for (int i = 0; i < 100; i++) {
            EXPECT_EQ(Talker::SendOn(exchange, std::to_string(i)), 0);
        }
        gfs_rpc_exchange_end(exchange, GFS_EABORTED, "changed");
        gfs_rpc_exchange_end(exchange, 0, nullptr);
        EXPECT_EQ(Talker::SendOn(exchange, "behind the end"), GFS_EUNAVAIL);
    };
    auto server = MakeServer(&talker);
    Caller caller(server->target());
    ASSERT_TRUE(caller.WaitForHeaders());
    ASSERT_TRUE(caller.Send("go"));
    for (int i = 0; i < 100; i++) {
        EXPECT_EQ(caller.Read(), std::to_string(i));
    }
    EXPECT_EQ(caller.Read(), "<end>");
    std::string text;
    EXPECT_EQ(caller.Status(&text), GRPC_STATUS_ABORTED);
    EXPECT_EQ(text, "changed");
    EXPECT_TRUE(talker.closed.WaitFor(1));
}

TEST(Exchange, AQueueThatIsFullIsToldAndSoIsItsRoom)
{
    const std::string large(200000, 'x');
    Talker talker;
    auto server = MakeServer(&talker, 0, 1 << 20);
    Caller caller(server->target());
    ASSERT_TRUE(caller.WaitForHeaders());
    ASSERT_TRUE(talker.opened.WaitFor(1));
    int sent = 0, rc;
    while ((rc = talker.Send(large)) == 0) {
        ASSERT_LT(++sent, 10000);
    }
    EXPECT_EQ(rc, GFS_EBUSY);
    // Room may be told at once: the transport takes some messages before the client reads.
    for (int i = 0; i < sent; i++) {
        ASSERT_EQ(caller.Read(), large);
    }
    ASSERT_TRUE(talker.writable.WaitFor(1));
    EXPECT_EQ(talker.Send("again"), 0);
    EXPECT_EQ(caller.Read(), "again");
    EXPECT_EQ(talker.writable.value(), 1);
}

TEST(Exchange, PackedMessagesAreReleasedWhetherTheyGoOutOrNot)
{
    static Counter released;
    Talker talker;
    auto server = MakeServer(&talker, 0, 100);
    Caller caller(server->target());
    ASSERT_TRUE(caller.WaitForHeaders());
    ASSERT_TRUE(talker.opened.WaitFor(1));
    std::string bytes = "hello";
    const auto send = [&] {
        return gfs_rpc_exchange_send_packed(
            talker.exchange, "\x0a\x05", 2, bytes.data(), bytes.size(),
            [](void *) { released.Add(); }, nullptr);
    };
    ASSERT_EQ(send(), 0);
    EXPECT_EQ(caller.Read(), "hello");
    EXPECT_TRUE(released.WaitFor(1));
    ASSERT_EQ(send(), 0);
    caller.Hang();
    EXPECT_TRUE(released.WaitFor(2));
    ASSERT_TRUE(talker.closed.WaitFor(1));
    EXPECT_EQ(send(), GFS_EUNAVAIL);
    EXPECT_EQ(released.value(), 2);
}

TEST(Exchange, NothingIsReadWhileItIsPaused)
{
    Talker talker;
    talker.on_message = [](gfs_rpc_exchange *exchange) { gfs_rpc_exchange_pause(exchange); };
    auto server = MakeServer(&talker);
    Caller caller(server->target());
    ASSERT_TRUE(caller.WaitForHeaders());
    ASSERT_TRUE(caller.Send("one"));
    ASSERT_TRUE(caller.Send("two"));
    EXPECT_EQ(caller.Read(), "one");
    EXPECT_EQ(talker.messages.value(), 1);
    gfs_rpc_exchange_resume(talker.exchange);
    EXPECT_EQ(caller.Read(), "two");
}

TEST(Exchange, AClientThatGoesIsACancelledOne)
{
    Talker talker;
    auto server = MakeServer(&talker);
    Caller caller(server->target());
    ASSERT_TRUE(caller.WaitForHeaders());
    caller.Hang();
    ASSERT_TRUE(talker.closed.WaitFor(1));
    EXPECT_TRUE(talker.cancelled);
    EXPECT_EQ(talker.half_closed.value(), 0);
}

TEST(Exchange, ARefusalHasItsStatusAndNoOtherCallback)
{
    Talker talker;
    talker.refuse = GFS_EPERM;
    auto server = MakeServer(&talker);
    Caller caller(server->target());
    EXPECT_EQ(caller.Status(), GRPC_STATUS_PERMISSION_DENIED);
    server->Free();
    EXPECT_EQ(talker.closed.value(), 0);
}

TEST(Exchange, NoMoreThanTheMethodAllowsAreOpen)
{
    Talker talker;
    auto server = MakeServer(&talker, 1);
    Caller first(server->target());
    ASSERT_TRUE(first.WaitForHeaders());
    ASSERT_TRUE(talker.opened.WaitFor(1));
    Caller second(server->target());
    EXPECT_EQ(second.Status(), GRPC_STATUS_RESOURCE_EXHAUSTED);
    first.Hang();
    ASSERT_TRUE(talker.closed.WaitFor(1));
    Caller third(server->target());
    EXPECT_TRUE(third.WaitForHeaders());
}

TEST(Exchange, PlacesThatSomeHostsHaveForNothingAreSharedWithOthers)
{
    Talker talker;
    auto server = MakeServer(&talker, 16);
    std::vector<std::unique_ptr<Http2>> hosts;
    for (int i = 2; i <= 5; i++) {
        hosts.push_back(std::make_unique<Http2>(server->target(), "127.0.0." + std::to_string(i)));
        for (int j = 0; j < 4; j++) {
            hosts.back()->Begin("/goosefs.test.Echo/Talk", std::string("\0\0\0\0\0", 5));
        }
    }
    ASSERT_TRUE(talker.opened.WaitFor(16));
    EXPECT_TRUE(Eventually(
        [&] { return Caller(server->target()).WaitForHeaders() && talker.opened.value() > 16; }));
}

TEST(Exchange, AClientWithoutAMessageIsNotWaitedForForLong)
{
    Talker talker;
    auto server = MakeServer(&talker);
    Caller ended(server->target()), silent(server->target());
    ASSERT_TRUE(ended.HalfClose());
    EXPECT_EQ(ended.Status(), GRPC_STATUS_INVALID_ARGUMENT);
    EXPECT_EQ(silent.Status(), GRPC_STATUS_DEADLINE_EXCEEDED);
    EXPECT_TRUE(talker.closed.WaitFor(2));
}

TEST(Exchange, WhatDoesNotParseOrIsTooLargeEndsIt)
{
    Talker talker;
    auto server = MakeServer(&talker);
    Caller wrong(server->target());
    ASSERT_TRUE(wrong.SendBytes("\xff\xff\xff"));
    EXPECT_EQ(wrong.Status(), GRPC_STATUS_INVALID_ARGUMENT);
    Caller large(server->target());
    large.Send(std::string(2 << 20, 'x'));
    EXPECT_EQ(large.Status(), GRPC_STATUS_RESOURCE_EXHAUSTED);
    EXPECT_EQ(talker.messages.value(), 0);
}

TEST(Exchange, AStoppingServerWaitsUntilItsDeadlineForThem)
{
    Talker talker;
    auto server = MakeServer(&talker);
    Caller open(server->target());
    ASSERT_TRUE(open.WaitForHeaders());
    ASSERT_TRUE(talker.opened.WaitFor(1));
    std::thread stopper([&] { server->Stop(In(kLong)); });
    EXPECT_EQ(talker.Send("still there"), 0);
    EXPECT_EQ(open.Read(), "still there");
    gfs_rpc_exchange_end(talker.exchange, 0, nullptr);
    stopper.join();
    EXPECT_EQ(talker.closed.value(), 1);
    EXPECT_FALSE(talker.cancelled);
}

TEST(Exchange, StopCancelsThoseThatDoNotEnd)
{
    Talker talker;
    auto server = MakeServer(&talker);
    Caller open(server->target());
    ASSERT_TRUE(open.WaitForHeaders());
    server->Stop(0);
    EXPECT_EQ(talker.closed.value(), 1);
    EXPECT_TRUE(talker.cancelled);
    EXPECT_NE(open.Status(), GRPC_STATUS_OK);
}
