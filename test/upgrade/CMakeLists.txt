# Each stored format against the digest of its version. The other cases are scripts: see README.md.
if(TARGET gfs_master AND TARGET gfs_worker AND TARGET gfs_keeper AND TARGET gfs_csi)
    gfs_test(formats_test
        SOURCES formats/backup.c formats/known.cc formats/master_test.cc formats/node_test.cc
                formats/raft_test.cc formats/worker_test.cc
        DEPS gfs_client gfs_csi gfs_data_proto gfs_keeper gfs_master gfs_master_ns gfs_proto_goosefs gfs_raft_node
             gfs_ticket gfs_ufs gfs_worker gfs_dep_crypto gfs_dep_lmdb gfs_dep_zlib)
    foreach(dir csi goosefs/client goosefs/master goosefs/worker raft)
        target_include_directories(formats_test PRIVATE ${CMAKE_SOURCE_DIR}/${dir})
    endforeach()
    set_source_files_properties(formats/known.cc PROPERTIES
        COMPILE_DEFINITIONS SOURCE_DIR="${CMAKE_SOURCE_DIR}" SKIP_PRECOMPILE_HEADERS ON)
    target_link_options(formats_test PRIVATE -Wl,--wrap=getrandom)
endif()

# What `script/test upgrade` builds beside the programs.
gfs_suite(writers upgrade)
