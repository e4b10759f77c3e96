// A file of any type. Its data has a current state, and the earlier ones that a power failure may
// bring back.
#pragma once

#include <sys/stat.h>

#include <array>
#include <string_view>

#include "disk_host_memory.h"
#include "disk_journal.h"
#include "disk_locks.h"

namespace sim::disk
{

class Inode : public std::enable_shared_from_this<Inode>
{
  public:
    Inode(std::shared_ptr<Journal> its_journal, mode_t its_mode);

    [[nodiscard]] bool is_directory() const
    {
        return S_ISDIR(mode);
    }
    [[nodiscard]] int64_t size() const
    {
        return sizes_.back().size;
    }
    [[nodiscard]] Nanos modified_at() const
    {
        return modified_at_;
    }
    [[nodiscard]] Nanos changed_at() const
    {
        return changed_at_;
    }
    void stat(struct stat &status) const;
    void touch();
    void set_modified_at(Nanos time);
    void set_mode(mode_t permissions);
    void set_attribute(const std::string &name, std::string_view value);
    // Follows a change of `links` or `opens`: a file occupies space while it has either.
    void account();

    size_t read(char *into, size_t length, int64_t offset);
    size_t write(std::string_view bytes, int64_t offset); // short if the disk is full
    void truncate(int64_t length);
    int allocate(int64_t offset, int64_t length, bool keeps_size);
    void punch_hole(int64_t offset, int64_t length);
    [[nodiscard]] int64_t seek_data(int64_t offset) const;
    [[nodiscard]] int64_t seek_hole(int64_t offset) const;

    HostMemory &map(bool is_writable);
    void unmap(bool is_writable);

    void begin_sync();
    bool end_sync(Stamp stamp); // returns whether the file is clean
    void lose_power(const Survival &survival);

    const std::shared_ptr<Journal> journal;
    const uint64_t number;
    mode_t mode;
    uid_t user = 0;
    gid_t group = 0;
    int links = 0; // entries of directories
    int opens = 0; // open file descriptions
    std::map<std::string, std::string> attributes;
    Locks locks;
    std::string target;                                                 // of a symbolic link
    std::map<std::string, std::shared_ptr<Inode>, std::less<>> entries; // of a directory
    std::weak_ptr<Inode> parent; // the directory that has last given it a name

  private:
    using Bytes = std::array<char, PAGE>;

    // The stamps of the two states of a page that have no bytes. Both read as zeros.
    static constexpr Stamp HOLE = 0;
    static constexpr Stamp PREALLOCATED = 1;

    struct Version {
        Stamp stamp = HOLE;
        std::shared_ptr<Bytes> bytes;
    };

    struct Size {
        Stamp stamp;
        int64_t size;
    };

    using Pages = std::map<int64_t, Version>;
    using History = std::map<int64_t, std::vector<Version>>;

    void copy_out(char *into, int64_t offset, int64_t end) const;
    Bytes &dirty_page(int64_t index);
    void grow(int64_t length);
    void discard(int64_t from, int64_t to, bool truncates);
    void zero_in_all_versions(int64_t index, int64_t from, int64_t to);
    void update_mirror(int64_t from, int64_t to);
    void collect_mapped_stores();

    Pages pages_;
    History
        history_; // of dirty pages: the durable version, then those that syncs have begun to write
    std::vector<Size> sizes_{{0, 0}}; // from the durable size to the current one
    Stamp sync_begun_ = PREALLOCATED; // versions up to this stamp must not change in place
    Stamp synced_ = PREALLOCATED;
    int64_t charged_pages_ = 0;
    Nanos modified_at_;
    Nanos changed_at_;

    std::unique_ptr<HostMemory> mirror_; // a copy of the current data, while the file is mapped
    int mappings_ = 0;
    int writable_mappings_ = 0;
};

} // namespace sim::disk
