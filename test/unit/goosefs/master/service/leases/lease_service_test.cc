// Clients that answer for directories by themselves, over real connections.
#include <atomic>
#include <mutex>
#include <random>
#include <set>
#include <utility>

#include <gfs/ticket/change_log.h>

#include "goosefs_journal.pb-c.h"
#include "unit/goosefs/master/inside.h"
#include "unit/goosefs/master/writable_fixture.h"

using namespace gfs_test;

namespace
{

// The client's side of docs/decisions/019-leases.md, as simple as it can be.
class LeaseClient
{
  public:
    explicit LeaseClient(Cluster &cluster) : cluster_(cluster)
    {
        for (int i = 1; i <= 3; i++) {
            masters_.push_back(std::make_unique<Caller>(Cluster::Rpc(i)));
        }
    }
    // One question to the master that leads, if there is one.
    int Ask(std::vector<uint64_t> dirs = {}, uint32_t wait_ms = 700, bool ends = false)
    {
        Goosefs__V1__LeaseRequest q = GOOSEFS__V1__LEASE_REQUEST__INIT;
        q.session = session;
        q.done = done;
        q.directories = dirs.data();
        q.n_directories = dirs.size();
        q.wait_ms = wait_ms;
        q.ends = ends;
        const int64_t sent = gfs_clock_mono();
        const Reply reply = masters_[at_]->Fs("Lease", &q.base);
        if (reply.code != 0) {
            Follow(reply);
            return reply.code;
        }
        std::this_thread::sleep_for(std::chrono::milliseconds(late_ms)); // and answers as before
        Hear(*reply.As<Goosefs__V1__LeaseResponse>(), sent);
        return 0;
    }
    void UntilAnswered(const std::vector<uint64_t> &dirs = {}, uint32_t wait_ms = 0)
    {
        ASSERT_TRUE(Eventually([&] { return Ask(dirs, wait_ms) == 0; }));
    }
    // Asks until it has this one for nearly a whole lease. Leases are shorter after the masters' clock has jumped, until the
    // leader has confirmed its term again.
    void Get(uint64_t dir)
    {
        ASSERT_TRUE(Eventually([&] {
            Ask({dir}, 0);
            return Has(dir) && lease_ms >= 1700;
        }));
    }
    bool Has(uint64_t dir)
    {
        const std::lock_guard<std::mutex> guard(mutex_);
        return gfs_clock_mono() < until_ && grants_.count(dir) != 0;
    }

    uint64_t Index(uint64_t dir)
    {
        const std::lock_guard<std::mutex> guard(mutex_);
        return grants_[dir].index;
    }

    // What it knows of a name: its id, or 0 if there is none. False: nothing.
    bool Cached(uint64_t dir, const std::string &name, uint64_t *id)
    {
        const std::lock_guard<std::mutex> guard(mutex_);
        const auto grant = grants_.find(dir);
        if (gfs_clock_mono() >= until_ || grant == grants_.end() ||
            grant->second.names.count(name) == 0) {
            return false;
        }
        *id = grant->second.names[name];
        return true;
    }
    void Keep(uint64_t dir, const std::string &name, const Goosefs__V1__LookupResponse &answer)
    {
        const std::lock_guard<std::mutex> guard(mutex_);
        const auto grant = grants_.find(dir);
        if (grant != grants_.end() && answer.index >= grant->second.index) {
            grant->second.names[name] = answer.info == nullptr ? 0 : answer.info->id;
        }
    }
    uint64_t session = 0;
    uint64_t done = 0;
    uint32_t lease_ms = 0;
    unsigned late_ms = 0; // it reads an answer so long after it came
    std::atomic<int> recalls{0};

  private:
    struct Grant {
        uint64_t index = 0;
        std::map<std::string, uint64_t> names;
    };
    void Follow(const Reply &reply)
    {
        at_ = (at_ + 1) % 3;
        for (size_t i = 0; i < 3; i++) {
            at_ = reply.leader == Cluster::Rpc((int)i + 1) ? i : at_;
        }
        std::this_thread::sleep_for(std::chrono::milliseconds(5));
    }
    void Hear(const Goosefs__V1__LeaseResponse &r, int64_t sent)
    {
        const std::lock_guard<std::mutex> guard(mutex_);
        if (r.recalled_all || r.session != session) {
            grants_.clear();
        }
        for (size_t i = 0; i < r.n_recalled; i++) {
            recalls++;
            grants_.erase(r.recalled[i]);
        }
        for (size_t i = 0; i < r.n_grants; i++) {
            grants_[r.grants[i]->directory] = {r.grants[i]->index, {}};
        }
        session = r.session;
        done = r.recall;
        lease_ms = r.lease_ms;
        until_ = std::max(until_, sent + r.lease_ms * GFS_NS_PER_MS);
    }
    Cluster &cluster_;
    std::vector<std::unique_ptr<Caller>> masters_;
    size_t at_ = 0;
    std::mutex mutex_;
    std::map<uint64_t, Grant> grants_;
    int64_t until_ = 0;
};

class LeaseService : public WritableMount
{
  protected:
    explicit LeaseService(int n = 1) : WritableMount(n)
    {
    }
    void SetUp() override
    {
        std::filesystem::create_directories(origin.Sub("d"));
        std::filesystem::create_directories(origin.Sub("e"));
        origin.Write("d/old", "12345");
        // Origins follow later than any test ends: that would recall something, too.
        cluster.StartAll([](gfs_master_opts &opts) { opts.rest_ms = 3600000; });
        ASSERT_NO_FATAL_FAILURE(Mount());
        d = Node("/m/d");
        e = Node("/m/e");
        ASSERT_EQ(Stat("/m/d/old").code, 0);
        ASSERT_EQ(Stat("/m/e/none").code, GFS_ENOENT);
    }
    void TearDown() override
    {
        __atomic_store_n(&gfs_test_mono_jump_ms, 0, __ATOMIC_RELAXED);
    }
    Reply Create(uint64_t dir, const std::string &name, uint64_t session, uint32_t client = 0)
    {
        Goosefs__V1__CreateRequest q = GOOSEFS__V1__CREATE_REQUEST__INIT;
        const std::string id = (name + "................").substr(0, 16);
        q.parent_id = dir;
        q.name = const_cast<char *>(name.c_str());
        q.session = session;
        q.client = client;
        q.operation_id = Bytes(id);
        return OnLeader("Create", &q.base);
    }
    // Of /m/d; 0: none was given.
    uint64_t Delegate(LeaseClient &client, uint32_t number)
    {
        uint64_t delegation = 0;

        n_delegations++;
        EXPECT_EQ(cluster.At(1).List("/m/d").code, 0);
        EXPECT_TRUE(Eventually([&] {
            Goosefs__V1__DelegateRequest q = GOOSEFS__V1__DELEGATE_REQUEST__INIT;
            const std::string id = std::string(12, 'd') + std::to_string(1000 + n_delegations);
            Beat(1);
            client.Ask({d}, 0);
            q.operation_id = Bytes(id);
            q.session = client.session;
            q.client = number;
            q.directory_id = d;
            const Reply reply = OnLeader("Delegate", &q.base);
            delegation =
                reply.code == 0 ? reply.As<Goosefs__V1__DelegateResponse>()->delegation : 0;
            return delegation != 0;
        }));
        return delegation;
    }
    uint64_t d = 0, e = 0;
    unsigned n_delegations = 0;
};

// A record of a delegation's log.
std::string CreateRecord(uint64_t dir, const std::string &name, uint64_t inode_id)
{
    Goosefs__V1__JournalEntry entry = GOOSEFS__V1__JOURNAL_ENTRY__INIT;
    Goosefs__V1__CreateEntry create = GOOSEFS__V1__CREATE_ENTRY__INIT;
    const std::string id = (name + "................").substr(0, 16);
    create.parent_id = dir;
    create.name = Bytes(name);
    create.inode_id = inode_id;
    create.time_ms = gfs_clock_wall_ms();
    entry.operation_id = Bytes(id);
    entry.body_case = GOOSEFS__V1__JOURNAL_ENTRY__BODY_CREATE;
    entry.create = &create;

    std::vector<uint8_t> record(GFS_CHANGE_LOG_HEAD +
                                protobuf_c_message_get_packed_size(&entry.base));
    gfs_change_log_seal(record.data(),
                        protobuf_c_message_pack(&entry.base, &record[GFS_CHANGE_LOG_HEAD]));
    return {record.begin(), record.end()};
}

TEST_F(LeaseService, the_holder_of_a_delegation_is_told_of_a_refused_create)
{
    Goosefs__V1__BatchRequest batch = GOOSEFS__V1__BATCH_REQUEST__INIT;
    LeaseClient client(cluster);
    batch.client = 7;
    batch.delegation = Delegate(client, batch.client);
    ASSERT_NE(batch.delegation, 0U);

    uint64_t inode_id = batch.delegation - 3; // its range ends below its id
    for (const bool exists : {false, true}) {
        const std::string record = CreateRecord(d, exists ? "old" : "new", inode_id++);
        batch.records = Bytes(record);
        const Reply reply = OnLeader("Batch", &batch.base);
        ASSERT_EQ(reply.code, 0) << reply.text;
        const auto *answer = reply.As<Goosefs__V1__BatchResponse>();
        EXPECT_EQ(answer->failed, exists ? 1u : 0u);
        EXPECT_EQ(answer->refused_create != 0, exists);

        const Reply again = OnLeader("Batch", &batch.base); // as after a lost reply
        ASSERT_EQ(again.code, 0) << again.text;
        EXPECT_EQ(again.As<Goosefs__V1__BatchResponse>()->refused_create != 0, exists);
        batch.offset = answer->applied;
    }

    // A successor repeats the first operation, which the masters remember with another inode.
    const std::string repeated = CreateRecord(d, "new", inode_id);
    batch.records = Bytes(repeated);
    const Reply skipped = OnLeader("Batch", &batch.base);
    ASSERT_EQ(skipped.code, 0) << skipped.text;
    EXPECT_EQ(skipped.As<Goosefs__V1__BatchResponse>()->failed, 0u);
    EXPECT_TRUE(skipped.As<Goosefs__V1__BatchResponse>()->refused_create);
    batch.offset = skipped.As<Goosefs__V1__BatchResponse>()->applied;

    const std::string outside = CreateRecord(e, "outside", inode_id);
    batch.records = Bytes(outside);
    const Reply reply = OnLeader("Batch", &batch.base);
    ASSERT_EQ(reply.code, 0) << reply.text;
    EXPECT_TRUE(reply.As<Goosefs__V1__BatchResponse>()->refused_create);
}

TEST_F(LeaseService, delegations_use_up_inode_ids_in_proportion_to_their_files)
{
    LeaseClient client(cluster);
    uint64_t last = 0; // a delegation's id is the last of its range
    const auto ids_of_next = [&](unsigned files) {
        Goosefs__V1__BatchRequest batch = GOOSEFS__V1__BATCH_REQUEST__INIT;
        std::string records;

        batch.client = 7;
        batch.delegation = Delegate(client, batch.client);
        for (unsigned i = 0; i < files; i++) {
            records += CreateRecord(d, std::to_string(n_delegations) + "-" + std::to_string(i),
                                    last + 1 + i);
        }
        batch.records = Bytes(records);
        batch.ends = true;
        const Reply reply = OnLeader("Batch", &batch.base);
        EXPECT_TRUE(reply.code == 0 && reply.As<Goosefs__V1__BatchResponse>()->failed == 0);
        return batch.delegation - std::exchange(last, batch.delegation);
    };

    ids_of_next(0);
    uint64_t used = 0;
    for (int i = 0; i < 50; i++) {
        used += ids_of_next(2);
    }
    EXPECT_LT(used, 8000u);
    EXPECT_EQ(ids_of_next(60), 61u);
    EXPECT_EQ(ids_of_next(960), 961u) << "a client that runs out gets more";
    EXPECT_GT(ids_of_next(0), 15000u);
}

TEST_F(LeaseService, a_writer_is_heard_while_its_report_waits_for_a_delegation)
{
    ASSERT_EQ(Beat(1).code, 0);
    const Reply made = edit.Create(d, "x", 8);
    ASSERT_EQ(made.code, 0) << made.text;
    const auto *created = made.As<Goosefs__V1__CreateResponse>();
    LeaseClient holder(cluster);
    ASSERT_NE(Delegate(holder, 7), 0U); // neither the holder nor its worker will answer a recall

    __atomic_add_fetch(&gfs_test_mono_jump_ms, 30000, __ATOMIC_RELAXED);
    ASSERT_GE(gfs_test_writer_silence(cluster.Master(1), created->info->id), 30000);
    cluster.At(1).patience = GFS_NS_PER_S;
    EXPECT_EQ(Once(created->info->id, created->write->writer, {}).code, GFS_ETIMEOUT);
    EXPECT_TRUE(Eventually(
        [&] { return gfs_test_writer_silence(cluster.Master(1), created->info->id) < 30000; }, 20));
}

TEST_F(LeaseService, a_client_that_is_gone_keeps_nobody_from_truncating_the_file_that_it_writes)
{
    const auto pass = [&](int64_t ms) {
        __atomic_add_fetch(&gfs_test_mono_jump_ms, ms, __ATOMIC_RELAXED);
        ASSERT_EQ(Beat(1).code, 0);
    };
    ASSERT_NO_FATAL_FAILURE(pass(0));
    LeaseClient client(cluster);
    ASSERT_NO_FATAL_FAILURE(client.UntilAnswered());
    const Reply made = Create(d, "x", client.session, 7);
    ASSERT_EQ(made.code, 0) << made.text;
    const uint64_t x = made.As<Goosefs__V1__CreateResponse>()->info->id;
    ASSERT_NO_FATAL_FAILURE(pass(11000));
    ASSERT_NO_FATAL_FAILURE(client.UntilAnswered());
    EXPECT_EQ(edit.OpenWrite(x, 8, true).code, GFS_EBUSY) << "it has just asked";
    ASSERT_NO_FATAL_FAILURE(pass(11000));
    EXPECT_EQ(edit.OpenWrite(x, 8).code, GFS_EBUSY) << "that one wants what is written";
    EXPECT_EQ(edit.OpenWrite(x, 8, true).code, 0);
}

TEST_F(LeaseService, a_change_is_answered_when_no_other_client_answers_for_the_directory)
{
    LeaseClient client(cluster);
    ASSERT_NO_FATAL_FAILURE(client.Get(d));
    EXPECT_GT(client.lease_ms, 0u);
    std::atomic<bool> made{false};
    std::thread other([&] {
        EXPECT_EQ(Create(d, "new", 0).code, 0);
        made = true;
    });
    while (client.recalls == 0) {
        ASSERT_EQ(client.Ask(), 0);
    }
    EXPECT_FALSE(made) << "the client has not yet said that it knows";
    EXPECT_FALSE(client.Has(d));
    ASSERT_EQ(client.Ask({}, 0), 0);
    other.join();
}

TEST_F(LeaseService, what_was_looked_up_before_a_change_is_not_kept_after_it)
{
    LeaseClient client(cluster);
    const Reply made = Create(d, "new", 0);
    ASSERT_EQ(made.code, 0) << made.text;
    ASSERT_NO_FATAL_FAILURE(client.Get(d));
    EXPECT_GE(client.Index(d), made.As<Goosefs__V1__CreateResponse>()->index);
}

TEST_F(LeaseService, the_client_that_changes_a_directory_keeps_it)
{
    LeaseClient client(cluster);
    ASSERT_NO_FATAL_FAILURE(client.Get(d));
    ASSERT_EQ(Create(d, "new", client.session).code, 0);
    ASSERT_EQ(client.Ask({}, 100), 0);
    EXPECT_TRUE(client.Has(d));
    EXPECT_EQ(client.recalls, 0);
}

TEST_F(LeaseService, each_directory_that_a_change_concerns_is_recalled)
{
    LeaseClient client(cluster);
    const uint64_t root = Node("/m");
    const auto recalled = [&](const std::function<Reply()> &change, std::set<uint64_t> dirs) {
        __atomic_fetch_add(&gfs_test_mono_jump_ms, 1000,
                           __ATOMIC_RELAXED); // the change before is forgotten
        for (uint64_t dir : {root, d, e}) {
            ASSERT_NO_FATAL_FAILURE(client.Get(dir));
        }
        std::atomic<bool> made{false};
        std::thread other([&] {
            EXPECT_EQ(change().code, 0);
            made = true;
        });
        while (!made) {
            ASSERT_EQ(client.Ask({}, 50), 0);
        }
        other.join();
        for (uint64_t dir : {root, d, e}) {
            EXPECT_EQ(client.Has(dir), dirs.count(dir) == 0) << dir;
        }
    };
    const uint64_t old = Stat("/m/d/old").As<Goosefs__V1__GetStatusResponse>()->info->id;
    recalled([&] { return edit.SetMode(old, 0600); }, {d});
    recalled([&] { return edit.SetMode(d, 0700); }, {root, d});
    recalled([&] { return edit.HardLink(old, e, "link"); }, {d, e});
    recalled([&] { return edit.SetMode(old, 0640); }, {d, e});
    recalled([&] { return edit.Rename(d, "old", d, "new"); }, {d, e});
    recalled([&] { return edit.Remove(e, "link"); }, {d, e});
    recalled([&] { return edit.Rename(d, "new", e, "new"); }, {d, e});
    recalled([&] { return edit.Rename(root, "d", root, "dd"); }, {root, d});
    recalled([&] { return edit.SetXattr(e, "user.a", "b"); }, {root, e});
    recalled([&] { return edit.Remove(root, "dd", true); }, {root, d});
}

TEST_F(LeaseService, what_a_listing_shows_is_recalled_afterwards)
{
    LeaseClient client(cluster);
    ASSERT_NO_FATAL_FAILURE(client.Get(d));
    cluster.At(1).Names("/m/d", false, 0, 0);
    ASSERT_EQ(client.Ask({}, 0), 0);
    EXPECT_TRUE(client.Has(d)) << "nothing is new";
    origin.Write("d/new", "1");
    cluster.At(1).Names("/m/d", false, 0, 0);
    while (client.Has(d)) {
        ASSERT_EQ(client.Ask({}, 700), 0);
    }
    EXPECT_EQ(client.recalls, 1);
}

TEST_F(LeaseService, a_client_that_is_gone_delays_one_change)
{
    LeaseClient gone(cluster);
    ASSERT_NO_FATAL_FAILURE(gone.Get(d));
    const int64_t begin = gfs_clock_mono();
    ASSERT_NO_FATAL_FAILURE(gone.Get(e));
    ASSERT_EQ(Create(d, "new", 0).code, 0);
    EXPECT_GT(gfs_clock_mono() - begin, GFS_NS_PER_S) << "its lease had to end";
    ASSERT_EQ(Create(e, "other", 0).code, 0);
    EXPECT_NE(HttpGet(1, "/metrics").find("goosefs_master_lease_recalls_late_total 1"),
              std::string::npos)
        << "the second change did not wait";
}

TEST_F(LeaseService, strange_questions_harm_nobody)
{
    LeaseClient client(cluster), strange(cluster);
    ASSERT_NO_FATAL_FAILURE(client.Get(d));
    strange.session = client.session + 1;
    strange.done = UINT64_MAX;
    std::vector<uint64_t> many(200000, e);
    many[0] = d;
    many[1] = UINT64_MAX;
    ASSERT_EQ(strange.Ask(many, UINT32_MAX), 0);
    EXPECT_NE(strange.session, client.session + 1) << "nobody has that session";
    EXPECT_FALSE(strange.Has(UINT64_MAX));
    strange.done = UINT64_MAX;
    ASSERT_EQ(strange.Ask({}, 0), 0);
    std::thread other([&] { EXPECT_EQ(Create(d, "new", 0).code, 0); });
    while (client.recalls == 0) {
        ASSERT_EQ(client.Ask(), 0);
        strange.done = UINT64_MAX;
        ASSERT_EQ(strange.Ask({}, 0), 0);
    }
    client.Ask({}, 0);
    other.join();
}

// ---- three masters -------------------------------------------------------------------------------

class LeasesOfThree : public LeaseService
{
  protected:
    LeasesOfThree() : LeaseService(3)
    {
    }
};

TEST_F(LeasesOfThree, a_new_leader_waits_for_clients_only_until_they_have_come)
{
    LeaseClient client(cluster), gone(cluster);
    ASSERT_NO_FATAL_FAILURE(client.Get(d));
    ASSERT_NO_FATAL_FAILURE(gone.Get(d));
    ASSERT_EQ(gone.Ask({}, 0, true), 0) << "it says goodbye";
    std::atomic<bool> ends{false};
    std::thread keeps([&] {
        while (!ends) {
            client.Ask();
        }
    });
    const int former = cluster.Leader();
    cluster.Stop(former, 0);
    ASSERT_NE(cluster.Leader(), 0);
    const int64_t begin = gfs_clock_mono();
    EXPECT_EQ(Create(d, "new", 0).code, 0);
    const int64_t ms = (gfs_clock_mono() - begin) / GFS_NS_PER_MS;
    std::cout << "the first change took " << ms << " ms" << std::endl;
    EXPECT_LT(ms, 1500) << "it did not wait until leases end";
    ends = true;
    keeps.join();
}

// Names that one thread each changes, and what they were after each change.
struct Name {
    uint64_t dir = 0;
    std::string name;
    std::mutex mutex;
    std::vector<uint64_t> ids{0};    // by number of the change; 0: there is none
    std::atomic<size_t> answered{0}; // changes
    bool changes = false;            // one is on its way

    // Whether this can be an answer to who knows of so many changes.
    bool IsTrue(uint64_t id, size_t before)
    {
        const std::lock_guard<std::mutex> guard(mutex);
        const bool next = ids.back() != 0 ? id == 0 // it is made or removed by turns
                                          : std::find(ids.begin(), ids.end(), id) == ids.end();
        return std::find(ids.begin() + before, ids.end(), id) != ids.end() || (changes && next);
    }
    bool Begin()
    {
        const std::lock_guard<std::mutex> guard(mutex);
        changes = true;
        return ids.back() == 0;
    }
    void End(uint64_t id)
    {
        const std::lock_guard<std::mutex> guard(mutex);
        changes = false;
        ids.push_back(id);
        answered = ids.size() - 1;
    }
};

TEST_F(LeasesOfThree, a_client_never_answers_with_what_was_before_a_change_that_was_answered)
{
    constexpr int kNames = 60, kChanges = 500;
    std::vector<Name> names(kNames);
    for (int i = 0; i < kNames; i++) {
        const Reply made = edit.MakeDirectory(d, "dir" + std::to_string(i));
        ASSERT_EQ(made.code, 0) << made.text;
        names[i].dir = made.As<Goosefs__V1__CreateResponse>()->info->id;
        names[i].name = "name";
    }

    std::atomic<int> changes{0}, hits{0};
    LeaseClient client(cluster);
    std::thread keeper([&] {
        std::mt19937 random(1);
        while (changes < kChanges) {
            std::vector<uint64_t> dirs;
            for (const Name &name : names) {
                if (!client.Has(name.dir)) {
                    dirs.push_back(name.dir);
                }
            }
            client.late_ms = random() % 20;
            client.Ask(dirs, 100);
        }
    });
    std::thread reader([&] {
        std::mt19937 random(2);
        while (changes < kChanges) {
            Name &name = names[random() % kNames];
            const size_t before = name.answered;
            uint64_t id;
            if (client.Cached(name.dir, name.name, &id)) {
                EXPECT_TRUE(name.IsTrue(id, before)) << id << " after change " << before;
                hits++;
                continue;
            }
            Goosefs__V1__LookupRequest q = GOOSEFS__V1__LOOKUP_REQUEST__INIT;
            q.parent_id = name.dir;
            q.name = name.name.data();
            q.may_be_absent = true;
            const Reply reply = cluster.At(1 + random() % 3).Fs("Lookup", &q.base);
            if (reply.code == 0) {
                client.Keep(name.dir, name.name, *reply.As<Goosefs__V1__LookupResponse>());
            }
        }
    });

    std::mt19937 random(3);
    while (changes < kChanges) {
        Name &name = names[random() % kNames];
        const bool makes = name.Begin();
        const Reply reply =
            makes ? edit.Create(name.dir, name.name) : edit.Remove(name.dir, name.name);
        ASSERT_EQ(reply.code, 0) << reply.text;
        name.End(makes ? reply.As<Goosefs__V1__CreateResponse>()->info->id : 0);
        if (++changes == kChanges / 2) {
            const int leader = cluster.Leader();
            cluster.Stop(leader, 0);
            ASSERT_EQ(cluster.Start(leader), 0) << cluster.error;
        }
    }
    keeper.join();
    reader.join();
    EXPECT_GT(hits, 100);
    EXPECT_GT(client.recalls, 20);
}

} // namespace
