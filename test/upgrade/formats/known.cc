#include "known.h"

#include <cstring>
#include <fstream>
#include <iomanip>
#include <sstream>

#include <gtest/gtest.h>
#include <openssl/sha.h>

// Salts and identities are part of the samples, so they must not be random.
// NOLINTNEXTLINE(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's name
extern "C" ssize_t __wrap_getrandom(void *buf, size_t len, unsigned /*flags*/)
{
    memset(buf, 0x5a, len);
    return static_cast<ssize_t>(len);
}

namespace formats
{

namespace
{

constexpr const char *kDigests = "test/upgrade/formats/digests.txt";
constexpr const char *kManual = "docs/internals/on-disk.md";

// The first 16 digits of what sha256sum(1) prints.
std::string Digest(const std::string &sample)
{
    unsigned char sum[SHA256_DIGEST_LENGTH];
    std::ostringstream hex;

    SHA256(reinterpret_cast<const unsigned char *>(sample.data()), sample.size(), sum);
    for (int i = 0; i < 8; i++) {
        hex << std::hex << std::setw(2) << std::setfill('0') << unsigned{sum[i]};
    }
    return hex.str();
}

// The rest of the first line that begins with `prefix`, or "".
std::string RestOfLine(const char *file, const std::string &prefix)
{
    std::istringstream lines(ReadFile(std::string(SOURCE_DIR "/") + file));

    for (std::string line; std::getline(lines, line);) {
        if (line.rfind(prefix, 0) == 0) {
            return line.substr(prefix.size());
        }
    }
    return "";
}

} // namespace

void ExpectKnown(const std::string &format, const std::string &version, const std::string &sample)
{
    const std::string key = format + " " + version + " ";
    const std::string stored = RestOfLine(kDigests, key);
    const std::string row = RestOfLine(kManual, "| `" + format + "` |");

    ASSERT_FALSE(sample.empty());
    ASSERT_FALSE(stored.empty()) << "A new version. Add this line to " << kDigests << ":\n"
                                 << key << Digest(sample);
    EXPECT_EQ(stored, Digest(sample))
        << "The format " << format << " has changed, but its version is still " << version
        << ". See \"Changing a format\" in test/upgrade/README.md.";
    EXPECT_NE(row.substr(0, row.find('|')).find("`" + version + "`"), std::string::npos)
        << "The table in " << kManual << " lacks version " << version << " of " << format;
}

std::string ReadFile(const std::string &path)
{
    const std::ifstream file(path, std::ios::binary);
    std::ostringstream bytes;

    EXPECT_TRUE(file.is_open()) << path;
    bytes << file.rdbuf();
    return bytes.str();
}

std::string NumberAfter(const std::string &text, const std::string &prefix)
{
    const size_t at = text.find(prefix);

    if (at == std::string::npos) {
        ADD_FAILURE() << "no '" << prefix << "' in: " << text;
        return "";
    }
    return std::to_string(std::stoul(text.substr(at + prefix.size())));
}

} // namespace formats
