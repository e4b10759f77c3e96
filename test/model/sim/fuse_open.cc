// A program and its descriptors: open(2) and close(2).
#include <fcntl.h>
#include <unistd.h>

#include <mutex>
#include <shared_mutex>

#include "fuse_program.h"

namespace sim::fuse
{
namespace
{

constexpr int FIRST_DESCRIPTOR = 3;

bool is_exclusive(int flags)
{
    return (flags & O_CREAT) != 0 && (flags & O_EXCL) != 0;
}

} // namespace

Program::Program(std::shared_ptr<Superblock> superblock, uint32_t uid, std::string root)
    : superblock_(std::move(superblock)),
      device_(*superblock_->device), caller_{.uid = uid,
                                             .pid = static_cast<uint32_t>(superblock_->new_id())},
      root_(std::move(root))
{
}

Program::~Program()
{
    while (!files_.empty()) {
        close(files_.begin()->first);
    }
}

Reply Program::call(fuse_opcode opcode, const Inode &inode, std::string_view body, size_t min_reply,
                    size_t max_reply)
{
    if (inode.is_bad) {
        return {-EIO, {}};
    }
    return device_.call(caller_, opcode, inode.node, body, min_reply, max_reply);
}

bool Program::OpenFile::is_readable() const
{
    return (flags & O_ACCMODE) != O_WRONLY;
}

bool Program::OpenFile::is_writable() const
{
    return (flags & O_ACCMODE) != O_RDONLY;
}

int Program::file_at(int fd, OpenFile *&file)
{
    if (!is_alive()) {
        return -ENOTCONN;
    }
    const auto found = files_.find(fd);
    if (found == files_.end()) {
        return -EBADF;
    }
    file = &found->second;
    return 0;
}

// ---- open(2) ----

int Program::create(const Walk &walk, uint32_t mode, OpenFile &file)
{
    fuse_create_in in{};
    in.flags = is_exclusive(file.flags) ? file.flags & ~O_TRUNC : file.flags;
    in.mode = S_IFREG | (mode & ALLPERMS);
    in.open_flags = (in.flags & O_TRUNC) != 0 && !is_root() ? FUSE_OPEN_KILL_SUIDGID : 0;
    const Reply reply =
        call(FUSE_CREATE, *walk.directory->inode, encode(in) + encode_name(walk.name),
             sizeof(fuse_entry_out) + sizeof(fuse_open_out));
    if (reply.error == -EEXIST) {
        file.dentry->invalidate();
    }
    if (const int error = instantiate(walk, reply, S_IFREG, file.dentry)) {
        return error;
    }

    const auto out = decode<fuse_open_out>(reply.body, sizeof(fuse_entry_out));
    file.handle = out.fh;
    file.open_flags = out.open_flags;
    return 0;
}

// Finds the last component, or creates and opens it.
int Program::open_last(const Walk &walk, uint32_t mode, OpenFile &file, bool &is_created)
{
    Inode &directory = *walk.directory->inode;
    file.dentry = is_exclusive(file.flags) ? nullptr : cached_child(walk);
    if (file.dentry != nullptr && file.dentry->inode != nullptr) {
        return 0;
    }
    if ((file.flags & O_CREAT) == 0) {
        if (file.dentry != nullptr) {
            return -ENOENT;
        }
        const std::shared_lock lock(directory.lock);
        const int error = child_in_locked(walk, false, file.dentry);
        return error == 0 && file.dentry->inode == nullptr ? -ENOENT : error;
    }

    const std::scoped_lock lock(directory.lock);
    if (directory.is_dead) {
        return -ENOENT;
    }
    file.dentry = cached_child(walk, is_exclusive(file.flags));
    if (file.dentry != nullptr && file.dentry->inode != nullptr) {
        return 0;
    }
    // Linux checks the directory before the lookup, but a refusal counts only if the name is free.
    const int refusal = may_create(directory);
    if (const int error = file.dentry == nullptr ? child_in_locked(walk, false, file.dentry) : 0) {
        return error;
    }
    if (file.dentry->inode != nullptr) {
        return 0;
    }
    const int result = refusal != 0 ? refusal : create(walk, mode, file);
    is_created = result == 0;
    return result;
}

int Program::open_existing(OpenFile &file)
{
    Inode &inode = file.inode();
    const bool truncates = (file.flags & O_TRUNC) != 0;
    const unsigned access =
        (file.is_readable() ? R_OK : 0) | (file.is_writable() || truncates ? W_OK : 0);
    if (is_exclusive(file.flags)) {
        return -EEXIST;
    }
    if (inode.is_directory() && ((file.flags & O_CREAT) != 0 || (access & W_OK) != 0)) {
        return -EISDIR;
    }
    if (!inode.is_directory() && (file.flags & O_DIRECTORY) != 0) {
        return -ENOTDIR;
    }
    if (inode.is_symlink()) {
        return -ELOOP;
    }
    if (const int error = permission(inode, access)) {
        return error;
    }

    fuse_open_in in{};
    in.flags = file.flags & ~(O_CREAT | O_EXCL);
    in.open_flags = truncates && !is_root() ? FUSE_OPEN_KILL_SUIDGID : 0;
    const Reply reply = call(inode.is_directory() ? FUSE_OPENDIR : FUSE_OPEN, inode, encode(in),
                             sizeof(fuse_open_out));
    if (reply.error != 0) {
        return reply.error;
    }
    file.handle = reply.as<fuse_open_out>().fh;
    file.open_flags = reply.as<fuse_open_out>().open_flags;
    inode.page_changes += (file.open_flags & FOPEN_KEEP_CACHE) == 0 ? 1 : 0;

    // OPEN has truncated the file without the inode's lock. The VFS then takes the lock, and sets
    // the size once more without a request.
    if (truncates) {
        inode.attr.size = 0;
        superblock_->note_write(inode, 0);
        const std::scoped_lock lock(inode.lock);
        check_capabilities(inode);
        inode.attr.size = 0;
    }
    return 0;
}

int Program::open_once(const std::string &path, bool revalidates, uint32_t mode, OpenFile &file)
{
    const bool follows = (file.flags & O_NOFOLLOW) == 0 && !is_exclusive(file.flags);
    bool is_created = false;
    Walk walk;
    int error = begin_walk(path, revalidates, walk);
    while (error == 0) {
        error = open_last(walk, mode, file, is_created);
        if (error != 0 || !follows || !file.inode().is_symlink()) {
            break;
        }
        error = follow(walk, file.inode());
    }
    if (error != 0 || !is_created) {
        return error != 0 ? error : open_existing(file);
    }

    // The creator needs no rights, but the check still refreshes the attributes, and can fail.
    error = permission(file.inode(), 0);
    if (error != 0) {
        release(file);
    }
    return error;
}

int Program::open(const std::string &path, int flags, uint32_t mode)
{
    if ((flags & (O_DIRECT | O_PATH)) != 0 || (flags & O_TMPFILE) == O_TMPFILE) {
        unsupported("O_DIRECT, O_PATH or O_TMPFILE on a FUSE mount");
    }
    return retry_stale([&](bool revalidates) {
        OpenFile file;
        file.flags = flags & ~(O_CLOEXEC | O_NOCTTY);
        if (const int error = open_once(path, revalidates, mode, file)) {
            return error;
        }
        file.flags &= ~(O_CREAT | O_EXCL | O_TRUNC);
        file.lock_owner = superblock_->new_id();

        int fd = FIRST_DESCRIPTOR;
        while (files_.contains(fd)) {
            fd++;
        }
        files_[fd] = std::move(file);
        return fd;
    });
}

// ---- close(2) ----

// Linux says nothing of OFD locks here, and their owner is not the one in FLUSH.
void Program::release(const OpenFile &file)
{
    fuse_release_in in{};
    in.fh = file.handle;
    in.flags = file.flags;
    if (file.was_flocked) {
        in.release_flags = FUSE_RELEASE_FLOCK_UNLOCK;
        in.lock_owner = file.lock_owner;
    }
    device_.send_in_background(file.inode().is_directory() ? FUSE_RELEASEDIR : FUSE_RELEASE,
                               file.inode().node, encode(in), file.dentry->inode);
}

int Program::close(int fd)
{
    const auto closed = files_.extract(fd);
    if (!is_alive() || closed.empty()) {
        return is_alive() ? -EBADF : -ENOTCONN;
    }

    const OpenFile &file = closed.mapped();
    int result = 0;
    if (!file.inode().is_directory() && (file.open_flags & FOPEN_NOFLUSH) == 0) {
        // FLUSH waits for the writes and truncations in flight, but does not hold the lock.
        file.inode().lock.lock();
        file.inode().lock.unlock();
        fuse_flush_in in{};
        in.fh = file.handle;
        in.lock_owner = caller_.pid;
        result = call(FUSE_FLUSH, file.inode(), encode(in)).error;
    }
    release(file);
    return result;
}

} // namespace sim::fuse
