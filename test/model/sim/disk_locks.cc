#include "disk_locks.h"

#include <algorithm>
#include <utility>

namespace sim::disk
{

const Locks::Lock *Locks::find_conflict(const std::vector<Lock> &locks, const Lock &wanted)
{
    const auto conflict = std::ranges::find_if(locks, [&](const Lock &held) {
        return held.owner != wanted.owner && held.start < wanted.end && wanted.start < held.end &&
               (held.type == F_WRLCK || wanted.type == F_WRLCK);
    });
    return conflict != locks.end() ? &*conflict : nullptr;
}

void Locks::unlock(std::vector<Lock> &locks, const void *owner, int64_t start, int64_t end)
{
    for (const Lock &held : std::exchange(locks, {})) {
        if (held.owner != owner || held.end <= start || end <= held.start) {
            locks.push_back(held);
            continue;
        }
        if (held.start < start) {
            locks.push_back({owner, held.pid, held.type, held.start, start});
        }
        if (end < held.end) {
            locks.push_back({owner, held.pid, held.type, end, held.end});
        }
        waiters_.wake_all();
    }
}

int Locks::acquire(std::vector<Lock> &locks, const Lock &wanted, bool waits)
{
    while (wanted.type != F_UNLCK && find_conflict(locks, wanted) != nullptr) {
        if (!waits) {
            return -EAGAIN;
        }
        if (take_interruption()) {
            return -EINTR;
        }
        waiters_.wait();
    }

    unlock(locks, wanted.owner, wanted.start, wanted.end);
    if (wanted.type != F_UNLCK) {
        locks.push_back(wanted);
    }
    return 0;
}

int Locks::flock(const File &owner, int operation)
{
    const int kind = operation & ~LOCK_NB;
    if (kind != LOCK_SH && kind != LOCK_EX && kind != LOCK_UN) {
        return -EINVAL;
    }

    // A conversion gives up the old lock first, even if it then fails.
    const short type = kind == LOCK_SH ? F_RDLCK : kind == LOCK_EX ? F_WRLCK : F_UNLCK;
    unlock(whole_, &owner, 0, INT64_MAX);
    return acquire(whole_, {&owner, 0, type, 0, INT64_MAX}, (operation & LOCK_NB) == 0);
}

int Locks::fcntl(int command, struct flock &request)
{
    if (request.l_whence != SEEK_SET || request.l_len < 0) {
        unsupported("a record lock with a relative start or a negative length");
    }

    const Process *process = current_process();
    const Lock wanted{process, process->pid, request.l_type, request.l_start,
                      request.l_len == 0 ? INT64_MAX : request.l_start + request.l_len};
    if (command != F_GETLK) {
        return acquire(records_, wanted, command == F_SETLKW);
    }

    request.l_type = F_UNLCK;
    if (const Lock *held = find_conflict(records_, wanted)) {
        request.l_type = held->type;
        request.l_start = held->start;
        request.l_len = held->end == INT64_MAX ? 0 : held->end - held->start;
        request.l_pid = held->pid;
    }
    return 0;
}

void Locks::release(const File &file, const Process *process)
{
    unlock(whole_, &file, 0, INT64_MAX);
    unlock(records_, process, 0, INT64_MAX);
}

} // namespace sim::disk
