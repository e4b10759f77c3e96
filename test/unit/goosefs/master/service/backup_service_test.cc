// Backups of a namespace, and masters that begin with one.
#include "unit/goosefs/master/writable_fixture.h"

using namespace gfs_test;

namespace
{

class Backup : public testing::Test
{
  protected:
    void SetUp() override
    {
        origin.Write("a/b/file", "abc");
        origin.Write("a/other", "x");
        origin.Write("top", "");
    }
    // A group of masters with its own journals; the one before it has ended.
    Cluster &Begin(int n, const std::function<void(gfs_master_opts &)> &tweak = nullptr)
    {
        masters.reset();
        masters = std::make_unique<Cluster>(n, state.Sub("group-" + std::to_string(++groups)));
        std::filesystem::create_directories(state.Sub("group-" + std::to_string(groups)));
        masters->StartAll(tweak);
        return *masters;
    }
    Reply OnLeader(const char *method, const ProtobufCMessage *q)
    {
        return masters->OnLeader([&](Caller &caller) { return caller.Fs(method, q); });
    }
    Reply Mount(const char *path = "/m")
    {
        Goosefs__V1__MountRequest q = GOOSEFS__V1__MOUNT_REQUEST__INIT;
        const std::string uri = "file://" + origin.path;
        q.path = const_cast<char *>(path);
        q.ufs_uri = const_cast<char *>(uri.c_str());
        q.writable = true;
        q.update = true;
        return masters->At(masters->Leader()).Fs("Mount", &q.base);
    }
    Reply Ask(uint64_t id, uint64_t offset, bool ends = false)
    {
        Goosefs__V1__BackupRequest q = GOOSEFS__V1__BACKUP_REQUEST__INIT;
        q.id = id;
        q.offset = offset;
        q.ends = ends;
        return masters->At(1).Meta("Backup", &q.base);
    }
    // To state/backup.gz. How many changes are not in it.
    uint64_t Make()
    {
        const Reply made = Ask(0, 0);
        EXPECT_EQ(made.code, 0) << made.text;
        const auto *b = made.As<Goosefs__V1__BackupResponse>();
        EXPECT_EQ(Ask(0, 0).code, GFS_EBUSY) << "one at a time";
        std::string bytes;
        while (bytes.size() < b->size) {
            const Reply piece = Ask(b->id, bytes.size());
            EXPECT_EQ(piece.code, 0) << piece.text;
            const auto *p = piece.As<Goosefs__V1__BackupResponse>();
            bytes.append(reinterpret_cast<const char *>(p->data.data), p->data.len);
        }
        EXPECT_EQ(Ask(b->id, 0, true).code, 0);
        EXPECT_EQ(Ask(b->id, 0).code, GFS_ENOENT);
        state.Write("backup.gz", bytes);
        return b->missing;
    }
    std::vector<std::string> Names()
    {
        return masters->At(masters->Leader()).Names("/m", true);
    }
    uint64_t Id(const std::string &path)
    {
        const Reply reply = masters->OnLeader([&](Caller &caller) { return caller.Stat(path); });
        EXPECT_EQ(reply.code, 0) << path << ": " << reply.text;
        return reply.code == 0 ? reply.As<Goosefs__V1__GetStatusResponse>()->info->id : 0;
    }
    std::function<void(gfs_master_opts &)> From(const std::string &name)
    {
        return [name](gfs_master_opts &opts) { opts.backup = name.c_str(); };
    }

    const std::vector<std::string> all = {"/m/a", "/m/a/b", "/m/a/b/file", "/m/a/other", "/m/top"};
    Scratch origin;
    Scratch state;
    const std::string file = state.Sub("backup.gz");
    std::unique_ptr<Cluster> masters;
    int groups = 0;
    Editor edit{
        [this](const char *method, const ProtobufCMessage *q) { return OnLeader(method, q); }};
};

TEST_F(Backup, AGroupBeginsWithItsNamesUnderNewIdsAndAsksNoOrigin)
{
    Begin(1);
    ASSERT_EQ(Mount().code, 0);
    ASSERT_EQ(Names(), all);
    const uint64_t id = Id("/m/a/b/file");
    ASSERT_EQ(edit.SetXattr(id, "user.tag", "v").code, 0);
    ASSERT_EQ(edit.SetTimes(id, 5000, 7000).code, 0);
    EXPECT_EQ(Make(), 0U);

    std::filesystem::rename(origin.path, origin.path + ".away");
    Begin(1, From("file://" + file));
    ASSERT_TRUE(Eventually([&] { return Mount().code == 0; })); // it is restored
    ASSERT_EQ(Names(), all);
    const uint64_t now = Id("/m/a/b/file");
    EXPECT_GT(now, id) << "never the same id for another file";
    EXPECT_TRUE(Eventually([&] {
        const Reply reply = edit.GetXattr(now, "user.tag");
        const auto *r = reply.As<Goosefs__V1__GetXattrResponse>();
        return reply.code == 0 &&
               std::string(reinterpret_cast<char *>(r->value.data), r->value.len) == "v";
    }));
    EXPECT_TRUE(Eventually([&] {
        const Reply reply = masters->At(1).Stat("/m/a/b/file");
        const auto *info = reply.As<Goosefs__V1__GetStatusResponse>()->info;
        return info->mtime_ms == 7000 && info->length == 3;
    }));

    // The mount is there: only its options can change. And a second start reads nothing.
    std::filesystem::rename(origin.path + ".away", origin.path);
    EXPECT_TRUE(Eventually([&] { return Mount().code == 0; }));
    EXPECT_EQ(Id("/m/a/b/file"), now);
}

TEST_F(Backup, AMountThatIsReadOnlyForTheMomentKeepsItsAttributesAndItsMode)
{
    const auto set_read_only = [&](bool read_only) {
        Goosefs__V1__MountRequest q = GOOSEFS__V1__MOUNT_REQUEST__INIT;
        q.path = const_cast<char *>("/m");
        q.amend = q.has_read_only = true;
        q.read_only = read_only;
        return OnLeader("Mount", &q.base).code;
    };

    Begin(1);
    ASSERT_EQ(Mount().code, 0);
    ASSERT_EQ(Names(), all);
    ASSERT_EQ(edit.SetXattr(Id("/m/a/b/file"), "user.tag", "v").code, 0);
    ASSERT_EQ(set_read_only(true), 0);
    EXPECT_EQ(Make(), 0U);

    Begin(1, From(file));
    ASSERT_TRUE(Eventually([&] { return Mount("/other").code == 0; })); // it is restored
    EXPECT_EQ(edit.GetXattr(Id("/m/a/b/file"), "user.tag").code, 0);
    EXPECT_EQ(edit.MakeDirectory(Id("/m"), "new").code, GFS_EROFS);
    EXPECT_EQ(set_read_only(false), 0);
    EXPECT_EQ(edit.MakeDirectory(Id("/m"), "new").code, 0);
}

TEST_F(Backup, AMountFromBeforeTheRootsMountComesBackWithItsParents)
{
    const std::vector<const char *> mounts = {
        "/local/parents/m", "/local/parents/m/a/b/inner", "/", "/a/b/below", "/m", "/m/a/nested"};
    Begin(1);
    std::vector<std::string> names;
    for (const char *path : mounts) {
        const Reply mounted = Mount(path);
        ASSERT_EQ(mounted.code, 0) << path << ": " << mounted.text;
        names = masters->At(1).Names("/", true); // the next one's parents have to be known
    }
    const uint64_t id = Id("/local/parents/m/top");
    EXPECT_EQ(Make(), 0U);

    Begin(1, From(file));
    ASSERT_TRUE(Eventually([&] { return Mount().code == 0; })); // it is restored
    EXPECT_EQ(masters->At(1).Names("/", true), names);
    EXPECT_GT(Id("/local/parents/m/top"), id);
}

TEST_F(Backup, WhatTheOriginDoesNotHaveIsNotInItAndItsCallerIsTold)
{
    Begin(1, [](gfs_master_opts &opts) { opts.rest_ms = 3600 * 1000; });
    ASSERT_EQ(Mount().code, 0);
    ASSERT_EQ(Names(), all);
    ASSERT_EQ(edit.MakeDirectory(Id("/m"), "new").code, 0);
    ASSERT_EQ(edit.Rename(Id("/m/a"), "b", Id("/m"), "moved").code, 0);
    EXPECT_GE(Make(), 2U);

    // As the origin has it by now: nothing that is old is done there again.
    origin.Write("moved/file", "a later one");
    Begin(1, From(file));
    EXPECT_TRUE(Eventually([&] {
        return Names() == std::vector<std::string>{"/m/a",       "/m/a/b",   "/m/a/b/file",
                                                   "/m/a/other", "/m/moved", "/m/moved/file",
                                                   "/m/top"};
    })) << testing::PrintToString(Names());
}

TEST_F(Backup, TheFirstListingAfterARestoreHasTheCopiesOfHardLinks)
{
    Begin(1);
    ASSERT_EQ(Mount().code, 0);
    ASSERT_EQ(Names(), all);
    ASSERT_EQ(edit.HardLink(Id("/m/a/other"), Id("/m/a"), "link").code, 0);
    ASSERT_TRUE(Eventually([&] { return std::filesystem::exists(origin.Sub("a/link")); }));
    Make();

    Begin(1, From(file));
    ASSERT_TRUE(Eventually([&] { return Mount().code == 0; })); // it is restored
    EXPECT_EQ(masters->At(masters->Leader()).Names("/m/a", false),
              (std::vector<std::string>{"b", "link", "other"}));
}

TEST_F(Backup, TheMasterThatHasTheFileLeadsUntilItIsRestored)
{
    Begin(1);
    ASSERT_EQ(Mount().code, 0);
    ASSERT_EQ(Names(), all);
    Make();

    const std::string none = state.Sub("none");
    int i = 0;
    Begin(3, [&](gfs_master_opts &opts) { opts.backup = ++i == 2 ? file.c_str() : none.c_str(); });
    EXPECT_TRUE(Eventually([&] { return Names() == all; })) << testing::PrintToString(Names());
}

TEST_F(Backup, OneThatIsDamagedIsNotBelievedAndMountsSayWhy)
{
    Begin(1);
    ASSERT_EQ(Mount().code, 0);
    ASSERT_EQ(Names(), all);
    Make();

    std::ifstream in(file, std::ios::binary);
    const std::string whole{std::istreambuf_iterator<char>(in), {}};
    std::string bent = whole;
    bent[whole.size() / 2] = static_cast<char>(bent[whole.size() / 2] ^ 1);
    for (const std::string &bad : {whole.substr(0, whole.size() - 9), bent, std::string("hello")}) {
        state.Write("backup.gz", bad);
        Begin(1, From(file));
        Reply reply;
        EXPECT_TRUE(Eventually([&] {
            reply = Mount();
            return reply.text.find("which fails: ") != std::string::npos;
        })) << reply.text;
        EXPECT_EQ(reply.code, GFS_EUNAVAIL);
        EXPECT_NE(masters->At(1).Stat("/m").code, 0);
        EXPECT_EQ(Ask(0, 0).code, GFS_EUNAVAIL) << "an empty backup might replace the file";
    }

    state.Write("backup.gz", whole); // somebody has found the right one
    EXPECT_TRUE(Eventually([&] { return Names() == all; }));
}

TEST_F(Backup, IsNotRestoredWhereThereIsANamespace)
{
    Begin(1);
    ASSERT_EQ(Mount().code, 0);
    ASSERT_EQ(Names(), all);
    Make();
    const uint64_t id = Id("/m/top");

    masters->Stop(1, 1000);
    std::filesystem::remove(origin.Sub("top"));
    origin.Write("later", "");
    ASSERT_EQ(masters->Start(1, From(file)), 0) << masters->error;
    EXPECT_TRUE(Eventually([&] { return Mount().code == 0; }));
    EXPECT_EQ(Id("/m/top"), id);
}

} // namespace
