# The controllers against an API server of our own (fake/kube_cluster.h): whole lives of data sets
# under trouble, in seconds. The real cluster is run.sh.
if(NOT TARGET gfs_controller_kubernetes)
    return()
endif()

# The controllers with masters that do at once what they are asked.
add_executable(kube_controller ${CMAKE_SOURCE_DIR}/test/fake/kube_controller.c ${CMAKE_SOURCE_DIR}/test/fake/kube_loads.c)
target_include_directories(kube_controller PRIVATE ${CMAKE_SOURCE_DIR}/controller)
target_link_libraries(kube_controller PRIVATE gfs_flags gfs_controller_kubernetes gfs_controller_masters)
target_link_options(kube_controller PRIVATE
    -Wl,--wrap=gfsi_kube_masters_observe,--wrap=gfs_masters_mount
    -Wl,--wrap=gfsi_kube_masters_holders,--wrap=gfsi_kube_masters_hand_over,--wrap=gfs_masters_load
    -Wl,--wrap=gfs_masters_compare,--wrap=gfs_masters_unsaved,--wrap=gfs_client_call
    -Wl,--wrap=gfs_masters_follow_load,--wrap=gfs_masters_stop_load)

gfs_test(controller_kubernetes_test
    SOURCES ${CMAKE_SOURCE_DIR}/test/unit/controller/kubernetes/added_mount_test.cc
            ${CMAKE_SOURCE_DIR}/test/unit/controller/kubernetes/beside_test.cc
            ${CMAKE_SOURCE_DIR}/test/unit/controller/kubernetes/defaults_test.cc
            ${CMAKE_SOURCE_DIR}/test/unit/controller/kubernetes/evicted_test.cc
            ${CMAKE_SOURCE_DIR}/test/unit/controller/kubernetes/fuzz_test.cc
            ${CMAKE_SOURCE_DIR}/test/unit/controller/kubernetes/journal_move_test.cc
            ${CMAKE_SOURCE_DIR}/test/unit/controller/kubernetes/journals_test.cc
            ${CMAKE_SOURCE_DIR}/test/unit/controller/kubernetes/loads_test.cc
            ${CMAKE_SOURCE_DIR}/test/unit/controller/kubernetes/names_test.cc
            ${CMAKE_SOURCE_DIR}/test/unit/controller/kubernetes/namespace_test.cc
            ${CMAKE_SOURCE_DIR}/test/unit/controller/kubernetes/plugin_test.cc
            ${CMAKE_SOURCE_DIR}/test/unit/controller/kubernetes/processes_test.cc
            ${CMAKE_SOURCE_DIR}/test/unit/controller/kubernetes/quotas_test.cc
            ${CMAKE_SOURCE_DIR}/test/unit/controller/kubernetes/reasons_test.cc
            ${CMAKE_SOURCE_DIR}/test/unit/controller/kubernetes/reference_test.cc
            ${CMAKE_SOURCE_DIR}/test/unit/controller/kubernetes/zones_test.cc
            ${CMAKE_SOURCE_DIR}/test/unit/controller/kubernetes/restricted_test.cc
            ${CMAKE_SOURCE_DIR}/test/unit/controller/kubernetes/run_test.cc
            ${CMAKE_SOURCE_DIR}/test/unit/controller/kubernetes/tls_test.cc
            ${CMAKE_SOURCE_DIR}/test/unit/controller/kubernetes/tenants_test.cc
            ${CMAKE_SOURCE_DIR}/test/unit/controller/kubernetes/upgrade_test.cc
            ${CMAKE_SOURCE_DIR}/test/unit/controller/kubernetes/webhook_test.cc
            ${CMAKE_SOURCE_DIR}/test/unit/controller/kubernetes/worker_drain_test.cc
            ${CMAKE_SOURCE_DIR}/test/unit/controller/migrate/migrate_test.cc
            ${CMAKE_SOURCE_DIR}/test/fake/kube_api.cc ${CMAKE_SOURCE_DIR}/test/fake/kube_cluster.cc
            ${CMAKE_SOURCE_DIR}/test/fake/kube_cluster_volumes.cc
            ${CMAKE_SOURCE_DIR}/test/fake/kube_cluster_work.cc
    DEPS gfs_kube gfs_dep_curl gfs_dep_json
    LABELS integration
    TIMEOUT 600)
add_dependencies(controller_kubernetes_test kube_controller fluid-controller)

# For script/bench kubernetes; no test.
add_executable(kubernetes_bench EXCLUDE_FROM_ALL ${CMAKE_SOURCE_DIR}/test/bench/kubernetes_bench.cc
    ${CMAKE_SOURCE_DIR}/test/fake/kube_api.cc ${CMAKE_SOURCE_DIR}/test/fake/kube_cluster.cc
    ${CMAKE_SOURCE_DIR}/test/fake/kube_cluster_volumes.cc
    ${CMAKE_SOURCE_DIR}/test/fake/kube_cluster_work.cc)
target_include_directories(kubernetes_bench PRIVATE ${CMAKE_SOURCE_DIR}/test)
target_link_libraries(kubernetes_bench PRIVATE gfs_flags gfs_dep_json GTest::gtest GTest::gtest_main)
target_link_libraries(kubernetes_bench PRIVATE gfs_test_paths)
set_target_properties(kubernetes_bench PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/test)
add_dependencies(kubernetes_bench kube_controller)
