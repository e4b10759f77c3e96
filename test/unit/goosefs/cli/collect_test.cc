// fsadmin collectInfo, and what no archive may have.
#include "unit/goosefs/cli/fake_fs.h"

#include <sys/stat.h>

#include <fstream>

extern "C" {
#include "collect_priv.h"
}

namespace
{

// Each is somewhere in what is collected; none may be in the archive.
const char *const kPlanted[] = {"Xq7rootpw", "Xq7AKIA",  "Xq7plain", "Xq7token",     "Xq7pem",
                                "Xq7json",   "Xq7yaml",  "Xq7auth",  "Xq7two words", "Xq7query",
                                "Xq7quoted", "Xq7mount", "hunter2"};

std::string Conceal(const std::string &text)
{
    gfsi_cli_secrets none = {};
    std::string copy = text;
    gfsi_cli_conceal(&none, copy.data());
    EXPECT_EQ(copy.size(), text.size());
    return copy;
}

std::string Unpack(const std::string &file)
{
    gzFile gz = gzopen(file.c_str(), "rb");
    std::string all(64 << 20, '\0');
    const int n = gz != nullptr ? gzread(gz, all.data(), static_cast<unsigned>(all.size())) : -1;
    gzclose(gz);
    all.resize(n > 0 ? static_cast<size_t>(n) : 0);
    return all;
}

} // namespace

TEST(Conceal, CoversValuesOfSecretNamesAndNothingElse)
{
    const std::pair<const char *, const char *> cases[] = {
        {"fs.s3a.secret.key=abc def\nport=1", "fs.s3a.secret.key=*******\nport=1"},
        {"{\"token\": \"abc\", \"a\": 1}", "{\"token\": \"***\", \"a\": 1}"},
        {"  password: abc\n", "  password: ***\n"},
        {"x header=\"Authorization: Basic abc\"", "x header=\"Authorization: **********"},
        {"open http://me:pw@host/a@b", "open http://*****@host/a@b"},
        {"why=\"the store does not know the access key: check its id\"",
         "why=\"the store does not know the access key: check its id\""},
        {"-----BEGIN PRIVATE KEY-----\nabc\nde\n-----END PRIVATE KEY-----\nafter",
         "-----BEGIN PRIVATE KEY-----\n***\n**\n-----END PRIVATE KEY-----\nafter"},
        {"-----BEGIN RSA PRIVATE KEY-----\nabc", "-----BEGIN RSA PRIVATE KEY-----\n***"},
        {"PRIVATE KEY-----", "PRIVATE KEY-----"},
        {"secret=", "secret="},
        {"=:=://@", "=:=://@"},
        {"secret='", "secret='"},
        {"secret=\"a\\", "secret=\"**"},
        {"", ""},
    };
    for (const auto &[text, expected] : cases) {
        EXPECT_EQ(Conceal(text), expected);
    }
}

TEST_F(CliTest, ACollectionHasWhatAReportNeedsAndNoSecret)
{
    TempDir dir;
    std::filesystem::create_directories(dir / "state/hbase/log");
    std::filesystem::create_directories(dir / "state/hbase/run");
    std::ofstream(dir / "site.properties") << "fs.s3a.secret.key=Xq7two words\n"
                                              "origin=https://root:Xq7rootpw@mirror/\n"
                                              "fs.s3a.access.key=Xq7AKIA\n"
                                              "goosefs.user.test=shown\n";
    std::ofstream(dir / "state/hbase/run/hbase-master-0.12.properties")
        << "fs.cosn.userinfo.secretKey=Xq7mount\n";
    std::ofstream(dir / "state/hbase/log/hbase-master-0.log")
        << "INFO a line that is wanted\n"
           "INFO the value alone: Xq7mount, and Xq7rootpw, and Xq7two words\n"
           "INFO read url=https://someone:Xq7plain@host/x?X-Amz-Signature=Xq7query\n"
           "session.token = Xq7token\n"
           "-----BEGIN EC PRIVATE KEY-----\nXq7pem\n-----END EC PRIVATE KEY-----\n"
           "{\"secretKey\":\"Xq7json\",\"x\":\"y\"}\n"
           "client_secret: Xq7yaml\n"
           "> Authorization: Bearer Xq7auth\n"
           "x password=\"Xq7quoted\" other=1\n";

    const Result r =
        Run({"--properties", dir / "site.properties", "-Dfs.oss.accessKeySecret=Xq7two", "fsadmin",
             "collectInfo", "--state-dir", dir / "state", dir / "r.tar.gz"});
    ASSERT_EQ(r.code, 0) << r.err;
    EXPECT_NE(r.out.find(dir / "r.tar.gz"), std::string::npos) << r.out;
    const std::string all = Unpack(dir / "r.tar.gz");
    for (const char *planted : kPlanted) {
        const size_t at = all.find(planted);
        EXPECT_EQ(at, std::string::npos)
            << planted << " in " << all.substr(at > 200 ? at - 200 : 0, 400);
    }
    for (const char *wanted :
         {"r/version.txt", "r/doctor.txt", "r/machine/kernel-and-disks.txt",
          "r/logs/hbase/hbase-master-0.log", "a line that is wanted", "goosefs.user.test=shown",
          "current leader master: hbase-master-0:26000", "Live Workers: 1", "Quorum size"}) {
        EXPECT_NE(all.find(wanted), std::string::npos) << wanted;
    }

    struct stat st = {};
    EXPECT_EQ(stat((dir / "r.tar.gz").c_str(), &st), 0);
    EXPECT_EQ(st.st_mode & 0777, 0600u);
    EXPECT_EQ(system(("tar -xzf " + (dir / "r.tar.gz") + " -C " + dir.path()).c_str()), 0);
    EXPECT_TRUE(std::filesystem::exists(dir / "r/report.txt"));
}

TEST(Collect, WorksMostOfAllWhenNoMasterAnswers)
{
    TempDir dir;
    const Result r = Goosefs({"fsadmin", "collectInfo", "--state-dir", dir / "none", dir.path()},
                             {{"GOOSEFS_MASTER_RPC_ADDRESSES", "127.0.0.1:1"},
                              {"GOOSEFS_USER_RPC_RETRY_MAX_DURATION", "100ms"}});
    ASSERT_EQ(r.code, 0) << r.err;
    const std::string name = r.out.substr(strlen("Wrote "), r.out.find(".tar.gz") + 1);
    EXPECT_NE(Unpack(name).find("none of 1 masters is reachable"), std::string::npos) << name;
}

TEST(Collect, SaysThatThereIsNoSuchDirectory)
{
    const Result r = Goosefs({"fsadmin", "collectInfo", "/nodir/x.tar.gz"}, {});
    EXPECT_EQ(r.code, 1);
    EXPECT_NE(r.err.find("the report can't be written to /nodir/x.tar.gz"), std::string::npos)
        << r.err;
}
