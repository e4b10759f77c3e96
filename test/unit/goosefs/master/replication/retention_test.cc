// What a leader tells a worker of its written files: labels, drops on proof only, and orphans.
#include <algorithm>

#include <gfs/base/name.h>
#include <gfs/ticket/change_log.h>
#include <gfs/ticket/label.h>

#include "unit/goosefs/master/writeback/follow_fixture.h"
#include "unit/goosefs/master/writeback/old_journal.h"

using namespace gfs_test;

namespace
{

constexpr uint64_t kWorker = 1;

// Plays one worker that stores what it is told. It is short of room, so whatever may go goes at once.
class Retention : public Follow
{
  protected:
    explicit Retention(int n = 1) : Follow(n)
    {
    }
    struct Held {
        uint64_t inode;
        gfs_label label;
        std::string path;
        uint64_t session = 0;
        uint64_t length = 5;
        uint64_t version_id = 0;
        uint64_t writer = 0; // if it is not the key in `held`
    };

    uint64_t KeyOf(uint64_t writer, uint64_t inode) const
    {
        for (const auto &[key, file] : held) {
            if ((file.writer != 0 ? file.writer : key) == writer && file.inode == inode) {
                return key;
            }
        }
        ADD_FAILURE() << "an order for a file that was not reported: " << writer;
        return 0;
    }

    void Exchange()
    {
        Goosefs__V1__WorkerHeartbeatRequest q = GOOSEFS__V1__WORKER_HEARTBEAT_REQUEST__INIT;
        Goosefs__V1__WorkerInfo w = GOOSEFS__V1__WORKER_INFO__INIT;
        Goosefs__V1__TierInfo tier = GOOSEFS__V1__TIER_INFO__INIT, *tiers[] = {&tier};
        std::vector<Goosefs__V1__WrittenFile> rows(held.size());
        std::vector<Goosefs__V1__WrittenFile *> list;
        std::vector<uint8_t> bytes(held.size() * GFS_LABEL_SIZE);
        char host[] = "worker-1", address[] = "worker-1:1";

        for (auto &[writer, file] : held) {
            const uint64_t number = file.writer != 0 ? file.writer : writer;
            Goosefs__V1__WrittenFile *row = &rows[list.size()];
            goosefs__v1__written_file__init(row);
            row->inode_id = file.inode;
            row->writer = number;
            row->length = file.length;
            row->version_id = file.version_id;
            row->session = file.session;
            row->path = file.path.data();
            row->label = {labels ? size_t{GFS_LABEL_SIZE} : 0,
                          &bytes[list.size() * GFS_LABEL_SIZE]};
            gfs_label_encode(&file.label, row->label.data);
            list.push_back(row);
        }
        tier.capacity = w.room = uint64_t{1} << 40;
        w.id = kWorker;
        w.host = host;
        w.data_address = address;
        w.n_tiers = 1;
        w.tiers = tiers;
        q.worker = &w;
        q.written = list.data();
        q.n_written = list.size();
        q.written_ends = true;
        q.short_of_room = true;
        q.log_tails = tails.data();
        q.n_log_tails = tails.size();
        const Reply reply = Call("Heartbeat", &q.base);
        ASSERT_EQ(reply.code, 0) << reply.text;
        Obey(*reply.As<Goosefs__V1__WorkerHeartbeatResponse>());
    }
    void Obey(const Goosefs__V1__WorkerHeartbeatResponse &answer)
    {
        decided = answer.proves_drops;
        fences = answer.n_fence_logs;
        for (size_t i = 0; i < answer.n_labels; i++) {
            Held &file = held.at(KeyOf(answer.labels[i]->writer, answer.labels[i]->inode_id));
            file.label =
                gfs_label_decode(answer.labels[i]->label.data, answer.labels[i]->label.len);
            file.path = answer.labels[i]->path;
            relabels++;
        }
        for (size_t i = 0; i < answer.n_release_written; i++) {
            released.push_back(KeyOf(answer.release_written[i], answer.release_inodes[i]));
        }
        for (size_t i = 0; i < answer.n_orphan_written; i++) {
            held.at(KeyOf(answer.orphan_written[i], answer.orphan_inodes[i])).label.flags |=
                GFS_LABEL_ORPHAN;
        }
        for (size_t i = 0; i < answer.n_cuts; i++) {
            held.at(answer.cuts[i]->writer).length = answer.cuts[i]->length;
        }
        for (size_t i = 0; i < answer.n_drop_written; i++) {
            held.erase(KeyOf(answer.drop_written[i], answer.drop_inodes[i]));
        }
    }
    // Until the leader has decided, and has heard the result.
    void Settle()
    {
        for (int round = 0; round < 3; round++) {
            ASSERT_TRUE(Eventually([&] {
                Exchange();
                return decided;
            }));
        }
    }
    Reply Call(const char *method, const ProtobufCMessage *q)
    {
        return cluster.OnLeader([&](Caller &caller) {
            return caller.Call(goosefs__v1__worker_master__descriptor, method, q);
        });
    }
    uint64_t Write(uint64_t parent, const std::string &name, const std::string &path)
    {
        Exchange();
        const uint64_t writer = WriteFile(parent, name, "hello");
        held[writer] = {Stat(path).As<Goosefs__V1__GetStatusResponse>()->info->id, {}, ""};
        Settle();
        return writer;
    }
    std::vector<uint64_t> Orphans()
    {
        Goosefs__V1__OrphansRequest q = GOOSEFS__V1__ORPHANS_REQUEST__INIT;
        std::vector<uint64_t> all;
        for (bool more = true; more;) {
            const Reply reply = Call("Orphans", &q.base);
            const auto *page = reply.As<Goosefs__V1__OrphansResponse>();
            for (size_t i = 0; i < page->n_orphans; i++) {
                const Goosefs__V1__WrittenFile *file = page->orphans[i]->file;
                all.push_back(file->writer);
                q.after = gfs_label_file_key(file->inode_id, file->writer);
            }
            more = page->more;
        }
        std::sort(all.begin(), all.end());
        return all;
    }
    std::vector<Goosefs__V1__LogTail *> tails; // in each heartbeat
    size_t fences = 0;
    void Restart()
    {
        cluster.Stop(1, 0);
        cluster.StartAll([](gfs_master_opts &o) { o.worker_timeout_ms = 10000; });
    }
    // The worker has 9 bytes of an open file, and the journal knows of none.
    uint64_t WriteAhead(const std::string &name, bool earlier_group)
    {
        Exchange();
        const Reply made = edit.Create(dir, name, 7);
        const auto *created = made.As<Goosefs__V1__CreateResponse>();
        Held &file = held[created->write->writer] = {created->info->id, {}, ""};
        Settle();
        file.length = 9;
        file.label.group ^= earlier_group ? 1 : 0;
        return created->write->writer;
    }
    void Close(uint64_t writer)
    {
        ASSERT_EQ(
            edit.WriteProgress(held[writer].inode, writer, {.length = 5, .closes = true}).code, 0);
        Settle();
    }
    void Discard(uint64_t writer, uint64_t shorter_than = 0)
    {
        Goosefs__V1__OrphansRequest q = GOOSEFS__V1__ORPHANS_REQUEST__INIT;
        uint64_t id = gfs_label_file_key(held.at(writer).inode, writer);
        q.discard = &id;
        q.shorter_than = shorter_than;
        q.n_discard = 1;
        ASSERT_EQ(Call("Orphans", &q.base).code, 0);
    }

    std::map<uint64_t, Held> held; // by writer
    std::vector<uint64_t> released;
    bool labels = true; // false: the files are as an earlier release stored them
    bool decided = false;
    int relabels = 0;
};

// One node unlinks the open file while another one links it.
TEST_F(Retention, a_hidden_file_is_released_only_if_it_has_no_other_name)
{
    for (const bool linked : {false, true}) {
        const uint64_t writer = Write(dir, "x", "/m/x");
        char hidden[GFS_NAME_HIDDEN_SIZE];

        ASSERT_TRUE(!linked || edit.HardLink(held[writer].inode, dir, "y").code == 0);
        gfs_name_hidden(held[writer].inode, hidden);
        ASSERT_EQ(edit.Rename(dir, "x", dir, hidden).code, 0);
        Settle();
        EXPECT_EQ((held.at(writer).label.flags & GFS_LABEL_RELEASED) == 0, linked);
    }
}

// The writer numbers of successive delegations are 65,536 apart.
TEST_F(Retention, removed_files_of_many_delegations_all_go)
{
    const uint64_t writer = Write(dir, "x", "/m/x");
    for (uint64_t i = 1; i <= 20; i++) {
        held[writer + (i << 16)] = held[writer];
    }

    ASSERT_EQ(edit.Remove(dir, "x").code, 0);
    Settle();
    EXPECT_EQ(held.size(), 0U);
}

TEST_F(Retention, of_two_files_with_one_writer_number_only_the_removed_one_goes)
{
    const uint64_t kept = Write(dir, "kept", "/m/kept");
    const uint64_t removed = Write(dir, "x", "/m/x");

    held[removed].writer = kept;
    ASSERT_EQ(edit.Remove(dir, "x").code, 0);
    Settle();
    EXPECT_EQ(held.count(removed), 0U);
    EXPECT_EQ(held.count(kept), 1U);
}

TEST_F(Retention, two_orphans_with_one_writer_number_are_listed_and_discarded_apart)
{
    const uint64_t inode = held[Write(dir, "x", "/m/x")].inode;

    held[1] = {inode + 1000000, {}, ""};
    held[2] = {inode + 2000000, {}, ""};
    held[2].writer = 1;
    Settle();
    EXPECT_EQ(Orphans(), (std::vector<uint64_t>{1, 1}));

    Discard(1);
    Settle();
    EXPECT_EQ(held.count(1), 0U);
    EXPECT_EQ(held.count(2), 1U);
}

TEST_F(Retention, a_write_ticket_has_a_label_and_the_path_in_the_namespace)
{
    Exchange();
    const Reply made = edit.Create(dir, "x", 7);
    const ProtobufCBinaryData &bytes = made.As<Goosefs__V1__CreateResponse>()->write->ticket;
    gfs_write_ticket ticket = {};
    ASSERT_EQ(gfs_write_ticket_read(bytes.data, bytes.len, &ticket), 0);
    EXPECT_NE(ticket.label, nullptr);
    EXPECT_STREQ(ticket.path, "/m/x");
}

TEST_F(Retention, holders_inherit_a_large_file_under_an_unconfirmed_label)
{
    const uint64_t writer = WriteAhead("x", false), length = 1 << 20;
    const uint64_t inode = held[writer].inode;
    ASSERT_EQ(edit.WriteProgress(inode, writer, {.length = length, .closes = true}).code, 0);

    const Reply opened = edit.OpenWrite(inode, 7);
    ASSERT_EQ(opened.code, 0) << opened.text;
    const auto *grant = opened.As<Goosefs__V1__OpenWriteResponse>()->write;
    gfs_write_ticket ticket = {};
    ASSERT_EQ(grant->n_heirs, 1u);
    ASSERT_EQ(gfs_write_ticket_read(grant->inherit_ticket.data, grant->inherit_ticket.len, &ticket),
              0);
    const gfs_label label = gfs_label_decode(ticket.label, GFS_LABEL_SIZE);
    EXPECT_EQ(std::tie(label.base, ticket.file_id, ticket.length_max),
              std::tie(writer, grant->writer, length));
    EXPECT_EQ(label.flags & (GFS_LABEL_INHERITS | GFS_LABEL_CURRENT), GFS_LABEL_INHERITS);
}

TEST_F(Retention, the_label_of_an_open_file_says_whether_it_may_be_spilled)
{
    EXPECT_EQ(held[WriteAhead("x", false)].label.flags & GFS_LABEL_KEPT, 0u);
    ASSERT_EQ(edit.SetXattr(dir, "user.goosefs.writetype", "MUST_CACHE").code, 0);
    EXPECT_EQ(held[WriteAhead("y", false)].label.flags & GFS_LABEL_KEPT, GFS_LABEL_KEPT);
}

TEST_F(Retention, a_label_follows_the_file_and_its_directory_and_is_sent_once)
{
    const uint64_t writer = Write(Node("/m/full"), "tmp", "/m/full/tmp");
    const gfs_label &label = held[writer].label;
    EXPECT_EQ(held[writer].path, "/m/full/tmp");
    EXPECT_EQ(label.flags, GFS_LABEL_CURRENT | GFS_LABEL_CLOSED | GFS_LABEL_OWNED);
    EXPECT_EQ(std::tie(label.mode, label.uid, label.gid, label.length),
              std::make_tuple(0640u, 1000u, 100u, 5u));
    EXPECT_EQ(relabels, 1);

    ASSERT_EQ(edit.Rename(Node("/m/full"), "tmp", Node("/m/full"), "final").code, 0);
    ASSERT_EQ(edit.Rename(dir, "full", dir, "moved").code, 0);
    Settle();
    EXPECT_EQ(held[writer].path, "/m/moved/final");
}

TEST_F(Retention, a_removed_file_is_released_and_dropped)
{
    const uint64_t writer = Write(dir, "x", "/m/x");
    ASSERT_EQ(edit.Remove(dir, "x").code, 0);
    Settle();
    EXPECT_EQ(released, std::vector<uint64_t>{writer});
    EXPECT_EQ(held.count(writer), 0u);
}

TEST_F(Retention, what_the_journal_can_not_account_for_stays_even_on_a_full_worker)
{
    const Held known = held[Write(dir, "x", "/m/x")];
    const uint64_t unused = known.inode + 1000;
    held[1] = held[2] = known;
    held[1].label.timeline ^= 2;                           // of another journal
    held[2].label.index += 100000;                         // this journal is older
    held[3] = {known.inode - (uint64_t{1} << 30), {}, ""}; // no label: of an earlier group
    held[4] = {unused, {}, ""}; // ... an inode that this journal has not reached
    held[5] = {known.inode, {}, "", uint64_t{100000} << 16}; // ... and a session
    Settle();
    Jump(120000);
    Settle();
    EXPECT_EQ(Orphans(), (std::vector<uint64_t>{1, 2, 3, 4, 5}));
    EXPECT_EQ(held.size(), 6u);
    EXPECT_EQ(released, std::vector<uint64_t>{});
    EXPECT_EQ(Unsaved(), 6u);

    Discard(2);
    Settle();
    EXPECT_EQ(Orphans(), (std::vector<uint64_t>{1, 3, 4, 5}));
    EXPECT_EQ(held.count(2), 0u);
}

TEST_F(Retention, files_without_labels_stay_with_masters_that_begin_empty)
{
    labels = false;
    for (uint64_t writer = 1; writer <= 450; writer++) { // three pages
        held[writer] = {1000 + writer, {}, ""};
    }
    Settle();
    const std::vector<uint64_t> orphans = Orphans();
    EXPECT_EQ(orphans.size(), 450u);
    EXPECT_TRUE(std::is_sorted(orphans.begin(), orphans.end()));
    EXPECT_EQ(held.size(), 450u);
}

TEST_F(Retention, what_a_lost_journal_had_released_is_no_orphan)
{
    held[1] = {1001, {}, "/m/x"};
    held[1].label.timeline = 77;
    held[1].label.flags = GFS_LABEL_RELEASED;
    Settle();
    EXPECT_TRUE(held.empty());
}

// The journal is older than the log, as after `quorum found`.
TEST_F(Retention, files_beyond_the_tail_of_a_delegations_log_are_orphans)
{
    Goosefs__V1__LeaseRequest lease = GOOSEFS__V1__LEASE_REQUEST__INIT;
    Goosefs__V1__LogTail tail = GOOSEFS__V1__LOG_TAIL__INIT;
    const gfs_label known = held[Write(dir, "x", "/m/x")].label;

    ASSERT_EQ(cluster.At(1).List("/m").code, 0);
    ASSERT_TRUE(Eventually([&] {
        Goosefs__V1__DelegateRequest q = GOOSEFS__V1__DELEGATE_REQUEST__INIT;
        const std::string id(16, 'd');
        Exchange();
        const Reply leased = OnLeader("Lease", &lease.base);
        lease.session = leased.code == 0 ? leased.As<Goosefs__V1__LeaseResponse>()->session : 0;
        q.operation_id = Bytes(id);
        q.session = lease.session;
        q.client = 7;
        q.directory_id = dir;
        const Reply reply = OnLeader("Delegate", &q.base);
        tail.delegation =
            reply.code == 0 ? reply.As<Goosefs__V1__DelegateResponse>()->delegation : 0;
        return tail.delegation != 0;
    }));
    held[101] = {tail.delegation - 2, known, "/m/synced"};
    held[102] = {tail.delegation - 3, known, "/m/removed"};
    held[102].label.flags |= GFS_LABEL_RELEASED;

    const std::string records(GFS_CHANGE_LOG_TAIL_MAX, '\0');
    tail.records = Bytes(records);
    tail.length = records.size() + 1;
    lease.ends = true;
    ASSERT_EQ(OnLeader("Lease", &lease.base).code, 0);
    ASSERT_TRUE(Eventually([&] {
        Exchange();
        return fences > 0;
    }));
    tails = {&tail};
    Exchange();

    // The worker counts as unchecked until it has listed its files again.
    EXPECT_TRUE(Eventually([&] {
        Goosefs__V1__OrphansRequest q = GOOSEFS__V1__ORPHANS_REQUEST__INIT;
        return Call("Orphans", &q.base).As<Goosefs__V1__OrphansResponse>()->unchecked_workers == 1;
    }));
    // That begins before the delegation's end is applied.
    EXPECT_TRUE(Eventually([&] {
        Exchange();
        return held.count(102) == 0;
    }));
    Settle();
    EXPECT_EQ(Orphans(), std::vector<uint64_t>{101});
}

TEST_F(Retention, a_discarded_orphan_stays_if_the_journal_needs_it)
{
    const uint64_t writer = Write(dir, "x", "/m/x");
    held[writer].label.index += 100000; // renamed in entries that are lost
    held[writer].label.path_hash++;
    Settle();
    ASSERT_EQ(Orphans(), std::vector<uint64_t>{writer});
    Discard(writer);
    Settle();
    EXPECT_EQ(Orphans(), std::vector<uint64_t>{});
    EXPECT_EQ(held.count(writer), 1u);
}

TEST_F(Retention, bytes_behind_the_closed_length_are_cut)
{
    const uint64_t writer = WriteAhead("x", false);
    Close(writer);
    EXPECT_EQ(held[writer].length, 5u);
    EXPECT_EQ(Orphans(), std::vector<uint64_t>{});
}

TEST_F(Retention, a_longer_file_that_was_open_in_an_earlier_group_is_an_orphan)
{
    const uint64_t writer = WriteAhead("x", true);
    ASSERT_EQ(edit.Rename(dir, "x", dir, "y").code, 0);
    Settle();
    EXPECT_EQ(Orphans(), std::vector<uint64_t>{}) << "its writer may still report the rest";
    Close(writer);
    EXPECT_EQ(Orphans(), std::vector<uint64_t>{writer});
    ASSERT_EQ(edit.Remove(dir, "y").code, 0);
    Settle();
    EXPECT_EQ(Orphans(), std::vector<uint64_t>{writer});
    EXPECT_EQ(held.at(writer).length, 9u);
}

TEST_F(Retention, what_an_open_file_has_gained_in_a_lost_history_is_not_cut)
{
    OldJournal journal(cluster, state);
    const uint64_t writer = WriteAhead("x", false);
    journal.Keep();
    ASSERT_EQ(edit.WriteProgress(held[writer].inode, writer, {.length = 9}).code, 0);
    held[writer].label.time_ms -= 1000;
    Settle();
    journal.RollBack();
    Close(writer); // as the leader does while this worker is away
    EXPECT_EQ(Orphans(), std::vector<uint64_t>{writer});
    EXPECT_EQ(held.at(writer).length, 9u);
}

TEST_F(Retention, a_file_that_a_lost_history_has_closed_is_not_continued_by_its_writer)
{
    OldJournal journal(cluster, state);
    const uint64_t writer = WriteAhead("x", false);
    journal.Keep();
    Close(writer);
    journal.RollBack();
    Jump(60000); // the master no longer waits for a second worker
    Settle();
    Reply opened;
    ASSERT_TRUE(Eventually([&] {
        Exchange(); // the writer ends with the length that a worker reports
        return (opened = edit.OpenWrite(held[writer].inode, 7)).code == 0;
    })) << opened.text;
    EXPECT_NE(opened.As<Goosefs__V1__OpenWriteResponse>()->write->writer, writer);
}

TEST_F(Retention, a_removed_file_without_a_label_is_no_orphan_after_a_restart)
{
    labels = false;
    const uint64_t writer = Write(dir, "x", "/m/x");
    ASSERT_EQ(edit.Remove(dir, "x").code, 0);
    Restart();
    Settle();
    EXPECT_EQ(held.count(writer), 0u);
}

TEST_F(Retention, a_copy_that_is_longer_than_the_restored_one_is_not_discarded)
{
    const uint64_t writer = WriteAhead("x", true);
    Close(writer);
    ASSERT_EQ(Orphans(), std::vector<uint64_t>{writer});
    Discard(writer, held[writer].length);
    Settle();
    EXPECT_EQ(Orphans(), std::vector<uint64_t>{writer});
    EXPECT_EQ(held[writer].length, 9u);
}

TEST_F(Retention, a_longer_file_of_an_earlier_group_is_cut_once_it_is_discarded)
{
    const uint64_t writer = WriteAhead("x", true);
    Close(writer);
    ASSERT_EQ(held[writer].length, 9u);
    Discard(writer);
    Settle();
    EXPECT_EQ(Orphans(), std::vector<uint64_t>{});
    EXPECT_EQ(held.at(writer).length, 5u);
}

TEST_F(Retention, a_file_without_a_timeline_is_no_orphan_if_the_origin_has_its_version)
{
    Write(dir, "x", "/m/x");
    const Reply old = Stat("/m/old");
    const Goosefs__V1__FileInfo *info = old.As<Goosefs__V1__GetStatusResponse>()->info;
    const uint64_t unknown_session = uint64_t{100000} << 16;
    held[1] = {info->id, {}, "", unknown_session, info->length, info->version_id};
    held[2] = {info->id, {}, "", unknown_session, info->length, info->version_id + 1};
    Settle();
    EXPECT_EQ(Orphans(), std::vector<uint64_t>{2});
}

TEST_F(Retention, a_later_leader_of_the_same_journal_has_the_proof_up_to_its_predecessors_end)
{
    const uint64_t writer = Write(dir, "x", "/m/x");
    ASSERT_EQ(edit.Remove(dir, "x").code, 0);
    held[1] = held[writer];
    Restart();
    ASSERT_TRUE(Eventually([&] { return edit.MakeDirectory(dir, "d").code == 0; }));
    held[1].label.index = Stat("/m/d").As<Goosefs__V1__GetStatusResponse>()->index;
    Settle();
    EXPECT_EQ(held.count(writer), 0u);
    EXPECT_EQ(Orphans(), std::vector<uint64_t>{1}) << "the new leader has reused this index";
}

TEST_F(Retention, a_new_leader_keeps_the_copy_that_a_writer_is_still_making)
{
    Exchange();
    const Reply opened = edit.OpenWrite(Node("/m/old"), 7);
    const Goosefs__V1__WriteGrant *grant = opened.As<Goosefs__V1__OpenWriteResponse>()->write;
    ASSERT_TRUE(grant->copy);
    Held copy = held[Write(dir, "x", "/m/x")];
    copy.inode = opened.As<Goosefs__V1__OpenWriteResponse>()->info->id;
    copy.label.flags = 0;
    held[grant->writer] = copy;
    Restart();
    Settle();
    EXPECT_EQ(held.count(grant->writer), 1u);
    EXPECT_EQ(released, std::vector<uint64_t>{});
}

TEST_F(Retention, a_new_leader_keeps_a_copy_that_its_worker_is_just_creating)
{
    Exchange();
    const Reply opened = edit.OpenWrite(Node("/m/old"), 7);
    const auto *answer = opened.As<Goosefs__V1__OpenWriteResponse>();
    ASSERT_TRUE(answer->write->copy);
    Write(dir, "x", "/m/x");
    held[answer->write->writer] = {.inode = answer->info->id, .label = {}, .path = "", .length = 0};
    Restart();
    Settle();
    EXPECT_EQ(held.count(answer->write->writer), 1u);
    EXPECT_EQ(released, std::vector<uint64_t>{});
}

TEST_F(Retention, a_silent_writer_can_not_open_a_copy_that_may_be_dropped)
{
    Held copy = held[Write(dir, "x", "/m/x")];
    for (const bool is_listed : {false, true}) {
        Exchange();
        const Reply opened = edit.OpenWrite(Node("/m/old"), 7);
        ASSERT_EQ(opened.code, 0) << opened.text;
        const auto *answer = opened.As<Goosefs__V1__OpenWriteResponse>();
        const uint64_t writer = answer->write->writer;
        copy.inode = answer->info->id;
        copy.label.flags = 0;
        if (is_listed) {
            held[writer] = copy;
        }
        for (int seconds = 0; seconds < 62; seconds++) {
            Jump(1000);
            Exchange();
        }
        Settle();
        ASSERT_EQ(held.count(writer), 0u);
        if (is_listed) { // a leader that has heard no worker for long counts every silence anew
            Jump(61000);
            Exchange();
        }
        EXPECT_EQ(Once(copy.inode, writer, {.length = 5, .opens = true}).code, GFS_ECHANGED);
        EXPECT_EQ(Once(copy.inode, writer, {.node = answer->info->node}).code,
                  is_listed ? GFS_EABORTED : 0);
        Once(copy.inode, writer, {.closes = true});
    }
}

TEST_F(Retention, the_log_of_a_delegation_that_the_journal_has_yet_to_see_stays)
{
    Held log = held[Write(dir, "x", "/m/x")];
    log.inode += 1000;
    log.label.flags = GFS_LABEL_LOG | GFS_LABEL_RELEASED;
    held[1] = log;
    log.label.index += 1000;
    held[2] = log;
    Settle();
    EXPECT_EQ(held.count(1), 0u);
    EXPECT_EQ(held.count(2), 1u);
}

TEST_F(Retention, an_upload_that_the_origin_aborts_counts_as_a_failure)
{
    Beat(kWorker);
    WriteFile(dir, "x", "hello");
    std::vector<Task> tasks;
    ASSERT_TRUE(Eventually([&] { return !(tasks = Tasks(kWorker)).empty(); }));
    Report(tasks[0], "", GFS_EABORTED, "409 ConditionalRequestConflict");
    EXPECT_TRUE(Eventually([&] { return Trouble("/m/x").find("409") != std::string::npos; }));
    EXPECT_TRUE(Eventually([&] {
        Jump(500);
        Upload(kWorker);
        return !IsBehind("/m/x");
    }));
}

} // namespace
