#include "fuse_device.h"

#include <fcntl.h>
#include <poll.h>

#include <utility>

namespace sim::fuse
{
namespace
{

// These are of protocol 7.40, which is newer than the <linux/fuse.h> of some distributions.
constexpr uint32_t PROTOCOL_MINOR = 41;
constexpr int NOTIFY_RESEND = 7;
constexpr uint64_t UNIQUE_RESEND = 1ULL << 63;
constexpr uint32_t HAS_RESEND_IN_FLAGS2 = 1U << (39 - 32);

constexpr uint32_t OFFERED = FUSE_ASYNC_READ | FUSE_POSIX_LOCKS | FUSE_ATOMIC_O_TRUNC |
                             FUSE_BIG_WRITES | FUSE_FLOCK_LOCKS | FUSE_AUTO_INVAL_DATA |
                             FUSE_DO_READDIRPLUS | FUSE_READDIRPLUS_AUTO | FUSE_PARALLEL_DIROPS |
                             FUSE_MAX_PAGES | FUSE_HANDLE_KILLPRIV_V2 | FUSE_INIT_EXT;
// The VFS has no code for a client that declines one of these.
constexpr uint32_t REQUIRED = FUSE_ATOMIC_O_TRUNC | FUSE_BIG_WRITES | FUSE_DO_READDIRPLUS |
                              FUSE_PARALLEL_DIROPS | FUSE_HANDLE_KILLPRIV_V2;

constexpr size_t FORGET_BATCH = 256;
constexpr int LOWEST_ERROR = -511;

struct Operation {
    const char *name;
    int names_at = -1; // where in the request its names begin
};

const Operation &operation(uint32_t opcode)
{
    static const std::map<uint32_t, Operation> OPERATIONS = {
        {FUSE_LOOKUP, {"LOOKUP", 0}},
        {FUSE_FORGET, {"FORGET"}},
        {FUSE_GETATTR, {"GETATTR"}},
        {FUSE_SETATTR, {"SETATTR"}},
        {FUSE_READLINK, {"READLINK"}},
        {FUSE_SYMLINK, {"SYMLINK", 0}},
        {FUSE_MKDIR, {"MKDIR", sizeof(fuse_mkdir_in)}},
        {FUSE_UNLINK, {"UNLINK", 0}},
        {FUSE_RMDIR, {"RMDIR", 0}},
        {FUSE_RENAME, {"RENAME", sizeof(fuse_rename_in)}},
        {FUSE_LINK, {"LINK", sizeof(fuse_link_in)}},
        {FUSE_OPEN, {"OPEN"}},
        {FUSE_READ, {"READ"}},
        {FUSE_WRITE, {"WRITE"}},
        {FUSE_RELEASE, {"RELEASE"}},
        {FUSE_FSYNC, {"FSYNC"}},
        {FUSE_SETXATTR, {"SETXATTR"}},
        {FUSE_GETXATTR, {"GETXATTR", sizeof(fuse_getxattr_in)}},
        {FUSE_FLUSH, {"FLUSH"}},
        {FUSE_INIT, {"INIT"}},
        {FUSE_OPENDIR, {"OPENDIR"}},
        {FUSE_READDIR, {"READDIR"}},
        {FUSE_RELEASEDIR, {"RELEASEDIR"}},
        {FUSE_FSYNCDIR, {"FSYNCDIR"}},
        {FUSE_SETLK, {"SETLK"}},
        {FUSE_SETLKW, {"SETLKW"}},
        {FUSE_CREATE, {"CREATE", sizeof(fuse_create_in)}},
        {FUSE_BATCH_FORGET, {"BATCH_FORGET"}},
        {FUSE_READDIRPLUS, {"READDIRPLUS"}},
        {FUSE_RENAME2, {"RENAME2", sizeof(fuse_rename2_in)}},
    };
    return OPERATIONS.at(opcode);
}

std::string describe_request(uint32_t opcode, std::string_view body)
{
    if (const int at = operation(opcode).names_at; at >= 0) {
        std::string names(body.substr(at, body.size() - at - 1));
        std::ranges::replace(names, '\0', ' ');
        return " " + names;
    }
    switch (opcode) {
    case FUSE_READ:
    case FUSE_WRITE: // Both requests begin with the same fields.
        return model::format(" offset={} size={}", decode<fuse_read_in>(body).offset,
                             decode<fuse_read_in>(body).size);
    case FUSE_OPEN: return model::format(" flags={:#o}", decode<fuse_open_in>(body).flags);
    case FUSE_SETATTR: {
        const auto in = decode<fuse_setattr_in>(body);
        return model::format(" valid={:#x} size={} mode={:#o}", in.valid, in.size, in.mode);
    }
    case FUSE_SETLK:
    case FUSE_SETLKW: {
        const auto in = decode<fuse_lk_in>(body);
        return model::format(" owner={} type={} range={}-{}", in.owner, in.lk.type, in.lk.start,
                             in.lk.end);
    }
    default: return "";
    }
}

std::string describe_reply(uint32_t opcode, const Reply &reply)
{
    if (reply.error != 0) {
        const char *name = strerrorname_np(-reply.error);
        return name != nullptr ? name : std::to_string(reply.error);
    }
    switch (opcode) {
    case FUSE_LOOKUP:
    case FUSE_CREATE:
    case FUSE_MKDIR:
    case FUSE_SYMLINK:
    case FUSE_LINK: {
        const auto out = reply.as<fuse_entry_out>();
        return model::format("node={} size={} entry_valid={}.{:09} attr_valid={}.{:09}", out.nodeid,
                             out.attr.size, out.entry_valid, out.entry_valid_nsec, out.attr_valid,
                             out.attr_valid_nsec);
    }
    case FUSE_GETATTR:
    case FUSE_SETATTR: {
        const auto out = reply.as<fuse_attr_out>();
        return model::format("size={} mode={:#o} attr_valid={}.{:09}", out.attr.size, out.attr.mode,
                             out.attr_valid, out.attr_valid_nsec);
    }
    case FUSE_OPEN: return model::format("open_flags={:#x}", reply.as<fuse_open_out>().open_flags);
    default: return model::format("bytes={}", reply.body.size());
    }
}

void switch_context()
{
    sleep(random_between(5 * MICROSECOND, 30 * MICROSECOND));
}

} // namespace

// ---- the connection ----

std::string Device::take_init()
{
    fuse_init_in in{};
    in.major = FUSE_KERNEL_VERSION;
    in.minor = PROTOCOL_MINOR;
    in.max_readahead = 32 * PAGE;
    in.flags = OFFERED;
    in.flags2 = HAS_RESEND_IN_FLAGS2;

    const auto request = new_request({}, FUSE_INIT, 0, encode(in));
    processing_ = {{request->header.unique, request}};
    init_ = {};
    return encode(request->header) + request->body;
}

void Device::attach()
{
    if ((init_.flags & REQUIRED) != REQUIRED) {
        unsupported(
            model::format("a FUSE mount with the INIT flags {:#x}; is it read-only?", init_.flags));
    }
    is_attached_ = true;
    attached_.wake_all();
}

void Device::abort()
{
    is_aborted_ = true;
    for (const auto &request : std::exchange(pending_, {})) {
        request->answered.wake_all();
    }
    for (const auto &[unique, request] : std::exchange(processing_, {})) {
        request->answered.wake_all();
    }
    forgets_.clear();
    attached_.wake_all();
    changed();
}

// ---- the callers' side ----

std::shared_ptr<Device::Request> Device::new_request(Credentials caller, fuse_opcode opcode,
                                                     uint64_t node, std::string_view body)
{
    auto request = std::make_shared<Request>();
    request->header.len = static_cast<uint32_t>(sizeof(fuse_in_header) + body.size());
    request->header.opcode = opcode;
    request->header.unique = last_unique_ += 2; // Odd numbers are those of interrupts.
    request->header.nodeid = node;
    request->header.uid = request->header.gid = caller.uid;
    request->header.pid = caller.pid;
    request->body = body;
    if (is_tracing) {
        trace("fuse request {} {} node={} pid={}{}", last_unique_, operation(opcode).name, node,
              caller.pid, describe_request(opcode, body));
    }
    return request;
}

Reply Device::call(Credentials caller, fuse_opcode opcode, uint64_t node, std::string_view body,
                   size_t min_reply, size_t max_reply)
{
    while (!is_attached_ && !is_aborted_) {
        attached_.wait();
    }
    switch_context();
    if (is_aborted_) {
        return {-ENOTCONN, {}};
    }

    const auto request = new_request(caller, opcode, node, body);
    pending_.push_back(request);
    changed();
    while (!request->reply && !is_aborted_) {
        request->answered.wait();
    }

    // Notifications and other replies can overtake this one before its caller runs.
    switch_context();
    if (is_aborted_ || !request->reply) {
        return {-ENOTCONN, {}};
    }
    Reply reply = std::move(*request->reply);
    if (reply.error == -ENOSYS) {
        unsupported(model::format("ENOSYS as the reply to {}", operation(opcode).name));
    }
    if (reply.error == 0 &&
        (reply.body.size() < min_reply || reply.body.size() > std::max(min_reply, max_reply))) {
        return {-EIO, {}};
    }
    return reply;
}

void Device::send_in_background(fuse_opcode opcode, uint64_t node, std::string_view body,
                                std::shared_ptr<void> pinned)
{
    if (!is_aborted_) {
        pending_.push_back(new_request({}, opcode, node, body));
        pending_.back()->pinned = std::move(pinned);
        changed();
    }
}

void Device::forget(uint64_t node, uint64_t lookups)
{
    if (!is_aborted_) {
        forgets_.push_back({.nodeid = node, .nlookup = lookups});
        changed();
    }
}

// ---- the client's side ----

int Device::stat(struct stat &status)
{
    status = {};
    status.st_mode = S_IFCHR | 0666;
    return 0;
}

uint32_t Device::events()
{
    if (is_aborted_) {
        return POLLERR;
    }
    return POLLOUT | (pending_.empty() && forgets_.empty() ? 0 : POLLIN);
}

std::shared_ptr<Device::Request> Device::take_forgets()
{
    if (forgets_.size() == 1) {
        const fuse_forget_one only = std::exchange(forgets_, {}).front();
        return new_request({}, FUSE_FORGET, only.nodeid, encode(fuse_forget_in{only.nlookup}));
    }

    fuse_batch_forget_in in{};
    in.count = static_cast<uint32_t>(std::min(forgets_.size(), FORGET_BATCH));
    std::string body = encode(in);
    for (uint32_t i = 0; i < in.count; i++) {
        body += encode(forgets_.front());
        forgets_.pop_front();
    }
    return new_request({}, FUSE_BATCH_FORGET, 0, body);
}

ssize_t Device::read(std::span<const iovec> into, off_t /*offset*/)
{
    // Linux insists on room for the largest WRITE.
    const size_t largest = sizeof(fuse_in_header) + sizeof(fuse_write_in) + init_.max_write;
    if (total_size(into) < std::max<size_t>(largest, FUSE_MIN_READ_BUFFER)) {
        return -EINVAL;
    }
    while (!is_aborted_ && pending_.empty() && forgets_.empty()) {
        if ((flags & O_NONBLOCK) != 0) {
            return -EAGAIN;
        }
        if (take_interruption()) {
            return -EINTR;
        }
        waiters.wait();
    }
    if (is_aborted_) {
        return -ENODEV;
    }

    // Forgets have a queue of their own, so they can overtake requests or fall behind them.
    std::shared_ptr<Request> request;
    if (!forgets_.empty() && (pending_.empty() || chance(0.5))) {
        request = take_forgets();
    } else {
        request = pending_.front();
        pending_.pop_front();
        processing_[request->header.unique] = request;
    }
    return static_cast<ssize_t>(scatter(encode(request->header) + request->body, into));
}

ssize_t Device::write(std::span<const iovec> from, off_t /*offset*/)
{
    std::string bytes = gather(from);
    const auto header = decode<fuse_out_header>(bytes);
    if (bytes.size() < sizeof(header) || header.len != bytes.size()) {
        return -EINVAL;
    }
    bytes.erase(0, sizeof(header));

    int result = 0;
    if (header.unique != 0) {
        result = answer(header, std::move(bytes));
    } else if (header.error == NOTIFY_RESEND) {
        resend();
    } else {
        result = on_notification(header.error, bytes);
    }
    return result < 0 ? result : static_cast<ssize_t>(header.len);
}

int Device::answer(const fuse_out_header &header, std::string body)
{
    if (header.error > 0 || header.error < LOWEST_ERROR) {
        return -EINVAL;
    }
    const auto found = processing_.find(header.unique);
    if (found == processing_.end()) {
        return -ENOENT;
    }
    const std::shared_ptr<Request> request = found->second;
    processing_.erase(found);

    const bool is_malformed = header.error != 0 && !body.empty();
    const Reply &reply =
        request->reply.emplace(is_malformed ? -EIO : header.error, std::move(body));
    if (is_tracing) {
        trace("fuse reply {} {} {}", header.unique & ~UNIQUE_RESEND,
              operation(request->header.opcode).name,
              describe_reply(request->header.opcode, reply));
    }
    if (request->header.opcode == FUSE_INIT) {
        init_ = reply.as<fuse_init_out>();
    }
    request->answered.wake_all();
    return is_malformed ? -EINVAL : 0;
}

// Linux puts the requests ahead of all pending ones, in the order of its hash table.
void Device::resend()
{
    trace("fuse resends {} requests", processing_.size());
    uint64_t moved = 0;
    for (const auto &[unique, request] : std::exchange(processing_, {})) {
        request->header.unique |= UNIQUE_RESEND;
        pending_.insert(pending_.begin() + static_cast<ptrdiff_t>(random_below(++moved)), request);
    }
    changed();
}

} // namespace sim::fuse
