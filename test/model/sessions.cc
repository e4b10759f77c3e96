// The calls of a session, what they do to the reference, and what they promise.
#include "sessions.h"

#include <fcntl.h>
#include <sys/file.h>

#include <algorithm>

namespace model
{
namespace
{

// Clients avoid a worker for so long after its fault, and retries of uploads are spaced out.
constexpr Nanos AFTERMATH = 2 * MINUTE;

} // namespace

bool Sessions::is_trusted(const File &file) const
{
    return !file.is_given_up &&
           (file.unsynced_since == NEVER || !run.faults.may_lose_unsynced(file.unsynced_since));
}

Sessions::File &Sessions::new_file(const Step &step)
{
    return files_.emplace_back(text(root, "/file-", step.id));
}

// Returns a closed file that is not empty, unless it had to be given up.
Sessions::File &Sessions::choose_file(const Step &step)
{
    if (!files_.empty() && step.subject % 3 != 0) {
        File &file =
            *std::next(files_.begin(), static_cast<ptrdiff_t>(step.subject % files_.size()));

        if (is_trusted(file) && !file.is_final &&
            std::ssize(file.bytes) < run.plan.cache_bytes / 32) {
            return file;
        }
    }

    Handle handle = open(new_file(step), step.node, O_WRONLY | O_CREAT);
    write(handle, 0, 4096 + step.size);
    if (step.subject % 2 == 0) {
        sync(handle);
    }
    close_written(handle);
    return handle.file;
}

Sessions::Handle Sessions::open(File &file, int node, int flags)
{
    Handle handle = {file, caller(node), now()};

    if ((flags & O_CREAT) != 0) {
        file.unsynced_since = now();
    }
    handle.result = handle.fd = file.is_given_up ? DIED : handle.program->open(file.path, flags);
    return handle;
}

void Sessions::write(Handle &handle, int64_t offset, int64_t length)
{
    File &file = handle.file;

    if (handle.result < 0) {
        return;
    }

    const WriteId id = run.new_write();
    const std::string bytes = pattern(id, offset, length);
    file.unsynced_since = std::min(file.unsynced_since, now());
    file.bytes.resize(std::max<size_t>(file.bytes.size(), offset + length));
    file.bytes.replace(offset, length, bytes);
    handle.result = handle.program->write(handle.fd, offset, bytes, text("write ", id));
}

// One write, or a run of small ones that the client gathers.
void Sessions::append(Handle &handle, const Step &step)
{
    const bool is_gathered = step.variant % 2 == 0;

    for (int i = 0; i < (is_gathered ? 6 : 1); i++) {
        write(handle, std::ssize(handle.file.bytes),
              1 + (is_gathered ? step.size % 2000 : step.size / 2));
    }
}

void Sessions::sync(Handle &handle)
{
    handle.result = handle.result < 0 ? handle.result : handle.program->fsync(handle.fd);
    if (handle.result == 0 && is_trusted(handle.file)) {
        handle.file.unsynced_since = NEVER;
    }
}

// Locks the whole file with flock, or else its first byte.
void Sessions::lock(Handle &handle, int type, bool is_whole, bool waits)
{
    const int operation = (type == F_UNLCK ? LOCK_UN : LOCK_EX) | (waits ? 0 : LOCK_NB);

    if (handle.result >= 0) {
        handle.result = is_whole ? handle.program->flock(handle.fd, operation)
                                 : handle.program->lock_range(handle.fd, type, 0, 1, waits);
    }
}

// Judges the first call that has failed.
void Sessions::close(Handle &handle)
{
    if (handle.result >= 0) {
        handle.result = handle.program->close(handle.fd);
    } else if (handle.fd >= 0) {
        handle.program->discard(handle.fd);
    }
    if (!is_trusted(handle.file) || !succeeded(*handle.program, handle.result, handle.opened)) {
        handle.file.is_given_up = true;
    }
}

void Sessions::close_written(Handle &handle)
{
    close(handle);
    check_written_through(handle.file);
}

// Follows the close of the file's last writer.
void Sessions::check_written_through(const File &file)
{
    const auto object = run.bucket.find(file.path);

    if (write_type == "CACHE_THROUGH" && is_trusted(file) &&
        (object == run.bucket.end() || *object->second.bytes != file.bytes)) {
        fail_at_origin("origin.write-through-returns-early",
                       text("close has returned in a CACHE_THROUGH directory, and the bucket lacks "
                            "that version of ",
                            file.path));
    }
}

int Sessions::check_bytes(Caller &program, const File &file)
{
    std::string bytes;
    const int result = program.read_file(file.path, bytes);

    if (!is_trusted(file)) {
        return 0;
    }
    if (result == 0 && bytes != file.bytes) {
        const int64_t wrong = std::ranges::mismatch(bytes, file.bytes).in1 - bytes.begin();

        fail(file.unsynced_since == NEVER ? "durable.synced-bytes-lost" : "read.wrong-bytes",
             text(file.path, " has ", bytes.size(), " bytes on node ", program.node,
                  ", which differ from the ", file.bytes.size(), " written ones at offset ",
                  wrong));
    }
    return result;
}

// How long a call may take in a sound cluster. The longest timer on its way has a second.
Nanos Sessions::bound() const
{
    return run.platform.is_deterministic ? 3 * SECOND : 30 * SECOND;
}

void Sessions::check_duration(const std::string &call, Nanos begin)
{
    if (now() - begin >= bound() && run.faults.calm_since() + AFTERMATH < begin &&
        !run.fills_cache()) {
        fail("slow." + call,
             text(call, " took ", seconds(now() - begin), " s, and no fault excuses that"));
    }
}

void Sessions::reach_peak(const Step &step, Nanos then_wait)
{
    record("peak");
    run.trigger(Trigger::StepPeaks, step.id);
    run.world.sleep(then_wait);
}

void Sessions::step(const Step &step)
{
    const auto action = std::ranges::find(actions(), step.operation,
                                          [](const Action &one) { return one.operation.name; });

    (this->*action->perform)(step);
    if (const File &file = files_.back(); is_trusted(file) && step.target % 2 == 0) {
        const auto program = caller(static_cast<int>(step.target / 2 % NODES));
        const Nanos begin = now();

        succeeded(*program, check_bytes(*program, file), begin);
    }
}

// The ending compares the bucket with the mount, and the tree checks the states in between.
void Sessions::check_change(const BucketChange &, const std::optional<Object> &)
{
}

void Sessions::quiesce()
{
    for (const File &file : files_) {
        if (!is_trusted(file)) {
            insist(0, [&](Caller &program) {
                const int result = program.remove_tree(file.path);

                return result < 0 ? result : program.remove_tree(file.path + ".new");
            });
        }
    }

    const std::set<std::string> lost = remove_lost_files();
    for (const File &file : files_) {
        if (is_trusted(file) && lost.contains(file.path)) {
            fail("durable.synced-file-lost",
                 file.path + " is lost, although no fault has struck before its sync");
        }
    }
}

void Sessions::check_mount(int node)
{
    for (const File &file : files_) {
        if (is_trusted(file)) {
            insist(node, [&](Caller &program) { return check_bytes(program, file); });
        }
    }
}

ScenarioKind sessions_scenario()
{
    ScenarioKind kind = {"sessions", 1, 32, {}, create_scenario<Sessions>};

    for (const Sessions::Action &action : Sessions::actions()) {
        kind.operations.push_back(action.operation);
    }
    return kind;
}

} // namespace model
