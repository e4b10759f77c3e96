#include <gfs/base/props.h>

#include <fstream>
#include <map>
#include <random>
#include <sstream>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "support/temp_dir.h"

namespace
{
using Map = std::map<std::string, std::string>;

Map MapOf(const gfs_props *props)
{
    Map map;
    for (size_t i = 0; i < gfs_props_count(props); i++) {
        const char *key = nullptr;
        const char *value = nullptr;
        gfs_props_at(props, i, &key, &value);
        map[key] = value;
    }
    return map;
}

// A failure is the property "error".
Map Read(const std::string &text)
{
    gfs_props *props = gfs_props_new();
    gfs_err err = GFS_ERR_INIT;
    const int rc = gfs_props_parse(props, text.data(), text.size(), "site", &err);
    Map map = rc == 0 ? MapOf(props) : Map{{"error", err.text}};
    gfs_props_free(props);
    return map;
}

std::string Print(const Map &map)
{
    gfs_buf out;
    gfs_buf_init(&out, 1 << 20);
    for (const auto &[key, value] : map) {
        EXPECT_EQ(gfs_props_print(&out, key.c_str(), value.c_str()), 0);
    }
    std::string text = gfs_buf_str(&out);
    gfs_buf_fini(&out);
    return text;
}

// What version 0.1.0 made of a file.
Map ReadAsVersion01(const std::string &text)
{
    std::istringstream lines(text);
    Map map;
    for (std::string line; std::getline(lines, line);) {
        if (!line.empty() && line[0] != '#') {
            const size_t at = line.find_first_of("=:");
            map[line.substr(0, at)] = line.substr(at + 1);
        }
    }
    return map;
}

TEST(Props, LinesHaveJavasForms)
{
    const std::vector<std::pair<std::string, Map>> cases = {
        {"! c\n  a=1 \nb : 2\nc=\nurl=http://x:1/=?\n\n",
         {{"a", "1"}, {"b", "2"}, {"c", ""}, {"url", "http://x:1/=?"}}},
        {"a host:1\nb\t= =2\nc\f3\nd", {{"a", "host:1"}, {"b", "=2"}, {"c", "3"}, {"d", ""}}},
        {"a=1\rb=2\r\n\rc=3", {{"a", "1"}, {"b", "2"}, {"c", "3"}}},
        {"a=x,\\\n   y,\\\r\n\t#z\nb=1", {{"a", "x,y,#z"}, {"b", "1"}}},
        {"# not continued \\\na=x\\\n\nb=y\\\\\nc=z\\", {{"a", "x"}, {"b", "y\\"}, {"c", "z"}}},
        {"ke\\\n  y\\ \\:\\==\\ \\t\\n\\r\\f\\:\\q\\ ", {{"key :=", " \t\n\r\f:q "}}},
        {"a=\\u00e9\\u20AC\\ud83d\\ude00\\u00\\\n41", {{"a", "é€😀A"}}},
        {"a=é\nb=\xe9", {{"a", "é"}, {"b", "é"}}},
        {"a=1 # no comment\na2=\"q\"", {{"a", "1 # no comment"}, {"a2", "\"q\""}}},
        {"a=1\na=2", {{"a", "2"}}},
        {"\ufeffa=1\n\ufeff# c\nb=2", {{"a", "1"}, {"b", "2"}}},
        {std::string("\xff\xfe"
                     "a\0=\0\xe9\0\r\0\n\0",
                     12),
         {{"a", "é"}}},
    };
    for (const auto &[text, map] : cases) {
        EXPECT_EQ(Read(text), map) << text;
    }
}

TEST(Props, ErrorsNameTheLineAndNoValue)
{
    const std::vector<std::pair<std::string, std::string>> cases = {
        {"a=1\n=secret\n", "site:2: expected key=value"},
        {"a=1\r\rb=C:\\users\\secret", "site:3: \\u needs four hexadecimal digits"},
        {"a=\\\n  secret\\u0000", "site:1: \\u needs four"},
        {"a=secret\\u12", "site:1: \\u needs four"},
        {"a=\\ud83dsecret", "site:1: \\uXXXX is half of a surrogate pair"},
        {"a=\\ude00\\ud83d", "site:1: \\uXXXX is half"},
        {"<?xml version=\"1.0\"?>\n<configuration>", "site:1: expected key=value, not XML"},
        {std::string("a=1\nb=\0", 7), "site:2: holds a NUL byte"},
        {std::string(257, 'k') + "=v", "site:1: the limits are 256 bytes for a key"},
        {"\nk=" + std::string(65537, 'v'), "site:2: the limits are"},
        {std::string((1 << 20) + 1, '\n'), "'site' is larger than 1048576 bytes"},
    };
    for (const auto &[text, start] : cases) {
        const std::string error = Read(text)["error"];
        EXPECT_EQ(error.substr(0, start.size()), start);
        EXPECT_EQ(error.find("secret"), std::string::npos);
    }
}

TEST(Props, ReferencesAreOtherProperties)
{
    EXPECT_EQ(Read("a=${b}/x/${ c }\nb=${c}${c}\nc=0\nc=1"),
              (Map{{"a", "11/x/1"}, {"b", "11"}, {"c", "1"}}));
    EXPECT_EQ(Read("a=\\${c} ${file:/c} ${} ${c $c\nb=${a}\nc=1")["b"],
              "${c} ${file:/c} ${} ${c $c");
    EXPECT_EQ(Read("a=${b}\nb=${a}\nc=x${none}"),
              (Map{{"a", "${b}"}, {"b", "${a}"}, {"c", "x${none}"}}));
}

TEST(Props, ExpansionIsBounded)
{
    std::string doubling = "k0=xx\n";
    std::string nested;
    std::string many;
    std::string large = "big=" + std::string(60000, 'x') + "\n";
    for (int i = 1; i <= 100; i++) {
        const std::string key = "k" + std::to_string(i);
        const std::string former = "${k" + std::to_string(i - 1) + "}";
        doubling.append(key).append("=").append(former).append(former).append("\n");
        nested.append(key).append("=${k").append(std::to_string(i + 1)).append("}\n");
        large.append(key).append("=${big}\n");
        many.append(key).append("=");
        for (int k = 0; k < 200; k++) {
            many += "${e}";
        }
        many += "\n";
    }
    EXPECT_EQ(Read(doubling)["error"], "site:17: the value expands to more than 65536 bytes");
    EXPECT_EQ(Read(nested)["error"], "site:33: references are nested more than 32 deep");
    EXPECT_EQ(Read(large)["error"], "site:71: the file expands to more than 4194304 bytes");
    EXPECT_EQ(Read(many + "e=")["error"], "site:82: the file has more than 16384 references");
}

const char kClientOfVersion01[] = "\ngoosefs.master.rpc.addresses=m:26000\n"
                                  "goosefs.master.rpc.port=26000\n"
                                  "goosefs.fuse.mount.point=/a\\users\\${x}\\\n"
                                  "goosefs.fuse.mount.goosefs.path=/\n"
                                  "goosefs.user.file.replication.max=1\n"
                                  "x=\xe9${goosefs.master.rpc.port}\n";

TEST(Props, FilesThatVersion01GeneratedKeepTheirMeaning)
{
    const std::string servers = "goosefs.master.bind.host=127.1.0.1\n"
                                "goosefs.master.rpc.addresses=m:26000\n"
                                "goosefs.master.embedded.journal.addresses=m:26001\n"
                                "goosefs.master.rpc.port=26000\n";
    const std::string master = servers + "goosefs.master.web.port=1\n"
                                         "goosefs.master.embedded.journal.port=2\n"
                                         "goosefs.master.journal.type=EMBEDDED\n"
                                         "goosefs.master.journal.folder=/a\\tb/journal\n"
                                         "goosefs.master.metastore.dir=/a\\tb/metastore\n";
    const std::string worker = servers + "goosefs.worker.rpc.port=1\n"
                                         "goosefs.worker.web.port=2\n"
                                         "goosefs.worker.tieredstore.levels=1\n"
                                         "goosefs.worker.tieredstore.level0.dirs.path=/a\\\\b\n";

    for (const std::string &text : {std::string(kClientOfVersion01), master, worker}) {
        EXPECT_EQ(Read(text), ReadAsVersion01(text));
    }
    EXPECT_EQ(Read("# edited\n" + master)["goosefs.master.journal.folder"], "/a\tb/journal");
    EXPECT_EQ(Read(servers + "x=a\\:${goosefs.master.rpc.port}\n")["x"], "a:26000");
}

TEST(Props, ArePrintedWithJavasEscapes)
{
    EXPECT_EQ(Print({{"a", "x$y"}, {"b", "c:\\${d}"}}), "a=x$y\n# escaped\nb=c:\\\\\\${d}\n");
}

class SeededProps : public testing::TestWithParam<unsigned>
{
  protected:
    const char *Pick(const std::vector<const char *> &choices)
    {
        return choices[random_() % choices.size()];
    }

    std::string Text(const std::vector<const char *> &pieces)
    {
        std::string text = "a";
        for (size_t n = random_() % 12; n > 0; n--) {
            text += Pick(pieces);
        }
        return text + "z";
    }

    // One of the ways in which Java's syntax can spell ASCII text.
    std::string Spell(const std::string &text)
    {
        std::string out;
        for (const char c : text) {
            out += Pick({"", "", "", "", "\\\n", "\\\r\n  ", "\\\r\t"});

            char escape[8];
            snprintf(escape, sizeof(escape), random_() % 2 == 0 ? "\\u%04x" : "\\u%04X", c);
            if (c < ' ' || random_() % 5 == 0) {
                out += escape;
            } else {
                out.append(isalnum(c) != 0 ? "" : "\\").append(1, c);
            }
        }
        return out;
    }

  private:
    std::mt19937 random_{GetParam()};
};

TEST_P(SeededProps, EverySpellingGivesTheSameProperties)
{
    const std::vector<const char *> pieces = {"\\", "=", ":", " ",  "#",
                                              "!",  "u", "n", "\n", "${az}"};
    Map map;
    std::string text = Pick({"", "\ufeff"});
    for (int i = 0; i < 200; i++) {
        const std::string key = Text(pieces);
        map[key] = Text(pieces);
        text.append(Pick({"", " \t", "\n", "# c \\\n", " ! c=d\r"})).append(Spell(key));
        text.append(Pick({"=", ":", " ", " = ", "\t:\f"})).append(Spell(map[key]));
        text.append(Pick({"\n", "\r", "\r\n", " \t\n"}));
    }
    EXPECT_EQ(Read(text), map);
}

TEST_P(SeededProps, PrintedValuesComeBack)
{
    std::vector<const char *> pieces = {"\\", "\\u", "=", ":", " ", "#", "${k1}", "é", "\"", ","};
    Map lines;
    Map any;
    for (int i = 0; i < 200; i++) {
        lines["k" + std::to_string(i)] = Text(pieces) + Pick({"", "\\", "\xff"});
    }
    EXPECT_EQ(Read(Print(lines)), lines);

    pieces.insert(pieces.end(), {"\n", "\r", "\t", "\nother=1"});
    for (int i = 0; i < 200; i++) {
        any[Text(pieces)] = Text(pieces);
    }
    EXPECT_EQ(Read(Print(any)), any);
}

INSTANTIATE_TEST_SUITE_P(Seeds, SeededProps, testing::Range(1u, 9u));

// A program that is given a file.
class PropsOfProgram : public testing::Test
{
  protected:
    int Parse(const std::string &text, std::vector<const char *> args = {})
    {
        static const gfs_cfg_option options[] = {
            {"port", "goosefs.port", GFS_CFG_INT, "9200", 1, 65535, "PORT", "port"},
            {nullptr, "goosefs.dir", GFS_CFG_STR, nullptr, 0, 0, "DIR", "directory"},
        };
        char *said = nullptr;
        size_t len = 0;

        program_.name = "program";
        program_.options = options;
        program_.n_options = 2;
        program_.err = open_memstream(&said, &len);
        program_.getenv_fn = [](const char *name) -> const char * {
            return std::string(name) == "GOOSEFS_HOME" ? "/opt" : nullptr;
        };
        std::ofstream(file_) << text;
        args.insert(args.begin(), {"program", "--properties", file_.c_str()});
        cfg_ = gfs_cfg_free(cfg_);

        const int rc = gfs_cfg_parse(&program_, static_cast<int>(args.size()),
                                     const_cast<char *const *>(args.data()), &cfg_, &err_);
        fclose(program_.err);
        warnings_ = said;
        free(said);
        return rc;
    }

    void TearDown() override
    {
        gfs_cfg_free(cfg_);
    }

    TempDir dir_;
    std::string file_ = dir_ / "site";
    gfs_cfg_program program_ = {};
    gfs_cfg *cfg_ = nullptr;
    gfs_err err_ = GFS_ERR_INIT;
    std::string warnings_;
};

TEST_F(PropsOfProgram, ReferencesSeeWhatTheProgramSees)
{
    const std::string text = "goosefs.dir=${goosefs.home}/${goosefs.port}/${x}\nx=file\n";
    ASSERT_EQ(Parse(text), 0) << err_.text;
    EXPECT_STREQ(gfs_cfg_str(cfg_, "goosefs.dir"), "/opt/9200/file");
    ASSERT_EQ(Parse(text + "goosefs.port=2", {"--port=1", "-Dx=${y}"}), 0) << err_.text;
    EXPECT_STREQ(gfs_cfg_str(cfg_, "goosefs.dir"), "/opt/1/${y}");
    EXPECT_EQ(warnings_, "");
}

TEST_F(PropsOfProgram, AWrongValueThatCountsIsRefusedWithItsLine)
{
    EXPECT_EQ(Parse("\ngoosefs.dir=${none}"), GFS_EINVAL);
    EXPECT_EQ(err_.text, file_ + ":2: goosefs.dir: ${none} is not set; write \\${ if it is text");
    EXPECT_EQ(Parse("goosefs.dir=${goosefs.dir}/x"), GFS_EINVAL);
    EXPECT_NE(std::string(err_.text).find("${goosefs.dir} refers to itself"), std::string::npos);
    EXPECT_EQ(Parse("\n\ngoosefs.port=1 # one"), GFS_EINVAL);
    EXPECT_EQ(err_.text, file_ + ":3: goosefs.port: '1 # one' is not a whole number");
    EXPECT_EQ(Parse("goosefs.dir=${none}\ngoosefs.port=x", {"-Dgoosefs.dir=/", "--port=1"}), 0);
}

TEST_F(PropsOfProgram, DoubtfulLinesGetAWarning)
{
    const std::vector<std::pair<std::string, std::string>> cases = {
        {"other=${none}", "${none} is not set"},
        {"a=C:\\data", "a backslash that starts no escape is dropped"},
        {"a=x,\\ \n", "a blank follows the last backslash"},
        {"a.b", "the line has no '='"},
        {"export goosefs.port=1", "the key ends at the first blank"},
        {"goosefs.port\u00a0=1", "the key has a character that is not ASCII"},
        {"-Dgoosefs.port=1", "-D and quotes are part of the key"},
        {"a=\"b\"", "quotes are part of the value"},
        {"a=\xe9", "the line is not UTF-8"},
    };
    for (const auto &[line, warning] : cases) {
        ASSERT_EQ(Parse("# first\n" + line), 0) << err_.text;
        EXPECT_EQ(warnings_.find(file_ + ":2: warning: " + warning), 0u) << warnings_;
    }
    ASSERT_EQ(Parse(kClientOfVersion01), 0);
    EXPECT_NE(warnings_.find(":4: warning: the file looks generated"), std::string::npos);
    ASSERT_EQ(Parse("a.b c\\:d\\\\\n" + Print({{"e", "C:\\data ${x}"}})), 0);
    EXPECT_EQ(warnings_, "");
}
} // namespace
