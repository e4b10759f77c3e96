#include "mount.h"

#include <csignal>

#include "support/children.h"

namespace real
{
namespace
{

// On the disk, as on a node: the next keeper finds the state of this one beside it.
const std::string SOCKET = DISK + "/keeper.sock";

// The keeper replaces a client that has not answered for 20 s.
constexpr Nanos LONG_FREEZE = 15 * model::SECOND;

// The id of a process inside the sandbox is the last one of its line NSpid.
pid_t inner_pid(pid_t pid)
{
    const std::string status = read_file("/proc/" + std::to_string(pid) + "/status");
    const size_t line = status.find("NSpid:");

    return line == std::string::npos ? -1
                                     : atoi(&status[status.rfind('\t', status.find('\n', line))]);
}

// A first client that finds no master gives up with an error, and the mount is requested again.
bool has_given_up(const std::string &line)
{
    return line.contains("state=starting") && !line.contains("signal");
}

} // namespace

Mount::Mount(const Sandbox &sandbox, Place place, std::string name)
    : sandbox_(sandbox), place_(place), name_(std::move(name)), log_(sandbox.open_log(name_)),
      log_read_(lseek(log_.get(), 0, SEEK_END)),
      keeper_(sandbox, place,
              {PROGRAMS + "/fuse-keeper", "--properties", PROPERTIES, "--socket", SOCKET},
              log_.get())
{
}

void Mount::make_progress()
{
    if (is_ready_ || !stopped_.empty() || (request_ && !request_->has_ended())) {
        return;
    }
    if (request_ && request_->status() == 0) {
        is_ready_ = true;
        sandbox_.note(name_ + " is ready");
        return;
    }
    request_.emplace(sandbox_, place_,
                     Arguments{PROGRAMS + "/fuse-keeperctl", "--socket", SOCKET, "mount",
                               "--writable", "model", MOUNT_POINT, "--", PROGRAMS + "/goosefs-fuse",
                               "--properties", PROPERTIES, MOUNT_POINT},
                     sandbox_.open_log("keeperctl").get());
}

std::unique_ptr<model::Program> Mount::start(uint32_t uid)
{
    StartedProgram program = start_program(sandbox_, place_, uid);

    std::erase_if(programs_, [](const auto &process) { return process.expired(); });
    programs_.push_back(program.process);
    return std::move(program.calls);
}

void Mount::kill_client()
{
    for (const pid_t client : GrandchildrenOf(keeper_.pid())) {
        killed_.insert(inner_pid(client));
        Process(client).signal(SIGKILL);
    }
}

void Mount::freeze_client()
{
    if (frozen_.empty()) {
        frozen_at_ = monotonic_time();
    }
    for (const pid_t client : GrandchildrenOf(keeper_.pid())) {
        frozen_.insert(inner_pid(client));
        Process(client).signal(SIGSTOP);
    }
}

void Mount::thaw_client()
{
    if (monotonic_time() - frozen_at_ > LONG_FREEZE) {
        killed_.merge(frozen_);
    }
    frozen_.clear();
    for (const pid_t client : GrandchildrenOf(keeper_.pid())) {
        Process(client).signal(SIGCONT);
    }
}

// A process with a pending signal does not fork, so a walk from the top misses no child.
void Mount::stop()
{
    is_ready_ = false;
    stopped_.emplace_back(keeper_.pid());
    for (size_t i = 0; i < stopped_.size(); i++) {
        stopped_[i].signal(SIGSTOP);
        for (const pid_t child : ChildrenOf(stopped_[i].pid())) {
            stopped_.emplace_back(child);
        }
    }
}

void Mount::kill()
{
    for (const Process &process : stopped_) {
        process.signal(SIGKILL);
    }
    if (request_) {
        request_->signal(SIGKILL);
    }
    for (const auto &weak : programs_) {
        if (const auto program = weak.lock()) {
            program->is_alive = false;
            program->process.signal(SIGKILL);
        }
    }
}

void Mount::await_end()
{
    run_at(place_, abort_mount);
    for (const Process &process : stopped_) {
        if (!process.has_ended(model::MINUTE)) {
            fail("a process of " + name_ + " is still there a minute after SIGKILL");
        }
    }
    // The keeper may have been inside the system call that attaches the mount.
    run_at(place_, abort_mount);
}

void Mount::find_crashes(std::vector<std::string> &crashes)
{
    std::ifstream log(sandbox_.log_path(name_));

    if (!stopped_.empty()) {
        return;
    }
    if (keeper_.has_ended() && !std::exchange(is_keeper_reported_, true)) {
        crashes.push_back("the keeper of " + name_ + " ended with status " +
                          std::to_string(keeper_.status()));
    }
    log.seekg(log_read_);
    for (std::string line; std::getline(log, line) && !log.eof();
         log_read_ += std::ssize(line) + 1) {
        const size_t id = line.find(" pid=");
        const pid_t pid = id == std::string::npos ? 0 : atoi(&line[id + 5]);
        const bool is_struck = killed_.contains(pid) || frozen_.contains(pid);

        if (line.contains("holder died") || line.contains("FUSE connection ended") ||
            (line.contains("client ended") && !is_struck && !has_given_up(line))) {
            crashes.push_back(name_ + ": " + line);
        }
    }
}

} // namespace real
