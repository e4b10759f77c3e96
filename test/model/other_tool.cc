// Another tool puts and deletes the objects whose names the mounts are changing. Its objects are
// kept unless a program removes or replaces them, its changes show in time, and the mounts' own
// files reach the bucket too.
#include <fcntl.h>

#include <algorithm>

#include "scenario.h"

namespace model
{
namespace
{

constexpr const char *DIRECTORIES[] = {"/", "/d0/", "/d1/"};
constexpr uint32_t NAMES = 3;
// Two refreshes of a directory, and time for a loaded machine.
constexpr Nanos REFRESH_BOUND = 90 * SECOND;

std::string leaf_of(const std::string &path)
{
    return path.substr(path.rfind('/') + 1);
}

class OtherTool : public Scenario
{
  public:
    using Scenario::Scenario;

    void step(const Step &step) override;
    void quiesce() override;
    void check_mount(int node) override;

    [[nodiscard]] bool has_other_tool() const override
    {
        return true;
    }

  private:
    // The bytes of one put, or of one file that a program has written.
    struct Edition {
        int64_t size = 0;
        bool is_foreign = false;
        Nanos time = 0;
        // Which directory a name is in depends on what the mount has seen, so only leaves count.
        std::set<std::string> leaves;
        bool may_be_destroyed = false;
        bool has_arrived = false;
    };

    void check_change(const BucketChange &change, const std::optional<Object> &previous) override;
    [[nodiscard]] std::string choose_path(uint32_t number) const;
    Edition *edition_in(const std::string &bytes);
    [[nodiscard]] bool may_overwrite(const Edition &foreign) const;
    WriteId put(const std::string &path, int64_t size);
    int destroy(const std::string &path, const std::function<int()> &call);
    int write(Caller &caller, const std::string &path, const Step &step);
    int rename(Caller &caller, const std::string &from, const std::string &to);
    int read(Caller &caller, const std::string &path, std::string &bytes);
    void publish(const std::string &path, const Step &step);
    int use_mount(Caller &caller, const Step &step);

    std::map<WriteId, Edition> editions_;
    std::string last_path_ = root + "/k0";
    bool removes_lost_files_ = false;
};

// Number 0 chooses the path of the step before, whose write-back is still to come.
std::string OtherTool::choose_path(uint32_t number) const
{
    return number == 0 ? last_path_
                       : text(root, DIRECTORIES[number / NAMES % std::size(DIRECTORIES)], "k",
                              number % NAMES);
}

// The edition that the bytes begin with, whole. Appends may follow it.
OtherTool::Edition *OtherTool::edition_in(const std::string &bytes)
{
    const auto edition = editions_.find(first_write(bytes));

    return edition != editions_.end() &&
                   bytes.starts_with(pattern(edition->first, 0, edition->second.size))
               ? &edition->second
               : nullptr;
}

WriteId OtherTool::put(const std::string &path, int64_t size)
{
    const WriteId id = run.new_write();

    editions_[id] = {size, true, now(), {leaf_of(path)}};
    run.world.bucket().put(path, pattern(id, 0, size));
    return id;
}

// A call that removes or replaces a name may destroy whatever the mount could have shown there.
int OtherTool::destroy(const std::string &path, const std::function<int()> &call)
{
    const auto doom = [&] {
        for (auto &[id, edition] : editions_) {
            edition.may_be_destroyed |= edition.leaves.contains(leaf_of(path));
        }
    };

    doom();
    const int result = call();
    doom();
    if (is_failure(result)) {
        lose_track(); // the call may take effect after any later put
    }
    return result;
}

int OtherTool::write(Caller &caller, const std::string &path, const Step &step)
{
    const WriteId id = run.new_write();
    const int64_t size = 16 + step.size;
    const std::string bytes = pattern(id, 0, size);

    editions_[id] = {size, false, now(), {}};
    const int result = destroy(path, [&] {
        return caller.write_file(path, O_CREAT | O_TRUNC, bytes, step.variant % 4 == 0);
    });
    editions_[id].leaves.insert(leaf_of(path));
    editions_[id].may_be_destroyed = result < 0;
    return result;
}

int OtherTool::rename(Caller &caller, const std::string &from, const std::string &to)
{
    const int result = destroy(to, [&] { return caller.rename(from, to); });

    for (auto &[id, edition] : editions_) {
        if (edition.leaves.contains(leaf_of(from))) {
            edition.leaves.insert(leaf_of(to));
        }
    }
    return result;
}

int OtherTool::read(Caller &caller, const std::string &path, std::string &bytes)
{
    const int result = caller.read_file(path, bytes);
    const auto first = editions_.find(first_write(bytes));

    if (result == 0 && first != editions_.end() && first->second.is_foreign &&
        edition_in(bytes) == nullptr && !run.faults.may_lose_unsynced(0)) {
        fail("other-tool.versions-mixed", text(path, " on node ", caller.node, " begins as write ",
                                               first->first, ", and does not have all its bytes"));
    }
    return result;
}

// With nothing left to write back, a put has to show within the period, also after a pause.
void OtherTool::publish(const std::string &path, const Step &step)
{
    const bool idles = step.variant % 2 == 0 && run.platform.run_time >= 2 * REFRESH_BOUND;
    const Nanos begin = now();

    if (run.command({"fs", "persist", "--timeout", "20s", "/data/" + root}, MINUTE, this).status !=
        0) {
        return;
    }

    const WriteId id = put(path, 16 + step.size);
    const Nanos due = now() + REFRESH_BOUND;
    run.world.sleep(idles ? REFRESH_BOUND : 0);
    for (int attempt = 0; is_checked() && run.faults.calm_since() < begin - MINUTE; attempt++) {
        const Nanos asked = now();
        std::string bytes;

        if (read(*caller(step.node), path, bytes) == 0 && first_write(bytes) == id) {
            return;
        }
        if (run.faults.calm_since() >= begin - MINUTE) {
            return;
        }
        if (idles && attempt == 0) {
            report("other-tool.old-after-pause",
                   text("the first read of ", path, " after a pause lacks the put of ",
                        seconds(REFRESH_BOUND), " s before"));
        } else if (asked > due + (idles ? REFRESH_BOUND : 0)) {
            fail_at_origin("other-tool.change-not-shown",
                           text(path, " on node ", step.node, " still lacks write ", id));
        }
        run.world.sleep(3 * SECOND);
    }
}

int OtherTool::use_mount(Caller &caller, const Step &step)
{
    const std::string &path = last_path_;
    std::vector<std::string> names;
    std::string bytes;

    if (step.operation == "write") {
        return write(caller, path, step);
    }
    if (step.operation == "append") {
        return caller.write_file(path, O_APPEND, pattern(run.new_write(), 0, 100), false);
    }
    if (step.operation == "unlink") {
        return destroy(path, [&] { return caller.unlink(path); });
    }
    if (step.operation == "rename") {
        const std::string from = path;

        last_path_ = step.variant % 2 == 0 ? choose_path(step.target) : from;
        return rename(caller, from, choose_path(step.target));
    }
    if (step.operation == "rename-directory") {
        return caller.rename(text(root, "/d", step.variant % 2),
                             text(root, "/d", 1 - step.variant % 2));
    }
    if (step.operation == "directory") {
        return step.variant % 4 < 3 ? caller.mkdir(text(root, "/d", step.target % 2))
                                    : caller.rmdir(text(root, "/d", step.target % 2));
    }
    if (step.operation == "chmod") {
        return caller.chmod(path, step.variant % 2 == 0 ? 0600 : 0644);
    }
    return step.operation == "list" ? caller.list(path.substr(0, path.rfind('/')), names)
                                    : read(caller, path, bytes);
}

void OtherTool::step(const Step &step)
{
    const Nanos begin = now();

    last_path_ = choose_path(step.subject);
    if (step.operation == "put") {
        put(last_path_, 16 + step.size);
    } else if (step.operation == "delete") {
        run.world.bucket().remove(last_path_);
    } else if (step.operation == "publish") {
        publish(last_path_, step);
    } else if (step.operation == "refresh") {
        run.command({"fs", "loadMetadata", "-R", "-F", "/data/" + root}, 20 * SECOND, this);
    } else {
        const auto program = caller(step.node);
        const int result = use_mount(*program, step);

        // The mount may be behind the bucket, so any name may be missing, taken, or stale.
        if (is_failure(result) && result != -ESTALE) {
            succeeded_unless_lost(*program, result, begin);
        }
    }
}

// Without conditions, write-back looks and then writes. Only a fault puts much time between the two.
bool OtherTool::may_overwrite(const Edition &foreign) const
{
    const bool may_have_come_between =
        now() < foreign.time + 2 * SECOND ||
        run.faults.store_disturbed(foreign.time, foreign.time + SECOND) ||
        run.faults.cluster_disturbed(foreign.time, foreign.time + SECOND);

    return conflict_policy() == "overwrite" || (!has_conditional_writes() && may_have_come_between);
}

void OtherTool::check_change(const BucketChange &change, const std::optional<Object> &previous)
{
    Edition *arrived = change.object ? edition_in(*change.object->bytes) : nullptr;
    Edition *left = previous ? edition_in(*previous->bytes) : nullptr;

    if (arrived != nullptr) {
        arrived->has_arrived = true;
        arrived->leaves.insert(leaf_of(change.key));
    }
    if (left == nullptr || left->may_be_destroyed) {
        return;
    }
    // What the tool itself takes from the bucket, a program's copy included, is given up.
    if (change.by_other_tool) {
        left->may_be_destroyed = true;
        return;
    }

    const bool has_copy = std::ranges::any_of(run.bucket, [&](const auto &object) {
        return (object.first.starts_with(root + "/") || is_reserved(object.first)) &&
               edition_in(*object.second.bytes) == left;
    });
    if (previous && left->is_foreign && !has_copy && !removes_lost_files_ &&
        !may_overwrite(*left)) {
        const std::string message =
            text(change.key, " had the only copy of the other tool's write ",
                 first_write(*previous->bytes), ", which no program has removed or replaced");

        fail_at_origin(
            change.object ? "other-tool.object-overwritten" : "other-tool.object-deleted", message);
    }
}

void OtherTool::quiesce()
{
    removes_lost_files_ = run.faults.may_lose_unsynced(0);
    remove_lost_files();
    if (!is_checked() || run.command({"fs", "persist", "--timeout",
                                      text(run.patience() / SECOND, "s"), "/data/" + root},
                                     run.patience() + MINUTE, this)
                                 .status != 0) {
        return; // the ending tries again, and reports that
    }
    for (const auto &[id, edition] : editions_) {
        if (!edition.has_arrived && !edition.may_be_destroyed &&
            !run.faults.may_lose_unsynced(edition.time)) {
            fail_at_origin(
                "other-tool.own-file-lost",
                text("write ", id, " of a program has never reached the bucket, under any name"));
        }
    }
}

// The ending compares each mount with the bucket, which is this scenario's only reference.
void OtherTool::check_mount(int node)
{
    std::vector<std::string> names;

    insist(node, [&](Caller &program) { return program.list(root, names); });
}

} // namespace

ScenarioKind other_tool_scenario()
{
    return {"other-tool",
            1,
            100,
            {{"put", 6, true},
             {"delete", 2},
             {"write", 4, true},
             {"append", 2},
             {"unlink", 2},
             {"rename", 3},
             {"rename-directory", 2},
             {"directory", 2},
             {"chmod", 1},
             {"list", 2},
             {"read", 3, true},
             {"refresh", 1},
             {"publish", 1}},
            create_scenario<OtherTool>};
}

} // namespace model
