#include <gtest/gtest.h>

#include <vector>

extern "C" {
#include "locks/lock_owners.h"
}

namespace
{

void Count(void *n, uint64_t, uint64_t, bool)
{
    ++*static_cast<int *>(n);
}

// The number of unlocks that the owner's close(2) causes.
int Close(gfsi_fuse_lock_owners *t, uint64_t node, uint64_t owner)
{
    int unlocks = 0;
    gfsi_fuse_lock_owners_close(t, node, owner, Count, &unlocks);
    return unlocks;
}

class LockOwners : public testing::Test
{
  protected:
    void SetUp() override
    {
        ASSERT_EQ(gfsi_fuse_lock_owners_init(&t_, notes_.data()), 0);
    }
    void TearDown() override
    {
        gfsi_fuse_lock_owners_fini(&t_);
    }

    std::vector<gfs_session_owner> notes_{GFS_SESSION_OWNERS_MAX};
    gfsi_fuse_lock_owners t_ = {};
    uint64_t owner_ = 0;
};

TEST_F(LockOwners, AreFoundByTheHandleAlsoByASuccessor)
{
    EXPECT_TRUE(gfsi_fuse_lock_owners_add(&t_, 100, 7, 1));
    EXPECT_TRUE(gfsi_fuse_lock_owners_add(&t_, 104, 7, 2));
    gfsi_fuse_lock_owners successor;
    ASSERT_EQ(gfsi_fuse_lock_owners_init(&successor, notes_.data()), 0);
    EXPECT_TRUE(gfsi_fuse_lock_owners_find(&successor, 104, &owner_));
    EXPECT_EQ(owner_, 2u);
    EXPECT_EQ(Close(&successor, 8, 2), 0) << "another file";
    EXPECT_EQ(Close(&successor, 7, 3), 0) << "another process";
    EXPECT_EQ(Close(&successor, 7, 2), 1);
    EXPECT_FALSE(gfsi_fuse_lock_owners_find(&successor, 104, &owner_));
    EXPECT_TRUE(gfsi_fuse_lock_owners_find(&successor, 100, &owner_));
    gfsi_fuse_lock_owners_fini(&successor);
}

// The next open file may have the address, and so the owner, of one whose RELEASE is still to come.
TEST_F(LockOwners, ALateReleaseLeavesTheLocksToTheOwnersNextHandle)
{
    for (const bool whole : {false, true}) {
        int unlocks = 0;

        for (const uint64_t handle : {100, 104}) {
            if (whole) {
                gfsi_fuse_lock_owners_flock(&t_, handle, 7, 1);
            } else {
                EXPECT_TRUE(gfsi_fuse_lock_owners_add(&t_, handle, 7, 1));
            }
        }
        gfsi_fuse_lock_owners_release(&t_, 100, 7, 1, whole, Count, &unlocks);
        EXPECT_EQ(unlocks, 0);
        EXPECT_FALSE(gfsi_fuse_lock_owners_find(&t_, 100, &owner_));
        EXPECT_EQ(gfsi_fuse_lock_owners_find(&t_, 104, &owner_), !whole);
        gfsi_fuse_lock_owners_release(&t_, 104, 7, 1, whole, Count, &unlocks);
        EXPECT_EQ(unlocks, 1);
    }
}

// A process loses its locks of a file with the first close(2), whichever handle it took them through.
TEST_F(LockOwners, AreForgottenForTheWholeFile)
{
    EXPECT_TRUE(gfsi_fuse_lock_owners_add(&t_, 100, 7, 1));
    EXPECT_TRUE(gfsi_fuse_lock_owners_add(&t_, 104, 7, 1));
    EXPECT_TRUE(gfsi_fuse_lock_owners_add(&t_, 108, 8, 1));
    EXPECT_EQ(Close(&t_, 7, 1), 1);
    EXPECT_FALSE(gfsi_fuse_lock_owners_find(&t_, 100, &owner_));
    EXPECT_FALSE(gfsi_fuse_lock_owners_find(&t_, 104, &owner_));
    EXPECT_TRUE(gfsi_fuse_lock_owners_find(&t_, 108, &owner_));
}

TEST_F(LockOwners, AreBounded)
{
    for (uint64_t i = 1; i <= GFS_SESSION_OWNERS_MAX; i++) {
        ASSERT_TRUE(gfsi_fuse_lock_owners_add(&t_, i, 7, i));
    }
    EXPECT_FALSE(gfsi_fuse_lock_owners_add(&t_, 100000, 7, 1));
    EXPECT_TRUE(gfsi_fuse_lock_owners_add(&t_, 5, 7, 5)) << "it is known already";
    EXPECT_EQ(Close(&t_, 7, 5), 1);
    EXPECT_TRUE(gfsi_fuse_lock_owners_add(&t_, 100000, 7, 1));
}

} // namespace
