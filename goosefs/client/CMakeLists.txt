gfs_component(client
    SOURCES ahead.c client.c client_props.c data_conn.c discovery.c file.c file_extent.c file_request.c here.c master_call.c model.c names.c names_answer.c names_learn.c lease.c lease_calls.c
            delegation.c delegation_changes.c delegation_log.c names_predict.c
            proof.c ticket.c workers.c writer.c writer_copies.c writer_elsewhere.c writer_exchange.c
            writer_fill.c writer_keep.c writer_open.c writer_report.c writer_through.c
    DEPS gfs_base gfs_rpc_tls gfs_proto_goosefs
    PRIVATE_DEPS gfs_ticket)

gfs_test(client_test
    SOURCES ahead_test.cc client_test.cc extent_test.cc fake_cluster.cc fake_writing.cc file_test.cc here_test.cc placement_test.cc proof_test.cc names_test.cc fake_leases.cc lease_test.cc
            props_test.cc write_test.cc
    DEPS gfs_client gfs_pki gfs_ticket)
