// Written files whose origin is the strict S3 mock.
#ifndef GFS_TEST_WRITTEN_IN_BUCKET_H
#define GFS_TEST_WRITTEN_IN_BUCKET_H

#include "../ufs/s3/mock_bucket.h"
#include "written_versions.h"

class WrittenInBucket : public WrittenVersions
{
  protected:
    void SetUp() override
    {
        WrittenVersions::SetUp();
        ASSERT_TRUE(MockBucket::Start());
        MockBucket::Order("'reset': true, 'profile': 'aws'");

        gfs_props *props = gfs_props_new();

        gfs_props_set(props, "goosefs.underfs.s3.endpoint", MockBucket::Endpoint().c_str());
        gfs_props_set(props, "goosefs.underfs.s3.connections", "1"); // uploads read while they send
        gfs_props_set(props, "fs.s3a.access.key", "testkey");
        gfs_props_set(props, "fs.s3a.secret.key", "testsecret");
        EXPECT_EQ(0, gfs_ufs_open("s3://data/", props, nullptr, &ufs_, &err_)) << err_.text;
        gfs_props_free(props);
    }
};

#endif
