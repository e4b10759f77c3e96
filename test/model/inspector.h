// A view of the workers' disks, which only the simulator can give at every instant.
#pragma once

#include <cstdint>
#include <string_view>

namespace model
{

enum class Damage : uint8_t { FlipByte, CutShort };

// A copy is a file in a worker's cache directory whose data begins with the bytes.
class Inspector
{
  public:
    virtual ~Inspector() = default;

    // The nodes that have a copy, on the disk or in the page cache, also while they are off.
    virtual unsigned holders(std::string_view bytes) = 0;
    virtual void damage(int node, std::string_view bytes, Damage kind) = 0;
};

} // namespace model
