#include <cstring>
#include <string>

#include <gtest/gtest.h>

#include <gfs/base/file.h>
#include <gfs/sdk/sessions.h>

#include "support/eventually.h"
#include "support/temp_dir.h"

namespace
{

const std::string kToken = "0123456789abcdef";

class SdkSessions : public testing::Test
{
  protected:
    void Write(const std::string &token)
    {
        ASSERT_EQ(gfs_file_write_atomic(file.c_str(), token.data(), token.size(), 0600, nullptr),
                  0);
    }
    void SetUp() override
    {
        Write(kToken + "\n");
        Start();
    }
    void Start()
    {
        ASSERT_EQ(gfs_sdk_sessions_new(file.c_str(), kept.c_str(), &sessions, nullptr), 0);
    }
    void Restart()
    {
        gfs_sdk_sessions_free(sessions);
        Start();
    }
    void TearDown() override
    {
        gfs_sdk_sessions_free(sessions);
    }
    static gfs_rpc_caller Caller(const std::string &id, uint64_t host)
    {
        gfs_rpc_caller caller = {};
        caller.host = host;
        snprintf(caller.session, sizeof(caller.session), "%s", id.c_str());
        return caller;
    }
    void Begin(const std::string &id, const std::string &user, uint64_t host = 1)
    {
        const gfs_rpc_caller caller = Caller(id, host);
        gfs_sdk_sessions_begin(sessions, &caller, user.c_str());
    }
    gfs_sdk_trust Trust(const std::string &id, uint32_t *uid = nullptr, unsigned role = 0,
                        uint64_t host = 1)
    {
        gfs_rpc_caller caller = Caller(id, host);
        caller.role = role;
        return gfs_sdk_sessions_trust(sessions, &caller, uid);
    }
    TempDir dir;
    std::string file = dir / "token";
    std::string kept = dir / "sessions";
    gfs_sdk_sessions *sessions = nullptr;
};

TEST_F(SdkSessions, aTokenInTheNameProvesItAndAnythingElseDoesNot)
{
    const std::string names[] = {"alice", "alice:",       "alice:" + kToken + "0",
                                 ":",     "alice:012345", "alice:0123456789abcdeF"};
    for (const std::string &name : names) {
        Begin("other", name);
        EXPECT_EQ(Trust("other"), GFS_SDK_ANYBODY) << name;
    }
    EXPECT_EQ(gfs_sdk_refuse(GFS_SDK_ANYBODY, nullptr), GFS_EPERM);

    uint32_t uid = 1;
    Begin("one", "alice:" + kToken);
    EXPECT_EQ(Trust("one", &uid), GFS_SDK_TRUSTED);
    EXPECT_EQ(uid, GFS_SDK_NO_UID);
    Begin("two", "1000:" + kToken);
    EXPECT_EQ(Trust("two", &uid), GFS_SDK_TRUSTED);
    EXPECT_EQ(uid, 1000u);
    Begin("three", "root:" + kToken);
    EXPECT_EQ(Trust("three", &uid), GFS_SDK_TRUSTED);
    EXPECT_EQ(uid, 0u);
    EXPECT_EQ(Trust(""), GFS_SDK_ANYBODY);
    EXPECT_EQ(Trust("", nullptr, GFS_RPC_CLIENT), GFS_SDK_TRUSTED) << "it has a certificate";
    EXPECT_EQ(Trust("", nullptr, GFS_RPC_WORKER), GFS_SDK_ANYBODY);

    // Who comes again without the token has nothing of the session before.
    Begin("one", "alice");
    EXPECT_EQ(Trust("one"), GFS_SDK_ANYBODY);
}

TEST_F(SdkSessions, anotherTokenEndsThemAll)
{
    Begin("one", "alice:" + kToken);
    ASSERT_EQ(Trust("one"), GFS_SDK_TRUSTED);
    Write("\ufefffedcba9876543210 \r\n");
    EXPECT_TRUE(Eventually([&] { return Trust("one") == GFS_SDK_UNKNOWN; }));
    EXPECT_EQ(gfs_sdk_refuse(GFS_SDK_UNKNOWN, nullptr), GFS_EUNAUTH) << "it may try again";
    Begin("one", "alice:" + kToken);
    EXPECT_EQ(Trust("one"), GFS_SDK_ANYBODY);
    Begin("one", "alice:fedcba9876543210");
    EXPECT_EQ(Trust("one"), GFS_SDK_TRUSTED);

    Write("short");
    EXPECT_TRUE(Eventually([&] { return Trust("one") == GFS_SDK_UNKNOWN; }));
    Begin("one", "alice:short");
    EXPECT_EQ(Trust("one"), GFS_SDK_ANYBODY);
}

TEST_F(SdkSessions, theOldestAreForgottenWhenThereAreTooMany)
{
    constexpr int kMany = 2 * GFS_SDK_SESSIONS_MAX;
    const std::string name = "alice:" + kToken;
    for (int i = 0; i < kMany; i++) {
        Begin(std::to_string(i), name);
        ASSERT_EQ(i == 0 || Trust("1") == GFS_SDK_TRUSTED, true) << "it is used all the time";
    }
    int old = 0;
    for (int i = 2; i < 1000; i++) {
        old += Trust(std::to_string(i)) == GFS_SDK_TRUSTED ? 1 : 0;
        EXPECT_EQ(Trust(std::to_string(kMany - i)), GFS_SDK_TRUSTED);
    }
    EXPECT_LT(old, 100);
}

TEST_F(SdkSessions, aRestartForgetsNobodyWhoHasProvedTheToken)
{
    uint32_t uid = 1;
    Begin("one", "1000:" + kToken);
    Begin("two", "alice:" + kToken);
    Begin("two", "alice");
    Restart();
    EXPECT_EQ(Trust("one", &uid), GFS_SDK_TRUSTED);
    EXPECT_EQ(uid, 1000u);
    EXPECT_NE(Trust("two"), GFS_SDK_TRUSTED);

    Write("fedcba9876543210");
    Restart();
    EXPECT_EQ(Trust("one"), GFS_SDK_UNKNOWN) << "the token has changed meanwhile";
}

TEST_F(SdkSessions, whoIsNotKnownAfterARestartIsAskedToBeginAnotherSession)
{
    Begin("guest", "alice");
    EXPECT_EQ(Trust("guest"), GFS_SDK_ANYBODY);
    EXPECT_EQ(Trust("new"), GFS_SDK_UNKNOWN);
    Restart();
    EXPECT_EQ(Trust("guest"), GFS_SDK_UNKNOWN);
}

TEST_F(SdkSessions, anIdIsNoProofOnAnotherHost)
{
    Begin("one", "alice:" + kToken, 1);
    EXPECT_EQ(Trust("one", nullptr, 0, 2), GFS_SDK_UNKNOWN);
    Begin("one", "mallory", 2);
    EXPECT_EQ(Trust("one", nullptr, 0, 2), GFS_SDK_ANYBODY);
    EXPECT_EQ(Trust("one", nullptr, 0, 1), GFS_SDK_TRUSTED) << "nobody else can end it";
}

} // namespace
