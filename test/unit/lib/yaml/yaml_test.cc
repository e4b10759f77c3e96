// The expected values are those that `kubectl label --local -o json` of kubectl 1.34 prints for the same text.
#include <gfs/yaml/yaml.h>

#include <filesystem>
#include <random>
#include <string>
#include <vector>

#include <gtest/gtest.h>

namespace
{

std::string Dump(const json_t *json)
{
    char *text =
        json_dumps(json, JSON_COMPACT | JSON_SORT_KEYS | JSON_ENCODE_ANY | JSON_REAL_PRECISION(15));
    std::string copy = text;

    free(text);
    return copy;
}

// The documents as JSON with a blank between them, or "LINE:COLUMN: ERROR".
std::string Read(const std::string &bytes)
{
    gfs_yaml yaml;
    gfs_yaml_mark at = {0, 0};
    gfs_err err = GFS_ERR_INIT;
    std::string out;

    if (gfs_yaml_parse(bytes.data(), bytes.size(), &yaml, &at, &err) < 0) {
        EXPECT_EQ(err.code, GFS_EINVAL);
        return std::to_string(at.line) + ":" + std::to_string(at.column) + ": " + err.text;
    }
    for (size_t i = 0; i < yaml.n; i++) {
        out += (i > 0 ? " " : "") + Dump(yaml.docs[i]);
    }
    gfs_yaml_fini(&yaml);
    return out;
}

void ExpectRefusal(const std::string &bytes, const std::string &start)
{
    EXPECT_EQ(Read(bytes).substr(0, start.size()), start) << bytes.substr(0, 200);
}

std::string Utf16(const std::string &text, bool little)
{
    std::string out;

    const std::filesystem::path converter(std::u8string(text.begin(), text.end()));

    for (char16_t unit : u"\uFEFF" + converter.u16string()) {
        out += static_cast<char>(little ? unit & 0xff : unit >> 8);
        out += static_cast<char>(little ? unit >> 8 : unit & 0xff);
    }
    return out;
}

std::string Repeat(const std::string &text, int n)
{
    std::string out;

    while (n-- > 0) {
        out += text;
    }
    return out;
}

TEST(Yaml, ScalarsHaveKubectlsTypes)
{
    EXPECT_EQ(Read("[True, TRUE, yes, Y, on, False, NO, n, Off, tRue, 'yes', Null, ~]"),
              R"([true,true,true,true,true,false,false,false,false,"tRue","yes",null,null])");
    EXPECT_EQ(Read("[0644, 0o7, 0x1F, 0b11, 1_000, 08, +3, -0, -010, 3.0, 1e3, 1.10, .5]"),
              "[420,7,31,3,1000,8,3,0,-8,3,1000,1.1,0.5]");
    EXPECT_EQ(Read("[1:30, 2024-01-01, 1e999, 0x, 1.2.3, ., 10G, =, _1]"),
              R"(["1:30","2024-01-01","1e999","0x","1.2.3",".","10G","=","_1"])");
    EXPECT_EQ(Read("[-9223372036854775808, 99999999999999999999]"), "[-9223372036854775808,1e20]");
    EXPECT_EQ(Read("[!!str 3, !!int '3', !!float 1, !!bool 'on', !own 3, ! 3]"),
              R"(["3",3,1,true,"3","3"])");
    EXPECT_EQ(Read("on: 1\n010: 2\n'no': 3"), R"({"8":2,"no":3,"true":1})");
    ExpectRefusal("a: .inf", "1:4: JSON has no number .inf");
    ExpectRefusal("a: !!int x", "1:10: the value does not match its tag !!int");
    ExpectRefusal("a: !!binary aGk=", "1:13: !!binary is not supported");
    ExpectRefusal("[a]: 1", "1:1: a key must be plain text");
}

TEST(Yaml, TheSpellingAndPlaceOfAMergedValueAreItsAnchors)
{
    const std::string text = "a: &a\n  mode: 0644\nb:\n  <<: *a\n";
    gfs_yaml yaml;
    gfs_yaml_mark key = {0, 0};

    ASSERT_EQ(gfs_yaml_parse(text.data(), text.size(), &yaml, nullptr, nullptr), 0);

    const json_t *b = json_object_get(yaml.docs[0], "b");

    EXPECT_STREQ(gfs_yaml_spelling(&yaml, b, "mode", 0), "0644");
    EXPECT_EQ(gfs_yaml_find(&yaml, b, "mode", 0, &key).column, 9);
    EXPECT_EQ(key.line, 2);
    EXPECT_EQ(key.column, 3);
    gfs_yaml_fini(&yaml);
}

TEST(Yaml, AnAliasCopiesTheLatestAnchorOfItsDocument)
{
    EXPECT_EQ(Read("[&a 1, *a, &a {k: [x]}, *a]"), R"([1,1,{"k":["x"]},{"k":["x"]}])");
    EXPECT_EQ(Read("a: &k b\n*k : 2"), R"({"a":"b","b":2})");
    ExpectRefusal("a: &a 1\n---\nb: *a", "3:4: this alias has no anchor");
    ExpectRefusal("a: &a [*a]", "1:8: this alias is inside its own anchor");
}

TEST(Yaml, WrittenKeysOverrideMergedOnesAndEarlierSourcesLaterOnes)
{
    EXPECT_EQ(Read("<<: [{a: 1}, {a: 2, b: 2, c: {x: 1}}]\nc: {z: 3}"),
              R"({"a":1,"b":2,"c":{"z":3}})");
    EXPECT_EQ(Read("a: 1\n<<: {<<: {b: 2}, a: 1}\n<<: {c: 3}"), R"({"a":1,"b":2,"c":3})");
    EXPECT_EQ(Read("'<<': {a: 1}"), R"({"<<":{"a":1}})");
    EXPECT_EQ(Read("!!merge <<: {a: 1}"), R"({"a":1})");
    ExpectRefusal("<<: text", "1:1: the merge key '<<' needs a mapping");
    ExpectRefusal("<<: [[{a: 1}]]", "1:1: the merge key '<<' needs a mapping");
}

TEST(Yaml, KeysThatContradictEachOtherAreRefusedWithBothLines)
{
    EXPECT_EQ(Read("a: yes\na: true"), R"({"a":true})");
    ExpectRefusal("a: 1\nb: 2\na: 3", "3:1: duplicate key a: line 1 has it, too");
    ExpectRefusal("<<: {a: 0}\na: 1\na: 2", "3:1: duplicate key a: line 2 has it, too");
    ExpectRefusal("a: 1\n<<: {a: 2}", "2:1: '<<' would override a of line 1");
}

TEST(Yaml, LayoutsThatKubectlTakes)
{
    EXPECT_EQ(Read("a: >-\n x\n y\n\n  z\n"), R"({"a":"x y\n\n z"})");
    EXPECT_EQ(Read("a: >+1\n\n  i\n x\n\n y\n\n\n  z\n w\n\nb: 1"),
              R"({"a":"\n i\nx\ny\n\n\n z\nw\n\n","b":1})");
    EXPECT_EQ(Read("a: [1,\n2]\nb: {\n  c: 1\n}"), R"({"a":[1,2],"b":{"c":1}})");
    EXPECT_EQ(Read("a:\t1\t# c\nb: |\r\n x\r\n y\r\n"), R"({"a":1,"b":"x\ny\n"})");
    EXPECT_EQ(Read(Repeat("---\n# empty\n", 100) + "a: 1\n--- # c\n\xef\xbb\xbf"
                                                   "b: 2\n...\n"),
              R"({"a":1} {"b":2})");
    EXPECT_EQ(Read("{\n\t\"a\": \"\\ud83d\\ude00\\/\"\n}\n{\"b\":2}{\"c\":3}\n---\nd: 4"),
              "{\"a\":\"\xf0\x9f\x98\x80/\"} {\"b\":2} {\"c\":3} {\"d\":4}");
    ExpectRefusal("{}\n {\"a\":1,\n\"a\":2}", "3:1: duplicate key a: line 2");
}

TEST(Yaml, DamageFromEditorsAndWebPagesIsNamed)
{
    ExpectRefusal("a: 1\nb:\xc2\xa0"
                  "2\nc: 3",
                  "2:3: a no-break space");
    ExpectRefusal("a:\n\xc2\xa0\xc2\xa0"
                  "b: 1",
                  "2:1: a no-break space");
    ExpectRefusal("{a: 1, b:\xc2\xa0true}", "1:8: a no-break space");
    ExpectRefusal("a: true\xc2\xa0", "1:4: a no-break space");
    EXPECT_EQ(Read("a: '\xc2\xa0' # \xc2\xa0"), "{\"a\":\"\xc2\xa0\"}");
    ExpectRefusal("```yaml\na: 1\n```", "1:1: this is a code fence");
    ExpectRefusal("a: 1\n\tb: 2", "2:1: a tab can't indent");
    ExpectRefusal("a:\n\tb: 2", "2:1: a tab can't indent");
    ExpectRefusal("a:\n\t- b", "2:1: a tab can't indent");
    ExpectRefusal("a: 1\nb: \x1b", "2:4: holds the control character U+001B");
    ExpectRefusal("a: 1\n# caf\xe9\n", "2:6: invalid UTF-8");
    ExpectRefusal(std::string("a: 1\nb: \0", 9), "2:1: holds a NUL byte");
    ExpectRefusal(Utf16("a: 1\nb: \xf0\x9f\x98\x80", true).substr(0, 20), "2:1: invalid UTF-16");
    ExpectRefusal("a: \"\\0\"", "1:4: an escape stands for a NUL byte");
}

TEST(Yaml, AliasesCountTowardsTheLimits)
{
    std::string lists = "a0: &a0 [x]\n";
    std::string merges = "a0: &a0 {}\n";
    std::string deep = lists;

    for (int i = 1; i < 40; i++) {
        const std::string head = "a" + std::to_string(i) + ": &a" + std::to_string(i);
        const std::string alias = "*a" + std::to_string(i - 1) + ",";

        lists += head + " [" + Repeat(alias, 9) + "]\n";
        merges += head + " {<<: [" + Repeat(alias, 100) + "], k" + std::to_string(i) + ": 1}\n";
        deep += head + " [" + alias + "]\n";
    }

    EXPECT_NE(Read(lists).find("too many YAML nodes"), std::string::npos);
    EXPECT_NE(Read(merges).find("too many YAML nodes"), std::string::npos);
    EXPECT_NE(Read(deep).find("nested too deeply"), std::string::npos);
    EXPECT_NE(Read("[&a " + std::string(100000, 'x') + Repeat(", *a", 11) + "]")
                  .find("1 MiB with aliases"),
              std::string::npos);
    EXPECT_EQ(Read(Repeat("[", 32) + Repeat("]", 32)), Repeat("[", 32) + Repeat("]", 32));
    ExpectRefusal(Repeat("[", 33) + Repeat("]", 33), "1:33: nested too deeply");
}

// Makes a random tree, and writes it in one of the many ways that mean it.
class Writer
{
  public:
    explicit Writer(unsigned seed) : random_(seed)
    {
    }

    ~Writer()
    {
        json_decref(made_);
    }

    json_t *Mapping(int depth, bool flow, std::string *out)
    {
        json_t *tree = Keep(json_object());
        const std::string open = flow ? "" : "\n" + std::string(2 * depth, ' ');
        const std::string close = flow ? ", " : Pick({"", "  ", " # note", "\n"});
        const size_t source = Below(anchors_.size() + 1);

        *out += flow ? "{" : "";
        if (source < anchors_.size() && json_is_object(anchors_[source])) {
            json_object_update(tree, anchors_[source]);
            *out += open + "<<: *a" + std::to_string(source) + close;
        }
        for (size_t key = Below(3), n = 1 + Below(4); n > 0; n--, key += 1 + Below(2)) {
            const std::string name = "k" + std::to_string(key);

            *out += open + Pick({name, "'" + name + "'", "\"" + name + "\""}) + ": ";
            json_object_set(tree, name.c_str(), Value(depth + 1, flow, out));
            *out += close;
        }
        *out += flow ? "}" : "";
        return tree;
    }

    std::string Save(const std::string &text)
    {
        const std::string end = Pick({"\n", "\r\n", "\r"});
        std::string lines;

        for (char c : text) {
            lines += c == '\n' ? end : std::string(1, c);
        }
        return Pick({lines, "\xef\xbb\xbf" + lines, Utf16(lines, true), Utf16(lines, false)});
    }

    size_t Below(size_t n)
    {
        return random_() % n;
    }

  private:
    json_t *Keep(json_t *json)
    {
        json_array_append_new(made_, json);
        return json;
    }

    std::string Pick(const std::vector<std::string> &choices)
    {
        return choices[Below(choices.size())];
    }

    json_t *Scalar(std::string *out)
    {
        static const struct {
            const char *json;
            std::vector<std::string> spellings;
        } scalars[] = {
            {"true", {"true", "True", "yes", "ON"}},
            {"false", {"FALSE", "No", "off", "n"}},
            {"null", {"~", "null", "NULL"}},
            {"64", {"64", "0100", "0x40", "6_4", "+64", "6.4e1"}},
            {"\"no\"", {"'no'", "\"no\"", "!!str no"}},
            {"\"a: #b'\"", {"'a: #b'''", "\"a: #b'\""}},
            {"\"\\u00e9\\ud83d\\ude00\"", {"\xc3\xa9\xf0\x9f\x98\x80", "\"\\xe9\\U0001F600\""}},
            {"\"s3://b/*\"", {"s3://b/*", "'s3://b/*'"}},
        };
        const auto &scalar = scalars[Below(std::size(scalars))];

        *out += Pick(scalar.spellings);
        return Keep(json_loads(scalar.json, JSON_DECODE_ANY, nullptr));
    }

    json_t *List(int depth, bool flow, std::string *out)
    {
        json_t *list = Keep(json_array());

        *out += flow ? "[" : "";
        for (size_t n = 1 + Below(3); n > 0; n--) {
            *out += flow ? "" : "\n" + std::string(2 * depth, ' ') + "- ";
            json_array_append(list, Value(depth + 1, flow, out));
            *out += flow && n > 1 ? ", " : "";
        }
        *out += flow ? "]" : "";
        return list;
    }

    json_t *Value(int depth, bool flow, std::string *out)
    {
        const size_t kind = depth > 3 ? 0 : Below(5);
        std::string text;

        if (kind == 4 && !anchors_.empty()) {
            const size_t i = Below(anchors_.size());

            *out += "*a" + std::to_string(i);
            return anchors_[i];
        }

        flow = flow || Below(3) == 0;

        json_t *value = kind == 1   ? Mapping(depth, flow, &text)
                        : kind == 2 ? List(depth, flow, &text)
                                    : Scalar(&text);

        if (Below(3) == 0) {
            *out += "&a" + std::to_string(anchors_.size()) + " ";
            anchors_.push_back(value);
        }
        *out += text;
        return value;
    }

    std::mt19937 random_;
    json_t *made_ = json_array();
    std::vector<json_t *> anchors_;
};

TEST(Yaml, EveryWayToWriteAndSaveATreeGivesThatTree)
{
    for (unsigned seed = 0; seed < 1000; seed++) {
        Writer writer(seed);
        std::string text;
        const json_t *tree = writer.Mapping(0, false, &text);

        ASSERT_EQ(Read(writer.Save(text)), Dump(tree)) << "seed " << seed << ":" << text;
    }
}

TEST(Yaml, ADamagedFileIsReadOrRefusedWithALine)
{
    const std::string marks = "&*<:-[]{}'\"\t\n !|>#%\\\xff";

    for (unsigned seed = 0; seed < 1000; seed++) {
        Writer writer(seed);
        std::string text;

        writer.Mapping(0, false, &text);
        text[writer.Below(text.size())] = marks[writer.Below(marks.size())];
        ASSERT_NE(Read(text).substr(0, 2), "0:") << "seed " << seed << ":" << text;
    }
}

} // namespace
