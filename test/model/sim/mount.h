// A FUSE mount of a simulated node: Linux's side of /dev/fuse, and a keeper that restarts the real goosefs-fuse.
#pragma once

#include "kernel.h"

namespace sim
{

class Mount
{
  public:
    virtual ~Mount() = default;

    // The client that the keeper started last. When it is killed, the keeper starts another.
    virtual Process *client() = 0;
    // A program whose paths begin at `root`, a directory of the mount. Its calls come from threads
    // of the simulator, and wait while no client serves the mount.
    virtual std::unique_ptr<model::Program> program(uint32_t uid, const std::string &root) = 0;
    // Ends mount, keeper, client and programs at once. It does not block.
    virtual void abort() = 0;
};

// Mounts without blocking. `start` creates each client with new_process(), and the keeper then
// executes goosefs-fuse in it with the arguments.
std::shared_ptr<Mount> new_mount(std::function<Process *()> start,
                                 std::vector<std::string> arguments);

} // namespace sim
