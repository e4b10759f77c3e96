// Cached files that were removed or replaced, and that no eviction would ever reach.
#include <algorithm>
#include <set>

#include "unit/goosefs/master/writeback/follow_fixture.h"

extern "C" {
#include "registry/registry_priv.h"
#include "service/obsolete_priv.h"
}

using namespace gfs_test;

namespace
{

using Cached = std::pair<uint64_t, uint64_t>; // inode and version id

class Obsolete : public Follow
{
  protected:
    // One heartbeat of a worker that has these versions newly cached. The answer's orders go to `freed`.
    void Tell(const std::vector<Cached> &versions, uint64_t bytes = 1000)
    {
        Goosefs__V1__WorkerHeartbeatRequest q = GOOSEFS__V1__WORKER_HEARTBEAT_REQUEST__INIT;
        Goosefs__V1__WorkerInfo w = GOOSEFS__V1__WORKER_INFO__INIT;
        Goosefs__V1__TierInfo tier = GOOSEFS__V1__TIER_INFO__INIT;
        Goosefs__V1__TierInfo *tiers[] = {&tier};
        std::vector<Goosefs__V1__CachedFile> files(versions.size(), GOOSEFS__V1__CACHED_FILE__INIT);
        std::vector<Goosefs__V1__CachedFile *> list;
        std::string host = "worker";
        std::string address = "worker:1";

        for (size_t i = 0; i < files.size(); i++) {
            files[i].inode_id = versions[i].first;
            files[i].version_id = versions[i].second;
            files[i].bytes = bytes;
            list.push_back(&files[i]);
        }
        tier.capacity = uint64_t{1} << 40;
        w.id = 1;
        w.host = host.data();
        w.data_address = address.data();
        w.tiers = tiers;
        w.n_tiers = 1;
        q.worker = &w;
        q.sequence = sequence++;
        q.cached = list.data();
        q.n_cached = list.size();

        const Reply reply = cluster.OnLeader([&](Caller &caller) {
            return caller.Call(goosefs__v1__worker_master__descriptor, "Heartbeat", &q.base);
        });
        ASSERT_EQ(reply.code, 0) << reply.text;
        const auto *answer = reply.As<Goosefs__V1__WorkerHeartbeatResponse>();
        ASSERT_FALSE(answer->resend_all);
        for (size_t i = 0; i < answer->n_free; i++) {
            freed.emplace(answer->free[i]->inode_id, answer->free[i]->version_id);
        }
    }
    Cached Current(const std::string &path)
    {
        const Reply reply = Stat(path);
        const auto *info = reply.As<Goosefs__V1__GetStatusResponse>()->info;

        return {info->id, info->version_id};
    }

    std::set<Cached> freed;
};

TEST_F(Obsolete, small_versions_are_freed_after_a_grace_period_once_there_are_many)
{
    const Cached current = Current("/m/old");
    const Cached replaced = {current.first, current.second + 1};
    const Cached large = {current.first, current.second + 2};
    const int64_t begin_ms = Now();
    uint64_t removed = uint64_t{1} << 62;

    Tell({current, replaced});
    Tell({large}, GFSI_OBSOLETE_BYTES + 1);
    for (size_t told = 0; told < GFSI_OBSOLETE_MIN; told += GFSI_BEAT_CACHED_MAX) {
        std::vector<Cached> versions(GFSI_BEAT_CACHED_MAX);

        std::generate(versions.begin(), versions.end(), [&] { return Cached{removed++, 1}; });
        ASSERT_NO_FATAL_FAILURE(Tell(versions));
    }

    const auto pass_until = [&](size_t n_freed, int64_t step_ms) {
        return Eventually(
            [&] {
                Jump(step_ms);
                Tell({});
                return freed.size() >= n_freed;
            },
            200);
    };
    ASSERT_TRUE(pass_until(1, 250));
    EXPECT_GE(Now() - begin_ms, GFSI_OBSOLETE_GRACE_MS);
    ASSERT_TRUE(pass_until(GFSI_OBSOLETE_MIN + 1, 1000)) << freed.size();
    EXPECT_EQ(freed.count(replaced), 1u);
    EXPECT_EQ(freed.count(current), 0u);
    EXPECT_EQ(freed.count(large), 0u) << "a process may have it open";
}

} // namespace
