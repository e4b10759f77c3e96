// What calls and faults do to a file's bytes in the reference. A file has three sets of contents:
//
//   content       what its writer's node reads; a single one until a fault
//   since_close   all since the last close or fsync, which other nodes see and a dead writer leaves
//   since_sync    all since the last fsync, and zeros, which a power failure leaves
//
// A fault widens the first to one of the others. Reads never narrow it again, because copies may
// differ in bytes that no call has confirmed.
#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>

#include "tree.h"

namespace model
{
namespace
{

void add_version(Inode &inode, Version version)
{
    const bool repeats = !inode.versions.empty() &&
                         inode.versions.back().content == version.content &&
                         inode.versions.back().is_finished && version.is_finished;

    if (!repeats) {
        inode.versions.push_back(std::move(version));
    }
}

} // namespace

// Applies the faults that have struck since the file was last looked at.
void Tree::age(InodeId id)
{
    Inode &inode = reference_.inodes[id];

    if (inode.first_unsynced == NEVER ||
        !run.faults.may_lose_unsynced(inode.first_unsynced, inode.last_unsynced)) {
        return;
    }
    inode.content = inode.since_close = inode.since_sync;
    inode.may_be_lost = true;
    inode.first_unsynced = inode.last_unsynced = now();
    add_version(inode, {.content = inode.content, .is_finished = true});
}

bool Tree::has_other_dirty_handle(const Handle &handle) const
{
    return std::ranges::any_of(handles_, [&](const Handle &other) {
        return &other != &handle && other.inode == handle.inode && other.dirty_since != NEVER;
    });
}

Content Tree::expected(InodeId id, int node)
{
    const auto hides_writes = [&](const Handle &handle) {
        return handle.inode == id && handle.dirty_since != NEVER &&
               (handle.caller->node != node || !handle.caller->is_alive() ||
                run.faults.outage(handle.dirty_since));
    };

    age(id);
    return std::ranges::any_of(handles_, hides_writes) ? reference_.inodes[id].since_close
                                                       : reference_.inodes[id].content;
}

// Precedes the calls that turn the content into `after`.
void Tree::note_change(Handle &handle, const Content &after, bool is_append)
{
    Inode &inode = reference_.inodes[handle.inode];
    Version version = {.content = inode.content,
                       .follows_truncation = inode.is_truncated,
                       .is_append = is_append,
                       .opened = handle.opened};

    version.content.merge(after);
    inode.content = after;
    inode.since_close.merge(after);
    inode.since_sync.merge(after);
    inode.first_unsynced = std::min(inode.first_unsynced, now());
    inode.last_unsynced = NEVER;
    inode.last_writer = handle.caller->node;
    inode.at_syncfs.reset();
    handle.dirty_since = std::min(handle.dirty_since, now());

    for (Handle &other : handles_) {
        if (other.inode == handle.inode) {
            other.since_open.merge(after);
            other.is_outdated |= other.caller->node != handle.caller->node;
            version.opened = (other.flags & O_ACCMODE) == O_RDONLY
                                 ? version.opened
                                 : std::min(version.opened, other.opened);
        }
    }
    add_version(inode, version);
}

// Precedes close and fsync, whose upload may arrive before they return.
void Tree::note_finish(const Handle &handle)
{
    Inode &inode = reference_.inodes[handle.inode];

    if (handle.dirty_since != NEVER) {
        const bool is_whole = !has_other_dirty_handle(handle);

        add_version(inode,
                    {.content = is_whole ? inode.content : inode.since_close, .is_finished = true});
    }
}

// Follows a close or an fsync that has succeeded.
void Tree::note_publication(Handle &handle, bool is_synced)
{
    Inode &inode = reference_.inodes[handle.inode];
    const bool was_dirty = handle.dirty_since != NEVER;

    age(handle.inode);
    handle.dirty_since = NEVER;
    if (is_synced) {
        reference_.sync_names(handle.caller->node);
    }
    if (has_other_dirty_handle(handle)) {
        return;
    }
    if (was_dirty) {
        for (size_t i = inode.published; i < inode.versions.size(); i++) {
            inode.versions[i].closed = std::min(inode.versions[i].closed, now());
        }
        add_version(inode, {.content = inode.content, .is_finished = true});
        inode.published = inode.versions.size() - 1;
        inode.since_close = inode.content;
        inode.is_truncated = false;
        inode.cut_short = NEVER;
        inode.last_unsynced = now();
    }
    if (is_synced) {
        inode.since_sync = inode.content;
        inode.first_unsynced = NEVER;
    }
}

// The handle's call has failed or its program has died, so each of its writes may be missing.
void Tree::note_failure(Handle &handle)
{
    Inode &inode = reference_.inodes[handle.inode];

    if (handle.dirty_since == NEVER) {
        return;
    }
    age(handle.inode);
    handle.dirty_since = NEVER;
    inode.content = inode.since_close;
    add_version(inode, {.content = inode.content,
                        .follows_truncation = inode.is_truncated,
                        .opened = handle.opened});
}

void Tree::check_bytes(const Content &content, const std::string &bytes, InodeId id,
                       const std::string &what)
{
    const Inode &inode = reference_.inodes[id];

    if (content.allows(bytes)) {
        if (inode.at_syncfs && !inode.at_syncfs->allows(bytes) && !is_uncertain()) {
            report("durable.syncfs-ignored", text(what, " has ", inode.at_syncfs->difference(bytes),
                                                  ", although syncfs has returned"));
        }
        return;
    }

    const bool is_old = std::ranges::any_of(inode.versions, [&](const Version &version) {
        return version.is_finished && version.content.allows(bytes);
    });
    const char *name = is_old                                   ? "read.old-version"
                       : content.allows_size(std::ssize(bytes)) ? "read.wrong-bytes"
                                                                : "read.wrong-size";
    mismatch(name, text(what, " has ", content.difference(bytes)));
}

} // namespace model
