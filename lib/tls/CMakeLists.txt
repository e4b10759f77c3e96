gfs_component(tls
    SOURCES buffers.c credentials.c stream.c
    DEPS gfs_base
    PRIVATE_DEPS gfs_dep_ssl gfs_dep_crypto)

gfs_test(tls_test
    SOURCES stream_test.cc
    DEPS gfs_tls gfs_pki gfs_rpc_tls)
