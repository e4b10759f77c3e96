// A master over a writable mount, with the calls of GooseFS's own clients and of the workers that serve them.
#ifndef GFS_TEST_MASTER_SDK_FIXTURE_H
#define GFS_TEST_MASTER_SDK_FIXTURE_H

#include <sys/stat.h>

#include "sdk_file.pb-c.h"
#include "support/certificates.h"
#include "unit/goosefs/master/inside.h"
#include "unit/goosefs/master/writable_fixture.h"

namespace gfs_test
{

inline const auto &kFiles =
    com__qcloud__cos__goosefs__grpc__file__file_system_master_client_service__descriptor;

inline char *Text(const char *s)
{
    return const_cast<char *>(s);
}

inline char *Text(const std::string &s)
{
    return const_cast<char *>(s.c_str());
}

class SdkMaster : public testing::Test
{
  protected:
    void SetUp() override
    {
        origin.Write("old", "12345");
        origin.Write("closed/secret", "x");
        ASSERT_EQ(chmod(origin.Sub("closed").c_str(), 0750), 0);
        origin.Write("listed/file", "x");
        ASSERT_EQ(chmod(origin.Sub("listed").c_str(), 0744), 0);
        Start();
        ASSERT_NO_FATAL_FAILURE(Mount());
        ASSERT_NO_FATAL_FAILURE(Beat(7));
    }
    void TearDown() override
    {
        gfs_test_mono_jump_ms = 0;
    }
    void Start(uint32_t rest_ms = 60000) // by default the origin does not follow while a test looks
    {
        const std::string dir = certificates.dir();
        cluster.StartAll([&](gfs_master_opts &opts) {
            opts.tls_dir = dir.c_str();
            opts.sdk = true;
            opts.sdk_anonymous_read = anonymous_read;
            opts.write_copies = 1;
            opts.worker_timeout_ms = 600000;
            opts.rest_ms = rest_ms;
        });
    }
    void Mount()
    {
        Goosefs__V1__MountRequest q = GOOSEFS__V1__MOUNT_REQUEST__INIT;
        const std::string uri = "file://" + origin.path;
        q.path = Text("/m");
        q.ufs_uri = Text(uri);
        q.writable = true;
        const Reply reply = admin.Fs("Mount", &q.base);
        ASSERT_EQ(reply.code, 0) << reply.text;
    }
    void Beat(uint64_t id, bool leaving = false, const char *address = "127.0.0.9:9203")
    {
        Goosefs__V1__WorkerHeartbeatRequest q = GOOSEFS__V1__WORKER_HEARTBEAT_REQUEST__INIT;
        Goosefs__V1__WorkerInfo w = GOOSEFS__V1__WORKER_INFO__INIT;
        Goosefs__V1__TierInfo tier = GOOSEFS__V1__TIER_INFO__INIT;
        Goosefs__V1__TierInfo *tiers[] = {&tier};
        tier.capacity = w.room = uint64_t{1} << 40;
        w.id = id;
        w.host = Text("worker");
        w.data_address = Text(address);
        w.sdk_port = 9203;
        w.leaving = leaving;
        w.tiers = tiers;
        w.n_tiers = 1;
        q.worker = &w;
        const Reply reply =
            worker.Call(goosefs__v1__worker_master__descriptor, "Heartbeat", &q.base);
        ASSERT_EQ(reply.code, 0) << reply.text;
    }

    // ---- what clients call ----

    template <typename Q> Reply Call(const char *method, Q &q, Caller *by = nullptr)
    {
        return (by != nullptr ? *by : client).Call(kFiles, method, &q.base);
    }
    Reply Status(const std::string &path, Caller *by = nullptr)
    {
        Sdk__GetStatusRequest q = SDK__GET_STATUS_REQUEST__INIT;
        q.path = Text(path);
        return Call("GetStatus", q, by);
    }
    static const Sdk__FileInfo *Info(const Reply &reply)
    {
        return reply.As<Sdk__GetStatusResponse>()->info;
    }
    // The same id makes it the same call.
    Sdk__CommonOptions *Common(int64_t id = 0)
    {
        sdk__common_options__init(&common_);
        sdk__operation_id__init(&operation_);
        operation_.most = id != 0 ? id : ++n_;
        operation_.least = id != 0 ? 1 : 2;
        common_.operation_id = &operation_;
        return &common_;
    }
    Reply Create(const std::string &path, Sdk__WriteType type = SDK__WRITE_TYPE__UNSPECIFIED,
                 int64_t id = 0, int64_t block_size = 0, Caller *by = nullptr)
    {
        Sdk__CreateFileRequest q = SDK__CREATE_FILE_REQUEST__INIT;
        Sdk__CreateFileOptions o = SDK__CREATE_FILE_OPTIONS__INIT;
        q.path = Text(path);
        q.options = &o;
        o.recursive = true;
        o.write_type = type;
        o.block_size = block_size;
        o.common = Common(id);
        return Call("CreateFile", q, by);
    }
    static const Sdk__FileInfo *Created(const Reply &reply)
    {
        return reply.As<Sdk__CreateFileResponse>()->info;
    }
    Reply Complete(const std::string &path, int64_t file_id, int64_t length, int64_t id = 0)
    {
        Sdk__CompleteFileRequest q = SDK__COMPLETE_FILE_REQUEST__INIT;
        Sdk__CompleteFileOptions o = SDK__COMPLETE_FILE_OPTIONS__INIT;
        q.path = Text(path);
        q.file_id = file_id;
        q.options = &o;
        o.known_case = SDK__COMPLETE_FILE_OPTIONS__KNOWN_LENGTH;
        o.length = length;
        o.crc_type = 2;
        o.crc_case = SDK__COMPLETE_FILE_OPTIONS__CRC_CRC_VALUE;
        o.crc_value = 2516824397;
        o.common = Common(id);
        return Call("CompleteFile", q);
    }
    Reply MakeDirectory(const std::string &path, bool recursive, bool allow_exists, int64_t id = 0)
    {
        Sdk__CreateDirectoryRequest q = SDK__CREATE_DIRECTORY_REQUEST__INIT;
        Sdk__CreateDirectoryOptions o = SDK__CREATE_DIRECTORY_OPTIONS__INIT;
        q.path = Text(path);
        q.options = &o;
        o.recursive = recursive;
        o.allow_exists = allow_exists;
        o.common = Common(id);
        return Call("CreateDirectory", q);
    }
    Reply Rename(const std::string &from, const std::string &to, int64_t id = 0)
    {
        Sdk__RenameRequest q = SDK__RENAME_REQUEST__INIT;
        Sdk__RenameOptions o = SDK__RENAME_OPTIONS__INIT;
        q.path = Text(from);
        q.to_path = Text(to);
        q.options = &o;
        o.common = Common(id);
        return Call("Rename", q);
    }
    Reply Remove(const std::string &path, bool recursive = false, int64_t id = 0,
                 bool cache_only = false)
    {
        Sdk__RemoveRequest q = SDK__REMOVE_REQUEST__INIT;
        Sdk__RemoveOptions o = SDK__REMOVE_OPTIONS__INIT;
        q.path = Text(path);
        q.options = &o;
        o.recursive = recursive;
        o.goosefs_only = cache_only;
        o.common = Common(id);
        return Call("Remove", q);
    }

    // ---- what workers ask ----

    Reply FindBlock(int64_t id, bool write = false, bool whole = false)
    {
        Goosefs__V1__FindBlockRequest q = GOOSEFS__V1__FIND_BLOCK_REQUEST__INIT;
        q.block_id = id;
        q.write = write;
        q.whole = whole;
        return worker.Call(goosefs__v1__worker_master__descriptor, "FindBlock", &q.base);
    }
    static const Goosefs__V1__FindBlockResponse *Found(const Reply &reply)
    {
        return reply.As<Goosefs__V1__FindBlockResponse>();
    }
    // As if the worker had got so many bytes of the file.
    void Write(int64_t file_id, uint64_t length, bool left = false)
    {
        const Reply found = FindBlock(file_id, true, true);
        ASSERT_EQ(found.code, 0) << found.text;
        Editor writer(
            [this](const char *method, const ProtobufCMessage *q) { return worker.Fs(method, q); });
        writer.repeat = "write" + std::to_string(10000000000 + ++n_);
        const Reply told = writer.WriteProgress(Found(found)->info->id, Found(found)->write->writer,
                                                {.length = length, .left = left});
        ASSERT_EQ(told.code, 0) << told.text;
    }

    bool anonymous_read = true;
    Certificates certificates;
    Scratch origin, state;
    Cluster cluster{1, state.path};
    Identity admin_identity{certificates, GFS_RPC_ADMIN};
    Identity worker_identity{certificates, GFS_RPC_WORKER};
    Identity client_identity{certificates, GFS_RPC_CLIENT};
    Caller admin{Cluster::Rpc(1), admin_identity.get()};
    Caller worker{Cluster::Rpc(1), worker_identity.get()};
    Caller client{Cluster::Rpc(1), client_identity.get()};
    Caller anybody{Cluster::Rpc(1), nullptr, false};

  private:
    Sdk__CommonOptions common_;
    Sdk__OperationId operation_;
    int64_t n_ = 0;
};

} // namespace gfs_test

#endif
