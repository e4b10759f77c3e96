// The system calls of a program on MemoryFiles.
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>

#include <algorithm>
#include <utility>

#include "memory_files.h"

namespace model
{
namespace
{

class MemoryProgram : public Program
{
  public:
    MemoryProgram(World &world, MemoryFiles &files, int node, uint32_t uid, const int *boot)
        : world_(world), files_(files), node_(node), uid_(uid), boot_(boot), first_boot_(*boot)
    {
    }

    // A call that was in progress at its death may have left a file unclosed.
    void close_if_dead(int fd)
    {
        if (!is_alive()) {
            fsync(fd);
        }
    }

    [[nodiscard]] bool is_alive() const override
    {
        return *boot_ == first_boot_;
    }

    int open(const std::string &path, int flags, uint32_t mode) override
    {
        std::shared_ptr<Node> file = look_up(path);

        if (file != nullptr && (flags & O_EXCL) != 0) {
            return -EEXIST;
        }
        if (file == nullptr && ((flags & O_CREAT) == 0 || !has_parent(path))) {
            return -ENOENT;
        }
        if (file != nullptr &&
            !may_open(path, (flags & O_ACCMODE) == O_RDONLY ? S_IROTH : S_IWOTH)) {
            return -EACCES;
        }

        const bool is_emptied = file == nullptr || (flags & O_TRUNC) != 0;
        file = file != nullptr ? file : files_.create(path, S_IFREG | mode);
        if (is_emptied) {
            file->bytes.clear();
        }
        open_[++descriptors_] = {file, is_emptied};
        close_if_dead(descriptors_);
        return descriptors_;
    }

    int close(int fd) override
    {
        fsync(fd);
        std::erase_if(files_.locks, [&](const Lock &lock) { return lock.owner == &open_.at(fd); });
        open_.erase(fd);
        return 0;
    }

    int64_t pread(int fd, int64_t offset, int64_t length, std::string &bytes) override
    {
        const Node &file = *use(fd).file;
        const bool is_stale =
            files_.defect == Defect::StaleRead && node_ == 2 && file.closed_before != nullptr;
        const std::string &source = is_stale ? *file.closed_before : file.bytes;

        bytes = source.substr(std::min<size_t>(offset, source.size()), length);
        return std::ssize(bytes);
    }

    int64_t pwrite(int fd, int64_t offset, std::string_view bytes) override
    {
        std::string &all = change(fd);

        all.resize(std::max(all.size(), offset + bytes.size()));
        all.replace(offset, bytes.size(), bytes);
        close_if_dead(fd);
        return std::ssize(bytes);
    }

    int64_t append(int fd, std::string_view bytes) override
    {
        change(fd) += bytes;
        if (files_.defect == Defect::RepeatsAppends) {
            change(fd) += bytes;
        }
        close_if_dead(fd);
        return std::ssize(bytes);
    }

    int ftruncate(int fd, int64_t length) override
    {
        change(fd).resize(length);
        close_if_dead(fd);
        return 0;
    }

    int fsync(int fd) override
    {
        OpenFile &opened = use(fd);

        if (std::exchange(opened.is_dirty, false)) {
            opened.file->closed_before = std::exchange(
                opened.file->closed, std::make_shared<const std::string>(opened.file->bytes));
        }
        return done();
    }

    int syncfs(int) override
    {
        return 0;
    }

    int fstat(int fd, Attributes &attributes) override
    {
        return describe(use(fd).file, attributes);
    }

    int flock(int fd, int operation) override
    {
        const int type = (operation & LOCK_UN) != 0   ? F_UNLCK
                         : (operation & LOCK_EX) != 0 ? F_WRLCK
                                                      : F_RDLCK;

        return lock_range(fd, type, -1, 0, (operation & LOCK_NB) == 0);
    }

    // The model's ranges are equal or disjoint.
    int lock_range(int fd, int type, int64_t start, int64_t, bool wait) override
    {
        const Lock wanted = {&use(fd), node_, open_.at(fd).file.get(), start, type == F_WRLCK};
        const auto conflicts = [&](const Lock &lock) {
            return lock.file == wanted.file && lock.start == start &&
                   (lock.is_exclusive || wanted.is_exclusive) &&
                   (files_.defect != Defect::LocksOfOneNode || lock.node == node_);
        };

        std::erase_if(files_.locks, [&](const Lock &lock) {
            return lock.owner == wanted.owner && lock.start == start;
        });
        while (type != F_UNLCK && std::ranges::any_of(files_.locks, conflicts)) {
            if (!wait) {
                return -EAGAIN;
            }
            world_.sleep(10 * MILLISECOND);
        }
        if (type != F_UNLCK && is_alive()) {
            files_.locks.push_back(wanted);
        }
        return 0;
    }

    int lstat(const std::string &path, Attributes &attributes) override
    {
        return describe(look_up(path), attributes);
    }

    int list(const std::string &path, std::vector<std::string> &names) override
    {
        const bool exists = look_up(path) != nullptr;

        names = files_.names_in(path);
        return exists ? 0 : -ENOENT;
    }

    int mkdir(const std::string &path, uint32_t mode) override
    {
        return look_up(path) != nullptr ? -EEXIST : add(path, S_IFDIR | mode, "");
    }

    int rmdir(const std::string &path) override
    {
        return remove(path, true);
    }

    int unlink(const std::string &path) override
    {
        return remove(path, false);
    }

    int rename(const std::string &from, const std::string &to, unsigned flags) override;

    int link(const std::string &from, const std::string &to) override
    {
        const std::shared_ptr<Node> file = look_up(from);

        files_.names[to] = file;
        return done();
    }

    int symlink(const std::string &target, const std::string &path) override
    {
        return look_up(path) != nullptr && files_.defect != Defect::IgnoresExclusive
                   ? -EEXIST
                   : add(path, S_IFLNK | 0777, target);
    }

    int readlink(const std::string &path, std::string &target) override
    {
        const std::shared_ptr<Node> file = look_up(path);

        if (file == nullptr || !S_ISLNK(file->mode)) {
            return file == nullptr ? -ENOENT : -EINVAL;
        }
        target = file->bytes;
        return 0;
    }

    int chmod(const std::string &path, uint32_t mode) override
    {
        const std::shared_ptr<Node> file = look_up(path);

        if (file == nullptr || uid_ != 0) {
            return file == nullptr ? -ENOENT : -EPERM;
        }
        file->mode = (file->mode & S_IFMT) | mode;
        return done();
    }

    int truncate(const std::string &, int64_t) override
    {
        return -ENOSYS; // the model truncates by descriptor
    }

    int setxattr(const std::string &, const std::string &, const std::string &) override
    {
        return 0; // every write type is written through
    }

  private:
    struct OpenFile {
        std::shared_ptr<Node> file;
        bool is_dirty = false;
    };

    // Each call takes time once, at its start, so that other tasks get in between.
    std::shared_ptr<Node> look_up(const std::string &path)
    {
        world_.sleep(100 * MICROSECOND);
        return files_.find(path);
    }

    OpenFile &use(int fd)
    {
        world_.sleep(100 * MICROSECOND);
        return open_.at(fd);
    }

    std::string &change(int fd)
    {
        OpenFile &opened = use(fd);

        opened.is_dirty = true;
        return opened.file->bytes;
    }

    int done()
    {
        files_.write_back();
        return 0;
    }

    [[nodiscard]] bool has_parent(const std::string &path) const
    {
        return !path.contains('/') || files_.find(path.substr(0, path.rfind('/'))) != nullptr;
    }

    [[nodiscard]] bool may_open(const std::string &path, uint32_t bit) const
    {
        return uid_ == 0 || files_.defect == Defect::IgnoresModes ||
               ((files_.find(path)->mode & bit) != 0 &&
                (!path.contains('/') || may_open(path.substr(0, path.rfind('/')), S_IXOTH)));
    }

    int describe(const std::shared_ptr<Node> &file, Attributes &attributes) const
    {
        if (file == nullptr) {
            return -ENOENT;
        }
        const auto links = std::ranges::count_if(
            files_.names, [&](const auto &name) { return name.second == file; });
        attributes = {file->mode, 0, static_cast<uint32_t>(links), file->number,
                      std::ssize(file->bytes)};
        return 0;
    }

    int add(const std::string &path, uint32_t mode, const std::string &bytes)
    {
        files_.create(path, mode, bytes);
        return done();
    }

    int remove(const std::string &path, bool is_directory)
    {
        const std::shared_ptr<Node> file = look_up(path);

        if (file == nullptr || S_ISDIR(file->mode) != is_directory) {
            return file == nullptr ? -ENOENT : is_directory ? -ENOTDIR : -EISDIR;
        }
        if (!files_.names_in(path).empty()) {
            return -ENOTEMPTY;
        }
        files_.names.erase(path);
        return done();
    }

    World &world_;
    MemoryFiles &files_;
    const int node_;
    const uint32_t uid_;
    const int *boot_;
    const int first_boot_;
    std::map<int, OpenFile> open_;
    int descriptors_ = 2;
};

int MemoryProgram::rename(const std::string &from, const std::string &to, unsigned flags)
{
    const std::shared_ptr<Node> source = look_up(from);
    const std::shared_ptr<Node> target = files_.find(to);
    const bool replaces = target != nullptr && flags != RENAME_EXCHANGE;

    if (source == nullptr || !has_parent(to)) {
        return -ENOENT;
    }
    if (source == target && flags != RENAME_NOREPLACE) {
        return 0;
    }
    if (to.starts_with(from + "/") || from.starts_with(to + "/")) {
        return -EINVAL;
    }
    if (replaces && (flags == RENAME_NOREPLACE || S_ISDIR(source->mode) != S_ISDIR(target->mode) ||
                     !files_.names_in(to).empty())) {
        return -EEXIST;
    }

    std::map<std::string, std::shared_ptr<Node>> after;
    for (const auto &[path, node] : files_.names) {
        if ((path + "/").starts_with(from + "/")) {
            after[to + path.substr(from.size())] = node;
        } else if (!(path + "/").starts_with(to + "/")) {
            after[path] = node;
        } else if (!replaces) {
            after[from + path.substr(to.size())] = node;
        }
    }
    files_.names = after;
    return done();
}

} // namespace

std::unique_ptr<Program> new_memory_program(World &world, MemoryFiles &files, int node,
                                            uint32_t uid, const int *boot)
{
    return std::make_unique<MemoryProgram>(world, files, node, uid, boot);
}

} // namespace model
