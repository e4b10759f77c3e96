// The sequential file system that a tree is compared with, and as much of its past as the bucket
// may still show or a power failure may bring back. It makes no calls.
#pragma once

#include <deque>
#include <set>

#include "content.h"
#include "fault_log.h"

namespace model
{

using InodeId = int;
constexpr InodeId NO_INODE = -1;
constexpr InodeId ROOT_INODE = 0;

// A content that the file has had.
struct Version {
    Content content;
    bool is_finished = false;        // a program has closed or synced it
    bool follows_truncation = false; // since the last finished version
    bool is_append = false;
    Nanos opened = 0; // of an unfinished version: the time in which the file was open with it
    Nanos closed = NEVER;
};

struct Inode {
    uint32_t mode = 0;
    std::set<uint32_t> modes; // all that it has had
    uint64_t number = 0;      // st_ino, once it is known
    std::string target;       // of a symbolic link
    bool was_linked = false;
    bool was_removed_open = false;

    Content content;     // if no write was lost
    Content since_close; // what other nodes may see, and what a dead writer may leave
    Content since_sync;  // what a power failure may leave
    Nanos first_unsynced = NEVER;
    Nanos last_unsynced = 0;
    int last_writer = -1;
    bool is_truncated = false; // since the last close or fsync
    Nanos cut_short = NEVER;   // when that truncation destroyed a finished version
    bool may_be_lost = false;  // its reads may fail for good
    std::optional<Content> at_syncfs;

    std::vector<Version> versions;
    size_t published = 0; // the version of the last close or fsync
    size_t persisted = 0; // fs persist has confirmed this version or a later one
};

// A name in a directory.
using Slot = std::pair<InodeId, std::string>;

struct Entry {
    std::string path;
    Slot slot;
    InodeId inode = NO_INODE;
};

// A slot has held an inode from one count of Reference::clock to another.
struct Tenure {
    Slot slot;
    InodeId inode;
    int64_t from;
    int64_t until = INT64_MAX;
    bool is_gone_at_origin = false; // fs persist has confirmed its end
};

struct Assignment {
    Slot slot;
    InodeId inode;
};

// A change of a name or a mode that may yet turn out not to have happened.
struct Change {
    Slot slot;  // with an empty name: the mode of the inode
    int before; // the inode, or the mode
    std::vector<InodeId> born_or_removed;
    int node;
    Nanos begin;
    Nanos end = NEVER;
    bool is_doubtful = false; // its call has failed
};

class Reference
{
  public:
    explicit Reference(std::string root);

    InodeId add_inode(uint32_t mode);
    [[nodiscard]] InodeId at(const Slot &slot) const;
    [[nodiscard]] bool is_directory(InodeId inode) const;
    [[nodiscard]] int links(InodeId inode) const;
    [[nodiscard]] std::vector<std::string> names_in(InodeId directory) const;
    // The root, then each directory before what it holds.
    [[nodiscard]] std::vector<Entry> entries() const;

    // Makes the assignments in one step, and notes them as pending.
    void change(const std::vector<Assignment> &assignments, int node, Nanos now);
    void change_mode(InodeId inode, uint32_t mode, int node, Nanos now);
    void assign(const Slot &slot, InodeId inode);
    // An fsync on the node has made its changes durable, and with them those that they replaced.
    void sync_names(int node);

    // What the path may name at the origin, which follows each directory and file in its own time.
    [[nodiscard]] std::set<InodeId> origin_candidates(const std::string &path,
                                                      bool with_gone) const;

    std::deque<Inode> inodes;
    std::map<Slot, InodeId> names;
    std::vector<Tenure> tenures;
    std::vector<Change> pending;
    int64_t clock = 0;

  private:
    const std::string root_;
};

} // namespace model
