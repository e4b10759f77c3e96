// What the store has on its disks: restarts and boots survived, damage found, full disks borne.
#include <csignal>
#include <fcntl.h>
#include <fstream>
#include <sys/mman.h>
#include <sys/resource.h>

#include <gfs/base/log.h>

#include "../store_fixture.h"
#include "support/eventually.h"

extern "C" int64_t gfsi_worker_health_tick(void *arg); // its header is not C++

namespace
{

// A killed worker had written blocks that its index does not know.
TEST_F(Store, BlocksThatWereNotRecordedTakeNoSpaceAfterARestart)
{
    Open();
    Read(1, kExtent, 0, kBlock);
    gfsi_worker_store_wait_idle(store_);
    Close();
    for (const auto &e : std::filesystem::recursive_directory_iterator(dir_)) {
        if (e.is_regular_file() && e.path().string().find("/extents/") != std::string::npos) {
            std::fstream f(e.path(), std::ios::in | std::ios::out | std::ios::binary);

            f.seekp(5 * kBlock);
            f << std::string(10 * kBlock, 'x');
        }
    }
    EXPECT_GE(OnDisk(), 11 * kBlock);
    Open();
    EXPECT_EQ(Used(), OnDisk());
    EXPECT_EQ(Expected(0, kExtent), Read(1, kExtent, 0, kExtent));
}

TEST_F(Store, ADiskThatTakesNothingIsToldOfOnce)
{
    int log = memfd_create("log", MFD_CLOEXEC);
    std::string text(65536, '\0');

    gfs_log_set_fd(log);
    config_.pwrite = FailingWrite;
    g_write_errno = ENOSPC;
    Open();
    for (uint64_t inode = 1; inode <= 50; inode++) {
        EXPECT_EQ(Expected(0, 10), Read(inode, 50000, 0, 10));
    }
    gfs_log_set_fd(2);
    text.resize(static_cast<size_t>(pread(log, &text[0], text.size(), 0)));
    close(log);
    EXPECT_NE(std::string::npos, text.find("not cached")) << text;
    EXPECT_EQ(text.find("not cached"), text.rfind("not cached")) << text;
}

TEST_F(Store, AShortageOfDescriptorsDoesNotMendAFailedDisk)
{
    const auto fails = [&] { return *gfsi_worker_store_disk_error(store_) != '\0'; };

    Open();
    std::filesystem::remove_all(dir_ + "/hdd/goosefsworker/written");
    ASSERT_TRUE(Eventually(fails));
    WithoutDescriptors([&] { return gfsi_worker_health_tick(store_); });
    EXPECT_TRUE(fails());
}

TEST_F(Store, SurvivesARestart)
{
    Open();
    Read(1, 50000, 0, 50000);
    Read(2, 50000, 0, 10);
    Close();

    int before = origin_.fetches;

    Open();
    EXPECT_EQ(14 * kBlock, Used());
    EXPECT_EQ(Expected(0, 50000), Read(1, 50000, 0, 50000));
    EXPECT_EQ(Expected(0, 10), Read(2, 50000, 0, 10));
    EXPECT_EQ(before, origin_.fetches);
}

TEST_F(Store, AnotherBlockSizeStartsEmpty)
{
    Open();
    Read(1, 50000, 0, 50000);
    Close();
    config_.block_size = 2 * kBlock;
    Open();
    EXPECT_EQ(0u, Used());
    EXPECT_EQ(0, Files());
    EXPECT_EQ(Expected(0, 50000), Read(1, 50000, 0, 50000));
}

TEST_F(Store, UnknownFilesAndRecordsWithoutFilesAreDropped)
{
    Open();
    Read(1, 50000, 0, 10);
    Read(2, 50000, 0, 10);
    Close();

    std::vector<std::string> files;

    for (const auto &e : std::filesystem::recursive_directory_iterator(dir_)) {
        if (e.is_regular_file() && e.path().string().find("/extents/") != std::string::npos) {
            files.push_back(e.path());
        }
    }
    ASSERT_EQ(2u, files.size());
    std::filesystem::remove(files[0]);
    std::ofstream(std::filesystem::path(files[1]).parent_path() / "9-9-9-9") << "unknown";
    std::ofstream(std::filesystem::path(files[1]).parent_path() / "garbage") << "unknown";
    Open();
    EXPECT_EQ(1, Files());
    EXPECT_EQ(kBlock, Used());
    EXPECT_EQ(Expected(0, 10), Read(1, 50000, 0, 10));
    EXPECT_EQ(Expected(0, 10), Read(2, 50000, 0, 10));
    EXPECT_EQ(3, origin_.fetches);
}

TEST_F(Store, CorruptIndexStartsEmpty)
{
    Open();
    Read(1, 50000, 0, 50000);
    Close();
    std::ofstream(dir_ + "/hdd/goosefsworker/index/data.mdb", std::ios::trunc)
        << std::string(16384, 'x');
    Open();
    EXPECT_EQ(0u, Used());
    EXPECT_EQ(0, Files());
    EXPECT_EQ(Expected(0, 50000), Read(1, 50000, 0, 50000));
}

TEST_F(Store, AfterABootBlocksAreComparedWithTheirChecksums)
{
    Open();
    Read(1, 2 * kBlock, 0, 2 * kBlock);
    Close();
    for (const auto &e : std::filesystem::recursive_directory_iterator(dir_)) {
        if (e.is_regular_file() && e.path().string().find("/extents/") != std::string::npos) {
            std::fstream f(e.path(), std::ios::in | std::ios::out | std::ios::binary);

            f.seekp(kBlock + 7);
            f.put('!'); // in the second block
        }
    }
    config_.boot_id = "boot-2";
    Open();
    Close();
    Open(); // a restart of the process does not hide that the machine was booted
    EXPECT_EQ(2, origin_.fetches);
    EXPECT_EQ(Expected(0, 2 * kBlock), Read(1, 2 * kBlock, 0, 2 * kBlock));
    EXPECT_EQ(3, origin_.fetches);
    EXPECT_EQ(2 * kBlock, Used());
    EXPECT_EQ(Expected(0, 2 * kBlock), Read(1, 2 * kBlock, 0, 2 * kBlock));
    EXPECT_EQ(3, origin_.fetches);
}

// The index can't grow, but a small file can still be written: a disk that is almost full.
TEST_F(Store, ABootIsNotHiddenByAnIndexThatCannotBeWritten)
{
    std::string index = dir_ + "/hdd/goosefsworker/index/data.mdb";
    struct rlimit before;

    origin_.SetVersion("\"" + std::string(100, 'v') + "1\"");
    tiers_[0].quota = 1000 * kBlock;
    Open();
    for (uint64_t inode = 1; inode <= 300; inode++) {
        Read(Target(inode, kBlock, 0, kBlock, "~0/60000-4096"));
    }
    Close();
    for (const auto &e : std::filesystem::recursive_directory_iterator(dir_)) {
        if (e.is_regular_file() && e.path().string().find("/extents/") != std::string::npos) {
            std::fstream f(e.path(), std::ios::in | std::ios::out | std::ios::binary);

            f.put('!');
        }
    }

    signal(SIGXFSZ, SIG_IGN);
    ASSERT_EQ(0, getrlimit(RLIMIT_FSIZE, &before));

    struct rlimit small = {std::filesystem::file_size(index), before.rlim_max};

    ASSERT_EQ(0, setrlimit(RLIMIT_FSIZE, &small));
    config_.boot_id = "boot-2";
    Open();
    Close();
    ASSERT_EQ(0, setrlimit(RLIMIT_FSIZE, &before));
    Open();
    EXPECT_EQ(FakeOrigin::Expected("dir/file", "\"", 0, kBlock),
              Read(Target(300, kBlock, 0, kBlock, "~0/60000-4096")));
}

TEST_F(Store, LoweredQuotaShrinksAtTheStart)
{
    Open();
    for (uint64_t inode = 1; inode <= 10; inode++) {
        Read(inode, 5 * kBlock, 0, 5 * kBlock);
    }
    Read(1, 5 * kBlock, 0, 1); // the first is the newest now
    Close();
    tiers_[0].quota = 20 * kBlock;
    Open();
    EXPECT_LE(Used(), 14 * kBlock);

    int before = origin_.fetches;

    EXPECT_EQ(Expected(0, 1), Read(1, 5 * kBlock, 0, 1));
    EXPECT_EQ(before, origin_.fetches);
}

TEST_F(Store, SecondWorkerIsKeptOut)
{
    Open();

    gfsi_worker_store *other = nullptr;

    EXPECT_EQ(GFS_EBUSY, gfsi_worker_store_open(&config_, &other, &err_));
    EXPECT_NE(nullptr, strstr(err_.text, "in use by another goosefs-worker")) << err_.text;
}

TEST_F(Store, DirectoryOfAnotherFormatIsLeftAlone)
{
    Open();
    Close();
    std::ofstream(dir_ + "/hdd/goosefsworker/FORMAT", std::ios::trunc) << "goosefs worker data 9\n";
    EXPECT_EQ(GFS_EPRECONDITION, TryOpen());
    EXPECT_NE(nullptr, strstr(err_.text, "remove the directory")) << err_.text;
    EXPECT_EQ(nullptr, store_);
}

} // namespace
