// A delegated directory with more names than the cache holds.
#include "dircache/names_priv.h"

#include <map>
#include <random>
#include <string>

#include <gtest/gtest.h>

#include <gfs/base/err.h>

namespace
{

constexpr uint64_t kDir = 1;
constexpr uint64_t kIndex = 5;
constexpr size_t kBytesMax = 100'000; // about 800 names
constexpr int64_t kUnknown = 0;

class NamesEviction : public testing::Test
{
  protected:
    void Delegate(bool empty)
    {
        gfsi_names_opts opts = {};
        opts.bytes_max = kBytesMax;
        opts.by_inode = true;
        ASSERT_EQ(gfsi_names_new(&opts, &names), 0);
        gfsi_names_extend(names, INT64_MAX);
        gfsi_names_trust(names, 1, Info(kDir), kIndex, INT64_MAX, empty);
    }
    void TearDown() override
    {
        gfsi_names_recall(names, 0, 1);
        EXPECT_EQ(gfsi_names_bytes(names), 0u);
        gfsi_names_free(names);
    }

    // `id` is a file's, or GFS_ENOENT.
    const Goosefs__V1__FileInfo *Info(int64_t id)
    {
        info_.id = info_.node = id;
        return id > 0 ? &info_ : nullptr;
    }
    void Predict(const std::string &name, int64_t id)
    {
        gfsi_names_predict(names, kDir, name.c_str(), Info(id));
        ASSERT_LE(gfsi_names_bytes(names), kBytesMax);
    }
    void Learn(const std::string &name, int64_t id)
    {
        gfsi_names_evict(names, kDir);
        gfsi_names_learn(names, kDir, name.c_str(), Info(id), kIndex);
    }
    int64_t Lookup(const std::string &name)
    {
        gfs_buf buf;
        uint64_t index = 0;
        gfs_buf_init(&buf, GFSI_NAMES_INFO_MAX);
        int64_t found = gfsi_names_lookup(names, 1, kDir, name.c_str(), &buf, &index);
        if (found == 1) {
            auto *info = goosefs__v1__file_info__unpack(
                nullptr, buf.len, reinterpret_cast<const uint8_t *>(buf.data));
            found = static_cast<int64_t>(info->id);
            goosefs__v1__file_info__free_unpacked(info, nullptr);
        }
        gfs_buf_fini(&buf);
        return found;
    }

    gfsi_names *names = nullptr;

  private:
    Goosefs__V1__FileInfo info_ = GOOSEFS__V1__FILE_INFO__INIT;
};

TEST_F(NamesEviction, NewNamesStayKnownAsAbsent)
{
    Delegate(true);
    int asked = 0;
    for (int i = 2; i < 6000; i++) {
        const std::string name = "shard-" + std::to_string(i);
        asked += Lookup(name) == kUnknown ? 1 : 0;
        Predict(name, i);
        ASSERT_EQ(Lookup(name), i);
    }

    EXPECT_LT(asked, 60);
    EXPECT_FALSE(gfsi_names_is_complete(names, 1, kDir));
}

TEST_F(NamesEviction, NoAnswerContradictsTheChanges)
{
    Delegate(true);
    std::map<std::string, int64_t> files;
    std::mt19937 random(testing::UnitTest::GetInstance()->random_seed());
    int asked = 0;
    for (int i = 2; i < 30'000; i++) {
        const std::string name = std::to_string(random() % 5000);
        int64_t &id = files.try_emplace(name, GFS_ENOENT).first->second;
        if (Lookup(name) == kUnknown) {
            asked++;
            Learn(name, id);
        }
        const int64_t found = Lookup(name);
        ASSERT_TRUE(found == id || found == kUnknown) << name << ": " << found << ", not " << id;
        id = random() % 3 == 0 ? GFS_ENOENT : i;
        Predict(name, id);
    }
    EXPECT_GT(asked, 1000);
}

TEST_F(NamesEviction, AnUnlistedDirectoryKeepsEachLookupAndGuessesNothing)
{
    Delegate(false);
    for (int i = 2; i < 3000; i++) {
        const std::string name = std::to_string(i);
        ASSERT_EQ(Lookup(name), kUnknown);
        Learn(name, GFS_ENOENT);
        ASSERT_EQ(Lookup(name), GFS_ENOENT);
        Predict(name, i);
    }
}

TEST_F(NamesEviction, OnlyALeaseKeepsTheNamesFromOneDelegationToTheNext)
{
    Delegate(false);
    for (const bool leased : {false, true}) {
        gfsi_names_recall(names, kDir, 1);
        gfsi_names_trust(names, 1, Info(kDir), kIndex, 10, true);
        if (leased) {
            gfsi_names_grant(names, kDir, kIndex, 10);
        }

        gfsi_names_trust(names, 20, Info(kDir), kIndex, 30, false);
        EXPECT_EQ(gfsi_names_is_complete(names, 20, kDir), leased);
    }
}

TEST_F(NamesEviction, OnlyAChangeOfItsOwnNameOutdatesALookup)
{
    Delegate(false);
    const uint64_t stamp = gfsi_names_stamp(names);
    Predict("changed", 2);

    gfsi_names_answer_is_of(names, stamp);
    Learn("changed", GFS_ENOENT);
    Learn("other", 3);
    EXPECT_EQ(Lookup("changed"), 2);
    EXPECT_EQ(Lookup("other"), 3);
}

} // namespace
