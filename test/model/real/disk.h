// A machine's disk: ext4 on a loop device, at DISK in the machine's mount namespace.
#pragma once

#include "sandbox.h"

namespace real
{

class Disk
{
  public:
    Disk(const Sandbox &sandbox, int machine, int64_t bytes);

    // Formats the disk first if it is new or was erased.
    void mount();
    // Nothing more reaches the device: neither dirty pages nor the open transaction of the journal.
    void lose_power();
    // Drops the page cache. The processes that used the disk must have ended.
    void unmount();
    void erase()
    {
        is_blank_ = true;
    }

  private:
    const Sandbox &sandbox_;
    Place place_;
    std::string image_;
    int64_t bytes_;
    bool is_blank_ = true;
    Descriptor root_;
};

} // namespace real
