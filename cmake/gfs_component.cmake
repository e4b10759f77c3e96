# The one way to declare things. Include directories are per component: a header can be included
# only by targets that name its component in DEPS, so the link graph is the architecture.
include(GoogleTest)

set(GFS_BANNED_HEADER ${CMAKE_SOURCE_DIR}/cmake/banned.h)

configure_file(${CMAKE_SOURCE_DIR}/test/support/paths.c.in test_paths.c @ONLY)
add_library(gfs_test_paths STATIC EXCLUDE_FROM_ALL ${CMAKE_BINARY_DIR}/test_paths.c)
add_library(gfs_case_network OBJECT EXCLUDE_FROM_ALL ${CMAKE_SOURCE_DIR}/test/support/case_network.c)
target_link_libraries(gfs_case_network PRIVATE gfs_flags)

# gfs_component(NAME SOURCES ... DEPS <components> PRIVATE_DEPS <components, gfs_dep_*>)
# A static library gfs_NAME whose public headers live in ./include. Every public header is compiled
# on its own as C and as C++ (target gfs_NAME_headers, part of all).
function(gfs_component name)
    cmake_parse_arguments(ARG "" "INCLUDE" "SOURCES;DEPS;PRIVATE_DEPS" ${ARGN})
    if(ARG_UNPARSED_ARGUMENTS)
        message(FATAL_ERROR "gfs_component(${name}): unknown ${ARG_UNPARSED_ARGUMENTS}")
    endif()
    if(NOT ARG_INCLUDE)
        set(ARG_INCLUDE include)
    endif()
    add_library(gfs_${name} STATIC ${ARG_SOURCES})
    target_include_directories(gfs_${name}
        PUBLIC ${CMAKE_CURRENT_SOURCE_DIR}/${ARG_INCLUDE} PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
    target_link_libraries(gfs_${name}
        PUBLIC ${ARG_DEPS} Threads::Threads PRIVATE gfs_flags ${ARG_PRIVATE_DEPS})
    target_compile_options(gfs_${name} PRIVATE $<$<COMPILE_LANGUAGE:C>:-include${GFS_BANNED_HEADER}>)
    gfs_check_headers(${name} ${ARG_INCLUDE})
endfunction()

# Compiles each public header alone, as C and as C++: a header is self-contained and usable from
# the tests' language, or the build stops.
function(gfs_check_headers name include)
    file(GLOB_RECURSE headers RELATIVE ${CMAKE_CURRENT_SOURCE_DIR}/${include} CONFIGURE_DEPENDS
        ${CMAKE_CURRENT_SOURCE_DIR}/${include}/*.h)
    set(generated "")
    foreach(header IN LISTS headers)
        string(MAKE_C_IDENTIFIER ${header} id)
        foreach(ext c cc)
            set(file ${CMAKE_CURRENT_BINARY_DIR}/headers/${name}_${id}.${ext})
            file(GENERATE OUTPUT ${file}
                CONTENT "#include <${header}>\nextern int gfs_header_${id}_${ext};\n")
            list(APPEND generated ${file})
        endforeach()
    endforeach()
    if(generated)
        add_library(gfs_${name}_headers OBJECT ${generated})
        target_link_libraries(gfs_${name}_headers PRIVATE gfs_${name} gfs_flags)
    endif()
endfunction()

# gfs_program(NAME SOURCES ... DEPS ...): an installed executable, in <build>/bin.
function(gfs_program name)
    cmake_parse_arguments(ARG "" "" "SOURCES;DEPS" ${ARGN})
    add_executable(${name} ${ARG_SOURCES})
    target_include_directories(${name} PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
    target_link_libraries(${name} PRIVATE gfs_flags ${ARG_DEPS})
    target_compile_options(${name} PRIVATE $<$<COMPILE_LANGUAGE:C>:-include${GFS_BANNED_HEADER}>)
    set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
    install(TARGETS ${name} RUNTIME DESTINATION bin)
    set_property(GLOBAL APPEND PROPERTY GFS_PROGRAMS ${name})
endfunction()

# gfs_sum_precompiled(NAME INCLUDES): the bytes of a precompiled header differ in each clone, so ccache gets the
# checksum of what the header includes. Otherwise a fresh clone would compile every test again.
function(gfs_sum_precompiled name includes)
    set(source ${CMAKE_BINARY_DIR}/pch_includes.cc)
    file(WRITE ${source} "${includes}")
    get_target_property(dirs GTest::gtest INTERFACE_INCLUDE_DIRECTORIES)
    list(TRANSFORM dirs PREPEND -I)
    execute_process(COMMAND ${CMAKE_CXX_COMPILER} ${dirs} -E -P -dD ${source}
                    OUTPUT_VARIABLE text COMMAND_ERROR_IS_FATAL ANY)
    string(SHA256 sum "${text}")
    file(WRITE ${CMAKE_CURRENT_BINARY_DIR}/CMakeFiles/${name}.dir/cmake_pch.hxx.gch.sum "${sum}\n")
endfunction()

# gfs_precompile_with(TARGET NAME HEADERS ... DEPS ...): the headers are parsed once for all targets that name NAME,
# with the flags of DEPS. Only with gcc: clang refuses a header that was compiled with other include directories.
function(gfs_precompile_with target name)
    cmake_parse_arguments(ARG "" "" "HEADERS;DEPS" ${ARGN})
    if(NOT CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
        return()
    endif()
    if(NOT TARGET ${name})
        file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/pch.cc CONTENT "int main() {}\n")
        add_executable(${name} EXCLUDE_FROM_ALL ${CMAKE_BINARY_DIR}/pch.cc)
        target_link_libraries(${name} PRIVATE ${ARG_DEPS})
        target_compile_options(${name} PRIVATE -pthread -fpch-preprocess)
        set(includes "")
        foreach(header IN LISTS ARG_HEADERS)
            target_precompile_headers(${name} PRIVATE "$<$<COMPILE_LANGUAGE:CXX>:<${header}$<ANGLE-R>>")
            string(APPEND includes "#include <${header}>\n")
        endforeach()
        gfs_sum_precompiled(${name} "${includes}")
    endif()
    get_target_property(c_sources ${target} SOURCES)
    list(FILTER c_sources INCLUDE REGEX "\\.c$")
    set_source_files_properties(${c_sources} PROPERTIES SKIP_PRECOMPILE_HEADERS ON)
    target_compile_options(${target} PRIVATE "$<$<COMPILE_LANGUAGE:CXX>:-pthread;-fpch-preprocess>")
    target_precompile_headers(${target} REUSE_FROM ${name})
endfunction()

# gfs_precompile(TARGET): googletest and the standard headers that most tests use.
function(gfs_precompile target)
    gfs_precompile_with(${target} gfs_test_pch
        HEADERS gtest/gtest.h algorithm atomic chrono condition_variable filesystem fstream functional map mutex
                optional random set sstream string thread vector
        DEPS gfs_flags GTest::gtest GTest::gtest_main)
endfunction()

# gfs_test(NAME SOURCES ... DEPS ... [LABELS unit|raft-sim|integration|...] [TIMEOUT seconds])
# One label only: gtest_discover_tests breaks a list up, and the timeout with it. ctest sees LABEL/NAME.
# A googletest binary; each of its cases becomes one ctest case. Sources are looked up under
# test/unit/<component directory>, so that a test's path mirrors its source's. Under a sanitizer
# preset the same binary runs sanitized.
function(gfs_test name)
    cmake_parse_arguments(ARG "" "TIMEOUT" "SOURCES;DEPS;LABELS" ${ARGN})
    list(LENGTH ARG_LABELS n_labels)
    if(n_labels GREATER 1)
        message(FATAL_ERROR "gfs_test(${name}): one label")
    endif()
    if(NOT ARG_LABELS)
        set(ARG_LABELS unit)
    endif()
    if(NOT ARG_TIMEOUT)
        set(ARG_TIMEOUT 120)
    endif()
    file(RELATIVE_PATH here ${CMAKE_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR})
    set(sources "")
    foreach(source IN LISTS ARG_SOURCES)
        if(EXISTS ${CMAKE_SOURCE_DIR}/test/unit/${here}/${source})
            list(APPEND sources ${CMAKE_SOURCE_DIR}/test/unit/${here}/${source})
        else()
            list(APPEND sources ${source})
        endif()
    endforeach()
    add_executable(${name} ${sources})
    target_include_directories(${name} PRIVATE ${CMAKE_CURRENT_SOURCE_DIR} ${CMAKE_SOURCE_DIR}/test)
    target_link_libraries(${name} PRIVATE gfs_flags gfs_test_paths gfs_case_network ${ARG_DEPS}
        GTest::gtest GTest::gtest_main)
    set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/test)
    gfs_precompile(${name})
    gfs_suite(${name} ${ARG_LABELS} ${sources})
    gtest_discover_tests(${name} DISCOVERY_TIMEOUT 60
        PROPERTIES LABELS "${ARG_LABELS}/${name}" TIMEOUT ${ARG_TIMEOUT} ENVIRONMENT GFS_CASE_NETWORK=1)
endfunction()

# Notes what `script/test NAME` has to build: BUILD/suites has a line "target label source..." each.
function(gfs_suite target label)
    set(line "${target} ${label}")
    foreach(source IN LISTS ARGN)
        cmake_path(ABSOLUTE_PATH source)
        string(APPEND line " ${source}")
    endforeach()
    set_property(GLOBAL APPEND_STRING PROPERTY GFS_SUITES "${line}\n")
endfunction()

function(gfs_write_suites)
    get_property(suites GLOBAL PROPERTY GFS_SUITES)
    file(WRITE ${CMAKE_BINARY_DIR}/suites "${suites}")
endfunction()

# gfs_fuzzer(NAME SOURCE file DEPS ... ): test/fuzz/NAME.c with LLVMFuzzerTestOneInput. With
# GFS_FUZZ it is a libFuzzer program; always, its corpus test/fuzz/corpus/NAME is replayed by ctest.
function(gfs_fuzzer name)
    cmake_parse_arguments(ARG "" "" "DEPS" ${ARGN})
    set(source ${CMAKE_SOURCE_DIR}/test/fuzz/${name}.c)
    add_executable(${name}_replay ${source} ${CMAKE_SOURCE_DIR}/test/fuzz/replay_main.c)
    target_link_libraries(${name}_replay PRIVATE gfs_flags ${ARG_DEPS})
    target_include_directories(${name}_replay PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
    set_target_properties(${name}_replay PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/test)
    gfs_suite(${name}_replay fuzz)
    add_test(NAME fuzz.${name} COMMAND ${name}_replay ${CMAKE_SOURCE_DIR}/test/fuzz/corpus/${name})
    set_tests_properties(fuzz.${name} PROPERTIES LABELS "unit;fuzz/${name}_replay" TIMEOUT 120)
    if(GFS_FUZZ)
        add_executable(${name} ${source})
        target_link_libraries(${name} PRIVATE gfs_flags ${ARG_DEPS} -fsanitize=fuzzer)
        target_include_directories(${name} PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
        set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/fuzz)
    endif()
endfunction()

# gfs_proto(NAME FILES a.proto ...): protobuf-c messages and service descriptors as gfs_NAME.
# Generated code is compiled without the project's warnings: it is not ours to format.
function(gfs_proto name)
    cmake_parse_arguments(ARG "" "ROOT" "FILES" ${ARGN})
    set(out ${CMAKE_CURRENT_BINARY_DIR}/gen)
    set(sources "")
    foreach(file IN LISTS ARG_FILES)
        string(REGEX REPLACE "\\.proto$" "" stem ${file})
        add_custom_command(
            OUTPUT ${out}/${stem}.pb-c.c ${out}/${stem}.pb-c.h
            COMMAND ${CMAKE_COMMAND} -E make_directory ${out}
            COMMAND ${PROTOC_C} --proto_path=${CMAKE_CURRENT_SOURCE_DIR} --c_out=${out} ${file}
            DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/${file}
            COMMENT "protoc-c ${file}" VERBATIM)
        list(APPEND sources ${out}/${stem}.pb-c.c)
    endforeach()
    add_library(gfs_${name} STATIC ${sources})
    target_include_directories(gfs_${name} SYSTEM PUBLIC ${out})
    target_link_libraries(gfs_${name} PUBLIC gfs_dep_protobuf_c)
    set_property(GLOBAL APPEND PROPERTY GFS_PROTOS gfs_${name})
endfunction()
