// A power failure leaves of the written files what was synced, and nothing else. Which that is, the calls of
// fdatasync and fsync tell, which pass through here. A punched hole is the exception: it may be on the disk at once.
#include <fstream>
#include <map>
#include <random>

#include <fcntl.h>
#include <sys/syscall.h>

#include "../written_versions.h"
#include "inside_written.h"

namespace
{

struct Disk {
    std::atomic<bool> on{false};     // only for the tests here, which have one writer
    std::atomic<bool> broken{false}; // fdatasync fails, and so does waiting for write-back
    std::atomic<int> write_back_error{EIO};
    std::atomic<off_t> bad_page{-1}; // offset of the page that can't be read, in each file
    std::mutex mutex;
    std::map<ino_t, std::string> bytes; // of a file, when it was last synced
    std::map<std::string, ino_t> names; // that were there when their directory was
    long events = -1;                   // syncs and holes until the power fails; negative: no limit
    std::function<void()> on_failure;

    // Under the mutex. Whether the next event reaches the disk.
    bool Takes()
    {
        if (events == 0 && on.exchange(false)) {
            on_failure();
        }
        events -= events > 0 ? 1 : 0;
        return on;
    }
};

Disk g_disk;

std::string PathOf(int fd)
{
    std::error_code error;

    return std::filesystem::read_symlink("/proc/self/fd/" + std::to_string(fd), error).string();
}

bool IsDirtyData(const std::string &path)
{
    return path.find("/written/") != std::string::npos || path.find("/spills") != std::string::npos;
}

void NoteHole(int fd, size_t offset, size_t len)
{
    struct stat st;

    if (!g_disk.on || !IsDirtyData(PathOf(fd)) || fstat(fd, &st) != 0) {
        return;
    }

    std::lock_guard<std::mutex> guard(g_disk.mutex);
    std::string &data = g_disk.bytes[st.st_ino];

    if (g_disk.Takes() && offset < data.size()) {
        memset(&data[offset], 0, std::min(len, data.size() - offset));
    }
}

void NoteSync(int fd)
{
    std::string path = g_disk.on ? PathOf(fd) : "";
    struct stat st;

    if (!IsDirtyData(path)) {
        return;
    }

    std::lock_guard<std::mutex> guard(g_disk.mutex);

    if (!g_disk.Takes() || fstat(fd, &st) != 0) {
        return;
    }
    if (S_ISDIR(st.st_mode)) {
        for (auto name = g_disk.names.begin(); name != g_disk.names.end();) {
            name = name->first.rfind(path + "/", 0) == 0 ? g_disk.names.erase(name) : ++name;
        }
        for (const auto &e : std::filesystem::directory_iterator(path)) {
            if (stat(e.path().c_str(), &st) == 0) {
                g_disk.names[e.path()] = st.st_ino;
            }
        }
        return;
    }

    std::string data(static_cast<size_t>(st.st_size), '\0');

    std::ifstream(path).read(&data[0], st.st_size); // `fd` may be open only for writing
    g_disk.bytes[st.st_ino] = data;
}

void WriteSparse(const std::string &path, const std::string &data)
{
    const std::string zeros(4096, '\0');
    std::ofstream file(path);

    for (size_t at = 0; at < data.size(); at += zeros.size()) {
        const size_t len = std::min(zeros.size(), data.size() - at);

        if (at + len == data.size() || memcmp(&data[at], zeros.data(), len) != 0) {
            file.seekp(static_cast<off_t>(at)).write(&data[at], static_cast<ssize_t>(len));
        }
    }
}

class WrittenPower : public WrittenVersions
{
  protected:
    void SetUp() override
    {
        Store::SetUp();
        g_disk.bytes.clear();
        g_disk.names.clear();
        g_disk.events = -1;
        g_disk.on = true;
        tiers_[0].quota = 16 << 20; // names that were synced once come back with each failure
        Open();
    }

    void TearDown() override
    {
        g_disk.bad_page = -1;
        g_disk.write_back_error = EIO;
        WrittenVersions::TearDown();
        g_disk.on = false;
    }

    void RemoveDirtyData()
    {
        Close();
        for (const auto &path : FilesIn("/")) {
            if (IsDirtyData(path)) {
                std::filesystem::remove(path);
            }
        }
    }

    // What the machine finds when it has power again.
    void Fail()
    {
        RemoveDirtyData();

        std::map<ino_t, std::string> bytes;

        bytes.swap(g_disk.bytes);
        for (auto &[path, inode] : g_disk.names) {
            const std::string data = bytes[inode];
            struct stat st;

            WriteSparse(path, data);
            ASSERT_EQ(0, stat(path.c_str(), &st));
            inode = st.st_ino;
            g_disk.bytes[inode] = data;
        }
        boot_ = "boot-" + std::to_string(++boots_);
        config_.boot_id = boot_.c_str();
        origin_error_ = 0;
        OpenSpilling();
    }

    template <typename F> int With(uint64_t id, uint64_t session, F call)
    {
        gfsi_worker_written_file *file = nullptr;
        gfs_write_ticket ticket = {id, id, session, 1 << 30, 1, "f", nullptr};
        int rc =
            gfsi_worker_written_get(gfsi_worker_store_written(store_), &ticket, true, &file, &err_);

        rc = rc == 0 ? call(file, &ticket) : rc;
        gfsi_worker_written_unref(file);
        return rc;
    }

    int Append(uint64_t id, uint64_t session, uint64_t at, const std::string &data)
    {
        return With(id, session, [&](auto *file, auto *ticket) {
            return gfsi_worker_written_write(file, ticket, at, data.data(), data.size(), &err_);
        });
    }

    std::string Content(uint64_t id)
    {
        std::string data;

        With(id, 0, [&](auto *file, auto *) {
            gfsi_worker_written_state state = {};
            gfsi_worker_piece piece = {};

            EXPECT_EQ(0, gfsi_worker_written_stat(file, &state, &err_));
            data.resize(state.length);
            return state.length == 0 ||
                           (gfsi_worker_written_piece(file, 0, data.size(), &piece, &err_) == 0 &&
                            pread(piece.fd, &data[0], data.size(),
                                  static_cast<off_t>(piece.offset)) > 0)
                       ? 0
                       : -1;
        });
        return data;
    }

    std::string boot_;
    int boots_ = 1;

    int EndWithoutChecksums()
    {
        return WrittenVersions::With({1}, false, [&](File *file, auto *ticket) {
            gfs_test_forget_checksums(file);
            return gfsi_worker_written_end(file, ticket, &err_);
        });
    }
};

TEST_F(WrittenPower, synced_bytes_survive_a_failure_at_each_step_of_later_appends)
{
    const std::string synced = Noise(5000);
    uint64_t current = 1, length = synced.size();

    ASSERT_EQ(0, Write({1}, 0, synced, true));
    ASSERT_EQ(0, Sync({1}));
    for (uint64_t id = 2; id < 40; id++) {
        const unsigned steps = random_() % 4;

        ASSERT_EQ(0, Inherit(id, current, length)) << err_.text;
        current = steps >= 1 ? id : current; // the journal names it
        if (steps >= 2) {
            ASSERT_EQ(0, Write({id}, length++, "x")) << err_.text;
        }
        if (steps >= 3) {
            ASSERT_EQ(0, End({id}));
        }
        if (random_() % 2 == 0) {
            Fail();

            const std::string found = WrittenVersions::Content(current);

            ASSERT_TRUE(found.substr(0, synced.size()) == synced) << id << " after " << steps;
            length = found.size();
        }
    }
}

// fsync sends no request to the workers of a file that the origin has.
TEST_F(WrittenPower, uploaded_bytes_survive_a_failure_after_an_append)
{
    const std::string data = Noise(2 << 20);

    ASSERT_EQ(0, WriteAll({1}, 0, data));
    ASSERT_EQ(0, End({1}));
    ASSERT_EQ(0, Upload(1, data.size(), 55)) << err_.text;
    ASSERT_EQ(0, Inherit(2, 55, data.size())) << err_.text;
    ASSERT_EQ(0, Write({2}, data.size(), "x"));
    Fail();
    EXPECT_TRUE(WrittenVersions::Content(2).substr(0, data.size()) == data);
}

TEST_F(WrittenPower, bytes_that_another_worker_may_upload_survive_a_failure_after_an_append)
{
    const std::string data = Noise(2 << 20);

    ASSERT_EQ(0, WriteAll({1}, 0, data));
    ASSERT_EQ(0, End({1}));
    ASSERT_EQ(0, Inherit(2, 1, data.size())) << err_.text;
    ASSERT_EQ(0, Write({2}, data.size(), "x"));
    Fail();
    EXPECT_TRUE(WrittenVersions::Content(2).substr(0, data.size()) == data);
}

TEST_F(WrittenPower, a_copy_in_doubt_does_not_become_cache_by_a_failed_upload)
{
    const std::string data = Noise(2 << 20);

    ASSERT_EQ(0, WriteAll({1}, 0, data));
    ASSERT_EQ(0, End({1}));
    config_.boot_id = "later";
    Restart();
    Origin();
    std::filesystem::create_directories(dir_ + "/origin/f/in-the-way");
    ASSERT_NE(0, Upload(1, data.size(), 55));
    EXPECT_EQ(GFS_ESTALE, Inherit(2, 55, data.size()));
}

TEST_F(WrittenPower, a_replica_is_served_after_a_failure_only_if_it_was_complete)
{
    for (const uint64_t id : {1, 2}) {
        const gfs_write_ticket ticket = {kInode, id, GFSI_WRITTEN_COPY, 100, 1, "/f", nullptr};
        File *file = nullptr;

        ASSERT_EQ(0, gfsi_worker_written_create_replica(All(), &ticket, &file, &err_));
        gfsi_worker_written_unref(file);
        ASSERT_EQ(0, Write({id}, 5, "point"));
        ASSERT_EQ(0, Sync({id})); // the kernel may write back any part at any time
    }
    ASSERT_EQ(0, Write({1}, 0, "check"));
    ASSERT_EQ(0, Write({2}, 0, "check"));
    ASSERT_EQ(0, End({2}));
    ASSERT_EQ(0, Sync({2, 0, 0}));
    Fail();
    EXPECT_EQ(gfs_err_name(GFS_EIO), WrittenVersions::Content(1));
    EXPECT_EQ("checkpoint", WrittenVersions::Content(2));
}

TEST_F(WrittenPower, an_upload_that_ends_a_replica_syncs_its_bytes_before_its_record)
{
    for (uint64_t id = 1; id <= 3; id++) {
        const gfs_write_ticket ticket = {kInode, id, GFSI_WRITTEN_COPY, 100, 1, "/f", nullptr};
        File *file = nullptr;

        ASSERT_EQ(0, gfsi_worker_written_create_replica(All(), &ticket, &file, &err_));
        gfsi_worker_written_unref(file);
        ASSERT_EQ(0, Write({id}, 0, "checkpoint"));

        // Name, length and header have reached the disk by themselves.
        const std::string path = FilesIn("/" + std::to_string(id) + "-4d").at(0);
        g_disk.on_failure = [&] {
            struct stat st = {};

            EXPECT_EQ(0, stat(path.c_str(), &st));
            std::string &data = g_disk.bytes[g_disk.names[path] = st.st_ino];
            data.resize(static_cast<size_t>(st.st_size));
            std::ifstream(path).read(data.data(), st.st_size - 10);
        };
        g_disk.events = static_cast<long>(id) - 1;
        ASSERT_EQ(0, End({id, 0, GFSI_WRITTEN_MASTERS}));
        ASSERT_EQ(0, Sync({id, 0, 0}));
        ASSERT_FALSE(g_disk.on.exchange(true));
        g_disk.events = -1;
        Fail();

        const std::string found = WrittenVersions::Content(id);
        EXPECT_TRUE(found == gfs_err_name(GFS_EIO) || found == "checkpoint") << id;
    }
}

TEST_F(WrittenPower, a_copy_that_is_made_anew_on_another_disk_is_the_one_that_survives)
{
    Close();
    AddTier("HDD", "second", tiers_[0].quota, 0.8, 0.7);
    Open();
    ASSERT_EQ(0, Write({1}, 0, "stale", true));
    ASSERT_EQ(0, Sync({1}));
    const gfs_write_ticket stale = {kInode, 1, 0, 0, 1, "", nullptr};
    gfsi_worker_written_drop_durably(All(), &stale);
    ASSERT_EQ(0, WriteAll({2}, 0, Noise(1 << 20))); // the first disk has less room now
    ASSERT_EQ(0, Write({1}, 0, "fresh", true));
    ASSERT_EQ(1U, FilesIn("/second/goosefsworker/written/").size());
    ASSERT_EQ(0, Sync({1}));
    Fail();
    EXPECT_EQ("fresh", WrittenVersions::Content(1));
}

TEST_F(WrittenPower, a_sync_without_a_free_descriptor_does_not_fail_the_file)
{
    ASSERT_EQ(0, Write({1}, 0, "checkpoint", true));
    g_disk.on = false;
    EXPECT_EQ(0, WithoutDescriptors([&] { return Sync({1}); })) << err_.text;
    Restart();
    EXPECT_EQ("checkpoint", WrittenVersions::Content(1));
}

TEST_F(WrittenPower, an_error_of_the_sync_that_begins_a_session_outlasts_the_process)
{
    ASSERT_EQ(0, Write({1}, 0, "a", true));
    g_disk.broken = true;
    EXPECT_EQ(GFS_EIO, Write({1, GFS_LABEL_CURRENT, 2}, 1, "b"));
    g_disk.broken = false;
    Restart();
    EXPECT_EQ(gfs_err_name(GFS_EIO), WrittenVersions::Content(1));
}

TEST_F(WrittenPower, a_file_without_a_checksum_is_not_uploaded_after_the_disk_has_lost_pages)
{
    ASSERT_EQ(0, Write({1}, 0, "ab", true));
    ASSERT_EQ(0, EndWithoutChecksums());
    g_disk.broken = true;
    EXPECT_EQ(GFS_EIO, Upload(1, 2));
    g_disk.broken = false;
    Restart();
    EXPECT_EQ(GFS_EIO, Upload(1, 2));
    EXPECT_EQ("", Uploaded());
}

TEST_F(WrittenPower, an_idle_file_is_not_read_after_the_disk_has_lost_pages)
{
    for (const uint64_t id : {1U, 2U}) {
        ASSERT_EQ(0, Write({id}, 0, "a", true));
        ASSERT_EQ(0, End({id}));
    }
    gfsi_worker_written_check_idle(gfsi_worker_store_written(store_));
    ASSERT_EQ("a", WrittenVersions::Content(1));
    g_disk.broken = true;
    gfsi_worker_written_check_idle(gfsi_worker_store_written(store_));
    g_disk.broken = false;
    EXPECT_EQ(gfs_err_name(GFS_EIO), WrittenVersions::Content(1));
    EXPECT_EQ(gfs_err_name(GFS_EIO), WrittenVersions::Content(2));
}

TEST_F(WrittenPower, a_medium_error_of_xfs_counts_as_lost_pages)
{
    ASSERT_EQ(0, Write({1}, 0, "ab", true));
    ASSERT_EQ(0, EndWithoutChecksums());
    g_disk.write_back_error = ENODATA;
    g_disk.broken = true;
    EXPECT_EQ(GFS_EIO, Upload(1, 2));
    g_disk.broken = false;
    EXPECT_EQ("", Uploaded());
}

TEST_F(WrittenPower, lost_pages_are_not_uploaded_as_a_hole)
{
    constexpr size_t kPage = 4096;

    ASSERT_EQ(0, Write({1}, kPage, Noise(kPage), true));
    ASSERT_EQ(0, Write({1}, 0, Noise(kPage)));
    ASSERT_EQ(0, EndWithoutChecksums());

    const int fd = open(FilesIn("/written/").at(0).c_str(), O_WRONLY | O_CLOEXEC);
    const off_t end = lseek(fd, 0, SEEK_END);

    ASSERT_EQ(0, fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, end - 2 * off_t{kPage},
                           2 * kPage));
    close(fd);
    g_disk.broken = true;
    EXPECT_EQ(GFS_EIO, Upload(1, 2 * kPage));
    g_disk.broken = false;
    EXPECT_EQ(0U, Uploaded().size());
}

TEST_F(WrittenPower, a_bad_sector_of_a_spilled_file_is_not_uploaded_as_zeros)
{
    constexpr size_t kMiB = 1 << 20;
    const std::string data = Noise(6 * kMiB);

    tiers_[0].quota = 4 * kMiB;
    Close();
    OpenSpilling();
    ASSERT_EQ(0, WriteAll({1}, 0, data));
    ASSERT_EQ(0, End({1}));
    g_disk.bad_page = 6 * kMiB - 4096;
    EXPECT_EQ(GFS_EIO, Upload(1, data.size()));
    g_disk.bad_page = -1;
    ASSERT_EQ(0, Upload(1, data.size())) << err_.text;
    EXPECT_TRUE(Uploaded() == data);
}

TEST_F(WrittenPower, a_file_is_set_aside_if_its_newer_record_may_be_the_unreadable_one)
{
    ASSERT_EQ(0, Write({1}, 0, "a", true));
    ASSERT_EQ(0, End({1}));
    g_disk.bad_page = 8192;
    Restart();
    EXPECT_EQ(1U, FilesIn(".damaged").size());
}

TEST_F(WrittenPower, a_read_that_a_cut_has_overtaken_gets_no_zeros)
{
    char bytes[2];

    ASSERT_EQ(0, Write({1}, 0, "a", true));
    EXPECT_EQ(GFS_ERANGE, WrittenVersions::With({1, 0, 0}, false, [&](File *file, auto *) {
                  return gfsi_worker_written_read(file, 0, bytes, sizeof(bytes), &err_);
              }));
}

TEST_F(WrittenPower, a_replicas_source_tells_that_its_disk_has_lost_pages)
{
    const auto check = [&] {
        return WrittenVersions::With({1, 0, 0}, false, [&](File *file, auto *) {
            gfsi_worker_written_state state;
            const int rc = gfsi_worker_written_stat(file, &state, &err_);
            return rc < 0 ? rc : gfsi_worker_written_check_pages(file, &state, &err_);
        });
    };

    ASSERT_EQ(0, Write({1}, 0, "ab", true));
    ASSERT_EQ(0, EndWithoutChecksums());
    EXPECT_EQ(0, check());
    g_disk.broken = true;
    EXPECT_EQ(GFS_EIO, check());
    g_disk.broken = false;
}

TEST_F(WrittenPower, the_masters_cut_can_be_repeated_after_its_end)
{
    const Ticket masters = {1, GFS_LABEL_CURRENT, GFSI_WRITTEN_MASTERS};

    ASSERT_EQ(0, Write({1}, 0, "acknowledged, and more", true));
    ASSERT_EQ(0, End(masters)); // as if a power failure had undone the cut before it
    ASSERT_EQ(0, Truncate(masters, 12)) << err_.text;
    ASSERT_EQ(0, End(masters));
    EXPECT_EQ(0, Upload(1, 12)) << err_.text;
    EXPECT_EQ("acknowledged", Uploaded());
}

TEST_F(WrittenPower, a_file_that_was_emptied_before_a_restart_gets_a_right_checksum)
{
    const Ticket next = {1, GFS_LABEL_CURRENT, 2};

    ASSERT_EQ(0, Write({1}, 0, "old", true));
    ASSERT_EQ(0, End({1}));
    ASSERT_EQ(0, Truncate(next, 0));
    Restart();
    ASSERT_EQ(0, Write(next, 0, "new"));
    ASSERT_EQ(0, End(next));
    EXPECT_EQ(0, Upload(1, 3)) << err_.text;
    EXPECT_EQ("new", Uploaded());
}

TEST_F(WrittenPower, a_ticket_for_reading_syncs_a_closed_file)
{
    for (uint64_t id : {1, 2}) {
        ASSERT_EQ(0, Write({id}, 0, "checkpoint", true));
        ASSERT_EQ(0, End({id}));
    }
    ASSERT_EQ(0, Sync({1, 0, 0})) << err_.text;
    Fail();
    EXPECT_EQ("checkpoint", WrittenVersions::Content(1));
    EXPECT_NE("checkpoint", WrittenVersions::Content(2));
}

TEST_F(WrittenPower, a_ticket_for_reading_does_not_sync_bytes_that_two_versions_share)
{
    ASSERT_EQ(0, Write({1}, 0, "log", true));
    ASSERT_EQ(0, Inherit(2, 1, 3));
    EXPECT_EQ(GFS_EPRECONDITION, Sync({1, 0, 0}));
    EXPECT_EQ(GFS_EPRECONDITION, Sync({2, 0, 0}));
    ASSERT_EQ(0, Write({2}, 3, "ged"));
    EXPECT_EQ(GFS_EPRECONDITION, Sync({1, 0, 0}));
    ASSERT_EQ(0, Sync({2, 0, 0})) << err_.text;
    Fail();
    EXPECT_EQ("logged", WrittenVersions::Content(2));
}

TEST_F(WrittenPower, what_sync_answered_is_there_after_each_failure)
{
    struct Known {
        std::string data;
        size_t synced = 0;
        uint64_t session = 1;
    };
    std::mt19937 random(5);
    std::map<uint64_t, Known> files;

    for (int step = 0; step < 600; step++) {
        uint64_t id = random() % 5 + 1;
        Known &f = files[id];
        unsigned what = random() % 100;

        if (what < 60) {
            std::string data(random() % 3000 + 1, static_cast<char>('a' + step % 26));

            ASSERT_EQ(0, Append(id, f.session, f.data.size(), data)) << err_.text;
            f.data += data;
        } else if (what < 80) {
            if (With(id, f.session, [&](auto *file, auto *ticket) {
                    return gfsi_worker_written_sync(file, ticket, &err_);
                }) == 0) {
                f.synced = f.data.size();
            }
        } else if (what < 90) { // ends the session; the next one is another writer's
            With(id, f.session, [&](auto *file, auto *ticket) {
                return gfsi_worker_written_end(file, ticket, &err_);
            });
            f.session++;
        } else if (what < 95) {
            Close(); // the process only
            Open();
        } else {
            Fail();
            for (auto &known : files) {
                Known &k = known.second;
                std::string now = Content(known.first);

                ASSERT_GE(now.size(), k.synced) << "step " << step << " file " << known.first;
                ASSERT_EQ(k.data.substr(0, now.size()), now);
                k.data = now;
                k.session++;
            }
        }
    }
}

// Its first byte was never synced, but it has taken the file.
TEST_F(WrittenPower, a_replaced_writer_stays_out_after_a_failure)
{
    ASSERT_EQ(0, Append(1, 1, 0, "text"));
    ASSERT_EQ(0, With(1, 1, [&](auto *file, auto *ticket) {
                  return gfsi_worker_written_sync(file, ticket, &err_);
              }));
    ASSERT_EQ(0, Append(1, 2, 4, "more"));
    Fail();
    EXPECT_EQ(GFS_EPRECONDITION, Append(1, 1, 0, "ghost"));
    EXPECT_EQ(0, Append(1, 3, 0, "TEXT"));
}

TEST_F(WrittenPower, a_spilled_file_keeps_its_synced_bytes_after_a_failure_at_any_step)
{
    constexpr size_t kMiB = 1 << 20;
    const std::string data = Noise(6 * kMiB);
    const std::string patch = "patched";
    const size_t patch_at = kMiB + 5; // in the first segment to be spilled
    bool cut = true;

    tiers_[0].quota = 4 * kMiB;
    g_disk.on_failure = [this] { origin_error_ = GFS_EPERM; };
    for (long events = 0; cut; events++) {
        size_t synced = 0;

        RemoveDirtyData();
        std::filesystem::remove_all(dir_ + "/origin/.goosefs-spill");
        g_disk.bytes.clear();
        g_disk.names.clear();
        OpenSpilling();
        g_disk.events = events;
        g_disk.on = true;
        while (synced < data.size() && WriteAll({1}, synced, data.substr(synced, 2 * kMiB)) == 0 &&
               Sync({1}) == 0 && g_disk.on) {
            synced += 2 * kMiB;
        }

        const bool patched = synced == data.size() && WriteAll({1}, patch_at, patch) == 0 &&
                             Sync({1}) == 0 && g_disk.on;

        Close();
        cut = !g_disk.on.exchange(false);
        ASSERT_TRUE(cut || patched) << err_.text;
        Fail();

        std::string found = WrittenVersions::Content(1);

        if (synced == data.size() && found.size() == synced &&
            (patched || found.compare(patch_at, patch.size(), patch) == 0)) {
            ASSERT_EQ(patch, found.substr(patch_at, patch.size())) << "after " << events;
            found.replace(patch_at, patch.size(), data, patch_at, patch.size());
        }
        ASSERT_TRUE(found.compare(0, synced, data, 0, synced) == 0) << "after " << events;
    }
    EXPECT_FALSE(FilesIn("/.goosefs-spill/").empty());
}

// A sync that is left out stands for a kill before it.
TEST_F(WrittenPower, a_start_syncs_the_spill_log_that_a_killed_process_has_changed)
{
    constexpr size_t kMiB = 1 << 20;
    std::string data = Noise(6 * kMiB);

    tiers_[0].quota = 4 * kMiB;
    Close();
    OpenSpilling();
    ASSERT_EQ(0, WriteAll({1}, 0, data));
    ASSERT_EQ(0, Sync({1}));
    tiers_[0].quota = 16 * kMiB;
    Close();
    OpenSpilling();
    g_disk.on = false;
    ASSERT_EQ(0, WriteAll({1}, kMiB, data.substr(kMiB, 1))); // its segment comes back
    Close();
    g_disk.on = true;
    OpenSpilling();
    ASSERT_EQ(0, WriteAll({1}, kMiB, "patched"));
    ASSERT_EQ(0, Sync({1}));
    Fail();
    EXPECT_TRUE(WrittenVersions::Content(1) == data.replace(kMiB, 7, "patched"));
}

TEST_F(WrittenPower, a_start_syncs_the_rename_that_a_killed_process_has_made)
{
    ASSERT_EQ(0, Write({1}, 0, "log", true));
    ASSERT_EQ(0, Sync({1}));
    ASSERT_EQ(0, End({1}));
    ASSERT_EQ(0, Inherit(2, 1, 3));
    g_disk.on = false;
    ASSERT_EQ(0, Write({2}, 3, "ged"));
    Close();
    g_disk.on = true;
    Open();
    ASSERT_EQ(0, End({2, GFS_LABEL_CURRENT, 2}));
    Fail();
    EXPECT_EQ("log", WrittenVersions::Content(2).substr(0, 3));
}

TEST_F(WrittenPower, a_long_sequential_write_is_flushed_before_its_sync)
{
    const std::string piece(size_t{1} << 20, 'x');

    Close();
    tiers_[0].quota = 64 << 20;
    Open();
    for (size_t i = 0; i < 40; i++) {
        ASSERT_EQ(0, Write({1}, i * piece.size(), piece, true)) << err_.text;
    }
    Close(); // waits for the thread that flushes

    ASSERT_EQ(1U, g_disk.bytes.size());
    EXPECT_GE(g_disk.bytes.begin()->second.size(), 32 * piece.size());
}

TEST_F(WrittenPower, an_error_of_an_early_flush_outlasts_the_process)
{
    tiers_[0].quota = 64 << 20;
    Restart();
    g_disk.broken = true;
    WriteAll({1}, 0, Noise(40 << 20));
    Close();
    g_disk.broken = false;
    Open();
    EXPECT_EQ(GFS_EIO, Sync({1}));
}

} // namespace

extern "C" int fallocate(int fd, int mode, off_t offset, off_t len)
{
    if ((mode & FALLOC_FL_PUNCH_HOLE) != 0) {
        NoteHole(fd, static_cast<size_t>(offset), static_cast<size_t>(len));
    }
    return static_cast<int>(syscall(SYS_fallocate, fd, mode, offset, len));
}

extern "C" int fdatasync(int fildes)
{
    if (g_disk.broken && IsDirtyData(PathOf(fildes))) {
        errno = EIO;
        return -1;
    }
    NoteSync(fildes);
    return static_cast<int>(syscall(SYS_fdatasync, fildes));
}

// As the kernel does, a read returns the bytes before a bad page.
extern "C" ssize_t pread(int fd, void *buf, size_t nbytes, off_t offset)
{
    const off_t bad = g_disk.bad_page;

    if (bad >= 0 && offset < bad + 4096 && IsDirtyData(PathOf(fd))) {
        if (offset >= bad) {
            errno = EIO;
            return -1;
        }
        nbytes = std::min(nbytes, static_cast<size_t>(bad - offset));
    }
    return syscall(SYS_pread64, fd, buf, nbytes, offset);
}

extern "C" int sync_file_range(int fd, off_t offset, off_t count, unsigned flags)
{
    if (g_disk.broken && flags == SYNC_FILE_RANGE_WAIT_BEFORE) {
        errno = g_disk.write_back_error;
        return -1;
    }
    return static_cast<int>(syscall(SYS_sync_file_range, fd, offset, count, flags));
}

extern "C" int fsync(int fd)
{
    NoteSync(fd);
    return static_cast<int>(syscall(SYS_fsync, fd));
}
