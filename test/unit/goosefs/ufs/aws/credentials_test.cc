// Credential providers. Every server that is asked for a key is on loopback; identities that would ask
// a cloud are only inspected.
#include <chrono>
#include <ctime>
#include <future>
#include <map>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "../fake_server.h"
#include "support/aws_shell.h"

extern "C" {
#include "props.h"
#include "s3/identity_priv.h"
}

namespace
{

using Props = std::map<std::string, std::string>;

constexpr const char *PROVIDER = "fs.s3a.aws.credentials.provider";
constexpr const char *HADOOP_CHAIN =
    "\n  org.apache.hadoop.fs.s3a.TemporaryAWSCredentialsProvider,"
    "\n  org.apache.hadoop.fs.s3a.SimpleAWSCredentialsProvider,"
    "\n  software.amazon.awssdk.auth.credentials.EnvironmentVariableCredentialsProvider,"
    "\n  org.apache.hadoop.fs.s3a.auth.IAMInstanceCredentialsProvider\n";

#define EXPECT_HAS(text, part) EXPECT_PRED_FORMAT2(testing::IsSubstring, part, std::string(text))

std::string InSeconds(int seconds)
{
    time_t at = time(nullptr) + seconds;
    char text[32];
    tm parts = {};

    strftime(text, sizeof(text), "%Y-%m-%dT%H:%M:%SZ", gmtime_r(&at, &parts));
    return text;
}

class AwsCredentials : public testing::Test
{
  protected:
    void SetUp() override
    {
        AwsShell::Set("AWS_ENDPOINT_URL_STS", server_.Url("/sts"));
        AwsShell::Set("AWS_EC2_METADATA_SERVICE_ENDPOINT", server_.Url());
    }

    void TearDown() override
    {
        Close();
    }

    void Close()
    {
        identity_ = gfsi_s3_identity_free(identity_);
        props_ = gfs_props_free(props_);
    }

    // "", or the error.
    std::string Open(const Props &given, const std::string &uri = "s3://b/",
                     const char *proxy = nullptr)
    {
        gfs_props *props = gfs_props_new();
        gfs_err err = GFS_ERR_INIT;

        Close();
        for (const auto &[name, value] : given) {
            gfs_props_set(props, name.c_str(), value.c_str());
        }
        gfs_ufs_limits_init(&limits_);
        limits_.tries = 1;

        int rc =
            gfsi_ufs_props_check("s3", uri.substr(0, uri.find(':')).c_str(), props, &props_, &err);
        const gfsi_s3_identity_options options = {props_, &place_, &limits_, proxy};

        gfs_props_free(props);
        rc = rc < 0 ? rc : gfsi_s3_place_init(uri.c_str(), props_, &place_, &err);
        rc = rc < 0 ? rc : gfsi_s3_identity_new(&options, &identity_, &err);
        return rc < 0 ? err.text : "";
    }

    // "ID:SECRET:TOKEN", or the error.
    std::string Keys()
    {
        gfsi_s3_keys keys = {};
        gfs_err err = GFS_ERR_INIT;

        rc_ = identity_ != nullptr ? gfsi_s3_identity_keys(identity_, &keys, &err)
                                   : gfsi_s3_keys_of_props(props_, &keys, &err);
        return rc_ < 0 ? err.text : std::string(keys.id) + ":" + keys.secret + ":" + keys.token;
    }

    std::string KeysOf(const Props &given)
    {
        std::string error = Open(given);

        return error.empty() ? Keys() : error;
    }

    std::string KeysOfProfile(const std::string &config)
    {
        shell_.Write(".aws/config", config);
        return KeysOf({{PROVIDER, "com.amazonaws.auth.profile.ProfileCredentialsProvider"}});
    }

    // Instead of waiting for the time at which the key is to be replaced.
    void MakeDue()
    {
        identity_->cache.refresh_ms = 0;
    }

    static void SetKeyVariables()
    {
        AwsShell::Set("AWS_ACCESS_KEY_ID", "env");
        AwsShell::Set("AWS_SECRET_ACCESS_KEY", "s");
        AwsShell::Set("AWS_SESSION_TOKEN", "env-token");
    }

    void SetWebIdentity()
    {
        AwsShell::Set("AWS_ROLE_ARN", "web");
        AwsShell::Set("AWS_WEB_IDENTITY_TOKEN_FILE", shell_.Write("jwt", "a.b.c\n"));
    }

    void SetContainer()
    {
        AwsShell::Set("AWS_CONTAINER_CREDENTIALS_FULL_URI", server_.Url("/v1/pod?id=7"));
    }

    static Props Role(Props more = {})
    {
        more.insert({{PROVIDER, "org.apache.hadoop.fs.s3a.auth.AssumedRoleCredentialProvider"},
                     {"fs.s3a.assumed.role.arn", "reader"}});
        return more;
    }

    // STS answers a key whose id is the role's name.
    std::string Grant(const FakeRequest &request) const
    {
        if (request.path == "/sts/") {
            size_t at = request.body.find("RoleArn=") + 8;

            return "<R><AccessKeyId>" + request.body.substr(at, request.body.find('&', at) - at) +
                   "</AccessKeyId><SecretAccessKey>s</SecretAccessKey><SessionToken>" + token_ +
                   "</SessionToken><Expiration>" + expires_ + "</Expiration></R>";
        }
        if (request.path == "/latest/api/token" || request.path.back() == '/') {
            return "machine";
        }
        return R"({"AccessKeyId":")" + request.path.substr(request.path.rfind('/') + 1, 3) +
               R"(","SecretAccessKey":"s","Token":")" + token_ + R"(","Expiration":")" + expires_ +
               "\"}";
    }

    AwsShell shell_;
    std::string token_ = "t";
    std::string expires_ = InSeconds(3600);
    std::function<std::string()> instead_; // answers in place of a grant
    std::vector<FakeRequest> seen_;
    FakeServer server_{[this](const FakeRequest &request) {
        seen_.push_back(request);
        return instead_ ? instead_() : FakeServer::Answer("200 OK", "", Grant(request));
    }};
    gfs_props *props_ = nullptr;
    gfs_ufs_limits limits_ = {};
    gfsi_s3_place place_ = {};
    gfsi_s3_identity *identity_ = nullptr;
    std::atomic<int> rc_{0};
};

// ---- chains ----

TEST_F(AwsCredentials, TheDefaultChainHasTheOrderOfTheSdks)
{
    for (const char *name :
         {"Default", "com.amazonaws.auth.DefaultAWSCredentialsProviderChain",
          "software.amazon.awssdk.auth.credentials.DefaultCredentialsProvider"}) {
        EXPECT_EQ("mac:s:t", KeysOf({{PROVIDER, name}})) << name;
    }
    SetContainer();
    EXPECT_EQ("pod:s:t", KeysOf({{PROVIDER, "Default"}}));
    shell_.Write(".aws/credentials",
                 "[default]\naws_access_key_id=file\naws_secret_access_key=s\n");
    EXPECT_EQ("file:s:", KeysOf({{PROVIDER, "Default"}}));
    SetWebIdentity();
    EXPECT_EQ("web:s:t", KeysOf({{PROVIDER, "Default"}}));
    SetKeyVariables();
    EXPECT_EQ("env:s:env-token", KeysOf({{PROVIDER, "Default"}}));
    EXPECT_EQ(
        "own:o:",
        KeysOf({{PROVIDER, "Default"}, {"fs.s3a.access.key", "own"}, {"fs.s3a.secret.key", "o"}}));
}

TEST_F(AwsCredentials, HadoopsDefaultListFindsMachineContainerAndVariables)
{
    EXPECT_EQ("mac:s:t", KeysOf({{PROVIDER, HADOOP_CHAIN}}));
    SetContainer();
    EXPECT_EQ("pod:s:t", KeysOf({{PROVIDER, HADOOP_CHAIN}}));
    SetKeyVariables();
    EXPECT_EQ("env:s:env-token", KeysOf({{PROVIDER, HADOOP_CHAIN}}));
}

TEST_F(AwsCredentials, AListIsTriedInItsOrderButTheMachineComesLast)
{
    SetContainer();
    SetKeyVariables();
    EXPECT_EQ("pod:s:t", KeysOf({{PROVIDER, "InstanceProfile,WebIdentity,Container,Environment"}}));
}

TEST_F(AwsCredentials, AMountThatNamesNoProviderGetsNothingOfTheProcess)
{
    SetKeyVariables();
    SetContainer();
    EXPECT_EQ("::", KeysOf({}));
    EXPECT_EQ("::",
              KeysOf({{PROVIDER, "org.apache.hadoop.fs.s3a.AnonymousAWSCredentialsProvider"}}));
}

TEST_F(AwsCredentials, AnUnknownProviderIsAnErrorThatNamesIt)
{
    SetKeyVariables();
    EXPECT_HAS(KeysOf({{PROVIDER, "Environment, org.example.Vault"}}),
               "unknown credential provider 'org.example.Vault'");
    EXPECT_HAS(Open({{"fs.oss.credentials.provider", "org.example.Ram"}, {"fs.oss.region", "r"}},
                    "oss://b/"),
               "'org.example.Ram'");
    EXPECT_EQ("a:b:", KeysOf({{PROVIDER, "org.example.Vault"},
                              {"fs.s3a.access.key", "a"},
                              {"fs.s3a.secret.key", "b"}}))
        << "the mount's own key never needed the provider";
}

TEST_F(AwsCredentials, AListWithoutCredentialsIsUnsignedOnlyIfItSaysSo)
{
    EXPECT_EQ("no credential provider of the mount has credentials: the mount has no access key; "
              "AWS_ACCESS_KEY_ID is not set; the AWS profile has no credentials",
              KeysOf({{PROVIDER, "Simple,Environment,Profile"}}));
    EXPECT_EQ("::", KeysOf({{PROVIDER, "Environment,Anonymous"}}));

    instead_ = [] { return FakeServer::Answer("404 Not Found", "", ""); };
    EXPECT_HAS(KeysOf({{PROVIDER, "Default"}}), "has no key");
    EXPECT_EQ("::", KeysOf({{PROVIDER, "Default,Anonymous"}}));
    instead_ = nullptr;
    MakeDue();
    EXPECT_EQ("mac:s:t", Keys());
}

TEST_F(AwsCredentials, TheMetadataServiceCanBeSwitchedOff)
{
    AwsShell::Set("AWS_EC2_METADATA_DISABLED", "true");
    EXPECT_HAS(KeysOf({{PROVIDER, "Default"}}), "AWS_EC2_METADATA_DISABLED");
    EXPECT_EQ("::", KeysOf({{PROVIDER, "Default,Anonymous"}}));
    EXPECT_EQ(0, server_.Requests());
}

TEST_F(AwsCredentials, BucketsOfOtherCloudsGetNothingOfAws)
{
    SetKeyVariables();
    SetWebIdentity();
    EXPECT_HAS(
        Open({{"fs.cosn.credentials.provider", "EnvironmentVariableCredentialProvider,WebIdentity"},
              {"fs.cosn.bucket.region", "r"}},
             "cosn://b/"),
        "no credential provider of the mount has credentials");
}

TEST_F(AwsCredentials, HalfAKeyInTheEnvironmentIsAnError)
{
    AwsShell::Set("AWS_ACCESS_KEY_ID", "env");
    EXPECT_HAS(KeysOf({{PROVIDER, "Default"}}), "AWS_SECRET_ACCESS_KEY is not set");
}

// ---- containers ----

TEST_F(AwsCredentials, TheContainersTokenIsReadForEachRequest)
{
    SetContainer();
    AwsShell::Set("AWS_CONTAINER_AUTHORIZATION_TOKEN", "Basic plain");
    EXPECT_EQ("pod:s:t", KeysOf({{PROVIDER, "Container"}}));
    AwsShell::Set("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", shell_.Write("token", "first\n"));
    EXPECT_EQ("pod:s:t", KeysOf({{PROVIDER, "Container"}}));
    shell_.Write("token", "second");
    token_ = "";
    MakeDue();
    EXPECT_EQ("pod:s:", Keys());
    ASSERT_EQ(3U, seen_.size());
    EXPECT_EQ("/v1/pod?id=7", seen_[0].path);
    EXPECT_EQ("Basic plain", seen_[0].authorization);
    EXPECT_EQ("first", seen_[1].authorization);
    EXPECT_EQ("second", seen_[2].authorization);

    shell_.Write("token", "a\r\nX-More: b");
    EXPECT_HAS(KeysOf({{PROVIDER, "Container"}}), "not one line");
    AwsShell::Set("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", "/nonexistent");
    EXPECT_HAS(KeysOf({{PROVIDER, "Container"}}), "/nonexistent");
    EXPECT_EQ(GFS_EUNAUTH, rc_);
    EXPECT_EQ(3U, seen_.size());
}

// The URL, or the error's text.
std::string ContainerUrl(const char *relative, const char *full)
{
    char server[GFSI_S3_HOST_MAX];
    gfs_err err = GFS_ERR_INIT;
    gfs_buf url;

    gfs_buf_init(&url, 4096);

    const int rc = gfsi_aws_container_url(relative, full, &url, server, &err);
    std::string result = rc == 0 ? gfs_buf_str(&url) : err.text;

    gfs_buf_fini(&url);
    return result;
}

TEST(AwsContainerUrl, PlainHttpIsOnlyForLoopbackAndTheAgents)
{
    for (const char *url : {"http://169.254.170.23/v1/credentials", "http://[fd00:ec2::23]/v1",
                            "http://localhost:1", "https://example.invalid/k"}) {
        EXPECT_EQ(url, ContainerUrl("", url));
    }
    for (const char *url :
         {"http://example.invalid/", "http://127.0.0.1:1@example.invalid/",
          "http://127.0.0.1.example.invalid/", "file:///k", "127.0.0.1", "http://["}) {
        EXPECT_HAS(ContainerUrl("", url), "must be https") << url;
    }
    EXPECT_EQ("http://169.254.170.2/v2/credentials/7", ContainerUrl("/v2/credentials/7", "unused"));
    EXPECT_HAS(ContainerUrl(".example.invalid/", ""), "does not begin with '/'");
}

TEST_F(AwsCredentials, NoBadAnswerIsAKeyOrAMissingObject)
{
    SetContainer();
    SetWebIdentity();
    for (const char *status : {"200 OK", "302 Found", "403 No", "404 No", "412 No"}) {
        for (const char *body : {"", "<html>", "{}", R"({"AccessKeyId":"a"})",
                                 "<R><AccessKeyId>a</AccessKeyId></R>"}) {
            instead_ = [=] { return FakeServer::Answer(status, "Location: /other\r\n", body); };
            for (const char *provider : {"Container", "WebIdentity"}) {
                EXPECT_EQ(std::string::npos, KeysOf({{PROVIDER, provider}}).find("id=7"));
                EXPECT_EQ(status[0] == '2' ? GFS_EPROTO : GFS_EUNAUTH, rc_)
                    << provider << " " << status << " " << body;
            }
        }
    }
}

// ---- profiles ----

TEST_F(AwsCredentials, TheVariablesSelectProfileAndFiles)
{
    const char *config = "[default]\naws_access_key_id=config\naws_secret_access_key=c\n"
                         "[profile dev]\naws_access_key_id=dev\naws_secret_access_key=d\n";

    EXPECT_EQ("config:c:", KeysOfProfile(config));
    shell_.Write(".aws/credentials",
                 "[default]\naws_access_key_id=a\naws_secret_access_key=b\naws_session_token=c\n");
    EXPECT_EQ("a:b:c", KeysOfProfile(config));
    AwsShell::Set("AWS_PROFILE", "dev");
    EXPECT_EQ("dev:d:", KeysOfProfile(config));
    shell_.Write("other", "[dev]\naws_access_key_id=other\naws_secret_access_key=o\n");
    AwsShell::Set("AWS_SHARED_CREDENTIALS_FILE", "~/other");
    EXPECT_EQ("other:o:", KeysOfProfile(config));
    AwsShell::Set("AWS_PROFILE", "typo");
    EXPECT_HAS(KeysOf({{PROVIDER, "Default"}}), "there is no AWS profile 'typo'");
}

TEST_F(AwsCredentials, KeysThatChangeInTheFileArePickedUp)
{
    ASSERT_EQ("a:b:", KeysOfProfile("[default]\naws_access_key_id=a\naws_secret_access_key=b\n"));
    shell_.Write(".aws/config", "[default]\naws_access_key_id=c\n");
    MakeDue();
    EXPECT_EQ("a:b:", Keys()) << "the file is half written";
    shell_.Write(".aws/config", "[default]\naws_access_key_id=c\naws_secret_access_key=d\n");
    MakeDue();
    EXPECT_EQ("c:d:", Keys());
    EXPECT_LE(identity_->cache.refresh_ms, (time(nullptr) + 3) * 1000); // time() lags by a tick
}

TEST_F(AwsCredentials, AProfileThatCannotWorkSaysWhy)
{
    const std::pair<const char *, const char *> cases[] = {
        {"sso_session=x", "AWS profile 'default': sso_session is not supported"},
        {"sso_start_url=x", "sso_start_url is not supported"},
        {"credential_process=/bin/true", "credential_process is not supported"},
        {"role_arn=r\nsource_profile=default\nmfa_serial=x", "mfa_serial is not supported"},
        {"role_arn=r\nsource_profile=a\n[profile a]\nsso_session=x", "'a': sso_session"},
        {"role_arn=r", "needs exactly one of"},
        {"role_arn=r\nsource_profile=a\ncredential_source=Environment", "needs exactly one of"},
        {"role_arn=r\nsource_profile=gone", "there is no AWS profile 'gone'"},
        {"role_arn=r\nsource_profile=a\n[profile a]\nregion=x", "'a': it has no keys"},
        {"role_arn=r\nsource_profile=default", "forms a loop"},
        {"role_arn=r\ncredential_source=Disk", "'Disk' is none of"},
        {"role_arn=r\ncredential_source=Environment", "AWS_ACCESS_KEY_ID is not set"},
        {"role_arn=r\nsource_profile=a\nduration_seconds=1h", "duration_seconds is not within"},
        {"aws_access_key_id=a", "aws_secret_access_key is not set"},
        {"aws_access_key_id=a\n  aws_secret_access_key=b", "config:2: an indented line continues"},
        {"services=x", "has no [services x]"},
    };

    for (const auto &[settings, error] : cases) {
        EXPECT_HAS(KeysOfProfile(std::string("[default]\n") + settings), error);
    }
    EXPECT_EQ(0, server_.Requests());
}

TEST_F(AwsCredentials, EachRoleOfAChainIsAssumedWithTheKeysOfItsSource)
{
    EXPECT_EQ("outer:s:t",
              KeysOfProfile("[default]\nrole_arn=outer\nsource_profile=middle\nexternal_id=x&y\n"
                            "role_session_name=me\nduration_seconds=900\nregion=eu-west-1\n"
                            "[profile middle]\nrole_arn=middle\nsource_profile=base\n"
                            "[profile base]\naws_access_key_id=base\naws_secret_access_key=s\n"));
    ASSERT_EQ(2U, seen_.size());
    EXPECT_HAS(seen_[0].authorization, "Credential=base/");
    EXPECT_HAS(seen_[1].authorization, "Credential=middle/");
    EXPECT_HAS(seen_[1].authorization, "/eu-west-1/sts/aws4_request");
    EXPECT_HAS(seen_[1].head, "x-amz-security-token: t\r\n");
    EXPECT_HAS(seen_[1].head, "Content-Type: application/x-www-form-urlencoded");
    EXPECT_EQ("Action=AssumeRole&Version=2011-06-15&RoleSessionName=me&RoleArn=outer"
              "&ExternalId=x%26y&DurationSeconds=900",
              seen_[1].body);
}

TEST_F(AwsCredentials, ARoleOfAProfileMayHaveAnySource)
{
    SetContainer();
    SetKeyVariables();

    const std::pair<std::string, const char *> cases[] = {
        {"source_profile=default\naws_access_key_id=self\naws_secret_access_key=s", "=self/"},
        {"credential_source=Environment", "=env/"},
        {"credential_source=EcsContainer", "=pod/"},
        {"credential_source=Ec2InstanceMetadata", "=mac/"},
        {"web_identity_token_file=" + shell_.Write("jwt", "a.b\n"), "&WebIdentityToken=a.b"},
    };

    for (const auto &[source, proof] : cases) {
        ASSERT_EQ("r:s:t", KeysOfProfile("[default]\nrole_arn=r\n" + source));
        EXPECT_HAS(seen_.back().authorization + seen_.back().body, proof);
    }
}

// ---- roles ----

TEST_F(AwsCredentials, HadoopsPropertiesAssumeARoleWithTheMountsKey)
{
    AwsShell::Set("AWS_ENDPOINT_URL_STS", "http://127.0.0.1:1");
    EXPECT_EQ("reader:s:t", KeysOf(Role({{"fs.s3a.access.key", "own"},
                                         {"fs.s3a.secret.key", "o"},
                                         {"fs.s3a.assumed.role.sts.endpoint", server_.Url("/sts")},
                                         {"fs.s3a.assumed.role.sts.endpoint.region", "moon"},
                                         {"fs.s3a.assumed.role.session.duration", "30m"},
                                         {"fs.s3a.assumed.role.policy", "{}"}})));
    ASSERT_EQ(1U, seen_.size());
    EXPECT_HAS(seen_[0].authorization, "Credential=own/");
    EXPECT_HAS(seen_[0].authorization, "/moon/sts/");
    EXPECT_HAS(seen_[0].body, "&Policy=%7B%7D&DurationSeconds=1800");
}

TEST_F(AwsCredentials, ARoleThatIsMisconfiguredIsAnError)
{
    EXPECT_HAS(Open({{PROVIDER, "AssumedRole"}}), "fs.s3a.assumed.role.arn");
    EXPECT_HAS(Open(Role()), "AWS_ACCESS_KEY_ID is not set");
    EXPECT_HAS(Open(Role({{"fs.s3a.assumed.role.credentials.provider", "Anonymous"}})),
               "without credentials");
    EXPECT_HAS(Open(Role({{"fs.s3a.assumed.role.credentials.provider", "Nope"}})), "'Nope'");
    SetKeyVariables();
    EXPECT_HAS(Open(Role({{"fs.s3a.assumed.role.session.duration", "60"}})), "from 15m to 12h");
}

TEST_F(AwsCredentials, ARefusalOfStsHasItsWordsButNotTheToken)
{
    SetKeyVariables();
    instead_ = [] {
        return FakeServer::Answer(
            "403 No", "", "<E><Code>AccessDenied</Code><Message>not for env-token</Message></E>");
    };
    EXPECT_EQ("STS refuses the role: 403 AccessDenied: not for ", KeysOf(Role()));
    EXPECT_EQ(GFS_EUNAUTH, rc_);
    instead_ = [] { return FakeServer::Answer("400 No", "", "<E><Code>Throttling</Code></E>"); };
    Keys();
    EXPECT_EQ(GFS_EUNAVAIL, rc_);
}

TEST_F(AwsCredentials, StsIsInTheRegionOfTheProcessElseOfTheBucket)
{
    const auto sts = [this](Props props) {
        props[PROVIDER] = "WebIdentity";
        EXPECT_EQ("", Open(props));
        return std::string(identity_ != nullptr ? identity_->base.url : "");
    };

    SetWebIdentity();
    unsetenv("AWS_ENDPOINT_URL_STS");
    EXPECT_EQ("https://sts.us-east-1.amazonaws.com/", sts({}));
    EXPECT_EQ("https://sts.cn-north-1.amazonaws.com.cn/", sts({{"aws.region", "cn-north-1"}}));
    EXPECT_EQ("https://sts.eu-west-2.amazonaws.com/",
              sts({{"fs.s3a.endpoint", "s3.dualstack.eu-west-2.amazonaws.com"}}));
    EXPECT_EQ("https://sts.us-east-1.amazonaws.com/", sts({{"aws.region", "s3"}}));
    AwsShell::Set("AWS_REGION", "ap-south-1");
    EXPECT_EQ("https://sts.ap-south-1.amazonaws.com/", sts({{"aws.region", "eu-west-1"}}));
    AwsShell::Set("AWS_ENDPOINT_URL", "https://all.invalid:443");
    EXPECT_EQ("https://all.invalid/", sts({}));
}

// ---- refresh ----

TEST_F(AwsCredentials, AKeyIsRefreshedBeforeItExpires)
{
    SetKeyVariables();
    for (const auto &[lifetime, margin] : {std::pair{3600, 300}, {200, 150}, {20, 5}}) {
        expires_ = InSeconds(lifetime);
        ASSERT_EQ("reader:s:t", KeysOf(Role()));
        EXPECT_GE(identity_->grant.expires_ms - identity_->cache.refresh_ms, margin * 1000);
        EXPECT_GT(identity_->cache.refresh_ms, time(nullptr) * 1000);
    }
    token_ = "new";
    MakeDue();
    EXPECT_EQ("reader:s:new", Keys());
}

TEST_F(AwsCredentials, AKeyThatTheStoreRefusesIsReplacedButNotForEachRefusal)
{
    FakeServer store([](const FakeRequest &request) {
        return request.head.find(": renewed") != std::string::npos && request.path == "/b/open"
                   ? FakeServer::Answer("200 OK", "ETag: \"1\"\r\n", "")
                   : FakeServer::Answer("403 Forbidden", "", "");
    });
    gfs_ufs *ufs = nullptr;
    gfs_ufs_stat stat = {};
    gfs_err err = GFS_ERR_INIT;

    SetKeyVariables();
    AwsShell::Set("AWS_ENDPOINT_URL", store.Url());
    props_ = gfs_props_new();
    for (const auto &[name, value] :
         Role({{"fs.s3a.endpoint", store.Url()}, {"aws.region", "us-east-1"}})) {
        gfs_props_set(props_, name.c_str(), value.c_str());
    }
    instead_ = [this] {
        token_ = seen_.size() == 1 ? "revoked" : "renewed";
        return FakeServer::Answer("200 OK", "", Grant(seen_.back()));
    };
    ASSERT_EQ(0, gfs_ufs_open("s3://b/", props_, nullptr, &ufs, &err)) << err.text;
    EXPECT_EQ(0, gfs_ufs_stat_path(ufs, "open", &stat, &err)) << err.text;
    EXPECT_EQ(GFS_EPERM, gfs_ufs_stat_path(ufs, "closed", &stat, &err));
    gfs_ufs_close(ufs);
    EXPECT_EQ(2U, seen_.size());
}

TEST_F(AwsCredentials, RequestsDoNotWaitForARefreshWhileTheKeyIsValid)
{
    std::promise<void> asked;
    std::promise<void> release;

    SetKeyVariables();
    ASSERT_EQ("reader:s:t", KeysOf(Role()));
    instead_ = [&] {
        asked.set_value();
        release.get_future().wait();
        return FakeServer::Answer("403 No", "", "");
    };
    MakeDue();

    auto refresher = std::async(std::launch::async, [this] { return Keys(); });

    asked.get_future().wait();

    auto other = std::async(std::launch::async, [this] { return Keys(); });

    EXPECT_EQ(std::future_status::ready, other.wait_for(std::chrono::seconds(20)));
    release.set_value();
    EXPECT_EQ("reader:s:t", other.get());
    EXPECT_EQ("reader:s:t", refresher.get()) << "a failed refresh keeps the valid key";
}

TEST(AwsTime, ExpiryMayHaveFractionsAndAnOffset)
{
    for (const char *text : {"2030-01-01T00:00:00Z", "2030-01-01T00:00:00.123456Z",
                             "2030-01-01T00:00:00+00:00", "2030-01-01T08:00:00.5+08:00"}) {
        EXPECT_EQ(INT64_C(1893456000000), gfsi_s3_identity_time_ms(text)) << text;
    }
    for (const char *text : {"", "soon", "2030-01-01T00:00:00", "2030-01-01T00:00:00Zx"}) {
        EXPECT_EQ(0, gfsi_s3_identity_time_ms(text)) << text;
    }
}

// ---- endpoints that a mount chooses ----

TEST_F(AwsCredentials, TheProcessesCredentialsGoOnlyToAwsOrToTheOperatorsEndpoint)
{
    const char *refusal = "the credentials of masters and workers are used only with";

    SetContainer();
    EXPECT_EQ("", Open({{PROVIDER, "Container"},
                        {"fs.s3a.endpoint", "bucket.vpce-1.s3.eu-west-1.vpce.amazonaws.com"}}));
    EXPECT_HAS(Open({{PROVIDER, "Container"}, {"fs.s3a.connection.ssl.enabled", "false"}}),
               refusal);
    EXPECT_HAS(Open({{PROVIDER, "Container"}, {"goosefs.underfs.s3.ca.file", "/ca"}}), refusal);

    const Props own = {{PROVIDER, "Container"}, {"fs.s3a.endpoint", "http://127.0.0.1:1"}};

    EXPECT_HAS(Open(own), refusal);
    AwsShell::Set("AWS_ENDPOINT_URL_S3", "http://127.0.0.1:10");
    EXPECT_HAS(Open(own), refusal);
    AwsShell::Set("AWS_ENDPOINT_URL_S3", "http://127.0.0.1:1/");
    EXPECT_EQ("", Open(own));
    EXPECT_HAS(Open(own, "s3://b/", "http://127.0.0.1:2"), refusal);
    unsetenv("AWS_ENDPOINT_URL_S3");
    AwsShell::Set("GOOSEFS_TRUST_MOUNT_ENDPOINTS", "true");
    EXPECT_EQ("", Open(own));
    EXPECT_EQ(0, server_.Requests());
}

TEST_F(AwsCredentials, AMountCannotRedirectWhatTheProcessSendsToSts)
{
    FakeServer tenant([](const FakeRequest &) { return FakeServer::Answer("403 No", "", ""); });
    Props props = Role({{"fs.s3a.assumed.role.credentials.provider", "WebIdentity"},
                        {"fs.s3a.assumed.role.sts.endpoint", tenant.Url()}});

    SetWebIdentity();
    EXPECT_HAS(KeysOf(props), "are not sent there");

    props["fs.s3a.assumed.role.sts.endpoint"] = "sts.eu-west-1.amazonaws.com";
    ASSERT_EQ("", Open(props));
    EXPECT_STREQ("eu-west-1", identity_->region);
    EXPECT_EQ(server_.Url("/sts/"), identity_->source->base.url);

    ASSERT_EQ("", Open(Role({{"fs.s3a.assumed.role.credentials.provider", "WebIdentity"}}),
                       "s3://b/", tenant.Url().c_str()));
    EXPECT_EQ("reader:s:t", Keys());
    EXPECT_EQ(0, tenant.Requests()) << "neither as STS nor as the mount's proxy";
}

} // namespace
