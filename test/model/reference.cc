#include "reference.h"

#include <sys/stat.h>

#include <algorithm>

#include "text.h"

namespace model
{

Reference::Reference(std::string root) : root_(std::move(root))
{
    add_inode(S_IFDIR | 0755);
}

InodeId Reference::add_inode(uint32_t mode)
{
    Inode &inode = inodes.emplace_back();

    inode.mode = mode;
    inode.modes = {mode};
    return static_cast<InodeId>(inodes.size() - 1);
}

InodeId Reference::at(const Slot &slot) const
{
    const auto name = names.find(slot);

    return name == names.end() ? NO_INODE : name->second;
}

bool Reference::is_directory(InodeId inode) const
{
    return inode != NO_INODE && S_ISDIR(inodes[inode].mode);
}

int Reference::links(InodeId inode) const
{
    return static_cast<int>(
        std::ranges::count_if(names, [inode](const auto &name) { return name.second == inode; }));
}

std::vector<std::string> Reference::names_in(InodeId directory) const
{
    std::vector<std::string> all;

    for (auto name = names.lower_bound({directory, ""});
         name != names.end() && name->first.first == directory; ++name) {
        all.push_back(name->first.second);
    }
    return all;
}

std::vector<Entry> Reference::entries() const
{
    std::vector<Entry> all = {{root_, {NO_INODE, root_}, ROOT_INODE}};

    for (size_t i = 0; i < all.size(); i++) {
        for (const std::string &name : names_in(all[i].inode)) {
            const Slot slot = {all[i].inode, name};

            all.push_back({text(all[i].path, "/", name), slot, at(slot)});
        }
    }
    return all;
}

void Reference::assign(const Slot &slot, InodeId inode)
{
    if (at(slot) == inode) {
        return;
    }
    clock++;
    for (Tenure &tenure : tenures) {
        if (tenure.slot == slot) {
            tenure.until = std::min(tenure.until, clock);
        }
    }
    if (inode == NO_INODE) {
        names.erase(slot);
        return;
    }
    names[slot] = inode;
    tenures.push_back({slot, inode, clock});
}

void Reference::change(const std::vector<Assignment> &assignments, int node, Nanos now)
{
    const size_t first = pending.size();
    std::vector<InodeId> born_or_removed;

    for (const auto &[slot, inode] : assignments) {
        if (inode != NO_INODE && links(inode) == 0) {
            born_or_removed.push_back(inode);
        }
    }
    for (const auto &[slot, inode] : assignments) {
        pending.push_back({slot, at(slot), {}, node, now});
        assign(slot, inode);
    }
    for (size_t i = first; i < pending.size(); i++) {
        if (pending[i].before != NO_INODE && links(pending[i].before) == 0) {
            born_or_removed.push_back(pending[i].before);
        }
    }
    pending.back().born_or_removed = born_or_removed;
}

void Reference::change_mode(InodeId inode, uint32_t mode, int node, Nanos now)
{
    pending.push_back({{inode, ""}, static_cast<int>(inodes[inode].mode), {}, node, now});
    inodes[inode].mode = mode;
    inodes[inode].modes.insert(mode);
}

void Reference::sync_names(int node)
{
    std::set<Slot> durable;

    for (size_t i = pending.size(); i-- > 0;) {
        if (pending[i].node == node && !pending[i].is_doubtful) {
            durable.insert(pending[i].slot);
            pending.erase(pending.begin() + static_cast<std::ptrdiff_t>(i));
        } else if (durable.contains(pending[i].slot)) {
            // The inodes that it has created or removed stay in doubt, for lack of finer records.
            pending[i].before = pending[i].slot.second.empty()
                                    ? static_cast<int>(inodes[pending[i].slot.first].mode)
                                    : at(pending[i].slot);
        }
    }
}

std::set<InodeId> Reference::origin_candidates(const std::string &path, bool with_gone) const
{
    const size_t slash = path.rfind('/');

    if (slash == std::string::npos) {
        return {ROOT_INODE};
    }

    const std::set<InodeId> parents = origin_candidates(path.substr(0, slash), with_gone);
    const std::string name = path.substr(slash + 1);
    std::set<InodeId> found;
    for (const Tenure &tenure : tenures) {
        if (parents.contains(tenure.slot.first) && tenure.slot.second == name &&
            (with_gone || !tenure.is_gone_at_origin)) {
            found.insert(tenure.inode);
        }
    }
    return found;
}

} // namespace model
