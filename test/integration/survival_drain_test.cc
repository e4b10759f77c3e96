// Replacing a client on a kernel without FUSE_NOTIFY_RESEND, which --no-resend imitates.
#include "survival_write_fixture.h"

#include <linux/fuse.h>
#include <sys/vfs.h>

#include <future>

namespace
{

class WithoutResend : public Writing
{
  protected:
    void SetUp() override
    {
        Survival::SetUp(); // NOLINT(bugprone-parent-virtual-call): each case mounts for itself
    }

    int Restart()
    {
        return gfs_keeper_client_restart(client_, "test", nullptr, in_seconds(90), nullptr,
                                         nullptr);
    }

    // Returns when the client has taken the write. The result is its errno, or 0.
    std::future<int> BeginWrite(int fd, const std::string &bytes)
    {
        auto result = std::async(std::launch::async, [fd, bytes] {
            return write(fd, bytes.data(), bytes.size()) == (ssize_t)bytes.size() ? 0 : errno;
        });
        EXPECT_TRUE(eventually([&] { return HasTaken(FUSE_WRITE); }));
        return result;
    }

    bool HasTaken(uint32_t opcode)
    {
        const int session = TakeFd((pid_t)Stat().pid, GFS_SESSION_STATE_FD);
        bool found = false;
        for (size_t i = 0; i < GFS_SESSION_SLOTS && !found; i++) {
            fuse_in_header header = {};
            EXPECT_EQ(pread(session, &header, sizeof(header), SlotAt(i)), (ssize_t)sizeof(header));
            found = header.len != 0 && header.opcode == opcode;
        }
        close(session);
        return found;
    }

    static off_t SlotAt(size_t index)
    {
        return (off_t)(offsetof(gfs_session, slots) + index * sizeof(gfs_session_slot));
    }

    const std::string block_ = std::string(64 << 10, 'x');
};

TEST_F(WithoutResend, NeitherARestartNorSigtermFailsAWrite)
{
    ASSERT_NO_FATAL_FAILURE(MountWritable(5000, {"--no-resend"}));
    Writers writers(mountpoint_, 4);

    for (int i = 0; i < 8; i++) {
        EXPECT_TRUE(writers.Progress());
        EXPECT_EQ(Restart(), 0);
        EXPECT_TRUE(writers.Progress());
        const uint32_t pid = Stat().pid;
        KillOne((pid_t)pid, SIGTERM);
        SuccessorOf(pid);
    }
}

TEST_F(WithoutResend, ASlowWriteIsFinishedAndOthersAreServedMeanwhile)
{
    ASSERT_NO_FATAL_FAILURE(MountWritable(6000000, {"--no-resend"}));
    const int fd = Open("a", O_RDWR | O_CREAT);
    const uint32_t pid = Stat().pid;
    auto written = BeginWrite(fd, block_);

    KillOne((pid_t)pid, SIGTERM);
    EXPECT_TRUE(eventually([&] {
        std::ostringstream log;
        log << std::ifstream(dir_ + "/keeper.log").rdbuf();
        return log.str().find("serving on until writes in flight finish") != std::string::npos;
    }));
    struct statfs st = {};
    EXPECT_EQ(statfs(mountpoint_.c_str(), &st), 0);
    EXPECT_EQ(Stat().pid, pid) << "statfs waited for the successor";

    EXPECT_EQ(written.get(), 0);
    SuccessorOf(pid);
    EXPECT_EQ(ReadAll(fd), block_);
    EXPECT_EQ(close(fd), 0);
}

TEST_F(WithoutResend, AKillFailsALargeWriteAndTheFileCanBeWrittenAgain)
{
    ASSERT_NO_FATAL_FAILURE(MountWritable(60000000, {"--no-resend"}));
    const int fd = Open("a", O_RDWR | O_CREAT);
    auto written = BeginWrite(fd, block_);

    Kill();
    EXPECT_EQ(written.get(), EIO);

    const char *quick[] = {SURVIVAL_CLIENT_PATH, "--writable", dir_.c_str(), "--no-resend",
                           nullptr};
    ASSERT_EQ(gfs_keeper_client_restart(client_, "test", quick, in_seconds(90), nullptr, nullptr),
              0);
    EXPECT_EQ(pwrite(fd, block_.data(), block_.size(), 0), (ssize_t)block_.size());
    EXPECT_EQ(close(fd), 0);
    EXPECT_EQ(Get("a"), block_);
}

// As if a thread had been killed between its reply and clearing its slot.
TEST_F(WithoutResend, ARequestThatWasAnsweredIsNotRepeated)
{
    ASSERT_NO_FATAL_FAILURE(MountWritable(0, {"--no-resend"}));
    Put("a", "made again after the unlink");
    struct {
        fuse_in_header header;
        char name[8];
    } request = {{}, "a"};
    request.header.len = sizeof(request);
    request.header.opcode = FUSE_UNLINK;
    request.header.unique = 4; // the first request after INIT
    request.header.nodeid = FUSE_ROOT_ID;
    const int session = TakeFd((pid_t)Stat().pid, GFS_SESSION_STATE_FD);
    ASSERT_EQ(pwrite(session, &request, sizeof(request), SlotAt(GFS_SESSION_SLOTS - 1)),
              (ssize_t)sizeof(request));
    close(session);

    Kill();
    EXPECT_TRUE(eventually([&] { return !HasTaken(FUSE_UNLINK); }));
    EXPECT_EQ(List("").count("a"), 1u);
}

} // namespace
