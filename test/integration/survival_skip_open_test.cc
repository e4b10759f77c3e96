// Mounts whose kernel opens files without a request (goosefs/fuse/ops/skip_open.c).
#include "survival_fixture.h"

#include <sys/mman.h>
#include <sys/utsname.h>

namespace
{

constexpr uint64_t kSize = 256 << 10;
constexpr unsigned kEnough = 10000; // opens
constexpr unsigned kFiles = 300;
constexpr int64_t kNameNs = GFS_NS_PER_S; // of survival_client, and of its attributes
const char *const kSkipped = "goosefs_fuse_open_skipped_since_seconds";

class SkipOpen : public Survival
{
  protected:
    void MountWith(const char *wish, std::vector<std::string> more = {}, Client c = Client())
    {
        for (unsigned i = 0; i < SURVIVAL_FILES; i++) {
            Become(i, 0, kSize);
        }
        c.args = {"--skip-open", wish, "--versions", dir_ + "/versions"};
        c.args.insert(c.args.end(), more.begin(), more.end());
        gfs_err err = GFS_ERR_INIT;
        ASSERT_EQ(Mount(c, nullptr, &err), 0) << err.text;
    }

    void Become(unsigned file, uint64_t version, uint64_t size)
    {
        survival_version v = {version, size};
        int fd = open((dir_ + "/versions").c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
        ASSERT_EQ(pwrite(fd, &v, sizeof(v), (off_t)(file * sizeof(v))), (ssize_t)sizeof(v));
        close(fd);
    }

    static std::string Want(uint64_t node, uint64_t size, uint64_t offset = 0)
    {
        std::string want(size, '\0');
        survival_fill(node, offset, want.data(), size);
        return want;
    }

    // The bytes up to the end, or the error's name.
    static std::string ReadAll(int fd)
    {
        std::string got;
        char buf[64 << 10];
        ssize_t n;
        while ((n = pread(fd, buf, sizeof(buf), (off_t)got.size())) > 0) {
            got.append(buf, (size_t)n);
        }
        return n == 0 ? got : strerrorname_np(errno);
    }

    static std::string Read(const std::string &path)
    {
        int fd = open(path.c_str(), O_RDONLY | O_CLOEXEC);
        if (fd < 0) {
            return std::string("open: ") + strerrorname_np(errno);
        }
        std::string got = ReadAll(fd);
        close(fd);
        return got;
    }

    // -1: there is no such line.
    int64_t Figure(const std::string &name)
    {
        const std::string text = "\n" + Read(mountpoint_ + "/.goosefs.stat");
        const size_t at = text.find("\n" + name);
        return at == std::string::npos ? -1 : atoll(text.c_str() + text.find(' ', at));
    }

    void Open(unsigned times, const std::string &path)
    {
        for (unsigned i = 0; i < times; i++) {
            int fd = open(path.c_str(), O_RDONLY | O_CLOEXEC);
            ASSERT_GE(fd, 0) << strerror(errno);
            close(fd);
        }
    }

    // Counts the kernel's requests. Names that run out meanwhile cost a few.
    bool KernelSkips()
    {
        Open(1, mountpoint_ + "/empty");
        const int64_t before = Figure("goosefs_fuse_mount_requests_total");
        Open(200, mountpoint_ + "/empty");
        EXPECT_GT(before, 0);
        return Figure("goosefs_fuse_mount_requests_total") - before < 200;
    }

    void OpenManyFiles()
    {
        for (unsigned i = 0; i < kFiles; i++) {
            char name[32];
            snprintf(name, sizeof(name), "/many/e%07u", i);
            Open(1, mountpoint_ + name);
        }
    }

    // More opens, and for a longer time, than a mount needs to decide.
    void OpenEnough()
    {
        OpenManyFiles();
        OpenOneFileOften();
    }

    void OpenOneFileOften()
    {
        Open(kEnough, mountpoint_ + "/empty");
        for (const int64_t end = gfs_clock_mono() + 3 * kNameNs; gfs_clock_mono() < end;) {
            Open(1, mountpoint_ + "/empty");
            usleep(1000);
        }
    }

    void ReplaceClient()
    {
        const uint32_t pid = Stat().pid;
        KillOne((pid_t)pid, SIGKILL);
        SuccessorOf(pid);
    }
};

class SkipOpenAuto : public SkipOpen
{
  protected:
    void SetUp() override
    {
        utsname name = {};
        ASSERT_EQ(uname(&name), 0);
        if (strverscmp(name.release, "6.19") < 0) {
            GTEST_SKIP() << "mounts decide by themselves from Linux 6.19 on";
        }
        SkipOpen::SetUp();
    }
};

TEST_F(SkipOpenAuto, ManyOpensOfSmallFilesEndOpenAndFilesThatAreOpenGoOn)
{
    MountWith("auto");
    int before = open(File(0).c_str(), O_RDONLY | O_CLOEXEC);
    EXPECT_FALSE(KernelSkips());
    EXPECT_EQ(Figure(kSkipped), -1);
    OpenEnough();
    EXPECT_TRUE(KernelSkips());
    const int64_t since = Figure(std::string(kSkipped) + "{reason=\"small_files\"}");
    EXPECT_NEAR((double)since, (double)time(nullptr), 600);
    EXPECT_TRUE(ReadAll(before) == Want(survival_node_of(0, 0), kSize));
    close(before);

    ReplaceClient();
    EXPECT_EQ(Figure(kSkipped), since);
    EXPECT_TRUE(Read(File(1)) == Want(survival_node_of(1, 0), kSize));
}

TEST_F(SkipOpenAuto, OneFileThatIsOpenedOftenDecidesNothing)
{
    MountWith("auto");
    OpenOneFileOften();
    EXPECT_FALSE(KernelSkips());
}

TEST_F(SkipOpenAuto, ALargeFileInAListingKeepsOpenForSuccessorsToo)
{
    MountWith("auto");
    EXPECT_GT(std::distance(std::filesystem::directory_iterator(mountpoint_), {}), 0);
    ReplaceClient();
    OpenEnough();
    EXPECT_FALSE(KernelSkips());
}

TEST_F(SkipOpenAuto, AFileThatHasChangedKeepsOpen)
{
    MountWith("auto");
    int old = open(File(0).c_str(), O_PATH | O_CLOEXEC);
    Become(0, 1, kSize);
    EXPECT_EQ(Read("/proc/self/fd/" + std::to_string(old)), "open: ESTALE");
    close(old);
    OpenEnough();
    EXPECT_FALSE(KernelSkips());
}

TEST_F(SkipOpenAuto, AFileInPassthroughModeKeepsOpen)
{
    MountWith("auto", {"--passthrough"});
    if (!KernelOffersPassthrough()) {
        GTEST_SKIP() << "no passthrough mode here";
    }
    int held = open(File(0).c_str(), O_RDONLY | O_CLOEXEC);
    OpenEnough();
    EXPECT_FALSE(KernelSkips());
    EXPECT_TRUE(Read(File(0)) == Want(survival_node_of(0, 0), kSize));
    close(held);
}

// A name that was looked up just before the decision has attributes that never run out.
TEST_F(SkipOpenAuto, OpenEndsOnlyWhenTheNamesOfBeforeHaveRunOut)
{
    MountWith("auto");
    OpenManyFiles();
    Open(kEnough - kFiles - 1, mountpoint_ + "/empty");
    const int64_t start = gfs_clock_mono();
    ASSERT_TRUE(eventually([&] { return KernelSkips(); }));
    EXPECT_GE(gfs_clock_mono() - start, kNameNs);
}

TEST_F(SkipOpenAuto, TheStatFileIsReadableWhenOpenIsAboutToEnd)
{
    MountWith("auto");
    OpenManyFiles();
    Open(kEnough - kFiles, mountpoint_ + "/empty");
    const int64_t due = gfs_clock_mono() + kNameNs + GFS_NS_PER_S;
    for (bool last = false; !last;) {
        last = gfs_clock_mono() > due;
        ASSERT_GT(Figure("goosefs_fuse_mount_requests_total"), 0);
    }
    EXPECT_TRUE(KernelSkips());
}

TEST_F(SkipOpen, AMountThatTheKernelWouldWriteKeepsOpen)
{
    Client c;
    c.options &= ~(uint32_t)GFS_KEEPER_READ_ONLY;
    MountWith("always", {}, c);
    EXPECT_FALSE(KernelSkips());
    EXPECT_EQ(open(File(0).c_str(), O_RDWR | O_TRUNC | O_CLOEXEC), -1);
    EXPECT_EQ(errno, EROFS);
}

TEST_F(SkipOpen, AMountWhoseKernelChecksNoPermissionsKeepsOpen)
{
    Client c;
    c.options &= ~(uint32_t)GFS_KEEPER_DEFAULT_PERMISSIONS;
    MountWith("always", {}, c);
    EXPECT_FALSE(KernelSkips());
}

TEST_F(SkipOpen, ReadersNoticeNothingOfKilledClients)
{
    MountWith("always", {"--passthrough"});
    ASSERT_TRUE(KernelSkips());
    Readers readers(mountpoint_, kSize, 4);
    for (int i = 0; i < 5; i++) {
        ASSERT_TRUE(readers.Progress());
        ReplaceClient();
    }
    ASSERT_TRUE(readers.Progress());
    readers.Stop();
    EXPECT_EQ(readers.errors_, 0u) << strerror(readers.last_errno_);
    EXPECT_EQ(readers.wrong_, 0u);
    EXPECT_GT(Figure(std::string(kSkipped) + "{reason=\"always\"}"), 0);
}

TEST_F(SkipOpen, ALargeFileIsReadAndMapped)
{
    constexpr uint64_t kPart = 8 << 20, kAt = SURVIVAL_BIG_SIZE - kPart;
    MountWith("always");
    ASSERT_TRUE(KernelSkips());
    int fd = open((mountpoint_ + "/big").c_str(), O_RDONLY | O_CLOEXEC);
    std::string got(kPart, '\0');
    EXPECT_EQ(read(fd, got.data(), kPart), (ssize_t)kPart);
    EXPECT_TRUE(got == Want(survival_ino_of_big(), kPart));
    void *map = mmap(nullptr, kPart, PROT_READ, MAP_SHARED, fd, (off_t)kAt);
    ASSERT_NE(map, MAP_FAILED) << strerror(errno);
    close(fd);
    ReplaceClient();
    EXPECT_EQ(memcmp(map, Want(survival_ino_of_big(), kPart, kAt).data(), kPart), 0);
    munmap(map, kPart);
}

// The name holds for ten seconds, so only the attributes can lead to the new version.
TEST_F(SkipOpen, AnOpenFindsTheNewVersionWhenTheAttributesHaveRunOut)
{
    MountWith("always", {"--no-lease"});
    const std::string first = Want(survival_node_of(0, 0), kSize);
    const std::string second = Want(survival_node_of(0, 1), kSize / 2);
    ASSERT_TRUE(Read(File(0)) == first);
    int old = open(File(0).c_str(), O_RDONLY | O_CLOEXEC);
    Become(0, 1, kSize / 2);
    usleep(100 * 1000); // the bound is what is tested: 50 ms, and the kernel's ticks
    EXPECT_TRUE(ReadAll(old) == first) << "its reader goes on";
    EXPECT_TRUE(Read(File(0)) == second);
    EXPECT_TRUE(ReadAll(old) == first);
    close(old);
}

TEST_F(SkipOpen, AFileThatIsReplacedBeforeItsFirstReadIsStaleOnce)
{
    MountWith("always");
    int old = open(File(0).c_str(), O_RDONLY | O_CLOEXEC);
    Become(0, 1, kSize);
    EXPECT_EQ(ReadAll(old), "ESTALE");
    EXPECT_TRUE(Read(File(0)) == Want(survival_node_of(0, 1), kSize));
    EXPECT_EQ(ReadAll(old), "ESTALE") << "the new version's bytes are not its own";
    close(old);
}

TEST_F(SkipOpen, TheFileOfStatisticsIsNewEachTime)
{
    MountWith("always");
    ASSERT_TRUE(KernelSkips());
    EXPECT_EQ(Figure("goosefs_fuse_read_bytes_total"), 0);
    Read(File(0));
    EXPECT_EQ(Figure("goosefs_fuse_read_bytes_total"), (int64_t)kSize);
    const std::string text = Read(mountpoint_ + "/.goosefs.stat");
    EXPECT_EQ(text.find('\0'), std::string::npos);
    EXPECT_EQ(text.substr(text.size() - 2), "\n\n") << "nothing is cut off";
}

} // namespace
