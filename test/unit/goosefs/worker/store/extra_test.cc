// Extra copies in the store: they use only room that home copies do not need.
#include "../store_fixture.h"

namespace
{

constexpr uint64_t kFile = 10 * kBlock; // the high watermark has room for eight
constexpr uint64_t kSmall = 1000;

class ExtraCopies : public Store
{
  protected:
    void SetUp() override
    {
        Store::SetUp();
        config_.small_max = kBlock;
        config_.pack_size = 16 * kBlock;
        config_.copy = Copy;
        config_.copy_arg = this;
        Open();
    }

    static int Copy(void *arg, const gfsi_worker_target *target, const gfs_ufs_range *range,
                    void *buffer, gfs_err *)
    {
        auto *self = static_cast<ExtraCopies *>(arg);

        EXPECT_EQ(std::string(reinterpret_cast<const char *>(target->ticket), target->ticket_len),
                  "ticket");
        Expected(range->offset, range->length).copy(static_cast<char *>(buffer), range->length);
        self->copied_ += range->length;
        return self->result_;
    }

    gfsi_worker_target Keeping(uint64_t inode, uint64_t length = kFile)
    {
        gfsi_worker_target t = Target(inode, length, 0, length);

        t.keeps = true;
        t.ticket = reinterpret_cast<const uint8_t *>("ticket");
        t.ticket_len = 6;
        return t;
    }

    // Block by block: how many are fetched at a time does not matter then.
    std::string ReadAll(gfsi_worker_target t)
    {
        for (t.offset = 0; t.offset < t.file_length; t.offset += kBlock) {
            t.length = std::min<uint64_t>(kBlock, t.file_length - t.offset);

            std::string got = Read(t);

            if (got != Expected(t.offset, t.length)) {
                return got;
            }
        }
        gfsi_worker_store_wait_idle(store_);
        return "right";
    }

    void Keep(uint64_t inode, uint64_t length = kFile)
    {
        ASSERT_EQ(ReadAll(Keeping(inode, length)), "right") << inode;
    }

    void Home(uint64_t first, uint64_t last, uint64_t length = kFile)
    {
        for (uint64_t inode = first; inode <= last; inode++) {
            ASSERT_EQ(ReadAll(Target(inode, length, 0, length)), "right") << inode;
        }
    }

    bool Has(uint64_t inode, uint64_t length = kFile)
    {
        gfsi_worker_target t = Target(inode, length, 0, length);

        t.here = true;
        return Read(t) == Expected(0, length);
    }

    int HomeCopies(uint64_t last)
    {
        int n = 0;

        for (uint64_t inode = 1; inode <= last; inode++) {
            n += Has(inode) ? 1 : 0;
        }
        return n;
    }

    // What the masters would hear: all bytes, and those in extra copies.
    std::pair<uint64_t, uint64_t> Reported()
    {
        gfsi_worker_cached cached = {};
        uint64_t next = 0;
        bool complete = false;

        gfsi_worker_store_changes(store_, 0, gfsi_worker_store_last_change(store_), &cached, 1,
                                  &next, &complete);
        return {cached.bytes, cached.extra_bytes};
    }

    std::atomic<uint64_t> copied_{0};
    std::atomic<int> result_{0};
};

TEST_F(ExtraCopies, GoBeforeOlderHomeCopiesAndOnlyAsFarAsNeeded)
{
    Home(1, 6);
    Keep(101);
    Keep(102);
    EXPECT_EQ(copied_, 2 * kFile);
    Home(7, 7);
    EXPECT_EQ(HomeCopies(7), 7);
    EXPECT_FALSE(Has(101));
    EXPECT_TRUE(Has(102));
}

TEST_F(ExtraCopies, ReplaceEachOtherAndNeverAHomeCopy)
{
    Home(1, 7);
    Keep(101);
    Keep(102);
    EXPECT_FALSE(Has(101));
    EXPECT_TRUE(Has(102));
    Home(8, 8);
    EXPECT_EQ(ReadAll(Keeping(103)), "PRECONDITION");
    EXPECT_EQ(copied_, 2 * kFile);
    EXPECT_EQ(HomeCopies(8), 8);
}

TEST_F(ExtraCopies, OneThatIsInUseCostsNoHomeCopyItsPlace)
{
    Home(1, 7);
    Keep(101);

    Pending reading;
    const gfsi_worker_target t = Keeping(101);
    const int rc =
        gfsi_worker_store_read(store_, &t, Pending::Done, &reading, &reading.read, &err_);

    Home(8, 8);
    EXPECT_EQ(HomeCopies(8), 8);
    EXPECT_EQ(Finish(rc, &reading), Expected(0, kFile));
}

TEST_F(ExtraCopies, StayExtraCopiesThroughARestart)
{
    Home(1, 6);
    Keep(101);
    Keep(102, kSmall);
    Close();
    Open();
    Keep(101);
    Keep(102, kSmall);
    EXPECT_EQ(copied_, kFile + kSmall);
    Home(7, 8);
    EXPECT_EQ(HomeCopies(8), 8);
    EXPECT_FALSE(Has(101));
    EXPECT_FALSE(Has(102, kSmall));
}

TEST_F(ExtraCopies, SmallOnesShareNoPackWithHomeCopies)
{
    Home(201, 201, kSmall);
    Keep(101, kSmall);
    Home(202, 202, kSmall);
    Home(1, 7);
    Home(8, 8, 8 * kBlock); // with the pack of home copies, exactly the high watermark
    EXPECT_FALSE(Has(101, kSmall));
    EXPECT_TRUE(Has(201, kSmall));
    EXPECT_TRUE(Has(202, kSmall));
}

TEST_F(ExtraCopies, OneThatIsReadAsAHomeCopyBecomesOne)
{
    Home(1, 7);
    Keep(101);
    Home(101, 101);
    EXPECT_EQ(ReadAll(Keeping(102)), "PRECONDITION");
    Close();
    Open();
    EXPECT_EQ(ReadAll(Keeping(102)), "PRECONDITION");
}

TEST_F(ExtraCopies, AWorkerThatIsTheHomeReadsTheOriginAndKeepsAHomeCopy)
{
    Home(1, 7);
    result_ = GFS_ENODATA;
    Keep(101);
    EXPECT_EQ(copied_, kBlock);
    EXPECT_EQ(ReadAll(Keeping(102)), "PRECONDITION");
}

TEST_F(ExtraCopies, AreReportedAsSuchUntilALoadWantsThem)
{
    for (const uint64_t length : {kFile, kSmall}) {
        gfsi_worker_target load = Target(length, length, 0, length);

        Keep(length, length);
        EXPECT_EQ(Reported(), std::make_pair(length, length));
        load.loads = true;
        ASSERT_EQ(ReadAll(load), "right");
        EXPECT_EQ(Reported(), std::make_pair(length, uint64_t{0}));
        gfsi_worker_store_free(store_, length, 0);
    }
}

TEST_F(ExtraCopies, AFailedCopyDoesNotReadTheOrigin)
{
    result_ = GFS_EUNAVAIL;
    EXPECT_EQ(ReadAll(Keeping(101)), "UNAVAIL");
    gfsi_worker_store_wait_idle(store_);
    EXPECT_EQ(Used(), 0U);
}

TEST_F(ExtraCopies, AnEvictedOneIsCopiedAgainOnlyOnRequest)
{
    gfsi_worker_target t = Keeping(101);

    t.here = true;
    EXPECT_EQ(ReadAll(t), "PRECONDITION");
    EXPECT_EQ(copied_, 0U);

    gfsi_worker_target first = Keeping(101);

    first.length = kBlock;
    ASSERT_EQ(Read(first), Expected(0, kBlock));
    EXPECT_EQ(ReadAll(t), "right") << "the client's unit is larger than these blocks";
}

TEST_F(ExtraCopies, TheRestOfAnAdoptedOneIsOfTheVersionThatTheMastersHavePinned)
{
    Close();
    config_.pin = [](void *, uint64_t, uint64_t, const char *, char *out, gfs_err *) {
        snprintf(out, GFS_UFS_VERSION_MAX + 1, "%s", "\"older\"");
        return 0;
    };
    Open();

    gfsi_worker_target first = Keeping(101);

    first.length = kBlock;
    ASSERT_EQ(Read(first), Expected(0, kBlock));
    Close();
    Open();
    ASSERT_EQ(Read(first), Expected(0, kBlock));
    EXPECT_EQ(Read(101, kFile, kBlock, kBlock), "CHANGED");
}

} // namespace
