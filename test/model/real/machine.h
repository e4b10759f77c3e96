// A machine with a disk and a server: a master, or a worker beside a mount.
//
// Each kind of fault is counted, so that faults may overlap. A fault begins in the caller's thread.
// The machine's own thread then clears up, and starts whatever no fault keeps down any more.
#pragma once

#include <condition_variable>
#include <map>
#include <mutex>

#include "disk.h"
#include "mount.h"
#include "network.h"

namespace real
{

constexpr uint16_t MASTER_WEB_PORT = 9201;

// It boots in the background, and is never destroyed.
class Machine
{
  public:
    Machine(const Sandbox &sandbox, Network &network, int number, int64_t disk_bytes);

    // Begins a fault of processes or power on all these machines at once.
    static void begin_fault(model::FaultKind kind, const std::vector<Machine *> &machines);
    void end_fault(model::FaultKind kind);
    // Returns when all processes run that no fault keeps down.
    void await_start();

    // Mounts wait for this, so that all clients begin with the same list of workers.
    void allow_mount();
    void await_mount();
    std::unique_ptr<model::Program> start_program(uint32_t uid);

    bool is_serving();
    std::vector<std::string> crashes();

  private:
    [[noreturn]] void supervise();
    void clear_up();
    void boot();
    void start_processes();
    void find_crashes();

    void stop_processes(model::FaultKind kind);
    void strike(model::FaultKind kind);
    void signal_server(int number);
    [[nodiscard]] bool has(model::FaultKind kind) const;
    [[nodiscard]] bool is_node() const
    {
        return number_ < model::NODES;
    }
    [[nodiscard]] Place place() const;
    [[nodiscard]] std::string name_of(const char *role) const;
    [[nodiscard]] std::string server_name() const;

    const Sandbox &sandbox_;
    Network &network_;
    const int number_;
    const std::string boot_id_path_;

    std::mutex mutex_;
    std::condition_variable changed_;
    std::map<model::FaultKind, int> faults_;
    bool is_settled_ = false; // The thread has acted on the last change.
    bool may_mount_ = false;
    Disk disk_;
    Descriptor network_namespace_;
    bool is_booted_ = false;
    std::optional<Process> server_;
    std::optional<Mount> mount_;
    // These were struck, and the thread has yet to clear them away.
    bool is_boot_over_ = false;
    bool is_server_killed_ = false;
    bool is_mount_killed_ = false;
    std::vector<std::string> crashes_;
};

} // namespace real
