// Members of the Raft group coming, going and coming back.
#include "unit/goosefs/master/cluster_fixture.h"
#include "unit/goosefs/master/inside.h"

using namespace gfs_test;

namespace
{

std::string Journal(int i)
{
    return Host(i) + ":" + std::to_string(kJournal);
}

class Quorum : public testing::Test
{
  protected:
    void SetUp() override
    {
        origin.Write("f", "hello");
    }
    Reply MountAt(Cluster &cluster, const std::string &path)
    {
        std::string id = path;
        id.resize(16, '#'); /* the same for every try */
        return cluster.OnLeader(
            [&](Caller &c) { return c.Mount(path, "file://" + origin.path, id); });
    }
    // `done_already`: the error that counts as success when an earlier try may have made the change.
    template <typename Request>
    static Reply Admin(Cluster &cluster, const char *method, Request request, int i,
                       int done_already)
    {
        std::string address = Journal(i);
        request.raft_address = address.data();
        Reply reply;
        bool in_doubt =
            false; // a leader was deposed while it had the change, which may be committed
        // Changes have to wait for each other, and for the leader's own commit.
        Eventually([&] {
            reply = cluster.OnLeader([&](Caller &c) {
                Reply answer = c.Meta(method, &request.base);
                in_doubt |= gfs_err_retryable(answer.code) && answer.code != GFS_EABORTED;
                return answer;
            });
            return reply.code != GFS_EABORTED && reply.code != GFS_EPRECONDITION;
        });
        if (in_doubt && reply.code == done_already) {
            reply.code = 0;
        }
        return reply;
    }
    static Reply Remove(Cluster &cluster, int i, int done_already = GFS_ENOENT)
    {
        Goosefs__V1__RemoveQuorumServerRequest q = GOOSEFS__V1__REMOVE_QUORUM_SERVER_REQUEST__INIT;
        return Admin(cluster, "RemoveQuorumServer", q, i, done_already);
    }
    static Reply Add(Cluster &cluster, int i, int done_already = GFS_EEXIST)
    {
        Goosefs__V1__AddQuorumServerRequest q = GOOSEFS__V1__ADD_QUORUM_SERVER_REQUEST__INIT;
        return Admin(cluster, "AddQuorumServer", q, i, done_already);
    }
    static Reply Promote(Cluster &cluster, int i)
    {
        Goosefs__V1__PromoteQuorumServerRequest q =
            GOOSEFS__V1__PROMOTE_QUORUM_SERVER_REQUEST__INIT;
        return Admin(cluster, "PromoteQuorumServer", q, i, 0);
    }
    // "ids of voters" + "/" + "ids of learners", as the leader has it.
    static std::string Members(Cluster &cluster)
    {
        Goosefs__V1__GetQuorumInfoRequest q = GOOSEFS__V1__GET_QUORUM_INFO_REQUEST__INIT;
        Reply reply = cluster.OnLeader([&](Caller &c) { return c.Meta("GetQuorumInfo", &q.base); });
        if (reply.code != 0) {
            return reply.text;
        }
        std::string voters;
        std::string learners;
        auto *info = reply.As<Goosefs__V1__GetQuorumInfoResponse>();
        for (size_t i = 0; i < info->n_servers; i++) {
            (info->servers[i]->voter ? voters : learners) +=
                std::to_string(info->servers[i]->address->id);
        }
        return voters + "/" + learners;
    }
    // Of the master's journal, as another one knows it.
    static std::string Incarnation(Cluster &cluster, int i)
    {
        Reply reply = cluster.At(cluster.Leader()).Info();
        if (reply.code != 0) {
            return "";
        }
        auto *info = reply.As<Goosefs__V1__GetMasterInfoResponse>();
        for (size_t k = 0; k < info->n_masters; k++) {
            if (info->masters[k]->id == static_cast<uint64_t>(i)) {
                const ProtobufCBinaryData &b = info->masters[k]->incarnation;
                return std::string(reinterpret_cast<char *>(b.data), b.len);
            }
        }
        return "";
    }
    static bool AllKnown(Cluster &cluster)
    {
        return Eventually([&] {
            return !Incarnation(cluster, 1).empty() && !Incarnation(cluster, 2).empty() &&
                   !Incarnation(cluster, 3).empty();
        });
    }
    static Reply Found(Cluster &cluster, int i)
    {
        std::string address = Journal(i);
        Goosefs__V1__FoundQuorumRequest q = GOOSEFS__V1__FOUND_QUORUM_REQUEST__INIT;
        q.raft_address = address.data();
        return cluster.At(i).Meta("FoundQuorum", &q.base);
    }
    // Masters 1 and 2 get new disks; 3 has what there was, and comes last.
    void LoseTwo(Cluster &cluster, const std::function<void()> &without_3 = nullptr)
    {
        cluster.StartAll();
        ASSERT_EQ(MountAt(cluster, "/m").code, 0);
        ASSERT_TRUE(AllKnown(cluster));
        ASSERT_TRUE(Eventually([&] { return cluster.At(3).Stat("/m").code == 0; }));
        if (without_3) {
            cluster.Stop(3, 0);
            without_3();
        }
        for (int i = 1; i <= (without_3 ? 2 : 3); i++) {
            cluster.Stop(i, 0);
        }
        for (int i = 1; i <= 2; i++) {
            std::filesystem::remove_all(state.Sub("journal-" + std::to_string(i)));
            ASSERT_EQ(cluster.Start(i), 0) << cluster.error;
        }
        ASSERT_EQ(cluster.Start(3), 0) << cluster.error;
        for (int i = 1; i <= 2; i++) { // they have learnt that there is a history without them
            ASSERT_TRUE(Eventually([&] {
                return std::filesystem::exists(state.Sub("journal-" + std::to_string(i)) +
                                               "/REJOINING");
            }));
        }
        for (int i = 1; i <= 3; i++) {
            Reply info; // the channel may not have reconnected since the restart
            ASSERT_TRUE(Eventually([&] { return (info = cluster.At(i).Info()).code == 0; }));
            EXPECT_STREQ(info.As<Goosefs__V1__GetMasterInfoResponse>()->leader_rpc_address, "");
        }
    }
    // Its index, from "snapshot-INDEX-TERM.img".
    uint64_t NewestCheckpoint(int i) const
    {
        uint64_t newest = 0;
        for (const auto &file : std::filesystem::directory_iterator(
                 state.Sub("journal-" + std::to_string(i) + "/raft"))) {
            if (file.path().extension() == ".img") {
                const std::string index = file.path().stem().string().substr(strlen("snapshot-"));
                newest = std::max<uint64_t>(newest, std::stoull(index, nullptr, 16));
            }
        }
        return newest;
    }
    static int Other(int leader)
    {
        return leader % 3 + 1;
    }
    Scratch origin;
    Scratch state;
};

TEST_F(Quorum, a_master_without_its_journal_comes_back_as_a_learner_and_then_votes)
{
    Cluster cluster(3, state.path);
    cluster.StartAll();
    ASSERT_EQ(MountAt(cluster, "/m").code, 0);
    ASSERT_TRUE(AllKnown(cluster));
    int leader = cluster.Leader();
    int wiped = Other(leader);
    std::string before = Incarnation(cluster, wiped);
    cluster.Stop(wiped, 0);
    std::filesystem::remove_all(state.Sub("journal-" + std::to_string(wiped)));

    ASSERT_EQ(cluster.Start(wiped), 0) << cluster.error;
    EXPECT_TRUE(Eventually([&] {
        return Incarnation(cluster, wiped) != before && Members(cluster) == "123/";
    })) << Members(cluster);
    EXPECT_TRUE(Eventually([&] { return cluster.At(wiped).Stat("/m").code == 0; }));
    EXPECT_TRUE(Eventually([&] {
        return !std::filesystem::exists(state.Sub("journal-" + std::to_string(wiped)) +
                                        "/REJOINING");
    }));

    // Its vote counts: with it and one more there is a majority.
    int gone = Other(wiped) == cluster.Leader() ? Other(Other(wiped)) : Other(wiped);
    cluster.Stop(gone, 0);
    EXPECT_EQ(MountAt(cluster, "/n").code, 0);
}

TEST_F(Quorum, a_disk_that_was_replaced_and_comes_back_votes_again)
{
    Cluster cluster(3, state.path);
    cluster.StartAll();
    ASSERT_EQ(MountAt(cluster, "/m").code, 0);
    ASSERT_TRUE(AllKnown(cluster));
    int away = Other(cluster.Leader());
    std::string journal = state.Sub("journal-" + std::to_string(away));
    std::string before = Incarnation(cluster, away);
    cluster.Stop(away, 0);
    std::filesystem::rename(journal, journal + ".old");
    ASSERT_EQ(cluster.Start(away), 0) << cluster.error;
    ASSERT_TRUE(Eventually(
        [&] { return Incarnation(cluster, away) != before && Members(cluster) == "123/"; }));
    cluster.Stop(away, 0);
    std::filesystem::remove_all(journal);
    std::filesystem::rename(journal + ".old", journal);

    ASSERT_EQ(cluster.Start(away), 0) << cluster.error;
    EXPECT_TRUE(Eventually(
        [&] { return Incarnation(cluster, away) == before && Members(cluster) == "123/"; }, 20))
        << Members(cluster);
    EXPECT_TRUE(Eventually([&] { return cluster.At(away).Stat("/m").code == 0; }, 10));
}

TEST_F(Quorum, a_removed_master_stays_out_until_it_is_added_again)
{
    Cluster cluster(3, state.path);
    cluster.StartAll();
    ASSERT_TRUE(AllKnown(cluster));
    int removed = Other(cluster.Leader());
    ASSERT_EQ(Remove(cluster, removed).code, 0);
    std::string two = removed == 1 ? "23/" : removed == 2 ? "13/" : "12/";
    EXPECT_EQ(Members(cluster), two);
    EXPECT_EQ(Remove(cluster, removed, 0).code, GFS_ENOENT);
    EXPECT_EQ(Promote(cluster, removed).code, GFS_ENOENT);

    // The list of addresses names it still; what counts is the journal.
    for (int i = 1; i <= 3; i++) {
        cluster.Stop(i, 0);
    }
    for (int i = 1; i <= 3; i++) {
        ASSERT_EQ(cluster.Start(i), 0) << cluster.error;
    }
    EXPECT_EQ(Members(cluster), two);
    Reply info = cluster.At(cluster.Leader()).Info();
    ASSERT_EQ(info.code, 0);
    EXPECT_EQ(info.As<Goosefs__V1__GetMasterInfoResponse>()->n_masters, 2u);
    ASSERT_EQ(MountAt(cluster, "/m").code, 0);

    // Nor does it come back by itself when its journal is gone.
    cluster.Stop(removed, 0);
    std::filesystem::remove_all(state.Sub("journal-" + std::to_string(removed)));
    ASSERT_EQ(cluster.Start(removed), 0) << cluster.error;
    EXPECT_EQ(Members(cluster), two);
    ASSERT_EQ(Add(cluster, removed).code, 0);
    EXPECT_EQ(Add(cluster, removed, 0).code, GFS_EEXIST);
    ASSERT_EQ(Promote(cluster, removed).code, 0);
    EXPECT_EQ(Members(cluster), "123/");
    EXPECT_TRUE(Eventually([&] { return cluster.At(removed).Stat("/m").code == 0; }));
}

TEST_F(Quorum, a_master_that_nobody_knew_is_added_and_promoted)
{
    Cluster cluster(5, state.path);
    std::string three = Journal(1) + "," + Journal(2) + "," + Journal(3);
    auto old = [&](gfs_master_opts &o) {
        o.journal_addresses = three.c_str();
        o.cluster_id = "growing";
    };
    for (int i = 1; i <= 3; i++) {
        ASSERT_EQ(cluster.Start(i, old), 0) << cluster.error;
    }
    ASSERT_EQ(MountAt(cluster, "/m").code, 0);
    ASSERT_TRUE(AllKnown(cluster));

    testing::internal::CaptureStderr();
    ASSERT_EQ(cluster.Start(4, [](gfs_master_opts &o) { o.cluster_id = "growing"; }), 0)
        << cluster.error;
    std::this_thread::sleep_for(std::chrono::seconds(4));
    std::string log = testing::internal::GetCapturedStderr();
    EXPECT_NE(log.find("not one of the masters"), std::string::npos) << log;
    EXPECT_EQ(log.find("quorum found"), std::string::npos)
        << "that would be a second group: " << log;
    EXPECT_EQ(Members(cluster), "123/");
    Reply added = Add(cluster, 4);
    ASSERT_EQ(added.code, 0) << added.text;
    EXPECT_EQ(added.As<Goosefs__V1__AddQuorumServerResponse>()->id, 4u);
    EXPECT_EQ(Members(cluster), "123/4");
    EXPECT_TRUE(Eventually([&] { return cluster.At(4).Stat("/m").code == 0; }));
    EXPECT_NE(HttpGet(4, "/readyz").find("no vote"), std::string::npos);
    Reply promoted = Promote(cluster, 4);
    ASSERT_EQ(promoted.code, 0) << promoted.text;
    EXPECT_TRUE(
        Eventually([] { return HttpGet(4, "/readyz").find(" 200 ") != std::string::npos; }));
    EXPECT_EQ(Members(cluster), "1234/");
    Reply info = cluster.At(1).Info();
    ASSERT_EQ(info.As<Goosefs__V1__GetMasterInfoResponse>()->n_masters, 4u);
    EXPECT_EQ(std::string(info.As<Goosefs__V1__GetMasterInfoResponse>()->masters[3]->rpc_address),
              Cluster::Rpc(4));
}

TEST_F(Quorum, masters_begin_only_when_all_have_said_that_they_are_empty)
{
    Cluster cluster(3, state.path);
    ASSERT_EQ(cluster.Start(2), 0) << cluster.error;
    ASSERT_EQ(cluster.Start(1), 0) << cluster.error;
    Reply info = cluster.At(1).Info();
    ASSERT_EQ(info.code, 0);
    EXPECT_EQ(info.As<Goosefs__V1__GetMasterInfoResponse>()->term, 0u);
    ASSERT_EQ(cluster.Start(3), 0) << cluster.error;
    EXPECT_EQ(MountAt(cluster, "/m").code, 0);
    EXPECT_EQ(Members(cluster), "123/");
    EXPECT_EQ(Found(cluster, 2).code, GFS_EPRECONDITION) << "there is a leader";
}

TEST_F(Quorum, the_survivor_of_lost_disks_can_be_told_to_go_on)
{
    Cluster cluster(3, state.path);
    LoseTwo(cluster);
    Reply found = Found(cluster, 3);
    ASSERT_EQ(found.code, 0) << found.text;
    EXPECT_TRUE(Eventually([&] { return Members(cluster) == "123/"; })) << Members(cluster);
    for (int i = 1; i <= 3; i++) {
        EXPECT_TRUE(Eventually([&] { return cluster.At(i).Stat("/m").code == 0; })) << i;
    }
}

// Workers' caches and kernels know files by numbers that the survivor has never heard of.
TEST_F(Quorum, a_survivor_that_lags_gives_no_number_twice)
{
    Cluster cluster(3, state.path);
    uint64_t inode = 0;
    uint32_t mount = 0;
    auto mount_next = [&](const char *path) {
        Reply reply = MountAt(cluster, path);
        ASSERT_EQ(reply.code, 0) << reply.text;
        mount = reply.As<Goosefs__V1__MountResponse>()->mount->id;
        std::string file = std::string(path) + "/f";
        Reply stat = cluster.OnLeader([&](Caller &c) { return c.Stat(file); });
        ASSERT_EQ(stat.code, 0) << stat.text;
        inode = stat.As<Goosefs__V1__GetStatusResponse>()->info->id;
    };
    LoseTwo(cluster, [&] { mount_next("/lost"); });
    uint64_t lost_inode = inode;
    uint32_t lost_mount = mount;
    ASSERT_NE(lost_mount, 0u);

    Reply found = Found(cluster, 3);
    ASSERT_EQ(found.code, 0) << found.text;
    mount_next("/new");
    EXPECT_GT(inode, lost_inode);
    EXPECT_GT(mount, lost_mount);
}

TEST_F(Quorum, a_new_beginning_leaves_out_who_has_another_history)
{
    Cluster cluster(3, state.path);
    LoseTwo(cluster);
    Reply found = Found(cluster, 1);
    ASSERT_EQ(found.code, 0) << found.text;
    EXPECT_TRUE(Eventually([&] { return Members(cluster) == "12/3"; })) << Members(cluster);
    ASSERT_EQ(MountAt(cluster, "/new").code, 0);
    Reply info = cluster.At(3).Info();
    ASSERT_EQ(info.code, 0);
    EXPECT_STREQ(info.As<Goosefs__V1__GetMasterInfoResponse>()->leader_rpc_address, "");

    cluster.Stop(3, 0);
    std::filesystem::remove_all(state.Sub("journal-3"));
    ASSERT_EQ(cluster.Start(3), 0) << cluster.error;
    EXPECT_TRUE(Eventually([&] { return Members(cluster) == "123/"; })) << Members(cluster);
    EXPECT_TRUE(
        Eventually([&] { return cluster.At(3).Names("/") == std::vector<std::string>{"new"}; }));
}

TEST_F(Quorum, many_changes_of_the_masters_leave_room_for_others)
{
    Cluster cluster(3, state.path);
    cluster.StartAll();
    ASSERT_TRUE(AllKnown(cluster));
    int away = Other(cluster.Leader());
    ASSERT_EQ(Remove(cluster, away).code, 0);
    for (int i = 20; i < 34; i++) {
        ASSERT_EQ(Add(cluster, i).code, 0);
        ASSERT_EQ(Remove(cluster, i).code, 0);
    }
    ASSERT_EQ(Add(cluster, away).code, 0);
    ASSERT_EQ(Promote(cluster, away).code, 0);
    EXPECT_EQ(Members(cluster), "123/");
}

TEST_F(Quorum, a_checkpoint_is_taken_when_asked_for)
{
    Cluster cluster(1, state.path);
    cluster.StartAll();
    ASSERT_EQ(MountAt(cluster, "/m").code, 0);
    Goosefs__V1__CheckpointRequest q = GOOSEFS__V1__CHECKPOINT_REQUEST__INIT;
    Reply reply = cluster.At(1).Meta("Checkpoint", &q.base);
    ASSERT_EQ(reply.code, 0) << reply.text;
    EXPECT_EQ(std::string(reply.As<Goosefs__V1__CheckpointResponse>()->host), Host(1));
    int images = 0;
    for (auto &it : std::filesystem::directory_iterator(state.Sub("journal-1/raft"))) {
        images += it.path().extension() == ".img";
    }
    EXPECT_EQ(images, 1);
    cluster.Stop(1, 0);
    ASSERT_EQ(cluster.Start(1), 0) << cluster.error;
    EXPECT_EQ(MountAt(cluster, "/n").code, 0);
    EXPECT_EQ(cluster.At(1).Names("/"), (std::vector<std::string>{"m", "n"}));
}

TEST_F(Quorum, a_followers_checkpoint_has_all_that_was_acknowledged)
{
    const Goosefs__V1__CheckpointRequest q = GOOSEFS__V1__CHECKPOINT_REQUEST__INIT;
    Cluster cluster(3, state.path);
    cluster.StartAll();
    const int lagging = Other(cluster.Leader());
    ASSERT_TRUE(Eventually([&] { return cluster.At(lagging).Stat("/").code == 0; }));
    for (int i = 0; i < 5; i++) {
        ASSERT_EQ(MountAt(cluster, "/m" + std::to_string(i)).code, 0);
        const uint64_t acknowledged = gfs_test_applied(cluster.Master(cluster.Leader()));
        const Reply reply = cluster.At(lagging).Meta("Checkpoint", &q.base);
        ASSERT_EQ(reply.code, 0) << reply.text;
        EXPECT_GE(NewestCheckpoint(lagging), acknowledged);
    }
}

TEST_F(Quorum, a_checkpoint_needs_no_leader)
{
    const Goosefs__V1__CheckpointRequest q = GOOSEFS__V1__CHECKPOINT_REQUEST__INIT;
    Cluster cluster(3, state.path);
    cluster.StartAll();
    ASSERT_EQ(MountAt(cluster, "/m").code, 0);
    ASSERT_TRUE(Eventually([&] { return cluster.At(1).Stat("/m").code == 0; }));
    cluster.Stop(2, 0);
    cluster.Stop(3, 0);
    const Reply reply = cluster.At(1).Meta("Checkpoint", &q.base);
    ASSERT_EQ(reply.code, 0) << reply.text;
    EXPECT_GT(NewestCheckpoint(1), 0U);
}

// The table of operations is part of the state: log, checkpoint and every master have it.
TEST_F(Quorum, a_repeated_operation_applies_once_also_after_a_snapshot_and_at_another_leader)
{
    auto tweak = [](gfs_master_opts &o) { o.checkpoint_entries = 5; };
    Cluster cluster(3, state.path);
    cluster.StartAll(tweak);
    int away = Other(cluster.Leader());
    cluster.Stop(away, 0);
    Reply first = MountAt(cluster, "/m");
    ASSERT_EQ(first.code, 0) << first.text;
    uint32_t id = first.As<Goosefs__V1__MountResponse>()->mount->id;
    for (int i = 0; i < 30; i++) {
        ASSERT_EQ(MountAt(cluster, "/m" + std::to_string(i)).code, 0);
    }

    // It was away for more than the journal holds.
    ASSERT_EQ(cluster.Start(away, tweak), 0) << cluster.error;
    ASSERT_TRUE(Eventually([&] { return cluster.At(away).Names("/").size() == 31; }));
    std::string address = Journal(away);
    Goosefs__V1__TransferLeadershipRequest t = GOOSEFS__V1__TRANSFER_LEADERSHIP_REQUEST__INIT;
    t.raft_address = address.data();
    ASSERT_TRUE(Eventually([&] {
        cluster.OnLeader([&](Caller &c) { return c.Meta("TransferLeadership", &t.base); });
        return cluster.Leader() == away;
    }));

    Reply again = MountAt(cluster, "/m");
    ASSERT_EQ(again.code, 0) << again.text;
    EXPECT_EQ(again.As<Goosefs__V1__MountResponse>()->mount->id, id);
    Reply other = cluster.OnLeader(
        [&](Caller &c) { return c.Mount("/m", "file://" + origin.path, "another operatio"); });
    EXPECT_EQ(other.code, GFS_EEXIST) << "not for being asked again";
    EXPECT_EQ(cluster.At(away).Names("/").size(), 31u);
}

} // namespace
