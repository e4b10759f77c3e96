#include "caller.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <cstring>

#include "scenario.h"

namespace model
{
namespace
{

constexpr int64_t READ_SIZE = 256 << 10;

std::string flag_names(int flags)
{
    constexpr std::pair<int, const char *> NAMES[] = {
        {O_WRONLY, "|WRONLY"}, {O_RDWR, "|RDWR"},     {O_CREAT, "|CREAT"}, {O_EXCL, "|EXCL"},
        {O_TRUNC, "|TRUNC"},   {O_APPEND, "|APPEND"}, {O_SYNC, "|SYNC"},
    };
    std::string names;

    for (const auto &[flag, name] : NAMES) {
        names += (flags & flag) != 0 ? name : "";
    }
    return names.empty() ? "RDONLY" : names.substr(1);
}

std::string describe(const Attributes &attributes)
{
    return text("inode ", attributes.inode, ", mode ", octal(attributes.mode), ", ",
                attributes.links, " links, ", attributes.size, " bytes");
}

} // namespace

bool is_failure(int64_t result)
{
    constexpr int ANSWERS[] = {ENOENT, EEXIST, ENOTDIR, EISDIR, ENOTEMPTY,
                               EINVAL, EACCES, EPERM,   ELOOP};

    return result < 0 && !std::ranges::contains(ANSWERS, -result);
}

std::string result_name(int64_t result)
{
    if (result == DIED) {
        return "died";
    }
    const char *name = result < 0 ? strerrorname_np(static_cast<int>(-result)) : nullptr;
    return name != nullptr ? name : text(result);
}

Caller::Caller(Scenario &scenario, int its_node, uint32_t its_uid)
    : node(its_node), uid(its_uid), scenario_(scenario)
{
    scenario.run.watch(text("mount of node ", node), &scenario,
                       [&] { program_ = scenario.run.world.program(node, uid); });
}

bool Caller::is_alive() const
{
    return program_->is_alive();
}

int Caller::call(const std::string &what, const std::function<int64_t()> &make,
                 const std::function<std::string()> &answer)
{
    const Nanos begin = scenario_.now();
    int64_t result = DIED;

    if (is_alive()) {
        scenario_.run.watch(text(what, " on node ", node), &scenario_, [&] { result = make(); });
    }
    result = is_alive() ? result : DIED;
    if (result < 0) {
        failed_call = what;
        failed_call_begin = begin;
    }

    const Nanos took = scenario_.now() - begin;
    scenario_.record(text("  node ", node, uid != 0 ? text(" user ", uid) : "", ": ", what, " = ",
                          result >= 0 && answer ? answer() : result_name(result),
                          took >= 100 * MILLISECOND ? " after " + seconds(took) : ""));
    return static_cast<int>(result);
}

int Caller::open(const std::string &path, int flags, uint32_t mode)
{
    return call(text("open ", path, " ", flag_names(flags)),
                [&] { return program_->open(path, flags, mode); });
}

int Caller::close(int fd)
{
    return call(text("close ", fd), [&] { return program_->close(fd); });
}

void Caller::discard(int fd)
{
    const std::string earlier = failed_call;
    const Nanos earlier_begin = failed_call_begin;

    close(fd);
    failed_call = earlier;
    failed_call_begin = earlier_begin;
}

int Caller::read(int fd, int64_t offset, int64_t length, std::string &bytes)
{
    // Linux returns the pages before one that fails, so only a result of 0 is the end of the file.
    const auto make = [&]() -> int64_t {
        bytes.clear();
        for (std::string piece; std::ssize(bytes) < length; piece.clear()) {
            const int64_t done = std::ssize(bytes);
            const int64_t got =
                program_->pread(fd, offset + done, std::min(READ_SIZE, length - done), piece);

            if (got <= 0) {
                return got;
            }
            bytes.append(piece, 0, got);
        }
        return 0;
    };

    return call(text("read ", fd, " at ", offset), make,
                [&] { return text(bytes.size(), " bytes"); });
}

int Caller::read_all(int fd, std::string &bytes)
{
    return read(fd, 0, INT32_MAX, bytes);
}

int Caller::write(int fd, int64_t offset, std::string_view bytes, const std::string &label)
{
    const auto make = [&]() -> int64_t {
        for (int64_t done = 0; done < std::ssize(bytes);) {
            const std::string_view rest = bytes.substr(done);
            const int64_t taken =
                offset < 0 ? program_->append(fd, rest) : program_->pwrite(fd, offset + done, rest);

            if (taken <= 0) {
                return taken < 0 ? taken : -EIO;
            }
            done += taken;
        }
        return 0;
    };

    return call(text("write ", fd, " at ", offset < 0 ? "the end" : text(offset), ", ",
                     bytes.size(), " bytes of ", label),
                make);
}

int Caller::ftruncate(int fd, int64_t length)
{
    return call(text("ftruncate ", fd, " ", length),
                [&] { return program_->ftruncate(fd, length); });
}

int Caller::fsync(int fd)
{
    return call(text("fsync ", fd), [&] { return program_->fsync(fd); });
}

int Caller::syncfs(int fd)
{
    return call(text("syncfs ", fd), [&] { return program_->syncfs(fd); });
}

int Caller::fstat(int fd, Attributes &attributes)
{
    return call(
        text("fstat ", fd), [&] { return program_->fstat(fd, attributes); },
        [&] { return describe(attributes); });
}

int Caller::flock(int fd, int operation)
{
    return call(text("flock ", fd, " ", operation), [&] { return program_->flock(fd, operation); });
}

int Caller::lock_range(int fd, int type, int64_t start, int64_t length, bool wait)
{
    return call(text("fcntl ", fd, type == F_UNLCK ? " unlock " : " lock ", start),
                [&] { return program_->lock_range(fd, type, start, length, wait); });
}

int Caller::lstat(const std::string &path, Attributes &attributes)
{
    return call(
        "lstat " + path, [&] { return program_->lstat(path, attributes); },
        [&] { return describe(attributes); });
}

int Caller::list(const std::string &path, std::vector<std::string> &names)
{
    const auto answer = [&] {
        std::string all;

        std::ranges::sort(names);
        for (const std::string &name : names) {
            all += (all.empty() ? "" : ", ") + name;
        }
        return "[" + all + "]";
    };

    names.clear();
    return call(
        "list " + path, [&] { return std::min(0, program_->list(path, names)); }, answer);
}

int Caller::mkdir(const std::string &path, uint32_t mode)
{
    return call("mkdir " + path, [&] { return program_->mkdir(path, mode); });
}

int Caller::rmdir(const std::string &path)
{
    return call("rmdir " + path, [&] { return program_->rmdir(path); });
}

int Caller::unlink(const std::string &path)
{
    return call("unlink " + path, [&] { return program_->unlink(path); });
}

int Caller::rename(const std::string &from, const std::string &to, unsigned flags)
{
    const char *flag = flags == RENAME_EXCHANGE    ? " EXCHANGE"
                       : flags == RENAME_NOREPLACE ? " NOREPLACE"
                                                   : "";

    return call(text("rename ", from, " to ", to, flag),
                [&] { return program_->rename(from, to, flags); });
}

int Caller::link(const std::string &from, const std::string &to)
{
    return call(text("link ", from, " to ", to), [&] { return program_->link(from, to); });
}

int Caller::symlink(const std::string &target, const std::string &path)
{
    return call(text("symlink ", path, " -> ", target),
                [&] { return program_->symlink(target, path); });
}

int Caller::readlink(const std::string &path, std::string &target)
{
    return call(
        "readlink " + path, [&] { return std::min(0, program_->readlink(path, target)); },
        [&] { return target; });
}

int Caller::chmod(const std::string &path, uint32_t mode)
{
    return call(text("chmod ", path, " ", octal(mode)),
                [&] { return program_->chmod(path, mode); });
}

int Caller::setxattr(const std::string &path, const std::string &name, const std::string &value)
{
    return call(text("setxattr ", path, " ", name, " ", value),
                [&] { return program_->setxattr(path, name, value); });
}

int Caller::read_file(const std::string &path, std::string &bytes)
{
    const int fd = open(path, O_RDONLY);

    if (fd < 0) {
        return fd;
    }
    const int result = read_all(fd, bytes);
    discard(fd);
    return result;
}

int Caller::write_file(const std::string &path, int flags, std::string_view bytes, bool sync)
{
    const int fd = open(path, O_WRONLY | flags);

    if (fd < 0) {
        return fd;
    }
    int result =
        write(fd, (flags & O_APPEND) != 0 ? -1 : 0, bytes, text("write ", first_write(bytes)));
    if (result == 0 && sync) {
        result = fsync(fd);
    }
    if (result < 0) {
        discard(fd);
        return result;
    }
    return close(fd);
}

int Caller::sync_directory(const std::string &path)
{
    const int fd = open(path, O_RDONLY | O_DIRECTORY);

    if (fd < 0) {
        return fd;
    }
    const int result = fsync(fd);
    discard(fd);
    return result;
}

int Caller::remove_tree(const std::string &path)
{
    std::vector<std::string> names;
    int result = unlink(path);

    if (result != -EISDIR) {
        return result == -ENOENT ? 0 : result;
    }
    result = list(path, names);
    for (const std::string &name : names) {
        result = result < 0 ? result : remove_tree(text(path, "/", name));
    }
    return result < 0 ? result : rmdir(path);
}

} // namespace model
