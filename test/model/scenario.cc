#include "scenario.h"

#include <sys/stat.h>

#include <algorithm>

namespace model
{
namespace
{

constexpr size_t STORY_LINES = 40;
// After an outage, a call may still wait for the files and locks that its victims have left.
constexpr Nanos AFTERMATH = 2 * MINUTE;

std::string verb_of(const Caller &caller)
{
    return caller.failed_call.substr(0, caller.failed_call.find(' '));
}

// The masters give up an upload that a directory holds for long, but its rename still takes effect.
// The file that returns in this way can break any check.
bool may_land_late(const Run &run)
{
    const auto stalls = [](const PlannedFault &planned) {
        const Fault &fault = planned.fault;
        return (fault.kind == FaultKind::StoreSlow || fault.kind == FaultKind::StoreAway) &&
               fault.duration > 30 * SECOND;
    };

    return run.plan.origin == Origin::Directory && run.faults.store_disturbed(0) &&
           std::ranges::any_of(run.plan.faults, stalls);
}

} // namespace

int take_image(Caller &caller, const std::string &path, bool with_bytes, Image &image)
{
    Found &found = image[path];
    std::vector<std::string> names;
    int result = caller.lstat(path, found.attributes);

    if (result < 0) {
        return result;
    }
    if (S_ISLNK(found.attributes.mode)) {
        return caller.readlink(path, found.bytes);
    }
    if (!S_ISDIR(found.attributes.mode)) {
        return with_bytes ? caller.read_file(path, found.bytes) : 0;
    }
    result = caller.list(path, names);
    for (const std::string &name : names) {
        result = result < 0 ? result : take_image(caller, text(path, "/", name), with_bytes, image);
    }
    return result;
}

uint32_t stored_mode(const Object &object)
{
    const auto mode = object.metadata.find("mode");

    return mode == object.metadata.end() ? 0 : strtoul(mode->second.c_str(), nullptr, 10);
}

bool keeps_mode(const Object &object, uint32_t mode)
{
    const uint32_t stored = stored_mode(object);

    return stored == mode ||
           (stored == 0 && (mode == (S_IFREG | 0666) || mode == (S_IFDIR | 0777)));
}

bool is_reserved(const std::string &key)
{
    return key.starts_with(".goosefs") || key.contains("/.goosefs");
}

Scenario::Scenario(Run &its_run, const Actor &actor)
    : run(its_run), root(actor.directory), write_type(actor.write_type)
{
}

void Scenario::set_up()
{
    const auto first = caller(0);
    int result = first->mkdir(root);

    if (result == 0 && write_type != "ASYNC_THROUGH") {
        result = first->setxattr(root, "user.goosefs.writetype", write_type);
    }
    result = result < 0 ? result : populate(*first);
    succeeded(*first, result < 0 ? result : first->sync_directory(root));
}

int Scenario::populate(Caller &)
{
    return 0;
}

bool Scenario::has_conditional_writes() const
{
    return run.plan.origin == Origin::S3 || run.plan.origin == Origin::S3WithOpaqueTags;
}

bool Scenario::has_other_tool() const
{
    return false;
}

bool Scenario::has_unconfirmed_bytes(const std::string &) const
{
    return run.faults.may_lose_unsynced(0) || run.faults.outage(0);
}

bool Scenario::may_have_restored_object() const
{
    return false;
}

void Scenario::observe(const std::string &line, const BucketChange &change,
                       const std::optional<Object> &previous)
{
    record(line + (change.delivery == Delivery::InTime ? "" : ", late"));
    has_met_late_request_ |= change.delivery != Delivery::InTime;
    bool was_moved = false;
    if (change.object) {
        auto &keys = keys_by_write_[first_write(*change.object->bytes)];

        was_moved = keys.size() > 1;
        keys.insert(change.key);
    }
    if (!has_other_tool() && change.key.contains(".conflict-")) {
        const std::string message = change.key + " appeared, although no other tool writes here";

        if (was_moved && run.plan.origin == Origin::Directory &&
            run.faults.may_have_lost_answers()) {
            fail("origin.false-conflict-with-own-copy", message);
        }
        fail_at_origin("origin.false-conflict", message);
    }
    if (is_checked()) {
        check_change(change, previous);
    }
}

void Scenario::record(const std::string &line)
{
    story_.push_back(run.record(text("[", root, "] ", line)));
    if (story_.size() > STORY_LINES) {
        story_.pop_front();
    }
}

std::string Scenario::story() const
{
    std::string lines = "\nBefore that:\n";

    for (const std::string &line : story_) {
        lines += "  " + line;
    }
    return lines;
}

Nanos Scenario::now() const
{
    return run.world.now();
}

std::string Scenario::conflict_policy() const
{
    const auto option = run.plan.mount_options.find(CONFLICT_POLICY);

    return option == run.plan.mount_options.end() ? "keep-both" : option->second;
}

std::shared_ptr<Caller> Scenario::caller(int node, uint32_t uid)
{
    for (const auto &idle : callers_) {
        if (idle.use_count() == 1 && idle->node == node && idle->uid == uid && idle->is_alive()) {
            return idle;
        }
    }

    auto started = std::make_shared<Caller>(*this, node, uid);
    callers_.push_back(started);
    return started;
}

void Scenario::report(const std::string &name, const std::string &message)
{
    if (!is_checked_) {
        return;
    }
    if (has_lost_track_ || may_have_restored_object()) {
        record(text("undecided: ", name, ": ", message));
        run.outcome.undecided++;
        is_checked_ = false;
        return;
    }
    if (run.faults.may_lose_unsynced(0) && !run.is_known_fault(name)) {
        record(text("suspected: ", name, ": ", message));
        suspected_name_ = name;
        suspected_message_ = message + story();
        is_checked_ = false;
        return;
    }
    run.report(name, message + story());
}

void Scenario::note_lost_file(const std::string &path)
{
    has_fallen_back_ |= path.contains(".conflict-");
}

bool Scenario::has_suspicion() const
{
    return !suspected_name_.empty();
}

void Scenario::settle_suspicion()
{
    if (has_fallen_back_) {
        record("undecided: a lost file has given way to its object");
        run.outcome.undecided++;
    } else {
        run.report(suspected_name_, suspected_message_);
    }
}

void Scenario::fail(const std::string &name, const std::string &message)
{
    if (may_land_late(run) && name != "name.change-waits-for-origin") {
        report("origin.stalled-upload-lands-late", text(name, ": ", message));
    } else {
        report(name, message);
    }
    is_checked_ = false;
}

void Scenario::fail_at_origin(const std::string &name, const std::string &message)
{
    // Only the simulator tells which requests were late.
    const bool is_late =
        run.platform.is_deterministic ? has_met_late_request_ : run.faults.may_have_lost_answers();

    fail(name + (is_late ? "-after-late-request" : ""), message);
}

void Scenario::report_gap(const std::string &name, const std::string &message)
{
    report(run.plan.origin == Origin::Directory ? "origin.rename-leaves-gap-in-directory" : name,
           message);
}

bool Scenario::is_checked() const
{
    return is_checked_ && !run.has_failed();
}

void Scenario::lose_track()
{
    has_lost_track_ = true;
}

bool Scenario::is_excused(const Caller &caller, int64_t result, Nanos opened) const
{
    constexpr std::string_view NEED_ORIGIN[] = {"open",      "read",  "write",
                                                "ftruncate", "fsync", "close"};
    constexpr std::string_view READ_OBJECT[] = {"read", "write", "ftruncate", "truncate"};
    const Nanos since = std::min(opened, caller.failed_call_begin);
    const FaultLog &faults = run.faults;

    if (result == DIED) {
        return true;
    }
    // A store that denies an object denies the read of it, and the copy with which an edit begins.
    if (result == -EACCES && std::ranges::contains(READ_OBJECT, verb_of(caller))) {
        return faults.store_disturbed(since);
    }
    if (!is_failure(result)) {
        return false;
    }
    if (faults.outage(since - AFTERMATH) || faults.may_lose_unsynced(since - AFTERMATH)) {
        return true;
    }
    // Room comes from uploads, and any fault can hold those up.
    if ((result == -ENOSPC || result == -EBUSY) && run.fills_cache() && faults.count() > 0) {
        return true;
    }
    return faults.store_disturbed(since) && std::ranges::contains(NEED_ORIGIN, verb_of(caller));
}

bool Scenario::succeeded(const Caller &caller, int64_t result, Nanos opened)
{
    // A rename that the origin has failed is repeated at most 5 minutes later.
    if (result == -EAGAIN && run.plan.origin == Origin::Directory &&
        run.faults.store_disturbed(caller.failed_call_begin - 5 * MINUTE)) {
        fail("name.change-waits-for-origin",
             text(caller.failed_call, " on node ", caller.node, " gave EAGAIN"));
    } else if (result < 0 && !is_excused(caller, result, opened)) {
        fail(text("error.", verb_of(caller), "-", result_name(result)),
             text(caller.failed_call, " on node ", caller.node, " gave ", result_name(result),
                  ", and no fault excuses that"));
    }
    return result >= 0;
}

bool Scenario::succeeded_unless_lost(const Caller &caller, int64_t result, Nanos opened)
{
    return !(is_failure(result) && run.faults.may_lose_unsynced(0)) &&
           succeeded(caller, result, opened);
}

bool Scenario::insist(int node, const std::function<int(Caller &)> &calls)
{
    for (Nanos pause = SECOND; is_checked(); pause = std::min(2 * pause, 20 * SECOND)) {
        const auto program = caller(node);

        if (succeeded(*program, calls(*program))) {
            return true;
        }
        run.world.sleep(pause);
        run.await_calm(0);
    }
    return false;
}

std::string Scenario::persistence_of(const std::string &path)
{
    const CommandResult result = run.command({"fs", "stat", "/data/" + path}, 20 * SECOND, this);

    for (const char *state : {"NOT_PERSISTED", "TO_BE_PERSISTED", "LOST", "PERSISTED"}) {
        if (result.status == 0 && result.output.contains(state)) {
            record(text(path, " is ", state));
            return state;
        }
    }
    return "";
}

void Scenario::await_fates(std::vector<std::string> paths,
                           const std::function<void(const std::string &)> &remove)
{
    const Nanos deadline = now() + run.patience();
    const auto is_decided = [&](const std::string &path) {
        const std::string state = persistence_of(path);

        if (state == "LOST") {
            note_lost_file(path);
            remove(path);
        } else if (state.empty() && has_other_tool()) {
            return true; // it has followed the bucket, or has got a conflict name
        } else if (state != "PERSISTED" && now() > deadline) {
            fail("status.neither-saved-nor-lost",
                 text(path, " stays ", state.empty() ? "unknown" : state));
        }
        return state == "LOST" || state == "PERSISTED";
    };

    while (is_checked()) {
        std::erase_if(paths, is_decided);
        if (paths.empty()) {
            return;
        }
        if (write_type == "MUST_CACHE") {
            run.command({"fs", "persist", "--timeout", "5s", "/data/" + root}, MINUTE, this);
        }
        run.world.sleep(10 * SECOND);
    }
}

std::set<std::string> Scenario::remove_lost_files()
{
    std::vector<std::string> files;
    std::set<std::string> lost;
    Image image;

    if (!run.faults.may_lose_unsynced(0)) {
        return lost;
    }
    insist(0, [&](Caller &program) {
        image.clear();
        const int result = take_image(program, root, false, image);
        return has_other_tool() && result == -ENOENT ? 0 : result;
    });
    for (const auto &[path, found] : image) {
        if (S_ISREG(found.attributes.mode)) {
            files.push_back(path);
        }
    }
    await_fates(files, [&](const std::string &path) {
        lost.insert(path);
        insist(0, [&](Caller &program) { return program.remove_tree(path); });
    });
    return lost;
}

ScenarioKind moves_scenario();
ScenarioKind refused_changes_scenario();

const std::vector<ScenarioKind> &scenario_kinds()
{
    static const std::vector<ScenarioKind> kinds = {
        tree_scenario(),
        copies_scenario(),
        locks_scenario(),
        shared_log_scenario(),
        replacement_scenario(),
        name_race_scenario(),
        checkpoints_scenario(),
        other_tool_scenario(),
        shuffle_scenario(),
        obstacles_scenario(),
        fresh_listings_scenario(),
        moves_scenario(),
        refused_changes_scenario(),
        sessions_scenario(),
    };

    return kinds;
}

const ScenarioKind *find_scenario(const std::string &name)
{
    const auto kind = std::ranges::find(scenario_kinds(), name, &ScenarioKind::name);

    return kind == scenario_kinds().end() ? nullptr : &*kind;
}

} // namespace model
