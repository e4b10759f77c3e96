// Delegations, and the logs that their clients send.
#include "change_fixture.h"

#include <gfs/ticket/change_log.h>

extern "C" {
#include "namespace/delegation_priv.h"
}

using namespace gfs_test;
using Names = std::vector<std::string>;

namespace
{

constexpr uint64_t SESSION = 42;
constexpr uint64_t FIRST_WRITER = UINT64_C(9) << 32;
constexpr uint32_t COUNT = 16;

// The entry with other fields.
template <typename Change> std::string With(const std::string &bytes, Change change)
{
    Goosefs__V1__JournalEntry *entry = nullptr;
    EXPECT_EQ(gfsi_master_journal_decode(bytes.data(), bytes.size(), &entry, nullptr), 0);
    change(entry);
    std::string out = Encode(*entry);
    gfsi_master_journal_free(entry);
    return out;
}

std::string Delegate(uint64_t dir, uint64_t to = 0, std::vector<uint64_t> more = {})
{
    static uint64_t workers[] = {5, 6};
    GFS_TEST_ENTRY(delegate, DELEGATE, Delegate, {
        entry.session_id = SESSION;
        delegate.directory_id = dir;
        delegate.delegation = to;
        delegate.more = more.data();
        delegate.n_more = more.size();
        delegate.first_writer = FIRST_WRITER;
        delegate.proof = 1234;
        delegate.count = COUNT;
        delegate.workers = workers;
        delegate.n_workers = 2;
    });
}

std::string Log(const Names &records)
{
    std::string log;
    for (const std::string &body : records) {
        std::vector<uint8_t> record(GFS_CHANGE_LOG_HEAD);
        record.insert(record.end(), body.begin(), body.end());
        gfs_change_log_seal(record.data(), body.size());
        log.append(record.begin(), record.end());
    }
    return log;
}

class Batch : public testing::Test
{
  protected:
    void SetUp() override
    {
        ASSERT_EQ(ns.rc, 0) << ns.error;
        ns.Apply(KeyEntry('k'));
        ASSERT_EQ(ns.Apply(WritableMount("/m", "s3://bucket/")), 1);
        ns.Apply(SyncEntry(ns.Id("/m"), {Dir("d"), Dir("other")}));
        d = ns.Id("/m/d");
        other = ns.Id("/m/other");
        ns.Apply(SyncEntry(d, {File("x", 1, "v1")}));
        ns.Apply(SyncEntry(other, {File("y", 1, "v1")}));
        const int64_t result = ns.Apply(Delegate(d));
        ASSERT_GT(result, 0);
        id = result;
        first = id - COUNT + 1;
    }
    std::string Make(uint64_t dir, const std::string &name, uint64_t n, Kind kind = FILE_KIND) const
    {
        return With(Create(dir, name, kind),
                    [&](Goosefs__V1__JournalEntry *e) { e->create->inode_id = first + n; });
    }
    std::string Entry(const std::string &log, uint64_t offset, bool ends, bool incomplete) const
    {
        GFS_TEST_ENTRY(batch, BATCH, Batch, {
            entry.session_id = SESSION;
            batch.delegation = id;
            batch.offset = offset;
            batch.records = Bytes(log);
            batch.ends = ends;
            batch.incomplete = incomplete;
        });
    }
    int64_t Send(const std::string &log, uint64_t offset = 0, bool ends = false,
                 bool incomplete = false)
    {
        return ns.Apply(Entry(log, offset, ends, incomplete));
    }
    int Pending(uint64_t inode_id)
    {
        gfsi_master_view *view = nullptr;
        EXPECT_EQ(gfsi_master_view_open(ns.ns, &view, nullptr), 0);
        const int pending = gfsi_master_view_pending(view, inode_id);
        gfsi_master_view_close(view);
        return pending;
    }
    // The length of the delegation's file `n`.
    std::string Grow(uint64_t n, uint64_t length, bool syncs_growth = true) const
    {
        return With(Write(first + n, length, false, false, FIRST_WRITER + n),
                    [&](Goosefs__V1__JournalEntry *e) { e->write->syncs_growth = syncs_growth; });
    }
    gfsi_master_holders Holders(uint64_t n)
    {
        gfsi_master_view *view = nullptr;
        gfsi_master_holders at{};
        EXPECT_EQ(gfsi_master_view_open(ns.ns, &view, nullptr), 0);
        EXPECT_EQ(gfsi_master_view_holders(view, first + n, &at), 0);
        gfsi_master_view_close(view);
        return at;
    }

    TempDir tmp;
    Namespace ns{tmp.path()};
    uint64_t d = 0, other = 0, id = 0, first = 0;
};

TEST_F(Batch, makes_many_changes_with_the_clients_ids)
{
    EXPECT_EQ(Send(Log({Make(d, "sub", 0, DIRECTORY_KIND), Make(first, "draft", 1),
                        Write(first + 1, 500, false, true, FIRST_WRITER + 1),
                        Rename(first, "draft", d, "file"), Remove(d, "x")})),
              0);

    EXPECT_EQ(ns.List("/m/d"), (Names{"file", "sub"}));
    EXPECT_EQ(ns.Id("/m/d/sub"), first);
    EXPECT_EQ(ns.Id("/m/d/file"), first + 1);
    EXPECT_EQ(ns.Path("/m/d/file").length, 500u);
    EXPECT_EQ(ns.Path("/m/d/file").flags & GFSI_OPEN, 0u);
}

TEST_F(Batch, one_entry_adds_the_directories_that_can_be_delegated)
{
    ns.Apply(SyncEntry(other, {Dir("listed"), Dir("unlisted"), File("y", 1, "v1")}));
    const uint64_t listed = ns.Id("/m/other/listed");
    const uint64_t unlisted = ns.Id("/m/other/unlisted");
    ns.Apply(SyncEntry(listed, {File("z", 1, "v1")}));
    const std::vector<uint64_t> more = {d,         listed, listed, unlisted, ns.Id("/m/other/y"),
                                        UINT64_MAX};

    EXPECT_EQ(ns.Apply(Delegate(other, id, more)), static_cast<int64_t>(id));

    EXPECT_EQ(
        Send(Log({Remove(listed, "z"), Remove(other, "y"), Make(unlisted, "no", 0)}), 0, true), 1);
    EXPECT_EQ(ns.List("/m/other/listed"), Names{});
    EXPECT_EQ(ns.List("/m/other"), (Names{"listed", "unlisted"}));
    EXPECT_GT(ns.Apply(Delegate(listed)), static_cast<int64_t>(id)) << "the end has freed them all";
}

TEST_F(Batch, applies_each_record_once_whoever_sends_it)
{
    const std::string head = Log({Make(d, "a", 0), Rename(d, "a", d, "b")});
    const std::string rest = Log({Make(d, "a", 1)});

    EXPECT_EQ(Send(rest, head.size()), GFS_ERANGE);
    EXPECT_EQ(Send(head), 0);
    EXPECT_EQ(Send(head + rest), 0);
    EXPECT_EQ(Send(head + rest, 0, true), 0);

    EXPECT_EQ(ns.Id("/m/d/b"), first);
    EXPECT_EQ(ns.Id("/m/d/a"), first + 1);
    EXPECT_EQ(Send(Log({Make(d, "late", 2)}), head.size() + rest.size()), GFS_ENOENT);
}

TEST_F(Batch, changes_nothing_outside_the_delegation)
{
    const Names records = {Make(other, "a", 0),
                           Remove(other, "y"),
                           Rename(d, "x", other, "x"),
                           SetAttributes(ns.Id("/m/other/y"), 0777, 1),
                           Make(d, "the log's id", COUNT - 1),
                           Make(d, "beyond the range", COUNT),
                           Make(d, "device", 1, SPECIAL_KIND),
                           Write(ns.Id("/m/d/x"), 0, true, true, FIRST_WRITER),
                           UnmountEntry("/m"),
                           "no entry"};

    EXPECT_EQ(Send(Log(records)), static_cast<int64_t>(records.size()));
    EXPECT_EQ(ns.List("/m/d"), Names{"x"});
    EXPECT_EQ(ns.List("/m/other"), Names{"y"});
    EXPECT_EQ(ns.Path("/m/d/x").length, 1u);
}

TEST_F(Batch, keeps_other_clients_out_until_it_ends)
{
    EXPECT_LT(ns.Apply(Create(d, "theirs")), 0);
    EXPECT_LT(ns.Apply(Remove(d, "x")), 0);
    EXPECT_EQ(ns.Apply(Delegate(d)), GFS_EPRECONDITION);
    EXPECT_GT(ns.Apply(Create(other, "theirs")), static_cast<int64_t>(id));

    EXPECT_EQ(Send("", 0, true), 0);
    EXPECT_GT(ns.Apply(Create(d, "theirs")), static_cast<int64_t>(id));
}

TEST_F(Batch, keeps_the_directories_above_it_in_place)
{
    ns.Apply(SyncEntry(other, {Dir("deep"), File("y", 1, "v1")}));
    const uint64_t deep = ns.Id("/m/other/deep");
    const uint64_t m = ns.Id("/m");
    ns.Apply(SyncEntry(deep, {}));
    ASSERT_EQ(Send("", 0, true), 0);
    ASSERT_GT(ns.Apply(Delegate(deep)), 0);

    EXPECT_LT(ns.Apply(Rename(m, "other", m, "moved")), 0);
    EXPECT_LT(ns.Apply(Rename(m, "d", m, "other", EXCHANGE)), 0);
    EXPECT_GE(ns.Apply(Rename(m, "d", m, "beside")), 0);
    EXPECT_EQ(ns.List("/m"), (Names{"beside", "other"}));
}

TEST_F(Batch, accounts_for_no_file_that_an_unread_log_may_have)
{
    const std::string log = Log({Make(d, "a", 0), Remove(d, "a")});
    EXPECT_EQ(Pending(first), GFSI_PENDING);
    EXPECT_EQ(Send(log), 0);
    EXPECT_EQ(Pending(first), GFSI_NOT_PENDING);
    EXPECT_EQ(Pending(first + 1), GFSI_PENDING);

    EXPECT_EQ(Send("", log.size(), true, true), 0);
    EXPECT_EQ(Pending(first), GFSI_NOT_PENDING);
    EXPECT_EQ(Pending(first + 1), GFSI_PENDING_LOST);
    EXPECT_EQ(Pending(id + 1), GFSI_NOT_PENDING);
}

TEST_F(Batch, a_whole_log_leaves_no_length_in_doubt)
{
    EXPECT_EQ(Send(Log({Make(d, "wal", 0), Grow(0, 10), Grow(0, 20)}), 0, true), 0);

    EXPECT_FALSE(Holders(0).lags);
    EXPECT_EQ(ns.Path("/m/d/wal").length, 20u);
}

TEST_F(Batch, a_lost_log_marks_the_files_that_are_still_open_and_sync_their_growth)
{
    const std::string log =
        Log({Make(d, "wal", 0), Grow(0, 10), Make(d, "plain", 1), Grow(1, 10, false),
             Make(d, "closed", 2), Grow(2, 10), Write(first + 2, 10, false, true, FIRST_WRITER + 2),
             Make(d, "removed", 3), Grow(3, 10), Remove(d, "removed"), Make(d, "reopened", 4),
             Grow(4, 10), Write(first + 4, 10, false, true, FIRST_WRITER + 4)});
    ASSERT_EQ(Send(log), 0);
    ASSERT_GT(ns.Apply(With(Write(first + 4, 0, true, false, FIRST_WRITER + 99),
                            [](Goosefs__V1__JournalEntry *e) { e->session_id = SESSION; })),
              0);
    EXPECT_FALSE(Holders(0).lags);

    ASSERT_EQ(Send("", log.size(), true, true), 0);

    EXPECT_TRUE(Holders(0).lags);
    EXPECT_FALSE(Holders(1).lags);
    EXPECT_FALSE(Holders(2).lags);
    EXPECT_FALSE(Holders(4).lags);
}

TEST_F(Batch, a_length_lags_until_an_entry_that_knows_of_the_lost_log)
{
    const std::string log = Log({Make(d, "wal", 0), Grow(0, 10)});
    ASSERT_EQ(Send(log), 0);
    const uint64_t seen = Holders(0).mark;
    ASSERT_EQ(Send("", log.size(), true, true), 0);

    EXPECT_EQ(ns.Apply(With(Write(first, 10, false, true, FIRST_WRITER),
                            [&](Goosefs__V1__JournalEntry *e) { e->write->mark = seen; })),
              GFS_EPRECONDITION);
    ASSERT_GT(ns.Apply(Rename(d, "wal", other, "moved")), 0);
    ASSERT_GT(ns.Apply(SetAttributes(first, 0600, 1)), 0);
    EXPECT_TRUE(Holders(0).lags);

    ASSERT_GT(ns.Apply(Write(first, 30, false, false, FIRST_WRITER)), 0);
    EXPECT_FALSE(Holders(0).lags);
}

} // namespace
