// When the calls on the volume take effect, and what its kind and its faults do to them.
#include <algorithm>
#include <cerrno>

#include "disk_inode.h"
#include "volume.h"

namespace sim::volume
{
namespace
{

using disk::Inode;
using model::FaultKind;

constexpr const char *CALL_NAMES[] = {
    "lookup",         "list",      "read", "create", "write",  "sync",
    "set attributes", "make name", "link", "rename", "remove",
};

constexpr unsigned bit(Call call)
{
    return 1U << static_cast<unsigned>(call);
}

constexpr unsigned ALL = ~0U;
constexpr unsigned NAME_CHANGES =
    bit(Call::MakeName) | bit(Call::Link) | bit(Call::Rename) | bit(Call::Remove);
constexpr unsigned CHANGES =
    NAME_CHANGES | bit(Call::Create) | bit(Call::Write) | bit(Call::SetAttributes);

// A fault that hits one kind of call lets a sequence of calls get halfway.
constexpr unsigned FAULTY_CALLS[] = {
    ALL,
    ALL,
    CHANGES | bit(Call::Sync),
    NAME_CHANGES,
    bit(Call::Rename),
    bit(Call::Remove),
    bit(Call::SetAttributes),
    bit(Call::Lookup),
    bit(Call::List) | bit(Call::Read),
};
constexpr unsigned REFUSED_CALLS[] = {
    CHANGES,
    CHANGES,
    CHANGES | bit(Call::List) | bit(Call::Read),
    NAME_CHANGES | bit(Call::Create),
    bit(Call::Rename),
    bit(Call::Remove),
    bit(Call::SetAttributes),
};

// One operation of the driver makes dozens of calls, so even a low rate fails many.
constexpr double RATES[] = {0.01, 0.05, 0.2, 0.5, 1};

// How file systems differ, for a whole run.
struct Kind {
    // It lacks RENAME_NOREPLACE, and a removed file is gone for those who have it open.
    bool is_nfs = chance(0.5);
    // Links and renames do not cross the borders of quota trees.
    uint64_t quota_trees = chance(0.3) ? 2 : 1;
    // An overlay does not rename the directories of its lower layer.
    bool is_overlay = chance(0.1);
};

struct ActiveFault {
    model::Fault fault;
    unsigned calls = ALL;
    int error = 0; // 0: the calls wait for the end of the fault
    double rate = 1;
    std::shared_ptr<const Inode> directory; // null for the whole volume
};

struct Server {
    Kind kind;
    std::vector<ActiveFault> faults;
    Waiters fault_ended;
};

Server &server()
{
    static auto *const the_server = new Server;

    return *the_server;
}

template <typename Items> auto pick(const Items &items)
{
    return items[random_below(std::size(items))];
}

bool is_among(const Request &request, unsigned calls)
{
    return (bit(request.call) & calls) != 0;
}

bool is_within(const Inode *inode, const Inode &ancestor)
{
    while (inode != nullptr && inode != &ancestor && inode != &root()) {
        inode = inode->parent.lock().get();
    }
    return inode == &ancestor;
}

bool strikes(const ActiveFault &active, const Request &request)
{
    return is_among(request, active.calls) &&
           (active.directory == nullptr || is_within(request.inode, *active.directory) ||
            is_within(request.destination, *active.directory));
}

// Shallow directories are the likeliest.
std::shared_ptr<const Inode> draw_directory(const Inode &top)
{
    std::vector<const Inode *> below;

    for (const auto &[name, inode] : top.entries) {
        if (inode->is_directory()) {
            below.push_back(inode.get());
        }
    }
    return below.empty() || (&top != &root() && chance(0.4)) ? top.shared_from_this()
                                                             : draw_directory(*pick(below));
}

// A hard mount waits for a server that is away, and a soft one gives up.
ActiveFault draw_fault(const model::Fault &fault)
{
    switch (fault.kind) {
    case FaultKind::StoreAway: return {fault, ALL, chance(0.5) ? EIO : 0, 1, nullptr};
    case FaultKind::StoreFaulty:
        // A server whose disk fails still changes names in memory, and can't make that durable.
        if (chance(0.4)) {
            return {fault, bit(Call::Sync), EIO, chance(0.5) ? 1 : 0.5, nullptr};
        }
        return {fault, pick(FAULTY_CALLS), chance(0.7) ? EIO : ESTALE, pick(RATES), nullptr};
    case FaultKind::StoreRefuses:
        if (chance(0.15)) {
            return {fault, bit(Call::Rename) | bit(Call::Link), EXDEV, 1, nullptr};
        }
        if (chance(0.25)) {
            return {fault, CHANGES, EROFS, 1, nullptr};
        }
        return {fault, pick(REFUSED_CALLS), EACCES, 1,
                chance(0.5) ? draw_directory(root()) : nullptr};
    default: return {fault, 0, 0, 0, nullptr};
    }
}

bool must_wait(const Request &request)
{
    return std::ranges::any_of(server().faults, [&](const ActiveFault &active) {
        return active.error == 0 && strikes(active, request);
    });
}

// Linux looks a name up before it checks the right to change it, so ENOENT and EEXIST come first.
bool can_give(int error, const Request &request)
{
    if (error == EACCES && is_among(request, NAME_CHANGES)) {
        return request.inode->entries.contains(request.name) != (request.call == Call::MakeName);
    }
    return error != EXDEV || request.inode != request.destination;
}

const ActiveFault *draw_failure(const Request &request)
{
    for (const ActiveFault &active : server().faults) {
        if (strikes(active, request) && can_give(active.error, request) && chance(active.rate)) {
            return &active;
        }
    }
    return nullptr;
}

// What this kind of file system never does.
int check_limits(const Request &request)
{
    const Kind &kind = server().kind;

    if (kind.is_nfs && request.inode->links == 0) {
        return -ESTALE;
    }
    if (request.destination == nullptr) {
        return 0;
    }
    if (kind.is_nfs && request.must_not_replace) {
        return -EINVAL;
    }

    const auto source = request.inode->entries.find(request.name);
    if (source == request.inode->entries.end()) {
        return 0;
    }
    const bool is_lower =
        kind.is_overlay && source->second->is_directory() && source->second->number % 2 == 0;
    const bool crosses =
        request.inode->number % kind.quota_trees != request.destination->number % kind.quota_trees;
    return is_lower || crosses ? -EXDEV : 0;
}

// The time of the way there, and again of the way back.
Nanos draw_delay(const Request &request)
{
    if (!is_among(request, NAME_CHANGES)) {
        return random_between(20 * MICROSECOND, 300 * MICROSECOND);
    }

    Nanos longest = 10 * MILLISECOND;
    for (const ActiveFault &active : server().faults) {
        if (active.fault.kind == FaultKind::StoreSlow) {
            longest = std::max(longest, active.fault.duration / 8);
        }
    }
    return random_between(MILLISECOND, longest);
}

ssize_t execute(const Request &request, const std::function<ssize_t()> &effect)
{
    const ActiveFault *failure = draw_failure(request);
    const int error = failure != nullptr ? -failure->error : 0;

    // Only an answer can be lost after the effect, and a new file's descriptor would leak.
    if (failure != nullptr && (failure->fault.kind != FaultKind::StoreFaulty ||
                               !is_among(request, CHANGES & ~bit(Call::Create)) || chance(0.5))) {
        return error;
    }
    if (const int limit = check_limits(request)) {
        return limit;
    }

    const ssize_t result = effect();
    if (result >= 0 && is_among(request, CHANGES)) {
        publish_changes();
    }
    return error != 0 ? error : result;
}

} // namespace

ssize_t serve(const Request &request, const std::function<ssize_t()> &effect)
{
    sleep(draw_delay(request));
    while (must_wait(request)) {
        server().fault_ended.wait();
    }

    const ssize_t result = execute(request, effect);
    if (is_among(request, NAME_CHANGES | bit(Call::Create)) || (result < 0 && result != -ENOENT)) {
        trace("volume: {} '{}' of inode {}: {}", CALL_NAMES[static_cast<int>(request.call)],
              request.name, request.inode->number, result);
    }
    sleep(draw_delay(request));
    return result;
}

// It is a refusal that never ends.
void protect(Inode &directory)
{
    server().faults.push_back(
        {{FaultKind::StoreRefuses, 0, NEVER}, CHANGES, EACCES, 1, directory.shared_from_this()});
}

} // namespace sim::volume

namespace sim
{

void begin_volume_fault(const model::Fault &fault)
{
    const volume::ActiveFault &active =
        volume::server().faults.emplace_back(volume::draw_fault(fault));

    trace("volume: error {} for the calls {:#x} at a rate of {}, below inode {}", active.error,
          active.calls, active.rate, active.directory != nullptr ? active.directory->number : 0);
}

// Of faults that are alike, the oldest ends first.
void end_volume_fault(const model::Fault &fault)
{
    auto &faults = volume::server().faults;

    faults.erase(std::ranges::find_if(faults, [&](const volume::ActiveFault &active) {
        return active.fault.kind == fault.kind && active.fault.duration == fault.duration;
    }));
    volume::server().fault_ended.wake_all();
}

} // namespace sim
