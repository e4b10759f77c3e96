// A web directory whose files change all the time, and whose server is slow, cuts answers and ignores
// Range. Nothing is stored: a file's number, its version and an offset give each byte, so a reader
// sees at once of which version a byte is.
#ifndef GFS_SOAK_ORIGIN_H
#define GFS_SOAK_ORIGIN_H

#include <atomic>
#include <cstdint>
#include <mutex>
#include <random>
#include <string>

#include "unit/goosefs/ufs/fake_server.h"

namespace soak
{

constexpr uint64_t kUnit = 16; // bytes that name file, version and offset

// What version `version` of file `file` is. Each second version has the length of the one before.
uint64_t SizeOf(uint32_t file, uint32_t version);
bool IsDeleted(uint32_t file, uint32_t version);
void Fill(uint32_t file, uint32_t version, uint64_t offset, char *buf, size_t size);
uint32_t VersionAt(const char *unit); // of bytes at a multiple of kUnit

int64_t NowMs(); // monotonic

constexpr uint32_t kFilesMax = 1024;

// The state is shared by two processes, one that serves and one that changes and reads. In one, a reader
// whose mapping waits for the origin would hold up the origin's threads when they need memory.
class Origin
{
  public:
    // Forks: make it before there are threads. The server ends with the caller.
    Origin(uint32_t files, uint64_t seed);
    ~Origin();
    Origin(const Origin &) = delete;

    std::string Url() const;
    static std::string NameOf(uint32_t file);
    uint32_t files() const
    {
        return files_;
    }
    uint32_t VersionOf(uint32_t file) const
    {
        return state_->versions[file].load().number;
    }

    int64_t RecreatedAtMs(uint32_t file) const // by NowMs(); 0: never
    {
        return state_->recreated_ms[file];
    }

    void Change(uint32_t file); // another file is renamed to its place, or it is deleted
    void Behave();              // no more trouble
    std::string Report() const;

  private:
    struct Version {
        uint32_t number;
        uint32_t time_s;
    };
    struct State {
        std::atomic<Version> versions[kFilesMax];
        std::atomic<int64_t> recreated_ms[kFilesMax];
        std::atomic<bool> trouble;
        std::atomic<uint16_t> port;
        std::atomic<uint64_t> changes, requests, cut, failed, ranges_ignored;
    };

    [[noreturn]] void Serve();
    std::string Answer(const FakeRequest &request);
    std::string Index() const;
    std::string File(uint32_t file, const FakeRequest &request, unsigned dice) const;
    unsigned Dice();

    const uint32_t files_;
    State *state_;
    std::mutex mutex_;
    std::mt19937_64 random_;
    pid_t server_ = -1;
};

} // namespace soak

#endif
