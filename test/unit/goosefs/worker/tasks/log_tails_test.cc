// What a worker tells the leader of a delegation's log that it is asked to fence.
#include "../written_versions.h"

extern "C" {
#include "tasks/log_tails.h"
}

namespace
{

class LogTails : public WrittenVersions
{
  protected:
    void TearDown() override
    {
        gfsi_worker_log_tails_clear(&tails_);
        WrittenVersions::TearDown();
    }

    // Valid until the next call.
    const Goosefs__V1__LogTail &Fence(uint64_t writer, uint64_t offset = 0)
    {
        Goosefs__V1__WorkerHeartbeatResponse response =
            GOOSEFS__V1__WORKER_HEARTBEAT_RESPONSE__INIT;
        Goosefs__V1__LogTail order = GOOSEFS__V1__LOG_TAIL__INIT;
        Goosefs__V1__LogTail *orders[] = {&order};

        order.delegation = kInode;
        order.writer = writer;
        order.offset = offset;
        response.fence_logs = orders;
        response.n_fence_logs = 1;
        gfsi_worker_log_tails_take(&tails_, All(), &response);
        EXPECT_EQ(1u, tails_.n);
        return tails_.rows[0];
    }

    gfsi_worker_log_tails tails_ = {};
};

TEST_F(LogTails, a_fenced_log_gives_its_tail_and_takes_no_more_records)
{
    Open();
    ASSERT_EQ(0, Write({1}, 0, "applied pending", true)) << err_.text;

    const Goosefs__V1__LogTail &tail = Fence(1, 8);

    EXPECT_EQ("pending", std::string(tail.records.data, tail.records.data + tail.records.len));
    EXPECT_EQ(15u, tail.length);
    EXPECT_FALSE(tail.in_doubt);
    EXPECT_EQ(GFS_EPRECONDITION, Write({1}, 15, "late"));
}

TEST_F(LogTails, a_log_that_was_never_begun_is_empty_for_good)
{
    Open();

    const Goosefs__V1__LogTail &tail = Fence(1);

    EXPECT_EQ(0u, tail.length);
    EXPECT_FALSE(tail.in_doubt);
    EXPECT_EQ(GFS_EPRECONDITION, Write({1}, 0, "late", true));
}

TEST_F(LogTails, a_damaged_log_does_not_pass_for_an_empty_one)
{
    Open();
    ASSERT_EQ(0, Write({1}, 0, "acknowledged", true)) << err_.text;
    Close();

    const auto files = FilesIn("/written/");

    ASSERT_EQ(1u, files.size());
    std::fstream(files[0], std::ios::in | std::ios::out).seekp(8192 + 20).put('!');
    for (int start = 0; start < 2; start++) { // the second one finds the first fence's log
        Open();
        EXPECT_EQ(0u, Fence(1).length);
        EXPECT_TRUE(Fence(1).in_doubt);
        EXPECT_FALSE(Fence(2).in_doubt);
        Close();
    }
}

} // namespace
