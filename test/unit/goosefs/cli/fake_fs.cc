#include "unit/goosefs/cli/fake_fs.h"

#include <sys/stat.h>

#include <cstdlib>
#include <cstring>

#include <gfs/cli/cli.h>

namespace
{

const Env *g_env; // for the plain function that gfs_cli_run takes; runs do not overlap

const char *GetEnv(const char *name)
{
    const auto it = g_env->find(name);
    return it == g_env->end() ? nullptr : it->second.c_str();
}

struct Node {
    const char *path;
    uint64_t id;
    bool directory;
    uint64_t length, cached, children;
};
const Node kNodes[] = {
    {"/", 1, true, 0, 0, 1},
    {"/hbase", 2, true, 0, 0, 3},
    {"/hbase/a file", 3, false, 10000, 5000, 0},
    {"/hbase/dir", 4, true, 0, 0, 1},
    {"/hbase/dir/small", 6, false, 123, 0, 0},
    {"/hbase/z", 5, false, 20000000, 0, 0},
};

constexpr uint64_t kOtherWorker = 99; // hbase-worker-b

const Node *Find(uint64_t id)
{
    for (const Node &node : kNodes) {
        if (id == node.id) {
            return &node;
        }
    }
    return nullptr;
}

const Node *Find(const std::string &path)
{
    for (const Node &node : kNodes) {
        if (path == node.path) {
            return &node;
        }
    }
    return nullptr;
}

char *Text(const char *text)
{
    return const_cast<char *>(text);
}

Goosefs__V1__FileInfo InfoOf(const Node &node)
{
    Goosefs__V1__FileInfo info = GOOSEFS__V1__FILE_INFO__INIT;
    info.id = node.id;
    info.path = Text(node.path);
    info.name = Text(strrchr(node.path, '/') + 1);
    info.directory = node.directory;
    info.length = node.length;
    info.cached_bytes = node.cached;
    info.child_count = node.children;
    info.mode = node.directory ? 0555 : 0444;
    info.owner = Text("goosefs");
    info.group = Text("staff");
    info.ufs_path = Text("x");
    if (!node.directory) {
        info.ticket = {6, reinterpret_cast<uint8_t *>(Text("ticket"))};
    }
    return info;
}

template <typename Request> const Request *As(const ProtobufCMessage *message)
{
    return reinterpret_cast<const Request *>(message);
}

FakeFs *Fs(void *user)
{
    return static_cast<FakeFs *>(user);
}

void GetStatus(gfs_rpc_call *call, const ProtobufCMessage *message, void *user)
{
    const auto *request = As<Goosefs__V1__GetStatusRequest>(message);
    const Node *node = request->target->id != 0 ? Find(request->target->id)
                                                : Find(std::string(request->target->path));
    if (node == nullptr) {
        gfs_rpc_fail(call, GFS_ENOENT, nullptr);
        return;
    }
    if (request->has_sync_interval && Fs(user)->origin_rc != 0) {
        gfs_rpc_fail(call, Fs(user)->origin_rc, Fs(user)->origin_error.c_str());
        return;
    }
    Goosefs__V1__FileInfo info = InfoOf(*node);
    Goosefs__V1__GetStatusResponse response = GOOSEFS__V1__GET_STATUS_RESPONSE__INIT;
    if (node->id == Fs(user)->kept) {
        info.persistence = GOOSEFS__V1__PERSISTENCE__NOT_PERSISTED;
    }
    response.info = &info;
    Goosefs__V1__FileCache caches[2] = {GOOSEFS__V1__FILE_CACHE__INIT,
                                        GOOSEFS__V1__FILE_CACHE__INIT};
    Goosefs__V1__FileCache *rows[] = {&caches[0], &caches[1]};
    caches[0].worker = Fs(user)->worker->id();
    caches[1].worker = kOtherWorker;
    caches[0].bytes = caches[1].bytes = node->cached;
    response.caches = rows;
    response.n_caches = !request->caches || node->cached == 0 ? 0 : Fs(user)->two_copies ? 2 : 1;
    gfs_rpc_reply(call, &response.base);
}

void Persist(gfs_rpc_call *call, const ProtobufCMessage *message, void *user)
{
    const auto *request = As<Goosefs__V1__PersistRequest>(message);
    Goosefs__V1__FileInfo info = InfoOf(*Find(request->id));
    Goosefs__V1__PersistResponse response = GOOSEFS__V1__PERSIST_RESPONSE__INIT;
    if (request->id == Fs(user)->kept) {
        Fs(user)->kept = 0;
    }
    if (const Node *kept = Find(Fs(user)->kept); kept != nullptr && request->below) {
        response.updating = Text(kept->path);
    }
    Goosefs__V1__FileInfo pending;
    const Node *moves = Find(Fs(user)->moves);
    Fs(user)->rests += request->below && request->pending_from == 0;
    if (moves != nullptr && Fs(user)->rests > 1 && request->pending_from == 1) {
        pending = InfoOf(*moves);
        pending.moved = true;
        response.pending = &pending;
    }
    if (moves != nullptr && request->id == moves->id) {
        info.written = info.open = true;
        Fs(user)->awaited = true;
    }
    response.info = &info;
    gfs_rpc_reply(call, &response.base);
}

// The entries a listing holds, in its order.
std::vector<Goosefs__V1__FileInfo> Listed(const Node &of, bool recursive)
{
    std::vector<Goosefs__V1__FileInfo> infos;
    const std::string prefix = std::string(of.path) == "/" ? "/" : std::string(of.path) + "/";
    for (const Node &node : kNodes) {
        const std::string path = node.path;
        const bool below = path.rfind(prefix, 0) == 0 && path != prefix;
        if (!of.directory
                ? path == of.path
                : below && (recursive || path.find('/', prefix.size()) == std::string::npos)) {
            infos.push_back(InfoOf(node));
        }
    }
    return infos;
}

// A closed directory and file, a link, a file that came when a directory had taken the place of that, and a FIFO.
void AddShared(std::vector<Goosefs__V1__FileInfo> *infos)
{
    const Node nodes[] = {
        {"/hbase/z1", 11, true, 0, 0, 0},  {"/hbase/z1/closed", 6, false, 123, 0, 0},
        {"/hbase/z2", 12, false, 2, 0, 0}, {"/hbase/z2/evil", 6, false, 123, 0, 0},
        {"/hbase/z3", 13, false, 0, 0, 0}, {"/hbase/z4", 6, false, 123, 0, 0}};
    for (const Node &node : nodes) {
        infos->push_back(InfoOf(node));
        infos->back().mode = node.directory ? 0700 : 0600;
    }
    Goosefs__V1__FileInfo *link = &infos->end()[-4];
    link->link = Text("..");
    link->ticket = {0, nullptr};
    Goosefs__V1__FileInfo *fifo = &infos->end()[-2];
    fifo->special = S_IFIFO;
    fifo->ticket = {0, nullptr};
}

void ListStatus(gfs_rpc_call *call, const ProtobufCMessage *message, void *user)
{
    FakeFs *fs = Fs(user);
    const auto *request = As<Goosefs__V1__ListStatusRequest>(message);
    const Node *node = Find(request->target->path);
    if (node == nullptr) {
        gfs_rpc_fail(call, GFS_ENOENT, nullptr);
        return;
    }
    fs->fresh_listings += request->has_sync_interval && request->sync_interval_ms == 0 ? 1 : 0;
    auto infos = Listed(*node, request->recursive);
    std::string evil = fs->evil.get();
    if (!evil.empty()) {
        infos.push_back(InfoOf(kNodes[4]));
        infos.back().path = evil.data();
    }
    if (fs->shared) {
        AddShared(&infos);
    }
    size_t from = 0;
    while (from < infos.size() && request->after[0] != '\0' &&
           strcmp(request->recursive ? infos[from].path : infos[from].name, request->after) <= 0) {
        from++;
    }
    std::vector<Goosefs__V1__FileInfo *> pointers;
    while (from < infos.size() && pointers.size() < fs->page.get()) {
        pointers.push_back(&infos[from++]);
    }
    Goosefs__V1__FileInfo directory = InfoOf(*node);
    Goosefs__V1__ListStatusResponse response = GOOSEFS__V1__LIST_STATUS_RESPONSE__INIT;
    response.directory = &directory;
    response.n_entries = pointers.size();
    response.entries = pointers.data();
    response.more = from < infos.size();
    gfs_rpc_reply(call, &response.base);
}

// "INODE NAME" of names that change; the answer to those that exist is the masters'.
void Create(gfs_rpc_call *call, const ProtobufCMessage *message, void *user)
{
    const auto *request = As<Goosefs__V1__CreateRequest>(message);
    const std::string name = request->name;
    if (name == "small" || name == "reserved") {
        gfs_rpc_fail(call, name == "small" ? GFS_EEXIST : GFS_EPERM, nullptr);
        return;
    }
    Fs(user)->Note("create", request->parent_id, name);
    Goosefs__V1__FileInfo info = InfoOf(kNodes[request->client != 0 ? 4 : 1]);
    Goosefs__V1__WriteGrant grant = GOOSEFS__V1__WRITE_GRANT__INIT;
    Goosefs__V1__CreateResponse response = GOOSEFS__V1__CREATE_RESPONSE__INIT;
    uint64_t worker = Fs(user)->worker->id();
    info.id = info.node = 100;
    info.length = 0;
    grant.writer = static_cast<uint64_t>(request->client) << 32;
    grant.ticket = {5, reinterpret_cast<uint8_t *>(Text("write"))};
    grant.n_workers = grant.copies = 1;
    grant.workers = &worker;
    response.info = &info;
    response.write = request->client != 0 ? &grant : nullptr;
    gfs_rpc_reply(call, &response.base);
}

void WriteProgress(gfs_rpc_call *call, const ProtobufCMessage *message, void *user)
{
    const auto *request = As<Goosefs__V1__WriteProgressRequest>(message);
    Goosefs__V1__FileInfo info = InfoOf(kNodes[4]);
    Goosefs__V1__WriteProgressResponse response = GOOSEFS__V1__WRITE_PROGRESS_RESPONSE__INIT;
    if (request->closes) {
        Fs(user)->Note("close", request->id, std::to_string(request->length));
    }
    info.id = info.node = request->id;
    response.info = &info;
    gfs_rpc_reply(call, &response.base);
}

void Rename(gfs_rpc_call *call, const ProtobufCMessage *message, void *user)
{
    const auto *request = As<Goosefs__V1__RenameRequest>(message);
    Goosefs__V1__RenameResponse response = GOOSEFS__V1__RENAME_RESPONSE__INIT;
    Fs(user)->Note(request->no_replace ? "name" : "rename", request->to_parent_id,
                   request->to_name);
    gfs_rpc_reply(call, &response.base);
}

void Remove(gfs_rpc_call *call, const ProtobufCMessage *message, void *user)
{
    const auto *request = As<Goosefs__V1__RemoveRequest>(message);
    Fs(user)->Note("remove", request->parent_id, request->name);
    Goosefs__V1__RemoveResponse response = GOOSEFS__V1__REMOVE_RESPONSE__INIT;
    gfs_rpc_reply(call, &response.base);
}

void SetAttributes(gfs_rpc_call *call, const ProtobufCMessage *message, void *user)
{
    const auto *request = As<Goosefs__V1__SetAttributesRequest>(message);
    Fs(user)->Note(request->set_mtime ? "date"
                   : request->set_uid ? "owner"
                                      : "group",
                   request->id, std::to_string(request->gid));
    Goosefs__V1__SetAttributesResponse response = GOOSEFS__V1__SET_ATTRIBUTES_RESPONSE__INIT;
    gfs_rpc_reply(call, &response.base);
}

void Count(gfs_rpc_call *call, const ProtobufCMessage *message, void *user)
{
    if (Find(As<Goosefs__V1__CountRequest>(message)->path) == nullptr) {
        gfs_rpc_fail(call, GFS_ENOENT, nullptr);
        return;
    }
    Goosefs__V1__CountResponse response = GOOSEFS__V1__COUNT_RESPONSE__INIT;
    response.files = 3;
    response.directories = 2;
    response.length = 20000123;
    response.cached_bytes = Fs(user)->cached_by_count.get();
    gfs_rpc_reply(call, &response.base);
}

void LoadMetadata(gfs_rpc_call *call, const ProtobufCMessage *, void *user)
{
    if (Fs(user)->lists_long) {
        Fs(user)->listing = call;
        return;
    }
    if (Fs(user)->on_refresh) {
        Fs(user)->on_refresh();
    }
    Goosefs__V1__LoadMetadataResponse response = GOOSEFS__V1__LOAD_METADATA_RESPONSE__INIT;
    gfs_rpc_reply(call, &response.base);
}

void Mount(gfs_rpc_call *call, const ProtobufCMessage *message, void *user)
{
    const auto *request = As<Goosefs__V1__MountRequest>(message);
    std::string text = std::string(request->path) + " " + request->ufs_uri;
    text += request->read_only ? " ro" : "";
    text += request->writable ? " rw" : "";
    text += request->amend ? " amend" : "";
    text += request->has_read_only ? " mode" : "";
    text += request->has_shared ? " shared" : "";
    for (size_t i = 0; i < request->n_properties; i++) {
        text +=
            std::string(" ") + request->properties[i]->key + "=" + request->properties[i]->value;
    }
    Fs(user)->mounted = text;
    EXPECT_EQ(request->operation_id.len, 16u);
    Goosefs__V1__MountResponse response = GOOSEFS__V1__MOUNT_RESPONSE__INIT;
    gfs_rpc_reply(call, &response.base);
}

void Unmount(gfs_rpc_call *call, const ProtobufCMessage *, void *)
{
    Goosefs__V1__UnmountResponse response = GOOSEFS__V1__UNMOUNT_RESPONSE__INIT;
    gfs_rpc_reply(call, &response.base);
}

void ListMounts(gfs_rpc_call *call, const ProtobufCMessage *, void *user)
{
    Goosefs__V1__KeyValue pair = GOOSEFS__V1__KEY_VALUE__INIT;
    pair.key = Text("secret");
    pair.value = Text("hunter2");
    Goosefs__V1__KeyValue *pairs[] = {&pair};
    Goosefs__V1__MountInfo mount = GOOSEFS__V1__MOUNT_INFO__INIT;
    mount.path = Text("/hbase");
    mount.ufs_uri = Text("https://user:hunter2@mirror/hbase/");
    mount.read_only = false; // the command knows that nobody writes to a web directory
    mount.n_properties = 1;
    mount.properties = pairs;
    Goosefs__V1__MountInfo *mounts[] = {&mount};
    Goosefs__V1__ListMountsResponse response = GOOSEFS__V1__LIST_MOUNTS_RESPONSE__INIT;
    response.n_mounts = Fs(user)->no_mounts ? 0 : 1;
    response.mounts = mounts;
    gfs_rpc_reply(call, &response.base);
}

void GetMasterInfo(gfs_rpc_call *call, const ProtobufCMessage *, void *user)
{
    if (Fs(user)->refuses_next_info.exchange(false)) {
        gfs_rpc_fail(call, GFS_EUNAVAIL, "not this time");
        return;
    }
    Goosefs__V1__MasterAddress masters[3];
    Goosefs__V1__MasterAddress *pointers[3];
    std::string rpc[3], raft[3];
    for (size_t i = 0; i < 3; i++) {
        rpc[i] = "hbase-master-" + std::to_string(i) + ":26000";
        raft[i] = "hbase-master-" + std::to_string(i) + ":26002";
        masters[i] = GOOSEFS__V1__MASTER_ADDRESS__INIT;
        masters[i].rpc_address = rpc[i].data();
        masters[i].raft_address = raft[i].data();
        pointers[i] = &masters[i];
    }
    Goosefs__V1__GetMasterInfoResponse response = GOOSEFS__V1__GET_MASTER_INFO_RESPONSE__INIT;
    std::string leader = Fs(user)->leader.get();
    response.leader_rpc_address = leader.data();
    response.n_masters = 3;
    response.masters = pointers;
    response.version = Text("0.1.0");
    response.names_listed = Fs(user)->names;
    response.time_ms = gfs_clock_wall_ms();
    if (Fs(user)->edit_master) {
        Fs(user)->edit_master(&response);
    }
    gfs_rpc_reply(call, &response.base);
    gfs_rpc_call *listing = Fs(user)->listing;
    if (listing != nullptr && (Fs(user)->names += 1000) > 3000) {
        Goosefs__V1__LoadMetadataResponse end = GOOSEFS__V1__LOAD_METADATA_RESPONSE__INIT;
        Fs(user)->listing = nullptr;
        gfs_rpc_reply(listing, &end.base);
    }
}

void GetUnsaved(gfs_rpc_call *call, const ProtobufCMessage *, void *user)
{
    Goosefs__V1__GetUnsavedResponse response = GOOSEFS__V1__GET_UNSAVED_RESPONSE__INIT;
    if (Fs(user)->edit_unsaved) {
        Fs(user)->edit_unsaved(&response);
    }
    gfs_rpc_reply(call, &response.base);
}

void GetQuorumInfo(gfs_rpc_call *call, const ProtobufCMessage *, void *user)
{
    Goosefs__V1__MasterAddress address = GOOSEFS__V1__MASTER_ADDRESS__INIT;
    address.raft_address = Text("hbase-master-0:26002");
    Goosefs__V1__QuorumServer server = GOOSEFS__V1__QUORUM_SERVER__INIT;
    server.address = &address;
    server.available = true;
    server.priority = 1;
    Goosefs__V1__QuorumServer *servers[] = {&server};
    Goosefs__V1__GetQuorumInfoResponse response = GOOSEFS__V1__GET_QUORUM_INFO_RESPONSE__INIT;
    response.leader_raft_address = address.raft_address;
    response.n_servers = 1;
    response.servers = servers;
    if (Fs(user)->edit_quorum) {
        Fs(user)->edit_quorum(&response);
    }
    gfs_rpc_reply(call, &response.base);
}

void TransferLeadership(gfs_rpc_call *call, const ProtobufCMessage *, void *)
{
    Goosefs__V1__TransferLeadershipResponse response =
        GOOSEFS__V1__TRANSFER_LEADERSHIP_RESPONSE__INIT;
    gfs_rpc_reply(call, &response.base);
}

void AddQuorumServer(gfs_rpc_call *call, const ProtobufCMessage *request, void *)
{
    auto *q = reinterpret_cast<const Goosefs__V1__AddQuorumServerRequest *>(request);
    Goosefs__V1__AddQuorumServerResponse response = GOOSEFS__V1__ADD_QUORUM_SERVER_RESPONSE__INIT;
    response.id = q->id != 0 ? q->id : 4;
    gfs_rpc_reply(call, &response.base);
}

void PromoteQuorumServer(gfs_rpc_call *call, const ProtobufCMessage *, void *)
{
    Goosefs__V1__PromoteQuorumServerResponse response =
        GOOSEFS__V1__PROMOTE_QUORUM_SERVER_RESPONSE__INIT;
    gfs_rpc_reply(call, &response.base);
}

void RemoveQuorumServer(gfs_rpc_call *call, const ProtobufCMessage *request, void *)
{
    auto *q = reinterpret_cast<const Goosefs__V1__RemoveQuorumServerRequest *>(request);
    Goosefs__V1__RemoveQuorumServerResponse response =
        GOOSEFS__V1__REMOVE_QUORUM_SERVER_RESPONSE__INIT;
    if (strcmp(q->raft_address, "nobody:1") == 0) {
        gfs_rpc_fail(call, GFS_ENOENT, "no master has the journal address 'nobody:1'");
        return;
    }
    gfs_rpc_reply(call, &response.base);
}

// Of three bytes.
void Backup(gfs_rpc_call *call, const ProtobufCMessage *message, void *user)
{
    const auto *q = reinterpret_cast<const Goosefs__V1__BackupRequest *>(message);
    Goosefs__V1__BackupResponse response = GOOSEFS__V1__BACKUP_RESPONSE__INIT;
    if (q->id == 0 && Fs(user)->backups_refused > 0) {
        Fs(user)->backups_refused--;
        gfs_rpc_fail(call, GFS_EBUSY, "this master makes a backup for somebody else");
        return;
    }
    response.id = 1;
    response.size = 3;
    response.crc = 0x352441c2;
    if (q->id != 0 && !q->ends) {
        response.data.data = reinterpret_cast<uint8_t *>(Text("abc"));
        response.data.len = 3;
    }
    gfs_rpc_reply(call, &response.base);
}

void Checkpoint(gfs_rpc_call *call, const ProtobufCMessage *, void *)
{
    Goosefs__V1__CheckpointResponse response = GOOSEFS__V1__CHECKPOINT_RESPONSE__INIT;
    char host[] = "hbase-master-0";
    response.host = host;
    gfs_rpc_reply(call, &response.base);
}

void ListWorkers(gfs_rpc_call *call, const ProtobufCMessage *, void *user)
{
    FakeWorker *worker = Fs(user)->worker;
    const std::string data_address = worker->address();
    Goosefs__V1__TierInfo tier = GOOSEFS__V1__TIER_INFO__INIT;
    tier.alias = Text("HDD");
    tier.capacity = UINT64_C(6) << 30;
    tier.used = 20000000;
    Goosefs__V1__TierInfo *tiers[] = {&tier};
    Goosefs__V1__WorkerInfo live = GOOSEFS__V1__WORKER_INFO__INIT;
    live.id = worker->id();
    live.host = Text("hbase-worker-a");
    live.data_address = const_cast<char *>(data_address.c_str());
    live.live = true;
    live.n_tiers = 1;
    live.tiers = tiers;
    Goosefs__V1__WorkerInfo lost = GOOSEFS__V1__WORKER_INFO__INIT;
    lost.id = kOtherWorker;
    lost.live = Fs(user)->two_copies;
    lost.host = Text("hbase-worker-b");
    lost.heartbeat_age_ms = 301000;
    live.room = lost.room = tier.capacity;
    live.time_ms = gfs_clock_wall_ms();
    lost.time_ms = live.time_ms - lost.heartbeat_age_ms;
    Goosefs__V1__WorkerInfo *workers[] = {&live, &lost};
    Goosefs__V1__ListWorkersResponse response = GOOSEFS__V1__LIST_WORKERS_RESPONSE__INIT;
    response.n_workers = 2;
    response.workers = workers;
    gfs_proof proof;
    AddProof(&proof, &response);
    if (Fs(user)->edit_workers) {
        Fs(user)->edit_workers(&response);
    }
    gfs_rpc_reply(call, &response.base);
}

void Decommission(gfs_rpc_call *call, const ProtobufCMessage *message, void *user)
{
    const auto *request = As<Goosefs__V1__DecommissionRequest>(message);
    Goosefs__V1__DecommissionState state = GOOSEFS__V1__DECOMMISSION_STATE__INIT;
    Goosefs__V1__DecommissionState *states[] = {&state};
    Goosefs__V1__DecommissionResponse response = GOOSEFS__V1__DECOMMISSION_RESPONSE__INIT;
    EXPECT_EQ(request->n_workers, 1u);
    if (request->begin || request->end) {
        Fs(user)->Note(request->begin ? "decommission" : "enable", request->workers[0], "");
    }
    state.id = request->workers[0];
    state.live = true;
    state.decommissioned = !request->end;
    if (Fs(user)->edit_decommission) {
        Fs(user)->edit_decommission(&state);
    }
    response.workers = states;
    response.n_workers = 1;
    gfs_rpc_reply(call, &response.base);
}

void Free(gfs_rpc_call *call, const ProtobufCMessage *, void *)
{
    Goosefs__V1__FreeResponse response = GOOSEFS__V1__FREE_RESPONSE__INIT;
    gfs_rpc_reply(call, &response.base);
}

// ---- loads ----

void FillLoad(FakeFs *fs, const char *id, Goosefs__V1__LoadInfo *load,
              Goosefs__V1__LoadTarget *target, Goosefs__V1__LoadTarget **targets)
{
    goosefs__v1__load_info__init(load);
    goosefs__v1__load_target__init(target);
    target->path = Text("/hbase");
    targets[0] = target;
    load->id = Text(id);
    load->targets = targets;
    load->n_targets = 1;
    load->files = 3;
    load->bytes = 20010123;
    load->listing = fs->load_asked < 2;
    if (fs->load_asked >= 3) {
        load->state = fs->load_fails ? GOOSEFS__V1__LOAD_STATE__LOAD_FAILED
                                     : GOOSEFS__V1__LOAD_STATE__LOAD_COMPLETE;
        load->files_done = fs->load_fails ? 2 : 3;
        load->bytes_done = fs->load_fails ? 20000123 : 20010123;
    }
}

void StartLoad(gfs_rpc_call *call, const ProtobufCMessage *message, void *user)
{
    const auto *q = reinterpret_cast<const Goosefs__V1__StartLoadRequest *>(message);
    Goosefs__V1__StartLoadResponse response = GOOSEFS__V1__START_LOAD_RESPONSE__INIT;
    Goosefs__V1__LoadInfo load;
    Goosefs__V1__LoadTarget target;
    Goosefs__V1__LoadTarget *targets[1];
    std::string asked;

    for (size_t i = 0; i < q->n_targets; i++) {
        asked +=
            std::string(q->targets[i]->path) + " x" + std::to_string(q->targets[i]->copies) + " ";
    }
    Fs(user)->load = asked + std::to_string(q->bytes_per_s) + (q->refresh ? " refresh" : "");
    Fs(user)->load_asked = 0;
    FillLoad(Fs(user), q->id, &load, &target, targets);
    response.load = &load;
    gfs_rpc_reply(call, &response.base);
}

void GetLoads(gfs_rpc_call *call, const ProtobufCMessage *message, void *user)
{
    const auto *q = reinterpret_cast<const Goosefs__V1__GetLoadsRequest *>(message);
    Goosefs__V1__GetLoadsResponse response = GOOSEFS__V1__GET_LOADS_RESPONSE__INIT;
    Goosefs__V1__LoadInfo load;
    Goosefs__V1__LoadInfo *loads[] = {&load};
    Goosefs__V1__LoadTarget target;
    Goosefs__V1__LoadTarget *targets[1];
    Goosefs__V1__LoadMissing missing = GOOSEFS__V1__LOAD_MISSING__INIT;
    Goosefs__V1__LoadMissing *missings[] = {&missing};

    Fs(user)->load_asked++;
    FillLoad(Fs(user), *q->id == '\0' ? "load-1" : q->id, &load, &target, targets);
    if (load.state == GOOSEFS__V1__LOAD_STATE__LOAD_FAILED) {
        missing.path = Text("/hbase/a file");
        missing.error = Text("the origin said no");
        load.missing = missings;
        load.n_missing = 1;
        load.error = Text("1 of 3 files are not cached");
    }
    response.loads = loads;
    response.n_loads = 1;
    gfs_rpc_reply(call, &response.base);
}

void StopLoad(gfs_rpc_call *call, const ProtobufCMessage *message, void *user)
{
    const auto *q = reinterpret_cast<const Goosefs__V1__StopLoadRequest *>(message);
    Goosefs__V1__StopLoadResponse response = GOOSEFS__V1__STOP_LOAD_RESPONSE__INIT;
    Goosefs__V1__LoadInfo load;
    Goosefs__V1__LoadTarget target;
    Goosefs__V1__LoadTarget *targets[1];

    Fs(user)->load = std::string("stopped ") + q->id;
    FillLoad(Fs(user), q->id, &load, &target, targets);
    load.state = GOOSEFS__V1__LOAD_STATE__LOAD_STOPPED;
    response.load = &load;
    gfs_rpc_reply(call, &response.base);
}

void GetPolicies(gfs_rpc_call *call, const ProtobufCMessage *, void *)
{
    Goosefs__V1__GetPoliciesResponse response = GOOSEFS__V1__GET_POLICIES_RESPONSE__INIT;

    gfs_rpc_reply(call, &response.base);
}

} // namespace

FakeFs::FakeFs(FakeWorker *the_worker) : worker(the_worker)
{
    gfs_err err = GFS_ERR_INIT;
    EXPECT_EQ(gfs_rpc_server_new(nullptr, &server_, &err), 0);
    EXPECT_EQ(gfs_rpc_server_listen(server_, "127.0.0.1:0", nullptr, 0, &port_, &err), 0);
    const gfs_rpc_method fs[] = {{"GetStatus", GetStatus},   {"ListStatus", ListStatus},
                                 {"Count", Count},           {"LoadMetadata", LoadMetadata},
                                 {"Mount", Mount},           {"Unmount", Unmount},
                                 {"ListMounts", ListMounts}, {"Create", Create},
                                 {"Remove", Remove},         {"SetAttributes", SetAttributes},
                                 {"GetUnsaved", GetUnsaved}, {"WriteProgress", WriteProgress},
                                 {"Rename", Rename},         {"Persist", Persist},
                                 {nullptr, nullptr}};
    const gfs_rpc_method meta[] = {{"GetMasterInfo", GetMasterInfo},
                                   {"GetQuorumInfo", GetQuorumInfo},
                                   {"TransferLeadership", TransferLeadership},
                                   {"AddQuorumServer", AddQuorumServer},
                                   {"PromoteQuorumServer", PromoteQuorumServer},
                                   {"RemoveQuorumServer", RemoveQuorumServer},
                                   {"Checkpoint", Checkpoint},
                                   {"Backup", Backup},
                                   {nullptr, nullptr}};
    const gfs_rpc_method loads[] = {{"StartLoad", StartLoad},
                                    {"GetLoads", GetLoads},
                                    {"StopLoad", StopLoad},
                                    {"GetPolicies", GetPolicies},
                                    {nullptr, nullptr}};
    const gfs_rpc_method workers[] = {{"ListWorkers", ListWorkers},
                                      {"Free", Free},
                                      {"Decommission", Decommission},
                                      {nullptr, nullptr}};
    EXPECT_EQ(gfs_rpc_server_add_service(server_, &goosefs__v1__file_system_master__descriptor, fs,
                                         this, &err),
              0);
    EXPECT_EQ(gfs_rpc_server_add_service(server_, &goosefs__v1__load_master__descriptor, loads,
                                         this, &err),
              0);
    EXPECT_EQ(gfs_rpc_server_add_service(server_, &goosefs__v1__meta_master__descriptor, meta, this,
                                         &err),
              0);
    EXPECT_EQ(gfs_rpc_server_add_service(server_, &goosefs__v1__worker_master__descriptor, workers,
                                         this, &err),
              0);
    EXPECT_EQ(gfs_rpc_server_start(server_, &err), 0) << err.text;
}

FakeFs::~FakeFs()
{
    gfs_rpc_server_free(server_);
}

Result Goosefs(const std::vector<std::string> &args, const Env &env, FILE *out, FILE *err)
{
    std::vector<std::string> copies = args;
    std::vector<char *> argv = {Text("goosefs")};
    for (auto &arg : copies) {
        argv.push_back(arg.data());
    }
    argv.push_back(nullptr);
    char *out_text = nullptr, *err_text = nullptr;
    size_t out_size = 0, err_size = 0;
    FILE *out_stream = open_memstream(&out_text, &out_size);
    FILE *err_stream = open_memstream(&err_text, &err_size);
    g_env = &env;
    const int code =
        gfs_cli_run(static_cast<int>(argv.size()) - 1, argv.data(), GetEnv,
                    out != nullptr ? out : out_stream, err != nullptr ? err : err_stream);
    fclose(out_stream);
    fclose(err_stream);
    Result result = {code, std::string(out_text, out_size), std::string(err_text, err_size)};
    free(out_text);
    free(err_text);
    return result;
}
