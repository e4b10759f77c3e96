// The checks after the last fault: the mounts are right, write-back ends, the bucket equals the
// mounts and stays so, and the cluster's own reports agree.
#include <sys/stat.h>

#include <sstream>

#include "scenario.h"

namespace model
{
namespace
{

// Two refreshes of a directory in use, and time for a loaded machine.
constexpr Nanos REFRESH_BOUND = 90 * SECOND;

struct Difference {
    std::string name; // of the violation; empty if there is none
    std::string message;
};

Difference compare_entry(const Scenario &scenario, const Image &image, const std::string &path)
{
    const Found &found = image.at(path);
    const bool is_directory = S_ISDIR(found.attributes.mode);
    const auto object = scenario.run.bucket.find(is_directory ? path + "/" : path);

    if (object == scenario.run.bucket.end()) {
        const auto child = image.lower_bound(path + "/");

        if (is_directory && (scenario.has_other_tool() ||
                             (child != image.end() && child->first.starts_with(path + "/") &&
                              (found.attributes.mode & 0055) == 0055))) {
            return {};
        }
        return {is_directory ? "origin.directory-missing" : "origin.object-missing",
                path + " has no object"};
    }
    if (*object->second.bytes != found.bytes) {
        const bool is_unconfirmed = scenario.has_unconfirmed_bytes(path) &&
                                    object->second.bytes->size() == found.bytes.size();

        return {is_unconfirmed ? "read.unconfirmed-copies-differ" : "origin.object-differs",
                text(path, " has ", found.bytes.size(), " bytes, and its object has other ",
                     object->second.bytes->size())};
    }
    if (!scenario.has_other_tool() && !keeps_mode(object->second, found.attributes.mode)) {
        return {"origin.mode-differs",
                text(path, " has mode ", octal(found.attributes.mode), ", and its object ",
                     octal(stored_mode(object->second)))};
    }
    return {};
}

Difference compare_with_bucket(const Scenario &scenario, const Image &image)
{
    for (const auto &[path, found] : image) {
        if (Difference difference = compare_entry(scenario, image, path);
            !difference.name.empty()) {
            return difference;
        }
    }
    for (const auto &[key, object] : scenario.run.bucket) {
        const auto found = image.find(key.ends_with('/') ? key.substr(0, key.size() - 1) : key);

        if (key.starts_with(scenario.root + "/") && !is_reserved(key) &&
            (found == image.end() ||
             S_ISDIR(found->second.attributes.mode) != key.ends_with('/'))) {
            return {"origin.stray-object", key + " is in the bucket, and not on the mount"};
        }
    }
    return {};
}

// Where another tool writes, the mount follows the bucket, and its names may vanish under the walk.
Difference await_agreement(Scenario &scenario, int node, Nanos limit)
{
    const Nanos deadline = scenario.now() + limit;
    Image image;

    for (int round = 0;; round++) {
        int result = 0;
        const auto look = [&](Caller &caller) {
            image.clear();
            result = take_image(caller, scenario.root, true, image);
            return scenario.has_other_tool() && (result == -ENOENT || result == -ESTALE) ? 0
                                                                                         : result;
        };

        // The file of a dead writer gets its final length only after a minute.
        if ((round % 40 == 0 || scenario.has_other_tool()) && !scenario.insist(node, look)) {
            return {};
        }
        const Difference difference =
            result < 0
                ? Difference{"origin.object-missing", "a listed file gives " + result_name(result)}
                : compare_with_bucket(scenario, image);
        if (difference.name.empty() || scenario.now() >= deadline || !scenario.is_checked()) {
            return difference;
        }
        scenario.run.world.sleep(scenario.has_other_tool() ? 3 * SECOND : SECOND / 2);
    }
}

void check_agreement(Scenario &scenario, int node, Nanos limit, const std::string &when)
{
    const Difference difference = await_agreement(scenario, node, limit);

    if (difference.name.empty()) {
        return;
    }
    if (scenario.has_other_tool()) {
        scenario.fail_at_origin("other-tool.change-not-shown",
                                text(when, ", ", difference.message));
    } else if (difference.name.starts_with("read.")) {
        scenario.fail(difference.name, text(when, ", ", difference.message));
    } else {
        scenario.fail_at_origin(difference.name, text(when, ", ", difference.message));
    }
}

CommandResult persist(Run &run, const std::string &path, Scenario *scenario)
{
    return run.command({"fs", "persist", "--timeout", text(run.patience() / SECOND, "s"), path},
                       run.patience() + MINUTE, scenario);
}

void remove_listed_lost_files(Scenario &scenario)
{
    Run &run = scenario.run;
    std::istringstream listing(
        run.command({"fs", "ls", "-R", "/data/" + scenario.root}, MINUTE, nullptr).output);

    for (std::string line; std::getline(listing, line);) {
        if (line.contains(" LOST ")) {
            const std::string path = line.substr(line.find("/data/"));

            scenario.note_lost_file(path);
            run.command({"fs", "rm", path}, MINUTE, nullptr);
        }
    }
}

// A lost file holds up the later changes of all scenarios, and one that has stopped removes none.
void remove_lost_files_as_operator(Scenario &scenario)
{
    Run &run = scenario.run;

    for (int round = 0; round < 4 && run.faults.may_lose_unsynced(0); round++) {
        run.world.sleep(run.patience() / 8);
        remove_listed_lost_files(scenario);
    }
}

void settle_suspicion(Scenario &scenario)
{
    if (scenario.has_suspicion()) {
        remove_listed_lost_files(scenario);
        scenario.settle_suspicion();
    }
}

void save(Scenario &scenario)
{
    Run &run = scenario.run;
    const bool persists = run.plan.ends_with_persist || scenario.write_type == "MUST_CACHE" ||
                          scenario.has_other_tool();

    scenario.quiesce();
    if (scenario.is_checked()) {
        scenario.check_mount(static_cast<int>(run.plan.seed % NODES));
    }
    if (!scenario.is_checked() && !run.has_failed()) {
        remove_lost_files_as_operator(scenario);
    }
    if (scenario.is_checked() && persists) {
        const CommandResult result = persist(run, "/data/" + scenario.root, &scenario);

        if (result.status != 0) {
            scenario.fail_at_origin("persist.never-succeeds",
                                    "fs persist fails after all faults have ended: " +
                                        result.output);
        }
    }
    if (scenario.is_checked()) {
        check_agreement(scenario, 0,
                        scenario.has_other_tool() ? REFRESH_BOUND
                        : persists                ? 0
                                                  : run.patience(),
                        persists ? "After fs persist" : "Long after the last change");
    }
}

void check_all_mounts(Scenario &scenario)
{
    for (int node = 0; node < NODES && scenario.is_checked(); node++) {
        scenario.check_mount(node);
        check_agreement(scenario, node, scenario.has_other_tool() ? REFRESH_BOUND : 0,
                        text("At the end, on node ", node));
    }
}

void for_each_scenario(Run &run, void (*check)(Scenario &))
{
    std::vector<std::function<void()>> tasks;

    for (const auto &[directory, scenario] : run.scenarios) {
        tasks.emplace_back([check, &scenario] { check(*scenario); });
    }
    run.run_together(tasks);
}

// A removed file that a vanished client had open stays for a week. In a directory, the file of a
// writer that was killed, or could not unlink it, stays for an hour.
bool may_stay(const Run &run, const std::string &key)
{
    return key == ".goosefs-new-directory" ||
           (key.contains(".goosefs.open-") && run.faults.has_lost_mount()) ||
           (key.starts_with(".goosefs-new-") && run.plan.origin == Origin::Directory &&
            run.faults.count() > 0);
}

std::string find_temporary_object(const Run &run)
{
    for (const auto &[key, object] : run.bucket) {
        if (is_reserved(key) && !may_stay(run, key)) {
            return key;
        }
    }
    return "";
}

void check_temporary_objects(Run &run)
{
    // Spilled segments stay for minutes after their upload, which only the simulator can wait for.
    const Nanos deadline =
        run.world.now() +
        (run.platform.is_deterministic ? run.patience() + 10 * MINUTE : 20 * SECOND);

    while (!find_temporary_object(run).empty() && run.world.now() < deadline) {
        run.world.sleep(SECOND);
    }

    const std::string key = find_temporary_object(run);
    if (key.contains(".goosefs-spill/")) {
        if (run.platform.is_deterministic && run.faults.can_lose_machine() &&
            !run.faults.may_have_lost_answers()) {
            run.report("origin.spill-stays", key + " stays in the bucket");
        }
    } else if (key.starts_with(".goosefs-moved-") && run.faults.may_have_lost_answers()) {
        run.report("origin.aside-stays-after-late-request", key + " stays in the bucket");
    } else if (!key.empty()) {
        const bool is_probe = key.contains(".goosefs-new-") && run.plan.origin != Origin::Directory;

        run.report(is_probe ? "origin.probe-stays" : "origin.temporary-object-stays",
                   key + " stays in the bucket");
    }
}

// These ask about the whole dataset, so they hold only if every scenario has reached its end.
void check_reports(Run &run)
{
    CommandResult result = persist(run, "/", nullptr);

    if (result.status != 0) {
        run.report("persist.never-succeeds",
                   "fs persist / fails although everything is saved: " + result.output);
    }
    check_temporary_objects(run);

    result = run.command({"fs", "ls", "-R", "/data"}, 2 * MINUTE, nullptr);
    if (result.status != 0 || result.output.contains("LOST") ||
        result.output.contains("_PERSISTED")) {
        run.report("status.saved-file-unsaved", "fs ls -R after fs persist:\n" + result.output);
    }
    // The doctor has other findings after faults, such as orphans, so its status proves nothing.
    result = run.command({"fsadmin", "doctor"}, 2 * MINUTE, nullptr);
    if (result.status < 0 || result.output.contains("LOST") || result.output.contains("are lost") ||
        result.output.contains("is lost")) {
        run.report("status.doctor-reports-loss", "the doctor after fs persist:\n" + result.output);
    }
}

} // namespace

void check_ending(Run &run)
{
    for_each_scenario(run, save);

    bool are_all_checked = true;
    for (const auto &[directory, scenario] : run.scenarios) {
        are_all_checked &= scenario->is_checked();
    }
    if (are_all_checked) {
        check_reports(run);
    }

    // Late requests and the leader's timers get their chance, while each change is still checked.
    const Nanos quiet =
        run.faults.count() > 0 ? run.platform.run_time / 4 : run.platform.run_time / 16;
    const Nanos begin = run.world.now();
    run.world.sleep(quiet);
    if (are_all_checked && run.last_bucket_change > begin + 3 * quiet / 4 && quiet >= MINUTE) {
        run.report("origin.never-rests",
                   "the bucket still changes long after everything was saved");
    }

    // Without its cache, and with a fresh listing, the cluster shows what it believes the origin has.
    run.command({"fs", "free", "/data"}, MINUTE, nullptr);
    run.command({"fs", "loadMetadata", "-R", "-F", "/data"}, MINUTE, nullptr);
    for_each_scenario(run, check_all_mounts);
    for_each_scenario(run, settle_suspicion);
}

} // namespace model
