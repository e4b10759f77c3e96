// The volume as the model sees it: a bucket, whose changes are the differences between two scans.
#include "volume.h"

#include <deque>
#include <ranges>

#include "../protectable.h"
#include "disk.h"
#include "disk_tree.h"

namespace sim::volume
{
namespace
{

using disk::Inode;

// The driver writes a file under such a name, and then renames it.
constexpr std::string_view TEMPORARY_PREFIX = ".goosefs-new-";
constexpr Nanos TEMPORARY_PATIENCE = 10 * SECOND;

struct Version {
    uint64_t inode = 0; // 0 for a temporary file
    Nanos modified_at = 0;
    mode_t mode = 0;
    uid_t user = 0;
    gid_t group = 0;

    bool operator==(const Version &) const = default;
};

struct Entry {
    Version version;
    Inode *inode = nullptr; // valid only until the next change
};

using Scan = std::map<std::string, Entry>;

struct Volume {
    Disk disk{int64_t{1} << 40};
    Scan published;
    std::deque<model::BucketChange> undelivered;
    std::vector<std::function<void(const model::BucketChange &)>> observers;
    bool has_young_temporary = false;
    bool is_scan_scheduled = false;
};

Volume *the_volume; // null unless it is the origin

// A temporary file shows only once its writer seems to have left it. It shows in the root and
// without bytes, because it is no copy of a file on which a check could rely.
void scan_temporary(const std::string &name, const Inode &inode, Scan &scan)
{
    if (the_volume->published.contains(name) ||
        (inode.opens == 0 && inode.changed_at() + TEMPORARY_PATIENCE <= wall_now())) {
        scan[name] = {};
    } else {
        the_volume->has_young_temporary = true;
    }
}

void scan_directory(const Inode &directory, const std::string &prefix, Scan &scan)
{
    for (const auto &[name, inode] : directory.entries) {
        if (name.starts_with(TEMPORARY_PREFIX)) {
            scan_temporary(name, *inode, scan);
            continue;
        }

        const bool is_directory = inode->is_directory();
        const std::string key = prefix + name + (is_directory ? "/" : "");
        scan[key] = {{inode->number, is_directory ? 0 : inode->modified_at(), inode->mode,
                      inode->user, inode->group},
                     inode.get()};
        if (is_directory) {
            scan_directory(*inode, key, scan);
        }
    }
}

model::Object object_of(const Entry &entry)
{
    std::string bytes = entry.inode != nullptr ? entry.inode->target : "";

    if (S_ISREG(entry.version.mode)) {
        bytes.resize(entry.inode->size());
        entry.inode->read(bytes.data(), bytes.size(), 0);
    }
    return {std::make_shared<const std::string>(std::move(bytes)),
            {{"mode", std::to_string(entry.version.mode)},
             {"uid", std::to_string(entry.version.user)},
             {"gid", std::to_string(entry.version.group)}}};
}

// A rename becomes puts and then deletes, so that no state in between lacks a file.
void collect_changes(bool by_other_tool)
{
    Volume &volume = *the_volume;
    Scan scan;

    volume.has_young_temporary = false;
    scan_directory(root(), "", scan);
    for (const auto &[key, entry] : scan) {
        const auto before = volume.published.find(key);
        if (before == volume.published.end() || before->second.version != entry.version) {
            volume.undelivered.push_back({key, object_of(entry), by_other_tool});
        }
    }
    for (const auto &[key, entry] : std::views::reverse(volume.published)) {
        if (!scan.contains(key)) {
            volume.undelivered.push_back({key, std::nullopt, by_other_tool});
        }
    }
    volume.published = std::move(scan);

    if (volume.has_young_temporary && !std::exchange(volume.is_scan_scheduled, true)) {
        at(now() + TEMPORARY_PATIENCE, [] {
            the_volume->is_scan_scheduled = false;
            publish_changes();
        });
    }
}

void deliver_changes()
{
    for (auto &changes = the_volume->undelivered; !changes.empty(); changes.pop_front()) {
        for (const auto &observer : the_volume->observers) {
            observer(changes.front());
        }
    }
}

std::shared_ptr<Inode> find_entry(const Inode &directory, std::string_view name)
{
    const auto entry = directory.entries.find(name);
    return entry != directory.entries.end() ? entry->second : nullptr;
}

// Returns the directory of the key's last name, and leaves only that name in `key`, or returns null.
// With `makes`, missing directories are made, in the place of a file if need be.
Inode *enter_directories(std::string_view &key, bool makes)
{
    Inode *directory = &root();

    for (size_t slash = key.find('/'); slash != std::string_view::npos; slash = key.find('/')) {
        std::shared_ptr<Inode> next = find_entry(*directory, key.substr(0, slash));

        if (next == nullptr || !next->is_directory()) {
            if (!makes) {
                return nullptr;
            }
            next = std::make_shared<Inode>(directory->journal, S_IFDIR | 0755);
            disk::exchange_entry(*directory, std::string(key.substr(0, slash)), next);
        }
        directory = next.get();
        key.remove_prefix(slash + 1);
    }
    return directory;
}

class OtherTool final : public model::ProtectableBucket
{
  public:
    // Some tools rewrite a file in place, and others rename a new one over it.
    void put(const std::string &key, std::string bytes) override
    {
        std::string_view name = key;
        Inode &directory = *enter_directories(name, true);

        trace("volume: another tool puts {} bytes={}", key, bytes.size());
        if (!name.empty()) {
            std::shared_ptr<Inode> file = find_entry(directory, name);

            if (file == nullptr || !S_ISREG(file->mode) || file->links > 1 || chance(0.5)) {
                file = std::make_shared<Inode>(directory.journal, S_IFREG | 0644);
                disk::exchange_entry(directory, std::string(name), file);
            }
            file->truncate(0);
            file->write(bytes, 0);
            // The model's puts take no time, and only the date tells versions of one size apart.
            last_put_ = std::max(wall_now(), last_put_ + 1);
            file->set_modified_at(last_put_);
        }
        finish();
    }

    // A directory goes only by a key with a slash, and only if it is empty.
    void remove(const std::string &key) override
    {
        std::string_view name(key.data(), key.size() - (key.ends_with('/') ? 1 : 0));
        Inode *directory = enter_directories(name, false);
        const auto victim = directory != nullptr ? find_entry(*directory, name) : nullptr;

        trace("volume: another tool deletes {}", key);
        if (victim != nullptr && victim->is_directory() == key.ends_with('/') &&
            victim->entries.empty()) {
            disk::exchange_entry(*directory, std::string(name), nullptr);
            finish();
        }
    }

    void protect(const std::string &directory) override
    {
        std::string_view rest = directory;

        volume::protect(*enter_directories(rest, true));
        finish();
    }

    void observe(std::function<void(const model::BucketChange &)> observer) override
    {
        the_volume->observers.push_back(std::move(observer));
    }

  private:
    static void finish()
    {
        collect_changes(true);
        deliver_changes();
    }

    Nanos last_put_ = 0;
};

} // namespace

Inode &root()
{
    return *the_volume->disk.root;
}

bool has(const Inode *inode)
{
    return the_volume != nullptr && inode != nullptr && inode->journal == the_volume->disk.journal;
}

// An event delivers them, because an observer must not run in a process.
void publish_changes()
{
    collect_changes(false);
    if (!the_volume->undelivered.empty()) {
        at(now(), deliver_changes);
    }
}

} // namespace sim::volume

namespace sim
{

void mount_volume(Disk &disk)
{
    if (volume::the_volume == nullptr) {
        volume::the_volume = new volume::Volume;
        volume::root().set_mode(ACCESSPERMS);
    }

    const std::string_view parent = VOLUME_PARENT;
    install_directory(disk, VOLUME_PARENT);
    disk.root->entries.find(parent.substr(1))->second->entries[VOLUME_PATH + parent.size() + 1] =
        volume::the_volume->disk.root;
}

model::Bucket &volume_bucket()
{
    static volume::OtherTool bucket;

    return bucket;
}

} // namespace sim
