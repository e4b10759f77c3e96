// The table of a tree's steps, the choice of their operands, and the steps that only look.
#include "tree.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <utility>

namespace model
{
namespace
{

// Few, so that names are used again while the bucket still has their former objects.
constexpr const char *NAMES[] = {"a", "b", "c", "d e", "f.txt", "g+é"};
constexpr uint32_t OTHER_USER = 1000;

} // namespace

const std::vector<Tree::Action> &Tree::actions()
{
    static const std::vector<Action> table = {
        {{"create", 8, true}, &Tree::create},
        {{"read", 6, true}, &Tree::read},
        {{"overwrite", 4}, &Tree::overwrite},
        {{"replace", 4}, &Tree::replace},
        {{"edit", 4}, &Tree::edit},
        {{"append", 4}, &Tree::append},
        {{"truncate", 2}, &Tree::truncate},
        {{"sync-file", 2}, &Tree::sync_file},
        {{"sync-mount", 1}, &Tree::sync_mount},
        {{"hold", 4}, &Tree::hold},
        {{"write-held", 8, true}, &Tree::write_held},
        {{"read-held", 2}, &Tree::read_held},
        {{"sync-held", 4}, &Tree::sync_held},
        {{"close-held", 1, true}, &Tree::close_held},
        {{"rename", 5}, &Tree::rename},
        {{"rename-over", 3}, &Tree::rename_over},
        {{"rename-directory", 4}, &Tree::rename_directory},
        {{"exchange", 1}, &Tree::exchange},
        {{"swap", 2}, &Tree::swap},
        {{"mkdir", 2, true}, &Tree::mkdir},
        {{"unlink", 3}, &Tree::unlink},
        {{"remove-directory", 1}, &Tree::remove_directory},
        {{"recreate", 2}, &Tree::recreate},
        {{"link", 2}, &Tree::link},
        {{"force-link", 1}, &Tree::force_link},
        {{"symlink", 1}, &Tree::symlink},
        {{"chmod", 2}, &Tree::chmod},
        {{"stat", 2}, &Tree::stat},
        {{"list", 2}, &Tree::list},
        {{"scan", 1}, &Tree::scan},
        {{"intrude", 1}, &Tree::intrude},
        {{"persist", 2}, &Tree::persist},
        {{"persist-in-background", 1}, &Tree::persist_in_background},
        {{"status", 1}, &Tree::status},
        {{"free", 1}, &Tree::free_cache},
    };

    return table;
}

ScenarioKind tree_scenario()
{
    ScenarioKind kind = {"tree", 1, 200, {}, create_scenario<Tree>};

    for (const Tree::Action &action : Tree::actions()) {
        kind.operations.push_back(action.operation);
    }
    return kind;
}

Tree::Tree(Run &its_run, const Actor &actor) : Scenario(its_run, actor), reference_(root)
{
}

void Tree::step(const Step &step)
{
    prepare_step();
    for (const Action &action : actions()) {
        if (action.operation.name == step.operation && is_checked()) {
            (this->*action.perform)(step);
        }
    }
}

// Number 0 chooses what was named last, because faults hide in changes that follow each other
// before write-back. A type of 0 stands for any but the root.
std::optional<Entry> Tree::choose(uint32_t number, uint32_t type) const
{
    std::vector<Entry> all = reference_.entries();

    std::erase_if(all, [&](const Entry &entry) {
        return entry.inode == ROOT_INODE ||
               (type != 0 && (reference_.inodes[entry.inode].mode & S_IFMT) != type);
    });
    if (all.empty()) {
        return std::nullopt;
    }
    for (size_t i = reference_.tenures.size(); number == 0 && i-- > 0;) {
        const auto latest = std::ranges::find(all, reference_.tenures[i].slot, &Entry::slot);

        if (latest != all.end()) {
            return *latest;
        }
    }
    return all[number % all.size()];
}

Entry Tree::choose_place(uint32_t number) const
{
    std::vector<Entry> all = reference_.entries();

    std::erase_if(all,
                  [this](const Entry &entry) { return !reference_.is_directory(entry.inode); });

    const Entry &directory = all[number / std::size(NAMES) % all.size()];
    const Slot slot = {directory.inode, NAMES[number % std::size(NAMES)]};
    return {text(directory.path, "/", slot.second), slot, reference_.at(slot)};
}

std::optional<Entry> Tree::choose_free_place(uint32_t number) const
{
    constexpr size_t MOST_NAMES = 24;

    for (uint32_t i = 0; i < 2 * MOST_NAMES && reference_.names.size() < MOST_NAMES; i++) {
        if (Entry place = choose_place(number + i); place.inode == NO_INODE) {
            return place;
        }
    }
    return std::nullopt;
}

Entry Tree::find(const std::string &path) const
{
    const std::vector<Entry> all = reference_.entries();
    const auto entry = std::ranges::find(all, path, &Entry::path);

    return entry == all.end() ? Entry{path, {}, NO_INODE} : *entry;
}

// Like succeeded(), with what the tree knows of lost names and files.
bool Tree::accept(const Caller &caller, int result, InodeId inode, Nanos opened)
{
    if (result >= 0) {
        return true;
    }
    if (inode != NO_INODE) {
        age(inode);
    }
    if (is_uncertain() ||
        (inode != NO_INODE && reference_.inodes[inode].may_be_lost && is_failure(result))) {
        return false;
    }
    return succeeded(caller, result, opened);
}

// If a fault has just taken names back, the next step finds out which, and checks those instead.
void Tree::mismatch(const std::string &name, const std::string &message)
{
    if (!is_uncertain()) {
        fail(name, message);
    }
}

void Tree::check_attributes(int node, const Entry &entry, const Attributes &attributes)
{
    Inode &inode = reference_.inodes[entry.inode];
    const std::string place = text(entry.path, " on node ", node);

    if (attributes.mode != inode.mode) {
        mismatch("name.wrong-mode", text(place, " has mode ", octal(attributes.mode),
                                         " instead of ", octal(inode.mode)));
    } else if (inode.number != 0 && attributes.inode != inode.number) {
        mismatch("name.wrong-inode",
                 text(place, " is inode ", attributes.inode, " instead of ", inode.number));
    } else if (S_ISREG(inode.mode) &&
               std::cmp_not_equal(attributes.links, reference_.links(entry.inode))) {
        mismatch("name.wrong-link-count",
                 text(place, " has ", attributes.links, " links instead of ",
                      reference_.links(entry.inode)));
    } else if (const Content content = expected(entry.inode, node);
               S_ISREG(inode.mode) && !content.allows_size(attributes.size)) {
        mismatch("read.wrong-size", text(place, " has ", attributes.size, " bytes instead of ",
                                         content.min_size(), " to ", content.max_size()));
    } else if (!is_uncertain()) {
        inode.number = attributes.inode;
    }
}

int Tree::check_entry(Caller &caller, const Entry &entry)
{
    Attributes attributes;
    std::string target;
    int result = caller.lstat(entry.path, attributes);

    if (!accept(caller, result, entry.inode)) {
        return result;
    }
    check_attributes(caller.node, entry, attributes);
    if (!S_ISLNK(attributes.mode)) {
        return 0;
    }
    result = caller.readlink(entry.path, target);
    if (accept(caller, result) && target != reference_.inodes[entry.inode].target) {
        mismatch("name.wrong-target", text(entry.path, " leads to ", target, " instead of ",
                                           reference_.inodes[entry.inode].target));
    }
    return result;
}

int Tree::check_listing(Caller &caller, const Entry &directory)
{
    const std::vector<std::string> wanted = reference_.names_in(directory.inode);
    std::vector<std::string> names;
    const int result = caller.list(directory.path, names);

    if (!accept(caller, result) || names == wanted || is_uncertain()) {
        return result;
    }
    for (const std::string &name : names) {
        const std::string path = text(directory.path, "/", name);

        if (std::ranges::contains(wanted, name)) {
            continue;
        }
        if (ever_stored_.contains(path)) {
            fail_at_origin(
                "origin.removed-name-returns",
                text("node ", caller.node, " lists ", path, ", which was removed or renamed"));
        }
        fail("name.unexpected", text("node ", caller.node, " lists ", path));
    }
    fail("name.missing", text("the listing of ", directory.path, " on node ", caller.node,
                              " lacks or repeats a name"));
    return result;
}

int Tree::check_all(Caller &caller)
{
    for (const Entry &entry : reference_.entries()) {
        int result = check_entry(caller, entry);

        if (result == 0 && reference_.is_directory(entry.inode)) {
            result = check_listing(caller, entry);
        } else if (result == 0 && S_ISREG(reference_.inodes[entry.inode].mode)) {
            result = read_file(caller, entry);
        }
        if (!is_checked() || (result < 0 && !reference_.inodes[entry.inode].may_be_lost)) {
            return result;
        }
    }
    return 0;
}

void Tree::check_mount(int node)
{
    insist(node, [this](Caller &program) { return check_all(program); });
}

bool Tree::has_unconfirmed_bytes(const std::string &path) const
{
    const InodeId inode = find(path).inode;

    return inode != NO_INODE && !reference_.inodes[inode].content.is_exact();
}

void Tree::stat(const Step &step)
{
    const auto program = caller(step.node);
    const Entry entry = step.variant % 2 == 0 ? choose_place(step.target)
                                              : choose(step.subject, 0).value_or(find(root));
    Attributes attributes;

    if (entry.inode != NO_INODE) {
        check_entry(*program, entry);
    } else {
        expect_refusal(*program, program->lstat(entry.path, attributes), {ENOENT},
                       "lstat of the missing " + entry.path);
    }
}

void Tree::list(const Step &step)
{
    const Entry place = choose_place(step.target);

    check_listing(*caller(step.node), find(place.path.substr(0, place.path.rfind('/'))));
}

void Tree::scan(const Step &step)
{
    check_all(*caller(step.node));
}

// Root owns the tree, so the bits for others decide what another user may do.
void Tree::intrude(const Step &step)
{
    const std::optional<Entry> file = choose(step.subject, S_IFREG);

    if (!file) {
        return;
    }

    const bool writes = step.variant % 2 == 0;
    bool may = (reference_.inodes[file->inode].mode & (writes ? S_IWOTH : S_IROTH)) != 0;
    for (const Entry &entry : reference_.entries()) {
        may &= !file->path.starts_with(entry.path + "/") ||
               (reference_.inodes[entry.inode].mode & S_IXOTH) != 0;
    }

    const auto program = caller(step.node, OTHER_USER);
    const int fd = program->open(file->path, writes ? O_RDWR : O_RDONLY);
    if (fd >= 0) {
        program->discard(fd);
    }
    if (fd >= 0 && !may) {
        mismatch("access.granted",
                 text("user ", OTHER_USER, " has opened ", file->path, " against its mode"));
    } else if (may || fd != -EACCES) {
        accept(*program, fd, file->inode);
    }
    if (program->chmod(file->path, reference_.inodes[file->inode].mode & 0777) == 0) {
        fail("access.granted", text("user ", OTHER_USER, " has set the mode of ", file->path));
    }
}

} // namespace model
