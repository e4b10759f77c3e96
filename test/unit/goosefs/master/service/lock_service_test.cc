// Locks between clients, over real connections.
#include "unit/goosefs/master/inside.h"
#include "unit/goosefs/master/writable_fixture.h"

#include <atomic>
#include <future>

#include <raft/node.h>

#include "goosefs_journal.pb-c.h"

using namespace gfs_test;

static std::atomic<bool> disk_stalls;
static std::atomic<int> begun, edits; // proposals of lock entries, before and after the call

extern "C" {
int __real_fdatasync(int fd);
decltype(raft_node_propose) __real_raft_node_propose;

int __wrap_fdatasync(int fd)
{
    EXPECT_TRUE(Eventually([] { return !disk_stalls; }));
    return __real_fdatasync(fd);
}

void __wrap_raft_node_propose(raft_node *node, const void *data, size_t len,
                              raft_node_propose_cb done, void *arg)
{
    auto *entry =
        goosefs__v1__journal_entry__unpack(nullptr, len, static_cast<const uint8_t *>(data));
    const bool is_lock =
        entry != nullptr && entry->body_case == GOOSEFS__V1__JOURNAL_ENTRY__BODY_LOCK;

    goosefs__v1__journal_entry__free_unpacked(entry, nullptr);
    begun += is_lock;
    __real_raft_node_propose(node, data, len, done, arg);
    edits += is_lock;
}
}

namespace
{

constexpr int UNLOCK = 0, SHARED = 1, EXCLUSIVE = 2;

class LockService : public WritableMount
{
  protected:
    explicit LockService(int n = 1) : WritableMount(n)
    {
    }
    void SetUp() override
    {
        origin.Write("file", "12345");
        cluster.StartAll();
        ASSERT_NO_FATAL_FAILURE(Mount());
        file = Node("/m/file");
    }
    void TearDown() override
    {
        gfs_test_mono_jump_ms = 0;
    }
    // Locks one file after the other, until there is no room. How many it got.
    size_t Fill(uint32_t client)
    {
        for (size_t i = 0; i < files.size(); i++) {
            file = files[i];
            const int code = Ask(client, SHARED).code;
            if (code != 0) {
                EXPECT_EQ(code, GFS_ERANGE);
                return i;
            }
        }
        return files.size();
    }
    void MakeFiles(int n)
    {
        for (int i = 0; i < n; i++) {
            const Reply made = edit.Create(Node("/m"), "f" + std::to_string(i));
            ASSERT_EQ(made.code, 0) << made.text;
            files.push_back(made.As<Goosefs__V1__CreateResponse>()->info->id);
        }
    }
    std::vector<uint64_t> files;
    Reply Ask(uint32_t client, int type, bool test = false, std::string id = "")
    {
        char fresh[17];
        snprintf(fresh, sizeof(fresh), "lock%012d", ++n_); // as none of `edit`
        id = id.empty() ? fresh : id;
        Goosefs__V1__LockRequest q = GOOSEFS__V1__LOCK_REQUEST__INIT;
        q.id = file;
        q.client = client;
        q.owner = 5;
        q.pid = client;
        q.proof = proof;
        q.type = type;
        q.end = INT64_MAX;
        q.test = test;
        q.operation_id = Bytes(id);
        return OnLeader("Lock", &q.base);
    }
    // Whose lock is in the way; 0: none.
    uint32_t Blocked(uint32_t client, int type, bool test = false)
    {
        const Reply reply = Ask(client, type, test);
        EXPECT_EQ(reply.code, 0) << reply.text;
        const auto *answer = reply.As<Goosefs__V1__LockResponse>();
        return reply.code != 0 || answer->blocked == nullptr ? 0 : answer->blocked->pid;
    }
    bool Keep(uint32_t client)
    {
        Goosefs__V1__KeepLocksRequest q = GOOSEFS__V1__KEEP_LOCKS_REQUEST__INIT;
        q.client = client;
        q.proof = proof;
        const Reply reply = OnLeader("KeepLocks", &q.base);
        EXPECT_EQ(reply.code, 0) << reply.text;
        return reply.code == 0 && reply.As<Goosefs__V1__KeepLocksResponse>()->held;
    }
    uint64_t file = 0;
    uint64_t proof = 0; // the client's secret

  private:
    std::atomic<int> n_{0};
};

TEST_F(LockService, a_client_is_told_who_has_the_lock)
{
    EXPECT_EQ(Blocked(1, EXCLUSIVE), 0u);
    EXPECT_EQ(Blocked(2, SHARED), 1u);
    EXPECT_EQ(Blocked(2, SHARED, true), 1u);
    EXPECT_TRUE(Keep(1));
    EXPECT_EQ(Blocked(1, UNLOCK), 0u);
    EXPECT_FALSE(Keep(1));
    EXPECT_EQ(Blocked(2, EXCLUSIVE, true), 0u) << "a test takes nothing";
    EXPECT_EQ(Blocked(1, EXCLUSIVE), 0u);
}

TEST_F(LockService, a_request_that_comes_late_a_second_time_locks_nothing)
{
    const std::string id(16, 'r');
    ASSERT_EQ(Ask(1, EXCLUSIVE, false, id).code, 0);
    ASSERT_EQ(Blocked(1, UNLOCK), 0u);
    ASSERT_EQ(Ask(1, EXCLUSIVE, false, id).code, 0);
    EXPECT_FALSE(Keep(1));
}

TEST_F(LockService,
       a_client_that_is_silent_for_a_minute_loses_its_locks_and_one_that_reports_does_not)
{
    ASSERT_EQ(Blocked(1, EXCLUSIVE), 0u);
    gfs_test_mono_jump_ms = 50'000;
    ASSERT_TRUE(Keep(1));
    gfs_test_mono_jump_ms = 100'000;
    EXPECT_EQ(Blocked(2, EXCLUSIVE), 1u);
    gfs_test_mono_jump_ms = 111'000;
    EXPECT_EQ(Blocked(2, EXCLUSIVE), 0u);
    EXPECT_FALSE(Keep(1));
}

TEST_F(LockService, a_lock_tells_nobody_whose_it_is)
{
    ASSERT_EQ(Blocked(1, EXCLUSIVE), 0u);
    const Reply reply = Ask(2, EXCLUSIVE, true);
    const auto *by = reply.As<Goosefs__V1__LockResponse>()->blocked;
    ASSERT_NE(by, nullptr);
    EXPECT_EQ(by->client, 0u);
    EXPECT_EQ(by->owner, 0u);
    EXPECT_EQ(by->proof, 0u);
    EXPECT_EQ(by->pid, 1u) << "F_GETLK tells this";
}

TEST_F(LockService, who_knows_a_clients_number_has_none_of_its_locks)
{
    proof = 777;
    ASSERT_EQ(Blocked(1, EXCLUSIVE), 0u);
    for (uint64_t guess : {0, 1, 778}) {
        proof = guess;
        EXPECT_EQ(Blocked(1, UNLOCK), 0u) << "it has none";
        EXPECT_EQ(Blocked(1, EXCLUSIVE), 1u);
        EXPECT_FALSE(Keep(1));
    }
    proof = 777;
    EXPECT_TRUE(Keep(1));
    EXPECT_EQ(Blocked(1, SHARED), 0u);
}

TEST_F(LockService, a_client_ends_without_others_that_have_taken_its_number)
{
    proof = 778;
    ASSERT_EQ(Blocked(1, SHARED), 0u);
    proof = 777;
    ASSERT_EQ(Blocked(1, SHARED), 0u);
    gfs_test_mono_jump_ms = 61'000;
    proof = 777;
    ASSERT_TRUE(Keep(1));
    proof = 779;
    EXPECT_EQ(Blocked(2, EXCLUSIVE), 1u) << "the silent one has gone";
    proof = 778;
    EXPECT_FALSE(Keep(1));
    proof = 777;
    EXPECT_TRUE(Keep(1));
}

TEST_F(LockService, a_client_that_was_replaced_by_a_newer_version_keeps_its_locks)
{
    ASSERT_EQ(Blocked(1, EXCLUSIVE), 0u);
    proof = 777;
    gfs_test_mono_jump_ms = 50'000;
    EXPECT_TRUE(Keep(1));
    gfs_test_mono_jump_ms = 100'000;
    EXPECT_EQ(Blocked(2, EXCLUSIVE), 1u);
    EXPECT_EQ(Blocked(1, UNLOCK), 0u);
    EXPECT_EQ(Blocked(2, EXCLUSIVE), 0u);
}

TEST_F(LockService, one_client_leaves_room_to_others_and_loses_it_when_it_is_silent)
{
    ASSERT_NO_FATAL_FAILURE(MakeFiles(20));
    ASSERT_EQ(gfs_test_limit_locks(cluster.Master(1), 20), 0);
    EXPECT_EQ(Fill(1), 7u);
    EXPECT_EQ(Fill(2), 3u);
    EXPECT_EQ(Fill(3), 0u) << "all are on one host";
    gfs_test_mono_jump_ms = 61'000;
    gfs_test_end_stall(cluster.Master(1));
    EXPECT_EQ(Fill(3), 0U) << "the leader was away, not the others";
    gfs_test_mono_jump_ms = 122'000;
    EXPECT_EQ(Fill(3), 7u);
    EXPECT_FALSE(Keep(1));
    EXPECT_TRUE(Keep(3));
}

TEST_F(LockService, locks_of_removed_files_take_no_room)
{
    ASSERT_NO_FATAL_FAILURE(MakeFiles(20));
    ASSERT_EQ(gfs_test_limit_locks(cluster.Master(1), 20), 0);
    ASSERT_EQ(Fill(1), 7u);
    for (int i = 0; i < 20; i++) {
        ASSERT_EQ(edit.Remove(Node("/m"), "f" + std::to_string(i)).code, 0);
    }
    files.clear();
    ASSERT_NO_FATAL_FAILURE(MakeFiles(20));
    EXPECT_FALSE(Keep(1));
    EXPECT_EQ(Fill(2), 7u);
}

TEST_F(LockService, an_unlock_does_not_overtake_a_lock_that_waits_for_the_journal)
{
    const int before = edits;
    std::atomic<bool> unlocked{false};

    disk_stalls = true;
    auto lock = std::async(std::launch::async, [&] { return Ask(1, EXCLUSIVE).code; });
    EXPECT_TRUE(Eventually([&] { return edits == before + 1; }));
    EXPECT_TRUE(Keep(1)) << "or the client would forget to unlock";
    auto unlock = std::async(std::launch::async, [&] { unlocked = Ask(1, UNLOCK).code == 0; });
    EXPECT_TRUE(Eventually([&] { return unlocked || edits == before + 2; }));
    disk_stalls = false;

    EXPECT_EQ(lock.get(), 0);
    unlock.get();
    EXPECT_TRUE(unlocked);
    EXPECT_EQ(Blocked(2, EXCLUSIVE, true), 0u);
    EXPECT_TRUE(Eventually([&] {
        const int so_far = begun;
        return Ask(1, UNLOCK).code == 0 && begun == so_far;
    })) << "without a lock in flight, such an unlock needs no entry";
}

TEST_F(LockService, bad_requests_are_refused)
{
    EXPECT_EQ(Ask(0, EXCLUSIVE).code, GFS_EINVAL);
    EXPECT_EQ(Ask(1, 7).code, GFS_EINVAL);
    EXPECT_EQ(Ask(1, EXCLUSIVE, false, "short").code, GFS_EINVAL);
    file = 12345;
    EXPECT_EQ(Ask(1, EXCLUSIVE).code, GFS_ESTALE);
    EXPECT_EQ(Ask(1, UNLOCK).code, 0);
}

class LocksOfThree : public LockService
{
  protected:
    LocksOfThree() : LockService(3)
    {
    }
};

TEST_F(LocksOfThree, a_lock_outlives_the_leader)
{
    ASSERT_EQ(Blocked(1, EXCLUSIVE), 0u);
    cluster.Stop(cluster.Leader(), 0);
    EXPECT_EQ(Blocked(2, SHARED), 1u);
    EXPECT_EQ(Blocked(1, UNLOCK), 0u);
    EXPECT_EQ(Blocked(2, SHARED), 0u);
}

// Otherwise the first program that wants a dead node's lock would be refused, however late it comes.
TEST_F(LocksOfThree, a_silent_clients_minute_begins_with_the_election)
{
    ASSERT_EQ(Blocked(1, EXCLUSIVE), 0u);
    cluster.Stop(cluster.Leader(), 0);
    ASSERT_NO_FATAL_FAILURE(MakeFiles(1)); // the next leader has begun
    gfs_test_mono_jump_ms = 61'000;
    EXPECT_EQ(Blocked(2, EXCLUSIVE), 0u);
}

} // namespace
