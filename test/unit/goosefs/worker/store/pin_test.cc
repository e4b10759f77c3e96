// What `goosefs fs pin` wants is not evicted.
#include "../store_fixture.h"

namespace
{

constexpr uint64_t kSmall = 1000;

class Spared : public Store
{
  protected:
    void SetUp() override
    {
        Store::SetUp();
        config_.small_max = kSmall;
        config_.pack_size = 4 * kBlock;
    }

    // As the load of pins does it.
    int Spare(uint64_t inode, uint64_t length, uint64_t mark)
    {
        const gfsi_worker_target t = Target(inode, length, 0, length);
        gfsi_worker_piece pieces[GFSI_PIECES_MAX];
        Pending p;
        int rc = gfsi_worker_store_read(store_, &t, Pending::Done, &p, &p.read, &err_);

        if (rc == 0) {
            p.Wait();
        }
        rc = rc < 0 ? rc : gfsi_worker_read_pieces(p.read, pieces, &err_);
        rc = rc < 0 ? rc : gfsi_worker_read_spare(p.read, mark, &err_);
        p.read = gfsi_worker_read_free(p.read);
        return rc;
    }

    // Reads three times as much as the cache takes.
    void Flood()
    {
        for (int i = 0; i < 150; i++) {
            ASSERT_EQ(Expected(0, 2 * kBlock), Read(++other_, 2 * kBlock, 0, 2 * kBlock));
        }
    }

    bool IsCached(uint64_t inode, uint64_t length)
    {
        gfsi_worker_target t = Target(inode, length, 0, length);

        t.here = true;
        return Read(t) == Expected(0, length);
    }

    uint64_t other_ = 1000;
};

TEST_F(Spared, StaysUntilItsMarkIsVoid)
{
    Open();
    for (const uint64_t length : {kSmall, uint64_t{2} * kBlock}) {
        const uint64_t mark = length;

        ASSERT_EQ(0, Spare(length, length, mark)) << err_.text;
        gfsi_worker_store_spare_from(store_, mark);
        Flood();
        EXPECT_TRUE(IsCached(length, length)) << length;
        EXPECT_TRUE(gfsi_worker_store_consistent(store_));

        gfsi_worker_store_spare_from(store_, mark + 1);
        EXPECT_EQ(0, Spare(length, length, mark)) << "a part of an earlier run, which comes late";
        Flood();
        EXPECT_FALSE(IsCached(length, length)) << length;
    }
}

TEST_F(Spared, SmallFilesDoNotKeepTheirFormerNeighbours)
{
    Open();
    for (uint64_t i = 1; i <= 200; i++) {
        ASSERT_EQ(Expected(0, kSmall), Read(i, kSmall, 0, kSmall));
    }
    for (uint64_t i = 10; i <= 200; i += 10) {
        ASSERT_EQ(0, Spare(i, kSmall, 7)) << err_.text;
    }
    EXPECT_EQ(200, origin_.fetches);
    Flood();
    for (uint64_t i = 1; i <= 200; i++) {
        EXPECT_EQ(i % 10 == 0, IsCached(i, kSmall)) << i;
    }

    Close();
    Open();
    EXPECT_TRUE(IsCached(10, kSmall)) << "after a restart";
}

TEST_F(Spared, CanBeFreed)
{
    Open();
    ASSERT_EQ(0, Spare(1, 2 * kBlock, 7));
    ASSERT_EQ(0, Spare(2, kSmall, 7));
    gfsi_worker_store_free(store_, 1, 0);
    gfsi_worker_store_free(store_, 2, 0);
    gfsi_worker_store_wait_idle(store_);
    EXPECT_EQ(0u, Used());
}

TEST_F(Spared, OtherFilesAreReadWhenQuotaOrTableAreFull)
{
    config_.extents_max = 60;
    Open();
    for (uint64_t i = 1; i <= 70; i++) {
        ASSERT_EQ(0, Spare(i, 2 * kBlock, 7)) << err_.text;
    }
    Flood();
    EXPECT_TRUE(IsCached(1, 2 * kBlock));

    Close();
    config_.extents_max = 10;
    Open();
    for (uint64_t i = 101; i <= 120; i++) {
        ASSERT_EQ(0, Spare(i, 2 * kBlock, 7)) << err_.text;
    }
    Flood();
}

} // namespace
