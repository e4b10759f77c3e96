# The core: pure functions, libc only.
set(RAFT_CORE_SOURCES
    core/append.c core/change.c core/check.c core/config.c core/election.c core/group.c
    core/message.c core/persist.c core/progress.c core/raft.c core/read.c core/replicate.c core/snapshot.c
    core/start.c core/trace.c core/trail.c core/transfer.c core/types.c)

gfs_component(raft_core SOURCES ${RAFT_CORE_SOURCES})

gfs_test(raft_core_test
    SOURCES core_message_test.cc core_peer_test.cc core_step_test.cc core_trail_test.cc
    DEPS gfs_raft_core)
target_include_directories(raft_core_test PRIVATE ${CMAKE_CURRENT_SOURCE_DIR}/core)

gfs_fuzzer(raft_message_fuzz DEPS gfs_raft_core)

# The write-ahead log.
gfs_component(raft_wal SOURCES
    wal/crc32c.c wal/format.c wal/ident.c wal/index.c wal/io.c wal/read.c wal/replay.c wal/scan.c
    wal/salvage.c wal/segment.c wal/segments.c wal/spare.c wal/text.c wal/wal.c
    wal/write.c)

# The running node: threads, snapshots, the host's side of the core.
gfs_component(raft_node
    SOURCES
        node/alarm.c node/applier.c node/cache.c node/client.c node/effects.c node/events.c
        node/gather.c node/inbox.c node/io.c node/loop.c node/node.c node/notifier.c node/outbox.c node/recover.c
        node/snapmeta.c node/snapshotter.c node/snapstore.c node/snapwire.c node/status.c node/writer.c
    DEPS gfs_raft_core gfs_raft_wal)

gfs_test(raft_wal_test
    SOURCES wal_basic_test.cc wal_crash_test.cc wal_fault_test.cc wal_salvage_test.cc
    DEPS gfs_raft_wal TIMEOUT 300)
gfs_test(raft_node_test SOURCES node_cluster_test.cc node_chaos_test.cc node_fault_test.cc node_notifier_test.cc node_store_test.cc DEPS gfs_raft_node TIMEOUT 300)
gfs_fuzzer(raft_wal_fuzz DEPS gfs_raft_wal)
gfs_fuzzer(raft_snapmeta_fuzz DEPS gfs_raft_node)

# The simulator drives the core through time, faults and crashes: test/sim/README.md.
add_subdirectory(${CMAKE_SOURCE_DIR}/test/sim ${CMAKE_BINARY_DIR}/test/sim)

# How a program uses all of this.
add_subdirectory(${CMAKE_SOURCE_DIR}/examples/raft-kv ${CMAKE_BINARY_DIR}/examples/raft-kv)
