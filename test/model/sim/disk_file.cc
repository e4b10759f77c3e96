#include "disk_file.h"

#include <poll.h>
#include <sys/sysmacros.h>

#include <cstring>

#include "disk.h"
#include "volume.h"

namespace sim::disk
{

constexpr int64_t LARGEST_FILE = (int64_t{1} << 44) - PAGE; // of ext4 with blocks of 4 KiB

void maybe_pause()
{
    if (current_process() != nullptr && chance(0.1)) {
        sleep(random_between(MICROSECOND, 50 * MICROSECOND));
    }
}

// ---- the position ----

bool SeekableFile::is_readable() const
{
    return (flags & O_PATH) == 0 && (flags & O_ACCMODE) != O_WRONLY;
}

bool SeekableFile::is_writable() const
{
    return (flags & O_PATH) == 0 && (flags & O_ACCMODE) != O_RDONLY;
}

uint32_t SeekableFile::events()
{
    return POLLIN | POLLOUT;
}

ssize_t SeekableFile::read(std::span<const iovec> into, off_t offset)
{
    if (!is_readable()) {
        return -EBADF;
    }

    const off_t start = offset < 0 ? position_ : offset;
    ssize_t done = 0;
    for (const iovec &part : into) {
        const ssize_t count =
            read_at(static_cast<char *>(part.iov_base), part.iov_len, start + done);
        if (count < 0) {
            return count;
        }
        done += count;
    }
    position_ = offset < 0 ? start + done : position_;
    return done;
}

ssize_t SeekableFile::write(std::span<const iovec> from, off_t offset)
{
    if (!is_writable()) {
        return -EBADF;
    }

    // On Linux, pwrite(2) also appends to a file with O_APPEND.
    const off_t start = (flags & O_APPEND) != 0 ? size() : offset < 0 ? position_ : offset;
    ssize_t done = 0;
    for (const iovec &part : from) {
        const std::string_view bytes(static_cast<const char *>(part.iov_base), part.iov_len);
        const ssize_t count = bytes.empty() ? 0 : write_at(bytes, start + done);
        if (count < 0 && done == 0) {
            return count;
        }
        done += std::max<ssize_t>(count, 0);
        if (count != std::ssize(bytes)) {
            break;
        }
    }
    position_ = offset < 0 ? start + done : position_;
    return done;
}

off_t SeekableFile::seek(off_t offset, int whence)
{
    if (whence != SEEK_SET && whence != SEEK_CUR && whence != SEEK_END) {
        unsupported(model::format("lseek with whence {}", whence));
    }
    offset += whence == SEEK_CUR ? position_ : whence == SEEK_END ? size() : 0;
    return offset < 0 ? -EINVAL : position_ = offset;
}

// ---- files of a disk ----

DiskFile::DiskFile(std::shared_ptr<Inode> its_inode, int open_flags) : inode(std::move(its_inode))
{
    flags = open_flags & ~(O_CREAT | O_EXCL | O_NOCTTY | O_TRUNC | O_CLOEXEC);
    inode->opens++;
    inode->account();
}

void DiskFile::closed()
{
    inode->locks.release(*this, opener_);
    inode->opens--;
    inode->account();
}

ssize_t DiskFile::read(std::span<const iovec> into, off_t offset)
{
    const ssize_t result = volume::call({volume::Call::Read, inode.get()},
                                        [&] { return SeekableFile::read(into, offset); });
    maybe_pause();
    return result;
}

ssize_t DiskFile::write(std::span<const iovec> from, off_t offset)
{
    const ssize_t result = volume::call({volume::Call::Write, inode.get()},
                                        [&] { return SeekableFile::write(from, offset); });
    if (result > 0 && (flags & O_DSYNC) != 0) {
        inode->journal->sync(*inode);
    } else {
        maybe_pause();
    }
    return result;
}

ssize_t DiskFile::read_at(char *into, size_t length, int64_t offset)
{
    return inode->is_directory() ? -EISDIR
                                 : static_cast<ssize_t>(inode->read(into, length, offset));
}

ssize_t DiskFile::write_at(std::string_view bytes, int64_t offset)
{
    if (offset > LARGEST_FILE - std::ssize(bytes)) {
        return -EFBIG;
    }
    const size_t count = inode->write(bytes, offset);
    return count == 0 ? -ENOSPC : static_cast<ssize_t>(count);
}

int DiskFile::stat(struct stat &status)
{
    inode->stat(status);
    return 0;
}

int DiskFile::fcntl(int command, void *argument)
{
    switch (command) {
    case F_GETLK:
    case F_SETLK:
    case F_SETLKW: return inode->locks.fcntl(command, *static_cast<struct flock *>(argument));
    case F_SETSIG: return 0;
    case F_SETLEASE:
        // The worker takes a lease only to learn whether the file is open elsewhere, and returns it
        // at once. So no lease is kept, and none is broken.
        switch (static_cast<int>(reinterpret_cast<intptr_t>(argument))) {
        case F_WRLCK: return inode->opens > 1 ? -EAGAIN : 0;
        case F_UNLCK: return 0;
        default: unsupported("a read lease");
        }
    case F_GET_SEALS:
    case F_ADD_SEALS: return -EINVAL;
    default: unsupported(model::format("fcntl {} on a file of a disk", command));
    }
}

off_t DiskFile::seek(off_t offset, int whence)
{
    if (whence != SEEK_DATA && whence != SEEK_HOLE) {
        return SeekableFile::seek(offset, whence);
    }
    if (offset < 0) {
        return -ENXIO;
    }
    const off_t found = whence == SEEK_DATA ? inode->seek_data(offset) : inode->seek_hole(offset);
    return found < 0 ? found : SeekableFile::seek(found, SEEK_SET);
}

int DiskFile::truncate(int64_t length)
{
    if (length > LARGEST_FILE) {
        return -EFBIG;
    }
    inode->truncate(length);
    return 0;
}

int DiskFile::allocate(int mode, int64_t offset, int64_t length)
{
    if (offset < 0 || length <= 0) {
        return -EINVAL;
    }
    if (!is_writable()) {
        return -EBADF;
    }
    if (offset > LARGEST_FILE - length) {
        return -EFBIG;
    }

    if (mode == (FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE)) {
        inode->punch_hole(offset, length);
        return 0;
    }
    if ((mode & ~FALLOC_FL_KEEP_SIZE) != 0) {
        unsupported(model::format("fallocate with mode {:#x}", mode));
    }
    return inode->allocate(offset, length, mode == FALLOC_FL_KEEP_SIZE);
}

// ---- files without a disk ----

namespace
{

class MemoryFile : public SeekableFile
{
  public:
    MemoryFile()
    {
        flags = O_RDWR;
    }

    int stat(struct stat &status) override
    {
        status = {};
        status.st_mode = S_IFREG | ACCESSPERMS;
        status.st_size = size();
        status.st_blksize = PAGE;
        return 0;
    }

    int fcntl(int command, void *argument) override
    {
        const auto seals = static_cast<int>(reinterpret_cast<intptr_t>(argument));

        if (command == F_GET_SEALS) {
            return seals_;
        }
        if (command != F_ADD_SEALS || (seals & ~(F_SEAL_SEAL | F_SEAL_SHRINK | F_SEAL_GROW)) != 0) {
            unsupported(model::format("fcntl {} with {:#x} on a memory file", command, seals));
        }
        if ((seals_ & F_SEAL_SEAL) != 0) {
            return -EPERM;
        }
        seals_ |= seals;
        return 0;
    }

    int truncate(int64_t length) override
    {
        if (length != size() && (seals_ & (length < size() ? F_SEAL_SHRINK : F_SEAL_GROW)) != 0) {
            return -EPERM;
        }
        memory.resize(length);
        return 0;
    }

    HostMemory &map(bool /*is_writable*/) override
    {
        return memory;
    }
    void unmap(bool /*is_writable*/) override
    {
    }

    HostMemory memory;

  private:
    [[nodiscard]] int64_t size() const override
    {
        return memory.size();
    }

    ssize_t read_at(char *into, size_t length, int64_t offset) override
    {
        const size_t count = std::min<size_t>(length, std::max<int64_t>(size() - offset, 0));
        std::copy_n(memory.bytes() + offset, count, into);
        return static_cast<ssize_t>(count);
    }

    ssize_t write_at(std::string_view bytes, int64_t offset) override
    {
        if (const int error = truncate(std::max(size(), offset + std::ssize(bytes)))) {
            return error;
        }
        bytes.copy(memory.bytes() + offset, bytes.size());
        return std::ssize(bytes);
    }

    int seals_ = 0;
};

class NullDevice : public File
{
  public:
    NullDevice()
    {
        flags = O_RDWR;
    }

    ssize_t read(std::span<const iovec> /*into*/, off_t /*offset*/) override
    {
        return 0;
    }

    ssize_t write(std::span<const iovec> from, off_t /*offset*/) override
    {
        return static_cast<ssize_t>(total_size(from));
    }

    int stat(struct stat &status) override
    {
        status = {};
        status.st_mode = S_IFCHR | DEFFILEMODE;
        status.st_rdev = makedev(1, 3);
        return 0;
    }

    uint32_t events() override
    {
        return POLLIN | POLLOUT;
    }
};

} // namespace

std::shared_ptr<File> new_null_device()
{
    return std::make_shared<NullDevice>();
}

} // namespace sim::disk

namespace sim
{

std::shared_ptr<File> new_memory_file()
{
    return std::make_shared<disk::MemoryFile>();
}

void resize_memory_file(File &file, int64_t size)
{
    dynamic_cast<disk::MemoryFile &>(file).memory.resize(size);
}

char *memory_file_bytes(File &file)
{
    return dynamic_cast<disk::MemoryFile &>(file).memory.bytes();
}

} // namespace sim
