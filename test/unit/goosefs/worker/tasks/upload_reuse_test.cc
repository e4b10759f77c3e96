// The upload of an edited file lets the bucket copy what has not changed, against the strict S3 mock.
#include "../written_in_bucket.h"

extern "C" {
#include "store/edit_map.h"
}

namespace
{

constexpr size_t kChunk = GFSI_EDIT_CHUNK;
constexpr int kParts = 8; // of a chunk

class UploadReuse : public WrittenInBucket
{
  protected:
    void SetUp() override
    {
        ASSERT_NO_FATAL_FAILURE(WrittenInBucket::SetUp());
        Open();
        Patch(0, "head");
        Patch(kChunk - 2, "tail");
        ASSERT_EQ(0, End({id_}));
    }

    void Patch(size_t at, const std::string &text)
    {
        data_.resize(std::max(data_.size(), at + text.size()));
        data_.replace(at, text.size(), text);
        ASSERT_EQ(0, WriteAll({id_}, at, text)) << err_.text;
    }

    void NextVersion()
    {
        ASSERT_EQ(0, End({id_}));
        ASSERT_EQ(0, Inherit(id_ + 1, id_, data_.size())) << err_.text;
        id_++;
    }

    // Returns how many parts were sent.
    int ExpectUpload()
    {
        std::string found(data_.size(), '?');
        const gfs_ufs_range all = {"f", nullptr, found.size(), 0, found.size(), nullptr, nullptr};

        MockBucket::Order("");
        EXPECT_EQ(0, End({id_}));
        EXPECT_EQ(0, Upload(id_, data_.size())) << err_.text;
        EXPECT_EQ(0, gfs_ufs_read(ufs_, &all, found.data(), nullptr, &err_)) << err_.text;
        EXPECT_TRUE(found == data_);
        return MockBucket::State().Count("UploadPart");
    }

    static void Replace()
    {
        MockBucket::Order("'objects': {'f': {'zeros': " + std::to_string(kChunk + 2) + "}}");
    }

    uint64_t id_ = 1;
    std::string data_;
};

TEST_F(UploadReuse, an_append_sends_its_own_part_also_if_it_came_during_the_former_upload)
{
    NextVersion();
    Patch(data_.size(), "more");
    ASSERT_EQ(0, Upload(1, kChunk + 2)) << err_.text;
    EXPECT_EQ(1, ExpectUpload());
}

TEST_F(UploadReuse, a_cut_by_a_version_that_was_never_uploaded_counts)
{
    ASSERT_EQ(0, Upload(1, data_.size())) << err_.text;
    NextVersion();
    ASSERT_EQ(0, Truncate({id_}, 2));
    data_.resize(2);
    NextVersion();
    Patch(kChunk, "end");
    EXPECT_EQ(kParts + 1, ExpectUpload());
}

TEST_F(UploadReuse, nothing_is_taken_from_another_writers_object)
{
    std::atomic<bool> replaced{false};

    ASSERT_EQ(0, Upload(1, data_.size())) << err_.text;
    NextVersion();
    Patch(data_.size(), "more");
    ASSERT_EQ(0, End({id_}));
    MockBucket::Order("");
    EXPECT_EQ(GFS_EUNAVAIL, Upload(id_, data_.size(), 0, [&] {
                  if (!replaced && MockBucket::State().Count("CreateMultipartUpload") > 0 &&
                      !replaced.exchange(true)) {
                      Replace();
                  }
              }));
    EXPECT_EQ(kParts + 1, ExpectUpload());
}

TEST(EditMap, a_change_marks_its_chunks_for_all_earlier_objects)
{
    gfsi_worker_edit_map *map = gfsi_worker_edit_map_new();
    const gfsi_worker_uploaded object = {gfsi_worker_edit_map_note(map, 0, 1), 4 * kChunk, "", ""};
    const auto unchanged = [&] {
        std::string chunks;

        for (uint64_t at = 0; at < 5 * kChunk; at += kChunk) {
            chunks += gfsi_worker_edit_map_is_unchanged(map, &object, at, at + kChunk) ? 'y' : '-';
        }
        return chunks;
    };

    gfsi_worker_edit_map_set_uploaded(map, &object);
    EXPECT_EQ(0U, gfsi_worker_edit_map_uploaded(map, object.last_edit - 1).length);
    gfsi_worker_edit_map_note(map, 5, 5);
    EXPECT_EQ("yyyy-", unchanged());
    gfsi_worker_edit_map_note(map, 2 * kChunk - 1, 3 * kChunk);
    EXPECT_EQ("y--y-", unchanged());
    gfsi_worker_edit_map_note(map, kChunk, UINT64_C(1) << 62);
    EXPECT_EQ("-----", unchanged());
    gfsi_worker_edit_map_unref(map);
}

} // namespace
