// Clients that begin calls and do not do their part.
#include "support/eventually.h"
#include "support/http2.h"
#include "unit/lib/rpc/echo.h"

namespace
{

constexpr unsigned kCalls = 50;

} // namespace

TEST(Waits, CallsWithoutARequestKeepNoPlaceFromOthers)
{
    gfs_rpc_server_opts opts = {};
    opts.max_calls = kCalls;
    EchoServer server(opts);
    Channel channel(server.target());
    Http2 idle(server.target());

    for (unsigned i = 0; i < kCalls; i++) {
        idle.Begin("/goosefs.test.Echo/Say", "");
    }
    ASSERT_TRUE(Eventually([&] { return gfs_rpc_server_running(server.get()) == kCalls; }));
    EXPECT_TRUE(Eventually([&] { return channel.Say("x") == 0; }));
}

TEST(Waits, AnswersThatAreNotTakenKeepNoPlaceFromOthers)
{
    gfs_rpc_server_opts opts = {};
    opts.max_calls = kCalls;
    EchoServer server(opts);
    Channel channel(server.target());
    Http2 idle(server.target());

    for (unsigned i = 0; i < kCalls; i++) {
        idle.Begin("/goosefs.test.Echo/Say", std::string("\0\0\0\0\0", 5));
    }
    ASSERT_TRUE(Eventually([&] { return gfs_rpc_server_running(server.get()) == kCalls; }));
    EXPECT_TRUE(Eventually([&] { return channel.Say("x") == 0; }));
}

TEST(Waits, WhatClientsDoNotReadIsBounded)
{
    gfs_rpc_server_opts opts = {};
    opts.max_waiting = 10 << 20;
    EchoServer server(opts);
    Channel channel(server.target());
    Http2 idle(server.target());

    // response_bytes = 1,000,000. One at a time: requests that wait together count against the limit too.
    for (int i = 1; i <= int{kCalls}; i++) {
        idle.Begin("/goosefs.test.Echo/Say", std::string("\0\0\0\0\x04\x10\xc0\x84\x3d", 9));
        ASSERT_TRUE(server.said_large.WaitFor(i));
    }
    EXPECT_TRUE(Eventually([&] {
        EXPECT_EQ(channel.Say("x"), 0);
        return gfs_rpc_server_running(server.get()) <= 10;
    }));
}
