// The mode and owner of files whose origin stores none.
#include "unit/goosefs/master/origin/bucket_fixture.h"

using namespace gfs_test;

namespace
{

constexpr const char *kMode = "goosefs.underfs.default.mode";
constexpr const char *kDirectoryMode = "goosefs.underfs.default.directory.mode";
constexpr const char *kUid = "goosefs.underfs.default.uid";
constexpr const char *kGid = "goosefs.underfs.default.gid";

class DefaultAccess : public BucketMount
{
  protected:
    void SetUp() override
    {
        bucket.Put("a/b/tool");
        cluster.StartAll();
    }
    static std::string Text(const Goosefs__V1__FileInfo *info)
    {
        std::ostringstream text;

        text << std::oct << info->mode << " " << info->owner << ":" << info->group;
        return text.str();
    }
    std::string Of(const std::string &below)
    {
        const Reply reply = Walk(below);

        return reply.code != 0 ? reply.text : Text(reply.As<Goosefs__V1__LookupResponse>()->info);
    }
    // Of the root, a directory and a file.
    std::string Shown()
    {
        return Text(Stat("/b").As<Goosefs__V1__GetStatusResponse>()->info) + ", " + Of("a/b") +
               ", " + Of("a/b/tool");
    }
    std::string With(const Options &options, Access access = kReadOnly)
    {
        const Reply reply = MountBucket(options, access);

        return reply.code != 0 ? reply.text : Shown();
    }
};

TEST_F(DefaultAccess, FollowsThePropertiesOfAnExistingMount)
{
    EXPECT_EQ(With({}), "755 :, 555 :, 444 :");
    EXPECT_EQ(With({{kMode, "0555"}}), "555 :, 555 :, 555 :");
    EXPECT_EQ(With({{kMode, "640"}, {kUid, "1000"}, {kGid, "100"}}),
              "750 1000:100, 750 1000:100, 640 1000:100");
    EXPECT_EQ(With({{kMode, "0600"}, {kDirectoryMode, "2711"}}), "2711 :, 2711 :, 600 :");
    EXPECT_EQ(With({{"alluxio.underfs.s3.default.mode", "777"}}), "777 :, 777 :, 777 :");
    EXPECT_EQ(With({}), "755 :, 555 :, 444 :");
}

TEST_F(DefaultAccess, LetsAllUsersWriteUntilAnOwnerOrModeIsGiven)
{
    EXPECT_EQ(With({}, kWritable), "755 :, 555 :, 444 :");
    EXPECT_EQ(With({}, kForAll), "777 :, 777 :, 666 :");
    EXPECT_EQ(With({{kUid, "7"}}, kForAll), "755 7:, 755 7:, 644 7:");
    EXPECT_EQ(With({{kMode, "0660"}, {kGid, "8"}}, kForAll), "770 :8, 770 :8, 660 :8");
}

TEST_F(DefaultAccess, ChangesInListingsByAnAmendment)
{
    ASSERT_EQ(With({}), "755 :, 555 :, 444 :");
    ASSERT_EQ(MountBucket({{kMode, "0500"}}, kReadOnly, true).code, 0);

    const Reply page = master().List("/b/a/b");

    ASSERT_EQ(page.code, 0) << page.text;
    EXPECT_EQ(Text(page.As<Goosefs__V1__ListStatusResponse>()->entries[0]), "500 :");
}

TEST_F(DefaultAccess, CostsNoComparisonWhenOtherPropertiesChange)
{
    ASSERT_EQ(With({{kUid, "7"}}), "755 7:, 555 7:, 444 7:");
    ASSERT_EQ(MountBucket({{kUid, "7"}, {"goosefs.underfs.s3.connections", "9"}}).code, 0);

    const int before = bucket.reads;

    EXPECT_EQ(Shown(), "755 7:, 555 7:, 444 7:");
    EXPECT_EQ(bucket.reads, before);
}

TEST_F(DefaultAccess, KeepsWhatAClientHasSet)
{
    ASSERT_EQ(With({}, kForAll), "777 :, 777 :, 666 :");
    ASSERT_EQ(edit.SetMode(Node("/b/a/b/tool"), 0700).code, 0);
    ASSERT_EQ(edit.SetMode(Node("/b"), 0711).code, 0);
    EXPECT_EQ(With({{kMode, "0640"}}, kForAll), "711 :, 750 :, 700 :");
}

TEST_F(DefaultAccess, KeepsTheFormerModesWhileTheOriginRefuses)
{
    ASSERT_EQ(With({}), "755 :, 555 :, 444 :");
    ASSERT_EQ(MountBucket({{kMode, "0400"}}).code, 0);
    bucket.refuses = true;
    EXPECT_EQ(Shown(), "500 :, 555 :, 444 :");
}

TEST_F(DefaultAccess, KeepsTheModesOfALocalDirectory)
{
    origin.Write("a/b/tool", "x");
    std::filesystem::permissions(origin.Sub("a/b"), std::filesystem::perms(0751));
    std::filesystem::permissions(origin.Sub("a/b/tool"), std::filesystem::perms(0540));
    uri = "file://" + origin.path;
    EXPECT_EQ(With({{kMode, "0666"}, {kUid, "7"}}, kForAll), "755 7:, 751 7:, 540 7:");
}

TEST_F(DefaultAccess, RefusesMalformedValues)
{
    for (const char *mode : {"rwxr-xr-x", "493", "7", "17777", "0x1ff", "-644"}) {
        EXPECT_NE(
            With({{kMode, mode}}).find(std::string(kMode) + ": '" + mode + "' is not an octal"),
            std::string::npos)
            << mode;
    }
    EXPECT_EQ(MountBucket({{kUid, "alice"}}).code, GFS_EINVAL);
    EXPECT_EQ(MountBucket({{kGid, "4294967295"}}).code, GFS_EINVAL);
    EXPECT_EQ(Stat("/b").code, GFS_ENOENT);
}

TEST_F(DefaultAccess, YieldsToADirectorysOwnMarker)
{
    bucket.Put("dir/file");
    ASSERT_EQ(MountBucket().code, 0);
    ASSERT_EQ(cluster.OnLeader([](Caller &leader) { return leader.List("/b"); }).code, 0);

    bucket.PutMarker("dir", 0710); // the parent's listing has not seen it
    ASSERT_EQ(cluster.OnLeader([](Caller &leader) { return leader.List("/b/dir"); }).code, 0);

    const Reply reply = Stat("/b/dir");

    ASSERT_EQ(reply.code, 0) << reply.text;
    EXPECT_EQ(reply.As<Goosefs__V1__GetStatusResponse>()->info->mode, 0710u);
}

} // namespace
