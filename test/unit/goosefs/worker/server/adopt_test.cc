// Connections at the data port that speak something else.
#include <mutex>
#include <string>
#include <vector>

#include "../server_fixture.h"
#include "support/eventually.h"

namespace
{

const std::string kPreface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

struct Adopter {
    int answer = 0;
    std::mutex mutex;
    std::vector<int> fds;

    static int Adopt(void *arg, int fd)
    {
        auto *self = static_cast<Adopter *>(arg);
        std::lock_guard<std::mutex> guard(self->mutex);
        if (self->answer == 0) {
            self->fds.push_back(fd);
        }
        return self->answer;
    }
    size_t count()
    {
        std::lock_guard<std::mutex> guard(mutex);
        return fds.size();
    }
    ~Adopter()
    {
        for (int fd : fds) {
            close(fd);
        }
    }
};

TEST_F(Server, AConnectionThatSpeaksHttp2LeavesItWithAllItsBytes)
{
    Adopter adopter;
    server_config_.adopt = Adopter::Adopt;
    server_config_.adopt_arg = &adopter;
    Start();
    DataClient ours(port_);
    DataClient foreign(port_);
    ASSERT_TRUE(foreign.Send(kPreface));
    ASSERT_TRUE(Eventually([&] { return adopter.count() == 1; }));
    ASSERT_TRUE(ours.Send(DataClient::Frame(GFS_DATA_PING, 7, "")));
    EXPECT_TRUE(ours.Receive().ok);
    EXPECT_TRUE(Eventually([&] { return gfsi_worker_server_connections(server_) == 1; }));

    Stop();
    std::string bytes(kPreface.size(), '\0');
    EXPECT_EQ(recv(adopter.fds[0], bytes.data(), bytes.size(), MSG_WAITALL),
              static_cast<ssize_t>(bytes.size()));
    EXPECT_EQ(bytes, kPreface);
}

TEST_F(Server, AConnectionThatNobodyAdoptsEnds)
{
    Adopter adopter;
    adopter.answer = GFS_EBUSY;
    for (const bool has_adopter : {false, true}) {
        server_config_.adopt = has_adopter ? Adopter::Adopt : nullptr;
        server_config_.adopt_arg = &adopter;
        Start();
        DataClient foreign(port_);
        ASSERT_TRUE(foreign.Send(kPreface));
        EXPECT_FALSE(foreign.Receive().ok);
        Stop();
    }
}

} // namespace
