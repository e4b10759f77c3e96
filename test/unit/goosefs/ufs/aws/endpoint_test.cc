// Which hosts AWS itself runs. No test here opens a connection.
#include <cstring>

#include <gtest/gtest.h>

extern "C" {
#include "aws/endpoint.h"
}

namespace
{

TEST(AwsEndpoint, RegionsHaveAFormThatNoServiceHas)
{
    for (const char *name : {"us-east-1", "us-gov-west-1", "cn-northwest-1", "eusc-de-east-1"}) {
        EXPECT_TRUE(gfsi_aws_is_region(name, strlen(name))) << name;
    }
    for (const char *name : {"", "s3", "s3-us-west-2", "dualstack", "compute-1", "us-east-", "auto",
                             "us-east-1.elb", "-east-1"}) {
        EXPECT_FALSE(gfsi_aws_is_region(name, strlen(name))) << name;
    }
}

TEST(AwsEndpoint, HostsOfAwsCustomersAreNotTheServices)
{
    for (const char *host :
         {"sts.amazonaws.com", "sts.eu-west-1.amazonaws.com", "sts-fips.us-east-2.amazonaws.com",
          "sts.cn-north-1.amazonaws.com.cn", "vpce-1a-2b.sts.us-east-1.vpce.amazonaws.com"}) {
        EXPECT_TRUE(gfsi_aws_is_service_host(host, "sts")) << host;
    }
    EXPECT_TRUE(gfsi_aws_is_service_host("s3-fips.dualstack.us-east-2.amazonaws.com", "s3"));
    for (const char *host :
         {"sts.s3.amazonaws.com", "sts.s3-us-west-2.amazonaws.com",
          "sts.s3.us-east-1.amazonaws.com", "sts-1.us-east-1.elb.amazonaws.com",
          "sts-1.elb.us-east-1.amazonaws.com", "sts.execute-api.us-east-1.amazonaws.com",
          "sts.amazonaws.com.example.org", "sts.amazonaws.com:8443",
          "example.org#.sts.amazonaws.com", "stsx.amazonaws.com", ".amazonaws.com", ""}) {
        EXPECT_FALSE(gfsi_aws_is_service_host(host, "sts")) << host;
    }
}

} // namespace
