// The calls that make, remove and move names.
#include <unistd.h>

#include <cstdio>
#include <mutex>
#include <utility>

#include "fuse_program.h"

namespace sim::fuse
{
namespace
{

using Locks = std::vector<std::unique_lock<RwLock>>;

// After these errors Linux does not know what the name leads to.
bool discredits_dentry(int error)
{
    return error == -ENOENT || error == -EINTR;
}

// Directories come first, and the others in a fixed order. A directory that stays in its parent is
// locked only if it is replaced.
Locks lock_renamed(Inode &source, Inode *target, bool changes_parent, bool exchanges)
{
    std::vector<Inode *> inodes;
    if (!source.is_directory() || changes_parent) {
        inodes.push_back(&source);
    }
    if (target != nullptr && (!target->is_directory() || changes_parent || !exchanges)) {
        inodes.push_back(target);
    }
    std::ranges::stable_sort(inodes, {},
                             [](const Inode *at) { return at->is_directory() ? 0 : at->node; });

    Locks locks;
    for (Inode *inode : inodes) {
        locks.emplace_back(inode->lock);
    }
    return locks;
}

} // namespace

// ---- making ----

int Program::may_create(Inode &directory)
{
    return directory.is_dead ? -ENOENT : permission(directory, W_OK | X_OK);
}

// Enters the reply to a request that has made the walk's last name.
int Program::instantiate(const Walk &walk, const Reply &reply, uint32_t type, DentryRef &dentry)
{
    if (reply.error != 0) {
        return reply.error;
    }
    const auto entry = reply.as<fuse_entry_out>();
    if (entry.nodeid <= FUSE_ROOT_ID || !is_valid(entry.attr) ||
        (entry.attr.mode & S_IFMT) != type) {
        return -EIO;
    }
    const InodeRef inode = superblock_->get_inode(entry, 0);
    if (const int error = superblock_->splice(walk.directory, walk.name, inode, dentry)) {
        return error;
    }
    dentry->expires = expiry(entry.entry_valid, entry.entry_valid_nsec);
    walk.directory->inode->invalid = ALL_ATTRIBUTES;
    return 0;
}

int Program::send_new_entry(const Walk &walk, fuse_opcode opcode, std::string_view body,
                            uint32_t type)
{
    DentryRef dentry;
    return instantiate(walk, call(opcode, *walk.directory->inode, body, sizeof(fuse_entry_out)),
                       type, dentry);
}

// Calls `make` with the directory locked, if the name is free.
int Program::make_name(const std::string &path, bool revalidates,
                       const std::function<int(const Walk &)> &make)
{
    Walk walk;
    if (const int error = find_parent(path, revalidates, walk)) {
        return error;
    }
    const std::scoped_lock lock(walk.directory->inode->lock);
    DentryRef dentry;
    if (const int error = child_in_locked(walk, true, dentry)) {
        return error;
    }
    return dentry->inode != nullptr ? -EEXIST : make(walk);
}

int Program::mkdir(const std::string &path, uint32_t mode)
{
    const fuse_mkdir_in in{.mode = mode & (ACCESSPERMS | S_ISVTX), .umask = 0};
    return retry_stale([&](bool revalidates) {
        return make_name(path, revalidates, [&](const Walk &walk) {
            if (const int error = may_create(*walk.directory->inode)) {
                return error;
            }
            return send_new_entry(walk, FUSE_MKDIR, encode(in) + encode_name(walk.name), S_IFDIR);
        });
    });
}

int Program::symlink(const std::string &target, const std::string &path)
{
    return retry_stale([&](bool revalidates) {
        return make_name(path, revalidates, [&](const Walk &walk) {
            if (const int error = may_create(*walk.directory->inode)) {
                return error;
            }
            return send_new_entry(walk, FUSE_SYMLINK, encode_name(walk.name) + encode_name(target),
                                  S_IFLNK);
        });
    });
}

// The simulated kernel has fs.protected_hardlinks=1, as the usual distributions have.
int Program::link(const std::string &from, const std::string &to)
{
    return retry_stale([&](bool revalidates) {
        DentryRef source;
        if (const int error = find(from, false, revalidates, source)) {
            return error;
        }
        return make_name(to, revalidates, [&](const Walk &walk) {
            Inode &inode = *source->inode;
            if (!owns(inode) && (!inode.is_regular() || permission(inode, R_OK | W_OK) != 0)) {
                return -EPERM;
            }
            if (const int error = may_create(*walk.directory->inode)) {
                return error;
            }
            if (inode.is_directory()) {
                return -EPERM;
            }
            const std::scoped_lock lock(inode.lock);
            if (inode.attr.nlink == 0) {
                return -ENOENT;
            }
            return send_new_entry(walk, FUSE_LINK,
                                  encode(fuse_link_in{inode.node}) + encode_name(walk.name),
                                  inode.attr.mode & S_IFMT);
        });
    });
}

// ---- removing ----

int Program::may_delete(Inode &directory, const Inode &victim, bool as_directory)
{
    if (const int error = permission(directory, W_OK | X_OK)) {
        return error;
    }
    if ((directory.attr.mode & S_ISVTX) != 0 && !owns(directory) && !owns(victim)) {
        return -EPERM;
    }
    if (victim.is_directory() != as_directory) {
        return as_directory ? -ENOTDIR : -EISDIR;
    }
    return 0;
}

void Program::note_unlinked(Dentry &dentry)
{
    Inode &inode = *dentry.inode;
    superblock_->outdate_replies(inode);
    inode.attr.nlink = inode.is_directory() || inode.attr.nlink == 0 ? 0 : inode.attr.nlink - 1;
    inode.invalid |= TIMES;
    inode.is_dead = inode.is_directory();
    dentry.invalidate();
}

int Program::remove(const std::string &path, bool as_directory)
{
    return retry_stale([&](bool revalidates) {
        Walk walk;
        if (const int error = find_parent(path, revalidates, walk)) {
            return error;
        }
        Inode &directory = *walk.directory->inode;
        const std::scoped_lock directory_lock(directory.lock);
        DentryRef dentry;
        if (const int error = child_in_locked(walk, false, dentry)) {
            return error;
        }
        if (dentry->inode == nullptr) {
            return -ENOENT;
        }
        if (const int error = may_delete(directory, *dentry->inode, as_directory)) {
            return error;
        }

        const std::scoped_lock victim_lock(dentry->inode->lock);
        const int result =
            call(as_directory ? FUSE_RMDIR : FUSE_UNLINK, directory, encode_name(walk.name)).error;
        if (result == 0) {
            directory.invalid = ALL_ATTRIBUTES;
            note_unlinked(*dentry);
        } else if (discredits_dentry(result)) {
            dentry->invalidate();
        }
        return result;
    });
}

int Program::rmdir(const std::string &path)
{
    return remove(path, true);
}

int Program::unlink(const std::string &path)
{
    return remove(path, false);
}

// ---- moving ----

int Program::may_rename(const Walk &from, Inode &source, const Walk &to, Inode *target,
                        bool exchanges)
{
    int error = may_delete(*from.directory->inode, source, source.is_directory());
    if (error == 0) {
        error = target == nullptr ? may_create(*to.directory->inode)
                                  : may_delete(*to.directory->inode, *target,
                                               (exchanges ? *target : source).is_directory());
    }

    // A directory that gets another parent has its entry ".." changed.
    for (Inode *moved : {&source, exchanges ? target : nullptr}) {
        if (error == 0 && from.directory != to.directory && moved != nullptr &&
            moved->is_directory()) {
            error = permission(*moved, W_OK);
        }
    }
    return error;
}

int Program::send_rename(const Walk &from, Dentry &source, const Walk &to, Dentry &target,
                         unsigned flags)
{
    const fuse_rename2_in in{.newdir = to.directory->inode->node, .flags = flags, .padding = 0};
    const std::string body = (flags != 0 ? encode(in) : encode(fuse_rename_in{in.newdir})) +
                             encode_name(from.name) + encode_name(to.name);
    const int result =
        call(flags != 0 ? FUSE_RENAME2 : FUSE_RENAME, *from.directory->inode, body).error;
    if (discredits_dentry(result)) {
        source.invalidate();
        target.invalidate();
    }
    if (result != 0) {
        return result;
    }

    from.directory->inode->invalid = to.directory->inode->invalid = ALL_ATTRIBUTES;
    source.inode->invalid |= TIMES;
    if ((flags & RENAME_EXCHANGE) != 0) {
        target.inode->invalid |= TIMES;
        source.unhash();
        target.move_to(from.directory, from.name);
    } else if (target.inode != nullptr) {
        note_unlinked(target);
    }
    source.move_to(to.directory, to.name);
    return 0;
}

int Program::rename_locked(const Walk &from, const Walk &to, unsigned flags)
{
    const bool exchanges = (flags & RENAME_EXCHANGE) != 0;
    DentryRef source;
    DentryRef target;
    if (const int error = child_in_locked(from, false, source)) {
        return error;
    }
    if (source->inode == nullptr) {
        return -ENOENT;
    }
    if (const int error = child_in_locked(to, !exchanges, target)) {
        return error;
    }

    if ((flags & RENAME_NOREPLACE) != 0 && target->inode != nullptr) {
        return -EEXIST;
    }
    if (exchanges && target->inode == nullptr) {
        return -ENOENT;
    }
    if (to.directory->is_below(*source)) {
        return -EINVAL;
    }
    if (from.directory->is_below(*target)) {
        return exchanges ? -EINVAL : -ENOTEMPTY;
    }
    if (source->inode == target->inode) {
        return 0;
    }
    if (const int error = may_rename(from, *source->inode, to, target->inode.get(), exchanges)) {
        return error;
    }
    const Locks locks = lock_renamed(*source->inode, target->inode.get(),
                                     from.directory != to.directory, exchanges);
    return send_rename(from, *source, to, *target, flags);
}

int Program::rename(const std::string &from, const std::string &to, unsigned flags)
{
    if (flags != 0 && flags != RENAME_NOREPLACE && flags != RENAME_EXCHANGE) {
        return -EINVAL;
    }
    return retry_stale([&](bool revalidates) {
        Walk source;
        Walk target;
        int error = find_parent(from, revalidates, source);
        error = error != 0 ? error : find_parent(to, revalidates, target);
        if (error != 0) {
            return error;
        }

        Locks locks;
        if (source.directory == target.directory) {
            locks.emplace_back(source.directory->inode->lock);
        } else { // An ancestor is locked first, and the rename lock keeps it one.
            locks.emplace_back(superblock_->rename_lock);
            const bool moves_up = source.directory->is_below(*target.directory);
            locks.emplace_back((moves_up ? target : source).directory->inode->lock);
            locks.emplace_back((moves_up ? source : target).directory->inode->lock);
        }
        return rename_locked(source, target, flags);
    });
}

} // namespace sim::fuse
