# The cache worker: tiered store, data server, link to the masters.

# The wire format is the client's to define; the worker uses that header and none of its code.
add_library(gfs_data_proto INTERFACE)
target_include_directories(gfs_data_proto INTERFACE ${CMAKE_SOURCE_DIR}/goosefs/client/include)

gfs_component(worker
    SOURCES config.c mounts.c worker.c
            fanout/chains.c fanout/copier.c fanout/members.c fanout/zone.c
            fetch/buffers.c fetch/column_parts.c
            fetch/exact_version.c fetch/fetch.c fetch/origin.c fetch/peer_client.c
            fetch/peer_pool.c fetch/peers.c fetch/queue.c
            heartbeat/figures.c heartbeat/link.c heartbeat/request.c heartbeat/written_report.c
            server/conn.c server/greeting.c server/listen.c server/places.c server/port_owner.c server/receive.c
            server/request.c server/send.c server/server.c server/sources.c server/ticket.c
            server/ticket_keys.c
            spill/cleanup.c spill/log.c spill/read_back.c spill/scheduler.c spill/snapshot.c spill/spill.c spill/victim.c
            store/block_checksums.c store/checksum_table.c store/scrub.c
            store/written_checksums.c store/written_read.c
            store/backing.c store/changes.c store/cleanup.c store/columns.c store/directory.c store/disk_errors.c
            store/edit_map.c store/eviction_age.c store/health.c
            store/extent.c store/hand_out.c store/index.c store/object.c store/pack_record.c store/packs.c store/packs_disk.c
            store/pin.c store/read.c store/record.c store/recover.c store/recover_extents.c
            store/recover_packs.c store/recover_written.c store/space.c store/store.c
            store/verify.c store/version.c store/written.c store/written_disk.c store/written_inherit.c
            store/written_io.c store/written_label.c store/written_list.c store/written_open.c
            store/written_push.c store/written_record.c store/written_space.c
            tasks/copies.c tasks/replica.c tasks/labels.c tasks/loads.c tasks/loads_rate.c tasks/log_tails.c
            tasks/recheck.c
            tasks/seal.c tasks/upload_file.c tasks/upload_queue.c tasks/upload_results.c
            tasks/upload_reuse.c tasks/upload_source.c tasks/uploads.c
    DEPS gfs_base gfs_tls
    PRIVATE_DEPS gfs_data_proto gfs_http gfs_proto_goosefs gfs_rpc_tls gfs_sdk_worker gfs_ticket gfs_ufs gfs_dep_lmdb)

gfs_program(goosefs-worker
    SOURCES main.c
    DEPS gfs_worker gfs_options gfs_rpc_tls)

gfs_test(worker_test
    SOURCES config_test.cc mounts_test.cc worker_origin_test.cc worker_test.cc
            fanout/chains_test.cc fanout/copier_test.cc heartbeat/written_report_test.cc
            server/adopt_test.cc server/listen_test.cc server/packs_test.cc server/places_test.cc
            server/server_test.cc server/tls_test.cc server/written_test.cc
            spill/spill_test.cc
            store/backing_test.cc store/columns_test.cc store/disk_errors_test.cc
            store/disk_test.cc store/eviction_age_test.cc store/extra_test.cc store/inside_packs.c store/packs_test.cc
            store/large_blocks_test.cc store/pin_test.cc store/quota_test.cc store/record_test.cc store/space_test.cc store/store_test.cc store/written_clean_test.cc
            store/block_checksums_test.cc store/inside_written.c store/written_checksums_test.cc
            store/written_inherit_test.cc store/written_power_test.cc store/written_test.cc
            tasks/loads_test.cc tasks/log_tails_test.cc tasks/pace_test.cc tasks/upload_file_test.cc tasks/upload_queue_test.cc
            tasks/uploads_test.cc
    DEPS gfs_worker gfs_options gfs_data_proto gfs_proto_goosefs gfs_rpc_tls gfs_pki gfs_ticket gfs_ufs)

gfs_test(worker_verify_test SOURCES store/verify_test.cc DEPS gfs_worker gfs_data_proto gfs_ufs)

gfs_test(worker_snapshot_test SOURCES spill/snapshot_test.cc tasks/upload_reuse_test.cc
    DEPS gfs_worker gfs_data_proto gfs_ticket gfs_ufs gfs_dep_json)

gfs_fuzzer(spill_log_fuzz DEPS gfs_worker)
gfs_fuzzer(worker_request_fuzz DEPS gfs_worker gfs_data_proto gfs_proto_goosefs gfs_ticket gfs_ufs)
