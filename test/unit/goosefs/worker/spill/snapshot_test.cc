// An edit of an object that is larger than the cache, against the strict S3 mock.
#include <future>

#include <gfs/client/data_proto.h>

#include "../written_in_bucket.h"

namespace
{

constexpr size_t kMiB = 1 << 20; // of a segment
constexpr size_t kUnit = GFS_DATA_SNAPSHOT_UNIT;
constexpr size_t kEnd = 3 * kUnit;
constexpr size_t kLength = kEnd + 5;

class Snapshot : public WrittenInBucket
{
  protected:
    void SetUp() override
    {
        ASSERT_NO_FATAL_FAILURE(WrittenInBucket::SetUp());
        tiers_[0].quota = 6 * kMiB;
        OpenSpilling();

        // Each segment starts with its number. The first unit is a hole, so nothing spills.
        data_.assign(kLength, '\0');
        for (size_t at = kUnit; at < kLength; at += kMiB) {
            data_.replace(at, 2, std::to_string(at / kMiB));
        }
        Put("f", data_);
        former_ = {kInode, 5, kLength, 1, true, false, "f", version_, false};
    }

    void Put(const std::string &path, std::string data)
    {
        const gfs_ufs_target target = {path.c_str(), nullptr, nullptr, nullptr, nullptr};
        const gfs_ufs_source source = {
            data.size(),
            [](void *arg, uint64_t offset, void *buffer, size_t len, gfs_err *) {
                memcpy(buffer, static_cast<char *>(arg) + offset, len);
                return 0;
            },
            data.data(), nullptr};

        ASSERT_EQ(0, gfs_ufs_put(ufs_, &target, &source, version_, &err_)) << err_.text;
    }

    // The file's length, or an error.
    int64_t Ask(uint32_t flags = 0)
    {
        uint8_t encoded[GFS_LABEL_SIZE];
        gfs_label label = {};
        gfsi_worker_written_state state = {};
        File *file = nullptr;

        label.time_ms = 1;
        label.flags = flags;
        gfs_label_encode(&label, encoded);

        const gfs_write_ticket ticket = {kInode, 1, 1, INT64_MAX, 1, "/f", encoded};
        int rc = gfsi_worker_written_snapshot(All(), &ticket, &former_, &file, &err_);

        rc = rc < 0 ? rc : gfsi_worker_written_stat(file, &state, &err_);
        gfsi_worker_written_unref(file);
        return rc < 0 ? rc : static_cast<int64_t>(state.length);
    }

    int64_t Await()
    {
        int64_t result = 0;

        Eventually([&] { return (result = Ask()) != 0; });
        return result;
    }

    void Take()
    {
        ASSERT_EQ(kEnd, Await()) << err_.text;
        ASSERT_EQ(0, WriteAll({1}, kEnd, data_.substr(kEnd))) << err_.text;
    }

    void Patch(size_t at, uint64_t file = 1)
    {
        data_.replace(at, 5, "patch");
        ASSERT_EQ(0, WriteAll({file}, at, "patch")) << err_.text;
    }

    void ExpectUpload(uint64_t file = 1)
    {
        std::string found(data_.size(), '?');
        const gfs_ufs_range all = {"f", nullptr, found.size(), 0, found.size(), nullptr, nullptr};

        ASSERT_EQ(0, End({file}));
        ASSERT_EQ(0, Upload(file, data_.size())) << err_.text;
        ASSERT_EQ(0, gfs_ufs_read(ufs_, &all, found.data(), nullptr, &err_)) << err_.text;
        EXPECT_TRUE(found == data_);
    }

    void ExpectCleanUp()
    {
        gfsi_worker_written_drop(All(), {1, kInode});
        EXPECT_TRUE(Eventually([&] { return FilesIn("/spills/").empty(); }));
        EXPECT_EQ(1U, MockBucket::State().objects.size());
    }

    void Reopen()
    {
        Close();
        OpenSpilling();
    }

    std::string data_;
    char version_[GFS_UFS_VERSION_MAX + 1] = "";
    gfs_ticket former_ = {};
};

TEST_F(Snapshot, only_changed_parts_pass_through_the_worker)
{
    Take();
    Patch(33 * kMiB - 2);
    EXPECT_EQ(2 + 2, MockBucket::State().Count("GetObject"))
        << "a byte of source and copy, and two segments";
    Reopen();
    ExpectUpload();
    EXPECT_EQ(2 + 1 + 1, MockBucket::State().Count("UploadPart")) << "head, patch and tail";
    EXPECT_EQ(3, MockBucket::State().Count("UploadPartCopy"));
    ExpectCleanUp();
    EXPECT_LE(MockBucket::State().Count("DeleteObject"), 3) << "not one for each segment";
}

TEST_F(Snapshot, an_edit_survives_the_deletion_of_its_object)
{
    Take();
    Patch(20 * kMiB);
    MockBucket::Order("'objects': {'f': null}");
    Reopen();
    EXPECT_TRUE(Content(1) == data_);
    ExpectUpload();
}

TEST_F(Snapshot, changed_segments_spill_beside_the_snapshot)
{
    Take();
    for (size_t segment = 24; segment < 40; segment++) {
        Patch(segment * kMiB + 9);
    }
    Reopen();
    ExpectUpload();
    ExpectCleanUp();
}

TEST_F(Snapshot, cut_bytes_do_not_come_back)
{
    Take();
    ASSERT_EQ(0, Truncate({1}, 31 * kMiB + 1));
    Reopen();
    ASSERT_EQ(0, Truncate({1}, kLength));
    data_.resize(31 * kMiB + 1);
    data_.resize(kLength);
    ExpectUpload();
}

TEST_F(Snapshot, the_next_version_inherits_the_snapshot)
{
    Take();
    ASSERT_EQ(0, End({1}));
    ASSERT_EQ(0, Inherit(2, 1, kLength));
    Patch(20 * kMiB, 2);
    gfsi_worker_written_drop(All(), {1, kInode});
    Reopen();
    ExpectUpload(2);
}

TEST_F(Snapshot, parts_that_the_store_only_claims_to_copy_are_sent)
{
    Take();
    MockBucket::Order("'faults': [{'operation': 'UploadPartCopy', 'times': -1, 'applied': false, "
                      "'status': 200, 'body': '<CopyPartResult><ETag>e</ETag></CopyPartResult>'}]");
    ExpectUpload();
    EXPECT_EQ(7, MockBucket::State().Count("UploadPart"));
}

TEST_F(Snapshot, a_replaced_snapshot_is_neither_read_nor_uploaded)
{
    Take();
    Put(MockBucket::State().objects.begin()->first, std::string(kLength, '\0'));
    EXPECT_EQ(gfs_err_name(GFS_ECORRUPT), Content(1).substr(0, 20));
    ASSERT_EQ(0, End({1}));
    EXPECT_EQ(GFS_ECORRUPT, Upload(1, kLength));
}

TEST_F(Snapshot, a_copy_that_the_store_only_claims_leaves_an_empty_file)
{
    MockBucket::Order(
        "'faults': [{'operation': 'CopyObject', 'times': -1, 'applied': false, 'status': 200, "
        "'body': '<CopyObjectResult><ETag>e</ETag></CopyObjectResult>'}]");
    EXPECT_EQ(GFS_EPRECONDITION, Await());
    Reopen();
    data_ = data_.substr(kUnit, 10 * kMiB);
    ASSERT_EQ(0, WriteAll({1}, 0, data_));
    Reopen();
    EXPECT_TRUE(Content(1) == data_);
    ExpectCleanUp();
}

TEST_F(Snapshot, another_version_of_the_object_is_not_taken)
{
    former_.version = "\"other\"";
    EXPECT_EQ(GFS_EPRECONDITION, Await());
}

TEST_F(Snapshot, a_version_that_replaces_the_object_during_the_copy_is_not_taken)
{
    MockBucket::Order("'set': {'source_replaced': true}");
    EXPECT_EQ(GFS_EPRECONDITION, Await());
}

TEST_F(Snapshot, a_late_copy_does_not_change_a_file_that_was_emptied)
{
    std::promise<void> emptied;

    after_origin_ = [done = emptied.get_future().share(), self = std::this_thread::get_id()] {
        if (std::this_thread::get_id() != self) {
            done.wait();
        }
    };
    EXPECT_EQ(0, Ask());
    EXPECT_EQ(0, Truncate({1}, 0));
    emptied.set_value();
    EXPECT_EQ(GFS_EPRECONDITION, Await());
    EXPECT_EQ(0U, Content(1).size());
    ExpectCleanUp();
}

TEST_F(Snapshot, only_the_start_of_an_edit_that_has_to_spill_gets_one)
{
    EXPECT_EQ(GFS_EPRECONDITION, Ask(GFS_LABEL_KEPT));
    EXPECT_EQ(GFS_EPRECONDITION, Ask(GFS_LABEL_CURRENT));
    former_.inode_id++;
    EXPECT_EQ(GFS_EINVAL, Ask());
    former_.inode_id--;
    tiers_[0].quota = 64 * kMiB;
    Reopen();
    EXPECT_EQ(GFS_EPRECONDITION, Ask());
    EXPECT_TRUE(FilesIn("/written/").empty());
}

} // namespace
