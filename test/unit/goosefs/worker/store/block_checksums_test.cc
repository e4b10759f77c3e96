// Cached bytes that change on the disk while the worker runs, or between two of its starts.
#include <fcntl.h>

#include <gfs/base/crc32c.h>

#include "../store_fixture.h"

namespace
{

constexpr uint64_t kUnit = kBlock / 64;
constexpr uint64_t kLength = 5 * kBlock + 100;

class CacheChecksums : public Store
{
  protected:
    void SetUp() override
    {
        Store::SetUp();
        config_.small_max = kBlock;
        Open();
    }

    void Cache(uint64_t length = kLength)
    {
        ASSERT_EQ(Expected(0, length), Read(1, length, 0, length));
        gfsi_worker_store_wait_idle(store_);
    }

    void Damage(uint64_t offset, const char *folder = "/extents/")
    {
        for (const auto &e : std::filesystem::recursive_directory_iterator(dir_)) {
            if (e.is_regular_file() && e.path().string().contains(folder) &&
                !e.path().has_extension()) {
                const int fd = open(e.path().c_str(), O_RDWR | O_CLOEXEC);
                struct stat before = {};
                struct stat after = {};
                char byte = 0;

                EXPECT_EQ(1, pread(fd, &byte, 1, static_cast<off_t>(offset)));
                EXPECT_EQ(0, fstat(fd, &before));
                byte ^= 1;
                do { // the file's clock is coarse
                    EXPECT_EQ(1, pwrite(fd, &byte, 1, static_cast<off_t>(offset)));
                } while (fstat(fd, &after) == 0 && after.st_ctim.tv_nsec == before.st_ctim.tv_nsec);
                close(fd);
            }
        }
    }

    template <typename F> int64_t WithRead(const gfsi_worker_target &t, F call)
    {
        gfsi_worker_piece pieces[GFSI_PIECES_MAX];
        Pending p;

        EXPECT_EQ(1, gfsi_worker_store_read(store_, &t, Pending::Done, &p, &p.read, &err_));

        const int rc = gfsi_worker_read_pieces(p.read, pieces, &err_);
        const int64_t result = rc < 0 ? rc : call(p.read);

        gfsi_worker_read_free(p.read);
        return result;
    }

    // What an answer would carry, or the error.
    int64_t Checksum(const gfsi_worker_target &t, bool verifies)
    {
        return WithRead(t, [&](gfsi_worker_read *read) {
            uint32_t crc = 0;
            const int rc = gfsi_worker_read_checksum(read, verifies, &crc, &err_);

            return rc == 0 ? int64_t{crc} : rc;
        });
    }

    int64_t Checksum(uint64_t offset, uint64_t n, bool verifies)
    {
        return Checksum(Target(1, kLength, offset, n), verifies);
    }

    bool IsAnsweredAtOnce(uint64_t length, uint64_t offset, uint64_t n)
    {
        std::string bytes(n, '?');

        return WithRead(Target(1, length, offset, n), [&](gfsi_worker_read *read) {
                   return gfsi_worker_read_now(read, bytes.data());
               }) == 1;
    }

    int HandOut()
    {
        const gfsi_worker_target t = Target(1, kLength, 0, 1);
        gfs_data_opened opened;
        int fd = -1;
        const int rc = gfsi_worker_store_open_extent(store_, &t, &fd, &opened, &err_);

        close(fd);
        return rc;
    }

    static int64_t Crc(const std::string &data)
    {
        return gfs_crc32c_portable(0, data.data(), data.size());
    }
};

TEST_F(CacheChecksums, any_range_has_that_of_the_origin_also_after_a_restart)
{
    const uint64_t edges[] = {0,          1,      kUnit, 3 * kUnit + 1, kBlock, 2 * kBlock + kUnit,
                              5 * kBlock, kLength};

    Cache();
    for (const bool verifies : {false, true}) {
        for (const uint64_t from : edges) {
            for (const uint64_t to : edges) {
                EXPECT_TRUE(to <= from ||
                            Crc(Expected(from, to - from)) == Checksum(from, to - from, verifies))
                    << from << " " << to;
            }
        }
        Close();
        Open();
    }
    EXPECT_EQ(0U, gfsi_worker_store_damaged(store_));
}

TEST_F(CacheChecksums, a_damaged_block_keeps_its_checksum_until_a_client_has_it_verified)
{
    Cache();
    Damage(kBlock + 7);
    EXPECT_EQ(Crc(Expected(0, kLength)), Checksum(0, kLength, false));
    EXPECT_EQ(Crc(Expected(kBlock, 2 * kUnit)), Checksum(kBlock, 2 * kUnit, false));
    EXPECT_EQ(GFS_EABORTED, Checksum(0, kLength, true));
    EXPECT_EQ(1U, gfsi_worker_store_damaged(store_));
    EXPECT_EQ(Expected(0, kLength), Read(1, kLength, 0, kLength));
}

TEST_F(CacheChecksums, a_part_of_a_unit_is_always_verified)
{
    Cache();
    EXPECT_TRUE(IsAnsweredAtOnce(kLength, 3, 10));
    Damage(7);
    EXPECT_FALSE(IsAnsweredAtOnce(kLength, 3, 10));
    EXPECT_EQ(GFS_EABORTED, Checksum(3, 10, false));
}

TEST_F(CacheChecksums, damage_between_two_starts_gets_no_checksum_of_its_own)
{
    Cache();
    Close();
    Damage(7);
    Open();
    EXPECT_EQ(GFS_EABORTED, Checksum(0, kUnit, false));
}

TEST_F(CacheChecksums, a_small_file_is_verified_at_each_read)
{
    Cache(100);
    EXPECT_TRUE(IsAnsweredAtOnce(100, 0, 100));
    Damage(7, "/packs/");
    EXPECT_FALSE(IsAnsweredAtOnce(100, 0, 100));
    EXPECT_EQ(Crc(Expected(0, 100)), Checksum(Target(1, 100, 0, 100), false));
    EXPECT_EQ(GFS_EABORTED, Checksum(Target(1, 100, 50, 50), false));
    EXPECT_EQ(Expected(0, 100), Read(1, 100, 0, 100));
}

TEST_F(CacheChecksums, a_damaged_column_is_neither_served_nor_made_part_of_its_block)
{
    gfsi_worker_target column = Target(1, kLength, 2 * kBlock + kUnit, kUnit);
    gfsi_worker_target block = Target(1, kLength, 2 * kBlock, kBlock);

    column.path = block.path = "table.parquet";

    const std::string bytes = Read(column);

    gfsi_worker_store_wait_idle(store_);
    EXPECT_EQ(Crc(bytes), Checksum(column, true));
    Damage(column.offset);
    EXPECT_EQ(FakeOrigin::Expected(block.path, "\"v1\"", block.offset, kBlock), Read(block));

    column.offset = 4 * kBlock + kUnit;
    EXPECT_EQ(kUnit, Read(column).size());
    gfsi_worker_store_wait_idle(store_);
    Damage(column.offset);
    EXPECT_EQ(GFS_EABORTED, Checksum(column, true));
}

TEST_F(CacheChecksums, a_file_that_was_damaged_before_its_first_hand_out_is_fetched_again)
{
    Cache();
    Damage(3 * kBlock);
    EXPECT_EQ(GFS_EPRECONDITION, HandOut());
    Cache();
    EXPECT_EQ(0, HandOut());
}

TEST_F(CacheChecksums, a_file_is_verified_again_after_it_has_changed)
{
    Cache();
    ASSERT_EQ(0, HandOut());
    Damage(3 * kBlock);
    EXPECT_EQ(GFS_EPRECONDITION, HandOut());
    EXPECT_EQ(1U, gfsi_worker_store_damaged(store_));
}

} // namespace
