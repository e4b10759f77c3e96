#include "machine.h"

#include <csignal>
#include <fstream>
#include <thread>

namespace real
{
namespace
{

using enum model::FaultKind;

} // namespace

Machine::Machine(const Sandbox &sandbox, Network &network, int number, int64_t disk_bytes)
    : sandbox_(sandbox), network_(network), number_(number),
      boot_id_path_(ROOT + "/boot_id-" + std::to_string(number)), disk_(sandbox, number, disk_bytes)
{
    std::thread([this] { supervise(); }).detach();
}

Place Machine::place() const
{
    return {.network = network_namespace_.get(), .mounts = sandbox_.mounts_of(number_)};
}

std::string Machine::name_of(const char *role) const
{
    return role + ("-" + std::to_string(number_));
}

std::string Machine::server_name() const
{
    return name_of(is_node() ? "worker" : "master");
}

bool Machine::has(model::FaultKind kind) const
{
    const auto found = faults_.find(kind);

    return found != faults_.end() && found->second > 0;
}

// ---- the machine's thread ----

void Machine::supervise()
{
    std::unique_lock lock(mutex_);

    write_file(boot_id_path_, "");
    run_script(sandbox_, place(),
               "mount -n -t proc proc /proc\n"
               "mount -n --bind " +
                   boot_id_path_ + " /proc/sys/kernel/random/boot_id");
    for (;;) {
        find_crashes();
        clear_up();
        if (!has(PowerFailure) && !has(LoseMachine)) {
            boot();
            start_processes();
        }
        is_settled_ = true;
        changed_.notify_all();

        const bool is_mounting = mount_ && !mount_->is_ready();
        changed_.wait_for(lock, std::chrono::milliseconds(is_mounting ? 30 : 250),
                          [&] { return !is_settled_; });
    }
}

void Machine::clear_up()
{
    if (std::exchange(is_mount_killed_, false) && mount_) {
        mount_->await_end();
        mount_.reset();
    }
    if (std::exchange(is_server_killed_, false) && server_) {
        if (!server_->has_ended(model::MINUTE)) {
            fail(server_name() + " is still there a minute after SIGKILL");
        }
        server_.reset();
    }
    if (std::exchange(is_boot_over_, false)) {
        disk_.unmount();
        network_namespace_ = {};
    }
}

void Machine::boot()
{
    if (std::exchange(is_booted_, true)) {
        return;
    }
    write_file(boot_id_path_, read_file("/proc/sys/kernel/random/uuid"));
    disk_.mount();
    network_namespace_ = network_.connect(number_);
    sandbox_.note(name_of("machine") + " has booted");
}

void Machine::start_processes()
{
    if (!server_ && !has(KillServer)) {
        const Arguments arguments = {PROGRAMS + (is_node() ? "/goosefs-worker" : "/goosefs-master"),
                                     "--properties", PROPERTIES, "--hostname", address_of(number_)};

        server_.emplace(sandbox_, place(), arguments, sandbox_.open_log(server_name()).get());
        if (has(FreezeServer)) {
            signal_server(SIGSTOP);
        }
    }
    if (!mount_ && may_mount_ && !has(LoseMount)) {
        mount_.emplace(sandbox_, place(), name_of("mount"));
    }
    if (mount_) {
        mount_->make_progress();
    }
}

// A server that has crashed is started again, as it would be in a cluster.
void Machine::find_crashes()
{
    if (server_ && !is_server_killed_ && server_->has_ended()) {
        crashes_.push_back(server_name() + " ended with status " +
                           std::to_string(server_->status()));
        server_.reset();
    }
    if (mount_) {
        mount_->find_crashes(crashes_);
    }
}

// ---- faults ----

void Machine::signal_server(int number)
{
    if (server_) {
        server_->signal(number);
    }
}

// All processes stop before the first link or disk fails, so none of them can react to the fault.
void Machine::begin_fault(model::FaultKind kind, const std::vector<Machine *> &machines)
{
    std::vector<std::unique_lock<std::mutex>> locks;

    for (Machine *machine : machines) {
        locks.emplace_back(machine->mutex_);
        machine->find_crashes();
    }
    for (Machine *machine : machines) {
        machine->stop_processes(kind);
    }
    for (Machine *machine : machines) {
        if (cuts_power(kind) && machine->is_booted_) {
            machine->disk_.lose_power();
        }
    }
    for (Machine *machine : machines) {
        machine->strike(kind);
    }
}

void Machine::stop_processes(model::FaultKind kind)
{
    if (cuts_power(kind) || kind == FreezeServer) {
        signal_server(SIGSTOP);
    }
    if ((cuts_power(kind) || kind == LoseMount) && mount_ && !is_mount_killed_) {
        mount_->stop();
    }
}

void Machine::strike(model::FaultKind kind)
{
    if (cuts_power(kind) && std::exchange(is_booted_, false)) {
        network_.disconnect(number_);
        is_boot_over_ = true;
    }
    if (kind == LoseMachine) {
        disk_.erase();
    }
    if (cuts_power(kind) || kind == KillServer) {
        signal_server(SIGKILL);
        is_server_killed_ = true;
    }
    if (mount_ && !is_mount_killed_) {
        if (cuts_power(kind) || kind == LoseMount) {
            mount_->kill();
            is_mount_killed_ = true;
        } else if (kind == KillClient) {
            mount_->kill_client();
        } else if (kind == FreezeClient) {
            mount_->freeze_client();
        }
    }
    faults_[kind]++;
    is_settled_ = false;
    changed_.notify_all();
}

void Machine::end_fault(model::FaultKind kind)
{
    const std::lock_guard lock(mutex_);

    if (--faults_[kind] > 0) {
        return;
    }
    if (kind == FreezeServer) {
        signal_server(SIGCONT);
    }
    if (kind == FreezeClient && mount_) {
        mount_->thaw_client();
    }
    is_settled_ = false;
    changed_.notify_all();
}

// ---- what the world asks ----

void Machine::await_start()
{
    std::unique_lock lock(mutex_);

    changed_.wait(lock, [&] { return is_settled_; });
}

void Machine::allow_mount()
{
    const std::lock_guard lock(mutex_);

    may_mount_ = true;
    is_settled_ = false;
    changed_.notify_all();
}

void Machine::await_mount()
{
    wait_for(name_of("mount") + "; see " + sandbox_.log_path(name_of("mount")), [&] {
        const std::lock_guard lock(mutex_);
        return mount_ && mount_->is_ready();
    });
}

std::unique_ptr<model::Program> Machine::start_program(uint32_t uid)
{
    std::unique_lock lock(mutex_);

    for (;; changed_.wait(lock)) {
        if (mount_ && mount_->is_ready()) {
            return mount_->start(uid);
        }
    }
}

bool Machine::is_serving()
{
    const std::lock_guard lock(mutex_);

    return server_ && !is_server_killed_ && !has(FreezeServer);
}

// A fault may kill a process between its failed assertion and its exit, so the logs count too.
std::vector<std::string> Machine::crashes()
{
    std::vector<std::string> lines;

    for (const std::string &name : {server_name(), name_of("mount")}) {
        std::ifstream log(sandbox_.log_path(name));

        for (std::string line; std::getline(log, line);) {
            if (line.contains("assertion failed")) {
                lines.push_back((name + ": ").append(line));
            }
        }
    }

    const std::lock_guard lock(mutex_);
    find_crashes();
    lines.append_range(crashes_);
    return lines;
}

} // namespace real
