#include <link.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdlib>
#include <cstring>
#include <fstream>
#include <future>

#include "unit/lib/rpc/echo.h"
#include "support/paths.h"

namespace
{

constexpr char kAhead[] = "+000003600 0000000000"; // test/clock/clock.c reads this
constexpr char kRight[] = "+000000000 0000000000";

// In place, because the library has the file mapped.
void SetClock(const std::string &file, const char *text)
{
    std::fstream(file, std::ios::in | std::ios::out) << text;
}

// A sanitizer's library wants to be the first one.
int FindSanitizer(dl_phdr_info *info, size_t, void *out)
{
    if (strstr(info->dlpi_name, "/libasan") != nullptr ||
        strstr(info->dlpi_name, "/libtsan") != nullptr) {
        *static_cast<std::string *>(out) = std::string(info->dlpi_name) + ":";
    }
    return 0;
}

// Runs this test again, with a wall clock that the file rpc_test in the directory sets. Its status.
int AgainWithClock(const std::string &dir)
{
    std::string libraries;
    dl_iterate_phdr(FindSanitizer, &libraries);
    libraries += GFS_CLOCK_LIBRARY;
    const std::string filter =
        std::string("--gtest_filter=") +
        testing::UnitTest::GetInstance()->current_test_info()->test_suite_name() + ".*";
    const pid_t pid = fork();
    if (pid == 0) {
        setenv("GFS_CLOCKS", dir.c_str(), 1);
        setenv("LD_PRELOAD", libraries.c_str(), 1);
        execl("/proc/self/exe", "rpc_test", filter.c_str(), nullptr);
        _exit(127);
    }
    int status = -1;
    waitpid(pid, &status, 0);
    return status;
}

} // namespace

TEST(SleepOfGrpc, DeadlinesPassWhenTheWallClockIsSetBack)
{
    const char *clocks = getenv("GFS_CLOCKS");
    if (clocks == nullptr) {
        TempDir dir;
        std::ofstream(dir / "rpc_test") << kAhead;
        EXPECT_EQ(AgainWithClock(dir.path()), 0);
        return;
    }

    const time_t before = time(nullptr);
    EchoServer server;
    Channel channel(server.target());
    auto call = std::async(std::launch::async,
                           [&] { return channel.Say("x", nullptr, In(2 * kSecond), "Hold"); });
    ASSERT_TRUE(server.held.WaitFor(1));
    SetClock(std::string(clocks) + "/rpc_test", kRight);
    ASSERT_LT(time(nullptr), before);

    EXPECT_EQ(call.wait_for(std::chrono::seconds(30)), std::future_status::ready);
    gfs_rpc_channel_close(channel.get()); // ends the call that no deadline ended
    EXPECT_EQ(call.get(), GFS_ETIMEOUT);
}
