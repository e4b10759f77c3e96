#include "unit/lib/rpc/echo.h"

#include <gfs/base/protocol_level.h>
#include <gfs/rpc/level.h>

extern "C" {
#include "level_priv.h"
}

namespace
{

using testing::IsSubstring;

const std::string kLevel = std::to_string(GFS_PROTOCOL_LEVEL);
constexpr int kUnimplemented = 12, kUnavailable = 14;

// The test service under the name of one of the masters'.
ProtobufCServiceDescriptor OwnService()
{
    ProtobufCServiceDescriptor service = goosefs__test__echo__descriptor;

    service.name = "goosefs.v1.Echo";
    return service;
}

class Level : public testing::Test
{
  protected:
    static void Say(gfs_rpc_call *call, const ProtobufCMessage *, void *user)
    {
        auto *test = static_cast<Level *>(user);
        Goosefs__Test__SayResponse response = GOOSEFS__TEST__SAY_RESPONSE__INIT;

        if (test->answers_as_0_3_0_) {
            gfs_rpc_fail_status(call, kUnimplemented, "unknown method");
            return;
        }
        test->served_.Add();
        gfs_rpc_reply(call, &response.base);
    }

    int Call(const char *method)
    {
        Goosefs__Test__SayRequest request = GOOSEFS__TEST__SAY_REQUEST__INIT;
        ProtobufCMessage *response = nullptr;
        gfs_rpc_channel_opts opts = {};

        opts.wait_for_ready = true;
        Channel channel(server_.target(), opts);
        const int rc = gfs_rpc_call_sync_result(channel.get(), &service_, method, &request.base,
                                                &response, In(kLong), &result_, nullptr);
        protobuf_c_message_free_unpacked(response, nullptr);
        return rc;
    }

    const ProtobufCServiceDescriptor service_ = OwnService();
    Counter served_;
    std::atomic<bool> answers_as_0_3_0_{false};
    gfs_rpc_result result_ = {};
    EchoServer server_{
        {}, "127.0.0.1:0", [this](gfs_rpc_server *server) {
            const gfs_rpc_method methods[] = {{"Say", Say}, {nullptr, nullptr}};
            EXPECT_EQ(0, gfs_rpc_server_add_service(server, &service_, methods, this, nullptr));
        }};
};

TEST_F(Level, ACallerOfTheSameLevelIsServed)
{
    EXPECT_EQ(0, Call("Say"));
    EXPECT_EQ(0, RawCall(server_.target(), "/goosefs.v1.Echo/Say@" + kLevel, "").status);
    EXPECT_EQ(2, served_.value());
}

TEST_F(Level, ACallerThatNamesNoLevelIsToldToWaitAndHasNoEffect)
{
    for (const char *path :
         {"/goosefs.v1.Echo/Say", "/goosefs.v1.Echo/Removed", "/goosefs.v1.Calls/Multiplex",
          "/goosefs.v1.Echo/Say@", "/goosefs.v1.Echo/Say@2x", "/goosefs.v1.Echo/Say@4294967298"}) {
        const RawResult result = RawCall(server_.target(), path, "");

        EXPECT_EQ(kUnavailable, result.status) << path;
        EXPECT_PRED_FORMAT2(IsSubstring,
                            "the server has level " + kLevel +
                                ", the caller has level 1 (goosefs 0.3.0 or older). Upgrade the "
                                "caller",
                            result.text);
    }
    EXPECT_EQ(0, served_.value());
}

TEST_F(Level, ACallerOfALaterLevelIsToldToUpgradeTheServer)
{
    const RawResult result = RawCall(server_.target(), "/goosefs.v1.Echo/Say@999", "");

    EXPECT_EQ(kUnavailable, result.status);
    EXPECT_PRED_FORMAT2(IsSubstring, "the caller has level 999. Upgrade the server", result.text);
    EXPECT_TRUE(gfs_rpc_is_level_refusal(result.text.c_str()));
    EXPECT_EQ(0, served_.value());
}

TEST_F(Level, AServerThatKnowsNoLevelsIsRecognisedAndWaitedFor)
{
    answers_as_0_3_0_ = true;
    EXPECT_EQ(GFS_EUNAVAIL, Call("Say"));
    EXPECT_PRED_FORMAT2(IsSubstring,
                        "the server has level 1 (goosefs 0.3.0 or older), the caller has level " +
                            kLevel + ". Upgrade the server",
                        result_.text);
}

TEST_F(Level, AMethodThatAServerOfTheSameLevelLacksIsUnsupported)
{
    EXPECT_EQ(GFS_EUNSUPPORTED, Call("Hold"));
    EXPECT_FALSE(gfs_rpc_is_level_refusal(result_.text));
}

TEST_F(Level, OtherPackagesHaveNoLevel)
{
    char path[GFSI_RPC_WIRE_PATH_MAX];

    EXPECT_FALSE(gfsi_rpc_level_add("/csi.v1.Identity/Probe", path));
    EXPECT_STREQ("/csi.v1.Identity/Probe", path);
    EXPECT_EQ(0, RawCall(server_.target(), "/goosefs.test.Echo/Say", "").status);

    Channel channel(server_.target());
    EXPECT_EQ(GFS_EUNSUPPORTED, channel.Fail(0, kUnimplemented, "unknown method", ""));
}

} // namespace
