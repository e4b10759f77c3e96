#include <gfs/base/text.h>

#include <iconv.h>

#include <random>
#include <string>

#include <gtest/gtest.h>

namespace
{
std::string Decode(const std::string &bytes, bool trim = false)
{
    gfs_buf text;
    gfs_err err = GFS_ERR_INIT;
    gfs_buf_init(&text, 4096);
    gfs_buf_append(&text, bytes.data(), bytes.size());
    const int rc = gfs_text_decode(&text, "file", &err);
    if (trim) {
        gfs_text_trim(&text);
    }
    std::string out = rc == 0 ? gfs_buf_str(&text) : err.text;
    gfs_buf_fini(&text);
    return out;
}

std::string Iconv(std::u32string text, const char *encoding)
{
    iconv_t converter = iconv_open(encoding, "WCHAR_T");
    std::string out(text.size() * 4 + 4, '\0');
    char *from = reinterpret_cast<char *>(text.data());
    char *to = out.data();
    size_t left = text.size() * 4;
    size_t room = out.size();
    EXPECT_EQ(iconv(converter, &from, &left, &to, &room), 0u);
    iconv_close(converter);
    return out.substr(0, out.size() - room);
}

TEST(Text, EveryEncodingGivesWhatIconvGives)
{
    for (unsigned seed = 1; seed <= 200; seed++) {
        std::mt19937 random(seed);
        std::u32string text = U"ab";
        for (int i = 0; i < 50; i++) {
            const auto code = static_cast<char32_t>(1 + random() % (0x10ffffu >> random() % 14));
            text += code >= 0xd800 && code < 0xe000 ? U'x' : code;
        }
        for (const char *encoding : {"UTF-8", "UTF-16LE", "UTF-16BE"}) {
            ASSERT_EQ(Decode(Iconv(text, encoding)), Iconv(text, "UTF-8")) << seed;
            ASSERT_EQ(Decode(Iconv(U"\ufeff" + text, encoding)), Iconv(text, "UTF-8")) << seed;
        }
    }
}

TEST(Text, WhatIsNoTextIsRefusedWithItsLine)
{
    using namespace std::string_literals;
    EXPECT_EQ(Decode("a\nb\0"s), "file:2: holds a NUL byte");
    for (const std::string &rest : {"a"s, "\x3d\xd8"s, "\x00\xde\x3d\xd8"s, "\0\0"s}) {
        EXPECT_EQ(Decode("\xff\xfe\n\0"s + rest), "file:2: invalid UTF-16: save the file as UTF-8");
    }
    EXPECT_EQ(Decode(""), "");
    EXPECT_EQ(Decode("\xe9"), "\xe9");
}

TEST(Text, TrimmingLeavesTheMiddle)
{
    EXPECT_EQ(Decode("\ufeff \t\u00a0a à\u200b \r\n\n", true), "a à");
    EXPECT_EQ(Decode(" \n", true), "");
    EXPECT_EQ(Decode("", true), "");
}
} // namespace
