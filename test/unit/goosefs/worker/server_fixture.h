// A data server on a store in memory, with an origin that a test controls.
#ifndef GFS_TEST_WORKER_SERVER_FIXTURE_H
#define GFS_TEST_WORKER_SERVER_FIXTURE_H

#include <string>
#include <vector>

#include <gtest/gtest.h>

#include <gfs/base/clock.h>

extern "C" {
#include "server/server.h"
}

#include "data_client.h"
#include "fake_origin.h"
#include "support/temp_dir.h"

constexpr uint32_t kBlock = 65536;
constexpr uint64_t kExtent = 64 * kBlock;

class Server : public testing::Test
{
  protected:
    void SetUp() override
    {
        snprintf(tier_.alias, sizeof(tier_.alias), "MEM");
        snprintf(tier_.path, sizeof(tier_.path), "%s", dir_.c_str());
        tier_.quota = 64 << 20;
        tier_.high = 0.9;
        tier_.low = 0.8;
        store_config_.tiers = &tier_;
        store_config_.n_tiers = 1;
        store_config_.data_folder = "w";
        store_config_.block_size = kBlock;
        store_config_.extent_size = kExtent;
        store_config_.fetch_threads = 4;
        store_config_.queue_max = 1000;
        store_config_.read_through_max = 64 << 20;
        store_config_.open_files = 16;
        store_config_.extents_max = 1000;
        store_config_.fetch = FakeOrigin::Fetch;
        store_config_.fetch_arg = &origin_;
        socket_ = dir_ + "/data.sock";
        tickets_ = gfsi_worker_tickets_new((dir_ + "/keys").c_str());
        TakeKeys({1});
        server_config_.tickets = tickets_;
        server_config_.address = "127.0.0.1:0";
        server_config_.local_socket = socket_.c_str();
        server_config_.send_threads = 3;
        server_config_.connections_max = 20;
        server_config_.stall_ns = 60 * GFS_NS_PER_S;
        server_config_.dead_ns = 60 * GFS_NS_PER_S;
    }

    // As a heartbeat brings them.
    void TakeKeys(const std::vector<uint64_t> &numbers)
    {
        Goosefs__V1__WorkerHeartbeatResponse response =
            GOOSEFS__V1__WORKER_HEARTBEAT_RESPONSE__INIT;
        std::vector<gfs_ticket_key> keys;
        std::vector<Goosefs__V1__TicketKey> rows(numbers.size());
        std::vector<Goosefs__V1__TicketKey *> pointers;

        for (uint64_t number : numbers) {
            keys.push_back(DataClient::Key(number));
        }
        for (size_t i = 0; i < keys.size(); i++) {
            rows[i] = GOOSEFS__V1__TICKET_KEY__INIT;
            rows[i].number = keys[i].number;
            rows[i].key = {sizeof(keys[i].key), keys[i].key};
            pointers.push_back(&rows[i]);
        }
        response.n_ticket_keys = pointers.size();
        response.ticket_keys = pointers.data();
        gfsi_worker_tickets_take(tickets_, &response);
    }

    void Start()
    {
        ASSERT_EQ(0, gfsi_worker_store_open(&store_config_, &store_, &err_)) << err_.text;
        server_config_.store = store_;
        ASSERT_EQ(0, gfsi_worker_server_start(&server_config_, &server_, &err_)) << err_.text;
        port_ = gfsi_worker_server_port(server_);
    }

    void Stop()
    {
        if (store_ != nullptr) {
            gfsi_worker_store_cancel(store_);
        }
        server_ = gfsi_worker_server_stop(server_);
        store_ = gfsi_worker_store_close(store_);
    }

    void TearDown() override
    {
        Stop();
        gfsi_worker_tickets_free(tickets_);
    }

    static DataClient::Target Target(uint64_t inode, uint64_t length, uint64_t offset, uint32_t n)
    {
        DataClient::Target t;

        t.inode_id = inode;
        t.file_length = length;
        t.offset = offset;
        t.length = n;
        return t;
    }

    static std::string Expected(uint64_t offset, uint64_t n)
    {
        return FakeOrigin::Expected("dir/file", "\"v1\"", offset, n);
    }

    TempDir temp_{TempDir::Memory()}; // the index is synced at each write
    std::string dir_ = temp_.path();
    std::string socket_;
    FakeOrigin origin_;
    gfs_worker_tier tier_ = {};
    gfsi_worker_store_config store_config_ = {};
    gfsi_worker_server_config server_config_ = {};
    gfsi_worker_tickets *tickets_ = nullptr;
    gfsi_worker_store *store_ = nullptr;
    gfsi_worker_server *server_ = nullptr;
    uint16_t port_ = 0;
    gfs_err err_ = GFS_ERR_INIT;
};

#endif
