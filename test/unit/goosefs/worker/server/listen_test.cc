// Where the data port listens.
#include "../server_fixture.h"

#include <sys/socket.h>
#include <sys/syscall.h>

#include <thread>

#include "support/small_disk.h"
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

TEST_F(ServerListen, AFullDiskCostsOnlyTheUnixSocket)
{
    const std::string disk = dir_ + "/full";
    const std::string path = disk + "/data.sock";

    if (!MountSmallDisk(disk, "nr_inodes=1")) {
        GTEST_SKIP() << "needs the right to mount";
    }
    server_config_.local_socket = path.c_str();
    Start();
    EXPECT_TRUE(server_ != nullptr && AcceptsIpv4());
    EXPECT_FALSE(std::filesystem::exists(path));
    EXPECT_EQ(0, umount(disk.c_str()));
}

} // namespace
