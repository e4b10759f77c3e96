// Locks between processes of one machine: the kernel keeps them, by the file's node. So a file that somebody has
// open keeps its node, however often it is written, and whoever serves the mount.
// Cluster locks, at the end of this file, are the backend's.
#include "survival_write_fixture.h"

#include <sys/file.h>

#include <future>

namespace
{

enum Kind { FLOCK, POSIX, OFD };

int TryLock(int fd, Kind kind, short type)
{
    struct flock range = {};
    range.l_type = type;
    range.l_whence = SEEK_SET;
    if (kind == FLOCK) {
        return flock(fd, (type == F_WRLCK   ? LOCK_EX
                          : type == F_RDLCK ? LOCK_SH
                                            : LOCK_UN) |
                             LOCK_NB);
    }
    return fcntl(fd, kind == POSIX ? F_SETLK : F_OFD_SETLK, &range);
}

// The kernel looks a file up once more when it has got another node. If that happens again meanwhile, which takes many
// writers that come and go, the caller gets ESTALE.
int OpenToWrite(const std::string &path)
{
    int fd;
    do {
        fd = open(path.c_str(), O_RDWR | O_CLOEXEC);
    } while (fd < 0 && errno == ESTALE);
    return fd;
}

class Locks : public Survival, public ::testing::WithParamInterface<Kind>
{
  protected:
    void SetUp() override
    {
        Survival::SetUp();
        if (dir_.empty()) {
            return;
        }
        Client c;
        c.options = GFS_KEEPER_ALLOW_OTHER | GFS_KEEPER_DEFAULT_PERMISSIONS;
        c.args = {"--writable", dir_, "--uncached"};
        ASSERT_EQ(Mount(c), 0);
        path_ = mountpoint_ + "/lock";
        const int fd = Open(O_WRONLY | O_CREAT);
        ASSERT_EQ(write(fd, "before", 6), 6);
        ASSERT_EQ(close(fd), 0);
    }
    int Open(int flags)
    {
        const int fd = open(path_.c_str(), flags | O_CLOEXEC, 0644);
        EXPECT_GE(fd, 0) << strerror(errno);
        return fd;
    }
    // Another process opens the file and tries. 0: it got the lock, else errno.
    int Try(int flags, short type = F_WRLCK)
    {
        const pid_t pid = fork();
        if (pid == 0) {
            const int fd = open(path_.c_str(), flags | O_CLOEXEC, 0644);
            _exit(fd < 0 ? 255 : TryLock(fd, GetParam(), type) == 0 ? 0 : errno);
        }
        int status = -1;
        EXPECT_EQ(waitpid(pid, &status, 0), pid);
        return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
    }
    void Kill()
    {
        const uint32_t pid = Stat().pid;
        KillOne((pid_t)pid, SIGKILL);
        SuccessorOf(pid);
    }

    std::string path_;
};

} // namespace

TEST_P(Locks, OneHolderKeepsTheOthersOutHoweverTheyOpenTheFile)
{
    // A record lock for writing needs a descriptor for writing.
    const short type = GetParam() == FLOCK ? F_WRLCK : F_RDLCK;
    for (const int flags : {O_RDONLY, O_RDWR}) {
        const int fd = Open(flags);
        ASSERT_EQ(TryLock(fd, GetParam(), flags == O_RDWR ? F_WRLCK : type), 0) << strerror(errno);
        for (int i = 0; i < 3; i++) {
            EXPECT_EQ(Try(O_RDWR), EAGAIN) << flags;
            EXPECT_EQ(Try(O_RDWR | O_CREAT | O_TRUNC), EAGAIN) << flags;
            if (GetParam() == FLOCK) {
                EXPECT_EQ(Try(O_RDONLY), EAGAIN) << flags;
            }
        }
        ASSERT_EQ(TryLock(fd, GetParam(), F_UNLCK), 0) << strerror(errno);
        EXPECT_EQ(Try(O_RDWR), 0) << flags;
        close(fd);
        EXPECT_EQ(Try(O_RDWR), 0) << flags;
    }
}

// Programs that wait for a lock open the file again and again, as Python's filelock does.
TEST_P(Locks, ALockOutlivesClientsThatAreKilled)
{
    const int fd = Open(O_RDWR | O_CREAT | O_TRUNC);
    ASSERT_EQ(TryLock(fd, GetParam(), F_WRLCK), 0) << strerror(errno);
    for (int i = 0; i < 3; i++) {
        Kill();
        EXPECT_EQ(Try(O_RDWR | O_TRUNC), EAGAIN);
        EXPECT_EQ(Try(O_RDWR), EAGAIN);
    }
    ASSERT_EQ(write(fd, "mine", 4), 4) << strerror(errno);
    EXPECT_EQ(Try(O_RDWR), EAGAIN);
    close(fd);
    EXPECT_EQ(Try(O_RDWR), 0);
}

// The file is opened and closed all the time, so it is always about to get another node.
TEST_P(Locks, ACounterThatManyProcessesRaiseMissesNone)
{
    constexpr int kProcesses = 4, kRounds = 60;
    const int zero = Open(O_WRONLY | O_TRUNC);
    ASSERT_EQ(write(zero, "000000", 6), 6);
    ASSERT_EQ(close(zero), 0);
    std::vector<pid_t> children;
    for (int i = 0; i < kProcesses; i++) {
        children.push_back(fork());
        for (int k = 0; children.back() == 0; k++) {
            if (k == kRounds) {
                _exit(0);
            }
            const int fd = OpenToWrite(path_);
            char text[16] = "";
            while (fd >= 0 && TryLock(fd, GetParam(), F_WRLCK) != 0) {
                usleep(1000);
            }
            if (fd < 0 || pread(fd, text, 6, 0) != 6) {
                _exit(fd < 0 ? 1 : 2);
            }
            snprintf(text, sizeof(text), "%06d", (atoi(text) + 1) % 1000000);
            if (pwrite(fd, text, 6, 0) != 6) {
                _exit(3);
            }
            if (close(fd) != 0) {
                _exit(4);
            }
        }
    }
    for (const pid_t pid : children) {
        int status = -1;
        ASSERT_EQ(waitpid(pid, &status, 0), pid);
        EXPECT_EQ(WIFEXITED(status) ? WEXITSTATUS(status) : -1, 0);
    }
    std::string text;
    std::ifstream(path_) >> text;
    EXPECT_EQ(text, "000" + std::to_string(kProcesses * kRounds));
}

// None of them may end the writer of another one.
TEST_P(Locks, ProcessesThatOpenAFileAtOnceAllWriteIt)
{
    for (int i = 0; i < 30; i++) {
        path_ = mountpoint_ + "/new-" + std::to_string(i);
        const int made = Open(O_WRONLY | O_CREAT);
        ASSERT_EQ(write(made, "....", 4), 4);
        ASSERT_EQ(close(made), 0);
        std::vector<std::thread> threads;
        for (int k = 0; k < 4; k++) {
            threads.emplace_back([&, k] {
                const int fd = OpenToWrite(path_);
                while (fd >= 0 && TryLock(fd, OFD, F_WRLCK) != 0) {
                    usleep(1000);
                }
                EXPECT_EQ(pwrite(fd, "abcd" + k, 1, k), 1) << strerror(errno);
                EXPECT_EQ(close(fd), 0) << strerror(errno);
            });
        }
        for (auto &thread : threads) {
            thread.join();
        }
        std::string text;
        std::ifstream(path_) >> text;
        EXPECT_EQ(text, "abcd");
    }
}

// Pods of a node get binds of one mount.
TEST_P(Locks, PodsOfANodeSeeEachOthersLocks)
{
    const std::string pod = dir_ + "/pod";
    ASSERT_EQ(mkdir(pod.c_str(), 0755), 0);
    ASSERT_EQ(mount(mountpoint_.c_str(), pod.c_str(), nullptr, MS_BIND, nullptr), 0)
        << strerror(errno);
    const int fd = Open(O_RDWR);
    EXPECT_EQ(TryLock(fd, GetParam(), F_WRLCK), 0) << strerror(errno);
    path_ = pod + "/lock";
    EXPECT_EQ(Try(O_RDWR), EAGAIN);
    close(fd);
    EXPECT_EQ(Try(O_RDWR), 0);
    EXPECT_EQ(umount2(pod.c_str(), MNT_DETACH), 0) << strerror(errno);
}

// Who waits for a lock reads what the holder wrote, through the descriptor that it waited with.
TEST_P(Locks, WhoGetsTheLockSeesWhatTheHolderWrote)
{
    const int mine = Open(O_RDONLY);
    char buf[32] = "";
    ASSERT_EQ(pread(mine, buf, sizeof(buf), 0), 6);
    for (int i = 0; i < 3; i++) {
        const std::string text = "written in round " + std::to_string(i);
        const pid_t pid = fork();
        if (pid == 0) {
            const int fd = open(path_.c_str(), O_RDWR | O_CLOEXEC);
            const bool good = fd >= 0 && TryLock(fd, GetParam(), F_WRLCK) == 0 &&
                              pwrite(fd, text.data(), text.size(), 0) == (ssize_t)text.size();
            _exit(good ? 0 : 1);
        }
        int status = -1;
        ASSERT_EQ(waitpid(pid, &status, 0), pid);
        ASSERT_EQ(status, 0);
        if (i == 1) {
            Kill();
        }
        ASSERT_EQ(TryLock(mine, GetParam(), F_RDLCK), 0) << strerror(errno);
        const ssize_t n = pread(mine, buf, sizeof(buf), 0);
        ASSERT_GE(n, 0) << strerror(errno);
        EXPECT_EQ(std::string(buf, (size_t)n), text);
        struct stat st;
        ASSERT_EQ(fstat(mine, &st), 0) << strerror(errno);
        EXPECT_EQ(st.st_size, (off_t)text.size());
        ASSERT_EQ(TryLock(mine, GetParam(), F_UNLCK), 0);
    }
    close(mine);
}

INSTANTIATE_TEST_SUITE_P(All, Locks, ::testing::Values(FLOCK, POSIX, OFD), [](const auto &param) {
    return std::string(param.param == FLOCK ? "flock" : param.param == POSIX ? "posix" : "ofd");
});

namespace
{

class ClusterLocks : public Writing
{
  protected:
    void SetUp() override
    {
        Survival::SetUp();
        if (dir_.empty() || HasFailure()) {
            return;
        }
        ASSERT_NO_FATAL_FAILURE(MountWritable(0, Arguments()));
        Put("file", "old");
    }
    virtual std::vector<std::string> Arguments()
    {
        return {"--cluster-locks"};
    }
    // The gates are in writable_locks.h.
    void CloseGate(const std::string &name)
    {
        EXPECT_TRUE(std::ofstream(dir_ + "/" + name).good());
    }
    void AwaitGate(const std::string &name)
    {
        EXPECT_TRUE(eventually([&] { return !std::filesystem::is_empty(dir_ + "/" + name); }))
            << name;
    }
    void OpenGate(const std::string &name)
    {
        EXPECT_TRUE(std::filesystem::remove(dir_ + "/" + name));
    }
    // 0 or errno.
    static std::future<int> StartFlock(int fd)
    {
        return std::async(std::launch::async,
                          [fd] { return TryLock(fd, FLOCK, F_WRLCK) == 0 ? 0 : errno; });
    }
};

// The parameter: whether the client does without FUSE_NOTIFY_RESEND, as before Linux 6.9.
class ClusterLockWaits : public ClusterLocks, public ::testing::WithParamInterface<bool>
{
  protected:
    std::vector<std::string> Arguments() override
    {
        std::vector<std::string> arguments = ClusterLocks::Arguments();
        if (GetParam()) {
            arguments.emplace_back("--no-resend");
        }
        return arguments;
    }
    // Returns once the request has left its thread: the third question is at least the list's second.
    void AwaitWaiting()
    {
        for (int i = 0; i < 3; i++) {
            CloseGate("flock-refused");
            AwaitGate("flock-refused");
            OpenGate("flock-refused");
        }
    }
};

} // namespace

TEST_F(ClusterLocks, TheLateReleaseOfAClosedHandleLeavesItsOwnersNewLock)
{
    const int former = Open("file", O_RDONLY);
    void *map = mmap(nullptr, 1, PROT_READ, MAP_PRIVATE, former, 0); // delays the RELEASE
    ASSERT_NE(map, MAP_FAILED) << strerror(errno);
    EXPECT_EQ(TryLock(former, POSIX, F_RDLCK), 0) << strerror(errno);
    EXPECT_EQ(TryLock(former, POSIX, F_UNLCK), 0) << strerror(errno);

    // A renewal tells the client that it has no locks. A successor renews at once.
    Kill();
    EXPECT_TRUE(eventually([&] { return std::filesystem::exists(dir_ + "/no-locks"); }));
    const int fd = Open("file", O_RDWR);
    close(former);

    EXPECT_EQ(TryLock(fd, POSIX, F_WRLCK), 0) << strerror(errno);
    munmap(map, 1);
    // Another owner. Its refusal waits for a RELEASE that is under way.
    EXPECT_EQ(TryLock(fd, OFD, F_WRLCK) == 0 ? 0 : errno, EAGAIN);
    close(fd);
}

// The kernel names the owner by the address of the open file, and a processor reuses that address at once.
TEST_F(ClusterLocks, TheLateReleaseOfAClosedFileLeavesTheLockOfTheNextOne)
{
    for (int round = 0; round < 5; round++) {
        std::future<int> locked;
        int next = -1;
        CloseGate("flock-ending");
        std::thread([&] {
            cpu_set_t one;
            CPU_ZERO(&one);
            CPU_SET(sched_getcpu(), &one);
            EXPECT_EQ(sched_setaffinity(0, sizeof(one), &one), 0);
            const int former = Open("file", O_RDONLY);
            EXPECT_EQ(TryLock(former, FLOCK, F_RDLCK), 0) << strerror(errno);
            close(former);
            next = Open("file", O_RDONLY);
        }).join();
        AwaitGate("flock-ending");
        locked = StartFlock(next);
        locked.wait_for(std::chrono::milliseconds(100)); // for a grant that overtakes the RELEASE
        OpenGate("flock-ending");
        EXPECT_EQ(locked.get(), 0);

        const int other = Open("file", O_RDONLY);
        EXPECT_EQ(StartFlock(other).get(), EAGAIN);
        close(other);
        EXPECT_EQ(TryLock(next, FLOCK, F_UNLCK), 0) << strerror(errno);
        close(next);
        Put("file", "old");
    }
}

TEST_F(ClusterLocks, ALockThatIsGrantedAfterItsDescriptorWasClosedEnds)
{
    const int holder = Open("file", O_RDWR);
    const int closed = Open("file", O_RDWR);
    ASSERT_EQ(TryLock(holder, OFD, F_WRLCK), 0) << strerror(errno);

    CloseGate("fcntl-refused");
    std::future<int> wait = std::async(std::launch::async, [closed] {
        struct flock range = {};
        range.l_type = F_WRLCK;
        return fcntl(closed, F_SETLKW, &range) == 0 ? 0 : errno;
    });
    AwaitGate("fcntl-refused");
    OpenGate("fcntl-refused");
    close(closed);
    EXPECT_EQ(TryLock(holder, OFD, F_UNLCK), 0) << strerror(errno);
    EXPECT_EQ(wait.get(), EBADF);
    EXPECT_TRUE(eventually([&] { return TryLock(holder, OFD, F_WRLCK) == 0; }));
    close(holder);
}

TEST_F(ClusterLocks, AWaitThatHangsHoldsUpNoOtherFile)
{
    Put("other", "");
    const int fds[] = {Open("file", O_RDWR), Open("file", O_RDWR), Open("other", O_RDWR),
                       Open("other", O_RDWR)};
    ASSERT_EQ(TryLock(fds[0], OFD, F_WRLCK), 0) << strerror(errno);
    ASSERT_EQ(TryLock(fds[2], FLOCK, F_WRLCK), 0) << strerror(errno);

    CloseGate("fcntl-refused");
    std::future<int> hung = std::async(std::launch::async, [&] {
        struct flock range = {};
        range.l_type = F_WRLCK;
        return fcntl(fds[1], F_OFD_SETLKW, &range);
    });
    AwaitGate("fcntl-refused"); // the request's own thread
    OpenGate("fcntl-refused");
    CloseGate("fcntl-refused");
    AwaitGate("fcntl-refused");

    CloseGate("flock-refused");
    std::future<int> other = std::async(std::launch::async, [&] { return flock(fds[3], LOCK_EX); });
    AwaitGate("flock-refused");
    OpenGate("flock-refused");
    EXPECT_EQ(TryLock(fds[2], FLOCK, F_UNLCK), 0) << strerror(errno);
    EXPECT_EQ(other.wait_for(std::chrono::seconds(30)), std::future_status::ready);

    OpenGate("fcntl-refused");
    EXPECT_EQ(TryLock(fds[0], OFD, F_UNLCK), 0) << strerror(errno);
    EXPECT_EQ(hung.get(), 0);
    EXPECT_EQ(other.get(), 0);
    for (const int fd : fds) {
        close(fd);
    }
}

// The next holder would append at the former length.
TEST_F(ClusterLocks, AnUnlockFailsWhileItsHoldersWritesAreUnknownToOthers)
{
    const int holder = Open("file", O_WRONLY | O_APPEND);
    const int other = Open("file", O_RDONLY);
    ASSERT_EQ(TryLock(holder, FLOCK, F_WRLCK), 0) << strerror(errno);
    ASSERT_EQ(write(holder, "more", 4), 4) << strerror(errno);

    CloseGate("close-times-out");
    EXPECT_EQ(TryLock(holder, FLOCK, F_UNLCK), -1);
    EXPECT_EQ(TryLock(holder, FLOCK, F_RDLCK), -1);
    EXPECT_EQ(StartFlock(other).get(), EAGAIN);
    OpenGate("close-times-out");
    EXPECT_EQ(TryLock(holder, FLOCK, F_UNLCK), 0) << strerror(errno);
    EXPECT_EQ(StartFlock(other).get(), 0);
    EXPECT_EQ(lseek(other, 0, SEEK_END), 7);
    close(other);
    close(holder);
}

TEST_F(ClusterLocks, AResentUpgradeIsRefusedWhileAnotherHandleSharesTheLock)
{
    const int upgrades = Open("file", O_RDONLY);
    const int stays = Open("file", O_RDONLY);
    const int leaves = Open("file", O_RDONLY);
    for (const int fd : {upgrades, stays, leaves}) {
        EXPECT_EQ(TryLock(fd, FLOCK, F_RDLCK), 0) << strerror(errno);
    }

    // The second call for a refused upgrade gives up the shared lock.
    CloseGate("flock-ended");
    std::future<int> upgrade = StartFlock(upgrades);
    AwaitGate("flock-ended");
    CloseGate("flock-refused");
    Kill();
    OpenGate("flock-ended");

    // The successor's second call asks for the lock again, because a handle is released meanwhile.
    AwaitGate("flock-refused");
    CloseGate("flock-ended");
    close(leaves);
    AwaitGate("flock-ended");
    OpenGate("flock-ended");
    OpenGate("flock-refused");

    EXPECT_EQ(upgrade.get(), EAGAIN);
    close(stays);
    close(upgrades);
}

TEST_F(ClusterLocks, AGrantDropsOldPagesThoughAWriterBeginsMeanwhile)
{
    const std::string other = MountOther();
    constexpr off_t kLaterPage = 1 << 17;
    Put("file", "old" + std::string(kLaterPage, '.'));
    const int writer = Open("file", O_WRONLY);
    const int reader = Open("file", O_RDONLY);
    // Unlike read(2), a mapping does not notice new attributes.
    auto *map = static_cast<char *>(mmap(nullptr, 3, PROT_READ, MAP_SHARED, reader, 0));
    ASSERT_NE(map, MAP_FAILED) << strerror(errno);
    EXPECT_EQ(std::string(map, 3), "old");
    std::fstream(other + "/file") << "new";

    CloseGate("flock-granted");
    std::future<int> grant = StartFlock(reader);
    AwaitGate("flock-granted");
    EXPECT_EQ(pwrite(writer, "x", 1, kLaterPage), 1) << strerror(errno);
    OpenGate("flock-granted");

    EXPECT_EQ(grant.get(), 0);
    EXPECT_EQ(std::string(map, 3), "new");
    munmap(map, 3);
    close(reader);
    close(writer);
}

// A grant tells the kernel the file's length by storing the last byte.
TEST_F(ClusterLocks, AGrantLeavesTheLastByteThatAnotherProcessWritesMeanwhile)
{
    const int writer = Open("file", O_RDWR);
    const int reader = Open("file", O_RDONLY);
    auto *map = static_cast<char *>(mmap(nullptr, 3, PROT_READ, MAP_SHARED, reader, 0));
    ASSERT_NE(map, MAP_FAILED) << strerror(errno);

    CloseGate("last-byte-read");
    std::future<int> grant = StartFlock(reader);
    AwaitGate("last-byte-read");
    EXPECT_EQ(pwrite(writer, "new", 3, 0), 3) << strerror(errno);
    EXPECT_EQ(pwrite(writer, "new", 3, 0), 3) << strerror(errno); // the first one drops its page
    EXPECT_EQ(std::string(map, 3), "new");
    OpenGate("last-byte-read");

    EXPECT_EQ(grant.get(), 0);
    EXPECT_EQ(std::string(map, 3), "new");
    munmap(map, 3);
    close(reader);
    close(writer);
}

TEST_P(ClusterLockWaits, AWaitOutlivesClientsThatAreKilledOrReplaced)
{
    const int holder = Open("file", O_RDONLY);
    const int waiter = Open("file", O_RDONLY);
    ASSERT_EQ(TryLock(holder, FLOCK, F_WRLCK), 0) << strerror(errno);
    std::future<int> wait =
        std::async(std::launch::async, [&] { return flock(waiter, LOCK_EX) == 0 ? 0 : errno; });

    for (const int signal : {SIGKILL, SIGTERM, SIGKILL}) {
        AwaitWaiting();
        const uint32_t pid = Stat().pid;
        KillOne((pid_t)pid, signal);
        SuccessorOf(pid);
    }
    EXPECT_EQ(wait.wait_for(std::chrono::seconds(0)), std::future_status::timeout);
    EXPECT_EQ(TryLock(holder, FLOCK, F_UNLCK), 0) << strerror(errno);
    EXPECT_EQ(wait.get(), 0);

    // No successor serves the answered request again, which would end the lock.
    Kill();
    EXPECT_EQ(StartFlock(holder).get(), EAGAIN);
    close(waiter);
    close(holder);
}

TEST_P(ClusterLockWaits, ASignalEndsAWaitThatASuccessorHasTakenOver)
{
    const int holder = Open("file", O_RDONLY);
    const int waiter = Open("file", O_RDONLY);
    ASSERT_EQ(TryLock(holder, FLOCK, F_WRLCK), 0) << strerror(errno);
    const pid_t child = fork();
    if (child == 0) {
        _exit(flock(waiter, LOCK_EX));
    }

    AwaitWaiting();
    Kill();
    AwaitWaiting();
    ASSERT_EQ(kill(child, SIGKILL), 0);
    int status = 0;
    ASSERT_EQ(waitpid(child, &status, 0), child);
    EXPECT_TRUE(WIFSIGNALED(status));
    close(waiter);
    close(holder);
}

INSTANTIATE_TEST_SUITE_P(All, ClusterLockWaits, ::testing::Bool(),
                         [](const auto &param) { return param.param ? "no_resend" : "resend"; });
