// file:// on the volumes that `guest` mounts: one NFS export twice, with a cache each as two nodes have, and FAT.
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

INSTANTIATE_TEST_SUITE_P(Versions, Nfs, testing::Values("nfs3", "nfs4"),
                         [](const auto &test) { return test.param; });

// Write-back deletes the old name after each rename.
TEST(Fat, TheOldSpellingOfARenamedFileIsGone)
{
    Node node("/tmp/volumes/fat");

    ASSERT_EQ(0, node.Put("Model.pt", "bytes", nullptr)) << node.err_.text;
    ASSERT_EQ(0, gfs_ufs_delete(node.ufs_, "model.pt", nullptr, &node.err_)) << node.err_.text;
    EXPECT_EQ("Model.pt ", node.List(""));
    ASSERT_EQ(0, gfs_ufs_delete(node.ufs_, "Model.pt", nullptr, &node.err_)) << node.err_.text;
    ASSERT_EQ(0, gfs_ufs_make_directory(node.ufs_, "Dir", &node.err_)) << node.err_.text;
    ASSERT_EQ(0, gfs_ufs_remove_directory(node.ufs_, "dir", &node.err_)) << node.err_.text;
    EXPECT_EQ("Dir/ ", node.List(""));
}

} // namespace
