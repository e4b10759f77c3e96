// Which users weaken the write type of which files.
#include "unit/goosefs/master/writable_fixture.h"

using namespace gfs_test;

namespace
{

constexpr const char *kAttribute = "user.goosefs.writetype";

// The mount's type is CACHE_THROUGH, so a grant tells whether a file's type was weakened.
class WriteType : public WritableMount
{
  protected:
    void SetUp() override
    {
        cluster.StartAll();
        Mount("/m", false, true, "goosefs.user.file.writetype.default", "CACHE_THROUGH");
        Beat(1);
        root = Node("/m");
    }
    uint64_t Directory(uint64_t parent, const std::string &name, uint32_t owner,
                       const char *type = nullptr)
    {
        const uint64_t id =
            edit.MakeDirectory(parent, name).As<Goosefs__V1__CreateResponse>()->info->id;

        EXPECT_EQ(edit.SetOwner(id, owner).code, 0);
        EXPECT_EQ(type != nullptr ? Set(owner, id, type) : 0, 0);
        return id;
    }
    bool IsWeakened(uint64_t parent, uint32_t creator, const std::string &name = "")
    {
        Beat(1);
        edit.creator = creator;

        const Reply made = edit.Create(parent, name.empty() ? std::to_string(++files_) : name, 7);

        return !made.As<Goosefs__V1__CreateResponse>()->write->through;
    }
    // `type` nullptr: removes it.
    int Set(uint32_t uid, uint64_t id, const char *type, uint32_t default_uid = 0)
    {
        Goosefs__V1__SetXattrRequest q = GOOSEFS__V1__SET_XATTR_REQUEST__INIT;
        const std::string value = type != nullptr ? type : "";
        const std::string operation = NextOperation();

        q.id = id;
        q.name = const_cast<char *>(kAttribute);
        q.value = Bytes(value);
        q.remove = type == nullptr;
        q.uid = uid;
        q.default_uid = default_uid;
        q.operation_id = Bytes(operation);
        return OnLeader("SetXattr", &q.base).code;
    }
    int Move(uint32_t uid, uint64_t from, std::string name, uint64_t to, bool exchange = false)
    {
        Goosefs__V1__RenameRequest q = GOOSEFS__V1__RENAME_REQUEST__INIT;
        const std::string operation = NextOperation();

        q.parent_id = from;
        q.to_parent_id = to;
        q.name = q.to_name = name.data();
        q.exchange = exchange;
        q.uid = uid;
        q.operation_id = Bytes(operation);
        return OnLeader("Rename", &q.base).code;
    }

    uint64_t root = 0;

  private:
    std::string NextOperation()
    {
        return std::to_string(2000000000000000 + ++operations_);
    }

    int files_ = 0;
    int64_t operations_ = 0;
};

TEST_F(WriteType, IsWeakenedOrRemovedOnlyByTheOwnerOrRoot)
{
    const uint64_t dir = Directory(root, "dir", 7, "THROUGH");

    for (const uint64_t id : {root, dir}) {
        EXPECT_EQ(Set(8, id, "MUST_CACHE"), GFS_EPERM);
        EXPECT_EQ(Set(8, id, "ASYNC_THROUGH"), GFS_EPERM);
        EXPECT_EQ(Set(8, id, "CACHE_THROUGH"), 0);
        EXPECT_EQ(Set(8, id, nullptr), GFS_EPERM);
        EXPECT_EQ(Set(0, id, "MUST_CACHE"), 0);
    }
    EXPECT_EQ(Set(7, dir, nullptr), 0);
    EXPECT_EQ(Set(8, root, nullptr, 8), 0); // the client shows 8 as its owner
    EXPECT_EQ(Set(8, dir, "MUST_CACHE", 8), GFS_EPERM);
}

TEST_F(WriteType, OfAUserWeakensOnlyThatUsersFilesInThatUsersDirectories)
{
    const uint64_t scratch = Directory(root, "scratch", 7, "MUST_CACHE");
    const uint64_t others = Directory(scratch, "others", 8);

    EXPECT_TRUE(IsWeakened(scratch, 7));
    EXPECT_TRUE(IsWeakened(Directory(scratch, "own", 7), 7));
    EXPECT_FALSE(IsWeakened(scratch, 0));
    EXPECT_FALSE(IsWeakened(scratch, 8));
    EXPECT_FALSE(IsWeakened(others, 8));
    EXPECT_FALSE(IsWeakened(others, 7));
    EXPECT_FALSE(IsWeakened(Directory(scratch, "roots", 0), 0));
}

TEST_F(WriteType, OfRootWeakensAllAndOfAUserStrengthensAll)
{
    const uint64_t scratch = Directory(root, "scratch", 0, "MUST_CACHE");

    EXPECT_TRUE(IsWeakened(Directory(scratch, "plain", 7), 8));
    EXPECT_FALSE(IsWeakened(Directory(scratch, "out", 7, "THROUGH"), 8));
}

TEST_F(WriteType, OfAnotherUsersFilesIsNotWeakenedByAMove)
{
    const uint64_t scratch = Directory(root, "scratch", 0, "MUST_CACHE");
    const uint64_t own_scratch = Directory(root, "own-scratch", 7, "MUST_CACHE");

    ASSERT_FALSE(IsWeakened(root, 8, "file"));
    ASSERT_FALSE(IsWeakened(Directory(Directory(root, "mixed", 7), "deep", 7), 8));
    ASSERT_FALSE(IsWeakened(Directory(root, "own", 7), 7));
    ASSERT_TRUE(IsWeakened(scratch, 7, "file"));

    EXPECT_EQ(Move(7, root, "file", scratch), GFS_EPERM);
    EXPECT_EQ(Move(7, scratch, "file", root, true), GFS_EPERM);
    EXPECT_EQ(Move(7, root, "mixed", scratch), GFS_EPERM);
    EXPECT_EQ(Move(7, root, "own", scratch), 0);
    EXPECT_EQ(Move(0, root, "mixed", scratch), 0);
    EXPECT_EQ(Move(7, scratch, "mixed", root), 0);
    EXPECT_EQ(Move(7, root, "file", own_scratch), 0); // where it keeps its type
    EXPECT_EQ(Move(8, own_scratch, "file", scratch), 0);
}

} // namespace
