// What the controller asks of masters that refuse a mount.
#include <gtest/gtest.h>

#include <atomic>
#include <memory>
#include <string>

#include <gfs/controller/masters.h>
#include <gfs/rpc/server.h>

namespace
{

// Has s3://mounted at /m, and another origin at /m/inner.
class MastersMount : public testing::Test
{
  protected:
    void SetUp() override
    {
        const gfs_rpc_server_opts opts = {};
        const gfs_rpc_method methods[] = {{"Mount", OnMount},
                                          {"ListMounts", OnListMounts},
                                          {"Unmount", OnUnmount},
                                          {"GetUnsaved", OnGetUnsaved},
                                          {nullptr, nullptr}};
        const gfs_rpc_method meta[] = {{"GetMasterInfo", OnGetMasterInfo}, {nullptr, nullptr}};
        gfs_client_opts client = {};
        uint16_t port = 0;

        ASSERT_EQ(gfs_rpc_server_new(&opts, &server_, nullptr), 0);
        ASSERT_EQ(gfs_rpc_server_listen(server_, "127.0.0.1:0", nullptr, 0, &port, nullptr), 0);
        ASSERT_EQ(gfs_rpc_server_add_service(server_, &goosefs__v1__file_system_master__descriptor,
                                             methods, this, nullptr),
                  0);
        ASSERT_EQ(gfs_rpc_server_add_service(server_, &goosefs__v1__meta_master__descriptor, meta,
                                             this, nullptr),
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
    int Mount(const char *origin, int refusal)
    {
        gfs_dataset_mount mount = {};
        gfs_err err = GFS_ERR_INIT;

        mount.path = "/m";
        mount.origin = origin;
        refusal_ = refusal;
        return gfs_masters_mount(client_, &mount, &err);
    }
    // Of a read-only data set.
    gfs_observation Observe(bool was_behind = false)
    {
        const auto dataset = std::make_unique<gfs_dataset>();
        const auto status = std::make_unique<gfs_dataset_status>();
        gfs_observation seen = {};
        gfs_masters_view view = {};

        status->phase = GFS_DATASET_BOUND;
        if (was_behind) {
            status->conditions.items[status->conditions.n++] = {GFS_CONDITION_SAVED, false, "", "",
                                                                0};
        }
        gfs_masters_observe(client_, dataset.get(), false, status.get(), &seen, &view);
        return seen;
    }

    std::atomic<int> unmounts_{0};
    std::atomic<bool> writable_{false}; // /m/inner is
    std::atomic<bool> unsaved_{false};  // /m is

  private:
    static void OnMount(gfs_rpc_call *call, const ProtobufCMessage *message, void *user)
    {
        const std::string uri =
            reinterpret_cast<const Goosefs__V1__MountRequest *>(message)->ufs_uri;

        gfs_rpc_fail(call,
                     uri == "s3://mounted" ? static_cast<MastersMount *>(user)->refusal_.load()
                                           : GFS_EEXIST,
                     "told to fail");
    }
    static void OnListMounts(gfs_rpc_call *call, const ProtobufCMessage *, void *user)
    {
        Goosefs__V1__ListMountsResponse response = GOOSEFS__V1__LIST_MOUNTS_RESPONSE__INIT;
        Goosefs__V1__MountInfo outer = GOOSEFS__V1__MOUNT_INFO__INIT;
        Goosefs__V1__MountInfo inner = GOOSEFS__V1__MOUNT_INFO__INIT;
        Goosefs__V1__MountInfo *mounts[] = {&outer, &inner};

        outer.path = const_cast<char *>("/m");
        outer.ufs_uri = const_cast<char *>("s3://mounted");
        outer.unsaved = static_cast<MastersMount *>(user)->unsaved_;
        inner.path = const_cast<char *>("/m/inner");
        inner.writable = static_cast<MastersMount *>(user)->writable_;
        response.mounts = mounts;
        response.n_mounts = 2;
        gfs_rpc_reply(call, &response.base);
    }
    static void OnUnmount(gfs_rpc_call *call, const ProtobufCMessage *, void *user)
    {
        static_cast<MastersMount *>(user)->unmounts_++;
        gfs_rpc_fail(call, GFS_EPRECONDITION, "told to fail");
    }
    static void OnGetMasterInfo(gfs_rpc_call *call, const ProtobufCMessage *, void *)
    {
        Goosefs__V1__GetMasterInfoResponse response = GOOSEFS__V1__GET_MASTER_INFO_RESPONSE__INIT;

        response.leader_rpc_address = const_cast<char *>("master-0:1");
        gfs_rpc_reply(call, &response.base);
    }
    static void OnGetUnsaved(gfs_rpc_call *call, const ProtobufCMessage *, void *)
    {
        Goosefs__V1__GetUnsavedResponse response = GOOSEFS__V1__GET_UNSAVED_RESPONSE__INIT;

        response.changes = 3;
        gfs_rpc_reply(call, &response.base);
    }

    std::atomic<int> refusal_{0};
    std::string address_;
    gfs_rpc_server *server_ = nullptr;
    gfs_client *client_ = nullptr;
};

// Masters abort an update that meets a delegation.
TEST_F(MastersMount, OnlyAnotherOriginIsUnmounted)
{
    EXPECT_EQ(Mount("s3://mounted", GFS_EABORTED), GFS_EABORTED);
    EXPECT_EQ(unmounts_, 0);
    EXPECT_EQ(Mount("s3://another", GFS_EABORTED), GFS_EPRECONDITION);
    EXPECT_EQ(unmounts_, 1);
}

TEST_F(MastersMount, AnInnerMountStaysWhileTheOuterOneHasTo)
{
    unsaved_ = true;
    EXPECT_EQ(Mount("s3://another", GFS_EABORTED), GFS_EPRECONDITION);
    EXPECT_EQ(unmounts_, 0);
}

TEST_F(MastersMount, OptionsReachAMountWhoseOriginLacksTheFinalSlash)
{
    EXPECT_EQ(Mount("s3://mounted/", GFS_EPERM), GFS_EPERM) << "the answer to the update";
    EXPECT_EQ(unmounts_, 0);
}

TEST_F(MastersMount, AReadOnlyDataSetIsAskedForDirtyDataOnceAMountIsWritable)
{
    const gfs_observation before = Observe();

    EXPECT_TRUE(before.mounts_listed);
    EXPECT_FALSE(before.has_writable_mount);
    EXPECT_FALSE(before.unsaved.known);

    EXPECT_TRUE(Observe(true).unsaved.known);

    writable_ = true;
    const gfs_observation after = Observe();

    EXPECT_TRUE(after.has_writable_mount);
    EXPECT_EQ(after.unsaved.changes, 3u);
}

} // namespace
