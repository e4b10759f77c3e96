// Masters with a mount that can be written, and workers that only tell that they are there.
#ifndef GFS_TEST_MASTER_WRITABLE_FIXTURE_H
#define GFS_TEST_MASTER_WRITABLE_FIXTURE_H

#include <gfs/ticket/ticket.h>

#include "unit/goosefs/master/cluster_fixture.h"

namespace gfs_test
{

inline ProtobufCBinaryData Bytes(const std::string &s)
{
    return {s.size(), reinterpret_cast<uint8_t *>(const_cast<char *>(s.data()))};
}

// Calls that change the namespace. Each has an id of its own, unless `repeat` is set to one.
class Editor
{
  public:
    explicit Editor(std::function<Reply(const char *, const ProtobufCMessage *)> call)
        : call_(std::move(call))
    {
    }
    std::string repeat;
    uint64_t rights = 0, to_rights = 0; // by which the caller was judged
    uint64_t proof = 0;                 // the client's secret
    uint32_t creator = 1000;

    Reply Create(uint64_t parent, const std::string &name, uint32_t client = 0,
                 bool exclusive = false)
    {
        Goosefs__V1__CreateRequest q = GOOSEFS__V1__CREATE_REQUEST__INIT;
        q.parent_id = parent;
        q.name = const_cast<char *>(name.c_str());
        q.client = client;
        q.exclusive = exclusive;
        q.mode = 0640;
        q.uid = creator;
        q.gid = 100;
        q.rights = rights;
        q.proof = proof;
        return Call("Create", q);
    }
    Reply CreateUnnamed(uint64_t parent, uint32_t client)
    {
        Goosefs__V1__CreateRequest q = GOOSEFS__V1__CREATE_REQUEST__INIT;
        q.parent_id = parent;
        q.client = client;
        q.unnamed = q.exclusive = 1;
        return Call("Create", q);
    }
    Reply MakeDirectory(uint64_t parent, const std::string &name)
    {
        Goosefs__V1__CreateRequest q = GOOSEFS__V1__CREATE_REQUEST__INIT;
        q.parent_id = parent;
        q.name = const_cast<char *>(name.c_str());
        q.directory = true;
        q.mode = 0755;
        q.rights = rights;
        return Call("Create", q);
    }
    Reply Link(uint64_t parent, const std::string &name, const std::string &to)
    {
        Goosefs__V1__CreateRequest q = GOOSEFS__V1__CREATE_REQUEST__INIT;
        q.parent_id = parent;
        q.name = const_cast<char *>(name.c_str());
        q.link = const_cast<char *>(to.c_str());
        q.rights = rights;
        return Call("Create", q);
    }
    Reply HardLink(uint64_t id, uint64_t to_parent, const std::string &to_name)
    {
        Goosefs__V1__LinkRequest q = GOOSEFS__V1__LINK_REQUEST__INIT;
        q.id = id;
        q.to_parent_id = to_parent;
        q.to_name = const_cast<char *>(to_name.c_str());
        q.rights = rights;
        return Call("Link", q);
    }
    Reply MakeSpecial(uint64_t parent, const std::string &name, uint32_t type, uint32_t device)
    {
        Goosefs__V1__CreateRequest q = GOOSEFS__V1__CREATE_REQUEST__INIT;
        q.parent_id = parent;
        q.name = const_cast<char *>(name.c_str());
        q.special = type;
        q.device = device;
        q.rights = rights;
        return Call("Create", q);
    }
    Reply OpenWrite(uint64_t id, uint32_t client, bool truncate = false)
    {
        Goosefs__V1__OpenWriteRequest q = GOOSEFS__V1__OPEN_WRITE_REQUEST__INIT;
        q.id = id;
        q.client = client;
        q.truncate = truncate;
        q.rights = rights;
        q.proof = proof;
        return Call("OpenWrite", q);
    }
    struct Progress {
        uint64_t length = 0;
        bool opens = false, closes = false, replace = false;
        std::vector<uint64_t> workers = {};
        uint64_t node = 0;
        std::vector<uint64_t> without = {};
        int64_t mtime_ms = 0;
        bool opened = false;
        bool left = false;
        bool changed = false;
        bool synced = false;
    };
    Reply WriteProgress(uint64_t id, uint64_t writer, Progress p)
    {
        Goosefs__V1__WriteProgressRequest q = GOOSEFS__V1__WRITE_PROGRESS_REQUEST__INIT;
        q.id = id;
        q.writer = writer;
        q.length = p.length;
        q.opens = p.opens;
        q.closes = p.closes;
        q.replace = p.replace;
        q.workers = p.workers.data();
        q.n_workers = p.workers.size();
        q.node = p.node;
        q.without = p.without.data();
        q.n_without = p.without.size();
        q.mtime_ms = p.mtime_ms;
        q.opened = p.opened;
        q.left = p.left;
        q.changed = p.changed;
        q.synced = p.synced;
        q.proof = proof;
        return Call("WriteProgress", q);
    }
    Reply Remove(uint64_t parent, const std::string &name, bool directory = false)
    {
        Goosefs__V1__RemoveRequest q = GOOSEFS__V1__REMOVE_REQUEST__INIT;
        q.parent_id = parent;
        q.name = const_cast<char *>(name.c_str());
        q.directory = directory;
        q.rights = rights;
        return Call("Remove", q);
    }
    Reply Rename(uint64_t parent, const std::string &name, uint64_t to_parent,
                 const std::string &to_name, bool no_replace = false, bool exchange = false,
                 const std::string &keep_as = "")
    {
        Goosefs__V1__RenameRequest q = GOOSEFS__V1__RENAME_REQUEST__INIT;
        q.parent_id = parent;
        q.name = const_cast<char *>(name.c_str());
        q.to_parent_id = to_parent;
        q.to_name = const_cast<char *>(to_name.c_str());
        q.no_replace = no_replace;
        q.exchange = exchange;
        q.keep_as = const_cast<char *>(keep_as.c_str());
        q.rights = rights;
        q.to_rights = to_rights;
        return Call("Rename", q);
    }
    Reply SetMode(uint64_t id, uint32_t mode)
    {
        Goosefs__V1__SetAttributesRequest q = GOOSEFS__V1__SET_ATTRIBUTES_REQUEST__INIT;
        q.id = id;
        q.set_mode = true;
        q.mode = mode;
        q.rights = rights;
        return Call("SetAttributes", q);
    }
    Reply SetOwner(uint64_t id, uint32_t uid)
    {
        Goosefs__V1__SetAttributesRequest q = GOOSEFS__V1__SET_ATTRIBUTES_REQUEST__INIT;
        q.id = id;
        q.set_uid = true;
        q.uid = uid;
        q.rights = rights;
        return Call("SetAttributes", q);
    }
    // 0: leaves it as it is.
    Reply SetTimes(uint64_t id, int64_t atime_ms, int64_t mtime_ms, uint32_t ns = 0)
    {
        Goosefs__V1__SetAttributesRequest q = GOOSEFS__V1__SET_ATTRIBUTES_REQUEST__INIT;
        q.id = id;
        q.set_atime = atime_ms != 0;
        q.atime_ms = atime_ms;
        q.set_mtime = mtime_ms != 0;
        q.mtime_ms = mtime_ms;
        q.mtime_ns = q.atime_ns = ns;
        q.rights = rights;
        return Call("SetAttributes", q);
    }
    Reply SetToTheEpoch(uint64_t id)
    {
        Goosefs__V1__SetAttributesRequest q = GOOSEFS__V1__SET_ATTRIBUTES_REQUEST__INIT;
        q.id = id;
        q.set_mtime = true;
        q.dated = true;
        q.rights = rights;
        return Call("SetAttributes", q);
    }
    Reply SetXattr(uint64_t id, const std::string &name, const std::string &value,
                   bool remove = false)
    {
        Goosefs__V1__SetXattrRequest q = GOOSEFS__V1__SET_XATTR_REQUEST__INIT;
        q.id = id;
        q.name = const_cast<char *>(name.c_str());
        q.value = Bytes(value);
        q.remove = remove;
        q.rights = rights;
        return Call("SetXattr", q);
    }
    Reply GetXattr(uint64_t id, const std::string &name)
    {
        Goosefs__V1__GetXattrRequest q = GOOSEFS__V1__GET_XATTR_REQUEST__INIT;
        q.id = id;
        q.name = const_cast<char *>(name.c_str());
        return call_("GetXattr", &q.base);
    }

  private:
    template <typename T> Reply Call(const char *method, T &q)
    {
        char fresh[17];
        snprintf(fresh, sizeof(fresh), "%016d", ++n_);
        const std::string id = repeat.empty() ? fresh : repeat;
        q.operation_id = Bytes(id);
        return call_(method, &q.base);
    }
    std::function<Reply(const char *, const ProtobufCMessage *)> call_;
    int n_ = 0;
};

class WritableMount : public testing::Test
{
  protected:
    explicit WritableMount(int n = 1) : cluster(n, state.path)
    {
    }
    // With an option: of a mount that is there already.
    void Mount(const std::string &path = "/m", bool read_only = false, bool for_all = false,
               const std::string &key = "", const std::string &value = "")
    {
        Goosefs__V1__MountRequest q = GOOSEFS__V1__MOUNT_REQUEST__INIT;
        Goosefs__V1__KeyValue option = GOOSEFS__V1__KEY_VALUE__INIT;
        Goosefs__V1__KeyValue *options[] = {&option};
        option.key = const_cast<char *>(key.c_str());
        option.value = const_cast<char *>(value.c_str());
        q.properties = options;
        q.n_properties = key.empty() ? 0 : 1;
        q.update = !key.empty();
        const std::string uri = "file://" + origin.path;
        q.path = const_cast<char *>(path.c_str());
        q.ufs_uri = const_cast<char *>(uri.c_str());
        q.read_only = read_only;
        q.writable = !read_only;
        q.for_all = for_all;
        const std::string id = std::to_string(1000000000000000 + ++mounts); // a retry applies once
        q.operation_id = Bytes(id);
        const Reply reply = OnLeader("Mount", &q.base);
        ASSERT_EQ(reply.code, 0) << reply.text;
    }
    Reply OnLeader(const char *method, const ProtobufCMessage *q)
    {
        return cluster.OnLeader([&](Caller &caller) { return caller.Fs(method, q); });
    }
    // Asks a single time: `edit` repeats for a minute what is ABORTED.
    Reply Once(uint64_t id, uint64_t writer, Editor::Progress progress)
    {
        Editor once([&](const char *method, const ProtobufCMessage *q) {
            return cluster.At(cluster.Leader()).Fs(method, q);
        });
        char operation[17];
        snprintf(operation, sizeof(operation), "once%012d", ++n_once_);
        once.repeat = operation;
        once.proof = edit.proof;
        return once.WriteProgress(id, writer, std::move(progress));
    }
    Reply Stat(const std::string &path)
    {
        return cluster.OnLeader([&](Caller &caller) { return caller.Stat(path); });
    }
    uint64_t Node(const std::string &path)
    {
        const Reply reply = Stat(path);
        EXPECT_EQ(reply.code, 0) << path << ": " << reply.text;
        return reply.code == 0 ? reply.As<Goosefs__V1__GetStatusResponse>()->info->node : 0;
    }
    // A worker's beat to the leader; its first one, and each after another leader came, is the whole.
    Reply Beat(uint64_t id, uint64_t room = uint64_t{1} << 40)
    {
        Goosefs__V1__WorkerHeartbeatRequest q = GOOSEFS__V1__WORKER_HEARTBEAT_REQUEST__INIT;
        Goosefs__V1__WorkerInfo w = GOOSEFS__V1__WORKER_INFO__INIT;
        Goosefs__V1__TierInfo tier = GOOSEFS__V1__TIER_INFO__INIT;
        Goosefs__V1__TierInfo *tiers[] = {&tier};
        std::string host = "worker-" + std::to_string(id);
        std::string data = host + ":1";
        tier.capacity = tier.usable = w.room = room;
        w.id = id;
        w.host = host.data();
        w.data_address = data.data();
        w.disk_error = const_cast<char *>(id == failed_disk ? disk_error : "");
        w.n_tiers = 1;
        w.tiers = tiers;
        q.worker = &w;
        std::vector<Goosefs__V1__WrittenFile> files(written.size());
        std::vector<Goosefs__V1__WrittenFile *> list;
        for (size_t i = 0; i < files.size(); i++) {
            goosefs__v1__written_file__init(&files[i]);
            files[i].inode_id = written[i].first;
            files[i].writer = written[i].second;
            files[i].length = written_length;
            files[i].version_id = written_version;
            files[i].in_doubt = written_in_doubt;
            files[i].damaged = written_damaged;
            files[i].failed = written_failed;
            list.push_back(&files[i]);
        }
        q.written = list.data();
        q.n_written = id == wiped ? 0 : list.size();
        q.written_ends = wiped != 0;
        q.short_of_room = short_of_room;
        q.sequence = sequence;
        return cluster.OnLeader([&](Caller &caller) {
            return caller.Call(goosefs__v1__worker_master__descriptor, "Heartbeat", &q.base);
        });
    }

    std::vector<uint64_t> Dropped(uint64_t worker)
    {
        const Reply beat = Beat(worker);
        const auto *answer = beat.As<Goosefs__V1__WorkerHeartbeatResponse>();
        return {answer->drop_written, answer->drop_written + answer->n_drop_written};
    }

    std::vector<uint64_t> Kept(uint64_t worker)
    {
        const Reply beat = Beat(worker);
        const auto *answer = beat.As<Goosefs__V1__WorkerHeartbeatResponse>();
        return {answer->keep_written, answer->keep_written + answer->n_keep_written};
    }

    int64_t mounts = 0;
    Scratch origin;
    Scratch state;
    Cluster cluster;
    std::vector<std::pair<uint64_t, uint64_t>> written; // inode and writer, on every worker
    uint64_t written_length = 0;                        // of each
    uint64_t written_version = 0;                       // the same
    bool written_in_doubt = false;                      // the same
    bool written_damaged = false;                       // the same
    bool written_failed = false;                        // the same
    uint64_t failed_disk = 0;                           // the worker that reports one
    int n_once_ = 0;
    const char *disk_error = "Input/output error";
    uint64_t wiped = 0;         // the worker that lists no file
    bool short_of_room = false; // says each worker
    uint64_t sequence = 0;      // of each beat; 0: the worker has just been started
    Editor edit{
        [this](const char *method, const ProtobufCMessage *q) { return OnLeader(method, q); }};
};

} // namespace gfs_test

#endif
