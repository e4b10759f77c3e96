#include <gtest/gtest.h>

#include <raft/node.h>
#include <raft/raft.h>

namespace
{

TEST(Names, EveryRoleHasOne)
{
    EXPECT_STREQ(raft_role_name(RAFT_STOPPED), "stopped");
    EXPECT_STREQ(raft_role_name(RAFT_FOLLOWER), "follower");
    EXPECT_STREQ(raft_role_name(RAFT_PRECANDIDATE), "precandidate");
    EXPECT_STREQ(raft_role_name(RAFT_CANDIDATE), "candidate");
    EXPECT_STREQ(raft_role_name(RAFT_LEADER), "leader");
    EXPECT_STREQ(raft_role_name(static_cast<raft_role>(RAFT_LEADER + 1)), "unknown");
}

TEST(Names, FullAndLogFullAreOneMember)
{
    EXPECT_EQ(offsetof(raft_node_info, log_full), offsetof(raft_node_info, full));
}

} // namespace
