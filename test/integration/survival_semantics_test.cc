// What applications do with files, in each of the three ways a read can go: copied through the
// client, spliced by it from a worker's file, or by the kernel alone.
#include "survival_fixture.h"

#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/statvfs.h>

namespace
{

constexpr uint64_t kSize = 2 << 20;

struct ReadWay {
    const char *name;
    const char *option;
};

class Semantics : public Survival, public ::testing::WithParamInterface<ReadWay>
{
  protected:
    void MountWay(std::vector<std::string> more = {})
    {
        Client c;
        c.args = {"--size", std::to_string(kSize)};
        c.args.insert(c.args.end(), more.begin(), more.end());
        if (GetParam().option != nullptr) {
            c.args.push_back(GetParam().option);
        }
        gfs_err err = GFS_ERR_INIT;
        ASSERT_EQ(Mount(c, nullptr, &err), 0) << err.text;
    }

    static std::vector<char> Want(unsigned file, uint64_t offset = 0, size_t size = kSize)
    {
        std::vector<char> want(size);
        survival_fill(survival_ino_of_file(file), offset, want.data(), size);
        return want;
    }
};

INSTANTIATE_TEST_SUITE_P(AllWays, Semantics,
                         ::testing::Values(ReadWay{"Copied", nullptr},
                                           ReadWay{"Spliced", "--splice"},
                                           ReadWay{"Passthrough", "--passthrough"}),
                         [](const auto &i) { return std::string(i.param.name); });

TEST_P(Semantics, SixtyFourReadersOfOneFile)
{
    MountWay({"--uncached"});
    std::vector<char> want = Want(3);
    std::vector<std::thread> readers;
    std::atomic<unsigned> good{0};
    for (int i = 0; i < 64; i++) {
        readers.emplace_back([&, i] {
            std::vector<char> got(kSize);
            int fd = open(File(3).c_str(), O_RDONLY | O_CLOEXEC);
            uint64_t step = 4096u << i % 9; // 4 KiB .. 1 MiB
            bool ok = fd >= 0;
            for (uint64_t at = 0; ok && at < kSize; at += step) {
                ok = pread(fd, got.data() + at, step, (off_t)at) == (ssize_t)step;
            }
            close(fd);
            good += ok && got == want ? 1 : 0;
        });
    }
    for (auto &t : readers) {
        t.join();
    }
    EXPECT_EQ(good, 64u);
}

TEST_P(Semantics, MappingsShowTheBytes)
{
    MountWay();
    int fd = open(File(1).c_str(), O_RDONLY | O_CLOEXEC);
    ASSERT_GE(fd, 0);
    for (int flags : {MAP_PRIVATE, MAP_SHARED}) {
        void *map = mmap(nullptr, kSize, PROT_READ, flags, fd, 0);
        ASSERT_NE(map, MAP_FAILED) << strerror(errno);
        EXPECT_EQ(memcmp(map, Want(1).data(), kSize), 0);
        munmap(map, kSize);
    }
    EXPECT_EQ(mmap(nullptr, kSize, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0), MAP_FAILED);
    close(fd);
}

TEST_P(Semantics, SendfileAndODirectAndTheEndOfTheFile)
{
    MountWay();
    int fd = open(File(2).c_str(), O_RDONLY | O_CLOEXEC);
    int out = memfd_create("out", MFD_CLOEXEC);
    ASSERT_GE(fd, 0);
    off_t at = 0;
    while (at < (off_t)kSize) {
        ASSERT_GT(sendfile(out, fd, &at, kSize - (size_t)at), 0) << strerror(errno);
    }
    std::vector<char> got(kSize);
    EXPECT_EQ(pread(out, got.data(), kSize, 0), (ssize_t)kSize);
    EXPECT_EQ(got, Want(2));
    close(out);

    EXPECT_EQ(pread(fd, got.data(), 65536, kSize - 1000), 1000);
    EXPECT_EQ(memcmp(got.data(), Want(2, kSize - 1000, 1000).data(), 1000), 0);
    EXPECT_EQ(pread(fd, got.data(), 65536, kSize), 0);
    EXPECT_EQ(pread(fd, got.data(), 65536, kSize * 3), 0);
    close(fd);

    void *aligned = nullptr;
    ASSERT_EQ(posix_memalign(&aligned, 4096, kSize), 0);
    fd = open(File(2).c_str(), O_RDONLY | O_CLOEXEC | O_DIRECT);
    ASSERT_GE(fd, 0);
    EXPECT_EQ(pread(fd, aligned, kSize, 0), (ssize_t)kSize);
    EXPECT_EQ(memcmp(aligned, Want(2).data(), kSize), 0);
    close(fd);
    free(aligned);
}

TEST_P(Semantics, BehindFourGibibytesAndMapped)
{
    MountWay();
    constexpr uint64_t offset = (UINT64_C(4) << 30) + 8192;
    std::vector<char> got(1 << 16), want(1 << 16);
    survival_fill(survival_ino_of_big(), offset, want.data(), want.size());
    int fd = open((mountpoint_ + "/big").c_str(), O_RDONLY | O_CLOEXEC);
    ASSERT_GE(fd, 0);
    EXPECT_EQ(pread(fd, got.data(), got.size(), (off_t)offset), (ssize_t)got.size());
    EXPECT_EQ(got, want);
    void *map = mmap(nullptr, want.size(), PROT_READ, MAP_SHARED, fd, (off_t)offset);
    ASSERT_NE(map, MAP_FAILED) << strerror(errno);
    EXPECT_EQ(memcmp(map, want.data(), want.size()), 0);
    munmap(map, want.size());
    EXPECT_EQ(lseek(fd, 0, SEEK_END), (off_t)SURVIVAL_BIG_SIZE);
    close(fd);
}

// A file that is cut stands for one with a bad sector: a read returns the bytes before it.
TEST_F(Survival, AShortReadOfAWorkersFileIsNotTheEndOfTheFile)
{
    Client c;
    c.args = {"--size", std::to_string(kSize), "--splice", "--uncached"};
    ASSERT_EQ(Mount(c), 0);
    const int fd = open(File(3).c_str(), O_RDONLY | O_DIRECT | O_CLOEXEC);
    ASSERT_GE(fd, 0);

    int cut = 0;
    for (const auto &held :
         std::filesystem::directory_iterator("/proc/" + std::to_string(Stat().pid) + "/fd")) {
        std::error_code gone;
        if (std::filesystem::read_symlink(held, gone).string().rfind("/memfd:survival", 0) == 0) {
            cut += truncate(held.path().c_str(), 2048) == 0;
        }
    }
    EXPECT_GT(cut, 0);
    for (const size_t size : {size_t{4096}, size_t{128} << 10, size_t{1} << 20}) {
        std::vector<char> got(size), want(size);
        survival_fill(survival_ino_of_file(3), 0, want.data(), size);
        EXPECT_EQ(pread(fd, got.data(), size, 0), static_cast<ssize_t>(size));
        EXPECT_TRUE(got == want) << size;
    }
    close(fd);
}

// Forces each way, and shows that it was the one: the backend answers no read at all meanwhile.
TEST_F(Survival, AWorkersFileIsSplicedWhereTheKernelMayNotReadItAlone)
{
    std::string hang = dir_ + "/hang";
    Client c;
    // The keeper backs files of read-only mounts only: passthrough was wanted and cannot be.
    c.options = GFS_KEEPER_ALLOW_OTHER;
    c.args = {"--size", std::to_string(kSize), "--passthrough", "--splice", "--hang", hang};
    ASSERT_EQ(Mount(c), 0);
    std::ofstream(hang) << "x";
    Readers readers(mountpoint_, kSize, 8);
    ASSERT_TRUE(readers.Progress(512));
    readers.Stop();
    EXPECT_EQ(readers.errors_, 0u) << strerror(readers.last_errno_);
    EXPECT_EQ(readers.wrong_, 0u);
    // A file without a worker's descriptor: copied, so that one waits.
    std::atomic<bool> done{false};
    std::thread copy([&] {
        char byte = 0;
        int fd = open((mountpoint_ + "/deep/a/b/leaf").c_str(), O_RDONLY | O_CLOEXEC);
        EXPECT_EQ(pread(fd, &byte, 1, 0), 1);
        close(fd);
        done = true;
    });
    EXPECT_TRUE(eventually([&] { return Stat().state == GFS_KEEPER_SERVING; }));
    EXPECT_FALSE(done);
    std::filesystem::remove(hang);
    copy.join();
}

// A child that reads past the page cache and says how it ended: 'E' for EINTR, 'B' for bytes.
class Reader
{
  public:
    explicit Reader(const std::string &path)
    {
        EXPECT_EQ(pipe2(pipe_, O_CLOEXEC), 0);
        pid_ = fork();
        EXPECT_GE(pid_, 0);
        if (pid_ == 0) {
            Run(path);
        }
        char ready = 0;
        EXPECT_EQ(read(pipe_[0], &ready, 1), 1);
    }
    ~Reader()
    {
        int status = 0;
        if (pid_ > 0) {
            KillOne(pid_, SIGKILL);
            waitpid(pid_, &status, 0);
        }
        close(pipe_[0]);
        close(pipe_[1]);
    }
    Reader(const Reader &) = delete;

    // In read(2)?
    bool Waits()
    {
        std::ifstream in("/proc/" + std::to_string(pid_) + "/syscall");
        long number = -1;
        in >> number;
        return number == SYS_pread64;
    }
    void Signal(int number)
    {
        ASSERT_GT(pid_, 0);
        KillOne(pid_, number);
    }
    char Answer()
    {
        char c = 0;
        EXPECT_EQ(read(pipe_[0], &c, 1), 1);
        return c;
    }
    bool Ended()
    {
        int status = 0;
        if (pid_ > 0 && waitpid(pid_, &status, WNOHANG) != pid_) {
            return false;
        }
        pid_ = -1;
        return true;
    }

  private:
    [[noreturn]] void Run(const std::string &path)
    {
        void *aligned = nullptr;
        struct sigaction action = {};
        action.sa_handler = [](int) {};
        sigaction(SIGUSR1, &action, nullptr);
        int fd = open(path.c_str(), O_RDONLY | O_CLOEXEC | O_DIRECT);
        char c = posix_memalign(&aligned, 4096, 4096) == 0 && fd >= 0 ? 'r' : 'x';
        (void)!write(pipe_[1], &c, 1);
        ssize_t n = pread(fd, aligned, 4096, 0);
        c = n == 4096 ? 'B' : errno == EINTR ? 'E' : 'x';
        (void)!write(pipe_[1], &c, 1);
        _exit(0);
    }

    int pipe_[2] = {-1, -1};
    pid_t pid_ = -1;
};

TEST_F(Survival, ReadersOfAHungBackendCanBeKilledAndInterrupted)
{
    constexpr int kReaders = 24; // many more than the threads it begins with
    std::string hang = dir_ + "/hang";
    Client c;
    c.args = {"--size", std::to_string(kSize), "--hang", hang, "--threads",
              "2",      "--interrupt-ms",      "20"};
    ASSERT_EQ(Mount(c), 0);
    std::ofstream(hang) << "x";
    {
        std::vector<std::unique_ptr<Reader>> readers;
        for (int i = 0; i < kReaders; i++) {
            readers.push_back(std::make_unique<Reader>(File((unsigned)i % SURVIVAL_FILES)));
        }
        for (auto &r : readers) {
            ASSERT_TRUE(eventually([&] { return r->Waits(); }));
        }
        for (int i = 0; i < kReaders; i++) {
            readers[(size_t)i]->Signal(i % 2 == 0 ? SIGKILL : SIGUSR1);
        }
        for (int i = 0; i < kReaders; i++) {
            if (i % 2 == 0) {
                EXPECT_TRUE(eventually([&] { return readers[(size_t)i]->Ended(); }));
            } else {
                EXPECT_EQ(readers[(size_t)i]->Answer(), 'E');
            }
        }
    }
    // Those that nobody interrupts wait on, and get their bytes.
    Reader patient(File(0));
    ASSERT_TRUE(eventually([&] { return patient.Waits(); }));
    struct stat st;
    EXPECT_EQ(stat((mountpoint_ + "/deep/a").c_str(), &st), 0) << "others are served";
    std::filesystem::remove(hang);
    EXPECT_EQ(patient.Answer(), 'B');
    EXPECT_TRUE(eventually([&] { return patient.Ended(); }));
    EXPECT_EQ(Unmount(), 0);
}

TEST_F(Survival, ASignalDuringAShortReadIsNoError)
{
    Client c;
    c.args = {"--size", std::to_string(kSize), "--delay-us", "100000"};
    ASSERT_EQ(Mount(c), 0);
    Reader reader(File(0));
    ASSERT_TRUE(eventually([&] { return reader.Waits(); }));
    reader.Signal(SIGUSR1);
    EXPECT_EQ(reader.Answer(), 'B') << "the grace time is a second";
}

TEST_F(Survival, NamesOf255BytesAndStatfs)
{
    ASSERT_EQ(Mount(Client()), 0);
    struct stat st;
    EXPECT_EQ(stat((mountpoint_ + "/" + std::string(255, 'n')).c_str(), &st), 0);
    EXPECT_EQ(st.st_size, 100);
    EXPECT_NE(stat((mountpoint_ + "/" + std::string(256, 'n')).c_str(), &st), 0);
    EXPECT_EQ(errno, ENAMETOOLONG);
    EXPECT_NE(stat((mountpoint_ + "/" + std::string(254, 'n')).c_str(), &st), 0);
    EXPECT_EQ(errno, ENOENT);
    bool listed = false;
    for (const auto &entry : std::filesystem::directory_iterator(mountpoint_)) {
        listed = listed || entry.path().filename() == std::string(255, 'n');
    }
    EXPECT_TRUE(listed);

    struct statvfs fs;
    ASSERT_EQ(statvfs(mountpoint_.c_str(), &fs), 0);
    EXPECT_EQ(fs.f_blocks * fs.f_frsize, (uint64_t)SURVIVAL_FILES << 20);
    EXPECT_EQ(fs.f_bavail, 0u);
    EXPECT_EQ(fs.f_namemax, 255u);
    EXPECT_NE(fs.f_flag & ST_RDONLY, 0u);
}

TEST_F(Survival, TheFileOfStatisticsTellsWhatTheMountDid)
{
    gfs_keeper_info info = {};
    ASSERT_EQ(Mount(Client(), &info), 0);
    KillOne((pid_t)info.pid, SIGKILL);
    info = SuccessorOf(info.pid);
    Readers readers(mountpoint_, 1 << 20, 2);
    ASSERT_TRUE(readers.Progress(8));
    readers.Stop();
    std::string path = mountpoint_ + "/.goosefs.stat";
    std::string text(1 << 20, '\0');
    int fd = open(path.c_str(), O_RDONLY | O_CLOEXEC);
    ASSERT_GE(fd, 0) << strerror(errno);
    ssize_t n = pread(fd, text.data(), text.size(), 0);
    ASSERT_GT(n, 0) << strerror(errno);
    text.resize((size_t)n);
    EXPECT_EQ(pread(fd, text.data(), 10, n + 1000000), 0);
    close(fd);
    for (const char *line :
         {"goosefs_fuse_mount_restarts_total 1\n", "goosefs_fuse_op_seconds_count{op=\"read\"} ",
          "goosefs_fuse_passthrough_opens_total 0\n"}) {
        EXPECT_NE(text.find(line), std::string::npos) << line << text;
    }
    struct stat st;
    EXPECT_EQ(stat(path.c_str(), &st), 0);
    EXPECT_NE(open(path.c_str(), O_WRONLY | O_CLOEXEC), 0);
    EXPECT_EQ(errno, EROFS);
    for (const auto &entry : std::filesystem::directory_iterator(mountpoint_)) {
        EXPECT_NE(entry.path().filename(), ".goosefs.stat") << "listings do not show it";
    }
    EXPECT_NE(stat((mountpoint_ + "/deep/.goosefs.stat").c_str(), &st), 0) << "the root has it";
}

// Masters that lost their journals number their files anew (goosefs/master/namespace/ns_mount.c).
// A path leads to the new files; an old number never leads to another file.
TEST_F(Survival, NewNumbersAreFoundByPath)
{
    Client c;
    std::string renumber = dir_ + "/renumber";
    c.args = {"--renumber", renumber}; // entries stay valid for a second: the kernel uses them
    ASSERT_EQ(Mount(c), 0);
    std::string leaf = mountpoint_ + "/deep/a/b/leaf";
    struct stat before, after;
    ASSERT_EQ(stat(leaf.c_str(), &before), 0);
    int held = open(leaf.c_str(), O_RDONLY | O_CLOEXEC);
    ASSERT_GE(held, 0);

    close(open(renumber.c_str(), O_CREAT | O_WRONLY | O_CLOEXEC, 0600));
    int fd = open(leaf.c_str(), O_RDONLY | O_CLOEXEC);
    ASSERT_GE(fd, 0) << strerror(errno);
    char want[100];
    char got[100];
    ASSERT_EQ(pread(held, want, sizeof(want), 0), 100) << "what is open stays readable";
    EXPECT_EQ(pread(fd, got, sizeof(got), 0), 100);
    EXPECT_EQ(memcmp(want, got, sizeof(want)), 0);
    ASSERT_EQ(stat(leaf.c_str(), &after), 0);
    EXPECT_NE(before.st_ino, after.st_ino);
    DIR *d = opendir((mountpoint_ + "/deep/a").c_str());
    ASSERT_NE(d, nullptr);
    bool listed = false;
    while (struct dirent *e = readdir(d)) {
        listed = listed || strcmp(e->d_name, "b") == 0;
    }
    EXPECT_TRUE(listed);
    closedir(d);
    close(fd);
    close(held);
}

// Seconds per entry of listing all, attributes with them (readdirplus).
double SecondsPerEntry(const std::string &path, uint64_t entries)
{
    int64_t from = gfs_clock_mono();
    uint64_t n = 0;
    std::string last;
    DIR *d = opendir(path.c_str());
    EXPECT_NE(d, nullptr);
    while (struct dirent *e = readdir(d)) {
        if (e->d_name[0] == '.') {
            continue;
        }
        EXPECT_LT(last, e->d_name) << "lost or repeated";
        last = e->d_name;
        n++;
    }
    closedir(d);
    EXPECT_EQ(n, entries);
    return (double)(gfs_clock_mono() - from) / 1e9 / (double)entries;
}

// GFS_SURVIVAL_FULL: a million entries beside 100,000, else a tenth of both.
TEST_F(Survival, TenTimesTheEntriesTakeTenTimesAsLongNotMore)
{
    const uint64_t large = getenv("GFS_SURVIVAL_FULL") != nullptr ? 1000000 : 100000;
    double best[2] = {1e9, 1e9};
    for (int i = 0; i < 2; i++) {
        Client c;
        uint64_t entries = i == 0 ? large / 10 : large;
        c.id = "many" + std::to_string(i);
        c.mountpoint = dir_ + "/" + c.id;
        c.args = {"--entries", std::to_string(entries)};
        ASSERT_EQ(Mount(c), 0);
        // Other work on the machine makes one of them slow, not all.
        for (int round = 0; round < 3; round++) {
            best[i] = std::min(best[i], SecondsPerEntry(c.mountpoint + "/many", entries));
        }
    }
    RecordProperty("ratio", std::to_string(best[1] / best[0]));
    // Reading a page from the start each time would be ten times as much for each entry.
    EXPECT_LT(best[1], best[0] * 5);
}

} // namespace
