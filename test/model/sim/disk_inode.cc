#include "disk_inode.h"

#include <algorithm>
#include <cerrno>
#include <cstring>

namespace sim::disk
{
namespace
{

constexpr dev_t DEVICE = 0x801;
constexpr int64_t BEYOND_ALL_FILES = int64_t{1} << 62;

int64_t pages_for(int64_t bytes)
{
    return (bytes + PAGE - 1) / PAGE;
}

timespec to_timespec(Nanos time)
{
    return {.tv_sec = time / SECOND, .tv_nsec = time % SECOND};
}

template <typename Map> Map extract_range(Map &map, int64_t first, int64_t end)
{
    Map range;
    for (auto entry = map.lower_bound(first); entry != map.end() && entry->first < end;) {
        range.insert(range.end(), map.extract(entry++));
    }
    return range;
}

// Drops the states before the last durable one.
template <typename State> void forget_overwritten(std::vector<State> &states, Stamp synced)
{
    const auto unsynced = std::ranges::upper_bound(states, synced, {}, &State::stamp);
    if (unsynced != states.begin()) {
        states.erase(states.begin(), unsynced - 1);
    }
}

} // namespace

// ---- metadata ----

Inode::Inode(std::shared_ptr<Journal> its_journal, mode_t its_mode)
    : journal(std::move(its_journal)), number(journal->next_inode_number()), mode(its_mode),
      modified_at_(wall_now()), changed_at_(modified_at_)
{
}

void Inode::stat(struct stat &status) const
{
    status = {};
    status.st_dev = DEVICE;
    status.st_ino = number;
    status.st_mode = mode;
    status.st_uid = user;
    status.st_gid = group;
    status.st_nlink = is_directory() ? 2 * links : links;
    status.st_size = is_directory() ? PAGE : S_ISLNK(mode) ? std::ssize(target) : size();
    status.st_blksize = PAGE;
    status.st_blocks = std::ssize(pages_) * (PAGE / 512);
    status.st_atim = status.st_mtim = to_timespec(modified_at_);
    status.st_ctim = to_timespec(changed_at_);
}

void Inode::touch()
{
    modified_at_ = changed_at_ = wall_now();
}

void Inode::set_modified_at(Nanos time)
{
    modified_at_ = time;
    changed_at_ = wall_now();
}

void Inode::set_mode(mode_t permissions)
{
    journal->record([self = shared_from_this(), before = mode] { self->mode = before; });
    mode = (mode & S_IFMT) | (permissions & ALLPERMS);
    changed_at_ = wall_now();
}

void Inode::set_attribute(const std::string &name, std::string_view value)
{
    journal->record(
        [self = shared_from_this(), before = attributes] { self->attributes = before; });
    attributes[name] = value;
    changed_at_ = wall_now();
}

void Inode::account()
{
    const int64_t pages = links > 0 || opens > 0 ? std::ssize(pages_) : 0;
    journal->used_pages += pages - charged_pages_;
    charged_pages_ = pages;
}

// ---- data ----

size_t Inode::read(char *into, size_t length, int64_t offset)
{
    const int64_t end = std::min(offset + static_cast<int64_t>(length), size());

    collect_mapped_stores();
    copy_out(into, offset, end);
    return std::max<int64_t>(end - offset, 0);
}

void Inode::copy_out(char *into, int64_t offset, int64_t end) const
{
    auto page = pages_.lower_bound(offset / PAGE);
    for (int64_t position = offset; position < end;) {
        const int64_t count = std::min(PAGE - position % PAGE, end - position);
        const bool exists = page != pages_.end() && page->first == position / PAGE;
        const Bytes *bytes = exists ? (page++)->second.bytes.get() : nullptr;

        if (bytes != nullptr) {
            memcpy(into + (position - offset), bytes->data() + position % PAGE, count);
        } else {
            memset(into + (position - offset), 0, count);
        }
        position += count;
    }
}

Inode::Bytes &Inode::dirty_page(int64_t index)
{
    Version &page = pages_[index];

    if (page.stamp <= sync_begun_) {
        history_[index].push_back(page);
        page.bytes = page.bytes != nullptr ? std::make_shared<Bytes>(*page.bytes)
                                           : std::make_shared<Bytes>();
        page.stamp = journal->next_stamp();
        journal->note_dirty(*this);
        account();
    }
    return *page.bytes;
}

size_t Inode::write(std::string_view bytes, int64_t offset)
{
    // A tiny file fits into its inode, as in Btrfs. That lets a master start on a full disk.
    const bool is_inline = offset + std::ssize(bytes) <= PAGE / 2;
    int64_t done = 0;

    while (done < std::ssize(bytes)) {
        const int64_t position = offset + done;
        const int64_t count = std::min(PAGE - position % PAGE, std::ssize(bytes) - done);

        if (journal->free_pages() == 0 && !pages_.contains(position / PAGE) && !is_inline) {
            break;
        }
        memcpy(dirty_page(position / PAGE).data() + position % PAGE, bytes.data() + done, count);
        done += count;
    }

    if (done > 0) {
        grow(offset + done);
        update_mirror(offset, offset + done);
        touch();
    }
    return done;
}

void Inode::grow(int64_t length)
{
    if (length <= size()) {
        return;
    }
    sizes_.push_back({journal->next_stamp(), length});
    journal->note_dirty(*this);
    if (mirror_ != nullptr) {
        mirror_->resize(length);
    }
}

void Inode::truncate(int64_t length)
{
    if (length > size()) {
        grow(length);
    } else if (length < size() || pages_.lower_bound(pages_for(length)) != pages_.end()) {
        discard(length, BEYOND_ALL_FILES, true);
    }
    touch();
}

int Inode::allocate(int64_t offset, int64_t length, bool keeps_size)
{
    for (int64_t index = offset / PAGE; index < pages_for(offset + length); index++) {
        if (journal->free_pages() == 0 && !pages_.contains(index)) {
            return -ENOSPC; // As in ext4, the file keeps what it has got so far.
        }
        pages_.try_emplace(index, Version{PREALLOCATED, nullptr});
        account();
    }
    if (!keeps_size && offset + length > size()) {
        grow(offset + length);
        touch();
    }
    return 0;
}

void Inode::punch_hole(int64_t offset, int64_t length)
{
    // ext4 leaves the blocks beyond the page in which the file ends.
    if (offset < size()) {
        discard(offset, std::min(offset + length, pages_for(size()) * PAGE), false);
        touch();
    }
}

// Freeing blocks is an operation of the journal, so a power failure undoes it whole or not at all.
void Inode::discard(int64_t from, int64_t to, bool truncates)
{
    const int64_t first = from / PAGE;
    const int64_t end = pages_for(to);

    collect_mapped_stores();
    Pages pages = extract_range(pages_, first, end);
    History history = extract_range(history_, first, end);
    for (const int64_t edge : {first, end - 1}) {
        const int64_t zero_from = std::max<int64_t>(from - edge * PAGE, 0);
        const int64_t zero_to = std::min(to - edge * PAGE, PAGE);

        if (zero_to - zero_from < PAGE && pages.contains(edge)) {
            pages_[edge] = pages[edge];
            if (history.contains(edge)) {
                history_[edge] = history[edge];
            }
            zero_in_all_versions(edge, zero_from, zero_to);
        }
    }

    journal->record([self = shared_from_this(), first, end, pages = std::move(pages),
                     history = std::move(history),
                     sizes = truncates ? sizes_ : std::vector<Size>{}]() mutable {
        extract_range(self->pages_, first, end);
        extract_range(self->history_, first, end);
        self->pages_.merge(pages);
        self->history_.merge(history);
        if (!sizes.empty()) {
            self->sizes_ = sizes;
        }
        self->journal->note_dirty(*self);
    });

    if (truncates) {
        sizes_ = {{0, from}};
    }
    update_mirror(from, std::min(to, size()));
    account();
}

void Inode::zero_in_all_versions(int64_t index, int64_t from, int64_t to)
{
    const auto zero = [&](Version &version) {
        if (version.bytes != nullptr) {
            version.bytes = std::make_shared<Bytes>(*version.bytes);
            memset(version.bytes->data() + from, 0, to - from);
        }
    };

    zero(pages_.at(index));
    if (const auto earlier = history_.find(index); earlier != history_.end()) {
        std::ranges::for_each(earlier->second, zero);
    }
}

int64_t Inode::seek_data(int64_t offset) const
{
    auto page = pages_.lower_bound(offset / PAGE);
    while (page != pages_.end() && page->second.bytes == nullptr) {
        ++page;
    }
    return offset < size() && page != pages_.end() && page->first * PAGE < size()
               ? std::max(offset, page->first * PAGE)
               : -ENXIO;
}

int64_t Inode::seek_hole(int64_t offset) const
{
    int64_t index = offset / PAGE;
    for (auto page = pages_.find(index);
         page != pages_.end() && page->first == index && page->second.bytes != nullptr; ++page) {
        index++;
    }
    return offset < size() ? std::clamp(index * PAGE, offset, size()) : -ENXIO;
}

// ---- mappings ----

HostMemory &Inode::map(bool is_writable)
{
    if (mappings_++ == 0) {
        mirror_ = std::make_unique<HostMemory>();
        update_mirror(0, size());
    }
    writable_mappings_ += is_writable;
    return *mirror_;
}

void Inode::unmap(bool is_writable)
{
    collect_mapped_stores();
    writable_mappings_ -= is_writable;
    if (--mappings_ == 0) {
        mirror_.reset();
    }
}

void Inode::update_mirror(int64_t from, int64_t to)
{
    if (mirror_ == nullptr) {
        return;
    }
    mirror_->resize(size());
    if (from < to) {
        copy_out(mirror_->bytes() + from, from, to);
    }
}

// Nothing reports a store through a mapping, so it is found by comparison. That is affordable,
// because the only file that is mapped for writing is the lock file of LMDB.
void Inode::collect_mapped_stores()
{
    if (writable_mappings_ == 0) {
        return;
    }
    for (int64_t position = 0; position < size(); position += PAGE) {
        const int64_t count = std::min(PAGE, size() - position);
        Bytes known;

        copy_out(known.data(), position, position + count);
        if (memcmp(known.data(), mirror_->bytes() + position, count) != 0) {
            memcpy(dirty_page(position / PAGE).data(), mirror_->bytes() + position, count);
        }
    }
}

// ---- durability ----

void Inode::begin_sync()
{
    collect_mapped_stores();
    sync_begun_ = journal->next_stamp();
}

bool Inode::end_sync(Stamp stamp)
{
    synced_ = std::max(synced_, stamp);
    for (auto entry = history_.begin(); entry != history_.end();) {
        forget_overwritten(entry->second, synced_);
        entry = pages_.at(entry->first).stamp <= synced_ ? history_.erase(entry) : std::next(entry);
    }
    forget_overwritten(sizes_, synced_);
    return history_.empty() && sizes_.size() == 1;
}

void Inode::lose_power(const Survival &survival)
{
    // A discard that was undone may have brought back versions that a sync has overwritten since.
    end_sync(synced_);

    for (auto &[index, versions] : history_) {
        versions.push_back(pages_.at(index));
        pages_[index] = versions[survival.choose(versions.size())];
    }
    trace("disk: inode {} had {} dirty pages and {} sizes", number, history_.size(), sizes_.size());
    history_.clear();
    sizes_ = {{0, sizes_[survival.choose(sizes_.size())].size}};

    std::erase_if(pages_, [&](const auto &page) {
        const Stamp stamp = page.second.stamp;
        return stamp == HOLE || (stamp != PREALLOCATED && page.first >= pages_for(size()));
    });
    if (size() % PAGE != 0 && pages_.contains(size() / PAGE)) {
        zero_in_all_versions(size() / PAGE, size() % PAGE, PAGE);
    }
    synced_ = sync_begun_ = journal->next_stamp();
    account();
}

} // namespace sim::disk
