// A program of the model is a process of its own. So no other process inherits its open files, each
// close reaches the FUSE client, and a call that hangs holds up no thread of the model in the kernel.
#pragma once

#include <atomic>
#include <memory>

#include "process.h"

namespace real
{

// What a program shares with the mount that it uses.
struct ProgramProcess {
    Process process;
    std::atomic<bool> is_alive = true;
};

struct StartedProgram {
    std::unique_ptr<model::Program> calls;
    std::weak_ptr<ProgramProcess> process;
};

StartedProgram start_program(const Sandbox &sandbox, Place place, uint32_t uid);

} // namespace real
