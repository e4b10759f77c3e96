// An open file whose writer and holders are lost together.
#include "unit/goosefs/master/writeback/follow_fixture.h"

using namespace gfs_test;

namespace
{

// The file's holders, 1 and 2, have named one byte, and fall silent with its writer. Worker 3 lives on.
class SilentHolders : public Follow
{
  protected:
    void LoseAll()
    {
        Beat(1);
        Beat(2);
        const Reply made = edit.Create(dir, "x", 7);
        const auto *created = made.As<Goosefs__V1__CreateResponse>();
        id = created->info->id;
        written = {{id, created->write->writer}};
        written_length = 1;
        Beat(1);
        Beat(2);
        Elapse(120, {});
    }
    void Elapse(int seconds, const std::vector<uint64_t> &holders)
    {
        for (int at = 0; at < seconds; at += 5) {
            Jump(5000);
            Beat(3);
            for (const uint64_t worker : holders) {
                Beat(worker);
            }
        }
    }
    // A takeover for an append closes the file if it may, and tells the length.
    int64_t ClosedLength()
    {
        (void)edit.OpenWrite(id, 8);
        const Reply reply = Stat("/m/x");
        const auto *info = reply.As<Goosefs__V1__GetStatusResponse>()->info;
        return info->open ? -1 : static_cast<int64_t>(info->length);
    }
    uint64_t id = 0;
};

TEST_F(SilentHolders, the_file_stays_open_until_a_sound_copy_tells_its_length)
{
    LoseAll();
    EXPECT_EQ(ClosedLength(), -1);

    written_length = 7;
    written_in_doubt = true;
    Elapse(20, {1});
    EXPECT_EQ(ClosedLength(), -1) << "the other holder may have more";

    written_length = 9;
    written_in_doubt = false;
    Elapse(5, {1, 2});
    EXPECT_TRUE(Eventually([&] { return ClosedLength() == 9; }));
}

TEST_F(SilentHolders, are_awaited_for_a_quarter_of_an_hour)
{
    LoseAll();
    Elapse(12 * 60, {});
    EXPECT_EQ(ClosedLength(), -1);
    Elapse(2 * 60, {});
    EXPECT_TRUE(Eventually([&] { return ClosedLength() == 1; }));
}

TEST_F(SilentHolders, do_not_hold_up_a_rewrite)
{
    LoseAll();
    EXPECT_EQ(edit.OpenWrite(id, 8, true).code, 0);
}

} // namespace
