// Appends to a log that another machine shares, with the client killed while one is in flight.
#include <sys/syscall.h>

#include "survival_write_fixture.h"

namespace
{

// The parameter: whether the kernel resends requests.
class RepeatedAppend : public Writing, public testing::WithParamInterface<bool>
{
  protected:
    void SetUp() override
    {
        Survival::SetUp(); // NOLINT(bugprone-parent-virtual-call): each case mounts by itself
    }

    // This kernel takes the log for "1\n". The other machine has added "2\n", and has it open.
    void ShareLog(unsigned delay_us)
    {
        ASSERT_NO_FATAL_FAILURE(
            MountWritable(delay_us, std::vector<std::string>(GetParam() ? 0 : 1, "--no-resend")));
        const std::string other = MountOther();
        here_ = Open("log", O_WRONLY | O_CREAT | O_APPEND);
        Append(here_, "1\n");
        ASSERT_EQ(close(fcntl(here_, F_DUPFD_CLOEXEC, 0)), 0); // ends the writer
        there_ = open((other + "/log").c_str(), O_WRONLY | O_APPEND | O_CLOEXEC);
        Append(there_, "2\n");
    }

    static void Append(int fd, const std::string &line)
    {
        EXPECT_EQ(write(fd, line.data(), line.size()), (ssize_t)line.size()) << strerror(errno);
    }

    // The backend sleeps only while it opens a writer, and in the middle of a write.
    bool BackendSleeps()
    {
        const std::string tasks = "/proc/" + std::to_string(Stat().pid) + "/task";
        for (const auto &task : std::filesystem::directory_iterator(tasks)) {
            long call = -1;
            std::ifstream(task.path() / "syscall") >> call;
            if (call == SYS_clock_nanosleep) {
                return true;
            }
        }
        return false;
    }

    void ExpectLog(const std::string &lines)
    {
        EXPECT_EQ(close(here_), 0) << strerror(errno);
        EXPECT_EQ(Get("log"), lines);
        EXPECT_EQ(gfs_keeper_client_unmount(client_, "other", 0, in_seconds(60), nullptr), 0);
    }

    int here_ = -1;
    int there_ = -1;
};

TEST_P(RepeatedAppend, IsNotMistakenForAnotherMachinesEqualLine)
{
    ASSERT_NO_FATAL_FAILURE(ShareLog(0));
    std::thread appender([&] { Append(here_, "2\n"); });
    for (int kills = 0; kills < 2; kills++) {
        EXPECT_TRUE(eventually([&] { return BackendSleeps(); }));
        Kill();
    }
    EXPECT_EQ(close(there_), 0);
    appender.join();
    ExpectLog("1\n2\n2\n");
}

TEST_P(RepeatedAppend, CompletesItsFirstHalfBehindAnotherMachinesLine)
{
    struct stat st = {};
    ASSERT_NO_FATAL_FAILURE(ShareLog(1000000));
    ASSERT_EQ(fstat(there_, &st), 0);
    ASSERT_EQ(close(there_), 0);
    const std::string stored = dir_ + "/" + std::to_string(st.st_ino);
    std::thread appender([&] { Append(here_, "third\n"); });
    EXPECT_TRUE(eventually([&] { return stat(stored.c_str(), &st) == 0 && st.st_size > 4; }));
    Kill();
    appender.join();
    ExpectLog("1\n2\nthird\n");
}

INSTANTIATE_TEST_SUITE_P(Resend, RepeatedAppend, testing::Bool());

} // namespace
