// What the model sees of a cluster: programs on mounts, the bucket, the command line, and faults.
// real/ implements it with processes, and sim/ with a deterministic simulator.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace model
{

using Nanos = int64_t;
constexpr Nanos MICROSECOND = 1000;
constexpr Nanos MILLISECOND = 1000 * MICROSECOND;
constexpr Nanos SECOND = 1000 * MILLISECOND;
constexpr Nanos MINUTE = 60 * SECOND;
constexpr Nanos NEVER = INT64_MAX / 2; // leaves room to add a duration

// Machines 0 to 2 are nodes, each with a worker and a mount. Machines 3 to 5 have a master each.
constexpr int NODES = 3;
constexpr int MASTERS = 3;
constexpr int MACHINES = NODES + MASTERS;

struct Attributes {
    uint32_t mode = 0; // with the type, as st_mode
    uint32_t uid = 0;
    uint32_t links = 0;
    uint64_t inode = 0;
    int64_t size = 0;
};

// A process of one user on one node, with umask 0 and the group of the same number. Each method is
// the system call of its name, and returns its result or -errno. Paths are relative to the root of
// the bucket on the node's mount. One task at a time uses a program. Destroying it closes its files.
class Program
{
  public:
    virtual ~Program() = default;

    // False once its node has lost power or its mount. The result of a call that ends after that
    // means nothing: the call may or may not have taken effect.
    [[nodiscard]] virtual bool is_alive() const = 0;

    virtual int open(const std::string &path, int flags, uint32_t mode) = 0;
    virtual int close(int fd) = 0;
    // Reads until `length` bytes, the end of the file, or an error.
    virtual int64_t pread(int fd, int64_t offset, int64_t length, std::string &bytes) = 0;
    virtual int64_t pwrite(int fd, int64_t offset, std::string_view bytes) = 0;
    virtual int64_t append(int fd, std::string_view bytes) = 0; // write(2) on O_APPEND
    virtual int ftruncate(int fd, int64_t length) = 0;
    virtual int fsync(int fd) = 0;
    virtual int syncfs(int fd) = 0;
    virtual int fstat(int fd, Attributes &attributes) = 0;
    virtual int flock(int fd, int operation) = 0;
    // F_OFD_SETLK, or F_OFD_SETLKW with `wait`. The type is F_RDLCK, F_WRLCK or F_UNLCK.
    virtual int lock_range(int fd, int type, int64_t start, int64_t length, bool wait) = 0;

    virtual int lstat(const std::string &path, Attributes &attributes) = 0;
    virtual int list(const std::string &path, std::vector<std::string> &names) = 0; // no . and ..
    virtual int mkdir(const std::string &path, uint32_t mode) = 0;
    virtual int rmdir(const std::string &path) = 0;
    virtual int unlink(const std::string &path) = 0;
    virtual int rename(const std::string &from, const std::string &to, unsigned flags) = 0;
    virtual int link(const std::string &from, const std::string &to) = 0;
    virtual int symlink(const std::string &target, const std::string &path) = 0;
    virtual int readlink(const std::string &path, std::string &target) = 0;
    virtual int chmod(const std::string &path, uint32_t mode) = 0;
    virtual int truncate(const std::string &path, int64_t length) = 0;
    virtual int setxattr(const std::string &path, const std::string &name,
                         const std::string &value) = 0;
};

struct Object {
    std::shared_ptr<const std::string> bytes;
    std::map<std::string, std::string> metadata; // x-amz-meta-NAME, by NAME in lower case
};

// How a request has reached the store. Only the simulator knows of other ways than the first.
enum class Delivery : uint8_t {
    InTime,
    Late,     // its sender had given up, or had died
    Repeated, // its sender had the answer
};

// One step of the bucket from a state to the next.
struct BucketChange {
    std::string key;
    std::optional<Object> object; // none: it was deleted
    bool by_other_tool = false;
    Delivery delivery = Delivery::InTime;
    Nanos age = 0;           // of the request
    std::string source = {}; // the key that was copied
};

// The bucket as another tool sees it, which no fault disturbs. The world starts with it empty.
class Bucket
{
  public:
    virtual ~Bucket() = default;

    virtual void put(const std::string &key, std::string bytes) = 0;
    virtual void remove(const std::string &key) = 0;
    // The observer gets every change, in the order in which they took effect, and before its
    // sender has the answer. It runs as a task does, and does not call the world, except for now().
    virtual void observe(std::function<void(const BucketChange &)> observer) = 0;
};

enum class FaultKind : uint8_t {
    KillClient,   // SIGKILL of the FUSE client, which its keeper restarts at once
    KillServer,   // SIGKILL of the worker or master, which starts again after the duration
    FreezeClient, // SIGSTOP, then SIGCONT
    FreezeServer,
    Partition,    // the machines reach each other and the bucket, and packets to the rest are lost
    PowerFailure, // at one instant; unsynced pages are lost, programs die, and the machines reboot
    LoseMachine,  // a power failure after which the machine, a node, returns with an empty disk
    LoseMount,    // client, keeper and programs die together, and the node mounts again
    StoreAway,    // connections to the bucket are refused
    StoreSlow,    // each change of the bucket takes up to a quarter of the duration
    // Some requests to the bucket are dropped, answered with 500 or 503 before or after they took
    // effect, left without an answer, applied twice, or applied seconds after their sender has gone.
    StoreFaulty,
    // Some kinds of request, or those below one directory, are refused for lack of rights, and a few
    // objects that exist are reported missing.
    StoreRefuses,
    FullDisk,  // no file on the machines can grow
    HungDisk,  // no fsync on the machines completes
    ClockJump, // all wall clocks step a day ahead, at the begin and again at the end
};

constexpr bool cuts_power(FaultKind kind)
{
    return kind == FaultKind::PowerFailure || kind == FaultKind::LoseMachine;
}

struct Fault {
    FaultKind kind = FaultKind::KillClient;
    unsigned machines = 0; // bit N is machine N; faults of the store ignore it
    Nanos duration = 0;
};

struct CommandResult {
    int status = 0;     // -1: it was killed after its time limit
    std::string output; // both streams
};

// Tasks run one at a time, and another one gets a turn only inside a call of the world, a program
// or the bucket. So the model needs no locks.
class World
{
  public:
    virtual ~World() = default;

    [[nodiscard]] virtual Nanos now() const = 0; // since the start
    virtual void sleep(Nanos duration) = 0;
    // It only queues the task, so the bucket's observer may call it.
    virtual void spawn(std::function<void()> task) = 0;

    // Waits while the node has no mount.
    virtual std::unique_ptr<Program> program(int node, uint32_t uid) = 0;
    virtual Bucket &bucket() = 0;
    // `goosefs ARGUMENT...` as root, from a machine that no fault strikes. The bucket is at `/data`.
    virtual CommandResult command(const std::vector<std::string> &arguments, Nanos limit) = 0;

    // Begins the fault before any other task runs, and returns when it has ended and its processes
    // were started again. Faults may overlap, also on one machine.
    virtual void strike(const Fault &fault) = 0;
    virtual int leader() = 0; // the machine of a master that believes it leads, or -1
    // One line for each process that has ended, or broken an assertion, without a fault.
    virtual std::vector<std::string> crashes() = 0;
};

// What stands behind /data. The model sees each of them as a Bucket.
enum class Origin : uint8_t {
    S3,
    S3WithoutConditions, // ignores If-Match and If-None-Match of changes
    S3WithOpaqueTags,    // every write and copy gets a new ETag that is no MD5, as with KMS
    Directory,           // a file system that all machines share, and that renames in place
};

struct Setup {
    uint64_t seed = 0;
    int64_t cache_bytes = 0;                       // of each worker
    std::map<std::string, std::string> properties; // for all processes; the rest are defaults
    std::string directory;                         // exists, for the logs of the processes
    bool verbose = false;
    Origin origin = Origin::S3;
    std::map<std::string, std::string> mount_options; // of /data
};

class Inspector;

// One kind of world, and what it can afford.
struct Platform {
    std::string name;
    bool is_deterministic = false; // the same setup and calls give the same history
    Nanos run_time = 0;            // of the operations and faults of one seed
    Nanos longest_fault = 0;
    int64_t cache_bytes = 0;
    std::vector<Origin> origins = {Origin::S3};
    FaultKind last_fault = FaultKind::StoreFaulty; // it has the kinds up to this one
    Inspector *inspector = nullptr;
    // Starts a cluster, runs the body as its first task, and ends all tasks and processes when the
    // body returns. A process calls it once, with no other threads, and exits with _exit() afterwards.
    std::function<void(const Setup &, const std::function<void(World &)> &body)> run;
};

// The command line of both programs. Returns the exit status.
int run_command_line(int argc, char **argv, const Platform &platform);

} // namespace model
