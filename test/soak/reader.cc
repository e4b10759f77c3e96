#include "soak/reader.h"

#include <fcntl.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <fstream>
#include <iostream>
#include <sstream>

extern char **environ;

namespace soak
{

namespace
{

constexpr size_t kBuf = 1 << 20;

// How long a recreated file may seem absent: the negative cache (1 s), the sync interval, a slow origin, and
// processes on the answer's path that are stopped for 3 s each.
constexpr int64_t kAbsentMs = 10000;

void Raise(std::atomic<int64_t> *maximum, int64_t value)
{
    int64_t known = *maximum;

    while (value > known && !maximum->compare_exchange_weak(known, value)) {
    }
}

} // namespace

void Shared::Wrong(const std::string &what)
{
    static std::mutex mutex;
    const std::lock_guard<std::mutex> lock(mutex);

    counts.wrong++;
    std::cout << "WRONG " << what << std::endl;
}

Reader::Reader(Shared *shared, uint64_t seed, std::string name)
    : shared_(shared), random_(seed), name_(std::move(name)), want_(kBuf)
{
    void *aligned = nullptr;

    if (posix_memalign(&aligned, 4096, kBuf) != 0) {
        abort();
    }
    buf_ = static_cast<char *>(aligned);
}

Reader::~Reader()
{
    free(buf_);
}

std::string Reader::Describe(const Handle &h) const
{
    return Origin::NameOf(h.file) + " by " + name_ + ": version " + std::to_string(h.version) +
           " of " + std::to_string(SizeOf(h.file, h.version)) + " bytes, newest " +
           std::to_string(shared_->origin.VersionOf(h.file)) + ": ";
}

// An old handle may be stale. Nothing else may happen.
bool Reader::Failed(const Handle &h, const char *what, int error)
{
    if (error == ESTALE) {
        shared_->counts.stale++;
    } else {
        shared_->Wrong(Describe(h) + what + ": " + strerror(error));
    }
    return false;
}

void Reader::Took(int64_t from_ms)
{
    Raise(&shared_->counts.longest_ms, NowMs() - from_ms);
}

bool Reader::MayBeAbsent(const Handle &h)
{
    const int64_t present_ms =
        IsDeleted(h.file, h.newest) ? 0 : h.opened_ms - shared_->origin.RecreatedAtMs(h.file);

    Raise(&shared_->counts.longest_absent_ms, present_ms);
    shared_->counts.absent++;
    return present_ms <= kAbsentMs;
}

bool Reader::Open(Handle *h, Way way)
{
    const std::string path = shared_->mount + "/" + Origin::NameOf(h->file);

    h->opened_ms = NowMs();
    h->floor = shared_->seen[h->file];
    h->fd = open(path.c_str(), O_RDONLY | O_CLOEXEC | (way == Way::Direct ? O_DIRECT : 0));
    const int error = errno;
    Took(h->opened_ms);
    h->newest = shared_->origin.VersionOf(h->file);
    if (h->fd >= 0) {
        return true;
    }
    if (error != ENOENT || !MayBeAbsent(*h)) {
        shared_->Wrong(Describe(*h) + "open: " + strerror(error));
    }
    return false;
}

bool Reader::Check(Handle *h, uint64_t offset, const char *buf, size_t size)
{
    const size_t skip = (kUnit - offset % kUnit) % kUnit;

    if (h->version == 0 && size >= skip + kUnit) {
        h->version = VersionAt(buf + skip);
        if (h->version < h->floor) {
            shared_->Wrong(Describe(*h) + "older than " + std::to_string(h->floor) +
                           ", which was seen before it was opened");
        }
        uint32_t known = shared_->seen[h->file];
        while (h->version > known &&
               !shared_->seen[h->file].compare_exchange_weak(known, h->version)) {
        }
    }
    if (h->version == 0) {
        return true; /* too few bytes to tell */
    }
    Fill(h->file, h->version, offset, want_.data(), size);
    shared_->counts.bytes += size;
    if (memcmp(buf, want_.data(), size) == 0) {
        return true;
    }
    size_t at = 0;
    while (buf[at] == want_[at]) {
        at++;
    }
    const size_t unit = at - std::min<size_t>(at, (offset + at) % kUnit);
    shared_->Wrong(Describe(*h) + "other bytes at " + std::to_string(offset + at) +
                   ", of version " +
                   (unit + kUnit <= size ? std::to_string(VersionAt(buf + unit)) : "?"));
    return false;
}

// The file ended, or is said to end, at `size`.
bool Reader::CheckEnd(Handle *h, uint64_t size)
{
    bool possible = h->version != 0 && SizeOf(h->file, h->version) == size;

    for (uint32_t v = h->floor; h->version == 0 && !possible && v <= h->newest; v++) {
        possible = SizeOf(h->file, v) == size;
    }
    if (!possible) {
        shared_->Wrong(Describe(*h) + "ends at " + std::to_string(size));
    }
    return possible;
}

// All of it, or up to the end of the file: the kernel returns what it has before a page that fails.
bool Reader::ReadRange(Handle *h, uint64_t offset, size_t size, size_t *out_n)
{
    size_t done = 0;
    ssize_t n = 1;

    while (n > 0 && done < size) {
        const int64_t from = NowMs();

        n = pread(h->fd, buf_ + done, size - done, static_cast<off_t>(offset + done));
        const int error = errno;
        Took(from);
        if (n < 0) {
            return Failed(*h, "read", error);
        }
        done += static_cast<size_t>(n);
    }
    *out_n = done;
    return Check(h, offset, buf_, done) && (done == size || CheckEnd(h, offset + done));
}

// write(2) reads the mapping: a page that can't be had is an error there, and no signal.
bool Reader::ReadMapped(Handle *h)
{
    struct stat st;

    if (fstat(h->fd, &st) != 0) {
        return Failed(*h, "fstat", errno);
    }
    if (st.st_size == 0) {
        return CheckEnd(h, 0);
    }
    const size_t size = static_cast<size_t>(st.st_size);
    char *map = static_cast<char *>(mmap(nullptr, size, PROT_READ, MAP_SHARED, h->fd, 0));
    if (map == MAP_FAILED) {
        return Failed(*h, "mmap", errno);
    }
    const int out = memfd_create("mapped", MFD_CLOEXEC);
    bool good = true;
    for (size_t at = 0; good && at < size; at += kBuf) {
        const size_t n = std::min(kBuf, size - at);

        const ssize_t written = pwrite(out, map + at, n, 0); // fewer: up to the page that failed

        if (written != static_cast<ssize_t>(n)) {
            good = Failed(*h, "mapping", written >= 0 || errno == EFAULT ? ESTALE : errno);
        } else {
            good = pread(out, buf_, n, 0) == static_cast<ssize_t>(n) && Check(h, at, buf_, n);
        }
    }
    close(out);
    munmap(map, size);
    return good && CheckEnd(h, size);
}

// cp(1) ends with status 0 only if the copy is whole.
bool Reader::Copy(Handle *h)
{
    const std::string from = shared_->mount + "/" + Origin::NameOf(h->file);
    const std::string to = shared_->scratch + "/" + name_;
    const std::string errors = to + ".err";
    std::string argv[] = {"cp", from, to};
    char *args[] = {argv[0].data(), argv[1].data(), argv[2].data(), nullptr};
    posix_spawn_file_actions_t actions;
    int status = -1;
    pid_t pid;

    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_addopen(&actions, 2, errors.c_str(), O_WRONLY | O_CREAT | O_TRUNC,
                                     0600);
    if (posix_spawnp(&pid, "cp", &actions, nullptr, args, environ) != 0) {
        abort();
    }
    posix_spawn_file_actions_destroy(&actions);
    waitpid(pid, &status, 0);
    h->newest = shared_->origin.VersionOf(h->file);
    if (status != 0) {
        std::stringstream text;
        text << std::ifstream(errors).rdbuf();
        const bool stale = text.str().find("Stale file handle") != std::string::npos;

        // Deleted; or deleted and made anew between cp's stat and its open.
        const bool gone = text.str().find("No such file") != std::string::npos ||
                          text.str().find("was replaced") != std::string::npos;
        if (gone && MayBeAbsent(*h)) {
            return false;
        }
        return Failed(*h, text.str().c_str(), stale ? ESTALE : EIO);
    }
    close(h->fd);
    h->fd = open(to.c_str(), O_RDONLY | O_CLOEXEC);
    h->version = 0; // cp has opened it a second time
    return Read(h, Way::Read);
}

bool Reader::Read(Handle *h, Way way)
{
    size_t n = 1;

    if (way == Way::Mapped) {
        return ReadMapped(h);
    }
    if (way == Way::Copy) {
        return Copy(h);
    }
    if (way == Way::Random) {
        struct stat st;

        if (fstat(h->fd, &st) != 0) {
            return Failed(*h, "fstat", errno);
        }
        for (int i = 0; i < 16; i++) {
            const uint64_t at = random_() % (static_cast<uint64_t>(st.st_size) + 1);

            if (!ReadRange(h, at, 1 + random_() % 100000, &n)) {
                return false;
            }
        }
        return CheckEnd(h, static_cast<uint64_t>(st.st_size));
    }
    const size_t step = way == Way::Direct ? 256 << 10 : 4096 << random_() % 9;
    for (uint64_t at = 0; n > 0; at += n) {
        if (!ReadRange(h, at, step, &n)) {
            return false;
        }
    }
    return true;
}

void Reader::Round()
{
    const Way way = static_cast<Way>(random_() % static_cast<uint64_t>(Way::N));
    Handle h = {static_cast<uint32_t>(random_() % shared_->origin.files()), 0, 0};

    if (!Open(&h, way)) {
        return;
    }
    bool good = Read(&h, way);
    // Old versions, too: after a while, and without the kernel's pages.
    for (int i = 0; good && way != Way::Copy && i < 2 && random_() % 3 == 0; i++) {
        usleep(static_cast<useconds_t>(random_() % 1500000));
        posix_fadvise(h.fd, 0, 0, POSIX_FADV_DONTNEED);
        good = Read(&h, way == Way::Direct ? way : Way::Read);
    }
    shared_->counts.whole[static_cast<size_t>(way)] += good ? 1 : 0;
    close(h.fd);
}

bool Reader::IsPresent(uint32_t file)
{
    const std::string path = shared_->mount + "/" + Origin::NameOf(file);
    const uint32_t version = shared_->origin.VersionOf(file);
    Handle h = {file, version, version, version};

    h.fd = open(path.c_str(), O_RDONLY | O_CLOEXEC);
    if (h.fd < 0) {
        return errno == ENOENT && IsDeleted(file, version);
    }
    uint64_t at = 0;
    ssize_t n;
    while ((n = pread(h.fd, buf_, kBuf, static_cast<off_t>(at))) > 0) {
        Fill(file, version, at, want_.data(), static_cast<size_t>(n));
        if (memcmp(buf_, want_.data(), static_cast<size_t>(n)) != 0) {
            break;
        }
        at += static_cast<uint64_t>(n);
    }
    close(h.fd);
    return n == 0 && at == SizeOf(file, version) && !IsDeleted(file, version);
}

} // namespace soak
