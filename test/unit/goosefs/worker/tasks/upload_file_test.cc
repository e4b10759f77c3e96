// From a written file to an object at its origin: a directory, or a bucket that takes parts.
#include <fstream>
#include <map>
#include <sstream>

#include "../../ufs/fake_server.h"
#include "../store/inside_written.h"
#include "../store_fixture.h"

extern "C" {
#include "mounts.h"
#include "store/written.h"
}

namespace
{

constexpr uint64_t kMiB = 1 << 20;

// A bucket that holds one object, and what its uploads have.
struct Bucket {
    std::mutex mutex;
    std::map<int, std::string> parts;
    std::string object;
    std::string made_by;
    std::string write_id;
    bool open = false;        // an upload
    int fail_part = 0;        // its connection breaks
    bool forget = false;      // the answer to a completion is lost
    bool hides_parts = false; // their listing says that there is no upload
    bool lists_parts = true;  // the key may
    bool spoiled = false;     // the present upload has a part that no completion accepts
    int parts_received = 0;
    bool is_gzip = false; // says the object's Content-Encoding

    std::string Answer(const FakeRequest &r)
    {
        std::lock_guard<std::mutex> guard(mutex);
        bool upload = r.path.find("uploadId=") != std::string::npos;

        if (r.method == "HEAD") {
            const std::string found =
                FakeServer::Answer("200 OK",
                                   "ETag: \"v-2\"\r\nx-amz-meta-goosefs-write: " + made_by +
                                       "\r\n" + (is_gzip ? "Content-Encoding: gzip\r\n" : ""),
                                   object);

            return object.empty() ? FakeServer::Answer("404 Not Found", "", "")
                                  : found.substr(0, found.size() - object.size());
        }
        if (r.method == "POST" && !upload) {
            size_t id = r.head.find("x-amz-meta-goosefs-write: ") + 26;

            write_id = r.head.substr(id, r.head.find("\r\n", id) - id);
            is_gzip = r.head.find("ncoding: gzip") != std::string::npos;
            parts.clear();
            open = true;
            return FakeServer::Answer("200 OK", "", "<R><UploadId>u</UploadId></R>");
        }
        if (!open || (r.method == "GET" && hides_parts)) {
            return FakeServer::Answer("404 Not Found", "",
                                      "<Error><Code>NoSuchUpload</Code></Error>");
        }
        if (r.method == "GET" && !lists_parts) {
            return FakeServer::Answer("403 Forbidden", "",
                                      "<Error><Code>AccessDenied</Code></Error>");
        }
        if (r.method == "PUT") {
            int number = atoi(r.path.c_str() + r.path.find("partNumber=") + 11);

            if (number == fail_part) {
                return FakeServer::Answer("403 Forbidden", "",
                                          "<Error><Code>AccessDenied</Code></Error>");
            }
            parts_received++;
            parts[number] = r.body;
            return FakeServer::Answer("200 OK", "ETag: \"p\"\r\n", "");
        }
        if (r.method == "GET") {
            std::string list;

            for (const auto &p : parts) {
                list += "<Part><PartNumber>" + std::to_string(p.first) +
                        "</PartNumber><ETag>\"p\"</ETag><Size>" + std::to_string(p.second.size()) +
                        "</Size></Part>";
            }
            return FakeServer::Answer("200 OK", "",
                                      "<ListPartsResult><IsTruncated>false</IsTruncated>" + list +
                                          "</ListPartsResult>");
        }
        if (r.method == "DELETE") {
            open = spoiled = false;
            return FakeServer::Answer("204 No Content", "", "");
        }
        if (spoiled) {
            return FakeServer::Answer("400 Bad Request", "",
                                      "<Error><Code>InvalidPart</Code></Error>");
        }
        object.clear();
        for (const auto &p : parts) {
            object += p.second;
        }
        made_by = write_id;
        open = false;
        return forget ? FakeServer::Answer("403 Forbidden", "",
                                           "<Error><Code>AccessDenied</Code></Error>")
                      : FakeServer::Answer("200 OK", "", "<R><ETag>&quot;v-2&quot;</ETag></R>");
    }
};

class WrittenUpload : public Store
{
  protected:
    void SetUp() override
    {
        Store::SetUp();
        tiers_[0].quota = 64 * kMiB;
        Open();
        std::filesystem::create_directory(dir_ + "/origin");
    }

    void TearDown() override
    {
        gfs_ufs_close(ufs_);
        gfs_props_free(props_);
        Store::TearDown();
    }

    void OpenDirectory()
    {
        gfs_ufs_limits limits;

        gfs_ufs_limits_init(&limits);
        limits.local_roots = dir_.c_str();
        ASSERT_EQ(
            0, gfs_ufs_open(("file://" + dir_ + "/origin").c_str(), nullptr, &limits, &ufs_, &err_))
            << err_.text;
    }

    void OpenBucket()
    {
        props_ = gfs_props_new();
        gfs_props_set(props_, "goosefs.underfs.s3.endpoint", server_.Url("").c_str());
        gfs_props_set(props_, "fs.s3a.access.key", "id");
        gfs_props_set(props_, "fs.s3a.secret.key", "secret");
        ASSERT_EQ(0, gfs_ufs_open("s3://b/d/", props_, nullptr, &ufs_, &err_)) << err_.text;
    }

    static gfs_write_ticket Ticket(uint64_t session)
    {
        return {1001, 1, session, 1 << 30, 1, "f", nullptr};
    }

    void Write(const std::string &data, uint64_t session = 1, bool end = true)
    {
        gfsi_worker_written_file *file = nullptr;
        gfs_write_ticket ticket = Ticket(session);

        ASSERT_EQ(0, gfsi_worker_written_get(gfsi_worker_store_written(store_), &ticket, true,
                                             &file, &err_));
        EXPECT_EQ(0, gfsi_worker_written_write(file, &ticket, 0, data.data(), data.size(), &err_));
        if (end) {
            EXPECT_EQ(0, gfsi_worker_written_end(file, &ticket, &err_));
        }
        gfsi_worker_written_unref(file);
        data_ = data;
    }

    int Upload(const char *replaces = nullptr, const char *id = "w1")
    {
        const uint64_t length = sparse_ != 0 ? sparse_ : data_.size();
        gfsi_worker_upload what = {
            1,        1001,    length,      {"dir/f", replaces, id, nullptr, nullptr},
            5 * kMiB, others_, nullptr,     wanted_,
            &pieces_, hollow_, version_id_, has_other_};

        version_[0] = '\0';
        Share();

        int rc = gfsi_worker_written_upload(gfsi_worker_store_written(store_), &what, ufs_,
                                            version_, &err_);

        Share();
        return rc;
    }

    // A file with "hello" at its begin, and nothing behind.
    void WriteSparse(uint64_t length)
    {
        gfsi_worker_written_file *file = nullptr;
        gfs_write_ticket ticket = Ticket(1);

        ticket.length_max = length;
        ASSERT_EQ(0, gfsi_worker_written_get(gfsi_worker_store_written(store_), &ticket, true,
                                             &file, &err_));
        EXPECT_EQ(0, gfsi_worker_written_write(file, &ticket, 0, "hello", 5, &err_));
        EXPECT_EQ(0, gfsi_worker_written_truncate(file, &ticket, length, &err_)) << err_.text;
        EXPECT_EQ(0, gfsi_worker_written_end(file, &ticket, &err_));
        gfsi_worker_written_unref(file);
        sparse_ = length;
    }

    // 8 GiB of zeros on a disk that compresses them: to stat(2), that is a hole. `edit` precedes the close.
    template <typename Edit> void WriteCompressed(Edit edit)
    {
        gfsi_worker_written_file *file = nullptr;
        gfs_write_ticket ticket = Ticket(GFSI_WRITTEN_COPY + 1);

        sparse_ = uint64_t{8} << 30;
        ticket.length_max = 2 * sparse_;
        ASSERT_EQ(0, gfsi_worker_written_get(gfsi_worker_store_written(store_), &ticket, true,
                                             &file, &err_));
        EXPECT_EQ(0, gfsi_worker_written_truncate(file, &ticket, sparse_, &err_)) << err_.text;
        gfs_test_mark_dense(file);
        EXPECT_EQ(0, edit(file, &ticket)) << err_.text;
        EXPECT_EQ(0, gfsi_worker_written_end(file, &ticket, &err_));
        gfsi_worker_written_unref(file);
    }

    // GFS_EBUSY: the file counts as hollow. GFS_ECANCELLED: its upload has begun.
    int BeginUpload()
    {
        hollow_ = [](void *) { return false; };
        pieces_ = 2;
        wanted_ = WantsFew;
        return Upload();
    }

    void Reboot()
    {
        Close();
        config_.boot_id = "another boot";
        Open();
    }

    bool IsPacked(const std::string &bytes) const
    {
        std::stringstream packs;

        for (const auto &e : std::filesystem::recursive_directory_iterator(dir_)) {
            if (e.is_regular_file() && e.path().string().find("/packs/") != std::string::npos) {
                packs << std::ifstream(e.path()).rdbuf();
            }
        }
        return packs.str().find(bytes) != std::string::npos;
    }

    bool has_other_ = false;
    uint64_t version_id_ = 0;

    // As the masters that rename the file when so many pieces are sent.
    static bool WantsFew(void *arg)
    {
        return --*static_cast<std::atomic<int> *>(arg) >= 0;
    }

    // What the test and the bucket's threads know of each other: between uploads nobody asks the bucket.
    void Share()
    {
        std::lock_guard<std::mutex> guard(bucket_.mutex);
    }

    static std::string Random(size_t size)
    {
        std::string data(size, '\0');

        for (size_t i = 0; i < size; i++) {
            data[i] = static_cast<char>(i * 31 + i / 4099);
        }
        return data;
    }

    std::string Origin()
    {
        std::ostringstream out;

        out << std::ifstream(dir_ + "/origin/dir/f").rdbuf();
        return out.str();
    }

    // One byte, on the disk.
    void Damage()
    {
        for (const auto &e : std::filesystem::recursive_directory_iterator(dir_)) {
            if (e.is_regular_file() && e.path().string().find("/written/") != std::string::npos) {
                std::fstream(e.path(), std::ios::in | std::ios::out).seekp(16384 + 3).put('!');
            }
        }
    }

    bool (*wanted_)(void *) = nullptr;
    bool (*hollow_)(void *) = nullptr;
    std::atomic<int> pieces_{0};
    Bucket bucket_;
    FakeServer server_{[this](const FakeRequest &request) { return bucket_.Answer(request); }};
    gfs_props *props_ = nullptr;
    gfs_ufs *ufs_ = nullptr;
    std::string data_;
    uint64_t sparse_ = 0;
    char others_[GFS_UFS_UPLOAD_MAX + 1] = ""; // an upload that another worker has begun
    char version_[GFS_UFS_VERSION_MAX + 1] = "";
};

TEST_F(WrittenUpload, a_closed_file_becomes_an_object_with_an_exact_version)
{
    gfs_ufs_stat stat = {};

    OpenDirectory();
    Write("hello", 1, false);
    EXPECT_EQ(GFS_EPRECONDITION, Upload()) << "it is being written";
    Write("hello");
    ASSERT_EQ(0, Upload(GFS_UFS_NO_OBJECT)) << err_.text;
    EXPECT_EQ("hello", Origin());
    ASSERT_EQ(0, gfs_ufs_stat_path(ufs_, "dir/f", &stat, &err_));
    EXPECT_STREQ(stat.version, version_);
    EXPECT_EQ(GFS_EEXIST, Upload(GFS_UFS_NO_OBJECT, "w2"));
    data_ += "more";
    EXPECT_EQ(GFS_EPRECONDITION, Upload()) << "the masters know of more";
}

TEST_F(WrittenUpload, a_later_writer_replaces_the_version_that_the_masters_name)
{
    OpenDirectory();
    Write("first");
    ASSERT_EQ(0, Upload());

    std::string first = version_;

    Write("later", 2);
    EXPECT_EQ(GFS_ECHANGED, Upload("another", "w2"));
    EXPECT_EQ("first", Origin());
    ASSERT_EQ(0, Upload(first.c_str(), "w2")) << err_.text;
    EXPECT_EQ("later", Origin());
}

TEST_F(WrittenUpload, a_directory_gets_the_holes_of_a_file)
{
    struct stat st = {};

    OpenDirectory();
    WriteSparse(uint64_t{1} << 40);
    ASSERT_EQ(0, Upload()) << err_.text;
    ASSERT_EQ(0, stat((dir_ + "/origin/dir/f").c_str(), &st));
    EXPECT_EQ(int64_t{1} << 40, st.st_size);
    EXPECT_LT(st.st_blocks, 4 * kMiB / 512);
    char begin[6] = "";
    std::ifstream(dir_ + "/origin/dir/f").read(begin, 5);
    EXPECT_STREQ("hello", begin);
}

TEST_F(WrittenUpload, a_bucket_does_not_get_days_of_zeros)
{
    OpenBucket();
    WriteSparse(uint64_t{1} << 40);
    EXPECT_EQ(GFS_ERANGE, Upload());
    EXPECT_NE(nullptr, strstr(err_.text, "were never written")) << err_.text;
    EXPECT_EQ(0, bucket_.parts_received);
}

TEST_F(WrittenUpload, a_bucket_gets_zeros_for_a_long_time_only_if_that_is_allowed)
{
    OpenBucket();
    WriteSparse(uint64_t{8} << 30);
    hollow_ = [](void *) { return false; };
    EXPECT_EQ(GFS_EBUSY, Upload());
    EXPECT_EQ(0, bucket_.parts_received);
}

TEST_F(WrittenUpload, a_file_that_was_written_in_order_has_no_holes_whatever_the_disk_takes)
{
    OpenBucket();
    WriteCompressed([](auto *, auto *) { return 0; });
    EXPECT_EQ(GFS_ECANCELLED, BeginUpload()) << err_.text;
}

TEST_F(WrittenUpload, an_overwrite_makes_no_holes)
{
    OpenBucket();
    WriteCompressed([&](auto *file, auto *ticket) {
        return gfsi_worker_written_write(file, ticket, 0, "head", 4, &err_);
    });
    EXPECT_EQ(GFS_ECANCELLED, BeginUpload()) << err_.text;
    Close();
    Open();
    EXPECT_EQ(GFS_ECANCELLED, BeginUpload()) << err_.text;
}

TEST_F(WrittenUpload, a_cut_makes_no_holes)
{
    OpenBucket();
    WriteCompressed([&](auto *file, auto *ticket) {
        return gfsi_worker_written_truncate(file, ticket, --sparse_, &err_);
    });
    EXPECT_EQ(GFS_ECANCELLED, BeginUpload()) << err_.text;
}

TEST_F(WrittenUpload, a_write_behind_the_end_makes_a_hole)
{
    OpenBucket();
    WriteCompressed([&](auto *file, auto *ticket) {
        sparse_ *= 2;
        return gfsi_worker_written_write(file, ticket, sparse_ - 4, "tail", 4, &err_);
    });
    EXPECT_EQ(GFS_EBUSY, BeginUpload()) << err_.text;
    Close();
    Open();
    EXPECT_EQ(GFS_EBUSY, BeginUpload()) << err_.text;
}

TEST_F(WrittenUpload, a_long_file_goes_in_parts)
{
    OpenBucket();
    Write(Random(12 * kMiB + 5));
    ASSERT_EQ(0, Upload()) << err_.text;
    EXPECT_STREQ("\"v-2\"", version_);
    EXPECT_EQ(3, bucket_.parts_received);
    EXPECT_TRUE(data_ == bucket_.object);
}

TEST_F(WrittenUpload, plain_bytes_in_parts_are_not_labelled_as_the_gzip_that_they_replace)
{
    OpenBucket();
    bucket_.object = "old";
    bucket_.is_gzip = true;
    Write("\x1f\x8b" + Random(6 * kMiB));
    ASSERT_EQ(0, Upload()) << err_.text;
    EXPECT_TRUE(bucket_.is_gzip);
    Write("no" + Random(6 * kMiB), 2);
    ASSERT_EQ(0, Upload(nullptr, "w2")) << err_.text;
    EXPECT_FALSE(bucket_.is_gzip);
}

TEST_F(WrittenUpload, a_worker_goes_on_with_what_another_one_has_begun)
{
    gfs_ufs_part part = {};

    OpenBucket();
    Write(Random(12 * kMiB + 5));

    gfs_ufs_target target = {"dir/f", nullptr, "w1", nullptr, nullptr};
    gfs_ufs_source first = {5 * kMiB,
                            [](void *data, uint64_t at, void *out, size_t len, gfs_err *) {
                                memcpy(out, static_cast<char *>(data) + at, len);
                                return 0;
                            },
                            data_.data(), nullptr};

    ASSERT_EQ(0, gfs_ufs_upload_begin(ufs_, &target, others_, &err_));
    ASSERT_EQ(0, gfs_ufs_upload_part(ufs_, "dir/f", others_, 1, &first, &part, &err_)) << err_.text;
    Share();
    ASSERT_EQ(0, Upload()) << err_.text;
    EXPECT_EQ(3, bucket_.parts_received);
    EXPECT_TRUE(data_ == bucket_.object);
}

TEST_F(WrittenUpload, an_upload_with_a_part_that_the_store_refuses_is_not_resumed)
{
    OpenBucket();
    Write(Random(6 * kMiB));
    bucket_.spoiled = true;
    EXPECT_EQ(GFS_EINVAL, Upload());
    ASSERT_EQ(0, Upload()) << err_.text;
    EXPECT_TRUE(data_ == bucket_.object);
}

TEST_F(WrittenUpload, a_restart_sends_only_what_is_missing)
{
    OpenBucket();
    Write(Random(12 * kMiB + 5));
    bucket_.fail_part = 3;
    EXPECT_EQ(GFS_EPERM, Upload()) << err_.text;
    Close();
    Open();
    bucket_.fail_part = 0;
    ASSERT_EQ(0, Upload()) << err_.text;
    EXPECT_EQ(3, bucket_.parts_received);
    EXPECT_TRUE(data_ == bucket_.object);
}

TEST_F(WrittenUpload, an_upload_that_was_completed_before_a_restart_is_found)
{
    OpenBucket();
    Write(Random(6 * kMiB));
    bucket_.forget = true;
    EXPECT_NE(0, Upload());
    Close();
    Open();
    ASSERT_EQ(0, Upload()) << err_.text;
    EXPECT_STREQ("\"v-2\"", version_);
    EXPECT_EQ(2, bucket_.parts_received);
}

TEST_F(WrittenUpload, an_upload_whose_parts_are_not_listed_is_begun_anew_and_not_completed)
{
    const std::string data = Random(6 * kMiB);

    OpenBucket();
    Write(data);
    bucket_.fail_part = 2;
    EXPECT_NE(0, Upload());
    bucket_.fail_part = 0;
    bucket_.hides_parts = true;
    ASSERT_EQ(0, Upload()) << err_.text;
    EXPECT_TRUE(bucket_.object == data);
}

TEST_F(WrittenUpload, a_key_that_may_not_list_parts_begins_the_upload_anew)
{
    OpenBucket();
    Write(Random(6 * kMiB));
    bucket_.fail_part = 2;
    EXPECT_NE(0, Upload());
    bucket_.fail_part = 0;
    bucket_.lists_parts = false;
    ASSERT_EQ(0, Upload()) << err_.text;
    EXPECT_TRUE(bucket_.object == data_);
}

TEST_F(WrittenUpload, an_object_with_the_id_of_the_write_and_another_length_is_no_success)
{
    OpenBucket();
    Write(Random(6 * kMiB));
    bucket_.forget = true;
    EXPECT_NE(0, Upload(GFS_UFS_NO_OBJECT));
    bucket_.forget = false;
    bucket_.object.resize(kMiB);
    EXPECT_EQ(GFS_EEXIST, Upload(GFS_UFS_NO_OBJECT));
}

TEST_F(WrittenUpload, a_damaged_copy_leaves_no_damaged_part_for_another_worker_to_complete)
{
    OpenBucket();
    Write(Random(12 * kMiB));
    Damage();
    EXPECT_EQ(GFS_ECORRUPT, Upload());
    EXPECT_FALSE(bucket_.parts.contains(1));
    EXPECT_FALSE(bucket_.open);
    EXPECT_EQ("", bucket_.object);
}

TEST_F(WrittenUpload, a_damaged_copy_is_not_cached_when_the_origin_has_the_file_already)
{
    Close();
    config_.small_max = 4096;
    Open();
    OpenDirectory();
    Write("hello");
    version_id_ = 5;
    ASSERT_EQ(0, Upload()) << err_.text;
    EXPECT_TRUE(IsPacked("hello"));
    Damage();
    version_id_ = 6;
    ASSERT_EQ(0, Upload("")) << err_.text;
    EXPECT_FALSE(IsPacked("hel!o"));
}

TEST_F(WrittenUpload, a_damaged_copy_stays_in_doubt)
{
    gfsi_worker_written_entry entry;

    OpenDirectory();
    Write(Random(2 * kMiB));
    Damage();
    EXPECT_EQ(GFS_ECORRUPT, Upload());
    gfsi_worker_written_page page = {};
    page.entries = &entry;
    page.max = 1;
    ASSERT_EQ(gfsi_worker_written_list(gfsi_worker_store_written(store_), &page), 1U);
    EXPECT_FALSE(entry.damaged) << "no recheck has confirmed it";
    Close();
    Open();
    page.at = 0;
    ASSERT_EQ(gfsi_worker_written_list(gfsi_worker_store_written(store_), &page), 1U);
    EXPECT_TRUE(entry.in_doubt);
    EXPECT_EQ(entry.version_id, 0U) << "it is served as cache";
}

TEST_F(WrittenUpload, another_writer_begins_the_upload_anew)
{
    OpenBucket();
    Write(Random(12 * kMiB));
    bucket_.fail_part = 2;
    EXPECT_EQ(GFS_EPERM, Upload());
    bucket_.fail_part = 0;
    Write(std::string(12 * kMiB, 'n'), 2);
    ASSERT_EQ(0, Upload()) << err_.text;
    EXPECT_TRUE(data_ == bucket_.object);
}

TEST_F(WrittenUpload, a_byte_that_the_disk_has_changed_does_not_reach_the_origin)
{
    OpenDirectory();
    Write("hello");
    Damage();
    EXPECT_EQ(GFS_ECORRUPT, Upload());
    EXPECT_FALSE(std::filesystem::exists(dir_ + "/origin/dir/f"));
}

TEST_F(WrittenUpload, a_part_that_was_sent_before_the_damage_gives_the_right_object)
{
    OpenBucket();
    Write(Random(12 * kMiB));
    bucket_.fail_part = 2;
    EXPECT_EQ(GFS_EPERM, Upload());
    ASSERT_TRUE(bucket_.parts.contains(1));
    bucket_.fail_part = 0;
    Damage();
    ASSERT_EQ(0, Upload()) << err_.text;
    EXPECT_TRUE(data_ == bucket_.object);
}

// As the masters tell of it.
TEST_F(WrittenUpload, reaches_the_origin_of_a_mount)
{
    std::string uri = "file://" + dir_ + "/origin";
    Goosefs__V1__WorkerHeartbeatResponse response = GOOSEFS__V1__WORKER_HEARTBEAT_RESPONSE__INIT;
    Goosefs__V1__MountInfo mount = GOOSEFS__V1__MOUNT_INFO__INIT;
    Goosefs__V1__MountInfo *list = &mount;
    gfsi_worker_mounts *mounts = gfsi_worker_mounts_new(dir_.c_str(), nullptr);

    mount.id = 7;
    mount.ufs_uri = &uri[0];
    response.mounts_changed = true;
    response.mounts_epoch = 1;
    response.next_mount_id = 8;
    response.n_mounts = 1;
    response.mounts = &list;
    gfsi_worker_mounts_take(mounts, &response);
    Write("hello");

    using Self = std::remove_pointer_t<decltype(this)>; // may use what is protected

    auto use = [](void *arg, gfs_ufs *ufs, gfs_err *) {
        auto *self = static_cast<Self *>(arg);

        self->ufs_ = ufs;

        int rc = self->Upload();

        self->ufs_ = nullptr;
        return rc;
    };

    EXPECT_EQ(0, gfsi_worker_mounts_use(mounts, 7, use, this, &err_)) << err_.text;
    EXPECT_EQ("hello", Origin());
    EXPECT_EQ(GFS_ECHANGED, gfsi_worker_mounts_use(mounts, 6, use, this, &err_));
    gfsi_worker_mounts_free(mounts);
}

TEST_F(WrittenUpload, EndsWhenTheMastersDoNotWantItAnyMore)
{
    OpenDirectory();
    Write(Random(3 * kMiB));
    wanted_ = WantsFew;
    pieces_ = 2;
    EXPECT_EQ(Upload(), GFS_ECANCELLED);
    EXPECT_EQ(Origin(), "");
    pieces_ = 1000;
    EXPECT_EQ(Upload(), 0) << err_.text;
    EXPECT_EQ(Origin(), data_);
}

TEST_F(WrittenUpload, InPartsMakesNoObjectWhenTheMastersDoNotWantItAnyMore)
{
    OpenBucket();
    Write(Random(11 * kMiB));
    wanted_ = WantsFew;
    pieces_ = 20;
    EXPECT_EQ(Upload(), GFS_ECANCELLED);
    EXPECT_TRUE(bucket_.open);
    EXPECT_EQ(bucket_.object, "");
}

TEST_F(WrittenUpload, an_unverifiable_copy_from_before_a_reboot_is_the_last_resort)
{
    OpenDirectory();
    Write("first", 1, false);
    Close(); // so its bytes have no checksum
    Open();
    Write("F");
    data_ = "First";
    Reboot();
    has_other_ = true;
    EXPECT_EQ(GFS_EUNKNOWN, Upload());
    has_other_ = false;
    EXPECT_EQ(0, Upload()) << err_.text;
}

TEST_F(WrittenUpload, a_copy_that_a_power_failure_has_damaged_sends_no_part)
{
    OpenBucket();
    Write(Random(6 * kMiB));
    for (const auto &e : std::filesystem::recursive_directory_iterator(dir_)) {
        if (e.is_regular_file() && e.path().string().find("/written/") != std::string::npos) {
            std::fstream(e.path()).seekp(kMiB) << "lost page";
        }
    }
    Reboot();
    has_other_ = true;
    EXPECT_EQ(GFS_ECORRUPT, Upload());
    EXPECT_EQ(0, bucket_.parts_received);
}

} // namespace
