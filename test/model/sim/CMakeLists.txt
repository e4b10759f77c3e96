if(NOT TARGET goosefs-master OR NOT TARGET goosefs-worker OR NOT TARGET goosefs-fuse OR NOT TARGET gfs_cli)
    return()
endif()

# Each daemon's own sources again, with a main() of another name.
foreach(daemon master worker fuse)
    get_target_property(sources goosefs-${daemon} SOURCES)
    get_target_property(directory goosefs-${daemon} SOURCE_DIR)
    get_target_property(libraries goosefs-${daemon} LINK_LIBRARIES)
    list(TRANSFORM sources PREPEND ${directory}/)
    add_library(sim_${daemon} STATIC EXCLUDE_FROM_ALL ${sources})
    target_include_directories(sim_${daemon} PRIVATE ${directory})
    target_link_libraries(sim_${daemon} PRIVATE ${libraries})
    target_compile_definitions(sim_${daemon} PRIVATE main=goosefs_${daemon}_main)
    target_compile_options(sim_${daemon} PRIVATE "SHELL:-include ${CMAKE_CURRENT_SOURCE_DIR}/daemons.h")
    set_target_properties(sim_${daemon} PROPERTIES EXPORT_COMPILE_COMMANDS OFF)
endforeach()

model_sources(sources .)
add_executable(sim_model EXCLUDE_FROM_ALL ${sources})
target_link_libraries(sim_model PRIVATE gfs_flags model_core sim_master sim_worker sim_fuse gfs_cli gfs_keeper_client
    gfs_dep_crypto gfs_dep_curl gfs_dep_grpc gfs_dep_xml)
model_compile_quickly(sim_model)
set_source_files_properties(scheduler.cc PROPERTIES SKIP_PRECOMPILE_HEADERS ON)
# lib/rpc has its own syscall(), accept4() and recvmsg(). The simulator's come first, and win.
target_link_options(sim_model PRIVATE -rdynamic LINKER:--allow-multiple-definition LINKER:--wrap=gfs_log_set_listener
    LINKER:--wrap=gfs_backoff_init)
set_target_properties(sim_model PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/test)
