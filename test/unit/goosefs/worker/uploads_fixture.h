// A whole worker, and a master that asks it to put written files to their origin, and to drop them.
#ifndef GFS_TEST_WORKER_UPLOADS_FIXTURE_H
#define GFS_TEST_WORKER_UPLOADS_FIXTURE_H

#include <algorithm>
#include <array>
#include <filesystem>
#include <fstream>
#include <map>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include <gfs/base/clock.h>
#include <gfs/rpc/server.h>
#include <gfs/ticket/label.h>
#include <gfs/worker/worker.h>

#include <goosefs_master.pb-c.h>

#include "../ufs/fake_server.h"
#include "data_client.h"
#include "support/eventually.h"
#include "support/temp_dir.h"

constexpr uint32_t kMount = 5;

struct Task {
    uint64_t inode, writer, mark, length;
    std::string path, expected;
    uint64_t version = 0;
};

struct End {
    int error;
    std::string version, text;
};

// Tells its tasks again with each beat, until their end is reported.
class Master
{
  public:
    explicit Master(std::string uri) : uri_(std::move(uri))
    {
        const gfs_rpc_server_opts opts = {};
        const gfs_rpc_method methods[] = {{"Heartbeat", OnHeartbeat},
                                          {"ReportUpload", OnReport},
                                          {"FindCached", OnFind},
                                          {nullptr, nullptr}};

        EXPECT_EQ(0, gfs_rpc_server_new(&opts, &server_, nullptr));
        EXPECT_EQ(0, gfs_rpc_server_listen(server_, "127.0.0.1:0", nullptr, 0, &port, nullptr));
        EXPECT_EQ(0, gfs_rpc_server_add_service(server_, &goosefs__v1__worker_master__descriptor,
                                                methods, this, nullptr));
        EXPECT_EQ(0, gfs_rpc_server_start(server_, nullptr));
    }
    ~Master()
    {
        gfs_rpc_server_free(server_);
    }
    void Ask(const Task &task)
    {
        std::lock_guard<std::mutex> guard(mutex_);
        tasks_.push_back(task);
    }
    // `inode` 0: as an older master does it.
    void Drop(uint64_t writer, uint64_t inode = 0)
    {
        std::lock_guard<std::mutex> guard(mutex_);
        drop_ = writer;
        drop_inode_ = inode != 0 ? inode : writer + 1000;
    }
    // The origin has it. Returns when "w" has heard of that: its next beat but one comes after the answer.
    void Keep(uint64_t writer)
    {
        std::unique_lock<std::mutex> lock(mutex_);
        keep_.push_back(writer);
        const int before = beats_;
        lock.unlock();
        EXPECT_TRUE(Eventually([&] {
            std::lock_guard<std::mutex> guard(mutex_);
            return beats_ >= before + 2;
        }));
    }
    // Whom it names when a worker asks who has a file.
    void Found(const std::string &address, const DataClient::Target &target)
    {
        std::lock_guard<std::mutex> guard(mutex_);
        found_ = address;
        found_ticket_ = DataClient::Body(target).substr(sizeof(gfs_data_target));
    }
    uint64_t Cached(uint64_t inode)
    {
        std::lock_guard<std::mutex> guard(mutex_);
        return cached_.count(inode) != 0 ? cached_[inode] : 0;
    }
    // The file is closed, and has this length.
    void Cut(uint64_t writer, uint64_t length)
    {
        std::lock_guard<std::mutex> guard(mutex_);
        goosefs__v1__written_file__init(&cut_);
        cut_.inode_id = writer + 1000;
        cut_.writer = writer;
        cut_.length = length;
    }
    uint64_t Length(uint64_t writer)
    {
        std::lock_guard<std::mutex> guard(mutex_);
        return written_.count(writer) != 0 ? written_[writer] : 0;
    }
    bool IsDamaged(uint64_t writer)
    {
        const std::lock_guard<std::mutex> lock(mutex_);
        return damaged_.count(writer) != 0;
    }
    bool Has(uint64_t writer)
    {
        std::lock_guard<std::mutex> guard(mutex_);
        return written_.count(writer) != 0;
    }
    End Wait(uint64_t mark)
    {
        End end{1, "", ""};
        EXPECT_TRUE(Eventually([&] {
            std::lock_guard<std::mutex> guard(mutex_);
            auto at = ends_.find(mark);
            end = at == ends_.end() ? end : at->second;
            return at != ends_.end();
        }));
        return end;
    }
    // Uploads that it had not heard the end of when the worker said that it leaves; -1: it did not say so.
    int OpenWhenLeft()
    {
        std::lock_guard<std::mutex> guard(mutex_);
        return open_when_left_;
    }
    // Whom it names is expected to be another worker than the one that answers at its address.
    void NameAnother()
    {
        std::lock_guard<std::mutex> guard(mutex_);
        another_ = 1;
    }
    // The worker "w2" is to have a file that another one has.
    void Copy(uint64_t writer, uint64_t length, const std::string &address,
              const std::string &other = "")
    {
        std::lock_guard<std::mutex> guard(mutex_);
        copy_ = {writer, length, address, other};
        copied_ = 1;
    }
    int WaitForCopy()
    {
        EXPECT_TRUE(Eventually([&] {
            std::lock_guard<std::mutex> guard(mutex_);
            return copied_ <= 0;
        }));
        std::lock_guard<std::mutex> guard(mutex_);
        return copied_;
    }
    void Orphan(uint64_t writer)
    {
        std::lock_guard<std::mutex> guard(mutex_);
        orphan_ = writer;
    }
    void Release(uint64_t writer)
    {
        std::lock_guard<std::mutex> guard(mutex_);
        release_ = writer;
    }
    bool IsOrphan(uint64_t writer)
    {
        std::lock_guard<std::mutex> guard(mutex_);
        return orphan_heard_ == writer;
    }
    // From now on it is a leader that labels files. Returns when the worker `host` has reported the label.
    void Label(const std::string &host, uint64_t writer, uint32_t flags, uint64_t length = 0)
    {
        gfs_label label = {};
        label.time_ms = 1;
        label.flags = GFS_LABEL_CURRENT | flags;
        label.length = length;
        std::unique_lock<std::mutex> lock(mutex_);
        gfs_label_encode(&label, label_.data());
        label_host_ = host;
        label_writer_ = writer;
        lock.unlock();
        EXPECT_TRUE(Eventually([&] {
            std::lock_guard<std::mutex> guard(mutex_);
            return label_writer_ == 0;
        }));
    }
    uint16_t port = 0;
    std::string endpoint; // of a bucket

  private:
    static void OnReport(gfs_rpc_call *call, const ProtobufCMessage *message, void *user)
    {
        auto *m = static_cast<Master *>(user);
        auto *q = reinterpret_cast<const Goosefs__V1__ReportUploadRequest *>(message);
        Goosefs__V1__ReportUploadResponse response = GOOSEFS__V1__REPORT_UPLOAD_RESPONSE__INIT;
        std::lock_guard<std::mutex> guard(m->mutex_);

        if (q->copied != 0) {
            // A heartbeat's answer that crosses the report makes the worker repeat the task.
            if (q->copied == m->copy_.writer) {
                m->copied_ = q->error;
                m->reported_.insert(q->copied);
                m->copy_.writer = 0;
            }
            EXPECT_EQ(m->reported_.count(q->copied), 1u) << "a copy that was never asked for";
            gfs_rpc_reply(call, &response.base);
            return;
        }
        m->ends_[q->mark] = {q->error, q->version, q->text};
        for (size_t i = 0; i < m->tasks_.size(); i++) {
            if (m->tasks_[i].mark == q->mark) {
                m->tasks_.erase(m->tasks_.begin() + static_cast<long>(i));
                break;
            }
        }
        gfs_rpc_reply(call, &response.base);
    }
    static void OnFind(gfs_rpc_call *call, const ProtobufCMessage *, void *user)
    {
        auto *m = static_cast<Master *>(user);
        Goosefs__V1__FindCachedResponse response = GOOSEFS__V1__FIND_CACHED_RESPONSE__INIT;
        std::lock_guard<std::mutex> guard(m->mutex_);

        response.address = &m->found_[0];
        response.worker = m->id_ + m->another_;
        response.ticket.len = m->found_ticket_.size();
        response.ticket.data = reinterpret_cast<uint8_t *>(&m->found_ticket_[0]);
        gfs_rpc_reply(call, &response.base);
    }
    static void OnHeartbeat(gfs_rpc_call *call, const ProtobufCMessage *message, void *user)
    {
        auto *m = static_cast<Master *>(user);
        auto *q = reinterpret_cast<const Goosefs__V1__WorkerHeartbeatRequest *>(message);
        Goosefs__V1__WorkerHeartbeatResponse response =
            GOOSEFS__V1__WORKER_HEARTBEAT_RESPONSE__INIT;
        Goosefs__V1__MountInfo mount = GOOSEFS__V1__MOUNT_INFO__INIT, *mounts[] = {&mount};
        Goosefs__V1__TicketKey key = GOOSEFS__V1__TICKET_KEY__INIT, *keys[] = {&key};
        gfs_ticket_key signing = DataClient::Key();
        std::lock_guard<std::mutex> guard(m->mutex_);
        std::vector<Goosefs__V1__UploadTask> tasks(m->tasks_.size());
        std::vector<Goosefs__V1__UploadTask *> list;
        char write_id[] = "0000000000000001-0000000000000001";

        m->id_ = std::string(q->worker->host) == "w" ? q->worker->id : m->id_;
        m->ids_[strrchr(q->worker->data_address, ':')] = q->worker->id;
        if (q->worker->leaving && m->open_when_left_ < 0) {
            m->open_when_left_ = static_cast<int>(m->tasks_.size());
        }
        m->written_.clear();
        m->damaged_.clear();
        for (size_t i = 0; i < q->n_written; i++) {
            m->written_[q->written[i]->writer] = q->written[i]->length;
            if (q->written[i]->damaged) {
                m->damaged_.insert(q->written[i]->writer);
            }
            m->orphan_heard_ =
                *q->written[i]->path != '\0' ? q->written[i]->writer : m->orphan_heard_;
        }
        for (size_t i = 0; i < q->n_cached; i++) {
            m->cached_[q->cached[i]->inode_id] = q->cached[i]->bytes;
        }
        for (size_t i = 0; i < tasks.size(); i++) {
            goosefs__v1__upload_task__init(&tasks[i]);
            tasks[i].inode_id = m->tasks_[i].inode;
            tasks[i].writer = m->tasks_[i].writer;
            tasks[i].mark = m->tasks_[i].mark;
            tasks[i].length = m->tasks_[i].length;
            tasks[i].version_id = m->tasks_[i].version;
            tasks[i].mount_id = kMount;
            tasks[i].id = write_id;
            tasks[i].path = &m->tasks_[i].path[0];
            tasks[i].expected = &m->tasks_[i].expected[0];
            list.push_back(&tasks[i]);
        }
        key.number = signing.number;
        key.key = {sizeof(signing.key), signing.key};
        mount.id = kMount;
        mount.ufs_uri = &m->uri_[0];
        char names[3][32] = {"goosefs.underfs.s3.endpoint", "fs.s3a.access.key",
                             "fs.s3a.secret.key"};
        char id[] = "id";
        Goosefs__V1__KeyValue pairs[3], *properties[3];
        for (int i = 0; i < 3; i++) {
            goosefs__v1__key_value__init(&pairs[i]);
            pairs[i].key = names[i];
            pairs[i].value = i == 0 ? &m->endpoint[0] : id;
            properties[i] = &pairs[i];
        }
        mount.n_properties = m->endpoint.empty() ? 0 : 3;
        mount.properties = properties;
        response.n_ticket_keys = 1;
        response.ticket_keys = keys;
        response.mounts_epoch = 1;
        uint64_t orphan_inode = m->orphan_ + 1000, release_inode = m->release_ + 1000;
        response.n_orphan_written = response.n_orphan_inodes = m->orphan_ != 0 ? 1 : 0;
        response.orphan_inodes = &orphan_inode;
        response.orphan_written = &m->orphan_;
        response.n_release_written = response.n_release_inodes = m->release_ != 0 ? 1 : 0;
        response.release_inodes = &release_inode;
        response.release_written = &m->release_;
        response.next_mount_id = kMount + 1;
        response.mounts_changed = q->mounts_epoch == 0;
        response.n_mounts = response.mounts_changed ? 1 : 0;
        response.mounts = mounts;
        response.n_uploads = std::string(q->worker->host) == "w" ? list.size() : 0;
        response.uploads = list.data();
        Goosefs__V1__CopyTask copy = GOOSEFS__V1__COPY_TASK__INIT, *copies[] = {&copy};
        const gfs_write_ticket read = {
            m->copy_.writer + 1000, m->copy_.writer, 0, 0, kMount, "x", nullptr};
        uint8_t ticket[GFS_TICKET_MAX];
        char path[] = "x";
        copy.ticket.len =
            static_cast<size_t>(gfs_write_ticket_sign(&signing, &read, ticket, sizeof(ticket)));
        copy.ticket.data = ticket;
        copy.inode_id = m->copy_.writer + 1000;
        copy.writer = m->copy_.writer;
        copy.length = m->copy_.length;
        copy.mount_id = kMount;
        copy.path = path;
        copy.address = &m->copy_.address[0];
        copy.other_address = m->copy_.other.data();
        copy.worker = m->id_ + m->another_;
        copy.other_worker = m->copy_.other.empty() ? 0 : m->ids_[strrchr(copy.other_address, ':')];
        response.n_copies = m->copy_.writer != 0 && std::string(q->worker->host) == "w2" ? 1 : 0;
        response.copies = copies;
        response.n_drop_written = m->drop_ != 0 ? 1 : 0;
        response.drop_written = &m->drop_;
        response.n_drop_inodes = m->drop_inode_ != 0 ? 1 : 0;
        response.drop_inodes = &m->drop_inode_;
        std::vector<uint64_t> keep_inodes;
        for (const uint64_t writer : m->keep_) {
            keep_inodes.push_back(writer + 1000);
        }
        response.keep_inodes = keep_inodes.data();
        response.n_keep_written = response.n_keep_inodes = m->keep_.size();
        response.keep_written = m->keep_.data();
        m->beats_ += std::string(q->worker->host) == "w" ? 1 : 0;
        Goosefs__V1__WrittenFile *cuts[] = {&m->cut_};
        response.n_cuts = m->cut_.writer != 0 ? 1 : 0;
        response.cuts = cuts;
        Goosefs__V1__WrittenFile label = GOOSEFS__V1__WRITTEN_FILE__INIT, *labels[] = {&label};
        for (size_t i = 0; m->label_host_ == q->worker->host && i < q->n_written; i++) {
            const ProtobufCBinaryData &has = q->written[i]->label;
            if (q->written[i]->writer == m->label_writer_ &&
                std::equal(m->label_.begin(), m->label_.end(), has.data, has.data + has.len)) {
                m->label_writer_ = 0;
            }
        }
        label.writer = m->label_writer_;
        label.inode_id = label.writer + 1000;
        label.label = {m->label_.size(), m->label_.data()};
        label.path = path;
        response.n_labels = m->label_host_ == q->worker->host && label.writer != 0 ? 1 : 0;
        response.labels = labels;
        response.proves_drops = !m->label_host_.empty();
        gfs_rpc_reply(call, &response.base);
    }
    gfs_rpc_server *server_ = nullptr;
    std::string uri_;
    std::mutex mutex_;
    std::vector<Task> tasks_;
    std::map<uint64_t, End> ends_;
    std::set<uint64_t> damaged_;
    std::map<uint64_t, uint64_t> written_; // length by writer
    Goosefs__V1__WrittenFile cut_ = GOOSEFS__V1__WRITTEN_FILE__INIT;
    uint64_t drop_ = 0, drop_inode_ = 0, orphan_ = 0, orphan_heard_ = 0, release_ = 0;
    std::vector<uint64_t> keep_;
    std::array<uint8_t, GFS_LABEL_SIZE> label_ = {};
    std::string label_host_;
    uint64_t label_writer_ = 0; // 0: the label has arrived
    int beats_ = 0;
    std::map<uint64_t, uint64_t> cached_; // bytes by inode
    std::string found_, found_ticket_;
    int open_when_left_ = -1;
    struct {
        uint64_t writer, length;
        std::string address;
        std::string other;
    } copy_ = {0, 0, "", ""};
    int copied_ = 1;
    std::set<uint64_t> reported_; // writers of copies
    uint64_t id_ = 0;             // of "w"
    uint64_t another_ = 0;
    std::map<std::string, uint64_t> ids_; // by ":PORT"
};

class Uploads : public testing::Test
{
  protected:
    explicit Uploads(const std::string &uri = "") : uri_(uri)
    {
    }
    void SetUp() override
    {
        std::filesystem::create_directories(dir_ + "/origin");
        worker_ = Start("w", metrics_);
        ASSERT_NE(worker_, nullptr);
    }
    gfs_worker *Start(const std::string &name, gfs_metrics *metrics)
    {
        gfs_worker_config c = {};
        gfs_worker *worker = nullptr;
        gfs_err err = GFS_ERR_INIT;

        snprintf(c.hostname, sizeof(c.hostname), "%s", name.c_str());
        snprintf(c.data_host, sizeof(c.data_host), "127.0.0.1");
        snprintf(c.bind_host, sizeof(c.bind_host), "127.0.0.1");
        snprintf(c.masters[0], sizeof(c.masters[0]), "127.0.0.1:%u", master_.port);
        c.n_masters = 1;
        c.web_port = -1;
        snprintf(c.local_roots, sizeof(c.local_roots), "%s", dir_.c_str());
        c.n_tiers = 1;
        snprintf(c.tiers[0].alias, sizeof(c.tiers[0].alias), "HDD");
        snprintf(c.tiers[0].path, sizeof(c.tiers[0].path), "%s/cache-%s", dir_.c_str(),
                 name.c_str());
        c.tiers[0].quota = 10 << 20;
        c.tiers[0].high = 0.8;
        c.tiers[0].low = 0.7;
        snprintf(c.data_folder, sizeof(c.data_folder), "goosefsworker");
        c.block_size = 65536;
        c.fetch_threads = 1;
        c.send_threads = 1;
        c.connections_max = 100;
        c.read_through_max = 1 << 20;
        c.heartbeat_ns = 20 * GFS_NS_PER_MS;
        c.drain_ns = 5 * GFS_NS_PER_S;
        EXPECT_EQ(0, gfs_worker_start(&c, nullptr, metrics, &worker, &err)) << err.text;
        if (worker != nullptr) {
            WaitForKeys(worker);
        }
        return worker;
    }
    // The first heartbeat brings the keys for tickets. This read, behind the end, touches nothing.
    static void WaitForKeys(gfs_worker *worker)
    {
        DataClient c(gfs_worker_data_port(worker));
        DataClient::Target t;

        t.file_length = t.offset = t.length = 1;
        t.mount_id = kMount;
        EXPECT_TRUE(
            Eventually([&] { return c.Call(GFS_DATA_READ, 1, t).header.status == GFS_ERANGE; }));
    }
    void TearDown() override
    {
        gfs_worker_stop(worker_);
        gfs_metrics_free(metrics_);
    }
    // One request of a writer; answers its status.
    int Call(uint16_t type, uint64_t writer, const std::string &data = "")
    {
        return Ask(worker_, type, writer, data).header.status;
    }
    static DataClient::Answer Ask(gfs_worker *worker, uint16_t type, uint64_t writer,
                                  const std::string &data, uint32_t length = 0, uint64_t offset = 0,
                                  uint64_t inodes = 1000)
    {
        const uint64_t session = type == GFS_DATA_READ || type == GFS_DATA_STAT ? 0 : 2;
        const gfs_write_ticket ticket = {writer + inodes, writer, session, 1 << 30,
                                         kMount,          "x",    nullptr};
        const gfs_ticket_key key = DataClient::Key();
        uint8_t blob[GFS_TICKET_MAX];
        const int n = gfs_write_ticket_sign(&key, &ticket, blob, sizeof(blob));
        gfs_data_target w = {};

        w.offset = offset;
        w.length = length != 0 ? length : static_cast<uint32_t>(data.size());
        w.ticket_len = static_cast<uint16_t>(n);
        w.flags = type == GFS_DATA_WRITE ? GFS_DATA_CREATE : 0;
        const std::string body =
            std::string(reinterpret_cast<char *>(&w), sizeof(w)) +
            std::string(reinterpret_cast<char *>(blob), static_cast<size_t>(n)) + data;
        DataClient c(gfs_worker_data_port(worker));

        EXPECT_TRUE(c.Send(DataClient::Frame(type, 1, body)));
        return c.Receive();
    }
    std::string Content(const std::string &name) const
    {
        std::ifstream in(dir_ + "/origin/" + name, std::ios::binary);
        return std::string(std::istreambuf_iterator<char>(in), {});
    }

    TempDir temp_{TempDir::Memory()};
    std::string dir_ = temp_.path();
    std::string uri_;
    Master master_{uri_.empty() ? "file://" + dir_ + "/origin" : uri_};
    gfs_metrics *metrics_ = gfs_metrics_new();
    gfs_worker *worker_ = nullptr;
};

class TwoWorkers : public Uploads
{
  protected:
    void SetUp() override
    {
        Uploads::SetUp();
        other_ = Start("w2", other_metrics_);
        ASSERT_NE(other_, nullptr);
    }
    void TearDown() override
    {
        gfs_worker_stop(other_);
        gfs_metrics_free(other_metrics_);
        Uploads::TearDown();
    }
    std::string Address() const
    {
        return "127.0.0.1:" + std::to_string(gfs_worker_data_port(worker_));
    }
    gfs_metrics *other_metrics_ = gfs_metrics_new();
    gfs_worker *other_ = nullptr;
};

#endif
