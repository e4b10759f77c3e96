// Which written files a master hears of, and when.
#include <set>

#include "../store_fixture.h"

extern "C" {
#include <gfs/base/clock.h>

#include "heartbeat/written_report.h"
}

namespace
{

using Ids = std::set<uint64_t>;

class WrittenReport : public Store
{
  protected:
    void SetUp() override
    {
        Store::SetUp();
        tiers_[0].quota = uint64_t{1} << 30;
        Open();
        written_ = gfsi_worker_store_written(store_);
        report_ = gfsi_worker_written_report_new(written_);
        response_.proves_drops = true;
        response_.written_index = 7;
    }

    void TearDown() override
    {
        gfsi_worker_written_report_free(report_);
        Store::TearDown();
    }

    // Files `first` to `last`.
    void Create(uint64_t first, uint64_t last, bool closed = true)
    {
        for (uint64_t id = first; id <= last; id++) {
            const gfs_write_ticket ticket = {id + 1000, id, 1, 100, 1, "x", nullptr};
            gfsi_worker_written_file *file = nullptr;

            ASSERT_EQ(gfsi_worker_written_get(written_, &ticket, true, &file, &err_), 0);
            EXPECT_EQ(closed ? gfsi_worker_written_end(file, &ticket, &err_) : 0, 0);
            gfsi_worker_written_unref(file);
        }
    }

    // The files that heartbeats name, one a second.
    Ids Beat(int seconds = 1)
    {
        Ids named;

        for (int i = 0; i < seconds; i++) {
            Goosefs__V1__WorkerHeartbeatRequest request =
                GOOSEFS__V1__WORKER_HEARTBEAT_REQUEST__INIT;

            now_ += GFS_NS_PER_S;
            gfsi_worker_written_report_fill(report_, now_, false, &request);
            EXPECT_LE(request.n_written, 1000U);
            for (size_t k = 0; k < request.n_written; k++) {
                named.insert(request.written[k]->writer);
            }
            ends_ = request.written_ends != 0;
            gfsi_worker_written_report_answered(report_, &response_);
        }
        return named;
    }

    gfsi_worker_written *written_ = nullptr;
    gfsi_worker_written_report *report_ = nullptr;
    Goosefs__V1__WorkerHeartbeatResponse response_ = GOOSEFS__V1__WORKER_HEARTBEAT_RESPONSE__INIT;
    int64_t now_ = gfs_clock_mono();
    bool ends_ = false;
};

TEST_F(WrittenReport, ALongListWaitsAMinuteWhileNothingChanges)
{
    Create(1, 150);
    EXPECT_EQ(Beat(2).size(), 150U);
    EXPECT_EQ(Beat(59), Ids{});
    EXPECT_FALSE(ends_) << "the leader would take the worker for empty";
    EXPECT_EQ(Beat().size(), 150U);
    EXPECT_TRUE(ends_);
}

TEST_F(WrittenReport, OpenFilesAreNamedBesideALongPass)
{
    Create(1, 4000);
    Create(4001, 4900, false);
    Create(4901, 8000);
    Beat(5);
    gfsi_worker_written_drop(written_, {4300, 5300});

    const Ids named = Beat(2);

    EXPECT_FALSE(ends_);
    EXPECT_EQ(std::distance(named.lower_bound(4001), named.end()), 899);
}

TEST_F(WrittenReport, OpenAndReleasedFilesFitOneHeartbeat)
{
    Create(1, 8000);
    Create(8001, 9000, false);
    for (uint64_t id = 1; id <= 2000; id++) {
        gfsi_worker_written_flag(written_, {id, id + 1000}, GFS_LABEL_RELEASED);
    }
    EXPECT_EQ(Beat(90).size(), 9000U);
}

TEST_F(WrittenReport, APassEndsOnlyAfterItsLostPageWasSentAgain)
{
    Goosefs__V1__WorkerHeartbeatRequest lost = GOOSEFS__V1__WORKER_HEARTBEAT_REQUEST__INIT;
    Ids named;

    Create(1, 1200);
    gfsi_worker_written_report_fill(report_, now_, false, &lost);
    ASSERT_FALSE(lost.written_ends);
    gfsi_worker_written_report_answered(report_, nullptr);
    while (!ends_) {
        named.merge(Beat());
    }
    EXPECT_EQ(named.size(), 1200U);
}

TEST_F(WrittenReport, AnyChangeBringsTheListBack)
{
    Create(1, 150);
    Beat(2);

    response_.written_index++;
    EXPECT_EQ(Beat(2).size(), 150U) << "the journal has an entry more";
    EXPECT_EQ(Beat(), Ids{});

    Create(151, 151);
    EXPECT_EQ(Beat().size(), 151U) << "a file has changed";
    EXPECT_EQ(Beat(), Ids{});

    gfsi_worker_written_report_answered(report_, nullptr);
    response_.n_labels = 1;
    EXPECT_EQ(Beat().size(), 151U) << "a heartbeat has failed";
    Beat();
    EXPECT_EQ(Beat().size(), 151U) << "the leader still sends orders";
}

TEST_F(WrittenReport, OpenFilesOrphansAndShortListsAreNamedEveryTime)
{
    Create(1, 5);
    Beat(2);
    EXPECT_EQ(Beat().size(), 5U);

    Create(6, 150);
    Create(151, 151, false);
    Beat(2);
    EXPECT_EQ(Beat().size(), 151U);

    gfsi_worker_written_drop(written_, {151, 1151});
    gfsi_worker_written_flag(written_, {1, 1001}, GFS_LABEL_ORPHAN);
    Beat(2);
    EXPECT_EQ(Beat().size(), 150U);
}

TEST_F(WrittenReport, ALeaderThatHasNotJudgedThemGetsTheListEveryTime)
{
    response_ = GOOSEFS__V1__WORKER_HEARTBEAT_RESPONSE__INIT;
    Create(1, 150);
    Beat(2);
    EXPECT_EQ(Beat().size(), 150U);
}

TEST_F(WrittenReport, AFollowerLearnsOnlyWhetherThereAreFiles)
{
    response_ = GOOSEFS__V1__WORKER_HEARTBEAT_RESPONSE__INIT;
    response_.ignores_written = true;
    Beat(2);
    EXPECT_TRUE(ends_);

    Create(1, 3);
    EXPECT_EQ(Beat(70), Ids{});
    EXPECT_FALSE(ends_);

    response_.ignores_written = false;
    EXPECT_EQ(Beat(2), (Ids{1, 2, 3}));
    EXPECT_TRUE(ends_);
}

TEST_F(WrittenReport, AReleasedFileIsNamedAgainShortlyBeforeItMayBeDropped)
{
    Beat();
    Create(1, 2);
    gfsi_worker_written_flag(written_, {1, 1001}, GFS_LABEL_RELEASED);

    gfsi_worker_written_entry entry = {};

    ASSERT_EQ(gfsi_worker_written_describe(written_, {1, 1001}, &entry), 0);
    EXPECT_EQ(Beat(45), Ids{2});
    now_ = entry.released_ns + 50 * GFS_NS_PER_S;
    EXPECT_EQ(Beat(10), (Ids{1, 2}));
    EXPECT_EQ(Beat(10), (Ids{1, 2}));
}

TEST_F(WrittenReport, APassNamesEveryFileThatStaysWhileOthersGo)
{
    std::vector<gfsi_worker_written_entry> entries(7);
    gfsi_worker_written_page page = {false, 0, entries.data(), entries.size(), nullptr, 0};
    Ids named;
    uint64_t gone = 0;

    Create(1, 100);
    do {
        const size_t n = gfsi_worker_written_list(written_, &page);

        for (size_t i = 0; i < n; i++) {
            named.insert(entries[i].file_id);
        }
        gone += 6;
        gfsi_worker_written_drop(written_, {gone - 3, gone - 3 + 1000});
        gfsi_worker_written_flag(written_, {gone, gone + 1000}, GFS_LABEL_RELEASED);
    } while (page.at != 0);
    for (uint64_t id = 1; id <= 100; id++) {
        EXPECT_TRUE(id % 3 == 0 || named.count(id) == 1) << id;
    }
}

} // namespace
