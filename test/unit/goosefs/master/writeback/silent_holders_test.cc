// An open file whose writer and holders are lost together.
#include <utility>

#include "unit/goosefs/master/writeback/follow_fixture.h"

using namespace gfs_test;

namespace
{

// The file's holders, 1 and 2, have named one byte when its writer falls silent. Worker 3 lives on.
class SilentHolders : public Follow
{
  protected:
    void Begin()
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
    }
    // `emptied` are live too, but name no copy.
    void Elapse(int seconds, const std::vector<uint64_t> &holders,
                const std::vector<uint64_t> &emptied = {})
    {
        for (int at = 0; at < seconds; at += 5) {
            Jump(5000);
            Beat(3);
            for (const uint64_t worker : holders) {
                Beat(worker);
            }
            const auto named = std::exchange(written, {});
            for (const uint64_t worker : emptied) {
                Beat(worker);
            }
            written = named;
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
    Begin();
    Elapse(120, {});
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

TEST_F(SilentHolders, the_report_of_a_copy_that_a_reboot_has_lost_does_not_cut_the_file)
{
    Begin();
    written_length = 9;
    Elapse(20, {2});
    Elapse(45, {2}, {1});
    EXPECT_TRUE(Eventually([&] { return ClosedLength() == 9; }));
}

TEST_F(SilentHolders, one_that_returns_without_its_copy_does_not_end_the_wait)
{
    Begin();
    Elapse(120, {});
    Elapse(30, {}, {1});
    EXPECT_EQ(ClosedLength(), -1);

    written_length = 9;
    Elapse(5, {2}, {1});
    EXPECT_TRUE(Eventually([&] { return ClosedLength() == 9; }));
}

TEST_F(SilentHolders, one_that_has_stayed_without_a_copy_shows_that_the_file_is_empty)
{
    Beat(1);
    Beat(2);
    id = edit.Create(dir, "x", 7).As<Goosefs__V1__CreateResponse>()->info->id;
    Elapse(65, {2});
    EXPECT_TRUE(Eventually([&] { return edit.OpenWrite(id, 8).code == 0; }));
}

TEST_F(SilentHolders, are_awaited_for_a_quarter_of_an_hour)
{
    Begin();
    Elapse(120, {});
    Elapse(12 * 60, {});
    EXPECT_EQ(ClosedLength(), -1);
    Elapse(2 * 60, {});
    EXPECT_TRUE(Eventually([&] { return ClosedLength() == 1; }));
}

TEST_F(SilentHolders, do_not_hold_up_a_rewrite)
{
    Begin();
    Elapse(120, {});
    EXPECT_EQ(edit.OpenWrite(id, 8, true).code, 0);
}

} // namespace
