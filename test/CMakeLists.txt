# Suites that need whole programs. Unit tests are declared beside the components they test.
file(GLOB GFS_E2E_CASES RELATIVE ${CMAKE_CURRENT_SOURCE_DIR}/e2e/cases CONFIGURE_DEPENDS
    ${CMAKE_CURRENT_SOURCE_DIR}/e2e/cases/*.sh)
foreach(case IN LISTS GFS_E2E_CASES)
    string(REGEX REPLACE "\\.sh$" "" name ${case})
    gfs_suite(programs e2e e2e/cases/${case})
    add_test(NAME e2e.${name}
        COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/e2e/run ${CMAKE_BINARY_DIR}/bin ${name})
    set_tests_properties(e2e.${name} PROPERTIES
        LABELS e2e TIMEOUT 900 SKIP_RETURN_CODE 77)
endforeach()

# The case saturates the processors by itself, and limits how long a master may take to answer.
set_tests_properties(e2e.hostile PROPERTIES RUN_SERIAL ON)
# A reader that waits long for a processor between open and read gets ESTALE, as docs/semantics.md allows for other nodes.
set_tests_properties(e2e.removal_races PROPERTIES RUN_SERIAL ON)
# A worker that gets no processor for 2 s counts as silent. Its peer then reads the origin, whose requests the case counts.
set_tests_properties(e2e.loads PROPERTIES RUN_SERIAL ON)
# These count the same, and mostly wait for their slow links, so a few others may run beside them.
set_tests_properties(e2e.fan_out e2e.fan_out_load PROPERTIES PROCESSORS 4)

gfs_suite(ufs_writes_test e2e e2e/cases/writes.sh)

# Files that change under readers that verify every byte: e2e/cases/soak.sh.
add_executable(soak soak/main.cc soak/origin.cc soak/reader.cc)
target_link_libraries(soak PRIVATE gfs_flags)
target_include_directories(soak PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
set_target_properties(soak PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/test)
gfs_suite(soak e2e)

# A wall clock that jumps, to be preloaded by tests.
add_library(clock MODULE clock/clock.c)
target_compile_definitions(clock PRIVATE _GNU_SOURCE)
set_target_properties(clock PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/test)
gfs_suite(clock e2e)
if(TARGET rpc_test)
    add_dependencies(rpc_test clock)
endif()

# An origin that is far away, for benchmarks.
add_executable(far support/far.cc)
target_link_libraries(far PRIVATE gfs_flags)
target_include_directories(far PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
set_target_properties(far PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/test)

# A bucket with as many keys as wanted, for benchmarks.
if(TARGET gfs_http)
    add_executable(keys support/keys.cc)
    target_link_libraries(keys PRIVATE gfs_flags gfs_http)
    set_target_properties(keys PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/test)
endif()

# What script/bench writes does to a mount.
add_executable(writes_load bench/writes/load.c)
target_link_libraries(writes_load PRIVATE gfs_flags)
add_executable(writes_one_directory bench/writes/one_directory.c)
target_link_libraries(writes_one_directory PRIVATE gfs_flags)
set_target_properties(writes_load writes_one_directory PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/test)
if(TARGET gfs_dep_fuse)
    add_executable(writes_null_fuse bench/writes/null_fuse.c)
    target_link_libraries(writes_null_fuse PRIVATE gfs_flags gfs_base gfs_dep_fuse)
    set_target_properties(writes_null_fuse PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/test)
endif()

# What script/bench data does to mounts, and a FUSE server to compare them with.
add_executable(data_load bench/data/load.c)
target_link_libraries(data_load PRIVATE gfs_flags)
set_target_properties(data_load PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/test)
if(TARGET gfs_dep_fuse)
    add_executable(data_memory bench/data/memory.c)
    target_link_libraries(data_memory PRIVATE gfs_flags gfs_dep_fuse)
    set_target_properties(data_memory PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/test)
endif()

if(TARGET gfs_worker)
    add_executable(data_packs bench/data/packs.c)
    target_include_directories(data_packs PRIVATE ${CMAKE_SOURCE_DIR}/goosefs/worker)
    target_link_libraries(data_packs PRIVATE gfs_flags gfs_worker gfs_data_proto gfs_ufs)
    set_target_properties(data_packs PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/test)
endif()

# What script/bench scale plays against masters.
if(TARGET gfs_client)
    add_executable(scale_load bench/scale/main.c bench/scale/clients.c bench/scale/fleet.c
        bench/scale/workers.c)
    target_link_libraries(scale_load PRIVATE gfs_flags gfs_client gfs_pki gfs_rpc_tls gfs_proto_goosefs)
    set_target_properties(scale_load PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/test)
endif()

add_subdirectory(bench/raft)
add_subdirectory(kubernetes)
add_subdirectory(linear)
# The cross-compiler for arm64 is GCC 12, which has no <format>.
if(NOT CMAKE_CROSSCOMPILING)
    add_subdirectory(model)
endif()
foreach(suite docs stores surface upgrade)
    if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${suite}/CMakeLists.txt)
        add_subdirectory(${suite})
    endif()
endforeach()

# Writers that verify what they wrote, while processes are replaced: e2e/cases/replaced_client.sh, upgrade/load.sh.
add_executable(writers writers/main.cc writers/name.cc writers/operate.cc writers/records.cc)
target_link_libraries(writers PRIVATE gfs_flags gfs_linear)
target_include_directories(writers PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
set_target_properties(writers PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/test)
gfs_suite(writers e2e)

# What test/e2e/cases/hostile.sh attacks with.
if(TARGET gfs_master)
    add_executable(hostile hostile/bytes.cc hostile/calls.cc hostile/main.cc hostile/targets.cc)
    target_include_directories(hostile PRIVATE ${CMAKE_SOURCE_DIR}/goosefs/master)
    target_link_libraries(hostile PRIVATE gfs_flags gfs_master gfs_client gfs_mounttable gfs_pki
        gfs_rpc_tls gfs_proto_goosefs gfs_dep_ssl gfs_dep_crypto)
    set_target_properties(hostile PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/test)
    gfs_suite(hostile e2e)
endif()

# Three masters as processes, their network and disks broken under load, histories judged.
if(TARGET goosefs-master AND TARGET gfs_client)
    gfs_test(raft_processes_test
        SOURCES integration/raft_processes_disk_test.cc integration/raft_processes_edge_test.cc
                integration/raft_processes_load.cc
                integration/raft_processes_masters.cc integration/raft_processes_net.cc
                integration/raft_processes_random_test.cc integration/raft_processes_test.cc
        DEPS gfs_client gfs_linear gfs_rpc_tls gfs_base
        LABELS integration
        TIMEOUT 600)
    add_dependencies(raft_processes_test goosefs-master)
endif()

# What the documents name is in the tree.
add_test(NAME docs.check COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/docs/check.sh)
# The cases of the real Kubernetes fit together: that is known here, and not after an hour.
add_test(NAME kubernetes.cases COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/kubernetes/run.sh --help)
set_tests_properties(docs.check kubernetes.cases PROPERTIES LABELS unit TIMEOUT 120)
