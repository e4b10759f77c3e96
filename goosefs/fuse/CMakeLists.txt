# The FUSE server over any backend: libfuse3, no network.
gfs_component(fuse
    SOURCES server.c worker.c request.c channel.c control.c ops_table.c ops_common.c ops_meta.c ops_file.c
            ops_dir.c ops_write.c ops_create.c ops_change.c write_table.c write_attr.c write_buffer.c write_notes.c write_order.c write_steps.c
            file_table.c dir_table.c dir_nodes.c judged.c sent_back.c skip_open.c
            mode_table.c page_table.c backing.c clear_rights.c interrupt.c locks.c lock_owners.c removed.c ops_lock.c stat_file.c reply_bufs.c confine.c counted.c tell.c
    DEPS gfs_base gfs_keeper_client
    PRIVATE_DEPS gfs_dep_fuse)

gfs_program(goosefs-fuse
    SOURCES main.c goosefs_backend.c goosefs_locking.c goosefs_writing.c looked_up.c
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
            ${CMAKE_SOURCE_DIR}/test/integration/survival_keeper_test.cc
            ${CMAKE_SOURCE_DIR}/test/integration/survival_launch_test.cc
            ${CMAKE_SOURCE_DIR}/test/integration/survival_hostile_test.cc
            ${CMAKE_SOURCE_DIR}/test/integration/survival_guard_test.cc
            ${CMAKE_SOURCE_DIR}/test/integration/survival_semantics_test.cc
            ${CMAKE_SOURCE_DIR}/test/integration/survival_skip_open_test.cc
            ${CMAKE_SOURCE_DIR}/test/integration/survival_version_test.cc
            ${CMAKE_SOURCE_DIR}/test/integration/survival_write_machines_test.cc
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
    SOURCES dir_nodes_test.cc judged_test.cc lock_owners_test.cc looked_up_test.cc sent_back_test.cc tables_test.cc write_table_test.cc looked_up.c
            removed_test.cc write_buffer_test.cc
    DEPS gfs_fuse gfs_proto_goosefs)
