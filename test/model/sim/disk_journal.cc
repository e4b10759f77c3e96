#include "disk_journal.h"

#include <utility>

#include "disk_inode.h"

namespace sim::disk
{

// Linux's defaults for vm.dirty_expire_centisecs and vm.dirty_writeback_centisecs.
constexpr Nanos DIRTY_EXPIRY = 30 * SECOND;
constexpr Nanos WRITE_BACK_INTERVAL = 5 * SECOND;

Survival::Survival() : kind_(static_cast<Kind>(std::min<uint64_t>(random_below(6), 3)))
{
}

size_t Survival::choose(size_t count) const
{
    if (kind_ == Kind::Nothing) {
        return 0;
    }
    // A single lost page among many is harder for recovery to notice than widespread damage.
    if (kind_ == Kind::Everything || (kind_ == Kind::Most && chance(0.95))) {
        return count - 1;
    }
    return random_below(count);
}

Nanos flush_duration()
{
    return chance(0.002) ? random_between(20 * MILLISECOND, 100 * MILLISECOND)
                         : random_between(100 * MICROSECOND, 3 * MILLISECOND);
}

void Journal::record(std::function<void()> undo)
{
    operations_.push_back({next_stamp(), now(), std::move(undo)});
    schedule_write_back();
}

void Journal::note_dirty(Inode &inode)
{
    if (!dirty_.contains(inode.number)) {
        dirty_[inode.number] = {inode.weak_from_this(), now()};
        schedule_write_back();
    }
}

void Journal::sync(Inode &inode)
{
    sync_files({inode.weak_from_this()});
}

void Journal::sync_all()
{
    std::vector<std::weak_ptr<Inode>> files;
    for (const auto &[number, file] : dirty_) {
        files.push_back(file.inode);
    }
    sync_files(files);
}

// An event completes the sync, because the device goes on if the caller is killed or frozen.
void Journal::sync_files(const std::vector<std::weak_ptr<Inode>> &files)
{
    for (const auto &file : files) {
        if (const auto inode = file.lock()) {
            inode->begin_sync();
        }
    }

    const Nanos duration = std::max<Nanos>(hung_until - now(), 0) + flush_duration();
    at(now() + duration, [self = shared_from_this(), files, stamp = last_stamp_] {
        for (const auto &file : files) {
            if (const auto inode = file.lock(); inode != nullptr && inode->end_sync(stamp)) {
                self->dirty_.erase(inode->number);
            }
        }
        while (!self->operations_.empty() && self->operations_.front().stamp <= stamp) {
            self->operations_.pop_front();
        }
    });
    sleep(duration + 1);
}

void Journal::commit_all()
{
    operations_.clear();
}

void Journal::schedule_write_back()
{
    if (!std::exchange(is_write_back_scheduled_, true)) {
        at(now() + WRITE_BACK_INTERVAL, [self = shared_from_this()] { self->write_back(); });
    }
}

void Journal::write_back()
{
    const Nanos expired = now() - DIRTY_EXPIRY;

    while (!operations_.empty() && operations_.front().time <= expired) {
        operations_.pop_front();
    }
    std::erase_if(dirty_, [&](const auto &entry) {
        const auto inode = entry.second.inode.lock();
        if (inode == nullptr || entry.second.since > expired) {
            return inode == nullptr;
        }
        inode->begin_sync();
        return inode->end_sync(last_stamp_);
    });

    is_write_back_scheduled_ = false;
    if (!operations_.empty() || !dirty_.empty()) {
        schedule_write_back();
    }
}

void Journal::lose_power()
{
    const Survival survival;
    const size_t committed = survival.choose(operations_.size() + 1);

    trace("disk: power fails; {} of {} operations survive, {} files are dirty", committed,
          operations_.size(), dirty_.size());
    for (; operations_.size() > committed; operations_.pop_back()) {
        operations_.back().undo();
    }
    commit_all();

    for (const auto &[number, file] : dirty_) {
        if (const auto inode = file.inode.lock()) {
            inode->lose_power(survival);
        }
    }
    dirty_.clear();
}

} // namespace sim::disk
