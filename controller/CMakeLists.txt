gfs_component(controller
    SOURCES
            api/client.c api/dataset.c api/diag.c api/fields.c api/hadoop.c api/hadoop_xml.c
            api/ignored.c api/kvs.c api/load.c api/location.c
            api/manifest.c api/mount_point.c api/operation.c api/runtime.c api/secrets.c api/text.c api/tiers.c
            desired/build.c desired/desired.c desired/names.c desired/origins.c desired/properties.c desired/volume.c
            operations/cron.c operations/load.c operations/operation.c
            reconcile/bound.c reconcile/reconcile.c reconcile/request.c reconcile/status.c
            reconcile/unsaved.c
    DEPS gfs_base gfs_yaml
    PRIVATE_DEPS gfs_options gfs_ufs)

gfs_component(controller_masters
    INCLUDE masters/include
    SOURCES masters/loads.c masters/masters.c masters/mounts.c
    DEPS gfs_controller gfs_client
    PRIVATE_DEPS gfs_proto_goosefs)

gfs_component(controller_journal
    INCLUDE journal/include
    SOURCES journal/copy.c journal/link.c
    DEPS gfs_base
    PRIVATE_DEPS gfs_dep_ssl gfs_dep_crypto)

gfs_component(controller_webhook
    INCLUDE webhook/include
    SOURCES webhook/affinity.c webhook/review.c webhook/run.c webhook/server.c webhook/sidecar.c
    DEPS gfs_base gfs_dep_json
    PRIVATE_DEPS gfs_controller gfs_http gfs_kube gfs_dep_ssl gfs_dep_crypto)

# kubernetes/objects/NAME.yaml as the text gfsi_kube_NAME_yaml.
set(texts "#include \"kubernetes/objects/template.h\"\n")
foreach(name runtime volume journal cleanup process backup helpers restricted)
    set(file ${CMAKE_CURRENT_SOURCE_DIR}/kubernetes/objects/${name}.yaml)
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${file})
    file(READ ${file} bytes HEX)
    string(REGEX REPLACE "(..)" "0x\\1," bytes ${bytes})
    string(APPEND texts "const char gfsi_kube_${name}_yaml[] = {${bytes}0};\n")
endforeach()
file(CONFIGURE OUTPUT ${CMAKE_CURRENT_BINARY_DIR}/objects_yaml.c CONTENT "${texts}" @ONLY)

gfs_component(controller_kubernetes
    INCLUDE kubernetes/include
    SOURCES kubernetes/alone.c kubernetes/applied.c kubernetes/apply.c kubernetes/beside.c kubernetes/bind.c
            kubernetes/cleanup.c kubernetes/databackup.c kubernetes/dataload.c kubernetes/dataprocess.c kubernetes/dataset.c
            kubernetes/defaults.c kubernetes/delete.c kubernetes/evicted.c kubernetes/homes.c kubernetes/zones.c kubernetes/job_pods.c kubernetes/jobs.c kubernetes/journals.c kubernetes/last_word.c kubernetes/load.c
            kubernetes/journal_move.c kubernetes/masters.c kubernetes/mount_failures.c kubernetes/names.c kubernetes/node_loss.c kubernetes/nodes.c
            kubernetes/observe.c kubernetes/once.c
            kubernetes/operation_status.c kubernetes/operations.c kubernetes/pack.c kubernetes/plugin.c
            kubernetes/quotas.c kubernetes/reference.c kubernetes/refusals.c kubernetes/restricted.c
            kubernetes/round.c kubernetes/run.c kubernetes/runtime.c kubernetes/status.c kubernetes/tls.c
            kubernetes/unsaved.c kubernetes/users.c kubernetes/validate.c kubernetes/waits.c kubernetes/watch.c
            kubernetes/webhook.c kubernetes/worker_drain.c kubernetes/objects/allowed.c kubernetes/objects/backup.c kubernetes/objects/cleanup.c kubernetes/objects/journal.c
            kubernetes/objects/bounds.c kubernetes/objects/metadata.c kubernetes/objects/nodes.c kubernetes/objects/objects.c
            kubernetes/objects/own.c kubernetes/objects/pods.c kubernetes/objects/process.c
            kubernetes/objects/resources.c kubernetes/objects/rollout.c kubernetes/objects/room.c kubernetes/objects/template.c
            kubernetes/objects/dataset_volumes.c kubernetes/objects/helpers.c kubernetes/objects/restricted.c kubernetes/objects/volume.c
            kubernetes/pull.c kubernetes/restart.c kubernetes/upgrade.c
            ${CMAKE_CURRENT_BINARY_DIR}/objects_yaml.c
    DEPS gfs_controller gfs_kube gfs_client gfs_dep_json
    PRIVATE_DEPS gfs_controller_masters gfs_controller_webhook gfs_http gfs_pki gfs_rpc_tls gfs_proto_goosefs)

gfs_component(controller_migrate
    INCLUDE migrate/include
    SOURCES migrate/find.c migrate/keep.c migrate/kinds.c migrate/look.c migrate/plan.c migrate/run.c migrate/runtime.c
    DEPS gfs_controller gfs_controller_kubernetes gfs_kube gfs_dep_json)

gfs_component(controller_local
    INCLUDE local/include
    SOURCES local/import.c local/version1.c
    DEPS gfs_base
    PRIVATE_DEPS gfs_controller)

gfs_program(fluid-controller
    SOURCES cmd/journal.c cmd/main.c
    DEPS gfs_controller_journal gfs_controller_kubernetes gfs_controller_local gfs_controller_migrate gfs_controller_webhook)

gfs_test(controller_test
    SOURCES api/hadoop_test.cc api/ignored_test.cc api/manifest_test.cc api/operation_test.cc api/schema_test.cc api/text_test.cc
            desired/desired_test.cc
            operations/cron_test.cc operations/load_test.cc operations/operation_test.cc reconcile/bound_test.cc
            reconcile/reconcile_test.cc reconcile/request_test.cc kubernetes/allowed_test.cc kubernetes/cleanup_test.cc
            kubernetes/golden_test.cc kubernetes/guides_test.cc kubernetes/journal_test.cc kubernetes/nodes_test.cc
            kubernetes/objects_test.cc kubernetes/operation_status_test.cc kubernetes/pack_test.cc
            kubernetes/pods_test.cc kubernetes/process_test.cc kubernetes/rollout_test.cc kubernetes/unsaved_test.cc
            kubernetes/resources_test.cc kubernetes/room_test.cc kubernetes/validate_test.cc migrate/plan_test.cc
    DEPS gfs_controller gfs_controller_kubernetes gfs_controller_migrate)
gfs_test(controller_webhook_test
    SOURCES webhook/review_test.cc webhook/server_test.cc
    DEPS gfs_controller_webhook gfs_pki gfs_dep_curl gfs_dep_json)
gfs_fuzzer(webhook_review_fuzz DEPS gfs_controller_webhook gfs_dep_json)
gfs_test(controller_masters_test
    SOURCES masters/loads_test.cc masters/mounts_test.cc masters/unsaved_test.cc
    DEPS gfs_controller_masters gfs_rpc_tls gfs_proto_goosefs)
gfs_fuzzer(manifest_fuzz DEPS gfs_controller)
gfs_fuzzer(hadoop_fuzz DEPS gfs_controller)
add_test(NAME deploy.check COMMAND ${CMAKE_SOURCE_DIR}/test/deploy/check.sh)
set_tests_properties(deploy.check PROPERTIES LABELS unit TIMEOUT 120)
