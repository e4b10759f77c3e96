// file:// on the volumes that `guest` mounts: one NFS export twice, with a cache each as two nodes have, and FAT.
#include <linux/capability.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <thread>

#include "unit/goosefs/ufs/mounted.h"

namespace
{

class Node : public Mounted
{
  public:
    explicit Node(const std::string &dir)
    {
        std::filesystem::create_directories(dir);
        limits_.local_roots = "/";
        Open("file://" + dir);
    }
    void TestBody() override
    {
    }
    int ReadVersion(const char *path, const char *version)
    {
        char byte = 0;
        const gfs_ufs_range range = {path, version, GFS_UFS_SIZE_ANY, 0, 1, nullptr, nullptr};

        return gfs_ufs_read(ufs_, &range, &byte, nullptr, &err_);
    }
};

// Clients learn of changes by the directory's date, which the server takes from this clock.
void AwaitTick()
{
    timespec before = {}, now = {};

    clock_gettime(CLOCK_REALTIME_COARSE, &before);
    do {
        std::this_thread::yield();
        clock_gettime(CLOCK_REALTIME_COARSE, &now);
    } while (now.tv_nsec == before.tv_nsec);
}

class Nfs : public testing::TestWithParam<std::string>
{
  protected:
    static std::string Dir(const char *node)
    {
        return "/tmp/volumes/" + GetParam() + node + "/" +
               testing::UnitTest::GetInstance()->current_test_info()->name();
    }

    Node leader{Dir("-a")};
    Node worker{Dir("-b")};
};

TEST_P(Nfs, TheLeaderFindsAnUploadUnderANameThatItHasSeenMissing)
{
    for (const char *path : {"tmp", "new/dir/tmp"}) {
        ASSERT_EQ(GFS_ENOENT, leader.Stat(path));
        AwaitTick();
        ASSERT_EQ(0, worker.Put(path, "checkpoint", GFS_UFS_NO_OBJECT)) << worker.err_.text;
        EXPECT_EQ(0, leader.Stat(path)) << path;
    }
}

TEST_P(Nfs, TheLeaderSeesTheVersionOfTheLatestUpload)
{
    ASSERT_EQ(0, worker.Put("f", "first", nullptr)) << worker.err_.text;
    EXPECT_EQ(worker.version_, leader.Version("f"));
    AwaitTick();
    ASSERT_EQ(0, worker.Put("f", "the second", nullptr, "w2")) << worker.err_.text;
    EXPECT_EQ(worker.version_, leader.Version("f"));
}

TEST_P(Nfs, ADeleteSparesAFileThatAnotherNodeHasRewrittenInPlace)
{
    ASSERT_EQ(0, worker.Put("f", "ours", nullptr)) << worker.err_.text;
    const std::string known = leader.Version("f");
    std::ofstream(Dir("-b") + "/f") << "another tool's";
    EXPECT_EQ(GFS_ECHANGED, gfs_ufs_delete(leader.ufs_, "f", known.c_str(), &leader.err_));
}

TEST_P(Nfs, AWorkerReadsWhatTheLeaderHasRenamed)
{
    ASSERT_EQ(0, worker.Put("tmp", "checkpoint", nullptr)) << worker.err_.text;
    ASSERT_EQ(GFS_ENOENT, worker.Stat("final"));
    AwaitTick();
    ASSERT_EQ(0, leader.Rename("tmp", "final")) << leader.err_.text;
    EXPECT_EQ(0, worker.ReadVersion("final", worker.version_)) << worker.err_.text;
}

TEST_P(Nfs, AnUploadDoesNotFollowARenamedDirectory)
{
    ASSERT_EQ(0, worker.Put("run/tmp/a", "first", nullptr)) << worker.err_.text;
    ASSERT_EQ(0, worker.Stat("run/tmp/a"));
    AwaitTick();
    ASSERT_EQ(0, leader.Rename("run/tmp", "run/step1")) << leader.err_.text;
    ASSERT_EQ(0, gfs_ufs_make_directory(leader.ufs_, "run/tmp", &leader.err_)) << leader.err_.text;
    AwaitTick();
    ASSERT_EQ(0, worker.Put("run/tmp/b", "second", GFS_UFS_NO_OBJECT)) << worker.err_.text;
    EXPECT_EQ("a ", leader.List("run/step1"));
    EXPECT_EQ("b ", leader.List("run/tmp"));
}

TEST_P(Nfs, TheNameOfARenamedFileIsFreeForTheNextUpload)
{
    ASSERT_EQ(0, worker.Put("d/tmp", "first", nullptr)) << worker.err_.text;
    ASSERT_EQ(0, worker.Stat("d/tmp"));
    AwaitTick();
    ASSERT_EQ(0, leader.Rename("d/tmp", "d/final")) << leader.err_.text;
    EXPECT_EQ(0, worker.Put("d/tmp", "second", GFS_UFS_NO_OBJECT, "w2")) << worker.err_.text;
}

TEST_P(Nfs, TheLeaderSetsTheModeOfANewUpload)
{
    ASSERT_EQ(0, gfs_ufs_make_directory(leader.ufs_, "d", &leader.err_)) << leader.err_.text;
    ASSERT_EQ(GFS_ENOENT, leader.Stat("d/f"));
    AwaitTick();
    ASSERT_EQ(0, worker.Put("d/f", "secret", nullptr)) << worker.err_.text;
    EXPECT_EQ(0, leader.SetAccess("d/f", Mounted::ModeAndOwner(0600))) << leader.err_.text;
}

INSTANTIATE_TEST_SUITE_P(Versions, Nfs, testing::Values("nfs3", "nfs4"),
                         [](const auto &test) { return test.param; });

// As on SMB with uid=1000, and in a pod: without capabilities.
TEST(Fat, FilesAreWrittenWhereTheMountNamesTheirOwner)
{
    Node node("/tmp/volumes/fat");
    __user_cap_header_struct header = {_LINUX_CAPABILITY_VERSION_3, 0};
    __user_cap_data_struct none[_LINUX_CAPABILITY_U32S_3] = {};

    std::thread([&] {
        ASSERT_EQ(0, syscall(SYS_capset, &header, none));
        ASSERT_EQ(0, node.Put("f", "first", nullptr)) << node.err_.text;
        ASSERT_EQ(0, node.Put("f", "the second", nullptr, "w2")) << node.err_.text;
    }).join();
    EXPECT_EQ("the second", node.Read("f"));
    EXPECT_EQ(node.version_, node.Version("f"));
}

} // namespace
