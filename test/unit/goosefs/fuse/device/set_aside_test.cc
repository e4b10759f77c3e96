#include <gtest/gtest.h>

#include <cstring>
#include <memory>
#include <set>

extern "C" {
#include "device/kernel.h"
#include "device/set_aside.h"
}

namespace
{

class SetAside : public ::testing::Test
{
  protected:
    void SetUp() override
    {
        session_->size = sizeof(gfs_session);
        Restart();
    }
    void Restart()
    {
        table_ = {};
        gfsi_fuse_set_aside_adopt(&table_, session_.get());
    }
    // A request whose body is its number's low byte.
    gfs_session_slot *Receive(uint64_t unique, size_t slot = 0)
    {
        fuse_in_header header = {};
        header.len = kLength;
        header.unique = unique;
        memset(session_->slots[slot].data, static_cast<uint8_t>(unique), kLength);
        memcpy(session_->slots[slot].data, &header, sizeof(header));
        return &session_->slots[slot];
    }
    std::set<uint64_t> Inherited()
    {
        std::set<uint64_t> found;
        gfs_session_slot slot = {};
        while (const uint64_t unique = gfsi_fuse_set_aside_take_inherited(&table_, &slot)) {
            EXPECT_EQ(memcmp(slot.data, Receive(unique, 1)->data, kLength), 0) << unique;
            EXPECT_TRUE(found.insert(unique).second) << unique;
        }
        session_->slots[1] = {};
        return found;
    }

    static constexpr uint32_t kLength = 88; // of FUSE_SETLKW
    std::unique_ptr<gfs_session> session_ = std::make_unique<gfs_session>();
    gfsi_fuse_set_aside table_ = {};
};

} // namespace

TEST_F(SetAside, ASuccessorGetsTheUnansweredRequestsAndNotItsOwn)
{
    for (const uint64_t unique : {2, 4, 6}) {
        ASSERT_TRUE(gfsi_fuse_set_aside_add(&table_, Receive(unique)));
    }
    gfsi_fuse_set_aside_remove(&table_, 4);

    Restart();
    ASSERT_TRUE(gfsi_fuse_set_aside_add(&table_, Receive(8)));
    EXPECT_EQ(Inherited(), (std::set<uint64_t>{2, 6}));

    Restart();
    EXPECT_EQ(Inherited(), std::set<uint64_t>{8});
}

// The reply to a second grant would fail, and the client would give the lock back.
TEST_F(SetAside, ARequestThatIsStillInItsSlotIsNotServedTwice)
{
    ASSERT_TRUE(gfsi_fuse_set_aside_add(&table_, Receive(2)));
    Receive(2);

    Restart();
    EXPECT_EQ(Inherited(), std::set<uint64_t>{});
}

TEST_F(SetAside, AFullTableRefusesAndLeavesTheRequestInItsSlot)
{
    for (uint64_t i = 1; i <= GFS_SESSION_SET_ASIDE_MAX; i++) {
        ASSERT_TRUE(gfsi_fuse_set_aside_add(&table_, Receive(2 * i)));
    }

    EXPECT_FALSE(gfsi_fuse_set_aside_add(&table_, Receive(1)));
    EXPECT_EQ(session_->slots[0].data[0], kLength);
    gfsi_fuse_set_aside_remove(&table_, 100);
    EXPECT_TRUE(gfsi_fuse_set_aside_add(&table_, Receive(1)));
}

TEST_F(SetAside, AMemfdWithoutTheTableRefusesOnlyWhatTheKernelDoesNotResend)
{
    session_->size = offsetof(gfs_session, set_aside);
    Restart();

    EXPECT_FALSE(gfsi_fuse_set_aside_add(&table_, Receive(2)));
    EXPECT_TRUE(gfsi_fuse_set_aside_add(&table_, nullptr));
}
