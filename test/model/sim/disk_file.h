// Open files that have a position and a size: those of a disk, and memory files.
#pragma once

#include "disk_inode.h"
#include "file.h"

namespace sim::disk
{

class SeekableFile : public File
{
  public:
    ssize_t read(std::span<const iovec> into, off_t offset) override;
    ssize_t write(std::span<const iovec> from, off_t offset) override;
    uint32_t events() override;
    virtual off_t seek(off_t offset, int whence);
    virtual int truncate(int64_t length) = 0;
    virtual HostMemory &map(bool is_writable) = 0;
    virtual void unmap(bool is_writable) = 0;

    [[nodiscard]] bool is_readable() const;
    [[nodiscard]] bool is_writable() const;

  protected:
    [[nodiscard]] virtual int64_t size() const = 0;
    virtual ssize_t read_at(char *into, size_t length, int64_t offset) = 0;
    virtual ssize_t write_at(std::string_view bytes, int64_t offset) = 0;

  private:
    off_t position_ = 0;
};

class DiskFile : public SeekableFile
{
  public:
    DiskFile(std::shared_ptr<Inode> its_inode, int open_flags);

    ssize_t read(std::span<const iovec> into, off_t offset) override;
    ssize_t write(std::span<const iovec> from, off_t offset) override;
    int stat(struct stat &status) override;
    int fcntl(int command, void *argument) override;
    void closed() override;
    off_t seek(off_t offset, int whence) override;
    int truncate(int64_t length) override;
    HostMemory &map(bool is_writable) override
    {
        return inode->map(is_writable);
    }
    void unmap(bool is_writable) override
    {
        inode->unmap(is_writable);
    }
    int allocate(int mode, int64_t offset, int64_t length);

    const std::shared_ptr<Inode> inode;

  private:
    [[nodiscard]] int64_t size() const override
    {
        return inode->size();
    }
    ssize_t read_at(char *into, size_t length, int64_t offset) override;
    ssize_t write_at(std::string_view bytes, int64_t offset) override;

    const Process *const opener_ = current_process();
};

std::shared_ptr<File> new_null_device();

// Sometimes sleeps for some microseconds, so that other threads and faults come between two calls.
void maybe_pause();

} // namespace sim::disk
