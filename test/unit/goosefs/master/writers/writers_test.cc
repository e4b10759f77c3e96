// What a leader remembers of writers.
#include <set>

#include <gtest/gtest.h>

#include <gfs/base/clock.h>

extern "C" {
#include "writers/writers_priv.h"
}
#include <gfs/base/err.h>

#include "unit/goosefs/master/namespace/ns_fixture.h"

namespace
{

class WriterTable : public testing::Test
{
  protected:
    void SetUp() override
    {
        ASSERT_EQ(gfsi_master_writers_new(1000, &w), 0);
    }
    void TearDown() override
    {
        gfsi_master_writers_free(w);
    }
    int Put(uint64_t inode, uint64_t host, int64_t heard_ms = 0)
    {
        gfsi_master_writer writer = {};
        writer.inode_id = inode;
        writer.host = host;
        writer.heard_ms = heard_ms;
        return gfsi_master_writers_put(w, 1, &writer);
    }
    int Fill(uint64_t host, uint64_t first, int64_t heard_ms = 0)
    {
        int n = 0;
        while (Put(first + n, host, heard_ms) == 0) {
            n++;
        }
        return n;
    }
    // Hosts share 4,096 counters by a random hash. One that is refused beside a host with its full share has that host's counter.
    uint64_t HostWithRoom(uint64_t from)
    {
        uint64_t host = from;
        while (host < from + 3 && Put(1, host) != 0) {
            host++;
        }
        gfsi_master_writers_closed(w, 1, 0);
        return host;
    }
    gfsi_master_writers *w = nullptr;
};

TEST_F(WriterTable, silence_does_not_count_while_no_worker_is_heard)
{
    const int64_t now_ms = gfs_clock_mono() / GFS_NS_PER_MS;
    const int64_t long_ago_ms = now_ms - 2 * GFSI_WRITER_SILENT;
    gfsi_master_writer writer = {};
    ASSERT_EQ(Put(7, 1, long_ago_ms), 0);
    ASSERT_TRUE(gfsi_master_writers_get(w, 1, 7, &writer));
    EXPECT_EQ(writer.heard_ms, long_ago_ms);

    gfsi_master_writers_beat(w, long_ago_ms);
    ASSERT_TRUE(gfsi_master_writers_get(w, 1, 7, &writer));
    EXPECT_GE(writer.heard_ms, now_ms);

    gfsi_master_writers_beat(w, now_ms - 1000);
    gfsi_master_writers_beat(w, now_ms);
    ASSERT_TRUE(gfsi_master_writers_get(w, 1, 7, &writer));
    EXPECT_EQ(writer.heard_ms, now_ms - 1000);
}

TEST_F(WriterTable, silence_does_not_count_while_the_master_serves_no_requests)
{
    const int64_t now_ms = gfs_clock_mono() / GFS_NS_PER_MS;
    const int64_t long_ago_ms = now_ms - 2 * GFSI_WRITER_SILENT;
    gfsi_master_writer writer = {};
    const auto heard_ms = [&] {
        return gfsi_master_writers_get(w, 1, 7, &writer) ? writer.heard_ms : 0;
    };
    ASSERT_EQ(Put(7, 1, long_ago_ms), 0);

    gfsi_master_writers_pulse(w, now_ms - 11000, false);
    EXPECT_GE(heard_ms(), now_ms) << "before the first pulse after the stall";
    gfsi_master_writers_pulse(w, now_ms - 500, false);
    gfsi_master_writers_pulse(w, now_ms - 100, false);
    EXPECT_EQ(heard_ms(), now_ms - 500);
    gfsi_master_writers_pulse(w, now_ms, true);
    EXPECT_EQ(heard_ms(), now_ms);
}

TEST_F(WriterTable, the_length_of_a_holder_counts_however_many_came_before)
{
    Goosefs__V1__WrittenFile file = GOOSEFS__V1__WRITTEN_FILE__INIT;
    gfsi_master_writer writer = {};

    file.inode_id = writer.inode_id = 7;
    file.writer = writer.at.writer = 9;
    writer.at.n = 2;
    writer.at.workers[0] = 1;
    for (uint64_t second = 2; second < 30; second++) {
        writer.at.workers[1] = second;
        ASSERT_EQ(gfsi_master_writers_put(w, 1, &writer), 0);
        file.length = 100 * second;
        gfsi_master_writers_has(w, 1, 1, &file);
        gfsi_master_writers_has(w, 1, second, &file);
        ASSERT_TRUE(gfsi_master_writers_get(w, 1, 7, &writer));

        std::set<uint64_t> current;
        for (size_t i = 0; i < writer.n_has; i++) {
            if (writer.has[i].length == file.length) {
                current.insert(writer.has[i].worker);
            }
        }
        ASSERT_EQ(current, (std::set<uint64_t>{1, second}));
    }
}

TEST_F(WriterTable, an_old_view_does_not_revive_a_closed_writer)
{
    TempDir tmp;
    gfs_test::Namespace names{tmp.path()};
    gfsi_master_writer writer = {};
    writer.inode_id = 7;
    writer.index = gfsi_master_ns_applied(names.ns);
    ASSERT_EQ(gfsi_master_writers_adopt(w, 1, &writer, names.ns), 0);
    EXPECT_TRUE(gfsi_master_writers_get(w, 1, 7, &writer));

    names.Apply(gfs_test::KeyEntry('k'));
    gfsi_master_writers_closed(w, 7, 0);
    EXPECT_EQ(gfsi_master_writers_adopt(w, 1, &writer, names.ns), GFS_ECHANGED);
    EXPECT_FALSE(gfsi_master_writers_get(w, 1, 7, &writer));
}

TEST_F(WriterTable, a_late_request_neither_replaces_nor_ends_the_next_writer)
{
    gfsi_master_writer former = {};
    former.inode_id = 7;
    former.at.writer = 1;
    former.index = 10;
    gfsi_master_writer next = former;
    next.at.writer = 2;
    next.index = 11;
    ASSERT_EQ(gfsi_master_writers_put(w, 1, &former), 0);
    ASSERT_EQ(gfsi_master_writers_put(w, 1, &next), 0);

    ASSERT_EQ(gfsi_master_writers_put(w, 1, &former), 0);
    gfsi_master_writers_closed(w, 7, former.at.writer);

    gfsi_master_writer found = {};
    ASSERT_TRUE(gfsi_master_writers_get(w, 1, 7, &found));
    EXPECT_EQ(found.at.writer, next.at.writer);
}

TEST_F(WriterTable, a_host_that_wants_all_places_leaves_half_to_others)
{
    EXPECT_EQ(Fill(1, 10'000), 500);
    EXPECT_EQ(Put(10'000, 1), 0) << "it has this one";
    EXPECT_EQ(Fill(HostWithRoom(10), 20'000), 250);
    EXPECT_EQ(Put(1, HostWithRoom(20)), 0);
    gfsi_master_writers_closed(w, 10'000, 0);
    EXPECT_EQ(Put(2, 1), GFS_EBUSY) << "others have what was free";
}

TEST_F(WriterTable, that_are_gone_make_room_long_before_the_table_is_full)
{
    ASSERT_EQ(Fill(1, 10'000), 500);
    const uint64_t other = HostWithRoom(10);
    for (uint64_t i = 0; i < 1024; i++) {
        const int64_t now = 2 * GFSI_WRITER_SILENT + 1;
        ASSERT_EQ(Put(i % 100, other, now), 0);
        gfsi_master_writers_closed(w, i % 100, 0);
    }
    EXPECT_EQ(Fill(1, 20'000), 500);
}

} // namespace
