// Changes of attributes that wait for the next record of a delegation's log.
#include <array>
#include <cstring>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include <gfs/base/err.h>

extern "C" {
#include "dircache/deferred_priv.h"
}

namespace
{

using Ids = std::vector<uint64_t>;

class Deferred : public testing::Test
{
  protected:
    Deferred()
    {
        Restart();
    }
    void Restart()
    {
        gfsi_deferred_init(&deferred_, memory_.data(), sizeof(memory_));
    }
    // The log's length behind a record is its inode's id.
    bool Add(uint64_t id)
    {
        Goosefs__V1__SetAttributesRequest request = GOOSEFS__V1__SET_ATTRIBUTES_REQUEST__INIT;

        request.id = id;
        return gfsi_deferred_add(&deferred_, &request, id);
    }
    Ids Repeated()
    {
        Ids ids;
        const auto note = [](void *arg, Goosefs__V1__SetAttributesRequest *request) {
            static_cast<Ids *>(arg)->push_back(request->id);
            return 0;
        };

        EXPECT_EQ(gfsi_deferred_repeat(&deferred_, note, &ids), 0);
        return ids;
    }

    std::array<uint64_t, 16> memory_{};
    gfsi_deferred deferred_{};
};

TEST_F(Deferred, ASuccessorRepeatsThemInOrder)
{
    ASSERT_TRUE(Add(1) && Add(2) && Add(3));
    EXPECT_FALSE(gfsi_deferred_is_orphaned(&deferred_));
    Restart();
    EXPECT_TRUE(gfsi_deferred_is_orphaned(&deferred_));
    EXPECT_EQ(Repeated(), (Ids{1, 2, 3}));
}

TEST_F(Deferred, EachIsKeptUntilTheLogHasIt)
{
    ASSERT_TRUE(Add(10) && Add(20));
    gfsi_deferred_logged(&deferred_, 9);
    EXPECT_EQ(Repeated(), (Ids{10, 20}));
    gfsi_deferred_logged(&deferred_, 10);
    EXPECT_EQ(Repeated(), Ids{20});
    gfsi_deferred_logged(&deferred_, 20);
    Restart();
    EXPECT_FALSE(gfsi_deferred_is_orphaned(&deferred_));
}

TEST_F(Deferred, TheyOutlastSeveralSuccessors)
{
    ASSERT_TRUE(Add(1));
    Restart();
    Restart();
    EXPECT_EQ(Repeated(), Ids{1});
}

TEST_F(Deferred, AnotherLogSaysNothingAboutOrphans)
{
    ASSERT_TRUE(Add(10));
    gfsi_deferred_orphan(&deferred_);
    gfsi_deferred_logged(&deferred_, 1000);
    EXPECT_FALSE(Add(11));
    EXPECT_EQ(Repeated(), Ids{10});
    gfsi_deferred_clear(&deferred_);
    EXPECT_TRUE(Add(11));
}

TEST_F(Deferred, AFailedRepeatKeepsThem)
{
    const auto fail = [](void *, Goosefs__V1__SetAttributesRequest *) -> int {
        return GFS_EUNAVAIL;
    };

    ASSERT_TRUE(Add(1) && Add(2));
    Restart();
    EXPECT_EQ(gfsi_deferred_repeat(&deferred_, fail, nullptr), GFS_EUNAVAIL);
    EXPECT_EQ(Repeated(), (Ids{1, 2}));
}

TEST_F(Deferred, FullMemoryRefusesMore)
{
    Ids added;

    while (Add(added.size() + 1)) {
        added.push_back(added.size() + 1);
    }
    EXPECT_EQ(added.size(), 6U); // of 18 bytes each
    EXPECT_EQ(Repeated(), added);
}

TEST_F(Deferred, NothingIsDeferredWithoutMemoryOrAfterAStop)
{
    deferred_.stopped = true;
    EXPECT_FALSE(Add(1));
    gfsi_deferred_init(&deferred_, nullptr, 0);
    EXPECT_FALSE(Add(1));
    EXPECT_EQ(Repeated(), Ids{});
}

TEST_F(Deferred, DamagedMemoryIsNotReadBeyondItsEnd)
{
    std::memset(memory_.data(), 0xff, sizeof(memory_));
    Restart();
    EXPECT_EQ(Repeated(), Ids{});
    memory_[0] = 100; // bounds that fit, around a damaged entry
    EXPECT_EQ(Repeated(), Ids{});
}

TEST(DeferredChange, TakesNoAccessAway)
{
    Goosefs__V1__FileInfo file = GOOSEFS__V1__FILE_INFO__INIT;
    std::string group = "100";
    const auto is_harmless = [&](uint32_t from, uint32_t to, uint32_t gid) {
        Goosefs__V1__SetAttributesRequest request = GOOSEFS__V1__SET_ATTRIBUTES_REQUEST__INIT;

        file.mode = from;
        request.set_mode = request.set_gid = true;
        request.mode = to;
        request.gid = gid;
        return gfsi_deferred_is_harmless(&file, &request);
    };

    file.group = group.data();
    EXPECT_TRUE(is_harmless(0600, 0644, 100));
    EXPECT_TRUE(is_harmless(0640, 0640, 100));
    EXPECT_TRUE(is_harmless(0600, 0640, 200));
    EXPECT_FALSE(is_harmless(0644, 0600, 100));
    EXPECT_FALSE(is_harmless(04755, 0755, 100));
    EXPECT_FALSE(is_harmless(0755, 04755, 100));
    EXPECT_FALSE(is_harmless(0640, 0640, 200));
}

TEST(DeferredChange, TakesAFileOnlyFromRoot)
{
    const auto is_harmless = [](std::string owner, uint32_t uid) {
        Goosefs__V1__FileInfo file = GOOSEFS__V1__FILE_INFO__INIT;
        Goosefs__V1__SetAttributesRequest request = GOOSEFS__V1__SET_ATTRIBUTES_REQUEST__INIT;

        file.owner = owner.data();
        request.set_uid = true;
        request.uid = uid;
        return gfsi_deferred_is_harmless(&file, &request);
    };

    EXPECT_TRUE(is_harmless("0", 1000));
    EXPECT_TRUE(is_harmless("1000", 1000));
    EXPECT_FALSE(is_harmless("1000", 0));
}

} // namespace
