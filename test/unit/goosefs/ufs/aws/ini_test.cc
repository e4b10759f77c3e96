// The INI dialect of ~/.aws, as editors and tools write it.
#include <string>

#include <gtest/gtest.h>

extern "C" {
#include "aws/ini.h"
}

namespace
{

// The value in [TYPE NAME], "(none)", or the error.
std::string Value(const std::string &text, const char *key, const char *parent = "",
                  const char *type = "", const char *name = "default")
{
    gfsi_aws_ini ini = {};
    gfs_err err = GFS_ERR_INIT;

    if (gfsi_aws_ini_parse(text.data(), text.size(), "file", &ini, &err) < 0) {
        return err.text;
    }

    const gfsi_aws_ini_entry *entry = gfsi_aws_ini_find(&ini, type, name, parent, key);
    std::string value = entry != nullptr ? entry->value : "(none)";

    value += entry != nullptr && entry->multiline ? "..." : "";
    gfsi_aws_ini_fini(&ini);
    return value;
}

TEST(AwsIni, EverySpellingOfASettingHasTheSameValue)
{
    for (const char *text : {
             "[default]\nkey=a/b+c=\n",
             "[default]\nkey = a/b+c=",
             "[default]\r\nkey = a/b+c=\r\n",
             "[default]\rkey = a/b+c=\r",
             "\xef\xbb\xbf[default]\nkey = a/b+c=\n",
             "[other]\n\xef\xbb\xbf[default]\nkey = a/b+c=\n",
             "# note\n\n; note\n [ default ] # note\n\tKEY\t=\ta/b+c= \t\n",
             "[default]\nkey = a/b+c= # note\n",
             "[default]\nkey = a/b+c=\t; note\n  # note\n",
             "[default]\nkey\u00a0=\u00a0a/b+c=\u00a0\n",
             "[default]\nkey: a/b+c=\n",
             "[default]\nkey = \"a/b+c=\" # note\n",
             "[default]\nkey = 'a/b+c='\n",
             "[default]\n  other = 1\n  key = a/b+c=\n",
             "[default]\nkey = old\n[other]\nkey = other\n[default]\nkey = a/b+c=\n",
         }) {
        EXPECT_EQ("a/b+c=", Value(text, "key")) << text;
    }
}

TEST(AwsIni, ASecretKeepsCharactersThatBeginCommentsElsewhere)
{
    EXPECT_EQ("a#b;c", Value("[default]\nkey = a#b;c\n", "key"));
    EXPECT_EQ("#a", Value("[default]\nkey = #a\n", "key"));
    EXPECT_EQ("a #b", Value("[default]\nkey = \"a #b\"\n", "key"));
    EXPECT_EQ("\"a\"b", Value("[default]\nkey = \"a\"b\n", "key"));
}

TEST(AwsIni, SectionsHaveATypeAndAnExactName)
{
    const char *text =
        "[profile  dev]\nk=1\n[profile \"a b\"]\nk=2\n[profiledev2]\nk=3\n[dev]\nk=4\n";

    EXPECT_EQ("1", Value(text, "k", "", "profile", "dev"));
    EXPECT_EQ("2", Value(text, "k", "", "profile", "a b"));
    EXPECT_EQ("4", Value(text, "k", "", "", "dev"));
    for (const char *name : {"dev2", "Dev", "de", "a", ""}) {
        EXPECT_EQ("(none)", Value(text, "k", "", "profile", name)) << name;
    }
}

TEST(AwsIni, NestedSettingsBelongToTheirParent)
{
    const char *text = "[default]\ns3 =\n  url = http://a:1\nsts =\n\turl = b\nregion = r\n";

    EXPECT_EQ("http://a:1", Value(text, "url", "s3"));
    EXPECT_EQ("b", Value(text, "url", "sts"));
    EXPECT_EQ("(none)", Value(text, "url"));
    EXPECT_EQ("r", Value(text, "region"));
}

TEST(AwsIni, AValueThatIsContinuedIsMarked)
{
    EXPECT_EQ("first...", Value("[default]\nkey = first\n  second\n", "key"));
}

TEST(AwsIni, ErrorsNameTheLineAndDoNotQuoteIt)
{
    EXPECT_EQ("file:3: expected NAME = VALUE or [SECTION]",
              Value("[default]\r\n\r\nhunter2\n", "k"));
    EXPECT_EQ("file:1: a setting comes before the first section, such as [default]",
              Value("k = hunter2\n", "k"));
    EXPECT_EQ("file:1: the section's name has no closing ']'", Value("[default\n", "k"));
    EXPECT_EQ("file:1: there is text after the section's name", Value("[default] k = 1\n", "k"));
    EXPECT_EQ("file is not UTF-8 text: is it saved as UTF-16?",
              Value(std::string("\xff\xfe[\0d\0", 6), "k"));
    EXPECT_EQ("(none)", Value("", "k"));
}

} // namespace
