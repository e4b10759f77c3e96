// Small files that are in memory are sent by the thread that reads the request.
#include "../server_fixture.h"

namespace
{

TEST_F(Server, SmallFilesComeWholeToAClientThatTakesThemLate)
{
    store_config_.small_max = kBlock;
    store_config_.pack_size = 8 << 20;
    Start();

    const uint32_t length = 60000;
    DataClient c(socket_);

    for (uint64_t i = 1; i <= 20; i++) {
        ASSERT_EQ(Expected(0, length), c.Call(GFS_DATA_READ, 1, Target(i, length, 0, length)).body);
    }
    // More than the socket holds, so that answers go out in parts.
    for (uint32_t i = 1; i <= GFS_DATA_PIPELINE_MAX; i++) {
        ASSERT_TRUE(c.Request(GFS_DATA_READ, i, Target(1 + i % 20, length, i, length - 2 * i)));
    }
    for (uint32_t i = 1; i <= GFS_DATA_PIPELINE_MAX; i++) {
        DataClient::Answer a = c.Receive();

        ASSERT_TRUE(a.ok);
        ASSERT_EQ(0, a.header.status) << a.body;
        ASSERT_EQ(Expected(a.header.id, length - 2 * a.header.id), a.body);
    }
    EXPECT_EQ(20, origin_.fetches);
}

} // namespace
