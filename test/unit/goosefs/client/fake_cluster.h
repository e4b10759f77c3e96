// Masters and workers in this process that do as a test tells them.
#pragma once

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include <gtest/gtest.h>

#include <gfs/base/clock.h>
#include <gfs/client/client.h>
#include <gfs/client/data_proto.h>
#include <gfs/client/file.h>
#include <gfs/rpc/server.h>
#include <gfs/ticket/proof.h>

constexpr int64_t kSecond = GFS_NS_PER_S;
constexpr int64_t kLong = 60 * kSecond;

inline int64_t In(int64_t ns)
{
    return gfs_clock_mono() + ns;
}

class FakeWorker;

constexpr uint64_t kSmallFile = 30000; // bytes of a small file

inline std::string SmallFile(int i)
{
    char name[16];
    snprintf(name, sizeof(name), "f%05d", i);
    return name;
}

// What the masters agree on: who leads, which workers live.
struct FakeCluster {
    std::mutex mutex;
    int leader = 0;
    uint64_t term = 1;
    bool follower_reads = true;
    std::vector<std::string> addresses;
    std::vector<FakeWorker *> workers;
    std::set<uint64_t> decommissioned;
    std::set<std::string> operations; // ids of mounts applied
    int mounts_applied = 0;
    gfs_rpc_identity *identity = nullptr; // of the masters that start next; null: plain text
    int fail_with = 0;                    // every FileSystemMaster call answers so

    // GetStatus by id.
    std::string ticket = "ticket";
    uint64_t version_id = 88;
    int stat_fails = 0;
    std::vector<bool> stats; // one for each: whether the origin was to be asked

    // ListStatus of any directory: small files "f00000" and so on, with their names as tickets.
    int small_files = 0;
    uint64_t cached_bytes = 0; // of each

    // What writers report, and who takes the place of a lost worker.
    struct Progress {
        bool opens, closes, replace;
        uint64_t length;
        std::vector<uint64_t> workers;
        bool left, changed;
        uint64_t node;
        bool synced, flushed;
    };
    uint64_t later_node = 0; // the origin has got another version
    std::vector<Progress> progress;
    uint64_t held_below = 0; // reports of lower inodes get no answer
    std::vector<gfs_rpc_call *> held;
    std::atomic<bool> length_lags = false; // until a report with a change
    bool has_other_writer = false;         // each report is refused
    int failed_reports = 0;                // so many of the next ones meet an internal error
    int refused_closes = 0; // so many of the next ones find that the file is not open
    int64_t mtime_ms = 0;   // as last reported or set
    std::function<void()> on_set_attributes;         // before the answer
    std::function<std::string(int n)> on_open_write; // before the answer: the n-th grant's ticket
    std::string replace_ticket = "write";            // of the session that `replace` begins
    std::vector<uint64_t> replacements;
    size_t named_max = SIZE_MAX;      // workers in a grant
    std::vector<uint64_t> written_on; // says GetStatus
    std::atomic<int> lists{0};        // of workers that were asked for
    int grants = 0;                   // given again
    std::vector<int> persist_errors;  // one for each Persist, then the origin has the file

    // FindBlock of file 7, in their numbers.
    uint64_t block_size = 0; // 0: there is no such file
    uint64_t file_length = 0;
    bool for_all = false, drop = false, open = false;
    int finds = 0;

    // Files of directory 7, by name, and who answers for them.
    std::map<std::string, uint64_t> names;
    uint64_t journal = 1;
    std::atomic<gfs_rpc_call *> removal{nullptr};        // which the test has to answer
    uint64_t session = 0, recall = 0, done = 0;          // of the only client
    bool renames = false;                                // no lease is granted meanwhile
    uint32_t wait_ms = 0;                                // of the last question for leases
    std::vector<std::pair<int, gfs_rpc_call *>> waiting; // questions for leases, and their masters
    std::condition_variable heard;
    std::atomic<bool> refuses_creates{false}; // in the log of a delegation
    std::atomic<bool> journal_is_full{false}; // for batches
    std::atomic<bool> recalls_at_once{false}; // each delegation, before its client knows it
    std::atomic<int> ended_delegations{0};
};

class FakeMaster
{
  public:
    FakeMaster(FakeCluster *cluster, int index);
    ~FakeMaster()
    {
        Kill();
    }
    void Start();
    void Kill();
    void Hang(bool on);  // answers nothing until switched off
    void AnswerLeases(); // those that wait here
    // Recalls the directory, waits until the client has said so, and renames a file.
    void Rename(const std::string &from, const std::string &to);

    std::atomic<int> calls{0};
    std::atomic<int> info_calls{0};

  private:
    template <typename Fill> void Answer(gfs_rpc_call *call, Fill fill);
    bool Refuse(gfs_rpc_call *call, bool leader_only, bool counted = false);
    static void GetMasterInfo(gfs_rpc_call *, const ProtobufCMessage *, void *);
    static void GetStatus(gfs_rpc_call *, const ProtobufCMessage *, void *);
    static void ListStatus(gfs_rpc_call *, const ProtobufCMessage *, void *);
    static void Mount(gfs_rpc_call *, const ProtobufCMessage *, void *);
    static void WriteProgress(gfs_rpc_call *, const ProtobufCMessage *, void *);
    static void OpenWrite(gfs_rpc_call *, const ProtobufCMessage *, void *);
    static void Persist(gfs_rpc_call *, const ProtobufCMessage *, void *);
    static void SetAttributes(gfs_rpc_call *, const ProtobufCMessage *, void *);
    static void Remove(gfs_rpc_call *, const ProtobufCMessage *, void *);
    static void Lookup(gfs_rpc_call *, const ProtobufCMessage *, void *);
    static void Lease(gfs_rpc_call *, const ProtobufCMessage *, void *);
    static void Delegate(gfs_rpc_call *, const ProtobufCMessage *, void *);
    static void Batch(gfs_rpc_call *, const ProtobufCMessage *, void *);
    static void ListWorkers(gfs_rpc_call *, const ProtobufCMessage *, void *);
    static void FindBlock(gfs_rpc_call *, const ProtobufCMessage *, void *);

    FakeCluster *cluster_;
    int index_;
    uint16_t port_ = 0;
    gfs_rpc_server *server_ = nullptr;
    std::mutex mutex_;
    bool hang_ = false;
    std::vector<gfs_rpc_call *> hung_;
};

// Three masters and a client of them.
class MasterTest : public ::testing::Test
{
  protected:
    void SetUp() override;
    void TearDown() override;
    std::string Masters();
    void Elect(int index);
    void FailWith(int code)
    {
        std::lock_guard<std::mutex> guard(cluster_.mutex);
        cluster_.fail_with = code;
    }
    void SetTicket(const std::string &ticket)
    {
        std::lock_guard<std::mutex> guard(cluster_.mutex);
        cluster_.ticket = ticket;
    }
    void NoFollowerReads()
    {
        std::lock_guard<std::mutex> guard(cluster_.mutex);
        cluster_.follower_reads = false;
    }
    std::vector<bool> Stats()
    {
        std::lock_guard<std::mutex> guard(cluster_.mutex);
        return cluster_.stats;
    }
    int GetStatus(const std::string &path, int64_t deadline = 0);

    FakeCluster cluster_;
    std::vector<std::unique_ptr<FakeMaster>> masters_;
    gfs_client *client_ = nullptr;
    gfs_err err_ = GFS_ERR_INIT;
};

// The byte every file of a fake worker has at an offset.
inline char ByteAt(uint64_t offset)
{
    return static_cast<char>((offset * 31 + offset / 4096) & 0xff);
}

// Copied in pieces: byte by byte, megabytes take seconds under a sanitizer or an emulator.
inline std::string OriginBytes(uint64_t length, uint64_t offset = 0)
{
    constexpr uint64_t kPeriod = 256 * 4096; // of ByteAt()
    static const char *const period = [] {
        static char bytes[kPeriod];
        for (uint64_t i = 0; i < kPeriod; i++) {
            bytes[i] = ByteAt(i);
        }
        return bytes;
    }();
    std::string bytes;

    bytes.reserve(length);
    for (uint64_t at = offset % kPeriod; bytes.size() < length; at = 0) {
        bytes.append(period + at, std::min<uint64_t>(kPeriod - at, length - bytes.size()));
    }
    return bytes;
}

// The key of the masters and their workers.
constexpr gfs_ticket_key kKey = {3, {1, 2, 3}};

// What is said to a challenge.
enum class Proof {
    Right,
    Wrong,
    Replayed, // the answer to another one
    Missing,  // as to a simple ping
    Error,
    Closed, // as by a worker of protocol level 1
};

// Puts a proof into the list of workers, which borrows from it.
void AddProof(gfs_proof *proof, Goosefs__V1__ListWorkersResponse *response);

// What the worker with this id answers.
std::string ProofOf(uint64_t id, const gfs_data_challenge &challenge);

class FakeWorker
{
  public:
    explicit FakeWorker(uint64_t id);
    ~FakeWorker();
    void Start();
    void Stop();
    void Adopt(int fd); // serves a connection that another listener has accepted
    uint64_t id() const
    {
        return id_;
    }
    std::string address() const
    {
        return "127.0.0.1:" + std::to_string(port_);
    }

    std::string local_socket; // as the masters tell it
    std::atomic<Proof> proof{Proof::Right};
    std::atomic<int> challenges{0}; // also those of pings
    std::atomic<bool> live{true};
    std::atomic<int> status{0}; // answer every request so
    std::atomic<bool> hang{
        false}; // read requests, answer none; after the first one no challenge either
    std::atomic<bool> garbage{false}; // answer something that is no frame
    std::atomic<bool> cut{false};     // close in the middle of an answer
    std::atomic<bool> reverse{false}; // answer a pipeline backwards
    std::atomic<bool> slow{false};    // answers pings at once and requests after the second ping
    std::atomic<bool> damages{false}; // a bit of each READ's bytes differs from their checksum
    std::atomic<bool> damages_unverified{false}; // ... unless GFS_DATA_VERIFY is set
    std::atomic<int> requests{0};
    std::atomic<int> local_requests{0}; // of them by a unix socket
    std::atomic<int> connections{0};
    std::atomic<uint32_t> last_request{0}; // the id in the last request's header
    std::atomic<uint64_t> loaded{0};
    std::function<void(const gfs_data_target &, const std::string &ticket)> check;
    std::function<int(const std::string &ticket)> judge; // the status for it

    // The file that is written; none: it was not made.
    std::optional<std::string> Written()
    {
        std::lock_guard<std::mutex> guard(file_mutex_);
        return written_;
    }
    void SetWritten(std::optional<std::string> bytes)
    {
        std::lock_guard<std::mutex> guard(file_mutex_);
        written_ = std::move(bytes);
    }
    std::atomic<int> hangs_up{0};        // after so many writes, instead of an answer
    std::function<void()> before_answer; // to a change
    std::atomic<int> write_status{0};    // answer each change so
    std::atomic<bool> caches{
        false}; // reads with the ticket "ticket" are of the file as the origin has it
    std::atomic<uint64_t> hole{0};           // so many bytes of the origin's file are zeros
    std::atomic<uint64_t> received{0};       // bytes that were written
    std::atomic<uint64_t> snapshot_end{0};   // at the second request; 0: it ends the connection
    std::atomic<bool> rebooted{false};       // STAT says so until the next change
    std::atomic<bool> inherits_doubt{false}; // says the answer to the next change
    std::function<int(uint16_t type)> fails; // the status of a change, after its session has begun
    std::atomic<int> syncs{0}, closes{0};

  private:
    void Serve(int fd);
    bool Prove(int fd, gfs_data_header header);
    bool Answer(int fd, const gfs_data_header &request, const gfs_data_target &target,
                int refused = 0, bool origin = false);
    bool Change(int fd, const gfs_data_header &request, const gfs_data_target &target, int refused);

    uint64_t id_;
    std::atomic<uint16_t> port_{0};
    int listener_ = -1;
    std::thread acceptor_;
    std::mutex mutex_;
    std::vector<std::thread> threads_;
    std::set<int> fds_;
    std::atomic<bool> stuck_{false}; // a request has come while it hangs
    std::string proven_;             // the last answer
    // Pings don't wait for it: under a sanitizer, a large change takes longer than a client waits for a ping.
    std::mutex file_mutex_;
    std::optional<std::string> written_;
};
