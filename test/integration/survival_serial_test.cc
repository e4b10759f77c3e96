// One thread serves a serial stream of requests, and the pool takes over when that thread stalls.
#include "survival_write_fixture.h"

#include <sys/syscall.h>
#include <sys/vfs.h>

#include <filesystem>
#include <future>

namespace
{

class SerialStream : public Writing
{
  protected:
    void SetUp() override
    {
        Survival::SetUp(); // NOLINT(bugprone-parent-virtual-call): writes are slow on this mount
        if (!dir_.empty()) {
            MountWritable(5'000'000);
        }
    }

    // The kernel caches no STATFS.
    void Request(int count)
    {
        struct statfs st = {};

        for (int i = 0; i < count; i++) {
            ASSERT_EQ(statfs(mountpoint_.c_str(), &st), 0);
        }
    }

    int RequestThreadsIn(long system_call)
    {
        const std::string tasks = "/proc/" + std::to_string(Stat().pid) + "/task";
        int n = 0;

        for (const auto &task : std::filesystem::directory_iterator(tasks)) {
            std::string name, number;

            std::ifstream(task.path() / "comm") >> name;
            std::ifstream(task.path() / "syscall") >> number;
            n += name == "fuse-request" && number == std::to_string(system_call);
        }
        return n;
    }

    int Readers()
    {
        return RequestThreadsIn(SYS_read) + RequestThreadsIn(SYS_readv);
    }
};

TEST_F(SerialStream, HasOneReader)
{
    EXPECT_TRUE(eventually([&] { return Readers() >= 3; }));
    EXPECT_TRUE(eventually([&] {
        Request(500);
        return Readers() == 1;
    }));
}

TEST_F(SerialStream, AStalledRequestHoldsUpNoOtherProgram)
{
    const int fd = Open("slow", O_WRONLY | O_CREAT);
    auto written = std::async(std::launch::async, [&] {
        Request(5000);
        return write(fd, "bytes", 5);
    });

    EXPECT_TRUE(eventually([&] { return RequestThreadsIn(SYS_clock_nanosleep) == 1; }));
    Request(1);
    EXPECT_EQ(RequestThreadsIn(SYS_clock_nanosleep), 1) << "the write is still in the backend";
    EXPECT_EQ(written.get(), 5);
    EXPECT_EQ(close(fd), 0);
}

} // namespace
