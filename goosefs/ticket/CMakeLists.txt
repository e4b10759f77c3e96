# Read tickets: signed by masters, checked by workers.
gfs_component(ticket
    SOURCES challenge.c change_log.c label.c proof.c range.c ticket.c
    DEPS gfs_base
    PRIVATE_DEPS gfs_data_proto gfs_dep_crypto)

gfs_test(ticket_test SOURCES challenge_test.cc proof_test.cc range_test.cc ticket_test.cc DEPS gfs_ticket gfs_data_proto)

gfs_fuzzer(ticket_fuzz DEPS gfs_ticket gfs_dep_crypto)
