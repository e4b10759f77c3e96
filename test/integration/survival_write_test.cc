// A mount that can be written: what applications do with files, and clients that are killed meanwhile.
#include "survival_write_fixture.h"
#include "support/paths.h"

TEST_F(Writing, AFileIsWrittenReadAndAppendedTo)
{
    Put("a", "hello ");
    EXPECT_EQ(Get("a"), "hello ");
    Put("a", "world", O_APPEND);
    EXPECT_EQ(Get("a"), "hello world");
    struct stat st;
    ASSERT_EQ(stat(At("a").c_str(), &st), 0);
    EXPECT_EQ(st.st_size, 11);
    Put("a", "new");
    EXPECT_EQ(Get("a"), "new");
    EXPECT_EQ(List("."), (std::set<std::string>{"a"}));
}

TEST_F(Writing, AChangeBySomebodyElseClearsTheSetUserIdBit)
{
    const auto mode = [&] {
        struct stat st = {};
        EXPECT_EQ(stat(At("a").c_str(), &st), 0) << strerror(errno);
        return st.st_mode & 07777;
    };
    // In a process of its own, as another user.
    const auto other = [&](const std::function<bool()> &changes) {
        ASSERT_EQ(chmod(At("a").c_str(), 06777), 0) << strerror(errno);
        ASSERT_EQ(mode(), 06777u);
        const pid_t pid = fork();
        if (pid == 0) {
            _exit(setresuid(12345, 12345, 12345) == 0 && changes() ? 0 : 1);
        }
        int status = -1;
        ASSERT_EQ(waitpid(pid, &status, 0), pid);
        ASSERT_EQ(status, 0);
        EXPECT_EQ(mode(), 0777u);
    };
    Put("a", "some bytes");
    ASSERT_EQ(chmod(At("a").c_str(), 06777), 0);
    Put("a", "by root");
    EXPECT_EQ(mode(), 06777u) << "who may set them keeps them";
    const std::string path = At("a");
    other([&] {
        const int fd = open(path.c_str(), O_WRONLY);
        return write(fd, "x", 1) == 1 && close(fd) == 0;
    });
    other([&] { return truncate(path.c_str(), 3) == 0; });
    other([&] { return open(path.c_str(), O_WRONLY | O_TRUNC) >= 0; });
    ASSERT_EQ(chmod(path.c_str(), 06777), 0);
    ASSERT_EQ(chown(path.c_str(), 12345, 12345), 0);
    EXPECT_EQ(mode(), 0777u) << "another owner";
}

TEST_F(Writing, AnInheritedHandleWritesOnWhenAnotherWasClosed)
{
    const int fd = Open("a", O_WRONLY | O_CREAT);
    for (int i = 0; i < 3; i++) {
        ASSERT_EQ(write(fd, "abc", 3), 3) << strerror(errno);
        ASSERT_EQ(close(dup(fd)), 0) << strerror(errno);
        EXPECT_EQ(Get("a").size(), 3u * (i + 1)) << "as close(2) promises";
    }
    ASSERT_EQ(close(fd), 0) << strerror(errno);
    EXPECT_EQ(Get("a"), "abcabcabc");
}

TEST_F(Writing, ALoopThatAppendsLosesNothing)
{
    std::string want;
    for (int i = 0; i < 200; i++) {
        const std::string line = std::to_string(i) + "\n";
        Put("log", line, O_APPEND);
        want += line;
    }
    EXPECT_EQ(Get("log"), want);
}

TEST_F(Writing, AReaderSeesWhatAWriterWritesMeanwhile)
{
    const int out = Open("a", O_RDWR | O_CREAT);
    const int in = Open("a", O_RDONLY);
    ASSERT_EQ(write(out, "one", 3), 3);
    EXPECT_EQ(ReadAll(in), "one");
    ASSERT_EQ(pwrite(out, "TWO", 3, 1), 3);
    EXPECT_EQ(ReadAll(in), "oTWO");
    ASSERT_EQ(fsync(out), 0) << strerror(errno);
    ASSERT_EQ(ftruncate(out, 2), 0) << strerror(errno);
    EXPECT_EQ(ReadAll(in), "oT");
    close(out);
    EXPECT_EQ(ReadAll(in), "oT") << "the writer has gone";
    close(in);
}

TEST_F(Writing, AFileIsRenamedOverAnotherThatIsOpen)
{
    Put("old", "old bytes");
    Put("tmp", "new bytes");
    const int fd = Open("old", O_RDONLY);
    ASSERT_EQ(rename(At("tmp").c_str(), At("old").c_str()), 0) << strerror(errno);
    EXPECT_EQ(Get("old"), "new bytes");
    EXPECT_EQ(ReadAll(fd), "old bytes");
    EXPECT_EQ(List("."), (std::set<std::string>{"old"}));
    close(fd);
}

TEST_F(Writing, AFileIsTruncatedByPath)
{
    Put("a", "abcdef");
    ASSERT_EQ(truncate(At("a").c_str(), 3), 0) << strerror(errno);
    EXPECT_EQ(Get("a"), "abc");
    ASSERT_EQ(truncate(At("a").c_str(), 5), 0) << strerror(errno);
    EXPECT_EQ(Get("a"), std::string("abc\0\0", 5));
}

TEST_F(Writing, AFileIsChangedThroughASharedMapping)
{
    const int fd = Open("map", O_RDWR | O_CREAT);
    ASSERT_EQ(ftruncate(fd, 3 * 4096), 0) << strerror(errno);
    void *at = mmap(nullptr, 3 * 4096, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    ASSERT_NE(at, MAP_FAILED) << strerror(errno);
    memset(at, 'x', 3 * 4096);
    ASSERT_EQ(msync(at, 3 * 4096, MS_SYNC), 0) << strerror(errno);
    munmap(at, 3 * 4096);
    close(fd);
    EXPECT_EQ(Get("map"), std::string(3 * 4096, 'x'));
}

TEST_F(Writing, AnOpenFileOutlivesItsName)
{
    const int fd = Open("a", O_RDWR | O_CREAT);
    ASSERT_EQ(write(fd, "abc", 3), 3);
    ASSERT_EQ(unlink(At("a").c_str()), 0) << strerror(errno);
    EXPECT_TRUE(List(".").empty());
    EXPECT_EQ(access(At("a").c_str(), F_OK), -1);
    Kill();
    ASSERT_EQ(pwrite(fd, "def", 3, 3), 3) << strerror(errno);
    EXPECT_EQ(ReadAll(fd), "abcdef");

    // With the last handle it goes for good: its directory can be removed.
    ASSERT_EQ(mkdir(At("d").c_str(), 0755), 0) << strerror(errno);
    const int other = Open("d/b", O_RDWR | O_CREAT);
    ASSERT_EQ(unlink(At("d/b").c_str()), 0);
    close(other);
    EXPECT_TRUE(eventually([&] { return rmdir(At("d").c_str()) == 0; })) << strerror(errno);
    close(fd);
}

// Its hidden name can be guessed, and its directory may have been the only thing that kept others from it.
TEST_F(Writing, ARemovedFileIsOnlyThatOfWhoHasItOpen)
{
    const int fd = Open("a", O_RDWR | O_CREAT);
    struct stat st;
    char name[GFS_NAME_HIDDEN_SIZE];
    ASSERT_EQ(write(fd, "abc", 3), 3);
    ASSERT_EQ(fstat(fd, &st), 0);
    gfs_name_hidden(st.st_ino, name);
    ASSERT_EQ(unlink(At("a").c_str()), 0) << strerror(errno);
    for (int i = 0; i < 2; i++) {
        EXPECT_EQ(open(At(name).c_str(), O_RDONLY | O_CLOEXEC), -1);
        EXPECT_EQ(errno, ENOENT);
        EXPECT_EQ(truncate(At(name).c_str(), 0), -1);
        EXPECT_EQ(rename(At(name).c_str(), At("b").c_str()), -1);
        EXPECT_EQ(errno, ENOENT);
        EXPECT_EQ(link(At(name).c_str(), At("b").c_str()), -1);
        EXPECT_EQ(unlink(At(name).c_str()), -1);
        EXPECT_EQ(errno, ENOENT);

        const std::string own = "/proc/self/fd/" + std::to_string(fd);
        const int again = open(own.c_str(), O_RDWR | O_CLOEXEC);
        ASSERT_GE(again, 0) << strerror(errno);
        EXPECT_EQ(pwrite(again, "d", 1, 3), 1);
        EXPECT_EQ(ftruncate(fd, 4), 0) << strerror(errno);
        EXPECT_EQ(fstat(fd, &st), 0);
        EXPECT_EQ(st.st_size, 4);
        EXPECT_EQ(ReadAll(fd), "abcd");
        close(again);
        Kill();
    }
    close(fd);
}

TEST_F(Writing, NamesAndAttributesAreChanged)
{
    struct stat st;
    char buf[64] = "";
    ASSERT_EQ(mkdir(At("d").c_str(), 0750), 0) << strerror(errno);
    Put("d/a", "x");
    EXPECT_EQ(rmdir(At("d").c_str()), -1);
    EXPECT_EQ(errno, ENOTEMPTY);
    ASSERT_EQ(symlink("d/a", At("l").c_str()), 0) << strerror(errno);
    EXPECT_EQ(Get("l"), "x");
    EXPECT_EQ(link(At("d/a").c_str(), At("hard").c_str()), -1);
    EXPECT_EQ(errno, EPERM);

    ASSERT_EQ(chmod(At("d/a").c_str(), 0600), 0) << strerror(errno);
    ASSERT_EQ(chown(At("d/a").c_str(), 12, 34), 0) << strerror(errno);
    const timespec times[2] = {{0, 0}, {1000000000, 0}};
    ASSERT_EQ(utimensat(AT_FDCWD, At("d/a").c_str(), times, 0), 0) << strerror(errno);
    ASSERT_EQ(stat(At("d/a").c_str(), &st), 0);
    EXPECT_EQ(st.st_mode, S_IFREG | 0600u);
    EXPECT_EQ(st.st_uid, 12u);
    EXPECT_EQ(st.st_gid, 34u);
    EXPECT_EQ(st.st_mtime, 1000000000);

    ASSERT_EQ(setxattr(At("d/a").c_str(), "user.k", "value", 5, 0), 0) << strerror(errno);
    EXPECT_EQ(getxattr(At("d/a").c_str(), "user.k", buf, sizeof(buf)), 5) << strerror(errno);
    EXPECT_STREQ(buf, "value");
    EXPECT_EQ(listxattr(At("d/a").c_str(), buf, sizeof(buf)), 7);
    ASSERT_EQ(removexattr(At("d/a").c_str(), "user.k"), 0);
    EXPECT_EQ(getxattr(At("d/a").c_str(), "user.k", buf, sizeof(buf)), -1);
    EXPECT_EQ(errno, ENODATA);

    ASSERT_EQ(unlink(At("d/a").c_str()), 0);
    ASSERT_EQ(rmdir(At("d").c_str()), 0) << strerror(errno);
}

TEST_F(Writing, ACopyKeepsTheDateThatItWasGiven)
{
    const int fd = Open("a", O_WRONLY | O_CREAT);
    const timespec times[2] = {{0, 0}, {1000000000, 0}};
    ASSERT_EQ(write(fd, "abc", 3), 3);
    ASSERT_EQ(futimens(fd, times), 0) << strerror(errno);
    ASSERT_EQ(close(fd), 0);
    struct stat st;
    ASSERT_EQ(stat(At("a").c_str(), &st), 0);
    EXPECT_EQ(st.st_mtime, 1000000000);
}

// The kernel closes a file in the background.
TEST_F(Writing, ADateThatIsSetRightAfterCloseStays)
{
    const timespec times[2] = {{0, 0}, {1000000000, 0}};
    for (int i = 0; i < 100; i++) {
        const std::string name = "a" + std::to_string(i % 10);
        Put(name, "abc");
        ASSERT_EQ(utimensat(AT_FDCWD, At(name).c_str(), times, 0), 0) << strerror(errno);
        EXPECT_EQ(Get(name), "abc"); // the next open waits for the end of the last one
        struct statx st;
        ASSERT_EQ(statx(AT_FDCWD, At(name).c_str(), AT_STATX_FORCE_SYNC, STATX_MTIME, &st), 0);
        EXPECT_EQ(st.stx_mtime.tv_sec, 1000000000);
    }
}

TEST_F(Writing, SpaceIsNotReservedButHolesAreRefused)
{
    const int fd = Open("a", O_RDWR | O_CREAT);
    ASSERT_EQ(fallocate(fd, 0, 0, 100), 0) << strerror(errno);
    struct stat st;
    ASSERT_EQ(fstat(fd, &st), 0);
    EXPECT_EQ(st.st_size, 100);
    EXPECT_EQ(fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, 0, 10), -1);
    EXPECT_EQ(errno, EOPNOTSUPP);
    close(fd);
}

// As rm -r and git do it. Positions in a directory count its entries, and a successor finds fewer of them.
TEST_F(Writing, WhoReadsADirectoryAndRemovesWhatItFindsMissesNothing)
{
    constexpr int kFiles = 600;
    ASSERT_EQ(mkdir(At("d").c_str(), 0755), 0) << strerror(errno);
    for (int i = 0; i < kFiles; i++) {
        Put("d/" + std::to_string(i) + std::string(200, 'x'), "");
    }
    DIR *dir = opendir(At("d").c_str());
    ASSERT_NE(dir, nullptr) << strerror(errno);
    int removed = 0;
    for (const dirent *e = readdir(dir); e != nullptr; e = readdir(dir)) {
        if (e->d_name[0] != '.') {
            ASSERT_EQ(unlinkat(dirfd(dir), e->d_name, 0), 0) << strerror(errno);
            if (++removed % 100 == 0) {
                Kill();
            }
        }
    }
    closedir(dir);
    EXPECT_EQ(removed, kFiles);
    EXPECT_EQ(rmdir(At("d").c_str()), 0) << strerror(errno);
}

// musl's buffer is smaller than the kernel's request, so the kernel passes on only a part of each reply.
TEST_F(Writing, AProgramWithASmallBufferGetsEachNameOnce)
{
    constexpr size_t kFiles = 1000;
    ASSERT_EQ(mkdir(At("d").c_str(), 0755), 0) << strerror(errno);
    for (const auto &[removes, kills] : {std::pair{true, false}, {false, true}, {true, true}}) {
        for (size_t i = 0; i < kFiles; i++) {
            Put("d/" + std::to_string(i), "");
        }
        const int dir = Open("d", O_RDONLY | O_DIRECTORY);
        std::multiset<std::string> names;
        alignas(dirent64) char buffer[512];
        for (ssize_t n; (n = getdents64(dir, buffer, 96)) > 0;) {
            for (ssize_t at = 0; at < n;) {
                const auto *e = reinterpret_cast<const dirent64 *>(buffer + at);
                at += e->d_reclen;
                if (e->d_name[0] == '.') {
                    continue;
                }
                names.insert(e->d_name);
                ASSERT_TRUE(!removes || unlinkat(dir, e->d_name, 0) == 0) << strerror(errno);
                if (kills && names.size() % 250 == 0) {
                    Kill();
                }
            }
        }
        close(dir);
        EXPECT_EQ(names.size(), kFiles) << "removes " << removes << ", kills " << kills;
        EXPECT_EQ(std::set<std::string>(names.begin(), names.end()).size(), kFiles);
    }
}

TEST_F(Writing, ProcessesThatOpenAppendAndCloseAtOnceLoseNothing)
{
    constexpr int kProcesses = 8, kLines = 100;
    std::vector<pid_t> children;

    for (int p = 0; p < kProcesses; p++) {
        const pid_t pid = fork();
        for (int i = 0; pid == 0 && i < kLines; i++) {
            const std::string line = std::string(9, (char)('a' + p)) + "\n";
            const int fd = open(At("log").c_str(), O_WRONLY | O_CREAT | O_APPEND, 0644);
            if (fd < 0 || write(fd, line.data(), 10) != 10 || close(fd) != 0) {
                _exit(errno);
            }
        }
        if (pid == 0) {
            _exit(0);
        }
        children.push_back(pid);
    }
    for (const pid_t pid : children) {
        int status = 0;
        ASSERT_EQ(waitpid(pid, &status, 0), pid);
        EXPECT_EQ(status, 0) << strerror(WEXITSTATUS(status));
    }
    std::map<std::string, int> lines;
    std::istringstream in(Get("log"));
    for (std::string line; std::getline(in, line);) {
        lines[line]++;
    }
    EXPECT_EQ(lines.size(), (size_t)kProcesses);
    for (const auto &[line, n] : lines) {
        EXPECT_EQ(n, kLines) << line;
    }
}

TEST_F(Writing, ReadersOpenAFileWhoseWriterOpensItAgainAndAgain)
{
    std::atomic<bool> stop{false};
    std::atomic<int> length{0};
    std::vector<std::thread> readers;

    Put("a", "");
    for (int r = 0; r < 4; r++) {
        readers.emplace_back([&] {
            while (!stop) {
                const size_t least = (size_t)length;
                const std::string got = Get("a");
                ASSERT_GE(got.size(), least);
                ASSERT_EQ(got.find_first_not_of('x'), std::string::npos) << got.size();
            }
        });
    }
    for (int i = 0; i < 500; i++) {
        Put("a", "xxxxxxx", O_APPEND);
        length += 7;
    }
    stop = true;
    for (auto &reader : readers) {
        reader.join();
    }
}

TEST_F(Writing, AFileKeepsItsInodeHoweverOftenItIsWritten)
{
    struct stat before, after;
    Put("a", "one");
    const int fd = Open("a", O_RDONLY);
    ASSERT_EQ(fstat(fd, &before), 0);
    Put("a", "two");
    Put("a", "+", O_APPEND);
    ASSERT_EQ(stat(At("a").c_str(), &after), 0);
    EXPECT_EQ(before.st_ino, after.st_ino);
    EXPECT_EQ(ReadAll(fd), "two+") << "all handles see the same file";
    close(fd);
}

// The kernel is sent back once, looks the file up again, and comes back. ESTALE would be the caller's then.
TEST_F(Writing, AClientThatIsKilledBetweenTheTwoTriesOfAnAppendCostsNoError)
{
    ASSERT_EQ(gfs_keeper_client_unmount(client_, "test", 0, in_seconds(60), nullptr), 0);
    MountWritable(0, {"--die-at-append", "2"});
    const std::string other = MountOther();
    Put("a", "one");
    ASSERT_EQ(access(At("a").c_str(), F_OK), 0);
    const int fd = open((other + "/a").c_str(), O_WRONLY | O_APPEND | O_CLOEXEC);
    ASSERT_GE(fd, 0) << strerror(errno);
    ASSERT_EQ(write(fd, "two", 3), 3);
    ASSERT_EQ(close(fd), 0);
    Put("a", "three", O_APPEND);
    EXPECT_EQ(Stat().restarts, 1u);
    EXPECT_EQ(Get("a"), "onetwothree");
    EXPECT_EQ(gfs_keeper_client_unmount(client_, "other", 0, in_seconds(60), nullptr), 0);
}

// What the project itself needs to call files.
TEST_F(Writing, ReservedNamesCannotBeGiven)
{
    Put("a", "one");
    EXPECT_EQ(open(At(".goosefs.open-1").c_str(), O_WRONLY | O_CREAT, 0644), -1);
    EXPECT_EQ(errno, EPERM);
    EXPECT_EQ(rename(At("a").c_str(), At(".goosefs-new-1").c_str()), -1);
    EXPECT_EQ(errno, EPERM);
    EXPECT_EQ(mkdir(At(".goosefs.open-1").c_str(), 0755), -1);
    EXPECT_EQ(errno, EPERM);
    EXPECT_EQ(rename(At("a").c_str(), At("\xff").c_str()), -1) << "no listing could show it";
    EXPECT_EQ(errno, EINVAL);
}

TEST_F(Writing, ARemovedFileGoesWithItsLastHandleThoughTheClientIsKilledMeanwhile)
{
    for (int i = 0; i < 12; i++) {
        const std::string dir = At("d" + std::to_string(i));
        ASSERT_EQ(mkdir(dir.c_str(), 0755), 0) << strerror(errno);
        const int fd = open((dir + "/f").c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0644);
        ASSERT_GE(fd, 0) << strerror(errno);
        ASSERT_EQ(unlink((dir + "/f").c_str()), 0);
        close(fd);
        usleep((useconds_t)(i % 4 * 500));
        Kill();
        EXPECT_TRUE(eventually([&] { return rmdir(dir.c_str()) == 0; })) << i << strerror(errno);
    }
}

// Each append then needs a correction of the kernel's pages, which must not use up the client's threads either.
TEST_F(Writing, AnAppendBesideATruncatingOpenLeavesNoZeros)
{
    const int log = Open("a", O_WRONLY | O_CREAT | O_APPEND);
    for (int round = 0; round < 100 && !HasFailure(); round++) {
        std::atomic<int> lines{0};
        std::thread appender([&] {
            for (; lines < 400; lines++) {
                EXPECT_EQ(write(log, "line\n", 5), 5) << strerror(errno);
            }
        });
        while (lines < 10) {
            std::this_thread::yield();
        }
        close(Open("a", O_WRONLY | O_TRUNC));
        appender.join();
        EXPECT_TRUE(eventually([&] { return Get("a").find('\0') == std::string::npos; })) << round;
    }
    close(log);
}

// The masters know the length only when the file is synced or closed.
TEST_F(Writing, AnOpenFileKeepsItsLengthWhenItsClientIsKilled)
{
    const int out = Open("a", O_RDWR | O_CREAT);
    const int in = Open("a", O_RDONLY);
    ASSERT_EQ(write(out, "abc", 3), 3);
    Kill();
    struct stat st;
    ASSERT_EQ(stat(At("a").c_str(), &st), 0);
    EXPECT_EQ(st.st_size, 3);
    EXPECT_EQ(ReadAll(in), "abc");
    close(in);
    close(out);
    EXPECT_EQ(Get("a"), "abc");
}

TEST_F(Writing, AFileThatWasTruncatedByPathStaysSoWhenItsClientIsKilled)
{
    Put("a", "abcdef");
    ASSERT_EQ(truncate(At("a").c_str(), 9), 0) << strerror(errno);
    Kill();
    EXPECT_EQ(Get("a"), std::string("abcdef\0\0\0", 9));
}

TEST_F(Writing, AnOpenFileIsWrittenOnWhenTheClientIsUpgraded)
{
    const int fd = Open("a", O_RDWR | O_CREAT);
    std::atomic<bool> stop{false};
    std::atomic<int> written{0};
    std::thread writer([&] {
        for (char c = 'a'; !stop; c = (char)(c == 'z' ? 'a' : c + 1)) {
            ASSERT_EQ(pwrite(fd, &c, 1, written), 1) << strerror(errno);
            written++;
        }
    });
    const char *argv[] = {SURVIVAL_CLIENT_PATH, "--writable", dir_.c_str(),
                          "--delay-us",         "100",        nullptr};
    for (int i = 0; i < 3; i++) {
        const int before = written;
        gfs_err err = GFS_ERR_INIT;
        ASSERT_EQ(gfs_keeper_client_restart(client_, "test", argv, in_seconds(60), nullptr, &err),
                  0)
            << err.text;
        EXPECT_TRUE(eventually([&] { return written > before + 10; }));
    }
    stop = true;
    writer.join();
    ASSERT_EQ(close(fd), 0) << strerror(errno);
    const std::string got = Get("a");
    ASSERT_EQ(got.size(), (size_t)written);
    for (size_t i = 0; i < got.size(); i++) {
        ASSERT_EQ(got[i], (char)('a' + i % 26)) << i;
    }
}

// The client dies with half of a write done, again and again.
TEST_F(Writing, AWriterSeesNothingOfClientsThatAreKilled)
{
    // Without FUSE_NOTIFY_RESEND only a write that fits a slot survives.
    const size_t kBlock = KernelResends() ? 300000 : GFS_SESSION_SLOT_SIZE - 100;
    ASSERT_EQ(Unmount(), 0);
    MountWritable(2000);
    std::atomic<bool> stop{false};
    std::atomic<int> files{0};
    std::thread writer([&] {
        for (int i = 0; !stop; i++) {
            const std::string name = "f" + std::to_string(i % 5);
            const std::string block(kBlock, (char)('a' + i % 26));
            const int fd = open(At(name).c_str(), O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
            ASSERT_GE(fd, 0) << strerror(errno);
            for (int k = 0; k < 4; k++) {
                ASSERT_EQ(write(fd, block.data(), kBlock), (ssize_t)kBlock) << strerror(errno);
            }
            ASSERT_EQ(close(fd), 0) << strerror(errno);
            ASSERT_EQ(rename(At(name).c_str(), At("done").c_str()), 0) << strerror(errno);
            const std::string got = Get("done");
            ASSERT_EQ(got.size(), 4 * kBlock);
            ASSERT_EQ(got.find_first_not_of(block[0]), std::string::npos);
            files++;
        }
    });
    for (int i = 0; i < 10; i++) {
        const int before = files;
        EXPECT_TRUE(eventually([&] { return files > before || stop; }));
        Kill();
    }
    stop = true;
    writer.join();
    EXPECT_GE(files, 10);
    EXPECT_GT(Stat().resends, 0u);
}
