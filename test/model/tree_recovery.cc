// Finds out which names a tree has after a call has failed or a fault may have taken changes back,
// checks that the contract allows them, and goes on from there.
#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>

#include "tree.h"

namespace model
{
namespace
{

// Changes reach the journal after 40 ms; the rest is for a loaded machine.
constexpr Nanos JOURNALED = 10 * SECOND;
// The masters wait a minute from a writer's last report, which may precede the truncation.
constexpr Nanos WRITER_SILENT = 40 * SECOND;

bool has_same_names(const Image &first, const Image &second)
{
    return std::ranges::equal(first, second, [](const auto &a, const auto &b) {
        return a.first == b.first && a.second.attributes.inode == b.second.attributes.inode &&
               a.second.attributes.mode == b.second.attributes.mode;
    });
}

} // namespace

bool Tree::may_lose(const Change &change) const
{
    return change.is_doubtful || run.faults.may_lose_unsynced(change.begin, change.end);
}

// The change of the call in progress does not count.
bool Tree::is_uncertain() const
{
    return std::ranges::any_of(reference_.pending, [this](const Change &change) {
        return change.end != NEVER && may_lose(change);
    });
}

// A call that waited while its own path was taken back may have changed anything. That can't happen
// to a program that died together with the only node that had such changes.
void Tree::note_call_in_doubt(const Caller &caller)
{
    const auto undermines_call = [&](const Change &change) {
        return change.end != NEVER && may_lose(change) &&
               (caller.is_alive() || change.node != caller.node);
    };

    if (std::ranges::any_of(reference_.pending, undermines_call)) {
        lose_track();
    }
}

bool Tree::may_have_restored_object() const
{
    return std::ranges::any_of(reference_.entries(), [this](const Entry &entry) {
        const Nanos since = reference_.inodes[entry.inode].cut_short;

        return since != NEVER && now() - since >= WRITER_SILENT &&
               (run.faults.outage(since) || run.faults.may_lose_unsynced(since));
    });
}

void Tree::prepare_step()
{
    if (may_have_restored_object()) {
        lose_track();
    }
    for (auto next = handles_.begin(); next != handles_.end();) {
        Handle &handle = *next++;

        if (!handle.caller->is_alive()) {
            conclude(handle, DIED);
        }
    }
    if (is_uncertain()) {
        recover();
    }
    std::erase_if(reference_.pending, [this](const Change &change) {
        return std::max(change.end, run.faults.calm_since()) + JOURNALED < now();
    });
}

// The inodes that the slot may hold, or the modes that an inode may have.
std::vector<int> Tree::allowed_values(const Slot &slot, int present) const
{
    std::vector<int> values = {present};

    for (const Change &change : reference_.pending) {
        if (change.slot == slot && may_lose(change)) {
            values.push_back(change.before);
        }
    }
    return values;
}

std::map<Slot, InodeId> Tree::identify_names(const Image &image)
{
    std::map<std::string, InodeId> inodes = {{root, ROOT_INODE}};
    std::map<Slot, InodeId> observed;

    for (const auto &[path, found] : image) {
        const size_t slash = path.rfind('/');

        if (slash == std::string::npos) {
            continue;
        }

        const Slot slot = {inodes.at(path.substr(0, slash)), path.substr(slash + 1)};
        InodeId id = NO_INODE;
        for (const InodeId candidate : allowed_values(slot, reference_.at(slot))) {
            const Inode *inode = candidate == NO_INODE ? nullptr : &reference_.inodes[candidate];

            if (inode != nullptr && (inode->mode & S_IFMT) == (found.attributes.mode & S_IFMT) &&
                (inode->number == found.attributes.inode ||
                 (inode->number == 0 && id == NO_INODE))) {
                id = candidate;
            }
        }
        if (id == NO_INODE) {
            const std::string message = text("after the faults, ", path, " is inode ",
                                             found.attributes.inode, ", which no step explains");

            if (ever_stored_.contains(path)) {
                fail_at_origin("origin.removed-name-returns", message);
            }
            fail("durable.name-unexpected", message);
            break;
        }

        Inode &inode = reference_.inodes[id];
        if (!std::ranges::contains(allowed_values({id, ""}, static_cast<int>(inode.mode)),
                                   static_cast<int>(found.attributes.mode))) {
            fail("durable.mode-lost",
                 text("after the faults, ", path, " has mode ", octal(found.attributes.mode)));
        }
        inode.mode = found.attributes.mode;
        inode.number = found.attributes.inode;
        inodes[path] = observed[slot] = id;
    }
    return observed;
}

// Each name on its own may be old or new, but half a rename would lose or double a file.
void Tree::check_survivors(const std::map<Slot, InodeId> &observed)
{
    std::map<InodeId, int> links = {{ROOT_INODE, 1}};

    for (const auto &[slot, inode] : observed) {
        if (++links[inode] > 1 && !reference_.inodes[inode].was_linked) {
            fail("durable.name-doubled", text("after the faults, inode ",
                                              reference_.inodes[inode].number, " has two names"));
        }
    }
    for (const Entry &entry : reference_.entries()) {
        const auto may_lose_inode = [&](const Change &change) {
            return may_lose(change) && std::ranges::contains(change.born_or_removed, entry.inode);
        };
        const bool lacks_name =
            entry.inode != ROOT_INODE && links.contains(entry.slot.first) &&
            !observed.contains(entry.slot) &&
            !std::ranges::contains(allowed_values(entry.slot, entry.inode), NO_INODE);

        if (lacks_name || (!links.contains(entry.inode) && links.contains(entry.slot.first) &&
                           std::ranges::none_of(reference_.pending, may_lose_inode))) {
            fail("durable.name-lost", text("after the faults, ", entry.path, " is gone"));
        }
    }
}

// A call that has failed may still take effect, so the names have to hold still between two looks.
Image Tree::await_stable_names()
{
    Image earlier;
    Image image;
    size_t faults = 0;
    const auto look = [&](Caller &program) {
        const int result = take_image(program, root, false, image);

        if (result < 0) {
            image.clear();
        }
        return result == -ENOENT || result == -ESTALE || result == -ENOTDIR ? 0 : result;
    };

    do {
        run.await_calm(0);
        earlier = faults == run.faults.count() ? image : Image();
        faults = run.faults.count();
        image.clear();
        run.world.sleep(2 * SECOND);
    } while (insist(static_cast<int>(reference_.clock % NODES), look) &&
             (image.empty() || faults != run.faults.count() || !has_same_names(earlier, image)));
    return image;
}

void Tree::recover()
{
    record("looking for what the faults have left");
    close_handles(NO_INODE);

    const Image image = await_stable_names();
    if (!is_checked()) {
        return;
    }

    const std::vector<Entry> before = reference_.entries();
    const std::map<Slot, InodeId> observed = identify_names(image);
    check_survivors(observed);
    for (const auto &[slot, inode] : std::map(reference_.names)) {
        if (!observed.contains(slot)) {
            reference_.assign(slot, NO_INODE);
        }
    }
    for (const auto &[slot, inode] : observed) {
        reference_.assign(slot, inode);
    }
    note_vacated(before);
    reference_.pending.clear();
}

// The manual's remedy for a lost file. The contract has promised more in two cases.
void Tree::remove_lost_file(const std::string &path)
{
    const Entry entry = find(path);

    if (entry.inode == NO_INODE) {
        return;
    }

    const Inode &inode = reference_.inodes[entry.inode];
    if (inode.at_syncfs) {
        report("durable.syncfs-ignored", path + " is lost, although syncfs has returned");
    } else if (inode.content.is_first_byte_exact()) {
        report("durable.unsynced-edit-loses-file",
               path + " is lost, although only a part of it was changed after its fsync");
    } else if (run.bucket.contains(path)) {
        report("durable.lost-file-hides-object",
               path + " is lost, and the mount does not fall back to its object");
    }
    while (find(path).inode != NO_INODE && is_checked() && !remove(0, entry)) {
        recover();
    }
}

void Tree::quiesce()
{
    std::vector<std::string> doubtful;

    prepare_step();
    close_handles(NO_INODE);
    while (background_persists_ > 0) {
        run.world.sleep(SECOND / 2);
    }
    for (const Entry &entry : reference_.entries()) {
        age(entry.inode);
        if (reference_.inodes[entry.inode].may_be_lost) {
            doubtful.push_back(entry.path);
        }
    }
    await_fates(doubtful, [this](const std::string &path) { remove_lost_file(path); });
    // What is left has reached the origin, so its reads have to succeed again.
    for (Inode &inode : reference_.inodes) {
        inode.first_unsynced = inode.may_be_lost ? NEVER : inode.first_unsynced;
        inode.may_be_lost = false;
    }
}

} // namespace model
