// What masters and workers do with a file that is written.
#include "unit/goosefs/client/fake_cluster.h"

#include <sys/socket.h>

#include <algorithm>

#include <gfs/base/crc32c.h>

void FakeMaster::WriteProgress(gfs_rpc_call *call, const ProtobufCMessage *request, void *user)
{
    auto *self = static_cast<FakeMaster *>(user);
    const auto *r = reinterpret_cast<const Goosefs__V1__WriteProgressRequest *>(request);
    if (self->Refuse(call, true)) {
        return;
    }
    Goosefs__V1__FileInfo info = GOOSEFS__V1__FILE_INFO__INIT;
    Goosefs__V1__WriteGrant grant = GOOSEFS__V1__WRITE_GRANT__INIT;
    Goosefs__V1__WriteProgressResponse response = GOOSEFS__V1__WRITE_PROGRESS_RESPONSE__INIT;
    std::string ticket;
    std::vector<uint64_t> workers;
    {
        std::lock_guard<std::mutex> guard(self->cluster_->mutex);
        ticket = self->cluster_->replace_ticket;
        if (r->id < self->cluster_->held_below) {
            self->cluster_->held.push_back(call);
            return;
        }
        if (self->cluster_->has_other_writer) {
            gfs_rpc_fail(call, GFS_EPRECONDITION, "another client writes the file");
            return;
        }
        if (self->cluster_->failed_reports > 0) {
            self->cluster_->failed_reports--;
            gfs_rpc_fail(call, GFS_EINTERNAL, "a fault of the master");
            return;
        }
        if (r->closes && self->cluster_->refused_closes > 0) {
            self->cluster_->refused_closes--;
            gfs_rpc_fail(call, GFS_EPRECONDITION, "the file is not open");
            return;
        }
        self->cluster_->mtime_ms = r->mtime_ms;
        workers.assign(r->workers, r->workers + r->n_workers);
        self->cluster_->progress.push_back({r->opens != 0, r->closes != 0, r->replace != 0,
                                            r->length, workers, r->left != 0, r->changed != 0,
                                            r->node, r->synced != 0, r->flushed != 0});
        if (r->changed) {
            self->cluster_->length_lags = false;
        }
        info.length_lags = self->cluster_->length_lags;
        info.node = self->cluster_->later_node != 0 ? self->cluster_->later_node : r->id;
        if (r->replace) {
            for (uint64_t more : self->cluster_->replacements) {
                if (workers.size() < self->cluster_->named_max &&
                    std::count(r->without, r->without + r->n_without, more) == 0 &&
                    std::count(workers.begin(), workers.end(), more) == 0) {
                    workers.push_back(more);
                }
            }
        }
    }
    info.id = r->id;
    info.node = r->opens ? r->id + 1000 : info.node;
    grant.writer = r->writer;
    grant.ticket = {ticket.size(), reinterpret_cast<uint8_t *>(ticket.data())};
    grant.n_workers = workers.size();
    grant.workers = workers.data();
    grant.copies = 2;
    response.info = &info;
    response.write = r->replace ? &grant : nullptr;
    gfs_rpc_reply(call, &response.base);
}

void FakeMaster::SetAttributes(gfs_rpc_call *call, const ProtobufCMessage *request, void *user)
{
    auto *self = static_cast<FakeMaster *>(user);
    const auto *r = reinterpret_cast<const Goosefs__V1__SetAttributesRequest *>(request);
    Goosefs__V1__SetAttributesResponse response = GOOSEFS__V1__SET_ATTRIBUTES_RESPONSE__INIT;
    std::function<void()> hook;
    if (self->Refuse(call, true)) {
        return;
    }
    {
        std::lock_guard<std::mutex> guard(self->cluster_->mutex);
        self->cluster_->mtime_ms = r->mtime_ms;
        hook.swap(self->cluster_->on_set_attributes);
    }
    if (hook) {
        hook();
    }
    gfs_rpc_reply(call, &response.base);
}

void FakeMaster::OpenWrite(gfs_rpc_call *call, const ProtobufCMessage *, void *user)
{
    auto *self = static_cast<FakeMaster *>(user);
    if (self->Refuse(call, true)) {
        return;
    }
    Goosefs__V1__WriteGrant grant = GOOSEFS__V1__WRITE_GRANT__INIT;
    Goosefs__V1__OpenWriteResponse response = GOOSEFS__V1__OPEN_WRITE_RESPONSE__INIT;
    std::unique_lock<std::mutex> guard(self->cluster_->mutex);
    const int n = ++self->cluster_->grants;
    const auto hook = self->cluster_->on_open_write;
    guard.unlock();
    std::string ticket = hook ? hook(n) : "fresh";
    grant.writer = UINT64_C(5) << 32;
    grant.ticket = {ticket.size(), reinterpret_cast<uint8_t *>(ticket.data())};
    response.write = &grant;
    gfs_rpc_reply(call, &response.base);
}

void FakeMaster::Persist(gfs_rpc_call *call, const ProtobufCMessage *, void *user)
{
    auto *self = static_cast<FakeMaster *>(user);
    Goosefs__V1__FileInfo info = GOOSEFS__V1__FILE_INFO__INIT;
    Goosefs__V1__PersistResponse response = GOOSEFS__V1__PERSIST_RESPONSE__INIT;
    std::string why = "told to fail";
    if (self->Refuse(call, true)) {
        return;
    }
    {
        std::lock_guard<std::mutex> guard(self->cluster_->mutex);
        auto &errors = self->cluster_->persist_errors;
        info.written = !errors.empty();
        response.error = errors.empty() ? 0 : errors.front();
        if (errors.size() > 1 || response.error == GFS_EUNAVAIL) {
            errors.erase(errors.begin()); // the last one stays
        }
    }
    info.origin_error = why.data();
    response.info = &info;
    gfs_rpc_reply(call, &response.base);
}

// Carries a change out and answers it.
bool FakeWorker::Change(int fd, const gfs_data_header &request, const gfs_data_target &target,
                        int refused)
{
    std::string data(
        request.type == GFS_DATA_WRITE ? sizeof(gfs_data_checksums) + target.length : 0, '\0');
    size_t have = 0;
    while (have < data.size()) {
        const ssize_t n = recv(fd, data.data() + have, data.size() - have, 0);
        if (n <= 0) {
            return false;
        }
        have += static_cast<size_t>(n);
    }
    gfs_data_checksums checksums = {};
    data.copy(reinterpret_cast<char *>(&checksums), sizeof(checksums));
    data.erase(0, sizeof(checksums));
    for (size_t at = 0; at < data.size(); at += GFS_DATA_CHUNK) {
        const uint32_t sent = checksums.crcs[at / GFS_DATA_CHUNK];
        EXPECT_EQ(gfs_crc32c(0, &data[at], std::min<size_t>(data.size() - at, GFS_DATA_CHUNK)),
                  sent);
    }
    if (hang) {
        return true;
    }
    if (request.type == GFS_DATA_WRITE && hangs_up > 0) {
        hangs_up--;
        shutdown(fd, SHUT_RDWR);
        return false;
    }
    if (before_answer) {
        before_answer();
    }

    gfs_data_header header = {};
    gfs_data_written answer = {};
    header.magic = GFS_DATA_MAGIC;
    header.type = request.type;
    header.id = request.id;
    header.status = static_cast<int16_t>(refused < 0 ? refused : write_status.load());
    if (header.status == 0) {
        answer.flags =
            request.type == GFS_DATA_STAT && rebooted ? GFS_DATA_ENDED | GFS_DATA_REBOOTED : 0;
        rebooted = answer.flags != 0;
        answer.flags |= inherits_doubt.exchange(false) ? GFS_DATA_REBOOTED : 0;
        header.status = static_cast<int16_t>(fails ? fails(request.type) : 0);
    }
    {
        std::lock_guard<std::mutex> guard(file_mutex_);
        if (header.status == 0 && request.type == GFS_DATA_SNAPSHOT) {
            written_ = !written_
                           ? ""
                           : OriginBytes(snapshot_end)
                                 .replace(0, GFS_DATA_SNAPSHOT_UNIT, GFS_DATA_SNAPSHOT_UNIT, '\0');
        }
        if (header.status == 0 && !written_ && (target.flags & GFS_DATA_CREATE) == 0) {
            header.status = GFS_ESTALE;
        }
        if (header.status == 0) {
            if (!written_) {
                written_.emplace();
            }
            if (request.type == GFS_DATA_TRUNCATE) {
                written_->resize(target.offset);
            } else if (request.type == GFS_DATA_WRITE) {
                received += data.size();
                written_->resize(std::max<size_t>(written_->size(), target.offset + data.size()));
                written_->replace(target.offset, data.size(), data);
            }
            answer.length = written_->size();
        }
    }
    syncs += request.type == GFS_DATA_SYNC ? 1 : 0;
    closes += request.type == GFS_DATA_CLOSE ? 1 : 0;
    header.body_len = header.status == 0 ? sizeof(answer) : 0;
    std::string frame(reinterpret_cast<char *>(&header), sizeof(header));
    frame.append(reinterpret_cast<char *>(&answer), header.body_len);
    return send(fd, frame.data(), frame.size(), MSG_NOSIGNAL) == static_cast<ssize_t>(frame.size());
}

void FakeMaster::FindBlock(gfs_rpc_call *call, const ProtobufCMessage *request, void *user)
{
    auto *self = static_cast<FakeMaster *>(user);
    const auto *r = reinterpret_cast<const Goosefs__V1__FindBlockRequest *>(request);
    if (self->Refuse(call, r->write != 0)) {
        return;
    }
    Goosefs__V1__FileInfo info = GOOSEFS__V1__FILE_INFO__INIT;
    Goosefs__V1__WriteGrant grant = GOOSEFS__V1__WRITE_GRANT__INIT;
    Goosefs__V1__FindBlockResponse response = GOOSEFS__V1__FIND_BLOCK_RESPONSE__INIT;
    std::string read = "ticket", write = "write";
    std::vector<uint64_t> ids = {11, 22};
    {
        std::lock_guard<std::mutex> guard(self->cluster_->mutex);
        self->cluster_->finds++;
        info.version_id = self->cluster_->version_id;
        info.length = self->cluster_->file_length;
        info.open = self->cluster_->open;
        response.block_size = self->cluster_->block_size;
        response.for_all = self->cluster_->for_all;
        response.drop = self->cluster_->drop;
    }
    if (response.block_size == 0 || r->block_id >> 24 != 7) {
        gfs_rpc_fail(call, GFS_EPRECONDITION, "no file has the block");
        return;
    }
    info.id = info.node = 77;
    info.ticket = {read.size(), reinterpret_cast<uint8_t *>(read.data())};
    grant.writer = UINT64_C(5) << 32;
    grant.ticket = {write.size(), reinterpret_cast<uint8_t *>(write.data())};
    grant.n_workers = ids.size();
    grant.workers = ids.data();
    grant.copies = 2;
    response.info = &info;
    response.write = r->write ? &grant : nullptr;
    gfs_rpc_reply(call, &response.base);
}
