#include "unit/goosefs/client/fake_cluster.h"

#include <gfs/client/ahead.h>

#include "support/eventually.h"

namespace
{

// A directory of 1,000 small files, and what workers were asked to load of them.
class AheadTest : public MasterTest
{
  protected:
    void SetUp() override
    {
        for (uint64_t id : {11, 22, 33}) {
            workers_.push_back(std::make_unique<FakeWorker>(id));
            workers_.back()->check = [this](const gfs_data_target &target,
                                            const std::string &ticket) {
                std::lock_guard<std::mutex> guard(mutex_);
                EXPECT_EQ(target.length, kSmallFile);
                EXPECT_TRUE(loaded_.insert(ticket).second) << "asked for twice: " << ticket;
            };
            cluster_.workers.push_back(workers_.back().get());
        }
        cluster_.small_files = 1000;
        MasterTest::SetUp();
        ahead_ = gfs_ahead_new(client_, nullptr);
        ASSERT_NE(ahead_, nullptr);
    }
    void TearDown() override
    {
        gfs_client_close(client_);
        gfs_ahead_free(ahead_);
        MasterTest::TearDown();
        workers_.clear();
    }
    int Calls()
    {
        int n = 0;
        for (auto &master : masters_) {
            n += master->calls;
        }
        return n;
    }
    void Open(int i, uint64_t cached = 0, uint64_t length = kSmallFile, uint64_t directory = 7)
    {
        Goosefs__V1__FileInfo info = GOOSEFS__V1__FILE_INFO__INIT;
        std::string name = SmallFile(i);
        info.id = 1000 + static_cast<uint64_t>(i);
        info.parent_id = directory;
        info.name = name.data();
        info.length = length;
        info.cached_bytes = cached;
        gfs_ahead_opened(ahead_, &info);
    }
    size_t Loaded()
    {
        std::lock_guard<std::mutex> guard(mutex_);
        return loaded_.size();
    }
    bool WasLoaded(int i)
    {
        std::lock_guard<std::mutex> guard(mutex_);
        return loaded_.count(SmallFile(i)) != 0;
    }

    std::vector<std::unique_ptr<FakeWorker>> workers_;
    gfs_ahead *ahead_ = nullptr;
    std::mutex mutex_;
    std::set<std::string> loaded_;
};

} // namespace

TEST_F(AheadTest, AReaderInOrderGetsWhatFollows)
{
    for (int i : {100, 101, 102}) {
        EXPECT_EQ(Loaded(), 0u) << "two files are no habit";
        Open(i);
    }
    ASSERT_TRUE(Eventually([&] { return Loaded() == 24; })) << Loaded();
    EXPECT_TRUE(WasLoaded(103));
    EXPECT_TRUE(WasLoaded(126));
}

TEST_F(AheadTest, AReaderInAnyOrderGetsAllButNotAtOnce)
{
    for (int i : {500, 20, 900}) {
        Open(i);
    }
    ASSERT_TRUE(Eventually([&] { return Loaded() == 24; })) << Loaded();
    EXPECT_TRUE(WasLoaded(0));
    for (int i = 0; i < 200; i++) {
        Open((i * 37) % 1000);
    }
    ASSERT_TRUE(Eventually([&] { return Loaded() == 1000; })) << Loaded();
}

TEST_F(AheadTest, ManyFilesComeWithOneListing)
{
    for (int i = 0; i < 200; i++) {
        Open((i + 1) * 637 % 1000);
        ASSERT_TRUE(Eventually([&] {
            return i < 3 || Loaded() >= std::min<size_t>(1000, 4 * static_cast<size_t>(i));
        })) << Loaded();
    }
    ASSERT_TRUE(Eventually([&] { return Loaded() == 1000; })) << Loaded();
    EXPECT_LT(Calls(), 25);
}

TEST_F(AheadTest, FilesThatAreCachedOrLargeBeginNothing)
{
    for (int i = 0; i < 20; i++) {
        Open(i, kSmallFile);
        Open(i, 0, 2 << 20);
    }
    for (int i : {300, 301, 302}) {
        Open(i);
    }
    ASSERT_TRUE(Eventually([&] { return Loaded() == 24; })) << Loaded();
    EXPECT_TRUE(WasLoaded(303)) << "the first file that counts is the 300th";
}

TEST_F(AheadTest, AFileThatIsOpenedAgainCountsOnce)
{
    for (int i = 0; i < 100; i++) {
        Open(i % 2);
    }
    Open(2);
    ASSERT_TRUE(Eventually([&] { return Loaded() >= 24; })) << Loaded();
    EXPECT_EQ(Calls(), 1);
    EXPECT_EQ(Loaded(), 24u);
}

TEST_F(AheadTest, WhenWorkersFailItRestsAndGoesOn)
{
    for (auto &worker : workers_) {
        worker->status = GFS_EBUSY;
    }
    for (int i : {0, 1, 2}) {
        Open(i);
    }
    ASSERT_TRUE(Eventually([&] { return workers_[0]->requests + workers_[1]->requests > 0; }));
    for (auto &worker : workers_) {
        worker->status = 0;
    }
    int next = 3;
    ASSERT_TRUE(Eventually([&] {
        Open(next++ % 1000);
        return WasLoaded(60);
    }));
}

TEST_F(AheadTest, ADirectoryThatIsGoneIsAskedForOnce)
{
    FailWith(GFS_ENOENT);
    for (int i : {0, 1, 2}) {
        Open(i);
    }
    ASSERT_TRUE(Eventually([&] { return Calls() > 0; }));
    FailWith(0);
    for (int i : {100, 101, 102}) {
        Open(i, 0, kSmallFile, 8);
    }
    ASSERT_TRUE(Eventually([&] { return WasLoaded(126); }));
    EXPECT_EQ(Calls(), 2);
    EXPECT_FALSE(WasLoaded(3));
}
