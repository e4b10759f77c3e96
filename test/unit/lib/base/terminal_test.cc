#include <gfs/base/terminal.h>

#include <cstdlib>
#include <string>

#include <gtest/gtest.h>

namespace
{
TEST(Terminal, ALineHasNoControlCharacters)
{
    char buf[64];
    EXPECT_STREQ(gfs_terminal_escape(buf, sizeof(buf), "é\033[2J\n\t\x7f\u009b\x9b\\"),
                 "é\\u001b[2J\\u000a\\u0009\\u007f\\u009b\\x9b\\");
    EXPECT_STREQ(gfs_terminal_escape(buf, 16, "0123456789a€€"), "0123456789a...");
    EXPECT_TRUE(gfs_terminal_is_plain("é, \"😀\""));
    for (const char *text : {"a\n", "\u0085", "\xc3", "\xc0\x80", "\xed\xa0\x80"}) {
        EXPECT_FALSE(gfs_terminal_is_plain(text)) << text;
    }
}

TEST(Terminal, TheFilterDoesNotDependOnWhereWritesEnd)
{
    const std::string text = "a\té😀\r\n\033]0;x\a\u009b\xf0\x9f\n\x9b\x9b\x9b\x9b€\xc3";
    for (size_t step = 1; step <= text.size(); step++) {
        char *data = nullptr;
        size_t len = 0;
        FILE *memory = open_memstream(&data, &len);
        FILE *filter = gfs_terminal_filter(memory);
        for (size_t at = 0; at < text.size(); at += step) {
            fputs(text.substr(at, step).c_str(), filter);
            EXPECT_EQ(fflush(filter), 0);
        }
        EXPECT_EQ(fclose(filter), 0);
        EXPECT_STREQ(data, "a\té😀\\u000d\n\\u001b]0;x\\u0007\\u009b\\xf0\\x9f\n"
                           "\\x9b\\x9b\\x9b\\x9b€\\xc3");
        fclose(memory);
        free(data);
    }
}

TEST(Terminal, TheFilterReportsAFullDisk)
{
    FILE *full = fopen("/dev/full", "we");
    ASSERT_NE(full, nullptr);
    FILE *filter = gfs_terminal_filter(full);
    fputs("text\n", filter);
    EXPECT_NE(fflush(filter), 0);
    fclose(filter);
    fclose(full);
}
} // namespace
