# The masters. The namespace needs LMDB, zlib, lib/base and goosefs/ticket only, and nothing above it.
gfs_component(master_ns
    SOURCES namespace/backup_file.c namespace/backup_make.c namespace/journal_codec.c namespace/locks.c namespace/ns.c namespace/ns_apply.c namespace/ns_attr.c
            namespace/ns_change.c namespace/ns_env.c namespace/ns_link.c namespace/ns_lock.c namespace/ns_locker.c namespace/ns_mark.c
            namespace/ns_mount.c namespace/ns_numbers.c namespace/ns_owner.c namespace/ns_persist.c namespace/ns_quota.c
            namespace/ns_record.c namespace/ns_settled.c namespace/ns_step.c namespace/ns_sync.c
            namespace/ns_timeline_end.c namespace/ns_tx.c
            namespace/ns_version.c namespace/ns_view.c namespace/ns_walk.c namespace/ns_work.c namespace/unsaved_dirs.c
            namespace/ns_deleted.c namespace/ns_depth.c namespace/ns_holes.c namespace/ns_dates.c namespace/ns_differs.c namespace/ns_metadata.c
            namespace/ns_removed.c namespace/ns_batch.c namespace/ns_delegation.c namespace/ns_entry_dirs.c namespace/ns_freeze.c
            namespace/ns_order.c namespace/ns_predecessor.c
    DEPS gfs_base gfs_proto_goosefs
    PRIVATE_DEPS gfs_ticket gfs_dep_lmdb gfs_dep_zlib)

# web/page/NAME as the text gfsi_web_NAME.
set(texts "extern const char gfsi_web_index_html[], gfsi_web_page_css[], gfsi_web_page_js[], gfsi_web_uplot_css[], gfsi_web_uplot_js[];\n")
foreach(name index.html page.css page.js uplot.css uplot.js)
    set(file ${CMAKE_CURRENT_SOURCE_DIR}/web/page/${name})
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${file})
    file(READ ${file} bytes HEX)
    string(REGEX REPLACE "(..)" "0x\\1," bytes ${bytes})
    string(MAKE_C_IDENTIFIER ${name} id)
    string(APPEND texts "const char gfsi_web_${id}[] = {${bytes}0};\n")
endforeach()
file(CONFIGURE OUTPUT ${CMAKE_CURRENT_BINARY_DIR}/web_page.c CONTENT "${texts}" @ONLY)

gfs_component(master
    SOURCES counters.c master.c rights.c
            ${CMAKE_CURRENT_BINARY_DIR}/web_page.c
            origin/ahead.c origin/away.c origin/comparison.c origin/copy_budget.c origin/default_access.c origin/listing.c
            origin/load.c origin/loader.c origin/origin.c origin/owner.c origin/refresh.c origin/refresh_jobs.c
            origin/stored_access.c origin/tree.c
            orphans/orphans.c orphans/timeline.c
            quorum/callbacks.c quorum/founding.c quorum/identity.c quorum/journal.c quorum/link.c quorum/members.c quorum/propose.c
            quorum/rejoin.c quorum/space.c quorum/step_down.c quorum/ticket_key.c quorum/transport.c
            quota/quota.c
            registry/cachemap.c registry/lease_calls.c registry/lease_table.c registry/leases.c registry/load.c
            registry/load_parts.c registry/lockers.c registry/placement.c registry/registry.c registry/zones.c
            replication/copy_tasks.c replication/decommission.c replication/inventory.c replication/replicator.c
            replication/retention.c
            service/appear.c service/backup_service.c service/block_service.c service/change_service.c service/count_service.c
            service/cpu_budget.c service/decommission_service.c service/find.c service/fs_service.c service/info.c
            service/list_service.c service/lock_service.c service/meta_service.c service/mount_amend.c service/mount_pin.c
            service/mount_service.c service/mount_users.c service/obsolete.c service/orphans_service.c service/permit.c
            service/persist_service.c service/pins.c service/policy.c service/progress_service.c service/quorum_service.c
            service/removed.c service/request.c service/restore.c service/trial_service.c service/ttl.c service/ttl_end.c
            service/freeze_service.c service/unsaved_service.c service/walks.c service/worker_service.c service/write_service.c service/xattr_service.c
            service/leases/delegation_recall.c service/leases/delegation_recovery.c service/leases/delegation_service.c
            service/leases/holdoff.c service/leases/lease_changes.c service/leases/lease_service.c service/leases/lease_thread.c
            service/loads/load_job.c service/loads/load_list.c service/loads/load_pinned.c service/loads/load_place.c
            service/loads/load_record.c service/loads/load_service.c service/loads/load_thread.c service/loads/load_walk.c
            service/loads/load_work.c
            web/events.c web/files.c web/forward.c web/health.c web/history.c web/overview.c web/questions.c web/routes.c
            web/series.c web/totals.c
            writeback/access.c writeback/barrier.c writeback/conflict.c writeback/copied.c writeback/deletes.c writeback/failing.c
            writeback/follow.c writeback/follow_step.c writeback/late.c writeback/late_deletes.c writeback/late_dirs.c
            writeback/look.c writeback/metadata.c writeback/moved.c writeback/old_links.c writeback/order.c writeback/outage.c
            writeback/pauses.c writeback/rclone_links.c writeback/rest.c writeback/rest_clock.c writeback/shares.c
            writeback/step_copy.c writeback/step_fork.c writeback/step_make.c writeback/step_metadata.c writeback/step_move.c
            writeback/step_tree.c writeback/steps.c writeback/upload_budget.c writeback/uploaded.c writeback/uploader.c writeback/uploads.c writeback/waits.c
            writeback/write_id.c
            writers/abandoned_files.c writers/contention.c writers/forced_close.c writers/silent_writers.c writers/writers.c
    DEPS gfs_base
    PRIVATE_DEPS gfs_master_ns gfs_data_proto gfs_sdk_master gfs_sdk_model gfs_sdk_sessions gfs_ticket gfs_raft_node gfs_rpc_tls gfs_http gfs_ufs gfs_proto_goosefs
                 gfs_dep_json)

gfs_program(goosefs-master SOURCES main.c move_guard.c DEPS gfs_master gfs_options gfs_ufs gfs_rpc_tls gfs_base)

gfs_test(master_ns_test
    SOURCES namespace/inside_ns.c namespace/journal_codec_test.cc namespace/locks_test.cc namespace/ns_change_test.cc
            namespace/ns_deep_test.cc namespace/ns_expected_test.cc namespace/ns_link_test.cc namespace/ns_metadata_test.cc
            namespace/ns_lock_test.cc namespace/ns_mount_test.cc namespace/ns_persist_test.cc
            namespace/ns_sync_test.cc namespace/ns_test.cc namespace/ns_version_test.cc
            namespace/ns_walk_test.cc namespace/ns_work_test.cc
            namespace/ns_batch_test.cc namespace/ns_deleted_test.cc namespace/ns_depth_test.cc
            namespace/ns_forced_close_test.cc namespace/ns_holes_test.cc namespace/ns_removed_test.cc
            namespace/ns_dates_test.cc namespace/ns_freeze_test.cc namespace/ns_order_test.cc
    DEPS gfs_master_ns gfs_ticket gfs_dep_lmdb)
target_link_options(master_ns_test PRIVATE -Wl,--wrap=calloc)

gfs_fuzzer(journal_entry_fuzz DEPS gfs_master_ns)
gfs_fuzzer(backup_record_fuzz DEPS gfs_master_ns)

gfs_test(master_test
    SOURCES cluster_test.cc inside.c rights_test.cc
            origin/away_test.cc origin/comparison_test.cc origin/default_access_test.cc origin/inside_loader.c
            origin/long_directory_test.cc origin/owner_test.cc origin/refresh_test.cc origin/web_origin_test.cc
            orphans/orphans_test.cc
            quorum/apply_test.cc quorum/members_test.cc quorum/quorum_test.cc quorum/transport_test.cc
            registry/cachemap_test.cc registry/extra_test.cc registry/load_parts_test.cc registry/load_test.cc
            registry/placement_test.cc registry/registry_test.cc registry/zones_test.cc
            replication/inventory_test.cc replication/replicator_test.cc replication/retention_test.cc
            service/change_service_test.cc service/cpu_budget_test.cc service/decommission_service_test.cc
            service/freeze_test.cc service/fs_service_test.cc service/mount_amend_test.cc service/obsolete_test.cc service/permit_test.cc
            service/ttl_test.cc service/worker_service_test.cc service/write_service_test.cc service/write_type_test.cc
            service/loads/load_pinned_test.cc service/loads/load_service_test.cc
            writeback/conflict_test.cc writeback/fair_test.cc writeback/follow_test.cc writeback/inside_follow.c
            writeback/late_test.cc writeback/long_paths_test.cc writeback/moved_test.cc writeback/order_test.cc
            writeback/overdue_test.cc writeback/persist_test.cc writeback/rebooted_test.cc writeback/refused_names_test.cc
            writeback/rest_clock_test.cc writeback/rollback_test.cc writeback/upload_budget_test.cc writeback/worker_test.cc
            writers/abandoned_files_test.cc writers/contention_test.cc writers/silent_holders_test.cc writers/writers_test.cc
    DEPS gfs_master gfs_master_ns gfs_worker gfs_data_proto gfs_sdk_model gfs_ticket gfs_raft_node gfs_rpc_tls gfs_pki gfs_http
         gfs_proto_goosefs gfs_proto_sdk gfs_ufs
    TIMEOUT 300)
target_link_options(master_test PRIVATE -Wl,--wrap=gfs_clock_wall_ms -Wl,--wrap=gfs_ufs_rename
                    -Wl,--wrap=gfsi_master_now_ms)

gfs_test(master_web_test
    SOURCES web/health_test.cc web/history_test.cc
    DEPS gfs_master gfs_http gfs_rpc_tls gfs_raft_node gfs_proto_goosefs gfs_dep_json)

gfs_test(master_backup_test
    SOURCES service/backup_service_test.cc
    DEPS gfs_master gfs_ticket gfs_rpc_tls gfs_http gfs_proto_goosefs
    TIMEOUT 300)

gfs_test(master_lock_test
    SOURCES registry/lockers_test.cc inside.c service/lock_service_test.cc
    DEPS gfs_master gfs_master_ns gfs_ticket gfs_raft_node gfs_rpc_tls gfs_http gfs_proto_goosefs gfs_sdk_model
    TIMEOUT 300)
target_link_options(master_lock_test PRIVATE -Wl,--wrap=gfs_clock_wall_ms -Wl,--wrap=fdatasync -Wl,--wrap=raft_node_propose
                    -Wl,--wrap=gfsi_master_now_ms)

gfs_test(master_lease_test
    SOURCES inside.c origin/copy_budget_test.cc registry/leases_test.cc service/leases/holdoff_test.cc service/leases/lease_service_test.cc
    DEPS gfs_master gfs_master_ns gfs_ticket gfs_raft_node gfs_rpc_tls gfs_http gfs_proto_goosefs gfs_sdk_model
    TIMEOUT 300)
target_link_options(master_lease_test PRIVATE -Wl,--wrap=gfs_clock_wall_ms
                    -Wl,--wrap=gfsi_master_now_ms)

gfs_test(master_sdk_test
    SOURCES inside.c service/sdk_remove_test.cc service/sdk_test.cc
    DEPS gfs_master gfs_master_ns gfs_pki gfs_raft_node gfs_rpc_tls gfs_http gfs_proto_goosefs gfs_proto_sdk gfs_sdk_model gfs_ticket
    TIMEOUT 300)
target_link_options(master_sdk_test PRIVATE -Wl,--wrap=gfs_clock_wall_ms
                    -Wl,--wrap=gfsi_master_now_ms)

# Real processes, killed.
gfs_test(master_crash_test
    SOURCES crash_test.cc disk_test.cc
    DEPS gfs_master gfs_rpc_tls gfs_http gfs_proto_goosefs
    LABELS integration
    TIMEOUT 600)
add_dependencies(master_crash_test goosefs-master)
