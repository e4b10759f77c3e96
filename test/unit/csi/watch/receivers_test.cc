// Which containers a mount on a target reaches, by the mount tables of a made-up /proc.
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <string>

extern "C" {
#include "watch/receivers_priv.h"
}

#include "support/temp_dir.h"

namespace
{

class Receivers : public testing::Test
{
  protected:
    // `mount`: root, mount point, options and optional fields, as mountinfo has them.
    void AddProcess(const std::string &mount)
    {
        const std::string pid = std::to_string(++pid_), dir = proc_ / pid;

        std::filesystem::create_directories(dir + "/ns");
        std::filesystem::create_symlink("mnt:[" + pid + "]", dir + "/ns/mnt");
        std::filesystem::create_symlink("/", dir + "/root");
        std::ofstream(dir + "/mountinfo")
            << "20 1 0:50 " << mount << " - fuse.goosefs-fuse goosefs-fuse rw\n";
    }

    bool AnyReadOnly(int peer_group = 7)
    {
        gfsi_csi_receivers *receivers = nullptr;
        gfs_mount_entry target = {};
        gfs_err err = GFS_ERR_INIT;

        target.root = "/";
        target.peer_group = peer_group;
        EXPECT_EQ(gfsi_csi_receivers_read(proc_.path().c_str(), &receivers, &err), 0) << err.text;

        const bool any =
            receivers != nullptr && gfsi_csi_receivers_any_read_only(receivers, &target);

        gfsi_csi_receivers_free(receivers);
        return any;
    }

    TempDir proc_;
    int pid_ = 0;
};

TEST_F(Receivers, AReadOnlySlaveCounts)
{
    AddProcess("/ /data rw master:7");
    EXPECT_FALSE(AnyReadOnly());
    AddProcess("/ /data ro master:7");
    EXPECT_TRUE(AnyReadOnly());
}

TEST_F(Receivers, AReadOnlyPeerCounts)
{
    AddProcess("/ /data ro shared:7");
    EXPECT_TRUE(AnyReadOnly());
}

TEST_F(Receivers, PropagationIsFollowedThroughTheRuntimesNamespace)
{
    AddProcess("/ /data ro master:9");
    AddProcess("/ /kubelet/pods/1/volumes/kubernetes.io~csi/pv/mount rw shared:9 master:8");
    EXPECT_FALSE(AnyReadOnly());
    AddProcess("/ /kubelet/pods/1/volumes/kubernetes.io~csi/pv/mount rw shared:8 master:7");
    EXPECT_TRUE(AnyReadOnly());
}

TEST_F(Receivers, WhatTheMountDoesNotReachDoesNotCount)
{
    AddProcess("/ /private ro");
    AddProcess("/ /of-another-pod ro master:70");
    AddProcess("/logs /sub-path ro master:7");
    EXPECT_FALSE(AnyReadOnly());
    EXPECT_FALSE(AnyReadOnly(0));
}

TEST_F(Receivers, AServiceThatSeesTheWholeNodeReadOnlyDoesNotCount)
{
    AddProcess("/ /host/kubelet/pods/1/volumes/kubernetes.io~csi/pv/mount ro master:7");
    EXPECT_FALSE(AnyReadOnly());
}

TEST_F(Receivers, AProcessThatHasEndedIsLeftOut)
{
    std::filesystem::create_directory(proc_ / "999");
    AddProcess("/ /data ro master:7");
    EXPECT_TRUE(AnyReadOnly());
}

TEST_F(Receivers, ATableThatCannotBeReadIsAnError)
{
    gfsi_csi_receivers *receivers = nullptr;

    EXPECT_EQ(gfsi_csi_receivers_read(proc_.path().c_str(), &receivers, nullptr), GFS_EINVAL);
    AddProcess("/ /data ro master:7");
    std::filesystem::remove(proc_ / "1/mountinfo");
    EXPECT_EQ(gfsi_csi_receivers_read(proc_.path().c_str(), &receivers, nullptr), GFS_ENOENT);
    EXPECT_EQ(gfsi_csi_receivers_read((proc_ / "none").c_str(), &receivers, nullptr), GFS_ENOENT);
    EXPECT_EQ(receivers, nullptr);
}

} // namespace
