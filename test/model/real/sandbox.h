// The namespaces of one run. Its processes, mounts, links and files end with the calling process,
// even if that is killed. The caller moves to the hub, a network with the bucket and no way out.
#pragma once

#include <array>
#include <functional>
#include <string>

#include "model/world.h"

#include "descriptor.h"

namespace real
{

using model::Nanos;

// A tmpfs of the run. Its path is short enough for sockets, and unprivileged clients can reach it.
inline const std::string ROOT = "/run";
inline const std::string PROGRAMS = ROOT + "/bin";
inline const std::string PROPERTIES = ROOT + "/goosefs-site.properties";
// Each machine has its own file systems at these two.
inline const std::string DISK = ROOT + "/disk";
inline const std::string MOUNT_POINT = ROOT + "/mnt";

// Where a process runs, as descriptors of namespaces. The default is the hub.
struct Place {
    int network = -1;
    int mounts = -1;
};

// Ends the run because the world itself is broken, which says nothing about the product.
[[noreturn]] void fail(const std::string &why);
// Returns the result of a system call, and fails if that is negative.
int must(long result, const std::string &what);

Nanos monotonic_time();
void sleep_for(Nanos duration);
// Asks until the condition holds, and fails after a minute.
void wait_for(const std::string &what, const std::function<bool()> &condition);

std::string read_file(const std::string &path); // empty if there is none
void write_file(const std::string &path, const std::string &text);

// Runs the function in a thread of its own at that place, and waits for it.
void run_at(Place place, const std::function<void()> &function);
// Enters a new namespace in such a thread. The kind is CLONE_NEWNET or CLONE_NEWNS.
Descriptor new_namespace(int kind);
// Fails all calls on the FUSE mount of the caller's mount namespace, if it has one, and detaches it.
void abort_mount();

class Sandbox
{
  public:
    // The process must not have other threads yet.
    explicit Sandbox(const std::string &log_directory);

    // Returns when all processes have ended. Threads that fail afterwards just stop.
    void end();

    [[nodiscard]] int mounts_of(int machine) const
    {
        return mounts_[machine].get();
    }
    [[nodiscard]] int process_namespace() const
    {
        return processes_.get();
    }

    [[nodiscard]] std::string log_path(const std::string &name) const;
    [[nodiscard]] Descriptor open_log(const std::string &name) const;
    // Adds a line to world.log, with the time of day as the product's logs have it.
    void note(const std::string &text) const;

  private:
    void start_init();
    [[noreturn]] void be_init(int lifeline) const;

    std::string log_directory_;
    Descriptor notes_;
    std::array<Descriptor, model::MACHINES> mounts_;
    Descriptor processes_;
    Descriptor lifeline_; // Process 1 ends when this is closed.
    pid_t init_ = -1;
};

} // namespace real
