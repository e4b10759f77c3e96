// Deletes of many objects: what they cost on each kind of store, and that no other writer's object goes with them.
#include <gfs/ufs/bulk.h>

#include "mock_bucket.h"

namespace
{

using Names = std::vector<std::string>;

const char kOldETag[] = "\"149603e6c03516362a8da23f624db945\"";

class S3Delete : public MockBucket
{
  protected:
    static void Add(const Names &names)
    {
        std::string objects;

        for (const std::string &name : names) {
            objects += (objects.empty() ? "'" : ", '") + name + "': {'body': 'old'}";
        }
        Order("'objects': {" + objects + "}");
    }

    // Returns the names that are left to the caller.
    Names Delete(const Names &names, bool (*may_delete)(void *) = nullptr)
    {
        std::vector<gfs_ufs_deletion> items;
        Names left;

        for (const std::string &name : names) {
            items.push_back({name.c_str(), kOldETag, false});
        }

        const gfs_ufs_deletions list = {items.data(), items.size(), may_delete, nullptr};

        rc_ = gfs_ufs_delete_many(ufs_, &list, &err_);
        for (const gfs_ufs_deletion &item : items) {
            if (!item.deleted) {
                left.push_back(item.path);
            }
        }
        return left;
    }

    // A mount that has learned how its store deletes.
    void Learned(const std::string &profile, const std::string &fields = "")
    {
        Begin(profile, fields);
        Add({"x", "y"});
        ASSERT_EQ(Names{}, Delete({"x", "y"})) << err_.text;
        ASSERT_EQ("", State().Contents());
    }

    int rc_ = 0;
};

TEST_F(S3Delete, AStoreThatComparesETagsGetsOneRequestForHundredsOfKeys)
{
    Names names;

    for (int i = 0; i < 300; i++) {
        names.push_back("d/" + std::to_string(i));
    }
    Learned("aws");
    EXPECT_EQ("yes", Ability("batch delete with ETags"));
    Add(names);
    EXPECT_EQ(Names{}, Delete(names)) << err_.text;
    EXPECT_EQ("", State().Contents());
    EXPECT_EQ(2u, State().requests.size());
}

TEST_F(S3Delete, AStoreThatIgnoresETagsGetsAHeadForEachKey)
{
    Learned("cos");
    EXPECT_EQ("yes", Ability("batch delete"));
    EXPECT_EQ("no", Ability("batch delete with ETags"));
    Add({"a", "b"});
    EXPECT_EQ(Names{}, Delete({"a", "b"})) << err_.text;
    EXPECT_EQ(2, State().Count("HeadObject"));
    EXPECT_EQ(1, State().Count("DeleteObjects"));
    EXPECT_EQ(3u, State().requests.size());
}

TEST_F(S3Delete, BatchesAreNotUsedWhereTheyFailOrProtectLessThanSingleDeletes)
{
    for (const char *set : {"'batch_conditions': 'ignore'", "'batch_conditions': 'refuse'",
                            "'batch_delete': false", "'deny': ['DeleteObjects']"}) {
        SCOPED_TRACE(set);
        Learned("aws", std::string("'set': {") + set + "}");
        EXPECT_EQ("no", Ability("batch delete"));
        Add({"a", "b", "c"});
        Order("'faults': [{'operation': 'DeleteObject', 'objects': {'a': {'body': 'theirs'}}}]");
        EXPECT_EQ(Names{"a"}, Delete({"a", "b", "c"})) << err_.text;
        EXPECT_EQ("a=theirs ", State().Contents());
        EXPECT_EQ(0, State().Count("DeleteObjects"));
    }
}

TEST_F(S3Delete, ChangedAndMissingObjectsAreLeftToTheCaller)
{
    for (const char *profile : {"aws", "cos", "gcs", "r2", "ceph", "rclone"}) {
        SCOPED_TRACE(profile);
        Begin(profile, "'objects': {'a': {'body': 'theirs'}, 'f': {'body': 'theirs'}}");
        Add({"b", "c", "d", "g"});
        EXPECT_EQ((Names{"a", "e", "f"}), Delete({"a", "b", "c", "d", "e", "f", "g"})) << err_.text;
        EXPECT_EQ("a=theirs f=theirs ", State().Contents());
    }
}

TEST_F(S3Delete, OnlyAnUncontradictedResultForTheKeyCounts)
{
    Learned("aws");
    Add({"a", "b", "c", "d"});
    Order("'faults': [{'applied': false, 'status': 200, 'body': '<DeleteResult>"
          "<Deleted><Key>a</Key></Deleted><Deleted><Key>other</Key></Deleted>"
          "<Error><Key>b</Key><Code>InternalError</Code></Error><Deleted><Key>b</Key></Deleted>"
          "<Deleted><Key>c</Key><Code>AccessDenied</Code></Deleted><Deleted/></DeleteResult>'}]");
    EXPECT_EQ((Names{"b", "c", "d"}), Delete({"a", "b", "c", "d"}));
}

TEST_F(S3Delete, KeysAreEscapedAndAmbiguousOnesAreLeftOut)
{
    const Names names = {"<a>&amp;", "ü x", " a", "a ", "a%20", "a+b"};

    Learned("aws");
    Add(names);
    EXPECT_EQ(Names(names.begin() + 2, names.end()), Delete(names)) << err_.text;
    EXPECT_EQ(4u, State().objects.size());
}

TEST_F(S3Delete, NothingIsDeletedWithoutTheCallersLastWord)
{
    for (const char *profile : {"aws", "cos", "gcs"}) {
        SCOPED_TRACE(profile);
        Learned(profile);
        Add({"a", "b"});
        EXPECT_EQ((Names{"a", "b"}), Delete({"a", "b"}, [](void *) { return false; }));
        EXPECT_EQ(GFS_EABORTED, rc_);
        EXPECT_EQ("a=old b=old ", State().Contents());
    }
}

} // namespace
