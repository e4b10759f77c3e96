// Readers and writers of one dataset on one node: each gets a file system of its kind.
#include <filesystem>

#include "unit/csi/fakes.h"

namespace
{

class Source : public FakeNode
{
  protected:
    enum Use { kOwner, kOwnerReadOnly, kView, kWithoutAttribute };

    const std::string second_path = fluid_path + ".second";

    // The owner's volume has the attribute `writable`. That of a dataset:// view has not.
    gfsi_csi_request Request(gfsi_csi_kind kind, Use use)
    {
        const bool owners = use == kOwner || use == kOwnerReadOnly;
        gfsi_csi_request r =
            request(kind, kind == GFSI_PUBLISH || kind == GFSI_UNPUBLISH ? Target(use) : staging);

        snprintf(r.volume.id, sizeof(r.volume.id), "%s", owners ? kVolume : "other");
        r.volume.writable = owners;
        r.volume.clean_policy = GFS_CSI_CLEAN_ON_DEMAND;
        r.use.read_only = use == kView || (use == kOwnerReadOnly && kind == GFSI_PUBLISH);
        return r;
    }
    std::string Target(Use use)
    {
        return target("pod-" + std::to_string(use));
    }
    int Provide(Use use)
    {
        int rc = run(Request(GFSI_STAGE, use));
        return rc < 0 ? rc : run(Request(GFSI_PUBLISH, use));
    }
    int Withdraw(Use use)
    {
        int rc = run(Request(GFSI_UNPUBLISH, use));
        return rc < 0 ? rc : run(Request(GFSI_UNSTAGE, use));
    }
    // Of the file system, whatever the bind's flag is.
    std::string Kind(Use use)
    {
        const FakeMount *mount = mounts.find(Target(use));
        return mount == nullptr ? "none" : mount->fs_read_only ? "ro" : "rw";
    }
};

TEST_F(Source, ReadersAfterTheOwnerShareAReadOnlyMount)
{
    for (Use use : {kOwner, kView, kOwnerReadOnly, kWithoutAttribute}) {
        ASSERT_EQ(Provide(use), 0) << err.text;
        ASSERT_EQ(Provide(use), 0) << "again: " << err.text;
        EXPECT_EQ(Kind(use), use == kOwner ? "rw" : "ro") << use;
        EXPECT_EQ(mounts.depth(Target(use)), 1);
    }
    EXPECT_EQ(keeper.mounted, 2);
    EXPECT_EQ(keeper.mountpoints["default.hbase.second"], second_path);
}

TEST_F(Source, TheOwnerWritesAfterAReader)
{
    for (Use use : {kView, kOwner, kOwnerReadOnly}) {
        ASSERT_EQ(Provide(use), 0) << err.text;
        EXPECT_EQ(Kind(use), use == kOwner ? "rw" : "ro") << use;
    }
    EXPECT_EQ(keeper.mounted, 2);
}

TEST_F(Source, UsersOfOneKindNeedOneMount)
{
    ASSERT_EQ(Provide(kView), 0) << err.text;
    ASSERT_EQ(Provide(kWithoutAttribute), 0) << err.text;
    EXPECT_EQ(keeper.mounted, 1);
}

TEST_F(Source, BothMountsGoWithTheLastVolume)
{
    ASSERT_EQ(Provide(kView), 0) << err.text;
    ASSERT_EQ(Provide(kOwner), 0) << err.text;
    ASSERT_EQ(Withdraw(kView), 0) << err.text;
    EXPECT_EQ(keeper.unmounted, 0);
    ASSERT_EQ(Withdraw(kOwner), 0) << err.text;
    EXPECT_TRUE(mounts.mounts.empty());
}

TEST_F(Source, NeitherMountGoesWhileATargetWithoutARecordShowsTheSecond)
{
    ASSERT_EQ(Provide(kOwner), 0) << err.text;
    ASSERT_EQ(Provide(kOwnerReadOnly), 0) << err.text;
    ASSERT_EQ(gfsi_csi_journal_drop(node.journal, kVolume, GFSI_PUBLISHED,
                                    Target(kOwnerReadOnly).c_str(), &err),
              0);
    EXPECT_EQ(Withdraw(kOwner), GFS_EPRECONDITION);
    EXPECT_EQ(keeper.unmounted, 0);
}

TEST_F(Source, AFirstMountThatIsMadeAnewKeepsItsKind)
{
    ASSERT_EQ(Provide(kView), 0) << err.text;
    ASSERT_EQ(Provide(kOwner), 0) << err.text;
    keeper.states["default.hbase"] = GFS_KEEPER_BROKEN;
    ASSERT_EQ(Provide(kOwnerReadOnly), 0) << err.text;
    EXPECT_EQ(keeper.mounted, 3);
    EXPECT_EQ(Kind(kOwnerReadOnly), "ro");
}

TEST_F(Source, AReaderIsRefusedWhileItsMountCannotBeMade)
{
    ASSERT_EQ(Provide(kOwner), 0) << err.text;
    keeper.client_fails = true;
    EXPECT_EQ(Provide(kView), GFS_EIO);
    keeper.away = true;
    EXPECT_EQ(Provide(kView), GFS_EUNAVAIL);
    node.keeper.mount = nullptr;
    EXPECT_EQ(Provide(kView), GFS_EPRECONDITION);
    EXPECT_NE(strstr(err.text, "needs fuse-keeper"), nullptr) << err.text;
    EXPECT_EQ(Kind(kView), "none");
}

TEST_F(Source, AReaderIsRefusedIfTheSecondMountHasBecomeWritable)
{
    ASSERT_EQ(Provide(kOwner), 0) << err.text;
    mounts.add(dir.make("runtime-mnt/goosefs/default/hbase/goosefs-fuse.second"),
               GFSI_GOOSEFS_TYPE);
    EXPECT_EQ(Provide(kView), GFS_EUNAVAIL);
    EXPECT_EQ(Kind(kView), "none");
}

TEST_F(Source, AReadOnlyBindOfTheWritableMountStaysUntilItIsUnpublished)
{
    ASSERT_EQ(Provide(kOwner), 0) << err.text;
    ASSERT_EQ(mkdir(Target(kView).c_str(), 0750), 0);
    mounts.mounts.push_back({"/", Target(kView), GFSI_GOOSEFS_TYPE, "ro,nosuid,nodev",
                             mounts.find(fluid_path)->minor, false});
    ASSERT_EQ(Provide(kView), 0) << err.text;
    EXPECT_EQ(keeper.mounted, 1);
    ASSERT_EQ(Withdraw(kView), 0) << err.text;
    ASSERT_EQ(Provide(kView), 0) << err.text;
    EXPECT_EQ(Kind(kView), "ro");
}

TEST_F(Source, AReadersLinkLeadsToTheReadOnlyMount)
{
    ASSERT_EQ(Provide(kOwner), 0) << err.text;
    gfsi_csi_request r = Request(GFSI_PUBLISH, kView);
    r.use.symlink = true;
    ASSERT_EQ(run(r), 0) << err.text;
    EXPECT_EQ(std::filesystem::read_symlink(Target(kView)), second_path);
}

TEST_F(Source, InPodModeTheSecondClientHasItsOwnLaunchDirectoryAndNoWebPort)
{
    node.launch_mode = GFS_CSI_LAUNCH_POD;
    std::filesystem::remove_all(runtime + "/goosefs/default/hbase/conf");
    ASSERT_EQ(Provide(kOwner), 0) << err.text;
    ASSERT_EQ(Provide(kView), 0) << err.text;
    EXPECT_EQ(keeper.launch, runtime + "/goosefs/default/hbase/launch/second");
    EXPECT_EQ(keeper.argv.back(), "--web-address=");
}

TEST_F(Source, TheMountOfFluidsOwnRuntimeIsBoundAsItIs)
{
    std::filesystem::remove_all(runtime + "/goosefs/default/hbase/conf");
    mounts.add(fluid_path, GFSI_GOOSEFS_TYPE);
    ASSERT_EQ(Provide(kWithoutAttribute), 0) << err.text;
    EXPECT_EQ(Kind(kWithoutAttribute), "rw");
    EXPECT_EQ(keeper.mounted, 0);
}

} // namespace
