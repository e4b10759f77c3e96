// Descriptors, and the calls that work on every kind of file.
#include "file.h"

#include <fcntl.h>
#include <poll.h>

#include <algorithm>
#include <cstring>

#include "thread.h"

namespace sim
{

ssize_t File::read(std::span<const iovec>, off_t)
{
    return -EINVAL;
}

ssize_t File::write(std::span<const iovec>, off_t)
{
    return -EINVAL;
}

int File::stat(struct stat &status)
{
    status = {};
    status.st_mode = S_IFCHR | 0600;
    return 0;
}

int File::ioctl(unsigned long, void *)
{
    return -ENOTTY;
}

int File::fcntl(int, void *)
{
    return -EINVAL;
}

uint32_t File::events()
{
    return POLLIN | POLLOUT;
}

void File::changed()
{
    waiters.wake_all();
    for (const auto &[number, watcher] : watchers) {
        watcher();
    }
}

void File::release()
{
    if (--references_ == 0) {
        closed();
    }
}

int install(Process &process, std::shared_ptr<File> file, int flags, int lowest)
{
    auto &descriptors = process.descriptors;
    auto fd = static_cast<size_t>(lowest);

    while (fd < descriptors.size() && descriptors[fd].file != nullptr) {
        fd++;
    }
    descriptors.resize(std::max(descriptors.size(), fd + 1));
    file->retain();
    descriptors[fd] = {std::move(file), (flags & O_CLOEXEC) != 0 ? FD_CLOEXEC : 0};
    return static_cast<int>(fd);
}

int close_descriptor(Process &process, int fd)
{
    if (fd < 0 || fd >= std::ssize(process.descriptors) || !process.descriptors[fd].file) {
        return -EBADF;
    }
    std::exchange(process.descriptors[fd].file, nullptr)->release();
    return 0;
}

std::shared_ptr<File> file_of(int fd)
{
    const auto &descriptors = current_process()->descriptors;
    return fd >= 0 && fd < std::ssize(descriptors) ? descriptors[fd].file : nullptr;
}

size_t total_size(std::span<const iovec> parts)
{
    size_t size = 0;
    for (const iovec &part : parts) {
        size += part.iov_len;
    }
    return size;
}

std::string gather(std::span<const iovec> from)
{
    std::string bytes;
    bytes.reserve(total_size(from));
    for (const iovec &part : from) {
        bytes.append(static_cast<const char *>(part.iov_base), part.iov_len);
    }
    return bytes;
}

size_t scatter(std::string_view bytes, std::span<const iovec> into)
{
    size_t done = 0;
    for (const iovec &part : into) {
        done += bytes.copy(static_cast<char *>(part.iov_base), part.iov_len, done);
    }
    return done;
}

} // namespace sim

using namespace sim;

namespace
{

ssize_t read_from(int fd, std::span<const iovec> into, off_t offset)
{
    const auto file = file_of(fd);
    return libc_result(file ? file->read(into, offset) : -EBADF);
}

ssize_t write_to(int fd, std::span<const iovec> from, off_t offset)
{
    const auto file = file_of(fd);
    return libc_result(file ? file->write(from, offset) : -EBADF);
}

int control(int fd, int command, void *argument)
{
    const auto file = file_of(fd);
    const auto number = static_cast<int>(reinterpret_cast<intptr_t>(argument));
    constexpr int CHANGEABLE = O_APPEND | O_NONBLOCK | O_DIRECT;

    if (!file) {
        return -EBADF;
    }
    switch (command) {
    case F_DUPFD: return install(*current_process(), file, 0, number);
    case F_DUPFD_CLOEXEC: return install(*current_process(), file, O_CLOEXEC, number);
    case F_GETFD: return current_process()->descriptors[fd].flags;
    case F_SETFD: current_process()->descriptors[fd].flags = number; return 0;
    case F_GETFL: return file->flags;
    case F_SETFL: file->flags = (file->flags & ~CHANGEABLE) | (number & CHANGEABLE); return 0;
    default: return file->fcntl(command, argument);
    }
}

// A part of the bytes at a time, as the kernel may do.
ssize_t send_file(int to, int from, off_t *offset, size_t count)
{
    const auto source = file_of(from);
    const auto target = file_of(to);
    if (!source || !target) {
        return -EBADF;
    }
    if (offset == nullptr) {
        unsupported("sendfile from the file's position");
    }

    const size_t size = std::min<size_t>(count, 256 << 10);
    const auto buffer = std::make_unique_for_overwrite<char[]>(size);
    iovec part = {buffer.get(), size};
    const ssize_t got = source->read({&part, 1}, *offset);
    if (got <= 0) {
        return got;
    }

    part.iov_len = static_cast<size_t>(got);
    const ssize_t sent = target->write({&part, 1}, -1);
    *offset += std::max<ssize_t>(sent, 0);
    return sent;
}

} // namespace

// The product calls the names for large files, and Debian's LMDB the plain ones.
#define SIM_WITH_64(result, name, parameters, ...)                                                 \
    SIM_LIBC(result, name##64, parameters)                                                         \
    {                                                                                              \
        return sim_##name(__VA_ARGS__);                                                            \
    }

SIM_LIBC(ssize_t, read, (int fd, void *bytes, size_t size))
{
    SIM_OR_HOST(read, fd, bytes, size)
    const iovec part = {bytes, size};
    return read_from(fd, {&part, 1}, -1);
}

SIM_LIBC(ssize_t, write, (int fd, void *bytes, size_t size))
{
    SIM_OR_HOST(write, fd, bytes, size)
    const iovec part = {bytes, size};
    return write_to(fd, {&part, 1}, -1);
}

SIM_LIBC(ssize_t, pread, (int fd, void *bytes, size_t size, off_t offset))
{
    SIM_OR_HOST(pread, fd, bytes, size, offset)
    const iovec part = {bytes, size};
    return read_from(fd, {&part, 1}, offset);
}
SIM_WITH_64(ssize_t, pread, (int fd, void *bytes, size_t size, off_t at), fd, bytes, size, at)

SIM_LIBC(ssize_t, pwrite, (int fd, void *bytes, size_t size, off_t offset))
{
    SIM_OR_HOST(pwrite, fd, bytes, size, offset)
    const iovec part = {bytes, size};
    return write_to(fd, {&part, 1}, offset);
}
SIM_WITH_64(ssize_t, pwrite, (int fd, void *bytes, size_t size, off_t at), fd, bytes, size, at)

SIM_LIBC(ssize_t, readv, (int fd, const iovec *parts, int count))
{
    SIM_OR_HOST(readv, fd, parts, count)
    return read_from(fd, {parts, static_cast<size_t>(count)}, -1);
}

SIM_LIBC(ssize_t, writev, (int fd, const iovec *parts, int count))
{
    SIM_OR_HOST(writev, fd, parts, count)
    return write_to(fd, {parts, static_cast<size_t>(count)}, -1);
}

// With RWF_NOWAIT, the page cache has the bytes most of the time.
SIM_LIBC(ssize_t, preadv64v2, (int fd, const iovec *parts, int count, off_t offset, int flags))
{
    SIM_OR_HOST(preadv64v2, fd, parts, count, offset, flags)
    if ((flags & RWF_NOWAIT) != 0 && chance(0.1)) {
        return libc_result(-EAGAIN);
    }
    return read_from(fd, {parts, static_cast<size_t>(count)}, offset);
}

SIM_LIBC(ssize_t, sendfile64, (int to, int from, off_t *offset, size_t count))
{
    SIM_OR_HOST(sendfile64, to, from, offset, count)
    return libc_result(send_file(to, from, offset, count));
}

SIM_LIBC(int, close, (int fd))
{
    SIM_OR_HOST(close, fd)
    return libc_result(close_descriptor(*current_process(), fd));
}

SIM_LIBC(int, fcntl, (int fd, int command, void *argument))
{
    SIM_OR_HOST(fcntl, fd, command, argument)
    return libc_result(control(fd, command, argument));
}
SIM_WITH_64(int, fcntl, (int fd, int command, void *argument), fd, command, argument)

SIM_LIBC(int, ioctl, (int fd, unsigned long request, void *argument))
{
    SIM_OR_HOST(ioctl, fd, request, argument)
    const auto file = file_of(fd);
    return libc_result(file ? file->ioctl(request, argument) : -EBADF);
}

SIM_LIBC(int, fstat, (int fd, struct stat *status))
{
    SIM_OR_HOST(fstat, fd, status)
    const auto file = file_of(fd);
    return libc_result(file ? file->stat(*status) : -EBADF);
}
SIM_WITH_64(int, fstat, (int fd, struct stat *status), fd, status)

SIM_LIBC(int, __fxstat, (int, int fd, struct stat *status))
{
    return sim_fstat(fd, status);
}
