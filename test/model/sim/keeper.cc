// The keeper of a simulated mount. It gives each client what <gfs/mounter/session.h> promises, and
// replaces a client that dies or hangs. As under fuse-keeper, the client itself asks for the resend.
#include <fcntl.h>
#include <poll.h>

#include <utility>

#include <gfs/mounter/session.h>

#include "daemons.h"
#include "disk.h"
#include "fuse_program.h"
#include "mount.h"

namespace sim
{
namespace
{

// The defaults of fuse-keeper.
constexpr Nanos START_TIMEOUT = 30 * SECOND;
constexpr Nanos HANG_TIMEOUT = 20 * SECOND;
constexpr Nanos PING_INTERVAL = HANG_TIMEOUT / 4;
// A client that has failed by itself before it was ready would fail again at once.
constexpr Nanos FAILURE_PAUSE = SECOND;

// The client's end of the control socket. The client uses it only with MSG_DONTWAIT.
class ControlSocket : public File
{
  public:
    ssize_t read(std::span<const iovec> into, off_t /*offset*/) override
    {
        if (inbox_.empty()) {
            return -EAGAIN;
        }
        const size_t size = scatter(fuse::encode(inbox_.front()), into);
        inbox_.pop_front();
        return static_cast<ssize_t>(size);
    }

    ssize_t write(std::span<const iovec> from, off_t /*offset*/) override
    {
        const std::string packet = gather(from);
        auto message = fuse::decode<gfs_control_msg>(packet);
        message.text[sizeof(message.text) - 1] = '\0';
        if (packet.size() == sizeof(message) && message.magic == GFS_SESSION_MAGIC &&
            message.version == GFS_SESSION_VERSION) {
            on_message(message);
        }
        return std::ssize(packet);
    }

    uint32_t events() override
    {
        return POLLOUT | (inbox_.empty() ? 0 : POLLIN);
    }

    void ping()
    {
        gfs_control_msg &message = inbox_.emplace_back();
        message.magic = GFS_SESSION_MAGIC;
        message.version = GFS_SESSION_VERSION;
        message.type = GFS_CONTROL_PING;
        message.value = now();
        changed();
    }

    std::function<void(const gfs_control_msg &)> on_message;

  private:
    std::deque<gfs_control_msg> inbox_;
};

class Keeper final : public Mount, public std::enable_shared_from_this<Keeper>
{
  public:
    Keeper(std::function<Process *()> start, std::vector<std::string> arguments)
        : start_(std::move(start)), arguments_(std::move(arguments))
    {
        device_->flags = O_RDWR;
        device_->retain();
    }

    Process *client() override
    {
        return client_;
    }

    std::unique_ptr<model::Program> program(uint32_t uid, const std::string &root) override
    {
        return std::make_unique<fuse::Program>(superblock_, uid, root);
    }

    void abort() override
    {
        if (device_->is_aborted()) {
            return;
        }
        device_->abort();
        if (client_->is_alive) {
            kill(*client_);
        }
        device_->release();
        std::exchange(session_, nullptr)->release();
        control_ = nullptr;
        superblock_->root->prune();
    }

    void start_client();

  private:
    void new_session();
    void store(size_t offset, std::string bytes);
    void hear(const gfs_control_msg &message);
    void client_ended();
    void after(Nanos delay, std::function<void()> action);
    void expect_answer(Nanos timeout);

    const std::function<Process *()> start_;
    const std::vector<std::string> arguments_;
    const std::shared_ptr<fuse::Superblock> superblock_ = std::make_shared<fuse::Superblock>();
    const std::shared_ptr<fuse::Device> device_ = superblock_->device;
    std::shared_ptr<File> session_;
    std::shared_ptr<ControlSocket> control_;
    Process *client_ = nullptr;
    uint32_t generation_ = 0;
    bool has_served_ = false; // Some client has become ready.
    bool is_ready_ = false;   // The last client has.
    uint64_t timer_ = 0;
};

void Keeper::store(size_t offset, std::string bytes)
{
    const iovec part{.iov_base = bytes.data(), .iov_len = bytes.size()};
    if (session_->write({&part, 1}, static_cast<off_t>(offset)) != std::ssize(bytes)) {
        unsupported("a session memfd that refuses a write");
    }
}

void Keeper::new_session()
{
    if (session_ != nullptr) {
        session_->release();
    }
    session_ = new_memory_file();
    session_->retain();
    generation_ = 0;

    const std::string init = device_->take_init();
    store(sizeof(gfs_session) - 1, std::string(1, '\0'));
    store(offsetof(gfs_session, magic), fuse::encode<uint32_t>(GFS_SESSION_MAGIC));
    store(offsetof(gfs_session, version), fuse::encode<uint32_t>(GFS_SESSION_VERSION));
    store(offsetof(gfs_session, size), fuse::encode<uint64_t>(sizeof(gfs_session)));
    store(offsetof(gfs_session, max_read), fuse::encode<uint32_t>(fuse::MAX_READ));
    store(offsetof(gfs_session, init_len), fuse::encode(static_cast<uint32_t>(init.size())));
    store(offsetof(gfs_session, init_request), init);
    store(offsetof(gfs_session, init_state), fuse::encode<uint32_t>(GFS_SESSION_INIT_RECORDED));
}

void Keeper::start_client()
{
    // fuse-keeper takes a mount away whose first client fails, and its user mounts again.
    if (!has_served_) {
        new_session();
    }
    store(offsetof(gfs_session, generation), fuse::encode(++generation_));
    is_ready_ = false;
    control_ = std::make_shared<ControlSocket>();
    control_->flags = O_RDWR;
    control_->on_message = [this](const gfs_control_msg &message) { hear(message); };

    client_ = start_();
    client_->environment[GFS_KEEPER_ENV] = std::to_string(GFS_SESSION_VERSION);
    // The client only holds the last of these, the keeper's end of the control socket.
    const std::map<int, std::shared_ptr<File>> inherited = {
        {GFS_SESSION_CONTROL_FD, control_},
        {GFS_SESSION_FUSE_FD, device_},
        {GFS_SESSION_STATE_FD, session_},
        {GFS_SESSION_KEEPER_FD, std::make_shared<File>()},
    };
    for (const auto &[fd, file] : inherited) {
        if (install(*client_, file, 0, fd) != fd) {
            unsupported("a FUSE client that inherits other descriptors than the keeper's");
        }
    }
    // The keeper lives as long as its client, and then as long as the timer for the next.
    client_->at_exit.emplace_back(
        [self = shared_from_this()]() mutable { std::exchange(self, nullptr)->client_ended(); });

    trace("keeper starts client pid={} generation={}", client_->pid, generation_);
    expect_answer(START_TIMEOUT);
    exec(*client_, goosefs_fuse_main, arguments_);
}

// The keeper has one timer, so this cancels the action that was planned before.
void Keeper::after(Nanos delay, std::function<void()> action)
{
    at(now() + delay, [self = shared_from_this(), timer = ++timer_, action = std::move(action)] {
        if (timer == self->timer_ && !self->device_->is_aborted()) {
            action();
        }
    });
}

void Keeper::expect_answer(Nanos timeout)
{
    after(timeout, [this] {
        trace("keeper kills client pid={}, which does not answer", client_->pid);
        kill(*client_);
    });
}

void Keeper::hear(const gfs_control_msg &message)
{
    switch (message.type) {
    case GFS_CONTROL_READY:
        trace("keeper has a ready client");
        is_ready_ = has_served_ = true;
        device_->attach();
        [[fallthrough]];
    case GFS_CONTROL_PONG:
        after(PING_INTERVAL, [this] {
            control_->ping();
            expect_answer(HANG_TIMEOUT);
        });
        break;
    case GFS_CONTROL_FAIL:
        trace("keeper has a client that cannot start: {}", std::string_view(message.text));
        break;
    default: unsupported(model::format("message {} to the keeper", message.type));
    }
}

void Keeper::client_ended()
{
    const bool has_failed = !is_ready_ && !client_->was_killed;
    after(has_failed ? FAILURE_PAUSE : random_between(MILLISECOND, 10 * MILLISECOND),
          [this] { start_client(); });
}

} // namespace

std::shared_ptr<Mount> new_mount(std::function<Process *()> start,
                                 std::vector<std::string> arguments)
{
    auto keeper = std::make_shared<Keeper>(std::move(start), std::move(arguments));
    keeper->start_client();
    return keeper;
}

} // namespace sim
