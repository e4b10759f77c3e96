// The worker's service for GooseFS's own clients, between a foreign gRPC client and masters and workers that do as told.
#include <gfs/sdk/worker.h>

#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <future>
#include <thread>

#include <gfs/base/file.h>

#include "pool_priv.h"
#include "sdk.pb-c.h"
#include "support/eventually.h"
#include "support/grpc_stream.h"
#include "support/http2.h"
#include "support/net.h"
#include "support/temp_dir.h"
#include "unit/goosefs/client/fake_cluster.h"

extern "C" {
struct gfsi_sdk_buffers;
struct gfsi_sdk_buffer;
gfsi_sdk_buffers *gfsi_sdk_buffers_new(void);
void gfsi_sdk_buffers_free(gfsi_sdk_buffers *buffers);
int gfsi_sdk_buffer_get(gfsi_sdk_buffers *buffers, uint64_t host, size_t len,
                        gfsi_sdk_buffer **out);
void gfsi_sdk_buffer_put(void *arg);
}

namespace
{

constexpr char kService[] = "/com.qcloud.cos.goosefs.grpc.block.BlockWorker/";
constexpr uint64_t kMiB = 1 << 20;
const std::string kToken = "0123456789abcdef";

constexpr int64_t Block(int64_t index, int64_t file = 7)
{
    return file << 24 | index;
}

class SdkWorker : public MasterTest
{
  protected:
    bool anonymous_read_ = true;

    void SetUp() override
    {
        for (uint64_t id : {11, 22}) {
            workers_.push_back(std::make_unique<FakeWorker>(id));
            cluster_.workers.push_back(workers_.back().get());
        }
        cluster_.block_size = 4 * kMiB;
        cluster_.file_length = 10 * kMiB;
        cluster_.for_all = true;
        MasterTest::SetUp();
        ASSERT_EQ(
            gfs_file_write_atomic(token_.c_str(), kToken.data(), kToken.size(), 0600, nullptr), 0);
        const std::string masters = Masters();
        gfs_sdk_worker_opts opts = {};
        opts.masters = masters.c_str();
        opts.token_file = token_.c_str();
        opts.anonymous_read = anonymous_read_;
        opts.metrics = metrics_;
        ASSERT_EQ(gfs_sdk_worker_start(&opts, &worker_, &err_), 0) << err_.text;
        Listen();
    }
    void TearDown() override
    {
        shutdown(listener_, SHUT_RDWR);
        acceptor_.join();
        close(listener_);
        gfs_sdk_worker_stop(worker_, 0);
        gfs_sdk_worker_free(worker_);
        gfs_metrics_free(metrics_);
        MasterTest::TearDown();
        workers_.clear();
    }

    void Tell(const std::function<void(FakeCluster *)> &what)
    {
        std::lock_guard<std::mutex> guard(cluster_.mutex);
        what(&cluster_);
    }

    // By default of somebody who has the token.
    void Authenticate(const std::string &user = "me:" + kToken)
    {
        GrpcStream stream(
            target_, "/com.qcloud.cos.goosefs.grpc.sasl.SaslAuthenticationService/authenticate",
            "trusted");
        std::string plain = std::string("\0", 1) + user + std::string("\0noPassword", 11);
        Sdk__SaslMessage message = SDK__SASL_MESSAGE__INIT;
        message.client_id = const_cast<char *>("trusted");
        message.scheme = 1;
        message.message = {plain.size(), reinterpret_cast<uint8_t *>(plain.data())};
        ASSERT_TRUE(stream.SendMessage(&message.base));
        ASSERT_TRUE(stream.ReadBytes());
        session_ = "trusted";
    }

    std::unique_ptr<GrpcStream> Read(int64_t block, int64_t offset, int64_t length,
                                     int64_t version = 0, int32_t window = 0, int64_t piece = kMiB)
    {
        auto stream =
            std::make_unique<GrpcStream>(target_, std::string(kService) + "ReadBlock", session_);
        Sdk__ReadRequest request = SDK__READ_REQUEST__INIT;
        Sdk__OpenUfsBlockOptions ufs = SDK__OPEN_UFS_BLOCK_OPTIONS__INIT;
        request.block_id = block;
        request.offset = offset;
        request.length = length;
        request.chunk_size = piece;
        request.prefetch_window = window;
        ufs.mount_id = version;
        request.ufs = &ufs;
        EXPECT_TRUE(stream->SendMessage(&request.base));
        return stream;
    }
    // All bytes of it; no piece is longer than was asked for.
    static std::string Bytes(GrpcStream *stream)
    {
        std::string all;
        while (const auto bytes = stream->ReadBytes()) {
            auto *response = sdk__read_response__unpack(
                nullptr, bytes->size(), reinterpret_cast<const uint8_t *>(bytes->data()));
            if (response == nullptr || response->chunk == nullptr) {
                ADD_FAILURE() << "no chunk";
                break;
            }
            EXPECT_LE(response->chunk->data.len, kMiB);
            all.append(reinterpret_cast<char *>(response->chunk->data.data),
                       response->chunk->data.len);
            sdk__read_response__free_unpacked(response, nullptr);
        }
        return all;
    }
    static void Acknowledge(GrpcStream *stream, int64_t offset)
    {
        Sdk__ReadRequest received = SDK__READ_REQUEST__INIT;
        received.offset_received = offset;
        EXPECT_TRUE(stream->SendMessage(&received.base));
    }
    static std::string Expected(uint64_t offset, uint64_t length)
    {
        std::string bytes(length, '\0');
        for (uint64_t i = 0; i < length; i++) {
            bytes[i] = ByteAt(offset + i);
        }
        return bytes;
    }

    int64_t Sent()
    {
        return gfs_metric_value(
            gfs_metrics_get(metrics_, GFS_METRIC_COUNTER, "goosefs_sdk_read_bytes_total", "", ""));
    }

    int64_t Cached(int64_t block)
    {
        GrpcStream stream(target_, std::string(kService) + "CheckBlocks", session_);
        Sdk__CheckBlocksRequest request = SDK__CHECK_BLOCKS_REQUEST__INIT;
        request.block_ids = &block;
        request.n_block_ids = 1;
        EXPECT_TRUE(stream.SendMessage(&request.base));
        EXPECT_TRUE(stream.HalfClose());
        const auto bytes = stream.ReadBytes();
        auto *response = sdk__check_blocks_response__unpack(
            nullptr, bytes ? bytes->size() : 0,
            reinterpret_cast<const uint8_t *>(bytes ? bytes->data() : nullptr));
        const int64_t cached =
            response != nullptr && response->n_cached == 1 ? response->cached[0]->bytes : -1;
        sdk__check_blocks_response__free_unpacked(response, nullptr);
        return cached;
    }
    void ReplaceToken(const std::string &token)
    {
        ASSERT_EQ(gfs_file_write_atomic(token_.c_str(), token.data(), token.size(), 0600, nullptr),
                  0);
    }

    std::unique_ptr<GrpcStream> Write(int64_t block, uint64_t room)
    {
        auto stream =
            std::make_unique<GrpcStream>(target_, std::string(kService) + "WriteBlock", session_);
        Sdk__WriteCommand command = SDK__WRITE_COMMAND__INIT;
        command.id = block;
        command.space_to_reserve = static_cast<int64_t>(room);
        SendCommand(stream.get(), &command);
        return stream;
    }
    static void SendCommand(GrpcStream *stream, Sdk__WriteCommand *command)
    {
        Sdk__WriteRequest request = SDK__WRITE_REQUEST__INIT;
        request.value_case = SDK__WRITE_REQUEST__VALUE_COMMAND;
        request.command = command;
        EXPECT_TRUE(stream->SendMessage(&request.base));
    }
    static void SendChunk(GrpcStream *stream, const std::string &bytes)
    {
        Sdk__Chunk chunk = SDK__CHUNK__INIT;
        Sdk__WriteRequest request = SDK__WRITE_REQUEST__INIT;
        chunk.data = {bytes.size(), reinterpret_cast<uint8_t *>(const_cast<char *>(bytes.data()))};
        request.value_case = SDK__WRITE_REQUEST__VALUE_CHUNK;
        request.chunk = &chunk;
        stream->SendMessage(&request.base);
    }

    std::vector<std::unique_ptr<FakeWorker>> workers_;
    std::string session_ = "anybody";
    std::string target_;

  private:
    // As the worker's data port does.
    void Listen()
    {
        sockaddr_in address = Address(0);
        socklen_t len = sizeof(address);
        listener_ = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
        ASSERT_EQ(bind(listener_, reinterpret_cast<sockaddr *>(&address), len), 0);
        ASSERT_EQ(listen(listener_, 16), 0);
        getsockname(listener_, reinterpret_cast<sockaddr *>(&address), &len);
        target_ = "127.0.0.1:" + std::to_string(ntohs(address.sin_port));
        acceptor_ = std::thread([this] {
            int fd;
            while ((fd = accept4(listener_, nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC)) >= 0) {
                EXPECT_EQ(gfs_sdk_worker_adopt(worker_, fd), 0);
            }
        });
    }

    TempDir dir_;
    std::string token_ = dir_ / "token";
    gfs_metrics *metrics_ = gfs_metrics_new();
    gfs_sdk_worker *worker_ = nullptr;
    int listener_ = -1;
    std::thread acceptor_;
};

} // namespace

TEST_F(SdkWorker, AReadGetsItsPartOfTheBlockAndNoMore)
{
    const auto whole = Read(Block(1), 0, 4 * kMiB);
    EXPECT_TRUE(Bytes(whole.get()) == Expected(4 * kMiB, 4 * kMiB));
    EXPECT_EQ(whole->Status(), GRPC_STATUS_OK);
    EXPECT_TRUE(Bytes(Read(Block(2), kMiB + 5, kMiB - 5).get()) ==
                Expected(9 * kMiB + 5, kMiB - 5));
    const auto none = Read(Block(0), 7, 0);
    EXPECT_EQ(Bytes(none.get()), "");
    EXPECT_EQ(none->Status(), GRPC_STATUS_OK);
}

TEST_F(SdkWorker, MastersAreNotAskedForEachRead)
{
    for (int i = 0; i < 20; i++) {
        EXPECT_EQ(Bytes(Read(Block(i % 3), i, 5).get()), Expected((i % 3) * 4 * kMiB + i, 5));
    }
    Tell([](FakeCluster *c) { EXPECT_LT(c->finds, 10); });
}

TEST_F(SdkWorker, WhatIsNotInTheFileIsAnErrorAndNotFewerBytes)
{
    EXPECT_EQ(Read(Block(2), 0, 2 * kMiB + 1)->Status(), GRPC_STATUS_OUT_OF_RANGE);
    EXPECT_EQ(Read(Block(3), 0, 1)->Status(), GRPC_STATUS_OUT_OF_RANGE);
    EXPECT_EQ(Read(Block(0), -1, 1)->Status(), GRPC_STATUS_INVALID_ARGUMENT);
    EXPECT_EQ(Read(Block(0, 8), 0, 1)->Status(), GRPC_STATUS_FAILED_PRECONDITION);
}

TEST_F(SdkWorker, AClientThatKnowsAnotherVersionIsTold)
{
    EXPECT_EQ(Bytes(Read(Block(0), 0, 5, 88).get()), Expected(0, 5));
    EXPECT_EQ(Read(Block(0), 0, 5, 89)->Status(), GRPC_STATUS_ABORTED);
    Tell([](FakeCluster *c) { c->version_id = 89; });
    EXPECT_EQ(Bytes(Read(Block(0), 0, 5, 89).get()), Expected(0, 5));
}

TEST_F(SdkWorker, AFileThatIsWrittenIsIncompleteAndNotAShortOne)
{
    Tell([](FakeCluster *c) { c->open = true; });
    std::string text;
    EXPECT_EQ(Read(Block(0), 0, 5)->Status(&text), GRPC_STATUS_FAILED_PRECONDITION);
    EXPECT_NE(text.find("is incomplete"), std::string::npos) << text;
    Tell([](FakeCluster *c) { c->open = false; });
    EXPECT_EQ(Bytes(Read(Block(0), 0, 5).get()), Expected(0, 5));
}

TEST_F(SdkWorker, WhatIsNotForAllNeedsTheToken)
{
    Tell([](FakeCluster *c) { c->for_all = false; });
    EXPECT_EQ(Read(Block(0), 0, 5)->Status(), GRPC_STATUS_UNAUTHENTICATED) << "it may try again";
    Authenticate("me");
    EXPECT_EQ(Read(Block(0), 0, 5)->Status(), GRPC_STATUS_PERMISSION_DENIED);
    Authenticate();
    EXPECT_EQ(Bytes(Read(Block(0), 0, 5).get()), Expected(0, 5));
}

class SdkWorkerByDefault : public SdkWorker
{
  protected:
    SdkWorkerByDefault()
    {
        anonymous_read_ = false;
    }
};

TEST_F(SdkWorkerByDefault, EveryCallNeedsTheToken)
{
    Authenticate("me");
    EXPECT_EQ(Read(Block(0), 0, 5)->Status(), GRPC_STATUS_PERMISSION_DENIED);
    EXPECT_EQ(Read(Block(0, 8), 0, 5)->Status(), GRPC_STATUS_PERMISSION_DENIED) << "no such file";
    EXPECT_EQ(Cached(Block(2)), -1);
    Tell([](FakeCluster *c) { EXPECT_EQ(c->finds, 0); });
    Authenticate();
    EXPECT_EQ(Bytes(Read(Block(0), 0, 5).get()), Expected(0, 5));
    EXPECT_EQ(Cached(Block(2)), static_cast<int64_t>(2 * kMiB));
}

TEST_F(SdkWorker, NobodyLearnsTheSizeOfWhatHeMayNotRead)
{
    Authenticate("me");
    EXPECT_EQ(Cached(Block(2)), static_cast<int64_t>(2 * kMiB));
    Tell([](FakeCluster *c) { c->for_all = false; });
    ASSERT_TRUE(Eventually([&] { return Cached(Block(2)) == 0; }));
    EXPECT_EQ(Read(Block(0), 5 * kMiB, 1)->Status(), GRPC_STATUS_PERMISSION_DENIED);
    Authenticate();
    EXPECT_EQ(Cached(Block(2)), static_cast<int64_t>(2 * kMiB));
}

TEST_F(SdkWorker, AnotherTokenEndsAReadThatRuns)
{
    Authenticate();
    Tell([](FakeCluster *c) {
        c->for_all = false;
        c->block_size = c->file_length = 16 * kMiB;
    });
    const auto read = Read(Block(0), 0, 16 * kMiB, 0, 1);
    ASSERT_TRUE(read->ReadBytes());
    ReplaceToken("fedcba9876543210");
    ASSERT_TRUE(
        Eventually([&] { return Read(Block(0), 0, 5)->Status() == GRPC_STATUS_UNAUTHENTICATED; }));
    Acknowledge(read.get(), 16 * kMiB);
    EXPECT_LT(Bytes(read.get()).size(), 8 * kMiB);
    EXPECT_EQ(read->Status(), GRPC_STATUS_UNAUTHENTICATED);
}

TEST_F(SdkWorker, AnotherTokenEndsAWriteThatRuns)
{
    Authenticate();
    Tell([](FakeCluster *c) {
        c->for_all = false;
        c->file_length = 0;
    });
    const auto write = Write(Block(0), kMiB);
    SendChunk(write.get(), "hello");
    ASSERT_TRUE(Eventually([&] { return workers_[0]->Written().has_value(); }));
    ReplaceToken("fedcba9876543210");
    ASSERT_TRUE(
        Eventually([&] { return Read(Block(0), 0, 0)->Status() == GRPC_STATUS_UNAUTHENTICATED; }));
    SendChunk(write.get(), "again");
    EXPECT_EQ(write->Status(), GRPC_STATUS_UNAUTHENTICATED);
    EXPECT_EQ(workers_[0]->Written(), "hello");
}

TEST_F(SdkWorker, TheMastersHearOfAClientThatBreaksOff)
{
    Authenticate();
    Tell([](FakeCluster *c) { c->file_length = 0; });
    auto write = Write(Block(0), kMiB);
    SendChunk(write.get(), "hello");
    ASSERT_TRUE(Eventually([&] { return workers_[0]->Written().has_value(); }));
    write->Hang();
    write.reset();
    EXPECT_TRUE(Eventually([&] {
        std::lock_guard<std::mutex> guard(cluster_.mutex);
        return !cluster_.progress.empty() && cluster_.progress.back().left;
    }));
}

TEST_F(SdkWorker, AStreamThatBreaksOffDoesNotCutWhatAnotherHasWritten)
{
    Authenticate();
    Tell([](FakeCluster *c) { c->file_length = 0; });
    auto other = Write(Block(0), kMiB);
    Sdk__WriteCommand flush = SDK__WRITE_COMMAND__INIT;
    flush.flush = true;
    SendCommand(other.get(), &flush);
    ASSERT_TRUE(other->ReadBytes()) << "it has opened the file, which no worker has yet";
    const auto write = Write(Block(0), kMiB);
    SendChunk(write.get(), "hello");
    ASSERT_TRUE(Eventually([&] { return workers_[0]->Written() == "hello"; }));
    other->Hang();
    other.reset();
    ASSERT_TRUE(Eventually([&] {
        std::lock_guard<std::mutex> guard(cluster_.mutex);
        return !cluster_.progress.empty() && cluster_.progress.back().left;
    }));
    EXPECT_EQ(workers_[0]->Written(), "hello");
}

TEST_F(SdkWorker, ASlowClientGetsEverythingAndAnImpatientOneMayGo)
{
    Tell([](FakeCluster *c) { c->block_size = c->file_length = 16 * kMiB; });
    const auto slow = Read(Block(0), 0, 16 * kMiB);
    ASSERT_TRUE(slow->WaitForHeaders());
    const auto impatient = Read(Block(0), 0, 16 * kMiB);
    ASSERT_TRUE(impatient->ReadBytes());
    impatient->Hang();
    EXPECT_EQ(Bytes(Read(Block(0), 0, 5).get()), Expected(0, 5));
    EXPECT_TRUE(Bytes(slow.get()) == Expected(0, 16 * kMiB));
}

TEST_F(SdkWorker, NoMoreIsSentThanTheClientHasRoomFor)
{
    const auto stream = Read(Block(0), 0, 4 * kMiB, 0, 1);
    ASSERT_TRUE(stream->ReadBytes());
    ASSERT_TRUE(stream->ReadBytes());
    // The third piece comes when the application has read something.
    EXPECT_EQ(Bytes(Read(Block(0), 0, 5).get()), Expected(0, 5));
    EXPECT_EQ(Sent(), 2 * kMiB + 5);
    Acknowledge(stream.get(), 1);
    EXPECT_TRUE(stream->ReadBytes());
    Acknowledge(stream.get(), 2 * kMiB);
    EXPECT_TRUE(stream->ReadBytes());
    EXPECT_EQ(stream->Status(), GRPC_STATUS_OK);
}

TEST_F(SdkWorker, MoreIsSentAheadWithEachPieceThatIsReadUpToNine)
{
    constexpr int64_t kPiece = 64 << 10;
    const auto stream = Read(Block(0), 0, 4 * kMiB, 0, 100, kPiece);
    int64_t pieces = 0, besides = 0;
    for (const auto &[read, sent] : {std::pair{0, 2}, {1, 4}, {4, 10}, {10, 19}}) {
        Acknowledge(stream.get(), read * kPiece);
        for (; pieces < sent; pieces++) {
            ASSERT_TRUE(stream->ReadBytes());
        }
        EXPECT_EQ(Bytes(Read(Block(0), 0, 5).get()), Expected(0, 5));
        besides += 5;
        EXPECT_TRUE(Eventually([&] { return Sent() == pieces * kPiece + besides; }, 10)) << Sent();
    }
}

TEST_F(SdkWorker, ManyFilesThatAreHalfReadGoOnWhereTheyWere)
{
    constexpr int64_t kPiece = kMiB / 2, kLength = kMiB + 5000;
    const std::string expected = Expected(0, kLength);
    std::vector<std::unique_ptr<GrpcStream>> streams;
    for (int i = 0; i < 18; i++) {
        streams.push_back(Read(Block(0), 0, kLength, 0, 1, kPiece));
    }
    for (const auto &stream : streams) {
        ASSERT_TRUE(stream->ReadBytes());
        ASSERT_TRUE(stream->ReadBytes());
    }
    for (const auto &stream : streams) {
        Acknowledge(stream.get(), kMiB);
        EXPECT_TRUE(Bytes(stream.get()) == expected.substr(kMiB));
        EXPECT_EQ(stream->Status(), GRPC_STATUS_OK);
    }
}

TEST(SdkBuffers, AHostHasNoMoreMemoryThanIsLeftForOthers)
{
    gfsi_sdk_buffers *buffers = gfsi_sdk_buffers_new();
    std::vector<gfsi_sdk_buffer *> used;
    size_t n_of[5] = {};
    for (uint64_t host = 1; host <= 4; host++) {
        gfsi_sdk_buffer *buffer = nullptr;
        int rc;
        while ((rc = gfsi_sdk_buffer_get(buffers, host, kMiB, &buffer)) == 0) {
            used.push_back(buffer);
            n_of[host]++;
            ASSERT_LE(used.size(), 128u) << "128 MiB";
        }
        EXPECT_EQ(rc, GFS_EABORTED);
    }
    EXPECT_LE(n_of[1], 64u);
    EXPECT_GE(n_of[4], 1u);
    for (gfsi_sdk_buffer *buffer : used) {
        gfsi_sdk_buffer_put(buffer);
    }
    gfsi_sdk_buffers_free(buffers);
}

// Before, each of them got 5 MiB.
TEST_F(SdkWorker, NothingIsReadThatAClientHasNoRoomFor)
{
    constexpr int64_t kLength = 16 * kMiB;
    Tell([](FakeCluster *c) { c->block_size = c->file_length = kLength; });
    Sdk__ReadRequest request = SDK__READ_REQUEST__INIT;
    request.block_id = Block(0);
    request.length = kLength;
    std::string message(5 + sdk__read_request__get_packed_size(&request), '\0');
    message[4] = static_cast<char>(message.size() - 5);
    sdk__read_request__pack(&request, reinterpret_cast<uint8_t *>(&message[5]));
    Http2 idle(target_, "127.0.0.9");
    ASSERT_TRUE(idle.Begin(std::string(kService) + "ReadBlock", message));
    ASSERT_TRUE(Eventually([&] { return Sent() >= 2 * static_cast<int64_t>(kMiB); }));
    EXPECT_TRUE(Bytes(Read(Block(0), 0, kLength).get()) == Expected(0, kLength));
    EXPECT_LE(Sent(), kLength + 3 * static_cast<int64_t>(kMiB));
}

TEST_F(SdkWorker, PiecesOfOneByteAreNotToBeHad)
{
    const auto stream = Read(Block(0), 0, 4000, 0, 0, 1);
    const auto first = stream->ReadBytes();
    ASSERT_TRUE(first);
    EXPECT_GT(first->size(), 4000u);
}

TEST_F(SdkWorker, BlocksAreWrittenToTheirPlaceInTheFileWhichStaysOpen)
{
    Tell([](FakeCluster *c) { c->file_length = 0; });
    EXPECT_EQ(Write(Block(0), kMiB)->Status(), GRPC_STATUS_UNAUTHENTICATED);
    Authenticate();
    std::string file;
    for (int64_t i = 0; i < 3; i++) {
        const auto stream = Write(Block(i), kMiB);
        const std::string bytes(i < 2 ? kMiB : 10, static_cast<char>('a' + i));
        SendChunk(stream.get(), bytes.substr(0, 1000));
        SendChunk(stream.get(), bytes.substr(bytes.size() < 1000 ? bytes.size() : 1000));
        if (i < 2) {
            Sdk__WriteCommand flush = SDK__WRITE_COMMAND__INIT;
            flush.flush = true;
            SendCommand(stream.get(), &flush);
            const auto answer = stream->ReadBytes();
            ASSERT_TRUE(answer);
            auto *at = sdk__write_response__unpack(
                nullptr, answer->size(), reinterpret_cast<const uint8_t *>(answer->data()));
            EXPECT_EQ(at->offset, static_cast<int64_t>(kMiB));
            sdk__write_response__free_unpacked(at, nullptr);
        }
        ASSERT_TRUE(stream->HalfClose());
        std::string text;
        EXPECT_EQ(stream->Status(&text), GRPC_STATUS_OK) << text;
        file += bytes;
        std::lock_guard<std::mutex> guard(cluster_.mutex);
        ASSERT_FALSE(cluster_.progress.empty());
        EXPECT_EQ(cluster_.progress.back().length, file.size());
        EXPECT_FALSE(cluster_.progress.back().closes);
    }
    for (const auto &worker : workers_) {
        EXPECT_TRUE(worker->Written() == file);
        EXPECT_EQ(worker->closes, 0);
    }
}

TEST_F(SdkWorker, WhatComesOnAnotherStreamTooIsOnlyCounted)
{
    Tell([](FakeCluster *c) { c->drop = true; });
    Authenticate();
    const auto stream = Write(Block(0), kMiB);
    SendChunk(stream.get(), "hello");
    ASSERT_TRUE(stream->HalfClose());
    EXPECT_EQ(stream->Status(), GRPC_STATUS_OK);
    EXPECT_FALSE(workers_[0]->Written());
}

TEST_F(SdkWorker, MoreBytesThanAnnouncedAreRefused)
{
    Tell([](FakeCluster *c) { c->file_length = 0; });
    Authenticate();
    const auto stream = Write(Block(0), 1000);
    SendChunk(stream.get(), std::string(1001, 'x'));
    EXPECT_EQ(stream->Status(), GRPC_STATUS_INVALID_ARGUMENT);
}

TEST_F(SdkWorker, AnErrorOfTheWorkersReachesTheClient)
{
    Tell([](FakeCluster *c) { c->file_length = 0; });
    Authenticate();
    const auto stream = Write(Block(0), kMiB);
    SendChunk(stream.get(), "hello");
    ASSERT_TRUE(Eventually([&] { return workers_[0]->Written() && workers_[1]->Written(); }));
    workers_[0]->write_status = workers_[1]->write_status = GFS_ENOSPC;
    SendChunk(stream.get(), "again");
    stream->HalfClose();
    EXPECT_EQ(stream->Status(), GRPC_STATUS_RESOURCE_EXHAUSTED);
}

// As many as there may be run at the same time: one may wait for another one, or for a minute.
TEST(SdkPool, NoJobWaitsBehindAnotherOneWhileThereCanBeMoreThreads)
{
    struct Job {
        gfsi_sdk_job job = {};
        std::promise<void> *done = nullptr;
        std::future<void> *needs = nullptr;
        bool in_time = true;
        static void Run(gfsi_sdk_job *job)
        {
            auto *self = reinterpret_cast<Job *>(job);
            if (self->needs != nullptr) {
                self->in_time =
                    self->needs->wait_for(std::chrono::seconds(20)) == std::future_status::ready;
            }
            self->done->set_value();
        }
    };
    for (int i = 0; i < 200; i++) {
        gfsi_sdk_pool *pool = gfsi_sdk_pool_new();
        std::promise<void> done[3];
        std::future<void> of[3] = {done[0].get_future(), done[1].get_future(),
                                   done[2].get_future()};
        Job jobs[3];
        for (int k = 0; k < 3; k++) {
            jobs[k].job.run = Job::Run;
            jobs[k].done = &done[k];
        }
        jobs[1].needs = &of[2];
        gfsi_sdk_pool_add(pool, &jobs[0].job);
        of[0].wait();
        usleep(1000); // in most rounds its thread has nothing to do then
        gfsi_sdk_pool_add(pool, &jobs[1].job);
        gfsi_sdk_pool_add(pool, &jobs[2].job);
        of[1].wait();
        gfsi_sdk_pool_free(pool);
        ASSERT_TRUE(jobs[1].in_time) << "round " << i;
    }
}
