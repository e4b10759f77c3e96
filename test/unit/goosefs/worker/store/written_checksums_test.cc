// The checksums of written files: what they cover, and what becomes of damaged bytes.
#include <fcntl.h>

#include <gfs/base/crc32c.h>

#include "../written_versions.h"
#include "inside_written.h"

namespace
{

constexpr uint64_t kUnit = 256 << 10;
constexpr uint64_t kGroup = 64 << 20;
constexpr uint64_t kHeader = 16384;

class WrittenChecksums : public WrittenVersions
{
  protected:
    void SetUp() override
    {
        WrittenVersions::SetUp();
        tiers_[0].quota = 256 << 20;
        Open();
    }

    void Restart(const char *boot_id = "boot-1")
    {
        Close();
        config_.boot_id = boot_id;
        Open();
    }

    std::string Closed(size_t size)
    {
        const std::string data = Noise(size);

        EXPECT_EQ(0, Write({1}, 0, data, true)) << err_.text;
        EXPECT_EQ(0, End({1}));
        return data;
    }

    // Flips a bit of the only disk file, as a tool would that leaves a new mtime.
    void Damage(uint64_t offset)
    {
        const auto files = FilesIn("/written/");

        ASSERT_EQ(1U, files.size());

        const int fd = open(files[0].c_str(), O_RDWR | O_CLOEXEC);
        const timespec times[2] = {{0, UTIME_OMIT}, {++damages_, 0}};
        char byte = 0;

        EXPECT_EQ(1, pread(fd, &byte, 1, static_cast<off_t>(kHeader + offset)));
        byte ^= 1;
        EXPECT_EQ(1, pwrite(fd, &byte, 1, static_cast<off_t>(kHeader + offset)));
        EXPECT_EQ(0, futimens(fd, times));
        close(fd);
    }

    // The verified bytes, or the name of the error. BUSY only says that the verification goes on.
    std::string Bytes(uint64_t offset, size_t len, uint64_t id = 1)
    {
        std::string data(len, '?');
        int rc = GFS_EBUSY;

        while (rc == GFS_EBUSY) {
            rc = With({id, 0, 0}, false, [&](File *file, auto *) {
                return gfsi_worker_written_read(file, offset, data.data(), len, &err_);
            });
        }
        return rc == 0 ? data : gfs_err_name(rc);
    }

    int64_t Checksum(uint64_t offset, size_t len)
    {
        uint32_t crc = 0;
        const int rc = With({1, 0, 0}, false, [&](File *file, auto *) {
            return gfsi_worker_written_checksum(file, offset, len, &crc, &err_);
        });

        return rc == 0 ? int64_t{crc} : rc;
    }

    gfsi_worker_written_state State(uint64_t id = 1)
    {
        gfsi_worker_written_state state = {};

        EXPECT_EQ(0, With({id, 0, 0}, false, [&](File *file, auto *) {
                      return gfsi_worker_written_stat(file, &state, &err_);
                  }));
        return state;
    }

    static int64_t Crc(const std::string &data)
    {
        return gfs_crc32c_portable(0, data.data(), data.size());
    }

    time_t damages_ = 0;
};

TEST_F(WrittenChecksums, follow_overwrites_holes_cuts_and_restarts)
{
    std::mt19937_64 random(7);
    std::string model;
    const auto place = [&] { // often at the edge of a unit
        const uint64_t at = random() % (5 * kUnit);

        return random() % 3 == 0 ? at / kUnit * kUnit + random() % 2 : at;
    };

    for (uint64_t session = 1; session <= 8; session++) {
        const Ticket writer = {1, GFS_LABEL_CURRENT, session};

        for (int i = 0; i < 25; i++) {
            const uint64_t at = place();
            const std::string data = Noise(1 + (random() % 2 == 0 ? place() / 2 : random() % 99));

            if (random() % 4 == 0) {
                ASSERT_EQ(0, Truncate(writer, at, true)) << err_.text;
                model.resize(at);
            }
            if (model.empty() || random() % 4 != 0) {
                ASSERT_EQ(0, Write(writer, at, data, true)) << err_.text;
                model.resize(std::max(model.size(), at + data.size()));
                model.replace(at, data.size(), data);
            }

            const uint64_t from = place() % model.size();
            const std::string part = model.substr(from, 1 + place());

            ASSERT_TRUE(part == Bytes(from, part.size())) << session << " " << i;
            ASSERT_EQ(gfs_crc32c(0, part.data(), part.size()), Checksum(from, part.size()));
        }
        ASSERT_EQ(0, End(writer));
        ASSERT_TRUE(State().has_crc);
        ASSERT_EQ(Crc(model), State().crc) << session;
        if (session % 2 == 0) {
            Restart();
        }
    }
    EXPECT_EQ(0U, gfsi_worker_store_damaged(store_));
}

TEST_F(WrittenChecksums, damage_in_an_open_file_fails_only_its_unit)
{
    const std::string data = Noise(3 * kUnit);

    ASSERT_EQ(0, Write({1}, 0, data, true));
    Damage(kUnit + 5);
    EXPECT_EQ("CORRUPT", Bytes(2 * kUnit - 1, 1));
    EXPECT_EQ(GFS_ECORRUPT, Checksum(kUnit, 10));
    EXPECT_EQ(Crc(data), Checksum(0, data.size())) << "so the client sees the damage";
    EXPECT_TRUE(data.substr(0, kUnit) == Bytes(0, kUnit));
    EXPECT_TRUE(data.substr(2 * kUnit) == Bytes(2 * kUnit, kUnit));
    EXPECT_EQ(1U, gfsi_worker_store_damaged(store_));
}

TEST_F(WrittenChecksums, damage_outlasts_changes_beside_it_until_its_unit_is_written_whole)
{
    const std::string data = Noise(2 * kUnit);

    ASSERT_EQ(0, Write({1}, 0, data, true));
    Damage(5);
    ASSERT_EQ(0, Write({1}, 100, "beside"));
    ASSERT_EQ(0, Truncate({1}, 1000));
    ASSERT_EQ(0, End({1}));
    EXPECT_EQ("CORRUPT", Bytes(100, 6));
    Restart();
    EXPECT_EQ("CORRUPT", Bytes(100, 6));

    const Ticket successor = {1, GFS_LABEL_CURRENT, 2};

    ASSERT_EQ(0, Write(successor, 0, data));
    ASSERT_EQ(0, End(successor));
    EXPECT_TRUE(data == Bytes(0, data.size()));
    EXPECT_EQ(Crc(data), State().crc);
}

TEST_F(WrittenChecksums, a_damaged_file_that_was_changed_in_place_is_not_uploaded)
{
    ASSERT_EQ(0, Write({1}, 0, Noise(3 * kUnit), true));
    ASSERT_EQ(0, Write({1}, 9, "in place"));
    ASSERT_EQ(0, End({1}));
    Damage(2 * kUnit);
    EXPECT_EQ(GFS_ECORRUPT, Upload(1, 3 * kUnit));
    EXPECT_FALSE(std::filesystem::exists(dir_ + "/origin/f"));
}

TEST_F(WrittenChecksums, lost_pages_are_not_uploaded_as_a_hole)
{
    ASSERT_EQ(0, Write({1}, 8 * kUnit, Noise(kUnit), true));
    ASSERT_EQ(0, Truncate({1}, 16 * kUnit));
    ASSERT_EQ(0, End({1}));

    const int fd = open(FilesIn("/written/")[0].c_str(), O_WRONLY | O_CLOEXEC);

    ASSERT_EQ(
        0, fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, kHeader + 8 * kUnit, kUnit));
    close(fd);
    EXPECT_EQ(GFS_ECORRUPT, Upload(1, 16 * kUnit));
    EXPECT_FALSE(std::filesystem::exists(dir_ + "/origin/f"));
}

TEST_F(WrittenChecksums, a_small_damaged_file_is_not_inherited)
{
    Closed(1000);
    Damage(5);
    EXPECT_EQ(GFS_ESTALE, Inherit(2, 1, 1000));
}

TEST_F(WrittenChecksums, a_large_damaged_file_is_not_inherited)
{
    Closed(20 * kUnit);
    Damage(17 * kUnit);
    ASSERT_EQ(0, With({1, 0, 0, 20 * kUnit}, false, [](File *file, auto *ticket) {
                  gfsi_worker_written_seal(file, ticket); // a change of the worker's own
                  return 0;
              }));
    EXPECT_EQ(GFS_ESTALE, Inherit(2, 1, 20 * kUnit));
}

TEST_F(WrittenChecksums, an_edit_keeps_those_of_the_bytes_that_it_inherits)
{
    std::string data = Closed(3 * kUnit + 7);

    Restart();
    ASSERT_EQ(0, Inherit(2, 1, data.size())) << err_.text;
    ASSERT_EQ(0, Write({2}, data.size(), "more"));
    EXPECT_TRUE(data == Bytes(0, data.size())) << "the former version is still read";
    ASSERT_EQ(0, Write({2}, kUnit, "edit"));
    ASSERT_EQ(0, End({2}));
    data.append("more").replace(kUnit, 4, "edit");
    EXPECT_EQ(Crc(data), State(2).crc);
    Damage(0);
    EXPECT_EQ("CORRUPT", Bytes(0, 1, 2));
}

TEST_F(WrittenChecksums, after_a_restart_damage_fails_only_its_group)
{
    ASSERT_EQ(0, Write({1}, 0, "first", true));
    ASSERT_EQ(0, Write({1}, kGroup, "second"));
    ASSERT_EQ(0, Write({1}, 2 * kGroup + 1, "third"));
    ASSERT_EQ(0, End({1}));
    Close();
    Damage(kGroup + 1);
    Open();
    EXPECT_EQ("third", Bytes(2 * kGroup + 1, 5));
    EXPECT_EQ("CORRUPT", Bytes(kGroup + kUnit, 1));
    EXPECT_EQ("first", Bytes(0, 5));
}

TEST_F(WrittenChecksums, a_power_failure_gives_no_wrong_bytes_of_a_file_that_was_never_synced)
{
    Closed(1000);
    Damage(900);
    Restart("boot-2");
    EXPECT_EQ("CORRUPT", Bytes(900, 1));
}

TEST_F(WrittenChecksums, a_power_failure_leaves_synced_bytes_readable_beside_lost_ones)
{
    ASSERT_EQ(0, Write({1}, 0, "synced", true));
    ASSERT_EQ(0, Sync({1}));
    ASSERT_EQ(0, Write({1}, 6, " and not"));
    ASSERT_EQ(0, End({1}));
    Damage(10);
    Restart("boot-2");
    EXPECT_EQ("synced", Bytes(0, 6));
    EXPECT_EQ(GFS_ECORRUPT, Upload(1, 14));

    ASSERT_EQ(0, Inherit(2, 1, 14)) << err_.text;
    ASSERT_EQ(0, Write({2}, 14, "more"));
    ASSERT_EQ(0, End({2}));
    Restart("boot-2");
    EXPECT_EQ("synced", Bytes(0, 6, 2));
    EXPECT_EQ(0U, gfsi_worker_store_damaged(store_));
}

TEST_F(WrittenChecksums, a_synced_file_that_has_lost_a_change_in_place_is_still_uploaded)
{
    ASSERT_EQ(0, Write({1}, 0, "synced b", true));
    ASSERT_EQ(0, Sync({1}));
    ASSERT_EQ(0, Write({1}, 7, "c"));
    ASSERT_EQ(0, End({1}));
    Damage(7);
    Restart("boot-2");
    EXPECT_TRUE(State().in_doubt);
    ASSERT_EQ(0, Upload(1, 8)) << err_.text;
    EXPECT_EQ("synced b", Uploaded());
}

TEST_F(WrittenChecksums, a_file_that_was_open_at_a_restart_has_them_for_what_is_written_then)
{
    const std::string data = Noise(2 * kUnit);

    ASSERT_EQ(0, Write({1}, 0, data, true));
    Restart();
    ASSERT_EQ(0, Write({1}, kUnit, data));
    Damage(2 * kUnit);
    EXPECT_TRUE(data.substr(0, kUnit) == Bytes(0, kUnit));
    EXPECT_EQ("CORRUPT", Bytes(2 * kUnit, 1));
}

TEST_F(WrittenChecksums, the_close_gives_them_to_the_bytes_from_before_a_restart)
{
    const std::string head = Noise(2 * kUnit + 5);
    std::string data = head + std::string(100 * kUnit, '\0') + head;

    ASSERT_EQ(0, Write({1}, 0, head, true));
    ASSERT_EQ(0, Write({1}, data.size() - head.size(), head));
    Restart();
    for (const uint64_t at : {uint64_t{7}, 20 * kUnit, 50 * kUnit + 9, uint64_t{data.size()}}) {
        ASSERT_EQ(0, Write({1}, at, head.substr(0, kUnit)));
        data.replace(at, kUnit, head.substr(0, kUnit));
    }
    ASSERT_EQ(0, End({1}));
    ASSERT_TRUE(State().has_crc);
    EXPECT_EQ(Crc(data), State().crc);
    EXPECT_TRUE(data == Bytes(0, data.size()));

    Damage(2 * kUnit);
    Restart();
    EXPECT_EQ("CORRUPT", Bytes(2 * kUnit, 1));
}

TEST_F(WrittenChecksums, the_close_does_not_vouch_for_damage_to_what_was_written_since_a_restart)
{
    std::string data = Noise(3 * kUnit);

    ASSERT_EQ(0, Write({1}, 0, data, true));
    Restart();
    data.replace(kUnit, kUnit, std::string(kUnit, 'n'));
    ASSERT_EQ(0, Write({1}, kUnit, data.substr(kUnit, kUnit)));
    Damage(kUnit + 1);
    ASSERT_EQ(0, End({1}));
    EXPECT_EQ(Crc(data), State().crc);
    EXPECT_EQ("CORRUPT", Bytes(kUnit, 2));
}

TEST_F(WrittenChecksums, zeros_that_were_written_over_a_part_of_a_unit_since_a_restart_count)
{
    std::string data = Noise(kUnit + 9);

    ASSERT_EQ(0, Write({1}, 0, data + Noise(kUnit), true));
    Restart();
    ASSERT_EQ(0, With({1}, false, [&](File *file, auto *ticket) {
                  return gfsi_worker_written_truncate(file, ticket, data.size(), &err_);
              }));
    data.replace(kUnit, 9, std::string(9, '\0'));
    ASSERT_EQ(0, Write({1}, kUnit + 1, std::string(8, '\0')));
    ASSERT_EQ(0, Write({1}, kUnit, std::string(1, '\0')));
    ASSERT_EQ(0, End({1}));
    ASSERT_TRUE(State().has_crc);
    EXPECT_EQ(Crc(data), State().crc);
    EXPECT_TRUE(data == Bytes(0, data.size()));
}

TEST_F(WrittenChecksums, the_scrubber_gives_them_to_what_a_close_has_left)
{
    const std::string data = Noise(2 * kGroup + 40 * kUnit);

    ASSERT_EQ(0, Write({1}, 0, data, true));
    Restart();
    ASSERT_EQ(0, End({1}));
    ASSERT_EQ(0, With({1, 0, 0}, false, [](File *file, auto *) {
                  gfs_test_scrub(file);
                  return 0;
              }));
    Restart();
    ASSERT_TRUE(State().has_crc);
    EXPECT_EQ(Crc(data), State().crc);
}

TEST_F(WrittenChecksums, unsynced_bytes_from_before_a_power_failure_get_none)
{
    ASSERT_EQ(0, Write({1}, 0, Noise(2 * kUnit), true));
    Restart("boot-2");
    ASSERT_EQ(0, With({1, 0, 0}, false, [](File *file, auto *) {
                  gfs_test_scrub(file);
                  return 0;
              }));
    ASSERT_EQ(0, End({1, GFS_LABEL_CURRENT, GFSI_WRITTEN_MASTERS}));
    EXPECT_FALSE(State().has_crc);
}

} // namespace
