#include <gtest/gtest.h>

#include <fstream>
#include <string>

#include <gfs/base/kernel.h>

TEST(Kernel, VersionsAreComparedAsNumbers)
{
    EXPECT_FALSE(gfs_kernel_has("5.4.0-1103-aws", GFS_KERNEL_MOUNT));
    EXPECT_FALSE(gfs_kernel_has("4.18.0-553.el8_10.x86_64", GFS_KERNEL_MOUNT));
    EXPECT_TRUE(gfs_kernel_has("5.6", GFS_KERNEL_MOUNT));
    EXPECT_TRUE(gfs_kernel_has("5.10.223-212.873.amzn2.x86_64", GFS_KERNEL_MOUNT));
    EXPECT_TRUE(gfs_kernel_has("6.1.0-47-amd64", GFS_KERNEL_MOUNT));
    EXPECT_FALSE(gfs_kernel_has("6.8.0-1021-gke", GFS_KERNEL_RESEND));
    EXPECT_TRUE(gfs_kernel_has("6.12.37+", GFS_KERNEL_RESEND));
    EXPECT_FALSE(gfs_kernel_has("6.2.0", GFS_KERNEL_SKIP_OPEN));
    EXPECT_TRUE(gfs_kernel_has("7.0.0-rc1", GFS_KERNEL_SKIP_OPEN));
}

TEST(Kernel, TextThatIsNoReleaseHasNoFeature)
{
    for (const char *text : {"", "7", "7.", "7.x", "v7.0", "-7.0", " 7.0", ".9"}) {
        EXPECT_FALSE(gfs_kernel_has(text, GFS_KERNEL_MOUNT)) << text;
    }
}

TEST(Kernel, TheErrorNamesFeatureAndBothVersions)
{
    gfs_err err = GFS_ERR_INIT;

    EXPECT_EQ(gfs_kernel_lacks("6.1.0", GFS_KERNEL_PASSTHROUGH, &err), GFS_EUNSUPPORTED);
    EXPECT_STREQ(err.text, "Passthrough mode needs Linux 6.9; the node runs 6.1.0");
}

TEST(Kernel, TheRunningReleaseIsThatOfProc)
{
    std::string release;

    std::ifstream("/proc/sys/kernel/osrelease") >> release;
    EXPECT_EQ(gfs_kernel_running().release, release);
}
