// System calls on a FUSE mount with default_permissions. Each sends the requests that Linux 6.12
// sends for it, in the same order and under the same locks.
#pragma once

#include "fuse_cache.h"

namespace sim::fuse
{

class Program final : public model::Program
{
  public:
    Program(std::shared_ptr<Superblock> superblock, uint32_t uid, std::string root);
    Program(const Program &) = delete;
    Program &operator=(const Program &) = delete;
    ~Program() override;

    [[nodiscard]] bool is_alive() const override
    {
        return !device_.is_aborted();
    }

    // fuse_open.cc
    int open(const std::string &path, int flags, uint32_t mode) override;
    int close(int fd) override;

    // fuse_io.cc
    int64_t pread(int fd, int64_t offset, int64_t length, std::string &bytes) override;
    int64_t pwrite(int fd, int64_t offset, std::string_view bytes) override;
    int64_t append(int fd, std::string_view bytes) override;
    int fsync(int fd) override;
    int syncfs(int fd) override;
    int flock(int fd, int operation) override;
    int lock_range(int fd, int type, int64_t start, int64_t length, bool wait) override;

    // fuse_attributes.cc
    int fstat(int fd, model::Attributes &attributes) override;
    int lstat(const std::string &path, model::Attributes &attributes) override;
    int chmod(const std::string &path, uint32_t mode) override;
    int truncate(const std::string &path, int64_t length) override;
    int ftruncate(int fd, int64_t length) override;
    int setxattr(const std::string &path, const std::string &name,
                 const std::string &value) override;

    // fuse_lookup.cc
    int readlink(const std::string &path, std::string &target) override;
    int list(const std::string &path, std::vector<std::string> &names) override;

    // fuse_names.cc
    int mkdir(const std::string &path, uint32_t mode) override;
    int symlink(const std::string &target, const std::string &path) override;
    int link(const std::string &from, const std::string &to) override;
    int rmdir(const std::string &path) override;
    int unlink(const std::string &path) override;
    int rename(const std::string &from, const std::string &to, unsigned flags) override;

  private:
    struct OpenFile {
        DentryRef dentry;
        int flags = 0;
        uint64_t handle = 0;
        uint32_t open_flags = 0; // FOPEN_...
        uint64_t lock_owner = 0; // of flock(2) and OFD locks
        bool was_flocked = false;

        [[nodiscard]] Inode &inode() const
        {
            return *dentry->inode;
        }
        [[nodiscard]] bool is_readable() const;
        [[nodiscard]] bool is_writable() const;
    };

    // The resolution of one path.
    struct Walk {
        DentryRef directory;
        std::string name;         // the last component, which is not looked up yet
        bool revalidates = false; // LOOKUP_REVAL: no dentry is believed
        int symlinks = 0;
    };

    // Runs the attempt, and once more with `revalidates` if it fails with ESTALE.
    template <typename Attempt> static int retry_stale(Attempt attempt, bool revalidates = false)
    {
        const int result = attempt(revalidates);
        return result == -ESTALE ? attempt(true) : result;
    }

    Reply call(fuse_opcode opcode, const Inode &inode, std::string_view body, size_t min_reply = 0,
               size_t max_reply = 0);
    [[nodiscard]] bool is_root() const
    {
        return caller_.uid == 0;
    }
    [[nodiscard]] bool owns(const Inode &inode) const
    {
        return is_root() || inode.attr.uid == caller_.uid;
    }

    // fuse_lookup.cc
    int begin_walk(const std::string &path, bool revalidates, Walk &walk);
    int walk_to_parent(Walk &walk, std::string_view path);
    int walk_to_end(Walk &walk, bool follows, DentryRef &dentry);
    int follow(Walk &walk, const Inode &symlink);
    int find(const std::string &path, bool follows, bool revalidates, DentryRef &dentry);
    int find_parent(const std::string &path, bool revalidates, Walk &walk);
    int with_path(const std::string &path, bool follows,
                  const std::function<int(const DentryRef &)> &action);
    DentryRef cached_child(const Walk &walk, bool forces = false);
    int child_in_locked(const Walk &walk, bool forces, DentryRef &dentry);
    bool revalidate(Dentry &dentry, bool forces);
    int send_lookup(const Walk &walk, DentryRef &dentry);
    int read_symlink(const Inode &symlink, std::string &target);
    int read_directory(const OpenFile &file, uint64_t &position, std::vector<std::string> &names);
    void link_entry(const DentryRef &directory, const std::string &name,
                    const fuse_entry_out &entry, uint64_t version);

    // fuse_attributes.cc
    int getattr(Inode &inode, const OpenFile *file = nullptr, fuse_attr *answer = nullptr);
    int stat_inode(Inode &inode, model::Attributes &attributes);
    int permission(Inode &inode, unsigned access);
    int setattr(Inode &inode, const fuse_setattr_in &in);
    int resize(Inode &inode, int64_t length, const OpenFile *file);
    void check_capabilities(Inode &inode);

    // fuse_names.cc
    int may_create(Inode &directory);
    int may_delete(Inode &directory, const Inode &victim, bool as_directory);
    int may_rename(const Walk &from, Inode &source, const Walk &to, Inode *target, bool exchanges);
    int instantiate(const Walk &walk, const Reply &reply, uint32_t type, DentryRef &dentry);
    int make_name(const std::string &path, bool revalidates,
                  const std::function<int(const Walk &)> &make);
    int send_new_entry(const Walk &walk, fuse_opcode opcode, std::string_view body, uint32_t type);
    int remove(const std::string &path, bool as_directory);
    void note_unlinked(Dentry &dentry);
    int rename_locked(const Walk &from, const Walk &to, unsigned flags);
    int send_rename(const Walk &from, Dentry &source, const Walk &to, Dentry &target,
                    unsigned flags);

    // fuse_open.cc
    int open_last(const Walk &walk, uint32_t mode, OpenFile &file, bool &is_created);
    int create(const Walk &walk, uint32_t mode, OpenFile &file);
    int open_existing(OpenFile &file);
    int open_once(const std::string &path, bool revalidates, uint32_t mode, OpenFile &file);
    void release(const OpenFile &file);
    int file_at(int fd, OpenFile *&file);

    // fuse_io.cc
    Reply send_read(const OpenFile &file, int64_t offset, int64_t size);
    int64_t read_buffered(const OpenFile &file, int64_t offset, int64_t length, std::string &bytes);
    int64_t write_locked(const OpenFile &file, int64_t offset, std::string_view bytes);
    int send_lock(const OpenFile &file, fuse_lk_in in, bool wait);

    const std::shared_ptr<Superblock> superblock_;
    Device &device_;
    const Credentials caller_; // The process ID is also the process's lock owner.
    const std::string root_;
    std::map<int, OpenFile> files_;
};

} // namespace sim::fuse
