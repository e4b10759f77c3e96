// Reads of a large block get their bytes before the origin has sent the rest of it.
#include "../store_fixture.h"

namespace
{

class LargeBlocks : public Store
{
  protected:
    void SetUp() override
    {
        Store::SetUp();
        config_.block_size = kLarge;
        config_.extent_size = 4 * kLarge;
        config_.read_through_max = 8 * kLarge;
        tiers_[0].quota = 100 * kLarge;
        Open();
        origin_.CloseGate();
    }

    // While the rest of its block does not come.
    void ReadPart(uint64_t offset, uint64_t n)
    {
        Pending p;
        gfsi_worker_target t = Target(1, 2 * kLarge, offset, n);

        origin_.LetPass(1);
        ASSERT_EQ(0, gfsi_worker_store_read(store_, &t, Pending::Done, &p, &p.read, &err_));
        EXPECT_EQ(Expected(offset, n), Finish(0, &p));
        EXPECT_EQ(1, memory_pieces_);
    }

    static constexpr uint64_t kLarge = 4 << 20;
};

TEST_F(LargeBlocks, AReadGetsItsPartBeforeTheRestOfTheBlock)
{
    ReadPart(kLarge + 1000000, 70000);
    origin_.OpenGate();
    EXPECT_EQ(Expected(kLarge, kLarge), Read(1, 2 * kLarge, kLarge, kLarge));
    EXPECT_EQ(3, origin_.fetches) << "the part, what is before it and what is behind it";
    EXPECT_EQ(kLarge, Used());
}

TEST_F(LargeBlocks, TheRestIsOfTheSameVersionOrTheBlockIsNotCached)
{
    ReadPart(0, 10);
    origin_.SetVersion("\"v2\"");
    origin_.OpenGate();
    EXPECT_EQ("CHANGED", Read(1, 2 * kLarge, 1 << 20, 10));
    EXPECT_EQ(0u, Used());
}

// An origin that tells what has come of a block.
class Streams : public LargeBlocks
{
  protected:
    void SetUp() override
    {
        LargeBlocks::SetUp();
        origin_.OpenGate();
        origin_.piece = 100000;
        // The version is known from then on, and that the origin streams.
        EXPECT_EQ(Expected(0, kLarge), Read(1, kLength, 0, kLarge));
        fetches_ = origin_.fetches;
    }

    // Nothing more comes after so many bytes of a request, until the gate opens.
    void StopAfter(uint64_t bytes)
    {
        origin_.CloseGate();
        origin_.stop_after = bytes;
    }

    static constexpr uint64_t kLength = 4 * kLarge;
    int fetches_ = 0;
};

TEST_F(Streams, ReadsGetTheirBytesWhileTheRestOfTheBlockIsOnItsWay)
{
    StopAfter(1 << 20);
    EXPECT_EQ(Expected(kLarge + 10, 500000), Read(1, kLength, kLarge + 10, 500000));
    EXPECT_EQ(0, memory_pieces_) << "they are in the file already";

    Pending p;
    gfsi_worker_target t = Target(1, kLength, kLarge + 100, 1000);
    EXPECT_EQ(1, gfsi_worker_store_read(store_, &t, Pending::Done, &p, &p.read, &err_))
        << "what has come is there for others, too";
    EXPECT_EQ(Expected(kLarge + 100, 1000), Finish(1, &p));

    origin_.OpenGate();
    EXPECT_EQ(Expected(kLarge, kLarge), Read(1, kLength, kLarge, kLarge));
    EXPECT_EQ(fetches_ + 1, origin_.fetches);
    gfsi_worker_store_wait_idle(store_);
    EXPECT_EQ(Used(), OnDisk());
}

TEST_F(Streams, ARequestBeginsWhereTheReadDoes)
{
    StopAfter(1 << 20);
    EXPECT_EQ(Expected(kLarge + 3000000, 5000), Read(1, kLength, kLarge + 3000000, 5000));
    origin_.OpenGate();
    EXPECT_EQ(Expected(kLarge, kLarge), Read(1, kLength, kLarge, kLarge));
    EXPECT_EQ(fetches_ + 2, origin_.fetches);
}

TEST_F(Streams, WhatReadsHaveStaysWhenTheRestDoesNotCome)
{
    uint64_t used = Used();
    StopAfter(1 << 20);
    Pending whole;
    gfsi_worker_target t = Target(1, kLength, kLarge, kLarge);
    int rc = gfsi_worker_store_read(store_, &t, Pending::Done, &whole, &whole.read, &err_);

    ASSERT_EQ(0, rc);
    EXPECT_EQ(Expected(kLarge, 500000), Read(1, kLength, kLarge, 500000));
    origin_.fail_next = 1;
    origin_.OpenGate();
    EXPECT_EQ("UNAVAIL", Finish(rc, &whole));
    EXPECT_EQ(used + kLarge, Used()) << "its bytes are on the disk, so its room is taken";

    EXPECT_EQ(Expected(kLarge, kLarge), Read(1, kLength, kLarge, kLarge));
    gfsi_worker_store_wait_idle(store_);
    EXPECT_EQ(used + kLarge, Used());
    EXPECT_EQ(Used(), OnDisk());
}

TEST_F(Streams, AnAnswerMayBeginAnew)
{
    origin_.piece = 300000;
    origin_.begins_anew = true;
    EXPECT_EQ(Expected(kLarge, kLarge), Read(1, kLength, kLarge, kLarge));
    Close();
    config_.boot_id = "boot-2"; // checksums are compared
    Open();
    EXPECT_EQ(Expected(kLarge, kLarge), Read(1, kLength, kLarge, kLarge));
    EXPECT_EQ(fetches_ + 1, origin_.fetches);
}

TEST_F(Streams, AnotherVersionIsNotGivenToAnybody)
{
    StopAfter(1 << 20);
    origin_.SetVersion("\"v2\"");
    EXPECT_EQ("CHANGED", Read(1, kLength, kLarge, 1000));
}

} // namespace
