// The steps of a tree that change names and modes. The reference changes before each call, because
// the bucket may follow before the call returns.
#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>

#include "tree.h"

namespace model
{

void Tree::begin_change(int node, const std::vector<Assignment> &assignments)
{
    const std::vector<Entry> before = reference_.entries();

    reference_.change(assignments, node, now());
    note_vacated(before);
    for (Handle &handle : handles_) {
        const bool is_removed =
            std::ranges::contains(reference_.pending.back().born_or_removed, handle.inode);

        reference_.inodes[handle.inode].was_removed_open |=
            is_removed && reference_.links(handle.inode) == 0;
        if (is_removed && handle.caller->node != node) {
            handle.is_stale = true;
            note_failure(handle);
        }
    }
}

bool Tree::end_change(const Caller &caller, int result)
{
    const bool has_succeeded = accept(caller, result);

    note_call_in_doubt(caller);
    for (Change &change : reference_.pending) {
        if (change.end == NEVER) {
            change.end = now();
            change.is_doubtful = !has_succeeded;
        }
    }
    return has_succeeded && !is_uncertain();
}

void Tree::expect_refusal(const Caller &caller, int result, std::initializer_list<int> errors,
                          const std::string &what)
{
    if (std::ranges::contains(errors, -result)) {
        return;
    }
    note_call_in_doubt(caller);
    if (result >= 0) {
        mismatch("name.not-refused", what + " has succeeded");
    } else {
        accept(caller, result);
    }
}

bool Tree::move(int node, const Entry &from, const Entry &to, unsigned flags)
{
    const auto program = caller(node);
    const bool exchanges = flags == RENAME_EXCHANGE;
    const bool replaces = to.inode != NO_INODE && !exchanges;
    const bool is_nested =
        to.path.starts_with(from.path + "/") || from.path.starts_with(to.path + "/");

    if (from.inode == to.inode && flags != RENAME_NOREPLACE) {
        accept(*program, program->rename(from.path, to.path, flags));
        return false;
    }
    if (is_nested ||
        (replaces && (flags == RENAME_NOREPLACE || !reference_.names_in(to.inode).empty() ||
                      reference_.is_directory(from.inode) != reference_.is_directory(to.inode)))) {
        expect_refusal(*program, program->rename(from.path, to.path, flags),
                       {EINVAL, EEXIST, ENOTEMPTY, EISDIR, ENOTDIR},
                       text("the rename of ", from.path, " to ", to.path));
        return false;
    }
    if (exchanges) {
        exchanged_.insert({from.path, to.path});
    }
    begin_change(node, {{to.slot, from.inode}, {from.slot, exchanges ? to.inode : NO_INODE}});
    return end_change(*program, program->rename(from.path, to.path, flags));
}

bool Tree::remove(int node, const Entry &entry)
{
    const auto program = caller(node);

    begin_change(node, {{entry.slot, NO_INODE}});
    return end_change(*program, reference_.is_directory(entry.inode) ? program->rmdir(entry.path)
                                                                     : program->unlink(entry.path));
}

bool Tree::add_link(int node, const Entry &from, const Entry &to)
{
    const auto program = caller(node);

    reference_.inodes[from.inode].was_linked = true;
    begin_change(node, {{to.slot, from.inode}});
    return end_change(*program, program->link(from.path, to.path));
}

void Tree::rename(const Step &step)
{
    if (const auto from = choose(step.subject, step.variant % 3 == 0 ? 0 : S_IFREG)) {
        move(step.node, *from, choose_place(step.target),
             step.variant % 5 == 0 ? RENAME_NOREPLACE : 0);
    }
}

void Tree::rename_over(const Step &step)
{
    if (const auto from = choose(step.subject, S_IFREG)) {
        move(step.node, *from, choose(step.target, S_IFREG).value_or(*from), 0);
    }
}

void Tree::rename_directory(const Step &step)
{
    if (const auto from = choose(step.subject, S_IFDIR)) {
        move(step.node, *from, choose_free_place(step.target).value_or(choose_place(step.target)),
             0);
    }
}

void Tree::exchange(const Step &step)
{
    if (const auto first = choose(step.subject, 0)) {
        move(step.node, *first, choose(step.target, 0).value_or(*first), RENAME_EXCHANGE);
    }
}

// Swaps two names through a third, which makes a circle of renames at the origin.
void Tree::swap(const Step &step)
{
    const uint32_t type = step.variant % 2 == 0 ? S_IFDIR : S_IFREG;
    std::optional<Entry> first = choose(step.subject, type);
    std::optional<Entry> second = choose(step.target, type);

    if (!first || !second || (first->path + "/").starts_with(second->path + "/") ||
        second->path.starts_with(first->path + "/")) {
        return;
    }

    const std::string name = text("swap", ++temporary_names_);
    Entry aside = {text(root, "/", name), {ROOT_INODE, name}, NO_INODE};
    if (!move(step.node, *first, aside, 0)) {
        return;
    }
    std::swap(aside.inode, first->inode);
    if (move(step.node, *second, *first, 0)) {
        second->inode = NO_INODE;
        move(step.node, aside, *second, 0);
    }
}

void Tree::mkdir(const Step &step)
{
    constexpr size_t MOST_DIRECTORIES = 6;
    const auto program = caller(step.node);
    const Entry place = choose_free_place(step.target).value_or(choose_place(step.target));
    const uint32_t mode = step.variant % 8 == 0 ? 0700 : 0755;
    const size_t directories = std::ranges::count_if(reference_.names, [this](const auto &name) {
        return reference_.is_directory(name.second);
    });

    if (place.inode != NO_INODE && step.variant % 4 != 0) {
        unlink(step); // makes room for the next one
    } else if (place.inode != NO_INODE) {
        expect_refusal(*program, program->mkdir(place.path), {EEXIST},
                       "mkdir of the existing " + place.path);
    } else if (directories < MOST_DIRECTORIES) {
        begin_change(step.node, {{place.slot, reference_.add_inode(S_IFDIR | mode)}});
        if (end_change(*program, program->mkdir(place.path, mode))) {
            check_entry(*program, find(place.path));
        }
    }
}

void Tree::unlink(const Step &step)
{
    const std::optional<Entry> entry = choose(step.subject, 0);

    if (entry && reference_.names_in(entry->inode).empty()) {
        remove(step.node, *entry);
    } else if (entry) {
        const auto program = caller(step.node);

        expect_refusal(*program, program->rmdir(entry->path), {ENOTEMPTY},
                       "rmdir of the full " + entry->path);
    }
}

void Tree::remove_directory(const Step &step)
{
    const std::optional<Entry> top = choose(step.subject, S_IFDIR);
    const std::vector<Entry> all = reference_.entries();

    for (size_t i = all.size(); top && i-- > 0;) {
        if ((all[i].path + "/").starts_with(top->path + "/") && !remove(step.node, all[i])) {
            return;
        }
    }
}

// Gives a name that was just removed, or moved away, to a new file or directory.
void Tree::recreate(const Step &step)
{
    std::optional<Entry> entry = choose(step.subject, 0);
    const std::optional<Entry> aside = choose_free_place(step.target);

    if (!entry) {
        return;
    }

    const bool moves = step.variant % 3 == 0 || !reference_.names_in(entry->inode).empty();
    if (moves ? !aside || !move(step.node, *entry, *aside, 0) : !remove(step.node, *entry)) {
        return;
    }
    if (reference_.is_directory(entry->inode) != (step.variant % 7 == 0)) {
        const auto program = caller(step.node);

        begin_change(step.node, {{entry->slot, reference_.add_inode(S_IFDIR | 0755)}});
        if (!end_change(*program, program->mkdir(entry->path)) ||
            check_entry(*program, find(entry->path)) < 0 || is_uncertain()) {
            return;
        }
        entry = Entry{entry->path + "/a", {reference_.at(entry->slot), "a"}};
    }
    entry->inode = NO_INODE;
    write_whole(step, *entry);
}

void Tree::link(const Step &step)
{
    const std::optional<Entry> from = choose(step.subject, S_IFREG);
    const std::optional<Entry> to = choose_free_place(step.target);

    if (from && to) {
        add_link(step.node, *from, *to);
    }
}

// As `ln -f` does it: a link under a temporary name, and a rename.
void Tree::force_link(const Step &step)
{
    const std::optional<Entry> from = choose(step.subject, S_IFREG);
    const std::optional<Entry> to = choose(step.target, S_IFREG);

    if (!from || !to || from->inode == to->inode) {
        return;
    }

    const std::string suffix = text(".ln", ++temporary_names_);
    const Entry temporary = {
        to->path + suffix, {to->slot.first, to->slot.second + suffix}, from->inode};
    if (add_link(step.node, *from, temporary)) {
        move(step.node, temporary, *to, 0);
    }
}

void Tree::symlink(const Step &step)
{
    const auto program = caller(step.node);
    const std::optional<Entry> place = choose_free_place(step.target);

    if (!place) {
        return;
    }

    const InodeId inode = reference_.add_inode(S_IFLNK | 0777);
    reference_.inodes[inode].target = text("../target-", run.new_write());
    begin_change(step.node, {{place->slot, inode}});
    if (end_change(*program, program->symlink(reference_.inodes[inode].target, place->path))) {
        check_entry(*program, find(place->path));
    }
}

void Tree::chmod(const Step &step)
{
    constexpr uint32_t FILE_MODES[] = {0600, 0640, 0644, 0666, 0755};
    constexpr uint32_t DIRECTORY_MODES[] = {0700, 0750, 0755, 0777};
    const uint32_t type = step.variant % 4 == 0 ? S_IFDIR : S_IFREG;
    const std::optional<Entry> entry = choose(step.subject, type);

    if (!entry) {
        return;
    }
    // The attributes of an open file may be buffered until it is closed.
    close_handles(entry->inode);
    if (is_uncertain()) {
        return;
    }

    const auto program = caller(step.node);
    const uint32_t mode = type == S_IFDIR
                              ? DIRECTORY_MODES[step.target % std::size(DIRECTORY_MODES)]
                              : FILE_MODES[step.target % std::size(FILE_MODES)];
    reference_.change_mode(entry->inode, type | mode, step.node, now());
    end_change(*program, program->chmod(entry->path, mode));
}

} // namespace model
