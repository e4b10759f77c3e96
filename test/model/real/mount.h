// One life of a node's mount: a fuse-keeper, the clients that it starts, and the programs that use
// them. The machine's lock guards it.
#pragma once

#include <optional>
#include <set>

#include "program.h"

namespace real
{

class Mount
{
  public:
    Mount(const Sandbox &sandbox, Place place, std::string name);

    // Asks the keeper for the mount, and again if that has failed. It does not wait.
    void make_progress();
    [[nodiscard]] bool is_ready() const
    {
        return is_ready_;
    }
    std::unique_ptr<model::Program> start(uint32_t uid);

    void kill_client();
    void freeze_client();
    void thaw_client();

    // The three steps of its end. After the first, no process does anything more.
    void stop();
    void kill();
    void await_end();

    // Adds a line for each process that has ended by itself since the last call.
    void find_crashes(std::vector<std::string> &crashes);

  private:
    const Sandbox &sandbox_;
    Place place_;
    std::string name_;
    Descriptor log_; // of the keeper and its clients
    off_t log_read_ = 0;
    Process keeper_;
    std::optional<Process> request_; // fuse-keeperctl
    bool is_ready_ = false;
    bool is_keeper_reported_ = false;
    std::vector<Process> stopped_;
    std::vector<std::weak_ptr<ProgramProcess>> programs_;

    // The clients whose end a fault explains, by the process ids of the keeper's log.
    std::set<pid_t> killed_;
    std::set<pid_t> frozen_;
    Nanos frozen_at_ = 0;
};

} // namespace real
