// The origin refuses all changes in one directory, for good. A program changes something there and
// later takes that back. In between `fs persist` must not succeed, and afterwards it must.
#include <fcntl.h>

#include "protectable.h"
#include "scenario.h"

namespace model
{
namespace
{

constexpr const char *PROTECTED = "/protected";
constexpr const char *WRITABLE = "/writable";
constexpr const char *FILES[] = {"/file", "/directory/file"};
constexpr const char *MOVABLES[] = {"/file", "/directory"};
constexpr int64_t FILE_BYTES = 100;

using Calls = std::function<int(Caller &)>;

// An undo may be repeated, and may follow a change that has not taken effect.
struct RefusedChange {
    Calls make;
    Calls undo;
};

class RefusedChanges : public Scenario
{
  public:
    using Scenario::Scenario;

    void step(const Step &step) override;
    void quiesce() override
    {
    }
    void check_mount(int node) override;

  private:
    int populate(Caller &caller) override;
    void check_change(const BucketChange &change, const std::optional<Object> &previous) override;
    RefusedChange choose_rename(const Step &step);
    RefusedChange choose_change(const Step &step);
    bool persist(Nanos limit);
    void await_persist();

    std::map<std::string, std::string>
        files_; // their bytes, by the path that they always return to
    bool is_protected_ = false;
};

int RefusedChanges::populate(Caller &caller)
{
    auto *bucket = dynamic_cast<ProtectableBucket *>(&run.world.bucket());
    int result = 0;

    if (bucket == nullptr) {
        return 0;
    }
    for (const std::string &directory : {root + PROTECTED, root + WRITABLE}) {
        result = result < 0 ? result : caller.mkdir(directory);
        result = result < 0 ? result : caller.mkdir(directory + "/directory");
        for (const char *name : FILES) {
            const std::string &bytes = files_[directory + name] =
                pattern(run.new_write(), 0, FILE_BYTES);

            result =
                result < 0 ? result : caller.write_file(directory + name, O_CREAT, bytes, true);
        }
    }
    await_persist();
    bucket->protect(root + PROTECTED + "/");
    is_protected_ = true;
    return result;
}

// Into the protected directory, out of it, or within it.
RefusedChange RefusedChanges::choose_rename(const Step &step)
{
    const uint32_t direction = step.target % 3;
    const std::string from = text(root, direction == 0 ? WRITABLE : PROTECTED,
                                  MOVABLES[step.subject % std::size(MOVABLES)]);
    const std::string to = text(root, direction == 1 ? WRITABLE : PROTECTED, "/new");

    return {[=](Caller &program) { return program.rename(from, to); },
            [=](Caller &program) {
                const int result = program.rename(to, from);
                return result == -ENOENT ? 0 : result;
            }};
}

RefusedChange RefusedChanges::choose_change(const Step &step)
{
    const std::string path = root + PROTECTED + "/new";
    const Calls remove = [=](Caller &program) { return program.remove_tree(path); };

    if (step.operation == "rename") {
        return choose_rename(step);
    }
    if (step.operation == "chmod") {
        const std::string file = root + PROTECTED + FILES[step.subject % std::size(FILES)];

        return {[=](Caller &program) { return program.chmod(file, 0600); },
                [=](Caller &program) { return program.chmod(file, 0644); }};
    }
    if (step.operation == "mkdir") {
        return {[=](Caller &program) { return program.mkdir(path); }, remove};
    }
    if (step.operation == "symlink") {
        return {[=](Caller &program) { return program.symlink("file", path); }, remove};
    }

    const std::string bytes = pattern(run.new_write(), 0, FILE_BYTES);
    return {[=](Caller &program) { return program.write_file(path, O_CREAT, bytes, true); },
            remove};
}

bool RefusedChanges::persist(Nanos limit)
{
    return run.command({"fs", "persist", "--timeout", text(limit / SECOND, "s"), "/data/" + root},
                       limit + 20 * SECOND, this)
               .status == 0;
}

void RefusedChanges::await_persist()
{
    const Nanos begin = now();

    while (is_checked() && !persist(MINUTE)) {
        if (now() - std::max(begin, run.faults.calm_since()) > run.patience()) {
            fail("persist.waits-for-undone-change",
                 "fs persist fails, although the change that the origin refused was taken back");
        }
        run.world.sleep(5 * SECOND);
    }
}

void RefusedChanges::step(const Step &step)
{
    if (!is_protected_) {
        return;
    }

    const RefusedChange change = choose_change(step);
    const Nanos begin = now();
    const auto program = caller(step.node);
    const auto may_be_lost = [&] { return run.faults.may_lose_unsynced(begin); };

    if (!succeeded(*program, change.make(*program), begin)) {
        lose_track(); // the call may take effect after its undo
    } else if (step.variant % 2 == 0) {
        run.world.sleep(step.variant * MILLISECOND);
    } else if (persist(5 * SECOND) && !may_be_lost()) {
        fail("persist.refused-change-saved",
             "fs persist has succeeded after a change that the origin refuses");
    }

    insist(static_cast<int>(step.target / 3 % NODES), [&](Caller &other) {
        const int result = change.undo(other);
        return result < 0 ? result : other.sync_directory(root);
    });
    if (may_be_lost()) {
        lose_track();
    }
    await_persist();
}

void RefusedChanges::check_change(const BucketChange &change, const std::optional<Object> &previous)
{
    if (is_protected_ && previous && !change.object && files_.contains(change.key)) {
        fail_at_origin("origin.last-copy-deleted",
                       change.key + " was deleted, although the origin has refused its new name");
    }
}

void RefusedChanges::check_mount(int node)
{
    for (const auto &[path, expected] : files_) {
        std::string bytes;

        if (insist(node, [&](Caller &program) { return program.read_file(path, bytes); }) &&
            bytes != expected) {
            fail("read.wrong-bytes",
                 text(path, " on node ", node, " has changed, although nothing has written to it"));
        }
    }
}

} // namespace

ScenarioKind refused_changes_scenario()
{
    return {"refused",
            1,
            16,
            {{"rename", 4, true}, {"chmod", 1}, {"create", 1}, {"mkdir", 1}, {"symlink", 1}},
            create_scenario<RefusedChanges>,
            0,
            30};
}

} // namespace model
