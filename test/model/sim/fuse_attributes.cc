// Reading and changing attributes, and the permission checks that depend on them.
#include <unistd.h>

#include <mutex>

#include "fuse_program.h"

namespace sim::fuse
{
namespace
{

bool mode_allows(const fuse_attr &attr, uint32_t uid, unsigned access)
{
    const int shift = attr.uid == uid ? 6 : (attr.gid == uid ? 3 : 0);
    return uid == 0 || ((attr.mode >> shift) & access) == access;
}

} // namespace

// ---- reading ----

int Program::getattr(Inode &inode, const OpenFile *file, fuse_attr *answer)
{
    fuse_getattr_in in{};
    if (file != nullptr) {
        in.getattr_flags = FUSE_GETATTR_FH;
        in.fh = file->handle;
    }
    const uint64_t version = superblock_->attr_version();
    const Reply reply = call(FUSE_GETATTR, inode, encode(in), sizeof(fuse_attr_out));
    if (reply.error != 0) {
        return reply.error;
    }

    const auto out = reply.as<fuse_attr_out>();
    if (!inode.has_type_of(out.attr)) {
        inode.is_bad = true;
        return -EIO;
    }
    superblock_->offer_attributes(inode, out.attr, expiry(out.attr_valid, out.attr_valid_nsec),
                                  version);
    if (answer != nullptr) {
        *answer = out.attr;
    }
    return 0;
}

// The caller gets the reply's attributes even if the inode does not take them.
int Program::stat_inode(Inode &inode, model::Attributes &attributes)
{
    fuse_attr attr = inode.attr;
    if (inode.is_bad) {
        return -EIO;
    }
    if (!inode.has_valid(ALL_ATTRIBUTES)) {
        if (const int error = getattr(inode, nullptr, &attr)) {
            return error;
        }
    }
    attributes = {.mode = attr.mode,
                  .uid = attr.uid,
                  .links = attr.nlink,
                  .inode = attr.ino,
                  .size = static_cast<int64_t>(attr.size)};
    return 0;
}

int Program::fstat(int fd, model::Attributes &attributes)
{
    OpenFile *file = nullptr;
    const int error = file_at(fd, file);
    return error != 0 ? error : stat_inode(file->inode(), attributes);
}

int Program::lstat(const std::string &path, model::Attributes &attributes)
{
    return with_path(path, false, [&](const DentryRef &dentry) {
        return stat_inode(*dentry->inode, attributes);
    });
}

// Linux refreshes expired attributes for root, too, and never refuses on the word of its cache.
int Program::permission(Inode &inode, unsigned access)
{
    if (inode.is_bad) {
        return -EIO;
    }
    if (!inode.has_valid(PERMISSIONS) || !mode_allows(inode.attr, caller_.uid, access)) {
        if (const int error = getattr(inode)) {
            return error;
        }
    }
    return mode_allows(inode.attr, caller_.uid, access) ? 0 : -EACCES;
}

// ---- changing ----

// Before it changes a file's bytes, Linux asks whether there are capabilities to remove.
void Program::check_capabilities(Inode &inode)
{
    if (!inode.lacks_capabilities) {
        const std::string body = encode(fuse_getxattr_in{}) + encode_name("security.capability");
        if (call(FUSE_GETXATTR, inode, body, sizeof(fuse_getxattr_out)).error == 0) {
            unsupported("a file with capabilities");
        }
    }
}

// The caller has the inode's lock.
int Program::setattr(Inode &inode, const fuse_setattr_in &in)
{
    inode.is_size_unstable = (in.valid & FATTR_SIZE) != 0;
    const Reply reply = call(FUSE_SETATTR, inode, encode(in), sizeof(fuse_attr_out));
    inode.is_size_unstable = false;
    if (reply.error == -EINTR) {
        inode.invalid = ALL_ATTRIBUTES;
    }
    if (reply.error != 0) {
        return reply.error;
    }

    const auto out = reply.as<fuse_attr_out>();
    if (!inode.has_type_of(out.attr)) {
        inode.is_bad = true;
        return -EIO;
    }
    superblock_->set_attributes(inode, out.attr, expiry(out.attr_valid, out.attr_valid_nsec));
    return 0;
}

int Program::chmod(const std::string &path, uint32_t mode)
{
    return with_path(path, true, [&](const DentryRef &dentry) {
        Inode &inode = *dentry->inode;
        const std::scoped_lock lock(inode.lock);
        if (!owns(inode)) {
            return -EPERM;
        }

        fuse_setattr_in in{};
        in.valid = FATTR_MODE;
        in.mode = (inode.attr.mode & S_IFMT) | (mode & ALLPERMS);
        if (!is_root() && inode.attr.gid != caller_.uid) {
            in.mode &= ~S_ISGID;
        }
        const int result = setattr(inode, in);
        if (result == 0 && inode.is_directory()) {
            dentry->expires = 0;
        }
        return result;
    });
}

int Program::resize(Inode &inode, int64_t length, const OpenFile *file)
{
    fuse_setattr_in in{};
    in.valid = FATTR_SIZE | FATTR_LOCKOWNER | (is_root() ? 0 : FATTR_KILL_SUIDGID);
    in.size = length;
    in.lock_owner = caller_.pid;
    if (file != nullptr) {
        in.valid |= FATTR_FH;
        in.fh = file->handle;
    }

    const std::scoped_lock lock(inode.lock);
    check_capabilities(inode);
    return setattr(inode, in);
}

int Program::truncate(const std::string &path, int64_t length)
{
    return with_path(path, true, [&](const DentryRef &dentry) {
        Inode &inode = *dentry->inode;
        if (length < 0 || !inode.is_regular()) {
            return length >= 0 && inode.is_directory() ? -EISDIR : -EINVAL;
        }
        const int error = permission(inode, W_OK);
        return error != 0 ? error : resize(inode, length, nullptr);
    });
}

int Program::ftruncate(int fd, int64_t length)
{
    OpenFile *file = nullptr;
    if (const int error = file_at(fd, file)) {
        return error;
    }
    return length >= 0 && file->is_writable() ? resize(file->inode(), length, file) : -EINVAL;
}

int Program::setxattr(const std::string &path, const std::string &name, const std::string &value)
{
    if (!name.starts_with("user.")) {
        unsupported("extended attributes outside user.*");
    }
    fuse_setxattr_in in{};
    in.size = static_cast<uint32_t>(value.size());
    const std::string body =
        encode(in).substr(0, FUSE_COMPAT_SETXATTR_IN_SIZE) + encode_name(name) + value;

    return with_path(path, true, [&](const DentryRef &dentry) {
        Inode &inode = *dentry->inode;
        const std::scoped_lock lock(inode.lock);
        if (inode.is_directory() && (inode.attr.mode & S_ISVTX) != 0 && !owns(inode)) {
            return -EPERM;
        }
        int result = permission(inode, W_OK);
        result = result != 0 ? result : call(FUSE_SETXATTR, inode, body).error;
        inode.invalid |= result == 0 ? TIMES : 0;
        return result;
    });
}

} // namespace sim::fuse
