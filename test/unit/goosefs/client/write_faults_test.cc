// A writer whose copies differ: after a power failure, a killed predecessor, or a refused write.
#include "unit/goosefs/client/write_fixture.h"

namespace
{

class WriteFaultsTest : public WriteTest
{
  protected:
    void ExpectBoth(const std::string &bytes)
    {
        Sync();
        EXPECT_EQ(workers_[0]->Written(), bytes);
        EXPECT_EQ(workers_[1]->Written(), bytes);
    }
};

TEST_F(WriteFaultsTest, ASuccessorCompletesACopyThatMissedTheLastAppend)
{
    workers_[0]->SetWritten("written before");
    workers_[1]->SetWritten("wri");
    ASSERT_EQ(Open(GFS_WRITER_OPENED, 3), 0) << err_.text;
    ASSERT_EQ(Write("!", 14), 0) << err_.text;
    EXPECT_EQ(workers_[1]->Written(), "written before!");
    EXPECT_EQ(workers_[1]->received, 12U);
}

TEST_F(WriteFaultsTest, ASuccessorRefillsARebootedWorker)
{
    workers_[0]->SetWritten("old and long");
    workers_[0]->rebooted = true;
    workers_[1]->SetWritten("new");
    ASSERT_EQ(Open(GFS_WRITER_OPENED, 3), 0) << err_.text;
    ASSERT_EQ(Write("!", 3), 0) << err_.text;
    ExpectBoth("new!");
}

} // namespace
