// A file that outgrows the cache: its segments go to the origin and come back, and no byte is lost on the way.
#include <future>

#include <sys/resource.h>

#include "../written_versions.h"

extern "C" {
#include "spill/log.h"
}

namespace
{

constexpr size_t kMiB = 1 << 20; // of a segment
constexpr size_t kQuota = 6 * kMiB;

class WrittenSpill : public WrittenVersions
{
  protected:
    void SetUp() override
    {
        WrittenVersions::SetUp();
        tiers_[0].quota = kQuota;
        OpenSpilling();
        data_ = Noise(16 * kMiB + 5);
    }

    void Reopen()
    {
        Close();
        OpenSpilling();
    }

    std::vector<std::filesystem::path> Objects()
    {
        return FilesIn("/.goosefs-spill/");
    }

    bool IsCleanedUp()
    {
        return FilesIn("/spills/").empty() &&
               !std::filesystem::exists(dir_ + "/origin/.goosefs-spill");
    }

    // Of the objects that were ever begun for the only file, those that are gone: their segments came back, or changed.
    size_t WastedObjects()
    {
        Reopen();
        return std::filesystem::file_size(FilesIn("/spills/").at(0)) / 16 - 2 - Objects().size();
    }

    static Ticket OnOtherMount(uint64_t file)
    {
        Ticket ticket = {file};

        ticket.mount = 2;
        return ticket;
    }

    std::string data_;
};

TEST_F(WrittenSpill, a_cut_without_a_free_descriptor_neither_fails_the_file_nor_comes_back)
{
    ASSERT_EQ(0, WriteAll({1}, 0, data_)) << err_.text;
    Reopen(); // no upload is running
    ASSERT_EQ(0, Sync({1})) << err_.text;
    EXPECT_EQ(GFS_ENOMEM, WithoutDescriptors([&] { return Truncate({1}, 2 * kMiB); }));
    ASSERT_EQ(0, Truncate({1}, 4 * kMiB)) << err_.text;
    Reopen();
    EXPECT_TRUE(Content(1) == data_.substr(0, 2 * kMiB) + std::string(2 * kMiB, '\0'));
}

TEST_F(WrittenSpill, a_file_larger_than_the_quota_is_written_read_and_uploaded)
{
    ASSERT_EQ(0, WriteAll({1}, 0, data_)) << err_.text;
    EXPECT_TRUE(Content(1) == data_);
    ASSERT_EQ(0, End({1}));
    Reopen();

    struct stat st;

    ASSERT_EQ(0, stat(FilesIn("/written/").at(0).c_str(), &st));
    EXPECT_LE(static_cast<uint64_t>(st.st_blocks) * 512, kQuota);
    EXPECT_NE(std::string::npos,
              (std::stringstream() << std::ifstream(FilesIn("FORMAT").at(0)).rdbuf())
                  .str()
                  .find("data 2"));
    ASSERT_EQ(0, Upload(1, data_.size(), 55)) << err_.text;
    EXPECT_TRUE(Uploaded() == data_);

    gfsi_worker_target version = Target(kInode, data_.size(), 2 * kMiB, 3);

    version.version_id = 55;
    version.here = true;
    EXPECT_EQ(gfs_err_name(GFS_EPRECONDITION), Read(version)) << "its holes are no cache";
    EXPECT_FALSE(Objects().empty()) << "only the leader's word frees them";
    gfsi_worker_written_flag(All(), {1, kInode}, GFS_LABEL_RELEASED);
    EXPECT_TRUE(Eventually([&] { return IsCleanedUp(); }));
}

TEST_F(WrittenSpill, a_start_frees_the_segment_that_a_kill_left_on_the_disk)
{
    ASSERT_EQ(0, WriteAll({1}, 0, data_)) << err_.text;
    Reopen();

    const uint64_t used = Used();

    Close();
    std::fstream(FilesIn("/written/").at(0)).seekp((16 << 10) + kMiB) << data_.substr(kMiB, kMiB);
    OpenSpilling();
    EXPECT_EQ(used, Used());
    EXPECT_TRUE(Content(1) == data_);
}

TEST_F(WrittenSpill, a_spilled_file_leaves_room_for_others)
{
    ASSERT_EQ(0, WriteAll({1}, 0, data_));
    ASSERT_EQ(0, End({1}));
    EXPECT_EQ(0, WriteAll({2, GFS_LABEL_KEPT}, 0, data_.substr(0, 3 * kMiB / 2))) << err_.text;
}

TEST_F(WrittenSpill, many_files_that_grow_together_all_spill)
{
    constexpr uint64_t kFiles = 16;

    tiers_[0].quota = 64 * kMiB; // one file alone gets segments of 4 MiB
    Reopen();
    for (size_t at = 0; at < 6 * kMiB; at += kMiB) {
        for (uint64_t id = 1; id <= kFiles; id++) {
            ASSERT_EQ(0, WriteAll({id}, at, data_.substr(id + at, kMiB))) << err_.text;
        }
    }
    for (uint64_t id = 1; id <= kFiles; id++) {
        EXPECT_TRUE(Content(id) == data_.substr(id, 6 * kMiB)) << id;
    }
}

TEST_F(WrittenSpill, ranges_that_are_written_in_turn_spill_each_segment_once)
{
    constexpr size_t kRanges = 4, kRange = 4 * kMiB, kStep = kMiB / 4;

    tiers_[0].quota = 10 * kMiB;
    Reopen();
    for (size_t done = 0; done < kRange; done += kStep) {
        for (size_t at = done; at < kRanges * kRange; at += kRange) {
            ASSERT_EQ(0, WriteAll({1}, at, data_.substr(at, kStep))) << err_.text;
        }
    }
    EXPECT_EQ(0u, WastedObjects());
    EXPECT_TRUE(Content(1) == data_.substr(0, kRanges * kRange));
}

TEST_F(WrittenSpill, streams_give_up_their_segments_when_nothing_else_frees_room)
{
    const Ticket kept = {2, GFS_LABEL_CURRENT | GFS_LABEL_KEPT};

    tiers_[0].quota = 20 * kMiB;
    Reopen();
    ASSERT_EQ(0, WriteAll(kept, 0, data_.substr(0, 16 * kMiB)));
    for (const size_t half : {size_t{0}, kMiB / 2}) {
        for (size_t at = half; at < 8 * kMiB; at += kMiB) {
            ASSERT_EQ(0, WriteAll({1}, at, data_.substr(at, kMiB / 2))) << err_.text;
        }
    }
    EXPECT_TRUE(Content(1) == data_.substr(0, 8 * kMiB));
}

TEST_F(WrittenSpill, concurrent_streams_are_not_refused_while_a_segment_can_go)
{
    constexpr size_t kStreams = 8;
    constexpr size_t kPiece = 64 << 10;
    const Ticket kept = {2, GFS_LABEL_CURRENT | GFS_LABEL_KEPT};
    std::vector<std::thread> streams;

    tiers_[0].quota = 20 * kMiB;
    Reopen();
    ASSERT_EQ(0, WriteAll(kept, 0, data_.substr(0, 15 * kMiB)));
    ASSERT_EQ(0, Truncate({1}, kStreams * kMiB, true));
    for (size_t i = 0; i < kStreams; i++) {
        streams.emplace_back([&, i] {
            for (size_t at = i * kMiB; at < (i + 1) * kMiB; at += kPiece) {
                EXPECT_EQ(0, Patiently([&] {
                              return With({1}, false, [&](File *file, auto *ticket) {
                                  return gfsi_worker_written_write(file, ticket, at, &data_[at],
                                                                   kPiece, nullptr);
                              });
                          }));
            }
        });
    }
    for (std::thread &stream : streams) {
        stream.join();
    }
    EXPECT_TRUE(Content(1) == data_.substr(0, kStreams * kMiB));
}

TEST_F(WrittenSpill, a_larger_file_with_nothing_to_spill_is_passed_over)
{
    tiers_[0].quota = 7 * kMiB;
    Reopen();
    ASSERT_EQ(0, WriteAll({1}, 0, data_.substr(0, 4 * kMiB - 1)));
    ASSERT_EQ(0, Write({1}, 2 * kMiB - 1, "in both full segments"));
    ASSERT_EQ(0, WriteAll({2}, 0, data_.substr(0, 6 * kMiB))) << err_.text;
    EXPECT_TRUE(Content(2) == data_.substr(0, 6 * kMiB));
}

TEST_F(WrittenSpill, a_start_without_enough_descriptors_gives_no_file_up)
{
    rlimit limit = {};

    ASSERT_EQ(0, WriteAll({1}, 0, data_));
    ASSERT_EQ(0, End({1}));
    Close();
    ASSERT_EQ(0, getrlimit(RLIMIT_NOFILE, &limit));
    for (rlimit low = {0, limit.rlim_max}; store_ == nullptr; low.rlim_cur++) {
        ASSERT_EQ(0, setrlimit(RLIMIT_NOFILE, &low));
        (void)TryOpen();
        ASSERT_EQ(0, setrlimit(RLIMIT_NOFILE, &limit));
        ASSERT_LT(low.rlim_cur, 1000U) << err_.text;
    }
    EXPECT_EQ(0, Sync({1, 0, 0})) << err_.text;
    Reopen();
    EXPECT_TRUE(Content(1) == data_);
}

TEST_F(WrittenSpill, a_file_that_was_removed_while_open_spills)
{
    ASSERT_EQ(0, WriteAll({1, GFS_LABEL_CURRENT | GFS_LABEL_RELEASED}, 0, data_)) << err_.text;
    EXPECT_TRUE(Content(1) == data_);
}

TEST_F(WrittenSpill, a_file_that_fits_is_not_spilled)
{
    ASSERT_EQ(0, WriteAll({1}, 0, data_.substr(0, kQuota - kMiB / 2)));
    EXPECT_TRUE(IsCleanedUp());
}

TEST_F(WrittenSpill, a_file_that_has_to_stay_with_the_workers_is_not_spilled)
{
    EXPECT_EQ(GFS_ENOSPC, WriteAll({1, GFS_LABEL_CURRENT | GFS_LABEL_KEPT}, 0, data_));
    ASSERT_EQ(0, End({1}));
    EXPECT_EQ(GFS_ENOSPC, Write({2, GFS_LABEL_KEPT}, 0, data_.substr(0, kMiB), true));
    EXPECT_TRUE(IsCleanedUp());
}

TEST_F(WrittenSpill, closed_files_that_fill_the_cache_are_left_to_their_uploads)
{
    ASSERT_EQ(0, WriteAll({1}, 0, data_.substr(0, 9 * kMiB / 2)));
    ASSERT_EQ(0, End({1}));
    ASSERT_EQ(0, WriteAll({2}, 0, data_.substr(0, kMiB)));
    EXPECT_EQ(GFS_EBUSY, Write({2}, kMiB, data_.substr(0, kMiB))) << "no upload has begun yet";
    EXPECT_TRUE(IsCleanedUp());
}

TEST_F(WrittenSpill, closed_files_that_are_never_uploaded_do_not_keep_a_file_from_spilling)
{
    const Ticket kept = {1, GFS_LABEL_CURRENT | GFS_LABEL_KEPT};

    tiers_[0].quota = 2 * kQuota;
    Reopen();
    ASSERT_EQ(0, WriteAll(kept, 0, data_.substr(0, 17 * kMiB / 2)));
    ASSERT_EQ(0, End(kept));
    ASSERT_EQ(0, WriteAll({2}, 0, data_)) << err_.text;
    EXPECT_TRUE(Content(2) == data_);
}

TEST_F(WrittenSpill, an_origin_that_refuses_frees_nothing_and_is_named)
{
    origin_error_ = GFS_EPERM;
    EXPECT_EQ(GFS_ENOSPC, WriteAll({1}, 0, data_));
    EXPECT_NE(nullptr, strstr(err_.text, "told to fail")) << err_.text;

    const std::string kept = Content(1);

    EXPECT_GE(kept.size(), kQuota - kMiB);
    EXPECT_TRUE(kept == data_.substr(0, kept.size()));
}

TEST_F(WrittenSpill, a_full_origin_is_not_waited_for)
{
    origin_error_ = GFS_ENOSPC;
    EXPECT_EQ(GFS_ENOSPC, WriteAll({1}, 0, data_));
}

TEST_F(WrittenSpill, an_origin_that_refuses_does_not_keep_another_mounts_file_from_spilling)
{
    tiers_[0].quota = 12 * kMiB;
    Reopen();
    before_origin_ = [](uint32_t mount) { return mount == 1 ? GFS_EPERM : 0; };
    ASSERT_EQ(0, WriteAll({1}, 0, data_.substr(0, 8 * kMiB))) << err_.text;
    ASSERT_EQ(0, WriteAll(OnOtherMount(2), 0, data_)) << err_.text;
    EXPECT_TRUE(Content(1) == data_.substr(0, 8 * kMiB));
    EXPECT_TRUE(Content(2) == data_);
}

TEST_F(WrittenSpill, an_origin_that_hangs_does_not_keep_another_mounts_file_from_spilling)
{
    std::promise<void> answer;
    const std::shared_future<void> answered = answer.get_future();

    tiers_[0].quota = 12 * kMiB;
    Reopen();
    before_origin_ = [this, answered](uint32_t mount) {
        if (mount == 1 && !FilesIn("/spills/").empty()) { // the log's creation asks no server
            answered.wait();
        }
        return 0;
    };
    EXPECT_EQ(0, WriteAll({1}, 0, data_.substr(0, 8 * kMiB))) << err_.text;
    EXPECT_EQ(0, WriteAll(OnOtherMount(2), 0, data_)) << err_.text;
    answer.set_value();
    EXPECT_TRUE(Content(1) == data_.substr(0, 8 * kMiB));
    EXPECT_TRUE(Content(2) == data_);
}

TEST_F(WrittenSpill, an_origin_that_hangs_with_one_segment_holds_up_no_other_mount)
{
    std::promise<void> answer;
    const std::shared_future<void> answered = answer.get_future();

    tiers_[0].quota = 14 * kMiB;
    Reopen();
    before_origin_ = [this, answered](uint32_t mount) {
        if (mount == 1 && !FilesIn("/spills/").empty()) {
            answered.wait();
        }
        return 0;
    };
    for (size_t at = 0; at < 10 * kMiB; at += kMiB) { // each segment has a stream
        EXPECT_EQ(0, WriteAll({1}, 9 * kMiB - at, data_.substr(0, kMiB))) << err_.text;
    }
    EXPECT_EQ(0, WriteAll(OnOtherMount(2), 0, data_.substr(0, 6 * kMiB))) << err_.text;
    answer.set_value();
    EXPECT_TRUE(Content(2) == data_.substr(0, 6 * kMiB));
}

TEST_F(WrittenSpill, an_origin_that_refuses_is_tried_with_one_file_only)
{
    tiers_[0].quota = 12 * kMiB;
    Reopen();
    std::ofstream(dir_ + "/origin/.goosefs-spill") << "no directory";
    ASSERT_EQ(0, WriteAll({1}, 0, data_.substr(0, 6 * kMiB)));
    ASSERT_EQ(0, WriteAll({2}, 0, data_.substr(0, 3 * kMiB)));
    EXPECT_EQ(GFS_ENOSPC, WriteAll({3}, 0, data_.substr(0, 4 * kMiB)));
    EXPECT_EQ(1U, FilesIn("/spills/").size()) << "a file with a log does not stay as cache";
}

// The quota promises more than the disk has.
class WrittenSpillOnSmallDisk : public WrittenSpill
{
  protected:
    void SetUp() override
    {
        WrittenSpill::SetUp();
        Close();
        if (!MountSmallDisk(dir_ + "/disk", "size=16m")) {
            GTEST_SKIP() << "needs the right to mount";
        }
        tiers_.clear();
        AddTier("HDD", "disk", 1 << 30, 0.8, 0.7);
        OpenSpilling();
    }

    void TearDown() override
    {
        Close();
        umount((dir_ + "/disk").c_str());
        WrittenSpill::TearDown();
    }
};

TEST_F(WrittenSpillOnSmallDisk, a_larger_file_spills)
{
    EXPECT_EQ(0, WriteAll({1}, 0, data_)) << err_.text;
    EXPECT_TRUE(Content(1) == data_);
}

TEST_F(WrittenSpillOnSmallDisk, a_file_spills_beside_closed_ones_that_are_never_uploaded)
{
    const Ticket kept = {1, GFS_LABEL_CURRENT | GFS_LABEL_KEPT};

    ASSERT_EQ(0, WriteAll(kept, 0, data_.substr(0, 12 * kMiB)));
    ASSERT_EQ(0, End(kept));
    EXPECT_EQ(0, WriteAll({2}, 0, data_)) << err_.text;
    EXPECT_TRUE(Content(2) == data_);
}

TEST_F(WrittenSpillOnSmallDisk, a_file_with_no_segment_to_spill_is_refused)
{
    ASSERT_EQ(0, Truncate({1}, 8 * kMiB, true));
    std::ofstream(dir_ + "/disk/other") << data_;
    EXPECT_EQ(GFS_ENOSPC, Write({1}, 4 * kMiB, "text")) << err_.text;
}

TEST_F(WrittenSpillOnSmallDisk, the_log_grows_on_a_full_disk)
{
    gfsi_worker_spill_log *log = nullptr;
    uint32_t object = 0;

    ASSERT_EQ(0, gfsi_worker_spill_log_create((dir_ + "/disk").c_str(), 1, 1, kMiB, &log, &err_));
    ASSERT_EQ(0, gfsi_worker_spill_log_add(log, 1, &object, &err_));
    std::ofstream(dir_ + "/disk/other") << data_;
    for (int attempt = 0; attempt < 1000 && !HasFailure(); attempt++) {
        EXPECT_EQ(0, gfsi_worker_spill_log_add(log, 1, &object, &err_)) << err_.text;
    }
    gfsi_worker_spill_log_free(log);
}

TEST_F(WrittenSpillOnSmallDisk, a_writer_waits_for_the_upload_of_closed_files)
{
    ASSERT_EQ(0, WriteAll({1}, 0, data_.substr(0, kMiB)));
    ASSERT_EQ(0, WriteAll({2}, 0, data_.substr(0, 1)));
    std::ofstream(dir_ + "/disk/other") << data_;
    EXPECT_EQ(GFS_ENOSPC, Write({2}, 1, data_.substr(0, kMiB))) << "no upload is due";
    ASSERT_EQ(0, End({1}));
    EXPECT_EQ(GFS_EBUSY, Write({2}, 1, data_.substr(0, kMiB)));
    EXPECT_EQ(GFS_EBUSY, Write({3}, 0, "new", true));
}

TEST_F(WrittenSpill, a_writer_waits_for_new_credentials)
{
    size_t at = 0;
    int rc = 0;

    origin_error_ = GFS_EUNAUTH;
    for (; rc == 0; at += kMiB) {
        rc = Write({1}, at, data_.substr(at, kMiB), at == 0);
    }
    EXPECT_EQ(GFS_EBUSY, rc) << err_.text;
    origin_error_ = 0;
    at -= kMiB;
    ASSERT_EQ(0, WriteAll({1}, at, data_.substr(at))) << err_.text;
    EXPECT_TRUE(Content(1) == data_);
}

TEST_F(WrittenSpill, a_segment_that_changes_on_its_way_stays)
{
    std::atomic<bool> changed{false};

    after_origin_ = [&] {
        gfsi_worker_written_file *file = nullptr;
        const gfs_write_ticket ticket = {kInode, 1, 1, INT64_MAX, 1, "f", nullptr};

        if (!std::filesystem::exists(dir_ + "/origin/.goosefs-spill") || changed.exchange(true)) {
            return;
        }
        ASSERT_EQ(0, gfsi_worker_written_find(All(), &ticket, &file, nullptr));
        for (size_t segment = 1; segment <= 4; segment++) {
            EXPECT_EQ(0, Patiently([&] {
                          return gfsi_worker_written_write(file, &ticket, segment * kMiB, "new", 3,
                                                           nullptr);
                      }));
        }
        gfsi_worker_written_unref(file);
    };
    ASSERT_EQ(0, WriteAll({1}, 0, data_)) << err_.text;
    Reopen();
    for (size_t segment = 1; segment <= 4; segment++) {
        data_.replace(segment * kMiB, 3, "new");
    }
    EXPECT_TRUE(Content(1) == data_);
}

TEST_F(WrittenSpill, a_lost_object_or_log_is_an_error_and_no_zeros)
{
    ASSERT_EQ(0, WriteAll({1}, 0, data_));
    ASSERT_EQ(0, End({1}));
    Reopen();
    std::filesystem::remove_all(dir_ + "/origin/.goosefs-spill");
    EXPECT_EQ(gfs_err_name(GFS_ECORRUPT), Content(1));
    EXPECT_EQ(GFS_ECORRUPT, Upload(1, data_.size()));
    EXPECT_FALSE(std::filesystem::exists(dir_ + "/origin/f"));

    const auto log = FilesIn("/spills/").at(0);

    std::fstream(log).seekp(36) << "damage";
    Reopen();
    EXPECT_EQ(gfs_err_name(GFS_EIO), Content(1));
    std::filesystem::remove(log);
    Reopen();
    EXPECT_EQ(gfs_err_name(GFS_EIO), Content(1));
}

TEST_F(WrittenSpill, an_origin_directory_that_is_away_loses_no_object)
{
    ASSERT_EQ(0, WriteAll({1}, 0, data_));
    ASSERT_EQ(0, End({1}));
    Reopen();
    std::filesystem::rename(dir_ + "/origin", dir_ + "/away");
    EXPECT_EQ(gfs_err_name(GFS_EUNAVAIL), Content(1));
    std::filesystem::rename(dir_ + "/away", dir_ + "/origin");
    EXPECT_TRUE(Content(1) == data_);
}

TEST_F(WrittenSpill, an_object_with_other_bytes_is_neither_uploaded_nor_brought_back)
{
    ASSERT_EQ(0, WriteAll({1}, 0, data_));
    ASSERT_EQ(0, Write({1}, 0, "no checksum of the whole file"));
    Reopen();
    for (const auto &object : Objects()) {
        std::fstream(object).seekp(kMiB / 2) << "other bytes";
    }
    EXPECT_EQ(GFS_ECORRUPT, Patiently([&] { return Write({1}, kMiB, "x"); }));
    ASSERT_EQ(0, End({1}));
    EXPECT_EQ(GFS_ECORRUPT, Upload(1, data_.size()));
    EXPECT_NE(nullptr, strstr(err_.text, "checksum differs")) << err_.text;
    EXPECT_FALSE(std::filesystem::exists(dir_ + "/origin/f"));
}

TEST_F(WrittenSpill, objects_of_a_dropped_file_are_deleted_after_a_restart)
{
    ASSERT_EQ(0, WriteAll({1}, 0, data_));
    Reopen();
    origin_error_ = GFS_EUNAVAIL;
    gfsi_worker_written_drop(All(), {1, kInode});
    Close();
    EXPECT_FALSE(Objects().empty());
    origin_error_ = 0;
    OpenSpilling();
    EXPECT_TRUE(Eventually([&] { return IsCleanedUp(); }));
}

TEST_F(WrittenSpill, any_changes_versions_and_restarts_leave_the_models_bytes)
{
    uint64_t id = 1;

    ASSERT_EQ(0, WriteAll({id}, 0, data_));
    for (int step = 0; step < 40; step++) {
        const unsigned what = random_() % 10;
        const size_t at = 8 * kMiB + random_() % (8 * kMiB);

        if (what < 4) {
            const std::string more = data_.substr(random_() % kMiB, random_() % (2 * kMiB) + 1);
            const size_t to = what == 0 ? at - 8 * kMiB : at;

            ASSERT_EQ(0, WriteAll({id}, to, more)) << step << err_.text;
            data_.resize(std::max(data_.size(), to + more.size()));
            data_.replace(to, more.size(), more);
        } else if (what < 7) {
            ASSERT_EQ(0, Patiently([&] { return Truncate({id}, at); })) << step << err_.text;
            data_.resize(at);
        } else if (what < 9) {
            ASSERT_EQ(0, End({id}));
            ASSERT_EQ(0, Inherit(id + 1, id, data_.size())) << step << err_.text;
            ASSERT_EQ(0, Sync({++id})) << err_.text;
            gfsi_worker_written_drop(All(), {id - 1, kInode});
        } else {
            Reopen();
        }
        ASSERT_TRUE(Content(id) == data_) << step;
    }
    ASSERT_EQ(0, End({id}));
    ASSERT_EQ(0, Upload(id, data_.size())) << err_.text;
    EXPECT_TRUE(Uploaded() == data_);
    gfsi_worker_written_drop(All(), {id, kInode});
    EXPECT_TRUE(Eventually([&] { return IsCleanedUp(); }));
}

} // namespace
