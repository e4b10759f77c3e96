// When a block is worth an extra copy on the reader's node.
#include <cstdlib>

#include <gtest/gtest.h>

#include <gfs/client/data_proto.h>

#include "read/rereads.h"

namespace
{

constexpr uint64_t kBlock = GFS_DATA_READ_MAX;

class Rereads : public testing::Test
{
  protected:
    void TearDown() override
    {
        free(rereads_);
    }

    gfsi_client_source Note(const gfsi_client_reread &read)
    {
        return gfsi_client_rereads_note(rereads_, &read);
    }

    // How many reads of one pass do not go to the home worker.
    int Pass(uint64_t inode, uint64_t length, uint64_t step)
    {
        int near = 0;

        for (uint64_t at = 0; at < length;) {
            const uint64_t end = std::min({at + step, length, (at / kBlock + 1) * kBlock});

            near += Note({inode, 1, length, at, static_cast<uint32_t>(end - at)}) != GFSI_READ_HOME
                        ? 1
                        : 0;
            at = end;
        }
        return near;
    }

    gfsi_client_rereads *rereads_ = gfsi_client_rereads_new();
};

TEST_F(Rereads, OnePassCopiesNothingAndTheNextCopiesEachBlock)
{
    uint64_t inode = 0;

    for (const uint64_t length : {uint64_t{1}, uint64_t{131073}, kBlock, 2 * kBlock + 4097}) {
        for (const uint64_t step : {uint64_t{4096}, uint64_t{131072}, uint64_t{1000000}, kBlock}) {
            SCOPED_TRACE(testing::Message() << length << " bytes in steps of " << step);
            EXPECT_EQ(Pass(++inode, length, step), 0);
            EXPECT_GT(Pass(inode, length, step), 0);
            for (uint64_t at = 0; at < length; at += kBlock) {
                EXPECT_EQ(Note({inode, 1, length, at, 1}), GFSI_READ_COPIED) << at;
            }
        }
    }
}

TEST_F(Rereads, RandomReadsPayForEachCopy)
{
    const gfsi_client_reread read = {1, 1, 100 * kBlock, 7 * kBlock, 4096};

    for (int i = 0; i < 1024; i++) {
        ASSERT_EQ(Note(read), GFSI_READ_HOME) << i;
    }
    EXPECT_EQ(Note(read), GFSI_READ_COPY);
    EXPECT_EQ(Note(read), GFSI_READ_COPIED);
    gfsi_client_rereads_missed(rereads_, &read);
    for (int i = 1; i < 1024; i++) {
        ASSERT_EQ(Note(read), GFSI_READ_HOME) << i;
    }
    EXPECT_EQ(Note(read), GFSI_READ_COPY);
}

TEST_F(Rereads, ANewVersionIsReadForTheFirstTime)
{
    EXPECT_EQ(Note({1, 1, 100, 0, 100}), GFSI_READ_HOME);
    EXPECT_EQ(Note({1, 2, 100, 0, 100}), GFSI_READ_HOME);
    EXPECT_EQ(Note({1, 1, 100, 0, 100}), GFSI_READ_COPY);
}

TEST_F(Rereads, AQuarterFullTableKnowsNearlyAllFilesAgain)
{
    constexpr int kFiles = GFSI_REREADS_MAX / 4;
    int first = 0;
    int second = 0;

    for (uint64_t inode = 1; inode <= kFiles; inode++) {
        first += Pass(inode, 100, 100);
    }
    for (uint64_t inode = 1; inode <= kFiles; inode++) {
        second += Pass(inode, 100, 100);
    }
    EXPECT_LT(first, kFiles / 10000);
    EXPECT_GT(second, kFiles - kFiles / 1000);
}

} // namespace
