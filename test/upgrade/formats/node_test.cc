// What keeper, FUSE client and node plugin leave to their successors. The first two use the
// machine's byte order; the digests are those of little-endian machines.
#include <gtest/gtest.h>

#include <gfs/mounter/session.h>

extern "C" {
#include "dircache/deferred_priv.h"
#include "mount/journal_record_priv.h"
#include "state.h"
}

#include "known.h"

namespace formats
{
namespace
{

TEST(Formats, KeeperState)
{
    const char *const argv[] = {"/bin/client", "first", nullptr};
    const char *const restart[] = {"/bin/client", "second", nullptr};
    const char *const env[] = {"NAME=value", nullptr};
    const gfs_keeper_spec spec = {"id", "/mnt", "fuse.type", "source", 3,      4096, 5,  6,
                                  7,    8,      9,           "/log",   "/pod", argv, env};
    const gfsi_keeper_state state = {0x1122, 33, 44, true, &spec, restart};
    gfs_buf bytes;

    gfs_buf_init(&bytes, GFSI_STATE_MAX);
    EXPECT_EQ(gfsi_keeper_state_encode(&state, "boot", &bytes), 0);
    const std::string sample(gfs_buf_str(&bytes), bytes.len);
    gfs_buf_fini(&bytes);
    ExpectKnown("keeper-state", std::to_string(sample.at(4)), sample);
}

#define PLACE(type, member)                                                                        \
    (#type "." #member " " + std::to_string(offsetof(type, member)) + " " +                        \
     std::to_string(sizeof(static_cast<type *>(nullptr)->member)) + "\n")
#define SESSION(member) PLACE(gfs_session, member)
#define GATHERED(member)                                                                           \
    ("gfs_session." #member " " +                                                                  \
     std::to_string(offsetof(gfs_session, gathered_without_locks.member)) + " " +                  \
     std::to_string(sizeof(static_cast<gfs_session_gathered *>(nullptr)->member)) + "\n")

// Tables may be appended under the same GFS_SESSION_VERSION, so the size is part of the version.
// The table `acked` is marked by a flag in each writer's entry.
TEST(Formats, Session)
{
    const std::string head = SESSION(magic) + SESSION(version) + SESSION(size) +
                             SESSION(generation) + SESSION(max_read) + SESSION(init_len) +
                             SESSION(flags) + SESSION(cookie) + SESSION(init_request) +
                             SESSION(init_state) + SESSION(init_reply_len) + SESSION(init_reply) +
                             SESSION(taken) + SESSION(answered) + SESSION(resent) +
                             SESSION(client) + SESSION(lease) + SESSION(skip.state) +
                             SESSION(skip.since_ms) + SESSION(proof);
    const std::string tables =
        SESSION(slots) + SESSION(slots[1].data) + SESSION(opens) + SESSION(opens[1].ino) +
        SESSION(opens[1].hidden) + SESSION(opens[1].backing_id) + SESSION(opens[1].opens) +
        SESSION(writers) + SESSION(writers[1].node) + SESSION(writers[1].handles) +
        SESSION(writers[1].open) + SESSION(told) + SESSION(told[1].node) +
        SESSION(told[1].version) + SESSION(acked) + SESSION(acked[1].version) +
        SESSION(acked[1].length) + SESSION(dirs) + SESSION(dirs[1].id) +
        SESSION(dirs[1].at[1].position) + SESSION(dirs[1].at[1].name) + SESSION(owners) +
        SESSION(owners[1].handle) + SESSION(owners[1].node) + SESSION(owners[1].owner) +
        SESSION(dir_nodes.base) + SESSION(dir_nodes.given) + SESSION(dir_nodes.known[1].id) +
        SESSION(dir_nodes.known[1].place) + SESSION(dir_nodes.known[1].node) +
        SESSION(gathered_with_locks) + SESSION(set_aside) + SESSION(set_aside[1].unique) +
        SESSION(set_aside[1].request);
    const std::string messages = PLACE(gfs_control_msg, type) + PLACE(gfs_control_msg, status) +
                                 PLACE(gfs_control_msg, extra) + PLACE(gfs_control_msg, value) +
                                 PLACE(gfs_control_msg, text);

    ExpectKnown("session",
                std::to_string(GFS_SESSION_VERSION) + "/" + std::to_string(sizeof(gfs_session)),
                head + tables + messages + std::to_string(gfs_session_bucket(123456789)));
}

TEST(Formats, SessionBuffers)
{
    ExpectKnown("session-buffers", "1",
                GATHERED(buffers) + GATHERED(buffers[1].node) + GATHERED(buffers[1].version) +
                    GATHERED(buffers[1].offset) + GATHERED(buffers[1].mtime_ms) +
                    GATHERED(buffers[1].mtime_ns) + GATHERED(buffers[1].length) +
                    GATHERED(buffers[1].bytes));
}

TEST(Formats, SessionDeferred)
{
    Goosefs__V1__SetAttributesRequest request = GOOSEFS__V1__SET_ATTRIBUTES_REQUEST__INIT;
    uint64_t memory[16] = {0, 2}; // with the time that 0.3.0 leaves
    gfsi_deferred deferred;

    request.id = 7;
    request.set_mode = true;
    request.mode = 0644;
    gfsi_deferred_init(&deferred, memory, sizeof(memory));
    ASSERT_TRUE(gfsi_deferred_add(&deferred, &request, 1));
    ExpectKnown("session-deferred", "1",
                GATHERED(deferred) + std::string(reinterpret_cast<char *>(memory), sizeof(memory)));
}

TEST(Formats, PluginVolume)
{
    const gfsi_csi_volume volume = {"id", "/fluid", "sub", "fuse.type", "label", {}, true};
    const gfsi_csi_use use = {"/target", "digest", "capability", 3, true, true};
    gfsi_csi_record *record = gfsi_csi_record_new(&volume);

    ASSERT_NE(record, nullptr);
    for (const gfsi_csi_use_kind kind : {GFSI_STAGED, GFSI_PUBLISHED}) {
        gfsi_csi_record_set_use(record, kind, use.path, gfsi_csi_record_use_new(&use));
    }
    char *text = gfsi_csi_record_encode(record, "boot");
    gfsi_csi_record_free(record);
    ASSERT_NE(text, nullptr);
    ExpectKnown("plugin-volume", NumberAfter(text, "\"version\": "), text);
    free(text);
}

} // namespace
} // namespace formats
