// Masters that run, and workers that only say what they have.
#ifndef GFS_TEST_MASTER_LOAD_FIXTURE_H
#define GFS_TEST_MASTER_LOAD_FIXTURE_H

#include <map>
#include <set>

#include <gfs/http/http.h>
#include <gfs/ticket/ticket.h>

#include "unit/goosefs/master/cluster_fixture.h"
#include "unit/goosefs/master/inside.h"

namespace gfs_test
{

// Keeps names of parts instead of bytes.
struct FakeWorker {
    uint64_t id = 0;
    uint64_t capacity = 1 << 30;
    bool lives = true;
    std::map<std::string, uint64_t> cached; // "path version offset": bytes
    std::set<std::string> refused;          // paths that the origin does not give it
    std::set<std::string> changed;          // ... or has in another version
    std::map<uint64_t, Goosefs__V1__LoadPartEnd> ended;
    std::set<std::string> texts;
    uint64_t fetched = 0;
    uint64_t copied = 0; // part of them: for replicas
    bool full = false;
    int64_t started_ms = 1;
    std::map<std::string, uint64_t> marks; // of pinned files, by path
    uint64_t spared_from = 0;
    uint64_t sequence = 0;                       // of the next heartbeats
    Goosefs__V1__CachedFile *reported = nullptr; // in them
};

class LoadService : public testing::Test
{
  protected:
    void SetUp() override
    {
        for (int i = 0; i < 20; i++) {
            origin.Write("d/" + std::to_string(i), std::string(1000, 'x'));
        }
        origin.Write("f", std::string(500, 'y'));
        origin.Write("d/empty", "");
        cluster.StartAll();
        ASSERT_EQ(OnLeader([&](Caller &c) { return c.Mount("/m", "file://" + origin.path); }).code,
                  0);
        Add(1);
    }
    void TearDown() override
    {
        __atomic_store_n(&gfs_test_mono_jump_ms, 0, __ATOMIC_RELAXED);
        __atomic_store_n(&gfs_test_clock_jump_ms, 0, __ATOMIC_RELAXED);
    }
    FakeWorker &Add(uint64_t id)
    {
        workers[id].id = id;
        BeatAll();
        /* The next load begins with a look at all workers. */
        __atomic_add_fetch(&gfs_test_mono_jump_ms, 1000, __ATOMIC_RELAXED);
        return workers[id];
    }
    Reply OnLeader(const std::function<Reply(Caller &)> &call)
    {
        return cluster.OnLeader(call);
    }
    // To every master, as workers do.
    void BeatAll()
    {
        for (auto &entry : workers) {
            FakeWorker &w = entry.second;
            Goosefs__V1__WorkerHeartbeatRequest q = GOOSEFS__V1__WORKER_HEARTBEAT_REQUEST__INIT;
            Goosefs__V1__WorkerInfo info = GOOSEFS__V1__WORKER_INFO__INIT;
            Goosefs__V1__TierInfo tier = GOOSEFS__V1__TIER_INFO__INIT;
            Goosefs__V1__TierInfo *tiers[] = {&tier};
            std::string host = "worker-" + std::to_string(w.id);
            std::string data = "127.0.0.1:" + std::to_string(26003 + w.id);
            char alias[] = "HDD";

            tier.alias = alias;
            tier.capacity = tier.usable = w.capacity;
            info.id = w.id;
            info.host = host.data();
            info.data_address = data.data();
            info.tiers = tiers;
            info.n_tiers = 1;
            info.start_time_ms = w.started_ms;
            info.leaving = !w.lives;
            q.worker = &info;
            q.sequence = w.sequence;
            q.cached = &w.reported;
            q.n_cached = w.reported != nullptr ? 1 : 0;
            for (int i = 1; i <= kMasters; i++) {
                if (cluster.Master(i) == nullptr) {
                    continue;
                }
                const Reply reply = cluster.At(i).Call(goosefs__v1__worker_master__descriptor,
                                                       "Heartbeat", &q.base);
                const auto *answer = reply.As<Goosefs__V1__WorkerHeartbeatResponse>();
                if (reply.code == 0 && answer->spared_from != 0) {
                    w.spared_from = answer->spared_from;
                }
            }
        }
    }
    // Does what the parts ask for.
    void Fetch(FakeWorker &w, const Goosefs__V1__LoadPart &part)
    {
        gfs_ticket ticket{};
        Goosefs__V1__LoadPartEnd end = GOOSEFS__V1__LOAD_PART_END__INIT;

        ASSERT_EQ(gfs_ticket_read(part.ticket.data, part.ticket.len, &ticket), 0);
        end.id = part.id;
        const std::string key = std::string(ticket.path) + " " + std::to_string(ticket.version_id) +
                                " " + std::to_string(part.offset);
        if (w.changed.erase(ticket.path) > 0) {
            end.error = GFS_ECHANGED;
            end.text = const_cast<char *>("it has changed");
        } else if (w.refused.count(ticket.path) > 0) {
            end.error = GFS_EUNAVAIL;
            end.text = const_cast<char *>("the origin said no");
        } else if (w.full) {
            end.error = GFS_ENOSPC;
            end.text = const_cast<char *>("no space in the cache");
        } else if (w.cached.emplace(key, part.length).second) {
            end.fetched = part.length;
            w.fetched += part.length;
            w.copied += part.replica != 0 ? part.length : 0;
        }
        if (part.spares != 0 && end.error == 0) {
            w.marks[ticket.path] = part.spares;
        }
        w.ended[part.id] = end;
    }
    // One question to the leader. False: that was not answered.
    bool Work(FakeWorker &w, uint32_t room = 100)
    {
        Goosefs__V1__LoadWorkRequest q = GOOSEFS__V1__LOAD_WORK_REQUEST__INIT;
        std::vector<Goosefs__V1__LoadPartEnd *> ended;

        for (auto &entry : w.ended) {
            ended.push_back(&entry.second);
        }
        q.worker = w.id;
        q.ended = ended.data();
        q.n_ended = ended.size();
        q.room = room;
        const Reply reply = cluster.At(cluster.Leader())
                                .Call(goosefs__v1__worker_master__descriptor, "LoadWork", &q.base);
        if (reply.code != 0) {
            return false;
        }
        w.ended.clear();
        const auto *answer = reply.As<Goosefs__V1__LoadWorkResponse>();
        for (size_t i = 0; i < answer->n_parts; i++) {
            Fetch(w, *answer->parts[i]);
        }
        rate = answer->n_rates > 0 ? answer->rates[0]->bytes_per_s : 0;
        return true;
    }
    struct Target {
        std::string path;
        uint32_t copies = 1;
    };
    Reply Start(const std::string &id, std::vector<Target> targets, uint64_t bytes_per_s = 0)
    {
        Goosefs__V1__StartLoadRequest q = GOOSEFS__V1__START_LOAD_REQUEST__INIT;
        std::vector<Goosefs__V1__LoadTarget> rows(targets.size());
        std::vector<Goosefs__V1__LoadTarget *> list;

        for (size_t i = 0; i < targets.size(); i++) {
            goosefs__v1__load_target__init(&rows[i]);
            rows[i].path = targets[i].path.data();
            rows[i].copies = targets[i].copies;
            list.push_back(&rows[i]);
        }
        q.id = const_cast<char *>(id.c_str());
        q.targets = list.data();
        q.n_targets = list.size();
        q.bytes_per_s = bytes_per_s;
        q.refresh = refresh;
        return OnLeader([&](Caller &c) {
            return c.Call(goosefs__v1__load_master__descriptor, "StartLoad", &q.base);
        });
    }
    Reply Get(const std::string &id)
    {
        Goosefs__V1__GetLoadsRequest q = GOOSEFS__V1__GET_LOADS_REQUEST__INIT;

        q.id = const_cast<char *>(id.c_str());
        return OnLeader([&](Caller &c) {
            return c.Call(goosefs__v1__load_master__descriptor, "GetLoads", &q.base);
        });
    }
    Reply Stop(const std::string &id, bool forget = false)
    {
        Goosefs__V1__StopLoadRequest q = GOOSEFS__V1__STOP_LOAD_REQUEST__INIT;

        q.id = const_cast<char *>(id.c_str());
        q.forget = forget;
        return OnLeader([&](Caller &c) {
            return c.Call(goosefs__v1__load_master__descriptor, "StopLoad", &q.base);
        });
    }
    // Lets the workers work until the load has ended. Pauses pass at once.
    Reply Finish(const std::string &id)
    {
        Reply reply;

        EXPECT_TRUE(Eventually([&] {
            BeatAll();
            for (auto &entry : workers) {
                if (entry.second.lives) {
                    Work(entry.second);
                }
            }
            __atomic_add_fetch(&gfs_test_mono_jump_ms, 500, __ATOMIC_RELAXED);
            reply = Get(id);
            return reply.code != 0 || Load(reply)->state != GOOSEFS__V1__LOAD_STATE__LOAD_RUNNING;
        })) << Load(reply)->error;
        EXPECT_EQ(reply.code, 0) << reply.text;
        return reply;
    }
    static const Goosefs__V1__LoadInfo *Load(const Reply &reply)
    {
        return reply.As<Goosefs__V1__GetLoadsResponse>()->loads[0];
    }
    uint64_t Cached() const
    {
        uint64_t bytes = 0;
        for (const auto &w : workers) {
            for (const auto &part : w.second.cached) {
                bytes += w.second.lives ? part.second : 0;
            }
        }
        return bytes;
    }

    static constexpr int kMasters = 3;
    Scratch origin;
    Scratch state;
    Cluster cluster{kMasters, state.path};
    std::map<uint64_t, FakeWorker> workers;
    bool refresh = false;
    uint64_t rate = 0;
};

} // namespace gfs_test

#endif
