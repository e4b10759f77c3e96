// Reads files of a mount in all ways there are, and knows what may come.
#ifndef GFS_SOAK_READER_H
#define GFS_SOAK_READER_H

#include <atomic>
#include <memory>
#include <random>
#include <string>
#include <vector>

#include "soak/origin.h"

namespace soak
{

enum class Way { Read, Random, Mapped, Direct, Copy, N };
constexpr const char *kWays[] = {"read", "random", "mapped", "direct", "copy"};

struct Counts {
    std::atomic<uint64_t> bytes{0}, whole[static_cast<size_t>(Way::N)]{}, stale{0}, absent{0},
        wrong{0};
    std::atomic<int64_t> longest_ms{0};        // of one open or read
    std::atomic<int64_t> longest_absent_ms{0}; // of ENOENT for a recreated file
};

// What all readers of one mount know together.
struct Shared {
    Shared(const Origin &o, std::string mountpoint, std::string directory)
        : origin(o), mount(std::move(mountpoint)), scratch(std::move(directory)), seen(o.files())
    {
    }
    void Wrong(const std::string &what); // counts and prints it

    const Origin &origin;
    const std::string mount;
    const std::string scratch;               // a directory for copies
    std::vector<std::atomic<uint32_t>> seen; // the newest version that a reader saw of each file
    Counts counts;
};

class Reader
{
  public:
    Reader(Shared *shared, uint64_t seed, std::string name);
    ~Reader();
    Reader(const Reader &) = delete;

    void Round(); // one file, in one way, and sometimes again through the same descriptor
    // The file as it is now, whole. False when that was not what came.
    bool IsPresent(uint32_t file);

  private:
    // One descriptor, or one copy: all bytes are of one version.
    struct Handle {
        uint32_t file;
        uint32_t floor;       // no older version may come
        uint32_t newest;      // of the origin, after the open
        uint32_t version = 0; // 0: no byte has been read
        int fd = -1;
        int64_t opened_ms = 0;
    };

    bool Open(Handle *h, Way way);
    bool MayBeAbsent(const Handle &h); // and counts it
    bool Read(Handle *h, Way way);     // false: not to the end, which was counted
    bool ReadRange(Handle *h, uint64_t offset, size_t size, size_t *out_n);
    bool ReadMapped(Handle *h);
    bool Copy(Handle *h);
    bool Check(Handle *h, uint64_t offset, const char *buf, size_t size);
    bool CheckEnd(Handle *h, uint64_t size);
    bool Failed(const Handle &h, const char *what, int error);
    void Took(int64_t from_ms);
    std::string Describe(const Handle &h) const;

    Shared *shared_;
    std::mt19937_64 random_;
    std::string name_;
    char *buf_; // aligned, for O_DIRECT
    std::vector<char> want_;
};

} // namespace soak

#endif
