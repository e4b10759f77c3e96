gfs_component(kube
    SOURCES client.c config.c event.c http.c informer.c kubeconfig.c kubeconfig_entries.c kubeconfig_fields.c
            lease.c list.c object.c queue.c resources.c retry.c status.c
    DEPS gfs_base gfs_dep_json
    PRIVATE_DEPS gfs_yaml gfs_dep_curl gfs_dep_crypto)

gfs_test(kube_test
    SOURCES client_test.cc config_test.cc informer_test.cc kubeconfig_test.cc lease_test.cc queue_test.cc retry_test.cc
            ${CMAKE_SOURCE_DIR}/test/fake/kube_api.cc
    DEPS gfs_kube)
gfs_fuzzer(kube_watch_fuzz DEPS gfs_kube gfs_dep_json)
