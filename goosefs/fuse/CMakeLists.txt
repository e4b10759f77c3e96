# The FUSE server over any backend: libfuse3, no network.
gfs_component(fuse
    SOURCES device/server.c device/worker.c device/serial.c device/request.c device/channel.c device/set_aside.c device/control.c device/drain.c device/shutdown.c device/page_notify.c ops/ops_table.c ops/ops_common.c ops/ops_meta.c ops/ops_file.c
            ops/ops_dir.c ops/ops_sync.c ops/ops_write.c ops/ops_create.c ops/ops_change.c ops/ops_remove.c ops/ops_seek.c write/writer.c write/closer.c write/linger.c write/refused.c write/open_log.c write/write_attr.c write/write_buffer.c write/write_notes.c write/write_order.c write/write_steps.c
            inode/inode.c inode/readers.c inode/dir_table.c inode/dir_nodes.c inode/judged.c inode/tombstone.c ops/release_order.c ops/sent_back.c ops/skip_open.c
            inode/opens.c inode/pages.c device/backing.c ops/clear_rights.c device/interrupt.c locks/locks.c locks/lock_owners.c locks/lock_waits.c inode/removed.c ops/ops_lock.c ops/stat_file.c device/reply_bufs.c device/file_reply.c device/confine.c ops/counted.c ops/append.c ops/tell.c
    DEPS gfs_base gfs_keeper_client
    PRIVATE_DEPS gfs_dep_fuse)

gfs_program(goosefs-fuse
    SOURCES main.c backend/goosefs_backend.c backend/goosefs_locking.c backend/goosefs_space.c backend/goosefs_writing.c backend/looked_up.c
    DEPS gfs_fuse gfs_launcher gfs_client gfs_http gfs_options)

# A mount under a real keeper, with a tree made by arithmetic instead of a cluster behind it.
add_executable(survival_client ${CMAKE_SOURCE_DIR}/test/integration/survival_client.c
    ${CMAKE_SOURCE_DIR}/test/integration/survival_backend.c
    ${CMAKE_SOURCE_DIR}/test/integration/writable_backend.c)
target_link_libraries(survival_client PRIVATE gfs_flags gfs_fuse gfs_launcher)
target_link_options(survival_client PRIVATE -Wl,--wrap=gfsi_fuse_pages_is_told)
set_target_properties(survival_client PROPERTIES
    RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/test)

gfs_test(survival_test
    SOURCES ${CMAKE_SOURCE_DIR}/test/integration/survival_test.cc
            ${CMAKE_SOURCE_DIR}/test/integration/survival_drain_test.cc
            ${CMAKE_SOURCE_DIR}/test/integration/survival_serial_test.cc
            ${CMAKE_SOURCE_DIR}/test/integration/survival_keeper_test.cc
            ${CMAKE_SOURCE_DIR}/test/integration/survival_launch_test.cc
            ${CMAKE_SOURCE_DIR}/test/integration/survival_hostile_test.cc
            ${CMAKE_SOURCE_DIR}/test/integration/survival_guard_test.cc
            ${CMAKE_SOURCE_DIR}/test/integration/survival_semantics_test.cc
            ${CMAKE_SOURCE_DIR}/test/integration/survival_skip_open_test.cc
            ${CMAKE_SOURCE_DIR}/test/integration/survival_version_test.cc
            ${CMAKE_SOURCE_DIR}/test/integration/survival_write_machines_test.cc ${CMAKE_SOURCE_DIR}/test/integration/survival_write_append_test.cc
            ${CMAKE_SOURCE_DIR}/test/integration/survival_write_test.cc
            ${CMAKE_SOURCE_DIR}/test/integration/survival_locks_test.cc
            ${CMAKE_SOURCE_DIR}/test/integration/survival_backend.c
    DEPS gfs_fuse gfs_keeper_client gfs_mounttable
    LABELS survival
    TIMEOUT 300)

# Figures, not a test: test/bench/survival.sh runs it.
add_executable(survival_bench ${CMAKE_SOURCE_DIR}/test/bench/survival_bench.cc
    ${CMAKE_SOURCE_DIR}/test/integration/survival_backend.c)
target_link_libraries(survival_bench PRIVATE gfs_flags gfs_fuse gfs_keeper_client gfs_mounttable
    GTest::gtest GTest::gtest_main)
target_include_directories(survival_bench PRIVATE ${CMAKE_SOURCE_DIR}/test)
set_target_properties(survival_bench PROPERTIES
    RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/test)

foreach(target survival_test survival_bench)
    target_link_libraries(${target} PRIVATE gfs_test_paths)
    add_dependencies(${target} fuse-keeper survival_client)
endforeach()
if(TARGET gfs_client)
    add_dependencies(survival_test goosefs-fuse)
endif()

gfs_test(fuse_test
    SOURCES inode/dir_nodes_test.cc inode/judged_test.cc inode/tombstone_test.cc locks/lock_owners_test.cc backend/looked_up_test.cc ops/sent_back_test.cc inode/tables_test.cc write/write_table_test.cc backend/looked_up.c
            device/serial_test.cc device/set_aside_test.cc inode/removed_test.cc write/write_buffer_test.cc write/open_log_test.cc
            backend/goosefs_space_test.cc backend/goosefs_space.c
    DEPS gfs_client gfs_fuse gfs_proto_goosefs)
