// Whole workers that copy a file from each other, over links that fail.
#include <filesystem>
#include <fstream>
#include <map>
#include <memory>
#include <mutex>
#include <random>

#include <gtest/gtest.h>

#include <gfs/base/clock.h>
#include <gfs/client/placement.h>
#include <gfs/rpc/server.h>
#include <gfs/worker/worker.h>

#include <goosefs_master.pb-c.h>

#include "../data_client.h"
#include "link.h"
#include "support/eventually.h"
#include "support/temp_dir.h"

namespace
{

constexpr uint32_t kMiB = 1 << 20;
constexpr uint32_t kBlock = 2 * kMiB;
constexpr uint64_t kInode = 77;
constexpr size_t kWorkers = 4;

// Brings keys and one mount, and lists the workers at the addresses that the test gives it.
class ListingMaster
{
  public:
    struct Listed {
        uint64_t id;
        std::string address;
    };

    explicit ListingMaster(std::string uri) : uri_(std::move(uri))
    {
        const gfs_rpc_server_opts opts = {};
        const gfs_rpc_method methods[] = {{"Heartbeat", OnHeartbeat},
                                          {"PinVersion", OnPin},
                                          {"ListWorkers", OnList},
                                          {nullptr, nullptr}};

        EXPECT_EQ(0, gfs_rpc_server_new(&opts, &server_, nullptr));
        EXPECT_EQ(0, gfs_rpc_server_listen(server_, "127.0.0.1:0", nullptr, 0, &port, nullptr));
        EXPECT_EQ(0, gfs_rpc_server_add_service(server_, &goosefs__v1__worker_master__descriptor,
                                                methods, this, nullptr));
        EXPECT_EQ(0, gfs_rpc_server_start(server_, nullptr));
    }
    ~ListingMaster()
    {
        gfs_rpc_server_free(server_);
    }

    // 0 until the worker has taken the answer to a heartbeat.
    uint64_t IdOf(const std::string &host)
    {
        const std::lock_guard<std::mutex> guard(mutex_);
        return ids_[host];
    }
    void List(std::vector<Listed> workers)
    {
        const std::lock_guard<std::mutex> guard(mutex_);
        listed_ = std::move(workers);
    }

    // Returns when the worker has reported the zone.
    bool TellZone(uint64_t id, const std::string &zone)
    {
        return Eventually([&] {
            const std::lock_guard<std::mutex> guard(mutex_);

            told_[id] = zone;
            return zones_[id] == zone;
        });
    }

    uint16_t port = 0;

  private:
    static void OnHeartbeat(gfs_rpc_call *call, const ProtobufCMessage *message, void *user)
    {
        auto *self = static_cast<ListingMaster *>(user);
        const auto *q = reinterpret_cast<const Goosefs__V1__WorkerHeartbeatRequest *>(message);
        Goosefs__V1__WorkerHeartbeatResponse response =
            GOOSEFS__V1__WORKER_HEARTBEAT_RESPONSE__INIT;
        Goosefs__V1__MountInfo mount = GOOSEFS__V1__MOUNT_INFO__INIT;
        Goosefs__V1__MountInfo *mounts = &mount;
        Goosefs__V1__TicketKey key = GOOSEFS__V1__TICKET_KEY__INIT;
        Goosefs__V1__TicketKey *keys = &key;
        gfs_ticket_key signing = DataClient::Key();
        const std::lock_guard<std::mutex> guard(self->mutex_);

        self->ids_[q->worker->host] = q->sequence > 0 ? q->worker->id : 0;
        self->zones_[q->worker->id] = q->worker->zone;
        response.zone = self->told_[q->worker->id].data();
        key.number = signing.number;
        key.key = {sizeof(signing.key), signing.key};
        mount.id = 1;
        mount.ufs_uri = self->uri_.data();
        response.n_ticket_keys = 1;
        response.ticket_keys = &keys;
        response.mounts_epoch = 1;
        response.next_mount_id = 2;
        response.mounts_changed = q->mounts_epoch == 0 ? 1 : 0;
        response.n_mounts = 1;
        response.mounts = &mounts;
        gfs_rpc_reply(call, &response.base);
    }
    static void OnPin(gfs_rpc_call *call, const ProtobufCMessage *message, void *)
    {
        const auto *q = reinterpret_cast<const Goosefs__V1__PinVersionRequest *>(message);
        Goosefs__V1__PinVersionResponse response = GOOSEFS__V1__PIN_VERSION_RESPONSE__INIT;
        std::vector<char *> versions(q->n_pins);

        for (size_t i = 0; i < q->n_pins; i++) {
            versions[i] = q->pins[i]->version;
        }
        response.n_versions = versions.size();
        response.versions = versions.data();
        gfs_rpc_reply(call, &response.base);
    }
    static void OnList(gfs_rpc_call *call, const ProtobufCMessage *, void *user)
    {
        auto *self = static_cast<ListingMaster *>(user);
        Goosefs__V1__ListWorkersResponse response = GOOSEFS__V1__LIST_WORKERS_RESPONSE__INIT;
        const std::lock_guard<std::mutex> guard(self->mutex_);
        std::vector<Goosefs__V1__WorkerInfo> infos(self->listed_.size());
        std::vector<Goosefs__V1__WorkerInfo *> pointers(infos.size());

        for (size_t i = 0; i < infos.size(); i++) {
            goosefs__v1__worker_info__init(&infos[i]);
            infos[i].id = self->listed_[i].id;
            infos[i].data_address = self->listed_[i].address.data();
            infos[i].live = 1;
            pointers[i] = &infos[i];
        }
        response.n_workers = pointers.size();
        response.workers = pointers.data();
        gfs_rpc_reply(call, &response.base);
    }

    std::string uri_;
    gfs_rpc_server *server_ = nullptr;
    std::mutex mutex_;
    std::map<std::string, uint64_t> ids_;
    std::map<uint64_t, std::string> told_, zones_;
    std::vector<Listed> listed_;
};

struct Node {
    gfs_metrics *metrics = gfs_metrics_new();
    gfs_worker *worker = nullptr;
    uint64_t id = 0;
    std::unique_ptr<Link> link;

    ~Node()
    {
        gfs_worker_stop(worker);
        gfs_metrics_free(metrics);
    }
    int64_t Counter(const char *name) const
    {
        return gfs_metric_value(gfs_metrics_get(metrics, GFS_METRIC_COUNTER, name, "", ""));
    }
    int64_t FromOrigin() const
    {
        return Counter("goosefs_worker_ufs_read_bytes_total");
    }
    int64_t Damaged() const
    {
        return Counter("goosefs_worker_peer_checksum_errors_total");
    }
    // Headers and proofs are less than a MiB.
    uint64_t SentMiB() const
    {
        return link->sent / kMiB;
    }
};

// Four workers, of which the master lists none yet.
class FanOutUnlisted : public testing::Test
{
  protected:
    void SetUp() override
    {
        std::minstd_rand random(std::random_device{}());

        content_.resize(kBlock);
        for (char &byte : content_) {
            byte = static_cast<char>(random());
        }
        std::filesystem::create_directories(dir_.path() + "/origin");
        std::ofstream(dir_.path() + "/origin/file", std::ios::binary) << content_;
        for (size_t i = 0; i < kWorkers; i++) {
            ASSERT_NO_FATAL_FAILURE(Start("w" + std::to_string(i)));
        }
        std::sort(nodes_.begin(), nodes_.end(), [](const auto &a, const auto &b) {
            return gfs_placement_weight(a->id, kInode, 0) > gfs_placement_weight(b->id, kInode, 0);
        });
    }

    void TearDown() override
    {
        for (const auto &node : nodes_) {
            node->link.reset();
        }
    }

    void Start(const std::string &name)
    {
        auto node = std::make_unique<Node>();
        gfs_worker_config c = {};
        gfs_err err = GFS_ERR_INIT;

        snprintf(c.hostname, sizeof(c.hostname), "%s", name.c_str());
        snprintf(c.bind_host, sizeof(c.bind_host), "127.0.0.1");
        snprintf(c.masters[c.n_masters++], sizeof(c.masters[0]), "127.0.0.1:%u", master_.port);
        snprintf(c.local_roots, sizeof(c.local_roots), "%s", dir_.path().c_str());
        snprintf(c.data_folder, sizeof(c.data_folder), "cache");
        c.web_port = -1;
        c.n_tiers = 1;
        snprintf(c.tiers[0].alias, sizeof(c.tiers[0].alias), "HDD");
        snprintf(c.tiers[0].path, sizeof(c.tiers[0].path), "%s/%s", dir_.path().c_str(),
                 name.c_str());
        c.tiers[0].quota = uint64_t{4} * kBlock;
        c.tiers[0].high = 0.8;
        c.tiers[0].low = 0.7;
        c.block_size = kBlock;
        c.fetch_threads = 4;
        c.send_threads = 2;
        c.connections_max = 100;
        c.read_through_max = uint64_t{4} * kBlock;
        c.heartbeat_ns = 50 * GFS_NS_PER_MS;
        c.drain_ns = GFS_NS_PER_S;
        ASSERT_EQ(0, gfs_worker_start(&c, nullptr, node->metrics, &node->worker, &err)) << err.text;
        ASSERT_TRUE(Eventually([&] { return (node->id = master_.IdOf(name)) != 0; }));
        node->link = std::make_unique<Link>(gfs_worker_data_port(node->worker));
        nodes_.push_back(std::move(node));
    }

    void List()
    {
        std::vector<ListingMaster::Listed> listed;

        listed.reserve(nodes_.size());
        for (const auto &node : nodes_) {
            listed.push_back({node->id, "127.0.0.1:" + std::to_string(node->link->port())});
        }
        master_.List(listed);
        for (const auto &node : nodes_) {
            AwaitList(*node);
        }
    }

    // A worker gives its master only a moment for the list. This missing file has the worker as its home, so no link is used.
    void AwaitList(const Node &node) const
    {
        DataClient client(gfs_worker_data_port(node.worker));
        DataClient::Target t = Whole();
        const auto outranks = [&](const auto &other) {
            return gfs_placement_weight(other->id, t.inode_id, 0) >
                   gfs_placement_weight(node.id, t.inode_id, 0);
        };

        t.path = "missing";
        for (t.inode_id = kInode + 1; std::any_of(nodes_.begin(), nodes_.end(), outranks);) {
            t.inode_id++;
        }
        ASSERT_TRUE(Eventually(
            [&] { return client.Call(GFS_DATA_READ, 1, t).header.status == GFS_ECHANGED; }));
    }

    // The home worker is node 0.
    Node &node(size_t i)
    {
        return *nodes_[i];
    }

    DataClient::Target Whole(uint16_t flags = GFS_DATA_KEEP) const
    {
        DataClient::Target t;

        t.inode_id = kInode;
        t.file_length = content_.size();
        t.length = static_cast<uint32_t>(content_.size());
        t.path = "file";
        t.version = "";
        t.flags = flags;
        return t;
    }

    // A client on the node asks for the whole file.
    std::unique_ptr<DataClient> Begin(size_t i, uint16_t flags = GFS_DATA_KEEP)
    {
        auto client = std::make_unique<DataClient>(gfs_worker_data_port(node(i).worker));

        EXPECT_TRUE(client->Request(GFS_DATA_READ, 1, Whole(flags)));
        return client;
    }

    std::string End(const std::unique_ptr<DataClient> &client) const
    {
        const DataClient::Answer answer = client->Receive();

        return !answer.ok                  ? "no answer"
               : answer.header.status != 0 ? gfs_err_name(answer.header.status)
               : answer.body == content_   ? "right"
                                           : "wrong bytes";
    }

    std::string Read(size_t i, uint16_t flags = GFS_DATA_KEEP)
    {
        return End(Begin(i, flags));
    }

    int64_t FromOrigin() const
    {
        int64_t bytes = 0;

        for (const auto &node : nodes_) {
            bytes += node->FromOrigin();
        }
        return bytes;
    }

    TempDir dir_{TempDir::Memory()};
    std::string content_;
    ListingMaster master_{"file://" + dir_.path() + "/origin"};
    std::vector<std::unique_ptr<Node>> nodes_;
};

class FanOut : public FanOutUnlisted
{
  protected:
    void SetUp() override
    {
        ASSERT_NO_FATAL_FAILURE(FanOutUnlisted::SetUp());
        List();
    }
};

TEST_F(FanOut, TheOriginAndEachWorkerSendABlockOnce)
{
    for (size_t i = 1; i < kWorkers; i++) {
        ASSERT_EQ(Read(i), "right") << i;
    }
    for (size_t i = 1; i < kWorkers; i++) {
        EXPECT_EQ(Read(i, GFS_DATA_KEEP | GFS_DATA_HERE), "right") << i;
    }
    EXPECT_EQ(node(0).FromOrigin(), kBlock);
    EXPECT_EQ(FromOrigin(), kBlock);
    for (size_t i = 0; i < kWorkers; i++) {
        EXPECT_EQ(node(i).SentMiB(), i + 1 < kWorkers ? 2U : 0U) << i;
    }
}

TEST_F(FanOut, ABlockEntersAZoneOnce)
{
    for (size_t i = 0; i < kWorkers; i++) {
        ASSERT_TRUE(master_.TellZone(node(i).id, i % 2 == 0 ? "east" : "west"));
    }
    for (size_t i = 1; i < kWorkers; i++) {
        ASSERT_EQ(Read(i), "right") << i;
    }
    EXPECT_EQ(node(0).SentMiB(), 4U) << "to 1 in the other zone, and to 2 in its own";
    EXPECT_EQ(node(1).SentMiB(), 2U) << "to 3";
    EXPECT_EQ(node(2).SentMiB(), 0U);
}

TEST_F(FanOut, AWorkerPassesOnABlockThatIsStillArriving)
{
    node(0).link->hold_from = kMiB + kMiB / 2;

    const auto first = Begin(1);
    ASSERT_TRUE(Eventually([&] { return node(0).SentMiB() == 1; }));
    const auto second = Begin(2);
    ASSERT_TRUE(Eventually([&] { return node(1).SentMiB() == 1; }));
    const auto third = Begin(3);
    ASSERT_TRUE(Eventually([&] { return node(2).SentMiB() == 1; }));

    node(0).link->hold_from = Link::kNever;
    EXPECT_EQ(End(first), "right");
    EXPECT_EQ(End(second), "right");
    EXPECT_EQ(End(third), "right");
    EXPECT_EQ(node(0).SentMiB(), 2U);
}

TEST_F(FanOut, WhenAWorkerInTheMiddleDiesTheOneBeforeItSendsTheRest)
{
    ASSERT_EQ(Read(1), "right");
    ASSERT_EQ(Read(2), "right");
    node(2).link->hold_from = kMiB + kMiB / 2;

    const auto last = Begin(3);
    ASSERT_TRUE(Eventually([&] { return node(2).link->sent == kMiB + kMiB / 2; }));
    node(2).link->cut = true;
    EXPECT_EQ(End(last), "right");
    EXPECT_EQ(node(1).SentMiB(), 2U) << "one block, and less than half of one";
    EXPECT_EQ(node(0).SentMiB(), 2U);
    EXPECT_EQ(FromOrigin(), kBlock);
}

TEST_F(FanOut, ASourceThatHangsIsPassedOver)
{
    ASSERT_EQ(Read(1), "right");
    node(1).link->hold_from = 0;
    EXPECT_EQ(Read(2), "right");
    EXPECT_EQ(node(0).SentMiB(), 4U);
    EXPECT_EQ(FromOrigin(), kBlock);
}

TEST_F(FanOut, DamagedBytesOfASourceReachNoClient)
{
    ASSERT_EQ(Read(1), "right");
    node(1).link->flip_at = 1000;

    // This read needs only the first piece, which arrives long before the checksum is known to be wrong.
    DataClient client(gfs_worker_data_port(node(2).worker));
    DataClient::Target head = Whole();

    head.length = 4096;
    EXPECT_TRUE(client.Call(GFS_DATA_READ, 1, head).body == content_.substr(0, head.length));
    EXPECT_EQ(node(2).Damaged(), 1);
    EXPECT_EQ(Read(2, GFS_DATA_KEEP | GFS_DATA_HERE), "right");
    EXPECT_EQ(Read(3), "right");
    EXPECT_EQ(node(3).Damaged(), 0);
}

TEST_F(FanOut, DamagedBytesOfTheHomeWorkerAreNotKept)
{
    node(0).link->flip_at = kMiB / 2 + 1000;
    EXPECT_EQ(Read(1), "right");
    EXPECT_EQ(node(1).Damaged(), 1);
    EXPECT_EQ(Read(1, GFS_DATA_HERE), "right");
}

TEST_F(FanOut, WithoutTheHomeWorkerTheNextOneReadsTheOriginForAll)
{
    node(0).link->cut = true;
    EXPECT_EQ(Read(3), "right");
    EXPECT_EQ(Read(2), "right");
    EXPECT_EQ(Read(1), "right");
    EXPECT_EQ(node(1).FromOrigin(), kBlock);
    EXPECT_EQ(FromOrigin(), kBlock);
}

TEST_F(FanOut, AWorkerThatFindsItselfTheHomeReadsTheOrigin)
{
    EXPECT_EQ(Read(0), "right");
    EXPECT_EQ(Read(1), "right");
    EXPECT_EQ(FromOrigin(), kBlock);
}

TEST_F(FanOutUnlisted, AMasterThatKnowsNoWorkersMakesNoWorkerAHome)
{
    EXPECT_EQ(Read(1), "UNAVAIL");
    EXPECT_EQ(FromOrigin(), 0);
}

TEST_F(FanOut, TheHomeWorkersErrorReachesTheClient)
{
    std::filesystem::remove(dir_.path() + "/origin/file");
    EXPECT_EQ(Read(1), "CHANGED");
}

TEST_F(FanOut, ASmallFileIsCopiedFromItsHomeWorker)
{
    content_.resize(1000);
    std::filesystem::resize_file(dir_.path() + "/origin/file", content_.size());
    EXPECT_EQ(Read(1), "right");
    EXPECT_EQ(Read(2), "right");
    EXPECT_EQ(Read(2, GFS_DATA_KEEP | GFS_DATA_HERE), "right");
    EXPECT_EQ(node(1).link->sent, 0U);
    EXPECT_EQ(FromOrigin(), 1000);
}

TEST_F(FanOut, SourcesNeedATicket)
{
    DataClient client(gfs_worker_data_port(node(0).worker));
    DataClient::Target forged = Whole(0);

    forged.key.key[0] ^= 1;
    ASSERT_TRUE(client.Send(
        DataClient::Frame(GFS_DATA_SOURCES, 1, DataClient::Body(forged) + std::string(8, '\1'))));
    EXPECT_EQ(client.Receive().header.status, GFS_EUNAUTH);
    ASSERT_TRUE(client.Request(GFS_DATA_SOURCES, 2, Whole(0))); // without the caller's id
    EXPECT_TRUE(client.Closed());
    EXPECT_EQ(FromOrigin(), 0);
}

} // namespace
