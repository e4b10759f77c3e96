#include <gfs/client/lease.h>

#include <future>

#include "support/eventually.h"
#include "unit/goosefs/client/write_fixture.h"

class LeaseTest : public MasterTest
{
  protected:
    void SetUp() override
    {
        MasterTest::SetUp();
        cluster_.names = {{"a", 100}, {"b", 101}};
        gfs_lease_opts opts = {};
        opts.forget = [](void *arg, const uint64_t *nodes, size_t n) {
            auto *self = static_cast<LeaseTest *>(arg);
            std::lock_guard<std::mutex> guard(self->mutex_);
            self->forgotten_.insert(nodes, nodes + n);
        };
        opts.keep = [](void *arg, uint64_t session) {
            auto *self = static_cast<LeaseTest *>(arg);
            self->kept_none_ = self->kept_none_ || session == 0;
            self->kept_ = session;
        };
        opts.arg = this;
        opts.rest_ms = 1000;
        ASSERT_EQ(gfs_client_lease(client_, &opts, &err_), 0) << err_.text;
    }
    // The file's number, or an error.
    int64_t Lookup(const char *name, uint64_t *out_index = nullptr)
    {
        Goosefs__V1__LookupRequest request = GOOSEFS__V1__LOOKUP_REQUEST__INIT;
        Goosefs__V1__LookupResponse *response = nullptr;
        request.parent_id = 7;
        request.name = const_cast<char *>(name);
        const int rc = gfs_client_lookup(client_, &request, &response, 0, &err_);
        if (rc != 0) {
            return rc;
        }
        const auto id = static_cast<int64_t>(response->info->id);
        if (out_index != nullptr) {
            *out_index = response->index;
        }
        goosefs__v1__lookup_response__free_unpacked(response, nullptr);
        return id;
    }
    int Calls()
    {
        int calls = 0;
        for (auto &master : masters_) {
            calls += master->calls;
        }
        return calls;
    }
    // Whether a look-up costs no call.
    bool Knows(const char *name)
    {
        Lookup(name);
        const int before = Calls();
        Lookup(name);
        return Calls() == before;
    }

    std::mutex mutex_;
    std::set<uint64_t> forgotten_;
    std::atomic<uint64_t> kept_{0};
    std::atomic<bool> kept_none_{false};
};

TEST_F(LeaseTest, ALeasedDirectoryIsAnsweredForFromMemory)
{
    ASSERT_TRUE(Eventually([&] { return Knows("a") && Knows("none"); }));
    EXPECT_EQ(Lookup("a"), 100);
    EXPECT_EQ(Lookup("none"), GFS_ENOENT);
}

TEST_F(LeaseTest, AListingByCallbackIsTheSameFromTheMastersAndFromMemory)
{
    struct Taken {
        size_t room;
        std::string names;
    };
    const auto list = [&](const char *after, uint32_t limit, size_t room) {
        Goosefs__V1__ListStatusRequest request = GOOSEFS__V1__LIST_STATUS_REQUEST__INIT;
        Goosefs__V1__PathOrId target = GOOSEFS__V1__PATH_OR_ID__INIT;
        const gfs_client_entry_fn each = [](void *arg, const Goosefs__V1__FileInfo *info,
                                            uint64_t) {
            auto *taken = static_cast<Taken *>(arg);
            taken->names += taken->room > 0 ? std::string(info->name) + " " : "";
            return taken->room-- > 0;
        };
        Taken taken = {room, ""};
        bool more = false;

        target.id = 7;
        request.target = &target;
        request.after = const_cast<char *>(after);
        request.limit = limit;
        EXPECT_EQ(gfs_client_list_each(client_, &request, each, &taken, &more, &err_), 0);
        return taken.names + (more ? "..." : "");
    };
    const auto asks_the_masters = [&] {
        const int before = Calls();

        EXPECT_EQ(list("", 2, 9), "f00000 f00001 ...");
        EXPECT_EQ(list("f00001", 2, 9), "f00002 ");
        EXPECT_EQ(list("", 9, 2), "f00000 f00001 ...");
        return Calls() > before;
    };

    cluster_.small_files = 3;
    EXPECT_TRUE(asks_the_masters());
    EXPECT_TRUE(Eventually([&] { return !asks_the_masters(); }));
}

TEST_F(LeaseTest, WhoNeedsATicketIsNotAnsweredFromMemory)
{
    ASSERT_TRUE(Eventually([&] { return Knows("a"); }));
    for (const int fresh : {0, 1}) {
        Goosefs__V1__PathOrId target = GOOSEFS__V1__PATH_OR_ID__INIT;
        Goosefs__V1__GetStatusRequest request = GOOSEFS__V1__GET_STATUS_REQUEST__INIT;
        Goosefs__V1__GetStatusResponse *response = nullptr;
        target.id = 100;
        request.target = &target;
        request.fresh = fresh;
        const int before = Calls();
        gfs_client_get_status(client_, &request, &response, 0, &err_);
        EXPECT_EQ(Calls(), before + fresh);
        goosefs__v1__get_status_response__free_unpacked(response, nullptr);
    }
}

TEST_F(LeaseTest, AChangeElsewhereIsSeenAtTheNextLookUpAndTheKernelHearsOfItBefore)
{
    uint64_t index = 0;
    gfs_lease_told told = {};
    ASSERT_TRUE(Eventually([&] { return Knows("a") && Knows("c"); }));
    ASSERT_EQ(Lookup("a", &index), 100);
    ASSERT_TRUE(gfs_client_tell(client_, 100, index, &told));
    EXPECT_GT(told.name_ns, 0);
    EXPECT_GT(told.attr_ns, 0);

    masters_[0]->Rename("a", "c");
    {
        std::lock_guard<std::mutex> guard(mutex_);
        EXPECT_EQ(forgotten_, std::set<uint64_t>{100});
    }
    EXPECT_EQ(Lookup("a"), GFS_ENOENT);
    EXPECT_EQ(Lookup("c"), 100);
    ASSERT_TRUE(Eventually([&] { return Knows("c"); })) << "it is leased again";
}

TEST_F(LeaseTest, ANewLeaderIsAskedAtOnceAndNothingOldIsAnswered)
{
    for (int i = 1; i <= 3; i++) {
        ASSERT_TRUE(Eventually([&] { return Knows("b"); }));
        Elect(i % 3);
        masters_[static_cast<size_t>((i + 2) % 3)]->Kill();
        ASSERT_TRUE(Eventually([&] {
            std::lock_guard<std::mutex> guard(cluster_.mutex);
            return !cluster_.waiting.empty() && cluster_.waiting.back().first == i % 3;
        }));
        masters_[static_cast<size_t>((i + 2) % 3)]->Start();
    }
}

// Masters do not recall a client's leases for its own change, also if they make that later.
TEST_F(LeaseTest, AChangeWithAnUnknownOutcomeEndsTheSession)
{
    Goosefs__V1__SetAttributesRequest request = GOOSEFS__V1__SET_ATTRIBUTES_REQUEST__INIT;
    Goosefs__V1__SetAttributesResponse *response = nullptr;
    uint8_t id[GFS_CLIENT_OPERATION_ID];
    uint64_t session = 0;

    gfs_client_operation_id(id);
    request.id = 100;
    request.operation_id = {sizeof(id), id};
    ASSERT_TRUE(Eventually([&] {
        const bool known = Knows("a");
        std::lock_guard<std::mutex> guard(cluster_.mutex);
        session = cluster_.session;
        cluster_.fail_with = known && !cluster_.waiting.empty() ? GFS_ENOMEM : 0;
        return cluster_.fail_with != 0;
    }));
    EXPECT_EQ(gfs_client_set_attributes(client_, &request, &response, 0, &err_), GFS_ENOMEM);
    {
        std::lock_guard<std::mutex> guard(cluster_.mutex);
        cluster_.fail_with = 0;
    }
    EXPECT_TRUE(Eventually([&] {
        Lookup("a");
        masters_[0]->AnswerLeases();
        std::lock_guard<std::mutex> guard(cluster_.mutex);
        return cluster_.session > session;
    }));
}

// The masters do not tell a session of its own change, whenever that commits.
TEST_F(LeaseTest, AFullJournalAfterATryWithoutAVerdictEndsTheSession)
{
    Goosefs__V1__RemoveRequest request = GOOSEFS__V1__REMOVE_REQUEST__INIT;
    Goosefs__V1__RemoveResponse *response = nullptr;
    uint8_t id[GFS_CLIENT_OPERATION_ID];
    std::string name = "a";

    gfs_client_operation_id(id);
    request.operation_id = {sizeof(id), id};
    request.parent_id = 7;
    request.name = name.data();
    ASSERT_TRUE(Eventually([&] { return Knows("a"); }));

    const uint64_t session = kept_;
    auto removed = std::async(std::launch::async, [&] {
        return gfs_client_remove(client_, &request, &response, 0, nullptr);
    });

    for (const int answer : {GFS_EUNKNOWN, GFS_ENOSPC}) {
        ASSERT_TRUE(Eventually([&] { return cluster_.removal != nullptr; }));
        gfs_rpc_fail(cluster_.removal.exchange(nullptr), answer, nullptr);
    }
    EXPECT_EQ(removed.get(), GFS_ENOSPC);
    EXPECT_TRUE(Eventually([&] {
        Lookup("a");
        masters_[0]->AnswerLeases();
        return kept_ > session;
    }));
    EXPECT_TRUE(kept_none_) << "a successor would have resumed the former session";
}

TEST_F(LeaseTest, AClientAtRestGivesAllBackAndWakesWithTheNextCall)
{
    ASSERT_TRUE(Eventually([&] { return Knows("a"); }));
    ASSERT_TRUE(Eventually([&] {
        std::lock_guard<std::mutex> guard(cluster_.mutex);
        return cluster_.wait_ms > 700;
    }));
    const int before = Calls();
    EXPECT_EQ(Lookup("a"), 100);
    EXPECT_EQ(Calls(), before + 1);
    ASSERT_TRUE(Eventually([&] { return Knows("a"); }));
}

TEST_F(LeaseTest, WithoutLeasesAllIsAsked)
{
    ASSERT_TRUE(Eventually([&] { return Knows("b"); }));
    for (auto &master : masters_) {
        master->Kill();
    }
    EXPECT_TRUE(Eventually([&] {
        std::lock_guard<std::mutex> guard(mutex_);
        uint64_t index = 1000;
        gfs_lease_told told = {};
        return gfs_client_tell(client_, 101, index, &told) && told.name_ns == 0;
    }));
    for (auto &master : masters_) {
        master->Start();
    }
    EXPECT_EQ(Lookup("b"), 101);
}

class DelegationTest : public WriteTest
{
  protected:
    // The masters have no Create, so this succeeds only under a delegation.
    bool Create(std::string name)
    {
        Goosefs__V1__CreateRequest request = GOOSEFS__V1__CREATE_REQUEST__INIT;
        Goosefs__V1__CreateResponse *response = nullptr;
        uint8_t id[GFS_CLIENT_OPERATION_ID];
        gfs_client_operation_id(id);
        request.operation_id = {sizeof(id), id};
        request.parent_id = 7;
        request.name = name.data();
        request.directory = true;
        const int rc = gfs_client_create(client_, &request, &response, 0, &err_);
        created_ = rc == 0 ? response->info->id : 0;
        goosefs__v1__create_response__free_unpacked(response, nullptr);
        return rc == 0;
    }
    int SetMode(uint64_t inode, uint32_t mode)
    {
        Goosefs__V1__SetAttributesRequest request = GOOSEFS__V1__SET_ATTRIBUTES_REQUEST__INIT;
        Goosefs__V1__SetAttributesResponse *response = nullptr;
        uint8_t id[GFS_CLIENT_OPERATION_ID];
        gfs_client_operation_id(id);
        request.operation_id = {sizeof(id), id};
        request.id = inode;
        request.dated = request.set_mode = true;
        request.mode = mode;
        const int rc = gfs_client_set_attributes(client_, &request, &response, 0, &err_);
        goosefs__v1__set_attributes_response__free_unpacked(response, nullptr);
        return rc;
    }
    // 0 if the masters had to be asked: they know no modes.
    uint32_t ModeOf(uint64_t inode)
    {
        Goosefs__V1__PathOrId target = GOOSEFS__V1__PATH_OR_ID__INIT;
        Goosefs__V1__GetStatusRequest request = GOOSEFS__V1__GET_STATUS_REQUEST__INIT;
        Goosefs__V1__GetStatusResponse *response = nullptr;
        target.id = inode;
        target.inode = true;
        request.target = &target;
        const int rc = gfs_client_get_status(client_, &request, &response, 0, &err_);
        const uint32_t mode = rc == 0 ? response->info->mode : 0;
        goosefs__v1__get_status_response__free_unpacked(response, nullptr);
        return mode;
    }

    uint64_t created_ = 0;
};

TEST_F(DelegationTest, AChangeThatAPredecessorMayHaveMadeIsLeftToTheMasters)
{
    static bool repeated;
    gfs_lease_opts opts = {};
    opts.client = 5;
    opts.delegates = true;
    opts.is_repeated = [] { return repeated; };
    repeated = false;
    ASSERT_EQ(gfs_client_lease(client_, &opts, &err_), 0) << err_.text;
    ASSERT_TRUE(Eventually([&] { return Create("first"); })) << err_.text;

    repeated = true;
    EXPECT_FALSE(Create("repeated"));
    repeated = false;
    EXPECT_TRUE(Eventually([&] { return Create("next"); })) << err_.text;
}

// RELEASE removes an unlinked file without the kernel's lock on its directory.
TEST_F(DelegationTest, TheAnswerToARemovalDoesNotUndoALaterChmodOfItsDirectory)
{
    gfs_lease_opts opts = {};
    opts.client = 5;
    opts.delegates = true;
    ASSERT_EQ(gfs_client_lease(client_, &opts, &err_), 0) << err_.text;
    ASSERT_TRUE(Eventually([&] { return Create("dir"); })) << err_.text;
    auto removed = std::async(std::launch::async, [&] { return Remove(created_, "unlinked"); });
    ASSERT_TRUE(Eventually([&] { return cluster_.removal != nullptr; }));
    EXPECT_EQ(SetMode(created_, 0700), 0) << err_.text;

    Goosefs__V1__RemoveResponse response = GOOSEFS__V1__REMOVE_RESPONSE__INIT;
    Goosefs__V1__FileInfo before = GOOSEFS__V1__FILE_INFO__INIT;
    before.id = before.node = created_;
    before.directory = true;
    before.mode = 0777;
    response.parent = &before;
    response.index = 1000;
    gfs_rpc_reply(cluster_.removal, &response.base);
    EXPECT_EQ(removed.get(), 0);
    EXPECT_NE(ModeOf(created_), before.mode);
}

// Otherwise other clients wait until the leader has fenced its log.
TEST_F(DelegationTest, OneThatIsRecalledBeforeItsAnswerIsEndedByTheClient)
{
    gfs_lease_opts opts = {};
    opts.client = 5;
    opts.delegates = true;
    cluster_.recalls_at_once = true;
    ASSERT_EQ(gfs_client_lease(client_, &opts, &err_), 0) << err_.text;
    EXPECT_TRUE(Eventually([&] {
        EXPECT_FALSE(Create("left to the masters"));
        return cluster_.ended_delegations > 0;
    }));
}

TEST_F(DelegationTest, AFullJournalRefusesNoLoggedChangeAndHoldsNoLocksUp)
{
    gfs_lease_opts opts = {};
    opts.client = 5;
    opts.delegates = true;
    ASSERT_EQ(gfs_client_lease(client_, &opts, &err_), 0) << err_.text;
    ASSERT_TRUE(Eventually([&] { return Create("before"); })) << err_.text;

    cluster_.journal_is_full = true;
    workers_[0]->write_status = workers_[1]->write_status = GFS_ENOSPC;
    EXPECT_FALSE(Create("logged"));
    EXPECT_EQ(err_.code, GFS_EIO) << err_.text;

    Goosefs__V1__KeepLocksRequest request = GOOSEFS__V1__KEEP_LOCKS_REQUEST__INIT;
    Goosefs__V1__KeepLocksResponse *response = nullptr;
    EXPECT_EQ(gfs_client_keep_locks(client_, &request, &response, 0, &err_), GFS_EUNSUPPORTED)
        << "the call has not reached these masters, which lack it";
    cluster_.journal_is_full = false;
}

// Each fsync(2) ends with gfs_client_flush.
TEST_F(DelegationTest, ARefusedCreateFailsTheNextFlushOnly)
{
    gfs_lease_opts opts = {};
    opts.client = 5;
    opts.delegates = true;
    ASSERT_EQ(gfs_client_lease(client_, &opts, &err_), 0) << err_.text;
    ASSERT_TRUE(Eventually([&] { return Create("accepted"); })) << err_.text;
    EXPECT_EQ(gfs_client_flush(client_, 0, &err_), 0) << err_.text;

    cluster_.refuses_creates = true;
    ASSERT_TRUE(Eventually([&] { return Create("refused"); })) << err_.text;
    EXPECT_EQ(gfs_client_flush(client_, 0, &err_), GFS_EIO);
    EXPECT_EQ(gfs_client_flush(client_, 0, &err_), 0) << err_.text;
}
