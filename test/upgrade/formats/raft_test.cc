// What raft/ stores.
#include <gtest/gtest.h>

#include <raft/raft.h>
#include <raft/wal.h>

extern "C" {
#include "node/snapmeta_priv.h"
}

#include "known.h"
#include "support/temp_dir.h"

namespace formats
{
namespace
{

raft_config Members()
{
    raft_config config = {};
    const raft_server voter = {1, RAFT_VOTER, {{1, 2, 3}}, "one:9202"};
    const raft_server learner = {7, RAFT_LEARNER, {{4, 5, 6}}, "seven:9202"};

    EXPECT_EQ(raft_config_add(&config, &voter), 0);
    EXPECT_EQ(raft_config_add(&config, &learner), 0);
    return config;
}

TEST(Formats, RaftLog)
{
    const TempDir dir(TempDir::Memory());
    const raft_wal_entry entry = {1, 3, 1, "entry", 5};
    raft_wal_opts opts = {};
    raft_wal_state state = {};
    raft_wal *wal = nullptr;

    opts.dir = dir.path().c_str();
    opts.cluster_id = 0x1122;
    opts.node_id = 2;
    opts.segment_bytes = 32768;
    opts.inline_spare = true;
    ASSERT_EQ(raft_wal_open(&opts, &wal, &state), 0);
    EXPECT_EQ(raft_wal_set_group(wal, 0x3344), 0);
    EXPECT_EQ(raft_wal_add_hard_state(wal, 3, 7), 0);
    EXPECT_EQ(raft_wal_add_entry(wal, &entry), 0);
    EXPECT_EQ(raft_wal_flush(wal), 0);
    EXPECT_EQ(raft_wal_add_reset(wal, 20, 3), 0);
    EXPECT_EQ(raft_wal_flush(wal), 0);
    EXPECT_EQ(raft_wal_idle(wal), 0);
    raft_wal_close(wal);

    const std::string incarnation = ReadFile(dir / "incarnation");
    ExpectKnown("raft-log", NumberAfter(incarnation, "format "),
                incarnation + ReadFile(dir / "0000000000000001-0000000000000001.wal"));
}

TEST(Formats, RaftMembers)
{
    const raft_config config = Members();
    uint8_t bytes[RAFT_MAX_CONFIG_BYTES];
    const int len = raft_config_encode(&config, bytes, sizeof(bytes));

    ASSERT_GT(len, 0);
    ExpectKnown("raft-members", std::to_string(bytes[0]), std::string(bytes, bytes + len));
}

TEST(Formats, RaftSnapshot)
{
    const uint32_t crcs[] = {0x01020304};

    for (const uint64_t group : {0, 0x3344}) {
        const rafti_snap snap = {group, 20, 3, 1000, 0, Members()};
        size_t len = 0;
        uint8_t *bytes = rafti_snapmeta_encode(&snap, 0x1122, crcs, 1, &len);

        ASSERT_NE(bytes, nullptr);
        ExpectKnown("raft-snapshot", std::to_string(bytes[8]), std::string(bytes, bytes + len));
        free(bytes);
    }
}

} // namespace
} // namespace formats
