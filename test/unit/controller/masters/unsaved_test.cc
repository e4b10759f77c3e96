// The question "is everything saved?" of a caller that is about to delete journals and caches.
#include <gtest/gtest.h>

#include <mutex>
#include <string>

#include <gfs/controller/masters.h>
#include <gfs/rpc/server.h>

namespace
{

class MastersUnsaved : public testing::Test
{
  protected:
    void SetUp() override
    {
        const gfs_rpc_server_opts opts = {};
        const gfs_rpc_method methods[] = {
            {"GetUnsaved", OnGetUnsaved}, {"Freeze", OnFreeze}, {nullptr, nullptr}};
        gfs_client_opts client = {};
        uint16_t port = 0;

        ASSERT_EQ(gfs_rpc_server_new(&opts, &server_, nullptr), 0);
        ASSERT_EQ(gfs_rpc_server_listen(server_, "127.0.0.1:0", nullptr, 0, &port, nullptr), 0);
        ASSERT_EQ(gfs_rpc_server_add_service(server_, &goosefs__v1__file_system_master__descriptor,
                                             methods, this, nullptr),
                  0);
        ASSERT_EQ(gfs_rpc_server_start(server_, nullptr), 0);
        address_ = "127.0.0.1:" + std::to_string(port);
        client.masters = address_.c_str();
        ASSERT_EQ(gfs_client_new(&client, &client_, nullptr), 0);
    }
    void TearDown() override
    {
        gfs_client_free(client_);
        gfs_rpc_server_free(server_);
    }

    struct Masters {
        Goosefs__V1__GetUnsavedResponse estimate = GOOSEFS__V1__GET_UNSAVED_RESPONSE__INIT;
        Goosefs__V1__GetUnsavedResponse exact = GOOSEFS__V1__GET_UNSAVED_RESPONSE__INIT;
        int freeze_error = 0;
    };
    // Returns the calls that the masters got.
    std::string Ask(bool freezes, const Masters &masters)
    {
        {
            const std::lock_guard lock(mutex_);
            masters_ = masters;
            calls_.clear();
        }
        gfs_masters_unsaved(client_, freezes, &answer_);
        const std::lock_guard lock(mutex_);
        return calls_;
    }

    gfs_unsaved answer_ = {};

  private:
    static void OnGetUnsaved(gfs_rpc_call *call, const ProtobufCMessage *message, void *user)
    {
        auto *self = static_cast<MastersUnsaved *>(user);
        const std::lock_guard lock(self->mutex_);
        const bool estimate =
            reinterpret_cast<const Goosefs__V1__GetUnsavedRequest *>(message)->estimate != 0;

        self->calls_ += estimate ? "estimate " : "exact ";
        gfs_rpc_reply(call, estimate ? &self->masters_.estimate.base : &self->masters_.exact.base);
    }
    static void OnFreeze(gfs_rpc_call *call, const ProtobufCMessage *message, void *user)
    {
        auto *self = static_cast<MastersUnsaved *>(user);
        const std::lock_guard lock(self->mutex_);
        const Goosefs__V1__FreezeResponse response = GOOSEFS__V1__FREEZE_RESPONSE__INIT;

        self->calls_ += reinterpret_cast<const Goosefs__V1__FreezeRequest *>(message)->thaw != 0
                            ? "thaw "
                            : "freeze ";
        if (self->masters_.freeze_error != 0) {
            gfs_rpc_fail(call, self->masters_.freeze_error, "the disk is full");
        } else {
            gfs_rpc_reply(call, &response.base);
        }
    }

    std::mutex mutex_;
    Masters masters_;
    std::string calls_;
    std::string address_;
    gfs_rpc_server *server_ = nullptr;
    gfs_client *client_ = nullptr;
};

TEST_F(MastersUnsaved, OnlyAnAnswerAfterTheFreezeSaysThatNothingIsMissing)
{
    Masters masters;

    EXPECT_EQ(Ask(true, masters), "estimate freeze exact ");
    EXPECT_TRUE(answer_.known);
    EXPECT_EQ(answer_.changes, 0u);

    masters.exact.changes = 1;
    EXPECT_EQ(Ask(true, masters), "estimate freeze exact ");
    EXPECT_EQ(answer_.changes, 1u);

    masters.freeze_error = GFS_ENOSPC;
    EXPECT_EQ(Ask(true, masters), "estimate freeze ");
    EXPECT_FALSE(answer_.known);
    EXPECT_STREQ(answer_.error, "the disk is full");
}

TEST_F(MastersUnsaved, ACallerThatOnlyLooksFreezesNothing)
{
    EXPECT_EQ(Ask(false, {}), "estimate ");
    EXPECT_TRUE(answer_.known);
}

// The operator has to restore, remove or rename files.
TEST_F(MastersUnsaved, AWaitThatOnlyAnOperatorCanEndLetsChangesGoOn)
{
    Masters stuck[4];

    stuck[0].estimate.kept = 1;
    stuck[1].estimate.orphans = 1;
    stuck[2].estimate.lost = 1;
    stuck[3].estimate.error = const_cast<char *>("access denied");
    for (Masters &masters : stuck) {
        masters.estimate.changes = 1;
        masters.exact = masters.estimate;
        EXPECT_EQ(Ask(true, masters), "estimate exact thaw ");
        EXPECT_TRUE(answer_.known);

        masters.exact = Masters().exact;
        EXPECT_EQ(Ask(true, masters), "estimate exact thaw ");
        EXPECT_FALSE(answer_.known) << "without a freeze, that may be wrong by now";
    }
}

} // namespace
