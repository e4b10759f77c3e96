// Files of a mount that other machines write, too.
#include <atomic>
#include <thread>

#include "survival_write_fixture.h"

namespace
{

void WriteAt(const std::string &path, int flags, const std::string &bytes, off_t offset = 0)
{
    const int fd = open(path.c_str(), O_WRONLY | O_CLOEXEC | flags, 0644);
    ASSERT_GE(fd, 0) << strerror(errno);
    ASSERT_EQ(pwrite(fd, bytes.data(), bytes.size(), offset), (ssize_t)bytes.size());
    ASSERT_EQ(close(fd), 0);
}

} // namespace

TEST_F(Writing, AFileThatChangedElsewhereIsAppendedTo)
{
    const std::string other = MountOther();
    Put("a", "one");
    for (int i = 0; i < 20; i++) {
        // This mount knows the file as it was before.
        ASSERT_EQ(access(At("a").c_str(), F_OK), 0);
        const int fd = open((other + "/a").c_str(), O_WRONLY | O_APPEND | O_CLOEXEC);
        ASSERT_GE(fd, 0) << strerror(errno);
        ASSERT_EQ(write(fd, "+", 1), 1);
        ASSERT_EQ(close(fd), 0);
        Put("a", "-", O_APPEND);
    }
    EXPECT_EQ(Get("a").size(), 43u);
    EXPECT_EQ(gfs_keeper_client_unmount(client_, "other", 0, in_seconds(60), nullptr), 0);
}

TEST_F(Writing, AFileThatWasClosedElsewhereIsSeenWholeAtTheNextOpen)
{
    const std::string other = MountOther();
    for (int i = 0; i < 20; i++) {
        const std::string name = "a" + std::to_string(i);
        const int fd = open((other + "/" + name).c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
        ASSERT_GE(fd, 0) << strerror(errno);
        ASSERT_EQ(write(fd, "one", 3), 3);
        ASSERT_EQ(fsync(fd), 0);
        EXPECT_EQ(Get(name), "one");
        ASSERT_EQ(write(fd, "two", 3), 3);
        ASSERT_EQ(close(fd), 0);
        EXPECT_EQ(Get(name), "onetwo");
    }
    // The same file, as long as before: this kernel has its pages.
    for (int i = 0; i < 20; i++) {
        const std::string bytes(5000, (char)('a' + i));
        const int fd = open((other + "/b").c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
        ASSERT_GE(fd, 0) << strerror(errno);
        ASSERT_EQ(write(fd, bytes.data(), bytes.size()), (ssize_t)bytes.size());
        ASSERT_EQ(close(fd), 0);
        EXPECT_EQ(Get("b"), bytes);
    }
    EXPECT_EQ(gfs_keeper_client_unmount(client_, "other", 0, in_seconds(60), nullptr), 0);
}

TEST_F(Writing, AReaderNeverGetsTwoVersionsThatAnotherMachineWroteInOne)
{
    const std::string other = MountOther();
    for (const size_t after : {4u, 3000u, 5u << 20, 6u << 20}) {
        const std::string old(5 << 20, 'a'), now(after, 'b');
        std::string got(old.size(), '\0');
        Put("a", old);
        const int fd = Open("a", after == old.size() ? O_RDWR : O_RDONLY);
        ASSERT_EQ(posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED), 0);
        ASSERT_EQ(posix_fadvise(fd, 0, 0, POSIX_FADV_RANDOM), 0);
        ASSERT_EQ(pread(fd, got.data(), 4096, 0), 4096) << strerror(errno);
        WriteAt(other + "/a", O_TRUNC, now);
        // The kernel has a page of the old version, and its length.
        EXPECT_EQ(pread(fd, got.data(), 4096, 1 << 20), -1) << got[0];
        EXPECT_EQ(errno, ESTALE);
        EXPECT_TRUE(Get("a") == now) << after;
        close(fd);
    }
    EXPECT_EQ(gfs_keeper_client_unmount(client_, "other", 0, in_seconds(60), nullptr), 0);
}

TEST_F(Writing, AHandleReadsWhatItHasWrittenIntoAnotherMachinesNewVersion)
{
    const std::string other = MountOther();
    char got[4] = "";
    Put("a", std::string(9000, 'a'));
    const int fd = Open("a", O_RDWR);
    WriteAt(other + "/a", O_TRUNC, std::string(9000, 'b'));
    ASSERT_EQ(pwrite(fd, "own", 3, 5000), 3) << strerror(errno);
    ASSERT_EQ(close(dup(fd)), 0); // ends the writer
    ASSERT_EQ(posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED), 0);
    EXPECT_EQ(pread(fd, got, 3, 5000), 3) << strerror(errno);
    EXPECT_STREQ(got, "own");
    close(fd);
    EXPECT_EQ(gfs_keeper_client_unmount(client_, "other", 0, in_seconds(60), nullptr), 0);
}

TEST_F(Writing, PagesThatWereReadWhileAnotherMachineWroteAreDroppedAtTheNextOpen)
{
    const std::string other = MountOther();
    struct stat st = {};
    char got[8];
    Put("a", "head");
    const int reader = Open("a", O_RDONLY);
    const int there = open((other + "/a").c_str(), O_WRONLY | O_CLOEXEC);
    ASSERT_EQ(pwrite(there, "tail", 4, 4), 4) << strerror(errno);
    ASSERT_EQ(fsync(there), 0);
    ASSERT_TRUE(eventually([&] { return fstat(reader, &st) == 0 && st.st_size == 8; }));
    ASSERT_EQ(pread(reader, got, sizeof(got), 0), 8) << strerror(errno);
    ASSERT_EQ(pwrite(there, "HEAD", 4, 0), 4);
    ASSERT_EQ(close(there), 0);
    EXPECT_EQ(Get("a"), "HEADtail");
    close(reader);
    EXPECT_EQ(gfs_keeper_client_unmount(client_, "other", 0, in_seconds(60), nullptr), 0);
}

// The kernel drops the pages only after it has got the answer to the first open, or has taken another length.
TEST_F(Writing, AllOfSeveralOpensAtOnceSeeAnotherMachinesEdit)
{
    const std::string other = MountOther();
    constexpr off_t kLast = (32 << 20) - 1;
    size_t length = kLast + 1;
    Put("a", std::string(length, '-'));
    for (char mark = 'a'; mark < 'q'; mark++) {
        std::vector<std::thread> readers(4);
        std::atomic<size_t> ready{0};
        ASSERT_EQ(Get("a").size(), length);
        WriteAt(other + "/a", 0, std::string(1, mark), kLast);
        if (mark % 4 >= 2) {
            WriteAt(other + "/a", O_APPEND, "+", 0);
            length++;
        }
        for (std::thread &reader : readers) {
            reader = std::thread([&] {
                for (ready++; ready < readers.size(); std::this_thread::yield()) {
                }
                const int fd = Open("a", mark < 'i' ? O_RDONLY : O_RDWR);
                char got = 0;
                EXPECT_EQ(pread(fd, &got, 1, kLast), 1);
                EXPECT_EQ(got, mark);
                close(fd);
            });
        }
        for (std::thread &reader : readers) {
            reader.join();
        }
    }
    EXPECT_EQ(gfs_keeper_client_unmount(client_, "other", 0, in_seconds(60), nullptr), 0);
}

// At the end of a file the kernel asks how long it is.
TEST_F(Writing, AReaderDoesNotGoOnWithTheLongerVersionThatAnotherMachineWrote)
{
    ASSERT_EQ(gfs_keeper_client_unmount(client_, "test", 0, in_seconds(60), nullptr), 0);
    MountWritable(0, {"--uncached"});
    const std::string other = MountOther();
    char got[200];
    struct stat st;
    Put("a", std::string(100, 'a'));
    const int fd = Open("a", O_RDONLY);
    ASSERT_EQ(read(fd, got, sizeof(got)), 100) << strerror(errno);
    const int there = open((other + "/a").c_str(), O_WRONLY | O_TRUNC | O_CLOEXEC);
    ASSERT_GE(there, 0) << strerror(errno);
    ASSERT_EQ(write(there, std::string(150, 'b').data(), 150), 150);
    ASSERT_EQ(close(there), 0);
    EXPECT_EQ(read(fd, got, sizeof(got)), 0);
    // tail -f asks first, and goes on.
    ASSERT_EQ(fstat(fd, &st), 0);
    EXPECT_EQ(st.st_size, 150);
    EXPECT_EQ(read(fd, got, sizeof(got)), 50) << strerror(errno);
    close(fd);
    EXPECT_EQ(gfs_keeper_client_unmount(client_, "other", 0, in_seconds(60), nullptr), 0);
}

// The kernel checks no permissions of a file that open(2) has just made.
TEST_F(Writing, AFileThatAnotherMachineMadeFirstIsOpenedWithItsPermissions)
{
    const std::string other = MountOther();
    ASSERT_EQ(mkdir(At("all").c_str(), 0777), 0);
    ASSERT_EQ(chmod(At("all").c_str(), 0777), 0);
    const std::string secret = other + "/all/secret";
    int ready[2];
    int go[2];
    ASSERT_EQ(pipe(ready), 0);
    ASSERT_EQ(pipe(go), 0);
    const pid_t pid = fork();
    ASSERT_GE(pid, 0);
    if (pid == 0) {
        char c = 0;
        bool fine = setgid(1234) == 0 && setuid(1234) == 0 && access(secret.c_str(), F_OK) != 0 &&
                    errno == ENOENT;
        fine = fine && write(ready[1], &c, 1) == 1 && read(go[0], &c, 1) == 1;
        const int fd = open(secret.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0644);
        _exit(!fine ? 1 : fd >= 0 ? 2 : errno == EACCES ? 0 : 3);
    }
    char c = 0;
    ASSERT_EQ(read(ready[0], &c, 1), 1);
    const int fd = open(At("all/secret").c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    ASSERT_GE(fd, 0) << strerror(errno);
    close(fd);
    ASSERT_EQ(write(go[1], &c, 1), 1);
    int status = 0;
    ASSERT_EQ(waitpid(pid, &status, 0), pid);
    EXPECT_EQ(WEXITSTATUS(status), 0) << "2: opened, 1 and 3: other errors";
    for (const int end : {ready[0], ready[1], go[0], go[1]}) {
        close(end);
    }
    EXPECT_EQ(gfs_keeper_client_unmount(client_, "other", 0, in_seconds(60), nullptr), 0);
}

// The kernel may believe permissions for a while. What it allows by old ones is not done.
TEST_F(Writing, WhatAnotherMachineHasForbiddenIsRefusedAtOnce)
{
    using Path = const std::string &;
    const std::string other = MountOther();
    const std::vector<std::pair<const char *, std::function<int(Path, Path)>>> changes = {
        {"create",
         [](Path d, Path) {
             return open((d + "/n").c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
         }},
        {"mkdir", [](Path d, Path) { return mkdir((d + "/n").c_str(), 0700); }},
        {"symlink", [](Path d, Path) { return symlink("a", (d + "/n").c_str()); }},
        {"unlink", [](Path, Path f) { return unlink(f.c_str()); }},
        {"rename", [](Path d, Path f) { return rename(f.c_str(), (d + "/n").c_str()); }},
        {"read", [](Path, Path f) { return open(f.c_str(), O_RDONLY | O_CLOEXEC); }},
        {"write", [](Path, Path f) { return open(f.c_str(), O_WRONLY | O_TRUNC | O_CLOEXEC); }},
        {"truncate", [](Path, Path f) { return truncate(f.c_str(), 0); }},
        {"chmod", [](Path, Path f) { return chmod(f.c_str(), 0777); }},
    };
    for (const auto &[name, change] : changes) {
        const std::string dir = name, file = dir + "/f";
        ASSERT_EQ(mkdir(At(dir).c_str(), 0700), 0);
        Put(file, "bytes");
        ASSERT_EQ(chown(At(dir).c_str(), 1234, 0), 0);
        ASSERT_EQ(chown(At(file).c_str(), 1234, 0), 0);
        const bool by_file = dir == "read" || dir == "write" || dir == "truncate" || dir == "chmod";

        setfsuid(1234);
        EXPECT_EQ(faccessat(AT_FDCWD, (other + "/" + file).c_str(), R_OK | W_OK, AT_EACCESS), 0);
        struct stat st;
        EXPECT_EQ(stat((other + "/" + file).c_str(), &st), 0) << strerror(errno);
        setfsuid(0);
        ASSERT_EQ(chown(At(by_file ? file : dir).c_str(), 0, 0), 0);
        ASSERT_EQ(chmod(At(by_file ? file : dir).c_str(), by_file ? 0600 : 0755), 0);
        setfsuid(1234);
        EXPECT_EQ(change(other + "/" + dir, other + "/" + file), -1) << name;
        EXPECT_EQ(errno, dir == "chmod" ? EPERM : EACCES) << name;
        setfsuid(0);
        EXPECT_EQ(List(dir), std::set<std::string>{"f"}) << name;
        EXPECT_EQ(Get(file), "bytes") << name;
    }
    EXPECT_EQ(gfs_keeper_client_unmount(client_, "other", 0, in_seconds(60), nullptr), 0);
}

// ... and what it has allowed by new ones succeeds, however often they change.
TEST_F(Writing, NobodyIsRefusedBecausePermissionsChangeAllTheTime)
{
    const std::string other = MountOther();
    ASSERT_EQ(mkdir(At("d").c_str(), 0755), 0);
    std::atomic<bool> ends = false;
    std::thread changer([&] {
        for (unsigned i = 0; !ends; i++) {
            EXPECT_EQ(chmod(At("d").c_str(), i % 2 == 0 ? 0777 : 0755), 0) << strerror(errno);
        }
    });
    for (int i = 0; i < 500; i++) {
        const std::string file = other + "/d/" + std::to_string(i % 7);
        const int fd = open(file.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
        EXPECT_GE(fd, 0) << strerror(errno);
        EXPECT_EQ(fchmod(fd, 0644), 0) << strerror(errno);
        close(fd);
        EXPECT_EQ(unlink(file.c_str()), 0) << strerror(errno);
    }
    ends = true;
    changer.join();
    EXPECT_EQ(gfs_keeper_client_unmount(client_, "other", 0, in_seconds(60), nullptr), 0);
}

TEST_F(Writing, TwoMachinesHaveAFileOpenAndTakeTurnsWithWriting)
{
    const std::string other = MountOther();
    const int here = Open("db", O_RDWR | O_CREAT);
    ASSERT_EQ(pwrite(here, "a", 1, 0), 1);
    const int there = open((other + "/db").c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0644);
    ASSERT_GE(there, 0) << strerror(errno);
    ASSERT_EQ(pwrite(here, "b", 1, 1), 1) << "the other one only has it open";
    ASSERT_EQ(pwrite(there, "c", 1, 2), 1) << "after a moment without writes";
    ASSERT_EQ(pwrite(here, "d", 1, 3), 1);
    close(there);
    close(here);
    EXPECT_EQ(Get("db"), "abcd");
    EXPECT_EQ(gfs_keeper_client_unmount(client_, "other", 0, in_seconds(60), nullptr), 0);
}

// A handle that was opened during another machine's write bypasses the page cache.
TEST_F(Writing, AWriteThatBypassesThePageCacheIsSeenByCachedHandles)
{
    const std::string other = MountOther();
    const int there = open((other + "/db").c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0644);
    ASSERT_EQ(pwrite(there, "old", 3, 0), 3) << strerror(errno);
    const int uncached = Open("db", O_RDWR);
    ASSERT_EQ(close(there), 0);
    ASSERT_EQ(pwrite(uncached, "old", 3, 0), 3) << strerror(errno);
    const int cached = Open("db", O_RDONLY);
    EXPECT_EQ(ReadAll(cached), "old");

    ASSERT_EQ(pwrite(uncached, "new", 3, 0), 3) << strerror(errno);
    EXPECT_EQ(ReadAll(cached), "new");
    close(cached);
    close(uncached);
    EXPECT_EQ(gfs_keeper_client_unmount(client_, "other", 0, in_seconds(60), nullptr), 0);
}

TEST_F(Writing, AnAppendThatWaitsForAnotherMachineComesBehindAllThatWasWrittenThere)
{
    const std::string other = MountOther();
    const int here = Open("log", O_WRONLY | O_CREAT | O_APPEND);
    ASSERT_EQ(write(here, "first\n", 6), 6);
    ASSERT_EQ(fsync(here), 0);
    struct stat st;
    ASSERT_EQ(stat((other + "/log").c_str(), &st), 0)
        << "the kernel learns a length that won't last";
    std::thread appender([&] {
        const int there = open((other + "/log").c_str(), O_WRONLY | O_APPEND | O_CLOEXEC);
        ASSERT_GE(there, 0) << strerror(errno);
        EXPECT_EQ(write(there, "last\n", 5), 5);
        close(there);
    });
    ASSERT_EQ(write(here, "more\n", 5), 5);
    close(here);
    appender.join();
    EXPECT_EQ(Get("log"), "first\nmore\nlast\n");
    EXPECT_EQ(gfs_keeper_client_unmount(client_, "other", 0, in_seconds(60), nullptr), 0);
}
