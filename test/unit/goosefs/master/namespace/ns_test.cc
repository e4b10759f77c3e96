#include "ns_fixture.h"

#include <atomic>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <thread>
#include <unistd.h>

#include "support/syscalls.h"

using namespace gfs_test;
using Names = std::vector<std::string>;

namespace
{

std::vector<std::string> Script()
{
    std::vector<std::string> script = {
        MountEntry("/m", "http://m/", "0123456789abcdef"),
        SettingEntry("a", "b"),
    };
    for (uint64_t i = 0; i < 20; i++) {
        std::vector<Child> children;
        for (uint64_t j = 0; j < 30; j++) {
            std::string name = "n" + std::to_string((i * 7 + j * 3) % 50);
            children.push_back(j % 4 == 0 ? Dir(name) : File(name, j, "v" + std::to_string(i % 3)));
        }
        script.push_back(SyncEntry(2 + i % 4, children, i % 3 == 0, i % 2 == 0, 100 + i / 3));
        script.push_back(ChildEntry(2, File("n" + std::to_string(i), i, "w"), i % 5 == 0));
    }
    return script;
}

// A snapshot of `from` in an unnamed file.
int Image(gfsi_master_ns *from, uint64_t *index)
{
    int fd = open("/tmp", O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
    gfs_err err = GFS_ERR_INIT;
    EXPECT_GE(fd, 0);
    EXPECT_EQ(gfsi_master_ns_snapshot(from, fd, index, &err), 0) << err.text;
    return fd;
}

TEST(Namespace, the_same_entries_give_the_same_database)
{
    TempDir one, two;
    Namespace a(one.path()), b(two.path());
    std::vector<int64_t> in_one_batch = a.ApplyAll(Script());
    std::vector<int64_t> one_by_one;
    for (const std::string &entry : Script()) {
        one_by_one.push_back(b.Apply(entry));
    }
    EXPECT_EQ(in_one_batch, one_by_one);
    EXPECT_EQ(a.Digest(), b.Digest());
    b.Apply(SettingEntry("a", "c"));
    EXPECT_NE(a.Digest(), b.Digest());
}

// A master of this version applies what one of an earlier version wrote, and compares its state with that
// of others. The number is from before clients could write.
TEST(Namespace, an_old_log_gives_what_it_always_gave)
{
    TempDir tmp;
    Namespace ns(tmp.path());
    ns.ApplyAll(Script());
    ns.ApplyAll({KeyEntry('k'), SyncEntry(2, {File("n1", 7, "x"), Dir("n2")}, true, true, 900),
                 UnmountEntry("/m"), MountEntry("/m/n", "http://n/")});
    EXPECT_EQ(ns.Digest(), UINT64_C(1761732139803880848));
}

TEST(Namespace, a_killed_process_loses_nothing)
{
    TempDir tmp;
    Namespace ns(tmp.path());
    ns.ApplyAll(Script());
    uint64_t digest = ns.Digest();
    uint64_t applied = gfsi_master_ns_applied(ns.ns);
    ns.Kill();
    ns.Open();
    ASSERT_EQ(ns.rc, 0) << ns.error;
    EXPECT_EQ(gfsi_master_ns_applied(ns.ns), applied);
    EXPECT_EQ(ns.Digest(), digest);
}

TEST(Namespace, after_the_machine_went_down_it_starts_empty)
{
    TempDir tmp;
    Namespace before(tmp.path(), "j", "boot-1");
    before.ApplyAll(Script());
    before.Kill();
    Namespace after(tmp.path(), "j", "boot-2");
    ASSERT_EQ(after.rc, 0) << after.error;
    EXPECT_EQ(gfsi_master_ns_applied(after.ns), 0u);
    EXPECT_TRUE(after.List("/").empty());
    after.ApplyAll(Script());
    TempDir tmp2;
    Namespace fresh(tmp2.path());
    fresh.ApplyAll(Script());
    EXPECT_EQ(after.Digest(), fresh.Digest());
}

TEST(Namespace, a_clean_close_survives_a_reboot)
{
    TempDir tmp;
    Namespace before(tmp.path(), "j", "boot-1");
    before.ApplyAll(Script());
    uint64_t digest = before.Digest();
    before.Close();
    Namespace after(tmp.path(), "j", "boot-2");
    EXPECT_EQ(after.Digest(), digest);
}

TEST(Namespace, of_an_unknown_boot_starts_empty_after_a_kill)
{
    TempDir tmp;
    Namespace ns(tmp.path(), "j", "unknown-boot");
    ns.ApplyAll(Script());
    ns.Kill();
    ns.Open();
    ASSERT_EQ(ns.rc, 0) << ns.error;
    EXPECT_EQ(gfsi_master_ns_applied(ns.ns), 0U);
}

TEST(Namespace, that_could_not_be_synced_starts_empty)
{
    TempDir tmp;
    Namespace ns(tmp.path());
    ns.ApplyAll(Script());
    std::thread([&] {
        ASSERT_TRUE(FailSyscall(SYS_fdatasync, EIO));
        ns.Close();
    }).join();
    ns.Open();
    ASSERT_EQ(ns.rc, 0) << ns.error;
    EXPECT_EQ(gfsi_master_ns_applied(ns.ns), 0U);
}

TEST(Namespace, that_is_damaged_starts_empty)
{
    TempDir tmp;
    Namespace ns(tmp.path());
    ns.ApplyAll(Script());
    ns.Kill();
    for (const auto &file : std::filesystem::recursive_directory_iterator(tmp.path())) {
        if (file.path().filename() == "data.mdb") {
            std::ofstream(file.path(), std::ios::binary | std::ios::in) << std::string(8192, 'x');
        }
    }
    ns.Open();
    ASSERT_EQ(ns.rc, 0) << ns.error;
    EXPECT_EQ(gfsi_master_ns_applied(ns.ns), 0u);
}

TEST(Namespace, of_another_journal_is_dropped)
{
    TempDir tmp;
    Namespace before(tmp.path(), "journal-1");
    before.ApplyAll(Script());
    before.Close();
    Namespace after(tmp.path(), "journal-2");
    ASSERT_EQ(after.rc, 0);
    EXPECT_EQ(gfsi_master_ns_applied(after.ns), 0u);
}

TEST(Namespace, of_another_version_is_refused_with_advice)
{
    TempDir tmp;
    Namespace ns(tmp.path());
    ns.Close();
    int fd = open((tmp.path() + "/STATE").c_str(), O_WRONLY | O_TRUNC);
    ASSERT_EQ(write(fd, "format=9\n", 9), 9);
    close(fd);
    ns.Open();
    EXPECT_EQ(ns.rc, GFS_EPRECONDITION);
    EXPECT_NE(ns.error.find("another version"), std::string::npos) << ns.error;
    EXPECT_NE(ns.error.find("remove the directory"), std::string::npos) << ns.error;
}

TEST(Namespace, is_used_by_one_at_a_time)
{
    TempDir tmp;
    Namespace first(tmp.path());
    first.Apply(MountEntry("/m", "http://m/"));
    {
        Namespace second(tmp.path());
        EXPECT_EQ(second.rc, GFS_EBUSY);
        EXPECT_NE(second.error.find("in use"), std::string::npos) << second.error;
    }
    first.Close();
    Namespace third(tmp.path());
    EXPECT_EQ(third.rc, 0) << third.error;
    EXPECT_EQ(third.List("/"), Names{"m"});
}

TEST(Namespace, an_entry_with_bad_content_is_an_operation_that_failed)
{
    TempDir tmp;
    Namespace ns(tmp.path());
    std::string long_name = "/" + std::string(300, 'a');
    std::vector<int64_t> results = ns.ApplyAll(
        {MountEntry("/m", "http://m/"), UnmountEntry(long_name),
         UnmountEntry(long_name, "0123456789abcdef"), "\xff\xff", MountEntry("/n", "http://n/")});
    ASSERT_EQ(ns.rc, 0) << ns.error;
    EXPECT_EQ(results, (std::vector<int64_t>{1, GFS_EINVAL, GFS_EINVAL, GFS_EPROTO, 2}));
    EXPECT_EQ(ns.List("/"), (Names{"m", "n"}));
    EXPECT_EQ(gfsi_master_ns_applied(ns.ns), 5u);
}

TEST(Namespace, an_entry_of_a_newer_version_stops_it_and_changes_nothing)
{
    TempDir tmp;
    Namespace ns(tmp.path());
    uint64_t digest = ns.Digest();
    ns.ApplyAll({MountEntry("/m", "http://m/"), std::string("\xc2\x3e\x00", 3)});
    EXPECT_EQ(ns.rc, GFS_EUNSUPPORTED);
    EXPECT_NE(ns.error.find("journal entry 2"), std::string::npos) << ns.error;
    EXPECT_EQ(ns.Digest(), digest);
    EXPECT_EQ(gfsi_master_ns_applied(ns.ns), 0u);
}

// Of 10,000 files in /m.
std::vector<std::string> LargeListing()
{
    std::vector<std::string> script;
    for (int i = 0; i < 10; i++) {
        std::vector<Child> children;
        for (int j = 0; j < 1000; j++) {
            children.push_back(File("file-" + std::to_string(i * 1000 + j), 1, "version"));
        }
        script.push_back(SyncEntry(2, children, i == 0, i == 9));
    }
    return script;
}

TEST(Namespace, the_map_grows)
{
    TempDir small, large;
    Namespace a(small.path(), "j", "b", 256 << 10), b(large.path());
    std::vector<std::string> script = LargeListing();
    script.insert(script.begin(), MountEntry("/m", "http://m/"));
    a.ApplyAll(script);
    ASSERT_EQ(a.rc, 0) << a.error;
    b.ApplyAll(script);
    EXPECT_EQ(a.Digest(), b.Digest());
    EXPECT_EQ(a.Path("/m").children, 10000u);
}

TEST(Namespace, a_map_that_can_not_grow_stays_usable)
{
    constexpr uint32_t kMap = 75 * 4096; // no allocator asks for that
    TempDir small;
    Namespace a(small.path(), "j", "b", kMap);
    const std::vector<std::string> listing = LargeListing();

    ASSERT_EQ(a.Apply(MountEntry("/m", "http://m/")), 1);
    std::thread([&] {
        ASSERT_TRUE(FailSyscall(SYS_mmap, ENOMEM, kMap, 1));
        ASSERT_TRUE(FailSyscall(SYS_mmap, ENOMEM, 2 * kMap, 1));
        a.ApplyAll(listing);
    }).join();
    ASSERT_EQ(a.rc, GFS_ENOMEM) << a.error;
    EXPECT_EQ(a.Path("/m").children, 0U);
    a.ApplyAll(listing);
    EXPECT_EQ(a.Path("/m").children, 10000U) << a.error;
}

TEST(Namespace, a_snapshot_restores_the_same_state)
{
    TempDir one, two;
    Namespace a(one.path()), b(two.path());
    a.ApplyAll(Script());
    b.Apply(MountEntry("/other", "http://other/"));
    uint64_t index = 0;
    int fd = Image(a.ns, &index);
    EXPECT_EQ(index, gfsi_master_ns_applied(a.ns));
    gfs_err err = GFS_ERR_INIT;
    ASSERT_EQ(gfsi_master_ns_restore(b.ns, fd, index, &err), 0) << err.text;
    EXPECT_EQ(b.Digest(), a.Digest());
    EXPECT_EQ(gfsi_master_ns_applied(b.ns), index);
    b.Kill();
    b.Open();
    EXPECT_EQ(b.Digest(), a.Digest());
    b.Apply(SettingEntry("later", "1"));
    a.Apply(SettingEntry("later", "1"));
    EXPECT_EQ(b.Digest(), a.Digest());
    close(fd);
}

TEST(Namespace, a_damaged_snapshot_is_refused_and_changes_nothing)
{
    TempDir one, two;
    Namespace a(one.path()), b(two.path());
    a.ApplyAll(Script());
    uint64_t index = 0;
    uint64_t before = b.Digest();
    int fd = Image(a.ns, &index);
    EXPECT_EQ(gfsi_master_ns_restore(b.ns, fd, index + 1, nullptr), GFS_ECORRUPT);
    ASSERT_EQ(ftruncate(fd, 100), 0);
    EXPECT_EQ(gfsi_master_ns_restore(b.ns, fd, index, nullptr), GFS_ECORRUPT);
    EXPECT_EQ(b.Digest(), before);
    close(fd);
}

TEST(Namespace, the_database_that_a_restore_has_replaced_does_not_outlive_a_kill)
{
    TempDir one, two;
    Namespace a(one.path()), b(two.path());
    const auto databases = [&] {
        std::vector<std::filesystem::path> found;
        for (const auto &entry : std::filesystem::directory_iterator(two.path())) {
            if (entry.is_directory()) {
                found.push_back(entry.path());
            }
        }
        return found;
    };
    a.ApplyAll(Script());
    const std::filesystem::path replaced = databases().at(0);
    uint64_t index = 0;
    int fd = Image(a.ns, &index);
    ASSERT_EQ(gfsi_master_ns_restore(b.ns, fd, index, nullptr), 0);
    close(fd);
    b.Kill();
    std::filesystem::copy(databases().at(0), replaced);
    b.Open();
    EXPECT_EQ(databases().size(), 1u);
    EXPECT_EQ(b.Digest(), a.Digest());
}

TEST(Namespace, a_timeline_ends_with_the_last_command_of_its_term)
{
    TempDir dir;
    Namespace ns(dir.path());
    const std::string other = Tracked(SettingEntry("a", "b"));
    ns.ApplyAll({SettingEntry("timeline", "00000000000000ab 1"), other});

    // Raft has the indexes between them, and lost entries may have had them before.
    const gfsi_master_ns_entry later[] = {{5, 2, other.data(), other.size()},
                                          {7, 3, other.data(), other.size()}};
    int64_t results[2];
    ASSERT_EQ(gfsi_master_ns_apply(ns.ns, later, 2, results, nullptr), 0);

    gfsi_master_view *view = nullptr;
    char end[32] = "";
    ASSERT_EQ(gfsi_master_view_open(ns.ns, &view, nullptr), 0);
    EXPECT_EQ(gfsi_master_view_setting(view, "timeline.00000000000000ab", end, sizeof(end)), 0);
    EXPECT_STREQ(end, "2");
    gfsi_master_view_close(view);
}

TEST(Namespace, a_view_outlives_a_restore)
{
    TempDir one, two;
    Namespace a(one.path()), b(two.path());
    a.ApplyAll(Script());
    b.Apply(MountEntry("/other", "http://other/"));
    gfsi_master_view *view = nullptr;
    gfsi_master_inode inode{};
    const char *rest = nullptr;
    ASSERT_EQ(gfsi_master_view_open(b.ns, &view, nullptr), 0);
    uint64_t index = 0;
    int fd = Image(a.ns, &index);
    ASSERT_EQ(gfsi_master_ns_restore(b.ns, fd, index, nullptr), 0);
    EXPECT_EQ(gfsi_master_view_resolve(view, "/other", &inode, &rest), 0);
    gfsi_master_view_close(view);
    b.Path("/other");
    EXPECT_EQ(b.rc, GFS_ENOENT);
    close(fd);
}

TEST(Namespace, readers_snapshots_and_growth_go_on_during_applies)
{
    TempDir tmp;
    Namespace ns(tmp.path(), "j", "b", 256 << 10);
    ASSERT_EQ(ns.Apply(MountEntry("/m", "http://m/")), 1);
    std::atomic<bool> stop{false};
    std::atomic<int> wrong{0};
    std::vector<std::thread> threads;
    for (int t = 0; t < 2; t++) {
        threads.emplace_back([&] {
            while (!stop) {
                gfsi_master_view *view = nullptr;
                gfsi_master_cursor *cursor = nullptr;
                gfsi_master_inode dir{}, child{};
                uint64_t n = 0;
                if (gfsi_master_view_open(ns.ns, &view, nullptr) != 0 ||
                    gfsi_master_view_inode(view, 2, &dir) != 0 ||
                    gfsi_master_cursor_open(view, 2, "", 0, &cursor) != 0) {
                    wrong++;
                    stop = true;
                    break;
                }
                while (gfsi_master_cursor_next(cursor, &child) == 1) {
                    n++;
                }
                wrong += n == dir.child_count ? 0 : 1; // each view is one moment
                gfsi_master_cursor_close(cursor);
                gfsi_master_view_close(view);
            }
        });
    }
    threads.emplace_back([&] {
        while (!stop) {
            uint64_t index = 0;
            close(Image(ns.ns, &index));
            wrong += index > 0 ? 0 : 1;
        }
    });
    for (int i = 0; i < 40; i++) {
        std::vector<Child> children;
        for (int j = 0; j < 200; j++) {
            children.push_back(File("file-" + std::to_string(i * 200 + j), 1, "version"));
        }
        ns.Apply(SyncEntry(2, children, i == 0, false));
        ASSERT_EQ(ns.rc, 0) << ns.error;
    }
    stop = true;
    for (std::thread &t : threads) {
        t.join();
    }
    EXPECT_EQ(wrong, 0);
    EXPECT_EQ(ns.Path("/m").children, 8000u);
}

} // namespace
