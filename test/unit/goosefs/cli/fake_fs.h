// One master that plays three, with a small tree, and a way to run the command against it.
#pragma once

#include <sys/wait.h>

#include <filesystem>
#include <map>
#include <sstream>

#include "support/temp_dir.h"
#include "unit/goosefs/client/fake_cluster.h"

using Env = std::map<std::string, std::string>;

struct Result {
    int code;
    std::string out, err;
};

// `out` and `err` replace the captured standard output and standard error.
Result Goosefs(const std::vector<std::string> &args, const Env &env = {}, FILE *out = nullptr,
               FILE *err = nullptr);

// A value that the test and the server's threads share.
template <typename T> class Shared
{
  public:
    Shared(T value) : value_(std::move(value))
    {
    }
    void operator=(T value)
    {
        std::lock_guard<std::mutex> guard(mutex_);
        value_ = std::move(value);
    }
    T get() const
    {
        std::lock_guard<std::mutex> guard(mutex_);
        return value_;
    }

  private:
    mutable std::mutex mutex_;
    T value_;
};

// /hbase: "a file" (10000 bytes, half cached), dir/small (123 bytes), z (20,000,000 bytes).
class FakeFs
{
  public:
    explicit FakeFs(FakeWorker *worker);
    ~FakeFs();
    uint16_t port() const
    {
        return port_;
    }

    Shared<std::string> leader{"hbase-master-0:26000"};
    Shared<uint32_t> page{1000};
    std::atomic<int> fresh_listings{0};
    std::atomic<bool> two_copies{false}; // a second worker lives, and has what the first one has
    Shared<std::string> mounted{""};
    Shared<std::string> evil{""};        // a path added to listings
    std::atomic<bool> shared{false};     // listings have what other users make, too
    Shared<std::string> load{""};        // what StartLoad and StopLoad were asked for
    std::atomic<int> load_asked{0};      // it ends with the third question for it ...
    std::atomic<bool> load_fails{false}; // ... this way
    std::atomic<int> backups_refused{0}; // so many questions for one, since another is made
    Shared<uint64_t> cached_by_count{5000};
    std::atomic<bool> lists_long{
        false}; // LoadMetadata ends when GetMasterInfo has told of 3000 names
    std::atomic<gfs_rpc_call *> listing{nullptr};
    std::atomic<uint64_t> names{0};
    // A MUST_CACHE file with a chmod, which no listing has as written.
    std::atomic<uint64_t> kept{0};
    // A file whose move shows after the first wait for deletes. Then it is written again.
    std::atomic<uint64_t> moves{0};
    std::atomic<bool> awaited{false}; // that move
    std::atomic<int> rests{0};        // questions for deletes
    Shared<std::vector<std::string>> changes{{}};
    void Note(const std::string &what, uint64_t inode, const std::string &name)
    {
        std::vector<std::string> all = changes.get();
        all.push_back(what + " " + std::to_string(inode) + " " + name);
        changes = all;
    }
    // What a test changes in answers before it runs the command.
    std::atomic<bool> refuses_next_info{false};
    std::function<void(Goosefs__V1__GetMasterInfoResponse *)> edit_master;
    std::function<void(Goosefs__V1__GetQuorumInfoResponse *)> edit_quorum;
    std::function<void(Goosefs__V1__GetUnsavedResponse *)> edit_unsaved;
    std::function<void(Goosefs__V1__ListWorkersResponse *)> edit_workers;
    std::function<void(Goosefs__V1__DecommissionState *)> edit_decommission;
    std::function<void()> on_refresh; // LoadMetadata
    bool no_mounts = false;
    int origin_rc = 0; // of who wants names compared with the origin
    std::string origin_error;
    FakeWorker *worker;

  private:
    uint16_t port_ = 0;
    gfs_rpc_server *server_ = nullptr;
};

class CliTest : public ::testing::Test
{
  protected:
    Result Run(const std::vector<std::string> &args, FILE *out = nullptr, FILE *err = nullptr)
    {
        return Goosefs(args,
                       {{"GOOSEFS_MASTER_RPC_ADDRESSES", "127.0.0.1:" + std::to_string(fs_.port())},
                        {"GOOSEFS_USER_RPC_RETRY_MAX_DURATION", "60s"}},
                       out, err);
    }

    FakeWorker worker_{11};
    FakeFs fs_{&worker_};
};
