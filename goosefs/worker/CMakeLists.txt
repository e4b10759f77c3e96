# The cache worker: tiered store, data server, link to the masters.

# The wire format is the client's to define; the worker uses that header and none of its code.
add_library(gfs_data_proto INTERFACE)
target_include_directories(gfs_data_proto INTERFACE ${CMAKE_SOURCE_DIR}/goosefs/client/include)

gfs_component(worker
    SOURCES config.c copies.c figures.c holder.c index.c labels.c log_tails.c upload_results.c link.c loads.c loads_rate.c mounts.c packs.c packs_disk.c peers.c pins.c record.c server.c server_conn.c
            server_listen.c server_places.c server_receive.c server_request.c server_send.c server_ticket.c space.c store.c
            kept.c store_boot.c store_cleanup.c
            store_disk.c store_extent.c store_fetch.c store_origin.c store_queue.c store_read.c store_spare.c store_tables.c
            tickets.c turns.c uploads.c uploads_report.c uploads_seal.c worker.c
            written.c written_boot.c written_clean.c written_disk.c written_inherit.c written_io.c written_label.c written_peer.c written_push.c written_record.c
            written_space.c written_spill.c written_spilled.c spill_cleanup.c spill_log.c written_upload.c
    DEPS gfs_base
    PRIVATE_DEPS gfs_data_proto gfs_http gfs_proto_goosefs gfs_rpc_tls gfs_sdk_worker gfs_ticket gfs_ufs gfs_dep_lmdb)

gfs_program(goosefs-worker
    SOURCES main.c
    DEPS gfs_worker gfs_options gfs_rpc_tls)

gfs_test(worker_test
    SOURCES config_test.cc loads_test.cc packs_server_test.cc packs_test.cc record_test.cc server_adopt_test.cc server_listen_test.cc server_places_test.cc server_test.cc server_written_test.cc
            kept_test.cc space_test.cc store_disk_test.cc store_spare_test.cc store_test.cc
            turns_test.cc uploads_test.cc worker_origin_test.cc worker_test.cc written_clean_test.cc written_inherit_test.cc written_power_test.cc written_spill_test.cc written_test.cc
            written_upload_test.cc
    DEPS gfs_worker gfs_options gfs_data_proto gfs_proto_goosefs gfs_rpc_tls gfs_pki gfs_ticket gfs_ufs)

gfs_fuzzer(spill_log_fuzz DEPS gfs_worker)
gfs_fuzzer(worker_request_fuzz DEPS gfs_worker gfs_data_proto gfs_proto_goosefs gfs_ticket gfs_ufs)
