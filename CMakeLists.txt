cmake_minimum_required(VERSION 4.4)
project(goosefs VERSION 0.3.0 LANGUAGES C CXX)

list(APPEND CMAKE_MODULE_PATH ${CMAKE_SOURCE_DIR}/cmake)
include(gfs_options)
include(gfs_component)
include(gfs_dependencies)

enable_testing()

# One line per component; docs/internals/architecture.md says which uses which. A wrong-way include
# does not compile, because the include directory of a component reaches only the targets that name
# it in DEPS.
set(GFS_COMPONENTS
    proto
    lib/base
    lib/rpc
    lib/http
    lib/pki
    lib/tls
    lib/yaml
    lib/kube
    raft
    goosefs/ufs
    goosefs/client
    goosefs/options
    goosefs/ticket
    goosefs/sdk
    goosefs/master
    goosefs/worker
    mounter
    goosefs/fuse
    examples/fuse-hello
    csi
    controller
    goosefs/up
    goosefs/fluid
    goosefs/cli
    test)

set(GFS_ONLY "" CACHE STRING "Configure only these component directories (semicolon list)")
foreach(component IN LISTS GFS_COMPONENTS)
    if(GFS_ONLY AND NOT component IN_LIST GFS_ONLY)
        continue()
    endif()
    if(EXISTS ${CMAKE_SOURCE_DIR}/${component}/CMakeLists.txt)
        add_subdirectory(${component})
    endif()
endforeach()

# `programs` is what users run; `gfs_generated` is what clang-tidy needs beside the sources.
add_custom_target(programs)
get_property(GFS_PROGRAMS GLOBAL PROPERTY GFS_PROGRAMS)
if(GFS_PROGRAMS)
    add_dependencies(programs ${GFS_PROGRAMS})
endif()
# `man` writes a manual page beside each program, from its --help, where help2man is installed.
find_program(GFS_HELP2MAN help2man)
if(GFS_HELP2MAN)
    add_custom_target(man DEPENDS programs)
    foreach(program IN LISTS GFS_PROGRAMS)
        add_custom_command(TARGET man POST_BUILD COMMAND ${GFS_HELP2MAN} --no-info
            --output=$<TARGET_FILE:${program}>.1 $<TARGET_FILE:${program}>)
    endforeach()
endif()
add_custom_target(gfs_generated)
get_property(GFS_PROTOS GLOBAL PROPERTY GFS_PROTOS)
if(GFS_PROTOS)
    add_dependencies(gfs_generated ${GFS_PROTOS})
endif()
gfs_write_suites()
