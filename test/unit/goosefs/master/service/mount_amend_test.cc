// A mount gets some other options, and keeps the rest.
#include "unit/goosefs/master/writeback/follow_fixture.h"

using namespace gfs_test;

namespace
{

using Options = std::map<std::string, std::string>;

const std::string kType = "goosefs.user.file.writetype.default";
const std::string kCopies = "goosefs.user.file.replication.durable";

class Amend : public Follow
{
  protected:
    void SetUp() override
    {
        origin.Write("old", "12345");
        cluster.StartAll([](gfs_master_opts &o) { o.quota = 1000; });
        ASSERT_NO_FATAL_FAILURE(Mount("/m", false, true));
        PassHandOver();
        dir = Node("/m");
        Beat(1);
    }
    Reply Ask(Goosefs__V1__MountRequest q, std::string path = "/m")
    {
        q.path = path.data();
        q.amend = true;
        return OnLeader("Mount", &q.base);
    }
    int SetReadOnly(bool read_only, const std::string &path = "/m")
    {
        Goosefs__V1__MountRequest q = GOOSEFS__V1__MOUNT_REQUEST__INIT;
        q.has_read_only = true;
        q.read_only = read_only;
        return Ask(q, path).code;
    }
    Reply Set(std::string key, std::string value)
    {
        Goosefs__V1__MountRequest q = GOOSEFS__V1__MOUNT_REQUEST__INIT;
        Goosefs__V1__KeyValue option = GOOSEFS__V1__KEY_VALUE__INIT;
        Goosefs__V1__KeyValue *options[] = {&option};
        option.key = key.data();
        option.value = value.data();
        q.properties = options;
        q.n_properties = 1;
        return Ask(q);
    }
    // As workers get them.
    Options Properties()
    {
        const Reply beat = Beat(1);
        const auto *mount = beat.As<Goosefs__V1__WorkerHeartbeatResponse>()->mounts[0];
        Options all;
        for (size_t i = 0; i < mount->n_properties; i++) {
            all[mount->properties[i]->key] = mount->properties[i]->value;
        }
        return all;
    }
    uint64_t QuotaUsed()
    {
        return cluster.At(1).Info().As<Goosefs__V1__GetMasterInfoResponse>()->quota_used;
    }
};

TEST_F(Amend, properties_that_are_not_named_stay)
{
    ASSERT_EQ(Set(kType, "MUST_CACHE").code, 0);
    const Reply reply = Set(kCopies, "3");
    ASSERT_EQ(reply.code, 0) << reply.text;
    EXPECT_EQ(reply.As<Goosefs__V1__MountResponse>()->mount->n_properties, 0u);
    ASSERT_EQ(SetReadOnly(true), 0);
    ASSERT_EQ(Set(kCopies, "1").code, 0);
    EXPECT_EQ(Properties(), (Options{{kType, "MUST_CACHE"}, {kCopies, "1"}}));
    EXPECT_EQ(edit.MakeDirectory(dir, "d").code, GFS_EROFS);

    EXPECT_NE(Set(kType, "SOMETIMES").code, 0);
    ASSERT_EQ(Set(kCopies, "").code, 0);
    EXPECT_EQ(Properties(), (Options{{kType, "MUST_CACHE"}}));
}

TEST_F(Amend, a_mount_is_as_before_when_read_only_ends)
{
    EXPECT_EQ(QuotaUsed(), 5u);
    ASSERT_EQ(SetReadOnly(true), 0);
    EXPECT_EQ(edit.Create(dir, "x", 7).code, GFS_EROFS);
    EXPECT_EQ(QuotaUsed(), 0u);

    ASSERT_EQ(SetReadOnly(false), 0);
    EXPECT_EQ(QuotaUsed(), 5u);
    EXPECT_EQ(Stat("/m").As<Goosefs__V1__GetStatusResponse>()->info->mode & 0777, 0777u);
    EXPECT_EQ(edit.Create(dir, "x", 7).code, 0);
}

TEST_F(Amend, a_mount_stays_writable_until_its_origin_has_everything)
{
    const Reply made = edit.Create(dir, "x", 7);
    const auto *created = made.As<Goosefs__V1__CreateResponse>();
    EXPECT_EQ(SetReadOnly(true), GFS_EPRECONDITION);

    contents[created->write->writer] = "hello";
    ASSERT_EQ(
        edit.WriteProgress(created->info->id, created->write->writer, {.length = 5, .closes = true})
            .code,
        0);
    EXPECT_EQ(SetReadOnly(true), GFS_EPRECONDITION);
    EXPECT_TRUE(Eventually([&] {
        Upload(1);
        return SetReadOnly(true) == 0;
    }));
    EXPECT_EQ(Content("x"), "hello");
}

// As the controller sends it for a Dataset's `readOnly`.
TEST_F(Amend, an_update_to_read_only_waits_for_open_files_and_not_for_their_upload)
{
    Goosefs__V1__MountRequest q = GOOSEFS__V1__MOUNT_REQUEST__INIT;
    std::string path = "/m";
    std::string uri = "file://" + origin.path;
    const Reply made = edit.Create(dir, "x", 7);
    const auto *created = made.As<Goosefs__V1__CreateResponse>();

    q.path = path.data();
    q.ufs_uri = uri.data();
    q.update = q.read_only = true;
    EXPECT_EQ(OnLeader("Mount", &q.base).code, GFS_EPRECONDITION);

    contents[created->write->writer] = "hello";
    ASSERT_EQ(
        edit.WriteProgress(created->info->id, created->write->writer, {.length = 5, .closes = true})
            .code,
        0);
    ASSERT_EQ(OnLeader("Mount", &q.base).code, 0);
    EXPECT_EQ(edit.Create(dir, "y", 7).code, GFS_EROFS);
    EXPECT_TRUE(Eventually([&] {
        Upload(1);
        return Content("x") == "hello";
    }));
}

TEST_F(Amend, an_unnamed_file_is_named_as_the_obstacle_and_is_not_counted)
{
    const Reply made = edit.CreateUnnamed(dir, 7);
    const auto *created = made.As<Goosefs__V1__CreateResponse>();
    Goosefs__V1__MountRequest q = GOOSEFS__V1__MOUNT_REQUEST__INIT;

    ASSERT_EQ(
        edit.WriteProgress(created->info->id, created->write->writer, {.length = 9, .closes = true})
            .code,
        0);
    q.has_read_only = q.read_only = true;
    for (const Reply &reply : {Ask(q), cluster.At(1).Unmount("/m")}) {
        EXPECT_EQ(reply.code, GFS_EPRECONDITION);
        EXPECT_NE(reply.text.find("O_TMPFILE"), std::string::npos) << reply.text;
    }

    const Reply counted = cluster.At(1).Count("/m");
    EXPECT_EQ(counted.As<Goosefs__V1__CountResponse>()->files, 1U);
}

TEST_F(Amend, a_writer_that_still_copies_its_file_keeps_the_mount_writable)
{
    ASSERT_EQ(edit.OpenWrite(Node("/m/old"), 7).code, 0);
    EXPECT_EQ(SetReadOnly(true), GFS_EPRECONDITION);
}

TEST_F(Amend, a_mount_for_reading_does_not_become_writable)
{
    ASSERT_NO_FATAL_FAILURE(Mount("/r", true));
    EXPECT_EQ(SetReadOnly(false, "/r"), GFS_EPRECONDITION);
    EXPECT_EQ(SetReadOnly(true, "/m/old"), GFS_EINVAL);
}

} // namespace
