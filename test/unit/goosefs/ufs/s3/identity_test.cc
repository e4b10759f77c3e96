// Keys from the metadata service of a machine, as AWS and Tencent Cloud have it.
#include <cstring>
#include <ctime>
#include <map>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "../fake_server.h"

extern "C" {
#include "props.h"
#include "s3/s3.h"
}

namespace
{

const char INSTANCE[] = "com.amazonaws.auth.InstanceProfileCredentialsProvider";
const char AWS[] = "/latest/meta-data/iam/security-credentials/";
const char TENCENT[] = "/latest/meta-data/cam/security-credentials/";

std::string InSeconds(int seconds)
{
    time_t at = time(nullptr) + seconds;
    char text[32];
    tm parts = {};

    strftime(text, sizeof(text), "%Y-%m-%dT%H:%M:%SZ", gmtime_r(&at, &parts));
    return text;
}

class MachineIdentity : public testing::Test
{
  protected:
    void SetUp() override
    {
        setenv("AWS_EC2_METADATA_SERVICE_ENDPOINT", server_.Url().c_str(), 1);
        setenv("TENCENTCLOUD_METADATA_SERVICE_ENDPOINT", server_.Url().c_str(), 1);
        setenv("http_proxy", "http://127.0.0.1:1", 1);
        pages_["/latest/api/token"] = "TOKEN==";
        pages_[AWS] = "the role";
        Grant("one", InSeconds(3600));
    }

    void TearDown() override
    {
        gfsi_s3_identity_free(identity_);
        gfs_props_free(props_);
        for (const char *name : {"AWS_EC2_METADATA_SERVICE_ENDPOINT",
                                 "TENCENTCLOUD_METADATA_SERVICE_ENDPOINT", "http_proxy"}) {
            unsetenv(name);
        }
    }

    void Grant(const std::string &id, const std::string &expires)
    {
        pages_[std::string(AWS) + "the%20role"] =
            R"({"Code":"Success","Type":"AWS-HMAC","AccessKeyId":")" + id +
            R"(","SecretAccessKey":"s/+=","Token":"t","Expiration":")" + expires + "\"}";
    }

    int Open(const char *uri, const char *provider = INSTANCE)
    {
        const gfsi_s3_identity_options options = {props_, &place_, &limits_, nullptr};

        identity_ = gfsi_s3_identity_free(identity_);
        gfs_ufs_limits_init(&limits_);
        gfs_props_set(props_, "goosefs.underfs.s3.region", "eu-west-1");
        gfs_props_set(props_, "goosefs.underfs.s3.credentials.provider", provider);

        int rc = gfsi_s3_place_init(uri, props_, &place_, &err_);

        return rc < 0 ? rc : gfsi_s3_identity_new(&options, &identity_, &err_);
    }

    // The id of the key, or the error.
    std::string Id()
    {
        gfsi_s3_keys keys = {};

        err_ = GFS_ERR_INIT;
        rc_ = gfsi_s3_identity_keys(identity_, &keys, &err_);
        return rc_ == 0 ? keys.id : err_.text;
    }

    std::string Answer(const FakeRequest &request)
    {
        seen_.push_back(request);
        if (pages_.count(request.path) == 0) {
            return FakeServer::Answer("404 Not Found", "", "<html>404</html>");
        }
        return pages_[request.path].find("HTTP/1.1") == 0
                   ? pages_[request.path]
                   : FakeServer::Answer("200 OK", "", pages_[request.path]);
    }

    std::map<std::string, std::string> pages_;
    std::vector<FakeRequest> seen_;
    FakeServer server_{[this](const FakeRequest &request) { return Answer(request); }};
    gfs_props *props_ = gfs_props_new();
    gfs_ufs_limits limits_ = {};
    gfsi_s3_place place_ = {};
    gfsi_s3_identity *identity_ = nullptr;
    gfs_err err_ = GFS_ERR_INIT;
    int rc_ = 0;
};

TEST_F(MachineIdentity, AtAwsIsAskedForWithAToken)
{
    ASSERT_EQ(0, Open("s3://b/")) << err_.text;
    EXPECT_EQ("one", Id());
    ASSERT_EQ(3u, seen_.size());
    EXPECT_EQ("PUT", seen_[0].method);
    EXPECT_NE(std::string::npos, seen_[0].head.find("X-aws-ec2-metadata-token-ttl-seconds: "));
    for (int i : {1, 2}) {
        EXPECT_EQ("GET", seen_[i].method);
        EXPECT_NE(std::string::npos, seen_[i].head.find("X-aws-ec2-metadata-token: TOKEN==\r\n"));
    }

    EXPECT_EQ("one", Id());
    EXPECT_EQ(3u, seen_.size()) << "a key that is valid is kept";
}

TEST_F(MachineIdentity, AtTencentCloudHasItsOwnNames)
{
    pages_ = {{TENCENT, "role"},
              {std::string(TENCENT) + "role",
               R"({"TmpSecretId":"AKID","TmpSecretKey":"k","ExpiredTime":4133980800,
                  "Expiration":"2101-01-01T00:00:00Z","Token":"t","Code":"Success"})"}};
    for (const char *uri : {"cosn://b-1/", "cos://b-1/"}) {
        ASSERT_EQ(0, Open(uri, "org.apache.hadoop.fs.auth.CVMInstanceCredentialsProvider"));
        EXPECT_EQ("AKID", Id());
    }
}

TEST_F(MachineIdentity, AKeyThatEndsSoonIsReplacedAndServesUntilThen)
{
    ASSERT_EQ(0, Open("s3://b/"));
    Grant("ended", InSeconds(-1));
    EXPECT_EQ("ended", Id());
    Grant("soon", InSeconds(120));
    EXPECT_EQ("soon", Id());

    // The service has no other one yet: it is not asked each time.
    size_t asked = seen_.size();

    EXPECT_EQ("soon", Id());
    EXPECT_EQ(asked, seen_.size());
}

TEST_F(MachineIdentity, ARoleThatIsTakenAwayIsMissedWhenTheKeyEnds)
{
    ASSERT_EQ(0, Open("s3://b/"));
    Grant("ended", InSeconds(-1));
    EXPECT_EQ("ended", Id());
    pages_.erase(AWS);
    EXPECT_EQ("this machine has no role: give it one, or the mount an access key", Id());
    EXPECT_EQ(GFS_EUNAUTH, rc_);
}

TEST_F(MachineIdentity, AMachineWithoutARoleIsNoMissingFile)
{
    ASSERT_EQ(0, Open("s3://b/"));
    for (const char *path : {"/latest/meta-data/iam/security-credentials/the%20role",
                             "/latest/meta-data/iam/security-credentials/", "/latest/api/token"}) {
        pages_.erase(path);
        Id();
        EXPECT_EQ(GFS_EUNAUTH, rc_) << err_.text;
    }
}

TEST_F(MachineIdentity, NonsenseIsAnError)
{
    const std::string key = std::string(AWS) + "the%20role";
    const std::string good = pages_[key];

    ASSERT_EQ(0, Open("s3://b/"));
    for (const std::string &text :
         {std::string("<html>"), std::string("{}"), std::string("[1]"),
          std::string(70000, ' ') + good,
          std::string(R"({"AccessKeyId":1,"SecretAccessKey":"s","Token":"t"})"),
          std::string(
              R"({"AccessKeyId":"a","SecretAccessKey":"s","Token":"t","Expiration":"soon"})"),
          R"({"AccessKeyId":")" + std::string(20000, 'x') +
              R"(","SecretAccessKey":"s","Token":"t","Expiration":"2101-01-01T00:00:00Z"})"}) {
        pages_[key] = text;
        Id();
        EXPECT_EQ(GFS_EPROTO, rc_) << text.substr(0, 60);
    }
    pages_[key] = good;
    for (const std::string &text :
         {std::string(2000, 'x'), std::string("a\r\nX-More: b"), std::string()}) {
        pages_["/latest/api/token"] = text;
        Id();
        EXPECT_EQ(GFS_EPROTO, rc_) << text.substr(0, 60);
    }
}

TEST_F(MachineIdentity, RedirectsAreNotFollowed)
{
    const std::string key = std::string(AWS) + "the%20role";

    pages_["/other"] = pages_[key];
    pages_[key] =
        FakeServer::Answer("302 Found", "Location: " + server_.Url("/other") + "\r\n", "");
    ASSERT_EQ(0, Open("s3://b/"));
    Id();
    EXPECT_NE(0, rc_);
    EXPECT_EQ(key, seen_.back().path);
}

TEST_F(MachineIdentity, IsUsedOnlyWhenItIsAskedForAndForItsOwnCloud)
{
    EXPECT_EQ(0, Open("s3://b/", ""));
    EXPECT_EQ(nullptr, identity_);
    EXPECT_EQ(0, Open("s3://b/", "org.apache.hadoop.fs.s3a.SimpleAWSCredentialsProvider"));
    EXPECT_EQ(nullptr, identity_);
    EXPECT_EQ(GFS_EINVAL, Open("oss://b/"));
    EXPECT_NE(nullptr, strstr(err_.text, "aliyuncs.com")) << err_.text;
}

} // namespace
