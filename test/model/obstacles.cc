// A program gives a name to a file or a directory, and another tool takes that name in the bucket
// before write-back does. Each step plays one such conflict in a directory of its own, and checks
// that it ends as the mount's conflict policy says.
#include <fcntl.h>

#include <algorithm>

#include "scenario.h"

namespace model
{
namespace
{

class Obstacles : public Scenario
{
  public:
    using Scenario::Scenario;

    void step(const Step &step) override;
    void quiesce() override;

    // The ending compares each mount with the bucket.
    void check_mount(int) override
    {
    }

    [[nodiscard]] bool has_other_tool() const override
    {
        return true;
    }

  private:
    struct Conflict {
        std::string directory;
        std::string own_key; // where write-back wants the program's file
        std::string foreign_key;
        std::string own_bytes;
        std::string foreign_bytes;
        Nanos begin = 0;
        bool is_link = false;
        bool is_resolved = false; // the program has taken its file away from there
    };

    void check_change(const BucketChange &, const std::optional<Object> &) override
    {
    }

    [[nodiscard]] std::vector<std::string> keys_below(const std::string &prefix) const;
    [[nodiscard]] bool has_bytes(const Conflict &conflict, const std::string &bytes) const;
    bool persist(const std::string &directory, Nanos limit);
    int take_name(Caller &caller, const Step &step, const Conflict &conflict);
    int resolve(Caller &caller, const Conflict &conflict);
    void check(const Conflict &conflict);

    std::vector<std::string> directories_;
    std::vector<Conflict> unsaved_;
};

std::vector<std::string> Obstacles::keys_below(const std::string &prefix) const
{
    std::vector<std::string> keys;

    for (auto at = run.bucket.lower_bound(prefix);
         at != run.bucket.end() && at->first.starts_with(prefix); ++at) {
        keys.push_back(at->first);
    }
    return keys;
}

bool Obstacles::has_bytes(const Conflict &conflict, const std::string &bytes) const
{
    return std::ranges::any_of(keys_below(conflict.directory + "/"), [&](const std::string &key) {
        return !key.starts_with(conflict.directory + "/old") && *run.bucket.at(key).bytes == bytes;
    });
}

bool Obstacles::persist(const std::string &directory, Nanos limit)
{
    return run.command(
                  {"fs", "persist", "--timeout", text(limit / SECOND, "s"), "/data/" + directory},
                  limit + MINUTE, this)
               .status == 0;
}

// The operations that end in "directory" have the file one level down. Returns 0 or an error.
int Obstacles::take_name(Caller &caller, const Step &step, const Conflict &conflict)
{
    const bool is_new = step.operation.starts_with("create");
    const std::string top = conflict.directory + (is_new ? "/new" : "/old");
    const std::string file =
        top + conflict.own_key.substr(conflict.directory.size() + std::size("/new") - 1);
    int result = caller.mkdir(conflict.directory);

    for (size_t end = top.size(); result == 0 && end < file.size(); end = file.find('/', end + 1)) {
        result = caller.mkdir(file.substr(0, end));
    }
    result =
        result < 0 ? result : caller.write_file(file, O_CREAT | O_EXCL, conflict.own_bytes, true);
    if (result < 0 || is_new) {
        return result;
    }
    persist(conflict.directory, 20 * SECOND);
    return conflict.is_link ? caller.link(top, conflict.directory + "/new")
                            : caller.rename(top, conflict.directory + "/new");
}

int Obstacles::resolve(Caller &caller, const Conflict &conflict)
{
    int result = caller.rename(conflict.own_key, conflict.directory + "/free");

    for (size_t end = conflict.own_key.rfind('/'); result == 0 && end > conflict.directory.size();
         end = conflict.own_key.rfind('/', end - 1)) {
        result = caller.rmdir(conflict.own_key.substr(0, end));
    }
    return result == -ENOTEMPTY ? 0 : result;
}

void Obstacles::check(const Conflict &conflict)
{
    const auto own = run.bucket.find(conflict.own_key);
    const bool overwrites = conflict_policy() == "overwrite" && !conflict.is_resolved;
    const bool is_disturbed =
        run.faults.cluster_disturbed(conflict.begin) || run.faults.store_disturbed(conflict.begin);

    if (run.faults.may_lose_unsynced(conflict.begin)) {
        return;
    }
    if (!has_bytes(conflict, conflict.own_bytes) ||
        (overwrites && (own == run.bucket.end() || *own->second.bytes != conflict.own_bytes))) {
        const std::string message =
            text("with the policy ", conflict_policy(), ", the bucket lacks ", conflict.own_key);

        if (conflict.is_link && conflict.foreign_key != conflict.own_key) {
            report("conflict.link-at-directory-given-up", message);
        } else {
            fail_at_origin("conflict.own-file-missing", message);
        }
    } else if (conflict_policy() != "overwrite" && !has_bytes(conflict, conflict.foreign_bytes) &&
               (!is_disturbed || (has_conditional_writes() && !conflict.is_resolved))) {
        fail_at_origin("conflict.other-object-lost",
                       text("with the policy ", conflict_policy(), ", the other tool's ",
                            conflict.foreign_key, " is gone"));
    }
}

void Obstacles::step(const Step &step)
{
    constexpr const char *OWN_KEYS[] = {"/new/file", "/new/sub/file"};
    constexpr const char *FOREIGN_KEYS[] = {"/new",       "/new",     "/new",           "/new/file",
                                            "/new/other", "/new/sub", "/new/file/other"};
    const std::string directory = text(root, "/", step.id);
    Conflict conflict = {
        directory,
        directory + (step.operation.ends_with("directory") ? OWN_KEYS[step.variant % 2] : "/new"),
        directory + FOREIGN_KEYS[step.target % std::size(FOREIGN_KEYS)],
        pattern(run.new_write(), 0, 16 + step.size % 4096 * 2),
        pattern(run.new_write(), 0, 17 + int64_t{step.subject} * 2),
        now(),
        step.operation == "link"};
    const auto program = caller(step.node);

    directories_.push_back(directory);
    if (!succeeded_unless_lost(*program, take_name(*program, step, conflict), conflict.begin) ||
        !keys_below(directory + "/new").empty()) {
        return;
    }
    run.world.bucket().put(conflict.foreign_key, conflict.foreign_bytes);

    // No policy replaces a directory's objects, so there `overwrite` waits for a rename as `fail` does.
    const bool may_wait =
        conflict_policy() == "fail" || (conflict_policy() == "overwrite" &&
                                        conflict.foreign_key.starts_with(conflict.own_key + "/"));
    conflict.is_resolved = may_wait && !persist(directory, 5 * SECOND);
    if (conflict.is_resolved &&
        !succeeded_unless_lost(*program, resolve(*program, conflict), conflict.begin)) {
        return;
    }
    if (persist(directory, 15 * SECOND)) {
        check(conflict);
    } else {
        unsaved_.push_back(conflict);
    }
}

void Obstacles::quiesce()
{
    for (const Conflict &conflict : unsaved_) {
        if (!is_checked() || run.faults.may_lose_unsynced(conflict.begin)) {
            continue;
        }
        if (persist(conflict.directory, run.patience())) {
            check(conflict);
        } else {
            fail_at_origin("conflict.never-ends",
                           text("with the policy ", conflict_policy(), ", ", conflict.own_key,
                                " is not saved beside ", conflict.foreign_key));
        }
    }

    // A conflict may leave a file and a directory of one name, which the mount cannot both show. So
    // the program removes what it sees, and the other tool the rest.
    for (const std::string &directory : directories_) {
        insist(0, [&](Caller &program) {
            const int result = program.remove_tree(directory);

            return result == -ENOENT || result == -ENOTEMPTY || result == -ESTALE ? 0 : result;
        });
    }
    persist(root, run.patience());
    for (const std::string &directory : directories_) {
        for (const std::string &key : keys_below(directory + "/")) {
            run.world.bucket().remove(key);
        }
    }
    run.command({"fs", "loadMetadata", "-R", "-F", "/data/" + root}, MINUTE, this);
}

} // namespace

ScenarioKind obstacles_scenario()
{
    return {"obstacles",
            1,
            12,
            {{"create", 1},
             {"create-directory", 1},
             {"rename", 2, true},
             {"rename-directory", 3, true},
             {"link", 1}},
            create_scenario<Obstacles>};
}

} // namespace model
