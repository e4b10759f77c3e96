gfs_component(csi
    SOURCES plugin.c service_identity.c service_node.c
            mount/clone.c mount/engine.c mount/fuse_mount.c mount/generation.c mount/journal.c
            mount/journal_record.c mount/keeper.c mount/lock.c mount/mounts.c mount/path.c
            mount/publish.c mount/source.c mount/stage.c
            probe/prober.c probe/prober_child.c probe/stats.c
            request/digest.c request/request.c request/volume.c
            watch/cleanup.c watch/keeper_metrics.c watch/labeler.c watch/receivers.c watch/relabel.c
            watch/repair.c watch/thread.c
    DEPS gfs_base gfs_rpc_plain gfs_proto_csi gfs_mounttable gfs_keeper_client
    PRIVATE_DEPS gfs_dep_json)

gfs_program(csi-nodeplugin-fluid
    SOURCES main.c
    DEPS gfs_csi gfs_http)

if(TARGET gfs_kube) # not in a build of some components only
    gfs_program(csi-node-labeler
        SOURCES node_labeler/main.c
        DEPS gfs_kube gfs_dep_json)
endif()

gfs_program(csictl
    SOURCES csictl/call.c csictl/csictl.c csictl/json.c csictl/kubelet.c
    DEPS gfs_rpc_plain gfs_proto_csi gfs_dep_json gfs_dep_crypto)

gfs_test(csi_test
    SOURCES mount/engine_test.cc mount/generation_test.cc mount/journal_test.cc
            mount/node_faults_test.cc mount/node_test.cc mount/path_test.cc mount/source_test.cc
            probe/prober_test.cc request/request_test.cc watch/receivers_test.cc
            watch/relabel_test.cc
    DEPS gfs_csi gfs_proto_csi)

if(TARGET gfs_kube)
    gfs_test(csi_labeler_test
        SOURCES watch/labeler_test.cc ${CMAKE_SOURCE_DIR}/test/fake/kube_api.cc
        DEPS gfs_csi gfs_proto_csi)
    add_dependencies(csi_labeler_test csi-node-labeler)
endif()

# Real sockets, real binds, the plugin as a process of its own.
gfs_test(csi_conformance_test
    SOURCES ${CMAKE_SOURCE_DIR}/test/conformance/csi_rows_test.cc
            ${CMAKE_SOURCE_DIR}/test/conformance/csi_hostile_test.cc
            ${CMAKE_SOURCE_DIR}/test/conformance/csi_faults_test.cc
            ${CMAKE_SOURCE_DIR}/test/conformance/csi_keeper_test.cc
            ${CMAKE_SOURCE_DIR}/test/conformance/csi_old_kernel_test.cc
            ${CMAKE_SOURCE_DIR}/test/conformance/csi_program_test.cc
            ${CMAKE_SOURCE_DIR}/test/conformance/csi_sweep_test.cc
    DEPS gfs_rpc_plain gfs_proto_csi gfs_mounttable
    LABELS conformance
    TIMEOUT 300)

# Kubelet's calls in any order against a model, with kills. GFS_CSI_DRIVER_SECONDS makes it long.
gfs_test(csi_driver_test
    SOURCES ${CMAKE_SOURCE_DIR}/test/integration/csi_driver_test.cc
    DEPS gfs_rpc_plain gfs_proto_csi gfs_mounttable gfs_keeper_client
    LABELS conformance
    TIMEOUT 300)

foreach(target csi_conformance_test csi_driver_test)
    add_dependencies(${target} csi-nodeplugin-fluid csictl fuse-keeper)
    if(TARGET survival_client)
        add_dependencies(${target} survival_client)
    endif()
endforeach()

gfs_fuzzer(csi_request_fuzz DEPS gfs_csi gfs_proto_csi)

# csi-sanity (a Go program) where it can be had; skipped elsewhere.
add_executable(csi_controller_stub ${CMAKE_SOURCE_DIR}/test/conformance/csi_controller_stub.c)
target_link_libraries(csi_controller_stub PRIVATE gfs_flags gfs_rpc_plain gfs_proto_csi)
set_target_properties(csi_controller_stub PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/test)
add_test(NAME csi_sanity
    COMMAND ${CMAKE_SOURCE_DIR}/test/conformance/csi_sanity.sh $<TARGET_FILE_DIR:csi-nodeplugin-fluid>
            $<TARGET_FILE_DIR:csi_controller_stub>)
set_tests_properties(csi_sanity PROPERTIES
    LABELS "integration;conformance" TIMEOUT 1200 SKIP_RETURN_CODE 77)

# Run by script/bench csi, not by ctest.
add_executable(csi_bench ${CMAKE_SOURCE_DIR}/test/bench/csi_bench.cc)
target_include_directories(csi_bench PRIVATE ${CMAKE_SOURCE_DIR}/test)
target_link_libraries(csi_bench PRIVATE gfs_flags gfs_rpc_plain gfs_proto_csi gfs_mounttable GTest::gtest
    GTest::gtest_main)
target_link_libraries(csi_bench PRIVATE gfs_test_paths)
set_target_properties(csi_bench PROPERTIES
    RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/test EXCLUDE_FROM_ALL TRUE)
add_dependencies(csi_bench csi-nodeplugin-fluid)

# A whole node under SIGKILL: plugin, keeper, clients, pods. The second gives figures and is no test:
# test/bench/survival.sh runs it.
if(TARGET survival_client)
    gfs_test(survival_csi_test
        SOURCES ${CMAKE_SOURCE_DIR}/test/integration/survival_csi_test.cc
                ${CMAKE_SOURCE_DIR}/test/integration/survival_pod_test.cc
                ${CMAKE_SOURCE_DIR}/test/integration/survival_backend.c
        DEPS gfs_fuse gfs_rpc_plain gfs_proto_csi gfs_mounttable gfs_keeper_client
        LABELS survival
        TIMEOUT 300)
    add_executable(survival_csi_bench EXCLUDE_FROM_ALL
        ${CMAKE_SOURCE_DIR}/test/bench/survival_csi_bench.cc
        ${CMAKE_SOURCE_DIR}/test/integration/survival_backend.c)
    target_include_directories(survival_csi_bench PRIVATE ${CMAKE_SOURCE_DIR}/test)
    target_link_libraries(survival_csi_bench PRIVATE gfs_flags gfs_fuse gfs_rpc_plain gfs_proto_csi
        gfs_mounttable gfs_keeper_client GTest::gtest GTest::gtest_main)
    set_target_properties(survival_csi_bench PROPERTIES
        RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/test)
    foreach(target survival_csi_test survival_csi_bench)
        target_link_libraries(${target} PRIVATE gfs_test_paths)
        add_dependencies(${target} csi-nodeplugin-fluid fuse-keeper survival_client)
    endforeach()
endif()
