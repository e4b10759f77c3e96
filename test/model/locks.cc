// All nodes update values under flock and under range locks. No two programs hold conflicting
// locks, and each holder reads what the last one wrote, without opening the file again.
#include <fcntl.h>
#include <sys/file.h>

#include "register.h"
#include "scenario.h"

namespace model
{
namespace
{

constexpr int RANGES = 3;
constexpr int64_t VALUE_SIZE = 64;

class Locks : public Scenario
{
  public:
    using Scenario::Scenario;

    void step(const Step &step) override;
    void quiesce() override;
    void check_mount(int node) override;

  private:
    struct Holder {
        const Caller *caller;
        bool is_exclusive;
        Nanos since;
    };

    struct Value {
        std::string path;
        int64_t offset = 0;
        bool uses_flock = false;
        Register history;
        std::list<Holder> holders;
    };

    int populate(Caller &caller) override;
    void check_change(const BucketChange &change, const std::optional<Object> &previous) override;
    static int lock(Caller &caller, int fd, const Value &value, int type, bool waits);
    void check_exclusion(const Value &value, const Holder &holder);
    void check_value(const Value &value, const std::string &bytes, Nanos time, int node);
    int take_turn(Caller &caller, int fd, Value &value, const Step &step);

    Value values_[1 + RANGES];
    std::set<std::string> lost_;
};

int Locks::populate(Caller &caller)
{
    std::map<std::string, std::string> files;

    for (Value &value : values_) {
        const WriteId first = run.new_write();

        value.uses_flock = &value == values_;
        value.path = root + (value.uses_flock ? "/whole" : "/ranges");
        value.offset = std::ssize(files[value.path]);
        value.history.writes[first] = {0, 0, VALUE_SIZE, true};
        files[value.path] += pattern(first, 0, VALUE_SIZE);
    }
    for (const auto &[path, bytes] : files) {
        if (const int result = caller.write_file(path, O_CREAT, bytes, true); result < 0) {
            return result;
        }
    }
    return 0;
}

int Locks::lock(Caller &caller, int fd, const Value &value, int type, bool waits)
{
    if (!value.uses_flock) {
        return caller.lock_range(fd, type, value.offset, VALUE_SIZE, waits);
    }
    return caller.flock(fd, (type == F_UNLCK   ? LOCK_UN
                             : type == F_WRLCK ? LOCK_EX
                                               : LOCK_SH) |
                                (waits ? 0 : LOCK_NB));
}

void Locks::check_exclusion(const Value &value, const Holder &holder)
{
    for (const Holder &other : value.holders) {
        if (!(holder.is_exclusive || other.is_exclusive) || !other.caller->is_alive()) {
            continue;
        }
        // A node that is silent for a minute loses its locks.
        if (!run.faults.outage(std::min(holder.since, other.since))) {
            fail("lock.held-twice",
                 text("nodes ", holder.caller->node, " and ", other.caller->node,
                      " both hold the lock at ", value.offset, " of ", value.path));
        }
    }
}

void Locks::check_value(const Value &value, const std::string &bytes, Nanos time, int node)
{
    const WriteId write = value.history.whole_write(bytes);
    const std::string what =
        text("the value at ", value.offset, " of ", value.path, " on node ", node);

    if (write == ZEROS) {
        if (!run.faults.may_lose_unsynced(0)) {
            fail("lock.wrong-bytes", what + " is no whole write");
        }
    } else if (const WriteId later = value.history.successor(write, time, run.faults);
               later != ZEROS) {
        fail("lock.update-lost",
             text(what, " is write ", write, ", although write ", later, " was unlocked before"));
    }
}

int Locks::take_turn(Caller &caller, int fd, Value &value, const Step &step)
{
    const Holder holder = {&caller, step.operation != "share", now()};
    int result =
        lock(caller, fd, value, holder.is_exclusive ? F_WRLCK : F_RDLCK, step.operation != "try");

    if (result < 0) {
        return result == -EAGAIN && step.operation == "try" ? 0 : result;
    }
    check_exclusion(value, holder);

    const auto held = value.holders.insert(value.holders.end(), holder);
    const Nanos locked = now();
    const bool syncs = step.variant % 4 == 0;
    Register::Write *write = nullptr;
    std::string bytes;
    result = caller.read(fd, value.offset, VALUE_SIZE, bytes);
    if (result == 0 && !run.faults.outage(holder.since)) {
        check_value(value, bytes, locked, caller.node);
    }
    run.world.sleep(step.target % 16 == 0 ? step.target * 30 * MICROSECOND
                                          : step.target % 2000 * MICROSECOND);
    if (result == 0 && holder.is_exclusive) {
        const WriteId id = run.new_write();

        write = &(value.history.writes[id] = {now(), NEVER, VALUE_SIZE, syncs});
        result = caller.write(fd, value.offset, pattern(id, 0, VALUE_SIZE), text("write ", id));
        result = result == 0 && syncs ? caller.fsync(fd) : result;
    }
    value.holders.erase(held);

    // The next holder may write before the unlock has returned here, so the write ends before it.
    const Nanos unlocked = now();
    result = result < 0 ? result : lock(caller, fd, value, F_UNLCK, true);
    if (result == 0 && write != nullptr && !run.faults.outage(holder.since)) {
        write->end = unlocked;
    }
    return result;
}

void Locks::step(const Step &step)
{
    Value &value = values_[step.subject % 2 == 0 ? 0 : 1 + step.subject % RANGES];
    const auto program = caller(step.node);
    const Nanos opened = now();
    const int fd = program->open(value.path, O_RDWR);
    int result = fd;

    for (uint32_t turn = 0; turn <= step.variant % 3 && result >= 0; turn++) {
        result = take_turn(*program, fd, value, step);
        run.world.sleep(step.variant * MICROSECOND);
    }
    if (result >= 0) {
        result = program->close(fd);
    } else if (fd >= 0) {
        program->discard(fd);
    }
    succeeded_unless_lost(*program, result, opened);
}

void Locks::check_change(const BucketChange &change, const std::optional<Object> &)
{
    for (const Value &value : values_) {
        if (change.key != value.path || run.faults.may_lose_unsynced(0)) {
            continue;
        }
        if (!change.object) {
            fail_at_origin("origin.named-object-deleted",
                           change.key + " was deleted, and no program has removed it");
        } else if (const std::string &bytes = *change.object->bytes;
                   std::ssize(bytes) < value.offset + VALUE_SIZE ||
                   value.history.whole_write(bytes.substr(value.offset, VALUE_SIZE)) == ZEROS) {
            fail("origin.wrong-bytes",
                 text("the object ", change.key, " has no whole write at ", value.offset));
        }
    }
}

void Locks::quiesce()
{
    lost_ = remove_lost_files();
}

// Taking the lock shows that no dead program has kept it.
void Locks::check_mount(int node)
{
    const Step look = {.operation = "share", .variant = 1};

    for (Value &value : values_) {
        const auto read = [&](Caller &program) {
            const int fd = program.open(value.path, O_RDONLY);
            const int result = fd < 0 ? fd : take_turn(program, fd, value, look);

            if (fd >= 0) {
                program.discard(fd);
            }
            return result;
        };

        if (!lost_.contains(value.path)) {
            insist(node, read);
        }
    }
}

} // namespace

ScenarioKind locks_scenario()
{
    return {"locks",
            NODES,
            30,
            {{"update", 4, true}, {"try", 1}, {"share", 2}},
            create_scenario<Locks>};
}

} // namespace model
