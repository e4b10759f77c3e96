// What clients change, over real connections.
#include <gfs/base/name.h>

#include <filesystem>

#include "unit/goosefs/master/inside.h"
#include "unit/goosefs/master/writable_fixture.h"

using namespace gfs_test;
using Names = std::vector<std::string>;

namespace
{

class ChangeService : public WritableMount
{
  protected:
    void SetUp() override
    {
        origin.Write("old", "12345");
        origin.Write("full/file", "x");
        std::filesystem::create_directory(origin.Sub("empty"));
        cluster.StartAll();
        ASSERT_NO_FATAL_FAILURE(Mount());
        dir = Node("/m");
    }
    void TearDown() override
    {
        gfs_test_mono_jump_ms = 0;
    }
    static const Goosefs__V1__CreateResponse *Created(const Reply &reply)
    {
        return reply.As<Goosefs__V1__CreateResponse>();
    }
    uint64_t dir = 0;
};

TEST_F(ChangeService, what_is_created_is_seen_at_once_with_its_attributes)
{
    const Reply made = edit.MakeDirectory(dir, "new");
    ASSERT_EQ(made.code, 0) << made.text;
    ASSERT_EQ(edit.Create(Created(made)->info->id, "file").code, 0);
    ASSERT_EQ(edit.Link(dir, "link", "old").code, 0);
    EXPECT_EQ(cluster.At(1).Names("/m"), (Names{"empty", "full", "link", "new", "old"}));

    const Reply file = Stat("/m/new/file");
    const auto *info = file.As<Goosefs__V1__GetStatusResponse>()->info;
    EXPECT_EQ(info->mode, 0640u);
    EXPECT_STREQ(info->owner, "1000");
    EXPECT_STREQ(info->group, "100");
    const Reply link = Stat("/m/link");
    EXPECT_STREQ(link.As<Goosefs__V1__GetStatusResponse>()->info->link, "old");
}

TEST_F(ChangeService, answers_have_the_index_of_the_state_that_they_are_of)
{
    const Reply made = edit.Create(dir, "new", 0);
    ASSERT_EQ(made.code, 0) << made.text;
    const uint64_t index = Created(made)->index;
    const uint64_t id = Created(made)->info->id;
    EXPECT_GT(index, 0u);
    EXPECT_GE(Stat("/m/new").As<Goosefs__V1__GetStatusResponse>()->index, index);
    EXPECT_GE(cluster.At(1).Lookup(dir, "new").As<Goosefs__V1__LookupResponse>()->index, index);
    EXPECT_GE(cluster.At(1).List("/m").As<Goosefs__V1__ListStatusResponse>()->index, index);

    const Reply mode = edit.SetMode(id, 0600);
    EXPECT_GT(mode.As<Goosefs__V1__SetAttributesResponse>()->index, index);
}

TEST_F(ChangeService, that_a_name_is_absent_can_be_an_answer)
{
    Goosefs__V1__LookupRequest q = GOOSEFS__V1__LOOKUP_REQUEST__INIT;
    q.parent_id = dir;
    q.name = const_cast<char *>("absent");
    EXPECT_EQ(OnLeader("Lookup", &q.base).code, GFS_ENOENT);
    q.may_be_absent = true;
    const Reply reply = OnLeader("Lookup", &q.base);
    ASSERT_EQ(reply.code, 0) << reply.text;
    EXPECT_EQ(reply.As<Goosefs__V1__LookupResponse>()->info, nullptr);
    EXPECT_GT(reply.As<Goosefs__V1__LookupResponse>()->index, 0u);
    q.parent_id = UINT64_MAX;
    EXPECT_EQ(OnLeader("Lookup", &q.base).code, GFS_ESTALE) << "only of the name itself";
}

TEST_F(ChangeService, a_directory_is_listed_before_names_in_it_change)
{
    const uint64_t full = Node("/m/full"), empty = Node("/m/empty");
    EXPECT_EQ(edit.Create(full, "file", 0, true).code, GFS_EEXIST);
    EXPECT_EQ(edit.Remove(dir, "full", true).code, GFS_ENOTEMPTY);
    EXPECT_EQ(edit.Remove(dir, "empty", true).code, 0);
    EXPECT_EQ(edit.Create(empty, "x").code, GFS_ESTALE);
    ASSERT_EQ(edit.MakeDirectory(dir, "other").code, 0);
    EXPECT_EQ(edit.Rename(dir, "other", dir, "full").code, GFS_ENOTEMPTY);
}

TEST_F(ChangeService, errors_are_those_of_posix)
{
    EXPECT_EQ(edit.MakeDirectory(dir, "old").code, GFS_EEXIST);
    EXPECT_EQ(edit.Create(dir, "full").code, GFS_EISDIR);
    EXPECT_EQ(edit.Create(Node("/m/old"), "x").code, GFS_ENOTDIR);
    EXPECT_EQ(edit.Create(12345, "x").code, GFS_ESTALE);
    EXPECT_EQ(edit.Create(dir, "a/b").code, GFS_EINVAL);
    EXPECT_EQ(edit.Create(dir, "..").code, GFS_EINVAL);
    EXPECT_EQ(edit.Create(dir, std::string(256, 'x')).code, GFS_ENAMETOOLONG);
    EXPECT_EQ(edit.Remove(dir, "none").code, GFS_ENOENT);
    EXPECT_EQ(edit.Remove(dir, "full").code, GFS_EISDIR);
    EXPECT_EQ(edit.Remove(dir, "old", true).code, GFS_ENOTDIR);
    EXPECT_EQ(edit.Rename(dir, "old", dir, "full").code, GFS_EISDIR);
    EXPECT_EQ(edit.Rename(dir, "old", dir, "empty", true).code, GFS_EEXIST);
    EXPECT_EQ(edit.Rename(dir, "old", dir, "none", false, true).code, GFS_ENOENT);
    EXPECT_EQ(edit.SetMode(12345, 0600).code, GFS_ESTALE);
    EXPECT_EQ(edit.GetXattr(dir, "user.none").code, GFS_ENODATA);
    EXPECT_EQ(edit.OpenWrite(dir, 7).code, GFS_EISDIR);
    EXPECT_EQ(edit.OpenWrite(Node("/m/old"), 0).code, GFS_EINVAL);
    edit.repeat = "short";
    EXPECT_EQ(edit.Create(dir, "x").code, GFS_EINVAL);
}

TEST_F(ChangeService, a_mount_that_is_read_only_refuses_everything)
{
    ASSERT_NO_FATAL_FAILURE(Mount("/fixed", true));
    const uint64_t fixed = Node("/fixed"), file = Node("/fixed/old");
    for (uint64_t parent : {fixed, uint64_t{1}}) {
        EXPECT_EQ(edit.Create(parent, "x").code, GFS_EROFS);
        EXPECT_EQ(edit.Remove(parent, "old").code, GFS_EROFS);
        EXPECT_EQ(edit.Rename(parent, "old", parent, "x").code, GFS_EROFS);
        EXPECT_EQ(edit.SetMode(parent, 0700).code, GFS_EROFS);
    }
    EXPECT_EQ(edit.SetXattr(file, "user.a", "b").code, GFS_EROFS);
    EXPECT_EQ(edit.OpenWrite(file, 7).code, GFS_EROFS);
}

TEST_F(ChangeService, a_mount_for_all_gives_who_may_read_the_right_to_write)
{
    auto mode = [&](const std::string &path) {
        const Reply reply = Stat(path);
        return reply.As<Goosefs__V1__GetStatusResponse>()->info->mode;
    };

    for (const char *name : {"old", "full/file"}) {
        std::filesystem::permissions(origin.Sub(name), std::filesystem::perms(0440));
    }
    ASSERT_NO_FATAL_FAILURE(Mount("/all", false, true));
    EXPECT_EQ(mode("/all"), 0777u);
    EXPECT_EQ(mode("/all/old"), 0660u);
    EXPECT_EQ(mode("/all/full/file"), 0660u);
    ASSERT_EQ(edit.SetMode(Node("/all/old"), 0400).code, 0); // the origin gets it, sooner or later
    ASSERT_EQ(edit.SetMode(Node("/all"), 0750).code, 0);
    ASSERT_NO_FATAL_FAILURE(Mount("/again", false, false));
    EXPECT_EQ(mode("/again/full/file"), 0440u);
    EXPECT_EQ(mode("/all/old"), 0400u);
    EXPECT_EQ(mode("/all"), 0750u);
}

TEST_F(ChangeService, a_link_that_was_removed_since_is_not_made_again)
{
    edit.repeat = "0123456789abcdef";
    const Reply first = edit.Link(dir, "l", "target");
    ASSERT_EQ(first.code, 0) << first.text;
    edit.repeat = "";
    EXPECT_EQ(edit.Remove(dir, "l").code, 0);
    edit.repeat = "0123456789abcdef";
    const Reply again = edit.Link(dir, "l", "target");
    ASSERT_EQ(again.code, 0) << again.text;
    EXPECT_EQ(Created(first)->info->id, Created(again)->info->id);
    edit.repeat = "";
    EXPECT_EQ(edit.Remove(dir, "l").code, GFS_ENOENT);
}

TEST_F(ChangeService, a_repeated_operation_gives_the_first_result)
{
    Beat(1);
    edit.repeat = "0123456789abcdef";
    const Reply first = edit.Create(dir, "x", 7, true), again = edit.Create(dir, "x", 7, true);
    ASSERT_EQ(first.code, 0) << first.text;
    ASSERT_EQ(again.code, 0) << again.text;
    EXPECT_EQ(Created(first)->info->id, Created(again)->info->id);
    EXPECT_EQ(Created(first)->write->writer, Created(again)->write->writer);

    edit.repeat = "0123456789abcdeg";
    EXPECT_EQ(edit.Remove(dir, "x").code, 0);
    EXPECT_EQ(edit.Remove(dir, "x").code, 0);
    edit.repeat = "0123456789abcdeh";
    EXPECT_EQ(edit.Remove(dir, "x").code, GFS_ENOENT);
    ASSERT_EQ(edit.Create(dir, "y").code, GFS_ENOENT) << "this id has been used for another one";
}

TEST_F(ChangeService, attributes_are_kept)
{
    const uint64_t old = Node("/m/old");
    const Reply set = edit.SetMode(old, 0600);
    ASSERT_EQ(set.code, 0) << set.text;
    EXPECT_EQ(set.As<Goosefs__V1__SetAttributesResponse>()->info->mode, 0600u);
    EXPECT_EQ(edit.SetXattr(old, "user.a", "b").code, 0);
    EXPECT_EQ(edit.SetXattr(old, "user.c", "").code, 0);
    const Reply value = edit.GetXattr(old, "user.a"), names = edit.GetXattr(old, "");
    EXPECT_EQ(value.As<Goosefs__V1__GetXattrResponse>()->value.len, 1u);
    EXPECT_EQ(names.As<Goosefs__V1__GetXattrResponse>()->n_names, 2u);
    EXPECT_EQ(edit.SetXattr(old, "user.a", "", true).code, 0);
    EXPECT_EQ(edit.SetXattr(old, "user.a", "", true).code, GFS_ENODATA);
}

TEST_F(ChangeService, a_rename_is_seen_at_once)
{
    ASSERT_EQ(edit.Rename(dir, "full", dir, "moved").code, 0);
    EXPECT_EQ(cluster.At(1).Names("/m"), (Names{"empty", "moved", "old"}));
    EXPECT_EQ(cluster.At(1).Names("/m/moved"), Names{"file"});
}

TEST_F(ChangeService, a_file_is_found_and_read_under_each_of_its_names)
{
    const uint64_t old = Node("/m/old");
    edit.repeat = "0123456789abcdef";
    for (int i = 0; i < 2; i++) {
        const Reply reply = edit.HardLink(old, Node("/m/empty"), "new");
        ASSERT_EQ(reply.code, 0) << reply.text;
        EXPECT_EQ(reply.As<Goosefs__V1__LinkResponse>()->info->links, 1u);
    }
    const Reply reply = Stat("/m/empty/new");
    const auto *info = reply.As<Goosefs__V1__GetStatusResponse>()->info;
    EXPECT_EQ(info->id, old);
    EXPECT_STREQ(info->ufs_path, "old");
    EXPECT_EQ(cluster.At(1).Names("/m/empty"), Names{"new"});
}

TEST_F(ChangeService, a_special_file_keeps_its_type_and_number)
{
    ASSERT_EQ(edit.MakeSpecial(dir, "tty", S_IFCHR, 0x500).code, 0);
    EXPECT_EQ(edit.MakeSpecial(dir, "dir", S_IFDIR, 0).code, GFS_EINVAL);
    const Reply reply = Stat("/m/tty");
    const auto *info = reply.As<Goosefs__V1__GetStatusResponse>()->info;
    EXPECT_EQ(info->special, static_cast<uint32_t>(S_IFCHR));
    EXPECT_EQ(info->device, 0x500u);
    EXPECT_EQ(info->ticket.len, 0u);
    EXPECT_EQ(edit.OpenWrite(info->id, 7).code, GFS_EINVAL);
}

TEST_F(ChangeService, a_date_that_is_not_set_stays_as_it_was)
{
    const uint64_t old = Node("/m/old");
    const Reply before = Stat("/m/old");
    const int64_t mtime = before.As<Goosefs__V1__GetStatusResponse>()->info->mtime_ms;
    const Reply changed = edit.SetTimes(old, 0, 2000);
    EXPECT_EQ(changed.As<Goosefs__V1__SetAttributesResponse>()->info->atime_ms, mtime);
    const Reply read = edit.SetTimes(old, 3000, 0);
    EXPECT_EQ(read.As<Goosefs__V1__SetAttributesResponse>()->info->atime_ms, 3000);
    EXPECT_EQ(read.As<Goosefs__V1__SetAttributesResponse>()->info->mtime_ms, 2000);
}

TEST_F(ChangeService, dates_have_nanoseconds)
{
    const uint64_t old = Node("/m/old");
    ASSERT_EQ(edit.SetTimes(old, 3000, 2000, 123456).code, 0);
    const Reply stat = Stat("/m/old");
    const auto *info = stat.As<Goosefs__V1__GetStatusResponse>()->info;
    EXPECT_EQ(info->mtime_ms, 2000);
    EXPECT_EQ(info->mtime_ns, 123456u);
    EXPECT_EQ(info->atime_ns, 123456u);
    const Reply changed = edit.SetTimes(old, 4000, 0);
    EXPECT_EQ(changed.As<Goosefs__V1__SetAttributesResponse>()->info->atime_ns, 0u);
    EXPECT_EQ(changed.As<Goosefs__V1__SetAttributesResponse>()->info->mtime_ns, 123456u);
}

TEST_F(ChangeService, a_file_may_be_of_1970)
{
    const uint64_t old = Node("/m/old");
    ASSERT_EQ(edit.SetTimes(old, 0, 2000).code, 0);
    const Reply changed = edit.SetToTheEpoch(old);
    EXPECT_EQ(changed.As<Goosefs__V1__SetAttributesResponse>()->info->mtime_ms, 0);
}

TEST_F(ChangeService, dates_that_no_file_system_has_become_the_nearest_one)
{
    const uint64_t old = Node("/m/old");
    ASSERT_EQ(edit.SetTimes(old, INT64_MIN, INT64_MAX).code, 0);
    const Reply stat = Stat("/m/old");
    const auto *info = stat.As<Goosefs__V1__GetStatusResponse>()->info;
    EXPECT_EQ(info->atime_ms, -(INT64_C(1) << 31) * 1000);
    EXPECT_EQ(info->mtime_ms / 1000, (INT64_C(1) << 34) - (INT64_C(1) << 31) - 1);
}

TEST_F(ChangeService, a_directory_can_be_removed_when_only_files_are_left_that_are_open_somewhere)
{
    const uint64_t sub = Created(edit.MakeDirectory(dir, "sub"))->info->id;
    const uint64_t over = Created(edit.MakeDirectory(dir, "over"))->info->id;
    std::vector<std::string> hidden;
    std::vector<uint64_t> files;
    for (uint64_t in : {sub, sub, over}) {
        char name[GFS_NAME_HIDDEN_SIZE];
        const std::string was = "f" + std::to_string(files.size());
        files.push_back(Created(edit.Create(in, was))->info->id);
        gfs_name_hidden(files.back(), name);
        hidden.emplace_back(name);
        ASSERT_EQ(edit.Rename(in, was, in, name).code, 0);
    }
    ASSERT_EQ(edit.Create(sub, "more").code, 0);
    EXPECT_EQ(edit.Remove(dir, "sub", true).code, GFS_ENOTEMPTY);
    ASSERT_EQ(edit.Remove(sub, "more").code, 0);
    EXPECT_EQ(edit.Remove(dir, "sub", true).code, 0);
    EXPECT_EQ(Stat("/m/sub").code, GFS_ENOENT);
    ASSERT_EQ(edit.MakeDirectory(dir, "new").code, 0);
    EXPECT_EQ(edit.Rename(dir, "new", dir, "over").code, 0);

    for (size_t i = 0; i < files.size(); i++) {
        EXPECT_EQ(edit.SetMode(files[i], 0600).code, 0) << "who has it open goes on with it";
        EXPECT_EQ(edit.Remove(i < 2 ? sub : over, hidden[i]).code, 0) << "and closes it";
        EXPECT_EQ(edit.SetMode(files[i], 0600).code, GFS_ESTALE);
    }
    EXPECT_EQ(cluster.At(1).Names("/m"), (Names{"empty", "full", "old", "over"}));
}

} // namespace
