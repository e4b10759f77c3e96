#include "disk_host_memory.h"

#include <sys/mman.h>

#include <cstring>

#include "file.h"

namespace sim::disk
{
namespace
{

// The simulator's own view has this length from the start, so that it never moves.
constexpr int64_t LARGEST_SIZE = int64_t{16} << 30;

template <typename Function> Function *host_function(const char *name)
{
    return reinterpret_cast<Function *>(dlsym(RTLD_NEXT, name));
}

void require(bool has_succeeded, std::string_view call)
{
    if (!has_succeeded) {
        unsupported(model::format("a host on which {} fails: {}", call, strerror(errno)));
    }
}

} // namespace

void *host_mmap(void *address, size_t length, int protection, int flags, int fd, int64_t offset)
{
    static auto *const call = host_function<void *(void *, size_t, int, int, int, off_t)>("mmap");
    return call(address, length, protection, flags, fd, offset);
}

int host_munmap(void *address, size_t length)
{
    static auto *const call = host_function<int(void *, size_t)>("munmap");
    return call(address, length);
}

HostMemory::HostMemory()
{
    static auto *const create = host_function<int(const char *, unsigned)>("memfd_create");

    fd_ = create("simulated file", MFD_CLOEXEC);
    require(fd_ >= 0, "memfd_create");
    bytes_ = static_cast<char *>(
        host_mmap(nullptr, LARGEST_SIZE, PROT_READ | PROT_WRITE, MAP_SHARED, fd_, 0));
    require(bytes_ != MAP_FAILED, "mmap");
}

HostMemory::~HostMemory()
{
    static auto *const host_close = host_function<int(int)>("close");

    host_munmap(bytes_, LARGEST_SIZE);
    host_close(fd_);
}

void HostMemory::resize(int64_t size)
{
    static auto *const host_truncate = host_function<int(int, off_t)>("ftruncate");

    if (size > LARGEST_SIZE) {
        unsupported("a mapped file of more than 16 GiB");
    }
    require(size == size_ || host_truncate(fd_, size) == 0, "ftruncate");
    size_ = size;
}

} // namespace sim::disk
