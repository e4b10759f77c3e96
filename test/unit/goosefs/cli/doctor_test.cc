// fsadmin doctor: each problem is found, and nothing else is.
#include "unit/goosefs/cli/fake_fs.h"

#include <fstream>

#include <jansson.h>

#include <gfs/pki/pki.h>

extern "C" {
#include "cli_priv.h"
#include "support/paths.h"
}

namespace
{

class Doctor : public CliTest
{
  protected:
    Doctor()
    {
        fs_.two_copies = true; // both workers live
        fs_.edit_master = [this](Goosefs__V1__GetMasterInfoResponse *info) {
            info->this_is_leader = true;
            if (edit_leader_) {
                edit_leader_(info);
            }
        };
    }

    // The names of the problems that are found.
    std::vector<std::string> Find(const std::string &part = "")
    {
        std::vector<std::string> args = {"fsadmin", "doctor", "--format", "json"};
        if (!part.empty()) {
            args.push_back(part);
        }
        const Result r = Run(args);
        std::vector<std::string> names;
        json_t *rows = json_loads(r.out.c_str(), 0, nullptr);
        json_t *row;
        size_t i;
        EXPECT_TRUE(json_is_array(rows)) << r.out << r.err;
        json_array_foreach(rows, i, row)
        {
            names.emplace_back(json_string_value(json_object_get(row, "problem")));
            EXPECT_NE(json_string_value(json_object_get(row, "what")), nullptr);
        }
        json_decref(rows);
        EXPECT_EQ(r.code, names.empty() ? 0 : 1) << r.out;
        return names;
    }

    std::function<void(Goosefs__V1__GetMasterInfoResponse *)> edit_leader_;
};

using Names = std::vector<std::string>;

TEST_F(Doctor, FindsNothingInAHealthyCluster)
{
    const Result r = Run({"fsadmin", "doctor"});
    EXPECT_EQ(r.code, 0) << r.out;
    EXPECT_EQ(r.out, "No problem was found. Masters: 1. Workers: 2. Mounts: 1.\n");
    EXPECT_EQ(Find(), Names());
}

TEST_F(Doctor, SaysWhatSinceWhenAndWhatToDoInOneLine)
{
    fs_.edit_workers = [](Goosefs__V1__ListWorkersResponse *workers) {
        workers->workers[1]->live = false;
        workers->workers[1]->heartbeat_age_ms = INT64_C(9) * 3600000 + 5000;
    };
    const Result r = Run({"fsadmin", "doctor"});
    EXPECT_EQ(r.code, 1);
    EXPECT_EQ(r.out, "worker hbase-worker-b is lost, since 9h. Start it, or check its log. "
                     "(docs/troubleshooting.md, \"A worker is lost\")\n");
}

TEST_F(Doctor, FindsAMasterWithoutSpaceAndAnUsedUpQuota)
{
    edit_leader_ = [](Goosefs__V1__GetMasterInfoResponse *info) {
        info->disk_full = true;
        info->quota = info->quota_used = 1000;
    };
    EXPECT_EQ(Find(), (Names{"journal-disk-full", "quota-used"}));
    EXPECT_EQ(Find("configuration"), Names());
}

TEST_F(Doctor, FindsMastersThatOnlyTheLeaderMisses)
{
    fs_.edit_quorum = [](Goosefs__V1__GetQuorumInfoResponse *quorum) {
        quorum->servers[0]->available = false;
    };
    EXPECT_EQ(Find(), Names{"master-away"});
}

TEST_F(Doctor, AsksAMasterAgainBeforeItCallsItUnreachable)
{
    const std::string address = "127.0.0.1:" + std::to_string(fs_.port());

    fs_.refuses_next_info = true;
    const Result r =
        Goosefs({"fsadmin", "doctor"}, {{"GOOSEFS_MASTER_RPC_ADDRESSES", address + "," + address}});
    EXPECT_EQ(r.out.find("unreachable"), std::string::npos) << r.out;
    EXPECT_EQ(r.code, 0) << r.out << r.err;
    EXPECT_FALSE(fs_.refuses_next_info);
}

// A command begins with a random master, so the test repeats the commands.
TEST_F(Doctor, TakesTheWorkersFromTheLeaderWhenAFollowerKnowsNoneYet)
{
    FakeFs follower(&worker_);
    const std::string leader = "127.0.0.1:" + std::to_string(fs_.port());
    const std::string both = leader + ",127.0.0.1:" + std::to_string(follower.port());

    fs_.leader = leader;
    follower.leader = leader;
    follower.edit_workers = [](Goosefs__V1__ListWorkersResponse *list) { list->n_workers = 0; };
    for (int i = 0; i < 24; i++) {
        ASSERT_EQ(Goosefs({"fsadmin", "doctor"}, {{"GOOSEFS_MASTER_RPC_ADDRESSES", both}}).out,
                  "No problem was found. Masters: 2. Workers: 2. Mounts: 1.\n");
        ASSERT_EQ(Goosefs({"fs", "getCapacityBytes"}, {{"GOOSEFS_MASTER_RPC_ADDRESSES", both}}).out,
                  "Capacity Bytes: 6442450944\n");
    }
}

TEST_F(Doctor, TakesTheWorkersFromAFollowerWhenTheLeaderIsUnreachable)
{
    const std::string both = "127.0.0.1:1,127.0.0.1:" + std::to_string(fs_.port());

    fs_.leader = std::string("127.0.0.1:1");
    EXPECT_EQ(Goosefs({"fs", "getCapacityBytes"}, {{"GOOSEFS_MASTER_RPC_ADDRESSES", both}}).out,
              "Capacity Bytes: 6442450944\n");
}

TEST_F(Doctor, FindsMastersWithoutALeader)
{
    fs_.leader = std::string();
    EXPECT_EQ(Find(), Names{"no-leader"});
}

TEST_F(Doctor, FindsThatThereIsNothingToRead)
{
    fs_.no_mounts = true;
    EXPECT_EQ(Find(), Names{"nothing-mounted"});
}

TEST_F(Doctor, FindsThatNobodyAnswers)
{
    const Result r =
        Goosefs({"fsadmin", "doctor"}, {{"GOOSEFS_MASTER_RPC_ADDRESSES", "127.0.0.1:1"}});
    EXPECT_EQ(r.code, 1);
    EXPECT_NE(r.out.find("none of 1 masters is reachable. 127.0.0.1:1: "), std::string::npos)
        << r.out;
}

TEST_F(Doctor, FindsOriginsThatDoNotAnswerOrRefuse)
{
    fs_.origin_rc = GFS_EUNAVAIL;
    fs_.origin_error =
        "the origin of /hbase does not answer: http://x/ has no route to http://user:hunter2@host/";
    EXPECT_EQ(Find(), Names{"origin-away"});
    EXPECT_EQ(Run({"fsadmin", "doctor"}).out.find("hunter2"), std::string::npos);
    fs_.origin_rc = GFS_EUNAUTH;
    fs_.origin_error = "the store does not know the access key: check its id";
    EXPECT_EQ(Find(), Names{"credentials-refused"});
    EXPECT_EQ(Find("configuration"), Names{"credentials-refused"});
}

TEST_F(Doctor, FindsWhatWorkersSay)
{
    Goosefs__V1__FailingMount failing = GOOSEFS__V1__FAILING_MOUNT__INIT;
    Goosefs__V1__FailingMount *list[] = {&failing};
    char path[] = "/hbase", error[] = "connection refused", version[] = "0.0.9";
    failing.path = path;
    failing.error = error;
    failing.since_ms = gfs_clock_wall_ms() - 7200000;
    fs_.edit_workers = [&](Goosefs__V1__ListWorkersResponse *workers) {
        workers->workers[0]->failing_mounts = list;
        workers->workers[0]->n_failing_mounts = 1;
        workers->workers[0]->kept_s = 700;
        workers->workers[0]->time_ms = gfs_clock_wall_ms() - 60000;
        workers->workers[1]->version = version;
    };
    EXPECT_EQ(Find(),
              (Names{"cache-too-small", "clocks-differ", "versions-differ", "origin-away"}));
    const std::string out = Run({"fsadmin", "doctor"}).out;
    EXPECT_NE(out.find("the origin of /hbase can't be read: connection refused, since 120m"),
              std::string::npos)
        << out;
    EXPECT_NE(out.find("worker hbase-worker-a evicts data that was read 12 min ago"),
              std::string::npos)
        << out;
}

TEST_F(Doctor, FindsFilesThatTheOriginLacks)
{
    char error[] = "the origin is full";
    fs_.edit_unsaved = [&](Goosefs__V1__GetUnsavedResponse *unsaved) {
        unsaved->changes = 3;
        unsaved->error = error;
    };
    EXPECT_EQ(Find(), Names{"origin-behind"});
}

TEST_F(Doctor, FindsPinsWhoseLoadHasFailed)
{
    fs_.load_asked = 3;
    EXPECT_EQ(Find(), Names());
    fs_.load_fails = true;
    EXPECT_EQ(Find(), Names{"pins-not-cached"});
}

TEST_F(Doctor, FindsCertificatesThatNobodyRenews)
{
    TempDir dir;
    const int64_t day = INT64_C(86400000);
    const int64_t now = gfs_clock_wall_ms();
    gfs_pki_pair ca = {}, old = {}, fresh = {};
    gfs_err err = GFS_ERR_INIT;
    ASSERT_EQ(gfs_pki_new_ca(now, &ca, &err), 0);
    ASSERT_EQ(gfs_pki_issue(&ca, "client", now - 25 * day, &old, &err), 0);
    ASSERT_EQ(gfs_pki_issue(&ca, "client", now, &fresh, &err), 0);
    EXPECT_EQ(gfs_pki_ends_ms("no certificate"), 0);
    std::ofstream(dir / "ca.crt") << ca.cert;
    std::ofstream(dir / "client.crt") << old.cert;
    std::ofstream(dir / "client.key") << old.key;
    std::ofstream(dir / "other.crt") << fresh.cert;
    for (gfs_pki_pair *pair : {&ca, &old, &fresh}) {
        gfs_pki_pair_fini(pair);
    }

    const Result r = Run({"-Dgoosefs.security.tls.dir=" + dir.path(), "fsadmin", "doctor"});
    EXPECT_NE(r.out.find("client.crt expires in 1"), std::string::npos) << r.out;
    EXPECT_EQ(r.out.find("other.crt"), std::string::npos) << r.out;
    EXPECT_EQ(r.out.find("ca.crt"), std::string::npos) << r.out;
}

TEST_F(Doctor, NamesHeadingsThatThePageHas)
{
    std::ifstream page(std::string(GFS_SOURCE_DIR) + "/docs/troubleshooting.md");
    const std::string text{std::istreambuf_iterator<char>(page), {}};
    ASSERT_NE(text, "");
    for (size_t i = 0; gfsi_cli_doctor_heading(i) != nullptr; i++) {
        const std::string heading = std::string("\n### ") + gfsi_cli_doctor_heading(i) + "\n";
        EXPECT_NE(text.find(heading), std::string::npos) << heading;
    }
}

TEST_F(Doctor, TakesNoOtherWord)
{
    EXPECT_EQ(Run({"fsadmin", "doctor", "everything"}).code, 2);
}

TEST_F(Doctor, WritesOneChangeInTheSingularAndOneFullStop)
{
    char error[] = "Invalid JWT Signature.";
    fs_.edit_unsaved = [&](Goosefs__V1__GetUnsavedResponse *unsaved) {
        unsaved->changes = 1;
        unsaved->error = error;
    };
    const Result r = Run({"fsadmin", "doctor"});
    EXPECT_EQ(r.out.find("1 change awaits write-back: Invalid JWT Signature. Fix"), 0u) << r.out;
}

} // namespace
