#include <gtest/gtest.h>

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <map>
#include <set>
#include <string>
#include <thread>
#include <vector>

extern "C" {
#include "inode/dir_table.h"
#include "inode/readers.h"
#include "inode/opens.h"
}

namespace
{

// One directory (inode 1) of numbered files; versions can be changed, everything is counted.
struct Tree {
    std::atomic<uint64_t> version{4};
    std::atomic<int> opens{0}, closes{0}, lists{0};
    std::atomic<int> fail{0};
    unsigned entries = 0;
    uint64_t size = 1;  // of each file
    size_t most = 1000; // bytes that one read returns
};

gfs_fuse_attr Attr(uint64_t ino, uint64_t version)
{
    gfs_fuse_attr a = {};
    a.ino = a.node = ino;
    a.version = version;
    a.mode = S_IFREG | 0444;
    return a;
}

std::string Name(unsigned i)
{
    char name[16];
    snprintf(name, sizeof(name), "n%06u", i);
    return name;
}

int TreeOpen(void *ctx, uint64_t ino, gfs_fuse_attr *out, void **file)
{
    Tree *t = static_cast<Tree *>(ctx);
    if (t->fail != 0) {
        return t->fail;
    }
    t->opens++;
    *out = Attr(ino, t->version);
    out->size = t->size;
    *file = new uint64_t(t->version);
    return 0;
}

ssize_t TreePread(void *ctx, void *file, void *buf, size_t size, uint64_t)
{
    size = std::min(size, static_cast<Tree *>(ctx)->most);
    memset(buf, (int)*static_cast<uint64_t *>(file), size);
    return (ssize_t)size;
}

void TreeClose(void *ctx, void *file)
{
    static_cast<Tree *>(ctx)->closes++;
    delete static_cast<uint64_t *>(file);
}

int TreeList(void *ctx, uint64_t, const char *after, size_t max, gfs_fuse_entry_fn each, void *arg,
             bool *out_end)
{
    Tree *t = static_cast<Tree *>(ctx);
    if (t->fail != 0) {
        return t->fail;
    }
    t->lists++;
    unsigned i = after[0] == '\0' ? 0 : (unsigned)std::stoul(after + 1) + 1;
    for (size_t n = 0; n < max && i < t->entries; n++, i++) {
        gfs_fuse_attr a = Attr(100 + i, 1);
        if (!each(arg, Name(i).c_str(), &a)) {
            break;
        }
    }
    *out_end = i >= t->entries;
    return 0;
}

class Tables : public ::testing::Test
{
  protected:
    Tables()
    {
        ops_.open = TreeOpen;
        ops_.pread = TreePread;
        ops_.close = TreeClose;
        ops_.list = TreeList;
        backend_.ops = &ops_;
        backend_.ctx = &tree_;
        EXPECT_EQ(gfsi_fuse_inodes_init(&files_, &backend_), 0);
        EXPECT_EQ(gfsi_fuse_dir_table_init(&dirs_, &backend_, 1000), 0);
    }
    ~Tables() override
    {
        EXPECT_LE(files_.map.n, files_.n_files)
            << "a read-only mount keeps no record without a file";
        gfsi_fuse_files_close(&files_);
        gfsi_fuse_inodes_fini(&files_);
        gfsi_fuse_dir_table_fini(&dirs_);
        EXPECT_EQ(tree_.opens, tree_.closes);
    }

    // The version that was opened; 0 and the error in error_ when it failed.
    uint64_t Open(uint64_t node)
    {
        gfs_fuse_attr attr = {};
        error_ = gfsi_fuse_file_open(&files_, node, &attr);
        return attr.version;
    }

    int ReadByte(uint64_t ino, uint64_t version)
    {
        char byte = 0;
        ssize_t n = gfsi_fuse_file_read(&files_, ino, version, &byte, 1, 0);
        return n == 1 ? byte : (int)n;
    }

    // All names from `position` on, through one handle.
    std::vector<std::string> List(uint64_t id, uint64_t position)
    {
        std::vector<std::string> names;
        gfsi_fuse_dir *d = nullptr;
        EXPECT_EQ(gfsi_fuse_dir_begin(&dirs_, id, 1, &d), 0);
        gfsi_fuse_dir_entry e;
        while (gfsi_fuse_dir_at(&dirs_, d, position, &e) == 1) {
            names.push_back(e.name);
            EXPECT_EQ(e.attr.ino, 100 + std::stoul(names.back().substr(1)));
            position++;
        }
        gfsi_fuse_dir_done(&dirs_, d);
        return names;
    }

    int error_ = 0;
    Tree tree_;
    gfs_fuse_backend_ops ops_ = {};
    gfs_fuse_backend backend_ = {};
    gfsi_fuse_inodes files_;
    gfsi_fuse_dir_table dirs_;
};

TEST_F(Tables, AttributesAreKnownAsLongAsAFileIsOpen)
{
    gfs_fuse_attr attr = {};
    EXPECT_FALSE(gfsi_fuse_file_attr(&files_, 7, &attr));
    tree_.size = 5000;
    uint64_t version = Open(7);
    tree_.fail = GFS_ESTALE; // there is a new version, with another node
    EXPECT_TRUE(gfsi_fuse_file_attr(&files_, 7, &attr));
    EXPECT_EQ(attr.size, 5000u);
    gfsi_fuse_file_release(&files_, 7, version);
    tree_.fail = 0;
    for (uint64_t node = 100; node < 100 + GFSI_FILES_IDLE_MAX; node++) {
        gfsi_fuse_file_release(&files_, node, Open(node));
    }
    EXPECT_FALSE(gfsi_fuse_file_attr(&files_, 7, &attr));
}

TEST_F(Tables, AShortAnswerIsNotTheEndOfTheFile)
{
    char buf[100];
    tree_.size = 120;
    tree_.most = 50;
    uint64_t version = Open(7);
    EXPECT_EQ(gfsi_fuse_file_read(&files_, 7, version, buf, 50, 0), 50);
    EXPECT_EQ(gfsi_fuse_file_read(&files_, 7, version, buf, 100, 0), GFS_ECHANGED);
    EXPECT_EQ(gfsi_fuse_file_read(&files_, 7, version, buf, 100, 70), 50);
    gfsi_fuse_file_release(&files_, 7, version);
}

// A mount that an older client began has one node for all versions of a file.
TEST_F(Tables, AnOpenHandleKeepsItsVersionWhenTheFileChanges)
{
    uint64_t v1 = Open(7);
    tree_.version = 8;
    uint64_t v2 = Open(7);
    EXPECT_NE(v1, v2);
    EXPECT_EQ(ReadByte(7, v1), 4);
    EXPECT_EQ(ReadByte(7, v2), 8);
    gfsi_fuse_file_release(&files_, 7, v1);
    gfsi_fuse_file_release(&files_, 7, v2);
}

TEST_F(Tables, APredecessorsHandleIsOpenedOnceAndServed)
{
    EXPECT_EQ(ReadByte(7, 4), 4);
    EXPECT_EQ(ReadByte(7, 4), 4);
    EXPECT_EQ(tree_.opens, 1);
    gfsi_fuse_file_release(&files_, 7, 4);
    gfsi_fuse_file_release(&files_, 8, 4);
    EXPECT_EQ(ReadByte(7, 4), 4);
}

TEST_F(Tables, ErrorsOfTheBackendPassThrough)
{
    tree_.fail = GFS_EUNAVAIL;
    EXPECT_EQ(Open(7), 0u);
    EXPECT_EQ(error_, GFS_EUNAVAIL);
    EXPECT_EQ(ReadByte(7, 4), GFS_EUNAVAIL);
}

TEST_F(Tables, IdleFilesAreBounded)
{
    for (uint64_t ino = 1; ino <= 4 * GFSI_FILES_IDLE_MAX; ino++) {
        gfsi_fuse_file_release(&files_, ino, Open(ino));
    }
    EXPECT_EQ(tree_.opens - tree_.closes, GFSI_FILES_IDLE_MAX);
    // The youngest are the ones kept.
    int opens = tree_.opens;
    EXPECT_EQ(ReadByte(4 * GFSI_FILES_IDLE_MAX, 4), 4);
    EXPECT_EQ(tree_.opens, opens);
    EXPECT_EQ(ReadByte(1, 4), 4);
    EXPECT_EQ(tree_.opens, opens + 1);
}

TEST_F(Tables, ALocalFileIsHeldAsLongAsTheFileIsOpen)
{
    uint64_t length = 0;
    gfsi_fuse_file *file = nullptr;
    int pipes[2], fd = -1, got = -1;
    tree_.size = 5000;
    uint64_t version = Open(7);
    EXPECT_TRUE(gfsi_fuse_file_local_wants(&files_, 7, version));
    EXPECT_FALSE(gfsi_fuse_file_local_begin(&files_, 7, version, &file, &got, &length));

    fd = memfd_create("local", MFD_CLOEXEC);
    ASSERT_EQ(ftruncate(fd, 5000), 0);
    gfsi_fuse_file_local_keep(&files_, 7, version, fd, {1, 1});
    EXPECT_TRUE(gfsi_fuse_file_local_wants(&files_, 7, version)) << "each open rechecks it";
    ASSERT_EQ(pipe2(pipes, O_CLOEXEC), 0);
    gfsi_fuse_file_local_keep(&files_, 7, version, pipes[0], {1, 2});
    EXPECT_EQ(fcntl(pipes[0], F_GETFD), -1) << "a second one is closed";
    close(pipes[1]);

    ASSERT_TRUE(gfsi_fuse_file_local_begin(&files_, 7, version, &file, &got, &length));
    EXPECT_EQ(got, fd);
    EXPECT_EQ(length, 5000u);
    gfsi_fuse_file_release(&files_, 7, version);
    EXPECT_GE(fcntl(fd, F_GETFD), 0) << "a read is using it";
    gfsi_fuse_file_local_end(&files_, file);
    EXPECT_EQ(fcntl(fd, F_GETFD), -1) << "nobody has the file open any more";
    EXPECT_EQ(files_.n_locals, 0u);
}

TEST_F(Tables, ThreadsMayOpenReadAndReleaseTheSameFiles)
{
    std::vector<std::thread> threads;
    std::atomic<int> wrong{0};
    for (int t = 0; t < 4; t++) {
        threads.emplace_back([&, t] {
            for (int i = 0; i < 3000; i++) {
                uint64_t ino = 1 + (uint64_t)(i * (t + 1)) % 600;
                gfs_fuse_attr attr = {};
                int rc = gfsi_fuse_file_open(&files_, ino, &attr);
                uint64_t v = attr.version;
                if (rc != 0 || ReadByte(ino, v) != (int)v) {
                    wrong++;
                }
                gfsi_fuse_file_release(&files_, ino, v);
            }
        });
    }
    for (auto &t : threads) {
        t.join();
    }
    EXPECT_EQ(wrong, 0);
}

TEST_F(Tables, ALargeDirectoryIsReadInPages)
{
    tree_.entries = 5 * GFSI_DIR_PAGE + 3;
    uint64_t id;
    ASSERT_EQ(gfsi_fuse_dir_open(&dirs_, 1, 0, &id), 0);
    std::vector<std::string> names = List(id, GFSI_DIR_FIRST);
    ASSERT_EQ(names.size(), tree_.entries);
    EXPECT_EQ(names.front(), Name(0));
    EXPECT_EQ(names.back(), Name(tree_.entries - 1));
    EXPECT_EQ(tree_.lists, 6);
    gfsi_fuse_dir_release(&dirs_, id);
}

TEST_F(Tables, AnyPositionIsFoundAgainAlsoThroughAnUnknownHandle)
{
    tree_.entries = 3 * GFSI_DIR_PAGE;
    uint64_t id;
    ASSERT_EQ(gfsi_fuse_dir_open(&dirs_, 1, 0, &id), 0);
    for (uint64_t position : {(uint64_t)GFSI_DIR_PAGE + 50, (uint64_t)10, (uint64_t)GFSI_DIR_FIRST,
                              (uint64_t)2 * GFSI_DIR_PAGE + 1}) {
        for (uint64_t handle : {id, (uint64_t)77}) {
            std::vector<std::string> names = List(handle, position);
            ASSERT_FALSE(names.empty());
            EXPECT_EQ(names.front(), Name((unsigned)(position - GFSI_DIR_FIRST)));
            EXPECT_EQ(names.size(), tree_.entries - (position - GFSI_DIR_FIRST));
        }
    }
    gfsi_fuse_dir_release(&dirs_, id);
    gfsi_fuse_dir_release(&dirs_, 77);
    gfsi_fuse_dir_release(&dirs_, 78);
}

TEST_F(Tables, AnEmptyDirectoryEndsAtOnceAndAFailedPageIsTriedAgain)
{
    uint64_t id;
    ASSERT_EQ(gfsi_fuse_dir_open(&dirs_, 1, 0, &id), 0);
    EXPECT_TRUE(List(id, GFSI_DIR_FIRST).empty());

    tree_.entries = GFSI_DIR_PAGE + 1;
    ASSERT_EQ(gfsi_fuse_dir_open(&dirs_, 1, 0, &id), 0);
    gfsi_fuse_dir *d = nullptr;
    gfsi_fuse_dir_entry e;
    ASSERT_EQ(gfsi_fuse_dir_begin(&dirs_, id, 1, &d), 0);
    tree_.fail = GFS_EUNAVAIL;
    EXPECT_EQ(gfsi_fuse_dir_at(&dirs_, d, GFSI_DIR_FIRST, &e), GFS_EUNAVAIL);
    tree_.fail = 0;
    EXPECT_EQ(gfsi_fuse_dir_at(&dirs_, d, GFSI_DIR_FIRST, &e), 1);
    gfsi_fuse_dir_done(&dirs_, d);
    EXPECT_EQ(List(id, GFSI_DIR_FIRST).size(), tree_.entries);
}

// From the start, a program that removes what it has read would skip as many names.
TEST_F(Tables, AListingGoesOnBehindItsLastNameAfterAFailedPage)
{
    uint64_t id;
    gfsi_fuse_dir *d = nullptr;
    gfsi_fuse_dir_entry e;

    tree_.entries = GFSI_DIR_PAGE + 1;
    ASSERT_EQ(gfsi_fuse_dir_open(&dirs_, 1, 0, &id), 0);
    ASSERT_EQ(gfsi_fuse_dir_begin(&dirs_, id, 1, &d), 0);
    EXPECT_EQ(gfsi_fuse_dir_at(&dirs_, d, GFSI_DIR_FIRST, &e), 1);
    tree_.fail = GFS_EUNAVAIL;
    EXPECT_EQ(gfsi_fuse_dir_at(&dirs_, d, GFSI_DIR_FIRST + GFSI_DIR_PAGE, &e), GFS_EUNAVAIL);
    tree_.fail = 0;

    const int lists = tree_.lists;

    EXPECT_EQ(gfsi_fuse_dir_at(&dirs_, d, GFSI_DIR_FIRST + GFSI_DIR_PAGE, &e), 1);
    EXPECT_EQ(tree_.lists, lists + 1);
    gfsi_fuse_dir_done(&dirs_, d);
}

TEST_F(Tables, ALookAtADirectoryIsItsFirstPage)
{
    uint64_t id;
    gfsi_fuse_dir *d = nullptr;
    gfsi_fuse_dir_entry e;

    tree_.entries = 3;
    ASSERT_EQ(gfsi_fuse_dir_open(&dirs_, 1, 0, &id), 0);
    tree_.fail = GFS_ESTALE;
    EXPECT_EQ(gfsi_fuse_dir_look(&dirs_, id, 1), GFS_ESTALE);
    tree_.fail = 0;
    ASSERT_EQ(gfsi_fuse_dir_look(&dirs_, id, 1), 0);
    for (int lists : {1, 2}) { // once from the look, then anew
        ASSERT_EQ(gfsi_fuse_dir_begin(&dirs_, id, 1, &d), 0);
        gfsi_fuse_dir_rewind(&dirs_, d);
        EXPECT_EQ(gfsi_fuse_dir_at(&dirs_, d, GFSI_DIR_FIRST, &e), 1);
        gfsi_fuse_dir_done(&dirs_, d);
        EXPECT_EQ(tree_.lists, lists);
    }
}

TEST_F(Tables, OpenDirectoriesAreBounded)
{
    uint64_t id;
    std::vector<uint64_t> ids;
    while (gfsi_fuse_dir_open(&dirs_, 1, 0, &id) == 0) {
        ids.push_back(id);
    }
    EXPECT_EQ(ids.size(), (size_t)GFSI_DIRS_MAX / 2);
    EXPECT_EQ(std::set<uint64_t>(ids.begin(), ids.end()).size(), ids.size());
    EXPECT_EQ(gfsi_fuse_dir_open(&dirs_, 1, 0, &id), GFS_EBUSY);
    gfsi_fuse_dir_release(&dirs_, ids[0]);
    EXPECT_EQ(gfsi_fuse_dir_open(&dirs_, 1, 0, &id), 0);
    EXPECT_EQ(gfsi_fuse_dir_open(&dirs_, 1, 1234, &id), 0) << "another user";
}

TEST_F(Tables, AHandleThatHasLostItsWindowGoesOnWhereItWas)
{
    constexpr uint64_t kRead = GFSI_DIR_PAGE + 10;
    uint64_t first, id;
    gfsi_fuse_dir *d = nullptr;
    gfsi_fuse_dir_entry e;

    tree_.entries = GFSI_DIR_PAGE + 100;
    ASSERT_EQ(gfsi_fuse_dir_open(&dirs_, 1, 0, &first), 0);
    ASSERT_EQ(gfsi_fuse_dir_begin(&dirs_, first, 1, &d), 0);
    EXPECT_EQ(gfsi_fuse_dir_at(&dirs_, d, kRead - 1, &e), 1);
    gfsi_fuse_dir_note(&dirs_, d, 0, kRead);
    gfsi_fuse_dir_done(&dirs_, d);
    for (uint32_t uid : {1234u, 0u}) {
        for (int i = 0; i < GFSI_DIR_WINDOWS; i++) {
            ASSERT_EQ(gfsi_fuse_dir_open(&dirs_, 1, uid, &id), 0);
            ASSERT_EQ(gfsi_fuse_dir_look(&dirs_, id, 1), 0);
        }
        EXPECT_GT(dirs_.users[0].windows, 0u) << "another user takes none of a few";
    }
    EXPECT_EQ(dirs_.n_windows, (unsigned)GFSI_DIR_WINDOWS);

    tree_.lists = 0;
    const std::vector<std::string> names = List(first, kRead);
    ASSERT_EQ(names.size(), tree_.entries + GFSI_DIR_FIRST - kRead);
    EXPECT_EQ(names.front(), Name(kRead - GFSI_DIR_FIRST));
    EXPECT_EQ(tree_.lists, 1);
}

class Modes : public ::testing::Test
{
  protected:
    Modes()
    {
        ops_.writing = &writing_;
        EXPECT_EQ(gfsi_fuse_inodes_init(&t_, &backend_), 0);
    }
    ~Modes() override
    {
        gfsi_fuse_inodes_fini(&t_);
    }
    bool Join(uint64_t node)
    {
        return gfsi_fuse_mode_join(&t_, node, &mode_, &id_);
    }
    bool Decide(uint64_t node, uint32_t id)
    {
        return gfsi_fuse_mode_decide(&t_, node, id, &mode_, &id_);
    }
    uint32_t Leave(uint64_t ino)
    {
        uint32_t id = 99;
        gfsi_fuse_mode_leave(&t_, ino, &id, &hidden_);
        return id;
    }

    gfs_fuse_write_ops writing_ = {};
    gfs_fuse_backend_ops ops_ = {};
    gfs_fuse_backend backend_ = {&ops_, nullptr};
    gfsi_fuse_inodes t_;
    gfsi_fuse_io_mode mode_ = GFSI_IO_DIRECT;
    uint32_t id_ = 0;
    uint64_t hidden_ = 0;
};

TEST_F(Modes, TheLastHandleOfARemovedFileSaysWhereItIsHidden)
{
    EXPECT_FALSE(gfsi_fuse_mode_is_open(&t_, 5));
    EXPECT_FALSE(gfsi_fuse_mode_hide(&t_, 5, 1)) << "it was closed meanwhile";
    EXPECT_TRUE(Decide(5, 0));
    EXPECT_TRUE(Join(5));
    EXPECT_TRUE(gfsi_fuse_mode_is_open(&t_, 5));
    EXPECT_TRUE(gfsi_fuse_mode_hide(&t_, 5, 42));
    Leave(5);
    EXPECT_EQ(hidden_, 0u);
    Leave(5);
    EXPECT_EQ(hidden_, 42u);
    EXPECT_TRUE(Decide(5, 0));
    Leave(5);
    EXPECT_EQ(hidden_, 0u) << "the next file with this node is not hidden";
}

TEST_F(Modes, AllOpensOfAnInodeNameTheSameBackingFileUntilTheLastIsGone)
{
    EXPECT_FALSE(Join(5));
    EXPECT_TRUE(Decide(5, 17));
    EXPECT_EQ(mode_, GFSI_IO_PASSTHROUGH);
    EXPECT_TRUE(Join(5));
    EXPECT_EQ(mode_, GFSI_IO_PASSTHROUGH);
    EXPECT_EQ(id_, 17u);
    EXPECT_FALSE(Decide(5, 18)) << "somebody was faster: the reference goes back";
    EXPECT_EQ(id_, 17u);
    EXPECT_EQ(Leave(5), 0u);
    EXPECT_EQ(Leave(5), 0u);
    EXPECT_EQ(Leave(5), 17u);
    EXPECT_FALSE(Join(5));
    EXPECT_EQ(Leave(5), 0u) << "unknown inodes are fine";
}

TEST_F(Modes, ACachedInodeStaysCachedUntilAllAreClosed)
{
    EXPECT_TRUE(Decide(5, 0));
    EXPECT_EQ(mode_, GFSI_IO_CACHED);
    EXPECT_FALSE(Decide(5, 17)) << "passthrough has to wait";
    EXPECT_EQ(mode_, GFSI_IO_CACHED);
    EXPECT_EQ(Leave(5), 0u);
    EXPECT_EQ(Leave(5), 0u);
    EXPECT_TRUE(Decide(5, 17));
    EXPECT_EQ(mode_, GFSI_IO_PASSTHROUGH);
}

TEST_F(Modes, WithoutRoomIoIsDirect)
{
    uint64_t opened = 0, direct = 0;
    for (uint64_t ino = 1; ino <= 2 * GFS_SESSION_OPENS_MAX; ino++) {
        if (Join(ino)) {
            EXPECT_EQ(mode_, GFSI_IO_DIRECT);
            direct++;
            continue;
        }
        EXPECT_TRUE(Decide(ino, 0));
        opened++;
    }
    EXPECT_LE(opened, (uint64_t)GFS_SESSION_OPENS_MAX);
    EXPECT_GT(opened, (uint64_t)GFS_SESSION_OPENS_MAX / 2);
    EXPECT_EQ(opened + direct, (uint64_t)2 * GFS_SESSION_OPENS_MAX);
}

TEST_F(Modes, ASuccessorFindsThemInTheSharedTable)
{
    std::vector<gfs_session_open> shared(GFS_SESSION_OPENS_MAX);
    gfsi_fuse_inodes first, second;
    ASSERT_EQ(gfsi_fuse_inodes_init(&first, &backend_), 0);
    first.opens = shared.data();
    EXPECT_TRUE(gfsi_fuse_mode_decide(&first, 5, 17, &mode_, &id_));
    gfsi_fuse_inodes_fini(&first);
    ASSERT_EQ(gfsi_fuse_inodes_init(&second, &backend_), 0);
    second.opens = shared.data();
    EXPECT_TRUE(gfsi_fuse_mode_join(&second, 5, &mode_, &id_));
    EXPECT_EQ(id_, 17u);
    gfsi_fuse_inodes_fini(&second);
}

} // namespace
