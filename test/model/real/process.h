// Processes in the sandbox. They are held by descriptor, so a signal never reaches a later process.
#pragma once

#include <string>
#include <vector>

#include "sandbox.h"

namespace real
{

using Arguments = std::vector<std::string>;

class Process
{
  public:
    // Starts the program at the path arguments[0], with `stream` as its three standard streams. It
    // inherits no other descriptor, and no variable but PATH.
    Process(const Sandbox &sandbox, Place place, const Arguments &arguments, int stream,
            const Arguments &environment = {});
    // Watches a process that another one has started.
    explicit Process(pid_t pid);
    Process(Process &&) = default;
    ~Process();

    [[nodiscard]] pid_t pid() const
    {
        return pid_;
    }
    void signal(int number) const;
    // Waits up to the limit, or without one if that is negative.
    [[nodiscard]] bool has_ended(Nanos limit = 0) const;
    // Of a child that has ended: its exit status, or 128 and the number of the signal.
    [[nodiscard]] int status() const;

  private:
    pid_t pid_ = -1;
    Descriptor handle_;
};

model::CommandResult run_command(const Sandbox &sandbox, Place place, const Arguments &arguments,
                                 Nanos limit);
// Runs lines of `sh -e`, and fails the run if they fail.
void run_script(const Sandbox &sandbox, Place place, const std::string &script);

} // namespace real
