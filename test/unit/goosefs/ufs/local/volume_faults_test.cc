// file:// on volumes whose calls fail, or that lack something.
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <filesystem>
#include <functional>
#include <thread>

#include "support/syscalls.h"
#include "support/temp_dir.h"
#include "unit/goosefs/ufs/mounted.h"

namespace
{

namespace fs = std::filesystem;

class LocalFaults : public Mounted
{
  protected:
    void SetUp() override
    {
        limits_.local_roots = root_.c_str();
        Open("file://" + root_);
        ASSERT_EQ(0, Put("f", "bytes", nullptr)) << err_.text;
    }
    static int Failing(uint32_t syscall, uint32_t error, const std::function<int()> &call)
    {
        int rc = 0;

        std::thread([&] {
            ASSERT_TRUE(FailSyscall(syscall, error));
            rc = call();
        }).join();
        return rc;
    }

    TempDir temp_;
    const std::string root_ = temp_.path();
};

TEST_F(LocalFaults, ANameThatIsTakenDuringMkdirIsLookedAtAgain)
{
    EXPECT_EQ(GFS_ENOENT, Failing(SYS_mkdirat, EEXIST,
                                  [&] { return gfs_ufs_make_directory(ufs_, "d", &err_); }));
}

TEST_F(LocalFaults, AStaleHandleIsNoChangeByAnotherWriter)
{
    EXPECT_EQ(GFS_EUNAVAIL,
              Failing(SYS_fchmod, ESTALE, [&] { return SetAccess("f", ModeAndOwner(0600)); }));
    EXPECT_EQ(GFS_EUNAVAIL, Failing(SYS_fsync, ESTALE, [&] { return Rename("f", "g"); }));
}

TEST_F(LocalFaults, AnOutageDoesNotCostAFileItsWriteId)
{
    char id[GFS_UFS_WRITE_ID_MAX + 1];

    EXPECT_EQ(GFS_EUNAVAIL, Failing(SYS_fsetxattr, ESTALE, [&] { return Put("g", "new", ""); }));
    EXPECT_FALSE(fs::exists(root_ + "/g"));
    EXPECT_EQ(GFS_EUNAVAIL, Failing(SYS_fgetxattr, ESTALE,
                                    [&] { return gfs_ufs_maker(ufs_, "f", id, nullptr, &err_); }));
    EXPECT_EQ(GFS_EUNAVAIL, Failing(SYS_fgetxattr, ESTALE, [&] { return Put("f", "bytes", ""); }));
    EXPECT_EQ(0, Failing(SYS_fsetxattr, EOPNOTSUPP, [&] { return Put("g", "new", ""); }));
}

TEST_F(LocalFaults, ABusyFileIsNoArchivedObject)
{
    EXPECT_EQ(GFS_EBUSY,
              Failing(SYS_fchmod, EBUSY, [&] { return SetAccess("f", ModeAndOwner(0600)); }));
    EXPECT_NE(std::string(err_.text).find("/f: resource busy"), std::string::npos) << err_.text;
}

TEST_F(LocalFaults, TheRootKeepsItsMode)
{
    EXPECT_EQ(GFS_EUNSUPPORTED, SetAccess("", ModeAndOwner(0777)));
}

TEST_F(LocalFaults, AFailedCloseFailsTheWrite)
{
    EXPECT_EQ(GFS_EIO, Failing(SYS_close, EIO, [&] { return Put("f", "other", nullptr); }));
    EXPECT_EQ("bytes", Read("f"));
}

TEST_F(LocalFaults, RepeatsSyncWhatTheFirstAttemptHasChanged)
{
    ASSERT_EQ(0, gfs_ufs_make_directory(ufs_, "made", &err_));
    EXPECT_EQ(GFS_EIO,
              Failing(SYS_fsync, EIO, [&] { return gfs_ufs_make_directory(ufs_, "made", &err_); }));
    EXPECT_EQ(GFS_EIO, Failing(SYS_fsync, EIO,
                               [&] { return gfs_ufs_remove_directory(ufs_, "gone", &err_); }));
    EXPECT_EQ(GFS_EIO,
              Failing(SYS_fsync, EIO, [&] { return gfs_ufs_confirm_gone(ufs_, "gone", &err_); }));
    EXPECT_EQ(GFS_EROFS, Failing(SYS_fsync, EROFS,
                                 [&] { return gfs_ufs_make_directory(ufs_, "made", &err_); }));
    EXPECT_EQ(
        0, Failing(SYS_fsync, EINVAL, [&] { return gfs_ufs_make_directory(ufs_, "made", &err_); }));
    EXPECT_EQ(0, gfs_ufs_confirm_gone(ufs_, "gone/too", &err_));
}

TEST_F(LocalFaults, WithoutHardLinksACopyKeepsTheModeAndMakesNoFileOfALink)
{
    fs::permissions(root_ + "/f", fs::perms(0500));
    fs::create_symlink("/etc/passwd", root_ + "/out");
    ASSERT_EQ(0, Failing(SYS_linkat, EPERM, [&] { return Copy("f", "g", GFS_UFS_NO_OBJECT); }))
        << err_.text;
    EXPECT_EQ("bytes", Read("g"));
    EXPECT_EQ(fs::perms(0500), fs::status(root_ + "/g").permissions());
    EXPECT_EQ(GFS_EUNSUPPORTED,
              Failing(SYS_linkat, EPERM, [&] { return Copy("out", "h", GFS_UFS_NO_OBJECT); }));
    EXPECT_EQ(GFS_ENOENT, Stat("h"));
}

TEST_F(LocalFaults, ARepeatedCopyLeavesNoTemporaryName)
{
    ASSERT_EQ(0, Copy("f", "g", GFS_UFS_NO_OBJECT)) << err_.text;
    EXPECT_EQ(GFS_EEXIST, Copy("f", "g", GFS_UFS_NO_OBJECT));
    ASSERT_EQ(0, Copy("f", "g", nullptr)) << err_.text;
    EXPECT_EQ(2, std::distance(fs::directory_iterator(root_), {}));
}

TEST_F(LocalFaults, ZerosFromASourceThatKnowsNoHolesTakeNoRoom)
{
    std::string data((8 << 20) + 3, '\0');
    struct stat st = {};

    for (size_t at = 1; at < data.size(); at += 1 << 20) {
        data[at] = data[at + 1] = 'x';
    }
    ASSERT_EQ(0, Put("f", data, nullptr)) << err_.text;
    ASSERT_EQ(0, stat((root_ + "/f").c_str(), &st));
    EXPECT_LT(st.st_blocks * 512, 2 << 20);
    EXPECT_TRUE(Read("f") == data);
}

} // namespace
