// The checks of a tree's objects: at each change of the bucket, and when a command calls them saved.
#include <sys/stat.h>

#include <algorithm>

#include "tree.h"

namespace model
{
namespace
{

// The client closes a file that is idle for 5 s, and write-back then uploads it.
constexpr Nanos IDLE = 4 * SECOND;
// The leader knows of an upload this long after the bucket has it, if nothing fails.
constexpr Nanos CONFIRMATION = 2 * SECOND;
// Shorter contents of different files may be equal.
constexpr size_t DISTINCT_BYTES = 8;

bool is_below(const std::string &path, const std::string &top)
{
    return path == top || path.starts_with(top + "/");
}

std::string parent_of(const std::string &path)
{
    return path.substr(0, path.rfind('/'));
}

bool is_changed_since(const Inode &inode, const std::string &bytes)
{
    // An edit that has changed no byte, or whose effect is in doubt, still needs an upload.
    const auto saved = std::ranges::find_if(inode.versions, [&](const Version &version) {
        return version.is_finished && version.content.allows(bytes);
    });

    return S_ISREG(inode.mode) && (!inode.content.allows(bytes) || saved == inode.versions.end() ||
                                   saved + 1 != inode.versions.end());
}

} // namespace

Tree::Match Tree::judge(const Version &version, InodeId id) const
{
    const Inode &inode = reference_.inodes[id];
    const Nanos closed = std::min(version.closed, now());

    if (&version < inode.versions.data() + inode.persisted) {
        return Match::Superseded;
    }
    if (version.is_finished) {
        return Match::Finished;
    }
    const bool may_be_uploaded = version.is_append || closed - version.opened >= IDLE ||
                                 run.faults.cluster_disturbed(version.opened, closed);
    return may_be_uploaded ? Match::Unfinished : Match::Premature;
}

Tree::Stored Tree::identify(const std::string &key, const Object &object)
{
    const std::set<InodeId> live = reference_.origin_candidates(key, false);
    const std::set<InodeId> ever = reference_.origin_candidates(key, true);
    Stored stored;
    const auto add = [&](InodeId id, size_t index, Match match, bool follows_truncation) {
        match = live.contains(id) || is_reserved(key) ? match : Match::Superseded;
        stored.match = std::min(stored.match, match);
        if (match != Match::Superseded) {
            stored.inodes.insert(id);
            stored.oldest = std::min(stored.oldest, index);
            stored.newest = std::max(stored.newest, index);
            stored.follows_truncation &= follows_truncation;
        }
    };

    stored.time = now();
    for (InodeId id = 0; id < std::ssize(reference_.inodes); id++) {
        const Inode &inode = reference_.inodes[id];

        if (!ever.contains(id) && !is_reserved(key)) {
            continue;
        }
        age(id);
        if (S_ISLNK(inode.mode) && *object.bytes == inode.target) {
            add(id, 0, Match::Finished, false);
        }
        for (size_t i = 0; i < inode.versions.size(); i++) {
            if (inode.versions[i].content.allows(*object.bytes)) {
                add(id, i, judge(inode.versions[i], id), inode.versions[i].follows_truncation);
            }
        }
    }
    return stored;
}

bool Tree::goes_back(const std::string &key, const Stored &stored, const Stored &before) const
{
    if (stored.inodes.size() != 1 || before.inodes.size() != 1) {
        return false;
    }

    const InodeId id = *stored.inodes.begin();
    const InodeId former = *before.inodes.begin();
    if (id == former) {
        // The object of another link may be older, and may be renamed to this key.
        return stored.newest < before.oldest && !reference_.inodes[id].was_linked;
    }

    // If several directories have had this path, the order of their files is not defined.
    const std::set<InodeId> parents = reference_.origin_candidates(parent_of(key), true);
    const Slot slot = {*parents.begin(), key.substr(key.rfind('/') + 1)};
    int64_t last_of_new = 0;
    int64_t first_of_former = INT64_MAX;
    for (const Tenure &tenure : reference_.tenures) {
        if (tenure.slot == slot && tenure.inode == id) {
            last_of_new = tenure.from;
        } else if (tenure.slot == slot && tenure.inode == former) {
            first_of_former = std::min(first_of_former, tenure.from);
        }
    }
    return parents.size() == 1 && last_of_new < first_of_former;
}

void Tree::check_put(const std::string &key, const Object &object, const Stored &stored,
                     const std::optional<Stored> &before)
{
    const std::string what = text("the object ", key, " of ", object.bytes->size(), " bytes");
    // In a directory, a copy gets its full mode after its name, and a removed file that is still
    // open is closed to others before it moves. Neither gives anybody but the owner a new right.
    const auto is_allowed = [&](uint32_t mode) {
        const uint32_t kept = stored_mode(object);
        const bool is_stricter =
            (kept & S_IFMT) == (mode & S_IFMT) && (kept & ~mode & ~S_IRWXU) == 0;

        return keeps_mode(object, mode) || (run.plan.origin == Origin::Directory && is_stricter);
    };
    const auto has_had_mode = [&](InodeId id) {
        return std::ranges::any_of(reference_.inodes[id].modes, is_allowed);
    };

    if (stored.match == Match::None) {
        const InodeId named = find(key).inode;

        fail("origin.wrong-bytes",
             text(what, " is no version of a file that had this name",
                  named == NO_INODE
                      ? ""
                      : "; it has " + reference_.inodes[named].content.difference(*object.bytes)));
    } else if (stored.match == Match::Superseded) {
        fail_at_origin("origin.returns-after-persist",
                       what + " is from before the last fs persist");
    } else if (stored.match == Match::Premature) {
        fail("origin.unfinished-upload", what + " is from the middle of a program's writes");
    } else if (before && goes_back(key, stored, *before)) {
        fail_at_origin("origin.goes-back", what + " is older than the one that it replaces");
    } else if (std::ranges::none_of(stored.inodes, has_had_mode)) {
        fail("origin.wrong-mode",
             text(what, " has mode ", octal(stored_mode(object)), ", which its file never had"));
    } else if (stored.match == Match::Unfinished && stored.follows_truncation && before &&
               before->match == Match::Finished) {
        report("origin.unfinished-replaces-whole",
               what + " is of a file that was truncated and not closed since");
    }
}

// The object `before` was deleted or replaced.
void Tree::check_removal(const BucketChange &change, const Stored &before, const Object &previous)
{
    const InodeId named = find(change.key).inode;

    if (!change.object && named != NO_INODE && !reference_.is_directory(named) &&
        !vacated_at_.contains(change.key)) {
        const bool is_same_file =
            before.inodes.contains(named) && !changed_at_.contains(change.key);

        if (exchanged_.contains(change.key)) {
            report_gap("origin.exchange-leaves-gap",
                       change.key + " was deleted before the file that takes its name has arrived");
        } else if (std::ranges::any_of(before.inodes, [this](InodeId id) {
                       return reference_.inodes[id].was_removed_open;
                   })) {
            report_gap("origin.open-file-replaced-with-gap",
                       change.key + " was open when it was replaced, and has no object now");
        } else if (is_same_file) {
            fail_at_origin("origin.named-object-deleted",
                           change.key + " was deleted, although its file never left this name");
        } else {
            const auto was_linked = [this](InodeId id) { return reference_.inodes[id].was_linked; };

            report_gap(was_linked(named) || std::ranges::any_of(before.inodes, was_linked)
                           ? "origin.link-replaces-with-gap"
                           : "origin.file-replaces-with-gap",
                       change.key + " was deleted before the file that replaces it has arrived");
        }
    }
    if (before.inodes.size() != 1 || previous.bytes->size() < DISTINCT_BYTES ||
        before.is_confirmed != true) {
        return;
    }

    const InodeId id = *before.inodes.begin();
    const Inode &inode = reference_.inodes[id];
    if (reference_.links(id) == 0 || bucket_has(id, 0) || is_uncertain()) {
        return;
    }
    const std::string message = text(change.key, " had the bucket's only copy of inode ",
                                     inode.number, ", which still has a name");
    if (before.was_overtaken || is_changed_since(inode, *previous.bytes)) {
        report("origin.renamed-edit-leaves-bucket", message);
    } else if (inode.was_linked) {
        report("origin.linked-file-leaves-bucket", message);
    } else {
        fail_at_origin("origin.last-copy-deleted", message);
    }
}

void Tree::check_change(const BucketChange &change, const std::optional<Object> &previous)
{
    const std::string &key = change.key;

    for (std::string path = key; change.object && path != root; path = parent_of(path)) {
        ever_stored_.insert(path);
    }
    check_return(change, previous);
    if (key.ends_with('/')) {
        const std::set<InodeId> live = reference_.origin_candidates(parent_of(key), false);

        if (change.object && !is_reserved(key) && std::ranges::none_of(live, [this](InodeId id) {
                return reference_.is_directory(id);
            })) {
            fail_at_origin("origin.returns-after-persist",
                           key + " is no directory since the last fs persist");
        }
        return;
    }
    check_object(change, previous);
}

// A deleted object comes back, although no step has given its file that name again.
void Tree::check_return(const BucketChange &change, const std::optional<Object> &previous)
{
    const std::string path = change.key.ends_with('/') ? parent_of(change.key) : change.key;
    const auto deleted = deleted_.find(change.key);

    if (!change.object && previous) {
        deleted_[change.key] = {*previous, reference_.clock};
    } else if (change.object && deleted != deleted_.end() &&
               *deleted->second.first.bytes == *change.object->bytes &&
               run.faults.may_have_lost_answers() && changed_at_.contains(path) &&
               changed_at_[path] <= deleted->second.second && find(path).inode == NO_INODE) {
        fail_at_origin("origin.removed-name-returns", change.key + " is back after its deletion");
    }
}

void Tree::observe_aside(const BucketChange &change, const std::optional<Object> &previous)
{
    if (!change.key.ends_with('/')) {
        check_object(change, previous);
    }
}

void Tree::check_object(const BucketChange &change, const std::optional<Object> &previous)
{
    const std::string &key = change.key;
    const std::optional<Stored> before = previous ? std::optional(stored_[key]) : std::nullopt;
    stored_.erase(key);
    if (change.object) {
        Stored stored = identify(key, *change.object);
        const auto is_source = [&](const auto &other) {
            return other.second.inodes == stored.inodes && other.second.is_confirmed == true;
        };

        if (std::ranges::any_of(stored_, is_source)) {
            stored.is_confirmed = true;
        } else if (!stored.inodes.contains(find(key).inode)) {
            stored.is_confirmed =
                before && before->inodes == stored.inodes && before->is_confirmed == true;
            stored.was_overtaken =
                before && (before->was_overtaken || *previous->bytes != *change.object->bytes);
        }
        stored_[key] = stored;
        if (!is_reserved(key)) {
            check_put(key, *change.object, stored, before);
        }
    }
    if (before && is_checked()) {
        check_removal(change, *before, *previous);
    }
}

void Tree::note_vacated(const std::vector<Entry> &before)
{
    std::map<std::string, Entry> after;

    for (const Entry &entry : reference_.entries()) {
        after[entry.path] = entry;
    }
    for (const Entry &entry : before) {
        const Entry &successor = after[entry.path];
        const auto stored = stored_.find(entry.path);

        if (successor.inode == entry.inode && successor.slot == entry.slot) {
            continue;
        }
        changed_at_[entry.path] = reference_.clock;
        if (successor.slot != entry.slot || reference_.is_directory(successor.inode) ||
            reference_.is_directory(entry.inode)) {
            vacated_at_[entry.path] = reference_.clock;
        }
        if (stored != stored_.end() && !stored->second.is_confirmed) {
            const Nanos time = stored->second.time;

            stored->second.is_confirmed =
                time + CONFIRMATION < now() &&
                !run.faults.cluster_disturbed(time, time + CONFIRMATION) &&
                !run.faults.store_disturbed(time, time + CONFIRMATION);
        }
    }
}

// Some object has this version of the file, or a later one.
bool Tree::bucket_has(InodeId id, size_t version) const
{
    const Inode &inode = reference_.inodes[id];

    return std::ranges::any_of(stored_, [&](const auto &stored) {
        const std::string &bytes = *run.bucket.at(stored.first).bytes;

        if (version == 0 && stored.second.inodes.contains(id)) {
            return true;
        }
        return std::any_of(inode.versions.begin() + static_cast<std::ptrdiff_t>(version),
                           inode.versions.end(),
                           [&](const Version &later) { return later.content.allows(bytes); });
    });
}

void Tree::check_saved(const Promise &promise, const Entry &entry, bool is_unchanged)
{
    const Inode &inode = reference_.inodes[entry.inode];
    const auto since_promise = [&](const auto &times) {
        return times.contains(entry.path) && times.at(entry.path) > promise.clock;
    };
    const bool is_directory = S_ISDIR(inode.mode);
    const auto object = run.bucket.find(is_directory ? entry.path + "/" : entry.path);
    const std::string what = text("fs persist ", promise.path, " has returned, but ", entry.path);

    if (since_promise(changed_at_)) {
        const size_t version = promise.versions.at(entry.inode);

        if (S_ISREG(inode.mode) && !inode.was_linked && reference_.links(entry.inode) > 0 &&
            version + 1 == inode.versions.size() && !bucket_has(entry.inode, version)) {
            fail_at_origin("persist.renamed-file-missing",
                           what + ", which was renamed meanwhile, has no object");
        }
        return;
    }
    if (object == run.bucket.end()) {
        if (!is_directory || (is_unchanged && reference_.names_in(entry.inode).empty())) {
            fail_at_origin("persist.object-missing", what + " has no object");
        }
        return;
    }
    if (!is_directory && !identify(entry.path, object->second).inodes.contains(entry.inode)) {
        fail_at_origin("persist.object-old", what + " has an older object");
    } else if (is_unchanged && !keeps_mode(object->second, inode.mode)) {
        fail_at_origin("persist.mode-old",
                       text(what, " has an object of mode ", octal(stored_mode(object->second))));
    } else if (!is_directory) {
        stored_[entry.path].is_confirmed = true;
    }
}

void Tree::check_promise(const Promise &promise, bool is_unchanged)
{
    for (const Entry &entry : promise.entries) {
        Inode &inode = reference_.inodes[entry.inode];
        const size_t version = promise.versions.at(entry.inode);

        for (Tenure &tenure : reference_.tenures) {
            tenure.is_gone_at_origin |=
                tenure.slot.first == entry.inode && tenure.until <= promise.clock;
        }
        // Another link's object may lag, and may be renamed to here later.
        if (!inode.was_linked || promise.path == root) {
            inode.persisted = std::max(inode.persisted, version);
        }
        if (version + 1 == inode.versions.size() && inode.versions[version].is_finished) {
            inode.since_sync = inode.content;
            inode.first_unsynced = NEVER;
        }
    }
    for (const Entry &entry : promise.entries) {
        check_saved(promise, entry, is_unchanged);
    }
    for (const auto &[key, object] : run.bucket) {
        if (!key.starts_with(promise.path + "/") || is_reserved(key)) {
            continue;
        }
        if (key.ends_with('/') ? reference_.origin_candidates(parent_of(key), false).empty()
                               : identify(key, object).inodes.empty()) {
            fail_at_origin("persist.removed-object-stays",
                           text("fs persist ", promise.path,
                                " has returned, but the bucket still has an old ", key));
        }
    }
}

void Tree::run_persist(const std::string &path, bool in_background)
{
    Promise promise = {path,
                       reference_.clock,
                       reference_.pending.empty() ? now() : reference_.pending.front().begin,
                       {},
                       {}};
    const bool may_wait = in_background || !handles_.empty() || run.fills_cache();

    for (const Entry &entry : reference_.entries()) {
        if (is_below(entry.path, path)) {
            promise.entries.push_back(entry);
            promise.versions[entry.inode] = reference_.inodes[entry.inode].published;
        }
    }

    const auto wait = [this, promise, may_wait, in_background] {
        const Nanos limit = may_wait || run.faults.count() > 0 ? 40 * SECOND : 2 * MINUTE;
        const CommandResult result = run.command(
            {"fs", "persist", "--timeout", text(limit / SECOND, "s"), "/data/" + promise.path},
            limit + 20 * SECOND, this);

        if (result.status != 0 && !may_wait && run.faults.count() == 0) {
            fail("persist.fails", "fs persist has failed without any fault: " + result.output);
        } else if (result.status == 0 && is_checked() &&
                   !run.faults.may_lose_unsynced(promise.oldest_change)) {
            check_promise(promise, !in_background);
        }
        background_persists_ -= in_background ? 1 : 0;
    };
    if (in_background) {
        background_persists_++;
        run.world.spawn(wait);
    } else {
        wait();
    }
}

void Tree::persist(const Step &step)
{
    run_persist(step.variant % 2 == 0 ? root : choose(step.subject, 0).value_or(find(root)).path,
                false);
}

// Only the root is sure to be the same directory when the command looks at it.
void Tree::persist_in_background(const Step &)
{
    if (background_persists_ == 0) {
        run_persist(root, true);
    }
}

void Tree::status(const Step &step)
{
    const std::optional<Entry> file = choose(step.subject, S_IFREG);

    if (!file) {
        return;
    }

    const Nanos begin = now();
    const std::string state = persistence_of(file->path);
    const Inode &inode = reference_.inodes[file->inode];
    age(file->inode);
    if (inode.may_be_lost) {
        return;
    }
    if (state == "PERSISTED" && !bucket_has(file->inode, inode.published)) {
        mismatch("status.unsaved-file-saved",
                 text("fs stat calls ", file->path, " PERSISTED, but no object has its bytes"));
    } else if (state == "LOST" && !run.faults.cluster_disturbed(begin - MINUTE)) {
        mismatch("status.sound-file-lost", text("fs stat calls ", file->path, " LOST"));
    }
}

// Later reads then come from the origin, and later edits start from it.
void Tree::free_cache(const Step &step)
{
    if (step.variant % 2 == 0) {
        run.command({"fs", "free", "/data/" + root}, 20 * SECOND, this);
    } else {
        run.command({"fs", "loadMetadata", "-R", "-F", "/data/" + root}, 20 * SECOND, this);
    }
}

} // namespace model
