// Where the data port listens.
#include "../server_fixture.h"

#include <sys/socket.h>
#include <sys/syscall.h>

#include <thread>

#include "support/syscalls.h"

namespace
{

class ServerListen : public Server
{
  protected:
    bool AcceptsIpv4() const
    {
        sockaddr_in to = {};
        const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

        to.sin_family = AF_INET;
        to.sin_port = htons(port_);
        to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);

        const bool accepted = connect(fd, reinterpret_cast<sockaddr *>(&to), sizeof(to)) == 0;

        close(fd);
        return accepted;
    }
};

TEST_F(ServerListen, TheIpv6WildcardAcceptsIpv4)
{
    server_config_.address = "[::]:0";
    ASSERT_NO_FATAL_FAILURE(Start());
    EXPECT_TRUE(AcceptsIpv4());
}

TEST_F(ServerListen, TheIpv6WildcardWorksOnAKernelWithoutIpv6)
{
    server_config_.address = "[::]:0";
    std::thread([this] {
        ASSERT_TRUE(FailSyscall(SYS_socket, EAFNOSUPPORT, AF_INET6));
        Start();
    }).join();
    ASSERT_NE(nullptr, server_);
    EXPECT_TRUE(AcceptsIpv4());
}

} // namespace
