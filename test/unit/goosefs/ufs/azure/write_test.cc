// Writes against scripted answers: what is sent, and what counts as done.
#include "scripted.h"

namespace
{

using AzureWrite = Scripted;

const std::string FILE_OF_HNS = "x-ms-resource-type: file\r\n";
const std::string FOLDER = "x-ms-meta-hdi_isfolder: true\r\n";
const std::string DIRECTORY_OF_HNS = "x-ms-resource-type: directory\r\n" + FOLDER;

std::string Made(const std::string &etag = "new")
{
    return Ok(201, ETag(etag));
}

TEST_F(AzureWrite, ANewFileIsOneRequestWithItsChecksum)
{
    Mount();
    Script({Made()});
    EXPECT_EQ(0, Put("a b.json", "abc", GFS_UFS_NO_OBJECT)) << err_.text;
    EXPECT_STREQ("\"new\"", version_);
    EXPECT_EQ("PUT /acct/data/a%20b.json", Line(0));
    EXPECT_EQ("kAFQmDzST7DWlj99KOF/cg==", Header(0, "Content-MD5"));
    EXPECT_EQ("*", Header(0, "If-None-Match"));
    EXPECT_EQ("application/json", Header(0, "x-ms-blob-content-type"));
}

TEST_F(AzureWrite, APutCountsOnlyWithProof)
{
    Mount();
    for (const std::string &answer :
         {Ok(200, ETag("e")), Ok(201), Ok(201, ETag("e"), "<html>"),
          FakeServer::Answer("201 Created", ETag("e"), ""), Refusal(409, "BlobAlreadyExists"),
          Refusal(412, "ConditionNotMet")}) {
        Script({answer, Missing()});
        EXPECT_GT(0, Put("f", "abc", GFS_UFS_NO_OBJECT)) << answer;
        Script({answer, Blob("theirs", 3)});
        EXPECT_EQ(GFS_EEXIST, Put("f", "abc", GFS_UFS_NO_OBJECT)) << answer;
        Script({answer, "echo ours 3"});
        EXPECT_EQ(0, Put("f", "abc", GFS_UFS_NO_OBJECT)) << answer;
    }
}

TEST_F(AzureWrite, APutWhoseAnswerIsLostFindsItsOwnBlob)
{
    limits_.tries = 2;
    limits_.repeat_ns = INT64_C(3600000000000);
    Mount();
    Script({"close", Refusal(409, "BlobAlreadyExists"), "echo ours 3"});
    EXPECT_EQ(0, Put("f", "abc", GFS_UFS_NO_OBJECT)) << err_.text;
    EXPECT_STREQ("\"ours\"", version_);
}

TEST_F(AzureWrite, AnOverwriteKeepsWhatTheBlobHad)
{
    Mount();
    Script({Blob("old", 1,
                 "Cache-Control: no-cache\r\nContent-Language: \r\nContent-MD5: b2xk\r\n"
                 "x-ms-access-tier: Cool\r\nx-ms-encryption-scope: team\r\nx-ms-tag-count: 1\r\n"
                 "x-ms-meta-Camel: 1\r\nx-ms-meta-empty: \r\n"),
            Ok(200, "", "<Tags><TagSet><Tag><Key>a b</Key><Value>=</Value></Tag></TagSet></Tags>"),
            Made()});
    EXPECT_EQ(0, Put("f", "abc", "\"old\"")) << err_.text;
    for (const char *line : {"If-Match: \"old\"", "x-ms-blob-cache-control: no-cache",
                             "x-ms-access-tier: Cool", "x-ms-encryption-scope: team",
                             "x-ms-tags: a%20b=%3D", "x-ms-meta-Camel: 1", "x-ms-meta-empty:"}) {
        EXPECT_HAS(Sent(2).head, "\r\n" + std::string(line) + "\r\n");
    }
    EXPECT_LACKS(Sent(2).head, "b2xk");

    for (const char *tier : {"Archive\r\n", "Hot\r\nx-ms-access-tier-inferred: true\r\n"}) {
        Script({Blob("old", 1, std::string("x-ms-access-tier: ") + tier), Made()});
        EXPECT_EQ(0, Put("f", "abc", nullptr));
        EXPECT_EQ("", Header(1, "x-ms-access-tier"));
    }
}

TEST_F(AzureWrite, TagsGiveWayToTheBytesOnlyForWantOfAPermission)
{
    const std::string tagged = Blob("old", 1, "x-ms-tag-count: 1\r\n");
    const std::string denied = Refusal(403, "AuthorizationPermissionMismatch");

    Mount();
    Script({tagged, denied, Made()});
    EXPECT_EQ(0, Put("f", "abc", nullptr));
    Script({tagged, Ok(200, "", "<Tags><TagSet><Tag><Key>a</Key></Tag></TagSet></Tags>"), denied,
            Made()});
    EXPECT_EQ(0, Put("f", "abc", nullptr));
    EXPECT_EQ("a=", Header(2, "x-ms-tags"));
    EXPECT_EQ("", Header(3, "x-ms-tags"));
    Script({tagged, Refusal(503, "ServerBusy")});
    EXPECT_EQ(GFS_EUNAVAIL, Put("f", "abc", nullptr));
}

TEST_F(AzureWrite, APageBlobIsDeletedOnlyInTheVersionThatIsReplaced)
{
    const std::string other_type = Refusal(409, "InvalidBlobType");

    Mount();
    Script({Blob("old", 512), other_type, Ok(202), Made()});
    EXPECT_EQ(0, Put("f", "abc", "\"old\"")) << err_.text;
    EXPECT_EQ("DELETE \"old\"", Sent(2).method + " " + Header(2, "If-Match"));
    EXPECT_EQ("*", Header(3, "If-None-Match"));

    Script({other_type, Blob("theirs", 512)});
    EXPECT_EQ(GFS_EEXIST, Put("f", "abc", GFS_UFS_NO_OBJECT));
}

TEST_F(AzureWrite, NoRequestNamesAKeyThatTheServiceWouldChange)
{
    Mount();
    EXPECT_EQ(nullptr, gfs_ufs_name_refusal(ufs_, ".dir/a:b.txt"));
    for (const char *path : {"file.", "dir./file", "back\\slash"}) {
        EXPECT_EQ(GFS_EINVAL, Put(path, "abc", nullptr)) << path;
        EXPECT_HAS(err_.text, "ends in a dot or has a backslash");
        EXPECT_STREQ("Azure keeps no name that ends in a dot or has a backslash",
                     gfs_ufs_name_refusal(ufs_, path));
        EXPECT_EQ(GFS_EINVAL, gfs_ufs_delete(ufs_, path, "\"e\"", &err_));
    }
    EXPECT_EQ(0, server_.Requests());
}

TEST_F(AzureWrite, AnUploadKnowsOnlyItsOwnBlocks)
{
    const char *upload = "w1/00000000000000000000000000000000";
    const std::string zeros = "MDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAw"; // thirty of them
    auto block = [](const std::string &id, const char *size) {
        return "<Block><Name>" + id + "</Name><Size>" + size + "</Size></Block>";
    };
    gfs_ufs_part *parts = nullptr;
    size_t count = 9;

    Mount();
    Script({Missing(), Missing()});
    ASSERT_EQ(0, gfs_ufs_upload_parts(ufs_, "f", upload, &parts, &count, &err_)) << err_.text;
    EXPECT_EQ(0u, count);
    free(parts);

    Script(
        {Missing(), Ok(200, "",
                       "<BlockList><UncommittedBlocks>" + block(zeros + "MDAwMDBh", "5") +
                           block(zeros + "MDEwMDAy", "6") + block("eA==", "7") +
                           block(zeros + "MDAwMDAx", "8") + "</UncommittedBlocks></BlockList>")});
    ASSERT_EQ(0, gfs_ufs_upload_parts(ufs_, "f", upload, &parts, &count, &err_)) << err_.text;
    ASSERT_EQ(2u, count);
    EXPECT_EQ(8u, parts[0].size);
    EXPECT_EQ(10u, parts[1].number);

    const gfs_ufs_target target = {"f", GFS_UFS_NO_OBJECT, "w1", nullptr, nullptr};

    Script({Missing(), Refusal(400, "InvalidBlockList"), Missing()});
    EXPECT_EQ(GFS_EABORTED,
              gfs_ufs_upload_complete(ufs_, &target, upload, parts, count, version_, &err_));
    EXPECT_HAS(Sent(1).body, "MDAwMDAx</Latest><Latest>" + zeros + "MDAwMDBh</Latest></BlockList>");
    EXPECT_EQ("*", Header(1, "If-None-Match"));
    free(parts);
}

TEST_F(AzureWrite, ABlockHasItsChecksum)
{
    Mount();
    Script({Ok(201), Missing(), Made()});
    EXPECT_EQ(0, Upload("f", "abc", GFS_UFS_NO_OBJECT)) << err_.text;
    EXPECT_EQ("kAFQmDzST7DWlj99KOF/cg==", Header(0, "Content-MD5"));
    Script({FakeServer::Answer("201 Created", "", "")});
    EXPECT_EQ(GFS_EPROTO, Upload("f", "abc", GFS_UFS_NO_OBJECT));
}

TEST_F(AzureWrite, ACopyHasConditionsOnBothBlobs)
{
    Mount();
    Script({Blob("src", 3), Blob("old", 1), Made(), "echo new 3"});
    EXPECT_EQ(0, Copy("a b", "to", "\"old\"")) << err_.text;
    EXPECT_HAS(Header(2, "x-ms-copy-source"), server_.Url("/acct/data/a%20b?sv="));
    EXPECT_EQ("BlockBlob", Header(2, "x-ms-blob-type")); // without it, the copy is asynchronous
    EXPECT_EQ("\"src\"", Header(2, "x-ms-source-if-match"));
    EXPECT_EQ("\"old\"", Header(2, "If-Match"));

    Script({Blob("src", 3), Missing(), Ok(202, ETag("pending"))});
    EXPECT_EQ(GFS_EPROTO, Copy("from", "to", nullptr));
    Script({Blob("src", 3, "x-ms-access-tier: Archive\r\n"), Missing()});
    EXPECT_EQ(GFS_EPRECONDITION, Copy("from", "to", nullptr));
}

TEST_F(AzureWrite, ALargeCopyCommitsOnlyWhenAllBlocksAreThere)
{
    const std::string source = Blob("src", (64 << 20) + 1, "Content-MD5: bWQ1\r\n");

    Mount();
    Script({source, Missing(), Ok(201), Ok(201), Made(), "echo new 67108865"});
    EXPECT_EQ(0, Copy("from", "to", nullptr)) << err_.text;

    const std::string ranges = Header(2, "x-ms-source-range") + Header(3, "x-ms-source-range");

    EXPECT_HAS(ranges, "bytes=0-67108863");
    EXPECT_HAS(ranges, "bytes=67108864-67108864");
    EXPECT_EQ("\"src\"", Header(3, "x-ms-source-if-match"));
    EXPECT_EQ("bWQ1", Header(4, "x-ms-blob-content-md5"));

    Script({source, Missing(), Ok(201), Refusal(503, "ServerBusy")});
    EXPECT_EQ(GFS_EUNAVAIL, Copy("from", "to", nullptr));
}

TEST_F(AzureWrite, BytesPassThroughIfTheServiceCannotReadTheSource)
{
    Mount();
    Script({Blob("src", 3), Missing(), Refusal(403, "CannotVerifyCopySource"),
            Ok(206, ETag("src") + "Content-Range: bytes 0-2/3\r\n", "abc"), Made(), "echo new 3"});
    EXPECT_EQ(0, Copy("from", "to", nullptr)) << err_.text;
    EXPECT_EQ("abc", Sent(4).body);
}

TEST_F(AzureWrite, ARenameGoesToTheDfsEndpointAndIsNotRepeated)
{
    limits_.tries = 5;
    Mount({{"fs.azure.sas.fixed.token", "sig=s"}});
    Script({Blob("src", 3, FILE_OF_HNS), Ok(201)});
    EXPECT_EQ(0, Rename("a?b", "to")) << err_.text;
    EXPECT_EQ("PUT /dfs/data/to?mode=posix&sig=s", Line(1));
    EXPECT_EQ("/data/a%3Fb?sig=s", Header(1, "x-ms-rename-source"));
    EXPECT_EQ("\"src\"", Header(1, "x-ms-source-if-match"));

    for (const std::string &answer : {std::string("close"), Refusal(500, "OperationTimedOut")}) {
        Script({Blob("src", 3, FILE_OF_HNS), answer});
        EXPECT_EQ(GFS_EUNAVAIL, Rename("from", "to"));
    }
    Script({Blob("src", 3, FILE_OF_HNS), FakeServer::Html("proxy")});
    EXPECT_EQ(GFS_EPROTO, Rename("from", "to"));
}

TEST_F(AzureWrite, ARenameThatArrivesLateReplacesNoLaterFile)
{
    Mount();
    Script({Blob("src", 3, FILE_OF_HNS), Refusal(409, "PathAlreadyExists"),
            Blob("old", 1, FILE_OF_HNS), Ok(201)});
    EXPECT_EQ(0, Rename("from", "to")) << err_.text;
    EXPECT_EQ("*", Header(1, "If-None-Match"));
    EXPECT_EQ("\"old\"", Header(3, "If-Match"));

    const std::string changed = Refusal(412, "SourceConditionNotMet");
    Script({Blob("src", 3, FILE_OF_HNS), changed, Missing(), changed});
    EXPECT_EQ(GFS_ECHANGED, Rename("from", "to"));
}

TEST_F(AzureWrite, AFlatAccountLeavesTheCopyOfARenamedFileToTheCaller)
{
    Mount();
    Script({Blob("src", 3)});
    EXPECT_EQ(GFS_EUNSUPPORTED, Rename("from", "to")) << err_.text;
}

TEST_F(AzureWrite, ADirectorysRenameFollowsContinuationsAndReplacesNoEntries)
{
    Mount();
    Script({Blob("d", 0, DIRECTORY_OF_HNS), Ok(201, "x-ms-continuation: a=\r\n"), Ok(201)});
    EXPECT_EQ(0, Rename("from", "to")) << err_.text;
    EXPECT_EQ("*", Header(1, "If-None-Match"));
    EXPECT_EQ("PUT /dfs/data/to?continuation=a%3D&mode=posix", Line(2));

    Script({Blob("d", 0, DIRECTORY_OF_HNS), Refusal(409, "PathAlreadyExists"),
            Page("<BlobPrefix><Name>to/x/</Name></BlobPrefix>")});
    EXPECT_EQ(GFS_ENOTEMPTY, Rename("from", "to"));
    Script({Blob("d", 0, FOLDER)}); // of an account without a hierarchical namespace
    EXPECT_EQ(GFS_EUNSUPPORTED, Rename("from", "to"));
}

TEST_F(AzureWrite, ADeleteCountsOnlyWithProof)
{
    Mount();
    Script({Ok(200), Blob("e", 1)});
    EXPECT_EQ(GFS_EPROTO, gfs_ufs_delete(ufs_, "f", "\"e\"", &err_));
    Script({Refusal(412, "LeaseIdMissing")});
    EXPECT_EQ(GFS_EPERM, gfs_ufs_delete(ufs_, "f", "\"e\"", &err_));
    Script({Refusal(412, "ConditionNotMet"), Missing()});
    EXPECT_EQ(0, gfs_ufs_delete(ufs_, "f", "\"e\"", &err_));
}

} // namespace
