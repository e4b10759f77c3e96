#include "fuse_cache.h"

namespace sim::fuse
{
namespace
{

constexpr Nanos JIFFY = 4 * MILLISECOND;
constexpr uint64_t LONGEST_TIMEOUT_S = 1'000'000'000;
constexpr double RECLAIM_CHANCE = 0.01; // for each call with a path

} // namespace

// ---- locks ----

void RwLock::lock()
{
    waiting_writers_++;
    while (has_writer_ || readers_ > 0) {
        waiters_.wait();
    }
    waiting_writers_--;
    has_writer_ = true;
}

void RwLock::unlock()
{
    has_writer_ = false;
    waiters_.wake_all();
}

void RwLock::lock_shared()
{
    while (!admits_reader()) {
        waiters_.wait();
    }
    readers_++;
}

void RwLock::unlock_shared()
{
    readers_--;
    waiters_.wake_all();
}

// ---- inodes ----

// Linux rounds a timeout up to jiffies, and believes the reply until the last of them has ended.
Nanos expiry(uint64_t seconds, uint32_t nanoseconds)
{
    const Nanos timeout =
        static_cast<Nanos>(std::min(seconds, LONGEST_TIMEOUT_S)) * SECOND + nanoseconds;
    return timeout == 0 ? 0 : (now() / JIFFY + (timeout + JIFFY - 1) / JIFFY + 1) * JIFFY;
}

bool is_valid(const fuse_attr &attr)
{
    return (attr.mode & S_IFMT) != 0 && attr.size <= INT64_MAX;
}

Inode::~Inode()
{
    if (lookups > 0) {
        device->forget(node, lookups);
    }
}

bool Inode::has_valid(unsigned attributes) const
{
    return (invalid & attributes) == 0 && now() < expires;
}

bool Inode::has_type_of(const fuse_attr &other) const
{
    return is_valid(other) && ((other.mode ^ attr.mode) & S_IFMT) == 0;
}

bool Inode::is_stale(const fuse_entry_out &entry) const
{
    return entry.generation != generation || !has_type_of(entry.attr);
}

Superblock::Superblock()
{
    root->inode = std::make_shared<Inode>();
    root->inode->node = FUSE_ROOT_ID;
    root->inode->device = device;
    root->inode->attr.mode = S_IFDIR;
    root->inode->alias = root;
    inodes_[FUSE_ROOT_ID] = root->inode;
    device->on_notification = [this](int code, std::string_view body) {
        return notify(code, body);
    };
}

InodeRef Superblock::find_inode(uint64_t node) const
{
    const auto found = inodes_.find(node);
    return found != inodes_.end() ? found->second.lock() : nullptr;
}

InodeRef Superblock::get_inode(const fuse_entry_out &entry, uint64_t version)
{
    InodeRef inode = find_inode(entry.nodeid);
    if (inode != nullptr && inode->is_stale(entry)) {
        inode->is_bad = true;
        inode = nullptr;
    }
    if (inode == nullptr) {
        inode = std::make_shared<Inode>();
        inode->device = device;
        inode->node = entry.nodeid;
        inode->generation = entry.generation;
        inodes_[entry.nodeid] = inode;
    }
    inode->lookups++;
    offer_attributes(*inode, entry.attr, expiry(entry.attr_valid, entry.attr_valid_nsec), version);
    return inode;
}

void Superblock::set_attributes(Inode &inode, const fuse_attr &attr, Nanos expires)
{
    outdate_replies(inode);
    inode.page_changes += attr.size != inode.attr.size ? 1 : 0;
    inode.attr = attr;
    inode.expires = expires;
    inode.invalid = 0;
    inode.lacks_capabilities = false;
}

void Superblock::offer_attributes(Inode &inode, const fuse_attr &attr, Nanos expires,
                                  uint64_t version)
{
    if ((version == 0 || inode.attr_version <= version) && !inode.is_size_unstable) {
        set_attributes(inode, attr, expires);
    }
}

void Superblock::note_write(Inode &inode, int64_t end)
{
    outdate_replies(inode);
    inode.attr.size = std::max(inode.size(), end);
    inode.invalid |= SIZE | TIMES;
    inode.page_changes++;
}

int Superblock::notify(int code, std::string_view body)
{
    if (code != FUSE_NOTIFY_INVAL_INODE && code != FUSE_NOTIFY_STORE) {
        unsupported(model::format("FUSE notification {}", code));
    }
    const auto node = decode<uint64_t>(body); // Both notifications begin with it.
    const InodeRef inode = find_inode(node);
    trace("fuse notification {} node={}{}", code == FUSE_NOTIFY_STORE ? "STORE" : "INVAL_INODE",
          node, inode == nullptr ? " ENOENT" : "");
    if (inode == nullptr) {
        return -ENOENT;
    }

    if (code == FUSE_NOTIFY_INVAL_INODE) {
        outdate_replies(*inode);
        inode->invalid = ALL_ATTRIBUTES;
        inode->page_changes += decode<fuse_notify_inval_inode_out>(body).off >= 0 ? 1 : 0;
        return 0;
    }
    const auto store = decode<fuse_notify_store_out>(body);
    if (body.size() != sizeof(store) + store.size) {
        return -EINVAL;
    }
    if (const auto end = static_cast<int64_t>(store.offset + store.size); end > inode->size()) {
        note_write(*inode, end);
    }
    return 0;
}

// ---- dentries ----

DentryRef Dentry::child(const std::string &child_name) const
{
    const auto found = children.find(child_name);
    return found != children.end() ? found->second : nullptr;
}

bool Dentry::is_below(const Dentry &ancestor) const
{
    const Dentry *at = this;
    while (at != nullptr && at != &ancestor) {
        at = at->parent.get();
    }
    return at != nullptr;
}

void Dentry::unhash()
{
    if (parent != nullptr && parent->child(name).get() == this) {
        parent->children.erase(name);
    }
}

void Dentry::invalidate()
{
    prune();
    unhash();
}

void Dentry::prune(double probability)
{
    for (auto at = children.begin(); at != children.end();) {
        at->second->prune(probability);
        const bool is_freed =
            at->second.use_count() == 1 && (probability >= 1 || chance(probability));
        at = is_freed ? children.erase(at) : std::next(at);
    }
}

void Dentry::move_to(const DentryRef &directory, const std::string &new_name)
{
    const DentryRef self = shared_from_this();
    if (const DentryRef other = directory->child(new_name); other != nullptr && other != self) {
        other->invalidate();
    }
    unhash();
    name = new_name;
    parent = directory;
    directory->children[name] = self;
}

int Superblock::splice(const DentryRef &directory, const std::string &name, const InodeRef &inode,
                       DentryRef &dentry) const
{
    DentryRef alias = inode != nullptr ? inode->alias.lock() : nullptr;
    if (alias == nullptr) {
        alias = std::make_shared<Dentry>();
        alias->inode = inode;
    } else if (directory->is_below(*alias)) {
        return -ELOOP;
    } else if (alias->parent != directory &&
               !(rename_lock.admits_reader() && alias->parent->inode->lock.admits_reader())) {
        return -ESTALE; // The caller has a directory's lock, so Linux only tries these two.
    }

    if (inode != nullptr && inode->is_directory()) {
        inode->alias = alias;
    }
    alias->move_to(directory, name);
    dentry = alias;
    return 0;
}

void Superblock::reclaim_at_random()
{
    if (chance(RECLAIM_CHANCE)) {
        root->prune(0.5);
        std::erase_if(inodes_, [](const auto &entry) { return entry.second.expired(); });
    }
}

} // namespace sim::fuse
