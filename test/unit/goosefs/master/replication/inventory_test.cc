// When the leader is certain that a dirty file is lost.
#include <gtest/gtest.h>

#include "unit/goosefs/master/inside.h"

extern "C" {
#include "registry/placement_priv.h"
#include "replication/inventory_priv.h"
}

namespace
{

constexpr uint64_t kWorker = 1;

// One holder, and a file that was closed at index 10.
class Inventory : public ::testing::Test
{
  protected:
    void SetUp() override
    {
        ASSERT_EQ(0, gfsi_master_placement_new(3600000, &placement_));
        ASSERT_EQ(0, gfsi_master_writers_new(1, &writers_));
        ASSERT_EQ(0, gfsi_master_inventory_new(placement_, writers_, &inventory_));
        inode_.id = 7;
        inode_.length = 5;
        at_.writer = 3;
        at_.mark = 10;
        at_.n = 1;
        at_.workers[0] = kWorker;
    }
    void TearDown() override
    {
        gfsi_master_inventory_free(inventory_);
        gfsi_master_writers_free(writers_);
        gfsi_master_placement_free(placement_);
    }
    // A whole list in one heartbeat, which the leader checks at `index`.
    void Pass(uint64_t index, gfsi_master_held held)
    {
        gfsi_master_inventory_beat(inventory_, 1, kWorker, index);
        if (held != GFSI_HELD_UNSEEN) {
            gfsi_master_inventory_note(inventory_, kWorker,
                                       gfs_label_file_key(inode_.id, at_.writer), held, false);
        }
        gfsi_master_inventory_end_pass(inventory_, kWorker, index);
    }
    bool IsLost(uint64_t view_index)
    {
        return gfsi_master_inventory_judge(inventory_, view_index, &inode_, &at_) != GFSI_LOSS_NONE;
    }

    gfsi_master_placement *placement_ = nullptr;
    gfsi_master_writers *writers_ = nullptr;
    gfsi_master_inventory *inventory_ = nullptr;
    gfsi_master_inode inode_ = {};
    gfsi_master_holders at_ = {};
};

TEST_F(Inventory, a_first_pass_may_be_older_than_the_file)
{
    Pass(10, GFSI_HELD_UNSEEN);
    EXPECT_FALSE(IsLost(10));
    Pass(10, GFSI_HELD_UNSEEN);
    EXPECT_TRUE(IsLost(10));
}

TEST_F(Inventory, a_file_that_was_uploaded_during_a_request_is_not_lost)
{
    Pass(10, GFSI_HELD_GOOD);
    Pass(10, GFSI_HELD_GOOD);
    Pass(11, GFSI_HELD_UNSEEN);
    EXPECT_FALSE(IsLost(10));
}

TEST_F(Inventory, a_known_loss_outlasts_a_busy_journal_and_ends_with_a_whole_copy)
{
    for (const gfsi_master_held held : {GFSI_HELD_UNSEEN, GFSI_HELD_PARTLY}) {
        const uint64_t index = at_.mark;

        Pass(index, held);
        Pass(index, held);
        ASSERT_TRUE(IsLost(index));
        at_.mark = index + 5;
        Pass(index + 9, held);
        EXPECT_TRUE(IsLost(index + 5));
        Pass(index + 9, GFSI_HELD_IN_DOUBT);
        EXPECT_FALSE(IsLost(index + 9));
        at_.mark = index + 9;
    }
}

TEST_F(Inventory, the_rows_of_a_departed_worker_make_way_when_the_table_is_full)
{
    constexpr uint64_t kDeparted = 2, kRowsMax = 1000000;
    Goosefs__V1__WorkerInfo info = GOOSEFS__V1__WORKER_INFO__INIT;

    info.id = kWorker;
    gfsi_master_placement_beat(placement_, &info, 1, gfsi_master_now_ms());
    gfsi_master_inventory_beat(inventory_, 1, kWorker, 10);
    gfsi_master_inventory_beat(inventory_, 1, kDeparted, 10);
    for (uint64_t key = 1; key <= kRowsMax; key++) {
        gfsi_master_inventory_note(inventory_, kDeparted, key, GFSI_HELD_GOOD, false);
    }
    ASSERT_EQ(gfsi_master_inventory_held(inventory_, kDeparted, kRowsMax), GFSI_HELD_GOOD);

    Pass(10, GFSI_HELD_PARTLY);
    Pass(10, GFSI_HELD_PARTLY);
    EXPECT_TRUE(IsLost(10));
}

} // namespace
