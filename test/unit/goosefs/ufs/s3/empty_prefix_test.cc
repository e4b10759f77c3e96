// Stores that list prefixes without objects, and the cost of that for other stores.
#include <set>

#include "mock_bucket.h"

namespace
{

using Names = std::set<std::string>;

class S3EmptyPrefixes : public MockBucket
{
  protected:
    void BeginVersioned(const Names &deleted, const Names &live = {})
    {
        Begin("seaweedfs", "'set': {'versioned': true}");
        Set(live, "{}");
        Set(deleted, "{}");
        Set(deleted, "null");
    }

    static void Set(const Names &keys, const char *value)
    {
        std::string fields;

        for (const std::string &key : keys) {
            fields += (fields.empty() ? "'" : ", '") + key + "': " + value;
        }
        Order("'objects': {" + fields + "}");
    }

    static Names Numbered(const std::string &prefix, int n)
    {
        Names keys;

        for (int i = 0; i < n; i++) {
            keys.insert(prefix + std::to_string(i) + "/f");
        }
        return keys;
    }

    // As the masters list. Requests are counted anew.
    Names Listed(const char *path, gfs_ufs_listing_kind kind, Names known = {})
    {
        gfs_ufs_listing *listing = nullptr;
        gfs_ufs_pages pages{};
        Names names;

        pages.lacks_metadata = [](void *arg, const char *name, const gfs_ufs_stat *) {
            return static_cast<Names *>(arg)->count(name) == 0;
        };
        pages.arg = &known;
        pages.kind = kind;
        Order("");
        if (const int rc = gfs_ufs_list_pages(ufs_, path, &pages, &listing, &err_); rc < 0) {
            return {gfs_err_name(rc)};
        }
        for (size_t i = 0; i < gfs_ufs_listing_count(listing); i++) {
            const gfs_ufs_entry *entry = gfs_ufs_listing_at(listing, i);

            names.insert(std::string(entry->name) +
                         (entry->stat.type == GFS_UFS_FILE ? " (file)" : ""));
        }
        gfs_ufs_listing_free(listing);
        return names;
    }

    static int Listings()
    {
        return State().Count("ListObjects");
    }
};

TEST_F(S3EmptyPrefixes, ADeletedTreeDoesNotComeBack)
{
    BeginVersioned({"flat/f", "deep/a/b/f", "half/a/f"}, {"half/b/f", "marked/a/"});
    EXPECT_EQ((Names{"half", "marked"}), Listed("", GFS_UFS_LISTING_PERIODIC));
    EXPECT_EQ(GFS_ENOENT, Stat("deep"));
    EXPECT_EQ(0, Stat("half"));
}

TEST_F(S3EmptyPrefixes, ATreeThatWasShownOpensAsEmptyAndThenGoes)
{
    BeginVersioned({"d/a/f"});
    ASSERT_EQ(Names{"d"}, Listed("", GFS_UFS_LISTING_FIRST));
    ASSERT_EQ(Names{"a"}, Listed("d", GFS_UFS_LISTING_FIRST));
    EXPECT_EQ(Names{}, Listed("d/a", GFS_UFS_LISTING_FIRST));
    EXPECT_EQ(Names{}, Listed("d", GFS_UFS_LISTING_PERIODIC, {"a"}));
    EXPECT_EQ(Names{}, Listed("", GFS_UFS_LISTING_PERIODIC, {"d"}));
    EXPECT_EQ(Names{"NOENT"}, Listed("never", GFS_UFS_LISTING_FIRST));
}

TEST_F(S3EmptyPrefixes, APrefixThatAnswersAHeadIsNoFile)
{
    BeginVersioned({"d/f"});
    Order("'faults': [{'operation': 'HeadObject', 'status': 200, 'applied': false, 'headers': "
          "{'Last-Modified': 'Thu, 31 Dec 2026 12:00:00 GMT'}}]");
    EXPECT_EQ(GFS_ENOENT, Stat("d"));
}

TEST_F(S3EmptyPrefixes, ADeletedDirectoryHidesNoFileOfItsName)
{
    for (gfs_ufs_listing_kind kind : {GFS_UFS_LISTING_FIRST, GFS_UFS_LISTING_EXACT}) {
        BeginVersioned({"d/a/f"});
        Set({"d"}, "{'body': 'bytes'}");
        EXPECT_EQ(Names{"d (file)"}, Listed("", kind));
    }
}

TEST_F(S3EmptyPrefixes, OnlyADirectoryWithEntriesHidesAFile)
{
    Begin("aws");
    Set({"a", "b", "c"}, "{'body': 'bytes'}");
    Set({"a/", "b/", "b/f", "c/d/"}, "{}");
    EXPECT_EQ((Names{"a (file)", "b", "c"}), Listed("", GFS_UFS_LISTING_FIRST));
}

TEST_F(S3EmptyPrefixes, AnExactListingChecksEveryPrefixOrFails)
{
    BeginVersioned({"z/f"}, Numbered("d", 20));
    EXPECT_EQ(20u, Listed("", GFS_UFS_LISTING_EXACT).size());
    Order("'faults': [{'operation': 'ListObjects', 'status': 403, 'skip': 1}]");
    EXPECT_EQ(Names{"PERM"}, Listed("", GFS_UFS_LISTING_EXACT));
}

TEST_F(S3EmptyPrefixes, ADeleteDuringAListingTeachesNothing)
{
    Begin("aws", "'objects': {'d/f': {}}");
    Order("'faults': [{'operation': 'ListObjects', 'skip': 1, 'objects': {'d/f': null}}]");
    EXPECT_EQ(Names{}, Listed("", GFS_UFS_LISTING_PERIODIC));
    EXPECT_EQ("unknown", Ability("directories end with their last object"));
}

TEST_F(S3EmptyPrefixes, PeriodicListingsRecheckInTurns)
{
    BeginVersioned(Numbered("d", 96));
    ASSERT_EQ(Names{}, Listed("", GFS_UFS_LISTING_PERIODIC));
    ASSERT_EQ(Names{}, Listed("", GFS_UFS_LISTING_PERIODIC));
    EXPECT_EQ(1 + 32, Listings());

    Set(Numbered("d", 96), "{}");
    Names known;
    for (size_t expected : {32u, 64u, 96u}) {
        known = Listed("", GFS_UFS_LISTING_PERIODIC, known);
        EXPECT_EQ(expected, known.size());
    }
}

TEST_F(S3EmptyPrefixes, NoKnownDirectoryAndNoFullListingReliesOnMemory)
{
    Names all;

    for (gfs_ufs_listing_kind kind : {GFS_UFS_LISTING_REPEATED, GFS_UFS_LISTING_PERIODIC}) {
        BeginVersioned(Numbered("d", 50));
        ASSERT_EQ(Names{}, Listed("", GFS_UFS_LISTING_PERIODIC));
        Set(Numbered("d", 50), "{}");
        all = Listed("", kind, all);
        EXPECT_EQ(50u, all.size());
    }
}

TEST_F(S3EmptyPrefixes, OtherStoresPayForASampleOfNewDirectories)
{
    Begin("aws");
    Set(Numbered("d", 50), "{}");
    const Names all = Listed("", GFS_UFS_LISTING_FIRST);
    EXPECT_EQ(1, Listings());
    EXPECT_EQ(all, Listed("", GFS_UFS_LISTING_PERIODIC, all));
    EXPECT_EQ(1, Listings());
    EXPECT_EQ(all, Listed("", GFS_UFS_LISTING_PERIODIC));
    EXPECT_EQ(1 + 16, Listings());
}

TEST_F(S3EmptyPrefixes, ARefusedCheckHidesNothing)
{
    for (const char *skip : {"1", "2"}) {
        BeginVersioned({}, {"d/a/f"});
        Order(std::string("'faults': [{'operation': 'ListObjects', 'status': 403, 'skip': ") +
              skip + "}]");
        EXPECT_EQ(Names{"d"}, Listed("", GFS_UFS_LISTING_PERIODIC));
    }
}

TEST_F(S3EmptyPrefixes, AnOutageDuringACheckHidesNothingForGood)
{
    const char *outage =
        "'faults': [{'operation': 'ListObjects', 'status': 503, 'skip': 1, 'times': -1}]";

    BeginVersioned({"d/f"});
    ASSERT_EQ(Names{}, Listed("", GFS_UFS_LISTING_PERIODIC));
    Set({"d/f"}, "{}");
    Order(outage);
    EXPECT_EQ(Names{"d"}, Listed("", GFS_UFS_LISTING_REPEATED));

    BeginVersioned({"d/f"});
    Set({"d"}, "{'body': 'bytes'}");
    Order(outage);
    EXPECT_EQ(Names{"UNAVAIL"}, Listed("", GFS_UFS_LISTING_REPEATED));
}

TEST_F(S3EmptyPrefixes, ADirectoryIsRemovedIfThePolicyDemandsADelimiter)
{
    BeginVersioned({"d/f"}, {"e/"});
    ASSERT_EQ(0, gfs_ufs_remove_directory(ufs_, "d", &err_)) << err_.text;
    Order("'faults': [{'operation': 'ListObjects', 'status': 403}]");
    EXPECT_EQ(0, gfs_ufs_remove_directory(ufs_, "e", &err_)) << err_.text;
    EXPECT_EQ("", State().Contents());
}

TEST_F(S3EmptyPrefixes, ADirectoryWithManyDeletedOnesIsRemovedInAFewRequests)
{
    BeginVersioned(Numbered("d/", 1100), {"d/", "d/z/f"});
    EXPECT_EQ(GFS_ENOTEMPTY, gfs_ufs_remove_directory(ufs_, "d", &err_)) << err_.text;
    EXPECT_LT(State().requests.size(), 10u);
    Set({"d/z/f"}, "null");
    EXPECT_EQ(0, gfs_ufs_remove_directory(ufs_, "d", &err_)) << err_.text;
    EXPECT_EQ("", State().Contents());
    EXPECT_EQ(2u, State().requests.size());
}

TEST_F(S3EmptyPrefixes, AModeGoesToThePlaceholderThatIsRead)
{
    Begin("aws", "'objects': {'e/': {}, 'd/.goosefs-new-directory': {'headers': "
                 "{'x-amz-meta-mode': '16877'}}}");
    Listed("d", GFS_UFS_LISTING_FIRST);
    for (const char *path : {"d", "e"}) {
        gfs_ufs_access access = ModeAndOwner(0700), stored{};

        access.type = S_IFDIR;
        ASSERT_EQ(0, SetAccess(path, access)) << err_.text;
        ASSERT_EQ(0, gfs_ufs_directory_access(ufs_, path, &stored, &err_)) << err_.text;
        EXPECT_EQ(0700u, stored.mode) << path;
    }
    EXPECT_EQ("d/.goosefs-new-directory= e/= ", State().Contents());
}

} // namespace
