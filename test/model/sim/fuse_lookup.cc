// Path resolution and directory listings: the calls that fill the dentry cache.
#include <fcntl.h>
#include <unistd.h>

#include <mutex>
#include <shared_mutex>
#include <utility>

#include "fuse_program.h"

namespace sim::fuse
{
namespace
{

constexpr int MAX_SYMLINKS = 40;
constexpr size_t MAX_NAME = 1024;

bool is_dots(std::string_view name)
{
    return name == "." || name == "..";
}

Nanos entry_expiry(const fuse_entry_out &entry)
{
    return expiry(entry.entry_valid, entry.entry_valid_nsec);
}

void wait_for_lookup(Dentry &directory, const std::string &name)
{
    while (directory.in_lookup.contains(name)) {
        directory.lookup_ended.wait();
    }
}

} // namespace

// ---- one name ----

// Any failure makes the dentry invalid. The lookup that follows reports the error.
bool Program::revalidate(Dentry &dentry, bool forces)
{
    const InodeRef inode = dentry.inode;
    const InodeRef directory = dentry.parent->inode;
    if (inode != nullptr && inode->is_bad) {
        return false;
    }
    if (!forces && now() < dentry.expires) {
        if (inode != nullptr && std::exchange(inode->is_from_readdirplus, false)) {
            directory->advises_readdirplus = true;
        }
        return true;
    }
    if (inode == nullptr) {
        return false;
    }

    const uint64_t version = superblock_->attr_version();
    const Reply reply =
        call(FUSE_LOOKUP, *directory, encode_name(dentry.name), sizeof(fuse_entry_out));
    const auto entry = reply.as<fuse_entry_out>();
    if (reply.error != 0 || entry.nodeid == 0) {
        return false;
    }
    if (entry.nodeid != inode->node) {
        device_.forget(entry.nodeid, 1);
        return false;
    }
    inode->lookups++;
    if (inode->is_stale(entry)) {
        return false;
    }
    superblock_->offer_attributes(*inode, entry.attr,
                                  expiry(entry.attr_valid, entry.attr_valid_nsec), version);
    dentry.expires = entry_expiry(entry);
    return true;
}

// This needs no lock, so a LOOKUP that revalidates can race with any change of the directory.
DentryRef Program::cached_child(const Walk &walk, bool forces)
{
    if (is_dots(walk.name)) {
        return walk.name == "." ? walk.directory : walk.directory->parent;
    }
    DentryRef dentry = walk.directory->child(walk.name);
    if (dentry != nullptr && !revalidate(*dentry, forces || walk.revalidates)) {
        dentry->invalidate();
        return nullptr;
    }
    return dentry;
}

int Program::send_lookup(const Walk &walk, DentryRef &dentry)
{
    Inode &directory = *walk.directory->inode;
    if (walk.name.size() > MAX_NAME) {
        return -ENAMETOOLONG;
    }
    const uint64_t version = superblock_->attr_version();
    const Reply reply =
        call(FUSE_LOOKUP, directory, encode_name(walk.name), sizeof(fuse_entry_out));
    if (reply.error != 0 && reply.error != -ENOENT) {
        return reply.error;
    }

    const auto entry = reply.as<fuse_entry_out>();
    InodeRef inode;
    if (entry.nodeid != 0) {
        if (entry.nodeid == FUSE_ROOT_ID || !is_valid(entry.attr)) {
            return -EIO;
        }
        inode = superblock_->get_inode(entry, version);
        directory.advises_readdirplus = true;
    }
    const int result = superblock_->splice(walk.directory, walk.name, inode, dentry);
    if (result == 0) {
        dentry->expires = entry_expiry(entry);
    }
    return result;
}

// The caller has the directory's lock, shared or exclusive. The dentry may be negative.
int Program::child_in_locked(const Walk &walk, bool forces, DentryRef &dentry)
{
    Dentry &directory = *walk.directory;
    // Nothing is above the mount's root in the simulator.
    if (directory.inode->is_dead || (walk.name == ".." && directory.parent == nullptr)) {
        return -ENOENT;
    }
    do {
        wait_for_lookup(directory, walk.name);
        if (DentryRef cached = cached_child(walk, forces)) {
            dentry = std::move(cached);
            return 0;
        }
    } while (directory.in_lookup.contains(walk.name) || directory.child(walk.name) != nullptr);

    directory.in_lookup.insert(walk.name);
    const int result = send_lookup(walk, dentry);
    directory.in_lookup.erase(walk.name);
    directory.lookup_ended.wake_all();
    return result;
}

// ---- paths ----

int Program::begin_walk(const std::string &path, bool revalidates, Walk &walk)
{
    if (!is_alive()) {
        return -ENOTCONN;
    }
    superblock_->reclaim_at_random();
    walk = {.directory = superblock_->root, .name = {}, .revalidates = revalidates};
    return walk_to_parent(walk, root_ + "/" + path);
}

// Goes on from the walk's directory, and checks that each directory may be searched.
int Program::walk_to_parent(Walk &walk, std::string_view path)
{
    for (;;) {
        path.remove_prefix(std::min(path.find_first_not_of('/'), path.size()));
        walk.name = path.empty() ? "." : path.substr(0, path.find('/'));
        path.remove_prefix(std::min(walk.name.size(), path.size()));
        if (const int error = permission(*walk.directory->inode, X_OK)) {
            return error;
        }
        if (path.find_first_not_of('/') == std::string_view::npos) {
            return 0;
        }

        DentryRef next;
        if (const int error = walk_to_end(walk, true, next)) {
            return error;
        }
        if (!next->inode->is_directory()) {
            return -ENOTDIR;
        }
        walk.directory = next;
    }
}

// Looks up the last component. The dentry is positive.
int Program::walk_to_end(Walk &walk, bool follows, DentryRef &dentry)
{
    for (;;) {
        dentry = cached_child(walk);
        if (dentry == nullptr) {
            const std::shared_lock lock(walk.directory->inode->lock);
            if (const int error = child_in_locked(walk, false, dentry)) {
                return error;
            }
        }
        if (dentry->inode == nullptr) {
            return -ENOENT;
        }
        if (!follows || !dentry->inode->is_symlink()) {
            return 0;
        }
        if (const int error = follow(walk, *dentry->inode)) {
            return error;
        }
    }
}

int Program::follow(Walk &walk, const Inode &symlink)
{
    if (++walk.symlinks > MAX_SYMLINKS) {
        return -ELOOP;
    }
    std::string target;
    if (const int error = read_symlink(symlink, target)) {
        return error;
    }
    // An absolute target leads out of the mount, where the simulator has nothing.
    return target.starts_with('/') ? -ENOENT : walk_to_parent(walk, target);
}

// Linux repeats a resolution after ESTALE, and so does the system call around it.
int Program::find(const std::string &path, bool follows, bool revalidates, DentryRef &dentry)
{
    return retry_stale(
        [&](bool again) {
            Walk walk;
            const int error = begin_walk(path, again, walk);
            return error != 0 ? error : walk_to_end(walk, follows, dentry);
        },
        revalidates);
}

int Program::find_parent(const std::string &path, bool revalidates, Walk &walk)
{
    const int error =
        retry_stale([&](bool again) { return begin_walk(path, again, walk); }, revalidates);
    walk.revalidates = revalidates;
    return error == 0 && is_dots(walk.name) ? -EINVAL : error;
}

int Program::with_path(const std::string &path, bool follows,
                       const std::function<int(const DentryRef &)> &action)
{
    return retry_stale([&](bool revalidates) {
        DentryRef dentry;
        const int error = find(path, follows, revalidates, dentry);
        return error != 0 ? error : action(dentry);
    });
}

// ---- symbolic links ----

int Program::read_symlink(const Inode &symlink, std::string &target)
{
    Reply reply = call(FUSE_READLINK, symlink, {}, 0, PAGE - 1);
    target = std::move(reply.body);
    return reply.error;
}

int Program::readlink(const std::string &path, std::string &target)
{
    return with_path(path, false, [&](const DentryRef &dentry) {
        return dentry->inode->is_symlink() ? read_symlink(*dentry->inode, target) : -EINVAL;
    });
}

// ---- listings ----

// An entry of READDIRPLUS counts as a lookup.
void Program::link_entry(const DentryRef &directory, const std::string &name,
                         const fuse_entry_out &entry, uint64_t version)
{
    if (entry.nodeid == FUSE_ROOT_ID || !is_valid(entry.attr)) {
        device_.forget(entry.nodeid, 1);
        return;
    }
    wait_for_lookup(*directory, name);
    DentryRef dentry = directory->child(name);
    const InodeRef inode = superblock_->get_inode(entry, version);
    if (dentry != nullptr && dentry->inode != inode) {
        std::exchange(dentry, nullptr)->invalidate();
    }
    if (dentry != nullptr || superblock_->splice(directory, name, inode, dentry) == 0) {
        inode->is_from_readdirplus = true;
        dentry->expires = entry_expiry(entry);
    }
}

// One getdents(2). Returns the number of entries, with . and .. among them.
int Program::read_directory(const OpenFile &file, uint64_t &position,
                            std::vector<std::string> &names)
{
    Inode &directory = file.inode();
    const std::shared_lock lock(directory.lock);
    if (directory.is_dead) {
        return -ENOENT;
    }

    const bool is_plus = !device_.has(FUSE_READDIRPLUS_AUTO) ||
                         std::exchange(directory.advises_readdirplus, false) || position == 0;
    fuse_read_in in{};
    in.fh = file.handle;
    in.offset = position;
    in.size = PAGE;
    in.flags = file.flags;
    const uint64_t version = superblock_->attr_version();
    const Reply reply =
        call(is_plus ? FUSE_READDIRPLUS : FUSE_READDIR, directory, encode(in), 0, PAGE);
    directory.invalid |= TIMES;

    const size_t dirent_at = is_plus ? sizeof(fuse_entry_out) : 0;
    const size_t name_at = dirent_at + FUSE_NAME_OFFSET;
    int count = 0;
    for (std::string_view rest = reply.body; rest.size() >= name_at; count++) {
        const auto length = decode<uint32_t>(rest, dirent_at + offsetof(fuse_dirent, namelen));
        const size_t record = FUSE_DIRENT_ALIGN(name_at + length);
        if (record > rest.size()) {
            break;
        }
        const std::string name(rest.substr(name_at, length));
        if (name.empty() || name.size() > MAX_NAME || name.contains('/')) {
            return -EIO;
        }
        if (!is_dots(name)) {
            names.push_back(name);
            if (const auto entry = decode<fuse_entry_out>(rest); is_plus && entry.nodeid != 0) {
                link_entry(file.dentry, name, entry, version);
            }
        }
        position = decode<uint64_t>(rest, dirent_at + offsetof(fuse_dirent, off));
        rest.remove_prefix(record);
    }
    return reply.error != 0 ? reply.error : count;
}

// The calls of glibc's opendir(3), readdir(3) and closedir(3).
int Program::list(const std::string &path, std::vector<std::string> &names)
{
    names.clear();
    const int fd = open(path, O_RDONLY | O_NONBLOCK | O_DIRECTORY, 0);
    if (fd < 0) {
        return fd;
    }

    model::Attributes attributes;
    int result = fstat(fd, attributes);
    if (result == 0) {
        uint64_t position = 0;
        do {
            result = read_directory(files_.at(fd), position, names);
        } while (result > 0);
        result =
            result == -ENOENT ? 0 : result; // glibc takes a removed directory for an empty one.
    }
    close(fd);
    return result;
}

} // namespace sim::fuse
