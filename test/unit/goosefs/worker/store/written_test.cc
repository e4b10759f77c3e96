// Written files: what was answered stays, whatever happens to the process, the disk and the cache.
#include <fstream>
#include <map>
#include <random>

#include <signal.h>
#include <sys/mount.h>
#include <sys/resource.h>
#include <sys/wait.h>

#include "../store_fixture.h"

extern "C" {
#include "store/written.h"
}

namespace
{

class Written : public Store
{
  protected:
    using File = gfsi_worker_written_file;

    static gfs_write_ticket Ticket(uint64_t file, uint64_t session = 1, uint64_t max = 1 << 30)
    {
        return {file + 1000, file, session, max, 1, "dir/new", nullptr};
    }

    gfsi_worker_written *All()
    {
        return gfsi_worker_store_written(store_);
    }

    // With a reference for as long as the call takes.
    template <typename F> int With(const gfs_write_ticket &ticket, bool create, F call)
    {
        File *file = nullptr;
        int rc = gfsi_worker_written_get(All(), &ticket, create, &file, &err_);

        if (rc == 0) {
            rc = call(file);
            gfsi_worker_written_unref(file);
        }
        return rc;
    }

    int Write(const gfs_write_ticket &ticket, uint64_t offset, const std::string &data)
    {
        return With(ticket, true, [&](File *file) {
            return gfsi_worker_written_write(file, &ticket, offset, data.data(), data.size(),
                                             &err_);
        });
    }

    int Truncate(const gfs_write_ticket &ticket, uint64_t length)
    {
        return With(ticket, true, [&](File *file) {
            return gfsi_worker_written_truncate(file, &ticket, length, &err_);
        });
    }

    int Sync(const gfs_write_ticket &ticket)
    {
        return With(ticket, false,
                    [&](File *file) { return gfsi_worker_written_sync(file, &ticket, &err_); });
    }

    int End(const gfs_write_ticket &ticket)
    {
        return With(ticket, false,
                    [&](File *file) { return gfsi_worker_written_end(file, &ticket, &err_); });
    }

    gfsi_worker_written_state State(uint64_t id)
    {
        gfsi_worker_written_state state = {};

        EXPECT_EQ(0,
                  With(Ticket(id, 0), false,
                       [&](File *file) { return gfsi_worker_written_stat(file, &state, &err_); }))
            << err_.text;
        return state;
    }

    std::string ReadPiece(File *file, uint64_t offset, size_t len)
    {
        gfsi_worker_piece piece = {};
        std::string data(len, '?');
        int rc = gfsi_worker_written_piece(file, offset, len, &piece, &err_);

        if (rc < 0) {
            return gfs_err_name(rc);
        }
        EXPECT_EQ(static_cast<ssize_t>(len),
                  pread(piece.fd, &data[0], len, static_cast<off_t>(piece.offset)));
        return data;
    }

    std::string Content(uint64_t id)
    {
        uint64_t length = State(id).length;
        std::string data;

        if (length > 0) {
            With(Ticket(id, 0), false, [&](File *file) {
                data = ReadPiece(file, 0, length);
                return 0;
            });
        }
        return data;
    }

    std::string PathOf(uint64_t id)
    {
        char name[64];

        snprintf(name, sizeof(name), "%02x/%lx-%lx", static_cast<unsigned>(id % 256),
                 static_cast<unsigned long>(id), static_cast<unsigned long>(id + 1000));
        return dir_ + "/hdd/goosefsworker/written/" + name;
    }

    // Nothing is written at the end that a killed process would not have written.
    void Restart(const char *boot = "boot-1")
    {
        Close();
        config_.boot_id = boot;
        Open();
    }
};

TEST_F(Written, bytes_are_read_back_while_a_file_is_written_and_after)
{
    Open();
    ASSERT_EQ(0, Write(Ticket(1), 0, "hello")) << err_.text;
    EXPECT_EQ("hello", Content(1));
    ASSERT_EQ(0, Write(Ticket(1), 10, "world"));
    EXPECT_EQ(std::string("hello\0\0\0\0\0world", 15), Content(1));
    ASSERT_EQ(0, Sync(Ticket(1))) << err_.text;
    ASSERT_EQ(0, End(Ticket(1)));
    EXPECT_EQ(std::string("hello\0\0\0\0\0world", 15), Content(1));
    EXPECT_TRUE(State(1).ended);
}

TEST_F(Written, a_truncated_file_reads_as_zeros_where_it_was_cut)
{
    Open();
    ASSERT_EQ(0, Write(Ticket(1), 0, "hello world"));
    ASSERT_EQ(0, Truncate(Ticket(1), 5));
    ASSERT_EQ(0, Truncate(Ticket(1), 8));
    EXPECT_EQ(std::string("hello\0\0\0", 8), Content(1));
    EXPECT_EQ(GFS_EFBIG, Truncate(Ticket(1, 1, UINT64_MAX), UINT64_MAX));
}

TEST_F(Written, a_file_is_made_by_writers_that_ask_for_it_only)
{
    Open();
    EXPECT_EQ(GFS_ESTALE, Sync(Ticket(1)));
    EXPECT_EQ(GFS_ESTALE, Write(Ticket(1, 0), 0, "x")); // a reader
    EXPECT_EQ(0u, Used());
}

TEST_F(Written, a_writer_that_was_replaced_writes_no_more)
{
    Open();
    ASSERT_EQ(0, Write(Ticket(1, 5), 0, "first"));
    ASSERT_EQ(0, Write(Ticket(1, 7), 0, "later"));
    EXPECT_EQ(GFS_EPRECONDITION, Write(Ticket(1, 5), 0, "ghost"));
    EXPECT_EQ(GFS_EPRECONDITION, Truncate(Ticket(1, 6), 0));
    EXPECT_EQ(GFS_EPERM, Write(Ticket(1, 0), 0, "ghost"));
    Restart();
    EXPECT_EQ(GFS_EPRECONDITION, Write(Ticket(1, 5), 0, "ghost"));
    EXPECT_EQ("later", Content(1));
    EXPECT_EQ(0, Write(Ticket(1, 7), 5, "!"));
}

TEST_F(Written, a_closed_session_writes_no_more_but_a_higher_one_does)
{
    Open();
    ASSERT_EQ(0, Write(Ticket(1), 0, "done"));
    ASSERT_EQ(0, End(Ticket(1)));
    EXPECT_EQ(0, End(Ticket(1)));
    EXPECT_EQ(GFS_EPRECONDITION, Write(Ticket(1), 0, "x"));
    Restart();
    EXPECT_TRUE(State(1).ended);
    EXPECT_EQ(GFS_EPRECONDITION, Write(Ticket(1), 0, "x"));
    EXPECT_EQ(0, Write(Ticket(1, 2), 4, "!"));
    EXPECT_EQ("done!", Content(1));
}

TEST_F(Written, a_boot_puts_a_file_in_doubt_unless_it_was_synced_when_it_ended)
{
    Open();
    for (uint64_t id = 1; id <= 5; id++) {
        ASSERT_EQ(0, Write(Ticket(id), 0, "data"));
        ASSERT_EQ(0, Sync(Ticket(id)));
    }
    ASSERT_EQ(0, Write(Ticket(2), 0, "more"));
    ASSERT_EQ(0, Truncate(Ticket(3), 1));
    for (uint64_t id = 1; id <= 4; id++) {
        ASSERT_EQ(0, End(Ticket(id)));
    }
    ASSERT_EQ(0, Write(Ticket(4, 2), 0, "more"));
    for (const char *boot : {"boot-2", "boot-3"}) {
        Restart(boot);
        for (uint64_t id = 1; id <= 5; id++) {
            EXPECT_EQ(id != 1, State(id).in_doubt) << id;
            ASSERT_EQ(0, Sync(Ticket(id, 0)));
            ASSERT_EQ(0, End(Ticket(id, GFSI_WRITTEN_MASTERS)));
        }
    }
}

// Its writer can't know whether the machine lost what it did not sync.
TEST_F(Written, a_boot_ends_the_session)
{
    Open();
    ASSERT_EQ(0, Write(Ticket(1), 0, "text"));
    ASSERT_EQ(0, Sync(Ticket(1)));
    Restart("boot-2");
    EXPECT_EQ("text", Content(1));
    EXPECT_EQ(GFS_EUNKNOWN, Sync(Ticket(1)));
    EXPECT_EQ(GFS_EUNKNOWN, Write(Ticket(1), 0, "x"));
    EXPECT_EQ(0, Sync(Ticket(1, 2)));
}

TEST_F(Written, room_comes_from_extents_and_never_from_written_files)
{
    Open();
    Read(1, 70 * kBlock, 0, 16 * kBlock);
    Read(2, 70 * kBlock, 0, 16 * kBlock);
    Read(3, 70 * kBlock, 0, 16 * kBlock);

    std::string data(60 * kBlock, 'd');

    ASSERT_EQ(0, Write(Ticket(1), 0, data)) << err_.text;
    EXPECT_LE(Used(), 100 * kBlock);
    for (uint64_t inode = 4; inode < 20; inode++) {
        EXPECT_EQ(Expected(0, 5 * kBlock), Read(inode, 70 * kBlock, 0, 5 * kBlock));
    }
    EXPECT_EQ(data, Content(1));
}

// Then the masters let go of what the origin has at once, and not after a minute.
TEST_F(Written, room_is_short_when_the_disk_is_half_full_of_them_whatever_the_quota_is)
{
    const std::string disk = std::string(dir_.c_str()) + "/disk";

    if (!MountSmallDisk(disk, "size=32m")) {
        GTEST_SKIP() << "needs the right to mount";
    }
    tiers_.clear();
    AddTier("HDD", "disk", 1 << 30, 0.8, 0.7);
    Open();
    ASSERT_EQ(0, Write(Ticket(1), 0, std::string(8 << 20, 'd'))) << err_.text;
    EXPECT_FALSE(gfsi_worker_written_is_short(All()));
    ASSERT_EQ(0, Write(Ticket(1), 8 << 20, std::string(12 << 20, 'd'))) << err_.text;
    EXPECT_TRUE(gfsi_worker_written_is_short(All()));
    Close();
    EXPECT_EQ(0, umount(disk.c_str()));
}

TEST_F(Written, a_new_file_makes_room_on_a_disk_that_is_full_of_cache)
{
    const std::string disk = dir_ + "/disk";

    if (!MountSmallDisk(disk, "size=4m")) {
        GTEST_SKIP() << "needs the right to mount";
    }
    tiers_.clear();
    AddTier("HDD", "disk", 1 << 30, 0.8, 0.7);
    Open();
    ASSERT_EQ(Expected(0, kExtent), Read(1, kExtent, 0, kExtent));
    gfsi_worker_store_wait_idle(store_);
    std::ofstream(disk + "/other") << std::string(4 << 20, 'o');
    ASSERT_EQ(0u, std::filesystem::space(disk).available);
    EXPECT_EQ(0, Write(Ticket(1), 0, "text")) << err_.text;
    EXPECT_EQ("text", Content(1));
    Close();
    EXPECT_EQ(0, umount(disk.c_str()));
}

TEST_F(Written, the_cache_gives_way_when_a_quota_of_the_file_system_is_reached)
{
    config_.pwrite = FailingWrite;
    Open();
    ASSERT_EQ(0, Write(Ticket(1), 0, "text")) << err_.text;

    const uint64_t dirty = Used();

    ASSERT_EQ(Expected(0, kExtent), Read(1, kExtent, 0, kExtent));
    gfsi_worker_store_wait_idle(store_);
    ASSERT_GT(Used(), dirty);
    g_write_errno = EDQUOT;
    EXPECT_EQ(GFS_ENOSPC, Write(Ticket(1), 4, std::string(kExtent, 'm')));
    g_write_errno = 0;
    gfsi_worker_store_wait_idle(store_);
    EXPECT_EQ(Used(), dirty);
}

TEST_F(Written, a_new_file_avoids_a_disk_that_others_have_filled)
{
    const std::string disk = dir_ + "/disk";

    if (!MountSmallDisk(disk, "size=4m")) {
        GTEST_SKIP() << "needs the right to mount";
    }
    tiers_.clear();
    AddTier("HDD", "disk", 1 << 30, 0.8, 0.7);
    AddTier("HDD", "smaller", 1 << 20, 0.8, 0.7);
    Open();
    std::ofstream(disk + "/other") << std::string(4 << 20, 'o');
    ASSERT_EQ(0u, std::filesystem::space(disk).available);
    EXPECT_EQ(0, Write(Ticket(1), 0, "text")) << err_.text;
    EXPECT_EQ("text", Content(1));
    Close();
    EXPECT_EQ(0, umount(disk.c_str()));
}

TEST_F(Written, appends_are_charged_for_each_block_once)
{
    Open();
    ASSERT_EQ(0, Write(Ticket(1), 0, "x"));

    const uint64_t first = Used();
    uint64_t length = 1;

    for (const size_t size : {1, 4094, 1, 4096, 100, 9000}) {
        ASSERT_EQ(0, Write(Ticket(1), length, std::string(size, 'x')));
        length += size;
        EXPECT_EQ(first + (length - 1) / 4096 * 4096, Used()) << length;
    }
}

TEST_F(Written, a_full_quota_fails_the_write_and_leaves_what_was_there)
{
    Open();

    std::string data(80 * kBlock, 'd');

    EXPECT_FALSE(gfsi_worker_written_is_short(All()));
    ASSERT_EQ(0, Write(Ticket(1), 0, data));
    EXPECT_TRUE(gfsi_worker_written_is_short(All()));
    EXPECT_EQ(GFS_ENOSPC, Write(Ticket(1), data.size(), std::string(30 * kBlock, 'e')));
    EXPECT_EQ(GFS_ENOSPC, Write(Ticket(2), 0, std::string(30 * kBlock, 'e')));
    EXPECT_EQ(data, Content(1));
    EXPECT_EQ(GFS_ENOSPC, Write(Ticket(3, 1, 10), 5, "123456")); // the ticket's
    ASSERT_EQ(0, Write(Ticket(1), data.size(), std::string(12 * kBlock, 'e')));
    EXPECT_EQ(0, Write(Ticket(1), 0, std::string(50 * kBlock, 'f'))) << "needs no room";
}

TEST_F(Written, a_full_disk_fails_the_write_and_leaves_what_was_there)
{
    config_.pwrite = FailingWrite;
    Open();
    ASSERT_EQ(0, Write(Ticket(1), 0, "text"));
    g_write_errno = ENOSPC;
    EXPECT_EQ(GFS_ENOSPC, Write(Ticket(1), 2, "XXXX"));
    g_write_errno = 0;
    EXPECT_EQ("text", Content(1));
    EXPECT_EQ(0, Write(Ticket(1), 4, "!"));
}

TEST_F(Written, a_dropped_file_frees_its_room_and_open_reads_finish)
{
    Open();
    ASSERT_EQ(0, Write(Ticket(1), 0, std::string(50 * kBlock, 'd')));

    File *reader = nullptr;
    gfs_write_ticket ticket = Ticket(1, 0);

    ASSERT_EQ(0, gfsi_worker_written_find(All(), &ticket, &reader, &err_));
    gfsi_worker_written_drop(All(), {1, 1001});
    gfsi_worker_written_drop(All(), {1, 1001});
    EXPECT_EQ(GFS_ESTALE, Sync(Ticket(1)));
    EXPECT_EQ("dddd", ReadPiece(reader, 77777, 4));
    EXPECT_GE(Used(), 50 * kBlock);
    gfsi_worker_written_unref(reader);
    gfsi_worker_store_wait_idle(store_);
    EXPECT_EQ(0u, Used());
    Restart();
    EXPECT_EQ(0u, Used());
}

TEST_F(Written, a_damaged_record_costs_its_file_only)
{
    Open();
    for (uint64_t id = 1; id <= 3; id++) {
        ASSERT_EQ(0, Write(Ticket(id), 0, "text"));
        ASSERT_EQ(0, Sync(Ticket(id)));
    }
    Close();
    std::fstream(PathOf(2), std::ios::in | std::ios::out).seekp(8192 + 20).put('!');
    std::filesystem::remove_all(dir_ + "/hdd/goosefsworker/written/09");
    std::ofstream(dir_ + "/hdd/goosefsworker/written/09") << "no directory";
    EXPECT_NE(0, TryOpen()); // nothing could be kept there
    std::filesystem::remove(dir_ + "/hdd/goosefsworker/written/09");
    Open();
    EXPECT_EQ("text", Content(1));
    EXPECT_EQ("text", Content(3));
    EXPECT_EQ(GFS_ESTALE, Sync(Ticket(2)));
    EXPECT_TRUE(std::filesystem::exists(PathOf(2) + ".damaged"));
    EXPECT_EQ(0, Write(Ticket(2), 0, "copied from elsewhere"));
}

TEST_F(Written, a_second_damaged_file_of_a_name_does_not_replace_the_first)
{
    for (const char *text : {"first", "second"}) {
        Open();
        ASSERT_EQ(0, Write(Ticket(2), 0, text));
        Close();
        std::fstream(PathOf(2), std::ios::in | std::ios::out).seekp(8192 + 20).put('!');
        Open();
        Close();
    }
    EXPECT_EQ(16384u + 5, std::filesystem::file_size(PathOf(2) + ".damaged"));
    EXPECT_EQ(16384u + 6, std::filesystem::file_size(PathOf(2) + ".2.damaged"));
}

TEST_F(Written, the_newest_label_and_its_path_survive_a_restart)
{
    gfs_label label = {};
    uint8_t encoded[GFS_LABEL_SIZE];
    gfs_write_ticket ticket = Ticket(1);
    label.timeline = 7;
    label.index = 10;
    label.time_ms = 1;
    gfs_label_encode(&label, encoded);
    ticket.label = encoded;
    ticket.path = "/tmp";

    Open();
    ASSERT_EQ(0, Write(ticket, 0, "text"));
    label.index = 11;
    label.mode = 0640;
    gfsi_worker_written_label(All(), {1, 1001}, &label, "/final");
    ASSERT_EQ(0, End(ticket)); // with the older label
    gfsi_worker_written_flag(All(), {1, 1001}, GFS_LABEL_ORPHAN);
    Restart();

    gfsi_worker_written_entry entry = {};
    char paths[GFS_TICKET_PATH_MAX];
    gfsi_worker_written_page page = {false, 0, &entry, 1, paths, sizeof(paths)};
    ASSERT_EQ(1u, gfsi_worker_written_list(All(), &page));
    EXPECT_STREQ("/final", entry.path);
    EXPECT_EQ(11u, entry.label.index);
    EXPECT_EQ(0640u, entry.label.mode);
    EXPECT_EQ(GFS_LABEL_ORPHAN, entry.label.flags);
    EXPECT_EQ(4u, entry.crc_length);
}

// The leader repeats a label until it is reported.
TEST_F(Written, a_label_that_lacked_a_descriptor_is_not_reported_until_it_is_stored)
{
    gfs_label label = {};
    const auto relabel = [&] {
        gfsi_worker_written_label(All(), {1, 1001}, &label, "/renamed");
        return gfsi_worker_written_flag(All(), {1, 1001}, GFS_LABEL_RELEASED);
    };
    const auto is_reported = [&] {
        gfsi_worker_written_entry entry = {};
        EXPECT_EQ(0, gfsi_worker_written_describe(All(), {1, 1001}, &entry));
        return entry.label.index == label.index || entry.label.flags == GFS_LABEL_RELEASED;
    };

    Open();
    ASSERT_EQ(0, Write(Ticket(1), 0, "text"));
    Restart();
    label.index = 11;
    EXPECT_EQ(GFS_ENOMEM, WithoutDescriptors(relabel));
    EXPECT_FALSE(is_reported());
    EXPECT_EQ(0, relabel());
    Restart();
    EXPECT_TRUE(is_reported());
}

TEST_F(Written, a_record_whose_label_is_torn_gives_way_to_the_one_before)
{
    const gfs_label label = {};
    gfsi_worker_written_entry entry = {};

    Open();
    ASSERT_EQ(0, Write(Ticket(1), 0, "text"));
    gfsi_worker_written_flag(All(), {1, 1001}, GFS_LABEL_ORPHAN);
    gfsi_worker_written_label(All(), {1, 1001}, &label,
                              "/x"); // the third record, in the second place
    Close();
    std::fstream(PathOf(1), std::ios::in | std::ios::out).seekp(8192 + 120).put('!');
    Open();
    ASSERT_EQ(0, gfsi_worker_written_describe(All(), {1, 1001}, &entry));
    EXPECT_EQ(GFS_LABEL_ORPHAN, entry.label.flags);
}

TEST_F(Written, files_are_spread_by_free_space)
{
    AddTier("HDD", "hdd2", 100 * kBlock, 0.8, 0.7);
    Open();
    for (uint64_t id = 1; id <= 8; id++) {
        ASSERT_EQ(0, Write(Ticket(id), 0, std::string(20 * kBlock, 'd'))) << id << err_.text;
    }
}

TEST_F(Written, files_are_listed_in_pieces)
{
    std::map<uint64_t, uint64_t> seen;
    gfsi_worker_written_entry entries[2];
    gfsi_worker_written_page page = {false, 0, entries, 2, nullptr, 0};

    Open();
    for (uint64_t id : {1, 2, 16385, 32769, 7}) {
        ASSERT_EQ(0, Write(Ticket(id), 0, std::string(id % 10, 'd')));
    }
    do {
        size_t n = gfsi_worker_written_list(All(), &page);

        for (size_t i = 0; i < n; i++) {
            EXPECT_TRUE(seen.emplace(entries[i].file_id, entries[i].length).second);
        }
    } while (page.at != 0);
    EXPECT_EQ((std::map<uint64_t, uint64_t>{{1, 1}, {2, 2}, {16385, 5}, {32769, 9}, {7, 7}}), seen);
}

// A process writes and is killed at any moment. It tells of each write when that was answered.
TEST_F(Written, what_was_answered_survives_a_kill)
{
    std::mt19937 random(3);
    std::string all;

    for (int round = 0; round < 6; round++) {
        int pipe_fds[2];

        ASSERT_EQ(0, pipe(pipe_fds));

        pid_t pid = fork(); // there is no other thread now

        if (pid == 0) {
            Open();
            for (uint64_t i = all.size();; i++) {
                char byte = static_cast<char>('a' + i % 23);

                if (Write(Ticket(1), i, std::string(1, byte)) != 0 ||
                    (i % 50 == 0 && Sync(Ticket(1)) != 0) || write(pipe_fds[1], &byte, 1) != 1) {
                    _exit(1);
                }
            }
        }
        ASSERT_GT(pid, 0);
        close(pipe_fds[1]);

        char byte = 0;

        for (int n = random() % 400 + 1; n > 0 && read(pipe_fds[0], &byte, 1) == 1; n--) {
            all += byte;
        }
        kill(pid, SIGKILL);

        int status = 0;

        waitpid(pid, &status, 0);
        EXPECT_TRUE(WIFSIGNALED(status));
        while (read(pipe_fds[0], &byte, 1) == 1) {
            all += byte;
        }
        close(pipe_fds[0]);
        Open();

        std::string content = Content(1);

        Close();
        store_ = nullptr;
        ASSERT_GE(content.size(), all.size());
        ASSERT_LE(content.size(), all.size() + 1);
        ASSERT_EQ(all, content.substr(0, all.size()));
    }
}

// A write that tears one of the two records leaves the other one.
TEST_F(Written, the_record_before_counts_when_the_newest_is_torn)
{
    Open();
    ASSERT_EQ(0, Write(Ticket(1, 1), 0, "text"));
    ASSERT_EQ(0, Write(Ticket(1, 2), 0, "TEXT")); // the second record, in the first place
    Close();
    std::fstream(PathOf(1), std::ios::in | std::ios::out).seekp(20).put('!');
    Open();
    EXPECT_EQ("TEXT", Content(1));
    EXPECT_EQ(1u, State(1).session);
}

TEST_F(Written, more_files_than_descriptors_are_written_and_read)
{
    tiers_[0].quota = 4000 * kBlock;
    Open();

    int before = 0;

    for (uint64_t id = 1; id <= GFSI_WRITTEN_OPEN_MIN + 100; id++) {
        ASSERT_EQ(0, Write(Ticket(id), 0, std::to_string(id))) << err_.text;
    }
    for (const auto &e : std::filesystem::directory_iterator("/proc/self/fd")) {
        (void)e;
        before++;
    }
    EXPECT_LT(before, GFSI_WRITTEN_OPEN_MIN + 90);
    for (uint64_t id = 1; id <= GFSI_WRITTEN_OPEN_MIN + 100; id++) {
        ASSERT_EQ(std::to_string(id), Content(id));
    }
}

TEST_F(Written, idle_files_keep_as_many_descriptors_as_the_worker_has_for_them)
{
    const int files = GFSI_WRITTEN_OPEN_MIN + 100;
    struct rlimit limit;

    ASSERT_EQ(0, getrlimit(RLIMIT_NOFILE, &limit));
    limit.rlim_cur = std::max<rlim_t>(limit.rlim_cur, rlim_t{2} * files);
    ASSERT_EQ(0, setrlimit(RLIMIT_NOFILE, &limit));
    tiers_[0].quota = 4000 * kBlock;
    config_.open_written = 2 * files;
    Open();
    for (uint64_t id = 1; id <= files; id++) {
        ASSERT_EQ(0, Write(Ticket(id), 0, "x")) << err_.text;
    }
    EXPECT_GT(std::distance(std::filesystem::directory_iterator("/proc/self/fd"), {}), files);
}

// ---- against a model ------------------------------------------------------------------------

struct ModelFile {
    std::string data;
    uint64_t session = 1;
    bool ended = false;
};

TEST_F(Written, does_what_a_model_does)
{
    std::mt19937 random(20260731);
    std::map<uint64_t, ModelFile> model;
    int full = 0;

    config_.pwrite = FailingWrite;
    AddTier("SSD", "ssd", 60 * kBlock, 0.9, 0.6);
    Open();
    for (int step = 0; step < 4000; step++) {
        uint64_t id = random() % 6 + 1;
        ModelFile &m = model[id];
        gfs_write_ticket ticket = Ticket(id, m.session);
        uint64_t offset = random() % (8 * kBlock);
        std::string data(random() % (3 * kBlock) + 1, static_cast<char>(random()));
        unsigned what = random() % 100;

        if (what < 45) {
            g_write_errno = random() % 10 == 0 ? ENOSPC : 0;

            int rc = Write(ticket, offset, data);

            if (g_write_errno != 0 || rc == GFS_ENOSPC) {
                full++;
                ASSERT_EQ(m.ended ? GFS_EPRECONDITION : GFS_ENOSPC, rc) << err_.text;
            } else {
                ASSERT_EQ(m.ended ? GFS_EPRECONDITION : 0, rc) << err_.text;
            }
            g_write_errno = 0;
            if (rc == 0) {
                m.data.resize(std::max<size_t>(m.data.size(), offset + data.size()));
                m.data.replace(offset, data.size(), data);
            }
        } else if (what < 55) {
            int rc = Truncate(ticket, offset);

            if (rc != GFS_ENOSPC) { // there was no room to make it
                ASSERT_EQ(m.ended ? GFS_EPRECONDITION : 0, rc) << err_.text;
            }
            if (rc == 0) {
                m.data.resize(offset);
            }
        } else if (what < 85) {
            File *file = nullptr;

            if (gfsi_worker_written_find(All(), &ticket, &file, &err_) == 0) {
                gfsi_worker_written_unref(file);
                ASSERT_EQ(m.data, Content(id)) << "step " << step;
            } else {
                ASSERT_TRUE(m.data.empty());
            }
        } else if (what < 88) {
            m.session++;
            m.ended = false;
        } else if (what < 90) {
            m.ended = End(ticket) == 0 || m.ended;
        } else if (what < 92) {
            gfsi_worker_written_drop(All(), {id, id + 1000});
            m = {"", m.session + 1, false};
        } else if (what < 96) {
            Read(random() % 9 + 1, 20 * kBlock, 0, 9 * kBlock); // the cache wants room, too
        } else if (what < 97 && step % 4 == 0) {
            Restart();
        } else {
            Sync(ticket);
        }
        ASSERT_TRUE(gfsi_worker_store_consistent(store_));
    }
    EXPECT_GT(full, 0);
}

} // namespace
