// The kinds of session, and the faults that aim at their peaks.
#include <fcntl.h>

#include <algorithm>

#include "reader_crowd.h"
#include "sessions.h"

namespace model
{
namespace
{

// The client ends a writer that is idle for 5 s.
constexpr Nanos IDLE = 5 * SECOND;
// Longer than a dead holder's minute, a lock call's timeout, and the retries of a failed unlock.
constexpr Nanos LOCK_RELEASE = 3 * MINUTE;
// An election, the detection of a silent worker, and the back-off of reconnects.
constexpr Nanos RECOVERY = 25 * SECOND;
// For the readers beside a call that may well take half a second, which would be 200,000 reads.
constexpr int64_t SOME_READS = 2000;

int other_node(const Step &step, int which = 0)
{
    return (step.node + 1 + static_cast<int>((step.target + which) % (NODES - 1))) % NODES;
}

int crowd_size(const Step &step)
{
    constexpr int SIZES[] = {0, 1, 3, 24, 24};

    return SIZES[step.variant / 2 % std::size(SIZES)];
}

// A time below the limit.
Nanos part_of(Nanos limit, const Step &step)
{
    return limit / 1000 * (step.target / 10 % 1000);
}

} // namespace

// Closes a file while others read it, and perhaps while its gathered writes are being sent.
void Sessions::close_busy(const Step &step)
{
    Handle handle = open(choose_file(step), step.node, O_WRONLY);

    append(handle, step);

    const int readers = handle.result < 0 ? 0 : crowd_size(step);
    const ReaderCrowd crowd(*this, step.node, handle.file.path, handle.file.bytes, readers,
                            bound() + SECOND, SOME_READS);
    reach_peak(step, readers > 0 ? 2 * MILLISECOND : part_of(100 * MILLISECOND, step));

    const Nanos begin = now();
    close_written(handle);
    check_duration("close", begin);
}

// Closes a file after a pause in which the client may have ended its writer.
void Sessions::close_idle(const Step &step)
{
    Handle handle = open(choose_file(step), step.node, step.variant % 3 == 0 ? O_RDWR : O_WRONLY);

    append(handle, step);
    if (step.variant / 4 % 3 != 0) {
        sync(handle);
    }
    reach_peak(step, IDLE + part_of(2 * IDLE, step));
    if (step.variant / 16 % 4 == 0) {
        append(handle, step);
    }
    close_written(handle);
}

// Another node goes on with a file that its writer's node is still reading.
void Sessions::hand_over(const Step &step)
{
    Handle first = open(choose_file(step), step.node, O_WRONLY);

    append(first, step);

    ReaderCrowd crowd(*this, step.node, first.file.path, first.file.bytes,
                      first.result < 0 ? 0 : crowd_size(step), bound() + SECOND, SOME_READS);
    const Nanos begin = now();
    close_written(first);
    reach_peak(step, 0);
    crowd.is_written_elsewhere = true;

    Handle next = open(first.file, other_node(step), O_WRONLY);
    append(next, step);
    close_written(next);
    check_duration("hand-over", begin);
}

// Syncs through another descriptor than the one that has written, as `sync FILE` does.
void Sessions::sync_elsewhere(const Step &step)
{
    constexpr int FLAGS[] = {O_RDONLY, O_RDONLY, O_WRONLY, O_RDWR};
    const bool is_new = step.subject % 2 == 0;
    const bool closes_first = step.variant / 8 % 3 != 0;
    Handle writer = open(is_new ? new_file(step) : choose_file(step), step.node,
                         O_WRONLY | (is_new ? O_CREAT : 0));

    append(writer, step);
    if (closes_first) {
        close_written(writer);
    }

    Handle syncer = open(writer.file, step.node, FLAGS[step.variant / 2 % std::size(FLAGS)]);
    // A new mount knows nothing of the writes of the one before.
    writer.file.is_given_up |= writer.result < 0 || !writer.program->is_alive();
    sync(syncer);
    close(syncer);
    if (!closes_first) {
        close_written(writer);
    }
    writer.file.is_final = true;
    reach_peak(step, SECOND);
}

// Writes and reads at the same instants, too often for the writer to count as idle. The step has a
// peak every few seconds.
void Sessions::stay_busy(const Step &step)
{
    constexpr uint32_t ROUNDS_PER_PEAK = 8;
    Handle writer = open(choose_file(step), step.node, O_RDWR);
    File &file = writer.file;
    const std::string prefix = file.bytes.substr(0, 4096);
    const int64_t start = std::ssize(file.bytes);
    int64_t offset = start;
    std::list<Handle> readers;
    std::vector<std::function<void()>> calls = {
        [&] { write(writer, offset, 1 + step.size % 8000); }};

    for (uint32_t i = 0; i <= step.subject % 6; i++) {
        calls.emplace_back([&, &reader = readers.emplace_back(open(file, step.node, O_RDONLY))] {
            std::string bytes;

            reader.result = reader.result < 0
                                ? reader.result
                                : reader.program->read(reader.fd, 0, std::ssize(prefix), bytes);
            if (reader.result == 0 && bytes != prefix && is_trusted(file) &&
                !run.faults.outage(reader.opened)) {
                fail("open-file.wrong-bytes", text("the start of ", file.path, " has changed"));
            }
        });
    }
    append(writer, step);
    for (uint32_t i = 0; i < (2 + step.variant % 5) * ROUNDS_PER_PEAK && writer.result >= 0; i++) {
        if (i % ROUNDS_PER_PEAK == 0) {
            reach_peak(step, 0);
        }
        offset =
            step.variant / 4 % 2 == 0 ? start + int64_t{i} * 7919 % 30000 : std::ssize(file.bytes);
        run.run_together(calls);
        if (step.variant / 8 % 4 == 0 && i % 4 == 3) {
            sync(writer);
        }
        run.world.sleep(SECOND / 2 + part_of(SECOND, step));
    }
    for (Handle &reader : readers) {
        close(reader);
    }
    close_written(writer);
}

// Two or three nodes overwrite different parts of one file, and none of the parts may get lost.
void Sessions::edit_together(const Step &step)
{
    File &file = choose_file(step);
    const int64_t part = std::ssize(file.bytes) / NODES;
    std::vector<std::function<void()>> editors;

    // Then the first editor has to copy the file from the origin.
    if (step.variant % 3 != 0) {
        run.command({"fs", "persist", "--timeout", "10s", "/data/" + file.path}, MINUTE, this);
        run.command({"fs", "free", "/data/" + file.path}, MINUTE, this);
    }

    const Nanos begin = now();
    const size_t faults_before = run.faults.count();
    const bool was_calm = run.faults.calm_since() < begin;
    Nanos last_write = begin;
    for (int i = 0; i < (step.variant / 4 % 2 == 0 ? NODES : 2); i++) {
        editors.emplace_back([&, i] {
            run.world.sleep(
                i * part_of(step.variant / 8 % 2 == 0 ? 2 * MILLISECOND : SECOND / 2, step));

            Handle handle = open(file, i == 0 ? step.node : other_node(step, i), O_WRONLY);
            if (i == 0) {
                reach_peak(step, 0);
            }
            write(handle, i * part, 1 + step.size % std::max<int64_t>(part, 1));
            last_write = now();
            close(handle);
        });
    }
    run.run_together(editors);
    check_written_through(file);

    // After a single fault that no editor has died of, no call has a silent writer to wait for.
    if (was_calm && run.faults.count() <= faults_before + 1 && is_trusted(file) &&
        !run.fills_cache() && !run.faults.outage(begin) && !run.faults.store_disturbed(begin) &&
        last_write > std::max(begin, run.faults.calm_since()) + RECOVERY + bound()) {
        fail("slow.write", text("an editor of ", file.path, " has waited from ", seconds(begin),
                                " to ", seconds(last_write)));
    }
}

void Sessions::check_links(Handle &handle, uint32_t links)
{
    Attributes attributes;

    handle.result =
        handle.result < 0 ? handle.result : handle.program->fstat(handle.fd, attributes);
    if (handle.result == 0 && attributes.links != links && is_trusted(handle.file)) {
        fail("open-file.wrong-link-count", text("the open file ", handle.file.path, " has ",
                                                attributes.links, " links instead of ", links));
    }
}

// An open file stays usable after its removal, and keeps its name after a removal that was refused.
void Sessions::remove_open(const Step &step)
{
    Handle handle = open(choose_file(step), step.node, O_RDWR);
    File &file = handle.file;
    const std::string other = file.path + ".new";
    const bool renames = step.variant / 2 % 3 == 0;
    Attributes attributes;

    append(handle, step);
    if (renames && handle.result >= 0) {
        handle.result = handle.program->write_file(other, O_CREAT, "other", false);
    }
    if (step.variant / 8 % 2 == 0) {
        sync(handle);
    }
    reach_peak(step, part_of(4 * SECOND, step));

    const int removal = handle.result < 0 ? DIED
                        : renames         ? handle.program->rename(other, file.path)
                                          : handle.program->unlink(file.path);
    if (removal == -ENOSPC && !succeeded(*handle.program, removal)) {
        run.await_calm(3 * SECOND);
        // A refusal by one leader says nothing about an earlier try at another.
        file.is_given_up |= handle.program->lstat(file.path, attributes) != 0 ||
                            attributes.size != std::ssize(file.bytes);
    } else if (handle.result >= 0) {
        handle.result = removal;
    }
    append(handle, step);
    check_links(handle, removal == 0 ? 0 : 1);

    std::string bytes;
    handle.result = handle.result < 0 ? handle.result : handle.program->read_all(handle.fd, bytes);
    if (handle.result == 0 && bytes != file.bytes && is_trusted(file) &&
        !run.faults.outage(handle.opened)) {
        fail("open-file.wrong-bytes",
             text("the open file ", file.path, " has other bytes after its removal"));
    }
    close(handle);
    if (removal != 0) {
        check_written_through(file);
    }
    file.is_given_up = true;
}

// Unlocks a written file that others are reading. The next holder writes it on another node.
void Sessions::unlock_busy(const Step &step)
{
    const bool is_whole = step.variant / 8 % 2 == 0;
    Handle holder = open(choose_file(step), step.node, O_RDWR);

    lock(holder, F_WRLCK, is_whole, true);
    append(holder, step);
    {
        const ReaderCrowd crowd(*this, step.node, holder.file.path, holder.file.bytes,
                                holder.result < 0 ? 0 : crowd_size(step), bound() + SECOND,
                                INT64_MAX);

        reach_peak(step, 2 * MILLISECOND);

        const Nanos begin = now();
        lock(holder, F_UNLCK, is_whole, true);
        check_duration("unlock", begin);
    }
    holder.file.is_given_up |= holder.result < 0;

    const Nanos begin = now();
    Handle next = open(holder.file, other_node(step), O_RDWR);
    lock(next, F_WRLCK, is_whole, true);
    append(next, step);
    close_written(next);
    check_duration("hand-over", begin);
    close(holder);
}

void Sessions::await_free_lock(File &file, int node, bool is_whole)
{
    const Nanos begin = now();
    Handle handle = open(file, node, O_RDWR);

    for (lock(handle, F_WRLCK, is_whole, false); handle.result == -EAGAIN && is_checked();
         lock(handle, F_WRLCK, is_whole, false)) {
        const Nanos limit = run.faults.count() > 0 ? LOCK_RELEASE : bound();

        if (now() > std::max(begin, run.faults.calm_since()) + limit) {
            fail("lock.stays-held",
                 text(file.path, " is still locked, although its only holder has closed it at ",
                      seconds(begin)));
        }
        handle.result = 0;
        run.world.sleep(SECOND);
    }
    close(handle);
}

// Whatever became of a lock call, the lock is free once its descriptor is closed.
void Sessions::lock_and_leave(const Step &step)
{
    const bool is_whole = step.variant % 3 != 0;
    // The masters end all locks of a node that has none to its knowledge. This one prevents that.
    Handle anchor = open(choose_file(step), step.node, O_RDWR);
    File &file = anchor.file;
    File same = file; // a failed lock call says nothing against the bytes
    Handle handle = open(same, step.node, O_RDWR);

    lock(anchor, F_WRLCK, !is_whole, true);
    reach_peak(step, 10 * MILLISECOND);
    lock(handle, F_WRLCK, is_whole, true);
    if (step.variant / 4 % 2 == 0) {
        lock(handle, F_UNLCK, is_whole, true);
    }
    close(handle);
    run.await_calm(same.is_given_up ? 5 * SECOND : 0);
    await_free_lock(file, other_node(step), is_whole);
    close(anchor);
}

const std::vector<Sessions::Action> &Sessions::actions()
{
    using enum FaultKind;
    using enum Victims;
    constexpr Nanos BRIEF = 100 * MILLISECOND;
    constexpr Aim WORKERS_HANG = {FreezeServer, AllNodes, 4 * SECOND, 30 * SECOND};
    constexpr Aim JOURNAL_FULL = {FullDisk, AllMasters, 7 * SECOND, 30 * SECOND};
    constexpr Aim CLIENT_DIES = {KillClient, Node, 0, 0, 5 * MILLISECOND};
    constexpr Aim ALL_POWER_FAILS = {PowerFailure, Everything, BRIEF, 5 * SECOND, BRIEF};
    constexpr Aim WORKERS_LOSE_POWER = {PowerFailure, AllNodes, BRIEF, 5 * SECOND, BRIEF};
    constexpr Aim TWO_HANG = {FreezeServer, LeaderAndWorker, 4 * SECOND, 16 * SECOND,
                              8 * MILLISECOND};
    constexpr Aim TWO_DIE = {KillServer, LeaderAndWorker, SECOND, 30 * SECOND, 4 * MILLISECOND};
    constexpr Aim NO_COMMITS = {HungDisk, Followers, 122 * SECOND, 200 * SECOND};
    constexpr Aim TICKETS_EXPIRE = {ClockJump, Everything, 2 * SECOND, 4 * SECOND};

    static const std::vector<Action> all = {
        {{"close-busy", 2, false, {WORKERS_HANG, WORKERS_HANG, TWO_HANG, CLIENT_DIES}},
         &Sessions::close_busy},
        {{"close-idle",
          3,
          true,
          {JOURNAL_FULL, JOURNAL_FULL, JOURNAL_FULL, JOURNAL_FULL, WORKERS_HANG, CLIENT_DIES}},
         &Sessions::close_idle},
        {{"hand-over", 1, false, {TWO_DIE, CLIENT_DIES}}, &Sessions::hand_over},
        {{"sync-elsewhere", 2, true, {ALL_POWER_FAILS, WORKERS_LOSE_POWER}},
         &Sessions::sync_elsewhere},
        {{"stay-busy", 2, true, {TICKETS_EXPIRE, TICKETS_EXPIRE, TWO_DIE}}, &Sessions::stay_busy},
        {{"edit-together", 4, true, {TWO_HANG, TWO_HANG, TWO_HANG, TWO_HANG, TWO_DIE}},
         &Sessions::edit_together},
        {{"remove-open", 2, false, {JOURNAL_FULL}}, &Sessions::remove_open},
        {{"unlock-busy", 1, true, {WORKERS_HANG, TWO_DIE, CLIENT_DIES}}, &Sessions::unlock_busy},
        {{"lock-and-leave", 2, false, {NO_COMMITS, NO_COMMITS, TWO_DIE, CLIENT_DIES}},
         &Sessions::lock_and_leave},
    };

    return all;
}

} // namespace model
