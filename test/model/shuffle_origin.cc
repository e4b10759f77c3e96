// The checks of a shuffle's objects.
#include <sys/stat.h>

#include <algorithm>

#include "shuffle.h"

namespace model
{
namespace
{

// Decision 038: for so long after a request without an answer, nothing is written to its old path.
constexpr Nanos HOLD = 30 * SECOND;

} // namespace

// The name of a violation and its cause, or empty strings. Later changes may show, or may not.
std::pair<std::string, std::string> Shuffle::difference(const Names &promised, Nanos since) const
{
    const auto is_settled = [&](const std::string &path) {
        return std::ranges::none_of(renamed_at_, [&](const auto &renamed) {
            return renamed.second > since && is_within(path, renamed.first);
        });
    };

    const bool may_have_refused_link =
        first_link_ != NEVER && !has_met_late_request_ &&
        std::ranges::contains(run.plan.faults, FaultKind::StoreRefuses,
                              [](const PlannedFault &planned) { return planned.fault.kind; });
    const auto name_of_old = [&](const char *usual) {
        return may_have_refused_link ? "origin.link-stays-old-after-refusal" : usual;
    };

    for (const auto &[path, file] : promised) {
        const auto object = run.bucket.find(S_ISDIR(file->mode) ? path + "/" : path);
        const bool is_unchanged = file->changed <= since;

        if (!is_settled(path) || (S_ISDIR(file->mode) && object == run.bucket.end())) {
            continue; // the ending knows which directories need a marker
        }
        if (object == run.bucket.end()) {
            return {"origin.object-missing", path + " has no object"};
        }

        const std::string &bytes = *object->second.bytes;
        if (first_write(bytes) != file->write ||
            bytes != pattern(file->write, 0, is_unchanged ? file->size : std::ssize(bytes))) {
            return {first_write(bytes) == file->write ? name_of_old("origin.object-differs")
                                                      : "origin.object-differs",
                    text(path, " is write ", file->write, ", and its object has ", bytes.size(),
                         " bytes of write ", first_write(bytes))};
        }
        if (is_unchanged && !keeps_mode(object->second, file->mode)) {
            return {name_of_old("origin.mode-differs"),
                    text(path, " has mode ", octal(file->mode), ", and its object ",
                         octal(stored_mode(object->second)))};
        }
    }
    for (const auto &[key, object] : run.bucket) {
        const std::string path = key.ends_with('/') ? parent_of(key) : key;
        const auto name = promised.find(path);

        if (path.starts_with(root + "/") && !is_reserved(key) && is_settled(path) &&
            (name == promised.end() || S_ISDIR(name->second->mode) != key.ends_with('/'))) {
            return {"origin.stray-object", key + " is in the bucket, and not on the mount"};
        }
    }
    return {};
}

void Shuffle::observe_aside(const BucketChange &change, const std::optional<Object> &previous)
{
    const std::optional<Object> &object = change.object ? change.object : previous;

    if (change.delivery != Delivery::InTime && object) {
        has_met_late_request_ |=
            object->bytes->empty() || writes_.contains(first_write(*object->bytes));
    }
}

bool Shuffle::persist(Nanos limit)
{
    const Names promised = names_;
    const Nanos begin = now();

    if (run.command({"fs", "persist", "--timeout", text(limit / SECOND, "s"), "/data/" + root},
                    limit + 20 * SECOND, this)
            .status != 0) {
        return false;
    }
    if (const auto [name, message] = difference(promised, begin);
        !name.empty() && !is_in_doubt_ && !run.faults.may_lose_unsynced(0)) {
        fail_at_origin(name, "After fs persist, " + message);
    }
    return true;
}

// A late request may bring back the past. It must not delete or copy an object that is newer than itself.
void Shuffle::check_change(const BucketChange &change, const std::optional<Object> &)
{
    const Nanos sent = now() - change.age;
    const auto victim = stored_at_.find(change.object ? change.source : change.key);
    // Only the leader that sent a delete or a rename holds its path. The copy for a link or a chmod holds none.
    const bool is_held = change.delivery == Delivery::Late && change.age < HOLD &&
                         !run.faults.cluster_disturbed(sent) && change.source != change.key &&
                         first_link_ > sent;

    if (is_held && victim != stored_at_.end() && victim->second > sent) {
        fail(change.object ? "origin.late-copy-takes-successor"
                           : "origin.late-delete-takes-successor",
             text(victim->first, " was written at ", seconds(victim->second),
                  ", although a request of ", seconds(sent), " for it had no answer"));
    }
    changes_++;
    if (change.object && change.delivery == Delivery::InTime && change.source != change.key) {
        stored_at_[change.key] = sent;
    } else if (!change.object || change.delivery != Delivery::InTime) {
        stored_at_.erase(change.key);
    }
}

void Shuffle::quiesce()
{
    const Nanos deadline = now() + run.patience();

    while (is_persisting_) {
        run.world.sleep(SECOND);
    }
    remove_lost_files();
    is_in_doubt_ |= run.faults.may_lose_unsynced(0);
    if (is_in_doubt_ || !is_checked()) {
        return;
    }
    if (run.plan.ends_with_persist) {
        persist(run.patience()); // if it fails, the ending tries again and reports that
        return;
    }
    while (!difference(names_, now()).first.empty() && now() < deadline) {
        run.world.sleep(SECOND);
    }
    if (const auto [name, message] = difference(names_, now()); !name.empty()) {
        fail_at_origin(name, "Long after the last change, " + message);
    }
}

// The ending compares the mount with the bucket. This finds a file that both have lost.
void Shuffle::check_mount(int node)
{
    Image image;
    const auto look = [&](Caller &program) {
        image.clear();
        return take_image(program, root, false, image);
    };

    if (is_in_doubt_ || !insist(node, look)) {
        return;
    }
    for (const auto &[path, file] : names_) {
        if (!image.contains(path)) {
            fail_at_origin("origin.file-leaves-mount", text(path, " is missing on node ", node));
        }
    }
}

} // namespace model
