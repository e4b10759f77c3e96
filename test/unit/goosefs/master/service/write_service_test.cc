// Who writes a file, over real connections.
#include <atomic>
#include <thread>

#include "goosefs_journal.pb-c.h"
#include "unit/goosefs/master/inside.h"
#include "unit/goosefs/master/writable_fixture.h"

using namespace gfs_test;

namespace
{

class Writers : public WritableMount
{
  protected:
    void SetUp() override
    {
        origin.Write("old", "12345");
        cluster.StartAll();
        ASSERT_NO_FATAL_FAILURE(Mount());
        dir = Node("/m");
        for (uint64_t id : {1, 2, 3}) {
            ASSERT_EQ(Beat(id, id << 40).code, 0);
        }
    }
    void TearDown() override
    {
        gfs_test_mono_jump_ms = 0;
    }
    static const Goosefs__V1__CreateResponse *Created(const Reply &reply)
    {
        return reply.As<Goosefs__V1__CreateResponse>();
    }
    static std::vector<uint64_t> Workers(const Goosefs__V1__WriteGrant *grant)
    {
        return {grant->workers, grant->workers + grant->n_workers};
    }
    // The leader closes the file of a silent writer by itself, too. An open that meets that is BUSY.
    Reply TakeOver(uint64_t id, bool truncate)
    {
        Reply reply;
        Eventually([&] { return (reply = edit.OpenWrite(id, 8, truncate)).code != GFS_EBUSY; }, 10);
        return reply;
    }
    uint64_t dir = 0;
};

TEST_F(Writers, a_new_file_has_two_workers_with_room_and_a_ticket_for_its_writer)
{
    const Reply made = edit.Create(dir, "x", 7);
    ASSERT_EQ(made.code, 0) << made.text;
    const auto *grant = Created(made)->write;
    ASSERT_NE(grant, nullptr);
    EXPECT_EQ(grant->writer >> 32, 7u);
    EXPECT_EQ(Workers(grant), (std::vector<uint64_t>{3, 2}));
    EXPECT_FALSE(grant->copy);
    gfs_write_ticket ticket{};
    ASSERT_EQ(gfs_write_ticket_read(grant->ticket.data, grant->ticket.len, &ticket), 0);
    EXPECT_EQ(ticket.file_id, grant->writer);
    EXPECT_GT(ticket.session, 0u);
    EXPECT_STREQ(ticket.path, "/m/x");

    const Reply seen = Stat("/m/x");
    const auto *info = seen.As<Goosefs__V1__GetStatusResponse>()->info;
    EXPECT_TRUE(info->open && info->written);
    EXPECT_EQ(info->n_written_on, 2u);
    ASSERT_EQ(gfs_write_ticket_read(info->ticket.data, info->ticket.len, &ticket), 0);
    EXPECT_EQ(ticket.file_id, grant->writer);
    EXPECT_EQ(ticket.session, 0u) << "a reader can't write";
}

TEST_F(Writers, progress_is_what_readers_see)
{
    const Reply made = edit.Create(dir, "x", 7);
    const auto *grant = Created(made)->write;
    const uint64_t id = Created(made)->info->id;
    Reply told = edit.WriteProgress(id, grant->writer, {.length = 100, .workers = {3, 2}});
    ASSERT_EQ(told.code, 0) << told.text;
    EXPECT_EQ(Stat("/m/x").As<Goosefs__V1__GetStatusResponse>()->info->length, 100u);
    EXPECT_EQ(edit.WriteProgress(id, grant->writer + 1, {.length = 5}).code, GFS_EPRECONDITION);

    told = edit.WriteProgress(id, grant->writer, {.length = 100, .replace = true, .workers = {3}});
    ASSERT_EQ(told.code, 0) << told.text;
    EXPECT_EQ(Workers(told.As<Goosefs__V1__WriteProgressResponse>()->write).size(), 2u);
    EXPECT_EQ(Stat("/m/x").As<Goosefs__V1__GetStatusResponse>()->info->n_written_on, 1u);

    told = edit.WriteProgress(id, grant->writer, {.length = 200, .closes = true, .workers = {3}});
    ASSERT_EQ(told.code, 0) << told.text;
    EXPECT_FALSE(told.As<Goosefs__V1__WriteProgressResponse>()->info->open);
    EXPECT_EQ(edit.WriteProgress(id, grant->writer, {.length = 300}).code, GFS_EPRECONDITION);
}

TEST_F(Writers, who_lost_a_worker_gets_another_one_and_a_ticket_that_ends_the_former_one)
{
    const Reply made = edit.Create(dir, "x", 7);
    const auto *grant = Created(made)->write;
    EXPECT_EQ(grant->copies, 2u);
    const Reply told = edit.WriteProgress(Created(made)->info->id, grant->writer,
                                          {.replace = true, .workers = {3}, .without = {2}});
    ASSERT_EQ(told.code, 0) << told.text;
    const auto *more = told.As<Goosefs__V1__WriteProgressResponse>()->write;
    EXPECT_EQ(Workers(more), (std::vector<uint64_t>{3, 1}));
    gfs_write_ticket before{}, now{};
    ASSERT_EQ(gfs_write_ticket_read(grant->ticket.data, grant->ticket.len, &before), 0);
    ASSERT_EQ(gfs_write_ticket_read(more->ticket.data, more->ticket.len, &now), 0);
    EXPECT_GT(now.session, before.session);
}

TEST_F(Writers, a_file_has_one_writer_and_that_one_can_come_back)
{
    const Reply made = edit.Create(dir, "x", 7);
    const auto *grant = Created(made)->write;
    const uint64_t id = Created(made)->info->node;
    EXPECT_EQ(edit.OpenWrite(id, 8).code, GFS_EBUSY);

    const Reply again = edit.OpenWrite(id, 7);
    ASSERT_EQ(again.code, 0) << again.text;
    const auto *same = again.As<Goosefs__V1__OpenWriteResponse>()->write;
    EXPECT_EQ(same->writer, grant->writer);
    EXPECT_EQ(Workers(same), Workers(grant));
    gfs_write_ticket before{}, now{};
    ASSERT_EQ(gfs_write_ticket_read(grant->ticket.data, grant->ticket.len, &before), 0);
    ASSERT_EQ(gfs_write_ticket_read(same->ticket.data, same->ticket.len, &now), 0);
    EXPECT_GT(now.session, before.session) << "the former process can't write any more";
}

// The masters find the file without a writer for both, and refuse the one whose entry comes second.
TEST_F(Writers, who_opens_an_empty_file_at_the_same_moment_as_another_client_asks_again)
{
    std::atomic<int> opened{0}, refused{0};
    auto open_and_close = [&](uint32_t client, uint64_t id, int round) {
        Caller caller(cluster.Rpc(cluster.Leader()));
        Editor own(
            [&](const char *method, const ProtobufCMessage *q) { return caller.Fs(method, q); });
        for (int i = 0; i < 1000; i++) {
            char operation[17];
            snprintf(operation, sizeof(operation), "%04u%06d%06d", client, round, i);
            own.repeat = operation;
            const Reply reply = own.OpenWrite(id, client);
            if (reply.code == 0) {
                const auto *grant = reply.As<Goosefs__V1__OpenWriteResponse>()->write;
                own.repeat[0] = 'c';
                EXPECT_EQ(own.WriteProgress(id, grant->writer, {.closes = true}).code, 0);
                opened++;
                return;
            }
            refused += reply.code != GFS_EBUSY && reply.code != GFS_ECHANGED ? 1 : 0;
        }
    };
    for (int round = 0; round < 20; round++) {
        ASSERT_EQ(Beat(1).code, 0); // or a slow machine loses all workers
        const Reply made = edit.Create(dir, "x" + std::to_string(round), 7);
        const uint64_t id = Created(made)->info->id;
        ASSERT_EQ(edit.WriteProgress(id, Created(made)->write->writer, {.closes = true}).code, 0);
        std::thread other(open_and_close, 8, id, round);
        open_and_close(9, id, round);
        other.join();
    }
    EXPECT_EQ(opened, 40);
    EXPECT_EQ(refused, 0) << "an error that nobody repeats";
}

TEST_F(Writers, a_close_holds_when_the_next_writer_comes_before_its_answer)
{
    const Reply made = edit.Create(dir, "x", 7);
    const uint64_t id = Created(made)->info->id;
    const uint64_t writer = Created(made)->write->writer;
    edit.repeat = "a close, twice..";
    ASSERT_EQ(edit.WriteProgress(id, writer, {.closes = true}).code, 0);
    edit.repeat = "";
    const Reply next = edit.OpenWrite(id, 8);
    ASSERT_EQ(next.code, 0);

    edit.repeat = "a close, twice..";
    const Reply again = edit.WriteProgress(id, writer, {.closes = true});
    ASSERT_EQ(again.code, 0) << again.text;
    EXPECT_EQ(again.As<Goosefs__V1__WriteProgressResponse>()->write, nullptr);
    edit.repeat = "";
    const uint64_t other = next.As<Goosefs__V1__OpenWriteResponse>()->write->writer;
    EXPECT_EQ(edit.WriteProgress(id, other, {.length = 1}).code, 0) << "it is still the next one's";
}

TEST_F(Writers, a_restarted_leader_waits_for_a_second_worker)
{
    const int leader = cluster.Leader();
    cluster.Stop(leader, 0);
    ASSERT_EQ(cluster.Start(leader), 0) << cluster.error;

    const int64_t begin = gfs_clock_mono();
    ASSERT_EQ(Beat(1).code, 0);
    const Reply made = edit.Create(dir, "x", 7);
    ASSERT_EQ(made.code, 0) << made.text;
    EXPECT_EQ(Workers(Created(made)->write), std::vector<uint64_t>{1});
    EXPECT_GT(gfs_clock_mono() - begin, 1900 * GFS_NS_PER_MS);
}

TEST_F(Writers, a_create_gets_no_grant_for_a_file_that_was_open_under_another_name)
{
    const Reply made = edit.Create(dir, "x", 7);
    const Goosefs__V1__FileInfo *info = Created(made)->info;
    ASSERT_TRUE(Eventually([&] { return gfs_clock_wall_ms() > info->mtime_ms; }));
    EXPECT_NE(Created(edit.Create(dir, "x", 7))->write, nullptr);

    ASSERT_EQ(edit.Rename(dir, "x", dir, "y").code, 0);
    const Reply found = edit.Create(dir, "y", 7);
    EXPECT_EQ(Created(found)->info->id, info->id);
    EXPECT_EQ(Created(found)->write, nullptr);
}

TEST_F(Writers, a_create_gets_no_grant_for_the_file_of_another_user_of_its_client)
{
    const Reply made = edit.Create(dir, "x", 7);
    ASSERT_NE(Created(made)->write, nullptr);

    edit.creator = 100;
    const Reply found = edit.Create(dir, "x", 7);
    EXPECT_EQ(Created(found)->info->id, Created(made)->info->id);
    EXPECT_EQ(Created(found)->write, nullptr);
}

TEST_F(Writers, a_silent_writer_is_replaced_and_what_it_reported_stays)
{
    const Reply made = edit.Create(dir, "x", 7);
    const auto *grant = Created(made)->write;
    const uint64_t id = Created(made)->info->node;
    ASSERT_EQ(edit.WriteProgress(id, grant->writer, {.length = 100, .workers = {3, 2}}).code, 0);
    ASSERT_EQ(edit.OpenWrite(id, 8).code, GFS_EBUSY);
    for (int64_t ms = 1000; ms <= 61000; ms += 5000) {
        gfs_test_mono_jump_ms = ms;
        for (uint64_t worker : {1, 2, 3}) {
            Beat(worker);
        }
    }
    const Reply opened = TakeOver(id, false);
    gfs_test_mono_jump_ms = 0;
    ASSERT_EQ(opened.code, 0) << opened.text;
    const auto *other = opened.As<Goosefs__V1__OpenWriteResponse>();
    EXPECT_EQ(other->write->writer >> 32, 8u);
    EXPECT_TRUE(other->write->copy);
    EXPECT_EQ(other->info->length, 100u);
    EXPECT_EQ(edit.WriteProgress(id, grant->writer, {.length = 200}).code, GFS_EPRECONDITION);
}

TEST_F(Writers, who_does_not_want_the_bytes_waits_for_a_silent_writer_half_as_long)
{
    const Reply made = edit.Create(dir, "x", 7);
    const uint64_t id = Created(made)->info->node;
    ASSERT_EQ(edit.WriteProgress(id, Created(made)->write->writer, {.length = 100}).code, 0);
    gfs_test_mono_jump_ms = 20000;
    EXPECT_EQ(edit.OpenWrite(id, 8, true).code, GFS_EBUSY) << "it reports each 15 s";
    gfs_test_mono_jump_ms = 31000;
    for (uint64_t worker : {1, 2, 3}) {
        Beat(worker);
    }
    EXPECT_EQ(edit.OpenWrite(id, 8).code, GFS_EBUSY);
    const Reply opened = edit.OpenWrite(id, 8, true);
    ASSERT_EQ(opened.code, 0) << opened.text;
    EXPECT_EQ(opened.As<Goosefs__V1__OpenWriteResponse>()->info->length, 0u);
    gfs_test_mono_jump_ms = 0;
}

TEST_F(Writers, who_was_silent_hears_at_once_that_its_file_is_another_one_s)
{
    const Reply made = edit.Create(dir, "x", 7);
    const uint64_t id = Created(made)->info->id, former = Created(made)->write->writer;
    gfs_test_mono_jump_ms = 61000;
    for (uint64_t worker : {1, 2, 3}) {
        Beat(worker);
    }
    const Reply opened = TakeOver(id, true);
    ASSERT_EQ(opened.code, 0) << opened.text;
    const uint64_t writer = opened.As<Goosefs__V1__OpenWriteResponse>()->write->writer;
    const Reply closed = edit.WriteProgress(id, writer, {.length = 3, .closes = true});
    ASSERT_EQ(closed.code, 0) << closed.text;
    const uint64_t node = closed.As<Goosefs__V1__WriteProgressResponse>()->info->node;
    EXPECT_EQ(Once(id, former, {.length = 9}).code, GFS_EABORTED) << "it may be a copy in progress";
    EXPECT_EQ(Once(id, former, {.replace = true}).code, GFS_ECHANGED) << "a write waits for this";
    EXPECT_EQ(Once(id, former, {.length = 9, .opened = true}).code, GFS_EPRECONDITION);
    EXPECT_EQ(Once(id, former, {.length = 9, .closes = true, .node = node, .opened = true}).code,
              GFS_EPRECONDITION);
    EXPECT_EQ(Once(id, former, {.length = 3, .closes = true, .node = node, .opened = true}).code, 0)
        << "its predecessor has done that";
}

// A client was killed before it had the answer, and its successor comes when the file was closed for it. A late copy of
// the request must not empty the file, so the successor has to ask anew; and it hears that at once.
TEST_F(Writers, a_repeated_open_of_a_file_that_was_closed_since_says_so_at_once)
{
    const uint64_t old = Node("/m/old");
    Editor same(
        [&](const char *method, const ProtobufCMessage *q) { // `edit` would ask for a minute
            return cluster.At(cluster.Leader()).Fs(method, q);
        });
    same.repeat = "0123456789abcdef";
    const Reply opened = same.OpenWrite(old, 7, true);
    ASSERT_EQ(opened.code, 0) << opened.text;
    const auto *first = opened.As<Goosefs__V1__OpenWriteResponse>();
    ASSERT_EQ(
        edit.WriteProgress(first->info->id, first->write->writer, {.length = 3, .closes = true})
            .code,
        0);
    EXPECT_EQ(same.OpenWrite(old, 7, true).code, GFS_ECHANGED);
    EXPECT_EQ(Stat("/m/old").As<Goosefs__V1__GetStatusResponse>()->info->length, 3u);
    EXPECT_EQ(edit.OpenWrite(first->info->id, 7, true).code, 0);
}

TEST_F(Writers, a_file_of_the_origin_is_copied_before_it_changes)
{
    const uint64_t old = Node("/m/old");
    const Reply opened = edit.OpenWrite(old, 7);
    ASSERT_EQ(opened.code, 0) << opened.text;
    const auto *grant = opened.As<Goosefs__V1__OpenWriteResponse>()->write;
    EXPECT_TRUE(grant->copy);
    EXPECT_FALSE(Stat("/m/old").As<Goosefs__V1__GetStatusResponse>()->info->written);
    EXPECT_EQ(edit.OpenWrite(old, 8).code, GFS_EBUSY);
    EXPECT_EQ(Once(old, grant->writer + 1, {.length = 5, .opens = true}).code, GFS_ECHANGED)
        << "who wants to write has to open the file anew";

    const Reply opens =
        edit.WriteProgress(old, grant->writer, {.length = 5, .opens = true, .workers = {3, 2}});
    ASSERT_EQ(opens.code, 0) << opens.text;
    const auto *now = opens.As<Goosefs__V1__WriteProgressResponse>();
    EXPECT_NE(now->info->node, old);
    EXPECT_TRUE(now->info->open && now->info->written);
    EXPECT_FALSE(now->write->copy);
}

// Write-back would take the other tool's object for the one that was edited, and overwrite it.
TEST_F(Writers, a_copy_is_refused_when_the_origin_has_a_newer_version)
{
    const uint64_t old = Node("/m/old");
    const Reply opened = edit.OpenWrite(old, 7);
    ASSERT_EQ(opened.code, 0) << opened.text;
    const uint64_t writer = opened.As<Goosefs__V1__OpenWriteResponse>()->write->writer;

    origin.Write("old", "by another tool");
    ASSERT_EQ(cluster.At(1).Names("/m", false, 0, 0).size(), 1U);
    ASSERT_NE(Node("/m/old"), old);
    EXPECT_EQ(Once(old, writer, {.length = 5, .opens = true, .node = old}).code, GFS_ECHANGED);

    // The listing may also be applied between the leader's check and this entry.
    Goosefs__V1__JournalEntry entry = GOOSEFS__V1__JOURNAL_ENTRY__INIT;
    Goosefs__V1__WriteEntry write = GOOSEFS__V1__WRITE_ENTRY__INIT;
    write.inode_id = write.copied_node = old;
    write.writer = writer;
    write.opens = true;
    entry.body_case = GOOSEFS__V1__JOURNAL_ENTRY__BODY_WRITE;
    entry.write = &write;
    std::vector<uint8_t> bytes(goosefs__v1__journal_entry__get_packed_size(&entry));
    goosefs__v1__journal_entry__pack(&entry, bytes.data());
    EXPECT_EQ(gfs_test_propose(cluster.Master(1), bytes.data(), bytes.size()), GFS_ECHANGED);

    EXPECT_FALSE(Stat("/m/old").As<Goosefs__V1__GetStatusResponse>()->info->written);
    EXPECT_EQ(edit.OpenWrite(Node("/m/old"), 7).code, 0);
}

TEST_F(Writers, a_new_leader_finds_workers_for_a_copy_that_has_lost_all)
{
    const uint64_t old = Node("/m/old");
    const Reply heard =
        edit.WriteProgress(old, UINT64_C(7) << 32 | 5, {.replace = true, .node = old});
    ASSERT_EQ(heard.code, 0) << heard.text;
    EXPECT_GT(heard.As<Goosefs__V1__WriteProgressResponse>()->write->n_workers, 0U);
    EXPECT_EQ(edit.OpenWrite(old, 8).code, GFS_EBUSY);
}

TEST_F(Writers, who_gives_up_a_copy_lets_the_next_one_write)
{
    const uint64_t old = Node("/m/old");
    const Reply opened = edit.OpenWrite(old, 7);
    const uint64_t writer = opened.As<Goosefs__V1__OpenWriteResponse>()->write->writer;
    ASSERT_EQ(edit.OpenWrite(old, 8).code, GFS_EBUSY);
    ASSERT_EQ(edit.WriteProgress(old, writer, {.length = 2, .closes = true}).code, 0);
    EXPECT_EQ(edit.OpenWrite(old, 8).code, 0);
    EXPECT_EQ(Node("/m/old"), old) << "nothing has changed";
}

TEST_F(Writers, a_client_begins_its_copy_anew_however_long_another_one_has_waited)
{
    const uint64_t id = Node("/m/old");
    for (int waited_ms = 0; waited_ms <= 600; waited_ms += 50) {
        gfs_test_mono_jump_ms = waited_ms;
        EXPECT_EQ(edit.OpenWrite(id, 7).code, 0) << waited_ms;
        EXPECT_EQ(edit.OpenWrite(id, 8).code, GFS_EBUSY) << waited_ms;
    }
    gfs_test_mono_jump_ms = 0;
}

TEST_F(Writers, a_file_that_is_truncated_needs_no_copy)
{
    const Reply opened = edit.OpenWrite(Node("/m/old"), 7, true);
    ASSERT_EQ(opened.code, 0) << opened.text;
    EXPECT_FALSE(opened.As<Goosefs__V1__OpenWriteResponse>()->write->copy);
    EXPECT_GT(opened.As<Goosefs__V1__OpenWriteResponse>()->index, 0u);
    EXPECT_EQ(Stat("/m/old").As<Goosefs__V1__GetStatusResponse>()->info->length, 0u);
}

TEST_F(Writers, who_knows_a_writers_number_can_t_pass_for_it)
{
    edit.proof = 1234567;
    const Reply made = edit.Create(dir, "x", 7);
    const uint64_t id = Created(made)->info->id;
    ASSERT_EQ(edit.WriteProgress(id, Created(made)->write->writer, {.length = 100000}).code, 0);

    const Reply seen = Stat("/m/x");
    const auto *info = seen.As<Goosefs__V1__GetStatusResponse>()->info;
    gfs_write_ticket ticket{};
    ASSERT_EQ(gfs_write_ticket_read(info->ticket.data, info->ticket.len, &ticket), 0);
    const uint64_t writer = ticket.file_id; // as everybody may read it
    const auto client = static_cast<uint32_t>(writer >> 32);
    for (uint64_t guess : {uint64_t{0}, uint64_t{1}, uint64_t{1234568}, writer}) {
        edit.proof = guess;
        EXPECT_EQ(edit.WriteProgress(id, writer, {.length = 0}).code, GFS_EPRECONDITION);
        EXPECT_EQ(edit.WriteProgress(id, writer, {.length = 0, .closes = true}).code,
                  GFS_EPRECONDITION);
        EXPECT_EQ(edit.OpenWrite(id, client, true).code, GFS_EBUSY);
        EXPECT_EQ(Created(edit.Create(dir, "x", client))->write, nullptr);
    }
    EXPECT_EQ(Stat("/m/x").As<Goosefs__V1__GetStatusResponse>()->info->length, 100000u);

    edit.proof = 1234567;
    EXPECT_EQ(edit.OpenWrite(id, client).code, 0) << "its successor has the secret";
    EXPECT_EQ(edit.WriteProgress(id, writer, {.length = 100000, .closes = true}).code, 0);
}

TEST_F(Writers, a_repeat_of_another_operation_gives_nobody_a_ticket)
{
    edit.proof = 55;
    const Reply made = edit.Create(dir, "x", 7);
    const uint64_t id = Created(made)->info->id;

    edit.proof = 66;
    edit.repeat = "0123456789abcdef";
    ASSERT_EQ(edit.SetMode(id, 0666).code, 0);
    EXPECT_EQ(edit.WriteProgress(id, Created(made)->write->writer, {.replace = true}).code,
              GFS_EPRECONDITION);
    EXPECT_EQ(edit.OpenWrite(id, 7).code, GFS_EBUSY);
}

TEST_F(Writers, a_copy_in_progress_belongs_to_its_client_too)
{
    const uint64_t old = Node("/m/old");
    edit.proof = 55;
    const Reply opened = edit.OpenWrite(old, 7);
    const uint64_t writer = opened.As<Goosefs__V1__OpenWriteResponse>()->write->writer;

    edit.proof = 66;
    EXPECT_EQ(edit.OpenWrite(old, 7).code, GFS_EBUSY);
    EXPECT_EQ(Once(old, writer, {.length = 5, .closes = true}).code, GFS_EABORTED);
    edit.proof = 55;
    EXPECT_EQ(edit.WriteProgress(old, writer, {.length = 5, .opens = true, .workers = {3}}).code,
              0);
}

TEST_F(Writers, a_client_can_t_choose_under_which_number_workers_keep_its_file)
{
    const uint64_t old = Node("/m/old"), others_next = uint64_t{7} << 32 | 99;
    ASSERT_EQ(edit.Create(dir, "x", 8).code, 0);
    gfs_test_mono_jump_ms = 61'000; // those of a former leader have come by now
    const Reply told = Once(old, others_next, {.length = 5, .node = old});
    EXPECT_EQ(told.code, GFS_EABORTED) << told.text;
}

TEST_F(Writers, a_writer_is_heard_although_its_report_is_not_committed)
{
    const Reply made = edit.Create(dir, "x", 7);
    const uint64_t id = Created(made)->info->id, writer = Created(made)->write->writer;

    __atomic_add_fetch(&gfs_test_mono_jump_ms, 15000, __ATOMIC_RELAXED);
    ASSERT_GE(gfs_test_writer_silence(cluster.Master(cluster.Leader()), id), 15000);
    EXPECT_EQ(Once(id, writer, {.length = 5, .workers = {99}}).code, GFS_EBUSY);
    EXPECT_LT(gfs_test_writer_silence(cluster.Master(cluster.Leader()), id), 15000);
}

TEST_F(Writers, a_writer_is_believed_what_can_be_true)
{
    const Reply made = edit.Create(dir, "x", 7);
    const uint64_t id = Created(made)->info->id, writer = Created(made)->write->writer;
    EXPECT_EQ(Once(id, writer, {.length = INT64_MAX}).code, GFS_EFBIG);
    EXPECT_EQ(Once(id, writer, {.length = UINT64_MAX, .closes = true}).code, GFS_EFBIG);
    const Reply unknown = Once(id, writer, {.length = 5, .workers = {3, 99}});
    EXPECT_EQ(unknown.code, GFS_EBUSY);
    EXPECT_NE(unknown.text.find("no worker 0000000000000063 is known"), std::string::npos)
        << unknown.text;
    EXPECT_EQ(Once(id, writer, {.length = 5, .workers = {3, 3}}).code, GFS_EINVAL);
    EXPECT_EQ(Stat("/m/x").As<Goosefs__V1__GetStatusResponse>()->info->length, 0u);

    ASSERT_EQ(Once(id, writer, {.length = 5, .mtime_ms = INT64_MAX}).code, 0);
    EXPECT_EQ(Stat("/m/x").As<Goosefs__V1__GetStatusResponse>()->info->mtime_ms, 15032385535999)
        << "the last second of 2446 that local disks know, too";
}

TEST_F(Writers, who_reads_a_file_tells_workers_whether_it_is_closed)
{
    auto length = [&] {
        const Reply seen = Stat("/m/x");
        const auto *info = seen.As<Goosefs__V1__GetStatusResponse>()->info;
        gfs_write_ticket ticket{};
        EXPECT_EQ(gfs_write_ticket_read(info->ticket.data, info->ticket.len, &ticket), 0);
        return ticket.length_max;
    };
    const Reply made = edit.Create(dir, "x", 7);
    const uint64_t id = Created(made)->info->id, writer = Created(made)->write->writer;
    EXPECT_EQ(length(), static_cast<uint64_t>(INT64_MAX));
    ASSERT_EQ(edit.WriteProgress(id, writer, {.length = 5, .closes = true}).code, 0);
    EXPECT_EQ(length(), 5u);
}

} // namespace
