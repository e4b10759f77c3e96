// What one user does keeps nobody else's files from the origin: many large files, steps that fail.
#include "unit/goosefs/master/writeback/follow_fixture.h"
#include "unit/goosefs/master/writeback/inside_follow.h"

using namespace gfs_test;

namespace
{

class Fair : public Follow
{
  protected:
    uint64_t WriteLarge(const std::string &name, uint32_t client)
    {
        const Reply made = edit.Create(dir, name, client);
        EXPECT_EQ(made.code, 0) << made.text;
        const auto *created = made.As<Goosefs__V1__CreateResponse>();
        const uint64_t writer = created->write->writer;
        EXPECT_EQ(
            edit.WriteProgress(created->info->id, writer, {.length = 1 << 30, .closes = true}).code,
            0);
        return writer;
    }
    bool IsTold(uint64_t writer)
    {
        for (const Task &task : Tasks(1)) {
            if (task.writer == writer) {
                return true;
            }
        }
        return false;
    }
};

TEST_F(Fair, large_files_of_one_client_leave_room_for_those_of_others)
{
    constexpr int MOST = 64;
    for (int i = 0; i <= MOST; i++) {
        Beat(1);
        WriteLarge("large" + std::to_string(i), 7);
    }
    EXPECT_TRUE(Eventually([&] { return Tasks(1).size() == MOST; }));
    const uint64_t other = WriteLarge("other", 8);
    EXPECT_TRUE(Eventually([&] { return IsTold(other); }));
    EXPECT_EQ(Tasks(1).size(), MOST + 1u);
    EXPECT_NE(Trouble("/m/other").find("worker 1 uploads it"), std::string::npos);
    int waits = 0;
    for (int i = 0; i <= MOST; i++) {
        Beat(1);
        waits += Trouble("/m/large" + std::to_string(i)).find("its turn") != std::string::npos;
    }
    EXPECT_EQ(waits, 1);
}

TEST_F(Fair, looks_for_late_uploads_leave_room_for_other_origins)
{
    EXPECT_EQ(gfs_test_late_looks(1003, 1000, 6000), 16U + 3U);
    EXPECT_EQ(gfs_test_late_looks(5000, 100, 6000), 64U);
}

TEST_F(Fair, a_late_upload_expires_although_no_look_had_room)
{
    EXPECT_EQ(gfs_test_late_looks(3, 3, 12 * 60 * 1000), 0U);
}

TEST_F(Fair, a_step_that_failed_pauses_however_many_there_are)
{
    const size_t many = 10010;
    EXPECT_EQ(gfs_test_pauses(many), many);
}

} // namespace
