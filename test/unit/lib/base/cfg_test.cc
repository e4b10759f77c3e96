#include <gfs/base/cfg.h>

#include <cstdlib>
#include <fstream>
#include <gtest/gtest.h>
#include <string>
#include <unistd.h>
#include <vector>

namespace
{
const struct gfs_cfg_option options[] = {
    {"rpc-port", "goosefs.master.rpc.port", GFS_CFG_INT, "9200", 1, 65535, "PORT", "port"},
    {"quota", "goosefs.quota", GFS_CFG_SIZE, "1G", 0, 0, "SIZE", "quota"},
    {"wait", "goosefs.wait", GFS_CFG_DURATION, "20s", 0, 0, "TIME", "wait"},
    {"verbose", "goosefs.verbose", GFS_CFG_BOOL, "true", 0, 0, nullptr, "verbose"},
    {"name", nullptr, GFS_CFG_STR, nullptr, 0, 0, "NAME", "name"},
    {nullptr, "goosefs.only.property", GFS_CFG_STR, "x", 0, 0, "TEXT", "property"},
};

struct gfs_cfg_program Program(const char *operands = nullptr)
{
    struct gfs_cfg_program p = {};
    p.name = "prog";
    p.summary = "A program";
    p.operands = operands;
    p.options = options;
    p.n_options = sizeof options / sizeof options[0];
    return p;
}

int Parse(std::vector<const char *> args, struct gfs_cfg **out, struct gfs_err *err = nullptr,
          const char *operands = nullptr)
{
    static struct gfs_cfg_program program;
    program = Program(operands);
    args.insert(args.begin(), "prog");
    return gfs_cfg_parse(&program, static_cast<int>(args.size()),
                         const_cast<char *const *>(args.data()), out, err);
}

TEST(Cfg, DefaultsHold)
{
    struct gfs_cfg *cfg = nullptr;
    ASSERT_EQ(GFS_OK, Parse({}, &cfg));
    EXPECT_EQ(9200, gfs_cfg_int(cfg, "rpc-port"));
    EXPECT_EQ(9200, gfs_cfg_int(cfg, "goosefs.master.rpc.port"));
    EXPECT_EQ(1u << 30, gfs_cfg_size(cfg, "quota"));
    EXPECT_EQ(INT64_C(20000000000), gfs_cfg_duration(cfg, "wait"));
    EXPECT_TRUE(gfs_cfg_bool(cfg, "verbose"));
    EXPECT_STREQ("", gfs_cfg_str(cfg, "name"));
    EXPECT_STREQ("x", gfs_cfg_property(cfg, "goosefs.only.property"));
    EXPECT_FALSE(gfs_cfg_is_set(cfg, "rpc-port"));
    gfs_cfg_free(cfg);
}

TEST(Cfg, FlagBeatsEnvironmentBeatsDefineBeatsFileBeatsDefault)
{
    char name[] = "/tmp/gfs-cfg-test-XXXXXX";
    int fd = mkstemp(name);
    ASSERT_GE(fd, 0);
    std::ofstream(name) << "# site\ngoosefs.master.rpc.port = 1\ngoosefs.quota: 3G\n"
                        << "goosefs.unknown=kept\n";
    struct gfs_cfg *cfg = nullptr;

    ASSERT_EQ(GFS_OK, Parse({"--properties", name}, &cfg));
    EXPECT_EQ(1, gfs_cfg_int(cfg, "rpc-port"));
    EXPECT_EQ(3ull << 30, gfs_cfg_size(cfg, "quota"));
    EXPECT_STREQ("kept", gfs_cfg_property(cfg, "goosefs.unknown"));
    EXPECT_EQ(nullptr, gfs_cfg_property(cfg, "goosefs.missing"));
    gfs_cfg_free(cfg);

    ASSERT_EQ(GFS_OK, Parse({"--properties", name, "-Dgoosefs.master.rpc.port=2"}, &cfg));
    EXPECT_EQ(2, gfs_cfg_int(cfg, "rpc-port"));
    gfs_cfg_free(cfg);

    setenv("GOOSEFS_MASTER_RPC_PORT", "3", 1);
    ASSERT_EQ(GFS_OK, Parse({"-Dgoosefs.master.rpc.port=2"}, &cfg));
    EXPECT_EQ(3, gfs_cfg_int(cfg, "rpc-port"));
    gfs_cfg_free(cfg);

    ASSERT_EQ(GFS_OK, Parse({"--rpc-port=4"}, &cfg));
    EXPECT_EQ(4, gfs_cfg_int(cfg, "rpc-port"));
    EXPECT_TRUE(gfs_cfg_is_set(cfg, "rpc-port"));
    gfs_cfg_free(cfg);
    unsetenv("GOOSEFS_MASTER_RPC_PORT");
    close(fd);
    unlink(name);
}

TEST(Cfg, BoolFlagsNeedNoValueAndCanBeNegated)
{
    struct gfs_cfg *cfg = nullptr;
    ASSERT_EQ(GFS_OK, Parse({"--no-verbose"}, &cfg));
    EXPECT_FALSE(gfs_cfg_bool(cfg, "verbose"));
    gfs_cfg_free(cfg);
    ASSERT_EQ(GFS_OK, Parse({"--verbose=no"}, &cfg));
    EXPECT_FALSE(gfs_cfg_bool(cfg, "verbose"));
    gfs_cfg_free(cfg);
}

TEST(Cfg, AWrongValueNamesItsOptionAndWhatIsExpected)
{
    struct {
        std::vector<const char *> args;
        const char *text;
    } cases[] = {
        {{"--rpc-port", "0"}, "--rpc-port: '0' is not between 1 and 65535"},
        {{"--rpc-port", "many"}, "--rpc-port: 'many' is not a whole number"},
        {{"--quota=lots"}, "--quota: 'lots' is not a size such as 512MB or 2G"},
        {{"--wait=soon"}, "--wait: 'soon' is not a duration such as 300ms, 20s or 2min"},
        {{"--verbose=maybe"}, "--verbose: 'maybe' is not true or false"},
        {{"--nonsense"}, "unknown option '--nonsense' (see prog --help)"},
        {{"-x"}, "unknown option '-x' (see prog --help)"},
        {{"--name"}, "option '--name' needs a value"},
        {{"-Dnovalue"}, "option '-Dnovalue': expected -DPROPERTY=VALUE"},
        {{"operand"}, "unexpected argument 'operand' (see prog --help)"},
        {{"--log-level=loud"},
         "--log-level: 'loud' is not debug, info, warn, error or component=level"},
    };
    for (auto &c : cases) {
        struct gfs_cfg *cfg = nullptr;
        struct gfs_err err = GFS_ERR_INIT;
        EXPECT_LT(Parse(c.args, &cfg, &err), 0) << c.text;
        EXPECT_STREQ(c.text, err.text);
        EXPECT_EQ(nullptr, cfg);
    }
}

TEST(Cfg, OperandsAreKeptInOrder)
{
    struct gfs_cfg *cfg = nullptr;
    ASSERT_EQ(GFS_OK, Parse({"a", "--name", "n", "--", "--b"}, &cfg, nullptr, "PATH..."));
    ASSERT_EQ(2u, gfs_cfg_n_operands(cfg));
    EXPECT_STREQ("a", gfs_cfg_operand(cfg, 0));
    EXPECT_STREQ("--b", gfs_cfg_operand(cfg, 1));
    EXPECT_STREQ("n", gfs_cfg_str(cfg, "name"));
    gfs_cfg_free(cfg);
}

TEST(Cfg, HelpNamesEveryOption)
{
    struct gfs_cfg *cfg = nullptr;
    testing::internal::CaptureStdout();
    EXPECT_EQ(1, Parse({"--help"}, &cfg));
    std::string help = testing::internal::GetCapturedStdout();
    for (const char *word : {"--rpc-port=PORT", "goosefs.master.rpc.port", "[9200]", "--verbose",
                             "-Dgoosefs.only.property=TEXT", "--properties=FILE", "--version"}) {
        EXPECT_NE(std::string::npos, help.find(word)) << word << " in\n" << help;
    }
    EXPECT_EQ(nullptr, cfg);
}

TEST(Cfg, TheManualPageHasEveryOption)
{
    struct gfs_cfg *cfg = nullptr;
    testing::internal::CaptureStdout();
    EXPECT_EQ(1, Parse({"--man"}, &cfg));
    std::string page = testing::internal::GetCapturedStdout();
    EXPECT_EQ(0u, page.find(".TH \""));
    for (const char *word :
         {"\\fB\\-\\-rpc\\-port\\fR=\\fIPORT\\fR", "Property: goosefs.master.rpc.port.",
          "Default: 9200.", "\\-Dgoosefs.only.property=", ".SH NAME\n"}) {
        EXPECT_NE(std::string::npos, page.find(word)) << word << " in\n" << page;
    }
    EXPECT_EQ(nullptr, cfg);
}

// ---- commands ----

const struct gfs_cfg_option list_options[] = {
    {"-R", nullptr, GFS_CFG_BOOL, nullptr, 0, 0, nullptr, "recursive"},
    {"-h", nullptr, GFS_CFG_BOOL, nullptr, 0, 0, nullptr, "human"},
    {"-address", nullptr, GFS_CFG_STR, nullptr, 0, 0, "H:P", "address"},
    {"-f|filename", "cfg.test.file", GFS_CFG_STR, nullptr, 0, 0, "FILE", "repeated"},
    {},
};
const struct gfs_cfg_verb verbs[] = {
    {nullptr, "version", nullptr, "the version", nullptr, nullptr},
    {nullptr, "restart", "ID [-- PROGRAM [ARG...]]", "restart", nullptr, nullptr},
    {"fs", nullptr, nullptr, "files", nullptr, nullptr},
    {"fs", "list", "PATH [LOCAL]", "list", list_options, nullptr},
    {"fs", "state", "on|off PATH...", "state", nullptr, nullptr},
};

class Verbs : public testing::Test
{
  protected:
    int Run(std::vector<const char *> args)
    {
        program_.verbs = verbs;
        program_.n_verbs = sizeof verbs / sizeof verbs[0];
        program_.err = fopen("/dev/null", "we");
        args.insert(args.begin(), "prog");
        gfs_cfg_free(cfg_);
        cfg_ = nullptr;
        err_ = GFS_ERR_INIT;
        int rc = gfs_cfg_parse(&program_, static_cast<int>(args.size()),
                               const_cast<char *const *>(args.data()), &cfg_, &err_);
        fclose(program_.err);
        program_.err = nullptr;
        return rc;
    }
    void TearDown() override
    {
        gfs_cfg_free(cfg_);
    }
    struct gfs_cfg_program program_ = Program();
    struct gfs_cfg *cfg_ = nullptr;
    struct gfs_err err_ = GFS_ERR_INIT;
};

TEST_F(Verbs, ACommandHasItsOperandsAndOptionsAndThoseOfTheProgram)
{
    ASSERT_EQ(GFS_OK, Run({"--quota=2G", "fs", "-Da=b", "list", "-Rh", "-address", "x:1", "/p",
                           "--name", "n", "-f", "one", "--filename=two"}))
        << err_.text;
    struct gfs_command command = gfs_cfg_command(cfg_);
    EXPECT_EQ(&verbs[3], command.verb);
    ASSERT_EQ(1u, command.n_operands);
    EXPECT_STREQ("/p", command.operands[0]);
    EXPECT_EQ(nullptr, command.operands[1]);
    EXPECT_TRUE(gfs_cfg_bool(cfg_, "-R"));
    EXPECT_TRUE(gfs_cfg_bool(cfg_, "-h"));
    EXPECT_STREQ("x:1", gfs_cfg_str(cfg_, "-address"));
    EXPECT_STREQ("n", gfs_cfg_str(cfg_, "name"));
    EXPECT_EQ(2ull << 30, gfs_cfg_size(cfg_, "quota"));
    EXPECT_STREQ("b", gfs_cfg_property(cfg_, "a"));
    EXPECT_STREQ("one", gfs_cfg_repeated(cfg_, "filename", 0));
    EXPECT_STREQ("two", gfs_cfg_repeated(cfg_, "filename", 1));
    EXPECT_EQ(nullptr, gfs_cfg_repeated(cfg_, "filename", 2));
    EXPECT_STREQ("two", gfs_cfg_str(cfg_, "filename"));
}

TEST_F(Verbs, AShortOptionWithALongFormTakesAnAttachedValue)
{
    ASSERT_EQ(GFS_OK, Run({"fs", "list", "/p", "-fa=b"})) << err_.text;
    EXPECT_STREQ("a=b", gfs_cfg_str(cfg_, "filename"));
    EXPECT_EQ(GFS_EINVAL, Run({"fs", "list", "/p", "-addressx"}));
    EXPECT_EQ(GFS_EINVAL, Run({"fs", "list", "/p", "-Rx"}));
}

TEST_F(Verbs, AVariableOfTheEnvironmentStandsInForAFlag)
{
    setenv("CFG_TEST_FILE", "variable", 1);
    ASSERT_EQ(GFS_OK, Run({"fs", "list", "/p"}));
    EXPECT_STREQ("variable", gfs_cfg_str(cfg_, "filename"));
    setenv("CFG_TEST_FILE", "", 1);
    ASSERT_EQ(GFS_OK, Run({"fs", "list", "/p"}));
    EXPECT_FALSE(gfs_cfg_is_set(cfg_, "filename"));
    ASSERT_EQ(GFS_OK, Run({"fs", "list", "/p", "-f", "flag"}));
    EXPECT_STREQ("flag", gfs_cfg_str(cfg_, "filename"));
    unsetenv("CFG_TEST_FILE");
}

TEST_F(Verbs, ACommandLineFollowsTwoDashes)
{
    ASSERT_EQ(GFS_OK, Run({"restart", "id", "--", "program", "--flag"})) << err_.text;
    const char *const *behind = gfs_cfg_behind_dashes(cfg_);
    ASSERT_NE(nullptr, behind);
    EXPECT_STREQ("program", behind[0]);
    EXPECT_STREQ("--flag", behind[1]);
    EXPECT_EQ(nullptr, behind[2]);
    ASSERT_EQ(GFS_OK, Run({"restart", "id"}));
    EXPECT_EQ(nullptr, gfs_cfg_behind_dashes(cfg_));
}

TEST_F(Verbs, WhatIsWrongIsNamedWithTheCommandThatHelps)
{
    struct {
        std::vector<const char *> args;
        const char *text;
    } cases[] = {
        {{}, "a command is missing"},
        {{"fs"}, "a command is missing"},
        {{"dance"}, "unknown command 'dance' (see prog --help)"},
        {{"fz"}, "unknown command 'fz': did you mean 'fs'? (see prog --help)"},
        {{"fs", "lsit"}, "unknown command 'fs lsit': did you mean 'fs list'? (see prog --help)"},
        {{"list"}, "unknown command 'list': did you mean 'fs list'? (see prog --help)"},
        {{"fs", "list", "--filenam=x"},
         "unknown option '--filenam': did you mean '--filename'? (see prog fs list --help)"},
        {{"fs", "list", "-Rx", "/"}, "unknown option '-Rx' (see prog fs list --help)"},
        {{"fs", "list"},
         "an argument is missing: prog fs list PATH [LOCAL] (see prog fs list --help)"},
        {{"fs", "list", "a", "b", "c"}, "unexpected argument 'c' (see prog fs list --help)"},
        {{"restart", "id", "program"}, "unexpected argument 'program' (see prog restart --help)"},
        {{"version", "x"}, "unexpected argument 'x' (see prog version --help)"},
    };
    for (auto &c : cases) {
        EXPECT_LT(Run(c.args), 0) << c.text;
        EXPECT_STREQ(c.text, err_.text);
        EXPECT_EQ(nullptr, cfg_);
    }
    EXPECT_EQ(GFS_OK, Run({"fs", "state", "on", "a", "b", "c"})) << err_.text;
}
} // namespace
