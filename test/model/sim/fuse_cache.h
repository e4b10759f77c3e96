// What Linux 6.12 keeps of a FUSE mount: inodes with their attributes, dentries, and their locks.
// Nothing here sends a request that is waited for. There is no page cache.
#pragma once

#include <set>

#include "fuse_device.h"

namespace sim::fuse
{

// A reader-writer lock that lets no reader pass a waiting writer, as the kernel's rw_semaphore.
class RwLock
{
  public:
    void lock();
    void unlock();
    void lock_shared();
    void unlock_shared();
    [[nodiscard]] bool admits_reader() const
    {
        return !has_writer_ && waiting_writers_ == 0;
    }

  private:
    int readers_ = 0;
    int waiting_writers_ = 0;
    bool has_writer_ = false;
    Waiters waiters_;
};

// Groups of attributes, of which each can be invalid before the timeout.
constexpr unsigned PERMISSIONS = 1;
constexpr unsigned SIZE = 2;
constexpr unsigned TIMES = 4;
constexpr unsigned ALL_ATTRIBUTES = PERMISSIONS | SIZE | TIMES;

struct Dentry;

// The last reference evicts the inode, which sends FORGET.
struct Inode {
    ~Inode();

    [[nodiscard]] bool is_directory() const
    {
        return S_ISDIR(attr.mode);
    }
    [[nodiscard]] bool is_regular() const
    {
        return S_ISREG(attr.mode);
    }
    [[nodiscard]] bool is_symlink() const
    {
        return S_ISLNK(attr.mode);
    }
    [[nodiscard]] int64_t size() const
    {
        return static_cast<int64_t>(attr.size);
    }
    [[nodiscard]] bool has_valid(unsigned attributes) const;
    [[nodiscard]] bool has_type_of(const fuse_attr &other) const;
    // Whether the entry is of another file that has got this node ID.
    [[nodiscard]] bool is_stale(const fuse_entry_out &entry) const;

    std::shared_ptr<Device> device;
    uint64_t node = 0;
    uint64_t generation = 0;
    uint64_t lookups = 0;

    fuse_attr attr{};
    Nanos expires = 0;
    unsigned invalid = 0;
    uint64_t attr_version = 0;     // Replies to requests that began before it are not applied.
    bool is_size_unstable = false; // A truncation or an extending write is in flight.
    uint64_t page_changes = 0;     // How often Linux would have written or dropped pages.

    bool is_bad = false;              // Everything fails with EIO.
    bool is_dead = false;             // A directory that this mount has removed.
    bool lacks_capabilities = false;  // S_NOSEC: security.capability is known to be absent.
    bool advises_readdirplus = false; // A program has looked up a name in this directory.
    bool is_from_readdirplus = false; // No path has used the entry since.
    std::weak_ptr<Dentry> alias;      // The only dentry of a directory.
    RwLock lock;
};
using InodeRef = std::shared_ptr<Inode>;

struct Dentry : std::enable_shared_from_this<Dentry> {
    [[nodiscard]] std::shared_ptr<Dentry> child(const std::string &child_name) const;
    [[nodiscard]] bool is_below(const Dentry &ancestor) const; // or the same
    // Takes the dentry out of its parent, so that no path leads to it.
    void unhash();
    void invalidate(); // unhash(), and prune()
    // Frees the unused dentries below this one, each leaf with the probability.
    void prune(double probability = 1);
    // Hashes the dentry at that place, instead of any other.
    void move_to(const std::shared_ptr<Dentry> &directory, const std::string &new_name);

    std::shared_ptr<Dentry> parent;
    std::string name;
    InodeRef inode; // null: the name does not exist
    Nanos expires = 0;
    std::map<std::string, std::shared_ptr<Dentry>> children;
    std::set<std::string> in_lookup; // Other lookups of these names wait for the first.
    Waiters lookup_ended;
};
using DentryRef = std::shared_ptr<Dentry>;

// When a timeout of a reply ends that begins now.
Nanos expiry(uint64_t seconds, uint32_t nanoseconds);
bool is_valid(const fuse_attr &attr);

class Superblock
{
  public:
    Superblock();

    // Finds or makes the inode, and counts the lookup. `version` is attr_version() from before the
    // request, or 0 to apply the attributes in any case.
    InodeRef get_inode(const fuse_entry_out &entry, uint64_t version);
    // Makes `name` lead to the inode, which may be null. A directory that has a dentry is moved.
    int splice(const DentryRef &directory, const std::string &name, const InodeRef &inode,
               DentryRef &dentry) const;

    [[nodiscard]] uint64_t attr_version() const
    {
        return attr_version_;
    }
    void outdate_replies(Inode &inode)
    {
        inode.attr_version = ++attr_version_;
    }
    void set_attributes(Inode &inode, const fuse_attr &attr, Nanos expires);
    // The same, unless the inode has changed since `version`.
    void offer_attributes(Inode &inode, const fuse_attr &attr, Nanos expires, uint64_t version);
    void note_write(Inode &inode, int64_t end);

    // Sometimes frees unused dentries and inodes, as memory pressure does.
    void reclaim_at_random();
    uint64_t new_id()
    {
        return ++last_id_;
    } // for processes and lock owners

    const std::shared_ptr<Device> device = std::make_shared<Device>();
    const DentryRef root = std::make_shared<Dentry>();
    RwLock rename_lock; // of all renames between directories

  private:
    [[nodiscard]] InodeRef find_inode(uint64_t node) const;
    int notify(int code, std::string_view body);

    std::map<uint64_t, std::weak_ptr<Inode>> inodes_;
    uint64_t attr_version_ = 1;
    uint64_t last_id_ = 1000;
};

} // namespace sim::fuse
