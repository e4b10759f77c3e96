// A real file system on a device that refuses writes for a while: a sparse image in a full tmpfs.
#include <fcntl.h>
#include <sys/mount.h>

#include "../store_fixture.h"
#include "support/eventually.h"

namespace
{

namespace fs = std::filesystem;

class RefusingDisk : public Store
{
  protected:
    void SetUp() override
    {
        Store::SetUp();
        config_.open_files = 8;
        tiers_[0].quota = 10000 * uint64_t{kBlock};

        // Without a journal, errors of the device leave the file system writable.
        const std::string make = "cd " + dir_ + " && mkdir hdd && truncate -s 64M device/image" +
                                 " && mkfs.ext4 -q -b 4096 -O ^has_journal -E lazy_itable_init=0" +
                                 " device/image && mount -o loop,errors=continue device/image hdd";

        // NOLINTNEXTLINE(cert-env33-c): a fixed command in our own directory
        if (!MountSmallDisk(dir_ + "/device", "size=32m") || system(make.c_str()) != 0) {
            GTEST_SKIP() << "needs ext4 and loop devices";
        }
    }

    void TearDown() override
    {
        Store::TearDown();
        umount2((dir_ + "/hdd").c_str(), MNT_DETACH);
        umount2((dir_ + "/device").c_str(), MNT_DETACH);
    }

    static bool IsCached(const std::string &path)
    {
        return path.find("/extents/") != std::string::npos ||
               (path.find("/packs/") != std::string::npos && path.find(".index") == path.npos);
    }

    // The kernel tries to write all that is cached, fails, and evicts the pages.
    void LoseDirtyPages()
    {
        gfsi_worker_store_wait_idle(store_);

        const std::string filler = dir_ + "/device/filler";
        const std::string bytes(kBlock, 'x');
        const int full = open(filler.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
        int failures = 0;

        while (write(full, bytes.data(), bytes.size()) > 0) {
        }
        close(full);
        for (const auto &e : fs::recursive_directory_iterator(dir_ + "/hdd")) {
            if (e.is_regular_file() && !e.is_symlink() && IsCached(e.path())) {
                const int fd = open(e.path().c_str(), O_RDONLY | O_CLOEXEC);

                failures += fdatasync(fd) < 0 ? 1 : 0;
                EXPECT_EQ(0, posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED));
                close(fd);
            }
        }
        fs::remove(filler);
        EXPECT_GT(failures, 0);
    }

    // As a client does.
    std::string ReadAndRetry(uint64_t inode, uint64_t length, uint64_t offset, uint64_t n)
    {
        const std::string first = Read(inode, length, offset, n);

        return first == gfs_err_name(GFS_EABORTED) ? Read(inode, length, offset, n) : first;
    }

    // Of one inode's extents; 0: of all.
    static size_t Descriptors(uint64_t inode = 0)
    {
        size_t n = 0;

        for (const auto &e : fs::directory_iterator("/proc/self/fd")) {
            std::error_code gone;
            const fs::path path = fs::read_symlink(e.path(), gone);

            n +=
                IsCached(path) && (inode == 0 || std::stoull(path.filename(), nullptr, 16) == inode)
                    ? 1
                    : 0;
        }
        return n;
    }
};

TEST_F(RefusingDisk, a_refused_extent_is_fetched_again)
{
    Open();
    Read(1, kExtent, 0, kExtent);
    LoseDirtyPages();
    EXPECT_TRUE(ReadAndRetry(1, kExtent, 0, kExtent) == Expected(0, kExtent));
}

TEST_F(RefusingDisk, an_error_of_a_backing_file_counts_for_all_its_extents)
{
    Open();
    Read(1, 2 * kExtent, 0, kExtent);
    Read(1, 2 * kExtent, kExtent, kExtent);
    LoseDirtyPages();
    for (const uint64_t at : {uint64_t{0}, kExtent}) {
        EXPECT_TRUE(ReadAndRetry(1, 2 * kExtent, at, kExtent) == Expected(at, kExtent)) << at;
    }
}

TEST_F(RefusingDisk, all_files_of_a_refused_pack_are_fetched_again)
{
    config_.small_max = kBlock;
    config_.pack_size = 16 * kBlock;
    Open();
    for (uint64_t inode = 1; inode <= 3; inode++) {
        Read(inode, 3000, 0, 3000);
    }
    LoseDirtyPages();
    for (uint64_t inode = 1; inode <= 3; inode++) {
        EXPECT_TRUE(ReadAndRetry(inode, 3000, 0, 3000) == Expected(0, 3000)) << inode;
    }
}

TEST_F(RefusingDisk, a_refused_extent_is_not_handed_out)
{
    const gfsi_worker_target target = Target(1, kExtent, 0, 1);
    gfs_data_opened opened = {};
    int fd = -1;

    Open();
    Read(1, kExtent, 0, kExtent);
    LoseDirtyPages();
    EXPECT_EQ(GFS_EABORTED, gfsi_worker_store_open_extent(store_, &target, &fd, &opened, &err_));
    EXPECT_EQ(-1, fd);
}

// The kernel would forget an error with the inode.
TEST_F(RefusingDisk, the_latest_fills_keep_their_descriptors_and_the_others_are_bounded)
{
    Open();
    for (uint64_t inode = 1; inode <= 100; inode++) {
        Read(inode, kBlock, 0, kBlock);
        ASSERT_LE(Descriptors(), 2 * config_.open_files + 1) << inode;
    }
    EXPECT_TRUE(Eventually([&] { return Descriptors() <= config_.open_files * 3 / 2; }));
    EXPECT_EQ(1U, Descriptors(100));
}

} // namespace
