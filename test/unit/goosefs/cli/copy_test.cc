// Commands that copy to the masters, and others that GooseFS has.
#include "unit/goosefs/cli/fake_fs.h"

#include <pty.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstring>
#include <fstream>

#include <openssl/evp.h>

extern "C" {
#include "cli_priv.h"
}

namespace
{

using Texts = std::vector<std::string>;

std::string Content(size_t size)
{
    std::string data(size, '\0');
    for (size_t i = 0; i < size; i++) {
        data[i] = ByteAt(i);
    }
    return data;
}

// Names that files have while they are copied are random.
Texts Plain(Texts changes)
{
    for (std::string &change : changes) {
        const size_t at = change.find(".copy-");
        change = at == std::string::npos ? change : change.substr(0, at) + "TEMPORARY";
    }
    return changes;
}

} // namespace

TEST_F(CliTest, AFileOfThisMachineGetsItsNameWhenItIsWhole)
{
    TempDir dir;
    const std::string data = Content(9000000); // more than is written at once
    std::ofstream(dir / "new") << data;
    const Result r = Run({"fs", "copyFromLocal", dir / "new", "/hbase/dir"});
    EXPECT_EQ(r.code, 0) << r.err;
    EXPECT_EQ(r.out, "Copied file://" + (dir / "new") + " to /hbase/dir/new\n");
    EXPECT_TRUE(worker_.Written() == data);
    EXPECT_EQ(Plain(fs_.changes.get()),
              (Texts{"create 4 TEMPORARY", "name 4 new", "close 100 9000000"}));
}

TEST_F(CliTest, ACopyThatFailsLeavesNothing)
{
    TempDir dir;
    std::ofstream(dir / "new") << "data";
    worker_.write_status = GFS_EIO;
    const Result r = Run({"-Dgoosefs.user.rpc.retry.max.duration=3s", "fs", "copyFromLocal",
                          dir / "new", "/hbase/dir"});
    EXPECT_EQ(r.code, 1);
    EXPECT_NE(r.err.find("/hbase/dir/new"), std::string::npos) << r.err;
    EXPECT_NE(r.err.find("0 files were copied, 1 were not"), std::string::npos) << r.err;
    Texts changes = Plain(fs_.changes.get());
    ASSERT_GE(changes.size(), 2u);
    EXPECT_EQ(changes.front(), "create 4 TEMPORARY");
    EXPECT_EQ(changes.back(), "remove 4 TEMPORARY");
}

TEST_F(CliTest, ASourceThatIsCutIsCopiedAgain)
{
    TempDir dir;
    std::atomic<bool> cut{false};
    std::ofstream(dir / "new") << Content(30000000);
    worker_.fails = [&](uint16_t) {
        if (!cut.exchange(true)) {
            std::ofstream(dir / "new") << "short";
        }
        return 0;
    };
    const Result r = Run({"fs", "copyFromLocal", dir / "new", "/hbase/dir"});
    EXPECT_EQ(r.code, 0) << r.err;
    EXPECT_EQ(fs_.changes.get().back(), "close 100 5");
}

TEST_F(CliTest, ASourceThatGrowsIsCopied)
{
    TempDir dir;
    std::atomic<bool> grown{false};
    std::ofstream(dir / "log") << Content(30000000);
    worker_.fails = [&](uint16_t) {
        if (!grown.exchange(true)) {
            std::ofstream(dir / "log", std::ios::app) << "more";
        }
        return 0;
    };
    EXPECT_EQ(Run({"fs", "copyFromLocal", dir / "log", "/hbase/dir"}).code, 0);
    EXPECT_EQ(Plain(fs_.changes.get()),
              (Texts{"create 4 TEMPORARY", "name 4 log", "close 100 30000004"}));
}

TEST_F(CliTest, AFileThatAppearsDuringCopyToLocalStays)
{
    TempDir dir;
    worker_.check = [&](const gfs_data_target &, const std::string &) {
        std::ofstream(dir / "out") << "mine";
    };
    const Result r = Run({"fs", "copyToLocal", "/hbase/dir/small", dir / "out"});
    EXPECT_EQ(r.code, 1);
    EXPECT_NE(r.err.find("exists"), std::string::npos) << r.err;
    EXPECT_EQ(std::filesystem::file_size(dir / "out"), 4u);
}

TEST_F(CliTest, ATreeIsCopiedWithItsLinks)
{
    TempDir dir;
    std::filesystem::create_directories(dir / "tree/sub");
    std::ofstream(dir / "tree/sub/x") << "x";
    std::filesystem::create_symlink("sub/x", dir / "tree/to-x");
    const Result r =
        Run({"fs", "copyFromLocal", "--thread", "1", dir / "tree", "file:///hbase/new/tree"});
    EXPECT_EQ(r.code, 2) << "the masters have no file:// paths";
    EXPECT_EQ(Run({"fs", "copyFromLocal", "--thread", "1", dir / "tree", "/hbase/dir"}).code, 0);
    Texts changes = Plain(fs_.changes.get());
    std::sort(changes.begin(), changes.end());
    EXPECT_EQ(changes, (Texts{"close 100 1", "create 100 TEMPORARY", "create 100 sub",
                              "create 100 to-x", "create 4 tree", "name 100 x"}));
}

TEST_F(CliTest, WhatIsThereIsNotReplacedByACopy)
{
    TempDir dir;
    std::ofstream(dir / "small") << "data";
    for (const char *to : {"/hbase/dir", "/hbase/dir/small"}) {
        const Result r = Run({"fs", "copyFromLocal", dir / "small", to});
        EXPECT_EQ(r.code, 1);
        EXPECT_EQ(r.err, "goosefs: fs copyFromLocal: /hbase/dir/small already exists\n");
    }
    EXPECT_EQ(fs_.changes.get(), Texts());
}

TEST_F(CliTest, CpCopiesAFileWithinTheNamespace)
{
    worker_.caches = true;
    const Result r = Run({"fs", "cp", "/hbase/a file", "/hbase/dir/b"});
    EXPECT_EQ(r.code, 0) << r.err;
    EXPECT_TRUE(worker_.Written() == Content(10000));
    EXPECT_EQ(Run({"fs", "cp", "/hbase/dir", "/x"}).err,
              "goosefs: fs cp: /hbase/dir is a directory: -R copies it\n");
    EXPECT_EQ(Run({"fs", "cp", "-R", "/hbase", "/hbase/dir/sub"}).err,
              "goosefs: fs cp: /hbase can't be copied into itself\n");
    TempDir dir;
    EXPECT_EQ(Run({"fs", "cp", "/hbase/dir/small", "file://" + (dir / "out")}).code, 0);
    EXPECT_EQ(std::filesystem::file_size(dir / "out"), 123u);
}

TEST(Cli, ATerminalShowsHowLongItWillTake)
{
    int master = -1, slave = -1;
    ASSERT_EQ(openpty(&master, &slave, nullptr, nullptr, nullptr), 0);
    FILE *terminal = fdopen(slave, "w");
    gfsi_cli_progress progress;
    gfsi_cli_progress_start(&progress, terminal, "/data", 10000);
    progress.started -= 10 * GFS_NS_PER_S;
    gfsi_cli_progress_add(&progress, 1000);
    char text[256] = "";
    EXPECT_GT(read(master, text, sizeof(text) - 1), 0);
    EXPECT_NE(strstr(text, "/data: 1000B of 9.77KB (10%), 99B/s, 91s left"), nullptr) << text;
    fclose(terminal);
    close(master);
}

TEST_F(CliTest, ChecksumIsThatOfTheBytes)
{
    const std::string data = Content(20000000);
    unsigned char sum[EVP_MAX_MD_SIZE];
    unsigned len = 0;
    ASSERT_EQ(EVP_Digest(data.data(), data.size(), sum, &len, EVP_md5(), nullptr), 1);
    std::string expected = "md5sum: ";
    for (unsigned i = 0; i < len; i++) {
        char hex[3];
        snprintf(hex, sizeof(hex), "%02x", sum[i]);
        expected += hex;
    }
    EXPECT_EQ(Run({"fs", "checksum", "/hbase/z"}).out, expected + "\n");
}

TEST_F(CliTest, SizesOwnersAndBlocksAreAsGooseFSPrintsThem)
{
    EXPECT_EQ(Run({"fs", "getCapacityBytes"}).out, "Capacity Bytes: 6442450944\n");
    EXPECT_EQ(Run({"fs", "getUsedBytes"}).out, "Used Bytes: 20000000\n");
    EXPECT_EQ(Run({"fs", "getfacl", "/hbase/z"}).out,
              "# file: /hbase/z\n# owner: goosefs\n# group: staff\n"
              "user::r--\ngroup::r--\nother::r--\n");
    EXPECT_EQ(Run({"fsadmin", "getBlockInfo", "3.0"}).out,
              "BlockInfo{id=3.0, length=10000, locations=[hbase-worker-a]}\n"
              "This block belongs to file {id=3, path=/hbase/a file}\n");
    EXPECT_EQ(Run({"fsadmin", "getBlockInfo", "3.1"}).code, 1);
    EXPECT_EQ(Run({"fsadmin", "getBlockInfo", "x"}).code, 2);
    EXPECT_EQ(Run({"fs", "chgrp", "7", "/hbase/z"}).out, "Changed group of /hbase/z to 7\n");
    EXPECT_EQ(fs_.changes.get(), Texts{"group 5 7"});
}

TEST_F(CliTest, CheckConsistencyNamesWhatTheOriginHasOtherwise)
{
    EXPECT_EQ(Run({"fs", "checkConsistency", "/hbase"}).out,
              "/hbase is consistent with the under storage system.\n");
    fs_.evil = std::string("/hbase/zz");
    fs_.on_refresh = [this] {
        fs_.evil = std::string();
        fs_.shared = true;
    };
    const Result r = Run({"fs", "checkConsistency", "/hbase"});
    EXPECT_EQ(r.out,
              "The following files are inconsistent:\n/hbase/z1\n/hbase/z1/closed\n/hbase/z2\n"
              "/hbase/z2/evil\n/hbase/z3\n/hbase/z4\n/hbase/zz\n");
}

// A zombie's /proc/PID/net can be opened, but not read.
TEST_F(CliTest, ALocalListingThatFailsIsNotTakenForAnEmptyDirectory)
{
    siginfo_t ended;
    const pid_t child = fork();

    if (child == 0) {
        _exit(0);
    }
    ASSERT_EQ(0, waitid(P_PID, static_cast<id_t>(child), &ended, WEXITED | WNOWAIT));

    const std::string source = "/proc/" + std::to_string(child) + "/net";
    const Result r = Run({"fs", "copyFromLocal", source, "/hbase/dir"});

    waitpid(child, nullptr, 0);
    EXPECT_EQ(r.code, 1);
    EXPECT_NE(r.err.find("cannot read " + source + ": Invalid argument"), std::string::npos)
        << r.err;
}

TEST_F(CliTest, ErrorsHaveNoControlCharactersOfNames)
{
    const Result r = Run({"fs", "copyFromLocal", "/nowhere/\033[2J\302\233é", "/hbase"});
    EXPECT_EQ(r.code, 1);
    EXPECT_NE(r.err.find("/nowhere/\\u001b[2J\\u009bé"), std::string::npos) << r.err;
}

TEST_F(CliTest, NamesThatAServerHasStoredStayOnTheirLine)
{
    fs_.evil = std::string("/hbase/a\n\033[2J\u009b");
    for (const std::vector<std::string> &command :
         {std::vector<std::string>{"fs", "ls", "-R", "/hbase"}, {"fs", "du", "/hbase"}}) {
        const Result r = Run(command);
        EXPECT_NE(r.out.find(" /hbase/a\\u000a\\u001b[2J\\u009b\n"), std::string::npos) << r.out;
    }
    const Result json = Run({"fs", "ls", "-R", "--format=json", "/hbase"});
    EXPECT_NE(json.out.find("\"/hbase/a\\n\\u001B[2J\\u009b\""), std::string::npos) << json.out;
}

TEST(Cli, UpDropsNoOption)
{
    std::vector<std::string> command = {"up", "none://origin", "/nowhere"};
    command.insert(command.end(), 33, "--option=a=b");
    const Result r = Goosefs(command);
    EXPECT_EQ(r.code, 2);
    EXPECT_NE(r.err.find("32 times each"), std::string::npos) << r.err;
}

TEST(Cli, CommandsThatHaveNoSenseHereSayWhatToDoInstead)
{
    const Result r = Goosefs({"fs", "setfacl", "-m", "user:x:r", "/a"});
    EXPECT_EQ(r.code, 2);
    EXPECT_EQ(r.err,
              "goosefs: there is no such command here: there are modes, and no lists: use 'fs "
              "chmod', 'fs chown' and 'fs chgrp'\n");
    EXPECT_EQ(Goosefs({"ns", "create", "x"}).code, 2);
    for (size_t i = 0; i < gfsi_cli_n_verbs; i++) {
        std::string words[] = {"goosefs",
                               gfsi_cli_verbs[i].group != nullptr ? gfsi_cli_verbs[i].group : "",
                               gfsi_cli_verbs[i].name != nullptr ? gfsi_cli_verbs[i].name : ""};
        std::vector<char *> argv;
        for (std::string &word : words) {
            if (!word.empty()) {
                argv.push_back(word.data());
            }
        }
        EXPECT_EQ(gfsi_cli_instead(static_cast<int>(argv.size()), argv.data()), nullptr)
            << words[1] << " " << words[2];
    }
}
