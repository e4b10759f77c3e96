// A whole worker, and two in one process: a fake master, a local directory as origin, real sockets.
#ifndef GFS_TEST_WORKER_WORKER_FIXTURE_H
#define GFS_TEST_WORKER_WORKER_FIXTURE_H

#include <condition_variable>
#include <filesystem>
#include <fstream>
#include <map>
#include <mutex>
#include <string>
#include <vector>

#include <sys/mman.h>

#include <gtest/gtest.h>

#include <gfs/base/clock.h>
#include <gfs/base/log.h>
#include <gfs/rpc/server.h>
#include <gfs/worker/worker.h>

#include <goosefs_master.pb-c.h>

#include "../ufs/fake_server.h"
#include "data_client.h"
#include "support/certificates.h"
#include "support/eventually.h"
#include "support/temp_dir.h"

// Answers heartbeats with a mount table, remembers what was said.
class FakeMaster
{
  public:
    explicit FakeMaster(const gfs_rpc_server_opts &opts = {})
    {
        gfs_err err = GFS_ERR_INIT;
        const gfs_rpc_method methods[] = {
            {"Heartbeat", OnHeartbeat}, {"PinVersion", OnPin}, {nullptr, nullptr}};

        EXPECT_EQ(0, gfs_rpc_server_new(&opts, &server_, &err)) << err.text;
        EXPECT_EQ(0, gfs_rpc_server_listen(server_, "127.0.0.1:0", nullptr, 0, &port_, &err))
            << err.text;
        EXPECT_EQ(0, gfs_rpc_server_add_service(server_, &goosefs__v1__worker_master__descriptor,
                                                methods, this, &err))
            << err.text;
        EXPECT_EQ(0, gfs_rpc_server_start(server_, &err)) << err.text;
    }

    ~FakeMaster()
    {
        gfs_rpc_server_free(server_);
    }

    std::string Address() const
    {
        return "127.0.0.1:" + std::to_string(port_);
    }

    void Mount(uint32_t mount_id, const std::string &uri)
    {
        std::lock_guard<std::mutex> guard(mutex_);

        mounts_[mount_id] = uri;
        next_mount_ = std::max(next_mount_, mount_id + 1);
        epoch_++;
    }

    // For all mounts.
    void Property(const std::string &name, const std::string &value)
    {
        property_ = {name, value};
    }

    void Unmount(uint32_t mount_id)
    {
        std::lock_guard<std::mutex> guard(mutex_);

        mounts_.erase(mount_id);
        epoch_++;
    }

    void Free(uint64_t inode)
    {
        std::lock_guard<std::mutex> guard(mutex_);

        free_.push_back(inode);
    }

    void Forget()
    {
        std::lock_guard<std::mutex> guard(mutex_);

        resend_ = true;
        cached.clear();
    }

    template <typename Predicate> void Wait(Predicate predicate)
    {
        std::unique_lock<std::mutex> lock(mutex_);

        changed_.wait(lock, predicate);
    }

    // Under the mutex: in predicates.
    int beats = 0;
    std::vector<uint64_t> sequences;
    std::string host;
    std::string data_address;
    std::string local_socket;
    uint32_t web_port = 0;
    uint64_t id = 0;
    bool leaving = false;
    uint64_t capacity = 0;
    std::map<uint64_t, uint64_t> cached;
    std::string failing; // what the first mount says whose origin can't be read

    std::map<uint64_t, std::string> pinned; // by version id
    bool leads = true;
    std::string leader; // whom it names when it does not lead
    int asked = 0;      // for versions

  private:
    static void OnPin(gfs_rpc_call *call, const ProtobufCMessage *message, void *user)
    {
        auto *m = static_cast<FakeMaster *>(user);
        auto *q = reinterpret_cast<const Goosefs__V1__PinVersionRequest *>(message);
        Goosefs__V1__PinVersionResponse response = GOOSEFS__V1__PIN_VERSION_RESPONSE__INIT;
        std::vector<char *> versions;
        std::lock_guard<std::mutex> guard(m->mutex_);

        m->asked++;
        if (!m->leads) {
            if (!m->leader.empty()) {
                EXPECT_EQ(gfs_rpc_call_set_leader(call, m->leader.c_str()), 0);
            }
            gfs_rpc_fail(call, GFS_ENOTLEADER, nullptr);
            return;
        }
        for (size_t i = 0; i < q->n_pins; i++) {
            auto at = m->pinned.emplace(q->pins[i]->version_id, q->pins[i]->version).first;

            versions.push_back(&at->second[0]);
        }
        response.n_versions = versions.size();
        response.versions = versions.data();
        gfs_rpc_reply(call, &response.base);
        m->changed_.notify_all();
    }

    static void OnHeartbeat(gfs_rpc_call *call, const ProtobufCMessage *message, void *user)
    {
        auto *m = static_cast<FakeMaster *>(user);
        auto *q = reinterpret_cast<const Goosefs__V1__WorkerHeartbeatRequest *>(message);
        Goosefs__V1__WorkerHeartbeatResponse response =
            GOOSEFS__V1__WORKER_HEARTBEAT_RESPONSE__INIT;
        std::vector<Goosefs__V1__MountInfo> infos;
        std::vector<Goosefs__V1__MountInfo *> pointers;
        std::vector<Goosefs__V1__FreeFile> files;
        std::vector<Goosefs__V1__FreeFile *> file_pointers;
        Goosefs__V1__KeyValue property = GOOSEFS__V1__KEY_VALUE__INIT;
        Goosefs__V1__KeyValue *properties[] = {&property};
        std::lock_guard<std::mutex> guard(m->mutex_);

        m->Take(q);
        property.key = &m->property_.first[0];
        property.value = &m->property_.second[0];
        gfs_ticket_key signing = DataClient::Key();
        Goosefs__V1__TicketKey key = GOOSEFS__V1__TICKET_KEY__INIT;
        Goosefs__V1__TicketKey *keys[] = {&key};

        key.number = signing.number;
        key.key = {sizeof(signing.key), signing.key};
        response.n_ticket_keys = 1;
        response.ticket_keys = keys;
        response.mounts_epoch = m->epoch_;
        response.next_mount_id = m->next_mount_;
        response.resend_all = m->resend_;
        m->resend_ = false;
        if (q->mounts_epoch < m->epoch_) {
            response.mounts_changed = true;
            for (auto &mount : m->mounts_) {
                Goosefs__V1__MountInfo info = GOOSEFS__V1__MOUNT_INFO__INIT;

                info.id = mount.first;
                info.ufs_uri = &mount.second[0];
                if (!m->property_.first.empty()) {
                    info.n_properties = 1;
                    info.properties = properties;
                }
                infos.push_back(info);
            }
            for (auto &info : infos) {
                pointers.push_back(&info);
            }
            response.n_mounts = pointers.size();
            response.mounts = pointers.data();
        }
        for (uint64_t inode : m->free_) {
            Goosefs__V1__FreeFile f = GOOSEFS__V1__FREE_FILE__INIT;

            f.inode_id = inode;
            files.push_back(f);
        }
        m->free_.clear();
        for (auto &f : files) {
            file_pointers.push_back(&f);
        }
        response.n_free = file_pointers.size();
        response.free = file_pointers.data();
        gfs_rpc_reply(call, &response.base);
        m->changed_.notify_all();
    }

    void Take(const Goosefs__V1__WorkerHeartbeatRequest *q)
    {
        beats++;
        sequences.push_back(q->sequence);
        host = q->worker->host;
        data_address = q->worker->data_address;
        local_socket = q->worker->local_socket;
        web_port = q->worker->web_port;
        id = q->worker->id;
        leaving = q->worker->leaving;
        capacity = q->worker->n_tiers > 0 ? q->worker->tiers[0]->capacity : 0;
        failing = q->worker->n_failing_mounts > 0 ? q->worker->failing_mounts[0]->error : "";
        for (size_t i = 0; i < q->n_cached; i++) {
            cached[q->cached[i]->inode_id] = q->cached[i]->bytes;
        }
    }

    gfs_rpc_server *server_ = nullptr;
    uint16_t port_ = 0;
    std::mutex mutex_;
    std::condition_variable changed_;
    std::map<uint32_t, std::string> mounts_;
    std::pair<std::string, std::string> property_;
    std::vector<uint64_t> free_;
    uint32_t next_mount_ = 1;
    uint64_t epoch_ = 1;
    bool resend_ = false;
};

class Worker : public testing::Test
{
  protected:
    void SetUp() override
    {
        std::filesystem::create_directories(dir_ + "/origin/sub");
        for (int i = 0; i < 300000; i++) {
            content_ += static_cast<char>(i * 7 + i / 100);
        }
        std::ofstream(dir_ + "/origin/sub/file", std::ios::binary) << content_;
        metrics_ = gfs_metrics_new();
    }

    void TearDown() override
    {
        for (gfs_worker *w : workers_) {
            gfs_worker_stop(w);
        }
        gfs_metrics_free(metrics_);
    }

    gfs_worker *Start(const std::string &name, const std::vector<std::string> &masters,
                      const std::string &second_directory = "")
    {
        gfs_worker_config c = {};
        gfs_worker *w = nullptr;
        gfs_err err = GFS_ERR_INIT;

        snprintf(c.hostname, sizeof(c.hostname), "%s", name.c_str());
        snprintf(c.bind_host, sizeof(c.bind_host), "%s", bind_host_.c_str());
        snprintf(c.web_bind_host, sizeof(c.web_bind_host), "%s", bind_host_.c_str());
        for (const std::string &m : masters) {
            snprintf(c.masters[c.n_masters], sizeof(c.masters[0]), "%s", m.c_str());
            c.n_masters++;
        }
        snprintf(c.tls_dir, sizeof(c.tls_dir), "%s", tls_dir_.c_str());
        snprintf(c.local_roots, sizeof(c.local_roots), "%s", dir_.c_str());
        c.n_tiers = 1;
        snprintf(c.tiers[0].alias, sizeof(c.tiers[0].alias), "HDD");
        snprintf(c.tiers[0].path, sizeof(c.tiers[0].path), "%s/%s", dir_.c_str(), name.c_str());
        c.tiers[0].quota = 10 << 20;
        c.tiers[0].high = 0.8;
        c.tiers[0].low = 0.7;
        if (!second_directory.empty()) {
            c.tiers[c.n_tiers++] = c.tiers[0];
            snprintf(c.tiers[1].path, sizeof(c.tiers[1].path), "%s/%s", dir_.c_str(),
                     second_directory.c_str());
        }
        snprintf(c.data_folder, sizeof(c.data_folder), "goosefsworker");
        c.block_size = 65536;
        c.fetch_threads = 4;
        c.readahead_blocks = 2;
        c.send_threads = 2;
        c.connections_max = 100;
        c.read_through_max = 1 << 20;
        c.heartbeat_ns = 20 * GFS_NS_PER_MS;
        c.drain_ns = 5 * GFS_NS_PER_S;
        EXPECT_EQ(0, gfs_worker_start(&c, nullptr, metrics_, &w, &err)) << err.text;
        workers_.push_back(w);
        if (masters[0] != "127.0.0.1:1") {
            WaitForKeys(w);
        }
        return w;
    }

    // A client asks again until the first heartbeat has brought the keys for tickets.
    void WaitForKeys(gfs_worker *w)
    {
        DataClient c(gfs_worker_data_port(w));

        ASSERT_TRUE(c.StartTls(tls_dir_));
        while (c.Call(GFS_DATA_READ, 1, Target(content_.size(), 1)).header.status != GFS_ERANGE) {
        }
    }

    void Stop(gfs_worker *w)
    {
        gfs_worker_stop(w);
        workers_.erase(std::find(workers_.begin(), workers_.end(), w));
    }

    DataClient::Target Target(uint64_t offset, uint32_t length, uint32_t mount = 5)
    {
        DataClient::Target t;

        t.inode_id = 77;
        t.file_length = content_.size();
        t.offset = offset;
        t.length = length;
        t.mount_id = mount;
        t.path = "sub/file";
        t.version = "";
        return t;
    }

    std::string Origin() const
    {
        return "file://" + dir_ + "/origin";
    }

    TempDir temp_{TempDir::Memory()}; // the index is synced at each write
    std::string dir_ = temp_.path();
    std::string content_;
    std::string tls_dir_;
    std::string bind_host_ = "127.0.0.1";
    gfs_metrics *metrics_ = nullptr;
    std::vector<gfs_worker *> workers_;
};

#endif
