#include "writers/shared.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <random>

namespace writers
{

namespace
{

struct Head {
    uint32_t number;
    uint32_t version;
};

// Every byte depends on both, so a record of two versions is seen.
void Fill(const Head &head, char *out)
{
    uint64_t x = uint64_t{head.number} << 32 | head.version;

    memcpy(out, &head, sizeof(head));
    for (size_t i = sizeof(head); i < Records::kSize; i++) {
        x = x * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
        out[i] = static_cast<char>(x >> 56);
    }
}

// The kernel returns the cached pages before one that fails, and reports the error only to a read that begins there.
ssize_t ReadRecord(int fd, uint32_t number, char *out)
{
    const off_t at = static_cast<off_t>(number * Records::kSize);
    const ssize_t n = pread(fd, out, Records::kSize, at);
    const bool is_short = n > 0 && static_cast<size_t>(n) < Records::kSize;

    return is_short && pread(fd, out + n, 1, at + n) < 0 ? -1 : n;
}

} // namespace

bool Records::Put(int fd, int native, uint32_t number)
{
    char record[kSize];
    const off_t at = static_cast<off_t>(number * kSize);
    const uint32_t version = ++begun_[number];

    Fill({number, version}, record);
    const int64_t from = NowNs();
    const ssize_t n = pwrite(fd, record, kSize, at);
    const int error = errno;
    shared_->Took(from, name_ + ": write");
    if (n != static_cast<ssize_t>(kSize) || pwrite(native, record, kSize, at) != n) {
        shared_->Wrong(name_ + ": write of record " + std::to_string(number) + ": " +
                       (n < 0 ? strerror(error) : std::to_string(n)));
        return false;
    }
    return true;
}

// Some records, then fsync, in a file that is opened anew now and then.
void Records::Write(uint64_t seed)
{
    const int flags = O_RDWR | O_CREAT | O_CLOEXEC;
    const int native = open((shared_->native + "/" + name_).c_str(), flags, 0644);
    std::mt19937_64 random(seed);
    bool good = true;

    while (good && !shared_->stop) {
        const int64_t opens = NowNs();
        const int fd = open((shared_->mounts[0] + "/" + name_).c_str(), flags, 0644);

        shared_->Took(opens, name_ + ": open");
        if (fd < 0) {
            shared_->Wrong(name_ + ": open: " + strerror(errno));
            break;
        }
        for (uint64_t syncs = random() % 50 + 1; good && syncs > 0 && !shared_->stop; syncs--) {
            uint32_t count = count_;

            for (uint64_t i = random() % 8 + 1; good && i > 0; i--) {
                const bool appends = count < kMax && random() % 4 == 0;

                good = count == 0 || appends
                           ? Put(fd, native, count++)
                           : Put(fd, native, static_cast<uint32_t>(random() % count));
            }
            const int64_t from = NowNs();
            if (good && fsync(fd) != 0) {
                shared_->Wrong(name_ + ": fsync: " + strerror(errno));
                good = false;
            }
            shared_->Took(from, name_ + ": fsync");
            for (uint32_t i = 0; good && i < count; i++) {
                synced_[i] = begun_[i].load();
            }
            count_ = count;
            shared_->records++;
        }
        const int64_t closes = NowNs();
        const bool closed = close(fd) == 0;

        shared_->Took(closes, name_ + ": close");
        if (!closed) {
            shared_->Wrong(name_ + ": close: " + strerror(errno));
        }
    }
    close(native);
}

// `floor`: the version that was synced before the read.
void Records::Check(const char *record, uint32_t number, uint32_t floor, size_t by)
{
    char want[kSize];
    Head head;

    memcpy(&head, record, sizeof(head));
    Fill({number, head.version}, want);
    const bool whole = memcmp(record, want, kSize) == 0;
    /* A record that was written meanwhile may be seen half, as on any file system. */
    if ((!whole && begun_[number] == floor) || (whole && head.version < floor)) {
        shared_->Wrong(name_ + " by mount " + std::to_string(by) + ": record " +
                       std::to_string(number) + " has version " + std::to_string(head.version) +
                       (whole ? "" : " in part") + ", synced was " + std::to_string(floor));
    }
    shared_->reads++;
}

// ESTALE may come to readers: the client was killed, and the file has been opened anew by its writer since; or the writer
// opened it twice while the reader did once. It is counted.
void Records::Verify(uint64_t seed, size_t by)
{
    const std::string path = shared_->mounts[by] + "/" + name_;
    std::mt19937_64 random(seed);
    char record[kSize];

    while (!shared_->stop) {
        if (count_ == 0) {
            usleep(1000);
            continue;
        }
        const uint32_t count = count_;
        uint32_t floors[kMax];

        for (uint32_t i = 0; i < count; i++) {
            floors[i] = synced_[i];
        }
        const int fd = open(path.c_str(), O_RDONLY | O_CLOEXEC);
        if (fd < 0 && errno == ESTALE) {
            shared_->stale++;
            continue;
        }
        if (fd < 0) {
            shared_->Wrong(path + ": open: " + strerror(errno));
            return;
        }
        for (int i = 0; i < 20; i++) {
            const uint32_t number = static_cast<uint32_t>(random() % count);
            const ssize_t n = ReadRecord(fd, number, record);

            if (n < 0 && errno == ESTALE) {
                shared_->stale++;
                break;
            }
            if (n != static_cast<ssize_t>(kSize)) {
                shared_->Wrong(path + ": read of record " + std::to_string(number) + " of " +
                               std::to_string(count) + ": " +
                               (n < 0 ? strerror(errno) : std::to_string(n)));
                break;
            }
            Check(record, number, floors[number], by);
        }
        close(fd);
        usleep(static_cast<useconds_t>(random() % 20000));
    }
}

} // namespace writers
