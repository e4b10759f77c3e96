// examples/fuse-hello under a keeper: it is killed while its files are read.
#include "survival_fixture.h"

namespace
{

std::string ReadFile(const std::string &path)
{
    std::ifstream in(path);
    std::stringstream text;
    text << in.rdbuf();
    return text.str();
}

} // namespace

TEST_F(Survival, TheExampleIsKilledUnderAReader)
{
    constexpr unsigned kLines = 1000000, kKills = 5;
    Client c;
    c.args = {"-d"};
    ASSERT_EQ(Mount(c), 0);
    EXPECT_EQ(ReadFile(mountpoint_ + "/hello"), "Hello. Kill me, and read on.\n");

    // Each operation is a line with what was asked, what came of it and the id of the request.
    auto logged = [&](const std::string &line) {
        return eventually([&] {
            return ReadFile(dir_ + "/keeper.log").find("DEBUG fuse: " + line) != std::string::npos;
        });
    };
    EXPECT_TRUE(logged("LOOKUP node=1 name=hello result=2 us="));
    EXPECT_TRUE(logged("READ node=2 offset=0 size=4096 result=29 served=copied us="));

    FILE *numbers = fopen((mountpoint_ + "/numbers").c_str(), "r");
    ASSERT_NE(numbers, nullptr);
    char line[16];
    uint32_t killed = 0; // read-ahead may carry the reader to the next kill before the keeper knows
    for (unsigned i = 0; i < kLines; i++) {
        if (i % (kLines / kKills) == 0) {
            killed = SuccessorOf(killed).pid;
            ASSERT_EQ(KillOne(static_cast<pid_t>(killed), SIGKILL), 0);
        }
        ASSERT_NE(fgets(line, sizeof(line), numbers), nullptr) << "line " << i << ": " << errno;
        ASSERT_EQ(strtoul(line, nullptr, 10), i);
    }
    fclose(numbers);
    EXPECT_GE(SuccessorOf(killed).restarts, kKills);
    EXPECT_EQ(Unmount(), 0);

    const std::string log = ReadFile(dir_ + "/keeper.log");
    const size_t read = log.find("fuse: READ node=3 ");
    ASSERT_NE(read, std::string::npos);
    const std::string line_of_read = log.substr(read, log.find('\n', read) - read);
    EXPECT_NE(line_of_read.find(" request="), std::string::npos) << line_of_read;
}
