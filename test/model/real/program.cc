#include "program.h"

#include <fcntl.h>

#include <cstring>

#include "calls.h"
#include "turn.h"

namespace real
{
namespace
{

using model::Attributes;

std::string on_mount(const std::string &path)
{
    return MOUNT_POINT + "/data" + (path.empty() ? "" : "/") + path;
}

class Program final : public model::Program
{
  public:
    Program(std::shared_ptr<ProgramProcess> child, Descriptor socket)
        : child_(std::move(child)), socket_(std::move(socket))
    {
    }

    // The process closes its files as it exits, which may wait for the cluster.
    ~Program() override
    {
        const Yield yield;

        socket_ = {};
        (void)child_->process.has_ended(-1);
    }

    [[nodiscard]] bool is_alive() const override
    {
        return child_->is_alive;
    }

    int open(const std::string &path, int flags, uint32_t mode) override
    {
        return call(Call::Open, {flags, mode}, {on_mount(path)});
    }
    int close(int fd) override
    {
        return call(Call::Close, {fd});
    }
    int64_t pread(int fd, int64_t offset, int64_t length, std::string &bytes) override
    {
        return exchange(Call::Pread, {fd, offset, length}, {}, bytes);
    }
    int64_t pwrite(int fd, int64_t offset, std::string_view bytes) override
    {
        return call(Call::Pwrite, {fd, offset}, {bytes});
    }
    int64_t append(int fd, std::string_view bytes) override
    {
        return call(Call::Write, {fd}, {bytes});
    }
    int ftruncate(int fd, int64_t length) override
    {
        return call(Call::Ftruncate, {fd, length});
    }
    int fsync(int fd) override
    {
        return call(Call::Fsync, {fd});
    }
    int syncfs(int fd) override
    {
        return call(Call::Syncfs, {fd});
    }
    int fstat(int fd, Attributes &attributes) override
    {
        return get_attributes(Call::Fstat, {fd}, {}, attributes);
    }
    int flock(int fd, int operation) override
    {
        return call(Call::Flock, {fd, operation});
    }
    int lock_range(int fd, int type, int64_t start, int64_t length, bool wait) override
    {
        return call(Call::LockRange, {fd, wait ? F_OFD_SETLKW : F_OFD_SETLK, type, start, length});
    }

    int lstat(const std::string &path, Attributes &attributes) override
    {
        return get_attributes(Call::Lstat, {}, {on_mount(path)}, attributes);
    }
    int list(const std::string &path, std::vector<std::string> &names) override
    {
        std::string all;
        const int64_t result = exchange(Call::List, {}, {on_mount(path)}, all);

        names.clear();
        for (size_t at = 0; at < all.size(); at += names.back().size() + 1) {
            names.emplace_back(&all[at]);
        }
        return static_cast<int>(result);
    }
    int mkdir(const std::string &path, uint32_t mode) override
    {
        return call(Call::Mkdir, {mode}, {on_mount(path)});
    }
    int rmdir(const std::string &path) override
    {
        return call(Call::Rmdir, {}, {on_mount(path)});
    }
    int unlink(const std::string &path) override
    {
        return call(Call::Unlink, {}, {on_mount(path)});
    }
    int rename(const std::string &from, const std::string &to, unsigned flags) override
    {
        return call(Call::Rename, {flags}, {on_mount(from), on_mount(to)});
    }
    int link(const std::string &from, const std::string &to) override
    {
        return call(Call::Link, {}, {on_mount(from), on_mount(to)});
    }
    int symlink(const std::string &target, const std::string &path) override
    {
        return call(Call::Symlink, {}, {target, on_mount(path)});
    }
    int readlink(const std::string &path, std::string &target) override
    {
        return static_cast<int>(exchange(Call::Readlink, {}, {on_mount(path)}, target));
    }
    int chmod(const std::string &path, uint32_t mode) override
    {
        return call(Call::Chmod, {mode}, {on_mount(path)});
    }
    int truncate(const std::string &path, int64_t length) override
    {
        return call(Call::Truncate, {length}, {on_mount(path)});
    }
    int setxattr(const std::string &path, const std::string &name,
                 const std::string &value) override
    {
        return call(Call::Setxattr, {}, {on_mount(path), name, value});
    }

  private:
    int64_t exchange(Call kind, const Numbers &numbers, const Texts &texts, std::string &output)
    {
        const RequestHead request = {
            kind, numbers, {texts[0].size(), texts[1].size(), texts[2].size()}};
        std::string message(reinterpret_cast<const char *>(&request), sizeof(request));
        std::string received;
        ReplyHead reply = {};
        bool is_answered = false;

        // The arguments belong to the model, so they are read and written only with the turn.
        for (const std::string_view text : texts) {
            message += text;
        }
        {
            const Yield yield;

            if (send_all(socket_.get(), message) &&
                receive_all(socket_.get(), &reply, sizeof(reply))) {
                received.resize(reply.length);
                is_answered = receive_all(socket_.get(), received.data(), received.size());
            }
        }
        if (!is_answered && is_alive()) {
            fail("a program ended by itself, with status " +
                 std::to_string(child_->process.status()));
        }
        output = is_answered ? std::move(received) : "";
        return is_answered ? reply.result : -ENOTCONN;
    }

    // Linux transfers less than 2 GiB in one call, so the result fits.
    int call(Call kind, const Numbers &numbers, const Texts &texts = {})
    {
        std::string none;

        return static_cast<int>(exchange(kind, numbers, texts, none));
    }

    int get_attributes(Call kind, const Numbers &numbers, const Texts &texts,
                       Attributes &attributes)
    {
        std::string bytes;
        const int64_t result = exchange(kind, numbers, texts, bytes);

        if (result == 0) {
            memcpy(&attributes, bytes.data(), sizeof(attributes));
        }
        return static_cast<int>(result);
    }

    std::shared_ptr<ProgramProcess> child_;
    Descriptor socket_;
};

} // namespace

StartedProgram start_program(const Sandbox &sandbox, Place place, uint32_t uid)
{
    const Arguments arguments = {"/proc/self/exe", std::string(PROGRAM_OPTION),
                                 std::to_string(uid)};
    int ends[2];

    must(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends), "socketpair");
    const Descriptor theirs(ends[0]);
    const auto child =
        std::make_shared<ProgramProcess>(Process(sandbox, place, arguments, theirs.get()));
    return {std::make_unique<Program>(child, Descriptor(ends[1])), child};
}

} // namespace real
