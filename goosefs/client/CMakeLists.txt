gfs_component(client
    SOURCES read/ahead.c client.c client_props.c cluster/data_conn.c cluster/discovery.c read/file.c read/file_extent.c read/file_request.c read/here.c cluster/master_call.c read/model.c dircache/names.c dircache/names_answer.c dircache/names_learn.c dircache/lease.c dircache/lease_answers.c dircache/lease_calls.c
            dircache/deferred.c dircache/delegation.c dircache/delegation_changes.c dircache/delegation_log.c dircache/lease_kernel.c dircache/name_filter.c dircache/names_predict.c dircache/recheck.c
            read/extra_copy.c read/rereads.c write/sync_version.c
            cluster/proof.c cluster/ticket.c cluster/workers.c write/holes.c write/writer.c write/writer_copies.c write/writer_elsewhere.c write/writer_exchange.c
            write/writer_fill.c write/writer_keep.c write/writer_open.c write/writer_report.c write/writer_close.c write/writer_through.c
    DEPS gfs_base gfs_rpc_tls gfs_proto_goosefs
    PRIVATE_DEPS gfs_ticket gfs_tls)

gfs_test(client_test
    SOURCES ahead_test.cc client_test.cc extent_test.cc failing_allocations.cc fake_cluster.cc fake_writing.cc file_test.cc here_test.cc placement_test.cc proof_test.cc names_test.cc fake_leases.cc lease_test.cc
            deferred_test.cc holes_test.cc large_edit_test.cc names_eviction_test.cc names_model_test.cc props_test.cc recheck_test.cc rereads_test.cc write_faults_test.cc write_replace_test.cc write_test.cc written_read_test.cc
    DEPS gfs_client gfs_pki gfs_ticket gfs_tls)
target_link_options(client_test PRIVATE -Wl,--wrap=malloc,--wrap=calloc,--wrap=realloc)
