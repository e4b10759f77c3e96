// The bytes that a file may have. Each byte of a write is a function of the write's number and of
// its offset in the file, so a large file costs a few extents, and wrong bytes tell whose they are.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace model
{

using WriteId = uint32_t;
constexpr WriteId ZEROS = 0;
constexpr WriteId ANY_BYTES = UINT32_MAX;

std::string pattern(WriteId write, int64_t offset, int64_t length);
// The write whose pattern the bytes begin with, if they are the start of a file. Otherwise ZEROS.
WriteId first_write(std::string_view bytes);

// A set of possible contents: a range of sizes, and for each byte the writes that it may come from.
class Content
{
  public:
    void write(int64_t offset, int64_t length, WriteId write);
    void truncate(int64_t size);
    // Afterwards the size and each byte may also be as in `other`.
    void merge(const Content &other);

    [[nodiscard]] int64_t min_size() const;
    [[nodiscard]] int64_t max_size() const;
    [[nodiscard]] bool allows_size(int64_t size) const;
    [[nodiscard]] bool is_exact() const;
    [[nodiscard]] bool is_first_byte_exact() const;
    [[nodiscard]] bool allows(std::string_view bytes) const;
    // Says where the bytes of a whole file are not allowed, and whose they are.
    [[nodiscard]] std::string difference(std::string_view bytes) const;

    bool operator==(const Content &) const = default;

  private:
    using Writes = std::vector<WriteId>; // sorted

    [[nodiscard]] const Writes &writes_at(int64_t offset) const;
    [[nodiscard]] int64_t first_wrong_byte(std::string_view bytes) const;

    int64_t min_size_ = 0;
    int64_t max_size_ = 0;
    // By first offset. The last extent has no end and holds the zeros that an extension would show.
    std::map<int64_t, Writes> extents_{{0, {ZEROS}}};
};

} // namespace model
