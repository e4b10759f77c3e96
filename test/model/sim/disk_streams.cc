// Directory streams and stdio streams. glibc's own would reach the host, because its internal calls
// cannot be replaced.

#include <dirent.h>

#include <algorithm>
#include <cstdio>
#include <cstring>
#include <optional>

#include "disk_tree.h"
#include "volume.h"

using namespace sim;
using namespace sim::disk;

namespace
{

// What a DIR pointer of a simulated process points to.
struct DirectoryStream {
    struct Entry {
        std::string name;
        uint64_t number;
        mode_t mode;
    };

    int fd = -1;
    std::optional<std::vector<Entry>> unread; // listed by the first readdir(3), last entry first
    dirent current{};
};

DirectoryStream &stream_of(DIR *directory)
{
    return *reinterpret_cast<DirectoryStream *>(directory);
}

DIR *new_directory_stream(int fd)
{
    auto *stream = new DirectoryStream;
    stream->fd = fd;
    return reinterpret_cast<DIR *>(stream);
}

// ext4 lists by a hash of the name, so a caller that relies on an order fails here too.
std::vector<DirectoryStream::Entry> list(const Inode &directory)
{
    std::vector<DirectoryStream::Entry> entries;

    if (directory.links > 0) {
        entries = {{".", directory.number, S_IFDIR},
                   {"..", directory.parent.lock()->number, S_IFDIR}};
    }
    for (const auto &[name, inode] : directory.entries) {
        entries.push_back({name, inode->number, inode->mode});
    }
    std::ranges::stable_sort(
        entries, {}, [](const auto &entry) { return std::hash<std::string>{}(entry.name); });
    return entries;
}

// The cookie of a stdio stream. glibc keeps the streams of dead processes, and may flush them.
struct StdioStream {
    Process *process;
    int fd;

    [[nodiscard]] std::shared_ptr<File> file() const
    {
        return process == current_process() ? file_of(fd) : nullptr;
    }
};

ssize_t read_stream(void *cookie, char *into, size_t size)
{
    const auto file = static_cast<StdioStream *>(cookie)->file();
    const iovec part{into, size};
    return libc_result<ssize_t>(file != nullptr ? file->read({&part, 1}, -1) : -EBADF);
}

// stdio takes a short count for an error, and must not get a negative one.
ssize_t write_stream(void *cookie, const char *from, size_t size)
{
    const auto file = static_cast<StdioStream *>(cookie)->file();
    size_t done = 0;

    while (done < size) {
        const iovec part{const_cast<char *>(from + done), size - done};
        const auto count =
            libc_result<ssize_t>(file != nullptr ? file->write({&part, 1}, -1) : -EBADF);
        if (count <= 0) {
            break;
        }
        done += count;
    }
    return static_cast<ssize_t>(done);
}

int seek_stream(void *cookie, off64_t *offset, int whence)
{
    const auto file =
        std::dynamic_pointer_cast<SeekableFile>(static_cast<StdioStream *>(cookie)->file());
    *offset = libc_result<off_t>(file != nullptr ? file->seek(*offset, whence) : -ESPIPE);
    return *offset < 0 ? -1 : 0;
}

int close_stream(void *cookie)
{
    const std::unique_ptr<StdioStream> stream(static_cast<StdioStream *>(cookie));
    return libc_result(close_descriptor(*stream->process, stream->fd));
}

// `fd` may be -errno.
FILE *new_stdio_stream(int fd, const char *mode)
{
    if (libc_result(fd) < 0) {
        return nullptr;
    }
    return fopencookie(new StdioStream{current_process(), fd}, mode,
                       {read_stream, write_stream, seek_stream, close_stream});
}

int flags_of(std::string_view mode)
{
    const int access = mode.contains('+') ? O_RDWR : mode.starts_with('r') ? O_RDONLY : O_WRONLY;

    return access | (mode.starts_with('w') ? O_CREAT | O_TRUNC : 0) |
           (mode.starts_with('a') ? O_CREAT | O_APPEND : 0) | (mode.contains('x') ? O_EXCL : 0) |
           (mode.contains('e') ? O_CLOEXEC : 0);
}

} // namespace

// ---- directory streams ----

SIM_LIBC(DIR *, opendir, (const char *path))
{
    SIM_OR_HOST(opendir, path)
    const int fd = libc_result(open_at(AT_FDCWD, path, O_RDONLY | O_DIRECTORY | O_CLOEXEC, 0));
    return fd >= 0 ? new_directory_stream(fd) : nullptr;
}

SIM_LIBC(DIR *, fdopendir, (int fd))
{
    SIM_OR_HOST(fdopendir, fd)
    const auto file = file_as<DiskFile>(fd);
    if (file == nullptr || !file->inode->is_directory()) {
        errno = file_of(fd) == nullptr ? EBADF : ENOTDIR;
        return nullptr;
    }
    return new_directory_stream(fd);
}

SIM_LIBC(dirent *, readdir64, (DIR * directory))
{
    SIM_OR_HOST(readdir64, directory)
    DirectoryStream &stream = stream_of(directory);

    if (!stream.unread) {
        const Inode *inode = inode_of(stream.fd);
        const auto read_all = [&] {
            stream.unread = list(*inode);
            return 0;
        };
        const int error_before = errno;

        if (libc_result(inode != nullptr ? volume::call({volume::Call::List, inode}, read_all)
                                         : -EBADF) < 0) {
            return nullptr;
        }
        errno = error_before; // which tells the end of a directory from an error
    }
    if (!stream.unread || stream.unread->empty()) {
        return nullptr;
    }

    const DirectoryStream::Entry &entry = stream.unread->back();
    stream.current = {};
    stream.current.d_ino = entry.number;
    stream.current.d_reclen = sizeof(dirent);
    stream.current.d_type = IFTODT(entry.mode);
    entry.name.copy(stream.current.d_name, sizeof(stream.current.d_name) - 1);
    stream.unread->pop_back();
    return &stream.current;
}

// Shared libraries use this name, and glibc must never see one of these streams.
SIM_LIBC(dirent *, readdir, (DIR * directory))
{
    return sim_readdir64(directory);
}

SIM_LIBC(void, rewinddir, (DIR * directory))
{
    SIM_OR_HOST(rewinddir, directory)
    stream_of(directory).unread.reset();
}

SIM_LIBC(int, dirfd, (DIR * directory))
{
    SIM_OR_HOST(dirfd, directory)
    return stream_of(directory).fd;
}

SIM_LIBC(int, closedir, (DIR * directory))
{
    SIM_OR_HOST(closedir, directory)
    const std::unique_ptr<DirectoryStream> stream(&stream_of(directory));
    return libc_result(close_descriptor(*current_process(), stream->fd));
}

// ---- stdio streams ----

SIM_LIBC(FILE *, fopen, (const char *path, const char *mode))
{
    SIM_OR_HOST(fopen, path, mode)
    return new_stdio_stream(open_at(AT_FDCWD, path, flags_of(mode), DEFFILEMODE), mode);
}

SIM_LIBC(FILE *, fopen64, (const char *path, const char *mode))
{
    return sim_fopen(path, mode);
}

SIM_LIBC(FILE *, fdopen, (int fd, const char *mode))
{
    SIM_OR_HOST(fdopen, fd, mode)
    return new_stdio_stream(file_of(fd) != nullptr ? fd : -EBADF, mode);
}

SIM_LIBC(FILE *, tmpfile64, ())
{
    SIM_OR_HOST(tmpfile64, )
    return new_stdio_stream(open_at(AT_FDCWD, "/tmp", O_TMPFILE | O_RDWR, 0600), "w+");
}
