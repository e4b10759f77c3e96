// Reads, writes, syncs and locks of open files. Reads behave as if Linux had none of the pages.
#include <fcntl.h>
#include <sys/file.h>

#include <mutex>

#include "fuse_program.h"

namespace sim::fuse
{

// ---- reading ----

Reply Program::send_read(const OpenFile &file, int64_t offset, int64_t size)
{
    fuse_read_in in{};
    in.fh = file.handle;
    in.offset = offset;
    in.size =
        static_cast<uint32_t>(std::min({size, device_.max_pages() * PAGE, int64_t{MAX_READ}}));
    in.flags = file.flags;
    if ((file.open_flags & FOPEN_DIRECT_IO) != 0) {
        in.read_flags = FUSE_READ_LOCKOWNER;
        in.lock_owner = caller_.pid;
    }
    Reply reply = call(FUSE_READ, file.inode(), encode(in), 0, in.size);
    file.inode().invalid |= TIMES;
    return reply;
}

// Appends what one READ of whole pages brings, and returns its length.
int64_t Program::read_buffered(const OpenFile &file, int64_t offset, int64_t length,
                               std::string &bytes)
{
    Inode &inode = file.inode();
    if ((device_.has(FUSE_AUTO_INVAL_DATA) || offset + length > inode.size()) &&
        !inode.has_valid(SIZE)) {
        if (const int error = getattr(inode, &file)) {
            return error;
        }
    }

    const int64_t start = offset / PAGE * PAGE;
    int64_t most = std::min<int64_t>(device_.max_pages() * PAGE, MAX_READ);
    while (offset < inode.size()) {
        const int64_t end = std::min({offset + length, inode.size(), start + most});
        const int64_t size = (end - start + PAGE - 1) / PAGE * PAGE;
        const uint64_t version = superblock_->attr_version();
        const uint64_t page_changes = inode.page_changes;
        Reply reply = send_read(file, start, size);
        if (reply.error != 0 && most == PAGE) {
            return reply.error;
        }
        if (reply.error != 0) {
            most = PAGE; // Linux ignores a failed readahead, and asks for the page alone.
            continue;
        }

        // A short reply is the end of the file, unless the size has changed or is changing. Then
        // the rest of the pages is zeros, unless they were written or dropped meanwhile.
        const int64_t reached = start + std::ssize(reply.body);
        if (reached < start + size && reached < inode.size() && inode.attr_version <= version &&
            !inode.is_size_unstable) {
            superblock_->outdate_replies(inode);
            inode.attr.size = reached;
        }
        const int64_t count = std::max<int64_t>(std::min(end, inode.size()) - offset, 0);
        if (offset + count <= reached || inode.page_changes == page_changes) {
            reply.body.resize(size);
            bytes.append(reply.body, offset - start, count);
            return count;
        }
    }
    return 0;
}

int64_t Program::pread(int fd, int64_t offset, int64_t length, std::string &bytes)
{
    bytes.clear();
    OpenFile *file = nullptr;
    if (const int error = file_at(fd, file)) {
        return error;
    }
    if (!file->is_readable() || file->inode().is_directory()) {
        return file->is_readable() ? -EISDIR : -EBADF;
    }

    for (int64_t done = 0; done < length; done = std::ssize(bytes)) {
        int64_t count = 0;
        if ((file->open_flags & FOPEN_DIRECT_IO) != 0) {
            const Reply reply = send_read(*file, offset + done, length - done);
            bytes += reply.body;
            count = reply.error != 0 ? reply.error : std::ssize(reply.body);
        } else {
            count = read_buffered(*file, offset + done, length - done, bytes);
        }
        if (count <= 0) {
            return count < 0 ? count : done;
        }
    }
    return std::ssize(bytes);
}

// ---- writing ----

int64_t Program::write_locked(const OpenFile &file, int64_t offset, std::string_view bytes)
{
    Inode &inode = file.inode();
    const bool is_direct = (file.open_flags & FOPEN_DIRECT_IO) != 0;
    fuse_write_in in{};
    in.fh = file.handle;
    in.flags = file.flags;
    in.write_flags = is_root() ? 0 : FUSE_WRITE_KILL_SUIDGID;
    if (is_direct) {
        in.write_flags |= FUSE_WRITE_LOCKOWNER;
        in.lock_owner = caller_.pid;
    } else {
        check_capabilities(inode);
        inode.lacks_capabilities = true;
        inode.is_size_unstable = offset + std::ssize(bytes) > inode.size();
    }

    int64_t done = 0;
    int error = 0;
    while (done < std::ssize(bytes) && error == 0) {
        // A request ends after a partial page that is not cached, which here is a matter of chance.
        const int64_t skipped = is_direct ? 0 : (offset + done) % PAGE;
        const int64_t pages = skipped != 0 && chance(0.5) ? 1 : device_.max_pages();
        const std::string_view part =
            bytes.substr(done, std::min(pages * PAGE - skipped, device_.max_write()));
        in.offset = offset + done;
        in.size = static_cast<uint32_t>(part.size());
        const Reply reply =
            call(FUSE_WRITE, inode, encode(in).append(part), sizeof(fuse_write_out));
        const uint32_t written = reply.as<fuse_write_out>().size;
        done += written <= in.size ? written : 0;
        error = reply.error == 0 && written != in.size ? -EIO : reply.error;
    }

    superblock_->note_write(inode, done > 0 ? offset + done : 0);
    inode.is_size_unstable = false;
    return done > 0 ? done : error;
}

// With O_APPEND Linux writes at the size that it has cached, however old that is.
int64_t Program::pwrite(int fd, int64_t offset, std::string_view bytes)
{
    OpenFile *file = nullptr;
    if (const int error = file_at(fd, file)) {
        return error;
    }
    if (!file->is_writable() || bytes.empty()) {
        return file->is_writable() ? 0 : -EBADF;
    }

    std::unique_lock lock(file->inode().lock);
    const bool appends = (file->flags & O_APPEND) != 0;
    const int64_t written = write_locked(*file, appends ? file->inode().size() : offset, bytes);
    lock.unlock();

    const bool syncs = (file->flags & O_DSYNC) != 0 && (file->open_flags & FOPEN_DIRECT_IO) == 0;
    const int error = written > 0 && syncs ? fsync(fd) : 0;
    return error != 0 ? error : written;
}

int64_t Program::append(int fd, std::string_view bytes)
{
    if (const auto found = files_.find(fd);
        found != files_.end() && (found->second.flags & O_APPEND) == 0) {
        unsupported("write(2) without O_APPEND on a FUSE mount");
    }
    return pwrite(fd, 0, bytes);
}

int Program::fsync(int fd)
{
    OpenFile *file = nullptr;
    if (const int error = file_at(fd, file)) {
        return error;
    }
    fuse_fsync_in in{};
    in.fh = file->handle;
    Inode &inode = file->inode();
    const std::scoped_lock lock(inode.lock);
    return call(inode.is_directory() ? FUSE_FSYNCDIR : FUSE_FSYNC, inode, encode(in)).error;
}

// Linux 6.12 sends FUSE_SYNCFS only to virtiofs.
int Program::syncfs(int fd)
{
    OpenFile *file = nullptr;
    return file_at(fd, file);
}

// ---- locks ----

int Program::send_lock(const OpenFile &file, fuse_lk_in in, bool wait)
{
    if (!device_.has(FUSE_POSIX_LOCKS) || !device_.has(FUSE_FLOCK_LOCKS) ||
        file.inode().is_directory()) {
        unsupported("locks that the kernel keeps to itself");
    }
    in.fh = file.handle;
    in.owner = file.lock_owner;
    in.lk.pid = in.lk.type == F_UNLCK ? 0 : caller_.pid;
    return call(wait ? FUSE_SETLKW : FUSE_SETLK, file.inode(), encode(in)).error;
}

int Program::flock(int fd, int operation)
{
    OpenFile *file = nullptr;
    if (const int error = file_at(fd, file)) {
        return error;
    }
    fuse_lk_in in{};
    in.lk_flags = FUSE_LK_FLOCK;
    in.lk.end = INT64_MAX;
    switch (operation & ~LOCK_NB) {
    case LOCK_SH: in.lk.type = F_RDLCK; break;
    case LOCK_EX: in.lk.type = F_WRLCK; break;
    case LOCK_UN: in.lk.type = F_UNLCK; break;
    default: return -EINVAL;
    }
    file->was_flocked = true;
    return send_lock(*file, in, (operation & LOCK_NB) == 0);
}

int Program::lock_range(int fd, int type, int64_t start, int64_t length, bool wait)
{
    OpenFile *file = nullptr;
    if (const int error = file_at(fd, file)) {
        return error;
    }
    if ((type == F_RDLCK && !file->is_readable()) || (type == F_WRLCK && !file->is_writable())) {
        return -EBADF;
    }
    fuse_lk_in in{};
    in.lk.type = type;
    in.lk.start = start;
    in.lk.end = length == 0 ? INT64_MAX : start + length - 1;
    return send_lock(*file, in, wait);
}

} // namespace sim::fuse
