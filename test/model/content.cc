#include "content.h"

#include <algorithm>
#include <cstring>

#include "text.h"

namespace model
{
namespace
{

constexpr int64_t WORD = 8;
constexpr int64_t PIECE = 4096;
constexpr uint64_t MULTIPLIER = 0x9e3779b97f4a7c15;
constexpr uint64_t INVERSE = 0xf1de83e19937733d;
constexpr WriteId MOST_WRITES = 1 << 20; // a word that decodes to more is no pattern
static_assert(MULTIPLIER * INVERSE == 1);

struct Source {
    WriteId write;
    int64_t offset;
};

uint64_t encode(WriteId write, int64_t index)
{
    const uint64_t product = (static_cast<uint64_t>(index) << 32 | write) * MULTIPLIER;

    return product ^ product >> 32;
}

Source decode(const char *bytes)
{
    uint64_t word = 0;

    memcpy(&word, bytes, WORD);
    word = (word ^ word >> 32) * INVERSE;
    return {static_cast<WriteId>(word), static_cast<int64_t>(word >> 32) * WORD};
}

// Writes at most PIECE bytes.
void fill(WriteId write, int64_t offset, int64_t length, char *out)
{
    uint64_t words[PIECE / WORD + 2];
    const int64_t skipped = offset % WORD;

    if (write == ZEROS) {
        memset(out, 0, length);
        return;
    }
    for (int64_t i = 0; i * WORD < skipped + length; i++) {
        words[i] = encode(write, offset / WORD + i);
    }
    memcpy(out, reinterpret_cast<const char *>(words) + skipped, length);
}

// Returns the index of the first byte that is from none of the writes, or -1.
int64_t check_piece(const std::vector<WriteId> &writes, int64_t offset, std::string_view bytes)
{
    const auto length = std::ssize(bytes);
    char expected[PIECE];

    for (const WriteId write : writes) {
        fill(write, offset, length, expected);
        if (write == ANY_BYTES || memcmp(expected, bytes.data(), length) == 0) {
            return -1;
        }
    }

    bool explained[PIECE] = {};
    for (const WriteId write : writes) {
        fill(write, offset, length, expected);
        for (int64_t i = 0; i < length; i++) {
            explained[i] |= expected[i] == bytes[i];
        }
    }
    const int64_t first = std::find(explained, explained + length, false) - explained;
    return first < length ? first : -1;
}

std::string name_of(WriteId write)
{
    return write == ZEROS ? "zeros" : text("write ", write);
}

std::string describe_bytes(std::string_view bytes, int64_t offset)
{
    if (bytes.substr(offset, WORD).find_first_not_of('\0') == std::string_view::npos) {
        return "zeros";
    }
    for (int64_t at = offset; at < offset + WORD && at + WORD <= std::ssize(bytes); at++) {
        const Source source = decode(bytes.data() + at);

        if (source.write != ZEROS && source.write < MOST_WRITES) {
            return name_of(source.write) +
                   (source.offset == at ? "" : text(", moved by ", at - source.offset));
        }
    }
    return "unknown bytes";
}

} // namespace

std::string pattern(WriteId write, int64_t offset, int64_t length)
{
    std::string bytes(length, '\0');

    for (int64_t done = 0; done < length; done += PIECE) {
        fill(write, offset + done, std::min(PIECE, length - done), bytes.data() + done);
    }
    return bytes;
}

WriteId first_write(std::string_view bytes)
{
    if (std::ssize(bytes) < WORD) {
        return ZEROS;
    }
    const Source source = decode(bytes.data());
    return source.offset == 0 && source.write < MOST_WRITES ? source.write : ZEROS;
}

const Content::Writes &Content::writes_at(int64_t offset) const
{
    return std::prev(extents_.upper_bound(offset))->second;
}

void Content::write(int64_t offset, int64_t length, WriteId write)
{
    const int64_t end = offset + length;

    if (length == 0) {
        return;
    }
    extents_.try_emplace(end, writes_at(end));
    extents_.erase(extents_.lower_bound(offset), extents_.find(end));
    extents_[offset] = {write};
    min_size_ = std::max(min_size_, end);
    max_size_ = std::max(max_size_, end);
}

void Content::truncate(int64_t size)
{
    extents_.erase(extents_.lower_bound(size), extents_.end());
    extents_[size] = {ZEROS};
    min_size_ = max_size_ = size;
}

void Content::merge(const Content &other)
{
    for (const auto &[offset, writes] : other.extents_) {
        extents_.try_emplace(offset, writes_at(offset));
    }
    for (auto &[offset, writes] : extents_) {
        for (const WriteId write : other.writes_at(offset)) {
            const auto place = std::ranges::lower_bound(writes, write);

            if (place == writes.end() || *place != write) {
                writes.insert(place, write);
            }
        }
    }
    min_size_ = std::min(min_size_, other.min_size_);
    max_size_ = std::max(max_size_, other.max_size_);
}

int64_t Content::min_size() const
{
    return min_size_;
}

int64_t Content::max_size() const
{
    return max_size_;
}

bool Content::allows_size(int64_t size) const
{
    return size >= min_size_ && size <= max_size_;
}

bool Content::is_exact() const
{
    return min_size_ == max_size_ && std::ranges::all_of(extents_, [](const auto &extent) {
               return extent.second.size() == 1 && extent.second[0] != ANY_BYTES;
           });
}

bool Content::is_first_byte_exact() const
{
    return min_size_ > 0 && writes_at(0).size() == 1;
}

int64_t Content::first_wrong_byte(std::string_view bytes) const
{
    const int64_t size = std::ssize(bytes);

    for (int64_t offset = 0; offset < size;) {
        const auto next = extents_.upper_bound(offset);
        const int64_t end =
            std::min({size, offset + PIECE, next == extents_.end() ? size : next->first});
        const int64_t wrong =
            check_piece(std::prev(next)->second, offset, bytes.substr(offset, end - offset));

        if (wrong >= 0) {
            return offset + wrong;
        }
        offset = end;
    }
    return -1;
}

bool Content::allows(std::string_view bytes) const
{
    return allows_size(std::ssize(bytes)) && first_wrong_byte(bytes) < 0;
}

std::string Content::difference(std::string_view bytes) const
{
    const int64_t wrong = first_wrong_byte(bytes);
    std::string message = text(bytes.size(), " bytes");

    if (!allows_size(std::ssize(bytes))) {
        message +=
            text(" instead of ", min_size_, min_size_ < max_size_ ? text(" to ", max_size_) : "");
    }
    if (wrong >= 0) {
        const char *separator = " instead of ";

        message += text(", at offset ", wrong, " ", describe_bytes(bytes, wrong));
        for (const WriteId write : writes_at(wrong)) {
            message += separator + name_of(write);
            separator = " or ";
        }
    }
    return message;
}

} // namespace model
