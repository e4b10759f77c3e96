// What a mount of `goosefs up` takes from the shell's AWS configuration.
#include <map>
#include <string>

#include <gtest/gtest.h>

#include <gfs/ufs/aws.h>

#include "support/aws_shell.h"

namespace
{

using Props = std::map<std::string, std::string>;

// The values that are added, or the error.
std::string Added(const Props &given = {}, const char *uri = "s3://b/")
{
    gfs_props *props = gfs_props_new();
    gfs_props *added = gfs_props_new();
    gfs_err err = GFS_ERR_INIT;
    std::string text;

    for (const auto &[name, value] : given) {
        gfs_props_set(props, name.c_str(), value.c_str());
    }

    int rc = gfs_ufs_aws_complete(uri, props, added, &err);

    for (size_t i = 0; i < gfs_props_count(added); i++) {
        const char *name = nullptr;
        const char *value = nullptr;

        gfs_props_at(added, i, &name, &value);
        text += (i > 0 ? " " : "") + std::string(value);
    }
    gfs_props_free(props);
    gfs_props_free(added);
    return rc < 0 ? err.text : text;
}

class AwsShellTest : public testing::Test
{
  protected:
    void SetUp() override
    {
        AwsShell::Set("GOOSEFS_TRUST_MOUNT_ENDPOINTS", "true");
    }

    AwsShell shell_;
};

TEST_F(AwsShellTest, CredentialsComeInTheOrderOfTheSdksAndNeverFromTheMachine)
{
    EXPECT_EQ("", Added());
    AwsShell::Set("AWS_CONTAINER_CREDENTIALS_FULL_URI", "http://127.0.0.1:1/");
    EXPECT_EQ("Container", Added());
    shell_.Write(".aws/credentials", "[default]\naws_access_key_id=a\naws_secret_access_key=b\n");
    EXPECT_EQ("Profile", Added());
    AwsShell::Set("AWS_ROLE_ARN", "r");
    AwsShell::Set("AWS_WEB_IDENTITY_TOKEN_FILE", "/token");
    EXPECT_EQ("WebIdentity", Added());
    AwsShell::Set("AWS_ACCESS_KEY_ID", "a");
    AwsShell::Set("AWS_SECRET_ACCESS_KEY", "b");
    EXPECT_EQ("Environment", Added());
}

TEST_F(AwsShellTest, VariablesWinOverTheProfileAndSpecificOnesOverGeneralOnes)
{
    shell_.Write(".aws/config", "[default]\nregion=profile\nendpoint_url=http://profile\n");
    EXPECT_EQ("http://profile profile", Added());
    shell_.Write(".aws/config",
                 "[default]\nregion=profile\nendpoint_url=http://profile\nservices=x\n"
                 "[services x]\ns3 =\n  endpoint_url=http://services\n");
    EXPECT_EQ("http://services profile", Added());
    AwsShell::Set("AWS_ENDPOINT_URL", "http://all");
    AwsShell::Set("AWS_DEFAULT_REGION", "default");
    EXPECT_EQ("http://all default", Added());
    AwsShell::Set("AWS_ENDPOINT_URL_S3", "http://s3");
    AwsShell::Set("AWS_REGION", "region");
    EXPECT_EQ("http://s3 region", Added());
    AwsShell::Set("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS", "true");
    EXPECT_EQ("region", Added());
}

TEST_F(AwsShellTest, OptionsWinUnderAnyOfTheirNames)
{
    AwsShell::Set("AWS_ACCESS_KEY_ID", "a");
    AwsShell::Set("AWS_SECRET_ACCESS_KEY", "b");
    AwsShell::Set("AWS_ENDPOINT_URL", "http://all");
    AwsShell::Set("AWS_REGION", "region");
    EXPECT_EQ("http://all region Environment", Added());
    EXPECT_EQ("http://all region", Added({{"aws.accessKeyId", "i"}, {"aws.secretKey", "s"}}));
    EXPECT_EQ("http://all region", Added({{"fs.s3a.aws.credentials.provider", "Anonymous"}}));
    EXPECT_EQ("region Environment", Added({{"alluxio.underfs.s3.endpoint", "http://own"}}));
    EXPECT_EQ("http://all Environment", Added({{"fs.s3a.endpoint.region", "own"}}));
    EXPECT_EQ("Environment", Added({{"fs.s3a.endpoint", "s3.eu-west-1.amazonaws.com"}}));
    EXPECT_EQ("", Added({{"fs.cosn.bucket.region", "r"}}, "cosn://b/"));
    EXPECT_EQ("", Added({}, "https://h/"));
}

TEST_F(AwsShellTest, TheShellsCredentialsAssumeTheMountsRole)
{
    shell_.Write(".aws/credentials", "[default]\naws_access_key_id=a\naws_secret_access_key=b\n");
    EXPECT_EQ("Profile", Added({{"fs.s3a.aws.credentials.provider", "AssumedRole"},
                                {"fs.s3a.assumed.role.arn", "r"}}));
}

TEST_F(AwsShellTest, ABrokenConfigurationStopsOnlyMountsThatDependOnIt)
{
    const Props keys = {{"aws.accessKeyId", "i"}, {"aws.secretKey", "s"}};
    const std::string error =
        shell_.Write(".aws/config", "nonsense") + ":1: expected NAME = VALUE or [SECTION]";
    Props whole = keys;

    whole["fs.s3a.endpoint"] = "http://own";
    EXPECT_EQ(error, Added());
    EXPECT_EQ(error, Added(keys)) << "the file may name the endpoint";
    EXPECT_EQ("", Added(whole));

    shell_.Write(".aws/config", "[default]\nsso_session=x\n");
    EXPECT_EQ(0U, Added().find("AWS profile 'default': sso_session is not supported"));
    EXPECT_EQ("", Added(keys));
    AwsShell::Set("AWS_ENDPOINT_URL", "http://me:hunter2@host");
    EXPECT_EQ("the configured AWS endpoint URL has a user name", Added(keys));
}

} // namespace
