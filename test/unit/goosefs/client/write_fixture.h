// A writer of one file, with three fake workers.
#pragma once

#include "unit/goosefs/client/fake_cluster.h"

#include <gfs/client/write.h>

#include "support/eventually.h"

class WriteTest : public MasterTest
{
  protected:
    void SetUp() override
    {
        for (uint64_t id : {11, 22, 33}) {
            workers_.push_back(std::make_unique<FakeWorker>(id));
            cluster_.workers.push_back(workers_.back().get());
        }
        cluster_.replacements = {11, 22}; // on a busy machine one may seem to be away
        MasterTest::SetUp();
    }
    void Sync()
    {
        ASSERT_GE(gfs_writer_sync(writer_, 0, &err_), 0) << err_.text;
    }
    void TearDown() override
    {
        if (writer_ != nullptr) {
            EXPECT_EQ(Close(), 0) << err_.text;
        }
        MasterTest::TearDown();
        workers_.clear();
    }
    int Open(gfs_writer_from from = GFS_WRITER_CREATED, uint64_t length = 0, bool copy = false,
             int64_t patience = kLong)
    {
        std::string write = "write", read = "ticket";
        Goosefs__V1__FileInfo info = GOOSEFS__V1__FILE_INFO__INIT;
        Goosefs__V1__WriteGrant grant = GOOSEFS__V1__WRITE_GRANT__INIT;
        info.id = inode_;
        info.node = inode_;
        info.length = length;
        info.length_lags = cluster_.length_lags;
        info.ticket = {read.size(), reinterpret_cast<uint8_t *>(read.data())};
        grant.writer = UINT64_C(5) << 32;
        grant.ticket = {write.size(), reinterpret_cast<uint8_t *>(write.data())};
        grant.n_workers = granted_.size();
        grant.workers = granted_.data();
        grant.copy = copy;
        grant.copies = 2;
        grant.n_heirs = heirs_.size();
        grant.heirs = heirs_.data();
        grant.inherit_ticket = grant.ticket;
        grant.length_max = length_max_;
        err_ = GFS_ERR_INIT;
        return gfs_writer_open(client_, &info, &grant, from, In(patience), &writer_, &err_);
    }
    int Write(const std::string &data, uint64_t offset, int64_t deadline = 0)
    {
        err_ = GFS_ERR_INIT;
        return gfs_writer_pwrite(writer_, data.data(), data.size(), offset, deadline, &err_);
    }
    std::string Read(size_t size, uint64_t offset)
    {
        std::string data(size, '\0');
        const ssize_t n = gfs_writer_pread(writer_, data.data(), size, offset, 0, &err_);
        EXPECT_GE(n, 0) << err_.text;
        data.resize(n > 0 ? static_cast<size_t>(n) : 0);
        return data;
    }
    // To read a written file, with the length that the masters know.
    gfs_client_file *OpenWritten(uint64_t length, std::vector<uint64_t> ids = {22, 33},
                                 uint64_t node = 77, bool is_open = false)
    {
        std::string ticket = "ticket";
        Goosefs__V1__FileInfo info = GOOSEFS__V1__FILE_INFO__INIT;
        info.id = node;
        info.node = node;
        info.length = length;
        info.open = is_open;
        info.ticket = {ticket.size(), reinterpret_cast<uint8_t *>(ticket.data())};
        info.n_written_on = ids.size();
        info.written_on = ids.data();
        gfs_client_file *file = nullptr;
        EXPECT_EQ(gfs_client_file_open(client_, &info, &file, &err_), 0) << err_.text;
        return file;
    }
    int Close()
    {
        gfs_writer *writer = writer_;
        writer_ = nullptr;
        return gfs_writer_close(writer, In(kLong), &err_);
    }
    int Remove(uint64_t dir, std::string name)
    {
        Goosefs__V1__RemoveRequest request = GOOSEFS__V1__REMOVE_REQUEST__INIT;
        Goosefs__V1__RemoveResponse *response = nullptr;
        uint8_t id[GFS_CLIENT_OPERATION_ID];
        gfs_client_operation_id(id);
        request.operation_id = {sizeof(id), id};
        request.parent_id = dir;
        request.name = name.data();
        const int rc = gfs_client_remove(client_, &request, &response, 0, nullptr);
        goosefs__v1__remove_response__free_unpacked(response, nullptr);
        return rc;
    }
    std::vector<FakeCluster::Progress> Progress()
    {
        std::lock_guard<std::mutex> guard(cluster_.mutex);
        return cluster_.progress;
    }
    static std::string Pattern(size_t size)
    {
        std::string data(size, '\0');
        for (size_t i = 0; i < size; i++) {
            data[i] = ByteAt(i * 7);
        }
        return data;
    }

    std::vector<std::unique_ptr<FakeWorker>> workers_;
    gfs_writer *writer_ = nullptr;
    uint64_t inode_ = 77;
    uint64_t length_max_ = 0;
    std::vector<uint64_t> granted_ = {11, 22};
    std::vector<uint64_t> heirs_;
};
