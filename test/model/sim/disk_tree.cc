#include "disk_tree.h"

#include <algorithm>
#include <charconv>
#include <climits>
#include <cstdio>
#include <ranges>

#include "disk.h"

namespace sim::disk
{
namespace
{

constexpr mode_t UMASK = 022;
constexpr int MOST_LINKS_FOLLOWED = 40;

Disk &current_disk()
{
    return *current_process()->machine->disk;
}

// ---- entries ----

// Makes the place's name refer to the inode, or to nothing. Returns the means to undo that.
std::function<void()> set_entry(const Place &place, const std::shared_ptr<Inode> &inode)
{
    return [directory = place.directory, name = place.name,
            before = exchange_entry(*place.directory, place.name, inode)] {
        exchange_entry(*directory, name, before);
    };
}

int create(Place &place, mode_t mode)
{
    if (place.error != 0 || place.inode != nullptr) {
        return place.error != 0 ? place.error : -EEXIST;
    }

    const std::shared_ptr<Journal> &journal = place.directory->journal;
    if (S_ISDIR(mode) && journal->free_pages() == 0) {
        return -ENOSPC;
    }
    place.inode = std::make_shared<Inode>(journal, S_ISLNK(mode) ? mode : mode & ~UMASK);
    journal->record(set_entry(place, place.inode));
    return 0;
}

// ---- paths ----

Place failure(int error)
{
    Place place;
    place.error = error;
    return place;
}

Place place_of(std::shared_ptr<Inode> inode)
{
    Place place;
    place.inode = std::move(inode);
    return place;
}

Place step(const Place &from, std::string_view name)
{
    if (const int error = from.error_unless_found()) {
        return failure(error);
    }
    if (!from.inode->is_directory()) {
        return failure(-ENOTDIR);
    }
    if (from.inode->links == 0 || name.size() > NAME_MAX) {
        return failure(from.inode->links == 0 ? -ENOENT : -ENAMETOOLONG);
    }
    if (name == "." || name == "..") {
        return place_of(name == "." ? from.inode : from.inode->parent.lock());
    }

    const auto entry = from.inode->entries.find(name);
    return {0, from.inode, std::string(name),
            entry != from.inode->entries.end() ? entry->second : nullptr};
}

Place walk(const Disk &disk, std::shared_ptr<Inode> start, std::string_view path,
           LastLink last_link, int &links_followed)
{
    Place place = place_of(path.starts_with('/') ? disk.root : std::move(start));
    const auto follow = [&] {
        if (place.inode != nullptr && S_ISLNK(place.inode->mode)) {
            place = ++links_followed > MOST_LINKS_FOLLOWED
                        ? failure(-ELOOP)
                        : walk(disk, place.directory, place.inode->target, LastLink::Follow,
                               links_followed);
        }
    };

    for (const auto name : std::views::split(path, '/')) {
        if (!name.empty()) {
            follow();
            place = step(place, std::string_view(name));
        }
    }
    if (last_link == LastLink::Follow || path.ends_with('/')) {
        follow();
    }
    if (path.ends_with('/') && place.inode != nullptr && !place.inode->is_directory()) {
        return failure(-ENOTDIR);
    }
    return place;
}

// Walks the path from the root, and creates what is missing.
Inode &install_path(Disk &disk, std::string_view path, mode_t mode)
{
    Place place = place_of(disk.root);

    for (const auto name : std::views::split(path, '/')) {
        if (!name.empty()) {
            place = step(place, std::string_view(name));
            const int error =
                create(place, name.end() == path.end() ? mode : S_IFDIR | ACCESSPERMS);
            if (error != 0 && error != -EEXIST) {
                unsupported(model::format("installing {}: error {}", path, -error));
            }
        }
    }
    disk.journal->commit_all();
    return *place.inode;
}

// ---- files of the kernel ----

std::shared_ptr<File> open_boot_id()
{
    const Machine &machine = *current_process()->machine;
    std::string text =
        model::format("{:08x}-0000-4000-8000-{:012x}\n", machine.number, machine.boots);
    const iovec part{text.data(), text.size()};
    std::shared_ptr<File> file = new_memory_file();

    file->write({&part, 1}, 0);
    file->flags = O_RDONLY;
    return file;
}

// The product does without the other files of /proc and /sys, as it must in some containers.
std::shared_ptr<File> open_kernel_file(std::string_view path)
{
    if (path == "/proc/sys/kernel/random/boot_id") {
        return open_boot_id();
    }
    return path == "/dev/null" ? new_null_device() : nullptr;
}

Place resolve_descriptor_link(std::string_view number, LastLink last_link)
{
    int fd = -1;

    if (std::from_chars(number.begin(), number.end(), fd).ptr != number.end() ||
        last_link != LastLink::Follow) {
        unsupported("a use of /proc/self/fd other than to reach an open file");
    }
    const auto file = file_as<DiskFile>(fd);
    return file != nullptr ? place_of(file->inode) : failure(-ENOENT);
}

// Leaves the inode to open in the place.
int prepare_open(Place &place, int flags, mode_t mode)
{
    const bool writes = (flags & O_ACCMODE) != O_RDONLY;

    if ((flags & O_CREAT) != 0 && (place.inode == nullptr || (flags & O_EXCL) != 0)) {
        return create(place, S_IFREG | mode);
    }
    if (const int error = place.error_unless_found()) {
        return error;
    }
    if ((flags & O_DIRECTORY) != 0 && !place.inode->is_directory()) {
        return -ENOTDIR;
    }
    if ((flags & O_TMPFILE) == O_TMPFILE) {
        place.inode = std::make_shared<Inode>(place.inode->journal, S_IFREG | (mode & ~UMASK));
        return writes ? 0 : -EINVAL;
    }
    if ((flags & O_PATH) != 0) {
        return 0;
    }
    if (place.inode->is_directory()) {
        return writes || (flags & (O_CREAT | O_TRUNC)) != 0 ? -EISDIR : 0;
    }
    if (!S_ISREG(place.inode->mode)) {
        return S_ISLNK(place.inode->mode) ? -ELOOP : -ENXIO;
    }
    if ((flags & O_TRUNC) != 0) {
        place.inode->truncate(0);
    }
    return 0;
}

// Whether the victim may be removed by a call that expects a directory, or one that does not.
int check_removal(const Inode &victim, bool expects_directory)
{
    if (victim.is_directory() != expects_directory) {
        return expects_directory ? -ENOTDIR : -EISDIR;
    }
    return victim.entries.empty() ? 0 : -ENOTEMPTY;
}

bool is_within(std::shared_ptr<Inode> directory, const Inode &ancestor)
{
    while (directory.get() != &ancestor && directory != directory->parent.lock()) {
        directory = directory->parent.lock();
    }
    return directory.get() == &ancestor;
}

} // namespace

std::shared_ptr<Inode> exchange_entry(Inode &directory, const std::string &name,
                                      const std::shared_ptr<Inode> &inode)
{
    auto entry = directory.entries.extract(name);
    std::shared_ptr<Inode> before = entry.empty() ? nullptr : entry.mapped();

    if (inode != nullptr) {
        directory.entries[name] = inode;
        inode->parent = directory.weak_from_this();
        inode->links++;
        inode->account();
    }
    if (before != nullptr) {
        before->links--;
        before->account();
    }
    directory.touch();
    return before;
}

Inode *inode_of(int fd)
{
    const auto file = file_as<DiskFile>(fd);
    return file != nullptr ? file->inode.get() : nullptr;
}

Place resolve(int directory_fd, std::string_view path, LastLink last_link)
{
    constexpr std::string_view DESCRIPTORS = "/proc/self/fd/";
    std::shared_ptr<Inode> start = current_disk().root;
    int links_followed = 0;

    if (path.empty() || path.size() >= PATH_MAX) {
        return failure(path.empty() ? -ENOENT : -ENAMETOOLONG);
    }
    if (path.starts_with(DESCRIPTORS)) {
        return resolve_descriptor_link(path.substr(DESCRIPTORS.size()), last_link);
    }
    if (directory_fd != AT_FDCWD && !path.starts_with('/')) {
        const auto directory = file_as<DiskFile>(directory_fd);
        if (directory == nullptr) {
            return failure(file_of(directory_fd) == nullptr ? -EBADF : -ENOTDIR);
        }
        start = directory->inode;
    }
    return walk(current_disk(), std::move(start), path, last_link, links_followed);
}

std::string absolute_path(const Place &place)
{
    std::string path = place.directory != nullptr ? "/" + place.name : "";
    auto inode = place.directory != nullptr ? place.directory : place.inode;

    if (!inode->is_directory()) {
        unsupported("the path of a file that was reached through its descriptor");
    }
    while (inode != current_disk().root) {
        const auto parent = inode->parent.lock();
        const auto entry = std::ranges::find_if(
            parent->entries, [&](const auto &candidate) { return candidate.second == inode; });
        path.insert(0, "/" + entry->first);
        inode = parent;
    }
    return path.empty() ? "/" : path;
}

int open_at(int directory_fd, std::string_view path, int flags, mode_t mode)
{
    // O_DIRECT promises no durability, so it changes nothing here.
    constexpr int KNOWN = O_ACCMODE | O_CREAT | O_EXCL | O_NOCTTY | O_TRUNC | O_APPEND |
                          O_NONBLOCK | O_SYNC | O_DIRECT | O_TMPFILE | O_NOFOLLOW | O_NOATIME |
                          O_CLOEXEC | O_PATH;
    if ((flags & ~KNOWN) != 0) {
        unsupported(model::format("open with flags {:#o}", flags));
    }

    std::shared_ptr<File> file = open_kernel_file(path);
    if (file == nullptr) {
        const bool follows =
            (flags & O_NOFOLLOW) == 0 && (flags & (O_CREAT | O_EXCL)) != (O_CREAT | O_EXCL);
        Place place = resolve(directory_fd, path, follows ? LastLink::Follow : LastLink::Keep);

        if (const int error = prepare_open(place, flags, mode & ALLPERMS)) {
            return error;
        }
        file = std::make_shared<DiskFile>(place.inode, flags);
    }
    return install(*current_process(), std::move(file), flags & O_CLOEXEC);
}

int open_beneath(int directory_fd, std::string_view path, int flags, bool follows_links)
{
    Inode *top = inode_of(directory_fd);
    if (top == nullptr || path.starts_with('/')) {
        return top == nullptr ? -EBADF : -EXDEV;
    }

    int links_followed = follows_links ? 0 : MOST_LINKS_FOLLOWED;
    const Place place =
        walk(current_disk(), top->shared_from_this(), path,
             (flags & O_NOFOLLOW) != 0 ? LastLink::Keep : LastLink::Follow, links_followed);
    if (place.error != 0) {
        return place.error;
    }
    return is_within(place.directory != nullptr ? place.directory : place.inode, *top)
               ? open_at(directory_fd, path, flags, 0)
               : -EXDEV;
}

int create_at(int directory_fd, std::string_view path, mode_t mode, std::string_view target)
{
    Place place = resolve(directory_fd, path, LastLink::Keep);
    const int error = create(place, mode);

    if (error == 0) {
        place.inode->target = target;
    }
    return error;
}

int link_at(int from_fd, std::string_view from, int to_fd, std::string_view to)
{
    const Place source = resolve(from_fd, from, LastLink::Keep);
    const Place target = resolve(to_fd, to, LastLink::Keep);

    if (const int error = source.error_unless_found(); error != 0 || target.error != 0) {
        return error != 0 ? error : target.error;
    }
    if (target.inode != nullptr || source.inode->is_directory()) {
        return target.inode != nullptr ? -EEXIST : -EPERM;
    }
    source.inode->journal->record(set_entry(target, source.inode));
    return 0;
}

int unlink_at(int directory_fd, std::string_view path, int flags)
{
    const Place place = resolve(directory_fd, path, LastLink::Keep);

    if (const int error = place.error_unless_found()) {
        return error;
    }
    if (const int error = check_removal(*place.inode, (flags & AT_REMOVEDIR) != 0)) {
        return error;
    }
    if (place.directory == nullptr) {
        return -EINVAL;
    }
    place.inode->journal->record(set_entry(place, nullptr));
    return 0;
}

int rename_at(int from_fd, std::string_view from, int to_fd, std::string_view to, unsigned flags)
{
    const Place source = resolve(from_fd, from, LastLink::Keep);
    const Place target = resolve(to_fd, to, LastLink::Keep);

    if ((flags & ~RENAME_NOREPLACE) != 0) {
        unsupported(model::format("renameat2 with flags {:#x}", flags));
    }
    if (const int error = source.error_unless_found(); error != 0 || target.error != 0) {
        return error != 0 ? error : target.error;
    }
    if (source.directory == nullptr || target.directory == nullptr) {
        return -EBUSY;
    }
    if (is_within(target.directory, *source.inode)) {
        return -EINVAL;
    }
    if (target.inode != nullptr) {
        if (flags == RENAME_NOREPLACE || target.inode == source.inode) {
            return flags == RENAME_NOREPLACE ? -EEXIST : 0;
        }
        if (const int error = check_removal(*target.inode, source.inode->is_directory())) {
            return error;
        }
    }

    auto restore_source = set_entry(source, nullptr);
    auto restore_target = set_entry(target, source.inode);
    source.inode->journal->record([restore_source, restore_target] {
        restore_target();
        restore_source();
    });
    return 0;
}

} // namespace sim::disk

namespace sim
{

Disk::Disk(int64_t capacity)
    : journal(std::make_shared<disk::Journal>(capacity)),
      root(std::make_shared<disk::Inode>(journal, S_IFDIR | 0755))
{
    root->parent = root;
    root->links = 1;
}

// Uncommitted operations and their inodes refer to each other.
Disk::~Disk()
{
    journal->commit_all();
}

std::shared_ptr<Disk> new_disk(int64_t capacity)
{
    auto disk = std::make_shared<Disk>(capacity);
    install_directory(*disk, "/tmp");
    return disk;
}

void install_file(Disk &disk, const std::string &path, std::string_view bytes)
{
    disk::Inode &inode = disk::install_path(disk, path, S_IFREG | DEFFILEMODE);

    inode.truncate(0);
    if (inode.write(bytes, 0) != bytes.size()) {
        unsupported(model::format("installing {} on a full disk", path));
    }
    inode.begin_sync();
    inode.end_sync(disk.journal->next_stamp());
    disk.journal->commit_all();
}

void install_directory(Disk &disk, const std::string &path)
{
    disk::install_path(disk, path, S_IFDIR | ACCESSPERMS);
}

void lose_power(Disk &disk)
{
    disk.journal->lose_power();
}

void set_full(Disk &disk, bool is_full)
{
    disk.journal->is_full = is_full;
}

void hang_until(Disk &disk, Nanos time)
{
    disk.journal->hung_until = std::max(disk.journal->hung_until, time);
}

int64_t create_socket_file(const char *path)
{
    const int error = disk::create_at(AT_FDCWD, path, S_IFSOCK | ACCESSPERMS);
    return error == -EEXIST ? -EADDRINUSE : error != 0 ? error : find_socket_file(path);
}

int64_t find_socket_file(const char *path)
{
    const disk::Place place = disk::resolve(AT_FDCWD, path, disk::LastLink::Follow);

    if (const int error = place.error_unless_found()) {
        return error;
    }
    return S_ISSOCK(place.inode->mode) ? static_cast<int64_t>(place.inode->number) : -ECONNREFUSED;
}

} // namespace sim
