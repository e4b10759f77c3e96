// A stranger that has a worker's address while the masters still count the worker as alive.
#include "unit/goosefs/client/fake_cluster.h"

#include <gfs/client/placement.h>
#include <gfs/client/write.h>
#include <gfs/tls/tls.h>

#include "support/certificates.h"
#include "support/eventually.h"

namespace
{

class ProofTest : public MasterTest
{
  protected:
    void SetUp() override
    {
        for (uint64_t id : {11, 22, 33}) {
            workers_.push_back(std::make_unique<FakeWorker>(id));
            cluster_.workers.push_back(workers_.back().get());
        }
        cluster_.replacements = {33};
        MasterTest::SetUp();
        info_.id = info_.node = 77;
        info_.version_id = 88;
        info_.length = 100000;
        info_.ticket = {ticket_.size(), reinterpret_cast<uint8_t *>(ticket_.data())};
    }
    void TearDown() override
    {
        MasterTest::TearDown();
        workers_.clear();
    }
    // Opens the file anew, and reads it.
    std::string Read()
    {
        gfs_client_file *file = nullptr;
        std::string data(1000, '\0');
        EXPECT_EQ(gfs_client_file_open(client_, &info_, &file, &err_), 0);
        EXPECT_EQ(gfs_client_file_pread(file, data.data(), data.size(), 0, In(kLong), &err_), 1000)
            << err_.text;
        gfs_client_file_close(file);
        return data;
    }
    // The worker that is asked first.
    FakeWorker &First()
    {
        const uint64_t ids[] = {11, 22, 33};
        uint32_t order[3];
        gfs_placement_order(ids, 3, 77, 0, order, 3);
        return *workers_[order[0]];
    }
    // Its connections end, and somebody else answers there.
    static void Replace(FakeWorker &worker, Proof proof)
    {
        worker.Stop();
        worker.proof = proof;
        worker.Start();
        worker.requests = 0;
    }

    std::vector<std::unique_ptr<FakeWorker>> workers_;
    std::string ticket_ = "ticket";
    Goosefs__V1__FileInfo info_ = GOOSEFS__V1__FILE_INFO__INIT;
};

std::string Bytes()
{
    std::string data(1000, '\0');
    for (size_t i = 0; i < data.size(); i++) {
        data[i] = ByteAt(i);
    }
    return data;
}

} // namespace

TEST_F(ProofTest, a_worker_is_asked_for_it_once_for_each_connection)
{
    for (int i = 0; i < 3; i++) {
        EXPECT_EQ(Read(), Bytes());
    }
    EXPECT_EQ(First().requests, 3);
    EXPECT_EQ(First().challenges, First().connections);
}

TEST_F(ProofTest, readers_ask_another_worker_when_it_is_wrong_or_missing)
{
    for (Proof proof :
         {Proof::Wrong, Proof::Replayed, Proof::Missing, Proof::Error, Proof::Closed}) {
        Replace(First(), Proof::Right);
        ASSERT_TRUE(Eventually([&] { // one that has failed is asked last for a moment
            EXPECT_EQ(Read(), Bytes());
            return First().requests > 0;
        }));
        Replace(First(), proof);
        EXPECT_EQ(Read(), Bytes());
        EXPECT_EQ(First().requests, 0) << "a stranger gets no ticket: " << static_cast<int>(proof);
    }
}

TEST_F(ProofTest, workers_that_hang_up_get_no_request_and_the_error_names_both_levels)
{
    gfs_client_file *file = nullptr;
    char byte;
    for (auto &worker : workers_) {
        worker->proof = Proof::Closed;
    }
    const std::string levels =
        "level 1, and this process level " + std::to_string(GFS_PROTOCOL_LEVEL);
    ASSERT_EQ(gfs_client_file_open(client_, &info_, &file, &err_), 0);
    EXPECT_TRUE(Eventually([&] {
        EXPECT_LT(gfs_client_file_pread(file, &byte, 1, 0, In(kSecond / 4), &err_), 0);
        return strstr(err_.text, levels.c_str()) != nullptr;
    })) << err_.text;
    EXPECT_EQ(First().requests, 0);
    gfs_client_file_close(file);
}

TEST_F(ProofTest, a_client_with_certificates_sends_no_frame_in_plain_text)
{
    Certificates certificates;
    const std::string dir = certificates.dir(), masters = Masters();
    const gfs_tls_opts tls = {dir.c_str(), "client", nullptr};
    gfs_client_opts opts = {};
    gfs_client *client = nullptr;
    gfs_client_file *file = nullptr;
    char byte;
    opts.masters = masters.c_str();
    ASSERT_EQ(gfs_tls_new(&tls, &opts.tls, &err_), 0) << err_.text;
    ASSERT_EQ(gfs_client_new(&opts, &client, &err_), 0) << err_.text;
    ASSERT_EQ(gfs_client_file_open(client, &info_, &file, &err_), 0);
    EXPECT_TRUE(Eventually([&] {
        EXPECT_LT(gfs_client_file_pread(file, &byte, 1, 0, In(kSecond / 4), &err_), 0);
        return strstr(err_.text, "has no certificates") != nullptr;
    })) << err_.text;
    for (auto &worker : workers_) {
        EXPECT_EQ(worker->challenges + worker->requests, 0);
    }
    gfs_client_file_close(file);
    gfs_client_free(client);
    gfs_tls_free(opts.tls);
}

TEST_F(ProofTest, writers_send_nothing_to_a_stranger_and_lose_nothing)
{
    std::string write = "write";
    std::vector<uint64_t> ids = {11, 22};
    Goosefs__V1__WriteGrant grant = GOOSEFS__V1__WRITE_GRANT__INIT;
    gfs_writer *writer = nullptr;
    grant.writer = UINT64_C(5) << 32;
    grant.ticket = {write.size(), reinterpret_cast<uint8_t *>(write.data())};
    grant.n_workers = ids.size();
    grant.workers = ids.data();
    grant.copies = 2;
    info_.length = 0;
    ASSERT_EQ(
        gfs_writer_open(client_, &info_, &grant, GFS_WRITER_CREATED, In(kLong), &writer, &err_), 0);
    ASSERT_EQ(gfs_writer_pwrite(writer, "hello ", 6, 0, 0, &err_), 0) << err_.text;

    workers_[0]->SetWritten(std::nullopt);
    Replace(*workers_[0], Proof::Wrong);
    ASSERT_EQ(gfs_writer_pwrite(writer, "world", 5, 6, 0, &err_), 0) << err_.text;
    ASSERT_GE(gfs_writer_sync(writer, 0, &err_), 0) << err_.text;
    ASSERT_EQ(gfs_writer_close(writer, In(kLong), &err_), 0) << err_.text;
    EXPECT_EQ(workers_[1]->Written(), "hello world");
    EXPECT_EQ(workers_[0]->Written(), std::nullopt);
    EXPECT_EQ(workers_[0]->requests, 0);
}
