// Masters that lease their only directory to their only client.
#include "unit/goosefs/client/fake_cluster.h"

#include <gfs/ticket/range.h>

void FakeMaster::Lookup(gfs_rpc_call *call, const ProtobufCMessage *request, void *user)
{
    auto *self = static_cast<FakeMaster *>(user);
    const auto *r = reinterpret_cast<const Goosefs__V1__LookupRequest *>(request);
    if (self->Refuse(call, false, /*counted=*/true)) {
        return;
    }
    Goosefs__V1__FileInfo info = GOOSEFS__V1__FILE_INFO__INIT;
    Goosefs__V1__LookupResponse response = GOOSEFS__V1__LOOKUP_RESPONSE__INIT;
    {
        std::lock_guard<std::mutex> guard(self->cluster_->mutex);
        const auto at = self->cluster_->names.find(r->name);
        response.index = self->cluster_->journal;
        if (at != self->cluster_->names.end()) {
            info.id = info.node = at->second;
            response.info = &info;
        }
    }
    info.name = r->name;
    info.parent_id = r->parent_id;
    gfs_rpc_reply(call, &response.base);
}

void FakeMaster::Remove(gfs_rpc_call *call, const ProtobufCMessage *, void *user)
{
    auto *self = static_cast<FakeMaster *>(user);
    if (!self->Refuse(call, true)) {
        self->cluster_->removal = call;
    }
}

void FakeMaster::AnswerLeases()
{
    std::vector<gfs_rpc_call *> waiting;
    Goosefs__V1__LeaseResponse response = GOOSEFS__V1__LEASE_RESPONSE__INIT;
    uint64_t directory = 7;
    {
        std::lock_guard<std::mutex> guard(cluster_->mutex);
        for (auto at = cluster_->waiting.begin(); at != cluster_->waiting.end();) {
            if (at->first == index_) {
                waiting.push_back(at->second);
                at = cluster_->waiting.erase(at);
            } else {
                ++at;
            }
        }
        response.session = cluster_->session;
        response.recall = cluster_->recall;
        response.n_recalled = cluster_->recall > cluster_->done ? 1 : 0;
    }
    response.lease_ms = 2000;
    response.recalled = &directory;
    for (gfs_rpc_call *call : waiting) {
        gfs_rpc_reply(call, &response.base);
    }
}

void FakeMaster::Lease(gfs_rpc_call *call, const ProtobufCMessage *request, void *user)
{
    auto *self = static_cast<FakeMaster *>(user);
    const auto *r = reinterpret_cast<const Goosefs__V1__LeaseRequest *>(request);
    Goosefs__V1__LeaseResponse response = GOOSEFS__V1__LEASE_RESPONSE__INIT;
    Goosefs__V1__LeaseGrant grant = GOOSEFS__V1__LEASE_GRANT__INIT;
    Goosefs__V1__LeaseGrant *grants = &grant;
    if (self->Refuse(call, true)) {
        return;
    }
    self->AnswerLeases();
    {
        std::lock_guard<std::mutex> guard(self->cluster_->mutex);
        FakeCluster *c = self->cluster_;
        if (r->session == 0) {
            c->session++;
        }
        c->done = r->done;
        c->wait_ms = r->wait_ms;
        c->heard.notify_all();
        if (r->n_directories == 0 && r->wait_ms > 0 && c->done == c->recall) {
            c->waiting.emplace_back(self->index_, call);
            return;
        }
        response.session = c->session;
        response.recall = c->recall;
        response.n_recalled = c->recall > c->done ? 1 : 0;
        response.n_grants = r->n_directories > 0 && !c->renames ? 1 : 0;
        grant.index = c->journal;
    }
    response.lease_ms = 2000;
    grant.directory = 7;
    grant.fresh_ms = -1;
    response.grants = &grants;
    response.recalled = &grant.directory;
    gfs_rpc_reply(call, &response.base);
}

void FakeMaster::Rename(const std::string &from, const std::string &to)
{
    uint64_t recall;
    {
        std::lock_guard<std::mutex> guard(cluster_->mutex);
        recall = ++cluster_->recall;
        cluster_->renames = true;
    }
    AnswerLeases();
    std::unique_lock<std::mutex> guard(cluster_->mutex);
    EXPECT_TRUE(cluster_->heard.wait_for(guard, std::chrono::seconds(30),
                                         [&] { return cluster_->done == recall; }));
    cluster_->journal++;
    cluster_->names[to] = cluster_->names[from];
    cluster_->names.erase(from);
    cluster_->renames = false;
}

// The directory is empty, and the first worker keeps the log.
void FakeMaster::Delegate(gfs_rpc_call *call, const ProtobufCMessage *, void *user)
{
    auto *self = static_cast<FakeMaster *>(user);
    if (self->Refuse(call, true)) {
        return;
    }
    Goosefs__V1__DelegateResponse response = GOOSEFS__V1__DELEGATE_RESPONSE__INIT;
    Goosefs__V1__WriteGrant grant = GOOSEFS__V1__WRITE_GRANT__INIT;
    Goosefs__V1__FileInfo info = GOOSEFS__V1__FILE_INFO__INIT;
    uint8_t ticket[GFS_RANGE_TICKET_SIZE];
    gfs_range_ticket range = {};
    uint64_t worker = 0;
    {
        std::lock_guard<std::mutex> guard(self->cluster_->mutex);
        worker = self->cluster_->workers.at(0)->id();
        response.index = ++self->cluster_->journal;
    }
    range.count = 1000;
    range.first_inode_id = range.first_file_id = response.index * range.count;
    gfs_range_ticket_sign(&kKey, &range, ticket);
    grant.writer = range.first_file_id;
    grant.ticket = {sizeof(ticket), ticket};
    grant.workers = &worker;
    grant.n_workers = 1;
    info.id = info.node = 7;
    info.directory = true;
    response.delegation = range.first_inode_id + range.count - 1;
    response.count = range.count;
    response.path_max = 100;
    response.directory = self->cluster_->recalls_at_once ? nullptr : &info;
    response.write = &grant;
    gfs_rpc_reply(call, &response.base);
}

void FakeMaster::Batch(gfs_rpc_call *call, const ProtobufCMessage *request, void *user)
{
    auto *self = static_cast<FakeMaster *>(user);
    const auto *r = reinterpret_cast<const Goosefs__V1__BatchRequest *>(request);
    if (self->Refuse(call, true)) {
        return;
    }
    if (self->cluster_->journal_is_full) {
        gfs_rpc_fail(call, GFS_ENOSPC, "the masters' disks are full");
        return;
    }
    Goosefs__V1__BatchResponse response = GOOSEFS__V1__BATCH_RESPONSE__INIT;
    response.applied = r->offset + r->records.len;
    response.ended = r->ends;
    self->cluster_->ended_delegations += r->ends && r->delegation != 0 ? 1 : 0;
    response.refused_create = r->records.len > 0 && self->cluster_->refuses_creates;
    response.failed = response.refused_create ? 1 : 0;
    gfs_rpc_reply(call, &response.base);
}
