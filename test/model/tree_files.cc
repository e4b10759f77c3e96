// The steps of a tree that read and write files. A function that takes a handle and returns false
// has closed it.
#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <utility>

#include "tree.h"

namespace model
{
namespace
{

constexpr size_t MOST_HANDLES = 4;

bool is_writable(int flags)
{
    return (flags & O_ACCMODE) != O_RDONLY;
}

// From writes that the client gathers to ones that the kernel splits.
int64_t call_size(const Step &step)
{
    constexpr int64_t SIZES[] = {1000, 4096, 12288, 65536, 131073, 1 << 20, 4 << 20};
    constexpr int64_t MOST_CALLS = 12;

    return std::max(SIZES[step.variant / 16 % std::size(SIZES)],
                    std::min<int64_t>(step.size / MOST_CALLS, 4 << 20));
}

} // namespace

Tree::Handle *Tree::open_file(int node, const Entry &entry, int flags, uint32_t mode)
{
    const bool creates = entry.inode == NO_INODE;
    const auto program = caller(node);
    const InodeId id = creates ? reference_.add_inode(S_IFREG | mode) : entry.inode;
    Inode &inode = reference_.inodes[id];
    const Content visible = expected(id, node);
    Handle &handle = handles_.emplace_back(program, -1, id, flags, now(), NEVER, visible);
    Attributes attributes;

    handle.is_outdated = visible != inode.content;
    if (creates) {
        begin_change(node, {{entry.slot, id}});
    }
    if (creates || (flags & O_TRUNC) != 0) {
        inode.is_truncated = true;
        inode.cut_short = creates ? NEVER : std::min(inode.cut_short, now());
        note_change(handle, Content());
    }
    handle.fd = program->open(entry.path, flags | (creates ? O_CREAT : 0), mode);
    if (creates && !end_change(*program, handle.fd)) {
        conclude(handle, DIED);
        return nullptr;
    }
    if (is_writable(flags)) {
        note_call_in_doubt(*program);
    }
    if (!conclude(handle, is_uncertain() ? DIED : handle.fd)) {
        return nullptr;
    }

    age(id);
    inode.may_be_lost &= (flags & O_TRUNC) == 0 || !inode.content.is_exact();
    if (inode.number == 0 && program->fstat(handle.fd, attributes) == 0 && !is_uncertain()) {
        inode.number = attributes.inode;
    }
    return &handle;
}

// Judges the result of a call on the handle.
bool Tree::conclude(Handle &handle, int result)
{
    if (result >= 0) {
        return true;
    }
    if (result == DIED) {
        // The program is gone, or the tree gives the handle up. Neither is an error.
    } else if (handle.is_stale && (result == -ESTALE || result == -EIO || result == -ENOENT)) {
        report("open-file.fails-after-removal-elsewhere",
               text(handle.caller->failed_call, " gave ", result_name(result)));
    } else if (handle.is_outdated && result == -ESTALE &&
               handle.caller->failed_call.starts_with("read")) {
        report("open-file.fails-after-write-elsewhere",
               text(handle.caller->failed_call, " gave ESTALE"));
    } else {
        accept(*handle.caller, result, handle.inode, handle.opened);
    }

    const bool is_closed_dirty = handle.dirty_since != NEVER && handle.caller->is_alive();
    note_failure(handle);
    if (is_closed_dirty) {
        reference_.inodes[handle.inode].versions.back().is_finished = true;
    }
    if (handle.fd >= 0) {
        handle.caller->discard(handle.fd);
    }
    handles_.remove_if([&](const Handle &other) { return &other == &handle; });
    return false;
}

bool Tree::write_at(Handle &handle, int64_t offset, const Step &step)
{
    Inode &inode = reference_.inodes[handle.inode];
    const bool appends = (handle.flags & O_APPEND) != 0;
    const WriteId write = run.new_write();

    age(handle.inode);
    Content after = inode.content;
    const bool is_append = offset >= after.max_size();
    const int64_t shortest = inode.since_sync.min_size();
    const Nanos unsynced = std::min(inode.first_unsynced, now());
    after.write(offset, step.size, write);
    note_change(handle, after, is_append);
    after.write(offset, step.size, ZEROS);
    inode.since_sync.merge(after);

    int result = 0;
    for (int64_t done = 0; done < step.size && result == 0; done += call_size(step)) {
        const std::string bytes =
            pattern(write, offset + done, std::min(call_size(step), step.size - done));

        result = handle.caller->write(handle.fd, appends ? -1 : offset + done, bytes,
                                      text("write ", write));
    }

    // If a fault has cut the file meanwhile, the bytes lie at an offset that they weren't made for.
    if (appends &&
        (run.faults.may_lose_unsynced(unsynced) || run.faults.outage(handle.dirty_since) ||
         (has_other_dirty_handle(handle) && run.faults.cluster_disturbed(handle.opened)))) {
        after.write(shortest, offset + step.size - shortest, ANY_BYTES);
        inode.since_close.merge(after);
        inode.since_sync.merge(after);
        inode.content = inode.since_close;
    }
    return conclude(handle, result);
}

// Appends, overwrites, or leaves a hole.
bool Tree::write_somewhere(Handle &handle, const Step &step)
{
    age(handle.inode);

    const Content &content = reference_.inodes[handle.inode].content;
    const int64_t size = content.max_size();
    const bool appends = (handle.flags & O_APPEND) != 0;
    if ((appends && content.min_size() != size) ||
        (size > run.plan.cache_bytes / 16 && size < run.plan.cache_bytes / 4)) {
        close_file(handle);
        return false;
    }

    int64_t offset = size * (step.target % 1000) / 1000;
    switch (appends ? 0 : step.target / 1000 % 8) {
    case 0:
    case 1:
    case 2: offset = size; break;
    case 3: offset = size + std::min<int64_t>(step.target, run.plan.cache_bytes / 512); break;
    case 4: offset = offset / 4096 * 4096; break;
    default: break;
    }
    return write_at(handle, offset, step);
}

bool Tree::cut(Handle &handle, int64_t size)
{
    age(handle.inode);

    Inode &inode = reference_.inodes[handle.inode];
    Content after = inode.content;
    inode.is_truncated |= size < after.max_size();
    inode.cut_short = std::min(inode.cut_short, size < after.max_size() ? now() : NEVER);
    after.truncate(size);
    note_change(handle, after);
    return conclude(handle, handle.caller->ftruncate(handle.fd, size));
}

bool Tree::sync(Handle &handle)
{
    note_finish(handle);
    if (!conclude(handle, handle.caller->fsync(handle.fd))) {
        return false;
    }
    if (!is_uncertain() && !handle.is_stale) {
        note_publication(handle, true);
    }
    return true;
}

bool Tree::close_file(Handle &handle)
{
    const InodeId id = handle.inode;
    const bool was_dirty = handle.dirty_since != NEVER;

    note_finish(handle);
    if (!conclude(handle, handle.caller->close(std::exchange(handle.fd, -1)))) {
        return false;
    }
    note_publication(handle, false);
    handles_.remove_if([&](const Handle &other) { return &other == &handle; });

    if (write_type == "CACHE_THROUGH" && was_dirty && reference_.links(id) > 0 && !is_uncertain() &&
        !std::ranges::contains(handles_, id, &Handle::inode) &&
        !reference_.inodes[id].may_be_lost && !bucket_has(id, reference_.inodes[id].published)) {
        fail("origin.write-through-returns-early",
             "close has returned in a CACHE_THROUGH directory, and the bucket lacks that version");
    }
    return true;
}

bool Tree::finish(Handle &handle, const Step &step)
{
    return (step.variant % 4 != 0 || sync(handle)) && close_file(handle);
}

bool Tree::write_whole(const Step &step, const Entry &entry)
{
    constexpr uint32_t MODES[] = {0644, 0644, 0644, 0600, 0666};
    const int flags = entry.inode == NO_INODE && step.variant % 3 == 0 ? O_EXCL : O_TRUNC;
    Handle *handle =
        open_file(step.node, entry, O_WRONLY | flags, MODES[step.variant / 7 % std::size(MODES)]);

    return handle != nullptr && write_at(*handle, 0, step) && finish(*handle, step) &&
           !is_uncertain();
}

// NO_INODE stands for all.
void Tree::close_handles(InodeId inode)
{
    for (auto next = handles_.begin(); next != handles_.end();) {
        Handle &handle = *next++;

        if (inode == NO_INODE || handle.inode == inode) {
            close_file(handle);
        }
    }
}

int Tree::read_file(Caller &caller, const Entry &entry)
{
    std::string bytes;
    const Nanos begin = now();
    const int result = caller.read_file(entry.path, bytes);

    if (accept(caller, result, entry.inode, begin)) {
        check_bytes(expected(entry.inode, caller.node), bytes, entry.inode,
                    text(entry.path, " on node ", caller.node));
    }
    return result;
}

Tree::Handle *Tree::choose_handle(const Step &step, bool writes)
{
    std::vector<Handle *> all;

    for (Handle &handle : handles_) {
        if (writes ? is_writable(handle.flags) && !handle.is_stale
                   : (handle.flags & O_ACCMODE) != O_WRONLY) {
            all.push_back(&handle);
        }
    }
    return all.empty() ? nullptr : all[step.subject % all.size()];
}

void Tree::create(const Step &step)
{
    if (const std::optional<Entry> place = choose_free_place(step.target)) {
        write_whole(step, *place);
    } else if (step.variant % 4 != 0) {
        recreate(step);
    } else if (const std::optional<Entry> existing = choose(step.subject, 0)) {
        const auto program = caller(step.node);
        const int fd = program->open(existing->path, O_WRONLY | O_CREAT | O_EXCL);

        if (fd >= 0) {
            program->discard(fd);
        }
        expect_refusal(*program, fd, {EEXIST}, "O_EXCL on the existing " + existing->path);
    }
}

void Tree::overwrite(const Step &step)
{
    if (const std::optional<Entry> file = choose(step.subject, S_IFREG)) {
        write_whole(step, *file);
    }
}

void Tree::replace(const Step &step)
{
    const std::optional<Entry> file = choose(step.subject, S_IFREG);

    if (!file) {
        return;
    }

    const std::string suffix = step.variant % 5 < 2 ? ".tmp" : text(".tmp", ++temporary_names_);
    Entry temporary = {file->path + suffix, {file->slot.first, file->slot.second + suffix}};
    if (reference_.at(temporary.slot) == NO_INODE && write_whole(step, temporary)) {
        temporary.inode = reference_.at(temporary.slot);
        move(step.node, temporary, *file, 0);
    }
}

void Tree::edit(const Step &step)
{
    const std::optional<Entry> file = choose(step.subject, S_IFREG);
    Handle *handle =
        file ? open_file(step.node, *file, step.variant % 3 == 0 ? O_WRONLY : O_RDWR) : nullptr;

    if (handle != nullptr && write_somewhere(*handle, step)) {
        finish(*handle, step);
    }
}

void Tree::append(const Step &step)
{
    const std::optional<Entry> file = choose(step.subject, S_IFREG);
    Handle *handle = file ? open_file(step.node, *file, O_WRONLY | O_APPEND) : nullptr;

    if (handle != nullptr && write_somewhere(*handle, step)) {
        finish(*handle, step);
    }
}

void Tree::truncate(const Step &step)
{
    const std::optional<Entry> file = choose(step.subject, S_IFREG);
    Handle *handle = file ? open_file(step.node, *file, O_WRONLY) : nullptr;

    if (handle == nullptr) {
        return;
    }

    const int64_t size = reference_.inodes[handle->inode].content.max_size();
    if (cut(*handle, step.target % 4 == 0 ? step.size : size * (step.target % 1000) / 1000)) {
        finish(*handle, step);
    }
}

void Tree::read(const Step &step)
{
    if (const std::optional<Entry> file = choose(step.subject, S_IFREG)) {
        read_file(*caller((step.node + static_cast<int>(step.variant % 4)) % NODES), *file);
    }
}

// As `sync FILE` does it, on the node that has written the file.
void Tree::sync_file(const Step &step)
{
    const std::optional<Entry> file = choose(step.subject, S_IFREG);
    const int node = file ? reference_.inodes[file->inode].last_writer : 0;
    Handle *handle =
        file && run.faults.has_mount(node) ? open_file(node, *file, O_RDONLY) : nullptr;

    if (handle != nullptr && sync(*handle)) {
        close_file(*handle);
    }
}

void Tree::sync_mount(const Step &step)
{
    const auto program = caller(step.node);
    const Nanos begin = now();
    const int fd = program->open(root, O_RDONLY | O_DIRECTORY);

    if (!accept(*program, fd)) {
        return;
    }
    if (step.variant % 2 == 0) {
        if (accept(*program, program->fsync(fd), NO_INODE, begin) && !is_uncertain()) {
            reference_.sync_names(step.node);
        }
    } else if (accept(*program, program->syncfs(fd), NO_INODE, begin)) {
        for (const Entry &entry : reference_.entries()) {
            Inode &inode = reference_.inodes[entry.inode];

            age(entry.inode);
            if (inode.last_writer == step.node && !inode.may_be_lost) {
                inode.at_syncfs = inode.since_close;
            }
        }
    }
    program->discard(fd);
}

void Tree::hold(const Step &step)
{
    constexpr int FLAGS[] = {
        O_RDWR,  O_RDWR, O_WRONLY, O_RDWR | O_TRUNC, O_WRONLY | O_APPEND, O_RDWR | O_APPEND,
        O_RDONLY};
    const int flags = FLAGS[step.variant % std::size(FLAGS)];
    const bool creates = step.target % 3 == 0 && is_writable(flags);
    const std::optional<Entry> file =
        creates ? choose_free_place(step.target) : choose(step.subject, S_IFREG);
    Handle *handle =
        file && handles_.size() < MOST_HANDLES ? open_file(step.node, *file, flags) : nullptr;

    if (handle != nullptr && is_writable(flags) && step.target % 5 != 0) {
        write_somewhere(*handle, step);
    }
}

void Tree::write_held(const Step &step)
{
    Handle *handle = choose_handle(step, true);

    if (handle != nullptr && step.variant % 11 == 0) {
        cut(*handle,
            reference_.inodes[handle->inode].content.max_size() * (step.target % 1000) / 900);
    } else if (handle != nullptr && write_somewhere(*handle, step) && step.variant % 4 == 0) {
        sync(*handle);
    }
}

void Tree::read_held(const Step &step)
{
    Handle *handle = choose_handle(step, false);
    std::string bytes;

    if (handle == nullptr || !conclude(*handle, handle->caller->read_all(handle->fd, bytes))) {
        return;
    }

    // Cached pages and the length may stay old until the next open.
    Content content = expected(handle->inode, handle->caller->node);
    if (handle->is_outdated || handle->is_stale) {
        content.merge(handle->since_open);
    }
    if (!content.allows(bytes)) {
        mismatch(handle->is_outdated ? "open-file.wrong-bytes-after-write-elsewhere"
                                     : "open-file.wrong-bytes",
                 text("descriptor ", handle->fd, " on node ", handle->caller->node, " has ",
                      content.difference(bytes)));
    }
}

void Tree::sync_held(const Step &step)
{
    if (Handle *handle = choose_handle(step, true)) {
        sync(*handle);
    }
}

void Tree::close_held(const Step &step)
{
    if (!handles_.empty()) {
        close_file(*std::next(handles_.begin(),
                              static_cast<std::ptrdiff_t>(step.subject % handles_.size())));
    }
}

} // namespace model
