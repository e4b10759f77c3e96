// The memory mappings of simulated processes. The host provides the memory, and gets it back when
// the process dies.

#include <sys/mman.h>

#include <algorithm>

#include "disk_file.h"

using namespace sim;
using namespace sim::disk;

namespace
{

struct Mapping {
    char *start;
    size_t length;
    std::shared_ptr<SeekableFile> file; // null if it is anonymous
    bool is_writable;
};

size_t whole_pages(size_t length)
{
    return (length + PAGE - 1) / PAGE * PAGE;
}

void unmap(const Mapping &mapping)
{
    host_munmap(mapping.start, mapping.length);
    if (mapping.file != nullptr) {
        mapping.file->unmap(mapping.is_writable);
        mapping.file->release();
    }
}

// Those of the current process, in the order of their creation, which unlike addresses repeats.
std::vector<Mapping> &mappings()
{
    static std::map<const Process *, std::vector<Mapping>> by_process;
    Process *process = current_process();
    const auto [entry, is_new] = by_process.try_emplace(process);

    if (is_new) {
        process->at_exit.emplace_back([process] {
            std::ranges::for_each(by_process.at(process), unmap);
            by_process.erase(process);
        });
    }
    return entry->second;
}

std::vector<Mapping>::iterator find_overlap(const void *address, size_t length)
{
    const auto *start = static_cast<const char *>(address);
    return std::ranges::find_if(mappings(), [&](const Mapping &mapping) {
        return mapping.start < start + length && start < mapping.start + mapping.length;
    });
}

void *map_file(void *address, size_t length, int protection, int flags, int fd, off_t offset)
{
    const auto file = file_as<SeekableFile>(fd);
    const bool is_writable = (protection & PROT_WRITE) != 0;

    if (flags != MAP_SHARED) {
        unsupported(model::format("mmap of a file with flags {:#x}", flags));
    }
    if (file == nullptr || !file->is_readable() || (is_writable && !file->is_writable())) {
        errno = file != nullptr ? EACCES : file_of(fd) != nullptr ? ENODEV : EBADF;
        return MAP_FAILED;
    }

    void *start =
        host_mmap(address, length, protection, flags, file->map(is_writable).fd(), offset);
    if (start == MAP_FAILED) {
        file->unmap(is_writable);
        return MAP_FAILED;
    }
    file->retain();
    mappings().push_back({static_cast<char *>(start), whole_pages(length), file, is_writable});
    return start;
}

} // namespace

SIM_LIBC(void *, mmap,
         (void *address, size_t length, int protection, int flags, int fd, off_t offset))
{
    SIM_OR_HOST(mmap, address, length, protection, flags, fd, offset)
    if ((flags & MAP_ANONYMOUS) == 0) {
        return map_file(address, length, protection, flags, fd, offset);
    }

    // The simulator maps stacks and arenas while a process runs, and they must outlive the process.
    void *start = host_mmap(address, length, protection, flags, -1, 0);
    if (start != MAP_FAILED && (flags & (MAP_STACK | MAP_NORESERVE | MAP_FIXED)) == 0) {
        mappings().push_back({static_cast<char *>(start), whole_pages(length), nullptr, false});
    }
    return start;
}

SIM_LIBC(void *, mmap64,
         (void *address, size_t length, int protection, int flags, int fd, off_t offset))
{
    return sim_mmap(address, length, protection, flags, fd, offset);
}

SIM_LIBC(int, munmap, (void *address, size_t length))
{
    SIM_OR_HOST(munmap, address, length)
    if (!current_process()->is_alive) {
        return host_munmap(address, length);
    }

    const auto found = find_overlap(address, length);
    if (found == mappings().end()) {
        return host_munmap(address, length);
    }
    if (found->start != address || found->length != whole_pages(length)) {
        unsupported("munmap of a part of a mapping");
    }

    const Mapping mapping = *found;
    mappings().erase(found);
    unmap(mapping);
    return 0;
}

SIM_LIBC(int, msync, (void *address, size_t length, int flags))
{
    SIM_OR_HOST(msync, address, length, flags)
    const auto found = find_overlap(address, length);
    if (found == mappings().end()) {
        return libc_result(-ENOMEM);
    }

    const auto *file = dynamic_cast<DiskFile *>(found->file.get());
    if (file != nullptr && (flags & MS_SYNC) != 0) {
        file->inode->journal->sync(*file->inode);
    }
    return 0;
}

// Simulated memory is never paged out, and the host's limit on locked memory must not decide a run.
SIM_LIBC(int, mlock, (const void *address, size_t length))
{
    SIM_OR_HOST(mlock, address, length)
    return 0;
}

SIM_LIBC(int, munlock, (const void *address, size_t length))
{
    SIM_OR_HOST(munlock, address, length)
    return 0;
}
