// Links, modes, owners and times in the metadata of objects: their forms, and what it costs to find them.
#include <random>

#include <sys/stat.h>

#include "mock_bucket.h"

extern "C" {
#include "posix.h"
}

namespace
{

struct Parsed {
    gfs_ufs_access access;
    std::string link;
};

Parsed Parse(const Texts &metadata, bool directory = false)
{
    char link[GFS_UFS_PATH_MAX] = "";
    gfsi_ufs_posix posix = {directory, link, {}};

    for (const auto &[name, value] : metadata) {
        gfsi_ufs_posix_take(&posix, ("X-Amz-Meta-" + name).c_str(), value.c_str());
    }
    return {posix.access, link};
}

int Mode(const std::string &text, bool directory = false)
{
    const gfs_ufs_access access = Parse({{"mode", text}}, directory).access;

    return access.has_mode ? static_cast<int>(access.type | access.mode) : -1;
}

std::string Time(const char *name, const char *text)
{
    const gfs_ufs_access access = Parse({{name, text}}).access;

    return access.has_mtime
               ? std::to_string(access.mtime_ms) + "+" + std::to_string(access.mtime_ns)
               : "none";
}

TEST(S3PosixForms, EveryModeIsReadInDecimalAndInOctal)
{
    for (unsigned mode = 0; mode <= 07777; mode++) {
        for (const unsigned type : {S_IFREG, S_IFLNK, S_IFDIR}) {
            const int expected = static_cast<int>(mode | (type == S_IFLNK ? type : 0));
            char octal[16];

            snprintf(octal, sizeof(octal), "%o", type | mode);
            ASSERT_EQ(expected, Mode(std::to_string(type | mode), type == S_IFDIR));
            ASSERT_EQ(expected, Mode(octal, type == S_IFDIR));
        }
    }
    EXPECT_EQ(0644, Mode("644"));
    EXPECT_EQ(0755, Mode("0755"));
    EXPECT_EQ(0644, Mode("420"));
    EXPECT_EQ(0755, Mode("493"));
}

TEST(S3PosixForms, OtherValuesAreIgnored)
{
    for (const char *text : {"", "train", "-1", "33188 ", "0x1ff", "99999999999", "16877"}) {
        EXPECT_EQ(-1, Mode(text)) << text;
    }
    for (const char *text : {"", "root", "-1", "4294967295", "1e3"}) {
        EXPECT_FALSE(Parse({{"uid", text}}).access.has_uid) << text;
    }
    for (const char *text : {"", "yesterday", "1.2.3", "999999999999", "2020-01-01T00:00:00"}) {
        EXPECT_EQ("none", Time("mtime", text)) << text;
    }
    EXPECT_EQ(0u, Parse({{"--symlink-target", "a%00b"}}).access.type);
    EXPECT_EQ(0u, Parse({{"gcsfuse_symlink_target", std::string(4096, 'x')}}).access.type);
    EXPECT_EQ(0u, Parse({{"goog-reserved-file-is-symlink", "false"}}).access.type);
}

TEST(S3PosixForms, TimesAndTargetsOfEachTool)
{
    EXPECT_EQ("1500000000000+0", Time("mtime", "1500000000"));
    EXPECT_EQ("1500000000123+456789", Time("mtime", "1500000000.1234567891"));
    EXPECT_EQ("-1500+0", Time("mtime", "-1.5"));
    EXPECT_EQ("1500000000500+0", Time("gcsfuse_mtime", "2017-07-14T02:40:00.5Z"));
    EXPECT_EQ("1500000000000+0", Time("gcsfuse_mtime", "2017-07-14T04:40:00+02:00"));
    EXPECT_EQ("7000+0", Time("goog-reserved-file-mtime", "7"));
    EXPECT_EQ("a b/50%/%", Parse({{"--symlink-target", "a%20b/50%25/%"}}).link);
    EXPECT_EQ("a%20b", Parse({{"gcsfuse_symlink_target", "a%20b"}}).link);
}

TEST(S3PosixForms, WhatIsWrittenIsReadAgain)
{
    std::mt19937_64 random(53); // NOLINT(cert-msc32-c,cert-msc51-cpp): the same cases in each run

    for (int i = 0; i < 10000; i++) {
        gfs_ufs_access written = Mounted::ModeAndOwner(
            random() % 010000, 1 + static_cast<uint32_t>(random() % (UINT32_MAX - 1)),
            random() % 3);
        gfsi_ufs_posix read = {};

        written.has_mtime = true;
        written.mtime_ms = static_cast<int64_t>(random() % (i % 2 ? 4000 : 4000000000000)) - 2000;
        written.mtime_ns = i % 3 == 0 ? 0 : random() % 1000000;
        for (auto field :
             {GFSI_UFS_POSIX_MODE, GFSI_UFS_POSIX_UID, GFSI_UFS_POSIX_GID, GFSI_UFS_POSIX_MTIME}) {
            char line[GFSI_UFS_POSIX_LINE_MAX];

            ASSERT_TRUE(gfsi_ufs_posix_line(&written, field, line));
            char *colon = strchr(line, ':');
            *colon = '\0';
            gfsi_ufs_posix_take(&read, line, colon + 2);
        }
        const gfs_ufs_access &a = read.access;
        ASSERT_EQ(
            std::tie(written.mode, written.uid, written.gid, written.mtime_ms, written.mtime_ns),
            std::tie(a.mode, a.uid, a.gid, a.mtime_ms, a.mtime_ns));
    }
}

class S3Posix : public MockBucket
{
  protected:
    // Fields of an order, each with a comma behind it.
    static std::string Objects(const std::string &prefix, int n, const std::string &headers = "")
    {
        std::string all;

        for (int i = 0; i < n; i++) {
            all += "'" + prefix + std::to_string(i) + "': {'body': 'some bytes', 'headers': {" +
                   headers + "}}, ";
        }
        return all;
    }

    void BeginWith(const std::string &objects, const Texts &properties = {})
    {
        Begin("aws", "'objects': {" + objects + "'gone': null}", "", properties);
    }

    // "->TARGET" or the mode, of the entries that have either.
    Texts List(const char *path)
    {
        gfs_ufs_pages pages = {};
        gfs_ufs_listing *listing = nullptr;
        Texts found;

        pages.lacks_metadata = [](void *, const char *, const gfs_ufs_stat *) { return true; };
        EXPECT_EQ(0, gfs_ufs_list_pages(ufs_, path, &pages, &listing, &err_)) << err_.text;
        for (size_t i = 0; listing != nullptr && i < gfs_ufs_listing_count(listing); i++) {
            const gfs_ufs_entry *entry = gfs_ufs_listing_at(listing, i);

            if (entry->stat.link || entry->stat.stored.has_mode) {
                found[entry->name] = entry->stat.link ? std::string("->") + entry->link
                                                      : std::to_string(entry->stat.stored.mode);
            }
        }
        gfs_ufs_listing_free(listing);
        return found;
    }

    static constexpr const char *kMode = "'x-amz-meta-mode': '32769'"; // 0001
    static constexpr const char *kLink =
        "'d/link': {'body': 'to', 'headers': {'x-amz-meta-mode': '41471'}}, ";
};

TEST_F(S3Posix, ALongDirectoryOfPlainObjectsCostsASample)
{
    BeginWith(Objects("d/", 3000));

    EXPECT_EQ(Texts{}, List("d"));
    EXPECT_EQ(3 * (16 + 10), State().Count("HeadObject"));
}

TEST_F(S3Posix, ManyDirectoriesShareTheMountsCredit)
{
    std::string objects;

    for (int i = 0; i < 100; i++) {
        objects += Objects("d" + std::to_string(i) + "/", 20);
    }
    BeginWith(objects);
    for (int i = 0; i < 100; i++) {
        List(("d" + std::to_string(i)).c_str());
    }
    EXPECT_LE(State().Count("HeadObject"), 128 + 100 + 2000 / 100);
}

TEST_F(S3Posix, TheTimeThatRcloneGivesEveryObjectIsNoReasonToAskAll)
{
    BeginWith(Objects("d/", 2000, "'x-amz-meta-mtime': '1500000000.5'"));

    List("d");
    EXPECT_LE(State().Count("HeadObject"), 128 + 2 + 2000 / 100);
}

TEST_F(S3Posix, AllObjectsOfATreeWithModesAreAsked)
{
    BeginWith(Objects("d/", 1100, kMode));

    EXPECT_EQ(1100u, List("d").size());
}

TEST_F(S3Posix, AMarkerWithAttributesFindsAnOldLargeFileAmongOthers)
{
    BeginWith(std::string("'d/mine': {'body': 'more bytes than the others', 'headers': {") + kMode +
              "}}, 'd/': {'body': '', 'headers': {'x-amz-meta-mtime': '5'}}, " +
              Objects("d/", 1200));

    EXPECT_EQ((Texts{{"mine", "1"}}), List("d"));
}

TEST_F(S3Posix, OneLinkAmongManyObjectsIsFoundAtABoundedCost)
{
    BeginWith(Objects("d/z", 3000) + kLink);

    EXPECT_EQ((Texts{{"link", "->to"}}), List("d"));
    EXPECT_LE(State().Count("HeadObject"), 256 + 4 * 26);
}

TEST_F(S3Posix, ThePropertyAsksAllOrNone)
{
    const std::string objects = Objects("d/", 200) + kLink + "'d/r.rclonelink': {'body': 'x'}, ";

    BeginWith(Objects("d/", 200), {{"goosefs.underfs.s3.read.attributes", "always"}});
    List("d");
    EXPECT_EQ(200, State().Count("HeadObject"));

    BeginWith(objects, {{"goosefs.underfs.s3.read.attributes", "never"}});
    EXPECT_EQ(Texts{}, List("d"));
    EXPECT_EQ(1u, State().requests.size());

    BeginWith(objects);
    EXPECT_EQ((Texts{{"link", "->to"}, {"r", "->x"}}), List("d"));
}

TEST_F(S3Posix, AFileThatOnlyHasTheNameOfALinkOfRcloneStaysAFile)
{
    BeginWith(std::string("'d/f.rclonelink': {'body': 'x', 'headers': {") + kMode + "}}, ");

    EXPECT_EQ((Texts{{"f.rclonelink", "1"}}), List("d"));
}

TEST_F(S3Posix, AStoreThatFailsEndsTheListingRatherThanShowALinkAsAFile)
{
    gfs_ufs_pages pages = {};
    gfs_ufs_listing *listing = nullptr;

    pages.lacks_metadata = [](void *, const char *, const gfs_ufs_stat *) { return true; };
    for (const char *operation : {"HeadObject", "GetObject"}) {
        BeginWith(kLink);
        Order(std::string("'faults': [{'operation': '") + operation + "', 'status': 500}]");
        EXPECT_EQ(GFS_EUNAVAIL, gfs_ufs_list_pages(ufs_, "d", &pages, &listing, &err_));
    }
}

TEST_F(S3Posix, AChangeOfTheModeKeepsBytesTagsAndOtherMetadataAtAnySize)
{
    for (const char *content : {"'body': 'firstlast'", kLarge}) {
        Begin("aws",
              std::string("'objects': {'f': {") + content +
                  ", 'tags': 'a=b', 'headers': {'content-type': 'a/b', 'x-amz-meta-x': 'y', "
                  "'x-amz-meta-mtime': '5', 'x-amz-meta-goog-reserved-posix-mode': '600'}}}");

        ASSERT_EQ(0, SetAccess("f", ModeAndOwner(0750))) << err_.text;

        BucketState state = State();
        EXPECT_EQ("f=firstlast ", state.Contents()) << "no scratch object stays";
        EXPECT_EQ((Texts{{"a", "b"}}), state.objects["f"].tags);
        state.objects["f"].headers.erase("x-amz-storage-class");
        EXPECT_EQ((Texts{{"content-type", "a/b"},
                         {"x-amz-meta-mode", "33256"},
                         {"x-amz-meta-mtime", "5"},
                         {"x-amz-meta-x", "y"}}),
                  state.objects["f"].headers);
    }
}

TEST_F(S3Posix, AStoreThatIgnoresTheRangesOfPartsKeepsALargeObjectWhole)
{
    Begin("aws", std::string("'set': {'part_copy': 'whole'}, 'objects': {'f': {") + kLarge + "}}");

    ASSERT_EQ(0, SetAccess("f", ModeAndOwner(0750))) << err_.text;
    EXPECT_EQ("f=firstlast ", State().Contents());
}

TEST_F(S3Posix, ACopyOfTheWrongLengthIsDeleted)
{
    const gfs_ufs_target to = {"to", GFS_UFS_NO_OBJECT, nullptr, nullptr, nullptr};

    // Without a list of the parts, nothing shows that each has the whole source.
    Begin("aws", std::string("'set': {'part_copy': 'whole'}, 'objects': {'f': {") + kLarge + "}}");
    Order("'faults': [{'operation': 'ListParts', 'status': 403, 'times': -1}]");

    EXPECT_EQ(GFS_EUNAVAIL, gfs_ufs_copy_to(ufs_, "f", nullptr, &to, nullptr, &err_));
    EXPECT_TRUE(std::string(err_.text).contains("bytes instead of 2147483657")) << err_.text;
    EXPECT_EQ("f=firstlast ", State().Contents());
}

TEST_F(S3Posix, AChangeOfTheModeLeavesAnotherWritersVersionAlone)
{
    BeginWith(Objects("f", 1));

    EXPECT_EQ(GFS_ECHANGED, SetAccess("f0", ModeAndOwner(0750), "\"other\""));
    EXPECT_EQ(0u, State().objects["f0"].headers.count("x-amz-meta-mode"));
}

TEST_F(S3Posix, AStoreThatTakesACopyForAPutNeverGetsOneForARealObject)
{
    Begin("aws",
          "'set': {'copy_source_ignored': true}, 'objects': {'f': {'body': 'the only copy'}}");

    EXPECT_NE(0, SetAccess("f", ModeAndOwner(0750)));
    EXPECT_EQ(GFS_EUNSUPPORTED, SetAccess("f", ModeAndOwner(0750)));
    EXPECT_EQ("f=the only copy ", State().Contents());
}

TEST_F(S3Posix, AProbeDeletesWhatThatOfAnotherProcessHasLeft)
{
    BeginWith(Objects("a/f", 1) + Objects("b/f", 1));
    Order(
        "'faults': [{'operation': 'DeleteObject', 'applied': false, 'status': 403, 'times': -1}]");
    ASSERT_EQ(0, SetAccess("a/f0", ModeAndOwner(0750))) << err_.text;
    ASSERT_EQ(3u, State().objects.size());

    Order("'faults': []");
    Open("s3://data/", {{"goosefs.underfs.s3.endpoint", Endpoint()},
                        {"fs.s3a.access.key", "testkey"},
                        {"fs.s3a.secret.key", "testsecret"}});
    ASSERT_EQ(0, SetAccess("b/f0", ModeAndOwner(0750))) << err_.text;
    EXPECT_EQ(2u, State().objects.size()) << State().Contents();
}

TEST_F(S3Posix, AKeyThatMayNotWriteToTheRootProbesBesideTheObject)
{
    BeginWith(Objects("d/f", 1));
    Order("'faults': [{'operation': 'PutObject', 'applied': false, 'status': 403, 'times': 1}]");

    ASSERT_EQ(0, SetAccess("d/f0", ModeAndOwner(0750))) << err_.text;
    EXPECT_EQ("33256", State().objects["d/f0"].headers["x-amz-meta-mode"]);
    EXPECT_EQ(1u, State().objects.size()) << State().Contents();
}

TEST_F(S3Posix, AStoreThatNeverConfirmsSuchACopyIsNotAskedForEver)
{
    BeginWith(Objects("f", 1));
    Order("'faults': [{'operation': 'CopyObject', 'status': 200, 'body': '', 'times': 100}]");

    EXPECT_EQ(GFS_EUNSUPPORTED, SetAccess("f0", ModeAndOwner(0750))) << err_.text;
}

TEST_F(S3Posix, NewBytesDropWhatWasSaidOfTheOldOnes)
{
    BeginWith("'f': {'body': 'to', 'headers': {'x-amz-meta-mode': '41471', 'x-amz-meta-uid': '5', "
              "'x-amz-meta-mtime': '5', 'x-amz-meta-md5chksum': 'abc', "
              "'x-amz-meta-gcsfuse_symlink_target': 'to'}}, ");

    ASSERT_EQ(0, Put("f", "a file", nullptr)) << err_.text;

    Texts headers = State().objects["f"].headers;
    for (const char *name : {"mode", "mtime", "md5chksum", "gcsfuse_symlink_target"}) {
        EXPECT_EQ(0u, headers.count(std::string("x-amz-meta-") + name)) << name;
    }
    EXPECT_EQ("5", headers["x-amz-meta-uid"]);
}

} // namespace
