// A master and a worker: from the bytes that a client sends to the origin.
#include <gfs/worker/worker.h>

#include "unit/goosefs/master/inside.h"
#include "unit/goosefs/master/writable_fixture.h"
#include "unit/goosefs/worker/data_client.h"

using namespace gfs_test;
namespace fs = std::filesystem;

namespace
{

class RealWorker : public WritableMount
{
  protected:
    void SetUp() override
    {
        gfs_worker_config c = {};
        gfs_err err = GFS_ERR_INIT;

        cluster.StartAll();
        ASSERT_NO_FATAL_FAILURE(Mount());
        snprintf(c.hostname, sizeof(c.hostname), "w");
        snprintf(c.bind_host, sizeof(c.bind_host), "127.0.0.1");
        snprintf(c.masters[0], sizeof(c.masters[0]), "%s", Cluster::Rpc(1).c_str());
        c.n_masters = 1;
        c.web_port = -1;
        snprintf(c.local_roots, sizeof(c.local_roots), "/");
        c.n_tiers = 1;
        snprintf(c.tiers[0].alias, sizeof(c.tiers[0].alias), "HDD");
        snprintf(c.tiers[0].path, sizeof(c.tiers[0].path), "%s", state.Sub("cache").c_str());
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
        c.drain_ns = GFS_NS_PER_S;
        ASSERT_EQ(0, gfs_worker_start(&c, nullptr, metrics, &worker, &err)) << err.text;
    }
    void TearDown() override
    {
        __atomic_store_n(&gfs_test_mono_jump_ms, 0, __ATOMIC_RELAXED);
        gfs_worker_stop(worker);
        gfs_metrics_free(metrics);
    }
    // One request with the ticket that a master gave.
    DataClient::Answer Call(uint16_t type, const ProtobufCBinaryData &ticket,
                            const std::string &data, uint32_t length = 0)
    {
        gfs_data_target target = {};
        DataClient client(gfs_worker_data_port(worker));

        target.length = length != 0 ? length : static_cast<uint32_t>(data.size());
        target.ticket_len = static_cast<uint16_t>(ticket.len);
        target.flags = type == GFS_DATA_WRITE ? GFS_DATA_CREATE : 0;
        EXPECT_TRUE(client.Send(DataClient::Frame(
            type, 1,
            std::string(reinterpret_cast<char *>(&target), sizeof(target)) +
                std::string(reinterpret_cast<char *>(ticket.data), ticket.len) + data)));
        return client.Receive();
    }
    size_t WrittenFiles() const
    {
        size_t n = 0;
        for (const auto &entry : fs::recursive_directory_iterator(state.Sub("cache"))) {
            n += entry.is_regular_file() &&
                         entry.path().string().find("/written/") != std::string::npos
                     ? 1
                     : 0;
        }
        return n;
    }
    std::string Content(const std::string &name) const
    {
        std::ifstream in(origin.Sub(name), std::ios::binary);
        return std::string(std::istreambuf_iterator<char>(in), {});
    }

    gfs_metrics *metrics = gfs_metrics_new();
    gfs_worker *worker = nullptr;
};

TEST_F(RealWorker, what_is_written_can_be_read_at_once_and_reaches_the_origin)
{
    const uint64_t dir = Node("/m");
    Reply made;
    ASSERT_TRUE(Eventually([&] { // the worker's first heartbeat
        made = edit.Create(dir, "x", 7);
        return made.code == 0;
    })) << made.text;
    const auto *created = made.As<Goosefs__V1__CreateResponse>();
    ASSERT_EQ(created->write->n_workers, 1u);
    ASSERT_TRUE(Eventually([&] { // it may not have read the answer yet, which has the tickets' keys
        return Call(GFS_DATA_WRITE, created->write->ticket, "hello").header.status == 0;
    }));
    ASSERT_EQ(edit.WriteProgress(created->info->id, created->write->writer, {.length = 5}).code, 0);

    const Reply seen = Stat("/m/x");
    const auto *info = seen.As<Goosefs__V1__GetStatusResponse>()->info;
    EXPECT_EQ(Call(GFS_DATA_READ, info->ticket, "", 5).body, "hello");
    EXPECT_EQ(Call(GFS_DATA_WRITE, info->ticket, "no").header.status, GFS_EPERM);

    ASSERT_EQ(Call(GFS_DATA_CLOSE, created->write->ticket, "").header.status, 0);
    ASSERT_EQ(
        edit.WriteProgress(created->info->id, created->write->writer, {.length = 5, .closes = true})
            .code,
        0);
    __atomic_add_fetch(&gfs_test_mono_jump_ms, 6000, __ATOMIC_RELAXED);
    EXPECT_TRUE(Eventually(
        [&] { return !Stat("/m/x").As<Goosefs__V1__GetStatusResponse>()->info->written; }));
    EXPECT_EQ(Content("x"), "hello");

    EXPECT_EQ(WrittenFiles(), 1u);
    EXPECT_TRUE(Eventually([&] {
        __atomic_add_fetch(&gfs_test_mono_jump_ms, 1000, __ATOMIC_RELAXED);
        return WrittenFiles() == 0;
    }));
}

TEST_F(RealWorker, after_a_load_files_are_read_without_their_origin)
{
    const std::string large(300000, 'l');
    Goosefs__V1__StartLoadRequest start = GOOSEFS__V1__START_LOAD_REQUEST__INIT;
    Goosefs__V1__GetLoadsRequest get = GOOSEFS__V1__GET_LOADS_REQUEST__INIT;
    Goosefs__V1__LoadTarget target = GOOSEFS__V1__LOAD_TARGET__INIT;
    Goosefs__V1__LoadTarget *targets[] = {&target};
    std::string id = "load", path = "/m";
    Reply reply;

    origin.Write("large", large);
    origin.Write("d/small", "small");
    target.path = path.data();
    start.id = get.id = id.data();
    start.targets = targets;
    start.n_targets = 1;
    start.refresh = true;
    reply = cluster.At(1).Call(goosefs__v1__load_master__descriptor, "StartLoad", &start.base);
    ASSERT_EQ(reply.code, 0) << reply.text;
    ASSERT_TRUE(Eventually([&] {
        reply = cluster.At(1).Call(goosefs__v1__load_master__descriptor, "GetLoads", &get.base);
        return reply.code != 0 || reply.As<Goosefs__V1__GetLoadsResponse>()->loads[0]->state !=
                                      GOOSEFS__V1__LOAD_STATE__LOAD_RUNNING;
    }));
    ASSERT_EQ(reply.code, 0) << reply.text;
    const auto *load = reply.As<Goosefs__V1__GetLoadsResponse>()->loads[0];
    EXPECT_EQ(load->state, GOOSEFS__V1__LOAD_STATE__LOAD_COMPLETE) << load->error;
    EXPECT_GE(load->bytes_done, large.size() + 5);

    const Reply seen = Stat("/m/large");
    const Reply small = Stat("/m/d/small");
    fs::remove_all(origin.Sub("d"));
    fs::remove(origin.Sub("large"));
    EXPECT_EQ(Call(GFS_DATA_READ, seen.As<Goosefs__V1__GetStatusResponse>()->info->ticket, "",
                   static_cast<uint32_t>(large.size()))
                  .body,
              large);
    EXPECT_EQ(
        Call(GFS_DATA_READ, small.As<Goosefs__V1__GetStatusResponse>()->info->ticket, "", 5).body,
        "small");
}

} // namespace
