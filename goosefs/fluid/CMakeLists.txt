gfs_component(fluid
    SOURCES certificates.c client.c config.c load.c mount.c run.c sidecar.c
    DEPS gfs_base
    PRIVATE_DEPS gfs_controller gfs_controller_masters gfs_client gfs_keeper_client gfs_kube gfs_mounttable gfs_pki gfs_proto_goosefs gfs_rpc_tls)

gfs_test(fluid_test
    SOURCES fluid_test.cc
    DEPS gfs_fluid gfs_controller gfs_client gfs_pki)
gfs_fuzzer(fluid_config_fuzz DEPS gfs_fluid gfs_controller gfs_client)
