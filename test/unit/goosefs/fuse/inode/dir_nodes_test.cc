extern "C" {
#include "inode/dir_nodes.h"

#include <gfs/base/clock.h>
}

#include <memory>
#include <set>
#include <string>

#include <gtest/gtest.h>

namespace
{

constexpr uint64_t DIR = (UINT64_C(1) << 60) + 5, HERE = 1, THERE = 77;

class DirNodes : public testing::Test
{
  protected:
    void SetUp() override
    {
        ASSERT_EQ(gfsi_fuse_dir_nodes_init(&t_), 0);
        gfsi_fuse_dir_nodes_adopt(&t_, kept_.get());
        ASSERT_EQ(find(HERE, "d"), DIR);
    }
    void TearDown() override
    {
        gfsi_fuse_dir_nodes_fini(&t_);
    }
    uint64_t find(uint64_t parent, const char *name, uint64_t id = DIR)
    {
        return gfsi_fuse_dir_nodes_found(&t_, parent, name, id, gfsi_fuse_dir_nodes_moves(&t_),
                                         &former_);
    }
    void rename(uint64_t parent, const char *name, uint64_t to, const char *to_name)
    {
        uint64_t id = gfsi_fuse_dir_nodes_leave(&t_, parent, name);
        gfsi_fuse_dir_nodes_arrive(&t_, id, to, to_name);
    }

    std::unique_ptr<gfs_session_dir_nodes> kept_ = std::make_unique<gfs_session_dir_nodes>();
    gfsi_fuse_dir_nodes t_ = {};
    uint64_t former_ = 0;
};

TEST_F(DirNodes, OnlyTheLatestNodeIsCachedAndOnlyUntilAFormerOneChangesSomething)
{
    int64_t after = 0;
    const uint64_t moved = find(THERE, "d");

    EXPECT_EQ(former_, DIR);
    EXPECT_FALSE(gfsi_fuse_dir_nodes_may_cache(&t_, DIR, 0));
    EXPECT_FALSE(gfsi_fuse_dir_nodes_change(&t_, moved, &after));
    EXPECT_EQ(after, 0) << "no name was cached";
    EXPECT_TRUE(gfsi_fuse_dir_nodes_may_cache(&t_, moved, 0));

    EXPECT_TRUE(gfsi_fuse_dir_nodes_change(&t_, DIR, &after));
    EXPECT_FALSE(gfsi_fuse_dir_nodes_may_cache(&t_, moved, 0));
    rename(THERE, "d", THERE, "e");
    EXPECT_FALSE(gfsi_fuse_dir_nodes_may_cache(&t_, moved, 0));
}

TEST_F(DirNodes, AChangeWaitsForTheNamesThatWereCachedBeforeTheMove)
{
    constexpr int64_t NAME_NS = 1000 * GFS_NS_PER_S;
    const int64_t begin = gfs_clock_mono();
    int64_t after = 0;

    ASSERT_TRUE(gfsi_fuse_dir_nodes_may_cache(&t_, DIR, NAME_NS));
    EXPECT_FALSE(gfsi_fuse_dir_nodes_change(&t_, DIR, &after));
    EXPECT_EQ(after, 0);
    EXPECT_FALSE(gfsi_fuse_dir_nodes_change(&t_, find(THERE, "d"), &after));
    EXPECT_GE(after, begin + NAME_NS);
}

TEST_F(DirNodes, ANodeThatIsGivenDuringAChangeIsNotCached)
{
    int64_t after = 0;

    EXPECT_FALSE(gfsi_fuse_dir_nodes_change(&t_, DIR, &after));
    EXPECT_FALSE(gfsi_fuse_dir_nodes_may_cache(&t_, find(THERE, "d"), 0));
}

TEST_F(DirNodes, AChangeThroughTheSecondNodeOfAForgottenDirectoryEndsTheCachingOfTheFirst)
{
    const uint64_t moved = find(THERE, "d");
    int64_t after = 0;

    for (uint64_t i = 1; i <= GFS_SESSION_KNOWN_MAX; i++) {
        find(THERE, std::to_string(i).c_str(), DIR + i);
    }
    ASSERT_TRUE(gfsi_fuse_dir_nodes_may_cache(&t_, DIR, GFS_NS_PER_S));
    EXPECT_TRUE(gfsi_fuse_dir_nodes_change(&t_, moved, &after));
    EXPECT_GT(after, 0);
    EXPECT_FALSE(gfsi_fuse_dir_nodes_may_cache(&t_, DIR, 0));
}

TEST_F(DirNodes, OneThatAnotherMachineHasMovedGetsAnotherNode)
{
    uint64_t moved = find(THERE, "d");
    EXPECT_NE(moved, DIR);
    EXPECT_EQ(find(THERE, "d"), moved) << "and keeps it there";
    EXPECT_EQ(gfsi_fuse_dir_nodes_of(&t_, DIR), moved);
    uint64_t back = find(HERE, "d");
    EXPECT_NE(back, moved);
    EXPECT_NE(back, DIR) << "by which the kernel may have it still";
    for (uint64_t node : {DIR, moved, back}) {
        EXPECT_EQ(gfsi_fuse_dir_nodes_id(&t_, node), DIR) << "who is in it goes on";
    }
}

TEST_F(DirNodes, OneThatIsRenamedHereKeepsItsNode)
{
    rename(HERE, "d", THERE, "e");
    EXPECT_EQ(find(THERE, "e"), DIR);
    rename(THERE, "e", THERE, "f");
    EXPECT_EQ(find(THERE, "f"), DIR);
}

TEST_F(DirNodes, AnswersFromBeforeARenameHereChangeNothing)
{
    uint64_t before = gfsi_fuse_dir_nodes_moves(&t_);
    uint64_t id = gfsi_fuse_dir_nodes_leave(&t_, HERE, "d");
    EXPECT_EQ(id, DIR);
    EXPECT_EQ(find(THERE, "d"), DIR) << "the masters have moved it, the kernel has not";
    gfsi_fuse_dir_nodes_arrive(&t_, id, THERE, "d");
    EXPECT_EQ(gfsi_fuse_dir_nodes_found(&t_, HERE, "d", DIR, before, &former_), DIR);
    EXPECT_EQ(find(THERE, "d"), DIR);
}

TEST_F(DirNodes, ARenameThatFailsLeavesItWhereItWas)
{
    gfsi_fuse_dir_nodes_arrive(&t_, gfsi_fuse_dir_nodes_leave(&t_, HERE, "d"), THERE, nullptr);
    EXPECT_EQ(find(HERE, "d"), DIR);
    EXPECT_NE(find(THERE, "d"), DIR);
}

TEST_F(DirNodes, AListingMovesNothing)
{
    EXPECT_EQ(gfsi_fuse_dir_nodes_listed(&t_, HERE, "d", DIR), DIR);
    EXPECT_EQ(gfsi_fuse_dir_nodes_listed(&t_, THERE, "d", DIR), 0u) << "the kernel has to look";
    EXPECT_EQ(find(HERE, "d"), DIR);
    EXPECT_EQ(gfsi_fuse_dir_nodes_listed(&t_, HERE, "new", DIR + 1), DIR + 1);
    EXPECT_NE(find(THERE, "new", DIR + 1), DIR + 1) << "the kernel had it from the listing";
}

TEST_F(DirNodes, ASuccessorKnowsTheSameNodesAndPlaces)
{
    uint64_t moved = find(THERE, "d");
    gfsi_fuse_dir_nodes_fini(&t_);
    ASSERT_EQ(gfsi_fuse_dir_nodes_init(&t_), 0);
    gfsi_fuse_dir_nodes_adopt(&t_, kept_.get());
    EXPECT_EQ(gfsi_fuse_dir_nodes_id(&t_, moved), DIR);
    EXPECT_EQ(find(THERE, "d"), moved);
    rename(THERE, "d", THERE, "e");
    EXPECT_EQ(find(THERE, "e"), moved);
    uint64_t again = find(HERE, "d");
    EXPECT_NE(again, moved);
    EXPECT_NE(again, DIR);
}

TEST_F(DirNodes, AMountOfAnOlderKeeperHasOneNodeForEach)
{
    gfsi_fuse_dir_nodes_adopt(&t_, nullptr);
    EXPECT_EQ(find(THERE, "d"), DIR);
    EXPECT_EQ(gfsi_fuse_dir_nodes_id(&t_, DIR), DIR);
}

TEST_F(DirNodes, AMovedDirectoryGetsANewNodeAlsoFarFromTheFirstOne)
{
    const uint64_t first = find(THERE, "d");

    for (const int bits : {39, 40, 45, 55}) {
        for (const uint64_t id : {DIR + (UINT64_C(3) << bits) / 2, DIR - (UINT64_C(1) << bits)}) {
            std::set<uint64_t> nodes = {find(HERE, "far", id)};

            for (int move = 0; move < 20; move++) {
                const uint64_t node = find(move % 2 == 0 ? THERE : HERE, "far", id);

                ASSERT_TRUE(nodes.insert(node).second) << bits;
                ASSERT_EQ(gfsi_fuse_dir_nodes_id(&t_, node), id);
            }
        }
    }
    EXPECT_EQ(gfsi_fuse_dir_nodes_id(&t_, first), DIR);
}

TEST_F(DirNodes, NumbersThatNoNodeHasRoomForStay)
{
    EXPECT_NE(find(THERE, "d"), DIR);
    uint64_t far = DIR + (UINT64_C(1) << 58);
    EXPECT_EQ(find(HERE, "far", far), far);
    EXPECT_EQ(find(THERE, "far", far), far);
}

TEST_F(DirNodes, ThoseThatWereUsedLastAreRemembered)
{
    constexpr uint64_t OTHERS = GFS_SESSION_KNOWN_MAX;
    for (uint64_t i = 1; i <= 4 * OTHERS; i++) {
        find(DIR, std::to_string(i).c_str(), DIR + i);
        if (i % (OTHERS / 2) == 0) {
            ASSERT_EQ(find(HERE, "d"), DIR);
        }
    }
    EXPECT_NE(find(THERE, "d"), DIR);
    EXPECT_EQ(find(HERE, "1", DIR + 1), DIR + 1) << "forgotten";
}

TEST_F(DirNodes, ARenameTakesTheOneThatHasTheNameNow)
{
    find(HERE, "d", DIR + 1);
    EXPECT_EQ(find(HERE, "d"), DIR) << "it is back";
    rename(HERE, "d", THERE, "d");
    EXPECT_EQ(find(THERE, "d"), DIR);
}

TEST_F(DirNodes, AreToldApartByNameAndParent)
{
    for (uint64_t i = 1; i < 1000; i++) {
        find(HERE, std::to_string(i).c_str(), DIR + i);
    }
    for (uint64_t i = 1; i < 1000; i++) {
        std::string name = std::to_string(i);
        ASSERT_EQ(gfsi_fuse_dir_nodes_leave(&t_, THERE, name.c_str()), 0u);
        ASSERT_EQ(gfsi_fuse_dir_nodes_leave(&t_, HERE, name.c_str()), DIR + i);
        gfsi_fuse_dir_nodes_arrive(&t_, DIR + i, THERE, name.c_str());
        ASSERT_EQ(gfsi_fuse_dir_nodes_leave(&t_, HERE, name.c_str()), 0u);
        ASSERT_EQ(find(THERE, name.c_str(), DIR + i), DIR + i);
    }
}

} // namespace
