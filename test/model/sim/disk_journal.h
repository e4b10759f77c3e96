// What a disk has not made durable yet: the operations on metadata, which ext4 commits in order,
// and the files with dirty pages.
#pragma once

#include <deque>

#include "kernel.h"

namespace sim::disk
{

class Inode;

// Orders the changes of one disk. A sync covers the stamps that were given out before it began.
using Stamp = uint64_t;

constexpr int64_t PAGE = 4096;

// How much of what was not synced survives one power failure.
class Survival
{
  public:
    Survival();

    // One of `count` states, from the durable one at 0 to the latest.
    [[nodiscard]] size_t choose(size_t count) const;

  private:
    enum class Kind : uint8_t { Nothing, Everything, Most, Any };
    Kind kind_;
};

class Journal : public std::enable_shared_from_this<Journal>
{
  public:
    explicit Journal(int64_t capacity) : total_pages(capacity / PAGE)
    {
    }

    Stamp next_stamp()
    {
        return ++last_stamp_;
    }
    uint64_t next_inode_number()
    {
        return ++last_inode_number_;
    }
    [[nodiscard]] int64_t free_pages() const
    {
        return is_full ? 0 : std::max<int64_t>(total_pages - used_pages, 0);
    }

    // Adds an operation that has taken effect, with the means to take it back.
    void record(std::function<void()> undo);
    void note_dirty(Inode &inode);

    // These block like fsync(2) and syncfs(2).
    void sync(Inode &inode);
    void sync_all();

    void commit_all();
    void lose_power();

    const int64_t total_pages;
    int64_t used_pages = 0;
    bool is_full = false; // another program takes every page that becomes free
    Nanos hung_until = 0;

  private:
    struct Operation {
        Stamp stamp;
        Nanos time;
        std::function<void()> undo;
    };

    struct DirtyFile {
        std::weak_ptr<Inode> inode;
        Nanos since;
    };

    void sync_files(const std::vector<std::weak_ptr<Inode>> &files);
    void schedule_write_back();
    void write_back();

    Stamp last_stamp_ = 1;
    uint64_t last_inode_number_ = 1;
    std::deque<Operation> operations_;
    std::map<uint64_t, DirtyFile> dirty_; // by inode number
    bool is_write_back_scheduled_ = false;
};

Nanos flush_duration(); // of one wait for the device

} // namespace sim::disk
