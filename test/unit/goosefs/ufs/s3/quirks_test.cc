// Stores that lack something, or do it their own way.
#include "mock_bucket.h"

namespace
{

class S3Quirks : public MockBucket
{
};

const std::string kOld = "'objects': {'f': {'body': 'old'}}";

// The next request of this operation finds that another writer was faster.
std::string Race(const std::string &operation, const std::string &key)
{
    return "'faults': [{'operation': '" + operation + "', 'objects': {'" + key +
           "': {'body': 'theirs'}}}]";
}

TEST_F(S3Quirks, NoRequestIsLabelledAsAWebForm)
{
    Begin("aws");
    ASSERT_EQ(0, Upload("f", "large", GFS_UFS_NO_OBJECT)) << err_.text;
    ASSERT_EQ(0, gfs_ufs_make_directory(ufs_, "d", &err_)) << err_.text;
    ASSERT_EQ(0, Rename("f", "g")) << err_.text;
    for (auto &request : State().requests) {
        EXPECT_EQ(std::string::npos, request.headers["content-type"].find("form"))
            << request.operation;
    }
}

TEST_F(S3Quirks, CephGetsETagsWithoutQuotesAndStillComparesThem)
{
    Begin("ceph", kOld);
    ASSERT_EQ(0, Put("f", "new", Version("f").c_str())) << err_.text;
    EXPECT_EQ("no", Ability("quoted ETags in conditions"));

    Order("");
    ASSERT_EQ(0, Put("f", "newer", Version("f").c_str(), "w2")) << err_.text;
    EXPECT_EQ(1, State().Count("PutObject"));

    Order(Race("PutObject", "f"));
    EXPECT_EQ(GFS_ECHANGED, Put("f", "newest", Version("f").c_str(), "w3"));
    EXPECT_EQ("f=theirs ", State().Contents());
}

TEST_F(S3Quirks, AWriterWhoComesBetweenIsNotOverwritten)
{
    for (const char *profile : {"aws", "cos", "oss"}) {
        SCOPED_TRACE(profile);
        Begin(profile, kOld);
        ASSERT_EQ(0, Put("learn", "1", GFS_UFS_NO_OBJECT)) << err_.text;
        ASSERT_EQ(0, Upload("learn2", "2", GFS_UFS_NO_OBJECT)) << err_.text;
        ASSERT_EQ(0, Copy("f", "learn3", GFS_UFS_NO_OBJECT)) << err_.text;

        Order(Race("PutObject", "a"));
        EXPECT_EQ(GFS_EEXIST, Put("a", "ours", GFS_UFS_NO_OBJECT)) << err_.text;
        EXPECT_EQ(1, State().Count("PutObject"));
        Order(Race("CompleteMultipartUpload", "b"));
        EXPECT_EQ(GFS_EEXIST, Upload("b", "ours", GFS_UFS_NO_OBJECT)) << err_.text;
        Order(Race("CopyObject", "c"));
        EXPECT_EQ(GFS_EEXIST, Copy("f", "c", GFS_UFS_NO_OBJECT)) << err_.text;
        EXPECT_EQ(0u, State().Contents().find("a=theirs b=theirs c=theirs "));
    }
}

TEST_F(S3Quirks, NewObjectsNeedNoHeadOnceTheStoreHasEnforcedTheCondition)
{
    for (const auto &[profile, heads] : {std::pair{"aws", 0}, {"cos", 1}, {"gcs", 1}}) {
        SCOPED_TRACE(profile);
        Begin(profile, kOld);
        for (int i = 0; i < 100; i++) {
            const std::string name = "n" + std::to_string(i);

            ASSERT_EQ(0, Put(name.c_str(), name, GFS_UFS_NO_OBJECT)) << err_.text;
        }
        EXPECT_EQ(std::string(version_), Version("n99"));
        EXPECT_EQ(101, State().Count("PutObject"));

        Order("");
        ASSERT_EQ(0, Put("last", "1", GFS_UFS_NO_OBJECT)) << err_.text;
        EXPECT_EQ(heads, State().Count("HeadObject"));
        EXPECT_EQ(1, State().Count("PutObject"));
        EXPECT_EQ(0, Put("last", "1", GFS_UFS_NO_OBJECT)) << "the repeat: " << err_.text;
        EXPECT_EQ(GFS_EEXIST, Put("f", "ours", GFS_UFS_NO_OBJECT));
        EXPECT_EQ("old", State().objects["f"].body);
    }
}

TEST_F(S3Quirks, AnOddRefusalDoesNotDropTheCondition)
{
    for (const char *refusal : {"409, 'body': '<Error><Code>OperationAborted</Code></Error>'",
                                "400, 'body': '<Error><Code>InvalidRequest</Code></Error>'", "409",
                                "400", "423", "501"}) {
        SCOPED_TRACE(refusal);
        Begin("aws", std::string("'faults': [{'operation': 'PutObject', 'applied': false, "
                                 "'status': ") +
                         refusal +
                         "}, {'operation': 'PutObject', 'objects': {'f': {'body': 'theirs'}}}]");
        EXPECT_GT(0, Put("f", "ours", GFS_UFS_NO_OBJECT));
        EXPECT_EQ(GFS_EEXIST, Put("f", "ours", GFS_UFS_NO_OBJECT));
        EXPECT_EQ("f=theirs ", State().Contents());
    }
}

TEST_F(S3Quirks, AConditionThatTheStoreHasTakenIsNeverDropped)
{
    Begin("aws");
    ASSERT_EQ(0, Put("f", "ours", GFS_UFS_NO_OBJECT)) << err_.text;
    Order("'set': {'put_conditions': 'refuse'}");
    EXPECT_EQ(GFS_EUNSUPPORTED, Put("g", "ours", GFS_UFS_NO_OBJECT));
    EXPECT_EQ("f=ours ", State().Contents());
}

TEST_F(S3Quirks, ACompletionThatCollidesEndsTheUpload)
{
    limits_.tries = 5;
    Begin("aws", "'faults': [{'operation': 'CompleteMultipartUpload', 'applied': false, 'status': "
                 "409, 'body': '<Error><Code>ConditionalRequestConflict</Code></Error>'}]");
    EXPECT_EQ(GFS_EABORTED, Upload("f", "large", GFS_UFS_NO_OBJECT));
    EXPECT_EQ(1, State().Count("CompleteMultipartUpload"));
}

TEST_F(S3Quirks, ABucketWithRetentionGetsAChecksumWithEveryPut)
{
    Begin("aws", "'set': {'object_lock': true, 'versioned': true}");
    EXPECT_EQ(0, gfs_ufs_make_directory(ufs_, "d", &err_)) << err_.text;
    EXPECT_EQ(0, Put("d/empty", "", GFS_UFS_NO_OBJECT)) << err_.text;
    EXPECT_EQ("d/= d/empty= ", State().Contents());
}

TEST_F(S3Quirks, A403ForAMissingKeyIsToldFromARefusal)
{
    Begin("ceph", "'set': {'prefix': 'team/'}, 'objects': {'team/new-1': {}, 'team/new/x': {}}",
          "team/");
    EXPECT_EQ(0, gfs_ufs_probe(ufs_, &err_)) << err_.text;
    EXPECT_EQ(GFS_ENOENT, Stat("ne"));
    ASSERT_EQ(0, Stat("new")) << err_.text;
    EXPECT_EQ(GFS_UFS_DIRECTORY, stat_.type);
    ASSERT_EQ(0, Put("ne", "x", GFS_UFS_NO_OBJECT)) << err_.text;
    ASSERT_EQ(0, Rename("ne", "n")) << err_.text;
    EXPECT_EQ("no", Ability("404 for a missing key"));

    Order("'set': {'deny': ['HeadObject']}");
    EXPECT_EQ(GFS_EPERM, Put("n", "y", GFS_UFS_NO_OBJECT, "w2")) << "it is there, but hidden";
    Order("'set': {'deny': ['ListObjects']}");
    EXPECT_EQ(GFS_EPERM, Stat("missing")) << "nothing shows that it is missing";
}

TEST_F(S3Quirks, BlanksKeepACopyAliveAndSilenceEndsIt)
{
    limits_.stall_timeout_ns = 1500 * 1000 * 1000;
    Begin("aws", kOld);
    // Less than a byte in a second, for longer than the timeout. A loaded mock may pause too long.
    EXPECT_TRUE(Eventually([&] {
        Order("'faults': [{'operation': 'CopyObject', 'blanks': 2, 'pause': 1.05}]");
        return Copy("f", "g", nullptr) == 0;
    })) << err_.text;

    limits_.stall_timeout_ns = 100 * 1000 * 1000;
    Begin("aws", kOld + ", 'faults': [{'operation': 'CopyObject', 'blanks': 1, 'pause': 60}]");
    EXPECT_EQ(GFS_ETIMEOUT, Rename("f", "g"));
    EXPECT_EQ(1u, State().objects.count("f"));
}

TEST_F(S3Quirks, ALargeObjectIsCopiedInParts)
{
    Begin("r2", std::string("'objects': {'a b': {") + kLarge + "}}");
    ASSERT_EQ(0, Rename("a b", "c")) << err_.text;

    BucketState state = State();

    EXPECT_EQ("c=firstlast ", state.Contents());
    EXPECT_EQ(kLargeSize, state.objects["c"].size);
    EXPECT_EQ(3, state.Count("UploadPartCopy"));
}

TEST_F(S3Quirks, ALargeObjectIsCopiedWholeWithoutPartCopies)
{
    for (const char *profile : {"gcs", "rclone"}) {
        SCOPED_TRACE(profile);
        Begin(profile, std::string("'objects': {'a': {") + kLarge + "}}");
        ASSERT_EQ(0, Rename("a", "b")) << err_.text;
        EXPECT_EQ("no", Ability("part copy"));
        Order("");
        ASSERT_EQ(0, Rename("b", "c")) << err_.text;

        BucketState state = State();

        EXPECT_EQ(kLargeSize, state.objects["c"].size);
        EXPECT_EQ(0, state.Count("CreateMultipartUpload"));
        EXPECT_EQ(0u, state.uploads);
    }
}

TEST_F(S3Quirks, BytesPassThroughTheDriverWhereTheStoreDoesNotCopy)
{
    Begin("aws", "'set': {'copy_max': 2}, " + kOld);
    ASSERT_EQ(0, Rename("f", "g")) << err_.text;
    Begin("aws", "'set': {'copy': false}, " + kOld);
    ASSERT_EQ(0, Rename("f", "g")) << err_.text;
    EXPECT_EQ("g=old ", State().Contents());
    EXPECT_EQ("no", Ability("server-side copy"));
}

TEST_F(S3Quirks, ASourceThatChangesDuringARenameStays)
{
    for (const char *operation : {"UploadPartCopy", "CompleteMultipartUpload", "DeleteObject"}) {
        SCOPED_TRACE(operation);
        Begin("aws", std::string("'objects': {'a': {") + kLarge + "}}, " + Race(operation, "a"));
        EXPECT_EQ(GFS_ECHANGED, Rename("a", "b")) << err_.text;
        EXPECT_EQ("theirs", State().objects["a"].body);
        EXPECT_EQ(0u, State().uploads);
    }
}

TEST_F(S3Quirks, ACopyWithAConditionMayBeRepeated)
{
    limits_.tries = 2;
    Begin("aws", kOld + ", 'faults': [{'operation': 'CopyObject', 'cut': 'body'}]");
    EXPECT_EQ(0, Copy("f", "g", GFS_UFS_NO_OBJECT)) << err_.text;
    EXPECT_EQ(0, Copy("f", "g", GFS_UFS_NO_OBJECT)) << err_.text;
    EXPECT_EQ(Version("g"), version_);
}

TEST_F(S3Quirks, AnArchivedSourceHasItsOwnError)
{
    const std::string cold = "'headers': {'x-amz-storage-class': 'GLACIER'}";

    Begin("aws", "'objects': {'a': {'body': 'x', " + cold + "}, 'b': {" + kLarge + ", " + cold +
                     "}, 'c': {}}");
    EXPECT_EQ("a(archived) b(archived) c ", List(""));
    for (const char *name : {"a", "b"}) {
        EXPECT_EQ(GFS_EPRECONDITION, Rename(name, "z"));
        EXPECT_EQ(name + std::string(" is archived: restore it first"), err_.text);
        EXPECT_TRUE(Stat(name) == 0 && stat_.archived);
    }
    EXPECT_FALSE(gfs_err_retryable(GFS_EPRECONDITION));
    EXPECT_EQ(0u, State().uploads);
}

TEST_F(S3Quirks, ARangeMayComeWithStatus200)
{
    Begin("rclone", "'objects': {'f': {'body': '0123456789'}}");
    EXPECT_EQ("456789", Read("f", 4));
}

TEST_F(S3Quirks, AFileHasTheBytesThatAreStored)
{
    const std::string objects =
        "'objects': {'plain': {'body': '0123456789'}, 'packed': {'headers': {'content-encoding': "
        "'gzip'}, 'hex': '1f8b08000000000002034b040043beb7e801000000'}}";

    for (const char *compress : {"false", "true"}) {
        Begin("gcs", objects + ", 'set': {'compress': " + compress + "}");
        for (int i = 0; i < 2; i++) { // before and after the mount has learned
            EXPECT_EQ(std::string("\x01\0\0\0", 4), Read("packed", 17)) << compress;
            EXPECT_EQ("456789", Read("plain", 4)) << compress;
        }
    }
}

TEST_F(S3Quirks, ADirectoryIsKeptWithoutAMarker)
{
    for (const char *markers : {"file", "refuse"}) {
        SCOPED_TRACE(markers);
        Begin("rclone", std::string("'set': {'markers': '") + markers + "'}");
        ASSERT_EQ(0, gfs_ufs_make_directory(ufs_, "d", &err_)) << err_.text;
        ASSERT_EQ(0, gfs_ufs_make_directory(ufs_, "d/e", &err_)) << err_.text;
        EXPECT_EQ("no", Ability("directory markers"));
        EXPECT_EQ("d/ ", List(""));
        EXPECT_EQ("", List("d/e"));
        EXPECT_EQ(GFS_ENOTEMPTY, gfs_ufs_remove_directory(ufs_, "d", &err_));
        EXPECT_EQ(0, gfs_ufs_remove_directory(ufs_, "d/e", &err_)) << err_.text;
        EXPECT_EQ(0, gfs_ufs_remove_directory(ufs_, "d", &err_)) << err_.text;
        EXPECT_EQ("", State().Contents());
    }
}

TEST_F(S3Quirks, ADirectoryThatOutlivesItsObjectsIsRemoved)
{
    Begin("seaweedfs", "'objects': {'out/a/b/f': {}, 'out/c/f': {}, 'out-1': {}}");
    ASSERT_EQ(0, gfs_ufs_delete(ufs_, "out/a/b/f", nullptr, &err_));
    EXPECT_EQ(GFS_ENOTEMPTY, gfs_ufs_remove_directory(ufs_, "out", &err_));
    ASSERT_EQ(0, gfs_ufs_delete(ufs_, "out/c/f", nullptr, &err_));
    ASSERT_EQ("out/ out-1 ", List(""));
    EXPECT_EQ(0, gfs_ufs_remove_directory(ufs_, "out", &err_)) << err_.text;
    EXPECT_EQ("out-1 ", List(""));

    Order("'objects': {'x/\\u00fc/f': {}}");
    ASSERT_EQ(0, gfs_ufs_delete(ufs_, "x/\xc3\xbc/f", nullptr, &err_));
    EXPECT_EQ(0, gfs_ufs_remove_directory(ufs_, "x/\xc3\xbc", &err_)) << err_.text;
    EXPECT_EQ(0, gfs_ufs_remove_directory(ufs_, "x", &err_)) << err_.text;
    EXPECT_EQ(0u, State().directories);
}

TEST_F(S3Quirks, AMarkerUnderRetentionStaysAndIsTheLastOne)
{
    gfs_ufs_access access{};

    Begin("aws", "'objects': {'d/': {'headers': {'x-amz-meta-mode': '16840'}}}");
    Order("'faults': [{'operation': 'DeleteObject', 'applied': false, 'status': 400, 'body': "
          "'<Error><Code>InvalidRequest</Code><Message>Object is WORM "
          "protected</Message></Error>'}]");
    EXPECT_EQ(GFS_ENOTEMPTY, gfs_ufs_remove_directory(ufs_, "d", &err_));
    EXPECT_EQ(0, gfs_ufs_make_directory(ufs_, "e", &err_)) << err_.text;
    EXPECT_EQ("d/= e/.goosefs-new-directory= ", State().Contents());
    EXPECT_EQ(0, gfs_ufs_directory_access(ufs_, "d", &access, &err_)) << err_.text;
    EXPECT_EQ(0710u, access.mode);
}

TEST_F(S3Quirks, RetentionThatAllowsDeletesLeavesMarkersInUse)
{
    Begin("aws", "'set': {'versioned': true, 'object_lock': true}");
    EXPECT_EQ(0, gfs_ufs_make_directory(ufs_, "d", &err_)) << err_.text;
    EXPECT_EQ(0, gfs_ufs_make_directory(ufs_, "e", &err_)) << err_.text;
    EXPECT_EQ("d/= e/= ", State().Contents());
    EXPECT_EQ(1, State().Count("GetObjectLockConfiguration"));
    EXPECT_EQ(1, State().Count("DeleteObject"));
}

TEST_F(S3Quirks, AMarkerIsNotTakenForAFile)
{
    Begin("seaweedfs", "'set': {'versioned': true}, 'objects': {'d/': {}, 'f': {'headers': "
                       "{'content-type': 'application/x-directory'}}}");
    ASSERT_EQ(0, Stat("d")) << err_.text;
    EXPECT_EQ(GFS_UFS_DIRECTORY, stat_.type);
    ASSERT_EQ(0, Stat("f")) << err_.text;
    EXPECT_EQ(GFS_UFS_FILE, stat_.type);
}

TEST_F(S3Quirks, ADeletedNameIsWrittenAgainAndOtherNamesKeepTheirCondition)
{
    Begin("versitygw", "'set': {'versioned': true}, " + kOld);
    ASSERT_EQ(0, gfs_ufs_delete(ufs_, "f", nullptr, &err_));
    ASSERT_EQ(0, Put("f", "new", GFS_UFS_NO_OBJECT)) << err_.text;
    EXPECT_EQ("no", Ability("If-None-Match for a deleted key"));
    Order(Race("PutObject", "g"));
    EXPECT_EQ(GFS_EEXIST, Put("g", "ours", GFS_UFS_NO_OBJECT));
    EXPECT_EQ("f=new g=theirs ", State().Contents());
}

TEST_F(S3Quirks, ASourceThatTheStoreMisjudgesIsComparedByTheDriver)
{
    Begin("seaweedfs");
    ASSERT_EQ(0, Upload("a", "parted", GFS_UFS_NO_OBJECT)) << err_.text;
    ASSERT_EQ(0, Copy("a", "b", GFS_UFS_NO_OBJECT)) << err_.text;
    EXPECT_EQ("no", Ability("copy with a multipart source's ETag"));
    Order(Race("CopyObject", "a"));
    EXPECT_EQ(GFS_ECHANGED, Rename("a", "c")) << err_.text;
    EXPECT_EQ(1, State().Count("CopyObject"));
    EXPECT_EQ("theirs", State().objects["a"].body);
}

TEST_F(S3Quirks, ASubdirectoryWithAMarkerIsAnEntry)
{
    Begin("aws", "'objects': {'d/': {}, 'd/e/': {}}");
    EXPECT_EQ(GFS_ENOTEMPTY, gfs_ufs_remove_directory(ufs_, "d", &err_));
    EXPECT_EQ(0, gfs_ufs_remove_directory(ufs_, "gone", &err_));
    EXPECT_EQ(0, State().Count("DeleteObject"));
}

} // namespace
