# What every process needs and what may live in the keeper: no gRPC, no curl.
gfs_component(base
    SOURCES arena.c array.c buf.c cfg.c cfg_args.c cfg_complete.c cfg_help.c cfg_man.c clock.c cond.c crc32c.c err.c fds.c file.c hash.c hosts.c kernel.c list.c listen.c log.c map.c metrics.c name.c parallel.c peer.c pool.c props.c props_expand.c props_literal.c props_read.c props_write.c scheme.c spin.c str.c terminal.c text.c thread.c ticker.c uri.c version.c
    PRIVATE_DEPS m)
set_source_files_properties(version.c PROPERTIES COMPILE_DEFINITIONS GFS_VERSION="${PROJECT_VERSION}")

gfs_test(base_test
    SOURCES arena_test.cc array_test.cc buf_test.cc cfg_test.cc clock_test.cc err_test.cc fds_test.cc file_test.cc hash_test.cc hosts_test.cc kernel_test.cc list_test.cc log_test.cc
            map_test.cc metrics_test.cc name_test.cc parallel_test.cc peer_test.cc pool_test.cc props_test.cc scheme_test.cc spin_test.cc str_test.cc terminal_test.cc text_test.cc thread_test.cc ticker_test.cc uri_test.cc
    DEPS gfs_base)

gfs_fuzzer(props_fuzz DEPS gfs_base)
