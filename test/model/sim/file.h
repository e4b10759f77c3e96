// Open files of simulated processes, and the means to replace a function of the C library.
#pragma once

#include <dlfcn.h>
#include <sys/stat.h>
#include <sys/uio.h>

#include <cerrno>
#include <span>

#include "kernel.h"

namespace sim
{

// An open file description. Methods return a result or -errno, and may block.
class File : public std::enable_shared_from_this<File>
{
  public:
    virtual ~File() = default;

    // The offset is -1 for the file's own position.
    virtual ssize_t read(std::span<const iovec> into, off_t offset);
    virtual ssize_t write(std::span<const iovec> from, off_t offset);
    virtual int stat(struct stat &status);
    virtual int ioctl(unsigned long request, void *argument);
    // The commands that do not concern the descriptor or its flags: locks and seals.
    virtual int fcntl(int command, void *argument);
    virtual uint32_t events(); // what poll(2) would report now
    // The last descriptor is gone. It must not block.
    virtual void closed()
    {
    }

    // Wakes poll(2), epoll and `waiters`, after events() may have gained a bit.
    void changed();
    void retain()
    {
        references_++;
    } // counts as a descriptor, for a holder that is no process
    void release();
    [[nodiscard]] bool is_closed() const
    {
        return references_ == 0;
    }

    int flags = 0; // as F_GETFL
    Waiters waiters;
    std::map<uint64_t, std::function<void()>> watchers; // of poll(2) and epoll

  private:
    int references_ = 0;
};

// Gives the file the lowest free descriptor from `lowest` on. `flags` may have O_CLOEXEC.
int install(Process &process, std::shared_ptr<File> file, int flags, int lowest = 0);
int close_descriptor(Process &process, int fd);
std::shared_ptr<File> file_of(int fd); // of the current process, or null

template <typename Kind> std::shared_ptr<Kind> file_as(int fd)
{
    return std::dynamic_pointer_cast<Kind>(file_of(fd));
}

size_t total_size(std::span<const iovec> parts);
std::string gather(std::span<const iovec> from);
size_t scatter(std::string_view bytes, std::span<const iovec> into); // returns what fitted

// Turns -errno into the convention of the C library.
template <typename Number> Number libc_result(Number result)
{
    if (result >= 0) {
        return result;
    }
    errno = static_cast<int>(-result);
    return -1;
}

} // namespace sim

// Defines the C library's symbol `name` in the program, where it replaces the original for the
// product and for shared libraries. The definition is called sim_NAME in C++.
#define SIM_LIBC(result, name, parameters)                                                         \
    extern "C" [[gnu::visibility("default")]] result sim_##name parameters __asm__(#name);         \
    extern "C" result sim_##name parameters

// The first line of such a definition: callers outside simulated processes get the original.
#define SIM_OR_HOST(name, ...)                                                                     \
    if (sim::current_process() == nullptr) {                                                       \
        static auto *const host =                                                                  \
            reinterpret_cast<decltype(&sim_##name)>(dlsym(RTLD_NEXT, #name));                      \
        return host(__VA_ARGS__);                                                                  \
    }
