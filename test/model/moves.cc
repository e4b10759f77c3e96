// A few saved files and directories are only ever renamed and swapped, at the pace of write-back, so
// that renames at the origin nest and form circles. Each file stays in the bucket under some name.
#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <cstdio>
#include <utility>

#include "scenario.h"

namespace model
{
namespace
{

constexpr const char *DIRECTORIES[] = {"/a", "/b", "/a/a"};
constexpr const char *FILES[] = {"/c", "/d", "/a/b", "/a/c", "/b/a", "/a/a/a"};
constexpr const char *NAMES[] = {"/a", "/b", "/c", "/d", "/e"};
constexpr int64_t FILE_BYTES = 100;

bool is_below(const std::string &path, const std::string &top)
{
    return path == top || path.starts_with(top + "/");
}

std::string parent_of(const std::string &path)
{
    return path.substr(0, path.rfind('/'));
}

class Moves : public Scenario
{
  public:
    using Scenario::Scenario;

    void step(const Step &step) override;
    void quiesce() override
    {
    }
    void check_mount(int node) override;
    void observe_aside(const BucketChange &change, const std::optional<Object> &previous) override
    {
        check_change(change, previous);
    }

  private:
    int populate(Caller &caller) override;
    void check_change(const BucketChange &change, const std::optional<Object> &previous) override;
    [[nodiscard]] std::string choose(uint32_t number, bool only_directories) const;
    bool move(Caller &caller, const std::string &from, const std::string &to);
    void move_upwards(const Step &step);
    bool learn_names(int node, bool with_bytes, Image &image);

    std::map<std::string, bool> names_; // whether each path below the root is a directory
    std::set<std::string> contents_;
    std::set<uint64_t> inodes_;
    std::string last_ = root + "/a"; // the target of the latest rename
    bool are_names_known_ = false;
    int spare_names_ = 0;
};

int Moves::populate(Caller &caller)
{
    int result = 0;

    for (const char *name : DIRECTORIES) {
        result = result < 0 ? result : caller.mkdir(root + name);
    }
    for (const char *name : FILES) {
        const std::string &bytes = *contents_.insert(pattern(run.new_write(), 0, FILE_BYTES)).first;

        result = result < 0 ? result : caller.write_file(root + name, O_CREAT, bytes, true);
    }
    if (run.command({"fs", "persist", "--timeout", "60s", "/data/" + root}, 2 * MINUTE, this)
            .status != 0) {
        fail("persist.fails", "fs persist has failed without any fault");
    }

    Image image;
    learn_names(caller.node, false, image);
    return result;
}

// A fault may leave a rename in doubt, or take it back. No order of them loses a name.
bool Moves::learn_names(int node, bool with_bytes, Image &image)
{
    const bool has_looked = insist(node, [&](Caller &program) {
        image.clear();
        return take_image(program, root, with_bytes, image);
    });

    std::set<uint64_t> inodes;
    names_.clear();
    for (const auto &[path, found] : image) {
        if (path != root) {
            names_[path] = S_ISDIR(found.attributes.mode);
            inodes.insert(found.attributes.inode);
        }
    }
    // A file that write-back has taken for deleted returns with the next listing, as a new inode.
    if (has_looked && !inodes_.empty() && inodes != inodes_) {
        fail_at_origin("name.rename-loses-inode",
                       text("node ", node, " has ", inodes.size(), " inodes in ", root,
                            ", and not those from before the renames"));
    }
    inodes_ = inodes;
    return are_names_known_ = has_looked && is_checked();
}

std::string Moves::choose(uint32_t number, bool only_directories) const
{
    std::vector<std::string> paths(only_directories ? 1 : 0, root);

    for (const auto &[path, is_directory] : names_) {
        if (is_directory || !only_directories) {
            paths.push_back(path);
        }
    }
    return paths[number % paths.size()];
}

bool Moves::move(Caller &caller, const std::string &from, const std::string &to)
{
    const int result = caller.rename(from, to, RENAME_NOREPLACE);

    if (result < 0) {
        are_names_known_ = false;
        if (is_failure(result) || !run.faults.may_lose_unsynced(0)) {
            succeeded(caller, result);
        }
        if (is_failure(result)) {
            lose_track(); // the call may take effect in the middle of a later walk
        }
        return false;
    }
    for (const auto &[path, is_directory] : std::exchange(names_, {})) {
        names_[is_below(path, from) ? to + path.substr(from.size()) : path] = is_directory;
    }
    last_ = to;
    return true;
}

// Renames a file and then each directory above it, as soon as the origin shows the rename before.
// So write-back gets the next one while it may not have recorded the last.
void Moves::move_upwards(const Step &step)
{
    const auto program = caller(step.node);
    std::vector<std::string> files;

    for (const auto &[path, is_directory] : names_) {
        if (!is_directory && parent_of(path) != root) {
            files.push_back(path);
        }
    }
    for (std::string path = files.empty() ? root : files[step.target % files.size()]; path != root;
         path = parent_of(path)) {
        const std::string to = text(parent_of(path), "/new", ++spare_names_);
        const std::string key = names_.at(path) ? to + "/" : to;

        if (!move(*program, path, to)) {
            return;
        }
        for (const Nanos end = now() + 3 * SECOND; !run.bucket.contains(key) && now() < end;) {
            run.world.sleep(20 * MILLISECOND);
        }
    }
}

void Moves::step(const Step &step)
{
    Image image;

    if (!are_names_known_ && !learn_names(step.node, false, image)) {
        return;
    }

    if (step.operation == "move-upwards") {
        move_upwards(step);
        return;
    }

    // The same name again makes renames depend on each other.
    std::string from = step.subject == 0 ? last_ : choose(step.subject, false);
    from = names_.contains(from) ? from : choose(step.variant, false);

    const auto program = caller(step.node);
    const bool swaps = step.operation == "swap";
    const std::string to = swaps
                               ? choose(step.target, false)
                               : choose(step.target, true) + NAMES[step.variant % std::size(NAMES)];
    if (is_below(to, from) || is_below(from, to)) {
        return;
    }
    if (!names_.contains(to)) {
        move(*program, from, to);
        return;
    }

    const std::string spare = text(root, "/spare", ++spare_names_);
    if (move(*program, from, spare) && move(*program, to, from)) {
        move(*program, spare, to);
    }
}

void Moves::check_change(const BucketChange &change, const std::optional<Object> &previous)
{
    if (!previous || !contents_.contains(*previous->bytes)) {
        return;
    }
    if (std::ranges::none_of(run.bucket, [&](const auto &object) {
            return *object.second.bytes == *previous->bytes;
        })) {
        fail_at_origin("origin.last-copy-deleted",
                       change.key + " had the only copy of a file that was only renamed");
    }
}

void Moves::check_mount(int node)
{
    const std::map<std::string, bool> expected = names_;
    const bool must_match = are_names_known_ && !run.faults.may_lose_unsynced(0);
    std::set<std::string> missing = contents_;
    Image image;

    if (!learn_names(node, true, image)) {
        return;
    }
    for (const auto &[path, found] : image) {
        missing.erase(found.bytes);
    }
    if (!missing.empty()) {
        fail_at_origin("read.renamed-file-missing", text("no file on node ", node, " has write ",
                                                         first_write(*missing.begin())));
    } else if (must_match && names_ != expected) {
        fail_at_origin("name.changes-by-itself",
                       text("node ", node, " has other names than the renames have left"));
    }
}

} // namespace

ScenarioKind moves_scenario()
{
    return {"moves",
            1,
            160,
            {{"move", 2}, {"move-upwards", 2, true}, {"swap", 2}},
            create_scenario<Moves>,
            10,
            70};
}

} // namespace model
