// Modes and owners in a dataset of `goosefs up`, which has an owner.
#include "unit/goosefs/master/origin/bucket_fixture.h"

#include <sys/stat.h>
#include <unistd.h>

using namespace gfs_test;

namespace
{

class Owner : public BucketMount
{
  protected:
    void SetUp() override
    {
        bucket.Put("dir/file");
        origin.Write("dir/file", "x");
        Chmod("", 0751);
        Chmod("dir", 0750);
        Chmod("dir/file", 0640);
        cluster.StartAll();
    }
    void Chmod(const std::string &below, mode_t mode)
    {
        ASSERT_EQ(chmod(origin.Sub(below).c_str(), mode), 0);
    }
    void RestartFor(uint32_t uid, bool allow_other = false)
    {
        cluster.Stop(1, 1000);
        cluster.StartAll([&](gfs_master_opts &opts) {
            opts.has_owner = true;
            opts.owner_uid = opts.owner_gid = uid;
            opts.allow_other = allow_other;
        });
    }
    static std::string Text(const Goosefs__V1__FileInfo *info)
    {
        std::ostringstream text;

        text << std::oct << info->mode << " " << info->owner << ":" << info->group;
        return text.str();
    }
    std::string Root()
    {
        return Text(Stat("/b").As<Goosefs__V1__GetStatusResponse>()->info);
    }
    std::string Of(const std::string &below)
    {
        const Reply reply = Walk(below);

        return reply.code != 0 ? reply.text : Text(reply.As<Goosefs__V1__LookupResponse>()->info);
    }
    // Mounts as `goosefs up` does. Of the root, a directory and a file.
    std::string Up(Access access, const Options &options = {})
    {
        const Reply reply = MountBucket(options, access);

        EXPECT_EQ(reply.code, 0) << reply.text;
        EXPECT_EQ(master().List("/b").code, 0);
        return Root() + ", " + Of("dir") + ", " + Of("dir/file");
    }
    uint32_t ForAll(std::string path)
    {
        Goosefs__V1__GetStatusRequest q = GOOSEFS__V1__GET_STATUS_REQUEST__INIT;
        Goosefs__V1__PathOrId target = GOOSEFS__V1__PATH_OR_ID__INIT;

        target.path = path.data();
        q.target = &target;
        q.sdk = true;
        return OnLeader("GetStatus", &q.base).As<Goosefs__V1__GetStatusResponse>()->for_all;
    }
};

class OwnerOfDirectory : public Owner
{
  protected:
    OwnerOfDirectory()
    {
        uri = "file://" + origin.path;
    }
    const std::string me = " " + std::to_string(geteuid()) + ":" + std::to_string(getegid());
    const std::string real = "751" + me + ", 750" + me + ", 640" + me;
};

TEST_F(Owner, HasABucketAloneUnlessOthersAreAllowed)
{
    RestartFor(7);
    EXPECT_EQ(Up(kReadOnly), "700 7:7, 555 7:7, 444 7:7");
    EXPECT_EQ(Up(kForAll), "700 7:7, 755 7:7, 644 7:7");
    EXPECT_EQ(ForAll("/b/dir/file"), 0U); // clients without a token
    RestartFor(7, true);
    EXPECT_EQ(Up(kForAll), "777 7:7, 777 7:7, 666 7:7");
    EXPECT_NE(ForAll("/b/dir/file"), 0U);
    RestartFor(8);
    EXPECT_EQ(Up(kForAll), "700 8:8, 755 8:8, 644 8:8");
}

TEST_F(Owner, AdmitsOnlyAGroupThatTheMountNames)
{
    RestartFor(7);
    EXPECT_EQ(Up(kForAll, {{"goosefs.underfs.default.mode", "0777"}}), "700 7:7, 777 7:7, 777 7:7");
    EXPECT_EQ(Up(kForAll, {{"goosefs.underfs.default.gid", "50"}}), "750 7:50, 755 7:50, 644 7:50");
    EXPECT_EQ(Up(kForAll, {{"goosefs.underfs.default.uid", "9"}}), "700 9:7, 755 9:7, 644 9:7");
}

TEST_F(Owner, KeepsTheBucketWhateverItsRootIsSetTo)
{
    RestartFor(7);
    Up(kForAll);
    ASSERT_EQ(edit.SetMode(Node("/b"), 0777).code, 0);
    ASSERT_EQ(edit.SetOwner(Node("/b"), 8).code, 0);
    EXPECT_EQ(Root(), "700 7:7");
}

TEST_F(Owner, ClosesAStoredBucketBeforeItIsMountedAgain)
{
    ASSERT_EQ(Up(kForAll), "777 :, 777 :, 666 :");
    RestartFor(7);
    EXPECT_EQ(Root(), "700 0:");
    EXPECT_EQ(Up(kForAll), "700 7:7, 755 7:7, 644 7:7");
}

TEST_F(Owner, IsForgottenByMastersOfACluster)
{
    RestartFor(7);
    Up(kForAll);
    cluster.Stop(1, 1000);
    cluster.StartAll();
    EXPECT_EQ(Up(kForAll), "777 :, 777 :, 666 :");
}

TEST_F(OwnerOfDirectory, SeesTheModesAndOwnersOfTheOrigin)
{
    RestartFor(7, true);
    EXPECT_EQ(Up(kReadOnly), real);
    EXPECT_EQ(Up(kForAll), real);
    ASSERT_EQ(MountBucket({{"goosefs.underfs.default.uid", "9"}}, kForAll, true).code, 0);
    EXPECT_EQ(Root(), "751" + me);
}

TEST_F(OwnerOfDirectory, SeesThemInAStoredReadOnlyDataset)
{
    ASSERT_EQ(Up(kReadOnly), "755 :, 750 :, 640 :");
    RestartFor(7);
    EXPECT_EQ(Up(kReadOnly), real);
}

TEST_F(OwnerOfDirectory, SeesThemWhereClientsHadChangedAStoredDataset)
{
    ASSERT_EQ(Up(kForAll), "777 :, 770 :, 660 :");
    for (const char *path : {"/b", "/b/dir", "/b/dir/file"}) {
        ASSERT_EQ(edit.SetXattr(Node(path), "user.a", "b").code, 0);
    }
    RestartFor(7);
    EXPECT_EQ(Up(kForAll), real);
}

TEST_F(OwnerOfDirectory, KeepsAStoredDatasetClosedWhileItsOriginIsAway)
{
    ASSERT_EQ(Up(kForAll), "777 :, 770 :, 660 :");
    RestartFor(7);
    std::filesystem::rename(origin.path, state.Sub("away"));
    ASSERT_EQ(MountBucket({}, kForAll).code, 0);
    EXPECT_EQ(Root(), "700 :");
    std::filesystem::rename(state.Sub("away"), origin.path);
}

TEST_F(OwnerOfDirectory, FollowsTheOriginUntilAClientSetsAMode)
{
    RestartFor(7);
    Up(kForAll);
    ASSERT_EQ(edit.SetXattr(Node("/b/dir"), "user.a", "b").code, 0);
    Chmod("", 0700);
    Chmod("dir", 0711);
    ASSERT_EQ(master().List("/b", false, "", 0, 0).code, 0);
    EXPECT_EQ(Root(), "700" + me);
    EXPECT_EQ(Of("dir"), "711" + me);

    ASSERT_EQ(edit.SetMode(Node("/b/dir"), 0700).code, 0);
    ASSERT_EQ(master().List("/b", false, "", 0, 0).code, 0);
    EXPECT_EQ(Of("dir"), "700" + me);
}

} // namespace
