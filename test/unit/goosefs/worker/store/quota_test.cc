// The store counts what its files really occupy.
#include <sys/mount.h>
#include <sys/stat.h>

#include "../written_versions.h"

namespace
{

constexpr size_t kMiB = 1 << 20;

class Quota : public WrittenVersions
{
  protected:
    uint64_t Occupied(const std::string &subdirectory) const
    {
        uint64_t bytes = 0;

        for (const auto &e : std::filesystem::recursive_directory_iterator(dir_ + "/hdd")) {
            struct stat st = {};

            if (e.is_regular_file() && e.path().string().find(subdirectory) != std::string::npos) {
                EXPECT_EQ(0, stat(e.path().c_str(), &st));
                bytes += static_cast<uint64_t>(st.st_blocks) * 512;
            }
        }
        return bytes;
    }

    void Append(uint64_t file, size_t from, size_t to)
    {
        const std::string piece(kMiB / 4, 'x');

        for (size_t at = from; at < to; at += piece.size()) {
            ASSERT_EQ(0, Write({file}, at, piece, at == 0)) << err_.text;
        }
    }
};

// Eviction passes over a file that counts as empty.
TEST_F(Quota, written_files_beyond_a_lowered_quota_count_in_full)
{
    tiers_[0].quota = 16 * kMiB;
    Open();
    for (uint64_t file = 1; file <= 8; file++) {
        Append(file, 0, kMiB);
    }
    Close();
    tiers_[0].quota = 4 * kMiB;
    Open();
    EXPECT_EQ(Used(), Occupied("/written/"));
    for (uint64_t file = 1; file <= 4; file++) {
        gfsi_worker_written_drop(All(), {file, kInode});
    }
    EXPECT_TRUE(Eventually([&] { return Used() < 5 * kMiB; }));
    EXPECT_EQ(GFS_ENOSPC, Write({9}, 0, "x", true));
    gfsi_worker_written_drop(All(), {5, kInode});
    EXPECT_TRUE(Eventually([&] { return Used() < 4 * kMiB; }));
    EXPECT_EQ(0, Write({9}, 0, "x", true)) << err_.text;
}

class QuotaOnXfs : public Quota
{
  protected:
    void SetUp() override
    {
        Quota::SetUp();
        tiers_[0].quota = 100 * kMiB;

        const std::string make = "cd " + dir_ + " && mkdir hdd && truncate -s 4G image && " +
                                 "mkfs.xfs -q image && mount -o loop image hdd";

        // NOLINTNEXTLINE(cert-env33-c): a fixed command in our own directory
        if (system(make.c_str()) != 0) {
            GTEST_SKIP() << "needs XFS and loop devices";
        }
    }

    void TearDown() override
    {
        Quota::TearDown();
        umount2((dir_ + "/hdd").c_str(), MNT_DETACH);
    }
};

TEST_F(QuotaOnXfs, a_growing_file_occupies_only_its_length)
{
    Open();
    Append(1, 0, 18 * kMiB);
    EXPECT_LT(Occupied("/written/"), 19 * kMiB);

    ASSERT_EQ(0, Truncate({1}, 16 * kMiB));
    Append(1, 16 * kMiB, 16 * kMiB + kMiB / 4);
    EXPECT_LT(Occupied("/written/"), 17 * kMiB);
}

TEST_F(QuotaOnXfs, a_cached_file_occupies_only_its_blocks)
{
    config_.block_size = kMiB;
    config_.extent_size = 64 * kMiB;
    Open();
    for (uint64_t at = 0; at < 18 * kMiB; at += kMiB) {
        ASSERT_EQ(Expected(at, 10), Read(1, 64 * kMiB, at, 10));
        gfsi_worker_store_wait_idle(store_);
    }
    EXPECT_LT(Occupied("/extents/"), 19 * kMiB);
    EXPECT_GE(Occupied("/extents/"), 18 * kMiB);
}

} // namespace
