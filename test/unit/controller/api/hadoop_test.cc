// hadoopConfig gives the values that Hadoop's Configuration gives, or a message with file and line.
#include <map>
#include <random>

#include "unit/controller/api/parsed.h"

namespace
{

using Options = std::map<std::string, std::string>;

constexpr const char *SERVICES = "dfs.nameservices";
constexpr const char *ADDRESS = "dfs.namenode.http-address";

struct Result {
    Options options;
    std::string message;
};

// Takes `map`.
Result ReadMap(json_t *map, const std::string &own_options = "")
{
    Parsed d(dataset(" mounts:\n   - {mountPoint: 'hdfs://films/a', name: a, options: {" +
                     own_options + "}}\n   - {mountPoint: 's3://b/', name: b}\n"));
    Parsed r(runtime(" hadoopConfig: hdfs\n"));
    const gfs_kvs &options = d[0].dataset->mounts[0].options;
    Result result;

    EXPECT_EQ(gfs_dataset_add_hadoop(d.manifest->objects[0], r.manifest->objects[0], map, nullptr),
              0);
    json_decref(map);
    for (size_t i = 0; i < options.n; i++) {
        result.options[options.items[i].key] = options.items[i].value;
    }
    EXPECT_EQ(d[0].dataset->mounts[1].options.n, 0U);
    result.message = r.ignored();
    return result;
}

Result Read(const std::string &hdfs, const std::string &core = "",
            const std::string &own_options = "")
{
    return ReadMap(json_pack("{s:{s:s, s:s}}", "data", "hdfs-site.xml", hdfs.c_str(),
                             "core-site.xml", core.c_str()),
                   own_options);
}

std::string Property(const std::string &name, const std::string &value, bool final = false)
{
    return "<property><name>" + name + "</name><value>" + value + "</value>" +
           (final ? "<final>true</final>" : "") + "</property>\n";
}

// The body starts in line 2.
std::string Site(const std::string &body)
{
    return "<configuration>\n" + body + "</configuration>\n";
}

std::string Message(const std::string &text)
{
    return "spec.hadoopConfig (" + text + ")";
}

void ExpectServices(const std::string &value, const std::string &hdfs, const std::string &core = "")
{
    Result result = Read(hdfs, core);

    EXPECT_EQ(result.options, (Options{{SERVICES, value}})) << core << hdfs;
    EXPECT_EQ(result.message, "") << core << hdfs;
}

TEST(HadoopConfig, OnlyNameNodeSettingsAreAddedAndTheMountsOwnWin)
{
    Result result =
        Read(Site(Property(SERVICES, "films") + Property("dfs.replication", "${undefined}") +
                  Property("dfs.http.policy", "HTTP_ONLY")),
             "", "dfs.http.policy: HTTPS_ONLY");

    EXPECT_EQ(result.options, (Options{{SERVICES, "films"}, {"dfs.http.policy", "HTTPS_ONLY"}}));
    EXPECT_EQ(result.message, "");
}

TEST(HadoopConfig, ReadsEverySpellingOfAValue)
{
    ExpectServices("a<&amp;<!--", Site(Property(SERVICES, "a<![CDATA[<&amp;<!--]]>")));
    ExpectServices("<>&\"'", Site(Property(SERVICES, "&lt;&gt;&amp;&quot;&apos;")));
    ExpectServices("abé", Site(Property(SERVICES, "&#97;&#x62;&#xE9;")));
    ExpectServices("ab", Site(Property(SERVICES, "a<!-- <value>x</value> -->b")));
    ExpectServices("a,b,c", Site(Property(SERVICES, "\r\n\ta,\r\n\tb\r\n\tc\r\n")));
    ExpectServices("a>b", Site("<property value = 'a>b'\n name=\"dfs.nameservices\" />"));
    ExpectServices("a", "<!DOCTYPE configuration>" + Site(Site(Property(SERVICES, "a"))));
    ExpectServices("a", Property(SERVICES, "a"));
    ExpectServices("a", Site(Property("dfs.federation.nameservices", "a")));
}

TEST(HadoopConfig, TheLastDefinitionWinsUnlessAnEarlierOneIsFinal)
{
    ExpectServices("b", Site(Property(SERVICES, "a") + Property(SERVICES, "b")));
    ExpectServices("a", Site(Property(SERVICES, "a", true) + Property(SERVICES, "b", true)));
    ExpectServices("a", Site(Property(SERVICES, "a") + Property(SERVICES, "")));
    ExpectServices("hdfs", Site(Property(SERVICES, "hdfs")), Site(Property(SERVICES, "core")));
    ExpectServices("core", Site(Property(SERVICES, "hdfs")),
                   Site(Property(SERVICES, "core", true)));
    EXPECT_EQ(Read(Site(Property(SERVICES, "", true) + Property(SERVICES, "b"))).options,
              Options{});
}

TEST(HadoopConfig, SubstitutesVariablesOfBothFiles)
{
    ExpectServices("new", Site(Property("x", "new")),
                   Site(Property("x", "old") + Property(SERVICES, "${x}")));
    ExpectServices("1-b", Site(Property(SERVICES, "${a.${x}}-${x}") + Property("x", "b") +
                               Property("a.b", "1")));
    ExpectServices("a,b", Site(Property(SERVICES, "${env.PATH:-a},${env.PATH-b}")));
    ExpectServices("${}${a b}$", Site(Property(SERVICES, "${}${a b}$")));
    ExpectServices("${file:/etc/fluid/secrets/a/b}",
                   Site(Property(SERVICES, "${file:/etc/fluid/secrets/a/b}")));
}

TEST(HadoopConfig, AnUndefinedVariableIsReportedAndStays)
{
    Result result = Read("", Site("\r\n\r" + Property(ADDRESS, "${env.PATH}:9871")));

    EXPECT_EQ(result.options, (Options{{ADDRESS, "${env.PATH}:9871"}}));
    EXPECT_EQ(result.message,
              Message("core-site.xml:4: dfs.namenode.http-address: ${env.PATH} is not defined"));
}

TEST(HadoopConfig, AProblemIsReportedWithItsLineAndTheRestIsRead)
{
    const std::string big(40000, 'x');
    const Options problems = {
        {"<xi:include href='more.xml'/>", "xi:include is not supported"},
        {"<!DOCTYPE configuration [<!ENTITY a 'b'>]>", "entities of a DOCTYPE"},
        {"&more;", "unknown entity"},
        {Property("a", "b & c"), "unknown entity"},
        {Property("a", "&#0;"), "unknown entity"},
        {Property("a", "&#xD800;"), "unknown entity"},
        {Property("a", "&#4294967393;"), "unknown entity"},
        {Property("a", "b < c"), "malformed tag"},
        {"<property name=a/>", "malformed tag"},
        {"<?xml version='1.0'>", "a comment, CDATA section or <?...?> is not closed"},
        {"<![CDATA[", "a comment, CDATA section or <?...?> is not closed"},
        {"<property><name>a</name>", "<property> or an element in it is not closed"},
        {"<property><value>a</property>", "<property> or an element in it is not closed"},
        {"<name>a</name>", "<name>, <value> and <final> must be children"},
        {Property(ADDRESS, "a\n:1"), "dfs.namenode.http-address: a line break"},
        {Property(ADDRESS, "${a}") + Property("a", "${b}") + Property("b", "${a}"),
         "dfs.namenode.http-address: a cycle"},
        {Property(ADDRESS, "${a}${a}") + Property("a", big),
         "dfs.namenode.http-address: the name or the value is too long"},
    };

    for (const auto &[xml, problem] : problems) {
        Result result = Read(Site(xml + Property(SERVICES, "films")));

        EXPECT_EQ(result.options[SERVICES], "films") << problem;
        EXPECT_EQ(result.message.find("spec.hadoopConfig (hdfs-site.xml:2: " + problem), 0U)
            << result.message;
    }
}

TEST(HadoopConfig, FilesThatAreCutMissingOrNotUtf8AreReported)
{
    EXPECT_EQ(Read("<configuration>\n" + Property("a", "b")).message,
              Message("hdfs-site.xml:3: the file ends before </configuration>"));
    EXPECT_EQ(Read("<!-- " + Property(SERVICES, "a")).options, Options{});
    EXPECT_EQ(Read("dfs.nameservices=a").message, Message("hdfs-site.xml:1: the file is not XML"));
    EXPECT_EQ(ReadMap(json_pack("{s:{s:s}}", "binaryData", "core-site.xml", "//48AA==")).message,
              Message("core-site.xml: save the file as UTF-8"));
    EXPECT_EQ(ReadMap(json_pack("{s:{s:s}}", "data", "hdfs.xml", "")).message,
              Message("the ConfigMap has neither core-site.xml nor hdfs-site.xml"));
}

TEST(HadoopConfig, SettingsBeyondTheLimitsAreReported)
{
    std::string body;

    for (int i = 0; i < 1100; i++) {
        body += Property("dfs.ha.namenodes.s" + std::to_string(i), "a");
    }

    Result result = Read(Site(body));

    EXPECT_EQ(result.options.size(), 256U);
    EXPECT_EQ(
        result.message,
        Message("hdfs-site.xml:258: dfs.ha.namenodes.s256: a mount takes at most 256 options") +
            "; " + Message("hdfs-site.xml:1026: more than 1024 name node settings"));
}

// Writes random definitions in random spellings, and keeps the values that must result.
class Writer
{
  public:
    explicit Writer(unsigned seed) : random_(seed)
    {
    }

    std::string File()
    {
        std::string body;

        for (size_t n = Below(8); n > 0; n--) {
            body += Filler();
            body += Definition();
        }
        return Pick({"", "\xef\xbb\xbf"}) + "<?xml version=\"1.0\"?>\r\n" + Site(body);
    }

    Options expected;

  private:
    size_t Below(size_t n)
    {
        return random_() % n;
    }

    std::string Pick(const std::vector<std::string> &choices)
    {
        return choices[Below(choices.size())];
    }

    std::string Filler()
    {
        return Pick({"", "\r\n\t", "<!--" + Property(SERVICES, "no") + "-->", "<?note <value>?>",
                     "<description><![CDATA[</property>]]></description>"});
    }

    std::string Spell(const std::string &text, bool attribute)
    {
        std::string out;

        for (char c : text) {
            const std::string plain(1, c);
            const std::string number = "&#" + std::to_string(c) + ";";
            const std::string safe = plain.find_first_of("<>&\"'") == 0 ? number : plain;

            out += attribute ? Pick({safe, number})
                             : Pick({safe, number, "<![CDATA[" + plain + "]]>", "<!-- -->" + safe});
        }
        return out;
    }

    std::string Definition()
    {
        const std::string name = Pick({SERVICES, ADDRESS, "dfs.ha.namenodes.films"});
        const bool final = Below(4) == 0;
        const std::string is_final = final ? "true" : "false";
        const std::string blanks = Pick({"", " ", "\r\n\t"});
        std::string value;

        for (size_t n = 1 + Below(6); n > 0; n--) {
            value += "az09.:,-<>&\"']"[Below(14)];
        }
        if (!finals_[name]) {
            expected[name] = value;
            finals_[name] = final;
        }

        const bool attribute = Below(3) == 0;
        const std::string xml_name = Spell(name, attribute);
        std::string xml_value = blanks + Spell(value, attribute) + blanks;
        std::string helper;

        if (Below(3) == 0) {
            const std::string variable = "v" + std::to_string(variables_++);

            helper = Property(variable, xml_value);
            xml_value = "${" + variable + "}";
        }
        if (attribute) {
            return "<property final='" + is_final + "' name=\"" + xml_name + "\" value='" +
                   xml_value + "'/>" + helper;
        }
        return helper + "<property ><value>" + xml_value + "</value >" + Filler() + "<final>" +
               is_final + "</final><name>" + blanks + xml_name + blanks + "</name></property>";
    }

    std::mt19937 random_;
    std::map<std::string, bool> finals_;
    int variables_ = 0;
};

TEST(HadoopConfig, RandomFilesGiveTheValuesThatWereWritten)
{
    for (unsigned seed = 0; seed < 500; seed++) {
        Writer writer(seed);
        const std::string core = writer.File();
        const std::string hdfs = writer.File();
        Result result = Read(hdfs, core);

        ASSERT_EQ(result.options, writer.expected) << "seed " << seed << "\n" << core << hdfs;
        ASSERT_EQ(result.message, "") << "seed " << seed;
    }
}

} // namespace
