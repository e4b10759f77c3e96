// goosefs up hands the shell's AWS identity to masters and workers without copying a secret.
#include <filesystem>
#include <string>

#include <gtest/gtest.h>

#include "support/aws_shell.h"

extern "C" {
#include "aws_shell.h"
}

namespace
{

class UpAwsShell : public testing::Test
{
  protected:
    void TearDown() override
    {
        gfsi_up_objects_fini(&objects_);
    }

    int Take(const char *origin)
    {
        gfs_up_opts opts = {};

        opts.origin = origin;
        opts.mount = "/mnt/b";

        int rc = gfsi_up_objects_load(&opts, &objects_, &err_);

        return rc < 0 ? rc : gfsi_up_take_aws_shell(&objects_, nullptr, &err_);
    }

    static std::string Text(const gfs_kvs &kvs)
    {
        std::string text;

        for (size_t i = 0; i < kvs.n; i++) {
            text += std::string(kvs.items[i].key) + "=" + kvs.items[i].value + " ";
        }
        return text;
    }

    AwsShell shell_;
    gfsi_up_objects objects_ = {};
    gfs_err err_ = GFS_ERR_INIT;
};

TEST_F(UpAwsShell, TheMountNamesTheProviderAndProcessesArePinnedToTheKeysId)
{
    AwsShell::Set("AWS_ACCESS_KEY_ID", "id");
    AwsShell::Set("AWS_SECRET_ACCESS_KEY", "hunter2");
    AwsShell::Set("AWS_SESSION_TOKEN", "hunter2");
    AwsShell::Set("AWS_ENDPOINT_URL_S3", "http://127.0.0.1:1");
    ASSERT_EQ(0, Take("s3://b/")) << err_.text;
    EXPECT_EQ("goosefs.underfs.s3.endpoint=http://127.0.0.1:1 "
              "goosefs.underfs.s3.credentials.provider=Environment ",
              Text(objects_.dataset->dataset->mounts[0].options));
    for (const gfs_kvs &env :
         {objects_.runtime->runtime->master.env, objects_.runtime->runtime->worker.env}) {
        EXPECT_STREQ("id", gfs_kvs_get(&env, "AWS_ACCESS_KEY_ID"));
        EXPECT_EQ(std::string::npos, Text(env).find("hunter2"));
    }
}

TEST_F(UpAwsShell, RelativePathsBecomeAbsoluteForProcessesThatRunInTheRoot)
{
    AwsShell::Set("AWS_CONFIG_FILE", "no-such-config");
    ASSERT_EQ(0, Take("s3://b/")) << err_.text;
    EXPECT_EQ((std::filesystem::current_path() / "no-such-config").string(),
              getenv("AWS_CONFIG_FILE"));
}

TEST_F(UpAwsShell, OtherOriginsDoNotDependOnTheAwsConfiguration)
{
    AwsShell::Set("AWS_PROFILE", "missing");
    ASSERT_EQ(0, Take("https://h/")) << err_.text;
    EXPECT_EQ("", Text(objects_.dataset->dataset->mounts[0].options));
}

} // namespace
