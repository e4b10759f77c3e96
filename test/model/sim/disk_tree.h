// The directory tree of a disk, and the system calls that take a path. They act for the current
// process, whose working directory is the root, and return a result or -errno. None of them blocks.
#pragma once

#include "disk_file.h"

namespace sim
{

class Disk
{
  public:
    explicit Disk(int64_t capacity);
    Disk(const Disk &) = delete;
    Disk &operator=(const Disk &) = delete;
    ~Disk();

    const std::shared_ptr<disk::Journal> journal;
    const std::shared_ptr<disk::Inode> root;
};

} // namespace sim

namespace sim::disk
{

// Where a path leads.
struct Place {
    int error = 0;                    // -errno if the path does not even lead to a directory
    std::shared_ptr<Inode> directory; // null if the path ends in no entry, as "/" and ".." do
    std::string name;
    std::shared_ptr<Inode> inode; // null if the directory has no such entry

    [[nodiscard]] int error_unless_found() const
    {
        return error != 0 ? error : inode == nullptr ? -ENOENT : 0;
    }
};

enum class LastLink : uint8_t { Follow, Keep };

// Makes the name refer to the inode, or to nothing, and returns what it referred to before.
std::shared_ptr<Inode> exchange_entry(Inode &directory, const std::string &name,
                                      const std::shared_ptr<Inode> &inode);
Inode *inode_of(int fd); // null unless the descriptor is that of a disk's file

Place resolve(int directory_fd, std::string_view path, LastLink last_link);
std::string absolute_path(const Place &place);

int open_at(int directory_fd, std::string_view path, int flags, mode_t mode);
// openat2(2) with RESOLVE_BENEATH, and with RESOLVE_NO_SYMLINKS unless it follows links.
int open_beneath(int directory_fd, std::string_view path, int flags, bool follows_links);
// Creates anything but a regular file. `target` is that of a symbolic link.
int create_at(int directory_fd, std::string_view path, mode_t mode, std::string_view target = {});
int link_at(int from_fd, std::string_view from, int to_fd, std::string_view to);
int unlink_at(int directory_fd, std::string_view path, int flags);
int rename_at(int from_fd, std::string_view from, int to_fd, std::string_view to, unsigned flags);

} // namespace sim::disk
