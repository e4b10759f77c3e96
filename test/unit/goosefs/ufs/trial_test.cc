// The trial of an origin, for each profile of the mock and for a directory. HDFS: hdfs/faults_test.cc.
#include <filesystem>

#include "s3/mock_bucket.h"
#include "support/temp_dir.h"

namespace
{

class Trial : public MockBucket
{
  protected:
    // The rows that are not allowed.
    std::string Run(const char *directory = "")
    {
        std::string rows;

        EXPECT_EQ(0, gfs_ufs_try_writes(ufs_, directory, &trial_, &err_)) << err_.text;
        texts_.clear();
        for (size_t i = 0; i < trial_.count; i++) {
            const gfs_ufs_trial_row &row = trial_.rows[i];

            if (row.verdict != GFS_UFS_ALLOWED) {
                rows +=
                    std::string(row.operation) + ": " + gfs_ufs_verdict_name(row.verdict) + "; ";
                texts_ += std::string(row.text) + "\n";
                EXPECT_STRNE("", row.text) << row.operation;
            }
        }
        return rows;
    }

    gfs_ufs_trial trial_ = {};
    std::string texts_;
};

TEST_F(Trial, EachStoreIsWritableAndKeepsNothing)
{
    const Texts lacks = {
        {"aws", ""},
        {"gcs", "conditional put: unsupported; part copy: unsupported; tags: unsupported; "},
        {"r2", "tags: unsupported; "},
        {"cos", "conditional put: unsupported; "},
        {"oss", "conditional put: unsupported; "},
        {"ceph", ""},
        {"seaweedfs", ""},
        {"versitygw", ""},
        {"rclone", "conditional put: unsupported; part copy: unsupported; tags: unsupported; "
                   "directory: unsupported; "},
    };

    for (const auto &[profile, rows] : lacks) {
        SCOPED_TRACE(profile);
        Begin(profile, "'set': {'prefix': 'team/'}, 'objects': {'team/a': {'body': 'x'}}", "team/");
        EXPECT_EQ(rows, Run()) << texts_;
        EXPECT_TRUE(trial_.writable);
        EXPECT_EQ("team/a=x ", State().Contents());
        EXPECT_EQ("a ", List(""));
        EXPECT_EQ(0u, State().uploads);
    }
}

TEST_F(Trial, ShowsWhetherConditionsAreEnforced)
{
    Begin("cos");
    ASSERT_EQ(0, Put("f", "x", GFS_UFS_NO_OBJECT));
    EXPECT_EQ("accepted", Ability("put with If-None-Match"));
    Run();
    EXPECT_EQ("no", Ability("put with If-None-Match"));
    EXPECT_EQ("yes", Ability("forbid-overwrite headers"));

    Begin("aws");
    Run();
    for (size_t i = 0; i < trial_.n_abilities; i++) {
        const gfs_ufs_ability &ability = trial_.abilities[i];

        EXPECT_TRUE(strstr(ability.name, " with If-") == nullptr ||
                    ability.state == GFS_UFS_ABILITY_YES)
            << ability.name;
    }
    EXPECT_EQ("no", Ability("forbid-overwrite headers"));
}

TEST_F(Trial, ARefusalHasTheStoresWords)
{
    Begin("aws", "'set': {'deny': ['AbortMultipartUpload', 'UploadPartCopy']}");
    EXPECT_EQ("abort upload: refused; part copy: refused; ", Run());
    EXPECT_NE(std::string::npos, texts_.find("No policy allows UploadPartCopy here.")) << texts_;
    EXPECT_FALSE(trial_.writable);

    Begin("aws", "'set': {'deny': ['PutObject', 'DeleteObject']}");
    EXPECT_EQ(0u, Run().find("put: refused; list: not tried; "));
    EXPECT_EQ(GFS_UFS_ALLOWED, trial_.rows[trial_.count - 1].verdict) << "nothing to clean up";
}

TEST_F(Trial, NamesWhatItCouldNotRemove)
{
    Begin("aws", "'set': {'deny': ['DeleteObject']}");
    EXPECT_EQ("rename: refused; delete: refused; clean up: refused; ", Run("scratch"));

    std::string left = State().objects.begin()->first;

    EXPECT_EQ(0u, left.find("scratch/" GFS_UFS_TRIAL_PREFIX));
    EXPECT_NE(std::string::npos, texts_.find(left.substr(0, left.rfind('/')) + "' may be left"));
}

TEST_F(Trial, ADirectoryIsWritableAndAWebServerIsNot)
{
    TempDir dir;
    const std::string path = dir.path();

    limits_.local_roots = path.c_str();
    Open("file://" + path);
    EXPECT_EQ("multipart upload: unsupported; abort upload: unsupported; copy: unsupported; "
              "part copy: unsupported; tags: unsupported; ",
              Run())
        << texts_;
    EXPECT_TRUE(trial_.writable);
    EXPECT_TRUE(std::filesystem::is_empty(path));
    EXPECT_EQ(GFS_EINVAL, gfs_ufs_try_writes(ufs_, "../up", &trial_, &err_));

    Open("http://127.0.0.1:1/");
    EXPECT_EQ(GFS_EUNSUPPORTED, gfs_ufs_try_writes(ufs_, "", &trial_, &err_));
}

} // namespace
