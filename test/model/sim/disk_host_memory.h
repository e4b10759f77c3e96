// Memory of the host, for the mappings of simulated processes.
#pragma once

#include <cstddef>
#include <cstdint>

namespace sim::disk
{

void *host_mmap(void *address, size_t length, int protection, int flags, int fd, int64_t offset);
int host_munmap(void *address, size_t length);

// A memfd of the host. It lets the same bytes appear at several addresses, and an access beyond its
// size raises SIGBUS as with a real file.
class HostMemory
{
  public:
    HostMemory();
    HostMemory(const HostMemory &) = delete;
    HostMemory &operator=(const HostMemory &) = delete;
    ~HostMemory();

    void resize(int64_t size);
    [[nodiscard]] int64_t size() const
    {
        return size_;
    }
    [[nodiscard]] int fd() const
    {
        return fd_;
    }
    [[nodiscard]] char *bytes() const
    {
        return bytes_;
    }

  private:
    int fd_;
    char *bytes_;
    int64_t size_ = 0;
};

} // namespace sim::disk
