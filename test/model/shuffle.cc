// The steps of a shuffle.
#include "shuffle.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <utility>

namespace model
{
namespace
{

constexpr const char *LEAVES[] = {"/a", "/b", "/c"};
constexpr int DEPTH_MAX = 3;

} // namespace

bool Shuffle::is_within(const std::string &path, const std::string &top)
{
    return path == top || path.starts_with(top + "/");
}

std::string Shuffle::parent_of(const std::string &path)
{
    return path.substr(0, path.rfind('/'));
}

bool Shuffle::is_directory(const std::string &path) const
{
    return path == root || (names_.contains(path) && S_ISDIR(names_.at(path)->mode));
}

// Low numbers stay near the last change, whose write-back is still to come. Empty if there is none.
std::string Shuffle::choose_name(uint32_t number, bool must_be_file) const
{
    const std::string near = number == 0 ? newest_ : number < 250 ? parent_of(newest_) : "";
    std::vector<std::string> paths;

    for (const auto &[path, file] : names_) {
        if (!must_be_file || S_ISREG(file->mode)) {
            paths.push_back(path);
        }
    }
    if (std::ranges::contains(paths, near)) {
        return near;
    }
    return paths.empty() ? "" : paths[number % paths.size()];
}

// A name that neither contains `outside` nor lies below it. Often it is the one that was just left.
std::string Shuffle::choose_place(uint32_t number, const std::string &outside,
                                  bool must_be_free) const
{
    std::vector<std::string> paths;
    const auto add_names_in = [&](const std::string &directory) {
        for (const char *leaf : LEAVES) {
            const std::string path = directory + leaf;

            if (!is_within(path, outside) && !is_within(outside, path) &&
                !(must_be_free && names_.contains(path))) {
                paths.push_back(path);
            }
        }
    };

    add_names_in(root);
    for (const auto &[path, file] : names_) {
        if (S_ISDIR(file->mode) && std::ranges::count(path, '/') < DEPTH_MAX) {
            add_names_in(path);
        }
    }
    if (number % 2 == 0 && std::ranges::contains(paths, vacated_)) {
        return vacated_;
    }
    return paths.empty() ? "" : paths[number / 2 % paths.size()];
}

// A persist that runs beside the call promises nothing for these paths, or for what is below them.
int Shuffle::change(const std::vector<std::string> &paths, const std::function<int()> &call)
{
    for (const std::string &path : paths) {
        renamed_at_[path] = NEVER;
    }
    const int result = call();
    for (const std::string &path : paths) {
        renamed_at_[path] = now();
    }
    return result;
}

Shuffle::Names Shuffle::take_out(const std::string &top, const std::string &new_top)
{
    Names taken;

    for (const auto &[path, file] : names_) {
        if (is_within(path, top)) {
            taken[new_top + path.substr(top.size())] = file;
        }
    }
    std::erase_if(names_, [&](const auto &name) { return is_within(name.first, top); });
    return taken;
}

int Shuffle::create(Caller &caller, const std::string &path, int64_t size)
{
    const File file = {S_IFREG | 0644, run.new_write(), 16 + size % 8192, 0};

    newest_ = path;
    writes_.insert(file.write);
    return change({path}, [&] {
        names_[path] = std::make_shared<File>(file);
        return caller.write_file(path, O_CREAT | O_EXCL, pattern(file.write, 0, file.size), true);
    });
}

int Shuffle::make_directory(Caller &caller, const std::string &path)
{
    newest_ = path;
    names_[path] = std::make_shared<File>(S_IFDIR | 0755);
    return change({path}, [&] { return caller.mkdir(path); });
}

int Shuffle::remove(Caller &caller, const std::string &path)
{
    vacated_ = path;
    take_out(path, "");
    return change({path}, [&] { return caller.remove_tree(path); });
}

// A target that a rename cannot replace is removed first.
int Shuffle::rename(Caller &caller, const std::string &from, const std::string &to, unsigned flags)
{
    if (flags == 0 && names_.contains(to) &&
        (is_directory(from) || is_directory(to) || names_.at(from) == names_.at(to))) {
        if (const int result = remove(caller, to); result < 0) {
            return result;
        }
    }

    Names moved = take_out(from, to);
    Names replaced = take_out(to, from);

    names_.merge(moved);
    if (flags == RENAME_EXCHANGE) {
        names_.merge(replaced);
    }
    // What matters next is often a file inside the directory that has moved.
    newest_ = is_within(newest_, from) ? to + newest_.substr(from.size()) : to;
    vacated_ = from;
    return change({from, to}, [&] { return caller.rename(from, to, flags); });
}

// Returns just after write-back has changed the bucket, so the masters may not have recorded that.
void Shuffle::await_write_back()
{
    const Nanos deadline = now() + 3 * SECOND;

    for (const int seen = changes_; seen == changes_ && now() < deadline;) {
        run.world.sleep(10 * MILLISECOND);
    }
}

// The name that a rename has left goes to the directory that it has moved into, or else to a
// neighbor. In the first case, each of the two renames has to wait for the other.
int Shuffle::rotate(Caller &caller, const std::string &from, const std::string &to,
                    const Step &step)
{
    if (const int result = rename(caller, from, to, 0); result < 0) {
        return result;
    }
    if (step.variant % 3 != 0) {
        await_write_back();
    }

    const std::string next =
        is_within(from, parent_of(to)) ? choose_name(step.variant, false) : parent_of(to);
    return is_within(from, next) ? 0 : rename(caller, next, from, 0);
}

int Shuffle::link(Caller &caller, const std::string &from, const std::string &to)
{
    first_link_ = std::min(first_link_, now());
    newest_ = to;
    names_[to] = linked_ = names_.at(from);
    return change({to}, [&] { return caller.link(from, to); });
}

// Changes the mode, or appends and keeps the file open for a while.
int Shuffle::edit(Caller &caller, const std::string &path, const Step &step)
{
    constexpr uint32_t MODES[] = {0700, 0711, 0750, 0755};
    const std::shared_ptr<File> file = names_.at(path);
    int result = 0;

    file->changed = NEVER;
    if (step.operation == "chmod") {
        file->mode = (file->mode & S_IFMT) | MODES[step.target % std::size(MODES)];
        result = caller.chmod(path, file->mode & 07777);
    } else if (const int fd = caller.open(path, O_WRONLY | O_APPEND); fd < 0) {
        result = fd;
    } else {
        result = caller.write(fd, -1, pattern(file->write, file->size, 64), "more");
        result = result < 0 ? result : caller.fsync(fd);
        run.world.sleep(step.target % 3000 * MILLISECOND);
        result = std::min(result, caller.close(fd));
        file->size += 64;
    }
    file->changed = now();
    return result;
}

int Shuffle::change_names(Caller &caller, const Step &step)
{
    const std::string &operation = step.operation;
    const std::string path =
        choose_name(step.subject, operation == "link" || operation == "append");

    if (operation == "create" || operation == "mkdir" || path.empty()) {
        const std::string place = choose_place(step.target, "/", true);

        return place.empty()          ? 0
               : operation == "mkdir" ? make_directory(caller, place)
                                      : create(caller, place, step.size);
    }
    if (operation == "chmod" || operation == "append") {
        const auto linked = std::ranges::find(names_, linked_, &Names::value_type::second);

        return edit(caller, step.variant % 2 == 1 && linked != names_.end() ? linked->first : path,
                    step);
    }
    if (operation == "remove") {
        return remove(caller, path);
    }

    const std::string to =
        choose_place(step.target, path, operation != "swap" && operation != "replace");
    if (to.empty()) {
        return 0;
    }
    if (operation == "rotate") {
        return rotate(caller, path, to, step);
    }
    if (operation == "link") {
        return link(caller, path, to);
    }
    return rename(caller, path, to,
                  operation == "swap" && names_.contains(to) ? RENAME_EXCHANGE : 0);
}

int Shuffle::populate(Caller &caller)
{
    int result = 0;

    for (const char *directory : {"/a", "/b"}) {
        result = result < 0 ? result : make_directory(caller, root + directory);
    }
    for (const char *file : {"/a/a", "/a/b", "/b/a", "/c"}) {
        result = result < 0 ? result : create(caller, root + file, 100);
    }
    persist(MINUTE);
    return result;
}

void Shuffle::step(const Step &step)
{
    const Nanos begin = now();

    if (step.variant % 4 == 0) {
        await_write_back();
    }
    if (is_in_doubt_) {
        return;
    }
    if (step.operation == "persist") {
        persist(10 * SECOND);
    } else if (step.operation == "persist-beside") {
        if (!std::exchange(is_persisting_, true)) {
            run.world.spawn([this] {
                persist(40 * SECOND);
                is_persisting_ = false;
            });
            run.world.sleep(step.target % 100 * MILLISECOND);
        }
    } else {
        const auto program = caller(step.node);
        const int result = change_names(*program, step);

        // The names are exact only while nothing can have taken a change back.
        if (run.faults.may_lose_unsynced(0)) {
            is_in_doubt_ = true;
        } else if (result < 0 && !is_failure(result) && !is_excused(*program, result, begin)) {
            // A refresh shows on the mount what write-back has left in the bucket, or has lost.
            fail_at_origin("origin.names-differ",
                           text(program->failed_call, " gave ", result_name(result)));
        } else {
            is_in_doubt_ = !succeeded(*program, result, begin);
        }
    }
}

ScenarioKind shuffle_scenario()
{
    return {"shuffle",
            1,
            120,
            {{"rename", 8, true},
             {"rotate", 5},
             {"swap", 3},
             {"replace", 2},
             {"remove", 3, true},
             {"create", 3, true},
             {"mkdir", 1, true},
             {"link", 3},
             {"chmod", 2},
             {"append", 2},
             {"persist", 1},
             {"persist-beside", 3}},
            create_scenario<Shuffle>};
}

} // namespace model
