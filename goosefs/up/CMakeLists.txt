gfs_component(up
    SOURCES caches.c child.c commands.c configure.c find.c former.c hosts.c leave.c logs.c mountpoint.c objects.c owner.c place.c shell.c stop.c
            supervise.c table.c talk.c tls.c unsaved.c up.c upgrade.c
    DEPS gfs_base
    PRIVATE_DEPS gfs_controller gfs_controller_masters gfs_dep_json gfs_keeper_client gfs_mounttable gfs_client gfs_pki gfs_rpc_tls
                 gfs_ufs)

gfs_test(up_test SOURCES shell_test.cc up_test.cc
    DEPS gfs_up gfs_controller gfs_controller_masters gfs_client)
