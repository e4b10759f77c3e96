// Copies whose caller checks the targets by listings: what they cost, and that no other writer's object is replaced.
#include <gfs/ufs/bulk.h>

#include "mock_bucket.h"

namespace
{

const std::string kSource = "'objects': {'f': {'body': 'old'}}";
const int kProbed = 100; // the copy that is repeated, counted from the second

class S3ManyCopies : public MockBucket
{
  protected:
    int CopyTo(const std::string &path)
    {
        const gfs_ufs_target to = {path.c_str(), GFS_UFS_NO_OBJECT, nullptr, nullptr, nullptr};

        return gfs_ufs_copy_checked(ufs_, "f", nullptr, &to, GFS_UFS_COPY_CHECKED_AFTER, version_,
                                    &err_);
    }

    // A mount whose next copy is the probe.
    void BeforeProbe(const std::string &profile, const std::string &set = "")
    {
        Begin(profile, kSource + ", 'set': {" + set + "}");
        for (int i = 0; i < kProbed; i++) {
            ASSERT_EQ(0, CopyTo("d/" + std::to_string(i))) << err_.text;
        }
        Order("");
    }

    // "name name/ ", or the name of the error.
    std::string ListAfter(const char *after, size_t max)
    {
        gfs_ufs_listing *rows = nullptr;
        const int rc = gfs_ufs_list_after(ufs_, "d", after, max, &rows, &err_);
        std::string names = rc < 0 ? gfs_err_name(rc) : "";

        for (size_t i = 0; rc == 0 && i < gfs_ufs_listing_count(rows); i++) {
            const gfs_ufs_entry *row = gfs_ufs_listing_at(rows, i);

            names += row->name + std::string(row->stat.type == GFS_UFS_DIRECTORY ? "/ " : " ");
        }
        gfs_ufs_listing_free(rows);
        return names;
    }
};

TEST_F(S3ManyCopies, AStoreThatEnforcesTheConditionGetsTwoRequestsForACopy)
{
    BeforeProbe("aws");
    ASSERT_EQ(0, CopyTo("probed")) << err_.text;
    EXPECT_EQ("yes", Ability("copy with If-None-Match"));

    Order("'objects': {'taken': {'body': 'theirs'}}");
    ASSERT_EQ(0, CopyTo("g")) << err_.text;
    EXPECT_EQ(2u, State().requests.size());
    EXPECT_EQ(GFS_EEXIST, CopyTo("taken"));
    EXPECT_EQ("theirs", State().objects["taken"].body);
}

TEST_F(S3ManyCopies, OnOtherStoresAHeadProtectsTheTarget)
{
    for (const char *profile : {"versitygw", "cos", "oss"}) {
        SCOPED_TRACE(profile);
        BeforeProbe(profile);
        ASSERT_EQ(0, CopyTo("probed")) << err_.text;
        EXPECT_EQ("old", State().objects["probed"].body);
        EXPECT_NE("yes", Ability("copy with If-None-Match"));

        Order("'objects': {'taken': {'body': 'theirs'}}");
        EXPECT_EQ(GFS_EEXIST, CopyTo("taken"));
        EXPECT_EQ(0, State().Count("CopyObject"));
    }
}

TEST_F(S3ManyCopies, AProbeThatIsRefusedForItsSourceProvesNothing)
{
    BeforeProbe("versitygw");
    Order("'faults': [{'operation': 'CopyObject', 'skip': 1, 'objects': {'f': {'body': 'new'}}}]");

    ASSERT_EQ(0, CopyTo("probed")) << err_.text;
    EXPECT_EQ(2, State().Count("CopyObject"));
    EXPECT_EQ("accepted", Ability("copy with If-None-Match"));
}

TEST_F(S3ManyCopies, AProbeThatCopiesAgainGivesTheNewVersion)
{
    BeforeProbe("versitygw", "'random_etags': true");
    ASSERT_EQ(0, CopyTo("probed")) << err_.text;
    EXPECT_EQ(2, State().Count("CopyObject"));

    const std::string reported = version_;

    EXPECT_EQ(Version("probed"), reported);
}

TEST_F(S3ManyCopies, ACopyWithAnotherVersionThanItsSourceIsConfirmedAtOnce)
{
    Begin("aws", kSource + ", 'faults': [{'operation': 'CopyObject', 'applied': false, "
                           "'status': 200, 'body': "
                           "'<CopyObjectResult><ETag>0123</ETag></CopyObjectResult>'}]");

    EXPECT_EQ(GFS_EUNAVAIL, CopyTo("g"));
    EXPECT_TRUE(std::string(err_.text).contains("does not have that object")) << err_.text;
}

TEST_F(S3ManyCopies, AListingBeginsBehindANameAndHasALimit)
{
    Begin("aws", "'set': {'page_keys': 2}, 'objects': {'d/a': {}, 'd/b +': {}, 'd/c/x': {}, "
                 "'d/d': {}, 'd/e': {}, 'e': {}}");

    EXPECT_EQ("a b + c/ d e ", ListAfter("", 5));
    EXPECT_EQ("c/ d e ", ListAfter("b +", 3));
    EXPECT_EQ("", ListAfter("e", 3));
    EXPECT_EQ(gfs_err_name(GFS_ERANGE), ListAfter("", 4));
}

} // namespace
