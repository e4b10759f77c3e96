// The C library's calls on paths and on open files of a disk. The product is built with 64-bit
// offsets and so uses the names that end in 64; LMDB uses the plain ones.

#include <linux/magic.h>
#include <sys/mman.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>

#include <climits>
#include <cstdarg>
#include <cstring>

#include "disk.h"
#include "disk_tree.h"
#include "volume.h"

using namespace sim;
using namespace sim::disk;
using sim::volume::Call;

// Defines a function of the C library by an expression whose value is a result or -errno. The pause
// comes after the call has taken effect, so that a killed thread holds no inode.
#define DISK_CALL(result, name, parameters, arguments, ...)                                        \
    SIM_LIBC(result, name, parameters)                                                             \
    {                                                                                              \
        SIM_OR_HOST(name, UNPARENTHESIZED arguments)                                               \
        const result outcome = (__VA_ARGS__);                                                      \
        maybe_pause();                                                                             \
        return libc_result(outcome);                                                               \
    }
#define UNPARENTHESIZED(...) __VA_ARGS__
#define DISK_CALL_AND_64(result, name, ...)                                                        \
    DISK_CALL(result, name, __VA_ARGS__)                                                           \
    DISK_CALL(result, name##64, __VA_ARGS__)

// The value of the expression, which is a request if the descriptor is one of the shared volume.
// The driver reaches that volume only through descriptors.
#define SERVED(kind, fd, name, ...)                                                                \
    volume::call({Call::kind, inode_of(fd), name}, [&] { return __VA_ARGS__; })

namespace
{

// These two apply the action to the inode, if there is one.
template <typename Action, typename... Arguments>
ssize_t on_path(Action action, int directory_fd, const char *path, int flags,
                Arguments... arguments)
{
    if ((flags & ~(AT_SYMLINK_NOFOLLOW | AT_EACCESS | AT_NO_AUTOMOUNT)) != 0) {
        unsupported(model::format("a call on {} with flags {:#x}", path, flags));
    }

    const Place place = resolve(
        directory_fd, path, (flags & AT_SYMLINK_NOFOLLOW) != 0 ? LastLink::Keep : LastLink::Follow);
    const int error = place.error_unless_found();
    return error != 0 ? error : action(*place.inode, arguments...);
}

template <typename Action, typename... Arguments>
ssize_t on_descriptor(Action action, int fd, Arguments... arguments)
{
    // A counted reference would keep the file's pages for ever if the thread were killed in a sync.
    const DiskFile *file = file_as<DiskFile>(fd).get();
    if (file == nullptr) {
        return file_of(fd) == nullptr ? -EBADF : -EINVAL;
    }
    return action(*file->inode, arguments...);
}

int succeed(Inode & /*inode*/)
{
    return 0;
}

int get_status(Inode &inode, struct stat *status)
{
    inode.stat(*status);
    return 0;
}

template <typename Status> int get_space(Inode &inode, Status *status)
{
    constexpr int INODES = 1 << 24;

    *status = {};
    status->f_bsize = status->f_frsize = PAGE;
    status->f_blocks = inode.journal->total_pages;
    status->f_bfree = status->f_bavail = inode.journal->free_pages();
    status->f_files = status->f_ffree = INODES;
    if constexpr (std::is_same_v<Status, struct statfs>) {
        status->f_type = EXT4_SUPER_MAGIC;
        status->f_namelen = NAME_MAX;
    } else {
        status->f_favail = INODES;
        status->f_namemax = NAME_MAX;
    }
    return 0;
}

int change_mode(Inode &inode, mode_t mode)
{
    inode.set_mode(mode);
    return 0;
}

int change_owner(Inode &inode, uid_t user, gid_t group)
{
    inode.user = user != static_cast<uid_t>(-1) ? user : inode.user;
    inode.group = group != static_cast<gid_t>(-1) ? group : inode.group;
    return 0;
}

int change_times(Inode &inode, const timespec *times)
{
    if (times == nullptr || times[1].tv_nsec == UTIME_NOW) {
        inode.touch();
    } else if (times[1].tv_nsec != UTIME_OMIT) {
        inode.set_modified_at(times[1].tv_sec * SECOND + times[1].tv_nsec);
    }
    return 0;
}

// It has only what the product asks for: which mount has the file.
int get_mount(Inode &inode, struct statx *status)
{
    *status = {};
    status->stx_mask = STATX_MNT_ID;
    status->stx_mnt_id = volume::has(&inode) ? 2 : 1;
    status->stx_attributes = inode.parent.lock().get() == &inode ? STATX_ATTR_MOUNT_ROOT : 0;
    return 0;
}

ssize_t read_link(Inode &inode, char *into, size_t size)
{
    return S_ISLNK(inode.mode) ? static_cast<ssize_t>(inode.target.copy(into, size)) : -EINVAL;
}

ssize_t get_attribute(Inode &inode, const char *name, void *into, size_t size)
{
    const auto attribute = inode.attributes.find(name);

    if (attribute == inode.attributes.end()) {
        return -ENODATA;
    }
    if (size != 0 && size < attribute->second.size()) {
        return -ERANGE;
    }
    attribute->second.copy(static_cast<char *>(into), size);
    return std::ssize(attribute->second);
}

ssize_t list_attributes(Inode &inode, char *into, size_t size)
{
    std::string names;

    for (const auto &[name, value] : inode.attributes) {
        names += name + '\0';
    }
    names.copy(into, size);
    return size != 0 && size < names.size() ? -ERANGE : std::ssize(names);
}

int set_attribute(Inode &inode, const char *name, const void *value, size_t size, int flags)
{
    constexpr size_t BLOCK_OVERHEAD = 56; // ext4 keeps an attribute in one block, behind headers.

    if (flags != 0) {
        unsupported("fsetxattr with flags");
    }
    if (strlen(name) + size + BLOCK_OVERHEAD > PAGE) {
        return -ENOSPC;
    }
    inode.set_attribute(name, {static_cast<const char *>(value), size});
    return 0;
}

int truncate_inode(Inode &inode, off_t length)
{
    if (!S_ISREG(inode.mode) || length < 0) {
        return inode.is_directory() ? -EISDIR : -EINVAL;
    }
    inode.truncate(length);
    return 0;
}

int sync_inode(Inode &inode)
{
    inode.journal->sync(inode);
    return 0;
}

int sync_disk(Inode &inode)
{
    inode.journal->sync_all();
    return 0;
}

// sync_file_range(2) neither commits metadata nor flushes the device's cache, so it only takes time.
int write_out(Inode & /*inode*/, unsigned flags)
{
    if ((flags & SYNC_FILE_RANGE_WAIT_AFTER) != 0) {
        sleep(flush_duration());
    }
    return 0;
}

off_t seek_file(int fd, off_t offset, int whence)
{
    const auto file = file_as<SeekableFile>(fd);
    return file != nullptr ? file->seek(offset, whence) : file_of(fd) == nullptr ? -EBADF : -ESPIPE;
}

int truncate_file(int fd, off_t length)
{
    const auto file = file_as<SeekableFile>(fd);
    if (file == nullptr || !file->is_writable() || length < 0) {
        return file_of(fd) == nullptr ? -EBADF : -EINVAL;
    }
    return file->truncate(length);
}

// The file of a call that the simulator implements only for disks, or null if it is not open.
std::shared_ptr<DiskFile> disk_file(int fd, std::string_view call)
{
    auto file = file_as<DiskFile>(fd);
    if (file == nullptr && file_of(fd) != nullptr) {
        unsupported(model::format("{} of a file that is not on a disk", call));
    }
    return file;
}

int allocate_file(int fd, int mode, off_t offset, off_t length)
{
    const auto file = disk_file(fd, "fallocate");
    return file != nullptr ? file->allocate(mode, offset, length) : -EBADF;
}

int lock_file(int fd, int operation)
{
    const auto file = disk_file(fd, "flock");
    return file != nullptr ? file->inode->locks.flock(*file, operation) : -EBADF;
}

int open_unique(char *pattern, int flags)
{
    constexpr std::string_view LETTERS = "abcdefghijklmnopqrstuvwxyz0123456789";
    constexpr std::string_view PLACEHOLDER = "XXXXXX";
    const std::string_view path = pattern;
    int fd = path.ends_with(PLACEHOLDER) ? -EEXIST : -EINVAL;

    while (fd == -EEXIST) {
        for (size_t i = path.size() - PLACEHOLDER.size(); i < path.size(); i++) {
            pattern[i] = LETTERS[random_below(LETTERS.size())];
        }
        fd = open_at(AT_FDCWD, path, (flags & ~O_ACCMODE) | O_RDWR | O_CREAT | O_EXCL, 0600);
    }
    return fd;
}

int rename_entry(int from_fd, const char *from, int to_fd, const char *to, unsigned flags)
{
    return volume::call(
        {Call::Rename, inode_of(from_fd), from, inode_of(to_fd), flags == RENAME_NOREPLACE},
        [&] { return rename_at(from_fd, from, to_fd, to, flags); });
}

int link_entry(int from_fd, const char *from, int to_fd, const char *to, int flags)
{
    if (flags != 0) {
        unsupported("linkat with flags");
    }
    return volume::call({Call::Link, inode_of(from_fd), from, inode_of(to_fd)},
                        [&] { return link_at(from_fd, from, to_fd, to); });
}

int open_and_pause(int directory_fd, const char *path, int flags, mode_t mode)
{
    const int fd = volume::call(
        {(flags & O_CREAT) != 0 ? Call::Create : Call::Lookup, inode_of(directory_fd), path},
        [&] { return open_at(directory_fd, path, flags, mode); });
    maybe_pause();
    return libc_result(fd);
}

char *canonical_path(const char *path, char *into)
{
    const Place place = resolve(AT_FDCWD, path, LastLink::Follow);
    if (libc_result(place.error_unless_found()) != 0) {
        return nullptr;
    }

    const std::string result = absolute_path(place);
    if (result.size() >= PATH_MAX) {
        errno = ENAMETOOLONG;
        return nullptr;
    }
    return into != nullptr ? static_cast<char *>(memcpy(into, result.c_str(), result.size() + 1))
                           : strdup(result.c_str());
}

} // namespace

// Declares `mode`, the optional argument of open(2) that follows `flags`.
#define TAKE_MODE                                                                                  \
    va_list rest;                                                                                  \
    va_start(rest, flags);                                                                         \
    const mode_t mode =                                                                            \
        (flags & O_CREAT) != 0 || (flags & O_TMPFILE) == O_TMPFILE ? va_arg(rest, mode_t) : 0;     \
    va_end(rest);

SIM_LIBC(int, open, (const char *path, int flags, ...))
{
    TAKE_MODE
    SIM_OR_HOST(open, path, flags, mode)
    return open_and_pause(AT_FDCWD, path, flags, mode);
}

SIM_LIBC(int, open64, (const char *path, int flags, ...))
{
    TAKE_MODE
    return sim_open(path, flags, mode);
}

SIM_LIBC(int, openat64, (int directory_fd, const char *path, int flags, ...))
{
    TAKE_MODE
    SIM_OR_HOST(openat64, directory_fd, path, flags, mode)
    return open_and_pause(directory_fd, path, flags, mode);
}

SIM_LIBC(char *, realpath, (const char *path, char *into))
{
    SIM_OR_HOST(realpath, path, into)
    return canonical_path(path, into);
}

SIM_LIBC(char *, __realpath_chk, (const char *path, char *into, size_t size))
{
    SIM_OR_HOST(__realpath_chk, path, into, size)
    return canonical_path(path, into);
}

// These two return the error number instead of setting errno.
SIM_LIBC(int, posix_fallocate64, (int fd, off_t offset, off_t length))
{
    SIM_OR_HOST(posix_fallocate64, fd, offset, length)
    return -allocate_file(fd, 0, offset, length);
}

SIM_LIBC(int, posix_fadvise64, (int fd, off_t offset, off_t length, int advice))
{
    SIM_OR_HOST(posix_fadvise64, fd, offset, length, advice)
    return -on_descriptor(succeed, fd);
}

// clang-format off

// ---- opening ----

DISK_CALL(int, __open64_2, (const char *path, int flags), (path, flags),
          open_at(AT_FDCWD, path, flags, 0))
DISK_CALL(int, __openat64_2, (int fd, const char *path, int flags), (fd, path, flags),
          SERVED(Lookup, fd, path, open_at(fd, path, flags, 0)))
DISK_CALL(int, mkostemp64, (char *pattern, int flags), (pattern, flags),
          open_unique(pattern, flags))
DISK_CALL(int, memfd_create, (const char *name, unsigned flags), (name, flags),
          install(*current_process(), new_memory_file(), (flags & MFD_CLOEXEC) != 0 ? O_CLOEXEC : 0))

// ---- entries ----

DISK_CALL(int, mkdir, (const char *path, mode_t mode), (path, mode),
          create_at(AT_FDCWD, path, S_IFDIR | (mode & ALLPERMS)))
DISK_CALL(int, mkdirat, (int fd, const char *path, mode_t mode), (fd, path, mode),
          SERVED(MakeName, fd, path, create_at(fd, path, S_IFDIR | (mode & ALLPERMS))))
DISK_CALL(int, symlinkat, (const char *target, int fd, const char *path), (target, fd, path),
          SERVED(MakeName, fd, path, create_at(fd, path, S_IFLNK | ACCESSPERMS, target)))
DISK_CALL(int, linkat, (int from_fd, const char *from, int to_fd, const char *to, int flags),
          (from_fd, from, to_fd, to, flags),
          link_entry(from_fd, from, to_fd, to, flags))
DISK_CALL(int, symlink, (const char *target, const char *path), (target, path),
          create_at(AT_FDCWD, path, S_IFLNK | ACCESSPERMS, target))
DISK_CALL(int, unlink, (const char *path), (path),
          unlink_at(AT_FDCWD, path, 0))
DISK_CALL(int, rmdir, (const char *path), (path),
          unlink_at(AT_FDCWD, path, AT_REMOVEDIR))
DISK_CALL(int, unlinkat, (int fd, const char *path, int flags), (fd, path, flags),
          SERVED(Remove, fd, path, unlink_at(fd, path, flags)))
DISK_CALL(int, rename, (const char *from, const char *to), (from, to),
          rename_at(AT_FDCWD, from, AT_FDCWD, to, 0))
DISK_CALL(int, renameat, (int from_fd, const char *from, int to_fd, const char *to),
          (from_fd, from, to_fd, to),
          rename_entry(from_fd, from, to_fd, to, 0))
DISK_CALL(int, renameat2, (int from_fd, const char *from, int to_fd, const char *to, unsigned flags),
          (from_fd, from, to_fd, to, flags),
          rename_entry(from_fd, from, to_fd, to, flags))

// ---- metadata ----

DISK_CALL_AND_64(int, stat, (const char *path, struct stat *status), (path, status),
          on_path(get_status, AT_FDCWD, path, 0, status))
DISK_CALL(int, lstat64, (const char *path, struct stat *status), (path, status),
          on_path(get_status, AT_FDCWD, path, AT_SYMLINK_NOFOLLOW, status))
DISK_CALL(int, fstatat64, (int fd, const char *path, struct stat *status, int flags),
          (fd, path, status, flags),
          SERVED(Lookup, fd, path, on_path(get_status, fd, path, flags, status)))
DISK_CALL(int, statx, (int fd, const char *path, int flags, unsigned mask, struct statx *status),
          (fd, path, flags, mask, status),
          *path == '\0' ? on_descriptor(get_mount, fd, status) : on_path(get_mount, fd, path, 0, status))
DISK_CALL(int, access, (const char *path, int mode), (path, mode),
          on_path(succeed, AT_FDCWD, path, 0))
DISK_CALL(int, faccessat, (int fd, const char *path, int mode, int flags), (fd, path, mode, flags),
          on_path(succeed, fd, path, flags))
DISK_CALL(ssize_t, readlink, (const char *path, char *into, size_t size), (path, into, size),
          on_path(read_link, AT_FDCWD, path, AT_SYMLINK_NOFOLLOW, into, size))
DISK_CALL(ssize_t, readlinkat, (int fd, const char *path, char *into, size_t size),
          (fd, path, into, size),
          *path == '\0' ? on_descriptor(read_link, fd, into, size)
                        : on_path(read_link, fd, path, AT_SYMLINK_NOFOLLOW, into, size))
DISK_CALL(int, chmod, (const char *path, mode_t mode), (path, mode),
          on_path(change_mode, AT_FDCWD, path, 0, mode))
DISK_CALL(int, fchmod, (int fd, mode_t mode), (fd, mode),
          SERVED(SetAttributes, fd, "mode", on_descriptor(change_mode, fd, mode)))
DISK_CALL(int, futimens, (int fd, const timespec *times), (fd, times),
          SERVED(SetAttributes, fd, "times", on_descriptor(change_times, fd, times)))
DISK_CALL(int, fchown, (int fd, uid_t user, gid_t group), (fd, user, group),
          SERVED(SetAttributes, fd, "owner", on_descriptor(change_owner, fd, user, group)))
DISK_CALL(int, fchownat, (int fd, const char *path, uid_t user, gid_t group, int flags),
          (fd, path, user, group, flags),
          SERVED(SetAttributes, fd, path, on_path(change_owner, fd, path, flags, user, group)))
DISK_CALL(int, lchown, (const char *path, uid_t user, gid_t group), (path, user, group),
          on_path(change_owner, AT_FDCWD, path, AT_SYMLINK_NOFOLLOW, user, group))
DISK_CALL(ssize_t, fgetxattr, (int fd, const char *name, void *into, size_t size),
          (fd, name, into, size),
          SERVED(Lookup, fd, name, on_descriptor(get_attribute, fd, name, into, size)))
DISK_CALL(ssize_t, getxattr, (const char *path, const char *name, void *into, size_t size),
          (path, name, into, size),
          on_path(get_attribute, AT_FDCWD, path, 0, name, into, size))
DISK_CALL(ssize_t, flistxattr, (int fd, char *into, size_t size), (fd, into, size),
          on_descriptor(list_attributes, fd, into, size))
DISK_CALL(int, fsetxattr, (int fd, const char *name, const void *value, size_t size, int flags),
          (fd, name, value, size, flags),
          SERVED(SetAttributes, fd, name, on_descriptor(set_attribute, fd, name, value, size, flags)))
DISK_CALL(int, flock, (int fd, int operation), (fd, operation),
          lock_file(fd, operation))

// ---- space ----

DISK_CALL(int, statfs64, (const char *path, struct statfs *status), (path, status),
          on_path(get_space<struct statfs>, AT_FDCWD, path, 0, status))
DISK_CALL(int, fstatfs, (int fd, struct statfs *status), (fd, status),
          on_descriptor(get_space<struct statfs>, fd, status))
DISK_CALL(int, statvfs64, (const char *path, struct statvfs *status), (path, status),
          on_path(get_space<struct statvfs>, AT_FDCWD, path, 0, status))
DISK_CALL(int, fstatvfs64, (int fd, struct statvfs *status), (fd, status),
          on_descriptor(get_space<struct statvfs>, fd, status))
DISK_CALL(int, truncate64, (const char *path, off_t length), (path, length),
          on_path(truncate_inode, AT_FDCWD, path, 0, length))
DISK_CALL_AND_64(int, ftruncate, (int fd, off_t length), (fd, length),
          SERVED(Write, fd, "size", truncate_file(fd, length)))
DISK_CALL(int, fallocate64, (int fd, int mode, off_t offset, off_t length), (fd, mode, offset, length),
          allocate_file(fd, mode, offset, length))
DISK_CALL_AND_64(off_t, lseek, (int fd, off_t offset, int whence), (fd, offset, whence),
          seek_file(fd, offset, whence))

// ---- durability ----

DISK_CALL(int, fsync, (int fd), (fd), SERVED(Sync, fd, "", on_descriptor(sync_inode, fd)))
DISK_CALL(int, fdatasync, (int fd), (fd), on_descriptor(sync_inode, fd))
DISK_CALL(int, syncfs, (int fd), (fd), on_descriptor(sync_disk, fd))
DISK_CALL(int, sync_file_range, (int fd, off_t offset, off_t length, unsigned flags),
          (fd, offset, length, flags),
          on_descriptor(write_out, fd, flags))

// clang-format on
