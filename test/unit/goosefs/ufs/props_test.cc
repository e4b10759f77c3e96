// The table of properties: names of several products, values checked before anything is mounted.
#include <cstdlib>
#include <fstream>
#include <map>
#include <sstream>
#include <string>

#include <gtest/gtest.h>

extern "C" {
#include "driver.h"
#include "props.h"
#include "support/paths.h"
}

namespace
{

using Props = std::map<std::string, std::string>;

// The value of `name`, or the error.
std::string Check(const char *driver, const char *scheme, const Props &given, const char *name)
{
    gfs_props *props = gfs_props_new();
    gfs_props *checked = nullptr;
    gfs_err err = GFS_ERR_INIT;

    for (const auto &item : given) {
        EXPECT_EQ(0, gfs_props_set(props, item.first.c_str(), item.second.c_str()));
    }

    int rc = gfsi_ufs_props_check(driver, scheme, props, &checked, &err);
    std::string value = rc == 0 ? gfsi_ufs_prop_text(checked, name) : err.text;

    gfs_props_free(props);
    gfs_props_free(checked);
    return value;
}

TEST(UfsProps, AnyNameOfAPropertyWillDo)
{
    const char *name = "goosefs.underfs.s3.access.key";

    EXPECT_EQ("a", Check("s3", "s3", {{"s3a.accessKeyId", "a"}}, name));
    EXPECT_EQ("a", Check("s3", "s3a", {{"fs.s3a.access.key", "a"}}, name));
    EXPECT_EQ("a", Check("s3", "cosn", {{"fs.cosn.userinfo.secretId", "a"}}, name));
    EXPECT_EQ("a", Check("s3", "oss", {{"fs.oss.accessKeyId", "a"}}, name));
    EXPECT_EQ("e", Check("s3", "s3", {{"alluxio.underfs.s3.endpoint", "e"}},
                         "goosefs.underfs.s3.endpoint"));
}

TEST(UfsProps, AKeyNeverGoesToAnotherCloud)
{
    const Props both = {{"fs.s3a.access.key", "aws"}, {"fs.cosn.userinfo.secretId", "cos"}};
    const char *name = "goosefs.underfs.s3.access.key";

    EXPECT_EQ("aws", Check("s3", "s3", both, name));
    EXPECT_EQ("cos", Check("s3", "cosn", both, name));
    EXPECT_EQ("", Check("s3", "oss", both, name));
}

TEST(UfsProps, WrongValuesAreNamed)
{
    EXPECT_EQ("goosefs.underfs.web.etag.enabled: 'maybe' is not true or false",
              Check("web", "http", {{"goosefs.underfs.web.etag.enabled", "maybe"}}, ""));
    EXPECT_EQ("goosefs.underfs.s3.connections: '0' is not within 1..256",
              Check("s3", "s3", {{"goosefs.underfs.s3.connections", "0"}}, ""));
    EXPECT_EQ("goosefs.underfs.web.connection.timeout: '-1' is not a duration up to one day",
              Check("web", "http", {{"goosefs.underfs.web.connection.timeout", "-1"}}, ""));
    EXPECT_EQ("goosefs.user.file.persistence.conflict: 'over' is none of: keep-both overwrite fail",
              Check("s3", "s3", {{"goosefs.user.file.persistence.conflict", "over"}}, ""));
}

TEST(UfsProps, EveryMountMayHaveAnIntervalOfItsOwn)
{
    const char *name = "goosefs.user.file.metadata.sync.interval";

    EXPECT_EQ("2day", Check("web", "http", {{name, "2day"}}, name));
    EXPECT_EQ("-1", Check("s3", "s3", {{"alluxio.user.file.metadata.sync.interval", "-1"}}, name));
    EXPECT_EQ(std::string(name) + ": 'soon' is not a duration, 0 or -1",
              Check("hdfs", "hdfs", {{name, "soon"}}, ""));
}

TEST(UfsProps, ATypingErrorIsNamedWithWhatWasMeant)
{
    EXPECT_EQ("mounts have no property fs.s3a.acces.key: did you mean fs.s3a.access.key?",
              Check("s3", "s3", {{"fs.s3a.acces.key", "a"}}, ""));
    EXPECT_EQ("mounts have no property goosefs.underfs.web.password2: did you mean "
              "goosefs.underfs.web.password?",
              Check("web", "http", {{"goosefs.underfs.web.password2", "a"}}, ""));
}

TEST(UfsProps, TheNamesOfTencentsSamplesCountForCos)
{
    const Props given = {{"fs.cos.accessKeyId", "i"},
                         {"fs.cos.accessKeySecret", "s"},
                         {"fs.cos.endpoint", "cos.ap-beijing.myqcloud.com"}};

    EXPECT_EQ("i", Check("s3", "cos", given, "goosefs.underfs.s3.access.key"));
    EXPECT_EQ("s", Check("s3", "cosn", given, "goosefs.underfs.s3.secret.key"));
    EXPECT_EQ("cos.ap-beijing.myqcloud.com",
              Check("s3", "cos", given, "goosefs.underfs.s3.endpoint"));
    EXPECT_EQ("", Check("s3", "oss", given, "goosefs.underfs.s3.access.key"));
}

TEST(UfsProps, AHintNeverNamesAPropertyOfAnotherCloud)
{
    // Each is nearest to a name of another cloud.
    const std::pair<std::string, std::string> typos[] = {{"fs.cos.securityToken", "fs.cos"},
                                                         {"fs.cos.proxy.host", "fs.cos"},
                                                         {"fs.oss.secret.key", "fs.oss."},
                                                         {"fs.s3a.accessKeySecret", "fs.s3a."}};

    for (const auto &[typo, family] : typos) {
        std::string text = Check("s3", "cos", {{typo, "a"}}, "");

        EXPECT_NE(std::string::npos, text.find("did you mean " + family)) << text;
    }
}

TEST(UfsProps, WhatDataSetsOfHadoopCarryAlongIsAccepted)
{
    EXPECT_EQ("ap-x", Check("s3", "cosn",
                            {{"fs.cosn.bucket.region", "ap-x"},
                             {"fs.cosn.impl", "org.apache.hadoop.fs.CosFileSystem"},
                             {"fs.AbstractFileSystem.cosn.impl", "org.apache.hadoop.fs.CosN"},
                             {"fs.cos.app.id", "125"},
                             {"fs.s3a.connection.maximum", "9000"},
                             {"anything.else", "x"}},
                            "goosefs.underfs.s3.region"));
}

// docs/reference/mount-properties.md shows the table. To write it anew:
//     GFS_WRITE_DOCS=1 script/test UfsProps.TheReferenceShowsTheTable
TEST(UfsProps, TheReferenceShowsTheTable)
{
    const std::string path = std::string(GFS_SOURCE_DIR) + "/docs/reference/mount-properties.md";
    const std::pair<const char *, const char *> drivers[] = {
        {"", "All mounts"},
        {"web", "Web servers: `http`, `https`"},
        {"s3", "Object stores: `s3`, `s3a`, `s3n`, `cosn`, `cos`, `oss`"},
        {"gcs", "Google Cloud Storage: `gs`"},
        {"azure", "Azure Blob Storage: `abfs`, `abfss`, `wasb`, `wasbs`, `az`"},
        {"hub", "The Hugging Face hub: `hf`"},
        {"hdfs", "HDFS: `hdfs`, `webhdfs`, `swebhdfs`"},
        {"local", "Volumes and directories: `pvc`, `file`"},
    };
    const char *kinds[] = {
        "text", "true or false", "number", "duration", "duration, 0 or -1", "secret", "", "-"};
    std::ostringstream text;

    text << "# Properties of mounts\n\n"
            "They stand in `options` and `encryptOptions` of a Dataset's mount, or in\n"
            "`goosefs fs mount --option NAME=VALUE`. Written from `goosefs/ufs/prop_table.c`.\n\n"
            "A property has one of the names in its row. Names that begin with `fs.SCHEME.`, "
            "`s3a.` or\n"
            "`aws.` count for mounts of that cloud only; of several that count, the last one in "
            "the\n"
            "row wins. `alluxio.underfs.` may stand for `goosefs.underfs.`.\n";
    for (const auto &driver : drivers) {
        std::string unused;

        text << "\n## " << driver.second
             << "\n\n| names | value | default | |\n|---|---|---|---|\n";
        for (size_t i = 0; gfsi_ufs_prop_at(i) != nullptr; i++) {
            const gfsi_ufs_prop &row = *gfsi_ufs_prop_at(i);
            std::string names = row.names;

            if (std::string(row.driver) != driver.first) {
                continue;
            }
            for (size_t at = 0; (at = names.find(' ', at)) != std::string::npos; at += 3) {
                names.replace(at, 1, "` `");
            }
            if (row.kind == GFSI_PROP_UNUSED) {
                unused += (unused.empty() ? "`" : " `") + names + "`";
                continue;
            }
            text << "| `" << names << "` | "
                 << (row.kind == GFSI_PROP_CHOICE ? row.choices : kinds[row.kind]);
            if (row.max > 0) {
                text << ", " << row.min << " to " << row.max;
            }
            text << " | "
                 << (row.default_value != nullptr ? "`" + std::string(row.default_value) + "`" : "")
                 << " | " << row.help << " |\n";
        }
        if (!unused.empty()) {
            text << "\nAccepted without effect: " << unused << "\n";
        }
    }
    if (getenv("GFS_WRITE_DOCS") != nullptr) {
        std::ofstream(path) << text.str();
    }

    std::ifstream in(path);
    std::stringstream found;

    found << in.rdbuf();
    EXPECT_EQ(text.str(), found.str());
}

} // namespace
