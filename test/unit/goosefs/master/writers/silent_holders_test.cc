// An open file whose writer and holders are lost together.
#include <utility>

#include <gfs/ticket/change_log.h>

#include "goosefs_journal.pb-c.h"
#include "unit/goosefs/master/writeback/follow_fixture.h"

extern "C" {
#include "namespace/ns_priv.h"
}

using namespace gfs_test;

namespace
{

// The file's holders, 1 and 2, have named one byte when its writer falls silent. Worker 3 lives on.
class SilentHolders : public Follow
{
  protected:
    // The leader heeds what holders name only once it writes back, which a directory shows.
    void SetUp() override
    {
        ASSERT_NO_FATAL_FAILURE(Follow::SetUp());
        ASSERT_EQ(edit.MakeDirectory(dir, "first").code, 0);
        ASSERT_TRUE(Eventually([&] { return std::filesystem::exists(origin.Sub("first")); }));
    }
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

std::string Packed(const Goosefs__V1__JournalEntry &entry)
{
    std::string bytes(protobuf_c_message_get_packed_size(&entry.base), '\0');
    protobuf_c_message_pack(&entry.base, reinterpret_cast<uint8_t *>(bytes.data()));
    return bytes;
}

// The writer has synced one byte under a delegation, whose log is lost with all later lengths.
class LaggingLength : public SilentHolders
{
  protected:
    void SetUp() override
    {
        SilentHolders::SetUp();
        Begin();
        writer = written[0].second;

        Goosefs__V1__JournalEntry entry = GOOSEFS__V1__JOURNAL_ENTRY__INIT;
        Goosefs__V1__BatchEntry batch = GOOSEFS__V1__BATCH_ENTRY__INIT;
        const std::string log = SyncRecord();
        batch.delegation = Delegate();
        batch.records = Bytes(log);
        batch.ends = batch.incomplete = true;
        entry.body_case = GOOSEFS__V1__JOURNAL_ENTRY__BODY_BATCH;
        entry.batch = &batch;
        ASSERT_EQ(Propose(entry), 0);
    }
    int64_t Propose(const Goosefs__V1__JournalEntry &entry)
    {
        const std::string bytes = Packed(entry);
        return gfs_test_propose(cluster.Master(1), bytes.data(), bytes.size());
    }
    uint64_t Delegate()
    {
        Goosefs__V1__JournalEntry entry = GOOSEFS__V1__JOURNAL_ENTRY__INIT;
        Goosefs__V1__DelegateEntry delegate = GOOSEFS__V1__DELEGATE_ENTRY__INIT;
        uint64_t workers[] = {1, 2};
        delegate.directory_id = dir;
        delegate.first_writer = writer + 1;
        delegate.count = 16;
        delegate.proof = gfsi_master_proof(edit.proof);
        delegate.workers = workers;
        delegate.n_workers = 2;
        entry.session_id = 42;
        entry.body_case = GOOSEFS__V1__JOURNAL_ENTRY__BODY_DELEGATE;
        entry.delegate = &delegate;
        return static_cast<uint64_t>(Propose(entry));
    }
    std::string SyncRecord() const
    {
        Goosefs__V1__JournalEntry entry = GOOSEFS__V1__JOURNAL_ENTRY__INIT;
        Goosefs__V1__WriteEntry write = GOOSEFS__V1__WRITE_ENTRY__INIT;
        write.inode_id = id;
        write.writer = writer;
        write.length = 1;
        write.syncs_growth = true;
        entry.body_case = GOOSEFS__V1__JOURNAL_ENTRY__BODY_WRITE;
        entry.write = &write;

        const std::string body = Packed(entry);
        std::string record = std::string(GFS_CHANGE_LOG_HEAD, '\0') + body;
        gfs_change_log_seal(reinterpret_cast<uint8_t *>(record.data()), body.size());
        return record;
    }
    // What a client asks that finds no ticket when it opens the file.
    int AskForTicket()
    {
        Goosefs__V1__GetStatusRequest q = GOOSEFS__V1__GET_STATUS_REQUEST__INIT;
        Goosefs__V1__PathOrId target = GOOSEFS__V1__PATH_OR_ID__INIT;
        target.id = id;
        q.target = &target;
        q.fresh = true;
        const Reply reply = cluster.At(1).Fs("GetStatus", &q.base);
        EXPECT_TRUE(reply.code != 0 ||
                    reply.As<Goosefs__V1__GetStatusResponse>()->info->ticket.len > 0);
        return reply.code;
    }
    uint64_t writer = 0;
};

TEST_F(LaggingLength, keeps_readers_out_but_not_the_name_from_them)
{
    const Reply found = cluster.At(1).Lookup(dir, "x");
    ASSERT_EQ(found.code, 0) << found.text;
    const auto *info = found.As<Goosefs__V1__LookupResponse>()->info;

    EXPECT_TRUE(info->length_lags);
    EXPECT_EQ(info->ticket.len, 0u);
    EXPECT_EQ(AskForTicket(), GFS_EBUSY);
    EXPECT_EQ(edit.Remove(dir, "x").code, 0);
}

TEST_F(LaggingLength, waits_for_a_holder_however_long_that_takes)
{
    Elapse(40 * 60, {});
    EXPECT_EQ(ClosedLength(), -1);

    written_length = 9;
    written_in_doubt = true;
    Elapse(5, {2});
    EXPECT_TRUE(Eventually([&] { return AskForTicket() == 0; }));
    EXPECT_EQ(ClosedLength(), 9);
}

TEST_F(LaggingLength, is_not_ended_by_a_holder_without_a_copy)
{
    Elapse(20 * 60, {}, {1});
    EXPECT_EQ(ClosedLength(), -1);
}

TEST_F(LaggingLength, is_not_ended_by_failed_copies)
{
    written_length = 5;
    written_failed = true;
    Elapse(20 * 60, {1, 2});
    EXPECT_EQ(ClosedLength(), -1);
}

TEST_F(LaggingLength, is_ended_by_a_change_and_not_by_a_successor_that_repeats_the_journal)
{
    ASSERT_EQ(edit.WriteProgress(id, writer, {.length = 1, .opened = true}).code, 0);
    EXPECT_EQ(AskForTicket(), GFS_EBUSY);

    ASSERT_EQ(edit.WriteProgress(id, writer, {.length = 1, .opened = true, .changed = true}).code,
              0);
    EXPECT_EQ(AskForTicket(), 0);
}

TEST_F(LaggingLength, is_not_ended_for_a_truncation_that_may_fail)
{
    Elapse(120, {});
    EXPECT_EQ(edit.OpenWrite(id, 8, true).code, GFS_EBUSY);
    EXPECT_EQ(ClosedLength(), -1);
}

} // namespace
