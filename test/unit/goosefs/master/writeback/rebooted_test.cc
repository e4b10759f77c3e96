// The length at which the leader closes a silent writer's file, when its workers have less than was reported.
#include <functional>

#include "unit/goosefs/master/writeback/follow_fixture.h"

using namespace gfs_test;

namespace
{

constexpr uint64_t kReported = 20;
constexpr uint64_t kLeft = 8;

class Rebooted : public Follow
{
  protected:
    void SetUp() override
    {
        Follow::SetUp();
        Beat(1);
        Beat(2);
    }

    void Report(uint64_t id, uint64_t writer)
    {
        written = {{id, writer}};
        ASSERT_EQ(edit.WriteProgress(id, writer, {.length = kReported}).code, 0);
    }

    void Create()
    {
        const Reply made = edit.Create(dir, "log", 7);
        const auto *created = made.As<Goosefs__V1__CreateResponse>();

        Report(created->info->id, created->write->writer);
    }

    // A file that the origin has, with fewer bytes than the workers will have left.
    void Reopen(bool truncate)
    {
        WriteFile(dir, "log", "first");
        ASSERT_TRUE(Eventually([&] {
            Upload(1);
            Upload(2);
            return !IsBehind("/m/log");
        }));

        const uint64_t id = Stat("/m/log").As<Goosefs__V1__GetStatusResponse>()->info->id;
        const Reply opened = edit.OpenWrite(id, 7, truncate);
        const auto *response = opened.As<Goosefs__V1__OpenWriteResponse>();
        const auto *grant = response->write;

        if (grant->copy != 0) {
            const std::vector<uint64_t> workers(grant->workers, grant->workers + grant->n_workers);
            const Editor::Progress copied = {
                .length = 5, .opens = true, .workers = workers, .node = response->info->node};

            ASSERT_EQ(edit.WriteProgress(id, grant->writer, copied).code, 0);
        }
        Report(id, grant->writer);
    }

    // `second`: how the second worker's heartbeat differs; false: it sends none.
    uint64_t ClosedLength(const std::function<bool()> &second = [] { return true; })
    {
        uint64_t length = 0;

        EXPECT_TRUE(Eventually([&] {
            written_length = kLeft;
            written_in_doubt = true;
            written_failed = false;
            Beat(1);
            if (second()) {
                Beat(2);
            }
            Jump(1000);

            const Reply reply = Stat("/m/log");
            const auto *info = reply.As<Goosefs__V1__GetStatusResponse>()->info;

            length = info->length;
            return info->open == 0;
        }));
        return length;
    }
};

TEST_F(Rebooted, a_new_file_keeps_what_the_longest_copy_has_left)
{
    ASSERT_NO_FATAL_FAILURE(Create());
    EXPECT_EQ(kLeft + 1, ClosedLength([&] { return ++written_length > 0; }));
}

TEST_F(Rebooted, a_file_that_continues_its_object_keeps_what_is_left)
{
    ASSERT_NO_FATAL_FAILURE(Reopen(false));
    EXPECT_EQ(kLeft, ClosedLength());
}

TEST_F(Rebooted, the_rest_of_an_overwrite_does_not_replace_the_whole_object)
{
    ASSERT_NO_FATAL_FAILURE(Reopen(true));
    EXPECT_EQ(kReported, ClosedLength());
}

TEST_F(Rebooted, a_holder_that_is_away_may_have_all_bytes)
{
    ASSERT_NO_FATAL_FAILURE(Create());
    EXPECT_EQ(kReported, ClosedLength([] { return false; }));
}

TEST_F(Rebooted, a_heartbeat_from_the_time_of_the_last_report_may_be_outdated)
{
    int beats = 0;

    ASSERT_NO_FATAL_FAILURE(Create());
    EXPECT_EQ(kReported, ClosedLength([&] { return ++beats <= 3; }));
}

TEST_F(Rebooted, a_failed_copy_may_have_lost_synced_bytes)
{
    ASSERT_NO_FATAL_FAILURE(Create());
    EXPECT_EQ(kReported, ClosedLength([&] { return written_failed = true; }));
}

TEST_F(Rebooted, a_copy_that_is_short_without_a_reboot_may_have_lost_synced_bytes)
{
    ASSERT_NO_FATAL_FAILURE(Create());
    EXPECT_EQ(kReported, ClosedLength([&] { return !(written_in_doubt = false); }));
}

} // namespace
