#include "calls.h"

#include <dirent.h>
#include <fcntl.h>
#include <grp.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#include <cerrno>
#include <climits>
#include <cstdio>

#include "model/world.h"

#include "descriptor.h"

namespace real
{
namespace
{

int64_t read_range(int fd, int64_t offset, int64_t length, std::string &bytes)
{
    int64_t done = 0;
    ssize_t got = 0;

    bytes.resize(length);
    while (done < length && (got = pread(fd, &bytes[done], length - done, offset + done)) > 0) {
        done += got;
    }
    bytes.resize(done);
    return got < 0 ? -1 : done;
}

// The path is null for fstat.
int get_attributes(int fd, const char *path, std::string &bytes)
{
    struct stat status = {};

    if ((path != nullptr ? lstat(path, &status) : fstat(fd, &status)) != 0) {
        return -1;
    }
    const model::Attributes attributes = {.mode = status.st_mode,
                                          .uid = status.st_uid,
                                          .links = static_cast<uint32_t>(status.st_nlink),
                                          .inode = status.st_ino,
                                          .size = status.st_size};
    bytes.assign(reinterpret_cast<const char *>(&attributes), sizeof(attributes));
    return 0;
}

int lock_range(int fd, int64_t command, int64_t type, int64_t start, int64_t length)
{
    struct flock range = {.l_type = static_cast<short>(type),
                          .l_whence = SEEK_SET,
                          .l_start = start,
                          .l_len = length,
                          .l_pid = 0};

    return fcntl(fd, static_cast<int>(command), &range);
}

// Each name ends with a zero byte. Unlike readdir, getdents64 does not hide ENOENT.
int list(const char *path, std::string &names)
{
    const Descriptor directory(open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    alignas(dirent64) char entries[32768];
    ssize_t got = -1;

    while (directory.get() >= 0 &&
           (got = getdents64(directory.get(), entries, sizeof(entries))) > 0) {
        for (ssize_t at = 0; at < got;) {
            const auto *entry = reinterpret_cast<const dirent64 *>(entries + at);
            const std::string_view name = entry->d_name;

            if (name != "." && name != "..") {
                names.append(name).push_back('\0');
            }
            at += entry->d_reclen;
        }
    }
    return static_cast<int>(got);
}

int64_t read_link(const char *path, std::string &target)
{
    char buffer[PATH_MAX];
    const ssize_t length = readlink(path, buffer, sizeof(buffer));

    if (length > 0) {
        target.assign(buffer, length);
    }
    return length;
}

// Returns -1 with errno on failure.
int64_t make_call(const RequestHead &request, const std::array<std::string, 3> &texts,
                  std::string &output)
{
    const Numbers &n = request.numbers;
    const int fd = static_cast<int>(n[0]);
    const char *first = texts[0].c_str();
    const char *second = texts[1].c_str();

    switch (request.call) {
    case Call::Open:
        return open(first, static_cast<int>(n[0]) | O_CLOEXEC, static_cast<mode_t>(n[1]));
    case Call::Close: return close(fd);
    case Call::Pread: return read_range(fd, n[1], n[2], output);
    case Call::Pwrite: return pwrite(fd, first, texts[0].size(), n[1]);
    case Call::Write: return write(fd, first, texts[0].size());
    case Call::Ftruncate: return ftruncate(fd, n[1]);
    case Call::Fsync: return fsync(fd);
    case Call::Syncfs: return syncfs(fd);
    case Call::Fstat: return get_attributes(fd, nullptr, output);
    case Call::Flock: return flock(fd, static_cast<int>(n[1]));
    case Call::LockRange: return lock_range(fd, n[1], n[2], n[3], n[4]);
    case Call::Lstat: return get_attributes(-1, first, output);
    case Call::List: return list(first, output);
    case Call::Mkdir: return mkdir(first, n[0]);
    case Call::Rmdir: return rmdir(first);
    case Call::Unlink: return unlink(first);
    case Call::Rename: return renameat2(AT_FDCWD, first, AT_FDCWD, second, n[0]);
    case Call::Link: return link(first, second);
    case Call::Symlink: return symlink(first, second);
    case Call::Readlink: return read_link(first, output);
    case Call::Chmod: return chmod(first, n[0]);
    case Call::Truncate: return truncate(first, n[0]);
    case Call::Setxattr: return setxattr(first, second, texts[2].data(), texts[2].size(), 0);
    }
    errno = ENOSYS;
    return -1;
}

} // namespace

int serve_calls(uint32_t uid)
{
    if (setgroups(0, nullptr) != 0 || setgid(uid) != 0 || setuid(uid) != 0) {
        return 1;
    }
    umask(0);
    for (RequestHead request = {}; receive_all(STDIN_FILENO, &request, sizeof(request));) {
        std::array<std::string, 3> texts;
        std::string output;

        for (size_t i = 0; i < texts.size(); i++) {
            texts[i].resize(request.lengths[i]);
            if (!receive_all(STDIN_FILENO, texts[i].data(), texts[i].size())) {
                return 1;
            }
        }
        const int64_t result = make_call(request, texts, output);
        const ReplyHead reply = {.result = result < 0 ? -errno : result, .length = output.size()};
        if (!send_all(STDOUT_FILENO, {reinterpret_cast<const char *>(&reply), sizeof(reply)}) ||
            !send_all(STDOUT_FILENO, output)) {
            return 1;
        }
    }
    return 0;
}

} // namespace real
