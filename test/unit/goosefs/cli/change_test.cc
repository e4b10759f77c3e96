// Commands that change something.
#include "unit/goosefs/cli/fake_fs.h"

TEST_F(CliTest, ACommandGoesOnWithTheOtherPathsWhenOneFails)
{
    const Result rm = Run({"fs", "rm", "/no1", "/hbase/z", "/hbase/dir", "/hbase/a file", "/no2"});
    EXPECT_EQ(rm.code, 1);
    EXPECT_EQ(fs_.changes.get(), (std::vector<std::string>{"remove 2 z", "remove 2 a file"}));
    EXPECT_EQ(rm.err, "goosefs: fs rm: Path /no1 does not exist\n"
                      "goosefs: fs rm: /hbase/dir is a directory: -R removes it with all below\n"
                      "goosefs: fs rm: Path /no2 does not exist\n");
    const Result mkdir = Run({"fs", "mkdir", "/hbase", "/hbase/new"});
    EXPECT_EQ(mkdir.code, 1);
    EXPECT_EQ(mkdir.out, "Successfully created directory /hbase/new\n");
    EXPECT_EQ(mkdir.err, "goosefs: fs mkdir: /hbase already exists\n");
}

TEST_F(CliTest, TouchMakesAFileOrGivesItTheDate)
{
    EXPECT_EQ(Run({"fs", "touch", "/hbase/dir/new"}).code, 0);
    EXPECT_EQ(Run({"fs", "touch", "/hbase/dir/small"}).code, 0);
    EXPECT_EQ(fs_.changes.get(), (std::vector<std::string>{"create 4 new", "date 6 0"}));
    const Result refused = Run({"fs", "touch", "/hbase/reserved"});
    EXPECT_EQ(refused.code, 1);
    EXPECT_NE(refused.err.find("/hbase/reserved: "), std::string::npos) << refused.err;
    EXPECT_EQ(Run({"fs", "touch", "/no/x"}).err, "goosefs: fs touch: Path /no does not exist\n");
}

TEST_F(CliTest, ADirectoryIsNotMovedIntoItself)
{
    for (const char *to : {"/hbase/dir", "/hbase/dir/sub"}) {
        EXPECT_EQ(Run({"fs", "mv", "/hbase/dir", to}).err,
                  "goosefs: fs mv: /hbase/dir can't be moved into itself\n");
    }
}

TEST_F(CliTest, RmRefusesALastNameOfDots)
{
    for (const char *path : {"/hbase/dir/..", "/hbase/dir/.", "/hbase/dir/..//", "."}) {
        EXPECT_EQ(Run({"fs", "rm", "-R", "/hbase/z", path}).code, 2) << path;
    }
    EXPECT_EQ(fs_.changes.get(), std::vector<std::string>{});
    for (const char *path : {"/hbase/...", "/hbase/z.."}) {
        EXPECT_NE(Run({"fs", "rm", path}).err.find("does not exist"), std::string::npos) << path;
    }
}

TEST_F(CliTest, RmGoesOnAfterDotsBehindAMissingDirectory)
{
    const Result r = Run({"fs", "rm", "/hbase/missing/../z", "/hbase/dir/small"});
    EXPECT_EQ(r.code, 1);
    EXPECT_NE(r.err.find("/hbase/missing does not exist"), std::string::npos) << r.err;
    EXPECT_EQ(fs_.changes.get(), std::vector<std::string>{"remove 4 small"});
}

TEST_F(CliTest, ChownSetsTheGroupAlone)
{
    EXPECT_EQ(Run({"fs", "chown", ":7", "/hbase/z"}).code, 0);
    EXPECT_EQ(fs_.changes.get(), std::vector<std::string>{"group 5 7"});
}

TEST_F(CliTest, PersistRequestsTheUploadThatALateChmodWaitsFor)
{
    fs_.kept = 5;
    const Result result = Run({"fs", "persist", "--timeout", "20s", "/hbase"});
    EXPECT_EQ(result.code, 0) << result.err;
    EXPECT_EQ(fs_.kept, 0u);
}

TEST_F(CliTest, PersistWaitsForALateMoveOutOfItsDirectoryAndNotForTheFilesNextWriter)
{
    fs_.moves = 5;
    const Result result = Run({"fs", "persist", "--timeout", "20s", "/hbase/dir"});
    EXPECT_EQ(result.code, 0) << result.err;
    EXPECT_TRUE(fs_.awaited);
}
